/* param_probe.c: records probes and classifies parameter values. */
#include "planner/opt/node/param_probe.h"

#include <math.h>

#include "base/config/optimization.h"
#include "types/func/func_oid.h"
#include "types/type/array.h"
#include "types/type/like_prefix.h"
#include "types/type/user_type.h"

enum {
    SIZE_STEP = 4, /* The ratio between the sizes of neighboring classes. */
    SIZE_CLASS_MAX = 12,
    FREQUENCY_STEP = 8,
    FREQUENCY_CLASS_MAX = 8,
    RANGE_STEP = 8,
    RANGE_CLASS_GENERIC = 3, /* The class nearest to the generic estimate for two bounds. */
    RANGE_CLASS_MAX = 5,
    SESSION_TRAITS = EXPR_HAS_STABLE | EXPR_HAS_HOST | EXPR_HAS_SETTING,
};

/* The fields of a row can change with the catalog, and its value cannot be read without it. */
static bool is_unsuitable(const struct expr *e)
{
    return e->op == EXPR_COLUMN || e->op == EXPR_BOUND || e->op == EXPR_DEFAULT ||
           type_is_record(e->type);
}

/* Returns whether `e` reads only parameters, and has no other traits than `allowed`. */
static bool is_computable(const struct expr *e, uint32_t allowed)
{
    return !expr_contains(e, is_unsuitable) &&
           !(expr_traits(e) & ~(allowed | EXPR_FALLIBLE | EXPR_HAS_PARAM));
}

bool param_probe_accepts(const struct expr *e)
{
    return (expr_traits(e) & EXPR_HAS_PARAM) && is_computable(e, 0);
}

static bool is_setting_call(const struct expr *e)
{
    return e->op == EXPR_FUNC &&
           (e->func == FN_CURRENT_SETTING_TEXT || e->func == FN_CURRENT_SETTING_TEXT_BOOL);
}

static bool reads_setting(const struct expr *e)
{
    return expr_contains(e, is_setting_call);
}

bool param_probe_may_estimate(const struct expr *e)
{
    uint32_t traits = expr_traits(e);
    if (traits & EXPR_HAS_HOST)
        return reads_setting(e) && is_computable(e, SESSION_TRAITS);
    return (traits & EXPR_HAS_PARAM) && is_computable(e, 0);
}

static bool is_range(const struct param_probe *probe)
{
    return probe->kind >= PROBE_BELOW;
}

static bool is_acceptable(const struct param_probe *probe)
{
    const struct expr *high = probe->high ? probe->high : probe->expr;
    if (probe->kind == PROBE_FREQUENCY)
        return param_probe_may_estimate(probe->expr);
    if (!is_range(probe))
        return param_probe_accepts(probe->expr);

    bool varies = ((expr_traits(probe->expr) | expr_traits(high)) & EXPR_HAS_PARAM) ||
                  reads_setting(probe->expr) || reads_setting(high);
    return varies && is_computable(probe->expr, SESSION_TRAITS) &&
           is_computable(high, SESSION_TRAITS);
}

/* ---- recording ---- */

static struct stat_column *copy_column(const struct stat_column *from, bool with_histogram,
                                       struct arena *arena)
{
    struct stat_column copy = {
        .attnum = from->attnum,
        .type = from->type,
        .null_frac = from->null_frac,
        .distinct = from->distinct,
        .n_common = from->n_common,
        .common = arena_array(arena, struct datum, from->n_common),
        .common_frac = arena_memdup(arena, from->common_frac, from->n_common * sizeof(float))};
    for (uint32_t i = 0; i < from->n_common; i++)
        copy.common[i] = datum_copy(&from->common[i], arena);
    copy.n_bounds = with_histogram ? from->n_bounds : 0;
    copy.bounds = arena_array(arena, struct datum, copy.n_bounds);
    for (uint32_t i = 0; i < copy.n_bounds; i++)
        copy.bounds[i] = datum_copy(&from->bounds[i], arena);
    return arena_memdup(arena, &copy, sizeof copy);
}

static void record(struct param_probes *all, struct param_probe probe)
{
    if (!all->items)
        all->items = arena_array(all->arena, struct param_probe, PARAM_PROBES_MAX);
    probe.expr = expr_copy(all->arena, probe.expr);
    probe.high = probe.high ? expr_copy(all->arena, probe.high) : NULL;
    probe.column = probe.column ? copy_column(probe.column, is_range(&probe), all->arena) : NULL;
    all->items[all->count++] = probe;
}

void param_probes_copy(struct param_probes *out, const struct param_probes *from,
                       struct arena *arena)
{
    *out = (struct param_probes){.arena = arena};
    for (uint32_t i = 0; i < from->count; i++)
        record(out, from->items[i]);
}

