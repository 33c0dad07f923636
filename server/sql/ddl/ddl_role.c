/* ddl_role.c: CREATE ROLE, ALTER ROLE and DROP ROLE, and GRANT and REVOKE of role membership. */
#include <string.h>

#include "server/sql/ddl/common/ddl_access.h"
#include "server/sql/login/login.h"
#include "storage/kv_cluster_version.h"

/* ---- membership ---- */

enum membership_option { OPTION_KEPT, OPTION_OFF, OPTION_ON };

struct membership_change {
    uint32_t role, grantor;
    bool grants; /* False for REVOKE, which keeps the membership if it names an option. */
    enum membership_option admin, inherit, set;
};

/* Returns true if a role that the current one reaches in this way has the admin option. */
static bool reaches_admin(struct ddl *d, uint32_t role, enum role_reach reach)
{
    struct role_set set;
    bool is_admin = false;
    role_set_init(&set, d->view, d->s->role_oid, reach);
    for (uint32_t i = 0; i < role_set_count(&set); i++) {
        const struct cat_role *holder = role_attributes(d->view, role_set_at(&set, i));
        for (uint32_t k = 0; k < holder->n_memberships; k++)
            is_admin |= holder->memberships[k].role == role && holder->memberships[k].admin;
    }
    role_set_done(&set);
    return is_admin;
}

static int check_grantable(struct ddl *d, const struct membership_change *c, struct err *err)
{
    struct session *s = d->s;
    const char *name = role_name(d->view, c->role);
    if (role_is_superuser(d->view, c->role))
        return session_require(s, s->who.is_superuser, err,
                               "must be superuser to alter superusers");
    bool may_grant = ddl_may_create_roles(d) || role_is_superuser(d->view, s->role_oid) ||
                     reaches_admin(d, c->role, ROLE_INHERITED) ||
                     reaches_admin(d, c->role, ROLE_SETTABLE);
    if (session_require(s, may_grant, err, "must have admin option on role \"%s\"", name))
        return err->code;
    if (c->grants && c->role == ROLE_DATABASE_OWNER)
        return err_set(err, ERR_FEATURE_NOT_SUPPORTED, "role \"%s\" cannot have explicit members",
                       name);
    return session_require(s, s->who.is_superuser || !c->grants || c->grantor == s->role_oid, err,
                           "must be superuser to set grantor");
}

static struct cat_membership *find_membership(const struct cat_role *member, uint32_t role)
{
    for (uint32_t i = 0; i < member->n_memberships; i++)
        if (member->memberships[i].role == role)
            return &member->memberships[i];
    return NULL;
}

/* Returns true if an option of `m` has changed. */
static bool change_options(struct cat_membership *m, const struct membership_change *c)
{
    struct cat_membership before = *m;
    if (c->admin)
        m->admin = c->admin == OPTION_ON;
    if (c->inherit) {
        m->always_inherits = c->inherit == OPTION_ON;
        m->never_inherits = c->inherit == OPTION_OFF;
    }
    if (c->set)
        m->forbids_set = c->set == OPTION_OFF;
    return memcmp(m, &before, sizeof before) != 0;
}

static void change_list(struct cat_object *member, const struct membership_change *c)
{
    struct cat_role *r = member->role;
    struct cat_membership *known = find_membership(r, c->role);
    if (known && (c->grants || c->admin || c->inherit || c->set)) {
        change_options(known, c);
        known->grantor = c->grants ? c->grantor : known->grantor;
    } else if (known) {
        *known = r->memberships[--r->n_memberships];
    } else {
        struct cat_membership *all =
            arena_array(member->arena, struct cat_membership, r->n_memberships + 1);
        for (uint32_t i = 0; i < r->n_memberships; i++)
            all[i] = r->memberships[i];
        all[r->n_memberships] = (struct cat_membership){c->role, c->grantor};
        change_options(&all[r->n_memberships++], c);
        r->memberships = all;
    }
}

/* Fails if granting `role` to `member` would create a membership cycle. It first locks the catalog
 * rows of `role` and of all roles that it is a member of. Two concurrent grants that would form a
 * cycle together therefore conflict on a row. */
