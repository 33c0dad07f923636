/* The pgcrypto functions for digests, ciphers, password hashing and random bytes. */
#include <crypt.h>
#include <openssl/evp.h>
#include <stdlib.h>
#include <strings.h>

#include "base/runtime/env.h"
#include "types/func/kern_row.h"
#include "types/type/type_module.h"

/* Input is processed in chunks of this size, and the fiber can yield between chunks. */
enum { CHUNK_BYTES = 65536 };

static int refuse_library(struct err *err)
{
    return err_set(err, ERR_EXTERNAL_ROUTINE_INVOCATION_EXCEPTION, "OpenSSL refused the operation");
}

/* ---- digest(data, kind), hmac(data, key, kind) ----------------------------------------------- */

static int digest_chunks(struct kern_row *r, uint32_t arg, EVP_MD_CTX *ctx, struct err *err)
{
    for (size_t at = 0, len = row_len(r, arg); at < len; at += CHUNK_BYTES) {
        size_t n = len - at < CHUNK_BYTES ? len - at : CHUNK_BYTES;
        if (!EVP_DigestUpdate(ctx, row_data(r, arg) + at, n))
            return refuse_library(err);
        if (compute_check(COMPUTE_BYTES(4 * n), err))
            return err->code;
    }
    return 0;
}

/* Replaces a long HMAC key with its digest, as HMAC specifies. OpenSSL would do this in one call
 * that cannot yield. */
static int shorten_key(struct kern_row *r, const EVP_MD *md, struct err *err)
{
    EVP_MD_CTX *ctx = EVP_MD_CTX_new();
    uint8_t *sum = arena_alloc(r->arena, EVP_MAX_MD_SIZE);
    unsigned len = 0;
    int rc = ctx && EVP_DigestInit_ex(ctx, md, NULL) ? digest_chunks(r, 1, ctx, err)
                                                     : refuse_library(err);
    if (!rc && !EVP_DigestFinal(ctx, sum, &len))
        rc = refuse_library(err);
    r->arg[1] = datum_bytes(sum, len);
    EVP_MD_CTX_free(ctx);
    return rc;
}

ROW_KERNEL(pg_digest)
{
    const char *name = row_name(r, r->n_args - 1);
    EVP_MD *md = EVP_MD_fetch(NULL, name, NULL);
    if (!md)
        return err_set(err, ERR_INVALID_PARAMETER_VALUE,
                       "Cannot use \"%s\": No such hash algorithm", name);
    if (r->n_args == 3 && row_len(r, 1) > CHUNK_BYTES && shorten_key(r, md, err)) {
        EVP_MD_free(md);
        return err->code;
    }
    EVP_MD_CTX *ctx = EVP_MD_CTX_new();
    EVP_PKEY *key = r->n_args == 3 ? EVP_PKEY_new_raw_private_key(EVP_PKEY_HMAC, NULL,
                                                                  row_data(r, 1), row_len(r, 1))
                                   : NULL;
    uint8_t *sum = arena_alloc(r->arena, EVP_MAX_MD_SIZE);
    size_t signed_len = EVP_MAX_MD_SIZE;
    bool begun = ctx && (r->n_args == 3 ? key && EVP_DigestSignInit(ctx, NULL, md, NULL, key)
                                        : EVP_DigestInit_ex(ctx, md, NULL));
    int rc = begun ? digest_chunks(r, 0, ctx, err) : refuse_library(err);
    if (!rc &&
        !(key ? EVP_DigestSignFinal(ctx, sum, &signed_len) : EVP_DigestFinal(ctx, sum, NULL)))
        rc = refuse_library(err);
    if (!rc)
        give_bytes(r, sum, (size_t)EVP_MD_get_size(md));
    EVP_MD_CTX_free(ctx);
    EVP_PKEY_free(key);
    EVP_MD_free(md);
    return rc;
}

/* ---- encrypt(data, key, [iv,] 'aes-cbc/pad:pkcs') and decrypt -------------------------------- */

static bool take_word(const char **p, const char *word)
{
    bool found = strncasecmp(*p, word, strlen(word)) == 0;
    *p += found ? strlen(word) : 0;
    return found;
}

/* Parses a cipher specification such as 'aes-cbc/pad:pkcs'. For AES, it picks the smallest key size
 * that holds the key. */
