/* ddl_index_key.c: binds the key columns, expressions, operator classes and predicate of an index.
 */
#include <string.h>

#include "executor/vector_method.h"
#include "parser/parser.h"
#include "planner/catalog/catalog_extension.h"
#include "planner/catalog/catalog_type.h"
#include "planner/catalog/collation.h"
#include "planner/catalog/deparse/bound_sql.h"
#include "server/schema/index/ddl_index.h"
#include "types/func/func.h"
#include "types/stored/stored_name.h"

/* ---- operator classes ---- */

/* Returns the default operator class for indexing whole values of `type` with `method`, or NULL if
 * there is none. */
static const struct opclass_info *find_scalar_class(uint32_t method, uint32_t type)
{
    const struct type_info *t = type_info(type);
    if (!t || !(t->flags & TYPE_ORDERED) || method == INDEX_BLOOM ||
        index_method_info(method)->orders_by_distance)
        return NULL;
    const struct opclass_info *class =
        opclass_default(method == INDEX_HASH ? INDEX_HASH : INDEX_BTREE, type);
    if (!class || method == INDEX_BTREE || method == INDEX_HASH)
        return class;
    if (method == INDEX_SPGIST)
        return class->type == TYPE_TEXT ? class : NULL;
    return class->type == TYPE_ANYARRAY || class->type == TYPE_JSONB ? NULL : class;
}

static bool is_accepted(const struct opclass_info *class, uint32_t type)
{
    const struct cast_info *cast = cast_find(type, class->type);
    return type == class->type || (cast && cast->method == 'b') ||
           class == opclass_default(class->method, type);
}

int ddl_index_check_key(struct ddl *d, const struct cat_index *x, const struct cat_key_part *key,
                        struct err *err)
{
    uint32_t method = index_method(x), type = key->type_oid;
    const struct item_class *items = item_class_by_oid(key->opclass);
    const struct opclass_info *class = opclass_by_oid(key->opclass);
    if (items ? !item_class_accepts(items, type) : class && !is_accepted(class, type))
        return err_set(err, ERR_DATATYPE_MISMATCH,
                       "operator class \"%s\" does not accept data type %s",
                       items ? items->name : class->name, type_name(type, d->arena));
    uint32_t extension = index_extension(x, (uint32_t)(key - x->keys));
    bool has_default = item_class_default(method, type) ||
                       (find_scalar_class(method, type) && catalog_type_is_ordered(d->view, type));
    if (items || (has_default && (!extension || catalog_extension(d->view, extension))))
        return 0;
    err_set(err, ERR_UNDEFINED_OBJECT,
            "data type %s has no default operator class for access method \"%s\"",
            type_name(type, d->arena), index_method_info(method)->name);
    return err_hint(err, "You must specify an operator class for the index or define a default "
                         "operator class for the data type.");
}

/* Returns whether `name` is PostgreSQL's default operator class for a scalar `type` with this
 * access method, such as int4_ops, gist_int4_ops or int4_minmax_ops. */
static bool is_scalar_class(struct ddl *d, uint32_t method, uint32_t type, const char *name)
{
    const struct opclass_info *class = find_scalar_class(method, type);
    if (!class)
        return false;
    int stem = (int)(strlen(class->name) - strlen("_ops"));
    return strcmp(name, arena_printf(d->arena, "%s%.*s%s_ops", method == INDEX_GIST ? "gist_" : "",
                                     stem, class->name, method == INDEX_BRIN ? "_minmax" : "")) ==
           0;
}

/* Looks up the operator class `names` and stores it in `key`, or stores 0 if it is the default
 * class. Text is already stored in bytewise order, so a class such as text_pattern_ops changes
 * nothing and is only recorded. */
