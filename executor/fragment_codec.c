/* fragment_codec.c: encodes and decodes the start message and the statistics of an instance. */
#include "executor/fragment_codec.h"

#include <stddef.h>

#include "base/encoding/row.h"
#include "base/err_text.h"
#include "base/runtime/compute.h"
#include "executor/portable_env.h"
#include "executor/rows/batch_codec.h"
#include "planner/plan/plan_fragment.h"

enum { FILTER_WORDS_MAX = KEY_FILTER_SPARSE_WORDS_MAX, FILTER_WORD_BYTES = 5 };

/* Reads a number that must be less than `end`. */
static uint32_t take_below(struct buf_reader *in, uint64_t end)
{
    uint64_t value = buf_take_varint(in);
    in->bad |= value >= end;
    return in->bad ? 0 : (uint32_t)value;
}

static void put_text(struct buf *out, const char *text)
{
    buf_put_sized(out, text, strlen(text));
}

static void take_text(struct buf_reader *in, char *out, size_t size)
{
    size_t len = 0;
    const uint8_t *text = buf_take_sized(in, &len);
    in->bad |= len >= size;
    if (!in->bad && len)
        memcpy(out, text, len);
    out[in->bad ? 0 : len] = 0;
}

/* ---- layouts ---- */

static void put_layout(struct buf *out, const struct fragment_layout *layout)
{
    buf_put_varint(out, layout->instance_count);
    buf_put_sized(out, layout->owners, layout->shard_count);
    for (uint32_t i = 1; layout->spans && i < layout->shard_count; i++)
        buf_put_sized(out, layout->spans[i].start, layout->spans[i].start_len);
}

static const struct kv_span *take_spans(struct buf_reader *in, uint32_t count, struct arena *arena)
{
    struct kv_span *spans = arena_array(arena, struct kv_span, count);
    spans[0].start = (const uint8_t *)"";
    for (uint32_t i = 1; i < count; i++) {
        struct kv_span *last = &spans[i - 1];
        size_t len = 0;
        const uint8_t *key = buf_take_sized(in, &len);
        in->bad = in->bad || key_compare(key, len, last->start, last->start_len) <= 0;
        if (in->bad)
            return NULL;
        last->end = spans[i].start = arena_memdup(arena, key, len);
        last->end_len = spans[i].start_len = (uint32_t)len;
    }
    return spans;
}

static const struct fragment_layout *take_layout(struct buf_reader *in,
                                                 const struct kv_schema *table, struct arena *arena)
{
    struct fragment_layout *layout = arena_new(arena, struct fragment_layout);
    layout->instance_count = take_below(in, FRAGMENT_NODES_MAX + 1);
    layout->shard_count = take_below(in, FRAGMENT_SHARDS_MAX + 1);
    bool has_spans = table->n_shards == 1 && layout->shard_count > 1;
    in->bad |= !has_spans && layout->shard_count != table->n_shards;
    for (uint32_t i = 0; i < layout->shard_count; i++) {
        layout->owners[i] = buf_take_u8(in);
        in->bad |= layout->owners[i] >= layout->instance_count;
    }
    layout->spans = has_spans ? take_spans(in, layout->shard_count, arena) : NULL;
    return layout;
}

/* ---- the session ---- */

static void put_session(struct buf *out, const struct exec *x)
{
    struct buf part = {0};
    row_begin(&part);
    for (uint32_t i = 0; i < x->env.n_params; i++)
        row_append(&part, i, &x->env.params[i]);
    buf_put_varint(out, x->env.n_params);
    buf_put_sized(out, part.data, part.len);
    buf_reset(&part);
    kv_read_encode(&x->read, &part);
    buf_put_sized(out, part.data, part.len);
    buf_done(&part);
    buf_put_varint(out, x->env.lanes.count_max);
    buf_put_varint(out, x->env.lanes.cost_min);
    buf_put_varint(out, x->env.account ? x->env.account->limit_bytes : 0);
    buf_put_svarint(out, x->env.spill && x->env.spill->whole ? x->env.spill->limit_kb : -1);
    portable_env_encode(x->expr_env.env, out);
}

static void take_params(struct buf_reader *in, struct arena *arena, struct fragment_start *start)
{
    struct row_reader row;
    struct datum value;
    uint32_t id;
    size_t len = 0;
    start->param_count = take_below(in, buf_reader_left(in));
    const uint8_t *bytes = buf_take_sized(in, &len);
    in->bad = in->bad || !row_reader_init(&row, bytes, (uint32_t)len);
    start->params = arena_array(arena, struct datum, start->param_count + 1);
    for (uint32_t i = 0; i < start->param_count; i++)
        start->params[i] = datum_null(PHYS_BYTES);
    while (!in->bad) {
        int got = row_next(&row, &id, &value);
        if (!got)
            break;
        in->bad = got < 0 || id >= start->param_count;
        if (!in->bad)
            start->params[id] = datum_copy(&value, arena);
    }
}

