#include <assert.h>
#include <stdlib.h>

#include "base/encoding/row.h"
#include "base/mem_budget.h"
#include "storage/kv_schema.h"
#include "storage/lsm/lsm_inherit.h"
#include "storage/lsm/lsm_read.h"
#include "storage/sst/sst_bloom.h"

/* ---- in memory ---- */

static const struct mem_node *find_in_mem(const struct memtable *m, const void *key,
                                          uint32_t key_len, hlc_time ts)
{
    const struct mem_node *n = memtable_seek(m, key, key_len, ts);
    if (!n || key_compare(mem_node_key(n), n->key_len, key, key_len) != 0)
        return NULL;
    return n;
}

/* ---- in files ---- */

/* Returns the position of the first file that does not end below the key. */
static size_t seek_file(const struct lsm_run *run, const void *key, uint32_t key_len)
{
    size_t lo = 0, hi = run->n_files;
    while (lo < hi) {
        size_t mid = lo + (hi - lo) / 2;
        const struct manifest_file *f = &run->files[mid]->meta;
        if (key_compare(f->max_key, f->max_key_len, key, key_len) < 0)
            lo = mid + 1;
        else
            hi = mid;
    }
    return lo;
}

struct lsm_file *lsm_run_find_file(const struct lsm_run *run, const void *key, uint32_t key_len)
{
    size_t lo = seek_file(run, key, key_len);
    if (lo == run->n_files)
        return NULL;
    const struct manifest_file *f = &run->files[lo]->meta;
    return key_compare(f->min_key, f->min_key_len, key, key_len) <= 0 ? run->files[lo] : NULL;
}

static void take_found(struct lsm_found *out, const struct sst_found *found, struct lsm_file *file)
{
    hlc_time ts = sst_block_ts(found->block, found->row);
    if (lsm_found_any(out) && out->ts >= ts) {
        sst_cached_unref(&found->block->cached);
        return;
    }
    lsm_found_done(out);
    *out = (struct lsm_found){.ts = ts, .block = found->block, .row = found->row, .file = file};
}

int lsm_find(struct task *task, const struct lsm_snapshot *s, const void *key, uint32_t key_len,
             hlc_time ts, sst_columns wanted, struct sst_reads *reads, struct lsm_found *out,
             struct err *err)
{
    return lsm_find_after(task, s, NULL, key, key_len, ts, wanted, reads, out, err);
}

int lsm_find_after(struct task *task, const struct lsm_snapshot *s, const struct lsm_found *earlier,
                   const void *key, uint32_t key_len, hlc_time ts, sst_columns wanted,
                   struct sst_reads *reads, struct lsm_found *out, struct err *err)
{
    *out = (struct lsm_found){0};
    for (size_t i = 0; i < s->n_mems; i++) {
        const struct mem_node *n = find_in_mem(s->mems[i], key, key_len, ts);
        if (n && (!out->node || n->ts > out->ts))
            *out = (struct lsm_found){.ts = n->ts, .node = n};
    }
    uint64_t hash = 0;
    for (size_t r = 0; r < s->version->n_runs; r++) {
        struct lsm_file *f = lsm_run_find_file(&s->version->runs[r], key, key_len);
        if (!f || f->meta.min_ts > ts || (lsm_found_any(out) && out->ts >= f->meta.max_ts))
            continue;
        struct sst_found found;
        if (earlier && earlier->file == f &&
            sst_file_get_after((struct sst_found){earlier->block, earlier->row}, key, key_len, ts,
                               reads, &found)) {
            take_found(out, &found, f);
            continue;
        }
        if (!hash)
            hash = sst_bloom_hash(key, key_len);
        int code = sst_file_get(task, f->sst, key, key_len, hash, ts, wanted, reads, &found, err);
        if (code) {
            lsm_found_done(out);
            return code;
        }
        if (found.block)
            take_found(out, &found, f);
    }
    return 0;
}

