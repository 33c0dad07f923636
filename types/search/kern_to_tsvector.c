/* Functions that convert text to tsvector and tsquery (to_tsvector and the to_tsquery family), and
 * the debugging functions for the parser and dictionaries. */
#include <strings.h>

#include "types/search/dictionary.h"
#include "types/search/match.h"
#include "types/type/jsonb.h"
#include "types/type/scalar/text.h"

/* ---- vectors --------------------------------------------------------------------------------- */

struct indexing {
    struct dictionary *dictionary;
    struct tsvector_builder vector;
    uint32_t position;
};

static struct indexing begin_indexing(struct dictionary *d, struct arena *arena)
{
    struct indexing x = {d, tsvector_begin(arena)};
    /* PostgreSQL keeps this many positions per lexeme when it parses a text. */
    x.vector.positions_max = TS_POSITIONS_MAX - 1;
    return x;
}

/* Adds the lexemes of a text to the tsvector being built. One position is skipped after the text,
 * so that a phrase cannot match across two texts. */
static int index_text(struct indexing *x, const uint8_t *text, size_t len, struct err *err)
{
    struct lexeme_reader words = lexeme_reader_open(x->dictionary, text, len, x->vector.arena);
    size_t before = x->vector.words.len;
    int rc;
    words.position = x->position;
    while (!(rc = lexeme_reader_next(&words, err)) && words.token.kind) {
        if (!words.lexeme.len)
            continue;
        tsvector_add(&x->vector, words.lexeme.text, words.lexeme.len, (uint16_t)words.position);
        if ((rc = type_check_room(words.arena, x->vector.words.len, err)))
            break;
    }
    x->position =
        words.position + (x->vector.words.len > before && words.position < TS_POSITION_MAX);
    return rc;
}

static int make_vector(struct kern_row *r, struct dictionary *d, struct datum *out, struct err *err)
{
    struct indexing x = begin_indexing(d, r->arena);
    return tsvector_end(index_text(&x, row_data(r, 0), row_len(r, 0), err), &x.vector, out, err);
}

ROW_KERNEL(to_tsvector)
{
    struct dictionary *d;
    int rc = dictionary_of_row(r, &d, err);
    return rc ? rc : make_vector(r, d, &r->out, err);
}

/* Parses the filter argument of json_to_tsvector, such as "string" or ["key", "numeric"], into a
 * bit mask indexed by enum json_event. */
static int read_json_filter(struct jsonb filter, uint32_t *events, struct err *err)
{
    static const struct {
        const char *name;
        uint32_t events;
    } names[] = {{"string", 1 << JSON_STRING},
                 {"numeric", 1 << JSON_NUMBER},
                 {"boolean", 1 << JSON_TRUE | 1 << JSON_FALSE},
                 {"key", 1 << JSON_KEY},
                 {"all", 1 << JSON_STRING | 1 << JSON_NUMBER | 1 << JSON_TRUE | 1 << JSON_FALSE |
                             1 << JSON_KEY}};
    if (jsonb_kind(filter) == JSON_OBJECT)
        return err_set(err, ERR_INVALID_PARAMETER_VALUE,
                       "wrong flag type, only arrays and scalars are allowed");
    bool one = jsonb_is_scalar(filter);
    *events = 0;
    for (uint32_t i = 0; i < (one ? 1 : jsonb_count(filter)); i++) {
        struct jsonb item = one ? filter : jsonb_item(filter, i);
        if (jsonb_kind(item) != JSON_STRING)
            return err_set(err, ERR_INVALID_PARAMETER_VALUE, "flag array element is not a string");
        struct datum name = jsonb_scalar(item);
        const char *text = (const char *)view_data(&name.u.bytes);
        size_t k = 0, len = name.u.bytes.len, n = sizeof names / sizeof *names;
        while (k < n &&
               (strlen(names[k].name) != len || strncasecmp(names[k].name, text, len) != 0))
            k++;
        if (k == n)
            return err_set(err, ERR_INVALID_PARAMETER_VALUE, "wrong flag in flag array: \"%.*s\"",
                           err_shown(len), text);
        *events |= names[k].events;
    }
    return 0;
}

