#include "base/config/optimization.h"
#include "base/runtime/compute.h"
#include "types/expr/exec_int.h"
#include "types/type/array.h"
#include "types/type/numeric/numeric_vec.h"
#include "types/type/record.h"

/* Operations that work a value at a time over datums: rare enough, or dominated by what they call.
 */

/* A register filled row by row with datums of one type; numeric falls back to num. */
struct fill {
    struct expr_exec *x;
    const struct program_instr *in;
    struct vec *out;
    bool numeric;
};

static struct fill start_fill(struct expr_exec *x, const struct program_instr *in, uint32_t type)
{
    const struct type_info *t = type_info(type);
    enum phys_kind kind = t ? (enum phys_kind)t->phys : PHYS_BYTES;
    struct fill f = {
        .x = x, .in = in, .out = exec_result(x, in, kind), .numeric = type == TYPE_NUMERIC};
    return f;
}

static void fill_row(struct fill *f, uint32_t row, const struct datum *d)
{
    if (d->null) {
        exec_set_null(f->x, f->in, f->out, row);
        return;
    }
    struct datum v = *d;
    if (f->numeric && v.kind != PHYS_BYTES) {
        struct numeric n;
        numeric_open(&v, f->x->out_arena, &n);
        v = numeric_close_num(&n, f->x->out_arena);
    }
    memcpy((char *)f->out->data + (size_t)row * phys_width[f->out->kind], &v.u,
           phys_width[f->out->kind]);
}

/* All operands CONST: the operation is done once. */
static bool all_const(struct expr_exec *x, const struct program_instr *in)
{
    for (uint32_t i = 0; i < in->n_operands; i++)
        if (exec_arg(x, in, i)->form != VEC_CONST)
            return false;
    return exec_scope(x)->n > 0;
}

/* ---- GREATEST, LEAST ----------------------------------------------------------------------- */

/* Returns whether all operands are integers of one width and scale, in the order of the type. */
static bool has_integer_operands(struct expr_exec *x, const struct program_instr *in)
{
    const struct type_info *t = type_info(in->type);
    const struct vec *first = exec_arg(x, in, 0);
    bool is_ordered = t && (t->flags & TYPE_PHYS_ORDER) && t->phys == first->kind;
    bool is_fixed_point = in->type == TYPE_NUMERIC && first->dec_scale >= 0;
    if ((!is_ordered && !is_fixed_point) ||
        (first->kind != PHYS_INT32 && first->kind != PHYS_INT64))
        return false;

    for (uint32_t k = 1; k < in->n_operands; k++) {
        const struct vec *other = exec_arg(x, in, k);
        if (other->kind != first->kind || other->dec_scale != first->dec_scale)
            return false;
    }
    return true;
}

static int64_t load_integer(const struct vec *v, uint32_t row)
{
    uint32_t at = v->form == VEC_CONST ? 0 : row;
    return v->kind == PHYS_INT32 ? ((const int32_t *)v->data)[at] : ((const int64_t *)v->data)[at];
}

static void find_integer_extremes(struct expr_exec *x, const struct program_instr *in)
{
    const struct exec_scope *s = exec_scope(x);
    struct vec *args = x->args;
    for (uint32_t k = 0; k < in->n_operands; k++)
        args[k] = exec_flat_arg(x, in, k);
    struct vec *out = exec_result(x, in, (enum phys_kind)args->kind);
    out->dec_scale = args->dec_scale;

    for (uint32_t i = 0; i < s->n; i++) {
        uint32_t row = scope_row(s, i);
        int64_t least = INT64_MAX, greatest = INT64_MIN;
        for (uint32_t k = 0; k < in->n_operands; k++) {
            if (vec_is_null(&args[k], row))
                continue;
            int64_t value = load_integer(&args[k], row);
            least = value < least ? value : least;
            greatest = value > greatest ? value : greatest;
        }

        int64_t best = in->sub ? greatest : least;
        if (least > greatest)
            exec_set_null(x, in, out, row);
        else if (out->kind == PHYS_INT32)
            ((int32_t *)out->data)[row] = (int32_t)best;
        else
            ((int64_t *)out->data)[row] = best;
    }
}

