/* keyring.h: the keys of a store, and records sealed with them (encryption.md).
 *
 *     operator's key ── seals ──> KEYS: store keys 1, 2, ... ── salt ──> a file's, a run's key
 *
 * A keyring lays itself over an env. From keyring_open on, files below the store's sst/, state/ and
 * temp/ are sealed as they are written and opened as they are read (encrypted_file.h); log and
 * manifest, whose tails may be torn, ask for it and seal the bodies of their records.
 *
 *     KEYS, KEYS.copy   a sealed file (aead.h) under the operator's key, then u32 crc32c of it
 *                       text: u32 renewed, then the store keys, oldest first
 *     record            0  u32 number of the key    4  salt    20  u64 nonce    28  text, tag
 *
 * Invariants
 * 1. A key is in both copies, durably, before anything is sealed with it; none is ever dropped.
 * 2. A run of records has a salt of its own, drawn in this process, and counts its nonces.
 * 3. What passes its checksum and does not open is F0000, never damage: nobody cuts or mends it.
 *
 * Opening, rotating and noting are for one fiber at a time; all else may be used from any thread.
 */
#ifndef CAIRN_BASE_CRYPTO_KEYRING_H
#define CAIRN_BASE_CRYPTO_KEYRING_H

#include "base/crypto/aead.h"
#include "base/runtime/env.h"

enum { KEYRING_KEYS_MAX = 1024, KEYRING_RECORD_BYTES = 12 + SEAL_SALT_BYTES + SEAL_TAG_BYTES };

struct keyring;

/* Before the env's first thread starts, and after its last has ended. */
void keyring_install(struct env *env);
void keyring_remove(struct env *env);
/* NULL: none is installed. */
struct keyring *keyring_of(const struct env *env);

int keyring_exists(struct task *task, const char *store, bool *exists, struct err *err) MUST_CHECK;
/* Reads KEYS with any of the keys, or makes it; leaves it under the first. is_new: the store holds
 * nothing yet. F0000: none of the keys opens it; XX001: both copies are damaged. */
int keyring_open(struct task *task, struct keyring *ring, const char *store,
                 const struct operator_keys *keys, bool is_new, struct err *err) MUST_CHECK;
/* One more store key, for all that is written from now on; KEYS goes under the first of `keys`. */
int keyring_rotate(struct task *task, struct keyring *ring, const struct operator_keys *keys,
                   struct err *err) MUST_CHECK;
/* Numbers of keys. Renewed: log and manifest hold nothing plain, or under an older one; 0: may. */
uint32_t keyring_current(const struct keyring *ring);
uint32_t keyring_renewed(const struct keyring *ring);
int keyring_note_renewed(struct task *task, struct keyring *ring, uint32_t key_number,
                         struct err *err) MUST_CHECK;

/* ---- records ---- */

/* Of one writer. Begins as zeros. */
struct record_run {
    struct sealer *sealer;
    uint32_t key_number;
    uint8_t salt[SEAL_SALT_BYTES];
    uint64_t nonce;
};
void record_run_done(struct record_run *run);
/* Appends len + KEYRING_RECORD_BYTES. context: what the record is; it is not stored. */
void keyring_seal(struct keyring *ring, struct record_run *run, const void *context,
                  size_t context_len, const void *text, size_t len, struct buf *out);
/* Appends the text. ring may be NULL. what: "the log", for the error. */
int keyring_unseal(const struct keyring *ring, const void *context, size_t context_len,
                   const uint8_t *record, size_t len, const char *what, struct buf *out,
                   struct err *err) MUST_CHECK;

#endif
