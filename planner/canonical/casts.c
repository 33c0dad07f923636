/* casts.c: writes out the binder's conversions where PostgreSQL shows them. A constant
 * is printed by the output function of its type, and a cast that does nothing is removed. */
#include <string.h>

#include "parser/ast_print.h"
#include "planner/bind/bind_routine.h"
#include "planner/bind/bind_type.h"
#include "planner/bind/coerce_user.h"
#include "planner/bind/schema_helper.h"
#include "planner/canonical/canonical_int.h"
#include "planner/catalog/catalog_type.h"
#include "planner/catalog/deparse/routine_def.h"
#include "planner/catalog/text_search.h"
#include "types/func/func_oid.h"
#include "types/stored/stored_name.h"
#include "types/type/array.h"
#include "types/type/extension.h"

static struct ast_resolved_cast *wrap(struct canonical *c, struct ast_node **slot, uint32_t type,
                                      int32_t typmod)
{
    struct ast_resolved_cast *cast = ast_new(c->arena, resolved_cast);
    struct buf name = {0};
    (void)catalog_type_format(c->reader, type, typmod, &name);
    cast->arg = *slot;
    cast->type = arena_strdup(c->arena, buf_text(&name));
    buf_done(&name);
    *slot = &cast->node;
    return cast;
}

/* ---- constants ---- */

/* Replaces the text of a constant with its type's output. A 'now' that an older version stored
 * stays as it is. */
static int reformat(struct canonical *c, struct ast_a_const *constant, uint32_t type,
                    int32_t typmod)
{
    struct type_env env = *c->reader->env;
    struct datum value;
    struct buf text = {0};
    bool has_read_now = false;
    env.read_now = &has_read_now;
    env.float_digits_less = 0;
    env.missing_formats = 0;
    int rc = type_in_stored(&env, type, type == TYPE_INTERVAL ? typmod : -1, constant->text,
                            strlen(constant->text), c->arena, &value, c->err);
    if (!rc)
        rc = type_out(&env, type, &value, &text, c->err);
    if (!rc && !has_read_now)
        constant->text = arena_strdup(c->arena, buf_text(&text));
    buf_done(&text);
    constant->text = search_qualify_constant(c->reader, type, constant->text, c->arena);
    return rc;
}

/* A constant is labeled with its type unless the parser would give it that type anyway. */
static int write_constant(struct canonical *c, struct ast_node **slot, uint32_t type,
                          int32_t typmod)
{
    struct ast_a_const *constant = ast_to(a_const, *slot);
    bool is_bare = false;
    if (constant->kind == AST_CONST_BOOL)
        return 0;
    if (constant->kind == AST_CONST_INT)
        constant->text = arena_printf(c->arena, "%lld", (long long)constant->ival);
    if (constant->kind != AST_CONST_NULL) {
        if (reformat(c, constant, type, typmod))
            return c->err->code;
        const char *text = constant->text;
        bool is_unsigned = text[0] >= '0' && text[0] <= '9';
        is_bare =
            type == TYPE_BOOL ||
            (is_unsigned && (type == TYPE_INT4 || (type == TYPE_NUMERIC && strchr(text, '.'))));
        /* An integer does not become AST_CONST_INT, which later stands for an output position. */
        constant->kind = type == TYPE_BOOL ? AST_CONST_BOOL
                         : is_bare         ? AST_CONST_FLOAT
                                           : AST_CONST_STRING;
        constant->ival = text[0] == 't';
    }
    if (!is_bare || typmod >= 0)
        wrap(c, slot, type, typmod)->is_label = true;
    return 0;
}

/* ---- conversions ---- */

static bool calls_function(struct canonical *c, uint32_t from, uint32_t to, int32_t typmod)
{
    const struct cast_info *built_in = from == to ? NULL : cast_find(from, to);
    struct cast_info own;
    return (typmod >= 0 && !array_element_type(to)) || (built_in && built_in->method == 'f') ||
           (coerce_find_user_cast(&c->binder, from, to, COERCE_EXPLICIT, &own) && own.func);
}

