/* lsm_inherit.c: finds the holders of inherited values, and converts rows. */
#include "storage/lsm/lsm_inherit.h"

#include "base/config/optimization.h"
#include "base/mem_budget.h"
#include "base/runtime/scan_memory.h"
#include "storage/kv_schema.h"
#include "storage/lsm/lsm_read.h"
#include "storage/sst/sst_bloom.h"
#include "storage/sst/sst_index.h"

/* A search for one column's value among the versions of a key. */
struct search {
    struct task *task;
    const struct lsm_inherit *version;
    uint32_t column_id;
    struct arena *arena;
    struct row_reference reference;
    struct datum value;     /* What the last inspected version has in the column. */
    uint64_t charged_bytes; /* For a value that is fetched to be compared. */
    bool is_reference;
    bool is_borrowed; /* `value` points into the snapshot. */
    bool is_done;     /* `value` matches `reference`. */
};

static int fail_corrupt(const struct lsm_inherit *version, struct err *err)
{
    return err_set(err, ERR_DATA_CORRUPTED,
                   "a long value in physical table %llu is missing or malformed",
                   (unsigned long long)version->snapshot->schema->schema->id);
}

/* Sets s->value and s->is_reference from a version that is not a tombstone. */
static int read_column(struct search *s, const struct lsm_found *f, struct err *err)
{
    const struct kv_schema *schema = s->version->snapshot->schema->schema;
    int at = kv_schema_column(schema, s->column_id);
    s->value = at < 0 ? datum_null(PHYS_BYTES) : schema->columns[at].absent;
    s->is_reference = false;
    s->is_borrowed = true;
    if (f->node) {
        struct row_parts row = row_split(mem_node_row(f->node), f->node->row_len);
        s->is_reference = row_inherits_column(&row, s->column_id);
        int got = row_find(row.body, row.body_len, s->column_id, &s->value);
        return got < 0 ? fail_corrupt(s->version, err) : 0;
    }
    const struct enc_chunk *c = sst_block_column(f->block, s->column_id);
    if (!c)
        return 0;
    s->is_borrowed = false;
    struct sst_value_reader reader = {.reads = s->version->reads};
    int code = sst_file_value(s->task, &reader, f->file->sst, f->block, c, f->row, s->arena,
                              &s->value, err);
    sst_value_reader_done(&reader);
    if (code)
        return code;
    s->is_reference = sst_is_inherited(c, f->row, &s->value);
    if (s->is_reference || !enc_is_blob(c, f->row))
        s->value = datum_copy(&s->value, s->arena);
    return 0;
}

/* Checks whether the version, which may be empty, holds the value. Releases the version. */
static int inspect(struct search *s, struct lsm_found *take_f, struct err *err)
{
    int code = 0;
    s->is_reference = false;
    if (lsm_found_any(take_f) && take_f->ts <= s->version->ts && !lsm_found_deleted(take_f)) {
        code = read_column(s, take_f, err);
        s->is_done =
            !code && !s->is_reference && row_reference_matches(s->task, &s->reference, &s->value);
    }
    lsm_found_done(take_f);
    return code;
}

/* Positions `f` on the key's oldest version at or after `ts` in its block, or else empties it. */
static void seek_oldest(const struct search *s, hlc_time ts, struct lsm_found *f)
{
    struct sst_probe probe;
    struct buf scratch = {0};
    sst_probe_init(&probe, f->block->keys, s->version->key, s->version->key_len, s->arena);
    bool has_key = sst_block_find(f->block, &probe, &f->row, &scratch);
    buf_done(&scratch);
    if (!has_key || sst_block_ts(f->block, f->row) < ts) {
        lsm_found_done(f);
        return;
    }
    for (uint32_t end = sst_block_key_end(f->block, f->row); end - f->row > 1;) {
        uint32_t middle = f->row + (end - f->row) / 2;
        if (sst_block_ts(f->block, middle) >= ts)
            f->row = middle;
        else
            end = middle;
    }
    f->ts = sst_block_ts(f->block, f->row);
}

