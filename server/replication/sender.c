/* sender.c: the four fibers of a stream. They send changes, read feedback, save the slot and send
 * keepalives. Each can wait for the client or a Raft group without holding up the others. */
#include "server/replication/sender.h"

#include <stdlib.h>

#include "base/cluster_version.h"
#include "base/config/optimization.h"
#include "base/mem.h"
#include "base/runtime/wait_event.h"
#include "server/replication/decoder.h"
#include "server/session/session_standby.h"
#include "storage/tablet/store.h"

enum { IDLE_SAVES_PER_CHECK = 5, KEEPALIVE_MS = 10000, KEEPALIVE_BYTES = 18 };

struct sender {
    struct decoder decoder;
    struct session *s;
    struct slot slot;
    struct task_group fibers;
    struct buf frame;
    bool is_ended_by_client, owes_reply;
    mono_ns heard_at, keepalive_at;
    uint64_t announced_lsn; /* That of the last keepalive. */
    uint64_t settled_lsn;   /* The restart point has moved on in time at this LSN of the journal. */
    /* Unconfirmed positions in ascending order, from which the next restart point is taken. All but
     * the last are at least `spacing` bytes apart. */
    struct kv_journal_position *passed;
    size_t passed_count, passed_count_max;
    uint64_t spacing;
};

/* ---- positions ---- */

static size_t count_passed(const struct sender *x, uint64_t lsn)
{
    size_t count = 0;
    while (count < x->passed_count && slot_lsn(&x->passed[count]) <= lsn)
        count++;
    return count;
}

/* Clients may confirm positions that go back, or that lie beyond the stream. */
static void confirm(struct sender *x)
{
    struct slot_progress *p = &x->slot.progress;
    uint64_t flushed = p->sender.lsns[FEEDBACK_FLUSH];
    if (flushed > p->sender.sent_lsn)
        flushed = p->sender.sent_lsn;
    if (flushed > p->confirmed_lsn)
        p->confirmed_lsn = flushed;
    size_t count = count_passed(x, p->confirmed_lsn);
    if (!count)
        return;
    p->restart = x->passed[count - 1];
    x->passed_count -= count;
    memmove(x->passed, x->passed + count, x->passed_count * sizeof *x->passed);
    if (x->passed_count < x->passed_count_max / 4)
        x->spacing = 0;
}

static void thin_out(struct sender *x)
{
    size_t kept = 1;
    x->spacing =
        (x->passed[x->passed_count_max - 1].lsn - x->passed[0].lsn) / (x->passed_count_max / 2) + 1;
    for (size_t i = 1; i < x->passed_count_max; i++)
        if (x->passed[i].lsn - x->passed[kept - 1].lsn >= x->spacing)
            x->passed[kept++] = x->passed[i];
    x->passed_count = kept;
}

static void note_passed(struct sender *x)
{
    struct kv_journal_position reached = kv_journal_reached(x->decoder.reader);
    struct slot_progress *p = &x->slot.progress;
    size_t count = x->passed_count;
    if (slot_lsn(&reached) == p->sender.sent_lsn) {
        /* The floor must get above the last commit, or its segment would stay. */
        if (p->restart.lsn == reached.lsn && x->settled_lsn != reached.lsn &&
            kv_journal_position_ts(&reached) > kv_journal_position_ts(&p->restart)) {
            p->restart = reached;
            x->settled_lsn = reached.lsn;
        }
        return;
    }
    if (count >= 2 && x->passed[count - 1].lsn - x->passed[count - 2].lsn < x->spacing)
        x->passed_count--;
    else if (count == x->passed_count_max)
        thin_out(x);
    x->passed[x->passed_count++] = reached;
    p->sender.sent_lsn = slot_lsn(&reached);
    confirm(x);
}

/* ---- sending ---- */

