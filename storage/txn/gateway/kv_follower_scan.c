/* kv_follower_scan.c: reads a shard from the local replica if the snapshot is closed there
 * (transactions.md, F2 to F4). */
#include "base/config/optimization.h"
#include "base/metric.h"
#include "base/runtime/fan_out.h"
#include "storage/kv_commit_ticket.h"
#include "storage/kv_range_stats.h"
#include "storage/tablet/store_requests.h"
#include "storage/txn/gateway/kv_follower_int.h"
#include "storage/txn/gateway/kv_pieces.h"
#include "storage/txn/route/nearest_replica.h"

/* A snapshot asks for a read index after two remote scans in a group, and again after every eight
 * more if that was in vain. */
enum { SCANS_BEFORE_REQUEST = 2, SCANS_BETWEEN_REQUESTS = 8 };

/* Another group may have raised the snapshot above commits that followed the loss of the
 * transaction's locks in the stream's group. Only the leader would notice that (L3). */
static bool needs_lock_check(const struct kv_stream *s)
{
    const struct kv_txn *txn = s->scan->txn;
    const struct kv_read *read = &s->scan->read;
    bool may_be_raised = read->isolation == KV_READ_COMMITTED && read->n_opened > 1;
    bool is_checked = txn->follower.is_below_lock_checks && read->read_ts <= txn->snapshot.read_ts;
    return may_be_raised && !is_checked && kv_read_hold(read, s->group);
}

/* Returns whether a replica may serve the stream once its snapshot is closed. */
static bool may_leave_leader(const struct kv_stream *s)
{
    const struct kv_scan *scan = s->scan;
    const struct kv_schema *schema = s->spec.schema;

    /* Only the leader has locks and uncommitted rows, and can restart a read. */
    bool takes_locks = scan->spec->lock || scan->read.isolation == KV_SERIALIZABLE;
    struct kv_read read = kv_stream_read(s);
    if (takes_locks || read.omits_committed || !kv_read_is_opened(&read, s->group))
        return false;

    /* A fragment does not know which tables its transaction has written. */
    if (!scan->txn)
        return !scan->read.has_writes && schema->home >= PLACE_SYSTEM_STORAGES;

    if (kv_follower_may_read(scan->txn, schema) && !needs_lock_check(s))
        return true;
    return kv_reference_may_read(scan->txn, schema, s->group);
}

/* Returns the local replica if the stream may be read there once its snapshot is closed. */
static struct txn_group *find_replica(const struct kv_stream *s)
{
    struct txn_group *g = txn_local_group(s->scan->kv, s->group);
    if (s->lease_ts)
        return g;
    if (!g || (g->leading && s->scan->read.read_ts > atomic_load(&g->closed.newest)))
        return NULL;
    return may_leave_leader(s) ? g : NULL;
}

node_id kv_stream_find_nearest(const struct kv_stream *s)
{
    const struct kv_scan *scan = s->scan;
    bool is_expected = (scan->txn && scan->read.read_ts == scan->txn->follower.closed_ts) ||
                       reference_set_has(&scan->kv->references, s->group, s->spec.schema->home);
    return is_expected && may_leave_leader(s) ? nearest_replica_find(scan->kv, s->group) : 0;
}

static bool is_closed(struct txn_group *g, const struct kv_stream *s)
{
    uint64_t index;
    return s->lease_ts ||
           closed_covers(&g->closed, s->spec.schema->home, s->scan->read.read_ts, &index);
}

/* Counts a scan that has to go to the leader, and returns whether to ask for a read index. */
static bool count_remote_scan(struct txn_group *g, const struct kv_stream *s)
{
    struct kv_txn *txn = s->scan->txn;
    if (!txn || g->leading || !OPTIMIZATION(follower_reads))
        return false;

    if (txn->follower.counted_ts != s->scan->read.read_ts) {
        txn->follower.counted_ts = s->scan->read.read_ts;
        memset(txn->follower.remote_scans, 0, sizeof txn->follower.remote_scans);
    }

    uint8_t earlier = txn->follower.remote_scans[s->group % sizeof txn->follower.remote_scans]++;
    uint8_t due = OPTIMIZATION_IS_FORCED(follower_reads) ? 0 : SCANS_BEFORE_REQUEST;
    return earlier % SCANS_BETWEEN_REQUESTS == due && read_index_replica(g->kv, s->group);
}

bool kv_stream_prefers_follower(struct kv_stream *s)
{
    struct txn_group *g = find_replica(s);
    if (!g || is_closed(g, s))
        return g != NULL;

    /* The streams of a scan run in parallel, so none of them waits for a read index. */
    if (count_remote_scan(g, s))
        read_index_refresh(g);
    return false;
}

static bool is_hot(const struct kv_scan *scan)
{
    return scan->spec->n_spans && scan->spec->spans->is_hot;
}

/* Returns whether the scan is a fragment's share of a split table. This node has got that share
 * because it has the replicas (kv_readers.h). */
static bool is_range_share(const struct kv_scan *scan)
{
    const struct kv_schema *schema = scan->spec->schema;
    return scan->spec->shards && schema->n_shards == 1 &&
           kv_range_count(scan->kv, &(struct kv_range){schema->id}) > 1;
}

