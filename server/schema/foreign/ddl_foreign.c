/* ddl_foreign.c: CREATE and ALTER of foreign data wrappers, servers and user mappings. */
#include <string.h>

#include "planner/catalog/routine.h"
#include "server/schema/common/ddl_access.h"
#include "server/schema/common/ddl_builtin.h"
#include "server/schema/common/ddl_membership.h"
#include "server/schema/foreign/ddl_foreign_table.h"
#include "server/schema/foreign/foreign_option.h"
#include "server/session/ddl_event.h"
#include "types/type/type.h"

const struct ddl_class ddl_class_foreign = {0};

int ddl_foreign_use(struct ddl *d, enum ast_object_kind kind, const char *name,
                    const struct cat_object **out, struct err *err)
{
    const struct ast_node *named = ast_new_string(d->arena, name);
    for (uint32_t locked = 0;;) {
        if (ddl_look_up_object(d, kind, named, false, out, err))
            return err->code;
        if ((*out)->oid == locked)
            return 0;
        locked = (*out)->oid;
        if (ddl_lock_object(d, locked, KV_ACCESS_SHARE, err))
            return err->code;
    }
}

/* Returns a copy of `old` to change, or a new object if `old` is NULL. finish_object gives it an
 * OID. */
static struct cat_object *begin_object(struct ddl *d, const struct cat_object *old,
                                       uint32_t class_oid, const char *name)
{
    if (old)
        return cat_object_copy(old);
    struct cat_object *obj = cat_object_create(class_oid, 0, d->view->db_oid, name);
    obj->owner = d->s->role_oid;
    obj->foreign = arena_new(obj->arena, struct cat_foreign);
    return obj;
}

/* As in PostgreSQL, ALTER calls the validator only if it has an OPTIONS clause. */
static int finish_object(struct ddl *d, const struct ast_foreign_stmt *stmt,
                         const struct cat_object *old, struct cat_object *take_new, struct err *err)
{
    struct cat_foreign *f = take_new->foreign;
    const struct cat_object *wrapper =
        take_new->class_oid == CLASS_FDW ? take_new : foreign_wrapper_of(d->view, take_new);
    int rc = foreign_option_apply(stmt->options, &f->options, take_new->arena, err);
    if (!rc && (!old || stmt->options))
        rc = foreign_option_validate(d, wrapper, take_new->class_oid, &f->options, err);
    if (!rc && !old)
        rc = ddl_oid(d, &take_new->oid, err);
    take_new->n_uses = 0;
    cat_uses_add(take_new, f->handler);
    cat_uses_add(take_new, f->validator);
    cat_uses_add(take_new, f->wrapper);
    cat_uses_add(take_new, f->server);
    return ddl_put_unless(rc, d, old, take_new, err);
}

/* ---- wrappers ---- */

static struct ast_list *add_type(struct ddl *d, struct ast_list *types, const char *name)
{
    struct ast_type_name *type = ast_new(d->arena, type_name);
    type->names = ast_list_add(d->arena, NULL, ast_new_string(d->arena, "pg_catalog"));
    type->names = ast_list_add(d->arena, type->names, ast_new_string(d->arena, name));
    struct ast_func_param *param = ast_new(d->arena, func_param);
    param->type = type;
    return ast_list_add(d->arena, types, param);
}

static int find_function(struct ddl *d, const struct ast_node *name, bool is_handler, uint32_t *oid,
                         struct err *err)
{
    struct ast_object_with_args *named = ast_new(d->arena, object_with_args);
    const struct cat_object *stored = NULL;
    named->name = ast_to(node_list, name)->items;
    named->args = is_handler ? NULL : add_type(d, add_type(d, NULL, "_text"), "oid");
    const struct func_info *built_in = ddl_builtin_find(d, AST_OBJ_FUNCTION, &named->node);
    if (!built_in && ddl_look_up_object(d, AST_OBJ_FUNCTION, &named->node, false, &stored, err))
        return err->code;
    if (is_handler && (!stored || stored->function->result != TYPE_FDW_HANDLER))
        return err_set(err, ERR_WRONG_OBJECT_TYPE, "function %s must return type fdw_handler",
                       stored ? stored->name : built_in->name);
    if (stored && stored->namespace_oid == d->view->temp_oid)
        return session_unsupported(err, "a foreign-data wrapper with a temporary function");
    *oid = stored ? stored->oid : built_in->oid;
    return 0;
}

