/* The tables of index access methods and their operator classes. */
#include "types/index/index_class.h"

#include <string.h>

#include "types/type/array.h"
#include "types/type/extension.h"
#include "types/type/module/range.h"
#include "types/type/type_module.h"

#define TRUTHS " on off true false yes no 1 0 "

static const struct index_option btree_options[] = {
    {"fillfactor", 10, 100}, {"deduplicate_items", .words = TRUTHS}, {NULL}};
static const struct index_option fill_options[] = {{"fillfactor", 10, 100}, {NULL}};
static const struct index_option gist_options[] = {
    {"fillfactor", 10, 100}, {"buffering", .words = TRUTHS "auto "}, {NULL}};
static const struct index_option gin_options[] = {
    {"fastupdate", .words = TRUTHS}, {"gin_pending_list_limit", 64, INT32_MAX}, {NULL}};
static const struct index_option brin_options[] = {
    {"pages_per_range", 1, 131072}, {"autosummarize", .words = TRUTHS}, {NULL}};

#define INDEX_METHOD(oid, handler, name, options, ...) extern const struct index_option options[];
#include "types/builtin/index_method.def"
#undef INDEX_METHOD

#define INDEX_METHOD(...) {__VA_ARGS__},
static const struct index_method_info methods[] = {
    /* The flags are can_unique, can_order, can_several, can_include and can_exclude. */
    {INDEX_BTREE, 330, "btree", btree_options, true, true, true, true, true},
    {INDEX_HASH, 331, "hash", fill_options, false, false, false, false, true},
    {INDEX_GIST, 332, "gist", gist_options, false, false, true, true, true},
    {INDEX_GIN, 333, "gin", gin_options, false, false, true, false, false},
    {INDEX_BRIN, 335, "brin", brin_options, false, false, true, false, false},
    {INDEX_SPGIST, 334, "spgist", fill_options, false, false, false, true, true},
#include "types/builtin/index_method.def"
};

#define INDEX_CLASS(oid, family, name, method, type, is_default, entries, version) entries
#define SUPPORT(support) extern const struct item_support support;
#define DISTANCE(oper)
#define SPARSE_DISTANCE(oper)
#define NO_ENTRIES
#include "types/builtin/index_class.def"
#undef INDEX_CLASS
#undef SUPPORT
#undef DISTANCE
#undef SPARSE_DISTANCE
#undef NO_ENTRIES

#define INDEX_CLASS(oid, family, name, method, type, is_default, entries, version_)                \
    {oid, family, name, method, type, is_default, entries, .version = version_},
#define SUPPORT(support) .way = &support
#define DISTANCE(oper) .distance = oper
#define SPARSE_DISTANCE(oper) .distance = oper, .is_sparse = true
#define NO_ENTRIES .way = NULL

/* The operator classes, by OID. Their OIDs are stored on disk and must not change. */
static const struct item_class classes[] = {
#include "types/builtin/index_class.def"
    {10017, 3550, "inet_ops", INDEX_GIST, TYPE_INET, false, &item_support_inet, 7},
    {10018, 3794, "inet_ops", INDEX_SPGIST, TYPE_INET, true, &item_support_inet, 7},
    {10060, 2593, "box_ops", INDEX_GIST, TYPE_BOX, true, &item_support_shape, 7},
    {10061, 1029, "point_ops", INDEX_GIST, TYPE_POINT, true, &item_support_shape, 7},
    {10062, 2594, "poly_ops", INDEX_GIST, TYPE_POLYGON, true, &item_support_shape, 7},
    {10063, 2595, "circle_ops", INDEX_GIST, TYPE_CIRCLE, true, &item_support_shape, 7},
    {10064, 2745, "array_ops", INDEX_GIN, TYPE_ANYARRAY, true, &item_support_array, 7},
    {10072, 3655, "tsvector_ops", INDEX_GIST, TYPE_TSVECTOR, true, &item_support_tsvector, 7},
    {10073, 3659, "tsvector_ops", INDEX_GIN, TYPE_TSVECTOR, true, &item_support_tsvector, 7},
    {10078, 3919, "range_ops", INDEX_GIST, TYPE_ANYRANGE, true, &item_support_range, 7},
    {10079, 3474, "range_ops", INDEX_SPGIST, TYPE_ANYRANGE, true, &item_support_range, 7},
    {10082, 6158, "multirange_ops", INDEX_GIST, TYPE_ANYMULTIRANGE, true, &item_support_range, 7},
    {10083, 5000, "box_ops", INDEX_SPGIST, TYPE_BOX, true, &item_support_shape, 7},
    {10084, 4015, "quad_point_ops", INDEX_SPGIST, TYPE_POINT, true, &item_support_shape, 7},
    {10085, 4016, "kd_point_ops", INDEX_SPGIST, TYPE_POINT, false, &item_support_shape, 7},
    {10087, 5008, "poly_ops", INDEX_SPGIST, TYPE_POLYGON, true, &item_support_shape, 7},
    {10090, 4036, "jsonb_ops", INDEX_GIN, TYPE_JSONB, true, &item_support_jsonb, 7},
    {10091, 4037, "jsonb_path_ops", INDEX_GIN, TYPE_JSONB, false, &item_support_jsonb_path, 7},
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

const struct index_option *index_method_option(uint32_t method, const char *name)
{
    const struct index_method_info *info = index_method_info(method);
    for (const struct index_option *o = info ? info->options : NULL; o && o->name; o++)
        if (strcmp(o->name, name) == 0)
            return o;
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

const struct item_class *item_class_of_distance(uint32_t oper)
{
    for (uint32_t i = 0; extension_has(oper) && i < N_CLASSES; i++)
        if (classes[i].distance == oper)
            return &classes[i];
    return NULL;
}

bool item_class_accepts(const struct item_class *class, uint32_t type)
{
    if (class->type == TYPE_ANYARRAY) {
        const struct type_info *elem = type_info(array_element_type(type));
        return elem && (elem->flags & TYPE_ORDERED);
    }
    struct range_type range = range_type_of(type);
    if (class->type == TYPE_ANYRANGE || class->type == TYPE_ANYMULTIRANGE)
        return type == (class->type == TYPE_ANYRANGE ? range.range : range.multirange);
    return class->type == type ||
           (class->type == TYPE_TEXT && (type == TYPE_VARCHAR || type_is_folded_text(type))) ||
           (class->type == TYPE_BIT && type == TYPE_VARBIT) ||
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

const struct item_support *item_support_of(uint32_t class_oid)
{
    if (class_oid & ITEM_CLASS_ON_GRID)
        return &item_support_shape_on_grid;
    const struct item_class *class = item_class_by_oid(class_oid);
    return class && class->way ? class->way : &item_support_scalar;
}

const struct grid_space *item_space_of(uint32_t type)
{
    const struct item_class *class = item_class_default(INDEX_GIST, type);
    return class && class->way ? class->way->space : NULL;
}
