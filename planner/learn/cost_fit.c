/* cost_fit.c: fits, validates and stores the scales of the cost constants.
 *
 * The stored value has a little-endian u16 for each constant and then for the network, in units of
 * 1/1024. Its key is a hash of the constants, so a version with other constants starts from its own
 * shipped scales. The key LIVE_KEY has such a u16 for each value of enum live_cost. The key
 * ORIGIN_KEY has the number of examples (u32), and 1 if the model was promoted (u8). The former
 * model has the same values under keys that are larger by PLACE_STEP.
 */
#include "planner/learn/cost_fit.h"

#include <math.h>

#include "base/hash.h"
#include "planner/cost/live_cost.h"

enum { ROUNDS = 24, SCALE_MAX = 32, UNIT = 1024, FOLDS = 3, EXAMPLES_MIN = 16 };
enum { NETWORK_AT = 2 * COST_COUNT, STORED_BYTES = NETWORK_AT + 2, ORIGIN_BYTES = 5 };
enum { LIVE_KEY = 1, ORIGIN_KEY = 2, PLACE_STEP = 16 };

/* The prior counts as much as this many examples that consist of one constant. */
#define PRIOR_EXAMPLES 1.0
/* A factor that all constants share must be supported by more than this many of them. */
#define PRIOR_CONSTANTS 8
#define MOMENTUM 0.7
/* Even if all reads were local so far, those of another plan may not be. */
#define NETWORK_SCALE_MIN 0.25
/* New scales must reduce the error to this fraction, so that noise does not change plans. */
#define ERROR_SHARE_MAX 0.85

const struct cost_scales *cost_fit_shipped(void)
{
    static const struct cost_scales shipped = {{
#include "planner/learn/default_scales.def"
                                               },
                                               .network = 1,
                                               .live = {1, 1, 1}};
    return &shipped;
}

struct fitted_model cost_fit_shipped_model(void)
{
    return (struct fitted_model){*cost_fit_shipped(), SHIPPED_EXAMPLE_COUNT};
}

static float clamp_scale(double scale)
{
    return (float)fmax(fmin(scale, SCALE_MAX), 1.0 / SCALE_MAX);
}

/* Stores each constant's part of the predicted time in `parts`, and returns their sum. */
static double predict(const struct cost_example *e, const struct cost_scales *scales, double *parts)
{
    double sum = 0;
    for (uint32_t k = 0; k < COST_COUNT; k++) {
        double amount = (double)(e->amounts[k] * scales->of[k]);
        parts[k] = amount > 0 ? amount * cost_constant_on(&e->machine, k) : 0;
        sum += parts[k];
    }
    return sum;
}

double cost_fit_predict(const struct cost_example *example, const struct cost_scales *scales)
{
    double parts[COST_COUNT];
    return predict(example, scales, parts);
}

/* Returns the logarithm of the factor by which the measured constants typically differ from the
 * prior. The others follow it, or a faster machine would make rare operations look expensive. */
static double find_common_shift(const struct cost_scales *scales, const struct cost_scales *prior,
                                const double *weight)
{
    double sum = 0, total = PRIOR_CONSTANTS;
    for (uint32_t k = 0; k < COST_COUNT; k++) {
        double evidence = weight[k] / (weight[k] + PRIOR_EXAMPLES);
        sum += evidence * log((double)(scales->of[k] / prior->of[k]));
        total += evidence;
    }
    return sum / total;
}

/* Good plans hash only small inputs, so their times say little about large hash tables. A free fit
 * can then make it cheaper to hash a row than to probe with it, and the planner would hash the
 * larger input of a join. In each of these pairs, the first constant is at least the second. */
static void enforce_order(struct cost_scales *scales)
{
    static const enum cost_item pairs[][2] = {{COST_HASH_PUT, COST_HASH_FIND},
                                              {COST_HASH_PUT, COST_SIFTED},
                                              {COST_PUT_MISS, COST_FIND_MISS}};
    for (size_t i = 0; i < sizeof pairs / sizeof *pairs; i++) {
        enum cost_item high = pairs[i][0], low = pairs[i][1];
        double least = (double)scales->of[low] * cost_constants[low].us / cost_constants[high].us;
        scales->of[high] = clamp_scale(fmax((double)scales->of[high], least));
    }
}

