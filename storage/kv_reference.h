/* kv_reference.h: reference tables, which every replica can read at a current snapshot without
 * asking the leader (transactions.md, F11 and F12).
 *
 * A READ COMMITTED statement does not ask a group for its snapshot if it only reads reference
 * tables there, and this node or the nearest replica holds their leases. kv_stmt_begin and the
 * scans do that by themselves.
 */
#ifndef CAIRN_STORAGE_KV_REFERENCE_H
#define CAIRN_STORAGE_KV_REFERENCE_H

#include "storage/kv.h"

/* Tells the node which tables are reference tables. Its replicas then keep their leases. */
void kv_set_references(struct kv *kv, const struct kv_schema *const *tables, size_t count);

#endif
