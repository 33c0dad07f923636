/* write_view.c: rewrites writes to automatically updatable views as writes to their base tables. */
#include "planner/bind/write_view.h"

#include <string.h>

#include "planner/bind/bind_access.h"
#include "planner/bind/bind_partition.h"
#include "planner/bind/bind_policy.h"
#include "planner/bind/binder.h"
#include "planner/bind/row_mask.h"
#include "planner/bind/rule_context.h"
#include "planner/catalog/catalog_lookup.h"
#include "planner/catalog/relkind.h"
#include "planner/catalog/routine.h"
#include "types/func/func_oid.h"
#include "types/stored/stored_name.h"

enum taker { TAKER_ANY, TAKER_RULE, TAKER_RULE_OR_TRIGGER };

/* ---- which views are updatable ---- */

/* Returns true if `rel` is a view that passes writes to its underlying relation, as opposed to
 * handling them with a trigger or rule. */
static bool is_view(const struct rel *rel)
{
    return rel->kind == REL_SUBQUERY && rel->object &&
           rel->object->relation->kind == RELKIND_VIEW && !rel->takes_writes;
}

static struct rel *rel_below(const struct binder *b, const struct rel *view)
{
    return b->rels[view->query->from->rel];
}

static bool reads_one_relation(const struct binder *b, const struct rel *view)
{
    if (!view->query->from || !view->query->from->is_leaf)
        return false;
    const struct rel *below = rel_below(b, view);
    return is_view(below) || below->takes_writes ||
           (below->kind == REL_TABLE && !below->object->relation->system &&
            !below->object->relation->view_query);
}

/* Returns the reason why the view's own query is not automatically updatable, or NULL if it is
 * updatable. */
static const char *find_obstacle(const struct binder *b, const struct rel *view)
{
    const struct query *q = view->query;
    return q->distinct || q->n_distinct_on ? "containing DISTINCT"
           : q->n_group || q->n_sets       ? "containing GROUP BY"
           : q->having                     ? "containing HAVING"
           : q->set                        ? "containing UNION, INTERSECT, or EXCEPT"
           : q->n_ctes                     ? "containing WITH"
           : q->limit || q->offset         ? "containing LIMIT or OFFSET"
           : q->has_agg                    ? "that return aggregate functions"
           : q->has_window                 ? "that return window functions"
           : q->has_srf                    ? "that return set-returning functions"
           : !reads_one_relation(b, view)  ? "that do not select from a single table or view"
                                           : NULL;
}

static const char *format_obstacle(struct binder *b, const char *obstacle)
{
    return arena_printf(b->arena, "Views %s are not automatically updatable.", obstacle);
}

/* Moves *rel and *at from a view's column to the corresponding column of its underlying relation.
 * Returns false if the view computes the column. */
static bool step_down(const struct binder *b, struct rel **rel, uint32_t *at)
{
    const struct expr *e = (*rel)->query->targets[*at].expr;
    *rel = rel_below(b, *rel);
    *at = e->index;
    return e->op == EXPR_COLUMN;
}

/* Returns the attribute number that view column `at` has in the base table, or in the directly
 * underlying relation if `deep` is false. Returns 0 if the column is computed. */
static int32_t trace_column(const struct binder *b, struct rel *rel, uint32_t at, bool deep)
{
    do {
        if (!step_down(b, &rel, &at))
            return 0;
    } while (deep && is_view(rel));
    return rel->columns[at].attnum;
}

static bool has_plain_column(const struct binder *b, struct rel *view, bool deep)
{
    for (uint32_t i = 0; i < view->n_visible; i++)
        if (trace_column(b, view, i, deep))
            return true;
    return false;
}

static uint8_t command_of(const char *verb)
{
    return verb[0] == 'i' ? PLAN_INSERT : verb[0] == 'd' ? PLAN_DELETE : PLAN_UPDATE;
}

bool write_view_has_trigger(const struct catalog_view *v, const struct cat_object *view,
                            uint8_t command, struct arena *arena)
{
    const struct cat_object **all;
    uint32_t wanted = TRIGGER_INSTEAD | (command == PLAN_INSERT   ? TRIGGER_INSERT
                                         : command == PLAN_DELETE ? TRIGGER_DELETE
                                                                  : TRIGGER_UPDATE);
    for (uint32_t n = catalog_view_list_attached(v, CLASS_TRIGGER, view->oid, arena, &all);
         n-- > 0;)
        if ((all[n]->trigger->type & wanted) == wanted)
            return true;
    return false;
}

