/* agg_sorter.c: sorts the arguments of an aggregate function and passes them to it in order. */
#include "executor/aggregate/agg_sorter.h"

#include <stdlib.h>

#include "base/mem.h"
#include "base/runtime/compute.h"
#include "executor/sorter.h"
#include "types/func/aggregate/agg_combine.h"
#include "types/func/aggregate/agg_sorted_value.h"

/* One call of cairn_sorted_value. */
struct selector {
    uint32_t function;
    struct sorted_value_rule rule;
};

struct agg_sorter {
    struct op *op;
    const struct agg_spec *spec;
    const struct agg_function *function;
    struct arena arena;
    /* The payload columns that are sorted, starting with the arguments. If the aggregation has
     * keys, the group number follows them. */
    uint32_t column_count;
    uint32_t *columns;
    uint32_t selector_count;
    struct selector *selectors;
    struct sorter rows;
    bool has_groups, is_sorted;
    struct batch *batch; /* The sorted rows that are being read, or NULL. */
    uint32_t next_row;
};

static uint16_t place_column(struct agg_sorter *s, uint32_t column)
{
    for (uint32_t i = 0; i < s->column_count; i++)
        if (s->columns[i] == column)
            return (uint16_t)i;
    s->columns[s->column_count] = column;
    return (uint16_t)s->column_count++;
}

static void list_selectors(struct agg_sorter *s)
{
    const struct agg_functions *functions = s->spec->functions;
    s->selectors = arena_array(&s->arena, struct selector, functions->count);
    for (uint32_t i = 0; i < functions->count; i++)
        if (&functions->items[i] == s->function || functions->items[i].state_owner == s->function)
            s->selectors[s->selector_count++].function = i;
}

struct agg_sorter *agg_sorter_create(struct op *op, const struct agg_spec *spec, uint32_t index)
{
    const struct agg_function *function = &spec->functions->items[index];
    struct agg_sorter *s = mem_alloc(sizeof *s);
    *s = (struct agg_sorter){.op = op, .spec = spec, .function = function};
    arena_init(&s->arena, op->x->env.account);
    if (agg_is_sorted_value(function->call.agg))
        list_selectors(s);
    s->columns = arena_array(&s->arena, uint32_t, function->call.n_args + function->order_count);
    s->column_count = s->selector_count ? 1 : function->call.n_args;
    memcpy(s->columns, function->arguments, s->column_count * sizeof *s->columns);
    s->has_groups = spec->key_count || !function->order_count; /* A sorter needs a key. */
    uint32_t first = s->has_groups ? 1 : 0, key_count = first + function->order_count;
    struct plan_sort_key *keys = arena_array(&s->arena, struct plan_sort_key, key_count);
    for (uint32_t k = first; k < key_count; k++) {
        keys[k] = function->order[k - first];
        keys[k].column = place_column(s, keys[k].column);
    }
    if (s->has_groups)
        keys[0] =
            (struct plan_sort_key){.column = (uint16_t)s->column_count, .type_oid = TYPE_INT4};
    sorter_init(&s->rows, op->x, s->column_count + first, (struct sort_keys){keys, key_count});
    return s;
}

void agg_sorter_destroy(struct agg_sorter *sorter)
{
    if (!sorter)
        return;
    batch_destroy(sorter->batch);
    sorter_clear(&sorter->rows);
    arena_done(&sorter->arena);
    free(sorter);
}

static struct agg_sorted_state *state_of(const struct agg_sorter *s, uint8_t *states)
{
    return (struct agg_sorted_state *)(states + s->function->offset);
}

/* ---- input ---- */

static int read_rules(struct agg_sorter *s, struct batch *batch, struct err *err)
{
    const struct vec *payload = batch->cols + s->spec->key_count;
    for (uint32_t i = 0; i < s->selector_count; i++) {
        const uint32_t *arguments = s->spec->functions->items[s->selectors[i].function].arguments;
        if (sorted_value_read_rule(&s->selectors[i].rule, payload[arguments[1]],
                                   payload[arguments[2]], batch, err))
            return err->code;
    }
    return 0;
}

