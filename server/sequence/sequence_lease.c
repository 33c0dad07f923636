/* sequence_lease.c: locks a sequence's row for one session, and runs the background fiber that ends
 * this lease and writes back the sequence's state. */
#include "server/sequence/sequence_lease.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "base/mem.h"
#include "base/runtime/env.h"
#include "base/runtime/task.h"
#include "server/sequence/sequence.h"

/* The longest time allowed for writing a leased sequence's state back to its row. It must cover the
 * election of a new leader. The session waits at most this long, and that wait cannot be
 * canceled. */
#define WRITE_BACK_NS_MAX UINT64_C(10000000000)

static bool is_same(struct kv_counter_state a, struct kv_counter_state b)
{
    return a.last == b.last && a.is_called == b.is_called;
}

int sequence_lease_open(struct task *task, const struct row_update *row,
                        struct sequence_lease **out, struct err *err)
{
    struct sequence_lease *loan = mem_zalloc(1, sizeof *loan);
    struct datum columns[2];
    bool found = false;
    assert(!row->within && row->n_key == 2);
    memcpy(loan->key, row->key, sizeof loan->key);
    loan->update = *row;
    loan->update.key = loan->key;
    /* The transaction that locks the sequence's row is not tied to the client, because it continues
     * while the session waits. */
    loan->update.options.client = NULL;
    int rc = sequence_row_begin(task, &loan->update, columns, &found, err);
    if (!rc && !found)
        row_update_cancel(task, &loan->update);
    if (rc || !found) {
        free(loan);
        *out = NULL;
        return rc;
    }
    loan->state = loan->found = sequence_state_of(columns);
    *out = loan;
    return 0;
}

static bool write_back(struct task *task, struct sequence_lease *loan)
{
    struct row_update *u = &loan->update;
    struct datum columns[2];
    struct err ignored;
    u->options.deadline_ns = env_mono_ns(task->env) + WRITE_BACK_NS_MAX;
    u->options.lock_timeout_ns = SEQUENCE_LEASE_WAIT_NS;
    kv_txn_set_deadline(u->txn, u->options.deadline_ns, u->options.lock_timeout_ns);
    for (;;) {
        bool again, found;
        sequence_state_put(loan->state, columns);
        if (row_update_end(task, u, columns, &again, &ignored))
            return false;
        if (!again)
            return true;
        if (env_mono_ns(task->env) > u->options.deadline_ns ||
            sequence_row_begin(task, u, columns, &found, &ignored))
            return false;
        if (!found || !is_same(sequence_state_of(columns), loan->found)) {
            row_update_cancel(task, u);
            return false;
        }
    }
}

static void run_keeper(struct task *task, void *arg)
{
    struct sequence_lease *loan = arg;
    while (!loan->is_over && task_park(task, loan->until) == PARK_WOKEN)
        continue;
    loan->is_over = true;
    loan->is_kept = write_back(task, loan);
}

void sequence_lease_start(struct task *task, struct sequence_lease *loan, uint64_t duration_ns)
{
    loan->until = env_mono_ns(task->env) + duration_ns;
    loan->keeper =
        task_spawn_joinable(task_core(task), TASK_TXN, "sequence loan", run_keeper, loan);
}

bool sequence_lease_end(struct task *task, struct sequence_lease *loan)
{
    if (!loan->is_over) {
        loan->is_over = true;
        task_wake(loan->keeper);
    }
    task_join(task, loan->keeper);
    bool is_kept = loan->is_kept;
    free(loan);
    return is_kept;
}
