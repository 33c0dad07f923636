/* schema_lock.c: models the acquisition of a strong table lock (transactions.md, S3 to S9, S22).
 * The field `step` of struct txn goes through these values:
 *
 *     0           begin
 *     MARK        request a pending lock on every node
 *     CLOSE + g   take the replicated table lock in group g
 *     CONFIRM     verify that every node kept the pending lock, after which the lock is held
 */
#include "tests/model/schema_model_int.h"

enum { MARK = 1, CLOSE = 2, CONFIRM = CLOSE + GROUPS };

/* Returns true if `mode` conflicts with the locks of ordinary reads or writes. Those exist only in
 * each node's memory, so every node must be asked. */
static bool needs_nodes(int mode)
{
    return conflicts(mode) & 7;
}

/* Makes transaction i announce its lock request to all nodes again, and invalidates the nodes'
 * replies to earlier announcements. */
static void begin_round(struct state *s, int i, int table)
{
    for (int n = 0; n < NODES; n++) {
        uint8_t *mark = &s->n[n].mark[table][i];
        if (*mark)
            *mark = (uint8_t)((*mark & MARK_MODE) | MARK_STALE);
    }
    s->t[i].clear = 0;
}

/* Returns the step that locks the table's first group at or after g, or CONFIRM if there is none.
 */
static uint8_t next_close(const struct model *m, int table, int g)
{
    while (g < GROUPS && m->table_of[g] != table)
        g++;
    return (uint8_t)(CLOSE + g);
}

static void grant(const struct model *m, struct state *s, int i, int table)
{
    struct txn *t = &s->t[i];
    txn_get_lock(m, s, i, t->want, table);
    t->step = t->clear = 0;
    t->op++;
}

static void move_begin(struct moves *mv, int i, int mode, int table)
{
    const struct model *m = mv->model;
    if (move_lapse(mv, i) || !may_start(m, mv->from, i))
        return;
    struct state n = *mv->from;
    struct txn *t = &n.t[i];
    if (!t->period)
        t->period = (uint8_t)(n.n[node_of(m, i)].period + 1);
    t->want = (uint8_t)mode;
    begin_round(&n, i, table);
    t->step = needs_nodes(mode) ? MARK : next_close(m, table, 0);
    t->base[table] = n.object[table];
    t->new_version[table] = n.catalog[table];
    moves_take(mv, &n, "T%d: wants %s in mode %d", i + 1, table ? "U" : "T", mode);
}

static void move_mark(struct moves *mv, int i, int table, int node)
{
    const struct model *m = mv->model;
    const struct node *at = &mv->from->n[node];
    bool lapsed = at->over > at->period;
    bool answers = !at->cut && (!m->on[RULE_OLD_LIFE] || at->over >= at->period);
    bool clear = !way_users(m, mv->from, i, mv->from->t[i].want, node, table);
    uint8_t mark = (uint8_t)(mv->from->t[i].want | (clear ? MARK_SOUND : MARK_WAITS));
    if (!lapsed && (!answers || at->mark[table][i] == mark))
        return;
    struct state n = *mv->from;
    struct txn *t = &n.t[i];
    if (!lapsed)
        n.n[node].mark[table][i] = mark;
    if (lapsed || clear)
        t->clear |= bit(node);
    if (t->clear == m->all_nodes && m->on[RULE_GATE])
        t->step = next_close(m, table, 0);
    else if (t->clear == m->all_nodes)
        grant(m, &n, i, table);
    moves_take(mv, &n, "T%d: node %d %s", i + 1, node,
               lapsed  ? "has no lease: passed over"
               : clear ? "is clear, and marked"
                       : "is marked: somebody uses the table");
}

