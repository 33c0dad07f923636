/* Reading, building, input, output and sort order of tsvector values. */
#include "types/type/module/tsvector.h"

#include "base/runtime/compute.h"
#include "types/type/scalar/scalar_io.h"
#include "types/type/sort.h"

enum { TSVECTOR_BYTES_MAX = 1048575 };

/* ---- reading --------------------------------------------------------------------------------- */

uint32_t tsvector_count(const struct bytes_view *v)
{
    return load_le32(view_data(v));
}

struct ts_lexeme tsvector_lexeme(const struct bytes_view *v, uint32_t i)
{
    const uint8_t *head = view_data(v), *body = head + 4 + 4 * (size_t)load_le32(head);
    const uint8_t *at = body + (i ? load_le32(head + 4 * (size_t)i) : 0);
    const uint8_t *end = body + load_le32(head + 4 + 4 * (size_t)i);
    struct ts_lexeme lexeme = {.text = at + 2, .len = load_le16(at)};
    lexeme.positions = lexeme.text + lexeme.len;
    lexeme.n_positions = (uint32_t)(end - lexeme.positions) / 2;
    return lexeme;
}

int ts_compare_text(const uint8_t *a, uint32_t a_len, const uint8_t *b, uint32_t b_len)
{
    int cmp = memcmp(a, b, a_len < b_len ? a_len : b_len);
    return cmp ? cmp : (a_len > b_len) - (a_len < b_len);
}

uint32_t tsvector_find(const struct bytes_view *v, const uint8_t *text, uint32_t len, bool prefix,
                       uint32_t *first)
{
    uint32_t n = tsvector_count(v), lo = 0, hi = n;
    while (lo < hi) {
        uint32_t mid = (lo + hi) / 2;
        struct ts_lexeme l = tsvector_lexeme(v, mid);
        if (ts_compare_text(l.text, l.len, text, len) < 0)
            lo = mid + 1;
        else
            hi = mid;
    }
    *first = lo;
    for (hi = prefix || lo == n ? n : lo + 1; lo < hi;) {
        uint32_t mid = (lo + hi) / 2;
        struct ts_lexeme l = tsvector_lexeme(v, mid);
        if ((prefix ? l.len >= len : l.len == len) && memcmp(l.text, text, len) == 0)
            lo = mid + 1;
        else
            hi = mid;
    }
    return lo - *first;
}

/* ---- building ---- */

struct word {
    const uint8_t *text;
    /* The first four bytes of the text as an integer, which decides most comparisons. */
    uint32_t head;
    uint16_t len, position;
};

struct tsvector_builder tsvector_begin(struct arena *arena)
{
    return (struct tsvector_builder){arena, compute_buf(), TS_POSITIONS_MAX};
}

void tsvector_add(struct tsvector_builder *b, const uint8_t *text, uint32_t len, uint16_t position)
{
    struct word word = {text, 0, (uint16_t)len, position};
    for (uint32_t i = 0; i < sizeof word.head; i++)
        word.head = word.head << 8 | (i < len ? text[i] : 0);
    buf_put(&b->words, &word, sizeof word);
}

/* Orders occurrences by text and then by position. At equal positions the higher weight sorts
 * first, so it is the one that is kept. */
static int compare_words(const void *a, const void *b, void *ctx)
{
    const struct word *x = a, *y = b;
    if (x->head != y->head)
        return x->head < y->head ? -1 : 1;
    int cmp = ts_compare_text(x->text, x->len, y->text, y->len);
    if (!cmp)
        cmp = (x->position & TS_POSITION_MAX) - (y->position & TS_POSITION_MAX);
    return cmp ? cmp : y->position - x->position;
}

/* Writes the lexeme of words[0] with all its positions. Returns the number of entries of `words`
 * consumed. */
static size_t put_lexeme(const struct word *words, size_t n, uint32_t positions_max,
                         struct buf *body)
{
    uint32_t last = 0, kept = 0;
    size_t i = 0;
    buf_put_le16(body, words->len);
    buf_put(body, words->text, words->len);
    for (; i < n && words[i].head == words->head; i++) {
        if (i && ts_compare_text(words->text, words->len, words[i].text, words[i].len))
            break;
        if (compute_byte(i))
            return n;
        if ((words[i].position & TS_POSITION_MAX) == last || kept == positions_max)
            continue;
        buf_put_le16(body, words[i].position);
        last = words[i].position & TS_POSITION_MAX;
        kept++;
    }
    return i;
}

