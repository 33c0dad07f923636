/* start_settings.c: chooses among the stored settings, and hardens the sessions of tools. */
#include "server/session/start_settings.h"

#include <strings.h>

#include "base/config/tool_session.h"
#include "server/session/pg_setting.h"
#include "server/session/session_role.h"
#include "server/session/tenant_setting.h"

enum start_kind { START_ORDINARY, START_ADMINISTRATIVE, START_DATA };

/* A tool's session has these values whatever ALTER SYSTEM or a settings file says, now or later. */
static const struct {
    const char *name, *value;
    bool is_for_data;
} fixed[] = {
    {"bytea_output", "hex", true},
    {"client_encoding", "UTF8", true},
    {"client_min_messages", "notice", true},
    {"DateStyle", "ISO, MDY", false},
    {"default_transaction_deferrable", "off", true},
    {"default_transaction_isolation", "read committed", true},
    {"default_transaction_read_only", "off", true},
    {"extra_float_digits", "1", true},
    {"idle_in_transaction_session_timeout", "0", true},
    {"idle_session_timeout", "0", true},
    {"IntervalStyle", "postgres", false},
    {"lc_monetary", "C", true},
    {"lock_timeout", "0", true},
    {"max_read_staleness", "0", true},
    {"postgresql_version", "15", false},
    {"search_path", "pg_catalog", false},
    {"standard_conforming_strings", "on", true},
    {"statement_timeout", "0", true},
    {"transaction_timeout", "0", true},
};

static int read_kind(const char *const *options, uint32_t count, enum start_kind *kind,
                     struct err *err)
{
    for (uint32_t i = 0; i + 1 < count; i += 2) {
        if (strcasecmp(options[i], TOOL_SESSION_SETTING) != 0)
            continue;
        if (strcmp(options[i + 1], "administrative") == 0)
            *kind = START_ADMINISTRATIVE;
        else if (strcmp(options[i + 1], "data") == 0)
            *kind = START_DATA;
        else
            return err_set(err, ERR_INVALID_PARAMETER_VALUE,
                           "invalid value for parameter \"%s\": \"%s\"", options[i],
                           options[i + 1]);
    }
    return 0;
}

/* A session without a client address keeps the role that it was created with. */
static int set_one(struct session *s, const char *name, const char *value, struct err *err)
{
    if (strcasecmp(name, "role") != 0)
        return session_setting_set(s, name, value, false, err);
    return *s->client_address ? session_role_set(s, value, false, false, err) : 0;
}

static bool gives_meaning_to_data(const char *name)
{
    static const char *const names[] = {"DateStyle",     "default_text_search_config",
                                        "IntervalStyle", "row_security",
                                        "search_path",   "TimeZone",
                                        "xmlbinary",     "xmloption"};
    for (size_t i = 0; i < sizeof names / sizeof *names; i++)
        if (strcasecmp(name, names[i]) == 0)
            return true;
    return false;
}

/* Returns true for the settings with which a superuser limits or observes other roles. */
static bool is_imposed(const char *name)
{
    const struct pg_setting *known = pg_setting_find(name);
    int own = setting_find(name);
    return own == SETTING_ID_statement_mem_limit || own == SETTING_ID_track_statements ||
           (known && strcmp(known->context, "superuser") == 0 &&
            strcasecmp(name, "session_replication_role") != 0);
}

