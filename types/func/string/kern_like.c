/* LIKE and ILIKE. A constant pattern of plain pieces between % is matched by searching for the
 * pieces; others by a matcher that backs up to the last % only, which is enough and linear in
 * practice. */
#include "base/config/optimization.h"
#include "base/simd/simd.h"
#include "types/func/kern.h"
#include "types/type/scalar/text.h"

enum { PIECES_MAX = 16 };

struct piece {
    uint32_t at, len; /* in `text` */
};

struct like_state {
    struct func_state base;
    struct bytes_view pattern; /* what it was made from */
    uint8_t *bytes;            /* room of `cap`: the pattern, then its pieces' text */
    uint32_t cap;
    uint8_t *text;
    bool simple;     /* pieces and % only */
    bool from_start; /* the first piece is anchored */
    bool to_end;     /* the last piece is anchored */
    uint32_t n;
    struct piece pieces[PIECES_MAX];
};

static int ends_in_escape(struct err *err)
{
    return err_set(err, ERR_INVALID_ESCAPE_SEQUENCE,
                   "LIKE pattern must not end with escape character");
}

/* Cuts a pattern into its plain pieces; simple stays false where _ occurs or there are too many. */
static void cut_pattern(struct like_state *st, const uint8_t *p, uint32_t len)
{
    uint32_t out = 0;
    bool open = false;
    st->n = 0;
    st->simple = false;
    st->from_start = len == 0 || p[0] != '%';
    st->to_end = true;
    for (uint32_t i = 0; i < len; i++) {
        if (p[i] == '_')
            return;
        if (p[i] == '%') {
            open = false;
            st->to_end = false;
            continue;
        }
        if (p[i] == '\\' && ++i == len)
            return; /* the matcher reports it, if it gets there */
        if (!open) {
            if (st->n == PIECES_MAX)
                return;
            st->pieces[st->n++] = (struct piece){.at = out};
            open = true;
        }
        st->to_end = true;
        st->text[out++] = p[i];
        st->pieces[st->n - 1].len++;
    }
    st->simple = true;
}

static bool match_pieces(const struct like_state *st, const uint8_t *p, uint32_t len)
{
    const uint8_t *end = p + len;
    uint32_t first = 0, last = st->n;
    if (st->n == 0)
        return !st->from_start || len == 0;
    if (st->from_start) {
        const struct piece *x = &st->pieces[0];
        if (len < x->len || memcmp(p, st->text + x->at, x->len) != 0)
            return false;
        if (st->n == 1 && st->to_end)
            return len == x->len;
        p += x->len;
        first = 1;
    }
    if (st->to_end && last > first) {
        const struct piece *x = &st->pieces[--last];
        if ((size_t)(end - p) < x->len || memcmp(end - x->len, st->text + x->at, x->len) != 0)
            return false;
        end -= x->len;
    }
    for (uint32_t i = first; i < last; i++) {
        const struct piece *x = &st->pieces[i];
        const uint8_t *at = kern_find(p, end, st->text + x->at, x->len);
        if (!at)
            return false;
        p = at + x->len;
    }
    return true;
}

static size_t count_plain_bytes(const uint8_t *p, const uint8_t *p_end)
{
    const uint8_t *q = p;
    while (q < p_end && *q != '%' && *q != '_' && *q != '\\')
        q++;
    return (size_t)(q - p);
}

/* General matcher. chars: _ takes a character (else a byte). It searches for the plain bytes that
 * follow a %, so a pattern that differs from row to row needs no preparation. */
static int match_general(const uint8_t *s, const uint8_t *s_end, const uint8_t *p,
                         const uint8_t *p_end, bool chars, bool *out, struct err *err)
{
    const uint8_t *back_p = NULL, *back_s = NULL;
    size_t plain_len = 0, steps = 0;
    *out = false;
    for (;; steps++) {
        if (steps >= 8192) {
            steps = 0;
            if (compute_check(300, err))
                return err->code;
        }
        if (p < p_end && *p == '%') {
            while (p < p_end && *p == '%')
                p++;
            if (p == p_end) {
                *out = true;
                return 0;
            }
            back_p = p;
            back_s = s;
            plain_len = count_plain_bytes(p, p_end);
        }
        if (p == back_p && plain_len) {
            back_s = kern_find(s, s_end, p, plain_len);
            if (!back_s)
                return 0;
            steps += plain_len + (size_t)(back_s - s) / 8;
            s = back_s + plain_len;
            p += plain_len;
            continue;
        }
        if (s == s_end && p == p_end) {
            *out = true;
            return 0;
        }
        bool ok = false;
        if (p < p_end && s < s_end) {
            if (*p == '_') {
                s += chars ? text_char_len(s, s_end) : 1;
                p++;
                ok = true;
            } else {
                const uint8_t *q = p;
                if (*q == '\\' && ++q == p_end)
                    return ends_in_escape(err);
                ok = *q == *s;
                if (ok) {
                    p = q + 1;
                    s++;
                }
            }
        }
        if (ok)
            continue;
        if (!back_p || back_s >= s_end)
            return 0;
        back_s += chars ? text_char_len(back_s, s_end) : 1;
        s = back_s;
        p = back_p;
    }
}