/* From memory and cached blocks. False: something would have to be read. */
static bool find_now(struct memtable *const *mems, size_t n_mems, const struct lsm_version *v,
                     const void *key, uint32_t key_len, hlc_time ts, sst_columns wanted,
                     struct lsm_found *out)
{
    *out = (struct lsm_found){0};
    for (size_t i = 0; i < n_mems; i++) {
        const struct mem_node *n = find_in_mem(mems[i], key, key_len, ts);
        if (n && (!out->node || n->ts > out->ts))
            *out = (struct lsm_found){.ts = n->ts, .node = n};
    }
    uint64_t hash = 0;
    for (size_t r = 0; r < v->n_runs; r++) {
        struct lsm_file *f = lsm_run_find_file(&v->runs[r], key, key_len);
        if (!f || f->meta.min_ts > ts || (lsm_found_any(out) && out->ts >= f->meta.max_ts))
            continue;
        if (!hash)
            hash = sst_bloom_hash(key, key_len);
        struct sst_found found;
        if (!sst_file_get_now(f->sst, key, key_len, hash, ts, wanted, &found)) {
            lsm_found_done(out);
            return false;
        }
        if (found.block)
            take_found(out, &found, f);
    }
    return true;
}

static bool find_in_lsm_now(struct lsm *lsm, const void *key, uint32_t key_len, hlc_time ts,
                            sst_columns wanted, struct lsm_found *out)
{
    struct memtable *mems[LSM_FROZEN_MAX + 1];
    size_t n = 0;
    mems[n++] = lsm->mem;
    for (size_t i = lsm->n_frozen; i-- > 0;)
        mems[n++] = lsm->frozen[i];
    return find_now(mems, n, lsm->version, key, key_len, ts, wanted, out);
}

static void describe(const struct lsm_found *found, struct lsm_version_info *info)
{
    *info = (struct lsm_version_info){.found = lsm_found_any(found), .ts = found->ts};
    if (info->found)
        info->deleted = lsm_found_deleted(found);
}

/* Appends a row in row format from a block. */
static int append_block_row(struct task *task, const struct lsm_snapshot *s,
                            const struct lsm_found *f, const struct kv_schema *schema,
                            const bool *wanted, struct buf *row, struct err *err)
{
    struct arena arena;
    arena_init(&arena, mem_budget_for_arena(BUDGET_STATEMENTS));
    struct sst_value_reader values = {0};
    size_t from = row->len;
    int code = 0;
    assert(!f->block->cached.omitted);
    row_begin(row);
    /* A block's columns ascend by id, as a row's must; the last ones are not columns of the
     * table. */
    for (uint16_t i = 0; code == 0 && i < f->block->n_cols; i++) {
        const struct enc_chunk *c = &f->block->cols[i];
        if (c->column_id >= SST_COLUMN_MOVED)
            break;
        int at = kv_schema_column(schema, c->column_id);
        if (at < 0 || (wanted && !wanted[at]) || kv_schema_is_key(schema, (uint16_t)at))
            continue;
        struct datum d;
        code = sst_file_value(task, &values, f->file->sst, f->block, c, f->row, &arena, &d, err);
        if (code == 0 && sst_is_inherited(c, f->row, &d))
            code = lsm_found_resolve(task, s, f, c->column_id, NULL, &arena, &d, err);
        if (code == 0)
            row_append(row, c->column_id, &d);
    }
    sst_value_reader_done(&values);
    arena_done(&arena);
    if (code)
        row->len = from;
    return code;
}

