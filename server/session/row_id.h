/* row_id.h: the hidden numbers of rows whose table has no key.
 *
 * 1; 54 bits: eighths of a microsecond since 2020 of the node's clock, never twice; 2 bits: which
 * of its lives; 6 bits: the node. So rows lie about in the order they were inserted.
 *
 * The clock (base/runtime/hlc.h) follows numbers that run ahead of it, as they do while the time of
 * day stands behind it: what commits a row is later than the row's number, and the log that brings
 * the clock back at the next start brings it above them all. Where the log lies with other nodes
 * the clock may come back a little lower, in another life. The first version's numbers had no
 * leading 1.
 */
#ifndef CAIRN_SERVER_SESSION_ROW_ID_H
#define CAIRN_SERVER_SESSION_ROW_ID_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

struct hlc;

/* An ID has room for 64 nodes. With more, the nodes form banks of 64, and a bank uses only the
 * ticks whose remainder modulo ROW_ID_BANKS is its index. `banks` is 1 or ROW_ID_BANKS. */
enum { ROW_ID_BANKS = 5 };

/* last: of this life of the node, 0 at first; any core. life: rises at each start. */
uint64_t row_id_next(struct hlc *clock, _Atomic uint64_t *last, uint32_t life, uint32_t node,
                     uint32_t banks);

/* The row IDs of co-located tables contain a bucket (resharding.md, H3). They consist of a 1 in the
 * sign bit, 10 bits for the bucket, 45 bits for a tick of 64 microseconds since 2020, and the same
 * low 8 bits as above. Each bucket uses the ticks since the node started one after the other, and
 * never one that the clock has not reached or that is more than an hour old. */
struct row_id_buckets;

/* Call it after the clock has been recovered, and release the result with free(). */
struct row_id_buckets *row_id_buckets_create(struct hlc *clock);
/* Gives up all ticks before the current one. */
void row_id_buckets_skip(struct row_id_buckets *buckets, struct hlc *clock);
/* Returns an ID in `bucket`. If that has no tick left, it uses another bucket of the same shard.
 * Returns 0 if none has one. Any core may call it. */
uint64_t row_id_next_in_bucket(struct row_id_buckets *buckets, struct hlc *clock, uint32_t bucket,
                               uint32_t n_shards, uint32_t life, uint32_t node, uint32_t banks);
/* Returns by how many ticks the IDs of another cluster must move into the past, so that no node of
 * this cluster generates them again. They date from before `newest_us`, or now if it is 0. */
uint64_t row_id_choose_shift(struct hlc *clock, uint64_t newest_us);
/* Moves an ID that has a bucket into the past. Different IDs stay different. */
uint64_t row_id_shift(uint64_t id, uint64_t shift);
/* The implementation of exec_env.row_id_in_bucket. */
uint64_t session_row_id_in_bucket(void *sql_node, uint32_t bucket, uint32_t n_shards);

#endif
