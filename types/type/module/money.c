/* Text and binary input and output for money. */
#include "types/type/module/money.h"

#include <inttypes.h>

#include "base/runtime/compute.h"
#include "types/type/scalar/locale_use.h"

#define FILLERS " \t\n\v\f\r$"

/* Parses an amount and returns it in cents, rounded at the third decimal. Digits that could
 * overflow are ignored, which still leaves the result out of range for the caller to reject. */
static int128 read_cents(const char **at, const char *end)
{
    const char *p = *at;
    int128 mills = 0;
    int decimals = -1;
    for (; p < end && (form_is_digit(*p) || *p == ',' || (*p == '.' && decimals < 0)); p++) {
        if (compute_byte((size_t)(p - *at)))
            break;
        if (*p == '.')
            decimals = 0;
        if (!form_is_digit(*p) || decimals == 3 || mills >> 80)
            continue;
        mills = mills * 10 + (*p - '0');
        decimals += decimals >= 0;
    }
    for (int i = decimals < 0 ? 0 : decimals; i < 3; i++)
        mills *= 10;
    *at = p;
    return (mills + 5) / 10;
}

static int money_in(const struct type_module_input *in, struct datum *out, struct err *err)
{
    int rc = locale_use_check(in->env, LOCALE_CURRENCY, err);
    if (rc)
        return rc;
    const char *end = in->text + in->len, *p = form_skip_signs(in->text, end, FILLERS);
    bool negative = p < end && (*p == '-' || *p == '(');
    p = form_skip_signs(p + (negative || (p < end && *p == '+')), end, FILLERS);
    int128 cents = read_cents(&p, end);
    if (form_skip_signs(p, end, FILLERS ")+-") != end)
        return form_bad_syntax(in, "money", err);
    if (negative || memchr(p, '-', (size_t)(end - p)))
        cents = -cents;
    if (cents != (int64_t)cents)
        return err_set(err, ERR_NUMERIC_VALUE_OUT_OF_RANGE,
                       "value \"%.*s\" is out of range for type money", err_shown(in->len),
                       in->text);
    *out = datum_i64((int64_t)cents);
    return 0;
}

static int money_out(const struct type_env *env, uint32_t type, const struct datum *value,
                     struct buf *out, struct err *err)
{
    int rc = locale_use_check(env, LOCALE_CURRENCY, err);
    if (rc)
        return rc;
    uint64_t cents = value->u.i64 < 0 ? -(uint64_t)value->u.i64 : (uint64_t)value->u.i64;
    uint64_t whole = cents / 100, unit = 1;
    while (whole / unit >= 1000)
        unit *= 1000;
    buf_printf(out, "%s$%" PRIu64, value->u.i64 < 0 ? "-" : "", whole / unit);
    while (unit /= 1000)
        buf_printf(out, ",%03" PRIu64, whole / unit % 1000);
    buf_printf(out, ".%02" PRIu64, cents % 100);
    return 0;
}

static int money_recv(const struct type_module_input *in, struct buf_reader *r, struct datum *out,
                      struct err *err)
{
    *out = datum_i64((int64_t)buf_take_be64(r));
    return 0;
}

static int money_send(const struct type_env *env, uint32_t type, const struct datum *value,
                      struct buf *out, struct err *err)
{
    buf_put_be64(out, (uint64_t)value->u.i64);
    return 0;
}

const struct type_module money_form = {
    .in = money_in, .out = money_out, .recv = money_recv, .send = money_send};
