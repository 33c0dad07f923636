/* agg_spec.c: lays out the keys and the states of a group. */
#include "executor/aggregate/agg_spec.h"

#include "base/config/optimization.h"
#include "types/func/aggregate/agg_combine.h"
#include "types/func/aggregate/agg_sorted_value.h"
#include "types/type/type.h"

static bool has_same_order(const struct agg_function *a, const struct agg_function *b)
{
    bool is_same = a->order_count == b->order_count;
    for (uint32_t k = 0; is_same && k < a->order_count; k++)
        is_same = a->order[k].column == b->order[k].column &&
                  a->order[k].desc == b->order[k].desc &&
                  a->order[k].nulls_first == b->order[k].nulls_first;
    return is_same;
}

/* The sum and the average of a column need only one state, and its percentiles only one sort. */
static bool may_share_state(const struct agg_function *a, const struct agg_function *b)
{
    bool is_alike = a->uses_sorter
                        ? agg_is_sorted_value(a->call.agg) && agg_is_sorted_value(b->call.agg)
                        : agg_is_state_alike(a->call.agg, b->call.agg);
    return is_alike && a->input == b->input && a->input >= AGG_INPUT_ROWS &&
           a->arguments[0] == b->arguments[0] && a->filter == b->filter && has_same_order(a, b);
}

static uint32_t state_size(const struct agg_function *function)
{
    return function->uses_sorter ? sizeof(struct agg_sorted_state)
                                 : agg_packed_state_bytes(function->call.agg);
}

/* Places the states whose size leaves the given remainder when it is divided by 16. */
static void place_states(struct agg_functions *functions, uint32_t remainder)
{
    for (uint32_t i = 0; i < functions->count; i++) {
        struct agg_function *function = &functions->items[i];
        if (state_size(function) % 16 != remainder)
            continue;
        for (uint32_t k = 0; k < i && !function->state_owner; k++)
            if (may_share_state(&functions->items[k], function))
                function->state_owner = &functions->items[k];
        if (function->state_owner) {
            function->offset = function->state_owner->offset;
        } else {
            function->offset = functions->state_bytes;
            functions->state_bytes += state_size(function);
        }
    }
}

/* A group with rows in a sorter cannot move to a file. Its other collected values therefore go to
 * sorters too, which are stable and sort them by group alone. */
static void choose_sorters(struct agg_functions *functions, bool has_groups)
{
    bool has_order = false;
    for (uint32_t i = 0; i < functions->count; i++)
        has_order |= functions->items[i].order_count != 0;
    bool sorts_collectors = has_order && has_groups && OPTIMIZATION(sorted_collectors);
    for (uint32_t i = 0; i < functions->count; i++) {
        struct agg_function *function = &functions->items[i];
        function->uses_sorter =
            function->order_count || (sorts_collectors && function->call.agg->order_matters);
    }
}

void agg_functions_lay_out(struct agg_functions *functions, bool has_groups, struct arena *arena)
{
    choose_sorters(functions, has_groups);
    place_states(functions, 0);
    bool needs_alignment = functions->state_bytes != 0;
    place_states(functions, 8);
    if (needs_alignment)
        functions->state_bytes += functions->state_bytes % 16;
    functions->initial_states = arena_zalloc(arena, functions->state_bytes);
    functions->may_combine = true;
    for (uint32_t i = 0; i < functions->count; i++) {
        const struct agg_function *function = &functions->items[i];
        functions->has_order |= function->uses_sorter;
        functions->has_collector |= !function->uses_sorter && function->call.agg->order_matters;
        functions->may_combine &= !function->uses_sorter && agg_may_combine(&function->call);
        if (!function->uses_sorter)
            agg_init(&function->call, (uint8_t *)functions->initial_states + function->offset);
    }
}

static bool is_own_canonical_form(uint32_t type)
{
    const struct type_info *info = type_info(type);
    return info && (info->flags & (TYPE_PHYS_ORDER | TYPE_UNSIGNED)) &&
           info->phys != PHYS_FLOAT32 && info->phys != PHYS_FLOAT64;
}

/* All values of a char(n) column are padded to n characters, so they can be compared as text. */
static uint32_t key_type(const struct plan_col *column)
{
    return column->type_oid == TYPE_BPCHAR && column->typmod >= 0 ? TYPE_TEXT : column->type_oid;
}

bool agg_column_is_uniform(const struct plan_col *column)
{
    return is_own_canonical_form(key_type(column)) ||
           (column->type_oid == TYPE_NUMERIC && column->typmod >= 0);
}

void agg_spec_init(struct agg_spec *spec, const struct agg_functions *functions,
                   const struct plan_col *keys, uint32_t key_count, struct arena *arena)
{
    uint32_t *types = arena_array(arena, uint32_t, key_count);
    *spec = (struct agg_spec){.functions = functions,
                              .key_count = key_count,
                              .key_columns = arena_array(arena, uint32_t, key_count),
                              .original_columns = arena_array(arena, uint32_t, key_count)};
    for (uint32_t k = 0; k < key_count; k++) {
        spec->key_columns[k] = k;
        types[k] = key_type(&keys[k]);
        if (!is_own_canonical_form(types[k]))
            spec->original_columns[spec->original_count++] = k;
    }
    key_codec_init(&spec->codec, types, key_count, true, arena);
}
