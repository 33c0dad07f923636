/* backup_file.c: reads and writes the backup file format. */
#include "client/backup/backup_file.h"

#include <assert.h>
#include <openssl/sha.h>
#include <stdio.h>
#include <zstd.h>

#include "base/crypto/aead.h"
#include "base/encoding/backup_wire.h"

enum {
    FORMAT = 1,
    FORMAT_PARTIAL = 2,
    FORMAT_SEGMENTS = 3,
    FORMAT_INDEXES = 4,
    FORMAT_PARTS = 5,
    FORMAT_INDEXES_PARTS = 6,
    FLAG_CHECKPOINT = 1,
    FLAG_SUMMARY = 2,
    KIND_STAGED = 64,
    KIND_IN_DOUBT = 128,
    MAGIC_BYTES = 8,
    HEAD_BYTES = 12,
    TAIL_BYTES = 8 + BACKUP_SUM_BYTES,
    ENTRY_BYTES = 8 + BACKUP_SUM_BYTES,
    INDEX_BYTES_MAX = 1 << 30,
    KEPT_BYTES_MAX = 2 << 20,
};
static const uint8_t magic[MAGIC_BYTES] = {'C', 'A', 'I', 'R', 'N', 'B', 'A', 'K'};

static int fail_damaged(const char *path, const char *what, uint64_t at, struct err *err)
{
    err_set(err, ERR_DATA_CORRUPTED, "%s is corrupt: the %s at byte %llu failed verification", path,
            what, (unsigned long long)at);
    err_hint(err, "You can restore to a point in time before this file with --as-of. Replace the "
                  "file with an intact copy, or back up into a new directory.");
    return ERR_DATA_CORRUPTED;
}

static uint64_t locate_blocks(const struct backup_run *run)
{
    return run->data_number ? run->data_number : run->file->number;
}

static int fail_damaged_run(const struct backup_run *run, const char *what, uint64_t at,
                            struct err *err)
{
    if (!run->data_number)
        return fail_damaged(run->file->path, what, at, err);

    char path[sizeof err->message];
    snprintf(path, sizeof path, "%s/%s", run->file->store->place,
             backup_store_name_of(run->data_number).s);
    return fail_damaged(path, what, at, err);
}

static bool has_sum(const uint8_t *data, size_t len, const uint8_t *sum)
{
    uint8_t found[BACKUP_SUM_BYTES];
    return SHA256(data, len, found) && memcmp(found, sum, sizeof found) == 0;
}

/* ---- reading ---- */

/* Replaces the contents of `out` with `len` bytes from offset `at`. A short read means that the
 * file is corrupt. */
static int read_at(const struct backup_file *f, struct buf *out, size_t len, uint64_t at,
                   struct err *err)
{
    buf_reset(out);
    if (f->store->ops->read(f->store, f->number, at, len, out, err))
        return err->code;
    return out->len == len ? 0 : fail_damaged(f->path, "end", at + out->len, err);
}

/* Adds the size of the run's blocks to *stored_bytes. */
static bool take_run(struct buf_reader *in, uint64_t *stored_bytes, struct backup_run *run)
{
    run->storage = buf_take_le64(in);
    run->shard = buf_take_le16(in);
    run->kind = buf_take_u8(in);
    run->is_in_doubt = run->file->is_partial && run->kind & KIND_IN_DOUBT;
    run->kind -= run->is_in_doubt ? KIND_IN_DOUBT : 0;
    run->is_staged = run->file->has_indexes && run->kind & KIND_STAGED;
    run->kind -= run->is_staged ? KIND_STAGED : 0;
    run->n_versions = buf_take_le64(in);
    run->n_blocks = buf_take_le32(in);
    run->blocks = buf_take(in, (size_t)run->n_blocks * ENTRY_BYTES);
    if (run->file->has_segments) {
        run->position.ts = buf_take_le64(in);
        run->position.key = buf_take_sized(in, &run->position.key_len);
    }
    if (run->is_staged) {
        run->pass.known = buf_take_le64(in);
        run->pass.stable_ts = buf_take_le64(in);
        run->pass.after = buf_take_sized(in, &run->pass.after_len);
    }
    if (run->file->has_parts) {
        run->part.start = buf_take_sized(in, &run->part.start_len);
        run->part.end = buf_take_sized(in, &run->part.end_len);
        run->data_number = buf_take_le64(in);
    }
    if (run->data_number && run->data_number < BACKUP_DATA_NUMBER_MIN)
        return false;

    for (size_t i = 0; run->blocks && i < run->n_blocks; i++) {
        const uint8_t *entry = run->blocks + i * ENTRY_BYTES;
        uint32_t stored = load_le32(entry), bytes = load_le32(entry + 4);
        if (!stored || !bytes || bytes > BACKUP_BYTES_MAX || stored > ZSTD_compressBound(bytes))
            return false;
        *stored_bytes += stored;
    }
    return !in->bad && run->kind && run->kind <= BACKUP_CUT;
}

