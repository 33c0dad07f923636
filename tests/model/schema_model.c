/* schema_model.c: the schema change model's initial state, step dispatch, transaction endings and
 * safety properties. */
#include "tests/model/schema_model.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "tests/model/schema_model_int.h"

void schema_init(struct model *m, const struct scenario *scenario)
{
    memset(m, 0, sizeof *m);
    memset(m->on, 1, sizeof m->on);
    m->scenario = scenario;
    if (scenario->clocks_wrong)
        m->on[RULE_LEASE_STAMP] = m->on[RULE_OWN_LEASE] = false;
    for (int i = 0; i < TXNS && scenario->plan[i].ops; i++) {
        m->txns = i + 1;
        if (m->nodes <= node_of(m, i))
            m->nodes = node_of(m, i) + 1;
        for (const char *op = scenario->plan[i].ops; *op; op += 2)
            if (*op == 'L' || *op == 'M')
                m->strong[i] = (uint8_t)(op[1] - '0');
    }
    m->all_nodes = (uint8_t)((1 << m->nodes) - 1);
    for (int g = 0; g < GROUPS; g++) {
        m->table_of[g] = scenario->two && g == 1;
        m->groups_of[m->table_of[g]] |= bit(g);
    }
}

void schema_start(const void *model, void *state)
{
    const struct scenario *scenario = ((const struct model *)model)->scenario;
    struct state *s = state;
    memset(s, 0, sizeof *s);
    s->restarts = scenario->restarts;
    s->cuts = scenario->cuts;
    s->changes = scenario->changes;
    s->quits = scenario->quits;
    s->late = scenario->late;
}

static void moves_txn(struct moves *mv, int i)
{
    const struct txn *t = &mv->from->t[i];
    if (t->phase == COMMITTED && t->change) {
        moves_settle(mv, i);
        return;
    }
    if (t->phase == PREPARING) {
        moves_prepare(mv, i);
        return;
    }
    if (has_ended(t) || (t->orphan && !t->flight))
        return;
    switch (*op_of(mv->model, mv->from, i)) {
    case 0:
        if (t->change)
            move_write_object(mv, i);
        else
            move_commit_rows(mv, i);
        break;
    case 'r':
    case 'w':
    case 'q':
        move_statement(mv, i);
        break;
    case 'L':
    case 'M':
        moves_lock(mv, i);
        break;
    case 'e':
    case 's': {
        struct state n = *mv->from;
        bool writes = *op_of(mv->model, mv->from, i) == 'e';
        if (writes)
            n.t[i].wrote |= ELSEWHERE;
        for (int g = 0; g < GROUPS && !writes; g++)
            n.t[i].snapshot[g] = n.g[g].rows;
        if (!writes)
            n.t[i].snapshot_version = n.catalog[0];
        n.t[i].op++;
        moves_take(mv, &n, writes ? "T%d: writes elsewhere" : "T%d: takes its snapshot", i + 1);
        break;
    }
    default:
        moves_change(mv, i);
    }
}

void schema_moves(const void *model, const void *from, struct taker *taker)
{
    struct moves mv = {model, from, taker};
    for (int i = 0; i < mv.model->txns; i++)
        moves_txn(&mv, i);
    for (int i = 0; i < mv.model->txns; i++)
        if (mv.from->t[i].phase == RUNNING && !mv.from->t[i].orphan)
            move_turn(&mv, i);
    move_deadlock(&mv);
    moves_trouble(&mv);
}

bool schema_is_at_rest(const void *model, const void *state)
{
    const struct model *m = model;
    const struct state *s = state;
    for (int i = 0; i < m->txns; i++) {
        const struct txn *t = &s->t[i];
        if (!has_ended(t) ||
            (t->phase == COMMITTED && t->change && t->applied != txn_commit_groups(m, t)))
            return false;
        for (int g = 0; g < GROUPS; g++)
            if (s->g[g].gate[i] || s->g[g].closing[i] || has(s->g[g].writers, i))
                return false;
        for (int n = 0; n < m->nodes; n++)
            for (int k = 0; k < TABLES; k++)
                if (s->n[n].mark[k][i])
                    return false;
    }
    return !s->object_lock[0] && !s->object_lock[1];
}

/* ---- transactions ---- */

uint8_t txn_locked_groups(const struct model *m, const struct txn *t)
{
    uint8_t groups = 0;
    for (int k = 0; k < TABLES; k++)
        if (t->held[k] & STRONG)
            groups |= m->groups_of[k];
    return groups;
}

uint8_t txn_commit_groups(const struct model *m, const struct txn *t)
{
    return txn_locked_groups(m, t) | (t->wrote & ALL_GROUPS);
}

