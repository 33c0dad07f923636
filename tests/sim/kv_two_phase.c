/* kv_two_phase.c: prepares simulated transactions and finishes them. */
#include "tests/sim/kv_two_phase.h"

#include "base/arena.h"
#include "base/runtime/env.h"
#include "storage/kv_prepared.h"

#define MS UINT64_C(1000000)

/* Commits or rolls back every prepared transaction. Returns 0 if all that it found are finished. */
static int end_all(struct task *task, struct kv *kv, const struct kv_schema *names, struct err *err)
{
    struct kv_txn_options options = {.deadline_ns = env_mono_ns(task->env) + 3000 * MS};
    struct kv_prepared_xact *all = NULL;
    struct arena arena;
    uint32_t n = 0;
    bool found;
    arena_init(&arena, NULL);
    int code = kv_prepared_xact_list(task, kv, names, &arena, &all, &n, err);
    for (uint32_t i = 0; i < n && !code; i++) {
        struct kv_finish how = {.commits = *view_data(&all[i].note)};
        code = kv_finish_prepared(task, kv, &options, &all[i], &how, &found, err);
    }
    arena_done(&arena);
    return code;
}

int kv_two_phase(struct task *task, struct kv *kv, struct kv_txn *txn,
                 const struct kv_schema *names, struct prng *prng, struct err *err)
{
    if (!txn)
        return end_all(task, kv, names, err);
    struct kv_txn_id name = kv_txn_id_of(txn);
    uint8_t commits = prng_chance(prng, 0.8);
    int code = kv_prepare_transaction(task, txn, names, view_of(&name, sizeof name),
                                      view_of(&commits, 1), err);
    /* A transaction so large that its rows have spilled to disk cannot be prepared, which counts as
     * a retryable failure. */
    if (code)
        return code == ERR_FEATURE_NOT_SUPPORTED ? ERR_SERIALIZATION_FAILURE : code;
    if (task_sleep(task, prng_below(prng, 100 * MS), err) || end_all(task, kv, names, err))
        return commits ? ERR_STATEMENT_COMPLETION_UNKNOWN : ERR_SERIALIZATION_FAILURE;
    return commits ? 0 : ERR_SERIALIZATION_FAILURE;
}
