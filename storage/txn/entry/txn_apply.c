#include "storage/txn/entry/txn_apply.h"

#include <assert.h>

#include "base/arena.h"
#include "storage/tablet/place.h"
#include "storage/txn/entry/kv_read.h"
#include "storage/txn/entry/txn_copy.h"
#include "storage/txn/entry/txn_expire.h"
#include "storage/txn/entry/txn_fault.h"
#include "storage/txn/entry/txn_fence.h"
#include "storage/txn/entry/txn_gaps.h"
#include "storage/txn/entry/txn_hold.h"
#include "storage/txn/entry/txn_ingest.h"
#include "storage/txn/entry/txn_journal.h"
#include "storage/txn/entry/txn_range.h"
#include "storage/txn/entry/txn_spill.h"
#include "storage/txn/entry/txn_stage.h"

struct applying {
    struct group_apply *apply;
    struct group *group;
    uint64_t faults;
    const struct txn_command *c;
    struct txn_answer *answer;
    uint64_t item_count;
};

/* Of what an entry says only the leader dies: followers, and who replays the log later, go on. */
static bool is_judged(const struct applying *a)
{
    return a->c->led && !a->faults;
}

/* ---- looking at the state store ------------------------------------------------------------- */

bool txn_state_record(const struct group *group, const struct kv_txn_id *txn,
                      struct txn_record *out)
{
    uint8_t key[TXN_KEY_MAX];
    const uint8_t *value;
    size_t len;
    return group_state_get(group, key, txn_key_make(key, 'R', txn), &value, &len) &&
           txn_record_decode(value, len, out);
}

bool txn_state_prepared(const struct group *group, const struct kv_txn_id *txn,
                        struct txn_command *out)
{
    uint8_t key[TXN_KEY_MAX];
    const uint8_t *value;
    size_t len;
    return group_state_get(group, key, txn_key_make(key, 'P', txn), &value, &len) &&
           txn_command_decode(value, len, out);
}

bool txn_state_bulk(const struct group *group, uint64_t storage, struct txn_bulk *out)
{
    uint8_t key[TXN_KEY_MAX];
    const uint8_t *value;
    size_t len;
    return group_state_get(group, key, txn_key_storage(key, 'B', storage), &value, &len) &&
           (!out || txn_bulk_decode(value, len, out));
}

hlc_time txn_state_young(const struct group *group, uint64_t storage, uint8_t *made)
{
    uint8_t key[TXN_KEY_MAX];
    const uint8_t *value;
    size_t len;
    if (!group_state_get(group, key, txn_key_storage(key, 'Y', storage), &value, &len) || len != 9)
        return 0;
    *made = value[8];
    return load_le64(value);
}

uint64_t txn_state_gates(const struct group *group, const struct kv_txn_id *txn,
                         struct txn_command *kept)
{
    struct txn_command c;
    uint8_t key[TXN_KEY_MAX];
    const uint8_t *value;
    size_t len;
    if (!group_state_get(group, key, txn_key_make(key, 'K', txn), &value, &len) ||
        !txn_command_decode(value, len, &c) || !(c.flags & TXN_GATES))
        return 0;
    if (kept)
        *kept = c;
    return c.ts;
}

hlc_time txn_prepared_from(const uint8_t *value, size_t len)
{
    return len >= TXN_COMMAND_HEADER + 8 ? load_le64(value + len - 8) : 0;
}

static bool find_slot(const struct group *group, const struct kv_txn_id *txn, uint64_t session,
                      struct txn_slot *out)
{
    uint8_t key[TXN_KEY_MAX];
    const uint8_t *value;
    size_t len;
    return session &&
           group_state_get(group, key, txn_key_slot(key, txn, TXN_SLOT_OF(session)), &value,
                           &len) &&
           txn_slot_decode(value, len, out);
}

static bool find_marker(const struct group *group, const struct kv_txn_id *txn,
                        struct txn_marker *out)
{
    uint8_t key[TXN_KEY_MAX];
    const uint8_t *value;
    size_t len;
    return group_state_get(group, key, txn_key_make(key, 'M', txn), &value, &len) &&
           txn_marker_decode(value, len, out);
}

static bool find_forbid(const struct group *group, const struct kv_txn_id *txn,
                        struct txn_forbid *out)
{
    uint8_t key[TXN_KEY_MAX];
    const uint8_t *value;
    size_t len;
    return group_state_get(group, key, txn_key_make(key, 'F', txn), &value, &len) &&
           txn_forbid_decode(value, len, out);
}

bool txn_state_held(const struct group *group, const struct kv_txn_id *txn, struct txn_held *out)
{
    uint8_t key[TXN_KEY_MAX];
    const uint8_t *value;
    size_t len;
    return group_state_get(group, key, txn_key_make(key, 'H', txn), &value, &len) &&
           txn_held_decode(value, len, out);
}

