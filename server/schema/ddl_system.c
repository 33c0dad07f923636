/* ddl_system.c: ALTER SYSTEM, which changes the cluster-wide settings (cluster_setting.h). */
#include <ctype.h>
#include <string.h>
#include <strings.h>

#include "base/config/backup_schedule.h"
#include "base/password_text.h"
#include "planner/catalog/cluster_role.h"
#include "planner/catalog/cluster_setting.h"
#include "server/schema/common/ddl_access.h"
#include "server/schema/common/ddl_cluster_role.h"
#include "server/security/login.h"
#include "server/session/audit.h"
#include "server/session/node_settings.h"
#include "server/session/pg_setting.h"
#include "server/status/archive_closure.h"
#include "server/status/backup_directory.h"
#include "server/status/encryption_rule.h"
#include "storage/kv_cluster_version.h"
#include "storage/kv_fence.h"
#include "storage/tablet/place_policy.h"

static int refuse_value(const char *name, const char *value, const char *hint, struct err *err)
{
    err_set(err, ERR_INVALID_PARAMETER_VALUE, "invalid value for parameter \"%s\": \"%s\"", name,
            value);
    return err_hint(err, "Available values: %s.", hint);
}

static int check_privileges(struct ddl *d, const char *value, struct err *err)
{
    if (strcmp(value, "enforce") == 0)
        return 0;
    refuse_value("privileges", value, "enforce", err);
    return err_detail(err, "Privileges are always enforced.");
}

static int check_audit(struct ddl *d, const char *value, struct err *err)
{
    uint8_t classes;
    if (audit_parse_classes(value, &classes))
        return 0;
    return refuse_value("audit", value,
                        "all, none, or some of login, refusal, role, ddl, read, write", err);
}

/* A schedule sends all data to a place of the caller's choice, so a grant is not enough. */
static int check_backup_schedule(struct ddl *d, const char *value, struct err *err)
{
    if (!role_is_superuser(d->view, d->s->role_oid))
        return err_set(err, ERR_INSUFFICIENT_PRIVILEGE, "must be superuser to schedule backups");
    struct backup_schedule *schedule = arena_new(d->arena, struct backup_schedule);
    if (backup_schedule_parse(value, schedule, err))
        return err->code;

    if (!*schedule->values[SCHEDULE_KEY] &&
        encryption_rule_check_plain_backup(d->task, d->s->node, err))
        return err->code;
    bool has_witness;
    if (backup_directory_check(d->task, d->s->node, schedule->values[SCHEDULE_TO], &has_witness,
                               err))
        return err->code;
    return archive_closure_write(d->task, d->s, value, err);
}

static int check_login_rules(struct ddl *d, const char *value, struct err *err)
{
    return login_check_rules(d->s, value, login_maps(d->view->catalog), err);
}

static int check_login_maps(struct ddl *d, const char *value, struct err *err)
{
    return login_check_rules(d->s, login_rules(d->view->catalog), value, err);
}

static int check_revoked(struct ddl *d, const char *value, struct err *err)
{
    return revocation_check(d->task, d->s, value, err);
}

static int check_leader_regions(struct ddl *d, const char *value, struct err *err)
{
    struct region_list regions;
    return region_list_parse(value, "preferred_leader_region", &regions, err);
}

/* The settings that exist only in the catalog, or that need an additional check. */
static const struct known_setting {
    const char *name;
    int (*check)(struct ddl *d, const char *value, struct err *err);
    /* The value in effect after RESET, if that value must pass `check` too. Otherwise NULL. */
    const char *unset;
} known_settings[] = {
    {"audit", check_audit},
    {"backup_schedule", check_backup_schedule},
    {"login_maps", check_login_maps, ""},
    {"login_rules", check_login_rules, RULES_DEFAULT},
    {"preferred_leader_region", check_leader_regions},
    {"privileges", check_privileges},
    {"revoked_certificates", check_revoked},
};

static const struct known_setting *find_setting(const char *name)
{
    for (size_t i = 0; i < sizeof known_settings / sizeof *known_settings; i++)
        if (strcasecmp(known_settings[i].name, name) == 0)
            return &known_settings[i];
    return NULL;
}

/* Some settings have two names, such as track_statements and pg_stat_statements.track. */
static bool is_same_setting(const char *a, const char *b)
{
    int which = setting_find(a);
    return which >= 0 ? which == setting_find(b) : strcmp(a, b) == 0;
}

/* Stores the cluster setting `name`, or removes it if `value` is NULL. A NULL name stands for all
 * ordinary settings, so that RESET ALL cannot weaken the security of the cluster. */
