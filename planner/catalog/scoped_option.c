/* scoped_option.c: finds TOAST options and the statistics targets of indexes. */
#include "planner/catalog/scoped_option.h"

#include <stdlib.h>

int32_t scoped_option_index_target(const struct cat_index *x, int32_t attnum)
{
    for (uint32_t i = 0; i < x->n_options; i++) {
        const char *option = scoped_option_in(x->options[i], SCOPE_STATISTICS);
        char *end;
        if (option && strtol(option, &end, 10) == attnum && *end == '=')
            return (int32_t)strtol(end + 1, NULL, 10);
    }
    return -1;
}

uint32_t scoped_option_toast_oid(const struct cat_object *table)
{
    for (uint32_t i = 0; table->relation && i < table->relation->n_options; i++)
        if (scoped_option_in(table->relation->options[i], SCOPE_TOAST))
            return table->oid ^ TOAST_OID_BIT;
    return 0;
}
