/* plan_memory.c: the rules that start, schedule and decide plan trials. */
#include "planner/cost/plan_memory.h"

#include <math.h>
#include <string.h>

enum {
    LEAD_RUNS = 2, /* The first execution may read cold data, so one time proves nothing. */
    CLEAR_RUNS = 3,
    REPEAT_RUNS_MIN = 64,
    REPEAT_RUNS_AFTER_FAILURE = 10000,
    FAILURES_MAX = 100,
    WINNER_FAILURES_MAX = 2,
    REPEAT_RUNS_MAX = 1000000,
    REPEAT_TIME_FACTOR = 50, /* Repeated trials lose at most one part in this many of the time. */
    PLANNING_US = 2000,      /* About what the additional planning of a trial may take. */
    LOST_TRIALS_MIN = 4,
};

#define MARGIN 1.05f
#define SLOWER 1.2f
#define MUCH_SLOWER 3.0f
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
 * constants in five. */
float plan_trial_us(const struct plan_trial *trial, enum candidate_kind kind)
{
    const struct trial_candidate *c = &trial->candidates[kind];
    double sum = 0;
    for (uint32_t i = 0; i < c->run_count; i++)
        sum += (double)c->us[i];
    return (float)(c->run_count > 1 ? (sum - (double)slowest_us(c)) / (c->run_count - 1) : sum);
}

static bool is_competing(const struct plan_trial *trial, enum candidate_kind kind)
{
    const struct trial_candidate *c = &trial->candidates[kind];
    return !c->is_excluded && (kind != CANDIDATE_EARLIER || c->guide.id);
}

static uint32_t count_attempts(const struct trial_candidate *c)
{
    return (uint32_t)c->run_count + c->failure_count;
}

static bool has_failed_loser(const struct plan_trial *trial)
{
    for (enum candidate_kind kind = 0; kind < CANDIDATE_KINDS; kind++)
        if (trial->candidates[kind].is_excluded && trial->candidates[kind].failure_count)
            return true;
    return false;
}

static bool has_open_trial(const struct plan_memory *memory)
{
    for (uint32_t i = 0; i < memory->trial_count; i++)
        if (memory->trials[i].state == TRIAL_OPEN)
            return true;
    return false;
}

/* A new baseline starts with the model, unless the statement keeps getting new ones in vain. */
static enum candidate_kind choose_first(const struct plan_memory *memory)
{
    for (uint32_t i = 0; i < memory->trial_count; i++)
        if (memory->trials[i].winner == CANDIDATE_PROPOSED)
            return CANDIDATE_PROPOSED;
    return memory->trial_count == TRIALS_MAX ? CANDIDATE_FORMULAS : CANDIDATE_PROPOSED;
}

bool plan_trial_awaits_turn(const struct plan_trial *trial)
{
    return trial && trial->state == TRIAL_WAITING && trial->winner == CANDIDATE_FORMULAS &&
           trial->age >= LEAD_RUNS && trial->candidates[CANDIDATE_FORMULAS].run_count >= LEAD_RUNS;
}

enum candidate_kind plan_memory_next(const struct plan_memory *memory,
                                     const struct plan_trial *trial, float turn_us)
{
    if (!trial)
        return choose_first(memory);
    const struct trial_candidate *all = trial->candidates;
    enum candidate_kind next = trial->winner;
    if (plan_trial_awaits_turn(trial) &&
        (float)trial->age * plan_trial_us(trial, next) >= turn_us && !has_open_trial(memory))
        return CANDIDATE_PROPOSED;
    if (trial->state != TRIAL_OPEN || trial->drift_count || count_attempts(&all[next]) < LEAD_RUNS)
        return next;
    for (enum candidate_kind kind = 0; kind < CANDIDATE_KINDS; kind++)
        if (is_competing(trial, kind) &&
            (!is_competing(trial, next) || count_attempts(&all[kind]) < count_attempts(&all[next])))
            next = kind;
    return next;
}

static enum candidate_kind find_fallback(const struct plan_trial *trial, enum candidate_kind kind)
{
    return kind == trial->winner ? CANDIDATE_FORMULAS : trial->winner;
}

