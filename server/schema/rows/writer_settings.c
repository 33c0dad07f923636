/* writer_settings.c: builds the candidate search paths, and switches the session to them. */
#include "server/schema/rows/writer_settings.h"

#include <string.h>
#include <strings.h>

#include "base/hashmap.h"
#include "planner/catalog/deparse/system_def.h"
#include "planner/catalog/role.h"

/* ---- stored settings ---- */

/* Timeouts, limits and the role are not taken over. */
static bool affects_values(const char *name)
{
    static const char *const names[] = {
        "TimeZone",     "DateStyle", "IntervalStyle", "extra_float_digits",
        "bytea_output", "xmlbinary", "xmloption",     "default_text_search_config"};
    for (size_t i = 0; i < sizeof names / sizeof *names; i++)
        if (strcasecmp(name, names[i]) == 0)
            return true;
    return strchr(name, '.') && strncasecmp(name, "auto_explain.", strlen("auto_explain.")) != 0;
}

static void add_stored(struct writer_settings *w, const struct cat_object *obj, uint32_t db_oid,
                       bool may_set_path)
{
    for (uint32_t i = 0; obj && i < obj->n_settings; i++) {
        const struct cat_setting *setting = &obj->settings[i];
        if (setting->db_oid != db_oid)
            continue;
        if (affects_values(setting->name)) {
            w->stored[w->stored_count++] = *setting;
        } else if (may_set_path && strcasecmp(setting->name, "search_path") == 0) {
            w->login_path = setting->value;
            w->is_path_stored = true;
        }
    }
}

/* ---- search paths ---- */

struct path {
    const struct catalog_view *view;
    const char *owner;
    struct buf text;
    struct intmap oids;
};

/* Ignores a schema that does not exist, is on the path already, or does not fit into a setting. */
static void add_schema(void *arg, const char *name)
{
    struct path *p = arg;
    size_t len = p->text.len;
    name = strcmp(name, "$user") == 0 ? p->owner : name;
    uint32_t oid = catalog_view_namespace(p->view, name);
    if (!oid || intmap_get(&p->oids, oid))
        return;
    buf_put_text(&p->text, len ? ", " : "");
    system_def_name(&p->text, name);
    if (p->text.len <= SETTING_LONG_BYTES_MAX)
        intmap_put(&p->oids, oid, p);
    else
        p->text.len = len;
}

/* Returns the login path, preceded by the own schemas and followed by the other ones. */
static const char *build_path(struct ddl *d, const char *owner, const char *login_path,
                              const struct likely_schemas *schemas, bool is_reversed)
{
    struct path p = {.view = d->view, .owner = owner ? owner : ""};
    uint32_t own = schemas->own_count;
    for (uint32_t i = 0; i < own; i++)
        add_schema(&p, schemas->names[is_reversed ? own - 1 - i : i]);
    (void)session_settings_list(login_path, add_schema, &p);
    for (uint32_t i = own; i < schemas->count; i++)
        add_schema(&p, schemas->names[is_reversed ? schemas->count - 1 - (i - own) : i]);
    const char *text = p.oids.count ? arena_strdup(d->arena, buf_text(&p.text)) : "pg_catalog";
    intmap_done(&p.oids);
    buf_done(&p.text);
    return text;
}

static void add_path(struct writer_settings *w, const char *path)
{
    for (uint32_t i = 0; i < w->path_count; i++)
        if (strcmp(w->paths[i], path) == 0)
            return;
    w->paths[w->path_count++] = path;
}

void writer_settings_init(struct writer_settings *w, struct ddl *d, const struct cat_object *table,
                          uint32_t part)
{
    writer_settings_init_from(w, d, table->db_oid, table, part);
}

