/* ddl_domain.c: CREATE DOMAIN and ALTER DOMAIN. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/utf8.h"
#include "parser/ast_print.h"
#include "planner/bind/coerce_user.h"
#include "planner/catalog/database.h"
#include "planner/catalog/deparse/rebind.h"
#include "planner/catalog/not_null.h"
#include "planner/catalog/relation_part.h"
#include "server/schema/common/ddl_domain_value.h"
#include "server/schema/type/ddl_type.h"
#include "types/stored/stored_name.h"

enum { DOMAINS_DEEP_MAX = 32 };

/* ---- constraints ---- */

static int refuse_missing(const struct cat_object *domain, const char *name, struct err *err)
{
    return err_set(err, ERR_UNDEFINED_OBJECT, "constraint \"%s\" of domain \"%s\" does not exist",
                   name, domain->name);
}

static int check_unused(const struct cat_object *domain, const char *name, struct err *err)
{
    if (!cat_constraint_named(domain, name))
        return 0;
    return err_set(err, ERR_DUPLICATE_OBJECT, "constraint \"%s\" for domain \"%s\" already exists",
                   name, domain->name);
}

static int compare_names(const void *a, const void *b)
{
    return strcmp(((const struct cat_constraint *)a)->name,
                  ((const struct cat_constraint *)b)->name);
}

static void sort_checks(struct cat_type *t)
{
    qsort(t->constraints, t->n_constraints, sizeof *t->constraints, compare_names);
}

static const char *choose_name(struct ddl *d, const struct cat_object *domain)
{
    for (uint32_t i = 0;; i++) {
        const char *end = i ? arena_printf(d->arena, "_check%u", i) : "_check";
        int len = (int)utf8_cut(domain->name, strlen(domain->name), 63 - strlen(end));
        const char *name = arena_printf(d->arena, "%.*s%s", len, domain->name, end);
        if (!cat_constraint_named(domain, name))
            return name;
    }
}

static int refuse_constraint(const struct ast_constraint *con, struct err *err)
{
    const char *what = con->kind == AST_CONSTR_UNIQUE      ? "unique"
                       : con->kind == AST_CONSTR_PRIMARY   ? "primary key"
                       : con->kind == AST_CONSTR_EXCLUSION ? "exclusion"
                       : con->kind == AST_CONSTR_FOREIGN   ? "foreign key"
                                                           : NULL;
    if (what)
        return err_set(err, ERR_SYNTAX_ERROR, "%s constraints not possible for domains", what);
    if (con->kind == AST_CONSTR_IDENTITY || con->kind == AST_CONSTR_GENERATED)
        return err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                       "specifying GENERATED not supported for domains");
    return err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                   "specifying constraint deferrability not supported for domains");
}

/* Adds the check constraint `con` to `domain`. *added receives a copy instead of a pointer, because
 * the constraint list is then sorted by name. */
static int add_check(struct ddl *d, struct cat_object *domain, const struct ast_constraint *con,
                     struct cat_constraint *added, struct err *err)
{
    struct cat_type *t = domain->type;
    const char *bound, *name = con->name ? con->name : choose_name(d, domain);
    if (con->not_enforced || con->kind == AST_CONSTR_ATTR_ENFORCED ||
        con->kind == AST_CONSTR_ATTR_NOT_ENFORCED)
        return err_set(
            err, con->not_enforced ? ERR_FEATURE_NOT_SUPPORTED : ERR_INVALID_OBJECT_DEFINITION,
            "specifying constraint enforceability not supported for domains");
    if (con->kind != AST_CONSTR_CHECK)
        return refuse_constraint(con, err);
    if (con->no_inherit)
        return err_set(err, ERR_INVALID_OBJECT_DEFINITION,
                       "check constraints for domains cannot be marked NO INHERIT");
    *added = (struct cat_constraint){.kind = CONTYPE_CHECK, .validated = !con->not_valid};
    int rc = check_unused(domain, name, err);
    if (!rc)
        rc = bind_domain_expr(&d->po, con->expr, &t->base, d->arena, &bound, err);
    if (!rc)
        rc = ddl_oid(d, &added->oid, err);
    if (rc)
        return rc;
    added->name = arena_strdup(domain->arena, name);
    added->check_expr = arena_strdup(domain->arena, bound);
    struct cat_constraint *grown =
        arena_array(domain->arena, struct cat_constraint, t->n_constraints + 1);
    if (t->n_constraints)
        memcpy(grown, t->constraints, t->n_constraints * sizeof *grown);
    grown[t->n_constraints++] = *added;
    t->constraints = grown;
    sort_checks(t);
    return 0;
}

