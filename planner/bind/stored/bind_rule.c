/* bind_rule.c: binds the conditions and actions of rewrite rules. */
#include "planner/bind/stored/bind_rule.h"

#include <assert.h>
#include <string.h>

#include "parser/ast_print.h"
#include "parser/parser.h"
#include "planner/bind/bind_dml.h"
#include "planner/bind/bind_returning.h"
#include "planner/bind/stored_context.h"
#include "planner/bind/write_view.h"
#include "planner/catalog/dependency.h"
#include "planner/catalog/stored_tree.h"
#include "types/stored/stored_text.h"

enum { OLD, NEW };
enum { WRITER_REWRITES_MAX = 16 };

/* The state for applying one rule to a statement. */
struct rule_state {
    struct binder *b;
    struct query *q;
    struct rel *target;
    struct rel *names[2];
    struct ast_node *condition, *action;
    const char *action_text; /* The stored form of `action`, or NULL. */
    /* For each generated column of the target, its value in NEW. NULL for other columns. */
    struct expr **generated;
    const struct cat_object *relation;
    uint8_t command;
    struct query *reader; /* The part of the action that is joined with `rows`. */
    struct rel *rows;
    uint32_t capacity; /* The allocated size of the target list of rows->query. */
};

uint32_t rules_of_statement(struct binder *b, const struct query *q, const struct cat_object ***out)
{
    if (q->command == PLAN_SELECT)
        return 0;
    const struct cat_object *target = b->rels[q->target_rel]->object;
    uint32_t n = rules_in_force(b, target, q->command, out);
    /* An upsert would bypass the UPDATE rules, so bind_rule_check must see them and reject it. */
    if (!n && q->conflict && q->conflict->action == PLAN_CONFLICT_UPDATE)
        return rules_in_force(b, target, PLAN_UPDATE, out);
    return n;
}

/* ---- OLD and NEW ---- */

struct mention {
    /* The name to search for. A NULL `column` matches any column of `row`. */
    const char *row, *column;
    bool found;
};

static int find_mention(struct ast_node *node, void *arg)
{
    struct mention *m = arg;
    const struct ast_list *f = ast_is(column_ref, node) ? ast_to(column_ref, node)->fields : NULL;
    if (!f || !ast_is(string, f->items[0]))
        return 0;
    const char *first = ast_string_at(f, 0);
    if (strcmp(first, m->row) == 0)
        m->found = !m->column || f->count == 1 || !ast_is(string, f->items[1]) ||
                   strcmp(ast_string_at(f, 1), m->column) == 0;
    return m->found ? -1 : 0;
}

static bool mentions(const struct rule_state *a, const char *row, const char *column)
{
    struct mention m = {row, column};
    if (a->condition)
        ast_walk(a->condition, a->b->arena, find_mention, &m);
    if (a->action && !m.found)
        ast_walk(a->action, a->b->arena, find_mention, &m);
    return m.found;
}

static void make_names(struct rule_state *a, const struct cat_object *relation, uint8_t command)
{
    a->relation = relation;
    a->command = command;
    for (int i = OLD; i <= NEW; i++) {
        if (command == (i == OLD ? PLAN_INSERT : PLAN_DELETE))
            continue;
        struct rel *rel = a->names[i] = bind_object_rel(a->b, relation);
        rel->alias = i == OLD ? "old" : "new";
        rel->n_columns = rel->n_visible;
        rel->partitioned = false;
        rel->is_rule_row = true;
    }
}

static struct expr *written_to(const struct rule_state *a, uint32_t at)
{
    if (a->q->command == PLAN_INSERT)
        return a->q->targets[at].expr;
    return a->q->set_exprs[at] ? a->q->set_exprs[at] : rel_column_expr(a->b, a->target, at);
}

static struct expr *read_written(struct expr *e, void *rule_state, struct err *err)
{
    return e->op == EXPR_COLUMN ? written_to(rule_state, e->index) : e;
}

/* Fills a->generated. The statement supplies no value for a generated column, so NEW must compute
 * the value that will be stored. */
