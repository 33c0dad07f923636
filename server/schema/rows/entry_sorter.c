/* entry_sorter.c: sorts encoded entries in runs, and merges the runs with a tree of losers.
 *
 *     record := u32 length of the rest, u16 set of tablets (big-endian), key, row,
 *               [tag, u32 tag length], u32 key length, u8 lane
 *
 * No key is a prefix of another, so records are compared as plain bytes, without their lengths.
 */
#include "server/schema/rows/entry_sorter.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/config/optimization.h"
#include "base/mem.h"
#include "base/mem_tag.h"
#include "base/runtime/compute.h"
#include "executor/rows/key_sort.h"
#include "executor/spill.h"
#include "storage/kv_row.h"
#include "storage/kv_schema.h"
#include "storage/txn/entry/row_size.h"

enum {
    LENGTH_BYTES = 4,
    SET_BYTES = 2,
    TRAILER_BYTES = LENGTH_BYTES + 1,
    PREFIX_BYTES = 16,
    SORT_BYTES = sizeof(struct bytes_view) + 2 * sizeof(struct key_ref), /* For each record. */
    BLOCK_BYTES_MIN = 32 * 1024,
    BLOCK_BYTES_MAX = 256 * 1024,
    RUNS_PER_NODE = 64, /* This many runs fit into the memory of the node. */
};

struct record {
    const uint8_t *data; /* It is NULL after the last record. */
    uint32_t len;
};

/* The unread part of a sorted run in the file. */
struct run {
    uint64_t offset, end;
};

struct cursor {
    unsigned __int128 prefix; /* The first bytes of the record, which decide most comparisons. */
    struct record record;
    struct run run;
    struct buf block;
    size_t taken;
};

struct entry_sorter {
    const struct kv_schema *schema;
    struct mem_account *account;
    struct spill_space *space;
    uint64_t budget_bytes, charged_bytes, longest_bytes, count;
    uint64_t charged_file_bytes;
    bool has_tags, is_reading;
    struct buf skipped_below;

    /* The run in memory. `views` and `order` point into `scratch` once it is sorted. */
    struct buf records, scratch;
    size_t record_count, position;
    struct bytes_view *views;
    struct key_ref *order;

    struct file *file;
    char path[560];
    uint64_t file_bytes;
    struct buf runs, unwritten;

    struct cursor *cursors;
    uint32_t cursor_count;
    uint32_t *losers; /* Element 0 is the cursor with the smallest record. */
    bool is_winner_taken;

    struct record held; /* The record that did not belong to the last batch. */
    struct entry_batch batch;
};

struct entry_sorter *entry_sorter_create(struct session *s, const struct kv_schema *schema,
                                         uint32_t share)
{
    struct entry_sorter *sorter = mem_alloc(sizeof *sorter);
    uint64_t bytes = (uint64_t)OPTIMIZATION(index_build_run_bytes);
    if (bytes > mem_budget_share(BUDGET_STATEMENTS) / RUNS_PER_NODE)
        bytes = mem_budget_share(BUDGET_STATEMENTS) / RUNS_PER_NODE;
    for (const struct mem_account *a = &s->account; a; a = a->parent)
        if (a->limit_bytes && a->limit_bytes / 4 / share < bytes)
            bytes = a->limit_bytes / 4 / share;
    *sorter = (struct entry_sorter){
        .schema = schema, .account = &s->account, .space = session_spill(s), .budget_bytes = bytes};
    return sorter;
}

static void end_merge(struct entry_sorter *s)
{
    while (s->cursor_count)
        buf_done(&s->cursors[--s->cursor_count].block);
    free(s->cursors);
    free(s->losers);
    s->cursors = NULL;
    s->losers = NULL;
}

static void clear(struct task *task, struct entry_sorter *s)
{
    if (s->file) {
        enum fs_result result;
        struct err ignored; /* The node removes what is left when it starts. */
        file_close(task, s->file);
        (void)!fs_unlink(task, s->path, &result, &ignored);
    }
    spill_space_release(s->space, &s->charged_file_bytes);
    end_merge(s);
    buf_done(&s->records);
    buf_done(&s->scratch);
    buf_done(&s->runs);
    buf_done(&s->unwritten);
    mem_release(s->account, s->charged_bytes);
    s->file = NULL;
    s->charged_bytes = s->file_bytes = s->record_count = s->position = 0;
    s->is_reading = false;
}

