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
/* Returns whether `schema` is a reference table, or an index that is stored with one. */
bool kv_is_reference(struct kv *kv, const struct kv_schema *schema);
/* Returns whether leases are likely to save a statement the request to a group. It should then
 * begin with kv_stmt_begin, and neither on a follower nor with a provisional snapshot. */
bool kv_reference_is_expected(struct kv_txn *txn, const struct kv_schema *const *schemas,
                              uint32_t n_schemas, const uint8_t *modes);
/* Returns whether such a statement, which has begun, should send no plan fragments. */
bool kv_reference_is_local(const struct kv_txn *txn, bool is_short);

#endif
