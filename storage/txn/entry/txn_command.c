#include "storage/txn/entry/txn_command.h"

#include <assert.h>

#include "base/mem_tag.h"
#include "base/varint.h"
#include "storage/txn/entry/kv_read.h"

enum { COMMAND_FORMAT = 1, RESOLVES_FORMAT = 2 };
enum { FINISH_COMPACT = 0x80, FINISH_AT_ANCHOR = 0x40 };

/* Places in the header; txn_command.h has it whole. */
enum { AT_KIND = 1, AT_FLAGS = 2, AT_TS = 40, AT_STAMP = 48, AT_ITEMS = 60 };

void txn_command_begin(struct buf *out, const struct txn_command *command, const uint32_t *groups)
{
    /* An entry that cannot be read stops every replica. */
    assert(command->kind >= TXN_COMMIT && command->kind <= TXN_KIND_LAST);
    assert(!(command->flags & ~TXN_FLAGS_KNOWN) && command->n_groups <= TXN_GROUPS_MAX);
    buf_put_u8(out, COMMAND_FORMAT);
    buf_put_u8(out, command->kind);
    buf_put_le16(out, command->flags);
    buf_put_le32(out, TXN_RESERVED);
    kv_txn_id_put(out, &command->txn);
    buf_put_le64(out, command->session);
    buf_put_le32(out, command->epoch);
    buf_put_le32(out, command->anchor_group);
    buf_put_le64(out, command->ts);
    buf_put_le64(out, command->stamp);
    buf_put_le16(out, command->n_groups);
    buf_put_le16(out, 0);
    buf_put_le32(out, command->n_items);
    for (uint32_t i = 0; i < command->n_groups; i++)
        buf_put_le32(out, groups[i]);
}

void txn_command_set_ts(struct buf *command, hlc_time ts)
{
    assert(ts); /* 0 says that there is none */
    store_le64(command->data + AT_TS, ts);
}

void txn_command_set_stamp(struct buf *command, hlc_time stamp)
{
    store_le64(command->data + AT_STAMP, stamp);
}

void txn_command_set_session(struct buf *command, uint64_t session)
{
    enum { AT_SESSION = 24 };
    store_le64(command->data + AT_SESSION, session);
}

void txn_command_set_items(struct buf *command, uint32_t n_items)
{
    assert(command->len >= TXN_COMMAND_HEADER);
    store_le32(command->data + AT_ITEMS, n_items);
}

uint16_t txn_command_flags(const struct buf *command)
{
    return load_le16(command->data + AT_FLAGS);
}

bool txn_command_adopts(const uint8_t *bytes, size_t size)
{
    return size >= TXN_COMMAND_HEADER && bytes[AT_KIND] == TXN_SETTLE &&
           load_le16(bytes + AT_FLAGS) & TXN_ANNEXES;
}

bool txn_command_frees(const struct buf *command)
{
    enum { SMALL_BYTES = 64 * 1024 };
    static const uint32_t kinds = 1u << TXN_FINISH | 1u << TXN_CAS | 1u << TXN_ASK |
                                  1u << TXN_FORBID | 1u << TXN_BULK_DROP | 1u << TXN_GC |
                                  1u << TXN_SPILL_DROP | 1u << TXN_HOLD | 1u << TXN_RANGE;
    return kinds >> command->data[AT_KIND] & 1 ||
           (txn_command_flags(command) & TXN_FREES && command->len <= SMALL_BYTES);
}

bool txn_command_decode(const uint8_t *bytes, size_t size, struct txn_command *out)
{
    struct buf_reader in = buf_reader_of(bytes, size);
    struct txn_command c = {0};
    uint8_t format = buf_take_u8(&in);
    c.kind = buf_take_u8(&in);
    c.flags = buf_take_le16(&in);
    (void)buf_take_le32(&in); /* TXN_RESERVED */
    c.txn = kv_txn_id_take(&in);
    c.session = buf_take_le64(&in);
    c.epoch = buf_take_le32(&in);
    c.anchor_group = buf_take_le32(&in);
    c.ts = buf_take_le64(&in);
    c.stamp = buf_take_le64(&in);
    c.n_groups = buf_take_le16(&in);
    buf_take_le16(&in);
    c.n_items = buf_take_le32(&in);
    c.groups = buf_take(&in, 4u * c.n_groups);
    c.items = in;
    if (in.bad || format != COMMAND_FORMAT || c.kind < TXN_COMMIT || c.kind > TXN_KIND_LAST ||
        c.flags & ~TXN_FLAGS_KNOWN)
        return false;
    *out = c;
    return true;
}

static bool is_change(uint8_t op)
{
    return op == LOCK_OP_CREATE || op == LOCK_OP_ALTER || op == LOCK_OP_DROP;
}

