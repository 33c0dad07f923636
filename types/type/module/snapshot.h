/* snapshot.h: pg_snapshot and txid_snapshot: which transactions had ended at some moment.
 *
 *     value := xmin, xmax, n x running      u64 each, little endian; xmin <= running < xmax, rising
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
