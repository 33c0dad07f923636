/* schema_change.c: models the work done under a strong table lock, and its commit (transactions.md,
 * S14 to S19). The transaction locks and writes the catalog object, each group prepares, the commit
 * is decided, each group applies it, and each node is notified. */
#include <string.h>

#include "tests/model/schema_model_int.h"

/* Returns the transaction that created an index concurrently, which writers must maintain before it
 * is backfilled. Returns -1 if there is none. */
int find_unfilled(const struct model *m, const struct state *s)
{
    for (int o = 0; o < m->txns; o++)
        if (strchr(m->scenario->plan[o].ops, 'W') && s->t[o].phase != ABORTED)
            return o;
    return -1;
}

/* Advances the transaction to the next group. After the last group, advances to the next operation
 * and returns true. */
static bool finish_group(struct txn *t)
{
    t->step = (uint8_t)((t->step + 1) % GROUPS);
    t->op += t->step == 0;
    return t->step == 0;
}

static void move_drain(struct moves *mv, int i)
{
    const struct model *m = mv->model;
    struct state n = *mv->from;
    int o = find_unfilled(m, &n), g = n.t[i].step;
    const struct txn *maker = &n.t[o < 0 ? 0 : o];
    if (o < 0 || (maker->phase == COMMITTED && maker->orphan && !maker->told)) {
        txn_abort(&n, i);
        moves_take(mv, &n, "T%d: there is no index to fill", i + 1);
        return;
    }
    if (!maker->told || !has(maker->applied, g) ||
        (m->on[RULE_DRAIN] && way_old_writers(m, &n, g, maker->new_version[0])))
        return;
    finish_group(&n.t[i]);
    moves_take(mv, &n, "T%d: g%d has no writer left who does not know the index", i + 1, g);
}

static void move_copy(struct moves *mv, int i, char op)
{
    const struct model *m = mv->model;
    struct state n = *mv->from;
    struct txn *t = &n.t[i];
    int g = t->step;
    if (op == 'F') {
        n.t[find_unfilled(m, &n)].copy[g] |= n.g[g].rows;
    } else if (op == 'A' || op == 'I') {
        uint8_t own = has(t->wrote, g) ? bit(i) : 0;
        t->copy[g] = n.g[g].rows | own;
        if (!m->on[RULE_READ_LATEST] && m->scenario->plan[i].repeatable)
            t->copy[g] &= t->snapshot[g] | own;
        if (g == 0)
            t->bulk = t->copy[0];
    }
    if (finish_group(t))
        t->change = (uint8_t)op;
    moves_take(mv, &n,
               op == 'W' || op == 'O' ? "T%d: reads no rows of g%d" : "T%d: copies g%d's rows",
               i + 1, g);
}

void moves_change(struct moves *mv, int i)
{
    char op = *op_of(mv->model, mv->from, i);
    if (op == 'D')
        move_drain(mv, i);
    else if (op == 'U')
        move_rollback_to(mv, i);
    else
        move_copy(mv, i, op);
}

/* ---- the commit ---- */

static uint8_t next_version(const struct txn *t, uint8_t from)
{
    return t->change == 'A' ? (uint8_t)((from & 0xf0) + 16) : (uint8_t)(from + 1);
}

void move_write_object(struct moves *mv, int i)
{
    struct state n = *mv->from;
    struct txn *t = &n.t[i];
    bool locks = mv->model->on[RULE_OBJECT_LOCK];
    for (int k = 0; k < TABLES; k++) {
        if (!(t->held[k] & STRONG))
            continue;
        /* Wait until the transaction that has locked the table's catalog row has finished. */
        if (locks && mv->from->object_lock[k])
            return;
        if (locks) {
            n.object_lock[k] = (uint8_t)(i + 1);
            t->base[k] = n.object[k];
            t->new_version[k] = n.catalog[k];
        }
        t->new_version[k] = next_version(t, t->new_version[k]);
    }
    t->phase = PREPARING;
    moves_take(mv, &n, "T%d: writes what it changed into the catalog", i + 1);
}

