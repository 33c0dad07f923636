/* to_char of numbers and to_number, by template patterns. */
#include <math.h>
#include <stdio.h>
#include <stdlib.h>

#include "types/func/kern.h"
#include "types/type/numeric/numeric.h"
#include "types/type/scalar/locale_use.h"
#include "types/type/scalar/text.h"
#include "types/type/type_module.h"

enum mark {
    M_TEXT,
    M_9,
    M_0,
    M_POINT,
    M_COMMA,
    M_SIGN,
    M_MINUS,
    M_PLUS,
    M_EITHER,
    M_CURRENCY,
    M_TH,
    M_TH_LOWER,
    M_ROMAN
};

struct picture_node {
    enum mark mark;
    const uint8_t *text;
    uint32_t len;
};

enum { NODES_MAX = 512, DIGITS_MAX = 1200 };

struct format {
    struct picture_node nodes[NODES_MAX];
    uint32_t n;
    bool is_too_long;
    uint8_t locale_uses;
    int32_t pre, post;  /* digits before and behind the point */
    int32_t places;     /* behind the point, of the value at hand: a float has no more */
    bool minus_zero;    /* of a float that rounds to zero the sign stays */
    bool is_binary;     /* EEEE rounds as printf does */
    int32_t multi;      /* V */
    int32_t zero_start; /* first 0 before the point, 1-based; 0 = none */
    int32_t zero_end;   /* last 0 anywhere, 1-based */
    bool point, fill, blank, bracket, scientific, roman, roman_lower;
    bool sign_first, sign_last; /* S in front, behind */
    int32_t sign_after;         /* digits before S; -1: the point, too */
    bool sign_loose;            /* MI or SG, which write the sign themselves */
    bool sign_plus;             /* PL, which writes only its plus */
};

static bool matches(const uint8_t *p, const uint8_t *end, const char *word)
{
    size_t n = strlen(word);
    return (size_t)(end - p) >= n && strncasecmp((const char *)p, word, n) == 0;
}

static int bad_format(const char *message, struct err *err)
{
    return err_set(err, ERR_SYNTAX_ERROR, "%s", message);
}

static void add_node(struct format *f, enum mark mark, const uint8_t *text, uint32_t len)
{
    struct picture_node *last = f->n ? &f->nodes[f->n - 1] : NULL;
    if (last && mark == M_TEXT && last->mark == M_TEXT && last->text + last->len == text)
        last->len += len;
    else if (f->n < NODES_MAX)
        f->nodes[f->n++] = (struct picture_node){mark, text, len};
    else
        f->is_too_long = true;
}

static int add_digit(struct format *f, bool zero, struct err *err)
{
    if (f->bracket)
        return bad_format("\"9\" must be ahead of \"PR\"", err);
    if (zero && !f->zero_start && !f->point)
        f->zero_start = f->pre + 1;
    if (f->point)
        f->post++;
    else if (f->multi >= 0 && !zero)
        f->multi++;
    else
        f->pre++;
    if (zero)
        f->zero_end = f->pre + f->post;
    add_node(f, zero ? M_0 : M_9, NULL, 0);
    return 0;
}

static int add_point(struct format *f, struct err *err)
{
    if (f->point)
        return bad_format("multiple decimal points", err);
    if (f->multi >= 0)
        return bad_format("cannot use \"V\" and decimal point together", err);
    f->point = true;
    add_node(f, M_POINT, NULL, 0);
    return 0;
}

