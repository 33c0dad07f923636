/* index_refresh.c: compares and rebuilds the indexes that use a redefined object. */
#include "server/schema/index_refresh.h"

#include "base/config/optimization.h"
#include "server/query/portal/savepoint.h"
#include "server/schema/common/ddl_collation_use.h"
#include "server/schema/ddl_rewrite.h"
#include "server/schema/index/index_uses.h"
#include "server/schema/rewrite/rewrite.h"
#include "server/schema/rows/ddl_verify.h"
#include "server/schema/rows/writer_settings.h"
#include "server/session/session_role.h"

/* The statement is instant in PostgreSQL, so it must not block an application for long. */
enum { REFRESH_BYTES_MAX = 64 << 20, REFRESH_MS_MAX = 60 * 1000, NS_PER_MS = 1000 * 1000 };
/* A lock wait ends before the default deadlock_timeout of a transaction that waits behind it. Once
 * a wait has failed, the others are short. */
enum { LOCK_WAIT_MS = 900, SHORT_LOCK_WAIT_MS = 10 };
enum { RETRY_PAUSE_MS = 10 };

struct refresh {
    struct ddl *d;
    uint64_t bytes_left, lock_wait_ms;
    mono_ns deadline;
    const struct cat_object *table;
    const struct cat_index *index;
    bool is_rebuilt;
};

/* Sets r->table and r->index. Returns false if the index is gone or invalid. */
static bool find_index(struct refresh *r, uint32_t oid)
{
    uint32_t position;
    const struct cat_object *table = catalog_view_index_by_oid(r->d->view, oid, &position);
    if (!table)
        return false;

    r->table = table;
    r->index = &table->relation->indexes[position];
    return r->index->valid;
}

static int compare(const struct refresh *r, bool *differs, struct err *err)
{
    const struct cat_relation *relation = r->table->relation;
    size_t position = (size_t)(r->index - relation->indexes);
    bool *wanted = arena_array(r->d->arena, bool, relation->n_indexes);
    wanted[position] = true;

    /* The new definition may be volatile, and the client has not asked to call it. */
    struct session_txn *txn = &r->d->s->txn;
    bool was_read_only = txn->read_only;
    struct table_verification found = {0};
    txn->read_only = true;
    int rc = ddl_verify_indexes(r->d, r->table, wanted, &found, err);
    txn->read_only = was_read_only;

    const struct index_verification *entries = rc ? NULL : &found.indexes[position];
    *differs = entries && (r->index->valid ? index_has_mismatch(entries) : entries->surplus > 0);
    return rc;
}

int index_refresh_compare(struct ddl *d, const struct cat_object *table,
                          const struct cat_index *index, bool *differs, struct err *err)
{
    struct refresh r = {d, .table = table, .index = index};
    struct writer_settings settings;
    writer_settings_init(&settings, d, table, likely_schemas_part_of(index));

    for (uint32_t path = 0;; path++) {
        int rc = writer_settings_enter(&settings, d, path, err);
        if (!rc)
            rc = compare(&r, differs, err);
        if (!rc && *differs)
            rc = writer_settings_check_complete(d, err);
        rc = writer_settings_leave(&settings, d, rc, err);
        if (!rc || ddl_verify_is_fatal(rc) || path + 1 >= settings.path_count)
            return rc;
        err_clear(err);
    }
}

/* A move of the table releases its locks if it is the one to find a deadlock, for which it looks a
 * few times a second (online_copy.c). The request is therefore repeated until its time is over. */
static int lock_and_rebuild(const struct refresh *r, struct err *err)
{
    struct ddl *d = r->d;
    struct session_savepoint before;
    ddl_rewrite_mark(d, &before);

    mono_ns until = env_mono_ns(d->task->env) + (r->lock_wait_ms * NS_PER_MS);
    int rc = ddl_reindex_one(d, r->table->oid, r->index->oid, err);
    bool is_forced = !rc && OPTIMIZATION(index_refresh_retry);
    while (is_forced || (rc == ERR_DEADLOCK_DETECTED && env_mono_ns(d->task->env) < until)) {
        is_forced = false;
        err_clear(err);
        rc = ddl_rewrite_undo(d, &before, err);
        rc = rc ? rc : task_sleep(d->task, (uint64_t)RETRY_PAUSE_MS * NS_PER_MS, err);
        rc = rc ? rc : ddl_reindex_one(d, r->table->oid, r->index->oid, err);
    }
    savepoint_done(&before);
    return rc;
}

/* The session's own search path may select the functions of another tenant. */
static int rebuild_as_writer(struct refresh *r, struct err *err)
{
    struct writer_settings settings;
    writer_settings_init(&settings, r->d, r->table, likely_schemas_part_of(r->index));

    bool differs = false;
    int rc = writer_settings_enter(&settings, r->d, 0, err);
    if (!rc)
        rc = compare(r, &differs, err);
    if (differs)
        rc = writer_settings_check_complete(r->d, err) ? err->code : lock_and_rebuild(r, err);
    rc = writer_settings_leave(&settings, r->d, rc, err);
    r->is_rebuilt = differs && !rc;
    return rc;
}

