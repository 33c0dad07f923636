/* remote.c: fragments over rpc streams: one stream a fragment instance.
 *
 *     request  := plan hash (8), sized plan or nothing, start message (fragment_codec.h),
 *                 [request to acquire the snapshot (storage/kv_deferred_snapshot.h)]
 *     then, for each broadcast that the fragment reads: batch*, an empty message
 *     response := 'P' (the plan is unknown)
 *               | ['T' snapshot], ('B' batch | 'R' report)*, 'S' statistics,
 *                 ['H' core (4), shuffle ID (8)]
 *
 * A value on demand is left out of the broadcasts, and travels later (fragment_value.h).
 */
#include "executor/remote.h"

#include <stdlib.h>
#include <string.h>

#include "base/config/optimization.h"
#include "base/hashmap.h"
#include "base/mem.h"
#include "base/mem_tag.h"
#include "base/rpc/rpc.h"
#include "base/runtime/compute.h"
#include "base/runtime/tenant.h"
#include "executor/exec_limit.h"
#include "executor/fragment_codec.h"
#include "executor/fragment_report.h"
#include "executor/fragment_value.h"
#include "executor/rows/batch_codec.h"
#include "executor/shuffle.h"
#include "executor/spill.h"
#include "planner/plan/plan_fragment.h"
#include "storage/kv_deferred_snapshot.h"
#include "types/func/library_version.h"
#include "types/type/collator.h"

enum {
    METHOD_FRAGMENT = 128,
    PLANS_MAX = 256,
    KNOWN_MAX = 4096,
    TICKET_BYTES = 12,
};

/* Each core's own: a plan and its count are touched by one core alone. */
struct remote_core {
    struct intmap plans;  /* hash -> struct exec_plan: plans peers sent to this core */
    uint64_t plan_bytes;  /* of those plans */
    struct intmap known;  /* hash mixed with node: peers that were sent a plan from this core */
    struct cost_log *log; /* of fragments run on it for other nodes */
    struct mem_account account; /* of these fragments */
};

struct exec_remote {
    struct rpc *rpc;
    struct kv *kv;
    struct type_env types;
    struct spill_space *spill;
    struct remote_hooks hooks;
    struct shuffle_service *shuffles;
    _Atomic bool is_serving;
    _Atomic uint16_t node_count;
    uint32_t n_cores;
    struct remote_core cores[];
};

struct remote_stream {
    struct exec_remote *remote;
    struct rpc_stream *stream;
    struct exec *x;
    const struct fragment_instance *instance;
    node_id node;
    struct shuffle_ticket ticket;
    bool ended, with_plan;
    uint64_t bytes, noted;
    uint64_t start_ns; /* The part of its budget that the statement had used at the start. */
};

/* Plans are C structs: only an equal program reads them as they were meant. */
static bool same_build(struct exec_remote *r, node_id node)
{
    node_id self = kv_self(r->kv);
    return node == self || rpc_version_of(r->rpc, node).build == rpc_version_of(r->rpc, self).build;
}

/* ---- gateway ---- */

bool remote_lay_out(struct task *task, const struct exec *x, const struct plan_exchange *exchange,
                    struct arena *arena, struct fragment_layout *layout)
{
    const struct plan_child_fragment *child = plan_child_of(&x->plan->plan, exchange);
    struct kv_share_request request = {.schema = x->plan->schemas[child->fragment.place],
                                       .read = &x->read,
                                       .division = child->division,
                                       .is_long = (double)exchange->op.cost_est >=
                                                  (double)OPTIMIZATION(replica_fragment_cost),
                                       .is_partial = child->has_bounds};
    if (!x->env.remote || request.schema->n_shards > FRAGMENT_SHARDS_MAX)
        return false;

    struct kv_shares shares = x->env.remote->hooks.place_readers(task, x->env.kv, &request, arena);
    const node_id *nodes = shares.nodes;
    layout->instance_count = 0;
    layout->shard_count = shares.count;
    layout->spans = shares.spans;
    for (uint32_t s = 0; s < layout->shard_count; s++) {
        if (nodes[s] == 0 || !same_build(x->env.remote, nodes[s]))
            return false;
        uint32_t at = 0;
        while (at < layout->instance_count && layout->nodes[at] != nodes[s])
            at++;
        if (at == FRAGMENT_NODES_MAX)
            return false;
        if (at == layout->instance_count)
            layout->nodes[layout->instance_count++] = nodes[s];
        layout->owners[s] = (uint8_t)at;
    }
    return true;
}

