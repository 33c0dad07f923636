/* txn_lock_report.c: encodes and decodes a gateway's report of a transaction. */
#include "storage/txn/entry/txn_lock_report.h"

#include "storage/tablet/place.h"

void txn_id_put(struct buf *out, const struct kv_txn_id *id)
{
    buf_put_varint(out, id->gateway);
    buf_put_varint(out, id->boot_epoch);
    buf_put_varint(out, id->number);
}

struct kv_txn_id txn_id_take(struct buf_reader *in)
{
    struct kv_txn_id id;
    id.gateway = (uint32_t)buf_take_varint(in);
    id.boot_epoch = (uint32_t)buf_take_varint(in);
    id.number = buf_take_varint(in);
    in->bad |= !id.gateway;
    return id;
}

struct buf_reader txn_take_nested(struct buf_reader *in)
{
    size_t len = 0;
    const uint8_t *bytes = buf_take_sized(in, &len);
    return buf_reader_of(bytes, in->bad ? 0 : len);
}

void txn_lock_report_put(struct buf *out, const struct txn_lock_report *report)
{
    txn_id_put(out, &report->txn);
    buf_put_varint(out, report->name.epoch);
    buf_put_varint(out, report->name.incarnation);
    buf_put_varint(out, report->started);
    buf_put_varint(out, report->slot);
    buf_put_varint(out, report->anchor_group);
    buf_put_varint(out, report->isolation);
    buf_put_varint(out, report->flags);
    buf_put_varint(out, report->request);
    buf_put_varint(out, report->buffered_applied);
    buf_put_varint(out, report->buffered_seq);
    buf_put_sized(out, report->operations.at, buf_reader_left(&report->operations));
}

bool txn_lock_report_take(struct buf_reader *in, struct txn_lock_report *report)
{
    if (in->bad || !buf_reader_left(in))
        return false;
    report->txn = txn_id_take(in);
    report->name.epoch = buf_take_varint(in);
    report->name.incarnation = buf_take_varint(in);
    report->started = buf_take_varint(in);
    report->slot = buf_take_varint(in);
    report->anchor_group = (uint32_t)buf_take_varint(in);
    report->isolation = (uint8_t)buf_take_varint(in);
    report->flags = (uint8_t)buf_take_varint(in);
    report->request = buf_take_varint(in);
    report->buffered_applied = buf_take_varint(in);
    report->buffered_seq = (uint32_t)buf_take_varint(in);
    report->operations = txn_take_nested(in);
    in->bad |= !report->anchor_group || report->anchor_group > 1 + PLACE_DATA_GROUPS_MAX;
    return !in->bad;
}