static int take_session(struct buf_reader *in, struct arena *arena, struct fragment_start *start,
                        struct err *err)
{
    size_t read_len = 0;
    take_params(in, arena, start);
    const uint8_t *read = buf_take_sized(in, &read_len);
    start->lanes.count_max = (uint32_t)buf_take_varint(in);
    start->lanes.cost_min = (uint32_t)buf_take_varint(in);
    start->memory_limit_bytes = buf_take_varint(in);
    start->temp_file_limit_kb = buf_take_svarint(in);
    if (portable_env_decode(in, arena, &start->types, err))
        return err->code;
    return in->bad ? 0 : kv_read_decode(read, read_len, arena, &start->read, err);
}

/* ---- runtime filters ---- */

struct key_filter fragment_filter_fit(const struct key_filter *filter, uint64_t bytes_max,
                                      struct arena *arena)
{
    uint64_t bytes = filter->n_words > FILTER_WORDS_MAX ? UINT64_MAX : 0;
    for (uint32_t i = 0; i < filter->n_words && bytes <= bytes_max; i++)
        bytes += filter->words[i].bits ? FILTER_WORD_BYTES : 0;
    if (bytes <= bytes_max)
        return *filter;
    struct key_word *words = arena_array(arena, struct key_word, 2);
    words[0].bits = UINT32_MAX;
    return (struct key_filter){
        .kind = filter->kind, .min = filter->min, .max = filter->max, .n_words = 1, .words = words};
}

static void put_filter(struct buf *out, const struct fragment_filter *filter)
{
    const struct key_filter *keys = &filter->keys;
    buf_put_varint(out, filter->column);
    buf_put_u8(out, keys->kind);
    buf_put_u8(out, keys->exact);
    buf_put_le64(out, (uint64_t)keys->min);
    buf_put_le64(out, (uint64_t)keys->max);
    buf_put_varint(out, keys->n_words);
    uint32_t end = 0;
    for (uint32_t i = 0; i < keys->n_words; i++) {
        if (!keys->words[i].bits)
            continue;
        buf_put_varint(out, i + 1 - end);
        buf_put_le32(out, keys->words[i].bits);
        end = i + 1;
    }
    buf_put_varint(out, 0);
}

static struct fragment_filter take_filter(struct buf_reader *in, uint32_t column_count,
                                          struct arena *arena)
{
    struct fragment_filter filter = {.column = take_below(in, column_count)};
    struct key_filter *keys = &filter.keys;
    keys->kind = buf_take_u8(in);
    keys->exact = buf_take_u8(in);
    keys->min = (int64_t)buf_take_le64(in);
    keys->max = (int64_t)buf_take_le64(in);
    keys->n_words = take_below(in, FILTER_WORDS_MAX + 1);
    keys->words = arena_array(arena, struct key_word, keys->n_words + 1);
    in->bad |= keys->kind < PHYS_INT16 || keys->kind > PHYS_INT64;
    for (uint32_t end = 0;;) {
        uint32_t distance = take_below(in, keys->n_words - end + 1);
        if (!distance)
            return filter;
        end += distance;
        keys->words[end - 1].bits = buf_take_le32(in);
    }
}

/* ---- inputs ---- */

static void put_input(struct buf *out, const struct fragment_input *input)
{
    buf_put_varint(out, input->error ? (uint32_t)input->error->code : input->ticket_count);
    if (input->error) {
        put_text(out, input->error->message);
        put_text(out, input->error->detail);
        put_text(out, input->error->hint);
        err_text_encode(input->error, out);
    }
    for (uint32_t i = 0; i < input->ticket_count; i++) {
        buf_put_varint(out, input->tickets[i].node);
        buf_put_varint(out, input->tickets[i].core);
        buf_put_le64(out, input->tickets[i].id);
    }
}

static struct err *take_error(struct buf_reader *in, struct arena *arena)
{
    uint32_t code = take_below(in, ERR_COUNT);
    if (!code)
        return NULL;
    struct err *error = arena_new(arena, struct err);
    error->code = (int)code;
    take_text(in, error->message, sizeof error->message);
    take_text(in, error->detail, sizeof error->detail);
    take_text(in, error->hint, sizeof error->hint);
    err_text_decode(in, error);
    return error;
}