static struct remote_core *core_of(struct exec_remote *r, struct task *task)
{
    return &r->cores[task_core(task)->index];
}

static uint64_t known_key(uint64_t hash, node_id node)
{
    return hash_combine(hash, node);
}

/* Appends this node's versions of the libraries that the plan's fragments call. */
static void put_libraries(const struct exec_plan *plan, struct buf *out)
{
    struct arena arena;
    arena_init(&arena, NULL);
    const char *versions = library_stamp_make(plan->head->flags / PLAN_FIRST_LIBRARY, &arena);
    buf_put_sized(out, versions, versions ? strlen(versions) : 0);
    arena_done(&arena);
}

static void encode_start(struct remote_stream *s, struct buf *out)
{
    struct exec *x = s->x;
    const struct plan *plan = &x->plan->plan;
    buf_put_le64(out, plan->hash);
    buf_put_sized(out, plan->data, s->with_plan ? plan->size : 0);
    put_libraries(x->plan, out);
    struct fragment_instance instance = *s->instance;
    instance.budget_ns = exec_limit_left_ns(x);
    s->start_ns = exec_limit_used_ns(x);
    fragment_start_encode(x, &instance, out);
    if (x->env.txn)
        (void)kv_snapshot_delegate(x->env.txn, &x->read, out);
}

static int open_stream(struct task *task, struct remote_stream *s, struct err *err)
{
    struct buf msg;
    buf_init(&msg);
    encode_start(s, &msg);
    struct rpc_call call = {.to = s->node,
                            .method = METHOD_FRAGMENT,
                            .cls = RPC_STATEMENT,
                            .msg = msg.data,
                            .msg_len = msg.len};
    s->bytes += msg.len;
    int rc = rpc_stream_open(task, s->remote->rpc, &call, &s->stream, err);
    buf_done(&msg);
    return rc;
}

static int send_broadcast(struct task *task, struct remote_stream *s, struct batch_store *rows,
                          struct err *err)
{
    struct batch_reader reader = {0};
    struct buf bytes = {0};
    uint64_t row = 0;
    int rc;
    do {
        rc = fragment_encode_rows(task, rows, &reader, &row, &bytes, err);
        if (!rc)
            rc = rpc_stream_send(task, s->stream, "B", 1, bytes.data, bytes.len, err);
        s->bytes += bytes.len;
    } while (!rc && bytes.len);
    buf_done(&bytes);
    batch_reader_done(&reader);
    return rc;
}

int remote_start(struct exec *x, const struct fragment_instance *instance,
                 struct remote_stream **out, struct err *err)
{
    struct task *task = x->env.task;
    struct exec_remote *r = x->env.remote;
    const struct plan_exchange *exchange = instance->exchange;
    struct remote_stream *s = mem_zalloc(1, sizeof *s);
    struct intmap *known = &core_of(r, task)->known;
    *s = (struct remote_stream){.remote = r, .x = x, .instance = instance};
    s->node = instance->layout->nodes[instance->index];
    /* Broadcasts follow at once, so the peer must not ask for the plan instead of reading them. */
    s->with_plan = exchange->inputs.n || !intmap_get(known, known_key(x->plan->plan.hash, s->node));
    int rc = open_stream(task, s, err);
    for (uint32_t i = 0; !rc && i < exchange->inputs.n; i++) {
        uint32_t producer = fragment_input_plan(x->plan, exchange, i)->fragment;
        struct fragment_input *input = fragment_find_input(instance->inputs, producer);
        if (input->value)
            input->value->readers[instance->index] = s->stream;
        else if (input->rows)
            rc = send_broadcast(task, s, input->rows, err);
    }
    if (rc) {
        remote_stop(task, s, &(struct plan_actual){0});
        return rc;
    }
    if (known->count >= KNOWN_MAX)
        intmap_clear(known); /* they are sent once more */
    intmap_put(known, known_key(x->plan->plan.hash, s->node), r);
    *out = s;
    return 0;
}

