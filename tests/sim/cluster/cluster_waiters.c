/* cluster_waiters.c: injects a fault while statements that cannot be retried wait for a lock.
 *
 * The holder's session is on the first machine, the waiters' sessions are on the second, and the
 * third leads all groups. Each statement must end as it would without the fault.
 */
#include "tests/sim/cluster/cluster_waiters.h"

#include <string.h>

#include "server/node/node.h"
#include "storage/tablet/place.h"
#include "storage/tablet/store_int.h"

enum { HOLDER, GATEWAY, LEADER };

static const char setup[] = "CREATE TABLE invoice (id int PRIMARY KEY, n int);"
                            "INSERT INTO invoice SELECT generate_series(1, 40), 0;"
                            "CREATE TABLE seat (number int UNIQUE DEFERRABLE INITIALLY DEFERRED);"
                            "CREATE TABLE shelf (id int PRIMARY KEY)";
static const char hold[] = "BEGIN; UPDATE invoice SET n = 100 WHERE id % 10 = 0;"
                           "INSERT INTO invoice VALUES (50, 0);"
                           "INSERT INTO seat VALUES (1); SET CONSTRAINTS ALL IMMEDIATE;"
                           "LOCK shelf; SELECT pg_advisory_xact_lock(8)";

static const char *const statements[] = {
    ("DO $$DECLARE r record; BEGIN"
     " FOR r IN SELECT id FROM invoice WHERE id <= 10 ORDER BY id FOR UPDATE LOOP"
     " UPDATE invoice SET n = n + 1 WHERE id = r.id; END LOOP; END$$"),
    "DECLARE c CURSOR FOR SELECT FROM invoice WHERE id BETWEEN 11 AND 20 FOR UPDATE; MOVE ALL c",
    "UPDATE invoice SET n = n + 1 WHERE id BETWEEN 21 AND 30",
    "INSERT INTO invoice SELECT generate_series(41, 50), 1",
    "INSERT INTO seat VALUES (1)",
    "SELECT FROM shelf",
    "SELECT pg_advisory_lock(8), pg_advisory_unlock(8)",
    /* The holder cancels the last statement after the fault. */
    "UPDATE invoice SET n = n + 1 WHERE id BETWEEN 31 AND 40",
};
enum { WAITERS = sizeof statements / sizeof *statements, CANCELED = WAITERS - 1 };

struct waiter {
    struct world *w;
    uint32_t index;
};

static void pause_ms(struct task *task, uint64_t ms)
{
    (void)!task_sleep(task, ms * SIM_MS, NULL);
}

static void expect(struct task *task, struct world *w, struct sql_client *c, const char *text,
                   const char *sqlstate)
{
    enum sql_result result = sql_run(task, c, "%s", text);
    if (sqlstate ? strcmp(c->sqlstate, sqlstate) != 0 : result != SQL_DONE)
        cluster_work_fail(w->work, "waiters: %s %s: %s", c->sqlstate, c->message, text);
}

static void run_waiter(struct task *task, void *arg)
{
    const struct waiter *waiter = arg;
    struct world *w = waiter->w;
    struct sql_client c = {.answer_ns = 60 * SIM_SECOND};

    work_ask(task, w->work, &c, GATEWAY, "BEGIN");
    if (waiter->index == CANCELED) {
        expect(task, w, &c, "SET application_name = canceled; SAVEPOINT a", NULL);
        expect(task, w, &c, statements[CANCELED], "57014");
        pause_ms(task, 1000); /* The holder takes the statement's rows meanwhile. */
        expect(task, w, &c, "ROLLBACK TO a", NULL);
    }
    expect(task, w, &c, statements[waiter->index], NULL);
    expect(task, w, &c, "COMMIT", NULL);
    sql_done(&c);
}

static void move_leaders(struct world *w, uint32_t machine)
{
    for (uint32_t group = 1; group <= 1 + PLACE_DATA_GROUPS_DEFAULT; group++)
        leaders_move(w, group, &w->machines[machine], true);
}

static void reset_connections(struct task *task, struct world *w)
{
    for (int i = 0; i < 2; i++) {
        sim_net_reset(w->sim, GATEWAY, LEADER);
        pause_ms(task, 1500);
    }
}

/* The new leader has the gateway's pings, but no pong yet, as if it had just started. */
static void elect_unanswered_leader(struct task *task, struct world *w)
{
    uint32_t gateway = store_node_id(w->machines[GATEWAY].node->store);
    struct store_peer *peer = &w->machines[HOLDER].node->store->peers[gateway];

    move_leaders(w, HOLDER);
    for (int ms = 0; ms < 300; ms++) {
        peer->was_alive = false;
        atomic_store(&peer->alive_until_us, 0);
        pause_ms(task, 1);
    }
    pause_ms(task, 1000);
}

/* By then, the statements have waited for longer than a request looks for a leader. */
static void freeze_leader(struct task *task, struct world *w)
{
    pause_ms(task, 11000);
    sim_node_pause(w->sim, LEADER, true);
    pause_ms(task, 6000);
    sim_node_pause(w->sim, LEADER, false);
    pause_ms(task, 1000);
}

static void run_round(struct task *task, struct world *w,
                      void (*inject)(struct task *task, struct world *w))
{
    struct sql_client c = {.answer_ns = 60 * SIM_SECOND};
    struct waiter waiters[WAITERS];
    struct task_group group;

    move_leaders(w, LEADER);
    pause_ms(task, 500);
    work_ask(task, w->work, &c, HOLDER, setup);
    expect(task, w, &c, hold, NULL);
    task_group_init(&group, task_core(task));
    for (uint32_t i = 0; i < WAITERS; i++) {
        waiters[i] = (struct waiter){w, i};
        task_group_spawn(&group, TASK_TXN, "waiter", run_waiter, &waiters[i]);
    }
    pause_ms(task, 500);

    inject(task, w);

    expect(task, w, &c,
           "SELECT pg_cancel_backend(pid) FROM pg_stat_activity"
           " WHERE application_name = 'canceled';"
           "SET LOCAL lock_timeout = 500; SELECT FROM invoice WHERE id = 31 FOR UPDATE",
           NULL);
    expect(task, w, &c, "ROLLBACK", NULL);
    (void)!task_group_wait(task, &group, NULL);

    expect(task, w, &c, "SELECT 1 / (sum(n) = 40 AND max(n) = 1)::int FROM invoice, seat", NULL);
    expect(task, w, &c, "DROP TABLE invoice, seat, shelf", NULL);
    sql_done(&c);
}

void cluster_waiters_run(struct task *task, struct world *w)
{
    run_round(task, w, reset_connections);
    run_round(task, w, elect_unanswered_leader);
    run_round(task, w, freeze_leader);
}
