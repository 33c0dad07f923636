/* lsm_spans.c: relates key spans to keys and files. */
#include "storage/lsm/lsm_spans.h"

#include "base/encoding/key.h"

uint32_t lsm_spans_locate(struct lsm_spans spans, const uint8_t *key, size_t key_len)
{
    uint32_t low = 0, high = 2 * spans.count;
    while (low < high) {
        uint32_t middle = (low + high) / 2;
        const struct kv_span *span = &spans.items[middle / 2];
        bool is_passed = middle % 2
                             ? span->end && key_compare(span->end, span->end_len, key, key_len) <= 0
                             : key_compare(span->start, span->start_len, key, key_len) <= 0;
        if (is_passed)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

bool lsm_spans_contain(struct lsm_spans spans, const uint8_t *key, size_t key_len)
{
    return lsm_spans_locate(spans, key, key_len) % 2;
}

struct kv_span lsm_spans_take_touching(struct lsm_spans spans, uint32_t *index)
{
    struct kv_span span = spans.items[(*index)++];
    for (; *index < spans.count; ++*index) {
        const struct kv_span *next = &spans.items[*index];
        if (key_compare(span.end, span.end_len, next->start, next->start_len) != 0)
            break;
        span.end = next->end;
        span.end_len = next->end_len;
    }
    return span;
}

bool lsm_spans_cover_all(struct lsm_spans spans)
{
    uint32_t index = 0;
    return spans.count && !spans.items[0].start_len && !lsm_spans_take_touching(spans, &index).end;
}

static bool contain_any_start(struct lsm_spans spans, struct lsm_spans others)
{
    for (uint32_t i = 0; i < others.count; i++)
        if (lsm_spans_contain(spans, others.items[i].start, others.items[i].start_len))
            return true;
    return false;
}

bool lsm_spans_are_disjoint(struct lsm_spans a, struct lsm_spans b)
{
    return !contain_any_start(a, b) && !contain_any_start(b, a);
}

struct lsm_spans lsm_spans_find_overlapping(struct lsm_spans spans,
                                            const struct manifest_file *file)
{
    uint32_t first = lsm_spans_locate(spans, file->min_key, file->min_key_len) / 2;
    uint32_t end = (lsm_spans_locate(spans, file->max_key, file->max_key_len) + 1) / 2;
    return (struct lsm_spans){end > first ? spans.items + first : NULL, end - first};
}
