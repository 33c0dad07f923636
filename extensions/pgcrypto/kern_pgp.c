/* pgcrypto's password-based OpenPGP encryption (RFC 4880) and ASCII armor. A message has two
 * packets:
 *
 *     packet 3    the cipher, the key derivation parameters, and optionally an encrypted
 *                 session key
 *     packet 18   encrypted: a random prefix, packet 11 (literal data) or packet 8
 *                 (compressed packet 11), and packet 19 (SHA-1 of the preceding bytes)
 */
#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <strings.h>
#include <zlib.h>

#include "base/crypto/base64.h"
#include "types/func/kern.h"
#include "types/func/kern_row.h"
#include "types/type/scalar/scalar_io.h"
#include "types/type/scalar/text.h"
#include "types/type/type_module.h"

enum { TAG_KEY = 3, TAG_COMPRESSED = 8, TAG_DATA = 11, TAG_ENCRYPTED = 18, TAG_SUM = 19 };
enum { CHUNK_BYTES = 65536, SALT_BYTES = 8, SUM_BYTES = 20, KEY_BYTES_MAX = 32 };
enum { CIPHER_3DES = 2, CIPHER_AES128 = 7, CIPHER_AES192, CIPHER_AES256, DIGEST_SHA1 = 2 };

/* The string-to-key (S2K) parameters. The key is a digest of the salt and the password. In mode 3
 * they are repeated up to the number of bytes that `count` encodes. */
struct stretching {
    uint8_t mode, digest, salt[SALT_BYTES], count;
};

static const EVP_CIPHER *cipher_of(uint8_t number)
{
    return number == CIPHER_3DES     ? EVP_des_ede3_cfb64()
           : number == CIPHER_AES128 ? EVP_aes_128_cfb128()
           : number == CIPHER_AES192 ? EVP_aes_192_cfb128()
           : number == CIPHER_AES256 ? EVP_aes_256_cfb128()
                                     : NULL;
}

static size_t block_bytes(uint8_t cipher)
{
    return cipher == CIPHER_3DES ? 8 : 16;
}

static size_t coded_count(uint32_t code)
{
    return (size_t)(16 + code % 16) << (code / 16 + 6);
}

static int refuse(const char *message, struct err *err)
{
    return err_set(err, ERR_EXTERNAL_ROUTINE_INVOCATION_EXCEPTION, "%s", message);
}

static int refuse_data(struct err *err)
{
    return refuse("Wrong key or corrupt data", err);
}

/* Computes the digest of `zeros` zero bytes followed by `total` bytes of `data`, which is repeated
 * as often as necessary. */
static int digest_repeated(const EVP_MD *md, size_t zeros, const uint8_t *data, size_t len,
                           size_t total, uint8_t *out, struct err *err)
{
    EVP_MD_CTX *ctx = EVP_MD_CTX_new();
    bool fine = ctx && EVP_DigestInit_ex(ctx, md, NULL) && EVP_DigestUpdate(ctx, "\0\0", zeros);
    int rc = 0;
    for (size_t done = 0, n; fine && !rc && done < total; done += n) {
        n = len - done % len < total - done ? len - done % len : total - done;
        n = n < CHUNK_BYTES ? n : CHUNK_BYTES;
        fine = EVP_DigestUpdate(ctx, data + done % len, n);
        rc = compute_check(COMPUTE_BYTES(2 * n), err);
    }
    fine = fine && EVP_DigestFinal_ex(ctx, out, NULL);
    EVP_MD_CTX_free(ctx);
    return rc || fine ? rc : refuse("OpenSSL refused the operation", err);
}

static int derive_key(struct kern_row *r, const struct stretching *s, uint8_t *key, struct err *err)
{
    const EVP_MD *const digests[] = {[1] = EVP_md5(),
                                     [2] = EVP_sha1(),
                                     [8] = EVP_sha256(),
                                     [9] = EVP_sha384(),
                                     [10] = EVP_sha512()};
    const EVP_MD *md = s->digest <= 10 ? digests[s->digest] : NULL;
    if (!md)
        return refuse("Unsupported digest algorithm", err);
    struct buf seed = compute_buf();
    buf_put(&seed, s->salt, s->mode ? SALT_BYTES : 0);
    buf_put(&seed, row_data(r, 1), row_len(r, 1));
    size_t total =
        s->mode == 3 && coded_count(s->count) > seed.len ? coded_count(s->count) : seed.len;
    size_t size = (size_t)EVP_MD_get_size(md);
    uint8_t sums[KEY_BYTES_MAX + EVP_MAX_MD_SIZE] = {0};
    int rc = 0;
    for (size_t i = 0; !rc && i * size < KEY_BYTES_MAX; i++)
        rc = digest_repeated(md, i, seed.data, seed.len, total, sums + i * size, err);
    memcpy(key, sums, KEY_BYTES_MAX);
    buf_done(&seed);
    return rc;
}

