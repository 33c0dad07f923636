/* cluster_distant.c: transactions whose leader is far away (transactions.md, X8).
 *
 * A client runs transactions that add their number to two tables without keys. At a random moment
 * of one, the connection between the two nodes breaks, or the leader fails. Each transaction must
 * take effect as the client was told, and the session must keep its state. With --calm, the checks
 * of cluster_distant_behavior.c run instead.
 */
#include <string.h>

#include "base/metric.h"
#include "server/node/node.h"
#include "storage/tablet/store_link.h"
#include "tests/sim/cluster/cluster_forward.h"

enum { ROUNDS = 16, RUNS = 3, TRANSACTIONS = ROUNDS * RUNS };
enum shape { ALONE, STRING, BLOCK, TWO_COMMITS, SAVEPOINT, SHAPES };

/* Returns the result of the first statement that does not succeed, or of the last one. */
static enum sql_result run_shape(struct forward_scene *f, enum shape shape, uint32_t id)
{
    static const char *const shapes[SHAPES][7] = {
        [ALONE] = {"SELECT append(?)"},
        [STRING] = {"INSERT INTO heads VALUES (?); TABLE total; INSERT INTO tails VALUES (?)"},
        [BLOCK] = {"BEGIN", "INSERT INTO heads VALUES (?)", "SET app.last = ?",
                   "INSERT INTO tails VALUES (?)", "COMMIT"},
        [TWO_COMMITS] = {"DO $$ BEGIN PERFORM append(?); SET app.last = ?; COMMIT;"
                         "  UPDATE total SET n = n + 1; END $$"},
        [SAVEPOINT] = {"BEGIN ISOLATION LEVEL SERIALIZABLE", "SET app.last = ?", "SAVEPOINT a",
                       "SELECT append(?)", "ROLLBACK TO a", "SELECT append(?)", "END"},
    };
    enum sql_result result = SQL_DONE;
    for (size_t i = 0; i < 7 && shapes[shape][i] && result == SQL_DONE; i++) {
        struct buf text = {0};
        for (const char *at = shapes[shape][i]; *at; at++)
            *at == '?' ? buf_printf(&text, "%u", id) : buf_put(&text, at, 1);
        result = sql_run(f->task, &f->far, "%s", buf_text(&text));
        buf_done(&text);
    }
    return result;
}

/* The prepared statement and the setting must outlive the loss of a proxy. */
static uint8_t run_transaction(struct forward_scene *f, enum shape shape, uint32_t id)
{
    struct sql_client *c = &f->far;
    bool is_forwarded = shape <= STRING;
    c->extended = shape != STRING && id / RUNS % 2;
    enum sql_result result = run_shape(f, shape, id);
    c->extended = false;
    if (result == SQL_LOST || strcmp(c->sqlstate, "40003") == 0) {
        if (strcmp(c->sqlstate, "40003") != 0 || !f->may_lose_result || !is_forwarded)
            cluster_work_fail(f->w->work, "transaction %u ended with %s %s", id, c->sqlstate,
                              c->message);
        return FATE_UNKNOWN;
    }
    if (result == SQL_REFUSED) {
        work_judge(f->w->work, c, "a transaction");
        if (shape != SAVEPOINT) /* Only that shape is SERIALIZABLE. */
            cluster_work_fail(f->w->work, "transaction %u failed: %s", id, c->message);
        forward_scene_must(f, c, "ROLLBACK");
    } else if (strcmp(c->tag, "ROLLBACK") == 0) {
        cluster_work_fail(f->w->work, "transaction %u was rolled back without an error", id);
    }
    forward_scene_must(f, c, "EXECUTE last");
    if (is_forwarded)
        return FATE_DONE;

    bool has_committed = sql_number(c, 0) == id;
    if (has_committed != (result == SQL_DONE))
        cluster_work_fail(f->w->work, "transaction %u left app.last = %s", id, sql_cell(c, 0));
    return has_committed ? FATE_DONE : FATE_NOT;
}

static void check_effects(struct forward_scene *f, const uint8_t *fates)
{
    for (uint32_t id = 1; id <= TRANSACTIONS && !f->w->result->failed; id++) {
        char text[120];
        (void)snprintf(text, sizeof text,
                       "SELECT count(*), (SELECT count(*) FROM tails WHERE id = %u) FROM heads "
                       "WHERE id = %u",
                       id, id);
        work_ask(f->task, f->w->work, &f->near, f->leader->i, text);
        int64_t count = sql_number(&f->near, 0);
        if (count != sql_number(&f->near, 1) || count > (fates[id] != FATE_NOT) ||
            count < (fates[id] == FATE_DONE))
            cluster_work_fail(f->w->work, "transaction %u took effect %lld and %lld times", id,
                              (long long)count, (long long)sql_number(&f->near, 1));
        f->w->result->committed += fates[id] == FATE_DONE;
        f->w->result->unknown += fates[id] == FATE_UNKNOWN;
        f->w->result->refused += fates[id] == FATE_NOT;
    }
}