static void take_round(struct buf_reader *in, struct backup_file *out)
{
    size_t len = 0;
    uint8_t flags = buf_take_u8(in);
    out->is_checkpoint = flags & FLAG_CHECKPOINT;
    out->floor = buf_take_le64(in);
    const uint8_t *drops = buf_take_sized(in, &len);
    out->drops = buf_reader_of(drops, drops ? len : 0);
    const uint8_t *summary = flags & FLAG_SUMMARY ? buf_take_sized(in, &len) : NULL;
    out->summary = buf_reader_of(summary, summary ? len : 0);
    out->round_from = out->from;
    out->from = out->is_checkpoint ? 0 : out->from;
}

uint64_t backup_index_decode(const uint8_t *index, size_t len, struct arena *arena,
                             struct backup_file *out)
{
    struct buf_reader in = buf_reader_of(index, len);
    const uint8_t *names = buf_take(&in, BACKUP_CLUSTER_BYTES + BACKUP_SUM_BYTES);
    uint64_t offset = HEAD_BYTES;
    out->ts = buf_take_le64(&in);
    out->from = buf_take_le64(&in);
    out->level = buf_take_le32(&in);
    size_t missing_len = 0;
    const uint8_t *missing = out->is_partial ? buf_take_sized(&in, &missing_len) : NULL;
    out->missing = buf_reader_of(missing, missing ? missing_len : 0);
    if (out->has_segments)
        take_round(&in, out);
    if (!names || (out->has_indexes && !backup_origin_take(&in, &out->origin)) || in.bad ||
        !out->ts || out->from > out->ts)
        return 0;
    memcpy(out->cluster, names, BACKUP_CLUSTER_BYTES);
    memcpy(out->sum_before, names + BACKUP_CLUSTER_BYTES, BACKUP_SUM_BYTES);
    for (struct backup_run **link = &out->runs; buf_reader_left(&in); link = &(*link)->next) {
        *link = arena_new(arena, struct backup_run);
        (*link)->file = out;
        uint64_t stored_bytes = 0;
        if (!take_run(&in, &stored_bytes, *link))
            return 0;

        (*link)->offset = (*link)->data_number ? HEAD_BYTES : offset;
        if ((*link)->data_number)
            out->data_bytes += stored_bytes;
        else
            offset += stored_bytes;
        out->n_versions += (*link)->n_versions;
    }
    for (const struct backup_run *run = out->runs; run; run = run->next)
        out->has_doubts |= run->is_in_doubt;
    return offset;
}

/* Returns false if the format is unknown. */
static bool set_format(struct backup_file *f, uint32_t format)
{
    f->is_partial = format == FORMAT_PARTIAL;
    f->has_indexes = format == FORMAT_INDEXES || format == FORMAT_INDEXES_PARTS;
    f->has_parts = format == FORMAT_PARTS || format == FORMAT_INDEXES_PARTS;
    f->has_segments = f->has_indexes || f->has_parts || format == FORMAT_SEGMENTS;
    return format >= FORMAT && format <= FORMAT_INDEXES_PARTS;
}

