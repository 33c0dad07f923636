#include "tests/sim/cluster/cluster_work.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/runtime/core.h"
#include "tests/sim/cluster/cluster_change.h"
#include "tests/sim/cluster/cluster_members.h"
#include "tests/sim/cluster/list_work.h"
#include "tests/sim/env_sim.h"

enum { VOID_ID = 1000000 }; /* journal rows from here on were rolled back */

/* In calm runs no statement may take longer: ordinary ones, which wait for rows and deadlocks
 * alone; and those that meet schema changes. */
#define ORDINARY_NS (5 * SIM_SECOND)
#define CHANGING_NS (20 * SIM_SECOND)

void cluster_work_fail(struct cluster_work *w, const char *fmt, ...)
{
    if (w->result->failed)
        return;
    va_list args;
    va_start(args, fmt);
    vsnprintf(w->result->what, sizeof w->result->what, fmt, args);
    va_end(args);
    w->result->failed = true;
}

uint64_t client_draw(struct client *cl, uint64_t below)
{
    return prng_below(&cl->w->prng, below);
}

bool client_chance(struct client *cl, double p)
{
    return prng_chance(&cl->w->prng, p);
}

void client_pause(struct client *cl, uint64_t ms_max)
{
    struct err err;
    (void)!task_sleep(cl->task, client_draw(cl, ms_max * SIM_MS + 1), &err);
}

bool work_connect(struct task *task, struct sql_client *c, uint32_t node)
{
    char host[16];
    snprintf(host, sizeof host, "node%u", node + 1);
    return sql_connect(task, c, host, CLUSTER_SQL_PORT);
}

/* ---- answers -------------------------------------------------------------------------------- */

void work_judge(struct cluster_work *w, const struct sql_client *c, const char *where)
{
    static const char *const known[] = {"40001", "40P01", "40003", "57014",
                                        "57P01", "57P03", "55P03", "58000"};
    w->deadlock_count += strcmp(c->sqlstate, "40P01") == 0;
    if (w->keeps_locks && (strstr(c->message, "lost") || strstr(c->message, "cut off") ||
                           !strcmp(c->sqlstate, "58000")))
        cluster_work_fail(w, "%s: under CPU starvation: %s %s", where, c->sqlstate, c->message);
    for (size_t i = 0; i < sizeof known / sizeof *known; i++)
        if (!strcmp(c->sqlstate, known[i]))
            return;
    if (w->meets_damage && !strcmp(c->sqlstate, "XX001"))
        return;
    cluster_work_fail(w, "%s: unexpected error %s: %s", where, c->sqlstate, c->message);
}

static void judge_wait(struct client *cl, const char *where)
{
    uint64_t most = cl->changing ? CHANGING_NS : ORDINARY_NS;
    if (cl->w->calm && cl->c.took_ns >= most)
        cluster_work_fail(cl->w, "%s took %.1f s while nothing was broken", where,
                          (double)cl->c.took_ns / 1e9);
}

uint8_t client_fate(struct client *cl, enum sql_result result, const char *where)
{
    struct cluster_result *sum = cl->w->result;
    judge_wait(cl, where);
    if (result == SQL_DONE && strcmp(cl->c.tag, "ROLLBACK")) {
        sum->committed++;
        return FATE_DONE;
    }
    if (result == SQL_REFUSED)
        work_judge(cl->w, &cl->c, where);
    if (result == SQL_LOST || !strcmp(cl->c.sqlstate, "40003")) {
        sum->unknown++;
        return FATE_UNKNOWN;
    }
    sum->refused++;
    return FATE_NOT;
}

bool client_did(struct client *cl, enum sql_result result, const char *where)
{
    judge_wait(cl, where);
    if (result == SQL_REFUSED)
        work_judge(cl->w, &cl->c, where);
    return result == SQL_DONE;
}

void client_end_block(struct client *cl)
{
    if (!cl->c.sock || cl->c.status == 'I')
        return;
    bool failed = cl->c.status == 'E';
    enum sql_result r =
        sql_run(cl->task, &cl->c, failed && client_chance(cl, 0.3) ? "COMMIT" : "ROLLBACK");
    if (r != SQL_LOST && (r != SQL_DONE || strcmp(cl->c.tag, "ROLLBACK")))
        cluster_work_fail(cl->w, "the end of a failed block answers %s %s %s", cl->c.tag,
                          cl->c.sqlstate, cl->c.message);
}