void entry_sorter_destroy(struct task *task, struct entry_sorter *sorter)
{
    if (!sorter)
        return;
    clear(task, sorter);
    for (uint32_t i = 0; i < ENTRY_LANES; i++) {
        buf_done(&sorter->batch.lanes[i].entries.bytes);
        buf_done(&sorter->batch.lanes[i].tags);
        buf_done(&sorter->batch.lanes[i].results);
    }
    buf_done(&sorter->batch.position);
    buf_done(&sorter->skipped_below);
    free(sorter);
}

void entry_sorter_skip(struct entry_sorter *sorter, const struct buf *position)
{
    buf_reset(&sorter->skipped_below);
    buf_put(&sorter->skipped_below, position->data, position->len);
}

uint64_t entry_sorter_count(const struct entry_sorter *sorter)
{
    return sorter->count;
}

/* ---- the run in memory ---- */

static int sort_records(struct task *task, struct entry_sorter *s, struct err *err)
{
    size_t n = s->record_count;
    s->position = 0;
    if (!n)
        return 0;
    buf_reserve(&s->scratch, n * SORT_BYTES);
    s->views = (struct bytes_view *)s->scratch.data;
    s->order = (struct key_ref *)(s->views + n);
    const uint8_t *at = s->records.data;
    for (uint32_t i = 0; i < n; i++) {
        uint32_t len = load_le32(at);
        s->views[i] = view_of(at + LENGTH_BYTES, len);
        s->order[i] = (struct key_ref){.row = i};
        at += LENGTH_BYTES + len;
        if (i % 4096 == 0)
            task_tick(task, 500);
    }
    bool computes = compute_open(task);
    int rc = key_sort(s->order, s->order + n, n, &s->views, err);
    compute_close(task, computes);
    return rc;
}

/* Reaching a record costs two CPU cache misses, so both are prefetched. */
static inline struct record take_sorted(struct entry_sorter *s)
{
    enum { VIEWS_AHEAD = 48, BYTES_AHEAD = 24 };
    if (s->position == s->record_count)
        return (struct record){0};
    const struct key_ref *ref = &s->order[s->position++];
    if (s->position + VIEWS_AHEAD < s->record_count) {
        __builtin_prefetch(&s->views[ref[VIEWS_AHEAD].row]);
        const struct bytes_view *ahead = &s->views[ref[BYTES_AHEAD].row];
        __builtin_prefetch(view_data(ahead));
        __builtin_prefetch(view_data(ahead) + ahead->len - 1);
    }
    return (struct record){view_data(&s->views[ref->row]), s->views[ref->row].len};
}

/* ---- merging ---- */

/* Makes the cursor's block hold the next `len` bytes of its run. */
static int read_block(struct task *task, struct entry_sorter *s, struct cursor *c, size_t len,
                      struct err *err)
{
    size_t left = c->block.len - c->taken, got = 0, wanted = BLOCK_BYTES_MAX;
    while (wanted > BLOCK_BYTES_MIN && wanted * s->cursor_count > s->budget_bytes)
        wanted /= 2;
    wanted = (len > wanted ? len : wanted) - left;
    wanted = wanted < c->run.end - c->run.offset ? wanted : (size_t)(c->run.end - c->run.offset);
    if (left)
        memmove(c->block.data, c->block.data + c->taken, left);
    c->block.len = left;
    c->taken = 0;
    if (file_pread(task, s->file, buf_extend(&c->block, wanted), wanted, c->run.offset, &got, err))
        return err->code;
    c->run.offset += got;
    if (got < wanted || c->block.len < len)
        return err_set(err, ERR_IO_ERROR, "unexpected end of temporary file \"%s\"", s->path);
    return 0;
}

