/* kv_load.c: moves the range above the highest key of a load. */
#include "storage/txn/gateway/kv_load_int.h"

#include "base/config/optimization.h"
#include "storage/kv_availability.h"
#include "storage/kv_range_stats.h"
#include "storage/tablet/store_regions.h"
#include "storage/txn/gateway/kv_private_range.h"

/* A piece of the load, which goes to one group, has this many times tablet_size_max. */
enum { PIECE_TABLETS_MIN = 2, PIECE_TABLETS_MAX = 8 };
enum { SHUFFLED_PIECES_MAX = 6 }; /* Tests also spread this many over groups on the same nodes. */

/* Returns the group of the tablespace whose nodes have received the least, which may be `present`.
 * Groups on the same nodes take turns. */
static uint32_t choose_group(struct kv *kv, const struct kv_load *load, uint32_t present)
{
    uint32_t groups[TXN_GROUP_ID_MAX];
    bool is_index = load->table->home != load->table->id; /* See ranges.md, N16. */
    uint32_t count = is_index ? kv_range_add_members(kv, load->table, groups, 0)
                              : store_tablespace_groups(
                                    kv->store, store_group_tablespace(kv->store, present), groups);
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

    bool is_shuffled = OPTIMIZATION(shuffle_ranges) && load->piece_count <= SHUFFLED_PIECES_MAX;
    bool has_same_nodes = node_set_equal(store_group_holders(kv->store, best),
                                         store_group_holders(kv->store, present));
    return has_same_nodes && !is_shuffled ? present : best;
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

/* Returns the group to which the end of the table should go now and sets *out, or returns 0. */
static uint32_t end_piece(struct kv *kv, struct kv_load *load, bool has_ended, struct kv_range *out)
{
    if (has_ended ? !load->first_group : !is_piece_full(kv, load))
        return 0;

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
    *out = end;
    return target == end.group ? 0 : target;
}

void kv_load_advance(struct task *task, struct kv_txn *txn, struct kv_load *load, bool has_ended)
{
    struct kv *kv = txn->kv;
    struct kv_range end;
    txn->load = load;
    uint32_t target = end_piece(kv, load, has_ended, &end);
    if (!target || !split_off_if_empty(task, kv, &end))
        return;

    struct err ignored;
    uint32_t done_count;
    load->first_group = load->first_group ? load->first_group : end.group;
    (void)!kv_range_move(task, kv, (struct kv_ranges){&end, 1}, target, &done_count, &ignored);
}

/* ---- new tables ---- */

void kv_load_spread_new(struct kv_txn *txn, storage_id storage, uint64_t tablet_bytes_max)
{
    struct kv_private *table = kv_txn_private(txn, storage);
    if (tablet_bytes_max && table->schema->n_shards == 1)
        table->load = kv_load_create(table->schema, tablet_bytes_max);
}

int kv_load_advance_new(struct task *task, struct kv_txn *txn, struct kv_private *table,
                        bool has_ended, struct err *err)
{
    /* The load does not know the keys of ordinary writes. */
    if (!table->load || table->plain_rows || txn->commit.doomed)
        return 0;

    struct kv_range end;
    uint32_t target = end_piece(txn->kv, table->load, has_ended, &end);
    if (!target)
        return 0;
    table->load->first_group = table->schema->groups[0];
    return kv_private_assign(task, txn, table, &end, target, err);
}
