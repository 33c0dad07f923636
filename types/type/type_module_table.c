/* type_module_table.c: maps each type to the module that implements it. */
#include "types/type/array.h"
#include "types/type/bit.h"
#include "types/type/collator.h"
#include "types/type/type_module.h"
#include "types/type/user_type.h"

#define TYPE_MODULE(type, module) extern const struct type_module module;
#include "types/builtin/type_module.def"
#undef TYPE_MODULE

const struct type_modifier *type_module_modifier(uint32_t type)
{
    uint32_t element = array_element_type(type);
    const struct type_module *module = type_module(element ? element : type);
    return module ? module->modifier : NULL;
}

bool type_is_folded_text(uint32_t type)
{
    const struct type_module *module = type_module(type);
    return module && module->is_folded_text;
}

uint32_t type_key_assignment(uint32_t type)
{
    const struct type_module *module = type_module(type);
    return module ? module->key_assignment : 0;
}

int type_refuse_subscripts(uint32_t type, struct err *err)
{
    return err_set(err, ERR_FEATURE_NOT_SUPPORTED, "%s allows only one subscript",
                   type_info(type)->name);
}

const struct type_module *type_module(uint32_t type)
{
    switch (type) {
    case TYPE_INET:
    case TYPE_CIDR:
        return &inet_form;
    case TYPE_MACADDR:
    case TYPE_MACADDR8:
        return &macaddr_form;
    case TYPE_TSVECTOR:
        return &tsvector_form;
    case TYPE_TSQUERY:
        return &tsquery_form;
    case TYPE_REGCONFIG:
    case TYPE_REGDICTIONARY:
        return &language_form;
    case TYPE_PG_SNAPSHOT:
    case TYPE_TXID_SNAPSHOT:
        return &snapshot_form;
    case TYPE_TID:
        return &tid_form;
    case TYPE_JSONPATH:
        return &jsonpath_form;
    case TYPE_BIT:
    case TYPE_VARBIT:
        return &bit_form;
    case TYPE_MONEY:
        return &money_form;
    case TYPE_POINT:
    case TYPE_LSEG:
    case TYPE_LINE:
    case TYPE_BOX:
    case TYPE_PATH:
    case TYPE_POLYGON:
    case TYPE_CIRCLE:
        return &shape_form;
    case TYPE_COLLATED:
        return &collated_form;
    case TYPE_XML:
        return &xml_form;
#define TYPE_MODULE(type, module)                                                                  \
    case type:                                                                                     \
        return &module;
#include "types/builtin/type_module.def"
#undef TYPE_MODULE
#define RANGE(range, multirange, subtype)                                                          \
    case range:                                                                                    \
        return &range_form;                                                                        \
    case multirange:                                                                               \
        return &multirange_form;
#include "types/type/range.def"
#undef RANGE
    default:
        return !type_is_user_range(type) ? NULL
               : type & USER_TYPE_ENUM   ? &multirange_form
                                         : &range_form;
    }
}
