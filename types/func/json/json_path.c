/* Evaluation of jsonpath steps, filters and predicates. */
#include "types/func/json/json_path.h"

#include "base/runtime/compute.h"
#include "base/runtime/stack.h"
#include "types/type/numeric/numeric.h"

static int eval_path(struct path_search *s, const struct path_node *node, struct path_items *out);
static int eval_predicate(struct path_search *s, const struct path_node *node,
                          enum path_truth *out);

bool path_error_is_soft(int rc)
{
    return strncmp(err_sqlstate(rc), "22", 2) == 0 && rc != ERR_INVALID_REGULAR_EXPRESSION;
}

static int add_variable(struct path_search *s, const struct path_node *node, struct jsonb value,
                        struct path_items *out)
{
    struct path_item item = {value};
    uint32_t at;
    if (s->variable_types.len && jsonb_kind(value) == JSON_STRING &&
        jsonb_find(s->variable_types, node->text, node->len, &at)) {
        struct bytes_view name = jsonb_scalar(jsonb_item(s->variable_types, at)).u.bytes;
        item.time_type = type_by_name((const char *)view_data(&name), name.len)->oid;
    }
    if (item.time_type == TYPE_NUMERIC) { /* jsonb holds NaN and the infinities as strings. */
        struct bytes_view text = jsonb_scalar(value).u.bytes;
        struct datum number;
        if (numeric_in((const char *)view_data(&text), text.len, -1, s->arena, &number, s->err))
            return s->err->code;
        struct jsonb_value made = jsonb_value_number(&number, s->arena);
        item = (struct path_item){{made.at, made.len}};
    }
    return path_items_add(s, out, item);
}

static int add_value(struct path_search *s, struct path_items *out, struct jsonb value)
{
    return path_items_add(s, out, (struct path_item){value});
}

/* Appends the elements of an array, or the values of an object, to `out`. */
static int add_parts(struct path_search *s, struct path_items *out, struct jsonb value)
{
    int rc = 0;
    for (uint32_t i = 0, n = jsonb_count(value); !rc && i < n; i++)
        rc = add_value(s, out, jsonb_item(value, i));
    return rc;
}

static int accessor_type_error(struct path_search *s, enum err_code code, const char *accessor,
                               const char *kind)
{
    return s->lenient ? 0
                      : err_set(s->err, code, "jsonpath %s accessor can only be applied to an %s",
                                accessor, kind);
}

/* Evaluates the operand of an operator. In lax mode, each array in the result is replaced by its
 * elements. */
static int eval_operand(struct path_search *s, const struct path_node *node, struct path_items *out)
{
    struct path_items found = {0};
    int rc = eval_path(s, node, &found);
    if (s->path->strict || (found.n == 1 && jsonb_kind(found.at->value) != JSON_ARRAY)) {
        *out = found;
        return rc;
    }
    for (size_t i = 0; !rc && i < found.n; i++)
        rc = jsonb_kind(found.at[i].value) == JSON_ARRAY ? add_parts(s, out, found.at[i].value)
                                                         : path_items_add(s, out, found.at[i]);
    return rc;
}

/* ---- predicates ------------------------------------------------------------------------------ */

/* Evaluates a binary predicate, which is true if it holds for any pair of left and right items. In
 * strict mode, one incomparable pair makes the result unknown even if another pair matches. */
static int test_pairs(struct path_search *s, const struct path_node *node, enum path_truth *out)
{
    struct path_items left = {0}, right = {0};
    int rc = eval_operand(s, node->left, &left);
    if (!rc && node->right)
        rc = (node->kind == PATH_STARTS_WITH ? eval_path : eval_operand)(s, node->right, &right);
    enum path_truth decisive = s->path->strict ? PATH_UNKNOWN : PATH_TRUE;
    *out = PATH_FALSE;
    for (size_t i = 0; !rc && i < left.n; i++) {
        for (size_t k = 0; !rc && k < (node->right ? right.n : 1) && *out != decisive; k++) {
            enum path_truth truth = PATH_FALSE;
            rc = path_test(s, node, left.at[i], node->right ? right.at[k] : left.at[i], &truth);
            *out = truth == PATH_FALSE ? *out : truth;
        }
    }
    return rc;
}

