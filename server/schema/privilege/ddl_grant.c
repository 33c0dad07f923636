/* ddl_grant.c: GRANT and REVOKE of privileges, and ALTER DEFAULT PRIVILEGES.
 *
 * As in PostgreSQL, these commands do not block users of the object. Changing an access control
 * list (ACL) locks only the object's catalog row, and statements that have already started run to
 * completion.
 */
#include <string.h>

#include "planner/catalog/catalog_type.h"
#include "planner/catalog/routine.h"
#include "server/schema/common/ddl_access.h"
#include "server/schema/common/ddl_batch.h"
#include "server/schema/common/ddl_builtin.h"
#include "server/schema/common/ddl_class.h"
#include "server/session/tenant_setting.h"
#include "storage/kv_cluster_version.h"

struct grant {
    struct ddl *d;
    const struct ast_grant_stmt *stmt;
    enum acl_kind kind;
    uint32_t privileges; /* The privileges requested on whole objects, as opposed to columns. */
    uint32_t n_grantees, *grantees;
};

/* ---- reading the statement ---- */

static enum acl_kind kind_of(enum ast_object_kind kind)
{
    switch (kind) {
    case AST_OBJ_TABLE:
        return ACL_OF_TABLE;
    case AST_OBJ_SEQUENCE:
        return ACL_OF_SEQUENCE;
    case AST_OBJ_DATABASE:
        return ACL_OF_DATABASE;
    case AST_OBJ_SCHEMA:
        return ACL_OF_SCHEMA;
    case AST_OBJ_LANGUAGE:
        return ACL_OF_LANGUAGE;
    case AST_OBJ_LARGE_OBJECT:
        return ACL_OF_LARGE_OBJECT;
    case AST_OBJ_PARAMETER:
        return ACL_OF_PARAMETER;
    case AST_OBJ_TABLESPACE:
        return ACL_OF_TABLESPACE;
    case AST_OBJ_FDW:
        return ACL_OF_FDW;
    case AST_OBJ_FOREIGN_SERVER:
        return ACL_OF_FOREIGN_SERVER;
    case AST_OBJ_TYPE:
    case AST_OBJ_DOMAIN:
        return ACL_OF_TYPE;
    case AST_OBJ_FUNCTION:
    case AST_OBJ_PROCEDURE:
    case AST_OBJ_ROUTINE:
        return ACL_OF_FUNCTION;
    default:
        return ACL_OF_COLUMN; /* The caller takes this value to mean an unsupported kind. */
    }
}

static int refuse_privilege(uint32_t privilege, const char *noun, struct err *err)
{
    return err_set(err, ERR_INVALID_GRANT_OPERATION, "invalid privilege type %s for %s",
                   acl_privilege_name(privilege), noun);
}

static int read_privilege(const struct ast_access_priv *named, uint32_t *privilege, struct err *err)
{
    *privilege = named->name ? acl_privilege_named(named->name, strlen(named->name))
                             : acl_all(ACL_OF_COLUMN);
    /* The obsolete RULE privilege, which old dumps contain, is accepted and ignored. */
    if (!*privilege && strcmp(named->name, "rule") != 0)
        return err_set(err, ERR_SYNTAX_ERROR, "unrecognized privilege type \"%s\"", named->name);
    return 0;
}

