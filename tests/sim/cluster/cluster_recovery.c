/* cluster_recovery.c: the scenario of `cluster_sim --recovery`, in which a data group loses its
 * majority under load and is recovered (membership.md, M14 to M18).
 *
 * Clients insert rows into a table that has a tablet in every data group, several in a transaction.
 * Two replicas of one group then crash, or are cut off together so that they keep a leader. They
 * return during the recovery or after it, or are removed. In some seeds the survivor has been cut
 * off before, so that it lacks rows and a table. In all others, nothing acknowledged may be lost.
 *
 * One more transaction also writes to a small table, and is in doubt while the group is lost. A
 * partial backup must not wait for it, and the next backup must contain its outcome.
 */
#include <stdlib.h>
#include <string.h>

#include "base/config/optimization.h"
#include "server/node/node.h"
#include "storage/tablet/store_int.h"
#include "tests/sim/cluster/cluster_audit.h"
#include "tests/sim/cluster/cluster_backup_env.h"
#include "tests/sim/cluster/cluster_world.h"

enum { WRITERS = 2, TXNS_MAX = 4000, ROWS_PER_TXN = 4, TRIES_MAX = 300 };

struct scene;

struct writer {
    struct scene *scene;
    uint32_t machine;
};

struct scene {
    struct world *w;
    struct task *task;
    struct sql_client c; /* The operator's connection, to a node that stays up. */
    struct writer writers[WRITERS];
    uint32_t group, survivor, lost[2], bystanders[WRITERS];
    bool survivor_lags, is_partition, is_paused, is_stopping, is_done;
    uint32_t n_txns, n_writing;
    /* The transactions from `unsafe_from` up to `safe_from` may have lost rows. */
    uint32_t unsafe_from, safe_from;
    uint8_t fates[TXNS_MAX];
};

static void pause_ms(struct task *task, uint64_t ms)
{
    struct err err;
    (void)!task_sleep(task, ms * SIM_MS, &err);
}

static uint64_t draw(const struct scene *s, uint64_t below)
{
    return prng_below(sim_prng(s->w->sim), below);
}

static void run_writer(struct task *task, void *arg)
{
    const struct writer *writer = arg;
    struct scene *s = writer->scene;
    struct sql_client c = {.answer_ns = 60 * SIM_SECOND};
    for (; !s->is_stopping && s->n_txns < TXNS_MAX; pause_ms(task, s->is_paused ? 50 : 10)) {
        if (s->is_paused || (!c.sock && !work_connect(task, &c, writer->machine)))
            continue;
        uint32_t id = s->n_txns++;
        enum sql_result r = sql_run(task, &c, "INSERT INTO spread SELECT generate_series(%u, %u)",
                                    id * ROWS_PER_TXN, (id + 1) * ROWS_PER_TXN - 1);
        bool is_unknown = r == SQL_LOST || strcmp(c.sqlstate, "40003") == 0;
        s->fates[id] = r == SQL_DONE ? FATE_DONE : is_unknown ? FATE_UNKNOWN : FATE_NOT;
        s->w->result->committed += r == SQL_DONE;
    }
    sql_done(&c);
    s->n_writing--;
}

static void run_late_commit(struct task *task, void *arg)
{
    static const char *const writes[] = {"INSERT INTO small VALUES (1)",
                                         "INSERT INTO other SELECT generate_series(1, 30)"};
    struct scene *s = arg;
    struct sql_client c = {.answer_ns = 60 * SIM_SECOND};
    uint64_t first = draw(s, 2);
    if (work_connect(task, &c, s->bystanders[1]) &&
        sql_run(task, &c, "BEGIN; %s; %s", writes[first], writes[!first]) == SQL_DONE) {
        while (!s->is_paused)
            pause_ms(task, 1);
        (void)sql_run(task, &c, "COMMIT");
    }
    sql_done(&c);
    s->n_writing--;
}

