/* kv_readers.c: divides a scan into shares, and spreads those of a long one over the replicas. */
#include "base/config/optimization.h"
#include "storage/kv_cluster_version.h"
#include "storage/kv_range_stats.h"
#include "storage/kv_readers.h"
#include "storage/kv_statement_snapshot.h"
#include "storage/txn/gateway/kv_scan.h"

/* Up to so many ranges are each divided among their replicas. More of them even out anyway. */
enum { DIVIDED_RANGES_MAX = 12 };

static node_id find_leader(struct kv *kv, uint32_t group)
{
    struct store_route route;
    return store_route(kv->store, group, &route) ? route.leader_node : 0;
}

/* Moves a share to the replica that has the fewest shares, if that makes the counts more even. */
static bool move_share(struct kv *kv, uint32_t group, uint16_t *counts, node_id *node)
{
    struct store_route route;
    node_id from = *node;
    if (!store_route(kv->store, group, &route))
        return false;
    counts[from]--;
    for (uint32_t i = 0; i < route.n_replicas; i++)
        if (counts[route.nodes[i]] < counts[*node] && store_node_alive(kv->store, route.nodes[i]))
            *node = route.nodes[i];
    counts[*node]++;
    return *node != from;
}

static bool uses_followers(struct kv *kv, const struct kv_share_request *request)
{
    const struct kv_read *read = request->read;
    return request->is_long && !read->has_writes && read->isolation != KV_SERIALIZABLE &&
           OPTIMIZATION(follower_reads);
}

/* ---- shards ---- */

/* Returns the node that leads all tablets, or else this node, whose scan asks only the leaders that
 * it needs. */
static node_id find_common_leader(struct kv *kv, const struct kv_schema *schema)
{
    uint32_t groups[TXN_GROUP_ID_MAX + 1];
    uint32_t count = kv_range_add_owners(kv, schema, groups, 0);
    node_id leader = find_leader(kv, groups[0]);
    for (uint32_t i = 1; i < count; i++)
        if (find_leader(kv, groups[i]) != leader)
            return kv->self;
    return leader;
}

/* The middle tablet stands for a shard that several groups share. */
static uint32_t find_main_group(struct kv *kv, const struct kv_schema *schema, uint16_t shard,
                                struct arena *arena)
{
    if (!kv_range_has_moved(kv, schema->id))
        return kv_group_of(kv, schema, shard);
    struct kv_ranges tablets = kv_range_list(kv, schema, shard, arena);
    return tablets.items[tablets.count / 2].group;
}

/* A shard stays with its leader unless that node has too many. */
static void even_out(struct kv *kv, const uint32_t *groups, struct kv_shares shares)
{
    enum { PASSES_MAX = 4 };
    uint16_t counts[NODE_SET_MAX + 1] = {0};
    for (uint32_t i = 0; i < shares.count; i++)
        counts[shares.nodes[i]]++;

    bool has_moved = true;
    for (int pass = 0; has_moved && pass < PASSES_MAX; pass++) {
        has_moved = false;
        for (uint32_t i = 0; i < shares.count; i++)
            has_moved |= move_share(kv, groups[i], counts, &shares.nodes[i]);
    }
}

static struct kv_shares place_shards(struct kv *kv, const struct kv_share_request *request,
                                     struct arena *arena)
{
    const struct kv_schema *schema = request->schema;
    struct kv_shares shares = {schema->n_shards, arena_array(arena, node_id, schema->n_shards)};
    if (shares.count == 1) {
        if (kv_range_has_moved(kv, schema->id))
            shares.nodes[0] = find_common_leader(kv, schema);
        else
            kv_place(kv, schema, shares.nodes);
        return shares;
    }

    uint32_t *groups = arena_array(arena, uint32_t, shares.count);
    for (uint16_t shard = 0; shard < schema->n_shards; shard++) {
        groups[shard] = find_main_group(kv, schema, shard, arena);
        shares.nodes[shard] = find_leader(kv, groups[shard]);
    }
    if (uses_followers(kv, request))
        even_out(kv, groups, shares);
    return shares;
}

/* ---- key ranges ---- */

