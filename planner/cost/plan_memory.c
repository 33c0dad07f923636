/* plan_memory.c: the rules that choose between a statement's first plan and its fallback. */
#include "planner/cost/plan_memory.h"

#include <math.h>
#include <string.h>

enum {
    SHORT_RUNS = 2,    /* A statement whose calls are all short is timed this often. */
    VALUES_MIN = 5,    /* A plan that was slow for this many values is taken to be slow for all. */
    HARMLESS_US = 500, /* A call may lose this much time without a comparison. */
    PAUSE_DOUBLINGS_MAX = 13,
    PROVEN_FAILURE_DOUBLINGS = 5,
    REPEAT_RUNS_MIN = 64,
    REPEAT_TIME_FACTOR = 50, /* Repeated comparisons lose about one part in this many. */
    PLANNING_US = 2000,      /* About what the search for a fallback may take. */
    LOST_TRIALS_MIN = 4,
    COLD_FACTOR_MAX = 4, /* Reads from disk explain at most this factor of the CPU time. */
};

#define SLOWER 1.2f
#define CLEARLY_SLOWER 1.5f

static float fastest_us(const struct trial_candidate *c)
{
    float us = INFINITY;
    for (uint32_t i = 0; i < c->run_count; i++)
        us = fminf(us, c->us[i]);
    return us;
}

static float slowest_us(const struct trial_candidate *c)
{
    float us = 0;
    for (uint32_t i = 0; i < c->run_count; i++)
        us = fmaxf(us, c->us[i]);
    return us;
}

/* This is the mean without the slowest run. A median would hide a plan that is very slow for two
 * values in five. */
float plan_trial_us(const struct plan_trial *trial, enum candidate_kind kind)
{
    const struct trial_candidate *c = &trial->candidates[kind];
    double sum = 0;
    for (uint32_t i = 0; i < c->run_count; i++)
        sum += (double)c->us[i];
    return (float)(c->run_count > 1 ? (sum - (double)slowest_us(c)) / (c->run_count - 1) : sum);
}

float plan_trial_longest_us(const struct plan_trial *trial)
{
    return fmaxf(slowest_us(&trial->candidates[CANDIDATE_FIRST]), trial->unfinished_us);
}

bool plan_trial_is_learned(const struct plan_trial *trial)
{
    return trial->origin == FALLBACK_RESCUE || trial->origin == FALLBACK_PROPOSAL;
}

static bool has_fallback(const struct plan_trial *trial)
{
    return trial && trial->candidates[CANDIDATE_FALLBACK].guide.id;
}

/* Returns the time that the fallback may take for new values. */
static float find_fallback_us(const struct plan_trial *trial)
{
    const struct trial_candidate *fallback = &trial->candidates[CANDIDATE_FALLBACK];
    return fallback->run_count ? slowest_us(fallback) : trial->expected_us;
}

/* Returns the position of a call, or the number of calls if it is not known. */
static uint32_t locate_call(const struct plan_trial *trial, uint32_t id)
{
    uint32_t at = 0;
    while (at < trial->call_count && trial->calls[at].id != id)
        at++;
    return at;
}

static struct known_call find_call(const struct plan_trial *trial, uint32_t id)
{
    uint32_t at = locate_call(trial, id);
    return at < trial->call_count ? trial->calls[at] : (struct known_call){.id = id};
}

/* Returns the better plan for a call's values, or CANDIDATE_KINDS if its times leave that open. */
static enum candidate_kind compare_times(const struct known_call *call)
{
    struct run_time first = call->times[CANDIDATE_FIRST], other = call->times[CANDIDATE_FALLBACK];
    if (first.kind == TIME_EXACT && other.kind == TIME_EXACT)
        return other.us < first.us ? CANDIDATE_FALLBACK : CANDIDATE_FIRST;
    if (first.kind == TIME_EXACT && other.kind == TIME_AT_LEAST && SLOWER * other.us >= first.us)
        return CANDIDATE_FIRST;

    bool has_first_stopped = first.kind == TIME_AT_LEAST || first.kind == TIME_FAILED;
    if (has_first_stopped && other.kind == TIME_EXACT && CLEARLY_SLOWER * first.us >= other.us)
        return CANDIDATE_FALLBACK;
    return CANDIDATE_KINDS;
}