static bool set_answer(struct txn_answer *answer, uint8_t verdict, uint32_t epoch, hlc_time ts)
{
    answer->verdict = verdict;
    answer->epoch = epoch;
    answer->ts = ts;
    return true;
}

bool txn_state_outcome(const struct group *group, const struct kv_txn_id *txn, uint64_t session,
                       struct txn_answer *answer)
{
    struct txn_record record;
    struct txn_slot slot;
    struct txn_marker marker;
    struct txn_forbid forbid;
    if (txn_state_record(group, txn, &record) && record.status != TXN_STAGING)
        return set_answer(answer, record.status, record.epoch, record.ts);
    struct txn_held held;
    if (txn_state_held(group, txn, &held) && held.ts)
        return set_answer(answer, TXN_COMMITTED, 0, held.ts);
    bool has_slot = find_slot(group, txn, session, &slot);
    if (has_slot && slot.number == txn->number)
        return set_answer(answer, slot.outcome, 0, slot.ts);
    if (find_marker(group, txn, &marker))
        return set_answer(answer, marker.outcome, marker.epoch, marker.ts);
    if (find_forbid(group, txn, &forbid))
        return set_answer(answer, TXN_FORBIDDEN, forbid.epoch, 0);
    if (has_slot && TXN_ORDER_OF(session) < TXN_ORDER_OF(slot.session))
        return set_answer(answer, TXN_GONE, 0, 0);
    return false;
}

/* ---- changing it ---------------------------------------------------------------------------- */

static void put_state(struct applying *a, const uint8_t *key, uint32_t key_len,
                      struct buf *take_value)
{
    group_state_put(a->apply, key, key_len, take_value->data, take_value->len);
    buf_done(take_value);
}

static void put_record(struct applying *a, const struct kv_txn_id *txn,
                       const struct txn_record *record)
{
    uint8_t key[TXN_KEY_MAX];
    struct buf value = {0};
    txn_record_put(&value, record);
    put_state(a, key, txn_key_make(key, 'R', txn), &value);
}

static void put_slot(struct applying *a, const struct kv_txn_id *txn, uint64_t session,
                     uint8_t outcome, hlc_time ts)
{
    struct txn_slot old;
    bool has_old = find_slot(a->group, txn, session, &old);
    if (!session || (has_old && TXN_ORDER_OF(old.session) > TXN_ORDER_OF(session)))
        return;
    uint8_t key[TXN_KEY_MAX];
    struct buf value = {0};
    assert(!has_old || old.number != txn->number || (old.outcome == outcome && old.ts == ts) ||
           !is_judged(a));
    struct txn_slot slot = {
        .number = txn->number, .outcome = outcome, .ts = ts, .session = session};
    txn_slot_put(&value, &slot);
    put_state(a, key, txn_key_slot(key, txn, TXN_SLOT_OF(session)), &value);
}

static void put_forbid(struct applying *a, const struct kv_txn_id *txn, uint32_t epoch)
{
    struct txn_command prepared;
    assert(!txn_state_prepared(a->group, txn, &prepared) || prepared.epoch < epoch); /* O4 */
    if (a->faults & TXN_FAULT_FORBID_IN_MEMORY)
        return;
    uint8_t key[TXN_KEY_MAX];
    struct buf value = {0};
    struct txn_forbid forbid = {.epoch = epoch, .stamp = a->c->stamp};
    txn_forbid_put(&value, &forbid);
    put_state(a, key, txn_key_make(key, 'F', txn), &value);
}

static void drop_state(struct applying *a, char letter, const struct kv_txn_id *txn)
{
    uint8_t key[TXN_KEY_MAX];
    group_state_del(a->apply, key, txn_key_make(key, letter, txn));
}

static void put_held(struct applying *a, const struct kv_txn_id *txn, const struct txn_held *held)
{
    uint8_t key[TXN_KEY_MAX];
    struct buf value = {0};
    txn_held_put(&value, held);
    put_state(a, key, txn_key_make(key, 'H', txn), &value);
}

/* ---- rows and tablets ----------------------------------------------------------------------- */

/* Rows written in bulk lie below every reading: older snapshots must be told that they are too old
 * for them. */
static void note_young(struct applying *a, const struct txn_item *item, hlc_time ts)
{
    uint8_t key[TXN_KEY_MAX], value[9];
    uint32_t key_len = txn_key_storage(key, 'Y', item->storage);
    if (item->op == LOCK_OP_DROP)
        group_state_del(a->apply, key, key_len);
    if (item->op == LOCK_OP_DROP || item->mode == TXN_MADE_UNNOTED)
        return;
    assert(ts && item->mode >= TXN_MADE && item->mode <= TXN_MADE_FROZEN);
    store_le64(value, ts);
    value[8] = item->mode;
    group_state_put(a->apply, key, key_len, value, sizeof value);
    a->answer->young = ts > a->answer->young ? ts : a->answer->young;
}

