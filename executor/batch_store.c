/* batch_store.c: an append-only row store that continues in a temporary file.
 *
 * A segment of the file is a sequence of records. Each record has the length of the encoded batch
 * (u32, little endian), its number of rows (u32), and the batch (batch_codec.h). The file does not
 * outlive the process.
 */
#include "executor/batch_store.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/config/optimization.h"
#include "base/mem.h"
#include "base/mem_tag.h"
#include "base/runtime/admit_queue.h"
#include "base/runtime/compute.h"
#include "base/runtime/env.h"
#include "executor/rows/batch_codec.h"
#include "executor/rows/vector.h"

enum { HEADER_BYTES = 8, LIMIT_SHARE = 8, SMALL_BYTES = 256 * 1024 };

/* A range of the store's rows: either a batch in memory or a segment of the file. */
struct piece {
    uint64_t first_row;
    struct batch *batch;
    uint64_t offset, size_bytes;
};

struct batch_store {
    struct mem_account *account;
    struct spill_space *space;
    struct piece *pieces;
    size_t piece_count, piece_capacity;
    uint64_t row_count, memory_bytes, file_bytes, charged_bytes;
    uint64_t optional_bytes; /* The part of the file that is charged to the node's space. */
    bool spills;
    struct buf tail; /* The encoded records that have not been written to the file yet. */
    uint64_t tail_row;
    struct file *file;
    char path[560];
};

struct batch_store *batch_store_create(struct mem_account *account, struct spill_space *space)
{
    struct batch_store *store = mem_zalloc(1, sizeof *store);
    store->account = account;
    store->space = space;
    return store;
}

void batch_store_destroy(struct task *task, struct batch_store *store)
{
    if (!store)
        return;
    for (size_t i = 0; i < store->piece_count; i++) {
        batch_destroy(store->pieces[i].batch);
        compute_tick(20);
    }
    if (store->file) {
        enum fs_result result;
        struct err ignored;
        file_close(task, store->file);
        /* A file that cannot be removed now is removed at the next start. */
        if (fs_unlink(task, store->path, &result, &ignored) != 0)
            err_clear(&ignored);
    }
    spill_space_release(store->space, &store->charged_bytes);
    if (store->optional_bytes)
        spill_space_release(spill_space_whole(store->space), &store->optional_bytes);
    mem_release(store->account, store->piece_capacity * sizeof *store->pieces);
    buf_done(&store->tail);
    free(store->pieces);
    free(store);
}

uint64_t batch_store_rows(const struct batch_store *store)
{
    return store ? store->row_count : 0;
}

uint64_t batch_store_bytes(const struct batch_store *store)
{
    return store ? store->memory_bytes + store->file_bytes + store->tail.len : 0;
}

/* Copies `count` live rows, starting at live row `first`, into a new batch. Fails if the statement
 * was canceled during the copy, because the copy may then be incomplete. */
static int copy_rows(const struct batch *from, uint32_t first, uint32_t count,
                     struct mem_account *account, struct batch **out, struct err *err)
{
    struct batch *to = batch_create(from->n_cols, account);
    uint16_t rows[BATCH_ROWS];
    for (uint32_t i = 0; i < count; i++)
        rows[i] = (uint16_t)batch_row(from, first + i);
    to->n_rows = count;
    for (uint32_t c = 0; c < from->n_cols; c++)
        vec_copy_rows(&to->cols[c], &from->cols[c], rows, count, to->arena);
    if (compute_check(0, err)) {
        batch_destroy(to);
        return err->code;
    }
    *out = to;
    return 0;
}

/* ---- appending ---- */

static void add_piece(struct batch_store *store, struct piece piece)
{
    if (store->piece_count == store->piece_capacity) {
        size_t more = store->piece_capacity ? store->piece_capacity : 8;
        mem_charge_always(store->account, more * sizeof piece);
        store->piece_capacity += more;
        store->pieces = mem_resize(store->pieces, store->piece_capacity * sizeof piece);
    }
    store->pieces[store->piece_count++] = piece;
}

/* Charges the tail to the node's space, which thus counts the optional rows of all sessions. */
static int charge_optional(struct task *task, struct batch_store *store, struct err *err)
{
    enum { CHECK_BYTES = 1 << 20 };
    struct spill_space *whole = spill_space_whole(store->space);
    uint64_t before = store->optional_bytes, free_bytes = 0, total_bytes = 0;
    if (spill_space_charge(whole, store->tail.len, &store->optional_bytes, err))
        return err->code;
    if (before && before / CHECK_BYTES == store->optional_bytes / CHECK_BYTES)
        return 0;

    if (fs_free_space(task, whole->dir, &free_bytes, &total_bytes, err))
        return err->code;
    if (atomic_load(&whole->used_bytes) + CHECK_BYTES > free_bytes / LIMIT_SHARE)
        return err_set(err, ERR_DISK_FULL, "the disk has no room for optional rows");
    return 0;
}