static int find_class(struct ddl *d, uint32_t method, const struct ast_list *names,
                      struct cat_key_part *key, struct err *err)
{
    uint32_t n = ast_count(names);
    const char *name = ast_string_at(names, n - 1),
               *schema = n > 1 ? ast_string_at(names, n - 2) : NULL;
    const struct opclass_info *classes = opclass_table(&n);
    for (uint32_t i = 0; i < n; i++) {
        if (classes[i].method != method || strcmp(classes[i].name, name) != 0 ||
            !catalog_builtin_is_in(d->view, classes[i].oid, schema))
            continue;
        key->opclass = &classes[i] == opclass_default(method, key->type_oid) ? 0 : classes[i].oid;
        return 0;
    }
    const struct item_class *items = item_class_table(&n);
    for (uint32_t i = 0; i < n; i++) {
        if (items[i].method != method || strcmp(items[i].name, name) != 0 ||
            !catalog_builtin_is_in(d->view, items[i].oid, schema))
            continue;
        key->opclass = &items[i] == item_class_default(method, key->type_oid) ? 0 : items[i].oid;
        return 0;
    }
    if (is_scalar_class(d, method, key->type_oid, name))
        return 0;
    if (method == INDEX_BRIN && (strstr(name, "_bloom_ops") || strstr(name, "_multi_ops")))
        return err_set(err, ERR_FEATURE_NOT_SUPPORTED, "operator class \"%s\" is not supported",
                       name);
    return err_set(err, ERR_UNDEFINED_OBJECT,
                   "operator class \"%s\" does not exist for access method \"%s\"", name,
                   index_method_info(method)->name);
}

int ddl_index_set_form(struct cat_index *x, struct err *err)
{
    const struct item_class *class = item_class_by_oid(index_item_class(x, 0));
    x->form = index_choose_form(x);
    return class && class->distance ? vector_method()->check_index(x, class, err) : 0;
}

/* ---- expressions ---- */

/* A callback for ast_walk. It sets the flag *arg if it finds a reference that binding did not
 * resolve to an ordinary column, which means a system column. */
static int find_other_name(struct ast_node *node, void *arg)
{
    const struct ast_list *fields =
        ast_is(column_ref, node) ? ast_to(column_ref, node)->fields : NULL;
    if (fields &&
        (!ast_is(string, fields->items[0]) || !stored_name_is_marker(ast_string_at(fields, 0))))
        *(bool *)arg = true;
    return 0;
}

static int bind_part(struct ddl *d, struct cat_object *table, const struct ast_node *node,
                     bool predicate, const char **bound, struct expr **tree, struct err *err)
{
    bool other = false;
    int rc = bind_table_expr(&d->po, node, table, predicate ? TYPE_BOOL : 0,
                             predicate ? "WHERE" : "INDEX", d->arena, bound, tree, err);
    if (rc)
        return rc;
    ast_walk((struct ast_node *)node, d->arena, find_other_name, &other);
    if (other)
        return session_unsupported(err, "index creation on system columns or whole rows");
    *bound = arena_strdup(table->arena, *bound);
    return 0;
}

int ddl_index_set_predicate(struct ddl *d, struct cat_object *table, struct cat_index *x,
                            const struct ast_node *where, struct err *err)
{
    struct expr *tree;
    return where ? bind_part(d, table, where, true, &x->predicate, &tree, err) : 0;
}

static void take_column(struct cat_key_part *key, const struct cat_column *c)
{
    key->attnum = c->attnum;
    key->type_oid = c->type_oid;
    key->typmod = c->typmod;
    key->collation = c->collation;
}

static int take_expression(struct ddl *d, struct cat_object *table, struct cat_key_part *key,
                           const struct ast_node *node, struct err *err)
{
    struct expr *tree;
    int rc = bind_part(d, table, node, false, &key->expr, &tree, err);
    if (rc)
        return rc;
    key->type_oid = tree->type;
    key->typmod = tree->typmod;
    key->collation = tree->collation;
    for (uint32_t i = 0; tree->op == EXPR_COLUMN && i < table->relation->n_columns; i++) {
        if (!bound_uses(key->expr, table->relation->columns[i].attnum))
            continue;
        /* The expression is just a column in parentheses. */
        take_column(key, &table->relation->columns[i]);
        key->expr = NULL;
    }
    return ddl_check_type(d, "expr", key->type_oid, err);
}

/* ---- keys ---- */

static int take_order(const struct cat_index *x, struct cat_key_part *key,
                      const struct ast_index_elem *e, struct err *err)
{
    const struct index_method_info *method = index_method_info(index_method(x));
    if (!method->can_order && (e->dir != AST_SORT_DEFAULT || e->nulls != AST_NULLS_DEFAULT))
        return err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                       "access method \"%s\" does not support %s options", method->name,
                       e->dir != AST_SORT_DEFAULT ? "ASC/DESC" : "NULLS FIRST/LAST");
    key->desc = e->dir == AST_SORT_DESC;
    key->nulls_first = e->nulls == AST_NULLS_FIRST || (e->nulls == AST_NULLS_DEFAULT && key->desc);
    return 0;
}

