/* bind_index.c: binds index expressions and infers the arbiter indexes of ON CONFLICT. */
#include "planner/bind/bind_index.h"

#include <string.h>

#include "planner/bind/datetime_path.h"
#include "planner/bind/resolve_int.h"
#include "planner/catalog/index_kind.h"
#include "planner/catalog/relation_part.h"
#include "types/expr/imply.h"

static int bind_folded(struct binder *b, const struct rel *rel, const char *bound, bool condition,
                       struct expr **out, struct err *err)
{
    int rc = bind_stored(b, rel->object, rel->number, bound, out, err);
    if (!rc)
        rc = datetime_path_pin(b, out, err);
    if (!rc)
        rc = condition ? coerce_bool(b, *out, "WHERE", out, err)
                       : coerce_unknown_text(b, *out, out, err);
    return rc ? rc : expr_fold(b->arena, *out, &type_env_default, false, out, err);
}

static struct expr *column_expr(struct binder *b, const struct rel *rel, int32_t attnum)
{
    uint32_t at = 0;
    while (rel->columns[at].attnum != attnum)
        at++;
    return expr_column(b->arena, rel->number, at, rel->columns[at].type, rel->columns[at].typmod);
}

int bind_index(struct binder *b, const struct rel *rel, const struct cat_index *index,
               struct bound_index *out, struct err *err)
{
    struct bound_index x = {.keys = arena_array(b->arena, struct expr *, index->n_keys + 1)};
    int rc = index->predicate ? bind_folded(b, rel, index->predicate, true, &x.predicate, err) : 0;
    for (uint32_t k = 0; k < index->n_keys && !rc; k++) {
        if (index->keys[k].attnum)
            x.keys[k] = column_expr(b, rel, index->keys[k].attnum);
        else
            rc = bind_folded(b, rel, index->keys[k].expr, false, &x.keys[k], err);
    }
    if (!rc)
        *out = x;
    return rc;
}

int bind_key_operator(const struct planner_options *options, const struct ast_list *name,
                      uint32_t type, struct arena *arena, const struct oper_info **out,
                      struct err *err)
{
    struct binder b;
    struct expr *call, *value = expr_column(arena, 0, 0, type, -1);
    bind_init(&b, options, arena);
    int rc = resolve_compiled_oper(&b, name, value, value, NULL, &call, err);
    if (rc)
        return rc;
    *out = oper_info(call->oper);
    if (*out && expr_bare(call->args[0]) == value && expr_bare(call->args[1]) == value)
        return 0;
    return err_set(err, ERR_UNDEFINED_FUNCTION, "operator requires run-time type coercion: %s",
                   ast_string_at(name, ast_count(name) - 1));
}

/* ---- ON CONFLICT ---- */

/* The conflict target of an ON CONFLICT clause, from which the arbiter indexes are inferred. */
struct inference {
    uint32_t n;
    /* The attribute number of each element, or 0 if the element is an expression. */
    int32_t *attnums;
    struct expr **exprs; /* The bound expression of each element whose attribute number is 0. */
    const struct ast_list *elems;
    struct expr *where;
};

static int bind_part(struct binder *b, struct rel *target, const struct ast_node *node,
                     enum clause clause, struct expr **out, struct err *err)
{
    struct query q = {0};
    struct scope s = {.query = &q, .clause = clause};
    int rc = scope_add_rel(b, &s, target, true, err);
    b->infers_index = true;
    if (!rc)
        rc = bind_expr(b, &s, node, out, err);
    b->infers_index = false;
    if (!rc)
        rc = datetime_path_pin(b, out, err);
    if (!rc)
        rc = clause == CLAUSE_PREDICATE ? coerce_bool(b, *out, "WHERE", out, err)
                                        : coerce_unknown_text(b, *out, out, err);
    return rc ? rc : expr_fold(b->arena, *out, b->opt->env, false, out, err);
}

static int bind_element(struct binder *b, const struct scope *s, struct rel *target,
                        struct inference *in, uint32_t at, struct err *err)
{
    const struct ast_index_elem *e = ast_to(index_elem, in->elems->items[at]);
    if (e->dir != AST_SORT_DEFAULT || e->nulls != AST_NULLS_DEFAULT) {
        err_set(err, ERR_INVALID_COLUMN_REFERENCE, "%s is not allowed in ON CONFLICT clause",
                e->dir != AST_SORT_DEFAULT ? "ASC/DESC" : "NULLS FIRST/LAST");
        return bind_error(b, &e->node, err);
    }
    if (e->name) {
        const struct cat_column *c = cat_column_named(target->object->relation, e->name);
        if (!c)
            return scope_no_column(b, s, NULL, e->name, &e->node, err);
        in->attnums[at] = c->attnum;
        return 0;
    }
    int rc = bind_part(b, target, e->expr, CLAUSE_INDEX, &in->exprs[at], err);
    if (!rc && in->exprs[at]->op == EXPR_COLUMN)
        in->attnums[at] = target->columns[in->exprs[at]->index].attnum;
    return rc;
}

