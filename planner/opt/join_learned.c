/* join_learned.c: derives the factors of a group of joins from its graph. */
#include "planner/opt/join_learned.h"

#include <math.h>

#include "planner/opt/node/learned_rows.h"

enum { INPUTS_MAX = 20, LOG_ROWS_MAX = 60 };

struct input {
    struct signature signature;
    bool is_restricted;
    double table_rows;
    uint64_t neighbors;
};

struct join_learned {
    struct learned_scope scope;
    const struct join_graph *graph;
    const struct row_model *model;
    uint32_t inherited_count; /* The first factors are included in the rows of the inputs. */
    uint32_t input_count;
    struct input *inputs;
    struct signature *edges; /* The conditions between inputs a < b, at a * input_count + b. */
};

static uint64_t bit(uint32_t input)
{
    return (uint64_t)1 << input;
}

static uint32_t first_of(uint64_t set)
{
    return (uint32_t)__builtin_ctzll(set);
}

static struct input describe_input(struct planner *p, const struct group *g, uint32_t number)
{
    const struct unit *u = &g->units[number];
    const struct pnode *source = learned_source(u->node);
    return (struct input){.signature = source ? source->learned->signature
                                              : (struct signature){.has_variables = true},
                          .is_restricted = !source || source->learned->is_restricted || u->tests,
                          .table_rows = u->rel ? rel_known(p, u->rel)->rows : 0,
                          .neighbors = graph_neighbors(g->graph, bit(number))};
}

/* Also sets *variance. Statistics estimate only equalities well. Another condition may pass all
 * pairs or none, so it must take most of an error, or the other joins would seem to be small. */
static struct signature sign_edge(struct planner *p, const struct group *g, uint32_t a, uint32_t b,
                                  double *variance)
{
    const struct join_request *semi = g->units[a].tests ? g->units[a].tests : g->units[b].tests;
    struct expr **terms = semi ? semi->terms : NULL;
    uint32_t count = semi ? semi->n_terms : terms_between(p, g, &g->units[a], &g->units[b], &terms);
    struct signature signature = signature_of_terms(p, terms, count);
    *variance = VARIANCE_RELIABLE;
    for (uint32_t i = 0; i < count; i++)
        if (terms[i]->op != EXPR_FUNC || !terms[i]->oper ||
            oper_strategy(terms[i]->oper) != STRATEGY_EQ)
            *variance = VARIANCE_UNKNOWN;
    signature.shape += semi ? semi->type : 0;
    return signature;
}

/* Signs the joins among `members`, with the conditions of the inputs in `restricted`. An input that
 * is not a table is identified only by its full signature. */
static struct signature sign_set(const struct join_learned *j, uint64_t members,
                                 uint64_t restricted)
{
    struct signature signature = {0};
    for (uint64_t rest = members; rest; rest &= rest - 1) {
        uint32_t a = first_of(rest);
        if (j->inputs[a].table_rows == 0)
            signature.shape += j->inputs[a].signature.shape;
        if (restricted & bit(a))
            signature_add(&signature, j->inputs[a].signature);
        for (uint64_t later = j->inputs[a].neighbors & rest; later; later &= later - 1)
            signature_add(&signature, j->edges[a * j->input_count + first_of(later)]);
    }
    return signature;
}

static void add_factor(struct planner *p, struct join_learned *j, uint64_t members,
                       uint64_t restricted, double variance)
{
    learned_add_factor(p, &j->scope, members, sign_set(j, members, restricted), variance);
}

/* Conditions on the smaller table select keys that may be frequent or rare in the larger one. */
static double variance_of_end(const struct input *end, const struct input *other)
{
    return end->table_rows <= other->table_rows ? VARIANCE_GUESSED : VARIANCE_RELIABLE;
}

static void add_edge_factors(struct planner *p, const struct group *g, struct join_learned *j,
                             uint32_t a, uint32_t b)
{
    const struct input *x = &j->inputs[a], *y = &j->inputs[b];
    uint64_t both = bit(a) | bit(b);
    double variance;
    j->edges[a * j->input_count + b] = sign_edge(p, g, a, b, &variance);
    add_factor(p, j, both, 0, variance);
    if (x->is_restricted)
        add_factor(p, j, both, bit(a), variance_of_end(x, y));
    if (y->is_restricted)
        add_factor(p, j, both, bit(b), variance_of_end(y, x));
    if (x->is_restricted && y->is_restricted)
        add_factor(p, j, both, both, VARIANCE_GUESSED);
}

/* Adds the factors of the shortest paths from a restricted input. Returns the inputs on the paths
 * that lead to other restricted inputs. */