static void move_prepare(struct moves *mv, int i, int g)
{
    const struct model *m = mv->model;
    struct state n = *mv->from;
    bool refused = (m->on[RULE_LEASE_STAMP] && lease_is_over(m, &n, i)) || lost_rows(&n, i, g) ||
                   lost_table_lock(m, &n, i, g);
    if (refused)
        txn_abort(&n, i);
    else
        n.t[i].prepared |= bit(g);
    moves_take(mv, &n, "g%d: T%d %s", g, i + 1, refused ? "refused, 40001" : "prepared");
}

void moves_prepare(struct moves *mv, int i)
{
    const struct txn *t = &mv->from->t[i];
    uint8_t groups = txn_commit_groups(mv->model, t);
    for (int g = 0; g < GROUPS; g++)
        if (has(groups, g) && !has(t->prepared, g) && !t->orphan)
            move_prepare(mv, i, g);
    if (t->prepared != groups)
        return;
    struct state n = *mv->from;
    for (int k = 0; k < TABLES; k++) {
        if (!(t->held[k] & STRONG))
            continue;
        n.object[k] = t->base[k] | bit(i);
        n.catalog[k] = t->new_version[k];
        if (n.object_lock[k] == i + 1)
            n.object_lock[k] = 0;
    }
    txn_commit(mv->model, &n, i);
    moves_take(mv, &n, "T%d: decided, committed", i + 1);
}

static void apply(const struct model *m, struct state *s, int i, int group)
{
    struct txn *t = &s->t[i];
    struct group *g = &s->g[group];
    uint8_t version = t->new_version[m->table_of[group]];
    bool changes = has(txn_locked_groups(m, t), group);
    t->applied |= bit(group);
    /* The transaction's rewritten table or new index (`copy`) includes the rows that it wrote
     * itself after the schema change. */
    if (has(t->wrote, group))
        t->copy[group] |= bit(i);
    if (t->change == 'A' && changes) {
        g->rows = g->bulk = t->copy[group];
        for (int o = 0; o < m->txns; o++)
            if (s->t[o].change == 'I' && has(s->t[o].applied, group))
                s->t[o].copy[group] = g->rows;
    } else if (has(t->wrote, group)) {
        g->rows |= bit(i);
        index_row(m, s, i, group);
    }
    if (changes && version > g->version)
        g->version = version;
    g->gate[i] = 0;
    g->writers &= (uint8_t)~bit(i);
}

static void move_publish(struct moves *mv, int i, int node)
{
    const struct node *at = &mv->from->n[node];
    bool lapsed = at->over > at->period;
    if (has(mv->from->t[i].published, node) || (at->cut && !lapsed))
        return;
    struct state n = *mv->from;
    struct txn *t = &n.t[i];
    for (int k = 0; k < TABLES && !lapsed; k++) {
        if (n.n[node].knows[k] < t->new_version[k])
            n.n[node].knows[k] = t->new_version[k];
        if (!mv->model->on[RULE_GATE])
            n.n[node].mark[k][i] = 0;
    }
    t->published |= bit(node);
    if (t->published == mv->model->all_nodes) {
        t->told = 1;
        for (int k = 0; k < TABLES; k++)
            if (n.told_version[k] < t->new_version[k])
                n.told_version[k] = t->new_version[k];
    }
    moves_take(mv, &n, "T%d: node %d %s", i + 1, node,
               lapsed ? "has no lease, need not know" : "has the news");
}

void moves_settle(struct moves *mv, int i)
{
    const struct txn *t = &mv->from->t[i];
    for (int g = 0; g < GROUPS; g++) {
        if (has(t->applied, g) || !has(txn_commit_groups(mv->model, t), g))
            continue;
        struct state n = *mv->from;
        apply(mv->model, &n, i, g);
        moves_take(mv, &n, "g%d: T%d's change is applied", g, i + 1);
    }
    for (int n = 0; n < mv->model->nodes && !t->orphan && !t->told; n++)
        move_publish(mv, i, n);
}