static int choose_cipher(const char *kind, size_t key_len, const EVP_CIPHER **out, bool *padded,
                         struct err *err)
{
    const char *p = kind;
    if (take_word(&p, "bf") || take_word(&p, "blowfish") || take_word(&p, "cast5") ||
        (take_word(&p, "des") && *p != '3'))
        return err_set(err, ERR_FEATURE_NOT_SUPPORTED, "cipher \"%s\" is not supported", kind);
    p = kind;
    bool is_aes = take_word(&p, "aes") || take_word(&p, "rijndael");
    bool known = is_aes || take_word(&p, "3des") || take_word(&p, "des3");
    bool is_feedback = is_aes && take_word(&p, "-cfb");
    bool chained = is_feedback || take_word(&p, "-cbc") || !take_word(&p, "-ecb");
    *padded = take_word(&p, "/pad:pkcs") || !take_word(&p, "/pad:none");
    if (!known || *p)
        return err_set(err, ERR_INVALID_PARAMETER_VALUE,
                       "Cannot use \"%s\": No such cipher algorithm", kind);
    if (is_feedback) {
        *out = key_len <= 16   ? EVP_aes_128_cfb()
               : key_len <= 24 ? EVP_aes_192_cfb()
                               : EVP_aes_256_cfb();
        return 0;
    }
    *out = !is_aes         ? chained ? EVP_des_ede3_cbc() : EVP_des_ede3_ecb()
           : key_len <= 16 ? chained ? EVP_aes_128_cbc() : EVP_aes_128_ecb()
           : key_len <= 24 ? chained ? EVP_aes_192_cbc() : EVP_aes_192_ecb()
           : chained       ? EVP_aes_256_cbc()
                           : EVP_aes_256_ecb();
    return 0;
}

static int run_cipher(struct kern_row *r, EVP_CIPHER_CTX *ctx, struct err *err)
{
    size_t len = row_len(r, 0), made = 0;
    int n = 0, rc = type_check_room(r->arena, len, err);
    uint8_t *out = rc ? NULL : arena_alloc(r->arena, len + 2 * (size_t)EVP_MAX_BLOCK_LENGTH);
    for (size_t at = 0; !rc && at < len; at += CHUNK_BYTES, made += (size_t)n) {
        int piece = len - at < CHUNK_BYTES ? (int)(len - at) : CHUNK_BYTES;
        rc = EVP_CipherUpdate(ctx, out + made, &n, row_data(r, 0) + at, piece)
                 ? compute_check(COMPUTE_BYTES(8 * piece), err)
                 : refuse_library(err);
    }
    if (!rc && !EVP_CipherFinal_ex(ctx, out + made, &n))
        rc = err_set(err, ERR_EXTERNAL_ROUTINE_INVOCATION_EXCEPTION, "%s error: %s failed",
                     r->call->info->name,
                     EVP_CIPHER_CTX_is_encrypting(ctx) ? "Encryption" : "Decryption");
    return rc ? rc : give_bytes(r, out, made + (size_t)n);
}

/* Encrypts or decrypts the first argument. The key and the initialization vector are truncated or
 * zero-padded to the required length. */
static int crypt_bytes(struct kern_row *r, bool encrypts, struct err *err)
{
    uint8_t key[32] = {0}, iv[16] = {0};
    const EVP_CIPHER *cipher = NULL;
    bool padded = true;
    int rc = choose_cipher(row_name(r, r->n_args - 1), row_len(r, 1), &cipher, &padded, err);
    if (rc)
        return rc;
    memcpy(key, row_data(r, 1), row_len(r, 1) < sizeof key ? row_len(r, 1) : sizeof key);
    if (r->n_args == 4)
        memcpy(iv, row_data(r, 2), row_len(r, 2) < sizeof iv ? row_len(r, 2) : sizeof iv);
    EVP_CIPHER_CTX *ctx = EVP_CIPHER_CTX_new();
    rc = ctx && EVP_CipherInit_ex(ctx, cipher, NULL, key, iv, encrypts) &&
                 EVP_CIPHER_CTX_set_padding(ctx, padded)
             ? run_cipher(r, ctx, err)
             : refuse_library(err);
    EVP_CIPHER_CTX_free(ctx);
    return rc;
}
ROW_KERNEL(pg_encrypt)
{
    return crypt_bytes(r, true, err);
}
ROW_KERNEL(pg_decrypt)
{
    return crypt_bytes(r, false, err);
}

/* ---- passwords ------------------------------------------------------------------------------- */

/* The highest Blowfish cost accepted. libcrypt cannot be interrupted, each increment doubles its
 * run time, and this cost already takes seconds. */
enum { BLOWFISH_COST_MAX = 17 };

struct hashing {
    const char *password, *salt, *hash;
    struct crypt_data *state;
};

static void hash_password(struct task *task, void *arg)
{
    struct hashing *h = arg;
    h->hash = crypt_rn(h->password, h->salt, h->state, sizeof *h->state);
}

/* The counts of rounds for SHA-256 and SHA-512. The highest has the same reason as Blowfish's. */
enum { SHA_ROUNDS_MIN = 1000, SHA_ROUNDS_MAX = 2000000 };

static bool is_sha_salt(const char *salt)
{
    return strncmp(salt, "$5$", 3) == 0 || strncmp(salt, "$6$", 3) == 0;
}

