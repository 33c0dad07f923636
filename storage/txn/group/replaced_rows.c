/* replaced_rows.c: tracks the keys that a transaction deleted and inserted again. */
#include "storage/txn/group/replaced_rows.h"

#include <stdlib.h>

#include "base/arena.h"
#include "base/buf.h"
#include "base/hashmap.h"
#include "base/mem_budget.h"
#include "storage/txn/entry/kv_read.h"
#include "storage/txn/entry/txn_rows.h"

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

static bool is_too_long(const struct replaced_log *log)
{
    return log->size_bytes > LOG_BYTES_MAX ||
           (log->size_bytes > LOG_BYTES_MAX / 16 && !mem_budget_has_room(BUDGET_CONFLICTS, 0));
}

void replaced_log_expire(struct replaced_log *log, hlc_time ts)
{
    struct replaced_rows *oldest;
    while ((oldest = rows_at(log, log->commits.head.next)) &&
           (oldest->ts <= ts || is_too_long(log))) {
        list_remove(&oldest->link);
        log->size_bytes -= measure_rows(oldest);
        replaced_rows_destroy(oldest);
    }
}

void replaced_log_add(struct replaced_log *log, struct replaced_rows *take_rows, hlc_time ts)
{
    if (!take_rows)
        return;
    const struct replaced_rows *last = rows_at(log, log->commits.head.prev);
    take_rows->ts = ts;
    take_rows->ts_max = last && last->ts_max > ts ? last->ts_max : ts;
    list_push_back(&log->commits, &take_rows->link);
    log->size_bytes += measure_rows(take_rows);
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
        if (row) {
            first = row;
            *ts = rows->ts;
        }
    }
    buf_done(&name);
    return first;
}

static bool has_span(const struct hashmap *map, storage_id storage, const struct kv_span *span)
{
    for (size_t i = 0; i < map->entry_count; i++) {
        const struct hashmap_entry *entry = &map->entries[i];
        if (!entry->value)
            continue;
        struct buf_reader name = buf_reader_of(entry->key, entry->key_len);
        if (buf_take_varint(&name) == storage &&
            txn_span_has_key(span, name.at, (uint32_t)buf_reader_left(&name)))
            return true;
    }
    return false;
}

bool replaced_log_has_span(const struct replaced_log *log, storage_id storage,
                           const struct kv_span *span, hlc_time after)
{
    for (const struct replaced_rows *rows = rows_at(log, log->commits.head.prev);
         rows && rows->ts_max > after; rows = rows_at(log, rows->link.prev))
        if (has_span(&rows->keys, storage, span) || has_span(&rows->histories, storage, span))
            return true;
    return false;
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
