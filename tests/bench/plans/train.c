/* train.c: fits the constants of cost.def and trains the default cost model from recorded
 * pipelines.
 *
 *     train constants <PIPELINES   prints NAME VALUE for each fitted constant
 *     train scales <PIPELINES      prints default_scales.def
 *     train model <PIPELINES       prints default_model.def
 *     train judge <PIPELINES       prints predictions for held-out templates and data sets
 *     train inputs <PIPELINES      prints the inputs of the trees, for use by another learner
 *
 * Each input line has the data set number, the template number and the time in microseconds.
 * INDEX:VALUE pairs follow for the nonzero features and amounts, numbered in the order of
 * cairn_pipelines.
 */
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "base/hash.h"
#include "planner/learn/cost_fit.h"

enum { ROWS_MAX = 40000, TREES = 100, LEAVES = 16, FOLDS = 4, SETS_MAX = 8, TIMED_ROWS = 20000 };

static struct cost_example all[ROWS_MAX], learned[ROWS_MAX], held[ROWS_MAX];
static uint32_t set_of[ROWS_MAX], n_all, n_learned, n_held;
static struct cost_model model, other;

static bool read_example(char *at, struct cost_example *e, uint32_t *set)
{
    *e = (struct cost_example){0};
    *set = (uint32_t)strtoul(at, &at, 10);
    e->template = hash_combine(strtoull(at, &at, 10), 1);
    e->cpu_us = strtof(at, &at);
    while (*at == ' ') {
        unsigned long place = strtoul(at, &at, 10);
        if (*at != ':' || place >= COST_FEATURE_COUNT + COST_COUNT)
            return false;
        *(place < COST_FEATURE_COUNT ? &e->features[place]
                                     : &e->amounts[place - COST_FEATURE_COUNT]) =
            strtof(at + 1, &at);
    }
    return *at == '\n' && *set < SETS_MAX;
}

/* ---- constants ---- */

static struct cost_scales fit_scales(void)
{
    struct cost_scales ones = {.network = 1}, scales;
    for (uint32_t k = 0; k < COST_COUNT; k++)
        ones.of[k] = 1;
    cost_fit(all, n_all, &ones, &scales);
    fprintf(stderr, "The mean error of %u pipelines is a factor of %.2f, and %.2f with scales.\n",
            n_all, exp(cost_fit_error(all, n_all, &ones)),
            exp(cost_fit_error(all, n_all, &scales)));
    return scales;
}

static void print_constants(void)
{
    struct cost_scales scales = fit_scales();
    for (uint32_t k = 0; k < COST_COUNT; k++)
        if (cost_constants[k].fitted)
            printf("%s %.2g\n", cost_constants[k].name,
                   cost_constants[k].us * (double)scales.of[k]);
}

static void print_scales(void)
{
    struct cost_scales scales = fit_scales();
    printf("/* default_scales.def: the shipped scales of the cost constants; by "
           "`make train-default`. */\n");
    for (uint32_t k = 0; k < COST_COUNT; k++)
        printf("[COST_%s] = %.2ff,\n", cost_constants[k].name, (double)scales.of[k]);
}

/* ---- the model ---- */

static void print_model(void)
{
    struct buf bytes = {0};
    if (n_all)
        cost_model_train(NULL, all, n_all, TREES, LEAVES, &model);
    cost_model_encode(&model, &bytes);
    printf("/* default_model.def: the shipped cost model (model_codec.c), from %u pipelines; by "
           "`make train-default`. */",
           n_all);
    for (size_t i = 0; i < bytes.len; i++)
        printf("%s%u,", i % 64 ? "" : "\n", bytes.data[i]);
    printf("\n");
    buf_done(&bytes);
}

static void divide(bool by_set, uint32_t part)
{
    n_learned = n_held = 0;
    for (uint32_t i = 0; i < n_all; i++) {
        if ((by_set ? set_of[i] : all[i].template % FOLDS) == part)
            held[n_held++] = all[i];
        else
            learned[n_learned++] = all[i];
    }
}

/* Prints each pipeline's measured time, its analytic estimate, and the prediction of a model
 * trained without its data set or template. */
static void print_held_out(bool by_set)
{
    for (uint32_t part = 0; part < (by_set ? SETS_MAX : FOLDS); part++) {
        divide(by_set, part);
        if (!n_held || !n_learned)
            continue;
        cost_model_train(NULL, learned, n_learned, TREES, LEAVES, &model);
        for (const struct cost_example *e = held; e < held + n_held; e++)
            printf("%s %g %g %g\n", by_set ? "sets" : "templates", (double)e->cpu_us,
                   cost_model_predict(NULL, e, NULL), cost_model_predict(&model, e, NULL));
    }
}

static void print_training_time(void)
{
    struct timespec start, end;
    for (uint32_t i = 0; i < TIMED_ROWS; i++)
        learned[i] = all[i % n_all];
    clock_gettime(CLOCK_THREAD_CPUTIME_ID, &start);
    cost_model_train(NULL, learned, TIMED_ROWS, TREES, LEAVES, &model);
    clock_gettime(CLOCK_THREAD_CPUTIME_ID, &end);
    for (uint32_t i = 0; i < TIMED_ROWS; i++)
        learned[TIMED_ROWS - 1 - i] = all[i % n_all];
    cost_model_train(NULL, learned, TIMED_ROWS, TREES, LEAVES, &other);
    struct buf a = {0}, b = {0};
    cost_model_encode(&model, &a);
    cost_model_encode(&other, &b);
    printf("note training from %d pipelines: %.2f s; from the same in another order: %s bytes\n",
           TIMED_ROWS,
           (double)(end.tv_sec - start.tv_sec) + (double)(end.tv_nsec - start.tv_nsec) / 1e9,
           a.len == b.len && memcmp(a.data, b.data, a.len) == 0 ? "the same" : "OTHER");
    buf_done(&a);
    buf_done(&b);
}

static void print_inputs(void)
{
    for (uint32_t i = 0; i < n_all; i++) {
        float inputs[MODEL_INPUTS];
        double us = cost_inputs(&all[i], inputs);
        printf("%u %u %g", set_of[i], (unsigned)(all[i].template % FOLDS),
               log((double)all[i].cpu_us / us));
        for (uint32_t k = 0; k < MODEL_INPUTS; k++)
            printf(" %g", (double)inputs[k]);
        printf("\n");
    }
}

int main(int argc, char **argv)
{
    const char *verb = argc == 2 ? argv[1] : "";
    static char line[8192];
    for (uint32_t number = 1; *verb && n_all < ROWS_MAX && fgets(line, sizeof line, stdin);
         number++) {
        if (!read_example(line, &all[n_all], &set_of[n_all])) {
            fprintf(stderr, "train: line %u is no pipeline\n", number);
            return 1;
        }
        n_all += cost_example_counts(&all[n_all]);
    }
    if (strcmp(verb, "model") == 0) {
        print_model();
    } else if (strcmp(verb, "scales") == 0) {
        print_scales();
    } else if (strcmp(verb, "constants") == 0) {
        print_constants();
    } else if (strcmp(verb, "inputs") == 0) {
        print_inputs();
    } else if (strcmp(verb, "judge") == 0 && n_all) {
        print_held_out(false);
        print_held_out(true);
        print_training_time();
    } else {
        fprintf(stderr, "usage: train constants|scales|model|judge|inputs <PIPELINES\n");
        return 2;
    }
    return 0;
}