/* Refuses what libcrypt cannot do for a SHA salt, and raises too few rounds to the minimum. */
static int limit_sha_work(struct kern_row *r, struct hashing *h, struct err *err)
{
    static const char option[] = "rounds=";
    char *rest;
    if (row_len(r, 0) >= CRYPT_MAX_PASSPHRASE_SIZE)
        return err_set(err, ERR_PROGRAM_LIMIT_EXCEEDED, "a password can have at most %d bytes",
                       CRYPT_MAX_PASSPHRASE_SIZE - 1);
    if (strncmp(h->salt + 3, option, strlen(option)) != 0)
        return 0;
    long long rounds = strtoll(h->salt + 3 + strlen(option), &rest, 10);
    if (rounds > SHA_ROUNDS_MAX)
        return err_set(err, ERR_PROGRAM_LIMIT_EXCEEDED,
                       "more than %d rounds are not allowed because they take too long",
                       SHA_ROUNDS_MAX);
    h->salt = arena_printf(r->arena, "%.3s%s%lld%.17s", h->salt, option,
                           rounds < SHA_ROUNDS_MIN ? SHA_ROUNDS_MIN : rounds, rest);
    return 0;
}

ROW_KERNEL(pg_crypt)
{
    struct hashing h = {row_name(r, 0), row_name(r, 1)};
    bool is_blowfish = strncmp(h.salt, "$2", 2) == 0 && strlen(h.salt) >= 29;
    int cost = is_blowfish ? (h.salt[4] - '0') * 10 + (h.salt[5] - '0') : 0;
    if (cost > BLOWFISH_COST_MAX && cost <= 31)
        return err_set(err, ERR_PROGRAM_LIMIT_EXCEEDED,
                       "a cost above %d is not allowed because it takes too long",
                       BLOWFISH_COST_MAX);
    if (bug_if(!r->call->task, err) || (is_sha_salt(h.salt) && limit_sha_work(r, &h, err)))
        return err->code;
    /* Blowfish uses only the first 72 bytes of a password and DES the first 8, but libcrypt rejects
     * passwords longer than 511 bytes. */
    if (is_blowfish && row_len(r, 0) > 72)
        h.password = arena_strndup(r->arena, h.password, 72);
    h.state = arena_new(r->arena, struct crypt_data);
    if (*h.salt != '$' || is_blowfish || is_sha_salt(h.salt) || strncmp(h.salt, "$1$", 3) == 0)
        job_run(r->call->task, hash_password, &h);
    if (!h.hash)
        return err_set(err, ERR_INVALID_PARAMETER_VALUE, "invalid salt");
    give_bytes(r, h.hash, strlen(h.hash));
    return task_check(r->call->task, err);
}

ROW_KERNEL(pg_gen_salt)
{
    static const struct {
        const char *name, *prefix;
        int32_t rounds, least, most;
    } kinds[] = {{"des", ""},
                 {"md5", "$1$"},
                 {"xdes", "_", 725, 1, 0xffffff},
                 {"bf", "$2a$", 6, 4, 31},
                 {"sha256crypt", "$5$", 5000, SHA_ROUNDS_MIN, 999999999},
                 {"sha512crypt", "$6$", 5000, SHA_ROUNDS_MIN, 999999999}};
    size_t k = 0, n = sizeof kinds / sizeof *kinds;
    while (k < n && strcasecmp(kinds[k].name, row_name(r, 0)) != 0)
        k++;
    if (k == n)
        return err_set(err, ERR_INVALID_PARAMETER_VALUE, "gen_salt: Unknown salt algorithm");
    int32_t rounds =
        r->n_args == 2 && r->arg[1].u.i32 && kinds[k].most ? r->arg[1].u.i32 : kinds[k].rounds;
    if (rounds < kinds[k].least || rounds > kinds[k].most ||
        (kinds[k].least == 1 && rounds % 2 == 0))
        return err_set(err, ERR_INVALID_PARAMETER_VALUE, "gen_salt: Incorrect number of rounds");
    char noise[16], *salt = arena_alloc(r->arena, CRYPT_GENSALT_OUTPUT_SIZE);
    int rc = kern_row_random(r, noise, sizeof noise, err);
    if (rc || bug_if(!crypt_gensalt_rn(kinds[k].prefix, (unsigned long)rounds, noise, sizeof noise,
                                       salt, CRYPT_GENSALT_OUTPUT_SIZE),
                     err))
        return err->code;
    if (is_sha_salt(salt)) /* libcrypt omits the default count of rounds. */
        salt = arena_printf(r->arena, "%srounds=%d%s", kinds[k].prefix, rounds, strrchr(salt, '$'));
    return give_bytes(r, salt, strlen(salt));
}

ROW_KERNEL(pg_fips_mode)
{
    return give_bool(r, EVP_default_properties_is_fips_enabled(NULL));
}

ROW_KERNEL(pg_random_bytes)
{
    int32_t n = r->arg[0].u.i32;
    if (n < 1 || n > 1024)
        return err_set(err, ERR_EXTERNAL_ROUTINE_INVOCATION_EXCEPTION, "Length not in range");
    int rc = kern_row_random(r, buf_extend(r->text, (size_t)n), (size_t)n, err);
    return rc ? rc : give_text(r);
}