static int check_no_cycle(struct ddl *d, uint32_t role, uint32_t member, struct err *err)
{
    struct role_set above;
    int rc = 0;
    for (uint64_t stamp = 0; !rc && stamp != d->s->view_stamp;) {
        stamp = d->s->view_stamp;
        role_set_init(&above, d->view, role, ROLE_ANY_CHAIN);
        for (uint32_t i = 0; !rc && i < role_set_count(&above); i++)
            rc = ddl_own(d, role_set_at(&above, i), err);
        role_set_done(&above);
    }
    if (!rc && role_reaches(d->view, role, member, ROLE_ANY_CHAIN))
        rc = err_set(err, ERR_INVALID_GRANT_OPERATION, "role \"%s\" is a member of role \"%s\"",
                     role_name(d->view, role), role_name(d->view, member));
    return rc;
}

static int change_member(struct ddl *d, const struct membership_change *c, uint32_t oid,
                         struct err *err)
{
    const struct cat_object *member;
    if (ddl_use_role(d, c->role, err) || ddl_use_role(d, oid, err) ||
        (c->grants && check_no_cycle(d, c->role, oid, err)) || ddl_take(d, oid, &member, err))
        return err->code;
    if (!member || role_predefined(oid))
        return session_unsupported(err, "changing the roles that a predefined role is a member of");
    const struct cat_membership *known = find_membership(member->role, c->role);
    const char *name = role_name(d->view, c->role);
    struct cat_membership trial = known ? *known : (struct cat_membership){0};
    if (c->grants && known && !change_options(&trial, c)) {
        session_notice(d->s, "NOTICE", ERR_OK, "role \"%s\" is already a member of role \"%s\"",
                       member->name, name);
        return 0;
    }
    if (!c->grants && !known) {
        session_notice(d->s, "WARNING", ERR_WARNING, "role \"%s\" is not a member of role \"%s\"",
                       member->name, name);
        return 0;
    }
    if (ddl_need_level(d, "grant a role", err))
        return err->code;
    struct cat_object *copy = cat_object_copy(member);
    change_list(copy, c);
    return ddl_put(d, member, copy, err);
}

/* Grants or revokes the role membership `c` for each of `members`. The current user's permission is
 * checked only once, because changing the first member may take that permission away. */
static int change_members(struct ddl *d, const struct membership_change *c,
                          const struct ast_list *members, struct err *err)
{
    for (uint32_t i = 0, oid = 0; i < ast_count(members); i++)
        if (ddl_role(d, ast_to(role_spec, members->items[i]), &oid, err) ||
            (i == 0 && check_grantable(d, c, err)) || change_member(d, c, oid, err))
            return err->code;
    return 0;
}

static int read_membership_options(struct ddl *d, const struct ast_list *options,
                                   struct membership_change *c, struct err *err)
{
    for (uint32_t i = 0; i < ast_count(options); i++) {
        const struct ast_def_elem *e = ast_to(def_elem, options->items[i]);
        enum membership_option *option = strcmp(e->name, "admin") == 0     ? &c->admin
                                         : strcmp(e->name, "inherit") == 0 ? &c->inherit
                                         : strcmp(e->name, "set") == 0     ? &c->set
                                                                           : NULL;
        if (!option)
            return err_set(err, ERR_SYNTAX_ERROR, "unrecognized role option \"%s\"", e->name);
        *option = ast_to(a_const, e->arg)->ival ? OPTION_ON : OPTION_OFF;
    }
    if (!c->inherit && c->set != OPTION_OFF)
        return 0;
    return kv_level_known(d->task, d->s->node->kv, KV_LEVEL_LIVE_DATA,
                          "set the INHERIT or SET option of a membership", err);
}

