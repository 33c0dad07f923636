/* cairnctl_rebalance.c: prints the status and the plan of rebalancing. */
#include "client/cairnctl/cairnctl_rebalance.h"

#include <stdio.h>
#include <string.h>

#include "client/cairnctl/cairnctl_json.h"

void ctl_rebalance_print(const char *answer)
{
    const char *nodes = json_member(answer, "nodes"), *steps = json_member(answer, "steps");
    printf("node  copies  leads      files     a sync    (of %u data groups)\n",
           (unsigned)json_number(answer, "data_groups"));
    for (const char *n = json_next(nodes, NULL); n; n = json_next(nodes, n))
        printf("%4u  %6u  %5u  %6.0f MB  %6.1f ms%s\n", (unsigned)json_number(n, "id"),
               (unsigned)json_number(n, "copies"), (unsigned)json_number(n, "leads"),
               (double)json_number(n, "bytes") / (1 << 20),
               (double)json_number(n, "sync_us") / 1000, json_true(n, "slow") ? "    slow" : "");
    unsigned number = 1;
    for (const char *s = steps ? json_next(steps, NULL) : NULL; s; s = json_next(steps, s))
        printf("%4u. %.*s\n", number++, (int)strcspn(s + 1, "\""), s + 1);
}
