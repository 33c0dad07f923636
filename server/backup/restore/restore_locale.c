/* restore_locale.c: compares the backup's locale with the database's. */
#include "server/backup/restore/restore_locale.h"

#include <string.h>

#include "planner/catalog/collation.h"
#include "planner/catalog/database.h"
#include "planner/catalog/deparse/partition.h"
#include "server/schema/partition/ddl_partition.h"
#include "server/schema/rows/ddl_backfill.h"
#include "server/schema/rows/invalid_row.h"
#include "server/schema/rows/likely_schemas.h"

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

void restore_locale_list_doubtful(const struct restore_plan *p, struct buf *out)
{
    const struct cat_object *saved;
    for (size_t at = 0; (saved = restore_plan_next(p->request->backup, &at));
         task_tick(p->d->task, 10)) {
        const struct cat_object *table = intmap_get(&p->objects, saved->oid);
        if (!table || !restore_plan_is_table(table) || restore_plan_is_temporary(p, saved))
            continue;
        const char *then = database_locale_get(restore_plan_saved(p, saved->db_oid)).library;
        const char *now =
            database_locale_get(catalog_view_object(p->d->view, table->db_oid)).library;
        /* The code of a missing owner must not run as the restoring superuser. */
        if ((!then || !now || strcmp(then, now) != 0) &&
            (restore_plan_has(p, saved->owner) || restore_plan_find_role(p, saved->owner)))
            buf_put_le32(out, table->oid);
    }
}

static int verify_table(struct ddl *d, const struct cat_object *table, struct err *err)
{
    bool is_invalid = false;
    if (!invalid_row_depends_on_icu(d, table) && !likely_schemas_are_needed(d, table, 0))
        return 0;
    int rc = ddl_partition_check_range(d, table, err);
    if (!rc && !is_partitioned(table) && !table->relation->unpopulated &&
        !table->relation->is_foreign)
        rc = invalid_row_find(d, table, (struct row_condition){ROW_ALL}, &is_invalid, err);
    if (rc || !is_invalid)
        return rc;
    return err_set(err, ERR_CHECK_VIOLATION,
                   "some rows contradict their partition bounds, check "
                   "constraints or generated columns");
}

int restore_locale_verify(struct ddl *d, uint32_t table_oid, struct err *err)
{
    const struct cat_object *table = catalog_find(d->view->catalog, table_oid);
    uint32_t own = d->s->db_oid;
    struct err later;
    if (!table)
        return 0;
    int rc = ddl_switch_database(d, table->db_oid, err);
    if (!rc)
        rc = verify_table(d, table, err);
    int back = ddl_switch_database(d, own, rc ? &later : err);
    return rc ? rc : back;
}
