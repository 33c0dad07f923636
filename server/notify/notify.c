/* notify.c: records a session's LISTEN, UNLISTEN and NOTIFY statements and applies them at commit.
 */
#include "server/notify/notify.h"

#include <stdlib.h>
#include <string.h>

#include "base/mem.h"
#include "base/mem_tag.h"
#include "server/notify/relay.h"
#include "server/session/session_standby.h"
#include "storage/kv_cluster_version.h"

enum step_kind : uint8_t { STEP_LISTEN, STEP_UNLISTEN, STEP_NOTIFY };

/* One LISTEN, UNLISTEN or NOTIFY. Steps are allocated in the transaction's arena and linked newest
 * first. */
struct notify_step {
    struct notify_step *before;
    struct notify_step *after; /* The next newer step. It is set by order_steps at commit. */
    enum step_kind kind;
    uint16_t len;
    /* The channel and the payload, each NUL-terminated. UNLISTEN * has an empty channel. */
    char text[];
};

/* As many notifications as fit into a message. The relay treats each part as a transaction, and all
 * parts get the same outcome. */
struct notify_part {
    struct notify_part *next;
    struct relay_txn *txn;
    struct kv_txn_id id; /* It outlives `txn`. */
};

struct notify_session {
    /* NULL if the session listens on no channel and has no queued notifications. */
    struct subscriber *subscriber;
    struct notify_part *parts; /* They exist while a transaction with notifications commits. */
};

static struct notify_session *need_state(struct session *s)
{
    if (!s->notify)
        s->notify = mem_zalloc(1, sizeof *s->notify);
    return s->notify;
}

static const char *payload_of(const struct notify_step *step)
{
    return step->text + strlen(step->text) + 1;
}

/* ---- statements ---- */

static void add_step(struct session *s, enum step_kind kind, const char *channel,
                     const char *payload)
{
    struct notify_step *last = s->txn.notify;
    if (last && last->kind == kind && !strcmp(last->text, channel) &&
        !strcmp(payload_of(last), payload))
        return;
    size_t first = strlen(channel) + 1, len = first + strlen(payload) + 1;
    struct notify_step *step = arena_alloc(&s->txn.arena, sizeof *step + len);
    *step = (struct notify_step){.before = last, .kind = (uint8_t)kind, .len = (uint16_t)len};
    memcpy(step->text, channel, first);
    memcpy(step->text + first, payload, len - first);
    s->txn.notify = step;
    need_state(s);
}

static int check_room(struct session *s, const char *channel, struct err *err)
{
    if (!*channel)
        return err_set(err, ERR_INVALID_PARAMETER_VALUE, "channel name cannot be empty");
    if (strlen(channel) > NOTIFY_CHANNEL_MAX)
        return err_set(err, ERR_INVALID_PARAMETER_VALUE, "channel name too long");
    if (mem_is_over(&s->account))
        return err_set(err, ERR_OUT_OF_MEMORY, "out of memory for notifications");
    return 0;
}

int notify_listen(struct task *task, struct session *s, const char *channel, struct err *err)
{
    if (session_forbid_recovery(s, "LISTEN", err))
        return err->code;
    struct notify_session *n = need_state(s);
    int rc = check_room(s, channel, err);
    if (!rc && !n->subscriber)
        rc = relay_listen(task, s, &n->subscriber, err);
    if (!rc)
        add_step(s, STEP_LISTEN, channel, "");
    return rc;
}

void notify_unlisten(struct session *s, const char *channel)
{
    if (s->notify && s->notify->subscriber)
        add_step(s, STEP_UNLISTEN, channel ? channel : "", "");
}

int notify_send(struct session *s, const char *channel, const char *payload, struct err *err)
{
    if (session_forbid_recovery(s, "NOTIFY", err))
        return err->code;
    int rc = check_room(s, channel, err);
    if (!rc && strlen(payload) > NOTIFY_PAYLOAD_MAX)
        rc = err_set(err, ERR_INVALID_PARAMETER_VALUE, "payload string too long");
    if (!rc)
        add_step(s, STEP_NOTIFY, channel, payload);
    return rc;
}

const char *notify_next_channel(const struct session *s, size_t *at)
{
    const struct subscriber *l = s->notify ? s->notify->subscriber : NULL;
    while (l && *at < l->channels.entry_count) {
        const struct hashmap_entry *e = &l->channels.entries[(*at)++];
        if (e->value)
            return e->key;
    }
    return NULL;
}

/* ---- the commit ---- */

/* Links the transaction's LISTEN, UNLISTEN and NOTIFY steps from oldest to newest through `after`,
 * and returns the oldest. Sets *notifies if any step is a NOTIFY. */