/* A column is identified by its number, so that the partitions of a table share a probe. The
 * policies of many tables read the same setting, so its probes also tell those tables apart. */
static bool has_same_column(const struct param_probe *a, const struct param_probe *b)
{
    return a->column->attnum == b->column->attnum &&
           (a->table_oid == b->table_oid || !reads_setting(a->expr));
}

static int classify_by_settings(struct param_probes *all, uint32_t index);

static int find_class(struct param_probes *all, struct param_probe probe)
{
    if (!all || !OPTIMIZATION(plan_variants) || !is_acceptable(&probe))
        return 0;
    for (uint32_t i = 0; i < all->count; i++) {
        const struct param_probe *other = &all->items[i];
        if (other->kind == probe.kind && expr_equal(other->expr, probe.expr) &&
            (other->high && probe.high ? expr_equal(other->high, probe.high)
                                       : other->high == probe.high) &&
            (!probe.column || has_same_column(other, &probe)))
            return all->classes[i];
    }
    if (all->is_classified || all->count == PARAM_PROBES_MAX)
        return 0;

    record(all, probe);
    return all->session ? classify_by_settings(all, all->count - 1) : 0;
}

enum probe_truth param_probe_truth(struct param_probes *all, struct expr *e)
{
    return (enum probe_truth)find_class(all, (struct param_probe){PROBE_TRUTH, e});
}

/* These kinds of node have no other use for `extra`. */
static bool may_have_size(const struct expr *e)
{
    return e->op == EXPR_PARAM || e->op == EXPR_FUNC || e->op == EXPR_CAST_ARRAY ||
           e->op == EXPR_RELABEL || e->op == EXPR_COALESCE || e->op == EXPR_LEAST;
}

void param_probe_set_size(struct expr *e, double size, struct arena *arena)
{
    if (may_have_size(e) && (expr_traits(e) & EXPR_HAS_PARAM))
        e->extra = arena_memdup(arena, &size, sizeof size);
}

double param_probe_size_of(const struct expr *e, double otherwise)
{
    return may_have_size(e) && e->extra ? fmax(*(const double *)e->extra, 2) : otherwise;
}

void param_probe_size(struct param_probes *all, struct expr *e, struct arena *arena)
{
    int magnitude = may_have_size(e) ? find_class(all, (struct param_probe){PROBE_SIZE, e}) : 0;
    if (magnitude)
        param_probe_set_size(e, pow(SIZE_STEP, magnitude), arena);
}

static bool is_skewed(const struct stat_column *column, double table_rows)
{
    if (!column || !column->n_common)
        return false;
    double most = (double)column->common_frac[0], rest = 1 - column->null_frac;
    double others = stat_distinct(column, table_rows, table_rows) - column->n_common;
    for (uint32_t i = 0; i < column->n_common; i++)
        rest -= (double)column->common_frac[i];
    double least = others >= 1 ? rest / others : (double)column->common_frac[column->n_common - 1];
    if (others < 1 && column->n_common == 1)
        least = 0; /* A query usually asks such a column for a value that it does not have. */
    return most * table_rows >= (double)OPTIMIZATION(skewed_value_rows) &&
           most >= least * FREQUENCY_STEP;
}

double param_probe_frequency(struct param_probes *all, struct param_probe probe)
{
    return is_skewed(probe.column, probe.table_rows) ? pow(FREQUENCY_STEP, find_class(all, probe))
                                                     : 1;
}

double param_probe_range(struct param_probes *all, struct param_probe probe)
{
    int magnitude = find_class(all, probe);
    return magnitude ? STAT_DEFAULT_RANGE / pow(RANGE_STEP, magnitude - 1) : 0;
}

/* ---- classifying ---- */

struct evaluation {
    const struct datum *values;
    uint32_t value_count;
    struct expr_host *host;
    struct arena *arena;
};

/* Returns the value of a call of current_setting, or the call itself if that fails. */
static struct expr *read_setting(const struct evaluation *v, struct expr *call)
{
    struct datum args[2];
    for (uint32_t i = 0; i < call->n_args; i++) {
        if (call->args[i]->op != EXPR_CONST || call->args[i]->value.null)
            return call;
        args[i] = call->args[i]->value;
    }

    enum host_func func =
        call->n_args == 1 ? HOST_CURRENT_SETTING : HOST_CURRENT_SETTING_MISSING_OK;
    struct datum text = datum_bytes("", 0);
    struct err ignored;
    if (v->host->call(v->host, func, args, call->n_args, v->arena, &text, &ignored))
        return call;
    return expr_const(v->arena, call->type, call->typmod, &text);
}

