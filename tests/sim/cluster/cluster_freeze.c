/* cluster_freeze.c: a commit is not taken for an abort after its outcome has expired
 * (transactions.md, O11).
 *
 * Statements of the origin's node commit at the leader, and their answers are lost. The node is
 * then frozen for longer than outcomes are kept. Afterwards, a statement of a node that keeps
 * running waits for a lock, and must get its own error however long that takes.
 */
#include <string.h>

#include "tests/sim/cluster/cluster_forward.h"

/* An outcome expires after 10 to 20 minutes, but only if its group keeps committing and no open
 * transaction holds back the garbage collection. */
enum { FROZEN_MINUTES = 22, WAIT_MINUTES = 6 };

static const struct {
    const char *before, *text;
} statements[] = {
    {"SELECT 1", "INSERT INTO journal VALUES (0)"},
    {"SET statement_timeout = '1min'", "INSERT INTO journal VALUES (1)"},
    {"SELECT 1", "CALL append(2)"},
    {"BEGIN; INSERT INTO journal VALUES (3)", "COMMIT"},
};
enum { STATEMENTS = sizeof statements / sizeof *statements };

static void connect_to(struct forward_scene *f, struct sql_client *c, uint32_t machine)
{
    *c = (struct sql_client){.answer_ns = f->far.answer_ns, .log = f->far.log};
    work_ask(f->task, f->w->work, c, machine, "SELECT 1");
}

static void check_journal(struct forward_scene *f, const char *when)
{
    forward_scene_must(f, &f->near, "SELECT string_agg(id::text, ' ' ORDER BY id) FROM journal");
    if (strcmp(sql_cell(&f->near, 0), "0 1 2 3") != 0)
        cluster_work_fail(f->w->work, "%s, the journal has %s", when, sql_cell(&f->near, 0));
}

static void expect_error(struct forward_scene *f, struct sql_client *c, const char *text,
                         const char *sqlstate)
{
    if (sql_await(f->task, c, 'Z', NULL) != SQL_REFUSED || strcmp(c->sqlstate, sqlstate) != 0)
        cluster_work_fail(f->w->work, "%s ended with \"%s\" instead of %s", text, c->sqlstate,
                          sqlstate);
}

static void freeze_origin(struct forward_scene *f)
{
    struct sim *sim = f->w->sim;
    sim_node_pause(sim, f->origin->i, true);
    sim_net_reset(sim, f->leader->i, f->origin->i);
    sim_net_heal(sim);
    check_journal(f, "before the freeze");
    for (int minute = 0; minute < FROZEN_MINUTES && !f->w->result->failed; minute++) {
        forward_scene_must(f, &f->near, "UPDATE total SET n = n + 1");
        forward_scene_pause(f, 60 * SIM_SECOND);
    }
    sim_node_pause(sim, f->origin->i, false);
    forward_scene_pause(f, 10 * SIM_SECOND);
    check_journal(f, "after the freeze");
}

static void check_long_wait(struct forward_scene *f)
{
    forward_scene_must(f, &f->near, "BEGIN; INSERT INTO keys VALUES (1)");
    forward_scene_send(f, &f->far, "INSERT INTO keys VALUES (1)");
    forward_scene_pause(f, 60 * SIM_SECOND * WAIT_MINUTES);
    forward_scene_must(f, &f->near, "COMMIT");
    expect_error(f, &f->far, "the INSERT that waited", "23505");
}

void forward_check_freeze(struct forward_scene *f)
{
    struct sql_client clients[STATEMENTS];
    forward_scene_must(f, &f->near,
                       "CREATE TABLE journal (id int); CREATE TABLE total (n int);"
                       "CREATE TABLE keys (id int PRIMARY KEY); INSERT INTO total VALUES (0);"
                       "CREATE PROCEDURE append(id int) LANGUAGE plpgsql AS $$ BEGIN"
                       "  UPDATE total SET n = n + 1; INSERT INTO journal VALUES (id);"
                       "  PERFORM count(*) FROM journal; PERFORM count(*) FROM total;"
                       "END $$");
    for (int i = 0; i < STATEMENTS; i++) {
        connect_to(f, &clients[i], f->origin->i);
        forward_scene_must(f, &clients[i], statements[i].before);
        for (int run = 0; clients[i].status == 'I' && run < FORWARD_WARM_UP_RUNS; run++)
            forward_scene_must(f, &clients[i], statements[i].text);
    }
    forward_scene_must(f, &f->near, "DELETE FROM journal");

    sim_net_block(f->w->sim, f->leader->i, f->origin->i, true);
    for (int i = 0; i < STATEMENTS; i++)
        forward_scene_send(f, &clients[i], statements[i].text);
    forward_scene_pause(f, 100 * SIM_MS);
    freeze_origin(f);
    for (int i = 0; i < STATEMENTS; i++) {
        expect_error(f, &clients[i], statements[i].text, "40003");
        sql_done(&clients[i]);
    }
    check_long_wait(f);
}
