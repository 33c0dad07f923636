/* bind_policy.c: turns row security policies into filters and checks. */
#include "planner/bind/bind_policy.h"

#include <stdlib.h>
#include <string.h>

#include "parser/parser.h"
#include "planner/bind/bind_access.h"
#include "planner/bind/leakproof.h"
#include "planner/bind/row_mask.h"
#include "planner/bind/stored_context.h"
#include "planner/bind/write_view.h"
#include "planner/catalog/catalog_lookup.h"
#include "planner/catalog/privilege/policy.h"
#include "planner/plan/plan_write.h"
#include "types/func/func_oid.h"
#include "types/stored/stored_name.h"

/* The state for applying policies to one relation. It lists the policies that apply to the
 * accessing role. */
struct policy_state {
    struct binder *b;
    const struct rel_access *access;
    struct rel *rel; /* The relation whose columns the policy conditions read. */
    uint32_t n;
    const struct cat_object **policies;
    struct err *err;
    /* The first error, or 0. After an error, the functions return placeholder expressions. */
    int rc;
};

/* ---- binding one condition ---- */

/* Returns a copy of `rel` whose alias and columns have the names that they had when the condition
 * was stored (see bound.c). */
static struct rel *name_as_stored(struct binder *b, const struct rel *rel,
                                  const struct ast_alias *alias)
{
    struct rel *named = arena_memdup(b->arena, rel, sizeof *rel);
    named->alias = alias->name;
    named->nullable = false;
    named->n_visible = 0;
    named->columns = arena_memdup(b->arena, rel->columns, rel->n_columns * sizeof *rel->columns);
    for (uint32_t i = 0; i < rel->n_columns; i++) {
        int32_t attnum = rel->columns[i].attnum;
        named->columns[i].name = "";
        named->n_visible = attnum > 0 && !cat_is_hidden_column(attnum) ? i + 1 : named->n_visible;
        for (uint32_t k = 0; k < ast_count(alias->columns); k++) {
            struct stored_alias entry = stored_name_alias(ast_string_at(alias->columns, k));
            if (entry.attnum == attnum)
                named->columns[i].name = entry.name;
        }
    }
    return named;
}

static int bind_stored_condition(struct policy_state *g, const char *bound, struct expr **out)
{
    struct binder *b = g->b;
    struct parse_result parsed;
    if (parse_sql(bound, strlen(bound), b->arena, NULL, &parsed, g->err))
        return g->err->code;
    const struct ast_select_stmt *select = ast_to(select_stmt, parsed.statements[0].node);
    const struct ast_range_var *table = ast_to(range_var, select->from->items[0]);
    struct scope s = {.query = arena_new(b->arena, struct query)};
    uint32_t as_role = b->as_role, first = b->n_rels;
    b->as_role = g->access->role;
    /* Bind the stored condition as if it were inside a view, so that it cannot refer to routine
     * variables and its errors have no position in the client's statement. */
    const char *casts = bind_enter_stored(b, bound);
    int rc = scope_add_rel(b, &s, name_as_stored(b, g->rel, table->alias), true, g->err);
    if (!rc)
        rc = bind_bool(b, &s, select->where, CLAUSE_WHERE, "POLICY", out, g->err);
    bind_leave_stored(b, casts);
    b->as_role = as_role;
    for (uint32_t i = first; i < b->n_rels; i++)
        if (b->rels[i]->access)
            b->rels[i]->access->within = g->access;
    return rc ? rc : expr_fold(b->arena, *out, b->opt->env, false, out, g->err);
}

/* Binds the policy's USING condition, or its WITH CHECK condition if `of_new_row` is set and it has
 * one. Returns NULL if the policy does not apply to `command` or has no such condition, or after an
 * error. */
static struct expr *bind_condition(struct policy_state *g, const struct cat_policy *policy,
                                   char command, bool of_new_row)
{
    const char *bound =
        of_new_row && policy->check_query ? policy->check_query : policy->using_query;
    struct expr *e = NULL;
    if (g->rc || !bound || (policy->command != '*' && policy->command != command))
        return NULL;
    g->rc = bind_stored_condition(g, bound, &e);
    return g->rc ? NULL : e;
}

