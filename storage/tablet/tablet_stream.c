/* tablet_stream.c: the sender and the receiver of tablet streams. */
#include "storage/tablet/tablet_stream.h"

#include <stdlib.h>

#include "base/mem.h"
#include "storage/kv_schema.h"
#include "storage/tablet/store_int.h"

enum { PIECE_BYTES = 256 << 10, SLEEP_NS_MAX = 100000000 };
enum { PART_STATE = 1, PART_TABLET, PART_FILE, PART_DATA, PART_CLOSE, PART_END };

/* ---- sending ---- */

void tablet_pin(struct lsm *lsm, uint64_t flushed, struct sent_tablet *out)
{
    *out = (struct sent_tablet){.id = lsm_id(lsm), .flushed = lsm_flushed(lsm)};
    if (out->flushed < flushed)
        out->flushed = flushed;
    kv_schema_encode(lsm_schema(lsm), &out->schema);
    out->files = lsm_snapshot_take(lsm);
}

void tablet_unpin(struct sent_tablet *tablet)
{
    lsm_snapshot_release(tablet->files);
    buf_done(&tablet->schema);
}

static int send_part(struct task *task, struct rpc_stream *stream, uint8_t kind,
                     const struct buf *msg, const void *payload, size_t payload_len,
                     struct err *err)
{
    struct buf head = {0};
    buf_put_u8(&head, kind);
    if (msg)
        buf_put(&head, msg->data, msg->len);
    int rc = rpc_stream_send(task, stream, head.data, head.len, payload, payload_len, err);
    buf_done(&head);
    return rc;
}

int tablet_send_state(struct task *task, struct rpc_stream *stream, const struct buf *state,
                      struct err *err)
{
    int rc = 0;
    for (size_t at = 0; at < state->len && !rc; at += PIECE_BYTES) {
        size_t n = state->len - at < PIECE_BYTES ? state->len - at : PIECE_BYTES;
        rc = send_part(task, stream, PART_STATE, NULL, state->data + at, n, err);
    }
    return rc;
}

/* Enforces the copy rate limit, which all streams of the store share. Reserves the next time slot
 * for sending `bytes` bytes, and sleeps until that slot begins. */
static int throttle(struct task *task, struct store *store, size_t bytes, struct err *err)
{
    uint64_t rate = atomic_load(&store->copy_rate);
    mono_ns now = env_mono_ns(task->env), booked = atomic_load(&store->copies_sent_at), start;
    do
        start = rate && booked > now ? booked : now;
    while (rate && !atomic_compare_exchange_weak(&store->copies_sent_at, &booked,
                                                 start + bytes * UINT64_C(1000000000) / rate));
    while (!atomic_load(&store->stopping)) {
        now = env_mono_ns(task->env);
        if (now >= start)
            return 0;
        if (task_sleep(task, start - now < SLEEP_NS_MAX ? start - now : SLEEP_NS_MAX, err))
            return err->code;
    }
    return err_set(err, ERR_ADMIN_SHUTDOWN, "the store is closing");
}

static int send_file(struct task *task, struct rpc_stream *stream, struct store *store,
                     struct lsm_snapshot *files, const struct manifest_file *file, struct err *err)
{
    int rc = lsm_file_verify(task, files, file->number, err);
    if (rc)
        return rc;
    struct buf msg = {0};
    buf_put_le64(&msg, file->run);
    if (file->stamped)
        buf_put_le64(&msg, file->max_ts);
    rc = send_part(task, stream, PART_FILE, &msg, NULL, 0, err);
    buf_done(&msg);
    uint8_t *piece = mem_alloc(PIECE_BYTES);
    size_t got = 1;
    for (uint64_t at = 0; !rc && got; at += got) {
        rc = lsm_file_read(task, files, file->number, at, piece, PIECE_BYTES, &got, err);
        if (!rc)
            rc = throttle(task, store, got, err);
        if (!rc && got)
            rc = send_part(task, stream, PART_DATA, NULL, piece, got, err);
    }
    free(piece);
    return rc ? rc : send_part(task, stream, PART_CLOSE, NULL, NULL, 0, err);
}

int tablet_send(struct task *task, struct rpc_stream *stream, const struct sent_tablet *tablet,
                struct store *store, struct err *err)
{
    size_t n_files;
    const struct manifest_file *files = lsm_snapshot_files(tablet->files, &n_files);
    struct buf msg = {0};
    buf_put_le64(&msg, tablet->id.storage);
    buf_put_le16(&msg, tablet->id.shard);
    buf_put_le64(&msg, tablet->flushed);
    buf_put_le32(&msg, (uint32_t)n_files);
    buf_put_sized(&msg, tablet->schema.data, tablet->schema.len);
    int rc = send_part(task, stream, PART_TABLET, &msg, NULL, 0, err);
    buf_done(&msg);
    for (size_t i = 0; i < n_files && !rc; i++)
        rc = send_file(task, stream, store, tablet->files, &files[i], err);
    return rc;
}

