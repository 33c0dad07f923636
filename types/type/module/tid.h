/* tid.h: the tid type, which identifies a row.
 *
 * A row has no physical address other than its key, so a ctid is TID_FIRST followed by the key
 * bytes. It has variable length and sorts in byte order. A six-byte value is printed as
 * "(block,offset)", as in PostgreSQL. Any other value is printed as "(x", hexadecimal digits and
 * ")".
 *
 * A ctid also has a decimal form, for clients that insist on two numbers. Its offset is 100000,
 * followed by three digits for each byte of the key. These texts sort like their values.
 */
#ifndef CAIRN_TYPES_TYPE_MODULE_TID_H
#define CAIRN_TYPES_TYPE_MODULE_TID_H

#include "types/type/type_module.h"

/* The prefix of every ctid, equal to (0,1). All rows appear to be in block 0, so a client that
 * reads a table by block ranges gets each row exactly once. */
#define TID_FIRST "\0\0\0\0\0\1"

/* Turns the text of a ctid into its decimal form. Returns any other text unchanged. */
struct datum tid_text_to_decimal(const struct datum *text, struct arena *arena);

#endif
