/* Fuzzes the decoder of machine calibrations. Accepted input must give finite cost constants. */
#include <assert.h>
#include <math.h>

#include "base/hash.h"
#include "planner/cost/machine_codec.h"
#include "tests/fuzz/fuzz_main.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct buf bytes = {0};
    struct plan_machine machine;
    buf_put(&bytes, data, size);
    buf_put_le64(&bytes, hash_bytes(data, size, 0));
    if (cost_machine_decode(bytes.data, bytes.len, &machine))
        for (uint32_t i = 0; i < COST_COUNT; i++)
            assert(cost_constant_on(&machine, i) >= 0 && isfinite(cost_constant_on(&machine, i)));
    buf_done(&bytes);
    return 0;
}

void fuzz_draw(struct prng *prng, struct buf *out)
{
    cost_machine_encode(&(struct plan_machine){{0, (float)prng_below(prng, 9), -0.5F}}, out);
    out->len -= 8;
}
