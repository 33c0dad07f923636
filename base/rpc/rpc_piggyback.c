/* rpc_piggyback.c: moves frames to a carrier, and restores their order at the receiver. */
#include "base/rpc/rpc_piggyback.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "base/config/optimization.h"
#include "base/crypto/tls.h"
#include "base/rpc/rpc_int.h"

#define LATE_PONG_NS (200 * RPC_MS)
#define CARRIER_CHECK_NS (200 * RPC_MS)

enum {
    CHUNK_MESSAGE_BYTES = 16,
    BARRIER_MESSAGE_BYTES = 8,
    CHUNK_BYTES_MAX = RPC_READ_BYTES / 2, /* The receiver gets a chunk with one read. */
};

/* ---- connections ---- */

void rpc_piggyback_greeted(struct rpc_conn *conn, const struct rpc_hello *theirs)
{
    bool is_known = theirs->is.level >= RPC_PIGGYBACK_LEVEL &&
                    rpc_own_level(conn->rc->rpc) >= RPC_PIGGYBACK_LEVEL;
    bool has_role = conn->cls == RPC_STATEMENT || conn->cls == RPC_CONSENSUS;
    conn->piggyback.is_possible = is_known && has_role && conn->watch.id && theirs->self;
    conn->piggyback.remote_core = theirs->core;
}

void rpc_piggyback_up(struct rpc_conn *conn)
{
    conn->piggyback.read_bytes = conn->in_end - conn->in_start;
    if (conn->watch.id)
        intmap_put(&conn->rc->conns_by_id, conn->watch.id, conn);
}

/* Returns whether two connections lead to the same thread with the same protection. */
static bool have_same_end(const struct rpc_conn *a, const struct rpc_conn *b)
{
    return a->remote == b->remote && a->generation == b->generation &&
           a->piggyback.remote_core == b->piggyback.remote_core &&
           tls_is_on(a->sock) == tls_is_on(b->sock);
}

/* Only the receiver knows whether a chunk is lost. It decides that at a barrier. */
static void notify_passengers(const struct rpc_conn *carrier)
{
    list_each(struct rpc_conn, conn, &carrier->rc->conns, link)
    {
        cond_broadcast(&conn->piggyback.changed);
        if (conn->piggyback.carrier_id == carrier->watch.id) {
            conn->piggyback.needs_own_write = true;
            rpc_conn_schedule_flush(conn);
        }
    }
}

void rpc_piggyback_broken(struct rpc_conn *conn)
{
    struct rpc_piggyback *state = &conn->piggyback;
    list_remove(&state->link);
    if (intmap_get(&conn->rc->conns_by_id, conn->watch.id) == conn)
        intmap_remove(&conn->rc->conns_by_id, conn->watch.id);

    for (struct list_node *node; (node = list_pop_front(&state->chunks));)
        free(container_of(node, struct rpc_frame, link));
    cond_broadcast(&state->changed);
    if (state->fiber)
        task_cancel(state->fiber, ERR_QUERY_CANCELED,
                    "canceling request because its caller disconnected");

    if (conn->cls == RPC_CONSENSUS && conn->watch.is_on)
        notify_passengers(conn);
}

/* Without a barrier, the end of a passenger could overtake its last answers. */
void rpc_piggyback_stop(struct rpc_core *rc)
{
    list_each_safe(struct rpc_conn, conn, &rc->conns, link)
    {
        if (conn->piggyback.carrier_id)
            rpc_conn_flush(conn);
    }
}

/* ---- sending ---- */

static bool may_ride(const struct rpc_conn *conn, const struct rpc_conn *carrier)
{
    const struct rpc_piggyback *state = &conn->piggyback;
    bool is_small = conn->out.len && conn->out.len <= CHUNK_BYTES_MAX;
    if (!is_small || !state->is_possible || !have_same_end(conn, carrier))
        return false;

    bool changes_carrier = state->carrier_id && state->carrier_id != carrier->watch.id;
    bool sends_parts = conn->writing.owner != NULL;
    /* Chunks bypass the back pressure of TCP, so a receiver that lags must not get more. */
    bool is_lagging =
        conn->watch.awaits_pong && conn->rc->core->now > conn->watch.pinged_at + LATE_PONG_NS;
    return !state->needs_own_write && !changes_carrier && !sends_parts && !is_lagging;
}

