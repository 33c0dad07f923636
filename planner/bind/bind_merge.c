/* bind_merge.c: binds MERGE.
 *
 * The source is joined with the target, and a "choice" expression computes the number of the first
 * WHEN clause that applies to each joined row. All WHEN clauses with the same action are combined
 * into one DELETE, UPDATE or INSERT, whose values depend on the chosen number:
 *
 *     WHEN MATCHED AND c THEN UPDATE SET a = x     choice  CASE WHEN matched AND c THEN 1
 *     WHEN MATCHED THEN UPDATE SET b = y                        WHEN matched THEN 2 ELSE 0 END
 *                                                  a       CASE WHEN chosen = 1 THEN x ELSE a END
 */
#include "base/cluster_version.h"
#include "base/config/optimization.h"
#include "parser/parser.h"
#include "planner/bind/bind_access.h"
#include "planner/bind/bind_dml.h"
#include "planner/bind/bind_returning.h"
#include "planner/bind/bind_version.h"
#include "planner/bind/binder.h"
#include "planner/bind/row_mask.h"
#include "planner/bind/write_view.h"
#include "planner/catalog/relkind.h"
#include "types/type/user_type.h"

struct merge_state {
    struct binder *b;
    struct query *q;
    struct rel *target;
    /* WHEN MATCHED clauses are bound in `both`, WHEN NOT MATCHED clauses in `source`, and those BY
     * SOURCE in `target_only`. */
    struct scope both, source, target_only;
    /* With BY SOURCE, a column that is null in the pairs without a source row. */
    struct expr *marker;
    struct expr *target_marker; /* It is null exactly in the pairs without a target row. */
    uint32_t n;
    const struct ast_merge_when **whens;
    /* For each WHEN clause, an expression that is true if that clause was chosen. */
    struct expr **is_chosen;
    struct expr ***rows; /* For each WHEN clause, the row that its UPDATE or INSERT writes. */
};

static int check_reachable(const struct merge_state *m, struct err *err)
{
    bool ended[2][2] = {{false}};
    for (uint32_t i = 0; i < m->n; i++) {
        const struct ast_merge_when *when = m->whens[i];
        if (ended[when->matched][when->by_source])
            return err_set(err, ERR_SYNTAX_ERROR,
                           "unreachable WHEN clause specified after unconditional WHEN clause");
        ended[when->matched][when->by_source] = !when->condition;
    }
    return 0;
}

static int open_view(struct merge_state *m, const struct ast_range_var *rv, struct err *err)
{
    const struct rel *view = m->target;
    const char *verbs[3];
    uint32_t count = 0, seen = 1U << AST_MERGE_NOTHING;
    for (uint32_t i = 0; i < m->n; i++) {
        enum ast_merge_action action = m->whens[i]->action;
        if (!(seen >> action & 1))
            verbs[count++] = action == AST_MERGE_INSERT   ? "insert into"
                             : action == AST_MERGE_UPDATE ? "update"
                                                          : "delete from";
        seen |= 1U << action;
    }
    bind_access_target(m->target, "merge into");
    if (write_view_open_merge(m->b, rv, verbs, count, &m->target, err))
        return err->code;
    bind_access_through(m->b, view, m->target, "merge into");
    return 0;
}

static int find_target(struct merge_state *m, const struct ast_range_var *rv, struct err *err)
{
    int rc = bind_table_rel(m->b, rv, &m->target, err);
    if (rc)
        return rc;
    const struct cat_object *obj = m->target->object;
    if (obj->relation->kind == RELKIND_VIEW && !obj->relation->system)
        return open_view(m, rv, err);
    if (cat_is_table_like(obj->relation)) {
        m->target->access = NULL; /* The lookup above reads no rows, so it needs no privilege. */
        return bind_dml_target(m->b, rv, "merge into", &m->target, err);
    }
    err_set(err, ERR_FEATURE_NOT_SUPPORTED, "cannot execute MERGE on relation \"%s\"", obj->name);
    return err_detail(err, "This operation is not supported for %s.",
                      obj->relation->kind == RELKIND_VIEW       ? "views"
                      : obj->relation->kind == RELKIND_SEQUENCE ? "sequences"
                                                                : "materialized views");
}

static struct expr *last_column(struct binder *b, struct rel *rel)
{
    return rel_column_expr(b, rel, rel->n_columns - 1);
}

