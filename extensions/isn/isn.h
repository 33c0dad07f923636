/* isn.h: the product numbers of the extension isn.
 *
 * All eight types store the same 64-bit integer as PostgreSQL does. It is twice the EAN-13 number,
 * whose check digit is always correct, plus 1 if the number is marked as invalid. Values of
 * different types therefore compare and hash as integers.
 */
#ifndef CAIRN_EXTENSIONS_ISN_ISN_H
#define CAIRN_EXTENSIONS_ISN_ISN_H

#include "types/type/type_module.h"

enum {
    TYPE_EAN13 = 7001,
    TYPE_ISBN13 = 7003,
    TYPE_ISMN13 = 7005,
    TYPE_ISSN13 = 7007,
    TYPE_ISBN = 7009,
    TYPE_ISMN = 7011,
    TYPE_ISSN = 7013,
    TYPE_UPC = 7015,
};

enum { ISN_INVALID = 1 };
#define ISN_WEAK_SETTING "isn.weak"

/* The numbering standards. Every number is an EAN13, and its first digits can make it one more. */
enum isn_kind { ISN_EAN13, ISN_ISBN, ISN_ISMN, ISN_ISSN, ISN_UPC };

static inline uint64_t isn_number(const struct datum *value)
{
    return (uint64_t)value->u.i64 / 2;
}

enum isn_kind isn_kind_of_type(uint32_t type);
enum isn_kind isn_kind_of_number(uint64_t number);
const char *isn_kind_name(enum isn_kind kind);

#endif
