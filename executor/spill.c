#include "executor/spill.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/config/optimization.h"
#include "base/mem.h"
#include "base/mem_tag.h"
#include "base/runtime/admit_queue.h"
#include "base/runtime/env.h"
#include "executor/exec_int.h"
#include "executor/rows/batch_codec.h"
#include "executor/spill_int.h"

enum { BLOCK = 64 * 1024, SHARE_BYTES_MIN = 1024 * 1024 };

struct spill {
    struct exec *x;
    struct spill_space *space;
    struct file *file; /* NULL: all of it is in buf */
    char path[560];
    struct buf buf;      /* writing: not in the file yet; reading: what was read of it */
    size_t taken;        /* reading: bytes of buf given out */
    uint64_t size, read; /* of the file; read: how far it is in buf or gone */
    uint64_t charged_bytes;
    bool reading;
    struct buf cache; /* The part of the file that spill_read_at read last. */
    uint64_t cache_offset;
    uint64_t record_bytes_max;
    uint64_t budgeted_bytes; /* What the node's memory budget knows of the buffers. */
};

static void track_buffers(struct spill *s)
{
    mem_untag_buf(&s->buf);
    mem_budget_track(BUDGET_STATEMENTS, &s->budgeted_bytes, sizeof *s + s->buf.cap + s->cache.cap);
}

int spill_space_open(struct task *task, struct spill_space *space, const char *dir, struct err *err)
{
    enum fs_result result;
    struct fs_entry *entries = NULL;
    size_t n = 0;
    snprintf(space->dir, sizeof space->dir, "%s", dir);
    int rc = fs_mkdir(task, dir, &result, err);
    if (rc == 0)
        rc = fs_list(task, dir, &result, &entries, &n, err);
    for (size_t i = 0; rc == 0 && i < n; i++) {
        char path[800];
        if (entries[i].name[strspn(entries[i].name, "0123456789")])
            continue; /* not written by a statement */
        snprintf(path, sizeof path, "%s/%s", dir, entries[i].name);
        rc = fs_unlink(task, path, &result, err);
    }
    free(entries);
    return rc;
}

int spill_space_charge(struct spill_space *space, uint64_t bytes, uint64_t *charged_bytes,
                       struct err *err)
{
    int64_t limit_kb = space->whole ? atomic_load(&space->limit_kb) : -1;
    uint64_t used_bytes = atomic_fetch_add(&space->used_bytes, bytes) + bytes;
    *charged_bytes += bytes;
    if (limit_kb < 0 || used_bytes <= (uint64_t)limit_kb * 1024)
        return 0;
    return err_set(err, ERR_CONFIGURATION_LIMIT_EXCEEDED,
                   "temporary file size exceeds temp_file_limit (%lldkB)", (long long)limit_kb);
}

void spill_space_release(struct spill_space *space, uint64_t *charged_bytes)
{
    if (*charged_bytes)
        atomic_fetch_sub(&space->used_bytes, *charged_bytes);
    *charged_bytes = 0;
}

bool spill_wanted(const struct exec *x, uint64_t own_bytes, uint64_t more_bytes)
{
    const struct mem_account *a = x->env.account;
    if (!x->env.spill)
        return false;
    if (own_bytes >= (uint64_t)OPTIMIZATION(operator_memory_bytes))
        return true;
    if (!a || !a->limit_bytes)
        return false;
    if (own_bytes + more_bytes > SHARE_BYTES_MIN && mem_owner_is_short(a, more_bytes))
        return true;
    uint64_t free_bytes = a->used_bytes < a->limit_bytes ? a->limit_bytes - a->used_bytes : 0;
    uint64_t share = free_bytes / 8 > SHARE_BYTES_MIN ? free_bytes / 8 : SHARE_BYTES_MIN;
    if (own_bytes + more_bytes <= (share < a->limit_bytes / 16 ? share : a->limit_bytes / 16))
        return false;
    return a->used_bytes + more_bytes > a->limit_bytes / 2 ||
           admit_should_spill(x->env.task, more_bytes);
}

struct spill *spill_create(struct exec *x)
{
    struct spill *s = mem_zalloc(1, sizeof *s);
    s->x = x;
    s->space = x->env.spill;
    buf_init(&s->buf);
    return s;
}

static int write_records(struct task *task, struct spill *s, const struct buf *records,
                         struct err *err)
{
    if (spill_space_charge(s->space, records->len, &s->charged_bytes, err))
        return err->code;
    if (!s->file) {
        enum fs_result result;
        struct spill_space *space = spill_space_whole(s->space);
        snprintf(s->path, sizeof s->path, "%s/%llu", space->dir,
                 (unsigned long long)atomic_fetch_add(&space->next, 1));
        int rc = file_open(task, s->path, FILE_READ | FILE_WRITE | FILE_CREATE | FILE_TRUNCATE,
                           &result, &s->file, err);
        if (rc)
            return rc;
    }
    int rc = file_pwrite(task, s->file, records->data, records->len, s->size, err);
    if (rc == 0)
        s->size += records->len;
    return rc;
}

