#include "storage/txn/route/read_index_request.h"

#include <stdlib.h>

#include "base/mem.h"
#include "storage/tablet/group_follower.h"
#include "storage/tablet/store_link.h"
#include "storage/txn/entry/txn_read_index.h"
#include "storage/txn/route/txn_route.h"

#define REQUEST_NS (300 * TXN_MS)
#define CATCH_UP_NS (100 * TXN_MS)

struct request {
    struct txn_group *g;
    struct table_list tables;
    uint8_t flags;
    struct read_index response;
    hlc_time snapshot_ts; /* With READ_INDEX_FLOOR, the response raises it to the floor. */
    bool has_caught_up;
};

struct txn_group *read_index_replica(struct kv *kv, uint32_t group)
{
    struct txn_group *g = txn_local_group(kv, group);
    struct store_route route;
    if (!g || store_level(kv->store) < KV_LEVEL_ROUND_TRIPS ||
        !store_route(kv->store, group, &route))
        return NULL;
    for (uint32_t i = 0; i < route.n_replicas; i++)
        if (route.nodes[i] == kv->self)
            return g;
    return NULL;
}

/* Removes the closed timestamps from the end of `body`. */
static bool take_response(struct request *r, struct buf *body)
{
    size_t len = (size_t)r->tables.n * READ_INDEX_TABLE_BYTES + READ_INDEX_GROUP_BYTES;
    len += r->flags & READ_INDEX_FLOOR ? sizeof(hlc_time) : 0;
    if (body->len < len)
        return false;
    body->len -= len;
    struct buf_reader in = buf_reader_of(body->data + body->len, len);
    for (uint32_t i = 0; i < r->tables.n; i++) {
        r->response.table_ts[i] = buf_take_le64(&in);
        r->response.is_leased[i] = buf_take_u8(&in);
    }
    r->response.group_ts = buf_take_le64(&in);
    r->response.index = buf_take_le64(&in);
    hlc_time floor_ts = r->flags & READ_INDEX_FLOOR ? buf_take_le64(&in) : 0;
    r->snapshot_ts = floor_ts > r->snapshot_ts ? floor_ts : r->snapshot_ts;
    return true;
}

static void catch_up(struct task *task, void *arg)
{
    struct request *r = arg;
    uint64_t until_ns = env_mono_ns(task->env) + CATCH_UP_NS;
    r->has_caught_up = group_wait_applied(task, r->g->group, r->response.index, until_ns);
}

/* Waits for the local replica first. Otherwise a replica that lags would lose the use of the
 * timestamps that it already has. */
static void store_response(struct task *task, struct request *r,
                           const struct read_index_start *start)
{
    struct kv *kv = r->g->kv;
    struct core *core = store_group_core(kv->store, group_id(r->g->group));
    if (kv->faults & TXN_FAULT_READ_INDEX_UNAPPLIED)
        r->response.index = 0;
    if (core == task_core(task))
        catch_up(task, r);
    else
        core_call_cancelable(task, core, task->cls, catch_up, r);
    /* A node without a catalog lease must not get data that is newer than its catalog (F9). */
    if (r->has_caught_up && store_has_quorum_since(kv->store, UINT64_MAX))
        closed_store(&r->g->closed, &r->tables, start, &r->response,
                     kv->faults & TXN_FAULT_READ_LEASE_LATE_GRANT);
}

/* Returns whether the response closes the snapshot for all tables. */
static bool closes(const struct request *r, hlc_time snapshot)
{
    for (uint32_t i = 0; i < r->tables.n; i++)
        if (r->response.table_ts[i] < snapshot)
            return false;
    return true;
}

