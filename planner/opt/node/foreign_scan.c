/* foreign_scan.c: divides the work of a scan between a foreign server and the executor. */
#include "planner/opt/node/foreign_scan.h"

#include <math.h>

#include "base/config/optimization.h"
#include "planner/bind/leakproof.h"
#include "planner/catalog/foreign.h"
#include "planner/catalog/routine.h"
#include "planner/opt/node/foreign_tree.h"
#include "planner/opt/node/foreign_wrappers.h"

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
    const struct foreign_planner *wrapper = foreign_wrappers_find(p, rel);
    if (!wrapper)
        return foreign_refuse_handler(p->opt->view, rel->object, err);
    struct foreign_query query = foreign_wrappers_begin(p, rel);
    struct pnode *n = node_new(p, PLAN_OP_FOREIGN_SCAN, NULL, NULL);
    struct expr **local = arena_array(p->arena, struct expr *, n_terms + 1);
    uint32_t n_local = 0;
    n->rel = rel;
    n->terms = arena_array(p->arena, struct expr *, n_terms + 1);
    for (uint32_t i = 0; i < n_terms; i++) {
        /* The server evaluates its terms in any order, and before all local ones. */
        if (OPTIMIZATION(foreign_conditions) && !is_row_independent(terms[i]) &&
            term_may_run_early(p->b, terms[i]) && wrapper->accepts_term(&query, terms[i]))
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
        bool is_sent =
            at >= 0 && (scan->remote || (scan->ids[at] && scan->ids[at] < CATALOG_ROWID));
        if (!is_sent || key->oper ||
            !foreign_wrappers_find(p, scan->rel)->accepts_key(key->expr->type))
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
    struct pnode *below = n->child[0], *sort = NULL;
    for (; below->kind == PLAN_OP_PROJECT || (below->kind == PLAN_OP_SORT && !sort);
         below = below->child[0]) {
        if (sort && !keeps_every_row(below))
            return n;
        sort = below->kind == PLAN_OP_SORT ? below : sort;
    }
    const struct pnode *source = foreign_tree_push(p, below);
    if (source->kind != PLAN_OP_FOREIGN_SCAN || source->limit || !is_plain_count(n->limit) ||
        !is_plain_count(n->offset) || !OPTIMIZATION(foreign_limit))
        return n;

    struct pnode *top = arena_memdup(p->arena, n, sizeof *n), *parent = top;
    while (parent->child[0] != below) {
        parent = parent->child[0] = arena_memdup(p->arena, parent->child[0], sizeof *n);
        sort = parent->kind == PLAN_OP_SORT ? parent : sort;
    }
    struct pnode *scan = parent->child[0] = arena_memdup(p->arena, source, sizeof *n);
    scan->limit = n->limit;
    scan->offset = n->offset;
    return !sort || push_sort(p, sort, scan) ? top : n;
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

static struct foreign_query read_table(struct planner *p, const struct pnode *n)
{
    struct foreign_query query = foreign_wrappers_begin(p, n->rel);
    int32_t *attnums = arena_array(p->arena, int32_t, n->n_ids + 1);
    for (uint32_t i = 0; i < n->n_ids; i++)
        if (n->ids[i] && n->ids[i] != CATALOG_ROWID)
            attnums[query.column_count++] = (int32_t)n->ids[i];

    query.attnums = attnums;
    query.terms = n->terms;
    query.term_count = n->n_terms;
    query.is_locked_by_write = is_locked_by_write(p, n->rel);
    return query;
}

/* Returns a level that passes on the columns of n->remote, by which it can then sort. */
static struct foreign_query read_remote(struct planner *p, const struct pnode *n)
{
    struct foreign_query query = foreign_wrappers_begin(p, NULL);
    struct expr **columns = arena_array(p->arena, struct expr *, n->n_outs + 1);
    for (uint32_t i = 0; i < n->n_outs; i++)
        columns[i] = expr_column(p->arena, 0, i, n->outs[i]->type, n->outs[i]->typmod);

    query.inputs[0] = n->remote;
    query.columns = columns;
    query.column_count = n->n_outs;
    return query;
}

void foreign_scan_write(struct planner *p, const struct pnode *n, struct foreign_text *out)
{
    struct foreign_query query = !n->remote  ? read_table(p, n)
                                 : n->n_sort ? read_remote(p, n)
                                             : *n->remote;
    struct foreign_sort_key *keys = arena_array(p->arena, struct foreign_sort_key, n->n_sort + 1);
    for (const struct expr_order *key = n->sort; query.key_count < n->n_sort; key++) {
        int32_t at = node_find(n, key->expr);
        keys[query.key_count++] = (struct foreign_sort_key){
            n->remote ? at : (int32_t)n->ids[at], key->expr->type, key->desc, key->nulls_first};
    }

    query.keys = keys;
    query.limit = n->limit;
    query.offset = n->offset;
    foreign_wrappers_find(p, n->rel)->write_query(&query, out);
}

bool foreign_scan_write_change(struct planner *p, const struct query *q, struct expr **terms,
                               uint32_t n_terms, struct foreign_text *out)
{
    struct foreign_query query = foreign_wrappers_begin(p, p->b->rels[q->target_rel]);
    const struct foreign_planner *wrapper = foreign_wrappers_find(p, query.rel);
    for (uint32_t i = 0; i < n_terms; i++)
        if (!term_may_run_early(p->b, terms[i]))
            return false;

    query.term_count = n_terms;
    query.terms = terms;
    return wrapper &&
           wrapper->write_change(&query, q->command == PLAN_UPDATE ? q->set_exprs : NULL, out);
}
