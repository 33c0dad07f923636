/* sst_block.h: a parsed data block: columns, versions, keys. Format: sst_format.h.
 *
 * Immutable once parsed; lives in the cache (sst_cache.h). Rows are numbered from 0 in key order,
 * versions of a key newest first. Key bytes are not stored: they are made from the key columns,
 * and a row is compared with a key either value by value (a probe that could be decoded: points,
 * prefixes) or byte by byte (other bounds of spans).
 *
 * Invariants
 * 1. sst_block_parse accepts only what is safe to read without further checks.
 * 2. All versions of a key are in one block: a row with its first bit starts a key, and row 0 has
 *    it.
 * 3. A block may lack large text columns that no reader has asked for (cached.omitted). Their
 *    chunks have an ID but no encoding. Keys, timestamps and moved keys are always loaded.
 * 4. A block may lack the heaps of its paged columns (cached.in_pages, sst_page.h).
 */
#ifndef CAIRN_STORAGE_SST_SST_BLOCK_H
#define CAIRN_STORAGE_SST_SST_BLOCK_H

#include "base/encoding/key.h"
#include "base/encoding/row_inherit.h"
#include "base/runtime/hlc.h"
#include "storage/kv.h"
#include "storage/sst/enc.h"
#include "storage/sst/sst_cache.h"
#include "storage/sst/sst_format.h"

enum { SST_KEY_PARTS_MAX = 64 };

/* The key parts of a file's rows: column ids and order. */
struct sst_key_schema {
    uint16_t n_parts;
    struct sst_key_column {
        uint32_t column_id;
        struct key_part part;
    } parts[];
};

/* A set of columns. Several IDs share each bit, so a set may include more than was added to it. */
typedef uint64_t sst_columns;
#define SST_ALL_COLUMNS UINT64_MAX

static inline sst_columns sst_column_bit(uint32_t column_id)
{
    return UINT64_C(1) << column_id % 64;
}

struct sst_block {
    struct sst_cached cached;
    uint32_t n_rows;
    uint16_t n_cols;
    uint16_t flags;
    hlc_time min_ts, max_ts;
    const uint64_t *first;   /* NULL: every row starts a key */
    const uint64_t *deleted; /* NULL: none */
    const struct enc_chunk *ts;
    const struct enc_chunk *moved; /* NULL: no column */
    const struct enc_chunk **key;  /* [n_parts] */
    const struct sst_key_schema *keys;
    bool has_blobs; /* A loaded column refers to a long value. */
    uint32_t n_pages;
    const uint8_t *pages;    /* The page directory. */
    uint8_t *heaps;          /* The heaps that were loaded from pages. */
    uint8_t *data;           /* as read, with its header */
    struct enc_chunk cols[]; /* ascending id */
};

/* take_data: malloc'ed block of `size` bytes whose checksum has been verified; body: within it.
 * `keys` must outlive the block. NULL when malformed (take_data is freed). cached.file and
 * offset are the caller's to set. */
struct sst_block *sst_block_parse(uint8_t *take_data, size_t size, const uint8_t *body,
                                  size_t body_len, const struct sst_key_schema *keys);

/* Like sst_block_parse, for a compressed body, which stays the caller's. The result has at least
 * the `wanted` columns. */
struct sst_block *sst_block_parse_compressed(const uint8_t *compressed, size_t len,
                                             const struct sst_key_schema *keys, sst_columns wanted);

/* Before anybody else has it: every row has this timestamp, whatever is stored. */
void sst_block_stamp(struct sst_block *b, hlc_time ts);

const struct enc_chunk *sst_block_column(const struct sst_block *b,
                                         uint32_t column_id); /* NULL: absent */

static inline bool sst_block_is_first(const struct sst_block *b, uint32_t row)
{
    return !b->first || bit_get(b->first, row);
}
static inline bool sst_block_is_deleted(const struct sst_block *b, uint32_t row)
{
    return b->deleted && bit_get(b->deleted, row);
}
static inline hlc_time sst_block_ts(const struct sst_block *b, uint32_t row)
{
    return (hlc_time)enc_get(b->ts, row).u.i64;
}
/* Returns whether `value`, which was read from this place, is a reference to an inherited value. */
static inline bool sst_is_inherited(const struct enc_chunk *c, uint32_t row,
                                    const struct datum *value)
{
    return enc_is_blob(c, row) && !value->null && value->u.bytes.len == ROW_REFERENCE_BYTES;
}
/* Appends the key bytes of a row. */
void sst_block_key(const struct sst_block *b, uint32_t row, struct buf *out);

/* A key or bound to look for. */
struct sst_probe {
    const uint8_t *key;
    size_t len;
    bool decoded;     /* parts holds all of it */
    uint16_t n_parts; /* decoded: fewer than a key has when it is a prefix */
    struct datum *parts;
};
/* Decodes when the bytes are whole parts. Values live in the arena. */
void sst_probe_init(struct sst_probe *p, const struct sst_key_schema *keys, const void *key,
                    size_t len, struct arena *arena);
/* <0, 0, >0: the row's key against the probe. scratch: a buffer of the caller's, overwritten. */
int sst_block_compare(const struct sst_block *b, uint32_t row, const struct sst_probe *p,
                      struct buf *scratch);
/* First row of [from, n_rows) whose key is >= the probe; n_rows when none. It starts a key. */
uint32_t sst_block_seek(const struct sst_block *b, uint32_t from, const struct sst_probe *p,
                        struct buf *scratch);
/* Advances *row as sst_block_seek does, and returns whether that row has the probe's key. */
bool sst_block_find(const struct sst_block *b, const struct sst_probe *p, uint32_t *row,
                    struct buf *scratch);
/* Row behind the last version of the key that `row` belongs to. */
uint32_t sst_block_key_end(const struct sst_block *b, uint32_t row);
/* First version of the key that `row` belongs to. */
uint32_t sst_block_key_start(const struct sst_block *b, uint32_t row);

#endif
