/* lsm_reencrypt.h: what lsm/ has on the disk is written anew, where it is plain or under a key
 * before key_number (base/crypto/keyring.h). Readers and writers go on meanwhile. */
#ifndef CAIRN_STORAGE_LSM_LSM_REENCRYPT_H
#define CAIRN_STORAGE_LSM_LSM_REENCRYPT_H

#include "storage/lsm/lsm.h"

/* The manifest and the checkpoints. */
int lsm_renew_manifest(struct task *task, struct lsm_node *node, uint32_t key_number,
                       struct err *err) MUST_CHECK;
/* The files of a snapshot, which keeps them from being deleted meanwhile. One that fails does not
 * keep the others from being done. */
int lsm_renew_files(struct task *task, struct lsm_node *node, struct lsm_snapshot *snapshot,
                    uint32_t key_number, struct err *err) MUST_CHECK;
/* Closes the descriptors through which the replaced files could still be read. */
void lsm_renew_finish(struct task *task, struct lsm_node *node);

#endif
