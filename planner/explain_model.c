/* explain_model.c: the output of EXPLAIN (COST MODEL). */
#include "planner/explain_model.h"

static void put_choice(const struct cost_choice *c, struct buf *out)
{
    static const char *const reasons[] = {
        [CHOICE_ANALYTIC] = "by the analytic model",
        [CHOICE_AGREED] = "by the analytic model, which the trained one does not overrule",
        [CHOICE_OUT_OF_RANGE] = "by the analytic model: the trained one has seen nothing like it",
        [CHOICE_LEARNED] = "by the trained model, against the analytic one",
        [CHOICE_REMEMBERED] = "by plan memory, against the trained model"};
    if (c->reason == CHOICE_NONE) {
        buf_put_text(out, "Choice: by the analytic model; no joins were worth a second opinion\n");
        return;
    }
    buf_printf(out, "Choice: %s\n", reasons[c->reason]);
    buf_printf(out, "  Joins: %s %.3f ms, rows=%.0f bound=%.0f\n", c->chosen, c->chosen_us / 1e3,
               c->rows, c->rows_bound);
    buf_printf(out, "  Runner-up: %s %.3f ms (%.2f times), of %u plans\n", c->runner_up,
               c->runner_up_us / 1e3, c->runner_up_us / c->chosen_us, c->n_plans);
    if (c->dispute)
        buf_printf(out, "  Dispute: %llu\n", (unsigned long long)c->dispute);
}

static void put_predictions(const char *title, const struct cost_shape *s, uint32_t pipeline,
                            const struct cost_rows *rows, const struct cost_model *model,
                            struct buf *out)
{
    struct cost_example e;
    double source, leaving;
    bool in_range = true;
    cost_pipeline_rows(s, pipeline, rows, &source, &leaving);
    cost_example_of(s, pipeline, rows, &e);
    buf_printf(out, "  %s: rows=%.0f -> %.0f analytic=%.3f ms", title, source, leaving,
               cost_model_predict(NULL, &e, NULL) / 1e3);
    if (model)
        buf_printf(out, " trained=%.3f ms", cost_model_predict(model, &e, &in_range) / 1e3);
    buf_put_text(out, in_range ? "" : " (out of range)");
}

void plan_explain_model(const struct plan *plan, const struct plan_actual *actual,
                        const struct cost_model *model, const struct cost_choice *choice,
                        struct buf *out)
{
    struct arena arena;
    struct cost_shape s;
    arena_init(&arena, NULL);
    cost_shape_init(plan, &arena, &s);
    struct cost_rows *planned = arena_array(&arena, struct cost_rows, s.n_ops + 1);
    struct cost_rows *counted = arena_array(&arena, struct cost_rows, s.n_ops + 1);
    cost_rows_planned(&s, planned);
    if (actual)
        cost_rows_actual(&s, actual, counted);
    for (uint32_t i = 0; i < s.n_pipelines; i++) {
        struct buf name = {0};
        struct cost_time measured;
        cost_pipeline_name(&s, i, &name);
        if (name.len) { /* A pipeline without a name belongs to a subplan and is not listed. */
            buf_printf(out, "CPU of pipeline %u (%s)\n", i, buf_text(&name));
            put_predictions("Estimated", &s, i, planned, model, out);
            buf_put_text(out, "\n");
        }
        if (actual && cost_measured(&s, i, actual, &measured)) {
            put_predictions("Met", &s, i, counted, model, out);
            buf_printf(out, " actual=%.3f ms\n", measured.cpu / 1e3);
        }
        buf_done(&name);
    }
    put_choice(choice, out);
    arena_done(&arena);
}