static int find_generated(struct rule_state *a, struct err *err)
{
    const struct rel *target = a->target;
    a->generated = arena_array(a->b->arena, struct expr *, target->n_columns + 1);
    for (uint32_t i = 0; target->kind == REL_TABLE && i < a->names[NEW]->n_visible; i++) {
        const struct cat_column *c =
            cat_column_at(target->object->relation, target->columns[i].attnum);
        struct expr *e;
        if (!c || !c->generated_expr)
            continue;
        struct cat_column base = {.name = c->name, .type_oid = c->type_oid, .typmod = c->typmod};
        if (bind_stored_value(a->b, target->object, target->number, c->generated_expr, &base, &e,
                              err) ||
            expr_rewrite(a->b->arena, e, read_written, a, &a->generated[i], err))
            return err->code;
    }
    return 0;
}

/* Returns column `at` of OLD or NEW as an expression over the original statement's relations. A
 * column that the rule does not mention becomes NULL so that it is not computed. */
static struct expr *value_of(const struct rule_state *a, int row, uint32_t at)
{
    const struct rel_column *c = &a->target->columns[at];
    if (!mentions(a, a->names[row]->alias, c->name))
        return expr_const_null(a->b->arena, c->type, c->typmod);
    if (row == OLD)
        return rel_column_expr(a->b, a->target, at);
    return a->generated[at] ? a->generated[at] : written_to(a, at);
}

static struct view_level *add_level(struct binder *b, struct view_level *before, uint32_t rel,
                                    struct query *query)
{
    struct view_level *level = arena_new(b->arena, struct view_level);
    *level = (struct view_level){before, rel, query};
    return level;
}

/* Returns, in order, all column substitutions that map the statement's names to its relations:
 * first those of earlier rules, then those of the views that it writes through. */
static struct view_level *levels_of(struct binder *b, const struct query *q)
{
    const struct write_view *through = b->rels[q->target_rel]->through;
    const struct view_level *lists[2] = {q->levels, through ? through->levels : NULL};
    struct view_level *first = NULL, **last = &first;
    for (int i = 0; i < 2; i++) {
        for (const struct view_level *l = lists[i]; l; l = l->next) {
            *last = add_level(b, NULL, l->rel, l->query);
            last = &(*last)->next;
        }
    }
    return first;
}

static struct expr *add_to_rows(struct rule_state *a, struct expr *e)
{
    struct query *q = a->rows->query;
    uint32_t n = q->n_targets++, capacity = a->capacity;
    a->rows->columns = bind_grow(a->b, a->rows->columns, n, &capacity, sizeof *a->rows->columns);
    q->targets = bind_grow(a->b, q->targets, n, &a->capacity, sizeof *q->targets);
    q->targets[n] = (struct target){.expr = e, .name = "?column?"};
    a->rows->columns[n] = (struct rel_column){
        .name = "?column?", .type = e->type, .typmod = e->typmod, .collation = e->collation};
    a->rows->n_columns = a->rows->n_visible = n + 1;
    return rel_column_expr(a->b, a->rows, n);
}

/* Adds to the query `user` the column substitutions that define the rule's OLD and NEW. Their
 * values come from a->rows, the subquery of the rows that the original statement would write, or
 * directly from that statement if there is no such subquery. */
static void define_old_and_new(struct rule_state *a, struct query *user)
{
    for (int i = OLD; i <= NEW; i++) {
        if (!a->names[i])
            continue;
        struct query *values = arena_new(a->b->arena, struct query);
        values->targets = arena_array(a->b->arena, struct target, a->names[i]->n_visible + 1);
        for (uint32_t c = 0; c < a->names[i]->n_visible; c++) {
            struct expr *e = value_of(a, i, c);
            values->targets[c].expr = a->rows && e->op != EXPR_CONST ? add_to_rows(a, e) : e;
        }
        user->levels = add_level(a->b, user->levels, a->names[i]->number, values);
    }
}

static bool is_column(const struct expr *e)
{
    return e->op == EXPR_COLUMN;
}

/* Removes the original statement's target table from the subquery that supplies OLD and NEW, if
 * neither a WHERE clause nor any value refers to the table. The rule's action then runs once
 * instead of once per row. */
static void drop_unused_target(struct rule_state *a)
{
    struct query *q = a->rows->query;
    bool reads = q->where || !q->from || !q->from->is_leaf || a->q->command == PLAN_INSERT;
    for (uint32_t i = 0; i < q->n_targets; i++)
        reads |= expr_contains(q->targets[i].expr, is_column);
    if (!reads)
        q->from = NULL;
}

