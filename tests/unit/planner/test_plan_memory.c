/* Tests the decisions of plan memory with given times. The state passes through the codec between
 * executions, as it does in a node. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "base/prng.h"
#include "planner/cost/plan_memory_codec.h"

enum { OLD = 1, NEW, FORMULAS, PLANS, SEEDS = 200 };

struct statement {
    struct buf stored;
    struct plan_memory memory;
    struct prng prng;
    uint64_t proposal, formulas, data_version;
    float us[PLANS];
    uint32_t noise_percent, runs[PLANS];
    bool is_short, is_warm, fails[PLANS], is_canceled, may_abandon, is_retried;
    float total_us, turn_us;
    uint32_t proposal_count;
};

static void execute(struct statement *s)
{
    const struct plan_trial *trial = plan_memory_find(&s->memory, s->formulas);
    enum candidate_kind kind = plan_memory_next(&s->memory, trial, s->turn_us);
    s->proposal_count += kind == CANDIDATE_PROPOSED;
    uint64_t plan = kind == CANDIDATE_PROPOSED ? s->proposal : s->formulas;
    if (kind == CANDIDATE_EARLIER)
        plan = trial->candidates[kind].guide.id;
    float noise = (float)prng_below(&s->prng, s->noise_percent + 1) / 100;
    struct plan_run run = {.baseline = s->formulas,
                           .kinds =
                               1u << kind | (plan == s->formulas ? 1u << CANDIDATE_FORMULAS : 0),
                           .guide = &(struct plan_guide){.id = plan},
                           .plan_id = plan,
                           .data_version = s->data_version,
                           .weight = 1,
                           .us = s->us[plan] * (1 + noise),
                           .is_failed = s->fails[plan],
                           .is_canceled = s->fails[plan] && s->is_canceled,
                           .is_warm = s->is_warm,
                           .is_expensive = !s->is_short};
    float limit_us =
        trial && s->may_abandon && !s->is_retried ? plan_trial_limit_us(trial, kind) : 0;
    s->is_retried = run.is_abandoned = limit_us > 0 && run.us > limit_us && run.kinds == 1u << kind;
    run.us = run.is_abandoned ? limit_us : run.us;
    s->total_us += run.us;
    s->runs[plan]++;
    if (plan_memory_note(&s->memory, &run) != MEMORY_UNCHANGED) {
        buf_reset(&s->stored);
        plan_memory_encode(&s->memory, &s->stored);
    }
    assert_true(plan_memory_decode(s->stored.data, s->stored.len, &s->memory));
    if (s->is_retried)
        execute(s);
}

/* Returns how many of `count` executions used `plan`. */
static uint32_t count_runs(struct statement *s, uint32_t count, uint64_t plan)
{
    s->runs[plan] = 0;
    while (count--)
        execute(s);
    return s->runs[plan];
}

static struct statement *start(float new_us, float formulas_us)
{
    static struct statement s;
    buf_done(&s.stored);
    s = (struct statement){
        .proposal = NEW, .formulas = FORMULAS, .us = {[NEW] = new_us, [FORMULAS] = formulas_us}};
    prng_init(&s.prng, 1);
    return &s;
}

static void test_slower_plan_runs_at_most_five_times(void **state)
{
    for (uint32_t seed = 0; seed < SEEDS; seed++) {
        struct statement *s = start((float)(1210 + seed * seed), 1000);
        prng_init(&s->prng, seed);
        s->noise_percent = 15;
        assert_in_range(count_runs(s, 60, NEW), 2, TRIAL_RUNS_MAX);
        assert_true(s->memory.trials->saved_us < 0);
    }
}

static void test_faster_plan_stays(void **state)
{
    struct statement *s = start(100, 1000);
    assert_int_equal(count_runs(s, 101, NEW), 100);
    assert_int_equal(s->memory.trials->saved_us, 100 * 900);
    /* Repeated trials lose less than 2% of the time. */
    assert_in_range(count_runs(s, 9000, FORMULAS), 1, 20);
}

static void test_cold_first_run_does_not_decide(void **state)
{
    struct statement *s = start(1e6f, 1000);
    execute(s);
    s->us[NEW] = 700;
    assert_int_equal(count_runs(s, 40, FORMULAS), TRIAL_RUNS_MAX);
}

static void test_winner_becomes_slower(void **state)
{
    for (uint32_t us = 1210; us < 100000; us *= 2) {
        struct statement *s = start(500, 1000);
        count_runs(s, 20, NEW);
        s->us[NEW] = (float)us;
        assert_in_range(count_runs(s, 50, NEW), TRIAL_DRIFT_RUNS, TRIAL_RUNS_MAX);
    }
}

static void test_new_data_favors_the_loser(void **state)
{
    struct statement *s = start(500, 1000);
    count_runs(s, 20, NEW);
    s->us[FORMULAS] = 400;
    s->data_version++;
    assert_in_range(count_runs(s, 50, NEW), 2, TRIAL_RUNS_MAX);
}

