/* lsm_sample.c: rows and bounds for statistics, without reading all of a tablet.
 *
 * The keys are cut into parts of about equal size, by the blocks of the biggest run or, while most
 * rows are still in memory, by the towers of the skip list; each part gives its first rows, the
 * last one its last. Rows that lie side by side are read together, so a sample costs a block a
 * part. */
#include <stdlib.h>

#include "base/mem.h"
#include "storage/lsm/lsm_int.h"

enum { SAMPLE_PARTS_MAX = 256 };

struct cuts {
    struct buf keys;
    uint32_t ends[SAMPLE_PARTS_MAX];
    uint32_t n;
};

static bool in_span(const struct kv_span *span, const void *key, size_t len)
{
    return key_compare(key, len, span->start, span->start_len) > 0 &&
           ((!span->end && !span->end_len) || key_compare(key, len, span->end, span->end_len) < 0);
}

static bool overlaps(const struct manifest_file *file, const struct kv_span *span)
{
    return key_compare(file->max_key, file->max_key_len, span->start, span->start_len) >= 0 &&
           (!span->end ||
            key_compare(file->min_key, file->min_key_len, span->end, span->end_len) < 0);
}

static struct mem_node *next_on(const struct mem_node *n, uint32_t level)
{
    return atomic_load_explicit(&n->links[level].next, memory_order_acquire);
}

/* Keys of every k-th tower of the highest level that has enough of them. */
static void cut_memtable(const struct memtable *m, const struct kv_span *span, uint32_t parts,
                         struct cuts *cuts)
{
    uint32_t level = MEMTABLE_HEIGHT_MAX, towers = 0, visited = 0;
    while (level > 0 && towers < 2 * parts && visited < 16 * SAMPLE_PARTS_MAX) {
        level--;
        towers = 0;
        for (struct mem_node *n = next_on(m->head, level); n; n = next_on(n, level), visited++)
            towers += in_span(span, mem_node_key(n), n->key_len);
    }
    uint32_t at = 0;
    for (struct mem_node *n = next_on(m->head, level); n; n = next_on(n, level)) {
        if (!in_span(span, mem_node_key(n), n->key_len))
            continue;
        if (cuts->n + 1 >= parts || (uint64_t)at++ * parts < (uint64_t)towers * (cuts->n + 1))
            continue;
        buf_put(&cuts->keys, mem_node_key(n), n->key_len);
        cuts->ends[cuts->n++] = (uint32_t)cuts->keys.len;
    }
}

static int cut(struct task *task, struct lsm_snapshot *s, const struct kv_span *span,
               uint32_t parts, struct cuts *cuts, struct err *err)
{
    const struct memtable *biggest = NULL;
    uint64_t in_files = 0;
    for (size_t i = 0; i < s->n_mems; i++)
        if (!biggest || s->mems[i]->count > biggest->count)
            biggest = s->mems[i];
    for (size_t r = 0; r < s->version->n_runs; r++)
        for (size_t i = 0; i < s->version->runs[r].n_files; i++)
            if (overlaps(&s->version->runs[r].files[i]->meta, span))
                in_files += s->version->runs[r].files[i]->meta.key_count;
    if (biggest && biggest->count > in_files)
        cut_memtable(biggest, span, parts, cuts);
    if (cuts->n) /* The memtable may have only the keys of other tablets. */
        return 0;
    return lsm_snapshot_split(task, s, span, parts, &cuts->keys, cuts->ends, &cuts->n, err);
}

static int read_part(struct task *task, struct lsm_snapshot *s, const struct lsm_sample *sample,
                     const struct kv_span *span, bool last, uint32_t rows, struct err *err)
{
    struct lsm_scan_spec spec = {.schema = sample->schema,
                                 .column_ids = sample->column_ids,
                                 .n_columns = sample->n_columns,
                                 .spans = span,
                                 .n_spans = 1,
                                 .reverse = last,
                                 .ts = HLC_MAX};
    struct lsm_scan *scan = NULL;
    int code = lsm_scan_open(task, s, &spec, &scan, err);
    while (!code && rows) {
        struct batch *b;
        code = lsm_scan_next(task, scan, rows, NULL, &b, err);
        if (code || !b)
            break;
        rows -= batch_count(b) < rows ? batch_count(b) : rows;
        code = sample->take(sample->ctx, b, err);
    }
    if (scan)
        lsm_scan_close(scan);
    return code;
}

