/* ast_print_object.c: prints the statements that define types, routines and other objects. */
#include <string.h>

#include "parser/ast_print_int.h"

/* ---- parts ---- */

static void print_object_with_args(struct printer *p, const void *node)
{
    const struct ast_object_with_args *o = node;
    print_dotted(p, o->name);
    if (o->args_unspecified)
        return;
    print_text(p, "(");
    print_list(p, o->args, ", ");
    print_text(p, ")");
}

static void print_cast_types(struct printer *p, const struct ast_type_cast *types)
{
    print_text(p, "(");
    print_child(p, types->arg);
    print_text(p, " AS ");
    print_child(p, &types->type->node);
    print_text(p, ")");
}

static void print_func_param(struct printer *p, const void *node)
{
    static const char *const words[] = {"", "IN ", "OUT ", "INOUT ", "VARIADIC ", ""};
    const struct ast_func_param *f = node;
    print_text(p, words[f->mode]);
    if (f->name) {
        print_name(p, f->name);
        print_text(p, " ");
    }
    print_child(p, f->type);
    print_clause(p, " DEFAULT ", f->default_value);
}

/* ---- objects by name ---- */

/* The last string of a name after all before it: "t.c" of (t, c) is `c ON t`. */
static void print_on_name(struct printer *p, const struct ast_list *name, const char *on)
{
    print_name(p, ast_string_at(name, name->count - 1));
    print_text(p, on);
    for (uint32_t i = 0; i + 1 < name->count; i++) {
        print_text(p, i ? "." : "");
        print_name(p, ast_string_at(name, i));
    }
}

static bool is_part_of_relation(enum ast_object_kind kind)
{
    return kind == AST_OBJ_TRIGGER || kind == AST_OBJ_RULE || kind == AST_OBJ_POLICY ||
           kind == AST_OBJ_TABCONSTRAINT || kind == AST_OBJ_DOMCONSTRAINT;
}

static void print_operator_name(struct printer *p, const struct ast_list *name)
{
    for (uint32_t i = 0; i + 1 < name->count; i++) {
        print_name(p, ast_string_at(name, i));
        print_text(p, ".");
    }
    print_text(p, ast_string_at(name, name->count - 1));
}

void print_object(struct printer *p, enum ast_object_kind kind, const struct ast_node *object)
{
    if (ast_is(node_list, object) && is_part_of_relation(kind)) {
        print_on_name(p, ast_to(node_list, object)->items,
                      kind == AST_OBJ_DOMCONSTRAINT ? " ON DOMAIN " : " ON ");
    } else if (ast_is(node_list, object)) {
        print_dotted(p, ast_to(node_list, object)->items);
    } else if (ast_is(string, object)) {
        print_name(p, ast_to(string, object)->text);
    } else if (ast_is(object_with_args, object) && kind == AST_OBJ_OPERATOR) {
        const struct ast_object_with_args *o = ast_to(object_with_args, object);
        print_operator_name(p, o->name);
        print_text(p, o->args->count == 1 ? " (NONE, " : " (");
        print_list(p, o->args, ", ");
        print_text(p, ")");
    } else if (ast_is(object_with_args, object) && kind == AST_OBJ_AGGREGATE &&
               !ast_to(object_with_args, object)->args) {
        print_dotted(p, ast_to(object_with_args, object)->name);
        print_text(p, "(*)");
    } else if (kind == AST_OBJ_CAST) {
        print_cast_types(p, ast_to(type_cast, object));
    } else {
        print_child(p, object);
    }
}

static void print_create_cast_stmt(struct printer *p, const void *node)
{
    const struct ast_create_cast_stmt *s = node;
    print_text(p, "CREATE CAST ");
    print_cast_types(p, s->types);
    print_text(p, s->function ? " WITH FUNCTION " : s->inout ? " WITH INOUT" : " WITHOUT FUNCTION");
    if (s->function)
        print_child(p, &s->function->node);
    print_text(p, s->is_implicit ? " AS IMPLICIT" : s->is_assignment ? " AS ASSIGNMENT" : "");
}