static int join_truths(struct path_search *s, const struct path_node *node, enum path_truth *out)
{
    enum path_truth decisive = node->kind == PATH_OR ? PATH_TRUE : PATH_FALSE, right = decisive;
    int rc = eval_predicate(s, node->left, out);
    if (!rc && *out != decisive)
        rc = eval_predicate(s, node->right, &right);
    if (right == decisive || right == PATH_UNKNOWN)
        *out = right;
    return rc;
}

struct predicate_eval_args {
    struct path_search *s;
    const struct path_node *node;
    enum path_truth truth;
};

static int eval_predicate_node(void *arg)
{
    struct predicate_eval_args *d = arg;
    struct path_items found = {0};
    int rc;
    switch (d->node->kind) {
    case PATH_AND:
    case PATH_OR:
        return join_truths(d->s, d->node, &d->truth);
    case PATH_NOT:
        rc = eval_predicate(d->s, d->node->left, &d->truth);
        d->truth = d->truth == PATH_UNKNOWN ? PATH_UNKNOWN : !d->truth;
        return rc;
    case PATH_IS_UNKNOWN:
        rc = eval_predicate(d->s, d->node->left, &d->truth);
        d->truth = d->truth == PATH_UNKNOWN;
        return rc;
    case PATH_EXISTS:
        rc = eval_path(d->s, d->node->left, &found);
        d->truth = found.n > 0;
        return found.n && !d->s->path->strict && path_error_is_soft(rc) ? 0 : rc;
    default:
        return test_pairs(d->s, d->node, &d->truth);
    }
}

static int eval_predicate(struct path_search *s, const struct path_node *node, enum path_truth *out)
{
    struct predicate_eval_args d = {s, node};
    int rc = stack_call(eval_predicate_node, &d, s->err);
    *out = rc ? PATH_UNKNOWN : d.truth;
    if (!rc || !path_error_is_soft(rc))
        return rc;
    err_clear(s->err);
    return 0;
}

/* ---- steps ----------------------------------------------------------------------------------- */

static int find_subscript(struct path_search *s, const struct path_node *node, int64_t *out)
{
    struct path_items found = {0};
    int rc = eval_path(s, node, &found);
    if (rc)
        return rc;
    if (found.n != 1 || jsonb_kind(found.at->value) != JSON_NUMBER)
        return err_set(s->err, ERR_INVALID_SQL_JSON_SUBSCRIPT,
                       "jsonpath array subscript is not a single numeric value");
    struct datum d = jsonb_scalar(found.at->value);
    struct numeric n, whole;
    numeric_open(&d, s->arena, &n);
    numeric_trunc(&n, 0, s->arena, &whole);
    if (!numeric_to_i64(&whole, out) || *out != (int32_t)*out)
        return err_set(s->err, ERR_INVALID_SQL_JSON_SUBSCRIPT,
                       "jsonpath array subscript is out of integer range");
    return 0;
}

/* Applies array subscripts to `item`. In lax mode, a value that is not an array is treated as a
 * one-element array. */
static int take_subscripts(struct path_search *s, const struct path_node *node,
                           struct path_item item, struct path_items *out)
{
    bool is_array = jsonb_kind(item.value) == JSON_ARRAY;
    if (!is_array && s->path->strict)
        return accessor_type_error(s, ERR_SQL_JSON_ARRAY_NOT_FOUND, "array", "array");
    int64_t outer_last = s->last;
    int rc = 0;
    s->last = is_array ? (int64_t)jsonb_count(item.value) - 1 : 0;
    for (const struct path_node *range = node->left; !rc && range; range = range->next) {
        int64_t from = 0;
        rc = find_subscript(s, range->left, &from);
        int64_t to = from;
        if (!rc && range->right)
            rc = find_subscript(s, range->right, &to);
        if (!rc && !s->lenient && (from < 0 || from > to || to > s->last))
            rc = err_set(s->err, ERR_INVALID_SQL_JSON_SUBSCRIPT,
                         "jsonpath array subscript is out of bounds");
        for (int64_t i = from < 0 ? 0 : from; !rc && i <= to && i <= s->last; i++)
            rc = is_array ? add_value(s, out, jsonb_item(item.value, (uint32_t)i))
                          : path_items_add(s, out, item);
    }
    s->last = outer_last;
    return rc;
}