static int write_out(struct task *task, struct spill *s, struct err *err)
{
    int rc = write_records(task, s, &s->buf, err);
    buf_reset(&s->buf);
    /* An operator has dozens of files, and each would keep the memory of its longest record. */
    if (s->record_bytes_max > BLOCK || mem_budget_pressure() != MEM_PRESSURE_NONE)
        buf_done(&s->buf);
    track_buffers(s);
    return rc;
}

void spill_encode(struct batch *batch, struct buf *records)
{
    size_t at = records->len;
    buf_extend(records, 4);
    batch_encode(batch, records);
    store_le32(records->data + at, (uint32_t)(records->len - at - 4));
}

static void measure_records(struct spill *s, const struct buf *records, size_t at)
{
    for (size_t len; at < records->len; at += 4 + len) {
        len = load_le32(records->data + at);
        if (len > s->record_bytes_max)
            s->record_bytes_max = len;
    }
}

static bool fills_buffer(size_t bytes)
{
    return bytes >= (size_t)OPTIMIZATION(spill_buffer_bytes) ||
           (bytes >= BLOCK / 8 && mem_budget_pressure() != MEM_PRESSURE_NONE);
}

int spill_put(struct spill *s, struct batch *b, struct err *err)
{
    size_t at = s->buf.len;
    spill_encode(b, &s->buf);
    track_buffers(s);
    measure_records(s, &s->buf, at);
    return fills_buffer(s->buf.len) ? write_out(s->x->env.task, s, err) : 0;
}

int spill_append(struct task *task, struct spill *s, const struct buf *records, struct err *err)
{
    measure_records(s, records, 0);
    if (!fills_buffer(records->len)) {
        buf_put(&s->buf, records->data, records->len);
        track_buffers(s);
        return fills_buffer(s->buf.len) ? write_out(task, s, err) : 0;
    }
    if (s->buf.len && write_out(task, s, err))
        return err->code;
    return write_records(task, s, records, err);
}

/* Makes `n` bytes behind `taken` present. */
static int need(struct spill *s, size_t n, struct err *err)
{
    size_t left = s->buf.len - s->taken;
    if (left >= n)
        return 0;
    if (left)
        memmove(s->buf.data, s->buf.data + s->taken, left);
    s->buf.len = left;
    s->taken = 0;
    uint64_t more = s->size - s->read, wanted = n - left > BLOCK ? n - left : BLOCK;
    size_t count = (size_t)(more < wanted ? more : wanted), got = 0;
    buf_reserve(&s->buf, count);
    track_buffers(s);
    int rc =
        file_pread(s->x->env.task, s->file, buf_extend(&s->buf, count), count, s->read, &got, err);
    s->read += got;
    if (rc == 0 && (got < count || left + got < n))
        return err_set(err, ERR_IO_ERROR, "unexpected end of temporary file \"%s\"", s->path);
    return rc;
}

int spill_next(struct spill *s, struct batch **out, struct err *err)
{
    int rc = 0;
    *out = NULL;
    if (!s->reading && s->file && s->buf.len)
        rc = write_out(s->x->env.task, s, err);
    s->reading = true;
    if (rc || (s->taken == s->buf.len && s->read == s->size))
        return rc;
    rc = need(s, 4, err);
    if (rc)
        return rc;
    uint32_t len = load_le32(s->buf.data + s->taken);
    rc = need(s, (size_t)len + 4, err);
    if (rc)
        return rc;
    rc = batch_decode(s->buf.data + s->taken + 4, len, s->x->env.account, out, err);
    s->taken += (size_t)len + 4;
    return rc;
}

void spill_rewind(struct spill *s)
{
    if (!s || !s->reading)
        return;
    s->taken = 0;
    if (s->file && s->buf.len != s->read) { /* The buffer has lost the start of the file. */
        buf_reset(&s->buf);
        s->read = 0;
    }
}

uint64_t spill_offset(const struct spill *s)
{
    return s->size + s->buf.len;
}

/* Makes the cache hold a range of the file. It reads ahead if the range closely follows the last.
 */
static int cache_range(struct spill *s, uint64_t start, uint64_t end, struct err *err)
{
    uint64_t cached_end = s->cache_offset + s->cache.len;
    if (start >= s->cache_offset && end <= cached_end)
        return 0;
    if (start >= s->cache_offset && start < cached_end + BLOCK / 2)
        end = end + BLOCK < s->size ? end + BLOCK : s->size;
    size_t count = (size_t)(end - start), got = 0;
    buf_reset(&s->cache);
    buf_reserve(&s->cache, count);
    track_buffers(s);
    s->cache_offset = start;
    int rc =
        file_pread(s->x->env.task, s->file, buf_extend(&s->cache, count), count, start, &got, err);
    s->cache.len = rc ? 0 : got;
    if (rc == 0 && got < count)
        return err_set(err, ERR_IO_ERROR, "unexpected end of temporary file \"%s\"", s->path);
    return rc;
}

