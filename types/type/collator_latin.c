/* collator_latin.c: learns the weights of Latin characters from ICU, and joins them to keys. */
#include "types/type/collator_latin.h"

#include <stdlib.h>
#include <string.h>

#include "base/mem.h"
#include "types/type/collator.h"
#include "types/type/icu_library.h"
#include "types/type/scalar/text.h"

enum {
    LETTER_COUNT = 0x250,
    /* Dashes, quotation marks and bullets follow the letters in the table. */
    MARK_FIRST = 0x2010,
    MARK_COUNT = 0x18,
    CHAR_COUNT = LETTER_COUNT + MARK_COUNT,
    TEXT_BYTES_MAX = 16384,
    LEVEL_BYTES_MAX = 2048,
    SAMPLE_UNITS_MAX = 512,
    PRIMARY_BYTES_MAX = 4,
    WEIGHTS_MAX = 3,
    KEY_GROWTH_MAX = PRIMARY_BYTES_MAX + 2 * WEIGHTS_MAX,
    SEPARATOR_COUNT = 3,
    COMMON = 5,
    /* A level uses the bytes from COMMON to COMMON + 2 * span for runs. */
    SECONDARY_SPAN = 0x20,
    TERTIARY_SPAN = 0x60
};

enum entry_kind { ENTRY_ABSENT, ENTRY_COMMON, ENTRY_WEIGHTED };

struct entry {
    alignas(16) uint8_t primary[PRIMARY_BYTES_MAX];
    uint8_t kind, primary_len, weight_count;
    uint8_t secondary[WEIGHTS_MAX], tertiary[WEIGHTS_MAX];
};

struct collator_latin {
    struct entry entries[CHAR_COUNT];
};

/* Returns the position of a character in the table, or CHAR_COUNT if it has none. */
static inline uint32_t slot_of(uint32_t code)
{
    if (code < LETTER_COUNT)
        return code;
    return code - MARK_FIRST < MARK_COUNT ? code - MARK_FIRST + LETTER_COUNT : CHAR_COUNT;
}

static UChar code_at(uint32_t slot)
{
    return (UChar)(slot < LETTER_COUNT ? slot : slot - LETTER_COUNT + MARK_FIRST);
}

/* Reads the rest of the character that starts with the byte `first`, and returns its slot. */
static inline uint32_t read_slot(uint32_t first, const uint8_t **text, const uint8_t *end)
{
    const uint8_t *at = *text;
    if (first < 0xe0 && at < end) {
        *text += 1;
        return slot_of((first - 0xc0) << 6 | (at[0] & 0x3f));
    }
    if (first != 0xe2 || end - at < 2)
        return CHAR_COUNT;
    *text += 2;
    return slot_of(0x2000u | (at[0] & 0x3fu) << 6 | (at[1] & 0x3fu));
}

/* ---- building keys ---- */

struct level {
    uint8_t *at;
    uint32_t run, span;
};

/* Runs count up at the end of a level and down before a higher weight, which keeps the order. */
static inline void end_run(struct level *level, bool is_last)
{
    if (!level->run)
        return;
    uint32_t left = level->run - 1;
    for (; left > level->span; left -= level->span + 1)
        *level->at++ = (uint8_t)(COMMON + level->span);
    *level->at++ = (uint8_t)(is_last ? COMMON + left : COMMON + 2 * level->span - left);
    level->run = 0;
}

/* Returns whether the level that starts at `start` has room for the weights of a character. */
static inline bool has_room(const struct level *level, const uint8_t *start)
{
    return (size_t)(level->at - start) + level->run / SECONDARY_SPAN + 2 * WEIGHTS_MAX + 2 <=
           LEVEL_BYTES_MAX;
}

static inline void add_weight(struct level *level, uint8_t weight)
{
    if (weight == COMMON) {
        level->run++;
        return;
    }
    end_run(level, false);
    *level->at++ = weight;
}

static inline uint8_t *put_level(struct level *level, const uint8_t *start, uint8_t *to)
{
    *to++ = 1;
    size_t len = (size_t)(level->at - start);
    if (len)
        memcpy(to, start, len);
    level->at = to + len;
    end_run(level, true);
    return level->at;
}

bool collator_latin_put_key(const struct collator_latin *table, const uint8_t *text, uint32_t len,
                            struct buf *out)
{
    if (len > TEXT_BYTES_MAX)
        return false;
    uint8_t accents[LEVEL_BYTES_MAX], cases[LEVEL_BYTES_MAX];
    struct level second = {accents, 0, SECONDARY_SPAN}, third = {cases, 0, TERTIARY_SPAN};
    buf_reserve(out, (size_t)len * (KEY_GROWTH_MAX + 1) + SEPARATOR_COUNT);
    uint8_t *to = out->data + out->len;
    for (const uint8_t *end = text + len; text < end;) {
        uint32_t slot = *text++;
        if (slot >= 0x80 && (slot = read_slot(slot, &text, end)) == CHAR_COUNT)
            return false;
        const struct entry *e = &table->entries[slot];
        memcpy(to, e->primary, PRIMARY_BYTES_MAX);
        to += e->primary_len;
        if (e->kind == ENTRY_COMMON) {
            second.run++;
            third.run++;
            continue;
        }
        if (e->kind == ENTRY_ABSENT || !has_room(&second, accents) || !has_room(&third, cases))
            return false;
        for (uint32_t i = 0; i < e->weight_count; i++) {
            add_weight(&second, e->secondary[i]);
            add_weight(&third, e->tertiary[i]);
        }
    }
    to = put_level(&third, cases, put_level(&second, accents, to));
    *to++ = 0;
    out->len = (size_t)(to - out->data);
    return true;
}

