/* ddl_collation_use.h: the checks that collations require of tables and indexes, and the stamps
 * that record which ICU version produced an index's sort keys. */
#ifndef CAIRN_SERVER_SCHEMA_COMMON_DDL_COLLATION_USE_H
#define CAIRN_SERVER_SCHEMA_COMMON_DDL_COLLATION_USE_H

#include "planner/catalog/collation.h"
#include "server/schema/common/ddl_int.h"

/* Checks an object that is about to be stored. The cluster version must support the collations that
 * it uses, and its indexes and foreign keys must be able to enforce their equality rules. */
int ddl_check_collations(struct ddl *d, const struct cat_object *obj, struct err *err) MUST_CHECK;
/* Records in each collated key of `index` the version of the database's ICU library (the key's
 * "stamp"), and in the first key those of other libraries (library_version.h). Call it when the
 * index gets a new physical table. */
void ddl_stamp_keys(struct ddl *d, struct cat_object *table, const struct cat_index *index);
/* If a new index calls a library, locks its routines, so that those of extensions are not replaced
 * before other transactions can see the index. */
int ddl_lock_index_routines(struct ddl *d, const struct cat_object *table,
                            const struct cat_index *index, struct err *err) MUST_CHECK;
/* Copies the recorded versions (stamps) of the keys of `from` to the table, undoing ddl_stamp_keys.
 * Use it when the new physical tables receive the stored keys of `from` unchanged. */
void ddl_keep_stamps(const struct cat_relation *from, struct cat_object *table);
/* Returns whether a new database can record this ICU library. The cluster version must allow that,
 * and no running node may lack the library. */
bool ddl_may_record_library(struct ddl *d, const char *name);
/* Returns the ICU library for a new database, or NULL if the cluster version is too low. Warns if
 * the nodes have no library in common. */
const char *ddl_choose_library(struct ddl *d);

enum key_stamp {
    /* The database's ICU library produced the index's sort keys, or the index has none. */
    KEY_STAMP_CURRENT,
    /* An earlier Cairn release recorded only the ICU version, without a hash of a sample sort key,
     * and that version matches the database's. */
    KEY_STAMP_WITHOUT_HASH,
    /* Another loaded library produced the sort keys. The index works, but supplies no order. */
    KEY_STAMP_EARLIER,
    /* No loaded library produces the sort keys, so this node cannot use the index. */
    KEY_STAMP_OTHER,
};
/* Compares the ICU versions that are recorded for the index's own keys (their stamps) with the
 * database's ICU library. `index` may be NULL. */
enum key_stamp ddl_compare_stamps(const struct catalog_view *view, const struct cat_index *index);

#endif