/* Inspects the run's oldest version at or after `ts`. */
static int search_run(struct search *s, const struct lsm_run *run, hlc_time ts, struct err *err)
{
    const struct lsm_inherit *v = s->version;
    struct lsm_found f = {.file = lsm_run_find_file(run, v->key, v->key_len)};
    if (!f.file || f.file->meta.max_ts < ts || f.file->meta.min_ts > v->ts)
        return 0;
    struct sst_file *sst = f.file->sst;
    struct sst_index *index;
    bool may_have = false;
    int code = sst_file_may_have(s->task, sst, sst_bloom_hash(v->key, v->key_len), v->reads,
                                 &may_have, err);
    if (code || !may_have)
        return code;
    if (sst_file_index_for(s->task, sst, v->key, v->key_len, v->reads, &index, err))
        return err->code;
    uint32_t at = sst_index_seek_version(index, v->key, v->key_len, ts);
    if (at < index->n_blocks) {
        struct sst_index_entry e = sst_index_get(index, at);
        if (e.max_ts < ts && at && (sst_index_get(index, at - 1).flags & SST_FLAG_CONTINUES))
            e = sst_index_get(index, at - 1);
        code = sst_file_block(s->task, sst, &e, sst_column_bit(s->column_id), 0, v->reads, &f.block,
                              err);
    }
    sst_cached_unref(&index->cached);
    if (code || !f.block)
        return code;
    seek_oldest(s, ts, &f);
    return inspect(s, &f, err);
}

/* Looks for a holder at `ts`, or one that has taken the value over from a version at `ts`. Values
 * move only when files are written, and most holders are in the oldest run. */
static int search_from(struct search *s, hlc_time ts, struct err *err)
{
    const struct lsm_inherit *v = s->version;
    int code = 0;
    for (size_t i = 0; i < v->snapshot->n_mems && !code && !s->is_done; i++) {
        const struct mem_node *n = memtable_seek(v->snapshot->mems[i], v->key, v->key_len, ts);
        if (n && n->ts == ts && key_compare(mem_node_key(n), n->key_len, v->key, v->key_len) == 0)
            code = inspect(s, &(struct lsm_found){.ts = ts, .node = n}, err);
    }
    for (size_t r = v->snapshot->version->n_runs; r > 0 && !code && !s->is_done; r--)
        code = search_run(s, &v->snapshot->version->runs[r - 1], ts, err);
    return code;
}

/* Goes back through the versions, from origin to origin if `skips` is set. The holder is older than
 * the origin if the leader had already moved the value and this replica has not. */
static int search_back(struct search *s, bool skips, struct err *err)
{
    const struct lsm_inherit *v = s->version;
    for (hlc_time ts = skips ? s->reference.origin : v->ts;;) {
        struct lsm_found f;
        struct row_reference older;
        int code = search_from(s, ts, err);
        if (code || s->is_done || !ts)
            return code;
        if (lsm_find(s->task, v->snapshot, v->key, v->key_len, ts - 1, sst_column_bit(s->column_id),
                     v->reads, &f, err))
            return err->code;
        ts = f.ts;
        code = inspect(s, &f, err);
        if (code || !s->is_reference)
            return code;
        if (skips && row_reference_read(&s->value, &older) && older.origin < ts)
            ts = older.origin;
        task_tick(s->task, 50);
    }
}

/* A row of an overlay has its reader's timestamp, but inherits from the newest stored version. */
static const struct lsm_inherit *look_below_overlay(const struct lsm_inherit *v,
                                                    struct arena *arena)
{
    const struct lsm_snapshot *s = v->snapshot;
    const struct mem_node *n = s->n_mems && s->mems[0]->is_overlay
                                   ? memtable_seek(s->mems[0], v->key, v->key_len, HLC_MAX)
                                   : NULL;
    if (!n || key_compare(mem_node_key(n), n->key_len, v->key, v->key_len) != 0)
        return v;
    struct lsm_snapshot *stored = arena_alloc(arena, sizeof *s + s->n_mems * sizeof(void *));
    *stored = (struct lsm_snapshot){.node = s->node, .version = s->version, .schema = s->schema};
    for (size_t i = 1; i < s->n_mems; i++)
        stored->mems[stored->n_mems++] = s->mems[i];
    struct lsm_inherit below = {stored, v->key, v->key_len, HLC_MAX, v->reads};
    return arena_memdup(arena, &below, sizeof below);
}

