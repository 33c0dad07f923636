/* vector_directory.c: loads, caches and searches the directories of vector indexes. */
#include "extensions/vector/index/vector_directory.h"

#include <stdatomic.h>
#include <stdlib.h>

#include "base/config/optimization.h"
#include "base/hashmap.h"
#include "base/list.h"
#include "base/lock.h"
#include "base/mem.h"
#include "base/runtime/compute.h"
#include "base/runtime/core.h"
#include "base/runtime/env.h"
#include "extensions/vector/ann/ann_cluster.h"

enum { IDLE_SECONDS_MAX = 600, POOL_SHARE = 4, CENTROIDS_AT_ONCE = 256 };

struct shared {
    struct vector_directory directory;
    storage_id storage;
    _Atomic uint32_t references;
    _Atomic hlc_time seen_at;
    _Atomic uint64_t routed_count;
    struct ann_router *_Atomic routers[2]; /* They are made on demand. The second is for bulk. */
    struct intmap by_number;
    struct mem_account account;
    uint64_t size_bytes;
};

/* The second directory serves older snapshots. */
struct cache_slot {
    struct list_node link;
    struct shared *newest, *other;
    mono_ns used_at;
};

struct vector_cache {
    struct lock lock;
    struct mem_pool *pool;
    struct intmap by_storage;
    struct list slots; /* The least recently used slot is the first. */
    uint64_t size_bytes;
};

static struct shared *shared_of(struct vector_directory *directory)
{
    return container_of(directory, struct shared, directory);
}

static void release(struct shared *s)
{
    if (!s || atomic_fetch_sub(&s->references, 1) > 1)
        return;
    for (int i = 0; i < 2; i++)
        if (s->routers[i])
            ann_router_destroy(s->routers[i]);
    intmap_done(&s->by_number);
    mem_release(&s->account, s->size_bytes);
    free((void *)s->directory.partitions);
    free((void *)s->directory.centroids);
    free(s);
}

void vector_directory_unref(struct vector_directory *directory)
{
    release(directory ? shared_of(directory) : NULL);
}

hlc_time vector_directory_seen_at(struct vector_directory *directory)
{
    return shared_of(directory)->seen_at;
}

uint32_t vector_directory_find(struct vector_directory *directory, uint32_t number)
{
    const struct vector_partition *p =
        intmap_get(&shared_of(directory)->by_number, number + UINT64_C(1));
    return p ? (uint32_t)(p - directory->partitions) : VECTOR_NO_PARTITION;
}

/* Other statements use the router too, so a cancel must not cut its creation short. */
static bool yield_only(uint32_t units)
{
    compute_tick(units);
    return false;
}

uint32_t vector_directory_route(struct vector_directory *directory, const float *point,
                                void *scratch)
{
    struct shared *s = shared_of(directory);
    uint32_t count = directory->active_count;
    if (count <= 1)
        return 0;
    bool is_bulk = count >= OPTIMIZATION(vector_bulk_router_partitions) &&
                   (s->routed_count > count || ++s->routed_count > count);
    if (!s->routers[is_bulk]) {
        struct ann_router *none = NULL;
        struct ann_router *made =
            ann_router_create(&directory->space, directory->centroids, count, is_bulk, yield_only);
        if (!atomic_compare_exchange_strong(&s->routers[is_bulk], &none, made))
            ann_router_destroy(made);
    }
    compute_tick(ann_router_work(s->routers[is_bulk]));
    return ann_router_find(s->routers[is_bulk], point, scratch);
}

/* ---- the cache ---- */

struct vector_cache *vector_cache_create(struct mem_pool *pool)
{
    struct vector_cache *cache = mem_zalloc(1, sizeof *cache);
    cache->pool = pool;
    lock_init(&cache->lock);
    intmap_init(&cache->by_storage);
    list_init(&cache->slots);
    return cache;
}

static void forget(struct vector_cache *cache, struct shared *s)
{
    cache->size_bytes -= s ? s->size_bytes : 0;
    release(s);
}

static struct cache_slot *oldest_slot(struct vector_cache *cache)
{
    return list_is_empty(&cache->slots)
               ? NULL
               : container_of(list_first(&cache->slots), struct cache_slot, link);
}

static void evict(struct vector_cache *cache, struct cache_slot *slot)
{
    intmap_remove(&cache->by_storage, slot->newest->storage);
    list_remove(&slot->link);
    forget(cache, slot->newest);
    forget(cache, slot->other);
    free(slot);
}

void vector_cache_expire(struct vector_cache *cache, uint64_t now_ns)
{
    lock_take(&cache->lock);
    for (struct cache_slot *slot; (slot = oldest_slot(cache)) &&
                                  slot->used_at + IDLE_SECONDS_MAX * UINT64_C(1000000000) < now_ns;)
        evict(cache, slot);
    lock_give(&cache->lock);
}

