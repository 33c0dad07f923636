/* foreign_scan.c: divides the work of a scan between a foreign server and the executor. */
#include "planner/opt/node/foreign_scan.h"

#include <math.h>
#include <string.h>

#include "base/config/optimization.h"
#include "planner/catalog/foreign.h"
#include "planner/catalog/routine.h"
#include "planner/opt/node/access_term.h"
#include "planner/plan/plan_foreign.h"

#define WRAPPER(handler, planner, wrapper) extern const struct foreign_planner planner;
#include "types/builtin/wrapper.def"
#undef WRAPPER

static const struct {
    const char *handler;
    const struct foreign_planner *planner;
} wrappers[] = {
#define WRAPPER(handler, planner, wrapper) {handler, &(planner)},
#include "types/builtin/wrapper.def"
#undef WRAPPER
    {0}};

static const struct foreign_planner *find_planner(const struct planner *p, const struct rel *rel)
{
    const char *handler = foreign_handler_symbol(p->opt->view, rel->object);
    size_t i = 0;
    while (wrappers[i].handler && strcmp(wrappers[i].handler, handler) != 0)
        i++;
    return wrappers[i].planner;
}

static bool is_value(const void *planner, const struct expr *e)
{
    return is_known_before(planner, e);
}

static struct foreign_query begin_query(struct planner *p, const struct rel *rel)
{
    return (struct foreign_query){p->opt->view, p->arena, rel, is_value, p};
}

static void choose_columns(struct planner *p, struct pnode *n)
{
    const struct rel *rel = n->rel;
    n->ids = arena_array(p->arena, uint32_t, rel->n_columns + 1);
    n->outs = arena_array(p->arena, struct expr *, rel->n_columns + 1);
    for (uint32_t i = 0; i < rel->n_columns; i++) {
        bool is_used = p->used[rel->number][i / 64] >> (i % 64) & 1;
        /* If no column is used, a null stands in, so that the rows can still be counted. */
        if (!is_used && (n->n_outs || i + 1 < rel->n_columns))
            continue;
        const struct rel_column *c = &rel->columns[i];
        bool has_value = c->attnum == REL_KEY || c->attnum > 0;
        n->ids[n->n_ids++] = is_used && has_value ? (uint32_t)c->attnum : 0;
        n->outs[n->n_outs++] = expr_column(p->arena, rel->number, i, c->type, c->typmod);
    }
}

int foreign_scan_plan(struct planner *p, struct rel *rel, struct expr **terms, uint32_t n_terms,
                      struct pnode **out, struct err *err)
{
    const struct foreign_planner *wrapper = find_planner(p, rel);
    if (!wrapper)
        return foreign_refuse_handler(p->opt->view, rel->object, err);
    struct foreign_query query = begin_query(p, rel);
    struct pnode *n = node_new(p, PLAN_OP_FOREIGN_SCAN, NULL, NULL);
    struct expr **local = arena_array(p->arena, struct expr *, n_terms + 1);
    uint32_t n_local = 0;
    n->rel = rel;
    n->terms = arena_array(p->arena, struct expr *, n_terms + 1);
    for (uint32_t i = 0; i < n_terms; i++) {
        if (OPTIMIZATION(foreign_conditions) && !is_row_independent(terms[i]) &&
            wrapper->accepts_term(&query, terms[i]))
            n->terms[n->n_terms++] = terms[i];
        else
            local[n_local++] = terms[i];
    }
    p->writes |= rel->lock != 0;
    choose_columns(p, n);
    n->rows = fmax(rel_known(p, rel)->rows * terms_selectivity(p, n->terms, n->n_terms), 1);
    node_price(p, n);
    *out = node_filter(p, n, local, n_local);
    return 0;
}

/* ---- LIMIT ---- */

/* Returns the column of the scan at the bottom of `n` that `e` reads unchanged, or -1. */
static int32_t trace_column(const struct pnode *n, const struct expr *e)
{
    int32_t at = node_find(n, e);
    for (; at >= 0 && n->child[0]; n = n->child[0])
        at = node_find(n->child[0], n->defs[at]);
    return at;
}

