/* range_plan.c: the rules for splitting and merging the tablets of a group. */
#include "storage/placement/range_plan.h"

#include "storage/kv_schema.h"

enum {
    PARTS_MAX = 64, /* A larger tablet splits in several rounds. */
    EMPTY_PER_SIZE_MAX = 64,
};

uint32_t range_plan_count_parts(uint64_t bytes, uint64_t size_max)
{
    if (bytes <= size_max)
        return 1;
    uint64_t count = 2 * bytes / size_max;
    return count < PARTS_MAX ? (uint32_t)count : PARTS_MAX;
}

/* Returns the length of the fewest columns of the span's end that lie above its start. */
static uint32_t shorten_end(const struct kv_schema *schema, const struct kv_span *span)
{
    for (uint32_t part_count = 1; part_count < schema->n_key; part_count++) {
        bool is_valid;
        uint32_t len =
            kv_schema_prefix_len(schema, part_count, span->end, span->end_len, &is_valid);
        if (is_valid && key_compare(span->end, len, span->start, span->start_len) > 0)
            return len;
    }
    return span->end_len;
}

struct kv_ranges range_plan_split(const struct kv_schema *schema, struct kv_ranges samples,
                                  uint32_t part_count, struct arena *arena)
{
    uint32_t count = part_count < samples.count ? part_count : samples.count;
    struct kv_range *parts = arena_array(arena, struct kv_range, count);
    const uint8_t *start = samples.items[0].span.start;
    uint32_t start_len = samples.items[0].span.start_len;

    for (uint32_t i = 0; i < count; i++) {
        parts[i] = samples.items[((i + 1) * samples.count / count) - 1];
        struct kv_span *span = &parts[i].span;
        if (i + 1 < count)
            span->end_len = shorten_end(schema, span);

        span->start = start;
        span->start_len = start_len;
        start = span->end;
        start_len = span->end_len;
    }
    return (struct kv_ranges){parts, count};
}

static bool fit_together(uint64_t left_bytes, uint64_t right_bytes, uint64_t size_max)
{
    uint64_t empty_bytes = size_max / EMPTY_PER_SIZE_MAX;
    bool has_empty_side = left_bytes <= empty_bytes || right_bytes <= empty_bytes;
    return left_bytes + right_bytes <= (has_empty_side ? size_max / 8 * 7 : size_max / 2);
}

struct kv_ranges range_plan_merge(const struct range_tree *tree, uint64_t size_max,
                                  struct arena *arena)
{
    struct kv_ranges merged = {arena_array(arena, struct kv_range, tree->tablet_count), 0};
    const struct kv_range_stats *end = tree->tablets + tree->tablet_count;
    for (const struct kv_range_stats *next = tree->tablets; next < end;) {
        const struct kv_range_stats *first = next++;
        struct kv_range range = first->range;
        for (uint64_t bytes = first->bytes; next < end; bytes += next++->bytes) {
            const struct kv_span *span = &next->range.span;
            bool is_adjacent =
                !key_compare(range.span.end, range.span.end_len, span->start, span->start_len);
            if (!is_adjacent || !(tree->is_whole || fit_together(bytes, next->bytes, size_max)))
                break;
            range.span.end = span->end;
            range.span.end_len = span->end_len;
        }

        if (next - first > 1)
            merged.items[merged.count++] = range;
    }
    return merged;
}

bool range_plan_intersect(struct kv_span *span, const struct kv_span *other)
{
    if (key_compare(other->start, other->start_len, span->start, span->start_len) > 0) {
        span->start = other->start;
        span->start_len = other->start_len;
    }
    if (other->end &&
        (!span->end || key_compare(other->end, other->end_len, span->end, span->end_len) < 0)) {
        span->end = other->end;
        span->end_len = other->end_len;
    }
    return !span->end || key_compare(span->start, span->start_len, span->end, span->end_len) < 0;
}
