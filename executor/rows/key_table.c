/* key_table.c: the key codec and the open-addressing hash table for grouping and joins. */
#include "executor/rows/key_table.h"

#include <stdlib.h>

#include "base/config/optimization.h"
#include "base/runtime/compute.h"
#include "executor/rows/vector.h"
#include "types/type/numeric/numeric_small.h"
#include "types/type/type.h"

#define INLINED static inline __attribute__((always_inline))

enum { PREFETCH_KEYS = 256, STRINGS_AHEAD = 8, SLOTS_MIN = 16 };

/* ---- the codec ---- */

/* Allocates `bits` bits in the key's last word, or in a new word if they do not fit. */
static void take_bits(struct key_codec *codec, uint32_t *bits_used, uint32_t bits, uint32_t *word,
                      uint8_t *shift)
{
    if (*bits_used + bits > 64) {
        codec->n_words++;
        *bits_used = 0;
    }
    *word = codec->n_words - 1;
    *shift = (uint8_t)*bits_used;
    *bits_used += bits;
}

static void place_wide(struct key_codec *codec, uint8_t kind)
{
    for (uint32_t k = 0; k < codec->n_keys; k++) {
        if (codec->places[k].kind != kind)
            continue;
        codec->places[k].word = codec->n_words;
        codec->n_words += 2;
    }
}

void key_codec_init(struct key_codec *codec, const uint32_t *types, uint32_t n_keys,
                    bool nulls_equal, struct arena *arena)
{
    struct key_place *places = arena_array(arena, struct key_place, n_keys + 1);
    uint32_t bits_used = 64;
    *codec = (struct key_codec){.n_keys = n_keys, .nulls_equal = nulls_equal, .places = places};
    for (uint32_t k = 0; k < n_keys; k++) {
        const struct type_info *type = type_info(types[k]);
        struct datum null = datum_null(type ? (enum phys_kind)type->phys : PHYS_BYTES);
        places[k].type = types[k];
        places[k].kind = type_canon_datum(types[k], -1, &null, arena).kind;
    }
    place_wide(codec, PHYS_BYTES);
    codec->n_views = codec->n_words / 2;
    place_wide(codec, PHYS_INT128);
    for (uint32_t width = 8; width; width /= 2)
        for (uint32_t k = 0; k < n_keys; k++)
            if (phys_width[places[k].kind] == width)
                take_bits(codec, &bits_used, width * 8, &places[k].word, &places[k].shift);
    for (uint32_t k = 0; nulls_equal && k < n_keys; k++) {
        if (places[k].kind == PHYS_BYTES) {
            /* A null string is an empty view with a nonzero byte after its length. */
            places[k].null_word = places[k].word;
            places[k].null_shift = 32;
        } else {
            take_bits(codec, &bits_used, 1, &places[k].null_word, &places[k].null_shift);
        }
    }
    if (!codec->n_words)
        codec->n_words = 1;
}

/* The canonical values of one key column. The value of live row i is values.data[at[i]], or
 * values.data[i] if `at` is NULL. */
struct key_values {
    struct vec values;
    const uint16_t *at;
};

/* Returns a numeric in the num form with its smallest scale. Unlike type_canon's form, this one
 * does not sort, but it needs no conversion to decimal digits. */
static struct bytes_view reduce_numeric(const struct vec *v, uint32_t row, struct arena *arena)
{
    if (v->kind == PHYS_INT64 && v->dec_scale >= 0) {
        int64_t value = ((const int64_t *)v->data)[row];
        int32_t scale = v->dec_scale;
        for (; scale && value % 10 == 0; scale--)
            value /= 10;
        if (value != NUMERIC_DEC64_NAN)
            return numeric_small_num(value, scale, arena);
    }
    struct datum value = vec_datum(v, row);
    struct numeric number;
    numeric_open(&value, arena, &number);
    if (number.kind == NUMERIC_FINITE && number.scale)
        numeric_trunc(&number, numeric_min_scale(&number), arena, &number);
    compute_tick(1);
    return numeric_close_num(&number, arena).u.bytes;
}

