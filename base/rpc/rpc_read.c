/* rpc_read.c: reads frames from a connection's byte stream.
 *
 * Small frames are used in place in the read buffer. Large frames get their own allocation. A frame
 * that was sent in parts is returned once its last part has arrived.
 */
#include <stdlib.h>
#include <string.h>

#include "base/crc32c.h"
#include "base/mem.h"
#include "base/rpc/rpc_int.h"

static int wire_read(struct task *task, struct rpc_conn *conn, void *out, size_t len, size_t *got,
                     struct err *err)
{
    struct rpc_watch *watch = &conn->watch;
    watch->is_reading = true;
    int rc = sock_read(task, conn->sock, out, len, got, err);
    watch->is_reading = false;
    if (rc)
        return rc;
    metric_add(task->core->metrics, METRIC_rpc_bytes_received, (int64_t)*got);
    watch->unreported_bytes += *got;
    rpc_watch_note_progress(conn);
    return 0;
}

/* Reads until at least `want` bytes are buffered at conn->in_start. Sets *ended if the stream ends
 * first. */
static int fill(struct task *task, struct rpc_conn *conn, size_t want, bool *ended, struct err *err)
{
    while (conn->in_end - conn->in_start < want) {
        if (conn->in_start &&
            (conn->in_start == conn->in_end || conn->in_start + want > RPC_READ_BYTES)) {
            memmove(conn->in, conn->in + conn->in_start, conn->in_end - conn->in_start);
            conn->in_end -= conn->in_start;
            conn->in_start = 0;
        }
        size_t got;
        int rc = wire_read(task, conn, conn->in + conn->in_end, RPC_READ_BYTES - conn->in_end, &got,
                           err);
        if (rc)
            return rc;
        if (got == 0) {
            *ended = true;
            return 0;
        }
        conn->in_end += got;
    }
    return 0;
}

int rpc_refuse_frame(struct rpc_conn *conn, const char *what, struct err *err)
{
    metric_add(conn->rc->core->metrics, METRIC_rpc_frames_bad, 1);
    log_event(conn->rc->rpc->env->log, LOG_WARN, "rpc_bad_frame", LOG_TEXT("what", what),
              LOG_U64("node", conn->remote), LOG_TEXT("peer", sock_peer(conn->sock)));
    return err_set(err, ERR_PROTOCOL_VIOLATION, "bad frame from node %u: %s", conn->remote, what);
}

/* Reads the next `len` bytes of the stream into `to` and adds them to the checksum in *crc. */
static int take_body(struct task *task, struct rpc_conn *conn, uint8_t *to, size_t len,
                     uint32_t *crc, bool *ended, struct err *err)
{
    size_t got = conn->in_end - conn->in_start;
    if (got > len)
        got = len;
    memcpy(to, conn->in + conn->in_start, got);
    conn->in_start += got;
    for (size_t have = 0;;) {
        *crc = crc32c(*crc, to + have, got);
        task_tick(task, TASK_BYTES(got));
        have += got;
        if (have == len)
            return 0;
        int rc = wire_read(task, conn, to + have, len - have, &got, err);
        *ended = !rc && got == 0;
        if (rc || *ended)
            return rc;
    }
}

/* Reads a frame that does not fit in the read buffer. Its body is read directly into a new
 * allocation. */
static int read_large(struct task *task, struct rpc_conn *conn, const struct rpc_header *h,
                      struct rpc_frame **out, bool *ended, struct err *err)
{
    uint32_t crc = rpc_frame_crc(conn->in + conn->in_start, NULL, 0);
    conn->in_start += RPC_HEADER_BYTES;
    size_t total = (size_t)h->msg_len + h->payload_len;
    struct rpc_frame *f = rpc_frame_make(h, NULL, NULL);
    int rc = take_body(task, conn, f->bytes, total, &crc, ended, err);
    if (!rc && !*ended && crc != h->crc)
        rc = rpc_refuse_frame(conn, "checksum", err);
    if (rc || *ended) {
        free(f);
        return rc;
    }
    *out = f;
    return 0;
}

/* Returns the reassembly state for a part of a frame. The first part carries the header of the
 * whole frame and creates the state. Returns NULL if the part is inconsistent with earlier parts.
 */
