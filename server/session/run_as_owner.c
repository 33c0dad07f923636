/* run_as_owner.c: switches a session to an object's owner for a security-restricted operation, and
 * back. */
#include "server/session/run_as_owner.h"

#include <assert.h>
#include <string.h>

#include "parser/statement_kind.h"
#include "planner/catalog/catalog_temp.h"
#include "planner/catalog/deparse/system_def.h"
#include "planner/catalog/object_class.h"
#include "server/session/session_role.h"

/* ---- the search path ---- */

struct guarded_path {
    const struct session *s;
    uint32_t owner, home_schema;
    struct buf text;
};

static bool may_act_as(const struct catalog_view *v, uint32_t role, uint32_t owner)
{
    return role == owner || role_acts_as(v, role, owner) || role_may_become(v, role, owner);
}

/* Returns true if `role` could gain the owner's rights by creating an object in the schema. */
static bool may_plant(const struct guarded_path *p, uint32_t role, const struct cat_object *schema)
{
    const struct catalog_view *v = &p->s->view;
    struct role_set roles;
    if (may_act_as(v, role, p->owner))
        return false;
    role_set_init(&roles, v, role, ROLE_ANY_GRANT);
    bool may_create = role_set_has(&roles, schema->owner);
    for (uint32_t i = 0; !may_create && i < role_set_count(&roles); i++)
        may_create = acl_allows(v, role_set_at(&roles, i), ACL_OF_SCHEMA, schema->oid, ACL_CREATE);
    role_set_done(&roles);
    return may_create;
}

static bool is_trusted(const struct guarded_path *p, uint32_t role)
{
    const struct catalog_view *v = &p->s->view;
    const struct cat_object *database = catalog_view_object(v, v->db_oid);
    return may_act_as(v, role == ROLE_DATABASE_OWNER && database ? database->owner : role,
                      p->owner);
}

/* Returns true if only roles with the owner's rights can create objects in the schema, and own the
 * objects that it has. */
static bool is_private(const struct guarded_path *p, const struct cat_object *schema)
{
    const struct catalog_view *v = &p->s->view;
    struct acl_subject subject;
    if (!acl_subject_of(v, schema, &subject) || !is_trusted(p, subject.owner))
        return false;

    const struct acl *acl = acl_stored(schema, 0);
    for (uint32_t i = 0; acl && i < acl->n; i++)
        if ((acl->items[i].privileges & ACL_CREATE) && !is_trusted(p, acl->items[i].grantee))
            return false;

    const struct cat_object *obj;
    for (uint64_t at = 0; (obj = catalog_view_next_dependant(v, schema->oid, &at));) {
        bool has_name_there =
            obj->namespace_oid == schema->oid && obj->owner && obj->class_oid != CLASS_DEFAULT_ACL;
        if (has_name_there && !is_trusted(p, obj->owner))
            return false;
    }
    return true;
}

static bool may_stay(const struct guarded_path *p, const struct cat_object *schema)
{
    /* The trigger of a foreign key action belongs to an ordinary write, which PostgreSQL runs with
     * the writer's whole path. */
    if (p->home_schema && (schema->oid == p->home_schema || strcmp(schema->name, "public") == 0))
        return true;
    if (may_plant(p, p->s->role_oid, schema) || may_plant(p, p->s->session_role_oid, schema))
        return false;
    return p->home_schema || is_private(p, schema);
}

static void add_schema(void *arg, const char *name)
{
    struct guarded_path *p = arg;
    const struct catalog_view *v = &p->s->view;
    if (name && strcmp(name, "$user") == 0)
        name = role_name(v, p->owner);
    const struct cat_object *schema =
        name ? catalog_view_object(v, catalog_view_namespace(v, name)) : NULL;
    if (!schema || schema->oid == OID_PG_CATALOG || temp_is_schema(v, schema->oid))
        return;
    if (!may_stay(p, schema))
        return;
    system_def_name(&p->text, name);
    buf_put_text(&p->text, ", ");
}

int run_as_owner_set_path(struct session *s, const char *path, struct err *err)
{
    bool is_set = strcmp(session_settings_search_path(s->settings), path) == 0;
    return is_set ? 0 : session_setting_set(s, "search_path", path, true, err);
}

void run_as_owner_guard_path(struct session *s, uint32_t owner, uint32_t home_schema)
{
    enum { ADDED_BYTES_MAX = 3 * ACL_NAME_BYTES };
    struct guarded_path p = {s, owner, home_schema};
    if (may_act_as(&s->view, s->role_oid, owner))
        return;
    (void)session_settings_list(session_settings_search_path(s->settings), add_schema, &p);
    if (p.text.len + ADDED_BYTES_MAX > SETTING_LONG_BYTES_MAX)
        buf_reset(&p.text);
    if (home_schema)
        add_schema(&p, catalog_view_namespace_name(&s->view, home_schema));
    add_schema(&p, "public");
    buf_put_text(&p.text, "pg_temp");
    struct err err;
    int rc = run_as_owner_set_path(s, buf_text(&p.text), &err);
    assert(rc == 0); /* The list is well formed and short enough. */
    buf_done(&p.text);
}

/* ---- restricted operations ---- */

void run_as_owner_begin(struct session *s, uint32_t owner, struct run_as_owner *loan)
{
    *loan = (struct run_as_owner){.runs_as_owner = owner != s->role_oid};
    if (!loan->runs_as_owner)
        return;
    loan->ran_as_owner = s->who.runs_as_owner;
    s->who.runs_as_owner = true;
    loan->n_portals = s->portals.count;
    loan->first_own_portal = s->who.first_own_portal;
    s->who.first_own_portal = s->portal_count;
    loan->deferred = s->txn.deferred_trigger_count;
    loan->settings = session_settings_ref(s->settings);
    loan->settings_session = session_settings_ref(s->settings_session);
    run_as_owner_guard_path(s, owner, 0);
    loan->acting = session_act_as(s, owner);
}

int run_as_owner_end(struct session *s, struct run_as_owner *loan, int rc, struct err *err)
{
    if (!loan->runs_as_owner)
        return rc;
    session_settings_unref(s->settings);
    session_settings_unref(s->settings_session);
    s->settings = loan->settings;
    s->settings_session = loan->settings_session;
    s->type_env = s->settings->env;
    s->who.runs_as_owner = loan->ran_as_owner;
    s->who.first_own_portal = loan->first_own_portal;
    session_act_as(s, loan->acting);
    if (rc ||
        (s->txn.deferred_trigger_count == loan->deferred && s->portals.count == loan->n_portals))
        return rc;
    return err_set(
        err, ERR_INSUFFICIENT_PRIVILEGE, "cannot %s within security-restricted operation",
        s->portals.count == loan->n_portals ? "fire deferred trigger" : "open or close a cursor");
}

int run_as_owner_check_statement(const struct session *s, const struct ast_node *stmt,
                                 struct err *err)
{
    char tag[COMMAND_TAG_BYTES];
    if (!s->who.runs_as_owner || !(statement_traits(stmt) & STMT_CHANGES_SESSION))
        return 0;
    int verb_length = (int)strcspn(statement_tag(stmt, tag), " ");
    return err_set(err, ERR_INSUFFICIENT_PRIVILEGE,
                   "cannot execute %.*s within security-restricted operation", verb_length, tag);
}
