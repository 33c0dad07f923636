/* bit.h: the bit and bit varying types. A value is stored as follows:
 *
 *     +--------+----------------------------------+
 *     | unused | bits, most significant bit first |
 *     +--------+----------------------------------+
 *
 * The first byte is the number of unused bits in the last byte. Unused bits are always 0.
 */
#ifndef CAIRN_TYPES_TYPE_BIT_H
#define CAIRN_TYPES_TYPE_BIT_H

#include "types/type/type_module.h"

enum { BITS_MAX = INT32_MAX - 7, BITS_TYPMOD_MAX = 83886080 };

struct bits {
    const uint8_t *bytes;
    size_t n;
};

struct bits bits_of(const struct bytes_view *v);
static inline bool bits_at(struct bits b, size_t i)
{
    return b.bytes[i / 8] >> (7 - i % 8) & 1;
}

/* Allocates a bit string of n zero bits in the arena. The caller sets the bits and then calls
 * bits_value. On failure, sets `err` and returns NULL. */
uint8_t *bits_begin(size_t n, struct arena *arena, struct err *err);
/* ORs n bits of `from`, starting at bit `first`, into `bytes` at bit position `to`. */
void bits_move(uint8_t *bytes, size_t to, struct bits from, size_t first, size_t n);
/* Returns the datum for n bits allocated by bits_begin, clearing any bits set after the last one.
 */
struct datum bits_value(uint8_t *bytes, size_t n);

extern const struct type_module bit_form;

#endif
