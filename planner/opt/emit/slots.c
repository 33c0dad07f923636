/* slots.c: an expression over relations to one over the columns of an operator's input. */
#include "planner/opt/emit/slots.h"

#include <math.h>
#include <string.h>

#include "base/config/optimization.h"
#include "base/mem.h"
#include "base/runtime/compute.h"
#include "base/runtime/stack.h"
#include "planner/bind/bind_current.h"
#include "planner/opt/emit/birth_order.h"
#include "planner/opt/emit/distribute.h"
#include "planner/opt/emit/emit_fragment.h"
#include "planner/opt/emit/portable.h"
#include "planner/opt/emit/subquery_batch.h"
#include "planner/opt/emit/subquery_group.h"
#include "planner/opt/hashed_exists.h"
#include "planner/opt/node/advice.h"
#include "planner/opt/subquery_cache.h"
#include "planner/opt/subquery_minmax.h"
#include "planner/plan/plan_subplan.h"
#include "types/expr/expr.h"
#include "types/func/func_oid.h"
#include "types/func/library_version.h"

enum { SLOT_REL = 0xfffffff0 };

struct map_args {
    struct planner *p;
    const struct pnode *left, *right;
    struct expr *e;
    struct expr **out;
    struct err *err;
};

static int32_t find_slot(const struct pnode *left, const struct pnode *right, const struct expr *e)
{
    int32_t at = left ? node_find(left, e) : -1;
    if (at < 0 && right) {
        at = node_find(right, e);
        if (at >= 0 && left)
            at += (int32_t)left->n_outs;
    }
    return at;
}

/* Returns the tested value of an IN in its caller's terms, or NULL unless `e` is one of the
 * parameters of `q`, a constant in a row, or a conversion of one. */
static struct expr *in_caller(struct planner *p, struct expr *e, const struct query *q)
{
    bool tests_rows = q->n_params && q->targets[0].expr->op == EXPR_AND;
    if (tests_rows && (e->op == EXPR_CONST || e->op == EXPR_PARAM))
        return e;
    for (uint32_t i = 0; e->op == EXPR_OUTER && i < q->n_params; i++)
        if (q->params[i].slot == e->index)
            return q->params[i].from;
    if (e->n_args != 1 || e->op == EXPR_SUBQUERY)
        return NULL;

    struct expr *copy = expr_clone(p->arena, e);
    copy->args[0] = in_caller(p, e->args[0], q);
    return copy->args[0] ? copy : NULL;
}

/* Both sides of `parameter = value` in one type, the first in the caller's terms. */
static bool split_match(struct planner *p, struct expr *match, const struct query *q,
                        struct expr **test, struct expr **value)
{
    if (match->op != EXPR_FUNC || !match->oper || match->n_args != 2 ||
        oper_strategy(match->oper) != STRATEGY_EQ)
        return false;
    struct expr *pair[2] = {in_caller(p, match->args[0], q), match->args[1]};
    uint32_t type = pair[1]->type;
    struct err ignored;
    if (!pair[0])
        return false;
    *test = pair[0];
    *value = pair[1];
    return pair[0]->type == type ||
           (coerce_common(p->b, pair, 2, "=", &type, &ignored) == 0 &&
            coerce_to(p->b, pair[0], type, -1, COERCE_IMPLICIT, test, &ignored) == 0 &&
            coerce_to(p->b, pair[1], type, -1, COERCE_IMPLICIT, value, &ignored) == 0);
}

/* Returns whether the rows of `list` serve many tested values. The list may read values from
 * further out, but then some tested value must come from the caller's row. */
static bool is_reusable_list(const struct planner *p, const struct query *list)
{
    uint32_t traits = query_traits(p->b, list);
    if (!(traits & EXPR_HAS_OUTER) || (traits & EXPR_HAS_VOLATILE))
        return !(traits & EXPR_HAS_VOLATILE);

    bool tests_row = false;
    for (uint32_t i = 0; i < list->n_params; i++) {
        if (query_param_is_passed_on(&list->params[i]))
            continue;
        if (query_reads_outer(p->b, list, list->params[i].slot))
            return false;
        tests_row = true;
    }
    return tests_row && OPTIMIZATION(list_reuse);
}

