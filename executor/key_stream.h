/* key_stream.h: sorted streams of a table's keys that support skipping ahead.
 *
 * A stream holds the result of an inverted index search, or an intersection or union of other
 * streams.
 *
 * The entries of a single index item (such as a word) are read one page at a time, starting at the
 * key that is needed next. Intersecting a rare item with a common one therefore costs about as much
 * as reading the rare one. Most other sets are collected and sorted first.
 *
 * A stream may contain more keys than the search matches, but never fewer. A NULL stream stands for
 * all keys. A set that exceeds its share of the statement's memory also becomes NULL.
 */
#ifndef CAIRN_EXECUTOR_KEY_STREAM_H
#define CAIRN_EXECUTOR_KEY_STREAM_H

#include "executor/exec_int.h"
#include "types/index/item.h"

struct key_stream;

/* The context that owns all streams of one search. */
struct key_streams {
    struct exec *x;
    const struct kv_read *read;
    struct plan_actual *actual; /* Receives the read statistics for EXPLAIN ANALYZE. */
    struct arena arena;
    struct key_stream *made;
    uint64_t set_keys_max; /* A collected set with more keys becomes NULL. 0 is no limit. */
    bool loose;            /* True if some stream may contain keys that do not match the search. */
};

void key_streams_init(struct key_streams *all, struct exec *x, const struct kv_read *read,
                      struct plan_actual *actual);
void key_streams_done(struct key_streams *all); /* Frees all streams. `all` can be reused. */

/* One key column of an inverted index. */
struct item_source {
    struct key_streams *all;
    const struct kv_schema *index;
    uint8_t key_number;
};

/* Receives the item and the table's key of an entry, and returns whether it wants more. The item is
 * valid only if it has no zero byte. */
typedef bool key_stream_visitor(void *ctx, const struct bytes_view *item,
                                const struct bytes_view *row);
/* Visits the entries that the ITEM_ONE and ITEM_SPAN searches in `leaves` find, in no order. It
 * stops after `entries_max` entries, unless that is 0. */
int key_stream_visit(const struct item_source *from, struct item_search *const *leaves, uint32_t n,
                     uint32_t entries_max, key_stream_visitor *visit, void *ctx,
                     struct err *err) MUST_CHECK;

/* Creates a stream of the keys of the rows that `search` finds in an inverted index. */
int key_stream_of_items(struct key_streams *all, const struct kv_schema *index, uint8_t key_number,
                        const struct item_search *search, struct key_stream **out,
                        struct err *err) MUST_CHECK;
/* Creates a stream of the keys that the operator `rows` returns. Its columns are the key parts
 * described by `parts`. */
int key_stream_of_rows(struct key_streams *all, struct op *rows,
                       const struct plan_key_part *const *parts, struct key_stream **out,
                       struct err *err) MUST_CHECK;
/* Creates a stream of the keys in `value`, which is a tid or, with `is_array`, an array of them.
 * Values that cannot be the ctid of a row of `table` are left out. */
int key_stream_of_ctids(struct key_streams *all, const struct kv_schema *table,
                        const struct datum *value, bool is_array, struct key_stream **out,
                        struct err *err) MUST_CHECK;
/* Create the intersection or the union of `n` streams. The input streams must not have been read,
 * and the caller must not use them afterward. */
int key_stream_intersect(struct key_streams *all, struct key_stream **parts, uint32_t n,
                         struct key_stream **out, struct err *err) MUST_CHECK;
int key_stream_unite(struct key_streams *all, struct key_stream **parts, uint32_t n,
                     struct key_stream **out, struct err *err) MUST_CHECK;

/* Returns whether the unread stream is so short that an intersection would ignore its other parts.
 * The caller may then leave them NULL. */
bool key_stream_has_few(const struct key_stream *s);
/* Returns the number of keys in the unread stream, or UINT32_MAX if that is not known. */
uint32_t key_stream_count(const struct key_stream *s);
/* Lowers set_keys_max for the further parts of an intersection with the unread stream. Checking its
 * rows is cheaper than collecting a much larger set. */
void key_streams_limit_sets(struct key_streams *all, const struct key_stream *part);

/* Sets *key to the next key, or to NULL at the end. The key is valid until the next call. */
int key_stream_next(struct key_stream *s, const struct bytes_view **key,
                    struct err *err) MUST_CHECK;

#endif