float plan_trial_reported_us(const struct plan_trial *trial, enum candidate_kind kind)
{
    float typical_us = plan_trial_us(trial, kind);
    if (!trial->is_judged)
        return typical_us;

    for (const struct known_call *c = trial->calls; c < trial->calls + trial->call_count; c++) {
        bool has_both_times = c->times[CANDIDATE_FIRST].kind == TIME_EXACT &&
                              c->times[CANDIDATE_FALLBACK].kind == TIME_EXACT;
        if (has_both_times && compare_times(c) == trial->winner)
            return c->times[kind].us;
    }
    return typical_us < plan_trial_us(trial, trial->winner) ? 0 : typical_us;
}

/* ---- before a call ---- */

/* Returns whether the fallback is usually faster, and never much slower than the first plan. */
static bool suits_all_values(const struct plan_trial *trial, const struct plan_call *call)
{
    float us = find_fallback_us(trial);
    float usual_us = fmaxf(plan_trial_us(trial, CANDIDATE_FIRST), trial->unfinished_us);
    float least_us = trial->least_us > 0 ? trial->least_us : trial->unfinished_us;
    if (us >= usual_us)
        return false;

    /* Without a restart, a call cannot test the first plan cheaply, so earlier calls must do. */
    if (!call->may_restart && !call->stops_early && trial->value_count >= VALUES_MIN)
        return us <= least_us + HARMLESS_US;

    bool is_safe_to_try = call->may_restart || trial->candidates[CANDIDATE_FALLBACK].run_count;
    float best_us = fminf(call->predicted_us, least_us);
    return is_safe_to_try && us <= CLEARLY_SLOWER * best_us + HARMLESS_US;
}

static enum candidate_kind choose_start(const struct plan_trial *trial,
                                        const struct plan_call *call,
                                        const struct known_call *known)
{
    struct run_time first = known->times[CANDIDATE_FIRST], other = known->times[CANDIDATE_FALLBACK];
    enum candidate_kind better = compare_times(known);
    if (better != CANDIDATE_KINDS)
        return better;

    /* The fallback is tried for values for which the first plan is known to be slow. A call that
     * cannot restart has no limit, so it must reckon with the fallback's longest recent time. */
    const struct trial_candidate *fallback = &trial->candidates[CANDIDATE_FALLBACK];
    float hoped_us =
        call->may_restart && fallback->run_count ? fastest_us(fallback) : find_fallback_us(trial);
    bool may_warm_up =
        other.kind == TIME_COLD && (call->may_restart || other.us < COLD_FACTOR_MAX * first.us);
    bool is_promising = may_warm_up || SLOWER * fmaxf(hoped_us, other.us) < first.us;
    if (first.kind > TIME_COLD && is_promising)
        return CANDIDATE_FALLBACK;
    return first.kind != TIME_EXACT && suits_all_values(trial, call) ? CANDIDATE_FALLBACK
                                                                     : CANDIDATE_FIRST;
}

static float limit_first(const struct plan_trial *trial, const struct known_call *known)
{
    struct run_time first = known->times[CANDIDATE_FIRST], other = known->times[CANDIDATE_FALLBACK];
    float us = other.kind == TIME_EXACT ? other.us : fmaxf(other.us, find_fallback_us(trial));
    if (first.kind == TIME_EXACT)
        return fmaxf(us, 2 * first.us);

    /* A restart takes twice the fallback's time, so a plan that needs less than that may finish. */
    float longest_us = slowest_us(&trial->candidates[CANDIDATE_FIRST]);
    return longest_us < 2 * us ? fmaxf(us, CLEARLY_SLOWER * longest_us) : us;
}

static float limit_fallback(const struct plan_trial *trial, const struct known_call *known)
{
    struct run_time first = known->times[CANDIDATE_FIRST], other = known->times[CANDIDATE_FALLBACK];
    if (first.kind == TIME_EXACT)
        return other.kind == TIME_EXACT ? CLEARLY_SLOWER * first.us : first.us;

    /* A short time of the first plan belongs to values that suit it, and so limits nothing. */
    float longest_us = slowest_us(&trial->candidates[CANDIDATE_FIRST]);
    return longest_us > SLOWER * fmaxf(other.us, find_fallback_us(trial)) ? longest_us : 0;
}

struct plan_choice plan_trial_choose(const struct plan_trial *trial, const struct plan_call *call)
{
    if (!has_fallback(trial))
        return (struct plan_choice){CANDIDATE_FIRST};

    struct known_call known = find_call(trial, call->id);
    bool has_failed = known.times[CANDIDATE_FALLBACK].kind == TIME_FAILED;
    if (trial->pause_runs || has_failed)
        return (struct plan_choice){CANDIDATE_FIRST, {[CANDIDATE_FIRST] = INFINITY}};

