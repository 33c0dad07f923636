/* ddl_exclusion.c: exclusion constraints and deferrable unique keys. Both are implemented as an
 * index that allows duplicate entries, plus an operator for each key column that defines when two
 * rows conflict (executor/write/exclusion.h). */
#include <string.h>

#include "planner/bind/bind_index.h"
#include "server/schema/index/ddl_index.h"
#include "storage/kv_cluster_version.h"

static bool is_in_class(const struct cat_index *x, uint32_t k, const char *oper)
{
    if (index_method_info(index_method(x))->orders_by_distance)
        return false;
    if (index_item_class(x, k))
        return item_support_has_operator(item_support_of(index_item_class(x, k)), oper);
    return strcmp(oper, "=") == 0 || (x->method == INDEX_GIST && strcmp(oper, "<>") == 0);
}

static int set_operator(struct ddl *d, struct cat_index *x, uint32_t k, const struct ast_list *name,
                        struct err *err)
{
    const struct oper_info *oper = NULL;
    int rc = bind_key_operator(&d->po, name, x->keys[k].type_oid, d->arena, &oper, err);
    if (rc)
        return rc;
    const char *text =
        arena_printf(d->arena, "%s(%s,%s)", oper->name, type_name(oper->left, d->arena),
                     type_name(oper->right, d->arena));
    if (oper->commutator != oper->oid) {
        err_set(err, ERR_WRONG_OBJECT_TYPE, "operator %s is not commutative", text);
        return err_detail(err, "Only commutative operators can be used in exclusion constraints.");
    }
    if (!is_in_class(x, k, oper->name)) {
        err_set(err, ERR_WRONG_OBJECT_TYPE, "operator %s is not a member of operator family \"%s\"",
                text, index_class_name(x, k));
        return err_detail(err, "The exclusion operator must be related to the index operator class "
                               "for the constraint.");
    }
    x->keys[k].oper = oper->oid;
    return 0;
}

int ddl_shape_exclusion(struct ddl *d, struct cat_object *table, const struct ast_constraint *c,
                        struct cat_index **out, struct err *err)
{
    const struct index_method_info *method =
        index_method_named(c->access_method ? c->access_method : "btree");
    struct ast_index_stmt stmt = {.name = c->name,
                                  .access_method = c->access_method,
                                  .options = c->options,
                                  .tablespace = c->tablespace,
                                  .where = c->where};
    for (uint32_t i = 0; i < ast_count(c->including); i++) {
        struct ast_index_elem *column = ast_new(d->arena, index_elem);
        column->name = ast_string_at(c->including, i);
        stmt.including = ast_list_add(d->arena, stmt.including, column);
    }
    if (method && !method->can_exclude)
        return err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                       "access method \"%s\" does not support exclusion constraints", method->name);
    if (c->name && ddl_name_taken(d, table->namespace_oid, c->name))
        return err_set(err, ERR_DUPLICATE_TABLE, "relation \"%s\" already exists", c->name);
    for (uint32_t k = 0; k < ast_count(c->exclusions); k++)
        stmt.params = ast_list_add(d->arena, stmt.params,
                                   ast_to(node_list, c->exclusions->items[k])->items->items[0]);
    int rc = ddl_shape_index(d, table, &stmt, "excl", out, err);
    for (uint32_t k = 0; k < ast_count(c->exclusions) && !rc; k++) {
        const struct ast_list *pair = ast_to(node_list, c->exclusions->items[k])->items;
        rc = set_operator(d, *out, k, ast_to(node_list, pair->items[1])->items, err);
    }
    return rc;
}

int ddl_defer_key(struct ddl *d, struct cat_index *x, struct err *err)
{
    const struct ast_list *equals = ast_name_list(d->arena, NULL, "=");
    int rc = 0;
    x->unique = false;
    for (uint32_t k = 0; k < x->n_keys && !rc; k++)
        rc = set_operator(d, x, k, equals, err);
    return rc;
}

int ddl_retype_operators(struct ddl *d, struct cat_index *x, struct err *err)
{
    int rc = 0;
    for (uint32_t k = 0; k < x->n_keys && x->keys[k].oper && !rc; k++)
        rc = set_operator(d, x, k, ast_name_list(d->arena, NULL, oper_info(x->keys[k].oper)->name),
                          err);
    return rc;
}
