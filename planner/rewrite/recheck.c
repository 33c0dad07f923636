/* recheck.c: derives the steps of a recheck from a query's FROM and WHERE. */
#include "planner/rewrite/recheck.h"

#include <string.h>

#include "planner/bind/bind_current.h"
#include "planner/catalog/index_kind.h"
#include "planner/catalog/relkind.h"
#include "planner/rewrite/used.h"
#include "types/func/func_oid.h"

static const uint32_t INPUT_REL = UINT32_MAX - 2;

struct builder {
    struct planner *p;
    const struct query *top;
    struct recheck *recheck;
    uint32_t step_capacity, input_capacity, table_capacity;
    struct rel **parents;      /* For each relation, the subquery that has it in FROM, or NULL. */
    struct rel *within;        /* The subquery that is being visited, or NULL. */
    struct recheck_side *side; /* The side that is being visited, or NULL. */
    struct query **arms;       /* For each relation, the arm of a UNION ALL around it, or NULL. */
    struct query *arm;         /* The arm whose relations are being listed, or NULL. */
    struct expr *is_of_arm;    /* A column that is true in the rows of the visited arm, or NULL. */
    struct err *err;
    int rc; /* The first error, or 0. */
};

/* Returns whether a condition of an outer join, or one below it, reads an enclosing query. */
static bool has_correlated_outer_join(const struct join_node *j, bool is_in_outer_join)
{
    if (!j || j->is_leaf)
        return false;
    is_in_outer_join |= j->type == PLAN_JOIN_LEFT || j->type == PLAN_JOIN_FULL;
    return (is_in_outer_join && j->on && (expr_traits(j->on) & EXPR_HAS_OUTER)) ||
           has_correlated_outer_join(j->left, is_in_outer_join) ||
           has_correlated_outer_join(j->right, is_in_outer_join);
}

static bool is_mergeable(const struct query *q)
{
    if (q->command != PLAN_SELECT || q->set || q->has_agg || q->n_group || q->having ||
        q->has_window || q->has_srf || q->distinct || q->n_sort || q->limit || q->offset ||
        q->locks || q->n_ctes || has_correlated_outer_join(q->from, false))
        return false;
    for (uint32_t i = 0; i < q->n_targets; i++)
        if (expr_traits(q->targets[i].expr) & EXPR_HAS_VOLATILE)
            return false;
    return true;
}

bool recheck_is_transparent(const struct rel *rel)
{
    const struct query *q = rel->kind == REL_SUBQUERY ? rel->query : NULL;
    /* The barrier around a table with policies has no counterpart in PostgreSQL. */
    return q && !rel->takes_writes && is_mergeable(q) &&
           (!q->is_barrier || (rel->object && rel->object->relation->kind != RELKIND_VIEW));
}

/* Returns whether `rel` is a lateral UNION ALL, outside any other, whose arms can gain columns. */
static bool is_lateral_union(const struct builder *b, const struct rel *rel)
{
    const struct query *q = rel->kind == REL_SUBQUERY ? rel->query : NULL;
    if (!q || q->set != SET_UNION_ALL || !q->n_params || q->n_sort || q->limit || q->offset ||
        q->n_ctes || q->n_targets != rel->n_columns || b->arms[rel->number])
        return false;
    for (uint32_t i = 0; i < q->n_arms; i++)
        if (q->arms[i]->set || q->arms[i]->distinct || q->arms[i]->n_targets != q->n_targets)
            return false;
    return true;
}

static struct expr *rewrite(struct builder *b, struct expr *e, expr_change change)
{
    if (!b->rc)
        b->rc = expr_rewrite(b->p->arena, e, change, b, &e, b->err);
    return e;
}

/* ---- the columns that the steps read ---- */

static bool is_used(const struct planner *p, const struct rel *rel, uint32_t column)
{
    return p->used[rel->number][column / 64] >> (column % 64) & 1;
}

static struct expr *use_column(struct planner *p, struct rel *rel, uint32_t column)
{
    p->used[rel->number][column / 64] |= UINT64_C(1) << (column % 64);
    return rel_column_expr(p->b, rel, column);
}

static void *enlarge(struct arena *arena, const void *items, size_t count, size_t new_count,
                     size_t item_bytes)
{
    void *larger = memset(arena_alloc(arena, new_count * item_bytes), 0, new_count * item_bytes);
    return count ? memcpy(larger, items, count * item_bytes) : larger;
}