    return (struct plan_choice){choose_start(trial, call, &known),
                                {[CANDIDATE_FIRST] = limit_first(trial, &known),
                                 [CANDIDATE_FALLBACK] = limit_fallback(trial, &known)}};
}

bool plan_trial_expects_fallback(const struct plan_trial *trial, uint32_t call_id)
{
    if (!has_fallback(trial) || trial->pause_runs)
        return false;

    struct known_call known = find_call(trial, call_id);
    if (known.times[CANDIDATE_FIRST].kind == TIME_EXACT)
        return compare_times(&known) == CANDIDATE_FALLBACK;

    bool was_lucky = trial->least_us > 0 && trial->least_us < find_fallback_us(trial);
    return known.times[CANDIDATE_FALLBACK].kind == TIME_EXACT ||
           (trial->winner == CANDIDATE_FALLBACK && !was_lucky);
}

bool plan_trial_wants_times(const struct plan_trial *trial)
{
    return !trial || has_fallback(trial) || trial->call_count ||
           trial->candidates[CANDIDATE_FIRST].run_count < SHORT_RUNS;
}

/* ---- records ---- */

struct plan_trial *plan_memory_find(struct plan_memory *memory, uint64_t baseline)
{
    for (uint32_t i = 0; i < memory->trial_count; i++)
        if (memory->trials[i].candidates[CANDIDATE_FIRST].guide.id == baseline)
            return &memory->trials[i];
    return NULL;
}

/* Puts a copy of `trial` first. It replaces the record `old`, or the oldest one if that is NULL. */
static struct plan_trial *put_first(struct plan_memory *memory, struct plan_trial trial,
                                    const struct plan_trial *old)
{
    memory->trial_count += !old && memory->trial_count < TRIALS_MAX;
    size_t moved_count = old ? (size_t)(old - memory->trials) : memory->trial_count - 1u;
    memmove(memory->trials + 1, memory->trials, moved_count * sizeof trial);
    memory->trials[0] = trial;
    return memory->trials;
}

static struct plan_trial *use_trial(struct plan_memory *memory, uint64_t baseline, uint64_t now_us)
{
    const struct plan_trial *old = plan_memory_find(memory, baseline), *former = memory->trials;
    if (old)
        return put_first(memory, *old, old);

    struct plan_trial trial = {.winner = CANDIDATE_FIRST, .changed_at_us = now_us};
    trial.candidates[CANDIDATE_FIRST].guide.id = baseline;
    if (memory->trial_count) {
        trial.former_plan_id = former->candidates[former->winner].plan_id;
        trial.former_us = plan_trial_us(former, former->winner);
    }
    return put_first(memory, trial, NULL);
}

/* ---- finding a fallback ---- */

const struct plan_trial *plan_memory_find_earlier(const struct plan_memory *memory,
                                                  const struct plan_trial *trial)
{
    if (!trial || has_fallback(trial) || !trial->call_count ||
        trial->offered >> FALLBACK_EARLIER & 1)
        return NULL;

    const struct trial_candidate *first = &trial->candidates[CANDIDATE_FIRST];
    float us = first->run_count ? fastest_us(first) : trial->unfinished_us;
    for (const struct plan_trial *t = memory->trials; t < memory->trials + memory->trial_count;
         t++) {
        const struct trial_candidate *c = &t->candidates[t->winner];
        bool is_other = t != trial && c->guide.id && c->plan_id != first->plan_id;
        if (is_other && c->run_count && CLEARLY_SLOWER * plan_trial_us(t, t->winner) < us)
            return t;
    }
    return NULL;
}

static bool has_fallback_lost(const struct plan_trial *trial)
{
    return trial->is_judged && trial->winner == CANDIDATE_FIRST;
}

bool plan_trial_wants_proposal(const struct plan_trial *trial, float turn_us)
{
    return (!has_fallback(trial) || has_fallback_lost(trial)) &&
           !(trial->offered >> FALLBACK_PROPOSAL & 1) && trial->call_count &&
           plan_trial_longest_us(trial) > 0 && trial->age_us >= turn_us;
}

