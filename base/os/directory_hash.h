/* directory_hash.h: a hash of the files in a directory, by which two machines can compare them. */
#ifndef CAIRN_BASE_OS_DIRECTORY_HASH_H
#define CAIRN_BASE_OS_DIRECTORY_HASH_H

#include <stdint.h>

/* Hashes the name, the size and the first 8 MiB of each readable regular file, except the one named
 * `omitted`. The result does not depend on the directory's path or on the order of its entries, and
 * may be stored. The call blocks its thread. Returns false if reading fails. */
bool directory_hash(const char *path, const char *omitted, uint64_t *out);

#endif