static int read_privileges(struct grant *g, struct err *err)
{
    const struct ast_grant_stmt *stmt = g->stmt;
    bool takes_sequences = g->kind == ACL_OF_TABLE && stmt->target != AST_GRANT_DEFAULTS;
    uint32_t all = acl_all(g->kind) | (takes_sequences ? ACL_USAGE : 0), privilege;
    g->privileges = stmt->privileges ? 0 : stmt->is_grant ? all & acl_shown(g->d->view) : all;
    for (uint32_t i = 0; i < ast_count(stmt->privileges); i++) {
        const struct ast_access_priv *named = ast_to(access_priv, stmt->privileges->items[i]);
        if (named->columns && !takes_sequences)
            return err_set(err, ERR_INVALID_GRANT_OPERATION,
                           stmt->target == AST_GRANT_DEFAULTS
                               ? "default privileges cannot be set for columns"
                               : "column privileges are only valid for relations");
        if (read_privilege(named, &privilege, err))
            return err->code;
        if (named->columns && (privilege & ~acl_all(ACL_OF_COLUMN)))
            return refuse_privilege(privilege, "column", err);
        if (privilege & ~all) {
            char *noun = arena_strdup(g->d->arena, ast_object_kind_name(stmt->kind));
            for (char *c = noun; *c; c++)
                *c |= ' ';
            return refuse_privilege(privilege, g->kind == ACL_OF_TABLE ? "relation" : noun, err);
        }
        g->privileges |= named->columns ? 0 : privilege;
    }
    return 0;
}

static int read_statement(struct ddl *d, const struct ast_grant_stmt *stmt, struct grant *g,
                          struct err *err)
{
    uint32_t grantor = d->s->role_oid;
    *g = (struct grant){d, stmt, kind_of(stmt->kind), .n_grantees = ast_count(stmt->grantees)};
    g->grantees = arena_array(d->arena, uint32_t, g->n_grantees + 1);
    if (g->kind == ACL_OF_COLUMN)
        return session_unsupported(
            err, arena_printf(d->arena, "GRANT ON %s", ast_object_kind_name(stmt->kind)));
    if (stmt->grantor && ddl_role(d, stmt->grantor, &grantor, err))
        return err->code;
    if (grantor != d->s->role_oid)
        return err_set(err, ERR_FEATURE_NOT_SUPPORTED, "grantor must be current user");
    for (uint32_t i = 0; i < g->n_grantees; i++) {
        const struct ast_role_spec *spec = ast_to(role_spec, stmt->grantees->items[i]);
        if (spec->kind != AST_ROLE_PUBLIC &&
            (ddl_role(d, spec, &g->grantees[i], err) || ddl_use_role(d, g->grantees[i], err)))
            return err->code;
    }
    return read_privileges(g, err);
}

/* ---- changing one ACL ---- */

/* Returns whether the GRANT described by `item` is circular, which means that the grantor got its
 * own grant option from the grantee. That is so if removing the grantee's grant options would also
 * remove the grantor's. As in PostgreSQL, a column's ACL is checked without the ACL of its table.
 */
static bool grants_back(struct ddl *d, const struct acl *acl, const struct acl_item *item,
                        uint32_t owner)
{
    struct acl without = {.n = acl->n,
                          .items = arena_memdup(d->arena, acl->items, acl->n * sizeof *acl->items)};
    struct role_set roles;
    struct err never; /* A cascading acl_remove does not fail. */
    for (uint32_t i = 0; i < acl->n; i++)
        if (acl->items[i].grantee == item->grantee && acl->items[i].grantable &&
            acl_remove(d->view, &without, &acl->items[i], owner, true, &never))
            return true;
    role_set_init(&roles, d->view, item->grantor, ROLE_INHERITED);
    uint32_t left = acl_gives(&without, &roles, owner) >> ACL_OPTION;
    role_set_done(&roles);
    return item->grantable & ~left;
}

/* Version 15 does not show MAINTAIN, so there the owner has it together with all other
 * privileges. */
static void follow_owner_privileges(struct acl *acl, uint32_t owner)
{
    uint32_t kept = 0;
    for (uint32_t i = 0; i < acl->n; i++) {
        struct acl_item item = acl->items[i];
        if (item.grantee == owner && item.grantor == owner) {
            item.privileges |= ACL_MAINTAIN;
            if (item.privileges != acl_all(ACL_OF_TABLE))
                item.privileges &= ~ACL_MAINTAIN;
            item.grantable &= item.privileges;
        }
        if (item.privileges)
            acl->items[kept++] = item;
    }
    acl->n = kept;
}

