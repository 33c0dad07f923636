/* host_login.c: produces the rows of pg_stat_ssl and of the login rules and maps. */
#include "server/builtin/host_login.h"

#include <string.h>

#include "base/utf8.h"
#include "planner/catalog/role.h"
#include "server/builtin/host_int.h"
#include "server/security/auth/rule_options.h"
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

static const char *quote(const char *text, struct arena *arena)
{
    struct buf doubled = {0};
    for (; *text; text++)
        buf_put(&doubled, *text == '"' ? "\"\"" : text, *text == '"' ? 2 : 1);
    const char *quoted = arena_printf(arena, "\"%s\"", buf_text(&doubled));
    buf_done(&doubled);
    return quoted;
}

/* Spells a word so that the rows can be turned back into equivalent rules and maps. If the word did
 * not begin with a quote, neither does the result. */
static const char *spell_word(const struct rule_word *w, struct arena *arena)
{
    if (w->is_quoted)
        return quote(w->text, arena);
    if (!strpbrk(w->text, " \t\r,#\"") && w->text[strlen(w->text) - 1] != '\\')
        return w->text;
    size_t kept = strncmp(w->text, "group:", strlen("group:")) == 0
                      ? strlen("group:")
                      : utf8_offset(w->text, strlen(w->text), 1);
    return arena_printf(arena, "%.*s%s", (int)kept, w->text, quote(w->text + kept, arena));
}

static void add_words(struct system_rows *rows, const char *column, const struct rule_word *words,
                      bool is_spelled, struct arena *arena)
{
    struct array_builder b;
    array_begin(&b, TYPE_TEXT);
    for (const struct rule_word *w = words; w; w = w->next) {
        const char *text = is_spelled ? spell_word(w, arena) : w->text;
        struct datum word = datum_bytes(text, (uint32_t)strlen(text));
        array_add(&b, &word);
    }
    struct datum array = array_end(&b, arena);
    system_row_datum(rows, column, &array);
}

static void add_options(struct system_rows *rows, const struct rule *rule, struct arena *arena)
{
    struct rule_word *first = NULL, **next = &first;
    for (enum rule_option i = 0; i < RULE_OPTION_COUNT; i++) {
        if (!rule->options[i])
            continue;
        *next = arena_new(arena, struct rule_word);
        (*next)->text = arena_printf(arena, "%s=%s", rule_option_name(i), rule->options[i]);
        next = &(*next)->next;
    }
    if (first)
        add_words(rows, "options", first, false, arena);
}

static void add_rule(struct system_rows *rows, const struct rule *rule, struct arena *arena)
{
    char address[RULE_ADDRESS_BYTES], mask[RULE_ADDRESS_BYTES];
    rule_address_format(rule, address, mask);
    system_row_begin(rows);
    system_row_int(rows, "line_number", rule->line);
    system_row_text(rows, "type", rule_kind_name(rule->kind));
    add_words(rows, "database", rule->databases, true, arena);
    add_words(rows, "user_name", rule->roles, true, arena);
    add_unless_empty(rows, "address", address);
    add_unless_empty(rows, "netmask", mask);
    system_row_text(rows, "auth_method", rule_method_name(rule->method));
    add_options(rows, rule, arena);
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

int host_add_maps(struct system_rows *rows, const struct session *s, struct err *err)
{
    struct arena arena;
    struct user_map *maps = NULL;
    if (!role_is_superuser(&s->view, s->role_oid))
        return err_set(err, ERR_INSUFFICIENT_PRIVILEGE,
                       "permission denied for view pg_ident_file_mappings");
    arena_init(&arena, NULL);
    int rc = user_map_parse(login_maps(s->view.catalog), &arena, &maps, err);
    int64_t number = 0;
    for (const struct user_map *m = maps; m; m = m->next) {
        system_row_begin(rows);
        system_row_int(rows, "map_number", ++number);
        system_row_int(rows, "line_number", m->line);
        system_row_text(rows, "map_name", m->name);
        system_row_text(rows, "sys_name", spell_word(m->user, &arena));
        system_row_text(rows, "pg_username", spell_word(m->role, &arena));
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
