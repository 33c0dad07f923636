#include "types/func/json/json_path.h"

#include "base/runtime/compute.h"
#include "base/runtime/stack.h"
#include "types/type/numeric/numeric.h"

static int follow(struct path_search *s, const struct path_node *node, struct path_items *out);
static int decide(struct path_search *s, const struct path_node *node, enum path_truth *out);

bool path_error_is_soft(int rc)
{
    return strncmp(err_sqlstate(rc), "22", 2) == 0 && rc != ERR_INVALID_REGULAR_EXPRESSION;
}

static int add_value(struct path_search *s, struct path_items *out, struct jsonb value)
{
    return path_items_add(s, out, (struct path_item){value});
}

/* An array's items, an object's values. */
static int add_parts(struct path_search *s, struct path_items *out, struct jsonb value)
{
    int rc = 0;
    for (uint32_t i = 0, n = jsonb_count(value); !rc && i < n; i++)
        rc = add_value(s, out, jsonb_item(value, i));
    return rc;
}

static int misfit(struct path_search *s, enum err_code code, const char *accessor, const char *kind)
{
    return s->lenient ? 0
                      : err_set(s->err, code, "jsonpath %s accessor can only be applied to an %s",
                                accessor, kind);
}

/* The operand of an operator: in lax mode an array stands for its items. */
static int follow_operand(struct path_search *s, const struct path_node *node,
                          struct path_items *out)
{
    struct path_items found = {0};
    int rc = follow(s, node, &found);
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

/* True of some pair. In strict mode a pair that cannot be compared outweighs that. */
static int test_pairs(struct path_search *s, const struct path_node *node, enum path_truth *out)
{
    struct path_items left = {0}, right = {0};
    int rc = follow_operand(s, node->left, &left);
    if (!rc && node->right)
        rc = (node->kind == PATH_STARTS_WITH ? follow : follow_operand)(s, node->right, &right);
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
    int rc = decide(s, node->left, out);
    if (!rc && *out != decisive)
        rc = decide(s, node->right, &right);
    if (right == decisive || right == PATH_UNKNOWN)
        *out = right;
    return rc;
}

struct deciding {
    struct path_search *s;
    const struct path_node *node;
    enum path_truth truth;
};

static int decide_node(void *arg)
{
    struct deciding *d = arg;
    struct path_items found = {0};
    int rc;
    switch (d->node->kind) {
    case PATH_AND:
    case PATH_OR:
        return join_truths(d->s, d->node, &d->truth);
    case PATH_NOT:
        rc = decide(d->s, d->node->left, &d->truth);
        d->truth = d->truth == PATH_UNKNOWN ? PATH_UNKNOWN : !d->truth;
        return rc;
    case PATH_IS_UNKNOWN:
        rc = decide(d->s, d->node->left, &d->truth);
        d->truth = d->truth == PATH_UNKNOWN;
        return rc;
    case PATH_EXISTS:
        rc = follow(d->s, d->node->left, &found);
        d->truth = found.n > 0;
        return found.n && !d->s->path->strict && path_error_is_soft(rc) ? 0 : rc;
    default:
        return test_pairs(d->s, d->node, &d->truth);
    }
}

static int decide(struct path_search *s, const struct path_node *node, enum path_truth *out)
{
    struct deciding d = {s, node};
    int rc = stack_call(decide_node, &d, s->err);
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
    int rc = follow(s, node, &found);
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

/* In lax mode what is no array is an array of itself. */
static int take_subscripts(struct path_search *s, const struct path_node *node,
                           struct path_item item, struct path_items *out)
{
    bool is_array = jsonb_kind(item.value) == JSON_ARRAY;
    if (!is_array && s->path->strict)
        return misfit(s, ERR_SQL_JSON_ARRAY_NOT_FOUND, "array", "array");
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

/* .** takes the value and all in it, of the levels asked for; {last} the scalars. */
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
        return misfit(s, ERR_SQL_JSON_MEMBER_NOT_FOUND, "member", "object");
    if (jsonb_find(value, node->text, node->len, &at))
        return add_value(s, out, jsonb_item(value, at));
    return s->lenient ? 0
                      : err_set(s->err, ERR_SQL_JSON_MEMBER_NOT_FOUND,
                                "JSON object does not contain key \"%s\"", node->text);
}

static int filter(struct path_search *s, const struct path_node *node, struct path_item item,
                  struct path_items *out)
{
    /* What the condition computes is of no use afterwards. */
    struct path_search inner = *s;
    struct arena scratch;
    enum path_truth truth;
    arena_init(&scratch, s->arena->account);
    inner.arena = &scratch;
    inner.current = item;
    int rc = decide(&inner, node->left, &truth);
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
        return kind == JSON_OBJECT
                   ? add_parts(s, out, item.value)
                   : misfit(s, ERR_SQL_JSON_OBJECT_NOT_FOUND, "wildcard member", "object");
    case PATH_ANY_ITEM:
        if (kind == JSON_ARRAY)
            return add_parts(s, out, item.value);
        return s->path->strict ? misfit(s, ERR_SQL_JSON_ARRAY_NOT_FOUND, "wildcard array", "array")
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

/* In lax mode a step that is not about arrays is taken for each item of one. */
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
        if (!s->variables.len) /* the operators have none: all are null */
            return add_value(s, out, (struct jsonb){&truths[PATH_UNKNOWN], 1});
        if (jsonb_find(s->variables, node->text, node->len, &at))
            return add_value(s, out, jsonb_item(s->variables, at));
        return err_set(s->err, ERR_UNDEFINED_OBJECT, "could not find jsonpath variable \"%s\"",
                       node->text);
    default:
        break;
    }
    if (path_is_predicate(node->kind)) {
        rc = decide(s, node, &truth);
        return rc ? rc : add_value(s, out, (struct jsonb){&truths[truth], 1});
    }
    rc = follow_operand(s, node->left, &left);
    if (!rc && node->right)
        rc = follow_operand(s, node->right, &right);
    return rc ? rc : path_compute(s, node->kind, &left, node->right ? &right : NULL, out);
}

struct following {
    struct path_search *s;
    const struct path_node *node;
    struct path_items items;
};

static int follow_steps(void *arg)
{
    struct following *f = arg;
    struct path_search *s = f->s;
    struct err *err = s->err, *later = NULL;
    bool lenient = s->lenient;
    int rc = begin_path(s, f->node, &f->items);
    for (const struct path_node *step = f->node->next; step && f->items.n; step = step->next) {
        if (rc && !path_error_is_soft(rc))
            break;
        if (rc && !later) /* predicates of later steps must not clear this error */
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

static int follow(struct path_search *s, const struct path_node *node, struct path_items *out)
{
    struct following f = {s, node};
    int rc = stack_call(follow_steps, &f, s->err);
    *out = f.items;
    return rc;
}

int path_search_run(struct path_search *s, struct path_items *out)
{
    s->lenient = !s->path->strict;
    return follow(s, s->path->root, out);
}
