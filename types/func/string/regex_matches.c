/* regex_matches.c: matches one after the other. */
#include "types/func/string/regex_matches.h"

#include "types/func/func_oid.h"
#include "types/type/array.h"
#include "types/type/scalar/text.h"

int regex_options_read(const struct bytes_view *letters, struct regex_options *out, struct err *err)
{
    const uint8_t *p = view_data(letters), *end = p + letters->len;
    *out = (struct regex_options){.flags = REGEX_ARE};
    for (; p < end; p++) {
        if (*p == 'g')
            out->global = true;
        else if (!regex_option(&out->flags, *p))
            return err_set(err, ERR_INVALID_PARAMETER_VALUE,
                           "invalid regular expression option: \"%.*s\"",
                           (int)text_char_len(p, end), p);
    }
    return 0;
}

void regex_matches_open(struct regex_matches *m, struct regex *re, const struct bytes_view *text,
                        uint32_t from, bool groups, struct arena *arena)
{
    *m = (struct regex_matches){.re = re, .text = view_data(text), .len = text->len, .at = from};
    m->n_spans = groups ? regex_groups(re) + 1 : 1;
    m->spans = arena_array(arena, struct regex_span, m->n_spans);
}

int regex_matches_next(struct regex_matches *m, bool *more, struct err *err)
{
    *more = false;
    if (m->at > m->len)
        return 0;
    int rc = regex_find(m->re, m->text, m->len, m->at, m->spans, m->n_spans, more, err);
    if (rc || !*more) {
        m->at = m->len + 1;
        return rc;
    }
    const struct regex_span *whole = &m->spans[0];
    m->at = whole->to;
    if (whole->from == whole->to)
        m->at += m->at < m->len ? text_char_len(m->text + m->at, m->text + m->len) : 1;
    return 0;
}

struct datum regex_matches_group(const struct regex_matches *m, uint32_t g)
{
    if (g >= m->n_spans || m->spans[g].from == REGEX_NOWHERE)
        return datum_null(PHYS_BYTES);
    return datum_bytes(m->text + m->spans[g].from, m->spans[g].to - m->spans[g].from);
}

struct datum regex_matches_array(const struct regex_matches *m, struct arena *arena)
{
    struct array_builder b;
    array_begin(&b, TYPE_TEXT);
    for (uint32_t g = m->n_spans > 1; g < m->n_spans; g++) {
        struct datum d = regex_matches_group(m, g);
        array_add(&b, &d);
    }
    return array_end(&b, arena);
}

int regex_matches_piece(struct regex_matches *m, struct datum *piece, bool *more, struct err *err)
{
    const struct regex_span *whole = &m->spans[0];
    *more = !m->split;
    if (m->split)
        return 0;
    for (bool found;;) {
        int rc = regex_matches_next(m, &found, err);
        if (rc)
            return rc;
        if (!found)
            break;
        bool divides = whole->from < m->len && whole->to > m->ended;
        m->ended = whole->to;
        if (divides) {
            *piece = datum_bytes(m->text + m->piece, whole->from - m->piece);
            m->piece = whole->to;
            return 0;
        }
    }
    *piece = datum_bytes(m->text + m->piece, m->len - m->piece);
    m->split = true;
    return 0;
}

/* ---- set-returning functions --------------------------------------------------------------- */

bool regex_rows_is(uint32_t func)
{
    return func >= FN_REGEXP_MATCHES_TEXT_TEXT && func <= FN_REGEXP_SPLIT_TO_TABLE_TEXT_TEXT_TEXT;
}

int regex_rows_open(struct regex_rows *rows, uint32_t func, const struct datum *args, uint32_t n,
                    struct arena *arena, struct err *err)
{
    struct regex_options options = {.flags = REGEX_ARE};
    int rc = n > 2 ? regex_options_read(&args[2].u.bytes, &options, err) : 0;
    rows->splits = func >= FN_REGEXP_SPLIT_TO_TABLE_TEXT_TEXT;
    rows->global = options.global;
    rows->ended = false;
    if (rc == 0 && rows->splits && options.global)
        rc = err_set(err, ERR_INVALID_PARAMETER_VALUE,
                     "regexp_split_to_table() does not support the \"global\" option");
    const struct bytes_view *pattern = &args[1].u.bytes;
    struct bytes_view last = view_of(rows->pattern.data, (uint32_t)rows->pattern.len);
    struct regex *re = rows->m.re;
    if (rc == 0 && !(re && rows->flags == options.flags && view_equal(&last, pattern))) {
        regex_rows_close(rows);
        rc = regex_open(view_data(pattern), pattern->len, options.flags, arena->account, &re, err);
        if (rc == 0)
            buf_put(&rows->pattern, view_data(pattern), pattern->len);
        rows->flags = options.flags;
    }
    if (rc == 0)
        regex_matches_open(&rows->m, re, &args[0].u.bytes, 0, !rows->splits, arena);
    return rc;
}

int regex_rows_next(struct regex_rows *rows, struct arena *arena, struct datum *out, bool *more,
                    struct err *err)
{
    if (rows->splits) {
        int rc = regex_matches_piece(&rows->m, out, more, err);
        if (rc == 0 && *more)
            *out = datum_copy(out, arena);
        return rc;
    }
    *more = false;
    int rc = rows->ended ? 0 : regex_matches_next(&rows->m, more, err);
    if (rc == 0 && *more)
        *out = regex_matches_array(&rows->m, arena);
    rows->ended = !rows->global;
    return rc;
}

void regex_rows_close(struct regex_rows *rows)
{
    regex_close(rows->m.re);
    rows->m.re = NULL;
    buf_done(&rows->pattern);
}
