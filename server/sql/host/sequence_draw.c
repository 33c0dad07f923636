/* sequence_draw.c: group commit for nextval, and the RPC that forwards a draw to the leader. */
#include "server/sql/host/sequence_draw.h"

#include <assert.h>
#include <stdlib.h>

#include "base/config/optimization.h"
#include "base/lock.h"
#include "base/mem.h"
#include "base/rpc/rpc.h"
#include "base/runtime/task.h"
#include "server/sql/catalog/catalog_store.h"
#include "storage/tablet/place.h"
#include "storage/tablet/store.h"

enum { NS_PER_MS = 1000000 };

struct sequence_draws {
    struct lock lock;
    struct list running; /* The draws that are locking or writing a row. */
    struct list waiting; /* In order of arrival. Each has a running draw of the same queue. */
};

enum draw_state {
    DRAW_WAITING,
    DRAW_RUNNING,
    DRAW_GROUPED, /* A running draw has taken it along, and will notify it. */
    DRAW_DONE,
    DRAW_FAILED, /* Its group may not have committed, so it must start again. */
};

/* One call, on the stack of its fiber. */
struct draw {
    struct row_update *row;
    const struct cat_sequence *definition; /* NULL if the draw was forwarded to this node. */
    uint64_t wanted;
    struct sequence_range range;
    struct task *task;
    /* The lock protects these while the draw is waiting or running. */
    struct list_node link;
    enum draw_state state;
    struct draw *next_in_group;
    struct core_msg notification;
    bool is_notified; /* Belongs to the draw's own core. */
};

/* ---- values ---- */

struct sequence_range sequence_advance(const struct cat_sequence *definition,
                                       struct sequence_state *state, uint64_t wanted)
{
    assert(wanted > 0 && definition->increment != 0);
    int64_t increment = definition->increment;
    bool ascends = increment > 0;
    int64_t limit = ascends ? definition->max : definition->min;
    int128 first = (int128)state->last + (state->is_called ? increment : 0);
    if (state->is_called && (ascends ? first > limit : first < limit)) {
        if (!definition->cycle)
            return (struct sequence_range){.increment = increment};
        first = ascends ? definition->min : definition->max;
    }
    int128 further = (limit - first) / increment;
    uint64_t count = further < 0 ? 1 : further < wanted ? (uint64_t)further + 1 : wanted;
    state->last = (int64_t)(first + (int128)(count - 1) * increment);
    state->is_called = true;
    return (struct sequence_range){.first = (int64_t)first, .increment = increment, .count = count};
}

struct row_update sequence_row_update(struct sql_node *node, uint32_t db_oid, uint32_t oid,
                                      struct datum *key)
{
    key[0] = datum_i64(db_oid);
    key[1] = datum_i64(oid);
    return (struct row_update){.node = node,
                               .storage = CATALOG_SEQUENCE,
                               .key = key,
                               .n_key = 2,
                               .column_ids = {3, 4},
                               .n_columns = 2};
}

/* ---- the queue ---- */

/* Forwarded draws have a queue of their own, because only they need the stored definition. */
static bool is_same_queue(const struct draw *a, const struct draw *b)
{
    return a->row->key[0].u.i64 == b->row->key[0].u.i64 &&
           a->row->key[1].u.i64 == b->row->key[1].u.i64 && !a->definition == !b->definition;
}

static struct draw *find_in_queue(struct list *list, const struct draw *draw)
{
    list_each(struct draw, other, list, link) if (is_same_queue(other, draw)) return other;
    return NULL;
}

static void deliver_notification(struct core *core, struct core_msg *message)
{
    struct draw *draw = container_of(message, struct draw, notification);
    draw->is_notified = true;
    task_wake(draw->task);
}

/* The draw may cease to exist as soon as this has been called. */
static void notify(struct draw *draw)
{
    core_post(draw->task->core, &draw->notification, deliver_notification);
}

