/* index_kind.h: what follows from an index's definition. */
#ifndef CAIRN_PLANNER_CATALOG_INDEX_KIND_H
#define CAIRN_PLANNER_CATALOG_INDEX_KIND_H

#include "planner/catalog/catalog.h"
#include "types/index/index_class.h"

static inline uint32_t index_method(const struct cat_index *x)
{
    return x->method ? x->method : INDEX_BTREE;
}

/* Of key part k. */
uint32_t index_class_oid(const struct cat_index *x, uint32_t k);
const char *index_class_name(const struct cat_index *x, uint32_t k);
/* OID of its class among those of item_class_table; 0: it is a scalar. */
uint32_t index_item_class(const struct cat_index *x, uint32_t k);
/* The number of the extension that its class needs; 0 = none. */
uint32_t index_extension(const struct cat_index *x, uint32_t k);

bool index_has_expressions(const struct cat_index *x);
/* Unique over all rows, by columns alone: what a foreign key may point at. */
bool index_is_key(const struct cat_index *x);
/* The constraint it is there for; NULL = none. */
const struct cat_constraint *index_constraint(const struct cat_relation *r,
                                              const struct cat_index *x);
/* For SQL: also that of a deferrable key, whose entries do not collide. */
bool index_is_unique(const struct cat_relation *r, const struct cat_index *x);
/* In a key, an expression, the predicate or INCLUDE. */
bool index_uses(const struct cat_index *x, int32_t attnum);
/* Does an expression's bound text use the column? */
bool bound_uses(const char *bound, int32_t attnum);
/* [n_keys + n_include], all different: what the index calls its own columns. */
const char **index_column_names(const struct cat_relation *r, const struct cat_index *x,
                                struct arena *arena);

#endif
