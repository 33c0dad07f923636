/* parquet_value.c: formats and parses single values.
 *
 * Infinite dates and timestamps are the largest integer and its negative, as in DuckDB.
 */
#include "client/parquet/parquet_value.h"

#include <gmp.h>
#include <inttypes.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

enum { DAY_SECONDS = 86400, JULIAN_1970 = 2440588, DECIMAL_BYTES_MAX = 512, GIGA = 1000000000 };

void parquet_sql_type(const struct parquet_column *c, char *out, size_t size)
{
    static const char *const physical[] = {"boolean", "integer",          "bigint", "timestamp",
                                           "real",    "double precision", "bytea",  "bytea"};
    static const char *const logical[LOGICAL_UNKNOWN + 1] = {
        [LOGICAL_STRING] = "text",         [LOGICAL_ENUM] = "text",
        [LOGICAL_DATE] = "date",           [LOGICAL_TIME] = "time",
        [LOGICAL_TIMESTAMP] = "timestamp", [LOGICAL_INTERVAL] = "interval",
        [LOGICAL_JSON] = "jsonb",          [LOGICAL_UUID] = "uuid",
        [LOGICAL_FLOAT16] = "real"};
    if (c->logical == LOGICAL_DECIMAL)
        snprintf(out, size, "numeric(%d,%d)", c->precision, c->scale);
    else if (c->is_unsigned)
        snprintf(out, size, "%s", c->width == 4 ? "bigint" : "numeric(20)");
    else
        snprintf(out, size, "%s%s",
                 logical[c->logical] ? logical[c->logical] : physical[c->physical],
                 c->is_utc ? "tz" : "");
}

void parquet_put_hex(struct buf *out, const uint8_t *data, size_t len)
{
    for (size_t i = 0; i < 2 * len; i++)
        buf_put_u8(out, "0123456789abcdef"[i % 2 ? data[i / 2] & 15 : data[i / 2] >> 4]);
}

void parquet_put_float(struct buf *out, double value, bool is_single)
{
    char text[40] = "NaN";
    for (int digits = is_single ? 6 : 15; digits <= 17 && !isnan(value); digits++) {
        snprintf(text, sizeof text, "%.*g", digits, value);
        if ((is_single ? strtof(text, NULL) : strtod(text, NULL)) == value)
            break;
    }
    buf_put_text(out, text);
}

static bool put_moment(const struct parquet_column *c, int64_t seconds, int64_t nanos,
                       struct buf *out)
{
    time_t whole = seconds - (nanos < 0);
    struct tm t;
    if (!gmtime_r(&whole, &t))
        return false;
    int year = t.tm_year + 1900;
    if (c->logical != LOGICAL_TIME)
        buf_printf(out, "%04d-%02d-%02d%s", year > 0 ? year : 1 - year, t.tm_mon + 1, t.tm_mday,
                   c->logical == LOGICAL_DATE ? "" : " ");
    if (c->logical != LOGICAL_DATE)
        buf_printf(out, "%02" PRId64 ":%02d:%02d.%09" PRId64 "%s",
                   c->logical == LOGICAL_TIME ? seconds / 3600 : t.tm_hour, t.tm_min, t.tm_sec,
                   (nanos + GIGA) % GIGA, c->is_utc ? "+00" : "");
    buf_put_text(out, year > 0 ? "" : " BC");
    return true;
}

/* Inserts the decimal point into the integer that begins at `start`. */
static void apply_scale(struct buf *out, size_t start, size_t scale)
{
    if (!scale)
        return;
    start += out->data[start] == '-';
    size_t digits = out->len - start, zeros = digits > scale ? 0 : scale + 1 - digits;
    buf_extend(out, zeros + 1);
    memmove(out->data + start + zeros, out->data + start, digits);
    memset(out->data + start, '0', zeros);
    uint8_t *point = out->data + out->len - scale - 1;
    memmove(point + 1, point, scale);
    *point = '.';
}