/* x IN (subquery) whose subquery reads nothing of x's row: its values make a set, which is asked
 * for each x, a value or a row. NULL: it stays a comparison of x with every row. */
static struct sub_link *make_set(struct planner *p, const struct sub_link *link,
                                 struct expr ***tests)
{
    const struct query *q = link->query;
    struct expr *match = q->n_targets == 1 ? q->targets[0].expr : NULL;
    if (link->kind != PLAN_SUB_ANY || !link->is_in || q->n_arms || !match || q->reads_varying)
        return NULL;

    uint32_t n = match->op == EXPR_AND ? match->n_args : 1;
    struct sub_link *set = arena_memdup(p->arena, link, sizeof *link);
    set->kind = PLAN_SUB_IN;
    set->query = arena_memdup(p->arena, q, sizeof *q);
    set->query->n_targets = n;
    set->query->targets = arena_array(p->arena, struct target, n);
    *tests = arena_array(p->arena, struct expr *, n);
    for (uint32_t i = 0; i < n; i++) {
        set->query->targets[i] = q->targets[0];
        if (!split_match(p, n > 1 ? match->args[i] : match, q, &(*tests)[i],
                         &set->query->targets[i].expr))
            return NULL;
    }
    return is_reusable_list(p, set->query) ? set : NULL;
}

/* Returns `x IN (subquery)` for `x <> ALL (subquery)`, which is its negation, or NULL. A set has
 * all rows of the subquery, whereas ALL stops at the first equal one, so no row may fail. */
static const struct sub_link *negate_all(struct planner *p, const struct sub_link *link,
                                         double asked)
{
    struct query *q = link->query;
    if (link->kind != PLAN_SUB_ALL || q->n_arms || q->n_targets != 1 ||
        !OPTIMIZATION_CHOOSES(hashed_all, asked >= OPTIMIZATION(subquery_set_rows)) ||
        (query_traits(p->b, q) & EXPR_FALLIBLE))
        return NULL;

    struct expr *test = q->targets[0].expr;
    uint32_t n = test->op == EXPR_OR ? test->n_args : 1;
    struct expr **equalities = arena_array(p->arena, struct expr *, n);
    for (uint32_t i = 0; i < n; i++) {
        const struct expr *e = n > 1 ? test->args[i] : test;
        const struct oper_info *oper = e->op == EXPR_FUNC && e->oper ? oper_info(e->oper) : NULL;
        if (!oper || !oper->negator || oper_strategy(oper->negator) != STRATEGY_EQ)
            return NULL;
        equalities[i] = expr_oper(p->arena, oper_info(oper->negator), e->args[0], e->args[1]);
    }

    struct sub_link *in = arena_memdup(p->arena, link, sizeof *link);
    in->kind = PLAN_SUB_ANY;
    in->is_in = true;
    in->query = arena_memdup(p->arena, q, sizeof *q);
    in->query->targets = arena_memdup(p->arena, q->targets, sizeof *q->targets);
    in->query->targets->expr = expr_and(p->arena, equalities, n);
    return in;
}

/* Completes the inputs of a subplan whose operators have just been written. A constant argument
 * counts as a row input unless the number of runs shows, because another copy of the subquery may
 * have another constant. */
static struct plan_subplan_entry make_entry(const struct planner *p, const struct query *q,
                                            const struct plan_subplan *sub)
{
    struct plan_subplan_entry entry = {*sub, .inputs = q->reads_varying ? p->inputs_read : 0};
    for (uint32_t i = 0; i < q->n_params; i++) {
        const struct query_param *param = &q->params[i];
        uint64_t input = plan_input(PLAN_INPUT_OUTER, param->slot);
        bool is_constant = param->from->op == EXPR_CONST || param->from->op == EXPR_PARAM;
        if (sub->kind == PLAN_SUB_IN && !query_reads_outer(p->b, q, param->slot))
            continue;
        if (query_param_is_passed_on(param))
            entry.inputs |= input;
        else if (!is_constant || sub->memoise)
            entry.row_inputs |= input;
    }
    return entry;
}

