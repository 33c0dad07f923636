/* Arrays made whole or cut short, and looking up where a value falls among thresholds. */
#include "types/func/kern.h"
#include "types/type/array.h"

static int corrupt(struct err *err)
{
    return err_set(err, ERR_DATA_CORRUPTED, "malformed array");
}

static int bad_subscripts(const char *detail, struct err *err)
{
    err_set(err, ERR_ARRAY_SUBSCRIPT_ERROR, "wrong number of array subscripts");
    return err_detail(err, "%s", detail);
}

/* array_fill's second and third argument: a list of numbers, one a dimension. */
static int take_numbers(const struct bytes_view *v, const char *name, int32_t *out, uint32_t *n,
                        struct err *err)
{
    struct array a;
    struct datum d;
    if (!array_open(v, &a))
        return corrupt(err);
    *n = a.n;
    if (a.n_dims > 1) {
        err_set(err, ERR_ARRAY_SUBSCRIPT_ERROR, "wrong number of array subscripts");
        return err_detail(err, "%s array must be one dimensional.", name);
    }
    if (a.n > ARRAY_DIMS_MAX)
        return err_set(err, ERR_PROGRAM_LIMIT_EXCEEDED,
                       "number of array dimensions (%u) exceeds the maximum allowed (%d)", a.n,
                       ARRAY_DIMS_MAX);
    for (uint32_t i = 0; array_next(&a, &d); i++) {
        if (d.null)
            return err_set(err, ERR_NULL_VALUE_NOT_ALLOWED, "dimension values cannot be null");
        out[i] = d.u.i32;
    }
    return 0;
}

/* How many elements, within what an array may hold. */
static int count_elements(const int32_t *dims, const int32_t *lower, uint32_t n_dims, uint64_t *n,
                          struct err *err)
{
    *n = n_dims > 0;
    for (uint32_t i = 0; i < n_dims; i++) {
        *n *= dims[i] < 0 ? ARRAY_ELEMENTS_MAX + UINT64_C(1) : (uint64_t)dims[i];
        if (*n > ARRAY_ELEMENTS_MAX)
            return err_set(err, ERR_PROGRAM_LIMIT_EXCEEDED,
                           "array size exceeds the maximum allowed (%d)", ARRAY_ELEMENTS_MAX);
    }
    for (uint32_t i = 0; i < n_dims; i++)
        if ((int64_t)lower[i] + dims[i] > INT32_MAX)
            return err_set(err, ERR_PROGRAM_LIMIT_EXCEEDED, "array lower bound is too large: %d",
                           lower[i]);
    return 0;
}

static int fill_row(struct func_call *call, uint32_t row, struct err *err)
{
    int32_t dims[ARRAY_DIMS_MAX] = {0}, lower[ARRAY_DIMS_MAX] = {1, 1, 1, 1, 1, 1};
    uint32_t n_dims, n_lower;
    uint64_t n = 0;
    bool bounds = call->n_args > 2;
    if (arg_null(call, 1, row) || (bounds && arg_null(call, 2, row)))
        return err_set(err, ERR_NULL_VALUE_NOT_ALLOWED,
                       "dimension array or low bound array cannot be null");
    int rc = take_numbers(arg_bytes(call, 1, row), "Dimension", dims, &n_dims, err);
    if (rc == 0 && bounds) {
        rc = take_numbers(arg_bytes(call, 2, row), "Low bound", lower, &n_lower, err);
        if (rc == 0 && n_lower != n_dims)
            rc = bad_subscripts("Low bound array has different size than dimensions array.", err);
    }
    if (rc == 0)
        rc = count_elements(dims, lower, n_dims, &n, err);
    struct datum d = vec_datum(&call->args[0], row);
    if (rc == 0)
        rc = type_check_size(n * (4 + (d.null                 ? 0
                                       : d.kind == PHYS_BYTES ? d.u.bytes.len
                                                              : 4)),
                             err);
    if (rc)
        return rc;
    struct array_builder b;
    array_begin(&b, array_element_type(call->result_type));
    if (n)
        array_add(&b, &d);
    for (size_t one = b.bytes.len; b.n < n;) { /* what is there is doubled, up to a megabyte */
        size_t more = b.n < n - b.n ? b.n : n - b.n, most = (1 << 20) / one + 1;
        more = more < most ? more : most;
        uint8_t *to = buf_extend(&b.bytes, more * one);
        b.n += (uint32_t)more;
        if ((rc = compute_copy_check(to, b.bytes.data, more * one, err)) ||
            (rc = compute_check(1, err))) {
            array_abandon(&b);
            return rc;
        }
    }
    if (n)
        array_shape(&b, n_dims, dims, lower);
    out_view(call, row, array_end(&b, call->arena).u.bytes);
    return 0;
}

static int fill_rows(struct func_call *call, struct err *err)
{
    for (uint32_t i = 0; i < call->n; i++) {
        int rc = fill_row(call, call_row(call, i), err);
        if (rc)
            return fail_row(call, i, rc);
    }
    return 0;
}

KERNEL(array_fill)
{
    return fill_rows(call, err);
}
KERNEL(array_fill_with_lower_bounds)
{
    return fill_rows(call, err);
}

KERNEL(trim_array)
{
    for (uint32_t i = 0; i < call->n; i++) {
        uint32_t row = call_row(call, i);
        const struct bytes_view *v = arg_bytes(call, 0, row);
        int32_t cut = arg_i32(call, 1, row);
        struct array a;
        if (!array_open(v, &a))
            return fail_row(call, i, corrupt(err));
        int32_t len = a.n_dims ? a.dims[0] : 0;
        if (cut < 0 || cut > len)
            return fail_row(call, i,
                            err_set(err, ERR_ARRAY_SUBSCRIPT_ERROR,
                                    "number of elements to trim must be between 0 and %d", len));
        int32_t from = a.n_dims ? a.lower[0] : 1, to = from + len - cut - 1;
        out_view(call, row, a.n_dims ? array_slice(v, &from, &to, 1, call->arena).u.bytes : *v);
    }
    return 0;
}

KERNEL(width_bucket_array)
{
    for (uint32_t i = 0; i < call->n; i++) {
        uint32_t row = call_row(call, i);
        struct datum x = vec_datum(&call->args[0], row);
        struct array a;
        if (!array_open(arg_bytes(call, 1, row), &a))
            return fail_row(call, i, corrupt(err));
        if (a.n_dims > 1)
            return fail_row(call, i,
                            err_set(err, ERR_ARRAY_SUBSCRIPT_ERROR,
                                    "thresholds must be one-dimensional array"));
        struct datum *at = arena_array(call->arena, struct datum, a.n + 1);
        for (uint32_t k = 0; array_next(&a, &at[k]); k++)
            if (at[k].null)
                return fail_row(call, i,
                                err_set(err, ERR_NULL_VALUE_NOT_ALLOWED,
                                        "thresholds array must not contain NULLs"));
        uint32_t lo = 0, hi = a.n;
        while (lo < hi) {
            uint32_t mid = (lo + hi) / 2;
            if (type_compare(a.elem, &x, &at[mid]) < 0)
                hi = mid;
            else
                lo = mid + 1;
        }
        out_i32(call, row, (int32_t)lo);
    }
    return 0;
}