/* Encrypts or decrypts `data` in place with the OpenPGP cipher `number`. */
static int run_cipher(uint8_t number, const uint8_t *key, bool enciphers, uint8_t *data, size_t len,
                      struct err *err)
{
    static const uint8_t iv[16];
    if (!cipher_of(number))
        return refuse("Unsupported cipher algorithm", err);
    EVP_CIPHER_CTX *ctx = EVP_CIPHER_CTX_new();
    bool fine = ctx && EVP_CipherInit_ex(ctx, cipher_of(number), NULL, key, iv, enciphers);
    int rc = 0;
    for (size_t at = 0; fine && !rc && at < len; at += CHUNK_BYTES) {
        int n = len - at < CHUNK_BYTES ? (int)(len - at) : CHUNK_BYTES;
        fine = EVP_CipherUpdate(ctx, data + at, &n, data + at, n);
        rc = compute_check(COMPUTE_BYTES(8 * n), err);
    }
    EVP_CIPHER_CTX_free(ctx);
    return rc || fine ? rc : refuse("OpenSSL refused the operation", err);
}

/* ---- options: name=value, ... ---------------------------------------------------------------- */

struct options {
    uint8_t cipher, compression, level;
    bool utf8;
    struct stretching stretching;
};

static bool find_cipher_named(const char *name, uint8_t *out)
{
    static const char *const ciphers[] = {[CIPHER_3DES] = "3des",
                                          [CIPHER_AES128] = "aes128",
                                          [CIPHER_AES192] = "aes192",
                                          [CIPHER_AES256] = "aes256"};
    for (size_t i = 0; i < sizeof ciphers / sizeof *ciphers; i++)
        if (ciphers[i] && !strcmp(ciphers[i], strcmp(name, "aes") ? name : "aes128")) {
            *out = (uint8_t)i;
            return true;
        }
    return false;
}

static int set_option(struct options *o, const char *name, const char *value, struct err *err)
{
    int64_t n = -1;
    struct err no_number;
    if (scalar_int_in(value, strlen(value), 0, INT32_MAX, "integer", &n, &no_number))
        n = -1;

    if (!strcmp(name, "cipher-algo") && find_cipher_named(value, &o->cipher))
        return 0;
    if (!strcmp(name, "compress-algo") && n >= 0 && n <= 2)
        o->compression = (uint8_t)n;
    else if (!strcmp(name, "compress-level") && n >= 0 && n <= 9)
        o->level = (uint8_t)n;
    else if (!strcmp(name, "s2k-mode") && (n == 0 || n == 1 || n == 3))
        o->stretching.mode = (uint8_t)n;
    else if (!strcmp(name, "s2k-digest-algo") && (!strcmp(value, "md5") || !strcmp(value, "sha1")))
        o->stretching.digest = *value == 'm' ? 1 : DIGEST_SHA1;
    else if (!strcmp(name, "s2k-count") && n >= 1024 && (size_t)n <= coded_count(UINT8_MAX))
        for (o->stretching.count = 0; coded_count(o->stretching.count) < (size_t)n;)
            o->stretching.count++;
    else if (!strcmp(name, "unicode-mode") && n >= 0)
        o->utf8 = n;
    else if (n || !strstr(" disable-mdc sess-key convert-crlf ", name))
        return err_set(err, ERR_FEATURE_NOT_SUPPORTED, "PGP option %s=%s is not supported", name,
                       value);
    return 0;
}

