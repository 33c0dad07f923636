/* collate.c: derives the collations of expressions by the SQL standard's rules, as PostgreSQL
 * implements them.
 *
 * An explicit collation overrides a column's collation, which overrides the type's default. Two
 * collations of the same precedence must be equal.
 */
#include "planner/bind/collate.h"

#include "base/cluster_version.h"
#include "planner/bind/collate_int.h"
#include "planner/bind/stored_context.h"
#include "planner/bind/variable.h"
#include "planner/catalog/catalog_type.h"
#include "types/func/func_oid.h"
#include "types/func/func_trait.h"

int collate_explicitly(struct binder *b, const struct ast_collate_clause *clause, struct expr **e,
                       struct err *err)
{
    uint32_t oid, n = ast_count(clause->name);
    bool is_untyped = (*e)->type == TYPE_UNKNOWN && !b->view_depth && !b->casts &&
                      ((*e)->op == EXPR_CONST || (*e)->op == EXPR_PARAM) &&
                      (!bind_stores(b) || (*e)->extra);
    if (!is_untyped && coerce_unknown_text(b, *e, e, err))
        return err->code;
    if (!is_untyped && !collate_of_type((*e)->type) && !b->view_depth && !b->bound_table) {
        err_set(err, ERR_DATATYPE_MISMATCH, "collations are not supported by type %s",
                type_name((*e)->type, b->arena));
        return bind_error(b, &clause->node, err);
    }
    if (collation_find(b->view, n > 1 ? ast_string_at(clause->name, n - 2) : NULL,
                       ast_string_at(clause->name, n - 1), &oid, err))
        return bind_error(b, &clause->node, err);
    if (collation_is_stored(oid))
        bind_use(b, oid, 0);
    b->collates = true;
    if (collate_expr(b, *e, err))
        return err->code;
    *e = is_untyped ? *e : collate_add_clause(b, *e, oid);
    if (is_untyped) { /* collate_coerce_untyped adds the clause. */
        (*e)->collation = oid;
        (*e)->derivation = COLLATE_EXPLICIT;
    }
    return 0;
}

/* Returns the collation that was declared for the domain, variable or composite field that `e`
 * yields, or 0 if there is none. */
static uint32_t declared_collation(struct binder *b, const struct expr *e)
{
    const struct expr *whole = e->op == EXPR_FIELD ? e->args[0] : e;
    const struct planner_variable *v =
        whole->op == EXPR_PARAM ? variable_of_param(b->opt->variables, whole->index) : NULL;
    if (v && whole == e)
        return v->collation;
    if (v && e->index < v->n_fields && v->fields[e->index].collation)
        return v->fields[e->index].collation;
    if (e->op == EXPR_RELABEL && e->index) {
        const struct cat_object *domain = catalog_domain(b->view, e->index);
        uint32_t oid = domain ? domain->type->base.collation : 0;
        return oid == collate_of_type(e->type) ? 0 : oid;
    }
    if (e->op != EXPR_FIELD || !collate_of_type(e->type) || !type_is_named_row(e->args[0]->type))
        return 0;
    return collate_of_field(b, e->args[0]->type, e->index);
}

/* ---- deriving collations ---- */

struct walk {
    struct binder *b;
    struct expr *e;
    const struct expr *let; /* The innermost EXPR_LET that encloses `e`, or NULL. */
    struct err *err;
};

static int derive(void *arg);

static int derive_child(const struct walk *w, struct expr *e, const struct expr *let)
{
    struct walk child = {w->b, e, let, w->err};
    if (!e || e->derivation)
        return 0;
    return bind_stack_low() ? bind_deeper(w->b, derive, &child, w->err) : derive(&child);
}

/* Returns true if the collation of argument `i` contributes to the collation of `e`. */
static bool is_input(const struct expr *e, uint32_t i)
{
    if (e->op == EXPR_CASE)
        return i % 2 || i + 1 == e->n_args;
    if (e->op == EXPR_LET)
        return i == 1;
    return e->op != EXPR_ROW && e->op != EXPR_ROW_COMPARE && e->op != EXPR_SUBQUERY &&
           e->op != EXPR_GROUPING;
}

/* Returns the state of `e`, whose inputs have the merged state `in`. A name that is computed from
 * a text has the collation of the text, even if that is the default one. A domain over name has its
 * own collation instead, and so has an array whose elements are cast one by one. */