static void print_drop_stmt(struct printer *p, const void *node)
{
    const struct ast_drop_stmt *s = node;
    print_text(p, "DROP ");
    print_text(p, ast_object_kind_name(s->kind));
    print_text(p, s->concurrent ? " CONCURRENTLY" : "");
    print_text(p, s->missing_ok ? " IF EXISTS " : " ");
    for (uint32_t i = 0; i < s->objects->count; i++) {
        print_text(p, i ? ", " : "");
        print_object(p, s->kind, s->objects->items[i]);
    }
    print_behavior(p, s->behavior);
}

static void print_comment_stmt(struct printer *p, const void *node)
{
    const struct ast_comment_stmt *s = node;
    print_text(p, "COMMENT ON ");
    print_text(p, s->kind == AST_OBJ_DOMCONSTRAINT ? "CONSTRAINT" : ast_object_kind_name(s->kind));
    print_text(p, " ");
    print_object(p, s->kind, s->object);
    print_text(p, " IS ");
    if (s->text)
        print_literal(p, s->text);
    else
        print_text(p, "NULL");
}

static void print_rename_stmt(struct printer *p, const void *node)
{
    const struct ast_rename_stmt *s = node;
    enum ast_object_kind kind = s->relation ? s->relation_kind : s->kind;
    if (s->kind == AST_OBJ_DOMCONSTRAINT)
        kind = AST_OBJ_DOMAIN;
    print_text(p, "ALTER ");
    print_text(p, ast_object_kind_name(kind));
    print_text(p, s->missing_ok ? " IF EXISTS " : " ");
    print_child(p, s->relation);
    if (s->object)
        print_object(p, kind, s->object);
    if (!s->relation && !s->object)
        print_name(p, s->sub_name);
    print_text(p, " RENAME ");
    if (s->relation || s->object) {
        static const char *const words[] = {[AST_OBJ_COLUMN] = "COLUMN ",
                                            [AST_OBJ_ATTRIBUTE] = "ATTRIBUTE ",
                                            [AST_OBJ_TABCONSTRAINT] = "CONSTRAINT ",
                                            [AST_OBJ_DOMCONSTRAINT] = "CONSTRAINT "};
        if (s->sub_name) {
            print_text(p, words[s->kind]);
            print_name(p, s->sub_name);
            print_text(p, " ");
        }
    }
    print_text(p, "TO ");
    print_name(p, s->new_name);
    print_behavior(p, s->behavior);
}

static void print_alter_schema_stmt(struct printer *p, const void *node)
{
    const struct ast_alter_schema_stmt *s = node;
    print_text(p, "ALTER ");
    print_text(p, ast_object_kind_name(s->kind));
    print_text(p, s->missing_ok ? " IF EXISTS " : " ");
    print_child(p, s->relation);
    if (s->object)
        print_object(p, s->kind, s->object);
    print_text(p, " SET SCHEMA ");
    print_name(p, s->new_schema);
}

static void print_alter_owner_stmt(struct printer *p, const void *node)
{
    const struct ast_alter_owner_stmt *s = node;
    print_text(p, "ALTER ");
    print_text(p, ast_object_kind_name(s->kind));
    print_text(p, " ");
    print_object(p, s->kind, s->object);
    print_clause(p, " OWNER TO ", s->owner);
}

static void print_create_schema_stmt(struct printer *p, const void *node)
{
    const struct ast_create_schema_stmt *s = node;
    print_text(p, s->if_not_exists ? "CREATE SCHEMA IF NOT EXISTS" : "CREATE SCHEMA");
    if (s->name)
        print_verb(p, " ", s->name, "");
    print_clause(p, " AUTHORIZATION ", s->owner);
    for (uint32_t i = 0; i < ast_count(s->elements); i++)
        print_clause(p, " ", s->elements->items[i]);
}

/* ---- types and functions ---- */