static int store(struct ddl *d, const char *name, const char *value, struct err *err)
{
    const struct cat_object *old;
    if (ddl_take(d, OID_CLUSTER, &old, err))
        return err->code;
    struct cat_object *new =
        old ? cat_object_copy(old) : cat_object_create(CLASS_CLUSTER, OID_CLUSTER, 0, "cluster");
    struct cat_setting *list = arena_array(new->arena, struct cat_setting, new->n_settings + 1);
    uint32_t n = 0;
    for (uint32_t i = 0; i < new->n_settings; i++)
        if (name ? !is_same_setting(new->settings[i].name, name)
                 : !node_settings_covers(new->settings[i].name))
            list[n++] = new->settings[i];
    if (value)
        list[n++] = (struct cat_setting){0, arena_strdup(new->arena, name),
                                         arena_strdup(new->arena, value)};
    new->settings = list;
    new->n_settings = n;
    return ddl_put(d, old, new, err);
}

/* Checks that an ordinary setting exists and can change while a node runs. */
static int check_name(const char *name, struct err *err)
{
    int own = setting_find(name);
    const struct pg_setting *other = pg_setting_find(name);
    const struct setting_info *info = own >= 0 ? setting_info(own) : other ? &other->info : NULL;
    if (!node_settings_covers(name))
        return err_set(err, ERR_UNDEFINED_OBJECT, "unrecognized configuration parameter \"%s\"",
                       name);
    if (own == SETTING_ID_transaction_isolation || own == SETTING_ID_transaction_read_only ||
        own == SETTING_ID_transaction_deferrable) {
        err_set(err, ERR_CANT_CHANGE_RUNTIME_PARAM, "parameter \"%s\" cannot be changed", name);
        return err_hint(err, "Set default_%s instead.", name);
    }
    if (info && info->when == WHEN_RESTART) {
        err_set(err, ERR_FEATURE_NOT_SUPPORTED, "ALTER SYSTEM of parameter \"%s\" is not supported",
                name);
        err_detail(err, "A node reads this parameter only at startup, before it has the catalog.");
        return err_hint(err, "Set this parameter in the settings file of each node.");
    }
    return info ? setting_check_when(info, WHEN_CLUSTER, err) : 0;
}

/* Tries the value of an ordinary setting on a copy of this node's defaults. */
static int check_value(struct ddl *d, const char *name, const char *value, struct err *err)
{
    struct session_settings *tried = session_settings_ref(d->s->node->defaults);
    int rc = session_settings_override(&tried, name, value, session_zones(d->s), err);
    session_settings_unref(tried);
    if (rc)
        return rc;
    const char *reason = pg_setting_why_no_effect(name);
    if (reason)
        session_notice(d->s, "WARNING", ERR_WARNING, "parameter \"%s\" has no effect here: %s",
                       name, reason);
    return 0;
}

static int change_setting(struct ddl *d, const char *name, const struct ast_variable_set_stmt *set,
                          struct err *err)
{
    const struct known_setting *known = find_setting(name);
    if (!known && check_name(name, err))
        return err->code;
    if (set->kind != AST_SET_VALUE && known && known->unset && known->check(d, known->unset, err))
        return err->code;
    bool ends_schedule = set->kind != AST_SET_VALUE && strcmp(name, "backup_schedule") == 0;
    if (ends_schedule && archive_closure_write(d->task, d->s, NULL, err))
        return err->code;
    if (set->kind != AST_SET_VALUE)
        return store(d, name, NULL, err);
    struct buf text = {0};
    int rc = d->s->above->setting_text(d->s, set, &text, err);
    if (!rc && known)
        rc = known->check(d, buf_text(&text), err);
    if (!rc && node_settings_covers(name))
        rc = check_value(d, name, buf_text(&text), err);
    if (!rc)
        rc = store(d, name, buf_text(&text), err);
    buf_done(&text);
    return rc;
}

int ddl_alter_system(struct ddl *d, const struct ast_alter_system_stmt *stmt, struct err *err)
{
    const struct ast_variable_set_stmt *set = stmt->set;
    struct acl_subject subject;
    if (session_forbid_block(d->s, "ALTER SYSTEM", err))
        return err->code;
    if (set->kind == AST_SET_CURRENT || set->kind == AST_SET_MULTI)
        return session_unsupported(err, "this form of ALTER SYSTEM SET");
    if (!set->name && !role_is_superuser(d->view, d->s->role_oid))
        return err_set(err, ERR_INSUFFICIENT_PRIVILEGE,
                       "permission denied to perform ALTER SYSTEM RESET ALL");
    if (!set->name)
        return store(d, NULL, NULL, err);
    char *name = arena_strdup(d->arena, set->name);
    for (char *at = name; *at; at++)
        *at = (char)tolower((unsigned char)*at);
    acl_subject_parameter(d->view, name, &subject);
    if (!(acl_rights(d->view, d->s->role_oid, &subject) & ACL_ALTER_SYSTEM))
        return err_set(err, ERR_INSUFFICIENT_PRIVILEGE, "permission denied to set parameter \"%s\"",
                       name);
    return change_setting(d, name, set, err);
}

/* Returns the value that the new cluster has been given under any name of the setting, or NULL. */
static const char *find_own_value(const struct ddl *d, const char *name)
{
    const struct cat_object *own = catalog_find(d->view->catalog, OID_CLUSTER);
    for (uint32_t i = 0; own && i < own->n_settings; i++)
        if (is_same_setting(own->settings[i].name, name))
            return own->settings[i].value;
    return NULL;
}