static int add_not_null(struct cat_object *domain, const struct ast_constraint *con,
                        struct err *err)
{
    struct cat_column *base = &domain->type->base;
    if (con->keys)
        return err_set(err, ERR_SYNTAX_ERROR, "a constraint of a domain cannot name a column");
    if (con->no_inherit)
        return err_set(err, ERR_INVALID_OBJECT_DEFINITION,
                       "not-null constraints for domains cannot be marked NO INHERIT");
    if (con->name && !base->not_null)
        base->null_constraint.name = arena_strdup(domain->arena, con->name);
    base->not_null = true;
    return 0;
}

static int drop_not_null(struct ddl *d, const struct cat_object *domain, struct err *err)
{
    struct cat_object *copy = cat_object_copy(domain);
    copy->type->base.not_null = false;
    copy->type->base.null_constraint = (struct cat_not_null){0};
    return ddl_put(d, domain, copy, err);
}

/* A callback for expr_walk. It records a dependency of the domain on each regclass constant in its
 * default. A sequence appears in the stored expression only as such a constant, which would
 * otherwise create no dependency. */
static bool use_relation(const struct expr *e, void *domain, bool *stop)
{
    if (e->op == EXPR_CONST && e->type == TYPE_REGCLASS && !e->value.null)
        cat_uses_add(domain, (uint32_t)e->value.u.i64);
    return true;
}

static int set_default(struct ddl *d, struct cat_object *domain, const struct ast_node *expr,
                       struct err *err)
{
    struct cat_column *base = &domain->type->base, named = *base;
    const char *bound = NULL;
    struct expr *tree = NULL;
    named.name = domain->name;
    int rc = expr ? bind_default(&d->po, expr, &named, d->arena, &bound, &tree, err) : 0;
    base->has_default = !rc && expr && !ddl_is_null(tree);
    domain->n_uses = 0;
    if (base->has_default)
        expr_walk(tree, use_relation, domain);
    base->default_expr = base->has_default ? arena_strdup(domain->arena, bound) : NULL;
    return rc;
}

/* ---- CREATE DOMAIN ---- */

static int take_base(struct ddl *d, struct cat_object *domain,
                     const struct ast_create_domain_stmt *stmt, struct err *err)
{
    struct cat_column *base = &domain->type->base;
    uint32_t declared, depth = 0;
    int32_t typmod;
    int rc = bind_declared_type(&d->po, stmt->type, d->arena, &declared, &typmod, err);
    if (rc)
        return rc;
    catalog_type_declare(d->view, declared, typmod, base);
    base->name = "";
    base->ndims = (int32_t)ast_count(stmt->type->array_bounds);
    if (type_info(base->type_oid)->flags & TYPE_PSEUDO)
        return err_set(err, ERR_DATATYPE_MISMATCH, "\"%s\" is not a valid base type for a domain",
                       ddl_type_name(d, declared));
    const struct cat_object *below = catalog_domain(d->view, declared);
    if (below && below->oid == declared && below->type->base.default_expr) {
        base->has_default = true;
        base->default_expr = arena_strdup(domain->arena, below->type->base.default_expr);
    }
    for (; below; below = catalog_domain(d->view, below->type->base.domain_oid))
        if (++depth >= DOMAINS_DEEP_MAX)
            return err_set(err, ERR_PROGRAM_LIMIT_EXCEEDED,
                           "domains cannot nest more than %d levels deep", DOMAINS_DEEP_MAX);
    return ast_count(stmt->collation)
               ? ddl_collation(d, stmt->collation, base->type_oid, &base->collation, err)
               : 0;
}

static int take_constraints(struct ddl *d, struct cat_object *domain, const struct ast_list *list,
                            struct err *err)
{
    bool has_default = false, has_nullity = false;
    int rc = 0;
    for (uint32_t i = 0; i < ast_count(list) && !rc; i++) {
        const struct ast_constraint *con = ast_to(constraint, list->items[i]);
        struct cat_constraint added;
        bool not_null = con->kind == AST_CONSTR_NOT_NULL;
        if (con->kind == AST_CONSTR_DEFAULT) {
            rc = has_default ? err_set(err, ERR_SYNTAX_ERROR, "multiple default expressions")
                             : set_default(d, domain, con->expr, err);
            has_default = true;
        } else if (not_null || con->kind == AST_CONSTR_NULL) {
            if (has_nullity && domain->type->base.not_null != not_null)
                rc = err_set(err, ERR_SYNTAX_ERROR, "conflicting NULL/NOT NULL constraints");
            else if (not_null)
                rc = add_not_null(domain, con, err);
            has_nullity = true;
        } else {
            rc = add_check(d, domain, con, &added, err);
        }
    }
    return rc;
}

int ddl_create_domain(struct ddl *d, const struct ast_create_domain_stmt *stmt, struct err *err)
{
    struct cat_object *domain;
    int rc = ddl_new_type(d, stmt->name, 'd', &domain, err);
    if (rc)
        return rc;
    rc = take_base(d, domain, stmt, err);
    if (!rc)
        rc = take_constraints(d, domain, stmt->constraints, err);
    return ddl_put_unless(rc, d, NULL, domain, err);
}