static void apply_change(struct applying *a, const struct txn_item *item, hlc_time ts)
{
    bool is_committed = a->c->kind != TXN_BULK && a->c->kind != TXN_BULK_DROP;
    txn_hold_change_tablets(a->apply, item, is_committed ? ts : 0);
    uint8_t key[TXN_KEY_MAX];
    if (is_committed) {
        group_state_del(a->apply, key, txn_key_storage(key, 'B', item->storage));
        note_young(a, item, ts);
    }
}

/* The entry that commits them names the rows in the side tablet: from now on they have a timestamp,
 * and its leader brings them home. */
static void commit_held(struct applying *a, const struct kv_txn_id *txn,
                        const struct txn_item *item, hlc_time ts)
{
    struct txn_held held, named;
    if (!txn_state_held(a->group, txn, &held) || !txn_spill_item_decode(item, &named))
        return;
    assert(!held.ts || held.ts == ts || !is_judged(a)); /* there is one outcome (O7) */
    held.ts = ts;
    held.n_void = named.n_void;
    held.voided = named.voided;
    put_held(a, txn, &held);
}

static void drop_held(struct applying *a, const struct kv_txn_id *txn)
{
    struct txn_held held;
    if (!txn_state_held(a->group, txn, &held))
        return;
    for (uint16_t n = 0; n <= held.n_annexes; n++)
        group_tablet_drop(a->apply, held.storage, n);
    drop_state(a, 'H', txn);
}

/* The entry names table locks, and they are gone or others. 0: its gateway never learnt a number,
 * and did nothing that needs one. */
static bool lacks_gates(struct applying *a)
{
    struct buf_reader in = a->c->items;
    struct txn_item item;
    if (!(a->c->flags & TXN_GATES))
        return false;
    if (!txn_item_take(&in, &item) || item.op != LOCK_OP_GATES || item.data_len != 8)
        return true;
    uint64_t number = load_le64(item.data);
    return number && number != txn_state_gates(a->group, &a->c->txn, NULL);
}

/* The entry names a side tablet that is not here as its leader filled it. */
static bool lacks_rows(struct applying *a)
{
    struct buf_reader in = a->c->items;
    struct txn_item item = {0};
    struct txn_held held, named;
    uint32_t n = a->c->n_items;
    while (n-- && txn_item_take(&in, &item) && item.op == LOCK_OP_GATES)
        ;
    if (item.op != LOCK_OP_SPILL)
        return false;
    return !txn_spill_item_decode(&item, &named) ||
           !txn_state_held(a->group, &a->c->txn, &held) || held.storage != named.storage ||
           held.batches != named.batches;
}

static bool drops_storage(const struct txn_command *command, uint64_t storage)
{
    struct buf_reader in = command->items;
    struct txn_item item;
    for (uint32_t i = 0; i < command->n_items && txn_item_take(&in, &item); i++)
        if (item.op == LOCK_OP_DROP && item.storage == storage)
            return true;
    return false;
}

static void apply_items(struct applying *a, const struct txn_command *command, hlc_time ts)
{
    struct buf_reader in = command->items;
    struct txn_item item;
    struct kv_txn_id parked;
    a->item_count += command->n_items;
    for (uint32_t i = 0; i < command->n_items && txn_item_take(&in, &item); i++) {
        bool there = true;
        switch ((enum lock_op)item.op) {
        case LOCK_OP_NONE:
        case LOCK_OP_ANNEX:
            break;
        case LOCK_OP_PUT:
            there = group_tablet_put(a->apply, item.storage, item.shard, item.key, item.key_len, ts,
                                     item.data, item.data_len);
            break;
        case LOCK_OP_DELETE:
            there = group_tablet_delete(a->apply, item.storage, item.shard, item.key, item.key_len,
                                        ts + (command->kind == TXN_BULK),
                                        item.data_len ? item.data : NULL, item.data_len);
            break;
        case LOCK_OP_CREATE:
        case LOCK_OP_ALTER:
        case LOCK_OP_DROP:
            apply_change(a, &item, ts);
            break;
        case LOCK_OP_SPILL:
            commit_held(a, &command->txn, &item, ts);
            break;
        case LOCK_OP_CHANGE_SET:
            txn_journal_file(a->apply, &command->txn, &item, ts);
            break;
        case LOCK_OP_GATES:
            assert((!i && command->flags & TXN_GATES) || !is_judged(a)); /* see lacks_gates */
            break;
        case LOCK_OP_PARKED:
            if (txn_key_read(item.data, item.data_len, &parked))
                drop_state(a, 'K', &parked);
            break;
        }
        /* Table locks see to it; but rows that come home late may find their table dropped, and a
         * transaction may have dropped what it made and filled. */
        assert(there || command->kind == TXN_SETTLE || drops_storage(command, item.storage) ||
               !is_judged(a));
    }
}

/* ---- the commands --------------------------------------------------------------------------- */