static void start_running(struct sequence_draws *draws, struct draw *draw)
{
    draw->state = DRAW_RUNNING;
    list_push_back(&draws->running, &draw->link);
}

/* Returns when the draw is running, done or failed. A draw that is canceled while it waits starts
 * running, and the cancellation then ends its row update. */
static void wait_in_queue(struct task *task, struct sequence_draws *draws, struct draw *draw)
{
    draw->is_notified = false;
    lock_take(&draws->lock);
    bool must_wait = find_in_queue(&draws->running, draw) != NULL;
    if (must_wait) {
        draw->state = DRAW_WAITING;
        list_push_back(&draws->waiting, &draw->link);
    } else {
        start_running(draws, draw);
    }
    lock_give(&draws->lock);
    if (!must_wait)
        return;

    mono_ns until = env_mono_ns(task->env) + (uint64_t)OPTIMIZATION(sequence_wait_ms) * NS_PER_MS;
    while (!draw->is_notified && task_park(task, until) == PARK_WOKEN)
        continue;
    lock_take(&draws->lock);
    bool gives_up = draw->state == DRAW_WAITING;
    if (gives_up) {
        list_remove(&draw->link);
        start_running(draws, draw);
    }
    lock_give(&draws->lock);
    while (!gives_up && !draw->is_notified)
        task_park_always(task);
}

/* Removes the draws that wait behind `draw` from the queue, and returns the first of them. */
static struct draw *gather_group(struct sequence_draws *draws, const struct draw *draw)
{
    struct draw *group = NULL, **end = &group;
    lock_take(&draws->lock);
    list_each_safe(struct draw, other, &draws->waiting, link)
    {
        if (!is_same_queue(other, draw))
            continue;
        other->state = DRAW_GROUPED;
        list_remove(&other->link);
        other->next_in_group = NULL;
        *end = other;
        end = &other->next_in_group;
    }
    lock_give(&draws->lock);
    return group;
}

static void finish_group(struct sequence_draws *draws, struct draw *group, enum draw_state state)
{
    while (group) {
        struct draw *member = group;
        group = member->next_in_group;
        lock_take(&draws->lock);
        member->state = state;
        lock_give(&draws->lock);
        notify(member);
    }
}

/* Ends a running draw. If it was the last one of its queue, the first waiting draw starts. */
static void leave_queue(struct sequence_draws *draws, struct draw *draw)
{
    lock_take(&draws->lock);
    list_remove(&draw->link);
    struct draw *next =
        find_in_queue(&draws->running, draw) ? NULL : find_in_queue(&draws->waiting, draw);
    if (next) {
        list_remove(&next->link);
        start_running(draws, next);
    }
    lock_give(&draws->lock);
    if (next)
        notify(next);
}

/* ---- the transaction ---- */

/* Reads the committed definition of the row's sequence with a new snapshot. Fails if there is no
 * row yet, because no lock then keeps the definition from changing. */
static int read_definition(struct task *task, const struct row_update *row,
                           struct cat_sequence *definition, struct err *err)
{
    uint32_t oid = (uint32_t)row->key[1].u.i64;
    if (!row->found)
        return err_set(err, ERR_UNDEFINED_TABLE, "sequence with OID %u has no state", oid);
    struct cat_object *object;
    struct kv_txn *txn = kv_txn_begin(row->node->kv, &row->options);
    int rc =
        catalog_store_get(task, row->node->kv, txn, (uint32_t)row->key[0].u.i64, oid, &object, err);
    kv_abort(task, txn);
    if (rc)
        return rc;
    if (object && object->relation && object->relation->sequence)
        *definition = *object->relation->sequence;
    else
        rc = err_set(err, ERR_UNDEFINED_TABLE, "sequence with OID %u does not exist", oid);
    if (object)
        cat_object_unref(object);
    return rc;
}

/* Makes one attempt to update the row for `draw`, and for those that wait behind it in `draws`,
 * which may be NULL. Sets *again if the attempt certainly had no effect and must be repeated. */