static void make_canonical(uint32_t type, struct vec *flat, const uint16_t *sel, uint32_t n,
                           struct arena *arena, struct vec *out)
{
    if (type != TYPE_NUMERIC) {
        type_canon(type, -1, flat, sel, n, arena, out);
        return;
    }
    vec_alloc(out, PHYS_BYTES, flat->n, arena);
    for (uint32_t i = 0; i < n; i++) {
        uint32_t row = sel ? sel[i] : i;
        if (!vec_is_null(flat, row))
            ((struct bytes_view *)out->data)[row] = reduce_numeric(flat, row, arena);
    }
}

static struct key_values find_values(uint32_t type, struct batch *b, struct vec *v)
{
    uint32_t n = batch_count(b);
    struct key_values out = {.at = b->sel};
    if (v->form == VEC_DICT && !v->valid && v->dict->n <= n) {
        struct vec entries = *v->dict;
        uint16_t *codes = b->sel ? arena_alloc(b->arena, n * sizeof *codes) : NULL;
        for (uint32_t i = 0; codes && i < n; i++)
            codes[i] = v->codes[b->sel[i]];
        entries.dec_scale = v->dec_scale;
        make_canonical(type, &entries, NULL, entries.n, b->arena, &out.values);
        out.at = codes ? codes : v->codes;
        return out;
    }
    vec_flatten(v, b->sel, b->n_sel, b->arena);
    struct vec rows = *v;
    rows.n = b->n_rows;
    make_canonical(type, &rows, b->sel, n, b->arena, &out.values);
    return out;
}

INLINED void put_values(const struct key_values *from, uint32_t n, uint64_t *to, uint32_t stride,
                        uint32_t shift, size_t width)
{
    const char *data = from->values.data;
    const uint16_t *at = from->at;
    for (uint32_t i = 0; i < n; i++, to += stride) {
        const char *value = data + (at ? at[i] : i) * width;
        uint64_t bits = 0;
        if (width == 16) {
            memcpy(to, value, 16);
            continue;
        }
        memcpy(&bits, value, width < sizeof bits ? width : sizeof bits);
        *to |= bits << shift;
    }
}

static void put_column(const struct key_place *place, const struct key_values *from, uint32_t n,
                       uint64_t *words, uint32_t stride)
{
    uint64_t *to = words + place->word;
    switch (phys_width[place->kind]) {
    case 1:
        put_values(from, n, to, stride, place->shift, 1);
        break;
    case 2:
        put_values(from, n, to, stride, place->shift, 2);
        break;
    case 4:
        put_values(from, n, to, stride, place->shift, 4);
        break;
    case 8:
        put_values(from, n, to, stride, 0, 8);
        break;
    default:
        put_values(from, n, to, stride, 0, 16);
        break;
    }
}

/* Marks the null values of one key column, and zeroes the value bits of those rows so that they do
 * not affect hashing or equality. Returns the number of nulls. */
static uint32_t put_nulls(const struct key_codec *codec, const struct key_place *place,
                          const struct vec *v, struct batch *b, struct key_rows *rows)
{
    uint32_t width = phys_width[place->kind], count = 0;
    uint64_t kept = width >= 8 ? 0 : ~((((uint64_t)1 << width * 8) - 1) << place->shift);
    for (uint32_t i = 0; v->valid && i < rows->n; i++) {
        uint64_t *words = rows->words + (size_t)i * codec->n_words;
        if (!vec_is_null(v, batch_row(b, i)))
            continue;
        count++;
        words[place->word] &= kept;
        if (width == 16)
            words[place->word + 1] = 0;
        if (codec->nulls_equal) {
            words[place->null_word] |= (uint64_t)1 << place->null_shift;
            continue;
        }
        if (!rows->null)
            rows->null = arena_array(b->arena, bool, rows->n);
        rows->null[i] = true;
    }
    return count;
}

