/* access.c: authenticates the clients of the HTTP port and checks their rights.
 *
 * A client logs in as a role under the login rules of the SQL port. A bearer token replaces only
 * the password, so the rules, the role and its password are checked again for every request.
 *
 * The operating system user that runs the node may monitor and manage it without a role. A web page
 * in that user's browser also connects as that user, so the kernel's report of the peer counts only
 * for a request that no foreign page can have made (origin.c).
 */
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "base/metric.h"
#include "planner/catalog/role.h"
#include "server/catalog/node_catalog.h"
#include "server/http/http_int.h"
#include "server/security/auth/token_rule.h"
#include "server/security/login.h"
#include "server/session/audit.h"

/* Returns what follows `scheme` in the Authorization header, or NULL for another scheme. */
static const char *find_credentials(const struct http_request *r, const char *scheme)
{
    const char *header = r->head.authorization;
    size_t len = strlen(scheme);
    if (strcspn(header, " ") != len || strncasecmp(header, scheme, len) != 0)
        return NULL;
    return header + len + strspn(header + len, " ");
}

const char *access_token(const struct http_request *r)
{
    return find_credentials(r, "Bearer");
}

static void decode_basic(const char *coded, struct buf *decoded, struct http_client *out)
{
    size_t len = 0, coded_len = strlen(coded);
    buf_reserve(decoded, coded_len + 1);
    if (!scram_decode(coded, coded_len, decoded->data, coded_len, &len))
        return;
    char *text = (char *)decoded->data;
    text[len] = 0;
    char *colon = strchr(text, ':');
    if (!colon)
        return;
    *colon = 0;
    out->role = text;
    out->password = colon + 1;
}

/* A provider's token takes the place of the password. */
static void take_signed_token(struct task *task, const struct http_request *r, const char *token,
                              struct http_client *out)
{
    out->password = token;
    out->is_signed_token = true;
    if (!*r->head.role && atomic_load(&r->node->accepting))
        token_login_guess_role(task, r->node, token, out->token_user, sizeof out->token_user);
    if (*r->head.role || *out->token_user)
        out->role = *r->head.role ? r->head.role : out->token_user;
}

void access_identify(struct task *task, const struct http_request *r, struct http_client *out)
{
    const char *token = access_token(r), *basic = find_credentials(r, "Basic");
    *out = (struct http_client){.facts.method = "trust", .database = HTTP_DEFAULT_DATABASE};
    if (r->node->login)
        login_facts_collect(r->node, r->sock, &out->facts);
    /* The kernel reports the user that runs a proxy, who is not the sender of the request. */
    if (out->facts.peer.has_user && (r->head.is_forwarded || !origin_is_own_host(r)))
        out->facts.peer.has_user = out->facts.peer.is_own_user = false;
    out->role = r->node->login || *r->head.authorization ? out->facts.tls.peer_name : "cairn";
    if (basic)
        decode_basic(basic, &r->conn->basic, out);
    if (token && r->node->login && jwt_has_form(token))
        take_signed_token(task, r, token, out);
    out->has_token =
        token && bearer_token_find(&r->conn->http->tokens, r->node->env, token, &out->grant);
    if (out->has_token) {
        out->role = out->grant.role;
        out->database = out->grant.database;
    }
}

void access_audit_login(const struct http_request *r, const struct http_client *client,
                        const struct err *failure)
{
    bool is_api = strncmp(r->head.path, "/api/", 5) == 0;
    struct catalog *catalog = node_catalog_get(r->node->catalog, NULL);
    audit_login(r->node, catalog,
                &(struct audit_login){.role = client->role,
                                      .database = is_api ? client->database : "",
                                      .address = sock_peer(r->sock),
                                      .method = client->facts.method,
                                      .identity = login_facts_person(&client->facts),
                                      .failure = failure});
    catalog_unref(catalog);
}

static uint32_t find_role_oid(struct sql_node *node, const char *name)
{
    struct catalog_view view = {.catalog = node_catalog_get(node->catalog, NULL)};
    const struct cat_object *role = catalog_view_named(&view, CLASS_ROLE, 0, name);
    uint32_t oid = role ? role->oid : 0;
    catalog_unref(view.catalog);
    return oid;
}

