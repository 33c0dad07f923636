/* scalar_run.c: the evaluation function for each node type of a bound expression tree. */
#include <string.h>

#include "base/runtime/compute.h"
#include "types/expr/scalar_int.h"
#include "types/expr/word.h"
#include "types/type/numeric/numeric_vec.h"

static inline int compute(struct expr_scalar *x, struct scalar_node *node)
{
    return node->run ? node->run(x, node) : 0;
}

static inline int compute_all(struct expr_scalar *x, struct scalar_node *node, bool *any_null)
{
    *any_null = false;
    for (struct scalar_node **arg = node->args; arg < node->args + node->n_args; arg++) {
        int rc = compute(x, *arg);
        if (rc)
            return rc;
        *any_null |= (*arg)->at->null;
    }
    return 0;
}

static inline int give_null(struct scalar_node *node)
{
    node->value = datum_null((enum phys_kind)node->kind);
    return 0;
}

static inline int give_truth(struct scalar_node *node, bool value, bool null)
{
    node->value.null = null;
    node->value.u.i64 = value;
    return 0;
}

static inline int give_same(struct expr_scalar *x, struct scalar_node *node,
                            struct scalar_node *arg)
{
    int rc = compute(x, arg);
    node->value = *arg->at;
    return rc;
}

int expr_scalar_run(struct task *task, struct expr_scalar *x, struct arena *arena, struct err *err)
{
    x->task = task;
    x->arena = arena;
    x->err = err;
    x->no_rows = 0;
    return compute(x, x->root);
}

int scalar_run_word(struct expr_scalar *x, struct scalar_node *node)
{
    int64_t word;
    if (!word_run(node->word, &word))
        return node->otherwise(x, node);
    word_put(word, node->kind, &node->value);
    return 0;
}

/* ---- calls ---- */

static void show_value(struct expr_scalar *x, const struct datum *value, struct vec *v)
{
    v->kind = value->kind;
    v->dec_scale = value->dec_scale;
    v->data = (void *)&value->u;
    v->valid = value->null ? &x->no_rows : NULL;
}

static void show_arguments(struct expr_scalar *x, const struct scalar_node *node)
{
    struct scalar_call *c = node->call;
    for (uint32_t i = 0; i < node->n_args; i++) {
        show_value(x, node->args[i]->at, &c->args[i]);
        if (c->call.arg_types[i] == TYPE_NUMERIC)
            numeric_vec_load(&c->args[i], NULL, 1, x->arena, &c->args[i]);
    }
}

/* Copies the result into the node after the kernel returned NULL or replaced the output vector, and
 * restores that vector for the next run. */
static void take_result(struct scalar_node *node, bool failed)
{
    struct vec *out = &node->call->out;
    if (!failed)
        node->value = vec_datum(out, 0);
    *out = (struct vec){node->kind, VEC_FLAT, -1, 1, .data = &node->value.u};
}

static inline int call_kernel(struct expr_scalar *x, struct scalar_node *node, bool any_null)
{
    struct scalar_call *c = node->call;
    const struct func_info *f = c->call.info;
    if (any_null && (f->flags & FUNC_STRICT))
        return give_null(node);
    if (!c->is_plain)
        show_arguments(x, node);
    node->value.kind = node->kind;
    node->value.null = false;
    node->value.dec_scale = -1;
    c->call.arena = x->arena;
    c->call.task = f->flags & FUNC_WAITS ? x->task : NULL;
    int rc = f->kernel(&c->call, x->err);
    /* Only kernels that process variable-length values can stop early when the statement is
     * canceled. */
    if (c->has_long_values && compute_check(0, x->err))
        rc = x->err->code;
    if (c->out.data != &node->value.u || c->out.valid || c->out.kind != node->kind)
        take_result(node, rc);
    return rc;
}

int scalar_run_call(struct expr_scalar *x, struct scalar_node *node)
{
    bool any_null;
    int rc = compute_all(x, node, &any_null);
    return rc ? rc : call_kernel(x, node, any_null);
}

