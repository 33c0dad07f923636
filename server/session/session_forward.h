/* session_forward.h: records whether the running statement could run on another node.
 *
 * A statement that is alone in its transaction may run in a proxy session on the node that leads
 * its data (statement/forward.h). The client's own session is called the origin. Code that uses
 * state which a proxy does not have must call session_require_origin first.
 */
#ifndef CAIRN_SERVER_SESSION_SESSION_FORWARD_H
#define CAIRN_SERVER_SESSION_SESSION_FORWARD_H

#include <stdatomic.h>

#include "server/session/session.h"
#include "storage/kv_commit_ticket.h"

struct session_forward {
    bool is_proxy;
    bool is_distant; /* The proxy is far from its origin. */
    /* Parallel workers on other cores may set these two. */
    _Atomic bool needs_origin, only_if_distant;
    bool is_excluded; /* The statement is not of a kind that is forwarded. */
    /* Nothing in the statement can make a proxy return it, so it may draw sequence values. */
    bool is_plain_insert;
    bool has_written;
    bool writes_fixed_table; /* The statement writes the same table whatever its values are. */
    /* What a proxy adds to its node's wall clock to get the origin's. */
    int64_t clock_offset_us;
    mono_ns first_notice_ns; /* 0 if the statement has not sent a notice. */
    struct kv_usage usage;   /* Set just before the commit. */
};

/* The state of a proxy that pg_stat_activity merges into the row of its origin. */
#define SESSION_STATE_PROXY "proxy"

static inline bool session_is_proxy(const struct session *s)
{
    return s->forward && s->forward->is_proxy;
}

/* Records that the statement is forwarded only to a distant leader. Returns false if it is running
 * in a near proxy nevertheless. s->forward must be set. */
static inline bool session_forward_only_if_distant(const struct session *s)
{
    atomic_store_explicit(&s->forward->only_if_distant, true, memory_order_relaxed);
    return !s->forward->is_proxy || s->forward->is_distant;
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