static void run_backup_command(struct scene *s, struct backup_job job,
                               int (*command)(struct backup_job *job, struct err *err))
{
    struct err err = {0};
    job.pace_percent = 100;
    if (backup_job_open(s->task, s->w->work, &job, &err) || command(&job, &err))
        cluster_work_fail(s->w->work, "backup: %s %s", err_sqlstate(err.code), err.message);
    const struct backup_file *file = backup_chain_last(&job.chain);
    for (const struct backup_run *run = file ? file->runs : NULL; run; run = run->next)
        s->w->result->unknown += run->is_in_doubt;
    backup_job_close(&job);
}

/* Repeats a statement until it succeeds and its first value is `wanted`, unless that is NULL. */
static bool await_answer(struct scene *s, const char *text, const char *wanted)
{
    for (int tries = 0; tries < TRIES_MAX && !s->w->result->failed; tries++) {
        if ((s->c.sock || work_connect(s->task, &s->c, s->bystanders[0])) &&
            sql_run(s->task, &s->c, "%s", text) == SQL_DONE &&
            (!wanted || strcmp(sql_cell(&s->c, 0), wanted) == 0))
            return true;
        pause_ms(s->task, 100);
    }
    cluster_work_fail(s->w->work, "%s: %s %s %s", text, sql_cell(&s->c, 0), s->c.sqlstate,
                      s->c.message);
    return false;
}

static void await_settled(struct scene *s, uint32_t n_nodes)
{
    for (int tries = 0; world_count_settled(s->w) != n_nodes && !s->w->result->failed; tries++) {
        if (tries == 2 * TRIES_MAX)
            cluster_work_fail(s->w->work, "the groups do not get all their replicas");
        pause_ms(s->task, 100);
    }
}

static void block(struct scene *s, uint32_t a, uint32_t b, bool is_blocked)
{
    sim_net_block(s->w->sim, a, b, is_blocked);
    sim_net_block(s->w->sim, b, a, is_blocked);
}

static void choose_machines(struct scene *s)
{
    uint32_t holders[PLACE_REPLICAS_MAX] = {0};
    uint32_t n_holders = 0;
    uint32_t n_others = 0;
    s->group = PLACE_DATA_GROUP_FIRST + (uint32_t)draw(s, PLACE_DATA_GROUPS_DEFAULT);
    for (const struct machine *m = s->w->machines; m < s->w->machines + s->w->n; m++) {
        const struct store *store = m->node->store;
        if (node_set_has(store_group_holders(store, s->group), store_node_id(store)))
            holders[n_holders++] = m->i;
        else if (n_others < WRITERS)
            s->bystanders[n_others++] = m->i;
    }
    uint64_t first = draw(s, PLACE_REPLICAS);
    s->survivor = holders[first];
    s->lost[0] = holders[(first + 1) % PLACE_REPLICAS];
    s->lost[1] = holders[(first + 2) % PLACE_REPLICAS];
}

static void lose_majority(struct scene *s)
{
    struct world *w = s->w;
    s->unsafe_from = UINT32_MAX;
    if (s->survivor_lags) {
        s->unsafe_from = s->n_txns > WRITERS ? s->n_txns - WRITERS : 0;
        pause_ms(s->task, 25); /* The leader logs the earlier outcomes within 20 ms (C9). */
                               /* The survivor would catch up through any node that it can reach. */
        for (uint32_t other = 0; other < w->n; other++)
            block(s, s->survivor, other, other != s->survivor);
        pause_ms(s->task, 2500);
    }
    work_insist(s->task, w->work, &s->c, "CREATE TABLE late (k int PRIMARY KEY) WITH (tablets = 3)",
                "42P07");
    s->n_writing++;
    task_spawn(task_core(s->task), TASK_TXN, "late_commit", run_late_commit, s);
    /* In a calm cluster, a follower receives an entry before the leader has committed it. */
    pause_ms(s->task, 100 + draw(s, 100));
    world_say(w, "group %u loses nodes %u and %u", s->group, s->lost[0] + 1, s->lost[1] + 1);
    for (int i = 0; i < 2; i++) {
        w->machines[s->lost[i]].ready = s->is_partition;
        if (!s->is_partition)
            sim_node_crash(w->sim, s->lost[i]);
        for (uint32_t other = 0; s->is_partition && other < w->n; other++)
            block(s, s->lost[i], other, other != s->lost[0] && other != s->lost[1]);
    }
    for (uint32_t other = 0; other < w->n; other++)
        if (other != s->lost[0] && other != s->lost[1])
            block(s, s->survivor, other, false);
    s->is_paused = true;
}

