/* policy.c: looks up row security policies and prints their conditions. */
#include "planner/catalog/privilege/policy.h"

#include <stdlib.h>
#include <string.h>

#include "parser/ast_print.h"
#include "parser/parser.h"
#include "planner/catalog/catalog_lookup.h"
#include "planner/catalog/deparse/bound_sql.h"
#include "planner/catalog/privilege/acl.h"
#include "types/stored/stored_name.h"

bool policies_apply_to_role(const struct catalog_view *v, const struct cat_object *table,
                            uint32_t role)
{
    if (!table->relation->row_security)
        return false;
    const struct cat_role *attributes = role_attributes(v, role);
    if (attributes->superuser || attributes->bypass_rls)
        return false;
    return table->relation->force_row_security || !role_acts_as(v, role, table->owner);
}

/* Removes the table qualifier from column references outside subqueries, where the policy's table
 * is the only relation. */
static int shorten_name(struct ast_node *node, void *arena)
{
    if (ast_is(select_stmt, node))
        return 1;
    struct ast_column_ref *ref = ast_is(column_ref, node) ? ast_to(column_ref, node) : NULL;
    if (ref && ast_count(ref->fields) == 2 && ast_is(string, ref->fields->items[1]))
        ref->fields = ast_name_list(arena, NULL, ast_string_at(ref->fields, 1));
    return 0;
}

/* The state for updating the names in a stored condition. The alias `then`, from the stored query's
 * FROM clause, has the names that the table and its columns had when the policy was created. */
struct renaming {
    struct arena *arena;
    const struct cat_object *table;
    const struct ast_alias *then;
    const char *spare; /* The new alias of other relations that have the table's current name. */
};

static int find_relation(struct ast_node *node, void *name)
{
    const struct ast_range_var *var = ast_is(range_var, node) ? ast_to(range_var, node) : NULL;
    const char *its = ast_is(alias, node)  ? ast_to(alias, node)->name
                      : var && !var->alias ? var->name
                                           : "";
    return strcmp(its, name) == 0 ? -1 : 0;
}

static const char *current_column_name(const struct renaming *r, const char *column)
{
    const struct cat_relation *rel = r->table->relation;
    for (uint32_t i = 0, at = 0; i < rel->n_columns && at < ast_count(r->then->columns); i++)
        if (!rel->columns[i].dropped && strcmp(ast_string_at(r->then->columns, at++), column) == 0)
            return rel->columns[i].name;
    return column;
}

/* Returns the two fields of `relation.column` or `relation.*`, or NULL for any other node. */
static struct ast_list *fields_qualified_by(struct ast_node *node, const char *relation)
{
    struct ast_list *fields = ast_is(column_ref, node) ? ast_to(column_ref, node)->fields : NULL;
    return ast_count(fields) == 2 && strcmp(ast_string_at(fields, 0), relation) == 0 ? fields
                                                                                     : NULL;
}

static int rename_column(struct ast_node *node, void *arg)
{
    const struct renaming *r = arg;
    const struct ast_list *from =
        ast_is(select_stmt, node) ? ast_to(select_stmt, node)->from : NULL;
    for (uint32_t i = 0; i < ast_count(from); i++)
        if (ast_walk(from->items[i], r->arena, find_relation, (void *)r->then->name))
            return 1; /* Skip this subquery, in which the name refers to another relation. */
    struct ast_list *fields = fields_qualified_by(node, r->then->name);
    if (!fields)
        return 0;
    fields->items[0] = ast_new_string(r->arena, r->table->name);
    if (ast_is(string, fields->items[1]))
        fields->items[1] =
            ast_new_string(r->arena, current_column_name(r, ast_string_at(fields, 1)));
    return 0;
}

/* Gives the spare alias to the relations of subqueries that would hide the policy's table. */
static int rename_rival(struct ast_node *node, void *arg)
{
    const struct renaming *r = arg;
    struct ast_list *fields = fields_qualified_by(node, r->table->name);
    if (fields)
        fields->items[0] = ast_new_string(r->arena, r->spare);
    if (ast_is(locking_clause, node)) {
        const struct ast_list *locked = ast_to(locking_clause, node)->relations;
        for (uint32_t i = 0; i < ast_count(locked); i++)
            if (find_relation(locked->items[i], (void *)r->table->name))
                ast_to(range_var, locked->items[i])->name = r->spare;
        return 1;
    }
    if (!find_relation(node, (void *)r->table->name))
        return 0;
    struct ast_alias *alias = ast_is(alias, node) ? ast_to(alias, node) : ast_new(r->arena, alias);
    alias->name = r->spare;
    if (ast_is(range_var, node))
        ast_to(range_var, node)->alias = alias;
    return 0;
}

/* A canonical tree marks the references to the policy's table (query_form_mark_own_row). */
static int name_own_row(struct ast_node *node, void *arg)
{
    const struct renaming *r = arg;
    struct ast_list *fields = fields_qualified_by(node, stored_name_row);
    if (fields)
        fields->items[0] = ast_new_string(r->arena, r->table->name);
    return 0;
}

static void follow_renames(const struct cat_object *table, struct shown_tree tree,
                           struct arena *arena)
{
    const struct ast_select_stmt *select = ast_to(select_stmt, tree.root);
    struct renaming r = {arena, table, ast_to(range_var, select->from->items[0])->alias, NULL};
    if (!table)
        return;
    const char *old_name = r.then ? r.then->name : table->name;
    if ((tree.is_canonical || strcmp(old_name, table->name) != 0) &&
        ast_walk(select->where, arena, find_relation, (void *)table->name)) {
        uint32_t number = 0;
        do
            r.spare = arena_printf(arena, "other_%u", ++number);
        while (strcmp(r.spare, table->name) == 0 || strcmp(r.spare, old_name) == 0 ||
               ast_walk(select->where, arena, find_relation, (void *)r.spare));
        ast_walk(select->where, arena, rename_rival, &r);
    }
    if (r.then)
        ast_walk(select->where, arena, rename_column, &r);
    ast_walk(select->where, arena, name_own_row, &r);
}

int policy_condition_sql(const struct catalog_view *v, uint32_t table_oid, const char *bound,
                         bool is_pretty, struct arena *arena, const char **sql, struct err *err)
{
    const struct cat_object *table = catalog_view_object(v, table_oid);
    bool is_table = table && table->relation && !table->relation->view_query;
    struct shown_tree tree;
    if (bound_to_tree(v, bound, is_table ? table_oid : 0, true, arena, &tree, err))
        return err->code;
    const struct ast_select_stmt *select = ast_to(select_stmt, tree.root);
    if (!ast_count(select->from)) /* pg_get_expr can be given the RETURN body of a function. */
        return err_set(err, ERR_INVALID_PARAMETER_VALUE,
                       "input is a query rather than an expression");
    follow_renames(table && table->relation ? table : NULL, tree, arena);
    ast_walk(select->where, arena, shorten_name, arena);
    tree.root = select->where;
    *sql = bound_print(arena, tree, is_pretty);
    return 0;
}

bool statistics_are_visible(const struct catalog_view *v, const struct cat_object *table,
                            int32_t attnum)
{
    struct acl_subject subject;
    if (policies_apply_to_role(v, table, v->role_oid))
        return false;
    return acl_subject_of(v, table, &subject) &&
           (acl_column_rights(v, v->role_oid, &subject, attnum) & ACL_SELECT);
}
