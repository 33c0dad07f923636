/* ddl_version_check.c: determines the cluster version that a catalog object requires. */
#include "server/schema/common/ddl_version_check.h"

#include <stdlib.h>

#include "parser/ast_version.h"
#include "parser/parser.h"
#include "planner/bind/bind_version.h"
#include "planner/catalog/catalog_cast.h"
#include "planner/catalog/catalog_type.h"
#include "planner/catalog/collation.h"
#include "planner/catalog/dependency.h"
#include "planner/catalog/index_kind.h"
#include "planner/catalog/routine.h"
#include "planner/catalog/system_table.h"
#include "storage/kv_cluster_version.h"
#include "storage/tablet/store.h"
#include "types/func/builtin_version.h"
#include "types/index/index_class.h"
#include "types/stored/stored_name.h"

struct search {
    struct arena *arena;
    struct bind_version newest;
    bool has_text;
    int rc;
    struct err *err;
};

static bool is_built_in(uint32_t oid)
{
    return oid && oid < CATALOG_OID_FIRST;
}

static void use_type(struct search *s, uint32_t oid)
{
    if (!(oid & USER_TYPE_ROW) && is_built_in(oid))
        bind_version_raise(&s->newest, builtin_version(BUILTIN_TYPE, oid), "type",
                           type_name(oid, s->arena));
    const struct cat_object *table =
        oid & USER_TYPE_ROW ? system_table_object(user_type_object(oid)) : NULL;
    if (table)
        bind_version_raise(&s->newest, system_table_version(table), "type", table->name);
}

static void use_function(struct search *s, uint32_t oid)
{
    if (is_built_in(oid))
        bind_version_raise(&s->newest, builtin_version(BUILTIN_FUNC, oid), "function",
                           func_info(oid) ? func_info(oid)->name : "?");
}

static void use_operator(struct search *s, uint32_t oid)
{
    if (is_built_in(oid))
        bind_version_raise(&s->newest, builtin_version(BUILTIN_OPER, oid), "operator",
                           oper_info(oid) ? oper_info(oid)->name : "?");
}

/* The name of a call gives a lower bound, also for calls that the binder expands by itself. */
static void use_call(struct search *s, const char *name)
{
    uint32_t version = builtin_version_of_name(name);
#define FUNCTION(oid, function_name, since, ...)                                                   \
    version = strcmp(name, function_name) == 0 ? (since) : version;
#include "planner/catalog/system_function.def"
#undef FUNCTION
    const struct type_info *cast_to = version ? NULL : type_by_name(name, strlen(name));
    if (cast_to)
        use_type(s, cast_to->oid);
    bind_version_raise(&s->newest, version, "function", name);
}

static int use_node(struct ast_node *node, void *search)
{
    struct search *s = search;
    bind_version_raise(&s->newest, ast_version(node), "newer", "syntax");
    if (ast_is(func_call, node)) {
        const struct ast_list *names = ast_to(func_call, node)->name;
        const char *name = ast_string_at(names, names->count - 1);
        if (!stored_name_is_marker(ast_string_at(names, 0)))
            use_call(s, name);
    } else if (ast_is(type_name, node)) {
        const struct ast_list *names = ast_to(type_name, node)->names;
        const char *name = ast_string_at(names, names->count - 1);
        const struct type_info *type = type_by_name(name, strlen(name));
        use_type(s, type ? type->oid : stored_name_oid(name));
    }
    return 0;
}

static void use_text(void *search, const struct cat_text *text)
{
    struct search *s = search;
    struct parse_statement expression;
    struct parse_result parsed = {&expression, 1};
    size_t len = strlen(text->text);
    if (s->rc)
        return;
    s->has_text = true;
    s->rc = text->is_query ? parse_sql(text->text, len, s->arena, NULL, &parsed, s->err)
                           : parse_expression(text->text, len, s->arena, &expression.node, s->err);
    for (uint32_t i = 0; !s->rc && i < parsed.count; i++)
        ast_walk(parsed.statements[i].node, s->arena, use_node, s);
}

static void use_key(struct search *s, const struct cat_index *index, uint32_t key)
{
    use_operator(s, index->keys[key].oper);
    /* Without a named class, a key that is not inverted has the order of its type. */
    const struct item_class *items = item_class_by_oid(index_class_oid(index, key));
    uint32_t named = index->keys[key].opclass;
    if (items || named)
        bind_version_raise(&s->newest,
                           items ? items->version : builtin_version(BUILTIN_OPCLASS, named),
                           "operator class", index_class_name(index, key));
}

static void use_relation(struct search *s, const struct cat_relation *r)
{
    for (uint32_t i = 0; i < r->n_columns; i++)
        use_type(s, r->columns[i].type_oid);
    for (uint32_t i = 0; i < r->n_indexes; i++)
        for (uint32_t k = 0; k < r->indexes[i].n_keys; k++)
            use_key(s, &r->indexes[i], k);
}

static void use_routine(struct search *s, const struct cat_function *f)
{
    for (uint32_t i = 0; i < f->n_params; i++)
        use_type(s, f->params[i].type);
    use_type(s, f->result);
    use_type(s, f->state_type);
    use_function(s, f->calls);
    use_function(s, f->final);
}

static void use_cast(struct search *s, struct cast_info cast)
{
    use_type(s, cast.from);
    use_type(s, cast.to);
    use_function(s, cast.func);
}

void ddl_version_check_begin(struct ddl *d)
{
    const struct store *store = d->s->node->store;
    if (store && store_level(store) < RPC_LEVEL)
        d->po.newest = arena_new(d->arena, struct bind_version);
}

int ddl_version_check(struct ddl *d, const struct cat_object *obj, struct err *err)
{
    const struct bind_version *chosen = d->po.newest;
    if (!chosen)
        return 0;
    struct search s = {.arena = d->arena, .err = err};
    if (obj->relation)
        use_relation(&s, obj->relation);
    if (obj->type)
        use_type(&s, obj->type->base.type_oid);
    const char *difference = cat_attribute(obj, "subtype_diff");
    if (difference)
        use_function(&s, (uint32_t)strtoul(difference, NULL, 10));
    if (obj->function)
        use_routine(&s, obj->function);
    if (obj->class_oid == CLASS_CAST)
        use_cast(&s, cat_cast_info(obj));
    cat_texts_visit(obj, use_text, &s);
    /* CREATE TABLE AS binds its query like that of a view, but does not store it. */
    if (s.has_text)
        bind_version_raise(&s.newest, chosen->version, chosen->noun, chosen->name);
    if (s.rc || s.newest.version <= 1)
        return s.rc;
    const char *what =
        arena_printf(d->arena, "store \"%s\" with %s %s", obj->name, s.newest.noun, s.newest.name);
    uint32_t version = s.newest.version < RPC_LEVEL ? s.newest.version : RPC_LEVEL;
    return kv_level_known(d->task, d->s->node->kv, version, what, err);
}