int exec_minmax(struct expr_exec *x, const struct program_instr *in)
{
    if (OPTIMIZATION(integer_extremes) && has_integer_operands(x, in)) {
        find_integer_extremes(x, in);
        return 0;
    }

    const struct exec_scope *s = exec_scope(x);
    struct fill f = start_fill(x, in, in->type);
    for (uint32_t i = 0; i < s->n; i++) {
        uint32_t row = scope_row(s, i);
        struct datum best = datum_null(PHYS_BYTES);
        for (uint32_t k = 0; k < in->n_operands; k++) {
            struct datum d = vec_datum(exec_arg(x, in, k), row);
            if (d.null)
                continue;
            int cmp = best.null ? 0 : type_compare(in->type, &d, &best);
            if (best.null || (in->sub ? cmp > 0 : cmp < 0))
                best = d;
        }
        fill_row(&f, row, &best);
    }
    return 0;
}

/* ---- casts --------------------------------------------------------------------------------- */

static int64_t read_int(const struct datum *d)
{
    switch ((enum phys_kind)d->kind) {
    case PHYS_BOOL:
        return d->u.b;
    case PHYS_INT16:
        return d->u.i16;
    case PHYS_INT32:
        return d->u.i32;
    default:
        return d->u.i64;
    }
}

/* Binary-coercible types of different memory: int4 and the OID types. The bits are those of 32-bit
 * words. */
static struct datum relabel(const struct datum *d, bool widen)
{
    struct datum r = datum_null(widen ? PHYS_INT64 : PHYS_INT32);
    r.null = d->null;
    if (!d->null && widen)
        r.u.i64 = (uint32_t)read_int(d);
    else if (!d->null)
        r.u.i32 = (int32_t)(uint32_t)read_int(d);
    return r;
}

int exec_relabel(struct expr_exec *x, const struct program_instr *in)
{
    struct vec a = exec_flat_arg(x, in, 0);
    const struct type_info *t = type_info(in->type);
    bool widen = a.kind == PHYS_INT32 && t && t->phys == PHYS_INT64;
    bool narrow = a.kind == PHYS_INT64 && t && t->phys == PHYS_INT32;
    if (bug_if(!widen && !narrow, x->err))
        return x->err->code;
    const struct exec_scope *s = exec_scope(x);
    struct fill f = start_fill(x, in, in->type);
    for (uint32_t i = 0; i < s->n; i++) {
        uint32_t row = scope_row(s, i);
        struct datum d = vec_datum(&a, row);
        struct datum r = relabel(&d, widen);
        fill_row(&f, row, &r);
    }
    return 0;
}

static int cast_one(struct expr_exec *x, const struct datum *from, uint32_t from_type,
                    uint32_t to_type, int32_t typmod, struct buf *text, struct datum *out)
{
    buf_reset(text);
    int rc = type_out(x->types, from_type, from, text, x->err);
    if (rc == 0)
        rc = type_in(x->types, to_type, typmod, (const char *)text->data, text->len, x->out_arena,
                     out, x->err);
    /* Printing and parsing a whole batch can take tens of milliseconds. */
    compute_tick(1 + (uint32_t)(text->len / 32));
    return rc;
}

int exec_cast_io(struct expr_exec *x, const struct program_instr *in)
{
    uint32_t from_type = exec_operand(x, in, 0)->type;
    struct buf text = compute_buf();
    buf_reserve(&text, 64);
    bool once = all_const(x, in);
    const struct exec_scope *s = exec_scope(x);
    struct vec a = exec_flat_arg(x, in, 0);
    struct fill f = {0};
    if (!once)
        f = start_fill(x, in, in->type);
    for (uint32_t i = 0; i < (once ? 1 : s->n); i++) {
        uint32_t row = scope_row(s, i);
        struct datum d = vec_datum(&a, row);
        const struct type_info *t = type_info(in->type);
        struct datum r = datum_null(t ? (enum phys_kind)t->phys : PHYS_BYTES);
        int rc = d.null ? 0 : cast_one(x, &d, from_type, in->type, in->typmod, &text, &r);
        if (rc) {
            exec_fail(x, i, rc);
            break;
        }
        if (once)
            exec_result_const(x, in, &r);
        else
            fill_row(&f, row, &r);
    }
    buf_done(&text);
    if (once && x->failed)
        start_fill(x, in, in->type);
    return 0;
}

