/* eager_inputs.c: turns FROM and WHERE into the inputs and conditions of the search for early
 * aggregations.
 *
 * A LEFT JOIN, a semi-join or an anti-join treats each left row by itself. It therefore commutes
 * with the other joins, as long as the inputs that its condition reads come before it, and the
 * conditions that read its right side come after it.
 */
#include "planner/opt/eager_int.h"
#include "planner/opt/node/speculation.h"
#include "types/expr/imply.h"

/* A column that has at least this many values for each row is expected to be a key. */
#define KEY_SHARE_MIN 0.98

struct expr *eager_list_add(struct planner *p, struct eager_list *list, struct expr *e)
{
    for (uint32_t i = 0; i < list->count; i++)
        if (expr_equal(list->items[i], e))
            return list->items[i];
    list->items = bind_grow(p->b, list->items, list->count, &list->capacity, sizeof(struct expr *));
    list->items[list->count++] = e;
    return e;
}

static void append_terms(struct planner *p, struct eager_list *list, struct expr *condition)
{
    split_terms(p->arena, condition, &list->items, &list->count, &list->capacity);
}

/* Conditions keep their order, in which row security policies come first (leakproof.h). */
static void add_condition(struct planner *p, struct eager_list *list, struct expr *condition)
{
    add_conjuncts(p, condition, &list->items, &list->count, &list->capacity);
}

/* ---- columns ---- */

uint64_t eager_columns_of(const struct eager_query *q, uint64_t inputs)
{
    uint64_t columns = 0;
    for (; inputs; inputs &= inputs - 1)
        columns |= q->inputs[eager_first(inputs)].columns;
    return columns;
}

uint64_t eager_inputs_of(const struct eager_query *q, uint64_t columns)
{
    uint64_t inputs = 0;
    for (; columns; columns &= columns - 1)
        inputs |= eager_bit(q->columns[eager_first(columns)].input);
    return inputs;
}

static uint64_t add_column(struct eager_query *q, const struct expr *e)
{
    uint32_t input = 0;
    for (uint32_t i = 0; i < q->column_count; i++)
        if (expr_equal(q->columns[i].expr, e))
            return eager_bit(i);
    while (input < q->input_count &&
           !(e->rel < REL_MAX && relset_has(&q->inputs[input].rels, e->rel)))
        input++;
    q->is_refused |= input == q->input_count || q->column_count == EAGER_COLUMNS_MAX;
    if (q->is_refused)
        return 0;
    uint64_t column = eager_bit(q->column_count);
    q->columns[q->column_count++] = (struct eager_column){
        .expr = (struct expr *)e, .input = input, .members = column, .linked = column};
    q->inputs[input].columns |= column;
    return column;
}

struct column_walk {
    struct eager_query *q;
    uint64_t columns;
};

static bool note_column(const struct expr *e, void *arg, bool *stop)
{
    struct column_walk *walk = arg;
    if (e->op == EXPR_COLUMN)
        walk->columns |= add_column(walk->q, e);
    *stop = walk->q->is_refused;
    return true;
}

uint64_t eager_add_columns(struct eager_query *q, const struct expr *e)
{
    struct column_walk walk = {q};
    if (e)
        expr_walk(e, note_column, &walk);
    return walk.columns;
}

/* ---- equalities ---- */

/* Merges the classes of the two columns that `term` equates. Returns false if the term must be
 * applied as it is written. */
static bool merge_classes(struct eager_query *q, struct expr *term, struct eager_column *pair[2])
{
    uint64_t a = pair[0]->members, b = pair[1]->members;
    if (term->args[0]->type != term->args[1]->type ||
        (a != b && (eager_inputs_of(q, a) & eager_inputs_of(q, b))))
        return false;
    for (int i = 0; i < 2; i++)
        if (q->inputs[pair[i]->input].type != PLAN_JOIN_INNER ||
            (pair[i]->equality && pair[i]->equality->func != term->func))
            return false;
    for (int i = 0; i < 2; i++) {
        pair[i]->equality = term;
        pair[i]->operand = term->args[i];
    }
    for (uint64_t rest = a | b; rest; rest &= rest - 1)
        q->columns[eager_first(rest)].members = a | b;
    return true;
}

/* Records `term` if it equates columns of two inputs. `owner` is the input in whose ON clause it
 * is, or 0. Returns whether an equivalence class replaces the term. */
