/* flag.c: prints warnings about command-line flags that have no effect. */
#include "base/config/flag.h"

#include <stdio.h>
#include <string.h>

void flag_warn_unused(const char *program, const char *flag, const char *reason)
{
    (void)fprintf(stderr, "%s: warning: %s has no effect %s\n", program, flag, reason);
}

void flag_warn_repeated(const char *program, const char *flag)
{
    (void)fprintf(stderr,
                  "%s: warning: %s is given more than once; only its last value has an effect\n",
                  program, flag);
}

void flag_store(const char *program, const char *flag, const char **slot, const char *value)
{
    if (*slot && strcmp(*slot, value) != 0)
        flag_warn_repeated(program, flag);
    *slot = value;
}
