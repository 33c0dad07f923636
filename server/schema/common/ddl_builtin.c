/* ddl_builtin.c: finds compiled-in functions by name, and manages their holders. */
#include "server/schema/common/ddl_builtin.h"

#include <stdlib.h>
#include <string.h>

#include "planner/catalog/catalog_extension.h"
#include "server/session/session_role.h"
#include "storage/kv_cluster_version.h"
#include "types/func/builtin_version.h"

static bool takes_types(struct ddl *d, const struct func_info *func, const struct ast_list *args)
{
    struct err ignored;
    uint32_t count = 0;
    for (uint32_t i = 0; i < ast_count(args); i++) {
        const struct ast_func_param *param = ast_to(func_param, args->items[i]);
        uint32_t type;
        int32_t typmod;
        if (param->mode == AST_PARAM_OUT)
            continue;
        if (count == func->n_args ||
            bind_declared_type(&d->po, param->type, d->arena, &type, &typmod, &ignored) ||
            type != func->args[count++])
            return false;
    }
    return count == func->n_args;
}

uint32_t ddl_builtin_match(struct ddl *d, const struct ast_node *name, bool is_after_15)
{
    const struct ast_object_with_args *named = ast_to(object_with_args, name);
    uint32_t parts = ast_count(named->name), first, found = 0, oid = 0;
    const char *last = ast_string_at(named->name, parts - 1);
    const char *schema = parts > 1 ? ast_string_at(named->name, parts - 2) : NULL;
    for (uint32_t i = 0, n = func_find(last, strlen(last), &first); i < n; i++) {
        const struct func_info *f = func_by_name(first + i);
        if (builtin_is_after_15(f->oid) != is_after_15 ||
            !catalog_builtin_is_in(d->view, f->oid, schema))
            continue;
        if (!named->args_unspecified && takes_types(d, f, named->args))
            return f->oid;
        found++;
        oid = f->oid;
    }
    return named->args_unspecified && found == 1 ? oid : 0;
}

const struct func_info *ddl_builtin_find(struct ddl *d, enum ast_object_kind kind,
                                         const struct ast_node *name)
{
    const struct cat_object *stored;
    struct err missing;
    if ((kind != AST_OBJ_FUNCTION && kind != AST_OBJ_ROUTINE && kind != AST_OBJ_AGGREGATE) ||
        ddl_look_up_object(d, kind, name, false, &stored, &missing) != ERR_UNDEFINED_FUNCTION)
        return NULL;
    uint32_t oid = ddl_builtin_match(d, name, false);
    const struct func_info *func = func_info(oid ? oid : ddl_builtin_match(d, name, true));
    return func && (kind != AST_OBJ_AGGREGATE || func->kind == 'a') ? func : NULL;
}

static int describe_owned(struct ddl *d, const struct func_info *func, struct acl_subject *subject,
                          struct err *err)
{
    if (bug_if(!acl_subject_find(d->view, ACL_OF_FUNCTION, func->oid, subject), err))
        return err->code;
    return session_require(d->s, session_acts_as(d->s, subject->owner), err,
                           "must be owner of function %s", func->name);
}

int ddl_builtin_lock(struct ddl *d, const struct func_info *func, const struct cat_object **holder,
                     struct err *err)
{
    struct acl_subject subject;
    char name[ACL_NAME_BYTES];
    if (describe_owned(d, func, &subject, err))
        return err->code;
    const struct cat_object *extension = catalog_extension(d->view, func->oid);
    if (!extension)
        return session_unsupported(err, "changing a function of pg_catalog");
    uint32_t oid = extension->oid;
    if (ddl_lock_object(d, oid, KV_SHARE_UPDATE_EXCLUSIVE, err) ||
        describe_owned(d, func, &subject, err))
        return err->code;
    if (!catalog_view_object(d->view, oid))
        return ddl_again(d, func->name, err);
    if (!subject.lists && ddl_oid(d, &oid, err))
        return err->code;
    acl_holder_name(&subject, name);
    struct cat_object *copy = subject.lists
                                  ? cat_object_copy(subject.lists)
                                  : cat_object_create(CLASS_ACL_HOLDER, oid, d->s->db_oid, name);
    copy->owner = subject.owner;
    oid = copy->oid;
    if (ddl_put(d, subject.lists, copy, err))
        return err->code;
    *holder = catalog_view_object(d->view, oid);
    return 0;
}

const struct extension *ddl_builtin_find_extension(const struct cat_object *obj)
{
    bool holds_member = obj->class_oid == CLASS_ACL_HOLDER &&
                        (obj->name[0] == ACL_OF_FUNCTION || obj->name[0] == ACL_OF_TYPE);
    return holds_member ? extension_of((uint32_t)strtoul(obj->name + 1, NULL, 10)) : NULL;
}

int ddl_builtin_drop_holders(struct ddl *d, const struct cat_object *extension, struct err *err)
{
    const struct extension *x = extension_named(extension->name);
    const struct cat_object *holder;
    for (uint64_t at = 0; x && (holder = catalog_view_next(d->view, CLASS_ACL_HOLDER, &at));) {
        if (ddl_builtin_find_extension(holder) == x && ddl_put(d, holder, NULL, err))
            return err->code;
    }
    return 0;
}
