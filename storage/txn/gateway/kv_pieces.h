/* kv_pieces.h: routes a stream (kv_scan.h) to the groups that own its keys (ranges.md, N4).
 *
 * A stream whose spans are in several groups is read through *pieces*, which are streams too. Key
 * ranges get a piece for each run of keys in one group, as the scan advances. Points get one piece
 * for each group. A *leaf* is a stream without pieces, and reads one group. If that group refuses
 * it, its remaining spans are routed again.
 *
 * A stream returns the same rows in the same order, however it is divided.
 */
#ifndef CAIRN_STORAGE_TXN_GATEWAY_KV_PIECES_H
#define CAIRN_STORAGE_TXN_GATEWAY_KV_PIECES_H

#include "storage/txn/gateway/kv_scan.h"

struct kv_pieces {
    struct kv_stream *first, *last; /* Those that are not closed, linked by `next_piece`. */
    bool is_started;                /* Whether these have sent their first requests. */

    /* For points, this has the piece of each. It is NULL for key ranges. */
    struct kv_stream **owners;
    uint32_t at_point;

    uint32_t routed_count; /* The spans that have all their pieces, in the order of the scan. */
    struct kv_span rest;   /* What has no piece yet of the next span. */
};

/* Sets the group of a leaf from the node's directory, or gives it its first pieces. */
void kv_pieces_route(struct kv_stream *stream);
/* Gives the stream another piece, and returns false if it needs no more. */
bool kv_pieces_extend(struct kv_stream *stream);
/* Gives the stream the next pieces that are requested together. */
void kv_pieces_refill(struct kv_stream *s);
/* Returns whether the present leaves read all that is left of the stream. */
bool kv_pieces_are_complete(const struct kv_stream *stream);
/* Returns whether the consumer may stop early, so that no piece is read before it is needed. */
bool kv_pieces_are_lazy(const struct kv_stream *stream);
/* Acts as kv_stream_next for a stream with pieces. Ordinals count from its first remaining span. */
int kv_pieces_next(struct task *task, struct kv_stream *stream, uint32_t rows_max,
                   struct batch **out, struct err *err) MUST_CHECK;
void kv_pieces_close(struct task *task, struct kv_stream *stream);

/* These visit the leaves that are not closed, in the order of their rows, and then return NULL. */
struct kv_stream *kv_scan_first_leaf(const struct kv_scan *scan);
struct kv_stream *kv_scan_next_leaf(const struct kv_stream *leaf);
uint32_t kv_scan_count_leaves(const struct kv_scan *scan);

/* Returns the scan's snapshot as it holds for the keys of the leaf (ranges.md, N10). */
struct kv_read kv_stream_read(const struct kv_stream *leaf);

#endif