/* `call` supplies the header, and the body of a TXN_OP_OPEN if there is one. */
static int send_request(struct task *task, struct request *r, struct txn_call call,
                        struct txn_result *result, struct err *err)
{
    struct kv *kv = r->g->kv;
    struct read_index_start start = closed_start_request(&r->g->closed, read_index_clock_us(kv));
    bool opens = r->flags & READ_INDEX_OPENS;
    struct buf body = {0};
    buf_put_u8(&body, r->flags);
    buf_put_le64(&body, start.index);
    buf_put_u8(&body, (uint8_t)r->tables.n);
    for (uint32_t i = 0; i < r->tables.n; i++)
        buf_put_le64(&body, r->tables.ids[i]);
    buf_put(&body, call.body, call.body_len);
    call.op = TXN_OP_READ_INDEX;
    call.body = body.data;
    call.body_len = body.len;
    /* A local leader is asked only once, so that a stale read does not wait for its lease. */
    int code = r->g->leading && !opens ? txn_ask_local(task, kv, r->g, &call, result, err)
                                       : txn_send(task, kv, &call, true, result, err);
    buf_done(&body);
    if (code || result->status != TXN_OK)
        return code;
    if (!take_response(r, &result->body))
        return err_set(err, ERR_PROTOCOL_VIOLATION, "read index response is malformed");
    if (r->flags & READ_INDEX_FLOOR)
        result->clock = r->snapshot_ts;
    if (!opens || closes(r, result->clock))
        store_response(task, r, &start);
    if (!r->has_caught_up)
        closed_pause_requests(&r->g->closed, &r->tables, read_index_clock_us(kv));
    return 0;
}

int read_index_open(struct task *task, struct txn_group *g, const struct table_list *tables,
                    hlc_time wanted_ts, const struct txn_call *open, struct txn_result *result,
                    struct err *err)
{
    struct request r = {.g = g,
                        .tables = *tables,
                        .flags = READ_INDEX_OPENS | (wanted_ts ? READ_INDEX_FLOOR : 0),
                        .snapshot_ts = wanted_ts};
    return send_request(task, &r, *open, result, err);
}

static void try_request(struct task *task, struct request *r)
{
    struct kv *kv = r->g->kv;
    struct txn_result result = {0};
    struct err err;
    struct txn_call call = {.group = group_id(r->g->group),
                            .txn = {.gateway = kv->self, .boot_epoch = kv->boot_epoch},
                            .deadline_ns = env_mono_ns(kv->env) + REQUEST_NS};
    call.deadline_ns += 3 * store_round_trip_us_max(kv->store) * 1000;
    err_clear(&err);
    (void)!send_request(task, r, call, &result, &err);
    buf_done(&result.body);
}

void read_index_request(struct task *task, struct txn_group *g, const struct table_list *tables)
{
    try_request(task, &(struct request){.g = g, .tables = *tables});
}

static void run_refresh(struct task *task, void *arg)
{
    struct txn_group *g = arg;
    try_request(task, &(struct request){.g = g});
    atomic_store(&g->closed.is_refreshing, false);
    txn_background_done(g->kv);
}

void read_index_refresh(struct txn_group *g)
{
    if (!atomic_load(&g->kv->stopping) && !atomic_exchange(&g->closed.is_refreshing, true))
        txn_background(g->kv, core_running(), "kv_read_index", run_refresh, g);
}

static void run_lease_request(struct task *task, void *arg)
{
    struct request r = *(struct request *)arg;
    free(arg);
    try_request(task, &r);
    txn_background_done(r.g->kv);
}

void read_index_request_leases(struct txn_group *g, const struct table_list *tables)
{
    if (atomic_load(&g->kv->stopping))
        return;
    struct request *r = mem_alloc(sizeof *r);
    *r = (struct request){.g = g, .tables = *tables, .flags = READ_INDEX_LEASES};
    txn_background(g->kv, core_running(), "kv_read_lease", run_lease_request, r);
}

hlc_time read_index_maintain(struct kv_core *core)
{
    struct kv *kv = core->kv;
    hlc_time oldest_read = HLC_MAX;
    uint32_t n_groups = store_group_count(kv->store);
    for (uint32_t id = 1; id <= n_groups; id++) {
        struct txn_group *g = txn_local_group(kv, id);
        if (g && store_group_core(kv->store, id) == core->core &&
            closed_maintain_stale(&g->closed, read_index_clock_us(kv), &oldest_read) &&
            read_index_replica(kv, id))
            read_index_refresh(g);
    }
    return oldest_read;
}
