/* txn_hold.c: applies holds, and defers the dropping of tables and columns while one exists. */
#include "storage/txn/entry/txn_hold.h"

#include "base/arena.h"
#include "base/config/optimization.h"
#include "base/encoding/history_hold.h"
#include "storage/kv_schema.h"
#include "storage/lsm/lsm_purge.h"
#include "storage/tablet/group_retired.h"
#include "storage/tablet/place.h"
#include "storage/txn/entry/txn_gaps.h"
#include "storage/txn/entry/txn_range.h"

enum { RECORDS_MAX = 64, CHANGE_HEAD_BYTES = 9 };

struct record {
    struct history_hold hold;
    hlc_time expiry;
};

/* ---- holds ---- */

static bool take_record(struct buf_reader *in, struct record *out)
{
    bool is_whole = history_hold_take(in, &out->hold);
    out->expiry = buf_take_le64(in);
    return is_whole;
}

static bool next_record(struct group_state_iter *it, struct record *out)
{
    struct group_state_item item;
    if (!group_state_next(it, &item))
        return false;
    struct buf_reader in = buf_reader_of(item.value, item.value_len);
    return take_record(&in, out);
}

static void put_record(struct group_apply *apply, const struct record *r)
{
    uint8_t key[TXN_KEY_MAX];
    struct buf value = {0};
    history_hold_put(&value, &r->hold);
    buf_put_le64(&value, r->expiry);
    group_state_put(apply, key, txn_key_storage(key, 'A', r->hold.id), value.data, value.len);
    buf_done(&value);
}

static hlc_time find_floor(const struct group *group, hlc_time now, bool is_for_index)
{
    struct group_state_iter it;
    struct record r;
    hlc_time floor = UINT64_MAX;
    for (group_state_seek(group, &it, "A", 1, NULL, 0); next_record(&it, &r);)
        if (r.hold.floor && r.expiry > now && r.hold.floor < floor &&
            (r.hold.keeps_indexes || !is_for_index))
            floor = r.hold.floor;
    return floor;
}

void txn_hold_add_needed(const struct group *group, hlc_time now, struct time_ranges *needed)
{
    struct group_state_iter it;
    struct record r;
    for (group_state_seek(group, &it, "A", 1, NULL, 0); next_record(&it, &r);) {
        bool is_bounded = r.hold.is_bounded && r.hold.latest >= r.hold.floor;
        if (r.hold.floor && r.expiry > now)
            time_ranges_add(needed, r.hold.floor, is_bounded ? r.hold.latest : HLC_MAX);
    }
}

bool txn_hold_has_mark(const struct group *group, hlc_time ts)
{
    struct group_state_iter it;
    struct record r;
    for (group_state_seek(group, &it, "A", 1, NULL, 0); ts && next_record(&it, &r);)
        if (r.hold.previous == ts || r.hold.latest == ts)
            return true;
    return false;
}

/* Returns the existing record of the hold, or zeros. Releases the holds that it supersedes, and
 * makes room for it by forgetting the record with the earliest expiry. */
static struct record settle_others(struct group_apply *apply, const struct history_hold *hold)
{
    struct record records[RECORDS_MAX], own = {0};
    struct group_state_iter it;
    uint8_t key[TXN_KEY_MAX];
    size_t count = 0, oldest = 0;
    group_state_seek(group_apply_group(apply), &it, "A", 1, NULL, 0);
    while (count < RECORDS_MAX && next_record(&it, &records[count]))
        count++;
    for (size_t i = 0; i < count; i++) {
        struct record *r = &records[i];
        oldest = r->expiry < records[oldest].expiry ? i : oldest;
        if (r->hold.id == hold->id) {
            own = *r;
        } else if (hold->supersedes && r->hold.is_scheduled && r->hold.floor) {
            r->hold.floor = 0;
            put_record(apply, r);
        }
    }
    if (count == RECORDS_MAX && !own.expiry)
        group_state_del(apply, key, txn_key_storage(key, 'A', records[oldest].hold.id));
    return own;
}

void txn_hold_put_all(const struct group *group, struct buf *out)
{
    struct group_state_iter it;
    struct group_state_item item;
    for (group_state_seek(group, &it, "A", 1, NULL, 0); group_state_next(&it, &item);)
        buf_put(out, item.value, item.value_len);
}

