/* aead.h: AES-256-GCM encryption, and the format of an encrypted file that is written once,
 * sequentially. The module does no I/O.
 *
 * Data is never encrypted directly with a stored key. Each file, and each run of records, has its
 * own key, derived from a stored key and a random salt. A nonce therefore has to be unique only
 * within one file or run.
 *
 *     header  0  "CAIRNSEA"     8  u32 version (1)     12  u32 key number
 *            16  salt          32  key check value     48  zeros
 *            60  u32 crc32c of bytes 0..59
 *     frames 64  repeatedly, SEAL_FRAME_BYTES of ciphertext and a tag; the last may be shorter
 *
 * A frame's nonce consists of its number and its length. A file only grows, so a given nonce always
 * encrypts the same plaintext, even when a short frame is rewritten as a longer one.
 *
 * Decryption detects frames that were modified, reordered or taken from another file. It does not
 * detect missing frames at the end. The reader must do that, and all formats stored in these files
 * record where they end.
 */
#ifndef CAIRN_BASE_CRYPTO_AEAD_H
#define CAIRN_BASE_CRYPTO_AEAD_H

#include <stdbool.h>

#include "base/buf.h"

enum {
    SEAL_KEY_BYTES = 32,
    SEAL_SALT_BYTES = 16,
    SEAL_TAG_BYTES = 16,
    SEAL_HEAD_BYTES = 64,
    SEAL_FRAME_BYTES = 4096,
};
#define SEAL_MAGIC "CAIRNSEA"

struct seal_key {
    uint8_t bytes[SEAL_KEY_BYTES];
};

/* The operator's keys: the current key, followed by earlier keys. Erase them with seal_wipe after
 * use. */
enum { OPERATOR_KEYS_MAX = 16 };
struct operator_keys {
    uint32_t n; /* The number of keys, which is at least 1. */
    struct seal_key keys[OPERATOR_KEYS_MAX];
};

/* Erases secret data in a way that the compiler cannot optimize away. */
void seal_wipe(void *secret, size_t len);
/* Derives the key of one file or run of records from a stored key and a salt. */
struct seal_key seal_key_derive(const struct seal_key *key, const uint8_t *salt);

/* ---- encrypting single messages ---- */

struct seal_label {
    uint64_t number;     /* Forms the nonce, together with the length of the message. */
    const void *context; /* Additional data that is authenticated but not stored. May be empty. */
    size_t context_len;
};

struct sealer; /* A cipher context for one key. Only one thread may use it at a time. */
struct sealer *sealer_create(const struct seal_key *key);
void sealer_destroy(struct sealer *sealer); /* Accepts NULL. */
/* Encrypts `len` bytes, which must be less than 2^31. Writes the ciphertext and the tag, len +
 * SEAL_TAG_BYTES bytes, to `out`. */
void sealer_seal(struct sealer *sealer, struct seal_label label, const void *text, size_t len,
                 uint8_t *out);
/* Decrypts the len + SEAL_TAG_BYTES bytes at `sealed` into `len` bytes at `out`, which may be the
 * same buffer. Returns false if authentication fails. */
bool sealer_open(struct sealer *sealer, struct seal_label label, const uint8_t *sealed, size_t len,
                 void *out);

/* ---- files ---- */

enum seal_head { SEAL_HEAD_NONE, SEAL_HEAD_DAMAGED, SEAL_HEAD_GOOD };

/* Writes a file header to `head` and returns the key that encrypts the file. */
struct seal_key seal_head_write(const struct seal_key *key, uint32_t key_number,
                                const uint8_t *salt, uint8_t *head);
/* Reports whether a file starts with a valid header, and if so sets *key_number. */
enum seal_head seal_head_read(const uint8_t *head, size_t len, uint32_t *key_number);
/* Derives the file's key from a valid header. Returns false if the file was not written with `key`.
 */
bool seal_head_open(const uint8_t *head, const struct seal_key *key, struct seal_key *file_key);

/* Returns the file offset of the frame that contains the plaintext byte at offset `at`. */
uint64_t seal_frame_offset(uint64_t at);
/* Returns the plaintext size of an encrypted file of the given size. */
uint64_t seal_text_bytes(uint64_t file_bytes);
/* Returns how many bytes to read from seal_frame_offset(at) to get `len` bytes of plaintext at
 * `at`. */
size_t seal_span_bytes(uint64_t at, size_t len);
/* Decrypts `span`, which was read from seal_frame_offset(at) and may be overwritten, and stores the
 * plaintext from offset `at` in `out`. *got is less than `len` if the file ends earlier. Returns
 * false if the frame after the first *got bytes is corrupt. */
bool seal_span_open(const struct seal_key *file_key, uint8_t *span, size_t span_len, uint64_t at,
                    void *out, size_t len, size_t *got);

/* Encrypts a file sequentially. To initialize it, set `sealer` to a context for the file's key and
 * zero the rest. */
struct seal_writer {
    struct sealer *sealer;
    uint64_t size_bytes;            /* The number of plaintext bytes written so far. */
    uint8_t tail[SEAL_FRAME_BYTES]; /* The plaintext of the last, incomplete frame. */
};
/* Adds plaintext and appends the frames that it completes to `out`. The caller writes them at
 * seal_frame_offset(n), where n is writer->size_bytes before the call. */
void seal_writer_put(struct seal_writer *writer, const void *text, size_t len, struct buf *out);
/* Appends the incomplete last frame, if there is one, to `out` as a short frame. */
void seal_writer_flush(struct seal_writer *writer, struct buf *out);

#endif