static int update_row(struct task *task, struct sequence_draws *draws, struct draw *draw,
                      bool *again, struct err *err)
{
    struct datum columns[2];
    struct cat_sequence stored = {0};
    bool found;
    *again = false;
    int rc = row_update_begin(task, draw->row, columns, &found, err);
    if (rc)
        return rc;
    if (!draw->definition && (rc = read_definition(task, draw->row, &stored, err))) {
        row_update_cancel(task, draw->row);
        return rc;
    }
    const struct cat_sequence *definition = draw->definition ? draw->definition : &stored;
    struct sequence_state state =
        found ? sequence_state_of(columns) : (struct sequence_state){.last = definition->start};
    draw->range = sequence_advance(definition, &state, draw->wanted);
    if (!draw->range.count) {
        row_update_cancel(task, draw->row);
        return 0;
    }

    struct draw *group = draws ? gather_group(draws, draw) : NULL;
    for (struct draw *member = group; member; member = member->next_in_group)
        member->range = sequence_advance(member->definition ? member->definition : &stored, &state,
                                         member->wanted);
    sequence_state_put(state, columns);
    rc = row_update_end(task, draw->row, columns, again, err);
    finish_group(draws, group, rc || *again ? DRAW_FAILED : DRAW_DONE);
    return rc;
}

static int run_draw(struct task *task, struct sequence_draws *draws, struct draw *draw,
                    struct err *err)
{
    int rc = 0;
    for (bool again = true; again && !rc;)
        rc = update_row(task, draws, draw, &again, err);
    return rc;
}

static int draw_in_group(struct task *task, struct draw *draw, struct err *err)
{
    struct sequence_draws *draws = draw->row->node->sequence_draws;
    if (!draws || !OPTIMIZATION(sequence_group_commit))
        return run_draw(task, NULL, draw, err);
    do
        wait_in_queue(task, draws, draw);
    while (draw->state == DRAW_FAILED);
    if (draw->state == DRAW_DONE)
        return 0;
    assert(draw->state == DRAW_RUNNING);
    int rc = task_check(task, err);
    if (!rc)
        rc = run_draw(task, draws, draw, err);
    leave_queue(draws, draw);
    return rc;
}

/* ---- forwarding ---- */

/* The request is le32 database, le32 sequence and le64 wanted. The reply is le64 first, le64
 * increment, le64 count and the le64 HLC. Only nodes of the same build exchange them. */
enum { METHOD_DRAW = 175, REQUEST_BYTES = 16, REPLY_BYTES = 32 };

static int serve_draw(struct task *task, void *context, const struct rpc_in *in,
                      struct rpc_out *out, struct err *err)
{
    struct sql_node *node = context;
    if (in->msg_len != REQUEST_BYTES || !out || !load_le64(in->msg + 8))
        return err_set(err, ERR_PROTOCOL_VIOLATION, "malformed request for values of a sequence");
    if (!atomic_load(&node->accepting))
        return err_set(err, ERR_CANNOT_CONNECT_NOW, "the node is starting up or shutting down");
    struct datum key[2];
    struct row_update row =
        sequence_row_update(node, load_le32(in->msg), load_le32(in->msg + 4), key);
    /* A lock timeout of 0 would mean no limit. */
    uint64_t lock_timeout_ns = (uint64_t)OPTIMIZATION(sequence_wait_ms) * NS_PER_MS + 1;
    row.options = (struct kv_txn_options){
        .isolation = KV_READ_COMMITTED, .lock_timeout_ns = lock_timeout_ns, .class_ = TASK_TXN};
    struct draw draw = {.row = &row, .wanted = load_le64(in->msg + 8), .task = task};
    int rc = draw_in_group(task, &draw, err);
    if (rc)
        return rc;
    buf_put_le64(&out->msg, (uint64_t)draw.range.first);
    buf_put_le64(&out->msg, (uint64_t)draw.range.increment);
    buf_put_le64(&out->msg, draw.range.count);
    buf_put_le64(&out->msg, hlc_now(store_hlc(node->store)));
    return 0;
}

