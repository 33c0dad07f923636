/* lsm_reencrypt.h: rewrites the LSM engine's files that are unencrypted or use a key older than
 * `key_number` (base/crypto/keyring.h). Reads and writes continue during the rewrite. */
#ifndef CAIRN_STORAGE_LSM_TRANSFER_LSM_REENCRYPT_H
#define CAIRN_STORAGE_LSM_TRANSFER_LSM_REENCRYPT_H

#include "storage/lsm/lsm.h"

/* Re-encrypts the manifest and the checkpoints. */
int lsm_reencrypt_manifest(struct task *task, struct lsm_node *node, uint32_t key_number,
                           struct err *err) MUST_CHECK;
/* Re-encrypts the files of a snapshot, which prevents their deletion in the meantime. If one file
 * fails, the others are still processed and the error is returned at the end. */
int lsm_reencrypt_files(struct task *task, struct lsm_node *node, struct lsm_snapshot *snapshot,
                        uint32_t key_number, struct err *err) MUST_CHECK;
/* Closes the open file descriptors, through which the replaced files could still be read. */
void lsm_reencrypt_finish(struct task *task, struct lsm_node *node);

#endif
