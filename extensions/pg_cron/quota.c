/* quota.c: counts the jobs of a role as a deferred check. */
#include "extensions/pg_cron/quota.h"

#include <inttypes.h>

#include "base/encoding/key.h"
#include "extensions/pg_cron/client.h"
#include "server/query/constraint/deferred_events.h"
#include "server/query/portal/portal.h"

struct quota_check {
    struct deferred_event event;
    uint32_t role_oid;
    const char *role;
    int64_t limit;
};

int cron_quota_refuse(const char *role, int64_t job_count, struct err *err)
{
    err_set(err, ERR_CONFIGURATION_LIMIT_EXCEEDED,
            "role \"%s\" already has %" PRId64 " scheduled jobs", role, job_count);
    return err_hint(err, "Remove a job, or raise cron.max_jobs_per_role.");
}

/* Locks an ID that no job has. A transaction with an advisory lock could not be prepared. */
static int lock_role(struct task *task, struct session *s, uint32_t role_oid, struct err *err)
{
    const struct cat_object *table = catalog_view_named(
        &s->view, CLASS_RELATION, catalog_view_namespace(&s->view, "cron"), "job");
    struct datum id = datum_i64(INT64_MIN + role_oid);
    struct buf bytes = {0};
    key_append(&bytes, &(struct key_part){.kind = PHYS_INT64, .dec_scale = -1}, &id);

    struct bytes_view key = view_of(bytes.data, (uint32_t)bytes.len);
    struct kv_read read = {.isolation = KV_READ_COMMITTED, .read_ts = HLC_MAX};
    struct kv_lock_request request = {.schema = table->relation->schema,
                                      .read = &read,
                                      .mode = KV_LOCK_UPDATE,
                                      .wait = KV_WAIT,
                                      .without_row = true,
                                      .n_rows = 1,
                                      .keys = &key};
    struct batch *changed = NULL;
    uint8_t result = KV_ROW_OK;
    int rc = kv_lock(task, session_kv(s), &request, &result, &changed, err);

    batch_destroy(changed);
    buf_done(&bytes);
    return rc;
}

static int count_rows(void *count, struct batch *batch, struct err *err)
{
    *(int64_t *)count += batch_count(batch);
    return 0;
}

static int count_jobs(struct task *task, struct session *s, const char *role, int64_t *count,
                      struct err *err)
{
    struct datum name = datum_bytes(role, (uint32_t)strlen(role));
    bool reads_latest = s->txn.reads_latest;
    s->txn.reads_latest = true;
    int rc = statement_run_text(task, s,
                                "SELECT 1 FROM cron.job WHERE username OPERATOR(pg_catalog.=) $1",
                                (uint32_t[]){TYPE_TEXT}, &name, 1, count_rows, count, err);
    s->txn.reads_latest = reads_latest;
    return rc;
}

static int queue_check(struct session *s, const struct quota_check *check, struct err *err)
{
    struct quota_check *copy = arena_new(&s->txn.arena, struct quota_check);
    *copy = *check;
    return deferred_events_add(s, &copy->event, check->event.kind, err);
}

static int run_check(struct task *task, struct session *s, struct deferred_event *const *events,
                     uint32_t count, struct err *err)
{
    const struct quota_check *check = (const struct quota_check *)events[0];
    if (!cron_find_extension(&s->view))
        return 0;

    /* Other deferred work may wait for rows, so it runs before the lock is taken. */
    for (const struct deferred_event *e = deferred_events_first(s); e; e = e->next)
        if (e->kind != check->event.kind)
            return queue_check(s, check, err);

    int64_t job_count = 0;
    if (lock_role(task, s, check->role_oid, err) ||
        count_jobs(task, s, check->role, &job_count, err))
        return err->code;
    return job_count > check->limit ? cron_quota_refuse(check->role, check->limit, err) : 0;
}

static bool is_always_deferred(struct session *s, const struct deferred_event *event)
{
    return true;
}

int cron_quota_check_at_commit(struct session *s, int64_t limit, struct err *err)
{
    static const struct deferred_kind kind = {1, is_always_deferred, run_check};
    for (const struct deferred_event *e = deferred_events_first(s); e; e = e->next) {
        bool is_pending = e->kind == &kind && !deferred_events_is_void(s, e->queued_seq);
        if (is_pending && ((const struct quota_check *)e)->role_oid == s->role_oid)
            return 0;
    }

    struct quota_check check = {{&kind}, s->role_oid, arena_strdup(&s->txn.arena, s->role), limit};
    return queue_check(s, &check, err);
}