/* Joins *side with a relation of one row, whose column *marker is never null. */
static int add_marker(struct merge_state *m, struct join_node **side, struct expr **marker,
                      struct err *err)
{
    static const char sql[] = "SELECT FROM (SELECT true LIMIT 1) source(is_present)";
    struct binder *b = m->b;
    struct join_node *marked = arena_new(b->arena, struct join_node);
    struct scope hidden = {.query = m->q};
    struct parse_result parsed;
    *marked = (struct join_node){.type = PLAN_JOIN_INNER, .left = *side};
    if (parse_sql(sql, sizeof sql - 1, b->arena, NULL, &parsed, err) ||
        bind_from(b, &hidden, ast_to(select_stmt, parsed.statements[0].node)->from, &marked->right,
                  err))
        return err->code;
    *side = marked;
    *marker = last_column(b, bind_rel(b, marked->right->rel));
    return 0;
}

/* Extends the join to the target rows that match no source row. */
static int keep_unmatched_targets(struct merge_state *m, struct err *err)
{
    struct binder *b = m->b;
    struct join_node *join = m->q->from, *marked = join->left;
    if (add_marker(m, &marked, &m->marker, err))
        return err->code;
    for (uint32_t i = 0; i < m->source.n_rels; i++)
        m->source.rels[i].rel->nullable = true;
    join->type = join->type == PLAN_JOIN_LEFT ? PLAN_JOIN_FULL : PLAN_JOIN_LEFT;
    join->left = join->right;
    join->right = marked;
    struct expr *terms[] = {expr_null_test(b->arena, m->marker, false), m->q->recheck};
    m->q->recheck = expr_or(b->arena, terms, 2);
    m->target_only = (struct scope){
        .parent = m->both.parent, .level = &m->both, .query = m->q, .ctes = m->both.ctes};
    return scope_add_rel(b, &m->target_only, write_view_named(m->target), true, err);
}

static struct scope *scope_of(struct merge_state *m, const struct ast_merge_when *when)
{
    return when->matched ? &m->both : when->by_source ? &m->target_only : &m->source;
}

/* Returns a column of `rel` that is not null if `condition` holds, or NULL if none is known. */
static struct expr *find_compared_column(struct expr *condition, const struct rel *rel)
{
    bool is_list = condition->op == EXPR_AND;
    for (uint32_t i = 0; i < (is_list ? condition->n_args : 1); i++) {
        const struct expr *term = is_list ? condition->args[i] : condition;
        for (uint32_t k = 0; term->op == EXPR_FUNC && k < term->n_args; k++)
            if (term->args[k]->op == EXPR_COLUMN && term->args[k]->rel == rel->number &&
                !type_is_record(term->args[k]->type) && expr_strict_in(term, rel->number))
                return term->args[k];
    }
    return NULL;
}

/* A table is marked by its row key. A view has none, and a join with a marker would keep it from
 * being searched by the source's keys, so that is the last choice. */
static int mark_target(struct merge_state *m, struct join_node *join, struct err *err)
{
    if (!m->target->takes_writes)
        m->target_marker = last_column(m->b, m->target);
    else if (join->type == PLAN_JOIN_INNER)
        m->target_marker = expr_const_bool(m->b->arena, true);
    else if (!m->q->merge->has_by_source && OPTIMIZATION(merge_view_join_column))
        m->target_marker = find_compared_column(join->on, m->target);
    return m->target_marker ? 0 : add_marker(m, &join->right, &m->target_marker, err);
}

static int mask_by_views(void *state, struct expr **value, struct err *err)
{
    struct merge_state *m = state;
    return write_view_mask(m->b, m->target, value, err);
}

static int restrict_join(struct merge_state *m, struct join_node *join, struct err *err)
{
    if (m->target->through && m->q->merge->has_by_source)
        return row_mask_join(m->b, m->target, mask_by_views, m, &join->on, err);
    return write_view_restrict(m->b, m->target, &join->on, err);
}