int lsm_inherit_resolve(struct task *task, const struct lsm_inherit *version, uint32_t column_id,
                        struct arena *arena, struct datum *value, struct err *err)
{
    version = look_below_overlay(version, arena);
    struct search s = {.task = task, .version = version, .column_id = column_id, .arena = arena};
    if (!row_reference_read(value, &s.reference))
        return fail_corrupt(version, err);
    int code = search_back(&s, true, err);
    /* A repair mixes the files of two replicas, which can leave a holder between references. */
    if (!code && !s.is_done)
        code = search_back(&s, false, err);
    if (code)
        return code;
    /* Compaction discards the values of a dropped column. */
    if (!s.is_done && kv_schema_column(version->snapshot->schema->schema, column_id) >= 0)
        return fail_corrupt(version, err);
    value->null = !s.is_done;
    value->u.bytes = s.is_done ? s.value.u.bytes : (struct bytes_view){0};
    if (s.is_done && s.is_borrowed)
        value->u.bytes =
            view_copy_slowly(task, arena, view_data(&s.value.u.bytes), s.value.u.bytes.len);
    task_tick(task, 20);
    return 0;
}

int lsm_found_resolve(struct task *task, const struct lsm_snapshot *snapshot,
                      const struct lsm_found *f, uint32_t column_id, struct sst_reads *reads,
                      struct arena *arena, struct datum *value, struct err *err)
{
    struct buf key = {0};
    if (f->node)
        buf_put(&key, mem_node_key(f->node), f->node->key_len);
    else
        sst_block_key(f->block, f->row, &key);
    struct lsm_inherit version = {snapshot, key.data, (uint32_t)key.len,
                                  f->node ? f->node->ts : sst_block_ts(f->block, f->row), reads};
    int code = lsm_inherit_resolve(task, &version, column_id, arena, value, err);
    buf_done(&key);
    return code;
}

int lsm_inherit_expand(struct task *task, const struct lsm_inherit *version, struct row_parts row,
                       const struct kv_schema *schema, const bool *wanted, struct buf *out,
                       struct err *err)
{
    struct row_reader reader;
    struct arena arena;
    struct datum value;
    uint32_t id;
    size_t from = out->len;
    int code = 0, got = 0;
    if (!row_reader_init(&reader, row.body, row.body_len))
        return fail_corrupt(version, err);
    arena_init(&arena, mem_budget_for_arena(BUDGET_STATEMENTS));
    row_begin(out);
    while (!code && (got = row_next(&reader, &id, &value)) > 0) {
        if (row_inherits_column(&row, id)) {
            int at = kv_schema_column(schema, id);
            if (at < 0 || (wanted && !wanted[at]))
                continue;
            arena_reset(&arena);
            if (schema->unread_columns & row_column_bit(id))
                value.u.bytes = row_placeholder();
            else
                code = lsm_inherit_resolve(task, version, id, &arena, &value, err);
        }
        row_append(out, id, &value);
    }
    arena_done(&arena);
    if (code || got < 0)
        out->len = from;
    return got < 0 ? fail_corrupt(version, err) : code;
}

static bool is_equal(struct task *task, const struct bytes_view *a, const struct bytes_view *b)
{
    for (size_t at = 0; a->len == b->len && at < a->len; at += ROW_HASH_PART_BYTES) {
        size_t len = a->len - at < ROW_HASH_PART_BYTES ? a->len - at : ROW_HASH_PART_BYTES;
        if (memcmp(view_data(a) + at, view_data(b) + at, len) != 0)
            return false;
        task_tick(task, TASK_BYTES(len));
    }
    return a->len == b->len;
}

/* Returns true if the version's block shows that a blob need not be read for a comparison. */
static bool has_other_length(const struct lsm_found *f, uint32_t column_id, uint32_t len)
{
    const struct enc_chunk *c = f->block ? sst_block_column(f->block, column_id) : NULL;
    if (!c || c->in_pages || !enc_is_blob(c, f->row))
        return false;
    struct datum stored = enc_get(c, f->row);
    struct sst_blob_ref blob;
    struct bytes_view bytes;
    memcpy(&bytes, &stored.u, sizeof bytes);
    return sst_blob_ref_read(view_data(&bytes), bytes.len, &blob) && blob.len != len;
}

