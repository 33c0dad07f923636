/* example.c: samples calls of statements, and writes them as JSON. */
#include "server/monitor/example.h"

#include "base/hash.h"
#include "base/json_writer.h"
#include "base/password_text.h"
#include "server/monitor/counters.h"
#include "server/monitor/record_codec.h"

enum { EXAMPLE_BYTES_MAX = 32 * 1024 };

/* This is reservoir sampling. A place is also empty if a restart has restored only the counts. */
bool example_is_due(const struct session *s, struct measurement *m)
{
    if (!m->key.id || m->key.is_nested || m->work.rows_read <= 1)
        return false;
    const struct stat_record *record = record_find(&s->sql_core->counters->statements, m->key);
    uint64_t calls = record ? (uint64_t)record->values[STATEMENT_CALLS] : 0, index = 0;
    while (record && index < EXAMPLE_COUNT && record->examples[index])
        index++;
    if (index == EXAMPLE_COUNT)
        index = hash_u64(calls, m->key.id) % (calls + 1);
    if (index >= EXAMPLE_COUNT || !counters_may_add_example(s, (uint32_t)index))
        return false;
    m->example_index = (uint32_t)index;
    return true;
}

static bool put_parameter(const struct example_call *call, uint32_t index, struct buf *out)
{
    const struct datum *value = &call->values[index];
    struct buf text = {0};
    struct err ignored;
    buf_printf(out, "%s{\"type\":%u,\"value\":", index ? "," : "", call->types[index]);
    if (value->null) {
        buf_put_text(out, "null}");
        return true;
    }
    if (value->kind == PHYS_BYTES && value->u.bytes.len > EXAMPLE_BYTES_MAX)
        return false;
    bool is_written = !type_out(call->env, call->types[index], value, &text, &ignored);
    json_string_put(out, buf_text(&text), text.len);
    buf_put_text(out, "}");
    buf_done(&text);
    return is_written;
}

void example_write(const struct session *s, const struct example_call *call, struct buf *out)
{
    buf_reset(out);
    if (call->len > EXAMPLE_BYTES_MAX || password_text_is_secret(call->text, call->len))
        return;
    buf_put_text(out, "{\"query\":");
    json_string_put(out, call->text, call->len);
    json_put_member(out, "search_path", s->settings->s.search_path);
    json_put_member(out, "DateStyle", s->settings->s.DateStyle);
    json_put_member(out, "standard_conforming_strings",
                    s->settings->s.standard_conforming_strings ? "on" : "off");
    buf_put_text(out, ",\"parameters\":[");
    bool is_written = true;
    for (uint32_t i = 0; is_written && i < call->param_count; i++)
        is_written = put_parameter(call, i, out) && out->len <= EXAMPLE_BYTES_MAX;
    buf_put_text(out, "]}");
    if (!is_written)
        buf_reset(out);
}

void example_report(const struct record_set *statements, struct buf *out)
{
    list_each(struct stat_record, statement, &statements->records, link)
    {
        for (uint32_t i = 0; i < EXAMPLE_COUNT; i++) {
            struct stat_record example = {.key = statement->key, .text = statement->examples[i]};
            example.key.kind = RECORD_EXAMPLE;
            example.key.is_nested = (uint8_t)i;
            if (example.text)
                record_codec_put(out, &example, true, false);
        }
    }
}
