/* plain_in.h: a fast path that parses values in canonical format directly into a stored column.
 *
 * Nearly every value in a bulk load is an integer, a decimal, a date, a timestamp or a short ASCII
 * text in its canonical format. This module parses those in a tenth of the time that type_in and
 * type_store take. It leaves all other input, including every error, to those functions.
 *
 * Invariant: for any text that plain_in accepts, type_in and type_store produce the same value
 * under all settings.
 */
#ifndef CAIRN_TYPES_TYPE_PLAIN_IN_H
#define CAIRN_TYPES_TYPE_PLAIN_IN_H

#include "base/column.h"

/* Parses `text` into row `row` of `v`. The vector must be flat, use the type's storage
 * representation, and not be NULL in that row. Returns false, with nothing changed, if the caller
 * must use type_in instead. */
bool plain_in(uint32_t oid, int32_t typmod, const char *text, size_t len, struct vec *v,
              uint32_t row, struct arena *arena);

#endif