static void move_to_carrier(struct rpc_conn *conn, struct rpc_conn *carrier)
{
    struct rpc_piggyback *state = &conn->piggyback;
    uint8_t message[CHUNK_MESSAGE_BYTES];
    store_le64(message, state->sent_count++);
    store_le64(message + 8, state->written_bytes);
    state->carrier_id = carrier->watch.id;

    struct rpc_header header = {.kind = RPC_CHUNK,
                                .cls = carrier->cls,
                                .corr = conn->watch.id,
                                .msg_len = sizeof message,
                                .payload_len = (uint32_t)conn->out.len};
    rpc_header_store(buf_extend(&carrier->out, RPC_HEADER_BYTES), &header, message, conn->out.data);
    buf_put(&carrier->out, message, sizeof message);
    buf_put(&carrier->out, conn->out.data, conn->out.len);
    buf_reset(&conn->out);

    carrier->watch.has_sent = true;
    rpc_watch_start(carrier);
}

static struct rpc_conn *find_carrier(const struct rpc_conn *conn)
{
    const struct rpc_peer *peer = intmap_get(&conn->rc->peers, conn->remote);
    struct rpc_conn *carrier = peer ? peer->conns[RPC_CONSENSUS] : NULL;
    return carrier && carrier->state == RPC_UP && carrier->piggyback.is_possible ? carrier : NULL;
}

void rpc_piggyback_gather(struct rpc_conn *conn)
{
    assert(conn->state == RPC_UP);
    struct rpc_core *rc = conn->rc;
    bool is_wanted = OPTIMIZATION_CHOOSES(piggybacked_frames, rc->core->load.is_busy);
    if (!is_wanted || !conn->piggyback.is_possible || !conn->out.len)
        return;
    struct rpc_conn *carrier = find_carrier(conn);
    if (!carrier)
        return;

    uint32_t write_count = carrier->out.len > 0;
    uint64_t unconfirmed_bytes =
        carrier->piggyback.written_bytes + carrier->out.len - carrier->piggyback.confirmed_bytes;
    list_each(struct rpc_conn, passenger, &rc->passengers, piggyback.link)
    {
        if (may_ride(passenger, carrier)) {
            write_count++;
            unconfirmed_bytes += RPC_HEADER_BYTES + CHUNK_MESSAGE_BYTES + passenger->out.len;
        }
    }
    if (write_count < 2)
        return;

    uint64_t window_bytes = (uint64_t)OPTIMIZATION(piggyback_window_bytes);
    list_each(struct rpc_conn, passenger, &rc->passengers, piggyback.link)
    {
        if (unconfirmed_bytes <= window_bytes && may_ride(passenger, carrier))
            move_to_carrier(passenger, carrier);
    }
    if (unconfirmed_bytes > window_bytes / 2)
        rpc_watch_ping(carrier, false);
    rpc_conn_flush(carrier);
}

void rpc_piggyback_put_barrier(struct rpc_conn *conn)
{
    struct rpc_piggyback *state = &conn->piggyback;
    assert(state->carrier_id);
    struct rpc_header header = {.kind = RPC_BARRIER,
                                .cls = conn->cls,
                                .corr = state->carrier_id,
                                .msg_len = BARRIER_MESSAGE_BYTES};
    state->carrier_id = 0;

    size_t later_bytes = conn->out.len;
    (void)buf_extend(&conn->out, RPC_HEADER_BYTES + BARRIER_MESSAGE_BYTES);
    uint8_t *message = conn->out.data + RPC_HEADER_BYTES;
    memmove(message + BARRIER_MESSAGE_BYTES, conn->out.data, later_bytes);
    store_le64(message, state->sent_count);
    rpc_header_store(conn->out.data, &header, message, NULL);
}

/* ---- receiving ---- */

static uint64_t get_number(const struct rpc_frame *chunk)
{
    return load_le64(chunk->bytes);
}

/* Returns the chunk whose predecessors have all been served, or NULL. */
static struct rpc_frame *find_due_chunk(const struct rpc_piggyback *state)
{
    if (list_is_empty(&state->chunks))
        return NULL;
    struct rpc_frame *chunk = container_of(list_first(&state->chunks), struct rpc_frame, link);
    bool is_due = get_number(chunk) <= state->served_count &&
                  load_le64(chunk->bytes + 8) <= state->served_bytes;
    return is_due ? chunk : NULL;
}

/* Returns the body of the next frame in a chunk, or NULL if the frame is invalid. */
static const uint8_t *take_frame(struct buf_reader *frames, struct rpc_header *header)
{
    const uint8_t *head = buf_take(frames, RPC_HEADER_BYTES);
    if (!head || !rpc_header_load(head, header) || rpc_kind_is_control(header->kind))
        return NULL;

    size_t body_bytes = (size_t)header->msg_len + header->payload_len;
    const uint8_t *body = buf_take(frames, body_bytes);
    return body && rpc_frame_crc(head, body, body_bytes) == header->crc ? body : NULL;
}