int key_rows_encode(const struct key_codec *codec, struct batch *b, const uint32_t *cols,
                    struct key_rows *out, struct err *err)
{
    uint32_t n = batch_count(b);
    *out = (struct key_rows){.n = n};
    out->words = arena_array(b->arena, uint64_t, (size_t)n * codec->n_words);
    for (uint32_t k = 0; k < codec->n_keys; k++) {
        const struct key_place *place = &codec->places[k];
        struct vec *v = &b->cols[cols[k]];
        struct key_values from = find_values(place->type, b, v);
        bool fits = from.values.kind == place->kind; /* A vector of only nulls can have any kind. */
        if (fits)
            put_column(place, &from, n, out->words, codec->n_words);
        uint32_t n_nulls = put_nulls(codec, place, v, b, out);
        if (bug_if(!fits && n_nulls < n, err))
            return err->code;
        compute_tick(1 + n / 64);
    }
    return 0;
}

static struct bytes_view view_at(const uint64_t *words)
{
    struct bytes_view view;
    memcpy(&view, words, sizeof view);
    return view;
}

INLINED uint64_t hash_key(const struct key_codec *codec, const uint64_t *words)
{
    uint64_t hash = 0;
    uint32_t w = 0;
    for (; w < 2 * codec->n_views; w += 2) {
        struct bytes_view view = view_at(words + w);
        hash = hash_u64(words[w], hash);
        hash =
            hash_u64(view.len > VIEW_INLINE ? hash_text(view.ptr, view.len) : words[w + 1], hash);
    }
    for (; w < codec->n_words; w++)
        hash = hash_u64(words[w], hash);
    return hash;
}

void key_rows_hash(const struct key_codec *codec, struct key_rows *rows, struct arena *arena)
{
    uint64_t *hashes = rows->hashes = arena_alloc(arena, rows->n * sizeof *hashes);
    const uint64_t *words = rows->words;
    uint32_t n = rows->n;
    if (codec->n_words == 1)
        for (size_t i = 0; i < n; i++)
            hashes[i] = hash_u64(words[i], 0);
    else if (codec->n_words == 2 && !codec->n_views)
        for (size_t i = 0; i < n; i++)
            hashes[i] = hash_u64(words[2 * i + 1], hash_u64(words[2 * i], 0));
    else
        for (size_t i = 0; i < n; i++)
            hashes[i] = hash_key(codec, words + i * codec->n_words);
    compute_tick(1 + n * codec->n_words / 64);
}

int key_rows_of(const struct key_codec *codec, struct batch *b, const uint32_t *cols,
                struct key_rows *out, struct err *err)
{
    int rc = key_rows_encode(codec, b, cols, out, err);
    if (!rc)
        key_rows_hash(codec, out, b->arena);
    return rc;
}

/* ---- the table ---- */

static size_t entry_words(const struct key_codec *codec)
{
    return codec->n_words + (codec->n_views != 0);
}

void key_table_init(struct key_table *table, const struct key_codec *codec,
                    struct mem_account *account)
{
    *table = (struct key_table){.codec = codec};
    arena_init(&table->bytes, account);
}

void key_table_clear(struct key_table *table)
{
    free(table->slots);
    free(table->words);
    mem_release(table->bytes.account, table->charged_bytes);
    arena_done(&table->bytes);
    key_table_init(table, table->codec, table->bytes.account);
}

uint64_t key_table_bytes(const struct key_table *table)
{
    return table->charged_bytes + table->bytes.total_bytes;
}

uint64_t key_table_hash(const struct key_table *table, uint32_t entry)
{
    const struct key_codec *codec = table->codec;
    const uint64_t *words = table->words + entry * entry_words(codec);
    return codec->n_views ? words[codec->n_words] : hash_key(codec, words);
}

struct key_rows key_table_rows(const struct key_table *table, uint32_t first, uint32_t count,
                               struct arena *arena)
{
    size_t width = table->codec->n_words, stride = entry_words(table->codec);
    struct key_rows rows = {.n = count, .words = table->words + first * stride};
    if (stride == width) {
        key_rows_hash(table->codec, &rows, arena);
        return rows;
    }
    const uint64_t *entry = rows.words;
    rows.words = arena_alloc(arena, count * width * sizeof *rows.words);
    rows.hashes = arena_alloc(arena, count * sizeof *rows.hashes);
    for (size_t i = 0; i < count; i++, entry += stride) {
        memcpy(rows.words + i * width, entry, width * sizeof *entry);
        rows.hashes[i] = entry[width];
    }
    return rows;
}

