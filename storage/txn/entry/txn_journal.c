/* txn_journal.c: files change sets and chunks in a group's segments, and drops old segments. */
#include "storage/txn/entry/txn_journal.h"

#include <assert.h>

#include "base/encoding/row.h"
#include "storage/txn/entry/txn_ledger.h"

enum { SEGMENT_KEY_BYTES = 5, NUMBERED_KEY_BYTES = TXN_KEY_MAX + 4 };
/* IDs of segments are far above those that kv_storage_id_next returns. */
enum { SEGMENT_STORAGE_BIT = 46, SEGMENT_GROUP_SHIFT = 32 };

/* ---- formats ---- */

bool txn_change_set_decode(const uint8_t *bytes, size_t len, struct txn_change_set *out)
{
    struct buf_reader in = buf_reader_of(bytes, len);
    size_t chunks_len = 0;
    out->scope = buf_take_le32(&in);
    uint64_t length = buf_take_le64(&in);
    out->audience = (enum txn_audience)(length >> TXN_AUDIENCE_SHIFT);
    length %= UINT64_C(1) << TXN_AUDIENCE_SHIFT;
    out->size = length + KV_JOURNAL_MARGIN + KV_JOURNAL_MARGIN;
    const uint8_t *chunks = buf_take_sized(&in, &chunks_len);
    if (in.bad || (out->audience != AUDIENCE_ALL && !out->scope))
        return false;
    out->chunks = buf_reader_of(chunks, chunks_len);
    out->writer = buf_take(&out->chunks, chunks_len ? TXN_KEY_MAX : 0);
    out->tail = in;
    return !out->chunks.bad && buf_reader_left(&out->chunks) % TXN_CHUNK_REF_BYTES == 0;
}

bool txn_change_set_counts_for(const struct txn_change_set *set, uint32_t scope)
{
    if (set->audience == AUDIENCE_ALL)
        return true;
    return set->audience == AUDIENCE_OTHERS ? set->scope != scope : set->scope == scope;
}

bool txn_change_set_has_records_for(const struct txn_change_set *set, uint32_t scope)
{
    return set->scope == scope && (set->audience == AUDIENCE_ALL || set->audience == AUDIENCE_OWN);
}

/* A gap is filed in a group that all readers need. */
uint32_t txn_change_set_ledger(const struct txn_change_set *set)
{
    return set->audience == AUDIENCE_OWN ? set->scope : 0;
}

void txn_journal_key_after(uint8_t *key, hlc_time ts)
{
    memset(key, UINT8_MAX, KV_JOURNAL_KEY_BYTES);
    store_be64(key, ts);
}

bool kv_journal_is_segment(storage_id storage)
{
    return storage >> SEGMENT_STORAGE_BIT == 1;
}

storage_id txn_segment_storage(const struct group *group, uint32_t number)
{
    return UINT64_C(1) << SEGMENT_STORAGE_BIT | (uint64_t)group_id(group) << SEGMENT_GROUP_SHIFT |
           number;
}

void txn_segment_key(struct buf *out, const void *name, size_t len)
{
    struct datum bytes = datum_bytes(name, (uint32_t)len);
    key_append(out, &(struct key_part){.kind = PHYS_BYTES, .dec_scale = -1}, &bytes);
}

/* ---- the state store ---- */

struct txn_journal txn_journal_get(const struct group *group)
{
    struct txn_journal journal = {0};
    const uint8_t *value;
    size_t len;
    if (!group_state_get(group, "Z", 1, &value, &len))
        return journal;
    struct buf_reader in = buf_reader_of(value, len);
    journal.size = buf_take_le64(&in);
    journal.count = buf_take_le64(&in);
    journal.newest_ts = buf_take_le64(&in);
    journal.floor = buf_take_le64(&in);
    journal.last_segment = buf_take_le64(&in);
    journal.own_count = buf_reader_left(&in) ? buf_take_le64(&in) : 0;
    journal.shared_ts = journal.own_count ? buf_take_le64(&in) : journal.newest_ts;
    return journal;
}

