#include "storage/sst/sst_file.h"

#include <assert.h>
#include <malloc.h>
#include <stdlib.h>

#include "base/config/optimization.h"
#include "base/lock.h"
#include "base/mem.h"
#include "base/mem_budget.h"
#include "base/runtime/read_ahead.h"
#include "base/runtime/wait_event.h"
#include "storage/sst/sst_bloom.h"
#include "storage/sst/sst_file_int.h"
#include "storage/sst/sst_index.h"
#include "storage/sst/sst_page.h"
#include "storage/sst/sst_prefetch.h"

/* If more than this waits to be deleted, disk space matters more than the latency of commits. */
#define PACED_BACKLOG_BYTES_MAX (UINT64_C(8) << 30)

/* ---- the store ---- */

struct sst_store *sst_store_create(uint64_t cache_bytes_max, uint32_t open_files_max)
{
    struct sst_store *store = mem_zalloc(1, sizeof *store);
    lock_init(&store->lock);
    list_init(&store->open);
    list_init(&store->released);
    store->open_max = open_files_max;
    store->cache_bytes_max = cache_bytes_max;
    store->cache = sst_cache_create(cache_bytes_max);
    return store;
}

static void free_store(struct sst_store *store)
{
    lock_done(&store->lock);
    free(store);
}

void sst_store_destroy(struct task *task, struct sst_store *store)
{
    assert(list_is_empty(&store->open));
    sst_cache_destroy(store->cache);
    lock_take(&store->lock);
    store->is_destroyed = true;
    bool is_unused = !store->is_releasing;
    lock_give(&store->lock);
    if (is_unused)
        free_store(store);
}

struct sst_cache *sst_store_cache(struct sst_store *store)
{
    return store->cache;
}

uint64_t sst_store_next_id(struct sst_store *store)
{
    return 1 + atomic_fetch_add(&store->next_id, 1);
}

void sst_store_stats_get(struct sst_store *store, struct sst_store_stats *out)
{
    sst_cache_stats_get(store->cache, &out->cache);
    lock_take(&store->lock);
    out->open_files = store->open_count;
    lock_give(&store->lock);
    out->corrupt_blocks = atomic_load(&store->corrupt_blocks);
    out->bytes_read = atomic_load(&store->bytes_read);
}

/* ---- files and their descriptors ---- */

struct sst_file *sst_file_create(struct sst_store *store, const char *path, uint64_t size_bytes,
                                 uint64_t uid, uint32_t generation)
{
    struct sst_file *f = mem_budget_zalloc(BUDGET_TABLETS, 1, sizeof *f);
    atomic_init(&f->refs, 1);
    f->store = store;
    f->id = sst_store_next_id(store);
    f->path = mem_strdup(path);
    f->size_bytes = size_bytes;
    f->uid = uid;
    f->generation = generation;
    lock_init(&f->load_lock);
    f->original = f;
    return f;
}

void sst_file_stamp(struct sst_file *f, struct sst_file *original, hlc_time ts)
{
    assert(ts && !atomic_load(&f->keys));
    f->stamp = ts;
    f->original = original;
}

void sst_file_mark_obsolete(struct sst_file *f)
{
    atomic_store(&f->obsolete, true);
}

/* A file that cannot be deleted now is an orphan, which the next start deletes. */
static void delete_file(struct task *task, const struct sst_file *f, bool is_paced)
{
    enum fs_result result;
    struct err err;
    struct file *last_use = NULL;
    bool is_open =
        is_paced && f->size_bytes > (uint64_t)OPTIMIZATION(paced_free_bytes) &&
        !file_open(task, f->path, FILE_READ | FILE_PACED_FREE, &result, &last_use, &err) &&
        result == FS_OK;
    (void)!fs_unlink(task, f->path, &result, &err);
    if (is_open)
        file_close(task, last_use);
}

static void free_file(struct task *task, struct sst_file *f, bool is_paced)
{
    if (f->fd)
        file_close(task, f->fd);
    if (atomic_load(&f->obsolete))
        delete_file(task, f, is_paced);
    lock_done(&f->load_lock);
    free(atomic_load(&f->keys));
    free((void *)f->props.min_key);
    free((void *)f->props.max_key);
    free(f->directory.data);
    free(f->path);
    mem_budget_free(BUDGET_TABLETS, f);
}

