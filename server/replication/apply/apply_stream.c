/* apply_stream.c: applies the publisher's transactions. Those that have already arrived share one
 * local transaction, which also stores their position. */
#include <stdlib.h>

#include "base/config/optimization.h"
#include "base/err_text.h"
#include "base/mem.h"
#include "server/replication/apply/apply_binary.h"
#include "server/replication/apply/apply_int.h"
#include "server/replication/apply/apply_relation.h"

enum { SLOT_ATTEMPTS = 10, SLOT_RETRY_MS = 50 };

struct stream {
    struct apply_worker *w;
    struct apply_session *a;
    struct apply_batch batch;
    struct intmap relations;               /* By the publisher's OID. */
    struct subscription_progress progress; /* What the next commit stores. */
    uint64_t final_lsn;                    /* Of the last transaction that began. */
    bool is_in_transaction, is_skipping;   /* These describe the publisher's transaction. */
    bool is_open;                          /* There is a local transaction. */
    uint32_t transaction_count;            /* Those that began since the last commit. */
    mono_ns committed_at, opened_at;
    uint64_t missing_counts[APPLY_ACTION_COUNT];
    const struct apply_relation *failed; /* The table of the statement that failed, if any. */
    enum apply_action failed_action;
    struct pgoutput message;
    struct arena texts; /* Those of the message's binary values. */
};

static int run_statement(struct apply_batch *batch, const struct apply_table *t,
                         enum apply_action action, int64_t *row_count, struct err *err)
{
    struct stream *s = container_of(batch, struct stream, batch);
    const struct apply_relation *r = container_of(t, struct apply_relation, table);
    s->a->s->replication.is_applying_rows = true;
    int rc = apply_session_write(s->a, r->owner, buf_text(&batch->sql), &batch->parameters, err);
    s->a->s->replication.is_applying_rows = false;
    s->failed = rc ? r : NULL;
    s->failed_action = action;
    *row_count = s->a->row_count;
    return rc;
}

static int run_control(struct apply_batch *batch, const char *sql, struct err *err)
{
    return apply_session_run(container_of(batch, struct stream, batch)->a, sql, err);
}

static int count_missing(struct apply_batch *batch, const struct apply_table *t,
                         enum apply_action action, int64_t count, struct err *err)
{
    container_of(batch, struct stream, batch)->missing_counts[action] +=
        count > 0 ? (uint64_t)count : 0;
    return 0;
}

/* ---- local transactions ---- */

void apply_stream_confirm(struct apply_worker *w, bool is_reply_requested)
{
    struct err ignored; /* The next read reports a broken connection. */
    if (w->is_streaming)
        (void)!publisher_confirm(&w->applier.session.publisher, w->applied_lsn,
                                 w->applied_lsn < w->hold_lsn ? w->applied_lsn : w->hold_lsn,
                                 is_reply_requested, &ignored);
}

static int begin(struct stream *s, struct err *err)
{
    if (s->is_open)
        return 0;
    s->is_open = true;
    s->opened_at = env_mono_ns(s->a->task->env);
    if (apply_session_begin(s->a, s->final_lsn, err))
        return err->code;
    return apply_session_run(s->a, "SET CONSTRAINTS ALL DEFERRED", err);
}

static int commit(struct stream *s, struct err *err)
{
    struct apply_worker *w = s->w;
    struct subscription_progress stored;
    struct job_txn t;
    if (begin(s, err) || apply_batch_send(&s->batch, err) ||
        apply_session_fence(s->a, w->control.epoch, &t, err) ||
        subscription_store_get(&t, w->subscription->oid, SUBSCRIPTION_PROGRESS, KV_LOCK_UPDATE,
                               &stored, err))
        return err->code;
    if (stored.lsn != w->applied_lsn)
        return err_set(err, ERR_SERIALIZATION_FAILURE,
                       "an earlier commit has already applied these changes");
    if (subscription_store_put(&t, w->subscription->oid, SUBSCRIPTION_PROGRESS, &s->progress,
                               err) ||
        apply_session_run(s->a, "COMMIT", err))
        return err->code;
    w->applied_lsn = s->progress.lsn;
    w->applier.failure_count = 0;
    w->status.counts[SUBSCRIPTION_UPDATE_MISSING] += s->missing_counts[APPLY_UPDATE];
    w->status.counts[SUBSCRIPTION_DELETE_MISSING] += s->missing_counts[APPLY_DELETE];
    memset(s->missing_counts, 0, sizeof s->missing_counts);
    if (s->transaction_count)
        w->status.health.behind_since_us = 0;
    s->is_open = w->is_busy = false;
    s->transaction_count = 0;
    s->committed_at = env_mono_ns(s->a->task->env);
    apply_stream_confirm(w, false);
    return 0;
}