/* Words of two letters and more; *used is their length, 0 = none here. */
static int take_word(struct format *f, const uint8_t *p, const uint8_t *end, uint32_t *used,
                     struct err *err)
{
    *used = 2;
    if (f->scientific && (strchr("09.,DdGgSsVvLlBbCc", *p) || matches(p, end, "FM") ||
                          matches(p, end, "MI") || matches(p, end, "PL") || matches(p, end, "SG") ||
                          matches(p, end, "PR") || matches(p, end, "TH") || matches(p, end, "RN")))
        return bad_format("\"EEEE\" must be the last pattern used", err);
    if (matches(p, end, "FM")) {
        f->fill = true;
    } else if (matches(p, end, "MI") || matches(p, end, "PL") || matches(p, end, "SG")) {
        if (f->sign_first || f->sign_last)
            return bad_format(matches(p, end, "MI")   ? "cannot use \"S\" and \"MI\" together"
                              : matches(p, end, "PL") ? "cannot use \"S\" and \"PL\" together"
                                                      : "cannot use \"S\" and \"SG\" together",
                              err);
        if (matches(p, end, "PL"))
            f->sign_plus = true;
        else
            f->sign_loose = true;
        add_node(f,
                 matches(p, end, "MI")   ? M_MINUS
                 : matches(p, end, "PL") ? M_PLUS
                                         : M_EITHER,
                 NULL, 0);
    } else if (matches(p, end, "PR")) {
        if (f->sign_first || f->sign_last || f->sign_loose || f->sign_plus)
            return bad_format("cannot use \"PR\" and \"S\"/\"PL\"/\"MI\"/\"SG\" together", err);
        f->bracket = true;
    } else if (matches(p, end, "TH")) {
        add_node(f, *p == 'T' ? M_TH : M_TH_LOWER, NULL, 0);
    } else if (matches(p, end, "RN")) {
        f->roman = true;
        f->roman_lower = *p == 'r';
        add_node(f, M_ROMAN, NULL, 0);
    } else if (matches(p, end, "SP")) {
        return 0; /* has no effect in PostgreSQL either */
    } else if (matches(p, end, "EEEE")) {
        *used = 4;
        if (f->blank || f->fill || f->sign_first || f->sign_last || f->bracket || f->sign_loose ||
            f->sign_plus || f->roman || f->multi >= 0) {
            bad_format("\"EEEE\" is incompatible with other formats", err);
            return err_detail(
                err, "\"EEEE\" may only be used together with digit and decimal point patterns.");
        }
        f->scientific = true;
    } else {
        *used = 0;
    }
    return 0;
}

static int take_letter(struct format *f, const uint8_t *p, struct err *err)
{
    switch (*p) {
    case '9':
        return add_digit(f, false, err);
    case '0':
        return add_digit(f, true, err);
    case '.':
    case 'D':
    case 'd':
        f->locale_uses |= *p == '.' ? 0 : LOCALE_SEPARATORS;
        return add_point(f, err);
    case ',':
    case 'G':
    case 'g':
        f->locale_uses |= *p == ',' ? 0 : LOCALE_SEPARATORS;
        add_node(f, M_COMMA, NULL, 0);
        return 0;
    case 'S':
    case 's':
        if (f->sign_first || f->sign_last)
            return bad_format("cannot use \"S\" twice", err);
        if (f->sign_loose || f->sign_plus || f->bracket)
            return bad_format("cannot use \"S\" and \"PL\"/\"MI\"/\"SG\"/\"PR\" together", err);
        if (f->pre + f->post == 0)
            f->sign_first = true;
        else
            f->sign_last = true;
        f->sign_after = f->point ? -1 : f->pre;
        add_node(f, M_SIGN, NULL, 0);
        return 0;
    case 'V':
    case 'v':
        if (f->point)
            return bad_format("cannot use \"V\" and decimal point together", err);
        f->multi = f->multi > 0 ? f->multi : 0;
        return 0;
    case 'L':
    case 'l':
        f->locale_uses |= LOCALE_CURRENCY;
        add_node(f, M_CURRENCY, NULL, 0);
        return 0;
    case 'B':
    case 'b':
        f->blank = true;
        return 0;
    case 'C':
    case 'c':
        return 0; /* no effect, as in PostgreSQL */
    default:
        add_node(f, M_TEXT, p, 1);
        return 0;
    }
}