const char *client_begin(struct client *cl)
{
    return client_chance(cl, 0.3) ? "BEGIN ISOLATION LEVEL REPEATABLE READ" : "BEGIN";
}

/* ---- transfers ------------------------------------------------------------------------------ */

static bool move_locked(struct client *cl, const struct transfer *t)
{
    enum sql_result r = sql_run(cl->task, &cl->c,
                                "SELECT id, balance FROM accounts WHERE id IN (%d, %d) ORDER BY id "
                                "FOR UPDATE",
                                t->from, t->to);
    if (!client_did(cl, r, "select for update"))
        return false;
    if (cl->c.n_rows != 2) {
        cluster_work_fail(cl->w, "%u of two accounts are there", cl->c.n_rows);
        return false;
    }
    int first = t->from < t->to ? 0 : 2;
    int64_t from = sql_number(&cl->c, (uint32_t)first + 1);
    int64_t to = sql_number(&cl->c, (uint32_t)(2 - first) + 1);
    return client_did(cl,
                      sql_run(cl->task, &cl->c, "UPDATE accounts SET balance = %lld WHERE id = %d",
                              (long long)from - t->amount, t->from),
                      "update by value") &&
           client_did(cl,
                      sql_run(cl->task, &cl->c,
                              "UPDATE accounts SET balance = %lld, tag = %llu WHERE id = %d",
                              (long long)to + t->amount, (unsigned long long)client_draw(cl, TAGS),
                              t->to),
                      "update by value");
}

static bool move_blind(struct client *cl, const struct transfer *t)
{
    return client_did(
               cl,
               sql_run(cl->task, &cl->c,
                       "UPDATE accounts SET balance = balance - %d, tag = %llu WHERE id = %d",
                       t->amount, (unsigned long long)client_draw(cl, TAGS), t->from),
               "update") &&
           client_did(cl,
                      sql_run(cl->task, &cl->c,
                              "UPDATE accounts SET balance = balance + %d WHERE id = %d", t->amount,
                              t->to),
                      "update");
}

/* Something written and taken back, by choice or because it failed. */
static bool detour(struct client *cl, uint32_t id)
{
    struct task *task = cl->task;
    struct sql_client *c = &cl->c;
    if (!client_did(cl, sql_run(task, c, "SAVEPOINT s"), "savepoint") ||
        !client_did(cl, sql_run(task, c, "UPDATE accounts SET balance = 7, tag = 0 WHERE id < 4"),
                    "update to be undone") ||
        !client_did(cl, sql_run(task, c, "INSERT INTO journal VALUES (%u, 0, 0, 0)", VOID_ID + id),
                    "insert to be undone"))
        return false;
    if (client_chance(cl, 0.5)) {
        enum sql_result r = sql_run(task, c, "INSERT INTO accounts VALUES (1, 1, 1)");
        if (r == SQL_DONE)
            cluster_work_fail(cl->w, "a second account 1 was inserted");
        if (r == SQL_LOST)
            return false;
        if (strcmp(c->sqlstate, "23505"))
            work_judge(cl->w, c, "duplicate");
    }
    return client_did(cl, sql_run(task, c, "ROLLBACK TO s"), "rollback to");
}

static uint8_t transfer_in_block(struct client *cl, uint32_t id, const struct transfer *t)
{
    struct sql_client *c = &cl->c;
    c->extended = client_chance(cl, 0.4);
    bool good = client_did(cl, sql_run(cl->task, c, "%s", client_begin(cl)), "begin");
    if (good && client_chance(cl, 0.2))
        good = detour(cl, id);
    if (good)
        good = client_chance(cl, 0.4) ? move_locked(cl, t) : move_blind(cl, t);
    if (good)
        good = client_did(cl,
                          sql_run(cl->task, c, "INSERT INTO journal VALUES (%u, %d, %d, %d)", id,
                                  t->from, t->to, t->amount),
                          "journal");
    if (good && client_chance(cl, 0.1))
        client_pause(cl, 60);
    if (good && !client_chance(cl, 0.05))
        return client_fate(cl, sql_run(cl->task, c, "COMMIT"), "commit");
    cl->w->result->refused++;
    client_end_block(cl);
    return FATE_NOT;
}

