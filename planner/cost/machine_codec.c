/* machine_codec.c: encodes and decodes a calibration. The numbers are byte offsets.
 *
 *      0  u8   version = 1
 *      1  f32  for each resource
 *     13  u64  hash of all preceding bytes
 */
#include "planner/cost/machine_codec.h"

#include <math.h>
#include <string.h>

#include "base/hash.h"

enum { FORMAT = 1 };

static void put_float(struct buf *out, float x)
{
    uint32_t bits;
    memcpy(&bits, &x, sizeof bits);
    buf_put_le32(out, bits);
}

static bool read_float(const uint8_t *at, float *out)
{
    uint32_t bits = load_le32(at);
    memcpy(out, &bits, sizeof bits);
    return isfinite(*out);
}

void cost_machine_encode(const struct plan_machine *machine, struct buf *out)
{
    size_t start = out->len;
    buf_put_u8(out, FORMAT);
    for (int i = 0; i < PLAN_RESOURCES; i++)
        put_float(out, machine->slower[i]);
    buf_put_le64(out, hash_bytes(out->data + start, out->len - start, 0));
}

bool cost_machine_decode(const uint8_t *data, size_t len, struct plan_machine *out)
{
    enum { BYTES = 1 + 4 * PLAN_RESOURCES };
    struct plan_machine machine;
    if (len != BYTES + 8 || data[0] != FORMAT ||
        load_le64(data + BYTES) != hash_bytes(data, BYTES, 0))
        return false;
    for (size_t i = 0; i < PLAN_RESOURCES; i++)
        if (!read_float(data + 1 + 4 * i, &machine.slower[i]) ||
            1 + machine.slower[i] > MACHINE_FACTOR_MAX ||
            (1 + machine.slower[i]) * MACHINE_FACTOR_MAX < 1)
            return false;
    *out = machine;
    return true;
}