bool plan_trial_wants_formulas(const struct plan_trial *trial, float turn_us)
{
    if (!trial)
        return false;

    /* A rescue has won for some values, so it stays even if it has lost for the latest ones. */
    bool has_room =
        !has_fallback(trial) || (trial->origin == FALLBACK_PROPOSAL && has_fallback_lost(trial));
    return has_room && !(trial->offered >> FALLBACK_FORMULAS & 1) && trial->call_count &&
           trial->candidates[CANDIDATE_FIRST].run_count && trial->age_us >= turn_us;
}

void plan_trial_drop_fallback(struct plan_trial *trial)
{
    trial->candidates[CANDIDATE_FALLBACK] = (struct trial_candidate){0};
    for (uint32_t i = 0; i < trial->call_count; i++)
        trial->calls[i].times[CANDIDATE_FALLBACK] = (struct run_time){0};
    trial->winner = CANDIDATE_FIRST;
    trial->is_judged = false;
    trial->failure_count = 0;
    trial->pause_runs = 0;
}

struct plan_trial *plan_memory_offer(struct plan_memory *memory, uint64_t baseline,
                                     const struct plan_offer *offer, uint64_t now_us)
{
    struct plan_trial *trial = use_trial(memory, baseline, now_us);
    struct trial_candidate *fallback = &trial->candidates[CANDIDATE_FALLBACK];
    trial->offered |= (uint8_t)(1u << offer->origin);
    if (!offer->guide || offer->guide->id == fallback->guide.id)
        return trial;

    plan_trial_drop_fallback(trial);
    *fallback = (struct trial_candidate){*offer->guide, offer->plan_id};
    trial->origin = (uint8_t)offer->origin;
    trial->changed_at_us = now_us;
    if (offer->origin == FALLBACK_RESCUE)
        trial->winner = CANDIDATE_FALLBACK;

    /* An offered plan gets a run even if its prediction is too high. */
    float longest_us = plan_trial_longest_us(trial);
    trial->expected_us = fminf(offer->expected_us,
                               longest_us > 0 ? longest_us / CLEARLY_SLOWER : offer->expected_us);
    return trial;
}

/* ---- after a call ---- */

static bool has_finished(struct run_time time)
{
    return time.kind == TIME_EXACT || time.kind == TIME_COLD;
}

static void keep_time(struct trial_candidate *c, float us)
{
    if (c->run_count == TRIAL_RUNS_MAX)
        memmove(c->us, c->us + 1, --c->run_count * sizeof *c->us);
    c->us[c->run_count++] = us;
}

/* Forgets the comparisons, so that both plans and the model get another chance. */
static void start_over(struct plan_trial *trial)
{
    struct trial_candidate *fallback = &trial->candidates[CANDIDATE_FALLBACK];
    if (fallback->run_count) {
        fallback->us[0] = fastest_us(fallback);
        fallback->run_count = 1;
    } else if (!trial->failure_count) {
        plan_trial_drop_fallback(trial);
    }
    trial->call_count = trial->offered = 0;
    trial->value_count -= trial->value_count == VALUES_MIN;
    trial->age_runs = 0;
    trial->age_us = 0;
}

static void grow_older(struct plan_trial *trial, const struct plan_run *run)
{
    float loss_us = fmaxf(plan_trial_longest_us(trial), find_fallback_us(trial)) + PLANNING_US;
    bool is_due =
        trial->age_runs >= REPEAT_RUNS_MIN && trial->age_us >= REPEAT_TIME_FACTOR * loss_us;
    bool has_new_data = run->node_id == trial->node_id && run->data_version != trial->data_version;
    if (is_due || has_new_data)
        start_over(trial);
    if (has_new_data) {
        trial->least_us = trial->unfinished_us = 0;
        trial->value_count = 0;
    }

    trial->node_id = run->node_id;
    trial->data_version = run->data_version;
    trial->age_runs++;
    trial->age_us += run->total_us;
}

/* Returns the call's entry, which is the first one afterwards. */
static struct known_call *use_call(struct plan_trial *trial, uint32_t id)
{
    struct known_call call = find_call(trial, id);
    uint32_t at = locate_call(trial, id);
    trial->call_count += at == trial->call_count && at < TRIAL_CALLS_MAX;
    memmove(trial->calls + 1, trial->calls, (at - (at == TRIAL_CALLS_MAX)) * sizeof call);
    trial->calls[0] = call;
    return trial->calls;
}

