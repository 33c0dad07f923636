/* session_role.c: tracks a session's current role and checks its privileges. */
#include "server/session/session_role.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "server/session/audit.h"
#include "server/session/pg_setting.h"
#include "types/stored/stored_name.h"

/* ---- the current role ---- */

/* Stores `role` in *oid and its name in `name`. A dropped role keeps its last name only if *oid was
 * that role already, because the name would otherwise be that of another role. */
static void take_role(const struct session *s, uint32_t role, uint32_t *oid,
                      char name[ACL_NAME_BYTES])
{
    const char *now = role_name(&s->view, role);
    if (now)
        (void)snprintf(name, ACL_NAME_BYTES, "%s", now);
    else if (*oid != role)
        (void)snprintf(name, ACL_NAME_BYTES, "unknown (OID=%u)", role);
    *oid = role;
}

static void follow_current(struct session *s)
{
    uint32_t chosen = s->settings->role_oid ? s->settings->role_oid : s->session_role_oid;
    take_role(s, s->who.acting_oid ? s->who.acting_oid : chosen, &s->role_oid, s->role);
    s->who.is_superuser = role_is_superuser(&s->view, s->role_oid);
}

bool session_role_follow(struct session *s)
{
    uint32_t chosen = s->settings->session_role_oid;
    take_role(s, chosen ? chosen : s->who.login_role_oid, &s->session_role_oid, s->session_role);
    follow_current(s);
    s->who.audited = audit_classes(s->view.catalog);
    return catalog_find(s->view.catalog, s->who.login_role_oid) != NULL;
}

uint32_t session_act_as(struct session *s, uint32_t role)
{
    uint32_t before = s->who.acting_oid;
    s->who.acting_oid = role;
    if (role != before)
        follow_current(s);
    return before;
}

int session_role_set(struct session *s, const char *name, bool of_session, bool local,
                     struct err *err)
{
    const struct catalog_view *v = &s->view;
    if (s->who.acting_oid)
        return err_set(err, ERR_INSUFFICIENT_PRIVILEGE,
                       "cannot set parameter \"%s\" within security-definer function",
                       of_session ? "session_authorization" : "role");
    bool resets = !name || (!of_session && strcmp(name, "none") == 0);
    const struct cat_object *role = resets ? NULL : catalog_view_named(v, CLASS_ROLE, 0, name);
    if (!resets && !role)
        return err_set(err, ERR_INVALID_PARAMETER_VALUE, "role \"%s\" does not exist", name);
    uint32_t oid = role ? role->oid : 0;
    bool may = !role || (of_session ? oid == s->who.login_role_oid ||
                                          role_is_superuser(v, s->who.login_role_oid)
                                    : role_may_become(v, s->session_role_oid, oid));
    if (session_require(s, may, err, "permission denied to set %s \"%s\"",
                        of_session ? "session authorization" : "role", role ? role->name : ""))
        return err->code;
    /* RESET ROLE returns to the role that was in effect at login. */
    if (!name && !of_session)
        oid = s->settings_start->role_oid;
    session_settings_set_role(s, oid, of_session, local);
    if (!name && of_session)
        session_settings_set_role(s, s->settings_start->role_oid, false, local);
    session_role_follow(s);
    return 0;
}

/* ---- denying access ---- */

int session_require(struct session *s, bool allowed, struct err *err, const char *fmt, ...)
{
    va_list args;
    if (allowed)
        return 0;
    va_start(args, fmt);
    err_vset(err, ERR_INSUFFICIENT_PRIVILEGE, fmt, args);
    va_end(args);
    return err->code;
}

int session_need(struct session *s, enum acl_kind kind, uint32_t oid, uint32_t privileges,
                 struct err *err)
{
    struct acl_subject subject;
    if (s->who.is_superuser || !acl_subject_find(&s->view, kind, oid, &subject) ||
        (acl_rights(&s->view, s->role_oid, &subject) & privileges))
        return 0;
    return acl_refuse(&s->view, s->role_oid, &subject, privileges, err);
}

bool session_acts_as(const struct session *s, uint32_t role)
{
    return role_acts_as(&s->view, s->role_oid, role);
}

/* ---- names ---- */

struct named_schemas {
    struct session *s;
    const void *skipped;
    struct err *err;
};

static const char *qualifier_of(const struct ast_list *names, uint32_t parts)
{
    uint32_t n = ast_count(names);
    return n > parts ? ast_string_at(names, n - parts - 1) : NULL;
}

/* Returns the OID of the schema that a name is qualified with, or 0. Stored expressions contain
 * OID markers in place of names (catalog.h). For a marker, this returns the schema of its object,
 * so that a marker cannot be used to bypass the USAGE check. */
static uint32_t find_schema(const struct catalog_view *v, const char *schema, const char *name)
{
    const char *bound = stored_name_is_marker(schema) ? schema
                        : stored_name_is_marker(name) ? name
                                                      : NULL;
    if (!bound)
        return schema ? catalog_view_namespace(v, schema) : 0;
    const struct cat_object *obj = catalog_view_object(v, stored_name_oid(bound));
    return obj ? obj->namespace_oid : 0;
}

static int check_name(struct ast_node *node, void *arg)
{
    const struct named_schemas *n = arg;
    const char *schema = NULL, *name = NULL;
    if (ast_is(range_var, node) && node != n->skipped) {
        schema = ast_to(range_var, node)->schema;
        name = ast_to(range_var, node)->name;
    } else if (ast_is(func_call, node)) {
        schema = qualifier_of(ast_to(func_call, node)->name, 1);
    } else if (ast_is(create_trigger_stmt, node)) {
        schema = qualifier_of(ast_to(create_trigger_stmt, node)->function, 1);
    } else if (ast_is(type_name, node)) {
        schema = qualifier_of(ast_to(type_name, node)->names, 1);
    } else if (ast_is(collate_clause, node)) {
        schema = qualifier_of(ast_to(collate_clause, node)->name, 1);
    } else if (ast_is(column_def, node)) {
        schema = qualifier_of(ast_to(column_def, node)->collation, 1);
    } else if (ast_is(index_elem, node)) {
        schema = qualifier_of(ast_to(index_elem, node)->collation, 1);
    } else if (ast_is(a_expr, node)) {
        schema = qualifier_of(ast_to(a_expr, node)->name, 1);
    } else if (ast_is(object_with_args, node)) {
        schema = qualifier_of(ast_to(object_with_args, node)->name, 1);
    }
    uint32_t oid = find_schema(&n->s->view, schema, name);
    if (!oid || oid == OID_PG_CATALOG)
        return 0;
    return session_need(n->s, ACL_OF_SCHEMA, oid, ACL_USAGE, n->err) ? -1 : 0;
}

int session_need_schemas(struct session *s, const struct ast_node *tree, const void *skipped,
                         struct err *err)
{
    struct named_schemas names = {s, skipped, err};
    struct arena scratch;
    if (s->who.is_superuser)
        return 0;
    arena_init(&scratch, &s->account);
    int rc = ast_walk((struct ast_node *)tree, &scratch, check_name, &names) ? err->code : 0;
    arena_done(&scratch);
    return rc;
}

/* ---- settings ---- */

int session_need_setting(struct session *s, const char *name, struct err *err)
{
    struct acl_subject subject;
    if (s->who.is_superuser || !pg_setting_is_for_superusers(name))
        return 0;
    acl_subject_parameter(&s->view, name, &subject);
    return session_require(s, acl_rights(&s->view, s->role_oid, &subject) & ACL_SET, err,
                           "permission denied to set parameter \"%s\"", name);
}
