/* ts_headline, which returns the part of a text that best matches a query, with the query's words
 * highlighted.
 *
 * A cover is a minimal range of words that satisfies the query. By default the result is one
 * excerpt, which is the best cover extended or truncated to the requested number of words. With
 * MaxFragments, the result consists of the best fragments of all covers.
 */
#include <strings.h>

#include "types/search/dictionary.h"
#include "types/search/match.h"
#include "types/type/jsonb.h"
#include "types/type/scalar/scalar_io.h"

struct options {
    const char *start, *stop, *delimiter;
    int64_t words_min, words_max, short_bytes, fragments_max;
    bool all;
};

struct piece {
    struct token token;
    struct ts_lexeme lexeme;
    uint32_t position;
    bool asked; /* True if the query contains this token's lexeme. */
    bool shown;
};

/* A range of tokens. Both `from` and `to` are inclusive. */
struct token_range {
    int64_t from, to;
    int64_t words, asked;
};

struct headline {
    struct options o;
    struct dictionary *dictionary;
    struct ts_matcher matcher;
    struct buf list;
    struct piece *pieces;
    int64_t n;
    struct token_range cover;
};

/* ---- options: name = value, ... -------------------------------------------------------------- */

static int set_option(struct options *o, const char *name, const char *value, struct err *err)
{
    const char *const names[] = {"MinWords", "MaxWords", "ShortWord",        "MaxFragments",
                                 "StartSel", "StopSel",  "FragmentDelimiter"};
    int64_t *const numbers[] = {&o->words_min, &o->words_max, &o->short_bytes, &o->fragments_max};
    const char **const texts[] = {&o->start, &o->stop, &o->delimiter};
    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        if (strcasecmp(name, names[i]) != 0)
            continue;
        if (i < 4)
            return scalar_int_in(value, strlen(value), INT32_MIN, INT32_MAX, "integer", numbers[i],
                                 err);
        *texts[i - 4] = value;
        return strlen(value) <= INT16_MAX
                   ? 0
                   : err_set(err, ERR_INVALID_PARAMETER_VALUE,
                             "value for \"%s\" is too long (%zu bytes, max %d bytes)", names[i],
                             strlen(value), INT16_MAX);
    }
    if (strcasecmp(name, "HighlightAll") != 0)
        return err_set(err, ERR_INVALID_PARAMETER_VALUE, "unrecognized headline parameter: \"%s\"",
                       name);
    struct err not_boolean;
    if (scalar_bool_in(value, strlen(value), &o->all, &not_boolean))
        o->all = false;
    return 0;
}

/* Parses a bare word or a quoted string at *at and advances *at. Inside quotes, a doubled quote
 * stands for one quote. Returns NULL if the closing quote is missing. */
static const char *take_option_word(const char **at, const char *stops, struct buf *word,
                                    struct arena *arena)
{
    const char *p = *at + strspn(*at, " \t\n\r");
    const char *quote = *p == '"' || *p == '\'' ? p++ : NULL;
    buf_reset(word);
    for (; *p && (quote || !(form_is_space(*p) || (word->len && strchr(stops, *p)))); p++) {
        if (quote && *p == *quote && *++p != *quote) {
            quote = NULL;
            break;
        }
        buf_put_u8(word, (uint8_t)*p);
    }
    *at = p + strspn(p, " \t\n\r");
    return quote ? NULL : arena_strdup(arena, buf_text(word));
}

static int read_options(struct kern_row *r, struct options *o, struct err *err)
{
    const char *all = kern_row_options(r, 2, err), *p = all;
    if (!all)
        return err->code;
    *o = (struct options){"<b>", "</b>", " ... ", 15, 35, 3};
    while (*(p += strspn(p, " \t\n\r,"))) {
        const char *name = take_option_word(&p, "=", r->text, r->arena);
        const char *value =
            name && *p == '=' && *++p ? take_option_word(&p, ",", r->text, r->arena) : NULL;
        if (!value)
            return err_set(err, ERR_SYNTAX_ERROR, "invalid parameter list format: \"%s\"", all);
        int rc = set_option(o, name, value, err);
        if (rc || (rc = type_check_room(r->arena, 0, err)))
            return rc;
    }
    const char *fault = o->all                         ? NULL
                        : o->words_min >= o->words_max ? "MinWords should be less than MaxWords"
                        : o->words_min <= 0            ? "MinWords should be positive"
                        : o->short_bytes < 0           ? "ShortWord should be >= 0"
                        : o->fragments_max < 0         ? "MaxFragments should be >= 0"
                                                       : NULL;
    buf_reset(r->text);
    return fault ? err_set(err, ERR_INVALID_PARAMETER_VALUE, "%s", fault) : 0;
}