static void print_create_domain_stmt(struct printer *p, const void *node)
{
    const struct ast_create_domain_stmt *s = node;
    print_text(p, "CREATE DOMAIN ");
    print_dotted(p, s->name);
    print_clause(p, " AS ", s->type);
    if (s->collation) {
        print_text(p, " COLLATE ");
        print_dotted(p, s->collation);
    }
    for (uint32_t i = 0; i < ast_count(s->constraints); i++)
        print_clause(p, " ", s->constraints->items[i]);
}

static void print_alter_domain_stmt(struct printer *p, const void *node)
{
    const struct ast_alter_domain_stmt *s = node;
    print_text(p, "ALTER DOMAIN ");
    print_dotted(p, s->name);
    print_text(p, " ");
    print_text(p, s->action);
    print_text(p, strcmp(s->action, "drop") == 0 || strcmp(s->action, "validate") == 0
                      ? " CONSTRAINT "
                      : " ");
    print_text(p, s->missing_ok ? "IF EXISTS " : "");
    if (s->constraint)
        print_name(p, s->constraint);
    print_child(p, s->def);
    print_behavior(p, s->behavior);
}

static void print_create_type(struct printer *p, const struct ast_list *name, const char *as)
{
    print_text(p, "CREATE TYPE ");
    print_dotted(p, name);
    print_text(p, as);
}

static void print_create_enum_stmt(struct printer *p, const void *node)
{
    const struct ast_create_enum_stmt *s = node;
    print_create_type(p, s->name, " AS ENUM (");
    print_list(p, s->values, ", ");
    print_text(p, ")");
}

static void print_alter_enum_stmt(struct printer *p, const void *node)
{
    const struct ast_alter_enum_stmt *s = node;
    print_text(p, "ALTER TYPE ");
    print_dotted(p, s->name);
    if (s->old_value) {
        print_text(p, " RENAME VALUE ");
        print_literal(p, s->old_value);
        print_text(p, " TO ");
        print_literal(p, s->new_value);
        return;
    }
    print_text(p, s->if_not_exists ? " ADD VALUE IF NOT EXISTS " : " ADD VALUE ");
    print_literal(p, s->new_value);
    if (s->neighbor) {
        print_text(p, s->after ? " AFTER " : " BEFORE ");
        print_literal(p, s->neighbor);
    }
}

static void print_composite_type_stmt(struct printer *p, const void *node)
{
    const struct ast_composite_type_stmt *s = node;
    print_create_type(p, s->name, " AS (");
    print_list(p, s->columns, ", ");
    print_text(p, ")");
}

static void print_create_range_stmt(struct printer *p, const void *node)
{
    const struct ast_create_range_stmt *s = node;
    print_create_type(p, s->name, " AS RANGE ");
    print_reloptions(p, s->params);
}

static void print_define_stmt(struct printer *p, const void *node)
{
    const struct ast_define_stmt *s = node;
    print_text(p, s->is_alter ? "ALTER " : "CREATE ");
    print_text(p, ast_object_kind_name(s->kind));
    print_text(p, !s->if_not_exists ? " " : s->is_alter ? " IF EXISTS " : " IF NOT EXISTS ");
    print_dotted(p, s->name);
    print_text(p, s->options ? "" : " REFRESH VERSION");
    if (s->kind == AST_OBJ_EVENT_TRIGGER) {
        print_event_trigger(p, s);
    } else if (s->kind == AST_OBJ_STATISTICS) {
        print_format(p, " SET STATISTICS %d",
                     (int)ast_to(a_const, print_option_at(s->options, 0)->arg)->ival);
    } else if (s->options) {
        print_text(p, " ");
        print_reloptions(p, s->options);
    }
}

