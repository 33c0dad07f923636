/* lsm_kept.h: received SST files that are kept aside until their Raft snapshot is complete.
 *
 * A kept file is named sst/GROUP-UID.part. It belongs to no tablet, and unlike other such files it
 * survives a restart. It stays in the same directory, so it is encrypted like any SST file. The
 * caller must ensure that only one fiber at a time works on the kept files of a group.
 */
#ifndef CAIRN_STORAGE_LSM_LSM_KEPT_H
#define CAIRN_STORAGE_LSM_LSM_KEPT_H

#include "storage/lsm/lsm.h"
#include "storage/lsm/manifest_pin.h"

#define LSM_KEPT_SUFFIX ".part"

struct lsm_kept_name {
    uint32_t group;
    uint64_t uid;
};

/* Lists the kept files of all groups. The caller frees *out. */
int lsm_kept_list(struct task *task, struct lsm_node *node, struct lsm_kept_name **out, size_t *n,
                  struct err *err) MUST_CHECK;
/* Turns a file that lsm_incoming_finish has returned into a kept file. */
int lsm_kept_add(struct task *task, struct lsm_node *node, uint32_t group,
                 const struct manifest_file *file, struct err *err) MUST_CHECK;
/* Verifies every checksum of a kept file, and describes it as lsm_incoming_finish does. */
int lsm_kept_verify(struct task *task, struct lsm_node *node, struct lsm_kept_name name,
                    uint64_t size_bytes, struct arena *arena, struct manifest_file *out,
                    struct err *err) MUST_CHECK;
/* Verifies and describes a file that a tablet has installed. The file keeps its number. */
int lsm_kept_verify_pinned(struct task *task, struct lsm_node *node, const struct manifest_pin *pin,
                           struct arena *arena, struct manifest_file *out,
                           struct err *err) MUST_CHECK;
/* Undoes lsm_kept_add. The file's new name is durable after lsm_kept_sync. */
int lsm_kept_take(struct task *task, struct lsm_node *node, uint32_t group,
                  const struct manifest_file *file, struct err *err) MUST_CHECK;
int lsm_kept_sync(struct task *task, struct lsm_node *node, struct err *err) MUST_CHECK;
int lsm_kept_remove(struct task *task, struct lsm_node *node, struct lsm_kept_name name,
                    struct err *err) MUST_CHECK;

#endif
