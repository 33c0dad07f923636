/* kv_range.c: routes keys by the node's directory. The requests are in range_request.c. */
#include "storage/kv_range.h"

#include "storage/txn/group/kv_core.h"

bool kv_range_has_moved(struct kv *kv, storage_id storage)
{
    return range_directory_has_members(&kv->directory, storage);
}

uint32_t kv_range_member_count(struct kv *kv, storage_id table)
{
    if (!range_directory_may_have(&kv->directory, table))
        return 0;

    uint32_t count = range_directory_lock(&kv->directory, table)->member_count;
    range_directory_unlock(&kv->directory);
    return count;
}

uint64_t kv_range_move_count(struct kv *kv)
{
    return atomic_load(&kv->directory.move_count);
}

static struct kv_range range_in_root(struct kv *kv, const struct kv_schema *schema, uint16_t shard,
                                     const struct kv_span *span)
{
    return (struct kv_range){schema->id, shard, kv_group_of(kv, schema, shard),
                             span ? *span : (struct kv_span){0}};
}

static struct kv_ranges cut(struct kv *kv, struct kv_range range, bool joins_neighbors,
                            struct arena *arena)
{
    if (joins_neighbors && !range_directory_may_have(&kv->directory, range.storage))
        return range_map_cut(&(struct range_map){0}, &range, true, arena);

    const struct range_map *map = range_directory_lock(&kv->directory, range.storage);
    struct kv_ranges pieces = range_map_cut(map, &range, joins_neighbors, arena);
    range_directory_unlock(&kv->directory);
    return pieces;
}

struct kv_ranges kv_range_list(struct kv *kv, const struct kv_schema *schema, uint16_t shard,
                               struct arena *arena)
{
    return cut(kv, range_in_root(kv, schema, shard, NULL), false, arena);
}

struct kv_ranges kv_range_route(struct kv *kv, const struct kv_schema *schema, uint16_t shard,
                                const struct kv_span *span, struct arena *arena)
{
    return cut(kv, range_in_root(kv, schema, shard, span), true, arena);
}

struct kv_range kv_range_route_first(struct kv *kv, const struct kv_schema *schema, uint16_t shard,
                                     const struct kv_span *span, bool is_reverse,
                                     struct arena *arena)
{
    struct kv_range range = range_in_root(kv, schema, shard, span);
    const struct range_map *map = range_directory_lock(&kv->directory, schema->id);
    range = range_map_cut_first(map, &range, is_reverse, arena);
    range_directory_unlock(&kv->directory);
    return range;
}

uint32_t kv_range_group_of(struct kv *kv, const struct kv_schema *schema, uint16_t shard,
                           const uint8_t *key, uint32_t key_len)
{
    if (!range_directory_may_have(&kv->directory, schema->id))
        return kv_group_of(kv, schema, shard);

    struct kv_span point = {.start = key, .start_len = key_len, .point = true};
    struct kv_range range = range_in_root(kv, schema, shard, &point);
    return range_directory_find_owner(&kv->directory, &range);
}

/* ---- the groups of a table ---- */

struct group_list {
    uint32_t *groups;
    uint32_t count;
    uint64_t bits[TXN_GROUP_ID_MAX / 64 + 1];
};

static void add_group(struct group_list *list, uint32_t group)
{
    uint64_t bit = UINT64_C(1) << group % 64;
    if (!(list->bits[group / 64] & bit))
        list->groups[list->count++] = group;
    list->bits[group / 64] |= bit;
}

static void resume_list(struct group_list *list, uint32_t *groups, uint32_t count)
{
    *list = (struct group_list){0};
    list->groups = groups;
    for (uint32_t i = 0; i < count; i++)
        add_group(list, groups[i]);
}

/* Adds the owners of a shard, whose bounds begin at *at, and moves *at past those. */
static void add_shard_owners(struct group_list *list, const struct range_map *map, uint32_t shard,
                             uint32_t root, uint32_t *at)
{
    uint32_t group = *at ? map->bounds[*at - 1].group : 0;
    for (; *at < map->bound_count && map->bounds[*at].shard == shard; ++*at) {
        if (map->bounds[*at].key_len)
            add_group(list, group ? group : root);
        group = map->bounds[*at].group;
    }
    add_group(list, group ? group : root);
}

uint32_t kv_range_add_owners(struct kv *kv, const struct kv_schema *schema, uint32_t *groups,
                             uint32_t count)
{
    struct group_list list;
    resume_list(&list, groups, count);

    bool may_have_moved = range_directory_may_have(&kv->directory, schema->id);
    const struct range_map *map =
        may_have_moved ? range_directory_lock(&kv->directory, schema->id) : &(struct range_map){0};
    for (uint32_t shard = 0, at = 0; shard < schema->n_shards; shard++)
        add_shard_owners(&list, map, shard, kv_group_of(kv, schema, shard), &at);
    if (may_have_moved)
        range_directory_unlock(&kv->directory);
    return list.count;
}

uint32_t kv_range_add_members(struct kv *kv, const struct kv_schema *schema, uint32_t *groups,
                              uint32_t count)
{
    struct group_list list;
    resume_list(&list, groups, count);
    for (uint32_t shard = 0; shard < schema->n_shards; shard++)
        add_group(&list, kv_group_of(kv, schema, shard));
    if (!range_directory_may_have(&kv->directory, schema->home))
        return list.count;

    const struct range_map *map = range_directory_lock(&kv->directory, schema->home);
    for (uint32_t i = 0; i < map->member_count; i++)
        add_group(&list, map->members[i]);
    range_directory_unlock(&kv->directory);
    return list.count;
}