/* The state is made anew in place when the pattern changes (a parameter of an apply). */
static struct like_state *get_state(struct func_call *call, const struct bytes_view *pattern)
{
    struct like_state *st = (struct like_state *)*call->state;
    if (st && view_equal(&st->pattern, pattern))
        return st;
    if (!st) {
        st = arena_new(call->keep, struct like_state);
        *call->state = &st->base;
    }
    if (st->cap < 2 * pattern->len + 2) {
        st->cap = 4 * pattern->len + 64;
        st->bytes = arena_alloc(call->keep, st->cap);
    }
    memmove(st->bytes, view_data(pattern), pattern->len);
    st->pattern = view_of(st->bytes, pattern->len);
    st->text = st->bytes + pattern->len;
    cut_pattern(st, view_data(&st->pattern), pattern->len);
    return st;
}

/* Returns the piece that is searched for in many strings at once, or NULL. Its length is limited
 * because the search is not linear in the worst case. */
static const struct piece *choose_search_piece(const struct like_state *st)
{
    enum { SEARCH_BYTES_MAX = 32 };
    const struct piece *longest = NULL;
    if (!st->simple || st->from_start || st->to_end)
        return NULL;
    for (const struct piece *p = st->pieces; p < st->pieces + st->n; p++)
        if (p->len <= SEARCH_BYTES_MAX && (!longest || p->len > longest->len))
            longest = p;
    return longest;
}

/* Returns the index after the strings, from the `first` on, that follow each other in memory. */
static uint32_t find_adjacent_end(const struct func_call *call, uint32_t first,
                                  const uint8_t **end)
{
    enum { ADJACENT_BYTES_MAX = 8192 };
    const struct bytes_view *views = call->args[0].data;
    const uint8_t *start = view_data(&views[call_row(call, first)]);
    size_t bytes = 0;
    uint32_t i = first;
    for (; i < call->n; i++) {
        const struct bytes_view *v = &views[call_row(call, i)];
        if (v->len <= VIEW_INLINE || v->ptr != start + bytes || bytes + v->len > ADJACENT_BYTES_MAX)
            break;
        bytes += v->len;
    }
    *end = start + bytes;
    return i;
}

/* The strings of a block are adjacent. One search runs across them, and only the strings in which
 * the piece starts are matched with the pattern. */
static void like_adjacent_rows(struct func_call *call, const struct like_state *st,
                               const struct piece *piece, bool negate)
{
    const struct simd_kernels *kernels = simd();
    const struct bytes_view *views = call->args[0].data;
    uint8_t *out = call->out->data;
    for (uint32_t i = 0; i < call->n;) {
        const uint8_t *end, *found = NULL;
        uint32_t stop = find_adjacent_end(call, i, &end);
        if (stop <= i + 1) {
            uint32_t row = call_row(call, i++);
            out[row] = match_pieces(st, view_data(&views[row]), views[row].len) != negate;
            continue;
        }
        compute_tick(stop - i);
        for (; i < stop; i++) {
            uint32_t row = call_row(call, i), len = views[row].len;
            const uint8_t *text = views[row].ptr;
            if (!found || found < text) {
                found = kernels->find(text, (size_t)(end - text), st->text + piece->at, piece->len);
                found = found ? found : end;
            }
            out[row] = (found < text + len && match_pieces(st, text, len)) != negate;
        }
    }
}

