/* range_files.c: pins, sends and receives the files of a move. */
#include "storage/tablet/range_files.h"

#include "base/encoding/key.h"
#include "storage/lsm/lsm_pending.h"
#include "storage/lsm/lsm_span_rows.h"
#include "storage/lsm/transfer/lsm_history.h"
#include "storage/tablet/group_follower.h"
#include "storage/tablet/group_int.h"

enum { VERSION_FILES = 1, VERSION_ROWS = 2, PROGRESS_WAIT_NS = 200000000 };
enum { ROWS_BYTES_MAX = 32 << 20, PIECE_BYTES = 256 << 10 };

static int fail_malformed(struct err *err)
{
    return err_set(err, ERR_PROTOCOL_VIOLATION, "malformed message about the files of a range");
}

static int fail_unavailable(const struct range_files_request *request, struct err *err)
{
    return err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
                   "the replica of group %u does not have the rows of entry %llu", request->group,
                   (unsigned long long)request->index);
}

void range_files_put_spans(struct buf *out, struct lsm_spans spans)
{
    buf_put_le32(out, spans.count);
    for (const struct kv_span *span = spans.items; span < spans.items + spans.count; span++) {
        buf_put_sized(out, span->start, span->start_len);
        buf_put_sized(out, span->end, span->end ? span->end_len : 0);
    }
}

/* Returns whether `span` is not empty, and lies behind `previous`, which may be NULL. */
static bool is_in_order(const struct kv_span *previous, const struct kv_span *span)
{
    if (span->end && key_compare(span->start, span->start_len, span->end, span->end_len) >= 0)
        return false;
    return !previous || (previous->end && key_compare(previous->end, previous->end_len, span->start,
                                                      span->start_len) <= 0);
}

struct lsm_spans range_files_take_spans(struct buf_reader *in, struct arena *arena)
{
    uint32_t count = buf_take_le32(in);
    in->bad |= count > buf_reader_left(in);
    if (in->bad)
        return (struct lsm_spans){0};

    struct kv_span *spans = arena_array(arena, struct kv_span, count + 1);
    for (uint32_t i = 0; i < count; i++) {
        size_t start_len = 0, end_len = 0;
        const uint8_t *start = buf_take_sized(in, &start_len);
        const uint8_t *end = buf_take_sized(in, &end_len);
        spans[i] =
            (struct kv_span){start, end_len ? end : NULL, (uint32_t)start_len, (uint32_t)end_len};
        in->bad = in->bad || !is_in_order(i ? &spans[i - 1] : NULL, &spans[i]);
    }
    return (struct lsm_spans){spans, count};
}

/* ---- pinning ---- */

struct pin_call {
    struct store *store;
    const struct store_route_entry *route;
    const struct range_files_request *request;
    mono_ns until_ns;
    struct sent_tablet *out;
    struct buf *rows;
    struct err *err;
    int code;
};

/* Returns the entry from which on the state store tells whether the tree has the requested rows. */
static raft_index find_needed_index(const struct group *group,
                                    const struct range_files_request *request)
{
    const struct group_tablet *tablet = group_tablet_find(group, request->id);
    raft_index flushed = tablet && request->spans.count ? lsm_flushed(tablet->lsm) : 0;

    /* Files that are ahead may be trimmed. A running adoption trims no kept keys, and may itself be
     * waiting for the requester. */
    bool may_be_trimmed = flushed > request->index && flushed != group->adoption_index &&
                          !store_has_bug(group->store, STORE_BUG_SOURCE_AHEAD);
    return may_be_trimmed ? flushed : request->index;
}

static bool is_releasing(const struct group *group, raft_index index)
{
    const struct group_machine_ops *machine = group->store->config.machine;
    return (machine->is_releasing && machine->is_releasing(group, index)) ||
           store_has_bug(group->store, STORE_BUG_SOURCE_FORGOTTEN);
}

static bool may_supply(const struct group *group, const struct range_files_request *request)
{
    if (!group_has_applied(group, find_needed_index(group, request)) || group_is_obsolete(group))
        return false;
    return !request->spans.count || is_releasing(group, request->index);
}

static bool has_forgotten(const struct group *group, const struct range_files_request *request)
{
    /* A node that has gone on alone may have lost the entry. */
    bool is_current = group_has_applied(group, request->index) ||
                      (store_is_alone(group->store) && group_is_leader(group));
    return request->spans.count && is_current && !group_is_obsolete(group) &&
           !is_releasing(group, request->index);
}

static void await_entry(struct task *task, struct group *group, const struct pin_call *call)
{
    struct store *store = group->store;
    bool is_expected =
        store_route_has(group->route, store->node) && env_mono_ns(store->env) < call->until_ns;
    while (is_expected && !group->stopped && !atomic_load(&store->stopping)) {
        raft_index applied = group->applied.index;
        if (group_wait_applied(task, group, find_needed_index(group, call->request),
                               env_mono_ns(store->env) + PROGRESS_WAIT_NS))
            return;
        is_expected = group->applied.index > applied || env_mono_ns(store->env) < call->until_ns;
    }
}

