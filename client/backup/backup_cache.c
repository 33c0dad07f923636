/* backup_cache.c: keeps whole files of a store in memory. See backup_cache.h. */
#include "client/backup/backup_cache.h"

#include <stdlib.h>

#include "base/hashmap.h"
#include "base/mem.h"

enum { FILE_BYTES_MAX = 32 << 20, TOTAL_BYTES_MAX = 96 << 20 };

struct cache {
    struct backup_store store;
    struct backup_store *below;
    struct intmap files; /* Maps a file's number to a struct buf. */
    uint64_t total_bytes;
};

static struct cache *cache_of(struct backup_store *s)
{
    return (struct cache *)s;
}

int backup_cache_add(struct backup_store *cache, uint64_t number, uint64_t size_bytes,
                     struct err *err)
{
    struct cache *c = cache_of(cache);
    struct buf bytes = {0};
    if (!size_bytes || size_bytes > FILE_BYTES_MAX ||
        c->total_bytes + size_bytes > TOTAL_BYTES_MAX || intmap_get(&c->files, number))
        return 0;
    if (c->below->ops->read(c->below, number, 0, size_bytes, &bytes, err)) {
        buf_done(&bytes);
        return err->code;
    }
    struct buf *file = mem_alloc(sizeof *file);
    *file = bytes;
    intmap_put(&c->files, number, file);
    c->total_bytes += bytes.len;
    return 0;
}

void backup_cache_clear(struct backup_store *cache)
{
    struct cache *c = cache_of(cache);
    for (size_t i = 0; i < c->files.entry_count; i++) {
        buf_done(c->files.entries[i].value);
        free(c->files.entries[i].value);
    }
    intmap_done(&c->files);
    intmap_init(&c->files);
    c->total_bytes = 0;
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
    const struct buf *file = fresh ? NULL : intmap_get(&c->files, number);
    if (!file)
        return c->below->ops->size(c->below, number, fresh, bytes, err);
    *bytes = file->len;
    return 0;
}

static int read_file(struct backup_store *s, uint64_t number, uint64_t at, size_t len,
                     struct buf *out, struct err *err)
{
    struct cache *c = cache_of(s);
    const struct buf *file = intmap_get(&c->files, number);
    if (!file)
        return c->below->ops->read(c->below, number, at, len, out, err);
    if (at < file->len)
        buf_put(out, file->data + at, len < file->len - at ? len : file->len - at);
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

struct backup_store *backup_cache_open(struct backup_store *take_below)
{
    static const struct backup_store_ops ops = {
        .list = list_files, .size = find_size, .read = read_file, .close = close_cache};
    struct cache *c = mem_alloc(sizeof *c);
    *c = (struct cache){.store = *take_below, .below = take_below};
    c->store.ops = &ops;
    intmap_init(&c->files);
    return &c->store;
}
