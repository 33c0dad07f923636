/* tid.h: the tid type, which identifies a row.
 *
 * A row has no physical address other than its key, so a ctid is TID_FIRST followed by the key
 * bytes. It has variable length and sorts in byte order. A six-byte value is printed as
 * "(block,offset)", as in PostgreSQL. Any other value is printed as "(x", hexadecimal digits and
 * ")".
 */
#ifndef CAIRN_TYPES_TYPE_MODULE_TID_H
#define CAIRN_TYPES_TYPE_MODULE_TID_H

#include "types/type/type_module.h"

/* The prefix of every ctid, equal to (0,1). All rows appear to be in block 0, so a client that
 * reads a table by block ranges gets each row exactly once. */
#define TID_FIRST "\0\0\0\0\0\1"

#endif