static int read_options(struct kern_row *r, struct options *o, struct err *err)
{
    *o = (struct options){.cipher = CIPHER_AES128, .level = 6, .stretching = {3, DIGEST_SHA1}};
    o->stretching.count = 96; /* This code stands for 65536 bytes. */
    const char *given = kern_row_options(r, 2, err);
    if (!given)
        return err->code;
    text_lower((const uint8_t *)given, strlen(given), r->text);
    char *rest, *all = arena_strdup(r->arena, buf_text(r->text));
    buf_reset(r->text);
    for (char *name = strtok_r(all, "=, \t\n", &rest); name;
         name = strtok_r(NULL, "=, \t\n", &rest)) {
        const char *value = strtok_r(NULL, "=, \t\n", &rest);
        int rc =
            value ? set_option(o, name, value, err) : refuse("Illegal argument to function", err);
        if (rc || (rc = compute_check(5, err)))
            return rc;
    }
    return 0;
}

/* ---- packets --------------------------------------------------------------------------------- */

static void put_head(struct buf *out, uint8_t tag, size_t len)
{
    buf_put_u8(out, 0xc0 | tag);
    buf_put_u8(out, len < 192 ? (uint8_t)len : UINT8_MAX);
    if (len >= 192)
        buf_put_be32(out, (uint32_t)len);
}

/* Reads a new-format packet length. Sets *more if it is a partial body length, meaning that another
 * chunk follows. */
static size_t take_length(struct buf_reader *r, bool *more)
{
    size_t first = buf_take_u8(r);
    *more = first >= 224 && first < 255;
    return first < 192   ? first
           : first < 224 ? (first - 192) * 256 + buf_take_u8(r) + 192
           : first < 255 ? (size_t)1 << (first & 31)
                         : buf_take_be32(r);
}

/* Reads one packet and concatenates its chunks in `body`. Returns the packet's tag, or 0 if the
 * input is not a valid packet. */
static uint8_t take_packet(struct buf_reader *r, struct buf *body)
{
    uint8_t head = buf_take_u8(r), size = head & 3;
    bool is_new = head & 0x40, more = false;
    buf_reset(body);
    do {
        size_t len = is_new      ? take_length(r, &more)
                     : size == 0 ? buf_take_u8(r)
                     : size == 1 ? buf_take_be16(r)
                     : size == 2 ? buf_take_be32(r)
                                 : buf_reader_left(r);
        const uint8_t *p = buf_take(r, len);
        buf_put(body, p, p ? len : 0);
    } while (more && !r->bad && !compute_over(1));
    return r->bad || !(head & 0x80) ? 0 : is_new ? head & 0x3f : head >> 2 & 15;
}

/* Compresses (level >= 0) or decompresses (level < 0) the data and appends the result to `out`.
 * Method 1 is raw deflate, and method 2 is the zlib format. */
static int run_zlib(struct kern_row *r, uint8_t method, int level, const uint8_t *data, size_t len,
                    struct buf *out, struct err *err)
{
    /* Limits both input and output per step, because the compression ratio can reach 1000 to 1. */
    enum { STEP_BYTES = 4096 };
    z_stream z = {.next_in = (uint8_t *)data};
    int bits = method == 1 ? -MAX_WBITS : MAX_WBITS, rc = 0;
    int state = level >= 0 ? deflateInit2(&z, level, Z_DEFLATED, bits, 8, Z_DEFAULT_STRATEGY)
                           : inflateInit2(&z, bits);
    while (state == Z_OK && !(rc = type_check_room(r->arena, out->len, err))) {
        size_t left = len - z.total_in;
        z.avail_in = left < STEP_BYTES ? (uInt)left : STEP_BYTES;
        z.next_out = buf_extend(out, z.avail_out = STEP_BYTES);
        state = level >= 0 ? deflate(&z, left > STEP_BYTES ? Z_NO_FLUSH : Z_FINISH)
                           : inflate(&z, Z_NO_FLUSH);
        out->len -= z.avail_out;
        compute_tick(200);
    }
    (void)(level >= 0 ? deflateEnd(&z) : inflateEnd(&z));
    return rc || state == Z_STREAM_END ? rc : refuse_data(err);
}

static int put_data(struct kern_row *r, const struct options *o, struct buf *out, struct err *err)
{
    bool compresses = o->compression && o->level;
    struct buf plain = compute_buf(), packed = compute_buf(), *to = compresses ? &plain : out;
    put_head(to, TAG_DATA, 6 + (size_t)row_len(r, 0));
    buf_put_u8(to, r->call->info->args[0] == TYPE_BYTEA ? 'b' : o->utf8 ? 'u' : 't');
    buf_put(to, "\0\0\0\0", 5); /* An empty file name and a zero timestamp. */
    buf_put(to, row_data(r, 0), row_len(r, 0));
    int rc = 0;
    if (compresses) {
        buf_put_u8(&packed, o->compression);
        rc = run_zlib(r, o->compression, o->level, plain.data, plain.len, &packed, err);
        put_head(out, TAG_COMPRESSED, packed.len);
        buf_put(out, packed.data, packed.len);
    }
    buf_done(&plain);
    buf_done(&packed);
    return rc;
}

