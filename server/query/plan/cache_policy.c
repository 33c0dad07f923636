/* cache_policy.c: moves items between the cold and the hot segment. */
#include "server/query/plan/cache_policy.h"

#include "server/query/plan/cache_shrink.h"

enum {
    /* A statement uses an item several times, so a use this soon after another is not a reuse. */
    CORRELATED_USES = 64,
    BYTES_FOR_HISTORY_SLOT = 2048,
};

void cache_policy_init(struct cache_policy *policy, struct cache_limits limits)
{
    *policy = (struct cache_policy){.limits = limits};
    list_init(&policy->hot.items);
    list_init(&policy->cold.items);
    tag_table_init(&policy->history, limits.bytes_max / BYTES_FOR_HISTORY_SLOT);
}

void cache_policy_done(struct cache_policy *policy)
{
    tag_table_done(&policy->history);
}

static struct cache_item *find_first(const struct cache_segment *segment)
{
    struct list_node *first = list_first(&segment->items);
    return first ? container_of(first, struct cache_item, link) : NULL;
}

static void unlink_item(struct cache_policy *policy, struct cache_item *item)
{
    struct cache_segment *segment = item->is_hot ? &policy->hot : &policy->cold;
    list_remove(&item->link);
    segment->size_bytes -= item->size_bytes;
}

static void append_item(struct cache_policy *policy, struct cache_item *item, bool is_hot)
{
    struct cache_segment *segment = is_hot ? &policy->hot : &policy->cold;
    item->is_hot = is_hot;
    list_push_back(&segment->items, &item->link);
    segment->size_bytes += item->size_bytes;
}

/* Makes room among the hot items for `item`, whose previous use was `idle` uses ago. Returns false
 * if that would displace an item that has been used since. */
static bool make_hot_room(struct cache_policy *policy, const struct cache_item *item, uint32_t idle)
{
    const struct cache_limits *limits = &policy->limits;
    uint64_t quarter = limits->bytes_max / 4;
    uint64_t hot_bytes_max =
        limits->bytes_max - (limits->cold_bytes_max < quarter ? limits->cold_bytes_max : quarter);
    if (item->size_bytes >= hot_bytes_max)
        return false;
    while (policy->hot.size_bytes + item->size_bytes > hot_bytes_max) {
        struct cache_item *oldest = find_first(&policy->hot);
        if (!oldest || policy->now - oldest->used_at <= idle)
            return false;
        unlink_item(policy, oldest);
        append_item(policy, oldest, false);
        list_remove(&oldest->link);
        list_push_front(&policy->cold.items, &oldest->link);
    }
    return true;
}

void cache_policy_add(struct cache_policy *policy, struct cache_item *item, uint64_t hash,
                      uint64_t size_bytes)
{
    uint32_t used_at;
    *item = (struct cache_item){.hash = hash, .size_bytes = size_bytes, .used_at = ++policy->now};
    item->number = ++policy->added_count;
    bool is_hot = tag_table_take(&policy->history, hash, &used_at) &&
                  make_hot_room(policy, item, policy->now - used_at);
    append_item(policy, item, is_hot);
}

void cache_policy_favor(struct cache_policy *policy, struct cache_item *item)
{
    if (item->is_hot || !make_hot_room(policy, item, UINT32_MAX))
        return;
    unlink_item(policy, item);
    append_item(policy, item, true);
}

void cache_policy_touch(struct cache_policy *policy, struct cache_item *item)
{
    uint32_t idle = ++policy->now - item->used_at;
    bool is_reuse = idle > CORRELATED_USES;
    if (item->is_hot || is_reuse)
        item->used_at = policy->now;
    unlink_item(policy, item);
    append_item(policy, item, item->is_hot || (is_reuse && make_hot_room(policy, item, idle)));
}

void cache_policy_remove(struct cache_policy *policy, struct cache_item *item)
{
    unlink_item(policy, item);
    tag_table_put(&policy->history, item->hash, item->used_at);
}

static struct cache_item *find_evictable(const struct cache_policy *policy,
                                         const struct cache_segment *segment)
{
    list_each(struct cache_item, item, &segment->items,
              link) if (policy->added_count - item->number >=
                        policy->limits.kept_count) return item;
    return NULL;
}

struct cache_item *cache_policy_victim(const struct cache_policy *policy, bool is_short_of_memory)
{
    const struct cache_limits *limits = &policy->limits;
    const struct cache_segment *cold = &policy->cold, *hot = &policy->hot;
    bool is_full = is_short_of_memory || cold->size_bytes + hot->size_bytes > limits->bytes_max;
    if (!is_full && cold->size_bytes <= limits->cold_bytes_max)
        return NULL;
    struct cache_item *victim = find_evictable(policy, cold);
    return victim || !is_full ? victim : find_evictable(policy, hot);
}

struct cache_item *cache_policy_any(const struct cache_policy *policy)
{
    return find_first(list_is_empty(&policy->cold.items) ? &policy->hot : &policy->cold);
}

struct cache_item *cache_policy_surplus(struct cache_policy *policy)
{
    uint64_t size_bytes = policy->cold.size_bytes + policy->hot.size_bytes;
    return cache_policy_victim(policy, size_bytes > policy->limits.bytes_max / 8);
}