static int parse_format(const struct type_env *env, const struct bytes_view *v, struct format *f,
                        struct err *err)
{
    const uint8_t *p = view_data(v), *end = p + v->len;
    *f = (struct format){.multi = -1};
    while (p < end) {
        if (*p == '"') { /* a backslash quotes what follows */
            for (p++; p < end && *p != '"' && !compute_over(1); p += text_char_len(p, end)) {
                p += *p == '\\' && p + 1 < end;
                add_node(f, M_TEXT, p, text_char_len(p, end));
            }
            p += p < end;
            continue;
        }
        if (*p == '\\' && p + 1 < end && p[1] == '"')
            p++;
        uint32_t used;
        int rc = compute_check(2, err);
        if (rc == 0)
            rc = take_word(f, p, end, &used, err);
        if (rc == 0 && used == 0) {
            used = text_char_len(p, end);
            if (used > 1)
                add_node(f, M_TEXT, p, used);
            else
                rc = take_letter(f, p, err);
        }
        if (rc)
            return rc;
        p += used;
    }
    if (f->is_too_long)
        return err_set(err, ERR_PROGRAM_LIMIT_EXCEEDED,
                       "number format has more than %d patterns and literal texts", NODES_MAX);
    return locale_use_check(env, f->locale_uses, err);
}

/* ---- writing ---- */

/* The number as digits with a point, and the walk through the template beside it. */
struct writer {
    const struct format *f;
    const char *digits; /* "123.45", or # where it does not fit */
    int32_t len;
    int32_t at;       /* next digit */
    int32_t seen;     /* places of the template passed */
    int32_t last;     /* place behind which a closing sign stands */
    int32_t spaces;   /* places before the first digit */
    int32_t relevant; /* last character that FM keeps, -1 = all */
    bool neg, sign_done, inside;
    bool bracket, sign_last;
    struct buf *out;
};

static void put_sign(struct writer *w)
{
    const struct format *f = w->f;
    bool anchored = f->sign_first || f->sign_last;
    if (anchored && w->sign_last)
        return;
    w->sign_done = true;
    if (anchored)
        buf_put_u8(w->out, w->neg ? '-' : '+');
    else if (w->neg)
        buf_put_u8(w->out, w->bracket ? '<' : '-');
    else if (!f->fill || w->bracket)
        buf_put_u8(w->out, ' ');
}

/* ".5": is the zero before the point next, and the template does not ask for it? */
static bool is_lone_zero(const struct writer *w)
{
    return !w->f->zero_start && w->at == 0 && w->digits[0] == '0' && w->f->post > 0;
}

static bool ends_at_point(const struct writer *w)
{
    return w->relevant >= 0 && w->digits[w->relevant] == '.';
}

static void put_next(struct writer *w, bool zero)
{
    char c = w->digits[w->at];
    if (c == '.') {
        buf_put_u8(w->out, '.');
    } else if (w->relevant >= 0 && w->at > w->relevant && !zero) {
        /* FM drops it */
    } else if (is_lone_zero(w)) {
        if (!w->f->fill || ends_at_point(w))
            buf_put_u8(w->out, w->f->fill ? '0' : ' ');
    } else {
        buf_put_u8(w->out, (uint8_t)c); /* a zero byte where the digits are over: write_number */
        w->inside = true;
    }
    w->at += c != 0;
}

/* 9, 0 or the point. */
static void put_place(struct writer *w, bool zero)
{
    const struct format *f = w->f;
    bool leading = w->seen < w->spaces, zero_here = f->zero_start && f->zero_start - 1 <= w->seen;
    w->inside = false;
    if (!w->sign_done && (!leading || f->zero_start - 1 == w->seen) &&
        (!is_lone_zero(w) || ends_at_point(w)))
        put_sign(w);
    if (!leading) {
        put_next(w, zero);
    } else if (zero_here) {
        buf_put_u8(w->out, '0');
        w->inside = true;
    } else if (!f->fill) {
        buf_put_u8(w->out, ' ');
    }
    int32_t last = w->relevant >= 0 && w->relevant == w->at ? w->seen : w->last;
    w->seen++;
    if (w->seen != last)
        return;
    if (w->sign_done && w->bracket)
        buf_put_u8(w->out, w->neg ? '>' : ' ');
    else if (w->sign_last)
        buf_put_u8(w->out, w->neg ? '-' : '+');
}

static void put_ordinal(struct writer *w, bool lower)
{
    if (w->neg || w->f->point || w->len == 0 || w->digits[0] == '#')
        return;
    char last = w->digits[w->len - 1];
    bool teen = w->len > 1 && w->digits[w->len - 2] == '1';
    const char *s = teen          ? "TH"
                    : last == '1' ? "ST"
                    : last == '2' ? "ND"
                    : last == '3' ? "RD"
                                  : "TH";
    for (; *s; s++)
        buf_put_u8(w->out, (uint8_t)(lower ? *s + 32 : *s));
}

