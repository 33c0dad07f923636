/* ddl_extension.c: CREATE EXTENSION, ALTER EXTENSION ... UPDATE, and the lookup of extensions for
 * generic commands such as DROP. */
#include <string.h>

#include "planner/catalog/catalog_temp.h"
#include "planner/catalog/catalog_type.h"
#include "planner/catalog/extension_bundled.h"
#include "planner/catalog/public_type.h"
#include "planner/catalog/routine.h"
#include "server/schema/common/ddl_builtin.h"
#include "server/schema/extension/extension_int.h"
#include "storage/kv_cluster_version.h"
#include "storage/tablet/store.h"
#include "types/func/builtin_version.h"
#include "types/func/func.h"
#include "types/type/array.h"

enum { CASCADE_DEPTH_MAX = 32 };

/* The options of a statement, or of an extension that CASCADE creates for it. */
struct request {
    const char *name, *schema, *version;
    bool if_not_exists, cascade;
    const struct request *outer; /* It requires this extension, or is NULL. */
};

static int create_extension(struct ddl *d, const struct request *r, struct err *err);

static int find_extension(struct ddl *d, enum ast_object_kind kind, const struct ast_node *node,
                          bool missing_ok, const struct cat_object **out, struct err *err)
{
    const char *schema, *name = ddl_last_name(node, &schema);
    *out = catalog_extension_named(d->view, name);
    if (*out)
        return 0;
    if (strcmp(name, "plpgsql") == 0)
        return session_unsupported(err, "changing the extension plpgsql");
    if (!missing_ok)
        return err_set(err, ERR_UNDEFINED_OBJECT, "extension \"%s\" does not exist", name);
    session_notice(d->s, "NOTICE", ERR_OK, "extension \"%s\" does not exist, skipping", name);
    return 0;
}

static int prepare_drop(struct ddl *d, const struct cat_object *obj, struct err *err)
{
    if (obj->oid != ddl_running_extension(d->s))
        return ddl_builtin_drop_holders(d, obj, err);
    return err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
                   "cannot drop extension \"%s\" because it is being modified", obj->name);
}

/* Returns the name of a type of `x` that a user's type or relation in the schema has, or NULL. */
static const char *find_taken_name(const struct ddl *d, const struct extension *x,
                                   uint32_t namespace_oid)
{
    for (uint32_t oid = x->number; oid <= x->last_oid; oid++) {
        const struct type_info *t = type_info(oid);
        if (!t || array_element_type(oid))
            continue;
        const struct cat_object *relation =
            catalog_view_named(d->view, CLASS_RELATION, namespace_oid, t->name);
        if (catalog_view_named(d->view, CLASS_TYPE, namespace_oid, t->name) ||
            (relation && cat_object_type(relation)))
            return t->name;
    }
    return NULL;
}

static int check_new_schema(struct ddl *d, const struct cat_object *obj, uint32_t namespace_oid,
                            const char *name, struct err *err)
{
    const struct extension *x = cat_extension_number(obj) ? extension_named(name) : NULL;
    const char *taken = x ? find_taken_name(d, x, namespace_oid) : NULL;
    if (taken)
        return err_set(err, ERR_DUPLICATE_OBJECT, "type \"%s\" already exists in schema \"%s\"",
                       taken, catalog_view_namespace_name(d->view, namespace_oid));
    return ddl_check_name_free(d, obj->class_oid, namespace_oid, name, err);
}

const struct ddl_class ddl_class_extension = {
    .find = find_extension, .check_name = check_new_schema, .before_drop = prepare_drop};

static bool is_created(const struct ddl *d, const char *name)
{
    return strcmp(name, "plpgsql") == 0 || catalog_extension_named(d->view, name);
}

static struct cat_object *make_extension(struct ddl *d, uint32_t oid, uint32_t namespace_oid,
                                         const char *name, const char *comment)
{
    struct cat_object *obj = cat_object_create(CLASS_EXTENSION, oid, d->view->db_oid, name);
    obj->namespace_oid = namespace_oid;
    obj->owner = d->s->role_oid;
    obj->comment = comment && *comment ? arena_strdup(obj->arena, comment) : NULL;
    return obj;
}

