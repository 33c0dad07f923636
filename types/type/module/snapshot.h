/* snapshot.h: the pg_snapshot and txid_snapshot types, which record which transactions had finished
 * at a point in time.
 *
 * A value is a sequence of little-endian 64-bit words: xmin, xmax, and then the ids of the running
 * transactions in ascending order. Each running id satisfies xmin <= id < xmax.
 */
#ifndef CAIRN_TYPES_TYPE_MODULE_SNAPSHOT_H
#define CAIRN_TYPES_TYPE_MODULE_SNAPSHOT_H

#include "types/type/type_module.h"

enum { SNAPSHOT_XMIN, SNAPSHOT_XMAX, SNAPSHOT_RUNNING };

static inline uint32_t snapshot_words(const struct bytes_view *v)
{
    return v->len / 8;
}
static inline uint64_t snapshot_word(const struct bytes_view *v, uint32_t i)
{
    return load_le64(view_data(v) + (size_t)i * 8);
}

#endif
