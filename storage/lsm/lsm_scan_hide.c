/* lsm_scan_hide.c: lets a scan skip superseded rows in bulk.
 *
 * After an UPDATE or DELETE of many rows, a newer sorted run has the same keys as an older one, and
 * an ordinary merge would stop at each key. This optimization advances the older source past all
 * rows that the newer source's block supersedes. That block then overlaps no other source and can
 * be returned in whole slices.
 */
#include "storage/lsm/lsm_scan_int.h"

enum {
    COMPARED_ROWS = 512,
    HIDDEN_UNITS = 64 /* The number of skipped rows that cost one unit of task_tick. */
};

static bool is_word(const struct enc_chunk *c)
{
    return (c->kind == PHYS_INT32 || c->kind == PHYS_INT64) && !c->null_count;
}

static bool has_words(const struct sst_block *a, const struct sst_block *b)
{
    for (uint16_t i = 0; i < a->keys->n_parts; i++)
        if (!is_word(a->key[i]) || !is_word(b->key[i]))
            return false;
    return true;
}

/* Returns the lowest of the `n` rows that the scan reaches after `skip` rows of the source. */
static uint32_t row_after(const struct scan_source *s, bool is_backward, uint32_t skip, uint32_t n)
{
    return is_backward ? s->row + 1 - skip - n : s->row + skip;
}

/* Compares `n` rows of the two sources, starting `skip` rows after their current positions. Returns
 * the length of the prefix in which the integer keys are equal. The comparison goes column by
 * column. */
static uint32_t count_same_words(const struct scan_source *a, const struct scan_source *b,
                                 bool is_backward, uint32_t skip, uint32_t n)
{
    int64_t of_a[COMPARED_ROWS], of_b[COMPARED_ROWS];
    for (uint16_t i = 0; n && i < a->block->keys->n_parts; i++) {
        size_t width = phys_width[a->block->key[i]->kind], same = 0;
        enc_decode(a->block->key[i], row_after(a, is_backward, skip, n), NULL, n, of_a);
        enc_decode(b->block->key[i], row_after(b, is_backward, skip, n), NULL, n, of_b);
        if (memcmp(of_a, of_b, n * width) == 0)
            continue;
        size_t at = is_backward ? n * width - 1 : 0;
        for (; ((const uint8_t *)of_a)[at] == ((const uint8_t *)of_b)[at]; same++)
            at = is_backward ? at - 1 : at + 1;
        n = (uint32_t)(same / width);
    }
    return n;
}

static uint32_t count_same_bytes(const struct scan_source *a, const struct scan_source *b,
                                 bool is_backward, uint32_t most)
{
    struct sst_keys of_a = {0}, of_b = {0};
    uint32_t n = 0;
    for (; n < most; n++) {
        const uint8_t *x = sst_keys_get(&of_a, a->block, row_after(a, is_backward, n, 1));
        const uint8_t *y = sst_keys_get(&of_b, b->block, row_after(b, is_backward, n, 1));
        if (key_compare(x, of_a.width, y, of_b.width) != 0)
            break;
    }
    sst_keys_done(&of_a);
    sst_keys_done(&of_b);
    return n;
}

static uint32_t count_same(const struct scan_source *a, const struct scan_source *b,
                           bool is_backward)
{
    uint32_t left_a = is_backward ? a->row + 1 : a->block->n_rows - a->row;
    uint32_t left_b = is_backward ? b->row + 1 : b->block->n_rows - b->row;
    uint32_t most = left_a < left_b ? left_a : left_b, n = 0;
    if (!has_words(a->block, b->block))
        return count_same_bytes(a, b, is_backward, most < BATCH_ROWS ? most : BATCH_ROWS);
    for (uint32_t step = 32; n < most; step = step < COMPARED_ROWS ? 4 * step : step) {
        uint32_t asked = most - n < step ? most - n : step;
        uint32_t same = count_same_words(a, b, is_backward, n, asked);
        n += same;
        if (same < asked)
            break;
    }
    return n;
}

/* Returns whether every row in the block `newer` supersedes the row with the same key in the block
 * `older`, if there is one. This holds if both blocks have one version per key, and all rows of
 * `newer` are visible to the scan and newer than all rows of `older`. */
static bool hides(const struct lsm_scan *scan, const struct sst_block *newer,
                  const struct sst_block *older)
{
    return !newer->first && !older->first && newer->max_ts <= scan->spec.ts &&
           newer->min_ts > older->max_ts;
}

int scan_pass_hidden(struct task *task, struct lsm_scan *scan, struct err *err)
{
    const struct scan_source *newer = NULL;
    int code = 0;
    for (struct scan_source *s = scan->sources; s < scan->sources + scan->n_sources && !code; s++) {
        if (!s->is_first || s->mem || (code = scan_source_load(task, scan, s, err)))
            continue;
        if (!newer || !hides(scan, newer->block, s->block)) {
            newer = newer ? newer : s;
            continue;
        }
        uint32_t n = count_same(newer, s, scan->spec.reverse);
        scan->stats.versions_seen += n;
        task_tick(task, 1 + n / HIDDEN_UNITS);
        code = scan_source_at(task, scan, s, s->row + (scan->spec.reverse ? -(int64_t)n : n), err);
    }
    return code;
}
