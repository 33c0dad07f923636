/* ddl_collation_use.h: the checks and sort key stamps that collations require of tables and
 * indexes. */
#ifndef CAIRN_SERVER_SQL_DDL_COMMON_DDL_COLLATION_USE_H
#define CAIRN_SERVER_SQL_DDL_COMMON_DDL_COLLATION_USE_H

#include "planner/catalog/collation.h"
#include "server/sql/ddl/common/ddl_int.h"

/* Of any object that is about to be stored: every node knows the collations it names, and its keys
 * can keep what these promise. */
int ddl_check_collations(struct ddl *d, const struct cat_object *obj, struct err *err) MUST_CHECK;
/* The index gets a new storage: its sort keys will be those of this node's library. */
void ddl_stamp_keys(struct ddl *d, const struct cat_index *index);
/* Takes that back for storages that receive the stored keys of `from` unchanged. */
void ddl_keep_stamps(const struct cat_relation *from, struct cat_relation *to);

enum key_stamp {
    KEY_STAMP_CURRENT,      /* this node's library made the sort keys, or there are none */
    KEY_STAMP_WITHOUT_HASH, /* an earlier release recorded only ICU's version, which matches */
    KEY_STAMP_OTHER,        /* the index cannot be used on this node */
};
/* Compares the stamps of the index's own keys with this node's library. `index` may be NULL. */
enum key_stamp ddl_compare_stamps(const struct catalog_view *view, const struct cat_index *index);

#endif