static struct fragment_input *take_input(struct buf_reader *in, const struct plan_exchange *plan,
                                         struct arena *arena)
{
    struct fragment_input *input = arena_new(arena, struct fragment_input);
    input->fragment = plan->fragment;
    if (plan->exchange == PLAN_EXCHANGE_BROADCAST) {
        input->error = take_error(in, arena);
        return input;
    }
    input->ticket_count = take_below(in, FRAGMENT_NODES_MAX + 1);
    input->tickets = arena_array(arena, struct shuffle_ticket, input->ticket_count + 1);
    for (uint32_t i = 0; i < input->ticket_count; i++) {
        input->tickets[i].node = take_below(in, UINT32_MAX);
        input->tickets[i].core = take_below(in, UINT32_MAX);
        input->tickets[i].id = buf_take_le64(in);
    }
    return input;
}

int fragment_encode_rows(struct task *task, struct batch_store *rows, struct batch_reader *reader,
                         uint64_t *row, struct buf *out, struct err *err)
{
    struct batch *b;
    buf_reset(out);
    if (*row == batch_store_rows(rows))
        return 0;
    bool computes = compute_open(task);
    int rc = batch_store_read(task, rows, reader, *row, BATCH_ROWS, &b, err);
    if (!rc) {
        *row += batch_encode_part(b, 0, out);
        batch_destroy(b);
        rc = compute_check(0, err);
    }
    compute_close(task, computes);
    return rc;
}

/* ---- the start message ---- */

void fragment_start_encode(const struct exec *x, const struct fragment_instance *instance,
                           struct buf *out)
{
    const struct plan_exchange *exchange = instance->exchange;
    buf_put_varint(out, exchange->fragment);
    put_layout(out, instance->layout);
    buf_put_varint(out, instance->index);
    if (exchange->exchange == PLAN_EXCHANGE_SHUFFLE) {
        buf_put_varint(out, instance->reader_schema);
        put_layout(out, instance->reader);
    }
    buf_put_varint(out, instance->budget_ns);
    put_session(out, x);
    buf_put_varint(out, instance->filter_count);
    for (uint32_t i = 0; i < instance->filter_count; i++)
        put_filter(out, &instance->filters[i]);
    for (uint32_t i = 0; i < exchange->inputs.n; i++)
        put_input(out, fragment_find_input(instance->inputs,
                                           fragment_input_plan(x->plan, exchange, i)->fragment));
}

static int refuse_start(struct err *err)
{
    return err_set(err, ERR_PROTOCOL_VIOLATION,
                   "the start message of a plan fragment is malformed");
}

int fragment_start_decode(struct buf_reader *in, const struct exec_plan *plan, struct arena *arena,
                          struct fragment_start *start, struct err *err)
{
    struct fragment_instance *instance = &start->instance;
    const struct plan_exchange *exchange =
        plan_exchange_of(&plan->plan, take_below(in, plan->head->fragments.n));
    if (!exchange || exchange->exchange == PLAN_EXCHANGE_BROADCAST)
        return refuse_start(err);
    instance->exchange = exchange;
    instance->layout = take_layout(in, plan->schemas[fragment_of(plan, exchange)->place], arena);
    instance->index = take_below(in, instance->layout->instance_count);
    if (exchange->exchange == PLAN_EXCHANGE_SHUFFLE) {
        instance->reader_schema = take_below(in, plan->n_schemas);
        instance->reader = take_layout(in, plan->schemas[instance->reader_schema], arena);
    }
    instance->budget_ns = buf_take_varint(in);
    if (take_session(in, arena, start, err))
        return err->code;
    instance->filter_count = take_below(in, FRAGMENT_FILTERS_MAX + 1);
    struct fragment_filter *filters =
        arena_array(arena, struct fragment_filter, instance->filter_count + 1);
    for (uint32_t i = 0; i < instance->filter_count; i++)
        filters[i] = take_filter(in, exchange->op.n_cols, arena);
    instance->filters = filters;
    for (uint32_t i = 0; i < exchange->inputs.n; i++) {
        struct fragment_input *input =
            take_input(in, fragment_input_plan(plan, exchange, i), arena);
        input->next = instance->inputs;
        instance->inputs = input;
    }
    return in->bad ? refuse_start(err) : 0;
}

/* ---- statistics ---- */