static struct expr *bind_permissive(struct policy_state *g, char command, bool of_new_row)
{
    struct expr **any = arena_array(g->b->arena, struct expr *, g->n + 1);
    uint32_t n = 0;
    for (uint32_t i = 0; i < g->n; i++) {
        const struct cat_policy *policy = g->policies[i]->policy;
        any[n] = policy->restrictive ? NULL : bind_condition(g, policy, command, of_new_row);
        n += any[n] != NULL;
    }
    return expr_or(g->b->arena, any, n);
}

/* ---- security filters ---- */

static bool is_for(const struct catalog_view *v, const struct cat_policy *policy, uint32_t role)
{
    for (uint32_t i = 0; i < policy->n_roles; i++)
        if (policy->roles[i] == ROLE_PUBLIC || role_acts_as(v, role, policy->roles[i]))
            return true;
    return false;
}

static bool has_subquery(const struct policy_state *g)
{
    for (uint32_t i = 0; i < g->n; i++) {
        const struct cat_policy *policy = g->policies[i]->policy;
        if (strchr("*r", policy->command) && policy->using_query &&
            strstr(policy->using_query + 1, "SELECT"))
            return true;
    }
    return false;
}

static int init_policy_state(struct binder *b, struct rel *rel, struct policy_state *g,
                             struct err *err)
{
    const struct rel_access *access = rel->access;
    const struct cat_object *table = access->object;
    *g = (struct policy_state){.b = b, .access = access, .rel = rel, .err = err};
    uint32_t n =
        catalog_view_list_attached(b->view, CLASS_POLICY, table->oid, b->arena, &g->policies);
    for (uint32_t i = 0; i < n; i++)
        if (is_for(b->view, g->policies[i]->policy, access->role))
            g->policies[g->n++] = g->policies[i];
    if (b->view->refuses_policies) {
        err_set(err, ERR_INSUFFICIENT_PRIVILEGE,
                "query would be affected by row-level security policy for table \"%s\"",
                table->name);
        if (role_acts_as(b->view, access->role, table->owner))
            err_hint(err, "To disable the policy for the table's owner, use ALTER TABLE NO FORCE "
                          "ROW LEVEL SECURITY.");
        return err->code;
    }
    for (const struct rel_access *outer = access->within; outer; outer = outer->within)
        if (outer->object->oid == table->oid && has_subquery(g))
            return err_set(err, ERR_INVALID_OBJECT_DEFINITION,
                           "infinite recursion detected in policy for relation \"%s\"",
                           table->name);
    b->has_guards = true;
    return bind_check_rels(b, err);
}

/* Returns the row security condition that a row must satisfy to be visible to all of `commands`, a
 * string of the letters w (UPDATE), d (DELETE) and r (SELECT). */
static struct expr *bind_guard(struct policy_state *g, const char *commands)
{
    struct expr *guard = expr_const_bool(g->b->arena, true);
    for (const char *command = commands; *command; command++) {
        for (uint32_t i = 0; i < g->n; i++)
            if (g->policies[i]->policy->restrictive)
                guard = expr_both(g->b->arena, guard,
                                  bind_condition(g, g->policies[i]->policy, *command, false));
        guard = expr_both(g->b->arena, guard, bind_permissive(g, *command, false));
    }
    if (!g->rc)
        g->rc = expr_fold(g->b->arena, guard, g->b->opt->env, false, &guard, g->err);
    return guard;
}

static bool is_true(const struct expr *e)
{
    return e->op == EXPR_CONST && !e->value.null && e->value.u.b;
}

/* Returns true if the table's scan will evaluate every term of the filter. It does not evaluate a
 * term without columns, which is checked above all joins, nor a subquery or volatile call, which
 * becomes a join or is deferred. */
static bool is_evaluated_by_scan(const struct expr *guard)
{
    for (uint32_t i = 0; guard->op == EXPR_AND && i < guard->n_args; i++)
        if (!(expr_traits(guard->args[i]) & EXPR_HAS_COLUMN))
            return false;
    uint32_t traits = expr_traits(guard);
    return (traits & EXPR_HAS_COLUMN) && !(traits & (EXPR_HAS_SUBQUERY | EXPR_HAS_VOLATILE));
}

