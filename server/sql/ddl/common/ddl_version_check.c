/* ddl_version_check.c: determines the cluster version that a catalog object requires. */
#include "server/sql/ddl/common/ddl_version_check.h"

#include <stdlib.h>

#include "parser/parser.h"
#include "planner/catalog/catalog_type.h"
#include "planner/catalog/dependency.h"
#include "planner/catalog/routine.h"
#include "storage/kv_cluster_version.h"
#include "storage/tablet/store.h"
#include "types/func/func.h"
#include "types/stored/stored_name.h"
#include "types/type/array.h"
#include "types/type/type_module.h"

struct oid_range {
    uint16_t first, last;
};

static bool is_among(uint32_t oid, const struct oid_range *ranges, size_t n)
{
    for (size_t i = 0; i < n; i++)
        if (oid >= ranges[i].first && oid <= ranges[i].last)
            return true;
    return false;
}

static bool is_of_level_5(uint32_t oid)
{
    static const struct oid_range ranges[] = {
#include "server/sql/ddl/common/ddl_version_5.def"
    };
    return is_among(oid, ranges, sizeof ranges / sizeof *ranges);
}

static bool came_with_level_9(uint32_t oid)
{
    static const struct oid_range ranges[] = {
        {715, 715},   {817, 817},   {952, 958},   {964, 964},   {1004, 1004},  {1265, 1265},
        {1292, 1292}, {2790, 2796}, {2939, 2942}, {2945, 2948}, {3170, 3172},  {3415, 3415},
        {3457, 3460}, {5055, 5058}, {5060, 5060}, {5062, 5065}, {12770, 12770}};
    return is_among(oid, ranges, sizeof ranges / sizeof *ranges);
}

static bool came_with_level_12(uint32_t oid)
{
    static const struct oid_range ranges[] = {
#include "server/sql/ddl/common/ddl_version_12.def"
    };
    return is_among(oid, ranges, sizeof ranges / sizeof *ranges);
}

static bool is_catalog_row(uint32_t type)
{
    return (type & USER_TYPE_ROW) && user_type_object(type) < CATALOG_OID_FIRST;
}

/* Returns the cluster version that introduced the built-in function `name`, or 0 if version 5 has
 * it or it is not built in. The name is sufficient, because a new overload of an old function takes
 * new types, which are detected where they are named. */
static uint32_t level_of_function(const char *name)
{
    uint32_t first, n = func_find(name, strlen(name), &first), level = n ? KV_LEVEL_OPERATIONS : 0;
    for (uint32_t i = 0; i < n; i++) {
        uint32_t oid = func_by_name(first + i)->oid;
        if (is_of_level_5(oid))
            return 0;
        uint32_t own = came_with_level_12(oid)  ? KV_LEVEL_OPERATIONS
                       : came_with_level_9(oid) ? KV_LEVEL_LARGE
                                                : KV_LEVEL_OBJECTS;
        level = own < level ? own : level;
    }
    return level;
}

static uint32_t level_of_type(const char *name)
{
    const struct type_info *type = type_by_name(name, strlen(name));
    if (is_catalog_row(stored_name_oid(name)))
        return KV_LEVEL_OPERATIONS;
    if (type && (type->oid == TYPE_PG_SNAPSHOT || type->oid == TYPE_TXID_SNAPSHOT))
        return KV_LEVEL_LARGE;
    return type && type_needs_objects_level(type->oid) ? KV_LEVEL_OBJECTS : 0;
}

/* The feature that requires the highest cluster version among the expressions examined so far. */
struct newest {
    struct ddl *d;
    uint32_t level; /* The required cluster version, or 0 if version 5 supports everything. */
    const char *name;
    int rc;
    struct err *err;
};

