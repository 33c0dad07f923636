/* aead.c: AES-256-GCM with OpenSSL, key derivation, and the frames of encrypted files. */
#include "base/crypto/aead.h"

#include <assert.h>
#include <limits.h>
#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <stdlib.h>

#include "base/crc32c.h"

enum {
    VERSION = 1,
    MAGIC_BYTES = 8,
    AT_SALT = 16,
    AT_CHECK = 32,
    CHECK_BYTES = 16,
    AT_CRC = 60,
    STRIDE = SEAL_FRAME_BYTES + SEAL_TAG_BYTES,
};

/* Aborts if an OpenSSL call failed. The calls in this file can fail only for lack of memory, and
 * continuing could store plaintext. */
static void abort_unless(bool done)
{
    if (!done)
        abort();
}

static size_t least(uint64_t a, uint64_t b)
{
    return (size_t)(a < b ? a : b);
}

void seal_wipe(void *secret, size_t len)
{
    OPENSSL_cleanse(secret, len);
}

static struct seal_key derive(const struct seal_key *key, char purpose, const uint8_t *salt)
{
    uint8_t message[1 + SEAL_SALT_BYTES] = {(uint8_t)purpose};
    struct seal_key out = {0};
    memcpy(message + 1, salt, SEAL_SALT_BYTES);
    abort_unless(
        HMAC(EVP_sha256(), key->bytes, SEAL_KEY_BYTES, message, sizeof message, out.bytes, NULL));
    return out;
}

struct seal_key seal_key_derive(const struct seal_key *key, const uint8_t *salt)
{
    return derive(key, 'k', salt);
}

/* ---- encrypting single messages ---- */

struct sealer *sealer_create(const struct seal_key *key)
{
    EVP_CIPHER_CTX *ctx = EVP_CIPHER_CTX_new();
    abort_unless(ctx && EVP_EncryptInit_ex(ctx, EVP_aes_256_gcm(), NULL, key->bytes, NULL));
    return (struct sealer *)ctx;
}

void sealer_destroy(struct sealer *sealer)
{
    EVP_CIPHER_CTX_free((EVP_CIPHER_CTX *)sealer);
}

static void run_cipher(EVP_CIPHER_CTX *ctx, bool seals, struct seal_label label, const void *in,
                       size_t len, void *out)
{
    uint8_t nonce[12];
    int n;
    assert(len <= INT_MAX);
    store_le64(nonce, label.number);
    store_le32(nonce + 8, (uint32_t)len);
    abort_unless(EVP_CipherInit_ex(ctx, NULL, NULL, NULL, nonce, seals));
    if (label.context_len)
        abort_unless(EVP_CipherUpdate(ctx, NULL, &n, label.context, (int)label.context_len));
    if (len)
        abort_unless(EVP_CipherUpdate(ctx, out, &n, in, (int)len));
}

void sealer_seal(struct sealer *sealer, struct seal_label label, const void *text, size_t len,
                 uint8_t *out)
{
    EVP_CIPHER_CTX *ctx = (EVP_CIPHER_CTX *)sealer;
    int n;
    run_cipher(ctx, true, label, text, len, out);
    abort_unless(EVP_CipherFinal_ex(ctx, out + len, &n) &&
                 EVP_CIPHER_CTX_ctrl(ctx, EVP_CTRL_GCM_GET_TAG, SEAL_TAG_BYTES, out + len));
}

bool sealer_open(struct sealer *sealer, struct seal_label label, const uint8_t *sealed, size_t len,
                 void *out)
{
    EVP_CIPHER_CTX *ctx = (EVP_CIPHER_CTX *)sealer;
    uint8_t tag[SEAL_TAG_BYTES];
    int n;
    memcpy(tag, sealed + len, sizeof tag);
    run_cipher(ctx, false, label, sealed, len, out);
    abort_unless(EVP_CIPHER_CTX_ctrl(ctx, EVP_CTRL_GCM_SET_TAG, SEAL_TAG_BYTES, tag));
    return EVP_CipherFinal_ex(ctx, tag, &n) == 1;
}

/* ---- files ---- */