static void make_rows(struct rule_state *a)
{
    struct query *rows = arena_new(a->b->arena, struct query);
    *rows = (struct query){.from = a->q->from,
                           .where = a->q->where,
                           .has_srf = a->q->has_srf,
                           /* The row security policies of the statement's table must be evaluated
                            * first. */
                           .is_barrier = true,
                           .levels = levels_of(a->b, a->q)};
    a->rows = bind_new_rel(a->b, REL_SUBQUERY, a->target->alias);
    a->rows->query = rows;
    a->b->n_queries++;
}

/* ---- the condition and the action ---- */

static int bind_condition(struct rule_state *a, struct query *q, struct expr **out, struct err *err)
{
    struct scope s = {.query = q};
    for (int i = OLD; i <= NEW; i++)
        if (a->names[i] && scope_add_rel(a->b, &s, a->names[i], true, err))
            return err->code;
    return bind_bool(a->b, &s, a->condition, CLAUSE_WHERE, "WHERE", out, err);
}

static int bind_select(struct rule_state *a, struct query **out, struct err *err)
{
    struct binder *b = a->b;
    struct query *q = *out = arena_new(b->arena, struct query), *inner;
    struct scope s = {.query = q};
    if (rule_offer_names(b, &s, err) || bind_query(b, &s, a->action, false, &inner, err))
        return err->code;
    struct rel *rel = bind_new_rel(b, REL_SUBQUERY, "*SELECT*");
    rel->query = inner;
    rel->columns = arena_array(b->arena, struct rel_column, inner->n_targets + 1);
    q->targets = arena_array(b->arena, struct target, inner->n_targets + 1);
    for (uint32_t i = 0; i < inner->n_targets && !inner->targets[i].junk; i++) {
        const struct target *t = &inner->targets[i];
        rel->columns[i] =
            (struct rel_column){.name = t->name, .type = t->expr->type, .typmod = t->expr->typmod};
        q->n_targets = rel->n_columns = rel->n_visible = i + 1;
        q->targets[i] = (struct target){.expr = rel_column_expr(b, rel, i), .name = t->name};
    }
    q->from = bind_leaf(b, rel);
    return 0;
}

/* Returns the SELECT that is the action or supplies its rows, or NULL if there is no plain one. */
static const struct ast_select_stmt *find_select(const struct ast_node *action)
{
    const struct ast_node *query =
        ast_is(insert_stmt, action) ? ast_to(insert_stmt, action)->query : action;
    const struct ast_select_stmt *select =
        ast_is(select_stmt, query) ? ast_to(select_stmt, query) : NULL;
    return select && select->targets && !select->locking ? select : NULL;
}

static int bind_action_with(struct rule_state *a, const struct rule_passed *passed,
                            const struct ast_select_stmt *select, struct query **out,
                            struct err *err)
{
    struct binder *b = a->b;
    struct rule_context *context = b->rules = arena_new(b->arena, struct rule_context);
    *context = (struct rule_context){passed, {a->names[OLD], a->names[NEW]}, select};
    b->casts = a->action_text ? stored_casts_of(a->action_text) : NULL;
    int rc = ast_is(select_stmt, a->action) ? bind_select(a, out, err)
                                            : bind_statement(b, NULL, a->action, out, err);
    b->casts = NULL; /* The condition has its own list. */
    if (!rc)
        a->reader = context->reader ? context->reader : *out;
    return rc;
}

/* Returns whether the action binds with OLD and NEW in the FROM clause of its SELECT. The attempt
 * leaves the binder and the action unchanged. */
static bool can_join_in_select(const struct rule_state *a)
{
    struct binder b;
    struct rule_state trial = {.b = &b, .action_text = a->action_text};
    struct query *unused = NULL;
    struct err err;
    bind_init(&b, a->b->opt, a->b->arena);
    b.view_depth = a->b->view_depth;
    b.as_role = a->b->as_role;
    trial.action = ast_copy(b.arena, a->action);
    make_names(&trial, a->relation, a->command);

    int rc = bind_action_with(&trial, NULL, find_select(trial.action), &unused, &err);
    return rc != ERR_GROUPING_ERROR && rc != ERR_UNDEFINED_TABLE &&
           rc != ERR_INVALID_COLUMN_REFERENCE;
}

/* The statement's rows are joined inside the action's SELECT, so that aggregates, DISTINCT and
 * LIMIT cover all of them. Cairn also accepts OLD and NEW where PostgreSQL does not, such as
 * ungrouped beside an aggregate. Such a SELECT runs for each row. */