static bool mark_as_guard(const struct expr *e, void *unused, bool *stop)
{
    if (e->op == EXPR_SUBQUERY)
        ((struct sub_link *)e->extra)->is_run_anew = true;
    return true;
}

struct expr *bind_behind_guard(struct binder *b, const struct rel *target, struct expr *guard,
                               struct expr *again, struct expr *where)
{
    uint32_t n = !where ? 0 : where->op == EXPR_AND ? where->n_args : 1, join_count = 0;
    struct expr *leaky = NULL;
    expr_walk(guard, mark_as_guard, NULL);
    for (uint32_t i = 0; i < n; i++) {
        struct expr *term = where->op == EXPR_AND ? where->args[i] : where;
        join_count += row_mask_is_join_term(target, term);
        if (row_mask_is_leakproof(target, term))
            guard = expr_both(b->arena, guard, term);
        else
            leaky = expr_both(b->arena, leaky, term);
    }
    /* The only key of a join must stay an equality, or all pairs of rows would be compared. */
    int key = leaky && join_count == 1 ? row_mask_find_key(target, leaky) : -1;
    if (key >= 0 && term_is_leakproof(leaky->args[1 - key])) {
        leaky = expr_clone(b->arena, leaky);
        leaky->args[key] = row_mask_value(b, again, leaky->args[key]);
        return expr_both(b->arena, guard, leaky);
    }
    return leaky ? expr_both(b->arena, guard, row_mask_value(b, again, leaky)) : guard;
}

/* ---- a table that is read ---- */

/* Returns the expression for column `at` of the subquery that applies the table's policies. If that
 * subquery is a security barrier, it is planned separately, so unused columns become NULL to avoid
 * fetching them. A cursor keeps all columns because it may need the keys. */
static struct expr *show_column(struct binder *b, const struct rel_access *access,
                                struct rel *inner, uint32_t at, bool is_barrier)
{
    const struct rel_column *c = &inner->columns[at];
    /* A read of any system column is recorded as a read of tableoid. ctid is computed from the row
     * key. */
    int32_t noted_as =
        c->attnum == REL_KEY || c->attnum == CATALOG_WRITER ? REL_TABLEOID : c->attnum;
    if (!is_barrier || b->opt->for_cursor || access->reads_whole || c->attnum == REL_TABLEOID ||
        column_set_has(&access->read, noted_as))
        return rel_column_expr(b, inner, at);
    return expr_const_null(b->arena, c->type, c->typmod);
}

int bind_policies_of_scan(struct binder *b, struct rel *rel, struct err *err)
{
    const struct rel_access *access = rel->access;
    struct policy_state g;
    if (!policies_apply_to_role(b->view, access->object, access->role))
        return 0;
    if (init_policy_state(b, rel, &g, err))
        return err->code;
    struct rel *inner = g.rel = bind_new_rel(b, REL_TABLE, rel->alias);
    uint32_t number = inner->number;
    *inner = *rel;
    inner->number = number;
    inner->access = NULL;
    struct query *q = arena_new(b->arena, struct query);
    q->where = bind_guard(&g, access->commands & ACL_UPDATE ? "wr" : "r");
    if ((access->commands & ACL_UPDATE) && (expr_traits(q->where) & EXPR_HAS_SUBQUERY))
        q->recheck = bind_guard(&g, "wr");
    if (g.rc || is_true(q->where))
        return g.rc;
    expr_walk(q->where, mark_as_guard, NULL);
    if (q->recheck)
        expr_walk(q->recheck, mark_as_guard, NULL);
    q->from = bind_leaf(b, inner);
    q->is_barrier = !is_evaluated_by_scan(q->where);
    q->may_lock = access->commands & ACL_UPDATE;
    q->n_targets = rel->n_columns;
    q->targets = arena_array(b->arena, struct target, rel->n_columns + 1);
    for (uint32_t i = 0; i < rel->n_columns; i++)
        q->targets[i] = (struct target){.expr = show_column(b, access, inner, i, q->is_barrier),
                                        .name = rel->columns[i].name};
    *rel = (struct rel){.number = rel->number,
                        .kind = REL_SUBQUERY,
                        .nullable = rel->nullable,
                        .alias = rel->alias,
                        .n_columns = rel->n_columns,
                        .n_visible = rel->n_visible,
                        .columns = rel->columns,
                        .object = rel->object,
                        .query = q};
    return 0;
}

