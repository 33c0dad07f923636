/* replaced_rows.c: tracks the keys that a transaction deleted and inserted again. */
#include "storage/txn/group/replaced_rows.h"

#include <stdlib.h>

#include "base/arena.h"
#include "base/buf.h"
#include "base/hashmap.h"
#include "base/mem_budget.h"
#include "storage/lsm/lsm_spans.h"
#include "storage/txn/entry/kv_read.h"

enum { ROWS_BYTES_MAX = 8 << 20, LOG_BYTES_MAX = 16 << 20, MAP_ENTRY_BYTES = 48 };

struct replaced_rows {
    struct arena arena;
    struct hashmap keys;      /* Maps a physical table ID and key to a struct replaced_row. */
    struct hashmap histories; /* Maps the same to a struct move_history. */
    uint64_t map_bytes;       /* What the memory budget knows of the two maps. */
    hlc_time ts;
    hlc_time ts_max; /* The largest timestamp of this commit and those before it in the log. */
    struct list_node link;
};

static size_t measure_rows(const struct replaced_rows *rows)
{
    size_t entry_count = rows->keys.entry_count + rows->histories.entry_count;
    return sizeof *rows + rows->arena.total_bytes + entry_count * MAP_ENTRY_BYTES;
}

static void encode_key(struct replaced_key key, struct buf *out)
{
    buf_put_varint(out, key.storage);
    buf_put(out, key.key, key.key_len);
}

static struct replaced_rows *create_rows(void)
{
    struct replaced_rows *rows = mem_budget_zalloc(BUDGET_CONFLICTS, 1, sizeof *rows);
    arena_init(&rows->arena, mem_budget_for_arena(BUDGET_CONFLICTS));
    hashmap_init(&rows->keys);
    hashmap_init(&rows->histories);
    return rows;
}

static void track_maps(struct replaced_rows *rows)
{
    size_t capacity = rows->keys.entry_cap + rows->histories.entry_cap;
    mem_budget_track(BUDGET_CONFLICTS, &rows->map_bytes,
                     capacity * (sizeof(struct hashmap_entry) + sizeof(uint32_t)));
}

static const void *find_key(const struct hashmap *map, struct replaced_key key)
{
    struct buf name = {0};
    encode_key(key, &name);
    const void *value = hashmap_get(map, name.data, name.len);
    buf_done(&name);
    return value;
}

void replaced_rows_add(struct replaced_rows **rows, struct replaced_key key,
                       struct replaced_row row, const struct kv_seq_range *voided, uint32_t n_void)
{
    if (!*rows)
        *rows = create_rows();
    if (measure_rows(*rows) >= ROWS_BYTES_MAX)
        return;
    struct arena *arena = &(*rows)->arena;
    struct buf name = {0};
    encode_key(key, &name);
    struct replaced_row *known = hashmap_get(&(*rows)->keys, name.data, name.len);
    if (!known || kv_read_is_void(voided, n_void, known->seq)) {
        row.moved_to =
            row.moved_to_len ? arena_memdup(arena, row.moved_to, row.moved_to_len) : NULL;
        if (known)
            *known = row;
        else
            hashmap_put(&(*rows)->keys, arena_memdup(arena, name.data, name.len), name.len,
                        arena_memdup(arena, &row, sizeof row));
    } else {
        known->is_repeated |= known->seq != row.seq;
    }
    track_maps(*rows);
    buf_done(&name);
}

void replaced_rows_roll_back(struct replaced_rows *rows, const struct kv_seq_range *voided,
                             uint32_t n_void)
{
    for (size_t i = 0; rows && n_void && i < rows->keys.entry_count; i++) {
        const struct hashmap_entry *entry = &rows->keys.entries[i];
        const struct replaced_row *row = entry->value;
        if (row && kv_read_is_void(voided, n_void, row->seq))
            hashmap_remove(&rows->keys, entry->key, entry->key_len);
    }
}

bool replaced_rows_has(const struct replaced_rows *rows, struct replaced_key key)
{
    return rows && find_key(&rows->keys, key);
}

void replaced_rows_add_history(struct replaced_rows **rows, struct replaced_key key,
                               struct move_history history)
{
    if (!*rows)
        *rows = create_rows();
    if (measure_rows(*rows) >= ROWS_BYTES_MAX || find_key(&(*rows)->histories, key))
        return;

    struct arena *arena = &(*rows)->arena;
    history.occupants =
        arena_memdup(arena, history.occupants, history.count * sizeof *history.occupants);
    for (size_t i = 0; i < history.count; i++) {
        struct bytes_view moved_to = history.occupants[i].moved_to;
        history.occupants[i].moved_to = view_copy(arena, view_data(&moved_to), moved_to.len);
    }