static int bind_pairs(struct merge_state *m, const struct ast_merge_stmt *stmt, struct err *err)
{
    struct binder *b = m->b;
    struct join_node *join = m->q->from = arena_new(b->arena, struct join_node);
    int rc = bind_from_item(b, &m->both, stmt->source, &join->left, err);
    if (rc)
        return rc;
    m->source = m->both;
    m->source.level = &m->both;
    struct rel *named = write_view_named(m->target);
    if (scope_find_rel(&m->both, NULL, named->alias) ||
        scope_add_rel(b, &m->both, named, true, err)) {
        err_set(err, ERR_DUPLICATE_ALIAS, "name \"%s\" specified more than once", named->alias);
        return err_detail(err, "The name is used both as MERGE target table and data source.");
    }
    join->right = bind_leaf(b, m->target);
    join->type = PLAN_JOIN_INNER;
    for (uint32_t i = 0; i < m->n; i++)
        if (m->whens[i]->action == AST_MERGE_INSERT)
            join->type = PLAN_JOIN_LEFT;
    struct expr **conditions[] = {&join->on, &m->q->recheck};
    for (int i = 0; i < 2; i++)
        if (bind_bool(b, &m->both, stmt->on, CLAUSE_ON, "JOIN/ON", conditions[i], err))
            return err->code;
    if (restrict_join(m, join, err) || write_view_restrict(b, m->target, &m->q->recheck, err))
        return err->code;
    return mark_target(m, join, err);
}

static int bind_condition(struct merge_state *m, const struct ast_merge_when *when,
                          struct expr **out, struct err *err)
{
    struct binder *b = m->b;
    struct expr *terms[3] = {
        expr_null_test(b->arena, m->target_marker, when->matched || when->by_source)};
    uint32_t count = 1;
    if (m->marker)
        terms[count++] = expr_null_test(b->arena, m->marker, !when->by_source);
    if (when->condition && bind_bool(b, scope_of(m, when), when->condition, CLAUSE_WHERE, "WHEN",
                                     &terms[count++], err))
        return err->code;
    *out = expr_and(b->arena, terms, count);
    /* A row outside the view fails the join's condition, like a row without a source. */
    return when->by_source ? write_view_mask(b, m->target, out, err) : 0;
}

static int bind_inserted(struct merge_state *m, const struct ast_merge_when *when,
                         struct expr ***out, struct err *err)
{
    struct arena *arena = m->b->arena;
    struct ast_insert_stmt insert = {.columns = when->targets, .overriding = when->overriding};
    struct query row = {0};
    if (when->values) {
        struct ast_select_stmt *select = ast_new(arena, select_stmt);
        struct ast_node_list *values = ast_new(arena, node_list);
        values->items = when->values;
        select->values = ast_list_add(arena, NULL, values);
        insert.query = &select->node;
    }
    int rc = bind_insert_rows(m->b, &m->source, &insert, m->target, &row, err);
    if (rc)
        return rc;
    if (bind_stores(m->b))
        ((struct ast_merge_when *)when)->targets = insert.columns;
    if (row.has_srf)
        return err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                       "set-returning functions are not allowed in MERGE");
    *out = arena_array(arena, struct expr *, row.n_targets + 1);
    for (uint32_t i = 0; i < row.n_targets; i++)
        (*out)[i] = row.targets[i].expr;
    return 0;
}

static int bind_whens(struct merge_state *m, struct err *err)
{
    struct binder *b = m->b;
    struct merge *merge = m->q->merge;
    struct expr *choice = merge->choice =
        expr_new(b->arena, EXPR_CASE, TYPE_INT4, -1, m->n * 2 + 1);
    choice->args[choice->n_args - 1] = expr_const_int(b->arena, TYPE_INT4, 0);
    int rc = 0;
    for (size_t i = 0; rc == 0 && i < m->n; i++) {
        const struct ast_merge_when *when = m->whens[i];
        choice->args[i * 2 + 1] =
            expr_const_int(b->arena, TYPE_INT4, when->action == AST_MERGE_NOTHING ? 0 : i + 1);
        rc = bind_condition(m, when, &choice->args[i * 2], err);
        if (rc == 0)
            rc =
                resolve_oper_name(b, "=", merge->chosen, expr_const_int(b->arena, TYPE_INT4, i + 1),
                                  &when->node, &m->is_chosen[i], err);
        if (rc == 0 && when->action == AST_MERGE_UPDATE)
            rc = bind_set_list(b, scope_of(m, when), when->targets, m->target, &m->rows[i], err);
        if (rc == 0 && when->action == AST_MERGE_INSERT) {
            merge->insert_number = expr_const_int(b->arena, TYPE_INT4, i + 1);
            rc = bind_inserted(m, when, &m->rows[i], err);
        }
    }
    return rc;
}

/* Returns a condition that is true if a WHEN clause with this action was chosen, or NULL if the
 * statement has no such clause. */
static struct expr *make_pick(const struct merge_state *m, enum ast_merge_action action)
{
    struct expr **terms = arena_array(m->b->arena, struct expr *, m->n);
    uint32_t n = 0;
    for (uint32_t i = 0; i < m->n; i++)
        if (m->whens[i]->action == action)
            terms[n++] = m->is_chosen[i];
    return n ? expr_or(m->b->arena, terms, n) : NULL;
}

