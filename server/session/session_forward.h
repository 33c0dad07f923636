/* session_forward.h: records whether the running statement could run on another node.
 *
 * A statement that is alone in its transaction may run in a proxy session on the node that leads
 * its data (statement/forward.h). The client's own session is called the origin. Code that uses
 * state which a proxy does not have must call session_require_origin first.
 */
#ifndef CAIRN_SERVER_SESSION_SESSION_FORWARD_H
#define CAIRN_SERVER_SESSION_SESSION_FORWARD_H

#include <stdatomic.h>
#include <string.h>

#include "server/session/session.h"
#include "storage/kv_commit_ticket.h"

/* What SQL functions report about the node to which the client is connected. */
struct session_origin_node {
    char sql_address[sizeof((struct sql_node *)0)->sql_address];
    uint64_t boot_us, loaded_us;
};

/* What a session has that was handed to this node as a whole (statement/handoff.h). Such a session
 * lacks nothing, so session_is_proxy is false for it. */
struct session_handoff {
    struct session_origin_node node;
    uint32_t own_pid; /* The process ID under which this node can cancel the proxy. */
    bool is_present;  /* It is false while the session is back at its origin. */
    bool
        is_orphaned; /* The origin's node has stopped or was lost, without canceling the request. */
    bool asks_reload; /* The origin's node should read its settings file again. */
    /* If the running commit is the last step of the client's request, this is the command tag that
     * follows it, or "" for a Sync. Otherwise it is NULL. */
    const char *last_tag;
    /* Called for each storage transaction of the session, before its first use. */
    void (*begin)(struct session_handoff *handoff, struct kv_txn *txn);
    int (*announce)(struct task *task, struct session_handoff *handoff, struct err *err);
};

struct session_forward {
    struct session_handoff *handoff; /* It is NULL unless the whole session was handed off. */
    bool is_proxy;
    /* Parallel workers on other cores may set this. */
    _Atomic bool needs_origin;
    bool is_excluded; /* The statement is not of a kind that is forwarded. */
    /* Nothing in the statement can make a proxy return it, so it may draw sequence values. */
    bool is_plain_insert;
    /* What a proxy adds to its node's wall clock to get the origin's. */
    int64_t clock_offset_us;
    mono_ns first_notice_ns; /* 0 if the statement has not sent a notice. */
    struct kv_usage usage;   /* Set just before the commit. */
};

/* Returns new settings from the output of session_settings_encode, or NULL if the bytes are
 * malformed or the time zone is unknown. */
struct session_settings *session_settings_decode(struct buf_reader *in, struct zone_cache *zones);

/* The state of a proxy that pg_stat_activity merges into the row of its origin. */
#define SESSION_STATE_PROXY "proxy"

static inline bool session_is_proxy(const struct session *s)
{
    return s->forward && s->forward->is_proxy;
}

static inline struct session_handoff *session_handoff(const struct session *s)
{
    return s->forward ? s->forward->handoff : NULL;
}

/* Returns true if `s` works for a session of another node. */
static inline bool session_has_origin(const struct session *s)
{
    return session_is_proxy(s) || session_handoff(s);
}

/* Returns true if `s` is kept for a session of another node, but does nothing for it now. */
static inline bool session_is_vacant(const struct session *s)
{
    return session_handoff(s) ? !session_handoff(s)->is_present
                              : session_is_proxy(s) && s->activity != SESSION_ACTIVE;
}

/* Returns true if the statement is ending because the node of its client is gone. */
static inline bool session_loses_node(const struct session *s)
{
    return s->node->stopping || (session_handoff(s) && session_handoff(s)->is_orphaned);
}

/* Must precede an effect that a rollback does not undo, and that must not happen twice. The origin
 * of a session that was handed off then no longer repeats the request (transactions.md, X10). */
static inline int session_announce_effect(struct task *task, const struct session *s,
                                          struct err *err)
{
    struct session_handoff *handoff = session_handoff(s);
    return handoff ? handoff->announce(task, handoff, err) : 0;
}

/* Fails with the error of a transaction whose proxy was lost. */
static inline int session_report_loss(struct err *err)
{
    err_set(err, ERR_SERIALIZATION_FAILURE,
            "the transaction was aborted because the node that was running it was lost");
    return err_hint(err, "The transaction might succeed if retried.");
}

static inline struct session_origin_node session_origin_node(const struct session *s)
{
    if (session_handoff(s))
        return session_handoff(s)->node;
    struct session_origin_node node = {.boot_us = s->node->boot_us,
                                       .loaded_us = atomic_load(&s->node->loaded_us)};
    memcpy(node.sql_address, s->node->sql_address, sizeof node.sql_address);
    return node;
}

/* Returns true if `s` is a proxy whose statement must be rolled back and run at the origin. */
static inline bool session_must_return(const struct session *s)
{
    return session_is_proxy(s) && atomic_load(&s->forward->needs_origin);
}

/* Records that the statement needs the client's own session. In a proxy, it fails with an error
 * that no EXCEPTION clause catches and that the client never sees. `err` may be NULL. */
static inline int session_require_origin(const struct session *s, struct err *err)
{
    if (!s->forward)
        return 0;
    atomic_store(&s->forward->needs_origin, true);
    if (!s->forward->is_proxy)
        return 0;
    return err_set(err, ERR_QUERY_CANCELED, "the statement must run on the node of its session");
}

/* Returns the wall clock of the client's node in microseconds. */
static inline uint64_t session_wall_us(const struct session *s)
{
    return env_wall_us(s->node->env) + (uint64_t)(s->forward ? s->forward->clock_offset_us : 0);
}

#endif
