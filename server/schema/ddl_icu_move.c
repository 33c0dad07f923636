/* ddl_icu_move.c: verifies the tables whose expressions or partition keys depend on ICU. */
#include "server/schema/ddl_icu_move.h"

#include "planner/catalog/database.h"
#include "planner/catalog/deparse/partition.h"
#include "planner/catalog/index_kind.h"
#include "server/catalog/icu/icu_service.h"
#include "server/schema/common/ddl_collation_use.h"
#include "server/schema/partition/ddl_partition.h"
#include "server/schema/rows/ddl_backfill.h"
#include "server/schema/rows/ddl_verify.h"
#include "server/schema/rows/invalid_row.h"
#include "server/schema/rows/likely_schemas.h"
#include "types/type/icu_library.h"

static int refuse(const char *kind, const char *name, const char *cause, const char *hint,
                  struct err *err)
{
    err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
            "cannot move %s \"%s\" to another ICU library", kind, name);
    err_detail(err, "%s", cause);
    return err_hint(err, "%s", hint);
}

static int verify_indexes(struct ddl *d, const struct cat_object *table, struct err *err)
{
    const struct cat_relation *r = table->relation;
    struct table_verification found = {0};
    bool *wanted = arena_array(d->arena, bool, r->n_indexes + 1), any = false;
    for (uint32_t i = 0; i < r->n_indexes; i++)
        any |= wanted[i] = r->indexes[i].valid &&
                           (r->indexes[i].predicate || index_has_expressions(&r->indexes[i]));
    if (any && ddl_verify_indexes(d, table, wanted, &found, err))
        return err->code;
    for (uint32_t i = 0; any && i < r->n_indexes; i++)
        if (wanted[i] && index_has_mismatch(&found.indexes[i]))
            return refuse("index", r->indexes[i].name, "Its expressions would have other values.",
                          "Drop the index, and create it again afterward.", err);
    return 0;
}

/* Writers that have planned with the old library find a new version of the table. */
static int verify_table(struct ddl *d, uint32_t oid, struct err *err)
{
    bool is_invalid = false;
    int rc = ddl_lock_object(d, oid, KV_SHARE, err);
    const struct cat_object *table = catalog_view_object(d->view, oid);
    if (rc || !table)
        return rc;
    if (ddl_partition_check_range(d, table, err) ||
        (!is_partitioned(table) && !table->relation->unpopulated && !table->relation->is_foreign &&
         (invalid_row_find(d, table, (struct row_condition){ROW_ALL}, &is_invalid, err) ||
          verify_indexes(d, table, err))))
        return err->code;
    if (is_invalid)
        return refuse("table", table->name,
                      "Some rows would contradict their partition bounds, check constraints or "
                      "generated columns.",
                      "Detach the partition, or drop the constraint or the expression first.", err);
    struct cat_object *copy = cat_object_copy(table);
    return ddl_put_unless(ddl_oblige_writers(d, table, copy, err), d, table, copy, err);
}

static int verify_object(struct ddl *d, const struct cat_object *obj, struct err *err)
{
    const struct cat_relation *r = obj->relation;
    if (obj->type && collation_range_rules(d->view, obj->oid))
        return session_unsupported(err, "moving a range type over text to another ICU library");
    if (!r || !r->schema)
        return 0;
    for (uint32_t i = 0; i < r->n_indexes; i++)
        if (!is_partitioned(obj) &&
            ddl_compare_stamps(d->view, &r->indexes[i]) == KEY_STAMP_WITHOUT_HASH)
            return refuse("index", r->indexes[i].name,
                          "It does not record which of the two libraries has built it.",
                          "REINDEX it first.", err);
    bool is_doubtful = likely_schemas_are_needed(d, obj, 0) || invalid_row_depends_on_icu(d, obj);
    return is_doubtful ? verify_table(d, obj->oid, err) : 0;
}

static int verify_database(struct ddl *d, uint32_t db_oid, struct err *err)
{
    uint32_t own = d->s->db_oid;
    const struct cat_object *obj;
    struct err later;
    int rc = ddl_switch_database(d, db_oid, err);
    for (uint64_t at = 0; !rc && (obj = catalog_view_next(d->view, 0, &at)); task_tick(d->task, 50))
        rc = verify_object(d, obj, err);
    int back = ddl_switch_database(d, own, rc ? &later : err);
    return rc ? rc : back;
}

int ddl_icu_move(struct ddl *d, const struct cat_object *old, struct cat_object *take_new,
                 struct err *err)
{
    const char *from = database_locale_get(old).library;
    const char *to = database_locale_get(take_new).library;
    int rc = session_forbid_block(d->s, "moving a database to another ICU library", err);
    if (!rc)
        rc = icu_service_load_everywhere(d->task, d->s->node, to, err);
    /* Without the old library, invalid rows can only be repaired after the move. */
    if (ddl_put_unless(rc, d, old, take_new, err) ||
        (icu_library_find(from) && verify_database(d, old->oid, err)))
        return err->code;
    session_notice(d->s, "NOTICE", ERR_OK,
                   "changing ICU library from %s to %s; cairnctl check lists what to rebuild", from,
                   to);
    return 0;
}