/* Returns the slots for the arguments of a subplan. The arguments of a set are the tested values,
 * which it does not store, so only their number matters. */
static struct plan_list emit_argument_slots(struct planner *p, const struct query *q, uint16_t kind)
{
    uint32_t count = kind == PLAN_SUB_IN ? q->n_targets : q->n_params;
    uint32_t *slots = arena_array(p->arena, uint32_t, count + 1);
    for (uint32_t i = 0; kind != PLAN_SUB_IN && i < count; i++)
        slots[i] = q->params[i].slot;
    return plan_put_list(&p->pb, slots, count);
}

/* Adds an entry to the statement's subplans, and returns its number. */
static uint32_t put_subplan(struct planner *p, const void *entry, uint32_t size_bytes)
{
    p->subplans =
        bind_grow(p->b, p->subplans, p->n_subplans, &p->cap_subplans, sizeof *p->subplans);
    p->subplans[p->n_subplans] = plan_put(&p->pb, entry, size_bytes);
    return p->n_subplans++;
}

int emit_grouped(struct planner *p, const struct grouped_plan *plan, uint32_t *many,
                 struct err *err)
{
    if (!plan)
        return 0;
    struct plan_subplan_grouped grouped = {
        .entry.subplan = {.kind = PLAN_SUB_GROUPED, .slot = plan->slot}};
    const struct pnode outer = {.outs = plan->params, .n_outs = plan->n_params};
    plan_off *keys = arena_array(p->arena, plan_off, plan->n_keys);
    uint32_t *slots = arena_array(p->arena, uint32_t, plan->n_params), pipeline = p->pipeline;
    uint64_t inputs_read = p->inputs_read;
    bool was_in_fragment = p->in_fragment;
    p->pipeline = p->n_pipelines++;
    p->in_fragment = true; /* No part of it is distributed. */
    int rc = emit_node(p, plan->root, &grouped.entry.subplan.root, err);
    for (uint32_t i = 0; !rc && i < plan->n_keys; i++)
        rc = emit_program(p, &outer, NULL, &plan->keys[i], 1, false, &keys[i], err);
    p->pipeline = pipeline;
    p->inputs_read = inputs_read;
    p->in_fragment = was_in_fragment;
    if (rc)
        return rc;
    for (uint32_t i = 0; i < plan->n_params; i++)
        slots[i] = plan->params[i]->index;
    grouped.entry.subplan.outer = plan_put_list(&p->pb, slots, plan->n_params);
    grouped.keys = plan_put_list(&p->pb, keys, plan->n_keys);
    *many = put_subplan(p, &grouped, sizeof grouped) + 1;
    return 0;
}

/* Does what emit_subplan does. `asked` is the estimated number of outer rows, or 0. */
static int emit_asked(struct planner *p, const struct query *q, struct pnode *root, double asked,
                      struct plan_subplan *sub, uint32_t *index, struct err *err)
{
    uint32_t pipeline = p->pipeline, first_inner = p->n_subplans;
    bool fragment = p->in_fragment;
    p->pipeline = p->n_pipelines++;
    p->in_fragment |= sub->kind == PLAN_SUB_MANY; /* nothing of it travels */
    bool is_drained =
        sub->kind == PLAN_SUB_SCALAR || sub->kind == PLAN_SUB_ARRAY || sub->kind == PLAN_SUB_IN;
    if (root->kind != PLAN_OP_EXCHANGE)
        root = distribute_plan(p, narrow_plan(p, root), is_drained);
    birth_order_choose(p, root, sub->kind == PLAN_SUB_ARRAY ? INTEREST_ORDER : INTEREST_VALUES);
    int rc = emit_node(p, root, &sub->root, err);
    p->pipeline = pipeline;
    p->in_fragment = fragment;
    if (!rc && asked > 0 && !sub->many)
        rc = emit_grouped(p, group_subplan(p, q, root, sub->kind, asked), &sub->many, err);
    if (rc)
        return rc;
    sub->outer = emit_argument_slots(p, q, sub->kind);
    struct plan_subplan_counted entry = {make_entry(p, q, sub), (float)asked, first_inner};
    *index = put_subplan(p, &entry, sizeof entry);
    return 0;
}