static void reserve_columns(struct planner *p, struct rel *rel, uint32_t count)
{
    rel->columns = enlarge(p->arena, rel->columns, rel->n_columns, count, sizeof *rel->columns);
    p->used[rel->number] = enlarge(p->arena, p->used[rel->number], rel->n_columns / 64 + 1,
                                   count / 64 + 1, sizeof(uint64_t));
    p->known[rel->number].uses = NULL;
}

/* Returns a column of the subquery `rel` that has `value`, and adds one if there is none. */
static struct expr *export_value(struct planner *p, struct rel *rel, struct expr *value)
{
    struct query *q = rel->query;
    for (uint32_t i = 0; i < q->n_targets && i < rel->n_columns; i++)
        if (expr_equal(q->targets[i].expr, value))
            return use_column(p, rel, i);
    uint32_t at = q->n_targets > rel->n_columns ? q->n_targets : rel->n_columns;
    q->targets = enlarge(p->arena, q->targets, q->n_targets, at + 1, sizeof *q->targets);
    reserve_columns(p, rel, at + 1);
    for (; q->n_targets < at; q->n_targets++) { /* A view's system columns have no targets. */
        const struct rel_column *c = &rel->columns[q->n_targets];
        q->targets[q->n_targets] =
            (struct target){expr_const_null(p->arena, c->type, c->typmod), ""};
    }
    q->targets[q->n_targets++] = (struct target){value, ""};
    for (; rel->n_columns <= at; rel->n_columns++) {
        const struct expr *e = q->targets[rel->n_columns].expr;
        rel->columns[rel->n_columns] = (struct rel_column){"", e->type, e->typmod, e->collation};
    }
    return use_column(p, rel, at);
}

/* Adds a column to the UNION ALL `rel` that has `value` in the rows of `arm`, and else null. */
static struct expr *export_from_arm(struct planner *p, struct rel *rel, const struct query *arm,
                                    struct expr *value)
{
    const struct query *q = rel->query;
    struct rel *result = p->b->rels[q->target_rel];
    uint32_t at = q->n_targets;
    for (uint32_t i = 0; i < q->n_arms; i++) {
        struct query *each = q->arms[i];
        each->targets = enlarge(p->arena, each->targets, at, at + 1, sizeof *each->targets);
        each->targets[each->n_targets++] = (struct target){
            each == arm ? value : expr_const_null(p->arena, value->type, value->typmod), ""};
    }
    reserve_columns(p, result, at + 1);
    result->columns[result->n_columns++] =
        (struct rel_column){"", value->type, value->typmod, value->collation};
    return export_value(p, rel, use_column(p, result, at));
}

static bool is_inner_column(const struct builder *b, const struct expr *e)
{
    return e->op == EXPR_COLUMN && e->rel != INPUT_REL && b->parents[e->rel];
}

static struct expr *export_column(struct expr *e, void *builder, struct err *err)
{
    struct builder *b = builder;
    while (is_inner_column(b, e)) {
        struct rel *parent = b->parents[e->rel];
        e = parent->query->set ? export_from_arm(b->p, parent, b->arms[e->rel], e)
                               : export_value(b->p, parent, e);
    }
    return e;
}

static void add_input(struct builder *b, struct expr *name, struct expr *value)
{
    struct recheck *r = b->recheck;
    for (uint32_t i = 0; i < r->input_count; i++)
        if (expr_equal(r->inputs[i].name, name))
            return;
    r->inputs =
        bind_grow(b->p->b, r->inputs, r->input_count, &b->input_capacity, sizeof *r->inputs);
    r->inputs[r->input_count++] = (struct recheck_input){name, rewrite(b, value, export_column)};
}

/* Returns a new column that has the result of `value` from before the wait. */
static struct expr *save_value(struct builder *b, struct expr *value)
{
    struct expr *name =
        expr_column(b->p->arena, INPUT_REL, b->recheck->input_count, value->type, value->typmod);
    name->collation = value->collation;
    /* The value may fail on the rows of another arm. */
    bool is_guarded = b->is_of_arm && value->op != EXPR_CONST && value->op != EXPR_COLUMN;
    add_input(b, name, is_guarded ? make_case(b->p, b->is_of_arm, value, NULL) : value);
    return name;
}

