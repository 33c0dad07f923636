/* kv_load_int.h: the state of a load (storage/kv_load.h). */
#ifndef CAIRN_STORAGE_TXN_GATEWAY_KV_LOAD_INT_H
#define CAIRN_STORAGE_TXN_GATEWAY_KV_LOAD_INT_H

#include "base/buf.h"
#include "storage/kv_load.h"
#include "storage/tablet/node_set.h"

struct kv_load {
    const struct kv_schema *table;
    uint64_t tablet_bytes_max;
    struct buf above;                  /* The lowest key above all inserted ones. */
    uint64_t piece_bytes, total_bytes; /* Only the rows that have raised `above` count. */
    uint32_t first_group;              /* The group that had the table's end, once that has left. */
    uint32_t piece_count;
    uint64_t node_bytes[NODE_SET_MAX + 1];
};

#endif
