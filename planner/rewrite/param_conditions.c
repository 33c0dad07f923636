/* param_conditions.c: probes optional filters, sort keys, limits and arrays. */
#include "planner/rewrite/param_conditions.h"

#include "planner/opt/node/param_probe.h"
#include "types/func/func_oid.h"

static void probe_size(struct planner *p, struct expr *e)
{
    if (e)
        param_probe_size(p->opt->probes, e, p->arena);
}

/* Replaces what is known of the arms of an AND or OR, or of the conditions of a CASE. */
static struct expr *decide_switches(struct planner *p, struct expr *e)
{
    struct expr *out = e;
    uint32_t step = e->op == EXPR_CASE ? 2 : 1;
    for (uint32_t i = 0; i + step <= e->n_args; i += step) {
        enum probe_truth truth = param_probe_truth(p->opt->probes, e->args[i]);
        struct expr *arm = e->args[i];
        if (truth != PROBE_UNKNOWN)
            arm = truth == PROBE_NULL ? expr_const_null(p->arena, TYPE_BOOL, -1)
                                      : expr_const_bool(p->arena, truth == PROBE_TRUE);
        else if (e->op == EXPR_OR && arm->op == EXPR_AND && !param_probe_accepts(arm))
            arm = decide_switches(p, arm);
        if (arm == e->args[i])
            continue;
        out = out == e ? expr_clone(p->arena, e) : out;
        out->args[i] = arm;
    }
    return out;
}

/* Handles the optional filter `a = coalesce($1, a)`. */
static struct expr *decide_coalesce(struct planner *p, struct expr *e)
{
    struct expr *is_null = expr_null_test(p->arena, e->args[0], false);
    return e->args[0]->type == e->type && param_probe_truth(p->opt->probes, is_null) == PROBE_FALSE
               ? e->args[0]
               : e;
}

static struct expr *probe_node(struct expr *e, void *planner, struct err *err)
{
    if (e->op == EXPR_ANY_ARRAY)
        probe_size(planner, e->args[1]);
    if (e->op == EXPR_NOT && e->args[0]->op == EXPR_AND && !param_probe_accepts(e)) {
        e = expr_clone(((struct planner *)planner)->arena, e);
        e->args[0] = decide_switches(planner, e->args[0]);
    }
    if (e->op == EXPR_COALESCE && !param_probe_accepts(e))
        return decide_coalesce(planner, e);
    if ((e->op == EXPR_OR || (e->op == EXPR_CASE && !e->sub)) && !param_probe_accepts(e))
        return decide_switches(planner, e);
    return e;
}

static int probe_condition(struct planner *p, struct expr **e, struct err *err)
{
    return *e ? expr_rewrite(p->arena, *e, probe_node, p, e, err) : 0;
}

static int probe_join(struct planner *p, struct join_node *j, struct err *err)
{
    if (!j)
        return 0;
    if (j->is_leaf && p->b->rels[j->rel]->func == FN_UNNEST_ANYARRAY)
        probe_size(p, p->b->rels[j->rel]->args[0]);
    /* Whether a FULL JOIN is accepted depends on the form of its condition. */
    if ((j->type != PLAN_JOIN_FULL && probe_condition(p, &j->on, err)) ||
        probe_join(p, j->left, err))
        return err->code;
    return probe_join(p, j->right, err);
}

/* Decides ORDER BY CASE WHEN $1 = 'a' THEN a END, and drops the keys that become constants. Keys
 * that must match the expressions of another clause stay as they are. */
static int probe_sort_keys(struct planner *p, struct query *q, struct err *err)
{
    if (!q->limit || q->with_ties || q->set || q->has_agg || q->has_window || q->has_srf ||
        q->distinct)
        return 0;
    uint32_t kept = 0;
    for (uint32_t i = 0; i < q->n_sort; i++) {
        struct target *key = &q->targets[q->sort[i].target];
        uint32_t traits = key->junk ? expr_traits(key->expr) : 0;
        bool is_probed = (traits & EXPR_HAS_PARAM) && !(traits & EXPR_HAS_VOLATILE);
        if (is_probed && (probe_condition(p, &key->expr, err) ||
                          expr_fold(p->arena, key->expr, p->opt->env, false, &key->expr, err)))
            return err->code;
        if (!is_probed || key->expr->op != EXPR_CONST)
            q->sort[kept++] = q->sort[i];
    }
    q->n_sort = kept;
    return 0;
}

bool is_known_positive(struct planner *p, struct expr *count)
{
    struct expr *test;
    struct err ignored;
    if (count->op == EXPR_CONST)
        return !count->value.null && count->value.u.i64 > 0;
    return !resolve_oper_name(p->b, ">", count, expr_const_int(p->arena, TYPE_INT8, 0), NULL, &test,
                              &ignored) &&
           param_probe_truth(p->opt->probes, test) == PROBE_TRUE;
}

int probe_query(struct planner *p, struct query *q, struct err *err)
{
    if (!p->opt->probes || !p->b->n_params)
        return 0;
    probe_size(p, q->limit);
    probe_size(p, q->offset);
    for (uint32_t i = 0; q->has_srf && i < q->n_targets; i++)
        if (q->targets[i].expr->func == FN_UNNEST_ANYARRAY)
            probe_size(p, q->targets[i].expr->args[0]);
    if (probe_join(p, q->from, err) || probe_condition(p, &q->where, err) ||
        probe_sort_keys(p, q, err))
        return err->code;
    return probe_condition(p, &q->recheck, err);
}