/* Returns whether the scan is likely to return so many rows that it should wait for read indexes
 * instead of fetching the rows from the leaders. */
static bool is_large(const struct kv_scan *scan)
{
    const struct kv_scan_spec *spec = scan->spec;
    const struct kv_span *first = scan->streams[0].spans;
    uint64_t rows;
    uint64_t bytes;
    if (spec->limit_hint)
        return false;
    if (is_hot(scan) || is_range_share(scan) || spec->n_spans >= OPTIMIZATION(follower_scan_spans))
        return true;

    bool is_range_of_one_shard = scan->n_streams == 1 && (first->start_len || first->end);
    if (first->point || is_range_of_one_shard)
        return false;

    kv_size_est(scan->kv, spec->schema, &rows, &bytes);
    return rows >= (uint64_t)OPTIMIZATION(follower_scan_rows);
}

struct index_requests {
    struct table_list tables;
    struct txn_group **replicas;
    uint32_t count;
};

static int request_index(struct task *task, void *arg, uint32_t i, struct err *err)
{
    struct index_requests *r = arg;
    read_index_request(task, r->replicas[i], &r->tables);
    return 0;
}

static bool is_listed(const struct index_requests *r, const struct txn_group *g)
{
    for (uint32_t i = 0; i < r->count; i++)
        if (r->replicas[i] == g)
            return true;
    return false;
}

int kv_scan_request_read_indexes(struct task *task, struct kv_scan *scan, struct err *err)
{
    if (!scan->n_streams || !OPTIMIZATION(follower_reads) || kv_is_temp(scan->spec->schema->id))
        return 0;

    struct index_requests r = {.tables = {.n = 1, .ids = {scan->spec->schema->home}}};
    /* Hot spans are much cheaper to read here, so a commit that has paused the table's requests
     * must not stop theirs. Only these requests name the index, and they pause it if the replica
     * lags. */
    struct table_list pausing = r.tables;
    if (is_hot(scan)) {
        pausing.ids[0] = scan->spec->schema->id;
        table_list_add(&r.tables, pausing.ids[0]);
    }

    for (const struct kv_stream *s = kv_scan_first_leaf(scan); s; s = kv_scan_next_leaf(s)) {
        struct txn_group *g = s->is_combined || s->opened ? NULL : find_replica(s);
        if (!g || g->leading || is_listed(&r, g) || is_closed(g, s))
            continue;

        /* The size is estimated only once a stream could use a read index. */
        if (!r.replicas && scan->txn && !is_large(scan))
            return 0;
        if (!r.replicas)
            r.replicas = arena_array(&scan->arena, struct txn_group *, kv_scan_count_leaves(scan));

        /* Fetching a whole share costs far more than a request that may be in vain. */
        bool is_paused = closed_is_paused(&g->closed, &pausing, read_index_clock_us(scan->kv)) &&
                         !is_range_share(scan);
        if (read_index_replica(scan->kv, s->group) && !is_paused)
            r.replicas[r.count++] = g;
    }

    return r.count ? fan_out(task, "kv_read_index", r.count, request_index, &r, err) : 0;
}

struct follower_open {
    struct kv_stream *stream;
    struct txn_group *g;
    struct err err;
    int code;
};

static void run_open(struct task *task, void *arg)
{
    struct follower_open *o = arg;
    struct kv_stream *s = o->stream;
    struct kv_read read = kv_stream_read(s);
    if (s->lease_ts) {
        read.read_ts = s->lease_ts;
        read.opened = &s->group;
        read.n_opened = 1;
        read.n_pending = 0;
    }
    o->code = txn_scan_open_closed(task, o->g, &read, &s->spec, &s->local, &o->err);
}

int kv_stream_open_follower(struct task *task, struct kv_stream *s, struct err *err)
{
    struct kv *kv = s->scan->kv;
    struct txn_group *replica = find_replica(s);
    if (!replica)
        return 0;
    struct follower_open o = {.stream = s, .g = replica};

    /* Repeated scans at one snapshot repay the round trip for a read index. */
    struct table_list tables = {.n = 1, .ids = {s->spec.schema->home}};
    if (!is_closed(o.g, s) && count_remote_scan(o.g, s) &&
        !closed_is_paused(&o.g->closed, &tables, read_index_clock_us(kv)))
        read_index_request(task, o.g, &tables);
    if (!is_closed(o.g, s))
        return 0;

    struct core *core = store_group_core(kv->store, s->group);
    err_clear(&o.err);
    if (core == task_core(task))
        run_open(task, &o);
    else
        core_call_cancelable(task, core, task->cls, run_open, &o);

    /* The leader serves the rows of a file that is unreadable here. */
    if (o.code && !lsm_is_unreadable(o.code)) {
        if (err)
            *err = o.err;
        return o.code;
    }
    if (!s->local)
        return 0;

    if (!(s->scan->read.txn.number & KV_TXN_FOR_OTHER_NODE))
        store_count_request(kv->store, s->group);
    if (!o.g->leading)
        metric_add(task_core(task)->metrics, METRIC_sql_follower_reads, 1);
    return 0;
}
