/* kv_pieces.c: divides a stream among the groups of its keys. */
#include "storage/txn/gateway/kv_pieces.h"

#include <assert.h>

#include "base/config/optimization.h"
#include "storage/kv_range.h"
#include "storage/kv_statement_snapshot.h"
#include "storage/txn/gateway/kv_snapshot.h"

/* Appends a piece without spans. */
static struct kv_stream *add_piece(struct kv_stream *s, uint32_t group)
{
    struct kv_pieces *pieces = s->pieces;
    struct kv_stream *piece = arena_alloc(&s->scan->arena, sizeof *piece);
    *piece = (struct kv_stream){.scan = s->scan,
                                .spec = s->spec,
                                .group = group,
                                .limit = s->limit,
                                .has_moved = true,
                                .parent = s};
    piece->spec.n_spans = 0;

    if (pieces->first)
        pieces->last->next_piece = piece;
    else
        pieces->first = piece;
    s->scan->further_tablets += pieces->last != NULL;
    pieces->last = piece;
    s->scan->piece_count++;
    return piece;
}

static void allocate_spans(struct kv_stream *piece, uint32_t count)
{
    struct arena *arena = &piece->scan->arena;
    piece->spec.spans = piece->spans = arena_array(arena, struct kv_span, count);
    piece->ordinals = arena_array(arena, uint32_t, count);
    piece->spec.n_spans = 0;
}

static void add_span(struct kv_stream *piece, uint32_t ordinal)
{
    piece->spans[piece->spec.n_spans] = piece->parent->spans[ordinal];
    piece->ordinals[piece->spec.n_spans++] = ordinal;
}

/* ---- points ---- */

static uint32_t group_of_point(const struct kv_stream *s, const struct kv_span *point)
{
    return kv_range_group_of(s->scan->kv, s->spec.schema, s->spec.shard, point->start,
                             point->start_len);
}

static void route_points(struct kv_stream *s)
{
    uint32_t count = s->spec.n_spans;
    struct kv_stream **owners = arena_array(&s->scan->arena, struct kv_stream *, count);
    for (uint32_t i = 0; i < count; i++) {
        uint32_t group = group_of_point(s, &s->spans[i]);
        struct kv_stream *piece = s->pieces->first;
        while (piece && piece->group != group)
            piece = piece->next_piece;
        owners[i] = piece ? piece : add_piece(s, group);
        owners[i]->spec.n_spans++;
    }

    for (struct kv_stream *piece = s->pieces->first; piece; piece = piece->next_piece) {
        allocate_spans(piece, piece->spec.n_spans);
        piece->spec.with_span = true; /* The ordinals tell which points have no row. */
        piece->merge_rows = BATCH_ROWS;
    }
    for (uint32_t i = 0; i < count; i++)
        add_span(owners[i], i);

    s->pieces->owners = owners;
    s->pieces->routed_count = count;
}

/* ---- key ranges ---- */

/* Returns the index of the span that the scan reads after `count` others. */
static uint32_t span_after(const struct kv_stream *s, uint32_t count)
{
    return s->spec.reverse ? s->spec.n_spans - 1 - count : count;
}

/* Returns the keys that the scan reads next, as far as one group owns them. */
static struct kv_range peek_range(struct kv_stream *s)
{
    return kv_range_route_first(s->scan->kv, s->spec.schema, s->spec.shard, &s->pieces->rest,
                                s->spec.reverse, &s->scan->arena);
}

/* Advances past the result of peek_range, and returns whether that has ended a span. */
static bool pass_range(struct kv_stream *s, const struct kv_span *passed)
{
    struct kv_pieces *pieces = s->pieces;
    struct kv_span *rest = &pieces->rest;
    if (s->spec.reverse) {
        rest->end = passed->start;
        rest->end_len = passed->start_len;
    } else {
        rest->start = passed->end;
        rest->start_len = passed->end_len;
    }

    bool has_ended = rest->point || !rest->start || kv_span_is_empty(rest);
    if (has_ended && ++pieces->routed_count < s->spec.n_spans)
        *rest = s->spans[span_after(s, pieces->routed_count)];
    return has_ended;
}

bool kv_pieces_are_complete(const struct kv_stream *stream)
{
    return !stream->pieces || stream->pieces->routed_count == stream->spec.n_spans;
}

