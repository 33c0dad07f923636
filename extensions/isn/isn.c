/* isn.c: input and output of product numbers. */
#include "extensions/isn/isn.h"

#include <inttypes.h>
#include <stdio.h>

#include "base/runtime/compute.h"

/* The lengths of the forms, with their check digits. */
enum { ISSN_LENGTH = 8, ISBN_LENGTH = 10, UPC_LENGTH = 12, EAN_LENGTH = 13 };

enum isn_kind isn_kind_of_type(uint32_t type)
{
    switch (type) {
    case TYPE_ISBN:
    case TYPE_ISBN13:
        return ISN_ISBN;
    case TYPE_ISMN:
    case TYPE_ISMN13:
        return ISN_ISMN;
    case TYPE_ISSN:
    case TYPE_ISSN13:
        return ISN_ISSN;
    case TYPE_UPC:
        return ISN_UPC;
    default:
        return ISN_EAN13;
    }
}

enum isn_kind isn_kind_of_number(uint64_t number)
{
    uint64_t prefix = number / 1000000000; /* The first four digits. */
    if (prefix < 1000)
        return ISN_UPC;
    if (prefix == 9790)
        return ISN_ISMN;
    if (prefix / 10 == 977)
        return ISN_ISSN;
    return prefix / 10 == 978 || prefix / 10 == 979 ? ISN_ISBN : ISN_EAN13;
}

const char *isn_kind_name(enum isn_kind kind)
{
    static const char *const names[] = {"EAN13", "ISBN", "ISMN", "ISSN", "UPC"};
    return names[kind];
}

/* ---- check digits ---- */

/* `body` has the first twelve digits of an EAN-13 number. */
static char compute_ean_check(uint64_t body)
{
    uint64_t sum = 0;
    for (uint64_t weight = 3; body; body /= 10, weight = 4 - weight)
        sum += weight * (body % 10);
    return (char)('0' + (10 - sum % 10) % 10);
}

/* Returns the check digit that the short form of `kind` has. */
static char compute_short_check(enum isn_kind kind, uint64_t body)
{
    if (kind != ISN_ISBN && kind != ISN_ISSN)
        return compute_ean_check(body);
    uint64_t digits = body % 1000000000 / (kind == ISN_ISSN ? 100 : 1), sum = 0;
    for (uint64_t weight = 2; digits; digits /= 10, weight++)
        sum += weight * (digits % 10);
    return "0X987654321"[sum % 11];
}

/* ---- input ---- */

/* A number as it was written. */
struct written {
    enum isn_kind short_kind; /* It is ISN_EAN13 for 13 digits. */
    uint64_t digits;          /* Those before the check digit. */
    char check;               /* A digit, X, or a question mark, which stands for the right one. */
    bool is_marked;           /* The text ends with an exclamation mark. */
};

static int refuse_syntax(const struct type_module_input *in, struct err *err)
{
    return err_set(err, ERR_INVALID_TEXT_REPRESENTATION,
                   "invalid input syntax for %s number: \"%.*s\"",
                   isn_kind_name(isn_kind_of_type(in->type)), err_shown(in->len), in->text);
}

/* Derives the form from the number of characters. As in PostgreSQL, only an ISSN, an ISMN and a
 * number of 13 digits can have a separator after the check digit. */
static bool choose_form(uint32_t length, bool has_m, bool ends_with_check, struct written *w)
{
    if (has_m) {
        w->short_kind = ISN_ISMN;
        return length == ISBN_LENGTH;
    }
    w->short_kind = length == ISSN_LENGTH   ? ISN_ISSN
                    : length == ISBN_LENGTH ? ISN_ISBN
                    : length == UPC_LENGTH  ? ISN_UPC
                                            : ISN_EAN13;
    return length == ISSN_LENGTH || length == EAN_LENGTH ||
           (ends_with_check && w->short_kind != ISN_EAN13);
}

static int scan(const struct type_module_input *in, struct written *w, struct err *err)
{
    *w = (struct written){.is_marked = in->len && in->text[in->len - 1] == '!', .check = '0'};
    size_t end = in->len - w->is_marked;
    uint32_t length = 0;
    bool has_m = false, ends_with_check = false;
    for (size_t i = 0; i < end && !compute_byte(i); i++) {
        char c = in->text[i];
        if (c == '-' || c == ' ')
            continue;
        ends_with_check = i + 1 == end;
        length++;
        if (length == 1 && (c == 'M' || c == 'm')) {
            has_m = true;
            continue;
        }
        bool is_ten = (c == 'X' || c == 'x') && (length == ISSN_LENGTH || length == ISBN_LENGTH);
        if (!form_is_digit(c) && !(ends_with_check && (is_ten || c == '?')))
            return refuse_syntax(in, err);
        if (length > EAN_LENGTH)
            return err_set(err, ERR_NUMERIC_VALUE_OUT_OF_RANGE,
                           "value \"%.*s\" is out of range for %s type", err_shown(in->len),
                           in->text, isn_kind_name(isn_kind_of_type(in->type)));
        w->digits = w->digits * 10 + (uint64_t)(w->check - '0');
        w->check = (char)(is_ten ? 'X' : c);
    }
    return choose_form(length, has_m, ends_with_check, w) ? 0 : refuse_syntax(in, err);
}