static bool is_grant_current(const struct bearer_grant *grant, uint32_t role_oid,
                             const struct login *login)
{
    if (grant->role_oid != role_oid)
        return false;
    if (login->rule && rule_is_central(login->rule))
        return *grant->identity && grant->policy == login->policy;
    return !login->wants_password ||
           (grant->has_password && login->verifier.is_real &&
            grant->password_changes == login->password_changes &&
            memcmp(grant->stored_key, login->verifier.stored_key, SCRAM_KEY_BYTES) == 0);
}

static int use_grant(struct http_client *client, uint32_t role_oid, const struct login *login,
                     struct err *err)
{
    bool is_central = login->rule && rule_is_central(login->rule);
    if (!is_grant_current(&client->grant, role_oid, login))
        return err_set(err, ERR_INVALID_AUTHORIZATION_SPECIFICATION, "%s: log in again",
                       is_central ? "the token was issued under other login rules or maps"
                                  : "the token does not prove the role's current password");
    if (is_central) {
        memcpy(client->facts.identity, client->grant.identity, sizeof client->facts.identity);
        client->facts.is_mapped = true;
    }
    return 0;
}

void access_grant(struct sql_node *node, struct http_client *client, const struct login *login)
{
    struct bearer_grant *grant = &client->grant;
    bool is_central = login->rule && rule_is_central(login->rule);
    client->role = login->role;
    *grant = (struct bearer_grant){.role_oid = find_role_oid(node, client->role),
                                   .has_password = login->wants_password && !is_central,
                                   .password_changes = login->password_changes,
                                   .policy = login->policy,
                                   .life_s = login->life_s};
    if (is_central && (!grant->life_s || grant->life_s > BEARER_TOKEN_CENTRAL_LIFE_S))
        grant->life_s = BEARER_TOKEN_CENTRAL_LIFE_S;
    snprintf(grant->person, sizeof grant->person, "%s", is_central ? login->person : "");
    snprintf(grant->role, sizeof grant->role, "%.63s", client->role);
    snprintf(grant->database, sizeof grant->database, "%.63s", client->database);
    snprintf(grant->identity, sizeof grant->identity, "%s",
             is_central ? client->facts.identity : "");
    memcpy(grant->stored_key, login->verifier.stored_key, SCRAM_KEY_BYTES);
}

/* A bearer token is never tried as a password. A directory would learn the token, and would count
 * it against the person's account. */
static int try_secret(struct task *task, struct sql_node *node, const struct http_client *client,
                      struct login *login, struct err *err)
{
    if (!client->is_signed_token || token_rule_applies(login->rule))
        return login_try_password(task, node, login, client->password, err);
    err_set(err, ERR_INVALID_AUTHORIZATION_SPECIFICATION,
            "the login rule for user \"%.63s\" does not accept tokens", login->role);
    return err_hint(err, "To log in as another role, name it in the header X-Cairn-Role.");
}

static int log_in(struct task *task, struct sql_node *node, struct http_client *client,
                  struct err *err)
{
    struct login login = {
        .facts = &client->facts, .role = client->role, .database = client->database};
    if (client->has_token && *client->grant.person)
        login.person = client->grant.person;
    int rc = node->login ? login_begin(task, node, &login, err) : 0;
    if (!rc && client->has_token)
        rc = use_grant(client, find_role_oid(node, client->role), &login, err);
    else if (!rc && login.wants_password)
        rc = try_secret(task, node, client, &login, err);
    if (!rc && !client->has_token)
        access_grant(node, client, &login);
    if (node->login)
        login_done(&login);
    return rc;
}

/* Status 401 tells the holder of a token to discard it, which is wrong if the login rules refuse
 * only the database of this request. */
static bool has_valid_token(struct task *task, struct sql_node *node,
                            const struct http_client *client)
{
    struct http_client at_login = *client;
    struct err ignored;
    at_login.database = client->grant.database;
    return client->has_token && !log_in(task, node, &at_login, &ignored);
}

bool access_check_encryption(const struct http_request *r, const struct http_client *client,
                             struct http_answer *a)
{
    if (!r->node->login || client->facts.has_tls || client->facts.peer.is_here)
        return true;
    http_refuse(a, 426, "this node runs in secure mode: use https");
    return false;
}

