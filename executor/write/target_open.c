/* target_open.c: opens a target, and gives each index the callbacks of its form. */
#include "executor/write/index_ops.h"

static const struct index_ops ordered = {
    .has_row_keys = true,
    .write = index_write_ordered,
    .compare = index_compare_ordered,
    .try_rows = index_try_ordered,
    .build = index_build_ordered,
    .verify = index_verify_ordered,
};

static const struct index_ops inverted = {
    .write = index_write_inverted,
    .compare = index_compare_inverted,
    .try_rows = index_try_inverted,
    .build = index_build_inverted,
    .verify = index_verify_inverted,
};

static const struct index_ops vector = {
    .reads_index = true,
    .write = index_write_vector,
    .compare = index_compare_vector,
    .build = index_build_vector,
    .verify = index_verify_vector,
    .verify_metadata = index_verify_vector_metadata,
};

/* Earlier versions created some hnsw indexes without entries. Those only check their keys. */
static const struct index_ops exact_vector = {
    .reads_index = true,
    .write = index_write_vector,
    .compare = index_compare_vector,
    .build = index_build_vector,
    .verify = index_verify_vector,
};

static const struct index_ops *index_ops_of(const struct plan_target_index *plan)
{
    static const struct index_ops *const forms[] = {
        [INDEX_ORDERED] = &ordered,
        [INDEX_INVERTED] = &inverted,
        [INDEX_EMPTY] = &ordered, /* Its predicate is false. */
        [INDEX_VECTOR] = &vector,
    };
    return plan->form == INDEX_EMPTY && plan->vector_class ? &exact_vector : forms[plan->form];
}

/* ---- opening ---- */

/* An entry is the same whichever session makes it, though a float's text is not. */
static int program_open_fixed(struct exec *x, plan_off at, struct program *out, struct err *err)
{
    int rc = program_open(x, at, out, err);
    if (rc || !(out->traits & EXPR_HAS_SETTING))
        return rc;
    struct expr_env *env = arena_memdup(&x->arena, &x->expr_env, sizeof *env);
    struct type_env *fixed = arena_new(&x->arena, struct type_env);
    fixed->pg_version = target_env(x)->pg_version; /* It decides only whether a cast fails. */
    env->env = fixed;
    expr_exec_rebind(out->exec, env);
    return 0;
}

static int open_exclusion(struct exec *x, plan_off at, struct exclusion **out, struct err *err)
{
    const struct plan *bytes = &x->plan->plan;
    struct exclusion *e = *out = op_alloc(x, sizeof *e);
    e->plan = plan_at(bytes, at, struct plan_exclusion);
    e->written.arena = &x->arena;
    e->keys = op_alloc(x, sizeof(struct plan_exclusion_key *) * e->plan->keys.n);
    for (uint32_t k = 0; k < e->plan->keys.n; k++)
        e->keys[k] =
            plan_at(bytes, plan_list_get(bytes, e->plan->keys, k), struct plan_exclusion_key);
    return program_open(x, e->plan->conflict, &e->conflict, err);
}

static int open_index(struct target *t, const struct plan_target_index *plan,
                      struct target_index *out, struct err *err)
{
    struct exec *x = t->x;
    const struct plan *bytes = &x->plan->plan;
    if (bug_if(plan->schema >= x->plan->n_schemas, err))
        return err->code;
    out->plan = plan;
    out->ops = index_ops_of(plan);
    out->schema = x->plan->schemas[plan->schema];
    out->parts = op_alloc(x, sizeof(struct plan_key_part *) * (plan->key.n + 1));
    out->exprs = op_alloc(x, sizeof *out->exprs * (plan->exprs.n + 1));
    for (uint32_t k = 0; k < plan->key.n; k++)
        out->parts[k] = plan_at(bytes, plan_list_get(bytes, plan->key, k), struct plan_key_part);
    int rc = 0;
    for (uint32_t k = 0; rc == 0 && k < plan->exprs.n; k++)
        rc = program_open_fixed(x, plan_list_get(bytes, plan->exprs, k), &out->exprs[k], err);
    if (rc == 0 && plan->exclusion)
        rc = open_exclusion(x, plan->exclusion, &out->exclusion, err);
    return rc ? rc : program_open_fixed(x, plan->predicate, &out->predicate, err);
}

int target_open(struct exec *x, plan_off at, struct target *out, struct err *err)
{
    const struct plan *bytes = &x->plan->plan;
    const struct plan_target *plan = plan_at(bytes, at, struct plan_target);
    *out =
        (struct target){.x = x, .plan = plan, .n_row = plan->n_row, .n_indexes = plan->indexes.n};
    out->cols = op_alloc(x, sizeof(struct plan_col *) * (plan->n_row + 1));
    for (uint32_t i = 0; i < plan->n_row; i++)
        out->cols[i] = plan_at(bytes, plan_list_get(bytes, plan->row_cols, i), struct plan_col);
    out->indexes = op_alloc(x, sizeof *out->indexes * (plan->indexes.n + 1));
    out->checks = op_alloc(x, sizeof *out->checks * (plan->checks.n + 1));
    out->generated = op_alloc(x, sizeof *out->generated * (plan->generated.n + 1));
    int rc = 0;
    for (uint32_t i = 0; rc == 0 && i < plan->indexes.n; i++)
        rc = open_index(
            out, plan_at(bytes, plan_list_get(bytes, plan->indexes, i), struct plan_target_index),
            &out->indexes[i], err);
    for (uint32_t i = 0; rc == 0 && i < plan->checks.n; i++)
        rc = program_open(
            x, plan_at(bytes, plan_list_get(bytes, plan->checks, i), struct plan_check)->program,
            &out->checks[i], err);
    for (uint32_t i = 0; rc == 0 && i < plan->generated.n; i++)
        rc = program_open(
            x,
            plan_at(bytes, plan_list_get(bytes, plan->generated, i), struct plan_generated)
                ->program,
            &out->generated[i], err);
    return rc;
}