static inline int advance(struct task *task, struct entry_sorter *s, struct cursor *c,
                          struct err *err)
{
    if (c->taken == c->block.len && c->run.offset == c->run.end) {
        c->record.data = NULL;
        c->prefix = ~(unsigned __int128)0; /* No set of tablets has such a high number. */
        return 0;
    }
    if (c->block.len - c->taken < LENGTH_BYTES && read_block(task, s, c, LENGTH_BYTES, err))
        return err->code;
    uint32_t len = load_le32(c->block.data + c->taken);
    size_t size = (size_t)LENGTH_BYTES + len;
    if (c->block.len - c->taken < size && read_block(task, s, c, size, err))
        return err->code;
    c->record = (struct record){c->block.data + c->taken + LENGTH_BYTES, len};
    c->taken += size;
    uint8_t padded[PREFIX_BYTES] = {0};
    const uint8_t *head = len < PREFIX_BYTES ? memcpy(padded, c->record.data, len) : c->record.data;
    __builtin_prefetch(c->block.data + c->taken);
    c->prefix = (unsigned __int128)load_be64(head) << 64 | load_be64(head + 8);
    return 0;
}

static inline bool precedes(const struct cursor *a, const struct cursor *b)
{
    if (__builtin_expect(a->prefix != b->prefix, 1))
        return a->prefix < b->prefix;
    return a->record.data && b->record.data &&
           key_compare(a->record.data, a->record.len, b->record.data, b->record.len) < 0;
}

/* Plays the matches from a cursor to the root. While the tree is being built, the winner stays at
 * the first node that has no opponent yet. */
static inline void play(struct entry_sorter *s, uint32_t winner)
{
    uint32_t node = (winner + s->cursor_count) / 2;
    for (; node && s->losers[node] != UINT32_MAX; node /= 2) {
        uint32_t other = s->losers[node];
        /* A mask exchanges the two, because a branch would be mispredicted half of the time. */
        uint32_t mask = -(uint32_t)precedes(&s->cursors[other], &s->cursors[winner]);
        uint32_t exchange = (other ^ winner) & mask;
        s->losers[node] = other ^ exchange;
        winner ^= exchange;
    }
    s->losers[node] = winner;
}

/* Starts to merge the `count` oldest runs, and removes them from the list. */
static int begin_merge(struct task *task, struct entry_sorter *s, uint32_t count, struct err *err)
{
    struct run *runs = (struct run *)s->runs.data;
    s->cursors = mem_zalloc(count, sizeof *s->cursors);
    s->losers = memset(mem_alloc(count * sizeof *s->losers), 0xff, count * sizeof *s->losers);
    s->cursor_count = count;
    s->is_winner_taken = false;
    for (uint32_t i = 0; i < count; i++) {
        s->cursors[i].run = runs[i];
        if (advance(task, s, &s->cursors[i], err))
            return err->code;
        play(s, i);
    }
    s->runs.len -= count * sizeof *runs;
    memmove(runs, runs + count, s->runs.len);
    return 0;
}

/* Takes the next record of the merge, or of the run in memory if there is no merge. */
static inline int take_record(struct task *task, struct entry_sorter *s, struct record *out,
                              struct err *err)
{
    if (!s->cursors) {
        *out = take_sorted(s);
        return 0;
    }
    int rc = s->is_winner_taken ? advance(task, s, &s->cursors[s->losers[0]], err) : 0;
    if (rc)
        return rc;
    play(s, s->losers[0]);
    s->is_winner_taken = true;
    *out = s->cursors[s->losers[0]].record;
    return 0;
}

/* ---- the file ---- */

static int write_block(struct task *task, struct entry_sorter *s, struct err *err)
{
    if (spill_space_charge(s->space, s->unwritten.len, &s->charged_file_bytes, err))
        return err->code;
    if (!s->file) {
        enum fs_result result;
        struct spill_space *whole = spill_space_whole(s->space);
        snprintf(s->path, sizeof s->path, "%s/%llu", whole->dir,
                 (unsigned long long)atomic_fetch_add(&whole->next, 1));
        if (file_open(task, s->path, FILE_READ | FILE_WRITE | FILE_CREATE | FILE_TRUNCATE, &result,
                      &s->file, err))
            return err->code;
    }
    if (file_pwrite(task, s->file, s->unwritten.data, s->unwritten.len, s->file_bytes, err))
        return err->code;
    s->file_bytes += s->unwritten.len;
    buf_reset(&s->unwritten);
    task_tick(task, 5000);
    return task_check(task, err);
}

