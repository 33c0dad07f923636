/* key_stream.h: sets of a table's keys, read in ascending order with skipping: what inverted
 * indexes find, and intersections and unions of that.
 *
 * The rows of one item are read a page at a time from where they are wanted, so a rare item that is
 * intersected with a common one costs what the rare one has. All else is collected and sorted
 * first. A stream may hold more keys than were asked for, never fewer; NULL is the stream of all
 * keys, which is also what becomes of a set that outgrows the statement's memory.
 */
#ifndef CAIRN_EXECUTOR_KEY_STREAM_H
#define CAIRN_EXECUTOR_KEY_STREAM_H

#include "executor/exec_int.h"
#include "types/index/item.h"

struct key_stream;

/* The streams of one search. */
struct key_streams {
    struct exec *x;
    const struct kv_read *read;
    struct plan_actual *actual; /* is told what was read */
    struct arena arena;
    struct key_stream *made;
    bool loose; /* some stream has more keys than its parts say */
};

void key_streams_init(struct key_streams *all, struct exec *x, const struct kv_read *read,
                      struct plan_actual *actual);
void key_streams_done(struct key_streams *all); /* it may be used again */

int key_stream_of_items(struct key_streams *all, const struct kv_schema *index, uint8_t key_number,
                        const struct item_search *search, struct key_stream **out,
                        struct err *err) MUST_CHECK;
/* Of the rows that `rows` gives; its columns are the parts of the key. */
int key_stream_of_rows(struct key_streams *all, struct op *rows,
                       const struct plan_key_part *const *parts, struct key_stream **out,
                       struct err *err) MUST_CHECK;
/* The parts, which nobody has read, are used up. */
int key_stream_intersect(struct key_streams *all, struct key_stream **parts, uint32_t n,
                         struct key_stream **out, struct err *err) MUST_CHECK;
int key_stream_unite(struct key_streams *all, struct key_stream **parts, uint32_t n,
                     struct key_stream **out, struct err *err) MUST_CHECK;

/* *key is good until the next call; NULL at the end. */
int key_stream_next(struct key_stream *s, const struct bytes_view **key,
                    struct err *err) MUST_CHECK;

#endif
