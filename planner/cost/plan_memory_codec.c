/* plan_memory_codec.c: encodes plan memory. Fixed-size numbers are little endian.
 *
 *     memory     0 version, 1 database, 5 role, 9 query ID, 17 trial count, 18 sized text,
 *                then the trials
 *     candidate  0 plan ID, 8 guide ID, 16 two unused bytes, 18 step count, 19 steps of 4 bytes,
 *                then times
 *     times      0 count, 1 microseconds as floats of 4 bytes
 *
  * A trial of version 2 has the fields that put_trial writes. Stored pins can have version 1:
 *
 *     trial      0 state, 1 winner, 2 runs left, 6 node, 10 data version, 18 former plan ID,
 *                26 time of the change, 34 saved time, 42 former time, 46 times of the drift,
 *                then the candidates of enum old_candidate
 */
#include "planner/cost/plan_memory_codec.h"

enum { FIRST_VERSION = 1, VERSION = 2 };
enum old_candidate { OLD_PROPOSED, OLD_FORMULAS, OLD_EARLIER, OLD_CANDIDATES };
enum { OLD_STATE_DECIDED = 2, OLD_DRIFT_MAX = 2 };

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

static void put_candidate(struct buf *out, const struct trial_candidate *c)
{
    buf_put_le64(out, c->plan_id);
    buf_put_le64(out, c->guide.id);
    buf_put_le16(out, 0);
    buf_put_u8(out, c->guide.step_count);
    for (uint32_t i = 0; i < c->guide.step_count; i++)
        buf_put_le32(out, c->guide.steps[i]);
    put_times(out, c->us, c->run_count);
}

static void put_trial(struct buf *out, const struct plan_trial *trial)
{
    const uint8_t small[] = {trial->value_count, trial->origin,        trial->winner,
                             trial->is_judged,   trial->failure_count, trial->offered,
                             trial->has_saving,  trial->call_count};
    buf_put(out, small, sizeof small);
    buf_put_le32(out, trial->pause_runs);
    buf_put_le32(out, trial->age_runs);
    buf_put_le32(out, trial->node_id);
    buf_put_le64(out, trial->data_version);
    buf_put_le64(out, trial->former_plan_id);
    buf_put_le64(out, trial->changed_at_us);
    buf_put_le64(out, (uint64_t)trial->saved_us);
    put_time(out, trial->least_us);
    put_time(out, trial->unfinished_us);
    put_time(out, trial->expected_us);
    put_time(out, trial->age_us);
    put_time(out, trial->former_us);

    for (uint32_t kind = 0; kind < CANDIDATE_KINDS; kind++)
        put_candidate(out, &trial->candidates[kind]);
    for (uint32_t i = 0; i < trial->call_count; i++) {
        buf_put_le32(out, trial->calls[i].id);
        for (uint32_t kind = 0; kind < CANDIDATE_KINDS; kind++) {
            buf_put_u8(out, trial->calls[i].times[kind].kind);
            put_time(out, trial->calls[i].times[kind].us);
        }
    }
}

static void put_head(struct buf *out, uint8_t version, const struct plan_memory *memory)
{
    buf_put_u8(out, version);
    buf_put_le32(out, memory->db_oid);
    buf_put_le32(out, memory->role_oid);
    buf_put_le64(out, memory->query_id);
    buf_put_u8(out, memory->trial_count);
    buf_put_sized(out, memory->text, strlen(memory->text));
}

