/* row_model.c: predicts and updates the factors of row estimates.
 *
 * A stored belief has this format. The first two numbers are in units of 1/1024.
 *
 *      0  i16  value      2  u16  variance      4  u8  number of observations
 */
#include "planner/learn/row_model.h"

#include <math.h>

enum { BELIEF_BYTES = 5, UNIT = 1024, VALUE_MAX = 20, VARIANCE_MAX = 16, AVERAGED_MAX = 8 };

/* Data changes, so no factor is ever certain. This is the least share of its prior variance. */
#define VARIANCE_SHARE_MIN 0.02
/* A smaller change to a settled belief is not written, so a steady workload causes no traffic. */
#define CHANGE_MIN 0.03
/* An estimate that exceeds a lower bound by less than this is not reduced. */
#define NEAR_BOUND 0.2

static struct row_belief read_belief(struct learned_store *store, uint64_t key)
{
    uint8_t bytes[BELIEF_BYTES];
    if (!key || learned_store_get(store, LEARNED_ROWS, key, bytes, sizeof bytes) != sizeof bytes)
        return (struct row_belief){0};
    return (struct row_belief){(double)(int16_t)load_le16(bytes) / UNIT,
                               (double)load_le16(bytes + 2) / UNIT, bytes[4]};
}

static void write_belief(struct learned_store *store, uint64_t key, struct row_belief belief,
                         uint64_t now_us)
{
    uint8_t bytes[BELIEF_BYTES];
    store_le16(bytes, (uint16_t)lround(fmax(fmin(belief.value, VALUE_MAX), -VALUE_MAX) * UNIT));
    store_le16(bytes + 2, (uint16_t)lround(fmin(belief.variance, VARIANCE_MAX) * UNIT));
    bytes[4] = (uint8_t)belief.count;
    learned_store_put(store, LEARNED_ROWS, key, bytes, sizeof bytes, now_us);
}

struct row_belief row_model_predict(struct learned_store *store, const struct row_factor *factor)
{
    for (int level = 0; level < ROW_KEYS; level++) {
        struct row_belief belief = read_belief(store, factor->keys[level]);
        if (!belief.count)
            continue;
        belief.variance += factor->prior_variance * VARIANCE_SHARE_MIN;
        /* A few observations say little about other constants. */
        if (level != ROW_KEY_CONSTANTS)
            belief.variance += factor->prior_variance / (4 * belief.count);
        return belief;
    }
    return (struct row_belief){.variance = factor->prior_variance};
}

static void store_observation(struct learned_store *store, const struct row_factor *factor,
                              struct row_belief seen, uint64_t now_us)
{
    for (int level = 0; level < ROW_KEYS; level++) {
        if (!factor->keys[level])
            continue;
        struct row_belief old = read_belief(store, factor->keys[level]), next;
        uint32_t count_max = level == ROW_KEY_CONSTANTS ? 1 : AVERAGED_MAX;
        next.count = old.count < count_max ? old.count + 1 : count_max;
        next.value = old.value + (seen.value - old.value) / next.count;
        double spread = (seen.value - old.value) * (seen.value - next.value);
        next.variance = old.variance + (seen.variance + spread - old.variance) / next.count;
        if (next.count == old.count && fabs(next.value - old.value) < CHANGE_MIN &&
            fabs(next.variance - old.variance) < CHANGE_MIN)
            return;
        write_belief(store, factor->keys[level], next, now_us);
    }
}

struct factor_state {
    struct row_belief belief;
    bool is_loaded, is_observed, is_settled;
    bool is_at_lower_bound; /* A smaller value would contradict a count of this execution. */
};

static bool takes_error(const struct factor_state *state, double error)
{
    return !state->is_settled && (error > 0 || !state->is_at_lower_bound);
}

static double estimate_again(struct learned_store *store, const struct row_model *model,
                             const struct row_estimate *estimate, struct factor_state *states)
{
    double log_rows = estimate->log_rows;
    for (uint32_t i = 0; i < estimate->factor_count; i++) {
        const struct row_factor *factor = &model->factors[estimate->factors[i]];
        struct factor_state *state = &states[estimate->factors[i]];
        if (!state->is_loaded)
            state->belief = row_model_predict(store, factor);
        state->is_loaded = true;
        log_rows += state->belief.value - factor->planned.value;
    }
    return log_rows;
}

static void divide_error(const struct row_estimate *estimate, double error, bool is_exact,
                         struct factor_state *states)
{
    double total_variance = 0;
    for (uint32_t i = 0; i < estimate->factor_count; i++)
        if (takes_error(&states[estimate->factors[i]], error))
            total_variance += states[estimate->factors[i]].belief.variance;
    for (uint32_t i = 0; i < estimate->factor_count; i++) {
        struct factor_state *state = &states[estimate->factors[i]];
        if (!takes_error(state, error))
            continue;
        double gain = state->belief.variance / total_variance;
        state->belief.value += gain * error;
        state->belief.variance *= is_exact ? 1 - gain : 1;
        state->is_observed = true;
        state->is_settled = is_exact;
    }
}

