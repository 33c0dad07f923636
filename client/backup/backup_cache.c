/* backup_cache.c: keeps copies of whole files of a store. See backup_cache.h. */
#include "client/backup/backup_cache.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/hashmap.h"
#include "base/mem.h"
#include "client/backup/backup_encrypted.h"

enum {
    FILE_BYTES_MAX = 32 << 20,
    /* A request is assumed to take as long as the transfer of this many bytes. */
    REQUEST_COST_BYTES = 512 << 10,
};

enum copy_state { COPY_NOT_YET, COPY_NEVER, COPY_IN_MEMORY, COPY_IN_SCRATCH };

struct cached_file {
    enum copy_state state;
    uint64_t size_bytes, read_count, scratch_offset;
    struct buf bytes;
};

struct cache {
    struct backup_store store;
    struct backup_store *below;
    struct intmap files; /* Maps a file's number to its struct cached_file. */
    bool is_on_demand;
    uint64_t memory_bytes, memory_bytes_max;
    struct backup_store *scratch; /* It is NULL until the memory is full. */
    uint64_t scratch_bytes, scratch_bytes_max;
};

static struct cache *cache_of(struct backup_store *s)
{
    return (struct cache *)s;
}

/* ---- the scratch file ---- */

static void close_scratch(struct cache *c)
{
    if (c->scratch)
        c->scratch->ops->close(c->scratch);
    c->scratch = NULL;
    c->scratch_bytes = c->scratch_bytes_max = 0;
}

/* A failed write can leave the end of the previous copy unwritten, so all copies are given up. */
static void abandon_scratch(struct cache *c, const struct err *reason)
{
    fprintf(stderr, "cairnctl: %s; continuing with more requests\n", reason->message);
    close_scratch(c);

    for (size_t i = 0; i < c->files.entry_count; i++) {
        struct cached_file *file = c->files.entries[i].value;
        if (file->state == COPY_IN_SCRATCH)
            file->state = COPY_NEVER;
    }
}

static int write_scratch(struct cache *c, struct cached_file *file, struct err *err)
{
    if (!c->scratch) {
        if (backup_scratch_open(&c->scratch, err))
            return err->code;
        c->scratch = backup_encrypted_open(c->scratch, NULL);
    }
    if (c->scratch->ops->append(c->scratch, file->bytes.data, file->bytes.len, err))
        return err->code;

    file->state = COPY_IN_SCRATCH;
    file->scratch_offset = c->scratch_bytes;
    c->scratch_bytes += file->size_bytes;
    return 0;
}

/* ---- copying ---- */

static bool fits_memory(const struct cache *c, uint64_t size_bytes)
{
    return c->memory_bytes + size_bytes <= c->memory_bytes_max;
}

static struct cached_file *add_file(struct cache *c, uint64_t number, uint64_t size_bytes)
{
    struct cached_file *file = mem_alloc(sizeof *file);
    bool may_copy = size_bytes && size_bytes <= FILE_BYTES_MAX;
    *file = (struct cached_file){may_copy ? COPY_NOT_YET : COPY_NEVER, size_bytes};
    intmap_put(&c->files, number, file);
    return file;
}

/* Makes the only attempt to copy a file, for which the caller has found room. */
static int copy_file(struct cache *c, uint64_t number, struct cached_file *file, struct err *err)
{
    assert(file->state == COPY_NOT_YET);
    file->state = COPY_NEVER;
    int rc = c->below->ops->read(c->below, number, 0, file->size_bytes, &file->bytes, err);
    bool is_complete = !rc && file->bytes.len == file->size_bytes;
    if (is_complete && fits_memory(c, file->size_bytes)) {
        file->state = COPY_IN_MEMORY;
        c->memory_bytes += file->size_bytes;
        return 0;
    }

    struct err failure;
    if (is_complete && write_scratch(c, file, &failure))
        abandon_scratch(c, &failure);
    buf_done(&file->bytes);
    return rc;
}

