/* lsm_history.c: merges the memtables and sorted runs of a snapshot into one stream of row
 * versions. */
#include "storage/lsm/transfer/lsm_history.h"

#include <stdlib.h>

#include "base/mem.h"
#include "base/sort.h"
#include "storage/lsm/lsm_read.h"

/* The costs that are reported to task_tick. */
enum { TICK_PASS = 2, TICK_ROW = 10, TICK_BLOCK = 500 };

/* A cursor over one memtable or sorted run, positioned on a row version. */
struct source {
    const struct lsm_run *run; /* The sorted run, or NULL if the source is a memtable. */
    size_t file_at;
    struct sst_index *index;
    uint32_t block_at;
    struct lsm_found at; /* The current position. It is empty once the source is exhausted. */
    struct history_version version;
    struct buf key;
    /* If the source is the tombstone log, these are its current version and the following ones. */
    const struct history_version *dropped;
    size_t dropped_count;
};

struct walk {
    struct task *task;
    const struct lsm_snapshot *snapshot;
    const struct history_range *range;
    hlc_time above;     /* Versions at or below this timestamp are skipped. */
    struct buf dropped; /* A sorted array of struct history_version from the tombstone log. */
    struct source *sources;
    size_t n_sources;
    struct buf key, row; /* `key` and `ts` identify the last version that was processed. */
    hlc_time ts;
    bool is_for_move; /* Tombstones keep the key to which their row has moved. */
    bool skips_files;
};

static bool is_wanted(const struct walk *w, hlc_time min_ts, hlc_time max_ts)
{
    return max_ts > w->above && min_ts <= w->range->ts;
}

static bool is_beyond_end(const struct walk *w, const uint8_t *key, size_t key_len)
{
    return w->range->end && key_compare(key, key_len, w->range->end, w->range->end_len) >= 0;
}

static void seek_wanted_node(struct walk *w, struct source *s, const struct mem_node *n)
{
    for (; n && !is_wanted(w, n->ts, n->ts); n = mem_node_next(n)) {
        task_tick(w->task, TICK_PASS);
        if (is_beyond_end(w, mem_node_key(n), n->key_len))
            break;
    }
    s->at.node = n;
    if (n)
        s->version =
            (struct history_version){.ts = n->ts, .key = mem_node_key(n), .key_len = n->key_len};
}

static void drop_index(struct source *s)
{
    if (s->index)
        sst_cached_unref(&s->index->cached);
    s->index = NULL;
}

/* Loads the run's next block that can contain requested versions. Leaves s->at empty if there is
 * none. */
static int load_block(struct walk *w, struct source *s, struct err *err)
{
    const struct history_range *r = w->range;
    lsm_found_done(&s->at);
    for (; s->file_at < s->run->n_files; s->file_at++, drop_index(s)) {
        struct lsm_file *f = s->run->files[s->file_at];
        if (!is_wanted(w, f->meta.min_ts, f->meta.max_ts) ||
            is_beyond_end(w, f->meta.min_key, f->meta.min_key_len) ||
            key_compare(f->meta.max_key, f->meta.max_key_len, r->after, r->after_len) < 0)
            continue;
        if (!s->index) {
            if (sst_file_index(w->task, f->sst, NULL, &s->index, err))
                return err->code;
            s->block_at = sst_index_seek_version(s->index, r->after, r->after_len, r->after_ts);
        }
        while (s->block_at < s->index->n_blocks) {
            struct sst_index_entry e = sst_index_get(s->index, s->block_at++);
            if (!is_wanted(w, e.min_ts, e.max_ts))
                continue;
            task_tick(w->task, TICK_BLOCK);
            s->at.file = f;
            return sst_file_block_uncached(w->task, f->sst, &e, &s->at.block, err);
        }
    }
    return 0;
}