static int read_functions(struct ddl *d, const struct ast_foreign_stmt *stmt, struct cat_foreign *f,
                          struct err *err)
{
    bool has_handler = false, has_validator = false;
    for (uint32_t i = 0; i < ast_count(stmt->attributes); i++) {
        const struct ast_def_elem *e = ast_to(def_elem, stmt->attributes->items[i]);
        bool is_handler = strcmp(e->name, "handler") == 0;
        bool *is_given = is_handler ? &has_handler : &has_validator;
        uint32_t *oid = is_handler ? &f->handler : &f->validator;
        if (*is_given) {
            err_set(err, ERR_SYNTAX_ERROR, "conflicting or redundant options");
            return ddl_position(d, &e->node, err);
        }
        *is_given = true;
        *oid = 0;
        if (e->arg && find_function(d, e->arg, is_handler, oid, err))
            return err->code;
    }
    if (stmt->action == AST_DEF_SET && has_handler)
        session_notice(d->s, "WARNING", ERR_WARNING,
                       "changing the foreign-data wrapper handler can change behavior of existing "
                       "foreign tables");
    if (stmt->action == AST_DEF_SET && has_validator && f->validator)
        session_notice(d->s, "WARNING", ERR_WARNING,
                       "changing the foreign-data wrapper validator can cause the options for "
                       "dependent objects to become invalid");
    return 0;
}

static int find_altered(struct ddl *d, const struct ast_foreign_stmt *stmt,
                        const struct cat_object **out, struct err *err)
{
    return ddl_find_object(d, stmt->kind, ast_new_string(d->arena, stmt->name),
                           KV_SHARE_UPDATE_EXCLUSIVE, false, out, err);
}

static int define_wrapper(struct ddl *d, const struct ast_foreign_stmt *stmt, struct err *err)
{
    bool is_new = stmt->action == AST_DEF_ADD;
    const char *verb = is_new ? "create" : "alter";
    const struct cat_object *old = NULL;
    if (session_require(d->s, d->s->who.is_superuser, err,
                        "permission denied to %s foreign-data wrapper \"%s\"", verb, stmt->name))
        return err_hint(err, "Must be superuser to %s a foreign-data wrapper.", verb);
    int rc = is_new ? ddl_check_name_free(d, CLASS_FDW, 0, stmt->name, err)
                    : find_altered(d, stmt, &old, err);
    if (rc)
        return rc;
    struct cat_object *wrapper = begin_object(d, old, CLASS_FDW, stmt->name);
    if (!read_functions(d, stmt, wrapper->foreign, err))
        return finish_object(d, stmt, old, wrapper, err);
    cat_object_unref(wrapper);
    return err->code;
}

/* ---- servers ---- */

static int define_server(struct ddl *d, const struct ast_foreign_stmt *stmt, struct err *err)
{
    const struct cat_object *old = catalog_view_named(d->view, CLASS_FOREIGN_SERVER, 0, stmt->name);
    const struct cat_object *wrapper;
    if (old && stmt->missing_ok) {
        session_notice(d->s, "NOTICE", ERR_DUPLICATE_OBJECT,
                       "server \"%s\" already exists, skipping", stmt->name);
        return ddl_membership_check_reuse(d, old, err);
    }
    if (stmt->action != AST_DEF_ADD
            ? find_altered(d, stmt, &old, err)
            : ddl_check_name_free(d, CLASS_FOREIGN_SERVER, 0, stmt->name, err) ||
                  ddl_foreign_use(d, AST_OBJ_FDW, stmt->wrapper, &wrapper, err) ||
                  session_need(d->s, ACL_OF_FDW, wrapper->oid, ACL_USAGE, err))
        return err->code;
    struct cat_object *server = begin_object(d, old, CLASS_FOREIGN_SERVER, stmt->name);
    struct cat_foreign *f = server->foreign;
    if (stmt->action == AST_DEF_ADD)
        f->wrapper = wrapper->oid;
    for (uint32_t i = 0; i < ast_count(stmt->attributes); i++) {
        const struct ast_def_elem *e = ast_to(def_elem, stmt->attributes->items[i]);
        *(strcmp(e->name, "type") == 0 ? &f->type : &f->version) =
            e->arg ? arena_strdup(server->arena, ddl_text_of(e->arg)) : NULL;
    }
    return finish_object(d, stmt, old, server, err);
}

