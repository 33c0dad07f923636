/* stat_import.c: shortens imported lists of common values and histograms. */
#include "planner/stat/stat_import.h"

#include <math.h>

#include "base/sort.h"
#include "types/type/type.h"

struct common_value {
    struct datum value;
    float fraction;
};

static bool is_too_wide(const struct datum *value)
{
    return value->kind == PHYS_BYTES && value->u.bytes.len > STAT_WIDTH_MAX;
}

static int compare_fractions(const void *a, const void *b, void *ctx)
{
    const struct common_value *x = a, *y = b;
    return (x->fraction < y->fraction) - (x->fraction > y->fraction);
}

void stat_import_common(struct stat_column *column, const struct datum *values,
                        const float *fractions, uint32_t count, struct arena *arena)
{
    struct common_value *all = arena_array(arena, struct common_value, count + 1);
    uint32_t kept = 0;
    for (uint32_t i = 0; i < count; i++)
        if (!is_too_wide(&values[i]) && fractions[i] > 0)
            all[kept++] = (struct common_value){values[i], fminf(fractions[i], 1)};
    sort_stable(all, kept, sizeof *all, compare_fractions, NULL, NULL);
    column->n_classes = 0;
    column->n_common = kept < STAT_COMMON_MAX ? kept : STAT_COMMON_MAX;
    column->common = arena_array(arena, struct datum, column->n_common + 1);
    column->common_frac = arena_array(arena, float, column->n_common + 1);
    for (uint32_t i = 0; i < column->n_common; i++) {
        column->common[i] = all[i].value;
        column->common_frac[i] = all[i].fraction;
    }
}

static int compare_values(const void *a, const void *b, void *type)
{
    return type_compare(*(const uint32_t *)type, a, b);
}

void stat_import_bounds(struct stat_column *column, struct datum *bounds, uint32_t count)
{
    uint32_t kept = 0;
    for (uint32_t i = 0; i < count; i++)
        if (!is_too_wide(&bounds[i]))
            bounds[kept++] = bounds[i];
    column->n_classes = column->n_bounds = 0;
    if (kept < 2)
        return;
    sort_stable(bounds, kept, sizeof *bounds, compare_values, &column->type, NULL);
    uint32_t buckets = kept - 1 < STAT_BUCKETS_MAX ? kept - 1 : STAT_BUCKETS_MAX;
    for (uint32_t i = 0; i <= buckets; i++)
        bounds[i] = bounds[(uint64_t)i * (kept - 1) / buckets];
    column->bounds = bounds;
    column->n_bounds = buckets + 1;
}
