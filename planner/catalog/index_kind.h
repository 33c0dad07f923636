/* index_kind.h: properties that are derived from an index's definition. */
#ifndef CAIRN_PLANNER_CATALOG_INDEX_KIND_H
#define CAIRN_PLANNER_CATALOG_INDEX_KIND_H

#include "planner/catalog/catalog.h"
#include "types/func/library_version.h"
#include "types/index/index_class.h"

static inline uint32_t index_method(const struct cat_index *x)
{
    return x->method ? x->method : INDEX_BTREE;
}

/* Returns the OID of the operator class of key part `k`, or 0 if it has none. */
uint32_t index_class_oid(const struct cat_index *x, uint32_t k);
const char *index_class_name(const struct cat_index *x, uint32_t k);
/* Returns the OID of key part k's operator class if that class is in item_class_table and so
 * extracts index keys from a value. Returns 0 for a scalar key part. */
uint32_t index_item_class(const struct cat_index *x, uint32_t k);
/* The sort_version of a built-in geometric key whose entries are on the even grid (grid.h). */
enum { INDEX_STAMP_GRID = 1 };
/* Returns the argument of item_support_of for the stored entries of key part `k`. */
uint32_t index_stored_class(const struct cat_index *x, uint32_t k);
/* Returns whether key part `k` gets INDEX_STAMP_GRID when it is built. */
bool index_may_use_grid(const struct cat_index *x, uint32_t k);
/* Returns the number of the extension that the operator class of key part `k` requires, or 0 if it
 * requires none. */
uint32_t index_extension(const struct cat_index *x, uint32_t k);

/* Returns the enum index_form that the access method and the operator classes call for. */
uint8_t index_choose_form(const struct cat_index *x);
/* Returns the form that REINDEX gives an index. It differs only for an hnsw index that an earlier
 * version created without entries. */
uint8_t index_choose_rebuilt_form(const struct cat_index *x);
/* Returns the value of a numeric option of the index, or else its default. Returns 0 if the access
 * method has no such option. */
int64_t index_option_int(const struct cat_index *x, const char *name);

bool index_has_expressions(const struct cat_index *x);
/* Returns what this node may do with the index, by its library stamp and the version of its
 * results. It loads the libraries, and may wait. */
enum library_fit index_library_fit(const struct cat_index *x, struct arena *arena);
/* Returns true if the index is unique and has neither a predicate nor expressions, so that a
 * foreign key can reference it. */
bool index_is_key(const struct cat_index *x);
/* Returns the constraint that the index implements, or NULL if there is none. */
const struct cat_constraint *index_constraint(const struct cat_relation *r,
                                              const struct cat_index *x);
/* Returns the index through which a foreign key can reference these columns, or NULL. */
const struct cat_index *index_find_referenced(const struct cat_relation *r, const int32_t *columns,
                                              uint32_t n, bool has_period);
/* Returns true if the index is unique from SQL's point of view. This includes the index of a
 * deferrable unique constraint, which physically allows duplicates. */
bool index_is_unique(const struct cat_relation *r, const struct cat_index *x);
/* Returns true if the index uses the column in a key, an expression, its predicate or its INCLUDE
 * list. */
bool index_uses(const struct cat_index *x, int32_t attnum);
/* Returns true if the stored expression `bound` refers to the column. `bound` may be NULL. */
bool bound_uses(const char *bound, int32_t attnum);
/* Returns the names of the index's own columns, as an array of n_keys + n_include distinct names.
 */
const char **index_column_names(const struct cat_relation *r, const struct cat_index *x,
                                struct arena *arena);

#endif
