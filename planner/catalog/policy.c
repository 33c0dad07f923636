#include "planner/catalog/policy.h"

#include <stdlib.h>
#include <string.h>

#include "parser/ast_print.h"
#include "parser/parser.h"
#include "planner/catalog/acl.h"
#include "planner/catalog/bound_sql.h"

static int compare_names(const void *a, const void *b)
{
    return strcmp((*(const struct cat_object *const *)a)->name,
                  (*(const struct cat_object *const *)b)->name);
}

uint32_t policies_of(const struct catalog_view *v, uint32_t table_oid, struct arena *arena,
                     const struct cat_object ***out)
{
    const struct cat_object *obj;
    uint32_t room = 1, n = 0;
    for (uint64_t at = 0; (obj = catalog_view_next_dependant(v, table_oid, &at));)
        room += obj->policy != NULL;
    *out = arena_array(arena, const struct cat_object *, room);
    for (uint64_t at = 0; (obj = catalog_view_next_dependant(v, table_oid, &at));)
        if (obj->policy && obj->parent_oid == table_oid)
            (*out)[n++] = obj;
    qsort((void *)*out, n, sizeof(const struct cat_object *), compare_names);
    return n;
}

bool policies_bind(const struct catalog_view *v, const struct cat_object *table, uint32_t role)
{
    if (!table->relation->row_security)
        return false;
    const struct cat_role *attributes = role_attributes(v, role);
    if (attributes->superuser || attributes->bypass_rls)
        return false;
    return table->relation->force_row_security || !role_acts_as(v, role, table->owner);
}

/* Outside of subqueries there is one table, whose name goes without saying. */
static int shorten_name(struct ast_node *node, void *arena)
{
    if (ast_is(select_stmt, node))
        return 1;
    struct ast_column_ref *ref = ast_is(column_ref, node) ? ast_to(column_ref, node) : NULL;
    if (ref && ast_count(ref->fields) == 2 && ast_is(string, ref->fields->items[1]))
        ref->fields = ast_name_list(arena, NULL, ast_string_at(ref->fields, 1));
    return 0;
}

int policy_condition_sql(const struct catalog_view *v, const struct cat_object *policy,
                         const char *bound, struct arena *arena, const char **sql, struct err *err)
{
    struct parse_result parsed;
    const char *query;
    if (bound_to_sql(v, bound, 0, true, arena, &query, err) ||
        parse_sql(query, strlen(query), arena, NULL, &parsed, err))
        return err->code;
    struct ast_node *where = ast_to(select_stmt, parsed.statements[0].node)->where;
    ast_walk(where, arena, shorten_name, arena);
    *sql = ast_print(arena, where);
    return 0;
}

bool statistics_are_visible(const struct catalog_view *v, const struct cat_object *table,
                            int32_t attnum)
{
    struct acl_subject subject;
    if (policies_bind(v, table, v->role_oid))
        return false;
    return !acl_is_enforced(v) ||
           (acl_subject_of(v, table, &subject) &&
            (acl_column_rights(v, v->role_oid, &subject, attnum) & ACL_SELECT));
}