static void free_released_files(struct task *task, void *arg)
{
    struct sst_store *store = arg;
    lock_take(&store->lock);
    while (!list_is_empty(&store->released)) {
        struct sst_file *f = container_of(store->released.head.next, struct sst_file, link);
        list_remove(&f->link);
        bool is_paced = !store->is_destroyed && store->released_bytes < PACED_BACKLOG_BYTES_MAX;
        store->released_bytes -= f->size_bytes;
        lock_give(&store->lock);
        free_file(task, f, is_paced);
        lock_take(&store->lock);
    }
    store->is_releasing = false;
    bool is_unused = store->is_destroyed;
    lock_give(&store->lock);
    if (is_unused)
        free_store(store);
}

void sst_file_unref(struct sst_file *f, struct env *env)
{
    if (atomic_fetch_sub_explicit(&f->refs, 1, memory_order_acq_rel) != 1)
        return;
    sst_cache_drop_file(f->store->cache, f->id);
    lock_take(&f->store->lock);
    if (f->fd) {
        list_remove(&f->link);
        f->store->open_count--;
    }
    struct sst_store *store = f->store;
    bool needs_job = f->fd || atomic_load(&f->obsolete);
    bool starts_job = needs_job && !store->is_releasing;
    if (needs_job) {
        list_push_back(&store->released, &f->link);
        store->released_bytes += f->size_bytes;
        store->is_releasing = true;
    }
    lock_give(&store->lock);
    if (starts_job)
        job_post(env, free_released_files, store);
    if (!needs_job)
        free_file(NULL, f, false);
}

/* The caller holds the store's lock, and closes the descriptor after releasing it. */
static struct file *detach_fd(struct sst_file *f)
{
    struct file *fd = f->fd;
    f->fd = NULL;
    list_remove(&f->link);
    f->store->open_count--;
    return fd;
}

static struct file *detach_if_stale(struct sst_file *f)
{
    return !f->fd_users && f->fd_epoch < f->store->fd_epoch ? detach_fd(f) : NULL;
}

void sst_store_close_descriptors(struct task *task, struct sst_store *store)
{
    lock_take(&store->lock);
    struct file **stale = mem_zalloc((size_t)store->open_count + 1, sizeof *stale);
    size_t n = 0;
    store->fd_epoch++;
    list_each_safe(struct sst_file, f, &store->open, link)
    {
        stale[n] = detach_if_stale(f);
        n += stale[n] != NULL;
    }
    lock_give(&store->lock);
    for (size_t i = 0; i < n; i++)
        file_close(task, stale[i]);
    free(stale);
}

/* Takes the descriptor least recently used out of the table; closed by the caller, outside of
 * the lock. */
static struct file *pick_surplus(struct sst_store *store)
{
    if (store->open_count <= store->open_max)
        return NULL;
    list_each(struct sst_file, f, &store->open, link)
    {
        if (!f->fd_users)
            return detach_fd(f);
    }
    return NULL;
}

static void note_damage(struct sst_file *f, uint64_t offset)
{
    uint64_t none = 0;
    atomic_compare_exchange_strong(&f->original->damaged, &none, offset + 1);
    atomic_fetch_add(&f->store->corrupt_blocks, 1);
}

bool sst_file_is_damaged(const struct sst_file *f)
{
    return atomic_load_explicit(&f->original->damaged, memory_order_relaxed) != 0;
}

uint64_t sst_file_damaged_at(const struct sst_file *f)
{
    return atomic_load(&f->original->damaged) - 1;
}

const char *sst_file_path(const struct sst_file *f)
{
    return f->path;
}

static void use_fd(struct sst_file *f)
{
    f->fd_users++;
    list_remove(&f->link);
    list_push_back(&f->store->open, &f->link);
}