/* ---- the steps from version to version ---- */

static int require_extension(struct ddl *d, const struct request *r, const char *name,
                             struct err *err)
{
    uint32_t depth = 0;
    if (is_created(d, name))
        return 0;
    if (!r->cascade) {
        err_set(err, ERR_UNDEFINED_OBJECT, "required extension \"%s\" is not installed", name);
        return err_hint(err, "Create it first, or use CREATE EXTENSION ... CASCADE.");
    }
    for (const struct request *outer = r; outer; outer = outer->outer, depth++)
        if (strcmp(outer->name, name) == 0)
            return err_set(err, ERR_INVALID_RECURSION,
                           "cyclic dependency detected between extensions \"%s\" and \"%s\"", name,
                           r->name);
    if (depth >= CASCADE_DEPTH_MAX)
        return err_set(err, ERR_STATEMENT_TOO_COMPLEX,
                       "required extensions can be nested at most %d levels deep",
                       CASCADE_DEPTH_MAX);
    session_notice(d->s, "NOTICE", ERR_OK, "installing required extension \"%s\"", name);
    return create_extension(d, &(struct request){name, r->schema, .cascade = true, .outer = r},
                            err);
}

/* Stores the extension as it is in the script's version, and then runs the script. */
static int run_step(struct ddl *d, const struct request *r, struct extension_script *script,
                    struct err *err)
{
    struct extension_control *control = &script->control;
    if (extension_file_control(d->view, r->name, script->to, d->arena, control, err))
        return err->code;
    for (uint32_t i = 0; i < control->required.n; i++)
        if (require_extension(d, r, control->required.items[i], err))
            return err->code;
    if (!catalog_view_namespace_name(d->view, script->namespace_oid))
        return err_set(err, ERR_INVALID_SCHEMA_NAME, "the schema of extension \"%s\" was dropped",
                       r->name);
    if (!script->oid && ddl_oid(d, &script->oid, err))
        return err->code;
    const struct cat_object *old = catalog_view_object(d->view, script->oid);
    struct cat_object *obj =
        old ? cat_object_copy(old)
            : make_extension(d, script->oid, script->namespace_oid, r->name, control->comment);
    cat_set_attribute(obj, "version", script->to);
    cat_set_attribute(obj, "relocatable", control->is_relocatable ? "true" : NULL);
    obj->n_uses = 0;
    for (uint32_t i = 0; i < control->required.n; i++) {
        const struct cat_object *required =
            catalog_extension_named(d->view, control->required.items[i]);
        if (required)
            cat_uses_add(obj, required->oid);
    }
    return ddl_put(d, old, obj, err) ? (int)err->code : extension_script_run(d, script, err);
}

static int run_updates(struct ddl *d, const struct request *r, struct extension_script *script,
                       struct cat_texts path, struct err *err)
{
    for (uint32_t i = 1; i < path.n; i++) {
        script->from = path.items[i - 1];
        script->to = path.items[i];
        if (run_step(d, r, script, err))
            return err->code;
    }
    return 0;
}

static int refuse_update(const char *name, const char *from, const char *to, struct err *err)
{
    return err_set(err, ERR_INVALID_PARAMETER_VALUE,
                   "extension \"%s\" has no update path from version \"%s\" to version \"%s\"",
                   name, from, to);
}

/* Locks the extension's files, and finds the versions that lead to the requested one. `from` is the
 * current version, or NULL if the extension is being created. */
static int find_path(struct ddl *d, const struct request *r, const char *from,
                     struct cat_texts *path, struct err *err)
{
    struct extension_control control;
    if (extension_lock_files(d, r->name, KV_ACCESS_SHARE, err) ||
        extension_file_control(d->view, r->name, NULL, d->arena, &control, err))
        return err->code;
    const char *to = r->version ? r->version : control.default_version;
    if (!to)
        return err_set(err, ERR_INVALID_PARAMETER_VALUE, "version to install must be specified");
    if (extension_control_check_version(to, err))
        return err->code;
    *path = extension_file_path(extension_file_versions(d->view, r->name, d->arena), from, to,
                                d->arena);
    if (path->n || (from && strcmp(from, to) == 0))
        return 0;
    if (from)
        return refuse_update(r->name, from, to, err);
    return err_set(err, ERR_INVALID_PARAMETER_VALUE,
                   "extension \"%s\" has no installation script nor update path for version \"%s\"",
                   r->name, to);
}

