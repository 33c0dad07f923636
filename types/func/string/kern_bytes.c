/* bytea kernels: digests, encodings, bits. Digests come from OpenSSL's one-shot functions, which
 * hold no state. */
#include <openssl/evp.h>

#include "base/crypto/base64.h"
#include "types/func/kern.h"
#include "types/type/scalar/text.h"

/* ---- digests --------------------------------------------------------------------------------- */

/* In pieces, as a value may have a gigabyte. */
static int digest(const EVP_MD *md, const struct bytes_view *v, uint8_t *sum, unsigned *n,
                  struct err *err)
{
    enum { PIECE = 64 * 1024 };
    const uint8_t *p = view_data(v);
    if (v->len <= PIECE) {
        bool good = EVP_Digest(p, v->len, sum, n, md, NULL);
        return good ? 0 : err_set(err, ERR_INTERNAL_ERROR, "could not compute a digest");
    }
    EVP_MD_CTX *ctx = EVP_MD_CTX_new();
    bool good = ctx && EVP_DigestInit_ex(ctx, md, NULL);
    int rc = 0;
    for (size_t at = 0; at < v->len && good && !rc; at += PIECE) {
        good = EVP_DigestUpdate(ctx, p + at, v->len - at < PIECE ? v->len - at : PIECE);
        rc = compute_check(PIECE / 64, err);
    }
    good = good && (rc || EVP_DigestFinal_ex(ctx, sum, n));
    EVP_MD_CTX_free(ctx);
    return rc || good ? rc : err_set(err, ERR_INTERNAL_ERROR, "could not compute a digest");
}

static int digest_rows(struct func_call *call, const EVP_MD *md, bool hex, struct err *err)
{
    static const char digits[] = "0123456789abcdef";
    for (uint32_t i = 0; i < call->n; i++) {
        uint32_t row = call_row(call, i);
        const struct bytes_view *v = arg_bytes(call, 0, row);
        uint8_t sum[EVP_MAX_MD_SIZE];
        char text[2 * EVP_MAX_MD_SIZE];
        unsigned n = 0;
        int rc = digest(md, v, sum, &n, err);
        if (rc)
            return fail_row(call, i, rc);
        for (unsigned k = 0; k < n; k++) {
            text[2 * k] = digits[sum[k] >> 4];
            text[2 * k + 1] = digits[sum[k] & 15];
        }
        out_bytes(call, row, hex ? (const void *)text : sum, hex ? 2 * n : n);
    }
    return 0;
}

KERNEL(md5_text)
{
    return digest_rows(call, EVP_md5(), true, err);
}
KERNEL(md5_bytea)
{
    return digest_rows(call, EVP_md5(), true, err);
}
KERNEL(sha224_bytea)
{
    return digest_rows(call, EVP_sha224(), false, err);
}
KERNEL(sha256_bytea)
{
    return digest_rows(call, EVP_sha256(), false, err);
}
KERNEL(sha384_bytea)
{
    return digest_rows(call, EVP_sha384(), false, err);
}
KERNEL(sha512_bytea)
{
    return digest_rows(call, EVP_sha512(), false, err);
}

/* ---- encode, decode -------------------------------------------------------------------------- */

enum encoding { ENC_HEX, ENC_BASE64, ENC_ESCAPE, ENC_NONE };

static enum encoding encoding_of(const struct bytes_view *v)
{
    static const char *const names[] = {"hex", "base64", "escape"};
    for (int i = 0; i < 3; i++)
        if (strlen(names[i]) == v->len &&
            strncasecmp(names[i], (const char *)view_data(v), v->len) == 0)
            return (enum encoding)i;
    return ENC_NONE;
}

static int unknown_encoding(const struct bytes_view *v, struct err *err)
{
    return err_set(err, ERR_INVALID_PARAMETER_VALUE, "unrecognized encoding: \"%.*s\"",
                   err_shown(v->len), (const char *)view_data(v));
}

/* Lines of 76 characters, as MIME has them. */
static void base64_encode(const uint8_t *p, uint32_t len, struct buf *out)
{
    enum { LINE_BYTES = 57 };
    for (uint32_t i = 0; i < len && !compute_over(1); i += LINE_BYTES) {
        base64_put(out, p + i, len - i < LINE_BYTES ? len - i : LINE_BYTES);
        if (len - i >= LINE_BYTES)
            buf_put_u8(out, '\n');
    }
}

/* escape shows zero bytes and those above 127 in octal; unlike bytea's own form it leaves control
 * characters. */
static void escape_encode(const uint8_t *p, uint32_t len, struct buf *out)
{
    for (uint32_t i = 0; i < len; i++) {
        if (i % 1024 == 0 && compute_over(500))
            return;
        if (p[i] == 0 || p[i] >= 0x80)
            buf_put(out, (uint8_t[]){'\\', '0' + p[i] / 64, '0' + p[i] / 8 % 8, '0' + p[i] % 8}, 4);
        else if (p[i] == '\\')
            buf_put_text(out, "\\\\");
        else
            buf_put_u8(out, p[i]);
    }
}

KERNEL(binary_encode)
{
    struct buf text = compute_buf();
    for (uint32_t i = 0; i < call->n; i++) {
        uint32_t row = call_row(call, i);
        const struct bytes_view *v = arg_bytes(call, 0, row);
        buf_reset(&text);
        int rc = kern_room(call, &text, 2 * (size_t)v->len, err);
        if (rc) {
            buf_done(&text);
            return fail_row(call, i, rc);
        }
        switch (encoding_of(arg_bytes(call, 1, row))) {
        case ENC_HEX:
            bytea_out(false, view_data(v), v->len, &text);
            break;
        case ENC_BASE64:
            base64_encode(view_data(v), v->len, &text);
            break;
        case ENC_ESCAPE:
            escape_encode(view_data(v), v->len, &text);
            break;
        case ENC_NONE:
            buf_done(&text);
            return fail_row(call, i, unknown_encoding(arg_bytes(call, 1, row), err));
        }
        bool hex = encoding_of(arg_bytes(call, 1, row)) == ENC_HEX;
        out_bytes(call, row, text.data + (hex ? 2 : 0), text.len - (hex ? 2 : 0));
    }
    buf_done(&text);
    return 0;
}