/* Converts a json or jsonb document to a tsvector, with an optional filter on value types. */
ROW_KERNEL(json_to_tsvector)
{
    struct dictionary *d;
    uint32_t events = 1 << JSON_STRING;
    int rc = dictionary_of_row(r, &d, err);
    if (!rc && r->n_args == 2)
        rc = read_json_filter(jsonb_of(&r->arg[1].u.bytes), &events, err);
    if (!rc)
        rc = type_out(r->call->env, r->call->info->args[r->call->n_args - r->n_args], &r->arg[0],
                      r->text, err);
    if (rc)
        return rc;
    struct indexing x = begin_indexing(d, r->arena);
    struct json_reader json;
    json_open(&json, r->text->data, r->text->len, true);
    while (!rc && !(rc = json_next(&json, err)) && json.event != JSON_DONE) {
        if (!(events >> json.event & 1))
            continue;
        rc = json.event == JSON_STRING || json.event == JSON_KEY
                 ? index_text(&x, json.value.data, json.value.len, err)
                 : index_text(&x, json.token, (size_t)(json.token_end - json.token), err);
    }
    json_close(&json);
    return tsvector_end(rc, &x.vector, &r->out, err);
}

/* ---- queries --------------------------------------------------------------------------------- */

/* Adds a text to the query as one operand. Its lexemes copy the weights and prefix flag of `like`
 * and are joined by the operator `kind`. */
static int add_text(struct dictionary *d, struct tsquery_builder *b, const uint8_t *text,
                    size_t len, const struct ts_node *like, enum ts_kind kind, struct err *err)
{
    struct lexeme_reader words = lexeme_reader_open(d, text, len, b->arena);
    uint32_t last = 0;
    int rc;
    while (!(rc = lexeme_reader_next(&words, err)) && words.token.kind) {
        if (!words.lexeme.len)
            continue;
        struct ts_node node = *like;
        node.text = words.lexeme.text;
        node.len = (uint16_t)words.lexeme.len;
        tsquery_add(b, &node);
        node = (struct ts_node){.kind = kind, .distance = (uint16_t)(words.position - last)};
        if (last)
            tsquery_add(b, &node);
        last = words.position;
        if ((rc = type_check_room(b->arena, b->bytes.len, err)))
            break;
    }
    if (!last)
        tsquery_add_gap(b);
    return rc;
}

static int add_word(void *d, struct tsquery_builder *b, const struct ts_node *word, struct err *err)
{
    return add_text(d, b, word->text, word->len, word, TS_PHRASE, err);
}

ROW_KERNEL(to_tsquery)
{
    struct dictionary *d;
    int rc = dictionary_of_row(r, &d, err);
    if (rc)
        return rc;
    const struct type_module_input in = {.type = TYPE_TSQUERY,
                                         .text = (const char *)row_data(r, 0),
                                         .len = row_len(r, 0),
                                         .arena = r->arena};
    return tsquery_read(&in, &(struct tsquery_words){add_word, d}, &r->out, err);
}

static int make_query(struct kern_row *r, struct dictionary *d, uint32_t arg, enum ts_kind kind,
                      struct datum *out, struct err *err)
{
    struct tsquery_builder b = tsquery_begin(r->arena);
    int rc = add_text(d, &b, row_data(r, arg), row_len(r, arg), &(struct ts_node){0}, kind, err);
    return tsquery_end(rc, &b, out, err);
}

ROW_KERNEL(plainto_tsquery)
{
    struct dictionary *d;
    int rc = dictionary_of_row(r, &d, err);
    return rc ? rc : make_query(r, d, 0, TS_AND, &r->out, err);
}
ROW_KERNEL(phraseto_tsquery)
{
    struct dictionary *d;
    int rc = dictionary_of_row(r, &d, err);
    return rc ? rc : make_query(r, d, 0, TS_PHRASE, &r->out, err);
}

/* A cursor over the input of websearch_to_tsquery, which consists of words, "quoted phrases",
 * -negations and "or". No input causes a syntax error. */
struct web_text {
    const uint8_t *p, *end;
};

static bool is_web_blank(uint8_t c)
{
    return form_is_space(c) || strchr("!&|()<", c);
}

static void skip_web_blanks(struct web_text *t)
{
    for (size_t i = 0; t->p < t->end && is_web_blank(*t->p) && !compute_byte(i); i++)
        t->p++;
}

