/* plan_memory_codec.c: encodes plan memory. Fixed-size numbers are little endian.
 *
 *     memory     0 version (1), 1 database, 5 role, 9 query ID, 17 trial count, 18 sized text,
 *                then the trials
 *     trial      0 state, 1 winner, 2 runs left, 6 node, 10 data version, 18 former plan ID,
 *                26 time of the change, 34 saved time, 42 former time, 46 times of the drift,
 *                then three candidates
 *     candidate  0 plan ID, 8 guide ID, 16 excluded, 17 failures, 18 step count,
 *                19 steps of 4 bytes, then times
 *     times      0 count, 1 microseconds as floats of 4 bytes
 */
#include "planner/cost/plan_memory_codec.h"

enum { VERSION = 1 };

#define TIME_US_MAX 1e13f
#define SAVED_US_MAX (INT64_MAX / 2)

static void put_time(struct buf *out, float us)
{
    uint32_t bits;
    memcpy(&bits, &us, sizeof bits);
    buf_put_le32(out, bits);
}

static void put_times(struct buf *out, const float *us, uint8_t count)
{
    buf_put_u8(out, count);
    for (uint32_t i = 0; i < count; i++)
        put_time(out, us[i]);
}

static void put_trial(struct buf *out, const struct plan_trial *trial)
{
    buf_put_u8(out, trial->state);
    buf_put_u8(out, trial->winner);
    buf_put_le32(out, trial->runs_left);
    buf_put_le32(out, trial->node_id);
    buf_put_le64(out, trial->data_version);
    buf_put_le64(out, trial->former_plan_id);
    buf_put_le64(out, trial->changed_at_us);
    buf_put_le64(out, (uint64_t)trial->saved_us);
    put_time(out, trial->former_us);
    put_times(out, trial->drift_us, trial->drift_count);
    for (uint32_t kind = 0; kind < CANDIDATE_KINDS; kind++) {
        const struct trial_candidate *c = &trial->candidates[kind];
        buf_put_le64(out, c->plan_id);
        buf_put_le64(out, c->guide.id);
        buf_put_u8(out, c->is_excluded);
        buf_put_u8(out, c->failure_count);
        buf_put_u8(out, c->guide.step_count);
        for (uint32_t i = 0; i < c->guide.step_count; i++)
            buf_put_le32(out, c->guide.steps[i]);
        put_times(out, c->us, c->run_count);
    }
}

void plan_memory_encode(const struct plan_memory *memory, struct buf *out)
{
    buf_put_u8(out, VERSION);
    buf_put_le32(out, memory->db_oid);
    buf_put_le32(out, memory->role_oid);
    buf_put_le64(out, memory->query_id);
    buf_put_u8(out, memory->trial_count);
    buf_put_sized(out, memory->text, strlen(memory->text));
    for (uint32_t i = 0; i < memory->trial_count; i++)
        put_trial(out, &memory->trials[i]);
}

static uint8_t take_at_most(struct buf_reader *in, uint8_t max)
{
    uint8_t value = buf_take_u8(in);
    in->bad |= value > max;
    return in->bad ? 0 : value;
}

static float take_time(struct buf_reader *in)
{
    uint32_t bits = buf_take_le32(in);
    float us;
    memcpy(&us, &bits, sizeof us);
    in->bad |= !(us >= 0 && us <= TIME_US_MAX);
    return us;
}

static uint8_t take_times(struct buf_reader *in, float *us, uint8_t count_max)
{
    uint8_t count = take_at_most(in, count_max);
    for (uint32_t i = 0; i < count; i++)
        us[i] = take_time(in);
    return count;
}

static void take_trial(struct buf_reader *in, struct plan_trial *trial)
{
    trial->state = take_at_most(in, TRIAL_STATES - 1);
    trial->winner = take_at_most(in, CANDIDATE_KINDS - 1);
    trial->runs_left = buf_take_le32(in);
    trial->node_id = buf_take_le32(in);
    trial->data_version = buf_take_le64(in);
    trial->former_plan_id = buf_take_le64(in);
    trial->changed_at_us = buf_take_le64(in);
    trial->saved_us = (int64_t)buf_take_le64(in);
    in->bad |= trial->saved_us > SAVED_US_MAX || trial->saved_us < -SAVED_US_MAX;
    trial->former_us = take_time(in);
    trial->drift_count = take_times(in, trial->drift_us, TRIAL_DRIFT_RUNS - 1);
    for (uint32_t kind = 0; kind < CANDIDATE_KINDS; kind++) {
        struct trial_candidate *c = &trial->candidates[kind];
        c->plan_id = buf_take_le64(in);
        c->guide.id = buf_take_le64(in);
        c->is_excluded = take_at_most(in, 1);
        c->failure_count = buf_take_u8(in);
        c->guide.step_count = take_at_most(in, GUIDE_STEPS_MAX);
        for (uint32_t i = 0; i < c->guide.step_count; i++)
            c->guide.steps[i] = buf_take_le32(in);
        c->run_count = take_times(in, c->us, TRIAL_RUNS_MAX);
    }
}

bool plan_memory_decode(const uint8_t *bytes, size_t size, struct plan_memory *out)
{
    struct buf_reader in = buf_reader_of(bytes, size);
    out->trial_count = 0;
    out->text[0] = 0;
    if (buf_take_u8(&in) != VERSION)
        return false;
    out->db_oid = buf_take_le32(&in);
    out->role_oid = buf_take_le32(&in);
    out->query_id = buf_take_le64(&in);
    uint8_t count = take_at_most(&in, TRIALS_MAX);
    size_t text_len;
    const uint8_t *text = buf_take_sized(&in, &text_len);
    for (uint32_t i = 0; i < count; i++)
        take_trial(&in, &out->trials[i]);
    if (in.bad || buf_reader_left(&in) || !count || text_len >= sizeof out->text)
        return false;
    memcpy(out->text, text, text_len);
    out->text[text_len] = 0;
    out->trial_count = count;
    return true;
}