struct buf_reader txn_journal_get_list(const struct group *group)
{
    const uint8_t *value;
    size_t len;
    return group_state_get(group, "ZG", 2, &value, &len) ? buf_reader_of(value, len)
                                                         : buf_reader_of("", 0);
}

bool txn_journal_is_enlisted(struct buf_reader list, uint32_t id)
{
    bool is_found = buf_reader_left(&list) && id <= buf_take_le32(&list);
    while (!is_found && buf_reader_left(&list) >= sizeof id)
        is_found = buf_take_le32(&list) == id;
    return is_found;
}

static void put_numbers(struct group_apply *apply, const void *key, size_t key_len,
                        uint64_t *numbers, size_t bytes)
{
    for (size_t i = 0; i < bytes / sizeof *numbers; i++)
        store_le64(&numbers[i], numbers[i]);
    group_state_put(apply, key, key_len, numbers, bytes);
}

static void put_journal(struct group_apply *apply, const struct txn_journal *j)
{
    /* Without ledgers, the value keeps the format of earlier cluster versions. */
    enum { SHORT_COUNT = 5 };
    uint64_t numbers[] = {j->size,         j->count,     j->newest_ts, j->floor,
                          j->last_segment, j->own_count, j->shared_ts};
    if (j->own_count)
        put_numbers(apply, "Z", 1, numbers, sizeof numbers);
    else
        put_numbers(apply, "Z", 1, numbers, SHORT_COUNT * sizeof *numbers);
}

static const uint8_t *make_segment_key(uint8_t *key, uint32_t number)
{
    key[0] = 'X';
    store_be32(key + 1, number);
    return key;
}

static void put_segment(struct group_apply *apply, const struct txn_segment *segment)
{
    uint8_t key[SEGMENT_KEY_BYTES];
    uint64_t numbers[] = {segment->start_ts, segment->needed_ts, segment->bytes};
    put_numbers(apply, make_segment_key(key, segment->number), sizeof key, numbers, sizeof numbers);
}

bool txn_segment_next(const struct group *group, struct txn_segment *segment)
{
    uint8_t key[SEGMENT_KEY_BYTES];
    struct group_state_iter it;
    struct group_state_item item;
    group_state_seek(group, &it, "X", 1, make_segment_key(key, segment->number + 1), sizeof key);
    if (!group_state_next(&it, &item))
        return false;
    struct buf_reader in = buf_reader_of(item.value, item.value_len);
    segment->number = load_be32(item.key + 1);
    segment->start_ts = buf_take_le64(&in);
    segment->needed_ts = buf_take_le64(&in);
    segment->bytes = buf_take_le64(&in);
    return true;
}

static bool find_segment(const struct group *group, uint64_t number, struct txn_segment *segment)
{
    segment->number = (uint32_t)number - 1;
    return number && txn_segment_next(group, segment) && segment->number == number;
}

struct txn_segment txn_segment_at(const struct group *group, hlc_time ts)
{
    struct txn_segment found = {0}, next = {0}, last;
    if (find_segment(group, txn_journal_get(group).last_segment, &last) && last.start_ts <= ts)
        return last;
    while (txn_segment_next(group, &next) && next.start_ts <= ts)
        found = next;
    return found;
}

bool txn_segment_is_needed(const struct group *group, const struct txn_segment *segment,
                           hlc_time floor)
{
    struct group_state_iter it;
    struct group_state_item pin;
    bool is_needed = segment->needed_ts && segment->needed_ts >= floor;
    group_state_seek(group, &it, "W", 1, NULL, 0);
    while (!is_needed && group_state_next(&it, &pin))
        is_needed = load_be32(pin.key + TXN_KEY_MAX) == segment->number;
    return is_needed;
}

/* ---- segments ---- */

static void create_tablet(struct group_apply *apply, uint32_t number)
{
    static const uint8_t kinds[SEGMENT_DATA] = {PHYS_BYTES, PHYS_INT64, PHYS_INT64, PHYS_BYTES};
    struct kv_column columns[SEGMENT_DATA];
    for (uint32_t i = 0; i < SEGMENT_DATA; i++)
        columns[i] = (struct kv_column){i + 1, kinds[i], -1, datum_null(kinds[i])};
    struct kv_schema schema = {.id = txn_segment_storage(group_apply_group(apply), number),
                               .version = 1,
                               .n_columns = SEGMENT_DATA,
                               .n_key = 1,
                               .n_shards = 1,
                               .groups = &(uint32_t){0},
                               .columns = columns,
                               .key = &(struct kv_key_part){0}};
    group_tablet_create(apply, &schema, 0);
}