static void print_alter_mapping_stmt(struct printer *p, const void *node)
{
    const struct ast_alter_mapping_stmt *s = node;
    print_text(p, "ALTER TEXT SEARCH CONFIGURATION ");
    print_dotted(p, s->name);
    print_text(p, s->adds ? " ADD MAPPING" : s->dictionaries ? " ALTER MAPPING" : " DROP MAPPING");
    print_text(p, s->missing_ok ? " IF EXISTS" : "");
    for (uint32_t i = 0; i < ast_count(s->tokens); i++) {
        print_text(p, i ? ", " : " FOR ");
        print_name(p, ast_string_at(s->tokens, i));
    }
    for (uint32_t i = 0; i < ast_count(s->dictionaries); i++) {
        print_text(p, i == s->replaces ? " WITH " : i ? ", " : " REPLACE ");
        print_dotted(p, ast_to(node_list, s->dictionaries->items[i])->items);
    }
}

static void print_create_stats_stmt(struct printer *p, const void *node)
{
    const struct ast_create_stats_stmt *s = node;
    print_text(p, s->if_not_exists ? "CREATE STATISTICS IF NOT EXISTS " : "CREATE STATISTICS ");
    if (s->name)
        print_dotted(p, s->name);
    for (uint32_t i = 0; i < ast_count(s->kinds); i++) {
        print_text(p, i ? ", " : " (");
        print_name(p, ast_string_at(s->kinds, i));
    }
    print_text(p, s->kinds ? ") ON (" : " ON (");
    print_list(p, s->columns, "), (");
    print_clause(p, ") FROM ", s->relation);
}

static void print_func_option(struct printer *p, const struct ast_def_elem *o)
{
    static const struct {
        const char *name;
        const char *words[2]; /* of false and true; the second alone stands before a value */
    } known[] = {{"strict", {" CALLED ON NULL INPUT", " STRICT"}},
                 {"window", {"", " WINDOW"}},
                 {"security", {" SECURITY INVOKER", " SECURITY DEFINER"}},
                 {"leakproof", {" NOT LEAKPROOF", " LEAKPROOF"}},
                 {"language", {"", " LANGUAGE "}},
                 {"cost", {"", " COST "}},
                 {"rows", {"", " ROWS "}},
                 {"set", {"", " "}}};
    for (size_t i = 0; i < sizeof known / sizeof known[0]; i++) {
        if (strcmp(known[i].name, o->name) != 0)
            continue;
        bool boolean = ast_is(a_const, o->arg) && ast_to(a_const, o->arg)->kind == AST_CONST_BOOL;
        print_text(p, known[i].words[boolean ? ast_to(a_const, o->arg)->ival : 1]);
        print_child(p, boolean ? NULL : o->arg);
        return;
    }
    if (strcmp(o->name, "as") == 0) {
        print_text(p, " AS ");
        print_list(p, ast_to(node_list, o->arg)->items, ", ");
    } else if (strcmp(o->name, "transform") == 0) {
        const struct ast_list *types = ast_to(node_list, o->arg)->items;
        for (uint32_t i = 0; i < types->count; i++)
            print_clause(p, i ? ", FOR TYPE " : " TRANSFORM FOR TYPE ", types->items[i]);
    } else if (strcmp(o->name, "support") == 0) {
        print_text(p, " SUPPORT ");
        print_dotted(p, ast_to(node_list, o->arg)->items);
    } else if (strcmp(o->name, "parallel") == 0) {
        print_verb(p, " PARALLEL ", ast_to(string, o->arg)->text, "");
    } else { /* volatility */
        print_format(p, " %s", ast_to(string, o->arg)->text);
    }
}

static void print_return_stmt(struct printer *p, const void *node)
{
    print_clause(p, "RETURN ", ast_to(return_stmt, node)->value);
}

static void print_sql_body(struct printer *p, const struct ast_node *body)
{
    if (!body)
        return;
    if (ast_is(return_stmt, body)) {
        print_clause(p, " ", body);
        return;
    }
    const struct ast_list *items = ast_to(node_list, body)->items;
    print_text(p, " BEGIN ATOMIC ");
    for (uint32_t i = 0; i < ast_count(items); i++) {
        print_child(p, items->items[i]);
        print_text(p, "; ");
    }
    print_text(p, "END");
}

static bool is_table_param(const struct ast_node *param)
{
    return ast_to(func_param, param)->mode == AST_PARAM_TABLE;
}