static void put_node(struct writer *w, const struct picture_node *n)
{
    const struct format *f = w->f;
    switch (n->mark) {
    case M_TEXT:
        buf_put(w->out, n->text, n->len);
        break;
    case M_9:
    case M_0:
    case M_POINT:
        put_place(w, n->mark == M_0);
        break;
    case M_COMMA:
        if (w->inside)
            buf_put_u8(w->out, ',');
        else if (!f->fill)
            buf_put_u8(w->out, ' ');
        break;
    case M_SIGN:
    case M_ROMAN:
        break;
    case M_MINUS:
        if (w->neg)
            buf_put_u8(w->out, '-');
        else if (!f->fill)
            buf_put_u8(w->out, ' ');
        break;
    case M_PLUS:
        if (!w->neg)
            buf_put_u8(w->out, '+');
        else if (!f->fill)
            buf_put_u8(w->out, ' ');
        break;
    case M_EITHER:
        buf_put_u8(w->out, w->neg ? '-' : '+');
        break;
    case M_CURRENCY:
        buf_put_u8(w->out, ' ');
        break;
    case M_TH:
        put_ordinal(w, false);
        break;
    case M_TH_LOWER:
        put_ordinal(w, true);
        break;
    }
}

/* FM drops zeros behind the point that the template does not insist on. */
static int32_t last_relevant(const struct writer *w)
{
    const struct format *f = w->f;
    const char *point = strchr(w->digits, '.');
    if (!f->fill || !f->point || !point)
        return -1;
    int32_t last = (int32_t)(point - w->digits), insisted = f->zero_end - w->spaces;
    for (int32_t i = last + 1; i < w->len; i++)
        if (w->digits[i] != '0')
            last = i;
    insisted = insisted < w->len - 1 ? insisted : w->len - 1;
    return insisted > 0 && insisted > last ? insisted : last;
}

static void write_number(const struct format *f, bool neg, const char *digits, struct buf *out)
{
    struct writer w = {
        .f = f, .digits = digits, .len = (int32_t)strlen(digits), .neg = neg, .out = out};
    int32_t before = (int32_t)strcspn(digits, "."), pre = f->pre + (f->multi > 0 ? f->multi : 0);
    char full[DIGITS_MAX + 8];
    if (before > pre && pre + f->post < DIGITS_MAX) {
        memset(full, '#', (size_t)(pre + f->post + 1));
        full[pre] = '.';
        full[pre + f->post + 1] = 0;
        w.digits = full;
        w.len = (int32_t)strlen(full);
        before = pre;
    }
    w.spaces = pre - before;
    w.relevant = last_relevant(&w);
    w.bracket = f->bracket && (neg || !f->fill);
    w.sign_last = (f->sign_first || f->sign_last) && (f->sign_after < 0 || f->sign_after == pre);
    if (f->sign_loose || f->sign_plus)
        w.sign_done = f->sign_loose;
    else
        w.sign_done = !neg && f->fill && !f->sign_first && !f->sign_last;
    w.last = f->post + pre - 1 + (!w.sign_done && !w.spaces) + (w.spaces > 0) + f->point;
    size_t start = out->len;
    for (uint32_t i = 0; i < f->n; i++)
        put_node(&w, &f->nodes[i]);
    /* As in PostgreSQL, all ends at a point that no digits follow. */
    out->len = start + strnlen((const char *)out->data + start, out->len - start);
}

