/* Functions and operators of bit and bit varying. */
#include "types/func/kern_row.h"
#include "types/type/bit.h"

static struct bits bits_arg(const struct kern_row *r, uint32_t arg)
{
    return bits_of(&r->arg[arg].u.bytes);
}

/* The bits [from, to) of a bit string, clipped to its length. If `of` has no bytes, this stands for
 * that many zero bits. */
struct cut {
    struct bits of;
    int64_t from, to;
};

static int give_joined(struct kern_row *r, struct cut *cuts, uint32_t n_cuts, struct err *err)
{
    size_t n = 0, at = 0;
    for (struct cut *c = cuts; c < cuts + n_cuts; c++) {
        c->from = c->from < 0 ? 0 : c->from;
        c->to = c->of.bytes && c->to > (int64_t)c->of.n ? (int64_t)c->of.n : c->to;
        c->to = c->to < c->from ? c->from : c->to;
        n += (size_t)(c->to - c->from);
    }
    uint8_t *bytes = bits_begin(n, r->arena, err);
    if (!bytes)
        return err->code;
    for (const struct cut *c = cuts; c < cuts + n_cuts; at += (size_t)(c->to - c->from), c++)
        if (c->of.bytes)
            bits_move(bytes, at, c->of, (size_t)c->from, (size_t)(c->to - c->from));
    return give(r, bits_value(bytes, n));
}

ROW_KERNEL(bitcat)
{
    struct cut cuts[] = {{bits_arg(r, 0), 0, BITS_MAX}, {bits_arg(r, 1), 0, BITS_MAX}};
    return give_joined(r, cuts, 2, err);
}

static int refuse_length(struct err *err)
{
    return err_set(err, ERR_SUBSTRING_ERROR, "negative substring length not allowed");
}

ROW_KERNEL(bitsubstr)
{
    int64_t from = (int64_t)r->arg[1].u.i32 - 1;
    if (r->n_args == 3 && r->arg[2].u.i32 < 0)
        return refuse_length(err);
    struct cut cut = {bits_arg(r, 0), from, r->n_args == 3 ? from + r->arg[2].u.i32 : BITS_MAX};
    return give_joined(r, &cut, 1, err);
}

ROW_KERNEL(bitoverlay)
{
    struct bits old = bits_arg(r, 0), new = bits_arg(r, 1);
    int64_t from = (int64_t)r->arg[2].u.i32 - 1;
    if (from < 0)
        return refuse_length(err);
    int64_t to = from + (r->n_args == 4 ? r->arg[3].u.i32 : (int64_t)new.n);
    struct cut cuts[] = {{old, 0, from}, {new, 0, BITS_MAX}, {old, to, BITS_MAX}};
    return give_joined(r, cuts, 3, err);
}

static int shift_left(struct kern_row *r, int64_t by, struct err *err)
{
    struct bits b = bits_arg(r, 0);
    int64_t n = (int64_t)b.n;
    by = by > n ? n : by < -n ? -n : by;
    struct cut cuts[] = {{.to = -by}, {b, by, n + by}, {.to = by}};
    return give_joined(r, cuts, 3, err);
}
ROW_KERNEL(bitshiftleft)
{
    return shift_left(r, r->arg[1].u.i32, err);
}
ROW_KERNEL(bitshiftright)
{
    return shift_left(r, -(int64_t)r->arg[1].u.i32, err);
}

/* Applies the bitwise operation `name`, which is "AND", "OR", "XOR" or "NOT". */
static int combine(struct kern_row *r, const char *name, struct err *err)
{
    struct bits a = bits_arg(r, 0), b = bits_arg(r, r->n_args - 1);
    if (a.n != b.n)
        return err_set(err, ERR_STRING_DATA_LENGTH_MISMATCH,
                       "cannot %s bit strings of different sizes", name);
    uint8_t *bytes = bits_begin(a.n, r->arena, err);
    if (!bytes)
        return err->code;
    for (size_t i = 0; i < (a.n + 7) / 8 && !compute_byte(i); i++) {
        uint8_t x = a.bytes[i], y = b.bytes[i];
        bytes[i] = (uint8_t)(*name == 'A'   ? x & y
                             : *name == 'O' ? x | y
                             : *name == 'X' ? x ^ y
                                            : ~x);
    }
    return give(r, bits_value(bytes, a.n));
}
ROW_KERNEL(bit_and)
{
    return combine(r, "AND", err);
}
ROW_KERNEL(bit_or)
{
    return combine(r, "OR", err);
}
ROW_KERNEL(bitxor)
{
    return combine(r, "XOR", err);
}
ROW_KERNEL(bitnot)
{
    return combine(r, "NOT", err);
}

