/* publication.h: the catalog representation of publications, and the tables that they cover.
 *
 * A publication keeps its options as attributes. Each listed table or schema is a member object,
 * which has that table or schema as its parent and namespace, and the publication as its first use.
 * Adding or removing a member also stores a new version of the publication.
 */
#ifndef CAIRN_PLANNER_CATALOG_PUBLICATION_PUBLICATION_H
#define CAIRN_PLANNER_CATALOG_PUBLICATION_PUBLICATION_H

#include "planner/catalog/catalog.h"
#include "types/change/change.h"

struct publication_options {
    uint8_t actions; /* PUBLISH_INSERT and so on. */
    bool has_all_tables, is_via_root, has_generated;
};

struct publication_options publication_get_options(const struct cat_object *publication);
void publication_set_options(struct cat_object *publication, struct publication_options options);
/* Returns a number that changes with the capture level and the publications of the database. */
uint64_t publication_stamp(const struct catalog_view *view);

/* ---- members ---- */

static inline bool publication_is_member(const struct cat_object *obj)
{
    return obj->class_oid == CLASS_PUBLICATION_TABLE || obj->class_oid == CLASS_PUBLICATION_SCHEMA;
}

/* Creates a member without an OID. `filter` is a stored expression, and `columns` has a '1' or '0'
 * for each attribute number from 1 up to the last listed one. Both may be NULL. */
struct cat_object *publication_create_member(const struct cat_object *publication,
                                             uint32_t class_oid, uint32_t target_oid,
                                             const char *filter, const char *columns);
/* Iterates over the members of all publications for a table or schema. *at starts at 0. */
const struct cat_object *publication_next_for(const struct catalog_view *view, uint32_t class_oid,
                                              uint32_t target_oid, uint64_t *at);
const struct cat_object *publication_find_member(const struct catalog_view *view,
                                                 uint32_t publication_oid, uint32_t class_oid,
                                                 uint32_t target_oid);
/* These three accept NULL, which stands for a table without a filter and a column list. */
const char *publication_filter(const struct cat_object *member);
const char *publication_columns(const struct cat_object *member);
bool publication_lists_column(const struct cat_object *member, int32_t attnum);

/* ---- tables ---- */

/* Returns whether `obj` is a user's table that is neither temporary nor unlogged. */
bool publication_may_have(const struct catalog_view *view, const struct cat_object *obj);
/* Returns the index that is the replica identity, or NULL. */
const struct cat_index *publication_identity_index(const struct cat_relation *relation);

/* How one publication publishes a table. */
struct published {
    const struct cat_object *publication;
    struct publication_options options;
    const struct cat_object *table;  /* The table itself, or the ancestor to publish it as. */
    uint32_t depth;                  /* The number of levels up to that ancestor. */
    const struct cat_object *member; /* The member for `table`, or NULL. */
    const char *filter; /* The member's filter, unless its whole schema is published. */
};

/* Returns false if the publication does not cover `table`. */
bool publication_covers(const struct catalog_view *view, const struct cat_object *publication,
                        const struct cat_object *table, struct published *out);
bool publication_sends_column(const struct published *published, const struct cat_column *column);
/* Iterates over the rows of pg_publication_tables for a publication. *at starts at 0. */
bool publication_next_table(const struct catalog_view *view, const struct cat_object *publication,
                            uint64_t *at, struct published *out);

#endif
