/* learned_rows.c: learned corrections for single plan nodes, and the record of a plan's estimates.
 */
#include "planner/opt/node/learned_rows.h"

#include <math.h>
#include <string.h>

#include "base/config/optimization.h"
#include "base/hash.h"
#include "planner/catalog/privilege/policy.h"
#include "planner/cost/choice.h"
#include "planner/cost/live_cost.h"
#include "planner/learn/cost_fit.h"
#include "planner/opt/node/cost_inputs.h"
#include "planner/opt/node/estimate.h"
#include "planner/opt/node/row_hints.h"
#include "types/expr/imply.h"

/* pnode.rels has a bit for this many relations. */
enum { RELATION_BITS = 64 };

/* Smaller logarithms of corrections are not shown. */
#define SHOWN_MIN 0.2

static struct plan_learning *learning_of(const struct planner *p)
{
    return p->opt->judge ? p->opt->judge->learning : NULL;
}

static bool may_read_all_rows(const struct planner *p, const struct rel *rel)
{
    if (policies_apply_to_role(p->b->view, rel->object, p->b->view->role_oid))
        return false;
    for (uint32_t i = 0; i < rel->n_columns; i++)
        if ((p->used[rel->number][i / 64] >> (i % 64) & 1) &&
            !statistics_are_visible(p->b->view, rel->object, rel->columns[i].attnum))
            return false;
    return true;
}

static bool hides_rows(const struct planner *p)
{
    for (uint32_t i = 0; i < p->b->n_rels; i++)
        if (p->b->rels[i]->kind == REL_TABLE && !may_read_all_rows(p, p->b->rels[i]))
            return true;
    return false;
}

static bool is_large_table(const struct planner *p, const struct rel *rel)
{
    uint64_t rows = 0, bytes;
    if (rel->kind == REL_TABLE && p->known[rel->number].is_in_from && rel->object->relation->schema)
        p->opt->size_est(p->opt->ctx, rel->object->relation->schema, &rows, &bytes);
    return rows >= (uint64_t)OPTIMIZATION(learning_table_rows);
}

/* A promoted model has not been validated, so its plans must prove themselves against first plans
 * that do not use it. */
static const struct cost_scales *choose_scales(struct planner *p,
                                               const struct plan_learning *learning)
{
    if (!learning->store || !learned_store_version(learning->store, LEARNED_COSTS))
        return cost_fit_shipped();
    struct fitted_model *model = arena_new(p->arena, struct fitted_model);
    cost_fit_find(learning->store, FITTED_CURRENT, model);
    return model->is_promoted && learning->only_observes ? cost_fit_shipped() : &model->scales;
}

void learned_begin(struct planner *p)
{
    struct plan_learning *learning = learning_of(p);
    if (!learning)
        return;

    bool is_large = false;
    for (uint32_t i = 0; p->opt->size_est && i < p->b->n_rels && !is_large; i++)
        is_large = is_large_table(p, p->b->rels[i]);
    struct learning_result *result = &learning->result;
    *result = (struct learning_result){.is_qualified = is_large || learning->is_slow};
    if (!result->is_qualified)
        return;

    const struct row_hints *hints = p->opt->judge->given;
    if (learning->store && !(hints && hints->n))
        result->rows_store = hides_rows(p) ? learning->own_store : learning->store;
    /* The first plan of small tables must stay the same when the statement becomes slow. */
    if (!learning->ignores_scales && (is_large || !learning->only_observes))
        result->scales = choose_scales(p, learning);
}

struct learning_result *learned_state(const struct planner *p)
{
    struct plan_learning *learning = learning_of(p);
    return learning && learning->result.rows_store ? &learning->result : NULL;
}

const struct cost_scales *learned_scales(const struct planner *p)
{
    const struct plan_learning *learning = learning_of(p);
    return learning ? learning->result.scales : NULL;
}

void learned_add_live_costs(const struct planner *p, const struct pnode *n,
                            const struct cost_rows *rows, struct cost_time *run,
                            struct cost_time *build)
{
    const struct plan_learning *learning = learning_of(p);
    if (!learned_scales(p) || !learning->changed_share || !OPTIMIZATION(live_costs))
        return;
    struct live_state state = {(double)learning->cache_bytes, (double)learning->memory_bytes};
    if (n->kind == PLAN_OP_SCAN && n->schema && n->scanned >= BATCH_ROWS)
        state.changed_share = (double)learning->changed_share(p->opt->ctx, n->schema);
    live_cost_add(&state, learning->result.scales, n->kind, &n->work, rows, run, build);
}