static int pin_flushed(struct task *task, const struct group *group,
                       const struct group_tablet *tablet, const struct pin_call *call)
{
    struct lsm *lsm = tablet->lsm;

    /* The released keys have not been written since their entry. */
    const struct range_files_request *request = call->request;
    raft_index index = request->spans.count ? request->index : group->applied.complete;
    raft_index unflushed = lsm_unflushed_from(lsm);
    bool needs_flush = request->spans.count ? lsm_span_rows_need_flush(request->spans, lsm) ||
                                                  lsm_pending_find_last(lsm, index)
                                            : unflushed && unflushed <= index;
    if (needs_flush && lsm_flush(task, lsm, call->err))
        return call->err->code;

    if (!tablet->dropped)
        tablet_pin(lsm, index, call->out);
    return 0;
}

static int pin_with_rows(struct task *task, struct lsm *lsm, const struct pin_call *call)
{
    bool is_shared = call->request->supply == RANGE_SUPPLY_SHARED;
    call->out->id = lsm_id(lsm);
    call->out->files = lsm_snapshot_take(lsm);
    return lsm_history_read_spans(task, call->out->files, call->request->spans, is_shared,
                                  is_shared ? SIZE_MAX : ROWS_BYTES_MAX, call->rows, call->err);
}

static int pin_files(struct task *task, struct group *group, const struct pin_call *call)
{
    const struct range_files_request *request = call->request;
    struct err *err = call->err;
    if (has_forgotten(group, request))
        return err_set(err, ERR_SNAPSHOT_TOO_OLD, "group %u no longer has the rows of entry %llu",
                       group->id, (unsigned long long)request->index);
    if (!may_supply(group, request))
        return fail_unavailable(request, err);
    struct group_tablet *tablet = group_tablet_find(group, request->id);
    if (!tablet)
        return 0;

    group_tablet_use(tablet);
    int code = request->supply == RANGE_SUPPLY_FILES ? pin_flushed(task, group, tablet, call)
                                                     : pin_with_rows(task, tablet->lsm, call);

    /* Both wait. Keys that the group has forgotten meanwhile may be trimmed, or written again. */
    if (!code && (tablet->dropped || !may_supply(group, request)))
        code = fail_unavailable(request, err);
    group_tablet_unuse(tablet);

    if (code) {
        tablet_unpin(call->out);
        *call->out = (struct sent_tablet){0};
    } else if (request->spans.count) {
        lsm_span_rows_select_files(request->spans, call->out->files);
    }
    return code;
}

static void pin_on_core(struct task *task, void *arg)
{
    struct pin_call *call = arg;
    if (atomic_load(&call->store->stopping)) { /* The group may be closed already. */
        call->code = err_set(call->err, ERR_ADMIN_SHUTDOWN, "the store is closing");
        return;
    }

    struct group *group = call->route->group;
    group->busy++;
    await_entry(task, group, call);
    call->code = pin_files(task, group, call);
    group_spawned_end(group);
}

int range_files_pin(struct task *task, struct store *store,
                    const struct range_files_request *request, mono_ns until_ns,
                    struct sent_tablet *out, struct buf *rows, struct err *err)
{
    const struct store_route_entry *route = store_find(store, request->group);
    struct pin_call call = {store, route, request, until_ns, out, rows, err};
    *out = (struct sent_tablet){0};
    if (!call.route)
        return fail_unavailable(request, err);
    core_call(task, store->runtime->cores[call.route->core], task->cls, pin_on_core, &call);
    return call.code;
}

/* ---- sending ---- */

bool range_files_decode_request(struct buf_reader in, struct arena *arena,
                                struct range_files_request *request)
{
    uint8_t version = buf_take_u8(&in);
    request->group = buf_take_le32(&in);
    request->id.storage = buf_take_le64(&in);
    request->id.shard = buf_take_le16(&in);
    request->index = buf_take_le64(&in);
    request->spans = range_files_take_spans(&in, arena);
    request->supply = version == VERSION_ROWS ? RANGE_SUPPLY_ROWS : RANGE_SUPPLY_FILES;
    return !in.bad &&
           (version == VERSION_FILES || (version == VERSION_ROWS && request->spans.count));
}

static int send_files(struct task *task, struct store *store,
                      const struct range_files_request *request, struct rpc_stream *stream,
                      struct err *err)
{
    struct sent_tablet tablet;
    if (range_files_pin(task, store, request, 0, &tablet, NULL, err))
        return err->code;

    tablet.is_urgent = request->spans.count > 0;
    uint8_t has_tree = tablet.files != NULL;
    int code = rpc_stream_send(task, stream, &has_tree, 1, NULL, 0, err);
    if (!code && has_tree)
        code = tablet_send(task, stream, &tablet, store, err);
    tablet_unpin(&tablet);
    return code ? code : tablet_send_end(task, stream, err);
}