void vector_cache_destroy(struct vector_cache *cache)
{
    vector_cache_expire(cache, UINT64_MAX);
    intmap_done(&cache->by_storage);
    lock_done(&cache->lock);
    free(cache);
}

static struct vector_cache *cache_of(const struct vector_index *index)
{
    return task_core(index->task)->local[CORE_LOCAL_EXECUTOR];
}

/* Returns a reference to the directory with this version, or else to the newest one, or NULL. */
static struct shared *find_cached(const struct vector_index *index, const uint64_t *version)
{
    struct vector_cache *cache = cache_of(index);
    struct shared *found = NULL;
    if (!cache)
        return NULL;
    lock_take(&cache->lock);
    struct cache_slot *slot = intmap_get(&cache->by_storage, index->schema->id);
    if (slot) {
        bool is_other = version && slot->other && slot->other->directory.version == *version;
        found = is_other ? slot->other : slot->newest;
        found->references++;
        slot->used_at = env_mono_ns(index->task->env);
        list_remove(&slot->link);
        list_push_back(&cache->slots, &slot->link);
    }
    lock_give(&cache->lock);
    return found;
}

static void add_to_cache(const struct vector_index *index, struct shared *s)
{
    struct vector_cache *cache = cache_of(index);
    if (!cache || !OPTIMIZATION(vector_directory_cache))
        return;
    lock_take(&cache->lock);
    struct cache_slot *slot = intmap_get(&cache->by_storage, s->storage);
    if (slot)
        list_remove(&slot->link);
    else
        intmap_put(&cache->by_storage, s->storage, slot = mem_zalloc(1, sizeof *slot));
    list_push_back(&cache->slots, &slot->link);
    slot->used_at = env_mono_ns(index->task->env);
    struct shared **place =
        slot->newest && slot->newest->seen_at > s->seen_at ? &slot->other : &slot->newest;
    forget(cache, *place);
    *place = s;
    s->references++;
    cache->size_bytes += s->size_bytes;
    while (cache->pool->limit_bytes && cache->size_bytes > cache->pool->limit_bytes / POOL_SHARE &&
           oldest_slot(cache) != slot)
        evict(cache, oldest_slot(cache));
    lock_give(&cache->lock);
}

struct vector_directory *vector_directory_peek(const struct vector_index *index)
{
    struct shared *s = find_cached(index, NULL);
    return s ? &s->directory : NULL;
}

/* ---- loading ---- */

struct loading {
    const struct vector_index *index;
    const struct kv_read *read;
    struct arena arena;
    struct vector_directory header;
    struct buf partitions;
    bool has_initial_row;
    struct shared *loaded;
    float *centroids;
    uint32_t missing_count;
};

static int take_header(void *arg, struct vector_row *row, struct err *err)
{
    struct loading *l = arg;
    struct vector_header header;
    if (!vector_layout_decode_header(&row->payload, &header))
        return vector_layout_fail(l->index, "header", err);
    l->header.version = header.version;
    l->header.next_number = header.next_number;
    l->header.row_count = 1;
    return 0;
}

static void add_partition(struct loading *l, struct vector_partition partition)
{
    buf_put(&l->partitions, &partition, sizeof partition);
    l->header.count++;
    l->header.active_count += partition.state == VECTOR_ACTIVE;
    l->header.ranked_count += partition.state <= VECTOR_RETIRED;
}

static int take_partition(void *arg, struct vector_row *row, struct err *err)
{
    struct loading *l = arg;
    struct vector_partition partition;
    bool is_initial = row->number == VECTOR_INITIAL;
    if (!vector_layout_decode_partition(row, l->header.next_number, &partition))
        return vector_layout_fail(l->index, "partition", err);
    l->has_initial_row |= is_initial;
    l->header.row_count += is_initial ? 1 : 2;
    if (partition.state != VECTOR_CLOSED)
        add_partition(l, partition);
    return 0;
}

static int compare_partitions(const void *a, const void *b, void *ctx)
{
    const struct vector_partition *x = a, *y = b;
    return x->state != y->state ? x->state - y->state : (int)x->number - (int)y->number;
}

static int read_partitions(struct loading *l, struct err *err)
{
    struct kv_span all =
        vector_layout_span(VECTOR_PARTITION, VECTOR_INITIAL, VECTOR_NO_PARTITION, &l->arena);
    if (l->header.version &&
        vector_layout_scan(l->index, l->read, all, NULL, take_partition, l, err))
        return err->code;
    if (l->header.version && (!l->has_initial_row || !l->header.active_count))
        return vector_layout_fail(l->index, "list of partitions", err);
    if (!l->header.version)
        add_partition(l, (struct vector_partition){VECTOR_INITIAL, 0, VECTOR_UNRANKED});
    sort_stable(l->partitions.data, l->header.count, sizeof(struct vector_partition),
                compare_partitions, NULL, yield_only);
    add_partition(l, (struct vector_partition){VECTOR_OVERFLOW, 0, VECTOR_UNRANKED});
    return 0;
}