static uint32_t value_bytes(const struct vec *values, uint32_t row)
{
    if (values->kind != PHYS_BYTES || vec_is_null(values, row))
        return phys_width[values->kind];
    return ((const struct bytes_view *)values->data)[row].len;
}

int agg_sorter_add(struct agg_sorter *sorter, struct batch *batch, const uint32_t *groups,
                   uint8_t *const *states, struct err *err)
{
    uint32_t live = batch_count(batch);
    uint32_t measured_count = sorter->selector_count ? 0 : sorter->function->call.n_args;
    uint16_t *sel = arena_alloc(batch->arena, live * sizeof *sel);
    struct batch view = {
        .n_rows = batch->n_rows, .n_cols = sorter->column_count, .sel = sel, .arena = batch->arena};
    if (read_rules(sorter, batch, err))
        return err->code;
    view.cols = arena_array(view.arena, struct vec, view.n_cols + 1);
    for (uint32_t c = 0; c < view.n_cols; c++) {
        view.cols[c] = batch->cols[sorter->spec->key_count + sorter->columns[c]];
        vec_flatten(&view.cols[c], batch->sel, batch->n_sel, view.arena);
    }
    if (sorter->has_groups)
        vec_alloc(&view.cols[view.n_cols++], PHYS_INT32, view.n_rows, view.arena);
    for (uint32_t i = 0; i < live; i++) {
        uint32_t row = batch_row(batch, i);
        struct agg_sorted_state *state = state_of(sorter, states[i]);
        if (sorter->selector_count && vec_is_null(&view.cols[0], row))
            continue;
        state->row_count++;
        for (uint32_t c = 0; c < measured_count; c++)
            state->size_bytes += value_bytes(&view.cols[c], row);
        if (sorter->has_groups)
            ((uint32_t *)view.cols[sorter->column_count].data)[row] = groups ? groups[i] : 0;
        sel[view.n_sel++] = (uint16_t)row;
    }
    return sorter_add(&sorter->rows, &view, err);
}

/* ---- results ---- */

/* Lists the next sorted rows, at least one and at most `count_max`, as a view of s->batch. */
static int take_rows(struct agg_sorter *s, uint64_t count_max, struct batch *out, struct err *err)
{
    while (!s->batch || s->next_row == batch_count(s->batch)) {
        batch_destroy(s->batch);
        s->batch = NULL;
        s->next_row = 0;
        if (sorter_next(&s->rows, BATCH_ROWS, &s->batch, err) || bug_if(!s->batch, err))
            return err->code;
    }
    uint32_t left = batch_count(s->batch) - s->next_row;
    uint32_t count = left < count_max ? left : (uint32_t)count_max;
    uint16_t *sel = arena_alloc(s->batch->arena, count * sizeof *sel);
    for (uint32_t i = 0; i < count; i++)
        sel[i] = (uint16_t)batch_row(s->batch, s->next_row++);
    *out = *s->batch;
    out->sel = sel;
    out->n_sel = count;
    return compute_check(1 + count / 8, err);
}

/* Passes `row_count` sorted rows to the function. own_states[i] is its state for states[i]. */
static int step_groups(struct agg_sorter *s, const struct agg_call *call, uint8_t *const *states,
                       uint8_t *const *own_states, uint64_t row_count, struct err *err)
{
    uint32_t group = 0;
    uint64_t left_in_group = state_of(s, states[0])->row_count;
    for (struct batch rows = {0}; row_count; row_count -= rows.n_sel) {
        if (take_rows(s, row_count, &rows, err))
            return err->code;
        uint8_t **targets = arena_alloc(rows.arena, rows.n_sel * sizeof *targets);
        for (uint32_t i = 0; i < rows.n_sel; i++, left_in_group--) {
            while (!left_in_group)
                left_in_group = state_of(s, states[++group])->row_count;
            targets[i] = own_states[group];
        }
        rows = batch_view(&rows, rows.sel, rows.n_sel);
        if (agg_step(call, rows.cols, rows.sel, rows.n_sel, targets, 0, NULL, rows.arena, err))
            return err->code;
    }
    return 0;
}