/* Converts *slot, which was bound as `e`, to the type or domain `to`. */
static int convert(struct canonical *c, struct ast_node **slot, const struct expr *e, uint32_t to,
                   int32_t typmod)
{
    uint32_t base = catalog_type_base(c->reader, to, NULL);
    struct ast_resolved_cast *label = ast_to(resolved_cast, *slot);
    if (e->type == TYPE_UNKNOWN && ast_is(a_const, *slot)) {
        int rc = write_constant(c, slot, base, typmod);
        if (!rc && base != to)
            wrap(c, slot, to, -1);
        return rc;
    }
    bool limits_constant =
        e->op == EXPR_CONST && e->type == to && e->typmod < 0 && typmod >= 0 && to != TYPE_INTERVAL;
    if (limits_constant && ast_is(resolved_cast, label) && label->is_label)
        *slot = label->arg;
    struct ast_resolved_cast *cast = wrap(c, slot, to, typmod);
    cast->is_label = (limits_constant && ast_is(a_const, cast->arg)) ||
                     (ast_is(row_expr, cast->arg) && type_is_named_row(to));
    cast->calls_function = calls_function(c, e->type, to, typmod);
    return 0;
}

static uint32_t declared_type(const struct canonical *c, const struct expr *e)
{
    uint32_t domain = bind_domain_of(&c->binder, e);
    return domain ? domain : e->type;
}

static int read_type(struct canonical *c, const struct ast_type_cast *cast, uint32_t *type,
                     int32_t *typmod)
{
    return bind_declared_type(&c->options, bind_type_meant(&c->binder, cast->type), c->arena, type,
                              typmod, c->err);
}

static bool is_quantified(const struct ast_node *node)
{
    return ast_is(a_expr, node) && (ast_to(a_expr, node)->kind == AST_EXPR_OP_ANY ||
                                    ast_to(a_expr, node)->kind == AST_EXPR_OP_ALL);
}

static bool is_empty_array(const struct ast_node *node)
{
    while (ast_is(array_expr, node) && ast_to(array_expr, node)->elements)
        node = ast_to(array_expr, node)->elements->items[0];
    return ast_is(array_expr, node);
}

static int write_explicit_cast(struct canonical *c, const struct tree_place *place)
{
    const struct ast_type_cast *cast = ast_to(type_cast, *place->slot);
    const struct bind_note *arg = bind_trace_find(&c->binder, cast->arg);
    uint32_t type;
    int32_t typmod;
    if (read_type(c, cast, &type, &typmod))
        return c->err->code;
    if (ast_print_is_xml_cast(cast))
        return 0;
    *place->slot = cast->arg;
    if (schema_helper_has_collation(cast->type->names)) {
        /* The base type has another collation, so it cannot stand for the domain. */
        if (arg && arg->expr->type == TYPE_UNKNOWN && convert(c, place->slot, arg->expr, type, -1))
            return c->err->code;
        wrap(c, place->slot, type, typmod)->type = ast_print(c->arena, &cast->type->node);
        return 0;
    }
    if (!arg) { /* The cast of an ARRAY constructor has been applied to its elements. */
        bool is_empty = is_empty_array(cast->arg);
        if (is_empty || typmod >= 0 || catalog_domain(c->reader, type))
            wrap(c, place->slot, type, typmod)->is_label = is_empty;
        return 0;
    }
    /* Without its cast, the array in ANY ((SELECT ...)::text[]) would be read as a subquery. */
    if (ast_is(sub_link, cast->arg) && is_quantified(tree_parent(place)) &&
        arg->expr->type == type) {
        wrap(c, place->slot, type, typmod)->is_label = true;
        return 0;
    }
    bool changes_nothing = declared_type(c, arg->expr) == type &&
                           (arg->expr->typmod == typmod || catalog_domain(c->reader, type));
    return changes_nothing ? 0 : convert(c, place->slot, arg->expr, type, typmod);
}

/* ---- contexts ---- */

/* How much of the conversion of an operand is written out. */
enum detail { SHOWS_NOTHING, SHOWS_CONSTANT_TYPES, SHOWS_CASTS };

