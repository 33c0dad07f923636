/* ddl_extension.c: CREATE and ALTER EXTENSION, and the lookup of extensions for generic commands
 * such as DROP. */
#include <string.h>

#include "planner/catalog/catalog_extension.h"
#include "server/sql/ddl/common/ddl_class.h"
#include "storage/kv_cluster_version.h"
#include "types/func/builtin_version.h"

static int find_extension(struct ddl *d, enum ast_object_kind kind, const struct ast_node *node,
                          bool missing_ok, const struct cat_object **out, struct err *err)
{
    const char *schema, *name = ddl_last_name(node, &schema);
    const struct extension *x = extension_named(name);
    *out = x ? catalog_extension(d->view, x->number) : NULL;
    if (*out)
        return 0;
    if (strcmp(name, "plpgsql") == 0)
        return session_unsupported(err, "changing the extension plpgsql");
    if (!missing_ok)
        return err_set(err, ERR_UNDEFINED_OBJECT, "extension \"%s\" does not exist", name);
    session_notice(d->s, "NOTICE", ERR_OK, "extension \"%s\" does not exist, skipping", name);
    return 0;
}

const struct ddl_class ddl_class_extension = {.find = find_extension};

/* Reads the SCHEMA and VERSION options. CASCADE has no effect, because no extension depends on
 * another. */
static int read_options(const struct ast_create_extension_stmt *stmt, const struct extension *x,
                        const char **schema, struct err *err)
{
    for (uint32_t i = 0; i < ast_count(stmt->options); i++) {
        const struct ast_def_elem *e = ast_to(def_elem, stmt->options->items[i]);
        const char *unused, *value = e->arg ? ddl_last_name(e->arg, &unused) : "";
        if (strcmp(e->name, "schema") == 0)
            *schema = value;
        if (strcmp(e->name, "version") == 0 && strcmp(value, x->version) != 0)
            return err_set(
                err, ERR_FEATURE_NOT_SUPPORTED,
                "version \"%s\" of extension \"%s\" is not supported; the supported version is %s",
                value, x->name, x->version);
    }
    return 0;
}

static int report_existing(struct ddl *d, const struct ast_create_extension_stmt *stmt,
                           struct err *err)
{
    if (!stmt->if_not_exists)
        return err_set(err, ERR_DUPLICATE_OBJECT, "extension \"%s\" already exists", stmt->name);
    session_notice(d->s, "NOTICE", ERR_DUPLICATE_OBJECT,
                   "extension \"%s\" already exists, skipping", stmt->name);
    return 0;
}

int ddl_create_extension(struct ddl *d, const struct ast_create_extension_stmt *stmt,
                         struct err *err)
{
    const struct extension *x = extension_named(stmt->name);
    if (strcmp(stmt->name, "plpgsql") == 0 || (x && catalog_extension(d->view, x->number)))
        return report_existing(d, stmt, err);
    if (!x) {
        err_set(err, ERR_FEATURE_NOT_SUPPORTED, "extension \"%s\" is not available", stmt->name);
        return err_hint(err, "The view pg_available_extensions lists the supported extensions.");
    }
    uint32_t version = builtin_version(BUILTIN_EXTENSION, x->number);
    if (kv_level_known(d->task, d->s->node->kv, version, "create this extension", err))
        return err->code;
    /* Lock the database to serialize installations. The catalog's name check is per schema, so it
     * would let two sessions install the same extension into different schemas. */
    int rc = ddl_lock_object(d, d->view->db_oid, KV_SHARE_UPDATE_EXCLUSIVE, err);
    if (rc || catalog_extension(d->view, x->number))
        return rc ? rc : report_existing(d, stmt, err);
    const char *schema = NULL;
    uint32_t oid, namespace_oid = OID_PG_CATALOG;
    rc = read_options(stmt, x, &schema, err);
    if (!rc && !(schema && strcmp(schema, "pg_catalog") == 0))
        rc = ddl_namespace(d, schema, &namespace_oid, err);
    if (rc || (rc = ddl_oid(d, &oid, err)))
        return rc;
    struct cat_object *obj = cat_object_create(CLASS_EXTENSION, oid, d->view->db_oid, x->name);
    obj->namespace_oid = namespace_oid;
    obj->owner = d->s->role_oid;
    obj->comment = arena_strdup(obj->arena, x->comment);
    return ddl_put(d, NULL, obj, err);
}

/* Extensions are compiled in with one version each, so an installed one is always up to date. */
int ddl_alter_extension(struct ddl *d, const struct ast_alter_extension_stmt *stmt, struct err *err)
{
    const struct cat_object *obj;
    const struct extension *x = extension_named(stmt->name);
    const char *version = x ? x->version : "1.0";
    if (strcmp(stmt->name, "plpgsql") != 0 &&
        ddl_find_object(d, AST_OBJ_EXTENSION, ast_new_string(d->arena, stmt->name),
                        KV_SHARE_UPDATE_EXCLUSIVE, false, &obj, err))
        return err->code;
    if (stmt->version && strcmp(stmt->version, version) != 0)
        return err_set(err, ERR_INVALID_PARAMETER_VALUE,
                       "extension \"%s\" has no update path from version \"%s\" to version \"%s\"",
                       stmt->name, version, stmt->version);
    session_notice(d->s, "NOTICE", ERR_OK,
                   "version \"%s\" of extension \"%s\" is already installed", version, stmt->name);
    return 0;
}