static void apply_commit(struct applying *a)
{
    const struct txn_command *c = a->c;
    struct txn_command prepared;
    if (!(a->faults & TXN_FAULT_OUTCOME_UNCHECKED) &&
        txn_state_outcome(a->group, &c->txn, c->session, a->answer))
        return;
    if (lacks_rows(a) || lacks_gates(a))
        return;
    assert(c->ts || !is_judged(a));
    assert(!txn_state_prepared(a->group, &c->txn, &prepared) ||
           !is_judged(a)); /* one group or many */
    apply_items(a, c, c->ts);
    if (c->flags & TXN_GATES)
        drop_state(a, 'K', &c->txn);
    put_slot(a, &c->txn, c->session, TXN_COMMITTED, c->ts);
    set_answer(a->answer, TXN_COMMITTED, c->epoch, c->ts);
}

static void put_prepared(struct applying *a, const uint8_t *bytes, size_t size)
{
    uint8_t key[TXN_KEY_MAX];
    uint32_t key_len = txn_key_make(key, 'P', &a->c->txn);
    const uint8_t *old;
    size_t old_len;
    hlc_time from = a->c->ts;
    if (group_state_get(a->group, key, key_len, &old, &old_len) &&
        txn_prepared_from(old, old_len) < from)
        from = txn_prepared_from(old, old_len);
    assert(from); /* readers are held from there on (C7) */
    struct buf value = {0};
    buf_put(&value, bytes, size);
    buf_put_le64(&value, from);
    put_state(a, key, key_len, &value);
}

static void apply_prepare(struct applying *a, const uint8_t *bytes, size_t size)
{
    const struct txn_command *c = a->c;
    struct txn_command prepared;
    struct txn_record record;
    if (!(a->faults & TXN_FAULT_OUTCOME_UNCHECKED) &&
        txn_state_outcome(a->group, &c->txn, c->session, a->answer))
        return;
    if (txn_state_prepared(a->group, &c->txn, &prepared) && prepared.epoch >= c->epoch) {
        set_answer(a->answer, prepared.epoch == c->epoch ? TXN_PREPARED : TXN_NEWER, prepared.epoch,
                   prepared.ts);
        return;
    }
    bool at_anchor = c->flags & TXN_AT_ANCHOR;
    assert(!at_anchor || c->n_groups || !is_judged(a));
    if (at_anchor && txn_state_record(a->group, &c->txn, &record) && record.epoch > c->epoch) {
        set_answer(a->answer, TXN_NEWER, record.epoch, 0);
        return;
    }
    if (lacks_rows(a) || lacks_gates(a))
        return;
    set_answer(a->answer, TXN_PREPARED, c->epoch, c->ts);
    if (a->faults & TXN_FAULT_LOST_PREPARE && !at_anchor)
        return;
    put_prepared(a, bytes, size);
    if (!at_anchor)
        return;
    record = (struct txn_record){.status = TXN_STAGING,
                                 .epoch = c->epoch,
                                 .stamp = c->stamp,
                                 .session = c->session,
                                 .n_groups = c->n_groups,
                                 .groups = c->groups};
    put_record(a, &c->txn, &record);
}

/* STAGING under `epoch` -> outcome. */
static void decide_record(struct applying *a, const struct kv_txn_id *txn,
                          struct txn_record *record, uint8_t outcome, hlc_time ts)
{
    struct buf groups = {0};
    buf_put(&groups, record->groups, 4u * record->n_groups); /* its bytes go with the old value */
    record->groups = groups.data;
    record->status = outcome;
    record->ts = outcome == TXN_COMMITTED ? ts : 0;
    put_record(a, txn, record);
    buf_done(&groups);
    if (outcome == TXN_COMMITTED)
        put_slot(a, txn, record->session, TXN_COMMITTED, ts);
}

static bool lists_group(const struct txn_record *record, uint32_t group)
{
    for (uint32_t i = 0; i < record->n_groups; i++)
        if (load_le32(record->groups + 4 * i) == group)
            return true;
    return false;
}

static void fill_groups(struct txn_answer *answer, const struct txn_record *record)
{
    answer->n_groups = record->n_groups < TXN_GROUPS_MAX ? record->n_groups : TXN_GROUPS_MAX;
    for (uint32_t i = 0; i < answer->n_groups; i++)
        answer->groups[i] = (uint16_t)load_le32(record->groups + 4 * i);
}

static void apply_cas(struct applying *a)
{
    const struct txn_command *c = a->c;
    struct txn_record record;
    if (!txn_state_record(a->group, &c->txn, &record)) {
        if (!txn_state_outcome(a->group, &c->txn, c->session, a->answer))
            set_answer(a->answer, TXN_NONE, 0, 0);
        return;
    }
    assert(record.status != TXN_STAGING || lists_group(&record, group_id(a->group)) ||
           !is_judged(a));
    if (record.status == TXN_STAGING && record.epoch == c->epoch)
        decide_record(a, &c->txn, &record,
                      c->flags & TXN_TO_COMMITTED ? TXN_COMMITTED : TXN_ABORTED, c->ts);
    txn_state_record(a->group, &c->txn, &record);
    assert(record.status != TXN_STAGING || record.epoch != c->epoch);
    set_answer(a->answer, record.status, record.epoch, record.ts);
    fill_groups(a->answer, &record);
}

