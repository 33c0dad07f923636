#include "server/schema/privilege/role_grant.h"

#include <inttypes.h>
#include <string.h>
#include <strings.h>

#include "base/hash.h"
#include "server/schema/privilege/role_upgrade.h"
#include "server/session/pg_setting.h"
#include "storage/kv_cluster_version.h"

enum membership_option { OPTION_KEPT, OPTION_OFF, OPTION_ON };

struct membership_change {
    uint32_t role;
    uint32_t grantor; /* 0 until it is chosen, unless the statement names one. */
    bool grants;      /* False for REVOKE, which keeps the membership if it names an option. */
    enum membership_option admin, inherit, set;
    bool cascades;
};

/* ---- permissions ---- */

/* Returns the nearest role with the admin option that the current one reaches in this way, or 0. */
static uint32_t find_admin(struct ddl *d, uint32_t role, enum role_reach reach)
{
    struct role_set set;
    uint32_t admin = 0;
    role_set_init(&set, d->view, d->s->role_oid, reach);
    for (uint32_t i = 0; !admin && i < role_set_count(&set); i++)
        if (role_holds_admin(d->view, role_set_at(&set, i), role))
            admin = role_set_at(&set, i);
    role_set_done(&set);
    return admin;
}

static int choose_recorded_grantor(struct ddl *d, struct membership_change *c, struct err *err)
{
    struct session *s = d->s;
    bool may_grant = s->who.is_superuser || find_admin(d, c->role, ROLE_INHERITED) ||
                     find_admin(d, c->role, ROLE_SETTABLE) || ddl_has_implied_admin(d, c->role);
    if (session_require(s, may_grant, err, "must have admin option on role \"%s\"",
                        role_name(d->view, c->role)))
        return err->code;
    c->grantor = c->grantor ? c->grantor : s->role_oid;
    return session_require(s, s->who.is_superuser || c->grantor == s->role_oid, err,
                           "must be superuser to set grantor");
}

static int choose_tracked_grantor(struct ddl *d, struct membership_change *c, struct err *err)
{
    struct session *s = d->s;
    uint32_t admin = s->who.is_superuser ? OID_ROLE_CAIRN : find_admin(d, c->role, ROLE_INHERITED);
    const char *name = role_name(d->view, c->role), *verb = c->grants ? "grant" : "revoke";
    if (session_require(s, admin, err, "permission denied to %s role \"%s\"", verb, name))
        return err_detail(err, "Only roles with the ADMIN option on role \"%s\" may %s this role.",
                          name, verb);
    if (!c->grantor) {
        c->grantor = admin ? admin : OID_ROLE_CAIRN;
        return 0;
    }
    bool is_fit = !c->grants || c->grantor == OID_ROLE_CAIRN ||
                  role_holds_admin(d->view, c->grantor, c->role);
    return session_require(s, is_fit && role_acts_as(d->view, s->role_oid, c->grantor), err,
                           "permission denied to %s privileges %s role \"%s\"", verb,
                           c->grants ? "as" : "granted by", role_name(d->view, c->grantor));
}

static int choose_grantor(struct ddl *d, struct membership_change *c, struct err *err)
{
    if (session_require(d->s, d->s->who.is_superuser || !role_is_superuser(d->view, c->role), err,
                        "must be superuser to alter superusers"))
        return err->code;
    return ddl_tracks_grantors(d) ? choose_tracked_grantor(d, c, err)
                                  : choose_recorded_grantor(d, c, err);
}

/* Checks the current user's permission before and after locking the role, and sets the grantor. */
static int authorize(struct ddl *d, struct membership_change *c, struct err *err)
{
    struct membership_change asked = *c;
    uint64_t stamp = d->s->view_state.stamp;
    if (choose_grantor(d, c, err) || ddl_use_role(d, c->role, err) || ddl_own(d, c->role, err))
        return err->code;
    if (stamp != d->s->view_state.stamp) {
        *c = asked;
        if (choose_grantor(d, c, err))
            return err->code;
    }
    if (c->grants && c->role == ROLE_DATABASE_OWNER)
        return err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                       "role \"pg_database_owner\" cannot have explicit members");
    return 0;
}

