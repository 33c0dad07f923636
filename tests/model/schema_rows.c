/* schema_rows.c: models statements that read and write rows (transactions.md, S1, S10 to S13), and
 * commits of rows. */
#include <string.h>

#include "tests/model/schema_model_int.h"

int weak_mode(char op)
{
    return op == 'w' ? ROW_EXCLUSIVE : ACCESS_SHARE;
}

bool lease_is_over(const struct model *m, const struct state *s, int i)
{
    return s->t[i].period && s->n[node_of(m, i)].over >= s->t[i].period;
}

bool may_start(const struct model *m, const struct state *s, int i)
{
    const struct node *n = &s->n[node_of(m, i)];
    return n->over <= n->period || !m->on[RULE_OWN_LEASE];
}

bool move_lapse(struct moves *mv, int i)
{
    const struct txn *t = &mv->from->t[i];
    const struct node *at = &mv->from->n[node_of(mv->model, i)];
    bool same = t->period == at->period + 1 && at->over <= at->period;
    if (!mv->model->on[RULE_OWN_LEASE] || !t->period || same)
        return false;
    struct state n = *mv->from;
    txn_abort(&n, i);
    moves_take(mv, &n, "T%d: its node was cut off, 40001", i + 1);
    return true;
}

/* ---- a statement leaves its node ---- */

static void leave(struct moves *mv, struct state *n, int i, char op, int group)
{
    const struct model *m = mv->model;
    struct txn *t = &n->t[i];
    const struct node *at = &n->n[node_of(m, i)];
    int k = m->table_of[group];
    if (!t->period)
        t->period = (uint8_t)(at->period + 1);
    t->weak[k] |= mode_bit(weak_mode(op));
    t->version = at->knows[k];
    t->sees = n->g[group].rows;
    t->flight = 1;
    if (at->knows[k] < n->told_version[k] && !m->scenario->clocks_wrong)
        n->violation = OLD_CATALOG;
    moves_take(mv, n, "T%d: %s g%d, planned under version %d.%d", i + 1,
               op == 'w' ? "writes to" : "reads", group, t->version >> 4, t->version & 15);
}

static void move_start(struct moves *mv, int i, char op, int group)
{
    const struct model *m = mv->model;
    int k = m->table_of[group];
    if (move_lapse(mv, i) || !may_start(m, mv->from, i) ||
        way_marks(m, mv->from, i, weak_mode(op), k))
        return;
    struct state n = *mv->from;
    leave(mv, &n, i, op, group);
}

/* Lets transaction i overtake the lock requests that block it on its node, and returns true if it
 * did. The overtaken transactions notice this at the latest when they confirm their requests with
 * all nodes, and then ask the node again (transactions.md, S8). */
static bool go_ahead(struct moves *mv, int i, bool marks_stay)
{
    const struct model *m = mv->model;
    const struct state *s = mv->from;
    const char *op = op_of(m, s, i);
    if (!strchr("rwq", op[0]) || !op[0] || s->t[i].flight || !may_start(m, s, i) ||
        way_table_locks(m, s, i, weak_mode(op[0]), op[1] - '0'))
        return false;
    struct state n = *s;
    int k = m->table_of[op[1] - '0'];
    uint8_t way = way_marks(m, s, i, weak_mode(op[0]), k);
    for (int o = 0; o < m->txns; o++) {
        if (has(way, o) && s->t[o].held[k] & conflicts(weak_mode(op[0])) & STRONG)
            return false;
        uint8_t *mark = &n.n[node_of(m, i)].mark[k][o];
        if (has(way, o))
            *mark = marks_stay ? (uint8_t)((*mark & MARK_MODE) | MARK_STALE) : 0;
    }
    if (way)
        leave(mv, &n, i, op[0], op[1] - '0');
    return way;
}

/* The model has no lock queue order, so a transaction may pass waiting lock requests at any time.
 * Those requests remain on the node, but with new serial numbers. Only their final confirmation
 * with all nodes detects that, and this step does not exist when replicated table locks (RULE_GATE)
 * are off. */
void move_turn(struct moves *mv, int i)
{
    if (mv->model->on[RULE_GATE])
        go_ahead(mv, i, true);
}

bool move_pass(struct moves *mv, int i)
{
    return go_ahead(mv, i, false);
}

/* ---- a statement arrives at the leader ---- */

static void move_refused(struct moves *mv, int i, int group)
{
    struct state n = *mv->from;
    n.t[i].flight = 0;
    txn_abort(&n, i);
    moves_take(mv, &n, "g%d refuses T%d: its node's lease is over", group, i + 1);
}

