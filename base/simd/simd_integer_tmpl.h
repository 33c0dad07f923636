/* simd_integer_tmpl.h: the vector kernels for integers of BITS bits.
 *
 * Most of these are branch-free loops that the compiler vectorizes for the target. base/rules.mk
 * turns its vectorizer on. */
#ifdef BITS

VECTOR_INLINE void SIZED(compare_as)(const SIGNED *restrict x, const SIGNED *restrict y,
                                     size_t y_step, unsigned outcome, uint8_t negate, size_t n,
                                     uint8_t *restrict out)
{
    if (outcome == SIMD_LESS)
        for (size_t i = 0; i < n; i++)
            out[i] = (x[i] < y[i * y_step]) ^ negate;
    else if (outcome == SIMD_EQUAL)
        for (size_t i = 0; i < n; i++)
            out[i] = (x[i] == y[i * y_step]) ^ negate;
    else
        for (size_t i = 0; i < n; i++)
            out[i] = (x[i] > y[i * y_step]) ^ negate;
}

static TARGET void SIZED(compare)(unsigned outcomes, struct simd_operand x, struct simd_operand y,
                                  size_t n, uint8_t *out)
{
    /* A comparison with two outcomes is the negation of the third. */
    uint8_t negate = (outcomes & (outcomes - 1)) != 0;
    unsigned outcome = negate ? outcomes ^ (SIMD_LESS | SIMD_EQUAL | SIMD_GREATER) : outcomes;
    if (x.is_constant && !y.is_constant) {
        struct simd_operand constant = x;
        x = y;
        y = constant;
        outcome = outcome == SIMD_EQUAL ? outcome : outcome ^ (SIMD_LESS | SIMD_GREATER);
    }
    if (x.is_constant)
        simd_scalar.integers[BITS / 32]->compare(outcomes, x, y, n, out);
    else if (y.is_constant)
        SIZED(compare_as)(x.values, y.values, 0, outcome, negate, n, out);
    else
        SIZED(compare_as)(x.values, y.values, 1, outcome, negate, n, out);
}

VECTOR_INLINE bool SIZED(calculate_as)(enum simd_operator op, struct simd_operand x,
                                       struct simd_operand y, size_t n, UNSIGNED *out)
{
    enum { LANES = REGISTER_BYTES / sizeof(UNSIGNED) };
    const UNSIGNED *xs = x.values, *ys = y.values;
    unsigned bits = simd_operand_bits(op, BITS);
    UNSIGNED bias = (UNSIGNED)1 << (bits - 1);
    SIZED(unsigned) biased = {0}, a = biased + xs[0], b = biased + ys[0];
    size_t i = 0;
    for (; i + LANES <= n; i += LANES) {
        if (!x.is_constant)
            a = (SIZED(unsigned))load(xs + i);
        if (!y.is_constant)
            b = (SIZED(unsigned))load(ys + i);
        biased |= (a + bias) | (b + bias);
        SIZED(unsigned) result = op == SIMD_ADD ? a + b : op == SIMD_SUBTRACT ? a - b : a * b;
        if (BITS == 64 && op == SIMD_MULTIPLY)
            result = (SIZED(unsigned))multiply_small((unsigned_64)a, (unsigned_64)b);
        memcpy(out + i, &result, sizeof result);
    }
    x.values = x.is_constant ? xs : xs + i;
    y.values = y.is_constant ? ys : ys + i;
    return !mask_of_8((signed_8)(biased >> bits) != 0) &&
           simd_scalar.integers[BITS / 32]->calculate(op, x, y, n - i, out + i);
}

static TARGET bool SIZED(calculate)(enum simd_operator op, struct simd_operand x,
                                    struct simd_operand y, size_t n, void *out)
{
    if (!n)
        return true;
    if (op == SIMD_ADD)
        return SIZED(calculate_as)(SIMD_ADD, x, y, n, out);
    if (op == SIMD_SUBTRACT)
        return SIZED(calculate_as)(SIMD_SUBTRACT, x, y, n, out);
    return SIZED(calculate_as)(SIMD_MULTIPLY, x, y, n, out);
}

/* Sums the values with wraparound, and their upper halves exactly. The two sums determine that of
 * the lower halves. A flipped sign bit makes the values unsigned. */
static TARGET int128 SIZED(sum)(const void *values, size_t n)
{
    const UNSIGNED *words = values, sign = (UNSIGNED)1 << (BITS - 1);
    typeof(sign + 0u) wrapped = 0, upper = 0;
    for (size_t i = 0; i < n; i++) {
        UNSIGNED word = words[i] ^ sign;
        wrapped += word;
        upper += BITS == 16 ? 0 : word >> BITS / 2;
    }
    return ((int128)upper << BITS / 2) + (wrapped - (upper << BITS / 2)) - (int128)sign * n;
}

static TARGET void SIZED(extend_bounds)(const void *values, size_t n, int64_t *min, int64_t *max)
{
    const SIGNED *integers = values;
    if (!n)
        return;
    SIGNED low = integers[0], high = integers[0];
    for (size_t i = 0; i < n; i++) {
        low = integers[i] < low ? integers[i] : low;
        high = integers[i] > high ? integers[i] : high;
    }
    *min = low < *min ? low : *min;
    *max = high > *max ? high : *max;
}

static TARGET bool SIZED(contains)(const void *values, size_t n, int64_t wanted)
{
    enum { LANES = REGISTER_BYTES / sizeof(SIGNED) };
    const SIGNED *integers = values;
    signed_8 found = {0};
#pragma GCC unroll 4
    for (; n >= LANES; n -= LANES, integers += LANES)
        found |= (signed_8)((SIZED(signed))load(integers) == (SIGNED)wanted);
    return mask_of_8(found) || simd_scalar.integers[BITS / 32]->contains(integers, n, wanted);
}

static TARGET void SIZED(add_base)(const uint32_t *restrict offsets, size_t n, int64_t base,
                                   void *restrict out)
{
    for (size_t i = 0; i < n; i++)
        ((UNSIGNED *)out)[i] = (UNSIGNED)((UNSIGNED)base + offsets[i]);
}

static TARGET void SIZED(subtract_base)(const void *restrict values, size_t n, int64_t base,
                                        uint32_t limit, uint32_t *restrict out)
{
    for (size_t i = 0; i < n; i++) {
        UNSIGNED offset = ((const UNSIGNED *)values)[i] - (UNSIGNED)base;
        out[i] = (uint32_t)(offset > (UNSIGNED)limit ? (UNSIGNED)limit : offset);
    }
}

static TARGET void SIZED(convert)(const void *restrict values, size_t n, size_t out_bytes,
                                  void *restrict out)
{
    if (out_bytes == 4)
        for (size_t i = 0; i < n; i++)
            ((int32_t *)out)[i] = (int32_t)((const SIGNED *)values)[i];
    else
        for (size_t i = 0; i < n; i++)
            ((int64_t *)out)[i] = ((const SIGNED *)values)[i];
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