/* Fails if granting `role` to `member` would create a membership cycle. It first locks the catalog
 * rows of `role` and of all roles that it is a member of. Two concurrent grants that would form a
 * cycle together therefore conflict on a row. */
static int check_no_cycle(struct ddl *d, uint32_t role, uint32_t member, struct err *err)
{
    struct role_set above;
    int rc = 0;
    for (uint64_t stamp = 0; !rc && stamp != d->s->view_state.stamp;) {
        stamp = d->s->view_state.stamp;
        role_set_init(&above, d->view, role, ROLE_ANY_GRANT);
        for (uint32_t i = 0; !rc && i < role_set_count(&above); i++)
            rc = ddl_own(d, role_set_at(&above, i), err);
        role_set_done(&above);
    }
    if (!rc && role_reaches(d->view, role, member, ROLE_ANY_GRANT))
        rc = err_set(err, ERR_INVALID_GRANT_OPERATION, "role \"%s\" is a member of role \"%s\"",
                     role_name(d->view, role), role_name(d->view, member));
    return rc;
}

/* Fails unless the grantor has its admin option through a chain of grants without `member`. */
static int check_not_granted_back(struct ddl *d, const struct membership_change *c, uint32_t member,
                                  struct err *err)
{
    struct role_set grantors = {0};
    if (c->grantor != member || member == OID_ROLE_CAIRN)
        buf_put_le32(&grantors.oids, c->grantor);
    for (uint32_t i = 0; i < role_set_count(&grantors); i++) {
        const struct cat_role *holder = role_attributes(d->view, role_set_at(&grantors, i));
        task_tick(d->task, holder->n_memberships + i);
        for (uint32_t k = 0; k < holder->n_memberships; k++) {
            const struct cat_membership *m = &holder->memberships[k];
            uint32_t next = m->role == c->role && m->admin ? role_find_grantor(d->view, m) : member;
            if (next != member && !role_set_has(&grantors, next))
                buf_put_le32(&grantors.oids, next);
        }
    }
    bool is_independent = role_set_has(&grantors, OID_ROLE_CAIRN);
    role_set_done(&grantors);
    return is_independent ? 0
                          : err_set(err, ERR_INVALID_GRANT_OPERATION,
                                    "ADMIN option cannot be granted back to your own grantor");
}

/* ---- removing dependent grants ---- */

/* A role or grantor of 0 matches every grant. */
static bool is_match(const struct cat_membership *m, uint32_t role, uint32_t grantor)
{
    return (!role || m->role == role) && (!grantor || m->grantor == grantor);
}

/* Iterates over the members with a matching grant. */
static const struct cat_object *find_next_member(struct ddl *d, uint32_t role, uint32_t grantor,
                                                 uint64_t *at)
{
    const struct cat_object *member;
    while ((member = catalog_view_next(d->view, CLASS_ROLE, at))) {
        task_tick(d->task, 1 + member->role->n_memberships);
        for (uint32_t i = 0; i < member->role->n_memberships; i++)
            if (is_match(&member->role->memberships[i], role, grantor))
                return member;
    }
    return NULL;
}

static int remove_grants(struct ddl *d, const struct cat_object *member, uint32_t role,
                         uint32_t grantor, struct err *err)
{
    struct cat_object *copy = cat_object_copy(member);
    struct cat_role *r = copy->role;
    r->n_memberships = 0;
    for (uint32_t i = 0; i < member->role->n_memberships; i++)
        if (!is_match(&member->role->memberships[i], role, grantor))
            r->memberships[r->n_memberships++] = member->role->memberships[i];
    return ddl_put(d, member, copy, err);
}

/* Removes the grants of `role` by `grantor`, and those that depend on them. */
static int remove_dependents(struct ddl *d, uint32_t role, uint32_t grantor, struct err *err)
{
    const struct cat_object *member;
    struct buf queue = {0};
    int rc = 0;
    buf_put_le32(&queue, grantor);
    for (size_t next = 0; next < queue.len; next += sizeof grantor) {
        grantor = load_le32(queue.data + next);
        for (uint64_t at = 0; !rc && (member = find_next_member(d, role, grantor, &at));) {
            uint32_t oid = member->oid;
            bool was_admin = oid != OID_ROLE_CAIRN && role_holds_admin(d->view, oid, role);
            rc = remove_grants(d, member, role, grantor, err);
            if (was_admin && !role_holds_admin(d->view, oid, role))
                buf_put_le32(&queue, oid);
        }
    }
    buf_done(&queue);
    return rc;
}