int emit_subplan(struct planner *p, const struct query *q, struct pnode *root,
                 struct plan_subplan *sub, uint32_t *index, struct err *err)
{
    return emit_asked(p, q, root, 0, sub, index, err);
}

static int add_subplan(struct planner *p, const struct sub_link *link, double asked,
                       uint32_t *index, struct err *err)
{
    struct query *q = link->query;
    struct pnode *root;
    /* The parameters of a set include the tested values, so they do not show a correlation. */
    bool may_change = link->kind != PLAN_SUB_IN && subquery_sees_changed_setting(p, q);
    struct plan_subplan sub = {.kind = link->kind,
                               .memoise = !(query_traits(p->b, q) & EXPR_HAS_VOLATILE) &&
                                          !q->reads_varying && !may_change};
    int rc = plan_query(p, q, false, &root, err);
    if (!rc && (link->kind == PLAN_SUB_SCALAR || link->kind == PLAN_SUB_EXISTS))
        rc = emit_subquery_batch(p, q, link->kind == PLAN_SUB_EXISTS, asked, &sub.many, NULL, err);
    if (rc || emit_asked(p, q, root, asked, &sub, index, err))
        return err->code;
    advice_note_subplan(p, root, *index, q->n_params ? asked : 1);
    return 0;
}

static double count_asking(const struct map_args *a)
{
    const struct pnode *n = a->left;
    return !n ? 1 : n->n_terms || a->right ? fmax(n->rows, n->scanned) : n->rows;
}

/* a->e with other arguments. */
static int map_args_of(struct map_args *a, struct expr **args, uint32_t n, struct expr **out)
{
    int rc = 0;
    struct expr *copy = *out = expr_clone(a->p->arena, a->e);
    if (n > copy->n_args)
        copy->args = arena_array(a->p->arena, struct expr *, n);
    copy->n_args = n;
    for (uint32_t i = 0; !rc && i < n; i++)
        rc = map_expr(a->p, a->left, a->right, args[i], &copy->args[i], a->err);
    return rc;
}

static struct plan_subplan_counted *find_written_subplan(struct planner *p, uint32_t number)
{
    return (void *)(p->pb.data + p->subplans[number]);
}

void emit_subplan_owner(struct planner *p, uint32_t first_subplan, plan_off op)
{
    for (uint32_t i = first_subplan; i < p->n_subplans; i++) {
        struct plan_subplan_counted *s = find_written_subplan(p, i);
        if (s->entry.subplan.kind == PLAN_SUB_SCALAR && s->is_per_run && !s->owner)
            s->owner = plan_at(&p->pb, op, struct plan_op)->id + 1U;
    }
}

static int map_subplan(struct map_args *a, const struct sub_link *link, struct expr **args,
                       struct expr **out)
{
    uint32_t n = link->kind == PLAN_SUB_IN ? link->query->n_targets : a->e->n_args;
    int rc = map_args_of(a, args, n, out);
    (*out)->op = EXPR_SUBPLAN;
    if (rc)
        return rc;
    /* A key, a filter, a recheck and each partition must get their value from the same run. */
    struct sub_link *written = a->e->extra;
    bool is_per_run = a->e->sub & EXPR_SUB_PER_RUN;
    bool is_shared = !is_per_run && link->kind != PLAN_SUB_IN &&
                     (subquery_passes_on(a->e) || (a->e->sub & EXPR_SUB_VOLATILE));
    if (is_shared && written->subplan) {
        (*out)->index = written->subplan - 1;
        a->p->inputs_read |= written->inputs;
        return 0;
    }
    uint64_t read_outside = a->p->inputs_read;
    a->p->inputs_read = 0;
    rc = add_subplan(a->p, link, count_asking(a), &(*out)->index, a->err);
    if (!rc && is_per_run) {
        find_written_subplan(a->p, (*out)->index)->is_per_run = true;
        (*out)->sub = EXPR_SUB_VARIES;
    }
    if (is_shared) {
        written->subplan = (*out)->index + 1;
        written->inputs = a->p->inputs_read;
    }
    a->p->inputs_read |= read_outside;
    return rc;
}

