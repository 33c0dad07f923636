#include "planner/planner.h"

#include <stdlib.h>
#include <string.h>

#include "base/runtime/compute.h"
#include "base/runtime/stack.h"
#include "planner/bind/bind_access.h"
#include "planner/bind/bind_current.h"
#include "planner/bind/bind_dml.h"
#include "planner/bind/bind_inline_set.h"
#include "planner/bind/coerce_user.h"
#include "planner/bind/stored/bind_rule.h"
#include "planner/bind/stored_context.h"
#include "planner/catalog/relkind.h"
#include "planner/catalog/routine.h"
#include "planner/cost/choice.h"
#include "planner/opt/decorrelation_cost.h"
#include "planner/opt/index_advisor.h"
#include "planner/opt/join_removal.h"
#include "planner/opt/node/learned_rows.h"
#include "planner/opt/node/opt.h"
#include "planner/opt/node/value_needs.h"
#include "planner/opt/shared_cte.h"
#include "planner/rewrite/used.h"
#include "planner/rule_plan.h"
#include "types/stored/stored_name.h"

static int check_params(struct binder *b, struct err *err)
{
    for (uint32_t i = 0; i < b->n_params; i++)
        if (b->param_types[i] == 0 || b->param_types[i] == TYPE_UNKNOWN)
            return err_set(err, ERR_INDETERMINATE_DATATYPE,
                           "could not determine data type of parameter $%u", i + 1);
    return 0;
}

/* Finds the columns that the statement reads, and removes what it does not need. */
static void prune(struct planner *p, struct query *q)
{
    do {
        reset_used(p);
        mark_used(p, q);
    } while (drop_unused_columns(p) || remove_useless_left_joins(p));
}

static void describe_result(const struct binder *b, struct query *q)
{
    bool selects = q->command == PLAN_SELECT;
    struct target *targets = selects ? q->targets : q->returning;
    for (uint32_t i = 0; i < (selects ? q->n_targets : q->n_returning); i++) {
        targets[i].domain = bind_domain_of_output(b, q, i);
        targets[i].collation = targets[i].expr->collation;
    }
}

/* Returns whether the statement writes to an ordinary table that runs no code of its own for a row.
 * Referential actions may fire triggers, but only after the last row was read. */
static bool has_plain_target(const struct binder *b, const struct query *q)
{
    if (q->command == PLAN_SELECT)
        return false;

    const struct rel *target = b->rels[q->target_rel];
    const struct cat_relation *table = target->object->relation;
    if (table->kind != 'r' || table->is_foreign || target->partitioned || target->through ||
        table->row_security)
        return false;
    for (uint32_t i = 0; i < table->n_constraints; i++)
        if (table->constraints[i].kind == 'c')
            return false;
    return !trigger_exists(b->view, target->object->oid, 0, 0);
}

struct plan_args {
    struct binder *b;
    struct query *q;
    struct arena *arena;
    struct plan *out;
    struct err *err;
};

static int plan_here(void *arg)
{
    struct plan_args *a = arg;
    struct binder *b = a->b;
    struct query *q = a->q;
    struct err *err = a->err;
    struct planner p = {
        .b = b, .opt = b->opt, .arena = a->arena, .judge_decorrelation = judge_decorrelation};
    if (p.opt->judge)
        p.opt->judge->taken = (struct plan_guide){0};
    if (p.opt->judge && p.opt->judge->joins)
        *p.opt->judge->joins = (struct join_choice){0};
    describe_result(b, q);
    int rc = bind_access_check_all(b, err);
    if (rc == 0)
        rc = bind_check_rels(b, err);
    if (rc == 0)
        rc = bind_xmin_check(b, err);
    if (rc == 0)
        rc = check_params(b, err);
    if (rc == 0 && b->n_outer) /* Only the rewrites of correlated subqueries ask for them. */
        p.statement_traits = query_traits(b, q);
    if (rc == 0)
        rc = rewrite_query(&p, q, err);
    if (rc)
        return rc;
    p.statement_traits = query_traits(b, q);
    for (uint32_t i = 0; i < q->n_ctes; i++)
        p.writes |= q->ctes[i]->query->command != PLAN_SELECT;
    p.writes_only_locally = !p.writes && has_plain_target(b, q);
    p.writes |= q->command != PLAN_SELECT;
    prune(&p, q);
    while (p.shared_ctes) {
        if (reduce_shared_cte(&p, q, err))
            return err->code;
        prune(&p, q);
    }
    value_needs_begin(&p, q);
    learned_begin(&p);
    if (p.opt->advice && advice_assume(&p, err))
        return err->code;
    struct pnode *root;
    if (q->command == PLAN_SELECT)
        rc = plan_query(&p, q, false, &root, err);
    else
        rc = plan_dml(&p, q, &root, err);
    /* The subqueries of expressions are planned from here on. */
    p.may_run_again = p.is_in_subplan = true;
    if (rc == 0)
        rc = emit_plan(&p, q, narrow_plan(&p, root), a->out, err);
    if (rc == 0 && p.opt->advice)
        advice_collect(&p, q, root, a->out);
    return rc;
}