static void write_roman(const struct format *f, int64_t v, struct buf *out)
{
    static const struct {
        int value;
        const char *text;
    } parts[] = {{1000, "M"}, {900, "CM"}, {500, "D"}, {400, "CD"}, {100, "C"},
                 {90, "XC"},  {50, "L"},   {40, "XL"}, {10, "X"},   {9, "IX"},
                 {5, "V"},    {4, "IV"},   {1, "I"}};
    char text[32] = "";
    if (v < 1 || v > 3999) {
        memset(text, '#', 15);
        text[15] = 0;
    }
    for (size_t i = 0; v >= 1 && v <= 3999 && i < sizeof parts / sizeof *parts;) {
        if (v >= parts[i].value) {
            strcat(text, parts[i].text);
            v -= parts[i].value;
        } else {
            i++;
        }
    }
    int pad = f->fill ? 0 : 15 - (int)strlen(text);
    for (int i = 0; i < pad; i++)
        buf_put_u8(out, ' ');
    for (const char *p = text; *p; p++)
        buf_put_u8(out, (uint8_t)(f->roman_lower && *p >= 'A' ? *p + 32 : *p));
}

/* By the number's own digits. The exponent is chosen before rounding, as in PostgreSQL: 9.99 by
 * 9.9EEEE is 10.0e+00. */
static int write_scientific(const struct format *f, const struct numeric *value,
                            struct arena *arena, struct buf *out, struct err *err)
{
    struct numeric v = *value;
    struct buf text = compute_buf(), digits = compute_buf();
    struct datum d;
    v.neg = false;
    numeric_out_n(&v, &text);
    const char *all = buf_text(&text), *first = all + strspn(all, "0.");
    int32_t point = (int32_t)strcspn(all, "."), at = (int32_t)(first - all);
    int32_t exponent = !*first ? 0 : at < point ? point - at - 1 : point - at;
    for (const char *c = first; *c && c - first < f->post + 3; c++) {
        if (c == first + 1)
            buf_put_u8(&digits, '.');
        if (*c != '.')
            buf_put_u8(&digits, (uint8_t)*c);
    }
    if (!digits.len)
        buf_put_u8(&digits, '0');
    int rc = numeric_in((const char *)digits.data, digits.len, -1, arena, &d, err);
    if (!rc) {
        numeric_open(&d, arena, &v);
        numeric_round(&v, f->post, arena, &v);
        buf_put_u8(out, value->neg ? '-' : ' ');
        numeric_out_n(&v, out);
        buf_printf(out, "e%+03d", exponent);
    }
    buf_done(&text);
    buf_done(&digits);
    return rc;
}

static int write_value(const struct format *f, const struct numeric *value, struct arena *arena,
                       struct buf *out, struct err *err)
{
    struct numeric v = *value;
    int64_t whole = 0;
    const char *word = v.kind == NUMERIC_NAN ? "NaN" : "Infinity";
    bool finite = v.kind == NUMERIC_FINITE;
    if (f->roman) {
        if (!finite)
            return err_set(err, ERR_FEATURE_NOT_SUPPORTED, "cannot convert %s to integer",
                           v.kind == NUMERIC_NAN ? "NaN" : "infinity");
        if (!numeric_to_i64(&v, &whole) || whole > INT32_MAX || whole < INT32_MIN)
            return err_set(err, ERR_NUMERIC_VALUE_OUT_OF_RANGE, "integer out of range");
        for (uint32_t i = 0; i < f->n; i++) { /* digits of the template have no part in it */
            if (f->nodes[i].mark == M_TEXT)
                buf_put(out, f->nodes[i].text, f->nodes[i].len);
            else if (f->nodes[i].mark == M_ROMAN)
                write_roman(f, whole, out);
        }
        return 0;
    }
    if (f->scientific && !finite) {
        buf_put_u8(out, ' ');
        for (int32_t i = 1; i < f->pre + f->post + 6; i++)
            buf_put_u8(out, i == f->pre + 1 ? '.' : '#');
        return 0;
    }
    if (f->scientific && !f->is_binary)
        return write_scientific(f, &v, arena, out, err);
    if (f->scientific) {
        buf_printf(out, "%s%.*e", value->neg ? "" : " ", f->post, numeric_to_f64(&v));
        return 0;
    }
    if (!finite) {
        write_number(f, v.kind == NUMERIC_NEG_INF, word, out);
        return 0;
    }
    if (f->multi > 0) {
        struct numeric ten = numeric_of_i128(10, 0, arena);
        for (int32_t i = 0; i < f->multi; i++) {
            int rc = numeric_mul(&v, &ten, arena, &v, err);
            if (rc || (rc = compute_check(2, err)))
                return rc;
        }
    }
    numeric_round(&v, f->places, arena, &v);
    struct numeric magnitude = v;
    magnitude.neg = false;
    struct buf text = compute_buf();
    numeric_out_n(&magnitude, &text);
    if (text.len > DIGITS_MAX)
        text.len = DIGITS_MAX;
    write_number(f, value->neg && (f->minus_zero || !numeric_is_zero(&v)), buf_text(&text), out);
    buf_done(&text);
    return 0;
}