/* ---- scopes ---- */

/* Each use of a WITH query inherits its factors, so without a limit their number could grow
 * exponentially. A full scope may lack factors, and therefore teaches nothing. */
static bool is_full(const struct learned_scope *scope)
{
    return scope->count == ROW_FACTORS_MAX;
}

static void add_to_scope(struct planner *p, struct learned_scope *scope, uint64_t members,
                         uint32_t number)
{
    if (is_full(scope))
        return;
    scope->factors =
        bind_grow(p->b, scope->factors, scope->count, &scope->capacity, sizeof *scope->factors);
    scope->factors[scope->count++] = (struct scope_factor){members, (uint16_t)number};
}

double learned_add_factor(struct planner *p, struct learned_scope *scope, uint64_t members,
                          struct signature signature, double variance)
{
    struct plan_learning *learning = p->opt->judge->learning;
    struct row_model *model = &learning->result.model;
    struct row_factor factor = {.prior_variance = variance};
    uint64_t shape = hash_combine(signature.shape, p->b->view->role_oid);
    uint64_t magnitude = hash_combine(shape, signature.magnitude);
    if (!signature.has_variables)
        factor.keys[ROW_KEY_CONSTANTS] = hash_combine(magnitude, signature.constants);
    if (signature.has_variables || signature.constants) {
        factor.keys[ROW_KEY_MAGNITUDE] = signature.magnitude ? magnitude : 0;
        factor.keys[ROW_KEY_SHAPE] = shape;
    }
    /* The search can plan the same part of a statement many times. */
    for (uint32_t i = 0; i < model->factor_count; i++) {
        if (memcmp(model->factors[i].keys, factor.keys, sizeof factor.keys) == 0) {
            add_to_scope(p, scope, members, i);
            return model->factors[i].planned.value;
        }
    }
    if (model->factor_count == ROW_FACTORS_MAX)
        return 0;
    if (!learning->only_observes)
        factor.planned = row_model_predict(learning->result.rows_store, &factor);
    learning->result.is_corrected |= factor.planned.count > 0;
    model->factors = bind_grow(p->b, model->factors, model->factor_count,
                               &learning->result.factor_capacity, sizeof factor);
    model->factors[model->factor_count] = factor;
    add_to_scope(p, scope, members, model->factor_count++);
    return factor.planned.value;
}

const struct pnode *learned_source(const struct pnode *n)
{
    while (!n->learned && (n->kind == PLAN_OP_PROJECT || n->kind == PLAN_OP_FILTER ||
                           n->kind == PLAN_OP_WINDOW || (n->kind == PLAN_OP_SORT && !n->limit)))
        n = n->child[0];
    return n->learned ? n : NULL;
}

static bool applies_to(const struct scope_factor *factor, const struct pnode *n)
{
    return !(factor->members & ~n->learned_members);
}

double learned_correction(const struct planner *p, const struct pnode *n)
{
    const struct learning_result *state = learned_state(p);
    const struct pnode *source = state ? learned_source(n) : NULL;
    double sum = 0;
    for (uint32_t i = 0; source && i < source->learned->count; i++)
        if (applies_to(&source->learned->factors[i], source))
            sum += state->model.factors[source->learned->factors[i].number].planned.value;
    return exp(sum);
}

void learned_inherit(struct planner *p, struct learned_scope *scope, uint64_t members,
                     const struct pnode *input)
{
    const struct pnode *source = learned_source(input);
    for (uint32_t i = 0; source && i < source->learned->count; i++)
        if (applies_to(&source->learned->factors[i], source))
            add_to_scope(p, scope, members, source->learned->factors[i].number);
}

/* ---- single nodes ---- */

/* Gives `n` a scope with one new factor. Its rows are proportional to those of `input`, if any. */
static struct learned_scope *correct(struct planner *p, struct pnode *n, const struct pnode *input,
                                     struct signature signature, double variance)
{
    struct learned_scope *scope = arena_new(p->arena, struct learned_scope);
    scope->signature = signature;
    scope->is_restricted = true;
    if (input)
        learned_inherit(p, scope, 1, input);
    double correction = learned_add_factor(p, scope, 1, signature, variance);
    scope->log_rows = log(fmax(n->rows, 1)) + correction;
    if (correction != 0)
        n->rows = fmax(exp(scope->log_rows), 1);
    n->learned = scope;
    n->learned_members = 1;
    return scope;
}