static void update_time(struct run_time *known, struct run_time seen)
{
    bool is_first_run = known->kind == TIME_UNKNOWN;
    bool adds_nothing = seen.kind == TIME_AT_LEAST && known->kind != TIME_COLD &&
                        seen.us <= (known->kind == TIME_EXACT ? SLOWER : 1) * known->us;
    if (seen.kind == TIME_UNKNOWN || adds_nothing)
        return;
    *known = seen;
    if (seen.kind == TIME_COLD && !is_first_run)
        known->kind = TIME_EXACT;
}

/* One run that takes far longer than the last may have been disturbed by other load. It counts as
 * a cold run, so the fallback stays until a second run has finished or proved slow. */
static void update_fallback_time(struct run_time *times, struct run_time seen)
{
    struct run_time *known = &times[CANDIDATE_FALLBACK];
    bool is_outlier = known->kind == TIME_EXACT && seen.kind >= TIME_AT_LEAST &&
                      seen.us > COLD_FACTOR_MAX * known->us;
    bool proves_nothing = known->kind == TIME_COLD && seen.kind == TIME_AT_LEAST &&
                          SLOWER * seen.us < times[CANDIDATE_FIRST].us;
    if (is_outlier)
        *known = (struct run_time){TIME_COLD, seen.us};
    else if (!proves_nothing)
        update_time(known, seen);
}

static void note_first(struct plan_trial *trial, const struct plan_attempt *attempt)
{
    struct trial_candidate *first = &trial->candidates[CANDIDATE_FIRST];
    struct run_time time = attempt->time;
    bool has_run = first->plan_id != 0;
    if (attempt->guide.id == first->guide.id) /* The ID is the key of the record. */
        first->guide = attempt->guide;
    first->plan_id = attempt->plan_id;
    trial->pause_runs -= trial->pause_runs > 0;
    if (time.kind == TIME_FAILED) /* The errors do not depend on the plan. */
        trial->pause_runs = trial->failure_count = 0;

    if (!has_finished(time)) {
        trial->unfinished_us = fmaxf(trial->unfinished_us, time.us);
    } else if (time.kind == TIME_EXACT || has_run) {
        keep_time(first, time.us);
        trial->least_us = trial->least_us > 0 ? fminf(trial->least_us, time.us) : time.us;
    }
}

static void pause_fallback(struct plan_trial *trial, uint32_t doublings)
{
    uint32_t count = trial->failure_count + doublings;
    trial->failure_count = (uint8_t)(count < PAUSE_DOUBLINGS_MAX ? count : PAUSE_DOUBLINGS_MAX);
    trial->pause_runs = 1u << (trial->failure_count - 1);
}

static void note_fallback(struct plan_trial *trial, const struct plan_attempt *attempt)
{
    struct trial_candidate *fallback = &trial->candidates[CANDIDATE_FALLBACK];
    struct run_time time = attempt->time;
    fallback->plan_id = attempt->plan_id;
    if (has_finished(time) || time.us > find_fallback_us(trial))
        keep_time(fallback, time.us);

    /* The same values may never come again, so repeated errors must have an effect without them. */
    if (time.kind == TIME_FAILED)
        pause_fallback(trial, 1);
    else if (has_finished(time))
        trial->failure_count = 0;
}

/* Updates what is known about the call's values. Returns the better plan, as compare_times does. */
static enum candidate_kind note_call(struct plan_trial *trial, const struct plan_run *run)
{
    struct run_time first = run->attempts[CANDIDATE_FIRST].time;
    struct run_time other = run->attempts[CANDIDATE_FALLBACK].time;
    struct run_time *times = use_call(trial, run->call_id)->times;
    bool is_new_value = first.kind && !times[CANDIDATE_FIRST].kind && run->is_expensive;
    trial->value_count += is_new_value && trial->value_count < VALUES_MIN;
    update_time(&times[CANDIDATE_FIRST], first);
    update_fallback_time(times, other);

    if (other.kind && times[CANDIDATE_FIRST].kind == TIME_EXACT &&
        (has_finished(first) || has_finished(other))) {
        trial->saved_us += (int64_t)(times[CANDIDATE_FIRST].us - run->total_us);
        trial->has_saving = true;
    }

    /* An error counts against the fallback if the first plan succeeds with the same values. */
    if (times[CANDIDATE_FALLBACK].kind == TIME_FAILED && first.kind && !other.kind) {
        times[CANDIDATE_FALLBACK] = (struct run_time){0};
        if (has_finished(first))
            pause_fallback(trial, PROVEN_FAILURE_DOUBLINGS);
    }
    return compare_times(trial->calls);
}