int ddl_grant_role(struct ddl *d, const struct ast_grant_role_stmt *stmt, struct err *err)
{
    struct membership_change c = {0, d->s->role_oid, stmt->is_grant};
    if (read_membership_options(d, stmt->options, &c, err))
        return err->code;
    if (stmt->is_grant && stmt->grantor && ddl_role(d, stmt->grantor, &c.grantor, err))
        return err->code;
    for (uint32_t i = 0; i < ast_count(stmt->granted); i++) {
        const struct ast_access_priv *named = ast_to(access_priv, stmt->granted->items[i]);
        if (!named->name || named->columns)
            return err_set(err, ERR_INVALID_GRANT_OPERATION,
                           "column names cannot be included in GRANT/REVOKE ROLE");
        struct ast_role_spec spec = {.kind = AST_ROLE_NAME, .name = named->name};
        if (ddl_role(d, &spec, &c.role, err) || change_members(d, &c, stmt->grantees, err))
            return err->code;
    }
    return 0;
}

/* Applies the IN ROLE, ROLE and ADMIN options of CREATE ROLE, and the ADD USER and DROP USER
 * clauses of ALTER GROUP. */
static int apply_memberships(struct ddl *d, uint32_t oid, const struct ast_list *options,
                             struct err *err)
{
    int rc = 0;
    for (uint32_t i = 0; !rc && i < ast_count(options); i++) {
        const struct ast_def_elem *e = ast_to(def_elem, options->items[i]);
        const struct ast_list *roles =
            ast_is(node_list, e->arg) ? ast_to(node_list, e->arg)->items : NULL;
        struct membership_change c = {oid, d->s->role_oid, e->action != AST_DEF_DROP,
                                      strcmp(e->name, "adminmembers") == 0 ? OPTION_ON
                                                                           : OPTION_KEPT};
        if (strcmp(e->name, "addroleto") != 0) {
            rc = change_members(d, &c, roles, err);
            continue;
        }
        for (uint32_t k = 0; !rc && k < ast_count(roles); k++)
            if (ddl_role(d, ast_to(role_spec, roles->items[k]), &c.role, err) ||
                check_grantable(d, &c, err) || change_member(d, &c, oid, err))
                rc = err->code;
    }
    return rc;
}

/* ---- attributes ---- */

/* Sets the password verifier of `role`, or removes it if `password` is NULL. */
static int set_password(struct ddl *d, struct cat_object *role, const char *password,
                        struct err *err)
{
    role->role->password = NULL;
    if (!password)
        return 0;
    if (!ddl_need_level(d, "store a password", err))
        return login_make_verifier(d->task, d->s, password, role->arena, &role->role->password,
                                   err);
    if (err->code != ERR_OBJECT_NOT_IN_PREREQUISITE_STATE)
        return err->code;
    session_notice(d->s, "WARNING", ERR_WARNING,
                   "passwords are not stored until the upgrade is finalized");
    return 0;
}

static int set_valid_until(struct ddl *d, struct cat_role *role, const char *text, struct err *err)
{
    struct datum value;
    if (type_in(&d->host.host.env, TYPE_TIMESTAMPTZ, -1, text, strlen(text), d->arena, &value, err))
        return err->code;
    role->expires = true;
    role->valid_until = value.u.i64;
    return 0;
}

static int set_attribute(struct ddl *d, struct cat_object *obj, const struct ast_def_elem *e,
                         struct err *err)
{
    struct cat_role *role = obj->role;
    const struct {
        const char *name;
        bool *flag;
    } flags[] = {{"superuser", &role->superuser},  {"canlogin", &role->login},
                 {"createdb", &role->create_db},   {"createrole", &role->create_role},
                 {"bypassrls", &role->bypass_rls}, {"isreplication", &role->replication}};
    int64_t value = 1;
    (void)ddl_int_of(e->arg, &value);
    for (size_t i = 0; i < sizeof flags / sizeof *flags; i++)
        if (strcmp(e->name, flags[i].name) == 0)
            *flags[i].flag = value;
    if (strcmp(e->name, "inherit") == 0)
        role->no_inherit = !value;
    if (strcmp(e->name, "sysid") == 0)
        session_notice(d->s, "NOTICE", ERR_OK, "SYSID can no longer be specified");
    if (strcmp(e->name, "connectionlimit") == 0) {
        if (value < -1)
            return err_set(err, ERR_INVALID_PARAMETER_VALUE, "invalid connection limit: %d",
                           (int)value);
        role->is_limited = value >= 0;
        role->connection_limit = role->is_limited ? (uint32_t)value : 0;
    }
    if (strcmp(e->name, "validuntil") == 0)
        return set_valid_until(d, role, ddl_text_of(e->arg), err);
    return strcmp(e->name, "password") == 0 ? set_password(d, obj, ddl_text_of(e->arg), err) : 0;
}

