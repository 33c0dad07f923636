/* write_view.h: INSERT, UPDATE and DELETE through a view of one table, or of such a view.
 *
 * The statement's target is that table, and its rel->through tells the rest. Names mean the view's
 * columns, of a relation that is in no FROM; rewriting puts what they stand for in their place,
 * level by level, before anything else:
 *
 *     view's columns -> columns of the view it reads -> ... -> of its table -> the target's
 *
 * The way ends early at a view with an INSTEAD OF trigger or a rule for the command, which is the
 * target then (rel->takes_writes).
 *
 * Rewriting changes subqueries in place, so each use of the view's conditions binds the view anew.
 */
#ifndef CAIRN_PLANNER_BIND_WRITE_VIEW_H
#define CAIRN_PLANNER_BIND_WRITE_VIEW_H

#include "planner/bind/planner_options.h"
#include "planner/bind/query.h"

struct binder;

struct view_level {
    struct view_level *next;
    uint32_t rel;
    struct query *query; /* its targets stand for rel's columns */
};

/* WITH CHECK OPTION: true for every row that is written. */
struct view_check {
    struct view_check *next; /* inner views come first */
    const char *view;
    struct expr *condition;
    uint8_t policy_kind; /* enum plan_check_kind of what a policy demands; 0: it is a view's */
};

struct write_view {
    const struct ast_range_var *name;
    const char *verb;
    struct rel *named;
    const struct cat_column **columns; /* the table's for each of the view's; NULL: computed */
    struct view_level *levels, **last;
    struct view_check *checks;
};

/* *target: the table, with the view's defaults in place of its own. verb: "insert into", "update",
 * "delete from". 55000 for a view that is not updatable. */
int write_view_open(struct binder *b, const struct ast_range_var *name, const char *verb,
                    struct rel **target, struct err *err) MUST_CHECK;
/* Adds the views' conditions to a statement that is bound. Nothing happens for a table. */
int write_view_finish(struct binder *b, struct query *q, struct err *err) MUST_CHECK;

/* What a statement's names see of its target. */
static inline struct rel *write_view_named(struct rel *target)
{
    return target->through ? target->through->named : target;
}

/* The table's column for one of the view that is written; NULL: see err. */
const struct cat_column *write_view_column(const struct write_view *v, const char *name,
                                           struct err *err);
/* An INSERT without a list of columns has given n values: can they be written? */
int write_view_check_row(const struct write_view *v, uint32_t n, struct err *err) MUST_CHECK;
/* The columns for such an INSERT; the view's own where the table has none. */
const struct cat_column **write_view_row(struct binder *b, const struct write_view *v, uint32_t *n);
/* ON CONFLICT's columns by the table's names, and its excluded row as the view shows it. */
const struct ast_on_conflict *write_view_conflict(struct binder *b, const struct rel *target,
                                                  const struct ast_on_conflict *c);
int write_view_excluded(struct binder *b, const struct rel *target, struct rel **excluded,
                        struct err *err) MUST_CHECK;

/* For DDL and the catalog's functions. */
struct view_updatable {
    const char *why_not; /* rows cannot even be deleted; NULL: they can */
    bool any_column;
    bool *columns; /* by position: can be written */
};
/* Has it an INSTEAD OF trigger for this enum plan_command? */
bool write_view_has_trigger(const struct catalog_view *v, const struct cat_object *view,
                            uint8_t command, struct arena *arena);
/* `deep`: the views that it reads count too. command: so do its rules, and perhaps its triggers
 * (PLAN_SELECT: none). */
int write_view_examine(const struct planner_options *options, const struct cat_object *view,
                       bool deep, uint8_t command, bool with_triggers, struct arena *arena,
                       struct view_updatable *out, struct err *err) MUST_CHECK;

#endif
