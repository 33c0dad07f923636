/* lsm_reencrypt.c: re-encryption of SST files and the manifest. */
#include "storage/lsm/transfer/lsm_reencrypt.h"

#include "base/crypto/encrypted_file.h"
#include "storage/lsm/lsm_int.h"
#include "storage/lsm/manifest_int.h"

enum { PATH_BYTES = 600 };

int lsm_reencrypt_manifest(struct task *task, struct lsm_node *node, uint32_t key_number,
                           struct err *err)
{
    return manifest_renew(task, lsm_node_manifest(node), key_number, err);
}

int lsm_reencrypt_files(struct task *task, struct lsm_node *node, struct lsm_snapshot *snapshot,
                        uint32_t key_number, struct err *err)
{
    size_t n;
    const struct manifest_file *files = lsm_snapshot_files(snapshot, &n);
    int code = 0;
    for (size_t i = 0; i < n && !task_is_cancelled(task); i++) {
        char path[PATH_BYTES];
        manifest_file_path(lsm_node_manifest(node), files[i].number, path, sizeof path);
        int failed = encrypted_file_reencrypt(task, path, key_number, err);
        struct err again;
        /* Verify the file with its normal reader, which records the corruption and so triggers a
         * repair. */
        if (lsm_is_unreadable(failed))
            (void)!lsm_file_verify(task, snapshot, files[i].number, &again);
        code = failed ? failed : code;
    }
    return code ? code : task_check(task, err);
}

void lsm_reencrypt_finish(struct task *task, struct lsm_node *node)
{
    sst_store_close_descriptors(task, node->store);
}