static int send_rows(struct task *task, struct store *store,
                     const struct range_files_request *request, struct rpc_stream *stream,
                     struct err *err)
{
    struct sent_tablet tablet;
    struct buf rows = {0};
    int code = range_files_pin(task, store, request, 0, &tablet, &rows, err);
    uint8_t head[1 + sizeof(uint32_t)] = {tablet.files != NULL};
    store_le32(head + 1, (uint32_t)rows.len);
    tablet_unpin(&tablet);

    if (!code)
        code = rpc_stream_send(task, stream, head, sizeof head, NULL, 0, err);
    for (size_t at = 0; !code && at < rows.len; at += PIECE_BYTES) {
        size_t len = rows.len - at < PIECE_BYTES ? rows.len - at : PIECE_BYTES;
        code = rpc_stream_send(task, stream, NULL, 0, rows.data + at, len, err);
    }
    buf_done(&rows);
    return code;
}

int group_on_range_files(struct task *task, void *ctx, const struct rpc_in *in,
                         struct rpc_stream *stream, struct err *err)
{
    struct store_port *port = ctx;
    struct store *store = atomic_load(&port->store);
    if (!store)
        return err_set(err, ERR_CANNOT_CONNECT_NOW, "the store is not open");

    struct arena arena;
    struct range_files_request request = {0};
    arena_init(&arena, NULL);
    int code;
    if (!range_files_decode_request(buf_reader_of(in->msg, in->msg_len), &arena, &request))
        code = fail_malformed(err);
    else if (request.supply == RANGE_SUPPLY_ROWS)
        code = send_rows(task, store, &request, stream, err);
    else
        code = send_files(task, store, &request, stream, err);
    arena_done(&arena);
    return code;
}

/* ---- receiving ---- */

void range_files_encode_request(const struct range_files_request *request, struct buf *out)
{
    buf_put_u8(out, request->supply == RANGE_SUPPLY_ROWS ? VERSION_ROWS : VERSION_FILES);
    buf_put_le32(out, request->group);
    buf_put_le64(out, request->id.storage);
    buf_put_le16(out, request->id.shard);
    buf_put_le64(out, request->index);
    range_files_put_spans(out, request->spans);
}

static int receive_files(struct task *task, struct rpc_stream *stream,
                         const struct range_files_request *request, struct tablets_in *in,
                         struct err *err)
{
    enum rpc_recv_result result;
    struct rpc_in head;
    if (rpc_stream_recv(task, stream, &result, &head, err))
        return err->code;
    if (result != RPC_GOT || head.msg_len != 1 || head.msg[0] > 1)
        return fail_malformed(err);

    in->is_urgent = request->spans.count > 0;
    tablets_in_expect(in, head.msg[0]);
    int code = tablets_in_receive(task, in, stream, err);
    if (code || !in->n_tablets)
        return code;

    const struct received_tablet *tree = in->tablets;
    bool is_requested = tablet_id_compare(tree->id, request->id) == 0 &&
                        tree->flushed >= request->index && tree->n_files == tree->cap_files;
    return is_requested ? 0 : fail_malformed(err);
}

static int receive_rows(struct task *task, struct rpc_stream *stream, struct buf *rows,
                        bool *has_tree, struct err *err)
{
    enum rpc_recv_result result;
    struct rpc_in got;
    if (rpc_stream_recv(task, stream, &result, &got, err))
        return err->code;
    if (result != RPC_GOT || got.msg_len != 1 + sizeof(uint32_t) || got.msg[0] > 1)
        return fail_malformed(err);

    *has_tree = got.msg[0];
    for (size_t left = load_le32(got.msg + 1); left; left -= got.payload_len) {
        if (rpc_stream_recv(task, stream, &result, &got, err))
            return err->code;
        if (result != RPC_GOT || got.payload_len > left)
            return fail_malformed(err);
        buf_put(rows, got.payload, got.payload_len);
    }
    return 0;
}

static int open_stream(struct task *task, struct store *store, uint32_t node,
                       const struct range_files_request *request, struct rpc_stream **out,
                       struct err *err)
{
    struct buf msg = {0};
    range_files_encode_request(request, &msg);
    struct rpc_call call = {.to = node,
                            .method = STORE_METHOD_RANGE_FILES,
                            .cls = RPC_BULK,
                            .msg = msg.data,
                            .msg_len = msg.len};
    int code = rpc_stream_open(task, store->rpc, &call, out, err);
    buf_done(&msg);
    return code;
}

int range_files_fetch(struct task *task, uint32_t node, const struct range_files_request *request,
                      struct tablets_in *in, struct err *err)
{
    struct rpc_stream *stream;
    if (open_stream(task, in->store, node, request, &stream, err))
        return err->code;

    int code = receive_files(task, stream, request, in, err);
    rpc_stream_close(task, stream);
    return code;
}

int range_files_fetch_rows(struct task *task, struct store *store, uint32_t node,
                           const struct range_files_request *request, struct buf *rows,
                           bool *has_tree, struct err *err)
{
    struct rpc_stream *stream;
    if (open_stream(task, store, node, request, &stream, err))
        return err->code;

    int code = receive_rows(task, stream, rows, has_tree, err);
    rpc_stream_close(task, stream);
    return code;
}