static bool add_equality(struct eager_query *q, struct expr *term, uint64_t owner)
{
    struct eager_column *pair[2];
    uint64_t columns = 0;
    bool is_exact = true;
    if (term->op != EXPR_FUNC || !term->oper || term->n_args != 2 ||
        oper_strategy(term->oper) != STRATEGY_EQ || (expr_traits(term) & EXPR_FALLIBLE))
        return false;
    for (int i = 0; i < 2; i++) {
        const struct expr *e = expr_bare(term->args[i]);
        uint64_t column = e->op == EXPR_COLUMN ? add_column(q, e) : 0;
        if (!column)
            return false;
        columns |= column;
        pair[i] = &q->columns[eager_first(column)];
        /* Text that is compared as char(n) can be equal without being identical. */
        is_exact &= has_exact_equality(e) && term->args[i]->type != TYPE_BPCHAR;
    }
    if (pair[0]->input == pair[1]->input)
        return false;
    uint64_t linked = pair[0]->linked | pair[1]->linked;
    for (uint64_t rest = linked; rest; rest &= rest - 1)
        q->columns[eager_first(rest)].linked = linked;
    if (is_exact && type_is_equal_alike(term->args[0]->type, term->args[1]->type)) {
        q->equalities = bind_grow(q->p->b, q->equalities, q->equality_count, &q->equality_capacity,
                                  sizeof *q->equalities);
        q->equalities[q->equality_count++] = (struct eager_equality){columns, owner};
    }
    return !owner && merge_classes(q, term, pair);
}

/* ---- inputs ---- */

static bool may_be_input(const struct planner *p, const struct join_node *j)
{
    if (!j->is_leaf)
        return true;
    const struct rel *rel = p->b->rels[j->rel];
    switch (rel->kind) {
    case REL_TABLE:
        return !rel->object->relation->system;
    case REL_SUBQUERY:
        return !rel->query->n_params;
    case REL_FUNCTION:
        return !rel->lateral && rel->func && func_info(rel->func)->volatility != 'v';
    default:
        return !rel->lateral && !rel->is_source;
    }
}

static struct eager_input *add_input(struct eager_query *q, struct join_node *j, uint8_t type)
{
    q->is_refused |= q->input_count == EAGER_INPUTS_MAX || !may_be_input(q->p, j);
    if (q->is_refused)
        return NULL;
    q->all |= eager_bit(q->input_count);
    struct eager_input *input = &q->inputs[q->input_count++];
    input->tree = j;
    input->type = type;
    relset_add_join(&input->rels, j);
    return input;
}

/* Returns whether `j` only applies the WHERE clause of a subquery that was pulled up. */
static bool is_filter(const struct join_node *j)
{
    return !j->is_leaf && j->type == PLAN_JOIN_INNER && j->left && !j->right;
}

static bool has_subquery(const struct expr *e)
{
    return e && (expr_traits(e) & EXPR_HAS_SUBQUERY);
}

/* Returns whether the right side of `j` can be an input of its own. */
static bool may_open(const struct join_node *j)
{
    if (j->is_leaf || !j->left || !j->right || j->null_aware || has_subquery(j->on))
        return false;
    /* The subqueries in the right side of a semi-join may run only for the rows that match. */
    return j->type == PLAN_JOIN_LEFT || ((j->type == PLAN_JOIN_SEMI || j->type == PLAN_JOIN_ANTI) &&
                                         !(is_filter(j->right) && has_subquery(j->right->on)));
}

/* Adds the right side of `j`, whose left side consists of the inputs `left`. */
static void add_right_side(struct eager_query *q, const struct join_node *j, uint64_t left)
{
    struct eager_list on = {0};
    bool is_filtered = is_filter(j->right) && j->right->left->is_leaf, may_fail = false;
    q->is_refused |= !left;
    struct eager_input *input = add_input(q, is_filtered ? j->right->left : j->right, j->type);
    if (!input)
        return;
    if (is_filtered)
        add_condition(q->p, &input->terms, j->right->on);
    add_condition(q->p, &on, j->on);
    for (uint32_t i = 0; i < on.count; i++) {
        struct relset read = relset_of(on.items[i]);
        if (!relset_empty(&read) && relset_subset(&read, &input->rels)) {
            append_terms(q->p, &input->terms, on.items[i]);
            continue;
        }
        append_terms(q->p, &input->on, on.items[i]);
        input->on_columns |= eager_add_columns(q, on.items[i]);
        may_fail |= !may_speculate(on.items[i]);
        if (j->type == PLAN_JOIN_LEFT)
            add_equality(q, on.items[i], eager_bit(q->input_count - 1));
    }
    input->needs = eager_inputs_of(q, input->on_columns) & left;
    if (may_fail || !input->needs)
        input->needs = left;
}

static void add_inputs(struct eager_query *q, struct join_node *j, struct eager_list *conditions)
{
    uint64_t before = q->all;
    if (!j || q->is_refused)
        return;
    if (!j->is_leaf && j->type == PLAN_JOIN_INNER) {
        add_inputs(q, j->left, conditions);
        add_inputs(q, j->right, conditions);
        add_condition(q->p, conditions, j->on);
    } else if (may_open(j)) {
        add_inputs(q, j->left, conditions);
        add_right_side(q, j, q->all & ~before);
    } else {
        add_input(q, j, PLAN_JOIN_INNER);
    }
}