static int advance(struct walk *w, struct source *s, struct err *err)
{
    if (s->dropped) {
        if (--s->dropped_count)
            s->version = *++s->dropped;
        return 0;
    }
    if (!s->run) {
        seek_wanted_node(w, s, mem_node_next(s->at.node));
        return 0;
    }
    do {
        task_tick(w->task, TICK_PASS);
        if (!s->at.block || ++s->at.row == s->at.block->n_rows) {
            int code = load_block(w, s, err);
            if (code || !s->at.block)
                return code;
        }
        s->at.ts = sst_block_ts(s->at.block, s->at.row);
    } while (!is_wanted(w, s->at.ts, s->at.ts));
    buf_reset(&s->key);
    sst_block_key(s->at.block, s->at.row, &s->key);
    s->version =
        (struct history_version){.ts = s->at.ts, .key = s->key.data, .key_len = s->key.len};
    return 0;
}

static int open_sources(struct walk *w, struct err *err)
{
    const struct lsm_snapshot *snapshot = w->snapshot;
    const struct history_range *r = w->range;
    int code = 0;
    w->sources = mem_zalloc(snapshot->n_mems + snapshot->version->n_runs + 1, sizeof *w->sources);
    const struct history_version *dropped = (const struct history_version *)w->dropped.data;
    if (w->dropped.len)
        w->sources[w->n_sources++] =
            (struct source){.version = *dropped,
                            .dropped = dropped,
                            .dropped_count = w->dropped.len / sizeof *dropped};
    for (size_t i = 0; i < snapshot->n_mems; i++) {
        const struct memtable *m = snapshot->mems[i];
        if (atomic_load_explicit(&m->max_ts, memory_order_relaxed) > w->above)
            seek_wanted_node(w, &w->sources[w->n_sources++],
                             memtable_seek(m, r->after, (uint32_t)r->after_len, r->after_ts));
    }
    for (size_t i = 0; i < snapshot->version->n_runs && !code && !w->skips_files; i++) {
        struct source *s = &w->sources[w->n_sources++];
        s->run = &snapshot->version->runs[i];
        code = advance(w, s, err);
    }
    return code;
}

static struct source *find_first(const struct walk *w)
{
    struct source *first = NULL;
    for (struct source *s = w->sources; s < w->sources + w->n_sources; s++)
        if ((s->dropped_count || lsm_found_any(&s->at)) &&
            (!first || history_compare(&s->version, &first->version) < 0))
            first = s;
    return first && !is_beyond_end(w, first->version.key, first->version.key_len) ? first : NULL;
}

static int put_version(struct walk *w, const struct source *s, struct buf *out, struct err *err)
{
    const struct history_range *r = w->range;
    struct history_version v = s->version;
    int cmp = key_compare(v.key, v.key_len, w->key.data, w->key.len);
    /* Skip a version that an earlier page returned, that duplicates one from another source, or
     * that was already superseded at range->floor. */
    if (cmp < 0 || (cmp == 0 && (v.ts >= w->ts || w->ts <= r->floor)))
        return 0;
    buf_reset(&w->key);
    buf_put(&w->key, v.key, v.key_len);
    w->ts = v.ts;
    v.kind = s->dropped || lsm_found_deleted(&s->at) ? HISTORY_DELETE
             : v.ts <= r->known                      ? HISTORY_KNOWN
                                                     : HISTORY_PUT;
    if (v.kind == HISTORY_DELETE && v.ts <= r->floor && !w->above)
        return 0;
    if (v.kind == HISTORY_PUT || w->is_for_move) {
        const struct kv_schema *schema = w->snapshot->schema->schema;
        buf_reset(&w->row);
        if (lsm_found_append(w->task, w->snapshot, &s->at, schema, NULL, &w->row, err))
            return err->code;
        v.row = w->row.data;
        v.row_len = w->row.len;
        task_tick(w->task, schema->n_columns * (1 + schema->n_columns / 64u));
    }
    history_put(out, &v);
    return 0;
}

