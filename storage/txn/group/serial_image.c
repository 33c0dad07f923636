/* serial_image.c: copies the state of SERIALIZABLE transactions from one leader to another. */
#include "storage/txn/group/serial_image.h"

#include <assert.h>
#include <stddef.h>

#include "storage/txn/entry/txn_lock_report.h"

#define AT(member) offsetof(struct serial_txn, member)
static const size_t timestamps[] = {
    AT(ticket), AT(since),         AT(safe_snapshot),  AT(snapshot),
    AT(stamp),  AT(first_stamp),   AT(place),          AT(end),
    AT(out),    AT(copy_edges.in), AT(copy_edges.out), AT(copy_edges.ahead)};
enum { TIMESTAMP_COUNT = sizeof timestamps / sizeof *timestamps };
enum {
    READ_ONLY = 1,
    JUDGED = 2,
    VAGUE = 4,
    HAS_READ_DROPPED = 8,
    HAS_FRAGMENTS = 16,
    HAS_MOVES = 32
};

static void put_spans(const struct span_set *set, struct buf *out)
{
    buf_put_varint(out, set->n);
    for (uint32_t i = 0; i < set->n; i++) {
        buf_put(out, set->ranges[i].first, SPAN_PLACE_BYTES);
        buf_put(out, set->ranges[i].last, SPAN_PLACE_BYTES);
        buf_put_varint(out, set->ranges[i].seq);
    }
}

static void put_txn(const struct serial_txn *txn, struct buf *out)
{
    txn_id_put(out, &txn->id);
    buf_put_varint(out, txn->phase);
    buf_put_varint(out, txn->read_only * READ_ONLY | txn->judged * JUDGED | txn->vague * VAGUE |
                            txn->has_read_dropped * HAS_READ_DROPPED |
                            txn->has_fragments * HAS_FRAGMENTS | (txn->moves.len ? HAS_MOVES : 0));
    buf_put_varint(out, txn->n_copies);
    for (size_t i = 0; i < TIMESTAMP_COUNT; i++)
        buf_put_varint(out, *(const hlc_time *)((const char *)txn + timestamps[i]));
    for (size_t i = 0; i < SERIAL_COPIES; i++)
        buf_put_varint(out, txn->copies[i]);
    put_spans(&txn->reads, out);
    put_spans(&txn->writes, out);
    if (txn->moves.len)
        buf_put_sized(out, txn->moves.data, txn->moves.len);
}

void serial_image_put(const struct serial_table *table, struct buf *out)
{
    buf_put_varint(out, serial_table_floor(table, NULL));
    buf_put_varint(out, table->untracked_ts);
    buf_put_varint(out, table->horizon);
    buf_put_varint(out, table->safe_snapshot);
    buf_put_varint(out, table->expects_late);
    list_each(struct serial_txn, txn, &table->open, link) put_txn(txn, out);
    list_each(struct serial_txn, txn, &table->ended, link) put_txn(txn, out);
}

static void take_spans(struct buf_reader *in, struct span_set *set)
{
    for (uint64_t count = buf_take_varint(in); count && !in->bad; count--) {
        const uint8_t *places = buf_take(in, (size_t)2 * SPAN_PLACE_BYTES);
        struct span_range range = {.seq = (uint32_t)buf_take_varint(in)};
        if (!places || in->bad)
            return;
        memcpy(range.first, places, SPAN_PLACE_BYTES);
        memcpy(range.last, places + SPAN_PLACE_BYTES, SPAN_PLACE_BYTES);
        span_set_add_all(set, &(struct span_set){.ranges = &range, .n = 1});
    }
}

static void take_txn(struct buf_reader *in, struct serial_table *table)
{
    struct serial_txn txn = {.id = txn_id_take(in)};
    txn.phase = (uint8_t)buf_take_varint(in);
    uint64_t flags = buf_take_varint(in);
    txn.read_only = flags & READ_ONLY;
    txn.judged = flags & JUDGED;
    txn.vague = flags & VAGUE;
    txn.has_read_dropped = flags & HAS_READ_DROPPED;
    txn.has_fragments = flags & HAS_FRAGMENTS;
    txn.n_copies = (uint32_t)buf_take_varint(in);
    for (size_t i = 0; i < TIMESTAMP_COUNT; i++)
        *(hlc_time *)((char *)&txn + timestamps[i]) = buf_take_varint(in);
    for (size_t i = 0; i < SERIAL_COPIES; i++)
        txn.copies[i] = buf_take_varint(in);
    take_spans(in, &txn.reads);
    take_spans(in, &txn.writes);
    if (flags & HAS_MOVES) {
        struct buf_reader moves = txn_take_nested(in);
        buf_put(&txn.moves, moves.at, buf_reader_left(&moves));
    }

    in->bad |= txn.phase > SERIAL_ENDED || txn.moves.len % SERIAL_MOVE_BYTES != 0;
    serial_table_append(table, &txn);
}

bool serial_image_take(struct serial_table *table, struct buf_reader in)
{
    hlc_time floor = table->floor, untracked_ts = table->untracked_ts;
    assert(list_is_empty(&table->open) && !table->n_ended);
    table->floor = buf_take_varint(&in);
    table->untracked_ts = buf_take_varint(&in);
    table->horizon = buf_take_varint(&in);
    table->safe_snapshot = buf_take_varint(&in);
    table->expects_late = buf_take_varint(&in);
    while (buf_reader_left(&in) && !in.bad)
        take_txn(&in, table);
    if (!in.bad)
        return true;
    serial_table_clear(table);
    table->floor = floor;
    table->untracked_ts = untracked_ts;
    return false;
}