/* An EXISTS that is over joins or runs once is planned for its first row. */
static const struct sub_link *for_one_row(struct planner *p, const struct sub_link *link)
{
    const struct query *q = link->query;
    struct datum one = datum_i64(1);
    if (link->kind != PLAN_SUB_EXISTS || q->limit || !q->from || (q->from->is_leaf && q->n_params))
        return link;
    struct sub_link *first = arena_memdup(p->arena, link, sizeof *link);
    first->query = arena_memdup(p->arena, q, sizeof *q);
    first->query->limit = expr_const(p->arena, TYPE_INT8, -1, &one);
    return first;
}

static int map_subquery(struct map_args *a)
{
    const struct sub_link *link = a->e->extra;
    struct expr **tests = NULL, *both[2];
    /* The forms below read the parameters, and a rewrite may have replaced only the arguments. */
    for (uint32_t i = 0; i < link->query->n_params && i < a->e->n_args; i++)
        link->query->params[i].from = a->e->args[i];
    if (link->kind == PLAN_SUB_EXISTS && subquery_sees_changed_setting(a->p, link->query))
        return map_subplan(a, for_one_row(a->p, link), a->e->args, a->out);
    double asked = count_asking(a);
    const struct sub_link *negated = negate_all(a->p, link, asked);
    struct sub_link *set = make_set(a->p, negated ? negated : link, &tests);
    if (set) {
        int rc = map_subplan(a, set, tests, a->out);
        *a->out = negated ? expr_not(a->p->arena, *a->out) : *a->out;
        return rc;
    }
    struct expr *decided = rewrite_subquery_minmax(a->p, link, asked);
    if (decided)
        return map_expr(a->p, a->left, a->right, decided, a->out, a->err);
    set = exists_as_set(a->p, link, asked, &tests);
    if (!set)
        return map_subplan(a, for_one_row(a->p, link), a->e->args, a->out);
    bool says_more = exists_needs_recheck(a->p, link);
    int rc = map_subplan(a, set, tests, &both[0]);
    if (!rc && says_more)
        rc = map_subplan(a, for_one_row(a->p, link), a->e->args, &both[1]);
    if (rc)
        return rc;
    both[0] = exists_answer(a->p, both[0]);
    *a->out = expr_and(a->p->arena, both, 1 + says_more);
    return 0;
}

static int map_here(void *arg)
{
    struct map_args *a = arg;
    struct expr *e = a->e;
    if (e->op == EXPR_OUTER)
        a->p->inputs_read |= plan_input(PLAN_INPUT_OUTER, e->index);
    if (e->op != EXPR_CONST && e->op != EXPR_PARAM) {
        int32_t at = find_slot(a->left, a->right, e);
        if (at >= 0) {
            struct expr *c = expr_column(a->p->arena, SLOT_REL, (uint32_t)at, e->type, e->typmod);
            *a->out = c;
            return 0;
        }
    }
    if (e->op == EXPR_COLUMN)
        return err_set(a->err, ERR_INTERNAL_ERROR,
                       "planner: column %u.%u is not among its input's columns", e->rel, e->index);
    if (a->p->draft && a->p->draft->may_have_values && portable_is_gateway_value(a->p, e))
        return emit_gateway_value(a->p, e, a->out, a->err);
    if (e->n_args == 0 && e->op != EXPR_SUBQUERY) {
        *a->out = e;
        return 0;
    }
    return e->op == EXPR_SUBQUERY ? map_subquery(a) : map_args_of(a, e->args, e->n_args, a->out);
}

