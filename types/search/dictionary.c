/* Text search dictionaries: stop words, stemming and a cache of recent lexemes. */
#include "types/search/dictionary.h"

#include <libstemmer.h>

#include "types/search/stop_words.h" /* This header is generated at build time. */
#include "types/type/collator.h"
#include "types/type/collator_tag.h"
#include "types/type/scalar/text.h"

enum { STEMMED_BYTES_MAX = 1000 }; /* Longer tokens are not real words and are not stemmed. */

#define STOP_WORDS(name)                                                                           \
    [LANGUAGE_##name] = {stop_words_##name, sizeof stop_words_##name / sizeof(char *)}
static const struct {
    const char *const *words; /* The stop words, sorted in byte order. */
    size_t n;
} stop_words[LANGUAGE_COUNT] = {STOP_WORDS(danish),     STOP_WORDS(dutch),   STOP_WORDS(english),
                                STOP_WORDS(finnish),    STOP_WORDS(french),  STOP_WORDS(german),
                                STOP_WORDS(hungarian),  STOP_WORDS(italian), STOP_WORDS(norwegian),
                                STOP_WORDS(portuguese), STOP_WORDS(russian), STOP_WORDS(spanish),
                                STOP_WORDS(swedish),    STOP_WORDS(nepali),  STOP_WORDS(turkish)};

/* Sizes for the lexeme cache. A few words make up most of any text, and stemming a word costs as
 * much as all its other processing. The cache keeps the last lexeme for each hash slot and grows as
 * misses accumulate. */
enum { KNOWN_BYTES = 16, KNOWN_FIRST = 256, KNOWN_MAX = 16384 };

struct cached_word {
    /* The cache key: the word's bytes, zero padding, and the language id + 1 in the last byte. */
    uint64_t word[2];
    uint8_t lexeme[KNOWN_BYTES - 1], len;
};

struct dictionary {
    struct func_state state;
    uint32_t oid; /* The OID of the configuration or dictionary that the current row uses. */
    /* The built-in language, or NULL for a user-defined object or unaccent. */
    const struct language *language;
    /* The TOKEN_COUNT chains of the object whose OID is `chains_of`, or NULL until first needed. */
    struct chain *chains;
    uint32_t chains_of;
    /* Storage for the chain that dictionary_chain returns for a built-in language. */
    struct chain built_in;
    struct kern_row *row;
    struct sb_stemmer *stemmers[LANGUAGE_COUNT]; /* Each stemmer is created on first use. */
    struct buf word;
    bool has_c_locale;
    struct arena *keep;
    struct cached_word *known;
    uint32_t n_known, n_missed;
};

static void close_dictionary(struct func_state *state)
{
    struct dictionary *d = (struct dictionary *)state;
    for (size_t i = 0; i < LANGUAGE_COUNT; i++)
        sb_stemmer_delete(d->stemmers[i]);
    buf_done(&d->word);
}

static int take_language(struct kern_row *r, struct datum *oid, struct err *err)
{
    const struct func_info *f = r->call->info;
    const char *name = NULL;
    if (f->n_args && (f->args[0] == TYPE_REGCONFIG || f->args[0] == TYPE_REGDICTIONARY)) {
        *oid = r->arg[0];
        memmove(r->arg, r->arg + 1, --r->n_args * sizeof *r->arg);
        return 0;
    }
    int rc = kern_row_setting(r, "default_text_search_config", &name, err);
    if (rc || bug_if(!name, err))
        return err->code;
    return type_in(r->call->env, TYPE_REGCONFIG, -1, name, strlen(name), r->arena, oid, err);
}

bool dictionary_remove_tag(struct datum *text)
{
    struct bytes_view whole = text->u.bytes;
    uint32_t len = collator_tag_length(view_data(&whole), whole.len);
    if (len)
        text->u.bytes = view_of(view_data(&whole) + len, whole.len - len);
    return len > 0;
}

int dictionary_of_row(struct kern_row *r, struct dictionary **out, struct err *err)
{
    struct datum oid = {0};
    int rc = take_language(r, &oid, err);
    if (rc)
        return rc;
    if (!*r->call->state) {
        *r->call->state = &arena_new(r->call->keep, struct dictionary)->state;
        (*r->call->state)->done = close_dictionary;
    }
    *out = (struct dictionary *)*r->call->state;
    (*out)->keep = r->call->keep;
    struct dictionary *d = *out;
    d->row = r;
    d->has_c_locale = r->n_args && dictionary_remove_tag(&r->arg[0]);
    d->oid = (uint32_t)oid.u.i64;
    d->language = language_of(d->oid);
    if (d->language || (d->chains_of && d->chains_of == d->oid))
        return 0;
    if (!d->chains)
        d->chains = arena_array(r->call->keep, struct chain, TOKEN_COUNT);
    rc = chain_load(r, d->oid, d->chains, err);
    d->chains_of = rc ? 0 : d->oid;
    return rc;
}

uint32_t dictionary_oid(const struct dictionary *d)
{
    return d->oid;
}

const struct chain *dictionary_chain(struct dictionary *d, enum token_kind kind)
{
    if (!d->language)
        return &d->chains[kind];
    const struct language *l = kind ? dictionary_for(d->language, kind) : d->language;
    d->built_in.n = l != NULL;
    if (l)
        d->built_in.steps[0] = (struct chain_step){
            .dictionary = l->dictionary, .stemmer = (uint8_t)l->id, .stop_words = (uint8_t)l->id};
    return &d->built_in;
}

bool dictionary_has_stop_words(const struct language *language)
{
    return stop_words[language->id].n > 0;
}

const struct language *dictionary_for(const struct language *language, enum token_kind kind)
{
    switch (token_infos[kind].fate) {
    case FATE_DROPPED:
        return NULL;
    case FATE_KEPT:
        return &languages[LANGUAGE_simple];
    case FATE_STEMMED_ASCII:
        return language->ascii_is_english ? &languages[LANGUAGE_english] : language;
    default:
        return language;
    }
}

static bool is_stop_word(enum language_id id, const char *word)
{
    for (size_t lo = 0, hi = stop_words[id].n; lo < hi;) {
        size_t mid = (lo + hi) / 2;
        int cmp = strcmp(stop_words[id].words[mid], word);
        if (cmp == 0)
            return true;
        if (cmp < 0)
            lo = mid + 1;
        else
            hi = mid;
    }
    return false;
}

/* Converts a word to lower case, checks it against the stop words and stems it. The lexeme in *out
 * is valid until the next call. */
static int find_lexeme(struct dictionary *d, const struct chain_step *step, const uint8_t *word,
                       size_t len, struct ts_lexeme *out, struct err *err)
{
    const struct language *language = &languages[step->stemmer];
    buf_reset(&d->word);
    struct bytes_view given = view_of(word, (uint32_t)len);
    if (!d->has_c_locale)
        text_lower(word, len, &d->word);
    else if (collator_put_case(COLLATOR_ASCII, COLLATOR_LOWER, &given, &d->word, err))
        return err->code;
    bool is_stop = is_stop_word(step->stop_words, buf_text(&d->word));
    *out = (struct ts_lexeme){d->word.data, is_stop ? 0 : (uint32_t)d->word.len};
    if (out->len && language->id != LANGUAGE_simple && len <= STEMMED_BYTES_MAX) {
        struct sb_stemmer **stemmer = &d->stemmers[language->id];
        if (!*stemmer)
            *stemmer = sb_stemmer_new(language->name, "UTF_8");
        const uint8_t *stem = *stemmer ? sb_stemmer_stem(*stemmer, out->text, (int)out->len) : NULL;
        if (!stem)
            return err_set(err, ERR_OUT_OF_MEMORY, "out of memory");
        if (sb_stemmer_length(*stemmer))
            *out = (struct ts_lexeme){stem, (uint32_t)sb_stemmer_length(*stemmer)};
    }
    return compute_check(3, err);
}

/* Returns the cache slot for a word and fills `key` with the word's cache key. Returns NULL if the
 * word cannot be cached. Grows the cache after many misses. */
static struct cached_word *find_cache_slot(struct dictionary *d, const struct chain_step *step,
                                           const uint8_t *word, size_t len, uint64_t key[2])
{
    if (d->n_missed > d->n_known / 2 + KNOWN_FIRST / 4 && d->n_known < KNOWN_MAX) {
        d->n_known = d->n_known ? 8 * d->n_known : KNOWN_FIRST;
        d->known = arena_array(d->keep, struct cached_word, d->n_known);
        d->n_missed = 0;
    }
    if (!d->known || len >= KNOWN_BYTES || step->stemmer != step->stop_words)
        return NULL;
    key[0] = 0;
    key[1] = (uint64_t)(step->stemmer + 1) << 56;
    for (size_t i = 0; i < len; i++)
        key[i / 8] |= (uint64_t)word[i] << i % 8 * 8;
    uint64_t hash = (key[0] * UINT64_C(0x9e3779b97f4a7c15) + key[1]) * UINT64_C(0xff51afd7ed558ccd);
    return &d->known[(hash >> 48) & (d->n_known - 1)];
}

static int lexize(struct dictionary *d, const struct chain_step *step, const uint8_t *word,
                  size_t len, struct arena *arena, struct ts_lexeme *out, struct err *err)
{
    uint64_t key[2] = {0};
    struct cached_word *known = find_cache_slot(d, step, word, len, key);
    if (known && known->word[0] == key[0] && known->word[1] == key[1]) {
        *out = (struct ts_lexeme){NULL, known->len};
        if (known->len)
            out->text =
                memcpy(arena_alloc(arena, KNOWN_BYTES), known->lexeme, sizeof known->lexeme);
        return 0;
    }
    int rc = find_lexeme(d, step, word, len, out, err);
    d->n_missed++;
    if (!rc && known && out->len <= sizeof known->lexeme) {
        *known = (struct cached_word){{key[0], key[1]}, .len = (uint8_t)out->len};
        if (out->len)
            memcpy(known->lexeme, out->text, out->len);
    }
    out->text = out->len ? arena_memdup(arena, out->text, out->len) : NULL;
    return rc;
}

int dictionary_lookup_word(struct dictionary *d, const struct chain_step *step,
                           struct ts_lexeme word, struct arena *arena, struct ts_lexeme *out,
                           bool *knows, struct err *err)
{
    if (step->manner != CHAIN_UNACCENTS) {
        int rc = lexize(d, step, word.text, word.len, arena, out, err);
        *knows = step->manner == CHAIN_ACCEPTS || !out->len;
        return rc;
    }
    struct bytes_view given = view_of(word.text, word.len), plain = given;
    int rc = chain_unaccent(d->row, &plain, err);
    *knows = !view_equal(&given, &plain);
    if (*knows)
        *out = (struct ts_lexeme){arena_memdup(arena, view_data(&plain), plain.len), plain.len};
    return rc;
}

struct lexeme_reader lexeme_reader_open(struct dictionary *d, const uint8_t *text, size_t len,
                                        struct arena *arena)
{
    return (struct lexeme_reader){
        .dictionary = d, .arena = arena, .tokens = tokenizer_open(text, len, d->has_c_locale)};
}

int lexeme_reader_next(struct lexeme_reader *r, struct err *err)
{
    r->lexeme.len = 0;
    if (!tokenizer_next(&r->tokens, &r->token)) {
        r->token.kind = TOKEN_NONE;
        return compute_check(1, err);
    }
    if (r->token.len > TS_LEXEME_BYTES_MAX)
        return 0;
    const struct chain *chain = dictionary_chain(r->dictionary, r->token.kind);
    struct ts_lexeme word = {r->token.text, r->token.len}, made;
    for (const struct chain_step *step = chain->steps; step < chain->steps + chain->n; step++) {
        bool knows;
        if (dictionary_lookup_word(r->dictionary, step, word, r->arena, &made, &knows, err))
            return err->code;
        if (knows && step->manner == CHAIN_UNACCENTS) {
            word = made;
        } else if (knows) {
            r->position += r->position < TS_POSITION_MAX;
            if (made.len <= TS_LEXEME_BYTES_MAX) /* Some letters need more bytes in lower case. */
                r->lexeme = made;
            break;
        }
    }
    return 0;
}