static int change_list(const struct grant *g, struct acl *acl, uint32_t privileges,
                       uint32_t grantor, uint32_t owner, struct err *err)
{
    const struct ast_grant_stmt *stmt = g->stmt;
    for (uint32_t i = 0; i < g->n_grantees; i++) {
        struct acl_item item = {g->grantees[i], grantor, privileges,
                                stmt->grant_option ? privileges : 0};
        if (!stmt->is_grant) {
            item.privileges = stmt->grant_option ? 0 : privileges;
            if (acl_remove(g->d->view, acl, &item, owner, stmt->behavior == AST_DROP_CASCADE, err))
                return err->code;
            continue;
        }
        if (stmt->grant_option && item.grantee == ROLE_PUBLIC)
            return err_set(err, ERR_INVALID_GRANT_OPERATION,
                           "grant options can only be granted to roles");
        if (item.grantable && grantor != owner && grants_back(g->d, acl, &item, owner))
            return err_set(err, ERR_INVALID_GRANT_OPERATION,
                           "grant options cannot be granted back to your own grantor");
        acl_add(acl, &item, g->d->arena);
    }
    for (uint32_t i = 0; g->d->view->pg_version < PG_18 && i < g->n_grantees; i++)
        if (g->grantees[i] == owner && !(privileges & ACL_MAINTAIN))
            follow_owner_privileges(acl, owner);
    return 0;
}

static uint32_t own_options(const struct acl *acl, uint32_t role)
{
    uint32_t options = 0;
    for (uint32_t i = 0; acl && i < acl->n; i++)
        options |= acl->items[i].grantee == role ? acl->items[i].grantable : 0;
    return options;
}

/* Returns the role that is recorded as the grantor. Among the roles whose privileges the current
 * user has, it is the one that can grant the most of *privileges. Reduces *privileges to what that
 * role can grant. */
static uint32_t choose_grantor(const struct ddl *d, const struct acl_subject *subject,
                               int32_t attnum, uint32_t *privileges)
{
    uint32_t best = d->s->role_oid, most = 0;
    struct role_set roles;
    if (d->s->who.is_superuser)
        return subject->owner;
    role_set_init(&roles, d->view, best, ROLE_INHERITED);
    for (uint32_t i = 0; i < role_set_count(&roles); i++) {
        uint32_t role = role_set_at(&roles, i);
        uint32_t options = role == subject->owner
                               ? ACL_ANY
                               : own_options(acl_stored(subject->lists, 0), role) |
                                     own_options(acl_stored(subject->lists, attnum), role);
        if (__builtin_popcount(options & *privileges) > __builtin_popcount(most)) {
            best = role;
            most = options & *privileges;
        }
    }
    role_set_done(&roles);
    *privileges = most;
    return best;
}

/* Grants or revokes the privileges `asked` on column `attnum`, or on the whole object if `attnum`
 * is 0. The new ACL is stored in `copy`. */
static int change_part(const struct grant *g, const struct acl_subject *subject, int32_t attnum,
                       uint32_t asked, struct cat_object *copy, struct err *err)
{
    struct ddl *d = g->d;
    uint32_t privileges = asked, grantor = choose_grantor(d, subject, attnum, &privileges);
    uint32_t has = acl_column_rights(d->view, grantor, subject, attnum);
    if (!privileges && !(has & acl_all(attnum ? ACL_OF_COLUMN : subject->kind)))
        return acl_refuse(d->view, grantor, subject, 0, err);
    bool grants = g->stmt->is_grant;
    if (!privileges || (privileges != asked && g->stmt->privileges))
        session_notice(d->s, "WARNING",
                       grants ? ERR_PRIVILEGE_NOT_GRANTED : ERR_PRIVILEGE_NOT_REVOKED,
                       "%s privileges %s for %s%s%s\"%s\"", privileges ? "not all" : "no",
                       grants ? "were granted" : "could be revoked", attnum ? "column \"" : "",
                       attnum ? cat_column_at(subject->relation, attnum)->name : "",
                       attnum ? "\" of relation " : "", subject->name);
    struct acl acl = acl_current(subject, attnum, d->arena);
    if (change_list(g, &acl, privileges, grantor, subject->owner, err) ||
        ddl_use_role(d, grantor, err))
        return err->code;
    acl_store(copy, attnum, acl.n || !attnum ? &acl : NULL);
    return 0;
}