static int allocate(struct loading *l, struct err *err)
{
    enum { PARTITION_BYTES = 64, ROUTER_SHARE = 3 };
    struct vector_cache *cache = cache_of(l->index);
    size_t count = l->header.count, point_bytes = l->index->space.width * sizeof(float);
    uint64_t size_bytes = count * (point_bytes + point_bytes / ROUTER_SHARE + PARTITION_BYTES);
    struct shared *s = l->loaded = mem_zalloc(1, sizeof *s);
    s->references = 1;
    s->storage = l->index->schema->id;
    s->seen_at = l->read->read_ts;
    intmap_init(&s->by_number);
    if (cache)
        s->account = mem_pool_account(cache->pool);
    if (!mem_charge(&s->account, size_bytes)) {
        err_set(err, ERR_OUT_OF_MEMORY, "out of memory");
        return err_detail(err, "The centroids of a vector index need %llu bytes.",
                          (unsigned long long)size_bytes);
    }
    struct vector_partition *partitions =
        memcpy(mem_alloc(l->partitions.len), l->partitions.data, l->partitions.len);
    s->size_bytes = size_bytes;
    s->directory = l->header;
    s->directory.partitions = partitions;
    s->directory.centroids = l->centroids = mem_zalloc(count, point_bytes);
    for (size_t i = 0; i < count; i++)
        intmap_put(&s->by_number, partitions[i].number + UINT64_C(1), &partitions[i]);
    return 0;
}

static int take_centroid(void *arg, struct vector_row *row, struct err *err)
{
    struct loading *l = arg;
    size_t width = l->index->space.width;
    float *centroid =
        l->centroids + width * vector_directory_find(&l->loaded->directory, row->number);
    l->missing_count -= vector_layout_decode_centroid(&row->payload, &l->index->space, centroid);
    return 0;
}

/* A centroid never changes, so it is copied from `known`, which may be NULL, if that has it. */
static int read_centroids(struct loading *l, struct shared *known, struct err *err)
{
    const struct vector_directory *d = &l->loaded->directory;
    struct item_list keys = {.arena = &l->arena};
    size_t width = d->space.width;
    for (uint32_t i = 0; i < d->count; i++) {
        uint32_t number = d->partitions[i].number;
        uint32_t at =
            known ? vector_directory_find(&known->directory, number) : VECTOR_NO_PARTITION;
        if (at != VECTOR_NO_PARTITION)
            memcpy(l->centroids + i * width, vector_directory_centroid(&known->directory, at),
                   width * sizeof(float));
        else if (number >= VECTOR_FIRST_TRAINED)
            item_list_push(&keys, vector_layout_key(VECTOR_CENTROID, number, NULL, &l->arena));
        task_tick(l->index->task, TASK_BYTES(width * sizeof(float)));
        if (keys.n < CENTROIDS_AT_ONCE && i + 1 < d->count)
            continue;
        l->missing_count += keys.n;
        if (vector_layout_look_up(l->index, l->read, &keys, take_centroid, l, err))
            return err->code;
        keys.n = 0;
    }
    return l->missing_count ? vector_layout_fail(l->index, "centroid", err) : 0;
}

static int load(struct loading *l, struct err *err)
{
    struct bytes_view key = vector_layout_key(VECTOR_HEADER, 0, NULL, &l->arena);
    struct kv_span point = {.start = view_data(&key), .start_len = key.len, .point = true};
    if (vector_layout_scan(l->index, l->read, point, NULL, take_header, l, err))
        return err->code;
    struct shared *known = find_cached(l->index, &l->header.version);
    if (known && known->directory.version == l->header.version) {
        if (known->seen_at < l->read->read_ts)
            known->seen_at = l->read->read_ts;
        l->loaded = known;
        return 0;
    }
    bool has_failed = read_partitions(l, err) || allocate(l, err) || read_centroids(l, known, err);
    release(known);
    if (has_failed)
        return err->code;
    add_to_cache(l->index, l->loaded);
    return 0;
}

int vector_directory_get(const struct vector_index *index, const struct kv_read *read,
                         struct vector_directory **out, struct err *err)
{
    struct loading l = {.index = index,
                        .read = read,
                        .header = {.space = index->space, .next_number = VECTOR_FIRST_TRAINED}};
    arena_init(&l.arena, NULL);
    int rc = load(&l, err);
    if (rc)
        release(l.loaded);
    else
        *out = &l.loaded->directory;
    buf_done(&l.partitions);
    arena_done(&l.arena);
    return rc;
}