    struct buf name = {0};
    encode_key(key, &name);
    hashmap_put(&(*rows)->histories, arena_memdup(arena, name.data, name.len), name.len,
                arena_memdup(arena, &history, sizeof history));
    buf_done(&name);
    track_maps(*rows);
}

void replaced_rows_destroy(struct replaced_rows *rows)
{
    if (!rows)
        return;
    hashmap_done(&rows->keys);
    hashmap_done(&rows->histories);
    mem_budget_track(BUDGET_CONFLICTS, &rows->map_bytes, 0);
    arena_done(&rows->arena);
    mem_budget_free(BUDGET_CONFLICTS, rows);
}

void replaced_log_init(struct replaced_log *log)
{
    list_init(&log->commits);
    log->size_bytes = 0;
}

static struct replaced_rows *rows_at(const struct replaced_log *log, const struct list_node *node)
{
    return node == &log->commits.head ? NULL : container_of(node, struct replaced_rows, link);
}

static void remove_rows(struct replaced_log *log, struct replaced_rows *rows)
{
    list_remove(&rows->link);
    log->size_bytes -= measure_rows(rows);
    replaced_rows_destroy(rows);
}

/* Removes the oldest commits until the log has at most `bytes_max`. */
static void shrink_log(struct replaced_log *log, size_t bytes_max, bool spares_reused_keys)
{
    struct replaced_rows *rows = rows_at(log, log->commits.head.next);
    while (rows && log->size_bytes > bytes_max) {
        struct replaced_rows *next = rows_at(log, rows->link.next);
        if (!spares_reused_keys || !rows->keys.count)
            remove_rows(log, rows);
        rows = next;
    }
}

void replaced_log_expire(struct replaced_log *log, hlc_time ts)
{
    struct replaced_rows *oldest;
    while ((oldest = rows_at(log, log->commits.head.next)) && oldest->ts <= ts)
        remove_rows(log, oldest);

    size_t limit = mem_budget_has_room(BUDGET_CONFLICTS, 0) ? LOG_BYTES_MAX : LOG_BYTES_MAX / 16;
    if (log->size_bytes <= limit)
        return;

    /* Commits that have only histories go first, because tombstones tell most of that too. The
     * margin keeps the next commits from searching the log again. */
    size_t target = limit - limit / 64;
    shrink_log(log, target, true);
    shrink_log(log, target, false);
}

static void append_rows(struct replaced_log *log, struct replaced_rows *take_rows, hlc_time ts)
{
    const struct replaced_rows *last = rows_at(log, log->commits.head.prev);
    take_rows->ts = ts;
    take_rows->ts_max = last && last->ts_max > ts ? last->ts_max : ts;
    list_push_back(&log->commits, &take_rows->link);
    log->size_bytes += measure_rows(take_rows);
}

void replaced_log_add(struct replaced_log *log, struct replaced_rows *take_rows, hlc_time ts)
{
    if (!take_rows)
        return;
    append_rows(log, take_rows, ts);
    replaced_log_expire(log, 0);
}

const struct replaced_row *replaced_log_find(const struct replaced_log *log,
                                             struct replaced_key key, hlc_time after, hlc_time *ts)
{
    const struct replaced_row *first = NULL;
    struct buf name = {0};
    for (const struct replaced_rows *rows = rows_at(log, log->commits.head.prev);
         rows && rows->ts_max > after; rows = rows_at(log, rows->link.prev)) {
        if (!name.len)
            encode_key(key, &name);
        const struct replaced_row *row =
            rows->ts > after ? hashmap_get(&rows->keys, name.data, name.len) : NULL;
        /* Commits that have come from another group are out of order. */
        if (row && (!first || rows->ts <= *ts)) {
            first = row;
            *ts = rows->ts;
        }
    }
    buf_done(&name);
    return first;
}

const struct move_history *replaced_log_find_history(const struct replaced_log *log,
                                                     struct replaced_key key, hlc_time ts)
{
    for (const struct replaced_rows *rows = rows_at(log, log->commits.head.prev);
         rows && rows->ts_max >= ts; rows = rows_at(log, rows->link.prev)) {
        const struct move_history *history =
            rows->ts == ts ? find_key(&rows->histories, key) : NULL;
        if (history)
            return history;
    }
    return NULL;
}

/* ---- passing records to another group ---- */

enum record_kind { RECORD_END, RECORD_ROW, RECORD_HISTORY };

static void put_row(struct buf *out, const struct replaced_row *row)
{
    buf_put_varint(out, row->seq);
    buf_put_varint(out, row->is_repeated);
    buf_put_sized(out, row->moved_to, row->moved_to_len);
}

