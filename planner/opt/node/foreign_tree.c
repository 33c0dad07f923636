/* foreign_tree.c: builds the levels of a remote query from plan nodes. */
#include "planner/opt/node/foreign_tree.h"

#include "base/config/optimization.h"
#include "planner/bind/bind_access.h"
#include "planner/catalog/foreign.h"
#include "planner/opt/node/foreign_wrappers.h"
#include "planner/plan/plan_foreign.h"

enum { LEVELS_MAX = 32, EXPR_DEPTH_MAX = 64 };
/* A join stays local if it is known to return this many times the rows of its inputs. */
enum { GROWTH_MAX = 2 };

/* ---- which nodes qualify ---- */

bool foreign_tree_may_meet_writes(const struct planner *p)
{
    return (p->writes && !p->writes_only_locally) || (p->statement_traits & EXPR_SEES_WRITES) ||
           p->opt->for_cursor || p->opt->for_loop;
}

struct survey {
    struct rel *rel; /* The first table. All others must share its connection. */
    double table_rows;
    bool has_work;       /* There is a join or an aggregate. */
    bool has_expression; /* The wrapper may refuse a condition or a computed column. */
    bool has_late_value; /* A condition needs a value that keeps its scan from opening early. */
    bool lacks_statistics;
};

static uint32_t role_of(const struct rel *rel)
{
    return rel->access ? rel->access->role : 0;
}

static bool shares_connection(const struct planner *p, const struct rel *a, const struct rel *b)
{
    return role_of(a) == role_of(b) &&
           foreign_server_of(p->opt->view, a->object) == foreign_server_of(p->opt->view, b->object);
}

/* The values of a domain are checked as they arrive, so all of them must arrive. */
static bool reads_domain(const struct pnode *scan)
{
    for (uint32_t i = 0; i < scan->n_outs; i++)
        if (scan->ids[i] && scan->ids[i] < CATALOG_ROWID &&
            cat_column_at(scan->rel->object->relation, (int32_t)scan->ids[i])->domain_oid)
            return true;
    return false;
}

static bool survey_scan(struct planner *p, const struct pnode *n, struct survey *s)
{
    s->rel = s->rel ? s->rel : n->rel;
    s->table_rows += rel_known(p, n->rel)->rows;
    s->lacks_statistics |= !rel_known(p, n->rel)->stats;
    for (uint32_t i = 0; i < n->n_terms; i++)
        s->has_late_value |=
            (expr_traits(n->terms[i]) & (EXPR_HAS_OUTER | EXPR_HAS_SUBQUERY | EXPR_HAS_HOST)) != 0;

    return !n->remote && !n->limit && !n->rel->lock && shares_connection(p, s->rel, n->rel) &&
           !reads_domain(n);
}

static bool only_picks_columns(const struct pnode *project)
{
    for (uint32_t i = 0; i < project->n_outs; i++)
        if (node_find(project->child[0], project->defs[i]) < 0)
            return false;
    return true;
}

static bool survey_join(struct planner *p, const struct pnode *n, bool is_aggregated,
                        struct survey *s)
{
    const struct foreign_planner *wrapper = foreign_wrappers_find(p, s->rel);
    for (uint32_t i = 0; i < n->n_keys; i++)
        if (!wrapper->accepts_key(n->left_keys[i]->type))
            return false;

    if (s->has_late_value && foreign_tree_may_meet_writes(p))
        return false;

    s->has_work = true;
    s->has_expression |= n->n_terms > 0;
    double input_rows = n->child[0]->rows + n->child[1]->rows;
    bool may_grow = s->lacks_statistics ? !n->n_keys : n->rows > GROWTH_MAX * input_rows;
    /* PostgreSQL refuses a FULL JOIN without an equality. */
    bool has_sql_form = !n->null_aware && n->join_type != PLAN_JOIN_SINGLE &&
                        (n->join_type != PLAN_JOIN_FULL || n->n_keys);
    return has_sql_form && OPTIMIZATION_CHOOSES(foreign_joins, is_aggregated || !may_grow);
}

static bool is_join(const struct pnode *n)
{
    return n->kind == PLAN_OP_HASH_JOIN || n->kind == PLAN_OP_NESTED_JOIN;
}