/* Returns whether the stream has reached the position of a table since the last commit. */
static bool has_reached_table(const struct stream *s)
{
    for (size_t i = 0; i < s->w->tables.count; i++) {
        const struct subscription_table *table = s->w->tables.entries[i].value;
        if (s->w->applied_lsn < table->lsn && table->lsn <= s->progress.lsn)
            return true;
    }
    return false;
}

static bool is_commit_due(const struct stream *s)
{
    if (s->is_in_transaction)
        return false;

    /* An idle publisher must not delay the state "r" in pg_subscription_rel. */
    if (!s->transaction_count && has_reached_table(s))
        return true;

    mono_ns now = env_mono_ns(s->a->task->env);
    if (!s->transaction_count)
        return s->progress.lsn != s->w->applied_lsn &&
               now - s->committed_at >= OPTIMIZATION(subscription_idle_save_ms) * APPLY_MS;
    return !pgclient_has_message(&s->a->publisher.client) ||
           s->final_lsn <= s->w->single_until_lsn ||
           now - s->opened_at >= (uint64_t)OPTIMIZATION(subscription_batch_ms) * APPLY_MS;
}

/* ---- messages ---- */

/* Returns the OID of the table that has been copied from a published table, or 0. The name finds a
 * table that the publisher has dropped and created again. */
static uint32_t find_copy(const struct stream *s, uint32_t remote_oid, uint64_t name_hash)
{
    uint32_t oid = 0;
    for (size_t i = 0; i < s->w->tables.count; i++) {
        const struct subscription_table *table = s->w->tables.entries[i].value;
        if (s->final_lsn >= table->replay_end_lsn)
            continue;
        if (table->remote_oid == remote_oid)
            return table->oid;
        if (table->name_hash == name_hash)
            oid = table->oid;
    }
    return oid;
}

static int define_relation(struct stream *s, const struct pgoutput *m, struct err *err)
{
    if (apply_batch_send(&s->batch, err) || mem_check(&s->a->s->account, err))
        return err->code;
    struct apply_relation *r = apply_relation_create(s->a, m->schema, m->name, m->column_count);
    if (s->final_lsn < s->w->replay_end_lsn)
        r->copy_oid = find_copy(s, m->relation, r->name_hash);
    r->has_full_identity = m->has_full_identity;
    for (uint32_t i = 0; i < m->column_count; i++) {
        r->table.columns[i].source = m->columns[i];
        r->table.columns[i].source.name = arena_strdup(&r->arena, m->columns[i].name);
    }
    apply_relation_destroy(intmap_put(&s->relations, m->relation, r));
    return 0;
}

/* Leaves *out alone if the current transaction does not apply to the table (subscriptions.md,
 * U3 and U7). */
static int find_target(struct stream *s, uint32_t remote_oid, struct apply_relation **out,
                       struct err *err)
{
    struct apply_relation *r = intmap_get(&s->relations, remote_oid);
    if (!r || !s->is_in_transaction)
        return pgclient_reject(s->message.kind, err);
    if (s->is_skipping)
        return 0;
    if (begin(s, err))
        return err->code;
    bool is_replay = s->final_lsn < s->w->replay_end_lsn;
    if (is_replay && (!r->copy_oid || !catalog_view_object(&s->a->s->view, r->copy_oid)))
        return 0;
    if ((!r->oid || r->catalog_number != s->a->s->view_state.number ||
         r->is_found_by_oid != is_replay) &&
        (apply_batch_send(&s->batch, err) ||
         apply_relation_find(s->a, r, is_replay ? r->copy_oid : 0, err)))
        return err->code;
    const struct subscription_table *table = intmap_get(&s->w->tables, r->oid);
    if (!table || table->state != SUBSCRIPTION_READY || s->final_lsn < table->lsn)
        return 0;
    *out = r;
    return r->is_matched ? 0 : apply_relation_match(s->a, r, err);
}

static int change_row(struct stream *s, struct pgoutput *m, struct err *err)
{
    struct apply_relation *r = NULL;
    int rc = find_target(s, m->relation, &r, err);
    if (rc || !r)
        return rc;
    if (m->column_count != r->table.column_count)
        return pgclient_reject(m->kind, err);
    if (m->allows_binary)
        rc = apply_binary_convert(s->a, r, m, &s->texts, err);
    if (!rc && m->kind != PGOUTPUT_INSERT)
        rc = apply_relation_check_identity(r, m, err);
    rc = rc ? rc : apply_batch_add(&s->batch, &r->table, m, err);
    arena_reset(&s->texts);
    return rc;
}