/* ---- changing one object ---- */

static int change_columns(const struct grant *g, const struct acl_subject *table,
                          struct cat_object *copy, struct err *err)
{
    const struct cat_relation *r = table->relation;
    bool is_owner = role_acts_as(g->d->view, g->d->s->role_oid, table->owner);
    uint32_t *asked = arena_array(g->d->arena, uint32_t, r->n_columns + 1), privilege;
    for (uint32_t i = 0; i < ast_count(g->stmt->privileges); i++) {
        const struct ast_access_priv *named = ast_to(access_priv, g->stmt->privileges->items[i]);
        if (read_privilege(named, &privilege, err))
            return err->code;
        for (uint32_t k = 0; k < ast_count(named->columns); k++) {
            const char *name = ast_string_at(named->columns, k);
            const struct cat_column *c = cat_column_named(r, name);
            if (!c)
                return err_set(err, ERR_UNDEFINED_COLUMN,
                               "column \"%s\" of relation \"%s\" does not exist", name,
                               table->name);
            asked[c - r->columns] |= privilege;
        }
    }
    for (uint32_t i = 0; i < r->n_columns; i++) {
        int32_t attnum = r->columns[i].attnum;
        /* Revoking a privilege on a table also revokes it on the table's columns. */
        if (!g->stmt->is_grant && !r->columns[i].dropped &&
            (!is_owner || acl_stored(table->lists, attnum)))
            asked[i] |= g->privileges & acl_all(ACL_OF_COLUMN);
        if (asked[i] && change_part(g, table, attnum, asked[i], copy, err))
            return err->code;
    }
    return 0;
}

static int change_lists(const struct grant *g, const struct acl_subject *subject,
                        struct cat_object *copy, struct err *err)
{
    uint32_t privileges = g->privileges & acl_all(subject->kind);
    if (g->stmt->privileges && privileges != g->privileges) {
        if (subject->kind == ACL_OF_TABLE)
            return refuse_privilege(ACL_USAGE, "table", err);
        session_notice(g->d->s, "WARNING", ERR_INVALID_GRANT_OPERATION,
                       "sequence \"%s\" only supports USAGE, SELECT, and UPDATE privileges",
                       subject->name);
    }
    /* A table-level REVOKE in PostgreSQL also revokes from the system columns, and fails if the
     * user has no privilege on them. The same error is raised here. Only the relation's own ACL can
     * give such a privilege. Views have no system columns. */
    uint32_t of_columns = acl_all(ACL_OF_COLUMN);
    bool has_system_columns =
        subject->kind != ACL_OF_TYPE && subject->relation && subject->relation->kind != 'v';
    if (has_system_columns && !g->stmt->is_grant && (privileges & of_columns) &&
        !role_acts_as(g->d->view, g->d->s->role_oid, subject->owner) &&
        !(acl_rights(g->d->view, g->d->s->role_oid, subject) & of_columns))
        return acl_refuse(g->d->view, g->d->s->role_oid, subject, 0, err);
    int rc = privileges ? change_part(g, subject, 0, privileges, copy, err) : 0;
    return rc || subject->kind != ACL_OF_TABLE ? rc : change_columns(g, subject, copy, err);
}