static struct expr *import_column(struct expr *e, void *builder, struct err *err)
{
    if (is_inner_column(builder, e))
        add_input(builder, e, e);
    return e;
}

/* Replaces the lateral parameters of the subqueries that are being visited by their values. */
static struct expr *resolve_params(struct builder *b, struct expr *e)
{
    for (const struct rel *rel = b->within; e && rel && !b->rc; rel = b->parents[rel->number]) {
        struct expr *resolved =
            replace_slots(b->p, e, rel->query->params, rel->query->n_params, b->err);
        if (resolved)
            e = resolved;
        else
            b->rc = b->err->code;
    }
    return e;
}

static bool reads_any(const struct expr *e, const struct relset *rels)
{
    struct relset read = relset_of(e);
    return relset_overlap(&read, rels);
}

/* ---- ctid ---- */

static struct expr *make_bytes(struct builder *b, const char *text)
{
    struct datum bytes = datum_bytes(text, (uint32_t)strlen(text));
    return expr_const(b->p->arena, TYPE_BYTEA, -1, &bytes);
}

/* Returns the suffix for the row keys of `rel`, or NULL if its rows are not locked. */
static struct expr *find_ctid_suffix(struct builder *b, const struct rel *rel)
{
    if (b->top->command != PLAN_SELECT)
        return rel->number == b->top->target_rel ? make_bytes(b, PLAN_CTID_SUFFIX) : NULL;
    for (uint32_t i = 0; i < b->recheck->table_count; i++) {
        struct recheck_table *table = &b->recheck->tables[i];
        /* A table with policies has become a subquery with the same columns. */
        if (table->rel != rel && b->parents[table->rel->number] != rel)
            continue;
        if (!table->ctid_suffix)
            table->ctid_suffix = save_value(b, make_bytes(b, ""));
        return table->ctid_suffix;
    }
    return NULL;
}

/* A ctid is made of the row's key, which an update keeps. The suffix tells the versions apart. */
static struct expr *add_ctid_suffix(struct expr *e, void *builder, struct err *err)
{
    struct builder *b = builder;
    const struct rel *rel = e->op == EXPR_COLUMN ? bind_rel(b->p->b, e->rel) : NULL;
    if (!rel || rel->columns[e->index].attnum != REL_KEY)
        return e;
    struct expr *parts[] = {e, find_ctid_suffix(b, rel)};
    return parts[1] ? expr_call(b->p->arena, FN_BYTEACAT, TYPE_BYTEA, parts, 2) : e;
}

/* ---- the partners of IN, ANY and EXISTS ---- */

static struct expr *save_once(struct builder *b, struct expr *value)
{
    for (uint32_t i = 0; i < b->recheck->input_count; i++) {
        const struct recheck_input *input = &b->recheck->inputs[i];
        if (input->name->rel == INPUT_REL && value->op != EXPR_CONST &&
            expr_equal(input->value, value))
            return input->name;
    }
    return save_value(b, value);
}

static struct expr *save_column(struct expr *e, void *builder, struct err *err)
{
    return e->op == EXPR_COLUMN ? save_once(builder, e) : e;
}

/* Returns what `e` was before the wait. A subquery in it runs again only for a changed row. */
static struct expr *make_old_value(struct builder *b, struct expr *e)
{
    return expr_traits(e) & EXPR_HAS_SUBQUERY ? rewrite(b, e, save_column) : save_once(b, e);
}

/* Returns the test that argument `at` of the equality is unchanged. The partner's key equals the
 * old key of the row, so it is not needed itself. */
static struct expr *keep_key(struct builder *b, struct expr *equality, uint32_t at)
{
    struct expr *key = equality->args[at], *test = expr_clone(b->p->arena, equality);
    test->args[!at] = make_old_value(b, key);
    if (!b->rc && key->type != equality->args[!at]->type)
        b->rc = resolve_oper_name(b->p->b, "=", key, test->args[!at], NULL, &test, b->err);
    return test;
}