int spill_read_at(struct spill *s, uint64_t start, uint64_t end, struct batch **out,
                  struct err *err)
{
    if (bug_if(s->reading || start + 4 > end || end > spill_offset(s), err) ||
        (start < s->size && cache_range(s, start, end, err)))
        return err->code;
    const uint8_t *record = start < s->size ? s->cache.data + (start - s->cache_offset)
                                            : s->buf.data + (start - s->size);
    return batch_decode(record + 4, (size_t)(end - start - 4), s->x->env.account, out, err);
}

uint64_t spill_bytes(const struct spill *s)
{
    return s->size;
}

void spill_destroy(struct spill *s)
{
    if (!s)
        return;
    if (s->file) {
        enum fs_result result;
        struct err ignored;
        file_close(s->x->env.task, s->file);
        /* What cannot be removed now is removed at the next start. */
        if (fs_unlink(s->x->env.task, s->path, &result, &ignored) != 0)
            err_clear(&ignored);
    }
    spill_space_release(s->space, &s->charged_bytes);
    buf_done(&s->buf);
    buf_done(&s->cache);
    mem_budget_track(BUDGET_STATEMENTS, &s->budgeted_bytes, 0);
    free(s);
}

/* ---- parts ---- */

void spill_divide(uint32_t level, struct batch *b, const uint64_t *hashes, const uint16_t *rows,
                  uint32_t n, struct batch views[SPILL_PARTS])
{
    uint32_t n_part[SPILL_PARTS] = {0}, shift = 64 - SPILL_PARTS_LOG2 * (level + 1);
    uint16_t *sel = arena_alloc(b->arena, ((size_t)n * SPILL_PARTS + 1) * sizeof *sel);
    for (uint32_t c = 0; c < b->n_cols; c++)
        vec_flatten(&b->cols[c], b->sel, b->n_sel, b->arena);
    for (uint32_t i = 0; i < n; i++) {
        uint32_t row = rows ? rows[i] : i, part = (uint32_t)(hashes[row] >> shift) % SPILL_PARTS;
        sel[part * n + n_part[part]++] = (uint16_t)batch_row(b, row);
    }
    for (uint32_t p = 0; p < SPILL_PARTS; p++) {
        views[p] = *b;
        views[p].sel = sel + (size_t)p * n;
        views[p].n_sel = n_part[p];
    }
}

int spill_parts_put(struct spill_parts *s, struct exec *x, struct batch *b, const uint64_t *hashes,
                    const uint16_t *rows, uint32_t n, struct err *err)
{
    struct batch views[SPILL_PARTS];
    int rc = 0;
    spill_divide(s->now.level, b, hashes, rows, n, views);
    for (uint32_t p = 0; p < SPILL_PARTS && rc == 0; p++) {
        if (!views[p].n_sel)
            continue;
        if (!s->writing[p])
            s->writing[p] = spill_create(x);
        rc = spill_put(s->writing[p], &views[p], err);
    }
    return rc;
}

struct spill_part spill_parts_take(struct spill_parts *s, uint32_t index, struct exec *reader)
{
    struct spill_part part = s->waiting[index];
    s->waiting[index].file = NULL;
    if (part.file)
        part.file->x = reader;
    return part;
}

uint64_t spill_parts_largest_batch(const struct spill_parts *s)
{
    uint64_t bytes = 0;
    for (uint32_t i = 0; i < s->n; i++)
        if (s->waiting[i].file && s->waiting[i].file->record_bytes_max > bytes)
            bytes = s->waiting[i].file->record_bytes_max;
    return bytes;
}

uint64_t spill_parts_end(struct spill_parts *s, bool empty)
{
    uint64_t bytes = 0;
    spill_destroy(s->now.file);
    s->now.file = NULL;
    for (uint32_t p = 0; p < SPILL_PARTS; p++) {
        if (!s->writing[p] && !empty)
            continue;
        if (s->n == s->cap) {
            s->cap = s->cap ? s->cap * 2 : SPILL_PARTS;
            s->waiting = mem_resize(s->waiting, s->cap * sizeof *s->waiting);
        }
        bytes += s->writing[p] ? spill_bytes(s->writing[p]) : 0;
        s->waiting[s->n++] = (struct spill_part){s->writing[p], s->now.level + 1};
        s->writing[p] = NULL;
    }
    return bytes;
}

bool spill_parts_next(struct spill_parts *s)
{
    if (!s->n)
        return false;
    spill_destroy(s->now.file);
    s->now = s->waiting[--s->n];
    return true;
}

void spill_parts_drop(struct spill_parts *s)
{
    spill_parts_end(s, false);
    while (s->n)
        spill_destroy(s->waiting[--s->n].file);
    free(s->waiting);
    *s = (struct spill_parts){0};
}