static void open_value(const struct func_call *call, uint32_t row, struct format *f,
                       struct arena *arena, struct numeric *out)
{
    struct datum d = vec_datum(&call->args[0], row);
    f->places = f->post;
    f->minus_zero = false;
    f->is_binary = call->info->args[0] != TYPE_INT8 && call->info->args[0] != TYPE_NUMERIC;
    switch (call->info->args[0]) {
    case TYPE_INT4:
        *out = numeric_of_i128(d.u.i32, 0, arena);
        return;
    case TYPE_INT8:
        *out = numeric_of_i128(d.u.i64, 0, arena);
        return;
    case TYPE_FLOAT4:
    case TYPE_FLOAT8: {
        /* Rounded in binary by printf, and no more digits than the type has. */
        double v = call->info->args[0] == TYPE_FLOAT4 ? (double)d.u.f32 : d.u.f64;
        int32_t digits = call->info->args[0] == TYPE_FLOAT4 ? 6 : 15, post = f->post;
        char text[DIGITS_MAX];
        if (isnan(v) || isinf(v) || f->scientific || f->multi > 0) {
            f->minus_zero = f->multi > 0;
            numeric_of_f64(v, digits, arena, out);
            return;
        }
        int32_t before = snprintf(text, sizeof text, "%.0f", fabs(v));
        post = before >= digits ? 0 : before + post > digits ? digits - before : post;
        f->places = post;
        f->minus_zero = true;
        snprintf(text, sizeof text, "%.*f", post, v);
        struct err never;
        struct datum exact;
        if (numeric_in(text, strlen(text), -1, arena, &exact, &never))
            *out = numeric_of_i128(0, 0, arena);
        else
            numeric_open(&exact, arena, out);
        out->neg = v < 0;
        return;
    }
    default:
        numeric_open(&d, arena, out);
        return;
    }
}

static int to_char_rows(struct func_call *call, struct err *err)
{
    struct buf text = compute_buf();
    struct arena scratch;
    arena_init(&scratch, NULL);
    struct format *f = arena_new(call->arena, struct format);
    int rc = 0;
    for (uint32_t i = 0; i < call->n && rc == 0; i++) {
        uint32_t row = call_row(call, i);
        if (i == 0 || call->args[1].form != VEC_CONST)
            rc = parse_format(call->env, arg_bytes(call, 1, row), f, err);
        struct numeric v;
        buf_reset(&text);
        if (rc == 0) {
            open_value(call, row, f, &scratch, &v);
            int64_t whole = 0;
            if (f->roman && call->env->pg_version >= PG_18 &&
                (v.kind != NUMERIC_FINITE || !numeric_to_i64(&v, &whole) ||
                 whole != (int32_t)whole))
                v = (struct numeric){.kind = NUMERIC_FINITE}; /* Zero has no numeral either. */
            rc = write_value(f, &v, &scratch, &text, err);
        }
        if (rc)
            call->failed = i;
        else
            out_bytes(call, row, text.data, text.len);
        arena_reset(&scratch);
    }
    arena_done(&scratch);
    buf_done(&text);
    return rc;
}

KERNEL(int4_to_char)
{
    return to_char_rows(call, err);
}
KERNEL(int8_to_char)
{
    return to_char_rows(call, err);
}
KERNEL(float4_to_char)
{
    return to_char_rows(call, err);
}
KERNEL(float8_to_char)
{
    return to_char_rows(call, err);
}
KERNEL(numeric_to_char)
{
    return to_char_rows(call, err);
}

/* ---- to_number ---- */

/* The text, walked through beside the template as PostgreSQL does: each node takes what is its own
 * or passes over a character, right or not. */