/* Statements sent as one query commit together. */
static uint8_t transfer_at_once(struct client *cl, uint32_t id, const struct transfer *t)
{
    cl->c.extended = false;
    return client_fate(
        cl,
        sql_run(cl->task, &cl->c,
                "UPDATE accounts SET balance = balance - %d WHERE id = %d; "
                "INSERT INTO journal VALUES (%u, %d, %d, %d); "
                "UPDATE accounts SET balance = balance + %d, tag = %llu WHERE id = %d",
                t->amount, t->from, id, t->from, t->to, t->amount, t->amount,
                (unsigned long long)client_draw(cl, TAGS), t->to),
        "transfer at once");
}

static void do_transfer(struct client *cl)
{
    struct cluster_work *w = cl->w;
    if (w->n_transfers == TRANSFERS_MAX)
        return;
    uint32_t id = w->n_transfers++;
    struct transfer *t = &w->transfers[id];
    t->from = (uint8_t)client_draw(cl, ACCOUNTS);
    t->to = (uint8_t)((t->from + 1 + client_draw(cl, ACCOUNTS - 1)) % ACCOUNTS);
    t->amount = (int16_t)(1 + client_draw(cl, 50));
    t->fate = client_chance(cl, 0.3) ? transfer_at_once(cl, id, t) : transfer_in_block(cl, id, t);
    if (t->fate == FATE_DONE)
        w->last_done = id + 1;
}

/* ---- single statements ---------------------------------------------------------------------- */

static void do_note(struct client *cl)
{
    struct cluster_work *w = cl->w;
    uint32_t n = client_chance(cl, 0.3) ? 3 : 1, id = w->n_notes;
    if (id + n > NOTES_MAX)
        return;
    w->n_notes += n;
    cl->c.extended = client_chance(cl, 0.5);
    enum sql_result r =
        n == 1
            ? sql_run(cl->task, &cl->c, "INSERT INTO notes VALUES (%u, 'note %u')", id, id)
            : sql_run(cl->task, &cl->c, "INSERT INTO notes VALUES (%u, 'a'), (%u, 'b'), (%u, 'c')",
                      id, id + 1, id + 2);
    uint8_t fate = client_fate(cl, r, "insert");
    for (uint32_t i = 0; i < n; i++)
        w->notes[id + i] = fate;
}

static void do_count(struct client *cl)
{
    struct cluster_work *w = cl->w;
    uint32_t i = (uint32_t)client_draw(cl, COUNTERS);
    int64_t before = w->counter_done[i];
    cl->c.extended = client_chance(cl, 0.5);
    uint8_t fate = client_fate(
        cl, sql_run(cl->task, &cl->c, "UPDATE counters SET n = n + 1 WHERE id = %u RETURNING n", i),
        "count");
    w->counter_done[i] += fate == FATE_DONE;
    w->counter_unknown[i] += fate == FATE_UNKNOWN;
    if (fate == FATE_DONE && sql_number(&cl->c, 0) <= before)
        cluster_work_fail(w, "counter %u became %lld after %lld were acknowledged", i,
                          (long long)sql_number(&cl->c, 0), (long long)before);
}

/* ---- readers -------------------------------------------------------------------------------- */

static bool check_sum(struct client *cl, const char *where)
{
    if (!client_did(cl, sql_run(cl->task, &cl->c, "SELECT count(*), sum(balance) FROM accounts"),
                    where))
        return false;
    cl->w->result->reads++;
    if (sql_number(&cl->c, 0) != ACCOUNTS || sql_number(&cl->c, 1) != ACCOUNTS * START_BALANCE)
        cluster_work_fail(cl->w, "%s: %s accounts hold %s", where, sql_cell(&cl->c, 0),
                          sql_cell(&cl->c, 1));
    return true;
}

/* Every balance is what the journal makes it: two tables in one snapshot. */
static bool check_journal(struct client *cl, const char *where)
{
    enum sql_result r = sql_run(
        cl->task, &cl->c,
        "SELECT count(*) FROM accounts a "
        "LEFT JOIN (SELECT src, sum(amount) AS s FROM journal GROUP BY src) o ON o.src = a.id "
        "LEFT JOIN (SELECT dst, sum(amount) AS s FROM journal GROUP BY dst) i ON i.dst = a.id "
        "WHERE balance <> %d - coalesce(o.s, 0) + coalesce(i.s, 0)",
        START_BALANCE);
    if (!client_did(cl, r, where))
        return false;
    cl->w->result->reads++;
    if (sql_number(&cl->c, 0))
        cluster_work_fail(cl->w, "%s: %s balances are not what the journal says", where,
                          sql_cell(&cl->c, 0));
    return true;
}

