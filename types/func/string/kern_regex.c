/* kern_regex.c: ~ and the regexp_ functions over types/regex.
 *
 * Compiled patterns are kept at the call site (regex_cache.h), so that a column or an array of
 * patterns is compiled once too.
 */
#include "base/config/optimization.h"
#include "base/mem_budget.h"
#include "types/func/kern.h"
#include "types/func/string/regex_cache.h"
#include "types/func/string/regex_matches.h"
#include "types/type/array.h"
#include "types/type/scalar/text.h"

/* ---- ~ ------------------------------------------------------------------------------------- */

static int match_rows(struct func_call *call, uint32_t flags, bool negate, struct err *err)
{
    for (uint32_t i = 0; i < call->n; i++) {
        uint32_t row = call_row(call, i);
        const struct bytes_view *text = arg_bytes(call, 0, row);
        struct regex *re;
        bool found;
        int rc = regex_cache_get(call, arg_bytes(call, 1, row), flags, &re, err);
        if (rc == 0)
            rc = regex_find(re, view_data(text), text->len, 0, NULL, 0, &found, err);
        if (rc)
            return fail_row(call, i, rc);
        out_bool(call, row, found != negate);
    }
    return 0;
}

KERNEL(textregexeq)
{
    return match_rows(call, REGEX_ARE, false, err);
}
KERNEL(textregexne)
{
    return match_rows(call, REGEX_ARE, true, err);
}
KERNEL(texticregexeq)
{
    return match_rows(call, REGEX_ARE | REGEX_ICASE, false, err);
}
KERNEL(texticregexne)
{
    return match_rows(call, REGEX_ARE | REGEX_ICASE, true, err);
}
KERNEL(nameregexeq)
{
    return match_rows(call, REGEX_ARE, false, err);
}
KERNEL(nameregexne)
{
    return match_rows(call, REGEX_ARE, true, err);
}
KERNEL(nameicregexeq)
{
    return match_rows(call, REGEX_ARE | REGEX_ICASE, false, err);
}
KERNEL(nameicregexne)
{
    return match_rows(call, REGEX_ARE | REGEX_ICASE, true, err);
}

/* ---- arguments ----------------------------------------------------------------------------- */

/* Which argument says what; 0: none does. */
struct places {
    uint8_t letters, start, nth, end, group;
};

struct request {
    struct regex_options options;
    int32_t start, nth, end, group;
};

static int take_number(struct func_call *call, uint32_t row, uint8_t arg, const char *name,
                       int32_t least, int32_t most, int32_t *out, struct err *err)
{
    if (arg)
        *out = arg_i32(call, arg, row);
    return *out >= least && *out <= most
               ? 0
               : err_set(err, ERR_INVALID_PARAMETER_VALUE, "invalid value for parameter \"%s\": %d",
                         name, *out);
}

static int read_request(struct func_call *call, uint32_t row, struct places at, int32_t nth_least,
                        struct request *r, struct err *err)
{
    *r = (struct request){.options.flags = REGEX_ARE, .start = 1, .nth = 1};
    int rc = take_number(call, row, at.start, "start", 1, INT32_MAX, &r->start, err);
    if (rc == 0)
        rc = take_number(call, row, at.nth, "n", nth_least, INT32_MAX, &r->nth, err);
    if (rc == 0)
        rc = take_number(call, row, at.end, "endoption", 0, 1, &r->end, err);
    if (rc == 0)
        rc = take_number(call, row, at.group, "subexpr", 0, INT32_MAX, &r->group, err);
    if (rc == 0 && at.letters)
        rc = regex_options_read(arg_bytes(call, at.letters, row), &r->options, err);
    return rc;
}

static int refuse_global(struct func_call *call, const struct request *r, struct err *err)
{
    if (!r->options.global)
        return 0;
    err_set(err, ERR_INVALID_PARAMETER_VALUE, "%s() does not support the \"global\" option",
            call->info->name);
    if (strcmp(call->info->name, "regexp_match") == 0)
        err_hint(err, "Use the regexp_matches function instead.");
    return err->code;
}

static int open_matches(struct func_call *call, uint32_t row, const struct request *r, bool groups,
                        struct arena *scratch, struct regex_matches *m, struct err *err)
{
    const struct bytes_view *text = arg_bytes(call, 0, row);
    struct regex *re;
    int rc = regex_cache_get(call, arg_bytes(call, 1, row), r->options.flags, &re, err);
    if (rc)
        return rc;
    uint32_t from = 0;
    if (r->start > 1) { /* the place behind the last character is one, those behind it are not */
        from = (uint32_t)text_offset(view_data(text), text->len, (uint64_t)r->start - 1);
        if (from == text->len && text_chars(view_data(text), text->len) < (uint32_t)r->start - 1)
            from = text->len + 1;
    }
    regex_matches_open(m, re, text, from, groups, scratch);
    return 0;
}