/* What travelled since the last look. */
static void note_bytes(struct remote_stream *s, struct plan_actual *actual)
{
    if (!actual || s->node == kv_self(s->remote->kv))
        return;
    actual->network_bytes += s->bytes - s->noted;
    s->noted = s->bytes;
}

int remote_next(struct task *task, struct remote_stream *s, struct batch **out,
                struct plan_actual *actual, struct err *err)
{
    *out = NULL;
    while (!s->ended) {
        enum rpc_recv_result result;
        struct rpc_in in;
        int rc = rpc_stream_recv(task, s->stream, &result, &in, err);
        if (rc)
            return rc;
        if (result == RPC_END) {
            s->ended = true;
            break;
        }
        s->bytes += in.msg_len + in.payload_len;
        note_bytes(s, actual);
        switch (in.msg_len ? in.msg[0] : 0) {
        case 'B':
            return batch_decode(in.payload, in.payload_len, s->x->env.account, out, err);
        case 'S':
            if (OPTIMIZATION(fragment_retry) && !s->instance->reader)
                return err_set(err, ERR_CONNECTION_FAILURE, "a retry of a fragment was forced");
            fragment_actuals_add(s->x, buf_reader_of(in.payload, in.payload_len));
            break;
        case 'R':
            rc = fragment_report_receive(s->x, s->start_ns,
                                         buf_reader_of(in.payload, in.payload_len), err);
            if (rc)
                return rc;
            break;
        case 'H':
            if (in.payload_len == TICKET_BYTES)
                s->ticket = (struct shuffle_ticket){s->node, load_le32(in.payload),
                                                    load_le64(in.payload + 4)};
            s->ended = true;
            break;
        case 'T':
            rc = kv_snapshot_adopt(s->x->env.txn, buf_reader_of(in.payload, in.payload_len), err);
            if (rc)
                return rc;
            break;
        case 'V':
            if (fragment_value_answer(task, s->instance, buf_reader_of(in.payload, in.payload_len),
                                      err))
                return err->code;
            break;
        case 'P':
            if (s->with_plan)
                return err_set(err, ERR_INTERNAL_ERROR, "node %u rejected a query plan", s->node);
            rpc_stream_close(task, s->stream);
            s->stream = NULL;
            s->with_plan = true;
            rc = open_stream(task, s, err);
            if (rc)
                return rc;
            break;
        default:
            return err_set(err, ERR_PROTOCOL_VIOLATION,
                           "node %u sent an unrecognized response to a plan fragment", s->node);
        }
    }
    return 0;
}

void remote_stop(struct task *task, struct remote_stream *s, struct plan_actual *actual)
{
    fragment_value_forget(s->instance, s->stream);
    if (s->stream)
        rpc_stream_close(task, s->stream);
    note_bytes(s, actual);
    actual->remote_requests++;
    free(s);
}

int remote_await_ticket(struct task *task, struct remote_stream *s, struct shuffle_ticket *ticket,
                        struct err *err)
{
    struct batch *unexpected;
    if (remote_next(task, s, &unexpected, NULL, err))
        return err->code;
    batch_destroy(unexpected);
    if (!s->ticket.node)
        return err_set(err, ERR_PROTOCOL_VIOLATION, "node %u did not complete a shuffle", s->node);
    *ticket = s->ticket;
    return 0;
}

/* ---- the other side ---- */

struct start {
    uint64_t hash;
    const uint8_t *plan;
    uint32_t plan_len;
    bool is_local;
    struct fragment_start fragment;
    struct buf_reader rest; /* The part of the request that has not been decoded. */
    struct mem_account account;
    struct arena arena;
    struct spill_space spill;
    struct shuffle_output *output; /* The rows of a shuffle's producer. */
    struct shuffle_ticket ticket;
};

static void forget_plans(struct remote_core *c)
{
    for (size_t i = 0; i < c->plans.entry_count; i++)
        if (c->plans.entries[i].value)
            exec_plan_unref(c->plans.entries[i].value);
    intmap_clear(&c->plans);
    c->plan_bytes = 0;
}

