/* group_digest.c: the client and server sides of replica checksum requests. */
#include "storage/tablet/group_digest.h"

#include "base/config/optimization.h"
#include "base/hash.h"
#include "storage/kv_schema.h"
#include "storage/lsm/transfer/lsm_history.h"
#include "storage/tablet/group_int.h"
#include "storage/tablet/group_vacuum.h"

enum { DIGEST_VERSION = 1, CATCH_UP_MS = 20000 };
enum request_kind { REQUEST_APPLIED = 1, REQUEST_ROWS, REQUEST_REFETCH, REQUEST_MAINTAIN };

/* ---- client side ---- */

static struct buf begin_request(const struct replica_address *at, enum request_kind kind)
{
    struct buf request = {0};
    buf_put_u8(&request, DIGEST_VERSION);
    buf_put_u8(&request, (uint8_t)kind);
    buf_put_le32(&request, at->group);
    buf_put_le64(&request, at->storage);
    buf_put_le16(&request, at->shard);
    return request;
}

static int send_request(struct task *task, struct store *store, uint32_t node,
                        struct buf *take_request, struct rpc_reply *reply, struct err *err)
{
    struct rpc_call call = {.to = node,
                            .method = STORE_METHOD_DIGEST,
                            .cls = RPC_BULK,
                            .msg = take_request->data,
                            .msg_len = take_request->len,
                            .timeout_ns = RPC_NO_TIMEOUT};
    int rc = rpc_call(task, store->rpc, &call, reply, err);
    buf_done(take_request);
    if (rc == ERR_FEATURE_NOT_SUPPORTED)
        return err_set(err, rc, "node %u runs an older version, which cannot compare replicas",
                       node);
    return rc;
}

static int fail_malformed(struct err *err)
{
    return err_set(err, ERR_PROTOCOL_VIOLATION, "malformed message about a replica's checksum");
}

int replica_applied_index(struct task *task, struct store *store, const struct replica_address *at,
                          uint64_t *index, struct err *err)
{
    struct buf request = begin_request(at, REQUEST_APPLIED);
    struct rpc_reply reply;
    if (send_request(task, store, at->node, &request, &reply, err))
        return err->code;
    struct buf_reader in = buf_reader_of(reply.msg, reply.msg_len);
    *index = buf_take_le64(&in);
    rpc_reply_done(&reply);
    return in.bad ? fail_malformed(err) : 0;
}

int replica_digest(struct task *task, struct store *store, const struct replica_address *at,
                   uint64_t index, hlc_time ts, struct replica_digest *out, struct err *err)
{
    struct replica_digest sum = {0};
    struct buf after = {0};
    int rc = 0;
    for (bool is_last = false; !rc && !is_last;) {
        struct buf request = begin_request(at, REQUEST_ROWS);
        struct rpc_reply reply;
        size_t key_len = 0;
        buf_put_le64(&request, index);
        buf_put_le64(&request, ts);
        buf_put_sized(&request, after.data, after.len);
        if (at->span.start_len || at->span.end) {
            buf_put_sized(&request, at->span.start, at->span.start_len);
            buf_put_sized(&request, at->span.end, at->span.end ? at->span.end_len : 0);
        }
        if ((rc = send_request(task, store, at->node, &request, &reply, err)))
            break;
        struct buf_reader in = buf_reader_of(reply.msg, reply.msg_len);
        sum.row_count += buf_take_le64(&in);
        sum.checksum += buf_take_le64(&in);
        is_last = buf_take_u8(&in);
        const uint8_t *key = buf_take_sized(&in, &key_len);
        buf_reset(&after);
        if (in.bad || (!is_last && !key_len))
            rc = fail_malformed(err);
        else
            buf_put(&after, key, key_len);
        rpc_reply_done(&reply);
    }
    buf_done(&after);
    if (!rc)
        *out = sum;
    return rc;
}

int replica_refetch(struct task *task, struct store *store, const struct replica_address *at,
                    uint32_t source, struct err *err)
{
    struct buf request = begin_request(at, REQUEST_REFETCH);
    struct rpc_reply reply;
    buf_put_le32(&request, source);
    if (send_request(task, store, at->node, &request, &reply, err))
        return err->code;
    rpc_reply_done(&reply);
    return 0;
}

int replica_maintain(struct task *task, struct store *store, const struct replica_address *at,
                     uint64_t index, hlc_time ts, enum kv_maintenance work, struct err *err)
{
    struct buf request = begin_request(at, REQUEST_MAINTAIN);
    struct rpc_reply reply;
    buf_put_le64(&request, index);
    buf_put_le64(&request, ts);
    buf_put_u8(&request, (uint8_t)work);
    if (send_request(task, store, at->node, &request, &reply, err))
        return err->code;
    rpc_reply_done(&reply);
    return 0;
}

