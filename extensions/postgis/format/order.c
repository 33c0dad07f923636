/* order.c: the order of shapes, in which nearby shapes tend to be adjacent.
 *
 *     key := u8 0 if the shape is empty and 1 if not, be64 position, the stored shape
 *
 * The position is that of the center of the bounds on a Hilbert curve. Keys are stored in indexes,
 * so they use no function of libm whose result could differ between machines.
 */
#include <math.h>

#include "base/hash.h"
#include "extensions/postgis/format/type.h"

enum { KEY_PREFIX_BYTES = 9 };

static uint32_t center_bits(double min, double max)
{
    float center = (float)((min + max) / 2);
    uint32_t bits;
    memcpy(&bits, &center, sizeof bits);
    return isnan(center) ? UINT32_MAX : bits;
}

static uint64_t hilbert_position(uint32_t x, uint32_t y)
{
    uint64_t position = 0;
    for (int level = 31; level >= 0; level--) {
        uint32_t right = x >> level & 1, up = y >> level & 1;
        position = position << 2 | (3 * right ^ up);
        uint32_t mirror = -(right & ~up), exchange = (x ^ y) & (up - 1);
        x ^= mirror ^ exchange;
        y ^= mirror ^ exchange;
    }
    return position;
}

static void find_prefix(const struct bytes_view *value, uint8_t out[KEY_PREFIX_BYTES])
{
    struct geom_header h = {0};
    struct err ignored;
    out[0] = !geom_peek(value, &h, &ignored) && !h.is_empty;
    store_be64(out + 1, hilbert_position(center_bits(h.bounds.y_min, h.bounds.y_max),
                                         center_bits(h.bounds.x_min, h.bounds.x_max)));
}

void geom_append_key(const struct bytes_view *value, struct buf *out)
{
    find_prefix(value, buf_extend(out, KEY_PREFIX_BYTES));
    buf_put(out, view_data(value), value->len);
}

int geom_compare(const struct bytes_view *a, const struct bytes_view *b)
{
    uint8_t first[KEY_PREFIX_BYTES], second[KEY_PREFIX_BYTES];
    int by_bytes = view_compare(a, b);
    compute_tick(COMPUTE_BYTES(a->len < b->len ? a->len : b->len));
    if (!by_bytes)
        return 0;
    find_prefix(a, first);
    find_prefix(b, second);
    int by_position = memcmp(first, second, sizeof first);
    return by_position ? by_position : by_bytes;
}

ROW_KERNEL(geometry_hash)
{
    compute_tick(COMPUTE_BYTES(row_len(r, 0)));
    return give_i32(r, (int32_t)hash_bytes(row_data(r, 0), row_len(r, 0), 0));
}
