/* lsm_scan_position.c: finds the position in a block of the key on which another source stands.
 *
 * The position of a row of a loaded block is cached by the row's number (sst_row_positions.h). Any
 * other position is cached by its key (sst_positions.h), and so outlasts the flush of a memtable.
 */
#include "storage/lsm/lsm_scan_int.h"

struct sst_older_block scan_name_block(const struct scan_source *s)
{
    return sst_row_positions_name(s->block, s->index->first_block + s->block_at);
}

struct sst_row_positions *scan_open_row_positions(struct scan_source *other)
{
    if (other->block && !other->row_positions && OPTIMIZATION(cached_key_positions))
        other->row_positions =
            sst_row_positions_pin(other->run->files[other->file_at]->sst, other->block);
    return other->row_positions;
}

static bool is_past_block(const struct lsm_scan *scan, const struct scan_source *s,
                          const struct scan_source *other)
{
    struct sst_index_entry e = sst_index_get(s->index, s->block_at);
    return scan->spec.reverse
               ? key_compare(other->key, other->key_len, e.first_key, e.first_len) < 0
               : key_compare(other->key, other->key_len, e.last_key, e.last_len) > 0;
}

static bool recall_by_key(const struct lsm_scan *scan, struct scan_source *s,
                          const struct scan_source *other, struct sst_position *out)
{
    if (OPTIMIZATION(cached_key_positions))
        sst_positions_open(&s->positions, s->run->files[s->file_at]->sst, s->block,
                           scan->spec.reverse);
    if (!sst_positions_get(&s->positions, other->key, other->key_len, out))
        return false;
    if (other->mem && other->node == out->hint)
        sst_positions_prefetch(&s->positions);
    return true;
}

static struct sst_position search_key(struct lsm_scan *scan, const struct scan_source *s,
                                      const struct scan_source *other, uint32_t row)
{
    struct sst_probe probe;
    arena_reset(&scan->scratch);
    sst_probe_init(&probe, s->block->keys, other->key, other->key_len, &scan->scratch);
    bool is_found = sst_block_find(s->block, &probe, &row, &scan->bytes);
    return (struct sst_position){row, is_found ? sst_block_key_end(s->block, row) : row,
                                 other->node};
}

struct sst_position scan_locate_key(struct lsm_scan *scan, struct scan_source *s,
                                    struct scan_source *other, uint32_t from)
{
    uint32_t edge = scan->spec.reverse ? 0 : s->block->n_rows;
    struct sst_position position = {edge, edge};
    struct sst_row_positions *rows = scan_open_row_positions(other);
    if ((rows && sst_row_positions_get(rows, other->row, scan_name_block(s), &position)) ||
        is_past_block(scan, s, other))
        return position;
    if (!recall_by_key(scan, s, other, &position)) {
        position = search_key(scan, s, other, from);
        if (!rows && s->positions.cache)
            sst_positions_add(&s->positions, other->key, other->key_len, position);
    }
    if (rows)
        sst_row_positions_set(rows, other->row, scan_name_block(s), position);
    return position;
}
