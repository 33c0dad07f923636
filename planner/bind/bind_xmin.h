/* bind_xmin.h: gives xmin its meaning where it is used as a transaction ID.
 *
 * A stamp needs only one rewrite, which lets it equal all 64 bits of the transaction's own ID. For
 * a table without stamps, xmin is a digest of the row (row-stamps.md). Storage can also tell
 * whether the current transaction has written a row, which is all that most other uses ask:
 *
 *     xmin = v       CASE WHEN <the transaction's ID> = v THEN <own row> ELSE xmin = v END
 *     age(xmin)      (NOT <own row>)::int, as a result column, in min() and max(), or compared with
 *                    0 or with a million or more
 *
 * The first form is used, also through casts of xmin, if v may be the transaction's ID. A use
 * that needs the order or the outcome of other transactions fails when its statement is planned.
 * A stored definition with such a use can therefore still be dumped and restored.
 */
#ifndef CAIRN_PLANNER_BIND_BIND_XMIN_H
#define CAIRN_PLANNER_BIND_BIND_XMIN_H

#include "planner/bind/query.h"

struct binder;
struct scope;

struct bind_xmin {
    bool is_used;           /* The statement names xmin. */
    uint32_t refused_count; /* The number of uses that cannot be answered. */
    /* While the checks of policies are bound, their table if they see the row that is written, or
     * the row that it conflicts with. */
    const struct rel *written, *conflicting;
};

/* Returns xmin for the column CATALOG_WRITER. */
struct expr *bind_xmin_of_writer(struct binder *b, struct expr *writer);
bool bind_xmin_is_stamp(const struct expr *e); /* Whether bind_xmin_of_writer has made it. */
/* Rewrites *e, an expression that has just been bound, if it is one of the forms above. */
void bind_xmin_rewrite(struct binder *b, struct scope *s, struct expr **e);
/* Notes that the statement orders rows by `e`. */
void bind_xmin_note_sort(struct binder *b, const struct expr *e, bool is_descending);
/* Rewrites an output column. A view's column that cannot be answered fails only when it is
 * computed, so that the other columns stay readable. earlier_count was refused_count before the
 * column was bound. */
void bind_xmin_output(struct binder *b, struct scope *s, uint32_t earlier_count,
                      struct expr **column);
/* Returns whether `e` is the test for an own row, and the grouping key `key` is that row's xmin. */
bool bind_xmin_determines(const struct binder *b, const struct expr *key, const struct expr *e);
/* Fails with feature_not_supported (0A000) if a use of xmin cannot be answered. */
int bind_xmin_check(const struct binder *b, struct err *err) MUST_CHECK;

#endif
