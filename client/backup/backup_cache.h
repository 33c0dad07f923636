/* backup_cache.h: a store for reading that keeps chosen files of another store in memory.
 *
 * A standby reads each new file in many small pieces. With the cache, that takes one request.
 */
#ifndef CAIRN_CLIENT_BACKUP_BACKUP_CACHE_H
#define CAIRN_CLIENT_BACKUP_BACKUP_CACHE_H

#include "client/backup/backup_store.h"

/* The new store supports `list`, `size`, `read` and `close`. */
struct backup_store *backup_cache_open(struct backup_store *take_below);
/* Reads a file into memory, unless it is there already or does not fit. */
int backup_cache_add(struct backup_store *cache, uint64_t number, uint64_t size_bytes,
                     struct err *err) MUST_CHECK;
void backup_cache_clear(struct backup_store *cache);

#endif
