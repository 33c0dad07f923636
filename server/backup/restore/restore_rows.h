/* restore_rows.h: decodes the rows of a backup, and adapts them to the table that receives them.
 *
 * The result depends only on the row and on the saved layout (restore_layout.h), so a row that is
 * sent twice is stored once.
 */
#ifndef CAIRN_SERVER_BACKUP_RESTORE_RESTORE_ROWS_H
#define CAIRN_SERVER_BACKUP_RESTORE_RESTORE_ROWS_H

#include "base/encoding/history.h"
#include "planner/catalog/collation.h"
#include "server/backup/restore/restore_plan.h"

/* A physical table that receives rows. */
struct restore_target {
    const struct restore_plan *plan;
    storage_id saved_id; /* Its ID in the backup. */
    const struct kv_schema *schema;
    /* The table in the backup and its new form. Both are NULL for a part of the catalog. */
    const struct cat_object *saved;
    struct cat_object *table;
    uint64_t row_id_shift;
    /* For each column of the schema, the saved type from which it is converted, or 0. It is NULL if
     * no column is converted. */
    uint32_t *oid_types;
    const struct phys_part *parts; /* It is NULL if the keys stay as they are. */
    const char **rules;            /* For each key part that is a collation's sort key. */
    /* The schema in the backup if the primary key gains or loses sort keys, and otherwise NULL. */
    const struct kv_schema *old_layout;
};

struct restore_rows {
    uint32_t count;
    struct vec *columns; /* There is one for each column of the schema. */
    struct history_version *versions;
    /* A sort key differs from the one in the backup, so two rows may now have the same key. */
    bool has_new_sort_key;
};

/* Completes a target whose table has its new physical tables. The session's catalog view must have
 * the table's collations. */
void restore_rows_prepare(struct restore_target *t);
/* Decodes up to BATCH_ROWS rows into the arena. Fails with data_corrupted (XX001) if they do not
 * match the table. */
int restore_rows_take(const struct restore_target *t, struct buf_reader *versions,
                      struct arena *arena, struct restore_rows *out, struct err *err) MUST_CHECK;
/* Writes all of `versions` in the plan's transaction. */
int restore_rows_write(const struct restore_target *t, struct buf_reader *versions,
                       struct err *err) MUST_CHECK;
/* Sets data_corrupted (XX001) for the rows of a physical table, and returns it. */
int restore_rows_fail(storage_id saved_id, const char *what, struct err *err);

#endif