#define AT(field) offsetof(struct plan_actual, field)
/* The counters that are added up over the instances. */
static const size_t counters[] = {
    AT(rows),           AT(batches),       AT(scanned),          AT(asked),
    AT(time_ns),        AT(cpu_ns),        AT(build_ns),         AT(build_cpu_ns),
    AT(memory_bytes),   AT(spilled_bytes), AT(network_bytes),    AT(remote_requests),
    AT(blocks_read),    AT(blocks_pruned), AT(blocks_from_disk), AT(tablets),
    AT(values_decoded), AT(key_filtered),
};
#undef AT

static uint64_t *counter_at(struct plan_actual *actual, size_t i)
{
    return (uint64_t *)((char *)actual + counters[i]);
}

void fragment_actuals_encode(struct exec *instance, struct buf *out)
{
    for (uint32_t id = 0; id < instance->n_ops; id++) {
        struct op *op = instance->ops[id];
        if (!op || !op->actual.executed)
            continue;
        buf_put_varint(out, id);
        for (size_t i = 0; i < sizeof counters / sizeof *counters; i++)
            buf_put_varint(out, *counter_at(&op->actual, i));
        buf_put_varint(out, op->actual.columns_decoded);
        buf_put_varint(out, op->actual.lanes);
    }
}

void fragment_actuals_add(struct exec *x, struct buf_reader in)
{
    if (!x->remote_actuals)
        x->remote_actuals = op_alloc(x, sizeof *x->remote_actuals * (x->n_ops + 1));
    while (buf_reader_left(&in)) {
        struct plan_actual *sum = &x->remote_actuals[take_below(&in, x->n_ops)];
        if (in.bad)
            return;
        for (size_t i = 0; i < sizeof counters / sizeof *counters; i++)
            *counter_at(sum, i) += buf_take_varint(&in);
        uint64_t columns = buf_take_varint(&in);
        uint32_t lanes = take_below(&in, UINT32_MAX);
        sum->columns_decoded = columns > sum->columns_decoded ? columns : sum->columns_decoded;
        sum->lanes = lanes > sum->lanes ? lanes : sum->lanes;
        sum->executed = true;
        sum->loops++;
    }
}

/* ---- reports ---- */

enum { REPORT_EXECUTED = 1, REPORT_ENDED = 2, REPORT_FILTERS_RIGHT = 4, SHARE_UNITS = 1000000 };

void fragment_report_encode(const struct fragment_report *report, uint32_t op_count,
                            struct buf *out)
{
    buf_put_varint(out, report->used_ns);
    for (uint32_t id = 0; id < op_count; id++) {
        const struct plan_actual *actual = &report->progress.actual[id];
        const struct op_progress *op = &report->progress.ops[id];
        if (!actual->elsewhere)
            continue;
        buf_put_varint(out, id);
        buf_put_varint(out, actual->rows);
        buf_put_varint(out, actual->scanned);
        buf_put_varint(out, actual->loops);
        buf_put_varint(out, actual->key_filtered);
        buf_put_u8(out, (actual->executed ? REPORT_EXECUTED : 0) |
                            (op->has_ended ? REPORT_ENDED : 0) |
                            (actual->filters_right ? REPORT_FILTERS_RIGHT : 0));
        buf_put_varint(out, (uint64_t)(op->read_share * SHARE_UNITS));
    }
}

int fragment_report_decode(struct buf_reader in, uint32_t op_count, struct arena *arena,
                           struct fragment_report *out, struct err *err)
{
    struct fragment_report report = {buf_take_varint(&in),
                                     {arena_array(arena, struct plan_actual, op_count + 1),
                                      arena_array(arena, struct op_progress, op_count + 1)}};
    while (!in.bad && buf_reader_left(&in)) {
        uint32_t id = take_below(&in, op_count);
        struct plan_actual *actual = &report.progress.actual[id];
        actual->elsewhere = true;
        actual->rows = buf_take_varint(&in);
        actual->scanned = buf_take_varint(&in);
        actual->loops = buf_take_varint(&in);
        actual->key_filtered = buf_take_varint(&in);
        uint8_t flags = buf_take_u8(&in);
        actual->executed = flags & REPORT_EXECUTED;
        actual->filters_right = flags & REPORT_FILTERS_RIGHT;
        double share = (double)take_below(&in, SHARE_UNITS + 1) / SHARE_UNITS;
        report.progress.ops[id] = (struct op_progress){flags & REPORT_ENDED, share};
    }
    if (in.bad)
        return err_set(err, ERR_PROTOCOL_VIOLATION, "the report of a plan fragment is malformed");
    *out = report;
    return 0;
}