float plan_trial_limit_us(const struct plan_trial *trial, enum candidate_kind kind)
{
    enum candidate_kind fallback = find_fallback(trial, kind);
    const struct trial_candidate *known = &trial->candidates[fallback];
    if (kind == fallback || known->failure_count || known->run_count < LEAD_RUNS)
        return 0;
    return kind == trial->winner ? CLEARLY_SLOWER * slowest_us(known)
                                 : SLOWER * plan_trial_us(trial, fallback);
}

bool plan_trial_wants_times(const struct plan_trial *trial)
{
    return !trial || trial->state != TRIAL_WAITING || trial->age >= LEAD_RUNS ||
           trial->candidates[trial->winner].failure_count ||
           trial->candidates[trial->winner].run_count < LEAD_RUNS;
}

/* Forgets all times. The model is asked once more, after the winner has been timed again. */
static void start_over(struct plan_trial *trial)
{
    trial->state = TRIAL_WAITING;
    trial->age = TRIAL_AGE_MAX - LEAD_RUNS;
    trial->drift_count = 0;
    for (enum candidate_kind kind = 0; kind < CANDIDATE_KINDS; kind++) {
        trial->candidates[kind].run_count = 0;
        trial->candidates[kind].failure_count = 0;
        trial->candidates[kind].is_excluded = false;
    }
    if (trial->winner != CANDIDATE_EARLIER)
        trial->candidates[CANDIDATE_EARLIER] = (struct trial_candidate){0};
}

void plan_trial_exclude_earlier(struct plan_trial *trial)
{
    if (trial->winner == CANDIDATE_EARLIER) {
        trial->winner = CANDIDATE_FORMULAS;
        start_over(trial);
    }
    trial->candidates[CANDIDATE_EARLIER].is_excluded = true;
}

/* ---- open trials ---- */

/* Adds the most recent plan that was clearly faster than the current one is. */
static void nominate_earlier(struct plan_memory *memory)
{
    struct plan_trial *trial = memory->trials;
    struct trial_candidate *all = trial->candidates, *current = &all[trial->winner];
    if (count_attempts(current) < LEAD_RUNS)
        return;
    float us = current->failure_count ? INFINITY : fastest_us(current);
    for (uint32_t i = 1; i < memory->trial_count && !all[CANDIDATE_EARLIER].guide.id; i++) {
        const struct plan_trial *other = &memory->trials[i];
        const struct trial_candidate *c = &other->candidates[other->winner];
        if (c->run_count && c->plan_id != current->plan_id &&
            CLEARLY_SLOWER * plan_trial_us(other, other->winner) < us)
            all[CANDIDATE_EARLIER].guide = c->guide;
    }
}

/* The formulas' plan is the reference, so it takes a larger factor to drop it after one run. */
static bool has_clearly_lost(const struct plan_trial *trial, enum candidate_kind kind,
                             const struct trial_candidate *to)
{
    const struct trial_candidate *c = &trial->candidates[kind];
    if (!to->run_count || to->failure_count)
        return false;
    if (c->failure_count >= (kind == trial->winner ? WINNER_FAILURES_MAX : 1))
        return true;
    if (!c->run_count || to->run_count < LEAD_RUNS)
        return false;
    float factor = c->run_count >= CLEAR_RUNS && to->run_count >= CLEAR_RUNS ? SLOWER : MUCH_SLOWER;
    if (kind == CANDIDATE_FORMULAS && c->run_count == 1)
        factor *= 2;
    return fastest_us(c) > factor * slowest_us(to);
}

static bool exclude_losers_and_check_end(struct plan_trial *trial)
{
    struct trial_candidate *all = trial->candidates;
    uint32_t competing = 0, finished = 0;
    for (enum candidate_kind kind = 0; kind < CANDIDATE_KINDS; kind++) {
        for (enum candidate_kind other = 0; other < CANDIDATE_KINDS; other++)
            if (is_competing(trial, other) && has_clearly_lost(trial, kind, &all[other]))
                all[kind].is_excluded = true;
        competing += is_competing(trial, kind);
        finished += is_competing(trial, kind) && all[kind].run_count == TRIAL_RUNS_MAX;
    }
    return competing <= 1 || finished == competing;
}

/* Returns the square of the standard error of plan_trial_us. */
static float find_variance(const struct plan_trial *trial, enum candidate_kind kind)
{
    const struct trial_candidate *c = &trial->candidates[kind];
    float mean_us = plan_trial_us(trial, kind), sum = 0;
    for (uint32_t i = 0; i < c->run_count; i++)
        if (c->us[i] < slowest_us(c))
            sum += (c->us[i] - mean_us) * (c->us[i] - mean_us);
    return c->run_count > 2 ? sum / (float)((c->run_count - 1) * (c->run_count - 2)) : 0;
}

