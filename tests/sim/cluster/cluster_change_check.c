/* cluster_change_check.c: checks the altered tables through one node against the recorded history
 * (cluster_change.h). */
#include <stdio.h>
#include <string.h>

#include "tests/sim/cluster/cluster_change.h"

static void check_row(struct cluster_work *w, uint32_t node, uint32_t t, uint32_t id, bool there,
                      int64_t n)
{
    const struct change_row *row = &w->changed->rows[t][id];
    if (!there && row->made == FATE_DONE && row->gone == FATE_OPEN)
        cluster_work_fail(w, "row %u of c%u was acknowledged and is lost on node %u", id, t,
                          node + 1);
    if (there && (row->made == FATE_NOT || row->gone == FATE_DONE))
        cluster_work_fail(w, "row %u of c%u was %s and is there on node %u", id, t,
                          row->gone == FATE_DONE ? "deleted" : "refused", node + 1);
    if (there && (n < row->done || n > row->done + row->unknown))
        cluster_work_fail(w,
                          "row %u of c%u: node %u has %lld updates, %u were acknowledged, %u open",
                          id, t, node + 1, (long long)n, row->done, row->unknown);
}

static void check_rows(struct task *task, struct cluster_work *w, struct sql_client *c,
                       uint32_t node, uint32_t t)
{
    char text[120];
    uint32_t at = 0;
    snprintf(text, sizeof text, "SELECT id, n FROM c%u WHERE id < %d ORDER BY id", t, CHANGE_BAD);
    if (!work_ask(task, w, c, node, text))
        return;
    for (uint32_t id = 0; id < w->changed->n_rows[t]; id++) {
        bool there = at < c->n_rows && sql_number(c, 2 * at) == id;
        check_row(w, node, t, id, there, sql_number(c, 2 * at + 1));
        at += there;
    }
    if (at != c->n_rows)
        cluster_work_fail(w, "node %u: c%u has %u rows nobody wrote", node + 1, t, c->n_rows - at);
}

/* ---- indexes, columns and constraints ---- */

static bool has_cell(const struct sql_client *c, const char *text)
{
    const char *at = (const char *)c->cells.data;
    for (uint32_t i = 0; i < c->n_rows; i++, at += strlen(at) + 1)
        if (!strcmp(at, text))
            return true;
    return false;
}

/* Checks that table t has the expected indexes, columns and constraints, and that its rows satisfy
 * the existing constraints. */
static void check_things(struct task *task, struct cluster_work *w, struct sql_client *c,
                         uint32_t node, uint32_t t)
{
    const struct changes *ch = w->changed;
    char text[500], name[16];
    snprintf(text, sizeof text,
             "SELECT indexname::text FROM pg_indexes WHERE tablename = 'c%u' UNION ALL "
             "SELECT attname::text FROM pg_attribute WHERE attrelid = 'c%u'::regclass AND NOT "
             "attisdropped UNION ALL "
             "SELECT conname::text FROM pg_constraint WHERE conrelid = 'c%u'::regclass",
             t, t, t);
    if (!work_ask(task, w, c, node, text))
        return;
    bool check = false, foreign = false;
    for (uint32_t i = 0; i < ch->n_things; i++) {
        const struct change_thing *thing = &ch->things[i];
        if (thing->table != t)
            continue;
        change_thing_name(ch, i, name, sizeof name);
        bool there = has_cell(c, name);
        check |= there && thing->kind == CHANGE_CHECK;
        foreign |= there && thing->kind == CHANGE_FOREIGN;
        if (!there && thing->made == FATE_DONE && thing->gone == FATE_OPEN)
            cluster_work_fail(w, "%s of c%u was acknowledged and is lost on node %u", name, t,
                              node + 1);
        if (there && (thing->made == FATE_NOT || thing->gone == FATE_DONE))
            cluster_work_fail(w, "%s of c%u was %s and is there on node %u", name, t,
                              thing->gone == FATE_DONE ? "dropped" : "refused", node + 1);
    }
    snprintf(text, sizeof text,
             "SELECT count(*) FILTER (WHERE v < 0), count(*) FILTER (WHERE k IS NOT NULL AND k NOT "
             "IN (SELECT id FROM keepers)), count(*) FILTER (WHERE k IS NULL), (SELECT "
             "count(*) FROM pg_attribute WHERE attrelid = 'c%u'::regclass AND attname = 'k' AND "
             "attnotnull) FROM c%u",
             t, t);
    if (!work_ask(task, w, c, node, text))
        return;
    if ((check && sql_number(c, 0)) || (foreign && sql_number(c, 1)) ||
        (sql_number(c, 2) && sql_number(c, 3)))
        cluster_work_fail(
            w, "node %u: rows of c%u break its constraints: %s checks, %s keys, %s nulls", node + 1,
            t, check ? sql_cell(c, 0) : "0", foreign ? sql_cell(c, 1) : "0",
            sql_number(c, 3) ? sql_cell(c, 2) : "0");
}

