/* store_reencrypt.h: re-encrypts all files of a store with its newest key (encryption.md).
 *
 * Table files and checkpoints are copied with unchanged contents. The manifest starts a new
 * generation. The WAL starts a new segment, and background maintenance then empties the older
 * segments, as it does when the WAL is too long. The store keeps serving requests throughout. An
 * interruption leaves every file intact, under either the old or the new key.
 *
 * Both functions require an open keyring (base/crypto/keyring.h) and must run in a fiber on core 0.
 */
#ifndef CAIRN_STORAGE_TABLET_STORE_REENCRYPT_H
#define CAIRN_STORAGE_TABLET_STORE_REENCRYPT_H

#include "storage/tablet/store.h"

/* Counts of the store's table files and checkpoints by encryption state. */
struct store_file_keys {
    uint32_t files;
    /* How many of the files are unencrypted, use an older key, or could not be read. */
    uint32_t plain, older, unread;
};
/* Counts the store's table files and checkpoints by encryption state. */
int store_count_keys(struct task *task, struct store *store, struct store_file_keys *out,
                     struct err *err) MUST_CHECK;
/* Re-encrypts the store. Returns when no file, WAL record or manifest record is unencrypted or uses
 * a key older than `key_number`. This includes waiting for scans that still pin replaced files. The
 * call can be canceled. */
int store_reencrypt(struct task *task, struct store *store, uint32_t key_number,
                    struct err *err) MUST_CHECK;

#endif