struct seal_key seal_head_write(const struct seal_key *key, uint32_t key_number,
                                const uint8_t *salt, uint8_t *head)
{
    struct seal_key check = derive(key, 'c', salt);
    memset(head, 0, SEAL_HEAD_BYTES);
    memcpy(head, SEAL_MAGIC, MAGIC_BYTES);
    store_le32(head + 8, VERSION);
    store_le32(head + 12, key_number);
    memcpy(head + AT_SALT, salt, SEAL_SALT_BYTES);
    memcpy(head + AT_CHECK, check.bytes, CHECK_BYTES);
    store_le32(head + AT_CRC, crc32c(0, head, AT_CRC));
    return seal_key_derive(key, salt);
}

enum seal_head seal_head_read(const uint8_t *head, size_t len, uint32_t *key_number)
{
    if (len < MAGIC_BYTES || memcmp(head, SEAL_MAGIC, MAGIC_BYTES) != 0)
        return SEAL_HEAD_NONE;
    if (len < SEAL_HEAD_BYTES || load_le32(head + AT_CRC) != crc32c(0, head, AT_CRC) ||
        load_le32(head + 8) != VERSION)
        return SEAL_HEAD_DAMAGED;
    *key_number = load_le32(head + 12);
    return SEAL_HEAD_GOOD;
}

bool seal_head_open(const uint8_t *head, const struct seal_key *key, struct seal_key *file_key)
{
    struct seal_key check = derive(key, 'c', head + AT_SALT);
    if (CRYPTO_memcmp(check.bytes, head + AT_CHECK, CHECK_BYTES) != 0)
        return false;
    *file_key = seal_key_derive(key, head + AT_SALT);
    return true;
}

uint64_t seal_frame_offset(uint64_t at)
{
    return SEAL_HEAD_BYTES + at / SEAL_FRAME_BYTES * STRIDE;
}

uint64_t seal_text_bytes(uint64_t file_bytes)
{
    uint64_t frames = file_bytes > SEAL_HEAD_BYTES ? file_bytes - SEAL_HEAD_BYTES : 0;
    uint64_t rest = frames % STRIDE;
    return frames / STRIDE * SEAL_FRAME_BYTES + (rest > SEAL_TAG_BYTES ? rest - SEAL_TAG_BYTES : 0);
}

size_t seal_span_bytes(uint64_t at, size_t len)
{
    return len ? (size_t)(seal_frame_offset(at + len - 1) + STRIDE - seal_frame_offset(at)) : 0;
}

bool seal_span_open(const struct seal_key *file_key, uint8_t *span, size_t span_len, uint64_t at,
                    void *out, size_t len, size_t *got)
{
    struct sealer *sealer = sealer_create(file_key);
    bool good = true;
    *got = 0;
    for (size_t from = 0; good && *got < len && from + SEAL_TAG_BYTES < span_len; from += STRIDE) {
        struct seal_label label = {.number = (at + *got) / SEAL_FRAME_BYTES};
        size_t text_len = least(span_len - from, STRIDE) - SEAL_TAG_BYTES;
        size_t skip = least((at + *got) % SEAL_FRAME_BYTES, text_len);
        size_t n = least(text_len - skip, len - *got);
        uint8_t *to = (uint8_t *)out + *got;
        good = sealer_open(sealer, label, span + from, text_len, n == text_len ? to : span + from);
        if (good && n != text_len)
            memcpy(to, span + from + skip, n);
        *got += good ? n : 0;
    }
    sealer_destroy(sealer);
    return good;
}

static void put_frame(struct seal_writer *writer, uint64_t at, const void *text, size_t len,
                      struct buf *out)
{
    sealer_seal(writer->sealer, (struct seal_label){.number = at / SEAL_FRAME_BYTES}, text, len,
                buf_extend(out, len + SEAL_TAG_BYTES));
}

void seal_writer_put(struct seal_writer *writer, const void *text, size_t len, struct buf *out)
{
    for (const uint8_t *at = text; len;) {
        size_t held = writer->size_bytes % SEAL_FRAME_BYTES;
        size_t n = least(SEAL_FRAME_BYTES - held, len);
        if (n < SEAL_FRAME_BYTES)
            memcpy(writer->tail + held, at, n);
        if (held + n == SEAL_FRAME_BYTES)
            put_frame(writer, writer->size_bytes, held ? writer->tail : at, SEAL_FRAME_BYTES, out);
        writer->size_bytes += n;
        at += n;
        len -= n;
    }
}

void seal_writer_flush(struct seal_writer *writer, struct buf *out)
{
    size_t held = writer->size_bytes % SEAL_FRAME_BYTES;
    if (held)
        put_frame(writer, writer->size_bytes, writer->tail, held, out);
}
