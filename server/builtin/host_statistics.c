/* host_statistics.c: the system tables that show what the planner knows: pg_stats (what ANALYZE
 * found) and cairn_pipelines (what pipelines cost, planner/cost/actual.h). */
#include "server/builtin/host_statistics.h"

#include <string.h>

#include "executor/remote.h"
#include "planner/catalog/catalog_type.h"
#include "planner/catalog/deparse/extended_statistics.h"
#include "planner/catalog/deparse/statistics_expression.h"
#include "planner/catalog/deparse/system_def.h"
#include "planner/catalog/privilege/policy.h"
#include "server/builtin/host_access.h"
#include "server/builtin/host_int.h"
#include "server/session/session_role.h"
#include "types/type/array.h"

/* ---- pg_stats ---- */

/* In text form, as pg_stats shows them whatever their type. */
static void add_values(struct system_rows *rows, const struct session *s, const char *column,
                       const struct stat_column *c, const struct datum *values, uint32_t n)
{
    if (!n)
        return;
    struct type_env env = {.names = &catalog_type_names, .names_ctx = (void *)&s->view};
    struct arena arena;
    struct array_builder b;
    struct buf text = {0};
    arena_init(&arena, NULL);
    array_begin(&b, TYPE_TEXT);
    for (uint32_t i = 0; i < n; i++) {
        struct err ignored;
        buf_reset(&text);
        if (type_out(&env, c->type, &values[i], &text, &ignored))
            buf_reset(&text);
        struct datum word = datum_bytes(text.data, (uint32_t)text.len);
        array_add(&b, &word);
    }
    struct datum array = array_end(&b, &arena);
    system_row_datum(rows, column, &array);
    buf_done(&text);
    arena_done(&arena);
}

static void add_floats(struct system_rows *rows, const char *column, const float *values,
                       uint32_t n)
{
    if (!n)
        return;
    struct arena arena;
    struct array_builder b;
    arena_init(&arena, NULL);
    array_begin(&b, TYPE_FLOAT4);
    for (uint32_t i = 0; i < n; i++) {
        struct datum d = {.kind = PHYS_FLOAT32, .dec_scale = -1, .u.f32 = values[i]};
        array_add(&b, &d);
    }
    struct datum array = array_end(&b, &arena);
    system_row_datum(rows, column, &array);
    arena_done(&arena);
}

static void add_distribution(struct system_rows *rows, const struct session *s,
                             const struct stat_column *c)
{
    system_row_int(rows, "inherited", false);
    system_row_float(rows, "null_frac", c->null_frac);
    system_row_int(rows, "avg_width", (int64_t)(c->width + 0.5));
    system_row_float(rows, "n_distinct", c->distinct);
    add_values(rows, s, "most_common_vals", c, c->common, c->n_common);
    add_floats(rows, "most_common_freqs", c->common_frac, c->n_common);
    add_values(rows, s, "histogram_bounds", c, c->bounds, c->n_bounds);
}

static void add_column(struct system_rows *rows, const struct session *s,
                       const struct cat_object *table, const struct stat_column *c)
{
    const struct cat_column *column = cat_column_at(table->relation, c->attnum);
    if (!column || column->dropped || column->is_virtual || column->type_oid != c->type)
        return;
    system_row_begin(rows);
    system_row_text(rows, "schemaname",
                    catalog_view_namespace_name(&s->view, table->namespace_oid));
    system_row_text(rows, "tablename", table->name);
    system_row_text(rows, "attname", column->name);
    add_distribution(rows, s, c);
}

/* Adds a row of pg_statistic. The common values are in slot 1, and the histogram follows them. */
static void add_slots(struct system_rows *rows, const struct session *s,
                      const struct cat_object *table, const struct stat_column *c)
{
    enum { KIND_COMMON_VALUES = 1, KIND_HISTOGRAM = 2 };
    const struct cat_column *column = cat_column_at(table->relation, c->attnum);
    if (!column || column->dropped || column->is_virtual || column->type_oid != c->type)
        return;
    system_row_begin(rows);
    system_row_int(rows, "starelid", table->oid);
    system_row_int(rows, "staattnum", c->attnum);
    system_row_float(rows, "stanullfrac", c->null_frac);
    system_row_int(rows, "stawidth", (int64_t)(c->width + 0.5));
    system_row_float(rows, "stadistinct", c->distinct);
    system_row_int(rows, "stakind1", c->n_common ? KIND_COMMON_VALUES : 0);
    add_floats(rows, "stanumbers1", c->common_frac, c->n_common);
    add_values(rows, s, "stavalues1", c, c->common, c->n_common);
    system_row_int(rows, c->n_common ? "stakind2" : "stakind1", c->n_bounds ? KIND_HISTOGRAM : 0);
    add_values(rows, s, c->n_common ? "stavalues2" : "stavalues1", c, c->bounds, c->n_bounds);
}