static int take_fd(struct task *task, struct sst_file *f, struct file **out, struct err *err)
{
    struct sst_store *store = f->store;
    lock_take(&store->lock);
    if (f->fd)
        use_fd(f);
    struct file *fd = f->fd;
    uint64_t epoch = store->fd_epoch;
    lock_give(&store->lock);
    if (fd) {
        *out = fd;
        return 0;
    }
    enum fs_result result;
    int code = file_open(task, f->path, FILE_READ, &result, &fd, err);
    if (code == ERR_IO_ERROR)
        note_damage(f, 0);
    if (code)
        return code;
    if (result != FS_OK) {
        note_damage(f, 0);
        return err_set(err, ERR_DATA_CORRUPTED, "file \"%s\" is missing", f->path);
    }
    struct file *surplus = NULL;
    lock_take(&store->lock);
    if (f->fd) {
        surplus = fd; /* somebody was faster */
    } else {
        f->fd = fd;
        f->fd_epoch = epoch;
        store->open_count++;
    }
    use_fd(f);
    fd = f->fd;
    if (!surplus)
        surplus = pick_surplus(store);
    lock_give(&store->lock);
    if (surplus)
        file_close(task, surplus);
    *out = fd;
    return 0;
}

static void give_fd(struct task *task, struct sst_file *f)
{
    lock_take(&f->store->lock);
    f->fd_users--;
    struct file *stale = detach_if_stale(f);
    lock_give(&f->store->lock);
    if (stale)
        file_close(task, stale);
}

int sst_file_pread(struct task *task, struct sst_file *f, void *out, size_t len, uint64_t at,
                   size_t *got, struct err *err)
{
    struct file *fd = NULL;
    int code = take_fd(task, f, &fd, err);
    if (code)
        return code;
    uint8_t outer = wait_event_begin(task, WAIT_EVENT_DATA_FILE_READ);
    code = file_pread(task, fd, out, len, at, got, err);
    wait_event_end(task, outer);
    give_fd(task, f);
    if (code == ERR_IO_ERROR)
        note_damage(f, at); /* a sector that the disk gives up is as lost as one that lies */
    return code;
}

int sst_file_read_ahead(struct task *task, struct sst_file *f, struct sst_extent e, struct err *err)
{
    struct file *fd = NULL;
    int code = take_fd(task, f, &fd, err);
    if (code)
        return code;
    file_read_ahead(task, fd, e.size, e.offset);
    give_fd(task, f);
    return 0;
}

static int damaged(struct sst_file *f, uint64_t offset, struct err *err)
{
    note_damage(f, offset);
    return err_set(err, ERR_DATA_CORRUPTED, "block at offset %llu of file \"%s\" is corrupt",
                   (unsigned long long)offset, f->path);
}

int sst_file_fail_corrupt(struct sst_file *f, uint64_t offset, struct err *err)
{
    return damaged(f, offset, err);
}

int sst_file_read_extent(struct task *task, struct sst_file *f, struct sst_extent e,
                         struct sst_reads *reads, uint8_t **data, struct err *err)
{
    if (e.offset > f->size_bytes || e.size > f->size_bytes - e.offset)
        return damaged(f, e.offset, err);
    if (reads && reads->prefetch && sst_prefetch_admit(task, reads->prefetch, f, e, err))
        return err->code;
    mono_ns resumed = task->resumed;
    uint8_t *bytes = mem_alloc(e.size);
    size_t got = 0;
    int code = sst_file_pread(task, f, bytes, e.size, e.offset, &got, err);
    if (code == 0 && got != e.size)
        code = damaged(f, e.offset, err);
    if (code) {
        free(bytes);
        return code;
    }
    atomic_fetch_add_explicit(&f->store->bytes_read, got, memory_order_relaxed);
    if (reads) {
        reads->blocks_from_disk++;
        reads->waits += sst_prefetch_is_due(task, resumed);
        reads->bytes_from_disk += got;
    }
    *data = bytes;
    return 0;
}