static bool is_inherited(const struct session *s, enum start_kind kind, const char *name,
                         enum setting_source source)
{
    if (strcasecmp(name, TOOL_SESSION_PLANS_ONLY) == 0 || tenant_setting_find(name))
        return false;
    /* Index expressions, triggers and policies may need the application's custom settings. */
    if (kind == START_ORDINARY || strchr(name, '.'))
        return true;
    /* Any client can ask for a tool's session, so it must not lift what a superuser has imposed. */
    if (is_imposed(name))
        return !s->is_background &&
               (source != SETTING_FROM_DATABASE || strncasecmp(name, "log_", strlen("log_")) == 0 ||
                !role_is_superuser(&s->view, s->who.login_role_oid));
    /* The role's own setting decides who owns an imported table, and it may be the only way in
     * which a role without INHERIT has its privileges. */
    if (strcasecmp(name, "role") == 0)
        return source != SETTING_FROM_DATABASE &&
               (kind == START_DATA || !role_is_superuser(&s->view, s->who.login_role_oid));
    return kind == START_DATA && gives_meaning_to_data(name);
}

/* Applies the settings stored with ALTER DATABASE or ALTER ROLE ... SET. A value that this node
 * rejects causes only a warning, so that it cannot prevent a login. */
static void set_stored(struct session *s, enum start_kind kind, enum setting_source source)
{
    uint32_t owner_oid = source == SETTING_FROM_DATABASE ? s->db_oid : s->who.login_role_oid;
    uint32_t db_oid = source == SETTING_FROM_ROLE_IN_DATABASE ? s->db_oid : 0;
    const struct cat_object *obj = catalog_find(s->view.catalog, owner_oid);
    struct err refused;
    for (uint32_t i = 0; obj && i < obj->n_settings; i++) {
        const char *name = obj->settings[i].name;
        if (obj->settings[i].db_oid == db_oid && is_inherited(s, kind, name, source) &&
            set_one(s, name, obj->settings[i].value, &refused))
            session_notice_err(s, "WARNING", &refused);
    }
    session_settings_attribute(s->settings, source);
}

static void put_user_schema(void *ctx, const char *name)
{
    struct buf *path = ctx;
    if (strcmp(name, "pg_catalog") == 0)
        return;
    bool needs_quotes = !*name || strpbrk(name, "\", \t\nABCDEFGHIJKLMNOPQRSTUVWXYZ");
    buf_put(path, ",", path->len > 0);
    buf_put(path, "\"", needs_quotes);
    for (; *name; name++) {
        buf_put(path, name, *name == '"');
        buf_put(path, name, 1);
    }
    buf_put(path, "\"", needs_quotes);
}

static int harden(struct session *s, enum start_kind kind, struct err *err)
{
    for (size_t i = 0; i < sizeof fixed / sizeof *fixed; i++)
        if ((kind == START_ADMINISTRATIVE || fixed[i].is_for_data) &&
            set_one(s, fixed[i].name, fixed[i].value, err))
            return err->code;
    if (kind == START_ADMINISTRATIVE)
        return 0;
    /* A path that does not list pg_catalog searches it first. */
    struct buf path = {0};
    session_settings_list(session_settings_search_path(s->settings), put_user_schema, &path);
    int rc = set_one(s, "search_path", buf_text(&path), err);
    buf_done(&path);
    return rc;
}

int start_settings_apply(struct session *s, const char *const *options, uint32_t count,
                         struct err *err)
{
    enum start_kind kind = s->is_background ? START_ADMINISTRATIVE : START_ORDINARY;
    if (read_kind(options, count, &kind, err))
        return err->code;
    set_stored(s, kind, SETTING_FROM_DATABASE);
    set_stored(s, kind, SETTING_FROM_ROLE);
    set_stored(s, kind, SETTING_FROM_ROLE_IN_DATABASE);
    if (kind != START_ORDINARY && harden(s, kind, err))
        return err->code;
    for (uint32_t i = 0; i + 1 < count; i += 2) {
        uint32_t before = session_act_as(s, s->who.login_role_oid);
        int rc = session_need_setting(s, options[i], err);
        session_act_as(s, before);
        if (rc || set_one(s, options[i], options[i + 1], err))
            return err->code;
    }
    session_settings_attribute(s->settings, SETTING_FROM_CLIENT);
    session_settings_unref(s->settings_start);
    s->settings_start = session_settings_ref(s->settings);
    return 0;
}