static struct rpc_parts *find_parts(struct rpc_conn *conn, const struct rpc_header *h,
                                    const uint8_t *msg)
{
    struct rpc_parts *p = intmap_get(&conn->parts, h->corr);
    struct rpc_header whole;
    uint32_t at = h->msg_len >= 4 ? load_le32(msg) : UINT32_MAX;
    if (at == 0 && h->msg_len == 4 + RPC_HEADER_BYTES && rpc_header_load(msg + 4, &whole) &&
        whole.corr == h->corr && whole.cls == h->cls && whole.kind != RPC_PART) {
        rpc_parts_drop(conn, h->corr); /* Drop any incomplete frame that a caller abandoned. */
        p = mem_alloc(sizeof *p);
        *p = (struct rpc_parts){.frame = rpc_frame_make(&whole, NULL, NULL)};
        intmap_put(&conn->parts, h->corr, p);
    }
    if (!p || p->have != at ||
        h->payload_len > (size_t)p->frame->header.msg_len + p->frame->header.payload_len - at)
        return NULL;
    return p;
}

/* Reads one part into the frame that is being reassembled. After the last part, returns the frame
 * in *whole. */
static int read_part(struct task *task, struct rpc_conn *conn, const struct rpc_header *h,
                     struct rpc_frame **whole, bool *ended, struct err *err)
{
    if (conn->state != RPC_UP || h->msg_len > 4 + RPC_HEADER_BYTES)
        return rpc_refuse_frame(conn, "part", err);
    int rc = fill(task, conn, RPC_HEADER_BYTES + h->msg_len, ended, err);
    if (rc || *ended)
        return rc;
    const uint8_t *head = conn->in + conn->in_start;
    uint32_t crc = rpc_frame_crc(head, head + RPC_HEADER_BYTES, h->msg_len);
    struct rpc_parts *p = find_parts(conn, h, head + RPC_HEADER_BYTES);
    if (!p)
        return rpc_refuse_frame(conn, "part", err);
    conn->in_start += RPC_HEADER_BYTES + h->msg_len;
    rc = take_body(task, conn, p->frame->bytes + p->have, h->payload_len, &crc, ended, err);
    if (rc || *ended)
        return rc;
    if (crc != h->crc)
        return rpc_refuse_frame(conn, "checksum", err);
    p->have += h->payload_len;
    if (p->have < (size_t)p->frame->header.msg_len + p->frame->header.payload_len)
        return 0;
    *whole = p->frame;
    p->frame = NULL;
    rpc_parts_drop(conn, h->corr);
    return 0;
}

void rpc_parts_drop(struct rpc_conn *conn, uint64_t corr)
{
    struct rpc_parts *p = intmap_remove(&conn->parts, corr);
    if (!p)
        return;
    free(p->frame);
    free(p);
}

int rpc_read_frame(struct task *task, struct rpc_conn *conn, struct rpc_header *h,
                   const uint8_t **body, struct rpc_frame **owned, bool *ended, struct err *err)
{
    *owned = NULL;
    int rc = fill(task, conn, RPC_HEADER_BYTES, ended, err);
    if (rc || *ended)
        return rc;
    if (!rpc_header_load(conn->in + conn->in_start, h))
        return rpc_refuse_frame(conn, "header", err);
    size_t total = (size_t)h->msg_len + h->payload_len;
    bool large = RPC_HEADER_BYTES + total > RPC_READ_BYTES;
    /* Do not allocate memory for a peer that has not completed the hello exchange. */
    if (large && conn->state != RPC_UP)
        return rpc_refuse_frame(conn, "frame is too large for a connection without a handshake",
                                err);
    if (large || h->kind == RPC_PART) {
        rc = h->kind == RPC_PART ? read_part(task, conn, h, owned, ended, err)
                                 : read_large(task, conn, h, owned, ended, err);
        if (*owned) {
            *h = (*owned)->header;
            *body = (*owned)->bytes;
        }
        return rc;
    }
    rc = fill(task, conn, RPC_HEADER_BYTES + total, ended, err);
    if (rc || *ended)
        return rc;
    const uint8_t *at = conn->in + conn->in_start;
    if (rpc_frame_crc(at, at + RPC_HEADER_BYTES, total) != h->crc)
        return rpc_refuse_frame(conn, "checksum", err);
    *body = at + RPC_HEADER_BYTES;
    conn->in_start += RPC_HEADER_BYTES + total;
    return 0;
}