/* Returns the indexes of the estimates in the order of their numbers of factors. */
static uint32_t *order_by_size(const struct row_model *model, struct arena *arena)
{
    const struct row_estimate *estimates = model->estimates;
    uint32_t *order = arena_array(arena, uint32_t, model->estimate_count + 1);
    for (uint32_t i = 0; i < model->estimate_count; i++) {
        uint32_t at = i;
        for (; at && estimates[order[at - 1]].factor_count > estimates[i].factor_count; at--)
            order[at] = order[at - 1];
        order[at] = i;
    }
    return order;
}

/* Returns the distance from an estimate to the nearest value that the count allows. An empty result
 * cannot raise an estimate. */
static double find_error(struct row_count count, double log_rows)
{
    double error = log(fmax(count.rows, 1)) - log_rows;
    if (error > 0)
        return count.rows > 0 ? error : 0;
    if (count.kind == ROW_COUNT_EXACT)
        return error;
    return count.rows_max > 0 ? fmin(log(count.rows_max) - log_rows, 0) : 0;
}

struct row_errors row_model_find_errors(const struct row_model *model,
                                        const struct row_count *counts)
{
    struct row_errors errors = {0};
    double worst = 0;
    for (uint32_t i = 0; i < model->estimate_count; i++) {
        struct row_count count = counts[model->estimates[i].op_id];
        double log_rows = fmax(model->estimates[i].log_rows, 0);
        double error = find_error(count, log_rows);
        if (count.kind == ROW_COUNT_UNKNOWN || fabs(error) <= M_LN2)
            continue;
        if (fabs(error) <= worst)
            continue;
        worst = fabs(error);
        errors.worst = &model->estimates[i];
        errors.rows = exp(log_rows + error);
    }
    return errors;
}

void row_model_learn(struct learned_store *store, const struct row_model *model,
                     const struct row_count *counts, uint64_t now_us, struct arena *arena)
{
    struct factor_state *states = arena_array(arena, struct factor_state, model->factor_count + 1);
    const uint32_t *order = order_by_size(model, arena);
    for (uint32_t i = 0; i < model->estimate_count; i++) {
        const struct row_estimate *estimate = &model->estimates[order[i]];
        struct row_count count = counts[estimate->op_id];
        if (count.kind == ROW_COUNT_UNKNOWN)
            continue;
        double log_rows = estimate_again(store, model, estimate, states);
        double error = find_error(count, log_rows);
        bool is_exact = count.kind == ROW_COUNT_EXACT;
        if (error != 0 || (is_exact && count.rows > 0))
            divide_error(estimate, error, is_exact, states);
        if (count.rows > 0 && log(count.rows) - log_rows > -NEAR_BOUND)
            for (uint32_t k = 0; k < estimate->factor_count; k++)
                states[estimate->factors[k]].is_at_lower_bound = true;
    }
    for (uint32_t i = 0; i < model->factor_count; i++)
        if (states[i].is_observed)
            store_observation(store, &model->factors[i], states[i].belief, now_us);
}

bool row_model_has_moved(struct learned_store *store, const struct row_model *model)
{
    struct arena arena;
    arena_init(&arena, NULL);
    const double *changes = row_model_find_changes(store, model, &arena);
    bool has_moved = false;
    for (uint32_t i = 0; i < model->estimate_count && !has_moved; i++) {
        double log_rows = model->estimates[i].log_rows + changes[i];
        has_moved = fabs(fmax(log_rows, 0) - fmax(model->estimates[i].log_rows, 0)) > M_LN2;
    }
    arena_done(&arena);
    return has_moved;
}

bool row_model_is_refuted(struct learned_store *store, const struct row_model *model)
{
    struct arena arena;
    arena_init(&arena, NULL);
    struct row_model exact = row_model_copy(model, &arena);
    for (uint32_t i = 0; i < exact.factor_count; i++)
        exact.factors[i].keys[ROW_KEY_MAGNITUDE] = exact.factors[i].keys[ROW_KEY_SHAPE] = 0;
    bool has_moved = row_model_has_moved(store, &exact);
    arena_done(&arena);
    return has_moved;
}

double *row_model_find_changes(struct learned_store *store, const struct row_model *model,
                               struct arena *arena)
{
    struct factor_state *states = arena_array(arena, struct factor_state, model->factor_count + 1);
    double *changes = arena_array(arena, double, model->estimate_count + 1);
    for (uint32_t i = 0; i < model->estimate_count; i++)
        changes[i] = estimate_again(store, model, &model->estimates[i], states) -
                     model->estimates[i].log_rows;
    return changes;
}

struct row_model row_model_copy(const struct row_model *model, struct arena *arena)
{
    struct row_model copy = *model;
    if (!model->estimate_count)
        return (struct row_model){0};
    copy.factors = arena_memdup(arena, copy.factors, copy.factor_count * sizeof *copy.factors);
    copy.estimates =
        arena_memdup(arena, copy.estimates, copy.estimate_count * sizeof *copy.estimates);
    for (struct row_estimate *e = copy.estimates; e < copy.estimates + copy.estimate_count; e++)
        e->factors = arena_memdup(arena, e->factors, e->factor_count * sizeof *e->factors);
    return copy;
}