/* ---- server side ---- */

struct digest_request {
    struct group *group;
    struct tablet_id id;
    uint8_t kind;
    struct buf_reader in; /* The part of the request that follows the common header. */
    struct buf *answer;
    struct err *err;
    int rc;
};

static uint64_t hash_value(const struct datum *value, uint64_t seed)
{
    if (value->null)
        return hash_u64(0, seed);
    if (value->kind == PHYS_BYTES)
        return hash_bytes(view_data(&value->u.bytes), value->u.bytes.len, seed + 1);
    return hash_bytes(&value->u, phys_width[value->kind], seed + 1);
}

/* Adds the rows of a page to the row count and checksum in `sum`, and stores the last row in
 * `last`. */
static int add_page(struct task *task, const struct kv_schema *schema, const struct buf *page,
                    struct replica_digest *sum, struct history_version *last, struct err *err)
{
    struct buf_reader in = buf_reader_of(page->data, page->len);
    struct arena arena;
    struct history_version v;
    int rc = 0;
    arena_init(&arena, NULL);
    struct datum *values = arena_array(&arena, struct datum, schema->n_columns);
    while (!rc && history_take(&in, &v)) {
        uint64_t hash = hash_bytes(v.key, v.key_len, 0);
        if (!kv_schema_row_decode(schema, v.key, (uint32_t)v.key_len, v.row, (uint32_t)v.row_len,
                                  values, &arena))
            rc = err_set(err, ERR_DATA_CORRUPTED, "a row does not match the columns of its tablet");
        for (uint32_t c = 0; !rc && c < schema->n_columns; c++)
            hash = hash_value(&values[c], hash);
        sum->row_count++;
        sum->checksum += hash;
        *last = v;
        task_tick(task, schema->n_columns);
    }
    arena_done(&arena);
    return rc;
}

static int sum_rows(struct task *task, struct digest_request *s, struct lsm *lsm,
                    const struct history_range *range, struct err *err)
{
    struct arena arena;
    arena_init(&arena, NULL);
    const struct kv_schema *schema =
        kv_schema_copy(group_tablet_schema(s->group, s->id.storage, s->id.shard), &arena);
    struct lsm_snapshot *snapshot = lsm_snapshot_take(lsm);
    struct buf page = {.task = task};
    struct replica_digest sum = {0};
    struct history_version last = {0};
    bool is_last = false;
    int rc = lsm_history_read(task, snapshot, range, (size_t)OPTIMIZATION(replica_digest_bytes),
                              &page, &is_last, err);
    lsm_snapshot_release(snapshot);
    if (!rc)
        rc = add_page(task, schema, &page, &sum, &last, err);
    buf_put_le64(s->answer, sum.row_count);
    buf_put_le64(s->answer, sum.checksum);
    buf_put_u8(s->answer, is_last);
    buf_put_sized(s->answer, last.key, last.key_len);
    buf_done(&page);
    arena_done(&arena);
    return rc;
}

static void take_span(struct buf_reader *in, struct history_range *range)
{
    size_t start_len = 0;
    const uint8_t *start = buf_take_sized(in, &start_len);
    const uint8_t *end = buf_take_sized(in, &range->end_len);
    range->end = range->end_len ? end : NULL;
    if (range->after_len)
        return;

    range->after = start;
    range->after_len = start_len;
    range->after_ts = HLC_MAX;
}

/* The replicas trim other keys at different times, so those cannot be compared. */
static bool keeps_keys(const struct digest_request *s, const struct history_range *range)
{
    /* Files that are ahead of the state store may have been trimmed further. */
    const struct lsm *lsm = group_tablet_find(s->group, s->id)->lsm;
    const struct group_large_command *large = &s->group->large;
    if (lsm_flushed(lsm) > (large->is_running ? large->entry->index : s->group->applied.complete))
        return false;

    const struct group_machine_ops *machine = s->group->store->config.machine;
    const struct kv_span *spans = NULL;
    uint32_t count = 0;
    struct arena arena;
    arena_init(&arena, NULL);
    bool keeps = !machine->kept_spans ||
                 !machine->kept_spans(s->group, s->id.storage, s->id.shard, &arena, &spans, &count);

    const uint8_t *from = range->after;
    size_t from_len = range->after_len;
    for (uint32_t i = 0; !keeps && i < count; i++) {
        const struct kv_span *kept = &spans[i];
        if (key_compare(kept->start, kept->start_len, from, from_len) > 0)
            break;
        if (kept->end && key_compare(kept->end, kept->end_len, from, from_len) <= 0)
            continue;
        from = kept->end;
        from_len = kept->end_len;
        keeps =
            !from || (range->end && key_compare(from, from_len, range->end, range->end_len) >= 0);
    }
    arena_done(&arena);
    return keeps;
}