void plan_memory_encode(const struct plan_memory *memory, struct buf *out)
{
    put_head(out, VERSION, memory);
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

static void take_candidate(struct buf_reader *in, struct trial_candidate *c)
{
    c->plan_id = buf_take_le64(in);
    c->guide.id = buf_take_le64(in);
    (void)buf_take_le16(in);
    c->guide.step_count = take_at_most(in, GUIDE_STEPS_MAX);
    for (uint32_t i = 0; i < c->guide.step_count; i++)
        c->guide.steps[i] = buf_take_le32(in);
    c->run_count = take_times(in, c->us, TRIAL_RUNS_MAX);
}

static void take_trial(struct buf_reader *in, struct plan_trial *trial)
{
    trial->value_count = buf_take_u8(in);
    trial->origin = take_at_most(in, FALLBACK_ORIGINS - 1);
    trial->winner = take_at_most(in, CANDIDATE_KINDS - 1);
    trial->is_judged = take_at_most(in, 1);
    trial->failure_count = buf_take_u8(in);
    trial->offered = buf_take_u8(in);
    trial->has_saving = take_at_most(in, 1);
    trial->call_count = take_at_most(in, TRIAL_CALLS_MAX);
    trial->pause_runs = buf_take_le32(in);
    trial->age_runs = buf_take_le32(in);
    trial->node_id = buf_take_le32(in);
    trial->data_version = buf_take_le64(in);
    trial->former_plan_id = buf_take_le64(in);
    trial->changed_at_us = buf_take_le64(in);
    trial->saved_us = (int64_t)buf_take_le64(in);
    in->bad |= trial->saved_us > SAVED_US_MAX || trial->saved_us < -SAVED_US_MAX;
    trial->least_us = take_time(in);
    trial->unfinished_us = take_time(in);
    trial->expected_us = take_time(in);
    trial->age_us = take_time(in);
    trial->former_us = take_time(in);

    for (uint32_t kind = 0; kind < CANDIDATE_KINDS; kind++)
        take_candidate(in, &trial->candidates[kind]);
    for (uint32_t i = 0; i < trial->call_count; i++) {
        trial->calls[i].id = buf_take_le32(in);
        for (uint32_t kind = 0; kind < CANDIDATE_KINDS; kind++) {
            trial->calls[i].times[kind].kind = take_at_most(in, TIME_KINDS - 1);
            trial->calls[i].times[kind].us = take_time(in);
        }
    }
}

/* The winner becomes the fallback. The saving is dropped, and so is the time of a plan that a
 * rescue may have given up, because version 1 stored extrapolations there. */
static void take_old_trial(struct buf_reader *in, struct plan_trial *trial)
{
    bool is_decided = take_at_most(in, OLD_STATE_DECIDED) == OLD_STATE_DECIDED;
    uint8_t winner = take_at_most(in, OLD_CANDIDATES - 1);
    (void)buf_take_le32(in);
    *trial = (struct plan_trial){.winner = CANDIDATE_FIRST, .node_id = buf_take_le32(in)};
    trial->data_version = buf_take_le64(in);
    trial->former_plan_id = buf_take_le64(in);
    trial->changed_at_us = buf_take_le64(in);
    (void)buf_take_le64(in);
    float former_us = take_time(in), drift_us[OLD_DRIFT_MAX];
    take_times(in, drift_us, OLD_DRIFT_MAX);
    struct trial_candidate all[OLD_CANDIDATES] = {0};
    for (uint32_t kind = 0; kind < OLD_CANDIDATES; kind++)
        take_candidate(in, &all[kind]);

    bool is_listed_rescue = !all[OLD_FORMULAS].guide.id;
    trial->former_us = is_listed_rescue ? 0 : former_us;
    trial->candidates[CANDIDATE_FIRST] = all[OLD_FORMULAS];
    if (winner == OLD_FORMULAS)
        return;
    trial->candidates[CANDIDATE_FIRST].run_count = 0;
    trial->candidates[CANDIDATE_FALLBACK] = all[winner];
    trial->winner = CANDIDATE_FALLBACK;
    trial->origin = winner == OLD_EARLIER ? FALLBACK_EARLIER : FALLBACK_PROPOSAL;
    trial->is_judged = is_decided;
}

bool plan_memory_decode(const uint8_t *bytes, size_t size, struct plan_memory *out)
{
    struct buf_reader in = buf_reader_of(bytes, size);
    out->trial_count = 0;
    out->text[0] = 0;
    uint8_t version = buf_take_u8(&in);
    if (version != VERSION && version != FIRST_VERSION)
        return false;
    out->db_oid = buf_take_le32(&in);
    out->role_oid = buf_take_le32(&in);
    out->query_id = buf_take_le64(&in);
    uint8_t count = take_at_most(&in, TRIALS_MAX);
    size_t text_len;
    const uint8_t *text = buf_take_sized(&in, &text_len);
    for (uint32_t i = 0; i < count; i++)
        (version == VERSION ? take_trial : take_old_trial)(&in, &out->trials[i]);
    if (in.bad || buf_reader_left(&in) || !count || text_len >= sizeof out->text)
        return false;
    memcpy(out->text, text, text_len);
    out->text[text_len] = 0;
    out->trial_count = count;
    return true;
}