/* Its end here, unless it is prepared: then what it kept stays until the outcome is known. */
static void drop_kept(struct applying *a, const struct kv_txn_id *txn)
{
    struct txn_command prepared;
    if (!txn_state_prepared(a->group, txn, &prepared))
        drop_state(a, 'K', txn);
}

static void apply_ask(struct applying *a)
{
    const struct txn_command *c = a->c;
    struct txn_record record;
    if (txn_state_record(a->group, &c->txn, &record)) {
        set_answer(a->answer, record.status, record.epoch, record.ts);
        fill_groups(a->answer, &record);
        return;
    }
    if (txn_state_outcome(a->group, &c->txn, c->session, a->answer)) {
        if (a->answer->verdict == TXN_FORBIDDEN)
            a->answer->verdict = TXN_ABORTED;
        return;
    }
    record = (struct txn_record){.status = TXN_ABORTED, .stamp = c->stamp, .session = c->session};
    put_record(a, &c->txn, &record);
    drop_kept(a, &c->txn);
    set_answer(a->answer, TXN_ABORTED, 0, 0);
}

static void apply_forbid(struct applying *a)
{
    const struct txn_command *c = a->c;
    struct txn_command prepared;
    struct txn_marker marker;
    if (find_marker(a->group, &c->txn, &marker)) {
        set_answer(a->answer, marker.outcome, marker.epoch, marker.ts);
        return;
    }
    if (txn_state_prepared(a->group, &c->txn, &prepared) && prepared.epoch >= c->epoch) {
        set_answer(a->answer, prepared.epoch == c->epoch ? TXN_PREPARED : TXN_NEWER, prepared.epoch,
                   prepared.ts);
        return;
    }
    set_answer(a->answer, TXN_FORBIDDEN, c->epoch, 0);
    put_forbid(a, &c->txn, c->epoch);
    drop_kept(a, &c->txn);
}

/* True when prepared rows were installed or dropped. */
static bool apply_resolve(struct applying *a, const struct txn_finish *f)
{
    struct txn_record record;
    struct txn_command prepared;
    if (f->at_anchor && txn_state_record(a->group, &f->txn, &record)) {
        /* Two outcomes: clients were told what is not so. */
        assert(record.status == TXN_STAGING || record.status == f->outcome || !is_judged(a));
        if (record.status == TXN_STAGING && record.epoch == f->epoch)
            decide_record(a, &f->txn, &record, f->outcome, f->ts);
        else if (record.status != f->outcome)
            return false; /* staged again since: nothing may follow from this entry */
    }
    bool found = txn_state_prepared(a->group, &f->txn, &prepared);
    if (!found && f->outcome == TXN_ABORTED) {
        struct txn_marker marker;
        if (!find_marker(a->group, &f->txn, &marker))
            put_forbid(a, &f->txn, f->epoch); /* a prepare still on its way comes too late */
        drop_state(a, 'K', &f->txn);
        return false;
    }
    if (!found)
        return false;
    struct buf copy = {0}; /* the state store may move while tablets are made */
    uint8_t key[TXN_KEY_MAX];
    const uint8_t *value;
    size_t len;
    group_state_get(a->group, key, txn_key_make(key, 'P', &f->txn), &value, &len);
    buf_put(&copy, value, len);
    if (f->outcome == TXN_COMMITTED && txn_command_decode(copy.data, copy.len, &prepared))
        apply_items(a, &prepared, f->ts);
    else
        drop_held(a, &f->txn);
    buf_done(&copy);
    drop_state(a, 'P', &f->txn);
    if (prepared.flags & TXN_GATES)
        drop_state(a, 'K', &f->txn);
    if (a->faults & TXN_FAULT_NO_MARKER)
        return true;
    struct txn_marker marker = {.outcome = f->outcome,
                                .epoch = f->epoch,
                                .anchor_group = f->anchor_group,
                                .ts = f->ts,
                                .stamp = a->c->stamp ? a->c->stamp : f->ts};
    struct buf bytes = {0};
    txn_marker_put(&bytes, &marker);
    put_state(a, key, txn_key_make(key, 'M', &f->txn), &bytes);
    return true;
}

