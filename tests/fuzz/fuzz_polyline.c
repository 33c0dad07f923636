/* fuzz_polyline.c: reads arbitrary bytes as an encoded polyline. */

#include <assert.h>
#include <math.h>

#include "extensions/postgis/line/polyline.h"
#include "tests/fuzz/fuzz_main.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct arena arena;
    struct geom line;
    struct err err;
    arena_init(&arena, NULL);
    if (polyline_read(data, (uint32_t)size, 1e5, &arena, &line, &err)) {
        assert(err.code == ERR_INVALID_TEXT_REPRESENTATION);
    } else {
        assert(line.count <= size / 2 && !line.count == !size);
        for (uint32_t i = 0; i < 2 * line.count; i++)
            assert(isfinite(line.coordinates[i]));
    }
    arena_done(&arena);
    return 0;
}

void fuzz_draw(struct prng *prng, struct buf *out)
{
    for (uint64_t numbers = 2 * prng_below(prng, 8); numbers--;) {
        for (uint64_t groups = prng_below(prng, 13); groups--;)
            buf_put_u8(out, (uint8_t)('_' + prng_below(prng, 32)));
        buf_put_u8(out, (uint8_t)('?' + prng_below(prng, 32)));
    }
}
