/* index_stamp.c: adds notes to the library stamps of indexes, and starts their rebuilds. */
#include "server/schema/index_stamp.h"

#include "planner/catalog/index_kind.h"
#include "planner/catalog/older_results.h"
#include "server/query/portal/savepoint.h"
#include "server/schema/common/ddl_access.h"
#include "server/schema/ddl_rewrite.h"
#include "server/schema/index/index_job.h"
#include "server/schema/index_refresh.h"
#include "server/schema/rows/writer_settings.h"
#include "types/func/library_version.h"

struct stamped {
    const struct cat_object *table;
    const struct cat_index *index; /* It is NULL if the step has nothing to do. */
    const char *stamp, *own;
};

static bool is_untried(struct ddl *d, const struct cat_index *x)
{
    return !x->retired && library_stamp_fit(x->keys->libraries, d->arena) == LIBRARY_FIT_UNTRIED;
}

static int lock_untried(struct ddl *d, uint32_t index_oid, struct stamped *out, struct err *err)
{
    uint32_t at;
    const struct cat_object *table = catalog_view_index_by_oid(d->view, index_oid, &at);
    *out = (struct stamped){0};
    if (table && ddl_lock_object(d, table->oid, KV_SHARE_UPDATE_EXCLUSIVE, err))
        return err->code;

    table = catalog_view_index_by_oid(d->view, index_oid, &at);
    if (!table || !is_untried(d, &table->relation->indexes[at]))
        return 0;
    const struct cat_index *index = &table->relation->indexes[at];
    *out = (struct stamped){table, index, index->keys->libraries};
    return library_stamp_own(out->stamp, d->arena, &out->own, err);
}

static int put_note(struct ddl *d, const struct stamped *x, enum library_note note, struct err *err)
{
    struct cat_object *copy = cat_object_copy(x->table);
    copy->relation->indexes[x->index - x->table->relation->indexes].keys->libraries =
        library_stamp_add_note(x->stamp, note, x->own, copy->arena);
    return ddl_put(d, x->table, copy, err);
}

static int choose_first_note(struct ddl *d, const struct stamped *x, enum library_note *note,
                             struct err *err)
{
    *note = LIBRARY_ANNOUNCED;
    if (library_stamp_has_note(x->stamp, LIBRARY_ANNOUNCED, x->own))
        return 0;

    /* Two versions that agree on all stored rows can still give a later row different keys. Only
     * an upgrade takes that risk, because the data files of the previous release are unknown. */
    bool lacks_only_data = library_stamp_lacks_only_data(x->stamp, d->arena);
    bool is_required = index_guards_constraint(x->index);
    bool has_other_writers =
        !lacks_only_data || library_stamp_has_note(x->stamp, LIBRARY_ADMITTED, NULL);
    if (is_required && has_other_writers) {
        *note = LIBRARY_REFUSED;
        return 0;
    }

    bool differs = false;
    if (!is_required)
        return 0;
    if (index_refresh_compare(d, x->table, x->index, &differs, err))
        return err->code;
    *note = differs ? LIBRARY_REFUSED : LIBRARY_ADMITTED;
    return 0;
}

static int announce(struct ddl *d, uint32_t index_oid, struct err *err)
{
    struct stamped x;
    enum library_note note;
    int rc = lock_untried(d, index_oid, &x, err);
    if (rc || !x.index)
        return rc;

    /* The note is stored even if it is there, because only then is the commit published. */
    return choose_first_note(d, &x, &note, err) ? err->code : put_note(d, &x, note, err);
}

static int admit(struct ddl *d, uint32_t index_oid, struct err *err)
{
    struct stamped x;
    int rc = lock_untried(d, index_oid, &x, err);
    if (rc || !x.index || !library_stamp_has_note(x.stamp, LIBRARY_ANNOUNCED, x.own))
        return rc;
    return put_note(d, &x, LIBRARY_ADMITTED, err);
}

static const struct cat_index *index_at(struct ddl *d, uint32_t table_oid, uint32_t position)
{
    const struct cat_object *table = catalog_view_object(d->view, table_oid);
    return table && position < table->relation->n_indexes ? &table->relation->indexes[position]
                                                          : NULL;
}

static int admit_table(struct ddl *d, uint32_t table_oid, struct err *err)
{
    const struct cat_index *x;
    bool is_needed = false;
    for (uint32_t i = 0; (x = index_at(d, table_oid, i)); i++)
        is_needed |= is_untried(d, x);
    if (is_needed && ddl_lock_object(d, table_oid, KV_ACCESS_EXCLUSIVE, err))
        return err->code;

    for (uint32_t i = 0; is_needed && (x = index_at(d, table_oid, i)); i++) {
        uint32_t oid = x->oid;
        if (announce(d, oid, err) || admit(d, oid, err))
            return err->code;
    }
    for (uint32_t i = 0; (x = index_at(d, table_oid, i)); i++)
        if (!x->retired &&
            library_stamp_check(x->keys->libraries, LIBRARY_FIT_WRITABLE, x->name, d->arena, err))
            return err->code;
    return 0;
}

