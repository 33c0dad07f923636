/* index_hash.h: decides which key parts choose the tablet of an index entry (resharding.md, H6).
 *
 * A measurement leaves its choice in the schema of an index in a private copy of the table. The
 * next physical table of that index inherits it, so the copy must not be stored before that is
 * created.
 */
#ifndef CAIRN_SERVER_SCHEMA_ROWS_INDEX_HASH_H
#define CAIRN_SERVER_SCHEMA_ROWS_INDEX_HASH_H

#include "planner/catalog/catalog.h"

struct ddl;
struct kv_copy;
struct sql_node;

/* Gives `fresh`, the next physical table of `index`, the hash of index->schema where that
 * applies. */
void index_hash_inherit(const struct sql_node *node, const struct cat_relation *r,
                        const struct cat_index *index, struct kv_schema *fresh);
/* Measures an index that is about to be built from the rows of `table`. */
int index_hash_measure_rows(struct ddl *d, struct cat_object *table, struct cat_index *index,
                            struct err *err) MUST_CHECK;
/* Measures the stored indexes of `from` for the tablet count of its copy `to`. Only the callback of
 * `pacing` is used. Sets *has_changed if an index gets another hash. */
int index_hash_measure_entries(struct ddl *d, const struct cat_relation *from,
                               struct cat_relation *to, const struct kv_copy *pacing,
                               bool *has_changed, struct err *err) MUST_CHECK;
/* Returns whether REINDEX should rebuild the index, because another hash may suit it better. */
bool index_hash_is_doubtful(struct ddl *d, const struct cat_relation *r, const struct cat_index *x);
/* Returns whether an index of the table has an overfull tablet that another hash would relieve. */
bool index_hash_is_due(const struct sql_node *node, const struct cat_relation *r);

#endif