struct reader {
    const struct format *f;
    const uint8_t *text;
    int32_t at, len;
    int32_t pre, post; /* digits read */
    bool point;
    uint8_t sign; /* 0: none read yet */
    struct buf number;
};

static bool is_sign(uint8_t c)
{
    return c == '-' || c == '+';
}

static void read_digit_or_point(struct reader *r)
{
    uint8_t c = r->text[r->at];
    if (c == '.')
        r->point = true;
    else if (r->point)
        r->post++;
    else
        r->pre++;
    buf_put_u8(&r->number, c);
}

/* 9, 0 or the point: any of them takes a digit or the point, and the sign beside the number. */
static void read_place(struct reader *r, bool is_point)
{
    const struct format *f = r->f;
    bool anchored = f->sign_first || f->sign_last;
    r->at += r->text[r->at] == ' ';
    if (r->at < r->len && !r->sign && !is_point && r->pre + r->post == 0) {
        uint8_t c = r->text[r->at];
        if (is_sign(c) || (f->bracket && c == '<')) {
            r->sign = c == '+' ? '+' : '-';
            r->at++;
        }
    }
    if (r->at >= r->len)
        return;
    uint8_t c = r->text[r->at];
    bool is_digit = c >= '0' && c <= '9', read = is_digit || (c == '.' && f->point && !r->point);
    if (is_digit && r->point && r->post == f->post)
        return;
    if (read)
        read_digit_or_point(r);
    if (r->sign || r->pre + r->post == 0)
        return;
    if (anchored && read && r->at + 1 < r->len && is_sign(r->text[r->at + 1]))
        r->sign = r->text[++r->at];
    else if (!anchored && !read && (f->sign_loose || f->sign_plus) && is_sign(c))
        r->sign = c;
}

static void pass_character(struct reader *r)
{
    const uint8_t *p = r->text + r->at;
    bool inside = (*p & 0xc0) == 0x80; /* a place has read the first byte of it */
    r->at += inside ? 1 : (int32_t)text_char_len(p, r->text + r->len);
}

/* Up to n characters that are no part of a number. */
static void pass_over(struct reader *r, int n)
{
    while (n-- > 0 && r->at < r->len && !strchr("0123456789.,+-", r->text[r->at]))
        pass_character(r);
}

static void read_node(struct reader *r, const struct picture_node *node)
{
    enum mark mark = node->mark;
    uint8_t c = r->text[r->at];
    switch (mark) {
    case M_9:
    case M_0:
    case M_POINT:
        read_place(r, mark == M_POINT);
        r->at++;
        break;
    case M_COMMA:
        r->at += c == ',' && !r->f->fill;
        break;
    case M_MINUS:
    case M_PLUS:
    case M_EITHER:
        if (is_sign(c) && mark != (c == '-' ? M_PLUS : M_MINUS))
            r->sign = r->text[r->at++];
        else
            pass_over(r, 1);
        break;
    case M_CURRENCY:
        pass_over(r, 1);
        break;
    case M_TH:
    case M_TH_LOWER:
        pass_over(r, r->f->point ? 0 : 2);
        break;
    case M_TEXT:
        for (const uint8_t *p = node->text, *end = p + node->len;
             p < end && r->at < r->len && !compute_over(1); p += text_char_len(p, end))
            pass_character(r);
        break;
    case M_SIGN: /* beside the first or last digit */
    case M_ROMAN:
        break;
    }
}

static int read_number(struct func_call *call, uint32_t row, const struct format *f,
                       struct datum *out, struct err *err)
{
    const struct bytes_view *v = arg_bytes(call, 0, row);
    struct reader r = {
        .f = f, .text = view_data(v), .len = (int32_t)v->len, .number = compute_buf()};
    buf_put_u8(&r.number, ' ');
    for (uint32_t i = 0; i < f->n && r.at < r.len; i++)
        read_node(&r, &f->nodes[i]);
    if (r.sign)
        r.number.data[0] = r.sign;
    if (r.number.data[r.number.len - 1] == '.')
        r.number.len--;
    int32_t precision = f->pre + (f->multi > 0 ? f->multi : 0) + r.post;
    int rc = numeric_in((const char *)r.number.data, r.number.len, ((precision << 16) | r.post) + 4,
                        call->arena, out, err);
    buf_done(&r.number);
    return rc;
}

