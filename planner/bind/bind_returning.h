/* bind_returning.h: binds RETURNING, with its names for the old and the new row.
 *
 * OLD and NEW are relations that appear in no FROM clause. The rewriter replaces their columns:
 *
 *     OLD or NEW -> the views that are written through -> `rows` -> the target or `before`
 *
 * The first step makes every column null if the row does not exist. A rule replaces the last step
 * by its own RETURNING list. The optimizer supplies the columns of `before`. It copies them from
 * the locked row, or has ON CONFLICT DO UPDATE output them.
 */
#ifndef CAIRN_PLANNER_BIND_BIND_RETURNING_H
#define CAIRN_PLANNER_BIND_BIND_RETURNING_H

#include "planner/bind/binder.h"

enum returned_row { RETURNED_OLD, RETURNED_NEW, RETURNED_ROWS };

struct returned_rows {
    struct rel *rows[RETURNED_ROWS]; /* The target's two rows, or NULL if one is not read. */
    struct view_level *first_levels, *last_levels;
    /* The target's columns before an update, or NULL if they are not needed. For an INSERT, these
     * are the live columns and a column that is true if there was such a row. */
    struct rel *before;
};

static inline struct rel *bind_returning_before(const struct query *q)
{
    return q->returned ? q->returned->before : NULL;
}

/* Binds the RETURNING `list`, if any, of the query of `s`. `names` has the items of WITH. The
 * default names old and new yield to relations and variables of the same name. */
MUST_CHECK int bind_returning(struct binder *b, struct scope *s, const struct ast_list *names,
                              const struct ast_list *list, struct err *err);
/* Defines the OLD and NEW of `q` by the RETURNING list of the rule's `action` that replaces it. */
MUST_CHECK int bind_returning_for_rule(struct binder *b, const struct query *q,
                                       struct query *action, struct err *err);

#endif