static int check_head(struct backup_file *f, struct buf *bytes, struct err *err)
{
    if (f->size_bytes < HEAD_BYTES + TAIL_BYTES)
        return fail_damaged(f->path, "end", f->size_bytes, err);
    if (read_at(f, bytes, HEAD_BYTES, 0, err))
        return err->code;
    if (memcmp(bytes->data, AEAD_MAGIC, MAGIC_BYTES) == 0)
        return err_set(err, ERR_CONFIG_FILE_ERROR, "%s is encrypted: specify its key with --key",
                       f->path);
    if (memcmp(bytes->data, magic, MAGIC_BYTES) != 0)
        return fail_damaged(f->path, "head", 0, err);
    if (!set_format(f, load_le32(bytes->data + MAGIC_BYTES)))
        return err_set(
            err, ERR_FEATURE_NOT_SUPPORTED,
            "%s has format version %u instead of %d: it requires a newer cairnctl or is corrupt",
            f->path, load_le32(bytes->data + MAGIC_BYTES), FORMAT);
    return 0;
}

static int load_index(struct backup_file *f, struct arena *arena, struct buf *bytes,
                      struct err *err)
{
    uint64_t end = f->size_bytes - TAIL_BYTES;
    if (read_at(f, bytes, TAIL_BYTES, end, err))
        return err->code;
    uint64_t len = load_le64(bytes->data);
    if (len > end - HEAD_BYTES || len > INDEX_BYTES_MAX)
        return fail_damaged(f->path, "end", end, err);
    memcpy(f->sum, bytes->data + 8, BACKUP_SUM_BYTES);
    if (read_at(f, bytes, len + 8, end - len, err))
        return err->code;
    f->index = buf_reader_of(arena_memdup(arena, bytes->data, len + 8), len + 8);
    if (!has_sum(bytes->data, len + 8, f->sum) ||
        backup_index_decode(f->index.at, len, arena, f) != end - len)
        return fail_damaged(f->path, "index", end - len, err);
    return 0;
}

static int find_file(struct backup_store *store, uint64_t number, struct arena *arena,
                     struct backup_file *out, struct err *err)
{
    *out = (struct backup_file){.store = store, .number = number};
    out->path = arena_printf(arena, "%s/%s", store->place, backup_store_name_of(number).s);
    int rc = store->ops->size(store, number, false, &out->size_bytes, err);
    if (!rc && out->size_bytes == BACKUP_MISSING)
        rc = err_set(err, ERR_IO_ERROR, "%s is missing", out->path);
    return rc;
}

int backup_file_load(struct backup_store *store, uint64_t number, struct arena *arena,
                     struct backup_file *out, struct err *err)
{
    struct buf bytes = {0};
    int rc = find_file(store, number, arena, out, err);
    if (!rc)
        rc = check_head(out, &bytes, err);
    if (!rc)
        rc = load_index(out, arena, &bytes, err);
    buf_done(&bytes);
    return rc;
}

/* ---- summaries ---- */

static uint8_t get_format(const struct backup_file *f)
{
    if (f->has_parts)
        return f->has_indexes ? FORMAT_INDEXES_PARTS : FORMAT_PARTS;
    if (f->has_indexes)
        return FORMAT_INDEXES;
    return f->has_segments ? FORMAT_SEGMENTS : f->is_partial ? FORMAT_PARTIAL : FORMAT;
}

void backup_file_summarize(const struct backup_file *f, struct buf *summary)
{
    buf_put_u8(summary, get_format(f));
    buf_put_sized(summary, f->index.at, buf_reader_left(&f->index));
}

bool backup_file_load_summarized(struct backup_store *store, uint64_t number,
                                 struct buf_reader *summary, struct arena *arena,
                                 struct backup_file *out)
{
    struct err ignored; /* The caller then reads the file itself. */
    size_t len = 0;
    uint8_t format = buf_take_u8(summary);
    const uint8_t *index = buf_take_sized(summary, &len);
    if (summary->bad || len < 8 || find_file(store, number, arena, out, &ignored) ||
        !set_format(out, format))
        return false;
    out->is_from_summary = true;
    out->index = buf_reader_of(index, len);
    SHA256(index, len, out->sum);
    uint64_t end = backup_index_decode(index, len - 8, arena, out);
    return end && end + len + BACKUP_SUM_BYTES == out->size_bytes;
}

int backup_file_verify_index(const struct backup_file *f, struct err *err)
{
    struct backup_file stored;
    struct arena arena;
    arena_init(&arena, NULL);
    int rc = backup_file_load(f->store, f->number, &arena, &stored, err);
    arena_done(&arena);
    if (rc ||
        (memcmp(stored.sum, f->sum, sizeof f->sum) == 0 && get_format(&stored) == get_format(f)))
        return rc;
    return fail_damaged(f->path, "end", f->size_bytes - TAIL_BYTES, err);
}

