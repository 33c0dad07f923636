/* Tests the choices of plan memory on a model of a statement, whose plans do a given amount of work
 * for each value. The state passes through the codec between calls, as it does in a node. */
#include <math.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "base/prng.h"
#include "planner/cost/plan_memory_codec.h"

enum { FIRST = CANDIDATE_FIRST, FALLBACK = CANDIDATE_FALLBACK, BASELINE = 7, OTHER = 8 };
enum { SEEDS = 200, WINDOW_CALLS = 20, WINDOW_SLACK_US = 20000, STREAM_CALLS = 300 };
enum { BUDGET_US = 10000, LIMIT_US_MIN = 2000 };

struct value {
    uint32_t id;
    float us[CANDIDATE_KINDS];
    /* How each plan ends after its work. TIME_AT_LEAST stands for a timeout behind a lock. */
    enum time_kind ends[CANDIDATE_KINDS];
};

struct statement {
    struct plan_memory memory;
    struct plan_call call;
    uint64_t data_version;
    uint32_t starts[CANDIDATE_KINDS], error_count;
};

static struct value make_value(uint32_t id, float first_us, float fallback_us)
{
    return (struct value){
        id, {[FIRST] = first_us, [FALLBACK] = fallback_us}, {TIME_EXACT, TIME_EXACT}};
}

/* The first plan is an ordered scan under a LIMIT. */
static struct statement *start(bool may_restart)
{
    static struct statement s;
    s = (struct statement){
        .call = {.predicted_us = 100, .may_restart = may_restart, .stops_early = true}};
    return &s;
}

static void add_attempt(struct statement *s, struct plan_run *run, enum candidate_kind kind,
                        struct run_time time)
{
    uint64_t id = kind == CANDIDATE_FIRST ? BASELINE : OTHER;
    run->attempts[kind] = (struct plan_attempt){{.id = id}, id, time};
    run->total_us += time.us;
    s->starts[kind]++;
}

/* Does what the portal does before a call. The model always proposes the other plan. */
static struct plan_choice choose(struct statement *s, const struct value *v)
{
    const struct plan_trial *trial = plan_memory_find(&s->memory, BASELINE);
    struct plan_offer offer = {FALLBACK_PROPOSAL, &(struct plan_guide){.id = OTHER}, OTHER,
                               v->us[FALLBACK]};
    if (trial && plan_trial_wants_proposal(trial, 0))
        trial = plan_memory_offer(&s->memory, BASELINE, &offer, 0);
    s->call.id = v->id;
    return plan_trial_choose(trial, &s->call);
}

static void pass_through_codec(struct plan_memory *memory)
{
    struct buf bytes = {0};
    plan_memory_encode(memory, &bytes);
    assert_true(plan_memory_decode(bytes.data, bytes.len, memory));
    buf_done(&bytes);
}

/* Returns the work of all attempts. */
static float execute(struct statement *s, struct value v)
{
    struct plan_choice choice = choose(s, &v);
    struct plan_run run = {BASELINE, v.id, .data_version = s->data_version};
    enum candidate_kind kind = choice.kind;
    run.is_rescue = s->call.may_restart && kind == CANDIDATE_FIRST &&
                    choice.limits_us[FIRST] <= 0 && v.us[FIRST] > BUDGET_US + 1.5f * v.us[FALLBACK];
    if (run.is_rescue)
        choice.limits_us[FIRST] = BUDGET_US;

    while (s->call.may_restart && choice.limits_us[kind] > 0) {
        float limit_us = fmaxf(choice.limits_us[kind], LIMIT_US_MIN);
        if (v.us[kind] <= limit_us)
            break;
        add_attempt(s, &run, kind, (struct run_time){TIME_AT_LEAST, limit_us});
        kind = kind == CANDIDATE_FIRST ? CANDIDATE_FALLBACK : CANDIDATE_FIRST;
        choice.limits_us[FIRST] = INFINITY;
    }
    add_attempt(s, &run, kind, (struct run_time){(uint8_t)v.ends[kind], v.us[kind]});
    s->error_count += v.ends[kind] == TIME_FAILED;

    run.is_expensive = run.total_us >= 1000;
    plan_memory_note(&s->memory, &run);
    pass_through_codec(&s->memory);
    return run.total_us;
}

