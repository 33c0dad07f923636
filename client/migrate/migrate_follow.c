/* migrate_follow.c: reads the source's changes, and commits them in batches of whole
 * transactions. */
#include <poll.h>

#include "client/migrate/migrate_int.h"

enum { BATCH_MS = 100, CAUGHT_UP_MS = 200, POLL_MS = 20, REPORT_MS = 2000, CHECK_MS = 1000 };
enum { ADVANCE_MS = 60000, ADVANCE_COST_FACTOR = 50, SEQUENCES_COST_FACTOR = 4 };

static int start_stream(struct migrate *m, struct err *err)
{
    struct migrate_stream *s = &m->stream;
    if (migrate_sql_run(&m->source, err, "SELECT extract(epoch FROM now() - '2000-01-01') * 1000"))
        return err->code;
    s->reported_ms = migrate_clock_ms();
    s->clock_offset_ms = s->reported_ms - migrate_sql_number(&m->source, 0, 0);
    s->received_lsn = m->applied_lsn;
    if (migrate_sql_open(&s->sender, m, MIGRATE_REPLICATION, err))
        return err->code;
    int rc = migrate_sql_run(&s->sender, err,
                             "START_REPLICATION SLOT %s LOGICAL %X/%X (proto_version '1', "
                             "publication_names '%s', messages 'true')",
                             m->slot, (uint32_t)(m->applied_lsn >> 32), (uint32_t)m->applied_lsn,
                             m->slot);
    if (rc == ERR_UNDEFINED_OBJECT || rc == ERR_OBJECT_NOT_IN_PREREQUISITE_STATE)
        err_hint(err, "The source no longer has the changes. Use --abandon and %s.",
                 m->is_reverse ? "stay on Cairn" : "start again");
    return rc ? rc : migrate_heartbeat_start(m, err);
}

/* If synchronous_standby_names matches the import, the source would accept its confirmations in
 * place of a standby's. PostgreSQL never counts a stream that reports no flushed position. */
static int check_standby_names(struct migrate *m, struct err *err)
{
    struct migrate_stream *s = &m->stream;
    s->checked_ms = migrate_clock_ms();
    if (m->is_reverse)
        return 0;
    if (migrate_sql_run(&m->source, err,
                        "SELECT current_setting('synchronous_standby_names') ~*"
                        " '(^|[\\s,(])(\\*|\"\\*\"|\"cairnctl import\")($|[\\s,)])'"))
        return err->code;
    pthread_mutex_lock(&s->mutex);
    s->hides_flush = migrate_sql_is_true(&m->source, 0, 0);
    pthread_mutex_unlock(&s->mutex);
    return 0;
}

/* Without a flushed position, only SQL can advance the slot, and only while no stream uses it. The
 * next stream decodes the source's open transactions again, so a slow advance is repeated later. */
static int advance_slot_if_due(struct migrate *m, struct err *err)
{
    struct migrate_stream *s = &m->stream;
    int64_t started_ms = migrate_clock_ms();
    if (!s->hides_flush || m->source_state != MIGRATE_OPEN || s->is_in_transaction ||
        s->batch_started_ms || s->received_lsn <= s->advanced_lsn || started_ms < s->advance_due_ms)
        return 0;
    if (migrate_source_close_stream(m, err) ||
        migrate_sql_run(&m->source, err,
                        "SELECT pg_replication_slot_advance(slot_name, greatest('%X/%X',"
                        " confirmed_flush_lsn)) FROM pg_replication_slots WHERE slot_name = '%s'",
                        (uint32_t)(s->received_lsn >> 32), (uint32_t)s->received_lsn, m->slot))
        return err->code;
    s->advanced_lsn = s->received_lsn;
    s->advance_due_ms =
        started_ms + ADVANCE_MS + ADVANCE_COST_FACTOR * (migrate_clock_ms() - started_ms);
    return start_stream(m, err);
}

static int commit_batch(struct migrate *m, struct err *err)
{
    struct migrate_stream *s = &m->stream;
    if (!s->batch_started_ms)
        return 0;
    if (migrate_batch_send(m, err) || migrate_reverse_raise_sequences(m, err) ||
        migrate_sql_run(&m->target, err,
                        "UPDATE cairn_import.state SET applied_lsn = %" PRIu64
                        " WHERE applied_lsn = %" PRIu64 " RETURNING 1",
                        s->received_lsn, m->applied_lsn))
        return err->code;
    if (PQntuples(m->target.result) != 1)
        return err_set(err, ERR_SERIALIZATION_FAILURE, "another run has applied these changes");
    if (migrate_sql_run(&m->target, err, "COMMIT"))
        return err->code;
    m->applied_lsn = s->received_lsn;
    m->is_batch_open = false;
    s->batch_started_ms = 0;
    int64_t lag_ms = migrate_clock_ms() - s->batch_commit_ms;
    s->lag_ms = lag_ms > s->lag_ms ? lag_ms : s->lag_ms;
    return migrate_heartbeat_confirm(s, err);
}