int backup_run_check_data_file(const struct backup_run *run, struct err *err)
{
    uint64_t size_bytes_min = HEAD_BYTES + TAIL_BYTES;
    for (size_t i = 0; i < run->n_blocks; i++)
        size_bytes_min += ENTRY_BYTES + (uint64_t)load_le32(run->blocks + (i * ENTRY_BYTES));

    struct backup_file data;
    struct arena arena;
    arena_init(&arena, NULL);
    int rc = find_file(run->file->store, run->data_number, &arena, &data, err);
    if (!rc && data.size_bytes < size_bytes_min)
        rc = fail_damaged(data.path, "end", data.size_bytes, err);
    arena_done(&arena);
    return rc;
}

int backup_run_verify_data_file(const struct backup_run *run, struct err *err)
{
    struct backup_file data;
    struct arena arena;
    arena_init(&arena, NULL);
    int rc = backup_file_load(run->file->store, run->data_number, &arena, &data, err);
    arena_done(&arena);
    if (rc || (data.ts == run->file->ts && get_format(&data) == get_format(run->file)))
        return rc;
    return fail_damaged_run(run, "head", 0, err);
}

/* ---- cursors ---- */

/* Reads the run's next block, along with following blocks up to the store's read-ahead size. */
static int read_ahead(struct backup_cursor *c, struct err *err)
{
    const struct backup_run *run = c->segment;
    size_t len = 0, i = c->block_at;
    do
        len += load_le32(run->blocks + i++ * ENTRY_BYTES);
    while (i < run->n_blocks && len < run->file->store->read_ahead_bytes);

    struct backup_store *store = run->file->store;
    uint64_t at = run->offset + c->passed_bytes;
    buf_reset(&c->stored);
    if (store->ops->read(store, locate_blocks(run), at, len, &c->stored, err))
        return err->code;
    if (c->stored.len != len)
        return fail_damaged_run(run, "end", at + c->stored.len, err);
    c->ahead = buf_reader_of(c->stored.data, len);
    return 0;
}

/* Moves to the segment with the next block. Returns false at the end of the run. */
static bool find_block(struct backup_cursor *c)
{
    c->segment = c->segment ? c->segment : c->run;
    while (c->block_at == c->segment->n_blocks && c->segment->rest) {
        c->segment = c->segment->rest;
        c->block_at = 0;
        c->passed_bytes = 0;
    }
    return c->block_at < c->segment->n_blocks;
}

uint64_t backup_run_count_blocks(const struct backup_run *run, uint32_t bytes_max)
{
    uint64_t count = 0;
    for (; run; run = run->rest)
        for (size_t i = 0; i < run->n_blocks; i++, count++)
            if (load_le32(run->blocks + i * ENTRY_BYTES + 4) > bytes_max)
                return 0;
    return count;
}

int backup_cursor_next_block(struct backup_cursor *c, struct buf_reader *stored, struct err *err)
{
    bool exists = find_block(c);
    assert(exists);
    if (!buf_reader_left(&c->ahead) && read_ahead(c, err))
        return err->code;
    const uint8_t *entry = c->segment->blocks + (size_t)c->block_at++ * ENTRY_BYTES;
    uint32_t len = load_le32(entry);
    const uint8_t *bytes = buf_take(&c->ahead, len);
    if (!has_sum(bytes, len, entry + 8))
        return fail_damaged_run(c->segment, "block", c->segment->offset + c->passed_bytes, err);
    c->passed_bytes += len;
    *stored = buf_reader_of(bytes, len);
    return 0;
}

static int load_block(struct backup_cursor *c, struct err *err)
{
    uint64_t offset = c->segment->offset + c->passed_bytes;
    uint32_t bytes = load_le32(c->segment->blocks + (size_t)c->block_at * ENTRY_BYTES + 4);
    struct buf_reader stored = {0};
    if (backup_cursor_next_block(c, &stored, err))
        return err->code;
    buf_reset(&c->block);
    uint8_t *block = buf_extend(&c->block, bytes);
    if (ZSTD_decompress(block, bytes, stored.at, buf_reader_left(&stored)) != bytes)
        return fail_damaged_run(c->segment, "block", offset, err);
    c->in = buf_reader_of(block, bytes);
    return 0;
}

