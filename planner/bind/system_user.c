/* system_user.c: binds SYSTEM_USER. */
#include "planner/bind/system_user.h"

#include <string.h>

bool bind_is_system_user(const struct ast_column_ref *ref)
{
    return ast_count(ref->fields) == 1 && ast_is(string, ref->fields->items[0]) &&
           strcmp(ast_string_at(ref->fields, 0), "system_user") == 0;
}

bool bind_is_dumped_system_user(const struct binder *b, const struct ast_column_ref *ref)
{
    static const char keyword[] = "SYSTEM_USER";
    return bind_stores(b) && !b->view->n_search_path && bind_is_system_user(ref) && b->opt->text &&
           ref->node.start + strlen(keyword) <= b->opt->text_len &&
           memcmp(b->opt->text + ref->node.start, keyword, strlen(keyword)) == 0;
}

const struct ast_node *bind_system_user_call(struct binder *b, const struct ast_column_ref *ref)
{
    struct ast_func_call *call = ast_new(b->arena, func_call);
    call->name = ast_name_list(b->arena, "pg_catalog", "system_user");
    if (bind_stores(b))
        b->replaced =
            ast_list_add(b->arena, ast_list_add(b->arena, b->replaced, (void *)ref), call);
    return &call->node;
}
