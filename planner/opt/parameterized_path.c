/* parameterized_path.c: parameterized plans for partitioned tables, subqueries and joins. */
#include "planner/opt/parameterized_path.h"

#include "base/config/optimization.h"
#include "planner/catalog/foreign.h"
#include "planner/catalog/system_table.h"
#include "planner/opt/join_partitions.h"
#include "planner/opt/node/foreign_tree.h"
#include "planner/opt/node/speculation.h"
#include "planner/opt/partitioned.h"

/* This bounds planning time, since every candidate join plans all the tables again. */
enum { TABLES_MAX = 64, JOINED_MAX = 4, NEVER = TABLES_MAX + 1 };

static uint32_t count_partitions(const struct rel *rel)
{
    uint32_t n = 0;
    for (const struct partition_node *part = rel->read; part && n < NEVER; part = part->next)
        n++;
    return n;
}

/* Returns at least NEVER unless `j` consists of at most *room tables. */
static uint32_t count_joined(const struct planner *p, const struct join_node *j, uint32_t *room)
{
    if (!j)
        return 0;
    if (!j->is_leaf)
        return count_joined(p, j->left, room) + count_joined(p, j->right, room);
    const struct rel *rel = p->b->rels[j->rel];
    if (rel->kind != REL_TABLE || !*room)
        return NEVER;
    --*room;
    return rel->partitioned ? count_partitions(rel) : 1;
}

/* Returns the number of system tables in `j`, or at least NEVER if it reads anything but those and
 * functions. The views of information_schema join more than JOINED_MAX tables. */
static uint32_t count_system_tables(const struct planner *p, const struct join_node *j)
{
    if (!j)
        return 0;
    if (!j->is_leaf)
        return count_system_tables(p, j->left) + count_system_tables(p, j->right);
    const struct rel *rel = p->b->rels[j->rel];
    if (rel->kind == REL_FUNCTION)
        return 0;
    return rel->kind == REL_TABLE && rel->object->relation->system ? 1 : NEVER;
}

static uint32_t count_arms(const struct planner *p, const struct query *q, uint32_t depth)
{
    enum { DEPTH_MAX = 8 };
    uint32_t n = 0;
    if (q->n_params || q->n_ctes || q->reads_varying || q->limit || q->offset || q->may_lock ||
        depth == DEPTH_MAX)
        return NEVER;
    for (uint32_t i = 0; i < q->n_arms && n < NEVER; i++)
        n += count_arms(p, q->arms[i], depth + 1);
    if (q->set)
        return n;
    for (uint32_t i = 0; i < q->n_targets; i++)
        if (expr_traits(q->targets[i].expr) & EXPR_HAS_SUBQUERY)
            return NEVER;
    uint32_t room = JOINED_MAX;
    n = q->has_agg || q->distinct ? 0 : count_system_tables(p, q->from);
    if (n && n <= 2 * JOINED_MAX)
        return n;
    return q->from ? count_joined(p, q->from, &room) : NEVER;
}

static bool has_foreign_table(const struct rel *rel)
{
    const struct partition_node *part = rel->read;
    while (part && !is_foreign_table(part->table))
        part = part->next;
    return part || (rel->kind == REL_TABLE && is_foreign_table(rel->object));
}

/* A foreign table must be read only once if the remote queries may see the statement's writes. */
static bool excludes_lookups(const struct planner *p)
{
    bool is_excluded = foreign_tree_may_meet_writes(p) || !OPTIMIZATION(foreign_lookups);
    for (uint32_t i = 0; is_excluded && i < p->b->n_rels; i++)
        if (p->b->rels[i] && has_foreign_table(p->b->rels[i]))
            return true;
    return false;
}

uint32_t count_parameterized_tables(const struct planner *p, const struct rel *rel)
{
    uint32_t n = 0;
    if (rel->lock && (join_partitions_penalty(rel) <= 0 || has_foreign_table(rel)))
        return 0;
    if (rel->kind == REL_TABLE && rel->object->relation->system)
        return system_table_has_keys(rel->object->oid);
    if (rel->kind == REL_TABLE && !rel->partitioned && rel->object->relation->is_foreign)
        return !excludes_lookups(p);
    if (rel->kind == REL_SUBQUERY && !(query_traits(p->b, rel->query) & EXPR_HAS_VOLATILE))
        n = count_arms(p, rel->query, 0);
    n += count_partitions(rel);
    return n && n <= TABLES_MAX && !excludes_lookups(p) ? n : 0;
}