static void count_change(struct migrate_stream *s)
{
    s->change_count++;
    if (!s->batch_started_ms) {
        s->batch_started_ms = migrate_clock_ms();
        s->batch_commit_ms = s->commit_ms;
    }
}

static int truncate_tables(struct migrate *m, const struct pgoutput *message, struct err *err)
{
    struct buf names = {0};
    int rc = 0;
    for (size_t i = 0; i < message->truncated_count; i++) {
        struct migrate_table *t = intmap_get(&m->tables, load_be32(message->truncated + 4 * i));
        if (!t || m->stream.transaction_lsn < t->copied_lsn)
            continue;
        t->truncated_lsn = m->stream.transaction_lsn;
        buf_printf(&names, "%sONLY %s", names.len ? ", " : "", t->name);
        count_change(&m->stream);
    }
    /* The message omits partitioned and unlogged tables that refer to these, hence CASCADE. */
    if (names.len && (migrate_batch_send(m, err) ||
                      migrate_sql_run(&m->target, err, "TRUNCATE %s CASCADE", buf_text(&names))))
        rc = err->code;
    buf_done(&names);
    return rc;
}

static bool has_same_columns(const struct migrate_table *t, const struct pgoutput *message)
{
    if (message->column_count != t->apply.column_count)
        return false;
    for (uint32_t i = 0; i < t->apply.column_count && message->kind == PGOUTPUT_RELATION; i++) {
        const struct pgoutput_column *known = &t->apply.columns[i].source;
        const struct pgoutput_column *sent = &message->columns[i];
        if (strcmp(known->name, sent->name) != 0 || known->type != sent->type ||
            known->modifier != sent->modifier)
            return false;
    }
    return true;
}

static int handle_table_message(struct migrate *m, struct pgoutput *message, struct err *err)
{
    if (m->source_state == MIGRATE_SWITCHED) {
        /* The user has chosen to leave subscriptions behind, so their writes are expected. */
        bool is_expected = m->stream.has_origin && m->options->skips_unsupported && !m->is_reverse;
        if (message->kind != PGOUTPUT_RELATION && is_expected)
            return 0;
        if (message->kind != PGOUTPUT_RELATION)
            count_change(&m->stream);
        return migrate_late_save(m, message, err);
    }
    if (message->kind == PGOUTPUT_TRUNCATE)
        return truncate_tables(m, message, err);
    if (intmap_get(&m->skipped, message->relation))
        return 0;
    struct migrate_table *t = intmap_get(&m->tables, message->relation);
    if (!t || !has_same_columns(t, message)) {
        err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
                "the definition of %s has changed on the source", t ? t->name : "the publication");
        return err_hint(err, "Schema changes cannot be followed. Use --abandon and %s.",
                        m->is_reverse ? "stay on Cairn" : "start again");
    }
    if (message->kind == PGOUTPUT_RELATION || m->stream.transaction_lsn < t->copied_lsn)
        return 0;
    count_change(&m->stream);
    return apply_batch_add(&m->batch, &t->apply, message, err);
}

static int handle_message(struct migrate *m, struct pgoutput *message, struct err *err)
{
    struct migrate_stream *s = &m->stream;
    switch (message->kind) {
    case PGOUTPUT_KEEPALIVE:
        if (!s->is_in_transaction && message->lsn > s->received_lsn)
            s->received_lsn = message->lsn;
        return s->batch_started_ms ? 0 : migrate_heartbeat_confirm(s, err);
    case PGOUTPUT_BEGIN:
        s->is_in_transaction = true;
        s->has_origin = false;
        s->transaction_lsn = message->lsn;
        s->commit_ms = (int64_t)(message->commit_time_us / 1000) + s->clock_offset_ms;
        return 0;
    case PGOUTPUT_COMMIT:
        s->is_in_transaction = false;
        s->received_lsn = message->lsn;
        return 0;
    case PGOUTPUT_ORIGIN:
        s->has_origin = true;
        return 0;
    case PGOUTPUT_TYPE:
    case PGOUTPUT_MESSAGE:
        return 0;
    default:
        return handle_table_message(m, message, err);
    }
}

/* Reads one message. If none has arrived, it sets *len to 0. */
static int read_message(struct migrate_sql *sender, char **data, int *len, struct err *err)
{
    *len = PQgetCopyData(sender->conn, data, true);
    if (*len == 0) {
        if (!PQconsumeInput(sender->conn))
            return migrate_sql_accept(sender, NULL, err);
        *len = PQgetCopyData(sender->conn, data, true);
    }
    if (*len >= 0)
        return 0;
    if (migrate_sql_accept(sender, PQgetResult(sender->conn), err))
        return err->code;
    return err_set(err, ERR_CONNECTION_FAILURE, "the source ended the stream of changes");
}