/* Returns whether PostgreSQL turns the condition `e` into a join. */
static bool is_join_subquery(const struct builder *b, const struct expr *e)
{
    const struct sub_link *link = e->op == EXPR_SUBQUERY ? e->extra : NULL;
    if (!link || link->is_run_anew || !reads_any(e, &b->recheck->changing))
        return false;
    for (uint32_t i = 0; i < e->n_args; i++)
        if (expr_traits(e->args[i]) & EXPR_HAS_VOLATILE)
            return false;
    const struct query *q = link->query;
    if (link->kind != PLAN_SUB_EXISTS)
        return link->kind == PLAN_SUB_ANY;
    return q->from && !(e->sub & EXPR_SUB_VOLATILE) && !q->set && !q->has_agg && !q->n_group &&
           !q->having && !q->has_window && !q->has_srf && !q->limit && !q->offset && !q->n_ctes;
}

/* Returns the expression `e` of a subquery with the subquery's arguments for its parameters. */
static struct expr *apply_args(struct builder *b, const struct expr *subquery, struct expr **args,
                               struct expr *e)
{
    const struct query *q = ((const struct sub_link *)subquery->extra)->query;
    struct query_param *params = arena_array(b->p->arena, struct query_param, subquery->n_args);
    for (uint32_t i = 0; i < subquery->n_args; i++)
        params[i] = (struct query_param){q->params[i].slot, args[i]};
    struct expr *applied = b->rc ? NULL : replace_slots(b->p, e, params, subquery->n_args, b->err);
    if (!applied)
        b->rc = b->err->code;
    return applied ? applied : e;
}

/* Returns a copy of the subquery that accepts only rows that passed `condition` before the wait.
 * The test is the result of an ANY, because a WHERE clause could be pushed into relations that the
 * copy shares with the original. */
static struct expr *require_old_match(struct builder *b, struct expr *e, struct expr *condition)
{
    struct arena *arena = b->p->arena;
    const struct sub_link *original = e->extra;
    struct query *q = arena_memdup(arena, original->query, sizeof *q);
    struct sub_link link = {.kind = PLAN_SUB_ANY, .query = q};
    struct expr *copy = expr_new(arena, EXPR_SUBQUERY, TYPE_BOOL, -1, 2 * e->n_args);
    struct expr **slots = arena_array(arena, struct expr *, e->n_args);
    copy->sub = e->sub;
    copy->extra = arena_memdup(arena, &link, sizeof link);
    q->n_params = copy->n_args;
    q->params = enlarge(arena, q->params, e->n_args, q->n_params, sizeof *q->params);
    for (uint32_t i = 0; i < e->n_args; i++) {
        struct expr *old = make_old_value(b, e->args[i]);
        slots[i] = expr_new(arena, EXPR_OUTER, old->type, old->typmod, 0);
        slots[i]->collation = old->collation;
        slots[i]->index = b->p->b->n_outer++;
        q->params[e->n_args + i] = (struct query_param){slots[i]->index, old};
        copy->args[i] = e->args[i];
        copy->args[e->n_args + i] = old;
    }
    struct target match = {apply_args(b, e, slots, condition), ""};
    if (original->kind == PLAN_SUB_ANY)
        match.expr = expr_both(arena, match.expr, q->targets[0].expr);
    q->targets = arena_memdup(arena, &match, sizeof match);
    q->n_targets = 1;
    q->n_sort = q->n_distinct_on = 0;
    q->distinct = false;
    mark_used(b->p, &(struct query){.command = PLAN_SELECT, .targets = q->targets, .n_targets = 1});
    return copy;
}

/* Returns which argument of an equality in a subquery is the key of the outer row, or -1. */
static int find_outer_key(const struct expr *term)
{
    for (int at = 0; recheck_is_equality(term) && at < 2; at++)
        if (!(expr_traits(term->args[at]) & EXPR_HAS_COLUMN) &&
            (expr_traits(term->args[!at]) & (EXPR_HAS_COLUMN | EXPR_HAS_OUTER)) == EXPR_HAS_COLUMN)
            return at;
    return -1;
}