static int read_page(struct walk w, size_t bytes_max, struct buf *out, bool *last, struct err *err)
{
    struct task *task = w.task;
    struct source *s = NULL;
    w.row.task = task;
    w.ts = w.range->after_ts;
    buf_put(&w.key, w.range->after, w.range->after_len);
    int code = open_sources(&w, err);
    while (!code && (s = find_first(&w)) && out->len < bytes_max) {
        task_tick(task, TICK_ROW);
        code = put_version(&w, s, out, err);
        if (!code)
            code = advance(&w, s, err);
    }
    *last = !s;
    for (size_t i = 0; i < w.n_sources; i++) {
        lsm_found_done(&w.sources[i].at);
        drop_index(&w.sources[i]);
        buf_done(&w.sources[i].key);
    }
    free(w.sources);
    buf_done(&w.key);
    buf_done(&w.row);
    return code;
}

int lsm_history_read(struct task *task, struct lsm_snapshot *snapshot,
                     const struct history_range *range, size_t bytes_max, struct buf *out,
                     bool *last, struct err *err)
{
    struct walk w = {.task = task,
                     .snapshot = snapshot,
                     .range = range,
                     .above = range->floor == range->known ? range->known : 0};
    return read_page(w, bytes_max, out, last, err);
}

int lsm_history_read_spans(struct task *task, struct lsm_snapshot *snapshot, struct lsm_spans spans,
                           bool skips_files, size_t bytes_max, struct buf *out, struct err *err)
{
    for (const struct kv_span *span = spans.items; span < spans.items + spans.count; span++) {
        struct history_range range = {.ts = HLC_MAX,
                                      .after_ts = HLC_MAX,
                                      .after = span->start,
                                      .after_len = span->start_len,
                                      .end = span->end,
                                      .end_len = span->end_len};
        struct walk w = {task, snapshot, &range, .is_for_move = true, .skips_files = skips_files};
        bool is_complete;
        if (read_page(w, bytes_max, out, &is_complete, err))
            return err->code;
        if (!is_complete)
            return err_set(err, ERR_PROGRAM_LIMIT_EXCEEDED,
                           "the rows of physical table %llu are too large to move in memory",
                           (unsigned long long)snapshot->schema->schema->id);
    }
    return 0;
}

/* ---- changes whose tombstones have been dropped ---- */

static int compare_versions(const void *a, const void *b, void *ctx)
{
    return history_compare(a, b);
}

/* The manifest changes before the tablet does, so the log covers all that the snapshot lacks. */
int lsm_history_read_changes(struct task *task, struct lsm *lsm, const struct history_range *range,
                             struct buf *out, uint8_t *flags, struct err *err)
{
    struct lsm_snapshot *snapshot = lsm_snapshot_take(lsm);
    struct walk w = {.task = task, .snapshot = snapshot, .range = range};
    struct history_version v;
    struct buf log = {0};
    bool is_last = false;
    if (!snapshot->has_pending &&
        manifest_tombstones(lsm->node->manifest, lsm->id, range->known, &log))
        w.above = range->known;
    for (struct buf_reader in = buf_reader_of(log.data, log.len); history_take(&in, &v);)
        if (is_wanted(&w, v.ts, v.ts))
            buf_put(&w.dropped, &v, sizeof v);
    if (w.dropped.len)
        sort_stable(w.dropped.data, w.dropped.len / sizeof v, sizeof v, compare_versions, NULL,
                    NULL);
    int code = read_page(w, HISTORY_PAGE_BYTES, out, &is_last, err);
    *flags |= (w.above ? HISTORY_CHANGES_ONLY : 0) | (is_last ? HISTORY_LAST : 0);
    lsm_snapshot_release(snapshot);
    buf_done(&w.dropped);
    buf_done(&log);
    return code;
}

void lsm_history_expect_files(struct lsm *lsm, hlc_time ts)
{
    lsm->received_ts = ts;
}
