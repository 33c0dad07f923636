#include "storage/sst/sst_cache.h"

#include <assert.h>
#include <stdlib.h>

#include "base/config/optimization.h"
#include "base/hash.h"
#include "base/lock.h"
#include "base/mem.h"
#include "base/mem_budget.h"
#include "base/runtime/thread_number.h"

enum { SHARDS = 16, QUEUE_NONE = 0, QUEUE_SMALL = 1, QUEUE_MAIN = 2, GHOSTS = 1024, HITS_MAX = 3 };

enum {
    READERS = 64, /* With more threads than this, some share a reader. */
    /* A shard admits one reader for this many hits without a change. That limits the cost of
     * excluding readers from a shard that changes often. */
    HITS_PER_ADMISSION = 16,
};

/* One thread's lock for lookups. It may be taken under a shard's lock, but not the reverse. */
struct reader {
    _Alignas(64) struct lock lock;
    uint64_t hits, misses;
};

struct shard {
    struct lock lock;
    /* A bit for each reader that may search `table` under its own lock. It changes only under the
     * shard's lock. */
    _Atomic uint64_t admitted;
    uint32_t quiet_hits;    /* The hits since the last change or admission. */
    struct reader *readers; /* The cache's readers. */
    struct sst_cached **table;
    struct list *files; /* the same entries by the hash of their file alone */
    size_t mask;        /* slots - 1, of both */
    size_t count;
    struct list small, main;
    uint64_t small_bytes, main_bytes;
    uint64_t hits, misses, evictions;
    uint32_t ghosts[GHOSTS]; /* hashes of what left the small queue, by place */
};

struct sst_cache {
    struct reader readers[READERS];
    uint64_t configured_bytes;
    _Atomic uint64_t shard_bytes_max;
    struct shard shards[SHARDS];
};

static uint64_t hash_place(uint64_t file, uint64_t offset)
{
    return hash_u64(offset, hash_u64(file, 11));
}

static struct shard *shard_of(struct sst_cache *cache, uint64_t hash)
{
    return &cache->shards[hash >> 60];
}

static struct list *files_slot(struct shard *s, uint64_t file)
{
    return &s->files[hash_u64(file, 13) & s->mask];
}

static void make_tables(struct shard *s, size_t slots)
{
    s->mask = slots - 1;
    s->table = mem_zalloc(slots, sizeof *s->table);
    s->files = mem_alloc(slots * sizeof *s->files);
    for (size_t i = 0; i < slots; i++)
        list_init(&s->files[i]);
}

struct sst_cache *sst_cache_create(uint64_t bytes_max)
{
    struct sst_cache *cache = mem_zalloc_apart(sizeof *cache);
    cache->configured_bytes = bytes_max;
    cache->shard_bytes_max = bytes_max / SHARDS;
    for (int i = 0; i < READERS; i++)
        lock_init(&cache->readers[i].lock);
    for (int i = 0; i < SHARDS; i++) {
        struct shard *s = &cache->shards[i];
        lock_init(&s->lock);
        s->readers = cache->readers;
        list_init(&s->small);
        list_init(&s->main);
        make_tables(s, 64);
    }
    return cache;
}

void sst_cached_ref(struct sst_cached *cached)
{
    atomic_fetch_add_explicit(&cached->refs, 1, memory_order_relaxed);
}

void sst_cached_charge(struct sst_cached *cached)
{
    if (!cached->is_charged)
        mem_budget_add(BUDGET_BLOCK_CACHE, (int64_t)cached->size_bytes);
    cached->is_charged = true;
}

static void destroy_entry(struct sst_cached *cached)
{
    if (cached->is_charged)
        mem_budget_add(BUDGET_BLOCK_CACHE, -(int64_t)cached->size_bytes);
    cached->destroy(cached);
}

void sst_cached_unref(struct sst_cached *cached)
{
    if (cached && atomic_fetch_sub_explicit(&cached->refs, 1, memory_order_acq_rel) == 1)
        destroy_entry(cached);
}

static struct sst_cached **find_place(struct shard *s, uint64_t hash, uint64_t file,
                                      uint64_t offset)
{
    struct sst_cached **at = &s->table[hash & s->mask];
    while (*at && ((*at)->file != file || (*at)->offset != offset))
        at = &(*at)->next;
    return at;
}

/* Gives the holder of the shard's lock exclusive access. A lookup either ends before this function
 * gets the reader's lock, or starts afterwards and sees that the reader is not admitted. */
static void exclude_readers(struct shard *s)
{
    s->quiet_hits = 0;
    if (!atomic_load(&s->admitted))
        return;
    for (uint64_t bits = atomic_exchange(&s->admitted, 0); bits; bits &= bits - 1) {
        struct reader *reader = &s->readers[__builtin_ctzll(bits)];
        lock_take(&reader->lock);
        lock_give(&reader->lock);
    }
}

static void set_hits(struct sst_cached *c, uint8_t hits)
{
    atomic_store_explicit(&c->hits, hits, memory_order_relaxed);
}