static void put_place(struct buf *out, const struct txn_item *item)
{
    assert(item->op <= LOCK_OP_CHANGE_SET);
    assert(!is_change(item->op) || (!item->key_len && item->data_len)); /* a schema, no row */
    buf_reserve(out, 3 * VARINT_BYTES_MAX + 2);
    uint8_t *at = varint_put(varint_put(out->data + out->len, item->storage), item->shard);
    at[0] = item->mode;
    at[1] = item->op;
    out->len = (size_t)(varint_put(at + 2, item->key_len) - out->data);
    buf_put(out, item->key, item->key_len);
}

void txn_item_put(struct buf *out, const struct txn_item *item)
{
    put_place(out, item);
    buf_put_sized(out, item->data, item->data_len);
    mem_tag_buf(BUDGET_RAFT, out);
}

size_t txn_item_begin(struct buf *out, const struct txn_item *item)
{
    put_place(out, item);
    mem_tag_buf(BUDGET_RAFT, out);
    return buf_begin_sized(out);
}

bool txn_item_take(struct buf_reader *in, struct txn_item *item)
{
    size_t len;
    item->storage = varint_take(in);
    item->shard = (uint16_t)varint_take(in);
    item->mode = buf_take_u8(in);
    item->op = buf_take_u8(in);
    item->key = buf_take_sized(in, &len);
    item->key_len = (uint32_t)len;
    item->data = buf_take_sized(in, &len);
    item->data_len = (uint32_t)len;
    return !in->bad;
}

void txn_finish_put(struct buf *out, const struct txn_finish *finish)
{
    assert(finish->what >= TXN_RESOLVE && finish->what <= TXN_DROP_KEPT);
    assert(finish->what != TXN_RESOLVE || (finish->outcome == TXN_COMMITTED) == !!finish->ts);
    buf_put_u8(out, finish->what);
    buf_put_u8(out, finish->outcome);
    buf_put_u8(out, finish->at_anchor);
    kv_txn_id_put(out, &finish->txn);
    buf_put_le64(out, finish->session);
    buf_put_le32(out, finish->epoch);
    buf_put_le32(out, finish->anchor_group);
    buf_put_le64(out, finish->ts);
}

void txn_finish_put_compact(struct buf *out, const struct txn_finish *finish)
{
    assert(finish->what >= TXN_RESOLVE && finish->what <= TXN_DROP_KEPT);
    buf_put_u8(out, finish->what | FINISH_COMPACT | (finish->at_anchor ? FINISH_AT_ANCHOR : 0));
    buf_put_varint(out, finish->txn.gateway);
    buf_put_varint(out, finish->txn.boot_epoch);
    buf_put_varint(out, finish->txn.number << 8 | finish->txn.number >> 56);
    if (finish->what != TXN_RESOLVE)
        return;
    assert((finish->outcome == TXN_COMMITTED) == !!finish->ts);
    buf_put_varint(out, finish->epoch);
    buf_put_varint(out, finish->anchor_group);
    buf_put_le64(out, finish->ts);
}

static bool take_compact_finish(struct buf_reader *in, uint8_t head, struct txn_finish *finish)
{
    *finish = (struct txn_finish){.what = head & ~(FINISH_COMPACT | FINISH_AT_ANCHOR),
                                  .at_anchor = head & FINISH_AT_ANCHOR};
    finish->txn.gateway = (uint32_t)varint_take(in);
    finish->txn.boot_epoch = (uint32_t)varint_take(in);
    uint64_t rotated = varint_take(in);
    finish->txn.number = rotated >> 8 | rotated << 56;
    if (finish->what == TXN_RESOLVE) {
        finish->epoch = (uint32_t)varint_take(in);
        finish->anchor_group = (uint32_t)varint_take(in);
        finish->ts = buf_take_le64(in);
        finish->outcome = finish->ts ? TXN_COMMITTED : TXN_ABORTED;
    }
    return !in->bad;
}

bool txn_finish_take(struct buf_reader *in, struct txn_finish *finish)
{
    finish->what = buf_take_u8(in);
    if (finish->what & FINISH_COMPACT)
        return take_compact_finish(in, finish->what, finish);
    finish->outcome = buf_take_u8(in);
    finish->at_anchor = buf_take_u8(in);
    finish->txn = kv_txn_id_take(in);
    finish->session = buf_take_le64(in);
    finish->epoch = buf_take_le32(in);
    finish->anchor_group = buf_take_le32(in);
    finish->ts = buf_take_le64(in);
    return !in->bad;
}

bool txn_command_can_carry(const uint8_t *bytes, size_t size)
{
    enum { COPIED_BYTES_MAX = 32 * 1024 };
    uint8_t kind = bytes[AT_KIND];
    return size <= COPIED_BYTES_MAX &&
           (kind == TXN_COMMIT || kind == TXN_PREPARE || kind == TXN_FINISH);
}