/* Implements the .** accessor, which returns the value and everything nested in it at the requested
 * levels. .**{last} returns the scalars. */
static int descend(struct path_search *s, const struct path_node *node, struct path_item item,
                   struct path_items *out)
{
    struct jsonb_walk walk;
    bool leaves = node->first == PATH_LAST_LEVEL && node->last == PATH_LAST_LEVEL;
    int rc = node->first == 0 ? path_items_add(s, out, item) : 0;
    uint32_t level = 0;
    jsonb_walk_open(&walk, item.value);
    for (enum json_event e; !rc && (e = jsonb_walk_next(&walk)) != JSON_DONE;) {
        if (e <= JSON_OBJECT && level &&
            (leaves ? e < JSON_ARRAY : level >= node->first && level <= node->last))
            rc = add_value(s, out, walk.node);
        level += e == JSON_ARRAY || e == JSON_OBJECT;
        level -= e == JSON_ARRAY_END || e == JSON_OBJECT_END;
        rc = rc ? rc : compute_check(1, s->err);
    }
    jsonb_walk_close(&walk);
    return rc;
}

static int take_member(struct path_search *s, const struct path_node *node, struct jsonb value,
                       struct path_items *out)
{
    uint32_t at;
    if (jsonb_kind(value) != JSON_OBJECT)
        return accessor_type_error(s, ERR_SQL_JSON_MEMBER_NOT_FOUND, "member", "object");
    if (jsonb_find(value, node->text, node->len, &at))
        return add_value(s, out, jsonb_item(value, at));
    return s->lenient ? 0
                      : err_set(s->err, ERR_SQL_JSON_MEMBER_NOT_FOUND,
                                "JSON object does not contain key \"%s\"", node->text);
}

static int filter(struct path_search *s, const struct path_node *node, struct path_item item,
                  struct path_items *out)
{
    /* The filter condition uses a scratch arena, because its intermediate values are not needed
     * afterwards. */
    struct path_search inner = *s;
    struct arena scratch;
    enum path_truth truth;
    arena_init(&scratch, s->arena->account);
    inner.arena = &scratch;
    inner.current = item;
    int rc = eval_predicate(&inner, node->left, &truth);
    arena_done(&scratch);
    return rc || truth != PATH_TRUE ? rc : path_items_add(s, out, item);
}

static int take_step(struct path_search *s, const struct path_node *node, struct path_item item,
                     struct path_items *out)
{
    enum json_event kind = jsonb_kind(item.value);
    switch (node->kind) {
    case PATH_KEY:
        return take_member(s, node, item.value, out);
    case PATH_ANY_KEY:
        return kind == JSON_OBJECT ? add_parts(s, out, item.value)
                                   : accessor_type_error(s, ERR_SQL_JSON_OBJECT_NOT_FOUND,
                                                         "wildcard member", "object");
    case PATH_ANY_ITEM:
        if (kind == JSON_ARRAY)
            return add_parts(s, out, item.value);
        return s->path->strict
                   ? accessor_type_error(s, ERR_SQL_JSON_ARRAY_NOT_FOUND, "wildcard array", "array")
                   : path_items_add(s, out, item);
    case PATH_SUBSCRIPTS:
        return take_subscripts(s, node, item, out);
    case PATH_DESCEND:
        return descend(s, node, item, out);
    case PATH_FILTER:
        return filter(s, node, item, out);
    default:
        return path_call_method(s, node, item, out);
    }
}

/* Applies one path step to every item of `in`. In lax mode, a step that does not itself operate on
 * arrays is applied to each element of an array item. */
