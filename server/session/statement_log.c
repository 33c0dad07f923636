/* statement_log.c: writes statements to the server log. */
#include "server/session/statement_log.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "base/err_text.h"
#include "base/metric.h"
#include "base/password_text.h"
#include "base/rpc/rpc_crash.h"
#include "base/runtime/log_session.h"
#include "base/utf8.h"
#include "parser/normalize.h"
#include "server/session/audit.h"

enum { STATEMENT_BYTES_MAX = 8 << 10, PLAN_BYTES_MAX = 32 << 10 };

#define SESSION_FIELDS(s)                                                                          \
    LOG_U64("pid", (s)->pid), LOG_TEXT("role", (s)->role), LOG_TEXT("database", (s)->database)

#define REDACTED "<redacted>"

/* A statement in the form in which the log may show it. */
struct shown {
    struct buf text;
    char query_id[24]; /* It is text because many JSON readers round large numbers. */
};

static void show_text(const struct session *s, const char *text, size_t len, struct shown *out)
{
    bool is_verbatim = atomic_load(&s->node->log->user_data);
    unsigned flags = NORMALIZE_COMPACT |
                     (s->settings->s.standard_conforming_strings ? 0 : NORMALIZE_BACKSLASHES);
    buf_init(&out->text);
    uint64_t id =
        normalize_statement(text, len, flags, STATEMENT_BYTES_MAX, is_verbatim ? NULL : &out->text);
    snprintf(out->query_id, sizeof out->query_id, "%lld", (long long)id);
    if (!is_verbatim || !len)
        return;
    buf_put(&out->text, text, utf8_cut(text, len, STATEMENT_BYTES_MAX));
    buf_put_text(&out->text, len > STATEMENT_BYTES_MAX ? "..." : "");
    if (s->has_password || password_text_is_secret(text, len))
        password_text_hide((char *)buf_text(&out->text));
}

static void show_current(const struct session *s, struct shown *out)
{
    const char *text = s->query ? s->query : s->statement_text;
    show_text(s, text, strnlen(text, NORMALIZE_BYTES_MAX + 1), out);
}

/* After a misplaced quote, the contents of a string look like names. */
static bool may_show_current(const struct session *s)
{
    return !s->has_syntax_error || atomic_load(&s->node->log->user_data);
}

static bool may_have_parameters(const struct session *s)
{
    enum { CHARACTER_BYTES_MAX = 4 };
    const char *at = s->query ? s->query : s->statement_text;
    if (!s->query && strlen(at) + CHARACTER_BYTES_MAX >= sizeof s->statement_text)
        return true;
    while ((at = strchr(at, '$')))
        if (isdigit((unsigned char)*++at))
            return true;
    return false;
}

/* The server's own messages of these classes name objects at most. A routine, which leaves a
 * context, can raise any message with any code. */
static bool may_quote_value(const struct err *error)
{
    static const char *const classes[] = {"08", "23", "25", "40", "53", "55P03", "57", "42501"};
    if (*error->where)
        return true;
    for (size_t i = 0; i < sizeof classes / sizeof *classes; i++)
        if (strncmp(err_sqlstate(error->code), classes[i], strlen(classes[i])) == 0)
            return false;
    return true;
}

/* Even log_user_data does not show a message that may quote a password or a bound parameter. */
static bool may_show_error(const struct log *log, const struct session *s, const struct err *error)
{
    if (!atomic_load(&log->user_data))
        return false;
    if (!s || !may_quote_value(error))
        return true;
    /* An error with a position arises from the text, before any parameter is bound. */
    bool is_about_text = error->position && !*error->where;
    return !s->has_password && (is_about_text || !may_have_parameters(s));
}

/* Without log_user_data, the log itself replaces the text by its length. */
static struct log_field make_message_field(const struct log *log, const char *text, bool is_shown)
{
    text = is_shown || !atomic_load(&log->user_data) ? text : REDACTED;
    return LOG_USER("message", text, strlen(text));
}

static struct log_session describe_session(const struct session *s)
{
    return (struct log_session){s->pid, s->role, s->database, s->settings->s.application_name,
                                s->client_address};
}

/* Writes a message in PostgreSQL's format and frees its text. */
static void write_message(const struct session *s, struct buf *take_text, const char *detail,
                          const char *statement)
{
    struct log_session session = describe_session(s);
    if (log_wants(s->node->log, LOG_INFO))
        log_session_message(s->node->log, &session,
                            &(struct log_message){"LOG", buf_text(take_text), detail, statement});
    buf_done(take_text);
}

