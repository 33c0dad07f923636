/* Fuzzes the decoder of plan memory. Accepted input must be safe to run trials on. */
#include <assert.h>

#include "planner/cost/plan_memory_codec.h"
#include "tests/fuzz/fuzz_main.h"

static void note(struct plan_memory *memory, uint64_t baseline, float us)
{
    const struct plan_trial *trial = plan_memory_find(memory, baseline);
    struct plan_call call = {(uint32_t)us % 24, .predicted_us = 10, .may_restart = baseline % 2};
    enum candidate_kind kind = plan_trial_choose(trial, &call).kind;
    assert(kind < CANDIDATE_KINDS);

    struct plan_run run = {baseline, call.id, .total_us = us, .is_rescue = us == 64,
                           .is_expensive = true};
    kind = run.is_rescue ? CANDIDATE_FALLBACK : kind;
    uint64_t id = baseline + kind - CANDIDATE_FIRST;
    struct run_time time = {(uint8_t)(1 + (uint32_t)us % (TIME_KINDS - 1)), us};
    run.attempts[kind] = (struct plan_attempt){{.id = id, .step_count = 2}, id, time};
    plan_memory_note(memory, &run);
    assert(memory->trial_count <= TRIALS_MAX && memory->trials->call_count <= TRIAL_CALLS_MAX);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct plan_memory memory;
    if (plan_memory_decode(data, size, &memory))
        for (uint32_t i = 1; i < 20; i++)
            note(&memory, memory.trials->candidates[CANDIDATE_FIRST].guide.id, (float)(i * i));
    return 0;
}

void fuzz_draw(struct prng *prng, struct buf *out)
{
    struct plan_memory memory = {.text = "SELECT $1"};
    uint64_t baselines = 1 + prng_below(prng, TRIALS_MAX + 2);
    for (uint64_t runs = prng_below(prng, 40); runs; runs--)
        note(&memory, 1 + prng_below(prng, baselines), (float)(1u << prng_below(prng, 12)));
    plan_memory_encode(&memory, out);
}