static void place_condition(struct eager_query *q, struct expr *e)
{
    struct relset read = relset_of(e);
    if (relset_empty(&read)) {
        append_terms(q->p, &q->one_time, e);
        return;
    }
    for (struct eager_input *input = q->inputs; input < q->inputs + q->input_count; input++) {
        if (input->type == PLAN_JOIN_INNER && relset_subset(&read, &input->rels)) {
            append_terms(q->p, &input->terms, e);
            return;
        }
    }
    append_terms(q->p, &q->conditions, e);
    if (add_equality(q, e, 0))
        return;
    struct eager_term *term = &q->terms[q->term_count++];
    *term = (struct eager_term){.expr = e, .columns = eager_add_columns(q, e)};
    term->inputs = eager_inputs_of(q, term->columns);
    for (uint64_t rest = term->inputs; rest; rest &= rest - 1)
        term->inputs |= q->inputs[eager_first(rest)].needs;
}

bool eager_read_inputs(struct eager_query *q, const struct query *query)
{
    struct eager_list conditions = {0};
    add_inputs(q, query->from, &conditions);
    if (q->is_refused || q->input_count < 2)
        return false;
    add_condition(q->p, &conditions, query->where);
    q->terms = arena_array(q->p->arena, struct eager_term, conditions.count + 1);
    for (uint32_t i = 0; i < conditions.count && !q->is_refused; i++)
        place_condition(q, conditions.items[i]);
    return !q->is_refused;
}

void eager_reuse_subquery(struct planner *p, const struct eager_input *input, struct unit *out)
{
    const struct planned_subquery *planned = p->known[input->tree->rel].planned;
    struct eager_list rest = {0};
    if (!planned)
        return;
    for (uint32_t i = 0; i < planned->n_terms; i++)
        if (!expr_is_listed(input->terms.items, input->terms.count, planned->terms[i]))
            return;
    for (uint32_t i = 0; i < input->terms.count; i++)
        if (!expr_is_listed(planned->terms, planned->n_terms, input->terms.items[i]))
            append_terms(p, &rest, input->terms.items[i]);
    *out = planned->unit;
    out->node = node_filter(p, out->node, rest.items, rest.count);
    if (rest.count)
        out->again = NULL;
}

void eager_estimate_columns(struct eager_query *q, const struct eager_input *input, double rows)
{
    for (uint64_t rest = input->columns; rest; rest &= rest - 1) {
        struct eager_column *column = &q->columns[eager_first(rest)];
        column->distinct = estimate_groups(q->p, &column->expr, 1, rows);
        column->skew = key_skew(q->p, column->expr, 1);
    }
}

/* ---- keys ---- */

static void add_key(struct eager_input *input, uint64_t columns)
{
    if (input->key_count < EAGER_KEYS_MAX)
        input->keys[input->key_count++] = columns;
}

/* Returns the key columns of `index`, or 0 if the query does not read all of them. */
static uint64_t find_index_columns(const struct eager_query *q, const struct eager_input *input,
                                   const struct rel *rel, const struct cat_index *index)
{
    uint64_t columns = 0;
    for (uint32_t k = 0; k < index->n_keys; k++) {
        uint64_t rest = input->columns;
        while (rest && rel->columns[q->columns[eager_first(rest)].expr->index].attnum !=
                           index->keys[k].attnum)
            rest &= rest - 1;
        if (!rest)
            return 0;
        columns |= rest & -rest;
    }
    return columns;
}

static void find_table_keys(const struct eager_query *q, struct eager_input *input,
                            const struct rel *rel)
{
    const struct cat_relation *table = rel->object->relation;
    for (const struct cat_index *x = table->indexes; x < table->indexes + table->n_indexes; x++) {
        bool is_unique = (x->primary || x->unique) && !x->predicate && !x->without_overlaps;
        uint64_t columns = is_unique ? find_index_columns(q, input, rel, x) : 0;
        if (columns)
            add_key(input, columns);
        if (x->primary && !rel->partitioned)
            input->primary_key = columns;
    }
}

static void find_group_key(const struct eager_query *q, struct eager_input *input,
                           const struct query *sub)
{
    uint64_t columns = 0;
    for (uint64_t rest = input->columns; rest; rest &= rest - 1) {
        uint32_t target = q->columns[eager_first(rest)].expr->index;
        if (target < sub->n_targets &&
            expr_is_listed(sub->group, sub->n_group, sub->targets[target].expr))
            columns |= rest & -rest;
    }
    if ((uint32_t)__builtin_popcountll(columns) >= sub->n_group)
        add_key(input, columns);
}

