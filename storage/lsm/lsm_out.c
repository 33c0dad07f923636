#include <assert.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/mem.h"
#include "base/mem_budget.h"
#include "storage/lsm/lsm_int.h"
#include "storage/lsm/lsm_temp.h"

enum { PATH_BYTES = 600 };

void lsm_out_init(struct lsm_out *out, struct lsm_node *node, const struct kv_schema *schema,
                  bool large, uint64_t run)
{
    *out = (struct lsm_out){.node = node, .schema = schema, .large = large, .run = run};
    arena_init(&out->arena, mem_budget_for_arena(BUDGET_COMPACTION));
    lsm_carry_init(&out->carry, schema);
}

void lsm_out_done(struct lsm_out *out)
{
    arena_done(&out->arena);
    lsm_carry_done(&out->carry);
    free(out->files);
}

static bool is_index(const struct kv_schema *s)
{
    return s->home && s->home != s->id;
}

/* The smaller one for what stays, the quicker one for what will be merged again, or is of no table
 * and soon gone. */
static enum sst_codec choose_codec(const struct lsm_out *out)
{
    bool stays = out->run == 0 && out->schema->home && !kv_is_temp(out->schema->id);
    return stays ? SST_CODEC_ZSTD : SST_CODEC_LZ4;
}

/* Each column costs a block a hundred bytes, however few its rows: wide tables get larger ones.
 * An index is mostly read a few entries at a time, so its blocks stay small. */
uint32_t lsm_out_block_bytes(const struct lsm_out *out)
{
    enum { COLUMNS = 64, TIMES_MAX = 8, INDEX_SHARE = 4 };
    const struct lsm_node_config *node = &out->node->config;
    uint32_t times = 1u + out->schema->n_columns / COLUMNS;
    uint32_t large = node->block_bytes_last / (is_index(out->schema) ? INDEX_SHARE : 1);
    return (out->large ? large : node->block_bytes_upper) * (times < TIMES_MAX ? times : TIMES_MAX);
}

/* An index whose entries are all key is as a rule not unique, so nobody asks whether one of its old
 * entries is there. A filter would be a quarter of its size. */
static bool is_read_by_ranges(const struct lsm_out *out)
{
    const struct kv_schema *s = out->schema;
    return out->run == 0 && is_index(s) && s->n_columns == s->n_key;
}

static int begin_file(struct task *task, struct lsm_out *out, struct err *err)
{
    char path[PATH_BYTES];
    bool is_temp = kv_is_temp(out->schema->id);
    out->number = manifest_file_number(out->node->manifest) | (is_temp ? LSM_TEMP_FILE : 0);
    out->uid = lsm_new_uid(out->node);
    manifest_file_path(out->node->manifest, out->number, path, sizeof path);
    struct sst_builder_config config = {.schema = out->schema,
                                        .uid = out->uid,
                                        .block_bytes = lsm_out_block_bytes(out),
                                        .for_scans = out->large && !is_index(out->schema),
                                        .codec = choose_codec(out),
                                        .without_filter = is_read_by_ranges(out),
                                        .without_hash = !out->is_compared,
                                        .without_sync = is_temp};
    return sst_builder_open(task, path, &config, &out->builder, err);
}

static int end_file(struct task *task, struct lsm_out *out, struct err *err)
{
    struct sst_info info;
    uint64_t hash = 0;
    int code = sst_builder_finish(task, out->builder, &out->arena, &info, &hash, err);
    out->builder = NULL;
    if (out->n_files == out->cap_files) {
        out->cap_files = out->cap_files ? out->cap_files * 2 : 4;
        out->files = mem_resize(out->files, out->cap_files * sizeof *out->files);
    }
    struct manifest_file *f = &out->files[out->n_files++];
    *f = (struct manifest_file){.number = out->number, .run = out->run}; /* abort removes it */
    if (code)
        return code;
    f->uid = info.uid;
    f->generation = info.generation;
    f->size_bytes = info.size_bytes;
    f->row_count = info.row_count;
    f->key_count = info.key_count;
    f->delete_count = info.delete_count;
    f->raw_bytes = info.raw_bytes;
    f->min_ts = info.min_ts;
    f->max_ts = info.max_ts;
    f->min_key = info.min_key;
    f->max_key = info.max_key;
    f->min_key_len = info.min_key_len;
    f->max_key_len = info.max_key_len;
    out->rows += info.row_count;
    out->hash += hash;
    return 0;
}

/* A file's block index is read and cached in one piece, so the number of blocks is limited too. */
static bool is_file_full(const struct lsm_out *out)
{
    enum { BLOCKS_MAX = 1024 };
    return sst_builder_bytes(out->builder) >= out->node->config.file_bytes_max ||
           sst_builder_blocks(out->builder) >= BLOCKS_MAX;
}

/* A file within one tablet moves to another group without being rewritten. */
static bool ends_at_tablet(struct lsm_out *out, const struct sst_row *row)
{
    enum { FILE_SHARE_MIN = 64 };
    uint32_t before = out->tablet_place;
    out->tablet_place = lsm_spans_locate(out->tablets, row->key, row->key_len);
    return out->builder && out->tablet_place != before &&
           sst_builder_bytes(out->builder) >= out->node->config.file_bytes_max / FILE_SHARE_MIN;
}

static int add_row(struct task *task, struct lsm_out *out, const struct sst_row *row,
                   struct err *err)
{
    if ((out->tablets.count > 1 && ends_at_tablet(out, row)) ||
        (out->builder && is_file_full(out) && !sst_builder_has_key(out->builder, row))) {
        int code = end_file(task, out, err);
        if (code)
            return code;
    }
    if (!out->builder) {
        int code = begin_file(task, out, err);
        if (code)
            return code;
    }
    return sst_builder_add(task, out->builder, row, err);
}

static int add_held_row(struct task *task, struct lsm_out *out, struct err *err)
{
    if (!out->carry.is_held)
        return 0;
    out->carry.is_held = false;
    out->hash -= out->carry.hash_added;
    out->carry.hash_added = 0;
    return add_row(task, out, &out->carry.row, err);
}

int lsm_out_add(struct task *task, struct lsm_out *out, const struct sst_row *row, struct err *err)
{
    if (add_held_row(task, out, err))
        return err->code;
    if (!row->is_inherited)
        return add_row(task, out, row, err);
    lsm_carry_hold(&out->carry, row);
    return 0;
}

int lsm_out_cut(struct task *task, struct lsm_out *out, struct err *err)
{
    if (add_held_row(task, out, err))
        return err->code;
    return out->builder ? end_file(task, out, err) : 0;
}

int lsm_out_finish(struct task *task, struct lsm_out *out, struct err *err)
{
    if (lsm_out_cut(task, out, err))
        return err->code;
    if (!out->n_files || kv_is_temp(out->schema->id))
        return 0;
    char dir[PATH_BYTES];
    int n = snprintf(dir, sizeof dir, "%s/sst", manifest_dir(out->node->manifest));
    assert(n > 0 && (size_t)n < sizeof dir);
    return fs_sync_dir(task, dir, err);
}

void lsm_out_abort(struct task *task, struct lsm_out *out)
{
    struct err err; /* what cannot be removed is an orphan for the next start */
    enum fs_result result;
    char path[PATH_BYTES];
    if (out->builder) {
        sst_builder_abort(task, out->builder);
        out->builder = NULL;
        manifest_file_path(out->node->manifest, out->number, path, sizeof path);
        (void)!fs_unlink(task, path, &result, &err);
    }
    lsm_files_discard(task, out->node, out->files, out->n_files);
    out->n_files = 0;
}