static int find_plan(struct task *task, struct remote_core *c, const struct start *s,
                     struct exec_plan **out, struct err *err)
{
    *out = intmap_get(&c->plans, s->hash);
    if (*out || !s->plan_len)
        return 0;
    struct arena arena;
    arena_init(&arena, NULL);
    uint8_t *data = arena_alloc(&arena, s->plan_len);
    task_copy(task, data, s->plan, s->plan_len);
    struct plan plan = {.data = data, .size = s->plan_len, .hash = s->hash};
    struct exec_plan *made = NULL;
    bool computes = compute_open(task);
    int rc = hash_bytes(plan.data, plan.size, 0) == s->hash
                 ? exec_plan_load(&plan, &made, err)
                 : err_set(err, ERR_DATA_CORRUPTED, "a plan does not match its hash");
    compute_close(task, computes);
    arena_done(&arena);
    if (rc)
        return rc;
    *out = intmap_get(&c->plans, s->hash);
    if (*out) { /* another fragment was quicker */
        exec_plan_unref(made);
        return 0;
    }
    *out = made;
    if (c->plans.count >= PLANS_MAX ||
        c->plan_bytes >= (uint64_t)OPTIMIZATION(fragment_plan_cache_bytes))
        forget_plans(c);
    c->plan_bytes += exec_plan_memory(made);
    intmap_put(&c->plans, s->hash, *out);
    return 0;
}

static int send_stats(struct task *task, struct exec *x, struct rpc_stream *stream, struct err *err)
{
    struct buf out = {0};
    exec_stop(x);
    fragment_actuals_encode(x, &out);
    int rc = rpc_stream_send(task, stream, "S", 1, out.data, out.len, err);
    buf_done(&out);
    return rc;
}

static int send_batch(struct task *task, struct rpc_stream *stream, struct batch *b,
                      struct buf *bytes, struct err *err)
{
    int rc = 0;
    for (uint32_t n = batch_count(b), at = 0; at < n && !rc;) {
        buf_reset(bytes);
        bool computes = compute_open(task);
        at = batch_encode_part(b, at, bytes);
        mem_tag_buf(BUDGET_RPC, bytes);
        compute_close(task, computes);
        rc = rpc_stream_send(task, stream, "B", 1, bytes->data, bytes->len, err);
    }
    return rc;
}

static int send_rows(struct task *task, struct exec *x, struct rpc_stream *stream, struct err *err)
{
    struct buf bytes = {0};
    int rc = 0;
    while (!rc) {
        struct batch *b;
        rc = fragment_next(x, BATCH_ROWS, &b, err);
        if (rc || !b)
            break;
        rc = send_batch(task, stream, b, &bytes, err);
        batch_destroy(b);
    }
    buf_done(&bytes);
    return rc;
}

static int run_fragment(struct task *task, struct exec_remote *r, struct exec_plan *plan,
                        struct start *s, struct rpc_stream *stream, struct err *err)
{
    const struct fragment_start *f = &s->fragment;
    struct exec_env env = {.task = task,
                           .kv = r->kv,
                           .read = &f->read,
                           .types = &f->types,
                           .params = f->params,
                           .n_params = f->param_count,
                           .account = &s->account,
                           .spill = r->spill ? &s->spill : NULL,
                           .timing = true,
                           .log = core_of(r, task)->log,
                           .lanes = f->lanes};
    struct exec *x;
    int rc = fragment_open(plan, env, &f->instance, &s->arena, &x, err);
    if (rc)
        return rc;
    struct fragment_reporter reporter = {x, stream, r->hooks.measure};
    fragment_report_start(&reporter, f->instance.budget_ns);
    rc = f->instance.reader ? shuffle_produce(r->shuffles, x, &s->output, &s->ticket, err)
                            : send_rows(task, x, stream, err);
    if (rc == 0)
        rc = send_stats(task, x, stream, err);
    exec_close(x);
    return rc;
}

static int receive_broadcast(struct task *task, struct start *s, struct batch_store *rows,
                             struct rpc_stream *stream, struct err *err)
{
    for (;;) {
        enum rpc_recv_result result;
        struct rpc_in in;
        struct batch *b;
        if (rpc_stream_recv(task, stream, &result, &in, err))
            return err->code;
        if (result == RPC_END)
            return err_set(err, ERR_PROTOCOL_VIOLATION, "a broadcast ended before its last row");
        if (!in.payload_len)
            return 0;
        if (batch_decode(in.payload, in.payload_len, &s->account, &b, err))
            return err->code;
        int rc = batch_store_add(task, rows, b, err);
        batch_destroy(b);
        if (rc)
            return rc;
    }
}