static int write_tail(struct task *task, struct batch_store *store, bool is_optional,
                      struct err *err)
{
    if (is_optional ? charge_optional(task, store, err)
                    : spill_space_charge(store->space, store->tail.len, &store->charged_bytes, err))
        return err->code;
    if (!store->file) {
        struct spill_space *whole = spill_space_whole(store->space);
        enum fs_result result;
        snprintf(store->path, sizeof store->path, "%s/%llu", whole->dir,
                 (unsigned long long)atomic_fetch_add(&whole->next, 1));
        if (file_open(task, store->path, FILE_READ | FILE_WRITE | FILE_CREATE | FILE_TRUNCATE,
                      &result, &store->file, err))
            return err->code;
    }
    if (file_pwrite(task, store->file, store->tail.data, store->tail.len, store->file_bytes, err))
        return err->code;
    add_piece(store, (struct piece){store->tail_row, NULL, store->file_bytes, store->tail.len});
    store->file_bytes += store->tail.len;
    store->tail_row = store->row_count;
    buf_reset(&store->tail);
    return 0;
}

static int add_records(struct task *task, struct batch_store *store, struct batch *batch,
                       bool is_optional, struct err *err)
{
    struct buf *tail = &store->tail;
    for (uint32_t row = 0, count = batch_count(batch); row < count;) {
        size_t at = tail->len;
        buf_extend(tail, HEADER_BYTES);
        uint32_t end = batch_encode_part(batch, row, tail);
        mem_tag_buf(BUDGET_STATEMENTS, tail);
        if (compute_check(0, err)) {
            tail->len = at;
            return err->code;
        }
        store_le32(tail->data + at, (uint32_t)(tail->len - at - HEADER_BYTES));
        store_le32(tail->data + at + 4, end - row);
        store->row_count += end - row;
        row = end;
        if (tail->len >= (size_t)OPTIMIZATION(spill_buffer_bytes) &&
            write_tail(task, store, is_optional, err))
            return err->code;
    }
    return 0;
}

static bool must_spill(struct task *task, const struct batch_store *store)
{
    const struct mem_account *account = store->account;
    uint64_t bytes = store->memory_bytes;
    if (!store->space || bytes >= (uint64_t)OPTIMIZATION(batch_store_memory_bytes))
        return store->space != NULL;
    if (!account || !account->limit_bytes || bytes < SMALL_BYTES)
        return false;
    return bytes > account->limit_bytes / LIMIT_SHARE ||
           mem_room(account) < account->limit_bytes / 2 || admit_should_spill(task, SMALL_BYTES);
}

static int add_batch(struct batch_store *store, const struct batch *batch, struct err *err)
{
    struct batch *copy = NULL;
    if (copy_rows(batch, 0, batch_count(batch), store->account, &copy, err))
        return err->code;
    add_piece(store, (struct piece){.first_row = store->row_count, .batch = copy});
    store->memory_bytes += copy->arena->total_bytes;
    store->tail_row = store->row_count += copy->n_rows;
    return 0;
}

int batch_store_add(struct task *task, struct batch_store *store, struct batch *batch,
                    struct err *err)
{
    if (!batch_count(batch))
        return 0;
    store->spills = store->spills || must_spill(task, store);
    bool computes = compute_open(task);
    int rc =
        store->spills ? add_records(task, store, batch, false, err) : add_batch(store, batch, err);
    compute_close(task, computes);
    return rc;
}

bool batch_store_add_optional(struct task *task, struct batch_store *store, struct batch *batch)
{
    if (!store->space)
        return false;

    struct err err;
    store->spills = true;
    bool computes = compute_open(task);
    int rc = add_records(task, store, batch, true, &err);
    compute_close(task, computes);
    return rc == 0;
}

uint64_t batch_store_optional_bytes(const struct batch_store *store)
{
    return store ? store->optional_bytes : 0;
}

/* ---- reading ---- */

size_t batch_store_shared_count(const struct batch_store *store)
{
    return store && !store->spills ? store->piece_count : 0;
}

struct batch *batch_store_share(const struct batch_store *store, size_t index,
                                struct mem_account *account)
{
    const struct batch *stored = store->pieces[index].batch;
    struct batch *view = batch_create(stored->n_cols, account);
    view->n_rows = stored->n_rows;
    memcpy(view->cols, stored->cols, stored->n_cols * sizeof *view->cols);
    return view;
}

