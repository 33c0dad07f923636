/* schema_trouble.c: the faults that can occur at any step of the schema change model, and the
 * cleanup after them (transactions.md, S3, S20). */
#include <string.h>

#include "tests/model/schema_model_int.h"

/* ---- nodes ---- */

static void move_restart(struct moves *mv, int node)
{
    const struct model *m = mv->model;
    struct state n = *mv->from;
    struct node *at = &n.n[node];
    n.restarts--;
    at->period++;
    at->cut = 0;
    if (m->on[RULE_RELOAD])
        memcpy(at->knows, n.catalog, sizeof at->knows);
    memset(at->mark, 0, sizeof at->mark);
    for (int i = 0; i < m->txns; i++) {
        struct txn *t = &n.t[i];
        if (node_of(m, i) != node || t->phase == ABORTED || (has_ended(t) && t->told))
            continue;
        t->orphan = 1; /* The transaction's last messages may still be in flight. */
        memset(t->weak, 0, sizeof t->weak);
    }
    moves_take(mv, &n, "node %d dies and comes back", node);
}

static void move_return(struct moves *mv, int node)
{
    struct state n = *mv->from;
    struct node *at = &n.n[node];
    at->cut = 0;
    if (at->over > at->period) {
        at->period++;
        if (mv->model->on[RULE_RELOAD])
            memcpy(at->knows, n.catalog, sizeof at->knows);
    }
    moves_take(mv, &n, "node %d is back", node);
}

static void moves_of_node(struct moves *mv, int node)
{
    const struct state *s = mv->from;
    const struct node *at = &s->n[node];
    struct state n = *s;
    if (s->restarts)
        move_restart(mv, node);
    if (s->cuts && !at->cut) {
        n.cuts--;
        n.n[node].cut = 1;
        moves_take(mv, &n, "node %d stands still or is cut off", node);
    }
    if (at->over < at->period) {
        n = *s;
        n.n[node].over = at->period;
        moves_take(mv, &n, "node %d: the lease of its former life is over", node);
    }
    if ((at->cut || (mv->model->scenario->clocks_wrong && s->cuts)) && at->over <= at->period) {
        n = *s;
        n.n[node].over = (uint8_t)(at->period + 1);
        n.cuts -= !at->cut;
        moves_take(mv, &n, at->cut ? "node %d: its lease is over" : "node %d is taken for dead",
                   node);
    }
    if (at->cut)
        move_return(mv, node);
}

static void move_new_leader(struct moves *mv, int group)
{
    struct state n = *mv->from;
    struct group *g = &n.g[group];
    n.changes--;
    g->epoch++;
    g->writers = 0;
    for (int i = 0; i < mv->model->txns; i++) {
        bool prepared = has(n.t[i].prepared, group);
        g->closing[i] = 0;
        if (prepared && has(n.t[i].wrote, group))
            g->writers |= bit(i);
        if (!mv->model->on[RULE_GATE_LOGGED] && !prepared)
            g->gate[i] = 0;
    }
    moves_take(mv, &n, "g%d: another leader", group);
}

/* ---- messages that come late or twice ---- */

static void move_late_write(struct moves *mv, int i, int group)
{
    struct state n = *mv->from;
    if (has(n.g[group].writers, i))
        return;
    n.late--;
    n.g[group].writers |= bit(i);
    moves_take(mv, &n, "g%d: a late write of T%d locks its row", group, i + 1);
}

static void move_late_news(struct moves *mv, int i, int node)
{
    struct state n = *mv->from;
    struct node *at = &n.n[node];
    uint8_t version = n.t[i].new_version[0];
    if (at->cut || at->knows[0] == version)
        return;
    n.late--;
    if (at->knows[0] < version || !mv->model->on[RULE_NEWER_ONLY])
        at->knows[0] = version;
    moves_take(mv, &n, "node %d: the news of T%d's change come late", node, i + 1);
}

static void move_late_open(struct moves *mv, int i, int group)
{
    struct state n = *mv->from;
    if (!n.g[group].gate[i])
        return;
    n.late--;
    n.g[group].gate[i] = 0;
    moves_take(mv, &n, "g%d: a late message opens T%d's gate", group, i + 1);
}

static void move_late_mark(struct moves *mv, int i, int node)
{
    struct state n = *mv->from;
    if (n.n[node].mark[0][i] || n.n[node].cut)
        return;
    n.late--;
    n.n[node].mark[0][i] = mv->model->strong[i] | MARK_STALE;
    moves_take(mv, &n, "node %d: a late message marks T for T%d", node, i + 1);
}