static int like_rows(struct func_call *call, bool negate, bool chars, struct err *err)
{
    struct like_state *st =
        call->args[1].form == VEC_CONST && call->n ? get_state(call, arg_bytes(call, 1, 0)) : NULL;
    const struct piece *piece = st ? choose_search_piece(st) : NULL;
    if (piece && call->args[0].form == VEC_FLAT && call->n >= OPTIMIZATION(dense_kernel_rows)) {
        like_adjacent_rows(call, st, piece, negate);
        return 0;
    }
    for (uint32_t i = 0; i < call->n; i++) {
        uint32_t row = call_row(call, i);
        const struct bytes_view *v = arg_bytes(call, 0, row), *w = arg_bytes(call, 1, row);
        bool match;
        if (st && st->simple) {
            match = match_pieces(st, view_data(v), v->len);
        } else {
            int rc = match_general(view_data(v), view_data(v) + v->len, view_data(w),
                                   view_data(w) + w->len, chars, &match, err);
            if (rc)
                return fail_row(call, i, rc);
        }
        out_bool(call, row, match != negate);
    }
    return 0;
}

KERNEL(textlike)
{
    return like_rows(call, false, true, err);
}
KERNEL(textnlike)
{
    return like_rows(call, true, true, err);
}
KERNEL(namelike)
{
    return like_rows(call, false, true, err);
}
KERNEL(namenlike)
{
    return like_rows(call, true, true, err);
}
KERNEL(bytealike)
{
    return like_rows(call, false, false, err);
}
KERNEL(byteanlike)
{
    return like_rows(call, true, false, err);
}

/* ILIKE: both sides in lower case. */
static int ilike_rows(struct func_call *call, bool negate, struct err *err)
{
    struct buf text = compute_buf(), pattern = compute_buf();
    int rc = 0;
    for (uint32_t i = 0; i < call->n && rc == 0; i++) {
        uint32_t row = call_row(call, i);
        const struct bytes_view *v = arg_bytes(call, 0, row), *w = arg_bytes(call, 1, row);
        bool match;
        buf_reset(&text);
        text_lower(view_data(v), v->len, &text);
        if (i == 0 || call->args[1].form != VEC_CONST) {
            buf_reset(&pattern);
            text_lower(view_data(w), w->len, &pattern);
        }
        buf_reserve(&text, 1);
        buf_reserve(&pattern, 1);
        rc = match_general(text.data, text.data + text.len, pattern.data,
                           pattern.data + pattern.len, true, &match, err);
        if (rc)
            call->failed = i;
        else
            out_bool(call, row, match != negate);
    }
    buf_done(&text);
    buf_done(&pattern);
    return rc;
}

KERNEL(texticlike)
{
    return ilike_rows(call, false, err);
}
KERNEL(texticnlike)
{
    return ilike_rows(call, true, err);
}
KERNEL(nameiclike)
{
    return ilike_rows(call, false, err);
}
KERNEL(nameicnlike)
{
    return ilike_rows(call, true, err);
}

/* ---- ESCAPE: the pattern rewritten with backslash as its escape ------------------------------ */

static int rewrite_escape(const struct bytes_view *pattern, const struct bytes_view *esc,
                          struct buf *out, struct err *err)
{
    const uint8_t *p = view_data(pattern), *end = p + pattern->len, *e = view_data(esc);
    uint32_t n = esc->len ? text_char_len(e, e + esc->len) : 0;
    if (n != esc->len) {
        err_set(err, ERR_INVALID_ESCAPE_SEQUENCE, "invalid escape string");
        return err_hint(err, "Escape string must be empty or one character.");
    }
    if (n == 1 && *e == '\\') {
        buf_put(out, p, pattern->len);
        return 0;
    }
    while (p < end) {
        uint32_t m = text_char_len(p, end);
        if (n && m == n && memcmp(p, e, n) == 0) {
            buf_put_u8(out, '\\');
            p += n;
            if (p < end) {
                m = text_char_len(p, end);
                buf_put(out, p, m);
                p += m;
            }
            continue;
        }
        if (*p == '\\')
            buf_put_u8(out, '\\');
        buf_put(out, p, m);
        p += m;
    }
    return 0;
}

static int write_escaped(struct func_call *call, uint32_t row, struct buf *text, struct err *err)
{
    return rewrite_escape(arg_bytes(call, 0, row), arg_bytes(call, 1, row), text, err);
}

KERNEL(like_escape)
{
    return kern_write_texts(call, write_escaped, err);
}
KERNEL(like_escape_bytea)
{
    return kern_write_texts(call, write_escaped, err);
}
