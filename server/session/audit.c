#include "server/session/audit.h"

#include <string.h>

#include "base/json_writer.h"
#include "base/metric.h"
#include "base/runtime/log_session.h"
#include "base/utf8.h"
#include "parser/redact.h"
#include "planner/catalog/cluster_setting.h"
#include "planner/catalog/role.h"
#include "server/session/login_facts.h"
#include "server/session/session_forward.h"

enum { TEXT_BYTES_MAX = 2000, OBJECTS_MAX = 32 };

/* ---- classes ---- */

static const char *const class_names[] = {"login", "refusal", "role", "ddl", "read", "write"};
enum { CLASS_COUNT = sizeof class_names / sizeof *class_names };

struct class_list {
    uint8_t classes;
    bool has_unknown;
};

static void add_class(void *arg, const char *name)
{
    struct class_list *list = arg;
    bool is_known = strcmp(name, "none") == 0;
    for (uint32_t i = 0; i < CLASS_COUNT; i++) {
        if (strcmp(name, class_names[i]) == 0 || strcmp(name, "all") == 0) {
            list->classes |= 1U << i;
            is_known = true;
        }
    }
    list->has_unknown |= !is_known;
}

bool audit_parse_classes(const char *list, uint8_t *classes)
{
    struct class_list found = {0};
    bool is_list = session_settings_list(list, add_class, &found);
    *classes = found.classes;
    return is_list && !found.has_unknown;
}

const char *audit_setting(const struct catalog *catalog)
{
    const char *list = cluster_setting(catalog, "audit");
    return list ? list : "login, refusal, role, ddl";
}

uint8_t audit_classes(const struct catalog *catalog)
{
    uint8_t classes;
    /* ALTER SYSTEM has already validated the list. */
    (void)audit_parse_classes(audit_setting(catalog), &classes);
    return classes;
}

/* ---- lines ---- */

/* Appends at most TEXT_BYTES_MAX bytes of the text as a JSON string. */
static void put_string(struct buf *line, const char *text)
{
    json_string_put(line, text, utf8_cut(text, strlen(text), TEXT_BYTES_MAX));
}

static void put_field(struct buf *line, const char *key, const char *text)
{
    if (!text || !*text)
        return;
    json_printf(line, ",\"%s\":", key);
    put_string(line, text);
}

static void begin_line(struct buf *line, struct sql_node *node, enum audit_class class)
{
    uint64_t us = env_wall_us(node->env);
    json_printf(line, "{\"audit\":\"%s\",\"time\":%llu.%06llu,\"node\":%u",
                class_names[__builtin_ctz(class)], (unsigned long long)(us / 1000000),
                (unsigned long long)(us % 1000000), kv_self(node->kv));
}

static void put_session(struct buf *line, const struct session *s)
{
    json_printf(line, ",\"pid\":%u", s->pid);
    put_field(line, "login", role_name(&s->view, s->who.login_role_oid));
    put_field(line, "system_user", login_facts_person(s->login));
    put_field(line, "role", s->role);
    put_field(line, "database", s->database);
    put_field(line, "address", s->client_address);
}

static void put_statement(struct buf *line, const char *text, size_t len)
{
    struct buf redacted = {0};
    bool is_whole = redact_constants(text, len, TEXT_BYTES_MAX, &redacted);
    put_field(line, "statement", buf_text(&redacted));
    buf_put_text(line, is_whole ? "" : ",\"truncated\":true");
    buf_done(&redacted);
}

static void write_line(struct buf *line, struct sql_node *node)
{
    buf_put_text(line, "}\n");
    if (log_is_postgresql(node->log))
        log_session_message(node->log, NULL, &(struct log_message){"LOG", buf_text(line)});
    else
        node->env->ops->log_write(node->env, (const char *)line->data, line->len);
    buf_done(line);
}

static void end_line(struct buf *line, struct sql_node *node, const struct err *failure)
{
    put_field(line, "sqlstate", failure ? err_sqlstate(failure->code) : "00000");
    write_line(line, node);
}

/* ---- events ---- */

void audit_login(struct sql_node *node, const struct catalog *catalog,
                 const struct audit_login *login)
{
    struct buf line = {0};
    char logs[sizeof "off"] = "";
    session_settings_plain(node->defaults, "log_connections", logs, sizeof logs);
    if (!(audit_classes(catalog) & AUDIT_LOGIN) && strcmp(logs, "on") != 0)
        return;

    begin_line(&line, node, AUDIT_LOGIN);
    put_field(&line, "login", login->role);
    put_field(&line, "system_user", login->identity);
    put_field(&line, "database", login->database);
    put_field(&line, "address", login->address);
    put_field(&line, "method", login->method);
    end_line(&line, node, login->failure);
}