static void check_faults(struct forward_scene *f)
{
    struct prng *prng = sim_prng(f->w->sim);
    uint8_t fates[TRANSACTIONS + 1] = {0};
    int64_t forwarded = 0;
    forward_scene_must(f, &f->near,
                       "CREATE TABLE heads (id int); CREATE TABLE tails (id int);"
                       "CREATE TABLE total (n int); INSERT INTO total VALUES (0);"
                       "CREATE FUNCTION append(id int) RETURNS int LANGUAGE plpgsql AS $$ BEGIN"
                       "  INSERT INTO heads VALUES (id); INSERT INTO tails VALUES (id); RETURN id;"
                       "END $$");
    for (uint32_t round = 0; round < ROUNDS && !f->w->result->failed; round++) {
        enum shape shape = (enum shape)(round % SHAPES);
        uint32_t id = (round * RUNS) + 1;
        int64_t before = forward_scene_count(f);
        forward_scene_must(f, &f->far, "PREPARE last AS SELECT current_setting('app.last', true)");
        f->may_lose_result = false;
        fates[id] = run_transaction(f, shape, id);
        id++;

        uint64_t start = sim_now(f->w->sim);
        fates[id] = run_transaction(f, shape, id);
        forwarded += forward_scene_count(f) > before;
        sim_after(f->w->sim, prng_below(prng, sim_now(f->w->sim) - start), forward_scene_injure, f);
        fates[id + 1] = run_transaction(f, shape, id + 1);
        forward_scene_pause(f, 2500 * SIM_MS);
        forward_scene_take_places(f);
    }
    check_effects(f, fates);
    if (forwarded < ROUNDS / SHAPES)
        cluster_work_fail(f->w->work, "only %lld were forwarded", (long long)forwarded);
}

static void reset_link(struct sim *sim, void *arg)
{
    const struct forward_scene *f = arg;
    sim_net_reset(sim, f->origin->i, f->leader->i);
}

/* The origin must not repeat a statement that has read a sequence and then moved it. */
static void check_setval(struct forward_scene *f, const char *position)
{
    forward_scene_must(f, &f->near, "DROP SEQUENCE IF EXISTS moved; CREATE SEQUENCE moved");
    sim_after(f->w->sim, SIM_SECOND, reset_link, f);
    sql_run(f->task, &f->far, "INSERT INTO total VALUES (linger(setval('moved', %s + 100)))",
            position);

    forward_scene_pause(f, 2500 * SIM_MS);
    forward_scene_take_places(f);
    forward_scene_must(f, &f->near, "SELECT last_value FROM moved");
    if (sql_number(&f->near, 0) != 101)
        cluster_work_fail(f->w->work, "setval of %s left %s", position, sql_cell(&f->near, 0));
}

enum loss { LOSS_STOP, LOSS_RESET, LOSS_CRASH, LOSSES };

/* An open block and a session with a temporary table do not depend on the leader's node. */
static void check_loss(struct forward_scene *f, enum loss loss)
{
    forward_scene_take_places(f);
    forward_scene_must(f, &f->far, "BEGIN");
    forward_scene_must(f, &f->far, "UPDATE total SET n = 7");
    forward_scene_must(f, &f->far, "CREATE TEMP TABLE staged (id int) ON COMMIT DROP");
    forward_scene_must(f, &f->far, "COMMIT");
    forward_scene_must(f, &f->far, "DISCARD ALL");

    int64_t before = metric_total(f->origin->node->runtime->metrics, METRIC_sql_round_trips);
    forward_scene_must(f, &f->far, "SELECT 1");
    if (metric_total(f->origin->node->runtime->metrics, METRIC_sql_round_trips) != before)
        cluster_work_fail(f->w->work, "SELECT 1 needed another node");

    forward_scene_must(f, &f->far, "BEGIN");
    forward_scene_must(f, &f->far, "UPDATE total SET n = n + 1");
    if (loss == LOSS_STOP)
        world_stop(f->w, f->leader->i, 3 * SIM_SECOND);
    else if (loss == LOSS_CRASH)
        world_crash(f->w, f->leader->i, 3 * SIM_SECOND);
    else
        reset_link(f->w->sim, f);
    forward_scene_pause(f, 5 * SIM_SECOND);

    forward_scene_must(f, &f->far, "UPDATE total SET n = n + 1; COMMIT");
    forward_scene_must(f, &f->far, "TABLE total");
    if (sql_number(&f->far, 0) != 9)
        cluster_work_fail(f->w->work, "the block left %s", sql_cell(&f->far, 0));
}

void distant_scene_run(struct forward_scene *f)
{
    for (uint32_t from = 0; from < f->w->n; from++)
        for (uint32_t to = 0; to < f->w->n; to++)
            sim_net_link_delay(f->w->sim, from, to, DISTANT_DELAY_NS, DISTANT_DELAY_NS);
    forward_scene_pause(f, 5 * SIM_SECOND);
    if (store_node_is_distant(f->origin->node->store, store_node_id(f->leader->node->store)))
        cluster_work_fail(f->w->work, "a short delay has made a near node distant");
    forward_scene_pause(f, 30 * SIM_SECOND);
    if (f->w->config->calm) {
        distant_check_behavior(f);
        return;
    }

    check_faults(f);
    for (enum loss loss = 0; loss < LOSSES; loss++)
        check_loss(f, loss);

    forward_scene_take_places(f);
    forward_scene_must(f, &f->near,
                       "CREATE FUNCTION linger(n bigint) RETURNS bigint LANGUAGE plpgsql AS "
                       "'BEGIN PERFORM pg_sleep(2); RETURN n; END'");
    check_setval(f, "nextval('moved')");
    check_setval(f, "(SELECT last_value FROM moved)");
}