static void move_meets_table_lock(struct moves *mv, int i, int group)
{
    struct state n = *mv->from;
    struct txn *t = &n.t[i];
    int k = mv->model->table_of[group];
    /* Without RULE_BEGIN_AGAIN, the blocked statement does not restart. It waits at the leader and
     * keeps the table lock that it took on its own node. */
    if (!mv->model->on[RULE_BEGIN_AGAIN])
        return;
    t->flight = t->sees = 0;
    t->weak[k] &= t->held[k];
    moves_take(mv, &n, "g%d: T%d meets a gate, lets go, and will begin its statement again", group,
               i + 1);
}

static void move_old_version(struct moves *mv, int i, int group)
{
    const struct model *m = mv->model;
    struct state n = *mv->from;
    struct node *at = &n.n[node_of(m, i)];
    int k = m->table_of[group];
    uint8_t is = n.g[group].version, planned = n.t[i].version;
    n.t[i].flight = 0;
    if (!n.t[i].orphan && at->knows[k] < n.catalog[k])
        at->knows[k] = n.catalog[k];
    moves_take(mv, &n, "g%d refuses T%d: version %d.%d, not %d.%d; its node reads the catalog",
               group, i + 1, is >> 4, is & 15, planned >> 4, planned & 15);
}

/* Returns true if a read with an old snapshot would see rows that are too new, through an index or
 * table created after the snapshot. Sets *refuse if the statement is rejected instead. */
static bool answers_wrong(const struct model *m, const struct state *s, int i, int group,
                          bool *refuse)
{
    const struct txn *t = &s->t[i];
    *refuse = false;
    if (t->version >> 4 != t->snapshot_version >> 4) {
        *refuse = m->on[RULE_YOUNG_STORAGE];
        return !*refuse && s->g[group].bulk & ~t->snapshot[group];
    }
    for (int o = 0; o < m->txns && group == 0 && !m->on[RULE_YOUNG_STORAGE]; o++) {
        const struct txn *maker = &s->t[o];
        if (maker->phase == COMMITTED && maker->change == 'I' &&
            maker->new_version[0] <= t->version && maker->new_version[0] > t->snapshot_version &&
            maker->bulk & ~t->snapshot[group])
            return true;
    }
    return false;
}

static void let_pass(const struct model *m, struct state *n, int i, char op, int group)
{
    struct txn *t = &n->t[i];
    int k = m->table_of[group];
    bool refuse = false;
    t->flight = 0;
    if (op == 'q' && answers_wrong(m, n, i, group, &refuse))
        n->violation = WRONG_SNAPSHOT;
    if (refuse) {
        txn_abort(n, i);
        return;
    }
    if (op == 'w') {
        n->g[group].writers |= bit(i);
        t->wrote |= bit(group);
        t->wrote_version[group] = t->change ? n->catalog[k] : t->version;
        t->epoch[group] = (uint8_t)(n->g[group].epoch + 1);
    }
    txn_get_lock(m, n, i, weak_mode(op), k);
    t->op++;
    t->sees = 0;
}

/* Returns the rows that are missing from the statement's snapshot although they were committed by
 * lock holders that blocked the statement. */
static uint8_t find_missed(const struct model *m, const struct state *s, int i, int mode, int group)
{
    uint8_t missed = 0;
    for (int o = 0; o < m->txns; o++) {
        const struct txn *holder = &s->t[o];
        if (holder->phase == COMMITTED && m->strong[o] && !holder->change &&
            has(s->g[group].rows, o) && holder->held[m->table_of[group]] & conflicts(mode) &&
            !has(s->t[i].sees, o))
            missed |= bit(o);
    }
    return missed;
}

/* Returns `who` without the transactions that are prepared in `group`. A prepared transaction waits
 * for no locks, so a statement can safely wait for it at the leader. */
static uint8_t find_active(const struct model *m, const struct state *s, uint8_t who, int group)
{
    for (int o = 0; o < m->txns; o++)
        if (has(s->t[o].prepared, group))
            who &= (uint8_t)~bit(o);
    return who;
}