static struct statement *start_after_short_plan(void)
{
    struct statement *s = start(5000, 0);
    s->us[OLD] = 50;
    s->proposal = s->formulas = OLD;
    s->is_short = true;
    assert_int_equal(count_runs(s, 10, OLD), 10);
    assert_false(plan_trial_wants_times(s->memory.trials));
    s->proposal = s->formulas = NEW;
    s->is_short = false;
    return s;
}

static void test_returns_to_earlier_plan(void **state)
{
    struct statement *s = start_after_short_plan();
    assert_in_range(count_runs(s, 50, NEW), 2, TRIAL_RUNS_MAX);
    plan_trial_exclude_earlier(s->memory.trials);
    assert_int_equal(count_runs(s, 50, NEW), 50);
}

static void test_other_constants_keep_their_own_plan(void **state)
{
    struct statement *s = start_after_short_plan();
    s->us[OLD] = 50000;
    assert_int_equal(count_runs(s, 50, OLD), 1);
    s->proposal = s->formulas = OLD;
    s->is_short = true;
    assert_int_equal(count_runs(s, 10, OLD), 10);
}

static void test_failing_challenger_runs_once(void **state)
{
    for (int is_canceled = 0; is_canceled < 2; is_canceled++) {
        struct statement *s = start(500, 600);
        s->fails[FORMULAS] = true;
        s->is_canceled = is_canceled;
        assert_int_equal(count_runs(s, 20, FORMULAS), 1);
        s->data_version++;
        assert_int_equal(count_runs(s, 5000, FORMULAS), 0);
        assert_true(s->memory.trials->saved_us >= 0);
    }
}

static void test_failing_proposal_is_given_up(void **state)
{
    for (uint32_t variant = 0; variant < 80; variant++) {
        struct statement *s = start(500, 1000);
        s->is_short = variant & 1;
        s->is_canceled = variant & 2;
        count_runs(s, variant / 4, NEW);
        s->fails[NEW] = true;
        assert_in_range(count_runs(s, 500, NEW), 1, 2);
    }
}

static void test_only_working_plan_is_found_after_many_failures(void **state)
{
    for (uint64_t plan = NEW; plan <= FORMULAS; plan++) {
        struct statement *s = start(500, 1000);
        s->fails[NEW] = s->fails[FORMULAS] = true;
        count_runs(s, 2000, NEW);
        s->fails[plan] = false;
        assert_in_range(count_runs(s, 50, plan), 45, 50);
    }
}

/* The model agrees with the formulas twice, and then proposes another plan. */
static struct statement *start_with_known_plan(float new_us)
{
    struct statement *s = start(new_us, 1000);
    s->may_abandon = true;
    s->proposal = FORMULAS;
    count_runs(s, 2, FORMULAS);
    s->proposal = NEW;
    s->total_us = 0;
    return s;
}

static void test_model_is_asked_once_when_the_executions_repay_it(void **state)
{
    for (uint32_t runs = 2; runs <= TRIAL_AGE_MAX; runs++) {
        struct statement *s = start_with_known_plan(100);
        s->proposal = FORMULAS;
        s->turn_us = 1000 * (float)runs;
        s->proposal_count = 0;
        count_runs(s, runs - 2, FORMULAS);
        assert_int_equal(s->proposal_count, 0);
        count_runs(s, 1, FORMULAS);
        assert_int_equal(s->proposal_count, 1);
        count_runs(s, 60, FORMULAS);
        assert_int_equal(s->proposal_count, 1);
        s->proposal = NEW;
        s->data_version++;
        assert_in_range(count_runs(s, 50, NEW), 45, 50);
    }
}

static void test_warm_first_run_lets_the_model_propose_next(void **state)
{
    for (int is_warm = 0; is_warm < 2; is_warm++) {
        struct statement *s = start(100, 1000);
        s->is_warm = is_warm;
        s->proposal = FORMULAS;
        execute(s);
        s->proposal = NEW;
        assert_int_equal(count_runs(s, 50, FORMULAS), !is_warm);
    }
}

static void test_slow_plan_is_abandoned_once(void **state)
{
    struct statement *s = start_with_known_plan(20000);
    assert_int_equal(count_runs(s, 100, NEW), 1);
    assert_in_range((uint32_t)s->total_us, 101000, 101300);
    s->data_version++;
    s->us[NEW] = 100;
    assert_in_range(count_runs(s, 100, NEW), 95, 100);
}

static void test_expensive_constants_do_not_lose_a_trial(void **state)
{
    struct statement *s = start_with_known_plan(5000);
    s->us[FORMULAS] = 50000;
    assert_int_equal(count_runs(s, 1, FORMULAS), 1);
    s->us[NEW] = 100;
    s->us[FORMULAS] = 1000;
    assert_in_range(count_runs(s, 50, NEW), 45, 50);
}