/* Handles one message, or waits briefly for more input. */
static int receive(struct migrate *m, struct err *err)
{
    struct migrate_stream *s = &m->stream;
    char *data;
    int len;
    pthread_mutex_lock(&s->mutex);
    int rc = read_message(&s->sender, &data, &len, err);
    struct pollfd input = {.fd = PQsocket(s->sender.conn), .events = POLLIN};
    pthread_mutex_unlock(&s->mutex);
    if (rc)
        return rc;
    if (len == 0) {
        poll(&input, 1, POLL_MS);
        return 0;
    }
    rc = pgoutput_decode(data, (size_t)len, &s->message, err);
    if (!rc)
        rc = handle_message(m, &s->message, err);
    PQfreemem(data);
    return rc;
}

void migrate_follow_report(struct migrate_stream *s)
{
    if (!s->lag_ms)
        return;
    migrate_print("follow", "%" PRIu64 " changes, lag %" PRId64 " ms", s->change_count, s->lag_ms);
    s->reported_ms = migrate_clock_ms();
    s->lag_ms = 0;
}

/* A change can have a label that the target's enum type lacks, and the transaction that adds a
 * label cannot use it. In that case, this function discards the batch, closes the stream and
 * returns 0. Otherwise it returns `rc`. */
static int recover_from_new_label(struct migrate *m, int rc, struct err *err)
{
    struct migrate_stream *s = &m->stream;
    bool has_added = false;
    if (rc != ERR_INVALID_TEXT_REPRESENTATION)
        return rc;
    if (migrate_sql_run(&m->target, err, "ROLLBACK") || migrate_enum_extend(m, &has_added, err) ||
        !has_added)
        return err->code;
    m->is_batch_open = s->is_in_transaction = false;
    s->batch_started_ms = 0;
    s->transaction_lsn = 0;
    return migrate_source_close_stream(m, err);
}

static int follow(struct migrate *m, struct err *err)
{
    struct migrate_stream *s = &m->stream;
    if (!s->sender.conn && (check_standby_names(m, err) || start_stream(m, err)))
        return err->code;
    if (receive(m, err))
        return err->code;
    int64_t now_ms = migrate_clock_ms(), pause_ms = SEQUENCES_COST_FACTOR * s->sequences_cost_ms;
    if (now_ms - s->checked_ms >= CHECK_MS + pause_ms &&
        (check_standby_names(m, err) || migrate_reverse_raise_sequences(m, err)))
        return err->code;
    bool is_due = now_ms - s->batch_started_ms >= BATCH_MS + pause_ms;
    if (!s->is_in_transaction && is_due && commit_batch(m, err))
        return err->code;
    if (now_ms - s->reported_ms >= REPORT_MS)
        migrate_follow_report(s);
    return advance_slot_if_due(m, err);
}

int migrate_follow(struct migrate *m, struct err *err)
{
    return recover_from_new_label(m, follow(m, err), err);
}

int migrate_follow_until(struct migrate *m, uint64_t lsn, int64_t deadline_ms, struct err *err)
{
    /* The marker ensures that a later transaction arrives. Its commit also flushes the log of
     * transactions that committed asynchronously. In Cairn, it has no position until it commits. */
    const char *marker = "pg_logical_emit_message(true, 'cairn_import', '')";
    if (migrate_sql_run(&m->source, err, "SELECT %s - '0/0'",
                        m->is_reverse ? "pg_current_wal_lsn()" : marker))
        return err->code;
    if (!lsn)
        lsn = (uint64_t)migrate_sql_number(&m->source, 0, 0);
    if (m->is_reverse && migrate_sql_run(&m->source, err, "SELECT %s", marker))
        return err->code;
    do {
        while (m->stream.transaction_lsn < lsn) {
            if (migrate_clock_ms() > deadline_ms)
                return err_set(err, ERR_QUERY_CANCELED, "the last changes did not arrive in time");
            if (migrate_follow(m, err))
                return err->code;
        }
        /* Only the BEGIN of the later transaction has been read. */
        if (recover_from_new_label(m, commit_batch(m, err), err))
            return err->code;
    } while (m->stream.transaction_lsn < lsn);
    return 0;
}

int migrate_follow_catch_up(struct migrate *m, struct err *err)
{
    for (int64_t previous_ms = INT64_MAX;;) {
        int64_t started_ms = migrate_clock_ms();
        if (migrate_follow_until(m, 0, INT64_MAX, err))
            return err->code;
        int64_t round_ms = migrate_clock_ms() - started_ms;
        if (round_ms < CAUGHT_UP_MS || round_ms >= previous_ms)
            break;
        previous_ms = round_ms;
    }
    migrate_follow_report(&m->stream);
    return 0;
}
