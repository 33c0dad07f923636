#include <stdio.h>
#include <stdlib.h>

#include "base/hash.h"
#include "tests/sim/cluster/cluster_change.h"
#include "tests/sim/cluster/cluster_work.h"
#include "tests/sim/env_sim.h"

/* Every node must serve within this after the last fault has ended. */
#define SERVE_NS (60 * SIM_SECOND)

/* ---- asking --------------------------------------------------------------------------------- */

bool work_ask(struct task *task, struct cluster_work *w, struct sql_client *c, uint32_t node,
              const char *text)
{
    struct err err;
    uint64_t until = env_mono_ns(task->env) + SERVE_NS;
    while (!w->result->failed) {
        if (c->sock || work_connect(task, c, node)) {
            enum sql_result r = sql_run(task, c, "%s", text);
            if (r == SQL_DONE)
                return true;
            if (r == SQL_REFUSED)
                work_judge(w, c, text);
        }
        if (env_mono_ns(task->env) > until)
            cluster_work_fail(w, "node %u does not serve: %s: %s %s", node + 1, text, c->sqlstate,
                              c->message);
        (void)!task_sleep(task, 20 * SIM_MS, &err);
    }
    return false;
}

/* ---- what must be there --------------------------------------------------------------------- */

static void check_notes(struct cluster_work *w, const struct sql_client *c, uint32_t node)
{
    uint32_t row = 0;
    for (uint32_t id = 0; id < w->n_notes; id++) {
        bool there = row < c->n_rows && sql_number(c, row) == id;
        row += there;
        if (!there && w->notes[id] == FATE_DONE)
            cluster_work_fail(w, "note %u was acknowledged and is lost on node %u", id, node + 1);
        if (there && w->notes[id] == FATE_NOT)
            cluster_work_fail(w, "note %u was refused and is there on node %u", id, node + 1);
    }
    if (row != c->n_rows)
        cluster_work_fail(w, "node %u has %u notes nobody wrote", node + 1, c->n_rows - row);
}

/* Also what the journal makes of the balances. */
static void check_transfers(struct cluster_work *w, const struct sql_client *c, uint32_t node,
                            int64_t balances[ACCOUNTS])
{
    const char *at = (const char *)c->cells.data;
    uint32_t rows = c->n_rows;
    for (int i = 0; i < ACCOUNTS; i++)
        balances[i] = START_BALANCE;
    for (uint32_t id = 0; id < w->n_transfers; id++) {
        const struct transfer *t = &w->transfers[id];
        char expected[60];
        int len = snprintf(expected, sizeof expected, "%u,%d,%d,%d", id, t->from, t->to, t->amount);
        bool there = rows && !strcmp(at, expected);
        if (there) {
            at += len + 1;
            rows--;
            balances[t->from] -= t->amount;
            balances[t->to] += t->amount;
        }
        if (!there && t->fate == FATE_DONE)
            cluster_work_fail(w, "transfer %u was acknowledged and is lost on node %u", id,
                              node + 1);
        if (there && t->fate == FATE_NOT)
            cluster_work_fail(w, "transfer %u was refused and is there on node %u", id, node + 1);
    }
    if (rows)
        cluster_work_fail(w, "node %u has transfer %s, which nobody made", node + 1, at);
}

static void check_accounts(struct cluster_work *w, const struct sql_client *c, uint32_t node,
                           const int64_t balances[ACCOUNTS])
{
    if (c->n_rows != ACCOUNTS)
        cluster_work_fail(w, "node %u has %u accounts", node + 1, c->n_rows);
    for (uint32_t i = 0; i < c->n_rows && i < ACCOUNTS; i++)
        if (sql_number(c, 3 * i) != i || sql_number(c, 3 * i + 2) != balances[i])
            cluster_work_fail(w, "node %u: account %s holds %s, the journal makes it %lld",
                              node + 1, sql_cell(c, 3 * i), sql_cell(c, 3 * i + 2),
                              (long long)balances[i]);
}