/* Reads a Roman numeral, which is valid if its value is written in the same way. */
static int read_roman(struct func_call *call, uint32_t row, const struct format *f,
                      struct datum *out, struct err *err)
{
    enum { LETTERS_MAX = 15 };
    static const char letters[] = "ivxlcdm";
    static const int values[] = {1, 5, 10, 50, 100, 500, 1000};
    const struct bytes_view *v = arg_bytes(call, 0, row);
    struct reader r = {.f = f, .text = view_data(v), .len = (int32_t)v->len};
    uint32_t numerals = 0, others = 0;
    for (uint32_t i = 0; i < f->n; i++) {
        numerals += f->nodes[i].mark == M_ROMAN;
        others += f->nodes[i].mark == M_0 || f->nodes[i].mark == M_POINT ||
                  f->nodes[i].mark == M_SIGN || f->nodes[i].mark == M_MINUS ||
                  f->nodes[i].mark == M_EITHER;
        if (!numerals && r.at < r.len && f->nodes[i].mark == M_TEXT)
            read_node(&r, &f->nodes[i]);
    }
    if (numerals + others > 1 || f->multi >= 0 || f->bracket || f->blank || f->sign_plus)
        return err_set(err, ERR_SYNTAX_ERROR, "\"RN\" is incompatible with other formats");
    const char *end = (const char *)r.text + r.len, *letter;
    const char *text = form_skip_spaces((const char *)r.text + r.at, end);
    int sum = 0, last = 0;
    size_t len = 0;
    for (; len < LETTERS_MAX && text + len < end && (letter = strchr(letters, text[len] | 32));
         len++) {
        int value = values[letter - letters];
        sum += value - (last < value ? 2 * last : 0);
        last = value;
    }
    struct buf written = {0};
    write_roman(f, sum, &written);
    const char *expected = buf_text(&written);
    expected += strspn(expected, " ");
    bool is_valid = strlen(expected) == len && strncasecmp(expected, text, len) == 0;
    buf_done(&written);
    *out = (struct datum){.kind = PHYS_INT64, .dec_scale = 0, .u.i64 = sum};
    return is_valid ? 0 : err_set(err, ERR_INVALID_TEXT_REPRESENTATION, "invalid Roman numeral");
}

static int shift_point(struct numeric *n, int32_t places, struct arena *arena, struct err *err)
{
    struct numeric ten = numeric_of_i128(10, 0, arena), by = numeric_of_i128(-places, 0, arena);
    int rc = numeric_power(&ten, &by, arena, &by, err);
    /* The factor is exact, and keeps the scale that PostgreSQL 15 gives it if that is enough. */
    if (!rc)
        numeric_round(&by, places > NUMERIC_MIN_SIG_DIGITS ? places : NUMERIC_MIN_SIG_DIGITS, arena,
                      &by);
    return rc ? rc : numeric_mul(n, &by, arena, n, err);
}

KERNEL(numeric_to_number)
{
    struct format *f = arena_new(call->arena, struct format);
    for (uint32_t i = 0; i < call->n; i++) {
        uint32_t row = call_row(call, i);
        struct datum d;
        int rc = 0;
        if (i == 0 || call->args[1].form != VEC_CONST)
            rc = parse_format(call->env, arg_bytes(call, 1, row), f, err);
        if (rc == 0 && f->scientific)
            rc = err_set(err, ERR_FEATURE_NOT_SUPPORTED, "\"EEEE\" not supported for input");
        if (arg_bytes(call, 1, row)->len == 0) {
            out_null(call, row);
            continue;
        }
        if (rc == 0)
            rc = (f->roman ? read_roman : read_number)(call, row, f, &d, err);
        if (rc)
            return fail_row(call, i, rc);
        struct numeric n;
        numeric_open(&d, call->arena, &n);
        if (f->multi >= 0) /* V: digits behind it are a fraction */
            rc = shift_point(&n, f->multi, call->arena, err);
        if (rc)
            return fail_row(call, i, rc);
        out_view(call, row, numeric_close_num(&n, call->arena).u.bytes);
    }
    return 0;
}