int tsvector_end(int rc, struct tsvector_builder *b, struct datum *out, struct err *err)
{
    struct word *words = (struct word *)b->words.data;
    size_t n = rc ? 0 : b->words.len / sizeof *words;
    struct buf value = compute_buf(), body = compute_buf();
    sort_items(words, n, sizeof *words, compare_words, NULL);
    buf_reserve(&value, 256);
    buf_reserve(&body, 256);
    buf_put_le32(&value, 0);
    for (size_t i = 0; i < n && body.len <= TSVECTOR_BYTES_MAX;) {
        i += put_lexeme(words + i, n - i, b->positions_max, &body);
        buf_put_le32(&value, (uint32_t)body.len);
    }
    if (body.len > TSVECTOR_BYTES_MAX)
        rc = err_set(err, ERR_PROGRAM_LIMIT_EXCEEDED,
                     "string is too long for tsvector (%zu bytes, max %d bytes)", body.len,
                     TSVECTOR_BYTES_MAX);
    store_le32(value.data, (uint32_t)(value.len / 4 - 1));
    buf_put(&value, body.data, body.len);
    buf_done(&body);
    buf_done(&b->words);
    return form_finish(rc, &value, b->arena, out, err);
}

/* ---- text ------------------------------------------------------------------------------------ */

int ts_syntax_error(const struct type_module_input *in, struct err *err)
{
    return err_set(err, ERR_SYNTAX_ERROR, "syntax error in %s: \"%.*s\"", type_info(in->type)->name,
                   err_shown(in->len), in->text);
}

int ts_read_word(const struct type_module_input *in, const char **at, const char *stops,
                 struct buf *out, struct err *err)
{
    const char *p = *at, *end = in->text + in->len;
    bool quoted = *p == '\'';
    buf_reset(out);
    for (p += quoted; out->len <= TS_LEXEME_BYTES_MAX; buf_put_u8(out, (uint8_t)*p++)) {
        if (p == end && quoted)
            return ts_syntax_error(in, err);
        if (p == end || (!quoted && (form_is_space(*p) || (out->len && strchr(stops, *p)))))
            break;
        if (quoted && *p == '\'' && (++p == end || *p != '\''))
            break;
        if (*p == '\\' && ++p == end)
            return err_set(err, ERR_SYNTAX_ERROR, "there is no escaped character: \"%.*s\"",
                           err_shown(in->len), in->text);
    }
    *at = p;
    if (out->len > TS_LEXEME_BYTES_MAX)
        return err_set(err, ERR_PROGRAM_LIMIT_EXCEEDED, "word is too long (max %d bytes)",
                       TS_LEXEME_BYTES_MAX);
    return out->len ? 0 : ts_syntax_error(in, err);
}

/* Parses a position list such as 1A,5. *at points to the colon before the list. */
static int read_positions(const struct type_module_input *in, const char **at,
                          struct tsvector_builder *b, const uint8_t *text, uint32_t len,
                          struct err *err)
{
    const char *p = *at, *end = in->text + in->len;
    do {
        uint32_t position = 0;
        int weight = 0;
        if (++p == end || !form_is_digit(*p))
            return ts_syntax_error(in, err);
        for (; p < end && form_is_digit(*p) && !compute_byte((size_t)(end - p)); p++)
            if ((position = position * 10 + (uint32_t)(*p - '0')) > TS_POSITION_MAX)
                position = TS_POSITION_MAX;
        if (!position)
            return err_set(err, ERR_SYNTAX_ERROR, "wrong position info in tsvector: \"%.*s\"",
                           err_shown(in->len), in->text);
        p = form_skip_signs(p, end, "dD");
        if (p < end && (*p == '*' || ts_weight_of(*p) >= 0)) {
            weight = *p == '*' ? 3 : ts_weight_of(*p);
            p++;
        }
        tsvector_add(b, text, len, (uint16_t)(position | (uint32_t)weight << TS_WEIGHT_SHIFT));
        int rc = type_check_room(in->arena, b->words.len, err);
        if (rc)
            return rc;
    } while (p < end && *p == ',');
    *at = p;
    return p == end || form_is_space(*p) ? 0 : ts_syntax_error(in, err);
}

static int tsvector_in(const struct type_module_input *in, struct datum *out, struct err *err)
{
    struct tsvector_builder b = tsvector_begin(in->arena);
    struct buf word = {0};
    const char *p = in->text, *end = p + in->len;
    int rc = 0;
    while (!rc && (p = form_skip_spaces(p, end)) < end) {
        rc = ts_read_word(in, &p, ":", &word, err);
        if (rc)
            break;
        const uint8_t *text = arena_memdup(in->arena, word.data, word.len);
        tsvector_add(&b, text, (uint32_t)word.len, 0);
        rc = p < end && *p == ':' ? read_positions(in, &p, &b, text, (uint32_t)word.len, err)
                                  : type_check_room(in->arena, b.words.len, err);
    }
    buf_done(&word);
    return tsvector_end(rc, &b, out, err);
}

