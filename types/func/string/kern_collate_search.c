/* LIKE and substring searches under a nondeterministic collation. The arguments of each function
 * are the text, the collation's rules, and the pattern or substring.
 *
 * Equal strings can differ in length, so a search compares substrings of every length up to a
 * horizon. It can be canceled after each comparison. */

#include "base/config/optimization.h"
#include "types/func/kern_row.h"
#include "types/func/string/kern_collate.h"
#include "types/type/icu_library.h"
#include "types/type/scalar/text.h"

enum { ARG_TEXT, ARG_RULES, ARG_PATTERN, ARG_EXTRA };

struct search {
    struct kern_row *row;
    const struct collator *collator;
    const uint8_t *text;
    uint32_t len;
    /* The text before the last match, and the end of that match. */
    uint32_t piece_start, piece_end, match_end;
    /* No match that starts before `horizon_from` ends after `horizon`. */
    uint32_t horizon_from, horizon;
    size_t primary_bytes_max;
};

static int begin_search(struct kern_row *r, struct search *s, struct err *err)
{
    *s = (struct search){r, kern_collate_open(r, TYPE_TEXT, err), row_data(r, ARG_TEXT),
                         row_len(r, ARG_TEXT)};
    if (!s->collator)
        return err->code;

    /* A comparison cannot yield, and it ends with the shorter string. */
    uint32_t pattern_len = r->arg[ARG_PATTERN].null ? 0 : row_len(r, ARG_PATTERN);
    if (s->len > COLLATOR_TEXT_MAX && pattern_len > COLLATOR_TEXT_MAX)
        return err_set(err, ERR_PROGRAM_LIMIT_EXCEEDED,
                       "a pattern of %u bytes is too long for an ICU collation (the maximum is %d)",
                       pattern_len, COLLATOR_TEXT_MAX);
    return 0;
}

/* Returns the position of the next character, which is beyond the text if `at` is its end. */
static uint32_t step(const struct search *s, uint32_t at)
{
    if (at >= s->len || compute_over(1))
        return s->len + 1;
    return at + (uint32_t)text_char_len(s->text + at, s->text + s->len);
}

static bool is_equal(const struct search *s, uint32_t from, uint32_t to, const uint8_t *other,
                     size_t len)
{
    UErrorCode status = U_ZERO_ERROR;
    compute_tick(COMPUTE_BYTES(len));
    return s->collator->library->ucol_strcollUTF8(s->collator->icu, (const char *)s->text + from,
                                                  (int32_t)(to - from), (const char *)other,
                                                  (int32_t)len, &status) == UCOL_EQUAL;
}

/* ---- the horizon ---- */

/* Returns the size of the first level of a string's sort key. */
static size_t measure_primary(const struct search *s, const uint8_t *text, size_t len)
{
    enum { LEVEL_SEPARATOR = 1, FIRST_BYTES = 256 };
    struct buf key = {0};
    size_t size = 0;
    for (size_t room = FIRST_BYTES; size == key.len && room < INT32_MAX; room *= 2) {
        UCharIterator chars;
        UErrorCode status = U_ZERO_ERROR;
        uint32_t state[2] = {0};
        s->collator->library->uiter_setUTF8(&chars, (const char *)text, (int32_t)len);
        buf_reset(&key);
        int32_t filled = s->collator->library->ucol_nextSortKeyPart(
            s->collator->icu, &chars, state, buf_extend(&key, room), (int32_t)room, &status);
        for (size = 0; size < (size_t)filled && key.data[size] > LEVEL_SEPARATOR;)
            size++;
        compute_tick(COMPUTE_BYTES(len));
    }
    buf_done(&key);
    return size;
}

/* Returns the first character boundary at or after `at`, or the end of the text. */
static uint32_t align(const struct search *s, size_t at)
{
    while (at < s->len && U8_IS_TRAIL(s->text[at]))
        at++;
    return at < s->len ? (uint32_t)at : s->len;
}

