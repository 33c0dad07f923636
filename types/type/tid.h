/* tid.h: the address of a row.
 *
 * Rows have no place here but their key, so a ctid is the bytes of that key, however many, and is
 * ordered as they are. Six bytes are written as PostgreSQL writes them, "(block,offset)"; all
 * others as "(x" hexadecimal digits ")".
 */
#ifndef CAIRN_TYPES_TYPE_TID_H
#define CAIRN_TYPES_TYPE_TID_H

#include "types/type/form.h"

extern const struct type_form tid_form;

#endif