/* Most values already fit: a vector that needs no change is passed on as it is. */
static bool numeric_fits(const struct vec *v, int32_t typmod)
{
    return (v->kind == PHYS_INT64 || v->kind == PHYS_INT128) && v->dec_scale >= 0 && typmod < 0;
}

int exec_coerce_length(struct expr_exec *x, const struct program_instr *in)
{
    struct vec a = exec_flat_arg(x, in, 0);
    if (in->typmod < 0 || numeric_fits(&a, in->typmod)) {
        struct vec *out = exec_result(x, in, (enum phys_kind)a.kind);
        const struct exec_scope *all = exec_scope(x);
        for (uint32_t i = 0; i < all->n; i++) {
            uint32_t row = scope_row(all, i);
            struct datum d = vec_datum(&a, row);
            if (d.null)
                exec_set_null(x, in, out, row);
            else
                memcpy((char *)out->data + (size_t)row * phys_width[a.kind], &d.u,
                       phys_width[a.kind]);
        }
        out->dec_scale = a.dec_scale;
        return 0;
    }
    const struct exec_scope *s = exec_scope(x);
    struct type_storage st = type_storage(in->type, in->typmod);
    bool dec = in->type == TYPE_NUMERIC && st.dec_scale >= 0;
    struct vec *out = exec_result(x, in, (enum phys_kind)st.kind);
    out->dec_scale = st.dec_scale;
    bool nan = false;
    for (uint32_t i = 0; i < s->n; i++) {
        uint32_t row = scope_row(s, i);
        struct datum d = vec_datum(&a, row), fit, stored;
        if (d.null) {
            exec_set_null(x, in, out, row);
            continue;
        }
        int rc = type_coerce_length(in->type, in->typmod, in->sub, &d, x->out_arena, &fit, x->err);
        if (rc == 0)
            rc = type_store(in->type, in->typmod, &fit, x->out_arena, &stored, x->err);
        if (rc) {
            exec_fail(x, i, rc);
            break;
        }
        nan |= dec && fit.kind == PHYS_BYTES;
        memcpy((char *)out->data + (size_t)row * phys_width[st.kind], &stored.u,
               phys_width[st.kind]);
    }
    if (nan)
        numeric_vec_load(out, s->sel, s->n, x->out_arena, out);
    return 0;
}

/* ---- functions over single values ---------------------------------------------------------- */

/* Calls a function on one pair (or one value) of datums. */
static int call_values(struct expr_exec *x, const struct func_info *f,
                       const struct program_instr *in, const struct datum *args,
                       const uint32_t *types, uint32_t n, struct datum *out)
{
    struct vec vecs[2];
    const struct type_info *t = type_info(f->result);
    for (uint32_t i = 0; i < n; i++) {
        if (args[i].null && (f->flags & FUNC_STRICT)) {
            *out = datum_null(t ? (enum phys_kind)t->phys : PHYS_BYTES);
            return 0;
        }
        vec_const(&vecs[i], &args[i], 1, x->out_arena);
        if (types[i] == TYPE_NUMERIC)
            numeric_vec_load(&vecs[i], NULL, 1, x->out_arena, &vecs[i]);
    }
    struct vec result;
    vec_alloc(&result, t ? (enum phys_kind)t->phys : PHYS_BYTES, 1, x->out_arena);
    uint32_t failed;
    int rc = exec_call_func(x, f, in, vecs, types, n, NULL, 1, &result, &failed);
    if (rc == 0)
        *out = vec_datum(&result, 0);
    return rc;
}

static const struct func_info *instr_func(struct expr_exec *x, const struct program_instr *in)
{
    return x->funcs[in - program_instrs(x->program)];
}