int scalar_run_decimal(struct expr_scalar *x, struct scalar_node *node)
{
    bool any_null;
    int rc = compute_all(x, node, &any_null);
    if (rc || (!any_null &&
               node->decimal(node->args[0]->at, node->args[node->n_args - 1]->at, &node->value)))
        return rc;
    return call_kernel(x, node, any_null);
}

int scalar_run_program(struct expr_scalar *x, struct scalar_node *node)
{
    struct scalar_program *p = node->program;
    struct vec result;
    uint32_t n_ok;
    bool any_null;
    int rc = compute_all(x, node, &any_null);
    if (rc)
        return rc;
    for (uint32_t i = 0; i < node->n_args; i++) {
        p->row.cols[i] = (struct vec){.form = VEC_FLAT, .n = 1};
        show_value(x, node->args[i]->at, &p->row.cols[i]);
    }
    p->row.arena = x->arena;
    rc = expr_eval(x->task, p->exec, &p->row, 1, &result, x->arena, &n_ok, x->err);
    if (!rc)
        node->value = vec_datum(&result, 0);
    return rc;
}

/* ---- logic and choices ---- */

int scalar_run_logic(struct expr_scalar *x, struct scalar_node *node)
{
    bool deciding = node->e->op == EXPR_OR, null = false;
    for (uint32_t i = 0; i < node->n_args; i++) {
        const struct datum *term = node->args[i]->at;
        if (compute(x, node->args[i]))
            return x->err->code;
        if (!term->null && term->u.b == deciding)
            return give_truth(node, deciding, false);
        null |= term->null;
    }
    return give_truth(node, !deciding, null);
}

int scalar_run_not(struct expr_scalar *x, struct scalar_node *node)
{
    const struct datum *term = node->args[0]->at;
    int rc = compute(x, node->args[0]);
    return rc ? rc : give_truth(node, !term->null && !term->u.b, term->null);
}

int scalar_run_is_null(struct expr_scalar *x, struct scalar_node *node)
{
    int rc = compute(x, node->args[0]);
    return rc ? rc : give_truth(node, node->args[0]->at->null != (bool)node->e->sub, false);
}

int scalar_run_case(struct expr_scalar *x, struct scalar_node *node)
{
    uint32_t i = 0;
    for (; i + 1 < node->n_args; i += 2) {
        const struct datum *test = node->args[i]->at;
        if (compute(x, node->args[i]))
            return x->err->code;
        if (!test->null && test->u.b)
            return give_same(x, node, node->args[i + 1]);
    }
    return i < node->n_args ? give_same(x, node, node->args[i]) : give_null(node);
}

int scalar_run_coalesce(struct expr_scalar *x, struct scalar_node *node)
{
    int rc = give_null(node);
    for (uint32_t i = 0; i < node->n_args && !rc && node->value.null; i++)
        rc = give_same(x, node, node->args[i]);
    return rc;
}

int scalar_run_let(struct expr_scalar *x, struct scalar_node *node)
{
    int rc = compute(x, node->args[0]);
    return rc ? rc : give_same(x, node, node->args[1]);
}

int scalar_run_extreme(struct expr_scalar *x, struct scalar_node *node)
{
    const struct datum *best = node->args[0]->at;
    bool any_null;
    int rc = compute_all(x, node, &any_null), sign = node->e->op == EXPR_GREATEST ? 1 : -1;
    for (uint32_t i = 1; !rc && i < node->n_args; i++) {
        const struct datum *d = node->args[i]->at;
        if (!d->null && (best->null || sign * type_compare(node->e->type, d, best) > 0))
            best = d;
    }
    node->value = *best;
    return rc;
}

int scalar_run_subscript(struct expr_scalar *x, struct scalar_node *node)
{
    const struct bytes_view *array = &node->args[0]->at->u.bytes;
    int32_t at[ARRAY_DIMS_MAX];
    uint32_t n = node->n_args - 1;
    bool any_null;
    int rc = compute_all(x, node, &any_null);
    if (rc || any_null)
        return rc ? rc : give_null(node);
    for (uint32_t i = 0; i < n; i++)
        at[i] = node->args[i + 1]->at->u.i32;
    if (node->table ? array_table_get(node->table, array, at, n, &node->value)
                    : array_element(array, at, n, &node->value))
        return 0;
    give_null(node);
    /* The lookup may also have failed because the statement was canceled. */
    return compute_check(0, x->err);
}