static const char *name_of(const struct ast_func_call *call)
{
    return ast_string_at(call->name, call->name->count - 1);
}

/* Returns the built-in function of a call, or NULL if the binder made something else of it. */
static const struct func_info *find_function(const struct canonical *c,
                                             const struct ast_func_call *call)
{
    const struct bind_note *note = bind_trace_find(&c->binder, call);
    const struct func_info *func = note ? func_info(note->func) : NULL;
    return func && strcmp(func->name, name_of(call)) == 0 ? func : NULL;
}

static uint32_t position_in(const struct ast_list *list, const struct tree_place *place)
{
    uint32_t at = 0;
    while (at < ast_count(list) && &list->items[at] != place->slot)
        at++;
    return at;
}

/* Returns true if the grammar allows only the written form of the node at this place. */
static bool is_syntax(const struct tree_place *place)
{
    const struct ast_node *parent = tree_parent(place);
    const struct ast_func_call *call = ast_to(func_call, parent);
    if (ast_is(type_cast, parent) && place->parent)
        parent = tree_parent(place->parent);
    if (ast_is(cte_cycle, parent) || ast_is(range_function_item, parent))
        return !ast_is(func_call, *place->slot);
    if (!ast_is(func_call, call) || call->form != AST_FORM_SQL || !ast_is(a_const, *place->slot))
        return false;
    uint32_t at = position_in(call->args, place);
    return strncmp(name_of(call), "xml", 3) == 0 ||
           (strcmp(name_of(call), "extract") == 0 && at == 0) ||
           (strstr(name_of(call), "normalize") && at == 1);
}

/* PostgreSQL prints SUBSTRING(text FROM pattern) as an ordinary call. */
static bool has_keywords(const struct ast_func_call *call, const struct func_info *func)
{
    return call->form == AST_FORM_SQL && !(func && func->oid == FN_SUBSTRING_TEXT_TEXT);
}

static enum detail detail_in_call(const struct canonical *c, const struct ast_func_call *call,
                                  const struct tree_place *place)
{
    const struct func_info *func = find_function(c, call);
    uint32_t at = position_in(call->args, place);
    /* These calls are bound as other expressions, whose conversions are not the call's. */
    if (call->within_group || call->form == AST_FORM_JSON || strncmp(name_of(call), "_pg_", 4) == 0)
        return SHOWS_NOTHING;
    if (func && func->n_args && func->args[at < func->n_args ? at : func->n_args - 1u] == TYPE_ANY)
        return SHOWS_NOTHING;
    bool is_argument = at < ast_count(call->args) && bind_trace_find(&c->binder, call);
    return is_argument && !has_keywords(call, func) ? SHOWS_CASTS : SHOWS_CONSTANT_TYPES;
}

static enum detail find_detail(const struct canonical *c, const struct tree_place *place)
{
    const struct ast_node *parent = tree_parent(place);
    const struct bind_note *above = bind_trace_find(&c->binder, parent);
    switch (ast_tag_of(parent)) {
    case AST_a_expr:
    case AST_array_expr:
    case AST_coalesce_expr:
    case AST_min_max_expr:
    case AST_named_arg:
    case AST_sub_link:
        return SHOWS_CASTS;
    case AST_row_expr: /* The fields of an anonymous record are not converted. */
        return above && !type_is_named_row(above->converted_to) ? SHOWS_NOTHING : SHOWS_CASTS;
    case AST_case_expr:
        return place->slot == &ast_to(case_expr, parent)->arg ? SHOWS_CONSTANT_TYPES : SHOWS_CASTS;
    case AST_case_when:
        return place->slot == &ast_to(case_when, parent)->expr ? SHOWS_CONSTANT_TYPES : SHOWS_CASTS;
    case AST_func_call:
        return detail_in_call(c, ast_to(func_call, parent), place);
    case AST_type_cast:
    case AST_json_argument:
    case AST_xml_table:
    case AST_xml_column:
    case AST_range_table_sample:
        return SHOWS_NOTHING;
    default:
        return SHOWS_CONSTANT_TYPES;
    }
}