/* ---- CREATE EXTENSION ---- */

/* Fails if a function of `x` would hide a user's function in the schema. */
static int check_functions_free(struct ddl *d, const struct extension *x, uint32_t namespace_oid,
                                struct err *err)
{
    for (uint32_t oid = x->number; oid <= x->last_oid; oid++) {
        const struct func_info *f = func_info(oid);
        const struct cat_object *own;
        if (!f || !routine_find(d->view, namespace_oid, f->name,
                                routine_signature(f->args, f->n_args, d->arena), &own))
            continue;
        err_set(err, ERR_DUPLICATE_FUNCTION,
                "function \"%s\" already exists with same argument types", f->name);
        return err_hint(err, "Rename that function, or create the extension in another schema.");
    }
    return 0;
}

static int create_built_in(struct ddl *d, const struct request *r, const struct extension *x,
                           struct err *err)
{
    uint32_t oid, namespace_oid = OID_PG_CATALOG;
    const char *version = extension_version_in(x, d->view->pg_version);
    if (r->version && strcmp(r->version, x->version) != 0 && strcmp(r->version, version) != 0)
        return err_set(
            err, ERR_FEATURE_NOT_SUPPORTED,
            "version \"%s\" of extension \"%s\" is not supported; the supported version is %s",
            r->version, x->name, version);
    if (!(r->schema && strcmp(r->schema, "pg_catalog") == 0) &&
        ddl_namespace(d, r->schema, &namespace_oid, err))
        return err->code;
    const char *taken = find_taken_name(d, x, namespace_oid);
    if (taken)
        return err_set(err, ERR_DUPLICATE_OBJECT, "type \"%s\" already exists", taken);
    if (check_functions_free(d, x, namespace_oid, err) || ddl_oid(d, &oid, err))
        return err->code;
    struct cat_object *obj = make_extension(d, oid, namespace_oid, x->name, x->comment);
    /* Version 15 keeps the low OIDs that the arrays of the first extensions have always had. */
    enum { FIRST_WITH_HIGH_ARRAYS = 13 };
    if (d->view->pg_version >= PG_18 ||
        builtin_version(BUILTIN_EXTENSION, x->number) >= FIRST_WITH_HIGH_ARRAYS)
        public_type_raise_arrays(obj);
    public_type_set_high(obj, true);
    if (ddl_put(d, NULL, obj, err))
        return err->code;
    struct extension_script script = {x->name, NULL, x->version, oid, namespace_oid};
    return extension_is_bundled(x->name) ? extension_script_run(d, &script, err) : 0;
}

static int create_schema(struct ddl *d, const char *name, struct err *err)
{
    uint32_t oid;
    if (strncmp(name, "pg_", 3) == 0)
        return err_set(err, ERR_RESERVED_NAME, "unacceptable schema name \"%s\"", name);
    if (session_need(d->s, ACL_OF_DATABASE, d->s->db_oid, ACL_CREATE, err) || ddl_oid(d, &oid, err))
        return err->code;
    struct cat_object *schema = cat_object_create(CLASS_NAMESPACE, oid, d->s->db_oid, name);
    schema->owner = d->s->role_oid;
    return ddl_put(d, NULL, schema, err);
}

/* Finds and locks the extension's schema. `fixed` is the one that its control file demands, or
 * NULL. The statements of the script check the privileges on the schema. */