static void bring_back(struct scene *s)
{
    world_say(s->w, "the lost nodes return");
    sim_net_heal(s->w->sim);
    for (int i = 0; i < 2 && !s->is_partition; i++)
        world_start(s->w, s->lost[i]);
}

static void recover(struct scene *s, bool returns_early)
{
    await_answer(s, "SELECT cairn_group_recover(0, '', false) ->> 'changed'", "true");
    run_backup_command(s, (struct backup_job){.allows_partial = true}, backup_create);
    if (sql_run(s->task, &s->c, "SELECT cairn_group_recover(0, '0123456789abcdef', false)") ==
        SQL_DONE)
        cluster_work_fail(s->w->work, "a recovery was confirmed with the wrong ID");
    await_answer(s,
                 "SELECT cairn_group_recover(0, coalesce(cairn_group_recover(0, '', false) ->> "
                 "'plan', ''), false) ->> 'done'",
                 "false");
    pause_ms(s->task, draw(s, 3000));
    if (draw(s, 2))
        world_crash(s->w, s->survivor, 300 * SIM_MS);
    if (returns_early)
        bring_back(s);
    await_answer(s, "SELECT cairn_group_recover(0, '', false) ->> 'text'",
                 "every group has a quorum");
    s->safe_from = s->n_txns;
    s->is_paused = false;
    work_insist(s->task, s->w->work, &s->c, "INSERT INTO late SELECT generate_series(1, 30)",
                "23505");
}

static void remove_lost_nodes(struct scene *s)
{
    char text[200];
    for (int i = 0; i < 2; i++) {
        (void)snprintf(text, sizeof text, "SELECT cairn_node_replace(%u)", s->lost[i] + 1);
        await_answer(s, text, NULL);
    }
    await_settled(s, s->w->n - 2);
}

static void check_rows(struct scene *s, uint32_t machine)
{
    uint8_t counts[TXNS_MAX] = {0};
    sql_close(&s->c);
    if (!work_ask(s->task, s->w->work, &s->c, machine, "SELECT k FROM spread"))
        return;
    for (uint32_t i = 0; i < s->c.n_rows; i++)
        counts[sql_number(&s->c, i) / ROWS_PER_TXN % TXNS_MAX]++;
    for (uint32_t id = 0; id < s->n_txns; id++) {
        bool is_safe = id < s->unsafe_from || id >= s->safe_from;
        bool is_right = counts[id] ? counts[id] == ROWS_PER_TXN : s->fates[id] != FATE_DONE;
        if ((is_safe && !is_right) || (counts[id] && s->fates[id] == FATE_NOT))
            cluster_work_fail(s->w->work, "node %u has %u rows of transaction %u", machine + 1,
                              counts[id], id);
    }
    if (work_ask(s->task, s->w->work, &s->c, machine, "SELECT count(*) FROM late") &&
        sql_number(&s->c, 0) != 30)
        cluster_work_fail(s->w->work, "node %u lacks rows of the new table", machine + 1);
}