void ts_put_word(const uint8_t *text, uint32_t len, struct buf *out)
{
    buf_put_u8(out, '\'');
    for (uint32_t i = 0; i < len; i++) {
        if (text[i] == '\'' || text[i] == '\\')
            buf_put_u8(out, text[i]);
        buf_put_u8(out, text[i]);
    }
    buf_put_u8(out, '\'');
}

static int tsvector_out(const struct type_env *env, uint32_t type, const struct datum *value,
                        struct buf *out, struct err *err)
{
    for (uint32_t i = 0, n = tsvector_count(&value->u.bytes); i < n; i++) {
        struct ts_lexeme l = tsvector_lexeme(&value->u.bytes, i);
        buf_put(out, " ", i > 0);
        ts_put_word(l.text, l.len, out);
        for (uint32_t k = 0; k < l.n_positions; k++) {
            uint16_t position = ts_position(&l, k), weight = position >> TS_WEIGHT_SHIFT;
            buf_put_u8(out, k ? ',' : ':');
            scalar_put_int(out, position & TS_POSITION_MAX);
            buf_put(out, &"DCBA"[weight], weight > 0);
        }
        compute_tick(1 + l.n_positions);
    }
    return 0;
}

/* ---- binary format: lexeme count, then each lexeme with its position count and positions ---- */

int ts_recv_word(const struct type_module_input *in, struct buf_reader *r, struct ts_lexeme *out,
                 struct err *err)
{
    size_t len = strnlen((const char *)r->at, buf_reader_left(r));
    const uint8_t *p = buf_take(r, len + 1);
    struct buf word = compute_buf();
    int rc = p ? form_recv_text(in->env, p, len, &word, err) : 0;
    if (!rc && (!word.len || word.len > TS_LEXEME_BYTES_MAX))
        rc = err_set(err, ERR_INVALID_BINARY_REPRESENTATION, "invalid %s: lexeme of %zu bytes",
                     type_info(in->type)->name, word.len);
    if (!rc)
        *out = (struct ts_lexeme){arena_memdup(in->arena, word.data, word.len), (uint32_t)word.len};
    buf_done(&word);
    return rc;
}

static int tsvector_recv(const struct type_module_input *in, struct buf_reader *r,
                         struct datum *out, struct err *err)
{
    struct tsvector_builder b = tsvector_begin(in->arena);
    int rc = 0;
    for (uint32_t n = buf_take_be32(r); !rc && n && !r->bad; n--) {
        struct ts_lexeme l = {0};
        if ((rc = ts_recv_word(in, r, &l, err)))
            break;
        tsvector_add(&b, l.text, l.len, 0);
        for (uint32_t k = buf_take_be16(r); k && !r->bad; k--)
            tsvector_add(&b, l.text, l.len, buf_take_be16(r));
        rc = type_check_room(in->arena, b.words.len, err);
    }
    return tsvector_end(rc, &b, out, err);
}

static int tsvector_send(const struct type_env *env, uint32_t type, const struct datum *value,
                         struct buf *out, struct err *err)
{
    uint32_t n = tsvector_count(&value->u.bytes);
    int rc = 0;
    buf_put_be32(out, n);
    for (uint32_t i = 0; !rc && i < n; i++) {
        struct ts_lexeme l = tsvector_lexeme(&value->u.bytes, i);
        rc = form_send_text(env, l.text, l.len, out, err);
        buf_put_u8(out, 0);
        buf_put_be16(out, (uint16_t)l.n_positions);
        for (uint32_t k = 0; k < l.n_positions; k++)
            buf_put_be16(out, ts_position(&l, k));
    }
    return rc;
}

/* ---- sort order as in PostgreSQL, which first compares its own storage size of the values ---- */

static void tsvector_key_append(const struct bytes_view *v, struct buf *out)
{
    uint32_t n = tsvector_count(v), bytes = 0;
    for (uint32_t i = 0; i < n; i++) {
        struct ts_lexeme l = tsvector_lexeme(v, i);
        bytes += l.len;
        if (l.n_positions)
            bytes += bytes % 2 + 2 + 2 * l.n_positions;
    }
    buf_put_be32(out, 4 * n + bytes);
    buf_put_be32(out, n);
    for (uint32_t i = 0; i < n; i++) {
        struct ts_lexeme l = tsvector_lexeme(v, i);
        buf_put_u8(out, l.n_positions == 0);
        buf_put(out, l.text, l.len);
        buf_put_u8(out, 0);
        buf_put_be16(out, (uint16_t)~l.n_positions);
        for (uint32_t k = 0; k < l.n_positions; k++) {
            uint16_t position = ts_position(&l, k);
            buf_put_be16(out, (uint16_t)~(position << 2 | position >> TS_WEIGHT_SHIFT));
        }
    }
}

const struct type_module tsvector_form = {.in = tsvector_in,
                                          .out = tsvector_out,
                                          .recv = tsvector_recv,
                                          .send = tsvector_send,
                                          .key_append = tsvector_key_append};
