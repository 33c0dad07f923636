#include "server/schema/foreign/foreign_option.h"

#include <string.h>

#include "base/buf.h"
#include "server/session/session_role.h"
#include "types/func/func.h"
#include "types/stored/stored_name.h"

/* Returns the position of the option, or options->n if it is not set. */
static uint32_t find_option(const struct cat_texts *options, const char *name)
{
    size_t len = strlen(name);
    uint32_t at = 0;
    while (at < options->n &&
           (strncmp(options->items[at], name, len) != 0 || options->items[at][len] != '='))
        at++;
    return at;
}

int foreign_option_apply(const struct ast_list *changes, struct cat_texts *options,
                         struct arena *arena, struct err *err)
{
    enum { OPTIONS_MAX = 1000 };
    if (ast_count(changes) > OPTIONS_MAX)
        return err_set(err, ERR_PROGRAM_LIMIT_EXCEEDED, "OPTIONS can have at most %d entries",
                       OPTIONS_MAX);
    struct cat_texts all = {options->n,
                            arena_array(arena, const char *, options->n + ast_count(changes) + 1)};
    if (all.n)
        memcpy(all.items, options->items, all.n * sizeof *all.items);
    for (uint32_t i = 0; i < ast_count(changes); i++) {
        const struct ast_def_elem *e = ast_to(def_elem, changes->items[i]);
        bool is_added = e->action != AST_DEF_SET && e->action != AST_DEF_DROP;
        if (strchr(e->name, '='))
            return err_set(err, ERR_INVALID_PARAMETER_VALUE,
                           "invalid option name \"%s\": must not contain \"=\"", e->name);
        uint32_t at = find_option(&all, e->name);
        if (is_added && at < all.n)
            return err_set(err, ERR_DUPLICATE_OBJECT, "option \"%s\" provided more than once",
                           e->name);
        if (!is_added && at == all.n)
            return err_set(err, ERR_UNDEFINED_OBJECT, "option \"%s\" not found", e->name);
        if (e->action == AST_DEF_DROP)
            memmove(all.items + at, all.items + at + 1, (--all.n - at) * sizeof *all.items);
        else
            all.items[at] = arena_printf(arena, "%s=%s", e->name, ddl_text_of(e->arg));
        all.n += is_added;
    }
    *options = all;
    return 0;
}

static struct ast_node *make_typed(struct ddl *d, const char *text, const char *type)
{
    struct ast_a_const *value = ast_new(d->arena, a_const);
    struct ast_type_cast *cast = ast_new(d->arena, type_cast);
    value->kind = AST_CONST_STRING;
    value->text = text;
    cast->arg = &value->node;
    cast->type = ast_new(d->arena, type_name);
    cast->type->names = ast_list_add(d->arena, NULL, ast_new_string(d->arena, "pg_catalog"));
    cast->type->names = ast_list_add(d->arena, cast->type->names, ast_new_string(d->arena, type));
    return &cast->node;
}

static const char *spell_array(struct ddl *d, const struct cat_texts *options)
{
    struct buf out = {0};
    for (uint32_t i = 0; i < options->n; i++) {
        buf_put_text(&out, i ? ",\"" : "\"");
        for (const char *c = options->items[i]; *c; c++) {
            buf_put_text(&out, *c == '"' || *c == '\\' ? "\\" : "");
            buf_put(&out, c, 1);
        }
        buf_put_text(&out, "\"");
    }
    const char *text = arena_printf(d->arena, "{%s}", buf_text(&out));
    buf_done(&out);
    return text;
}

/* The call is built as a syntax tree, so that no statement text holds the options. */
int foreign_option_validate(struct ddl *d, const struct cat_object *wrapper, uint32_t catalog_oid,
                            const struct cat_texts *options, struct err *err)
{
    uint32_t oid = wrapper->foreign->validator;
    if (!oid)
        return 0;
    const struct cat_object *stored = catalog_view_object(d->view, oid);
    if (bug_if(!stored && !func_info(oid), err))
        return err->code;
    /* As in PostgreSQL, the user needs no access to the schema of the function. */
    const char *names[] = {stored ? stored_name_of_object(d->arena, oid) : "pg_catalog",
                           stored ? stored->name : func_info(oid)->name};
    struct ast_func_call *call = ast_new(d->arena, func_call);
    for (size_t i = 0; i < sizeof names / sizeof *names; i++)
        call->name = ast_list_add(d->arena, call->name, ast_new_string(d->arena, names[i]));
    call->args = ast_list_add(d->arena, NULL, make_typed(d, spell_array(d, options), "_text"));
    call->args = ast_list_add(d->arena, call->args,
                              make_typed(d, arena_printf(d->arena, "%u", catalog_oid), "oid"));
    struct ast_res_target *target = ast_new(d->arena, res_target);
    struct ast_select_stmt *select = ast_new(d->arena, select_stmt);
    target->val = &call->node;
    select->targets = ast_list_add(d->arena, NULL, target);
    uint64_t count;
    return session_run_trusted(d->task, d->s, &select->node, "", NULL, NULL, &count, err);
}