static void fill_slots(struct key_table *table)
{
    enum { STEP = 256 };
    uint32_t mask = table->mask, *slots = table->slots, hashes[STEP];
    for (uint32_t first = 0; first < table->n; first += STEP) {
        uint32_t n = table->n - first < STEP ? table->n - first : STEP;
        for (uint32_t i = 0; i < n; i++) {
            hashes[i] = (uint32_t)key_table_hash(table, first + i);
            __builtin_prefetch(&slots[hashes[i] & mask], 1);
        }
        for (uint32_t i = 0; i < n; i++) {
            uint32_t at = hashes[i] & mask;
            while (slots[at])
                at = (at + 1) & mask;
            slots[at] = (hashes[i] & ~mask) | (first + i + 1);
        }
        compute_tick(STEP / 8);
    }
}

/* Keeps the load factor at or below one half by allocating two slots per entry. */
void key_table_reserve(struct key_table *table, uint32_t n)
{
    if (table->n + n <= table->cap)
        return;
    size_t entry_bytes = entry_words(table->codec) * sizeof *table->words;
    size_t cap = table->cap ? table->cap : SLOTS_MIN / 2;
    while (cap < (size_t)table->n + n)
        cap *= 2;
    free(table->slots);
    table->slots = alloc_filled(2 * cap * sizeof *table->slots, 0);
    table->words = grow_array(table->words, table->n * entry_bytes, cap * entry_bytes);
    table->cap = (uint32_t)cap;
    table->mask = (uint32_t)(2 * cap - 1);
    uint64_t bytes = cap * (entry_bytes + 2 * sizeof *table->slots);
    mem_charge_always(table->bytes.account, bytes - table->charged_bytes);
    table->charged_bytes = bytes;
    fill_slots(table);
}

INLINED bool are_keys_equal(const struct key_codec *codec, const uint64_t *a, const uint64_t *b)
{
    for (uint32_t w = 2 * codec->n_views; w < codec->n_words; w++)
        if (a[w] != b[w])
            return false;
    for (uint32_t w = 0; w < 2 * codec->n_views; w += 2) {
        if (a[w] != b[w])
            return false;
        if (a[w + 1] == b[w + 1])
            continue;
        struct bytes_view x = view_at(a + w), y = view_at(b + w);
        if (x.len <= VIEW_INLINE || memcmp(x.ptr, y.ptr, x.len) != 0)
            return false;
    }
    return true;
}

/* Returns the entry number of `key`. If the key is absent, returns KEY_NONE and sets *free_at to
 * the empty slot at which the search ended. `width` is a compile-time key width in words for keys
 * without strings, or 0 for the general case. */
INLINED uint32_t find_key(const struct key_table *table, const uint64_t *key, uint32_t hash,
                          uint32_t *free_at, size_t width)
{
    uint32_t mask = table->mask, at = hash & mask;
    for (uint32_t slot; (slot = table->slots[at]); at = (at + 1) & mask) {
        if ((slot ^ hash) & ~mask)
            continue;
        uint32_t entry = (slot & mask) - 1;
        const uint64_t *there = table->words + entry * (width ? width : entry_words(table->codec));
        if (width ? there[0] == key[0] && there[width - 1] == key[width - 1]
                  : are_keys_equal(table->codec, there, key))
            return entry;
    }
    *free_at = at;
    return KEY_NONE;
}

/* Stores a new entry. Its long strings are copied unless `bytes` is NULL. */
INLINED void keep_key(const struct key_codec *codec, uint64_t *to, const uint64_t *key,
                      uint64_t hash, struct arena *bytes)
{
    for (uint32_t w = 0; w < codec->n_words; w++)
        to[w] = key[w];
    for (uint32_t w = 0; bytes && w < 2 * codec->n_views; w += 2) {
        struct bytes_view view = view_at(key + w);
        if (view.len <= VIEW_INLINE)
            continue;
        uint8_t *copy = arena_alloc(bytes, view.len);
        compute_copy(copy, view.ptr, view.len);
        to[w + 1] = (uintptr_t)copy;
    }
    if (codec->n_views)
        to[codec->n_words] = hash;
}