bool kv_pieces_extend(struct kv_stream *stream)
{
    if (kv_pieces_are_complete(stream))
        return false;

    /* Only the first and the last span of a run can be cut. */
    uint32_t first_at = span_after(stream, stream->pieces->routed_count), count = 1;
    struct kv_range first = peek_range(stream), last = first;
    bool is_reverse = stream->spec.reverse;
    bool is_alone =
        is_reverse && first.span.point; /* A run of only points would be read forward. */
    while (pass_range(stream, &last.span) && !kv_pieces_are_complete(stream) && !is_alone) {
        struct kv_range next = peek_range(stream);
        if (next.group != first.group)
            break;
        last = next;
        count++;
    }

    struct kv_stream *piece = add_piece(stream, first.group);
    uint32_t lowest = is_reverse ? first_at + 1 - count : first_at;
    allocate_spans(piece, count);
    for (uint32_t i = 0; i < count; i++)
        add_span(piece, lowest + i);
    piece->spans[span_after(piece, 0)] = first.span;
    piece->spans[span_after(piece, count - 1)] = last.span;
    return true;
}

bool kv_pieces_are_lazy(const struct kv_stream *stream)
{
    bool is_ordered_range = stream->scan->spec->ordered && stream->spec.n_spans == 1;
    return !stream->pieces->owners &&
           (stream->limit || stream->spec.rows_wanted || is_ordered_range);
}

void kv_pieces_refill(struct kv_stream *s)
{
    int64_t count = kv_pieces_are_lazy(s) ? 1 : OPTIMIZATION(scan_pieces_ahead);
    while (count > 0 && kv_pieces_extend(s))
        count--;
    s->pieces->is_started = false;
}

/* ---- both ---- */

static bool has_only_points(const struct kv_stream *s)
{
    for (uint32_t i = 0; i < s->spec.n_spans; i++)
        if (!s->spans[i].point)
            return false;
    return true;
}

void kv_pieces_route(struct kv_stream *stream)
{
    assert(!stream->pieces && !stream->local && !stream->fetching && stream->spec.n_spans);
    stream->has_moved = true;
    stream->lease_ts = 0;
    if (stream->spec.n_spans == 1 && stream->spans->point) {
        stream->group = group_of_point(stream, stream->spans);
        return;
    }

    struct kv_pieces *pieces = stream->pieces = arena_new(&stream->scan->arena, struct kv_pieces);
    pieces->rest = stream->spans[span_after(stream, 0)];
    if (has_only_points(stream))
        route_points(stream);
    else
        kv_pieces_refill(stream);

    stream->group = pieces->first->group;
    if (pieces->first == pieces->last && kv_pieces_are_complete(stream)) {
        stream->pieces = NULL;
        stream->scan->piece_count--;
    } else {
        stream->opened = true; /* Only its pieces read. */
    }
}

/* ---- leaves ---- */

/* A stream whose pieces are all closed stands for itself, and counts as opened. */
static struct kv_stream *descend(struct kv_stream *s)
{
    while (s->pieces && s->pieces->first)
        s = s->pieces->first;
    return s;
}

struct kv_stream *kv_scan_first_leaf(const struct kv_scan *scan)
{
    return scan->n_streams ? descend(scan->streams) : NULL;
}

struct kv_stream *kv_scan_next_leaf(const struct kv_stream *leaf)
{
    const struct kv_stream *s = leaf;
    for (; s->parent; s = s->parent)
        if (s->next_piece)
            return descend(s->next_piece);

    const struct kv_scan *scan = s->scan;
    uint32_t next = (uint32_t)(s - scan->streams) + 1;
    return next < scan->n_streams ? descend(&scan->streams[next]) : NULL;
}

uint32_t kv_scan_count_leaves(const struct kv_scan *scan)
{
    uint32_t count = 0;
    for (const struct kv_stream *s = kv_scan_first_leaf(scan); s; s = kv_scan_next_leaf(s))
        count++;
    return count;
}

struct kv_read kv_stream_read(const struct kv_stream *leaf)
{
    struct kv_read read = leaf->scan->read;
    if (!leaf->has_moved || !kv_read_is_final(&read) || kv_read_is_opened(&read, KV_EVERY_GROUP))
        return read;

    /* A final snapshot that has asked the root for this table has asked every group that had keys
     * of the shard. Otherwise the keys may have come here from a group that was not asked. */
    const struct kv_schema *schema = leaf->spec.schema;
    uint32_t root = kv_group_of(leaf->scan->kv, schema, leaf->spec.shard);
    read.n_opened = kv_read_is_opened(&read, root) && kv_read_has_asked_table(&read, schema->home);
    read.opened = &leaf->group;
    return read;
}