static int bind_action(struct rule_state *a, const struct rule_passed *passed, struct query **out,
                       struct err *err)
{
    const struct ast_select_stmt *select = find_select(a->action);
    return bind_action_with(a, passed, select && can_join_in_select(a) ? select : NULL, out, err);
}

static int parse_one(struct binder *b, const char *sql, struct ast_node **out, struct err *err)
{
    struct parse_result parsed;
    if (stored_tree_parse(b->view, sql, b->arena, &parsed, err) || bug_if(parsed.count != 1, err))
        return err->code;
    *out = parsed.statements[0].node;
    return 0;
}

/* Parses the rule's stored condition and the text `action`, and sets up OLD and NEW. `action` is
 * NULL if only the condition is needed. */
static int read_rule(struct rule_state *a, const struct cat_object *rule, const char *action,
                     struct err *err)
{
    const char *condition =
        stored_tree_name_targets(a->b->view, rule->rule->condition, a->b->arena);
    a->action_text = action;
    const struct cat_object *relation = catalog_view_object(a->b->view, rule->parent_oid);
    if (bug_if(!relation, err) ||
        (condition &&
         parse_expression(condition, strlen(condition), a->b->arena, &a->condition, err)) ||
        (action && parse_one(a->b, action, &a->action, err)))
        return err->code;
    make_names(a, relation, rule->rule->command);
    return a->q && a->names[NEW] ? find_generated(a, err) : 0;
}

/* ---- RETURNING ---- */

struct substitution {
    struct rule_state *a;
    uint32_t rel;
    const struct query *values;
    /* The rule's action, or NULL except in the last substitution step. In that step, the action's
     * RETURNING list replaces the columns of `rel`, and other columns are passed through the
     * subquery that supplies OLD and NEW. */
    const struct query *action;
};

static struct expr *substitute(struct expr *e, void *arg, struct err *err)
{
    const struct substitution *s = arg;
    if (e->op == EXPR_SUBQUERY) {
        struct query *q = ((struct sub_link *)e->extra)->query;
        for (uint32_t i = 0; i < q->n_params && i < e->n_args; i++)
            q->params[i].from = e->args[i];
    }
    if (e->op != EXPR_COLUMN || (!s->action && e->rel != s->rel))
        return e;
    if (!s->action)
        return s->values->targets[e->index].expr;
    if (bind_rel(s->a->b, e->rel)->kind == REL_EXCLUDED) /* OLD or NEW of RETURNING. */
        return e;
    if (e->rel == s->rel && e->index < s->action->n_returning)
        return s->action->returning[e->index].expr;
    if (e->rel != s->rel && s->action->command != PLAN_INSERT)
        return add_to_rows(s->a, e);
    err_set(err, ERR_FEATURE_NOT_SUPPORTED,
            "RETURNING references a column that the rule does not return");
    return NULL;
}

static int substitute_all(struct substitution *s, struct err *err)
{
    struct query *q = s->a->q;
    for (uint32_t i = 0; i < q->n_returning; i++)
        if (expr_rewrite(s->a->b->arena, q->returning[i].expr, substitute, s, &q->returning[i].expr,
                         err))
            return err->code;
    return 0;
}

static int pass_returning(struct rule_state *a, struct query *action, struct err *err)
{
    if (!action->n_returning || !a->q->n_returning) {
        action->n_returning = 0;
        return 0;
    }
    if (bind_returning_for_rule(a->b, a->q, action, err))
        return err->code;
    const struct view_level *lists[] = {a->q->returned ? a->q->returned->first_levels : NULL,
                                        a->rows->query->levels};
    for (int i = 0; i < 2; i++)
        for (const struct view_level *l = lists[i]; l; l = l->next)
            if (substitute_all(&(struct substitution){a, l->rel, l->query}, err))
                return err->code;
    if (substitute_all(&(struct substitution){a, a->target->number, NULL, action}, err))
        return err->code;
    action->returning = a->q->returning;
    action->n_returning = a->q->n_returning;
    return 0;
}

/* ---- applying a rule ---- */

/* Prepends the WITH queries of `from` to those of `to`, because WITH must be at the top level of
 * the rewritten statement. */