/* Returns true if the view handles `command` itself, with a rule or an INSTEAD OF trigger. If `how`
 * is TAKER_ANY, every rule counts. The other values are for reporting whether a view is updatable,
 * and count only unconditional DO INSTEAD rules. */
static bool takes_writes(struct binder *b, const struct cat_object *view, uint8_t command,
                         enum taker how)
{
    const struct cat_object **rules;
    for (uint32_t n = rules_in_force(b, view, command, &rules); n-- > 0;)
        if (how == TAKER_ANY || (rules[n]->rule->instead && !rules[n]->rule->condition))
            return true;
    return how != TAKER_RULE && write_view_has_trigger(b->view, view, command, b->arena);
}

/* Binds the view `name` and marks the first view in its chain that handles `command` itself. If
 * `command` is PLAN_SELECT, triggers and rules are ignored. PLAN_MERGE marks `name` itself. */
static int bind_view(struct binder *b, const struct ast_range_var *name, uint8_t command,
                     enum taker how, struct rel **out, struct err *err)
{
    struct scope alone = {.query = arena_new(b->arena, struct query)};
    struct join_node *leaf;
    int rc = bind_from_item(b, &alone, &name->node, &leaf, err);
    if (rc)
        return rc;
    *out = b->rels[leaf->rel];
    for (struct rel *v = *out; command != PLAN_SELECT && is_view(v); v = rel_below(b, v)) {
        v->takes_writes = command == PLAN_MERGE || takes_writes(b, v->object, command, how);
        if (v->takes_writes || !v->query->from || !v->query->from->is_leaf)
            break;
    }
    bind_access_pass(b, *out);
    return 0;
}

int write_view_examine(const struct planner_options *options, const struct cat_object *view,
                       bool deep, uint8_t command, bool with_triggers, struct arena *arena,
                       struct view_updatable *out, struct err *err)
{
    struct binder b;
    struct rel *top;
    struct ast_range_var *name = ast_new(arena, range_var);
    name->name = stored_name_of_object(arena, view->oid);
    bind_init(&b, options, arena);
    int rc =
        bind_view(&b, name, command, with_triggers ? TAKER_RULE_OR_TRIGGER : TAKER_RULE, &top, err);
    /* Tools ask about all views at once, so one that contains itself must not fail the query. */
    if (rc == ERR_INVALID_OBJECT_DEFINITION) {
        *out = (struct view_updatable){.why_not = format_obstacle(&b, "that contain themselves"),
                                       .columns =
                                           arena_array(arena, bool, view->relation->n_columns + 1)};
        return 0;
    }
    if (rc)
        return rc;
    *out = (struct view_updatable){.columns = arena_array(arena, bool, top->n_visible + 1)};
    for (struct rel *v = top; is_view(v) && (deep || v == top); v = rel_below(&b, v)) {
        if (find_obstacle(&b, v)) {
            out->why_not = format_obstacle(&b, find_obstacle(&b, v));
            return 0;
        }
    }
    for (uint32_t i = 0; i < top->n_visible; i++) {
        out->columns[i] = top->takes_writes || trace_column(&b, top, i, deep) != 0;
        out->any_column |= out->columns[i];
    }
    return 0;
}

static int check_updatable(struct binder *b, struct rel *top, const char *verb, bool is_merge,
                           struct err *err)
{
    bool inserts = verb[0] == 'i', deletes = verb[0] == 'd';
    const char *command = inserts ? "INSERT" : deletes ? "DELETE" : "UPDATE";
    for (struct rel *v = top; is_view(v); v = rel_below(b, v)) {
        const char *obstacle = find_obstacle(b, v);
        if (!obstacle && !deletes && !has_plain_column(b, v, false))
            obstacle = "that have no updatable columns";
        if (!obstacle)
            continue;
        err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE, "cannot %s view \"%s\"", verb,
                v->object->name);
        err_detail(err, "%s", format_obstacle(b, obstacle));
        const char *action = inserts ? "inserting into" : deletes ? "deleting from" : "updating";
        if (is_merge)
            return err_hint(err,
                            "To enable %s the view using MERGE, provide an INSTEAD OF %s trigger.",
                            action, command);
        return err_hint(err,
                        "To enable %s the view, provide an INSTEAD OF %s trigger or an "
                        "unconditional ON %s DO INSTEAD rule.",
                        action, command, command);
    }
    return 0;
}