int index_stamp_prepare_refresh(struct ddl *d, const struct ast_node *stmt, struct err *err)
{
    if (!ast_is(refresh_stmt, stmt) || !ast_to(refresh_stmt, stmt)->concurrent)
        return 0;

    const struct cat_object *view;
    const struct ast_refresh_stmt *copy = ast_to(refresh_stmt, ast_copy(d->arena, stmt));
    int rc = ddl_find_for(d, copy->relation, "m", KV_EXCLUSIVE, false, ACL_MAINTAIN, &view, err);
    if (rc != ERR_WRONG_OBJECT_TYPE)
        return rc ? rc : admit_table(d, view->oid, err);
    err_clear(err); /* The command has its own message for this. */
    return 0;
}

static int await_table(struct ddl *d, uint32_t table_oid, struct err *err)
{
    struct session_savepoint before;
    ddl_rewrite_mark(d, &before);
    int rc = ddl_lock_object(d, table_oid, KV_SHARE_UPDATE_EXCLUSIVE, err);
    if (!rc)
        rc = ddl_rewrite_undo(d, &before, err);
    savepoint_done(&before);
    return rc;
}

/* ---- rebuilding ---- */

/* A job gets the settings of the session that creates it. */
static int take_writer_settings(struct ddl *d, const struct cat_object *table,
                                const struct cat_index *index, uint32_t attempt, struct err *err)
{
    struct writer_settings w;
    writer_settings_init(&w, d, table, likely_schemas_part_of(index));
    for (uint32_t i = 0; i < w.stored_count; i++)
        if (session_setting_set(d->s, w.stored[i].name, w.stored[i].value, false, err))
            return err->code;
    if (session_setting_set(d->s, "search_path", w.paths[attempt % w.path_count], false, err))
        return err->code;
    return session_view_refresh(d->task, d->s, err);
}

static int rebuild(struct ddl *d, uint32_t index_oid, uint32_t attempt, struct err *err)
{
    uint32_t at;
    uint64_t other_job = 0;
    const struct cat_object *table = catalog_view_index_by_oid(d->view, index_oid, &at);
    if (table && (ddl_lock_object(d, table->oid, KV_SHARE_UPDATE_EXCLUSIVE, err) ||
                  job_find_for_object(d->task, d->s, table->oid, &other_job, err)))
        return err->code;

    table = catalog_view_index_by_oid(d->view, index_oid, &at);
    const struct cat_index *index = table ? &table->relation->indexes[at] : NULL;
    if (other_job || !index || index->retired ||
        index_library_fit(index, d->arena) == LIBRARY_FIT_CURRENT)
        return 0;

    /* The comparison fails if the build would store wrong keys for lack of a setting. */
    bool differs = false;
    if (index->keys->results && index_refresh_compare(d, table, index, &differs, err))
        return err->code;
    if (take_writer_settings(d, table, index, attempt, err))
        return err->code;

    if (index->keys->oper)
        return ddl_reindex_one(d, table->oid, index_oid, err);
    uint8_t oid[sizeof index_oid];
    store_le32(oid, index_oid);
    return index_job_create_rebuild(d, table->oid, &(struct buf){.data = oid, .len = sizeof oid},
                                    err);
}

/* ---- the steps ---- */

static int take_step(struct ddl *d, const struct ddl_stamp_step *step, struct err *err)
{
    switch (step->kind) {
    case STAMP_ANNOUNCE:
        return announce(d, step->oid, err);
    case STAMP_ADMIT:
        return admit(d, step->oid, err);
    case STAMP_ADMIT_TABLE:
        return admit_table(d, step->oid, err);
    case STAMP_AWAIT_TABLE:
        return await_table(d, step->oid, err);
    default:
        return rebuild(d, step->oid, step->attempt, err);
    }
}

int ddl_stamp_run(struct task *task, struct session *s, struct ddl_stamp_step *step,
                  struct err *err)
{
    struct command_result result = {0};
    struct arena arena;
    arena_init(&arena, &s->account);
    struct ddl d = {.task = task, .s = s, .arena = &arena, .result = &result};

    int rc = ddl_begin(&d, err);
    if (!rc)
        rc = take_step(&d, step, err);
    step->job_id = result.job_id;
    ddl_done(&d);
    return rc;
}
