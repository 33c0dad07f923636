/* ddl_collation_use.h: the checks that collations require of tables and indexes, and the stamps
 * that record which ICU version produced an index's sort keys. */
#ifndef CAIRN_SERVER_SQL_DDL_COMMON_DDL_COLLATION_USE_H
#define CAIRN_SERVER_SQL_DDL_COMMON_DDL_COLLATION_USE_H

#include "planner/catalog/collation.h"
#include "server/sql/ddl/common/ddl_int.h"

/* Checks an object that is about to be stored. The cluster version must support the collations that
 * it uses, and its indexes and foreign keys must be able to enforce their equality rules. */
int ddl_check_collations(struct ddl *d, const struct cat_object *obj, struct err *err) MUST_CHECK;
/* Stamps the collated keys of `index` with the version of this node's ICU library. Call it when the
 * index gets a new physical table. */
void ddl_stamp_keys(struct ddl *d, const struct cat_index *index);
/* Copies the sort key stamps of `from` to `to`, undoing ddl_stamp_keys. Use it when the new
 * physical tables receive the stored keys of `from` unchanged. */
void ddl_keep_stamps(const struct cat_relation *from, struct cat_relation *to);

enum key_stamp {
    KEY_STAMP_CURRENT, /* This node's library produced the sort keys, or there are none. */
    /* An earlier release recorded only the ICU version, and that version matches. */
    KEY_STAMP_WITHOUT_HASH,
    /* Another library produced the sort keys, so this node cannot use the index. */
    KEY_STAMP_OTHER,
};
/* Compares the stamps of the index's own keys with this node's library. `index` may be NULL. */
enum key_stamp ddl_compare_stamps(const struct catalog_view *view, const struct cat_index *index);

#endif