/* ---- mapping view columns to table columns ---- */

static struct rel *table_below(const struct binder *b, struct rel *rel)
{
    while (is_view(rel))
        rel = rel_below(b, rel);
    return rel;
}

static void add_level(struct binder *b, struct write_view *v, const struct rel *rel,
                      struct query *query)
{
    struct view_level *level = *v->last = arena_new(b->arena, struct view_level);
    level->rel = rel->number;
    level->query = query;
    v->last = &level->next;
}

/* Wraps each Boolean target that contains a subquery in "= true". A view column may be referenced
 * twice, and its subquery must not be turned into a join for just one of the references. */
static void shield_subqueries(struct binder *b, struct query *q)
{
    for (uint32_t i = 0; i < q->n_targets; i++) {
        struct expr *e = q->targets[i].expr;
        if (e->type != TYPE_BOOL || !(expr_traits(e) & EXPR_HAS_SUBQUERY))
            continue;
        struct expr *args[2] = {e, expr_const_bool(b->arena, true)};
        q->targets[i].expr = expr_call(b->arena, FN_BOOLEQ, TYPE_BOOL, args, 2);
    }
}

/* Adds the substitution levels that map the columns of the view `rel` down to `row`, a relation
 * that has the base table's full row. */
static void map_view_to_row(struct binder *b, struct write_view *v, struct rel *rel,
                            struct rel *row)
{
    for (; is_view(rel); rel = rel_below(b, rel)) {
        shield_subqueries(b, rel->query);
        add_level(b, v, rel, rel->query);
    }
    struct query *same = arena_new(b->arena, struct query);
    same->targets = arena_array(b->arena, struct target, rel->n_columns);
    for (uint32_t i = 0; i < rel->n_columns; i++) {
        const struct rel_column *c = &rel->columns[i];
        same->targets[i].expr = expr_const_null(b->arena, c->type, c->typmod);
        if (c->attnum == REL_KEY) /* plan_dml refuses it if `row` has no key. */
            same->targets[i].expr = rel_column_expr(b, rel, i);
        for (uint32_t k = 0; k < row->n_columns; k++)
            if (row->columns[k].attnum == c->attnum)
                same->targets[i].expr = rel_column_expr(b, row, k);
    }
    add_level(b, v, rel, same);
}

static int bind_again(struct binder *b, struct write_view *v, struct rel *row, struct rel **out,
                      struct err *err)
{
    int rc = bind_view(b, v->name, v->command, TAKER_ANY, out, err);
    if (rc == 0)
        map_view_to_row(b, v, *out, row);
    return rc;
}

static const struct cat_object *copy_table(struct binder *b, const struct cat_object *table)
{
    struct cat_object *copy = arena_new(b->arena, struct cat_object);
    /* Do not copy the reference count, which other threads may be changing. */
    memcpy(copy, table, offsetof(struct cat_object, refs));
    struct cat_relation *r = copy->relation = arena_memdup(b->arena, table->relation, sizeof *r);
    r->columns = arena_memdup(b->arena, r->columns, r->n_columns * sizeof *r->columns);
    return copy;
}

/* Copies the views' column defaults into `table`, which must be a private copy. If several views
 * have a default for a column, the outermost one wins. */
static void take_defaults(struct binder *b, struct rel *view, struct cat_relation *table)
{
    bool *taken = arena_array(b->arena, bool, table->n_columns);
    for (; is_view(view); view = rel_below(b, view)) {
        for (uint32_t i = 0; i < view->object->relation->n_columns; i++) {
            const struct cat_column *own = &view->object->relation->columns[i];
            const struct cat_column *c =
                own->has_default ? cat_column_at(table, trace_column(b, view, i, true)) : NULL;
            if (!c || taken[c - table->columns])
                continue;
            taken[c - table->columns] = table->columns[c - table->columns].has_default = true;
            table->columns[c - table->columns].default_expr = own->default_expr;
        }
    }
}

/* Creates the target relation for the underlying relation `below`, with `table` as its definition.
 * A view that handles UPDATE or DELETE itself is bound as a query, because its old rows must be
 * read. */
