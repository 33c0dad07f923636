/* shape_cache.c: a chained hash table of shapes in an arena. */
#include "extensions/postgis/geos/shape_cache.h"

#include "base/config/optimization.h"
#include "base/hash.h"
#include "base/list.h"
#include "base/mem.h"
#include "extensions/postgis/geos/relation.h"

enum {
    HASHED_BYTES = 64,
    BUCKET_COUNT_MIN = 16,
    ENTRY_COUNT_MAX = 1 << 16,
    /* A cache leaves this many times its size to the rest of the statement. */
    ROOM_FACTOR = 4,
};

static void empty_cache(struct func_state *state)
{
    struct shape_cache *cache = container_of(state, struct shape_cache, state);
    struct mem_account *account = cache->arena.account;
    if (account)
        mem_release(account, cache->library_bytes);
    arena_done(&cache->arena);
    *cache = (struct shape_cache){.state = {empty_cache}, .batch = cache->batch};
    arena_init(&cache->arena, account);
}

struct shape_cache *shape_cache_begin_batch(struct func_call *call)
{
    if (!*call->state) {
        struct shape_cache *made = arena_new(call->keep, struct shape_cache);
        made->state.done = empty_cache;
        arena_init(&made->arena, call->keep->account);
        *call->state = &made->state;
    }
    struct shape_cache *cache = container_of(*call->state, struct shape_cache, state);
    cache->batch++;
    return cache;
}

void shape_cache_prepare(struct shape_cache *cache, struct cached_shape *entry)
{
    static _Atomic uint64_t last_id; /* All nodes of a simulation share their helpers. */
    entry->prepared_id = ++last_id;

    uint64_t bytes = relation_prepared_bytes(entry->copy.len);
    cache->library_bytes += bytes;
    if (cache->arena.account)
        mem_charge_always(cache->arena.account, bytes);
}

static void link_entry(struct shape_cache *cache, struct cached_shape *entry)
{
    struct cached_shape **bucket = &cache->buckets[entry->hash & (cache->bucket_count - 1)];
    entry->next = *bucket;
    *bucket = entry;
}

static void grow(struct shape_cache *cache)
{
    struct cached_shape **old = cache->buckets;
    uint32_t old_count = cache->bucket_count;
    cache->bucket_count = old_count ? 2 * old_count : BUCKET_COUNT_MIN;
    cache->buckets = arena_array(&cache->arena, struct cached_shape *, cache->bucket_count);
    for (uint32_t i = 0; i < old_count; i++)
        for (struct cached_shape *entry = old[i], *next; entry; entry = next) {
            next = entry->next;
            link_entry(cache, entry);
        }
}

/* A single shape may exceed the capacity, so that a huge constant is prepared only once. */
static bool is_full(const struct shape_cache *cache)
{
    uint64_t bytes = cache->arena.total_bytes + cache->library_bytes;
    return cache->count == ENTRY_COUNT_MAX ||
           bytes > (uint64_t)OPTIMIZATION(prepared_shape_bytes) ||
           (cache->arena.account && mem_room(cache->arena.account) / ROOM_FACTOR < bytes);
}

static struct cached_shape *add_entry(struct shape_cache *cache, uint64_t hash)
{
    if (is_full(cache))
        empty_cache(&cache->state);
    if (cache->count++ >= cache->bucket_count / 2)
        grow(cache);
    struct cached_shape *entry = arena_new(&cache->arena, struct cached_shape);
    entry->hash = hash;
    link_entry(cache, entry);
    return entry;
}

static struct cached_shape *keep_copy(struct shape_cache *cache, struct cached_shape *entry,
                                      const struct bytes_view *stored)
{
    if (cache->count > 1 && is_full(cache))
        entry = add_entry(cache, entry->hash);
    void *copy = arena_try_alloc(&cache->arena, stored->len);
    if (!copy)
        return NULL;
    compute_copy(copy, view_data(stored), stored->len);
    entry->copy = view_of(copy, stored->len);
    return entry;
}

struct cached_shape *shape_cache_find(struct shape_cache *cache, const struct bytes_view *stored)
{
    const uint8_t *data = view_data(stored);
    if (OPTIMIZATION(prepared_shape_uses) == OPTIMIZATION_NEVER || stored->len <= HASHED_BYTES)
        return NULL;
    uint64_t hash = hash_bytes(data, HASHED_BYTES, stored->len);
    struct cached_shape *entry =
        cache->bucket_count ? cache->buckets[hash & (cache->bucket_count - 1)] : NULL;
    while (entry && entry->hash != hash)
        entry = entry->next;
    entry = entry ? entry : add_entry(cache, hash);
    if (!entry->copy.len) {
        if (++entry->uses < OPTIMIZATION(prepared_shape_uses))
            return NULL;
        entry = keep_copy(cache, entry, stored);
    } else if (entry->copy.len != stored->len) {
        return NULL;
    } else if (entry->address != data || entry->batch != cache->batch) {
        compute_tick(COMPUTE_BYTES(stored->len));
        if (memcmp(view_data(&entry->copy), data, stored->len) != 0)
            return NULL;
    }
    if (entry) {
        entry->address = data;
        entry->batch = cache->batch;
    }
    return entry;
}