static void check_backup(struct scene *s)
{
    run_backup_command(s, (struct backup_job){0}, backup_create);
    run_backup_command(s,
                       (struct backup_job){.scope = RESTORE_BARE_TABLE,
                                           .table = {"public", "small"},
                                           .as = {"public", "copy"}},
                       backup_restore);
    await_answer(s, "SELECT (SELECT count(*) FROM small) = (SELECT count(*) FROM copy)", "t");
    if (!s->survivor_lags)
        await_answer(s, "SELECT (SELECT count(*) FROM small) * 30 = (SELECT count(*) FROM other)",
                     "t");
}

static void run_operator(struct task *task, void *arg)
{
    struct scene *s = arg;
    uint64_t ending = s->w->config->seed / 4 % 3;
    s->task = task;
    await_settled(s, s->w->n);
    if (s->w->result->failed)
        return;
    choose_machines(s);
    await_answer(s,
                 "CREATE TABLE small (k int PRIMARY KEY);"
                 "CREATE TABLE spread (k int PRIMARY KEY) WITH (tablets = 3);"
                 "CREATE TABLE other (k int PRIMARY KEY) WITH (tablets = 3)",
                 NULL);
    await_answer(s, "SELECT cairn_group_recover(0, '', true) ->> 'changed'", "false");
    for (s->n_writing = 0; s->n_writing < WRITERS; s->n_writing++) {
        s->writers[s->n_writing] = (struct writer){s, s->bystanders[s->n_writing]};
        task_spawn(task_core(task), TASK_TXN, "writer", run_writer, &s->writers[s->n_writing]);
    }
    pause_ms(task, 300);
    lose_majority(s);
    recover(s, ending == 0);
    pause_ms(task, 300);
    if (ending == 2 && !s->is_partition)
        remove_lost_nodes(s);
    else if (ending != 0)
        bring_back(s);
    pause_ms(task, 500);
    s->is_stopping = true;
    if (ending != 2 || s->is_partition)
        await_settled(s, s->w->n);
    while (s->n_writing)
        pause_ms(task, 100);
    for (uint32_t i = 0; i < s->w->n; i++)
        if (s->w->machines[i].ready)
            check_rows(s, i);
    check_backup(s);
    sql_done(&s->c);
    s->is_done = true;
}

static bool is_done(struct sim *sim, void *arg)
{
    const struct scene *s = arg;
    return s->is_done || s->w->result->failed;
}

static bool is_audited(struct sim *sim, void *arg)
{
    return ((const struct cluster_audit *)arg)->done;
}

/* Checks that the replicas are equal, and that no transaction has left a lock behind. */
static void audit_nodes(struct world *w)
{
    struct intmap sums = {0};
    for (struct machine *m = w->machines; m < w->machines + w->n && !w->result->failed; m++) {
        struct cluster_audit audit;
        if (!m->ready)
            continue;
        cluster_audit_start(&audit, m->node, &sums);
        if (!sim_run_until(w->sim, is_audited, &audit, 300 * SIM_SECOND))
            cluster_work_fail(w->work, "node %u cannot be audited", m->i + 1);
        else if (audit.fault[0])
            cluster_work_fail(w->work, "node %u: %s", m->i + 1, audit.fault);
    }
}

void recovery_scene_run(struct world *w)
{
    struct scene *s = calloc(1, sizeof *s);
    if (!s)
        abort();
    s->w = w;
    s->survivor_lags = w->config->seed % 2;
    s->is_partition = w->config->seed / 2 % 2;
    s->c.answer_ns = 60 * SIM_SECOND;
    s->c.log = w->config->verbose ? stderr : NULL;
    sim_run_for(w->sim, SIM_SECOND);
    sim_node_start(w->sim, w->n, run_operator, s);
    if (!sim_run_until(w->sim, is_done, s, 300 * SIM_SECOND))
        cluster_work_fail(w->work, "the scenario did not end");
    audit_nodes(w);
    w->result->trace_hash = sim_trace_hash(w->sim);
    w->result->virtual_ms = sim_now(w->sim) / SIM_MS;
    free(s);
}
