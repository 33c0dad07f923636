/* ddl_setting.c: ALTER DATABASE ... SET and ALTER ROLE ... SET, which set the initial settings of
 * new sessions.
 *
 * A role's settings for a specific database are stored in the role's catalog object.
 */
#include <string.h>
#include <strings.h>

#include "planner/catalog/role.h"
#include "server/schema/common/ddl_access.h"
#include "server/schema/common/ddl_int.h"
#include "server/schema/privilege/role_grant.h"
#include "server/session/session_setting.h"
#include "server/session/tenant_setting.h"
#include "storage/kv_cluster_version.h"

/* Reads the value for the setting `role`. As in PostgreSQL, the value is checked at each login, so
 * an unknown or inaccessible role causes only a notice here. */
static int read_role(struct ddl *d, const struct ast_variable_set_stmt *set, const char **name,
                     const char **value, struct err *err)
{
    struct buf text = {0};
    int rc = set->kind == AST_SET_VALUE ? d->s->above->setting_text(d->s, set, &text, err) : 0;
    bool sets = set->kind == AST_SET_VALUE || set->kind == AST_SET_CURRENT;
    if (set->kind == AST_SET_CURRENT)
        setting_value(d->s, "role", &text, NULL);
    *name = "role";
    *value = sets ? arena_strdup(d->arena, buf_text(&text)) : NULL;
    buf_done(&text);
    if (rc || !*value || strcmp(*value, "none") == 0)
        return rc;
    const struct cat_object *role = catalog_view_named(d->view, CLASS_ROLE, 0, *value);
    if (!role)
        session_notice(d->s, "NOTICE", ERR_UNDEFINED_OBJECT, "role \"%s\" does not exist", *value);
    else if (!role_may_become(d->view, d->s->session_role_oid, role->oid))
        session_notice(d->s, "NOTICE", ERR_INSUFFICIENT_PRIVILEGE,
                       "permission will be denied to set role \"%s\"", *value);
    return 0;
}

/* Reads and validates a CPU weight or memory limit. *value stays NULL for RESET. */
static int read_share(struct ddl *d, const struct ast_variable_set_stmt *set,
                      const struct setting_info *info, const char **value, struct err *err)
{
    struct buf text = {0};
    char plain[SETTING_TEXT_MAX];
    if (session_need_setting(d->s, info->name, err))
        return err->code;
    if (set->kind != AST_SET_VALUE)
        return set->kind == AST_SET_CURRENT ? tenant_setting_refuse(info->name, err) : 0;
    int rc = d->s->above->setting_text(d->s, set, &text, err);
    *value = arena_take_text(d->arena, &text);
    return rc ? rc : setting_check(info, *value, plain, err);
}

/* Reads the name and value of a SET clause, and validates them on a copy of the session's settings.
 * *name receives the canonical spelling. *value is NULL for RESET. */
static int read_value(struct ddl *d, const struct ast_variable_set_stmt *set, const char **name,
                      const char **value, struct err *err)
{
    struct session_settings *tried = NULL;
    struct buf text = {0}, now = {0};
    int rc = 0;
    if (strcasecmp(set->name, "role") == 0)
        return read_role(d, set, name, value, err);
    const struct setting_info *share = tenant_setting_find(set->name);
    *name = share ? share->name : set->name;
    if (share)
        return read_share(d, set, share, value, err);
    bool known = session_settings_show(d->s->settings, set->name, &now, name);
    if (set->kind == AST_SET_CURRENT && !known)
        rc = err_set(err, ERR_UNDEFINED_OBJECT, "unrecognized configuration parameter \"%s\"",
                     set->name);
    if (set->kind == AST_SET_VALUE)
        rc = d->s->above->setting_text(d->s, set, &text, err);
    *value = set->kind == AST_SET_VALUE     ? arena_strdup(d->arena, buf_text(&text))
             : set->kind == AST_SET_CURRENT ? arena_strdup(d->arena, buf_text(&now))
                                            : NULL;
    *name = setting_find(*name) == SETTING_ID_postgresql_version ? PG_VERSION_STORED_SETTING
                                                                 : arena_strdup(d->arena, *name);
    buf_done(&text);
    buf_done(&now);
    if (!rc)
        rc = session_need_setting(d->s, *name, err);
    if (!rc)
        rc = session_settings_with(d->s->settings, d->s->settings_start, *name, *value,
                                   session_zones(d->s), &tried, err);
    if (!rc)
        session_settings_unref(tried);
    return rc;
}

