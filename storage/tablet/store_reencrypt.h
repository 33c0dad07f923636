/* store_reencrypt.h: all that a store has on its disk comes under its newest key (encryption.md).
 *
 * Table files and checkpoints are copied as they are, the manifest begins a generation, the log a
 * segment, after which upkeep empties the older ones as it does those of a log that is too long.
 * The store serves meanwhile. Whatever interrupts this leaves every file whole, under either key.
 *
 * Both need an open keyring (base/crypto/keyring.h), and a fiber of core 0.
 */
#ifndef CAIRN_STORAGE_TABLET_STORE_REENCRYPT_H
#define CAIRN_STORAGE_TABLET_STORE_REENCRYPT_H

#include "storage/tablet/store.h"

/* Table files and checkpoints. */
struct store_file_keys {
    uint32_t files;
    uint32_t plain, older, unread; /* of these */
};
int store_count_keys(struct task *task, struct store *store, struct store_file_keys *out,
                     struct err *err) MUST_CHECK;
/* Returns when no file is plain or under a key before `key_number`, and log and manifest have no
 * such record. Waits for readings that keep replaced files. Obeys cancellation. */
int store_renew(struct task *task, struct store *store, uint32_t key_number,
                struct err *err) MUST_CHECK;

#endif
