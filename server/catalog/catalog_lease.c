#include "server/catalog/catalog_lease.h"

#include "base/runtime/periodic.h"
#include "server/catalog/node_catalog.h"
#include "storage/tablet/node_fan_out.h"
#include "storage/tablet/store.h"
#include "storage/tablet/store_link.h"

#define MS UINT64_C(1000000)
#define CALL_NS (1000 * MS)
#define FORWARD_NS (500 * MS)
#define AGAIN_NS (10 * MS)
#define WATCH_NS (100 * MS)
#define LOAD_NS (UINT64_C(10000) * MS)

enum { GRACE_US = 1000000, CUT_OFF_MS = 3000, CALL_ROUND_TRIPS = 8 };

/* What a node that was asked to pass a message on answers. */
enum forwarded { NOT_REACHED, SUPPORT_OVER, ANSWERED, ANSWERED_YES };

/* ---- this node's own lease ------------------------------------------------------------------ */

static bool holds(const struct sql_node *node)
{
    return !node->store || store_has_quorum_since(node->store, node_catalog_read_at(node->catalog));
}

static int wait_for_quorum(struct task *task, struct sql_node *node, struct err *err)
{
    while (!store_has_quorum(node->store)) {
        if (atomic_load(&node->stopping))
            return err_set(err, ERR_ADMIN_SHUTDOWN, "the server is shutting down");
        if (store_cut_off_ms(node->store) >= CUT_OFF_MS) {
            err_set(err, ERR_CANNOT_CONNECT_NOW,
                    "this node is cut off from the majority of the cluster");
            return store_name_silent(node->store, store_nodes_counted(node->store), err);
        }
        int rc = task_sleep(task, AGAIN_NS, err);
        if (rc)
            return rc;
    }
    return 0;
}

int catalog_lease_hold(struct task *task, struct sql_node *node, struct err *err)
{
    while (!holds(node)) {
        int rc = wait_for_quorum(task, node, err);
        if (!rc)
            rc = node_catalog_load(task, node, err);
        if (rc)
            return rc;
    }
    return 0;
}

int catalog_lease_hold_for(struct task *task, struct session *s, struct err *err)
{
    struct sql_node *node = s->node;
    uint64_t staleness_us = (uint64_t)s->settings->s.max_read_staleness * 1000;
    if (!s->view_state.accepts_old_catalog || !staleness_us || holds(node) ||
        store_has_quorum(node->store) ||
        store_clock_us(node->store) > atomic_load(&node->catalog->leased_at_us) + staleness_us)
        return catalog_lease_hold(task, node, err);
    s->view_state.old_catalog_uses++;
    return 0;
}

bool catalog_lease_held_since(const struct sql_node *node, uint64_t since_us)
{
    return !node->store || store_has_quorum_since(node->store, since_us);
}

bool catalog_lease_covers(const struct sql_node *node, hlc_time ts)
{
    uint64_t leased_at_us = atomic_load(&node->catalog->leased_at_us);
    uint64_t now_us = hlc_wall_us(store_hlc(node->store));
    uint64_t lapse_us = store_clock_us(node->store) - leased_at_us;
    /* The other half of the grace period allows for the offset between the clocks. */
    return hlc_micros(ts) + lapse_us <= now_us + GRACE_US / 2;
}

int catalog_lease_unrevoked_since(struct task *task, struct sql_node *node, uint64_t since_us,
                                  bool *is_unrevoked, struct err *err)
{
    int rc;
    do { /* The lease may lapse again at any moment. */
        rc = wait_for_quorum(task, node, err);
        uint64_t asked_us = store_clock_us(node->store);
        *is_unrevoked = !rc && store_is_unrevoked_since(node->store, since_us);
        if (*is_unrevoked || store_has_quorum_since(node->store, asked_us + 1))
            break;
    } while (!rc);
    return rc == ERR_CANNOT_CONNECT_NOW ? 0 : rc;
}

void catalog_lease_watch(struct task *task, struct sql_node *node)
{
    struct err err;
    uint32_t seen = 0;
    do {
        uint64_t now_us = store_clock_us(node->store);
        if (holds(node))
            atomic_store(&node->catalog->leased_at_us, now_us);
        uint32_t changes = store_support_changes(node->store);
        if (changes != seen && store_has_quorum(node->store)) {
            /* A leader without a lease says "not now" for as long as the others are away. */
            task_deadline_set(task, env_mono_ns(node->env) + LOAD_NS, ERR_QUERY_CANCELED,
                              "timed out while reading the catalog");
            if (!node_catalog_load(task, node, &err))
                seen = changes;
            task_deadline_set(task, TASK_FOREVER, ERR_QUERY_CANCELED, "");
        }
    } while (!periodic_sleep(task, WATCH_NS, &err));
}