static int encrypt_body(struct kern_row *r, const struct options *o, struct buf *out,
                        struct err *err)
{
    size_t block = block_bytes(o->cipher);
    uint8_t key[KEY_BYTES_MAX], noise[16], sum[SUM_BYTES];
    if (kern_row_random(r, noise, sizeof noise, err) || derive_key(r, &o->stretching, key, err))
        return err->code;
    buf_put(out, noise, block);
    buf_put(out, noise + block - 2, 2);
    if (put_data(r, o, out, err))
        return err->code;
    put_head(out, TAG_SUM, SUM_BYTES);
    if (digest_repeated(EVP_sha1(), 0, out->data, out->len, out->len, sum, err))
        return err->code;
    buf_put(out, sum, sizeof sum);
    return run_cipher(o->cipher, key, true, out->data, out->len, err);
}

ROW_KERNEL(pgp_sym_encrypt)
{
    struct options o;
    struct stretching *s = &o.stretching;
    if (!row_len(r, 1))
        return refuse("Illegal argument to function", err);
    if (read_options(r, &o, err) || kern_row_random(r, s->salt, SALT_BYTES, err) ||
        type_check_room(r->arena, 2 * (size_t)row_len(r, 0), err))
        return err->code;
    struct buf encrypted = compute_buf();
    int rc = encrypt_body(r, &o, &encrypted, err);
    const uint8_t head[] = {4, o.cipher, s->mode, s->digest};
    put_head(r->text, TAG_KEY, sizeof head + (s->mode ? SALT_BYTES : 0) + (s->mode == 3));
    buf_put(r->text, head, sizeof head);
    buf_put(r->text, s->salt, s->mode ? SALT_BYTES : 0);
    buf_put(r->text, &s->count, s->mode == 3);
    put_head(r->text, TAG_ENCRYPTED, 1 + encrypted.len);
    buf_put_u8(r->text, 1);
    buf_put(r->text, encrypted.data, encrypted.len);
    buf_done(&encrypted);
    return rc ? rc : give_text(r);
}

static int read_key(struct kern_row *r, struct buf *packet, uint8_t *cipher, uint8_t *key,
                    struct err *err)
{
    struct buf_reader in = buf_reader_of(packet->data, packet->len);
    struct stretching s = {0};
    uint8_t version = buf_take_u8(&in);
    *cipher = buf_take_u8(&in);
    s.mode = buf_take_u8(&in);
    s.digest = buf_take_u8(&in);
    for (size_t i = 0; s.mode && i < SALT_BYTES; i++)
        s.salt[i] = buf_take_u8(&in);
    s.count = s.mode == 3 ? buf_take_u8(&in) : 0;
    size_t left = buf_reader_left(&in);
    if (in.bad || version != 4 || left > KEY_BYTES_MAX + 1)
        return refuse_data(err);
    uint8_t *inner = packet->data + packet->len - left;
    int rc = derive_key(r, &s, key, err);
    if (rc || !left || (rc = run_cipher(*cipher, key, false, inner, left, err)))
        return rc;
    *cipher = inner[0];
    memcpy(key, inner + 1, left - 1);
    return cipher_of(*cipher) ? 0 : refuse_data(err);
}

/* Decrypts the message and leaves the body of its literal data packet in r->text. The plaintext is
 * not parsed until its SHA-1 checksum has been verified. */
