/* model_codec.c: serialization of cost models and machine calibrations.
 *
 * A cost model has this format. The numbers are byte offsets.
 *
 *      0  u8   version = 1
 *      1  u64  hash of the feature names and the cost constants
 *      9  u32  number of trees
 *     13  u32  number of examples
 *     17  f32  minimum and maximum of each input
 *         for each tree:
 *             u8 number of splits
 *             for each split: f32 threshold, u8 input, u8 left, u8 right
 *             for each leaf: f32 value
 *         u64  hash of all preceding bytes
 *
 * A machine calibration has this format:
 *
 *      0  u8   version = 1
 *      1  f32  for each resource
 *     13  u64  hash of all preceding bytes
 */
#include <math.h>
#include <string.h>

#include "base/hash.h"
#include "planner/cost/model.h"

enum { FORMAT = 1, HEAD_BYTES = 17 + 8 * MODEL_INPUTS, SPLIT_BYTES = 7 };

static uint64_t hash_inputs(void)
{
    uint64_t hash = 0;
    for (uint32_t i = 0; i < COST_FEATURE_COUNT; i++) {
        const char *name = cost_feature_name((enum cost_feature)i);
        hash = hash_bytes(name, strlen(name), hash);
    }
    for (const struct cost_constant *c = cost_constants; c < cost_constants + COST_COUNT; c++)
        hash = hash_combine(hash_bytes(c->name, strlen(c->name), hash), (uint64_t)(c->us * 1e9));
    return hash;
}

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

void cost_model_encode(const struct cost_model *m, struct buf *out)
{
    size_t start = out->len;
    buf_put_u8(out, FORMAT);
    buf_put_le64(out, hash_inputs());
    buf_put_le32(out, m->n_trees);
    buf_put_le32(out, m->n_examples);
    for (uint32_t i = 0; i < MODEL_INPUTS; i++) {
        put_float(out, m->low[i]);
        put_float(out, m->high[i]);
    }
    for (const struct forest_tree *t = m->trees; t < m->trees + m->n_trees; t++) {
        buf_put_u8(out, (uint8_t)t->n_splits);
        for (const struct forest_split *s = t->splits; s < t->splits + t->n_splits; s++) {
            put_float(out, s->threshold);
            buf_put_u8(out, s->input);
            buf_put(out, s->next, sizeof s->next);
        }
        for (uint32_t i = 0; i <= t->n_splits; i++)
            put_float(out, t->leaves[i]);
    }
    buf_put_le64(out, hash_bytes(out->data + start, out->len - start, 0));
}

static bool is_valid_child(const struct forest_tree *t, uint32_t from, uint8_t to)
{
    return to >= FOREST_LEAF ? to - FOREST_LEAF <= t->n_splits : to > from && to < t->n_splits;
}

/* Decodes one tree from the `left` bytes at `at`. Returns the number of bytes read, or 0 if the
 * data is malformed. */
static size_t read_tree(const uint8_t *at, size_t left, struct forest_tree *t)
{
    t->n_splits = left ? *at++ : 0;
    size_t size = 1 + (size_t)t->n_splits * (SPLIT_BYTES + 4) + 4;
    if (t->n_splits >= FOREST_LEAVES_MAX || left < size)
        return 0;
    for (uint32_t i = 0; i < t->n_splits; i++, at += SPLIT_BYTES) {
        struct forest_split *s = &t->splits[i];
        *s = (struct forest_split){.input = at[4], .next = {at[5], at[6]}};
        if (!read_float(at, &s->threshold) || s->input >= MODEL_INPUTS ||
            !is_valid_child(t, i, at[5]) || !is_valid_child(t, i, at[6]))
            return 0;
    }
    for (size_t i = 0; i <= t->n_splits; i++)
        if (!read_float(at + 4 * i, &t->leaves[i]))
            return 0;
    return size;
}

bool cost_model_decode(const uint8_t *data, size_t len, struct cost_model *out)
{
    if (len < HEAD_BYTES + 8 || data[0] != FORMAT || load_le64(data + 1) != hash_inputs() ||
        load_le64(data + len - 8) != hash_bytes(data, len - 8, 0) ||
        load_le32(data + 9) > MODEL_TREES_MAX)
        return false;
    memset(out, 0, sizeof *out);
    out->n_trees = load_le32(data + 9);
    out->n_examples = load_le32(data + 13);
    for (size_t i = 0; i < MODEL_INPUTS; i++)
        if (!read_float(data + 17 + 8 * i, &out->low[i]) ||
            !read_float(data + 21 + 8 * i, &out->high[i]))
            return false;
    size_t at = HEAD_BYTES;
    for (uint32_t i = 0; i < out->n_trees; i++) {
        size_t size = read_tree(data + at, len - 8 - at, &out->trees[i]);
        if (!size)
            return false;
        at += size;
    }
    return at == len - 8;
}

bool cost_model_shipped(struct cost_model *out)
{
    static const uint8_t bytes[] = {
#include "planner/cost/default_model.def"
    };
    return cost_model_decode(bytes, sizeof bytes, out);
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