/* Counts a read of the file, and copies the file if that is worth its cost by now. */
static int note_read(struct cache *c, uint64_t number, struct err *err)
{
    struct cached_file *file = intmap_get(&c->files, number);
    if (!file) {
        uint64_t size_bytes = 0;
        if (c->below->ops->size(c->below, number, false, &size_bytes, err))
            return err->code;
        file = add_file(c, number, size_bytes);
    }
    if (file->state != COPY_NOT_YET)
        return 0;

    file->read_count++;
    bool is_worthwhile = file->read_count * REQUEST_COST_BYTES >= file->size_bytes;
    bool has_room = fits_memory(c, file->size_bytes) ||
                    c->scratch_bytes + file->size_bytes <= c->scratch_bytes_max;
    int rc = is_worthwhile && has_room ? copy_file(c, number, file, err) : 0;
    if (rc != ERR_DATA_CORRUPTED)
        return rc;

    /* The corrupt part of an encrypted file may belong to a table that the reader does not need. */
    err_clear(err);
    return 0;
}

int backup_cache_add(struct backup_store *cache, uint64_t number, uint64_t size_bytes,
                     struct err *err)
{
    struct cache *c = cache_of(cache);
    if (!size_bytes || !fits_memory(c, size_bytes) || intmap_get(&c->files, number))
        return 0;

    struct cached_file *file = add_file(c, number, size_bytes);
    return file->state == COPY_NOT_YET ? copy_file(c, number, file, err) : 0;
}

void backup_cache_fill_on_demand(struct backup_store *cache, uint64_t scratch_bytes_max)
{
    struct cache *c = cache_of(cache);
    c->is_on_demand = c->below->endpoint != NULL;
    c->scratch_bytes_max = scratch_bytes_max;
}

void backup_cache_clear(struct backup_store *cache)
{
    struct cache *c = cache_of(cache);
    for (size_t i = 0; i < c->files.entry_count; i++) {
        struct cached_file *file = c->files.entries[i].value;
        buf_done(&file->bytes);
        free(file);
    }
    intmap_done(&c->files);
    intmap_init(&c->files);

    close_scratch(c);
    c->memory_bytes = 0;
    c->is_on_demand = false;
}

/* ---- the operations of a store ---- */

static const struct cached_file *find_copy(const struct cache *c, uint64_t number)
{
    const struct cached_file *file = intmap_get(&c->files, number);
    return file && (file->state == COPY_IN_MEMORY || file->state == COPY_IN_SCRATCH) ? file : NULL;
}

static int list_files(struct backup_store *s, uint64_t *highest, struct err *err)
{
    struct backup_store *below = cache_of(s)->below;
    return below->ops->list(below, highest, err);
}

static int find_size(struct backup_store *s, uint64_t number, bool fresh, uint64_t *bytes,
                     struct err *err)
{
    struct cache *c = cache_of(s);
    const struct cached_file *file = fresh ? NULL : find_copy(c, number);
    if (!file)
        return c->below->ops->size(c->below, number, fresh, bytes, err);
    *bytes = file->size_bytes;
    return 0;
}

static int read_file(struct backup_store *s, uint64_t number, uint64_t at, size_t len,
                     struct buf *out, struct err *err)
{
    struct cache *c = cache_of(s);
    if (c->is_on_demand && note_read(c, number, err))
        return err->code;

    const struct cached_file *file = find_copy(c, number);
    if (!file)
        return c->below->ops->read(c->below, number, at, len, out, err);
    if (at >= file->size_bytes)
        return 0;

    len = len < file->size_bytes - at ? len : file->size_bytes - at;
    if (file->state == COPY_IN_SCRATCH)
        return c->scratch->ops->read(c->scratch, number, file->scratch_offset + at, len, out, err);
    buf_put(out, file->bytes.data + at, len);
    return 0;
}

static void close_cache(struct backup_store *s)
{
    struct cache *c = cache_of(s);
    backup_cache_clear(s);
    intmap_done(&c->files);
    c->below->ops->close(c->below);
    free(c);
}

struct backup_store *backup_cache_open(struct backup_store *take_below, uint64_t memory_bytes_max)
{
    static const struct backup_store_ops ops = {
        .list = list_files, .size = find_size, .read = read_file, .close = close_cache};
    struct cache *c = mem_alloc(sizeof *c);
    *c = (struct cache){
        .store = *take_below, .below = take_below, .memory_bytes_max = memory_bytes_max};
    c->store.ops = &ops;
    intmap_init(&c->files);
    return &c->store;
}