int role_grant_drop_owned(struct ddl *d, uint32_t grantor, struct err *err)
{
    const struct cat_role *r = role_attributes(d->view, grantor);
    for (uint32_t i = 0; ddl_tracks_grantors(d) && i < r->n_memberships; i++) {
        const struct cat_membership *m = &r->memberships[i];
        if (m->admin && (ddl_own(d, m->role, err) || remove_dependents(d, m->role, grantor, err)))
            return err->code;
    }
    return 0;
}

int role_grant_drop_role(struct ddl *d, uint32_t role, struct err *err)
{
    const struct cat_role *r = role_attributes(d->view, role);
    const struct cat_object *member;
    for (uint32_t i = 0; ddl_tracks_grantors(d) && i < r->n_memberships; i++) {
        const struct cat_membership *m = &r->memberships[i];
        for (uint64_t at = 0; m->admin && (member = find_next_member(d, m->role, role, &at));) {
            if (member->oid == role)
                continue;
            err_set(err, ERR_DEPENDENT_OBJECTS_STILL_EXIST,
                    "role \"%s\" cannot be dropped because some objects depend on it",
                    role_name(d->view, role));
            return err_detail(err, "privileges for membership of role %s in role %s", member->name,
                              role_name(d->view, m->role));
        }
    }
    for (uint64_t at = 0; (member = find_next_member(d, role, 0, &at));)
        if (remove_grants(d, member, role, 0, err))
            return err->code;
    return 0;
}

/* ---- dumps of release 0.15 ---- */

/* Such a dump has no options in GRANT. It gives them to the member beforehand, as in:
 *
 *     ALTER ROLE m SET "cairn_dump.grant_<hash of the role's name>" TO 'INHERIT FALSE, SET FALSE'
 */
#define DUMPED_PREFIX "cairn_dump.grant_"

bool role_grant_is_dumped_setting(const char *name)
{
    return name && strncasecmp(name, DUMPED_PREFIX, strlen(DUMPED_PREFIX)) == 0;
}

/* Moves the options for the grant `c` from the settings of a copy of its member into `c`. Returns
 * true if there were any. */
static bool take_dumped_options(struct ddl *d, struct cat_object *member,
                                struct membership_change *c)
{
    if (!c->grants || c->inherit || c->set)
        return false;

    const char *role = role_name(d->view, c->role), *options = NULL;
    const char *name =
        arena_printf(d->arena, DUMPED_PREFIX "%016" PRIx64, hash_bytes(role, strlen(role), 0));
    uint32_t kept = 0;
    for (uint32_t i = 0; i < member->n_settings; i++) {
        if (!member->settings[i].db_oid && strcmp(member->settings[i].name, name) == 0)
            options = member->settings[i].value;
        else
            member->settings[kept++] = member->settings[i];
    }
    member->n_settings = kept;
    if (!options)
        return false;

    c->set = strstr(options, "SET TRUE") ? OPTION_ON : OPTION_OFF;
    if (strstr(options, "INHERIT"))
        c->inherit = strstr(options, "INHERIT TRUE") ? OPTION_ON : OPTION_OFF;
    return true;
}

/* ---- changing the grants of one member ---- */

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

/* Returns true for the kind of grant that the creator of a role gets. */
static bool is_creators_grant(const struct cat_membership *m)
{
    bool is_by_first_role = m->grantor == OID_ROLE_CAIRN || !m->grantor;
    return is_by_first_role && m->admin && m->never_inherits && m->forbids_set;
}

static bool is_addressed(const struct ddl *d, const struct membership_change *c,
                         const struct cat_membership *m)
{
    if (m->role != c->role)
        return false;
    if (ddl_tracks_grantors(d))
        return role_find_grantor(d->view, m) == c->grantor;

    /* A creator that grants its role to itself, and revokes it again, keeps its ADMIN option. */
    return d->s->who.is_superuser || !is_creators_grant(m);
}