/* Histograms estimate the comparisons of one column with known values well. */
static double guess_variance(struct planner *p, struct expr *const *terms, uint32_t count)
{
    const struct rel_column *column = NULL;
    for (uint32_t i = 0; i < count; i++) {
        struct comparison c;
        if (!read_comparison(p, terms[i], &c) || !c.known || (column && c.column != column))
            return VARIANCE_GUESSED;
        column = c.column;
    }
    return VARIANCE_RELIABLE;
}

static void correct_table(struct planner *p, struct pnode *n, const struct rel *rel,
                          struct expr *const *terms, uint32_t count)
{
    struct signature signature = signature_of_relation(p, rel);
    if (!count) {
        n->learned = arena_memdup(p->arena, &(struct learned_scope){.signature = signature},
                                  sizeof *n->learned);
        return;
    }
    double table_rows = rel_known(p, rel)->rows, before = n->rows;
    signature_add(&signature, signature_of_terms(p, terms, count));
    /* The error of a guess says nothing about that of an estimate from statistics. */
    signature.shape += !rel_known(p, rel)->stats;
    signature.magnitude = 1 + (uint64_t)log(fmax(table_rows / fmax(before, 1), 1));
    correct(p, n, NULL, signature, guess_variance(p, terms, count));
    n->rows = fmin(n->rows, fmax(table_rows, before));
    if (n->kind != PLAN_OP_SCAN || n->rows == before)
        return;
    n->fetched = n->n_terms ? fmax(n->fetched, n->rows) : n->rows;
    n->scanned = n->n_terms || n->n_tests ? fmax(n->scanned, n->rows) : n->rows;
    node_price(p, n);
}

/* Corrects a node whose estimate follows those of other nodes. Unless it is proportional to that of
 * `input`, its factor holds only for estimates of the same size. An error that has since been
 * corrected further down would otherwise be corrected twice. */
static void correct_derived(struct planner *p, struct pnode *n, const struct pnode *input,
                            struct signature signature)
{
    struct signature sized = signature;
    sized.shape += input ? 0 : (uint64_t)log2(fmax(n->rows, 1));
    correct(p, n, input, sized, VARIANCE_GUESSED)->signature = signature;
}

static bool is_stored_table(const struct rel *rel)
{
    return rel->kind == REL_TABLE && !rel->partitioned && rel->object->relation->schema;
}

struct pnode *learned_preview_path(struct planner *p, struct pnode *n, const struct rel *rel,
                                   struct expr *const *terms, uint32_t term_count)
{
    if (!term_count || !learned_state(p) || learning_of(p)->only_observes || !is_stored_table(rel))
        return n;
    struct pnode *copy = arena_memdup(p->arena, n, sizeof *n);
    correct_table(p, copy, rel, terms, term_count);
    return copy;
}

void learned_correct_relation(struct planner *p, struct pnode *n, const struct rel *rel,
                              struct expr *const *terms, uint32_t term_count)
{
    bool is_point_query = p->b->n_rels == 1 && n->kind == PLAN_OP_SCAN && n->scanned <= 1;
    if (is_point_query || !learned_state(p))
        return;
    if (is_stored_table(rel)) {
        correct_table(p, n, rel, terms, term_count);
    } else if (!n->learned) {
        struct signature signature = signature_of_relation(p, rel);
        signature_add(&signature, signature_of_terms(p, terms, term_count));
        const struct pnode *input = rel->kind == REL_CTE && rel->cte->body ? rel->cte->body : n;
        correct_derived(p, n, learned_source(input), signature);
    }
}

void learned_correct_index_scan(struct planner *p, struct pnode *n, struct expr *const *terms,
                                const bool *is_applied, uint32_t term_count)
{
    if (!learned_state(p) || n->index->predicate)
        return;
    struct expr **applied = arena_array(p->arena, struct expr *, term_count + 1);
    uint32_t count = 0;
    for (uint32_t i = 0; i < term_count; i++) {
        if (expr_traits(terms[i]) & EXPR_HAS_OUTER)
            return;
        if (is_applied[i])
            applied[count++] = terms[i];
    }
    if (count)
        correct_table(p, n, n->rel, applied, count);
}

void learned_correct_outer_join(struct planner *p, struct pnode *n, const struct join_node *join,
                                struct expr *const *terms, uint32_t term_count)
{
    if (!learned_state(p))
        return;
    const struct pnode *top = n;
    while (top->kind == PLAN_OP_FILTER || top->kind == PLAN_OP_PROJECT)
        top = top->child[0];
    struct signature signature = signature_of_join(p, join);
    signature_add(&signature, signature_of_terms(p, terms, term_count));
    correct(p, n, top->child[top->join_type >= PLAN_JOIN_RIGHT_SEMI], signature, VARIANCE_FAIR);
}