/* ---- tokens and covers ---- */

static bool matches_query_node(const struct piece *piece, const struct ts_node *node)
{
    uint32_t len = piece->lexeme.len;
    return node->kind == TS_LEXEME && (node->prefix ? len >= node->len : len == node->len) &&
           memcmp(piece->lexeme.text, node->text, node->len) == 0;
}

static int read_pieces(struct headline *h, const uint8_t *text, size_t len, struct err *err)
{
    const struct tsquery *q = &h->matcher.query;
    struct lexeme_reader words = lexeme_reader_open(h->dictionary, text, len, h->matcher.arena);
    int rc;
    buf_reset(&h->list);
    while (!(rc = lexeme_reader_next(&words, err)) && words.token.kind) {
        struct piece piece = {words.token, words.lexeme, words.position};
        for (uint32_t i = 0; piece.lexeme.len && !piece.asked && i < q->n; i++)
            piece.asked = matches_query_node(&piece, &q->nodes[i]);
        buf_put(&h->list, &piece, sizeof piece);
        compute_tick(q->n / 16);
        if ((rc = type_check_room(words.arena, h->list.len, err)))
            break;
    }
    h->pieces = (struct piece *)h->list.data;
    h->n = (int64_t)(h->list.len / sizeof *h->pieces);
    return rc;
}

static bool is_word(const struct headline *h, int64_t i)
{
    enum token_kind kind = h->pieces[i].token.kind;
    return kind != TOKEN_BLANK && kind != TOKEN_TAG && !token_is_whole(kind);
}

/* Returns true if an excerpt should not begin or end with token i, because it is a short word, a
 * number or punctuation that does not appear in the query. */
static bool is_poor_end(const struct headline *h, int64_t i)
{
    const uint32_t poor = 1 << TOKEN_SCIENTIFIC | 1 << TOKEN_VERSION | 1 << TOKEN_DECIMAL |
                          1 << TOKEN_SIGNED | 1 << TOKEN_UNSIGNED | 1 << TOKEN_PROTOCOL |
                          1 << TOKEN_ENTITY;
    const struct piece *p = &h->pieces[i];
    return !p->asked &&
           (!is_word(h, i) || poor >> p->token.kind & 1 || p->token.len <= h->o.short_bytes);
}

/* Updates the word counts of range `s` for token i. `sign` is 1 when the token is added to the
 * range and -1 when it is removed. */
static void count(const struct headline *h, struct token_range *s, int64_t i, int64_t sign)
{
    s->words += sign * is_word(h, i);
    s->asked += sign * h->pieces[i].asked;
    if (i % 64 == 0)
        compute_tick(4);
}

static enum ts_answer find_in_cover(const void *ctx, const struct ts_node *node, uint32_t at,
                                    struct buf *places)
{
    const struct headline *h = ctx;
    enum ts_answer answer = TS_NO;
    compute_tick((uint32_t)(h->cover.to - h->cover.from) / 32);
    for (int64_t i = h->cover.from; i <= h->cover.to; i++) {
        if (!h->pieces[i].asked || !matches_query_node(&h->pieces[i], node))
            continue;
        if (!places)
            return TS_YES;
        buf_put(places, &h->pieces[i].position, sizeof(uint32_t));
        answer = TS_YES;
    }
    return answer;
}

/* Advances h->cover to the next cover that starts after the current one and is short enough to
 * show. Sets *found to false if there is none. */