/* Returns true if `c` makes a full membership of a grant that has only the ADMIN option. Under
 * version 15, the creator of a role needs no options in GRANT to get that role's privileges. */
static bool completes_grant(const struct ddl *d, const struct membership_change *c,
                            const struct cat_role *member, const struct cat_membership *m)
{
    bool asks_for_all = c->grants && !c->inherit && !c->set;
    bool is_from_upgrade = !m->grantor;
    return asks_for_all && is_creators_grant(m) &&
           (is_from_upgrade || (member->create_role && !ddl_tracks_grantors(d)));
}

static void set_default_options(const struct ddl *d, const struct cat_role *member,
                                struct cat_membership *m)
{
    m->always_inherits = ddl_tracks_grantors(d) && !member->no_inherit;
    m->never_inherits = ddl_tracks_grantors(d) && member->no_inherit;
    m->forbids_set = false;
}

static void append_grant(const struct ddl *d, struct cat_object *member,
                         const struct membership_change *c)
{
    struct cat_role *r = member->role;
    struct cat_membership *all =
        arena_array(member->arena, struct cat_membership, r->n_memberships + 1);
    for (uint32_t i = 0; i < r->n_memberships; i++)
        all[i] = r->memberships[i];
    struct cat_membership *m = &all[r->n_memberships++];
    *m = (struct cat_membership){c->role, c->grantor};
    set_default_options(d, r, m);
    change_options(m, c);
    r->memberships = all;
}

/* Applies `c` to a copy of a member. Tells the client and returns false if it has no effect. */
static bool change_grants(struct ddl *d, struct cat_object *member,
                          const struct membership_change *c)
{
    struct cat_role *r = member->role;
    bool removes = !c->grants && !c->admin && !c->inherit && !c->set, is_changed = !c->grants;
    uint32_t kept = 0, found = 0;
    struct cat_membership *last = NULL;
    for (uint32_t i = 0; i < r->n_memberships; i++) {
        struct cat_membership *m = &r->memberships[i];
        bool is_meant = is_addressed(d, c, m);
        found += is_meant;
        last = is_meant ? m : last;
        if (is_meant && completes_grant(d, c, r, m)) {
            set_default_options(d, r, m);
            is_changed = true;
        }
        is_changed |= is_meant && change_options(m, c);
        if (!is_meant || !removes)
            r->memberships[kept++] = *m;
    }
    r->n_memberships = kept;
    if (c->grants && last && found == 1)
        last->grantor = c->grantor;
    if (c->grants && !found)
        append_grant(d, member, c);
    if (found ? is_changed : c->grants)
        return true;
    const char *level = found ? "NOTICE" : "WARNING", *name = role_name(d->view, c->role);
    if (ddl_tracks_grantors(d))
        session_notice(d->s, level, found ? ERR_OK : ERR_WARNING,
                       "role \"%s\" has %s been granted membership in role \"%s\" by role \"%s\"",
                       member->name, found ? "already" : "not", name,
                       role_name(d->view, c->grantor));
    else
        session_notice(d->s, level, found ? ERR_OK : ERR_WARNING,
                       "role \"%s\" is %s a member of role \"%s\"", member->name,
                       found ? "already" : "not", name);
    return false;
}

static int check_tracked_grant(struct ddl *d, const struct membership_change *c, uint32_t member,
                               struct err *err)
{
    if (ddl_use_role(d, c->grantor, err))
        return err->code;
    return c->admin == OPTION_ON ? check_not_granted_back(d, c, member, err) : 0;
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
    if (c->grants && ddl_tracks_grantors(d) && check_tracked_grant(d, c, oid, err))
        return err->code;
    bool was_admin = oid != OID_ROLE_CAIRN && role_holds_admin(d->view, oid, c->role);
    struct cat_object *copy = cat_object_copy(member);
    struct membership_change own = *c;
    bool is_from_dump = take_dumped_options(d, copy, &own);
    if (!change_grants(d, copy, &own) && !is_from_dump) {
        cat_object_unref(copy);
        return 0;
    }
    if (ddl_put(d, member, copy, err))
        return err->code;
    if (!ddl_tracks_grantors(d) || !was_admin || role_holds_admin(d->view, oid, c->role))
        return 0;
    if (c->cascades || !find_next_member(d, c->role, oid, &(uint64_t){0}))
        return remove_dependents(d, c->role, oid, err);
    err_set(err, ERR_DEPENDENT_OBJECTS_STILL_EXIST, "dependent privileges exist");
    return err_hint(err, "Use CASCADE to revoke them too.");
}

