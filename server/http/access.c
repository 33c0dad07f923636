/* access.c: who may see a secure node's pages, and who may give it orders.
 *
 * The node's own system user may do both, on its machine. Everybody else logs in as a role, by the
 * rules of the SQL port for the database "cairn": a member of pg_monitor to look, a superuser to
 * order. A web page in that user's browser comes from his socket too, so the kernel's word counts
 * only for a request that no foreign page can have made.
 */
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "planner/catalog/role.h"
#include "server/http/http_int.h"
#include "server/sql/catalog/node_catalog.h"
#include "server/sql/login/login.h"
#include "server/sql/session/audit.h"

void http_refuse(struct http_answer *a, int status, const char *fmt, ...)
{
    char text[600];
    va_list args;
    va_start(args, fmt);
    vsnprintf(text, sizeof text, fmt, args);
    va_end(args);
    a->status = status;
    buf_reset(&a->body);
    buf_printf(&a->body, "%s\n", text);
}

/* A foreign site can make its own name lead here (DNS rebinding); the browser then says so. */
static bool is_own_host(const struct http_request *r)
{
    char host[STORE_ADDRESS_MAX], word[STORE_ADDRESS_MAX + 2];
    uint8_t address[16];
    struct buf certificate, names = {0};
    struct cert_info facts = {0};
    const char *name = r->host + (*r->host == '[');
    snprintf(host, sizeof host, "%.*s", (int)strcspn(name, name == r->host ? ":" : "]"), name);
    if (!*host || strcasecmp(host, "localhost") == 0 || rule_address_parse(host, address))
        return true;
    credentials_certificate(r->node->login->credentials, &certificate);
    cert_describe(&certificate, 0, &facts);
    buf_printf(&names, ",%s,", facts.hosts);
    snprintf(word, sizeof word, ",%s,", host);
    bool is_named = strcasestr(buf_text(&names), word) != NULL;
    buf_done(&names);
    buf_done(&certificate);
    return is_named;
}

struct attempt {
    struct login login;
    char secret[64 + SCRAM_MESSAGE_MAX]; /* role, NUL, password */
    const char *password;
};

/* Basic authentication, or else the name in a client's certificate. */
static bool find_role(const struct http_request *r, struct attempt *t)
{
    size_t len = 0;
    const char *coded = strncasecmp(r->authorization, "Basic ", 6) == 0 ? r->authorization + 6 : "";
    if (!scram_decode(coded, strlen(coded), (uint8_t *)t->secret, sizeof t->secret - 1, &len))
        len = 0;
    t->secret[len] = 0;
    char *colon = strchr(t->secret, ':');
    if (colon)
        *colon = 0;
    t->password = colon ? colon + 1 : NULL;
    t->login.role = colon ? t->secret : t->login.facts->tls.peer_name;
    return *t->login.role;
}

static int check_right(struct sql_node *node, const char *name, enum http_right right,
                       struct err *err)
{
    uint64_t number;
    struct catalog_view view = {.catalog = node_catalog_get(node->catalog, &number)};
    const struct cat_object *role = catalog_view_named(&view, CLASS_ROLE, 0, name);
    bool may = role && role->role->login &&
               (right == HTTP_MAY_WATCH ? role_acts_as(&view, role->oid, ROLE_MONITOR)
                                        : role_is_superuser(&view, role->oid));
    catalog_unref(view.catalog);
    return may ? 0
               : err_set(err, ERR_INSUFFICIENT_PRIVILEGE,
                         "permission denied: this request is restricted to %s",
                         right == HTTP_MAY_WATCH ? "members of pg_monitor" : "superusers");
}

static int log_in(struct task *task, const struct http_request *r, struct attempt *t,
                  enum http_right right, struct err *err)
{
    int rc = login_begin(task, r->node, &t->login, err);
    if (!rc && t->login.wants_password)
        rc = login_try_password(task, r->node, &t->login, t->password, err);
    if (!rc)
        rc = check_right(r->node, t->login.role, right, err);
    if (!rc && right == HTTP_MAY_WATCH)
        return 0; /* a monitor comes every few seconds */
    uint64_t number;
    struct catalog *catalog = node_catalog_get(r->node->catalog, &number);
    audit_login(r->node, catalog,
                &(struct audit_login){.role = t->login.role,
                                      .database = "",
                                      .address = sock_peer(r->sock),
                                      .method = t->login.facts->method,
                                      .failure = rc ? err : NULL});
    catalog_unref(catalog);
    return rc;
}

bool access_check(struct task *task, const struct http_request *r, enum http_right right,
                  struct http_answer *a)
{
    struct login_facts facts;
    struct attempt t = {.login = {.facts = &facts, .database = "cairn"}};
    struct err err;
    if (!r->node->login)
        return true;
    login_facts_collect(r->node, r->sock, &facts);
    if (r->is_from_page || (right == HTTP_MAY_MANAGE && !r->is_from_tool)) {
        http_refuse(a, 403,
                    "cross-site requests are not allowed, and administrative requests require the "
                    "header X-Cairn");
        return false;
    }
    if (facts.peer.has_user && !is_own_host(r))
        facts.peer.has_user = facts.peer.is_own_user = false; /* nor for the rule "peer" */
    bool has_role = find_role(r, &t);
    if (facts.peer.is_own_user && (!has_role || r->is_from_tool))
        return true;
    if (!facts.has_tls && !facts.peer.is_here)
        http_refuse(a, 426, "this node runs in secure mode: use https");
    else if (!has_role)
        http_refuse(a, 401,
                    "this node runs in secure mode: authenticate with a role and its password");
    else if (!atomic_load(&r->node->accepting))
        http_refuse(a, 503, "the node is starting and has not loaded the roles yet");
    else if (log_in(task, r, &t, right, &err))
        http_refuse(a, err.code == ERR_INSUFFICIENT_PRIVILEGE ? 403 : 401, "%s", err.message);
    else
        snprintf(a->role, sizeof a->role, "%.63s", t.login.role);
    return *a->role;
}

void access_audit(const struct http_request *r, const char *command, const struct http_answer *a)
{
    struct login_facts facts;
    char system_user[64] = "";
    if (!*a->role) {
        login_facts_collect(r->node, r->sock, &facts);
        snprintf(system_user, sizeof system_user, "uid %u", facts.peer.user);
    }
    uint64_t number;
    bool has_catalog = atomic_load(&r->node->accepting);
    struct catalog *catalog = has_catalog ? node_catalog_get(r->node->catalog, &number) : NULL;
    audit_command(r->node, catalog,
                  &(struct audit_command){.command = command,
                                          .argument = *a->subject ? a->subject : r->query,
                                          .role = a->role,
                                          .system_user = system_user,
                                          .address = sock_peer(r->sock),
                                          .status = a->status});
    if (catalog)
        catalog_unref(catalog);
}
