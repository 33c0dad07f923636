/* backup_encrypted.h: a store whose files are encrypted (base/crypto/aead.h), over any other.
 *
 * Sizes and positions are those of the text. New files go under the first key; reading tries all.
 * Fails: F0000 for a file under another key or under none, XX001 for damage; as the store below.
 */
#ifndef CAIRN_CLIENT_BACKUP_BACKUP_ENCRYPTED_H
#define CAIRN_CLIENT_BACKUP_BACKUP_ENCRYPTED_H

#include "base/crypto/aead.h"
#include "client/backup/backup_store.h"

/* keys NULL: one that only this process knows, for a scratch file, which is appended to unbegun. */
struct backup_store *backup_sealed_open(struct backup_store *take_store,
                                        const struct operator_keys *keys);

#endif