/* Appends all that take_record returns to the file, as a new run. */
static int write_run(struct task *task, struct entry_sorter *s, struct err *err)
{
    struct run run = {.offset = s->file_bytes};
    struct record record;
    int rc;
    s->unwritten.task = task;
    while (!(rc = take_record(task, s, &record, err)) && record.data) {
        if (s->unwritten.len + LENGTH_BYTES + record.len > BLOCK_BYTES_MAX && s->unwritten.len &&
            write_block(task, s, err))
            return err->code;
        buf_put_le32(&s->unwritten, record.len);
        buf_put(&s->unwritten, record.data, record.len);
    }
    if (rc || write_block(task, s, err))
        return err->code;
    run.end = s->file_bytes;
    buf_put(&s->runs, &run, sizeof run);
    buf_reset(&s->records);
    s->record_count = 0;
    return 0;
}

/* ---- input ---- */

static inline uint64_t used_bytes(const struct entry_sorter *s)
{
    return s->records.len + s->record_count * SORT_BYTES;
}

static void charge(struct entry_sorter *s)
{
    /* The unfilled part of a run is resident if the allocator has used its pages before. */
    uint64_t reserved = s->records.cap < s->budget_bytes ? s->records.cap : s->budget_bytes;
    uint64_t bytes = used_bytes(s) > reserved ? used_bytes(s) : reserved;
    mem_untag_buf(&s->records);
    if (bytes <= s->charged_bytes)
        return;
    mem_charge_always(s->account, bytes - s->charged_bytes);
    s->charged_bytes = bytes;
}

static inline int put_record(struct entry_sorter *s, const struct bytes_view *key,
                             const struct row_columns *values, uint32_t row,
                             const struct bytes_view *tags, struct err *err)
{
    struct buf *out = &s->records;
    const struct buf *skipped = &s->skipped_below;
    size_t start = out->len;
    uint32_t shard =
        s->schema->n_shards > 1 ? kv_schema_shard_of(s->schema, view_data(key), key->len) : 0;
    store_be16(buf_extend(out, LENGTH_BYTES + SET_BYTES) + LENGTH_BYTES,
               (uint16_t)(shard / ENTRY_LANES));
    buf_put(out, view_data(key), key->len);
    if (skipped->len && key_compare(out->data + start + LENGTH_BYTES, SET_BYTES + key->len,
                                    skipped->data, skipped->len) < 0) {
        out->len = start;
        return 0;
    }
    row_encode(values, row, out);
    if (tags) {
        buf_put(out, view_data(&tags[row]), tags[row].len);
        buf_put_le32(out, tags[row].len);
    }
    uint8_t *trailer = buf_extend(out, TRAILER_BYTES);
    store_le32(trailer, key->len);
    trailer[LENGTH_BYTES] = shard % ENTRY_LANES;
    size_t len = out->len - start - LENGTH_BYTES;
    store_le32(out->data + start, (uint32_t)len);
    s->record_count++;
    s->count++;
    if (len <= s->longest_bytes)
        return 0;
    s->longest_bytes = len;
    return kv_check_row_size(len - SET_BYTES - TRAILER_BYTES, err);
}

int entry_sorter_add(struct task *task, struct entry_sorter *sorter, const struct kv_write *write,
                     const struct bytes_view *tags, struct err *err)
{
    struct arena arena;
    int rc = 0;
    arena_init(&arena, NULL);
    struct row_columns values = kv_row_columns(sorter->schema, write->columns, &arena);
    sorter->has_tags = tags != NULL;
    sorter->records.task = task;
    /* Doubling would copy the run and touch its memory twice. */
    if (sorter->records.len > BLOCK_BYTES_MAX && sorter->records.len < sorter->budget_bytes)
        buf_reserve(&sorter->records, sorter->budget_bytes - sorter->records.len);
    for (uint32_t i = 0; !rc && i < write->n_rows; i++) {
        if (write->keys[i].len)
            rc = put_record(sorter, &write->keys[i], &values, i, tags, err);
        if (i % 256 == 255)
            task_tick(task, 128);
        if (rc || used_bytes(sorter) <= sorter->budget_bytes)
            continue;
        charge(sorter);
        if (!(rc = sort_records(task, sorter, err)))
            rc = write_run(task, sorter, err);
    }
    charge(sorter);
    arena_done(&arena);
    return rc;
}

/* ---- output ---- */