static void test_winner_is_abandoned_for_the_formulas(void **state)
{
    struct statement *s = start_with_known_plan(100);
    assert_int_equal(count_runs(s, 20, NEW), 20);
    s->us[NEW] = 1e6f;
    s->total_us = 0;
    assert_int_equal(count_runs(s, 20, NEW), 1);
    assert_in_range((uint32_t)s->total_us, 21000, 21500);
}

static void test_one_trial_at_a_time_and_each_ends(void **state)
{
    for (uint32_t seed = 0; seed < SEEDS; seed++) {
        struct statement *s = start(900, 1000);
        prng_init(&s->prng, seed);
        s->us[OLD] = 1100;
        s->noise_percent = 100;
        s->may_abandon = seed % 2;
        uint32_t ages[PLANS] = {0};
        for (uint32_t i = 0; i < 100; i++) {
            s->formulas = prng_below(&s->prng, 1 + i) < 3 ? OLD : FORMULAS;
            execute(s);
            for (uint64_t plan = OLD; plan < PLANS; plan++) {
                const struct plan_trial *trial = plan_memory_find(&s->memory, plan);
                ages[plan] = trial && trial->state == TRIAL_OPEN ? ages[plan] + 1 : 0;
                assert_in_range(ages[plan], 0, TRIAL_AGE_MAX);
            }
            assert_false(ages[OLD] && ages[FORMULAS]);
        }
    }
}

static void test_noise_rarely_reverts_a_plan(void **state)
{
    uint32_t reverted = 0;
    for (uint32_t seed = 0; seed < SEEDS; seed++) {
        struct statement *s = start(900, 1000);
        prng_init(&s->prng, seed);
        s->noise_percent = 200;
        count_runs(s, 2 * TRIAL_RUNS_MAX, NEW);
        reverted += s->memory.trials->winner != CANDIDATE_PROPOSED;
    }
    assert_in_range(reverted, 0, SEEDS / 12);
}

static void test_model_is_rejected(void **state)
{
    assert_false(plan_trials_reject_model(1, 3));
    assert_true(plan_trials_reject_model(1, 4));
    assert_false(plan_trials_reject_model(4, 4));
}

static void test_rescue_decides_at_once(void **state)
{
    struct statement *s = start(100, 90000);
    struct plan_overrun overrun = {.kinds = 1u << CANDIDATE_FORMULAS,
                                   .guide = {.id = FORMULAS},
                                   .plan_id = FORMULAS,
                                   .total_us = 90000,
                                   .lost_us = 10000};
    struct plan_run run = {.overrun = &overrun,
                           .baseline = FORMULAS,
                           .kinds = 1u << CANDIDATE_PROPOSED,
                           .guide = &(struct plan_guide){.id = NEW},
                           .plan_id = NEW,
                           .us = 100};
    assert_int_equal(plan_memory_note(&s->memory, &run), MEMORY_CHANGED);
    assert_int_equal(count_runs(s, 100, NEW), 100);
    run.us = 2 * overrun.total_us;
    plan_memory_note(&s->memory, &run);
    assert_int_equal(count_runs(s, 1, FORMULAS), 1);

    struct plan_memory rescues = {0};
    for (run.now_us = 0; run.now_us <= TRIALS_MAX; run.now_us++)
        plan_memory_list_rescue(&rescues, &run);
    assert_int_equal(rescues.trial_count, TRIALS_MAX);
    assert_int_equal(rescues.trials[0].changed_at_us, TRIALS_MAX);
    assert_int_equal(rescues.trials[TRIALS_MAX - 1].changed_at_us, 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_slower_plan_runs_at_most_five_times),
        cmocka_unit_test(test_faster_plan_stays),
        cmocka_unit_test(test_cold_first_run_does_not_decide),
        cmocka_unit_test(test_winner_becomes_slower),
        cmocka_unit_test(test_new_data_favors_the_loser),
        cmocka_unit_test(test_returns_to_earlier_plan),
        cmocka_unit_test(test_other_constants_keep_their_own_plan),
        cmocka_unit_test(test_failing_challenger_runs_once),
        cmocka_unit_test(test_failing_proposal_is_given_up),
        cmocka_unit_test(test_only_working_plan_is_found_after_many_failures),
        cmocka_unit_test(test_model_is_asked_once_when_the_executions_repay_it),
        cmocka_unit_test(test_warm_first_run_lets_the_model_propose_next),
        cmocka_unit_test(test_slow_plan_is_abandoned_once),
        cmocka_unit_test(test_expensive_constants_do_not_lose_a_trial),
        cmocka_unit_test(test_winner_is_abandoned_for_the_formulas),
        cmocka_unit_test(test_rescue_decides_at_once),
        cmocka_unit_test(test_one_trial_at_a_time_and_each_ends),
        cmocka_unit_test(test_noise_rarely_reverts_a_plan),
        cmocka_unit_test(test_model_is_rejected)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