/* ---- statements ---- */

/* Grants or revokes the role membership `c` for each of `members`. The current user's permission is
 * checked only once, because changing the first member may take that permission away. */
static int change_members(struct ddl *d, struct membership_change c, const struct ast_list *members,
                          struct err *err)
{
    for (uint32_t i = 0, oid = 0; i < ast_count(members); i++)
        if (ddl_role(d, ast_to(role_spec, members->items[i]), &oid, err) ||
            (i == 0 && authorize(d, &c, err)) || change_member(d, &c, oid, err))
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
    return 0;
}

int ddl_grant_role(struct ddl *d, const struct ast_grant_role_stmt *stmt, struct err *err)
{
    struct membership_change c = {.grants = stmt->is_grant,
                                  .cascades = stmt->behavior == AST_DROP_CASCADE};
    if (read_membership_options(d, stmt->options, &c, err) || role_upgrade_run(d, err))
        return err->code;
    if ((stmt->is_grant || ddl_tracks_grantors(d)) && stmt->grantor &&
        ddl_role(d, stmt->grantor, &c.grantor, err))
        return err->code;
    for (uint32_t i = 0; i < ast_count(stmt->granted); i++) {
        const struct ast_access_priv *named = ast_to(access_priv, stmt->granted->items[i]);
        if (!named->name || named->columns)
            return err_set(err, ERR_INVALID_GRANT_OPERATION,
                           "column names cannot be included in GRANT/REVOKE ROLE");
        struct ast_role_spec spec = {.kind = AST_ROLE_NAME, .name = named->name};
        if (ddl_role(d, &spec, &c.role, err) || change_members(d, c, stmt->grantees, err))
            return err->code;
    }
    return 0;
}

int role_grant_apply_options(struct ddl *d, uint32_t oid, const struct ast_list *options,
                             struct err *err)
{
    int rc = 0;
    for (uint32_t i = 0; !rc && i < ast_count(options); i++) {
        const struct ast_def_elem *e = ast_to(def_elem, options->items[i]);
        const struct ast_list *roles =
            ast_is(node_list, e->arg) ? ast_to(node_list, e->arg)->items : NULL;
        struct membership_change c = {oid, 0, e->action != AST_DEF_DROP,
                                      strcmp(e->name, "adminmembers") == 0 ? OPTION_ON
                                                                           : OPTION_KEPT};
        if (strcmp(e->name, "addroleto") != 0) {
            rc = change_members(d, c, roles, err);
            continue;
        }
        for (uint32_t k = 0; !rc && k < ast_count(roles); k++, c.grantor = 0)
            if (ddl_role(d, ast_to(role_spec, roles->items[k]), &c.role, err) ||
                authorize(d, &c, err) || change_member(d, &c, oid, err))
                rc = err->code;
    }
    return rc;
}

int role_grant_to_creator(struct ddl *d, uint32_t role, struct err *err)
{
    struct buf value = {0};
    struct self_grant self = {0};
    /* Before the upgrade is finalized, the creator has the option without a grant. */
    if (d->s->who.is_superuser || ddl_has_implied_admin(d, role))
        return 0;

    (void)setting_value(d->s, "createrole_self_grant", &value, NULL);
    int rc = pg_setting_read_self_grant(buf_text(&value), &self, err);
    buf_done(&value);
    struct membership_change c = {role, OID_ROLE_CAIRN, true, OPTION_ON, OPTION_OFF, OPTION_OFF};
    if (rc || change_member(d, &c, d->s->role_oid, err))
        return err->code;
    c = (struct membership_change){role,
                                   d->s->role_oid,
                                   true,
                                   OPTION_OFF,
                                   self.inherits ? OPTION_ON : OPTION_OFF,
                                   self.sets ? OPTION_ON : OPTION_OFF};
    return self.inherits || self.sets ? change_member(d, &c, d->s->role_oid, err) : 0;
}