static int make_target(struct binder *b, const struct rel *below, const struct cat_object *table,
                       const struct write_view *v, struct rel **target, struct err *err)
{
    uint8_t command = command_of(v->verb);
    struct ast_range_var *name = ast_new(b->arena, range_var);
    name->name = stored_name_of_object(b->arena, table->oid);
    if (!below->takes_writes || command == PLAN_INSERT) {
        *target = bind_object_rel(b, table);
        bind_table_columns(b, *target, table, !below->partitioned);
        bind_partition_target(b, *target, command == PLAN_INSERT);
    } else if (bind_view(b, name, v->command, TAKER_ANY, target, err)) {
        return err->code;
    }
    (*target)->object = table;
    (*target)->takes_writes = below->takes_writes;
    if (below->takes_writes)
        (*target)->n_columns = (*target)->n_visible;
    return 0;
}

static int refuse_computed(const struct write_view *v, uint32_t at, struct err *err)
{
    err_set(err, ERR_FEATURE_NOT_SUPPORTED, "cannot %s column \"%s\" of view \"%s\"", v->verb,
            v->named->columns[at].name, v->named->object->name);
    return err_detail(
        err, "View columns that are not columns of their base relation are not updatable.");
}

/* Creates the target for the view v->named, which is updatable. */
static int open_target(struct binder *b, struct write_view *v, struct rel **target, struct err *err)
{
    v->last = &v->levels;
    if (v->named->takes_writes) {
        /* An INSERT does not run the query of such a view. */
        for (uint32_t i = v->named->number + 1; v->verb[0] == 'i' && i < b->n_rels; i++)
            b->rels[i]->access = NULL;
        int rc = make_target(b, v->named, v->named->object, v, target, err);
        (*target)->alias = v->named->alias;
        return rc;
    }
    const struct cat_object *table = copy_table(b, table_below(b, v->named)->object);
    take_defaults(b, v->named, table->relation);
    v->columns = arena_array(b->arena, const struct cat_column *, v->named->n_visible + 1);
    for (uint32_t i = 0; i < v->named->n_visible; i++) {
        v->columns[i] = cat_column_at(table->relation, trace_column(b, v->named, i, true));
        /* Released versions ignore the default of a computed column. */
        if (!v->columns[i] && v->verb[0] == 'i' && b->view->pg_version >= PG_18 &&
            v->named->object->relation->columns[i].has_default)
            return refuse_computed(v, i, err);
    }
    if (make_target(b, table_below(b, v->named), table, v, target, err))
        return err->code;
    (*target)->through = v;
    map_view_to_row(b, v, v->named, *target);
    return 0;
}

int write_view_open(struct binder *b, const struct ast_range_var *name, const char *verb,
                    struct rel **target, struct err *err)
{
    struct write_view *v = arena_new(b->arena, struct write_view);
    *v = (struct write_view){.name = name, .verb = verb, .command = command_of(verb)};
    if (bind_view(b, name, v->command, TAKER_ANY, &v->named, err) ||
        check_updatable(b, v->named, verb, false, err))
        return err->code;
    return open_target(b, v, target, err);
}

/* Fails if the first view of the chain that handles one of the actions cannot handle all. */
static int check_merged_views(struct binder *b, struct rel *view, const char *const *verbs,
                              uint32_t count, struct err *err)
{
    for (; is_view(view) || view->takes_writes; view = rel_below(b, view)) {
        const struct cat_object **rules;
        uint32_t handled = 0;
        if (rules_in_force(b, view->object, PLAN_MERGE, &rules)) {
            err_set(err, ERR_FEATURE_NOT_SUPPORTED, "cannot execute MERGE on relation \"%s\"",
                    view->object->name);
            return err_detail(err, "MERGE is not supported for relations with rules.");
        }
        for (uint32_t i = 0; i < count; i++)
            handled +=
                write_view_has_trigger(b->view, view->object, command_of(verbs[i]), b->arena);
        if (handled == count || find_obstacle(b, view))
            return 0;
        if (!handled)
            continue;
        err_set(err, ERR_FEATURE_NOT_SUPPORTED, "cannot merge into view \"%s\"",
                view->object->name);
        err_detail(err, "MERGE is not supported for views with INSTEAD OF triggers for some "
                        "actions but not all.");
        return err_hint(err, "To enable merging into the view, either provide a full set of "
                             "INSTEAD OF triggers or drop the existing INSTEAD OF triggers.");
    }
    return 0;
}

