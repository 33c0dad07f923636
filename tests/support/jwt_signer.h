/* jwt_signer.h: signs JSON Web Tokens for tests, with keys that it generates. */
#ifndef CAIRN_TESTS_SUPPORT_JWT_SIGNER_H
#define CAIRN_TESTS_SUPPORT_JWT_SIGNER_H

#include <assert.h>
#include <openssl/core_names.h>
#include <openssl/ec.h>
#include <openssl/evp.h>
#include <openssl/rsa.h>

#include "base/buf.h"

static inline void signer_put_base64url(struct buf *out, const void *data, size_t len)
{
    buf_reserve(out, len / 3 * 4 + 5);
    uint8_t *at = out->data + out->len;
    EVP_EncodeBlock(at, data, (int)len);
    for (; *at && *at != '='; at++, out->len++)
        *at = *at == '+' ? '-' : *at == '/' ? '_' : *at;
}

static inline void signer_put_number(struct buf *out, const char *member, EVP_PKEY *key,
                                     const char *parameter)
{
    BIGNUM *number = NULL;
    uint8_t bytes[1024];
    EVP_PKEY_get_bn_param(key, parameter, &number);
    assert(number);
    buf_printf(out, ",\"%s\":\"", member);
    signer_put_base64url(out, bytes, (size_t)BN_bn2bin(number, bytes));
    buf_put_u8(out, '"');
    BN_free(number);
}

/* Appends the public key as a JSON Web Key that starts with `members`. */
static inline void signer_put_key(struct buf *out, EVP_PKEY *key, const char *members)
{
    buf_printf(out, "{%s,", members);
    if (EVP_PKEY_is_a(key, "RSA")) {
        buf_put_text(out, "\"kty\":\"RSA\"");
        signer_put_number(out, "n", key, OSSL_PKEY_PARAM_RSA_N);
        signer_put_number(out, "e", key, OSSL_PKEY_PARAM_RSA_E);
    } else if (EVP_PKEY_is_a(key, "EC")) {
        buf_printf(out, "\"kty\":\"EC\",\"crv\":\"P-%d\"", EVP_PKEY_get_bits(key));
        signer_put_number(out, "x", key, OSSL_PKEY_PARAM_EC_PUB_X);
        signer_put_number(out, "y", key, OSSL_PKEY_PARAM_EC_PUB_Y);
    } else {
        uint8_t bytes[64];
        size_t len = sizeof bytes;
        EVP_PKEY_get_raw_public_key(key, bytes, &len);
        buf_printf(out, "\"kty\":\"OKP\",\"crv\":\"%s\",\"x\":\"", len == 32 ? "Ed25519" : "Ed448");
        signer_put_base64url(out, bytes, len);
        buf_put_u8(out, '"');
    }
    buf_put_u8(out, '}');
}

/* Replaces *out with a token. `algorithm` determines the signature, whatever the header says. */
static inline const char *signer_sign(EVP_PKEY *key, const char *algorithm, const char *header,
                                      const char *claims, struct buf *out)
{
    uint8_t signature[1024];
    size_t len = sizeof signature;
    char digest[] = {'S', 'H', 'A', algorithm[2], algorithm[3], algorithm[4], 0};
    EVP_MD_CTX *context = EVP_MD_CTX_new();
    EVP_PKEY_CTX *options = NULL;
    buf_reset(out);
    signer_put_base64url(out, header, strlen(header));
    buf_put_u8(out, '.');
    signer_put_base64url(out, claims, strlen(claims));
    EVP_DigestSignInit_ex(context, &options, algorithm[1] == 'd' ? NULL : digest, NULL, NULL, key,
                          NULL);
    if (algorithm[0] == 'P') {
        EVP_PKEY_CTX_set_rsa_padding(options, RSA_PKCS1_PSS_PADDING);
        EVP_PKEY_CTX_set_rsa_pss_saltlen(options, RSA_PSS_SALTLEN_DIGEST);
    }
    int rc = EVP_DigestSign(context, signature, &len, out->data, out->len);
    assert(rc == 1);
    EVP_MD_CTX_free(context);
    if (EVP_PKEY_is_a(key, "EC")) {
        const uint8_t *at = signature;
        ECDSA_SIG *pair = d2i_ECDSA_SIG(NULL, &at, (long)len);
        int size = (EVP_PKEY_get_bits(key) + 7) / 8;
        BN_bn2binpad(ECDSA_SIG_get0_r(pair), signature, size);
        BN_bn2binpad(ECDSA_SIG_get0_s(pair), signature + size, size);
        len = 2 * (size_t)size;
        ECDSA_SIG_free(pair);
    }
    buf_put_u8(out, '.');
    signer_put_base64url(out, signature, len);
    return buf_text(out);
}

#endif