/* Returns how many of `count` calls started the plan `kind`. */
static uint32_t count_starts(struct statement *s, uint32_t count, struct value v, int kind)
{
    s->starts[kind] = 0;
    while (count--)
        execute(s, v);
    return s->starts[kind];
}

/* ---- streams ---- */

struct stream {
    struct prng prng;
    float scan_us;         /* The work of the fallback, which reads the whole table. */
    uint32_t rare_percent; /* It changes from time to time. */
};

/* A value's work follows from its ID, which also stands for the user. */
static struct value draw_value(struct stream *stream, bool is_rare)
{
    struct prng *prng = &stream->prng;
    uint32_t id = (uint32_t)prng_below(prng, prng_below(prng, 2) ? 4 : 1000) * 2 + is_rare;
    float first_us = is_rare ? stream->scan_us * (float)(1 + id % 23) / 2 : (float)(50 + id % 700);
    float noise = 0.95f + (float)prng_below(prng, 100) / 1000;
    struct value v = make_value(id, first_us * noise, stream->scan_us * noise);

    uint64_t mishap = prng_below(prng, 20);
    if (mishap < 2)
        v.ends[FIRST] = v.ends[FALLBACK] = mishap ? TIME_FAILED : TIME_AT_LEAST;
    return v;
}

static void test_no_window_takes_twice_the_work_of_the_first_plan(void **state)
{
    double all_us = 0, all_first_us = 0;
    for (uint32_t seed = 0; seed < SEEDS; seed++) {
        struct statement *s = start(seed % 3);
        struct stream stream = {.scan_us = (float)(1000 << seed % 11)};
        float excess_us[STREAM_CALLS];
        prng_init(&stream.prng, seed);
        uint64_t rare_head = prng_below(&stream.prng, 2) ? 1 : prng_below(&stream.prng, 100);
        for (uint32_t i = 0; i < STREAM_CALLS; i++) {
            if (i % 50 == 0)
                stream.rare_percent = (uint32_t)prng_below(&stream.prng, 5) * 25;
            bool is_rare = i < rare_head || prng_below(&stream.prng, 100) < stream.rare_percent;
            struct value v = draw_value(&stream, is_rare);
            float us = execute(s, v), window_us = 0;
            excess_us[i] = us - 2 * v.us[FIRST];
            all_us += (double)us;
            all_first_us += (double)v.us[FIRST];

            for (uint32_t k = 0; i + 1 >= WINDOW_CALLS && k < WINDOW_CALLS; k++)
                window_us += excess_us[i - k];
            if (window_us > WINDOW_SLACK_US)
                fail_msg("seed %u, call %u: %.0f us too much", seed, i, (double)window_us);
        }
    }
    assert_true(all_us < 0.6 * all_first_us);
}

/* ---- single rules ---- */

static void test_rescue_gives_no_verdict(void **state)
{
    struct statement *s = start(true);
    struct value rare = make_value(1, 100000, 30000);
    assert_int_equal(execute(s, rare), BUDGET_US + 30000);
    assert_int_equal(count_starts(s, 50, make_value(2, 900, 30000), FALLBACK), 0);
    assert_int_equal(execute(s, make_value(3, 100000, 30000)), 60000);

    /* The first plan has not yet had as much time for this value as the fallback needs. */
    assert_int_equal(execute(s, rare), 60000);
    assert_int_equal(count_starts(s, 50, rare, FIRST), 0);
    assert_false(s->memory.trials->has_saving);
}

static void test_comparisons_are_repeated(void **state)
{
    struct statement *s = start(true);
    assert_in_range(count_starts(s, 1000, make_value(1, 100000, 30000), FIRST), 10, 20);
    assert_in_range(count_starts(s, 200, make_value(1, 900, 30000), FALLBACK), 0, 64);

    count_starts(s, 5, make_value(1, 100000, 30000), FIRST);
    s->data_version++;
    assert_in_range(count_starts(s, 50, make_value(1, 900, 30000), FALLBACK), 0, 1);
}

static void test_saving_needs_a_finished_run(void **state)
{
    struct statement *s = start(false);
    assert_int_equal(count_starts(s, 11, make_value(1, 40000, 1000), FALLBACK), 10);
    assert_int_equal(s->memory.trials->saved_us, 10 * 39000);
}