/* Returns the entry in the first slot of a hash if its hash bits agree, and otherwise entry 0. */
INLINED const uint64_t *guess_entry(const struct key_table *table, uint32_t hash, size_t stride)
{
    uint32_t number = table->slots[hash & table->mask] ^ (hash & ~table->mask);
    uint32_t entry = (number - 1) & -(uint32_t)(number - 1 < table->n);
    return table->words + entry * stride;
}

/* Prefetches the slots, the entries and the first strings that a lookup of the keys will read.
 * These short loops keep many cache misses in flight, which the branches of a lookup prevent. */
INLINED void prefetch_keys(const struct key_table *table, const uint64_t *hashes, uint32_t count)
{
    size_t stride = entry_words(table->codec);
    for (uint32_t i = 0; i < count; i++)
        __builtin_prefetch(&table->slots[hashes[i] & table->mask], 0, 2);
    for (uint32_t i = 0; i < count; i++)
        __builtin_prefetch(guess_entry(table, (uint32_t)hashes[i], stride), 0, 2);
    for (uint32_t i = 0; table->codec->n_views && i < count; i++) {
        struct bytes_view view = view_at(guess_entry(table, (uint32_t)hashes[i], stride));
        if (view.len > VIEW_INLINE) {
            __builtin_prefetch(view.ptr, 0, 2);
            __builtin_prefetch(view.ptr + view.len - 1, 0, 2);
        }
    }
}

/* Looks up all keys in `rows`. If `bytes` is not NULL, absent keys are added and their long strings
 * are copied into that arena. Returns the new number of entries. The table is passed by value so
 * that its fields stay in registers. */
INLINED uint32_t look_up(struct key_table table, const struct key_rows *rows, uint32_t *entries,
                         struct arena *bytes, size_t width)
{
    const uint64_t *key = rows->words, *hashes = rows->hashes;
    const bool *null = rows->null;
    size_t stride = width ? width : table.codec->n_words;
    bool is_large = table.n && table.cap > OPTIMIZATION(key_table_prefetch_keys);
    for (uint32_t i = 0, n = rows->n; i < n; i++, key += stride) {
        uint32_t at = 0;
        if (i % PREFETCH_KEYS == 0 && is_large)
            prefetch_keys(&table, hashes + i, n - i < PREFETCH_KEYS ? n - i : PREFETCH_KEYS);
        if (null && null[i]) {
            entries[i] = KEY_NONE;
            continue;
        }
        entries[i] = find_key(&table, key, (uint32_t)hashes[i], &at, width);
        if (!bytes || entries[i] != KEY_NONE)
            continue;
        if (width)
            memcpy(table.words + table.n * width, key, width * sizeof *key);
        else
            keep_key(table.codec, table.words + table.n * entry_words(table.codec), key, hashes[i],
                     table.borrows_strings ? NULL : bytes);
        entries[i] = table.n++;
        table.slots[at] = ((uint32_t)hashes[i] & ~table.mask) | table.n;
    }
    compute_tick(1 + rows->n / 8);
    return table.n;
}

static uint32_t look_up_any(const struct key_table *table, const struct key_rows *rows,
                            uint32_t *entries, struct arena *bytes)
{
    if (table->codec->n_words == 1)
        return look_up(*table, rows, entries, bytes, 1);
    if (table->codec->n_words == 2 && !table->codec->n_views)
        return look_up(*table, rows, entries, bytes, 2);
    return look_up(*table, rows, entries, bytes, 0);
}

void key_table_find(const struct key_table *table, const struct key_rows *rows, uint32_t *entries)
{
    if (table->n)
        look_up_any(table, rows, entries, NULL);
    else
        memset(entries, 0xff, rows->n * sizeof *entries);
}