/* Returns the node to forward draws to, or 0 if this node runs them itself. */
static node_id forwarding_target(struct sql_node *node)
{
    struct store_route route;
    if (!OPTIMIZATION(sequence_forwarding) || !node->sequence_draws ||
        !store_route(node->store, PLACE_SYSTEM_GROUP, &route))
        return 0;
    node_id self = kv_self(node->kv);
    if (!route.leader_node || route.leader_node == self)
        return 0;
    uint64_t build = rpc_version_of(node->rpc, self).build;
    return build && rpc_version_of(node->rpc, route.leader_node).build == build ? route.leader_node
                                                                                : 0;
}

/* Returns false if no values arrived. Any that the leader has taken are then never used. */
static bool forward_draw(struct task *task, node_id leader, struct draw *draw)
{
    uint8_t request[REQUEST_BYTES];
    store_le32(request, (uint32_t)draw->row->key[0].u.i64);
    store_le32(request + 4, (uint32_t)draw->row->key[1].u.i64);
    store_le64(request + 8, draw->wanted);
    struct rpc_call call = {.to = leader,
                            .method = METHOD_DRAW,
                            .cls = RPC_STATEMENT,
                            .msg = request,
                            .msg_len = sizeof request};
    struct rpc_reply reply;
    struct err ignored; /* A lasting cause is reported by the attempt that follows on this node. */
    if (rpc_call(task, draw->row->node->rpc, &call, &reply, &ignored))
        return false;
    /* A transaction that uses the values must commit at a later timestamp than the sequence's row.
     * Otherwise a backup could contain a value that its copy of the sequence has yet to return. */
    bool is_complete =
        reply.msg_len == REPLY_BYTES &&
        hlc_merge(store_hlc(draw->row->node->store), load_le64(reply.msg + 24)) == HLC_OK;
    if (is_complete)
        draw->range = (struct sequence_range){.first = (int64_t)load_le64(reply.msg),
                                              .increment = (int64_t)load_le64(reply.msg + 8),
                                              .count = load_le64(reply.msg + 16)};
    rpc_reply_done(&reply);
    return is_complete;
}

int sequence_draw(struct task *task, struct row_update *row, const struct cat_sequence *definition,
                  uint64_t wanted, struct sequence_range *range, struct err *err)
{
    struct draw draw = {.row = row, .definition = definition, .wanted = wanted, .task = task};
    int rc = 0;
    if (row->within || row->memory) {
        rc = run_draw(task, NULL, &draw, err);
    } else {
        node_id leader = forwarding_target(row->node);
        if (!leader || !forward_draw(task, leader, &draw))
            rc = draw_in_group(task, &draw, err);
    }
    *range = draw.range;
    return rc;
}

void sequence_draws_open(struct sql_node *node)
{
    struct sequence_draws *draws = mem_zalloc(1, sizeof *draws);
    lock_init(&draws->lock);
    list_init(&draws->running);
    list_init(&draws->waiting);
    node->sequence_draws = draws;
    rpc_handle(node->rpc, METHOD_DRAW, "sequence_draw", serve_draw, node);
}

bool sequence_draws_are_running(struct sql_node *node)
{
    struct sequence_draws *draws = node->sequence_draws;
    if (!draws)
        return false;
    lock_take(&draws->lock);
    bool any = !list_is_empty(&draws->running);
    lock_give(&draws->lock);
    return any;
}

void sequence_draws_close(struct sql_node *node)
{
    struct sequence_draws *draws = node->sequence_draws;
    if (!draws)
        return;
    assert(list_is_empty(&draws->running) && list_is_empty(&draws->waiting));
    lock_done(&draws->lock);
    free(draws);
    node->sequence_draws = NULL;
}
