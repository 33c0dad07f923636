#include "storage/txn/route/read_index_request.h"

#include <stdlib.h>

#include "base/mem.h"
#include "storage/tablet/group_follower.h"
#include "storage/tablet/store_link.h"
#include "storage/tablet/store_regions.h"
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
    if (!g || !store_route(kv->store, group, &route))
        return NULL;
    for (uint32_t i = 0; i < route.n_replicas; i++)
        if (route.nodes[i] == kv->self)
            return g;
    return node_set_has(store_group_readers(kv->store, group), kv->self) ? g : NULL;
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
    r->response.is_for_references = r->flags & READ_INDEX_REFERENCES;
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

    /* A statement waits for its replica only if that can then serve its snapshot. */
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

static void request_leases(struct txn_group *g, const struct table_list *tables, uint8_t flags)
{
    if (atomic_load(&g->kv->stopping))
        return;
    struct request *r = mem_alloc(sizeof *r);
    *r = (struct request){.g = g, .tables = *tables, .flags = READ_INDEX_LEASES | flags};
    txn_background(g->kv, core_running(), "kv_read_lease", run_lease_request, r);
}

hlc_time read_index_use_leases(struct txn_group *g, const struct table_list *tables)
{
    struct table_list wanted;
    struct store_route route = {0};
    store_route(g->kv->store, group_id(g->group), &route);
    hlc_time ts = closed_use_leases(&g->closed, tables, read_index_clock_us(g->kv),
                                    store_round_trip_us(g->kv->store, route.leader_node), &wanted);
    if (wanted.n)
        request_leases(g, &wanted, 0);
    return ts;
}

hlc_time read_index_find_stale(struct txn_group *g, uint64_t bound_us)
{
    struct kv *kv = g->kv;
    uint64_t age_us;
    hlc_time ts = closed_use_stale(&g->closed, bound_us, read_index_clock_us(kv), &age_us);

    /* The timestamp is older than its request if a commit was in progress. The age of the request
     * matters if the hybrid logical clock is ahead of the wall clock, and so does not advance. */
    uint64_t now_us = hlc_micros(hlc_now(kv->hlc));
    if (now_us > hlc_micros(ts) + age_us)
        age_us = now_us - hlc_micros(ts);
    if (kv->faults & TXN_FAULT_STALENESS_UNBOUNDED && ts)
        return ts;

    /* An early refresh keeps later statements within the bound. */
    if (age_us > bound_us / 2)
        read_index_refresh(g);
    return age_us <= bound_us ? ts : 0;
}

/* Asks for the leases of the group's reference tables that are missing or have used a third of
 * their time (F11). */
static void renew_references(struct txn_group *g)
{
    struct buf ids = {0};
    struct table_list due = {0};
    uint64_t now_us = read_index_clock_us(g->kv);
    reference_set_list(&g->kv->references, group_id(g->group), &ids);
    for (size_t at = 0; at < ids.len; at += sizeof(uint64_t)) {
        uint64_t id;
        memcpy(&id, ids.data + at, sizeof id);
        if (!closed_find_reference(&g->closed, id, now_us + (uint64_t)REFERENCE_LEASE_US / 3 * 2))
            due.ids[due.n++] = id;
        if (due.n == TABLE_LIST_MAX || (due.n && at + sizeof id == ids.len)) {
            request_leases(g, &due, READ_INDEX_REFERENCES);
            due.n = 0;
        }
    }
    buf_done(&ids);
}

hlc_time read_index_maintain(struct kv_core *core)
{
    struct kv *kv = core->kv;
    hlc_time oldest_read = HLC_MAX;
    uint32_t n_groups = store_group_count(kv->store);
    for (uint32_t id = 1; id <= n_groups; id++) {
        struct txn_group *g = txn_local_group(kv, id);
        if (!g || store_group_core(kv->store, id) != core->core)
            continue;
        if (closed_maintain_stale(&g->closed, read_index_clock_us(kv), &oldest_read) &&
            read_index_replica(kv, id))
            read_index_refresh(g);

        closed_expire_references(&g->closed, read_index_clock_us(kv));
        if (kv->references.is_used && !g->leading && read_index_replica(kv, id))
            renew_references(g);
    }
    return oldest_read;
}