static void test_reported_times_belong_to_the_same_values(void **state)
{
    struct statement *s = start(false);
    const struct plan_trial *trial = s->memory.trials;
    assert_int_equal(count_starts(s, 2, make_value(1, 100000, 30000), FALLBACK), 1);
    for (uint32_t id = 2; id <= TRIAL_CALLS_MAX; id++)
        execute(s, make_value(id, 2000, 30000));
    assert_int_equal(trial->winner, FALLBACK);
    assert_int_equal(plan_trial_reported_us(trial, CANDIDATE_FIRST), 100000);
    assert_int_equal(plan_trial_reported_us(trial, CANDIDATE_FALLBACK), 30000);

    /* One more value displaces the only one that was compared. */
    execute(s, make_value(TRIAL_CALLS_MAX + 1, 2000, 30000));
    assert_int_equal(plan_trial_reported_us(trial, CANDIDATE_FIRST), 0);
    assert_int_equal(plan_trial_reported_us(trial, CANDIDATE_FALLBACK), 30000);
}

static void test_slow_fallback_runs_once(void **state)
{
    for (int may_restart = 0; may_restart < 2; may_restart++) {
        struct statement *s = start(may_restart);
        struct value v = make_value(1, 5000, 50000);
        assert_int_equal(count_starts(s, 60, v, FALLBACK), 1);
        assert_int_equal(s->memory.trials->saved_us, may_restart ? -5000 : -45000);
        assert_false(plan_trial_expects_fallback(s->memory.trials, v.id));
    }
}

static void test_call_without_restart_remembers_the_slow_run(void **state)
{
    for (int is_cold = 0; is_cold < 2; is_cold++) {
        struct statement *s = start(false);
        for (uint32_t id = 1; id <= 4; id++)
            assert_in_range(count_starts(s, 3, make_value(id, 10000, 2000), FALLBACK), 1, 3);

        uint32_t slow_count = 0;
        for (uint32_t id = 11; id <= 16; id++) {
            struct value common = make_value(id, 10000, 250000);
            common.ends[FALLBACK] = is_cold ? TIME_COLD : TIME_EXACT;
            slow_count += count_starts(s, 3, common, FALLBACK);
        }
        assert_int_equal(slow_count, 1);
    }
}

static void test_plan_of_the_formulas_stays_only_if_it_wins(void **state)
{
    static const float times_us[] = {2000, 8500, 200000};
    for (int i = 0; i < 3; i++) {
        struct statement *s = start(true);
        struct value v = make_value(1, 9000, times_us[i]);
        execute(s, v);
        assert_false(plan_trial_wants_formulas(s->memory.trials, 30000));
        assert_true(plan_trial_wants_formulas(s->memory.trials, 9000));

        struct plan_offer none = {FALLBACK_PROPOSAL};
        struct plan_offer offer = {FALLBACK_FORMULAS, &(struct plan_guide){.id = OTHER}, OTHER,
                                   30000};
        plan_memory_offer(&s->memory, BASELINE, &none, 0);
        plan_memory_offer(&s->memory, BASELINE, &offer, 0);
        assert_int_equal(count_starts(s, 30, v, FALLBACK), i == 0 ? 30 : 1);
        assert_int_equal(s->memory.trials->candidates[FALLBACK].guide.id, i == 0 ? OTHER : 0);
        assert_false(plan_trial_wants_formulas(s->memory.trials, 0));
        assert_true(s->memory.trials->has_saving);
        assert_int_equal(s->memory.trials->saved_us < 0, i == 2);
    }
}

static void test_plan_of_the_formulas_follows_a_lost_proposal(void **state)
{
    struct statement *s = start(true);
    struct value v = make_value(1, 9000, 200000);
    struct plan_offer offer = {FALLBACK_PROPOSAL, &(struct plan_guide){.id = OTHER}, OTHER, 3000};
    execute(s, v);
    plan_memory_offer(&s->memory, BASELINE, &offer, 0);
    assert_false(plan_trial_wants_formulas(s->memory.trials, 0));

    assert_int_equal(count_starts(s, 3, v, FALLBACK), 1);
    assert_true(plan_trial_wants_formulas(s->memory.trials, 0));
}

