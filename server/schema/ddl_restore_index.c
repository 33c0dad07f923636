/* ddl_restore_index.c: tries the likely search paths for an index, and compares their results. */
#include "server/schema/ddl_restore_index.h"

#include <assert.h>

#include "server/schema/rows/ddl_verify.h"
#include "server/schema/rows/writer_settings.h"

struct build {
    struct ddl *d;
    struct cat_object *table; /* A copy that is not in the catalog yet. */
    struct cat_index *index;
    struct writer_settings settings;
    bool is_filled;
    struct err reason; /* Why the index must stay invalid. Its code is 0 if there is no reason. */
};

/* Leaves the index empty if its expressions fail under this search path. */
static int fill_under(struct build *b, uint32_t path, struct err *err)
{
    struct ddl *d = b->d;
    int rc = writer_settings_enter(&b->settings, d, path, err);
    if (!rc)
        rc = ddl_fill_index(d, b->table, b->index, err);
    rc = writer_settings_leave(&b->settings, d, rc, err);
    b->is_filled = !rc;
    if (!rc || ddl_verify_is_fatal(rc)) {
        b->reason.code = 0;
        return rc;
    }
    if (!b->reason.code)
        b->reason = *err;
    err_clear(err);
    rc = kv_storage_drop(d->task, d->txn, b->index->schema, err);
    return rc ? rc : ddl_create_index_storage(d, b->table, b->index, err);
}

/* A search path under which the expressions fail cannot have been that of the writers. */
static int compare_under(struct build *b, uint32_t filled, uint32_t path, struct err *err)
{
    const struct cat_relation *r = b->table->relation;
    size_t position = (size_t)(b->index - r->indexes);
    bool *wanted = arena_array(b->d->arena, bool, r->n_indexes);
    struct table_verification found = {0};
    wanted[position] = true;
    int rc = writer_settings_enter(&b->settings, b->d, path, err);
    if (!rc)
        rc = ddl_verify_indexes(b->d, b->table, wanted, &found, err);
    if (!rc && index_has_mismatch(&found.indexes[position]))
        err_set(&b->reason, ERR_AMBIGUOUS_FUNCTION,
                "its entries differ between the search paths (%s) and (%s)",
                b->settings.paths[filled], b->settings.paths[path]);
    rc = writer_settings_leave(&b->settings, b->d, rc, err);
    if (rc && ddl_verify_is_fatal(rc))
        return rc;
    err_clear(err);
    return 0;
}

static int try_paths(struct build *b, struct err *err)
{
    uint32_t next = 0, count = b->settings.path_count;
    while (!b->is_filled && next < count)
        if (fill_under(b, next++, err))
            return err->code;
    uint32_t filled = next - 1;
    if (filled == 0 && b->settings.is_path_stored)
        return 0;
    while (!b->reason.code && next < count)
        if (compare_under(b, filled, next++, err))
            return err->code;
    return 0;
}

static void warn_invalid(const struct build *b, const char *verb)
{
    const struct cat_object *db = catalog_view_object(b->d->view, b->table->db_oid);
    struct err warning;
    err_set(&warning, ERR_WARNING, "index \"%s.%s\" in database \"%s\" was %s as invalid: %s",
            catalog_view_namespace_name(b->d->view, b->table->namespace_oid), b->index->name,
            db ? db->name : "", verb, b->reason.message);
    err_detail(&warning, "Queries do not use the index, and it may not enforce its constraint.");
    err_hint(&warning, "Run REINDEX INDEX in a session that has the application's settings.");
    session_notice_err(b->d->s, "WARNING", &warning);
}

int ddl_restore_index_build(struct ddl *d, uint32_t origin_oid, uint32_t table_oid,
                            uint32_t position, struct err *err)
{
    const struct cat_object *old = catalog_view_object(d->view, table_oid);
    assert(old && position < old->relation->n_indexes && !old->relation->indexes[position].valid);
    struct build b = {.d = d, .table = cat_object_copy(old)};
    b.index = &b.table->relation->indexes[position];
    b.index->valid = true;
    writer_settings_init_from(&b.settings, d, origin_oid, old, likely_schemas_part_of(b.index));
    if (try_paths(&b, err)) {
        cat_object_unref(b.table);
        return err->code;
    }
    b.index->valid = !b.reason.code;
    if (!b.index->valid)
        warn_invalid(&b, origin_oid == b.table->db_oid ? "restored" : "copied");
    return ddl_put(d, old, b.table, err);
}