/* Sorts the last run, and merges runs until a block of each fits into memory. */
static int end_input(struct task *task, struct entry_sorter *s, struct err *err)
{
    s->is_reading = true;
    int rc = sort_records(task, s, err);
    if (rc || !s->file || (s->record_count && (rc = write_run(task, s, err))))
        return rc;
    buf_done(&s->records);
    buf_done(&s->scratch);
    uint64_t fan_in = 2 + s->budget_bytes / (BLOCK_BYTES_MIN + s->longest_bytes), count;
    while ((count = s->runs.len / sizeof(struct run)) > fan_in) {
        uint64_t merged = count - fan_in < fan_in ? count - fan_in + 1 : fan_in;
        if (begin_merge(task, s, (uint32_t)merged, err) || write_run(task, s, err))
            return err->code;
        end_merge(s);
    }
    return begin_merge(task, s, (uint32_t)count, err);
}

/* Decodes a record. Its tag follows the row. */
static inline struct kv_entry decode(const struct entry_sorter *s, struct record record,
                                     uint32_t *tag_len)
{
    const uint8_t *end = record.data + record.len - TRAILER_BYTES;
    struct kv_entry entry = {
        .key = record.data + SET_BYTES,
        .key_len = load_le32(end),
        .shard = (uint16_t)(load_be16(record.data) * ENTRY_LANES + end[LENGTH_BYTES])};
    *tag_len = s->has_tags ? load_le32(end -= LENGTH_BYTES) : 0;
    entry.row = entry.key + entry.key_len;
    entry.row_len = (uint32_t)(end - entry.row) - *tag_len;
    return entry;
}

int entry_sorter_next(struct task *task, struct entry_sorter *sorter, struct kv_entry *out,
                      struct err *err)
{
    struct record record;
    uint32_t tag_len;
    int rc = sorter->is_reading ? 0 : end_input(task, sorter, err);
    if (rc || (rc = take_record(task, sorter, &record, err)))
        return rc;
    *out = record.data ? decode(sorter, record, &tag_len) : (struct kv_entry){0};
    if (!record.data)
        clear(task, sorter);
    else if (--sorter->count % 1024 == 0)
        task_tick(task, 1024);
    return 0;
}

static int fill_batch(struct task *task, struct entry_sorter *s, size_t lane_bytes, struct err *err)
{
    struct entry_batch *b = &s->batch;
    struct record record = s->held;
    int rc = record.data ? 0 : take_record(task, s, &record, err);
    uint16_t set = record.data ? load_be16(record.data) : 0;
    for (; !rc && record.data; rc = take_record(task, s, &record, err)) {
        uint32_t tag_len;
        struct kv_entry entry = decode(s, record, &tag_len);
        struct entry_lane *lane = &b->lanes[entry.shard % ENTRY_LANES];
        if (entry.shard / ENTRY_LANES != set ||
            (b->count && lane->entries.bytes.len + record.len > lane_bytes)) {
            buf_reset(&b->position);
            buf_put(&b->position, record.data, SET_BYTES + entry.key_len);
            break;
        }
        kv_entries_add(&lane->entries, &entry);
        if (s->has_tags)
            buf_put_sized(&lane->tags, entry.row + entry.row_len, tag_len);
        if (++b->count % 1024 == 0)
            task_tick(task, 1024);
    }
    s->held = record;
    return rc;
}

int entry_sorter_read(struct task *task, struct entry_sorter *sorter, size_t lane_bytes,
                      struct entry_batch **out, struct err *err)
{
    struct entry_batch *b = &sorter->batch;
    for (struct entry_lane *lane = b->lanes; lane < b->lanes + ENTRY_LANES; lane++) {
        lane->entries.bytes.len = lane->tags.len = lane->entries.count = 0;
        lane->entries.bytes.task = task;
    }
    b->count = 0;
    int rc = sorter->is_reading ? 0 : end_input(task, sorter, err);
    if (rc || (rc = fill_batch(task, sorter, lane_bytes, err)))
        return rc;
    for (struct entry_lane *lane = b->lanes; lane < b->lanes + ENTRY_LANES; lane++)
        buf_reserve(&lane->results, lane->entries.count + 1);
    sorter->count -= b->count;
    if (!b->count)
        clear(task, sorter);
    *out = b;
    return task_check(task, err);
}
