/* bind_verify.c: rebinds the stored expressions of tables, views and domains to validate them. */
#include "planner/bind/stored/bind_verify.h"

#include <string.h>

#include "parser/parser.h"
#include "planner/bind/coerce_user.h"
#include "planner/bind/stored/bound_body.h"
#include "planner/bind/stored_context.h"
#include "types/type/user_type.h"

static int verify_query(struct binder *b, const struct cat_relation *r, struct err *err)
{
    struct parse_result parsed;
    struct query *q;
    b->records_refs = true; /* Bind as for CREATE VIEW, since the query will not be executed. */
    bind_enter_stored(b, r->view_query);
    int rc = parse_sql(r->view_query, strlen(r->view_query), b->arena, NULL, &parsed, err);
    if (!rc)
        rc = bind_query(b, NULL, parsed.statements[0].node, false, &q, err);
    for (uint32_t i = 0; !rc && i < r->n_columns; i++) {
        const struct target *t = i < q->n_targets && !q->targets[i].junk ? &q->targets[i] : NULL;
        if (!t || (t->expr->type != r->columns[i].type_oid && t->expr->type != TYPE_UNKNOWN))
            rc = err_set(err, ERR_DATATYPE_MISMATCH, "column \"%s\" would change",
                         r->columns[i].name);
    }
    return rc;
}

static int verify_table(struct binder *b, const struct cat_object *table, struct err *err)
{
    const struct cat_relation *r = table->relation;
    uint32_t rel = bind_object_rel(b, table)->number;
    struct expr *e;
    int rc = 0;
    for (const struct cat_column *c = r->columns; !rc && c < r->columns + r->n_columns; c++) {
        if (c->default_expr)
            rc = bind_default_of(b, table, c, &e, err);
        if (!rc && c->generated_expr)
            rc = bind_stored(b, table, rel, c->generated_expr, &e, err);
    }
    for (uint32_t i = 0; !rc && i < r->n_constraints; i++)
        if (r->constraints[i].check_expr)
            rc = bind_stored(b, table, rel, r->constraints[i].check_expr, &e, err);
    for (uint32_t i = 0; !rc && i < r->n_indexes; i++) {
        const struct cat_index *x = &r->indexes[i];
        if (x->predicate)
            rc = bind_stored(b, table, rel, x->predicate, &e, err);
        for (uint32_t k = 0; !rc && k < x->n_keys; k++)
            if (x->keys[k].expr)
                rc = bind_stored(b, table, rel, x->keys[k].expr, &e, err);
    }
    return rc;
}

int bind_verify(const struct planner_options *options, const struct cat_object *obj,
                struct arena *arena, struct err *err)
{
    struct binder b;
    struct cat_column of_domain = {.name = obj->name};
    struct expr *e;
    if (obj->function)
        return bound_body_verify(options, obj, arena, err);
    bind_init(&b, options, arena);
    if (obj->type && obj->type->kind == TYPTYPE_DOMAIN) {
        catalog_type_declare(b.view, obj->oid, -1, &of_domain);
        return bind_type_default(&b, &of_domain, &e, err);
    }
    int rc = obj->relation && obj->relation->schema ? verify_table(&b, obj, err) : 0;
    return rc || !obj->relation || !obj->relation->view_query
               ? rc
               : verify_query(&b, obj->relation, err);
}

int bind_verify_list_uses(const struct planner_options *options, const struct cat_relation *view,
                          struct arena *arena, uint32_t **oids, uint32_t *count, struct err *err)
{
    struct binder b;
    bind_init(&b, options, arena);
    if (bug_if(!view->view_query, err) || verify_query(&b, view, err))
        return err->code;
    *oids = b.depends;
    *count = b.n_depends;
    return 0;
}

static int accept_values(void *ctx, uint32_t domain, uint32_t type, const struct datum *values,
                         uint32_t n, struct err *err)
{
    return 0;
}

const struct type_env *bind_verify_omit_domain_checks(const struct type_env *env,
                                                      struct arena *arena)
{
    if (!env || !env->names || !env->names->user)
        return env;
    struct type_env *copy = arena_memdup(arena, env, sizeof *env);
    struct type_names *names = arena_memdup(arena, env->names, sizeof *names);
    struct user_type_names *user = arena_memdup(arena, names->user, sizeof *user);
    user->check_domain = accept_values;
    names->user = user;
    copy->names = names;
    return copy;
}
