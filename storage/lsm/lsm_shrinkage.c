/* lsm_shrinkage.c: samples evenly spaced row versions of the memtables and the upper runs. */
#include "storage/lsm/lsm_shrinkage.h"

#include "storage/lsm/lsm_int.h"

enum { SAMPLES = 64 };

struct sample {
    struct lsm *lsm;
    uint64_t stride, skip; /* `skip` versions come before the next sampled one. */
    uint64_t lost_bytes;
    struct buf key, row;
};

static int compare_versions(struct task *task, struct sample *s, const void *key, uint32_t key_len,
                            hlc_time ts, struct err *err)
{
    struct lsm_version_info info;
    buf_reset(&s->row);
    if (lsm_get(task, s->lsm, key, key_len, ts - 1, &info, &s->row, err))
        return err->code;
    size_t old_bytes = s->row.len;
    buf_reset(&s->row);
    if (old_bytes && lsm_get(task, s->lsm, key, key_len, ts, &info, &s->row, err))
        return err->code;
    s->lost_bytes += old_bytes > s->row.len ? old_bytes - s->row.len : 0;
    return 0;
}

static int sample_memtable(struct task *task, struct sample *s, const struct memtable *m,
                           struct err *err)
{
    uint64_t left = m->count; /* Writes may resume meanwhile. */
    for (const struct mem_node *n = memtable_first(m); left; n = mem_node_next(n), left--) {
        if (!s->skip && compare_versions(task, s, mem_node_key(n), n->key_len, n->ts, err))
            return err->code;
        s->skip = (s->skip ? s->skip : s->stride) - 1;
        task_tick(task, 1);
    }
    return 0;
}

static int sample_block(struct task *task, struct sample *s, struct sst_file *file,
                        const struct sst_index_entry *entry, struct err *err)
{
    struct sst_block *block;
    int code = sst_file_block(task, file, entry, 0, 0, NULL, &block, err);
    if (code)
        return code;
    for (; !code && s->skip < entry->rows; s->skip += s->stride) {
        uint32_t row = (uint32_t)s->skip;
        buf_reset(&s->key);
        sst_block_key(block, row, &s->key);
        code = compare_versions(task, s, s->key.data, (uint32_t)s->key.len,
                                sst_block_ts(block, row), err);
    }
    sst_cached_unref(&block->cached);
    return code;
}

static int sample_file(struct task *task, struct sample *s, struct sst_file *file, struct err *err)
{
    struct sst_index *index;
    int code = sst_file_index(task, file, NULL, &index, err);
    if (code)
        return code;
    for (uint32_t i = 0; i < index->n_blocks && !code; i++) {
        struct sst_index_entry entry = sst_index_get(index, i);
        if (s->skip < entry.rows)
            code = sample_block(task, s, file, &entry, err);
        s->skip -= entry.rows;
    }
    sst_cached_unref(&index->cached);
    return code;
}

int lsm_shrinkage_sample(struct task *task, struct lsm *lsm, double *share, struct err *err)
{
    struct lsm_snapshot *snapshot = lsm_snapshot_take(lsm);
    const struct lsm_version *v = snapshot->version;
    uint64_t versions = lsm_count_estimate(lsm).versions, raw_bytes = 1;
    if (v->n_runs && !v->runs[v->n_runs - 1].id)
        versions -= v->runs[v->n_runs - 1].rows;
    struct sample s = {.lsm = lsm, .stride = versions / SAMPLES + 1, .row.task = task};
    int code = 0;
    for (size_t i = 0; i < snapshot->n_mems && !code; i++)
        code = sample_memtable(task, &s, snapshot->mems[i], err);
    for (const struct lsm_run *run = v->runs; run < v->runs + v->n_runs; run++) {
        for (size_t i = 0; i < run->n_files && !code; i++) {
            raw_bytes += run->files[i]->meta.raw_bytes;
            code = run->id ? sample_file(task, &s, run->files[i]->sst, err) : 0;
        }
    }
    if (!code)
        *share = (double)(s.lost_bytes * s.stride) / (double)raw_bytes;
    buf_done(&s.key);
    buf_done(&s.row);
    lsm_snapshot_release(snapshot);
    return code;
}