void writer_settings_init_from(struct writer_settings *w, struct ddl *d, uint32_t db_oid,
                               const struct cat_object *table, uint32_t part)
{
    const struct cat_object *db = catalog_view_object(d->view, db_oid);
    const struct cat_object *role = catalog_view_object(d->view, table->owner);
    const char *owner = role_name(d->view, table->owner);
    uint32_t room = (db ? db->n_settings : 0) + (role ? role->n_settings : 0);
    *w = (struct writer_settings){.stored = arena_array(d->arena, struct cat_setting, room + 1),
                                  .login_path = session_settings_search_path(d->s->node->defaults)};
    /* The owner of a database must not choose the functions that a superuser runs. */
    add_stored(w, db, 0,
               !role_is_superuser(d->view, table->owner) ||
                   (db && role_is_superuser(d->view, db->owner)));
    add_stored(w, role, 0, true);
    add_stored(w, role, db_oid, true);
    w->login_path = build_path(d, owner, w->login_path, &(struct likely_schemas){0}, false);
    struct likely_schemas schemas = likely_schemas_find(d, table, part);
    if (w->is_path_stored || !schemas.own_count)
        add_path(w, w->login_path);
    add_path(w, build_path(d, owner, w->login_path, &schemas, false));
    add_path(w, build_path(d, owner, w->login_path, &schemas, true));
    add_path(w, w->login_path);
}

/* ---- switching ---- */

static int follow_settings(struct ddl *d, struct err *err)
{
    struct type_env *env = &d->host.host.env, before = *env;
    *env = d->s->type_env = d->s->settings->env;
    env->now_us = before.now_us;
    env->names = before.names;
    env->names_ctx = before.names_ctx;
    return session_view_refresh(d->task, d->s, err);
}

int writer_settings_enter(struct writer_settings *w, struct ddl *d, uint32_t path, struct err *err)
{
    struct session *s = d->s;
    struct buf value = {0};
    int rc = 0;
    w->saved = session_settings_ref(s->settings);
    s->txn.has_missed_setting = false;
    /* The session's own formats may come from its client, its role or another database. */
    for (int i = 0; !rc && i < SETTING_COUNT; i++) {
        const char *name = setting_info((enum setting)i)->name;
        buf_reset(&value);
        if (affects_values(name) && session_settings_show(s->node->defaults, name, &value, NULL))
            rc = session_setting_set(s, name, buf_text(&value), true, err);
    }
    buf_done(&value);
    for (uint32_t i = 0; !rc && i < w->stored_count; i++)
        rc = session_setting_set(s, w->stored[i].name, w->stored[i].value, true, err);
    if (!rc)
        rc = session_setting_set(s, "search_path", w->paths[path], true, err);
    return rc ? rc : follow_settings(d, err);
}

int writer_settings_leave(struct writer_settings *w, struct ddl *d, int rc, struct err *err)
{
    struct err later;
    session_settings_unref(d->s->settings);
    d->s->settings = w->saved;
    w->saved = NULL;
    int back = follow_settings(d, rc ? &later : err);
    return rc ? rc : back;
}

int writer_settings_check_complete(const struct ddl *d, struct err *err)
{
    if (!d->s->txn.has_missed_setting)
        return 0;

    err_set(err, ERR_UNDEFINED_OBJECT, "a function reads a setting that only its writers have");
    return err_hint(err, "Store it with ALTER DATABASE, or run REINDEX in a session that has it.");
}

/* ---- SQL text ---- */

static void put_setting(const struct cat_setting *setting, struct buf *before, struct buf *after)
{
    buf_put_text(before, "SET ");
    system_def_name(before, setting->name);
    buf_put_text(before, " = E'");
    for (const char *c = setting->value; *c; c++) {
        if (*c == '\'' || *c == '\\')
            buf_put_u8(before, (uint8_t)*c);
        buf_put_u8(before, (uint8_t)*c);
    }
    buf_put_text(before, "'; ");
    buf_put_text(after, " RESET ");
    system_def_name(after, setting->name);
    buf_put_text(after, ";");
}

const char *writer_settings_wrap(const struct writer_settings *w, uint32_t path,
                                 const char *statements, struct arena *arena)
{
    struct buf before = {0}, after = {0};
    for (uint32_t i = 0; i < w->stored_count; i++)
        put_setting(&w->stored[i], &before, &after);
    if (w->is_path_stored || strcmp(w->paths[path], w->login_path) != 0) {
        buf_printf(&before, "SET search_path = %s; ", w->paths[path]);
        buf_put_text(&after, " RESET search_path;");
    }
    const char *text =
        arena_printf(arena, "%s%s%s", buf_text(&before), statements, buf_text(&after));
    buf_done(&before);
    buf_done(&after);
    return text;
}