static void put_history(struct buf *out, const struct move_history *history)
{
    buf_put_varint(out, history->count);
    for (size_t i = 0; i < history->count; i++) {
        const struct key_occupant *occupant = &history->occupants[i];
        buf_put_varint(out, occupant->arrival_seq);
        buf_put_varint(out, occupant->departure_seq);
        buf_put_sized(out, view_data(&occupant->moved_to), occupant->moved_to.len);
    }
}

static void put_records(struct buf *out, const struct hashmap *map, enum record_kind kind,
                        storage_id storage, const struct lsm_spans *spans)
{
    for (size_t i = 0; i < map->entry_count; i++) {
        const struct hashmap_entry *entry = &map->entries[i];
        if (!entry->value)
            continue;
        struct buf_reader name = buf_reader_of(entry->key, entry->key_len);
        if (buf_take_varint(&name) != storage ||
            !lsm_spans_contain(*spans, name.at, buf_reader_left(&name)))
            continue;

        buf_put_varint(out, kind);
        buf_put_sized(out, name.at, buf_reader_left(&name));
        if (kind == RECORD_ROW)
            put_row(out, entry->value);
        else
            put_history(out, entry->value);
    }
}

void replaced_log_put(struct buf *out, const struct replaced_log *log, storage_id storage,
                      const struct lsm_spans *spans, hlc_time after)
{
    struct buf records = {0};
    list_each(struct replaced_rows, rows, &log->commits, link)
    {
        if (rows->ts <= after)
            continue;
        buf_reset(&records);
        put_records(&records, &rows->keys, RECORD_ROW, storage, spans);
        put_records(&records, &rows->histories, RECORD_HISTORY, storage, spans);
        if (!records.len)
            continue;

        buf_put_varint(out, rows->ts);
        buf_put(out, records.data, records.len);
        buf_put_varint(out, RECORD_END);
    }
    buf_put_varint(out, 0);
    buf_done(&records);
}

static const uint8_t *take_key(struct buf_reader *in, uint32_t *key_len)
{
    size_t len = 0;
    const uint8_t *key = buf_take_sized(in, &len);
    *key_len = in->bad ? 0 : (uint32_t)len;
    return key;
}

static void take_row(struct buf_reader *in, struct replaced_rows *rows, struct replaced_key key)
{
    struct replaced_row row = {.seq = (uint32_t)buf_take_varint(in)};
    row.is_repeated = buf_take_varint(in);
    row.moved_to = take_key(in, &row.moved_to_len);
    if (!in->bad)
        replaced_rows_add(&rows, key, row, NULL, 0);
}

static void take_history(struct buf_reader *in, struct replaced_rows *rows, struct replaced_key key)
{
    struct buf occupants = {0};
    uint64_t count = buf_take_varint(in);
    in->bad |= !count;
    for (uint64_t i = 0; i < count && !in->bad; i++) {
        uint32_t len;
        struct key_occupant occupant = {.arrival_seq = (uint32_t)buf_take_varint(in)};
        occupant.departure_seq = (uint32_t)buf_take_varint(in);
        const uint8_t *moved_to = take_key(in, &len);
        if (len)
            occupant.moved_to = view_of(moved_to, len);
        buf_put(&occupants, &occupant, sizeof occupant);
    }

    struct move_history history = {(struct key_occupant *)occupants.data, count};
    if (!in->bad)
        replaced_rows_add_history(&rows, key, history);
    buf_done(&occupants);
}

static void take_records(struct buf_reader *in, struct replaced_rows *rows, storage_id storage)
{
    for (uint64_t kind; (kind = buf_take_varint(in)) != RECORD_END && !in->bad;) {
        struct replaced_key key = {storage};
        key.key = take_key(in, &key.key_len);
        if (kind == RECORD_ROW)
            take_row(in, rows, key);
        else if (kind == RECORD_HISTORY)
            take_history(in, rows, key);
        else
            in->bad = true;
    }
}

void replaced_log_take(struct buf_reader *in, struct replaced_log *log, storage_id storage)
{
    hlc_time ts = buf_take_varint(in);
    if (!ts)
        return;

    /* A commit is known already if the request is repeated, or if its keys return. */
    struct intmap known = {0};
    list_each(struct replaced_rows, rows, &log->commits, link)
    {
        intmap_put(&known, rows->ts, rows);
    }

    for (; ts && !in->bad; ts = buf_take_varint(in)) {
        struct replaced_rows *rows = intmap_get(&known, ts);
        if (!rows) {
            rows = create_rows();
            append_rows(log, rows, ts);
        }
        log->size_bytes -= measure_rows(rows);
        take_records(in, rows, storage);
        log->size_bytes += measure_rows(rows);
    }
    intmap_done(&known);
    replaced_log_expire(log, 0);
}