/* Multiplicative updates keep the scales positive, and clipping limits the pull of outliers. */
void cost_fit(const struct cost_example *examples, uint32_t count, const struct cost_scales *prior,
              struct cost_scales *out)
{
    double steps[COST_COUNT] = {0};
    *out = *prior;
    for (int round = 0; round < ROUNDS; round++) {
        double pull[COST_COUNT] = {0}, weight[COST_COUNT] = {0}, parts[COST_COUNT];
        for (const struct cost_example *e = examples; e < examples + count; e++) {
            double sum = predict(e, out, parts);
            double error = fmax(fmin(log((double)e->cpu_us / sum), 1), -1);
            for (uint32_t k = 0; k < COST_COUNT; k++) {
                weight[k] += parts[k] / sum;
                pull[k] += parts[k] / sum * error;
            }
        }
        double shift = find_common_shift(out, prior, weight);
        for (uint32_t k = 0; k < COST_COUNT; k++) {
            double to_prior = shift + log((double)(prior->of[k] / out->of[k]));
            double step = (pull[k] + PRIOR_EXAMPLES * to_prior) / (weight[k] + PRIOR_EXAMPLES);
            steps[k] = step + MOMENTUM * steps[k];
            out->of[k] = clamp_scale((double)out->of[k] * exp(steps[k]));
        }
        enforce_order(out);
    }
}

double cost_fit_error(const struct cost_example *examples, uint32_t count,
                      const struct cost_scales *scales)
{
    double sum = 0, parts[COST_COUNT];
    for (const struct cost_example *e = examples; e < examples + count; e++)
        sum += fabs(log((double)e->cpu_us / predict(e, scales, parts)));
    return sum / count;
}

bool cost_fit_improve(struct cost_example *examples, uint32_t count, struct cost_scales *scales)
{
    uint32_t held_count = 0;
    for (uint32_t i = 0; i < count; i++) {
        if (examples[i].template % FOLDS)
            continue;
        struct cost_example held = examples[i];
        examples[i] = examples[held_count];
        examples[held_count++] = held;
    }
    if (held_count < EXAMPLES_MIN || count - held_count < EXAMPLES_MIN)
        return false;
    struct cost_scales candidate;
    cost_fit(examples + held_count, count - held_count, cost_fit_shipped(), &candidate);
    if (cost_fit_error(examples, held_count, &candidate) >=
        ERROR_SHARE_MAX * cost_fit_error(examples, held_count, scales))
        return false;
    memcpy(scales->of, candidate.of, sizeof scales->of);
    return true;
}

void cost_fit_add_wait(struct network_waits *waits, double predicted_us, double measured_us)
{
    if (predicted_us <= 0)
        return;
    waits->count++;
    waits->log_sum += log1p(fmin(measured_us / predicted_us, SCALE_MAX));
}

static bool improve_scale(const struct network_waits *waits, float *current)
{
    if (waits->count < EXAMPLES_MIN)
        return false;
    double scale = fmax(expm1(waits->log_sum / waits->count), NETWORK_SCALE_MIN);
    if (fabs(log(scale / (double)*current)) < M_LN2)
        return false;
    *current = clamp_scale(scale);
    return true;
}

bool cost_fit_improve_network(const struct network_waits *waits, struct cost_scales *scales)
{
    return improve_scale(waits, &scales->network);
}

/* A cause counts only if it is a third of the prediction, or the other errors would drown it. */
void cost_fit_add_live(struct live_times *times, const struct cost_actual *row,
                       const struct cost_scales *scales)
{
    double us[LIVE_COSTS], predicted_us = cost_fit_predict(&row->example, scales);
    for (enum live_cost cost = 0; cost < LIVE_COSTS; cost++) {
        us[cost] = (double)row->live[cost] * live_cost_unit_us(cost);
        predicted_us += us[cost];
    }
    /* A scan without disk reads has waited only for a core. */
    double waited_us = row->live[LIVE_DISK_READ] > 0 ? row->measured.storage : 0;
    double excess_us = row->measured.cpu + waited_us - predicted_us;
    for (enum live_cost cost = 0; cost < LIVE_COSTS; cost++)
        if (3 * us[cost] >= predicted_us && us[cost] >= MODEL_LEAST_US)
            cost_fit_add_wait(&times->of[cost], us[cost], fmax(us[cost] + excess_us, 0));
}

