/* shape_cache.h: the shapes that one call of a predicate has seen repeatedly, with their indexes.
 *
 * A shape is found by a hash of its length and its first bytes, which include its bounds. It is
 * copied once it has been seen often enough, and from then on all its bytes are compared. Within
 * one batch, an address that has been compared is not compared again. A cache that is full starts
 * again from nothing.
 */
#ifndef CAIRN_EXTENSIONS_POSTGIS_GEOS_SHAPE_CACHE_H
#define CAIRN_EXTENSIONS_POSTGIS_GEOS_SHAPE_CACHE_H

#include "extensions/postgis/geos/locate.h"

struct cached_shape {
    struct cached_shape *next;
    uint64_t hash;
    struct bytes_view copy; /* It is empty until the shape has been seen often enough. */
    const uint8_t *address; /* Where equal bytes were in the batch with the number `batch`. */
    uint64_t batch;
    uint32_t uses;
    bool has_tried_edges;
    struct edge_index *edges;
    uint64_t prepared_id; /* Its name in the helpers (relation.h), or 0 before it was sent. */
};

struct shape_cache {
    struct func_state state;
    struct arena arena;
    struct cached_shape **buckets;
    uint32_t bucket_count, count;
    uint64_t batch;
    uint64_t library_bytes; /* The memory of the prepared shapes, which is charged. */
};

/* Returns the cache of the call site. A kernel calls it once for each batch. */
struct shape_cache *shape_cache_begin_batch(struct func_call *call);
/* Returns the shape's entry, which is valid until the next search, or NULL if the shape is not
 * worth an index yet. `stored` must stay unchanged during the batch. It may yield. */
struct cached_shape *shape_cache_find(struct shape_cache *cache, const struct bytes_view *stored);
/* Sets entry->prepared_id, and charges the memory that a helper will need for the shape. */
void shape_cache_prepare(struct shape_cache *cache, struct cached_shape *entry);

#endif