/* Sets s->is_done and s->reference if the version `previous` has `value` in the column. */
static int compare_with(struct search *s, const struct lsm_found *previous,
                        const struct bytes_view *value, struct err *err)
{
    if (has_other_length(previous, s->column_id, value->len))
        return 0;
    const struct enc_chunk *c =
        previous->block ? sst_block_column(previous->block, s->column_id) : NULL;
    bool may_fetch =
        previous->node ? mem_node_inherits(previous->node) : c && enc_is_blob(c, previous->row);
    if ((may_fetch && scan_memory_reserve(s->task, value->len, &s->charged_bytes, err)) ||
        read_column(s, previous, err))
        return err->code;
    if (s->is_reference) {
        if (row_reference_read(&s->value, &s->reference) && s->reference.len != value->len)
            return 0;
        if (lsm_inherit_resolve(s->task, s->version, s->column_id, s->arena, &s->value, err))
            return err->code;
    }
    s->is_done = !s->value.null && s->value.kind == PHYS_BYTES &&
                 is_equal(s->task, &s->value.u.bytes, value);
    if (s->is_done && !s->is_reference)
        s->reference = row_reference_of(s->task, value, previous->ts);
    return 0;
}

static int shorten_row(struct task *task, const struct lsm_inherit *version,
                       const struct lsm_found *previous, struct row_reader reader, struct buf *out,
                       struct err *err)
{
    struct buf ids = {0}, body = {.task = task};
    struct arena arena;
    struct datum value;
    uint32_t id;
    int code = 0, got = 0;
    const uint8_t *copied = reader.at;
    arena_init(&arena, NULL);
    row_begin(&body);
    for (const uint8_t *at = reader.at; !code && (got = row_next(&reader, &id, &value)) > 0;
         at = reader.at) {
        if (value.kind != PHYS_BYTES || value.null ||
            value.u.bytes.len < OPTIMIZATION(inherited_value_bytes) ||
            kv_schema_column(version->snapshot->schema->schema, id) < 0)
            continue;
        struct search s = {.task = task, .version = version, .column_id = id, .arena = &arena};
        code = compare_with(&s, previous, &value.u.bytes, err);
        arena_reset(&arena);
        scan_memory_set(&s.charged_bytes, 0);
        if (!s.is_done)
            continue;
        uint8_t reference[ROW_REFERENCE_BYTES];
        row_reference_write(&s.reference, reference);
        value.u.bytes = view_of(reference, sizeof reference);
        buf_put(&body, copied, (size_t)(at - copied));
        row_append(&body, id, &value);
        buf_put_le32(&ids, id);
        copied = reader.at;
    }
    if (!code && !got && ids.len) {
        buf_put(&body, copied, (size_t)(reader.end - copied));
        row_join(&(struct row_parts){ids.data, (uint32_t)(ids.len / 4), body.data, body.len}, out);
    }
    arena_done(&arena);
    buf_done(&ids);
    buf_done(&body);
    return got < 0 ? fail_corrupt(version, err) : code;
}

int lsm_inherit_shorten(struct task *task, const struct lsm_inherit *version, const uint8_t *row,
                        size_t len, struct buf *out, struct err *err)
{
    struct sst_reads reads = {0};
    struct lsm_inherit cached = *version;
    struct lsm_found previous;
    struct row_reader reader;
    cached.reads = &reads;
    if (!row_reader_init(&reader, row, len))
        return fail_corrupt(version, err);
    if (!row_has_long_value(row, len, (uint64_t)OPTIMIZATION(inherited_value_bytes)))
        return 0;
    int code = lsm_find(task, version->snapshot, version->key, version->key_len, version->ts,
                        SST_ALL_COLUMNS, &reads, &previous, err);
    if (!code && lsm_found_any(&previous) && !lsm_found_deleted(&previous))
        code = shorten_row(task, &cached, &previous, reader, out, err);
    lsm_found_done(&previous);
    return code;
}