static void grow_tables(struct shard *s)
{
    struct shard old = *s;
    make_tables(s, (old.mask + 1) * 2);
    for (size_t i = 0; i <= old.mask; i++) {
        while (old.table[i]) {
            struct sst_cached *c = old.table[i];
            old.table[i] = c->next;
            struct sst_cached **at = &s->table[hash_place(c->file, c->offset) & s->mask];
            c->next = *at;
            *at = c;
            list_remove(&c->of_file);
            list_push_back(files_slot(s, c->file), &c->of_file);
        }
    }
    free(old.table);
    free(old.files);
}

static void enqueue(struct shard *s, struct sst_cached *c, uint8_t queue)
{
    c->queue = queue;
    set_hits(c, 0);
    list_push_back(queue == QUEUE_SMALL ? &s->small : &s->main, &c->link);
    *(queue == QUEUE_SMALL ? &s->small_bytes : &s->main_bytes) += c->size_bytes;
}

static void dequeue(struct shard *s, struct sst_cached *c)
{
    list_remove(&c->link);
    *(c->queue == QUEUE_SMALL ? &s->small_bytes : &s->main_bytes) -= c->size_bytes;
    c->queue = QUEUE_NONE;
}

/* Out of table and queue; the cache's reference goes. */
static void drop_entry(struct shard *s, struct sst_cached *c)
{
    struct sst_cached **at = find_place(s, hash_place(c->file, c->offset), c->file, c->offset);
    assert(*at == c);
    exclude_readers(s);
    *at = c->next;
    list_remove(&c->of_file);
    s->count--;
    if (c->queue != QUEUE_NONE)
        dequeue(s, c);
    sst_cached_unref(c);
}

static bool is_pinned(const struct sst_cached *c)
{
    return atomic_load_explicit(&c->refs, memory_order_acquire) > 1;
}

/* Evicts or moves the oldest entry of the queue. */
static void evict_from(struct shard *s, struct list *queue)
{
    struct sst_cached *c = container_of(list_first(queue), struct sst_cached, link);
    uint8_t was = c->queue;
    if (is_pinned(c) || (was == QUEUE_MAIN && c->hits > 0)) {
        uint8_t hits = c->hits;
        dequeue(s, c);
        enqueue(s, c, was);
        set_hits(c, hits && !is_pinned(c) ? (uint8_t)(hits - 1) : hits);
        return;
    }
    if (was == QUEUE_SMALL && c->hits > 0) {
        dequeue(s, c);
        enqueue(s, c, QUEUE_MAIN);
        return;
    }
    uint64_t hash = hash_place(c->file, c->offset);
    if (was == QUEUE_SMALL)
        s->ghosts[hash % GHOSTS] = (uint32_t)(hash >> 20);
    drop_entry(s, c);
    s->evictions++;
}

static bool has_unpinned(struct list *queue)
{
    list_each(struct sst_cached, c, queue, link)
    {
        if (!is_pinned(c))
            return true;
    }
    return false;
}

/* Only pinned entries may keep a shard above its bound. */
static void make_room(struct sst_cache *cache, struct shard *s)
{
    for (size_t tries = 6 * s->count;
         tries && s->small_bytes + s->main_bytes > cache->shard_bytes_max; tries--) {
        bool small = s->small_bytes * 10 > cache->shard_bytes_max;
        if (!has_unpinned(small ? &s->small : &s->main))
            small = !small;
        struct list *queue = small ? &s->small : &s->main;
        if (!has_unpinned(queue))
            return;
        evict_from(s, queue);
    }
}

void sst_cache_resize(struct sst_cache *cache, uint32_t percent)
{
    cache->shard_bytes_max = cache->configured_bytes * percent / 100 / SHARDS;
    for (struct shard *s = cache->shards; s < cache->shards + SHARDS; s++) {
        lock_take(&s->lock);
        make_room(cache, s);
        lock_give(&s->lock);
    }
}

/* Two readers may count their hits of an entry as one, which affects only the order of eviction. */
static struct sst_cached *find_and_pin(struct shard *s, uint64_t hash, uint64_t file,
                                       uint64_t offset)
{
    struct sst_cached *c = *find_place(s, hash, file, offset);
    if (!c)
        return NULL;
    sst_cached_ref(c);
    uint8_t hits = atomic_load_explicit(&c->hits, memory_order_relaxed);
    if (hits < HITS_MAX)
        set_hits(c, hits + 1);
    return c;
}

/* Takes the reader's lock and returns true if the shard has admitted the reader. */
static bool lock_if_admitted(struct shard *s, uint32_t reader_index)
{
    uint64_t bit = UINT64_C(1) << reader_index;
    if (!(atomic_load(&s->admitted) & bit))
        return false;
    lock_take(&s->readers[reader_index].lock);
    if (atomic_load(&s->admitted) & bit)
        return true;
    lock_give(&s->readers[reader_index].lock);
    return false;
}

