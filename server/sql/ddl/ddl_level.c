#include "server/sql/ddl/ddl_level.h"

#include "parser/parser.h"
#include "planner/catalog/catalog_type.h"
#include "planner/catalog/column_group.h"
#include "planner/catalog/text_search.h"
#include "storage/kv_level.h"
#include "storage/tablet/store.h"
#include "types/func/func.h"
#include "types/type/form.h"

static bool is_of_level_5(uint32_t oid)
{
    static const struct {
        uint16_t first, last;
    } ranges[] = {
#include "server/sql/ddl/ddl_level_5.def"
    };
    for (size_t i = 0; i < sizeof ranges / sizeof *ranges; i++)
        if (oid >= ranges[i].first && oid <= ranges[i].last)
            return true;
    return false;
}

/* By name: a new overload of an old one has arguments of new types, which are named somewhere. */
static bool is_recent_function(const char *name)
{
    uint32_t first, n = func_find(name, strlen(name), &first);
    for (uint32_t i = 0; i < n; i++)
        if (is_of_level_5(func_by_name(first + i)->oid))
            return false;
    return n > 0;
}

static bool is_recent_type(const char *name)
{
    const struct type_info *type = type_by_name(name, strlen(name));
    return type && type_is_recent(type->oid);
}

/* NULL: level 5 knows this node. */
static const char *name_if_recent(const struct ast_node *node)
{
    bool is_call = ast_is(func_call, node);
    if (ast_is(range_table_sample, node))
        return "TABLESAMPLE";
    if (ast_is(a_const, node) && ast_to(a_const, node)->kind == AST_CONST_BIT)
        return "a bit string";
    if (!is_call && !ast_is(type_name, node))
        return NULL;
    const struct ast_list *names =
        is_call ? ast_to(func_call, node)->name : ast_to(type_name, node)->names;
    const char *name = ast_string_at(names, ast_count(names) - 1);
    return (is_call ? is_recent_function(name) : is_recent_type(name)) ? name : NULL;
}

static int find_recent(struct ast_node *node, void *found)
{
    return (*(const char **)found = name_if_recent(node)) ? -1 : 0;
}

static int check_text(struct ddl *d, const char *bound, bool is_query, struct err *err)
{
    struct parse_result parsed;
    struct ast_node *tree;
    const char *name = NULL;
    if (!bound)
        return 0;
    if (is_query ? parse_sql(bound, strlen(bound), d->arena, NULL, &parsed, err)
                 : parse_expression(bound, strlen(bound), d->arena, &tree, err))
        return err->code;
    ast_walk(is_query ? parsed.statements[0].node : tree, d->arena, find_recent, &name);
    if (!name)
        return 0;
    const char *what = arena_printf(d->arena, "store an expression with %s", name);
    return kv_level_known(d->task, d->s->node->kv, KV_LEVEL_OBJECTS, what, err);
}

static bool is_of_level_9(const struct cat_column *c)
{
    uint32_t type = array_element_type(c->type_oid) ? array_element_type(c->type_oid) : c->type_oid;
    return type == TYPE_PG_SNAPSHOT || type == TYPE_TXID_SNAPSHOT || type == TYPE_TID;
}

int ddl_level_check_kind(struct ddl *d, const struct cat_object *obj, struct err *err)
{
    bool is_new = obj->class_oid == CLASS_TS_CONFIG || obj->class_oid == CLASS_TS_DICT ||
                  obj->class_oid == CLASS_COLUMN_GROUP ||
                  (obj->type && is_of_level_9(&obj->type->base));
    for (uint32_t i = 0; obj->relation && i < obj->relation->n_columns; i++)
        is_new |= is_of_level_9(&obj->relation->columns[i]);
    if (!is_new)
        return 0;
    const char *what = arena_printf(d->arena, "store \"%s\"", obj->name);
    return kv_level_known(d->task, d->s->node->kv, KV_LEVEL_FILES, what, err);
}

int ddl_level_check_texts(struct ddl *d, const struct cat_relation *r, struct err *err)
{
    const struct store *store = d->s->node->store;
    for (const struct cat_column *c = r->columns; c && c < r->columns + r->n_columns; c++)
        if ((c->type_oid == TYPE_XML || c->type_oid == TYPE_XML_ARRAY) &&
            kv_level_known(d->task, d->s->node->kv, KV_LEVEL_GRANTS, "store xml", err))
            return err->code;
    if (!store || store_level(store) >= KV_LEVEL_OBJECTS)
        return 0;
    int rc = check_text(d, r->view_query, true, err);
    for (uint32_t i = 0; !rc && i < r->n_columns; i++) {
        rc = check_text(d, r->columns[i].default_expr, false, err);
        if (!rc)
            rc = check_text(d, r->columns[i].generated_expr, false, err);
    }
    for (uint32_t i = 0; !rc && i < r->n_constraints; i++)
        rc = check_text(d, r->constraints[i].check_expr, false, err);
    return rc;
}
