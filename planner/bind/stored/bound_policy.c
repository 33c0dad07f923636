/* bound_policy.c: converts a policy's condition to its stored form (see
 * planner/catalog/privilege/policy.h). */
#include "planner/bind/bind_access.h"
#include "planner/bind/bind_policy.h"

int bind_policy_condition(const struct planner_options *options, const struct cat_object *table,
                          const struct ast_node *condition, struct arena *arena,
                          struct policy_condition *out, struct err *err)
{
    struct binder b;
    struct scope s = {.query = arena_new(arena, struct query)};
    struct expr *e;
    bind_init(&b, options, arena);
    b.records_refs = true;
    struct rel *rel = bind_object_rel(&b, table);
    struct rel_access *access = rel->access = arena_new(arena, struct rel_access);
    if (scope_add_rel(&b, &s, rel, true, err) ||
        bind_bool(&b, &s, ast_copy(arena, condition), CLAUSE_WHERE, "POLICY", &e, err))
        return err->code;
    struct ast_select_stmt *select = ast_new(arena, select_stmt);
    struct ast_range_var *name = ast_new(arena, range_var);
    struct cat_column *columns;
    uint32_t n_columns;
    name->schema = catalog_view_namespace_name(options->view, table->namespace_oid);
    name->name = table->name;
    select->from = ast_list_add(arena, NULL, name);
    select->where = ast_copy(arena, condition);
    *out = (struct policy_condition){.n_columns = access->read.n, .columns = access->read.attnums};
    return bind_view_query(options, &select->node, arena, &out->bound, &columns, &n_columns,
                           &out->depends, &out->n_depends, err);
}