/* ---- validating existing values ---- */

/* A new constraint that every value of the domain must satisfy from now on. */
struct new_constraint {
    const struct cat_object *domain;
    const char *check; /* The stored check expression, or NULL for NOT NULL. */
    bool validates;    /* Whether existing values must be checked too. */
};

static int validate_column(struct ddl *d, const struct new_constraint *new_constraint,
                           const struct cat_object *table, const struct cat_column *c,
                           struct err *err)
{
    if (table->relation->is_foreign)
        return 0;
    bool any = false;
    const char *sql = NULL;
    struct domain_rule rule = {new_constraint->domain, new_constraint->check};
    if (ddl_domain_value_query(d, rule, table, c, &sql, err))
        return err->code;
    int rc = ddl_find_any_row(d, arena_printf(d->arena, "%s LIMIT 1", sql), &any, err);
    if (rc || !any)
        return rc;
    err_set(err, new_constraint->check ? ERR_CHECK_VIOLATION : ERR_NOT_NULL_VIOLATION,
            "column \"%s\" of table \"%s\" contains %s", c->name, table->name,
            new_constraint->check ? "values that violate the new constraint" : "null values");
    snprintf(err->table_name, sizeof err->table_name, "%s", table->name);
    snprintf(err->column_name, sizeof err->column_name, "%s", c->name);
    return err->code;
}

/* Returns whether the type `declared` is the domain `domain_oid`, or a domain that is based on it.
 */
static bool is_based_on(struct ddl *d, uint32_t declared, uint32_t domain_oid)
{
    const struct cat_object *domain;
    while (declared != domain_oid && (domain = catalog_domain(d->view, declared)) &&
           domain->oid == declared)
        declared = domain->type->base.domain_oid;
    return declared == domain_oid;
}

static int enforce_on_table(struct ddl *d, const struct new_constraint *new_constraint,
                            uint32_t oid, const struct cat_object *const *holders, uint32_t n,
                            struct err *err)
{
    enum kv_table_lock mode =
        new_constraint->validates ? KV_SHARE_ROW_EXCLUSIVE : KV_SHARE_UPDATE_EXCLUSIVE;
    int rc = ddl_lock_object(d, oid, mode, err);
    const struct cat_object *table = rc ? NULL : catalog_view_object(d->view, oid);
    if (!table)
        return rc;
    for (uint32_t i = 0; new_constraint->validates && i < table->relation->n_columns && !rc; i++) {
        const struct cat_column *c = &table->relation->columns[i];
        if (!catalog_column_holds(c, holders, n))
            continue;
        rc = is_based_on(d, c->domain_oid, new_constraint->domain->oid)
                 ? validate_column(d, new_constraint, table, c, err)
                 : err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                           "cannot alter type \"%s\" because column \"%s.%s\" uses it",
                           new_constraint->domain->name, table->name, c->name);
    }
    struct cat_object *copy = cat_object_copy(table);
    if (!rc)
        rc = ddl_oblige_writers(d, table, copy, err);
    return ddl_put_unless(rc, d, table, copy, err);
}

/* Applies a new domain constraint to all tables that store values of the domain. The domain must be
 * locked, so that no other table starts to use it meanwhile. */
static int enforce_on_tables(struct ddl *d, const struct new_constraint *new_constraint,
                             struct err *err)
{
    const struct cat_object **holders;
    uint32_t n = catalog_type_holders(d->view, new_constraint->domain, d->arena, &holders);
    int rc = 0;
    for (uint32_t i = 0; i < n && !rc; i++) {
        if (holders[i]->relation && holders[i]->relation->schema)
            rc = enforce_on_table(d, new_constraint, holders[i]->oid, holders, n, err);
        else if (i)
            rc = ddl_lock_object(d, holders[i]->oid, KV_ACCESS_EXCLUSIVE, err);
    }
    const struct cat_object **now;
    if (!rc && catalog_type_holders(d->view, new_constraint->domain, d->arena, &now) != n)
        rc = ddl_again(d, new_constraint->domain->name, err);
    return rc;
}

/* ---- ALTER DOMAIN ---- */

int ddl_drop_domain_constraint(struct ddl *d, const struct cat_object *domain, uint32_t oid,
                               struct err *err)
{
    struct cat_object *copy = cat_object_copy(domain);
    cat_constraint_remove(copy->type->constraints, &copy->type->n_constraints, oid);
    return ddl_put(d, domain, copy, err);
}