int lsm_found_append(struct task *task, const struct lsm_snapshot *s, const struct lsm_found *f,
                     const struct kv_schema *schema, const bool *wanted, struct buf *row,
                     struct err *err)
{
    if (f->node && mem_node_inherits(f->node)) {
        const struct mem_node *n = f->node;
        struct lsm_inherit version = {s, mem_node_key(n), n->key_len, n->ts, NULL};
        return lsm_inherit_expand(task, &version, row_split(mem_node_row(n), n->row_len), schema,
                                  wanted, row, err);
    }
    if (f->node) {
        buf_put(row, mem_node_row(f->node), f->node->row_len);
        return 0;
    }
    if (!lsm_found_deleted(f))
        return append_block_row(task, s, f, schema, wanted, row, err);
    struct datum moved =
        f->block->moved ? enc_get(f->block->moved, f->row) : datum_null(PHYS_BYTES);
    if (!moved.null)
        buf_put(row, view_data(&moved.u.bytes), moved.u.bytes.len);
    return 0;
}

int lsm_get(struct task *task, struct lsm *lsm, const void *key, uint32_t key_len, hlc_time ts,
            struct lsm_version_info *info, struct buf *row, struct err *err)
{
    struct lsm_found found;
    struct lsm_snapshot *snapshot = NULL;
    sst_columns wanted = row ? SST_ALL_COLUMNS : 0;
    if (!find_in_lsm_now(lsm, key, key_len, ts, wanted, &found) ||
        (row && found.block && (found.block->cached.in_pages || found.block->has_blobs)) ||
        (row && found.node && mem_node_inherits(found.node)) ||
        (row && row->task && found.node &&
         row->len + found.node->row_len > BUF_LONG)) { /* copied slowly */
        lsm_found_done(&found);
        snapshot = lsm_snapshot_take(lsm);
        int code = lsm_find(task, snapshot, key, key_len, ts, wanted, NULL, &found, err);
        if (code) {
            lsm_snapshot_release(snapshot);
            return code;
        }
    }
    describe(&found, info);
    int code = 0;
    if (row && info->found) {
        struct lsm_schema *schema = lsm_schema_ref(snapshot ? snapshot->schema : lsm->schema);
        code = lsm_found_append(task, snapshot, &found, schema->schema, NULL, row, err);
        lsm_schema_unref(schema); /* others ran, if the row is long */
    }
    lsm_found_done(&found);
    lsm_snapshot_release(snapshot);
    return code;
}

int lsm_newest(struct task *task, struct lsm *lsm, const void *key, uint32_t key_len,
               struct lsm_version_info *info, struct err *err)
{
    return lsm_get(task, lsm, key, key_len, HLC_MAX, info, NULL, err);
}

bool lsm_newest_now(struct lsm *lsm, const void *key, uint32_t key_len,
                    struct lsm_version_info *info)
{
    struct lsm_found found;
    if (!find_in_lsm_now(lsm, key, key_len, HLC_MAX, 0, &found))
        return false;
    describe(&found, info);
    lsm_found_done(&found);
    return true;
}

bool lsm_may_hold(struct lsm *lsm, const void *first, uint32_t first_len, const void *last,
                  uint32_t last_len, hlc_time after)
{
    for (size_t i = 0; i <= lsm->n_frozen; i++) {
        const struct memtable *m = i ? lsm->frozen[i - 1] : lsm->mem;
        const struct mem_node *n =
            m->max_ts > after ? memtable_seek(m, first, first_len, HLC_MAX) : NULL;
        if (!n)
            continue;

        /* If the range has only its last key here, `n` is the newest version in the range. */
        int order = last ? key_compare(mem_node_key(n), n->key_len, last, last_len) : -1;
        if (order < 0 || (order == 0 && n->ts > after))
            return true;
    }

    for (size_t r = 0; r < lsm->version->n_runs; r++) {
        const struct lsm_run *run = &lsm->version->runs[r];
        for (size_t i = seek_file(run, first, first_len); i < run->n_files; i++) {
            const struct manifest_file *f = &run->files[i]->meta;
            if (last && key_compare(f->min_key, f->min_key_len, last, last_len) > 0)
                break;
            if (f->max_ts > after)
                return true;
        }
    }
    return false;
}