/* ---- other nodes' leases -------------------------------------------------------------------- */

/* The other node may have to read the catalog before it answers. */
static uint64_t allow_for_distance_ns(const struct sql_node *node)
{
    return node->store ? CALL_ROUND_TRIPS * store_round_trip_us_max(node->store) * 1000 : 0;
}

static bool call_directly(struct task *task, struct sql_node *node, const struct catalog_call *c,
                          uint64_t timeout_ns, bool *granted, struct err *err)
{
    struct rpc_reply reply;
    struct rpc_call call = {.to = c->to,
                            .method = c->method,
                            .cls = RPC_STATEMENT,
                            .msg = c->msg->data,
                            .msg_len = c->msg->len,
                            .timeout_ns = timeout_ns + allow_for_distance_ns(node)};
    if (rpc_call(task, node->rpc, &call, &reply, err))
        return false;
    *granted = reply.msg_len && reply.msg[0];
    if (c->answer)
        buf_put(c->answer, reply.msg, reply.msg_len);
    rpc_reply_done(&reply);
    return true;
}

/* u32 to, u16 method (0: only tell whether this node supports it), u8 locks, the message ->
 * enum forwarded, then what that node answered */
int catalog_lease_forward(struct task *task, struct sql_node *node, const struct rpc_in *in,
                          struct rpc_out *out, struct err *err)
{
    struct buf_reader r = buf_reader_of(in->msg, in->msg_len);
    struct catalog_call c = {.to = buf_take_le32(&r), .method = buf_take_le16(&r)};
    c.locks = buf_take_u8(&r) != 0;
    if (bug_if(r.bad || !node_id_is_valid(c.to), err))
        return err->code;
    struct buf msg = {.data = (uint8_t *)r.at, .len = buf_reader_left(&r)}, reply = {0};
    struct err unreached;
    bool granted;
    c.msg = &msg;
    c.answer = &reply;
    uint8_t answer = NOT_REACHED;
    if (c.method && call_directly(task, node, &c, FORWARD_NS, &granted, &unreached)) {
        answer = granted ? ANSWERED_YES : ANSWERED;
    } else if (node->store) {
        uint64_t until = store_support_until(node->store, c.to);
        if (store_revoke_support(node->store, c.to, c.locks ? GRACE_US : 0)) {
            answer = SUPPORT_OVER;
            buf_put_le64(&reply, until);
        }
    }
    buf_put_u8(&out->msg, answer);
    buf_put(&out->msg, reply.data, reply.len);
    buf_done(&reply);
    return 0;
}

/* Asks one of the others; what cannot be asked says nothing. *until: what it has promised the node
 * last, if that is over. */
static enum forwarded ask(struct task *task, struct sql_node *node, node_id other,
                          const struct catalog_call *c, uint64_t *until)
{
    struct buf msg = {0};
    struct err err;
    buf_put_le32(&msg, c->to);
    buf_put_le16(&msg, c->method);
    buf_put_u8(&msg, c->locks);
    if (c->msg)
        buf_put(&msg, c->msg->data, c->msg->len);
    struct rpc_reply reply;
    struct rpc_call call = {.to = other,
                            .method = CATALOG_METHOD_FORWARD,
                            .cls = RPC_STATEMENT,
                            .msg = msg.data,
                            .msg_len = msg.len,
                            .timeout_ns = CALL_NS + 2 * allow_for_distance_ns(node)};
    enum forwarded answer = NOT_REACHED;
    if (!rpc_call(task, node->rpc, &call, &reply, &err)) {
        if (reply.msg_len)
            answer = (enum forwarded)reply.msg[0];
        if (answer == SUPPORT_OVER)
            *until = reply.msg_len > 8 ? load_le64(reply.msg + 1) : 0;
        else if (c->answer && reply.msg_len > 1)
            buf_put(c->answer, reply.msg + 1, reply.msg_len - 1);
        rpc_reply_done(&reply);
    }
    buf_done(&msg);
    return answer;
}

