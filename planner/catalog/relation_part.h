/* relation_part.h: finds the columns, constraints, indexes and storage parameters of a relation. */
#ifndef CAIRN_PLANNER_CATALOG_RELATION_PART_H
#define CAIRN_PLANNER_CATALOG_RELATION_PART_H

#include "planner/catalog/catalog.h"

/* The values of cat_constraint.kind, which are those of pg_constraint.contype. */
enum {
    CONTYPE_CHECK = 'c',
    CONTYPE_FOREIGN = 'f',
    CONTYPE_PRIMARY = 'p',
    CONTYPE_UNIQUE = 'u',
    CONTYPE_EXCLUSION = 'x',
};

/* These searches return NULL if there is no such part, or if `object` is NULL or of a class without
 * such parts. Relations and domains have constraints. A part that has no name yet is skipped. */
struct cat_constraint *cat_constraint_named(const struct cat_object *object, const char *name);
struct cat_constraint *cat_constraint_by_oid(const struct cat_object *object, uint32_t oid);
const struct cat_index *cat_index_named(const struct cat_object *object, const char *name);
const struct cat_index *cat_index_by_oid(const struct cat_object *object, uint32_t oid);

/* Removes the constraint `oid` from an array, if it is there. */
void cat_constraint_remove(struct cat_constraint *constraints, uint32_t *count, uint32_t oid);

/* Finds a column by its name, or fails with undefined_column (42703). */
int cat_column_require(const struct cat_object *table, const char *name,
                       const struct cat_column **out, struct err *err) MUST_CHECK;
/* Returns whether an array of column numbers contains `attnum`. */
bool cat_attnums_contain(const int32_t *attnums, uint32_t count, int32_t attnum);

/* Returns the relation whose rows or index entries are in `storage`, or NULL. */
const struct cat_object *catalog_find_by_storage(const struct catalog *catalog, uint64_t storage);

/* Returns the value of a storage parameter in an array of "name=value" texts, or NULL. */
const char *cat_option_value(const char *const *options, uint32_t count, const char *name);
/* Removes a storage parameter from such an array. Unless `value` is NULL, it then appends the
 * parameter with that value. The new array is allocated in `arena`. */
void cat_option_set(const char ***options, uint32_t *count, const char *name, const char *value,
                    struct arena *arena);

#endif