/* ---- texts and casts ---- */

static int give_bytes(struct scalar_node *node, const void *bytes, size_t len)
{
    node->value.null = false;
    node->value.u.bytes = view_of(bytes, (uint32_t)len);
    return 0;
}

int scalar_run_concat(struct expr_scalar *x, struct scalar_node *node)
{
    enum { SHORT_BYTES = 4096 };
    bool any_null;
    int rc = compute_all(x, node, &any_null);
    if (rc || any_null)
        return rc ? rc : give_null(node);
    uint64_t len = 0;
    for (uint32_t i = 0; i < node->n_args; i++)
        len += node->args[i]->at->u.bytes.len;
    if (len > TYPE_BYTES_MAX)
        return err_set(x->err, ERR_PROGRAM_LIMIT_EXCEEDED, "requested length too large");
    /* Inline parts are copied as VIEW_INLINE bytes regardless of their length, so the buffers have
     * extra room. */
    uint8_t small[2 * VIEW_INLINE];
    uint8_t *all = len <= VIEW_INLINE ? small : arena_try_alloc(x->arena, len + VIEW_INLINE);
    if (!all)
        return err_set(x->err, ERR_OUT_OF_MEMORY, "out of memory for a string of %llu bytes",
                       (unsigned long long)len);
    uint8_t *at = all;
    for (uint32_t i = 0; i < node->n_args && !rc; i++) {
        const struct bytes_view *part = &node->args[i]->at->u.bytes;
        if (part->len <= VIEW_INLINE)
            memcpy(at, part->inl, VIEW_INLINE);
        else if (part->len <= SHORT_BYTES)
            memcpy(at, part->ptr, part->len);
        else
            rc = compute_copy_check(at, part->ptr, part->len, x->err);
        at += part->len;
    }
    return rc ? rc : give_bytes(node, all, len);
}

int scalar_run_digits(struct expr_scalar *x, struct scalar_node *node)
{
    const struct datum *d = node->args[0]->at;
    int rc = compute(x, node->args[0]);
    if (rc || d->null)
        return rc ? rc : give_null(node);
    int64_t number = d->kind == PHYS_INT16 ? d->u.i16 : d->kind == PHYS_INT32 ? d->u.i32 : d->u.i64;
    char digits[sizeof "-9223372036854775808"], *end = digits + sizeof digits, *at = end;
    uint64_t rest = number < 0 ? -(uint64_t)number : (uint64_t)number;
    do
        *--at = (char)('0' + rest % 10);
    while (rest /= 10);
    if (number < 0)
        *--at = '-';
    size_t len = (size_t)(end - at);
    return give_bytes(node, len > VIEW_INLINE ? arena_memdup(x->arena, at, len) : at, len);
}

int scalar_run_cast_io(struct expr_scalar *x, struct scalar_node *node)
{
    const struct expr *e = node->e;
    int rc = compute(x, node->args[0]);
    if (rc || node->args[0]->at->null)
        return rc ? rc : give_null(node);
    struct buf text = compute_buf();
    rc = type_out(&x->host->env, e->args[0]->type, node->args[0]->at, &text, x->err);
    if (!rc)
        rc = type_in(&x->host->env, e->type, e->typmod, buf_text(&text), text.len, x->arena,
                     &node->value, x->err);
    buf_done(&text);
    return compute_check(0, x->err) ? x->err->code : rc;
}

int scalar_run_fit(struct expr_scalar *x, struct scalar_node *node)
{
    const struct expr *e = node->e;
    const struct datum *d = node->args[0]->at;
    struct datum fitted;
    int rc = compute(x, node->args[0]);
    if (rc || d->null || e->typmod < 0) {
        node->value = *d;
        return rc;
    }
    if (e->type == TYPE_NUMERIC && decimal_fit(d, e->typmod, &node->value))
        return 0;
    if (type_coerce_length(e->type, e->typmod, e->sub, d, x->arena, &fitted, x->err) ||
        type_store(e->type, e->typmod, &fitted, x->arena, &node->value, x->err))
        return x->err->code;
    return compute_check(0, x->err);
}