static int receive_broadcasts(struct task *task, struct exec_remote *r, struct exec_plan *plan,
                              struct start *s, struct rpc_stream *stream, struct err *err)
{
    const struct fragment_instance *instance = &s->fragment.instance;
    for (uint32_t i = 0; i < instance->exchange->inputs.n; i++) {
        const struct plan_exchange *exchange = fragment_input_plan(plan, instance->exchange, i);
        if (exchange->exchange != PLAN_EXCHANGE_BROADCAST)
            continue;
        struct fragment_input *input = fragment_find_input(instance->inputs, exchange->fragment);
        input->rows = batch_store_create(&s->account, r->spill ? &s->spill : NULL);
        if (plan_is_on_demand(&plan->plan, exchange)) {
            input->value = arena_new(&s->arena, struct fragment_value);
            input->value->gateway = stream;
        } else if (receive_broadcast(task, s, input->rows, stream, err)) {
            return err->code;
        }
    }
    return 0;
}

/* Sends the ticket for a shuffle's rows, and waits until the gateway closes the stream or dies. */
static int hold_output(struct task *task, const struct start *s, struct rpc_stream *stream,
                       struct err *err)
{
    uint8_t ticket[TICKET_BYTES];
    enum rpc_recv_result result = RPC_GOT;
    struct rpc_in in;
    store_le32(ticket, s->ticket.core);
    store_le64(ticket + 4, s->ticket.id);
    int rc = rpc_stream_send(task, stream, "H", 1, ticket, sizeof ticket, err);
    while (!rc && result != RPC_END) /* Values that the producer did not need may arrive first. */
        rc = rpc_stream_recv(task, stream, &result, &in, err);
    return rc;
}

/* Acquires the statement's snapshot if the gateway has asked for that, and sends it back before any
 * rows. */
static int acquire_snapshot(struct task *task, struct exec_remote *r, struct start *s,
                            struct rpc_stream *stream, struct err *err)
{
    struct buf answer = {0};
    if (!buf_reader_left(&s->rest))
        return 0;
    int rc = kv_snapshot_serve(task, r->kv, s->rest, &s->fragment.read, &s->arena, &answer, err);
    if (rc == 0)
        rc = rpc_stream_send(task, stream, "T", 1, answer.data, answer.len, err);
    buf_done(&answer);
    return rc;
}

static int serve_instance(struct task *task, struct exec_remote *r, struct exec_plan *plan,
                          struct start *s, struct rpc_stream *stream, struct err *err)
{
    s->account.parent = &core_of(r, task)->account;
    if (task->tenant)
        s->account.parent = tenant_account(task->tenant, TENANT_FRAGMENTS, s->account.parent);
    s->fragment.types = r->types;
    s->fragment.instance.remote = r;
    s->fragment.instance.add_filter = r->hooks.add_filter;
    arena_init(&s->arena, &s->account);
    int rc = fragment_start_decode(&s->rest, plan, &s->arena, &s->fragment, err);
    s->account.limit_bytes = s->fragment.memory_limit_bytes;
    s->spill.whole = r->spill;
    s->spill.limit_kb = s->fragment.temp_file_limit_kb;
    if (!rc)
        rc = receive_broadcasts(task, r, plan, s, stream, err);
    if (!rc)
        rc = acquire_snapshot(task, r, s, stream, err);
    struct admit_ticket tickets[TENANT_SCOPE_COUNT];
    /* A fragment on the gateway's node would wait for its own statement. */
    if (!s->is_local)
        tenant_admit_fragment(task, &s->account, tickets);
    if (!rc)
        rc = run_fragment(task, r, plan, s, stream, err);
    if (task->ticket)
        admit_end(task->ticket);
    if (rc)
        tenant_explain_error(&s->account, err);
    fragment_drop_inputs(task, s->fragment.instance.inputs);
    arena_done(&s->arena);
    if (!rc && s->output)
        rc = hold_output(task, s, stream, err);
    if (s->output)
        shuffle_withdraw(task, r->shuffles, s->output);
    return rc;
}

/* A statement must not compare the results of different versions of a library. */
static bool has_libraries(const uint8_t *versions, size_t len)
{
    struct arena arena;
    arena_init(&arena, NULL);
    const char *stamp = arena_strndup(&arena, (const char *)versions, len);
    bool has_same = library_stamp_fit(stamp, &arena) == LIBRARY_FIT_CURRENT;
    arena_done(&arena);
    return has_same;
}

