/* fragment.c: runs one instance of a plan fragment. */
#include "executor/fragment.h"

#include "base/runtime/compute.h"
#include "executor/batch_store.h"

struct fragment_input *fragment_find_input(struct fragment_input *inputs, uint32_t fragment)
{
    while (inputs && inputs->fragment != fragment)
        inputs = inputs->next;
    return inputs;
}

void fragment_drop_inputs(struct task *task, struct fragment_input *inputs)
{
    for (struct fragment_input *input = inputs; input; input = input->next)
        batch_store_destroy(task, input->rows);
}

bool fragment_may_defer_error(int code)
{
    static const char *const classes[] = {
        "0A", /* An unsupported argument, such as the hour of a date. */
        "21", /* A subquery with several rows. */
        "22", /* An invalid value. */
        "23", /* A value outside its domain. */
        "3D", /* An unknown database. */
        "3F", /* An unknown schema. */
        "42", /* Another unknown name, or a missing privilege. */
        "54", /* A value beyond a limit. */
    };
    for (size_t i = 0; i < sizeof classes / sizeof *classes; i++)
        if (!strncmp(err_sqlstate(code), classes[i], 2))
            return true;
    return false;
}

int fragment_open(struct exec_plan *plan, struct exec_env env,
                  const struct fragment_instance *instance, struct arena *arena, struct exec **out,
                  struct err *err)
{
    const struct fragment_layout *layout = instance->layout;
    env.fragment = instance->exchange->fragment;
    if (layout) {
        uint16_t *shards = arena_array(arena, uint16_t, layout->shard_count);
        for (uint32_t shard = 0; shard < layout->shard_count; shard++)
            if (layout->owners[shard] == instance->index)
                shards[env.n_shards++] = (uint16_t)shard;
        env.shards = shards;
    }
    if (exec_open(plan, &env, out, err))
        return err->code;
    (*out)->instance = instance;
    for (uint32_t i = 0; i < instance->filter_count; i++)
        key_filter_visit_targets((*out)->root, instance->filters[i].column, instance->add_filter,
                                 &instance->filters[i].keys);
    return 0;
}

uint32_t fragment_find_span(const struct fragment_layout *layout, const uint8_t *key, size_t len)
{
    uint32_t low = 0;
    for (uint32_t high = layout->shard_count; high - low > 1;) {
        uint32_t middle = (low + high) / 2;
        const struct kv_span *span = &layout->spans[middle];
        if (key_compare(key, len, span->start, span->start_len) < 0)
            high = middle;
        else
            low = middle;
    }
    return low;
}

static bool ends_within(const struct kv_span *span, const struct kv_span *share)
{
    return span->point || !share->end ||
           (span->end && key_compare(span->end, span->end_len, share->end, share->end_len) <= 0);
}

/* Appends the parts of `rest` that belong to the instance. */
static void add_own_parts(const struct fragment_instance *instance, struct kv_span rest,
                          struct buf *parts)
{
    const struct fragment_layout *layout = instance->layout;
    uint32_t at = fragment_find_span(layout, rest.start, rest.start_len);
    for (; !ends_within(&rest, &layout->spans[at]); at++) {
        if (layout->owners[at] == layout->owners[at + 1])
            continue;

        struct kv_span part = rest;
        part.end = rest.start = layout->spans[at].end;
        part.end_len = rest.start_len = layout->spans[at].end_len;
        if (layout->owners[at] == instance->index)
            buf_put(parts, &part, sizeof part);
    }
    if (layout->owners[at] == instance->index)
        buf_put(parts, &rest, sizeof rest);
}

bool fragment_restrict_spans(const struct fragment_instance *instance, struct kv_scan_spec *spec,
                             struct arena *arena)
{
    if (!instance->layout || !instance->layout->spans)
        return true;

    struct buf parts = {0};
    if (!spec->n_spans)
        add_own_parts(instance, (struct kv_span){.start = (const uint8_t *)""}, &parts);
    for (uint32_t i = 0; i < spec->n_spans; i++) {
        add_own_parts(instance, spec->spans[i], &parts);
        compute_tick(1);
    }

    static const uint16_t only_shard = 0;
    spec->shards = &only_shard; /* This marks the scan as a share. */
    spec->n_shards = 1;
    spec->n_spans = (uint32_t)(parts.len / sizeof *spec->spans);
    spec->spans = parts.len ? arena_memdup(arena, parts.data, parts.len) : NULL;
    buf_done(&parts);
    return spec->n_spans > 0;
}

/* A scan is free to ignore a filter. Applying all of it again makes the instance's rows independent
 * of that choice, so that a second run can skip the rows of the first one by their number. */
static void apply_filter(const struct fragment_filter *filter, struct batch *b)
{
    struct vec *keys = &b->cols[filter->column];
    key_filter_apply(&filter->keys, b, filter->column);
    if (filter->keys.exact && !keys->valid)
        return;
    uint16_t *sel = arena_alloc(b->arena, BATCH_ROWS * sizeof *sel);
    uint32_t kept = 0;
    for (uint32_t i = 0; i < batch_count(b); i++) {
        uint32_t row = batch_row(b, i);
        int64_t key = keys->kind == filter->keys.kind ? vec_integer(keys, row) : filter->keys.min;
        sel[kept] = (uint16_t)row;
        kept += !vec_is_null(keys, row) && key >= filter->keys.min && key <= filter->keys.max;
    }
    b->sel = sel;
    b->n_sel = kept;
}

int fragment_next(struct exec *x, uint32_t rows_max, struct batch **out, struct err *err)
{
    for (;;) {
        int rc = exec_next(x, rows_max, out, err);
        if (rc || !*out)
            return rc;
        uint32_t count = batch_count(*out);
        for (uint32_t i = 0; i < x->instance->filter_count && batch_count(*out); i++)
            apply_filter(&x->instance->filters[i], *out);
        x->root->actual.key_filtered += count - batch_count(*out);
        if (batch_count(*out))
            return 0;
        batch_destroy(*out);
    }
}
