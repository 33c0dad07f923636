/* ddl_column_name.c: keeps the names of system columns out of tables. */
#include "server/schema/common/ddl_column_name.h"

#include <string.h>

#include "planner/catalog/relkind.h"

int ddl_column_name_check(const struct cat_relation *relation, const char *name, struct err *err)
{
    static const char *const system_names[] = {"tableoid", "ctid", "xmin", "xmax", "cmin", "cmax"};
    char kind = cat_relkind(relation);
    if (kind == 'v' || kind == 'c')
        return 0;
    for (size_t i = 0; i < sizeof system_names / sizeof *system_names; i++)
        if (strcmp(name, system_names[i]) == 0)
            return err_set(err, ERR_DUPLICATE_COLUMN,
                           "column name \"%s\" conflicts with a system column name", name);
    return 0;
}

bool ddl_column_name_is_system(const struct cat_relation *relation, const char *name)
{
    return ddl_column_name_check(relation, name, NULL) && !cat_column_named(relation, name);
}
