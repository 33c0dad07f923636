/* bit.h: bit and bit varying: strings of bits.
 *
 *     +--------+---------------------------------+
 *     | unused | bits, the first the highest one |     unused: bits of the last byte, which are 0
 *     +--------+---------------------------------+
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

/* Makes a value of n zeros in the arena, whose bits the caller sets before bits_value. NULL with
 * the error set. */
uint8_t *bits_begin(size_t n, struct arena *arena, struct err *err);
/* ORs n bits, from `first` on, into `bytes` at `to`. */
void bits_move(uint8_t *bytes, size_t to, struct bits from, size_t first, size_t n);
/* Clears what is set behind the last bit. */
struct datum bits_value(uint8_t *bytes, size_t n);

/* As type_coerce_length. */
int bits_fit(uint32_t type, int32_t typmod, bool explicit_cast, const struct datum *value,
             struct arena *arena, struct datum *out, struct err *err) MUST_CHECK;

extern const struct type_form bit_form;

#endif
