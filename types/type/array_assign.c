/* Assignment to one array element. */
#include "types/type/array_assign.h"

#include "base/mem.h"
#include "base/runtime/compute.h"

/* Extends the bounds of a one-dimensional array to include subscript `at`. Sets *before to the
 * number of elements added in front of the existing ones. */
static int extend(struct array *a, int32_t at, const struct arena *arena, uint32_t *before,
                  struct err *err)
{
    int64_t lower = a->lower[0], upper = lower + a->dims[0] - 1;
    int64_t first = at < lower ? at : lower, n = (at > upper ? at : upper) - first + 1;
    if (n > ARRAY_ELEMENTS_MAX)
        return err_set(err, ERR_PROGRAM_LIMIT_EXCEEDED,
                       "array size exceeds the maximum allowed (%d)", ARRAY_ELEMENTS_MAX);
    if (!mem_has_room(arena->account, (uint64_t)n * 2 * sizeof(int32_t)))
        return err_set(err, ERR_OUT_OF_MEMORY, "out of memory for an array of %lld elements",
                       (long long)n);
    *before = (uint32_t)(lower - first);
    a->lower[0] = (int32_t)first;
    a->dims[0] = (int32_t)n;
    return 0;
}

int array_assign(const struct datum *array, uint32_t elem, const int32_t *at, uint32_t n,
                 const struct datum *value, struct arena *arena, struct datum *out, struct err *err)
{
    struct array a = {0};
    if (!array->null && !array_open(&array->u.bytes, &a))
        return err_set(err, ERR_DATA_CORRUPTED, "malformed array");
    uint32_t had = a.n, before = 0, place = 0, total = 1;
    for (uint32_t d = 0; !had && d < n; d++) {
        a.dims[d] = 1;
        a.lower[d] = at[d];
    }
    if (had && a.n_dims != n)
        return err_set(err, ERR_ARRAY_SUBSCRIPT_ERROR, "wrong number of array subscripts");
    int rc = n == 1 ? extend(&a, at[0], arena, &before, err) : 0;
    for (uint32_t d = 0; d < n && !rc; d++) {
        int64_t offset = (int64_t)at[d] - a.lower[d];
        if (offset < 0 || offset >= a.dims[d] || at[d] == INT32_MAX)
            return err_set(err, ERR_ARRAY_SUBSCRIPT_ERROR, "array subscript out of range");
        place = place * (uint32_t)a.dims[d] + (uint32_t)offset;
        total *= (uint32_t)a.dims[d];
    }
    if (rc)
        return rc;
    struct array_builder b;
    array_begin(&b, elem);
    array_shape(&b, n, a.dims, a.lower);
    for (uint32_t i = 0; i < total && !rc; i++) {
        struct datum old = datum_null(PHYS_BYTES);
        if (i >= before && i - before < had)
            (void)array_next(&a, &old);
        array_add(&b, i == place ? value : &old);
        rc = i % 1024 == 1023 ? compute_check(100, err) : 0;
    }
    if (rc || (rc = type_check_size(b.bytes.len, err))) {
        array_abandon(&b);
        return rc;
    }
    *out = array_end(&b, arena);
    return 0;
}