/* If no values repeat, the typical times decide what is reported. They choose no plan. */
static enum candidate_kind compare_typical(const struct plan_trial *trial)
{
    float first_us = plan_trial_us(trial, CANDIDATE_FIRST);
    bool has_times = first_us > 0 && trial->candidates[CANDIDATE_FALLBACK].run_count;
    if (trial->is_judged || !has_times || trial->age_runs < 2 * TRIAL_RUNS_MAX)
        return CANDIDATE_KINDS;
    return plan_trial_us(trial, CANDIDATE_FALLBACK) < first_us ? CANDIDATE_FALLBACK
                                                               : CANDIDATE_FIRST;
}

/* Returns whether a call was short, and has only confirmed that the first plan can be. */
static bool is_uneventful(const struct plan_trial *trial, const struct plan_run *run)
{
    const struct plan_attempt *first = &run->attempts[CANDIDATE_FIRST];
    if (run->is_expensive || run->attempts[CANDIDATE_FALLBACK].time.kind || trial->pause_runs)
        return false;
    bool is_record = has_finished(first->time) && SLOWER * first->time.us < trial->least_us;
    return !is_record && trial->least_us > 0 &&
           trial->candidates[CANDIDATE_FIRST].run_count >= SHORT_RUNS &&
           locate_call(trial, run->call_id) == trial->call_count;
}

/* The plan of the formulas stays only if it clearly wins its first comparison. It would otherwise
 * take the place of the first plan's budget, and of a better fallback. */
static bool has_formulas_lost(const struct plan_trial *trial, enum candidate_kind better)
{
    const struct run_time *times = trial->calls->times;
    bool is_clear = SLOWER * times[CANDIDATE_FALLBACK].us < times[CANDIDATE_FIRST].us;
    return trial->origin == FALLBACK_FORMULAS && !trial->is_judged &&
           (better == CANDIDATE_FIRST || !is_clear);
}

enum memory_change plan_memory_note(struct plan_memory *memory, const struct plan_run *run)
{
    const struct plan_attempt *first = &run->attempts[CANDIDATE_FIRST];
    const struct plan_attempt *other = &run->attempts[CANDIDATE_FALLBACK];
    struct plan_trial *trial = use_trial(memory, run->baseline, run->now_us);
    if (is_uneventful(trial, run))
        return MEMORY_UNCHANGED;

    grow_older(trial, run);
    if (run->is_rescue && other->time.kind) {
        struct plan_offer offer = {FALLBACK_RESCUE, &other->guide, other->plan_id, other->time.us};
        trial = plan_memory_offer(memory, run->baseline, &offer, run->now_us);
    }

    /* Another session may have replaced the fallback during the call. */
    if (other->time.kind && other->guide.id != trial->candidates[CANDIDATE_FALLBACK].guide.id)
        return MEMORY_CHANGED;
    if (first->time.kind)
        note_first(trial, first);
    if (other->time.kind)
        note_fallback(trial, other);

    bool is_known = locate_call(trial, run->call_id) < trial->call_count;
    if (!run->is_expensive && !other->time.kind && !is_known)
        return MEMORY_CHANGED;
    enum candidate_kind better = note_call(trial, run);
    if (better == CANDIDATE_KINDS)
        better = compare_typical(trial);
    if (better == CANDIDATE_KINDS || !has_fallback(trial))
        return MEMORY_CHANGED;

    if (has_formulas_lost(trial, better)) {
        plan_trial_drop_fallback(trial);
        return MEMORY_CHANGED;
    }

    bool was_judged = trial->is_judged;
    if (better != trial->winner)
        trial->changed_at_us = run->now_us;
    trial->winner = (uint8_t)better;
    trial->is_judged = true;
    return was_judged ? MEMORY_CHANGED : MEMORY_DECIDED;
}

void plan_memory_list_rescue(struct plan_memory *rescues, const struct plan_attempt *given_up,
                             const struct plan_attempt *finished, uint64_t now_us)
{
    struct plan_trial rescue = {.winner = CANDIDATE_FALLBACK,
                                .former_plan_id = given_up->plan_id,
                                .former_us = given_up->time.us,
                                .changed_at_us = now_us};
    rescue.candidates[CANDIDATE_FALLBACK] =
        (struct trial_candidate){finished->guide, finished->plan_id, 1, {finished->time.us}};
    put_first(rescues, rescue, NULL);
}

bool plan_trials_reject_model(uint32_t won_count, uint32_t lost_count)
{
    return lost_count >= LOST_TRIALS_MIN && lost_count > won_count;
}
