/* index_class.h: index access methods, and the operator classes of inverted and vector indexes.
 *
 * An ordered type that has no operator class of its own for gin, gist or spgist is indexed with the
 * value itself as its only index key (item_support_scalar). This provides what the btree_gin and
 * btree_gist extensions do in PostgreSQL.
 */
#ifndef CAIRN_TYPES_INDEX_INDEX_CLASS_H
#define CAIRN_TYPES_INDEX_INDEX_CLASS_H

#include "types/index/item.h"

enum index_method { /* The values are the OIDs in pg_am. */
                    INDEX_BTREE = 403,
                    INDEX_HASH = 405,
                    INDEX_GIST = 783,
                    INDEX_GIN = 2742,
                    INDEX_BRIN = 3580,
                    INDEX_SPGIST = 4000,
                    INDEX_BLOOM = 9401,
                    INDEX_IVFFLAT = 9700,
                    INDEX_HNSW = 9702,
};

/* A storage parameter. */
struct index_option {
    const char *name;
    int64_t min, max;      /* The range of a numeric option. */
    int64_t default_value; /* It is given only where Cairn uses the value. */
    const char *words;     /* The values of any other option, each surrounded by spaces. */
};

struct index_method_info {
    uint32_t oid, handler;
    const char *name;
    const struct index_option *options; /* The last one has no name. */
    bool can_unique, can_order, can_several, can_include, can_exclude;
    bool orders_by_distance;
};
const struct index_method_info *index_method_table(uint32_t *count);
/* Returns NULL if no access method has this OID. */
const struct index_method_info *index_method_info(uint32_t oid);
/* Returns NULL if no access method has this name. */
const struct index_method_info *index_method_named(const char *name);
/* Returns NULL if the access method has no such option. */
const struct index_option *index_method_option(uint32_t method, const char *name);

struct item_class {
    uint32_t oid, family;
    const char *name;
    uint32_t method, type;
    bool is_default;
    const struct item_support *way;
    uint32_t version; /* The cluster version that added the class. */
    /* A class of a method that orders by distance has these members instead of `way`. */
    uint32_t distance; /* The OID of its operator. */
    bool is_sparse;    /* A value stores only its nonzero elements. */
};
const struct item_class *item_class_table(uint32_t *count);
/* Returns NULL if no operator class has this OID. */
const struct item_class *item_class_by_oid(uint32_t oid);
/* Returns a class that orders by this operator, or NULL if there is none. `oper` may be 0. */
const struct item_class *item_class_of_distance(uint32_t oper);
bool item_class_accepts(const struct item_class *class, uint32_t type);
/* Returns NULL if the access method has no default class for the type. */
const struct item_class *item_class_default(uint32_t method, uint32_t type);
/* This is added to the OID of a class with item_support_shape if the index has the newer keys. */
enum { ITEM_CLASS_ON_GRID = 1 << 30 };
/* Returns the support functions of the operator class with this OID. OID 0 selects those for plain
 * scalar values. */
const struct item_support *item_support_of(uint32_t class_oid);
/* Returns the space of a type's default gist class, or NULL. */
const struct grid_space *item_space_of(uint32_t type);

extern const struct item_support item_support_scalar, item_support_array, item_support_jsonb,
    item_support_jsonb_path;
extern const struct item_support item_support_range, item_support_inet, item_support_tsvector,
    item_support_shape, item_support_shape_on_grid;

/* Maps the first and last value of a range to integers. The intervals [*low, *high] of overlapping
 * ranges always intersect, and those of merely adjacent ranges rarely do. Returns false if the
 * range is empty. */
bool item_range_places(uint32_t type, const struct datum *value, struct arena *arena, uint64_t *low,
                       uint64_t *high);

#endif
