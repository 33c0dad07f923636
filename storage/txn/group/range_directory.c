/* range_directory.c: keeps range maps under a lock, and exchanges their changes. */
#include "storage/txn/group/range_directory.h"

#include <stdlib.h>

#include "base/arena.h"
#include "base/mem.h"

struct table {
    struct arena arena;
    struct range_map map;
    uint32_t version; /* The version of its last change. */
};

static void destroy_table(struct table *table)
{
    if (table)
        arena_done(&table->arena);
    free(table);
}

void range_directory_init(struct range_directory *directory)
{
    *directory = (struct range_directory){0};
    lock_init(&directory->lock);
    intmap_init(&directory->tables);
}

void range_directory_done(struct range_directory *directory)
{
    for (size_t i = 0; i < directory->tables.entry_count; i++)
        destroy_table(directory->tables.entries[i].value);
    intmap_done(&directory->tables);
    lock_done(&directory->lock);
}

const struct range_map *range_directory_lock(struct range_directory *directory, storage_id storage)
{
    static const struct range_map empty = {0};
    lock_take(&directory->lock);
    const struct table *table = intmap_get(&directory->tables, storage);
    return table ? &table->map : &empty;
}

void range_directory_unlock(struct range_directory *directory)
{
    lock_give(&directory->lock);
}

void range_directory_merge(struct range_directory *directory, storage_id storage,
                           const struct range_map *news)
{
    struct table *table = mem_alloc(sizeof *table);
    arena_init(&table->arena, NULL);

    const struct range_map *known = range_directory_lock(directory, storage);
    table->version = directory->version + 1;
    if (range_map_merge(known, news, table->version, &table->arena, &table->map)) {
        bool had_members = known->member_count, has_members = table->map.member_count;
        directory->filter[storage % RANGE_FILTER_SLOTS] += (uint32_t)(has_members - had_members);
        directory->move_count += has_members;
        directory->version = table->version;
        table = intmap_put(&directory->tables, storage, table);
    }
    range_directory_unlock(directory);

    destroy_table(table);
}

void range_directory_remove(struct range_directory *directory, storage_id storage)
{
    if (range_directory_lock(directory, storage)->member_count)
        directory->filter[storage % RANGE_FILTER_SLOTS]--;
    destroy_table(intmap_remove(&directory->tables, storage));
    range_directory_unlock(directory);
}

bool range_directory_has_members(struct range_directory *directory, storage_id storage)
{
    if (!range_directory_may_have(directory, storage))
        return false;

    bool has_members = range_directory_lock(directory, storage)->member_count;
    range_directory_unlock(directory);
    return has_members;
}

uint32_t range_directory_find_owner(struct range_directory *directory, const struct kv_range *range)
{
    if (!range_directory_may_have(directory, range->storage))
        return range->group;

    uint32_t owner = range_map_find_owner(range_directory_lock(directory, range->storage), range);
    range_directory_unlock(directory);
    return owner;
}

uint32_t range_directory_put_changes(struct range_directory *directory, uint32_t since,
                                     struct buf *out)
{
    lock_take(&directory->lock);
    for (size_t i = 0; i < directory->tables.entry_count; i++) {
        const struct table *table = directory->tables.entries[i].value;
        if (!table || table->version <= since)
            continue;
        buf_put_varint(out, directory->tables.entries[i].key);
        range_map_put(out, &table->map, since + 1);
    }
    uint32_t version = directory->version;
    lock_give(&directory->lock);
    return version;
}

bool range_directory_take_changes(struct range_directory *directory, struct buf_reader in)
{
    struct arena arena;
    arena_init(&arena, NULL);
    while (!in.bad && buf_reader_left(&in)) {
        storage_id storage = buf_take_varint(&in);
        struct range_map news = range_map_take(&in, &arena);
        range_directory_merge(directory, storage, &news);
        arena_reset(&arena);
    }
    arena_done(&arena);
    return !in.bad;
}