static int next_cover(struct headline *h, bool *found, struct err *err)
{
    int64_t longest = h->o.words_max > 10 ? 10 * h->o.words_max : 100;
    if (h->o.fragments_max > 0)
        longest = (longest < INT32_MAX ? longest : INT32_MAX) * h->o.fragments_max;
    struct token_range *c = &h->cover;
    *found = false;
    while (++c->from < h->n) {
        if (!h->pieces[c->from].asked)
            continue;
        for (c->to = c->from; c->to < h->n && c->to - c->from < longest; c->to++) {
            int rc =
                h->pieces[c->to].asked
                    ? ts_match(&h->matcher, &(struct ts_document){find_in_cover, h}, found, err)
                    : 0;
            if (rc || *found)
                return rc;
        }
    }
    return 0;
}

static void show(struct headline *h, struct token_range s)
{
    for (int64_t i = s.from; i <= s.to; i++)
        h->pieces[i].shown = true;
}

/* Returns the range that starts at token `from` and extends to token `to`, stopping early once it
 * has `most` words. */
static struct token_range take_words(const struct headline *h, int64_t from, int64_t to,
                                     int64_t most)
{
    struct token_range s = {from, from - 1};
    while (s.to < to && s.words < most)
        count(h, &s, ++s.to, 1);
    return s;
}

/* ---- one excerpt ----------------------------------------------------------------------------- */

static struct token_range fit_cover(const struct headline *h)
{
    const struct options *o = &h->o;
    struct token_range s = take_words(h, h->cover.from, h->cover.to, o->words_max);
    if (s.words == o->words_max) {
        for (int64_t i = s.to + (s.to < h->cover.to); s.words > o->words_min && is_poor_end(h, i);
             s.to = --i)
            count(h, &s, i, -1);
        return s;
    }
    while (s.to + 1 < h->n && s.words < o->words_max &&
           (s.words < o->words_min || is_poor_end(h, s.to)))
        count(h, &s, ++s.to, 1);
    for (bool wants = s.words < o->words_min; wants && s.from > 0;) {
        count(h, &s, --s.from, 1);
        wants = s.words < o->words_max && (s.words < o->words_min || is_poor_end(h, s.from));
    }
    return s;
}

static int show_excerpt(struct headline *h, struct err *err)
{
    struct token_range best = take_words(h, 0, h->n - 1, h->o.words_min);
    int64_t best_score = -1;
    bool found;
    int rc;
    while (!(rc = next_cover(h, &found, err)) && found) {
        struct token_range s = fit_cover(h);
        int64_t score = (s.to >= h->cover.to ? 4 * h->n : 0) + 2 * s.asked + !is_poor_end(h, s.to);
        if (score > best_score) {
            best = s;
            best_score = score;
        }
    }
    show(h, best);
    return rc;
}

/* ---- fragments ------------------------------------------------------------------------------- */

/* Splits the current cover into fragments of at most MaxWords words, each of which begins and ends
 * with a query word, and appends them to `out`. */
static void split_cover(const struct headline *h, struct buf *out)
{
    for (int64_t from = h->cover.from; from <= h->cover.to;) {
        while (!h->pieces[from].asked)
            from++;
        struct token_range s = take_words(h, from, h->cover.to, h->o.words_max);
        s.to += s.to < h->cover.to;
        for (; !h->pieces[s.to].asked; s.to--)
            s.words -= is_word(h, s.to);
        buf_put(out, &s, sizeof s);
        from = s.to + 1;
    }
}

static struct token_range widen(const struct headline *h, struct token_range s)
{
    const struct token_range core = s;
    int64_t half = s.words + (h->o.words_max - s.words) / 2;
    while (s.from > 0 && s.words < half && !h->pieces[s.from - 1].shown)
        count(h, &s, --s.from, 1);
    while (s.from < core.from && is_poor_end(h, s.from))
        count(h, &s, s.from++, -1);
    while (s.to + 1 < h->n && s.words < h->o.words_max && !h->pieces[s.to + 1].shown)
        count(h, &s, ++s.to, 1);
    while (s.to > core.to && is_poor_end(h, s.to))
        s.to--;
    return s;
}