/* Returns the condition that a row of the subquery matches both before and after the wait. */
static struct expr *keep_subquery_partner(struct builder *b, struct expr *e)
{
    struct arena *arena = b->p->arena;
    const struct sub_link *link = e->extra;
    struct expr **terms = NULL, *keys = NULL, *others = NULL;
    uint32_t count = 0, capacity = 0;
    split_terms(arena, link->query->where, &terms, &count, &capacity);
    if (link->kind == PLAN_SUB_ANY)
        split_terms(arena, link->query->targets[0].expr, &terms, &count, &capacity);
    for (uint32_t i = 0; i < count; i++) {
        uint32_t traits = expr_traits(terms[i]);
        struct expr *term = apply_args(b, e, e->args, terms[i]);
        int at = find_outer_key(terms[i]);
        /* A nested subquery reads the parameters directly, so it cannot get their old values. */
        if (!(traits & EXPR_HAS_COLUMN) || (traits & EXPR_HAS_SUBQUERY) ||
            !reads_any(term, &b->recheck->changing))
            continue;
        if (at >= 0)
            keys = expr_both(arena, keys, keep_key(b, term, (uint32_t)at));
        else if (!(e->sub & EXPR_SUB_VOLATILE)) /* A copy would run the subquery again. */
            others = expr_both(arena, others, terms[i]);
    }
    return expr_both(arena, keys, others ? require_old_match(b, e, others) : e);
}

/* Makes the subqueries of a condition behave like the joins that they are in PostgreSQL. */
static struct expr *keep_partners(struct builder *b, struct expr *e)
{
    /* A CASE without ELSE comes from row_mask_value. That of a statement always has one. */
    if (e->op == EXPR_AND || (e->op == EXPR_CASE && e->n_args == 2)) {
        e = expr_clone(b->p->arena, e);
        for (uint32_t i = e->op != EXPR_AND; i < e->n_args; i++)
            e->args[i] = keep_partners(b, e->args[i]);
        return e;
    }
    if (e->op == EXPR_NOT && is_join_subquery(b, e->args[0]) &&
        ((const struct sub_link *)e->args[0]->extra)->kind == PLAN_SUB_EXISTS)
        return expr_const_bool(b->p->arena, true);
    return is_join_subquery(b, e) ? keep_subquery_partner(b, e) : e;
}

/* ---- steps ---- */

struct write_search {
    const struct recheck_step *step;
    bool is_found;
};

static bool find_written(const struct expr *e, void *arg, bool *stop)
{
    struct write_search *search = arg;
    *stop = search->is_found |= expr_equal(e, search->step->column);
    return true;
}

static bool depends_on(const struct expr *e, const struct recheck_step *step)
{
    struct write_search search = {step};
    if (step->column)
        expr_walk(e, find_written, &search);
    return search.is_found || (step->side && reads_any(e, &step->side->rels));
}

/* A condition that drops the row goes before the steps that it does not depend on, because they may
 * fail on a row that it rejects. It stays behind the conditions that are already in that place,
 * which may be guards (leakproof.h). */
static void add_step(struct builder *b, struct recheck_step step)
{
    struct recheck *r = b->recheck;
    uint32_t at = r->step_count;
    r->steps = bind_grow(b->p->b, r->steps, r->step_count, &b->step_capacity, sizeof step);
    while (!step.column && !step.side && at && !depends_on(step.value, &r->steps[at - 1]))
        at--;
    while (at < r->step_count && !r->steps[at].column && !r->steps[at].side)
        at++;
    memmove(r->steps + at + 1, r->steps + at, (r->step_count++ - at) * sizeof step);
    step.value = rewrite(b, step.value, import_column);
    r->steps[at] = step;
}

static bool may_gain_row(const struct builder *b)
{
    return b->side && !b->side->has_stored_rows;
}

static bool may_change(const struct builder *b, const struct expr *e)
{
    return may_gain_row(b) || reads_any(e, &b->recheck->changing);
}

static void add_term(struct builder *b, struct expr *term)
{
    if (bind_is_current_of(b->p->b, term))
        return;

    /* Replication finds the rows of a table without a key by their ctid, and must not lose a
     * change. */
    if (!b->p->opt->is_replica)
        term = rewrite(b, term, add_ctid_suffix);
    if (b->is_of_arm)
        term = make_case(b->p, b->is_of_arm, term, expr_const_bool(b->p->arena, true));
    add_step(b, (struct recheck_step){.value = term, .side = b->side});
    if (b->side)
        relset_join(&b->recheck->changing, &b->side->rels);
}

static uint32_t list_terms(struct builder *b, struct expr *condition, struct expr ***terms)
{
    uint32_t count = 0, capacity = 0;
    *terms = NULL;
    split_terms(b->p->arena, resolve_params(b, condition), terms, &count, &capacity);
    return count;
}

static void add_condition(struct builder *b, struct expr *condition)
{
    struct expr **terms;
    for (uint32_t i = 0, count = list_terms(b, condition, &terms); i < count; i++)
        if (!b->side || may_change(b, terms[i]))
            add_term(b, b->side || b->top->merge ? terms[i] : keep_partners(b, terms[i]));
}