/* Copies `q` and, recursively, the arms of its set operation. These are the parts that condition
 * pushdown modifies. */
static struct query *copy_query(struct planner *p, const struct query *q)
{
    struct query *copy = arena_memdup(p->arena, q, sizeof *q);
    copy->arms = arena_array(p->arena, struct query *, q->n_arms + 1);
    for (uint32_t i = 0; i < q->n_arms; i++)
        copy->arms[i] = copy_query(p, q->arms[i]);
    return copy;
}

int plan_parameterized(struct planner *p, struct rel *rel, struct expr **terms, uint32_t n_terms,
                       struct pnode **out, struct err *err)
{
    struct rel before = *rel;
    struct known known = p->known[rel->number];
    struct join_node leaf = {.is_leaf = true, .rel = rel->number};
    if (rel->query)
        rel->query = copy_query(p, rel->query);
    int rc = plan_from(p, &leaf, terms, n_terms, NULL, 0, out, err);
    *rel = before;
    p->known[rel->number] = known;
    return rc;
}

/* ---- joins ---- */

static bool may_repeat(const struct planner *p, const struct join_node *j)
{
    if (!j)
        return true;
    if (j == p->planned.join)
        return false;
    if (j->is_leaf)
        return !p->b->rels[j->rel]->lock && !p->b->rels[j->rel]->object->relation->system;
    return !(j->on && (expr_traits(j->on) & (EXPR_HAS_VOLATILE | EXPR_HAS_SUBQUERY))) &&
           may_repeat(p, j->left) && may_repeat(p, j->right);
}

uint32_t count_parameterized_join(const struct planner *p, const struct join_node *tree)
{
    uint32_t room = JOINED_MAX, n = count_joined(p, tree, &room);
    bool is_possible = n <= TABLES_MAX && may_repeat(p, tree) && !excludes_lookups(p);
    return OPTIMIZATION(parameterized_join) && is_possible ? n : 0;
}

struct saved_relations {
    uint32_t count;
    struct rel rels[JOINED_MAX];
    struct known known[JOINED_MAX];
};

static void save_relations(const struct planner *p, const struct join_node *j,
                           struct saved_relations *saved)
{
    if (j && j->is_leaf) {
        saved->rels[saved->count] = *p->b->rels[j->rel];
        saved->known[saved->count++] = p->known[j->rel];
    } else if (j) {
        save_relations(p, j->left, saved);
        save_relations(p, j->right, saved);
    }
}

static struct expr *hide_outer_value(struct expr *e, void *arena, struct err *err)
{
    bool is_outer = (expr_traits(e) & (EXPR_HAS_OUTER | EXPR_HAS_COLUMN)) == EXPR_HAS_OUTER;
    return is_outer ? expr_new(arena, EXPR_OUTER, e->type, e->typmod, 0) : e;
}

/* Returns whether `term` can fail because of a column's value. */
static bool may_fail_for_row(struct planner *p, struct expr *term)
{
    struct err ignored;
    return expr_rewrite(p->arena, term, hide_outer_value, p->arena, &term, &ignored) ||
           !may_speculate(term);
}

int plan_parameterized_join(struct planner *p, struct join_node *tree, struct expr **terms,
                            uint32_t n_terms, uint32_t n_own, struct pnode **out, struct err *err)
{
    struct expr **pushed = arena_array(p->arena, struct expr *, n_terms);
    struct expr **above = arena_array(p->arena, struct expr *, n_terms);
    uint32_t n_pushed = 0, n_above = 0;
    for (uint32_t i = 0; i < n_terms; i++) {
        if (i >= n_own && may_fail_for_row(p, terms[i]))
            above[n_above++] = terms[i];
        else
            pushed[n_pushed++] = terms[i];
    }
    struct saved_relations *saved = arena_new(p->arena, struct saved_relations);
    save_relations(p, tree, saved);
    bool may_outer_run_again = p->may_run_again;
    p->may_run_again = true;
    int rc = plan_from(p, tree, pushed, n_pushed, NULL, 0, out, err);
    p->may_run_again = may_outer_run_again;
    if (!rc)
        *out = node_filter(p, *out, above, n_above);
    for (uint32_t i = 0; i < saved->count; i++) {
        *p->b->rels[saved->rels[i].number] = saved->rels[i];
        p->known[saved->rels[i].number] = saved->known[i];
    }
    return rc;
}