static void apply_finish(struct applying *a, txn_apply_seen *seen, void *arg)
{
    struct buf_reader in = a->c->items;
    struct txn_finish f;
    struct txn_record record;
    struct txn_command prepared;
    for (uint32_t i = 0; i < a->c->n_items && txn_finish_take(&in, &f); i++) {
        bool taken = false;
        switch ((enum txn_finish_what)f.what) {
        case TXN_RESOLVE:
            taken = apply_resolve(a, &f);
            break;
        case TXN_DROP_RECORD:
            assert(!txn_state_prepared(a->group, &f.txn, &prepared) || !is_judged(a));
            if (txn_state_record(a->group, &f.txn, &record) && record.status != TXN_STAGING)
                drop_state(a, 'R', &f.txn);
            break;
        case TXN_DROP_MARKER:
            assert(!txn_state_prepared(a->group, &f.txn, &prepared) || !is_judged(a));
            drop_state(a, 'M', &f.txn);
            break;
        case TXN_DROP_FORBID:
            drop_state(a, 'F', &f.txn);
            break;
        case TXN_DROP_KEPT:
            drop_kept(a, &f.txn);
            break;
        }
        if (seen)
            seen(arg, &f, taken);
    }
    a->answer->verdict = TXN_DONE;
}

/* A bulk entry first makes its storage known as the transaction's, so that an abort finds it.
 * Fillings are numbered: an entry of an earlier one that comes late does nothing, and once the
 * tablets were dropped none comes again. */
static void apply_bulk(struct applying *a)
{
    uint8_t key[TXN_KEY_MAX];
    struct buf_reader in = a->c->items;
    struct txn_item item;
    const uint8_t *value;
    size_t len;
    if (!a->c->n_items || !txn_item_take(&in, &item))
        return;
    struct txn_bulk old, now = {a->c->txn, a->c->epoch, a->c->stamp, a->c->flags & TXN_VERSIONS};
    uint32_t key_len = txn_key_storage(key, 'B', item.storage);
    bool known =
        group_state_get(a->group, key, key_len, &value, &len) && txn_bulk_decode(value, len, &old);
    bool drops = a->c->kind == TXN_BULK_DROP;
    /* Rows come behind their CREATE. Tombstones that take a filling back may come again, after the
     * commit: they must not make a table that is in use look like an orphan. */
    bool begins = !drops && item.op == LOCK_OP_CREATE;
    if (known ? !kv_txn_id_equal(&old.txn, &now.txn) || old.filling > now.filling : !begins) {
        a->answer->verdict = TXN_STALE;
        return;
    }
    if (known)
        memcpy(now.receipts, old.receipts, sizeof now.receipts);
    uint64_t receipt = a->c->session, *last = &now.receipts[TXN_RECEIPT_LANE(receipt)];
    if (receipt && receipt <= (*last | TXN_RECEIPT_ALL_NEW)) {
        a->answer->first = *last;
        a->answer->verdict = TXN_DONE;
        return;
    }
    *last = receipt ? receipt : *last;
    if (drops)
        now.filling = TXN_BULK_DROPPED;
    struct buf bytes = {0};
    txn_bulk_put(&bytes, &now);
    put_state(a, key, key_len, &bytes);
    if (now.has_versions)
        txn_copy_apply(a->apply, a->c, a->answer);
    else
        apply_items(a, a->c, 2 * (hlc_time)a->c->epoch);
    a->answer->verdict = TXN_DONE;
}

/* The rows that follow go to this annex, which may begin here. */
static bool enter_annex(struct applying *a, const struct txn_item *item, struct txn_held *held,
                        struct txn_ingests *annexes, struct txn_ingest_head *head)
{
    uint16_t known = held->n_annexes;
    if (!txn_ingest_head_decode(item, head) || !txn_ingests_note(held, annexes, head))
        return false;
    if (head->n <= known)
        return true;
    struct arena arena;
    arena_init(&arena, NULL);
    const struct kv_schema *schema = txn_ingest_schema(head, held->storage, &arena);
    if (schema)
        group_tablet_create(a->apply, schema, head->n);
    arena_done(&arena);
    return schema != NULL;
}

static bool put_spilled(struct applying *a, const struct txn_item *item, uint64_t side,
                        const struct txn_ingest_head *head)
{
    if (item->storage)
        return group_tablet_put(
            a->apply, side, 0, item->key, item->key_len,
            txn_spill_ts(txn_spill_row_seq(item->data, item->data_len), a->c->epoch), item->data,
            item->data_len);
    if (!head->n)
        return false;
    if (item->op == LOCK_OP_PUT)
        return group_tablet_put(a->apply, side, head->n, item->key, item->key_len, head->ts,
                                item->data, item->data_len);
    return group_tablet_delete(a->apply, side, head->n, item->key, item->key_len, head->ts,
                               item->data_len ? item->data : NULL, item->data_len);
}

/* Batches come in order, each once. The first begins a side tablet; one that is there already was
 * filled under a leadership that ended before its gateway had heard of it. */
