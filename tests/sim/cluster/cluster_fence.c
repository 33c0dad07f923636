/* cluster_fence.c: an advisory lock survives short faults, and never has two holders
 * (transactions.md, L9). The far client holds the lock, and the near one wants it. */
#include <stdio.h>
#include <string.h>

#include "base/config/optimization.h"
#include "storage/tablet/place.h"
#include "tests/sim/cluster/cluster_forward.h"

enum { SMALL_LOG_BYTES = 64 << 10 };

static const char session_lock[] = "SELECT pg_advisory_lock(7)";
static const char transaction_lock[] = "BEGIN; SELECT pg_advisory_xact_lock(7)";

static void expect(struct forward_scene *f, const char *text, const char *answer)
{
    forward_scene_must(f, &f->near, text);
    if (strcmp(sql_cell(&f->near, 0), answer) != 0)
        cluster_work_fail(f->w->work, "%s returned %s", text, sql_cell(&f->near, 0));
}

static void take_lock(struct forward_scene *f, const char *lock)
{
    sql_close(&f->far);
    forward_scene_pause(f, 3 * SIM_SECOND);
    forward_scene_gather(f);
    work_ask(f->task, f->w->work, &f->far, f->origin->i, "DELETE FROM payouts");
    forward_scene_must(f, &f->far, lock);
    forward_scene_pause(f, prng_below(sim_prng(f->w->sim), 2 * SIM_SECOND));
}

static void isolate_holder(struct forward_scene *f, bool is_paused, bool is_isolated)
{
    if (is_paused)
        sim_node_pause(f->w->sim, f->origin->i, is_isolated);
    for (uint32_t other = 0; !is_paused && other < f->w->n; other++) {
        sim_net_block(f->w->sim, other, f->origin->i, is_isolated);
        sim_net_block(f->w->sim, f->origin->i, other, is_isolated);
    }
}

static void expect_held(struct forward_scene *f)
{
    forward_scene_pause(f, 8 * SIM_SECOND);
    expect(f, "SELECT pg_try_advisory_xact_lock(7)", "f");
    forward_scene_must(f, &f->far, "INSERT INTO payouts VALUES (1); COMMIT");
}

static void expect_ended(struct forward_scene *f)
{
    if (sql_await(f->task, &f->far, 'Z', NULL) != SQL_LOST ||
        !strstr(f->far.message, "advisory lock was lost"))
        cluster_work_fail(f->w->work, "the former holder got \"%s\"", f->far.message);
}

static void check_short_fault(struct forward_scene *f, const char *lock, bool is_paused)
{
    take_lock(f, lock);
    isolate_holder(f, is_paused, true);
    forward_scene_pause(f, 3 * SIM_SECOND);
    isolate_holder(f, is_paused, false);
    expect_held(f);
}

static void check_loss(struct forward_scene *f, const char *lock, bool is_paused, bool is_idle)
{
    take_lock(f, lock);
    if (!is_idle)
        forward_scene_send(f, &f->far, "INSERT INTO payouts SELECT 1 FROM pg_sleep(4); COMMIT");
    forward_scene_pause(f, 100 * SIM_MS);
    isolate_holder(f, is_paused, true);
    if (!is_paused && is_idle) {
        expect_ended(f);
        expect(f, "SELECT pg_try_advisory_xact_lock(7)", "f");
    }
    forward_scene_must(f, &f->near, "SET lock_timeout = '8s'; SELECT pg_advisory_xact_lock(7)");
    isolate_holder(f, is_paused, false);
    if (is_paused || !is_idle)
        expect_ended(f);
    expect(f, "SELECT count(*) FROM payouts", "0");
}

/* The request that carries both the INSERT and its COMMIT waits at the leader for a row lock. */
static void check_waiting_commit(struct forward_scene *f)
{
    take_lock(f, session_lock);
    forward_scene_must(f, &f->near, "BEGIN; INSERT INTO payouts VALUES (1)");
    forward_scene_send(f, &f->far, "INSERT INTO payouts VALUES (1)");
    forward_scene_pause(f, 8 * SIM_SECOND);
    forward_scene_must(f, &f->near, "ROLLBACK");
    if (sql_await(f->task, &f->far, 'Z', NULL) != SQL_DONE)
        cluster_work_fail(f->w->work, "a commit that had expired got \"%s\"", f->far.message);
}

static void check_broken_link(struct forward_scene *f)
{
    take_lock(f, session_lock);
    forward_scene_must(f, &f->far, "BEGIN; SELECT pg_advisory_xact_lock(8)");
    sim_net_block(f->w->sim, f->origin->i, f->leader->i, true);
    expect_held(f);
    sim_net_heal(f->w->sim);
}

static void check_failover(struct forward_scene *f, const char *lock)
{
    const struct machine *third = &f->w->machines[(f->origin->i + 1) % f->w->n];
    take_lock(f, lock);
    leaders_move(f->w, PLACE_SYSTEM_GROUP, third, true);
    forward_scene_pause(f, SIM_SECOND);
    sim_node_pause(f->w->sim, third->i, true);
    expect_held(f);
    sim_node_pause(f->w->sim, third->i, false);
}

/* The transaction is too large for its lock log, so only a handover can restore it (G6). */
static void check_large_transaction(struct forward_scene *f, bool is_planned)
{
    const struct machine *third = &f->w->machines[(f->origin->i + 1) % f->w->n];
    char lock[100];
    (void)snprintf(lock, sizeof lock,
                   "BEGIN; SELECT count(pg_advisory_xact_lock(i)) FROM generate_series(1, %d) i",
                   (int)(OPTIMIZATION(lock_log_bytes) / 16));
    take_lock(f, lock);
    if (is_planned) {
        leaders_move(f->w, PLACE_SYSTEM_GROUP, third, true);
        expect_held(f);
        return;
    }
    sim_node_pause(f->w->sim, f->leader->i, true);
    expect_ended(f);
    sim_node_pause(f->w->sim, f->leader->i, false);
}

/* The only node stops leading while its disk stalls, but no other session can get the lock. */
static void check_single_node(struct forward_scene *f)
{
    take_lock(f, session_lock);
    sim_disk_stall(f->w->sim, f->leader->i, 12 * SIM_SECOND);
    (void)sql_run(f->task, &f->near, "SELECT pg_advisory_lock(8)");
    expect_held(f);
}

void forward_check_fence(struct forward_scene *f)
{
    forward_scene_must(f, &f->near, "CREATE TABLE payouts (id int PRIMARY KEY)");
    if (f->w->n == 1) {
        check_single_node(f);
        return;
    }
    if (OPTIMIZATION(lock_log_bytes) <= SMALL_LOG_BYTES)
        check_large_transaction(f, f->w->config->seed % 2);
    for (int i = 0; i < 4 && !f->w->result->failed; i++) {
        const char *lock = i < 2 ? session_lock : transaction_lock;
        check_short_fault(f, lock, i % 2);
        check_loss(f, lock, i % 2, true);
        check_loss(f, lock, i % 2, false);
    }
    check_waiting_commit(f);
    check_broken_link(f);
    check_failover(f, session_lock);
    check_failover(f, transaction_lock);
}