/* On a busy machine, the clock can charge a call for time in which its thread did not run. */
static void test_one_disturbed_run_bans_no_plan(void **state)
{
    for (int i = 0; i < 4; i++) {
        struct statement *s = start(i % 2);
        struct value usual = make_value(1, 9000, 400), blocked = usual,
                     disturbed = make_value(1, 9000, 12000);
        blocked.ends[FALLBACK] = TIME_AT_LEAST;
        disturbed.ends[FALLBACK] = i / 2 ? TIME_AT_LEAST : TIME_EXACT;
        count_starts(s, 5, usual, FIRST);
        execute(s, disturbed);
        execute(s, blocked);
        assert_int_equal(count_starts(s, 20, usual, FIRST), 0);

        /* A plan that stays slow gets only one more run. */
        assert_int_equal(count_starts(s, 20, make_value(1, 9000, 30000), FALLBACK), 2);
    }
}

static void test_cold_run_does_not_decide(void **state)
{
    struct statement *s = start(false);
    struct value cold = make_value(1, 1e6f, 20000);
    cold.ends[FIRST] = TIME_COLD;
    execute(s, cold);
    assert_in_range(count_starts(s, 50, make_value(1, 5000, 20000), FALLBACK), 0, 1);
}

static void test_write_uses_the_fallback_for_new_values_unless_it_stops_early(void **state)
{
    for (int stops_early = 0; stops_early < 2; stops_early++) {
        struct statement *s = start(false);
        s->call.stops_early = stops_early;
        for (uint32_t id = 0; id < 50; id++)
            execute(s, make_value(id, 100000, 5000));
        assert_int_equal(s->starts[FIRST], stops_early ? 50 : 5);
    }
}

static void test_fallback_near_the_best_case_suits_all_values(void **state)
{
    struct statement *s = start(true);
    s->call.predicted_us = 4000;
    for (uint32_t id = 0; id < 50; id++)
        execute(s, make_value(id, 100000, 5000));
    assert_int_equal(s->starts[FIRST], 1);
}

static void test_lock_waits_and_bad_inputs_ban_no_plan(void **state)
{
    for (enum time_kind end = TIME_FAILED; end <= TIME_AT_LEAST; end++) {
        for (uint32_t id = 1; id <= 2; id++) {
            struct statement *s = start(false);
            struct value good = make_value(1, 27000, 1200), bad = make_value(id, 27000, 1200);
            bad.ends[FIRST] = bad.ends[FALLBACK] = end;
            count_starts(s, 10, good, FIRST);
            count_starts(s, 2, bad, FIRST);
            assert_in_range(count_starts(s, 50, good, FIRST), 0, 1);
        }
    }
}

static void test_fallback_that_fails_alone_is_paused(void **state)
{
    struct statement *s = start(false);
    struct value v = make_value(1, 27000, 1200);
    v.ends[FALLBACK] = TIME_FAILED;
    count_starts(s, 1000, v, FIRST);
    assert_int_equal(s->error_count, 2);

    s = start(false);
    s->call.stops_early = false;
    for (v.id = 0; v.id < 1000; v.id++)
        execute(s, v);
    assert_in_range(s->error_count, 1, 10);
}

static void test_first_plan_that_times_out_is_replaced(void **state)
{
    struct statement *s = start(false);
    struct value v = make_value(1, 1e6f, 5000);
    v.ends[FIRST] = TIME_AT_LEAST;
    assert_int_equal(count_starts(s, 100, v, FIRST), 1);
}

static void test_earlier_plan_is_offered_once(void **state)
{
    struct statement *s = start(true);
    struct plan_run fast = {OTHER, .attempts[FIRST] = {{.id = OTHER}, OTHER, {TIME_EXACT, 50}}};
    plan_memory_note(&s->memory, &fast);
    execute(s, make_value(1, 5000, 50));
    assert_ptr_equal(plan_memory_find_earlier(&s->memory, s->memory.trials), &s->memory.trials[1]);
    plan_memory_offer(&s->memory, BASELINE, &(struct plan_offer){FALLBACK_EARLIER}, 0);
    assert_null(plan_memory_find_earlier(&s->memory, s->memory.trials));
}

static void test_latest_rescues_are_listed(void **state)
{
    struct plan_memory rescues = {0};
    struct plan_attempt attempt = {.time.us = 5};
    for (uint64_t now_us = 0; now_us <= TRIALS_MAX; now_us++)
        plan_memory_list_rescue(&rescues, &attempt, &attempt, now_us);
    assert_int_equal(rescues.trial_count, TRIALS_MAX);
    assert_int_equal(rescues.trials[0].changed_at_us, TRIALS_MAX);
    assert_int_equal(rescues.trials[TRIALS_MAX - 1].changed_at_us, 1);
}