/* Once each said that its support was over, who has not renewed it? Among those there was a moment
 * when it was over everywhere. */
static struct node_set find_over_at_once(struct task *task, struct sql_node *node,
                                         const struct catalog_call *c, const uint64_t *untils,
                                         struct node_set over)
{
    struct catalog_call only_ask = {.to = c->to, .locks = c->locks};
    uint32_t self = store_node_id(node->store);
    for (node_id other = 0; (other = node_set_next(node_set_without(over, self), other));) {
        uint64_t until = 0;
        if (ask(task, node, other, &only_ask, &until) != SUPPORT_OVER || until != untils[other])
            node_set_remove(&over, other);
    }
    if (store_support_until(node->store, c->to) != untils[self])
        node_set_remove(&over, self);
    return over;
}

/* One round through everybody else. True: answered, or certainly without a lease. */
static bool ask_others(struct task *task, struct sql_node *node, const struct catalog_call *c,
                       bool *answered, bool *granted)
{
    uint32_t self = store_node_id(node->store), version = store_roster_version(node->store);
    struct node_set counted = store_nodes_counted(node->store), over = NODE_SET_EMPTY;
    struct node_set others = node_set_without(node_set_without(counted, self), c->to);
    uint64_t untils[NODE_SET_MAX + 1] = {0};
    *answered = false;
    if (!node_set_has(store_nodes(node->store), c->to))
        return true; /* it is gone */
    untils[self] = store_support_until(node->store, c->to);
    if (store_revoke_support(node->store, c->to, c->locks ? GRACE_US : 0))
        over = node_set_of(self);
    for (node_id other = 0;
         !node_set_is_majority(over, counted) && (other = node_set_next(others, other));) {
        enum forwarded f = ask(task, node, other, c, &untils[other]);
        *answered = f == ANSWERED || f == ANSWERED_YES;
        *granted = f == ANSWERED_YES;
        if (*answered)
            return true;
        if (f == SUPPORT_OVER)
            node_set_add(&over, other);
    }
    /* membership.md, M5 */
    return node_set_is_majority(over, counted) &&
           node_set_is_majority(find_over_at_once(task, node, c, untils, over), counted) &&
           store_has_quorum(node->store) && store_roster_version(node->store) == version;
}

int catalog_lease_call(struct task *task, struct sql_node *node, const struct catalog_call *c,
                       bool *answered, bool *granted, struct err *err)
{
    *granted = false;
    for (;;) {
        *answered = call_directly(task, node, c, CALL_NS, granted, err);
        if (*answered || ask_others(task, node, c, answered, granted))
            return 0;
        if (atomic_load(&node->stopping))
            return err_set(err, ERR_ADMIN_SHUTDOWN, "the server is shutting down");
        int rc = task_sleep(task, AGAIN_NS, err);
        if (rc)
            return rc;
    }
}

struct announcement {
    struct sql_node *node;
    uint16_t method;
    const struct buf *msg;
    struct err failure; /* The first one. */
};

/* A failure does not cancel the other calls. The nodes that are up must get the message, because
 * their pending locks are about to expire, and a statement that waited for one would then be
 * planned with the old catalog. */
static int tell_node(struct task *task, void *arg, uint32_t to, struct err *err)
{
    struct announcement *a = arg;
    struct catalog_call call = {.to = to, .method = a->method, .msg = a->msg};
    struct err failure;
    bool answered, granted;
    if (catalog_lease_call(task, a->node, &call, &answered, &granted, &failure) && !a->failure.code)
        a->failure = failure;
    return 0;
}

int catalog_lease_tell_all(struct task *task, struct sql_node *node, uint16_t method,
                           const struct buf *msg, struct err *err)
{
    struct announcement a = {.node = node, .method = method, .msg = msg};
    struct node_set told = node_set_of(kv_self(node->kv));
    int rc = 0;
    while (node->store && !rc) {
        bool knows_all = store_has_quorum(node->store); /* membership.md, M6 */
        struct node_set left = node_set_minus(store_nodes(node->store), told);
        told = node_set_union(told, left);
        if (!node_set_is_empty(left))
            rc = node_fan_out(task, "catalog_tell", left, tell_node, &a, err);
        else if (knows_all)
            break;
        else
            rc = wait_for_quorum(task, node, err);
        if (!rc && a.failure.code) {
            *err = a.failure;
            rc = err->code;
        }
    }
    return rc;
}