static uint64_t add_path_factors(struct planner *p, struct join_learned *j, uint32_t start)
{
    uint64_t paths[INPUTS_MAX] = {0}, reached = bit(start), connecting = 0;
    uint32_t queue[INPUTS_MAX] = {start}, length = 1;
    paths[start] = reached;
    for (uint32_t at = 0; at < length; at++) {
        const struct input *from = &j->inputs[queue[at]];
        for (uint64_t next = from->neighbors & ~reached; next; next &= next - 1) {
            uint32_t end = first_of(next);
            queue[length++] = end;
            paths[end] = paths[queue[at]] | bit(end);
            connecting |= j->inputs[end].is_restricted ? paths[end] : 0;
            if (at && j->inputs[end].table_rows > from->table_rows)
                add_factor(p, j, paths[end], bit(start), VARIANCE_GUESSED);
            if (at && j->inputs[end].is_restricted && end > start)
                add_factor(p, j, paths[end], bit(start) | bit(end), VARIANCE_GUESSED);
        }
        reached |= from->neighbors;
    }
    return connecting;
}

static double estimate_set(const struct learned_scope *scope, uint64_t set)
{
    const struct join_learned *j = (const struct join_learned *)scope;
    double log_rows = graph_log_rows(j->graph, set);
    for (uint32_t i = j->inherited_count; i < scope->count; i++)
        if (!(scope->factors[i].members & ~set))
            log_rows += j->model->factors[scope->factors[i].number].planned.value;
    return log_rows;
}

static void add_factors(struct planner *p, const struct group *g, struct join_learned *j)
{
    uint64_t all = bit(j->input_count) - 1, restricted = 0, connecting = 0;
    for (uint32_t b = 0; b < j->input_count; b++) {
        restricted |= j->inputs[b].is_restricted ? bit(b) : 0;
        for (uint64_t rest = j->inputs[b].neighbors & (bit(b) - 1); rest; rest &= rest - 1)
            add_edge_factors(p, g, j, first_of(rest), b);
    }
    for (uint64_t rest = restricted; rest; rest &= rest - 1)
        connecting |= add_path_factors(p, j, first_of(rest));
    if (connecting && __builtin_popcountll(restricted) > 2)
        add_factor(p, j, connecting, restricted, VARIANCE_FAIR);
    j->scope.signature = sign_set(j, all, all);
    signature_add(&j->scope.signature, signature_of_terms(p, g->terms, g->n_terms));
    if (j->input_count > 2)
        learned_add_factor(p, &j->scope, all, j->scope.signature, VARIANCE_FAIR);
}

struct join_learned *join_learned_create(struct planner *p, const struct group *g)
{
    struct learning_result *state = learned_state(p);
    if (!state || g->n_units > INPUTS_MAX)
        return NULL;
    struct join_learned *j = arena_new(p->arena, struct join_learned);
    *j = (struct join_learned){
        .scope = {.is_restricted = true, .estimate = estimate_set},
        .graph = g->graph,
        .model = &state->model,
        .input_count = g->n_units,
        .inputs = arena_array(p->arena, struct input, g->n_units),
        .edges = arena_array(p->arena, struct signature, (size_t)g->n_units * g->n_units)};
    for (uint32_t i = 0; i < g->n_units; i++) {
        j->inputs[i] = describe_input(p, g, i);
        if (!g->units[i].tests || g->units[i].tests->type == PLAN_JOIN_SEMI)
            learned_inherit(p, &j->scope, bit(i), g->units[i].node);
    }
    j->inherited_count = j->scope.count;
    add_factors(p, g, j);
    return j;
}

double join_learned_rows(const struct group *g, uint64_t set)
{
    if (!g->learned)
        return graph_rows(g->graph, set);
    return exp(fmin(fmax(estimate_set(&g->learned->scope, set), 0), LOG_ROWS_MAX));
}

void join_learned_mark(const struct group *g, struct unit *joined)
{
    const struct join_learned *j = g->graph ? g->learned : NULL;
    if (!j || !joined->node)
        return;
    joined->node->learned = &j->scope;
    joined->node->learned_members = joined->members;
    double variance = 0;
    for (uint32_t i = 0; joined->excess > 0 && i < j->scope.count; i++) {
        if (j->scope.factors[i].members & ~joined->members)
            continue;
        const struct row_belief *belief = &j->model->factors[j->scope.factors[i].number].planned;
        if (!belief->count)
            return;
        variance += belief->variance;
    }
    if (variance > 0)
        joined->excess = fmin(joined->excess, expm1(sqrt(variance)));
}