int map_expr(struct planner *p, const struct pnode *left, const struct pnode *right, struct expr *e,
             struct expr **out, struct err *err)
{
    struct map_args args = {p, left, right, e, out, err};
    return stack_call(map_here, &args, err);
}

static int32_t slot_of(void *ctx, const struct expr *column)
{
    return column->rel == SLOT_REL ? (int32_t)column->index : -1;
}

/* Sets *found if `e` calls a routine, or a function of host.def other than nextval. */
static bool find_session_call(const struct expr *e, void *found, bool *stop)
{
    static const uint32_t host_funcs[] = {
#define HOST(NAME, oid, waits) oid,
#include "types/expr/host.def"
#undef HOST
    };
    const struct func_info *f = e->op == EXPR_FUNC ? func_info(e->func) : NULL;
    if (!f || !(f->flags & (FUNC_HOST | FUNC_WAITS)) || f->oid == FN_NEXTVAL)
        return true;
    *stop = f->flags & FUNC_WAITS; /* Every call of a routine may wait. */
    for (size_t i = 0; i < sizeof host_funcs / sizeof *host_funcs; i++)
        *stop |= host_funcs[i] == f->oid;
    *(bool *)found |= *stop;
    return true;
}

static bool add_libraries(const struct expr *e, void *set, bool *stop)
{
    *(library_set *)set |= library_set_of_function(e->func);
    return true;
}

int emit_program(struct planner *p, const struct pnode *left, const struct pnode *right,
                 struct expr *const *outs, uint32_t n, bool filter, plan_off *out, struct err *err)
{
    int rc = compute_check(20, err);
    if (!rc)
        rc = mem_check(p->arena->account, err);
    if (rc)
        return rc;
    struct expr **mapped = arena_array(p->arena, struct expr *, n + 1);
    for (uint32_t i = 0; i < n; i++) {
        if (p->draft)
            p->draft->may_have_values = portable_needs_session(outs[i]);
        rc = map_expr(p, left, right, outs[i], &mapped[i], err);
        if (rc)
            return rc;
        uint32_t traits = expr_traits(mapped[i]);
        if (traits & EXPR_HAS_VOLATILE)
            p->is_volatile = true;
        if (traits & (EXPR_HAS_STABLE | EXPR_HAS_SETTING))
            p->reads_settings = true;
        if (traits & EXPR_HAS_HOST && !p->uses_session)
            expr_walk(mapped[i], find_session_call, &p->uses_session);
        if (p->draft)
            expr_walk(mapped[i], add_libraries, &p->libraries);
    }
    /* Policies read settings in filters, which stay vectorized beside a volatile routine. */
    struct expr_compile_options options = {
        .slot_of = slot_of,
        .statement_traits = p->statement_traits & (filter ? EXPR_SETS_SETTING : UINT32_MAX)};
    uint32_t at, len;
    struct buf code = compute_buf();
    struct plan_program head = {0};
    rc = filter ? expr_compile_filter(&options, mapped, n, &code, &at, &len, err)
                : expr_compile(&options, mapped, n, &code, &at, &len, err);
    if (rc == 0) {
        head.len = len;
        uint8_t *bytes = arena_alloc(p->arena, sizeof head + len);
        memcpy(bytes, &head, sizeof head);
        compute_copy(bytes + sizeof head, code.data + at, len);
        *out = plan_put(&p->pb, bytes, (uint32_t)(sizeof head + len));
    }
    buf_done(&code);
    return rc;
}

/* ---- rechecks ---- */

struct recheck_emitter {
    struct planner *p;
    const struct pnode *rows;
    struct pnode valid; /* `rows` with placeholders for the expressions that are out of date. */
    struct plan_recheck *steps;
    uint32_t count;
};