/* Returns the message, which has the same limit in the log as a statement. */
static const char *show_message(const struct err *error, struct buf *scratch)
{
    const char *text = err_text_get(error, ERR_FIELD_MESSAGE, scratch);
    if (scratch->len <= STATEMENT_BYTES_MAX)
        return text;
    scratch->len = utf8_cut(text, scratch->len, STATEMENT_BYTES_MAX);
    buf_put_text(scratch, "...");
    return buf_text(scratch);
}

static void write_error(struct log *log, const struct log_session *session, const struct err *error,
                        const char *severity, bool is_shown, const char *statement)
{
    char hidden[64];
    snprintf(hidden, sizeof hidden, "sqlstate_%s (the message is redacted)",
             err_sqlstate(error->code));
    struct buf message = {0};
    const char *text = is_shown ? show_message(error, &message) : hidden;
    log_session_message(log, session, &(struct log_message){severity, text, NULL, statement});
    buf_done(&message);
}

static void log_crashed_statement(const struct session *s)
{
    struct shown shown;
    show_current(s, &shown);
    log_long_event(s->node->log, LOG_ERROR, "statement_crashed", SESSION_FIELDS(s),
                   LOG_TEXT("query_id", shown.query_id),
                   LOG_TEXT("statement", buf_text(&shown.text)));
    buf_done(&shown.text);
}

void statement_log_crash(struct task *task)
{
    struct sql_core *core = sql_core_of(task->core);
    if (!core)
        return;
    list_each(struct session, s, &core->sessions, link)
    {
        if (s->task == task)
            log_crashed_statement(s);
    }
}

void statement_log_error(struct sql_node *node, struct session *s, const char *client,
                         const struct err *error, bool is_fatal)
{
    enum { ERROR = 8, FATAL = 10 }; /* These are values of log_min_error_statement. */
    const struct settings *settings = s ? &s->settings->s : &node->defaults->s;
    struct log *log = node->log;
    if (s && error->code == ERR_INSUFFICIENT_PRIVILEGE)
        audit_refusal(s, error);
    if (s && error->code == ERR_SERIALIZATION_FAILURE)
        metric_add(s->core->metrics, METRIC_txn_serialization_failures, 1);
    if (s && rpc_crash_is_cause(error))
        log_crashed_statement(s);
    if (s)
        s->has_syntax_error |= error->code == ERR_SYNTAX_ERROR;
    if (settings->log_min_error_statement > (is_fatal ? FATAL : ERROR) || !log_wants(log, LOG_INFO))
        return;
    struct log_session session = s ? describe_session(s) : (struct log_session){0};
    struct shown shown = {0};
    struct buf message = {0};
    session.client = client;
    if (s && !is_fatal)
        show_current(s, &shown);
    bool is_hidden = is_fatal || (s && !may_show_current(s));
    bool shows_message = may_show_error(log, s, error);
    const char *text = buf_text(&shown.text);
    if (log_is_postgresql(log))
        write_error(log, &session, error, is_fatal ? "FATAL" : "ERROR", shows_message,
                    is_hidden ? NULL : text);
    else
        log_long_event(log, LOG_INFO, is_fatal ? "connection_failed" : "statement_failed",
                       LOG_TEXT("sqlstate", err_sqlstate(error->code)), SESSION_FIELDS(&session),
                       LOG_TEXT("client", client),
                       make_message_field(log, show_message(error, &message), shows_message),
                       is_hidden ? LOG_USER("statement", text, strlen(text))
                                 : LOG_TEXT("statement", text));
    buf_done(&message);
    buf_done(&shown.text);
}

/* Returns a level's position in the order of log_min_messages. RAISE DEBUG has the level debug1. */
static size_t rank_level(const char *level)
{
    static const char *const levels[] = {"info", "notice", "warning", "error",
                                         "log",  "fatal",  "panic"};
    for (size_t i = 0; i < sizeof levels / sizeof *levels; i++)
        if (strcasecmp(level, levels[i]) == 0)
            return i + 1;
    return 0;
}

bool statement_log_wants_notice(const struct session *s, const char *severity)
{
    char least[16] = "warning";
    if (s->settings->n_custom)
        session_settings_plain(s->settings, "log_min_messages", least, sizeof least);
    return rank_level(severity) >= rank_level(least) && log_wants(s->node->log, LOG_INFO);
}