int tablet_send_end(struct task *task, struct rpc_stream *stream, struct err *err)
{
    return send_part(task, stream, PART_END, NULL, NULL, 0, err);
}

/* ---- receiving ---- */

static int fail_malformed(struct err *err)
{
    return err_set(err, ERR_DATA_CORRUPTED, "malformed snapshot");
}

void tablets_in_init(struct tablets_in *in, struct lsm_node *node, const _Atomic bool *stopping)
{
    *in = (struct tablets_in){.node = node, .stopping = stopping};
    arena_init(&in->arena, NULL);
}

void tablets_in_expect(struct tablets_in *in, uint32_t n_tablets)
{
    in->cap_tablets = n_tablets;
    in->tablets = arena_array(&in->arena, struct received_tablet, n_tablets + 1);
}

static int read_tablet(struct tablets_in *in, struct buf_reader *msg, struct err *err)
{
    if (in->n_tablets == in->cap_tablets)
        return fail_malformed(err);
    struct received_tablet *tablet = &in->tablets[in->n_tablets];
    *tablet = (struct received_tablet){0};
    tablet->id.storage = buf_take_le64(msg);
    tablet->id.shard = buf_take_le16(msg);
    tablet->flushed = buf_take_le64(msg);
    tablet->cap_files = buf_take_le32(msg);
    size_t len;
    const uint8_t *schema = buf_take_sized(msg, &len);
    if (msg->bad || tablet->cap_files > 1u << 16)
        return fail_malformed(err);
    tablet->files = arena_array(&in->arena, struct manifest_file, tablet->cap_files + 1);
    struct kv_schema *decoded;
    const uint8_t *copy = arena_memdup(&in->arena, schema, len);
    int rc = kv_schema_decode(copy, len, &in->arena, &decoded, err);
    if (rc)
        return rc;
    tablet->schema = decoded;
    in->n_tablets++;
    return 0;
}

static int close_file(struct task *task, struct tablets_in *in, struct err *err)
{
    struct received_tablet *tablet = in->n_tablets ? &in->tablets[in->n_tablets - 1] : NULL;
    if (!in->incoming || !tablet || tablet->n_files == tablet->cap_files)
        return fail_malformed(err);
    struct lsm_incoming *incoming = in->incoming;
    in->incoming = NULL;
    struct manifest_file *file = &tablet->files[tablet->n_files];
    int rc = lsm_incoming_finish(task, incoming, &in->arena, file, err);
    if (rc)
        return rc;
    file->run = in->run;
    if (in->stamp)
        manifest_file_stamp(file, in->stamp);
    tablet->n_files++;
    return 0;
}

static int read_part(struct task *task, struct tablets_in *in, const struct rpc_in *part,
                     struct err *err)
{
    struct buf_reader msg = buf_reader_of(part->msg, part->msg_len);
    switch (buf_take_u8(&msg)) {
    case PART_STATE:
        buf_put(&in->state, part->payload, part->payload_len);
        return 0;
    case PART_TABLET:
        return in->incoming ? fail_malformed(err) : read_tablet(in, &msg, err);
    case PART_FILE:
        in->run = buf_take_le64(&msg);
        in->stamp = buf_reader_left(&msg) ? buf_take_le64(&msg) : 0;
        if (in->incoming || msg.bad)
            return fail_malformed(err);
        return lsm_incoming_open(task, in->node, &in->incoming, err);
    case PART_DATA:
        if (!in->incoming)
            return fail_malformed(err);
        return lsm_incoming_write(task, in->incoming, part->payload, part->payload_len, err);
    case PART_CLOSE:
        return close_file(task, in, err);
    case PART_END:
        in->ended = !in->incoming && in->n_tablets == in->cap_tablets;
        return in->ended ? 0 : fail_malformed(err);
    default:
        return fail_malformed(err);
    }
}

int tablets_in_receive(struct task *task, struct tablets_in *in, struct rpc_stream *stream,
                       struct err *err)
{
    int rc = 0;
    while (!rc && !in->ended) {
        enum rpc_recv_result result;
        struct rpc_in part;
        rc = rpc_stream_recv(task, stream, &result, &part, err);
        if (!rc && result == RPC_END)
            rc = fail_malformed(err);
        if (!rc)
            rc = read_part(task, in, &part, err);
        if (!rc && atomic_load(in->stopping))
            rc = err_set(err, ERR_ADMIN_SHUTDOWN, "the store is closing");
    }
    return rc;
}

void tablets_in_done(struct task *task, struct tablets_in *in, bool taken)
{
    if (in->incoming)
        lsm_incoming_abort(task, in->incoming);
    for (uint32_t i = 0; i < in->n_tablets && !taken; i++)
        lsm_files_discard(task, in->node, in->tablets[i].files, in->tablets[i].n_files);
    buf_done(&in->state);
    arena_done(&in->arena);
}