static int cast_array_value(struct expr_exec *x, const struct program_instr *in,
                            const struct bytes_view *v, struct datum *out)
{
    struct array a;
    if (!array_open(v, &a))
        return err_set(x->err, ERR_DATA_CORRUPTED, "malformed array");
    uint32_t elem = array_element_type(in->type);
    const struct func_info *f = in->func ? instr_func(x, in) : NULL;
    struct array_builder b;
    array_begin(&b, elem);
    if (a.n_dims)
        array_shape(&b, a.n_dims, a.dims, a.lower);
    const struct cast_info *cast = f ? NULL : cast_find(a.elem, elem);
    bool as_text = !f && a.elem != elem && !(cast && cast->method == 'b');
    bool widens = a.elem == TYPE_INT4 && elem == TYPE_INT8 && OPTIMIZATION(direct_conversions);
    enum phys_kind kind = exec_kind(elem);
    struct buf text = compute_buf();
    buf_reserve(&text, 64);
    struct datum d, r;
    int rc = 0;
    while (rc == 0 && array_next(&a, &d)) {
        r = d;
        if (!d.null && widens)
            r = (struct datum){.kind = PHYS_INT64, .dec_scale = -1, .u.i64 = d.u.i32};
        else if (!d.null && f)
            rc = call_values(x, f, in, &d, &a.elem, 1, &r);
        else if (!d.null && as_text)
            rc = cast_one(x, &d, a.elem, elem, in->typmod, &text, &r);
        if (r.kind != kind && (kind == PHYS_INT64 || kind == PHYS_INT32))
            r = relabel(&r, kind == PHYS_INT64);
        if (rc == 0)
            array_add(&b, &r);
    }
    buf_done(&text);
    if (rc)
        array_abandon(&b);
    else
        *out = array_end(&b, x->out_arena);
    return rc;
}

int exec_cast_array(struct expr_exec *x, const struct program_instr *in)
{
    struct vec a = exec_flat_arg(x, in, 0);
    const struct exec_scope *s = exec_scope(x);
    bool once = all_const(x, in);
    struct fill f = {0};
    if (!once)
        f = start_fill(x, in, in->type);
    for (uint32_t i = 0; i < (once ? 1 : s->n); i++) {
        uint32_t row = scope_row(s, i);
        struct datum d = vec_datum(&a, row), r = d;
        int rc = d.null ? 0 : cast_array_value(x, in, &d.u.bytes, &r);
        if (rc) {
            exec_fail(x, i, rc);
            break;
        }
        if (once)
            exec_result_const(x, in, &r);
        else
            fill_row(&f, row, &r);
    }
    if (once && x->failed)
        start_fill(x, in, in->type);
    return 0;
}

/* Does the test ask no more than whether the array has an element of the same bytes? */
static bool asks_for_same(const struct func_info *f, bool all, uint32_t type, uint32_t elem)
{
    static const struct {
        uint32_t type;
        const char *any, *all;
    } tests[] = {{TYPE_INT4, "int4eq", "int4ne"},
                 {TYPE_INT8, "int8eq", "int8ne"},
                 {TYPE_TEXT, "texteq", "textne"},
                 {TYPE_UUID, "uuid_eq", "uuid_ne"}};
    for (size_t i = 0; type == elem && f->src && i < sizeof tests / sizeof *tests; i++)
        if (tests[i].type == type)
            return strcmp(f->src, all ? tests[i].all : tests[i].any) == 0;
    return false;
}

static bool has_same(struct array *a, const struct datum *value, bool *null_seen)
{
    bool is_bytes = value->kind == PHYS_BYTES;
    const uint8_t *bytes = is_bytes ? view_data(&value->u.bytes) : (const uint8_t *)&value->u;
    int64_t wanted = is_bytes ? value->u.bytes.len : phys_width[value->kind];
    for (size_t i = 0; a->end - a->at >= 4 && !compute_byte(i); i++) {
        int32_t len = (int32_t)load_le32(a->at);
        a->at += 4;
        if (a->end - a->at < len)
            break;
        if (len == wanted && (!len || (*a->at == *bytes && memcmp(a->at, bytes, (size_t)len) == 0)))
            return true;
        *null_seen |= len < 0;
        a->at += len < 0 ? 0 : len;
    }
    return false;
}

/* x op ANY (array): true if any is true, else null if any was null, else false. ALL is its mirror.
 */
