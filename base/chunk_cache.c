/* chunk_cache.c: each thread's lists of free arena chunks. */
#include "base/chunk_cache.h"

#include <assert.h>
#include <stdlib.h>

enum { LIST_COUNT = CHUNK_CACHE_BYTES_MAX / CHUNK_CACHE_BYTES_MIN + 1 };

struct free_chunk {
    struct free_chunk *next;
};

struct chunk_list {
    struct free_chunk *first;
    size_t room; /* The number of further chunks that the list accepts. */
};

/* Returns the list for a size, or NULL. The list of a size that is not cached never has room. */
static inline struct chunk_list *find_list(size_t size_bytes)
{
    static thread_local struct chunk_list lists[LIST_COUNT];
    if (size_bytes % CHUNK_CACHE_BYTES_MIN || size_bytes > CHUNK_CACHE_BYTES_MAX)
        return NULL;
    return &lists[size_bytes / CHUNK_CACHE_BYTES_MIN];
}

void chunk_cache_open(void)
{
#if !defined(__SANITIZE_ADDRESS__)
    for (size_t size = CHUNK_CACHE_BYTES_MIN; size <= CHUNK_CACHE_BYTES_MAX; size *= 2) {
        struct chunk_list *list = find_list(size);
        assert(list && !list->first);
        list->room = CHUNK_CACHE_LIST_BYTES / size;
    }
#endif
}

void chunk_cache_close(void)
{
    for (size_t size = CHUNK_CACHE_BYTES_MIN; size <= CHUNK_CACHE_BYTES_MAX; size *= 2) {
        struct chunk_list *list = find_list(size);
        assert(list);
        while (list->first)
            free(chunk_cache_take(size));
        list->room = 0;
    }
}

void *chunk_cache_take(size_t size_bytes)
{
    struct chunk_list *list = find_list(size_bytes);
    if (!list || !list->first)
        return NULL;

    struct free_chunk *chunk = list->first;
    list->first = chunk->next;
    list->room++;
    return chunk;
}

bool chunk_cache_offer(void *chunk, size_t size_bytes)
{
    struct chunk_list *list = find_list(size_bytes);
    if (!list || !list->room)
        return false;

    struct free_chunk *freed = chunk;
    freed->next = list->first;
    list->first = freed;
    list->room--;
    return true;
}