static int decode_row(struct func_call *call, uint32_t row, struct buf *text, struct datum *out,
                      struct err *err)
{
    const struct bytes_view *v = arg_bytes(call, 0, row);
    switch (encoding_of(arg_bytes(call, 1, row))) {
    case ENC_HEX:
        buf_put_text(text, "\\x");
        if (compute_copy_check(buf_extend(text, v->len), view_data(v), v->len, err))
            return err->code;
        return bytea_in((const char *)text->data, text->len, call->arena, out, err);
    case ENC_ESCAPE:
        return bytea_in((const char *)view_data(v), v->len, call->arena, out, err);
    case ENC_BASE64: {
        int rc = base64_decode(view_data(v), v->len, text, err);
        out->u.bytes = view_of(text->data, (uint32_t)text->len);
        *out = compute_copy_datum(out, call->arena);
        return rc;
    }
    case ENC_NONE:
        break;
    }
    return unknown_encoding(arg_bytes(call, 1, row), err);
}

KERNEL(binary_decode)
{
    struct buf text = compute_buf();
    for (uint32_t i = 0; i < call->n; i++) {
        uint32_t row = call_row(call, i);
        struct datum d = {.kind = PHYS_BYTES, .dec_scale = -1};
        buf_reset(&text);
        int rc = decode_row(call, row, &text, &d, err);
        if (rc) {
            buf_done(&text);
            return fail_row(call, i, rc);
        }
        out_view(call, row, d.u.bytes);
    }
    buf_done(&text);
    return 0;
}

/* ---- bytes and bits -------------------------------------------------------------------------- */

static int index_error(int64_t at, int64_t max, struct err *err)
{
    return err_set(err, ERR_ARRAY_SUBSCRIPT_ERROR, "index %lld out of valid range, 0..%lld",
                   (long long)at, (long long)max);
}

KERNEL(byteaGetByte)
{
    for (uint32_t i = 0; i < call->n; i++) {
        uint32_t row = call_row(call, i);
        const struct bytes_view *v = arg_bytes(call, 0, row);
        int32_t at = arg_i32(call, 1, row);
        if (at < 0 || (uint32_t)at >= v->len)
            return fail_row(call, i, index_error(at, (int64_t)v->len - 1, err));
        out_i32(call, row, view_data(v)[at]);
    }
    return 0;
}

static uint8_t *copy_bytes(const struct func_call *call, const struct bytes_view *v,
                           struct err *err)
{
    uint8_t *copy = kern_alloc(call, v->len, err);
    return copy && compute_copy_check(copy, view_data(v), v->len, err) ? NULL : copy;
}

KERNEL(byteaSetByte)
{
    for (uint32_t i = 0; i < call->n; i++) {
        uint32_t row = call_row(call, i);
        const struct bytes_view *v = arg_bytes(call, 0, row);
        int32_t at = arg_i32(call, 1, row);
        if (at < 0 || (uint32_t)at >= v->len)
            return fail_row(call, i, index_error(at, (int64_t)v->len - 1, err));
        uint8_t *copy = copy_bytes(call, v, err);
        if (!copy)
            return fail_row(call, i, err->code);
        copy[at] = (uint8_t)arg_i32(call, 2, row);
        out_view(call, row, view_of(copy, v->len));
    }
    return 0;
}

KERNEL(byteaGetBit)
{
    for (uint32_t i = 0; i < call->n; i++) {
        uint32_t row = call_row(call, i);
        const struct bytes_view *v = arg_bytes(call, 0, row);
        int64_t at = arg_i64(call, 1, row);
        if (at < 0 || at >= (int64_t)v->len * 8)
            return fail_row(call, i, index_error(at, (int64_t)v->len * 8 - 1, err));
        out_i32(call, row, view_data(v)[at / 8] >> (at % 8) & 1);
    }
    return 0;
}

KERNEL(byteaSetBit)
{
    for (uint32_t i = 0; i < call->n; i++) {
        uint32_t row = call_row(call, i);
        const struct bytes_view *v = arg_bytes(call, 0, row);
        int64_t at = arg_i64(call, 1, row);
        int32_t bit = arg_i32(call, 2, row);
        if (at < 0 || at >= (int64_t)v->len * 8)
            return fail_row(call, i, index_error(at, (int64_t)v->len * 8 - 1, err));
        if (bit != 0 && bit != 1)
            return fail_row(call, i,
                            err_set(err, ERR_INVALID_PARAMETER_VALUE, "new bit must be 0 or 1"));
        uint8_t *copy = copy_bytes(call, v, err);
        if (!copy)
            return fail_row(call, i, err->code);
        copy[at / 8] = (uint8_t)((copy[at / 8] & ~(1 << (at % 8))) | bit << (at % 8));
        out_view(call, row, view_of(copy, v->len));
    }
    return 0;
}

KERNEL(bytea_bit_count)
{
    for (uint32_t i = 0; i < call->n; i++) {
        uint32_t row = call_row(call, i);
        const struct bytes_view *v = arg_bytes(call, 0, row);
        int64_t n = 0;
        for (uint32_t k = 0; k < v->len; k++)
            n += __builtin_popcount(view_data(v)[k]);
        out_i64(call, row, n);
    }
    return 0;
}