static void move_late_close(struct moves *mv, int i, int group)
{
    const struct model *m = mv->model;
    struct state n = *mv->from;
    struct group *g = &n.g[group];
    int mode = m->strong[i];
    if (!m->on[RULE_GATE] || m->table_of[group] || g->gate[i] || g->closing[i] ||
        way_lockers(m, &n, i, mode, group))
        return;
    n.late--;
    if (way_writers(&n, i, mode, group)) {
        g->closing[i] = mode_bit(mode);
    } else {
        g->gate[i] = mode_bit(mode);
        g->renumbered |= bit(i);
    }
    moves_take(mv, &n, "g%d: a late message closes the gate for T%d", group, i + 1);
}

static void moves_late(struct moves *mv, int i)
{
    const struct txn *t = &mv->from->t[i];
    for (int g = 0; g < GROUPS && has_ended(t) && !mv->model->strong[i]; g++)
        move_late_write(mv, i, g);
    if (!mv->model->strong[i] || (!t->want && !has_ended(t)))
        return;
    for (int n = 0; n < mv->model->nodes && t->phase == COMMITTED && t->change; n++)
        move_late_news(mv, i, n);
    for (int g = 0; g < GROUPS && t->phase == RUNNING; g++)
        move_late_open(mv, i, g);
    for (int n = 0; n < mv->model->nodes; n++)
        move_late_mark(mv, i, n);
    for (int g = 0; g < GROUPS; g++)
        move_late_close(mv, i, g);
}

/* ---- transactions ---- */

static void move_give_up(struct moves *mv, int i)
{
    struct state n = *mv->from;
    const struct txn *t = &n.t[i];
    bool commits = !*op_of(mv->model, &n, i) && t->flight;
    if (!n.quits || t->phase != RUNNING || t->orphan || commits || !t->period)
        return;
    n.quits--;
    txn_abort(&n, i);
    moves_take(mv, &n, "T%d: gives up (time-out, cancel, or its client is gone)", i + 1);
}

/* Emits the steps that remove transaction i's leftover locks from a Raft group, after the
 * transaction has ended or its node has failed. */
static void moves_leftovers(struct moves *mv, int i, int group)
{
    const struct model *m = mv->model;
    const struct state *s = mv->from;
    const struct txn *t = &s->t[i];
    bool settles = t->phase == COMMITTED && t->change;
    bool stands = has(t->prepared, group) && !(settles && has(t->applied, group));
    bool unknown = has_ended(t) || t->orphan || lease_is_over(m, s, i);
    struct state n = *s;
    if (s->g[group].closing[i] && m->on[RULE_MARK_EXPIRES]) {
        n.g[group].closing[i] = 0;
        moves_take(mv, &n, "g%d: T%d's place in the queue has expired", group, i + 1);
    }
    if (stands || !unknown)
        return;
    if (m->on[RULE_ORPHANS] && s->g[group].gate[i]) {
        n = *s;
        n.g[group].gate[i] = 0;
        moves_take(mv, &n, "g%d: nobody knows T%d: its gate is opened", group, i + 1);
    }
    if (has(s->g[group].writers, i)) {
        n = *s;
        n.g[group].writers &= (uint8_t)~bit(i);
        moves_take(mv, &n, "g%d: nobody knows T%d: its row locks go", group, i + 1);
    }
}

static void moves_expire(struct moves *mv, int i)
{
    for (int node = 0; node < mv->model->nodes; node++)
        for (int k = 0; k < TABLES; k++) {
            if (!mv->from->n[node].mark[k][i])
                continue;
            struct state n = *mv->from;
            n.n[node].mark[k][i] = 0;
            moves_take(mv, &n, "node %d: T%d's mark has expired", node, i + 1);
        }
}

static void moves_clear(struct moves *mv, int i)
{
    const struct txn *t = &mv->from->t[i];
    struct state n = *mv->from;
    for (int g = 0; g < GROUPS; g++)
        moves_leftovers(mv, i, g);
    if (mv->model->on[RULE_MARK_EXPIRES])
        moves_expire(mv, i);
    if (t->orphan && t->flight) {
        n.t[i].flight = 0;
        moves_take(mv, &n, "T%d's last message is lost", i + 1);
    }
    if (t->orphan && t->phase == PREPARING && t->prepared != txn_commit_groups(mv->model, t)) {
        n = *mv->from;
        txn_abort(&n, i);
        moves_take(mv, &n, "T%d is recovered: aborted", i + 1);
    }
    for (int k = 0; k < TABLES; k++) {
        if (mv->from->object_lock[k] != i + 1 || t->phase != ABORTED)
            continue;
        n = *mv->from;
        n.object_lock[k] = 0;
        moves_take(mv, &n, "the catalog's leader lets go of T%d's row lock", i + 1);
    }
}

void moves_trouble(struct moves *mv)
{
    for (int n = 0; n < mv->model->nodes; n++)
        moves_of_node(mv, n);
    for (int g = 0; g < GROUPS && mv->from->changes; g++)
        move_new_leader(mv, g);
    for (int i = 0; i < mv->model->txns; i++) {
        move_give_up(mv, i);
        if (mv->from->late)
            moves_late(mv, i);
        moves_clear(mv, i);
    }
}