static int any_value(struct expr_exec *x, const struct program_instr *in, const struct datum *left,
                     const struct bytes_view *v, struct datum *out)
{
    struct array a;
    if (!array_open(v, &a))
        return err_set(x->err, ERR_DATA_CORRUPTED, "malformed array");
    const struct func_info *f = instr_func(x, in);
    bool all = in->sub, null_seen = false;
    uint32_t types[2] = {exec_operand(x, in, 0)->type, a.elem};
    struct datum pair[2] = {*left, *left}, r;
    if (!left->null && asks_for_same(f, all, types[0], a.elem)) {
        bool has = has_same(&a, left, &null_seen);
        *out = (struct datum){PHYS_BOOL, !has && null_seen, -1, .u.b = has != all};
        return compute_check(a.n % 16384 / 32, x->err);
    }
    while (array_next(&a, &pair[1])) {
        int rc = call_values(x, f, in, pair, types, 2, &r);
        if (rc)
            return rc;
        if (r.null) {
            null_seen = true;
        } else if (r.u.b != all) {
            *out = r;
            return 0;
        }
    }
    *out = (struct datum){.kind = PHYS_BOOL, .dec_scale = -1, .null = null_seen, .u.b = all};
    return 0;
}

int exec_any_array(struct expr_exec *x, const struct program_instr *in)
{
    if (exec_any_set(x, in, exec_arg(x, in, 1)))
        return 0;
    struct vec a = exec_flat_arg(x, in, 0), b = exec_flat_arg(x, in, 1);
    const struct exec_scope *s = exec_scope(x);
    struct fill f = start_fill(x, in, TYPE_BOOL);
    for (uint32_t i = 0; i < s->n; i++) {
        uint32_t row = scope_row(s, i);
        struct datum left = vec_datum(&a, row), right = vec_datum(&b, row);
        struct datum r = datum_null(PHYS_BOOL);
        int rc = right.null ? 0 : any_value(x, in, &left, &right.u.bytes, &r);
        if (rc) {
            exec_fail(x, i, rc);
            break;
        }
        fill_row(&f, row, &r);
    }
    return 0;
}

/* ---- arrays and rows ----------------------------------------------------------------------- */

/* ARRAY[a, b]: elements, or arrays of one shape that become one dimension more. */
static int build_array(struct expr_exec *x, const struct program_instr *in, uint32_t row,
                       struct datum *out)
{
    uint32_t elem = array_element_type(in->type);
    struct array_builder b;
    array_begin(&b, elem);
    struct array first = {0};
    for (uint32_t k = 0; k < in->n_operands; k++) {
        struct datum d = vec_datum(exec_arg(x, in, k), row);
        int rc = type_check_size(b.bytes.len, x->err);
        if (rc || (rc = compute_check(0, x->err))) {
            array_abandon(&b);
            return rc;
        }
        if (exec_operand(x, in, k)->type != in->type) {
            array_add(&b, &d);
            continue;
        }
        struct array a = {0};
        if (!d.null && !array_open(&d.u.bytes, &a)) {
            array_abandon(&b);
            return err_set(x->err, ERR_DATA_CORRUPTED, "malformed array");
        }
        if (k == 0)
            first = a;
        bool same = a.n_dims == first.n_dims && memcmp(a.dims, first.dims, sizeof a.dims) == 0;
        if (!same || a.n_dims >= ARRAY_DIMS_MAX) {
            array_abandon(&b);
            return err_set(
                x->err, ERR_ARRAY_SUBSCRIPT_ERROR,
                "multidimensional arrays must have array expressions with matching dimensions");
        }
        while (array_next(&a, &d))
            array_add(&b, &d);
    }
    if (first.n_dims) {
        int32_t dims[ARRAY_DIMS_MAX] = {(int32_t)in->n_operands}, lower[ARRAY_DIMS_MAX] = {1};
        for (uint32_t k = 0; k < first.n_dims; k++) {
            dims[k + 1] = first.dims[k];
            lower[k + 1] = first.lower[k];
        }
        array_shape(&b, first.n_dims + 1, dims, lower);
    } else if (b.n && (in->type == TYPE_OIDVECTOR || in->type == TYPE_INT2VECTOR)) {
        int32_t n = (int32_t)b.n, lower = 0; /* the vectors count from 0 */
        array_shape(&b, 1, &n, &lower);
    }
    *out = array_end(&b, x->out_arena);
    return 0;
}

