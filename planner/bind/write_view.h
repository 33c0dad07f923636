/* write_view.h: INSERT, UPDATE, DELETE and MERGE on automatically updatable views, which select
 * from one table or from another such view.
 *
 * The statement's target is the base table, and the target's rel->through describes the views.
 * Names in the statement refer to the view's columns, which belong to a relation that appears in no
 * FROM clause. Before any other rewriting, these columns are replaced by their definitions, one
 * level at a time:
 *
 *     view's columns -> columns of the view it reads -> ... -> table's columns -> target's columns
 *
 * The chain ends early at a view that has an INSTEAD OF trigger or a rule for the command. That
 * view then becomes the target (rel->takes_writes).
 *
 * Rewriting modifies subqueries in place, so the view is bound again for each use of its
 * conditions.
 */
#ifndef CAIRN_PLANNER_BIND_WRITE_VIEW_H
#define CAIRN_PLANNER_BIND_WRITE_VIEW_H

#include "planner/bind/planner_options.h"
#include "planner/bind/query.h"

struct binder;

struct view_level {
    struct view_level *next;
    uint32_t rel;
    struct query *query; /* The query whose targets replace the columns of relation `rel`. */
};

/* A condition that every written row must satisfy, from WITH CHECK OPTION or a row security policy.
 */
struct view_check {
    struct view_check *next; /* The next check. Checks of inner views come first. */
    const char *view;
    struct expr *condition;
    /* The enum plan_check_kind of a policy check, or 0 for a view's CHECK OPTION. */
    uint8_t policy_kind;
};

struct write_view {
    const struct ast_range_var *name;
    const char *verb;
    uint8_t command; /* Its triggers and rules end the chain. For MERGE, that of any action. */
    struct rel *named;
    /* The base table's column for each view column, or NULL where the view computes the column. */
    const struct cat_column **columns;
    struct view_level *levels, **last;
    struct view_check *checks;
};

/* Binds a view as the target of a write. Sets *target to the base table, with the view's column
 * defaults overriding the table's. `verb` is "insert into", "update" or "delete from". Fails with
 * object_not_in_prerequisite_state (55000) if the view is not updatable. */
int write_view_open(struct binder *b, const struct ast_range_var *name, const char *verb,
                    struct rel **target, struct err *err) MUST_CHECK;
/* Acts as write_view_open for a MERGE whose actions have the `count` different `verbs`. A view must
 * have INSTEAD OF triggers for all of these or for none, and no rules. */
int write_view_open_merge(struct binder *b, const struct ast_range_var *name,
                          const char *const *verbs, uint32_t count, struct rel **target,
                          struct err *err) MUST_CHECK;
/* Makes *condition false for the rows of the target that its views, if any, do not show. */
int write_view_restrict(struct binder *b, struct rel *target, struct expr **condition,
                        struct err *err) MUST_CHECK;
/* Makes *value null for the rows of the target that its views, if any, do not show. The original
 * value is not computed for those rows. */
int write_view_mask(struct binder *b, struct rel *target, struct expr **value,
                    struct err *err) MUST_CHECK;
/* Adds the WHERE conditions and check options of the views to a bound statement. Does nothing if
 * the statement names a table. */
int write_view_finish(struct binder *b, struct query *q, struct err *err) MUST_CHECK;

/* Returns the relation that names in the statement refer to: the view if the statement writes
 * through one, or else `target` itself. */
static inline struct rel *write_view_named(struct rel *target)
{
    return target->through ? target->through->named : target;
}

/* Returns the base table's column for the view column `name` that is being assigned. Returns NULL
 * and sets `err` if the column does not exist or is not updatable. */
const struct cat_column *write_view_column(const struct write_view *v, const char *name,
                                           struct err *err);
/* Checks that the first `n` columns of the view can be written, for an INSERT without a column list
 * that supplies `n` values. */
int write_view_check_row(const struct write_view *v, uint32_t n, struct err *err) MUST_CHECK;
/* Returns the target columns of an INSERT without a column list, and stores their number in *n. For
 * a computed column, the entry is the view's own column. */
const struct cat_column **write_view_row(struct binder *b, const struct write_view *v, uint32_t *n);
/* Returns a copy of the ON CONFLICT clause whose conflict target uses the base table's column
 * names. Returns `c` itself if the statement does not write through a view. */
const struct ast_on_conflict *write_view_conflict(struct binder *b, const struct rel *target,
                                                  const struct ast_on_conflict *c);
/* If the statement writes through a view, replaces *row, which has the target's columns, with a
 * relation that shows the row as the view does. */
int write_view_present(struct binder *b, const struct rel *target, struct rel **row,
                       struct err *err) MUST_CHECK;
/* Names the relation *excluded "excluded". If the statement writes through a view, first replaces
 * it with a relation that has the view's columns. */
int write_view_excluded(struct binder *b, const struct rel *target, struct rel **excluded,
                        struct err *err) MUST_CHECK;

/* Describes whether a view is updatable. DDL and the catalog information functions use this. */
struct view_updatable {
    /* The reason why not even DELETE is possible, or NULL if it is possible. */
    const char *why_not;
    bool any_column;
    bool *columns; /* For each column position, true if the column is updatable. */
};
/* Returns true if the view has an INSTEAD OF trigger for `command` (enum plan_command). */
bool write_view_has_trigger(const struct catalog_view *v, const struct cat_object *view,
                            uint8_t command, struct arena *arena);
/* Determines whether a view and its columns are updatable. If `deep` is set, the views that it
 * reads must be updatable too. The view's rules for `command` are considered, and so are its
 * triggers if `with_triggers` is set. PLAN_SELECT as the command ignores both. */
int write_view_examine(const struct planner_options *options, const struct cat_object *view,
                       bool deep, uint8_t command, bool with_triggers, struct arena *arena,
                       struct view_updatable *out, struct err *err) MUST_CHECK;

#endif