static void add_assignment(struct builder *b, struct rel *rel, uint32_t at, struct expr *value)
{
    struct expr *column = rewrite(b, rel_column_expr(b->p->b, rel, at), import_column);
    struct rel *subquery = rel->kind == REL_SUBQUERY ? rel : b->within;
    if (b->is_of_arm)
        value = make_case(b->p, b->is_of_arm, value, column);
    if (b->side && b->side->has_stored_rows && !subquery->query->set) {
        struct expr *had_row = export_value(b->p, subquery, expr_const_bool(b->p->arena, true));
        value = make_case(b->p, had_row, value, NULL);
    }
    for (struct recheck_side *side = b->side; side; side = side->parent) {
        if (!side->is_kept)
            side->is_kept = save_value(b, expr_const_bool(b->p->arena, true));
        value = make_case(b->p, side->is_kept, value, NULL);
    }
    add_step(b, (struct recheck_step){.value = value, .column = column});
    relset_add(&b->recheck->changing, rel->number);
}

/* Computes the columns of a subquery or a row of VALUES again. Plain columns come first, so that
 * the conditions on them can precede the expressions. */
static void add_assignments(struct builder *b, struct rel *rel, const struct query *q,
                            uint32_t count)
{
    for (int is_computed = 0; is_computed < 2; is_computed++) {
        for (uint32_t i = 0; i < count; i++) {
            struct expr *value = resolve_params(b, q ? q->targets[i].expr : rel->rows[i]);
            if ((value->op != EXPR_COLUMN) == is_computed && is_used(b->p, rel, i) &&
                may_change(b, value))
                add_assignment(b, rel, i, value);
        }
    }
}

/* ---- FROM ---- */

static void visit_join(struct builder *b, const struct join_node *j);

/* A subquery that has left its locks to the enclosing query may have been rewritten since. */
static bool is_visited(const struct rel *rel)
{
    return recheck_is_transparent(rel) ||
           (rel->kind == REL_SUBQUERY && rel->query->may_lock && !rel->query->locks);
}

static bool is_computed_row(const struct rel *rel)
{
    bool is_computed = rel->kind == REL_VALUES && rel->n_rows == 1;
    for (uint32_t i = 0; is_computed && i < rel->n_columns; i++)
        is_computed = !(expr_traits(rel->rows[i]) & EXPR_HAS_VOLATILE);
    return is_computed;
}

bool rel_locks_column(const struct rel *rel, int32_t attnum)
{
    const struct cat_relation *r = rel->object->relation;
    for (uint32_t i = 0; rel->lock == KV_LOCK_KEY_SHARE && i < r->n_indexes; i++)
        for (uint32_t k = 0; (index_is_key(&r->indexes[i]) || r->indexes[i].without_overlaps) &&
                             k < r->indexes[i].n_keys;
             k++)
            if (!r->indexes[i].primary && r->indexes[i].keys[k].attnum == attnum)
                return true;
    return false;
}

static void add_table(struct builder *b, struct rel *rel)
{
    struct recheck *r = b->recheck;
    if (rel->object->relation->is_foreign && !rel->partitioned) /* Its server locks the rows. */
        return;
    r->tables =
        bind_grow(b->p->b, r->tables, r->table_count, &b->table_capacity, sizeof *r->tables);
    r->tables[r->table_count++] = (struct recheck_table){rel};
    relset_add(&r->changing, rel->number);
    for (uint32_t i = 0; i < rel->n_columns; i++)
        if (rel->columns[i].attnum < 0 || rel_locks_column(rel, rel->columns[i].attnum))
            rewrite(b, use_column(b->p, rel, i), import_column);
}

static void visit_body(struct builder *b, struct rel *rel, const struct query *q,
                       uint32_t column_count)
{
    visit_join(b, q->from);
    add_condition(b, q->recheck ? q->recheck : q->where);
    add_assignments(b, rel, q, column_count);
}

