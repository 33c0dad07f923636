/* lsm_scan_summary.c: summarizes blocks from their index entries and zone maps. */
#include "storage/lsm/lsm_scan_summary.h"

#include "storage/lsm/lsm_scan_int.h"

enum { SUMMARY_ROWS = 2, SUMMARY_BLOCKS_MAX = 1024 };

/* The bounds of a column in one or more blocks. They are null if all its values are. */
struct bounds {
    struct datum min, max;
};

void lsm_scan_allow_summaries(struct lsm_scan *scan)
{
    const struct lsm_scan_spec *spec = &scan->spec;
    bool has_extra_columns = spec->with_key || spec->with_span || spec->with_ts || spec->with_row;
    scan->may_summarize = !spec->reverse && !has_extra_columns;
    for (uint16_t i = 0; i < spec->n_columns; i++)
        scan->may_summarize &= phys_is_integer(scan->columns[i].kind);
}

uint64_t lsm_scan_take_omitted_rows(struct lsm_scan *scan)
{
    uint64_t rows = scan->omitted_rows;
    scan->omitted_rows = 0;
    return rows;
}

/* Returns false if the bounds of the column in the source's block of `rows` rows are unknown. */
static bool read_bounds(const struct scan_source *s, const struct scan_column *column,
                        uint32_t rows, struct bounds *out)
{
    uint32_t null_count = 0;
    bool has_bounds = false;
    struct datum null = datum_null((enum phys_kind)column->kind);
    *out = (struct bounds){null, null};
    if (!sst_zones_get(s->zones, column->id, s->index->first_block + s->block_at, &null_count,
                       &has_bounds, &out->min, &out->max)) {
        /* The column is newer than the file. */
        *out = (struct bounds){column->absent, column->absent};
        return true;
    }
    return has_bounds ? out->min.kind == column->kind : null_count == rows;
}

/* Sets *is_whole to whether the scan would return every row of the source's next block, and their
 * bounds are known. The block must end before `end`, unless that is NULL. */
static int check_block(struct task *task, struct lsm_scan *scan, struct scan_source *s,
                       const struct bytes_view *end, bool *is_whole, struct err *err)
{
    *is_whole = false;
    if (s->ended || s->block)
        return 0;

    struct sst_index_entry e = sst_index_get(s->index, s->block_at);
    bool is_visible =
        (e.flags & SST_FLAG_SETTLED) && !(e.flags & SST_FLAG_CHAIN) && e.max_ts <= scan->spec.ts;
    bool is_alone = !end || key_compare(e.last_key, e.last_len, view_data(end), end->len) < 0;
    if (!is_visible || !is_alone || e.rows < SUMMARY_ROWS)
        return 0;
    if (scan->spec.n_columns && !s->zones &&
        sst_file_zones(task, s->run->files[s->file_at]->sst, &scan->reads, &s->zones, err))
        return err->code;

    struct bounds bounds;
    *is_whole = true;
    for (uint16_t i = 0; *is_whole && i < scan->spec.n_tests; i++)
        *is_whole = scan_zone_passes_all(scan, s, i, e.rows);
    for (uint16_t i = 0; *is_whole && i < scan->spec.n_columns; i++)
        *is_whole = read_bounds(s, &scan->columns[i], e.rows, &bounds);
    return 0;
}

/* Widens the bounds of all columns by those of the source's block, and returns its row count. */
static uint32_t add_block(const struct lsm_scan *scan, const struct scan_source *s,
                          struct bounds *totals)
{
    uint32_t rows = sst_index_get(s->index, s->block_at).rows;
    for (uint16_t i = 0; i < scan->spec.n_columns; i++) {
        struct bounds block, *total = &totals[i];
        if (!read_bounds(s, &scan->columns[i], rows, &block) || block.min.null)
            continue;
        if (total->min.null || datum_integer(&block.min) < datum_integer(&total->min))
            total->min = block.min;
        if (total->max.null || datum_integer(&block.max) > datum_integer(&total->max))
            total->max = block.max;
    }
    return rows;
}

static struct batch *make_batch(const struct lsm_scan *scan, struct bounds *totals,
                                struct mem_account *account)
{
    struct batch *batch = batch_create(scan->spec.n_columns, account);
    batch->n_rows = SUMMARY_ROWS;
    for (uint16_t i = 0; i < scan->spec.n_columns; i++) {
        struct vec *column = &batch->cols[i];
        vec_alloc(column, (enum phys_kind)scan->columns[i].kind, SUMMARY_ROWS, batch->arena);
        column->dec_scale = scan->columns[i].dec_scale;
        totals[i].min.dec_scale = totals[i].max.dec_scale = column->dec_scale;
        vec_put(column, 0, &totals[i].min, batch->arena);
        vec_put(column, 1, &totals[i].max, batch->arena);
    }
    return batch;
}

int scan_take_summary(struct task *task, struct lsm_scan *scan, struct scan_source *s,
                      const struct bytes_view *end, struct mem_account *account, struct batch **out,
                      struct err *err)
{
    bool is_whole;
    if (check_block(task, scan, s, end, &is_whole, err))
        return err->code;
    if (!is_whole)
        return 0;
    if (scan->n_pending)
        return scan_emit_pending(task, scan, account, out, err); /* The summary comes next. */

    arena_reset(&scan->scratch);
    struct bounds *totals = arena_array(&scan->scratch, struct bounds, scan->spec.n_columns + 1U);
    for (uint16_t i = 0; i < scan->spec.n_columns; i++)
        totals[i].min = totals[i].max = datum_null((enum phys_kind)scan->columns[i].kind);

    uint64_t rows = 0;
    uint32_t block_count = 0;
    for (; is_whole && block_count < SUMMARY_BLOCKS_MAX; block_count++) {
        rows += add_block(scan, s, totals);
        if (scan_source_skip_block(task, scan, s, err) ||
            check_block(task, scan, s, end, &is_whole, err))
            return err->code;
    }
    if (task->core)
        task_tick(task, block_count * (1U + scan->spec.n_columns + scan->spec.n_tests) / 4);

    scan->stats.blocks_pruned += block_count;
    scan->stats.versions_seen += rows;
    scan->stats.rows_out += SUMMARY_ROWS;
    scan->omitted_rows += rows - SUMMARY_ROWS;
    *out = make_batch(scan, totals, account);
    return 0;
}