static void move_arrive(struct moves *mv, int i, char op, int group)
{
    const struct model *m = mv->model;
    const struct state *s = mv->from;
    const struct txn *t = &s->t[i];
    int mode = weak_mode(op), k = m->table_of[group];
    uint8_t is = s->g[group].version;
    bool fits = op == 'w' ? is == t->version : is >> 4 == t->version >> 4;
    bool own = t->change && t->held[k] & STRONG; /* A transaction sees its own schema change. */
    if (m->on[RULE_LEASE_STAMP] && lease_is_over(m, s, i)) {
        move_refused(mv, i, group);
        return;
    }
    uint8_t way = way_table_locks(m, s, i, mode, group);
    if (way) {
        if (find_active(m, s, way, group))
            move_meets_table_lock(mv, i, group);
        return;
    }
    if (!fits && !own && m->on[RULE_VERSION]) {
        move_old_version(mv, i, group);
        return;
    }
    struct state n = *s;
    bool missed = op == 'r' && find_missed(m, s, i, mode, group);
    if (missed && m->on[RULE_NEW_SNAPSHOT]) {
        n.t[i].flight = n.t[i].sees = 0;
        moves_take(mv, &n, "g%d: T%d's snapshot is older than who kept it out: it begins again",
                   group, i + 1);
        return;
    }
    let_pass(m, &n, i, op, group);
    if (missed)
        n.violation = STALE_READ;
    moves_take(mv, &n, "g%d lets T%d %s", group, i + 1, op == 'w' ? "write" : "read");
}

void move_statement(struct moves *mv, int i)
{
    const char *op = op_of(mv->model, mv->from, i);
    if (mv->from->t[i].flight)
        move_arrive(mv, i, op[0], op[1] - '0');
    else
        move_start(mv, i, op[0], op[1] - '0');
}

/* ---- commits without a schema change ---- */

/* Adds transaction i's row to each index that existed in the schema version that it wrote with. */
void index_row(const struct model *m, struct state *s, int i, int group)
{
    for (int o = 0; o < m->txns; o++) {
        struct txn *maker = &s->t[o];
        if (o != i && maker->phase == COMMITTED && (maker->change == 'I' || maker->change == 'W') &&
            has(maker->applied & txn_locked_groups(m, maker), group) &&
            maker->new_version[m->table_of[group]] <= s->t[i].wrote_version[group])
            maker->copy[group] |= bit(i);
    }
}

static void install_row(const struct model *m, struct state *s, int i, int group)
{
    const struct txn *t = &s->t[i];
    if (!has(t->wrote, group) || t->wrote_version[group] >> 4 != s->g[group].version >> 4)
        return; /* The physical table that the row was written to has been replaced. */
    s->g[group].rows |= bit(i);
    index_row(m, s, i, group);
}

bool lost_table_lock(const struct model *m, const struct state *s, int i, int group)
{
    const struct group *g = &s->g[group];
    if (!m->on[RULE_GATE] || !m->on[RULE_GATE_AT_COMMIT])
        return false;
    return (s->t[i].held[m->table_of[group]] & STRONG) & ~g->gate[i] ||
           (m->on[RULE_GATE_NUMBER] && has(g->renumbered, i));
}

/* Returns true if transaction i has lost its row locks in `group`, or the leader has changed since
 * it wrote. In both cases the row may have been modified. */
bool lost_rows(const struct state *s, int i, int group)
{
    const struct group *g = &s->g[group];
    return has(s->t[i].wrote, group) &&
           (!has(g->writers, i) || s->t[i].epoch[group] != g->epoch + 1);
}

static void move_send_commit(struct moves *mv, int i)
{
    const struct model *m = mv->model;
    if (move_lapse(mv, i))
        return;
    struct state n = *mv->from;
    bool sends = n.t[i].wrote || txn_locked_groups(m, &n.t[i]);
    n.t[i].flight = sends;
    if (!sends) {
        n.t[i].told = 1;
        txn_commit(m, &n, i);
    }
    moves_take(mv, &n, sends ? "T%d: sends its commit" : "T%d: commits, having only read", i + 1);
}

void move_commit_rows(struct moves *mv, int i)
{
    const struct model *m = mv->model;
    struct state n = *mv->from;
    if (!n.t[i].flight) {
        move_send_commit(mv, i);
        return;
    }
    bool refused = m->on[RULE_LEASE_STAMP] && lease_is_over(m, &n, i);
    for (int g = 0; g < GROUPS; g++)
        refused |= lost_rows(&n, i, g) || lost_table_lock(m, &n, i, g);
    n.t[i].flight = 0;
    if (refused) {
        txn_abort(&n, i);
        moves_take(mv, &n, "T%d: commit refused, 40001", i + 1);
        return;
    }
    for (int g = 0; g < GROUPS; g++)
        install_row(m, &n, i, g);
    for (int g = 0; g < GROUPS; g++) {
        n.g[g].gate[i] = n.g[g].closing[i] = 0;
        n.g[g].writers &= (uint8_t)~bit(i);
    }
    n.t[i].told = !n.t[i].orphan;
    txn_commit(m, &n, i);
    moves_take(mv, &n, "T%d: committed", i + 1);
}
