/* Fuzzes the decoders of cost models and machine profiles. Accepted input must predict a finite
 * time, and a model must encode to the same bytes. */
#include <assert.h>
#include <math.h>
#include <string.h>

#include "base/hash.h"
#include "planner/cost/model.h"
#include "tests/fuzz/fuzz_main.h"

static struct cost_model model;

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct buf bytes = {0}, again = {0};
    buf_put(&bytes, data, size);
    buf_put_le64(&bytes, hash_bytes(data, size, 0));
    if (cost_model_decode(bytes.data, bytes.len, &model)) {
        struct cost_example e = {.amounts = {100, 100, 1e6F}};
        double us = cost_model_predict(&model, &e, NULL);
        assert(us > 0 && isfinite(us));
        cost_model_encode(&model, &again);
        assert(again.len == bytes.len && memcmp(again.data, bytes.data, bytes.len) == 0);
    }
    struct plan_machine machine;
    if (cost_machine_decode(bytes.data, bytes.len, &machine))
        for (uint32_t i = 0; i < COST_COUNT; i++)
            assert(cost_constant_on(&machine, i) >= 0 && isfinite(cost_constant_on(&machine, i)));
    buf_done(&bytes);
    buf_done(&again);
    return 0;
}

void fuzz_draw(struct prng *prng, struct buf *out)
{
    model.n_trees = (uint32_t)prng_below(prng, 12);
    for (struct forest_tree *t = model.trees; t < model.trees + model.n_trees; t++) {
        *t = (struct forest_tree){.n_splits = (uint32_t)prng_below(prng, FOREST_LEAVES_MAX)};
        for (uint32_t i = 0; i < t->n_splits; i++)
            t->splits[i] = (struct forest_split){
                .input = (uint8_t)prng_below(prng, MODEL_INPUTS),
                .next = {(uint8_t)(i + 1 < t->n_splits ? i + 1 : FOREST_LEAF + i + 1),
                         (uint8_t)(FOREST_LEAF + i)}};
    }
    if (prng_below(prng, 4))
        cost_model_encode(&model, out);
    else
        cost_machine_encode(&(struct plan_machine){{0, (float)prng_below(prng, 9), -0.5F}}, out);
    out->len -= 8;
}