/* Reads and verifies a block; *data is malloc'ed. */
static int read_block(struct task *task, struct sst_file *f, struct sst_extent e, uint8_t type,
                      struct sst_reads *reads, uint8_t **data, const uint8_t **body,
                      size_t *body_len, struct err *err)
{
    uint8_t *bytes = NULL;
    int code = sst_file_read_extent(task, f, e, reads, &bytes, err);
    if (code)
        return code;
    struct sst_place place = {f->uid, e.offset, f->generation};
    if (!sst_block_check(bytes, e.size, type, &place, body, body_len)) {
        free(bytes);
        return damaged(f, e.offset, err);
    }
    *data = bytes;
    return 0;
}

/* ---- footer and properties ---- */

static uint8_t *copy_bytes(const uint8_t *data, size_t len)
{
    uint8_t *out = mem_alloc(len);
    if (len)
        memcpy(out, data, len);
    return out;
}

static struct sst_key_schema *parse_key_parts(struct buf_reader *in)
{
    uint64_t n = buf_take_varint(in);
    if (in->bad || n == 0 || n > SST_KEY_PARTS_MAX)
        return NULL;
    struct sst_key_schema *keys = mem_zalloc(1, sizeof *keys + n * sizeof keys->parts[0]);
    keys->n_parts = (uint16_t)n;
    for (uint64_t i = 0; i < n; i++) {
        keys->parts[i].column_id = (uint32_t)buf_take_varint(in);
        uint64_t flags = buf_take_varint(in);
        keys->parts[i].part = (struct key_part){.desc = flags & 1, .nulls_first = flags >> 1 & 1};
        keys->parts[i].part.kind = (uint8_t)buf_take_varint(in);
        keys->parts[i].part.dec_scale = (int16_t)((int64_t)buf_take_varint(in) - 1);
        if (keys->parts[i].part.kind < PHYS_BOOL || keys->parts[i].part.kind >= PHYS_KIND_COUNT)
            in->bad = true;
    }
    if (in->bad) {
        free(keys);
        return NULL;
    }
    return keys;
}

static struct sst_key_schema *parse_props(struct sst_file *f, const uint8_t *body, size_t len)
{
    struct buf_reader in = buf_reader_of(body, len);
    struct sst_info info = {
        .uid = f->uid, .generation = f->generation, .size_bytes = f->size_bytes};
    info.row_count = buf_take_varint(&in);
    info.key_count = buf_take_varint(&in);
    info.delete_count = buf_take_varint(&in);
    info.raw_bytes = buf_take_varint(&in);
    info.min_ts = buf_take_le64(&in);
    info.max_ts = buf_take_le64(&in);
    size_t min_len = 0, max_len = 0;
    const uint8_t *min = buf_take_sized(&in, &min_len), *max = buf_take_sized(&in, &max_len);
    uint64_t n_cols = buf_take_varint(&in);
    for (uint64_t i = 0; i < n_cols && !in.bad; i++)
        for (int k = 0; k < 3; k++)
            (void)buf_take_varint(&in);
    struct sst_key_schema *keys = parse_key_parts(&in);
    size_t left = buf_reader_left(&in);
    if (!keys || (left && !sst_index_parse(in.at, left, f->size_bytes, &f->directory))) {
        free(keys);
        return NULL;
    }
    f->directory.body = f->directory.data = left ? copy_bytes(in.at, left) : NULL;
    info.min_key = copy_bytes(min, min_len);
    info.max_key = copy_bytes(max, max_len);
    info.min_key_len = (uint32_t)min_len;
    info.max_key_len = (uint32_t)max_len;
    f->props = info;
    return keys;
}

static int load_footer(struct task *task, struct sst_file *f, struct sst_footer *footer,
                       struct err *err)
{
    uint8_t bytes[SST_FOOTER_BYTES];
    size_t got = 0;
    if (f->size_bytes < SST_HEADER_BYTES + SST_FOOTER_BYTES)
        return damaged(f, 0, err);
    uint64_t at = f->size_bytes - SST_FOOTER_BYTES;
    int code = sst_file_pread(task, f, bytes, sizeof bytes, at, &got, err);
    if (code)
        return code;
    if (got != sizeof bytes || !sst_footer_read(bytes, footer) || footer->uid != f->uid ||
        footer->generation != f->generation)
        return damaged(f, at, err);
    return 0;
}