static int change_subject(const struct grant *g, struct acl_subject *subject, struct err *err)
{
    struct ddl *d = g->d;
    const struct cat_object *old = subject->lists;
    char name[ACL_NAME_BYTES];
    acl_holder_name(subject, name);
    struct cat_object *copy =
        old ? cat_object_copy(old)
            : cat_object_create(CLASS_ACL_HOLDER, 0,
                                subject->kind == ACL_OF_PARAMETER ? 0 : d->s->db_oid, name);
    /* The catalog object that stores the ACL of a table's row type belongs to that table. */
    if (!old && subject->kind == ACL_OF_TYPE && subject->oid >= CATALOG_OID_FIRST)
        copy->parent_oid = user_type_object(subject->oid);
    if ((!old && ddl_oid(d, &copy->oid, err)) || change_lists(g, subject, copy, err)) {
        cat_object_unref(copy);
        return err->code;
    }
    return ddl_put(d, old, copy, err);
}

static int change_by_oid(const struct grant *g, uint32_t oid, struct err *err)
{
    enum acl_kind kind = g->kind == ACL_OF_SEQUENCE ? ACL_OF_TABLE : g->kind;
    struct acl_subject subject;
    if (acl_subject_find(g->d->view, kind, oid, &subject) && subject.lists &&
        ddl_own(g->d, subject.lists->oid, err))
        return err->code;
    if (!acl_subject_find(g->d->view, kind, oid, &subject))
        return ddl_again(g->d, "an object", err);
    return change_subject(g, &subject, err);
}

/* ---- finding objects by name ---- */

static int find_relation(const struct grant *g, const struct ast_range_var *rv, uint32_t *oid,
                         struct err *err)
{
    const struct catalog_view *v = g->d->view;
    const struct cat_object *obj = catalog_view_relation(v, rv->schema, rv->name);
    uint32_t at;
    if (!obj && catalog_view_index(v, rv->schema, rv->name, &at))
        return err_set(err, ERR_WRONG_OBJECT_TYPE, "\"%s\" is an index", rv->name);
    if (!obj && rv->schema && !catalog_view_namespace(v, rv->schema))
        return err_set(err, ERR_INVALID_SCHEMA_NAME, "schema \"%s\" does not exist", rv->schema);
    if (!obj)
        return err_set(err, ERR_UNDEFINED_TABLE, "relation \"%s\" does not exist", rv->name);
    if (obj->relation->kind == 'c')
        return err_set(err, ERR_WRONG_OBJECT_TYPE, "\"%s\" is a composite type", rv->name);
    if (g->kind == ACL_OF_SEQUENCE && !obj->relation->sequence)
        return err_set(err, ERR_WRONG_OBJECT_TYPE, "\"%s\" is not a sequence", rv->name);
    *oid = obj->oid;
    return 0;
}

static int find_type(const struct grant *g, const struct ast_node *name, uint32_t *oid,
                     struct err *err)
{
    struct ddl *d = g->d;
    struct ast_type_name type = {.node = *name, .names = ast_to(node_list, name)->items};
    int32_t typmod;
    type.node.tag = AST_type_name;
    if (session_need_schemas(d->s, &type.node, NULL, err) ||
        bind_declared_type(&d->po, &type, d->arena, oid, &typmod, err))
        return err->code;
    const struct cat_object *obj = catalog_type_object(d->view, *oid);
    if (obj ? cat_object_type(obj) != *oid : type_info(*oid)->name[0] == '_') {
        err_set(err, ERR_INVALID_GRANT_OPERATION, "cannot set privileges of array types");
        return err_hint(err, "Set the privileges of the element type instead.");
    }
    if (obj && obj->type && obj->type->kind == 'm' && d->view->pg_version >= PG_18) {
        err_set(err, ERR_INVALID_GRANT_OPERATION, "cannot set privileges of multirange types");
        return err_hint(err, "Set the privileges of the range type instead.");
    }
    if (g->stmt->kind == AST_OBJ_DOMAIN && !catalog_domain(d->view, *oid))
        return err_set(err, ERR_WRONG_OBJECT_TYPE, "\"%s\" is not a domain",
                       ast_string_at(type.names, ast_count(type.names) - 1));
    return 0;
}