/* ---- a table that is written ---- */

static struct expr *guard_rows(struct policy_state *g, const char *commands, struct expr *where)
{
    struct expr *guard = bind_guard(g, commands);
    if (is_true(guard))
        return where;
    if (is_evaluated_by_scan(guard))
        return expr_both(g->b->arena, guard, where);
    bool is_needed_again = where && !row_mask_is_leakproof(g->rel, where);
    return bind_behind_guard(g->b, g->rel, guard, is_needed_again ? bind_guard(g, commands) : NULL,
                             where);
}

/* Adds the policy filter to a statement's WHERE clause and to its recheck condition. The recheck is
 * evaluated on a row that changed while the statement waited for its lock, and needs its own copy
 * of the expressions. */
static void guard_statement(struct policy_state *g, const char *commands, struct expr **where,
                            struct expr **recheck)
{
    struct expr *written = *where;
    *where = guard_rows(g, commands, written);
    if (*recheck || (*where && (expr_traits(*where) & EXPR_HAS_SUBQUERY)))
        *recheck = guard_rows(g, commands, *recheck ? *recheck : written);
}

/* Builds a call that returns true if `condition` holds and otherwise raises insufficient_privilege
 * (42501). */
static struct expr *make_check(struct policy_state *g, struct expr *condition, const char *row,
                               const char *policy, bool is_using)
{
    struct arena *arena = g->b->arena;
    const char *text =
        arena_printf(arena, "%s row violates row-level security policy%s%s%s%s for table \"%s\"",
                     row, policy ? " \"" : "", policy ? policy : "", policy ? "\"" : "",
                     is_using ? " (USING expression)" : "", g->access->object->name);
    struct datum message = datum_bytes(text, (uint32_t)strlen(text));
    struct expr *args[2] = {condition, expr_const(arena, TYPE_TEXT, -1, &message)};
    return expr_call(arena, FN_CAIRN_POLICY_CHECK, TYPE_BOOL, args, 2);
}

/* Builds the checks for `commands`: one for all permissive policies together, then one for each
 * restrictive policy, which is named in the error. To check an existing row, `existing` is the word
 * that the error message uses for it. It is NULL to check the new row. */
static struct expr *bind_checks(struct policy_state *g, const char *commands, const char *existing)
{
    const char *row = existing ? existing : "new";
    struct expr *all = NULL;
    for (const char *command = commands; *command; command++) {
        bool of_new_row = !existing && *command != 'r';
        struct expr *next =
            make_check(g, bind_permissive(g, *command, of_new_row), row, NULL, existing);
        all = all ? row_mask_value(g->b, all, next) : next;
        for (uint32_t i = 0; i < g->n; i++) {
            const struct cat_policy *policy = g->policies[i]->policy;
            next = policy->restrictive ? bind_condition(g, policy, *command, of_new_row) : NULL;
            if (next)
                all = row_mask_value(g->b, all,
                                     make_check(g, next, row, g->policies[i]->name, existing));
        }
    }
    return all;
}

/* Adds policy checks on the rows that are written, using the same mechanism as a view's CHECK
 * OPTION. */
static void add_check(struct policy_state *g, const char *commands, enum plan_check_kind kind)
{
    struct rel *target = g->rel;
    if (!target->through) {
        target->through = arena_new(g->b->arena, struct write_view);
        target->through->named = target;
    }
    struct view_check *check = arena_new(g->b->arena, struct view_check);
    g->b->xmin.written = target;
    *check = (struct view_check){.next = target->through->checks,
                                 .view = "",
                                 .condition = bind_checks(g, commands, NULL),
                                 .policy_kind = (uint8_t)kind};
    g->b->xmin.written = NULL;
    target->through->checks = check;
}