void audit_command(struct sql_node *node, const struct catalog *catalog,
                   const struct audit_command *command)
{
    struct buf line = {0};
    struct err failure = {.code = ERR_OBJECT_NOT_IN_PREREQUISITE_STATE};
    if (catalog && !(audit_classes(catalog) & AUDIT_ROLE))
        return;
    begin_line(&line, node, AUDIT_ROLE);
    put_field(&line, "login", command->role);
    put_field(&line, "system_user", command->system_user);
    put_field(&line, "address", command->address);
    put_field(&line, "command", command->command);
    put_field(&line, "argument", command->argument);
    end_line(&line, node, command->status == 200 ? NULL : &failure);
}

static void put_objects(struct buf *line, const struct session *s, const uint32_t *oids, uint32_t n)
{
    struct buf name = {0};
    uint32_t n_put = 0;
    for (uint32_t i = 0; i < n && n_put < OBJECTS_MAX; i++) {
        const struct cat_object *obj = catalog_view_object(&s->view, oids[i]);
        /* An object that the statement dropped is still in the committed catalog. */
        obj = obj ? obj : catalog_find(s->view.catalog, oids[i]);
        if (!obj || obj->class_oid == CLASS_ACL_HOLDER || obj->class_oid == CLASS_DEFAULT_ACL)
            continue;
        const char *schema = catalog_view_namespace_name(&s->view, obj->namespace_oid);
        buf_reset(&name);
        buf_printf(&name, "%s%s%s", schema ? schema : "", schema ? "." : "", obj->name);
        buf_put_text(line, n_put++ ? "," : ",\"objects\":[");
        put_string(line, buf_text(&name));
    }
    buf_put_text(line, n_put ? "]" : "");
    buf_done(&name);
}

void audit_statement(struct session *s, const struct audit_statement *statement)
{
    struct buf line = {0};
    if (!(s->who.audited & statement->class) || s->is_background || session_require_origin(s, NULL))
        return;
    begin_line(&line, s->node, s->who.audited & statement->class);
    put_session(&line, s);
    put_field(&line, "command", statement->command);
    put_objects(&line, s, statement->objects, statement->n_objects);
    if (statement->object_name) {
        buf_put_text(&line, ",\"objects\":[");
        put_string(&line, statement->object_name);
        buf_put_text(&line, "]");
    }
    put_statement(&line, statement->text, statement->len);
    if (statement->job_id)
        json_printf(&line, ",\"job\":%llu", (unsigned long long)statement->job_id);
    if (statement->is_detached)
        write_line(&line, s->node);
    else
        end_line(&line, s->node, statement->failure);
}

/* Returns whether the error comes from RAISE in PL/pgSQL. The message and context of such an error
 * are user data, so they are not logged. */
static bool is_from_raise(const struct err *error)
{
    return strstr(error->file, "raise.c") != NULL;
}

static void write_refusal(struct session *s, const struct err *refusal)
{
    struct buf line = {0};
    bool is_raised = is_from_raise(refusal);
    begin_line(&line, s->node, AUDIT_REFUSAL);
    put_session(&line, s);
    put_field(&line, "reason", is_raised ? NULL : refusal->message);
    put_field(&line, "grant", is_raised ? NULL : strstr(refusal->hint, "GRANT "));
    buf_put_text(&line, is_raised ? ",\"raised\":true" : "");
    buf_put_text(&line, ",\"enforced\":true");
    const char *text = s->query ? s->query : s->statement_text;
    put_statement(&line, text, strlen(text));
    end_line(&line, s->node, refusal);
}

void audit_refusal(struct session *s, const struct err *refusal)
{
    if (session_require_origin(s, NULL)) /* The client's node writes the record. */
        return;
    metric_add(s->core->metrics, METRIC_sql_refusals, 1);
    if (s->who.audited & AUDIT_REFUSAL)
        write_refusal(s, refusal);
}

void audit_caught(struct session *s, const struct err *error)
{
    if (error->code == ERR_INSUFFICIENT_PRIVILEGE && !is_from_raise(error))
        audit_refusal(s, error);
}

int audit_keep_refused_text(struct session *s, const char *text, size_t len, int rc)
{
    static const char ellipsis[] = " ...";
    struct buf redacted = {0};
    if (rc != ERR_INSUFFICIENT_PRIVILEGE || len < sizeof s->statement_text)
        return rc;
    if (!redact_constants(text, len, sizeof s->statement_text - sizeof ellipsis, &redacted))
        buf_put_text(&redacted, ellipsis);
    memcpy(s->statement_text, buf_text(&redacted), redacted.len + 1);
    buf_done(&redacted);
    return rc;
}
