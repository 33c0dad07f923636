/* kv_pieces_read.c: returns the rows of a stream's pieces in the order of the stream. */
#include "base/runtime/scan_memory.h"
#include "storage/txn/gateway/kv_pieces.h"

static void close_first(struct task *task, struct kv_stream *s)
{
    kv_stream_close(task, s->pieces->first);
    s->pieces->first = s->pieces->first->next_piece;
    s->scan->piece_count--;
}

void kv_pieces_close(struct task *task, struct kv_stream *stream)
{
    while (stream->pieces->first)
        close_first(task, stream);
}

/* Appends the piece's next row if it belongs to the point. */
static void take_row(struct task *task, struct kv_stream *piece, uint32_t point, struct batch *to)
{
    const struct batch *from = piece->batch;
    uint32_t row = batch_row(from, piece->at_row);
    if ((uint32_t)vec_datum(&from->cols[from->n_cols - 1], row).u.i32 != point)
        return;

    for (uint32_t c = 0; c < to->n_cols; c++) {
        struct datum value = vec_datum(&from->cols[c], row);
        vec_put_slowly(task, &to->cols[c], to->n_rows, &value, to->arena);
    }
    to->n_rows++;
    piece->at_row++;
}

static int next_of_points(struct task *task, struct kv_stream *s, uint32_t rows_max,
                          struct batch **out, struct err *err)
{
    struct kv_pieces *pieces = s->pieces;
    uint32_t points_left = s->spec.n_spans - pieces->at_point;
    uint32_t rows = points_left < rows_max ? points_left : rows_max;
    if (!rows)
        return 0;

    struct batch *batch = kv_scan_create_batch(s->scan, s->spec.with_span, rows);
    size_t bytes_max = batch->arena->total_bytes + scan_memory_allowance(s->spec.peer_count);
    int code = 0;
    for (bool is_full = false; !code && !is_full && pieces->at_point < s->spec.n_spans;
         pieces->at_point++) {
        struct kv_stream *piece = pieces->owners[pieces->at_point];
        code = kv_stream_fill(task, piece, err);
        if (!code && piece->batch)
            take_row(task, piece, pieces->at_point, batch);
        is_full = batch->n_rows == rows || batch->arena->total_bytes > bytes_max;
    }

    if (code || !batch->n_rows) {
        batch_destroy(batch);
        return code;
    }
    for (uint32_t c = 0; c < batch->n_cols; c++)
        batch->cols[c].n = batch->n_rows;
    *out = batch;
    return 0;
}

static void start_pieces(struct task *task, struct kv_stream *s)
{
    struct kv_pieces *pieces = s->pieces;
    if (!pieces->is_started && pieces->first != pieces->last && !kv_pieces_are_lazy(s))
        kv_streams_start(task, s->scan, 0);
    pieces->is_started = true;
}

static int next_of_ranges(struct task *task, struct kv_stream *s, uint32_t rows_max,
                          struct batch **out, struct err *err)
{
    struct kv_pieces *pieces = s->pieces;
    while (pieces->first || !kv_pieces_are_complete(s)) {
        if (!pieces->first) {
            kv_pieces_refill(s);
            int code = kv_scan_prepare_leaves(task, s->scan, err);
            if (code)
                return code;
            start_pieces(task, s);
        }

        /* The consumer's needs may have changed since the piece was added. */
        struct kv_stream *piece = pieces->first;
        if (!piece->opened) {
            piece->limit = s->limit;
            piece->spec.rows_wanted = s->spec.rows_wanted;
        }

        int code = kv_stream_next(task, piece, rows_max, out, err);
        if (code || *out)
            return code;
        close_first(task, s);
    }
    return 0;
}

int kv_pieces_next(struct task *task, struct kv_stream *stream, uint32_t rows_max,
                   struct batch **out, struct err *err)
{
    *out = NULL;
    start_pieces(task, stream);
    return stream->pieces->owners ? next_of_points(task, stream, rows_max, out, err)
                                  : next_of_ranges(task, stream, rows_max, out, err);
}