void key_table_add(struct key_table *table, const struct key_rows *rows, uint32_t *entries)
{
    key_table_reserve(table, rows->n);
    table->n = look_up_any(table, rows, entries, &table->bytes);
}

/* ---- reading keys ---- */

INLINED void read_values(char *to, const char *from, size_t stride, const uint32_t *entries,
                         uint32_t count, size_t width)
{
    for (size_t i = 0; i < count; i++)
        memcpy(to + i * width, from + entries[i] * stride, width);
}

static void read_nulls(const struct key_table *table, const struct key_place *place,
                       const uint32_t *entries, struct arena *arena, struct vec *out)
{
    const uint64_t *words = table->words + place->null_word;
    size_t stride = entry_words(table->codec);
    uint64_t bit = UINT64_C(1) << place->null_shift;
    uint64_t mask = place->kind == PHYS_BYTES ? UINT64_MAX : bit;
    for (uint32_t i = 0, count = out->n; i < count; i++) {
        if ((words[entries[i] * stride] & mask) != bit)
            continue;
        vec_set_null(out, i, arena);
        if (place->kind == PHYS_BYTES)
            ((struct bytes_view *)out->data)[i] = (struct bytes_view){0};
    }
}

static void copy_strings(struct bytes_view *views, uint32_t count, struct arena *arena)
{
    enum { SHORT_BYTES = 256 };
    size_t total_bytes = 0;
    for (uint32_t i = 0; i < count; i++)
        total_bytes += views[i].len > VIEW_INLINE ? views[i].len : 0;
    uint8_t *to = arena_alloc(arena, total_bytes);
    for (uint32_t i = 0; total_bytes && i < count; i++) {
        if (i + STRINGS_AHEAD < count && views[i + STRINGS_AHEAD].len > VIEW_INLINE)
            __builtin_prefetch(views[i + STRINGS_AHEAD].ptr);
        if (views[i].len <= VIEW_INLINE)
            continue;
        if (views[i].len > SHORT_BYTES) {
            compute_copy(to, views[i].ptr, views[i].len);
            compute_tick(COMPUTE_BYTES(views[i].len));
        } else {
            memcpy(to, views[i].ptr, views[i].len);
        }
        views[i].ptr = to;
        to += views[i].len;
    }
}

void key_table_read(const struct key_table *table, uint32_t column, const uint32_t *entries,
                    uint32_t count, bool copy, struct arena *arena, struct vec *out)
{
    const struct key_place *place = &table->codec->places[column];
    const char *from = (const char *)(table->words + place->word) + place->shift / 8;
    size_t width = phys_width[place->kind], stride = entry_words(table->codec) * sizeof(uint64_t);
    *out = (struct vec){.kind = place->kind, .dec_scale = -1, .n = count};
    out->data = arena_alloc(arena, count * width);
    if (width == 1)
        read_values(out->data, from, stride, entries, count, 1);
    else if (width == 2)
        read_values(out->data, from, stride, entries, count, 2);
    else if (width == 4)
        read_values(out->data, from, stride, entries, count, 4);
    else if (width == 8)
        read_values(out->data, from, stride, entries, count, 8);
    else
        read_values(out->data, from, stride, entries, count, 16);
    if (table->codec->nulls_equal)
        read_nulls(table, place, entries, arena, out);
    if (copy && place->kind == PHYS_BYTES)
        copy_strings(out->data, count, arena);
    compute_tick(1 + count / 16);
}

/* ---- batches ---- */

/* Strings count as different here unless they are inline or at the same address. */
INLINED bool differs_from_previous(const uint64_t *key, size_t width)
{
    const uint64_t *previous = key - width;
    uint64_t difference = 0;
    for (size_t w = 0; w < width; w++)
        difference |= key[w] ^ previous[w];
    return difference != 0;
}