int emit_recheck_terms(struct planner *p, const struct pnode *rows, struct expr *const *terms,
                       uint32_t count, plan_off *out, struct err *err)
{
    struct expr **kept = arena_array(p->arena, struct expr *, count + 1);
    uint32_t kept_count = 0;
    for (uint32_t i = 0; i < count; i++)
        if (!bind_is_current_of(p->b, terms[i]))
            kept[kept_count++] = terms[i];

    struct plan_recheck step = {.action = PLAN_RECHECK_DROP};
    if (kept_count && emit_program(p, rows, NULL, kept, kept_count, true, &step.program, err))
        return err->code;
    *out = kept_count ? plan_put(&p->pb, &step, sizeof step) : 0;
    return 0;
}

static int add_assignment(struct recheck_emitter *e, uint32_t column, struct expr *value,
                          struct err *err)
{
    struct plan_recheck *step = &e->steps[e->count++];
    step->action = PLAN_RECHECK_ASSIGN;
    step->columns = plan_put_list(&e->p->pb, &column, 1);
    return emit_program(e->p, &e->valid, NULL, &value, 1, false, &step->program, err);
}

static struct plan_list list_columns(struct recheck_emitter *e, const struct recheck_side *side)
{
    uint32_t *columns = arena_array(e->p->arena, uint32_t, e->rows->n_outs), count = 0;
    for (uint32_t i = 0; i < e->rows->n_outs; i++) {
        const struct expr *out = e->rows->outs[i];
        if ((out->op == EXPR_COLUMN && out->rel < REL_MAX && relset_has(&side->rels, out->rel)) ||
            (side->is_kept && expr_equal(out, side->is_kept)))
            columns[count++] = i;
    }
    return plan_put_list(&e->p->pb, columns, count);
}

/* Compiles the step at *at and advances *at. Adjacent conditions of one side become one program. */
static int add_step(struct recheck_emitter *e, const struct recheck *recheck, uint32_t *at,
                    struct err *err)
{
    const struct recheck_step *first = &recheck->steps[*at];
    if (first->column) {
        int32_t column = node_find(e->rows, first->column);
        ++*at;
        return bug_if(column < 0, err) ? err->code
                                       : add_assignment(e, (uint32_t)column, first->value, err);
    }
    struct expr **terms = arena_array(e->p->arena, struct expr *, recheck->step_count - *at);
    uint32_t count = 0;
    while (*at < recheck->step_count && !first[count].column && first[count].side == first->side)
        terms[count++] = recheck->steps[(*at)++].value;
    struct plan_recheck *step = &e->steps[e->count++];
    step->action = first->side ? PLAN_RECHECK_SET_NULL : PLAN_RECHECK_DROP;
    if (first->side)
        step->columns = list_columns(e, first->side);
    return emit_program(e->p, &e->valid, NULL, terms, count, true, &step->program, err);
}

int emit_recheck(struct planner *p, const struct pnode *rows, const struct recheck *recheck,
                 plan_off *out, struct err *err)
{
    struct recheck_emitter e = {.p = p, .rows = rows, .valid = *rows};
    struct expr *placeholder = expr_const_bool(p->arena, false);
    e.steps = arena_array(p->arena, struct plan_recheck, recheck->step_count + rows->n_outs);
    node_outs(p, &e.valid, rows->outs, rows->n_outs);
    for (uint32_t i = 0; i < rows->n_outs; i++) {
        struct relset read = relset_of(rows->outs[i]);
        if (rows->outs[i]->op != EXPR_COLUMN && relset_overlap(&read, &recheck->changing))
            e.valid.outs[i] = placeholder;
    }
    for (uint32_t at = 0; at < recheck->step_count;)
        if (add_step(&e, recheck, &at, err))
            return err->code;
    for (uint32_t i = 0; i < rows->n_outs; i++) {
        if (e.valid.outs[i] == placeholder && add_assignment(&e, i, rows->outs[i], err))
            return err->code;
        e.valid.outs[i] = rows->outs[i];
    }
    *out = 0;
    while (e.count--) {
        e.steps[e.count].next = *out;
        *out = plan_put(&p->pb, &e.steps[e.count], sizeof *e.steps);
    }
    return 0;
}