/* Returns whether the shape of the tree allows it to be sent. */
static bool survey_node(struct planner *p, const struct pnode *n, uint32_t level,
                        bool is_aggregated, struct survey *s)
{
    if (n->kind == PLAN_OP_FOREIGN_SCAN)
        return survey_scan(p, n, s);

    bool is_aggregate = n->kind == PLAN_OP_AGGREGATE;
    if (level == LEVELS_MAX || n->n_order ||
        !(is_join(n) || is_aggregate || n->kind == PLAN_OP_PROJECT))
        return false;
    for (int i = 0; i < 2 && n->child[i]; i++)
        if (!survey_node(p, n->child[i], level + 1, is_aggregated || is_aggregate, s))
            return false;

    if (is_join(n))
        return survey_join(p, n, is_aggregated, s);
    s->has_work |= is_aggregate;
    s->has_expression |= is_aggregate || !only_picks_columns(n);
    return !is_aggregate ||
           (n->agg_mode == PLAN_AGG_COMPLETE && !n->n_sets && !n->grouping && !n->n_sort &&
            n->n_outs && n->n_outs == n->n_group + n->n_calls && OPTIMIZATION(foreign_aggregates));
}

/* ---- expressions ---- */

/* The inputs of one level. */
struct level {
    struct planner *p;
    const struct pnode *inputs[2];
    bool is_in_join;
    bool has_failed;
};

static struct expr *name_column(struct planner *p, const struct pnode *input, uint32_t side,
                                uint32_t at)
{
    const struct expr *out = input->outs[at];
    struct expr *column = expr_column(p->arena, side, at, out->type, out->typmod);
    column->collation = out->collation;
    return column;
}

/* Replaces the parts of `e` that the inputs have computed by their columns, as map_expr does. */
static struct expr *resolve(struct level *s, struct expr *e, uint32_t depth)
{
    for (uint32_t side = 0; side < 2 && e->op != EXPR_CONST && e->op != EXPR_PARAM; side++) {
        int32_t at = s->inputs[side] ? node_find(s->inputs[side], e) : -1;
        if (at >= 0)
            return name_column(s->p, s->inputs[side], side, (uint32_t)at);
    }
    s->has_failed |= e->op == EXPR_COLUMN || e->op == EXPR_SUBQUERY || depth == EXPR_DEPTH_MAX;
    if (s->has_failed)
        return e;

    struct expr *copy = expr_clone(s->p->arena, e);
    for (uint32_t i = 0; i < e->n_args; i++)
        copy->args[i] = resolve(s, e->args[i], depth + 1);
    if (e->agg && e->agg->filter)
        copy->agg->filter = resolve(s, e->agg->filter, depth + 1);
    return copy;
}

static struct expr **resolve_list(struct level *s, struct expr *const *list, uint32_t count)
{
    struct expr **resolved = arena_array(s->p->arena, struct expr *, count + 1);
    for (uint32_t i = 0; i < count; i++) {
        resolved[i] = resolve(s, list[i], 0);
        s->has_failed |= s->is_in_join && (expr_traits(resolved[i]) & EXPR_FALLIBLE);
    }
    return resolved;
}

/* ---- levels ---- */

static void fill_scan(const struct pnode *n, struct foreign_query *q)
{
    q->rel = n->rel;
    q->attnums = (const int32_t *)n->ids;
    q->column_count = n->n_outs;
    q->terms = n->terms;
    q->term_count = n->n_terms;
}

/* Resolves one side's keys, which the executor takes from that side alone. */
static struct expr **resolve_keys(struct level *s, uint32_t side, struct expr *const *keys,
                                  uint32_t count)
{
    struct level own = *s;
    own.inputs[!side] = NULL;
    struct expr **resolved = resolve_list(&own, keys, count);
    s->has_failed |= own.has_failed;
    return resolved;
}

static void fill_join(struct level *s, const struct pnode *n, struct foreign_query *q)
{
    q->join_type = n->join_type;
    q->terms = resolve_list(s, n->terms, n->n_terms);
    q->term_count = n->n_terms;
    q->join_keys[0] = resolve_keys(s, 0, n->left_keys, n->n_keys);
    q->join_keys[1] = resolve_keys(s, 1, n->right_keys, n->n_keys);
    q->join_key_count = n->n_keys;
    if (n->join_type >= PLAN_JOIN_RIGHT_SEMI) {
        q->join_type = n->join_type == PLAN_JOIN_RIGHT_SEMI ? PLAN_JOIN_SEMI : PLAN_JOIN_ANTI;
        q->tested_input = 1;
    }

    bool is_test = q->join_type == PLAN_JOIN_SEMI || q->join_type == PLAN_JOIN_ANTI;
    struct expr **columns = arena_array(s->p->arena, struct expr *, n->n_outs + 1);
    for (uint32_t side = 0; side < 2; side++) {
        uint32_t count = is_test && side != q->tested_input ? 0 : n->child[side]->n_outs;
        for (uint32_t i = 0; i < count && q->column_count < n->n_outs; i++)
            columns[q->column_count++] = name_column(s->p, n->child[side], side, i);
    }
    q->columns = columns;
}

