/* kv_scan_split.c: splits a scan into parts for parallel workers (storage/kv_scan_split.h). */
#include "base/mem_budget.h"
#include "storage/kv_scan_split.h"

#include "base/encoding/key.h"
#include "base/mem.h"
#include "storage/kv_scan_narrow.h"
#include "storage/lsm/lsm_scan_pause.h"
#include "storage/txn/gateway/kv_pieces.h"

struct scan_part {
    const struct kv_stream *stream;
    const struct kv_span *spans;
    uint32_t n_spans;
};

struct kv_scan_parts {
    const struct kv_scan *whole;
    struct scan_part *parts;
    uint32_t n;
};

/* Splits one of the stream's key spans into n + 1 parts. `keys` holds the `n` split keys back to
 * back, and ends[i] is the end offset of key i. */
static void split_span(struct kv_scan *scan, struct kv_scan_parts *cut, const struct kv_stream *s,
                       const struct kv_span *whole, const struct buf *keys, const uint32_t *ends,
                       uint32_t n)
{
    const uint8_t *bytes = arena_memdup(&scan->arena, keys->data, keys->len);
    struct kv_span *spans = arena_array(&scan->arena, struct kv_span, n + 1);
    for (uint32_t i = 0; i <= n; i++) {
        spans[i] = *whole;
        if (i > 0) {
            spans[i].start = spans[i - 1].end;
            spans[i].start_len = spans[i - 1].end_len;
        }
        if (i < n) {
            spans[i].end = bytes + (i ? ends[i - 1] : 0);
            spans[i].end_len = ends[i] - (i ? ends[i - 1] : 0);
        }
        cut->parts[cut->n++] = (struct scan_part){s, &spans[i], 1};
    }
}

static struct lsm_scan *get_tablet_scan(const struct kv_stream *s)
{
    return s->local ? txn_scan_tablet(s->local) : s->temp.rows;
}

static int split_by_size(struct task *task, struct kv_scan *scan, struct kv_scan_parts *cut,
                         const struct kv_stream *s, const struct kv_span *span, uint32_t n_wanted,
                         struct err *err)
{
    struct buf keys = {0};
    uint32_t *ends = arena_array(&scan->arena, uint32_t, n_wanted), n = 0;
    struct lsm_snapshot *snapshot = lsm_scan_snapshot(get_tablet_scan(s));
    int code = lsm_snapshot_split(task, snapshot, span, n_wanted, &keys, ends, &n, err);
    lsm_snapshot_release(snapshot);
    /* If a file is unreadable, leave the span in one part. Reading that part falls back to a
     * healthy replica. */
    if (!code || lsm_is_unreadable(code)) {
        split_span(scan, cut, s, span, &keys, ends, code ? 0 : n);
        code = 0;
    }
    buf_done(&keys);
    return code;
}

static int split_stream(struct task *task, struct kv_scan *scan, struct kv_scan_parts *cut,
                        const struct kv_stream *s, uint32_t n_wanted, struct err *err)
{
    if (s->spec.n_spans > n_wanted) {
        uint32_t each = (s->spec.n_spans + n_wanted - 1) / n_wanted;
        for (uint32_t at = 0, left; (left = s->spec.n_spans - at); at += left < each ? left : each)
            cut->parts[cut->n++] = (struct scan_part){s, s->spans + at, left < each ? left : each};
        return 0;
    }

    /* A few spans can be long, as the key ranges of a fragment are. */
    for (const struct kv_span *span = s->spans; span < s->spans + s->spec.n_spans; span++) {
        uint32_t count = span->point ? 1 : n_wanted / s->spec.n_spans;
        if (split_by_size(task, scan, cut, s, span, count, err))
            return err->code;
    }
    return 0;
}

int kv_scan_split(struct task *task, struct kv_scan *scan, uint32_t n_wanted,
                  const struct kv_scan_parts **out, uint32_t *n_parts, struct err *err)
{
    const struct kv_scan_spec *spec = scan->spec;
    *n_parts = 0;
    if (scan->merges || spec->lock || spec->reverse || spec->with_span || !scan->n_streams)
        return 0;
    if (scan->is_read_ahead)
        return 0;
    for (struct kv_stream *s = kv_scan_first_leaf(scan); s; s = kv_scan_next_leaf(s)) {
        int code = kv_stream_open(task, s, err);
        lsm_scan_pause(get_tablet_scan(s));
        if (code || !(s->local ? txn_scan_may_split(s->local) : s->temp.rows && !s->spans->point))
            return code;

        bool has_new_leaf = s->parent && !s->next_piece && kv_pieces_extend(s->parent);
        if (has_new_leaf && kv_scan_prepare_leaves(task, scan, err))
            return err->code;
    }

    uint32_t leaf_count = kv_scan_count_leaves(scan), each = n_wanted / leaf_count + 1;
    struct kv_scan_parts *cut = arena_new(&scan->arena, struct kv_scan_parts);
    cut->whole = scan;
    cut->parts = arena_array(&scan->arena, struct scan_part, (size_t)each * leaf_count);
    for (struct kv_stream *s = kv_scan_first_leaf(scan); s; s = kv_scan_next_leaf(s)) {
        int code = split_stream(task, scan, cut, s, each, err);
        if (code)
            return code;
    }
    *out = cut;
    *n_parts = cut->n;
    return 0;
}