/* ---- learning the table ---- */

/* Expands the level after the separator at *at. Returns the number of its weights, or -1. */
static int read_level(const uint8_t **at, int span, uint8_t weights[WEIGHTS_MAX])
{
    int count = 0, high = COMMON + 2 * span;
    if (**at != 1)
        return -1;
    for (++*at; **at > 1; ++*at) {
        int byte = **at, run = byte < COMMON + span ? byte - COMMON + 1 : high - byte + 1;
        run = byte > high ? 1 : run;
        if (run < 1 || count + run > WEIGHTS_MAX)
            return -1;
        while (run--)
            weights[count++] = (uint8_t)(byte > high ? byte : COMMON);
    }
    return count;
}

static struct entry read_entry(const struct collator *c, UChar code)
{
    uint8_t key[KEY_GROWTH_MAX + SEPARATOR_COUNT + 1] = {0};
    struct entry e = {0};
    if (c->library->ucol_getSortKey(c->icu, &code, 1, key, sizeof key - 1) >= (int32_t)sizeof key)
        return e;
    const uint8_t *at = key;
    while (*at > 1 && e.primary_len < PRIMARY_BYTES_MAX)
        e.primary[e.primary_len++] = *at++;
    int count = read_level(&at, SECONDARY_SPAN, e.secondary);
    if (count < 0 || read_level(&at, TERTIARY_SPAN, e.tertiary) != count || *at)
        return e;

    /* A lone accent loses its weight after ignored punctuation. */
    if (count && !e.primary_len)
        return e;
    bool is_common = count == 1 && e.secondary[0] == COMMON && e.tertiary[0] == COMMON;
    e.weight_count = (uint8_t)count;
    e.kind = is_common ? ENTRY_COMMON : ENTRY_WEIGHTED;
    return e;
}

/* Compares the keys of a text that has `code` three times, among runs of `gap` digits. */
static bool agrees_with_icu(const struct collator_latin *table, const struct collator *c,
                            UChar code, int32_t gap)
{
    UChar units[SAMPLE_UNITS_MAX];
    uint8_t text[SAMPLE_UNITS_MAX], wanted[2 * SAMPLE_UNITS_MAX];
    int32_t count = 3 * (gap + 1);
    uint32_t len = 0;
    for (int32_t i = 0; i < count; i++) {
        units[i] = i == gap || i == gap + 1 || i == 2 * gap + 2 ? code : '0';
        len += (uint32_t)text_encode(units[i], text + len);
    }
    size_t size = (size_t)c->library->ucol_getSortKey(c->icu, units, count, wanted, sizeof wanted);
    struct buf key = {0};
    bool agrees = collator_latin_put_key(table, text, len, &key) && key.len == size &&
                  size <= sizeof wanted && memcmp(buf_text(&key), wanted, size) == 0;
    buf_done(&key);
    return agrees;
}

static bool omit_contractions(struct collator_latin *table, const struct collator *c)
{
    UErrorCode status = U_ZERO_ERROR;
    USet *all = c->library->uset_openEmpty();
    c->library->ucol_getContractionsAndExpansions(c->icu, all, NULL, true, &status);
    for (int32_t i = 0; U_SUCCESS(status) && i < c->library->uset_getItemCount(all); i++) {
        UChar units[SAMPLE_UNITS_MAX];
        UChar32 first, last;
        int32_t len = c->library->uset_getItem(all, i, &first, &last, units, SAMPLE_UNITS_MAX,
                                               &status),
                at = 0;
        while (U_SUCCESS(status) && at < len && slot_of(units[at]) < CHAR_COUNT)
            at++;
        if (at && at == len)
            table->entries[slot_of(units[at - 1])].kind = ENTRY_ABSENT;
    }
    c->library->uset_close(all);
    return U_SUCCESS(status);
}

static bool has_default_options(const struct collator *c)
{
    static const UColAttribute switches[] = {UCOL_FRENCH_COLLATION, UCOL_CASE_FIRST,
                                             UCOL_CASE_LEVEL, UCOL_NUMERIC_COLLATION};
    UErrorCode status = U_ZERO_ERROR;
    for (size_t i = 0; i < sizeof switches / sizeof *switches; i++)
        if (c->library->ucol_getAttribute(c->icu, switches[i], &status) != UCOL_OFF)
            return false;
    return c->library->ucol_getStrength(c->icu) == UCOL_TERTIARY;
}

struct collator_latin *collator_latin_create(const struct collator *c)
{
    if (!has_default_options(c))
        return NULL;
    struct collator_latin *table = mem_zalloc(1, sizeof *table);
    for (uint32_t slot = 1; slot < CHAR_COUNT; slot++)
        table->entries[slot] = read_entry(c, code_at(slot));
    for (uint32_t slot = 1; slot < CHAR_COUNT; slot++)
        if (!agrees_with_icu(table, c, code_at(slot), 0) ||
            !agrees_with_icu(table, c, code_at(slot), TERTIARY_SPAN + 2))
            table->entries[slot].kind = ENTRY_ABSENT;
    if (omit_contractions(table, c))
        return table;
    free(table);
    return NULL;
}
