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
    STRIDE = AEAD_FRAME_BYTES + AEAD_TAG_BYTES,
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

void aead_wipe(void *secret, size_t len)
{
    OPENSSL_cleanse(secret, len);
}

static struct aead_key derive(const struct aead_key *key, char purpose, const uint8_t *salt)
{
    uint8_t message[1 + AEAD_SALT_BYTES] = {(uint8_t)purpose};
    struct aead_key out = {0};
    memcpy(message + 1, salt, AEAD_SALT_BYTES);
    abort_unless(
        HMAC(EVP_sha256(), key->bytes, AEAD_KEY_BYTES, message, sizeof message, out.bytes, NULL));
    return out;
}

struct aead_key aead_key_derive(const struct aead_key *key, const uint8_t *salt)
{
    return derive(key, 'k', salt);
}

/* ---- encrypting single messages ---- */

struct aead *aead_create(const struct aead_key *key)
{
    EVP_CIPHER_CTX *ctx = EVP_CIPHER_CTX_new();
    abort_unless(ctx && EVP_EncryptInit_ex(ctx, EVP_aes_256_gcm(), NULL, key->bytes, NULL));
    return (struct aead *)ctx;
}

void aead_destroy(struct aead *aead)
{
    EVP_CIPHER_CTX_free((EVP_CIPHER_CTX *)aead);
}

static void run_cipher(EVP_CIPHER_CTX *ctx, bool encrypts, struct aead_label label, const void *in,
                       size_t len, void *out)
{
    uint8_t nonce[12];
    int n;
    assert(len <= INT_MAX);
    store_le64(nonce, label.number);
    store_le32(nonce + 8, (uint32_t)len);
    abort_unless(EVP_CipherInit_ex(ctx, NULL, NULL, NULL, nonce, encrypts));
    if (label.context_len)
        abort_unless(EVP_CipherUpdate(ctx, NULL, &n, label.context, (int)label.context_len));
    if (len)
        abort_unless(EVP_CipherUpdate(ctx, out, &n, in, (int)len));
}

void aead_encrypt(struct aead *aead, struct aead_label label, const void *text, size_t len,
                  uint8_t *out)
{
    EVP_CIPHER_CTX *ctx = (EVP_CIPHER_CTX *)aead;
    int n;
    run_cipher(ctx, true, label, text, len, out);
    abort_unless(EVP_CipherFinal_ex(ctx, out + len, &n) &&
                 EVP_CIPHER_CTX_ctrl(ctx, EVP_CTRL_GCM_GET_TAG, AEAD_TAG_BYTES, out + len));
}

bool aead_decrypt(struct aead *aead, struct aead_label label, const uint8_t *sealed, size_t len,
                  void *out)
{
    EVP_CIPHER_CTX *ctx = (EVP_CIPHER_CTX *)aead;
    uint8_t tag[AEAD_TAG_BYTES];
    int n;
    memcpy(tag, sealed + len, sizeof tag);
    run_cipher(ctx, false, label, sealed, len, out);
    abort_unless(EVP_CIPHER_CTX_ctrl(ctx, EVP_CTRL_GCM_SET_TAG, AEAD_TAG_BYTES, tag));
    return EVP_CipherFinal_ex(ctx, tag, &n) == 1;
}

/* ---- files ---- */

struct aead_key aead_head_write(const struct aead_key *key, uint32_t key_number,
                                const uint8_t *salt, uint8_t *head)
{
    struct aead_key check = derive(key, 'c', salt);
    memset(head, 0, AEAD_HEAD_BYTES);
    memcpy(head, AEAD_MAGIC, MAGIC_BYTES);
    store_le32(head + 8, VERSION);
    store_le32(head + 12, key_number);
    memcpy(head + AT_SALT, salt, AEAD_SALT_BYTES);
    memcpy(head + AT_CHECK, check.bytes, CHECK_BYTES);
    store_le32(head + AT_CRC, crc32c(0, head, AT_CRC));
    return aead_key_derive(key, salt);
}