static int find_function(const struct grant *g, const struct ast_node *name, uint32_t *oid,
                         struct err *err)
{
    const struct cat_object *obj;
    bool is_qualified = ast_count(ast_to(object_with_args, name)->name) > 1;
    uint32_t built_in = *oid = ddl_builtin_match(g->d, name, false);
    if (built_in && !is_qualified)
        return 0;
    int rc = ddl_look_up_object(g->d, g->stmt->kind, name, false, &obj, err);
    if (rc && g->stmt->kind == AST_OBJ_FUNCTION) { /* GRANT ON FUNCTION also accepts aggregates. */
        struct err ignored;
        rc = ddl_look_up_object(g->d, AST_OBJ_AGGREGATE, name, false, &obj, &ignored) ? rc : 0;
    }
    *oid = !rc                            ? obj->oid
           : built_in                     ? built_in
           : rc == ERR_UNDEFINED_FUNCTION ? ddl_builtin_match(g->d, name, true)
                                          : 0;
    return *oid ? 0 : rc;
}

/* Looks up an object that has no schema by name. Fails for an untrusted language. */
static int find_built_in(const struct grant *g, const char *name, uint32_t *oid, struct err *err)
{
    int rc = acl_built_in_named(g->d->view, g->kind, name, oid, err);
    if (!rc && *oid < LANGUAGE_SQL)
        rc = err_set(err, ERR_WRONG_OBJECT_TYPE, "language \"%s\" is not trusted", name);
    return rc;
}

static int find_schema(struct ddl *d, const char *name, uint32_t *oid, struct err *err)
{
    *oid = catalog_view_namespace(d->view, name);
    return *oid ? 0 : err_set(err, ERR_INVALID_SCHEMA_NAME, "schema \"%s\" does not exist", name);
}

static int find_subject(const struct grant *g, const struct ast_node *name, uint32_t *oid,
                        struct err *err)
{
    const struct cat_object *database;
    switch (g->kind) {
    case ACL_OF_TABLE:
    case ACL_OF_SEQUENCE:
        return find_relation(g, ast_to(range_var, name), oid, err);
    case ACL_OF_TYPE:
        return find_type(g, name, oid, err);
    case ACL_OF_FUNCTION:
        return find_function(g, name, oid, err);
    case ACL_OF_SCHEMA:
        return find_schema(g->d, ddl_text_of(name), oid, err);
    case ACL_OF_DATABASE:
        database = catalog_view_named(g->d->view, CLASS_DATABASE, 0, ddl_text_of(name));
        if (!database)
            return err_set(err, ERR_INVALID_CATALOG_NAME, "database \"%s\" does not exist",
                           ddl_text_of(name));
        *oid = database->oid;
        return 0;
    default:
        return find_built_in(g, ddl_text_of(name), oid, err);
    }
}

static bool is_meant(const struct grant *g, const struct cat_object *obj)
{
    enum ast_object_kind kind = g->stmt->kind;
    if (obj->relation)
        return obj->relation->kind != 'c' &&
               kind == (obj->relation->sequence ? AST_OBJ_SEQUENCE : AST_OBJ_TABLE);
    return obj->function && obj->function->kind != 'o' &&
           (kind == AST_OBJ_ROUTINE ||
            kind == (obj->function->kind == 'p' ? AST_OBJ_PROCEDURE : AST_OBJ_FUNCTION));
}

static int change_in_schema(const struct grant *g, const char *name, struct err *err)
{
    const struct cat_object *obj;
    uint32_t schema;
    if (find_schema(g->d, name, &schema, err) ||
        session_need(g->d->s, ACL_OF_SCHEMA, schema, ACL_USAGE, err))
        return err->code;
    if (schema < CATALOG_OID_FIRST && schema != OID_PUBLIC)
        return session_unsupported(err, "GRANT on all objects of a system schema");
    struct ddl *d = g->d;
    struct ddl_oids owned = {0};
    for (uint64_t at = 0; (obj = catalog_view_next_dependant(d->view, schema, &at));)
        if (obj->namespace_oid == schema && is_meant(g, obj) &&
            role_acts_as(d->view, d->s->role_oid, obj->owner))
            ddl_oids_add(&owned, obj->oid, d->arena);
    enum kv_buffering outer = kv_buffer_changes(d->txn, KV_BUFFERS_CHANGES);
    int rc = ddl_batch_own(d, owned.items, owned.count, err);
    for (uint64_t at = 0; !rc && (obj = catalog_view_next_dependant(d->view, schema, &at));)
        if (obj->namespace_oid == schema && is_meant(g, obj))
            rc = change_by_oid(g, obj->oid, err);
    return ddl_batch_end_changes(d, outer, rc, err);
}