static void check_counters(struct cluster_work *w, const struct sql_client *c, uint32_t node)
{
    for (uint32_t i = 0; i < COUNTERS; i++) {
        int64_t n = sql_number(c, i);
        if (c->n_rows != COUNTERS || n < w->counter_done[i] ||
            n > w->counter_done[i] + w->counter_unknown[i])
            cluster_work_fail(w, "node %u: counter %u is %lld after %lld acknowledged, %lld open",
                              node + 1, i, (long long)n, (long long)w->counter_done[i],
                              (long long)w->counter_unknown[i]);
    }
}

/* The index holds what the table holds. */
static void check_index(struct task *task, struct cluster_work *w, struct sql_client *c,
                        uint32_t node)
{
    char text[120], by_table[TAGS][200];
    for (int tag = 0; tag < TAGS; tag++) {
        snprintf(text, sizeof text, "SELECT id FROM accounts WHERE tag + 0 = %d ORDER BY id", tag);
        if (!work_ask(task, w, c, node, text))
            return;
        by_table[tag][0] = 0;
        for (uint32_t i = 0; i < c->n_rows; i++)
            snprintf(by_table[tag] + strlen(by_table[tag]), 8, "%s ", sql_cell(c, i));
    }
    for (int tag = 0; tag < TAGS; tag++) {
        char by_index[200] = "";
        snprintf(text, sizeof text, "SELECT id FROM accounts WHERE tag = %d ORDER BY id", tag);
        if (!work_ask(task, w, c, node, text))
            return;
        for (uint32_t i = 0; i < c->n_rows; i++)
            snprintf(by_index + strlen(by_index), 8, "%s ", sql_cell(c, i));
        if (strcmp(by_index, by_table[tag]))
            cluster_work_fail(w, "node %u: tag %d has accounts %sby the table, %sby the index",
                              node + 1, tag, by_table[tag], by_index);
    }
}

/* Lost answers may have left their statement running; once it has ended nothing changes. */
static uint64_t check_node(struct task *task, struct cluster_work *w, uint32_t node)
{
    struct sql_client c = {.answer_ns = 30 * SIM_SECOND};
    int64_t balances[ACCOUNTS];
    uint64_t hash = 0;
    static const char *const texts[] = {
        "SELECT id FROM notes ORDER BY id",
        "SELECT id || ',' || src || ',' || dst || ',' || amount FROM journal ORDER BY id",
        "SELECT id, tag, balance FROM accounts ORDER BY id", "SELECT n FROM counters ORDER BY id"};
    for (int i = 0; i < 4 && work_ask(task, w, &c, node, texts[i]); i++) {
        hash = hash_bytes(c.cells.data, c.cells.len, hash);
        if (i == 0)
            check_notes(w, &c, node);
        else if (i == 1)
            check_transfers(w, &c, node, balances);
        else if (i == 2)
            check_accounts(w, &c, node, balances);
        else
            check_counters(w, &c, node);
    }
    check_index(task, w, &c, node);
    if (w->lists)
        hash ^= lists_check(task, w, &c, node);
    if (w->changed)
        change_judge(task, w, &c, node);
    sql_done(&c);
    return hash;
}

void cluster_check(struct task *task, struct cluster_work *w)
{
    struct err err;
    struct sql_client c = {.answer_ns = 30 * SIM_SECOND};
    uint64_t hashes[CLUSTER_NODES_MAX];
    for (uint32_t i = 0; i < w->n_nodes; i++) { /* it must serve writes too */
        work_ask(task, w, &c, i, "UPDATE accounts SET balance = balance");
        sql_close(&c);
    }
    sql_done(&c);
    /* Sessions of lost clients end their statements: commits give up after 30 s. */
    (void)!task_sleep(task, 35 * SIM_SECOND, &err);
    for (uint32_t i = 0; i < w->n_nodes && !w->result->failed; i++)
        hashes[i] = check_node(task, w, i);
    for (uint32_t i = 1; i < w->n_nodes && !w->result->failed; i++)
        if (hashes[i] != hashes[0])
            cluster_work_fail(w, "nodes 1 and %u answer differently", i + 1);
}
