/* partition_hash.h: which hash partition a row belongs to. The answers are PostgreSQL's, for a dump
 * puts each partition's rows back into that partition: Jenkins's lookup3 with its seed, over the
 * bytes that it hashes for each type.
 */
#ifndef CAIRN_TYPES_FUNC_PARTITION_HASH_H
#define CAIRN_TYPES_FUNC_PARTITION_HASH_H

#include <stdbool.h>
#include <stdint.h>

struct datum;

bool partition_hash_knows(uint32_t type);
/* Combines the hash of a key's earlier parts (0 at first) with its next part, unless it is null. */
uint64_t partition_hash_add(uint64_t hash, uint32_t type, const struct datum *value);

#endif