/* Executions have different constants, so a moderate lead must exceed two standard errors. */
static bool has_lead(const struct plan_trial *trial, enum candidate_kind kind,
                     enum candidate_kind over)
{
    float us = plan_trial_us(trial, kind), other_us = plan_trial_us(trial, over);
    float noise_us = 2 * sqrtf(find_variance(trial, kind) + find_variance(trial, over));
    return MARGIN * us < other_us && other_us - us > fminf(noise_us, us / 2);
}

static void decide(struct plan_trial *trial, uint64_t now_us)
{
    struct trial_candidate *all = trial->candidates;
    /* A trial can end before every plan has had its turns. */
    if (is_competing(trial, trial->winner))
        for (enum candidate_kind kind = 0; kind < CANDIDATE_KINDS; kind++)
            all[kind].is_excluded |= kind != trial->winner && all[kind].run_count < LEAD_RUNS;
    enum candidate_kind winner = CANDIDATE_PROPOSED;
    for (enum candidate_kind kind = CANDIDATE_FORMULAS; kind < CANDIDATE_KINDS; kind++) {
        bool is_faster = all[kind].plan_id != all[winner].plan_id && has_lead(trial, kind, winner);
        if (is_competing(trial, kind) && (is_faster || !is_competing(trial, winner)))
            winner = kind;
    }
    float best_us = fmaxf(plan_trial_us(trial, winner), 1), lost_us = PLANNING_US;
    for (enum candidate_kind kind = 0; kind < CANDIDATE_KINDS; kind++) {
        float us = plan_trial_us(trial, kind), runs = all[kind].run_count;
        /* A plan that lost in one run was probably abandoned, so all of its time was lost. */
        lost_us += all[kind].run_count == 1 ? us : runs * fmaxf(us - best_us, 0);
        if (all[CANDIDATE_FORMULAS].run_count &&
            all[kind].plan_id != all[CANDIDATE_FORMULAS].plan_id)
            trial->saved_us += (int64_t)(runs * (plan_trial_us(trial, CANDIDATE_FORMULAS) - us));
    }
    trial->runs_left =
        (uint32_t)fminf(REPEAT_RUNS_MIN + REPEAT_TIME_FACTOR * lost_us / best_us, REPEAT_RUNS_MAX);
    if (has_failed_loser(trial))
        trial->runs_left += REPEAT_RUNS_AFTER_FAILURE;
    if (winner != trial->winner)
        trial->changed_at_us = now_us;
    trial->winner = (uint8_t)winner;
    trial->state = TRIAL_DECIDED;
    trial->drift_count = 0;
}

static void keep_time(struct trial_candidate *c, float us)
{
    if (c->run_count == TRIAL_RUNS_MAX)
        memmove(c->us, c->us + 1, --c->run_count * sizeof *c->us);
    c->us[c->run_count++] = us;
}

/* A canceled run counts as much slower than it was, because a timeout hides the true difference. */
static void add_time(struct plan_trial *trial, const struct plan_run *run)
{
    for (enum candidate_kind kind = 0; kind < CANDIDATE_KINDS; kind++) {
        struct trial_candidate *c = &trial->candidates[kind];
        if (!(run->kinds >> kind & 1))
            continue;
        /* The formulas' plan stands in for the model if that has nothing better to propose. */
        bool stands_in = kind == CANDIDATE_PROPOSED && run->kinds >> CANDIDATE_FORMULAS & 1;
        if (stands_in && !count_attempts(c) && kind != trial->winner) {
            c->is_excluded = trial->state == TRIAL_OPEN;
            continue;
        }
        c->failure_count = run->is_failed ? (uint8_t)(c->failure_count + 1) : 0;
        bool has_time = !run->is_failed || (run->is_canceled && trial->state == TRIAL_OPEN);
        if (has_time)
            keep_time(c, run->is_canceled ? 2 * MUCH_SLOWER * run->us : run->us);
        if (!stands_in) {
            c->guide = *run->guide;
            c->plan_id = run->plan_id;
        }
    }
    trial->node_id = run->node_id;
    trial->data_version = run->data_version;
}