/* Returns true if many of the first rows repeat the key of the row before them. */
static bool has_runs(const struct key_table *table, const struct key_rows *rows)
{
    enum { SAMPLE_ROWS = 48 };
    size_t width = table->codec->n_words;
    uint32_t count = rows->n < SAMPLE_ROWS ? rows->n : SAMPLE_ROWS, repeats = 0;
    if (rows->null || rows->n < OPTIMIZATION(dictionary_hash_rows))
        return false;
    for (uint32_t i = 1; i < count; i++)
        repeats += !differs_from_previous(rows->words + i * width, width);
    return repeats > count / 4;
}

/* Keeps one key of each run of equal keys, and sets runs[i] to the number of row i's run. */
INLINED void merge_runs(struct key_rows *rows, uint32_t *runs, struct arena *arena, size_t width)
{
    const uint64_t *from = rows->words;
    uint64_t *to = arena_alloc(arena, rows->n * width * sizeof *to);
    uint32_t run = 0;
    for (uint32_t i = 0, n = rows->n; i < n; i++, from += width) {
        run += i && differs_from_previous(from, width);
        for (size_t w = 0; w < width; w++)
            to[run * width + w] = from[w];
        runs[i] = run;
    }
    rows->words = to;
    rows->n = run + 1;
}

static int add_rows(struct key_table *table, struct batch *b, const uint32_t *cols,
                    uint32_t *entries, struct err *err)
{
    struct key_rows rows;
    uint32_t *found = entries;
    if (key_rows_encode(table->codec, b, cols, &rows, err))
        return err->code;
    if (has_runs(table, &rows)) {
        if (table->codec->n_words == 1)
            merge_runs(&rows, entries, b->arena, 1);
        else if (table->codec->n_words == 2)
            merge_runs(&rows, entries, b->arena, 2);
        else
            merge_runs(&rows, entries, b->arena, table->codec->n_words);
        found = arena_alloc(b->arena, rows.n * sizeof *found);
    }
    key_rows_hash(table->codec, &rows, b->arena);
    key_table_add(table, &rows, found);
    for (uint32_t i = 0, n = batch_count(b); found != entries && i < n; i++)
        entries[i] = found[entries[i]];
    return 0;
}

/* Returns the number of possible combinations of the key columns' dictionary codes. Returns 0 if a
 * column is not dictionary-encoded or there are too many combinations to save any lookups. */
static uint32_t count_combinations(const struct key_codec *codec, const struct batch *b,
                                   const uint32_t *cols)
{
    uint32_t n = batch_count(b), count = 1;
    if (n < OPTIMIZATION(dictionary_hash_rows))
        return 0;
    for (uint32_t k = 0; k < codec->n_keys; k++) {
        const struct vec *v = &b->cols[cols[k]];
        if (v->form == VEC_CONST)
            continue;
        if (v->form != VEC_DICT || v->valid || (count *= v->dict->n) > n)
            return 0;
    }
    return count;
}

static uint16_t *combine_codes(const struct key_codec *codec, struct batch *b, const uint32_t *cols)
{
    uint32_t n = batch_count(b);
    uint16_t *combined = arena_array(b->arena, uint16_t, n);
    for (uint32_t k = 0; k < codec->n_keys; k++) {
        const struct vec *v = &b->cols[cols[k]];
        if (v->form != VEC_DICT)
            continue;
        const uint16_t *codes = v->codes, *sel = b->sel;
        for (uint32_t i = 0, size = v->dict->n; i < n; i++)
            combined[i] = (uint16_t)(combined[i] * size + codes[sel ? sel[i] : i]);
    }
    return combined;
}

/* Turns a flat vector of 64-bit values without nulls into a dictionary, unless the live rows of `b`
 * have many different values. */
