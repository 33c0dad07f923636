/* cairnctl_rebalance.c: prints the status and the plan of rebalancing. */
#include "client/cairnctl/cairnctl_rebalance.h"

#include <stdio.h>
#include <string.h>

#include "client/cairnctl/cairnctl_json.h"

enum { TEXT_MAX = 512 };

static void print_load(const char *load)
{
    const char *nodes = json_member(load, "nodes");
    const char *groups = json_member(load, "groups");
    const char *tables = json_member(load, "tables");
    char name[TEXT_MAX];
    printf("CPU time:\n");
    for (const char *n = json_item(nodes, NULL); n; n = json_item(nodes, n))
        printf("  node %u uses %u%% of what it can get, and its core %u uses %u%% of a CPU\n",
               (unsigned)json_number(n, "id"), (unsigned)json_number(n, "cpu_percent"),
               (unsigned)json_number(n, "core"), (unsigned)json_number(n, "core_percent"));
    for (const char *g = json_item(groups, NULL); g; g = json_item(groups, g))
        printf("  group %u costs %.2f CPUs\n", (unsigned)json_number(g, "id"),
               (double)json_number(g, "millicores") / 1000);
    for (const char *t = json_item(tables, NULL); t; t = json_item(tables, t))
        printf("  table %s costs %.2f CPUs\n", json_text(t, "name", name, sizeof name),
               (double)json_number(t, "millicores") / 1000);
}

static void print_table_steps(const char *answer)
{
    const char *steps = json_member(answer, "table_steps");
    char action[TEXT_MAX];
    char reason[TEXT_MAX];
    if (steps)
        printf("%s:\n", json_true(answer, "table_steps_due")
                            ? "Tables that are being moved"
                            : "Tables that move if the load lasts");
    for (const char *s = json_item(steps, NULL); s; s = json_item(steps, s))
        printf("  %s: %s\n", json_text(s, "action", action, sizeof action),
               json_text(s, "reason", reason, sizeof reason));
    if (json_member(answer, "table_note"))
        printf("%s\n", json_text(answer, "table_note", reason, sizeof reason));
}

void ctl_rebalance_print_unsplit(const char *tables)
{
    char name[TEXT_MAX];
    char reason[TEXT_MAX];
    if (tables)
        printf("Tables that should be split:\n");
    for (const char *t = json_item(tables, NULL); t; t = json_item(tables, t)) {
        unsigned count = (unsigned)json_number(t, "tablet_count");
        printf("  %s (%.0f MB in %u %s): %s\n", json_text(t, "name", name, sizeof name),
               (double)json_number(t, "bytes") / (1 << 20), count,
               count == 1 ? "tablet" : "tablets", json_text(t, "reason", reason, sizeof reason));
    }
}

void ctl_rebalance_print(const char *answer)
{
    const char *nodes = json_member(answer, "nodes"), *steps = json_member(answer, "steps");
    printf("node  copies  leads      files     a sync    (of %u data groups)\n",
           (unsigned)json_number(answer, "data_groups"));
    for (const char *n = json_item(nodes, NULL); n; n = json_item(nodes, n))
        printf("%4u  %6u  %5u  %6.0f MB  %6.1f ms%s\n", (unsigned)json_number(n, "id"),
               (unsigned)json_number(n, "copies"), (unsigned)json_number(n, "leads"),
               (double)json_number(n, "bytes") / (1 << 20),
               (double)json_number(n, "sync_us") / 1000, json_true(n, "slow") ? "    slow" : "");
    unsigned number = 1;
    for (const char *s = steps ? json_item(steps, NULL) : NULL; s; s = json_item(steps, s))
        printf("%4u. %.*s\n", number++, (int)strcspn(s + 1, "\""), s + 1);
    if (json_member(answer, "load"))
        print_load(json_member(answer, "load"));
    print_table_steps(answer);
    ctl_rebalance_print_unsplit(json_member(answer, "unsplit_tables"));
}