/* ---- decided trials ---- */

static enum memory_change watch_winner(struct plan_trial *trial, const struct plan_run *run)
{
    struct trial_candidate *winner = &trial->candidates[trial->winner];
    float usual_us = plan_trial_us(trial, trial->winner);
    float formulas_us = plan_trial_us(trial, CANDIDATE_FORMULAS);
    float limit_us = fmaxf(usual_us, fminf(formulas_us, MUCH_SLOWER * usual_us));
    /* The formulas' plan cannot fall behind the reference, so it may vary as much as it has. */
    if (winner->plan_id == trial->candidates[CANDIDATE_FORMULAS].plan_id)
        limit_us = slowest_us(winner);
    else if (formulas_us > 0)
        trial->saved_us += (int64_t)((float)run->weight * (formulas_us - usual_us));
    bool has_new_data = run->node_id == trial->node_id && run->data_version != trial->data_version;
    /* Another trial would probably make an execution fail, so it needs a stronger reason. */
    bool is_risky = has_failed_loser(trial);
    if (is_risky)
        limit_us = MUCH_SLOWER * slowest_us(winner);
    if (run->weight >= trial->runs_left || (has_new_data && !is_risky)) {
        start_over(trial);
        add_time(trial, run);
        return MEMORY_CHANGED;
    }
    trial->runs_left -= run->weight;
    bool was_drifting = trial->drift_count || winner->failure_count;
    winner->failure_count = 0;
    if (run->us <= SLOWER * limit_us && (is_risky || MUCH_SLOWER * run->us >= fastest_us(winner))) {
        trial->drift_count = 0;
        return was_drifting || run->weight ? MEMORY_CHANGED : MEMORY_UNCHANGED;
    }
    trial->drift_us[trial->drift_count++] = run->us;
    if (trial->drift_count == TRIAL_DRIFT_RUNS) {
        start_over(trial);
        memcpy(winner->us, trial->drift_us, sizeof trial->drift_us);
        winner->run_count = TRIAL_DRIFT_RUNS;
        trial->age = TRIAL_AGE_MAX;
    }
    return MEMORY_CHANGED;
}

static enum memory_change note_failed_winner(struct plan_trial *trial, const struct plan_run *run)
{
    struct trial_candidate *winner = &trial->candidates[trial->winner];
    add_time(trial, run);
    if (winner->failure_count >= WINNER_FAILURES_MAX) {
        start_over(trial);
        winner->failure_count = WINNER_FAILURES_MAX;
    }
    return MEMORY_CHANGED;
}

/* ---- statements ---- */

struct plan_trial *plan_memory_find(struct plan_memory *memory, uint64_t baseline)
{
    for (uint32_t i = 0; i < memory->trial_count; i++)
        if (memory->trials[i].candidates[CANDIDATE_FORMULAS].guide.id == baseline)
            return &memory->trials[i];
    return NULL;
}

static struct plan_trial *add_trial(struct plan_memory *memory, const struct plan_run *run)
{
    struct plan_trial trial = {.changed_at_us = run->now_us};
    trial.winner = run->kinds >> CANDIDATE_FORMULAS & 1 ? CANDIDATE_FORMULAS : CANDIDATE_PROPOSED;
    trial.candidates[CANDIDATE_FORMULAS].guide.id = run->baseline;
    const struct plan_trial *former = &memory->trials[0];
    if (memory->trial_count) {
        trial.former_plan_id = former->candidates[former->winner].plan_id;
        trial.former_us = plan_trial_us(former, former->winner);
    }
    memory->trial_count += memory->trial_count < TRIALS_MAX;
    memory->trials[memory->trial_count - 1] = trial;
    return &memory->trials[memory->trial_count - 1];
}

static struct plan_trial *move_to_front(struct plan_memory *memory, const struct plan_trial *trial)
{
    struct plan_trial moved = *trial;
    memmove(memory->trials + 1, memory->trials, (size_t)(trial - memory->trials) * sizeof moved);
    memory->trials[0] = moved;
    return &memory->trials[0];
}

/* Ends an open trial whose baseline does not come again, or at once if `is_displaced`. Returns
 * whether there was one. */
