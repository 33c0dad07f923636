/* rule_plan.c: expansion of rewrite rules into a sequence of planned statements. */
#include "planner/rule_plan.h"

#include <string.h>

#include "base/runtime/compute.h"
#include "planner/bind/bind_access.h"
#include "planner/bind/bind_dml.h"
#include "planner/bind/stored/bind_rule.h"
#include "planner/bind/write_view.h"
#include "planner/opt/node/opt.h"

enum { STEPS_MAX = 1000, RULE_DEPTH_MAX = 32 };

/* Describes how rule expansion derives a statement: it is an action of `rule`, applied to the
 * statement `before`. The client's original statement has no `before`. */
struct derivation {
    const struct derivation *before;
    const struct cat_object *rule;
    uint32_t action, depth;
    const struct rule_passed *passed;
};

struct expansion {
    struct binder *all; /* This binder collects the objects and locks that all steps use. */
    const struct query *first;
    const struct ast_node *stmt;
    query_planner *plan;
    struct query *whole; /* The combined query, which holds the steps. */
    uint32_t capacity, n_bound;
    int32_t counted;
    bool first_runs;
};

static int bind_derivation(struct expansion *e, struct binder *b, const struct derivation *t,
                           struct query **q, struct err *err)
{
    if (t->before)
        return bind_derivation(e, b, t->before, q, err)
                   ? err->code
                   : bind_rule_action(b, q, t->rule, t->action, t->passed, err);
    bind_init(b, e->all->opt, e->all->arena);
    b->bind_writer = bind_rule_writer;
    b->rules = arena_new(b->arena, struct rule_context);
    b->rules->passed = t->passed;
    return bind_statement(b, NULL, e->stmt, q, err);
}

static void take_uses(struct expansion *e, const struct binder *b)
{
    for (uint32_t i = 0; i < b->n_depends; i++)
        bind_use(e->all, b->depends[i], b->locks[i]);
    if (!e->all->refusal)
        e->all->refusal = b->refusal;
}

static bool is_notify(const struct derivation *t)
{
    return t->before && strncmp(t->rule->rule->actions.items[t->action], "NOTIFY", 6) == 0;
}

/* Makes the rows of the step just added, the SELECT `q`, the result of the whole statement. The
 * last SELECT thus supplies the result. This is not used if the statement has RETURNING. */
static void take_result(struct expansion *e, const struct query *q)
{
    struct query *whole = e->whole;
    whole->returning = q->targets;
    whole->n_returning = q->n_targets;
    for (uint32_t i = 0; i < whole->n_steps; i++)
        whole->steps[i].returns = i + 1 == whole->n_steps;
}

static int add_step(struct expansion *e, struct binder *b, struct query *q,
                    const struct derivation *t, struct err *err)
{
    struct query *whole = e->whole;
    whole->steps = bind_grow(b, whole->steps, whole->n_steps, &e->capacity, sizeof *whole->steps);
    struct query_step *step = &whole->steps[whole->n_steps++];
    step->returns = q->n_returning > 0;
    if (e->plan(b, q, b->arena, &step->plan, err))
        return err->code;
    take_uses(e, b);
    if (q->command == PLAN_SELECT && !e->first->n_returning && !is_notify(t))
        take_result(e, q);
    if (!t->before || (!e->first_runs && t->rule->rule->instead && q->command == whole->command))
        e->counted = (int32_t)whole->n_steps - 1;
    e->first_runs |= !t->before;
    return 0;
}

static int expand(struct expansion *e, const struct derivation *t, struct err *err);

/* Adds the triggering statement itself, restricted to the rows that no INSTEAD rule handles. Adds
 * nothing if there is an unconditional INSTEAD rule. */
