/* ddl_access.c: permission checks, default privileges and audit records for DDL statements. */
#include "server/schema/common/ddl_access.h"

#include <string.h>

#include "parser/statement_kind.h"
#include "planner/bind/bind_access.h"
#include "planner/catalog/catalog_cast.h"
#include "planner/catalog/catalog_temp.h"
#include "planner/catalog/catalog_type.h"
#include "planner/catalog/extension_bundled.h"
#include "planner/catalog/extension_member.h"
#include "planner/catalog/object_class.h"
#include "planner/catalog/routine.h"
#include "server/monitor/history/schema_event.h"
#include "server/schema/common/ddl.h"
#include "server/session/audit.h"
#include "storage/kv_cluster_version.h"
#include "types/stored/stored_text.h"

/* ---- checks on named objects ---- */

bool ddl_may_create_roles(const struct ddl *d)
{
    return d->s->who.is_superuser || role_attributes(d->view, d->s->role_oid)->create_role;
}

bool ddl_setting_selects_18(const struct cat_setting *setting)
{
    return strcmp(setting->name, PG_VERSION_STORED_SETTING) == 0 &&
           strcmp(setting->value, "18") == 0;
}

bool ddl_is_set_to_18(const struct cat_object *obj, uint32_t db_oid)
{
    for (uint32_t i = 0; obj && i < obj->n_settings; i++) {
        const struct cat_setting *s = &obj->settings[i];
        if ((!s->db_oid || s->db_oid == db_oid) && ddl_setting_selects_18(s))
            return true;
    }
    return false;
}

bool ddl_tracks_grantors(const struct ddl *d)
{
    const uint32_t holders[] = {d->s->db_oid, d->s->role_oid, d->s->who.login_role_oid};
    for (size_t i = 0; i < sizeof holders / sizeof *holders; i++)
        if (ddl_is_set_to_18(catalog_view_object(d->view, holders[i]), d->s->db_oid))
            return true;
    return d->view->pg_version >= PG_18 || d->s->node->defaults->env.pg_version >= PG_18;
}

bool ddl_has_implied_admin(const struct ddl *d, uint32_t role)
{
    return role_is_unconfined(role_attributes(d->view, d->s->role_oid)) &&
           !ddl_tracks_grantors(d) && role_is_ordinary(d->view, role);
}

bool ddl_may_maintain(const struct ddl *d, const struct cat_object *table)
{
    return (d->view->pg_version < PG_18 && role_acts_as(d->view, d->s->role_oid, table->owner)) ||
           acl_allows(d->view, d->s->role_oid, ACL_OF_TABLE, table->oid, ACL_MAINTAIN);
}

int ddl_need_role(struct ddl *d, const struct cat_object *role, bool own_too, struct err *err)
{
    if (role->role->superuser)
        return session_require(d->s, d->s->who.is_superuser, err,
                               "must be superuser to alter superusers");
    bool is_admin =
        role_is_admin(d->view, d->s->role_oid, role->oid) || ddl_has_implied_admin(d, role->oid);
    if ((is_admin && ddl_may_create_roles(d)) || (own_too && role->oid == d->s->role_oid))
        return 0;

    err_set(err, ERR_INSUFFICIENT_PRIVILEGE, "permission denied to alter role");
    return err_detail(err,
                      "Only roles with the CREATEROLE attribute and the ADMIN option on role "
                      "\"%s\" may alter this role.",
                      role->name);
}

int ddl_check_role_name(const char *name, struct err *err)
{
    if (strncmp(name, "pg_", 3) != 0)
        return 0;
    err_set(err, ERR_RESERVED_NAME, "role name \"%s\" is reserved", name);
    return err_detail(err, "Role names starting with \"pg_\" are reserved.");
}

int ddl_check_role_rename(struct ddl *d, const struct cat_object *role, const char *name,
                          struct err *err)
{
    if (role->oid == d->s->session_role_oid || role->oid == d->s->role_oid)
        return err_set(err, ERR_FEATURE_NOT_SUPPORTED, "%s user cannot be renamed",
                       role->oid == d->s->session_role_oid ? "session" : "current");
    return ddl_check_role_name(role->name, err) || ddl_check_role_name(name, err) ? err->code : 0;
}