static int change_parameter(const struct grant *g, const char *name, struct err *err)
{
    struct acl_subject subject;
    struct buf value = {0};
    bool is_known = strchr(name, '.') || tenant_setting_find(name) ||
                    setting_value(g->d->s, name, &value, NULL);
    buf_done(&value);
    if (!is_known || strlen(name) + 2 > ACL_NAME_BYTES)
        return err_set(err, ERR_INVALID_NAME, "invalid parameter name \"%s\"", name);
    acl_subject_parameter(g->d->view, name, &subject);
    return change_subject(g, &subject, err);
}

int ddl_grant(struct ddl *d, const struct ast_grant_stmt *stmt, struct err *err)
{
    struct grant g;
    int rc = read_statement(d, stmt, &g, err);
    for (uint32_t i = 0, oid = 0; !rc && i < ast_count(stmt->objects); i++) {
        const struct ast_node *name = stmt->objects->items[i];
        if (stmt->target == AST_GRANT_ALL_IN_SCHEMA)
            rc = change_in_schema(&g, ddl_text_of(name), err);
        else if (g.kind == ACL_OF_PARAMETER)
            rc = change_parameter(&g, ddl_text_of(name), err);
        else if (find_subject(&g, name, &oid, err) || change_by_oid(&g, oid, err))
            rc = err->code;
    }
    return rc;
}

int ddl_grant_on(struct ddl *d, const struct ast_grant_stmt *stmt, struct acl_subject *subject,
                 struct err *err)
{
    struct grant g;
    return read_statement(d, stmt, &g, err) ? err->code : change_subject(&g, subject, err);
}

/* ---- default privileges ---- */

/* Returns the default ACL that applies without any ALTER DEFAULT PRIVILEGES. It is empty for a
 * schema, because per-schema defaults are added to the global ones. Global defaults replace the
 * built-in ACL and so start from it. */
static struct acl plain_defaults(struct ddl *d, enum acl_kind kind, uint32_t role, uint32_t schema)
{
    return schema ? (struct acl){0} : acl_default(kind, role, d->arena);
}

/* Stores `acl` in `take_new`, the catalog object for one ALTER DEFAULT PRIVILEGES entry. If `acl`
 * equals the defaults that apply without such an entry (plain_defaults), nothing is stored and any
 * old entry is dropped. */
static int put_defaults(struct ddl *d, const struct cat_object *old, struct cat_object *take_new,
                        struct acl *acl, struct err *err)
{
    struct acl plain = plain_defaults(d, (enum acl_kind)take_new->name[0], take_new->owner,
                                      take_new->namespace_oid);
    acl_sort(acl);
    acl_store(take_new, 0, acl);
    int rc = old || acl_equal(acl, &plain) ? 0 : ddl_oid(d, &take_new->oid, err);
    if (!rc && !acl_equal(acl, &plain))
        return ddl_put(d, old, take_new, err);
    cat_object_unref(take_new);
    return rc || !old ? rc : ddl_put(d, old, NULL, err);
}