static int rebuild_if_outdated(struct refresh *r, struct err *err)
{
    struct ddl *d = r->d;
    if (task_check(d->task, err))
        return err->code;

    /* The owner of a function must not be able to run it as another role at will. */
    if (!session_acts_as(d->s, r->table->owner))
        return err_set(err, ERR_INSUFFICIENT_PRIVILEGE, "another role owns its table");

    uint64_t bytes = rewrite_estimate_bytes(d, r->table);
    if (bytes > r->bytes_left)
        return err_set(err, ERR_PROGRAM_LIMIT_EXCEEDED, "there is too much data to compare");
    r->bytes_left -= bytes;

    int rc = ddl_lock_object(d, r->table->oid, KV_ACCESS_SHARE, err);
    if (rc || !find_index(r, r->index->oid))
        return rc;
    if (ddl_compare_stamps(d->view, r->index) == KEY_STAMP_OTHER ||
        ddl_compare_stamps(d->view, r->table->relation->indexes) == KEY_STAMP_OTHER)
        return err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
                       "its table has sort keys of another ICU version");

    bool differs;
    rc = compare(r, &differs, err);
    if (rc ? ddl_verify_is_fatal(rc) : !differs)
        return rc;
    err_clear(err);
    return rebuild_as_writer(r, err);
}

/* A limited lock wait is also the victim of any deadlock that it closes. */
static int rebuild_within_limits(struct refresh *r, struct err *err)
{
    struct task *task = r->d->task;
    struct session *s = r->d->s;
    mono_ns deadline = task->deadline;
    enum err_code code = (enum err_code)task->deadline_code;
    const char *message = task->deadline_message;
    uint64_t patience_ms = object_locks_need(s)->patience_ms;

    task_deadline_set(task, r->deadline, ERR_QUERY_CANCELED, "the work takes too long");
    object_locks_need(s)->patience_ms = r->lock_wait_ms;
    (void)session_kv(s);
    int rc = rebuild_if_outdated(r, err);

    task_deadline_set(task, deadline, code, message);
    object_locks_need(s)->patience_ms = patience_ms;
    (void)session_kv(s);

    if (rc != ERR_LOCK_NOT_AVAILABLE && rc != ERR_DEADLOCK_DETECTED)
        return rc;
    if (r->lock_wait_ms > SHORT_LOCK_WAIT_MS)
        r->lock_wait_ms = SHORT_LOCK_WAIT_MS;
    return err_set(err, ERR_OBJECT_IN_USE, "another transaction uses its table");
}

static bool fails_statement(const struct refresh *r, int rc)
{
    struct err ignored;
    if (task_check(r->d->task, &ignored))
        return true;

    /* Functions such as those of PostGIS report bad input as an internal error. */
    return rc != ERR_QUERY_CANCELED && rc != ERR_INTERNAL_ERROR && ddl_verify_is_fatal(rc);
}

static void warn_outdated(const struct refresh *r, const struct err *reason)
{
    struct err warning;
    err_set(&warning, ERR_WARNING, "index \"%s.%s\" may be outdated and was not rebuilt: %s",
            catalog_view_namespace_name(r->d->view, r->table->namespace_oid), r->index->name,
            reason->message);
    err_detail(&warning, "If its values have changed, queries can find rows under old values.");
    err_hint(&warning, "Run REINDEX INDEX CONCURRENTLY.");
    session_notice_err(r->d->s, "WARNING", &warning);
}

static int refresh_index(struct refresh *r, struct err *err)
{
    uint32_t oid = r->index->oid;
    struct session_savepoint before;
    ddl_rewrite_mark(r->d, &before);
    r->is_rebuilt = false;

    int rc = rebuild_within_limits(r, err);
    if (rc && !fails_statement(r, rc)) {
        if (find_index(r, oid))
            warn_outdated(r, err);
        err_clear(err);
        rc = 0;
    }

    /* This releases the locks, and the storage of a failed build. */
    if (!rc && !r->is_rebuilt)
        rc = ddl_rewrite_undo(r->d, &before, err);
    savepoint_done(&before);
    return rc ? rc : session_view_refresh(r->d->task, r->d->s, err);
}

/* The refresh may use half of the time that statement_timeout leaves. */
static mono_ns choose_deadline(const struct task *task)
{
    mono_ns now = env_mono_ns(task->env);
    uint64_t half_ns = task->deadline > now ? (task->deadline - now) / 2 : 0;
    uint64_t limit_ns = (uint64_t)REFRESH_MS_MAX * NS_PER_MS;
    return now + (half_ns < limit_ns ? half_ns : limit_ns);
}

int index_refresh_run(struct ddl *d, struct err *err)
{
    /* Routines that the session has compiled must notice the new definition. */
    if (session_view_refresh(d->task, d->s, err))
        return err->code;

    struct ddl_oids indexes = index_uses_find(d, catalog_view_object(d->view, d->redefined_oid));
    struct refresh r = {d, REFRESH_BYTES_MAX, LOCK_WAIT_MS, choose_deadline(d->task)};
    uint64_t timeout_ms = (uint64_t)d->s->settings->s.lock_timeout;
    if (timeout_ms && timeout_ms < r.lock_wait_ms)
        r.lock_wait_ms = timeout_ms;

    for (uint32_t i = 0; i < indexes.count; i++)
        if (find_index(&r, indexes.items[i]) && refresh_index(&r, err))
            return err->code;
    return 0;
}