static bool owns_type(struct ddl *d, uint32_t type)
{
    const struct cat_object *obj = catalog_type_object(d->view, type);
    return d->s->who.is_superuser || (obj && role_acts_as(d->view, d->s->role_oid, obj->owner));
}

int ddl_need_cast(struct ddl *d, uint32_t from, uint32_t to, struct err *err)
{
    struct buf names = {0};
    (void)catalog_type_format(d->view, from, -1, &names);
    buf_put_text(&names, " or type ");
    (void)catalog_type_format(d->view, to, -1, &names);
    int rc = session_require(d->s, owns_type(d, from) || owns_type(d, to), err,
                             "must be owner of type %s", buf_text(&names));
    buf_done(&names);
    return rc;
}

static int need_owner(struct ddl *d, const struct cat_object *obj, struct err *err)
{
    struct acl_subject subject;
    if (obj->role)
        return ddl_need_role(d, obj, false, err);
    if (obj->class_oid == CLASS_CAST)
        return ddl_need_cast(d, cat_cast_info(obj).from, cat_cast_info(obj).to, err);
    /* A trigger, rule or policy is owned by the owner of its table. */
    if (obj->class_oid != CLASS_RELATION && obj->parent_oid &&
        obj->parent_oid == obj->namespace_oid)
        obj = catalog_view_object(d->view, obj->parent_oid);
    if (!obj || role_acts_as(d->view, d->s->role_oid, obj->owner))
        return 0;
    const char *noun = acl_subject_of(d->view, obj, &subject)
                           ? subject.noun
                           : object_class_find(obj->class_oid)->noun;
    return session_require(d->s, false, err, "must be owner of %s %s", noun, obj->name);
}

/* A bundled extension lets users delete their rows from a table that the server itself writes. That
 * privilege must not allow a LOCK that stops the server's writes. */
static uint32_t narrow_needs(const struct ddl *d, uint32_t table_oid, uint32_t needs)
{
    bool is_strong_lock = (needs & ACL_DELETE) && (needs & ACL_TRUNCATE) && !(needs & ACL_INSERT);
    const struct cat_object *extension =
        is_strong_lock ? extension_of_member(d->view, table_oid) : NULL;
    bool is_protected = extension && extension_is_bundled(extension->name);
    return is_protected ? needs & ~(uint32_t)ACL_DELETE : needs;
}

int ddl_need(struct ddl *d, const struct cat_object *obj, uint32_t needs, struct err *err)
{
    if (d->s->who.is_superuser || needs == DDL_NEEDS_NOTHING)
        return 0;
    if (needs == ACL_MAINTAIN && d->view->pg_version < PG_18)
        return ddl_may_maintain(d, obj) ? 0 : need_owner(d, obj, err);
    if (needs != DDL_NEEDS_OWNER)
        return session_need(d->s, ACL_OF_TABLE, obj->oid, narrow_needs(d, obj->oid, needs), err);
    /* The owner of a schema may drop any object in it. */
    const struct cat_object *schema =
        d->drops ? catalog_view_object(d->view, obj->namespace_oid) : NULL;
    if (schema && schema->class_oid == CLASS_NAMESPACE &&
        role_acts_as(d->view, d->s->role_oid, schema->owner))
        return 0;
    return need_owner(d, obj, err);
}

int ddl_need_columns(struct ddl *d, const struct cat_object *table, const int32_t *attnums,
                     uint32_t n, uint32_t privilege, struct err *err)
{
    struct acl_subject subject;
    bool allowed = acl_subject_of(d->view, table, &subject);
    for (uint32_t i = 0; i < n && allowed; i++)
        allowed = acl_column_rights(d->view, d->s->role_oid, &subject, attnums[i]) & privilege;
    return allowed ? 0 : ddl_need(d, table, privilege, err);
}

