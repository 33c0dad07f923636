/* bind_type.c: type names of the grammar to type OIDs and modifiers. */
#include "planner/bind/bind_type.h"

#include <string.h>

#include "parser/parser.h"
#include "planner/bind/schema_helper.h"
#include "planner/catalog/catalog_extension.h"
#include "planner/catalog/catalog_type.h"
#include "types/type/array.h"
#include "types/type/scalar/scalar_io.h"
#include "types/type/type_module.h"

static int refuse_expression(struct err *err)
{
    return err_set(err, ERR_SYNTAX_ERROR, "type modifiers must be simple constants or identifiers");
}

static int read_text_mod(const struct ast_node *item, int32_t *out, struct err *err)
{
    const struct ast_a_const *c = ast_is(a_const, item) ? ast_to(a_const, item) : NULL;
    int64_t value;
    if (!c || !c->text)
        return refuse_expression(err);
    if (scalar_int_in(c->text, strlen(c->text), INT32_MIN, INT32_MAX, "integer", &value, err))
        return err->code;
    *out = (int32_t)value;
    return 0;
}

/* Returns the text of an identifier or a constant, or NULL for any other expression. */
static const char *find_word(const struct ast_node *item, struct arena *arena)
{
    if (ast_is(column_ref, item)) {
        const struct ast_list *fields = ast_to(column_ref, item)->fields;
        bool is_name = ast_count(fields) == 1 && ast_is(string, fields->items[0]);
        return is_name ? ast_string_at(fields, 0) : NULL;
    }
    const struct ast_a_const *c = ast_is(a_const, item) ? ast_to(a_const, item) : NULL;
    if (c && c->kind == AST_CONST_INT)
        return arena_printf(arena, "%d", (int32_t)c->ival);
    return c ? c->text : NULL;
}

static int read_mods(const struct ast_type_name *name, uint32_t type, struct arena *arena,
                     int32_t *mods, uint32_t *n, struct err *err)
{
    *n = ast_count(name->typmods);
    if (*n > 4)
        return err_set(err, ERR_INVALID_PARAMETER_VALUE, "invalid type modifier");
    const struct type_modifier *modifier = *n ? type_module_modifier(type) : NULL;
    bool has_word = modifier && modifier->read_word;
    if (has_word) {
        const char *word = find_word(name->typmods->items[0], arena);
        if (word ? modifier->read_word(word, mods, err) : refuse_expression(err))
            return err->code;
    }
    for (uint32_t i = has_word; i < *n; i++) {
        const struct ast_node *item = name->typmods->items[i];
        if (ast_is(a_const, item) && ast_to(a_const, item)->kind == AST_CONST_INT)
            mods[i] = (int32_t)ast_to(a_const, item)->ival;
        else if (ast_is(integer, item))
            mods[i] = (int32_t)ast_to(integer, item)->value;
        else if (read_text_mod(item, &mods[i], err))
            return err->code;
    }
    return 0;
}

static int refuse_absent(const char *text, struct err *err)
{
    if (strcmp(text, "xml") == 0 || strcmp(text, "ltxtquery") == 0)
        return err_set(err, ERR_FEATURE_NOT_SUPPORTED, "type %s is not supported", text);
    return 0;
}

const struct ast_type_name *bind_type_meant(const struct binder *b,
                                            const struct ast_type_name *name)
{
    const char *text = ast_string_at(name->names, 0);
    if (!b->view_depth || ast_count(name->names) > 1)
        return name;
    const struct type_info *t = type_by_name(text, strlen(text));
    if (!t || extension_has(t->oid) || !catalog_type_ahead(b->view, text))
        return name;
    struct ast_type_name *qualified = arena_memdup(b->arena, name, sizeof *name);
    qualified->names = ast_name_list(b->arena, "pg_catalog", text);
    return qualified;
}

/* What is compiled in stands where pg_catalog does on the search path. */
static int find_type(const struct planner_options *options, const struct ast_type_name *name,
                     struct arena *arena, uint32_t *type, struct err *err)
{
    uint32_t parts = ast_count(name->names);
    const char *text = ast_string_at(name->names, parts - 1);
    const char *schema = parts > 1 ? ast_string_at(name->names, parts - 2) : NULL;
    bool built_in = !schema || strcmp(schema, "pg_catalog") == 0;
    const struct type_info *t = built_in ? type_by_name(text, strlen(text)) : NULL;
    *type = t && !extension_has(t->oid) ? t->oid : catalog_type_named(options->view, schema, text);
    uint32_t ahead = t && !schema ? catalog_type_ahead(options->view, text) : 0;
    *type = ahead ? ahead : *type;
    if (t && !schema && options->sealed_extension && catalog_builtin_schema(options->view, t->oid))
        *type = t->oid;
    if (!*type)
        *type = schema_helper_find_type(name->names);
    if (*type)
        return 0;
    if (built_in && refuse_absent(text, err))
        return err->code;
    if (schema && !catalog_view_namespace(options->view, schema))
        return err_set(err, ERR_INVALID_SCHEMA_NAME, "schema \"%s\" does not exist", schema);
    return err_set(err, ERR_UNDEFINED_OBJECT, "type \"%s%s%s%s\" does not exist",
                   schema ? schema : "", schema ? "." : "", text,
                   ast_count(name->array_bounds) ? "[]" : "");
}

static int take_array(const struct planner_options *options, uint32_t *type, struct arena *arena,
                      struct err *err)
{
    const struct cat_object *domain = catalog_domain(options->view, *type);
    uint32_t array = array_type_of(catalog_type_base(options->view, *type, NULL));
    if (domain && !array)
        return err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                       "an array of a domain over an array is not supported");
    if (!array)
        return err_set(err, ERR_UNDEFINED_OBJECT, "could not find array type for data type %s",
                       type_name(*type, arena));
    *type = domain ? *type | USER_TYPE_ARRAY : array;
    return 0;
}

int bind_declared_type(const struct planner_options *options, const struct ast_type_name *name,
                       struct arena *arena, uint32_t *type, int32_t *typmod, struct err *err)
{
    if (name->setof || name->percent_type)
        return err_set(err, ERR_FEATURE_NOT_SUPPORTED, "%s in a type name is not supported",
                       name->setof ? "SETOF" : "%TYPE");
    int32_t mods[4];
    uint32_t n_mods = 0;
    *typmod = -1;
    int rc = find_type(options, name, arena, type, err);
    if (rc == 0)
        rc = read_mods(name, *type, arena, mods, &n_mods, err);
    if (rc == 0 && n_mods && *type >= USER_TYPE_FIRST)
        rc = err_set(err, ERR_SYNTAX_ERROR, "type modifier is not allowed for type \"%s\"",
                     ast_string_at(name->names, ast_count(name->names) - 1));
    if (rc == 0 && n_mods)
        rc = type_mod_in(*type, mods, n_mods, typmod, err);
    if (rc == 0 && ast_count(name->array_bounds))
        rc = take_array(options, type, arena, err);
    if (rc && options->text)
        err_position(err, parse_position(options->text, options->text_len, name->node.at));
    return rc;
}

int bind_type_name(const struct planner_options *options, const struct ast_type_name *name,
                   struct arena *arena, uint32_t *type, int32_t *typmod, struct err *err)
{
    int rc = bind_declared_type(options, name, arena, type, typmod, err);
    if (rc == 0)
        *type = catalog_type_base(options->view, *type, typmod);
    return rc;
}