int write_view_open_merge(struct binder *b, const struct ast_range_var *name,
                          const char *const *verbs, uint32_t count, struct rel **target,
                          struct err *err)
{
    struct write_view *v = arena_new(b->arena, struct write_view);
    *v = (struct write_view){.name = name, .verb = "merge into"};
    for (uint32_t i = 0; i < count; i++) {
        v->command = command_of(verbs[i]);
        if (bind_view(b, name, v->command, TAKER_ANY, &v->named, err) ||
            check_merged_views(b, v->named, verbs, count, err) ||
            check_updatable(b, v->named, verbs[i], true, err))
            return err->code;
    }
    if (!count) { /* DO NOTHING only reads, which every view can do. */
        v->command = PLAN_MERGE;
        if (bind_view(b, name, v->command, TAKER_ANY, &v->named, err))
            return err->code;
    }
    return open_target(b, v, target, err);
}

const struct cat_column *write_view_column(const struct write_view *v, const char *name,
                                           struct err *err)
{
    const struct cat_column *own = cat_column_named(v->named->object->relation, name);
    if (!own)
        err_set(err, ERR_UNDEFINED_COLUMN, "column \"%s\" of relation \"%s\" does not exist", name,
                v->named->object->name);
    else if (!v->columns[own->attnum - 1])
        refuse_computed(v, (uint32_t)own->attnum - 1, err);
    return own ? v->columns[own->attnum - 1] : NULL;
}

const struct cat_column **write_view_row(struct binder *b, const struct write_view *v, uint32_t *n)
{
    *n = v->named->n_visible;
    const struct cat_column **row = arena_array(b->arena, const struct cat_column *, *n + 1);
    for (uint32_t i = 0; i < *n; i++)
        row[i] = v->columns[i] ? v->columns[i] : &v->named->object->relation->columns[i];
    return row;
}

int write_view_check_row(const struct write_view *v, uint32_t n, struct err *err)
{
    for (uint32_t i = 0; i < n; i++) {
        if (!v->columns[i])
            return refuse_computed(v, i, err);
        for (uint32_t k = 0; k < i; k++)
            if (v->columns[k] == v->columns[i])
                return err_set(err, ERR_SYNTAX_ERROR, "multiple assignments to same column \"%s\"",
                               v->columns[i]->name);
    }
    return 0;
}

/* ---- ON CONFLICT ---- */

static const char *table_name_of(const struct write_view *v, const char *name)
{
    const struct cat_column *own = cat_column_named(v->named->object->relation, name);
    return own && v->columns[own->attnum - 1] ? v->columns[own->attnum - 1]->name : name;
}

static int rename_column(struct ast_node *node, void *arg)
{
    if (ast_is(index_elem, node) && ast_to(index_elem, node)->name)
        ast_to(index_elem, node)->name = table_name_of(arg, ast_to(index_elem, node)->name);
    if (ast_is(column_ref, node) && ast_count(ast_to(column_ref, node)->fields) == 1 &&
        ast_is(string, ast_to(column_ref, node)->fields->items[0])) {
        struct ast_string *name = ast_to(string, ast_to(column_ref, node)->fields->items[0]);
        name->text = table_name_of(arg, name->text);
    }
    return 0;
}

const struct ast_on_conflict *write_view_conflict(struct binder *b, const struct rel *target,
                                                  const struct ast_on_conflict *c)
{
    if (!target->through)
        return c;
    struct ast_on_conflict *copy = ast_to(on_conflict, ast_copy(b->arena, &c->node));
    copy->targets = NULL;
    copy->where = NULL;
    ast_walk(&copy->node, b->arena, rename_column, target->through);
    return copy;
}

int write_view_present(struct binder *b, const struct rel *target, struct rel **row,
                       struct err *err)
{
    bool has_view = target->through && target->through->name;
    return has_view ? bind_again(b, target->through, *row, row, err) : 0;
}

int write_view_excluded(struct binder *b, const struct rel *target, struct rel **excluded,
                        struct err *err)
{
    int rc = write_view_present(b, target, excluded, err);
    (*excluded)->alias = "excluded";
    if (target->through)
        (*excluded)->access = target->through->named->access;
    return rc;
}

