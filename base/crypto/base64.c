#include "base/crypto/base64.h"

#include <openssl/evp.h>
#include <string.h>

#include "base/runtime/compute.h"
#include "base/utf8.h"

static const char base64_digits[] =
    "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";

void base64_put(struct buf *out, const void *data, size_t len)
{
    buf_reserve(out, (len + 2) / 3 * 4 + 1);
    out->len += (size_t)EVP_EncodeBlock(out->data + out->len, data, (int)len);
}

static int refuse_symbol(const uint8_t *p, uint32_t len, struct err *err)
{
    uint32_t code;
    size_t size;
    (void)utf8_decode_checked((const char *)p, len, 0, &code, &size);
    return err_set(err, ERR_INVALID_PARAMETER_VALUE,
                   "invalid symbol \"%.*s\" found while decoding base64 sequence", (int)size, p);
}

int base64_decode(const uint8_t *p, uint32_t len, struct buf *out, struct err *err)
{
    uint32_t v = 0, have = 0, pad = 0;
    for (uint32_t i = 0; i < len; i++) {
        uint8_t c = p[i];
        int late = i % 4096 == 4095 ? compute_check(200, err) : 0;
        if (late)
            return late;
        if (c == ' ' || c == '\t' || c == '\n' || c == '\r')
            continue;
        uint32_t digit = 0;
        if (c == '=') {
            if (have < 2 || (pad && have + pad != 3))
                return err_set(err, ERR_INVALID_PARAMETER_VALUE,
                               "unexpected \"=\" while decoding base64 sequence");
            pad++;
        } else {
            const char *at = c && !pad ? strchr(base64_digits, c) : NULL;
            if (!at)
                return refuse_symbol(p + i, len - i, err);
            digit = (uint32_t)(at - base64_digits);
            have++;
        }
        v = v << 6 | digit;
        if (have + pad == 4) {
            buf_put_u8(out, (uint8_t)(v >> 16));
            if (pad < 2)
                buf_put_u8(out, (uint8_t)(v >> 8));
            if (pad < 1)
                buf_put_u8(out, (uint8_t)v);
            v = have = pad = 0;
        }
    }
    if (have + pad) {
        err_set(err, ERR_INVALID_PARAMETER_VALUE, "invalid base64 end sequence");
        return err_hint(err,
                        "Input data is missing padding, is truncated, or is otherwise corrupted.");
    }
    return 0;
}