static int expand_rest(struct expansion *e, struct binder *b, struct query *q,
                       const struct derivation *t, const struct cat_object *const *rules,
                       uint32_t n, struct err *err)
{
    const struct rel *target = b->rels[q->target_rel];
    bool writes_through_view =
        target->takes_writes &&
        !write_view_has_trigger(b->view, target->object, q->command, b->arena);
    for (uint32_t i = 0; i < n; i++)
        if (rules[i]->rule->instead && !rules[i]->rule->condition)
            return 0;
    for (uint32_t i = 0; i < n; i++) {
        if (rules[i]->rule->instead && writes_through_view) {
            err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE, "cannot %s view \"%s\"",
                    q->command == PLAN_INSERT   ? "insert into"
                    : q->command == PLAN_UPDATE ? "update"
                                                : "delete from",
                    target->object->name);
            return err_detail(
                err, "Views with conditional DO INSTEAD rules are not automatically updatable.");
        }
        if (rules[i]->rule->instead && bind_rule_exception(b, q, rules[i], err))
            return err->code;
    }
    if (!writes_through_view)
        return add_step(e, b, q, t, err);
    struct derivation below = *t;
    below.passed = &(struct rule_passed){t->passed, target->object->oid};
    below.depth++;
    return expand(e, &below, err);
}

static int check_rule_recursion(struct expansion *e, const struct derivation *t,
                                const struct cat_object *rule, const char *name, struct err *err)
{
    for (const struct derivation *u = t; u->before; u = u->before)
        if (u->rule->parent_oid == rule->parent_oid &&
            u->rule->rule->command == rule->rule->command)
            return err_set(err, ERR_INVALID_OBJECT_DEFINITION,
                           "infinite recursion detected in rules for relation \"%s\"", name);
    if (t->depth < RULE_DEPTH_MAX)
        return 0;
    return err_set(err, ERR_STATEMENT_TOO_COMPLEX, "rules are nested more than %d levels deep",
                   RULE_DEPTH_MAX);
}

static int expand(struct expansion *e, const struct derivation *t, struct err *err)
{
    struct binder *b = arena_new(e->all->arena, struct binder);
    const struct cat_object **rules;
    struct query *q;
    if (++e->n_bound > STEPS_MAX)
        return err_set(err, ERR_STATEMENT_TOO_COMPLEX,
                       "rules expand one statement into more than %d statements", STEPS_MAX);
    if (compute_check(100, err) || bind_derivation(e, b, t, &q, err))
        return err->code;
    uint32_t n = rules_of_statement(b, q, &rules);
    if (!n)
        return add_step(e, b, q, t, err);
    bool inserts = q->command == PLAN_INSERT;
    take_uses(e, b);
    if (check_rule_recursion(e, t, rules[0], b->rels[q->target_rel]->object->name, err) ||
        bind_rule_check(b, q, rules, n, err) || (inserts && expand_rest(e, b, q, t, rules, n, err)))
        return err->code;
    for (uint32_t i = 0; i < n; i++)
        for (uint32_t k = 0; k < rules[i]->rule->actions.n; k++)
            if (expand(e, &(struct derivation){t, rules[i], k, t->depth + 1}, err))
                return err->code;
    return inserts ? 0 : expand_rest(e, b, q, t, rules, n, err);
}

static int emit_steps(struct expansion *e, struct plan *out, struct err *err)
{
    struct planner p = {.b = e->all, .opt = e->all->opt, .arena = e->all->arena};
    struct query *whole = e->whole;
    struct pnode *root = node_new(&p, PLAN_OP_STEPS, NULL, NULL);
    root->query = whole;
    root->n_outs = whole->n_returning;
    root->outs = arena_array(p.arena, struct expr *, root->n_outs + 1);
    for (uint32_t i = 0; i < root->n_outs; i++)
        root->outs[i] = whole->returning[i].expr;
    if (e->counted >= 0)
        whole->steps[e->counted].counts = true;
    return emit_plan(&p, whole, root, out, err);
}

int plan_with_rules(struct binder *b, struct query *q, const struct ast_node *stmt,
                    query_planner *plan, struct plan *out, struct err *err)
{
    struct query whole = {
        .command = q->command, .n_returning = q->n_returning, .returning = q->returning};
    struct expansion e = {b, q, stmt, plan, &whole, .counted = -1};
    bind_use(b, b->rels[q->target_rel]->object->oid, KV_ROW_EXCLUSIVE);
    /* The privileges of the original statement are required even if the rules replace it with
     * nothing. */
    if (bind_access_check_all(b, err) || expand(&e, &(struct derivation){0}, err))
        return err->code;
    if (q->shares && whole.n_steps > 1)
        return err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                       "WITH cannot be used in a query that is rewritten by rules into multiple "
                       "queries");
    int rc = emit_steps(&e, out, err);
    out->refusal = b->refusal;
    return rc;
}