int backup_cursor_next(struct backup_cursor *c, struct err *err)
{
    const struct backup_run *run = c->run;
    struct history_version before = c->version;
    if (!buf_reader_left(&c->in) && find_block(c)) {
        buf_reset(&c->key);
        buf_put(&c->key, before.key, before.key_len);
        before.key = c->key.data;
        if (load_block(c, err))
            return err->code;
    }
    c->version.kind = 0;
    bool is_good = history_take(&c->in, &c->version)
                       ? c->version.kind != HISTORY_KNOWN && c->version.ts <= run->file->ts &&
                             (!c->passed_versions++ || history_compare(&before, &c->version) < 0)
                       : !c->in.bad && c->passed_versions == run->n_versions;
    return is_good ? 0 : fail_damaged(run->file->path, "block of rows", run->offset, err);
}

void backup_cursor_done(struct backup_cursor *c)
{
    buf_done(&c->stored);
    buf_done(&c->block);
    buf_done(&c->key);
}

/* ---- writing ---- */

static uint64_t find_end(const struct backup_writer *w)
{
    return w->file->size_bytes ? w->file->size_bytes : HEAD_BYTES;
}

static int append_bytes(struct backup_writer *w, const struct buf *bytes, struct err *err)
{
    struct backup_store *store = w->file->store;
    uint8_t head[HEAD_BYTES];
    memcpy(head, magic, MAGIC_BYTES);
    store_le32(head + MAGIC_BYTES, get_format(w->file));
    if (!w->file->size_bytes && store->ops->append(store, head, HEAD_BYTES, err))
        return err->code;
    w->file->size_bytes = find_end(w) + bytes->len;
    return bytes->len ? store->ops->append(store, bytes->data, bytes->len, err) : 0;
}

/* A backup has several writers, and none may keep the room of a long row. */
static void empty_buffer(struct buf *buffer)
{
    if (buffer->cap > KEPT_BYTES_MAX)
        buf_done(buffer);
    buf_reset(buffer);
}

static int write_block(struct backup_writer *w, struct err *err)
{
    size_t room = ZSTD_compressBound(w->block.len);
    buf_reset(&w->stored);
    size_t len = ZSTD_compress(buf_extend(&w->stored, room), room, w->block.data, w->block.len, 1);
    if (ZSTD_isError(len) || w->block.len > BACKUP_BYTES_MAX)
        return err_set(err, ERR_OUT_OF_MEMORY, "could not compress %zu bytes", w->block.len);
    w->stored.len = len;
    buf_put_le32(&w->blocks, (uint32_t)len);
    buf_put_le32(&w->blocks, (uint32_t)w->block.len);
    SHA256(w->stored.data, len, buf_extend(&w->blocks, BACKUP_SUM_BYTES));
    empty_buffer(&w->block);
    w->run.n_blocks++;

    int rc = w->is_spool ? 0 : append_bytes(w, &w->stored, err);
    if (w->is_spool)
        buf_put(&w->spooled, w->stored.data, len);
    empty_buffer(&w->stored);
    return rc;
}

void backup_writer_begin_run(struct backup_writer *w, uint64_t storage, uint16_t shard)
{
    buf_reset(&w->blocks);
    w->run = (struct backup_run){
        .file = w->file, .storage = storage, .shard = shard, .offset = find_end(w)};
}

int backup_writer_add(struct backup_writer *w, const struct history_version *v, struct err *err)
{
    history_put(&w->block, v);
    w->run.n_versions++;
    w->file->n_versions++;
    return w->block.len >= HISTORY_PAGE_BYTES ? write_block(w, err) : 0;
}

/* Appends what precedes the entries of the run's blocks. */
static void put_run_head(struct buf *out, const struct backup_run *run)
{
    buf_put_le64(out, run->storage);
    buf_put_le16(out, run->shard);
    buf_put_u8(out, (uint8_t)(run->kind + (run->is_in_doubt ? KIND_IN_DOUBT : 0) +
                              (run->is_staged ? KIND_STAGED : 0)));
    buf_put_le64(out, run->n_versions);
    buf_put_le32(out, run->n_blocks);
}