static void send_keepalive(struct sender *x, bool wants_reply)
{
    const struct slot_progress *p = &x->slot.progress;
    uint8_t message[KEEPALIVE_BYTES] = {'k'};
    store_be64(message + 1,
               p->sender.sent_lsn > p->confirmed_lsn ? p->sender.sent_lsn : p->confirmed_lsn);
    store_be64(message + 1 + sizeof(uint64_t), (uint64_t)session_clock(x->s));
    message[KEEPALIVE_BYTES - 1] = wants_reply;
    if (!x->s->client->ops->copy_offer(x->s->client, message, sizeof message))
        return;
    x->announced_lsn = p->sender.sent_lsn;
    x->keepalive_at = env_mono_ns(x->s->node->env);
    x->owes_reply |= wants_reply;
}

static int send_frame(struct plugin_context *c, bool is_preamble, struct err *err)
{
    struct sender *x = container_of(c, struct sender, decoder.context);
    buf_reset(&x->frame);
    x->frame.task = c->task;
    buf_put_u8(&x->frame, 'w');
    buf_put_be64(&x->frame, is_preamble ? 0 : c->lsn);
    buf_put_be64(&x->frame, is_preamble ? 0 : c->lsn);
    buf_put_be64(&x->frame, (uint64_t)session_clock(x->s));
    buf_put(&x->frame, c->out.data, c->out.len);
    int rc = x->s->client->ops->copy_out(c->task, x->s->client, x->frame.data, x->frame.len, err);
    if (x->frame.cap > (size_t)OPTIMIZATION(decoder_kept_bytes))
        buf_done(&x->frame);
    return rc;
}

/* The frame and the connection's buffer each hold a copy until the socket has taken it. */
static int send_data(struct plugin_context *c, bool is_preamble, struct err *err)
{
    uint64_t bytes = 2 * c->out.len;
    mem_charge_always(&c->s->account, bytes);
    int rc = plugin_check_memory(c, err);
    if (!rc)
        rc = send_frame(c, is_preamble, err);
    mem_release(&c->s->account, bytes);
    return rc;
}

static int await_change_set(struct task *task, struct sender *x, bool *found, struct err *err)
{
    struct sender_status *status = &x->slot.progress.sender;
    note_passed(x);
    if (kv_journal_is_current(x->decoder.reader))
        status->state = SENDER_STREAMING;
    /* This lets the client confirm transactions of which it has been sent nothing. */
    if (x->announced_lsn != status->sent_lsn)
        send_keepalive(x, false);
    int rc = x->s->client->ops->flush(task, x->s->client, err);
    return rc ? rc : kv_journal_next(task, x->decoder.reader, TASK_FOREVER, found, err);
}

static void send_changes(struct task *task, void *arg)
{
    struct sender *x = arg;
    struct err err;
    bool found;
    while (!task_check(task, &err) &&
           !kv_journal_next_fetched(task, x->decoder.reader, &found, &err)) {
        if ((!found && await_change_set(task, x, &found, &err)) ||
            (found && decoder_run(task, &x->decoder, &err)))
            break;
        note_passed(x);
    }
    task_group_fail(&x->fibers, &err);
}

/* ---- feedback ---- */

static void note_position(struct sender *x, enum feedback_kind kind, uint64_t lsn)
{
    struct sender_status *status = &x->slot.progress.sender;
    size_t count = count_passed(x, lsn);
    const struct kv_journal_position *at =
        count ? &x->passed[count - 1] : &x->slot.progress.restart;
    uint64_t now_us = env_wall_us(x->s->node->env),
             commit_us = hlc_micros(kv_journal_position_ts(at));
    if (lsn > status->lsns[kind] && (count || status->lsns[kind]))
        status->lags_us[kind] = now_us > commit_us ? now_us - commit_us : 1;
    else if (lsn >= status->sent_lsn)
        status->lags_us[kind] = 0;
    status->lsns[kind] = lsn;
}

