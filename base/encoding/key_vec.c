/* key_vec.c: encodes integer vectors as key parts. */
#include "base/encoding/key_vec.h"

#include "base/buf.h"

enum { MARK_VALUE = 2 };

uint32_t key_vec_width(const struct vec *v)
{
    bool is_integer = v->kind == PHYS_INT32 || v->kind == PHYS_INT64;
    return is_integer && v->form == VEC_FLAT && !v->valid ? 1u + phys_width[v->kind] : 0;
}

void key_vec_store(const struct vec *v, bool desc, const uint16_t *rows, uint32_t n, uint8_t *to,
                   size_t stride)
{
    const uint64_t flip = desc ? UINT64_MAX >> 1 : UINT64_C(1) << 63;
    for (uint32_t i = 0; i < n; i++, to += stride) {
        uint32_t row = rows ? rows[i] : i;
        to[0] = MARK_VALUE;
        if (v->kind == PHYS_INT64)
            store_be64(to + 1, ((const uint64_t *)v->data)[row] ^ flip);
        else
            store_be32(to + 1, ((const uint32_t *)v->data)[row] ^ (uint32_t)(flip >> 32));
    }
}
