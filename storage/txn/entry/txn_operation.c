/* txn_operation.c: encodes and decodes the operations of a combined request. */
#include "storage/txn/entry/txn_operation.h"

void txn_operation_put(struct buf *out, const struct txn_operation *operation)
{
    buf_put_u8(out, operation->op);
    buf_put_u8(out, operation->isolation);
    buf_put_varint(out, operation->flags);
    buf_put_varint(out, operation->number);
    buf_put_varint(out, operation->seq);
    buf_put_varint(out, operation->read_ts);
    buf_put_sized(out, operation->body, operation->body_len);
}

bool txn_operation_take(struct buf_reader *in, struct txn_operation *operation)
{
    if (in->bad || !buf_reader_left(in))
        return false;
    operation->op = buf_take_u8(in);
    operation->isolation = buf_take_u8(in);
    operation->flags = (uint16_t)buf_take_varint(in);
    operation->number = buf_take_varint(in);
    operation->seq = (uint32_t)buf_take_varint(in);
    operation->read_ts = buf_take_varint(in);
    operation->body = buf_take_sized(in, &operation->body_len);
    return !in->bad;
}

size_t txn_first_unwritten_row(const struct buf *response)
{
    size_t row = 0;
    while (row < response->len && response->data[row] == KV_ROW_OK)
        row++;
    return row;
}