/* Returns the declared type of the parameter that receives an argument, or 0 if it is not known. */
static uint32_t find_parameter_type(const struct canonical *c, const struct ast_func_call *call,
                                    const struct tree_place *place)
{
    const struct func_info *func = find_function(c, call);
    const struct cat_object *routine =
        catalog_view_object(c->reader, stored_name_oid(ast_string_at(call->name, 0)));
    const struct cat_function *f = routine ? routine->function : NULL;
    const char *name =
        ast_is(named_arg, *place->slot) ? ast_to(named_arg, *place->slot)->name : NULL;
    uint32_t at = position_in(call->args, place);
    for (uint32_t i = 0, position = 0; f && i < f->n_params; i++) {
        const struct cat_param *p = &f->params[i];
        if (cat_param_is_input(p) &&
            (name ? p->name && strcmp(p->name, name) == 0 : position++ == at))
            return p->type;
    }
    return func && at < func->n_args ? func->args[at] : 0;
}

/* Returns true if the context takes a domain's value as it is. A cast to the base type would change
 * the type of the result. */
static bool keeps_domain(const struct canonical *c, const struct tree_place *place, uint32_t domain)
{
    if (ast_is(named_arg, tree_parent(place)) && place->parent)
        place = place->parent;
    const struct ast_node *parent = tree_parent(place);
    if (ast_is(case_when, parent) && place->parent)
        parent = tree_parent(place->parent);
    const struct bind_note *above = bind_trace_find(&c->binder, parent);
    bool has_domain = above && bind_domain_of(&c->binder, above->expr);
    if (ast_is(func_call, parent)) {
        uint32_t type = find_parameter_type(c, ast_to(func_call, parent), place);
        return type == TYPE_ANYELEMENT || type == TYPE_ANYNONARRAY ||
               (type == TYPE_ANYARRAY && domain & USER_TYPE_ARRAY) ||
               (has_domain && routine_type_is_polymorphic(type));
    }
    const struct func_info *oper = has_domain && above->oper ? func_info(above->func) : NULL;
    if (oper)
        return routine_type_is_polymorphic(oper->result);
    bool passes_value = ast_is(coalesce_expr, parent) || ast_is(min_max_expr, parent) ||
                        ast_is(array_expr, parent) || ast_is(case_expr, parent);
    return passes_value && has_domain;
}

static int write_implicit_cast(struct canonical *c, const struct tree_place *place,
                               const struct bind_note *note)
{
    uint32_t to = note->converted_to, base = catalog_type_base(c->reader, to, NULL);
    enum detail detail = to ? find_detail(c, place) : SHOWS_NOTHING;
    bool is_null = ast_is(a_const, *place->slot) && note->expr->value.null;
    if (detail == SHOWS_NOTHING && is_null && to == TYPE_TEXT &&
        (ast_is(func_call, tree_parent(place)) || ast_is(row_expr, tree_parent(place))))
        return write_constant(c, place->slot, TYPE_UNKNOWN, -1);
    if (detail == SHOWS_NOTHING || !type_info(base) || declared_type(c, note->expr) == to)
        return 0;
    if (note->expr->type == TYPE_UNKNOWN)
        return convert(c, place->slot, note->expr, detail == SHOWS_CASTS ? to : base, -1);
    if (detail != SHOWS_CASTS || (type_info(base)->flags & TYPE_PSEUDO) ||
        (to == note->expr->type && !note->is_explicit &&
         keeps_domain(c, place, declared_type(c, note->expr))))
        return 0;
    return convert(c, place->slot, note->expr, to, -1);
}

/* ---- calls and operators ---- */

static void gather_variadic(struct canonical *c, struct ast_func_call *call, uint32_t first)
{
    struct ast_array_expr *array = ast_new(c->arena, array_expr);
    for (uint32_t i = first; i < call->args->count; i++)
        array->elements = ast_list_add(c->arena, array->elements, call->args->items[i]);
    call->args->items[first] = &array->node;
    call->args->count = first + 1;
    call->variadic = true;
}

