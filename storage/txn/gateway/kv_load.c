/* kv_load.c: follows the highest key of a load, and moves the range above it. */
#include <stdlib.h>

#include "base/config/optimization.h"
#include "base/mem.h"
#include "storage/kv_availability.h"
#include "storage/kv_load.h"
#include "storage/kv_range_stats.h"
#include "storage/tablet/store_regions.h"
#include "storage/txn/gateway/kv_batch.h"

/* A piece of the load, which goes to one group, has this many times tablet_size_max. */
enum { PIECE_TABLETS_MIN = 2, PIECE_TABLETS_MAX = 8 };

struct kv_load {
    const struct kv_schema *table;
    uint64_t tablet_bytes_max;
    struct buf above;                  /* The lowest key above all inserted ones. */
    uint64_t piece_bytes, total_bytes; /* Only the rows that have raised `above` count. */
    uint32_t first_group;              /* The group that had the table's end, once that has left. */
    uint32_t piece_count;
    uint64_t node_bytes[NODE_SET_MAX + 1];
};

struct kv_load *kv_load_create(const struct kv_schema *table, uint64_t tablet_bytes_max)
{
    struct kv_load *load = mem_zalloc(1, sizeof *load);
    load->table = table;
    load->tablet_bytes_max = tablet_bytes_max;
    return load;
}

void kv_load_destroy(struct kv_txn *txn, struct kv_load *load)
{
    if (!load)
        return;
    if (txn)
        txn->load = NULL;
    buf_done(&load->above);
    free(load);
}

void kv_load_note_write(struct kv_load *load, const struct kv_write *write)
{
    if (write->schema->id != load->table->id)
        return;

    uint32_t appended_count = 0;
    for (const struct bytes_view *key = write->keys; key < write->keys + write->n_rows; key++) {
        if (load->above.len &&
            key_compare(view_data(key), key->len, load->above.data, load->above.len) < 0)
            continue;
        buf_reset(&load->above);
        buf_put(&load->above, view_data(key), key->len);
        buf_put_u8(&load->above, 0);
        appended_count++;
    }
    if (!appended_count)
        return;

    struct arena arena;
    arena_init(&arena, NULL);
    load->piece_bytes += kv_write_measure(write, &arena) / write->n_rows * appended_count;
    arena_done(&arena);
}

/* Returns the group of the tablespace whose nodes have received the least, which may be `present`.
 * Groups on the same nodes take turns. */
static uint32_t choose_group(struct kv *kv, const struct kv_load *load, uint32_t present)
{
    uint32_t groups[PLACE_DATA_GROUPS_MAX];
    uint32_t count =
        store_tablespace_groups(kv->store, store_group_tablespace(kv->store, present), groups);
    uint32_t best = present;
    uint64_t least_bytes = UINT64_MAX;
    for (uint32_t i = 0; i < count; i++) {
        uint32_t group = groups[(load->table->id + load->piece_count + i) % count];
        struct node_set holders = store_group_holders(kv->store, group);
        bool is_fit = kv_group_has_leader(kv, group);
        uint64_t bytes = 0;
        for (uint32_t node = 0; (node = node_set_next(holders, node));) {
            bytes += load->node_bytes[node];
            is_fit &= !store_report_of(kv->store, node).disk_full;
        }

        if (is_fit && bytes < least_bytes) {
            best = group;
            least_bytes = bytes;
        }
    }

    bool has_same_nodes = node_set_equal(store_group_holders(kv->store, best),
                                         store_group_holders(kv->store, present));
    return has_same_nodes ? present : best;
}

/* Makes the end of the table a tablet, and returns whether that is almost empty. The rows of other
 * statements would be frozen while the target's nodes fetch them. */
static bool split_off_if_empty(struct task *task, struct kv *kv, struct kv_range *end)
{
    struct err ignored;
    uint32_t done_count;
    if (kv_range_define(task, kv, (struct kv_ranges){end, 1}, &done_count, &ignored) || !done_count)
        return false;

    struct arena arena;
    struct kv_range_report report;
    bool is_empty = false;
    arena_init(&arena, NULL);
    int code = kv_range_report(task, kv, end->group, UINT64_MAX, &arena, &report, &ignored);
    for (uint32_t i = 0; !code && i < report.count; i++) {
        const struct kv_range *range = &report.items[i].range;
        if (range->storage == end->storage && !range->span.end &&
            !key_compare(range->span.start, range->span.start_len, end->span.start,
                         end->span.start_len))
            is_empty = report.items[i].bytes <= (uint64_t)OPTIMIZATION(direct_move_bytes);
    }
    arena_done(&arena);
    return is_empty;
}

/* Pieces grow with the load, so that a large table has few of them. */
static bool is_piece_full(struct kv *kv, const struct kv_load *load)
{
    uint64_t tablet_count = load->piece_bytes / load->tablet_bytes_max;
    uint32_t node_count = node_set_count(store_nodes_serving(kv->store));
    return tablet_count >= PIECE_TABLETS_MAX ||
           (tablet_count >= PIECE_TABLETS_MIN &&
            load->piece_bytes * node_count >= load->total_bytes);
}

void kv_load_advance(struct task *task, struct kv_txn *txn, struct kv_load *load, bool has_ended)
{
    struct kv *kv = txn->kv;
    txn->load = load;
    if (has_ended ? !load->first_group : !is_piece_full(kv, load))
        return;

    struct kv_range end = {
        .storage = load->table->id,
        .span = {.start = load->above.data, .start_len = (uint32_t)load->above.len}};
    end.group = kv_range_group_of(kv, load->table, 0, end.span.start, end.span.start_len);
    struct node_set holders = store_group_holders(kv->store, end.group);
    for (uint32_t node = 0; (node = node_set_next(holders, node));)
        load->node_bytes[node] += load->piece_bytes;
    load->total_bytes += load->piece_bytes;
    load->piece_bytes = 0;
    load->piece_count++;

    /* Later inserts should commit in one group with those into the table's indexes again. */
    uint32_t target = has_ended ? load->first_group : choose_group(kv, load, end.group);
    if (target == end.group || !split_off_if_empty(task, kv, &end))
        return;

    struct err ignored;
    uint32_t done_count;
    load->first_group = load->first_group ? load->first_group : end.group;
    (void)!kv_range_move(task, kv, (struct kv_ranges){&end, 1}, target, &done_count, &ignored);
}
