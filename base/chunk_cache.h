/* chunk_cache.h: the freed arena chunks that a thread keeps for its next arenas.
 *
 * A short statement creates and frees about ten arenas. A list for each of the smallest chunk sizes
 * serves them for a fraction of the cost of malloc and free.
 *
 * Invariants
 * 1. Every chunk comes from malloc, so any thread may release it.
 * 2. A thread keeps chunks only between chunk_cache_open and chunk_cache_close, and at most
 *    CHUNK_CACHE_LIST_BYTES of each size. They are charged to no account.
 * 3. Nothing is kept under AddressSanitizer, which must see every chunk being freed.
 */
#ifndef CAIRN_BASE_CHUNK_CACHE_H
#define CAIRN_BASE_CHUNK_CACHE_H

#include <stddef.h>

/* The cached sizes are the powers of two from the minimum to the maximum. */
enum { CHUNK_CACHE_BYTES_MIN = 1024, CHUNK_CACHE_BYTES_MAX = 8 * 1024 };
enum { CHUNK_CACHE_LIST_BYTES = 32 * 1024 };

/* Lets the calling thread keep chunks. The thread must call chunk_cache_close before it ends. */
void chunk_cache_open(void);
/* Frees the chunks of the calling thread. */
void chunk_cache_close(void);

/* Returns an uninitialized chunk of exactly this size, or NULL if the thread has none. */
void *chunk_cache_take(size_t size_bytes);
/* Takes over a chunk and returns true, or returns false if the caller must free it. */
bool chunk_cache_offer(void *chunk, size_t size_bytes);

#endif