static int change_defaults(const struct grant *g, uint32_t role, uint32_t schema, struct err *err)
{
    struct ddl *d = g->d;
    char name[ACL_NAME_BYTES];
    if (schema && (g->kind == ACL_OF_SCHEMA || g->kind == ACL_OF_LARGE_OBJECT))
        return err_set(err, ERR_INVALID_GRANT_OPERATION,
                       "cannot use IN SCHEMA clause when using GRANT/REVOKE ON %sS",
                       ast_object_kind_name(g->stmt->kind));
    if (schema && ddl_lock_object(d, schema, KV_ACCESS_SHARE, err))
        return err->code;
    acl_default_name(role, g->kind, name);
    const struct cat_object *old = catalog_view_named(d->view, CLASS_DEFAULT_ACL, schema, name);
    struct acl acl = old ? acl_current(&(struct acl_subject){.lists = old}, 0, d->arena)
                         : plain_defaults(d, g->kind, role, schema);
    if (change_list(g, &acl, g->privileges, role, role, err))
        return err->code;
    struct cat_object *new =
        cat_object_create(CLASS_DEFAULT_ACL, old ? old->oid : 0, d->s->db_oid, name);
    new->owner = role;
    new->namespace_oid = new->parent_oid = schema;
    return put_defaults(d, old, new, &acl, err);
}

int ddl_alter_default_privileges(struct ddl *d,
                                 const struct ast_alter_default_privileges_stmt *stmt,
                                 struct err *err)
{
    const struct ast_list *roles = NULL, *schemas = NULL;
    struct grant g;
    for (uint32_t i = 0; i < ast_count(stmt->options); i++) {
        const struct ast_def_elem *e = ast_to(def_elem, stmt->options->items[i]);
        const struct ast_list **list = strcmp(e->name, "roles") == 0 ? &roles : &schemas;
        if (*list)
            return err_set(err, ERR_SYNTAX_ERROR, "conflicting or redundant options");
        *list = ast_to(node_list, e->arg)->items;
    }
    if (read_statement(d, stmt->action, &g, err))
        return err->code;
    for (uint32_t i = 0; !i || i < ast_count(roles); i++) {
        uint32_t role = d->s->role_oid, schema = 0;
        if ((roles && ddl_role(d, ast_to(role_spec, roles->items[i]), &role, err)) ||
            session_require(d->s,
                            role_may_become(d->view, d->s->role_oid, role) ||
                                role_acts_as(d->view, d->s->role_oid, role),
                            err, "must be member of role \"%s\"", role_name(d->view, role)))
            return err->code;
        for (uint32_t k = 0; !k || k < ast_count(schemas); k++)
            if ((schemas && find_schema(d, ast_string_at(schemas, k), &schema, err)) ||
                change_defaults(&g, role, schema, err))
                return err->code;
    }
    return 0;
}

/* ---- for DROP OWNED ---- */

int ddl_revoke_all(struct ddl *d, const struct cat_object *obj, uint32_t role, struct err *err)
{
    struct acl_subject subject;
    if (!d->s->who.is_superuser && acl_subject_of(d->view, obj, &subject)) {
        struct ast_grant_stmt all = {.behavior = AST_DROP_CASCADE};
        return change_subject(
            &(struct grant){d, &all, subject.kind, acl_all(subject.kind), 1, &role}, &subject, err);
    }
    struct cat_object *copy = cat_object_copy(obj);
    uint32_t owner = obj->owner ? obj->owner : OID_ROLE_CAIRN;
    for (const struct acl *old = obj->acls; old < obj->acls + obj->n_acls; old++) {
        struct acl acl = acl_current(&(struct acl_subject){.lists = obj}, old->attnum, d->arena);
        for (const struct acl_item *item = old->items; item < old->items + old->n; item++) {
            bool goes = item->grantee == role || item->grantor == role;
            if (goes && acl_remove(d->view, &acl, item, owner, true, err)) {
                cat_object_unref(copy);
                return err->code;
            }
        }
        if (obj->class_oid == CLASS_DEFAULT_ACL)
            return put_defaults(d, obj, copy, &acl, err);
        acl_store(copy, acl.attnum, acl.n || !acl.attnum ? &acl : NULL);
    }
    return ddl_put(d, obj, copy, err);
}
