/* The tables of index access methods and their operator classes. */
#include "types/index/index_class.h"

#include <string.h>

#include "base/ann/ann_space.h"
#include "types/type/array.h"
#include "types/type/module/range.h"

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
static const struct index_option bloom_options[] = {{"length", 1, 4096}, {"col1", 1, 4095},
                                                    {"col2", 1, 4095},   {"col3", 1, 4095},
                                                    {"col4", 1, 4095},   {"col5", 1, 4095},
                                                    {"col6", 1, 4095},   {"col7", 1, 4095},
                                                    {"col8", 1, 4095},   {"col9", 1, 4095},
                                                    {"col10", 1, 4095},  {"col11", 1, 4095},
                                                    {"col12", 1, 4095},  {"col13", 1, 4095},
                                                    {"col14", 1, 4095},  {"col15", 1, 4095},
                                                    {"col16", 1, 4095},  {"col17", 1, 4095},
                                                    {"col18", 1, 4095},  {"col19", 1, 4095},
                                                    {"col20", 1, 4095},  {"col21", 1, 4095},
                                                    {"col22", 1, 4095},  {"col23", 1, 4095},
                                                    {"col24", 1, 4095},  {"col25", 1, 4095},
                                                    {"col26", 1, 4095},  {"col27", 1, 4095},
                                                    {"col28", 1, 4095},  {"col29", 1, 4095},
                                                    {"col30", 1, 4095},  {"col31", 1, 4095},
                                                    {"col32", 1, 4095},  {NULL}};
static const struct index_option hnsw_options[] = {
    {"m", 2, 100, 16}, {"ef_construction", 4, 1000, 64}, {NULL}};
static const struct index_option ivfflat_options[] = {{"lists", 1, 32768, 100}, {NULL}};

static const struct index_method_info methods[] = {
    /* The flags are can_unique, can_order, can_several, can_include and can_exclude. */
    {INDEX_BTREE, 330, "btree", btree_options, true, true, true, true, true},
    {INDEX_HASH, 331, "hash", fill_options, false, false, false, false, true},
    {INDEX_GIST, 332, "gist", gist_options, false, false, true, true, true},
    {INDEX_GIN, 333, "gin", gin_options, false, false, true, false, false},
    {INDEX_BRIN, 335, "brin", brin_options, false, false, true, false, false},
    {INDEX_SPGIST, 334, "spgist", fill_options, false, false, false, true, true},
    {INDEX_BLOOM, 9402, "bloom", bloom_options, .can_several = true},
    {INDEX_IVFFLAT, 9701, "ivfflat", ivfflat_options, .can_exclude = true,
     .orders_by_distance = true},
    {INDEX_HNSW, 9703, "hnsw", hnsw_options, .can_exclude = true, .orders_by_distance = true},
};

/* The operator classes. Their OIDs are stored on disk and must not change. OIDs below 10000 belong
 * to extensions (see types/type/extension.def). */