static int find_schema(struct ddl *d, const struct request *r, const char *fixed, uint32_t *oid,
                       struct err *err)
{
    const char *name = fixed ? fixed : r->schema;
    if (name && (strcmp(name, "pg_temp") == 0 || temp_is_schema_name(name)))
        return session_unsupported(err, "an extension in a temporary schema");
    if (r->schema && !catalog_view_namespace(d->view, r->schema))
        return err_set(err, ERR_INVALID_SCHEMA_NAME, "schema \"%s\" does not exist", r->schema);
    if (fixed && r->schema && strcmp(fixed, r->schema) != 0 && !r->cascade)
        return err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                       "extension \"%s\" must be installed in schema \"%s\"", r->name, fixed);
    if (fixed && !catalog_view_namespace(d->view, fixed) && create_schema(d, fixed, err))
        return err->code;
    *oid = name ? catalog_view_namespace(d->view, name) : 0;
    for (uint32_t i = 0; !*oid && i < d->view->n_search_path; i++)
        if (d->view->search_path[i] != OID_PG_CATALOG &&
            d->view->search_path[i] != d->view->temp_oid)
            *oid = d->view->search_path[i];
    if (!*oid)
        return err_set(err, ERR_INVALID_SCHEMA_NAME, "no schema has been selected to create in");
    return ddl_lock_object(d, *oid, KV_ACCESS_SHARE, err);
}

/* Checks that the extension is available to the current user, before the database is locked. */
static int plan_creation(struct ddl *d, const struct request *r, struct extension_script *script,
                         struct cat_texts *path, struct err *err)
{
    const struct extension *x =
        extension_is_built_in(d->view, r->name) ? extension_named(r->name) : NULL;
    if (ddl_running_extension(d->s))
        return session_unsupported(err, "nested CREATE EXTENSION");
    if (x)
        return kv_level_known(d->task, d->s->node->kv,
                              builtin_version(BUILTIN_EXTENSION, x->number),
                              "create this extension", err);
    if (extension_is_bundled(r->name) && !extension_file_is_installed(d->view, r->name) &&
        kv_level_known(d->task, d->s->node->kv, extension_bundled_version(r->name),
                       "create this extension", err))
        return err->code;
    if (find_path(d, r, NULL, path, err) || !path->n)
        return err->code;
    script->to = path->items[0];
    if (extension_file_control(d->view, r->name, script->to, d->arena, &script->control, err))
        return err->code;
    return extension_script_check_user(d, script, err);
}

static int create_extension(struct ddl *d, const struct request *r, struct err *err)
{
    struct extension_script script = {r->name};
    struct cat_texts path = {0};
    if (!extension_file_find(d->view, r->name, ".control") &&
        session_need(d->s, ACL_OF_DATABASE, d->s->db_oid, ACL_CREATE, err))
        return err->code;
    /* Lock the database to serialize installations. The catalog's name check is per schema, so it
     * would let two sessions install the same extension into different schemas. */
    if (!is_created(d, r->name) &&
        (plan_creation(d, r, &script, &path, err) ||
         ddl_lock_object(d, d->view->db_oid, KV_SHARE_UPDATE_EXCLUSIVE, err)))
        return err->code;
    if (is_created(d, r->name)) {
        if (!r->if_not_exists)
            return err_set(err, ERR_DUPLICATE_OBJECT, "extension \"%s\" already exists", r->name);
        session_notice(d->s, "NOTICE", ERR_DUPLICATE_OBJECT,
                       "extension \"%s\" already exists, skipping", r->name);
        return 0;
    }
    if (extension_is_built_in(d->view, r->name))
        return create_built_in(d, r, extension_named(r->name), err);
    if (find_schema(d, r, script.control.schema, &script.namespace_oid, err) ||
        run_step(d, r, &script, err))
        return err->code;
    return run_updates(d, r, &script, path, err);
}

int ddl_create_extension(struct ddl *d, const struct ast_create_extension_stmt *stmt,
                         struct err *err)
{
    struct request r = {.name = stmt->name, .if_not_exists = stmt->if_not_exists};
    for (uint32_t i = 0; i < ast_count(stmt->options); i++) {
        const struct ast_def_elem *e = ast_to(def_elem, stmt->options->items[i]);
        if (strcmp(e->name, "schema") == 0)
            r.schema = ddl_text_of(e->arg);
        else if (strcmp(e->name, "version") == 0)
            r.version = ddl_text_of(e->arg);
        else
            r.cascade = true;
    }
    return create_extension(d, &r, err);
}