static bool take_or(struct web_text *t)
{
    const uint8_t *p = t->p;
    uint32_t len;
    if (t->end - p < 4 || (p[0] | 32) != 'o' || (p[1] | 32) != 'r' || p[2] == '-' || p[2] == '_' ||
        text_is_alnum_char(text_decode(p + 2, t->end, &len)))
        return false;
    p = (const uint8_t *)form_skip_spaces((const char *)p + 2 + len, (const char *)t->end);
    t->p += p < t->end ? 2 : 0;
    return p < t->end;
}

static int add_web_term(struct dictionary *d, struct tsquery_builder *b, struct web_text *t,
                        struct err *err)
{
    size_t negations = 0;
    for (skip_web_blanks(t); t->p < t->end && *t->p == '-' && negations <= TS_NODES_MAX;
         skip_web_blanks(t)) {
        negations++;
        t->p++;
    }
    bool quoted = t->p < t->end && *t->p == '"';
    const uint8_t *start = t->p += quoted;
    while (t->p < t->end && *t->p != '"' &&
           (quoted || t->p == start || !(is_web_blank(*t->p) || *t->p == ':')) &&
           !compute_byte((size_t)(t->p - start)))
        t->p++;
    int rc = add_text(d, b, start, (size_t)(t->p - start), &(struct ts_node){0}, TS_PHRASE, err);
    t->p += quoted && t->p < t->end;
    while (negations--)
        tsquery_add(b, &(struct ts_node){.kind = TS_NOT});
    skip_web_blanks(t);
    return rc ? rc : type_check_room(b->arena, b->bytes.len, err);
}

ROW_KERNEL(websearch_to_tsquery)
{
    struct dictionary *d;
    int rc = dictionary_of_row(r, &d, err);
    if (rc)
        return rc;
    struct web_text t = {row_data(r, 0), row_data(r, 0) + row_len(r, 0)};
    struct tsquery_builder b = tsquery_begin(r->arena);
    for (bool first = true; !rc && t.p < t.end; first = false) {
        rc = add_web_term(d, &b, &t, err);
        while (!rc && t.p < t.end && !take_or(&t)) {
            rc = add_web_term(d, &b, &t, err);
            tsquery_add(&b, &(struct ts_node){.kind = TS_AND});
        }
        if (!first)
            tsquery_add(&b, &(struct ts_node){.kind = TS_OR});
    }
    return tsquery_end(rc, &b, &r->out, err);
}

/* Implements the operators text @@ text and text @@ tsquery. */
ROW_KERNEL(ts_match_text)
{
    struct dictionary *d;
    struct datum vector, query = r->arg[1];
    int rc = dictionary_of_row(r, &d, err);
    if (!rc)
        rc = make_vector(r, d, &vector, err);
    if (!rc && r->call->info->args[1] == TYPE_TEXT)
        rc = make_query(r, d, 1, TS_AND, &query, err);
    return rc ? rc : ts_match_vector(&vector.u.bytes, &query.u.bytes, r->arena, &r->out.u.b, err);
}

/* ---- inspection and debugging functions ---- */

ROW_KERNEL(get_current_ts_config)
{
    struct dictionary *d;
    int rc = dictionary_of_row(r, &d, err);
    return rc ? rc : give_i64(r, dictionary_oid(d));
}

/* Finds the first dictionary in `chain` that recognizes `word`. Sets *dictionary to its OID and
 * *lexemes to its result. Both are NULL if no dictionary recognizes the word. */
static int lookup_in_chain(struct dictionary *d, const struct chain *chain, struct ts_lexeme word,
                           struct arena *arena, struct datum *dictionary, struct datum *lexemes,
                           struct err *err)
{
    struct ts_lexeme made;
    bool knows = false;
    uint32_t i = 0;
    *dictionary = datum_null(PHYS_INT64);
    *lexemes = datum_null(PHYS_BYTES);
    while (!knows && i < chain->n)
        if (dictionary_lookup_word(d, &chain->steps[i++], word, arena, &made, &knows, err))
            return err->code;
    if (!knows)
        return 0;
    struct array_builder texts;
    struct datum text = datum_bytes(made.text, made.len);
    array_begin(&texts, TYPE_TEXT);
    if (made.len)
        array_add(&texts, &text);
    *dictionary = datum_i64(chain->steps[i - 1].dictionary);
    *lexemes = array_end(&texts, arena);
    return 0;
}

