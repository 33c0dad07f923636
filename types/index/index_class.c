#include "types/index/index_class.h"

#include <string.h>

#include "types/type/array.h"
#include "types/type/range.h"

static const struct index_method_info methods[] = {
    /*                          unique order several include exclude */
    {INDEX_BTREE, 330, "btree", true, true, true, true, true},
    {INDEX_HASH, 331, "hash", false, false, false, false, true},
    {INDEX_GIST, 332, "gist", false, false, true, true, true},
    {INDEX_GIN, 333, "gin", false, false, true, false, false},
    {INDEX_BRIN, 335, "brin", false, false, true, false, false},
    {INDEX_SPGIST, 334, "spgist", false, false, false, true, true},
};

/* Their OIDs are stored. */
static const struct item_class classes[] = {
    {10017, 3550, "inet_ops", INDEX_GIST, TYPE_INET, false, NULL, &item_way_inet},
    {10018, 3794, "inet_ops", INDEX_SPGIST, TYPE_INET, true, NULL, &item_way_inet},
    {10064, 2745, "array_ops", INDEX_GIN, TYPE_ANYARRAY, true, NULL, &item_way_array},
    {10072, 3655, "tsvector_ops", INDEX_GIST, TYPE_TSVECTOR, true, NULL, &item_way_tsvector},
    {10073, 3659, "tsvector_ops", INDEX_GIN, TYPE_TSVECTOR, true, NULL, &item_way_tsvector},
    {10078, 3919, "range_ops", INDEX_GIST, TYPE_ANYRANGE, true, NULL, &item_way_range},
    {10079, 3474, "range_ops", INDEX_SPGIST, TYPE_ANYRANGE, true, NULL, &item_way_range},
    {10082, 6158, "multirange_ops", INDEX_GIST, TYPE_ANYMULTIRANGE, true, NULL, &item_way_range},
    {10090, 4036, "jsonb_ops", INDEX_GIN, TYPE_JSONB, true, NULL, &item_way_jsonb},
    {10091, 4037, "jsonb_path_ops", INDEX_GIN, TYPE_JSONB, false, NULL, &item_way_jsonb_path},
};

enum {
    N_METHODS = sizeof methods / sizeof *methods,
    N_CLASSES = sizeof classes / sizeof *classes,
};

const struct index_method_info *index_method_table(uint32_t *count)
{
    *count = N_METHODS;
    return methods;
}

const struct index_method_info *index_method_info(uint32_t oid)
{
    for (uint32_t i = 0; i < N_METHODS; i++)
        if (methods[i].oid == oid)
            return &methods[i];
    return NULL;
}

const struct index_method_info *index_method_named(const char *name)
{
    for (uint32_t i = 0; i < N_METHODS; i++)
        if (strcmp(methods[i].name, name) == 0)
            return &methods[i];
    return NULL;
}

const struct item_class *item_class_table(uint32_t *count)
{
    *count = N_CLASSES;
    return classes;
}

const struct item_class *item_class_by_oid(uint32_t oid)
{
    for (uint32_t i = 0; i < N_CLASSES; i++)
        if (classes[i].oid == oid)
            return &classes[i];
    return NULL;
}

bool item_class_accepts(const struct item_class *class, uint32_t type)
{
    if (class->type == TYPE_ANYARRAY) {
        const struct type_info *elem = type_info(array_element_type(type));
        return elem && (elem->flags & TYPE_ORDERED);
    }
    const struct range_type *range = range_type_of(type);
    if (class->type == TYPE_ANYRANGE || class->type == TYPE_ANYMULTIRANGE)
        return range && type == (class->type == TYPE_ANYRANGE ? range->range : range->multirange);
    return class->type == type || (class->type == TYPE_TEXT && type == TYPE_VARCHAR) ||
           (class->type == TYPE_INET && type == TYPE_CIDR);
}

const struct item_class *item_class_default(uint32_t method, uint32_t type)
{
    for (uint32_t i = 0; i < N_CLASSES; i++)
        if (classes[i].method == method && classes[i].is_default &&
            item_class_accepts(&classes[i], type))
            return &classes[i];
    return NULL;
}

const struct item_way *item_way_of(uint32_t class_oid)
{
    const struct item_class *class = item_class_by_oid(class_oid);
    return class ? class->way : &item_way_scalar;
}
