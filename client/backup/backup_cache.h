/* backup_cache.h: a store for reading that keeps copies of whole files of another store.
 *
 * Standbys and restores read shard by shard, and a file of an archive has a short run of each shard
 * that has changed. With the cache, one request to an object store fetches all these runs.
 *
 * The copies are in memory up to a limit, and then in an encrypted scratch file. A file for which
 * neither has room is read in pieces, as without the cache.
 */
#ifndef CAIRN_CLIENT_BACKUP_BACKUP_CACHE_H
#define CAIRN_CLIENT_BACKUP_BACKUP_CACHE_H

#include "client/backup/backup_store.h"

enum { BACKUP_CACHE_MEMORY_BYTES = 96 << 20 };

/* The new store supports `list`, `size`, `read` and `close`. */
struct backup_store *backup_cache_open(struct backup_store *take_below, uint64_t memory_bytes_max);
/* Reads a file into memory, unless it has a copy already or does not fit. */
int backup_cache_add(struct backup_store *cache, uint64_t number, uint64_t size_bytes,
                     struct err *err) MUST_CHECK;
/* Until it is cleared, the cache copies a file of an object store as soon as the requests for its
 * pieces cost as much as that. The scratch file gets at most `scratch_bytes_max` of the copies. */
void backup_cache_fill_on_demand(struct backup_store *cache, uint64_t scratch_bytes_max);
/* Drops all copies and the scratch file. */
void backup_cache_clear(struct backup_store *cache);

#endif