static int serve_fragment(struct task *task, void *ctx, const struct rpc_in *in,
                          struct rpc_stream *stream, struct err *err)
{
    struct exec_remote *r = ctx;
    struct start s = {.rest = buf_reader_of(in->msg, in->msg_len)};
    struct exec_plan *plan = NULL;
    size_t plan_len = 0, libraries_len = 0;
    if (!atomic_load(&r->is_serving))
        return err_set(err, ERR_CONNECTION_FAILURE, "the node is starting up");
    if (!same_build(r, in->from))
        return err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                       "this node runs a different version of Cairn than the session's node: "
                       "connect to a node with the newer version, or upgrade all nodes");
    s.is_local = in->from == kv_self(r->kv);
    s.hash = buf_take_le64(&s.rest);
    s.plan = buf_take_sized(&s.rest, &plan_len);
    s.plan_len = (uint32_t)plan_len;
    const uint8_t *libraries = buf_take_sized(&s.rest, &libraries_len);
    if (s.rest.bad)
        return err_set(err, ERR_PROTOCOL_VIOLATION, "malformed fragment start from node %u",
                       in->from);
    if (libraries_len && !s.is_local && !has_libraries(libraries, libraries_len))
        return err_set(err, ERR_CONNECTION_FAILURE, "the node has another version of a library");
    if (find_plan(task, core_of(r, task), &s, &plan, err))
        return err->code;
    if (!plan)
        return rpc_stream_send(task, stream, "P", 1, NULL, 0, err);
    exec_plan_ref(plan);
    int rc = serve_instance(task, r, plan, &s, stream, err);
    exec_plan_unref(plan);
    /* The gateway runs the fragments of an unavailable node itself. */
    if (rc && collator_lacks_library(err))
        return err_set(err, ERR_CONNECTION_FAILURE, "the node lacks an ICU library");
    return rc;
}

struct exec_remote *exec_remote_create(struct rpc *rpc, struct kv *kv, uint32_t n_cores,
                                       const struct type_env *types, struct mem_pool *memory,
                                       struct spill_space *spill, struct remote_hooks hooks)
{
    struct exec_remote *r = mem_zalloc(1, sizeof *r + n_cores * sizeof *r->cores);
    r->rpc = rpc;
    r->kv = kv;
    r->n_cores = n_cores;
    r->types = *types;
    r->spill = spill;
    r->hooks = hooks;
    r->shuffles = shuffle_service_create(rpc, n_cores);
    for (uint32_t i = 0; i < n_cores; i++) {
        intmap_init(&r->cores[i].plans);
        intmap_init(&r->cores[i].known);
        r->cores[i].log = cost_log_create();
        r->cores[i].account = mem_pool_account(memory);
    }
    rpc_handle_stream(rpc, METHOD_FRAGMENT, "fragment", serve_fragment, r);
    return r;
}

const struct cost_log *exec_remote_log(struct exec_remote *r, struct task *task)
{
    return core_of(r, task)->log;
}

void exec_remote_serve(struct exec_remote *r)
{
    atomic_store(&r->is_serving, true);
}

void exec_remote_set_node_count(struct exec_remote *r, uint32_t count)
{
    atomic_store(&r->node_count, (uint16_t)count);
}

uint16_t exec_remote_node_count(const struct exec_remote *r)
{
    return r ? atomic_load(&r->node_count) : 0;
}

uint64_t exec_remote_memory(const struct exec_remote *r)
{
    uint64_t bytes = 0;
    for (uint32_t i = 0; i < r->n_cores; i++)
        bytes += r->cores[i].account.used_bytes;
    return bytes;
}

struct shuffle_service *remote_shuffles(struct exec_remote *r)
{
    return r->shuffles;
}

void exec_remote_destroy(struct exec_remote *r)
{
    if (!r)
        return;
    for (uint32_t i = 0; i < r->n_cores; i++) {
        forget_plans(&r->cores[i]);
        intmap_done(&r->cores[i].plans);
        intmap_done(&r->cores[i].known);
        cost_log_destroy(r->cores[i].log);
    }
    shuffle_service_destroy(r->shuffles);
    free(r);
}