static uint32_t find_needs(const struct ddl *d, const struct ast_node *stmt)
{
    enum { ANY_MODE = ACL_UPDATE | ACL_DELETE | ACL_TRUNCATE | ACL_MAINTAIN };
    if (ast_is(reindex_stmt, stmt))
        return ACL_MAINTAIN;
    if (!ast_is(lock_stmt, stmt))
        return ast_is(truncate_stmt, stmt) ? ACL_TRUNCATE : DDL_NEEDS_NOTHING;
    int mode = (int)ast_to(lock_stmt, stmt)->mode;
    if (d->view->pg_version >= PG_18)
        return ANY_MODE | (mode <= KV_ROW_EXCLUSIVE ? ACL_INSERT : 0) |
               (mode == KV_ACCESS_SHARE ? ACL_SELECT : 0);
    return mode == KV_ACCESS_SHARE    ? ACL_SELECT | ACL_MAINTAIN
           : mode == KV_ROW_EXCLUSIVE ? ACL_INSERT | ANY_MODE
                                      : ANY_MODE;
}

uint32_t ddl_needs_of(const struct ddl *d, const struct ast_range_var *rv)
{
    return rv->node.end ? d->needs : DDL_NEEDS_NOTHING;
}

int ddl_need_locks_below(struct ddl *d, const struct cat_object *view, struct err *err)
{
    const struct cat_relation *r = view->relation;
    uint32_t role = bind_view_is_security_invoker(view) ? d->s->role_oid : view->owner;
    struct acl_subject below;
    for (uint32_t i = 0; d->needs && r->kind == 'v' && i < r->n_depends; i++) {
        /* Skip relations that are read only through an inner view. They are checked against the
         * owner of that view. */
        if (!stored_text_has(r->view_query, STORED_OBJECT, r->depends[i], 0))
            continue;
        uint32_t needs = narrow_needs(d, r->depends[i], d->needs);
        if (!acl_subject_find(d->view, ACL_OF_TABLE, r->depends[i], &below) || below.is_built_in ||
            below.kind != ACL_OF_TABLE || (acl_rights(d->view, role, &below) & needs))
            continue;
        return acl_refuse(d->view, role, &below, needs, err);
    }
    return 0;
}

int ddl_act_as_owner(struct ddl *d, const struct cat_object *table, struct err *err)
{
    if (table->owner == d->s->role_oid && !d->s->who.acting_oid)
        return 0;
    session_act_as(d->s, table->owner);
    return session_view_refresh(d->task, d->s, err);
}

/* ---- checks on statements ---- */

int ddl_need_member(struct ddl *d, uint32_t role, struct err *err)
{
    const char *name = role_name(d->view, role);
    return session_require(d->s, role_may_become(d->view, d->s->role_oid, role), err,
                           "must be member of role \"%s\"", name ? name : "");
}

int ddl_need_create_db(struct ddl *d, const char *what, struct err *err)
{
    bool may = d->s->who.is_superuser || role_attributes(d->view, d->s->role_oid)->create_db;
    return session_require(d->s, may, err, "permission denied to %s database", what);
}

/* Returns the name of the relation that `stmt` creates, or NULL. That name is exempt from the USAGE
 * check, because creating an object in a schema requires CREATE instead. */
static const struct ast_range_var *find_created(const struct ast_node *stmt)
{
    switch (ast_tag_of(stmt)) {
    case AST_create_stmt:
        return ast_to(create_stmt, stmt)->relation;
    case AST_view_stmt:
        return ast_to(view_stmt, stmt)->relation;
    case AST_create_seq_stmt:
        return ast_to(create_seq_stmt, stmt)->relation;
    case AST_create_table_as:
        return ast_to(create_table_as, stmt)->into->relation;
    default:
        return NULL;
    }
}

/* Requires USAGE on the schema in the qualified name `names`, if it has one. `parts` is the number
 * of parts in such a name, counting the schema. */
static int need_schema_of(struct ddl *d, const struct ast_list *names, uint32_t parts,
                          struct err *err)
{
    uint32_t n = ast_count(names);
    if (n < parts || !ast_is(string, names->items[n - parts]))
        return 0;
    uint32_t schema = catalog_view_namespace(d->view, ast_string_at(names, n - parts));
    return session_need(d->s, ACL_OF_SCHEMA, schema, ACL_USAGE, err);
}

