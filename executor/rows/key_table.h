/* key_table.h: a hash table that assigns a number to each distinct key. Grouping, hash joins,
 * DISTINCT and set operations use it.
 *
 * A codec is chosen once from the SQL types of the key columns. It stores the canonical form
 * (type_canon) of each column at a fixed position in a few 64-bit words, so that SQL equality
 * becomes equality of words:
 *
 *     | view of bytes (2 words) ... | integers and null bits, packed ... |
 *
 * One integer, or two 32-bit integers, fit in one word, which takes one multiplication to hash and
 * one load to compare. A pointer is followed only for a string that is too long to be inline in its
 * view, and only if the rest of the key is equal.
 *
 * The table processes a batch at a time. It computes all hashes first and then probes the slots
 * with prefetching. A slot has 32 bits, which hold the entry's number and as many bits of its hash
 * as fit. If all key columns are dictionary-encoded, each combination of codes is looked up only
 * once, and so is a run of equal keys.
 *
 * Invariants:
 * 1. Entries are numbered from 0 in the order in which their keys first appeared.
 * 2. Equal keys have the same hash regardless of the form of their vectors. spill.h relies on this
 *    when it partitions rows by the upper bits of the hash.
 * 3. A lookup that does not insert writes nothing, so cores may share a table that no longer grows.
 *
 * The design follows DuckDB (salted slots) and Velox (normalized keys).
 */
#ifndef CAIRN_EXECUTOR_ROWS_KEY_TABLE_H
#define CAIRN_EXECUTOR_ROWS_KEY_TABLE_H

#include "base/column.h"

#define KEY_NONE UINT32_MAX

struct key_place {
    uint32_t type;
    uint8_t kind; /* The enum phys_kind of the column's canonical form. */
    uint8_t shift, null_shift;
    uint32_t word, null_word;
};

struct key_codec {
    uint32_t n_keys, n_words;
    /* The number of string columns. They come first in the key and take two words each. */
    uint32_t n_views;
    /* Whether nulls equal each other. If false, a key that contains a null matches no key. */
    bool nulls_equal;
    struct key_place *places;
};

void key_codec_init(struct key_codec *codec, const uint32_t *types, uint32_t n_keys,
                    bool nulls_equal, struct arena *arena);

/* The encoded keys of a batch's live rows. Long strings point into the batch's memory. */
struct key_rows {
    uint32_t n;
    uint64_t *words;  /* The encoded keys, with codec->n_words words per row. */
    uint64_t *hashes; /* The hash of each key, filled in by key_rows_hash. */
    /* For each row, whether its key contains a null. NULL if no key does or if the codec treats
     * nulls as equal. */
    bool *null;
};

/* Encodes columns cols[0..n_keys) of the live rows of `b`. The result is allocated in the batch's
 * arena. The columns may be flattened in place. */
MUST_CHECK int key_rows_encode(const struct key_codec *codec, struct batch *b, const uint32_t *cols,
                               struct key_rows *out, struct err *err);
void key_rows_hash(const struct key_codec *codec, struct key_rows *rows, struct arena *arena);
/* Encodes and hashes the keys of a batch, by calling key_rows_encode and key_rows_hash. */
MUST_CHECK int key_rows_of(const struct key_codec *codec, struct batch *b, const uint32_t *cols,
                           struct key_rows *out, struct err *err);

struct key_table {
    const struct key_codec *codec;
    uint32_t n, cap;
    uint32_t mask; /* The number of slots minus 1. */
    uint32_t *slots;
    /* The encoded key of each entry. A key with strings is followed by its hash. */
    uint64_t *words;
    struct arena bytes; /* Holds copies of the strings that are too long to be inline. */
    uint64_t charged_bytes;
    /* Long strings are not copied, because they outlive the table. Clearing the table resets it. */
    bool borrows_strings;
};

/* Initializes an empty table. No memory is allocated until the first key is added. */
void key_table_init(struct key_table *table, const struct key_codec *codec,
                    struct mem_account *account);
/* Frees all memory of the table and leaves it empty and reusable. There is no separate destructor.
 */
void key_table_clear(struct key_table *table);
uint64_t key_table_bytes(const struct key_table *table);
/* Grows the table if necessary so that it has room for `n` more keys. */
void key_table_reserve(struct key_table *table, uint32_t n);

/* Looks up the keys in `rows`, which must have been hashed. Sets entries[i] to the entry number of
 * row i, or to KEY_NONE if the key is absent or contains a null that matches nothing. */
void key_table_find(const struct key_table *table, const struct key_rows *rows, uint32_t *entries);
/* Looks up the keys in `rows`, which must have been hashed, and adds those that are absent. Sets
 * entries[i] as key_table_find does. A row is the first with its key exactly if its entry number is
 * one more than the highest number assigned before it. */
void key_table_add(struct key_table *table, const struct key_rows *rows, uint32_t *entries);
/* Encodes the keys of a batch's live rows, adds them to the table, and stores each row's entry
 * number in `entries`. */
MUST_CHECK int key_table_add_batch(struct key_table *table, struct batch *b, const uint32_t *cols,
                                   uint32_t *entries, struct err *err);
/* Adds the keys of a batch's live rows to the table, and narrows the batch's selection to the rows
 * whose keys were new. */
MUST_CHECK int key_table_keep_new(struct key_table *table, struct batch *b, const uint32_t *cols,
                                  struct err *err);

/* Returns the hash of an entry's key. */
uint64_t key_table_hash(const struct key_table *table, uint32_t entry);
/* Returns the keys and hashes of consecutive entries. They may point into the table. */
struct key_rows key_table_rows(const struct key_table *table, uint32_t first, uint32_t count,
                               struct arena *arena);
/* Makes a flat vector with the canonical values that `count` entries have in one key column. Long
 * strings point into the table unless `copy` is true. */
void key_table_read(const struct key_table *table, uint32_t column, const uint32_t *entries,
                    uint32_t count, bool copy, struct arena *arena, struct vec *out);

#endif