/* Makes footer and key parts known. Two may load at once; the second result is thrown away. */
int sst_file_need_footer(struct task *task, struct sst_file *f, struct sst_reads *reads,
                         struct err *err)
{
    if (atomic_load_explicit(&f->keys, memory_order_acquire))
        return 0;
    /* The end of the file usually holds the properties too. */
    struct sst_extent tail = {.size = f->size_bytes < 4096 ? f->size_bytes : 4096};
    tail.offset = f->size_bytes - tail.size;
    if (reads && reads->prefetch && sst_prefetch_admit(task, reads->prefetch, f, tail, err))
        return err->code;
    struct sst_footer footer;
    int code = load_footer(task, f, &footer, err);
    if (code)
        return code;
    uint8_t *data = NULL;
    const uint8_t *body = NULL;
    size_t len = 0;
    code = read_block(task, f, footer.props, SST_BLOCK_PROPS, NULL, &data, &body, &len, err);
    if (code)
        return code;
    lock_take(&f->load_lock);
    if (!atomic_load(&f->keys)) {
        struct sst_key_schema *keys = parse_props(f, body, len);
        f->footer = footer;
        atomic_store_explicit(&f->keys, keys, memory_order_release);
    }
    bool ok = atomic_load(&f->keys) != NULL;
    lock_give(&f->load_lock);
    free(data);
    return ok ? 0 : damaged(f, footer.props.offset, err);
}

/* ---- zones, filter ---- */

static void destroy_zones(struct sst_cached *cached)
{
    struct sst_zones *z = container_of(cached, struct sst_zones, cached);
    free(z->data);
    free(z);
}

static size_t zone_stride(uint32_t n_blocks)
{
    return 8 + (size_t)n_blocks * SST_ZONE_BYTES;
}

int sst_file_zones(struct task *task, struct sst_file *f, struct sst_reads *reads,
                   struct sst_zones **out, struct err *err)
{
    int code = sst_file_need_footer(task, f, reads, err);
    if (code)
        return code;
    struct sst_cached *c = sst_cache_get(f->store->cache, f->id, f->footer.zones.offset);
    if (c) {
        *out = container_of(c, struct sst_zones, cached);
        return 0;
    }
    uint8_t *data = NULL;
    const uint8_t *body = NULL;
    size_t len = 0;
    code = read_block(task, f, f->footer.zones, SST_BLOCK_ZONES, reads, &data, &body, &len, err);
    if (code)
        return code;
    struct sst_zones *z = mem_zalloc(1, sizeof *z);
    z->data = data;
    z->body = body;
    z->cached.destroy = destroy_zones;
    z->cached.file = f->id;
    z->cached.offset = f->footer.zones.offset;
    z->cached.size_bytes = f->footer.zones.size + sizeof *z;
    if (len >= 8) {
        z->n_cols = load_le32(body);
        z->n_blocks = load_le32(body + 4);
    }
    if (len < 8 || (len - 8) / zone_stride(z->n_blocks) < z->n_cols) {
        destroy_zones(&z->cached);
        return damaged(f, f->footer.zones.offset, err);
    }
    *out = container_of(sst_cache_put(f->store->cache, &z->cached), struct sst_zones, cached);
    return 0;
}

static struct datum zone_value(uint8_t kind, const uint8_t *at)
{
    if (phys_is_integer(kind))
        return enc_integer_datum(kind, -1,
                                 (int128)((uint128)load_le64(at + 8) << 64 | load_le64(at)));
    struct datum d = {.kind = kind, .dec_scale = -1};
    if (kind == PHYS_BYTES)
        d.u.bytes = view_of(at + 1, at[0] <= SST_ZONE_PREFIX_BYTES ? at[0] : 0);
    else if (kind < PHYS_KIND_COUNT)
        memcpy(&d.u, at, phys_width[kind]);
    return d;
}

