/* plain_in.h: values as programs write them, from text straight into a stored column.
 *
 * Nearly every value of a load is an integer, a decimal, a date, a time stamp or a short ASCII text
 * in its one plain spelling. These are read here in a tenth of the time that type_in and type_store
 * take. Whatever else there is, every error too, is left to them.
 *
 * Invariant: where plain_in takes a text, type_in and type_store make the same value of it under
 * any settings.
 */
#ifndef CAIRN_TYPES_TYPE_PLAIN_IN_H
#define CAIRN_TYPES_TYPE_PLAIN_IN_H

#include "base/column.h"

/* Into a row of v, which is FLAT, of the type's storage form, and has no null in that row. False:
 * nothing was done. */
bool plain_in(uint32_t oid, int32_t typmod, const char *text, size_t len, struct vec *v,
              uint32_t row, struct arena *arena);

#endif