static void move_close(struct moves *mv, int i, int table, int g)
{
    const struct model *m = mv->model;
    const struct state *s = mv->from;
    int mode = s->t[i].want;
    struct state n = *s;
    struct txn *t = &n.t[i];
    if (m->on[RULE_LEASE_STAMP] && lease_is_over(m, s, i)) {
        txn_abort(&n, i);
        moves_take(mv, &n, "g%d refuses T%d: its node's lease is over", g, i + 1);
        return;
    }
    if (!(s->g[g].closing[i] & mode_bit(mode))) {
        if (way_lockers(m, s, i, mode, g))
            return;
        n.g[g].closing[i] |= mode_bit(mode);
        moves_take(mv, &n, "g%d: T%d closes the gate in mode %d", g, i + 1, mode);
        return;
    }
    if (m->on[RULE_WRITERS_FIRST] && way_writers(s, i, mode, g))
        return;
    n.g[g].closing[i] = 0;
    n.g[g].gate[i] |= mode_bit(mode);
    n.g[g].renumbered &= (uint8_t)~bit(i);
    t->step = next_close(m, table, g + 1);
    if (t->step == CONFIRM) {
        t->clear = 0;
        if (!needs_nodes(mode) || !m->on[RULE_CONFIRM])
            grant(m, &n, i, table);
    }
    moves_take(mv, &n, "g%d: T%d's gate is closed and in the log", g, i + 1);
}

static void move_confirm(struct moves *mv, int i, int table, int node)
{
    const struct model *m = mv->model;
    const struct node *at = &mv->from->n[node];
    bool lapsed = at->over > at->period;
    uint8_t mark = at->mark[table][i] & MARK_STATE;
    bool stood = mark == MARK_SOUND || (!m->on[RULE_MARK_NUMBER] && mark);
    if (at->cut && !lapsed)
        return;
    struct state n = *mv->from;
    struct txn *t = &n.t[i];
    if (lapsed || stood) {
        t->clear |= bit(node);
        if (t->clear == m->all_nodes)
            grant(m, &n, i, table);
    } else {
        /* The node lost its record of the lock request, so a reader may have started before the
         * table was locked in the Raft groups. */
        for (int g = 0; g < GROUPS; g++)
            if (m->table_of[g] == table && !(t->held[table] & mode_bit(t->want)))
                n.g[g].gate[i] &= (uint8_t)~mode_bit(t->want);
        begin_round(&n, i, table);
        t->step = MARK;
    }
    moves_take(mv, &n, "T%d: node %d %s", i + 1, node,
               lapsed  ? "has no lease"
               : stood ? "had the mark all the time"
                       : "lost the mark: the gates open, and it begins again");
}

void moves_lock(struct moves *mv, int i)
{
    const struct txn *t = &mv->from->t[i];
    const char *op = op_of(mv->model, mv->from, i);
    int table = op[0] == 'M';
    if (t->step == 0)
        move_begin(mv, i, op[1] - '0', table);
    else if (t->step >= CLOSE && t->step < CONFIRM)
        move_close(mv, i, table, t->step - CLOSE);
    for (int n = 0; n < mv->model->nodes && t->step; n++)
        if (!has(t->clear, n) && t->step == MARK)
            move_mark(mv, i, table, n);
        else if (!has(t->clear, n) && t->step == CONFIRM)
            move_confirm(mv, i, table, n);
}

/* ---- releasing the lock ---- */

static bool conflict_still(const struct txn *a, const struct txn *b)
{
    for (int k = 0; k < TABLES; k++)
        for (int mode = 1; mode <= 8; mode++)
            if (a->held[k] & mode_bit(mode) && b->held[k] & conflicts(mode))
                return true;
    return false;
}

/* Models ROLLBACK TO a savepoint that precedes the transaction's strong locks. The transaction
 * forgets the locks and then releases them in one group per step. */
void move_rollback_to(struct moves *mv, int i)
{
    struct state n = *mv->from;
    struct txn *t = &n.t[i];
    int g = t->step;
    for (int k = 0; k < TABLES; k++)
        t->held[k] &= (uint8_t)~STRONG;
    /* Transaction i's work under its lock is undone, so it no longer counts as having held a
     * conflicting lock at the same time as another transaction (`overlaps`). */
    for (int o = 0; o < mv->model->txns; o++)
        if (!conflict_still(t, &n.t[o])) {
            t->overlaps &= (uint8_t)~bit(o);
            n.t[o].overlaps &= (uint8_t)~bit(i);
        }
    txn_drop_marks(&n, i);
    for (int k = 0; k < GROUPS; k++)
        t->copy[k] = 0;
    t->change = t->bulk = t->want = 0;
    n.g[g].gate[i] = n.g[g].closing[i] = 0;
    t->step = (uint8_t)((g + 1) % GROUPS);
    t->op += t->step == 0;
    moves_take(mv, &n, "T%d: rolls back to its savepoint, opens g%d", i + 1, g);
}
