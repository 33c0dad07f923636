/* insert_permit.h: the permits under which a core buffers rows without a key (transactions.md, W13
 * and W14). leader/txn_permit.h grants and recalls them.
 *
 *     TXN_METHOD_RECALL  request   group (u32)
 *                        response  1 if no insert is buffered for the group any more, or 0 (u8)
 */
#ifndef CAIRN_STORAGE_TXN_ROUTE_INSERT_PERMIT_H
#define CAIRN_STORAGE_TXN_ROUTE_INSERT_PERMIT_H

#include "storage/txn/group/kv_core.h"

enum { INSERT_PERMIT_US = 2000000 };

struct insert_permit {
    storage_id table;
    uint32_t version, group;
    uint64_t term;         /* That of the leader that granted it. */
    uint64_t until_us;     /* It counts from before the request. */
    uint64_t recall_count; /* That of the core before the request. */
};

/* Describes the permits that the core is about to request, without their group and term. */
struct insert_permit insert_permit_prepare(const struct kv_core *core,
                                           const struct kv_schema *table);
/* Keeps a granted permit, unless a recall may have overtaken it. */
void insert_permit_keep(struct kv_core *core, const struct insert_permit *permit);
/* Returns whether a transaction with the locks of `part` may buffer an insert into the table. */
bool insert_permit_is_held(const struct kv_core *core, const struct kv_part *part,
                           const struct kv_schema *table);
/* Registers the handler through which this node gives up its permits. */
void insert_permit_register(struct kv *kv);

#endif