static int serve_rows(struct task *task, struct digest_request *s, struct err *err)
{
    struct group *group = s->group;
    uint64_t index = buf_take_le64(&s->in);
    struct history_range range = {.ts = buf_take_le64(&s->in)};
    range.floor = range.ts;
    range.after = buf_take_sized(&s->in, &range.after_len);
    if (buf_reader_left(&s->in))
        take_span(&s->in, &range);
    if (s->in.bad || !range.ts)
        return fail_malformed(err);
    mono_ns until = env_mono_ns(group->store->env) + CATCH_UP_MS * UINT64_C(1000000);
    while ((group->applied.complete < index || group->snapshot.is_installing) && !group->stopped &&
           wait_queue_wait(task, &group->changed, until) == PARK_WOKEN)
        ;
    struct group_tablet *tablet = group_tablet_find(group, s->id);
    if (group->stopped || group->snapshot.is_installing || group->applied.complete < index)
        return err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE, "the replica is behind");
    if (!tablet || !keeps_keys(s, &range))
        return err_set(err, ERR_UNDEFINED_OBJECT, "the replica does not have the tablet");

    struct time_ranges gaps;
    group_storage_gaps(group, s->id.storage, &gaps);
    if (range.ts < group_storage_gc_threshold(group, s->id.storage) ||
        time_ranges_overlap(&gaps, range.ts, range.ts))
        return err_set(err, ERR_SNAPSHOT_TOO_OLD, "snapshot too old");
    group_tablet_use(tablet);
    int rc = sum_rows(task, s, tablet->lsm, &range, err);
    group_tablet_unuse(tablet);
    return rc;
}

static int serve_maintain(struct task *task, struct digest_request *s, struct err *err)
{
    uint64_t index = buf_take_le64(&s->in);
    hlc_time ts = buf_take_le64(&s->in);
    uint8_t work = buf_take_u8(&s->in);
    if (s->in.bad || work > KV_MAINTAIN_REWRITE)
        return fail_malformed(err);
    return group_vacuum_tablet(task, s->group, s->id, index, ts, (enum kv_maintenance)work, err);
}

/* Executes a decoded request. Runs on the core that owns the Raft group. */
static void serve(struct task *task, void *arg)
{
    struct digest_request *s = arg;
    s->group->busy++;
    if (s->kind == REQUEST_APPLIED) {
        buf_put_le64(s->answer, s->group->applied.complete);
    } else if (s->kind == REQUEST_ROWS) {
        s->rc = serve_rows(task, s, s->err);
    } else if (s->kind == REQUEST_MAINTAIN) {
        s->rc = serve_maintain(task, s, s->err);
    } else {
        uint32_t source = buf_take_le32(&s->in);
        s->rc = s->in.bad || s->kind != REQUEST_REFETCH
                    ? fail_malformed(s->err)
                    : group_tablet_refetch(task, s->group, s->id, source, s->err);
    }
    group_spawned_end(s->group);
}

int group_on_digest(struct task *task, void *ctx, const struct rpc_in *in, struct rpc_out *out,
                    struct err *err)
{
    struct store_port *port = ctx;
    struct store *store = atomic_load(&port->store);
    if (!store)
        return err_set(err, ERR_CANNOT_CONNECT_NOW, "the store is not open");
    struct digest_request s = {
        .in = buf_reader_of(in->msg, in->msg_len), .answer = &out->msg, .err = err};
    uint8_t version = buf_take_u8(&s.in);
    s.kind = buf_take_u8(&s.in);
    uint32_t id = buf_take_le32(&s.in);
    s.id.storage = buf_take_le64(&s.in);
    s.id.shard = buf_take_le16(&s.in);
    if (s.in.bad || version != DIGEST_VERSION)
        return fail_malformed(err);
    const struct store_route_entry *route = store_find(store, id);
    if (!route)
        return err_set(err, ERR_UNDEFINED_OBJECT, "group %u has no replica on this node", id);
    s.group = route->group;
    struct core *core = store->runtime->cores[route->core];
    if (s.kind == REQUEST_MAINTAIN)
        core_call_cancelable(task, core, TASK_BACKGROUND, serve, &s);
    else
        core_call(task, core, TASK_BACKGROUND, serve, &s);
    return s.rc;
}