static void admit_if_quiet(struct shard *s, uint32_t reader_index)
{
    s->quiet_hits++;
    if (!OPTIMIZATION_CHOOSES(shared_reads, s->quiet_hits >= HITS_PER_ADMISSION))
        return;
    s->quiet_hits = 0;
    atomic_fetch_or(&s->admitted, UINT64_C(1) << reader_index);
}

struct sst_cached *sst_cache_get(struct sst_cache *cache, uint64_t file, uint64_t offset)
{
    uint64_t hash = hash_place(file, offset);
    struct shard *s = shard_of(cache, hash);
    uint32_t reader_index = thread_number() % READERS;
    if (lock_if_admitted(s, reader_index)) {
        struct reader *reader = &cache->readers[reader_index];
        struct sst_cached *c = find_and_pin(s, hash, file, offset);
        reader->hits += c != NULL;
        reader->misses += c == NULL;
        lock_give(&reader->lock);
        return c;
    }
    lock_take(&s->lock);
    struct sst_cached *c = find_and_pin(s, hash, file, offset);
    if (c) {
        s->hits++;
        admit_if_quiet(s, reader_index);
    } else {
        s->misses++;
    }
    lock_give(&s->lock);
    return c;
}

static struct sst_cached *put_entry(struct sst_cache *cache, struct sst_cached *take,
                                    bool is_favored)
{
    uint64_t hash = hash_place(take->file, take->offset);
    struct shard *s = shard_of(cache, hash);
    lock_take(&s->lock);
    struct sst_cached **at = find_place(s, hash, take->file, take->offset);
    struct sst_cached *there = *at;
    if (there && ((there->omitted & ~take->omitted) || (there->in_pages & ~take->in_pages))) {
        drop_entry(s, there);
        at = find_place(s, hash, take->file, take->offset);
    } else if (there) {
        sst_cached_ref(there);
        lock_give(&s->lock);
        destroy_entry(take);
        return there;
    }
    sst_cached_charge(take);
    exclude_readers(s);
    take->next = NULL;
    *at = take;
    list_push_back(files_slot(s, take->file), &take->of_file);
    s->count++;
    atomic_store_explicit(&take->refs, 2, memory_order_relaxed);
    bool known = s->ghosts[hash % GHOSTS] == (uint32_t)(hash >> 20);
    enqueue(s, take, known || is_favored ? QUEUE_MAIN : QUEUE_SMALL);
    if (is_favored)
        set_hits(take, HITS_MAX);
    make_room(cache, s);
    if (s->count > s->mask)
        grow_tables(s);
    lock_give(&s->lock);
    return take;
}

struct sst_cached *sst_cache_put(struct sst_cache *cache, struct sst_cached *take)
{
    return put_entry(cache, take, false);
}

struct sst_cached *sst_cache_put_favored(struct sst_cache *cache, struct sst_cached *take)
{
    return put_entry(cache, take, true);
}

void sst_cache_remove(struct sst_cache *cache, struct sst_cached *cached)
{
    struct shard *s = shard_of(cache, hash_place(cached->file, cached->offset));
    lock_take(&s->lock);
    if (cached->queue != QUEUE_NONE)
        drop_entry(s, cached);
    lock_give(&s->lock);
}

void sst_cache_drop_file(struct sst_cache *cache, uint64_t file)
{
    for (int i = 0; i < SHARDS; i++) {
        struct shard *s = &cache->shards[i];
        lock_take(&s->lock);
        list_each_safe(struct sst_cached, c, files_slot(s, file), of_file)
        {
            if (c->file == file)
                drop_entry(s, c);
        }
        lock_give(&s->lock);
    }
}

void sst_cache_stats_get(struct sst_cache *cache, struct sst_cache_stats *out)
{
    *out = (struct sst_cache_stats){0};
    for (int i = 0; i < SHARDS; i++) {
        struct shard *s = &cache->shards[i];
        lock_take(&s->lock);
        out->bytes += s->small_bytes + s->main_bytes;
        out->entries += s->count;
        out->hits += s->hits;
        out->misses += s->misses;
        out->evictions += s->evictions;
        out->shard_lock_lookups += s->hits + s->misses;
        lock_give(&s->lock);
    }
    for (int i = 0; i < READERS; i++) {
        struct reader *reader = &cache->readers[i];
        lock_take(&reader->lock);
        out->hits += reader->hits;
        out->misses += reader->misses;
        lock_give(&reader->lock);
    }
}

void sst_cache_destroy(struct sst_cache *cache)
{
    for (int i = 0; i < SHARDS; i++) {
        struct shard *s = &cache->shards[i];
        for (size_t k = 0; k <= s->mask; k++)
            while (s->table[k])
                drop_entry(s, s->table[k]);
        free(s->table);
        free(s->files);
        lock_done(&s->lock);
    }
    for (int i = 0; i < READERS; i++)
        lock_done(&cache->readers[i].lock);
    free(cache);
}
