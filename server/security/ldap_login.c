/* ldap_login.c: tries the servers of an `ldap` rule, and logs why they refuse or fail. */
#include "server/security/ldap_login.h"

#include <ctype.h>
#include <strings.h>

#include "base/runtime/log.h"
#include "server/security/auth/ldap_rule.h"

/* Lists the rule's servers in their order, but those that have failed lately after the others. */
static void order_servers(struct ldap_client *client, const struct ldap_rule *rule, mono_ns now,
                          struct ldap_address *out)
{
    struct ldap_address failed[LDAP_SERVERS_MAX];
    uint32_t failed_count = 0;
    for (uint32_t i = 0; i < rule->n_servers; i++) {
        if (ldap_client_has_failed_lately(client, &rule->servers[i], now))
            failed[failed_count++] = rule->servers[i];
        else
            *out++ = rule->servers[i];
    }
    for (uint32_t i = 0; i < failed_count; i++)
        out[i] = failed[i];
}

static int ask_servers(struct task *task, struct sql_node *node, struct login *login,
                       const struct ldap_rule *rule, const struct ldap_request *request,
                       struct ldap_reply *out, struct err *err)
{
    struct ldap_address servers[LDAP_SERVERS_MAX] = {0};
    order_servers(node->login->ldap, rule, env_mono_ns(task->env), servers);

    for (uint32_t i = 0; i < rule->n_servers; i++) {
        const struct ldap_address *server = &servers[i];
        struct err reason;
        if (!ldap_client_check(task, node->login->ldap, server, request, &login->arena, out,
                               &reason)) {
            ldap_client_note_answer(node->login->ldap, server);
            return 0;
        }
        bool is_over = task_check(task, err) != 0;
        if (is_over)
            err_set(&reason, err->code, "no answer before the login ended: %.200s", err->message);
        log_event(node->log, LOG_WARN, "ldap_failed", LOG_TEXT("server", server->host),
                  LOG_U64("port", server->port), LOG_U64("line", login->rule->line),
                  LOG_TEXT("reason", reason.message));
        if (is_over)
            break;
        ldap_client_note_failure(node->login->ldap, server, env_mono_ns(task->env));
    }
    err_set(err, ERR_CANNOT_CONNECT_NOW, "could not check the login with the LDAP directory");
    return err_hint(err, "The event ldap_failed in the server log gives the reason.");
}

int ldap_login_verify(struct task *task, struct sql_node *node, struct login *login,
                      const char *password, bool *is_right, struct login_identity *identity,
                      struct err *err)
{
    struct ldap_rule rule;
    struct ldap_request request;
    struct ldap_reply reply = {.refusal = "invalid character in user name"};
    if (bug_if(ldap_rule_read(login->rule, &login->arena, &rule) != NULL, err))
        return err->code;
    if (ldap_rule_request(&rule, login->person, &login->arena, &request)) {
        request.password = password;
        if (ask_servers(task, node, login, &rule, &request, &reply, err))
            return err->code;
    }
    if (reply.refusal)
        log_event(node->log, LOG_INFO, "ldap_refused",
                  LOG_TEXT("user", arena_printf(&login->arena, "%.255s", login->person)),
                  LOG_U64("line", login->rule->line), LOG_TEXT("reason", reply.refusal));
    *is_right = !reply.refusal;
    *identity = (struct login_identity){login->person, reply.groups, reply.n_groups, reply.dn};
    return 0;
}

void ldap_login_fold(const char *name, char *out, size_t size)
{
    size_t len = 0;
    for (const unsigned char *at = (const unsigned char *)name; *at && len + 1 < size; at++) {
        if (!isascii(*at)) {
            len = 0;
            break;
        }
        if (*at != ' ')
            out[len++] = (char)tolower(*at);
    }
    out[len] = 0;
}

bool ldap_login_shares_count(const char *name)
{
    char folded[LOGIN_IDENTITY_BYTES];
    ldap_login_fold(name, folded, sizeof folded);
    return strcasecmp(folded, name) != 0;
}