void txn_resolves_put(struct buf *out, const struct buf *items, uint32_t count)
{
    buf_put_u8(out, RESOLVES_FORMAT);
    buf_put_u8(out, TXN_FINISH);
    buf_put_varint(out, count);
    buf_put_sized(out, items->data, items->len);
}

bool txn_resolves_take(struct buf_reader *entry, struct txn_command *out)
{
    struct buf_reader in = *entry;
    if (buf_take_u8(&in) != RESOLVES_FORMAT || buf_take_u8(&in) != TXN_FINISH)
        return false;
    size_t len;
    uint32_t count = (uint32_t)varint_take(&in);
    const uint8_t *items = buf_take_sized(&in, &len);
    if (in.bad)
        return false;
    *out = (struct txn_command){
        .kind = TXN_FINISH, .n_items = count, .items = buf_reader_of(items, len)};
    *entry = in;
    return true;
}

void txn_answer_init(struct txn_answer *answer)
{
    memset(answer, 0, offsetof(struct txn_answer, groups));
}

void txn_answer_put(struct buf *out, const struct txn_answer *answer)
{
    assert(answer->n_groups <= TXN_GROUPS_MAX);
    assert(answer->verdict != TXN_COMMITTED || answer->ts); /* the client is told when */
    buf_put_u8(out, answer->verdict);
    buf_put_le32(out, answer->epoch);
    buf_put_le64(out, answer->ts);
    buf_put_le32(out, TXN_RESERVED);
    buf_put_le64(out, answer->first);
    buf_put_le16(out, answer->n_groups);
    for (uint32_t i = 0; i < answer->n_groups; i++)
        buf_put_le32(out, answer->groups[i]);
}

bool txn_answer_decode(const uint8_t *bytes, size_t size, struct txn_answer *out)
{
    struct buf_reader in = buf_reader_of(bytes, size);
    out->verdict = buf_take_u8(&in);
    out->epoch = buf_take_le32(&in);
    out->ts = buf_take_le64(&in);
    (void)buf_take_le32(&in); /* TXN_RESERVED */
    out->first = buf_take_le64(&in);
    out->n_groups = buf_take_le16(&in);
    if (out->n_groups > TXN_GROUPS_MAX)
        return false;
    for (uint32_t i = 0; i < out->n_groups; i++) {
        uint32_t group = buf_take_le32(&in);
        in.bad |= group > UINT16_MAX;
        out->groups[i] = (uint16_t)group;
    }
    return !in.bad;
}

/* ---- the state store ------------------------------------------------------------------------ */

uint32_t txn_key_make(uint8_t *key, char letter, const struct kv_txn_id *txn)
{
    assert(txn->gateway);
    key[0] = (uint8_t)letter;
    store_be32(key + 1, txn->gateway);
    store_be32(key + 5, txn->boot_epoch);
    store_be64(key + 9, txn->number);
    return 17;
}

uint32_t txn_key_slot(uint8_t *key, const struct kv_txn_id *txn, uint64_t session)
{
    struct kv_txn_id slot = {txn->gateway, txn->boot_epoch, session};
    return txn_key_make(key, 'S', &slot);
}

uint32_t txn_key_storage(uint8_t *key, char letter, uint64_t storage)
{
    assert(storage);
    key[0] = (uint8_t)letter;
    store_be64(key + 1, storage);
    return 9;
}

void txn_bulk_put(struct buf *out, const struct txn_bulk *bulk)
{
    assert(bulk->filling); /* its rows would have the timestamp 0 */
    kv_txn_id_put(out, &bulk->txn);
    buf_put_le32(out, bulk->filling);
    buf_put_le64(out, bulk->stamp);
    uint32_t lane_count = TXN_BULK_LANES;
    while (lane_count && !bulk->receipts[lane_count - 1])
        lane_count--;
    if (bulk->has_versions || lane_count)
        buf_put_u8(out, bulk->has_versions);
    for (uint32_t lane = 0; lane < lane_count; lane++)
        buf_put_varint(out, bulk->receipts[lane]);
}

bool txn_bulk_decode(const uint8_t *bytes, size_t size, struct txn_bulk *out)
{
    struct buf_reader in = buf_reader_of(bytes, size);
    out->txn = kv_txn_id_take(&in);
    out->filling = buf_take_le32(&in);
    out->stamp = buf_take_le64(&in);
    out->has_versions = buf_reader_left(&in) && buf_take_u8(&in);
    for (uint32_t lane = 0; lane < TXN_BULK_LANES; lane++)
        out->receipts[lane] = buf_reader_left(&in) ? buf_take_varint(&in) : 0;
    return !in.bad;
}

