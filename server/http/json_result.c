#include "server/http/json_result.h"

#include <inttypes.h>
#include <stdlib.h>

#include "base/err_text.h"
#include "base/json_writer.h"
#include "base/mem_tag.h"
#include "base/metric.h"
#include "base/runtime/compute.h"
#include "planner/catalog/catalog_type.h"
#include "server/session/statement_log.h"
#include "types/func/json/kern_json.h"

enum { NOTICE_BYTES_MAX = 16 << 20 };
enum { FLUSH_BYTES = 64 * 1024, MARK_RADIX = JSON_RESULT_NOTICES_MAX + 1 };

static struct json_result *result_of(struct session_client *client)
{
    return container_of(client, struct json_result, client);
}

static uint64_t offset_of(const struct json_result *result)
{
    return result->flushed_bytes + result->out->len;
}

static void put_member(struct buf *out, const char *name, const char *text)
{
    json_put_member(out, name, *text ? text : NULL);
}

void json_result_put_error(struct buf *out, const struct err *err, const char *severity)
{
    struct buf text = {0};
    json_printf(out, "{\"severity\":\"%s\",\"code\":\"%s\",\"message\":\"%s\"", severity,
                err->code ? err_sqlstate(err->code) : "00000",
                err_text_get(err, ERR_FIELD_MESSAGE, &text));
    put_member(out, "detail", err_text_get(err, ERR_FIELD_DETAIL, &text));
    put_member(out, "hint", err_text_get(err, ERR_FIELD_HINT, &text));
    if (err->position > 0)
        json_printf(out, ",\"position\":%d", err->position);
    put_member(out, "context", err_text_get(err, ERR_FIELD_CONTEXT, &text));
    put_member(out, "schema", err_text_get(err, ERR_FIELD_SCHEMA, &text));
    put_member(out, "table", err_text_get(err, ERR_FIELD_TABLE, &text));
    put_member(out, "column", err_text_get(err, ERR_FIELD_COLUMN, &text));
    put_member(out, "data_type", err_text_get(err, ERR_FIELD_TYPE, &text));
    put_member(out, "constraint", err_text_get(err, ERR_FIELD_CONSTRAINT, &text));
    buf_done(&text);
    buf_put_u8(out, '}');
}

/* ---- results ---- */

static void put_column(struct json_result *result, const struct result_column *column)
{
    struct buf type = {0};
    if (!catalog_type_format(&result->session->view, column->type_oid, column->typmod, &type))
        buf_put_text(&type, "unknown"); /* The type has been dropped meanwhile. */
    buf_put_text(result->out, "{\"name\":");
    json_printf(result->out, "\"%s\"", column->name);
    put_member(result->out, "type", buf_text(&type));
    json_printf(result->out, ",\"type_oid\":%u}", column->type_oid);
    buf_done(&type);
}

static void open_result(struct session_client *client, const struct result_shape *shape)
{
    struct json_result *result = result_of(client);
    if (result->is_in_result)
        return;
    json_printf(result->out, "%s{\"columns\":[", result->has_results ? ",\n" : "");
    for (uint32_t i = 0; i < shape->n; i++) {
        buf_put_text(result->out, i ? "," : "");
        put_column(result, &shape->columns[i]);
    }
    buf_put_text(result->out, "],\"rows\":[");
    result->rows_offset = offset_of(result);
    result->row_count = 0;
    result->is_in_result = true;
}

/* `tag` is empty if the statement has failed. */
static void close_result(struct session_client *client, const char *tag)
{
    struct json_result *result = result_of(client);
    const char *last_word = strrchr(tag, ' ');
    uint64_t affected = last_word ? strtoull(last_word, NULL, 10) : 0;
    open_result(client, &(struct result_shape){0});
    bool has_failed = !*tag && result->failure.code;
    bool is_limited = result->rows_max && result->row_count > result->rows_max;
    buf_put_u8(result->out, ']');
    put_member(result->out, "command", tag);
    json_printf(result->out, ",\"row_count\":%" PRIu64 ",\"truncated\":%s}",
                affected ? affected : result->row_count,
                has_failed || is_limited ? "true" : "false");
    result->result_offset = offset_of(result);
    result->has_results = true;
    result->is_in_result = false;
}