static int handle_feedback(struct sender *x, struct buf_reader in, struct err *err)
{
    uint64_t lsns[FEEDBACK_KINDS];
    uint8_t type = buf_take_u8(&in);
    x->heard_at = env_mono_ns(x->s->node->env);
    x->owes_reply = false;
    if (type == 'h') /* Hot standby feedback means nothing to a logical slot. */
        return 0;
    for (int kind = 0; kind < FEEDBACK_KINDS; kind++)
        lsns[kind] = buf_take_be64(&in);
    uint64_t reply_us = buf_take_be64(&in) + SQL_EPOCH_US;
    bool wants_reply = buf_take_u8(&in);
    if (type != 'r' || in.bad)
        return err_set(err, ERR_PROTOCOL_VIOLATION, "invalid standby message of type 0x%02X", type);
    for (enum feedback_kind kind = 0; kind < FEEDBACK_KINDS; kind++)
        note_position(x, kind, lsns[kind]);
    x->slot.progress.sender.reply_us = reply_us > INT64_MAX ? 0 : reply_us;
    confirm(x);
    if (wants_reply)
        send_keepalive(x, false);
    return 0;
}

static void read_feedback(struct task *task, void *arg)
{
    struct sender *x = arg;
    struct buf message = {0};
    struct err err;
    while (
        !x->s->client->ops->copy_in(task, x->s->client, &message, &x->is_ended_by_client, &err) &&
        !x->is_ended_by_client &&
        !handle_feedback(x, buf_reader_of(buf_text(&message), message.len), &err)) {
        buf_reset(&message);
        task_tick(task, 10);
    }
    buf_done(&message);
    if (x->is_ended_by_client)
        err_set(&err, ERR_QUERY_CANCELED, "the client has ended the stream");
    task_group_fail(&x->fibers, &err);
}

/* ---- timers ---- */

static void save_regularly(struct task *task, void *arg)
{
    struct sender *x = arg;
    struct slot saved = x->slot;
    struct err err;
    for (uint64_t round = 1; !task_sleep(task, OPTIMIZATION(sender_save_ms) * SLOT_MS, &err);
         round++) {
        bool has_changed = memcmp(&saved.progress, &x->slot.progress, sizeof saved.progress) != 0;
        saved = x->slot;
        if ((has_changed || round % IDLE_SAVES_PER_CHECK == 0) &&
            slot_save(task, x->s, &saved, has_changed, &err))
            break;
    }
    task_group_fail(&x->fibers, &err);
}

static void keep_alive(struct task *task, void *arg)
{
    struct sender *x = arg;
    uint64_t timeout_ns = (uint64_t)x->s->settings->s.wal_sender_timeout * SLOT_MS;
    uint64_t pause_ns =
        timeout_ns && timeout_ns < KEEPALIVE_MS * SLOT_MS ? timeout_ns : KEEPALIVE_MS * SLOT_MS;
    struct err err;
    for (mono_ns before = x->heard_at; !task_sleep(task, pause_ns / 10, &err);) {
        mono_ns now = env_mono_ns(task->env);
        /* After a pause of this node, the client still gets a chance to answer. */
        if (timeout_ns && before > x->heard_at + timeout_ns) {
            err_set(&err, ERR_CONNECTION_FAILURE,
                    "terminating walsender process due to replication timeout");
            break;
        }

        /* A switchover waits for the last confirmation, as PostgreSQL's shutdown does. */
        const struct slot_progress *p = &x->slot.progress;
        bool is_awaited =
            sql_node_is_in_recovery(x->s->node) && p->confirmed_lsn < p->sender.sent_lsn;
        bool is_silent = timeout_ns && now >= x->heard_at + timeout_ns / 2;
        bool wants_reply = !x->owes_reply && (is_awaited || is_silent);
        if (wants_reply || now >= x->keepalive_at + KEEPALIVE_MS * SLOT_MS)
            send_keepalive(x, wants_reply);
        before = now;
    }
    task_group_fail(&x->fibers, &err);
}

/* ---- the stream ---- */

