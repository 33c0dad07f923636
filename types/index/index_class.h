/* index_class.h: access methods, and the operator classes of inverted indexes.
 *
 * A type that has no class of its own under gin, gist or spgist but is ordered is its own one item
 * there (item_way_scalar): what btree_gin and btree_gist are for.
 */
#ifndef CAIRN_TYPES_INDEX_INDEX_CLASS_H
#define CAIRN_TYPES_INDEX_INDEX_CLASS_H

#include "types/index/item.h"

enum index_method { /* pg_am */
                    INDEX_BTREE = 403,
                    INDEX_HASH = 405,
                    INDEX_GIST = 783,
                    INDEX_GIN = 2742,
                    INDEX_BRIN = 3580,
                    INDEX_SPGIST = 4000,
};

struct index_method_info {
    uint32_t oid, handler;
    const char *name;
    bool can_unique, can_order, can_several, can_include, can_exclude;
};
const struct index_method_info *index_method_table(uint32_t *count);
const struct index_method_info *index_method_info(uint32_t oid);      /* NULL = none */
const struct index_method_info *index_method_named(const char *name); /* NULL = none */

struct item_class {
    uint32_t oid, family;
    const char *name;
    uint32_t method, type;
    bool is_default;
    const struct item_way *way;
};
const struct item_class *item_class_table(uint32_t *count);
const struct item_class *item_class_by_oid(uint32_t oid); /* NULL = none */
bool item_class_accepts(const struct item_class *class, uint32_t type);
const struct item_class *item_class_default(uint32_t method, uint32_t type); /* NULL = none */
/* Of the class with this OID; 0: a scalar's. */
const struct item_way *item_way_of(uint32_t class_oid);

extern const struct item_way item_way_scalar, item_way_array, item_way_jsonb, item_way_jsonb_path;
extern const struct item_way item_way_range, item_way_inet, item_way_tsvector, item_way_trigram;
extern const struct item_way item_way_ltree, item_way_shape;

/* Numbers for the first and the last value of a range: ranges that overlap have one between them in
 * common, and those that only touch seldom. False: it is empty. */
bool item_range_places(uint32_t type, const struct datum *value, struct arena *arena, uint64_t *low,
                       uint64_t *high);

#endif