static void pass_ctes(struct binder *b, const struct query *from, struct query *to)
{
    struct cte **all = arena_array(b->arena, struct cte *, from->n_ctes + to->n_ctes + 1);
    for (uint32_t i = 0; i < from->n_ctes + to->n_ctes; i++)
        all[i] = i < from->n_ctes ? from->ctes[i] : to->ctes[i - from->n_ctes];
    to->ctes = all;
    to->n_ctes += from->n_ctes;
    to->shares |= from->shares;
}

static void join_rows(struct rule_state *a, struct query *action)
{
    struct join_node *rows = bind_leaf(a->b, a->rows), *own = action->from;
    action->from = own ? arena_new(a->b->arena, struct join_node) : rows;
    if (own)
        *action->from = (struct join_node){.type = PLAN_JOIN_INNER, .left = rows, .right = own};
}

/* Binds a NOTIFY action as a call of pg_notify. The notification is sent once, regardless of the
 * number of rows. */
static int bind_notify(struct binder *b, const struct ast_notify_stmt *notify, struct query **out,
                       struct err *err)
{
    struct ast_node *call;
    const char *sql = arena_printf(
        b->arena, "SELECT pg_catalog.pg_notify(%s, %s)", ast_print_literal(b->arena, notify->name),
        ast_print_literal(b->arena, notify->payload ? notify->payload : ""));
    return parse_one(b, sql, &call, err) ? err->code : bind_query(b, NULL, call, true, out, err);
}

static int apply_action(struct rule_state *a, const struct rule_passed *passed, struct query **out,
                        struct err *err)
{
    struct binder *b = a->b;
    struct expr *condition = NULL;
    if (ast_is(notify_stmt, a->action))
        return bind_notify(b, ast_to(notify_stmt, a->action), out, err);
    make_rows(a);
    if (bind_action(a, passed, out, err) ||
        (a->condition && bind_condition(a, a->reader, &condition, err)))
        return err->code;
    struct query *action = *out;
    if (condition && action->command != PLAN_INSERT && action->command != PLAN_SELECT &&
        (action->recheck || expr_traits(condition) & EXPR_HAS_SUBQUERY)) {
        /* The recheck of a concurrently updated row needs its own copy of the rule's condition,
         * because the rewriter may turn `condition` into a join. */
        struct expr *again;
        if (bind_condition(a, action, &again, err))
            return err->code;
        action->recheck =
            expr_both(b->arena, action->recheck ? action->recheck : action->where, again);
    }
    if (condition)
        a->reader->where = expr_both(b->arena, a->reader->where, condition);
    define_old_and_new(a, a->reader);
    if (pass_returning(a, action, err))
        return err->code;
    drop_unused_target(a);
    join_rows(a, a->reader);
    pass_ctes(b, a->q, action);
    return 0;
}

struct outer_state {
    uint32_t as_role;
    const char *casts;
};

/* Prepares the binder for a rule's stored text, which runs with the privileges of the relation's
 * owner and must not use the statement's error positions or routine variables. Returns the previous
 * state for leave_rule. */
static struct outer_state enter_rule(struct binder *b, const struct cat_object *rule)
{
    struct outer_state outer = {b->as_role, bind_enter_stored(b, NULL)};
    b->as_role = catalog_view_object(b->view, rule->parent_oid)->owner;
    return outer;
}

static void leave_rule(struct binder *b, struct outer_state outer)
{
    b->as_role = outer.as_role;
    bind_leave_stored(b, outer.casts);
}

int bind_rule_action(struct binder *b, struct query **q, const struct cat_object *rule,
                     uint32_t action, const struct rule_passed *passed, struct err *err)
{
    struct rule_state a = {.b = b, .q = *q, .target = b->rels[(*q)->target_rel]};
    if (bind_check_rels(b, err) || read_rule(&a, rule, rule->rule->actions.items[action], err))
        return err->code;
    struct outer_state outer = enter_rule(b, rule);
    int rc = apply_action(&a, passed, q, err);
    leave_rule(b, outer);
    return rc;
}