/* Rewriting and optimizing recurse over queries and joins without asking for the stack that is
 * left: they get one that holds the deepest tree these could form. */
enum { LEVEL_STACK_BYTES = 8192 };

/* Neither a plan nor a fault counts that was found while comparing had broken off (expr_equal). */
static int unless_over(int rc, struct err *err)
{
    int over = compute_check(0, err);
    return over ? over : rc;
}

static int plan_bound(struct binder *b, struct query *q, struct arena *arena, struct plan *out,
                      struct err *err)
{
    struct plan_args args = {b, q, arena, out, err};
    size_t levels = (size_t)b->n_queries + b->n_rels;
    int rc = stack_call_sized(STACK_RESERVE + levels * LEVEL_STACK_BYTES, plan_here, &args, err);
    out->refusal = b->refusal;
    return unless_over(rc, err);
}

/* Nothing else inserts into a materialized view, and it goes by the OID. */
static const char *find_refreshed_query(const struct catalog_view *view,
                                        const struct ast_node *stmt)
{
    const char *name = ast_is(insert_stmt, stmt) ? ast_to(insert_stmt, stmt)->relation->name : "";
    const struct cat_object *obj =
        stored_name_oid(name) ? catalog_view_object(view, stored_name_oid(name)) : NULL;
    bool is_refresh = obj && obj->relation && cat_relkind(obj->relation) == 'm';
    return is_refresh ? obj->relation->view_query : NULL;
}

/* A row that only goes to the client is never compared, so its literals need no type. */
static void keep_unknown_outputs(struct binder *b, struct query *q)
{
    if (q->command != PLAN_SELECT || q->distinct || q->n_sort || q->has_agg || q->n_group ||
        b->opt->variables)
        return;
    for (uint32_t i = 0; i < q->n_targets; i++)
        bind_keep_unknown_fields(b, q->targets[i].expr);
}

static int plan_without_rules(struct binder *b, struct query *q, struct plan *out, struct err *err)
{
    bind_inline_sets(b);
    return plan_bound(b, q, b->arena, out, err);
}

/* Returns NULL if no parameter has a domain. */
static const uint32_t *list_declared_params(const struct binder *b)
{
    uint32_t *types = NULL;
    for (uint32_t i = 0; i < b->n_params; i++) {
        uint32_t declared = i < b->opt->n_param_types ? b->opt->param_types[i] : 0;
        if (i < b->n_param_domains && b->param_domains[i])
            declared = b->param_domains[i];
        if (declared == b->param_types[i] ||
            catalog_type_base(b->view, declared, NULL) != b->param_types[i])
            continue;
        if (!types)
            types = arena_memdup(b->arena, b->param_types, b->n_params * sizeof *types);
        types[i] = declared;
    }
    return types;
}

int plan_statement(const struct ast_node *stmt, const struct planner_options *options,
                   struct arena *arena, struct plan *out, struct err *err)
{
    struct binder b;
    struct query *q;
    bind_init(&b, options, arena);
    b.bind_writer = bind_rule_writer;
    const char *refreshed = find_refreshed_query(b.view, stmt);
    b.is_refresh = refreshed != NULL;
    if (refreshed)
        bind_enter_stored(&b, refreshed);
    int rc = bind_statement(&b, NULL, stmt, &q, err);
    const struct cat_object **rules;
    if (!rc)
        keep_unknown_outputs(&b, q);
    if (!rc && options->for_cursor)
        bind_cursor_keys(&b, q);
    if (rc)
        rc = unless_over(rc, err);
    else if (rules_of_statement(&b, q, &rules))
        rc = check_params(&b, err) ? err->code : plan_with_rules(&b, q, stmt, plan_bound, out, err);
    else
        rc = plan_without_rules(&b, q, out, err);
    if (rc)
        catalog_type_name_error(options->view, err);
    else
        out->declared_params = list_declared_params(&b);
    return rc;
}

/* ---- COPY FROM ---- */

/* Adds the flags to the source, and makes each value of `row` the default where its flag is set. */
static int add_default_flags(struct binder *b, const struct cat_object *table, struct rel *source,
                             struct expr **row, struct err *err)
{
    for (uint32_t i = 0; i < source->n_visible; i++) {
        const struct cat_column *c = cat_column_named(table->relation, source->columns[i].name);
        struct expr **value = &row[row_position(table->relation, c->attnum)];
        struct expr *choice = expr_new(b->arena, EXPR_CASE, c->type_oid, c->typmod, 3);
        source->columns[source->n_columns] =
            (struct rel_column){.name = "", .type = TYPE_BOOL, .typmod = -1};
        choice->args[0] = rel_column_expr(b, source, source->n_columns++);
        choice->args[2] = *value;
        choice->collation = (*value)->collation;
        if (bind_default_of(b, table, c, &choice->args[1], err))
            return err->code;
        *value = choice;
    }
    source->n_visible = source->n_columns;
    return 0;
}

