#include "server/monitor/history/logged_event.h"

#include <inttypes.h>

/* A rule applies to the events whose names start with its prefix. */
static const struct rule {
    const char *prefix, *category;
    enum journal_stream stream;
} rules[] = {
    {"authority_rotated", "setting", JOURNAL_CLUSTER},
    {"backup_", "job", JOURNAL_JOBS},
    {"finalised", "membership", JOURNAL_CLUSTER},
    {"group_leads", "leader", JOURNAL_LEADERS},
    {"group_", "health", JOURNAL_CLUSTER},
    {"job_", "job", JOURNAL_JOBS},
    {"joined", "membership", JOURNAL_CLUSTER},
    {"key_rotated", "setting", JOURNAL_CLUSTER},
    {"left_cluster", "membership", JOURNAL_CLUSTER},
    {"loss_accepted", "health", JOURNAL_CLUSTER},
    {"node_alive", "node", JOURNAL_CLUSTER},
    {"node_lost", "node", JOURNAL_CLUSTER},
    {"roster", "membership", JOURNAL_CLUSTER},
    {"settings_", "setting", JOURNAL_CLUSTER},
    {"store_failed", "health", JOURNAL_CLUSTER},
    {"table_not_spread", "job", JOURNAL_JOBS},
    {"table_spread", "job", JOURNAL_JOBS},
    {"tablet_", "health", JOURNAL_CLUSTER},
    {"trouble", "health", JOURNAL_CLUSTER},
};

static const struct {
    const char *name, *text;
} descriptions[] = {
#define LOG_EVENT(name, severities, description) {#name, description},
#include "base/runtime/log_event.def"
#undef LOG_EVENT
};

static void put_values(const struct log_field *fields, struct buf *out)
{
    for (const struct log_field *f = fields; f->key; f++) {
        const char *gap = out->len ? ", " : "";
        /* The log says "peer" because its field "node" is the node that writes it. */
        if (f->kind == LOG_KIND_U64 && strcmp(f->key, "peer") == 0)
            buf_printf(out, "%snode %" PRIu64, gap, f->u64);
        else if (f->kind == LOG_KIND_U64)
            buf_printf(out, "%s%s %" PRIu64, gap, f->key, f->u64);
        else if (f->kind == LOG_KIND_I64)
            buf_printf(out, "%s%s %" PRId64, gap, f->key, f->i64);
        else if (f->kind == LOG_KIND_TEXT && f->bytes && *(const char *)f->bytes)
            buf_printf(out, "%s%s: %s", gap, f->key, (const char *)f->bytes);
        else if (f->kind == LOG_KIND_ERR)
            buf_printf(out, "%sSQLSTATE %s", gap,
                       err_sqlstate(((const struct err *)f->bytes)->code));
    }
}

/* These events are described by their field "state", so that a failed job stands out. */
static const struct outcome {
    const char *event, *state_prefix, *text;
    enum log_level level;
} outcomes[] = {
    {"job_controlled", "cancel", "A role canceled a job.", LOG_INFO},
    {"job_controlled", "paus", "A role paused a job.", LOG_INFO},
    {"job_controlled", "running", "A role resumed a job.", LOG_INFO},
    {"job_finished", "canceled", "A job was canceled.", LOG_INFO},
    {"job_finished", "failed", "A job failed. The view cairn_jobs has its error.", LOG_WARN},
    {"job_finished", "succeeded", "A job succeeded.", LOG_INFO},
};

static bool has_prefix(const char *text, const char *prefix)
{
    return strncmp(text, prefix, strlen(prefix)) == 0;
}

/* Returns the event's description, and may change *level. */
static const char *describe(const char *event, const struct log_field *fields,
                            enum log_level *level)
{
    const char *state = "";
    for (const struct log_field *f = fields; f->key; f++)
        if (f->kind == LOG_KIND_TEXT && f->bytes && strcmp(f->key, "state") == 0)
            state = f->bytes;
    for (size_t i = 0; i < sizeof outcomes / sizeof *outcomes; i++) {
        if (strcmp(outcomes[i].event, event) == 0 && has_prefix(state, outcomes[i].state_prefix)) {
            *level = outcomes[i].level;
            return outcomes[i].text;
        }
    }
    for (size_t i = 0; i < sizeof descriptions / sizeof *descriptions; i++)
        if (strcmp(descriptions[i].name, event) == 0)
            return descriptions[i].text;
    return NULL;
}

bool logged_event_describe(enum log_level level, const char *event, const struct log_field *fields,
                           enum journal_stream *stream, struct buf *out)
{
    static const char *const severities[LOG_LEVEL_COUNT] = {"info", "info", "warning", "critical"};
    const struct rule *rule = rules, *end = rules + sizeof rules / sizeof *rules;
    while (rule < end && !has_prefix(event, rule->prefix))
        rule++;
    if (rule == end)
        return false;
    struct buf values = {0};
    put_values(fields, &values);
    *stream = rule->stream;
    journal_put_text(out, FIELD_category, rule->category);
    journal_put_text(out, FIELD_event, event);
    journal_put_text(out, FIELD_detail, describe(event, fields, &level));
    journal_put_text(out, FIELD_severity, severities[level]);
    journal_put_text(out, FIELD_object, buf_text(&values));
    buf_done(&values);
    return true;
}