static int show_fragments(struct headline *h, struct err *err)
{
    struct buf list = compute_buf();
    bool found;
    int rc = 0;
    while (!rc && !(rc = next_cover(h, &found, err)) && found) {
        split_cover(h, &list);
        rc = type_check_room(h->matcher.arena, list.len, err);
    }
    struct token_range *all = (struct token_range *)list.data;
    size_t n = list.len / sizeof *all;
    if (!n)
        show(h, take_words(h, 0, h->n - 1, h->o.words_min));
    for (int64_t shown = 0; !rc && n && shown < h->o.fragments_max; shown++) {
        struct token_range best = all[0];
        for (size_t i = 1; i < n; i++)
            if (all[i].asked > best.asked ||
                (all[i].asked == best.asked && all[i].words < best.words))
                best = all[i];
        best = widen(h, best);
        show(h, best);
        size_t kept = 0;
        for (size_t i = 0; i < n; i++)
            if (all[i].to < best.from || all[i].from > best.to)
                all[kept++] = all[i];
        rc = compute_check((uint32_t)(n / 8), err);
        n = kept;
    }
    buf_done(&list);
    return rc;
}

/* ---- output ---- */

static int put_headline(struct headline *h, const uint8_t *text, size_t len, struct buf *out,
                        struct err *err)
{
    int rc = read_pieces(h, text, len, err);
    bool any = false;
    h->cover.from = -1;
    if (!rc && h->o.all && !h->o.fragments_max)
        show(h, (struct token_range){0, h->n - 1});
    else if (!rc)
        rc = h->o.fragments_max ? show_fragments(h, err) : show_excerpt(h, err);
    for (int64_t i = 0; !rc && i < h->n; i++) {
        const struct piece *p = &h->pieces[i];
        if (!p->shown)
            continue;
        buf_put_text(out, any && !p[-1].shown ? h->o.delimiter : "");
        any = true;
        if (p->token.kind == TOKEN_TAG && !h->o.all) {
            buf_put_u8(out, ' ');
        } else if (!token_is_whole(p->token.kind)) {
            buf_put_text(out, p->asked ? h->o.start : "");
            buf_put(out, p->token.text, p->token.len);
            buf_put_text(out, p->asked ? h->o.stop : "");
        }
        rc = type_check_room(h->matcher.arena, out->len, err);
    }
    return rc;
}

/* Writes the JSON document to `out` without whitespace between tokens, replacing each string value
 * with its headline. */
static int put_json(struct headline *h, const struct buf *document, struct buf *out,
                    struct err *err)
{
    struct json_reader json;
    struct buf string = compute_buf();
    bool wants_comma = false;
    int rc = 0;
    json_open(&json, document->data, document->len, true);
    while (!rc && !(rc = json_next(&json, err)) && json.event != JSON_DONE) {
        enum json_event event = json.event;
        buf_put(out, ",", wants_comma && event != JSON_ARRAY_END && event != JSON_OBJECT_END);
        wants_comma = event != JSON_ARRAY && event != JSON_OBJECT && event != JSON_KEY;
        if (event != JSON_STRING) {
            buf_put(out, json.token, (size_t)(json.token_end - json.token));
            buf_put(out, ":", event == JSON_KEY);
            continue;
        }
        buf_reset(&string);
        rc = put_headline(h, json.value.data, json.value.len, &string, err);
        json_put_string(string.data, string.len, out);
        if (!rc)
            rc = type_check_room(h->matcher.arena, out->len, err);
    }
    json_close(&json);
    buf_done(&string);
    return rc;
}

/* ts_headline([config,] text or json or jsonb, query [, options]). */
ROW_KERNEL(ts_headline)
{
    struct headline h = {.list = compute_buf()};
    struct buf document = compute_buf();
    uint32_t type = r->call->result_type;
    int rc = dictionary_of_row(r, &h.dictionary, err);
    if (rc || (rc = read_options(r, &h.o, err)))
        return rc;
    h.matcher = ts_matcher_open(&r->arg[1].u.bytes, r->arena);
    if (type == TYPE_TEXT)
        rc = put_headline(&h, row_data(r, 0), row_len(r, 0), r->text, err);
    else if (!(rc = type_out(r->call->env, type, &r->arg[0], &document, err)))
        rc = put_json(&h, &document, r->text, err);
    ts_matcher_close(&h.matcher);
    buf_done(&h.list);
    buf_done(&document);
    if (!rc && type == TYPE_JSONB)
        return jsonb_in(buf_text(r->text), r->text->len, r->arena, &r->out, err);
    return rc ? rc : give_text(r);
}