static struct collate_state find_result_state(const struct binder *b, const struct expr *e,
                                              struct collate_state in)
{
    if (collate_of_type(e->type) != COLLATION_C)
        return in;
    if ((e->op == EXPR_RELABEL && e->index) || e->op == EXPR_CAST_ARRAY)
        return collate_is_yielding(in) ? (struct collate_state){0} : in;

    for (uint32_t i = 0; in.derivation == COLLATE_NONE && i < e->n_args; i++)
        if (is_input(e, i) && e->args[i]->collation == COLLATION_DEFAULT)
            return collate_from_default(e->type);
    return in;
}

static void derive_subquery(struct binder *b, struct expr *e)
{
    const struct expr *value = ((const struct sub_link *)e->extra)->query->targets[0].expr;
    collate_declare(b, e, value->collation);
    collate_keep_strength(e, (struct collate_state){value->collation, value->derivation});
}

static int answer_collation_for(struct binder *b, struct expr *e, struct err *err)
{
    const struct expr *arg = e->args[0];
    struct buf name = {0};
    if (!collate_of_type(arg->type) && arg->type != TYPE_UNKNOWN)
        return err_set(err, ERR_DATATYPE_MISMATCH, "collations are not supported by type %s",
                       type_name(arg->type, b->arena));
    bool known = collation_put_name(b->view, arg->collation, &name);
    struct datum value =
        known ? datum_bytes(name.data, (uint32_t)name.len) : datum_null(PHYS_BYTES);
    *e = *expr_const(b->arena, TYPE_TEXT, -1, &value);
    buf_done(&name);
    e->derivation = COLLATE_NONE;
    return 0;
}

static int derive_leaf(const struct walk *w)
{
    struct expr *e = w->e;
    struct collate_state from = {0};
    const struct rel *rel =
        e->op == EXPR_COLUMN && e->rel < w->b->n_rels ? w->b->rels[e->rel] : NULL;
    if (rel && e->index < rel->n_columns) {
        collate_column(w->b, rel, e);
        return 0;
    }
    if (e->op == EXPR_BOUND && w->let && w->let->index == e->index)
        from = (struct collate_state){w->let->args[0]->collation, w->let->args[0]->derivation};
    collate_set_state(e, from);
    return 0;
}

static int derive(void *arg)
{
    const struct walk *w = arg;
    struct expr *e = w->e;
    struct collate_state in = {0};
    bool hashes =
        e->op == EXPR_FUNC && func_info(e->func) && func_info(e->func)->collation_use == USE_HASHES;
    if (e->op == EXPR_COLUMN || e->op == EXPR_BOUND)
        return derive_leaf(w);
    for (uint32_t i = 0; i < e->n_args; i++)
        if (derive_child(w, e->args[i], e->op == EXPR_LET && i ? e : w->let) ||
            (is_input(e, i) && !hashes && collate_merge(w->b, &in, e->args[i], w->err)))
            return w->err->code;
    if (e->agg && derive_child(w, e->agg->filter, w->let))
        return w->err->code;
    collate_set_state(e, find_result_state(w->b, e, in));
    collate_imply_own(e);
    if (e->op == EXPR_SUBQUERY && collate_of_type(e->type))
        derive_subquery(w->b, e);
    uint32_t declared = declared_collation(w->b, e);
    if (declared)
        collate_declare(w->b, e, declared);
    if (e->op == EXPR_RELABEL)
        collate_keep_strength(e, (struct collate_state){declared, COLLATE_IMPLICIT});
    if (e->op == EXPR_FUNC && e->func == FN_PG_COLLATION_FOR)
        return answer_collation_for(w->b, e, w->err);
    return collate_apply(w->b, e, in, w->err);
}

int collate_expr(struct binder *b, struct expr *e, struct err *err)
{
    if (!b->collates) {
        uint32_t declared = declared_collation(b, e);
        b->collates = (declared && declared != collate_of_type(e->type)) ||
                      collate_of_type(e->type) == COLLATION_C ||
                      (type_is_user(e->type) && collate_row_has_order(b, e)) ||
                      (type_is_user(e->type) && collate_row_is_nondeterministic(b, e)) ||
                      (e->op == EXPR_FUNC && e->func == FN_PG_COLLATION_FOR);
    }
    return b->collates ? derive_child(&(struct walk){.b = b, .err = err}, e, NULL) : 0;
}
