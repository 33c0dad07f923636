/* session_set.c: SHOW and SET by setting name, including the transaction modes and the role, which
 * are not ordinary settings. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "planner/catalog/cluster_setting.h"
#include "planner/catalog/database.h"
#include "planner/catalog/tablespace.h"
#include "server/session/audit.h"
#include "server/session/pg_setting.h"
#include "server/session/session.h"
#include "server/session/session_random.h"
#include "server/session/session_role.h"
#include "server/session/session_standby.h"
#include "server/session/transaction_timeout.h"

static const char *isolation_word(const struct session *s)
{
    return s->txn.isolation == KV_SERIALIZABLE      ? "serializable"
           : s->txn.isolation == KV_REPEATABLE_READ ? "repeatable read"
           : s->txn.uncommitted                     ? "read uncommitted"
                                                    : "read committed";
}

/* Returns the value of a setting that is derived from the transaction, the session's role or the
 * catalog. Returns NULL for an ordinary setting. */
static const char *special_value(const struct session *s, const char *name)
{
    if (strcasecmp(name, "transaction_isolation") == 0)
        return isolation_word(s);
    if (strcasecmp(name, "transaction_read_only") == 0)
        return s->txn.read_only ? "on" : "off";
    if (strcasecmp(name, "in_hot_standby") == 0)
        return sql_node_is_in_recovery(s->node) ? "on" : "off";
    if (strcasecmp(name, "transaction_deferrable") == 0)
        return s->txn.deferrable ? "on" : "off";
    if (strcasecmp(name, "session_authorization") == 0)
        return s->session_role;
    if (strcasecmp(name, "role") == 0)
        return s->settings->role_oid ? role_name(&s->view, s->settings->role_oid) : "none";
    if (strcasecmp(name, "is_superuser") == 0)
        return role_is_superuser(&s->view, s->settings->role_oid ? s->settings->role_oid
                                                                 : s->session_role_oid)
                   ? "on"
                   : "off";
    if (strcasecmp(name, "privileges") == 0)
        return "enforce";
    if (strcasecmp(name, "revoked_certificates") == 0) {
        const char *serials = cluster_setting(s->view.catalog, "revoked_certificates");
        return serials ? serials : "";
    }
    if (strcasecmp(name, "backup_schedule") == 0) {
        const char *schedule = cluster_setting(s->view.catalog, "backup_schedule");
        return schedule ? schedule : "";
    }
    if (strcasecmp(name, "lc_collate") == 0)
        return database_locale_of(&s->view).collate;
    if (strcasecmp(name, "lc_ctype") == 0)
        return database_locale_of(&s->view).ctype;
    if (strcasecmp(name, "audit") == 0)
        return audit_setting(s->view.catalog);
    return strcasecmp(name, "seed") == 0 ? "unavailable" : NULL;
}

bool setting_value(struct session *s, const char *name, struct buf *out, const char **spelled)
{
    const char *special = special_value(s, name);
    if (!special)
        return session_settings_show(s->settings, name, out, spelled);
    buf_put_text(out, special);
    return true;
}

static int set_mode(struct session *s, const char *name, const char *text, struct err *err)
{
    const struct setting_info *info = setting_info((enum setting)setting_find(name));
    char plain[SETTING_TEXT_MAX] = "";
    if (info->type == SETTING_BOOL && setting_check(info, text, plain, err))
        return err->code;
    struct arena arena;
    arena_init(&arena, NULL);
    struct ast_def_elem *e = ast_new(&arena, def_elem);
    struct ast_a_const *c = ast_new(&arena, a_const);
    e->name = name;
    c->text = text;
    c->ival = strcmp(plain, "on") == 0;
    e->arg = &c->node;
    int rc = txn_set_modes(s, ast_list_add(&arena, NULL, e), false, err);
    arena_done(&arena);
    return rc;
}

static int reset_mode(const struct session *s, const char *name, struct err *err)
{
    if (s->settings->env.pg_version < PG_18)
        return 0;
    return err_set(err, ERR_FEATURE_NOT_SUPPORTED, "parameter \"%s\" cannot be reset", name);
}

static int check_tablespace(struct session *s, const char *name, struct err *err)
{
    if (!name || !*name || tablespace_named(&s->view, name))
        return 0;
    err_set(err, ERR_INVALID_PARAMETER_VALUE,
            "invalid value for parameter \"default_tablespace\": \"%s\"", name);
    return err_detail(err, "Tablespace \"%s\" does not exist.", name);
}

int setting_set(struct session *s, const char *name, const char *text, bool local, struct err *err)
{
    static const char *const modes[] = {"transaction_isolation", "transaction_read_only",
                                        "transaction_deferrable"};
    for (size_t i = 0; i < sizeof modes / sizeof *modes; i++)
        if (strcasecmp(name, modes[i]) == 0)
            return text ? set_mode(s, modes[i], text, err) : reset_mode(s, modes[i], err);
    if (strcasecmp(name, "role") == 0)
        return session_role_set(s, text, false, local, err);
    if (strcasecmp(name, "session_authorization") == 0)
        return session_role_set(s, text, true, local, err);
    if (strcasecmp(name, "seed") == 0) {
        static const struct setting_info seed = {
            .name = "seed", .type = SETTING_REAL, .real_min = -1, .real_max = 1};
        char plain[SETTING_TEXT_MAX];
        if (text && setting_check(&seed, text, plain, err))
            return err->code;
        session_random_seed(s, strtod(text ? text : "0", NULL));
        return 0;
    }
    if (strcasecmp(name, "default_tablespace") == 0 && check_tablespace(s, text, err))
        return err->code;
    if (session_need_setting(s, name, err) || session_setting_set(s, name, text, local, err))
        return err->code;
    const char *reason = pg_setting_why_not_followed(name, text);
    if (reason)
        session_notice(s, "WARNING", ERR_WARNING, "parameter \"%s\" has no effect here: %s", name,
                       reason);
    transaction_timeout_update(s);
    return 0;
}