/* Requires USAGE on the schema of an object that is named by a list of strings, as in DROP and
 * COMMENT ON. */
static int need_listed_schema(struct ddl *d, enum ast_object_kind kind, const struct ast_node *name,
                              struct err *err)
{
    if (!ast_is(node_list, name))
        return 0;
    const struct ast_list *names = ast_to(node_list, name)->items;
    bool is_part = kind == AST_OBJ_COLUMN || kind == AST_OBJ_TABCONSTRAINT ||
                   kind == AST_OBJ_TRIGGER || kind == AST_OBJ_RULE || kind == AST_OBJ_POLICY;
    return need_schema_of(d, names, is_part ? 3 : 2, err);
}

static int check_rename(struct ddl *d, const struct ast_rename_stmt *stmt, struct err *err)
{
    if (stmt->kind == AST_OBJ_SCHEMA)
        return session_need(d->s, ACL_OF_DATABASE, d->s->db_oid, ACL_CREATE, err);
    if (stmt->kind == AST_OBJ_DATABASE)
        return ddl_need_create_db(d, "rename", err);
    return need_listed_schema(d, stmt->kind, stmt->object, err);
}

int ddl_access_begin(struct ddl *d, const struct ast_node *stmt, struct err *err)
{
    d->needs = find_needs(d, stmt);
    if (d->s->who.is_superuser)
        return 0;
    d->drops = ast_is(drop_stmt, stmt);
    int rc = session_need_schemas(d->s, stmt, find_created(stmt), err);
    switch (rc ? AST_TAG_COUNT : ast_tag_of(stmt)) {
    case AST_create_schema_stmt:
        return session_need(d->s, ACL_OF_DATABASE, d->s->db_oid, ACL_CREATE, err);
    case AST_create_database_stmt:
        return ddl_need_create_db(d, "create", err);
    case AST_rename_stmt:
        return check_rename(d, ast_to(rename_stmt, stmt), err);
    case AST_alter_owner_stmt:
        return need_listed_schema(d, ast_to(alter_owner_stmt, stmt)->kind,
                                  ast_to(alter_owner_stmt, stmt)->object, err);
    case AST_alter_schema_stmt:
        return need_listed_schema(d, ast_to(alter_schema_stmt, stmt)->kind,
                                  ast_to(alter_schema_stmt, stmt)->object, err);
    case AST_alter_domain_stmt:
        return need_schema_of(d, ast_to(alter_domain_stmt, stmt)->name, 2, err);
    case AST_alter_enum_stmt:
        return need_schema_of(d, ast_to(alter_enum_stmt, stmt)->name, 2, err);
    case AST_comment_stmt:
        return need_listed_schema(d, ast_to(comment_stmt, stmt)->kind,
                                  ast_to(comment_stmt, stmt)->object, err);
    case AST_drop_stmt: {
        const struct ast_drop_stmt *drop = ast_to(drop_stmt, stmt);
        for (uint32_t i = 0; !rc && i < ast_count(drop->objects); i++)
            rc = need_listed_schema(d, drop->kind, drop->objects->items[i], err);
        return rc;
    }
    default:
        return rc;
    }
}

void ddl_note_changed(struct ddl *d, uint32_t oid)
{
    enum { NOTED_BYTES_MAX = 256 };
    for (size_t at = 0; at < d->changed.len; at += sizeof oid)
        if (memcmp(d->changed.data + at, &oid, sizeof oid) == 0)
            return;
    if (d->changed.len < NOTED_BYTES_MAX)
        buf_put(&d->changed, &oid, sizeof oid);
}