static bool has_option(const struct ast_list *options, uint32_t n, const char *name)
{
    for (uint32_t i = 0; i < n; i++)
        if (strcmp(ast_to(def_elem, options->items[i])->name, name) == 0)
            return true;
    return false;
}

static int set_attributes(struct ddl *d, struct cat_object *obj, const struct ast_list *options,
                          struct err *err)
{
    for (uint32_t i = 0; i < ast_count(options); i++) {
        const struct ast_def_elem *e = ast_to(def_elem, options->items[i]);
        if (has_option(options, i, e->name)) {
            err_set(err, ERR_SYNTAX_ERROR, "conflicting or redundant options");
            return ddl_position(d, &e->node, err);
        }
        if (set_attribute(d, obj, e, err))
            return err->code;
    }
    const struct cat_role *r = obj->role;
    bool is_recent = r->no_inherit || r->expires || r->is_limited ||
                     (!r->superuser && (r->replication || r->bypass_rls));
    return is_recent ? ddl_need_level(d, "store this role attribute", err) : 0;
}

static int check_creation(struct ddl *d, const struct cat_role *role, struct err *err)
{
    const char *whose = role->superuser     ? "superusers"
                        : role->replication ? "replication users"
                        : role->bypass_rls  ? "bypassrls users"
                                            : NULL;
    if (whose)
        return session_require(d->s, d->s->who.is_superuser, err, "must be superuser to create %s",
                               whose);
    return session_require(d->s, ddl_may_create_roles(d), err, "permission denied to create role");
}

int ddl_create_role(struct ddl *d, const struct ast_create_role_stmt *stmt, struct err *err)
{
    struct cat_object *obj = cat_object_create(CLASS_ROLE, 0, 0, stmt->name);
    obj->role = arena_new(obj->arena, struct cat_role);
    obj->role->login = stmt->kind == AST_ROLE_USER;
    int rc = set_attributes(d, obj, stmt->options, err);
    if (!rc)
        rc = check_creation(d, obj->role, err);
    if (!rc)
        rc = ddl_check_role_name(stmt->name, err);
    if (!rc && catalog_view_named(d->view, CLASS_ROLE, 0, stmt->name))
        rc = err_set(err, ERR_DUPLICATE_OBJECT, "role \"%s\" already exists", stmt->name);
    if (rc || ddl_oid(d, &obj->oid, err)) {
        cat_object_unref(obj);
        return err->code;
    }
    uint32_t oid = obj->oid;
    rc = ddl_put(d, NULL, obj, err);
    return rc ? rc : apply_memberships(d, oid, stmt->options, err);
}

static int check_alteration(struct ddl *d, const struct cat_object *old,
                            const struct ast_list *options, struct err *err)
{
    uint32_t n = ast_count(options);
    const char *what = old->role->superuser || has_option(options, n, "superuser")
                           ? "alter superuser roles or change superuser attribute"
                       : old->role->replication || has_option(options, n, "isreplication")
                           ? "alter replication roles or change replication attribute"
                       : has_option(options, n, "bypassrls") ? "change bypassrls attribute"
                                                             : NULL;
    if (what)
        return session_require(d->s, d->s->who.is_superuser, err, "must be superuser to %s", what);
    if (n == 1 && has_option(options, n, "rolemembers"))
        return 0;
    return ddl_need_role(d, old, n == 1 && has_option(options, n, "password"), err);
}