bool cost_fit_improve_live(const struct live_times *times, struct cost_scales *scales)
{
    bool is_improved = false;
    for (enum live_cost cost = 0; cost < LIVE_COSTS; cost++)
        is_improved |= improve_scale(&times->of[cost], &scales->live[cost]);
    return is_improved;
}

static uint64_t hash_constants(void)
{
    uint64_t hash = 0;
    for (uint32_t k = 0; k < COST_COUNT; k++)
        hash = hash_combine(hash, (uint64_t)(cost_constants[k].us * 1e9));
    return hash;
}

/* Stores a model, or deletes the stored one if `model` is NULL. */
static void put_model(struct learned_store *store, enum fitted_place place,
                      const struct fitted_model *model, uint64_t now_us)
{
    uint8_t bytes[STORED_BYTES] = {0}, live[2 * LIVE_COSTS] = {0}, origin[ORIGIN_BYTES] = {0};
    uint64_t step = (uint64_t)PLACE_STEP * place;
    if (model) {
        const struct cost_scales *scales = &model->scales;
        store_le16(bytes + NETWORK_AT, (uint16_t)lroundf(scales->network * UNIT));
        for (size_t k = 0; k < COST_COUNT; k++)
            store_le16(bytes + 2 * k, (uint16_t)lroundf(scales->of[k] * UNIT));
        for (size_t k = 0; k < LIVE_COSTS; k++)
            store_le16(live + 2 * k, (uint16_t)lroundf(scales->live[k] * UNIT));
        store_le32(origin, model->example_count);
        origin[4] = model->is_promoted;
    }
    learned_store_put(store, LEARNED_COSTS, hash_constants() + step, bytes,
                      model ? sizeof bytes : 0, now_us);
    learned_store_put(store, LEARNED_COSTS, LIVE_KEY + step, live, model ? sizeof live : 0, now_us);
    learned_store_put(store, LEARNED_COSTS, ORIGIN_KEY + step, origin, model ? sizeof origin : 0,
                      now_us);
}

static bool read_value(struct learned_store *store, uint64_t key, uint8_t *out, size_t size)
{
    return learned_store_get(store, LEARNED_COSTS, key, out, size) == size;
}

static bool read_scales(struct learned_store *store, uint64_t step, struct cost_scales *out)
{
    uint8_t bytes[STORED_BYTES], live[2 * LIVE_COSTS];
    *out = *cost_fit_shipped();
    if (read_value(store, LIVE_KEY + step, live, sizeof live))
        for (size_t k = 0; k < LIVE_COSTS; k++)
            out->live[k] = clamp_scale((double)load_le16(live + 2 * k) / UNIT);
    if (!read_value(store, hash_constants() + step, bytes, sizeof bytes))
        return false;
    out->network = clamp_scale((double)load_le16(bytes + NETWORK_AT) / UNIT);
    for (size_t k = 0; k < COST_COUNT; k++)
        out->of[k] = clamp_scale((double)load_le16(bytes + 2 * k) / UNIT);
    return true;
}

bool cost_fit_find(struct learned_store *store, enum fitted_place place, struct fitted_model *out)
{
    uint64_t step = (uint64_t)PLACE_STEP * place;
    uint8_t origin[ORIGIN_BYTES];
    *out = cost_fit_shipped_model();
    if (!read_scales(store, step, &out->scales))
        return false;
    bool has_origin = read_value(store, ORIGIN_KEY + step, origin, sizeof origin);
    out->example_count = has_origin ? load_le32(origin) : 0;
    out->is_promoted = has_origin && origin[4];
    return true;
}

void cost_fit_load(struct learned_store *store, struct cost_scales *out)
{
    read_scales(store, 0, out);
}

void cost_fit_adopt(struct learned_store *store, const struct fitted_model *model, uint64_t now_us)
{
    struct fitted_model current;
    bool has_current = cost_fit_find(store, FITTED_CURRENT, &current);
    put_model(store, FITTED_FORMER, has_current ? &current : NULL, now_us);
    put_model(store, FITTED_CURRENT, model, now_us);
}

bool cost_fit_roll_back(struct learned_store *store, uint64_t now_us)
{
    struct fitted_model model;
    if (!cost_fit_find(store, FITTED_CURRENT, &model))
        return false;
    bool has_former = cost_fit_find(store, FITTED_FORMER, &model);
    put_model(store, FITTED_CURRENT, has_former ? &model : NULL, now_us);
    put_model(store, FITTED_FORMER, NULL, now_us);
    return true;
}
