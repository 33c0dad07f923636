/* train.c: fits the constants of cost.def to recorded pipelines.
 *
 *     train constants <PIPELINES   prints NAME VALUE for each fitted constant
 *     train scales <PIPELINES      prints default_scales.def
 *     train judge <PIPELINES       prints predictions for held-out templates and data sets
 *
 * Each input line has the data set number, the template number and the time in microseconds.
 * INDEX:VALUE pairs follow for the nonzero features and amounts, numbered in the order of
 * cairn_pipelines.
 */
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/hash.h"
#include "planner/learn/cost_fit.h"

enum { ROWS_MAX = 40000, FOLDS = 4, SETS_MAX = 8 };

static struct cost_example all[ROWS_MAX], learned[ROWS_MAX], held[ROWS_MAX];
static uint32_t set_of[ROWS_MAX], n_all, n_learned, n_held;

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

static struct cost_scales unscaled(void)
{
    struct cost_scales ones = {.network = 1};
    for (uint32_t k = 0; k < COST_COUNT; k++)
        ones.of[k] = 1;
    return ones;
}

static struct cost_scales fit_scales(void)
{
    struct cost_scales ones = unscaled(), scales;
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
    printf("#define SHIPPED_EXAMPLE_COUNT %u\n", n_all);
    for (uint32_t k = 0; k < COST_COUNT; k++)
        printf("[COST_%s] = %.2ff,\n", cost_constants[k].name, (double)scales.of[k]);
}

/* ---- predictions ---- */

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
        struct cost_scales ones = unscaled(), scales;
        cost_fit(learned, n_learned, &ones, &scales);
        for (const struct cost_example *e = held; e < held + n_held; e++)
            printf("%s %g %g %g\n", by_set ? "sets" : "templates", (double)e->cpu_us,
                   cost_example_analytic_us(e), cost_fit_predict(e, &scales));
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
    if (strcmp(verb, "scales") == 0) {
        print_scales();
    } else if (strcmp(verb, "constants") == 0) {
        print_constants();
    } else if (strcmp(verb, "judge") == 0 && n_all) {
        print_held_out(false);
        print_held_out(true);
    } else {
        fprintf(stderr, "usage: train constants|scales|judge <PIPELINES\n");
        return 2;
    }
    return 0;
}