bool access_authenticate(struct task *task, const struct http_request *r,
                         struct http_client *client, struct http_answer *a)
{
    struct err err;
    if (!access_check_encryption(r, client, a))
        return false;
    if ((*client->role || client->password) && !atomic_load(&r->node->accepting)) {
        http_refuse(a, 503, "the node is starting and has not loaded the roles yet");
    } else if (!*client->role && client->password && access_token(r)) {
        http_refuse(a, 401, "the token is not signed, or no login rule finds a user name in it");
    } else if (!*client->role && access_token(r)) {
        http_refuse(a, 401, "the token has expired or is unknown to this node: log in again");
    } else if (!*client->role) {
        http_refuse(a, 401, "%sauthenticate with a role and its password",
                    r->node->login ? "this node runs in secure mode: " : "");
    } else if (*r->head.role && strcmp(r->head.role, client->role) != 0) {
        http_refuse(a, 400,
                    "the header X-Cairn-Role names another role than the credentials: it chooses "
                    "the role only for a token of an identity provider");
    } else if (log_in(task, r->node, client, &err)) {
        access_audit_login(r, client, &err);
        metric_add(task->core->metrics, METRIC_logins_refused, 1);
        int status = err.code == ERR_CANNOT_CONNECT_NOW       ? 503
                     : has_valid_token(task, r->node, client) ? 403
                                                              : 401;
        http_refuse_error(a, status, &err);
    } else {
        return true;
    }
    return false;
}

static int check_right(struct sql_node *node, const char *name, enum http_right right,
                       struct err *err)
{
    struct catalog_view view = {.catalog = node_catalog_get(node->catalog, NULL)};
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

bool access_has_right(struct sql_node *node, const char *role, enum http_right right)
{
    struct err ignored;
    return !check_right(node, role, right, &ignored);
}

/* Monitoring tools reach an insecure node under any name, so only browsers get the Host check. */
static bool check_insecure(const struct http_request *r, struct http_answer *a)
{
    bool is_browser = strncmp(r->head.user_agent, "Mozilla/", 8) == 0 && *r->head.accept_language;
    return !is_browser || origin_check_host(r, a);
}

bool access_check(struct task *task, const struct http_request *r, enum http_right right,
                  struct http_answer *a)
{
    struct http_client client;
    struct err err;
    if (!r->node->login)
        return check_insecure(r, a);
    if (origin_is_foreign(&r->head) ||
        (right == HTTP_MAY_MANAGE && (!r->head.has_tool_header || *r->head.origin))) {
        http_refuse(a, 403,
                    "cross-site requests are not allowed, and administrative requests require the "
                    "header X-Cairn");
        return false;
    }
    access_identify(task, r, &client);
    if (client.facts.peer.is_own_user && (!*client.role || r->head.has_tool_header))
        return true;
    if (!access_authenticate(task, r, &client, a))
        return false;
    int rc = check_right(r->node, client.role, right, &err);
    if (rc || right == HTTP_MAY_MANAGE) /* A monitor would add a record every few seconds. */
        access_audit_login(r, &client, rc ? &err : NULL);
    if (rc) {
        http_refuse_error(a, 403, &err);
        return false;
    }
    const char *person = login_facts_person(&client.facts);
    snprintf(a->role, sizeof a->role, "%.63s", client.role);
    snprintf(a->person, sizeof a->person, "%s", person ? person : "");
    return true;
}

void access_audit(const struct http_request *r, const char *command, const struct http_answer *a)
{
    struct login_facts facts;
    char system_user[64] = "";
    if (!*a->role) {
        login_facts_collect(r->node, r->sock, &facts);
        snprintf(system_user, sizeof system_user, "uid %u", facts.peer.user);
    }
    bool has_catalog = atomic_load(&r->node->accepting);
    struct catalog *catalog = has_catalog ? node_catalog_get(r->node->catalog, NULL) : NULL;
    audit_command(r->node, catalog,
                  &(struct audit_command){.command = command,
                                          .argument = *a->subject ? a->subject : r->head.query,
                                          .role = a->role,
                                          .system_user = *a->role ? a->person : system_user,
                                          .address = sock_peer(r->sock),
                                          .status = a->status});
    if (catalog)
        catalog_unref(catalog);
}