static int register_sender(struct task *task, struct sender *x, struct err *err)
{
    struct slot_progress *p = &x->slot.progress;
    struct slot_list slots = {0};
    int64_t count = 0, limit = x->s->node->defaults->s.max_wal_senders;
    p->sender = (struct sender_status){SENDER_CATCHUP, slot_lsn(&p->restart)};
    int rc = slot_save(task, x->s, &x->slot, true, err);
    if (!rc)
        rc = slot_store_list(task, x->s->node, &slots, err);
    for (size_t i = 0; i < slots.count; i++)
        count += slots.items[i].progress.sender.state != SENDER_NONE;
    free(slots.items);
    if (rc || count <= limit)
        return rc;
    return err_set(err, ERR_TOO_MANY_CONNECTIONS,
                   "number of requested standby connections exceeds max_wal_senders (currently %d)",
                   (int)limit);
}

/* A position that the journal has not reached comes from another history (journal.md, J11). The
 * slot remembers it, because a consumer that retries would otherwise succeed once the journal has
 * grown. */
static int seek(struct task *task, struct sender *x, uint64_t lsn, struct err *err)
{
    /* Some clients add 1, or the length of the Commit message, to the last LSN that they got. */
    enum { EXCESS_MAX = 32 };
    struct kv_journal_position end;
    if (lsn <= x->decoder.start_lsn)
        return 0;
    if (slot_current_position(task, x->s->node, x->slot.db_oid, &end, err))
        return err->code;
    x->decoder.start_lsn = lsn < slot_lsn(&end) ? lsn : slot_lsn(&end);
    if (lsn > slot_lsn(&end) + EXCESS_MAX)
        err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
                "requested starting point " LSN_FORMAT
                " is ahead of the WAL flush position of this server " LSN_FORMAT,
                LSN_PARTS(lsn), LSN_PARTS(slot_lsn(&end)));
    else if (lsn == x->slot.progress.refused_lsn)
        err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
                "requested starting point " LSN_FORMAT
                " was ahead of this server when it was first requested",
                LSN_PARTS(lsn));
    else
        return 0;
    x->slot.progress.refused_lsn = lsn;
    err_detail(err, "The position belongs to another cluster, or to changes that were lost.");
    return err_hint(err, "Reset the consumer's position, and copy the tables again.");
}

static int stream(struct task *task, struct sender *x, struct err *err)
{
    x->decoder.context.deliver = send_data;
    x->heard_at = x->keepalive_at = env_mono_ns(task->env);
    x->s->client->ops->copy_both_begin(x->s->client);
    task_group_init(&x->fibers, task->core);
    task_group_spawn(&x->fibers, TASK_TXN, "sender_save", save_regularly, x);
    task_group_spawn(&x->fibers, TASK_TXN, "sender", send_changes, x);
    task_group_spawn(&x->fibers, TASK_TXN, "sender_feedback", read_feedback, x);
    task_group_spawn(&x->fibers, TASK_TXN, "sender_keepalive", keep_alive, x);
    uint8_t outer = wait_event_begin(task, WAIT_EVENT_SENDER);
    int rc = task_group_wait(task, &x->fibers, err);
    wait_event_end(task, outer);
    if (rc == ERR_CONNECTION_FAILURE || rc == ERR_PROTOCOL_VIOLATION)
        x->s->client->ops->terminate(x->s->client);
    return x->is_ended_by_client ? 0 : rc;
}

int sender_run(struct task *task, struct session *s, const struct command *command, struct err *err)
{
    struct slot slot;
    if (slot_acquire(task, s, command->slot, &slot, err))
        return err->code;
    struct sender *x = mem_zalloc(1, sizeof *x);
    x->s = s;
    x->slot = slot;
    x->passed_count_max = OPTIMIZATION(sender_positions);
    x->passed = mem_zalloc(x->passed_count_max, sizeof *x->passed);
    int rc = decoder_open(task, s, &x->slot, command->options, &x->decoder, err);
    if (!rc)
        rc = seek(task, x, command->lsn, err);
    if (!rc)
        rc = register_sender(task, x, err);
    if (!rc)
        rc = stream(task, x, err);
    decoder_close(&x->decoder);
    rc = slot_give_up(task, s, &x->slot, rc, err);
    buf_done(&x->frame);
    free(x->passed);
    free(x);
    if (rc)
        return rc;
    s->client->ops->copy_out_end(s->client);
    s->client->ops->complete(s->client, "COPY 0");
    return 0;
}