void learned_correct_groups(struct planner *p, struct pnode *n, const struct pnode *input)
{
    const struct pnode *source = learned_state(p) && n->n_group ? learned_source(input) : NULL;
    if (!source)
        return;
    double input_rows = input->rows, rows_max = input_rows * fmax(n->n_sets, 1);
    struct signature signature = signature_of_terms(p, n->group, n->n_group);
    signature.shape += n->n_sets;
    signature_add(&signature, source->learned->signature);
    /* If most rows are expected to form their own group, the estimate follows that of the input. */
    correct_derived(p, n, 2 * n->rows > input_rows ? input : NULL, signature);
    n->rows = fmin(n->rows, fmax(rows_max, 1));
}

/* ---- the emitted plan ---- */

/* An exchange and a partial aggregation are copies of a node, but return other rows than it. */
static bool has_estimate(const struct pnode *n)
{
    return n->learned && n->kind != PLAN_OP_EXCHANGE && n->agg_mode != PLAN_AGG_PARTIAL;
}

/* Returns the relations that the runtime filters of `n` can reach (executor/key_filter.h). */
static uint64_t find_filtered(const struct pnode *n)
{
    uint64_t relations = 0;
    if (n->kind != PLAN_OP_HASH_JOIN || n->child[0]->kind == PLAN_OP_LIMIT ||
        (n->join_type != PLAN_JOIN_INNER && n->join_type != PLAN_JOIN_SEMI &&
         n->join_type < PLAN_JOIN_RIGHT_SEMI))
        return 0;
    for (uint32_t k = 0; k < n->n_keys; k++) {
        const struct expr *key = expr_bare(n->left_keys[k]);
        if (key->op != EXPR_COLUMN || !is_integer_key(key))
            continue;
        bool is_read = key->rel < RELATION_BITS && (n->child[0]->rels >> key->rel & 1);
        relations |= is_read ? (uint64_t)1 << key->rel : UINT64_MAX;
    }
    return relations;
}

void learned_note_operator(struct planner *p, const struct pnode *n, uint32_t op_id)
{
    struct learning_result *state = learned_state(p);
    if (!state)
        return;
    while (state->op_count <= op_id) {
        state->relations = bind_grow(p->b, state->relations, state->op_count, &state->op_capacity,
                                     sizeof *state->relations);
        state->relations[state->op_count++] = (struct op_relations){0};
    }
    state->relations[op_id] = (struct op_relations){
        p->b->n_rels > RELATION_BITS ? UINT64_MAX : n->rels, find_filtered(n)};
    struct row_model *model = &state->model;
    if (!has_estimate(n) || !n->learned->count || is_full(n->learned) ||
        model->estimate_count == ROW_FACTORS_MAX)
        return;
    const struct learned_scope *scope = n->learned;
    uint16_t *factors = arena_array(p->arena, uint16_t, scope->count);
    struct row_estimate estimate = {.op_id = op_id, .factors = factors};
    estimate.log_rows =
        scope->estimate ? scope->estimate(scope, n->learned_members) : scope->log_rows;
    for (uint32_t i = 0; i < scope->count; i++)
        if (applies_to(&scope->factors[i], n))
            factors[estimate.factor_count++] = scope->factors[i].number;
    if (!estimate.factor_count || !isfinite(estimate.log_rows))
        return;
    model->estimates = bind_grow(p->b, model->estimates, model->estimate_count,
                                 &state->estimate_capacity, sizeof estimate);
    model->estimates[model->estimate_count++] = estimate;
}

static double sum_corrections(const struct planner *p, const struct pnode *n)
{
    const struct learning_result *state = learned_state(p);
    double sum = 0;
    for (uint32_t i = 0; state && has_estimate(n) && i < n->learned->count; i++)
        if (applies_to(&n->learned->factors[i], n))
            sum += state->model.factors[n->learned->factors[i].number].planned.value;
    return sum;
}

double learned_rows_for_search(const struct planner *p, const struct pnode *n)
{
    const struct pnode *source = learned_source(n);
    return source ? n->rows / exp(fmin(fmax(sum_corrections(p, source), 0), M_LN10)) : n->rows;
}

void learned_describe(const struct planner *p, const struct pnode *n, struct buf *details)
{
    double sum = sum_corrections(p, n);
    if (fabs(sum) >= SHOWN_MIN)
        buf_printf(details, "%sLearned Rows: %.1f times %s than statistics suggest",
                   details->len ? "\n" : "", exp(fabs(sum)), sum > 0 ? "more" : "fewer");
}