static int flush_if_full(struct task *task, struct session_client *client, struct err *err)
{
    struct json_result *result = result_of(client);
    size_t len = result->out->len;
    if (len < FLUSH_BYTES)
        return 0;
    mem_tag_buf(BUDGET_CONNECTIONS, result->out);
    int rc = result->flush(task, result, err);
    result->flushed_bytes += rc ? 0 : len;
    return rc;
}

static int put_value(struct task *task, struct json_result *result, const struct type_env *env,
                     uint32_t type, const struct datum *value, struct err *err)
{
    /* A value is copied when it is converted, escaped, framed and queued. */
    enum { COPIES = 6 };
    size_t bytes = !value->null && value->kind == PHYS_BYTES ? value->u.bytes.len : 0;
    if (result->out->len + bytes >= ADMIT_BUFFER_BYTES_MIN &&
        admit_buffer(task, COPIES * (result->out->len + bytes), "a result row", err))
        return err->code;
    if (value->null || !result->wants_text)
        return json_put_value(env, type, value, false, result->out, err);
    struct buf text = compute_buf();
    int rc = type_out(env, type, value, &text, err);
    if (!rc)
        json_put_string(text.data, text.len, result->out);
    buf_done(&text);
    return rc;
}

/* Appends the whole row, or nothing if it fails. */
static int put_row(struct task *task, struct json_result *result, const struct type_env *env,
                   const struct result_shape *shape, const struct batch *batch, uint32_t row,
                   struct err *err)
{
    size_t start = result->out->len;
    int rc = 0;
    buf_put_text(result->out, result->row_count ? ",\n[" : "\n[");
    for (uint32_t i = 0; !rc && i < shape->n; i++) {
        struct datum value = vec_datum(&batch->cols[i], row);
        buf_put_text(result->out, i ? "," : "");
        rc = put_value(task, result, env, shape->columns[i].type_oid, &value, err);
    }
    buf_put_u8(result->out, ']');
    if (!rc)
        rc = compute_check(shape->n + 1, err);
    if (rc)
        result->out->len = start;
    return rc;
}

static int put_rows(struct task *task, struct session_client *client, const struct type_env *env,
                    const struct result_shape *shape, struct batch *batch, struct err *err)
{
    struct json_result *result = result_of(client);
    int rc = 0;
    open_result(client, shape);
    for (uint32_t i = 0; i < shape->n; i++)
        if (batch->cols[i].form != VEC_FLAT && batch->cols[i].form != VEC_CONST)
            vec_flatten(&batch->cols[i], batch->sel, batch->n_sel, batch->arena);
    bool computes = compute_open(task);
    result->out->task = task;
    for (uint32_t i = 0; !rc && i < batch_count(batch); i++) {
        if (!result->rows_max || result->row_count < result->rows_max)
            rc = put_row(task, result, env, shape, batch, batch_row(batch, i), err);
        result->row_count += !rc;
        if (!rc)
            rc = flush_if_full(task, client, err);
    }
    result->out->task = NULL;
    compute_close(task, computes);
    return rc ? rc : task_check(task, err);
}

/* ---- retries ---- */

/* A mark combines the offset in the document with the number of notices. */
static uint64_t make_mark(struct session_client *client)
{
    return offset_of(result_of(client)) * MARK_RADIX + result_of(client)->notice_count;
}

/* Takes back nothing, the rows of the current result, or the whole current result. */
static bool rewind_output(struct json_result *result, uint64_t offset)
{
    if (offset == offset_of(result))
        return true;
    if (offset < result->flushed_bytes || !result->is_in_result ||
        (offset != result->result_offset && offset != result->rows_offset))
        return false;
    result->out->len = offset - result->flushed_bytes;
    result->is_in_result = offset == result->rows_offset;
    result->row_count = 0;
    return true;
}