ROW_KERNEL(ts_lexize)
{
    struct dictionary *d;
    struct datum which;
    if (dictionary_of_row(r, &d, err))
        return err->code;
    struct ts_lexeme word = {row_data(r, 0), row_len(r, 0)};
    return lookup_in_chain(d, dictionary_chain(d, TOKEN_NONE), word, r->arena, &which, &r->out,
                           err);
}

static int check_parser(const struct kern_row *r, struct err *err)
{
    const char *name = r->arg[0].kind == PHYS_BYTES ? row_name(r, 0)
                       : r->arg[0].u.i64 == TOKENIZER_OID
                           ? "default"
                           : arena_printf(r->arena, "%u", (uint32_t)r->arg[0].u.i64);
    if (strcmp(name, "default") == 0 || strcmp(name, "pg_catalog.default") == 0)
        return 0;
    return err_set(err, ERR_UNDEFINED_OBJECT, "text search parser \"%s\" does not exist", name);
}

static struct datum kind_datum(enum token_kind kind)
{
    return (struct datum){.kind = PHYS_INT32, .dec_scale = -1, .u.i32 = (int32_t)kind};
}

ROW_KERNEL(ts_token_type)
{
    struct array_builder rows;
    array_begin(&rows, TYPE_RECORD);
    for (enum token_kind kind = TOKEN_ASCII_WORD; kind < TOKEN_COUNT; kind++) {
        const struct token_info *t = &token_infos[kind];
        const struct datum values[] = {
            kind_datum(kind), datum_bytes(t->alias, (uint32_t)strlen(t->alias)),
            datum_bytes(t->description, (uint32_t)strlen(t->description))};
        kern_row_add_record(r, &rows, values);
    }
    return give_array(r, &rows, check_parser(r, err));
}

ROW_KERNEL(ts_parse)
{
    bool has_c_locale = dictionary_remove_tag(&r->arg[1]);
    struct tokenizer tokens = tokenizer_open(row_data(r, 1), row_len(r, 1), has_c_locale);
    struct array_builder rows;
    int rc = check_parser(r, err);
    array_begin(&rows, TYPE_RECORD);
    for (struct token token; !rc && tokenizer_next(&tokens, &token);) {
        const struct datum values[] = {kind_datum(token.kind), datum_bytes(token.text, token.len)};
        kern_row_add_record(r, &rows, values);
        rc = type_check_room(r->arena, rows.bytes.len, err);
    }
    return give_array(r, &rows, rc);
}

static struct datum list_dictionaries(const struct chain *chain, struct arena *arena)
{
    struct array_builder list;
    array_begin(&list, TYPE_REGDICTIONARY);
    for (uint32_t i = 0; i < chain->n; i++) {
        struct datum oid = datum_i64(chain->steps[i].dictionary);
        array_add(&list, &oid);
    }
    return array_end(&list, arena);
}

ROW_KERNEL(ts_debug)
{
    struct dictionary *d;
    int rc = dictionary_of_row(r, &d, err);
    if (rc)
        return rc;
    struct tokenizer tokens = lexeme_reader_open(d, row_data(r, 0), row_len(r, 0), r->arena).tokens;
    struct array_builder rows;
    array_begin(&rows, TYPE_RECORD);
    for (struct token token; !rc && tokenizer_next(&tokens, &token);) {
        const struct token_info *t = &token_infos[token.kind];
        const struct chain *chain = dictionary_chain(d, token.kind);
        struct datum values[6] = {datum_bytes(t->alias, (uint32_t)strlen(t->alias)),
                                  datum_bytes(t->description, (uint32_t)strlen(t->description)),
                                  datum_bytes(token.text, token.len),
                                  list_dictionaries(chain, r->arena)};
        struct ts_lexeme word = {token.text, token.len};
        rc = lookup_in_chain(d, chain, word, r->arena, &values[4], &values[5], err);
        kern_row_add_record(r, &rows, values);
        if (!rc)
            rc = type_check_room(r->arena, rows.bytes.len, err);
    }
    return give_array(r, &rows, rc);
}