/* Returns the last segment. It starts another if that one is full or has been dropped. */
static struct txn_segment open_segment(struct group_apply *apply, struct txn_journal *journal,
                                       uint64_t full_bytes)
{
    struct txn_segment segment;
    if (find_segment(group_apply_group(apply), journal->last_segment, &segment) &&
        segment.bytes < full_bytes)
        return segment;
    segment = (struct txn_segment){(uint32_t)++journal->last_segment, journal->newest_ts + 1};
    create_tablet(apply, segment.number);
    put_segment(apply, &segment);
    put_journal(apply, journal);
    return segment;
}

/* `values` has all columns of the row. */
static void put_row(struct group_apply *apply, struct txn_segment *segment, hlc_time ts,
                    const struct datum *values)
{
    enum { FRAME_BYTES = 128 };
    struct buf bytes = {0};
    buf_reserve(&bytes, values[SEGMENT_DATA - 1].u.bytes.len + FRAME_BYTES);
    txn_segment_key(&bytes, view_data(&values->u.bytes), values->u.bytes.len);
    size_t key_len = bytes.len;
    row_begin(&bytes);
    for (uint32_t id = SEGMENT_ORDINAL; id <= SEGMENT_DATA; id++)
        row_append(&bytes, id, &values[id - 1]);
    group_tablet_put(apply, txn_segment_storage(group_apply_group(apply), segment->number), 0,
                     bytes.data, key_len, ts, bytes.data + key_len, bytes.len - key_len);
    segment->bytes += bytes.len;
    put_segment(apply, segment);
    buf_done(&bytes);
}

/* ---- entries ---- */

/* Replaces the pins of a committed change set with its timestamp (J3). */
static void keep_chunks(struct group_apply *apply, struct txn_change_set *set, hlc_time ts)
{
    uint8_t pin[NUMBERED_KEY_BYTES];
    struct txn_segment segment;
    while (buf_reader_left(&set->chunks)) {
        uint32_t number = load_le32(buf_take(&set->chunks, TXN_CHUNK_REF_BYTES));
        memcpy(pin, set->writer, TXN_KEY_MAX);
        store_be32(pin + TXN_KEY_MAX, number);
        if (!group_state_del(apply, pin, sizeof pin) ||
            !find_segment(group_apply_group(apply), number, &segment) || segment.needed_ts >= ts)
            continue;
        segment.needed_ts = ts;
        put_segment(apply, &segment);
    }
}

/* The position of a scope is the sum of the shared totals and those of its ledger (J6). */
static void add_to_totals(struct group_apply *apply, struct txn_journal *journal,
                          const struct txn_change_set *set, hlc_time ts)
{
    bool is_shared = txn_change_set_counts_for(set, 0);
    journal->newest_ts = ts > journal->newest_ts ? ts : journal->newest_ts;
    if (is_shared) {
        journal->size += set->size;
        journal->count++;
        journal->shared_ts = ts > journal->shared_ts ? ts : journal->shared_ts;
    } else {
        journal->own_count++;
    }
    if (set->audience == AUDIENCE_ALL)
        return;

    struct txn_ledger ledger = txn_ledger_get_own(group_apply_group(apply), set->scope);
    ledger.size = is_shared ? ledger.size - set->size : ledger.size + set->size;
    ledger.count = is_shared ? ledger.count - 1 : ledger.count + 1;
    ledger.newest_ts = ts > ledger.newest_ts ? ts : ledger.newest_ts;
    txn_ledger_put_own(apply, &ledger);
}

