/* aead.h: AES-256-GCM, and the form of a file that is written once, forwards. Pure.
 *
 * No text is sealed with a key that is kept anywhere: each file, and each run of records, has its
 * own, made of a kept one and a random salt. So a nonce has to be unique only within that file.
 *
 *     head    0  "CAIRNSEA"     8  u32 version (1)     12  u32 number of the key
 *            16  salt          32  check: tells whether a key is the one     48  zeros
 *            60  u32 crc32c of bytes 0..59
 *     frames 64  SEAL_FRAME_BYTES of text and a tag, again and again; the last may be shorter
 *
 * A frame's nonce is its number and its length. The text of a file only grows, so the same nonce
 * always seals the same text, also where a short frame is written again as a longer one.
 *
 * Frames cannot be changed, exchanged or taken from other files unnoticed. That the last ones are
 * missing is for the reader to notice: all formats inside say where they end.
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

/* The one in use, then those that were. seal_wipe it after use. */
enum { OPERATOR_KEYS_MAX = 16 };
struct operator_keys {
    uint32_t n; /* 1 at least */
    struct seal_key keys[OPERATOR_KEYS_MAX];
};

/* Overwrites secrets in a way that the compiler keeps. */
void seal_wipe(void *secret, size_t len);
struct seal_key seal_key_derive(const struct seal_key *key, const uint8_t *salt);

/* ---- single texts ---- */

struct seal_label {
    uint64_t number;     /* with the text's length the nonce */
    const void *context; /* authenticated, not stored; may be empty */
    size_t context_len;
};

struct sealer; /* one thread at a time */
struct sealer *sealer_create(const struct seal_key *key);
void sealer_destroy(struct sealer *sealer); /* NULL is fine */
/* out: len + SEAL_TAG_BYTES. len is below 2^31. */
void sealer_seal(struct sealer *sealer, struct seal_label label, const void *text, size_t len,
                 uint8_t *out);
/* sealed: len + SEAL_TAG_BYTES; out: len, and may be `sealed`. False: it is not what was sealed. */
bool sealer_open(struct sealer *sealer, struct seal_label label, const uint8_t *sealed, size_t len,
                 void *out);

/* ---- files ---- */

enum seal_head { SEAL_HEAD_NONE, SEAL_HEAD_DAMAGED, SEAL_HEAD_GOOD };

/* Returns the key of the file. */
struct seal_key seal_head_write(const struct seal_key *key, uint32_t key_number,
                                const uint8_t *salt, uint8_t *head);
enum seal_head seal_head_read(const uint8_t *head, size_t len, uint32_t *key_number);
/* Of a good head. False: it was written with another key. */
bool seal_head_open(const uint8_t *head, const struct seal_key *key, struct seal_key *file_key);

/* Where the frame begins that holds this byte of the text. */
uint64_t seal_frame_offset(uint64_t at);
uint64_t seal_text_bytes(uint64_t file_bytes);
/* How much to read from seal_frame_offset(at) on, to have len bytes of text. */
size_t seal_span_bytes(uint64_t at, size_t len);
/* Opens what was read so, in place, and copies the text to `out`. *got < len: the file ends there.
 * False: the frame after *got bytes is damaged. */
bool seal_span_open(const struct seal_key *file_key, uint8_t *span, size_t span_len, uint64_t at,
                    void *out, size_t len, size_t *got);

/* Begins as {.sealer = one with the file's key}. */
struct seal_writer {
    struct sealer *sealer;
    uint64_t size_bytes;            /* of the text */
    uint8_t tail[SEAL_FRAME_BYTES]; /* of it, what fills no frame yet */
};
/* Appends the frames that become full to `out`; they belong at seal_frame_offset(the size before).
 */
void seal_writer_put(struct seal_writer *writer, const void *text, size_t len, struct buf *out);
/* Appends the tail, if there is one, as a short frame. */
void seal_writer_flush(struct seal_writer *writer, struct buf *out);

#endif