static void visit_subquery(struct builder *b, struct rel *rel)
{
    const struct query *q = rel->query;
    bool is_affected = q->may_lock || may_gain_row(b);
    uint32_t count = q->n_targets < rel->n_columns ? q->n_targets : rel->n_columns;
    for (uint32_t i = 0; i < q->n_params; i++)
        is_affected |= may_change(b, resolve_params(b, q->params[i].from));
    if (!is_affected)
        return;
    b->within = rel;
    if (!q->set)
        visit_body(b, rel, q, count);
    for (uint32_t i = 0; i < q->n_arms; i++) {
        if (!is_mergeable(q->arms[i]))
            continue;
        b->is_of_arm = export_from_arm(b->p, rel, q->arms[i], expr_const_bool(b->p->arena, true));
        visit_body(b, rel, q->arms[i], count);
        b->is_of_arm = NULL;
    }
    b->within = b->parents[rel->number];
}

static void visit_rel(struct builder *b, struct rel *rel)
{
    if (rel->lock)
        add_table(b, rel);
    else if (is_visited(rel) || is_lateral_union(b, rel))
        visit_subquery(b, rel);
    else if (is_computed_row(rel) && (b->within || may_gain_row(b)))
        add_assignments(b, rel, NULL, rel->n_columns);
}

/* Adds the relations of `j`, and those in its transparent subqueries, to `side` and b->parents. */
static void list_rels(struct builder *b, const struct join_node *j, struct rel *parent,
                      struct recheck_side *side)
{
    if (!j)
        return;
    list_rels(b, j->left, parent, side);
    list_rels(b, j->right, parent, side);
    if (!j->is_leaf)
        return;
    struct rel *rel = b->p->b->rels[j->rel];
    b->parents[j->rel] = parent;
    if (b->arm)
        b->arms[j->rel] = b->arm;
    relset_add(&side->rels, j->rel);
    for (uint32_t i = 0, count = is_lateral_union(b, rel) ? rel->query->n_arms : 0; i < count;
         i++) {
        b->arm = rel->query->arms[i];
        list_rels(b, b->arm->from, rel, side);
        b->arm = NULL;
    }
    if (is_visited(rel))
        list_rels(b, rel->query->from, rel, side);
    else
        side->has_stored_rows |= !is_computed_row(rel);
}

static void visit_nullable_side(struct builder *b, const struct join_node *j)
{
    struct recheck_side *side = arena_new(b->p->arena, struct recheck_side);
    side->parent = b->side;
    side->has_stored_rows = b->side && b->side->has_stored_rows;
    list_rels(b, j->right, b->within, side);
    b->side = side;
    visit_join(b, j->right);
    add_condition(b, j->on);
    b->side = side->parent;
}

/* Conditions other than equalities are left to the subquery in query.recheck. */
static void keep_partner(struct builder *b, const struct join_node *semi)
{
    struct relset right = {0};
    struct expr **terms;
    relset_add_join(&right, semi->right);
    for (uint32_t i = 0, count = list_terms(b, semi->on, &terms); i < count; i++) {
        struct expr *term = terms[i];
        if (!reads_any(term, &right)) {
            add_term(b, term);
            continue;
        }
        for (uint32_t at = 0; recheck_is_equality(term) && at < 2; at++)
            if (may_change(b, term->args[at]) && !reads_any(term->args[at], &right) &&
                !may_change(b, term->args[!at]))
                add_term(b, keep_key(b, term, at));
    }
}

bool recheck_is_equality(const struct expr *term)
{
    return term->op == EXPR_FUNC && term->oper && term->n_args == 2 &&
           oper_strategy(term->oper) == STRATEGY_EQ && !(expr_traits(term) & EXPR_HAS_VOLATILE);
}

static void visit_join(struct builder *b, const struct join_node *j)
{
    bool is_select = b->top->command == PLAN_SELECT;
    if (j && j->is_leaf && is_select)
        visit_rel(b, b->p->b->rels[j->rel]);
    if (!j || j->is_leaf || j->type == PLAN_JOIN_FULL)
        return;
    visit_join(b, j->left);
    if (j->type == PLAN_JOIN_INNER) {
        visit_join(b, j->right);
        add_condition(b, j->on);
    } else if (j->type == PLAN_JOIN_LEFT && is_select) {
        visit_nullable_side(b, j);
    } else if (j->type == PLAN_JOIN_SEMI && !j->is_run_anew) {
        keep_partner(b, j);
    }
}

