/* admin_msg.c: encodes and decodes administrative commands and their responses. */
#include "storage/placement/admin_msg.h"

enum { ORDER_VERSION = 1 };

void admin_command_put(struct buf *out, const struct admin_command *order)
{
    buf_put_u8(out, ORDER_VERSION);
    buf_put_u8(out, order->verb);
    buf_put_u8(out, order->dry_run);
    buf_put_le32(out, order->node.id);
    buf_put_le64(out, order->node.nonce);
    store_text_put(out, order->node.rpc);
    store_text_put(out, order->node.sql);
    store_text_put(out, order->node.http);
    store_text_put(out, order->dialled);
    if (order->has_sequence)
        buf_put_le64(out, order->sequence);
    if (order->has_sequence && (order->verb == ADMIN_SET_ZONE || order->verb == ADMIN_SET_REGION))
        store_text_put(out, order->node.zone);
    if (order->has_sequence && order->verb == ADMIN_SET_REGION)
        store_text_put(out, order->node.region);
    if (order->has_sequence && order->verb == ADMIN_SET_TABLESPACE)
        place_policy_put(out, &order->policy);
}

int admin_command_take(const void *msg, size_t len, struct admin_command *order, struct err *err)
{
    struct buf_reader in = buf_reader_of(msg, len);
    uint8_t version = buf_take_u8(&in);
    *order = (struct admin_command){.verb = buf_take_u8(&in)};
    order->dry_run = buf_take_u8(&in);
    order->node.id = buf_take_le32(&in);
    order->node.nonce = buf_take_le64(&in);
    store_text_take(&in, order->node.rpc, STORE_ADDRESS_MAX);
    store_text_take(&in, order->node.sql, STORE_ADDRESS_MAX);
    store_text_take(&in, order->node.http, STORE_ADDRESS_MAX);
    store_text_take(&in, order->dialled, STORE_ADDRESS_MAX);
    order->has_sequence = buf_reader_left(&in) != 0;
    order->sequence = order->has_sequence ? buf_take_le64(&in) : 0;
    if (order->has_sequence && (order->verb == ADMIN_SET_ZONE || order->verb == ADMIN_SET_REGION))
        store_text_take(&in, order->node.zone, STORE_ZONE_MAX);
    if (order->has_sequence && order->verb == ADMIN_SET_REGION)
        store_text_take(&in, order->node.region, REGION_NAME_SIZE);
    if (order->has_sequence && order->verb == ADMIN_SET_TABLESPACE)
        place_policy_take(&in, &order->policy);
    if (in.bad || version != ORDER_VERSION || !order->verb || order->verb >= ADMIN_COMMANDS_END)
        return err_set(err, ERR_PROTOCOL_VIOLATION, "malformed node administration request");
    return 0;
}

void admin_result_put(struct buf *out, const struct admin_result *outcome)
{
    buf_put_le32(out, outcome->node);
    buf_put_u8(out, outcome->changed);
    buf_put_u8(out, outcome->done);
    store_text_put(out, outcome->text);
    if (outcome->expected_sequence)
        buf_put_le64(out, outcome->expected_sequence);
}

int admin_result_take(const void *msg, size_t len, struct admin_result *outcome, struct err *err)
{
    struct buf_reader in = buf_reader_of(msg, len);
    *outcome = (struct admin_result){.node = buf_take_le32(&in)};
    outcome->changed = buf_take_u8(&in);
    outcome->done = buf_take_u8(&in);
    store_text_take(&in, outcome->text, sizeof outcome->text);
    outcome->expected_sequence = buf_reader_left(&in) ? buf_take_le64(&in) : 0;
    return in.bad ? err_set(err, ERR_PROTOCOL_VIOLATION, "malformed node administration response")
                  : 0;
}