static bool put_wide_decimal(const uint8_t *data, size_t len, int scale, struct buf *out)
{
    char text[3 * DECIMAL_BYTES_MAX];
    size_t start = out->len;
    mpz_t value;
    if (!len || len > DECIMAL_BYTES_MAX)
        return false;
    mpz_init(value);
    mpz_import(value, len, 1, 1, 0, 0, data);
    if (data[0] & 0x80)
        mpz_cdiv_r_2exp(value, value, 8 * len);
    buf_put_text(out, mpz_get_str(text, 10, value));
    mpz_clear(value);
    apply_scale(out, start, scale);
    return true;
}

static bool put_integer(const struct parquet_column *c, const uint8_t *data, struct buf *out)
{
    uint64_t bits = c->width == 4 ? load_le32(data) : load_le64(data);
    int64_t value = c->width == 4 ? (int32_t)bits : (int64_t)bits;
    int64_t largest = c->width == 4 ? INT32_MAX : INT64_MAX;
    int64_t ticks = c->unit == UNIT_MILLIS ? 1000 : c->unit == UNIT_MICROS ? 1000000 : GIGA;
    size_t start = out->len;
    if (c->is_unsigned) {
        buf_printf(out, "%" PRIu64, bits);
    } else if (c->logical < LOGICAL_DATE || c->logical > LOGICAL_TIMESTAMP) {
        buf_printf(out, "%" PRId64, value);
        apply_scale(out, start, c->scale);
    } else if (value == largest || value == -largest) {
        buf_put_text(out, value > 0 ? "infinity" : "-infinity");
    } else if (c->logical == LOGICAL_DATE) {
        return put_moment(c, value * DAY_SECONDS, 0, out);
    } else {
        return put_moment(c, value / ticks, value % ticks * (GIGA / ticks), out);
    }
    return true;
}

static double widen_half(unsigned bits)
{
    int exponent = bits >> 10 & 31, fraction = bits & 1023;
    double value = exponent ? ldexp(1024 + fraction, exponent - 25) : ldexp(fraction, -24);
    if (exponent == 31)
        value = fraction ? NAN : INFINITY;
    return bits >> 15 ? -value : value;
}

union float_bits {
    uint32_t narrow_bits;
    uint64_t wide_bits;
    float narrow;
    double wide;
};

bool parquet_value_format(const struct parquet_column *c, const uint8_t *data, size_t len,
                          struct buf *out)
{
    if (c->physical == PHYSICAL_INT32 || c->physical == PHYSICAL_INT64)
        return put_integer(c, data, out);
    if (c->physical == PHYSICAL_INT96) {
        int64_t nanos = load_le64(data), days = (int64_t)(int32_t)load_le32(data + 8) - JULIAN_1970;
        /* Spark counts Julian microseconds in 64 bits, which wrap around for its latest years. */
        if (days < INT64_MIN / 1000000 / DAY_SECONDS) {
            int64_t micros = (uint64_t)days * DAY_SECONDS * 1000000 + nanos / 1000;
            return put_moment(c, micros / 1000000, micros % 1000000 * 1000, out);
        }
        return put_moment(c, days * DAY_SECONDS + nanos / GIGA, nanos % GIGA, out);
    }
    if (c->physical == PHYSICAL_BOOLEAN) {
        buf_put_text(out, *data ? "true" : "false");
    } else if (c->physical == PHYSICAL_FLOAT) {
        parquet_put_float(out, (union float_bits){.narrow_bits = load_le32(data)}.narrow, true);
    } else if (c->physical == PHYSICAL_DOUBLE) {
        parquet_put_float(out, (union float_bits){.wide_bits = load_le64(data)}.wide, false);
    } else if (c->logical == LOGICAL_FLOAT16) {
        parquet_put_float(out, widen_half(load_le16(data)), true);
    } else if (c->logical == LOGICAL_DECIMAL) {
        return put_wide_decimal(data, len, c->scale, out);
    } else if (c->logical == LOGICAL_INTERVAL) {
        buf_printf(out, "%u months %u days %u milliseconds", load_le32(data), load_le32(data + 4),
                   load_le32(data + 8));
    } else if (c->logical == LOGICAL_STRING || c->logical == LOGICAL_ENUM ||
               c->logical == LOGICAL_JSON) {
        buf_put(out, data, len);
    } else if (c->logical == LOGICAL_UUID) {
        for (size_t i = 0; i < len; i++) {
            buf_put(out, "-", i == 4 || i == 6 || i == 8 || i == 10);
            parquet_put_hex(out, data + i, 1);
        }
    } else {
        buf_put_text(out, "\\x");
        parquet_put_hex(out, data, len);
    }
    return true;
}