int lsm_sample(struct task *task, struct lsm_snapshot *s, const struct lsm_sample *sample,
               struct err *err)
{
    uint32_t parts = sample->n_parts < SAMPLE_PARTS_MAX ? sample->n_parts : SAMPLE_PARTS_MAX;
    struct cuts *cuts = mem_zalloc(1, sizeof *cuts);
    buf_init(&cuts->keys);
    struct kv_span span = sample->span;
    span.start = span.start ? span.start : (const uint8_t *)"";
    int code = cut(task, s, &span, parts, cuts, err);
    uint32_t rows = sample->rows_max / (cuts->n + 1) + 1, at = 0;
    for (uint32_t i = 0; !code && i <= cuts->n; i++) {
        bool last = i == cuts->n;
        span.end = last ? sample->span.end : cuts->keys.data + at;
        span.end_len = last ? sample->span.end_len : cuts->ends[i] - at;
        code = read_part(task, s, sample, &span, !span.end && span.start_len, rows, err);
        span.start = span.end;
        span.start_len = span.end_len;
        at = last ? 0 : cuts->ends[i];
    }
    buf_done(&cuts->keys);
    free(cuts);
    return code;
}

/* ---- cutting a span into parts ---- */

/* Returns the run whose files in the span are the biggest, or NULL if it has no files. Adopted and
 * appended keys are often in other runs than the rest of their tree. */
static const struct lsm_run *find_biggest_run(const struct lsm_snapshot *snapshot,
                                              const struct kv_span *span)
{
    const struct lsm_run *biggest = NULL;
    uint64_t bytes_max = 0;
    for (size_t r = 0; r < snapshot->version->n_runs; r++) {
        const struct lsm_run *run = &snapshot->version->runs[r];
        uint64_t bytes = 0;
        for (size_t i = 0; i < run->n_files; i++)
            if (overlaps(&run->files[i]->meta, span))
                bytes += run->files[i]->meta.size_bytes;

        if (bytes > bytes_max) {
            biggest = run;
            bytes_max = bytes;
        }
    }
    return biggest;
}

/* Cuts by the blocks of the biggest run: good enough, since the rest is small or alike. */
int lsm_snapshot_split(struct task *task, struct lsm_snapshot *snapshot, const struct kv_span *span,
                       uint32_t n, struct buf *keys, uint32_t *ends, uint32_t *n_keys,
                       struct err *err)
{
    *n_keys = 0;
    const struct lsm_run *run = find_biggest_run(snapshot, span);
    if (!run || n < 2)
        return 0;
    uint64_t total = 0, seen = 0;
    for (int pass = 0; pass < 2; pass++) {
        for (size_t i = 0; i < run->n_files; i++) {
            if (!overlaps(&run->files[i]->meta, span))
                continue;
            struct sst_index *index = NULL;
            int code = sst_file_index(task, run->files[i]->sst, NULL, &index, err);
            if (code)
                return code;
            for (uint32_t k = 0; k < index->n_blocks; k++) {
                struct sst_index_entry e = sst_index_get(index, k);
                if ((e.flags & SST_FLAG_CONTINUES) || !in_span(span, e.first_key, e.first_len))
                    continue;
                if (pass == 0) {
                    total += e.size;
                    continue;
                }
                seen += e.size;
                if (*n_keys + 1 < n && seen * n > total * (*n_keys + 1)) {
                    buf_put(keys, e.first_key, e.first_len);
                    ends[(*n_keys)++] = (uint32_t)keys->len;
                }
            }
            sst_cached_unref(&index->cached);
        }
    }
    return 0;
}

/* ---- zone maps ---- */

static void widen(struct kv_zone *z, const struct datum *min, const struct datum *max,
                  struct arena *arena)
{
    if (!z->has_bounds || datum_compare(min, &z->min) < 0)
        z->min = datum_copy(min, arena);
    if (!z->has_bounds || datum_compare(max, &z->max) > 0)
        z->max = datum_copy(max, arena);
    z->has_bounds = true;
}

int lsm_zone_add(struct task *task, struct lsm_snapshot *s, uint32_t column_id, struct arena *arena,
                 struct kv_zone *zone, struct err *err)
{
    for (size_t r = 0; r < s->version->n_runs; r++) {
        for (size_t i = 0; i < s->version->runs[r].n_files; i++) {
            if (zone->file_count == KV_ZONE_FILES_MAX)
                return 0;
            zone->file_count++;

            const struct lsm_file *f = s->version->runs[r].files[i];
            struct sst_zones *zones;
            int code = sst_file_zones(task, f->sst, NULL, &zones, err);
            if (code)
                return code;
            for (uint32_t b = 0; b < zones->n_blocks; b++) {
                struct datum min, max;
                uint32_t nulls;
                bool has;
                if (!sst_zones_get(zones, column_id, b, &nulls, &has, &min, &max))
                    break;
                zone->nulls += nulls;
                if (has)
                    widen(zone, &min, &max, arena);
            }
            zone->rows += f->meta.key_count;
            sst_cached_unref(&zones->cached);
        }
    }
    return 0;
}