/* An array of constants and parameters that only a test sees (in->sub): made once for all batches.
 */
struct array_state {
    struct func_state base;
    uint32_t epoch;
    struct datum value;
    struct arena memory;
};

static void forget_array(struct func_state *state)
{
    arena_done(&((struct array_state *)state)->memory);
}

static void keep_array(struct expr_exec *x, const struct program_instr *in, const struct datum *d)
{
    struct array_state *kept = (struct array_state *)x->sites[in->site];
    if (!kept) {
        kept = arena_new(x->arena, struct array_state);
        kept->base.done = forget_array;
        arena_init(&kept->memory, x->arena->account);
        x->sites[in->site] = &kept->base;
    }
    arena_reset(&kept->memory);
    kept->value = compute_copy_datum(d, &kept->memory);
    kept->epoch = x->outer_epoch;
}

int exec_array(struct expr_exec *x, const struct program_instr *in)
{
    const struct exec_scope *s = exec_scope(x);
    const struct array_state *kept = (struct array_state *)x->sites[in->site];
    if (kept && kept->epoch == x->outer_epoch) {
        exec_result_const(x, in, &kept->value);
        return 0;
    }
    bool once = all_const(x, in); /* it may have many thousand elements */
    struct fill f = {0};
    if (!once)
        f = start_fill(x, in, in->type);
    for (uint32_t i = 0; i < (once ? 1 : s->n); i++) {
        uint32_t row = scope_row(s, i);
        struct datum r;
        int rc = build_array(x, in, row, &r);
        if (rc) {
            exec_fail(x, i, rc);
            break;
        }
        if (once)
            exec_result_const(x, in, &r);
        else
            fill_row(&f, row, &r);
        if (once && in->sub)
            keep_array(x, in, &r);
    }
    if (once && x->failed)
        start_fill(x, in, in->type);
    return 0;
}

/* a[i][j]; or, with in->sub, a[i:j][k:l]. A null subscript gives null. */
static struct datum subscript_value(struct expr_exec *x, const struct program_instr *in,
                                    struct vec *args, uint32_t row, struct datum none)
{
    uint32_t n = in->n_operands - 1;
    int32_t at[2 * ARRAY_DIMS_MAX], from[ARRAY_DIMS_MAX], to[ARRAY_DIMS_MAX];
    struct datum v = vec_datum(&args[0], row), found;
    for (uint32_t k = 0; k < n; k++) {
        struct datum d = vec_datum(&args[k + 1], row);
        if (d.null)
            return none;
        at[k] = (int32_t)read_int(&d);
    }
    if (v.null)
        return none;
    if (!in->sub)
        return array_element(&v.u.bytes, at, n, &found) ? compute_copy_datum(&found, x->out_arena)
                                                        : none;
    for (uint32_t k = 0; k < n; k += 2) {
        from[k / 2] = at[k];
        to[k / 2] = at[k + 1];
    }
    return array_slice(&v.u.bytes, from, to, n / 2, x->out_arena);
}

int exec_subscript(struct expr_exec *x, const struct program_instr *in)
{
    const struct exec_scope *s = exec_scope(x);
    struct fill f = start_fill(x, in, in->type);
    struct vec args[1 + 2 * ARRAY_DIMS_MAX];
    if (bug_if(in->n_operands > sizeof args / sizeof *args, x->err))
        return x->err->code;
    for (uint32_t k = 0; k < in->n_operands; k++)
        args[k] = exec_flat_arg(x, in, k);
    for (uint32_t i = 0; i < s->n; i++) {
        uint32_t row = scope_row(s, i);
        struct datum r = subscript_value(x, in, args, row, datum_null((enum phys_kind)f.out->kind));
        fill_row(&f, row, &r);
    }
    return 0;
}