/* Reads HH[:MM[:SS[.FFFFFF]]] as microseconds. */
static int64_t take_clock(char **at)
{
    int64_t minutes = strtol(*at, at, 10) * 60;
    minutes += **at == ':' ? strtol(*at + 1, at, 10) : 0;
    return minutes * 60000000 + (**at == ':' ? llround(strtod(*at + 1, at) * 1e6) : 0);
}

static __int128 parse_moment(const struct parquet_column *c, const char *text)
{
    char *at = (char *)text;
    if (c->logical == LOGICAL_TIME)
        return take_clock(&at);
    if (strchr(text, 'i'))
        return (__int128)(*text == '-' ? -1 : 1) * (c->width == 4 ? INT32_MAX : INT64_MAX);
    int year = strtol(at, &at, 10);
    struct tm t = {.tm_year = (strchr(at, 'B') ? 1 - year : year) - 1900};
    t.tm_mon = -strtol(at, &at, 10) - 1;
    t.tm_mday = -strtol(at, &at, 10);
    if (c->logical == LOGICAL_DATE)
        return timegm(&t) / DAY_SECONDS;
    __int128 micros = (__int128)timegm(&t) * 1000000 + take_clock(&at);
    char sign = *at++;
    return sign == '+' ? micros - take_clock(&at) : sign == '-' ? micros + take_clock(&at) : micros;
}

static void put_unhexed(const char *text, struct buf *out)
{
    for (; text[0] && text[1]; text += 2 + (text[2] == '-'))
        buf_put_u8(out, strtol((char[]){text[0], text[1], 0}, NULL, 16));
}

static bool parse_integer(const struct parquet_column *c, const char *text, struct buf *out)
{
    __int128 value = 0;
    if (c->logical >= LOGICAL_DATE) {
        value = parse_moment(c, text);
    } else {
        for (const char *at = text; *at; at++)
            if (*at >= '0' && *at <= '9')
                value = value * 10 + (*text == '-' ? '0' - *at : *at - '0');
    }
    if (c->width == 16) {
        buf_put_be64(out, (uint64_t)(value >> 64));
        buf_put_be64(out, (uint64_t)value);
    } else if (c->width == 8) {
        buf_put_le64(out, (uint64_t)value);
    } else {
        buf_put_le32(out, (uint32_t)value);
    }
    return strcmp(text, "NaN") != 0 && (c->width == 16 || value == (int64_t)value);
}

bool parquet_value_parse(const struct parquet_column *c, const char *text, struct buf *out)
{
    if (c->physical == PHYSICAL_BOOLEAN) {
        buf_put_u8(out, *text == 't');
    } else if (c->physical == PHYSICAL_FLOAT) {
        buf_put_le32(out, (union float_bits){.narrow = strtof(text, NULL)}.narrow_bits);
    } else if (c->physical == PHYSICAL_DOUBLE) {
        buf_put_le64(out, (union float_bits){.wide = strtod(text, NULL)}.wide_bits);
    } else if (c->logical == LOGICAL_UUID) {
        put_unhexed(text, out);
    } else if (c->width) {
        return parse_integer(c, text, out);
    } else if (c->logical) {
        buf_put_le32(out, strlen(text));
        buf_put_text(out, text);
    } else {
        buf_put_le32(out, strlen(text) / 2 - 1);
        put_unhexed(text + 2, out);
    }
    return true;
}