/* One statement truncates all tables, because foreign keys may connect them. */
static int truncate_tables(struct stream *s, const struct pgoutput *m, struct err *err)
{
    struct buf sql = {0};
    int rc = apply_batch_send(&s->batch, err);
    for (size_t i = 0; !rc && i < m->truncated_count; i++) {
        struct apply_relation *r = NULL;
        if ((rc = find_target(s, load_be32(m->truncated + 4 * i), &r, err)) || !r)
            continue;
        buf_printf(&sql, "%s %s%s", sql.len ? "," : "TRUNCATE",
                   r->table.is_partitioned ? "" : "ONLY ", r->table.name);
    }
    if (!rc && sql.len) {
        buf_put_text(&sql, m->has_restart_identity ? " RESTART IDENTITY" : "");
        s->a->s->replication.is_truncating_as_owner =
            !cat_attribute(s->w->subscription, "run_as_owner");
        rc = apply_session_run(s->a, buf_text(&sql), err);
        s->a->s->replication.is_truncating_as_owner = false;
    }
    buf_done(&sql);
    return rc;
}

static int handle_boundary(struct stream *s, const struct pgoutput *m, struct err *err)
{
    if (s->is_in_transaction != (m->kind == PGOUTPUT_COMMIT))
        return pgclient_reject(m->kind, err);
    s->is_in_transaction = m->kind == PGOUTPUT_BEGIN;
    if (s->is_in_transaction) {
        s->final_lsn = m->lsn;
        s->is_skipping = m->lsn == s->progress.skip_lsn;
        /* The age comes from the publisher's clock alone, which may differ from this node's. */
        uint64_t age_us =
            m->send_time_us > m->commit_time_us ? m->send_time_us - m->commit_time_us : 0;
        if (!s->transaction_count++)
            s->w->status.health.behind_since_us = env_wall_us(s->a->task->env) - age_us;
        s->w->is_busy = true;
        return begin(s, err);
    }
    s->progress.lsn = m->lsn;
    if (s->final_lsn >= s->progress.skip_lsn)
        s->progress.skip_lsn = 0;
    return 0;
}

static int handle_message(struct stream *s, struct pgoutput *m, struct err *err)
{
    switch (m->kind) {
    case PGOUTPUT_KEEPALIVE:
        if (!s->is_in_transaction && m->lsn > s->progress.lsn)
            s->progress.lsn = m->lsn;
        if (m->is_reply_requested)
            apply_stream_confirm(s->w, false);
        return 0;
    case PGOUTPUT_BEGIN:
    case PGOUTPUT_COMMIT:
        return handle_boundary(s, m, err);
    case PGOUTPUT_ORIGIN:
        /* Filtering here also works with publishers that lack the option. */
        s->is_skipping |= strcmp(cat_attribute(s->w->subscription, "origin"), "none") == 0;
        return 0;
    case PGOUTPUT_RELATION:
        return define_relation(s, m, err);
    case PGOUTPUT_TRUNCATE:
        return truncate_tables(s, m, err);
    case PGOUTPUT_TYPE:
    case PGOUTPUT_MESSAGE:
        return 0;
    default:
        return change_row(s, m, err);
    }
}

/* ---- the stream ---- */

static int receive(struct stream *s, struct err *err)
{
    struct subscription_activity *activity = &s->w->status.activity;
    struct buf_reader data;
    bool is_end;
    if (publisher_read(&s->a->publisher, &data, &is_end, err))
        return err->code;
    if (is_end)
        return err_set(err, ERR_CONNECTION_FAILURE, "data stream from publisher has ended");
    /* The batch may copy a change, both as a row and as a key. */
    if (buf_reader_left(&data) > BUF_LONG &&
        !mem_has_room(&s->a->s->account, 3 * buf_reader_left(&data)))
        return err_set(err, ERR_OUT_OF_MEMORY, "out of memory for a change of %zu bytes",
                       buf_reader_left(&data));
    if (pgoutput_decode(data.at, buf_reader_left(&data), &s->message, err) ||
        handle_message(s, &s->message, err))
        return err->code;
    activity->received_lsn = s->progress.lsn;
    activity->sent_us = s->message.send_time_us + SQL_EPOCH_US;
    activity->received_us = env_wall_us(s->a->task->env);
    return is_commit_due(s) ? commit(s, err) : 0;
}