/* Checks that no table with a foreign key to `pa` has an orphaned row. */
static void check_family(struct task *task, struct cluster_work *w, struct sql_client *c,
                         uint32_t node)
{
    char text[160];
    bool refers[3];
    if (!work_ask(task, w, c, node,
                  "SELECT conrelid::regclass::text FROM pg_constraint WHERE contype = 'f' AND "
                  "confrelid::regclass::text = 'pa'"))
        return;
    for (int i = 0; i < 3; i++) {
        snprintf(text, sizeof text, "ch%d", i);
        refers[i] = has_cell(c, text);
    }
    for (int i = 0; i < 3; i++) {
        snprintf(text, sizeof text, "SELECT count(*) FROM ch%d WHERE p NOT IN (SELECT id FROM pa)",
                 i);
        if (refers[i] && work_ask(task, w, c, node, text) && sql_number(c, 0))
            cluster_work_fail(w, "node %u: %s rows of ch%d have no parent", node + 1,
                              sql_cell(c, 0), i);
    }
}

/* ---- spool ---- */

static void check_spool(struct task *task, struct cluster_work *w, struct sql_client *c,
                        uint32_t node)
{
    const struct changes *ch = w->changed;
    uint32_t at = 0;
    if (!work_ask(task, w, c, node, "SELECT i FROM spool ORDER BY i"))
        return;
    for (uint32_t i = 0; i < ch->n_ticks; i++) {
        const struct change_tick *row = &ch->ticks[i];
        bool there = at < c->n_rows && sql_number(c, at) == i, may_go = false, must_go = false;
        at += there;
        for (uint32_t k = 0; k < ch->n_ticks; k++) {
            const struct change_tick *by = &ch->ticks[k];
            if (!by->truncate || by->fate == FATE_NOT)
                continue;
            may_go |= by->to > row->from;
            must_go |= by->fate == FATE_DONE && by->from > row->to;
        }
        if (!there && row->fate == FATE_DONE && !row->truncate && !may_go)
            cluster_work_fail(w, "row %u of spool was acknowledged and is lost on node %u", i,
                              node + 1);
        if (there && (row->fate == FATE_NOT || must_go))
            cluster_work_fail(w, "row %u of spool was %s and is there on node %u", i,
                              must_go ? "truncated" : "refused", node + 1);
    }
}

/* ---- no lock is left ---- */

static void check_usable(struct task *task, struct cluster_work *w, struct sql_client *c,
                         uint32_t node)
{
    static const char *const tables[] = {"c0", "c1", "keepers", "spool"};
    char text[200];
    for (int i = 0; i < 4; i++) {
        c->extended = false;
        snprintf(text, sizeof text,
                 "ALTER TABLE %s ADD COLUMN IF NOT EXISTS at%u int; ALTER TABLE %s DROP COLUMN IF "
                 "EXISTS at%u",
                 tables[i], node, tables[i], node);
        if (!work_ask(task, w, c, node, text))
            return;
    }
}

void change_judge(struct task *task, struct cluster_work *w, struct sql_client *c, uint32_t node)
{
    for (uint32_t t = 0; t < CHANGE_TABLES; t++) {
        check_rows(task, w, c, node, t);
        check_things(task, w, c, node, t);
    }
    check_family(task, w, c, node);
    check_spool(task, w, c, node);
    check_usable(task, w, c, node);
}
