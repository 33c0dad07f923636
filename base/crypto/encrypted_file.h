/* encrypted_file.h: a struct file that is encrypted on disk in the format of aead.h. The keyring
 * (keyring.h) creates these files.
 *
 * Offsets and sizes refer to the plaintext. A new file is written sequentially, without holes, by a
 * single writer, which may also read it. The last incomplete 4 KiB frame is written by file_sync or
 * file_close. After a write has failed, all later writes fail with the same error. The file cannot
 * be truncated or preallocated.
 *
 * Corrupt data causes io_error (58030), like an unreadable disk sector. An intact header for which
 * the store has no key causes config_file_error (F0000).
 */
#ifndef CAIRN_BASE_CRYPTO_ENCRYPTED_FILE_H
#define CAIRN_BASE_CRYPTO_ENCRYPTED_FILE_H

#include "base/crypto/aead.h"
#include "base/runtime/env.h"

/* Wraps the empty file `take_file` for encrypted writing, and takes ownership of it. */
struct file *encrypted_file_create(struct file *take_file, const char *path,
                                   const struct aead_key *key, uint32_t key_number);
/* Wraps `take_file` for reading, and takes ownership of it. `keys` is indexed by key number. A file
 * that is not encrypted is returned unchanged. */
int encrypted_file_open(struct task *task, struct file *take_file, const char *path,
                        const struct aead_key *keys, uint32_t n_keys, struct file **out,
                        struct err *err) MUST_CHECK;
/* Writes the last incomplete frame and reports errors, which file_close would ignore. Does nothing
 * for a file that is not encrypted. */
int encrypted_file_finish(struct task *task, struct file *file, struct err *err) MUST_CHECK;
/* Sets *key_number to the number of the key that encrypts the file at `path`, or to 0 if the file
 * is not encrypted or does not exist. */
int encrypted_file_key(struct task *task, const char *path, enum fs_result *result,
                       uint32_t *key_number, struct err *err) MUST_CHECK;
/* Re-encrypts the file at `path` with the current key by replacing it with a copy, unless it
 * already uses that key. The file must not be written or deleted meanwhile. Existing readers can
 * continue to read it. The function can be canceled. */
int encrypted_file_reencrypt(struct task *task, const char *path, uint32_t current,
                             struct err *err) MUST_CHECK;
/* Sets a config_file_error (F0000) that says that `what` is encrypted with a key that the store
 * does not have. Returns the error code. */
int encrypted_fail_key(const char *what, struct err *err);

#endif