/* ROW(a, b). With `sub` the last operand is a constant array of the fields' names. */
int exec_row(struct expr_exec *x, const struct program_instr *in)
{
    const struct exec_scope *s = exec_scope(x);
    struct fill f = start_fill(x, in, in->type);
    struct buf bytes = compute_buf();
    uint32_t n = in->n_operands - (in->sub != 0);
    for (uint32_t i = 0; i < s->n; i++) {
        uint32_t row = scope_row(s, i);
        struct array names = {0};
        struct datum list = in->sub ? vec_datum(exec_arg(x, in, n), row) : datum_null(PHYS_BYTES);
        if (!list.null && bug_if(!array_open(&list.u.bytes, &names), x->err)) {
            exec_fail(x, i, x->err->code);
            break;
        }
        buf_reset(&bytes);
        record_begin(&bytes, n);
        for (uint32_t k = 0; k < n && bytes.len <= TYPE_BYTES_MAX; k++) {
            struct datum d = vec_datum(exec_arg(x, in, k), row), name;
            bool named = array_next(&names, &name);
            record_add(&bytes, exec_operand(x, in, k)->type,
                       named ? view_data(&name.u.bytes) : NULL, named ? name.u.bytes.len : 0, &d);
        }
        compute_tick(COMPUTE_BYTES(bytes.len));
        int rc = record_end(&bytes, x->err);
        if (rc) {
            exec_fail(x, i, rc);
            break;
        }
        struct datum r = {.kind = PHYS_BYTES, .dec_scale = -1};
        r.u.bytes = view_of(bytes.data, (uint32_t)bytes.len);
        r = compute_copy_datum(&r, x->out_arena);
        fill_row(&f, row, &r);
    }
    buf_done(&bytes);
    return 0;
}

/* A record is null when it is, or all its fields are; and not null when none of them is. */
int exec_record_null(struct expr_exec *x, const struct program_instr *in)
{
    struct vec a = exec_flat_arg(x, in, 0);
    const struct exec_scope *s = exec_scope(x);
    struct fill f = start_fill(x, in, TYPE_BOOL);
    bool negate = in->sub;
    for (uint32_t i = 0; i < s->n; i++) {
        uint32_t row = scope_row(s, i);
        struct datum v = vec_datum(&a, row), d = {.kind = PHYS_BOOL, .dec_scale = -1};
        struct record r;
        struct record_field field;
        d.u.b = !v.null || !negate;
        if (!v.null && record_open(&v.u.bytes, &r))
            while (d.u.b && record_next(&r, &field))
                d.u.b = field.value.null != negate;
        fill_row(&f, row, &d);
    }
    return 0;
}

/* A routine makes rows as their type is now, which may not be as it was for this program. */
static bool fits_fill(const struct fill *f, const struct record_field *field)
{
    if (field->type == TYPE_NUMERIC || f->in->type == TYPE_NUMERIC)
        return field->type == f->in->type;
    return field->value.kind == f->out->kind;
}

int exec_field(struct expr_exec *x, const struct program_instr *in)
{
    struct vec a = exec_flat_arg(x, in, 0);
    const struct exec_scope *s = exec_scope(x);
    struct fill f = start_fill(x, in, in->type);
    for (uint32_t i = 0; i < s->n; i++) {
        uint32_t row = scope_row(s, i);
        struct datum v = vec_datum(&a, row), d = datum_null((enum phys_kind)f.out->kind);
        struct record r;
        struct record_field field = {0};
        if (!v.null && record_open(&v.u.bytes, &r))
            for (uint32_t k = 0; k <= in->func && record_next(&r, &field); k++)
                if (k == in->func)
                    d = compute_copy_datum(&field.value, x->out_arena);
        if (!d.null && !fits_fill(&f, &field)) {
            exec_fail(x, i,
                      err_set(x->err, ERR_FEATURE_NOT_SUPPORTED,
                              "a row type was altered while the statement used it"));
            break;
        }
        fill_row(&f, row, &d);
    }
    return 0;
}

/* Row-wise comparison: the first unequal pair decides; a null there (or before it) makes the whole
 * null. */