static struct expr *put_value(struct expr *e, void *arg, struct err *err)
{
    const struct evaluation *v = arg;
    if (is_setting_call(e))
        return read_setting(v, e);
    return e->op == EXPR_PARAM && e->index < v->value_count
               ? expr_const(v->arena, e->type, e->typmod, &v->values[e->index])
               : e;
}

/* Returns the value of `e`, or NULL if it cannot be computed. */
static const struct datum *evaluate(struct evaluation *v, struct expr *e)
{
    struct err ignored;
    if (e->op == EXPR_PARAM && e->index < v->value_count)
        return &v->values[e->index];
    if (expr_rewrite(v->arena, e, put_value, v, &e, &ignored) ||
        expr_fold(v->arena, e, &v->host->env, true, &e, &ignored))
        return NULL;
    return e->op == EXPR_CONST ? &e->value : NULL;
}

static int nearest_power(double value, double base, int least, int most)
{
    return value > 0 ? (int)fmin(fmax(round(log(value) / log(base)), least), most) : least;
}

static bool is_above_histogram(const struct stat_column *column, const struct datum *value)
{
    if (!column->n_bounds)
        return true;
    return !value->null &&
           type_compare(column->type, value, &column->bounds[column->n_bounds - 1]) > 0;
}

static int classify_range(struct evaluation *v, const struct param_probe *probe,
                          const struct datum *value)
{
    const struct stat_column *column = probe->column;
    const struct datum *low = probe->kind == PROBE_BELOW ? NULL : value, *high = low ? NULL : value;
    struct datum ends[2];
    if (probe->high && !(high = evaluate(v, probe->high)))
        return 0;
    if (probe->kind == PROBE_PREFIX || probe->kind == PROBE_LIKE) {
        like_prefix_range(&value->u.bytes, probe->kind == PROBE_LIKE, v->arena, ends);
        if (!ends[0].u.bytes.len)
            return 0;
        low = &ends[0];
        high = &ends[1];
    }
    double share = (high ? stat_less(column, high, true) : 1 - column->null_frac) -
                   (low ? stat_less(column, low, false) : 0);
    share =
        fmax(share, 1 / stat_distinct(column, probe->table_rows, probe->table_rows) / RANGE_STEP);
    int magnitude =
        1 + nearest_power(STAT_DEFAULT_RANGE / share, RANGE_STEP, 0, RANGE_CLASS_MAX - 1);

    /* Any number of keys may have been added since ANALYZE, so such a range need not be narrow. */
    bool has_new_keys = probe->kind == PROBE_KEY_RANGE && high && is_above_histogram(column, high);
    if (has_new_keys && magnitude >= RANGE_CLASS_GENERIC)
        return 0;

    /* The generic plan already assumes a wide range for a single bound. */
    return magnitude == 1 && !(low && high) ? 0 : magnitude;
}

static int classify(struct evaluation *v, const struct param_probe *probe,
                    const struct datum *value)
{
    struct array items;
    if (probe->kind == PROBE_TRUTH)
        return value->null ? PROBE_NULL : value->u.b ? PROBE_TRUE : PROBE_FALSE;
    if (value->null)
        return 0;
    if (is_range(probe))
        return classify_range(v, probe, value);
    if (probe->kind == PROBE_FREQUENCY)
        return nearest_power(stat_equal(probe->column, probe->table_rows, value) /
                                 stat_equal(probe->column, probe->table_rows, NULL),
                             FREQUENCY_STEP, -FREQUENCY_CLASS_MAX, FREQUENCY_CLASS_MAX);
    if (probe->expr->type == TYPE_INT8)
        return nearest_power((double)value->u.i64, SIZE_STEP, 1, SIZE_CLASS_MAX);
    return array_element_type(probe->expr->type) && array_open(&value->u.bytes, &items)
               ? nearest_power(items.n, SIZE_STEP, 1, SIZE_CLASS_MAX)
               : 0;
}

static int classify_by_settings(struct param_probes *all, uint32_t index)
{
    struct evaluation v = {.host = all->session, .arena = all->arena};
    const struct datum *value = evaluate(&v, all->items[index].expr);
    all->classes[index] = (int8_t)(value ? classify(&v, &all->items[index], value) : 0);
    return all->classes[index];
}

bool param_probes_classify(struct param_probes *all, const struct datum *values,
                           uint32_t value_count, struct expr_host *host, struct arena *scratch)
{
    struct evaluation v = {values, value_count, host, scratch};
    bool is_known = false;
    for (uint32_t i = 0; i < all->count; i++) {
        const struct datum *value = evaluate(&v, all->items[i].expr);
        all->classes[i] = (int8_t)(value ? classify(&v, &all->items[i], value) : 0);
        is_known |= all->classes[i] != 0;
    }
    all->is_classified = true;
    return is_known;
}
