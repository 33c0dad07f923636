/* ddl_type.c: what enums, domains and composite types have in common: how they are named. */
#include "parser/ast_print.h"
#include "server/sql/ddl/ddl_class.h"

static int find_type(struct ddl *d, enum ast_object_kind kind, const struct ast_node *name,
                     bool missing_ok, const struct cat_object **out, struct err *err)
{
    const struct ast_list *names =
        ast_is(type_name, name) ? ast_to(type_name, name)->names : ast_to(node_list, name)->items;
    uint32_t n = ast_count(names);
    const char *last = ast_string_at(names, n - 1);
    *out =
        catalog_view_on_path(d->view, CLASS_TYPE, n > 1 ? ast_string_at(names, n - 2) : NULL, last);
    if (!*out && !missing_ok)
        return err_set(err, ERR_UNDEFINED_OBJECT, "type \"%s\" does not exist", last);
    if (!*out)
        session_notice(d->s, "NOTICE", ERR_OK, "type \"%s\" does not exist, skipping", last);
    return 0;
}

static const char *describe_type(struct ddl *d, const struct cat_object *obj)
{
    return arena_printf(d->arena, "type %s", ast_print_name(d->arena, obj->name));
}

const struct ddl_class ddl_class_type = {
    .class_oid = CLASS_TYPE, .find = find_type, .describe = describe_type};
