/* index_advisor.c: candidate and hypothetical indexes. */
#include "planner/opt/index_advisor.h"

#include <string.h>

#include "planner/bind/collate.h"
#include "planner/catalog/deparse/partition.h"
#include "planner/opt/node/estimate.h"

enum { ROWS_LEAST = 1000, DEPTH_MAX = 100 };

/* `to` is the table of the index, or one of its partitions. */
static const struct cat_object *add_index(struct planner *p, const struct assumed_index *a,
                                          const struct cat_object *to)
{
    struct cat_object *table = arena_memdup(p->arena, to, sizeof *table);
    const struct cat_relation *old = table->relation;
    struct cat_relation *r = table->relation = arena_memdup(p->arena, old, sizeof *r);
    r->indexes = arena_array(p->arena, struct cat_index, old->n_indexes + 1);
    if (old->n_indexes)
        memcpy(r->indexes, old->indexes, old->n_indexes * sizeof *r->indexes);
    struct cat_index *x = &r->indexes[r->n_indexes++];
    *x = (struct cat_index){.oid = table->oid,
                            .name = "assumed",
                            .storage = r->storage,
                            .valid = true,
                            .n_keys = a->n_keys,
                            .keys = arena_array(p->arena, struct cat_key_part, a->n_keys)};
    for (uint32_t k = 0; k < a->n_keys; k++) {
        const struct cat_column *c =
            cat_column_named(r, cat_column_at(a->table->relation, a->attnums[k])->name);
        x->keys[k] = (struct cat_key_part){
            .attnum = c->attnum, .type_oid = c->type_oid, .typmod = c->typmod};
        if (c->collation == COLLATION_DEFAULT)
            collation_resolve_key(p->b->view, x, &x->keys[k]);
    }
    /* The hypothetical index is never read, so it can borrow the table's storage schema. Size
     * estimates then use the table's size, which is an upper bound. */
    x->schema = r->schema;
    return table;
}

void advice_assume(struct planner *p)
{
    const struct assumed_index *a = p->opt->advice->assumed;
    const struct cat_object *table = a ? add_index(p, a, a->table) : NULL;
    for (uint32_t i = 0; a && i < p->b->n_rels; i++)
        if (p->b->rels[i]->kind == REL_TABLE && p->b->rels[i]->object == a->table &&
            !p->b->rels[i]->partitioned)
            p->b->rels[i]->object = table;
}

const struct cat_object *advice_assume_partition(struct planner *p, const struct cat_object *parent,
                                                 const struct cat_object *partition)
{
    const struct assumed_index *a = p->opt->advice ? p->opt->advice->assumed : NULL;
    bool has_index = a && (a->table == partition || (a->table == parent && is_partitioned(parent)));
    return has_index ? add_index(p, a, partition) : partition;
}

/* ---- candidates ---- */

static struct assumed_index with_key(struct assumed_index x, int32_t attnum)
{
    bool is_new = attnum > 0 && x.n_keys < ADVICE_KEYS_MAX;
    for (uint32_t k = 0; k < x.n_keys; k++)
        is_new &= x.attnums[k] != attnum;
    if (is_new)
        x.attnums[x.n_keys++] = attnum;
    return x;
}

static void propose(struct planner *p, const struct rel *rel, struct assumed_index x)
{
    struct advice *a = p->opt->advice;
    x.table = rel->object;
    if (!x.n_keys || a->n_candidates == ADVICE_MAX || !x.table->relation->schema ||
        rel_known(p, rel)->rows < ROWS_LEAST)
        return;
    for (const struct assumed_index *c = a->candidates; c < a->candidates + a->n_candidates; c++)
        if (c->table == x.table && memcmp(c->attnums, x.attnums, sizeof x.attnums) == 0)
            return;
    a->candidates[a->n_candidates++] = x;
}

struct filtered {
    struct assumed_index equal;
    int32_t range;
};