static void fill_aggregate(struct level *s, const struct pnode *n, struct foreign_query *q)
{
    struct expr **columns = arena_array(s->p->arena, struct expr *, n->n_outs);
    for (uint32_t i = 0; i < n->n_outs; i++)
        columns[i] = i < n->n_group ? n->group[i] : n->calls[i - n->n_group];

    q->columns = resolve_list(s, columns, n->n_outs);
    q->column_count = n->n_outs;
    q->group_count = n->n_group;
    q->is_aggregate = true;
}

/* A level that only picks columns is merged into its input, which keeps the query readable. */
static void fill_project(struct level *s, const struct pnode *n, struct foreign_query *q)
{
    const struct foreign_query *input = q->inputs[0];
    if (input->is_aggregate || !only_picks_columns(n)) {
        q->columns = resolve_list(s, n->defs, n->n_outs);
        q->column_count = n->n_outs;
        return;
    }

    int32_t *attnums = arena_array(s->p->arena, int32_t, n->n_outs + 1);
    struct expr **columns = arena_array(s->p->arena, struct expr *, n->n_outs + 1);
    for (uint32_t i = 0; i < n->n_outs; i++) {
        int32_t at = node_find(n->child[0], n->defs[i]);
        if (input->rel)
            attnums[i] = input->attnums[at];
        else
            columns[i] = input->columns[at];
    }
    *q = *input;
    q->attnums = attnums;
    q->columns = columns;
    q->column_count = n->n_outs;
}

/* Returns the query for a node that survey_node has accepted, or NULL if it cannot be sent. */
static const struct foreign_query *build(struct planner *p, const struct foreign_planner *wrapper,
                                         const struct pnode *n, bool is_below_join)
{
    struct foreign_query *q = arena_new(p->arena, struct foreign_query);
    *q = foreign_wrappers_begin(p, NULL);
    if (n->kind == PLAN_OP_FOREIGN_SCAN) {
        fill_scan(n, q);
        return q;
    }

    struct level s = {p, {n->child[0], n->child[1]}, is_below_join || is_join(n)};
    for (int i = 0; i < 2 && n->child[i]; i++) {
        q->inputs[i] = build(p, wrapper, n->child[i], s.is_in_join);
        if (!q->inputs[i])
            return NULL;
    }

    if (is_join(n))
        fill_join(&s, n, q);
    else if (n->kind == PLAN_OP_AGGREGATE)
        fill_aggregate(&s, n, q);
    else
        fill_project(&s, n, q);
    return !s.has_failed && (q->rel || wrapper->accepts_level(q)) ? q : NULL;
}

struct pnode *foreign_tree_push(struct planner *p, struct pnode *n)
{
    struct survey s = {0};
    if (!survey_node(p, n, 0, false, &s) || !s.has_work)
        return n;
    /* Computing the last columns here saves the server's time, and sends no more rows. */
    if (n->kind == PLAN_OP_PROJECT && !only_picks_columns(n))
        return n;
    const struct foreign_query *query = build(p, foreign_wrappers_find(p, s.rel), n, false);
    if (!query)
        return n;

    struct pnode *scan = node_new(p, PLAN_OP_FOREIGN_SCAN, NULL, NULL);
    scan->rel = s.rel;
    scan->remote = query;
    scan->outs = n->outs;
    scan->n_outs = scan->n_ids = n->n_outs;
    scan->ids = arena_array(p->arena, uint32_t, n->n_outs + 1);
    for (uint32_t i = 0; i < n->n_outs; i++)
        scan->ids[i] = (uint32_t)PLAN_FOREIGN_COMPUTED;
    scan->rows = n->rows;
    node_price(p, scan);
    return scan;
}

double foreign_tree_table_rows(struct planner *p, const struct pnode *n)
{
    struct survey s = {0};
    bool is_aggregate = n->kind == PLAN_OP_AGGREGATE;
    if (!(is_join(n) || is_aggregate) || !survey_node(p, n, 0, false, &s))
        return 0;

    /* The join search tries too many joins for the wrapper to be asked about each. */
    bool is_sent = is_aggregate ? build(p, foreign_wrappers_find(p, s.rel), n, false) != NULL
                                : !s.has_expression;
    return is_sent ? s.table_rows : 0;
}
