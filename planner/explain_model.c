/* explain_model.c: the output of EXPLAIN (COST MODEL). */
#include "planner/explain_model.h"

#include "planner/learn/cost_fit.h"

static void put_predictions(const char *title, const struct cost_shape *s, uint32_t pipeline,
                            const struct cost_rows *rows, const struct cost_scales *scales,
                            struct buf *out)
{
    struct cost_example e;
    double source, leaving;
    cost_pipeline_rows(s, pipeline, rows, &source, &leaving);
    cost_example_of(s, pipeline, rows, &e);
    buf_printf(out, "  %s: rows=%.0f -> %.0f analytic=%.3f ms", title, source, leaving,
               cost_example_analytic_us(&e) / 1e3);
    if (scales)
        buf_printf(out, " trained=%.3f ms", cost_fit_predict(&e, scales) / 1e3);
}

void plan_explain_model(const struct plan *plan, const struct plan_actual *actual,
                        const struct cost_scales *scales, bool is_trained_choice, struct buf *out)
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
            put_predictions("Estimated", &s, i, planned, scales, out);
            buf_put_text(out, "\n");
        }
        if (actual && cost_measured(&s, i, actual, &measured)) {
            put_predictions("Met", &s, i, counted, scales, out);
            buf_printf(out, " actual=%.3f ms\n", measured.cpu / 1e3);
        }
        buf_done(&name);
    }
    buf_printf(out, "Choice: by the %s model\n", is_trained_choice ? "trained" : "analytic");
    arena_done(&arena);
}

void plan_explain_joins(const struct join_choice *choice, struct buf *out)
{
    if (!choice->plan_count)
        return;

    buf_printf(out, "  Joins: %s %.3f ms, rows=%.0f bound=%.0f\n", choice->chosen,
               choice->chosen_us / 1e3, choice->rows, choice->rows_bound);
    buf_printf(out, "  Runner-up: %s %.3f ms (%.2f times), of %u plans\n", choice->runner_up,
               choice->runner_up_us / 1e3, choice->runner_up_us / choice->chosen_us,
               choice->plan_count);
}