bool sst_zones_get(const struct sst_zones *zones, uint32_t column_id, uint32_t block,
                   uint32_t *nulls, bool *has, struct datum *min, struct datum *max)
{
    uint32_t lo = 0, hi = zones->n_cols;
    size_t stride = zone_stride(zones->n_blocks);
    while (lo < hi) {
        uint32_t mid = (lo + hi) / 2;
        if (load_le32(zones->body + 8 + mid * stride) < column_id)
            lo = mid + 1;
        else
            hi = mid;
    }
    const uint8_t *col = zones->body + 8 + lo * stride;
    if (lo >= zones->n_cols || load_le32(col) != column_id || block >= zones->n_blocks)
        return false;
    uint8_t kind = col[4];
    const uint8_t *z = col + 8 + (size_t)block * SST_ZONE_BYTES;
    *nulls = load_le32(z);
    *has = (z[4] & 1) != 0;
    if (*has) {
        *min = zone_value(kind, z + 8);
        *max = zone_value(kind, z + 24);
    }
    return true;
}

/* The allocator rounds the parts of long values up by as much as a quarter. */
static void count_rounding(const struct sst_bytes *x, int sign)
{
    size_t usable = malloc_usable_size(x->data), counted = x->cached.size_bytes;
    if (counted && usable > counted)
        mem_budget_add(BUDGET_ALLOCATOR, sign * (int64_t)(usable - counted));
}

static void destroy_bytes(struct sst_cached *cached)
{
    struct sst_bytes *x = container_of(cached, struct sst_bytes, cached);
    count_rounding(x, -1);
    free(x->data);
    free(x);
}

struct sst_cached *sst_file_parse_bytes(const struct sst_file *f, struct sst_extent extent,
                                        uint8_t type, uint8_t *take_data)
{
    struct sst_bytes *x = mem_zalloc(1, sizeof *x);
    struct sst_place place = {f->uid, extent.offset, f->generation};
    x->data = take_data;
    bool is_intact = sst_block_check(x->data, extent.size, type, &place, &x->body, &x->len);
    x->stored_bytes = sst_block_size(x->len);
    if (!is_intact || !sst_block_expand(&x->data, &x->body, &x->len)) {
        destroy_bytes(&x->cached);
        return NULL;
    }

    x->cached = (struct sst_cached){.refs = 1,
                                    .file = f->id,
                                    .offset = extent.offset,
                                    .size_bytes = sst_block_size(x->len) + sizeof *x,
                                    .destroy = destroy_bytes};
    count_rounding(x, 1);
    return &x->cached;
}

int sst_file_bytes(struct task *task, struct sst_file *f, struct sst_extent extent, uint8_t type,
                   bool uses_cache, struct sst_reads *reads, struct sst_bytes **out,
                   struct err *err)
{
    struct sst_cached *c = uses_cache ? sst_file_cached(f, extent.offset) : NULL;
    if (!c) {
        uint8_t *data = NULL;
        int code = sst_file_read_extent(task, f, extent, reads, &data, err);
        if (code)
            return code;
        c = sst_file_parse_bytes(f, extent, type, data);
        if (!c)
            return damaged(f, extent.offset, err);
        if (uses_cache)
            c = type == SST_BLOCK_FILTER ? sst_cache_put_favored(f->store->cache, c)
                                         : sst_cache_put(f->store->cache, c);
    }
    if (c->destroy != destroy_bytes) {
        sst_cached_unref(c);
        return damaged(f, extent.offset, err);
    }
    *out = container_of(c, struct sst_bytes, cached);
    return 0;
}

static uint32_t count_filter_parts(const struct sst_footer *footer)
{
    bool is_split =
        footer->version >= SST_VERSION_PAGED && footer->filter.size > SST_FILTER_PART_BYTES;
    return is_split ? (uint32_t)(footer->filter.size / SST_FILTER_PART_BYTES) : 1;
}

static struct sst_extent filter_part(const struct sst_footer *footer, uint64_t part)
{
    uint64_t size = count_filter_parts(footer) > 1 ? SST_FILTER_PART_BYTES : footer->filter.size;
    return (struct sst_extent){footer->filter.offset + part * size, size};
}

static struct sst_extent filter_for(const struct sst_file *f, uint64_t hash)
{
    return filter_part(&f->footer, sst_bloom_part_of(hash, count_filter_parts(&f->footer)));
}