/* Returns the value that the WHEN clauses with this action assign to column `at`, as a CASE over
 * the chosen clause. Returns NULL if none of them assigns the column. */
static struct expr *make_value(const struct merge_state *m, enum ast_merge_action action,
                               uint32_t at)
{
    const struct rel_column *c = &m->target->columns[at];
    struct expr *e = expr_new(m->b->arena, EXPR_CASE, c->type, c->typmod, m->n * 2 + 1);
    bool stays = false;
    e->n_args = 0;
    for (uint32_t i = 0; i < m->n; i++) {
        if (m->whens[i]->action != action)
            continue;
        stays |= !m->rows[i][at];
        if (m->rows[i][at]) {
            e->args[e->n_args++] = m->is_chosen[i];
            e->args[e->n_args++] = m->rows[i][at];
        }
    }
    if (!e->n_args)
        return NULL;
    if (stays)
        e->args[e->n_args++] = rel_column_expr(m->b, m->target, at);
    return e->n_args == 2 ? e->args[1] : e;
}

static void make_writers(const struct merge_state *m)
{
    struct query *q = m->q;
    uint32_t width = row_width(m->target->object->relation);
    q->merge->deletes = make_pick(m, AST_MERGE_DELETE);
    q->merge->updates = make_pick(m, AST_MERGE_UPDATE);
    q->merge->inserts = make_pick(m, AST_MERGE_INSERT);
    q->set_exprs = arena_array(m->b->arena, struct expr *, width + 1);
    q->targets = arena_array(m->b->arena, struct target, width + 1);
    q->n_targets = q->merge->inserts ? width : 0;
    for (uint32_t i = 0; i < width; i++) {
        q->set_exprs[i] = make_value(m, AST_MERGE_UPDATE, i);
        q->targets[i] = (struct target){.expr = make_value(m, AST_MERGE_INSERT, i),
                                        .name = m->target->columns[i].name};
    }
}

/* Returns a reference to the column that holds the number of the chosen WHEN clause. The column
 * belongs to a placeholder relation that appears in no FROM clause. */
static struct expr *make_chosen(struct binder *b)
{
    struct rel *rel = bind_new_rel(b, REL_VALUES, "*MERGE*");
    rel->n_columns = 1;
    rel->columns = arena_new(b->arena, struct rel_column);
    rel->columns[0] = (struct rel_column){.name = "action", .type = TYPE_INT4, .typmod = -1};
    return rel_column_expr(b, rel, 0);
}

int bind_merge(struct binder *b, struct scope *parent, const struct ast_merge_stmt *stmt,
               struct query **out, struct err *err)
{
    struct query *q = arena_new(b->arena, struct query);
    struct merge_state m = {
        .b = b, .q = q, .both = {.parent = parent, .query = q}, .n = ast_count(stmt->whens)};
    m.whens = arena_array(b->arena, const struct ast_merge_when *, m.n);
    m.is_chosen = arena_array(b->arena, struct expr *, m.n);
    m.rows = arena_array(b->arena, struct expr **, m.n);
    for (uint32_t i = 0; i < m.n; i++)
        m.whens[i] = ast_to(merge_when, stmt->whens->items[i]);
    if (stmt->with && stmt->with->recursive)
        return err_set(err, ERR_SYNTAX_ERROR,
                       "WITH RECURSIVE is not supported for MERGE statement");
    q->command = PLAN_MERGE;
    q->shares = true;
    q->merge = arena_new(b->arena, struct merge);
    q->merge->chosen = make_chosen(b);
    for (uint32_t i = 0; i < m.n; i++)
        q->merge->has_by_source |= m.whens[i]->by_source;
    int rc = stmt->with ? bind_with(b, &m.both, stmt->with, err) : 0;
    if (rc == 0)
        rc = check_reachable(&m, err);
    if (rc == 0)
        rc = find_target(&m, stmt->relation, err);
    if (rc == 0)
        rc = bind_pairs(&m, stmt, err);
    if (rc == 0 && q->merge->has_by_source)
        rc = keep_unmatched_targets(&m, err);
    if (rc == 0)
        rc = bind_whens(&m, err);
    if (rc)
        return rc;
    q->target_rel = m.target->number;
    make_writers(&m);
    *out = q;
    rc = bind_returning(b, &m.both, stmt->returning_names, stmt->returning, err);
    return rc ? rc : write_view_finish(b, q, err);
}