/* The index on tag finds each account once. */
static bool check_tags(struct client *cl, const char *where)
{
    int64_t n = 0;
    for (int tag = 0; tag < TAGS; tag++) {
        if (!client_did(cl,
                        sql_run(cl->task, &cl->c,
                                "SELECT count(*), min(tag), max(tag) FROM accounts WHERE tag = %d",
                                tag),
                        where))
            return false;
        n += sql_number(&cl->c, 0);
        if (sql_number(&cl->c, 0) && (sql_number(&cl->c, 1) != tag || sql_number(&cl->c, 2) != tag))
            cluster_work_fail(cl->w, "%s: tag %d finds %s to %s", where, tag, sql_cell(&cl->c, 1),
                              sql_cell(&cl->c, 2));
    }
    if (n != ACCOUNTS)
        cluster_work_fail(cl->w, "%s: the index on tag finds %lld accounts", where, (long long)n);
    return true;
}

static void do_read(struct client *cl)
{
    cl->c.extended = client_chance(cl, 0.4);
    if (client_chance(cl, 0.5)) {
        (void)(client_chance(cl, 0.7) ? check_sum(cl, "a statement")
                                      : check_journal(cl, "a statement"));
        return;
    }
    bool good = client_did(
        cl, sql_run(cl->task, &cl->c, "BEGIN ISOLATION LEVEL REPEATABLE READ, READ ONLY"), "begin");
    for (uint64_t n = 1 + client_draw(cl, 3); n && good; n--) {
        uint64_t what = client_draw(cl, 3);
        good = what == 0   ? check_sum(cl, "a snapshot")
               : what == 1 ? check_journal(cl, "a snapshot")
                           : check_tags(cl, "a snapshot");
        if (client_chance(cl, 0.3))
            client_pause(cl, 50);
    }
    client_end_block(cl);
}

/* What was acknowledged is seen by whoever asks afterwards; what was refused, never. */
static void do_look_up(struct client *cl)
{
    struct cluster_work *w = cl->w;
    uint32_t before = w->last_done;
    if (!w->n_transfers)
        return;
    uint32_t window = w->n_transfers < 16 ? w->n_transfers : 16;
    uint32_t id = w->n_transfers - 1 - (uint32_t)client_draw(cl, window);
    if (client_chance(cl, 0.5)) { /* this very moment */
        for (uint32_t i = 0; i < 100 && w->last_done == before; i++)
            client_pause(cl, 1);
        if (!w->last_done)
            return;
        id = w->last_done - 1;
    }
    uint8_t fate = w->transfers[id].fate;
    cl->c.extended = client_chance(cl, 0.5);
    if (!client_did(cl, sql_run(cl->task, &cl->c, "SELECT id FROM journal WHERE id = %u", id),
                    "look up"))
        return;
    w->result->reads++;
    if (fate == FATE_DONE && cl->c.n_rows != 1)
        cluster_work_fail(w, "transfer %u was acknowledged and is not seen", id);
    if (fate == FATE_NOT && cl->c.n_rows)
        cluster_work_fail(w, "transfer %u was refused and is seen", id);
}

/* ---- tables that come and go ---------------------------------------------------------------- */

static uint32_t draw_node(struct client *cl)
{
    uint32_t node = (uint32_t)client_draw(cl, cl->w->n_nodes);
    return node + 1 == cl->w->avoided_node ? (node + 1) % cl->w->n_nodes : node;
}

bool client_change_node(struct client *cl)
{
    sql_close(&cl->c);
    for (int tries = 0; tries < 3; tries++)
        if (work_connect(cl->task, &cl->c, draw_node(cl)))
            return true;
    return false;
}

