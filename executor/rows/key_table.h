/* key_table.h: keys of rows as words, and a hash table that numbers them: what grouping, hash
 * joins, DISTINCT and the set operations work on.
 *
 * A codec is chosen once, from the keys' SQL types. It puts the canonical form (type_canon) of each
 * key into a fixed place of a few 64-bit words, so that SQL's equality is that of words:
 *
 *     | view of bytes (2 words) ... | integers and null bits, packed ... |
 *
 * An integer, or two of 32 bits, is one word: one multiplication to hash, one load to compare. Only
 * bytes too long for their view are followed, and only when all else is equal.
 *
 * The table takes a batch at a time: hashes first, then the slots, fetched ahead. A slot has 32
 * bits: the entry's number and as many bits of its hash as are left. Keys that all come as codes of
 * dictionaries are looked up once for each combination of codes.
 *
 * Invariants
 * 1. Entries are numbered from 0 in the order in which their keys first came.
 * 2. Equal keys have one hash, whatever form their vectors had: spill.h cuts by its upper bits.
 * 3. Looking up without adding writes nothing: cores may share a table that nobody adds to.
 *
 * Learned from DuckDB (salted slots) and Velox (normalised keys).
 */
#ifndef CAIRN_EXECUTOR_ROWS_KEY_TABLE_H
#define CAIRN_EXECUTOR_ROWS_KEY_TABLE_H

#include "base/column.h"

#define KEY_NONE UINT32_MAX

struct key_place {
    uint32_t type;
    uint8_t kind; /* enum phys_kind of its canonical form */
    uint8_t shift, null_shift;
    uint32_t word, null_word;
};

struct key_codec {
    uint32_t n_keys, n_words;
    uint32_t n_views; /* the first words, two each */
    bool nulls_equal; /* else a key with a null in it equals none */
    struct key_place *places;
};

void key_codec_init(struct key_codec *codec, const uint32_t *types, uint32_t n_keys,
                    bool nulls_equal, struct arena *arena);

/* The keys of a batch's live rows. Long bytes are borrowed from the batch. */
struct key_rows {
    uint32_t n;
    uint64_t *words;  /* n_words a row */
    uint64_t *hashes; /* by key_rows_hash */
    bool *null;       /* unless nulls are equal: the key has one. NULL: none has */
};

/* Of columns cols[0..n_keys) of b, which may be flattened; in b's arena. */
MUST_CHECK int key_rows_encode(const struct key_codec *codec, struct batch *b, const uint32_t *cols,
                               struct key_rows *out, struct err *err);
void key_rows_hash(const struct key_codec *codec, struct key_rows *rows, struct arena *arena);
/* Both. */
MUST_CHECK int key_rows_of(const struct key_codec *codec, struct batch *b, const uint32_t *cols,
                           struct key_rows *out, struct err *err);

struct key_table {
    const struct key_codec *codec;
    uint32_t n, cap;
    uint32_t mask; /* slots - 1 */
    uint32_t *slots;
    uint64_t *words;    /* by entry; with views, its hash is one more word */
    struct arena bytes; /* long ones */
    uint64_t charged_bytes;
};

/* Takes no memory before the first key. */
void key_table_init(struct key_table *table, const struct key_codec *codec,
                    struct mem_account *account);
/* Empty again; also its end. */
void key_table_clear(struct key_table *table);
uint64_t key_table_bytes(const struct key_table *table);
/* Room for so many more keys. */
void key_table_reserve(struct key_table *table, uint32_t n);

/* entries[i]: of the i-th of the hashed rows; KEY_NONE for one that is absent or equals none. */
void key_table_find(const struct key_table *table, const struct key_rows *rows, uint32_t *entries);
/* The same, but absent keys are added: a row is the first of its key iff its entry is the next one
 * after all before. */
void key_table_add(struct key_table *table, const struct key_rows *rows, uint32_t *entries);
/* Encodes and adds the keys of a batch's live rows. */
MUST_CHECK int key_table_add_batch(struct key_table *table, struct batch *b, const uint32_t *cols,
                                   uint32_t *entries, struct err *err);
/* Adds them too, and leaves in the batch's selection the rows whose keys were new. */
MUST_CHECK int key_table_keep_new(struct key_table *table, struct batch *b, const uint32_t *cols,
                                  struct err *err);

#endif