void eager_find_keys(struct eager_query *q)
{
    for (struct eager_input *input = q->inputs; input < q->inputs + q->input_count; input++) {
        const struct rel *rel = input->tree->is_leaf ? q->p->b->rels[input->tree->rel] : NULL;
        const struct query *sub = !rel ? NULL : rel->kind == REL_CTE ? rel->cte->query : rel->query;
        if (rel && rel->kind == REL_TABLE)
            find_table_keys(q, input, rel);
        else if (sub && sub->has_agg)
            find_group_key(q, input, sub);
        for (uint64_t rest = input->columns; rest; rest &= rest - 1) {
            struct column_facts f;
            if (column_facts_of(q->p, q->columns[eager_first(rest)].expr, &f) &&
                f.distinct >= KEY_SHARE_MIN * f.rows && !f.stats.n_common)
                add_key(input, rest & -rest);
        }
    }
}

struct eager_identity eager_likely_closure(const struct eager_query *q, uint64_t set,
                                           struct eager_identity known)
{
    uint64_t available = eager_columns_of(q, set), followed = 0;
    known.columns |= eager_columns_of(q, known.inputs);
    do {
        for (uint64_t rest = known.columns & ~followed; rest; rest &= rest - 1)
            known.columns |= q->columns[eager_first(rest)].linked & available;
        followed = known.columns;
        for (uint64_t rest = set & ~known.inputs; rest; rest &= rest - 1) {
            const struct eager_input *input = &q->inputs[eager_first(rest)];
            for (uint32_t k = 0; k < input->key_count; k++) {
                if (input->keys[k] & ~known.columns)
                    continue;
                known.inputs |= rest & -rest;
                known.columns |= input->columns;
            }
        }
    } while (followed != known.columns);
    return known;
}

uint64_t eager_certain_closure(const struct eager_query *q, uint64_t columns, uint64_t present)
{
    uint64_t before;
    do {
        before = columns;
        for (uint32_t i = 0; i < q->equality_count; i++) {
            const struct eager_equality *e = &q->equalities[i];
            if (!(e->columns & columns) || (e->owner & ~present))
                continue;
            columns |= e->columns;
            present |= eager_inputs_of(q, e->columns);
        }
        for (uint32_t i = 0; i < q->input_count; i++)
            if (q->inputs[i].primary_key && !(q->inputs[i].primary_key & ~columns))
                columns |= q->inputs[i].columns;
    } while (before != columns);
    return columns;
}

/* ---- joins ---- */

/* Returns the column that stands for `members`, which are equal. The preference is the same for all
 * sets, so the choice for a join is the choice for one of its sides. */
static uint32_t choose_member(const struct eager_query *q, uint64_t members)
{
    if (members & q->group_columns)
        members &= q->group_columns;
    uint32_t best = eager_first(members);
    for (; members; members &= members - 1)
        if (q->columns[eager_first(members)].distinct < q->columns[best].distinct)
            best = eager_first(members);
    return best;
}

uint64_t eager_join_columns(const struct eager_query *q, uint64_t set)
{
    uint64_t own = eager_columns_of(q, set), columns = 0;
    for (uint32_t i = 0; i < q->term_count; i++)
        if (q->terms[i].inputs & ~set)
            columns |= q->terms[i].columns;
    for (uint32_t i = 0; i < q->input_count; i++)
        if ((eager_bit(i) | q->inputs[i].needs) & ~set)
            columns |= q->inputs[i].on_columns;
    for (uint64_t rest = own; rest;) {
        uint64_t members = q->columns[eager_first(rest)].members;
        if (members & ~own)
            columns |= eager_bit(choose_member(q, members & own));
        rest &= ~members;
    }
    return columns & own;
}

struct eager_list eager_terms_between(const struct eager_query *q, uint64_t left, uint64_t right)
{
    struct eager_list terms = {0};
    uint64_t left_columns = eager_columns_of(q, left), right_columns = eager_columns_of(q, right);
    for (uint64_t rest = left_columns; rest;) {
        const struct eager_column *column = &q->columns[eager_first(rest)];
        rest &= ~column->members;
        if (!(column->members & right_columns))
            continue;
        struct expr *term = expr_clone(q->p->arena, column->equality);
        term->args[0] = q->columns[choose_member(q, column->members & left_columns)].operand;
        term->args[1] = q->columns[choose_member(q, column->members & right_columns)].operand;
        append_terms(q->p, &terms, term);
    }
    for (const struct eager_term *term = q->terms; term < q->terms + q->term_count; term++)
        if (!(term->inputs & ~(left | right)) && (term->inputs & left) && (term->inputs & right))
            append_terms(q->p, &terms, term->expr);
    return terms;
}
