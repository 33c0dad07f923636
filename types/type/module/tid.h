/* tid.h: the address of a row.
 *
 * Rows have no place here but their key, so a ctid is TID_FIRST and the bytes of that key, however
 * many, and is ordered as they are. Six bytes are written as PostgreSQL writes them,
 * "(block,offset)"; all others as "(x" hexadecimal digits ")".
 */
#ifndef CAIRN_TYPES_TYPE_MODULE_TID_H
#define CAIRN_TYPES_TYPE_MODULE_TID_H

#include "types/type/type_module.h"

/* (0,1). With all rows in the first block, who reads a table by ranges of blocks gets each once. */
#define TID_FIRST "\0\0\0\0\0\1"

#endif