static void note_filter(struct planner *p, const struct rel *rel, int32_t attnum, bool equal,
                        struct filtered *f)
{
    propose(p, rel, with_key((struct assumed_index){0}, attnum));
    if (equal)
        f->equal = with_key(f->equal, attnum);
    else if (!f->range)
        f->range = attnum;
}

/* One index can serve an OR only if it serves its first arm. */
static const struct expr *first_arm(const struct expr *e)
{
    while (e->op == EXPR_OR)
        e = e->args[0];
    return e;
}

/* A partition can number its columns differently. Returns 0 for a column that `to` lacks. */
static int32_t map_column(const struct rel *from, int32_t attnum, const struct rel *to)
{
    for (uint32_t i = 0; from != to && i < to->n_visible; i++)
        if (from->columns[i].attnum == attnum)
            return to->columns[i].attnum;
    return from == to ? attnum : 0;
}

/* Proposes indexes for the filters of the scan `n`. `sort` is the Sort with a LIMIT that consumes
 * the scan's rows, or NULL if there is none. */
static void collect_scan(struct planner *p, const struct pnode *n, const struct pnode *sort)
{
    /* The scan of a partition asks for an index on the table that the statement names. */
    const struct rel *named = p->b->rels[n->rel->number];
    const struct rel *rel = is_partitioned(named->object) ? named : n->rel;
    struct filtered f = {0};
    struct column_facts facts;
    for (uint32_t i = 0; i < n->n_tests; i++)
        note_filter(p, rel, map_column(n->rel, (int32_t)n->tests[i].column_id, rel),
                    n->tests[i].op == PLAN_TEST_EQ, &f);
    for (uint32_t i = 0; i < n->n_terms; i++) {
        const struct expr *e = first_arm(n->terms[i]);
        struct comparison c;
        if (read_comparison(p, e, &c) && !c.negated && c.rel == rel && c.column->attnum > 0)
            note_filter(p, rel, c.column->attnum, c.op == STRATEGY_EQ, &f);
        else if ((e->op == EXPR_IN || e->op == EXPR_ANY_ARRAY) && !e->sub &&
                 column_facts_of(p, e->args[0], &facts) && facts.rel == rel)
            note_filter(p, rel, facts.stats.attnum, true, &f);
    }
    propose(p, rel, with_key(f.equal, f.range));
    if (sort && column_facts_of(p, collate_peel_locale(sort->sort->expr), &facts) &&
        facts.rel == rel)
        propose(p, rel, with_key(f.equal, facts.stats.attnum));
}

static void collect_keys(struct planner *p, struct expr *const *keys, uint32_t n)
{
    struct column_facts facts;
    for (uint32_t k = 0; k < n; k++)
        if (column_facts_of(p, keys[k], &facts))
            propose(p, facts.rel, with_key((struct assumed_index){0}, facts.stats.attnum));
}

static void collect(struct planner *p, const struct pnode *n, const struct pnode *sort,
                    uint32_t depth)
{
    if (!n || depth == DEPTH_MAX)
        return;
    if (n->kind == PLAN_OP_SCAN)
        collect_scan(p, n, sort);
    if (n->kind == PLAN_OP_HASH_JOIN) {
        collect_keys(p, n->left_keys, n->n_keys);
        collect_keys(p, n->right_keys, n->n_keys);
    }
    /* An index can answer min and max. Other calls gain nothing from their candidate. */
    if (n->kind == PLAN_OP_AGGREGATE && !n->n_group && n->n_calls)
        collect_keys(p, n->calls[0]->args, n->calls[0]->n_args);
    sort = n->kind == PLAN_OP_SORT && n->limit ? n : sort;
    collect(p, n->child[0], sort, depth + 1);
    collect(p, n->child[1], sort, depth + 1);
}

void advice_collect(struct planner *p, const struct pnode *root)
{
    if (p->opt->advice->assumed)
        return;
    p->opt->advice->n_candidates = 0;
    collect(p, root, NULL, 0);
}