static void test_model_is_rejected(void **state)
{
    assert_false(plan_trials_reject_model(1, 3));
    assert_true(plan_trials_reject_model(1, 4));
    assert_false(plan_trials_reject_model(4, 4));
}

/* ---- version 1, as the first release has encoded it ---- */

/* A rescue has given up plan 7 after an extrapolated 90 ms, and plan 8 has taken 100 us. */
static const char old_history[] =
    "\1\1\0\0\0\2\0\0\0\3\0\0\0\0\0\0\0\1\0\2\0\41\264\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0"
    "\0\0\0\0\0\0\0\0\0\0\0\0\54\137\1\0\0\0\0\0\0\0\0\0\0\10\0\0\0\0\0\0\0\10\0\0\0\0\0\0"
    "\0\0\0\0\1\0\0\310\102\7\0\0\0\0\0\0\0\7\0\0\0\0\0\0\0\1\0\0\1\0\310\257\107\0\0\0\0\0"
    "\0\0\0\0\0\0\0\0\0\0\0\1\0\0\0";
static const char old_pin[] =
    "\1\1\0\0\0\2\0\0\0\3\0\0\0\0\0\0\0\1\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0"
    "\0\0\5\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\10\0\0\0\0\0\0\0\10\0\0\0\0\0\0\0\0\0\1"
    "\11\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0"
    "\0\0\0";

static void test_old_history_is_read(void **state)
{
    struct statement *s = start(true);
    assert_true(
        plan_memory_decode((const uint8_t *)old_history, sizeof old_history - 1, &s->memory));
    const struct plan_trial *trial = plan_memory_find(&s->memory, BASELINE);
    assert_int_equal(trial->candidates[FALLBACK].guide.id, OTHER);
    assert_int_equal(plan_trial_us(trial, CANDIDATE_FALLBACK), 100);
    assert_int_equal(plan_trial_longest_us(trial), 0);
    assert_int_equal(trial->saved_us, 0);
    assert_int_equal(execute(s, make_value(1, 90000, 100)), LIMIT_US_MIN + 100);
}

static void test_pin_of_the_first_version_keeps_its_steps(void **state)
{
    struct plan_memory pin;
    struct buf bytes = {0};
    assert_true(plan_memory_decode((const uint8_t *)old_pin, sizeof old_pin - 1, &pin));
    assert_int_equal(pin.trials->candidates[FALLBACK].guide.steps[0], 9);
    plan_memory_encode(&pin, &bytes);
    assert_true(plan_memory_decode(bytes.data, bytes.len, &pin));
    assert_int_equal(pin.trials->candidates[FALLBACK].guide.steps[0], 9);
    buf_done(&bytes);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_no_window_takes_twice_the_work_of_the_first_plan),
        cmocka_unit_test(test_rescue_gives_no_verdict),
        cmocka_unit_test(test_comparisons_are_repeated),
        cmocka_unit_test(test_saving_needs_a_finished_run),
        cmocka_unit_test(test_reported_times_belong_to_the_same_values),
        cmocka_unit_test(test_slow_fallback_runs_once),
        cmocka_unit_test(test_call_without_restart_remembers_the_slow_run),
        cmocka_unit_test(test_plan_of_the_formulas_stays_only_if_it_wins),
        cmocka_unit_test(test_plan_of_the_formulas_follows_a_lost_proposal),
        cmocka_unit_test(test_one_disturbed_run_bans_no_plan),
        cmocka_unit_test(test_cold_run_does_not_decide),
        cmocka_unit_test(test_write_uses_the_fallback_for_new_values_unless_it_stops_early),
        cmocka_unit_test(test_fallback_near_the_best_case_suits_all_values),
        cmocka_unit_test(test_lock_waits_and_bad_inputs_ban_no_plan),
        cmocka_unit_test(test_fallback_that_fails_alone_is_paused),
        cmocka_unit_test(test_first_plan_that_times_out_is_replaced),
        cmocka_unit_test(test_earlier_plan_is_offered_once),
        cmocka_unit_test(test_latest_rescues_are_listed),
        cmocka_unit_test(test_model_is_rejected),
        cmocka_unit_test(test_old_history_is_read),
        cmocka_unit_test(test_pin_of_the_first_version_keeps_its_steps)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
