/* kv_sim: runs the transaction simulator over seeds; --bugs shows that planted bugs are found. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "storage/txn/entry/txn_fault.h"
#include "tests/sim/kv_sim.h"

static const struct {
    const char *name;
    uint64_t fault;
    bool needs_followers, needs_lazy;
} bugs[] = {
    {"lost-prepare", TXN_FAULT_LOST_PREPARE},
    {"lock-only-left-out", TXN_FAULT_LOCK_ONLY_LEFT_OUT},
    {"forbid-in-memory", TXN_FAULT_FORBID_IN_MEMORY},
    {"stale-lease-read", TXN_FAULT_STALE_LEASE_READ},
    {"publish-late", TXN_FAULT_PUBLISH_LATE},
    {"no-marker", TXN_FAULT_NO_MARKER},
    {"outcome-unchecked", TXN_FAULT_OUTCOME_UNCHECKED},
    {"abort-early", TXN_FAULT_ABORT_EARLY},
    {"locks-unchecked", TXN_FAULT_LOCKS_UNCHECKED},
    {"newer-unchecked", TXN_FAULT_NEWER_UNCHECKED},
    {"no-restart", TXN_FAULT_NO_RESTART},
    {"provisional-snapshot-kept", TXN_FAULT_PROVISIONAL_SNAPSHOT_KEPT},
    {"unasked-groups-certain", TXN_FAULT_UNASKED_GROUPS_CERTAIN},
    {"locked-ahead-unchanged", TXN_FAULT_LOCKED_AHEAD_UNCHANGED},
    {"prepared-dropped", TXN_FAULT_PREPARED_DROPPED},
    {"void-kept", TXN_FAULT_VOID_KEPT},
    {"gateway-unfenced", TXN_FAULT_GATEWAY_UNFENCED},
    {"stale-grant-accepted", TXN_FAULT_STALE_GRANT_ACCEPTED},
    {"kept-dropped", TXN_FAULT_KEPT_DROPPED},
    {"lost-spill", TXN_FAULT_LOST_SPILL},
    {"spill-unseen", TXN_FAULT_SPILL_UNSEEN},
    {"own-delete-unseen", TXN_FAULT_OWN_DELETE_UNSEEN},
    {"held-after-delete", TXN_FAULT_HELD_AFTER_DELETE},
    {"held-after-rollback", TXN_FAULT_HELD_AFTER_ROLLBACK},
    {"key-above-snapshot", TXN_FAULT_KEY_ABOVE_SNAPSHOT},
    {"claim-unseen", TXN_FAULT_CLAIM_UNSEEN},
    {"trail-unread", TXN_FAULT_TRAIL_UNREAD},
    {"adopts-void", TXN_FAULT_ADOPTS_VOID},
    {"gates-in-memory", TXN_FAULT_GATES_IN_MEMORY},
    {"writers-passed", TXN_FAULT_WRITERS_PASSED},
    {"marks-forgiven", TXN_FAULT_MARKS_FORGIVEN},
    {"stamps-unawaited", TXN_FAULT_STAMPS_UNAWAITED},
    {"heir-releases", TXN_FAULT_HEIR_RELEASES},
    {"batch-ignores-conflict", TXN_FAULT_BATCH_IGNORES_CONFLICT},
    {"tentative-writes-kept", TXN_FAULT_TENTATIVE_WRITES_KEPT},
    {"scan-passes-buffer", TXN_FAULT_SCAN_PASSES_BUFFER},
    {"rollback-drops-buffer", TXN_FAULT_ROLLBACK_DROPS_BUFFER},
    {"lost-response-aborts", TXN_FAULT_LOST_RESPONSE_ABORTS},
    {"commit-uncovered", TXN_FAULT_COMMIT_UNCOVERED, false, true},
    {"read-uncovered", TXN_FAULT_READ_UNCOVERED, false, true},
    {"untracked-writers-ignored", TXN_FAULT_UNTRACKED_WRITERS_IGNORED, false, true},
    {"snapshot-unbounded", TXN_FAULT_SNAPSHOT_UNBOUNDED, false, true},
    {"read-index-unapplied", TXN_FAULT_READ_INDEX_UNAPPLIED, true},
    {"closes-above-commits", TXN_FAULT_CLOSES_ABOVE_COMMITS, true},
    {"read-lease-unrevoked", TXN_FAULT_READ_LEASE_UNREVOKED, true},
    {"read-lease-forgotten", TXN_FAULT_READ_LEASE_FORGOTTEN, true},
    {"read-lease-late-grant", TXN_FAULT_READ_LEASE_LATE_GRANT, true},
    {"staleness-unbounded", TXN_FAULT_STALENESS_UNBOUNDED, true},
    {"follower-skips-own-writes", TXN_FAULT_FOLLOWER_SKIPS_OWN_WRITES, true},
};
enum { BUGS = sizeof bugs / sizeof *bugs };

/* In a process of its own: crashed nodes leave their fibers' memory behind. */
static int run_child(const struct kv_sim_config *config, struct kv_sim_result *result)
{
    int pipe_fds[2], status = -1;
    if (pipe(pipe_fds))
        return -1;
    fflush(stdout);
    pid_t pid = fork();
    if (pid == 0) {
        close(pipe_fds[0]);
        kv_sim_run(config, result);
        _exit(write(pipe_fds[1], result, sizeof *result) == sizeof *result ? 0 : 1);
    }
    close(pipe_fds[1]);
    ssize_t got = read(pipe_fds[0], result, sizeof *result);
    close(pipe_fds[0]);
    if (pid < 0 || waitpid(pid, &status, 0) < 0 || got != sizeof *result || status != 0) {
        result->failed = true;
        snprintf(result->what, sizeof result->what, "the run ended with status %d", status);
    }
    return 0;
}