/* Gives `scan` the keys of the node `sort`. Returns false if the server cannot sort by them. */
static bool push_sort(struct planner *p, const struct pnode *sort, struct pnode *scan)
{
    scan->sort = arena_memdup(p->arena, sort->sort, sort->n_sort * sizeof *sort->sort);
    scan->n_sort = sort->n_sort;
    for (struct expr_order *key = scan->sort; key < scan->sort + scan->n_sort; key++) {
        int32_t at = trace_column(sort->child[0], key->expr);
        if (at < 0 || !scan->ids[at] || scan->ids[at] >= CATALOG_ROWID || key->oper ||
            !find_planner(p, scan->rel)->accepts_sort_key(key->expr->type))
            return false;
        key->expr = scan->outs[at];
    }
    return !sort->n_partition;
}

static bool is_plain_count(const struct expr *e)
{
    return !e || (e->type == TYPE_INT8 && is_for_all(e));
}

static bool keeps_every_row(const struct pnode *n)
{
    for (uint32_t i = 0; n->kind == PLAN_OP_PROJECT && i < n->n_outs; i++)
        if (expr_traits(n->defs[i]) & EXPR_HAS_VOLATILE)
            return false;
    return n->kind == PLAN_OP_PROJECT;
}

struct pnode *foreign_scan_push_limit(struct planner *p, struct pnode *n)
{
    if (n->kind != PLAN_OP_LIMIT || !n->limit || n->with_ties || n->by_runs || n->per_group)
        return n;
    const struct pnode *below = n->child[0], *sort = NULL;
    for (; below->kind == PLAN_OP_PROJECT || (below->kind == PLAN_OP_SORT && !sort);
         below = below->child[0]) {
        if (sort && !keeps_every_row(below))
            return n;
        sort = below->kind == PLAN_OP_SORT ? below : sort;
    }
    if (below->kind != PLAN_OP_FOREIGN_SCAN || below->limit || !is_plain_count(n->limit) ||
        !is_plain_count(n->offset) || !OPTIMIZATION(foreign_limit))
        return n;
    struct pnode *top = arena_memdup(p->arena, n, sizeof *n), *scan = top;
    while (scan->child[0])
        scan = scan->child[0] = arena_memdup(p->arena, scan->child[0], sizeof *scan);
    scan->limit = n->limit;
    scan->offset = n->offset;
    return !sort || push_sort(p, sort, scan) ? top : n;
}

/* ---- aggregates ---- */

/* Returns `call` with a column of `scan` as its argument, or NULL if it cannot be sent. */
static struct expr *push_call(struct planner *p, const struct pnode *input,
                              const struct pnode *scan, struct expr *call)
{
    const struct foreign_planner *wrapper = find_planner(p, scan->rel);
    if (call->agg->distinct || call->agg->filter || call->agg->n_order || call->n_args > 1)
        return NULL;
    if (!call->n_args)
        return wrapper->accepts_aggregate(call->func, 0) ? call : NULL;

    int32_t at = trace_column(input, call->args[0]);
    if (at < 0 || !scan->ids[at] || scan->ids[at] >= CATALOG_ROWID)
        return NULL;

    /* The values of a domain are checked as they arrive. */
    const struct cat_column *column =
        cat_column_at(scan->rel->object->relation, (int32_t)scan->ids[at]);
    if (column->domain_oid || !wrapper->accepts_aggregate(call->func, column->type_oid))
        return NULL;

    struct expr *sent = arena_memdup(p->arena, call, sizeof *call);
    sent->args = &scan->outs[at];
    return sent;
}

struct pnode *foreign_scan_push_aggregate(struct planner *p, struct pnode *n)
{
    if (n->kind != PLAN_OP_AGGREGATE || n->agg_mode != PLAN_AGG_COMPLETE || n->n_group ||
        n->n_sets || !n->n_calls || n->n_outs != n->n_calls)
        return n;
    const struct pnode *below = n->child[0];
    while (keeps_every_row(below))
        below = below->child[0];
    if (below->kind != PLAN_OP_FOREIGN_SCAN || below->limit || below->rel->lock ||
        !OPTIMIZATION(foreign_aggregates))
        return n;