/* INSERT INTO t (columns) SELECT <source columns>: the source is pushed from outside. */
static int copy_row(struct binder *b, struct query *q, struct rel *target, struct rel *source,
                    const struct ast_list *columns, bool has_default_flags, struct err *err)
{
    const struct cat_relation *r = target->object->relation;
    uint32_t width = row_width(r), n = 0;
    source->columns = arena_array(b->arena, struct rel_column, 2 * width + 1);
    struct expr **row = arena_array(b->arena, struct expr *, width + 1);
    for (uint32_t i = 0; i < (columns ? ast_count(columns) : r->n_columns); i++) {
        const struct cat_column *c =
            columns ? cat_column_named(r, ast_string_at(columns, i)) : &r->columns[i];
        if (!c)
            return err_set(err, ERR_UNDEFINED_COLUMN,
                           "column \"%s\" of relation \"%s\" does not exist",
                           ast_string_at(columns, i), target->object->name);
        if (c->dropped || (!columns && c->generated_expr))
            continue;
        if (c->generated_expr)
            return err_set(err, ERR_INVALID_COLUMN_REFERENCE, "column \"%s\" is a generated column",
                           c->name);
        bind_access_write(b, target, ACL_INSERT, c->attnum);
        source->columns[n] =
            (struct rel_column){.name = c->name, .type = c->type_oid, .typmod = c->typmod};
        row[row_position(r, c->attnum)] =
            expr_column(b->arena, source->number, n++, c->type_oid, c->typmod);
    }
    source->n_columns = source->n_visible = n;
    if (has_default_flags && add_default_flags(b, target->object, source, row, err))
        return err->code;
    q->targets = arena_array(b->arena, struct target, width + 1);
    q->n_targets = width;
    for (uint32_t i = 0, at = 0; i < r->n_columns; i++) {
        const struct cat_column *c = &r->columns[i];
        if (c->dropped)
            continue;
        int rc = row[at] ? coerce_column(b, row[at], c, &row[at], err)
                         : bind_default_of(b, target->object, c, &row[at], err);
        if (rc)
            return rc;
        q->targets[at].expr = row[at];
        q->targets[at].name = c->name;
        at++;
    }
    return 0;
}

struct copied {
    struct binder *b;
    const struct query *q;
    const struct rel *target;
};

/* A column of the table, in COPY's WHERE: what the row is going to hold there. */
static struct expr *copied_value(struct expr *e, void *ctx, struct err *err)
{
    const struct copied *c = ctx;
    if (e->op != EXPR_COLUMN || e->rel != c->target->number)
        return e;
    int32_t attnum = c->target->columns[e->index].attnum;
    const struct cat_relation *r = c->target->object->relation;
    const struct cat_column *col = NULL;
    for (uint32_t i = 0; i < r->n_columns; i++)
        if (r->columns[i].attnum == attnum)
            col = &r->columns[i];
    if (col && col->generated_expr) {
        err_set(err, ERR_INVALID_COLUMN_REFERENCE,
                "generated columns are not supported in COPY FROM WHERE conditions");
        err_detail(err, "Column \"%s\" is a generated column.", col->name);
        return NULL;
    }
    struct expr *value = col ? c->q->targets[row_position(r, attnum)].expr : NULL;
    if (value && !(expr_traits(value) & EXPR_HAS_VOLATILE))
        return expr_copy(c->b->arena, value);
    err_set(err, ERR_FEATURE_NOT_SUPPORTED, "COPY FROM ... WHERE over %s is not supported",
            col ? "columns with a volatile default" : "system columns");
    return NULL;
}

static int copy_where(struct binder *b, struct query *q, struct rel *target,
                      const struct ast_node *where, struct err *err)
{
    struct scope scope = {.query = q};
    struct copied copied = {b, q, target};
    int rc = scope_add_rel(b, &scope, target, true, err);
    if (!rc)
        rc = bind_bool(b, &scope, where, CLAUSE_WHERE, "WHERE", &q->where, err);
    if (!rc && (expr_traits(q->where) & EXPR_HAS_SUBQUERY))
        rc = err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                     "cannot use subquery in COPY FROM WHERE condition");
    return rc ? rc : expr_rewrite(b->arena, q->where, copied_value, &copied, &q->where, err);
}

int plan_copy_from(const struct cat_object *table, const struct ast_list *columns,
                   const struct ast_node *where, bool has_default_flags,
                   const struct planner_options *options, struct arena *arena, struct plan *out,
                   struct err *err)
{
    struct binder b;
    bind_init(&b, options, arena);
    struct query *q = arena_new(arena, struct query);
    struct rel *target = bind_object_rel(&b, table),
               *source = bind_new_rel(&b, REL_VALUES, "*COPY*");
    q->command = PLAN_INSERT;
    q->target_rel = target->number;
    bind_access_named(&b, target);
    bind_access_target(target, "insert into");
    int rc = copy_row(&b, q, target, source, columns, has_default_flags, err);
    if (!rc)
        rc = bind_access_finish_write(&b, NULL, q, err);
    if (!rc && where)
        rc = copy_where(&b, q, target, where, err);
    if (rc)
        return rc;
    source->is_source = true;
    q->from = bind_leaf(&b, source);
    return plan_bound(&b, q, arena, out, err);
}