/* ---- the views' conditions ---- */

/* Prepends the WHERE conditions of `view` and its underlying views to `where`. The innermost view's
 * condition comes first, because it may protect the others from rows that they must not see. */
static struct expr *add_conditions(struct binder *b, struct rel *view, struct expr *where)
{
    for (; is_view(view); view = rel_below(b, view))
        where = expr_both(b->arena, view->query->where, where);
    return where;
}

/* Adds the views' WHERE conditions to *where, respecting security barriers. `view` must have been
 * bound for this use only. */
static int restrict_by(struct binder *b, struct rel *target, struct rel *view, struct expr **where,
                       struct err *err)
{
    for (uint32_t depth = 0; is_view(view); view = rel_below(b, view), depth++) {
        struct rel *again;
        if (!view->query->is_barrier || !view->query->where) {
            *where = expr_both(b->arena, view->query->where, *where);
            continue;
        }
        if (bind_again(b, target->through, target, &again, err))
            return err->code;
        for (uint32_t i = 0; i < depth; i++)
            again = rel_below(b, again);
        *where = bind_behind_guard(b, target, view->query->where, add_conditions(b, again, NULL),
                                   *where);
        b->has_guards = true;
    }
    return 0;
}

int write_view_restrict(struct binder *b, struct rel *target, struct expr **condition,
                        struct err *err)
{
    struct rel *view;
    if (!target->through)
        return 0;
    int rc = bind_again(b, target->through, target, &view, err);
    return rc ? rc : restrict_by(b, target, view, condition, err);
}

int write_view_mask(struct binder *b, struct rel *target, struct expr **value, struct err *err)
{
    struct rel *view;
    if (!target->through)
        return 0;
    int rc = bind_again(b, target->through, target, &view, err);
    if (rc)
        return rc;
    for (; is_view(view); view = rel_below(b, view))
        if (view->query->where)
            *value = row_mask_value(b, view->query->where, *value);
    return 0;
}

static int restrict_rows(struct binder *b, struct query *q, struct rel *target, struct err *err)
{
    struct write_view *v = target->through;
    struct expr *shown = add_conditions(b, v->named, NULL);
    if (q->recheck || (shown && expr_traits(shown) & EXPR_HAS_SUBQUERY)) {
        q->recheck = q->recheck ? q->recheck : q->where;
        if (write_view_restrict(b, target, &q->recheck, err))
            return err->code;
    }
    return restrict_by(b, target, v->named, &q->where, err);
}

/* Returns the view's check_option, "local" or "cascaded", or NULL if it has none. */
static const char *check_option_of(const struct rel *view)
{
    static const char prefix[] = "check_option=";
    const struct cat_relation *r = view->object->relation;
    for (uint32_t i = 0; i < r->n_options; i++)
        if (strncmp(r->options[i], prefix, sizeof prefix - 1) == 0)
            return r->options[i] + sizeof prefix - 1;
    return NULL;
}

static int add_checks(struct binder *b, struct rel *target, struct err *err)
{
    struct write_view *v = target->through;
    struct rel *view = v->named;
    while (is_view(view) && !check_option_of(view))
        view = rel_below(b, view);
    int rc = is_view(view) ? bind_again(b, v, target, &view, err) : 0;
    for (bool cascaded = false; rc == 0 && is_view(view); view = rel_below(b, view)) {
        const char *option = check_option_of(view);
        cascaded |= option && strcmp(option, "cascaded") == 0;
        if (!view->query->where || !(option || cascaded))
            continue;
        struct expr *holds = expr_new(b->arena, EXPR_BOOL_TEST, TYPE_BOOL, -1, 1);
        holds->sub = EXPR_IS_TRUE;
        holds->args[0] = view->query->where;
        struct view_check *check = arena_new(b->arena, struct view_check);
        *check = (struct view_check){v->checks, view->object->name, holds};
        v->checks = check;
    }
    return rc;
}

int write_view_finish(struct binder *b, struct query *q, struct err *err)
{
    struct rel *target = b->rels[q->target_rel];
    if (!target->through)
        return 0;
    int rc = q->command == PLAN_INSERT || q->merge ? 0 : restrict_rows(b, q, target, err);
    return rc || q->command == PLAN_DELETE ? rc : add_checks(b, target, err);
}
