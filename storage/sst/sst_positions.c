/* sst_positions.c: the cached lists of key positions. */
#include "storage/sst/sst_positions.h"

#include <stdlib.h>

#include "base/mem.h"
#include "base/sort.h"
#include "storage/sst/sst_file_int.h"

enum { LINE_BYTES = 64 };

struct entry {
    uint32_t key_offset, key_len;
    struct sst_position position;
};

struct sst_position_list {
    struct sst_cached cached;
    uint32_t count;
    uint8_t *keys;          /* They follow the entries in the same allocation. */
    struct entry entries[]; /* In ascending order of their keys, which are distinct. */
};

void sst_positions_open(struct sst_positions *positions, const struct sst_file *file,
                        const struct sst_block *block, bool is_backward)
{
    enum { PREFETCHED_BYTES = 2048, BYTES_PER_ROW = 16, BYTES_MIN = 1024 };
    if (positions->cache)
        return;
    *positions = (struct sst_positions){
        .cache = file->store->cache,
        .file = block->cached.file,
        .offset = block->cached.offset + 1, /* No block begins within the header of another. */
        .list_bytes_max = BYTES_MIN + (size_t)block->n_rows * BYTES_PER_ROW,
        .is_backward = is_backward};
    struct sst_cached *cached = sst_cache_get(positions->cache, positions->file, positions->offset);
    if (!cached)
        return;
    positions->list = container_of(cached, struct sst_position_list, cached);
    for (size_t at = 0; at < cached->size_bytes && at < PREFETCHED_BYTES; at += LINE_BYTES)
        __builtin_prefetch((const char *)cached + at);
}

bool sst_positions_get(struct sst_positions *positions, const uint8_t *key, uint32_t key_len,
                       struct sst_position *out)
{
    const struct sst_position_list *list = positions->list;
    if (!list)
        return false;
    uint32_t at = positions->next < list->count ? positions->next : list->count - 1;
    for (uint32_t low = 0, high = list->count; low < high; at = low + (high - low) / 2) {
        const struct entry *entry = &list->entries[at];
        int order = key_compare(list->keys + entry->key_offset, entry->key_len, key, key_len);
        if (order == 0) {
            positions->next = positions->is_backward && at ? at - 1 : at + 1;
            *out = entry->position;
            return true;
        }
        if (order < 0)
            low = at + 1;
        else
            high = at;
    }
    return false;
}

void sst_positions_prefetch(struct sst_positions *positions)
{
    enum { AHEAD = 6, ROW_BYTES = 3 * LINE_BYTES };
    const struct sst_position_list *list = positions->list;
    uint32_t last = list->count - 1;
    if (positions->next > last)
        return;
    uint32_t next = positions->is_backward ? last - positions->next : positions->next;
    uint32_t i = positions->prefetched > next ? positions->prefetched : next;
    for (; i <= last && i < next + AHEAD; i++) {
        const char *hint = list->entries[positions->is_backward ? last - i : i].position.hint;
        for (size_t at = 0; hint && at < ROW_BYTES; at += LINE_BYTES)
            __builtin_prefetch(hint + at);
    }
    positions->prefetched = i;
}

static size_t count_added_bytes(const struct sst_positions *positions)
{
    return positions->added.len + positions->added_keys.len;
}

void sst_positions_add(struct sst_positions *positions, const uint8_t *key, uint32_t key_len,
                       struct sst_position position)
{
    if (count_added_bytes(positions) + key_len > positions->list_bytes_max)
        return;
    struct entry entry = {(uint32_t)positions->added_keys.len, key_len, position};
    buf_put(&positions->added, &entry, sizeof entry);
    buf_put(&positions->added_keys, key, key_len);
}

static int compare_entries(const void *a, const void *b, void *keys)
{
    const struct entry *x = a, *y = b;
    return key_compare((uint8_t *)keys + x->key_offset, x->key_len, (uint8_t *)keys + y->key_offset,
                       y->key_len);
}

static void destroy_list(struct sst_cached *cached)
{
    free(cached);
}

/* Returns a list of the added entries. */
static struct sst_position_list *create_list(struct sst_positions *positions)
{
    struct entry *added = (void *)positions->added.data;
    uint8_t *keys = positions->added_keys.data;
    size_t count = positions->added.len / sizeof *added;
    size_t size_bytes = sizeof(struct sst_position_list) + count_added_bytes(positions);
    sort_stable(added, count, sizeof *added, compare_entries, keys, NULL);
    struct sst_position_list *list = mem_alloc(size_bytes);
    list->cached = (struct sst_cached){.file = positions->file,
                                       .offset = positions->offset,
                                       .size_bytes = size_bytes,
                                       .destroy = destroy_list};
    list->count = 0;
    list->keys = (uint8_t *)(list->entries + count);
    memcpy(list->keys, keys, positions->added_keys.len);
    for (size_t i = 0; i < count; i++)
        if (i == 0 || compare_entries(&added[i - 1], &added[i], keys) != 0)
            list->entries[list->count++] = added[i];
    return list;
}

static bool is_new_list_due(const struct sst_positions *positions)
{
    enum { GROWTH_SHARE = 16 };
    const struct sst_position_list *old = positions->list;
    if (!positions->added_keys.len)
        return false;
    return !old || (old->cached.size_bytes < positions->list_bytes_max &&
                    positions->added.len / sizeof(struct entry) * GROWTH_SHARE >= old->count);
}

void sst_positions_close(struct sst_positions *positions)
{
    struct sst_position_list *old = positions->list;
    if (is_new_list_due(positions)) {
        for (uint32_t i = 0; old && i < old->count; i++)
            sst_positions_add(positions, old->keys + old->entries[i].key_offset,
                              old->entries[i].key_len, old->entries[i].position);
        if (old)
            sst_cache_remove(positions->cache, &old->cached);
        sst_cached_unref(sst_cache_put(positions->cache, &create_list(positions)->cached));
    }
    if (old)
        sst_cached_unref(&old->cached);
    buf_done(&positions->added);
    buf_done(&positions->added_keys);
    *positions = (struct sst_positions){0};
}