static const struct notify_step *order_steps(struct task *task, struct session *s, bool *notifies)
{
    struct notify_step *after = NULL;
    *notifies = false;
    for (struct notify_step *step = s->txn.notify; step; step = step->before) {
        step->after = after;
        after = step;
        *notifies |= step->kind == STEP_NOTIFY;
        task_tick(task, 1);
    }
    return after;
}

/* Encodes the notifications from `step` on into `out`, except those in `seen`. Returns the first
 * step that does not fit into the message, or NULL. */
static const struct notify_step *write_notes(struct task *task, const struct notify_step *step,
                                             struct hashmap *seen, struct buf *out)
{
    for (; step && out->len + step->len <= NOTIFY_MESSAGE_BYTES_MAX; step = step->after) {
        task_tick(task, 2 + TASK_BYTES(step->len));
        if (step->kind == STEP_NOTIFY && !hashmap_put(seen, step->text, step->len, out))
            notify_codec_add(out, step->text, payload_of(step));
        mem_tag_buf(BUDGET_STATEMENTS, out);
    }
    return step;
}

int notify_before_commit(struct task *task, struct session *s, struct err *err)
{
    bool notifies;
    const struct notify_step *first = order_steps(task, s, &notifies);
    if (!notifies)
        return 0;

    struct hashmap seen;
    int rc = 0;
    struct buf notes = {0};
    hashmap_init(&seen);
    for (struct notify_part **link = &s->notify->parts; first && !rc; link = &(*link)->next) {
        struct relay_txn *txn = relay_begin(s->node);
        *link = mem_alloc(sizeof **link);
        **link = (struct notify_part){.txn = txn, .id = txn->id};

        buf_reset(&notes);
        notify_codec_begin(&notes, &(struct notes){txn->id, txn->clock, s->db_oid, s->pid});
        first = write_notes(task, first, &seen, &notes);
        rc = relay_intend(task, s->node, txn, &notes, err);
    }
    hashmap_done(&seen);
    buf_done(&notes);
    return rc;
}

/* `own` is the transaction's ID if it has sent notifications, and otherwise NULL. */
static void change_channels(struct task *task, struct session *s, struct subscriber *l,
                            const struct kv_txn_id *own)
{
    bool notifies, has_caught_up = false;
    for (const struct notify_step *step = order_steps(task, s, &notifies); step;
         step = step->after) {
        if (step->kind == STEP_LISTEN && !has_caught_up) {
            relay_catch_up(task, s->node, NULL, own);
            has_caught_up = true;
        }
        if (step->kind == STEP_LISTEN)
            subscriber_add(l, step->text);
        else if (step->kind == STEP_UNLISTEN)
            subscriber_remove(l, *step->text ? step->text : NULL);
        task_tick(task, 2);
    }
}

void notify_end(struct task *task, struct session *s, enum notify_outcome outcome)
{
    struct notify_session *n = s->notify;
    if (!n)
        return;
    struct subscriber *l = n->subscriber;
    struct notify_part *parts = n->parts;
    n->parts = NULL;

    bool may_wait = l != NULL;
    for (struct notify_part *part = parts; part; part = part->next) {
        if (!may_wait)
            relay_deliver(task, s->node, &part->id, outcome);
        /* This comes before any wait, because listeners elsewhere may be waiting for it. */
        relay_tell_outcome(task, part->txn, outcome);
    }

    if (l && outcome == NOTIFY_COMMITTED)
        change_channels(task, s, l, parts ? &parts->id : NULL);

    /* As in PostgreSQL, notifications that arrived during a transaction that unsubscribed from all
     * channels are discarded. */
    if (l && !l->channels.count) {
        relay_unlisten(l);
        n->subscriber = NULL;
    }

    while (parts) {
        struct notify_part *part = parts;
        parts = part->next;
        if (may_wait)
            relay_deliver(task, s->node, &part->id, outcome);
        free(part);
    }
    if (n->subscriber)
        relay_catch_up(task, s->node, l, NULL);
}

void notify_session_done(struct session *s)
{
    if (s->notify && s->notify->subscriber)
        relay_unlisten(s->notify->subscriber);
    free(s->notify);
    s->notify = NULL;
}

/* ---- for the client ---- */

bool notify_is_waiting(const struct session *s)
{
    return s->notify && s->notify->subscriber && !s->txn.settings &&
           subscriber_has_news(s->notify->subscriber);
}

int notify_next(struct task *task, struct session *s, struct notification *out, bool *got,
                struct err *err)
{
    struct subscriber *l = s->notify && !s->txn.settings ? s->notify->subscriber : NULL;
    int rc = 0;
    *got = false;
    while (l && !(rc = subscriber_next(l, out, got, err)) && *got) {
        /* Skip notifications for channels that the session has left since they were queued. */
        if (hashmap_get(&l->channels, out->channel, strlen(out->channel)))
            break;
        task_tick(task, 1 + TASK_BYTES(strlen(out->payload)));
    }
    return rc;
}