int bind_rule_exception(struct binder *b, struct query *q, const struct cat_object *rule,
                        struct err *err)
{
    struct rule_state a = {.b = b, .q = q, .target = b->rels[q->target_rel]};
    struct expr *fails = expr_new(b->arena, EXPR_BOOL_TEST, TYPE_BOOL, -1, 1);
    fails->sub = EXPR_IS_NOT_TRUE;
    if (read_rule(&a, rule, NULL, err))
        return err->code;
    struct outer_state outer = enter_rule(b, rule);
    int rc = bind_condition(&a, q, &fails->args[0], err);
    leave_rule(b, outer);
    if (rc)
        return rc;
    q->where = expr_both(b->arena, q->where, fails);
    if (q->recheck)
        q->recheck = expr_both(b->arena, q->recheck, fails);
    define_old_and_new(&a, q);
    return 0;
}

static bool returns(struct binder *b, const char *action)
{
    struct ast_node *stmt = NULL;
    struct err ignored;
    if (parse_one(b, action, &stmt, &ignored))
        return false;
    return ast_is(insert_stmt, stmt) ? ast_to(insert_stmt, stmt)->returning != NULL
           : ast_is(update_stmt, stmt)
               ? ast_to(update_stmt, stmt)->returning != NULL
               : ast_is(delete_stmt, stmt) && ast_to(delete_stmt, stmt)->returning != NULL;
}

int bind_rule_check(struct binder *b, const struct query *q, const struct cat_object *const *rules,
                    uint32_t n, struct err *err)
{
    const char *name = b->rels[q->target_rel]->object->name, *verb = rule_command_name(q->command);
    uint32_t n_returning = 0;
    bool instead = false;
    if (q->command == PLAN_MERGE) {
        err_set(err, ERR_FEATURE_NOT_SUPPORTED, "cannot execute MERGE on relation \"%s\"", name);
        return err_detail(err, "MERGE is not supported for relations with rules.");
    }
    if (q->conflict)
        return err_set(
            err, ERR_FEATURE_NOT_SUPPORTED,
            "INSERT with ON CONFLICT clause cannot be used with table that has INSERT or "
            "UPDATE rules");
    for (uint32_t i = 0; q->n_returning && i < n; i++) {
        instead |= rules[i]->rule->instead;
        for (uint32_t k = 0; k < rules[i]->rule->actions.n; k++)
            n_returning += returns(b, rules[i]->rule->actions.items[k]);
    }
    if (n_returning > 1)
        return err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                       "cannot have RETURNING lists in multiple rules");
    if (!instead || n_returning)
        return 0;
    err_set(err, ERR_FEATURE_NOT_SUPPORTED, "cannot perform %s RETURNING on relation \"%s\"", verb,
            name);
    return err_hint(err, "You need an unconditional ON %s DO INSTEAD rule with a RETURNING clause.",
                    verb);
}

int bind_rule_writer(struct binder *b, struct scope *parent, const struct ast_node *stmt,
                     struct query **out, struct err *err)
{
    struct rule_context *outer = b->rules;
    const struct cat_object **rules;
    b->rules = NULL;
    int rc = bind_statement(b, parent, stmt, out, err);
    for (uint32_t turn = 0, n; !rc && (n = rules_of_statement(b, *out, &rules)); turn++) {
        const struct cat_rule *r = rules[0]->rule;
        bool is_plain = n == 1 && r->instead && !r->condition && r->actions.n == 1;
        if (turn == WRITER_REWRITES_MAX)
            return err_set(err, ERR_INVALID_OBJECT_DEFINITION,
                           "infinite recursion detected in rules for relation \"%s\"",
                           b->rels[(*out)->target_rel]->object->name);
        rc = bind_rule_check(b, *out, rules, n, err);
        if (!rc && is_plain)
            rc = bind_rule_action(b, out, rules[0], 0, NULL, err);
        if (!rc && (!is_plain || (*out)->command == PLAN_SELECT))
            rc = err_set(
                err, ERR_FEATURE_NOT_SUPPORTED,
                "only an unconditional DO INSTEAD rule with one INSERT, UPDATE or DELETE is "
                "supported for data-modifying statements in WITH");
    }
    b->rules = outer;
    return rc;
}

/* ---- CREATE RULE ---- */