/* ---- ALTER EXTENSION ---- */

static int report_current(struct ddl *d, const char *name, const char *version)
{
    session_notice(d->s, "NOTICE", ERR_OK,
                   "version \"%s\" of extension \"%s\" is already installed", version, name);
    return 0;
}

/* Returns whether the extension lacks the type `name` and can create it. Warns if another object
 * has the name. */
static bool may_add_type(struct ddl *d, const struct cat_object *extension, const char *name)
{
    uint32_t schema = extension->namespace_oid;
    const struct cat_object *holder = catalog_view_named(d->view, CLASS_RELATION, schema, name);
    if (!holder)
        holder = catalog_view_named(d->view, CLASS_TYPE, schema, name);
    const struct cat_object *owner = holder ? extension_of_member(d->view, holder->oid) : NULL;
    if (holder && (!owner || owner->oid != extension->oid))
        session_notice(d->s, "WARNING", ERR_DUPLICATE_OBJECT,
                       "type \"%s\" was not added to extension \"%s\" because its name is in use",
                       name, extension->name);
    return !holder;
}

/* Returns the lines of a built-in extension's script that create the types which the extension
 * lacks, or NULL if there are none. An earlier release had fewer types in the same version. */
static const char *find_missing_types(struct ddl *d, const struct cat_object *extension)
{
    static const char prefix[] = "\nCREATE TYPE ";
    const struct cat_object *file = extension_bundled_next(extension->name, &(uint64_t){0});
    if (!file || !cat_extension_number(extension) ||
        !extension_is_built_in(d->view, extension->name))
        return NULL;

    const char *lines = "";
    for (const char *at = extension_bundled_text(file); (at = strstr(at, prefix));) {
        const char *line = at + 1, *name = at + strlen(prefix);
        at = line + strcspn(line, "\n");
        if (may_add_type(d, extension, arena_strndup(d->arena, name, strcspn(name, " "))))
            lines = arena_printf(d->arena, "%s%.*s\n", lines, (int)(at - line), line);
    }
    return *lines ? lines : NULL;
}

/* A built-in extension has only one version, so an update only adds missing types. `obj` is NULL
 * for plpgsql. */
static int update_built_in(struct ddl *d, const struct ast_alter_extension_stmt *stmt,
                           const struct cat_object *obj, struct err *err)
{
    const struct extension *x = extension_named(stmt->name);
    const char *version = x ? extension_version_in(x, d->view->pg_version) : "1.0";
    if (stmt->version && strcmp(stmt->version, version) != 0)
        return refuse_update(stmt->name, version, stmt->version, err);

    const char *missing = x && obj ? find_missing_types(d, obj) : NULL;
    if (!missing)
        return report_current(d, stmt->name, version);
    struct extension_script script = {
        x->name, NULL, x->version, obj->oid, obj->namespace_oid, .excerpt = missing};
    return extension_script_run(d, &script, err);
}

int ddl_alter_extension(struct ddl *d, const struct ast_alter_extension_stmt *stmt, struct err *err)
{
    const struct cat_object *obj = NULL;
    if (stmt->object)
        return extension_contents_alter(d, stmt, err);
    if (ddl_running_extension(d->s))
        return session_unsupported(err, "nested ALTER EXTENSION");
    if (strcmp(stmt->name, "plpgsql") != 0 &&
        ddl_find_object(d, AST_OBJ_EXTENSION, ast_new_string(d->arena, stmt->name),
                        KV_SHARE_UPDATE_EXCLUSIVE, false, &obj, err))
        return err->code;
    const char *version = obj ? extension_script_version(obj) : NULL;
    if (!version)
        return update_built_in(d, stmt, obj, err);
    struct request r = {.name = stmt->name, .version = stmt->version};
    struct extension_script script = {r.name, .oid = obj->oid, .namespace_oid = obj->namespace_oid};
    struct cat_texts path = {0};
    if (find_path(d, &r, version, &path, err))
        return err->code;
    return path.n > 1 ? run_updates(d, &r, &script, path, err) : report_current(d, r.name, version);
}