static int drop_check(struct ddl *d, const struct cat_object *domain,
                      const struct ast_alter_domain_stmt *stmt, struct err *err)
{
    const struct cat_constraint *c = cat_constraint_named(domain, stmt->constraint);
    if (c)
        return ddl_drop_domain_constraint(d, domain, c->oid, err);
    if (not_null_visible(d->view, domain, stmt->constraint))
        return drop_not_null(d, domain, err);
    int rc = refuse_missing(domain, stmt->constraint, err);
    if (stmt->missing_ok)
        session_notice(d->s, "NOTICE", ERR_OK, "%s, skipping", err->message);
    return stmt->missing_ok ? 0 : rc;
}

static int change_domain(struct ddl *d, const struct cat_object *old, struct cat_object *copy,
                         const struct ast_alter_domain_stmt *stmt, struct err *err)
{
    struct new_constraint new_constraint = {.domain = old, .validates = true};
    struct cat_constraint added = {0};
    if (strstr(stmt->action, "default"))
        return set_default(d, copy, stmt->def, err);
    const struct ast_constraint *con = ast_to(constraint, stmt->def);
    if (strcmp(stmt->action, "set not null") == 0 || (con && con->kind == AST_CONSTR_NOT_NULL)) {
        if (con &&
            ((con->name && check_unused(old, con->name, err)) || add_not_null(copy, con, err)))
            return err->code;
        if (old->type->base.not_null)
            return 0;
        copy->type->base.not_null = true;
        copy->type->base.null_constraint.is_explicit = con != NULL;
    } else if (con) {
        if (add_check(d, copy, con, &added, err))
            return err->code;
        new_constraint.check = added.check_expr;
        new_constraint.validates = added.validated;
    } else {
        struct cat_constraint *c = cat_constraint_named(copy, stmt->constraint);
        if (!c)
            return refuse_missing(old, stmt->constraint, err);
        new_constraint.check = c->check_expr;
        c->validated = true;
    }
    return enforce_on_tables(d, &new_constraint, err);
}

int ddl_alter_domain(struct ddl *d, const struct ast_alter_domain_stmt *stmt, struct err *err)
{
    const struct cat_object *old;
    int rc = ddl_find_object(d, AST_OBJ_DOMAIN, ddl_name_node(d, stmt->name), KV_ACCESS_EXCLUSIVE,
                             false, &old, err);
    if (rc)
        return rc;
    if (strcmp(stmt->action, "drop") == 0)
        return drop_check(d, old, stmt, err);
    if (strcmp(stmt->action, "drop not null") == 0)
        return drop_not_null(d, old, err);
    struct cat_object *copy = cat_object_copy(old);
    return ddl_put_unless(change_domain(d, old, copy, stmt, err), d, old, copy, err);
}

static int find_named_check(struct ddl *d, const struct ast_node *domain, const char *name,
                            const struct cat_object **out, struct err *err)
{
    int rc = ddl_find_object(d, AST_OBJ_DOMAIN, domain, KV_SHARE_UPDATE_EXCLUSIVE, false, out, err);
    if (rc || cat_constraint_named(*out, name) || not_null_named(*out, name))
        return rc;
    return err_set(err, ERR_UNDEFINED_OBJECT, "constraint \"%s\" for domain %s does not exist",
                   name, ddl_type_name(d, (*out)->oid));
}

int ddl_rename_domain_constraint(struct ddl *d, const struct ast_rename_stmt *stmt, struct err *err)
{
    const struct cat_object *old;
    int rc = find_named_check(d, stmt->object, stmt->sub_name, &old, err);
    if (!rc)
        rc = check_unused(old, stmt->new_name, err);
    if (rc)
        return rc;
    struct cat_object *copy = cat_object_copy(old);
    struct cat_constraint *c = cat_constraint_named(copy, stmt->sub_name);
    if (c) {
        c->name = arena_strdup(copy->arena, stmt->new_name);
        sort_checks(copy->type);
    } else {
        copy->type->base.null_constraint.name = arena_strdup(copy->arena, stmt->new_name);
        copy->type->base.null_constraint.is_explicit = true;
    }
    return ddl_put(d, old, copy, err);
}

int ddl_comment_domain_constraint(struct ddl *d, const struct ast_comment_stmt *stmt,
                                  struct err *err)
{
    const struct ast_list *all = ast_to(node_list, stmt->object)->items;
    struct ast_list *domain = arena_memdup(d->arena, all, sizeof *all);
    const char *name = ast_string_at(all, --domain->count);
    const struct cat_object *old;
    int rc = find_named_check(d, ddl_name_node(d, domain), name, &old, err);
    if (rc)
        return rc;
    const struct cat_constraint *c = cat_constraint_named(old, name);
    struct cat_object *copy = cat_object_copy(old);
    if (c)
        ddl_put_part_comment(copy, c->oid, stmt->text);
    else
        copy->type->base.null_constraint.comment =
            stmt->text && *stmt->text ? arena_strdup(copy->arena, stmt->text) : NULL;
    return ddl_put(d, old, copy, err);
}
