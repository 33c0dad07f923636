/* schema_way.c: computes which transactions of the schema change model block each other, and
 * detects deadlocks (transactions.md, S21). */
#include "tests/model/schema_model_int.h"

uint8_t conflicts(int mode)
{
    static const uint8_t with[] = {0, 0x80, 0xc0, 0xf0, 0xf8, 0xec, 0xfc, 0xfe, 0xff};
    return with[mode];
}

/* Returns the transactions whose table locks in `group` block reader or writer i. A transaction
 * that has already written may continue until the lock is granted (transactions.md, S6). Readers
 * may too, because the lock's requester finally confirms with all nodes that none was missed. */
uint8_t way_table_locks(const struct model *m, const struct state *s, int i, int mode, int group)
{
    const struct group *g = &s->g[group];
    uint8_t who = 0;
    for (int o = 0; o < m->txns; o++) {
        if (o == i)
            continue;
        if (g->gate[o] & conflicts(mode) ||
            (g->closing[o] & conflicts(mode) && mode != ACCESS_SHARE && !has(g->writers, i)))
            who |= bit(o);
        /* Even without replicated table locks, a prepared schema change blocks other transactions.
         */
        if (!m->on[RULE_GATE] && has(s->t[o].prepared, group) && !has(s->t[o].applied, group))
            who |= bit(o);
    }
    return who;
}

/* Returns the transactions that hold, or are queued for, a table lock that conflicts with
 * transaction i's strong lock request. */
uint8_t way_lockers(const struct model *m, const struct state *s, int i, int mode, int group)
{
    uint8_t who = 0;
    for (int o = 0; o < m->txns; o++)
        if (o != i && (s->g[group].gate[o] | s->g[group].closing[o]) & conflicts(mode))
            who |= bit(o);
    return who;
}

uint8_t way_writers(const struct state *s, int i, int mode, int group)
{
    bool conflict = conflicts(mode) & mode_bit(ROW_EXCLUSIVE);
    return conflict ? s->g[group].writers & (uint8_t)~bit(i) : 0;
}

/* Returns the open transactions that wrote to `group` with a schema version older than `version`.
 */
uint8_t way_old_writers(const struct model *m, const struct state *s, int group, uint8_t version)
{
    uint8_t who = 0;
    for (int o = 0; o < m->txns; o++)
        if (has(s->g[group].writers, o) && s->t[o].wrote_version[group] < version)
            who |= bit(o);
    return who;
}

/* Returns the transactions whose lock requests, as recorded on transaction i's node, block
 * transaction i. A request does not block a transaction that it is already waiting for. */
uint8_t way_marks(const struct model *m, const struct state *s, int i, int mode, int table)
{
    const struct node *n = &s->n[node_of(m, i)];
    uint8_t who = 0;
    for (int o = 0; o < m->txns; o++) {
        int wanted = n->mark[table][o] & MARK_MODE;
        if (o != i && wanted && conflicts(wanted) & mode_bit(mode) &&
            !(s->t[i].weak[table] & conflicts(wanted)))
            who |= bit(o);
    }
    return who;
}

/* Returns the transactions on `node` whose weak locks on the table conflict with `mode`. */
uint8_t way_users(const struct model *m, const struct state *s, int i, int mode, int node,
                  int table)
{
    uint8_t who = 0;
    for (int o = 0; o < m->txns; o++) {
        const struct txn *t = &s->t[o];
        if (o != i && node_of(m, o) == node && !t->orphan && !has_ended(t) &&
            t->weak[table] & conflicts(mode) && t->period == s->n[node].period + 1)
            who |= bit(o);
    }
    return who;
}

/* ---- deadlocks ---- */

static uint8_t lock_waits_for(const struct model *m, const struct state *s, int i, int table)
{
    const struct txn *t = &s->t[i];
    uint8_t who = 0;
    if (t->step >= 2 && t->step < 2 + GROUPS)
        return way_lockers(m, s, i, t->want, t->step - 2) | way_writers(s, i, t->want, t->step - 2);
    if (t->step != 1)
        return 0;
    for (int n = 0; n < m->nodes; n++)
        if (!s->n[n].cut && !has(t->clear, n))
            who |= way_users(m, s, i, t->want, n, table);
    /* Do not count a transaction as a blocker if it has not been granted a conflicting lock yet.
     * Its first request is still in flight, and will either get the lock or release it. */
    for (int o = 0; o < m->txns && m->on[RULE_BEGIN_AGAIN]; o++)
        if (!(s->t[o].held[table] & conflicts(t->want)))
            who &= (uint8_t)~bit(o);
    return who;
}

static uint8_t waits_for(const struct model *m, const struct state *s, int i)
{
    const struct txn *t = &s->t[i];
    const char *op = op_of(m, s, i);
    int arg = op[0] ? op[1] - '0' : 0, unfilled = find_unfilled(m, s);
    uint8_t who = 0;
    if (t->phase != RUNNING || t->orphan)
        return 0;
    switch (op[0]) {
    /* The transaction's script is finished, and its schema change must be written to the catalog.
     */
    case 0:
        for (int k = 0; k < TABLES; k++)
            if (t->change && t->held[k] & STRONG && s->object_lock[k])
                who |= bit(s->object_lock[k] - 1);
        return who & (uint8_t)~bit(i);
    case 'r':
    case 'w':
    case 'q':
        who = way_table_locks(m, s, i, weak_mode(op[0]), arg);
        return t->flight ? who : who | way_marks(m, s, i, weak_mode(op[0]), m->table_of[arg]);
    case 'D':
        return unfilled < 0 ? 0 : way_old_writers(m, s, t->step, s->t[unfilled].new_version[0]);
    case 'L':
    case 'M':
        return lock_waits_for(m, s, i, op[0] == 'M');
    default:
        return 0;
    }
}

/* Resolves a deadlock. If possible, one transaction in the cycle overtakes another. Otherwise the
 * youngest one aborts. */
void move_deadlock(struct moves *mv)
{
    const struct model *m = mv->model;
    uint8_t reach[TXNS];
    if (!m->on[RULE_DEADLOCK])
        return;
    for (int i = 0; i < m->txns; i++)
        reach[i] = waits_for(m, mv->from, i);
    for (int k = 0; k < m->txns; k++)
        for (int i = 0; i < m->txns; i++)
            if (has(reach[i], k))
                reach[i] |= reach[k];
    for (int i = 0; i < m->txns && m->on[RULE_PASS]; i++)
        if (has(reach[i], i) && move_pass(mv, i))
            return;
    for (int i = m->txns - 1; i >= 0; i--) {
        if (!has(reach[i], i))
            continue;
        struct state n = *mv->from;
        txn_abort(&n, i);
        n.t[i].victim = 1;
        moves_take(mv, &n, "T%d: deadlock detected, 40P01", i + 1);
        return;
    }
}