void batch_reader_done(struct batch_reader *reader)
{
    batch_destroy(reader->batch);
    buf_done(&reader->bytes);
    *reader = (struct batch_reader){0};
}

/* Returns the piece that contains `row`. The row must not be in the unwritten tail. */
static const struct piece *find_piece(const struct batch_store *store, uint64_t row)
{
    size_t low = 0, high = store->piece_count;
    while (high - low > 1) {
        size_t middle = low + (high - low) / 2;
        if (store->pieces[middle].first_row <= row)
            low = middle;
        else
            high = middle;
    }
    return &store->pieces[low];
}

static int read_segment(struct task *task, struct batch_store *store, struct batch_reader *reader,
                        const struct piece *piece, struct err *err)
{
    size_t size = (size_t)piece->size_bytes, got = 0;
    bool is_last = piece + 1 == store->pieces + store->piece_count;
    uint64_t first_row = piece->first_row, end_row = is_last ? store->tail_row : piece[1].first_row;
    buf_reserve(&reader->bytes, size);
    mem_tag_buf(BUDGET_STATEMENTS, &reader->bytes);
    if (file_pread(task, store->file, buf_extend(&reader->bytes, size), size, piece->offset, &got,
                   err))
        return err->code;
    if (got < size)
        return err_set(err, ERR_IO_ERROR, "unexpected end of temporary file \"%s\"", store->path);
    reader->next_row = first_row;
    reader->end_row = end_row;
    return 0;
}

/* Loads the segment that contains `row` into the reader, and positions the reader at or before that
 * row. */
static int load_segment(struct task *task, struct batch_store *store, struct batch_reader *reader,
                        uint64_t row, struct err *err)
{
    if (row >= reader->next_row && row < reader->end_row)
        return 0;
    bool is_in_tail = row >= store->tail_row;
    /* If the reader already has the start of the unwritten last segment (`tail`), copy only the
     * records that were appended since. */
    size_t kept = is_in_tail && reader->end_row > store->tail_row ? reader->bytes.len : 0;
    if (!kept || row < reader->next_row) {
        reader->next_offset = 0;
        reader->next_row = store->tail_row;
    }
    reader->bytes.len = kept;
    reader->end_row = 0;
    if (!is_in_tail)
        return read_segment(task, store, reader, find_piece(store, row), err);
    buf_put(&reader->bytes, store->tail.data + kept, store->tail.len - kept);
    reader->end_row = store->row_count;
    return 0;
}

/* Decodes the record that contains `row` into reader->batch, unless it is already there. */
static int load_record(struct task *task, struct batch_store *store, struct batch_reader *reader,
                       uint64_t row, struct err *err)
{
    if (reader->batch && row < reader->next_row && row >= reader->next_row - reader->batch->n_rows)
        return 0;
    batch_destroy(reader->batch);
    reader->batch = NULL;
    if (load_segment(task, store, reader, row, err))
        return err->code;
    const uint8_t *record;
    do {
        if (bug_if(reader->next_offset + HEADER_BYTES > reader->bytes.len, err))
            return err->code;
        record = reader->bytes.data + reader->next_offset;
        reader->next_offset += HEADER_BYTES + (size_t)load_le32(record);
        reader->next_row += load_le32(record + 4);
    } while (reader->next_row <= row);
    if (bug_if(reader->next_offset > reader->bytes.len, err))
        return err->code;
    return batch_decode(record + HEADER_BYTES, load_le32(record), store->account, &reader->batch,
                        err);
}

int batch_store_read(struct task *task, struct batch_store *store, struct batch_reader *reader,
                     uint64_t row, uint64_t rows_max, struct batch **out, struct err *err)
{
    if (bug_if(row >= store->row_count || !rows_max, err))
        return err->code;
    const struct piece *piece = row < store->tail_row ? find_piece(store, row) : NULL;
    const struct batch *from = piece ? piece->batch : NULL;
    uint64_t first_row = piece ? piece->first_row : 0;
    bool computes = compute_open(task);
    int rc = from ? 0 : load_record(task, store, reader, row, err);
    if (!rc && !from) {
        from = reader->batch;
        first_row = reader->next_row - from->n_rows;
    }
    if (!rc) {
        uint64_t left = first_row + from->n_rows - row;
        rc = copy_rows(from, (uint32_t)(row - first_row),
                       (uint32_t)(left < rows_max ? left : rows_max), store->account, out, err);
    }
    compute_close(task, computes);
    return rc;
}