void statement_log_notice(const struct session *s, const char *severity, const struct err *notice)
{
    struct log *log = s->node->log;
    struct log_session session = describe_session(s);
    struct buf message = {0};
    const char *text = show_message(notice, &message);
    bool is_shown = atomic_load(&log->user_data) && !s->has_password &&
                    !password_text_is_secret(text, strlen(text));
    if (log_is_postgresql(log))
        write_error(log, &session, notice, severity, is_shown, NULL);
    else
        log_long_event(log, LOG_INFO, "statement_message", LOG_TEXT("severity", severity),
                       LOG_TEXT("sqlstate", err_sqlstate(notice->code)), SESSION_FIELDS(s),
                       make_message_field(log, text, is_shown));
    buf_done(&message);
}

void statement_log_start(const struct session *s)
{
    struct shown shown;
    show_current(s, &shown);
    if (log_is_postgresql(s->node->log)) {
        struct buf message = {0};
        buf_printf(&message, "statement: %s", buf_text(&shown.text));
        write_message(s, &message, NULL, NULL);
    } else {
        log_long_event(s->node->log, LOG_INFO, "statement", SESSION_FIELDS(s),
                       LOG_TEXT("statement", buf_text(&shown.text)),
                       LOG_TEXT("query_id", shown.query_id));
    }
    buf_done(&shown.text);
}

void statement_log_slow(const struct session *s, uint64_t duration_us)
{
    struct shown shown;
    show_current(s, &shown);
    if (!may_show_current(s)) {
        buf_reset(&shown.text);
        buf_put_text(&shown.text, REDACTED);
    }
    if (log_is_postgresql(s->node->log)) {
        struct buf message = {0};
        buf_printf(&message, "duration: %.3f ms  statement: %s", (double)duration_us / 1e3,
                   buf_text(&shown.text));
        write_message(s, &message, NULL, NULL);
    } else {
        log_long_event(s->node->log, LOG_INFO, "slow_statement",
                       LOG_U64("duration_us", duration_us), SESSION_FIELDS(s),
                       LOG_TEXT("statement", buf_text(&shown.text)),
                       LOG_TEXT("query_id", shown.query_id),
                       LOG_TEXT("application", s->settings->s.application_name));
    }
    buf_done(&shown.text);
}

void statement_log_plan(const struct session *s, const char *text, size_t len, uint64_t duration_us,
                        const char *plan)
{
    struct shown shown;
    struct buf kept = {0};
    show_text(s, text, len, &shown);
    buf_put(&kept, plan, utf8_cut(plan, strlen(plan), PLAN_BYTES_MAX));
    buf_put_text(&kept, plan[kept.len] ? "..." : "");
    if (log_is_postgresql(s->node->log)) {
        struct buf message = {0};
        buf_printf(&message, "duration: %.3f ms  plan:\nQuery Text: %s\n%s",
                   (double)duration_us / 1e3, buf_text(&shown.text), buf_text(&kept));
        write_message(s, &message, NULL, NULL);
    } else {
        log_long_event(s->node->log, LOG_INFO, "statement_plan",
                       LOG_U64("duration_us", duration_us), SESSION_FIELDS(s),
                       LOG_TEXT("statement", buf_text(&shown.text)),
                       LOG_TEXT("query_id", shown.query_id), LOG_TEXT("plan", buf_text(&kept)));
    }
    buf_done(&kept);
    buf_done(&shown.text);
}

void statement_log_lock(const struct session *s, const struct logged_lock *wait)
{
    struct shown shown;
    show_current(s, &shown);
    if (log_is_postgresql(s->node->log)) {
        struct buf message = {0}, detail = {0};
        buf_printf(&message, "process %u %s %s after %.3f ms", s->pid,
                   wait->holders ? "still waiting for" : "acquired", wait->lock,
                   (double)wait->waited_us / 1e3);
        if (wait->holders)
            buf_printf(&detail, "%s holding the lock: %s.",
                       strchr(wait->holders, ',') ? "Processes" : "Process", wait->holders);
        write_message(s, &message, wait->holders ? buf_text(&detail) : NULL, buf_text(&shown.text));
        buf_done(&detail);
    } else if (wait->holders) {
        log_long_event(s->node->log, LOG_INFO, "lock_wait", LOG_U64("waited_us", wait->waited_us),
                       SESSION_FIELDS(s), LOG_TEXT("lock", wait->lock),
                       LOG_TEXT("table", wait->table), LOG_TEXT("holders", wait->holders),
                       LOG_TEXT("statement", buf_text(&shown.text)));
    } else {
        log_long_event(s->node->log, LOG_INFO, "lock_acquired",
                       LOG_U64("waited_us", wait->waited_us), SESSION_FIELDS(s),
                       LOG_TEXT("lock", wait->lock), LOG_TEXT("table", wait->table),
                       LOG_TEXT("statement", buf_text(&shown.text)));
    }
    buf_done(&shown.text);
}