/* Returns the first twelve digits of the EAN-13 number. */
static uint64_t expand(const struct written *w)
{
    switch (w->short_kind) {
    case ISN_ISBN:
        return UINT64_C(978000000000) + w->digits;
    case ISN_ISMN:
        return UINT64_C(979000000000) + w->digits;
    case ISN_ISSN:
        return UINT64_C(977000000000) + w->digits * 100;
    default:
        return w->digits;
    }
}

static int isn_in(const struct type_module_input *in, struct datum *out, struct err *err)
{
    struct written w;
    if (scan(in, &w, err))
        return err->code;
    uint64_t body = expand(&w), number = body * 10 + (uint64_t)(compute_ean_check(body) - '0');
    enum isn_kind wanted = isn_kind_of_type(in->type), found = w.short_kind;
    if (found == ISN_EAN13 && wanted != ISN_EAN13)
        found = isn_kind_of_number(number);
    if (found != wanted)
        return err_set(err, ERR_INVALID_TEXT_REPRESENTATION,
                       "cannot cast %s to %s for number: \"%.*s\"", isn_kind_name(found),
                       isn_kind_name(wanted), err_shown(in->len), in->text);
    char check = compute_short_check(w.short_kind, body);
    bool is_invalid = w.check != '?' && (w.is_marked || w.check != check);
    if (is_invalid && !w.is_marked && !type_env_is_on(in->env, ISN_WEAK_SETTING))
        return err_set(err, ERR_INVALID_TEXT_REPRESENTATION,
                       "invalid check digit for %s number: \"%.*s\", should be %c",
                       isn_kind_name(wanted), err_shown(in->len), in->text, check);
    *out = datum_i64((int64_t)(2 * number) + (is_invalid ? ISN_INVALID : 0));
    return 0;
}

/* ---- output ---- */

static const struct {
    uint64_t first;
    char parts[5];
} ranges[] = {
#define RANGE(first, parts) {first, parts},
#include "extensions/isn/isn_range.def"
#undef RANGE
};

static const char *find_parts(uint64_t body)
{
    size_t low = 0, high = sizeof ranges / sizeof *ranges;
    while (high - low > 1) {
        size_t middle = (low + high) / 2;
        if (ranges[middle].first <= body)
            low = middle;
        else
            high = middle;
    }
    return ranges[low].parts;
}

/* Appends the digits with a hyphen after each of the leading parts, and after the rest. */
static void put_parts(const char *digits, const char *parts, struct buf *out)
{
    for (; *parts; digits += *parts++ - '0')
        buf_printf(out, "%.*s-", *parts - '0', digits);
    buf_printf(out, "%s-", digits);
}

/* Returns the short form in which `type` shows the number, or ISN_EAN13 for the long form. */
static enum isn_kind choose_shown_form(uint32_t type, uint64_t number)
{
    if (type != TYPE_ISBN && type != TYPE_ISMN && type != TYPE_ISSN && type != TYPE_UPC)
        return ISN_EAN13;
    enum isn_kind kind = isn_kind_of_number(number);
    bool lacks_short_form = kind == ISN_ISBN && number / UINT64_C(10000000000) == 979;
    return lacks_short_form ? ISN_EAN13 : kind;
}

static int isn_out(const struct type_env *env, uint32_t type, const struct datum *value,
                   struct buf *out, struct err *err)
{
    uint64_t body = isn_number(value) / 10;
    char digits[24];
    (void)snprintf(digits, sizeof digits, "%012" PRIu64, body);
    enum isn_kind form = choose_shown_form(type, isn_number(value));
    switch (form) {
    case ISN_EAN13:
        put_parts(digits, find_parts(body), out);
        break;
    case ISN_ISBN: /* The prefix 978 is left out. */
        put_parts(digits + 3, find_parts(body) + 1, out);
        break;
    case ISN_ISMN: /* M stands for the prefix 979-0. */
        buf_put_text(out, "M-");
        put_parts(digits + 4, find_parts(body) + 2, out);
        break;
    case ISN_ISSN: /* The prefix 977 and the issue number are left out. */
        buf_printf(out, "%.4s-%.3s", digits + 3, digits + 7);
        break;
    case ISN_UPC:
        buf_put_text(out, digits + 1);
        break;
    }
    /* PostgreSQL shows no mark after the short form of an ISSN or a UPC. */
    bool shows_mark = (value->u.i64 & ISN_INVALID) && form != ISN_ISSN && form != ISN_UPC;
    buf_printf(out, "%c%s", compute_short_check(form, body), shows_mark ? "!" : "");
    return 0;
}

const struct type_module isn_module = {.in = isn_in, .out = isn_out};
