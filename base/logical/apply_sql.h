/* apply_sql.h: writes the statements of apply_batch.h into batch->sql.
 *
 * A row's identity is its key. In a table without a key, it is the text of the whole row, because
 * some types have no equality, and others treat different values as equal.
 */
#ifndef CAIRN_BASE_LOGICAL_APPLY_SQL_H
#define CAIRN_BASE_LOGICAL_APPLY_SQL_H

#include "base/logical/apply_batch.h"

/* An INSERT has no old row, and a DELETE has no new row. */
struct apply_change {
    const struct apply_table *table;
    const struct pgoutput_value *old_row, *new_row;
};

static inline enum apply_action apply_sql_get_action(const struct apply_change *change)
{
    return !change->old_row ? APPLY_INSERT : change->new_row ? APPLY_UPDATE : APPLY_DELETE;
}

static inline bool apply_sql_is_identity(const struct apply_table *t, uint32_t column)
{
    return !t->has_key || t->columns[column].is_key;
}

static inline bool apply_sql_is_parameter(const struct apply_batch *b,
                                          const struct pgoutput_value *value)
{
    return b->parameter_bytes_min && value->len >= b->parameter_bytes_min;
}

/* Returns whether an update must assign the columns that identify its row. */
bool apply_sql_sets_identity(const struct apply_change *update);
/* Returns whether an update may change a fixed column, so that it must replace its row. */
bool apply_sql_sets_fixed(const struct apply_change *update);
/* Writes the statement for one change. */
void apply_sql_put_change(struct apply_batch *b, const struct apply_change *change);
/* Writes one statement for changes with the same table and action. The table must have columns, and
 * no change may set a fixed one. */
void apply_sql_put_changes(struct apply_batch *b, const struct apply_change *changes, size_t count);

#endif