static void print_params(struct printer *p, const struct ast_list *params, bool table)
{
    bool first = true;
    for (uint32_t i = 0; i < ast_count(params); i++) {
        if (is_table_param(params->items[i]) != table)
            continue;
        print_text(p, first ? "" : ", ");
        print_child(p, params->items[i]);
        first = false;
    }
}

static void print_defined(struct printer *p, const struct ast_create_function_stmt *s)
{
    print_text(p, s->is_operator ? "OPERATOR " : "AGGREGATE ");
    (s->is_operator ? print_operator_name : print_dotted)(p, s->name);
    if (s->is_aggregate) {
        print_text(p, s->params ? "(" : "(*");
        print_params(p, s->params, false);
        print_text(p, ")");
    }
    print_text(p, " ");
    print_reloptions(p, s->options);
}

static void print_create_function_stmt(struct printer *p, const void *node)
{
    const struct ast_create_function_stmt *s = node;
    uint32_t n = ast_count(s->params);
    bool table = n && is_table_param(s->params->items[n - 1]);
    print_text(p, s->replace ? "CREATE OR REPLACE " : "CREATE ");
    if (s->is_aggregate || s->is_operator) {
        print_defined(p, s);
        return;
    }
    print_text(p, s->is_procedure ? "PROCEDURE " : "FUNCTION ");
    print_dotted(p, s->name);
    print_text(p, "(");
    print_params(p, s->params, false);
    print_text(p, ")");
    if (table) {
        print_text(p, " RETURNS TABLE (");
        print_params(p, s->params, true);
        print_text(p, ")");
    } else {
        print_clause(p, " RETURNS ", s->returns);
    }
    for (uint32_t i = 0; i < ast_count(s->options); i++)
        print_func_option(p, print_option_at(s->options, i));
    print_sql_body(p, s->sql_body);
}

static void print_alter_function_stmt(struct printer *p, const void *node)
{
    const struct ast_alter_function_stmt *s = node;
    print_text(p, "ALTER ");
    print_format(p, "%s ", ast_object_kind_name(s->kind));
    print_object(p, s->kind, &s->func->node);
    if (s->kind == AST_OBJ_OPERATOR) {
        print_text(p, " SET ");
        print_reloptions(p, s->actions);
        return;
    }
    for (uint32_t i = 0; i < s->actions->count; i++)
        print_func_option(p, print_option_at(s->actions, i));
}

/* ---- databases, roles, rights ---- */

static void print_database_options(struct printer *p, const struct ast_list *options)
{
    for (uint32_t i = 0; i < ast_count(options); i++) {
        const struct ast_def_elem *o = print_option_at(options, i);
        print_text(p, " ");
        print_text(p, strcmp(o->name, "connection_limit") == 0 ? "CONNECTION LIMIT" : o->name);
        print_text(p, " = ");
        print_text(p, o->arg ? "" : "DEFAULT");
        print_child(p, o->arg);
    }
}

static void print_create_extension_stmt(struct printer *p, const void *node)
{
    const struct ast_create_extension_stmt *s = node;
    print_verb(p, s->if_not_exists ? "CREATE EXTENSION IF NOT EXISTS " : "CREATE EXTENSION ",
               s->name, "");
    for (uint32_t i = 0; i < ast_count(s->options); i++) {
        const struct ast_def_elem *o = print_option_at(s->options, i);
        print_text(p, strcmp(o->name, "schema") == 0    ? " SCHEMA "
                      : strcmp(o->name, "version") == 0 ? " VERSION "
                                                        : " CASCADE");
        if (strcmp(o->name, "version") == 0)
            print_literal(p, ast_to(string, o->arg)->text);
        else if (o->arg)
            print_name(p, ast_to(string, o->arg)->text);
    }
}

static void print_alter_depends_stmt(struct printer *p, const void *node)
{
    const struct ast_alter_depends_stmt *s = node;
    print_text(p, "ALTER ");
    print_text(p, ast_object_kind_name(s->kind));
    print_text(p, " ");
    print_object(p, s->kind, s->object);
    print_text(p, s->is_removed ? " NO" : "");
    print_verb(p, " DEPENDS ON EXTENSION ", s->extension, "");
}