static int read_progress(struct job_txn *t, void *arg, struct err *err)
{
    struct stream *s = arg;
    uint32_t oid = s->w->subscription->oid;
    /* The position of a later epoch must not be confirmed, because that worker may hold it back. */
    if (subscription_store_get(t, oid, SUBSCRIPTION_PROGRESS, KV_LOCK_NONE, &s->progress, err))
        return err->code;
    return subscription_store_fence(t, oid, s->w->control.epoch, err);
}

static int start(struct stream *s, struct err *err)
{
    struct apply_session *a = s->a;
    if (job_store_run(a->task, s->w->node, read_progress, s, err)) {
        a->is_stopping |= err->code == ERR_QUERY_CANCELED;
        return err->code;
    }
    s->w->applied_lsn = s->progress.lsn;
    /* The publisher takes a moment to release the slot of the previous connection. */
    for (uint64_t attempt = 1;; attempt++) {
        int rc = publisher_open(a->task, a->s, a->subscription, &a->publisher, err);
        rc = rc ? rc
                : publisher_start_stream(&a->publisher, s->w->control.slot, s->progress.lsn,
                                         s->message.allows_binary, err);
        bool is_in_use = rc ? a->publisher.remote_code == ERR_OBJECT_IN_USE
                            : attempt == 1 && OPTIMIZATION(subscription_slot_retry);
        if (!is_in_use || attempt == SLOT_ATTEMPTS)
            return rc;
        publisher_close(&a->publisher);
        if (task_sleep(a->task, attempt * SLOT_RETRY_MS * APPLY_MS, err))
            return err->code;
    }
}

static void describe_failure(struct stream *s, struct err *err)
{
    static const char *const actions[] = {"DELETE", "UPDATE", "INSERT"};
    struct buf context = {0};
    buf_printf(&context, "processing remote data for replication origin \"pg_%u\"",
               s->w->subscription->oid);
    if (s->failed)
        buf_printf(&context,
                   " during message type \"%s\" for replication target relation \"%s.%s\"",
                   actions[s->failed_action], s->failed->schema, s->failed->name);
    buf_printf(&context, ", finished at " LSN_FORMAT, LSN_PARTS(s->final_lsn));
    /* This line comes first, so that a long context of a trigger cannot displace it. */
    buf_printf(&context, "%s%s", *err->where ? "\n" : "", err->where);
    err_text_set(err, ERR_FIELD_CONTEXT, buf_text(&context));
    buf_done(&context);
    if (s->failed && err->code == ERR_UNIQUE_VIOLATION)
        s->w->status.counts[s->failed_action == APPLY_INSERT ? SUBSCRIPTION_INSERT_EXISTS
                                                             : SUBSCRIPTION_UPDATE_EXISTS]++;
}

int apply_stream_run(struct apply_worker *w, struct err *err)
{
    static const struct apply_batch_ops ops = {run_statement, run_control, count_missing};
    struct stream *s = mem_zalloc(1, sizeof *s);
    s->w = w;
    s->a = &w->applier.session;
    s->message.allows_binary = cat_attribute(w->subscription, "binary") != NULL;
    arena_init(&s->texts, &s->a->s->account);
    apply_batch_init(&s->batch, &ops, &s->a->s->account);
    s->batch.sql.task = s->a->task;
    s->batch.parameter_bytes_min = (uint64_t)OPTIMIZATION(subscription_parameter_bytes);
    int rc = start(s, err);
    w->is_streaming = !rc;
    w->connected_at = env_mono_ns(s->a->task->env);
    apply_stream_confirm(w, true);
    while (!rc && !s->a->is_stopping && (w->is_busy || !w->is_claim_due)) {
        rc = receive(s, err);
        if (!rc && OPTIMIZATION(subscription_batch_retry) && s->transaction_count > 1 &&
            !w->single_until_lsn)
            rc = err_set(err, ERR_UNIQUE_VIOLATION, "a retry was forced");
    }
    w->is_streaming = w->is_busy = false;
    if (rc && s->transaction_count > 1 && !apply_is_transient(rc) && rc != ERR_CONNECTION_FAILURE) {
        w->single_until_lsn = s->final_lsn;
        rc = 0;
    } else if (rc && s->transaction_count == 1) {
        w->status.health.failed_lsn = s->final_lsn;
        describe_failure(s, err);
    }
    apply_batch_done(&s->batch);
    arena_done(&s->texts);
    for (size_t i = 0; i < s->relations.count; i++)
        apply_relation_destroy(s->relations.entries[i].value);
    intmap_done(&s->relations);
    free(s);
    return rc;
}