/* ---- regexp_replace ------------------------------------------------------------------------ */

static void put_replacement(const struct regex_matches *m, const struct bytes_view *with,
                            struct buf *out)
{
    const uint8_t *p = view_data(with), *end = p + with->len;
    while (p < end) {
        const uint8_t *escape = memchr(p, '\\', (size_t)(end - p));
        if (!escape || escape + 1 == end) {
            buf_put(out, p, (size_t)(end - p));
            return;
        }
        buf_put(out, p, (size_t)(escape - p));
        uint8_t c = escape[1];
        p = escape + 2;
        if (c == '&' || (c >= '1' && c <= '9')) {
            struct datum d = regex_matches_group(m, c == '&' ? 0 : c - '0');
            if (!d.null)
                buf_put(out, view_data(&d.u.bytes), d.u.bytes.len);
        } else {
            buf_put_u8(out, '\\');
            p -= c != '\\'; /* an escape of nothing is two characters */
        }
    }
}

static int replace_row(struct func_call *call, uint32_t row, const struct request *r,
                       struct arena *scratch, struct buf *out, struct err *err)
{
    const struct bytes_view *text = arg_bytes(call, 0, row), *with = arg_bytes(call, 2, row);
    struct regex_matches m;
    bool groups = memchr(view_data(with), '\\', with->len) != NULL;
    int rc = open_matches(call, row, r, groups, scratch, &m, err);
    uint32_t copied = 0;
    bool more = rc == 0;
    for (int32_t k = 1; more; k++) {
        rc = regex_matches_next(&m, &more, err);
        if (rc || !more)
            break;
        if (r->nth && k != r->nth)
            continue;
        buf_put(out, m.text + copied, m.spans[0].from - copied);
        put_replacement(&m, with, out);
        copied = m.spans[0].to;
        more = r->nth == 0;
    }
    if (rc == 0)
        buf_put(out, view_data(text) + copied, text->len - copied);
    return rc;
}

/* Returns true if only the text varies, and the call's row `i` has that of the row before it. */
static bool repeats_last_row(struct func_call *call, uint32_t i)
{
    for (uint32_t k = 1; k < call->n_args; k++)
        if (call->args[k].form != VEC_CONST)
            return false;
    return i && OPTIMIZATION(regex_skip_rest) &&
           memcmp(arg_bytes(call, 0, call_row(call, i)), arg_bytes(call, 0, call_row(call, i - 1)),
                  sizeof(struct bytes_view)) == 0;
}