static int change_settings(struct ddl *d, const struct cat_object *old, uint32_t db_oid,
                           const struct ast_variable_set_stmt *set, struct err *err)
{
    const char *name = NULL, *value = NULL;
    if (set->kind == AST_SET_MULTI)
        return session_unsupported(err, "this form of SET for a role or database");
    int rc = set->kind == AST_SET_RESET_ALL ? 0 : read_value(d, set, &name, &value, err);
    if (!rc && value && db_oid && strcmp(name, TENANT_MEMORY_SETTING) == 0)
        return session_unsupported(err, TENANT_MEMORY_SETTING " for a role in one database");
    if (rc)
        return rc;
    struct cat_object *copy = cat_object_copy(old);
    struct cat_setting *list = arena_array(copy->arena, struct cat_setting, copy->n_settings + 1);
    uint32_t n = 0;
    for (uint32_t i = 0; i < copy->n_settings; i++) {
        const struct cat_setting *s = &copy->settings[i];
        bool gone = s->db_oid && !catalog_view_object(d->view, s->db_oid);
        /* RESET ALL keeps the settings that the user has no permission to set. `kept` receives the
         * permission error, which is discarded. */
        struct err kept;
        bool is_meant =
            name ? strcasecmp(s->name, name) == 0 : !session_need_setting(d->s, s->name, &kept);
        if (!gone && !(s->db_oid == db_oid && is_meant))
            list[n++] = *s;
        else if (!gone && !rc && ddl_setting_selects_18(s) && !(value && strcmp(value, "18") == 0))
            rc = session_require(d->s,
                                 !role_is_unconfined(role_attributes(d->view, d->s->role_oid)), err,
                                 "a role with CREATEROLE cannot remove postgresql_version = 18");
    }
    if (value)
        list[n++] = (struct cat_setting){db_oid, arena_strdup(copy->arena, name),
                                         arena_strdup(copy->arena, value)};
    copy->settings = list;
    copy->n_settings = n;
    return ddl_put_unless(rc, d, old, copy, err);
}

static int set_for_database(struct ddl *d, const char *name,
                            const struct ast_variable_set_stmt *set, struct err *err)
{
    const struct cat_object *database;
    int rc = ddl_find_named(d, AST_OBJ_DATABASE, name, KV_SHARE_UPDATE_EXCLUSIVE, &database, err);
    return rc ? rc : change_settings(d, database, 0, set, err);
}

int ddl_set_for_database(struct ddl *d, const struct ast_alter_database_set_stmt *stmt,
                         struct err *err)
{
    return set_for_database(d, stmt->name, stmt->set, err);
}

int ddl_set_for_role(struct ddl *d, const struct ast_alter_role_set_stmt *stmt, struct err *err)
{
    const struct cat_object *database = NULL;
    uint32_t oid;
    if (!stmt->role)
        return stmt->database ? set_for_database(d, stmt->database, stmt->set, err)
                              : session_unsupported(err, "ALTER ROLE ALL without IN DATABASE");
    int rc = ddl_role(d, stmt->role, &oid, err);
    if (!rc && stmt->database)
        rc = ddl_find_named(d, AST_OBJ_DATABASE, stmt->database, KV_ACCESS_SHARE, &database, err);
    if (!rc)
        rc = ddl_lock_object(d, oid, KV_SHARE_UPDATE_EXCLUSIVE, err);
    if (rc)
        return rc;
    const struct cat_object *role = catalog_view_object(d->view, oid);
    if (!role)
        return err_set(err, ERR_UNDEFINED_OBJECT, "role with OID %u does not exist", oid);
    /* A role that chose the options of its memberships could evade the policies of a group. */
    if (ddl_need_role(d, role, !role_grant_is_dumped_setting(stmt->set->name), err))
        return err->code;
    return change_settings(d, role, database ? database->oid : 0, stmt->set, err);
}