int sst_file_may_have(struct task *task, struct sst_file *f, uint64_t hash, struct sst_reads *reads,
                      bool *may, struct err *err)
{
    struct sst_bytes *x = NULL;
    int code = sst_file_need_footer(task, f, reads, err);
    if (code == 0)
        code = sst_file_bytes(task, f, filter_for(f, hash), SST_BLOCK_FILTER, true, reads, &x, err);
    if (code)
        return code;
    *may = sst_bloom_may_have(x->body, x->len, hash);
    sst_cached_unref(&x->cached);
    return 0;
}

bool sst_file_may_have_now(struct sst_file *f, uint64_t hash)
{
    struct sst_cached *c = sst_file_cached(f, filter_for(f, hash).offset);
    if (!c)
        return true;
    struct sst_bytes *x = container_of(c, struct sst_bytes, cached);
    bool may = sst_bloom_may_have(x->body, x->len, hash);
    sst_cached_unref(c);
    return may;
}

/* ---- data blocks ---- */

static int load_pages(struct task *task, struct sst_file *f, struct sst_block *b, sst_columns whole,
                      struct sst_reads *reads, struct err *err)
{
    uint8_t *pages = NULL;
    struct sst_extent e = {b->cached.offset - sst_pages_size(b), sst_pages_size(b)};
    int code = sst_file_read_extent(task, f, e, reads, &pages, err);
    struct sst_place place = {f->uid, e.offset, f->generation};
    if (code == 0 && !sst_pages_load(b, pages, place, whole))
        code = damaged(f, e.offset, err);
    free(pages);
    return code;
}

static int load_block(struct task *task, struct sst_file *f, const struct sst_index_entry *entry,
                      sst_columns wanted, sst_columns whole, struct sst_reads *reads,
                      struct sst_block **out, struct err *err)
{
    uint8_t *data = NULL;
    const uint8_t *body = NULL;
    size_t len = 0;
    struct sst_extent e = {entry->offset, entry->size};
    int code = read_block(task, f, e, SST_BLOCK_DATA, reads, &data, &body, &len, err);
    if (code)
        return code;
    struct sst_block *b;
    if (sst_block_is_compressed(data)) {
        b = sst_block_parse_compressed(body, len, atomic_load(&f->keys), wanted);
        free(data);
    } else {
        b = sst_block_parse(data, len, body, len, atomic_load(&f->keys));
    }
    if (!b)
        return damaged(f, entry->offset, err);
    if (f->stamp)
        sst_block_stamp(b, f->stamp);
    atomic_store(&b->cached.refs, 1);
    b->cached.file = f->id;
    b->cached.offset = entry->offset;
    code = b->cached.in_pages & whole ? load_pages(task, f, b, whole, reads, err) : 0;
    if (code) {
        sst_cached_unref(&b->cached);
        return code;
    }

    sst_cached_charge(&b->cached);
    *out = b;
    return 0;
}

int sst_file_block_uncached(struct task *task, struct sst_file *f,
                            const struct sst_index_entry *entry, struct sst_block **out,
                            struct err *err)
{
    return load_block(task, f, entry, SST_ALL_COLUMNS, SST_ALL_COLUMNS, NULL, out, err);
}

int sst_file_block(struct task *task, struct sst_file *f, const struct sst_index_entry *entry,
                   sst_columns wanted, sst_columns whole, struct sst_reads *reads,
                   struct sst_block **out, struct err *err)
{
    struct sst_cached *c = sst_cache_get(f->store->cache, f->id, entry->offset);
    if (reads)
        reads->blocks++;
    if (!c || (c->omitted & wanted) || (c->in_pages & whole)) {
        wanted |= c ? ~c->omitted : 0; /* Other readers keep their columns. */
        whole |= c ? ~c->in_pages : 0;
        sst_cached_unref(c);
        struct sst_block *b = NULL;
        int code = load_block(task, f, entry, wanted, whole, reads, &b, err);
        if (code)
            return code;
        c = sst_cache_put(f->store->cache, &b->cached);
    }
    *out = container_of(c, struct sst_block, cached);
    return 0;
}

struct sst_cached *sst_file_cached(struct sst_file *f, uint64_t offset)
{
    return sst_cache_get(f->store->cache, f->id, offset);
}