/* The fraction of a percentile is a double, and so are the numbers that it interpolates. */
static int write_percentile(struct canonical *c, struct ast_func_call *call)
{
    struct ast_node **slots[] = {&call->args->items[0],
                                 &ast_to(sort_by, call->order_by->items[0])->expr};
    for (int i = 0; i <= (strcmp(name_of(call), "percentile_cont") == 0); i++) {
        const struct bind_note *note = bind_trace_find(&c->binder, *slots[i]);
        uint32_t type = note ? note->expr->type : TYPE_FLOAT8;
        if (type != TYPE_FLOAT8 && type_info(type)->category == 'N' &&
            convert(c, slots[i], note->expr, TYPE_FLOAT8, -1))
            return c->err->code;
    }
    return 0;
}

static bool is_percentile(const struct ast_func_call *call)
{
    return call->within_group && call->args && strstr(name_of(call), "percentile_");
}

static void write_call(struct canonical *c, const struct tree_place *place)
{
    struct ast_func_call *call = ast_to(func_call, *place->slot);
    const struct func_info *func = find_function(c, call);
    const struct bind_note *arg =
        ast_count(call->args) == 1 ? bind_trace_find(&c->binder, call->args->items[0]) : NULL;
    /* In text(x), the name of a type stood for a cast, which the argument has now. */
    if (arg && arg->is_explicit && type_by_name(name_of(call), strlen(name_of(call))) &&
        call->form == AST_FORM_CALL && !ast_is(range_function_item, tree_parent(place)))
        *place->slot = call->args->items[0];
    if (!func || has_keywords(call, func))
        return;
    call->form = AST_FORM_CALL;
    if (!extension_has(func->oid) && !bind_find_routines(&c->binder, NULL, func->name))
        call->name = ast_name_list(c->arena, NULL, func->name);
    if (func->variadic && func->variadic != TYPE_ANY && !call->variadic &&
        ast_count(call->args) >= func->n_args)
        gather_variadic(c, call, func->n_args - 1u);
}

/* An extension's operator gets its marker, so that it is printed with a schema if it needs one. */
static void mark_operator(struct canonical *c, struct ast_a_expr *e, uint32_t oper)
{
    if (extension_has(oper) && (e->kind == AST_EXPR_OP || is_quantified(&e->node)))
        e->name = ast_name_list(c->arena, stored_name_of_object(c->arena, oper),
                                ast_string_at(e->name, e->name->count - 1));
}

/* A table's name that stands for its row is written as t.* where a star cannot be expanded. */
static void write_whole_row(struct canonical *c, const struct tree_place *place)
{
    struct ast_list *fields = ast_to(column_ref, *place->slot)->fields;
    const struct ast_node *parent = tree_parent(place);
    if (fields->count == 1 &&
        (ast_is(func_call, parent) || ast_is(a_expr, parent) || ast_is(null_test, parent)))
        ast_list_add(c->arena, fields, ast_new(c->arena, star));
}

int casts_write_out(struct canonical *c, const struct tree_place *place)
{
    struct ast_node *node = *place->slot;
    struct bind_note *note = bind_trace_find(&c->binder, node);
    int rc = 0;
    if (!note || is_syntax(place))
        return 0;
    if (ast_is(a_const, node) && note->expr->type != TYPE_UNKNOWN)
        rc = write_constant(c, place->slot, note->expr->type, -1);
    else if (ast_is(type_cast, node))
        rc = write_explicit_cast(c, place);
    else if (ast_is(func_call, node) && is_percentile(ast_to(func_call, node)))
        rc = write_percentile(c, ast_to(func_call, node));
    else if (ast_is(func_call, node))
        write_call(c, place);
    else if (ast_is(column_ref, node) && bind_is_row_made(note->expr))
        write_whole_row(c, place);
    else if (ast_is(a_expr, node))
        mark_operator(c, ast_to(a_expr, node), note->oper);
    if (!rc)
        rc = write_implicit_cast(c, place, note);
    intmap_put(&c->trace.notes, (uintptr_t)*place->slot, note);
    return rc;
}