/* Shortens a span's start to its first key column. A start that ends within that column already
 * divides no value. */
static void shorten_start(struct kv_scan *scan, struct kv_span *span)
{
    const struct kv_schema *schema = scan->spec->schema;
    struct key_part first = {.kind = schema->columns[schema->key->column].kind,
                             .desc = schema->key->desc,
                             .nulls_first = schema->key->nulls_first};
    const uint8_t *start = span->start, *at = start;
    struct datum value;
    if (key_decode(&at, start + span->start_len, &first, &value, &scan->arena))
        span->start_len = (uint32_t)(at - start);
}

static bool continues(const struct scan_part *last, const struct scan_part *next)
{
    const struct kv_span *a = last->spans, *b = next->spans;
    return last->stream == next->stream &&
           key_compare(a->end, a->end_len, b->start, b->start_len) == 0;
}

uint32_t kv_scan_align_parts(struct kv_scan *scan, const struct kv_scan_parts **cut)
{
    enum { MERGED_SHARE_MAX = 8 };
    const struct kv_scan_parts *old = *cut;
    struct kv_span *spans = arena_array(&scan->arena, struct kv_span, old->n);
    struct scan_part *parts = arena_array(&scan->arena, struct scan_part, old->n);
    uint32_t count = 0;
    for (const struct scan_part *part = old->parts; part < old->parts + old->n; part++) {
        if (part->n_spans > 1 || part->spans->point)
            return 0;
        struct kv_span span = *part->spans;
        if (count && continues(&parts[count - 1], part)) {
            struct kv_span *last = &spans[count - 1];
            shorten_start(scan, &span);
            bool is_merged =
                key_compare(span.start, span.start_len, last->start, last->start_len) <= 0;
            last->end = is_merged ? span.end : span.start;
            last->end_len = is_merged ? span.end_len : span.start_len;
            if (is_merged)
                continue;
        } else if (count && parts[count - 1].stream->spec.shard == part->stream->spec.shard) {
            /* The boundary between two groups or two spans cannot be shifted. */
            const struct kv_span *last = &spans[count - 1];
            struct kv_span value = span;
            shorten_start(scan, &value);
            if (key_compare(value.start, value.start_len, last->end, last->end_len) < 0)
                return 0;
        }
        spans[count] = span;
        parts[count] = (struct scan_part){part->stream, &spans[count], 1};
        count++;
    }
    if (old->n - count > old->n / MERGED_SHARE_MAX)
        return 0;
    struct kv_scan_parts aligned = {scan, parts, count};
    *cut = arena_memdup(&scan->arena, &aligned, sizeof aligned);
    return count;
}

int kv_scan_part_open(struct task *task, const struct kv_scan_parts *cut, uint32_t part,
                      struct kv_scan **out, struct err *err)
{
    return kv_scan_part_open_narrowed(task, cut, part, NULL, out, err);
}

int kv_scan_part_open_narrowed(struct task *task, const struct kv_scan_parts *cut, uint32_t part,
                               const struct kv_test *test, struct kv_scan **out, struct err *err)
{
    const struct kv_scan *whole = cut->whole;
    const struct scan_part *p = &cut->parts[part];
    struct kv_scan *scan = mem_zalloc(1, sizeof *scan);
    arena_init(&scan->arena, mem_budget_for_arena(BUDGET_STATEMENTS));
    scan->kv = whole->kv;
    scan->read = whole->read;
    scan->spec = whole->spec;
    scan->with_key = whole->with_key;
    scan->n_streams = 1;
    struct kv_stream *s = scan->streams = arena_new(&scan->arena, struct kv_stream);
    *s = (struct kv_stream){.scan = scan,
                            .spec = p->stream->spec,
                            .group = p->stream->group,
                            .opened = true,
                            .has_moved = p->stream->has_moved};
    s->spec.spans = s->spans = arena_memdup(&scan->arena, p->spans, p->n_spans * sizeof *p->spans);
    s->spec.n_spans = p->n_spans;
    if (test && s->spec.n_tests < UINT16_MAX) {
        struct kv_test *tests = arena_array(&scan->arena, struct kv_test, s->spec.n_tests + 1);
        tests[0] = *test;
        for (uint32_t i = 0; i < s->spec.n_tests; i++)
            tests[i + 1] = s->spec.tests[i];
        s->spec.tests = tests;
        s->spec.n_tests++;
    }
    int code =
        p->stream->local
            ? txn_scan_open_part(task, p->stream->local, &s->spec, &s->local, err)
            : temp_scan_open_part(task, &s->temp, &p->stream->temp, s->spans, p->n_spans, err);
    if (code) {
        kv_scan_close(task, scan);
        return code;
    }
    *out = scan;
    return 0;
}