static int decrypt_message(struct kern_row *r, struct buf *work, struct err *err)
{
    struct buf_reader in = buf_reader_of(row_data(r, 0), row_len(r, 0));
    uint8_t cipher = 0, key[KEY_BYTES_MAX], sum[SUM_BYTES];
    if (take_packet(&in, work) != TAG_KEY)
        return refuse_data(err);
    if (read_key(r, work, &cipher, key, err))
        return err->code;
    size_t noise = block_bytes(cipher) + 2;
    if (take_packet(&in, work) != TAG_ENCRYPTED || work->len < 1 + noise + 2 + SUM_BYTES)
        return refuse_data(err);
    size_t summed = work->len - 1 - SUM_BYTES;
    if (run_cipher(cipher, key, false, work->data + 1, work->len - 1, err) ||
        digest_repeated(EVP_sha1(), 0, work->data + 1, summed, summed, sum, err))
        return err->code;
    if (CRYPTO_memcmp(sum, work->data + 1 + summed, SUM_BYTES) != 0)
        return refuse_data(err);
    in = buf_reader_of(work->data + 1 + noise, summed - noise - 2);
    uint8_t tag = take_packet(&in, r->text);
    if (tag == TAG_COMPRESSED && r->text->len) {
        buf_reset(work);
        if (run_zlib(r, r->text->data[0], -1, r->text->data + 1, r->text->len - 1, work, err))
            return err->code;
        in = buf_reader_of(work->data, work->len);
        tag = take_packet(&in, r->text);
    }
    return tag == TAG_DATA ? 0 : refuse_data(err);
}

ROW_KERNEL(pgp_sym_decrypt)
{
    struct options o;
    struct buf work = compute_buf();
    if (read_options(r, &o, err) || type_check_room(r->arena, row_len(r, 0), err))
        return err->code;
    int rc = decrypt_message(r, &work, err);
    buf_done(&work);
    if (rc)
        return rc;
    struct buf_reader data = buf_reader_of(r->text->data, r->text->len);
    uint8_t kind = buf_take_u8(&data);
    if (!buf_take(&data, buf_take_u8(&data) + (size_t)4))
        return refuse_data(err);
    if (r->call->result_type == TYPE_TEXT)
        rc = kind == 't' || kind == 'u' ? text_check(data.at, buf_reader_left(&data), err)
                                        : refuse("Not text data", err);
    return rc ? rc : give_bytes(r, data.at, buf_reader_left(&data));
}

/* ---- ASCII armor: base64 between a header and a footer line, with a CRC-24 ---- */

enum { ENCODE = 1946, DECODE = 1947 };

static void armor_crc(const struct bytes_view *v, struct buf *out)
{
    uint32_t crc = 0xb704ce;
    uint8_t bytes[4];
    for (size_t i = 0; i < v->len && !compute_byte(i); i++) {
        crc ^= (uint32_t)view_data(v)[i] << 16;
        for (int bit = 0; bit < 8; bit++)
            crc = crc << 1 ^ (crc & 0x800000 ? 0x1864cfb : 0);
    }
    store_be32(bytes, crc << 8);
    base64_put(out, bytes, 3);
}

ROW_KERNEL(pg_armor)
{
    struct datum text, args[] = {r->arg[0], datum_bytes("base64", 6)};
    int rc = kern_row_call(r, ENCODE, args, &text, err);
    if (rc)
        return rc;
    buf_put_text(r->text, "-----BEGIN PGP MESSAGE-----\n\n");
    buf_put(r->text, view_data(&text.u.bytes), text.u.bytes.len);
    buf_put(r->text, "\n", r->text->data[r->text->len - 1] != '\n');
    buf_put_text(r->text, "=");
    armor_crc(&r->arg[0].u.bytes, r->text);
    buf_put_text(r->text, "\n-----END PGP MESSAGE-----\n");
    return give_text(r);
}

ROW_KERNEL(pg_dearmor)
{
    const uint8_t *stop = row_data(r, 0) + row_len(r, 0);
    const uint8_t *line = kern_find(row_data(r, 0), stop, "-----BEGIN ", 11);
    /* Skip the armor headers, which end at an empty line. */
    while (line && line < stop && *line != '\n' && *line != '\r' && !compute_over(1))
        line = (line = kern_find(line, stop, "\n", 1)) ? line + 1 : NULL;
    const uint8_t *end = line ? kern_find(line, stop, "\n-----END ", 10) : NULL;
    const uint8_t *given = end ? memrchr(line, '=', (size_t)(end - line)) : NULL;
    struct datum args[] = {datum_bytes(line, given ? (uint32_t)(given - line) : 0),
                           datum_bytes("base64", 6)};
    struct buf sum = {0};
    if (!given || kern_row_call(r, DECODE, args, &r->out, err))
        return refuse("Corrupt ascii-armor", err);
    armor_crc(&r->out.u.bytes, &sum);
    bool is_intact = memcmp(given + 1, sum.data, sum.len) == 0;
    buf_done(&sum);
    return is_intact ? 0 : refuse("Corrupt ascii-armor", err);
}
