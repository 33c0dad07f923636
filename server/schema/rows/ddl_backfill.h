/* ddl_backfill.h: fills tables in a database other than the session's, and samples and sorts index
 * entries. The other functions of ddl_backfill.c are declared in common/ddl_int.h. */
#ifndef CAIRN_SERVER_SCHEMA_ROWS_DDL_BACKFILL_H
#define CAIRN_SERVER_SCHEMA_ROWS_DDL_BACKFILL_H

#include "base/hashmap.h"
#include "executor/vector_method.h"
#include "server/schema/common/ddl_int.h"
#include "server/schema/rows/entry_sorter.h"

/* Switches the session's catalog view to the database `db_oid`. The caller must switch back before
 * the statement ends. */
int ddl_switch_database(struct ddl *d, uint32_t db_oid, struct err *err) MUST_CHECK;
/* Copies the rows of `from`, as of `read`, into the new physical tables of `to`. `to` is a copy of
 * `from` under new OIDs. OIDs within the values are translated through `numbers`
 * (catalog_renumber.h). */
int ddl_copy_rows(struct ddl *d, const struct cat_relation *from, const struct cat_object *to,
                  const struct kv_read *read, const struct intmap *numbers,
                  struct err *err) MUST_CHECK;
/* Adds the entries of `rows`, which have the columns of ddl_column_ids, to `sorters`. The first
 * sorter is the table's, and those of its secondary indexes follow. A sorter may be NULL. The table
 * need not be in the catalog, and no uniqueness or exclusion is checked. */
int ddl_sort_rows(struct ddl *d, const struct cat_object *table, const struct batch *rows,
                  struct entry_sorter *const *sorters, struct err *err) MUST_CHECK;

/* A part of a table, and what to do with its entries in one index. */
struct entry_scan {
    const struct kv_read *read;
    const struct kv_span *spans;
    uint32_t n_spans;
    const uint16_t *shard; /* The tablet to read in key order, or NULL for all. */
    /* Receives the entries. Those of a unique index are tagged with the keys of their rows. */
    struct entry_sorter *sorter;
    /* If this is not NULL, the scan only reports a row that has this index key as a duplicate. */
    const struct buf *duplicate;
    /* Is told of each batch, and may make it the last one. It may be NULL. */
    int (*visit)(void *arg, uint32_t row_count, const struct bytes_view *last_key, bool *is_last,
                 struct err *err);
    void *arg;
    vector_point_fn *add_point; /* It takes the place of `sorter` for a vector index. */
};
int ddl_scan_entries(struct ddl *d, const struct cat_object *table, const struct cat_index *index,
                     const struct entry_scan *part, struct err *err) MUST_CHECK;

#endif