int ddl_index_add_key(struct ddl *d, struct cat_object *table, struct cat_index *x,
                      const struct ast_index_elem *e, struct err *err)
{
    struct cat_key_part *key = &x->keys[x->n_keys++];
    const struct cat_column *c = e->expr ? NULL : cat_column_named(table->relation, e->name);
    const struct ast_node *expr = e->expr;
    const struct ast_list *collation = e->collation;
    for (; expr && ast_is(collate_clause, expr); expr = ast_to(collate_clause, expr)->arg)
        collation = collation ? collation : ast_to(collate_clause, expr)->name;
    int rc = 0;
    if (expr)
        rc = take_expression(d, table, key, expr, err);
    else if (c)
        take_column(key, c);
    else
        rc = err_set(err, ERR_UNDEFINED_COLUMN, "column \"%s\" does not exist", e->name);
    if (!rc && ast_count(collation))
        rc = ddl_collation(d, collation, key->type_oid, &key->collation, err);
    if (!rc && ast_count(e->opclass))
        rc = find_class(d, index_method(x), e->opclass, key, err);
    if (!rc)
        rc = ddl_index_check_key(d, x, key, err);
    if (!rc)
        rc = ddl_index_set_class_options(d, table, x, e->opclass_options, err);
    if (!rc)
        collation_resolve_key(d->view, x, key);
    return rc ? rc : take_order(x, key, e, err);
}

/* ---- column type changes ---- */

static int read_again(struct ddl *d, const struct cat_object *table, const char *bound,
                      struct ast_node **out, struct err *err)
{
    const char *sql;
    int rc = bound_to_sql(d->view, bound, table->oid, false, d->arena, &sql, err);
    return rc ? rc : parse_expression(sql, strlen(sql), d->arena, out, err);
}

static int retype_index(struct ddl *d, struct cat_object *table, struct cat_index *x,
                        int32_t attnum, struct err *err)
{
    const struct cat_column *was =
        cat_column_at(catalog_view_object(d->view, table->oid)->relation, attnum);
    struct ast_node *node = NULL;
    int rc = 0;
    for (uint32_t k = 0; k < x->n_keys && !rc; k++) {
        struct cat_key_part *key = &x->keys[k];
        uint32_t collation = collation_of_key(key);
        int32_t typmod = key->typmod;
        bool has_own_collation = key->attnum == attnum && collation != was->collation;
        bool is_changed = key->attnum == attnum || bound_uses(key->expr, attnum);
        if (key->attnum == attnum)
            take_column(key, cat_column_at(table->relation, attnum));
        else if (is_changed && !(rc = read_again(d, table, key->expr, &node, err)))
            rc = take_expression(d, table, key, node, err);
        /* As in PostgreSQL, a vector index keeps its dimensions when its column loses them. */
        if (key->attnum == attnum && key->typmod < 0 && key->type_oid == was->type_oid &&
            index_method_info(index_method(x))->orders_by_distance)
            key->typmod = typmod;
        if (has_own_collation && key->collation)
            key->collation = collation;
        if (is_changed)
            collation_resolve_key(d->view, x, key);
        if (!rc && x->without_overlaps && k + 1 == x->n_keys &&
            type_info(key->type_oid)->category != 'R')
            rc = err_set(err, ERR_DATATYPE_MISMATCH,
                         "column \"%s\" in WITHOUT OVERLAPS is not a range or multirange type",
                         was->name);
        if (!rc)
            rc = ddl_index_check_key(d, x, key, err);
    }
    if (!rc && bound_uses(x->predicate, attnum) &&
        !(rc = read_again(d, table, x->predicate, &node, err)))
        rc = ddl_index_set_predicate(d, table, x, node, err);
    rc = rc ? rc : ddl_index_set_form(x, err);
    return rc ? rc : ddl_retype_operators(d, x, err);
}

int ddl_index_retype(struct ddl *d, struct cat_object *table, int32_t attnum, struct err *err)
{
    struct cat_relation *r = table->relation;
    int rc = 0;
    for (uint32_t i = 0; i < r->n_indexes && !rc; i++)
        if (index_uses(&r->indexes[i], attnum))
            rc = retype_index(d, table, &r->indexes[i], attnum, err);
    if (rc)
        err->position = 0; /* The position refers to generated text that the client has not seen. */
    return rc;
}