static struct audit_statement describe(const struct ast_node *stmt, const char *text,
                                       const struct command_result *result, const struct buf *oids,
                                       const struct err *failure)
{
    bool has_text = text && stmt->start < stmt->end && stmt->end <= strlen(text);
    uint32_t traits = statement_traits(stmt);
    uint8_t class = (traits & STMT_CHANGES_ACCESS ? AUDIT_ROLE : AUDIT_DDL) |
                    (traits & STMT_AUDITED_AS_WRITE ? AUDIT_WRITE : 0);
    return (struct audit_statement){.class = traits & STMT_NOT_AUDITED ? 0 : class,
                                    .command = result->tag,
                                    .text = has_text ? text + stmt->start : "",
                                    .len = has_text ? stmt->end - stmt->start : 0,
                                    .objects = (const void *)oids->data,
                                    .n_objects = (uint32_t)(oids->len / sizeof(uint32_t)),
                                    .failure = failure};
}

void ddl_access_end(struct ddl *d, const struct ast_node *stmt, int rc, const struct err *err)
{
    struct command_result *result = d->result;
    struct audit_statement line = describe(stmt, d->text, result, &d->changed, rc ? err : NULL);
    session_act_as(d->s, d->acting);
    if (!line.class || rc == ERR_SERIALIZATION_FAILURE)
        return;
    if (!rc)
        schema_event_note(d->s, line.text, line.len, line.objects, line.n_objects);
    if (!rc && (result->job_id || result->build.step))
        buf_put(&result->audited, d->changed.data, d->changed.len);
    if (rc || !result->job_id)
        audit_statement(d->s, &line);
}

void ddl_access_end_later(struct session *s, const struct ast_node *stmt, const char *text,
                          const struct command_result *result, const struct err *failure)
{
    struct audit_statement line = describe(stmt, text, result, &result->audited, failure);
    line.job_id = result->job_id;
    line.is_detached = !failure && result->job_id && s->settings->s.detach_jobs;
    audit_statement(s, &line);
}

/* ---- checks on objects being stored ---- */

int ddl_use_role(struct ddl *d, uint32_t oid, struct err *err)
{
    if (oid < CATALOG_OID_FIRST)
        return 0;
    int rc = ddl_lock_object(d, oid, KV_ACCESS_SHARE, err);
    if (!rc && !catalog_view_object(d->view, oid))
        rc = err_set(err, ERR_UNDEFINED_OBJECT, "role %u was concurrently dropped", oid);
    return rc;
}

/* Gives the new object the ACL that results from ALTER DEFAULT PRIVILEGES for its owner, combining
 * the global defaults with those for its schema. */
static int give_defaults(struct ddl *d, struct cat_object *new, struct err *err)
{
    struct acl_subject subject;
    char name[ACL_NAME_BYTES];
    if (new->n_acls || !acl_subject_of(d->view, new, &subject))
        return 0;
    acl_default_name(new->owner, subject.kind, name);
    const struct acl *global =
        acl_stored(catalog_view_named(d->view, CLASS_DEFAULT_ACL, 0, name), 0);
    const struct acl *local =
        new->namespace_oid
            ? acl_stored(catalog_view_named(d->view, CLASS_DEFAULT_ACL, new->namespace_oid, name),
                         0)
            : NULL;
    struct acl plain = acl_default(subject.kind, new->owner, d->arena), acl = {0};
    const struct acl *parts[] = {global ? global : &plain, local};
    for (size_t k = 0; k < 2; k++)
        for (uint32_t i = 0; parts[k] && i < parts[k]->n; i++)
            acl_add(&acl, &parts[k]->items[i], d->arena);
    acl_sort(&acl);
    /* A schema named "public" always gets an explicit ACL. Without one, it would be mistaken for a
     * database's initial schema. */
    bool is_public = subject.kind == ACL_OF_SCHEMA && strcmp(new->name, "public") == 0;
    if (acl_equal(&acl, &plain) && !is_public)
        return 0;
    acl_store(new, 0, &acl);
    for (uint32_t i = 0; i < acl.n; i++)
        if (ddl_use_role(d, acl.items[i].grantee, err))
            return err->code;
    return 0;
}