int ddl_alter_role(struct ddl *d, const struct ast_alter_role_stmt *stmt, struct err *err)
{
    uint32_t oid;
    if (ddl_role(d, stmt->role, &oid, err))
        return err->code;
    /* Look up the role before waiting for the lock. If another transaction renames it meanwhile,
     * ddl_put restarts the statement. */
    const struct cat_object *old = catalog_view_object(d->view, oid);
    if (!old)
        return err_set(err, ERR_UNDEFINED_OBJECT, "role with OID %u does not exist", oid);
    if (ddl_check_role_name(old->name, err) || check_alteration(d, old, stmt->options, err) ||
        ddl_lock_object(d, oid, KV_SHARE_UPDATE_EXCLUSIVE, err))
        return err->code;
    struct cat_object *copy = cat_object_copy(old);
    int rc = set_attributes(d, copy, stmt->options, err);
    /* The cluster's first role must stay a superuser, because the node's internal work runs as that
     * role. */
    if (!rc && oid == OID_ROLE_CAIRN && !copy->role->superuser)
        rc = err_set(err, ERR_INSUFFICIENT_PRIVILEGE,
                     "the cluster's first role must remain a superuser");
    if (rc) {
        cat_object_unref(copy);
        return rc;
    }
    rc = ddl_put(d, old, copy, err);
    return rc ? rc : apply_memberships(d, oid, stmt->options, err);
}

/* ---- DROP ROLE ---- */

static int check_drop(struct ddl *d, const struct cat_object *role, struct err *err)
{
    const struct session *s = d->s;
    if (role->oid == s->role_oid || role->oid == s->settings->role_oid)
        return err_set(err, ERR_OBJECT_IN_USE, "current user cannot be dropped");
    if (role->oid == s->session_role_oid || role->oid == s->who.login_role_oid)
        return err_set(err, ERR_OBJECT_IN_USE, "session user cannot be dropped");
    if (session_require(d->s, s->who.is_superuser || !role->role->superuser, err,
                        "must be superuser to drop superusers"))
        return err->code;
    if (role->oid < CATALOG_OID_FIRST)
        return err_set(err, ERR_DEPENDENT_OBJECTS_STILL_EXIST,
                       "cannot drop role %s because it is required by the database system",
                       role->name);
    return 0;
}

static int drop_role(struct ddl *d, const struct cat_object *role, struct err *err)
{
    const struct cat_object *member;
    if (check_drop(d, role, err) || ddl_lock_object(d, role->oid, KV_ACCESS_EXCLUSIVE, err) ||
        ddl_check_role_unused(d, role, err))
        return err->code;
    for (uint64_t at = 0; (member = catalog_view_next(d->view, CLASS_ROLE, &at));) {
        if (!find_membership(member->role, role->oid))
            continue;
        struct cat_object *copy = cat_object_copy(member);
        change_list(copy, &(struct membership_change){.role = role->oid});
        if (ddl_put(d, member, copy, err))
            return err->code;
    }
    return ddl_put(d, role, NULL, err);
}

int ddl_drop_role(struct ddl *d, const struct ast_drop_role_stmt *stmt, struct err *err)
{
    int rc = session_require(d->s, ddl_may_create_roles(d), err, "permission denied to drop role");
    for (uint32_t i = 0; !rc && i < ast_count(stmt->roles); i++) {
        const struct ast_role_spec *spec = ast_to(role_spec, stmt->roles->items[i]);
        if (spec->kind != AST_ROLE_NAME)
            return err_set(err, ERR_INVALID_PARAMETER_VALUE,
                           "cannot use special role specifier in DROP ROLE");
        const struct cat_object *role = catalog_view_named(d->view, CLASS_ROLE, 0, spec->name);
        if (role)
            rc = drop_role(d, role, err);
        else if (stmt->missing_ok)
            session_notice(d->s, "NOTICE", ERR_OK, "role \"%s\" does not exist, skipping",
                           spec->name);
        else
            rc = err_set(err, ERR_UNDEFINED_OBJECT, "role \"%s\" does not exist", spec->name);
    }
    return rc;
}