/* Appends what follows the entries of a segment's blocks. */
static void put_segment_tail(struct backup_writer *w, const struct backup_run *run)
{
    buf_put_le64(&w->runs, run->position.ts);
    buf_put_sized(&w->runs, run->position.key, run->position.key_len);
    if (run->is_staged) {
        buf_put_le64(&w->runs, run->pass.known);
        buf_put_le64(&w->runs, run->pass.stable_ts);
        buf_put_sized(&w->runs, run->pass.after, run->pass.after_len);
    }
    if (w->file->has_parts) {
        buf_put_sized(&w->runs, run->part.start, run->part.start_len);
        buf_put_sized(&w->runs, run->part.end, run->part.end_len);
        buf_put_le64(&w->runs, run->data_number);
    }
}

int backup_writer_end_run(struct backup_writer *w, enum backup_run_kind kind, struct err *err)
{
    if (w->block.len && write_block(w, err))
        return err->code;
    w->run.kind = kind;
    w->file->has_doubts |= w->run.is_in_doubt;
    w->run.blocks = w->blocks.data;
    if (kind == BACKUP_CHANGES && !w->is_spool && !w->run.n_versions && !w->run.is_in_doubt)
        return 0;
    put_run_head(&w->runs, &w->run);
    buf_put(&w->runs, w->blocks.data, w->blocks.len);
    return 0;
}

int backup_writer_add_segment(struct backup_writer *w, struct backup_writer *spool,
                              enum backup_run_kind kind, struct err *err)
{
    if (backup_writer_end_run(spool, kind, err) || append_bytes(w, &spool->spooled, err))
        return err->code;
    buf_put(&w->runs, spool->runs.data, spool->runs.len);
    put_segment_tail(w, &spool->run);
    buf_reset(&spool->runs);
    empty_buffer(&spool->spooled);
    backup_writer_begin_run(spool, spool->run.storage, spool->run.shard);
    return 0;
}

const struct backup_run *backup_writer_add_data_file(struct backup_writer *w,
                                                     const struct backup_file *data)
{
    assert(w->file->has_parts && data->runs);
    const struct backup_run *last = data->runs;
    uint32_t block_count = 0;
    for (const struct backup_run *run = data->runs; run; run = run->next) {
        block_count += run->n_blocks;
        last = run;
    }

    struct backup_run segment = *last;
    segment.n_blocks = block_count;
    segment.n_versions = data->n_versions;
    segment.data_number = data->number;
    put_run_head(&w->runs, &segment);
    for (const struct backup_run *run = data->runs; run; run = run->next)
        buf_put(&w->runs, run->blocks, (size_t)run->n_blocks * ENTRY_BYTES);
    put_segment_tail(w, &segment);
    w->file->n_versions += data->n_versions;
    return last;
}

int backup_writer_finish(struct backup_writer *w, struct err *err)
{
    struct backup_file *f = w->file;
    struct buf *index = &w->stored;
    buf_reset(index);
    buf_put(index, f->cluster, BACKUP_CLUSTER_BYTES);
    buf_put(index, f->sum_before, BACKUP_SUM_BYTES);
    buf_put_le64(index, f->ts);
    buf_put_le64(index, f->from);
    buf_put_le32(index, f->level);
    if (f->is_partial)
        buf_put_sized(index, f->missing.at, buf_reader_left(&f->missing));
    if (f->has_segments) {
        size_t summary_len = buf_reader_left(&f->summary);
        buf_put_u8(index,
                   (f->is_checkpoint ? FLAG_CHECKPOINT : 0) | (summary_len ? FLAG_SUMMARY : 0));
        buf_put_le64(index, f->floor);
        buf_put_sized(index, f->drops.at, f->is_checkpoint ? 0 : buf_reader_left(&f->drops));
        if (summary_len)
            buf_put_sized(index, f->summary.at, summary_len);
    }
    if (f->has_indexes)
        backup_origin_put(index, &f->origin);
    buf_put(index, w->runs.data, w->runs.len);
    buf_put_le64(index, index->len);
    SHA256(index->data, index->len, f->sum);
    buf_put(index, f->sum, BACKUP_SUM_BYTES);
    return append_bytes(w, index, err);
}

void backup_writer_done(struct backup_writer *w)
{
    buf_done(&w->block);
    buf_done(&w->stored);
    buf_done(&w->blocks);
    buf_done(&w->runs);
    buf_done(&w->spooled);
}
