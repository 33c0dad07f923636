/* ddl_view.c: CREATE VIEW. */
#include <string.h>

#include "parser/ast_print.h"
#include "parser/parser.h"
#include "planner/bind/bind_dml.h"
#include "server/schema/common/ddl_membership.h"
#include "server/schema/common/ddl_temp.h"
#include "server/schema/table/ddl_view_option.h"
#include "types/type/type.h"

static int take_view_columns(struct ddl *d, struct cat_object *obj,
                             const struct cat_column *columns, uint32_t n,
                             const struct ast_list *names, struct err *err)
{
    struct cat_relation *r = obj->relation;
    if (ast_count(names) > n)
        return err_set(err, ERR_SYNTAX_ERROR,
                       "CREATE VIEW specifies more column names than columns");
    r->n_columns = n;
    r->columns = arena_array(obj->arena, struct cat_column, n + 1);
    for (uint32_t i = 0; i < n; i++) {
        const char *name = i < ast_count(names) ? ast_string_at(names, i) : columns[i].name;
        for (uint32_t k = 0; k < i; k++)
            if (strcmp(r->columns[k].name, name) == 0)
                return err_set(err, ERR_DUPLICATE_COLUMN, "column \"%s\" specified more than once",
                               name);
        uint32_t type = columns[i].type_oid == TYPE_UNKNOWN ? TYPE_TEXT : columns[i].type_oid;
        int rc = ddl_check_type(d, name, type, err);
        if (rc)
            return rc;
        r->columns[i] = (struct cat_column){.attnum = (int32_t)i + 1,
                                            .name = arena_strdup(obj->arena, name),
                                            .type_oid = type,
                                            .typmod = columns[i].typmod,
                                            .domain_oid = columns[i].domain_oid,
                                            .collation = columns[i].collation};
    }
    r->next_attnum = (int32_t)n + 1;
    return 0;
}

static int check_replacement(struct ddl *d, const struct cat_object *old,
                             const struct cat_object *new, struct err *err)
{
    const struct cat_relation *a = old->relation, *b = new->relation;
    if (b->n_columns < a->n_columns)
        return err_set(err, ERR_INVALID_TABLE_DEFINITION, "cannot drop columns from view");
    for (uint32_t i = 0; i < a->n_columns; i++) {
        if (strcmp(a->columns[i].name, b->columns[i].name) != 0) {
            err_set(err, ERR_INVALID_TABLE_DEFINITION,
                    "cannot change name of view column \"%s\" to \"%s\"", a->columns[i].name,
                    b->columns[i].name);
            return err_hint(
                err, "Use ALTER VIEW ... RENAME COLUMN ... to change name of view column instead.");
        }
        if (a->columns[i].type_oid != b->columns[i].type_oid ||
            a->columns[i].typmod != b->columns[i].typmod)
            return err_set(err, ERR_INVALID_TABLE_DEFINITION,
                           "cannot change data type of view column \"%s\" from %s to %s",
                           a->columns[i].name, type_name(a->columns[i].type_oid, d->arena),
                           type_name(b->columns[i].type_oid, d->arena));
        b->columns[i].has_default = a->columns[i].has_default;
        if (a->columns[i].default_expr)
            b->columns[i].default_expr = arena_strdup(new->arena, a->columns[i].default_expr);
    }
    return 0;
}

static int shape_view(struct ddl *d, struct cat_object *obj, const struct ast_view_stmt *stmt,
                      struct err *err)
{
    const char *bound;
    struct cat_column *columns;
    uint32_t n, n_depends, *depends;
    if (bind_writes_in_with(stmt->query))
        return err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                       "views must not contain data-modifying statements in WITH");
    int rc = bind_view_query(&d->po, stmt->query, d->arena, &bound, &columns, &n, &depends,
                             &n_depends, err);
    if (!rc)
        rc = take_view_columns(d, obj, columns, n, stmt->columns, err);
    if (!rc)
        rc = ddl_use_read(d, depends, n_depends, err);
    if (rc)
        return rc;
    obj->relation->view_query = arena_strdup(obj->arena, bound);
    obj->relation->depends = arena_memdup(obj->arena, depends, n_depends * sizeof *depends);
    obj->relation->n_depends = n_depends;
    return 0;
}

/* Rewrites CREATE RECURSIVE VIEW v (a, b) AS query as an ordinary view that selects from WITH
 * RECURSIVE v (a, b) AS (query). */
static int unfold_recursion(struct ddl *d, const struct ast_view_stmt **stmt, struct err *err)
{
    struct ast_view_stmt *plain = arena_memdup(d->arena, *stmt, sizeof **stmt);
    struct parse_result parsed;
    struct buf sql = {0}, names = {0};
    for (uint32_t i = 0; i < ast_count(plain->columns); i++)
        buf_printf(&names, "%s%s", i ? ", " : "",
                   ast_print_name(d->arena, ast_string_at(plain->columns, i)));
    buf_printf(&sql, "WITH RECURSIVE %s (%s) AS (%s) SELECT %s FROM %s",
               ast_print_name(d->arena, plain->relation->name), buf_text(&names),
               ast_print(d->arena, plain->query), buf_text(&names),
               ast_print_name(d->arena, plain->relation->name));
    const char *text = arena_take_text(d->arena, &sql);
    buf_done(&names);
    int rc = parse_sql(text, strlen(text), d->arena, NULL, &parsed, err);
    if (rc)
        return rc;
    plain->query = parsed.statements[0].node;
    plain->recursive = false;
    *stmt = plain;
    return 0;
}

/* Finds and locks the view that CREATE OR REPLACE replaces. Sets *old to NULL if there is none,
 * which includes a view that was dropped while waiting for the lock. */
static int find_replaced(struct ddl *d, const struct ast_range_var *relation, uint32_t ns,
                         const struct cat_object **old, struct err *err)
{
    struct ast_range_var rv = *relation;
    rv.schema = catalog_view_namespace_name(d->view, ns);
    *old = NULL;
    if (!ddl_name_taken(d, ns, rv.name))
        return 0;
    int rc = ddl_find(d, &rv, "v", KV_ACCESS_EXCLUSIVE, false, old, err);
    return rc == ERR_UNDEFINED_TABLE ? 0 : rc;
}

int ddl_create_view(struct ddl *d, const struct ast_view_stmt *stmt, struct err *err)
{
    uint32_t ns, oid = 0;
    int rc = stmt->recursive ? unfold_recursion(d, &stmt, err) : 0;
    if (!rc)
        rc = ddl_temp_view(d, &stmt, err);
    if (!rc)
        rc = ddl_namespace_for(d, stmt->relation, &ns, err);
    if (rc)
        return rc;
    const struct cat_object *old;
    if (!stmt->replace && ddl_name_taken(d, ns, stmt->relation->name))
        return err_set(err, ERR_DUPLICATE_TABLE, "relation \"%s\" already exists",
                       stmt->relation->name);
    rc = find_replaced(d, stmt->relation, ns, &old, err);
    if (!rc)
        rc = ddl_membership_check_reuse(d, old, err);
    if (!rc && !old)
        rc = ddl_oid_in(d, ns, &oid, err);
    if (rc)
        return rc;
    struct cat_object *obj =
        old ? cat_object_copy(old) : ddl_new_relation(d, 'v', oid, ns, stmt->relation->name);
    rc = shape_view(d, obj, stmt, err);
    if (!rc && old)
        rc = check_replacement(d, old, obj, err);
    if (rc) {
        cat_object_unref(obj);
        return rc;
    }
    return ddl_view_put(d, old, obj, stmt, err);
}