/* Keeps the two newest marks. */
static void add_mark(struct history_hold *hold, hlc_time mark)
{
    if (mark > hold->latest) {
        hold->previous = hold->latest;
        hold->latest = mark;
    } else if (mark < hold->latest && mark > hold->previous) {
        hold->previous = mark;
    }
}

void txn_hold_inherit(struct group_apply *apply, struct buf_reader holds)
{
    hlc_time threshold = group_gc_threshold(group_apply_group(apply));
    for (struct record other; take_record(&holds, &other);) {
        struct record own = settle_others(apply, &(struct history_hold){.id = other.hold.id});
        if (!own.hold.id) {
            own = other;
            own.hold.previous = own.hold.latest = 0;
        }

        /* With two marks, the group has heard from the holder, which knows which to keep. */
        if (own.hold.previous)
            continue;
        if (other.hold.previous >= threshold)
            add_mark(&own.hold, other.hold.previous);
        if (other.hold.latest >= threshold)
            add_mark(&own.hold, other.hold.latest);
        put_record(apply, &own);
    }
}

static bool lists_mark(struct buf_reader holds, hlc_time mark)
{
    for (struct record r; take_record(&holds, &r);)
        if (r.hold.previous == mark || r.hold.latest == mark)
            return true;
    return false;
}

void txn_hold_restrict_marks(struct group_apply *apply, struct buf_reader holds, hlc_time before)
{
    struct buf own = {0};
    txn_hold_put_all(group_apply_group(apply), &own);
    struct buf_reader in = buf_reader_of(own.data, own.len);
    for (struct record r; take_record(&in, &r);) {
        if (r.hold.previous < before && !lists_mark(holds, r.hold.previous))
            r.hold.previous = 0;
        if (r.hold.latest < before && !lists_mark(holds, r.hold.latest))
            r.hold.latest = 0;
        put_record(apply, &r);
    }
    buf_done(&own);
}

bool txn_hold_is_new_group(const struct group *group)
{
    return !group_gc_threshold(group) && group_id(group) != PLACE_SYSTEM_GROUP;
}

void txn_hold_apply(struct group_apply *apply, const struct txn_command *command,
                    struct txn_answer *answer)
{
    const struct group *group = group_apply_group(apply);
    struct buf_reader in = command->items;
    struct record new = {.expiry = command->stamp};
    answer->verdict = TXN_DONE;
    if (command->session == TXN_HOLD_INHERITED) {
        txn_hold_inherit(apply, in);
        return;
    }
    if (!history_hold_take(&in, &new.hold))
        return;
    if (!txn_hold_has_mark(group, new.hold.previous))
        new.hold.previous = 0;
    hlc_time previous = new.hold.previous;
    answer->first =
        previous && previous >= group_gc_threshold(group) && !txn_gaps_contain(group, previous);
    answer->first |= txn_hold_is_new_group(group);
    struct record old = settle_others(apply, &new.hold);
    if (!new.hold.id) /* Such a request only releases other holds. */
        return;
    if (new.hold.latest < old.hold.latest || !new.hold.latest) {
        new.hold.previous = old.hold.previous;
        new.hold.latest = old.hold.latest;
    }
    if (new.hold.floor && old.hold.floor && new.hold.step == old.hold.step)
        new.expiry = old.expiry;
    else if (new.hold.floor)
        new.expiry = hlc_make(hlc_micros(command->stamp) + command->epoch * UINT64_C(1000000), 0);
    put_record(apply, &new);
}

/* ---- deferred changes ---- */

/* Gives the tablet the new schema, followed by the columns that it would lose. */
static void alter_keeping_columns(struct group_apply *apply, const struct kv_schema *schema,
                                  uint16_t shard, struct arena *arena)
{
    const struct kv_schema *old = group_tablet_schema(group_apply_group(apply), schema->id, shard);
    struct kv_schema wide = *schema;
    if (!old)
        return;
    wide.columns = arena_array(arena, struct kv_column, (size_t)schema->n_columns + old->n_columns);
    memcpy(wide.columns, schema->columns, schema->n_columns * sizeof *wide.columns);
    for (uint32_t i = 0; i < old->n_columns; i++)
        if (kv_schema_column(schema, old->columns[i].id) < 0)
            wide.columns[wide.n_columns++] = old->columns[i];
    group_tablet_alter(apply, &wide, shard);
}