/* ---- verification of a whole file ---- */

static int verify_blobs(struct task *task, struct sst_file *f, const struct sst_block *b,
                        struct err *err)
{
    for (uint16_t c = 0; c < b->n_cols; c++) {
        for (uint32_t row = 0; b->cols[c].blobs && row < b->n_rows; row++) {
            if (!enc_is_blob(&b->cols[c], row))
                continue;
            struct arena arena;
            arena_init(&arena, NULL);
            struct datum ref = enc_get(&b->cols[c], row);
            struct bytes_view value;
            int code = sst_file_blob(task, f, &ref, &arena, NULL, &value, err);
            arena_done(&arena);
            if (code)
                return code;
        }
    }
    return 0;
}

static int verify_blocks(struct task *task, struct sst_file *f, struct sst_index *index,
                         uint64_t *rows, struct err *err)
{
    for (uint32_t i = 0; i < index->n_blocks; i++) {
        struct sst_index_entry e = sst_index_get(index, i);
        struct sst_block *b = NULL;
        int code = sst_file_block_uncached(task, f, &e, &b, err);
        if (code)
            return code;
        *rows += b->n_rows;
        code = verify_blobs(task, f, b, err);
        sst_cached_unref(&b->cached);
        if (code)
            return code;
        if (task->core)
            task_yield(task);
    }
    return 0;
}

/* Reads do not use the header, but a replica that receives the file refuses a corrupt one. */
static int verify_header(struct task *task, struct sst_file *f, struct err *err)
{
    uint8_t header[SST_HEADER_BYTES];
    size_t got = 0;
    if (sst_file_pread(task, f, header, sizeof header, 0, &got, err))
        return err->code;

    uint64_t uid;
    uint32_t generation;
    bool is_intact = got == sizeof header && sst_header_read(header, &uid, &generation) &&
                     uid == f->uid && generation == f->generation;
    return is_intact ? 0 : damaged(f, 0, err);
}

/* What the cache may hold is read again: it is the disk that is asked. */
static int verify_frame(struct task *task, struct sst_file *f, struct err *err)
{
    struct sst_footer footer = {0};
    int code = load_footer(task, f, &footer, err);
    const struct sst_extent extents[] = {footer.props, footer.zones};
    static const uint8_t types[] = {SST_BLOCK_PROPS, SST_BLOCK_ZONES};
    for (size_t i = 0; !code && i < sizeof types + count_filter_parts(&footer); i++) {
        uint8_t *data = NULL;
        const uint8_t *body;
        size_t len;
        bool is_filter = i >= sizeof types;
        code = read_block(task, f, is_filter ? filter_part(&footer, i - sizeof types) : extents[i],
                          is_filter ? SST_BLOCK_FILTER : types[i], NULL, &data, &body, &len, err);
        free(data);
    }
    return code;
}

int sst_file_verify(struct task *task, struct sst_file *f, struct arena *arena,
                    struct sst_info *info, struct err *err)
{
    struct sst_index *index = NULL;
    int code = verify_frame(task, f, err);
    if (!code)
        code = verify_header(task, f, err);
    if (!code)
        code = sst_file_index_uncached(task, f, NULL, &index, err);
    if (code)
        return code;
    uint64_t rows = 0;
    code = verify_blocks(task, f, index, &rows, err);
    sst_cached_unref(&index->cached);
    struct sst_zones *zones = NULL;
    if (code == 0)
        code = sst_file_zones(task, f, NULL, &zones, err);
    if (code)
        return code;
    sst_cached_unref(&zones->cached);
    bool may;
    code = sst_file_may_have(task, f, 0, NULL, &may, err);
    if (code == 0 && rows != f->props.row_count)
        code = damaged(f, f->footer.index.offset, err);
    if (code)
        return code;
    atomic_store(&f->original->damaged, 0); /* whatever it was did not last */
    *info = f->props;
    info->min_key = arena_memdup(arena, f->props.min_key, f->props.min_key_len);
    info->max_key = arena_memdup(arena, f->props.max_key, f->props.max_key_len);
    return 0;
}