static void guard_insert(struct policy_state *g, struct query *q, bool reads)
{
    bool updates = q->conflict && q->conflict->action == PLAN_CONFLICT_UPDATE;
    add_check(g, reads ? "ar" : "a", PLAN_CHECK_POLICY_INSERT);
    if (!updates)
        return;
    add_check(g, reads ? "wr" : "w", PLAN_CHECK_POLICY_UPDATE);
    /* Check the policies before the DO UPDATE WHERE clause, which could otherwise reveal the
     * contents of a hidden row. */
    g->b->xmin.conflicting = g->rel;
    struct expr *demands = bind_checks(g, reads ? "wr" : "w", "new");
    g->b->xmin.conflicting = NULL;
    q->conflict->where =
        q->conflict->where ? row_mask_value(g->b, demands, q->conflict->where) : demands;
}

static int mask_by_policies(void *state, struct expr **value, struct err *err)
{
    struct policy_state *g = state;
    struct expr *guard = bind_guard(g, "r");
    if (!is_true(guard))
        *value = row_mask_value(g->b, guard, *value);
    return g->rc;
}

static void guard_merge(struct policy_state *g, const struct ast_merge_stmt *stmt, struct query *q,
                        bool reads)
{
    const struct merge *merge = q->merge;
    if (reads && merge->has_by_source) {
        g->rc = row_mask_join(g->b, g->rel, mask_by_policies, g, &q->from->on, g->err);
        q->recheck = guard_rows(g, "r", q->recheck);
    } else if (reads) {
        guard_statement(g, "r", &q->from->on, &q->recheck);
    }
    for (uint32_t i = 0; i < ast_count(stmt->whens); i++) {
        enum ast_merge_action action = ast_to(merge_when, stmt->whens->items[i])->action;
        struct expr **number = &merge->choice->args[2 * i + 1];
        /* A hidden row fails the join's condition, so it arrives like a row without a source. */
        if (reads && ast_to(merge_when, stmt->whens->items[i])->by_source)
            number[-1] = row_mask_value(g->b, bind_guard(g, "r"), number[-1]);
        if (action == AST_MERGE_UPDATE || action == AST_MERGE_DELETE)
            *number = row_mask_value(
                g->b, bind_checks(g, action == AST_MERGE_UPDATE ? "w" : "d", "target"), *number);
    }
    if (merge->updates)
        add_check(g, reads ? "wr" : "w", PLAN_CHECK_POLICY_UPDATE);
    if (merge->inserts)
        add_check(g, reads && q->n_returning ? "ar" : "a", PLAN_CHECK_POLICY_INSERT);
}

int bind_policies_of_write(struct binder *b, const struct ast_node *stmt, struct query *q,
                           struct err *err)
{
    struct rel *target = b->rels[q->target_rel];
    const struct rel_access *access = target->access;
    bool reads = access->commands & ACL_SELECT;
    struct policy_state g;
    if (!policies_apply_to_role(b->view, access->object, access->role))
        return 0;
    if (init_policy_state(b, target, &g, err))
        return err->code;
    /* The COPY lacks a privilege, and that error is more useful than the one below. */
    if (!stmt && b->refusal)
        return 0;
    if (!stmt) {
        err_set(err, ERR_FEATURE_NOT_SUPPORTED, "COPY FROM not supported with row-level security");
        return err_hint(err, "Use INSERT statements instead.");
    }
    if (q->merge) {
        guard_merge(&g, ast_to(merge_stmt, stmt), q, reads);
    } else if (q->command == PLAN_INSERT) {
        guard_insert(&g, q, reads);
    } else if (q->command == PLAN_DELETE) {
        guard_statement(&g, reads ? "dr" : "d", &q->where, &q->recheck);
    } else {
        guard_statement(&g, reads ? "wr" : "w", &q->where, &q->recheck);
        add_check(&g, reads ? "wr" : "w", PLAN_CHECK_POLICY);
    }
    return g.rc;
}
