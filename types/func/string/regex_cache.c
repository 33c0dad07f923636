/* regex_cache.c: a hash table of compiled patterns with a queue for their eviction. */
#include "types/func/string/regex_cache.h"

#include <stdlib.h>

#include "base/config/optimization.h"
#include "base/hash.h"
#include "base/mem.h"

enum {
    CAPACITY_MIN = 32,
    EVICTED_SLOTS = 16384,
    MEMORY_SHARE = 8, /* The cache may take this fraction of the statement's free memory. */
};

struct entry {
    struct entry *next_in_bucket, *newer;
    struct regex *regex;
    uint64_t hash;
    uint32_t flags, len;
    uint8_t pattern[];
};

struct regex_cache {
    struct func_state base;
    struct mem_account account; /* It has the entries and their automata. */
    uint64_t bytes_max;
    struct entry **buckets, *oldest, *newest;
    struct entry *last; /* The result of the last lookup, or NULL. */
    uint32_t bucket_count, count, capacity;
    uint16_t
        *evicted; /* Parts of the hashes of evicted patterns. NULL before the first eviction. */
    uint64_t compile_count;
};

static bool has_pattern(const struct entry *entry, const struct bytes_view *pattern, uint32_t flags)
{
    return entry->flags == flags && entry->len == pattern->len &&
           memcmp(entry->pattern, view_data(pattern), pattern->len) == 0;
}

static struct entry **bucket_of(const struct regex_cache *cache, uint64_t hash)
{
    return &cache->buckets[hash & (cache->bucket_count - 1)];
}

static uint16_t tag_of(uint64_t hash)
{
    return (uint16_t)(hash >> 48) | 1;
}

static void free_oldest(struct regex_cache *cache)
{
    struct entry *entry = cache->oldest, **link = bucket_of(cache, entry->hash);
    while (*link != entry)
        link = &(*link)->next_in_bucket;
    *link = entry->next_in_bucket;
    cache->oldest = entry->newer;
    cache->last = NULL;
    cache->count--;

    regex_close(entry->regex);
    mem_release(&cache->account, sizeof *entry + entry->len);
    free(entry);
}

static void evict_oldest(struct regex_cache *cache, struct arena *keep)
{
    if (!cache->evicted)
        cache->evicted = arena_array(keep, uint16_t, EVICTED_SLOTS);
    cache->evicted[cache->oldest->hash % EVICTED_SLOTS] = tag_of(cache->oldest->hash);
    free_oldest(cache);
}

static void drop_cache(struct func_state *state)
{
    struct regex_cache *cache = (struct regex_cache *)state;
    while (cache->count)
        free_oldest(cache);
}

static void link_entry(struct regex_cache *cache, struct entry *entry)
{
    struct entry **bucket = bucket_of(cache, entry->hash);
    entry->next_in_bucket = *bucket;
    *bucket = entry;
}

static void grow_buckets(struct regex_cache *cache, struct arena *keep)
{
    cache->bucket_count = cache->bucket_count ? 4 * cache->bucket_count : CAPACITY_MIN;
    cache->buckets = arena_array(keep, struct entry *, cache->bucket_count);
    for (struct entry *entry = cache->oldest; entry; entry = entry->newer)
        link_entry(cache, entry);
}

/* Compiles a pattern that is not in the cache, and makes it cache->last. */
static int add_entry(struct regex_cache *cache, const struct bytes_view *pattern, uint32_t flags,
                     uint64_t hash, struct arena *keep, struct err *err)
{
    struct regex *regex;
    if (regex_open(view_data(pattern), pattern->len, flags, &cache->account, &regex, err))
        return err->code;
    cache->compile_count++;

    uint64_t share = mem_room(keep->account) / MEMORY_SHARE;
    uint64_t limit = (uint64_t)OPTIMIZATION(regex_cache_bytes);
    cache->bytes_max = share < limit ? share : limit;
    cache->capacity += cache->evicted && cache->evicted[hash % EVICTED_SLOTS] == tag_of(hash);
    if (cache->count == cache->capacity)
        evict_oldest(cache, keep);
    if (cache->count == cache->bucket_count)
        grow_buckets(cache, keep);

    struct entry *entry = mem_alloc(sizeof *entry + pattern->len);
    mem_charge_always(&cache->account, sizeof *entry + pattern->len);
    *entry = (struct entry){.regex = regex, .hash = hash, .flags = flags, .len = pattern->len};
    memcpy(entry->pattern, view_data(pattern), pattern->len);
    link_entry(cache, entry);
    *(cache->count++ ? &cache->newest->newer : &cache->oldest) = entry;
    cache->newest = cache->last = entry;
    return 0;
}

static struct regex_cache *open_cache(struct func_call *call)
{
    struct regex_cache *cache = arena_new(call->keep, struct regex_cache);
    cache->base.done = drop_cache;
    cache->account.parent = call->keep->account;
    cache->capacity = CAPACITY_MIN;
    grow_buckets(cache, call->keep);
    *call->state = &cache->base;
    return cache;
}

int regex_cache_get(struct func_call *call, const struct bytes_view *pattern, uint32_t flags,
                    struct regex **out, struct err *err)
{
    struct regex_cache *cache =
        *call->state ? (struct regex_cache *)*call->state : open_cache(call);
    /* An automaton grows while it is used, so every lookup checks the memory. */
    while (cache->count > CAPACITY_MIN && cache->account.used_bytes > cache->bytes_max) {
        evict_oldest(cache, call->keep);
        cache->capacity = cache->count;
    }

    if (!cache->last || !has_pattern(cache->last, pattern, flags)) {
        uint64_t hash = hash_bytes(view_data(pattern), pattern->len, flags);
        struct entry *entry = *bucket_of(cache, hash);
        while (entry && (entry->hash != hash || !has_pattern(entry, pattern, flags)))
            entry = entry->next_in_bucket;
        cache->last = entry;
        if (!entry && add_entry(cache, pattern, flags, hash, call->keep, err))
            return err->code;
    }
    *out = cache->last->regex;
    return 0;
}

uint64_t regex_cache_compile_count(const struct func_state *state)
{
    return ((const struct regex_cache *)state)->compile_count;
}