static int run_seeds(struct kv_sim_config *config, uint64_t from, uint64_t to)
{
    struct kv_sim_result total = {0}, result, again;
    int failures = 0;
    for (uint64_t seed = from; seed <= to; seed++) {
        config->seed = seed;
        memset(&result, 0, sizeof result);
        run_child(config, &result);
        if (result.failed) {
            printf("seed %llu: FAILED: %s\n", (unsigned long long)seed, result.what);
            failures++;
        } else if (seed % 100 ==
                   from % 100) { /* one in a hundred twice: the same seed is the same run */
            memset(&again, 0, sizeof again);
            run_child(config, &again);
            if (again.trace_hash != result.trace_hash) {
                printf("seed %llu: FAILED: two runs differ\n", (unsigned long long)seed);
                failures++;
            }
        }
        total.committed += result.committed;
        total.aborted += result.aborted;
        total.unknown += result.unknown;
        total.reads += result.reads;
        total.recovered += result.recovered;
        total.deadlocks += result.deadlocks;
        total.timeouts += result.timeouts;
    }
    printf("%llu runs, %d failed: %llu committed, %llu aborted, %llu unknown, %llu reads, %llu "
           "recoveries, "
           "%llu deadlocks, %llu timeouts\n",
           (unsigned long long)(to - from + 1), failures, (unsigned long long)total.committed,
           (unsigned long long)total.aborted, (unsigned long long)total.unknown,
           (unsigned long long)total.reads, (unsigned long long)total.recovered,
           (unsigned long long)total.deadlocks, (unsigned long long)total.timeouts);
    return failures != 0;
}

/* only NULL: all. */
static int run_bugs(struct kv_sim_config *config, uint64_t seeds, const char *only)
{
    int missed = 0, hunted = 0;
    uint32_t n_nodes = config->n_nodes;
    bool is_calm = config->no_nemesis;
    for (uint32_t i = 0; i < BUGS; i++) {
        struct kv_sim_result result = {0};
        uint64_t seed = 0;
        if (only && strcmp(only, bugs[i].name))
            continue;
        hunted++;
        config->faults = bugs[i].fault;
        config->followers = bugs[i].needs_followers;
        config->lazy = bugs[i].needs_lazy;
        config->n_nodes = config->lazy && !n_nodes ? 5 : n_nodes; /* The clock service needs 4. */
        /* Changes of leader keep the clock service from becoming ready (transactions.md, R15). */
        config->no_nemesis =
            is_calm || bugs[i].fault & (TXN_FAULT_COMMIT_UNCOVERED | TXN_FAULT_READ_UNCOVERED);
        while (!result.failed && seed < seeds) {
            config->seed = ++seed;
            memset(&result, 0, sizeof result);
            run_child(config, &result);
        }
        if (result.failed)
            printf("%-20s found by seed %llu: %s\n", bugs[i].name, (unsigned long long)seed,
                   result.what);
        else
            printf("%-20s NOT FOUND in %llu seeds\n", bugs[i].name, (unsigned long long)seeds);
        missed += !result.failed;
    }
    printf("%d of %d planted bugs found\n", hunted - missed, hunted);
    return missed != 0 || !hunted;
}

int main(int argc, char **argv)
{
    struct kv_sim_config config = {0};
    uint64_t from = 1, to = 20;
    bool plant = false;
    const char *bug = NULL;
    for (int i = 1; i < argc; i++) {
        if (!strcmp(argv[i], "--seeds") && i + 1 < argc) {
            char *end;
            from = to = strtoull(argv[++i], &end, 10);
            if (!strncmp(end, "..", 2))
                to = strtoull(end + 2, NULL, 10);
        } else if (!strcmp(argv[i], "--bugs")) {
            plant = true;
        } else if (!strcmp(argv[i], "--bug") && i + 1 < argc) {
            plant = true;
            bug = argv[++i];
        } else if (!strcmp(argv[i], "--ms") && i + 1 < argc) {
            config.work_ms = (uint32_t)atoi(argv[++i]);
        } else if (!strcmp(argv[i], "--nodes") && i + 1 < argc) {
            config.n_nodes = (uint32_t)atoi(argv[++i]);
        } else if (!strcmp(argv[i], "--journal")) {
            config.journal = true;
        } else if (!strcmp(argv[i], "--followers")) {
            config.followers = true;
        } else if (!strcmp(argv[i], "--lazy")) {
            config.lazy = true;
        } else if (!strcmp(argv[i], "--calm")) {
            config.no_nemesis = true;
        } else if (!strcmp(argv[i], "--verbose")) {
            config.verbose = true;
        } else {
            fprintf(
                stderr,
                "usage: kv_sim [--seeds A..B] [--bugs] [--bug NAME] [--ms N] [--nodes N] [--calm] "
                "[--followers] [--lazy] [--journal] [--verbose]\n");
            return 2;
        }
    }
    return plant ? run_bugs(&config, to, bug) : run_seeds(&config, from, to);
}