void txn_journal_file(struct group_apply *apply, const struct kv_txn_id *txn,
                      const struct txn_item *item, hlc_time ts)
{
    struct txn_journal journal = txn_journal_get(group_apply_group(apply));
    struct txn_change_set set;
    uint8_t name[1 + KV_JOURNAL_KEY_BYTES] = {'S'};
    if (!txn_change_set_decode(item->data, item->data_len, &set))
        return; /* Leaders propose only valid change sets. */
    keep_chunks(apply, &set, ts);
    if (ts >= journal.floor) {
        struct txn_segment segment = ts > journal.newest_ts
                                         ? open_segment(apply, &journal, item->storage)
                                         : txn_segment_at(group_apply_group(apply), ts);
        assert(segment.number); /* It has a commit at or above this one, so it was not dropped. */
        txn_key_make(name + sizeof ts, 0, txn);
        store_be64(name + 1, ts);
        struct datum values[] = {datum_bytes(name, sizeof name),
                                 datum_i64((int64_t)(journal.count + journal.own_count) + 1),
                                 datum_i64((int64_t)set.size),
                                 datum_bytes(item->data, item->data_len)};
        segment.needed_ts = ts > segment.needed_ts ? ts : segment.needed_ts;
        put_row(apply, &segment, ts, values);
    }
    add_to_totals(apply, &journal, &set, ts);
    put_journal(apply, &journal);
}

static uint32_t store_chunk(struct group_apply *apply, const struct txn_command *command)
{
    struct txn_journal journal = txn_journal_get(group_apply_group(apply));
    struct txn_segment segment = open_segment(apply, &journal, command->session);
    uint8_t key[NUMBERED_KEY_BYTES];
    txn_key_make(key, 'W', &command->txn);
    store_be32(key + TXN_KEY_MAX, segment.number);
    group_state_put(apply, key, sizeof key, "", 0);
    store_be32(key + TXN_KEY_MAX, command->epoch);
    struct datum values[] = {
        datum_bytes(key, sizeof key), datum_i64(0), datum_i64(0),
        datum_bytes(command->items.at, (uint32_t)buf_reader_left(&command->items))};
    put_row(apply, &segment, command->stamp, values);
    return segment.number;
}

static void trim(struct group_apply *apply, const struct txn_command *command)
{
    const struct group *group = group_apply_group(apply);
    struct txn_journal journal = txn_journal_get(group);
    struct buf_reader in = command->items;
    struct txn_item pin;
    uint8_t key[SEGMENT_KEY_BYTES];
    while (buf_reader_left(&in) && txn_item_take(&in, &pin))
        if (pin.key_len == NUMBERED_KEY_BYTES && pin.key[0] == 'W')
            group_state_del(apply, pin.key, pin.key_len);
    journal.floor = command->ts > journal.floor ? command->ts : journal.floor;
    put_journal(apply, &journal);
    for (struct txn_segment segment = {0}; txn_segment_next(group, &segment);) {
        if (txn_segment_is_needed(group, &segment, journal.floor))
            continue;
        group_tablet_drop(apply, txn_segment_storage(group, segment.number), 0);
        group_state_del(apply, make_segment_key(key, segment.number), sizeof key);
    }
}

static void enlist(struct group_apply *apply, const struct txn_command *command)
{
    struct buf_reader old = txn_journal_get_list(group_apply_group(apply));
    struct buf list = {0};
    if (buf_reader_left(&old))
        buf_put(&list, old.at, buf_reader_left(&old));
    else
        buf_put_le32(&list, (uint32_t)command->session);

    if (!txn_journal_is_enlisted(buf_reader_of(list.data, list.len), command->epoch))
        buf_put_le32(&list, command->epoch);
    group_state_put(apply, "ZG", 2, list.data, list.len);
    buf_done(&list);
}

void txn_journal_apply(struct group_apply *apply, const struct txn_command *command,
                       struct txn_answer *answer)
{
    answer->verdict = TXN_DONE;
    if (command->kind == TXN_CHUNK)
        answer->first = store_chunk(apply, command);
    else if (command->kind == TXN_ENLIST && command->epoch)
        enlist(apply, command);
    else if (command->kind == TXN_ENLIST)
        txn_ledger_apply(apply, command);
    else
        trim(apply, command);
}