static int replace_rows(struct func_call *call, struct places at, struct err *err)
{
    struct buf text = compute_buf();
    struct arena scratch;
    arena_init(&scratch, mem_budget_for_arena(BUDGET_STATEMENTS));
    int rc = 0;
    for (uint32_t i = 0; i < call->n && rc == 0; i++) {
        uint32_t row = call_row(call, i);
        struct request r;
        if (repeats_last_row(call, i)) {
            out_view(call, row, ((struct bytes_view *)call->out->data)[call_row(call, i - 1)]);
            continue;
        }
        rc = read_request(call, row, at, 0, &r, err);
        if (rc && at.letters == 3 && view_data(arg_bytes(call, 3, row))[0] - '0' < 10u)
            err_hint(err, "If you meant to use regexp_replace() with a start parameter, cast the "
                          "fourth argument to integer explicitly.");
        if (!at.nth && r.options.global)
            r.nth = 0; /* all of them */
        buf_reset(&text);
        if (rc == 0)
            rc = replace_row(call, row, &r, &scratch, &text, err);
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

KERNEL(textregexreplace_noopt)
{
    return replace_rows(call, (struct places){0}, err);
}
KERNEL(textregexreplace)
{
    return replace_rows(call, (struct places){.letters = 3}, err);
}
KERNEL(textregexreplace_extended_no_n)
{
    return replace_rows(call, (struct places){.start = 3}, err);
}
KERNEL(textregexreplace_extended_no_flags)
{
    return replace_rows(call, (struct places){.start = 3, .nth = 4}, err);
}
KERNEL(textregexreplace_extended)
{
    return replace_rows(call, (struct places){.start = 3, .nth = 4, .letters = 5}, err);
}

/* ---- functions that look at matches -------------------------------------------------------- */

typedef int (*match_use)(struct func_call *call, uint32_t row, const struct request *r,
                         struct regex_matches *m, struct err *err);

static int use_matches(struct func_call *call, struct places at, bool groups, match_use use,
                       struct err *err)
{
    struct arena scratch;
    arena_init(&scratch, mem_budget_for_arena(BUDGET_STATEMENTS));
    int rc = 0;
    for (uint32_t i = 0; i < call->n && rc == 0; i++) {
        uint32_t row = call_row(call, i);
        struct request r;
        struct regex_matches m;
        rc = read_request(call, row, at, 1, &r, err);
        if (rc == 0)
            rc = refuse_global(call, &r, err);
        if (rc == 0)
            rc = open_matches(call, row, &r, groups || r.group > 0, &scratch, &m, err);
        if (rc == 0)
            rc = use(call, row, &r, &m, err);
        if (rc)
            call->failed = i;
        arena_reset(&scratch);
    }
    arena_done(&scratch);
    return rc;
}

static int use_array(struct func_call *call, uint32_t row, const struct request *r,
                     struct regex_matches *m, struct err *err)
{
    bool more;
    int rc = regex_matches_next(m, &more, err);
    if (rc == 0 && more)
        out_view(call, row, regex_matches_array(m, call->arena).u.bytes);
    else if (rc == 0)
        out_null(call, row);
    return rc;
}

static void out_group(struct func_call *call, uint32_t row, const struct regex_matches *m,
                      uint32_t g)
{
    struct datum d = regex_matches_group(m, g);
    if (d.null)
        out_null(call, row);
    else
        out_bytes(call, row, view_data(&d.u.bytes), d.u.bytes.len);
}

/* substring(x from pattern): the first group if there is one, else the whole match. */
static int use_substring(struct func_call *call, uint32_t row, const struct request *r,
                         struct regex_matches *m, struct err *err)
{
    bool more;
    int rc = regex_matches_next(m, &more, err);
    if (rc == 0 && more)
        out_group(call, row, m, m->n_spans > 1);
    else if (rc == 0)
        out_null(call, row);
    return rc;
}

static int use_like(struct func_call *call, uint32_t row, const struct request *r,
                    struct regex_matches *m, struct err *err)
{
    bool found;
    int rc = regex_find(m->re, m->text, m->len, 0, NULL, 0, &found, err);
    if (rc == 0)
        out_bool(call, row, found);
    return rc;
}

static int use_count(struct func_call *call, uint32_t row, const struct request *r,
                     struct regex_matches *m, struct err *err)
{
    int32_t n = 0;
    bool more = true;
    int rc = regex_matches_next(m, &more, err);
    for (; rc == 0 && more; n++)
        rc = regex_matches_next(m, &more, err);
    if (rc == 0)
        out_i32(call, row, n);
    return rc;
}

/* The nth match; *group: the span asked for. A pattern without groups is its own first. */
static int find_nth(const struct request *r, struct regex_matches *m, uint32_t *group, bool *more,
                    struct err *err)
{
    int rc = 0;
    *more = true;
    for (int32_t k = 0; k < r->nth && rc == 0 && *more; k++)
        rc = regex_matches_next(m, more, err);
    *group = r->group == 1 && m->n_spans == 1 ? 0 : (uint32_t)r->group;
    *more = *more && *group < m->n_spans;
    return rc;
}

static int use_place(struct func_call *call, uint32_t row, const struct request *r,
                     struct regex_matches *m, struct err *err)
{
    bool more;
    uint32_t group;
    int rc = find_nth(r, m, &group, &more, err);
    if (rc)
        return rc;
    uint32_t at = !more ? REGEX_NOWHERE : r->end ? m->spans[group].to : m->spans[group].from;
    out_i32(call, row, at == REGEX_NOWHERE ? 0 : (int32_t)text_chars(m->text, at) + 1);
    return 0;
}

static int use_text(struct func_call *call, uint32_t row, const struct request *r,
                    struct regex_matches *m, struct err *err)
{
    bool more;
    uint32_t group;
    int rc = find_nth(r, m, &group, &more, err);
    if (rc == 0 && more)
        out_group(call, row, m, group);
    else if (rc == 0)
        out_null(call, row);
    return rc;
}

static int use_split(struct func_call *call, uint32_t row, const struct request *r,
                     struct regex_matches *m, struct err *err)
{
    struct array_builder b;
    array_begin(&b, TYPE_TEXT);
    int rc;
    for (;;) {
        struct datum piece;
        bool more;
        rc = regex_matches_piece(m, &piece, &more, err);
        if (rc || !more)
            break;
        array_add(&b, &piece);
    }
    struct datum array = array_end(&b, call->arena);
    if (rc == 0)
        out_view(call, row, array.u.bytes);
    return rc;
}

/* substring(text, pattern, escape), also written SUBSTRING(text SIMILAR pattern ESCAPE escape) */
KERNEL(textsimilarsubstr)
{
    struct buf pattern = compute_buf();
    struct arena scratch;
    arena_init(&scratch, mem_budget_for_arena(BUDGET_STATEMENTS));
    int rc = 0;
    for (uint32_t i = 0; i < call->n && rc == 0; i++) {
        uint32_t row = call_row(call, i);
        struct regex *re;
        struct regex_matches m;
        buf_reset(&pattern);
        rc = regex_of_similar(arg_bytes(call, 1, row), arg_bytes(call, 2, row), &pattern, err);
        struct datum d = datum_bytes(pattern.data, (uint32_t)pattern.len);
        if (rc == 0)
            rc = regex_cache_get(call, &d.u.bytes, REGEX_ARE, &re, err);
        if (rc == 0) {
            regex_matches_open(&m, re, arg_bytes(call, 0, row), 0, true, &scratch);
            rc = use_substring(call, row, NULL, &m, err);
        }
        if (rc)
            call->failed = i;
        arena_reset(&scratch);
    }
    arena_done(&scratch);
    buf_done(&pattern);
    return rc;
}

KERNEL(regexp_match_no_flags)
{
    return use_matches(call, (struct places){0}, true, use_array, err);
}
KERNEL(regexp_match)
{
    return use_matches(call, (struct places){.letters = 2}, true, use_array, err);
}
KERNEL(textregexsubstr)
{
    return use_matches(call, (struct places){0}, true, use_substring, err);
}
KERNEL(regexp_like_no_flags)
{
    return use_matches(call, (struct places){0}, false, use_like, err);
}
KERNEL(regexp_like)
{
    return use_matches(call, (struct places){.letters = 2}, false, use_like, err);
}
KERNEL(regexp_count_no_start)
{
    return use_matches(call, (struct places){0}, false, use_count, err);
}
KERNEL(regexp_count_no_flags)
{
    return use_matches(call, (struct places){.start = 2}, false, use_count, err);
}
KERNEL(regexp_count)
{
    return use_matches(call, (struct places){.start = 2, .letters = 3}, false, use_count, err);
}
KERNEL(regexp_split_to_array_no_flags)
{
    return use_matches(call, (struct places){0}, false, use_split, err);
}
KERNEL(regexp_split_to_array)
{
    return use_matches(call, (struct places){.letters = 2}, false, use_split, err);
}
KERNEL(regexp_instr_no_start)
{
    return use_matches(call, (struct places){0}, false, use_place, err);
}
KERNEL(regexp_instr_no_n)
{
    return use_matches(call, (struct places){.start = 2}, false, use_place, err);
}
KERNEL(regexp_instr_no_endoption)
{
    return use_matches(call, (struct places){.start = 2, .nth = 3}, false, use_place, err);
}
KERNEL(regexp_instr_no_flags)
{
    return use_matches(call, (struct places){.start = 2, .nth = 3, .end = 4}, false, use_place,
                       err);
}
KERNEL(regexp_instr_no_subexpr)
{
    return use_matches(call, (struct places){.start = 2, .nth = 3, .end = 4, .letters = 5}, false,
                       use_place, err);
}
KERNEL(regexp_instr)
{
    return use_matches(call,
                       (struct places){.start = 2, .nth = 3, .end = 4, .letters = 5, .group = 6},
                       false, use_place, err);
}
KERNEL(regexp_substr_no_start)
{
    return use_matches(call, (struct places){0}, false, use_text, err);
}
KERNEL(regexp_substr_no_n)
{
    return use_matches(call, (struct places){.start = 2}, false, use_text, err);
}
KERNEL(regexp_substr_no_flags)
{
    return use_matches(call, (struct places){.start = 2, .nth = 3}, false, use_text, err);
}
KERNEL(regexp_substr_no_subexpr)
{
    return use_matches(call, (struct places){.start = 2, .nth = 3, .letters = 4}, false, use_text,
                       err);
}
KERNEL(regexp_substr)
{
    return use_matches(call, (struct places){.start = 2, .nth = 3, .letters = 4, .group = 5}, false,
                       use_text, err);
}
