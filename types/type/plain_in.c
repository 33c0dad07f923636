/* Fast parsers for the canonical formats of common types. */
#include "types/type/plain_in.h"

#include "base/buf.h"
#include "types/type/datetime/datetime.h"
#include "types/type/numeric/numeric.h"

enum { DIGITS_MAX = 18, TEXT_BYTES_MAX = 4096, DATE_BYTES = 10, TIMESTAMP_BYTES = 19 };

/* Appends n decimal digits to *value, or returns false on a non-digit. The total must not exceed
 * DIGITS_MAX digits. */
static bool take_digits(const char *text, size_t n, int64_t *value)
{
    int64_t v = *value;
    for (size_t i = 0; i < n; i++) {
        if (text[i] < '0' || text[i] > '9')
            return false;
        v = v * 10 + (text[i] - '0');
    }
    *value = v;
    return true;
}

/* Parses [-]digits[.digits] and stores the value times 10^scale in *out. Returns false if the
 * format differs or rounding would be needed. */
static bool read_number(const char *text, size_t len, size_t whole_max, size_t scale, int64_t *out)
{
    size_t sign = len && text[0] == '-', point = sign;
    while (point < len && point <= DIGITS_MAX && text[point] != '.')
        point++;
    size_t decimals = point < len ? len - point - 1 : 0;
    int64_t v = 0;
    if (point == sign || point - sign > whole_max || decimals > scale ||
        (point < len && (!decimals || text[point] != '.')) ||
        !take_digits(text + sign, point - sign, &v) ||
        !take_digits(text + len - decimals, decimals, &v))
        return false;
    for (; decimals < scale; decimals++)
        v *= 10;
    *out = sign ? -v : v;
    return true;
}

static bool read_decimal(const char *text, size_t len, int32_t typmod, int64_t *out)
{
    int32_t precision = numeric_typmod_precision(typmod), scale = numeric_typmod_scale(typmod);
    return scale >= 0 && scale < precision && precision <= DIGITS_MAX &&
           read_number(text, len, (size_t)(precision - scale), (size_t)scale, out);
}

/* Parses YYYY-MM-DD, which has the same meaning under every DateStyle. */
static bool read_date(const char *text, int64_t *days)
{
    int64_t year = 0, month = 0, day = 0;
    if (text[4] != '-' || text[7] != '-' || !take_digits(text, 4, &year) ||
        !take_digits(text + 5, 2, &month) || !take_digits(text + 8, 2, &day) || !year || !month ||
        month > 12 || !day || day > date_days_in_month((int32_t)year, (int32_t)month))
        return false;
    *days = date_from_ymd((int32_t)year, (int32_t)month, (int32_t)day);
    return true;
}

/* Parses a timestamp in the format YYYY-MM-DD HH:MM:SS. */
static bool read_timestamp(const char *text, int64_t *us)
{
    int64_t days = 0, hour = 0, minute = 0, second = 0;
    if (!read_date(text, &days) || text[10] != ' ' || text[13] != ':' || text[16] != ':' ||
        !take_digits(text + 11, 2, &hour) || !take_digits(text + 14, 2, &minute) ||
        !take_digits(text + 17, 2, &second) || hour > 23 || minute > 59 || second > 59)
        return false;
    *us = (days * 24 + hour) * US_PER_HOUR + minute * US_PER_MIN + second * US_PER_SEC;
    return true;
}

/* Returns true if every byte is between 1 and 127. */
static bool is_ascii(const char *text, size_t len)
{
    const uint64_t ones = UINT64_MAX / 0xff;
    uint64_t seen = 0;
    size_t i = 0;
    for (; i + 8 <= len; i += 8)
        seen |= load_le64(text + i) | (load_le64(text + i) - ones);
    for (; i < len; i++)
        seen |= (uint8_t)text[i] | (uint8_t)(text[i] - 1);
    return !(seen & ones << 7);
}

static bool read_text(const char *text, size_t len, int32_t typmod, bool pads,
                      struct bytes_view *out, struct arena *arena)
{
    size_t most = typmod < 4 ? TEXT_BYTES_MAX : (size_t)typmod - 4;
    size_t total = pads && typmod >= 4 ? most : len;
    if (len > most || total > TEXT_BYTES_MAX || !is_ascii(text, len))
        return false;
    *out = (struct bytes_view){.len = (uint32_t)total};
    uint8_t *to = total <= VIEW_INLINE ? out->inl : arena_alloc(arena, total);
    memcpy(to, text, len);
    if (total > len)
        memset(to + len, ' ', total - len);
    if (total > VIEW_INLINE) {
        memcpy(out->prefix, to, sizeof out->prefix);
        out->ptr = to;
    }
    return true;
}

bool plain_in(uint32_t oid, int32_t typmod, const char *text, size_t len, struct vec *v,
              uint32_t row, struct arena *arena)
{
    int64_t x = 0;
    bool is_plain = false;
    switch (oid) {
    case TYPE_TEXT:
    case TYPE_VARCHAR:
    case TYPE_BPCHAR:
        return read_text(text, len, oid == TYPE_TEXT ? -1 : typmod, oid == TYPE_BPCHAR,
                         (struct bytes_view *)v->data + row, arena);
    case TYPE_INT2:
    case TYPE_INT4:
    case TYPE_INT8:
        is_plain = read_number(text, len, DIGITS_MAX, 0, &x) &&
                   (oid == TYPE_INT8 || x == (oid == TYPE_INT4 ? (int32_t)x : (int16_t)x));
        break;
    case TYPE_NUMERIC:
        is_plain = v->kind == PHYS_INT64 && read_decimal(text, len, typmod, &x);
        break;
    case TYPE_DATE:
        is_plain = len == DATE_BYTES && read_date(text, &x);
        break;
    case TYPE_TIMESTAMP:
        is_plain = len == TIMESTAMP_BYTES && read_timestamp(text, &x);
        break;
    default:
        break;
    }
    if (is_plain && v->kind == PHYS_INT64)
        ((int64_t *)v->data)[row] = x;
    else if (is_plain && v->kind == PHYS_INT32)
        ((int32_t *)v->data)[row] = (int32_t)x;
    else if (is_plain)
        ((int16_t *)v->data)[row] = (int16_t)x;
    return is_plain;
}