    struct pnode *scan = node_new(p, PLAN_OP_FOREIGN_SCAN, NULL, NULL);
    scan->calls = arena_array(p->arena, struct expr *, n->n_calls);
    scan->ids = arena_array(p->arena, uint32_t, n->n_calls);
    for (uint32_t i = 0; i < n->n_calls; i++) {
        scan->ids[i] = (uint32_t)PLAN_FOREIGN_AGGREGATE;
        scan->calls[i] = push_call(p, n->child[0], below, n->calls[i]);
        if (!scan->calls[i])
            return n;
    }

    scan->rel = below->rel;
    scan->terms = below->terms;
    scan->n_terms = below->n_terms;
    scan->outs = n->outs;
    scan->n_outs = scan->n_ids = scan->n_calls = n->n_calls;
    scan->rows = 1;
    node_price(p, scan);
    return scan;
}

static const struct foreign_aggregate *list_aggregates(struct planner *p, const struct pnode *scan)
{
    struct foreign_aggregate *all =
        arena_array(p->arena, struct foreign_aggregate, scan->n_calls + 1);
    for (uint32_t i = 0; i < scan->n_calls; i++) {
        const struct expr *call = scan->calls[i];
        int32_t attnum = call->n_args ? scan->rel->columns[call->args[0]->index].attnum : 0;
        all[i] = (struct foreign_aggregate){call->func, attnum};
    }
    return all;
}

/* ---- the query ---- */

/* Returns whether the rows of `rel` have no effect here unless the server then changes them. A
 * trigger and a move to another partition need FOR UPDATE, which also applies the server's policies
 * for UPDATE. A view may have a locking clause of its own. */
static bool is_locked_by_write(struct planner *p, const struct rel *rel)
{
    const struct query *q = p->known[rel->number].query;
    if (!q || q->command == PLAN_SELECT || q->target_rel != rel->number)
        return false;

    const struct rel *target = p->b->rels[q->target_rel];
    bool may_move = q->command == PLAN_UPDATE && target->partitioned;
    return !may_move && !target->through &&
           !trigger_exists(p->b->view, rel->object->oid, TRIGGER_ROW | TRIGGER_BEFORE, 0) &&
           OPTIMIZATION(foreign_unlocked_scan);
}

void foreign_scan_write(struct planner *p, const struct pnode *n, struct foreign_text *out)
{
    struct foreign_query query = begin_query(p, n->rel);
    struct foreign_sort_key *keys = arena_array(p->arena, struct foreign_sort_key, n->n_sort + 1);
    int32_t *attnums = arena_array(p->arena, int32_t, n->n_ids + 1);
    for (uint32_t i = 0; i < n->n_ids && !n->n_calls; i++)
        if (n->ids[i] && n->ids[i] != CATALOG_ROWID)
            attnums[query.attnum_count++] = (int32_t)n->ids[i];
    for (const struct expr_order *key = n->sort; query.key_count < n->n_sort; key++)
        keys[query.key_count++] = (struct foreign_sort_key){
            (int32_t)n->ids[node_find(n, key->expr)], key->expr->type, key->desc, key->nulls_first};
    query.attnums = attnums;
    query.aggregates = list_aggregates(p, n);
    query.aggregate_count = n->n_calls;
    query.keys = keys;
    query.terms = n->terms;
    query.term_count = n->n_terms;
    query.limit = n->limit;
    query.offset = n->offset;
    query.is_locked_by_write = is_locked_by_write(p, n->rel);
    find_planner(p, n->rel)->write_query(&query, out);
}

bool foreign_scan_write_change(struct planner *p, const struct query *q, struct expr **terms,
                               uint32_t n_terms, struct foreign_text *out)
{
    struct foreign_query query = begin_query(p, p->b->rels[q->target_rel]);
    const struct foreign_planner *wrapper = find_planner(p, query.rel);
    query.term_count = n_terms;
    query.terms = terms;
    return wrapper &&
           wrapper->write_change(&query, q->command == PLAN_UPDATE ? q->set_exprs : NULL, out);
}