int exec_row_compare(struct expr_exec *x, const struct program_instr *in)
{
    const struct exec_scope *s = exec_scope(x);
    struct fill f = start_fill(x, in, TYPE_BOOL);
    uint32_t n = in->n_operands / 2;
    for (uint32_t i = 0; i < s->n; i++) {
        uint32_t row = scope_row(s, i);
        struct datum r = {.kind = PHYS_BOOL, .dec_scale = -1};
        int cmp = 0;
        for (uint32_t k = 0; k < n && cmp == 0 && !r.null; k++) {
            struct datum a = vec_datum(exec_arg(x, in, k), row),
                         b = vec_datum(exec_arg(x, in, n + k), row);
            r.null = a.null || b.null;
            if (!r.null)
                cmp = type_compare(exec_operand(x, in, k)->type, &a, &b);
        }
        switch ((enum opclass_strategy)in->sub) {
        case STRATEGY_LT:
            r.u.b = cmp < 0;
            break;
        case STRATEGY_LE:
            r.u.b = cmp <= 0;
            break;
        case STRATEGY_EQ:
            r.u.b = cmp == 0;
            break;
        case STRATEGY_GE:
            r.u.b = cmp >= 0;
            break;
        case STRATEGY_GT:
            r.u.b = cmp > 0;
            break;
        case STRATEGY_NONE:
            r.u.b = cmp != 0;
            break;
        }
        fill_row(&f, row, &r);
    }
    return 0;
}

/* ---- subplans ------------------------------------------------------------------------------ */

/* The value of a subplan without arguments: one for the whole execution, or (EXPR_SUB_VARIES) until
 * the outer parameters change. */
struct subplan_state {
    struct func_state base;
    uint32_t epoch;
    struct datum value;
};

static bool has_same_bytes(const struct datum *a, const struct datum *b)
{
    return !a->null && !b->null && a->kind == PHYS_BYTES && b->kind == PHYS_BYTES &&
           view_equal(&a->u.bytes, &b->u.bytes);
}

static int subplan_once(struct expr_exec *x, const struct program_instr *in)
{
    struct subplan_state *kept = (struct subplan_state *)x->sites[in->site];
    if (!kept || ((in->sub & EXPR_SUB_VARIES) && kept->epoch != x->outer_epoch)) {
        struct vec v = {0};
        const struct type_info *t = type_info(in->type);
        vec_alloc(&v, t ? (enum phys_kind)t->phys : PHYS_BYTES, 1, x->out_arena);
        uint32_t failed = 0;
        int rc = x->env.subplan(x->task, x->env.subplan_ctx, in->func, NULL, 0, NULL, 1, &v,
                                x->out_arena, &failed, x->err);
        if (rc) {
            exec_fail(x, 0, rc);
            start_fill(x, in, in->type);
            return 0;
        }
        struct datum d = vec_datum(&v, 0);
        /* Each copy lasts as long as the execution, and a cursor asks again for each fetch. */
        bool is_unchanged = kept && has_same_bytes(&kept->value, &d);
        if (!kept)
            kept = arena_new(x->arena, struct subplan_state);
        if (!is_unchanged)
            kept->value = compute_copy_datum(&d, x->arena);
        kept->epoch = x->outer_epoch;
        x->sites[in->site] = &kept->base;
    }
    struct vec *out = exec_result_const(x, in, &kept->value);
    if (in->type == TYPE_NUMERIC)
        numeric_vec_load(out, NULL, 1, x->out_arena, out);
    return 0;
}

int exec_subplan(struct expr_exec *x, const struct program_instr *in)
{
    const struct exec_scope *s = exec_scope(x);
    if (bug_if(!x->env.subplan, x->err))
        return x->err->code;
    if (s->n == 0) {
        start_fill(x, in, in->type);
        return 0;
    }
    if (in->n_operands == 0)
        return subplan_once(x, in);
    struct vec *out = start_fill(x, in, in->type).out;
    for (uint32_t i = 0; i < in->n_operands; i++)
        x->args[i] = exec_flat_arg(x, in, i);
    uint32_t failed = 0;
    int rc = x->env.subplan(x->task, x->env.subplan_ctx, in->func, x->args, in->n_operands, s->sel,
                            s->n, out, x->out_arena, &failed, x->err);
    if (rc)
        exec_fail(x, failed, rc);
    if (in->type == TYPE_NUMERIC)
        numeric_vec_load(out, s->sel, s->n, x->out_arena, out);
    return 0;
}
