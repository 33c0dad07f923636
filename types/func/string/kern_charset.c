/* Text in other encodings as bytea, and what encodings are called. */
#include "types/charset/charset.h"
#include "types/func/kern.h"
#include "types/type/scalar/text.h"

enum side { SOURCE, DESTINATION };

static int find_named(const struct bytes_view *name, enum side side, int *out, struct err *err)
{
    *out = charset_find((const char *)view_data(name), name->len);
    if (*out >= 0)
        return 0;
    return err_set(err, ERR_INVALID_PARAMETER_VALUE, "invalid %s encoding name \"%.*s\"",
                   side == SOURCE ? "source" : "destination", err_shown(name->len),
                   (const char *)view_data(name));
}

/* PostgreSQL converts between UTF-8 and the others, and within these families. */
static bool has_conversion(int from, int to)
{
    enum { MARK = -1 };
    static const int families[] = {20, 22, 23,   25, MARK, /* WIN866, KOI8R, WIN1251, ISO_8859_5 */
                                   9,  29, MARK,           /* LATIN2, WIN1250 */
                                   1,  35, MARK,           /* EUC_JP, SJIS */
                                   4,  36, MARK,           /* EUC_TW, BIG5 */
                                   5,  41, MARK};          /* EUC_JIS_2004, SHIFT_JIS_2004 */
    if (!charset_converts(from) || !charset_converts(to))
        return from == to;
    if (from == to || from == CHARSET_UTF8 || to == CHARSET_UTF8 || from == CHARSET_ASCII ||
        to == CHARSET_ASCII)
        return true;
    bool has_from = false, has_to = false;
    for (size_t i = 0; i < sizeof families / sizeof *families; i++) {
        if (families[i] == MARK && has_from && has_to)
            return true;
        has_from = families[i] != MARK && (has_from || families[i] == from);
        has_to = families[i] != MARK && (has_to || families[i] == to);
    }
    return false;
}

static int convert_one(const struct bytes_view *v, int from, int to, struct buf *out,
                       struct err *err)
{
    if (!has_conversion(from, to))
        return err_set(err, ERR_UNDEFINED_FUNCTION,
                       "default conversion function for encoding \"%s\" to \"%s\" does not exist",
                       charset_name(from), charset_name(to));
    if (from == CHARSET_UTF8)
        return charset_encode(to, view_data(v), v->len, out, err);
    int rc = charset_decode(from, view_data(v), v->len, NULL, out, err);
    if (rc || to == CHARSET_UTF8)
        return rc;
    struct buf text = *out;
    *out = compute_buf();
    rc = charset_encode(to, text.data, text.len, out, err);
    buf_done(&text);
    return rc;
}

/* from, to: the arguments with the names, 0 for our own encoding. */
static int convert_rows(struct func_call *call, uint32_t from_arg, uint32_t to_arg, struct err *err)
{
    struct buf text = compute_buf();
    for (uint32_t i = 0; i < call->n; i++) {
        uint32_t row = call_row(call, i);
        const struct bytes_view *v = arg_bytes(call, 0, row);
        int from = CHARSET_UTF8, to = CHARSET_UTF8, rc = 0;
        if (from_arg)
            rc = find_named(arg_bytes(call, from_arg, row), SOURCE, &from, err);
        if (!rc && to_arg)
            rc = find_named(arg_bytes(call, to_arg, row), DESTINATION, &to, err);
        buf_reset(&text);
        if (!rc && from_arg && from == CHARSET_UTF8)
            rc = text_check(view_data(v), v->len, err);
        if (!rc)
            rc = convert_one(v, from, to, &text, err);
        if (rc) {
            buf_done(&text);
            return fail_row(call, i, rc);
        }
        out_bytes(call, row, text.data, text.len);
    }
    buf_done(&text);
    return 0;
}

KERNEL(pg_convert_from)
{
    return convert_rows(call, 1, 0, err);
}

KERNEL(pg_convert_to)
{
    return convert_rows(call, 0, 1, err);
}

KERNEL(pg_convert)
{
    return convert_rows(call, 1, 2, err);
}

KERNEL(length_in_encoding)
{
    struct buf text = compute_buf();
    for (uint32_t i = 0; i < call->n; i++) {
        uint32_t row = call_row(call, i);
        const struct bytes_view *v = arg_bytes(call, 0, row);
        int from, rc = find_named(arg_bytes(call, 1, row), SOURCE, &from, err);
        buf_reset(&text);
        if (!rc)
            rc = charset_decode(from, view_data(v), v->len, NULL, &text, err);
        if (rc) {
            buf_done(&text);
            return fail_row(call, i, rc);
        }
        out_i32(call, row, (int32_t)text_chars(text.data, text.len));
    }
    buf_done(&text);
    return 0;
}

KERNEL(getdatabaseencoding)
{
    for (uint32_t i = 0; i < call->n; i++)
        out_text(call, call_row(call, i), "UTF8");
    return 0;
}

KERNEL(PG_encoding_to_char)
{
    for (uint32_t i = 0; i < call->n; i++) {
        uint32_t row = call_row(call, i);
        out_text(call, row, charset_name(arg_i32(call, 0, row)));
    }
    return 0;
}

KERNEL(PG_char_to_encoding)
{
    for (uint32_t i = 0; i < call->n; i++) {
        uint32_t row = call_row(call, i);
        const struct bytes_view *v = arg_bytes(call, 0, row);
        out_i32(call, row, charset_find((const char *)view_data(v), v->len));
    }
    return 0;
}

KERNEL(pg_encoding_max_length_sql)
{
    for (uint32_t i = 0; i < call->n; i++) {
        uint32_t row = call_row(call, i);
        int charset = arg_i32(call, 0, row);
        if (charset >= 0 && charset < CHARSET_COUNT)
            out_i32(call, row, charset_bytes_max(charset));
        else
            out_null(call, row);
    }
    return 0;
}
