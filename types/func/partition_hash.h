/* partition_hash.h: the hash function that assigns rows to hash partitions.
 *
 * The results must equal PostgreSQL's, because a dump restores each partition's rows directly into
 * that partition. The function is Jenkins's lookup3 with PostgreSQL's seed, applied to the same
 * bytes that PostgreSQL hashes for each type.
 */
#ifndef CAIRN_TYPES_FUNC_PARTITION_HASH_H
#define CAIRN_TYPES_FUNC_PARTITION_HASH_H

#include <stdint.h>

struct arena;
struct datum;

/* Returns true if hash partitioning supports key columns of this type. */
bool partition_hash_supports(uint32_t type);
/* Returns true for the supported types that are hashed as a word or a string of bytes. */
bool partition_hash_is_plain(uint32_t type);
/* Combines `hash`, the hash of the preceding key columns (0 for the first), with the next column's
 * value and returns the result. A NULL value leaves the hash unchanged. */
uint64_t partition_hash_add(uint64_t hash, uint32_t type, const struct datum *value,
                            struct arena *arena);

#endif
