/* order.c: the order of shapes, in which nearby shapes tend to be adjacent.
 *
 *     key := u8 0 if the shape is empty and 1 if not, be64 position, be32 SRID, u8 has Z, u8 has M,
 *            u8 kind, the body of the stored shape
 *
 * The position is that of the center of the bounds on a Hilbert curve. Keys are stored in indexes,
 * so they use no function of libm, whose results could differ between machines.
 */
#include <math.h>

#include "base/hash.h"
#include "extensions/postgis/format/type.h"

enum { KEY_PREFIX_BYTES = 9, SRID_WORLD_MERCATOR = 3395 };

/* The curve runs over the bits of a float. If the system's extent is known, `span` is a power of
 * two that covers it. The center then becomes a number from 1 to 2, where floats are evenly spaced.
 */
static uint32_t center_bits(double min, double max, double span)
{
    float center = (float)(span ? 1.5 + (min + max) / 2 / span : (min + max) / 2);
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

/* Returns the header. A corrupt value sorts with the empty shapes. */
static struct geom_header find_prefix(const struct bytes_view *value, uint8_t out[KEY_PREFIX_BYTES])
{
    struct geom_header h = {0};
    struct err ignored;
    if (geom_peek(value, &h, &ignored))
        h = (struct geom_header){.is_empty = true};
    out[0] = !h.is_empty;
    bool is_mercator = h.srid == SRID_WEB_MERCATOR || h.srid == SRID_WORLD_MERCATOR;
    double width = is_mercator ? 1 << 26 : h.srid == SRID_WGS84 ? 512 : 0;
    double height = is_mercator ? width : width / 2;
    store_be64(out + 1, hilbert_position(center_bits(h.bounds.y_min, h.bounds.y_max, height),
                                         center_bits(h.bounds.x_min, h.bounds.x_max, width)));
    return h;
}

void geom_append_key(const struct bytes_view *value, struct buf *out)
{
    struct geom_header h = find_prefix(value, buf_extend(out, KEY_PREFIX_BYTES));
    uint32_t skipped = h.kind ? geom_header_bytes(&h) : 0;
    buf_put_be32(out, (uint32_t)h.srid);
    buf_put_u8(out, h.has_z);
    buf_put_u8(out, h.has_m);
    buf_put_u8(out, h.kind);
    buf_put(out, view_data(value) + skipped, value->len - skipped);
}

int geom_compare(const struct bytes_view *a, const struct bytes_view *b)
{
    static const struct type_module by_key = {.key_append = geom_append_key};
    uint8_t first[KEY_PREFIX_BYTES], second[KEY_PREFIX_BYTES];
    find_prefix(a, first);
    find_prefix(b, second);
    int by_position = memcmp(first, second, sizeof first);
    if (by_position)
        return by_position;
    compute_tick(COMPUTE_BYTES(a->len));
    return view_compare(a, b) ? form_compare(&by_key, a, b) : 0;
}

ROW_KERNEL(geometry_hash)
{
    compute_tick(COMPUTE_BYTES(row_len(r, 0)));
    return give_i32(r, (int32_t)hash_bytes(row_data(r, 0), row_len(r, 0), 0));
}
