/* Checksums and reversal of bytea values, and the binary and octal forms of integers. */
#include <zlib.h>

#include "base/crc32c.h"
#include "types/func/kern_row.h"
#include "types/type/type_module.h"

static int give_digits(struct kern_row *r, uint32_t bits_per_digit)
{
    enum { DIGITS_MAX = 64 };
    char digits[DIGITS_MAX];
    uint64_t value =
        r->arg[0].kind == PHYS_INT32 ? (uint32_t)r->arg[0].u.i32 : (uint64_t)r->arg[0].u.i64;
    size_t at = DIGITS_MAX;
    do {
        digits[--at] = (char)('0' + value % (1U << bits_per_digit));
        value >>= bits_per_digit;
    } while (value);
    buf_put(r->text, digits + at, DIGITS_MAX - at);
    return give_text(r);
}

ROW_KERNEL(to_bin)
{
    return give_digits(r, 1);
}

ROW_KERNEL(to_oct)
{
    return give_digits(r, 3);
}

static int give_checksum(struct kern_row *r, bool is_castagnoli, struct err *err)
{
    enum { STEP_BYTES = 64 * 1024 };
    uint32_t sum = 0, len = row_len(r, 0);
    for (uint32_t at = 0; at < len; at += STEP_BYTES) {
        uint32_t step = len - at < STEP_BYTES ? len - at : STEP_BYTES;
        const uint8_t *data = row_data(r, 0) + at;
        sum = is_castagnoli ? crc32c(sum, data, step) : (uint32_t)crc32(sum, data, step);
        if (compute_check(COMPUTE_BYTES(step), err))
            return err->code;
    }
    return give_i64(r, sum);
}

ROW_KERNEL(crc32_bytea)
{
    return give_checksum(r, false, err);
}

ROW_KERNEL(crc32c_bytea)
{
    return give_checksum(r, true, err);
}

ROW_KERNEL(bytea_reverse)
{
    uint32_t len = row_len(r, 0);
    const uint8_t *from = row_data(r, 0);
    if (type_check_room(r->arena, len, err))
        return err->code;
    uint8_t *to = arena_alloc(r->arena, len + 1);
    for (uint32_t i = 0; i < len; i++) {
        if (compute_byte(i))
            return compute_check(0, err);
        to[i] = from[len - 1 - i];
    }
    return give_bytes(r, to, len);
}

ROW_KERNEL(bytea_to_integer)
{
    uint32_t type = r->call->info->result;
    uint64_t value = 0;
    if (row_len(r, 0) > (uint32_t)type_info(type)->len)
        return err_set(err, ERR_NUMERIC_VALUE_OUT_OF_RANGE, "%s out of range",
                       type_name(type, r->arena));
    for (uint32_t i = 0; i < row_len(r, 0); i++)
        value = value << 8 | row_data(r, 0)[i];
    if (type != TYPE_INT2)
        return type == TYPE_INT4 ? give_i32(r, (int32_t)value) : give_i64(r, (int64_t)value);
    r->out.u.i16 = (int16_t)value;
    return 0;
}