static bool age_other_trials(struct plan_memory *memory, bool is_displaced, uint64_t now_us)
{
    bool was_open = false;
    for (struct plan_trial *t = memory->trials + 1; t < memory->trials + memory->trial_count; t++) {
        was_open |= t->state == TRIAL_OPEN;
        if (t->state == TRIAL_OPEN && (is_displaced || ++t->age >= TRIAL_AGE_MAX))
            decide(t, now_us);
    }
    return was_open;
}

static void open_trial(struct plan_memory *memory, uint64_t now_us)
{
    age_other_trials(memory, true, now_us);
    memory->trials->state = TRIAL_OPEN;
    memory->trials->age = 0;
}

/* The known plan runs next, with the same constants. judge_abandoned then compares the two. */
static enum memory_change note_abandoned(struct plan_memory *memory, const struct plan_run *run)
{
    struct plan_trial *trial = memory->trials;
    if (trial->state != TRIAL_OPEN)
        open_trial(memory, run->now_us);
    add_time(trial, run);
    trial->winner = (uint8_t)find_fallback(trial, (enum candidate_kind)__builtin_ctz(run->kinds));
    trial->candidates[trial->winner].is_excluded = false;
    trial->drift_count = 1;
    trial->drift_us[0] = run->us;
    return MEMORY_CHANGED;
}

/* If the known plan has overrun the limit too, the constants were expensive, which is a tie. */
static void judge_abandoned(struct plan_trial *trial, const struct plan_run *run)
{
    for (enum candidate_kind kind = 0; kind < CANDIDATE_KINDS; kind++) {
        struct trial_candidate *c = &trial->candidates[kind];
        if (kind == trial->winner || !c->run_count || c->us[c->run_count - 1] != trial->drift_us[0])
            continue;
        c->is_excluded = !run->is_failed && run->us <= SLOWER * trial->drift_us[0];
        c->us[c->run_count - 1] = fmaxf(run->us, trial->drift_us[0]);
    }
    trial->drift_count = 0;
}

static enum memory_change note_open(struct plan_memory *memory, const struct plan_run *run)
{
    struct plan_trial *trial = memory->trials;
    if (trial->drift_count && run->kinds >> trial->winner & 1)
        judge_abandoned(trial, run);
    add_time(trial, run);
    if (trial->candidates[trial->winner].failure_count >= FAILURES_MAX) { /* All plans fail. */
        start_over(trial);
        return MEMORY_CHANGED;
    }
    nominate_earlier(memory);
    trial->age += !run->is_failed;
    if (!exclude_losers_and_check_end(trial) && trial->age < TRIAL_AGE_MAX)
        return MEMORY_CHANGED;
    decide(trial, run->now_us);
    return MEMORY_DECIDED;
}

static enum memory_change note_waiting(struct plan_memory *memory, const struct plan_run *run)
{
    struct plan_trial *trial = memory->trials;
    if (!(run->kinds >> trial->winner & 1)) {
        open_trial(memory, run->now_us);
        return note_open(memory, run);
    }
    if (run->is_failed)
        return note_failed_winner(trial, run);
    if (!run->is_expensive && !plan_trial_wants_times(trial))
        return MEMORY_UNCHANGED;
    /* The model's turn is saved until it knows something. */
    if (run->is_before_learning && trial->age == LEAD_RUNS &&
        !trial->candidates[trial->winner].failure_count)
        return MEMORY_UNCHANGED;
    bool was_turn = plan_trial_awaits_turn(trial) && run->kinds >> CANDIDATE_PROPOSED & 1;
    add_time(trial, run);
    /* A first execution that has read nothing from disk needs no second one to confirm it. */
    if (run->is_warm && run->is_expensive && !trial->age && trial->winner == CANDIDATE_FORMULAS) {
        add_time(trial, run);
        trial->age++;
    }
    if (run->is_expensive)
        nominate_earlier(memory);
    if ((run->is_expensive || trial->age >= LEAD_RUNS) && !has_open_trial(memory))
        trial->age++;
    if ((trial->age > TRIAL_AGE_MAX || (was_turn && !is_competing(trial, CANDIDATE_EARLIER))) &&
        trial->winner == CANDIDATE_FORMULAS)
        decide(trial, run->now_us);
    return MEMORY_CHANGED;
}

static struct trial_candidate make_candidate(const struct plan_guide *guide, uint64_t plan_id,
                                             float us)
{
    return (struct trial_candidate){
        .guide = *guide, .plan_id = plan_id, .run_count = 1, .us = {us}};
}