static bool rewind_to_mark(struct session_client *client, uint64_t mark)
{
    struct json_result *result = result_of(client);
    if (!rewind_output(result, mark / MARK_RADIX))
        return false;
    if (mark % MARK_RADIX < result->notice_count) {
        result->notice_count = (uint32_t)(mark % MARK_RADIX);
        result->notices.len = result->notice_ends[result->notice_count];
        result->omitted_notice_count = 0;
    }
    return true;
}

/* ---- other messages ---- */

static void record_failure(struct json_result *result, const struct err *err)
{
    struct session *s = result->session;
    if (result->failure.code)
        return;
    result->failure = *err;
    metric_add(s->core->metrics, METRIC_sql_errors, 1);
    statement_log_error(s->node, s, s->client_address, err, false);
}

static void report(struct session_client *client, const struct err *err, const char *severity)
{
    struct json_result *result = result_of(client);
    if (strcmp(severity, "ERROR") == 0) {
        record_failure(result, err);
    } else if (result->notice_count == JSON_RESULT_NOTICES_MAX ||
               result->notices.len >= NOTICE_BYTES_MAX) {
        result->omitted_notice_count++;
    } else {
        buf_put_text(&result->notices, result->notice_count ? "," : "");
        json_result_put_error(&result->notices, err, severity);
        result->notice_ends[++result->notice_count] = (uint32_t)result->notices.len;
    }
}

static void put_empty_result(struct session_client *client)
{
    close_result(client, "");
}

static void terminate(struct session_client *client)
{
    result_of(client)->is_terminated = true;
}

static void ignore_message(struct session_client *client)
{
}

static void ignore_parameter(struct session_client *client, const char *name, const char *value)
{
}

/* This call cannot report an error, so the first data is refused instead. */
static int begin_copy_out(struct session_client *client, enum copy_format format, uint32_t columns)
{
    return 0;
}

static int refuse_copy_out(struct task *task, struct session_client *client, const void *data,
                           size_t len, struct err *err)
{
    return session_unsupported(err, "COPY TO STDOUT over HTTP");
}

static int refuse_copy_in(struct task *task, struct session_client *client, enum copy_format format,
                          uint32_t columns, struct err *err)
{
    return session_unsupported(err, "COPY FROM STDIN over HTTP");
}

static int refuse_copy_data(struct task *task, struct session_client *client, struct buf *out,
                            bool *end, struct err *err)
{
    *end = true;
    return refuse_copy_in(task, client, COPY_TEXT, 0, err);
}

static const struct session_client_ops client_ops = {
    .needs_typed_rows = true,
    .describe = open_result,
    .rows = put_rows,
    .complete = close_result,
    .suspended = ignore_message,
    .empty = put_empty_result,
    .error = report,
    .parameter = ignore_parameter,
    .mark = make_mark,
    .rewind = rewind_to_mark,
    .copy_out_begin = begin_copy_out,
    .copy_out = refuse_copy_out,
    .copy_out_end = ignore_message,
    .copy_in_begin = refuse_copy_in,
    .copy_in = refuse_copy_data,
    .drain = flush_if_full,
    .terminate = terminate,
};

void json_result_begin(struct json_result *result)
{
    result->client.ops = &client_ops;
    buf_put_text(result->out, "{\"results\":[");
    result->result_offset = offset_of(result);
}

void json_result_end(struct json_result *result, uint64_t duration_ns)
{
    struct buf *out = result->out;
    if (!rewind_output(result, result->result_offset))
        close_result(&result->client, "");
    json_printf(out, "],\n\"notices\":[%s]", buf_text(&result->notices));
    if (result->omitted_notice_count)
        json_printf(out, ",\"notices_omitted\":%" PRIu64, result->omitted_notice_count);
    json_printf(out, ",\"duration_ms\":%.3f", (double)duration_ns / 1e6);
    if (result->failure.code) {
        buf_put_text(out, ",\"error\":");
        json_result_put_error(out, &result->failure, "ERROR");
    }
    buf_done(&result->notices);
}