/* Each step through whatever node: what one made, the next knows. */
static void do_table(struct client *cl)
{
    struct cluster_work *w = cl->w;
    struct task *task = cl->task;
    struct sql_client *c = &cl->c;
    uint32_t id = w->n_tables++;
    c->extended = client_chance(cl, 0.3);
    if (!client_did(cl,
                    sql_run(task, c,
                            "CREATE TABLE t%u (id int PRIMARY KEY, v int) WITH (tablets = %d)", id,
                            client_chance(cl, 0.5) ? 3 : 1),
                    "create table") ||
        !client_change_node(cl) ||
        !client_did(cl, sql_run(task, c, "INSERT INTO t%u VALUES (1, 10), (2, 20), (3, 30)", id),
                    "insert into a new table") ||
        !client_change_node(cl) ||
        !client_did(cl, sql_run(task, c, "ALTER TABLE t%u ADD COLUMN w int DEFAULT 7", id),
                    "add column") ||
        !client_change_node(cl) ||
        !client_did(cl, sql_run(task, c, "SELECT sum(v), sum(w) FROM t%u", id), "new column"))
        return;
    if (sql_number(c, 0) != 60 || sql_number(c, 1) != 21)
        cluster_work_fail(w, "table t%u sums to %s and %s", id, sql_cell(c, 0), sql_cell(c, 1));
    if (!client_did(cl, sql_run(task, c, "CREATE INDEX ON t%u (v)", id), "create index") ||
        !client_change_node(cl) ||
        !client_did(cl, sql_run(task, c, "UPDATE t%u SET v = v + 1 WHERE v = 20", id),
                    "new index") ||
        !client_change_node(cl) ||
        !client_did(cl, sql_run(task, c, "SELECT id FROM t%u WHERE v = 21", id), "new index"))
        return;
    if (sql_number(c, 0) != 2)
        cluster_work_fail(w, "the index of table t%u finds row \"%s\"", id, sql_cell(c, 0));
    if (!client_did(cl, sql_run(task, c, "DROP TABLE t%u", id), "drop table") ||
        !client_change_node(cl))
        return;
    w->result->ddl++;
    enum sql_result r = sql_run(task, c, "SELECT * FROM t%u", id);
    if (r == SQL_DONE)
        cluster_work_fail(w, "table t%u is there after it was dropped", id);
    else if (r == SQL_REFUSED && strcmp(c->sqlstate, "42P01"))
        work_judge(w, c, "dropped table");
}

/* ---- clients -------------------------------------------------------------------------------- */

static void work_once(struct client *cl)
{
    uint64_t what = client_draw(cl, 100);
    cl->changing = cl->w->changed && client_chance(cl, 0.4);
    if (cl->changing)
        change_work(cl);
    else if (cl->w->lists && client_chance(cl, cl->w->lists_share))
        list_work_run(cl->task, cl->w->lists, &cl->c);
    else if (what < 45)
        do_transfer(cl);
    else if (what < 57)
        do_note(cl);
    else if (what < 69)
        do_count(cl);
    else if (what < 83)
        do_read(cl);
    else if (what < 97 || cl->w->is_leisurely)
        do_look_up(cl);
    else
        do_table(cl);
    if (cl->c.sock && cl->c.status != 'I')
        client_end_block(cl);
}

static void run_client(struct task *task, void *arg)
{
    struct client *cl = arg;
    struct cluster_work *w = cl->w;
    cl->task = task;
    while (!w->stop && !w->result->failed) {
        if (w->is_leisurely) {
            client_pause(cl, 50 * w->n_clients);
            sql_close(&cl->c);
            work_connect(task, &cl->c, w->favorite_node - 1);
        }
        if (cl->c.sock && !client_chance(cl, 0.05)) {
            work_once(cl);
            if (client_chance(cl, 0.2))
                client_pause(cl, 20);
            continue;
        }
        sql_close(&cl->c);
        uint32_t node = draw_node(cl);
        if (w->favorite_node && client_chance(cl, 0.7))
            node = w->favorite_node - 1;
        if (!work_connect(task, &cl->c, node))
            client_pause(cl, 100);
    }
    sql_done(&cl->c);
    free(cl);
    w->running--;
}

static void start_clients(struct task *task, struct cluster_work *w)
{
    for (uint32_t i = 0; i < w->n_clients; i++) {
        struct client *cl = calloc(1, sizeof *cl);
        if (!cl)
            abort();
        cl->w = w;
        cl->c.answer_ns = w->calm ? CHANGING_NS : (4 + prng_below(&w->prng, 12)) * SIM_SECOND;
        cl->c.log = w->verbose ? stderr : NULL;
        cl->c.number = i + 1;
        w->running++;
        task_spawn(task_core(task), TASK_TXN, "client", run_client, cl);
    }
}

/* ---- the tables ----------------------------------------------------------------------------- */

void work_insist(struct task *task, struct cluster_work *w, struct sql_client *c, const char *text,
                 const char *already)
{
    struct err err;
    while (!w->result->failed) {
        if (!c->sock && !work_connect(task, c, (uint32_t)prng_below(&w->prng, w->n_nodes))) {
            (void)!task_sleep(task, 50 * SIM_MS, &err);
            continue;
        }
        enum sql_result r = sql_run(task, c, "%s", text);
        if (r == SQL_DONE || (r == SQL_REFUSED && !strcmp(c->sqlstate, already)))
            return;
        if (r == SQL_REFUSED)
            work_judge(w, c, text);
    }
}

