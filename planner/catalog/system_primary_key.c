/* system_primary_key.c: lists the catalogs whose key is not the column oid. */
#include "planner/catalog/system_primary_key.h"

#include <string.h>

#include "planner/catalog/relation_part.h"
#include "planner/catalog/system_layout.h"

enum { KEY_COLUMNS_MAX = 4, CATALOG_OID_END = 10000 };

static const struct {
    const char *table, *columns[KEY_COLUMNS_MAX];
} keys[] = {
    {"pg_aggregate", {"aggfnoid"}},
    {"pg_attribute", {"attrelid", "attnum"}},
    {"pg_db_role_setting", {"setdatabase", "setrole"}},
    {"pg_description", {"objoid", "classoid", "objsubid"}},
    {"pg_foreign_table", {"ftrelid"}},
    {"pg_index", {"indexrelid"}},
    {"pg_inherits", {"inhrelid", "inhseqno"}},
    {"pg_init_privs", {"objoid", "classoid", "objsubid"}},
    {"pg_largeobject", {"loid", "pageno"}},
    {"pg_partitioned_table", {"partrelid"}},
    {"pg_range", {"rngtypid"}},
    {"pg_replication_origin", {"roident"}},
    {"pg_seclabel", {"objoid", "classoid", "objsubid", "provider"}},
    {"pg_sequence", {"seqrelid"}},
    {"pg_shdescription", {"objoid", "classoid"}},
    {"pg_shseclabel", {"objoid", "classoid", "provider"}},
    {"pg_statistic", {"starelid", "staattnum", "stainherit"}},
    {"pg_statistic_ext_data", {"stxoid", "stxdinherit"}},
    {"pg_subscription_rel", {"srrelid", "srsubid"}},
    {"pg_ts_config_map", {"mapcfg", "maptokentype", "mapseqno"}},
};

const struct cat_constraint *system_primary_key_of(const struct cat_object *table,
                                                   struct arena *arena)
{
    static const char *const usual[KEY_COLUMNS_MAX] = {"oid"};
    const char *const *names = usual;
    if (system_layout_public_oid(table->oid) >= CATALOG_OID_END)
        return NULL;
    for (size_t i = 0; i < sizeof keys / sizeof *keys; i++)
        if (strcmp(keys[i].table, table->name) == 0)
            names = keys[i].columns;
    struct cat_constraint *key = arena_new(arena, struct cat_constraint);
    key->kind = CONTYPE_PRIMARY;
    key->columns = arena_array(arena, int32_t, KEY_COLUMNS_MAX);
    for (; key->n_columns < KEY_COLUMNS_MAX && names[key->n_columns]; key->n_columns++) {
        const struct cat_column *column = cat_column_named(table->relation, names[key->n_columns]);
        if (!column)
            return NULL;
        key->columns[key->n_columns] = column->attnum;
    }
    return key;
}