static int check_returned(const struct rule_state *a, const struct ast_rule_stmt *stmt,
                          const struct query *action, struct err *err)
{
    const struct rel *row = a->names[NEW] ? a->names[NEW] : a->names[OLD];
    assert(row);
    if (stmt->where || !stmt->instead)
        return err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                       "RETURNING lists are not supported in %s rules",
                       stmt->where ? "conditional" : "non-INSTEAD");
    /* A stored rule has no entries for the columns that were added after it. */
    if (action->n_returning > row->n_visible ||
        (action->n_returning < row->n_visible && !a->action_text))
        return err_set(err, ERR_INVALID_OBJECT_DEFINITION, "RETURNING list has too %s entries",
                       action->n_returning > row->n_visible ? "many" : "few");
    for (uint32_t i = 0; i < action->n_returning; i++) {
        const struct expr *e = action->returning[i].expr;
        const struct rel_column *c = &row->columns[i];
        if (e->type != c->type || (e->typmod != c->typmod && e->typmod != -1 && c->typmod != -1))
            return err_set(err, ERR_INVALID_OBJECT_DEFINITION,
                           "RETURNING list's entry %u has different %s from column \"%s\"", i + 1,
                           e->type != c->type ? "type" : "size", c->name);
    }
    return 0;
}

static int store_action(struct rule_state *a, const struct ast_rule_stmt *stmt, const char **bound,
                        struct err *err)
{
    struct query *q;
    for (int i = OLD; i <= NEW; i++)
        if (!a->names[i] && mentions(a, i == OLD ? "old" : "new", NULL))
            return err_set(err, ERR_INVALID_OBJECT_DEFINITION,
                           i == OLD ? "ON INSERT rule cannot use OLD"
                                    : "ON DELETE rule cannot use NEW");
    if (ast_is(notify_stmt, a->action)) {
        *bound = ast_print(a->b->arena, a->action);
        return stmt->where ? err_set(err, ERR_INVALID_OBJECT_DEFINITION,
                                     "rules with WHERE conditions can only have SELECT, INSERT, "
                                     "UPDATE, or DELETE actions")
                           : 0;
    }
    if (bind_action(a, NULL, &q, err) || (q->n_returning && check_returned(a, stmt, q, err)))
        return err->code;
    return bind_make_bound_query(a->b, a->action, bound, err);
}

int bind_rule_texts(const struct planner_options *options, const struct cat_object *relation,
                    const struct ast_rule_stmt *stmt, struct arena *arena, struct cat_rule *out,
                    struct err *err)
{
    uint32_t n = out->actions.n = ast_count(stmt->actions);
    out->actions.items = arena_array(arena, const char *, n + 1);
    for (uint32_t i = 0; i < n + (stmt->where != NULL); i++) {
        struct binder b;
        struct rule_state a = {.b = &b};
        struct expr *condition;
        bind_init(&b, options, arena);
        b.records_refs = true;
        make_names(&a, relation, out->command);
        *(i < n ? &a.action : &a.condition) = i < n ? stmt->actions->items[i] : stmt->where;
        if (i < n ? store_action(&a, stmt, &out->actions.items[i], err)
                  : bind_condition(&a, arena_new(arena, struct query), &condition, err) ||
                        bind_make_bound_query(&b, a.condition, &out->condition, err))
            return err->code;
    }
    return 0;
}

int bind_rule_verify(const struct planner_options *options, const struct cat_object *rule,
                     struct arena *arena, struct err *err)
{
    const struct cat_texts *actions = &rule->rule->actions;
    for (uint32_t i = 0; i <= actions->n; i++) {
        struct binder b;
        struct rule_state a = {.b = &b};
        struct query *q = arena_new(arena, struct query);
        struct expr *condition;
        bind_init(&b, options, arena);
        b.view_depth++;
        if (read_rule(&a, rule, i < actions->n ? actions->items[i] : NULL, err))
            return err->code;
        if (a.action ? !ast_is(notify_stmt, a.action) && bind_action(&a, NULL, &q, err)
                     : a.condition && bind_condition(&a, q, &condition, err))
            return err->code;
        if (q->n_returning && check_returned(&a, &(struct ast_rule_stmt){.instead = true}, q, err))
            return err->code;
    }
    return 0;
}

int bind_rule_part(struct binder *b, const struct cat_object *rule, const struct cat_text *text,
                   struct ast_node *tree, struct err *err)
{
    struct rule_state a = {.b = b, .action_text = text->text};
    struct query *q = arena_new(b->arena, struct query);
    struct expr *condition;
    make_names(&a, catalog_view_object(b->view, rule->parent_oid), rule->rule->command);
    *(text->is_query ? &a.action : &a.condition) = tree;
    return text->is_query ? bind_action(&a, NULL, &q, err) : bind_condition(&a, q, &condition, err);
}
