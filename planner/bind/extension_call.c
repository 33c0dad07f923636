/* extension_call.c: finds the composite types and constants that belong to extensions' calls. */
#include "planner/bind/extension_call.h"

#include <string.h>

#include "base/cluster_version.h"
#include "parser/parser.h"
#include "planner/bind/binder.h"
#include "planner/catalog/catalog_extension.h"
#include "planner/catalog/catalog_type.h"
#include "planner/catalog/extension_member.h"
#include "planner/catalog/routine.h"
#include "types/func/builtin_version.h"
#include "types/func/func_trait.h"
#include "types/type/user_type.h"

static bool has_fields(const struct cat_object *member, const struct func_out *outs, uint32_t count)
{
    const struct cat_relation *row = member ? member->relation : NULL;
    if (!row || row->kind != 'c' || row->n_columns != count)
        return false;
    for (uint32_t i = 0; i < count; i++) {
        const struct cat_column *field = &row->columns[i];
        if (field->dropped || field->domain_oid || field->type_oid != outs[i].type ||
            strcmp(field->name, outs[i].name) != 0)
            return false;
    }
    return true;
}

static void name_row_type(struct binder *b, const struct cat_object *extension, struct expr *call)
{
    const struct func_out *outs;
    uint32_t count = func_outs(call->func, &outs);
    const struct cat_object *membership;
    uint64_t at = 0;
    while (count && (membership = extension_membership_next(b->view, extension->oid, &at))) {
        const struct cat_object *member = catalog_view_object(b->view, membership->parent_oid);
        if (has_fields(member, outs, count)) {
            bind_use(b, member->oid, 0);
            call->type = cat_object_type(member);
            return;
        }
    }
}

/* Returns the string of a body of the form SELECT 'string'::type, or "" for any other body. The
 * body is never run, so the caller needs no privilege on the function. */
static const char *read_constant(struct binder *b, const char *source)
{
    struct parse_result parsed;
    struct err ignored;
    if (parse_sql(source, strlen(source), b->arena, NULL, &parsed, &ignored) || parsed.count != 1 ||
        !ast_is(select_stmt, parsed.statements[0].node))
        return "";
    const struct ast_list *targets = ast_to(select_stmt, parsed.statements[0].node)->targets;
    const struct ast_node *cast =
        ast_count(targets) == 1 ? ast_to(res_target, targets->items[0])->val : NULL;
    if (!cast || !ast_is(type_cast, cast) || !ast_is(a_const, ast_to(type_cast, cast)->arg))
        return "";
    const struct ast_a_const *value = ast_to(a_const, ast_to(type_cast, cast)->arg);
    return value->kind == AST_CONST_STRING ? value->text : "";
}

static void pass_constant(struct binder *b, const struct cat_object *extension, struct expr *call)
{
    /* A definition is stored as it was written, and is bound again for each use. */
    const struct func_info *counterpart = func_info(func_info(call->func)->counterpart);
    if (b->records_refs ||
        builtin_version(BUILTIN_FUNC, counterpart->oid) > b->opt->cluster_version)
        return;

    const struct cat_object *holder;
    uint64_t at = 0;
    do
        holder = catalog_view_next_named(b->view, CLASS_PROC, extension->namespace_oid,
                                         counterpart->src, &at);
    while (holder && extension_of_member(b->view, holder->oid) != extension);
    if (!holder)
        return;
    bind_use(b, holder->oid, 0);
    const char *text = read_constant(b, holder->function->source);
    if (!*text)
        return;

    struct datum value = datum_bytes(text, (uint32_t)strlen(text));
    struct expr **args = arena_array(b->arena, struct expr *, call->n_args + 1);
    for (uint32_t i = 0; i < call->n_args; i++)
        args[i] = call->args[i];
    args[call->n_args] = expr_const(b->arena, TYPE_TEXT, -1, &value);
    *call = *expr_call(b->arena, counterpart->oid, call->type, args, call->n_args + 1);
}

void extension_call_adjust(struct binder *b, struct expr *call)
{
    bool needs_constant = func_has_trait(call->func, TRAIT_NEEDS_CONSTANT);
    if (!extension_has(call->func) || (call->type != TYPE_RECORD && !needs_constant))
        return;
    const struct cat_object *extension = catalog_extension(b->view, call->func);
    if (extension && needs_constant)
        pass_constant(b, extension, call);
    else if (extension)
        name_row_type(b, extension, call);
}

struct expr *extension_call_as_record(struct binder *b, struct expr *e)
{
    bool is_call = e->op == EXPR_FUNC || e->op == EXPR_SRF;
    if (!is_call || !extension_has(e->func) || func_info(e->func)->result != TYPE_RECORD)
        return e;

    struct expr *record = expr_clone(b->arena, e);
    record->type = TYPE_RECORD;
    return record;
}