/* Returns the user name maps that will be in effect after the restore. */
static const char *find_restored_maps(const struct ddl *d, const struct cat_object *saved)
{
    const char *maps = find_own_value(d, "login_maps");
    if (!maps)
        maps = cluster_setting_in(saved, "login_maps");
    return maps ? maps : "";
}

/* Fails with the reason if a restore must not bring this setting back. */
static int check_restored(struct ddl *d, const struct cat_object *saved, const char *name,
                          const char *value, struct err *err)
{
    if (strcmp(name, "backup_schedule") == 0)
        return err_set(err, ERR_OBJECT_IN_USE, "its destination belongs to the original cluster");
    if (strcmp(name, "login_rules") == 0)
        return login_check_restored_rules(d->s, value, find_restored_maps(d, saved), err);
    if (strcmp(name, "login_maps") == 0) /* New maps can only admit more than no maps do. */
        return 0;
    if (strcmp(name, "revoked_certificates") == 0)
        return check_revoked(d, value, err);
    /* A cluster is commonly made read-only for its last backup before a move. */
    if (strcmp(name, "default_transaction_read_only") == 0)
        return err_set(err, ERR_READ_ONLY_SQL_TRANSACTION, "a restored cluster accepts writes");
    if (find_setting(name))
        return 0;
    return check_name(name, err) ? err->code : check_value(d, name, value, err);
}

/* Returns the value that a restore stores for a setting of the backup, or NULL if it stores none.
 */
static const char *find_restored_value(const struct ddl *d, const struct cat_setting *setting)
{
    const char *here = find_own_value(d, setting->name);
    if (cluster_role_owns_setting(setting->name))
        return NULL;
    if (!here)
        return setting->value;

    /* The revocations of both clusters apply. Any other value of the new cluster is kept. */
    if (strcmp(setting->name, "revoked_certificates") != 0 || !*setting->value)
        return NULL;
    return *here ? arena_printf(d->arena, "%s,%s", here, setting->value) : setting->value;
}

int ddl_check_restored_protection(struct ddl *d, const struct cat_object *saved,
                                  const struct cat_setting *setting, bool has_settings,
                                  struct err *err)
{
    const char *name = setting->name, *here = find_own_value(d, name);
    bool is_revocation = strcmp(name, "revoked_certificates") == 0;
    bool protects = strcmp(name, "login_rules") == 0 || strcmp(name, "login_maps") == 0 ||
                    strcmp(name, "audit") == 0 || (is_revocation && *setting->value);
    if (strcmp(name, "login_rules") == 0 && !d->s->node->login)
        return err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE, "this node runs with --insecure");
    if (!protects || (here && strcmp(here, setting->value) == 0))
        return 0;

    if (!has_settings)
        return err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE, "--no-settings was given");
    const char *value = find_restored_value(d, setting);
    if (!value)
        return err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
                       "this cluster has another value, which ALTER SYSTEM RESET would remove");
    return check_restored(d, saved, name, value, err);
}

/* The warning may be the only copy of a value that is left, so as much as possible is shown. */
static const char *hide_secrets(const struct ddl *d, const char *name, const char *value)
{
    if (!password_text_is_secret(value, strlen(value)))
        return value;
    return strcmp(name, "login_rules") == 0 ? rule_line_hide_secrets(value, d->arena)
                                            : "(not shown, because it contains a password)";
}

int ddl_restore_system(struct ddl *d, const struct cat_object *saved, struct err *err)
{
    int rc = 0;
    for (uint32_t i = 0; !rc && i < saved->n_settings; i++) {
        const char *name = saved->settings[i].name;
        const char *value = find_restored_value(d, &saved->settings[i]);
        struct err reason;
        if (!value)
            continue;
        if (check_restored(d, saved, name, value, &reason))
            session_notice(d->s, "WARNING", ERR_WARNING,
                           "setting \"%s\" was not restored: %s. Its value was:\n%s", name,
                           reason.message, hide_secrets(d, name, value));
        else
            rc = store(d, name, value, err);
    }
    return rc;
}

int ddl_take_cluster_role(struct ddl *d, struct cluster_role *out, struct err *err)
{
    const struct cat_object *cluster;
    if (ddl_take(d, OID_CLUSTER, &cluster, err))
        return err->code;
    cluster_role_of(cluster, out);
    return 0;
}

int ddl_set_cluster_role(struct ddl *d, const struct cluster_role *role, struct err *err)
{
    const struct cat_object *old;
    if (ddl_take(d, OID_CLUSTER, &old, err))
        return err->code;
    struct cat_object *new =
        old ? cat_object_copy(old) : cat_object_create(CLASS_CLUSTER, OID_CLUSTER, 0, "cluster");
    cluster_role_store(new, role);
    kv_txn_pass_fence(d->txn);
    return ddl_put(d, old, new, err);
}
