/* numeric_vec_tmpl.h: one checked 64-bit loop over two FLAT or CONST vectors.
 *   V_NAME   the function; true = no row overflowed (or hit the NaN sentinel)
 *   V_T      the integer type
 *   V_OP(x, y, r)  checked operation: true on overflow */
static bool V_NAME(const struct vec *a, const struct vec *b, const uint16_t *sel, uint32_t n, V_T *to)
{
    const V_T *xs = a->data, *ys = b->data;
    /* A constant's row is always 0. Leaving early is foretold, and cheaper than a flag. */
    size_t x_mask = a->form == VEC_CONST ? 0 : SIZE_MAX, y_mask = b->form == VEC_CONST ? 0 : SIZE_MAX;
    V_T result;
    if (!sel) {
        for (size_t i = 0; i < n; i++) {
            if (V_OP(xs[i & x_mask], ys[i & y_mask], &result) || result == INT64_MAX)
                return false;
            to[i] = result;
        }
        return true;
    }
    for (size_t i = 0; i < n; i++) {
        size_t row = sel[i];
        if (V_OP(xs[row & x_mask], ys[row & y_mask], &result) || result == INT64_MAX)
            return false;
        to[row] = result;
    }
    return true;
}
#undef V_NAME
#undef V_T
#undef V_OP
