/* intarray.h: the type query_int of the extension intarray, a Boolean formula such as 1 & !(2 | 3).
 *
 * The formula is stored in postfix order. Each step has five bytes. Byte 0 is '&', '|', '!' or
 * QUERY_INT_NUMBER, and bytes 1 to 4 hold the little-endian number. The format belongs to cluster
 * version 13.
 */
#ifndef CAIRN_EXTENSIONS_INTARRAY_INTARRAY_H
#define CAIRN_EXTENSIONS_INTARRAY_INTARRAY_H

#include "types/type/type_module.h"

enum { TYPE_QUERY_INT = 9201 };
enum { QUERY_INT_NUMBER = 'n', QUERY_INT_STEP_BYTES = 5 };

struct query_int_step {
    uint8_t kind;
    uint32_t operand_count;
    int32_t number;
};

static inline uint32_t query_int_count(const struct bytes_view *query)
{
    return query->len / QUERY_INT_STEP_BYTES;
}
struct query_int_step query_int_at(const struct bytes_view *query, uint32_t index);

#endif