/* Returns the last position at which a match that starts at `from` can end. Equal strings have the
 * same primary weights. Extending a string removes weights only by completing a contraction at one
 * of its ends. The slack covers those of the locales, and grows with custom rules. */
static uint32_t find_horizon(struct search *s, uint32_t from, const uint8_t *pattern, size_t len)
{
    enum { STRIDE_BYTES = 16, SLACK_BYTES = 32 };
    size_t slack = SLACK_BYTES + (size_t)row_len(s->row, ARG_RULES);
    if (from < s->horizon_from)
        return s->horizon;
    if (s->len - from <= len + slack || !OPTIMIZATION(collated_search_horizon))
        return s->len;
    if (!s->horizon_from)
        s->primary_bytes_max = measure_primary(s, pattern, len) + slack;
    uint32_t start = s->horizon_from = align(s, (size_t)from + STRIDE_BYTES);
    for (size_t width = s->primary_bytes_max + STRIDE_BYTES;; width *= 2) {
        s->horizon = width > COLLATOR_TEXT_MAX ? s->len : align(s, start + width);
        if (s->horizon == s->len ||
            measure_primary(s, s->text + start, s->horizon - start) > s->primary_bytes_max)
            return s->horizon;
    }
}

/* ---- LIKE ---- */

/* Reads the pattern up to its next wildcard into `out`, without the escape characters. */
static int read_literal(const uint8_t **at, const uint8_t *end, struct buf *out, struct err *err)
{
    buf_reset(out);
    while (*at < end && **at != '%' && **at != '_' && !compute_byte(out->len)) {
        if (**at == '\\' && ++*at == end)
            return err_set(err, ERR_INVALID_ESCAPE_SEQUENCE,
                           "LIKE pattern must not end with escape character");
        buf_put_u8(out, *(*at)++);
    }
    return compute_check(1, err);
}

static void fill(bool *flags, bool value, size_t count)
{
    enum { PIECE_BYTES = 256 * 1024 };
    for (; count > PIECE_BYTES; flags += PIECE_BYTES, count -= PIECE_BYTES) {
        memset(flags, value, PIECE_BYTES);
        compute_tick(COMPUTE_BYTES(PIECE_BYTES));
    }
    memset(flags, value, count);
}

/* Tracks the positions of the text at which the pattern so far can end, so nothing backtracks. */
ROW_KERNEL(collated_like)
{
    struct search s;
    if (begin_search(r, &s, err))
        return err->code;
    const uint8_t *at = row_data(r, ARG_PATTERN), *end = at + row_len(r, ARG_PATTERN);
    bool *reached = form_zeros(r->arena, s.len + 2, err);
    bool *next = reached ? form_zeros(r->arena, s.len + 2, err) : NULL;
    if (!next)
        return err->code;

    for (reached[0] = true; at < end && !compute_over(1); compute_copy(reached, next, s.len + 1)) {
        int wildcard = *at == '%' || *at == '_' ? *at++ : 0;
        if (!wildcard && read_literal(&at, end, r->text, err))
            return err->code;
        fill(next, false, s.len + 1);
        /* Before a %, only the earliest end of a match matters. */
        uint32_t last = s.len;
        s.horizon_from = 0;
        for (uint32_t from = 0; from <= last; from = step(&s, from)) {
            if (!reached[from])
                continue;
            if (wildcard == '%') {
                fill(next + from, true, s.len + 1 - from);
                break;
            }
            if (wildcard)
                next[step(&s, from)] = true;
            uint32_t horizon = wildcard ? 0 : find_horizon(&s, from, r->text->data, r->text->len);
            for (uint32_t to = at == end ? s.len : from; !wildcard && to <= last && to <= horizon;
                 to = step(&s, to)) {
                next[to] = next[to] || is_equal(&s, from, to, r->text->data, r->text->len);
                if (next[to] && at < end && *at == '%')
                    last = to;
            }
        }
    }
    return compute_check(0, err) ? err->code : give_bool(r, reached[s.len]);
}