static const struct item_class classes[] = {
    {8170, 8172, "gin_trgm_ops", INDEX_GIN, TYPE_TEXT, false, &item_support_trigram, 7},
    {8171, 8173, "gist_trgm_ops", INDEX_GIST, TYPE_TEXT, false, &item_support_trigram, 7},
    {8490, 8492, "gin_hstore_ops", INDEX_GIN, TYPE_HSTORE, true, &item_support_jsonb, 7},
    {8491, 8493, "gist_hstore_ops", INDEX_GIST, TYPE_HSTORE, true, &item_support_jsonb, 7},
    {8690, 8691, "gist_ltree_ops", INDEX_GIST, TYPE_LTREE, true, &item_support_ltree, 7},
    {9190, 9191, "gist_cube_ops", INDEX_GIST, TYPE_CUBE, true, &item_support_cube, 13},
    {9290, 9291, "gist__int_ops", INDEX_GIST, TYPE_INT4_ARRAY, true, &item_support_ints, 13},
    {9292, 9293, "gist__intbig_ops", INDEX_GIST, TYPE_INT4_ARRAY, false, &item_support_ints, 13},
    {9294, 9295, "gin__int_ops", INDEX_GIN, TYPE_INT4_ARRAY, false, &item_support_ints, 13},
    {9410, 9411, "int4_ops", INDEX_BLOOM, TYPE_INT4, true, NULL, 14},
    {9412, 9413, "text_ops", INDEX_BLOOM, TYPE_TEXT, true, NULL, 14},
    {9710, 9711, "vector_l2_ops", INDEX_HNSW, TYPE_VECTOR, false, NULL, 13, 9510, ANN_L2},
    {9712, 9713, "vector_ip_ops", INDEX_HNSW, TYPE_VECTOR, false, NULL, 13, 9511,
     ANN_INNER_PRODUCT},
    {9714, 9715, "vector_cosine_ops", INDEX_HNSW, TYPE_VECTOR, false, NULL, 13, 9512, ANN_COSINE},
    {9716, 9717, "vector_l1_ops", INDEX_HNSW, TYPE_VECTOR, false, NULL, 13, 9513, ANN_L1},
    {9718, 9719, "halfvec_l2_ops", INDEX_HNSW, TYPE_HALFVEC, false, NULL, 13, 9514, ANN_L2},
    {9720, 9721, "halfvec_ip_ops", INDEX_HNSW, TYPE_HALFVEC, false, NULL, 13, 9515,
     ANN_INNER_PRODUCT},
    {9722, 9723, "halfvec_cosine_ops", INDEX_HNSW, TYPE_HALFVEC, false, NULL, 13, 9516, ANN_COSINE},
    {9724, 9725, "halfvec_l1_ops", INDEX_HNSW, TYPE_HALFVEC, false, NULL, 13, 9517, ANN_L1},
    {9726, 9727, "sparsevec_l2_ops", INDEX_HNSW, TYPE_SPARSEVEC, false, NULL, 13, 9518, ANN_L2},
    {9728, 9729, "sparsevec_ip_ops", INDEX_HNSW, TYPE_SPARSEVEC, false, NULL, 13, 9519,
     ANN_INNER_PRODUCT},
    {9730, 9731, "sparsevec_cosine_ops", INDEX_HNSW, TYPE_SPARSEVEC, false, NULL, 13, 9520,
     ANN_COSINE},
    {9732, 9733, "sparsevec_l1_ops", INDEX_HNSW, TYPE_SPARSEVEC, false, NULL, 13, 9521, ANN_L1},
    {9734, 9735, "bit_hamming_ops", INDEX_HNSW, TYPE_BIT, false, NULL, 13, 9522, ANN_HAMMING},
    {9736, 9737, "bit_jaccard_ops", INDEX_HNSW, TYPE_BIT, false, NULL, 13, 9523, ANN_JACCARD},
    {9738, 9739, "vector_l2_ops", INDEX_IVFFLAT, TYPE_VECTOR, true, NULL, 13, 9510, ANN_L2},
    {9740, 9741, "vector_ip_ops", INDEX_IVFFLAT, TYPE_VECTOR, false, NULL, 13, 9511,
     ANN_INNER_PRODUCT},
    {9742, 9743, "vector_cosine_ops", INDEX_IVFFLAT, TYPE_VECTOR, false, NULL, 13, 9512,
     ANN_COSINE},
    {9744, 9745, "halfvec_l2_ops", INDEX_IVFFLAT, TYPE_HALFVEC, false, NULL, 13, 9514, ANN_L2},
    {9746, 9747, "halfvec_ip_ops", INDEX_IVFFLAT, TYPE_HALFVEC, false, NULL, 13, 9515,
     ANN_INNER_PRODUCT},
    {9748, 9749, "halfvec_cosine_ops", INDEX_IVFFLAT, TYPE_HALFVEC, false, NULL, 13, 9516,
     ANN_COSINE},
    {9750, 9751, "bit_hamming_ops", INDEX_IVFFLAT, TYPE_BIT, false, NULL, 13, 9522, ANN_HAMMING},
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
           (class->type == TYPE_TEXT && (type == TYPE_VARCHAR || type == TYPE_CITEXT)) ||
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
    const struct item_class *class = item_class_by_oid(class_oid);
    return class && class->way ? class->way : &item_support_scalar;
}