static void apply_spill(struct applying *a)
{
    const struct txn_command *c = a->c;
    struct txn_spill_schema schema;
    struct txn_held held = {0};
    struct txn_ingests annexes;
    struct txn_ingest_head head = {0};
    struct buf_reader in = c->items;
    struct txn_item item;
    if (txn_state_outcome(a->group, &c->txn, 0, a->answer))
        return;
    if (c->epoch == 1) {
        drop_held(a, &c->txn);
        if (!txn_item_take(&in, &item))
            return;
        held.storage = item.storage;
        group_tablet_create(a->apply, txn_spill_schema(&schema, held.storage), 0);
        in = c->items;
    } else if (!txn_state_held(a->group, &c->txn, &held) || held.batches + 1 != c->epoch) {
        return;
    }
    a->answer->verdict = TXN_DONE;
    assert(!held.ts); /* what was committed grows no more */
    txn_ingests_copy(&held, &annexes);
    for (uint32_t i = 0; i < c->n_items && txn_item_take(&in, &item); i++) {
        assert(!item.storage || item.storage == held.storage || !is_judged(a));
        if (a->faults & TXN_FAULT_LOST_SPILL)
            break;
        bool there = item.op == LOCK_OP_ANNEX ? enter_annex(a, &item, &held, &annexes, &head)
                                              : put_spilled(a, &item, held.storage, &head);
        assert(there || !is_judged(a));
    }
    held.batches = c->epoch;
    put_held(a, &c->txn, &held);
}

static void apply_spill_drop(struct applying *a)
{
    struct txn_command prepared;
    struct txn_held held;
    a->answer->verdict = TXN_DONE;
    if (txn_state_held(a->group, &a->c->txn, &held) && !held.ts &&
        !txn_state_prepared(a->group, &a->c->txn, &prepared))
        drop_held(a, &a->c->txn);
}

/* B11. False: the store stops first. */
static bool adopt_annexes(struct applying *a, const struct txn_held *held)
{
    struct buf_reader in = a->c->items;
    struct txn_item item;
    for (uint32_t i = 0; i < a->c->n_items && txn_item_take(&in, &item); i++) {
        if (item.op != LOCK_OP_ANNEX || !item.shard || item.shard > held->n_annexes)
            continue;
        struct txn_ingest annex = txn_ingest_get(held, item.shard);
        struct group_tablet_name to = {annex.storage, annex.shard};
        struct group_tablet_name from = {held->storage, item.shard};
        if (!group_tablet_adopt(a->apply, to, from, held->ts))
            return false;
    }
    return true;
}

/* Rows from the side tablet, as the leader read them there: a tablet is never read here. */
static void apply_settle(struct applying *a)
{
    struct txn_held held;
    if (!txn_state_held(a->group, &a->c->txn, &held) || !held.ts)
        return;
    hlc_time ts = held.ts;
    if (!(a->c->flags & TXN_ANNEXES))
        apply_items(a, a->c, ts);
    else if (!adopt_annexes(a, &held))
        return;
    if (a->c->flags & TXN_LAST)
        drop_held(a, &a->c->txn);
    set_answer(a->answer, TXN_DONE, 0, ts);
}

static bool do_gates_conflict(const struct txn_command *a, const struct txn_command *b)
{
    struct buf_reader in = a->items;
    struct txn_item mine, theirs;
    for (uint32_t i = 0; i < a->n_items && txn_item_take(&in, &mine); i++) {
        struct buf_reader others = b->items;
        for (uint32_t j = 0; j < b->n_items && txn_item_take(&others, &theirs); j++)
            if (mine.storage == theirs.storage && kv_table_locks_conflict(mine.mode, theirs.mode))
                return true;
    }
    return false;
}

/* Lock tables see to it; this is what holds if one was wrong. */
static bool meets_gates(struct applying *a)
{
    struct group_state_iter it;
    struct group_state_item item;
    struct txn_command other;
    group_state_seek(a->group, &it, "K", 1, NULL, 0);
    while (group_state_next(&it, &item))
        if (txn_command_decode(item.value, item.value_len, &other) && other.flags & TXN_GATES &&
            !kv_txn_id_equal(&other.txn, &a->c->txn) && do_gates_conflict(a->c, &other))
            return true;
    return false;
}

/* Encodes the 'K' value that results from an entry with table locks. */
static void encode_table_locks(const struct applying *a, struct buf *value)
{
    struct txn_command head = *a->c, kept = {0};
    if (head.flags & TXN_ADDS)
        (void)txn_state_gates(a->group, &head.txn, &kept);
    head.flags &= (uint16_t)~TXN_ADDS;
    head.ts = head.index;
    head.n_groups = 0;
    head.n_items += kept.n_items;
    txn_command_begin(value, &head, NULL);
    if (kept.n_items)
        buf_put(value, kept.items.at, buf_reader_left(&kept.items));
    buf_put(value, head.items.at, buf_reader_left(&head.items));
}