/* Who made a table and was not told so has no claim that every node knows it at once. */
static void await_tables(struct task *task, struct cluster_work *w, struct sql_client *c,
                         uint32_t node)
{
    struct err err;
    while (!w->result->failed && !w->stop) {
        if (c->sock || work_connect(task, c, node)) {
            enum sql_result r =
                sql_run(task, c, "SELECT 1 FROM accounts, journal, notes, counters");
            if (r == SQL_DONE)
                break;
            if (r == SQL_REFUSED && strcmp(c->sqlstate, "42P01"))
                work_judge(w, c, "a new table");
        }
        (void)!task_sleep(task, 20 * SIM_MS, &err);
    }
    sql_close(c);
}

static void make_tables(struct task *task, struct cluster_work *w)
{
    struct sql_client c = {.answer_ns = 15 * SIM_SECOND};
    char text[300];
    static const char *const tables[] = {
        "accounts (id int PRIMARY KEY, tag int NOT NULL, balance bigint NOT NULL)",
        "journal (id int PRIMARY KEY, src int, dst int, amount int)",
        "notes (id int PRIMARY KEY, what text)", "counters (id int PRIMARY KEY, n bigint)"};
    if (w->policies)
        work_insist(task, w, &c,
                    "CREATE TABLESPACE wide LOCATION '' WITH (regions = 'a,b,c', survive = "
                    "'region', read_regions = 'd')",
                    "42710");
    for (size_t i = 0; i < sizeof tables / sizeof *tables; i++) {
        uint32_t tablets = prng_chance(&w->prng, 0.8) ? w->tablets : 1;
        int len = snprintf(text, sizeof text, "CREATE TABLE %s", tables[i]);
        if (tablets > 1) /* else it may grow by itself */
            len += snprintf(text + len, sizeof text - (size_t)len, " WITH (tablets = %u)", tablets);
        if (w->policies)
            snprintf(text + len, sizeof text - (size_t)len, " TABLESPACE wide");
        work_insist(task, w, &c, text, "42P07");
    }
    work_insist(task, w, &c, "CREATE INDEX accounts_tag ON accounts (tag)", "42P07");
    snprintf(text, sizeof text,
             "INSERT INTO accounts SELECT i, i %% %d, %d FROM "
             "generate_series(0, %d) AS g(i)",
             TAGS, START_BALANCE, ACCOUNTS - 1);
    work_insist(task, w, &c, text, "23505");
    snprintf(text, sizeof text,
             "INSERT INTO counters SELECT i, 0 FROM generate_series(0, %d) "
             "AS g(i)",
             COUNTERS - 1);
    work_insist(task, w, &c, text, "23505");
    if (w->lists)
        lists_prepare(task, w, &c);
    if (w->changes)
        change_prepare(task, w, &c);
    sql_close(&c);
    for (uint32_t node = 0; node < w->n_founders; node++)
        await_tables(task, w, &c, node);
    sql_done(&c);
}

void cluster_work_run(struct task *task, void *arg)
{
    struct cluster_work *w = arg;
    struct err err;
    make_tables(task, w);
    w->ready = true;
    start_clients(task, w);
    w->running += w->members + w->backs_up + w->upgrades + w->takes_orders_back;
    if (w->takes_orders_back)
        task_spawn(task_core(task), TASK_TXN, "operator", members_take_orders_back, w);
    if (w->backs_up)
        task_spawn(task_core(task), TASK_TXN, "backup", backup_operate, w);
    w->running += w->has_sequence;
    if (w->has_sequence)
        task_spawn(task_core(task), TASK_TXN, "sequence", sequence_operate, w);
    if (w->upgrades)
        task_spawn(task_core(task), TASK_TXN, "upgrade", versions_operate, w);
    if (w->members)
        task_spawn(task_core(task), TASK_TXN, "operator", members_operate, w);
    while (!w->over) {
        if (!w->running && w->checked < w->checks) {
            cluster_check(task, w);
            w->checked++;
        }
        if (task_sleep(task, 5 * SIM_MS, &err))
            break;
    }
    runtime_stop(task_core(task)->runtime);
}