enum aead_head aead_head_read(const uint8_t *head, size_t len, uint32_t *key_number)
{
    if (len < MAGIC_BYTES || memcmp(head, AEAD_MAGIC, MAGIC_BYTES) != 0)
        return AEAD_HEAD_NONE;
    if (len < AEAD_HEAD_BYTES || load_le32(head + AT_CRC) != crc32c(0, head, AT_CRC) ||
        load_le32(head + 8) != VERSION)
        return AEAD_HEAD_DAMAGED;
    *key_number = load_le32(head + 12);
    return AEAD_HEAD_GOOD;
}

bool aead_head_open(const uint8_t *head, const struct aead_key *key, struct aead_key *file_key)
{
    struct aead_key check = derive(key, 'c', head + AT_SALT);
    if (CRYPTO_memcmp(check.bytes, head + AT_CHECK, CHECK_BYTES) != 0)
        return false;
    *file_key = aead_key_derive(key, head + AT_SALT);
    return true;
}

uint64_t aead_frame_offset(uint64_t at)
{
    return AEAD_HEAD_BYTES + at / AEAD_FRAME_BYTES * STRIDE;
}

uint64_t aead_text_bytes(uint64_t file_bytes)
{
    uint64_t frames = file_bytes > AEAD_HEAD_BYTES ? file_bytes - AEAD_HEAD_BYTES : 0;
    uint64_t rest = frames % STRIDE;
    return frames / STRIDE * AEAD_FRAME_BYTES + (rest > AEAD_TAG_BYTES ? rest - AEAD_TAG_BYTES : 0);
}

size_t aead_span_bytes(uint64_t at, size_t len)
{
    return len ? (size_t)(aead_frame_offset(at + len - 1) + STRIDE - aead_frame_offset(at)) : 0;
}

bool aead_span_open(const struct aead_key *file_key, uint8_t *span, size_t span_len, uint64_t at,
                    void *out, size_t len, size_t *got)
{
    struct aead *aead = aead_create(file_key);
    bool good = true;
    *got = 0;
    for (size_t from = 0; good && *got < len && from + AEAD_TAG_BYTES < span_len; from += STRIDE) {
        struct aead_label label = {.number = (at + *got) / AEAD_FRAME_BYTES};
        size_t text_len = least(span_len - from, STRIDE) - AEAD_TAG_BYTES;
        size_t skip = least((at + *got) % AEAD_FRAME_BYTES, text_len);
        size_t n = least(text_len - skip, len - *got);
        uint8_t *to = (uint8_t *)out + *got;
        good = aead_decrypt(aead, label, span + from, text_len, n == text_len ? to : span + from);
        if (good && n != text_len)
            memcpy(to, span + from + skip, n);
        *got += good ? n : 0;
    }
    aead_destroy(aead);
    return good;
}

static void put_frame(struct aead_writer *writer, uint64_t at, const void *text, size_t len,
                      struct buf *out)
{
    aead_encrypt(writer->aead, (struct aead_label){.number = at / AEAD_FRAME_BYTES}, text, len,
                 buf_extend(out, len + AEAD_TAG_BYTES));
}

void aead_writer_put(struct aead_writer *writer, const void *text, size_t len, struct buf *out)
{
    for (const uint8_t *at = text; len;) {
        size_t held = writer->size_bytes % AEAD_FRAME_BYTES;
        size_t n = least(AEAD_FRAME_BYTES - held, len);
        if (n < AEAD_FRAME_BYTES)
            memcpy(writer->tail + held, at, n);
        if (held + n == AEAD_FRAME_BYTES)
            put_frame(writer, writer->size_bytes, held ? writer->tail : at, AEAD_FRAME_BYTES, out);
        writer->size_bytes += n;
        at += n;
        len -= n;
    }
}

void aead_writer_flush(struct aead_writer *writer, struct buf *out)
{
    size_t held = writer->size_bytes % AEAD_FRAME_BYTES;
    if (held)
        put_frame(writer, writer->size_bytes, writer->tail, held, out);
}
