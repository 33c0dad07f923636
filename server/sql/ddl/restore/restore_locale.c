/* restore_locale.c: compares the backup's locale with the database's. */
#include "server/sql/ddl/restore/restore_locale.h"

#include "planner/catalog/collation.h"
#include "planner/catalog/database.h"

static bool has_other_locale(const struct restore_plan *p, bool is_order_only)
{
    if (!restore_plan_joins_database(p))
        return false;
    struct database_locale saved =
        database_locale_get(restore_plan_saved(p, p->request->root->db_oid));
    struct database_locale own = database_locale_of(p->d->view);
    if (is_order_only)
        saved.rules.letters = own.rules.letters;
    return !database_locale_is_alike(&saved, &own);
}

bool restore_locale_differs(const struct restore_plan *p)
{
    return has_other_locale(p, false);
}

void restore_locale_adapt_keys(struct restore_plan *p, struct cat_object *table)
{
    const struct cat_relation *r = table->relation;
    if (!has_other_locale(p, true))
        return;
    for (uint32_t i = 0; i < r->n_indexes; i++) {
        for (uint32_t k = 0; k < r->indexes[i].n_keys; k++) {
            struct cat_key_part *key = &r->indexes[i].keys[k];
            if (collation_is_stored(key->collation))
                continue;
            key->collation = collation_of_key(key);
            collation_resolve_key(p->d->view, &r->indexes[i], key);
        }
    }
}