void host_add_stats(struct system_rows *rows, const struct session *s, bool as_slots)
{
    uint64_t at = 0;
    const struct cat_object *obj;
    while ((obj = system_rows_next(rows, CLASS_RELATION, &at))) {
        const struct stat_table *t = obj->relation ? obj->relation->statistics : NULL;
        for (uint32_t i = 0; t && i < t->n_columns; i++)
            if (t->columns[i].attnum > 0 &&
                statistics_are_visible(&s->view, obj, t->columns[i].attnum))
                (as_slots ? add_slots : add_column)(rows, s, obj, &t->columns[i]);
    }
}

/* ---- pg_stats_ext_exprs ---- */

static int add_expression(struct system_rows *rows, const struct session *s,
                          const struct cat_object *group, const char *bound, struct err *err)
{
    const struct catalog_view *view = &s->view;
    const struct cat_object *table = catalog_view_object(view, group->parent_oid);
    /* An expression can read any column, so only the table's owner may see its values. */
    if (!table || !session_acts_as(s, table->owner) ||
        policies_apply_to_role(view, table, view->role_oid))
        return 0;
    const struct cat_object *owner = catalog_view_object(view, group->owner);
    const struct stat_column *c = statistics_expression_find(table->relation, bound);
    struct catalog_view shown = *view;
    struct session_host host;
    struct buf text = {0};
    session_host_init(&host, (struct session *)s, view, 0);
    session_host_show(&host, s, &shown);
    int rc = system_def_expr(&shown, bound, table->oid, &text, err);
    system_row_begin(rows);
    system_row_text(rows, "schemaname", catalog_view_namespace_name(view, table->namespace_oid));
    system_row_text(rows, "tablename", table->name);
    system_row_text(rows, "statistics_schemaname",
                    catalog_view_namespace_name(view, group->namespace_oid));
    system_row_text(rows, "statistics_name", group->name);
    if (owner)
        system_row_text(rows, "statistics_owner", owner->name);
    system_row_text(rows, "expr", buf_text(&text));
    if (c)
        add_distribution(rows, s, c);
    buf_done(&text);
    return rc;
}

int host_add_expression_stats(struct system_rows *rows, const struct session *s, struct err *err)
{
    const struct cat_object *obj;
    for (uint64_t at = 0; (obj = system_rows_next(rows, CLASS_COLUMN_GROUP, &at));) {
        struct column_group group = column_group_of(obj);
        for (uint32_t i = 0; i < group.expression_count; i++)
            if (add_expression(rows, s, obj, group.expressions[i], err))
                return err->code;
    }
    return 0;
}

/* ---- cairn_pipelines ---- */

static void add_time(struct system_rows *rows, const char *const names[3],
                     const struct cost_time *t)
{
    system_row_float(rows, names[0], t->cpu);
    system_row_float(rows, names[1], t->storage);
    system_row_float(rows, names[2], t->network);
}

static void add_pipeline(void *ctx, uint64_t shape, const char *operators, uint64_t seen,
                         const struct cost_actual *a)
{
    static const char *const measured[] = {"cpu_us", "storage_us", "network_us"};
    static const char *const predicted[] = {"cpu_predicted_us", "storage_predicted_us",
                                            "network_predicted_us"};
    struct system_rows *rows = ctx;
    system_row_begin(rows);
    system_row_int(rows, "shape", (int64_t)shape);
    system_row_text(rows, "operators", operators);
    system_row_int(rows, "seen", (int64_t)seen);
    system_row_int(rows, "recorded_at", a->at_us);
    system_row_int(rows, "plan", (int64_t)a->plan);
    system_row_int(rows, "pipeline", a->pipeline);
    system_row_float(rows, "source_rows", a->source_rows);
    system_row_float(rows, "rows", a->rows);
    system_row_float(rows, "rows_planned", a->rows_planned);
    system_row_float(rows, "planned_us", cost_sum(&a->planned));
    add_time(rows, measured, &a->measured);
    add_time(rows, predicted, &a->predicted);
    system_row_int(rows, "network_bytes", (int64_t)a->network_bytes);
    add_floats(rows, "features", a->example.features, COST_FEATURE_COUNT);
    add_floats(rows, "amounts", a->example.amounts, COST_COUNT);
    system_row_int(rows, "learned_from", cost_example_counts(&a->example));
}

void host_add_pipelines(struct system_rows *rows, const struct session *s)
{
    cost_log_each(s->sql_core->pipelines, add_pipeline, rows);
    if (s->node->remote)
        cost_log_each(exec_remote_log(s->node->remote, s->task), add_pipeline, rows);
}