/* Both plans have run with the same constants, so the execution takes the place of a trial. */
static enum memory_change note_rescue(struct plan_trial *trial, const struct plan_run *run)
{
    const struct plan_overrun *overrun = run->overrun;
    struct trial_candidate *all = trial->candidates;
    enum candidate_kind winner = overrun->needs_guide ? CANDIDATE_EARLIER : CANDIDATE_PROPOSED;
    enum candidate_kind first = overrun->kinds >> CANDIDATE_FORMULAS & 1
                                    ? CANDIDATE_FORMULAS
                                    : (enum candidate_kind)__builtin_ctz(overrun->kinds);
    all[first] = make_candidate(&overrun->guide, overrun->plan_id, overrun->total_us);
    if (run->us < overrun->total_us)
        all[winner] = make_candidate(run->guide, run->plan_id, run->us);
    else
        winner = first;
    for (enum candidate_kind kind = 0; kind < CANDIDATE_KINDS; kind++)
        all[kind].is_excluded = kind != winner;
    trial->node_id = run->node_id;
    trial->data_version = run->data_version;
    int64_t saved_us = trial->saved_us; /* The list of rescues has the gain of this execution. */
    decide(trial, run->now_us);
    trial->saved_us = saved_us;
    trial->changed_at_us = run->now_us;
    return MEMORY_CHANGED;
}

void plan_memory_list_rescue(struct plan_memory *rescues, const struct plan_run *run)
{
    const struct plan_overrun *overrun = run->overrun;
    rescues->trial_count += rescues->trial_count < TRIALS_MAX;
    struct plan_trial *last = &rescues->trials[rescues->trial_count - 1];
    *last = (struct plan_trial){
        .state = TRIAL_DECIDED,
        .winner = CANDIDATE_PROPOSED,
        .candidates = {[CANDIDATE_PROPOSED] = make_candidate(run->guide, run->plan_id, run->us)},
        .former_plan_id = overrun->plan_id,
        .former_us = overrun->total_us,
        .changed_at_us = run->now_us,
        .saved_us = (int64_t)(overrun->total_us - overrun->lost_us - run->us)};
    move_to_front(rescues, last);
}

static enum memory_change note_by_state(struct plan_memory *memory, const struct plan_run *run)
{
    struct plan_trial *trial = memory->trials;
    /* A run that was canceled before the winner would have finished says nothing about its plan. */
    const struct trial_candidate *winner = &trial->candidates[trial->winner];
    if (run->is_canceled && !winner->failure_count && winner->run_count &&
        run->us < fastest_us(winner))
        return MEMORY_UNCHANGED;
    if (trial->state != TRIAL_DECIDED)
        return trial->state == TRIAL_OPEN ? note_open(memory, run) : note_waiting(memory, run);
    if (!(run->kinds >> trial->winner & 1))
        return MEMORY_UNCHANGED;
    return run->is_failed ? note_failed_winner(trial, run) : watch_winner(trial, run);
}

enum memory_change plan_memory_note(struct plan_memory *memory, const struct plan_run *run)
{
    struct plan_trial *trial = plan_memory_find(memory, run->baseline);
    if (!trial && run->kinds >> CANDIDATE_EARLIER & 1)
        return MEMORY_UNCHANGED;
    trial = move_to_front(memory, trial ? trial : add_trial(memory, run));
    if (run->overrun)
        return note_rescue(trial, run);
    if (run->is_abandoned)
        return note_abandoned(memory, run);
    bool has_aged = age_other_trials(memory, false, run->now_us);
    enum memory_change change = note_by_state(memory, run);
    bool is_failing = trial->candidates[trial->winner].failure_count >= WINNER_FAILURES_MAX;
    bool has_rival = trial->winner != CANDIDATE_FORMULAS || is_competing(trial, CANDIDATE_EARLIER);
    if (trial->state == TRIAL_WAITING && (is_failing || (has_rival && !has_open_trial(memory)))) {
        open_trial(memory, run->now_us);
        nominate_earlier(memory);
        return MEMORY_CHANGED;
    }
    return change == MEMORY_UNCHANGED && has_aged ? MEMORY_CHANGED : change;
}

bool plan_trials_reject_model(uint32_t won_count, uint32_t lost_count)
{
    return lost_count >= LOST_TRIALS_MIN && lost_count > won_count;
}
