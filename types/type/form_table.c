/* form_table.c: which module serves which type. */
#include "types/type/array.h"
#include "types/type/form.h"
#include "types/type/inet.h"
#include "types/type/macaddr.h"
#include "types/type/range.h"

const struct type_form *type_form(uint32_t type)
{
    switch (type) {
    case TYPE_INET:
    case TYPE_CIDR:
        return &inet_form;
    case TYPE_MACADDR:
    case TYPE_MACADDR8:
        return &macaddr_form;
#define RANGE(range, multirange, subtype)                                                          \
    case range:                                                                                    \
        return &range_form;                                                                        \
    case multirange:                                                                               \
        return &multirange_form;
#include "types/type/range.def"
#undef RANGE
    default:
        return NULL;
    }
}

bool type_is_recent(uint32_t type)
{
    uint32_t base = array_element_type(type) ? array_element_type(type) : type;
    return type_form(base) || base == TYPE_REGCONFIG || base == TYPE_REGDICTIONARY;
}