int recheck_plan(struct planner *p, const struct query *q, struct recheck **out, struct err *err)
{
    struct builder b = {.p = p,
                        .top = q,
                        .recheck = arena_new(p->arena, struct recheck),
                        .parents = arena_array(p->arena, struct rel *, p->b->n_rels + 1),
                        .arms = arena_array(p->arena, struct query *, p->b->n_rels + 1),
                        .err = err};
    list_rels(&b, q->from, NULL, &(struct recheck_side){0});
    /* Guards come first. Those of locked tables are in FROM, and that of a target is in WHERE. */
    if (q->command == PLAN_SELECT)
        visit_join(&b, q->from);
    else
        relset_add(&b.recheck->changing, q->target_rel);
    add_condition(&b, q->recheck ? q->recheck : q->where);
    if (q->command != PLAN_SELECT && !q->merge)
        visit_join(&b, q->from);
    *out = b.recheck;
    return b.rc;
}

struct pnode *recheck_add_inputs(struct planner *p, const struct recheck *recheck,
                                 struct pnode *rows)
{
    if (!recheck->input_count)
        return rows;
    /* An incremental sort must stay directly below the locks (plan_lock_rows.presorted_keys). */
    if (rows->kind == PLAN_OP_SORT && rows->n_partition && !rows->own) {
        struct pnode *sort = arena_memdup(p->arena, rows, sizeof *rows);
        sort->child[0] = recheck_add_inputs(p, recheck, rows->child[0]);
        node_outs(p, sort, sort->child[0]->outs, sort->child[0]->n_outs);
        return sort;
    }
    struct pnode *n = node_new(p, PLAN_OP_PROJECT, rows, NULL);
    n->n_outs += recheck->input_count;
    n->outs = enlarge(p->arena, rows->outs, rows->n_outs, n->n_outs, sizeof(struct expr *));
    n->defs = enlarge(p->arena, rows->outs, rows->n_outs, n->n_outs, sizeof(struct expr *));
    for (uint32_t i = 0; i < recheck->input_count; i++) {
        n->outs[rows->n_outs + i] = recheck->inputs[i].name;
        n->defs[rows->n_outs + i] = recheck->inputs[i].value;
    }
    node_price(p, n);
    return n;
}

struct expr *recheck_condition(struct planner *p, const struct recheck *recheck)
{
    struct expr **terms = arena_array(p->arena, struct expr *, recheck->step_count + 1);
    for (uint32_t i = 0; i < recheck->step_count; i++)
        terms[i] = recheck->steps[i].value;
    return recheck->step_count ? expr_and(p->arena, terms, recheck->step_count) : NULL;
}

/* ---- the order of locked rows ---- */

static bool may_wait(const struct planner *p, const struct join_node *j)
{
    if (!j || !j->is_leaf)
        return j && (may_wait(p, j->left) || may_wait(p, j->right));
    const struct rel *rel = p->b->rels[j->rel];
    if (rel->kind == REL_SUBQUERY && rel->query->may_lock)
        return may_wait(p, rel->query->from);
    return rel->lock && rel->wait == KV_WAIT;
}

static struct expr *replace_by_target(struct expr *e, void *subquery, struct err *err)
{
    const struct rel *rel = subquery;
    return e->op == EXPR_COLUMN && e->rel == rel->number && e->index < rel->query->n_targets
               ? rel->query->targets[e->index].expr
               : e;
}

bool recheck_may_limit_first(struct planner *p, const struct query *q)
{
    struct rel *rel = q->from && q->from->is_leaf ? p->b->rels[q->from->rel] : NULL;
    const struct query *sub = rel && rel->kind == REL_SUBQUERY ? rel->query : NULL;
    if (!sub || !sub->locks || !q->limit || !q->n_sort || q->n_sort > sub->n_sort || q->has_agg ||
        q->n_group || q->has_window || q->has_srf || q->distinct || q->with_ties ||
        may_wait(p, sub->from))
        return false;
    for (uint32_t i = 0; i < q->n_sort; i++) {
        const struct sort_item *own = &q->sort[i], *inner = &sub->sort[i];
        struct expr *key = q->targets[own->target].expr;
        struct err too_deep;
        if (own->desc != inner->desc || own->nulls_first != inner->nulls_first ||
            (expr_traits(key) & (EXPR_HAS_VOLATILE | EXPR_HAS_SUBQUERY)) ||
            expr_rewrite(p->arena, key, replace_by_target, rel, &key, &too_deep) ||
            !expr_equal(key, sub->targets[inner->target].expr))
            return false;
    }
    return true;
}
