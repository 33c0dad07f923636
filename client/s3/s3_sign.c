/* s3_sign.c: builds the canonical request and the signature of AWS Signature Version 4. */
#include "client/s3/s3_sign.h"

#include <openssl/hmac.h>
#include <openssl/sha.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

struct hex {
    char text[2 * SHA256_DIGEST_LENGTH + 1];
};

static struct hex to_hex(const uint8_t digest[SHA256_DIGEST_LENGTH])
{
    struct hex hex;
    for (size_t i = 0; i < SHA256_DIGEST_LENGTH; i++)
        (void)snprintf(hex.text + 2 * i, 3, "%02x", digest[i]);
    return hex;
}

static struct hex hash_hex(const void *data, size_t len)
{
    uint8_t digest[SHA256_DIGEST_LENGTH];
    return to_hex(SHA256(len ? data : "", len, digest));
}

/* Computes a chain of HMACs in which each result is the key for the next step. The last step is the
 * string to sign, so the result is the signature. */
static struct hex chain_hmac(const char *secret, const char *const *steps, size_t count)
{
    uint8_t key[sizeof "AWS4" + sizeof(struct s3_credentials){0}.secret], next[EVP_MAX_MD_SIZE];
    unsigned len = (unsigned)snprintf((char *)key, sizeof key, "AWS4%s", secret);
    for (size_t i = 0; i < count; i++) {
        if (!HMAC(EVP_sha256(), key, (int)len, (const uint8_t *)steps[i], strlen(steps[i]), next,
                  &len))
            abort(); /* HMAC fails only if memory is exhausted. */
        memcpy(key, next, len);
    }
    return to_hex(key);
}

void s3_sign(const struct s3_signed *request, const struct s3_credentials *credentials,
             struct buf *headers)
{
    char day[16], moment[32];
    struct tm tm;
    gmtime_r(&request->now, &tm);
    (void)strftime(day, sizeof day, "%Y%m%d", &tm);
    (void)strftime(moment, sizeof moment, "%Y%m%dT%H%M%SZ", &tm);
    struct hex body = hash_hex(request->body, request->body_len);
    const char *const fields[][2] = {{"host", request->host},
                                     {"x-amz-content-sha256", body.text},
                                     {"x-amz-date", moment},
                                     {"x-amz-security-token", credentials->token}};
    struct buf text = {0}, names = {0};
    buf_printf(&text, "%s\n%s\n%s\n", request->method, request->path, request->query);
    for (size_t i = 0; i < sizeof fields / sizeof *fields && *fields[i][1]; i++) {
        buf_printf(&text, "%s:%s\n", fields[i][0], fields[i][1]);
        buf_printf(&names, "%s%s", i ? ";" : "", fields[i][0]);
        buf_printf(headers, "%s: %s%c", fields[i][0], fields[i][1], 0);
    }
    buf_printf(&text, "\n%s\n%s", buf_text(&names), body.text);
    struct hex canonical = hash_hex(text.data, text.len);
    buf_reset(&text);
    buf_printf(&text, "AWS4-HMAC-SHA256\n%s\n%s/%s/s3/aws4_request\n%s", moment, day,
               request->region, canonical.text);
    const char *const steps[] = {day, request->region, "s3", "aws4_request", buf_text(&text)};
    struct hex signature = chain_hmac(credentials->secret, steps, sizeof steps / sizeof *steps);
    buf_printf(headers,
               "Authorization: AWS4-HMAC-SHA256 Credential=%s/%s/%s/s3/aws4_request, "
               "SignedHeaders=%s, Signature=%s%c",
               credentials->key_id, day, request->region, buf_text(&names), signature.text, 0);
    buf_done(&text);
    buf_done(&names);
}