static int take_steps(struct path_search *s, const struct path_node *node,
                      const struct path_items *in, struct path_items *out)
{
    const uint64_t of_arrays = 1ULL << PATH_ANY_ITEM | 1ULL << PATH_SUBSCRIPTS |
                               1ULL << PATH_DESCEND | 1ULL << PATH_TYPE | 1ULL << PATH_SIZE;
    bool unwraps = !s->path->strict && !(of_arrays >> node->kind & 1);
    int rc = 0;
    for (size_t i = 0; !rc && i < in->n && !(rc = compute_check(1, s->err)); i++) {
        struct jsonb value = in->at[i].value;
        if (!unwraps || jsonb_kind(value) != JSON_ARRAY)
            rc = take_step(s, node, in->at[i], out);
        else
            for (uint32_t k = 0; !rc && k < jsonb_count(value) && !compute_over(1); k++)
                rc = take_step(s, node, (struct path_item){jsonb_item(value, k)}, out);
    }
    return rc;
}

/* ---- paths ----------------------------------------------------------------------------------- */

static int begin_path(struct path_search *s, const struct path_node *node, struct path_items *out)
{
    static const uint8_t truths[] = {JSON_FALSE, JSON_TRUE, JSON_NULL};
    struct path_items left = {0}, right = {0};
    enum path_truth truth;
    uint32_t at;
    int rc;
    switch (node->kind) {
    case PATH_LITERAL:
        return add_value(s, out, node->value);
    case PATH_ROOT:
        return add_value(s, out, s->root);
    case PATH_CURRENT:
        return path_items_add(s, out, s->current);
    case PATH_LAST:
        return path_items_add_int(s, out, s->last);
    case PATH_VARIABLE:
        /* The @? and @@ operators take no variables, so every variable is null. */
        if (!s->variables.len)
            return add_value(s, out, (struct jsonb){&truths[PATH_UNKNOWN], 1});
        if (jsonb_find(s->variables, node->text, node->len, &at))
            return add_variable(s, node, jsonb_item(s->variables, at), out);
        return err_set(s->err, ERR_UNDEFINED_OBJECT, "could not find jsonpath variable \"%s\"",
                       node->text);
    default:
        break;
    }
    if (path_is_predicate(node->kind)) {
        rc = eval_predicate(s, node, &truth);
        return rc ? rc : add_value(s, out, (struct jsonb){&truths[truth], 1});
    }
    rc = eval_operand(s, node->left, &left);
    if (!rc && node->right)
        rc = eval_operand(s, node->right, &right);
    return rc ? rc : path_compute(s, node->kind, &left, node->right ? &right : NULL, out);
}

struct path_eval_args {
    struct path_search *s;
    const struct path_node *node;
    struct path_items items;
};

static int eval_steps(void *arg)
{
    struct path_eval_args *f = arg;
    struct path_search *s = f->s;
    struct err *err = s->err, *later = NULL;
    bool lenient = s->lenient;
    int rc = begin_path(s, f->node, &f->items);
    for (const struct path_node *step = f->node->next; step && f->items.n; step = step->next) {
        if (rc && !path_error_is_soft(rc))
            break;
        if (rc && !later) /* Predicates in later steps must not clear this error. */
            s->err = later = arena_new(s->arena, struct err);
        struct path_items next = {0};
        int step_rc = take_steps(s, step, &f->items, &next);
        if (step_rc && later)
            *err = *later;
        rc = step_rc ? step_rc : rc;
        f->items = next;
        s->lenient |= step->kind == PATH_DESCEND;
    }
    s->lenient = lenient;
    s->err = err;
    return rc;
}

static int eval_path(struct path_search *s, const struct path_node *node, struct path_items *out)
{
    struct path_eval_args f = {s, node};
    int rc = stack_call(eval_steps, &f, s->err);
    *out = f.items;
    return rc;
}

int path_search_run(struct path_search *s, struct path_items *out)
{
    s->lenient = !s->path->strict;
    return eval_path(s, s->path->root, out);
}