ROW_KERNEL(collated_not_like)
{
    return kernel_row_collated_like(r, err) ? err->code : give_bool(r, !r->out.u.b);
}

/* ---- substrings ---- */

/* Finds the longest of the leftmost matches after the previous one. If there is none, it returns
 * false and the piece is the rest of the text. */
static bool find_next(struct search *s)
{
    uint32_t len = row_len(s->row, ARG_PATTERN);
    s->piece_start = s->match_end;
    for (uint32_t from = s->piece_start; len && from < s->len; from = step(s, from)) {
        uint32_t horizon = find_horizon(s, from, row_data(s->row, ARG_PATTERN), len);
        for (uint32_t to = step(s, from); to <= horizon; to = step(s, to))
            if (is_equal(s, from, to, row_data(s->row, ARG_PATTERN), len))
                s->match_end = to;
        s->piece_end = from;
        if (s->match_end > from)
            return true;
    }
    s->piece_end = s->len;
    return false;
}

static struct datum piece_of(const struct search *s)
{
    return datum_bytes(s->text + s->piece_start, s->piece_end - s->piece_start);
}

ROW_KERNEL(collated_strpos)
{
    struct search s;
    if (begin_search(r, &s, err))
        return err->code;
    int32_t position = row_len(r, ARG_PATTERN) == 0;
    if (find_next(&s))
        for (uint32_t at = 0; at <= s.piece_end; at = step(&s, at))
            position++;
    return compute_check(0, err) ? err->code : give_i32(r, position);
}

ROW_KERNEL(collated_replace)
{
    struct search s;
    int rc = begin_search(r, &s, err);
    for (bool has_more = true; !rc && has_more; rc = type_check_room(r->arena, r->text->len, err)) {
        has_more = find_next(&s);
        buf_put(r->text, s.text + s.piece_start, s.piece_end - s.piece_start);
        buf_put(r->text, row_data(r, ARG_EXTRA), has_more ? row_len(r, ARG_EXTRA) : 0);
    }
    return rc ? rc : give_text(r);
}

ROW_KERNEL(collated_split_part)
{
    struct search s;
    int32_t field = r->arg[ARG_EXTRA].u.i32;
    if (!field)
        return err_set(err, ERR_INVALID_PARAMETER_VALUE, "field position must not be zero");
    if (begin_search(r, &s, err))
        return err->code;
    if (field < 0) {
        struct search counting = s;
        for (field += 2; find_next(&counting);)
            field++;
    }
    while (field > 0 && find_next(&s) && field > 1)
        field--;
    return compute_check(0, err) ? err->code
                                 : give(r, field == 1 ? piece_of(&s) : datum_bytes("", 0));
}

/* string_to_array. A null delimiter splits the text into its characters. */
ROW_KERNEL(collated_split)
{
    struct search s;
    struct array_builder pieces;
    if (r->arg[ARG_TEXT].null || r->arg[ARG_RULES].null)
        return give_null(r);
    int rc = begin_search(r, &s, err);
    array_begin(&pieces, TYPE_TEXT);
    for (bool has_more = s.len > 0; !rc && has_more;
         rc = type_check_room(r->arena, pieces.bytes.len, err)) {
        if (r->arg[ARG_PATTERN].null) {
            s.piece_start = s.piece_end;
            s.piece_end += (uint32_t)text_char_len(s.text + s.piece_end, s.text + s.len);
            has_more = s.piece_end < s.len;
        } else {
            has_more = find_next(&s);
        }
        struct datum piece = piece_of(&s);
        piece.null =
            !r->arg[ARG_EXTRA].null &&
            is_equal(&s, s.piece_start, s.piece_end, row_data(r, ARG_EXTRA), row_len(r, ARG_EXTRA));
        array_add(&pieces, &piece);
    }
    return give_array(r, &pieces, rc);
}