static int need_column_types(struct ddl *d, const struct cat_relation *old,
                             const struct cat_relation *new, struct err *err)
{
    for (uint32_t i = 0; i < new->n_columns; i++) {
        const struct cat_column *c = &new->columns[i];
        const struct cat_column *was = old && i < old->n_columns ? &old->columns[i] : NULL;
        bool is_kept = c->dropped || (was && cat_column_declared(was) == cat_column_declared(c));
        if (!is_kept && session_need(d->s, ACL_OF_TYPE, cat_column_declared(c), ACL_USAGE, err))
            return err->code;
    }
    return 0;
}

static int need_for_function(struct ddl *d, const struct cat_function *old,
                             const struct cat_function *new, struct err *err)
{
    struct session *s = d->s;
    int rc = session_require(
        s, !new->leakproof || (old && old->leakproof && strcmp(old->source, new->source) == 0), err,
        "only superuser can define a leakproof function");
    for (uint32_t i = 0; !rc && i < new->n_settings; i++) {
        const char *name =
            arena_strndup(d->arena, new->settings[i], strcspn(new->settings[i], "="));
        bool is_kept =
            old && i < old->n_settings && strcmp(old->settings[i], new->settings[i]) == 0;
        rc = is_kept ? 0 : session_need_setting(s, name, err);
    }
    if (rc || (old && strcmp(old->source, new->source) == 0))
        return rc;
    for (uint32_t i = 0; !rc && i < new->n_params; i++)
        rc = session_need(s, ACL_OF_TYPE, new->params[i].type, ACL_USAGE, err);
    if (rc || session_need(s, ACL_OF_TYPE, new->result, ACL_USAGE, err) ||
        session_need(s, ACL_OF_FUNCTION, new->calls, ACL_EXECUTE, err) ||
        session_need(s, ACL_OF_FUNCTION, new->final, ACL_EXECUTE, err))
        return err->code;
    return new->calls ? 0 : session_need(s, ACL_OF_LANGUAGE, new->language, ACL_USAGE, err);
}

static int need_for_parts(struct ddl *d, const struct cat_object *old, const struct cat_object *new,
                          struct err *err)
{
    struct session *s = d->s;
    if (new->relation)
        return need_column_types(d, old ? old->relation : NULL, new->relation, err);
    if (new->function)
        return need_for_function(d, old ? old->function : NULL, new->function, err);
    if (new->trigger && (!old || old->trigger->function != new->trigger->function))
        return session_need(s, ACL_OF_FUNCTION, new->trigger->function, ACL_EXECUTE, err);
    if (old)
        return 0;
    if (new->type && new->type->kind == 'd')
        return session_need(s, ACL_OF_TYPE, cat_column_declared(&new->type->base), ACL_USAGE, err);
    bool may_name_owner =
        new->class_oid == CLASS_DATABASE ||
        (new->class_oid == CLASS_NAMESPACE && new->db_oid == s->db_oid && new->oid != s->temp.oid);
    return may_name_owner ? ddl_need_member(d, new->owner, err) : 0;
}

int ddl_access_check_object(struct ddl *d, const struct cat_object *old, struct cat_object *new,
                            struct err *err)
{
    if (d->restores_all)
        return 0;
    int rc = d->s->who.is_superuser ? 0 : need_for_parts(d, old, new, err);
    if (!rc && !d->s->who.is_superuser && old && old->relation && strcmp(old->name, new->name) != 0)
        rc = session_need(d->s, ACL_OF_SCHEMA, new->namespace_oid,
                          temp_is_own(d->view, old->oid) ? ACL_USAGE : ACL_CREATE, err);
    if (!rc && (!old || old->owner != new->owner))
        rc = ddl_use_role(d, new->owner, err);
    if (!rc && old && role_predefined(old->oid))
        rc = err_set(err, ERR_RESERVED_NAME, "role name \"%s\" is reserved", old->name);
    bool is_renamed = old && strcmp(old->name, new->name) != 0;
    if (!rc && is_renamed && new->class_oid == CLASS_NAMESPACE && !new->n_acls &&
        strcmp(new->name, "public") == 0) {
        struct acl plain = acl_default(ACL_OF_SCHEMA, new->owner, d->arena);
        acl_store(new, 0, &plain);
    }
    return rc || old ? rc : give_defaults(d, new, err);
}