static bool names_key(const struct inference *in, uint32_t at, const struct cat_index *x,
                      const struct bound_index *bound, uint32_t k)
{
    const struct ast_list *class = ast_to(index_elem, in->elems->items[at])->opclass;
    if (x->keys[k].attnum != in->attnums[at] ||
        (!in->attnums[at] && !expr_equal(in->exprs[at], bound->keys[k])))
        return false;
    return !ast_count(class) ||
           strcmp(ast_string_at(class, ast_count(class) - 1), index_class_name(x, k)) == 0;
}

/* Returns true if index `x` matches the conflict target: it has the same set of keys in any order,
 * and its predicate, if any, is implied by the target's WHERE clause. */
static bool is_inferred(const struct inference *in, const struct cat_index *x,
                        const struct bound_index *bound)
{
    uint64_t named = 0;
    for (uint32_t i = 0; i < in->n; i++) {
        uint64_t keys = 0;
        for (uint32_t k = 0; k < x->n_keys; k++)
            keys |= (uint64_t)names_key(in, i, x, bound, k) << k;
        if (!keys)
            return false;
        named |= keys;
    }
    return named == (UINT64_C(1) << x->n_keys) - 1 &&
           (!bound->predicate || expr_implies(&in->where, in->where != NULL, bound->predicate));
}

static int infer_arbiters(struct binder *b, const struct scope *s, struct rel *target,
                          const struct ast_on_conflict *clause, struct on_conflict *out,
                          struct err *err)
{
    const struct cat_relation *r = target->object->relation;
    struct inference in = {.n = ast_count(clause->index_elems), .elems = clause->index_elems};
    in.attnums = arena_array(b->arena, int32_t, in.n);
    in.exprs = arena_array(b->arena, struct expr *, in.n);
    int rc = 0;
    for (uint32_t i = 0; i < in.n && !rc; i++)
        rc = bind_element(b, s, target, &in, i, err);
    if (!rc && clause->index_where)
        rc = bind_part(b, target, clause->index_where, CLAUSE_PREDICATE, &in.where, err);
    for (uint32_t i = 0; i < r->n_indexes && !rc; i++) {
        struct bound_index bound;
        if (!index_is_unique(r, &r->indexes[i]) || !r->indexes[i].valid ||
            r->indexes[i].without_overlaps)
            continue;
        rc = bind_index(b, target, &r->indexes[i], &bound, err);
        if (!rc && is_inferred(&in, &r->indexes[i], &bound))
            out->arbiters[out->n_arbiters++] = i;
    }
    /* A dump creates a routine before the index that its body will infer. */
    if (rc || out->n_arbiters || (b->records_refs && b->opt->variables))
        return rc;
    return err_set(
        err, ERR_INVALID_COLUMN_REFERENCE,
        "there is no unique or exclusion constraint matching the ON CONFLICT specification");
}

static int find_named(struct binder *b, const struct rel *target,
                      const struct ast_on_conflict *clause, struct on_conflict *out,
                      struct err *err)
{
    const struct cat_relation *r = target->object->relation;
    for (uint32_t i = 0; i < r->n_indexes; i++)
        if (r->indexes[i].constraint_oid && strcmp(r->indexes[i].name, clause->constraint) == 0)
            out->arbiters[out->n_arbiters++] = i;
    if (out->n_arbiters)
        return 0;
    for (uint32_t i = 0; i < r->n_constraints; i++)
        if (strcmp(r->constraints[i].name, clause->constraint) == 0)
            return err_set(err, ERR_WRONG_OBJECT_TYPE,
                           "constraint in ON CONFLICT clause has no associated index");
    err_set(err, ERR_UNDEFINED_OBJECT, "constraint \"%s\" for table \"%s\" does not exist",
            clause->constraint, target->object->name);
    return bind_error(b, &clause->node, err);
}

static int check_arbiter(const struct cat_relation *r, const struct cat_index *x,
                         const struct ast_on_conflict *clause, struct err *err)
{
    const struct cat_constraint *c = x->keys->oper ? index_constraint(r, x) : NULL;
    if (c && (c->kind == CONTYPE_EXCLUSION || c->has_period) &&
        clause->action != AST_CONFLICT_NOTHING)
        return err_set(err, ERR_WRONG_OBJECT_TYPE,
                       "ON CONFLICT DO UPDATE not supported with exclusion constraints");
    if (c && c->deferrable)
        return err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
                       "ON CONFLICT does not support deferrable unique constraints/exclusion "
                       "constraints as arbiters");
    return 0;
}

int bind_arbiters(struct binder *b, const struct scope *s, struct rel *target,
                  const struct ast_on_conflict *clause, struct on_conflict *out, struct err *err)
{
    const struct cat_relation *r = target->object->relation;
    int rc = 0;
    out->arbiters = arena_array(b->arena, uint32_t, r->n_indexes + 1);
    if (clause->constraint)
        rc = find_named(b, target, clause, out, err);
    else if (ast_count(clause->index_elems))
        rc = infer_arbiters(b, s, target, clause, out, err);
    uint32_t n =
        out->n_arbiters || clause->action != AST_CONFLICT_NOTHING ? out->n_arbiters : r->n_indexes;
    for (uint32_t i = 0; i < n && !rc; i++)
        rc = check_arbiter(r, &r->indexes[out->n_arbiters ? out->arbiters[i] : i], clause, err);
    return rc;
}