static void note_change(struct group_apply *apply, const struct txn_item *item, hlc_time ts)
{
    uint8_t key[TXN_KEY_MAX];
    struct buf value = {0};
    buf_put_le64(&value, ts);
    buf_put_u8(&value, item->op);
    buf_put(&value, item->data, item->data_len);
    group_state_put(apply, key, txn_key_storage(key, 'D', item->storage), value.data, value.len);
    buf_done(&value);
}

/* The rows that a build leaves in memory take several times the space that they need in a file. */
static void flush_built_index(struct lsm *lsm)
{
    enum { FLUSHED_SHARE = 32 };
    struct lsm_stats stats;
    lsm_stats_get(lsm, &stats);
    if (stats.memtable_bytes >= (uint64_t)OPTIMIZATION(memtable_bytes) / FLUSHED_SHARE)
        lsm_purge_start_flush(lsm);
}

void txn_hold_change_tablets(struct group_apply *apply, const struct txn_item *item,
                             hlc_time commit_ts)
{
    const struct group *group = group_apply_group(apply);
    struct arena arena;
    struct kv_schema *schema;
    arena_init(&arena, NULL);
    if (kv_schema_decode(item->data, item->data_len, &arena, &schema, NULL)) {
        arena_done(&arena);
        return;
    }
    bool is_index = schema->home != schema->id;
    bool is_deferred = (is_index ? item->op == LOCK_OP_DROP : item->op != LOCK_OP_CREATE) &&
                       find_floor(group, commit_ts, is_index) < commit_ts;
    if (is_deferred)
        note_change(apply, item, commit_ts);
    if (is_deferred && item->op == LOCK_OP_DROP)
        schema->version = GROUP_RETIRED_VERSION;
    else if (item->op == LOCK_OP_DROP)
        txn_range_drop(apply, schema->id);
    for (uint16_t i = 0; i < schema->n_shards; i++) {
        /* Any member of the table can have a tree of the shard (ranges.md, N12). */
        if (item->op == LOCK_OP_CREATE && schema->groups[i] != group_id(group))
            continue;
        if (is_deferred)
            alter_keeping_columns(apply, schema, i, &arena);
        else if (item->op == LOCK_OP_CREATE)
            group_tablet_create(apply, schema, i);
        else if (item->op == LOCK_OP_ALTER)
            group_tablet_alter(apply, schema, i);
        else
            group_tablet_drop(apply, schema->id, i);
        struct lsm *made = item->op == LOCK_OP_CREATE ? group_tablet(group, schema->id, i) : NULL;
        if (made && commit_ts && is_index)
            flush_built_index(made);
    }
    arena_done(&arena);
}

static bool next_due_change(struct group_state_iter *it, hlc_time threshold,
                            struct group_state_item *out)
{
    while (group_state_next(it, out))
        if (out->value_len > CHANGE_HEAD_BYTES && load_le64(out->value) <= threshold)
            return true;
    return false;
}

bool txn_hold_has_due_changes(const struct group *group, hlc_time threshold)
{
    struct group_state_iter it;
    struct group_state_item item;
    group_state_seek(group, &it, "D", 1, NULL, 0);
    return next_due_change(&it, threshold, &item);
}

void txn_hold_complete_change(struct group_apply *apply, storage_id storage)
{
    uint8_t key[TXN_KEY_MAX];
    uint32_t key_len = txn_key_storage(key, 'D', storage);
    const uint8_t *value;
    size_t len;
    if (!group_state_get(group_apply_group(apply), key, key_len, &value, &len))
        return;

    struct txn_item change = {.storage = storage,
                              .op = value[8],
                              .data = value + CHANGE_HEAD_BYTES,
                              .data_len = (uint32_t)len - CHANGE_HEAD_BYTES};
    txn_hold_change_tablets(apply, &change, 0);
    group_state_del(apply, key, key_len);
}

void txn_hold_complete_changes(struct group_apply *apply, hlc_time threshold)
{
    struct group_state_iter it;
    struct group_state_item item;
    struct buf storages = {0};
    group_state_seek(group_apply_group(apply), &it, "D", 1, NULL, 0);
    while (next_due_change(&it, threshold, &item))
        buf_put_le64(&storages, load_be64(item.key + 1));

    for (size_t at = 0; at < storages.len; at += 8)
        txn_hold_complete_change(apply, load_le64(storages.data + at));
    buf_done(&storages);
}