static void serve_chunk(struct task *task, struct rpc_conn *conn, const struct rpc_frame *chunk)
{
    struct err err;
    bool is_repeated = get_number(chunk) < conn->piggyback.served_count;
    if (is_repeated && rpc_refuse_frame(conn, "number of a chunk", &err))
        rpc_conn_break(conn, err.message);

    struct buf_reader frames =
        buf_reader_of(chunk->bytes + CHUNK_MESSAGE_BYTES, chunk->header.payload_len);
    while (conn->state == RPC_UP && buf_reader_left(&frames)) {
        struct rpc_header header;
        const uint8_t *body = take_frame(&frames, &header);
        int code = body ? rpc_conn_serve_frame(task, conn, &header, body, NULL, &err)
                        : rpc_refuse_frame(conn, "frame in a chunk", &err);
        if (code)
            rpc_conn_break(conn, err.message);
    }
}

/* The handler of a one-way message may wait, so it must not run in the carrier's fiber. */
static void serve_chunks(struct task *task, void *arg)
{
    struct rpc_conn *conn = arg;
    struct rpc_piggyback *state = &conn->piggyback;
    for (struct rpc_frame *chunk; (chunk = find_due_chunk(state));) {
        list_remove(&chunk->link);
        serve_chunk(task, conn, chunk);
        free(chunk);
        state->served_count++;
    }

    state->fiber = NULL;
    cond_broadcast(&state->changed);
    rpc_fiber_ended(conn->rc);
    rpc_conn_unref(conn);
}

static void start_serving(struct rpc_conn *conn)
{
    if (conn->piggyback.fiber || !find_due_chunk(&conn->piggyback))
        return;

    rpc_conn_ref(conn);
    conn->rc->fibers++;
    conn->piggyback.fiber =
        task_spawn(conn->rc->core, rpc_task_class(conn->cls), "rpc_chunks", serve_chunks, conn);
    rpc_watch_note_progress(conn);
}

void rpc_piggyback_advance(struct rpc_conn *conn)
{
    conn->piggyback.served_bytes = conn->piggyback.read_bytes - (conn->in_end - conn->in_start);
    start_serving(conn);
}

static int receive_chunk(struct rpc_conn *carrier, const struct rpc_header *header,
                         const uint8_t *body, struct err *err)
{
    if (header->msg_len != CHUNK_MESSAGE_BYTES || carrier->cls != RPC_CONSENSUS)
        return rpc_refuse_frame(carrier, "chunk", err);
    struct rpc_conn *conn = intmap_get(&carrier->rc->conns_by_id, header->corr);
    if (!conn)
        return 0; /* The passenger has ended, which its own socket tells the sender. */
    if (conn->cls != RPC_STATEMENT || !have_same_end(conn, carrier))
        return rpc_refuse_frame(carrier, "chunk for a foreign connection", err);

    /* The chunks of a new carrier can overtake those of the old one. */
    struct rpc_frame *chunk = rpc_frame_make(header, body, body + header->msg_len);
    struct list_node *end = &conn->piggyback.chunks.head, *next = end;
    while (next->prev != end &&
           get_number(container_of(next->prev, struct rpc_frame, link)) > get_number(chunk))
        next = next->prev;
    list_insert_before(next, &chunk->link);

    start_serving(conn);
    return 0;
}

static int await_barrier(struct task *task, struct rpc_conn *conn, const struct rpc_header *header,
                         const uint8_t *body, struct err *err)
{
    if (header->msg_len != BARRIER_MESSAGE_BYTES || conn->cls != RPC_STATEMENT)
        return rpc_refuse_frame(conn, "barrier", err);

    struct rpc_piggyback *state = &conn->piggyback;
    uint64_t seen_bytes = 0;
    while (conn->state == RPC_UP && state->served_count < load_le64(body)) {
        const struct rpc_conn *carrier = intmap_get(&conn->rc->conns_by_id, header->corr);
        if (!carrier && !state->fiber)
            return err_set(err, ERR_CONNECTION_FAILURE,
                           "another connection that carried its messages was lost");

        /* A slow carrier or a slow handler is not silence (links.md, N1). */
        bool is_silent = !state->fiber && carrier->watch.is_reading &&
                         carrier->piggyback.read_bytes == seen_bytes;
        seen_bytes = carrier ? carrier->piggyback.read_bytes : 0;
        if (!is_silent)
            rpc_watch_note_progress(conn);

        conn->watch.is_reading = is_silent;
        if (cond_wait(task, &state->changed, task->core->now + CARRIER_CHECK_NS) == PARK_CANCELED)
            return task_cancel_error(task, err);
        conn->watch.is_reading = false;
    }
    return 0;
}

void rpc_piggyback_receive(struct task *task, struct rpc_conn *conn,
                           const struct rpc_header *header, const uint8_t *body)
{
    struct err err;
    int code = header->kind == RPC_CHUNK ? receive_chunk(conn, header, body, &err)
                                         : await_barrier(task, conn, header, body, &err);
    if (code)
        rpc_conn_break(conn, err.message);
}
