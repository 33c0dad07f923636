/* backup_encrypted.h: a backup store that wraps another store and encrypts its files
 * (base/crypto/aead.h).
 *
 * Sizes and offsets refer to the plaintext. New files are encrypted with the first key, and reading
 * tries all keys. A file that is unencrypted or uses an unknown key causes config_file_error
 * (F0000). A corrupt file causes data_corrupted (XX001). Errors of the underlying store are passed
 * on.
 */
#ifndef CAIRN_CLIENT_BACKUP_BACKUP_ENCRYPTED_H
#define CAIRN_CLIENT_BACKUP_BACKUP_ENCRYPTED_H

#include "base/crypto/aead.h"
#include "client/backup/backup_store.h"

/* Wraps `take_store` and takes ownership of it. If `keys` is NULL, uses a random key that only this
 * process knows. That mode is for a scratch file, which is appended to without calling `begin`. */
struct backup_store *backup_encrypted_open(struct backup_store *take_store,
                                           const struct operator_keys *keys);

#endif