void txn_held_put(struct buf *out, const struct txn_held *held)
{
    assert(held->storage && held->batches);
    buf_put_le64(out, held->storage);
    buf_put_le32(out, held->batches);
    buf_put_le64(out, held->ts);
    buf_put_le16(out, held->n_void);
    buf_put(out, held->voided, 8u * held->n_void);
    if (!held->n_annexes)
        return;
    buf_put_le16(out, held->n_annexes);
    buf_put(out, held->annexes, (size_t)held->n_annexes * TXN_ANNEX_BYTES);
}

bool txn_held_decode(const uint8_t *bytes, size_t size, struct txn_held *out)
{
    struct buf_reader in = buf_reader_of(bytes, size);
    out->storage = buf_take_le64(&in);
    out->batches = buf_take_le32(&in);
    out->ts = buf_take_le64(&in);
    out->n_void = buf_take_le16(&in);
    out->voided = buf_take(&in, 8u * out->n_void);
    out->n_annexes = buf_reader_left(&in) ? buf_take_le16(&in) : 0;
    out->annexes = buf_take(&in, (size_t)out->n_annexes * TXN_ANNEX_BYTES);
    return !in.bad && out->n_annexes <= TXN_ANNEXES_MAX;
}

bool txn_key_read(const uint8_t *key, size_t len, struct kv_txn_id *txn)
{
    if (len != 17)
        return false;
    *txn = (struct kv_txn_id){load_be32(key + 1), load_be32(key + 5), load_be64(key + 9)};
    return true;
}

void txn_record_put(struct buf *out, const struct txn_record *record)
{
    assert((record->status == TXN_COMMITTED) == !!record->ts);
    assert(record->status != TXN_STAGING || record->n_groups); /* else nobody could decide it */
    buf_put_u8(out, record->status);
    buf_put_le32(out, record->epoch);
    buf_put_le64(out, record->ts);
    buf_put_le64(out, record->stamp);
    buf_put_le64(out, record->session);
    buf_put_le16(out, record->n_groups);
    buf_put(out, record->groups, 4u * record->n_groups);
}

bool txn_record_decode(const uint8_t *bytes, size_t size, struct txn_record *out)
{
    struct buf_reader in = buf_reader_of(bytes, size);
    out->status = buf_take_u8(&in);
    out->epoch = buf_take_le32(&in);
    out->ts = buf_take_le64(&in);
    out->stamp = buf_take_le64(&in);
    out->session = buf_take_le64(&in);
    out->n_groups = buf_take_le16(&in);
    out->groups = buf_take(&in, 4u * out->n_groups);
    return !in.bad;
}

void txn_slot_put(struct buf *out, const struct txn_slot *slot)
{
    assert(slot->session && (slot->outcome == TXN_COMMITTED) == !!slot->ts);
    buf_put_le64(out, slot->number);
    buf_put_u8(out, slot->outcome);
    buf_put_le64(out, slot->ts);
    buf_put_le64(out, slot->session);
}

bool txn_slot_decode(const uint8_t *bytes, size_t size, struct txn_slot *out)
{
    struct buf_reader in = buf_reader_of(bytes, size);
    out->number = buf_take_le64(&in);
    out->outcome = buf_take_u8(&in);
    out->ts = buf_take_le64(&in);
    out->session = buf_take_le64(&in);
    return !in.bad;
}

void txn_marker_put(struct buf *out, const struct txn_marker *marker)
{
    assert((marker->outcome == TXN_COMMITTED) == !!marker->ts);
    buf_put_u8(out, marker->outcome);
    buf_put_le32(out, marker->epoch);
    buf_put_le32(out, marker->anchor_group);
    buf_put_le64(out, marker->ts);
    buf_put_le64(out, marker->stamp);
}

bool txn_marker_decode(const uint8_t *bytes, size_t size, struct txn_marker *out)
{
    struct buf_reader in = buf_reader_of(bytes, size);
    out->outcome = buf_take_u8(&in);
    out->epoch = buf_take_le32(&in);
    out->anchor_group = buf_take_le32(&in);
    out->ts = buf_take_le64(&in);
    out->stamp = buf_take_le64(&in);
    return !in.bad;
}

void txn_forbid_put(struct buf *out, const struct txn_forbid *forbid)
{
    buf_put_le32(out, forbid->epoch);
    buf_put_le64(out, forbid->stamp);
}

bool txn_forbid_decode(const uint8_t *bytes, size_t size, struct txn_forbid *out)
{
    struct buf_reader in = buf_reader_of(bytes, size);
    out->epoch = buf_take_le32(&in);
    out->stamp = buf_take_le64(&in);
    return !in.bad;
}