static int run_function(struct agg_sorter *s, uint8_t *const *states, uint32_t count,
                        struct vec *out, struct arena *arena, struct err *err)
{
    struct arena scratch;
    struct agg_call call = s->function->call;
    uint64_t row_count = 0;
    arena_init(&scratch, s->arena.account);
    call.arena = &scratch;
    uint8_t **own_states = arena_array(&scratch, uint8_t *, count);
    for (uint32_t i = 0; i < count; i++) {
        const struct agg_sorted_state *state = state_of(s, states[i]);
        own_states[i] = arena_alloc(&scratch, call.agg->state_bytes);
        agg_init(&call, own_states[i]);
        agg_expect_input(&call, own_states[i], state->row_count, state->size_bytes);
        row_count += state->row_count;
    }
    int rc = step_groups(s, &call, states, own_states, row_count, err);
    if (!rc)
        rc = agg_final(&call, own_states, 0, count, out, arena, err);
    arena_done(&scratch);
    return rc;
}

/* Sets row `index` of each selector's result from the next `row_count` sorted rows. */
static int select_in_group(struct agg_sorter *s, uint64_t row_count, uint32_t index,
                           struct vec *results, struct arena *arena, struct err *err)
{
    uint32_t type = s->function->call.result_type;
    struct sorted_mode mode = {.type = type};
    struct batch rows = {0};
    bool needs_mode = false;
    int rc = 0;
    for (uint64_t first = 0; first < row_count; first += rows.n_sel) {
        rc = take_rows(s, row_count - first, &rows, err);
        if (rc)
            break;
        for (uint32_t i = 0; i < s->selector_count; i++) {
            const struct selector *selector = &s->selectors[i];
            uint64_t position = sorted_value_position(&selector->rule, row_count);
            needs_mode |= selector->rule.method == SORTED_VALUE_MODE;
            if (position < first || position - first >= rows.n_sel)
                continue;
            struct datum value = vec_datum(rows.cols, rows.sel[position - first]);
            vec_put_value(&results[selector->function], index, type, &value, arena);
        }
        if (needs_mode)
            sorted_mode_add(&mode, rows.cols, rows.sel, rows.n_sel);
    }
    for (uint32_t i = 0; !rc && i < s->selector_count; i++) {
        struct vec *result = &results[s->selectors[i].function];
        if (!row_count)
            vec_set_null(result, index, arena);
        else if (s->selectors[i].rule.method == SORTED_VALUE_MODE)
            vec_put_value(result, index, type, sorted_mode_result(&mode), arena);
    }
    sorted_mode_done(&mode);
    return rc;
}

static int finish_sort(struct agg_sorter *s, struct err *err)
{
    struct plan_actual *actual = &s->op->actual;
    int rc = sorter_finish(&s->rows, err);
    s->is_sorted = true;
    actual->spilled_bytes += s->rows.spilled_bytes;
    if (s->rows.peak_bytes > actual->memory_bytes)
        actual->memory_bytes = s->rows.peak_bytes;
    return rc;
}

int agg_sorter_results(struct agg_sorter *sorter, uint8_t *const *states, uint32_t count,
                       struct vec *results, struct arena *arena, struct err *err)
{
    if (!sorter->is_sorted && finish_sort(sorter, err))
        return err->code;
    if (!sorter->selector_count)
        return run_function(sorter, states, count,
                            &results[sorter->function - sorter->spec->functions->items], arena,
                            err);
    const struct type_info *type = type_info(sorter->function->call.result_type);
    for (uint32_t i = 0; i < sorter->selector_count; i++)
        vec_alloc(&results[sorter->selectors[i].function],
                  type ? (enum phys_kind)type->phys : PHYS_BYTES, count, arena);
    for (uint32_t i = 0; i < count; i++)
        if (select_in_group(sorter, state_of(sorter, states[i])->row_count, i, results, arena, err))
            return err->code;
    return 0;
}
