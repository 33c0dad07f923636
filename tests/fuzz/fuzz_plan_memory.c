/* Fuzzes the decoder of plan memory. Accepted input must be safe to run trials on. */
#include <assert.h>

#include "planner/cost/plan_memory_codec.h"
#include "tests/fuzz/fuzz_main.h"

static void note(struct plan_memory *memory, uint64_t baseline, float us)
{
    enum candidate_kind kind = plan_memory_next(memory, plan_memory_find(memory, baseline), 0);
    struct plan_guide guide = {.id = baseline + kind - CANDIDATE_FORMULAS, .step_count = 2};
    assert(kind < CANDIDATE_KINDS);
    plan_memory_note(memory, &(struct plan_run){.baseline = baseline,
                                                1u << kind,
                                                &guide,
                                                guide.id,
                                                .weight = 1,
                                                .us = us,
                                                .is_expensive = true,
                                                .is_abandoned = us == 64});
    assert(memory->trial_count <= TRIALS_MAX && memory->trials->drift_count < TRIAL_DRIFT_RUNS);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct plan_memory memory;
    if (plan_memory_decode(data, size, &memory))
        for (uint32_t i = 1; i < 20; i++)
            note(&memory, memory.trials->candidates[CANDIDATE_FORMULAS].guide.id, (float)(i * i));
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