/* ---- user mappings ---- */

/* The owner of a server manages all of its mappings. Another role manages only its own. */
static int check_mapping_access(struct ddl *d, const struct cat_object *server, uint32_t role,
                                struct err *err)
{
    if (role == d->s->role_oid && !session_acts_as(d->s, server->owner))
        return session_need(d->s, ACL_OF_FOREIGN_SERVER, server->oid, ACL_USAGE, err);
    return ddl_need(d, server, DDL_NEEDS_OWNER, err);
}

/* Turns the error about a missing object into a notice for DROP USER MAPPING IF EXISTS. */
static int excuse_missing(struct ddl *d, const struct ast_foreign_stmt *stmt, struct err *err)
{
    if (stmt->action != AST_DEF_DROP || !stmt->missing_ok || err->code != ERR_UNDEFINED_OBJECT)
        return err->code;
    session_notice(d->s, "NOTICE", ERR_OK, "%s, skipping", err->message);
    err_clear(err);
    return 0;
}

static int create_mapping(struct ddl *d, const struct ast_foreign_stmt *stmt,
                          const struct cat_object *server, uint32_t role, struct err *err)
{
    if (foreign_mapping_exact(d->view, server->oid, role)) {
        const char *text =
            arena_printf(d->arena, "user mapping for \"%s\" already exists for server \"%s\"",
                         foreign_mapping_user(d->view, role), server->name);
        if (!stmt->missing_ok)
            return err_set(err, ERR_DUPLICATE_OBJECT, "%s", text);
        session_notice(d->s, "NOTICE", ERR_DUPLICATE_OBJECT, "%s, skipping", text);
        return 0;
    }
    if (ddl_use_role(d, role, err))
        return err->code;
    struct cat_object *mapping = begin_object(d, NULL, CLASS_USER_MAPPING, FOREIGN_MAPPING_NAME);
    mapping->owner = role;
    mapping->foreign->server = server->oid;
    foreign_mapping_sign(mapping);
    return finish_object(d, stmt, NULL, mapping, err);
}

/* Nothing depends on a user mapping. */
static int drop_mapping(struct ddl *d, const struct cat_object *mapping, struct err *err)
{
    uint32_t *oid = arena_memdup(d->arena, &mapping->oid, sizeof *oid);
    ddl_event_note_named(ddl_event_of(d->s, d->result), oid, 1);
    return ddl_put(d, mapping, NULL, err);
}

static int define_mapping(struct ddl *d, const struct ast_foreign_stmt *stmt, struct err *err)
{
    const struct cat_object *server, *old;
    uint32_t role = 0;
    if ((stmt->user->kind != AST_ROLE_PUBLIC && ddl_role(d, stmt->user, &role, err)) ||
        ddl_foreign_use(d, AST_OBJ_FOREIGN_SERVER, stmt->name, &server, err))
        return excuse_missing(d, stmt, err);
    if (stmt->action == AST_DEF_ADD)
        return check_mapping_access(d, server, role, err)
                   ? (int)err->code
                   : create_mapping(d, stmt, server, role, err);
    for (uint32_t locked = 0; (old = foreign_mapping_exact(d->view, server->oid, role));) {
        if (old->oid == locked)
            return stmt->action == AST_DEF_DROP
                       ? drop_mapping(d, old, err)
                       : finish_object(d, stmt, old, cat_object_copy(old), err);
        locked = old->oid;
        if (check_mapping_access(d, server, role, err) ||
            ddl_lock_object(d, locked, KV_ACCESS_EXCLUSIVE, err))
            return err->code;
    }
    err_set(err, ERR_UNDEFINED_OBJECT, "user mapping for \"%s\" does not exist for server \"%s\"",
            foreign_mapping_user(d->view, role), server->name);
    return excuse_missing(d, stmt, err);
}

int ddl_define_foreign(struct ddl *d, const struct ast_foreign_stmt *stmt, struct err *err)
{
    return stmt->kind == AST_OBJ_FDW              ? define_wrapper(d, stmt, err)
           : stmt->kind == AST_OBJ_FOREIGN_SERVER ? define_server(d, stmt, err)
                                                  : define_mapping(d, stmt, err);
}
