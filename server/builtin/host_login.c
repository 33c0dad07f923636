/* host_login.c: produces the rows of pg_stat_ssl and pg_hba_file_rules. */
#include "server/builtin/host_login.h"

#include <string.h>

#include "planner/catalog/role.h"
#include "server/builtin/host_int.h"
#include "server/security/login.h"
#include "server/session/activity.h"
#include "types/type/array.h"
#include "types/type/numeric/numeric.h"

static void add_unless_empty(struct system_rows *rows, const char *column, const char *text)
{
    system_row_text(rows, column, *text ? text : NULL);
}

/* Sets the client_serial column. The column accepts only arbitrary-precision numerics, so
 * even a small number is converted to it. */
static void add_serial(struct system_rows *rows, const char *text, struct arena *arena)
{
    struct datum serial;
    struct numeric number;
    struct err malformed;
    if (!*text || numeric_in(text, strlen(text), -1, arena, &serial, &malformed))
        return;
    numeric_open(&serial, arena, &number);
    serial = numeric_close_num(&number, arena);
    system_row_datum(rows, "client_serial", &serial);
}

static void add_session(struct system_rows *rows, const struct session_info *info,
                        struct arena *arena)
{
    const struct session_tls *tls = &info->tls;
    system_row_begin(rows);
    system_row_int(rows, "pid", info->pid);
    system_row_int(rows, "ssl", tls->bits != 0);
    add_unless_empty(rows, "version", tls->version);
    add_unless_empty(rows, "cipher", tls->cipher);
    if (tls->bits)
        system_row_int(rows, "bits", tls->bits);
    add_unless_empty(rows, "client_dn", tls->client_dn);
    add_serial(rows, tls->client_serial, arena);
    add_unless_empty(rows, "issuer_dn", tls->issuer_dn);
}

int host_add_tls(struct system_rows *rows, const struct session *s, struct err *err)
{
    struct arena arena;
    struct session_info *infos;
    uint32_t n;
    bool sees_all = role_acts_as(&s->view, s->role_oid, ROLE_READ_ALL_STATS);
    arena_init(&arena, NULL);
    int rc = activity_list(task_running(), s->node, true, &arena, &infos, &n, err);
    for (uint32_t i = 0; !rc && i < n; i++)
        if (infos[i].client_address[0] &&
            (sees_all || role_acts_as(&s->view, s->role_oid, infos[i].role_oid)))
            add_session(rows, &infos[i], &arena);
    arena_done(&arena);
    return rc;
}

/* Returns a word of an authentication rule as it was written. The quotes are kept, so that the
 * view's rows can be turned back into equivalent rules. */
static const char *spell_word(const struct rule_word *w, struct arena *arena)
{
    return w->is_quoted ? arena_printf(arena, "\"%s\"", w->text) : w->text;
}

static void add_words(struct system_rows *rows, const char *column, const struct rule_word *words,
                      struct arena *arena)
{
    struct array_builder b;
    array_begin(&b, TYPE_TEXT);
    for (const struct rule_word *w = words; w; w = w->next) {
        const char *text = spell_word(w, arena);
        struct datum word = datum_bytes(text, (uint32_t)strlen(text));
        array_add(&b, &word);
    }
    struct datum array = array_end(&b, arena);
    system_row_datum(rows, column, &array);
}

static void add_rule(struct system_rows *rows, const struct rule *rule, struct arena *arena)
{
    char address[RULE_ADDRESS_BYTES], mask[RULE_ADDRESS_BYTES];
    struct rule_word option = {.text = rule->cert == RULE_CERT_VALID ? "clientcert=verify-ca"
                                                                     : "clientcert=verify-full"};
    rule_address_format(rule, address, mask);
    system_row_begin(rows);
    system_row_int(rows, "line_number", rule->line);
    system_row_text(rows, "type", rule_kind_name(rule->kind));
    add_words(rows, "database", rule->databases, arena);
    add_words(rows, "user_name", rule->roles, arena);
    add_unless_empty(rows, "address", address);
    add_unless_empty(rows, "netmask", mask);
    system_row_text(rows, "auth_method", rule_method_name(rule->method));
    if (rule->cert)
        add_words(rows, "options", &option, arena);
}

/* On a node that runs with --insecure, the view shows a single rule that trusts every client. */
int host_add_rules(struct system_rows *rows, const struct session *s, struct err *err)
{
    struct arena arena;
    struct rule *rules = NULL;
    if (!role_is_superuser(&s->view, s->role_oid))
        return err_set(err, ERR_INSUFFICIENT_PRIVILEGE,
                       "permission denied for view pg_hba_file_rules");
    arena_init(&arena, NULL);
    int rc = hba_parse(s->node->login ? login_rules(s->view.catalog) : "host all all all trust",
                       &arena, &rules, err);
    int64_t number = 0;
    for (const struct rule *rule = rules; rule; rule = rule->next) {
        add_rule(rows, rule, &arena);
        system_row_int(rows, "rule_number", ++number);
    }
    arena_done(&arena);
    return rc;
}

int host_system_user(struct host_answer *a)
{
    const struct login_facts *login = a->host->session->login;
    bool is_known = login && login->identity[0];
    answer_text(a,
                is_known ? arena_printf(a->arena, "%s:%s", login->method, login->identity) : NULL);
    return 0;
}