void txn_drop_marks(struct state *s, int i)
{
    for (int n = 0; n < NODES; n++)
        for (int k = 0; k < TABLES; k++) {
            uint8_t *mark = &s->n[n].mark[k][i];
            if (*mark)
                *mark = s->n[n].cut ? (uint8_t)((*mark & MARK_MODE) | MARK_STALE) : 0;
        }
}

void txn_abort(struct state *s, int i)
{
    s->t[i].phase = ABORTED;
    s->t[i].prepared = 0;
    txn_drop_marks(s, i);
}

void txn_get_lock(const struct model *m, struct state *s, int i, int mode, int table)
{
    s->t[i].held[table] |= mode_bit(mode);
    for (int o = 0; o < m->txns; o++)
        if (o != i && !has_ended(&s->t[o]) && s->t[o].held[table] & conflicts(mode)) {
            s->t[o].overlaps |= bit(i);
            s->t[i].overlaps |= bit(o);
        }
}

void txn_commit(const struct model *m, struct state *s, int i)
{
    const struct scenario *scenario = m->scenario;
    s->t[i].phase = COMMITTED;
    if (!s->t[i].change || m->on[RULE_GATE])
        txn_drop_marks(s, i);
    for (int o = 0; o < m->txns; o++) {
        bool both_strong = m->strong[i] && m->strong[o];
        if (has(s->t[i].overlaps, o) && s->t[o].phase == COMMITTED &&
            (both_strong || !(scenario->clocks_wrong || scenario->rows_only)))
            s->violation = LOCKS_OVERLAP;
    }
}

/* ---- the properties ---- */

/* Returns true if queries may read the index that transaction i built in `group`. */
static bool is_usable(const struct model *m, const struct state *s, int i, int group)
{
    const struct txn *t = &s->t[i];
    if (t->change == 'I')
        return has(t->applied & txn_locked_groups(m, t), group);
    for (int o = 0; t->change == 'W' && o < m->txns; o++)
        if (s->t[o].change == 'F' && s->t[o].phase == COMMITTED && has(s->t[o].applied, group))
            return true;
    return false;
}

static enum violation check_committed(const struct model *m, const struct state *s, int i)
{
    const struct txn *t = &s->t[i];
    for (int k = 0; k < TABLES; k++)
        if (t->change && t->held[k] & STRONG && !has(s->object[k], i))
            return LOST_CHANGE;
    for (int g = 0; g < GROUPS; g++) {
        bool applied = !t->change || has(t->applied, g);
        if (applied && has(t->wrote, g) && !has(s->g[g].rows, i))
            return LOST_ROW;
        if (is_usable(m, s, i, g) && s->g[g].rows & ~t->copy[g])
            return INDEX_LACKS;
    }
    return FINE;
}

static enum violation check(const struct model *m, const struct state *s)
{
    enum calm calm = m->scenario->calm;
    enum violation found = FINE;
    int victims = 0;
    for (int i = 0; i < m->txns && !found; i++) {
        const struct txn *t = &s->t[i];
        bool refused = t->phase == ABORTED && !t->victim;
        victims += t->victim;
        if (t->phase == COMMITTED)
            found = check_committed(m, s, i);
        else if (refused && (calm >= CALM || (calm && m->strong[i])))
            found = NEEDLESS_ABORT;
    }
    return !found && calm && victims > (calm < WITHOUT_VICTIM) ? NEEDLESS_ABORT : found;
}

/* ---- successor states ---- */

static void normalize(const struct model *m, struct state *s)
{
    for (int i = 0; i < m->txns; i++) {
        struct txn *t = &s->t[i];
        if (t->orphan && t->phase == RUNNING && !t->flight)
            t->phase = ABORTED;
        for (int g = 0; g < GROUPS; g++)
            if (!s->g[g].gate[i])
                s->g[g].renumbered &= (uint8_t)~bit(i);
        if (!has_ended(t))
            continue;
        if (t->phase == ABORTED) {
            *t = (struct txn){.phase = ABORTED, .victim = t->victim};
            continue;
        }
        t->op = t->step = t->version = t->flight = t->clear = t->want = t->sees = t->period = 0;
        t->snapshot_version = 0;
        memset(t->weak, 0, sizeof t->weak);
        memset(t->epoch, 0, sizeof t->epoch);
        memset(t->snapshot, 0, sizeof t->snapshot);
        if (t->told)
            t->orphan = t->published = 0;
    }
}

void moves_take(struct moves *mv, struct state *next, const char *fmt, ...)
{
    char text[TEXT_MAX] = "";
    if (mv->taker->describe) {
        va_list args;
        va_start(args, fmt);
        vsnprintf(text, sizeof text, fmt, args);
        va_end(args);
    }
    normalize(mv->model, next);
    if (!next->violation)
        next->violation = (uint8_t)check(mv->model, next);
    mv->taker->take(mv->taker, next, text);
}