static void print_alter_extension_stmt(struct printer *p, const void *node)
{
    const struct ast_alter_extension_stmt *s = node;
    print_verb(p, "ALTER EXTENSION ", s->name, "");
    if (s->object) {
        print_text(p, s->is_drop ? " DROP " : " ADD ");
        print_text(p, ast_object_kind_name(s->kind));
        print_text(p, " ");
        print_object(p, s->kind, s->object);
        return;
    }
    print_text(p, s->version ? " UPDATE TO " : " UPDATE");
    if (s->version)
        print_literal(p, s->version);
}

static void print_create_database_stmt(struct printer *p, const void *node)
{
    const struct ast_create_database_stmt *s = node;
    print_verb(p, "CREATE DATABASE ", s->name, "");
    print_database_options(p, s->options);
}

static void print_alter_database_stmt(struct printer *p, const void *node)
{
    const struct ast_alter_database_stmt *s = node;
    print_verb(p, "ALTER DATABASE ", s->name, s->options ? "" : " REFRESH COLLATION VERSION");
    print_database_options(p, s->options);
}

static void print_alter_database_set_stmt(struct printer *p, const void *node)
{
    const struct ast_alter_database_set_stmt *s = node;
    print_verb(p, "ALTER DATABASE ", s->name, "");
    print_clause(p, " ", s->set);
}

static void print_drop_database_stmt(struct printer *p, const void *node)
{
    const struct ast_drop_database_stmt *s = node;
    print_verb(p, s->missing_ok ? "DROP DATABASE IF EXISTS " : "DROP DATABASE ", s->name, "");
    for (uint32_t i = 0; i < ast_count(s->options); i++)
        print_text(p, i ? ", FORCE" : " (FORCE");
    print_text(p, s->options ? ")" : "");
}

print_fn *print_object_fn(enum ast_tag tag)
{
    static print_fn *const printers[AST_TAG_COUNT] = {
        [AST_object_with_args] = print_object_with_args,
        [AST_func_param] = print_func_param,
        [AST_drop_stmt] = print_drop_stmt,
        [AST_comment_stmt] = print_comment_stmt,
        [AST_rename_stmt] = print_rename_stmt,
        [AST_alter_schema_stmt] = print_alter_schema_stmt,
        [AST_alter_owner_stmt] = print_alter_owner_stmt,
        [AST_create_schema_stmt] = print_create_schema_stmt,
        [AST_create_domain_stmt] = print_create_domain_stmt,
        [AST_alter_domain_stmt] = print_alter_domain_stmt,
        [AST_create_enum_stmt] = print_create_enum_stmt,
        [AST_alter_enum_stmt] = print_alter_enum_stmt,
        [AST_composite_type_stmt] = print_composite_type_stmt,
        [AST_create_range_stmt] = print_create_range_stmt,
        [AST_create_cast_stmt] = print_create_cast_stmt,
        [AST_create_stats_stmt] = print_create_stats_stmt,
        [AST_define_stmt] = print_define_stmt,
        [AST_alter_mapping_stmt] = print_alter_mapping_stmt,
        [AST_create_function_stmt] = print_create_function_stmt,
        [AST_return_stmt] = print_return_stmt,
        [AST_alter_function_stmt] = print_alter_function_stmt,
        [AST_create_extension_stmt] = print_create_extension_stmt,
        [AST_alter_depends_stmt] = print_alter_depends_stmt,
        [AST_alter_extension_stmt] = print_alter_extension_stmt,
        [AST_create_database_stmt] = print_create_database_stmt,
        [AST_alter_database_stmt] = print_alter_database_stmt,
        [AST_alter_database_set_stmt] = print_alter_database_set_stmt,
        [AST_drop_database_stmt] = print_drop_database_stmt,
    };
    return printers[tag];
}
