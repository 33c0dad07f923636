/* bind_xml.c: builds the syntax tree of the query that implements XMLTABLE. */
#include "planner/bind/bind_xml.h"

#include "planner/bind/bind_type.h"
#include "planner/catalog/catalog_type.h"

/* These names start with a control character so that they do not collide with names in the user's
 * expressions. */
#define ROWS_NAME "\x03rows"
#define CELLS_NAME                                                                                 \
    "\x03"                                                                                         \
    "cells"
#define NUMBER_NAME "\x03number"

static struct ast_node *make_const(struct arena *arena, const char *text, int64_t number)
{
    struct ast_a_const *c = ast_new(arena, a_const);
    c->kind = text ? AST_CONST_STRING : AST_CONST_INT;
    c->text = text;
    c->ival = number;
    return &c->node;
}

static struct ast_node *make_cast(struct arena *arena, struct ast_node *arg,
                                  struct ast_type_name *type)
{
    struct ast_type_cast *cast = ast_new(arena, type_cast);
    cast->arg = arg;
    cast->type = type;
    return &cast->node;
}

static struct ast_node *cast_to(struct arena *arena, struct ast_node *arg, const char *name)
{
    struct ast_type_name *type = ast_new(arena, type_name);
    type->names = ast_name_list(arena, "pg_catalog", name);
    return make_cast(arena, arg, type);
}

static struct ast_node *make_array(struct arena *arena, struct ast_list *items)
{
    struct ast_array_expr *array = ast_new(arena, array_expr);
    array->elements = items;
    return &array->node;
}

static struct ast_node *make_call(struct arena *arena, const char *name, struct ast_node **args,
                                  uint32_t n)
{
    struct ast_func_call *call = ast_new(arena, func_call);
    call->name = ast_name_list(arena, "pg_catalog", name);
    for (uint32_t i = 0; i < n; i++)
        call->args = ast_list_add(arena, call->args, args[i]);
    return &call->node;
}

static struct ast_node *make_column(struct arena *arena, const char *name)
{
    struct ast_column_ref *ref = ast_new(arena, column_ref);
    ref->fields = ast_name_list(arena, ROWS_NAME, name);
    return &ref->node;
}

static struct ast_node *make_coalesce(struct arena *arena, struct ast_node *first,
                                      struct ast_node *second)
{
    struct ast_coalesce_expr *either = ast_new(arena, coalesce_expr);
    either->args = ast_list_add(arena, ast_list_add(arena, NULL, first), second);
    return &either->node;
}

static struct ast_node *make_cell(struct arena *arena, const struct ast_xml_column *c,
                                  uint32_t type, uint32_t at)
{
    struct ast_a_indirection *cell = ast_new(arena, a_indirection);
    struct ast_a_indices *index = ast_new(arena, a_indices);
    index->upper = make_const(arena, NULL, at);
    cell->arg = make_column(arena, CELLS_NAME);
    cell->indirection = ast_list_add(arena, NULL, index);
    struct ast_node *value = make_cast(arena, &cell->node, c->type);
    if (c->default_value)
        value = make_coalesce(arena, value, make_cast(arena, c->default_value, c->type));

    /* The null has the type's collation "C", which wins over that of the text. */
    if (type == TYPE_NAME || type == TYPE_NAME_ARRAY) {
        struct ast_a_const *null = ast_new(arena, a_const);
        null->kind = AST_CONST_NULL;
        value = make_coalesce(arena, value, make_cast(arena, &null->node, c->type));
    }

    struct ast_node *args[] = {value, make_const(arena, c->name, 0)};
    return c->not_null ? make_call(arena, "cairn_xml_present", args, 2) : value;
}

static struct ast_node *make_rows(struct arena *arena, const struct ast_xml_table *t,
                                  struct ast_list *paths, const char *kinds)
{
    struct ast_list *pairs = NULL;
    for (uint32_t i = 0; i < ast_count(t->namespaces); i += 2) {
        struct ast_list *pair = ast_list_add(arena, NULL, t->namespaces->items[i]);
        pairs =
            ast_list_add(arena, pairs,
                         make_array(arena, ast_list_add(arena, pair, t->namespaces->items[i + 1])));
    }
    struct ast_node *args[] = {
        t->path, t->document, cast_to(arena, make_array(arena, pairs), "_text"),
        cast_to(arena, make_array(arena, paths), "_text"), make_const(arena, kinds, 0)};
    struct ast_range_function *rows = ast_new(arena, range_function);
    struct ast_range_function_item *item = ast_new(arena, range_function_item);
    item->func = make_call(arena, "cairn_xmltable", args, 5);
    rows->functions = ast_list_add(arena, NULL, item);
    rows->ordinality = true;
    rows->alias = ast_new(arena, alias);
    rows->alias->name = ROWS_NAME;
    rows->alias->columns = ast_name_list(arena, CELLS_NAME, NUMBER_NAME);
    return &rows->node;
}

int xml_table_query(struct binder *b, const struct ast_xml_table *table, struct ast_node **out,
                    struct err *err)
{
    struct arena *arena = b->arena;
    struct ast_select_stmt *select = ast_new(arena, select_stmt);
    struct ast_list *paths = NULL;
    char *kinds = arena_array(arena, char, ast_count(table->columns) + 1);
    for (uint32_t i = 0; i < ast_count(table->columns); i++) {
        const struct ast_xml_column *c = ast_to(xml_column, table->columns->items[i]);
        struct ast_res_target *target = ast_new(arena, res_target);
        uint32_t declared = 0;
        int32_t typmod;
        if (c->type &&
            bind_declared_type(b->opt, bind_type_meant(b, c->type), arena, &declared, &typmod, err))
            return err->code;
        if (c->type) {
            uint32_t type = catalog_type_base(b->view, declared, NULL);
            kinds[ast_count(paths)] = type == TYPE_XML                   ? 'x'
                                      : type_info(type)->category == 'N' ? 'n'
                                                                         : 't';
            paths = ast_list_add(arena, paths, c->path ? c->path : make_const(arena, c->name, 0));
        }
        target->name = c->name;
        target->val = c->type ? make_cell(arena, c, declared, ast_count(paths))
                              : cast_to(arena, make_column(arena, NUMBER_NAME), "int4");
        select->targets = ast_list_add(arena, select->targets, target);
    }
    select->from = ast_list_add(arena, NULL, make_rows(arena, table, paths, kinds));
    struct ast_range_subselect *query = ast_new(arena, range_subselect);
    query->lateral = true;
    query->query = &select->node;
    query->alias = table->alias ? table->alias : ast_new(arena, alias);
    query->alias->name = table->alias ? table->alias->name : "xmltable";
    *out = &query->node;
    return 0;
}
