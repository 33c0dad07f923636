/* simd_scalar_tmpl.h: the scalar kernels for integers of BITS bits. */
#ifdef BITS

static SIGNED SIZED(operand_at)(struct simd_operand operand, size_t i)
{
    return ((const SIGNED *)operand.values)[operand.is_constant ? 0 : i];
}

static void SIZED(compare)(unsigned outcomes, struct simd_operand x, struct simd_operand y,
                           size_t n, uint8_t *out)
{
    for (size_t i = 0; i < n; i++) {
        SIGNED a = SIZED(operand_at)(x, i), b = SIZED(operand_at)(y, i);
        out[i] = outcomes >> ((a >= b) + (a > b)) & 1;
    }
}

static bool SIZED(calculate)(enum simd_operator op, struct simd_operand x, struct simd_operand y,
                             size_t n, void *out)
{
    int64_t limit = INT64_C(1) << (simd_operand_bits(op, BITS) - 1);
    for (size_t i = 0; i < n; i++) {
        int64_t a = SIZED(operand_at)(x, i), b = SIZED(operand_at)(y, i);
        if (a < -limit || a >= limit || b < -limit || b >= limit)
            return false;
        ((SIGNED *)out)[i] = (SIGNED)(op == SIMD_ADD ? a + b : op == SIMD_SUBTRACT ? a - b : a * b);
    }
    return true;
}

static int128 SIZED(sum)(const void *values, size_t n)
{
    int128 total = 0;
    for (size_t i = 0; i < n; i++)
        total += ((const SIGNED *)values)[i];
    return total;
}

static void SIZED(extend_bounds)(const void *values, size_t n, int64_t *min, int64_t *max)
{
    int64_t low = *min, high = *max;
    for (size_t i = 0; i < n; i++) {
        int64_t value = ((const SIGNED *)values)[i];
        low = value < low ? value : low;
        high = value > high ? value : high;
    }
    *min = low;
    *max = high;
}

static bool SIZED(contains)(const void *values, size_t n, int64_t wanted)
{
    for (size_t i = 0; i < n; i++)
        if (((const SIGNED *)values)[i] == wanted)
            return true;
    return false;
}

static void SIZED(add_base)(const uint32_t *offsets, size_t n, int64_t base, void *out)
{
    for (size_t i = 0; i < n; i++)
        ((UNSIGNED *)out)[i] = (UNSIGNED)((uint64_t)base + offsets[i]);
}

static void SIZED(subtract_base)(const void *values, size_t n, int64_t base, uint32_t limit,
                                 uint32_t *out)
{
    for (size_t i = 0; i < n; i++) {
        UNSIGNED offset = (UNSIGNED)(((const UNSIGNED *)values)[i] - (uint64_t)base);
        out[i] = offset > limit ? limit : (uint32_t)offset;
    }
}

static void SIZED(convert)(const void *values, size_t n, size_t out_bytes, void *out)
{
    for (size_t i = 0; i < n; i++) {
        if (out_bytes == 4)
            ((int32_t *)out)[i] = (int32_t)((const SIGNED *)values)[i];
        else
            ((int64_t *)out)[i] = ((const SIGNED *)values)[i];
    }
}

static const struct simd_integer_kernels SIZED(integers) = {
    .compare = SIZED(compare),
    .calculate = SIZED(calculate),
    .sum = SIZED(sum),
    .extend_bounds = SIZED(extend_bounds),
    .contains = SIZED(contains),
    .add_base = SIZED(add_base),
    .subtract_base = SIZED(subtract_base),
    .convert = SIZED(convert),
};

#undef BITS
#endif
