/* ddl_schema.c: CREATE SCHEMA. */
#include <string.h>

#include "server/schema/common/ddl_access.h"
#include "server/schema/common/ddl_class.h"
#include "server/schema/common/ddl_membership.h"
#include "server/schema/common/ddl_temp.h"

/* Returns the relation that the schema element `e` refers to, or NULL. Sets *pass to the pass in
 * which the element runs: sequences first, then tables, then views, then everything else. */
static struct ast_range_var *place_element(struct ast_node *e, int *pass)
{
    *pass = ast_is(create_seq_stmt, e) ? 0
            : ast_is(create_stmt, e)   ? 1
            : ast_is(view_stmt, e)     ? 2
                                       : 3;
    return ast_is(create_seq_stmt, e)       ? ast_to(create_seq_stmt, e)->relation
           : ast_is(create_stmt, e)         ? ast_to(create_stmt, e)->relation
           : ast_is(view_stmt, e)           ? ast_to(view_stmt, e)->relation
           : ast_is(index_stmt, e)          ? ast_to(index_stmt, e)->relation
           : ast_is(create_trigger_stmt, e) ? ast_to(create_trigger_stmt, e)->relation
                                            : NULL;
}

/* A callback for ast_walk. It qualifies an unqualified relation name with the new schema if that
 * schema has such a relation. */
static int find_in_new_schema(struct ast_node *node, void *ddl)
{
    const struct ddl *d = ddl;
    struct ast_range_var *rv = ast_to(range_var, node);
    if (ast_is(range_var, node) && !rv->schema && ddl_name_taken(d, d->new_schema, rv->name))
        rv->schema = catalog_view_namespace_name(d->view, d->new_schema);
    return 0;
}

static int run_elements(struct ddl *d, const struct ast_create_schema_stmt *stmt, const char *name,
                        ddl_command *run_element, struct err *err)
{
    enum { PASSES = 4 };
    int rc = 0;
    for (uint32_t i = 0, n = ast_count(stmt->elements); !rc && i < PASSES * n; i++) {
        int pass;
        struct ast_node *e = stmt->elements->items[i % n];
        struct ast_range_var *rv = place_element(e, &pass);
        if (rv && rv->schema && strcmp(rv->schema, name) != 0)
            rc = err_set(err, ERR_INVALID_SCHEMA_DEFINITION,
                         "CREATE specifies a schema (%s) different from the one being created (%s)",
                         rv->schema, name);
        if (rc || (uint32_t)pass != i / n)
            continue;
        if (rv)
            rv->schema = name;
        ast_walk(e, d->arena, find_in_new_schema, d);
        rc = run_element(d, e, err);
    }
    return rc;
}

int ddl_create_schema(struct ddl *d, const struct ast_create_schema_stmt *stmt,
                      ddl_command *run_element, struct err *err)
{
    uint32_t owner = d->s->role_oid, oid;
    int rc = stmt->owner ? ddl_role(d, stmt->owner, &owner, err) : 0;
    if (rc)
        return rc;
    const char *name = stmt->name;
    const struct cat_object *role = catalog_view_object(d->view, owner);
    if (!role)
        return err_set(err, ERR_UNDEFINED_OBJECT, "role with OID %u does not exist", owner);
    if (!name)
        name = role->name;
    if (strncmp(name, "pg_", 3) == 0) {
        err_set(err, ERR_RESERVED_NAME, "unacceptable schema name \"%s\"", name);
        return err_detail(err, "The prefix \"pg_\" is reserved for system schemas.");
    }
    if (catalog_view_namespace(d->view, name)) {
        if (!stmt->if_not_exists)
            return err_set(err, ERR_DUPLICATE_SCHEMA, "schema \"%s\" already exists", name);
        session_notice(d->s, "NOTICE", ERR_DUPLICATE_SCHEMA,
                       "schema \"%s\" already exists, skipping", name);
        return ddl_membership_check_reuse(d, catalog_view_named(d->view, CLASS_NAMESPACE, 0, name),
                                          err);
    }
    rc = ddl_oid(d, &oid, err);
    if (rc)
        return rc;
    struct cat_object *obj = cat_object_create(CLASS_NAMESPACE, oid, d->s->db_oid, name);
    obj->owner = owner;
    rc = ddl_put(d, NULL, obj, err);
    d->new_schema = oid;
    /* The objects that the elements create belong to the schema's owner. */
    if (!rc && stmt->elements)
        rc = ddl_act_as_owner(d, catalog_view_object(d->view, oid), err);
    return rc ? rc : run_elements(d, stmt, name, run_element, err);
}