static int note_level(struct ast_node *node, void *arg)
{
    struct newest *newest = arg;
    bool is_call = ast_is(func_call, node);
    uint32_t level = KV_LEVEL_OBJECTS;
    const char *name = NULL;
    if (ast_is(range_table_sample, node)) {
        name = "TABLESAMPLE";
    } else if (ast_is(a_const, node) && ast_to(a_const, node)->kind == AST_CONST_BIT) {
        name = "a bit string";
    } else if (is_call || ast_is(type_name, node)) {
        const struct ast_list *names =
            is_call ? ast_to(func_call, node)->name : ast_to(type_name, node)->names;
        name = ast_string_at(names, ast_count(names) - 1);
        level = is_call ? level_of_function(name) : level_of_type(name);
        if (is_call && stored_name_is_marker(ast_string_at(names, 0)) &&
            level == KV_LEVEL_OPERATIONS)
            level = 0; /* A user-defined function may have the name of a newer built-in one. */
    }
    if (name && level > newest->level) {
        newest->level = level;
        newest->name = name;
    }
    return 0;
}

static void read_text(void *arg, const struct cat_text *text)
{
    struct newest *newest = arg;
    struct arena *arena = newest->d->arena;
    struct parse_statement expression;
    struct parse_result parsed = {&expression, 1};
    size_t len = strlen(text->text);
    if (newest->rc)
        return;
    newest->rc = text->is_query
                     ? parse_sql(text->text, len, arena, NULL, &parsed, newest->err)
                     : parse_expression(text->text, len, arena, &expression.node, newest->err);
    for (uint32_t i = 0; !newest->rc && i < parsed.count; i++)
        ast_walk(parsed.statements[i].node, arena, note_level, newest);
}

static bool is_of_level_9(const struct cat_column *c)
{
    uint32_t type = array_element_type(c->type_oid) ? array_element_type(c->type_oid) : c->type_oid;
    return type == TYPE_PG_SNAPSHOT || type == TYPE_TXID_SNAPSHOT || type == TYPE_TID;
}

int ddl_level_check_kind(struct ddl *d, const struct cat_object *obj, struct err *err)
{
    bool is_new = obj->type && is_of_level_9(&obj->type->base);
    for (uint32_t i = 0; obj->relation && i < obj->relation->n_columns; i++)
        is_new |= is_of_level_9(&obj->relation->columns[i]);
    if (!is_new)
        return 0;
    const char *what = arena_printf(d->arena, "store \"%s\"", obj->name);
    return kv_level_known(d->task, d->s->node->kv, KV_LEVEL_LARGE, what, err);
}

static bool has_catalog_rows(const struct cat_object *obj)
{
    bool found = (obj->type && is_catalog_row(obj->type->base.type_oid)) ||
                 (obj->function && is_catalog_row(obj->function->result));
    for (uint32_t i = 0; obj->relation && i < obj->relation->n_columns; i++)
        found |= is_catalog_row(obj->relation->columns[i].type_oid);
    for (uint32_t i = 0; obj->function && i < obj->function->n_params; i++)
        found |= is_catalog_row(obj->function->params[i].type);
    return found;
}

int ddl_level_check_texts(struct ddl *d, const struct cat_object *obj, struct err *err)
{
    const struct store *store = d->s->node->store;
    const struct cat_relation *r = obj->relation;
    struct newest newest = {d};
    for (uint32_t i = 0; r && i < r->n_columns; i++)
        if ((r->columns[i].type_oid == TYPE_XML || r->columns[i].type_oid == TYPE_XML_ARRAY) &&
            kv_level_known(d->task, d->s->node->kv, KV_LEVEL_GRANTS, "store xml", err))
            return err->code;
    if (!store || store_level(store) >= KV_LEVEL_OPERATIONS)
        return 0;
    if (has_catalog_rows(obj))
        newest = (struct newest){d, KV_LEVEL_OPERATIONS, "the row type of a system catalog"};
    newest.err = err;
    cat_texts_visit(obj, read_text, &newest);
    if (newest.rc || !newest.level)
        return newest.rc;
    const char *what = arena_printf(d->arena, "store an expression with %s", newest.name);
    return kv_level_known(d->task, d->s->node->kv, newest.level, what, err);
}