static void apply_gates(struct applying *a)
{
    const struct txn_command *c = a->c;
    struct txn_command prepared;
    uint8_t key[TXN_KEY_MAX];
    if (txn_state_outcome(a->group, &c->txn, 0, a->answer))
        return;
    a->answer->verdict = TXN_STALE;
    if (txn_state_gates(a->group, &c->txn, NULL) != c->ts ||
        txn_state_prepared(a->group, &c->txn, &prepared) || meets_gates(a))
        return;
    assert(c->index > c->ts || !is_judged(a)); /* no number comes twice */
    a->answer->verdict = TXN_DONE;
    a->answer->first = c->n_items ? c->index : 0;
    if (!c->n_items || a->faults & TXN_FAULT_GATES_IN_MEMORY) {
        drop_state(a, 'K', &c->txn);
        return;
    }
    struct buf value = {0};
    encode_table_locks(a, &value);
    put_state(a, key, txn_key_make(key, 'K', &c->txn), &value);
}

static void apply_keep(struct applying *a, const uint8_t *bytes, size_t size)
{
    uint8_t key[TXN_KEY_MAX];
    if (a->c->flags & TXN_GATES) {
        apply_gates(a);
        return;
    }
    assert(!txn_state_gates(a->group, &a->c->txn, NULL)); /* one value has room for one kind */
    group_state_put(a->apply, key, txn_key_make(key, 'K', &a->c->txn), bytes, size);
    a->answer->verdict = TXN_DONE;
}

static void apply_lease(struct applying *a)
{
    struct buf_reader in = a->c->items;
    struct txn_item item;
    uint8_t key[TXN_KEY_MAX];
    a->answer->verdict = TXN_DONE;
    if (!txn_item_take(&in, &item))
        return;
    uint32_t key_len = txn_key_storage(key, 'L', item.storage);
    if (item.op == LOCK_OP_PUT)
        group_state_put(a->apply, key, key_len, "RK", item.data_len < 2 ? item.data_len : 2);
    else
        group_state_del(a->apply, key, key_len);
}

static void apply_alloc(struct applying *a)
{
    const uint8_t *value;
    size_t len;
    uint8_t next[8];
    uint64_t first = PLACE_SYSTEM_STORAGES;
    if (group_state_get(a->group, "I", 1, &value, &len) && len == 8)
        first = load_le64(value);
    assert(first >= PLACE_SYSTEM_STORAGES && first + a->c->n_items >= first);
    store_le64(next, first + a->c->n_items);
    group_state_put(a->apply, "I", 1, next, sizeof next);
    a->answer->verdict = TXN_DONE;
    a->answer->first = first;
}

static void apply_gc(struct applying *a)
{
    if (a->c->ts || a->c->flags & TXN_FREES) {
        group_gc_threshold_set(a->apply, a->c->ts);
        txn_expire(a->apply, a->c);
        txn_hold_complete_changes(a->apply, a->c->flags & TXN_FREES ? HLC_MAX : a->c->ts);
    }
    txn_gaps_apply(a->apply, a->c->items);
    a->answer->verdict = TXN_DONE;
}

uint64_t txn_apply(struct group_apply *apply, uint64_t faults, const struct txn_command *command,
                   const uint8_t *bytes, size_t size, struct txn_answer *answer,
                   txn_apply_seen *seen, void *arg)
{
    struct applying a = {apply, group_apply_group(apply), faults, command, answer};
    answer->verdict = TXN_NONE;
    answer->epoch = command->epoch;
    answer->ts = answer->young = 0;
    answer->first = 0;
    answer->n_groups = 0;
    switch ((enum txn_kind)command->kind) {
    case TXN_COMMIT:
        apply_commit(&a);
        break;
    case TXN_PREPARE:
        apply_prepare(&a, bytes, size);
        break;
    case TXN_FINISH:
        apply_finish(&a, seen, arg);
        break;
    case TXN_CAS:
        apply_cas(&a);
        break;
    case TXN_ASK:
        apply_ask(&a);
        break;
    case TXN_FORBID:
        apply_forbid(&a);
        break;
    case TXN_BULK:
    case TXN_BULK_DROP:
        apply_bulk(&a);
        break;
    case TXN_SPILL:
        apply_spill(&a);
        break;
    case TXN_SPILL_DROP:
        apply_spill_drop(&a);
        break;
    case TXN_SETTLE:
        apply_settle(&a);
        break;
    case TXN_KEEP:
        apply_keep(&a, bytes, size);
        break;
    case TXN_LEASE:
        apply_lease(&a);
        break;
    case TXN_FENCE:
        txn_fence_apply(apply, command);
        answer->verdict = TXN_DONE;
        break;
    case TXN_RANGE:
        txn_range_apply(apply, command, answer);
        break;
    case TXN_STAGE:
        return txn_stage_apply(apply, command, answer);
    case TXN_HOLD:
        txn_hold_apply(apply, command, answer);
        break;
    case TXN_CHUNK:
    case TXN_TRIM:
    case TXN_ENLIST:
        txn_journal_apply(apply, command, answer);
        break;
    case TXN_ALLOC:
        apply_alloc(&a);
        break;
    case TXN_GC:
        apply_gc(&a);
        break;
    }
    return a.item_count;
}
