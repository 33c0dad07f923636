/* sst_prefetch.c: runs the lookups of a prefetch in rounds, within a memory budget. */
#include "storage/sst/sst_prefetch.h"

#include "base/config/optimization.h"
#include "base/hash.h"
#include "base/hashmap.h"
#include "storage/sst/sst_file_int.h"

enum {
    /* A row may depend on the filters of several runs, an index, a block, a page and blobs. */
    ROUNDS_MAX = 16,
    CACHE_SHARE = 16,
    BYTES_MIN = 1 << 20,
    BYTES_MAX = 64 << 20,
    TICK_LOOKUP = 20,
};

struct sst_prefetch {
    struct sst_store *store;
    sst_prefetch_fn *fetch;
    void *arg;
    struct sst_reads reads;
    /* Maps the hash of each requested block to an element of `rounds`. That is the round of the
     * request, or element 0 once the block has been read. */
    struct intmap requested;
    char rounds[ROUNDS_MAX + 1];
    uint32_t round;
    uint64_t bytes, bytes_max;
    uint32_t next, end; /* The items of this round that have not run yet. */
    bool is_cut;        /* Half of the budget is spent. The rest is for the items before `end`. */
    bool is_done[SST_PREFETCH_ITEMS_MAX];
};

static uint64_t smaller_of(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

bool sst_prefetch_is_due(const struct task *task, mono_ns resumed)
{
    return task->core && OPTIMIZATION_CHOOSES(prefetch_lookups, task->resumed != resumed);
}

static uint64_t cache_share(const struct sst_store *store)
{
    uint64_t bytes = store->cache_bytes_max / CACHE_SHARE;
    return bytes > BYTES_MIN ? bytes : BYTES_MIN;
}

/* Estimates the size of a block in the cache. A file without pages has its text in the blocks. */
static uint64_t estimate_bytes(const struct sst_file *f, struct sst_extent extent)
{
    enum { SMALL_BLOCK_BYTES = 4096 };
    bool is_unpaged = atomic_load(&f->keys) && f->footer.version < SST_VERSION_PAGED;
    uint64_t ratio = is_unpaged ? f->props.raw_bytes / f->size_bytes : 1;
    return (1 + ratio) * (extent.size > SMALL_BLOCK_BYTES ? extent.size : SMALL_BLOCK_BYTES);
}

static bool reserve(struct sst_prefetch *p, uint64_t bytes)
{
    bool fits = p->bytes + bytes <= p->bytes_max &&
                atomic_load(&p->store->prefetch_bytes) + bytes <= 2 * cache_share(p->store);
    if (!p->is_cut && (!fits || p->bytes + bytes > p->bytes_max / 2)) {
        p->is_cut = true;
        p->end = p->next;
    }
    if (fits) {
        p->bytes += bytes;
        atomic_fetch_add(&p->store->prefetch_bytes, bytes);
    }
    return fits;
}

int sst_prefetch_admit(struct task *task, struct sst_prefetch *p, struct sst_file *f,
                       struct sst_extent extent, struct err *err)
{
    uint64_t key = hash_u64(extent.offset, hash_u64(f->id, extent.size)) | 1;
    char *round = intmap_get(&p->requested, key), *now = &p->rounds[p->round];
    if (round == p->rounds || (!round && !reserve(p, estimate_bytes(f, extent))))
        return err_set(err, ERR_OUT_OF_MEMORY, "the cache has no room to prefetch the block");
    if (round && round != now) {
        intmap_put(&p->requested, key, p->rounds);
        return 0;
    }
    intmap_put(&p->requested, key, now);
    if (!round && sst_file_read_ahead(task, f, extent, err))
        return err->code;
    return err_set(err, ERR_OBJECT_IN_USE, "the block is being read");
}

/* Returns whether a lookup needs another round. */
static bool run_round(struct task *task, struct sst_prefetch *p)
{
    struct err err;
    bool has_more = false;
    for (p->next = 0; p->next < p->end && !task_is_cancelled(task);) {
        uint32_t item = p->next++;
        if (p->is_done[item])
            continue;
        uint64_t bytes = p->reads.bytes_from_disk;
        p->is_done[item] = p->fetch(task, p->arg, item, &p->reads, &err) != ERR_OBJECT_IN_USE;
        has_more |= !p->is_done[item];
        task_tick(task, TICK_LOOKUP + (uint32_t)((p->reads.bytes_from_disk - bytes) / 32));
    }
    return has_more;
}

uint32_t sst_prefetch_run(struct task *task, struct sst_store *store, uint32_t count,
                          sst_prefetch_fn *fetch, void *arg, struct sst_reads *reads)
{
    if (count < 2 || !task->core)
        return count;
    uint64_t items_max = smaller_of((uint64_t)OPTIMIZATION(prefetch_items), SST_PREFETCH_ITEMS_MAX);
    struct sst_prefetch p = {.store = store,
                             .fetch = fetch,
                             .arg = arg,
                             .bytes_max = smaller_of(cache_share(store), BYTES_MAX),
                             .end = (uint32_t)smaller_of(count, items_max)};
    p.reads.prefetch = &p;
    intmap_init(&p.requested);
    for (p.round = 1; p.round <= ROUNDS_MAX; p.round++)
        if (!run_round(task, &p))
            break;
    intmap_done(&p.requested);
    atomic_fetch_sub(&store->prefetch_bytes, p.bytes);
    if (reads) {
        reads->blocks_from_disk += p.reads.blocks_from_disk;
        reads->bytes_from_disk += p.reads.bytes_from_disk;
    }
    return p.end;
}
