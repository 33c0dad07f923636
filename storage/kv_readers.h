/* kv_readers.h: chooses the nodes that share a long scan. */
#ifndef CAIRN_STORAGE_KV_READERS_H
#define CAIRN_STORAGE_KV_READERS_H

#include "storage/kv.h"

/* Acts as kv_place, but evens out the shards among the live replicas if followers can serve `read`.
 * A shard stays with its leader unless that node has too many. */
void kv_place_readers(struct kv *kv, const struct kv_schema *schema, const struct kv_read *read,
                      node_id *nodes);

#endif
