/* kv_recovery.h: brings the tablets of a recovered Raft group in line with the catalog. */
#ifndef CAIRN_STORAGE_KV_RECOVERY_H
#define CAIRN_STORAGE_KV_RECOVERY_H

#include "storage/kv.h"

/* Learns all moves of tablets that the available groups know of. It precedes kv_ensure_tablets,
 * which passes them on to the recovered group. */
int kv_learn_moves(struct task *task, struct kv *kv, struct err *err) MUST_CHECK;
/* Creates the group's missing tablets of these physical tables, without rows, and updates those
 * that have an older schema. The schemas must be committed ones. The call is idempotent. It writes
 * to the group even if `count` is 0, so success proves that the group works. */
int kv_ensure_tablets(struct task *task, struct kv *kv, uint32_t group,
                      const struct kv_schema *const *schemas, size_t count,
                      struct err *err) MUST_CHECK;
/* Returns whether a tablet of the physical table is stored in the group. */
bool kv_schema_uses_group(struct kv *kv, const struct kv_schema *schema, uint32_t group);
/* Acts as kv_schema_uses_group, but also counts a group that has only an empty tree of it. */
bool kv_schema_needs_group(struct kv *kv, const struct kv_schema *schema, uint32_t group);

#endif