ROW_KERNEL(bitlength)
{
    return give_i32(r, (int32_t)bits_arg(r, 0).n);
}
ROW_KERNEL(bitoctetlength)
{
    return give_i32(r, (int32_t)row_len(r, 0) - 1);
}
ROW_KERNEL(bit_bit_count)
{
    int64_t count = 0;
    for (size_t i = 1; i < row_len(r, 0) && !compute_byte(i); i++)
        count += __builtin_popcount(row_data(r, 0)[i]);
    return give_i64(r, count);
}

ROW_KERNEL(bitposition)
{
    struct bits in = bits_arg(r, 0), sought = bits_arg(r, 1);
    for (size_t at = 0, steps = 0; in.n && at + sought.n <= in.n; at++) {
        size_t i = 0;
        for (; i < sought.n && bits_at(in, at + i) == bits_at(sought, i); i++)
            if (compute_byte(steps++))
                return compute_check(1, err);
        if (i == sought.n || compute_byte(steps++))
            return give_i32(r, (int32_t)at + 1);
    }
    return give_i32(r, 0);
}

static int check_index(const struct kern_row *r, struct err *err)
{
    int32_t i = r->arg[1].u.i32, n = (int32_t)bits_arg(r, 0).n;
    return i >= 0 && i < n ? 0
                           : err_set(err, ERR_ARRAY_SUBSCRIPT_ERROR,
                                     "bit index %d out of valid range (0..%d)", i, n - 1);
}
ROW_KERNEL(bitgetbit)
{
    int rc = check_index(r, err);
    return rc ? rc : give_i32(r, bits_at(bits_arg(r, 0), (size_t)r->arg[1].u.i32));
}
ROW_KERNEL(bitsetbit)
{
    int32_t i = r->arg[1].u.i32, bit = r->arg[2].u.i32;
    int rc = check_index(r, err);
    if (rc)
        return rc;
    if (bit != 0 && bit != 1)
        return err_set(err, ERR_INVALID_PARAMETER_VALUE, "new bit must be 0 or 1");
    buf_put(r->text, row_data(r, 0), row_len(r, 0));
    uint8_t *byte = &r->text->data[1 + i / 8], mask = (uint8_t)(0x80 >> i % 8);
    *byte = bit ? *byte | mask : *byte & (uint8_t)~mask;
    return give_text(r);
}

/* Casts an integer to bit(n). The result is the n lowest bits, sign-extended if n exceeds the
 * integer's width. */
ROW_KERNEL(bitfromint)
{
    int64_t value = r->arg[0].kind == PHYS_INT32 ? r->arg[0].u.i32 : r->arg[0].u.i64;
    size_t n = r->arg[1].u.i32 > 0 ? (size_t)r->arg[1].u.i32 : 1;
    uint8_t *bytes = bits_begin(n, r->arena, err);
    if (!bytes)
        return err->code;
    for (size_t i = 0; i < n && !compute_byte(i); i++)
        bytes[i / 8] |= (uint8_t)((value >> (n - 1 - i < 63 ? n - 1 - i : 63) & 1) << (7 - i % 8));
    return give(r, bits_value(bytes, n));
}

ROW_KERNEL(bittoint)
{
    struct bits b = bits_arg(r, 0);
    bool narrow = r->out.kind == PHYS_INT32;
    uint64_t value = 0;
    if (b.n > (narrow ? 32 : 64))
        return err_set(err, ERR_NUMERIC_VALUE_OUT_OF_RANGE, "%s out of range",
                       narrow ? "integer" : "bigint");
    for (size_t i = 0; i < b.n; i++)
        value = value << 1 | bits_at(b, i);
    return narrow ? give_i32(r, (int32_t)value) : give_i64(r, (int64_t)value);
}
