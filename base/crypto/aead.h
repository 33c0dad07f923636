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
 *     frames 64  repeatedly, AEAD_FRAME_BYTES of ciphertext and a tag; the last may be shorter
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

#include "base/buf.h"

enum {
    AEAD_KEY_BYTES = 32,
    AEAD_SALT_BYTES = 16,
    AEAD_TAG_BYTES = 16,
    AEAD_HEAD_BYTES = 64,
    AEAD_FRAME_BYTES = 4096,
};
#define AEAD_MAGIC "CAIRNSEA"

struct aead_key {
    uint8_t bytes[AEAD_KEY_BYTES];
};

/* The operator's keys: the current key, followed by earlier keys. Erase them with aead_wipe after
 * use. */
enum { OPERATOR_KEYS_MAX = 16 };
struct operator_keys {
    uint32_t n; /* The number of keys, which is at least 1. */
    struct aead_key keys[OPERATOR_KEYS_MAX];
};

/* Erases secret data in a way that the compiler cannot optimize away. */
void aead_wipe(void *secret, size_t len);
/* Derives the key for one file, or for one writer's series of records, from a stored key and a
 * salt. */
struct aead_key aead_key_derive(const struct aead_key *key, const uint8_t *salt);

/* ---- encrypting single messages ---- */

struct aead_label {
    uint64_t number;     /* Forms the nonce, together with the length of the message. */
    const void *context; /* Additional data that is authenticated but not stored. May be empty. */
    size_t context_len;
};

struct aead; /* A cipher context for one key. Only one thread may use it at a time. */
struct aead *aead_create(const struct aead_key *key);
void aead_destroy(struct aead *aead); /* Accepts NULL. */
/* Encrypts `len` bytes, which must be less than 2^31. Writes the ciphertext and the tag, len +
 * AEAD_TAG_BYTES bytes, to `out`. */
void aead_encrypt(struct aead *aead, struct aead_label label, const void *text, size_t len,
                  uint8_t *out);
/* Decrypts the len + AEAD_TAG_BYTES bytes at `sealed` into `len` bytes at `out`, which may be the
 * same buffer. Returns false if authentication fails. */
bool aead_decrypt(struct aead *aead, struct aead_label label, const uint8_t *sealed, size_t len,
                  void *out);

/* ---- files ---- */

enum aead_head { AEAD_HEAD_NONE, AEAD_HEAD_DAMAGED, AEAD_HEAD_GOOD };

/* Writes a file header to `head` and returns the key that encrypts the file. */
struct aead_key aead_head_write(const struct aead_key *key, uint32_t key_number,
                                const uint8_t *salt, uint8_t *head);
/* Reports whether a file starts with a valid header, and if so sets *key_number. */
enum aead_head aead_head_read(const uint8_t *head, size_t len, uint32_t *key_number);
/* Derives the file's key from a valid header. Returns false if the file was not written with `key`.
 */
bool aead_head_open(const uint8_t *head, const struct aead_key *key, struct aead_key *file_key);

/* Returns the file offset of the frame that contains the plaintext byte at offset `at`. */
uint64_t aead_frame_offset(uint64_t at);
/* Returns the plaintext size of an encrypted file of the given size. */
uint64_t aead_text_bytes(uint64_t file_bytes);
/* Returns how many bytes to read from aead_frame_offset(at) to get `len` bytes of plaintext at
 * `at`. */
size_t aead_span_bytes(uint64_t at, size_t len);
/* Decrypts `span`, which was read from aead_frame_offset(at) and may be overwritten, and stores the
 * plaintext from offset `at` in `out`. *got is less than `len` if the file ends earlier. Returns
 * false if the frame after the first *got bytes is corrupt. */
bool aead_span_open(const struct aead_key *file_key, uint8_t *span, size_t span_len, uint64_t at,
                    void *out, size_t len, size_t *got);

/* Encrypts a file sequentially. To initialize it, set `aead` to a context for the file's key and
 * zero the rest. */
struct aead_writer {
    struct aead *aead;
    uint64_t size_bytes;            /* The number of plaintext bytes written so far. */
    uint8_t tail[AEAD_FRAME_BYTES]; /* The plaintext of the last, incomplete frame. */
};
/* Adds plaintext and appends the frames that it completes to `out`. The caller writes them at
 * aead_frame_offset(n), where n is writer->size_bytes before the call. */
void aead_writer_put(struct aead_writer *writer, const void *text, size_t len, struct buf *out);
/* Appends the incomplete last frame, if there is one, to `out` as a short frame. */
void aead_writer_flush(struct aead_writer *writer, struct buf *out);

#endif
