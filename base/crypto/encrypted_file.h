/* encrypted_file.h: a struct file whose bytes are sealed on the disk (aead.h). keyring.h makes
 * them.
 *
 * Positions and sizes are those of the text. A new file is written forwards, without holes, by one
 * writer, who may read it too; the last 4 KiB reach the disk with file_sync or file_close. After a
 * failed write every later one fails alike. It cannot be cut or allocated.
 *
 * Fails: 58030 for bytes that are not what was written, as for a sector that the disk gives up;
 * F0000 for a whole head that no key opens.
 */
#ifndef CAIRN_BASE_CRYPTO_ENCRYPTED_FILE_H
#define CAIRN_BASE_CRYPTO_ENCRYPTED_FILE_H

#include "base/crypto/aead.h"
#include "base/runtime/env.h"

/* take_file is empty. */
struct file *sealed_file_create(struct file *take_file, const char *path,
                                const struct seal_key *key, uint32_t key_number);
/* For reading. keys: by number. One that is not sealed is handed back as it is. */
int sealed_file_open(struct task *task, struct file *take_file, const char *path,
                     const struct seal_key *keys, uint32_t n_keys, struct file **out,
                     struct err *err) MUST_CHECK;
/* What file_close would write without telling how it went. Any file: others hold nothing back. */
int sealed_file_finish(struct task *task, struct file *file, struct err *err) MUST_CHECK;
/* The number of the key that the file at `path` is under; 0: none, or there is no such file. */
int sealed_file_key(struct task *task, const char *path, enum fs_result *result,
                    uint32_t *key_number, struct err *err) MUST_CHECK;
/* Puts the same text under the current key in its place, unless it is so. Nobody may write or
 * delete the file meanwhile; who has it open goes on reading. Obeys cancellation. */
int sealed_file_renew(struct task *task, const char *path, uint32_t current,
                      struct err *err) MUST_CHECK;
/* F0000: `what` is under a key that the store has not. Returns the code. */
int sealed_fail_key(const char *what, struct err *err);

#endif