/* Returns equal parts of each range, one for each replica, or no ranges after an error. */
static struct kv_ranges divide_ranges(struct task *task, struct kv *kv, struct kv_ranges ranges,
                                      struct arena *arena)
{
    size_t room = (size_t)ranges.count * PLACE_REPLICAS_MAX;
    struct kv_ranges all = {arena_array(arena, struct kv_range, room)};
    for (const struct kv_range *r = ranges.items; r < ranges.items + ranges.count; r++) {
        struct store_route route;
        uint32_t count = store_route(kv->store, r->group, &route) ? route.n_replicas : 1;
        count = count < PLACE_REPLICAS_MAX ? count : PLACE_REPLICAS_MAX;

        struct kv_ranges parts;
        struct err ignored; /* The scan reports it if it needs this group. */
        if (kv_range_divide(task, kv, r, KV_RANGE_BY_SIZE_NEARBY, count, arena, &parts, &ignored))
            return (struct kv_ranges){0};
        memcpy(all.items + all.count, parts.items, parts.count * sizeof *parts.items);
        all.count += parts.count;
    }
    return all;
}

/* A short statement asks only some groups for its snapshot. The others need their leaders. */
static bool has_asked_groups(const struct kv_read *read, struct kv_ranges ranges)
{
    if (read->n_opened && kv_read_is_final(read))
        return true;
    for (uint32_t i = 0; i < ranges.count; i++)
        if (!kv_read_is_opened(read, ranges.items[i].group))
            return false;
    return true;
}

/* Returns ranges that are small enough to be evened out among the replicas. */
static struct kv_ranges refine_ranges(struct task *task, struct kv *kv,
                                      const struct kv_share_request *request,
                                      struct kv_ranges by_group, struct arena *arena)
{
    struct kv_ranges tablets = kv_range_list(kv, request->schema, 0, arena);
    struct kv_ranges coarse = request->is_partial ? tablets : by_group;
    if (task && coarse.count <= DIVIDED_RANGES_MAX) {
        struct kv_ranges parts = divide_ranges(task, kv, coarse, arena);
        if (parts.count)
            return parts;
    }
    return tablets.count > KV_SHARES_MAX && by_group.count > DIVIDED_RANGES_MAX ? by_group
                                                                                : tablets;
}

/* Begins a share at the range's start, or returns false if the last share would then be empty. */
static bool add_span(const struct kv_share_request *request, const struct kv_range *range,
                     struct kv_shares *shares)
{
    struct kv_span span = {.start = range->span.start, .start_len = range->span.start_len};
    if (request->division == KV_DIVIDE_BY_FIRST_COLUMN) {
        /* A key that ends within the first column divides no value. */
        bool is_whole = true;
        uint32_t len =
            kv_schema_prefix_len(request->schema, 1, span.start, span.start_len, &is_whole);
        span.start_len = is_whole ? len : span.start_len;
    }

    if (shares->count) {
        struct kv_span *last = &shares->spans[shares->count - 1];
        if (key_compare(span.start, span.start_len, last->start, last->start_len) <= 0)
            return false;
        last->end = span.start;
        last->end_len = span.start_len;
    }
    shares->spans[shares->count++] = span;
    return true;
}

static struct kv_shares place_ranges(struct task *task, struct kv *kv,
                                     const struct kv_share_request *request, struct arena *arena)
{
    struct kv_ranges ranges = kv_range_route(kv, request->schema, 0, NULL, arena);
    bool is_spread = uses_followers(kv, request) && has_asked_groups(request->read, ranges);
    if (is_spread)
        ranges = refine_ranges(task, kv, request, ranges, arena);

    struct kv_shares shares = {.nodes = arena_array(arena, node_id, ranges.count),
                               .spans = arena_array(arena, struct kv_span, ranges.count)};
    uint16_t counts[NODE_SET_MAX + 1] = {0};
    uint32_t step = (ranges.count - 1) / KV_SHARES_MAX + 1;
    for (uint32_t i = 0; i < ranges.count; i += step) {
        const struct kv_range *range = &ranges.items[i];
        if (!add_span(request, range, &shares))
            continue;

        /* Evening out at each step also spreads any part of the table. */
        node_id *node = &shares.nodes[shares.count - 1];
        *node = find_leader(kv, range->group);
        counts[*node]++;
        if (is_spread)
            (void)move_share(kv, range->group, counts, node);
    }
    return shares;
}

struct kv_shares kv_place_readers(struct task *task, struct kv *kv,
                                  const struct kv_share_request *request, struct arena *arena)
{
    return request->division == KV_DIVIDE_BY_SHARD ? place_shards(kv, request, arena)
                                                   : place_ranges(task, kv, request, arena);
}
