/* vector_layout.h: the rows of a vector index (vector-indexes.md).
 *
 * The index is one physical table. Its key is (kind INT16, number INT32, row key BYTES), where the
 * row key is the key of a table row or empty. It is hashed by the number, so a partition's rows are
 * in one tablet. The only value column is the payload, whose numbers are little-endian:
 *
 *     kind        number                 row key   payload
 *     HEADER      0                      no        0 u8 format (1), 1 u64 version,
 *                                                  9 u32 the next partition number
 *     PARTITION   partition              no        0 u8 enum vector_state, 1 u32 planned size
 *     CENTROID    partition              no        a point's coordinates (ann_space.h)
 *     ENTRY       partition              yes       a code (ann_code.h)
 *     LOCATOR     a hash of the row key  yes       0 u32 the partition of the row's entry
 *
 * The version is a random number that changes with every PARTITION row. Partition numbers are never
 * reused. A physical table without rows is a valid, empty index. A null has no entry, and neither
 * has a zero vector under the cosine distance.
 */
#ifndef CAIRN_EXTENSIONS_VECTOR_INDEX_VECTOR_LAYOUT_H
#define CAIRN_EXTENSIONS_VECTOR_INDEX_VECTOR_LAYOUT_H

#include "executor/vector_method.h"
#include "extensions/vector/ann/ann_code.h"

enum vector_kind { VECTOR_HEADER, VECTOR_PARTITION, VECTOR_CENTROID, VECTOR_ENTRY, VECTOR_LOCATOR };

enum {
    VECTOR_COLUMN_NUMBER = CATALOG_EXPR + 1,
    VECTOR_COLUMN_ROW_KEY = CATALOG_EXPR + 2,
    VECTOR_COLUMN_PAYLOAD = CATALOG_EXPR + 3,
    VECTOR_FORMAT = 1,
    VECTOR_HEADER_BYTES = 13,
    VECTOR_PARTITION_BYTES = 5,
};

/* The centroid of the first two partitions is the origin, and is not stored. */
enum {
    VECTOR_OVERFLOW, /* It always exists, and takes entries that no other partition can take. */
    VECTOR_INITIAL,  /* It takes all entries for as long as it has no PARTITION row. */
    VECTOR_FIRST_TRAINED,
    VECTOR_NO_PARTITION = INT32_MAX,
};

enum vector_state : uint8_t {
    VECTOR_ACTIVE,
    VECTOR_RETIRED,  /* Its entries are moving to other partitions. */
    VECTOR_UNRANKED, /* It is retired, and its entries may be far from its centroid. */
    VECTOR_CLOSED,   /* The initial partition has been removed. */
};

/* An index as one task uses it. */
struct vector_index {
    struct task *task;
    struct kv *kv;
    struct kv_txn *txn; /* It is NULL away from the gateway. */
    const struct kv_schema *schema;
    struct ann_space space;
};

/* `row_key` may be NULL. For a locator, `number` is ignored. */
struct bytes_view vector_layout_key(enum vector_kind kind, uint32_t number,
                                    const struct bytes_view *row_key, struct arena *arena);
/* Returns the span of the rows with the numbers from `first` up to, but excluding, `end`. */
struct kv_span vector_layout_span(enum vector_kind kind, uint32_t first, uint32_t end,
                                  struct arena *arena);
/* Returns the shard that has a partition's rows. */
uint16_t vector_layout_shard(const struct kv_schema *schema, uint32_t partition);
/* Fails with data_corrupted (XX001). */
int vector_layout_fail(const struct vector_index *index, const char *what, struct err *err);

/* ---- reading ---- */

struct vector_row {
    uint32_t number;
    uint32_t position; /* The position of its key in a lookup. */
    struct bytes_view row_key, payload;
    bool is_last; /* The receiver may set this to end a scan. */
};
typedef int vector_row_fn(void *arg, struct vector_row *row, struct err *err);

struct vector_header {
    uint64_t version;
    uint32_t next_number;
};

struct vector_partition {
    uint32_t number;
    uint32_t planned_size; /* The number of entries that maintenance regards as normal for it. */
    enum vector_state state;
};

/* The decoders return false for an invalid row, and *out is then undefined. */
bool vector_layout_decode_header(const struct bytes_view *payload, struct vector_header *out);
bool vector_layout_decode_partition(const struct vector_row *row, uint32_t next_number,
                                    struct vector_partition *out);
bool vector_layout_decode_centroid(const struct bytes_view *payload, const struct ann_space *space,
                                   float *out);
bool vector_layout_decode_locator(const struct bytes_view *payload, uint32_t *out);

/* Takes a snapshot of the index, and of `table` unless that is NULL. It has every commit whose lock
 * the transaction has taken over. Its reads never restart, and take no predicate locks. */
int vector_layout_read_latest(const struct vector_index *index, const struct kv_schema *table,
                              struct kv_read *read, struct err *err) MUST_CHECK;
/* Passes the rows of a span to `fn`. With a `shard`, only its rows are read, in key order. */
int vector_layout_scan(const struct vector_index *index, const struct kv_read *read,
                       struct kv_span span, const uint16_t *shard, vector_row_fn *fn, void *arg,
                       struct err *err) MUST_CHECK;
/* Passes the rows that exist among `keys` to `fn`, in any order. */
int vector_layout_look_up(const struct vector_index *index, const struct kv_read *read,
                          const struct item_list *keys, vector_row_fn *fn, void *arg,
                          struct err *err) MUST_CHECK;
/* Sets partitions[i] from the locator with key i, or to VECTOR_NO_PARTITION. */
int vector_layout_locate(const struct vector_index *index, const struct kv_read *read,
                         const struct item_list *locators, uint32_t *partitions,
                         struct err *err) MUST_CHECK;
int vector_layout_count(const struct vector_index *index, const struct kv_read *read,
                        uint32_t partition, uint64_t *count, struct err *err) MUST_CHECK;

/* ---- writing ---- */

/* Calls kv_lock for `keys`. Unless `changed` is NULL, it gets the payloads of changed rows. */
int vector_layout_lock(const struct vector_index *index, struct kv_lock_request request,
                       const struct item_list *keys, uint8_t *results, struct batch **changed,
                       struct err *err) MUST_CHECK;

/* A list of rows, which are copied into the arena. */
struct vector_rows {
    struct item_list keys, payloads;
};

struct vector_rows vector_rows_make(struct arena *arena);
void vector_rows_add_header(struct vector_rows *rows, struct task *task, uint32_t next_number);
void vector_rows_add_partition(struct vector_rows *rows, uint32_t number, enum vector_state state,
                               uint64_t planned_size);
void vector_rows_add_centroid(struct vector_rows *rows, const struct ann_space *space,
                              uint32_t number, const float *centroid);
void vector_rows_add_entry(struct vector_rows *rows, const struct ann_space *space,
                           uint32_t partition, const float *centroid,
                           const struct bytes_view *row_key, const float *point);
void vector_rows_add_locator(struct vector_rows *rows, uint32_t partition,
                             const struct bytes_view *row_key);
/* Returns the write of up to BATCH_ROWS rows from position `first` on, which does not conflict with
 * newer versions. It is a deletion if the list has no payloads. */
struct kv_write vector_rows_slice(const struct vector_rows *rows, const struct kv_schema *schema,
                                  uint32_t first);
/* Performs all those writes. */
int vector_rows_write(const struct vector_rows *rows, const struct vector_index *index,
                      enum kv_wait wait, bool is_bulk, struct err *err) MUST_CHECK;

#endif