static void encode_few_values(struct vec *v, struct batch *b)
{
    enum { VALUES_MAX = 128, SLOTS = 8 * VALUES_MAX };
    uint8_t slots[SLOTS] = {0}; /* Each has a code plus one, or 0 if it is free. */
    const int64_t *rows = v->data;
    int64_t *values = arena_alloc(b->arena, VALUES_MAX * sizeof *values);
    uint16_t *codes = arena_array(b->arena, uint16_t, b->n_rows);
    uint32_t count = 0;
    for (uint32_t i = 0, n = batch_count(b); i < n; i++) {
        uint32_t row = batch_row(b, i), at = (uint32_t)(hash_u64((uint64_t)rows[row], 0) % SLOTS);
        while (slots[at] && values[slots[at] - 1] != rows[row])
            at = (at + 1) % SLOTS;
        if (!slots[at]) {
            if (count == VALUES_MAX)
                return;
            values[count++] = rows[row];
            slots[at] = (uint8_t)count;
        }
        codes[row] = slots[at] - 1;
    }

    struct vec *dict = arena_memdup(b->arena, v, sizeof *v);
    dict->data = values;
    dict->n = count;
    v->form = VEC_DICT;
    v->dict = dict;
    v->codes = codes;
    v->data = NULL;
}

/* The canonical form of a numeric costs far more than finding it among a few fixed-point numbers.
 * Returns a view of `b` in which such key columns are dictionaries, or `b` if it has none. */
static struct batch *encode_numerics(const struct key_codec *codec, struct batch *b,
                                     const uint32_t *cols)
{
    struct batch *view = b;
    for (uint32_t k = 0; k < codec->n_keys; k++) {
        struct vec *v = &view->cols[cols[k]];
        bool is_fixed_point = codec->places[k].type == TYPE_NUMERIC && v->kind == PHYS_INT64 &&
                              v->dec_scale >= 0 && v->form != VEC_CONST && v->form != VEC_DICT;
        if (!is_fixed_point || batch_count(b) < OPTIMIZATION(numeric_dictionary_rows))
            continue;

        vec_flatten(&b->cols[cols[k]], b->sel, b->n_sel, b->arena);
        if (view == b) {
            view = arena_new(b->arena, struct batch);
            *view = batch_view(b, b->sel, b->n_sel);
        }
        v = &view->cols[cols[k]];
        *v = b->cols[cols[k]];
        if (!v->valid)
            encode_few_values(v, view);
    }
    return view;
}

int key_table_add_batch(struct key_table *table, struct batch *b, const uint32_t *cols,
                        uint32_t *entries, struct err *err)
{
    b = encode_numerics(table->codec, b, cols);
    uint32_t n = batch_count(b), count = count_combinations(table->codec, b, cols), n_firsts = 0;
    if (!count)
        return add_rows(table, b, cols, entries, err);
    const uint16_t *combined = combine_codes(table->codec, b, cols);
    /* For each combination of codes, its 1-based position in `firsts`, or 0 if not seen yet. */
    uint16_t *rank = arena_array(b->arena, uint16_t, count);
    uint16_t *firsts = arena_alloc(b->arena, count * sizeof *firsts);
    uint32_t *found = arena_alloc(b->arena, count * sizeof *found);
    /* With many codes, a branch on whether one is new could not be predicted. */
    bool has_few_codes = count < n / 8;
    for (uint32_t i = 0; i < n && n_firsts < count; i++) {
        uint32_t known = rank[combined[i]], is_new = known == 0;
        if (has_few_codes && known)
            continue;
        firsts[n_firsts] = (uint16_t)batch_row(b, i);
        n_firsts += is_new;
        rank[combined[i]] = (uint16_t)(known | (n_firsts & -is_new));
    }
    struct batch view = batch_view(b, firsts, n_firsts);
    int rc = add_rows(table, &view, cols, found, err);
    for (uint32_t i = 0; !rc && i < n; i++)
        entries[i] = found[rank[combined[i]] - 1];
    return rc;
}

int key_table_keep_new(struct key_table *table, struct batch *b, const uint32_t *cols,
                       struct err *err)
{
    uint32_t n = batch_count(b), next = table->n, kept = 0;
    uint32_t *entries = arena_alloc(b->arena, n * sizeof *entries);
    uint16_t *sel = arena_alloc(b->arena, n * sizeof *sel);
    int rc = key_table_add_batch(table, b, cols, entries, err);
    for (uint32_t i = 0; !rc && i < n; i++)
        if (entries[i] == next + kept)
            sel[kept++] = (uint16_t)batch_row(b, i);
    b->sel = sel;
    b->n_sel = kept;
    return rc;
}
