#include "storage/txn/group/kv_size.h"

#include <assert.h>
#include <math.h>
#include <stdlib.h>

#include "base/config/optimization.h"
#include "base/hash.h"
#include "base/mem.h"
#include "storage/kv_reshard.h"
#include "storage/kv_unflushed.h"
#include "storage/tablet/group_activity.h"
#include "storage/tablet/store_sparse.h"
#include "storage/txn/group/owned_stats.h"
#include "storage/txn/group/txn_group.h"

struct size {
    uint64_t storage;
    uint16_t shard;
    uint64_t rows, bytes;
    uint64_t unflushed_rows, unflushed_bytes; /* of them; other nodes do not tell */
    float outdated_share;
};

enum { UPDATE_BIT = 1 << 20, REPEAT_ROUNDS = 30 };

/* The sizes of one group's tablets, ordered by storage and shard. Empty tablets may be missing, and
 * dropped ones may remain. */
struct kv_sizes {
    uint32_t n, cap;
    struct size *of;
    uint64_t bytes;     /* The sum of all. */
    uint64_t bytes_max; /* No tablet is larger. */
    bool is_received;   /* Another node has sent some of the sizes. */
    /* The changes that the next update must have, unless `is_told` is false. */
    struct buf untold;
    bool has_large_change;
    bool is_told;      /* Other nodes have got all sizes, apart from `untold`. */
    uint32_t repeated; /* The place from which the next update repeats sizes. */
};

static void destroy_sizes(struct kv_sizes *sizes)
{
    if (!sizes)
        return;
    buf_done(&sizes->untold);
    free(sizes->of);
    free(sizes);
}

static bool is_before(const struct size *size, uint64_t storage, uint16_t shard)
{
    return size->storage < storage || (size->storage == storage && size->shard < shard);
}

/* Returns the tablet's entry or NULL, and sets *place to where it belongs. */
static struct size *search_sizes(const struct kv_sizes *sizes, uint64_t storage, uint16_t shard,
                                 uint32_t *place)
{
    uint32_t hi = sizes->n, lo = hi && is_before(&sizes->of[hi - 1], storage, shard) ? hi : 0;
    while (lo < hi) {
        uint32_t mid = (lo + hi) / 2;
        if (is_before(&sizes->of[mid], storage, shard))
            lo = mid + 1;
        else
            hi = mid;
    }
    *place = lo;
    bool is_found =
        lo < sizes->n && sizes->of[lo].storage == storage && sizes->of[lo].shard == shard;
    return is_found ? &sizes->of[lo] : NULL;
}

/* Returns the tablet's previous size. */
static struct size put_size(struct kv_sizes *sizes, struct size size)
{
    uint32_t place;
    struct size *known = search_sizes(sizes, size.storage, size.shard, &place);
    struct size previous = known ? *known : (struct size){0};
    if (!known && !size.rows && !size.bytes)
        return previous;
    if (!known) {
        if (sizes->n == sizes->cap) {
            sizes->cap = 2 * sizes->cap + 16;
            sizes->of = mem_resize(sizes->of, sizes->cap * sizeof size);
        }
        memmove(sizes->of + place + 1, sizes->of + place, (sizes->n++ - place) * sizeof size);
    }
    sizes->of[place] = size;
    sizes->bytes += size.bytes - previous.bytes;
    sizes->bytes_max = size.bytes > sizes->bytes_max ? size.bytes : sizes->bytes_max;
    return previous;
}

static void replace_sizes(struct kv *kv, uint32_t group, struct kv_sizes *take_sizes)
{
    assert(group <= TXN_GROUP_ID_MAX);
    lock_take(&kv->sizes_lock);
    struct kv_sizes *old = kv->sizes[group];
    kv->sizes[group] = take_sizes;
    lock_give(&kv->sizes_lock);
    destroy_sizes(old);
}

static struct size size_by(uint64_t storage, uint16_t shard, struct lsm_stats s)
{
    return (struct size){storage,     shard,           s.rows_est,
                         s.bytes_est, s.memtable_rows, s.memtable_bytes, s.outdated_share};
}

static struct size size_of(uint64_t storage, uint16_t shard, const struct lsm *lsm)
{
    struct lsm_stats s;
    lsm_stats_get(lsm, &s);
    return size_by(storage, shard, s);
}

static struct size find_noted(struct kv *kv, uint32_t group, uint64_t storage, uint16_t shard)
{
    uint32_t place;
    lock_take(&kv->sizes_lock);
    const struct kv_sizes *sizes = kv->sizes[group];
    const struct size *known = sizes ? search_sizes(sizes, storage, shard, &place) : NULL;
    struct size found = known ? *known : (struct size){0};
    lock_give(&kv->sizes_lock);
    return found;
}

/* ---- publishing the sizes on this node ---- */

/* Returns true if the tree may have foreign keys, so that it keeps its published size until it has
 * been weighed. While the node starts, the whole size is better than none. */
static bool defer_size(struct txn_group *g, struct tablet_id id)
{
    if (!owned_ranges_are_partial(g, id.storage))
        return false;
    buf_put(&g->unweighed, &id, sizeof id);
    return atomic_load(&g->kv->ready);
}

struct publishing {
    struct txn_group *g;
    struct kv_sizes *sizes;
};

static void note_tablet(void *arg, uint64_t storage, uint16_t shard, struct lsm *lsm)
{
    const struct publishing *p = arg;
    (void)put_size(p->sizes, defer_size(p->g, (struct tablet_id){storage, shard})
                                 ? find_noted(p->g->kv, group_id(p->g->group), storage, shard)
                                 : size_of(storage, shard, lsm));
}

static void publish_all(struct txn_group *g)
{
    struct group *group = g->group;
    struct kv_sizes *sizes = mem_zalloc(1, sizeof *sizes);
    struct lsm_set *set = group_lsm_set(group);
    while (lsm_set_take_changed(set))
        continue;
    set->removed_count = 0;
    group_tablet_each(group, 0, note_tablet, &(struct publishing){g, sizes});
    replace_sizes(g->kv, group_id(group), sizes);
}

static void encode_size(struct buf *message, const struct size *size)
{
    buf_put_varint(message, size->storage);
    buf_put_varint(message, size->shard);
    buf_put_varint(message, size->rows);
    buf_put_varint(message, size->bytes);
}

/* Keeps the four leading bits, so that the result changes whenever `n` changes by an eighth. */
static uint64_t round_size(uint64_t n)
{
    int shift = n < 16 ? 0 : 60 - __builtin_clzll(n);
    return n >> shift << shift;
}

static void publish_one(struct kv_sizes *sizes, struct size size)
{
    struct size previous = put_size(sizes, size);
    if (!sizes->is_told || (size.rows == previous.rows && size.bytes == previous.bytes))
        return;
    encode_size(&sizes->untold, &size);
    sizes->has_large_change |= round_size(size.rows) != round_size(previous.rows) ||
                               round_size(size.bytes) != round_size(previous.bytes);
    /* A node that has stopped leading sends no more updates. */
    sizes->is_told = sizes->untold.len <= sizes->n * sizeof size;
}

/* A node with one core needs this too, because long statements are planned on worker threads. */
static void publish_changed(struct txn_group *g)
{
    struct kv *kv = g->kv;
    struct group *group = g->group;
    enum { SHARE = 4 }; /* All tablets are visited if one in this many has changed or gone. */
    struct lsm_set *set = group_lsm_set(group);
    if (!set->changed_count && !set->removed_count)
        return;
    lock_take(&kv->sizes_lock);
    struct kv_sizes *sizes = kv->sizes[group_id(group)];
    bool is_partial = sizes && !sizes->is_received &&
                      (set->changed_count + set->removed_count) * SHARE < group_tablet_count(group);
    for (const struct lsm *lsm; is_partial && (lsm = lsm_set_take_changed(set));) {
        struct tablet_id id = lsm_id(lsm);
        bool is_visible = group_tablet(group, id.storage, id.shard) != NULL;
        if (is_visible && defer_size(g, id))
            continue;
        publish_one(sizes, is_visible ? size_of(id.storage, id.shard, lsm)
                                      : (struct size){id.storage, id.shard});
    }
    lock_give(&kv->sizes_lock);
    if (!is_partial)
        publish_all(g);
}

static uint64_t scale(uint64_t whole, double share)
{
    return (uint64_t)round((double)whole * share);
}

static void publish_owned(struct task *task, struct txn_group *g, struct tablet_id id)
{
    struct lsm *lsm = group_tablet(g->group, id.storage, id.shard);
    if (!lsm)
        return;

    struct size size = size_of(id.storage, id.shard, lsm);
    struct owned_share share = owned_stats_find_share(task, g, lsm);
    size.rows = scale(size.rows, share.rows);
    size.bytes = scale(size.bytes, share.bytes);
    size.unflushed_rows = scale(size.unflushed_rows, share.rows);
    size.unflushed_bytes = scale(size.unflushed_bytes, share.bytes);

    lock_take(&g->kv->sizes_lock);
    struct kv_sizes *sizes = g->kv->sizes[group_id(g->group)];
    if (sizes)
        publish_one(sizes, size);
    lock_give(&g->kv->sizes_lock);
}

static void weigh_trees(struct task *task, void *arg)
{
    struct txn_group *g = arg;
    while (g->unweighed.len && !atomic_load(&g->kv->stopping)) {
        struct buf trees = g->unweighed;
        g->unweighed = (struct buf){0};
        size_t count = owned_stats_sort_trees(&trees);
        for (size_t i = 0; i < count; i++) {
            publish_owned(task, g, ((const struct tablet_id *)trees.data)[i]);
            task_tick(task, 20);
        }
        buf_done(&trees);
    }
    g->is_weighing = false;
    txn_background_done(g->kv);
}

void kv_sizes_note(struct txn_group *g)
{
    publish_changed(g);

    bool is_running = atomic_load(&g->kv->ready) && !atomic_load(&g->kv->stopping);
    if (g->unweighed.len && !g->is_weighing && is_running) {
        g->is_weighing = true;
        txn_background(g->kv, core_running(), "weigh_trees", weigh_trees, g);
    }
}

void kv_sizes_note_write(struct txn_group *g, uint64_t row_count)
{
    enum { ROWS_MIN = 100 };
    if (row_count >= ROWS_MIN && atomic_load(&g->kv->ready))
        kv_sizes_note(g);
}

/* ---- sending the sizes to nodes without a replica ---- */

/* Counts a round, and returns whether the sizes are repeated in it. Once they have been repeated
 * unchanged, the interval grows with the groups per node, so that idle groups add no messages. */
static bool advance_round(struct txn_group *g)
{
    const struct store *store = g->kv->store;
    uint64_t groups_per_node = store_group_count(store) / node_set_count(store_nodes(store));
    bool is_idle = ++g->sizes_rounds - g->sizes_changed_round > REPEAT_ROUNDS;
    uint64_t interval = REPEAT_ROUNDS * (is_idle && groups_per_node ? groups_per_node : 1);
    return (g->sizes_rounds + group_id(g->group)) % interval == 0;
}

/* Chooses who gets the sizes in `message` when heartbeats are sparse. Monitors get every change,
 * because automatic resharding runs on one of them. All nodes get large changes, and everything
 * again after a change of leader, replicas or liveness. A slow repetition replaces lost messages.
 */
static struct node_set choose_receivers(struct txn_group *g, const struct store_route *route,
                                        const struct buf *message)
{
    struct store *store = g->kv->store;
    uint64_t exact = hash_bytes(message->data, message->len, 0);
    uint64_t rough = hash_bytes(route->nodes, route->n_replicas * sizeof *route->nodes, g->term);
    rough = hash_combine(rough, store_support_changes(store));
    struct buf_reader r = buf_reader_of(message->data, message->len);
    (void)buf_take_varint(&r);
    while (buf_reader_left(&r)) {
        rough = hash_combine(rough, buf_take_varint(&r));
        rough = hash_combine(rough, buf_take_varint(&r));
        rough = hash_combine(rough, round_size(buf_take_varint(&r)));
        rough = hash_combine(rough, round_size(buf_take_varint(&r)));
    }
    if (exact != g->sizes_exact || rough != g->sizes_rough)
        g->sizes_changed_round = g->sizes_rounds + 1;
    struct node_set receivers = NODE_SET_EMPTY;
    if (advance_round(g) || rough != g->sizes_rough)
        receivers = store_nodes(store);
    else if (exact != g->sizes_exact)
        receivers = store_monitors(store);
    g->sizes_exact = exact;
    g->sizes_rough = rough;
    return receivers;
}

/* Returns a hash that changes when a node may lack the sizes that were sent before. */
static uint64_t hash_audience(const struct txn_group *g, struct node_set audience)
{
    uint64_t hash = hash_u64(store_support_changes(g->kv->store), g->term);
    for (uint32_t node = 0; (node = node_set_next(audience, node));)
        hash = hash_combine(hash, (uint64_t)store_node_epoch(g->kv->store, node) << 32 | node);
    return hash;
}

/* Encodes an update, and returns who gets it, by the rules of choose_receivers. */
static struct node_set encode_update(struct txn_group *g, struct kv_sizes *sizes,
                                     struct buf *message)
{
    enum { REPEATED_SIZES = 64 };
    struct store *store = g->kv->store;
    buf_put_varint(message, group_id(g->group) | UPDATE_BIT);
    buf_put(message, sizes->untold.data, sizes->untold.len);
    bool is_for_all = !store_is_sparse(store) || sizes->has_large_change ||
                      (++g->sizes_rounds + group_id(g->group)) % REPEAT_ROUNDS == 0;
    for (uint32_t i = 0; is_for_all && i < REPEATED_SIZES && i < sizes->n; i++)
        encode_size(message, &sizes->of[sizes->repeated++ % sizes->n]);
    return is_for_all          ? store_nodes(store)
           : sizes->untold.len ? store_monitors(store)
                               : NODE_SET_EMPTY;
}

/* Encodes all sizes or an update, and returns which nodes of `audience` get the message. */
static struct node_set encode_message(struct txn_group *g, const struct store_route *route,
                                      struct node_set audience, struct buf *message)
{
    struct kv *kv = g->kv;
    uint64_t hash = hash_audience(g, audience);
    struct node_set receivers = audience;
    lock_take(&kv->sizes_lock);
    struct kv_sizes none = {0};
    struct kv_sizes *sizes = kv->sizes[group_id(g->group)] ? kv->sizes[group_id(g->group)] : &none;
    bool has_updates = sizes->n >= OPTIMIZATION(size_update_tablets);
    if (has_updates && sizes->is_told && hash == g->sizes_audience) {
        receivers = encode_update(g, sizes, message);
    } else {
        buf_put_varint(message, group_id(g->group));
        for (uint32_t i = 0; i < sizes->n; i++)
            encode_size(message, &sizes->of[i]);
    }
    buf_reset(&sizes->untold);
    sizes->has_large_change = false;
    sizes->is_told = has_updates;
    lock_give(&kv->sizes_lock);
    if (hash != g->sizes_audience)
        g->sizes_changed_round = g->sizes_rounds + 1;
    g->sizes_audience = hash;
    if (!has_updates && store_is_sparse(kv->store))
        receivers = choose_receivers(g, route, message);
    return node_set_intersect(audience, receivers);
}

/* A former leader's last message may have replaced the sizes that this node has published. */
static bool has_received_sizes(struct kv *kv, uint32_t group)
{
    lock_take(&kv->sizes_lock);
    bool is_received = kv->sizes[group] && kv->sizes[group]->is_received;
    lock_give(&kv->sizes_lock);
    return is_received;
}

void kv_sizes_tell(struct txn_group *g, struct core *core)
{
    struct kv *kv = g->kv;
    struct store_route route;
    struct buf message = {0};
    struct node_set without = node_set_without(store_nodes(kv->store), kv->self);
    bool known = store_route(kv->store, group_id(g->group), &route);
    assert(known);
    for (uint32_t i = 0; i < route.n_replicas; i++)
        node_set_remove(&without, route.nodes[i]);
    if (node_set_is_empty(without))
        return;
    if (has_received_sizes(kv, group_id(g->group)))
        publish_all(g);
    struct node_set receivers = encode_message(g, &route, without, &message);
    struct rpc_call call = {.method = TXN_METHOD_SIZES,
                            .cls = RPC_STATEMENT,
                            .msg = message.data,
                            .msg_len = message.len};
    while ((call.to = node_set_next(receivers, call.to))) {
        bool is_sent = rpc_send(core, kv->rpc, &call) == RPC_SENT;
        if (!is_sent && store_node_alive(kv->store, call.to))
            g->sizes_audience = 0; /* All sizes are sent next time. */
    }
    buf_done(&message);
}

static void receive_sizes(struct kv_sizes *sizes, const struct buf *list)
{
    const struct size *all = (const struct size *)list->data;
    for (size_t i = 0; i < list->len / sizeof *all; i++)
        (void)put_size(sizes, all[i]);
    sizes->is_received = true;
}

static int serve_sizes(struct task *task, void *ctx, const struct rpc_in *in, struct rpc_out *out,
                       struct err *err)
{
    struct kv *kv = ctx;
    struct buf_reader r = buf_reader_of(in->msg, in->msg_len);
    uint64_t head = buf_take_varint(&r), group = head & ~(uint64_t)UPDATE_BIT;
    if (!atomic_load(&kv->ready))
        return 0;
    struct buf list = {0};
    while (buf_reader_left(&r) && !r.bad) {
        struct size size = {.storage = buf_take_varint(&r)};
        size.shard = (uint16_t)buf_take_varint(&r);
        size.rows = buf_take_varint(&r);
        size.bytes = buf_take_varint(&r);
        buf_put(&list, &size, sizeof size);
    }
    if (r.bad || group > TXN_GROUP_ID_MAX) {
        buf_done(&list);
        return err_set(err, ERR_PROTOCOL_VIOLATION, "sizes of tablets are malformed");
    }
    if (head & UPDATE_BIT) {
        lock_take(&kv->sizes_lock);
        if (!kv->sizes[group])
            kv->sizes[group] = mem_zalloc(1, sizeof(struct kv_sizes));
        receive_sizes(kv->sizes[group], &list);
        lock_give(&kv->sizes_lock);
    } else {
        struct kv_sizes *sizes = mem_zalloc(1, sizeof *sizes);
        receive_sizes(sizes, &list);
        replace_sizes(kv, (uint32_t)group, sizes);
    }
    buf_done(&list);
    /* Only the leader sends sizes. A node without a replica otherwise learns of a new leader only
     * when it sends a request to the group. */
    store_leader_hint(kv->store, (uint32_t)group, in->from);
    return 0;
}

void kv_sizes_register(struct kv *kv)
{
    rpc_handle(kv->rpc, TXN_METHOD_SIZES, "txn_sizes", serve_sizes, kv);
}

void kv_sizes_done(struct kv *kv)
{
    for (uint32_t id = 0; id < sizeof kv->sizes / sizeof *kv->sizes; id++)
        destroy_sizes(kv->sizes[id]);
    lock_done(&kv->sizes_lock);
}

/* ---- estimates ---- */

uint64_t kv_group_size_bytes(struct kv *kv, uint32_t group)
{
    lock_take(&kv->sizes_lock);
    uint64_t bytes = kv->sizes[group] ? kv->sizes[group]->bytes : 0;
    lock_give(&kv->sizes_lock);
    return bytes;
}

void kv_list_large_tablets(struct kv *kv, uint64_t bytes_min, struct buf *storages)
{
    for (uint32_t group = 1; group <= store_group_count(kv->store); group++) {
        lock_take(&kv->sizes_lock);
        const struct kv_sizes *sizes = kv->sizes[group];
        for (uint32_t i = 0; sizes && sizes->bytes_max >= bytes_min && i < sizes->n; i++)
            if (sizes->of[i].bytes >= bytes_min)
                buf_put_le64(storages, sizes->of[i].storage);
        lock_give(&kv->sizes_lock);
    }
}

void kv_sizes_list_large(struct txn_group *g, uint64_t bytes_min, struct buf *trees)
{
    kv_sizes_note(g);
    lock_take(&g->kv->sizes_lock);
    const struct kv_sizes *sizes = g->kv->sizes[group_id(g->group)];
    for (uint32_t i = 0; sizes && sizes->bytes_max >= bytes_min && i < sizes->n; i++) {
        struct tablet_id id = {sizes->of[i].storage, sizes->of[i].shard};
        if (sizes->of[i].bytes >= bytes_min)
            buf_put(trees, &id, sizeof id);
    }
    lock_give(&g->kv->sizes_lock);
}

uint64_t kv_sizes_sum_others(struct txn_group *g, const struct kv_range_report *report)
{
    lock_take(&g->kv->sizes_lock);
    const struct kv_sizes *sizes = g->kv->sizes[group_id(g->group)];
    const struct size *previous = NULL;
    uint64_t bytes = sizes ? sizes->bytes : 0;
    for (uint32_t i = 0, place; sizes && i < report->count; i++) {
        const struct kv_range *range = &report->items[i].range;
        const struct size *tree = search_sizes(sizes, range->storage, range->shard, &place);
        if (tree && tree != previous)
            bytes -= tree->bytes;
        previous = tree;
    }
    lock_give(&g->kv->sizes_lock);
    return bytes;
}

/* Former owners count too, because the two groups of a move publish it at about the same time. */
static struct size sum_members(struct kv *kv, const struct kv_schema *schema, uint16_t shard)
{
    uint32_t groups[TXN_GROUP_ID_MAX + 1];
    uint32_t count = kv_range_add_members(kv, schema, groups, 0);
    struct size sum = {schema->id, shard};
    for (uint32_t i = 0; i < count; i++) {
        struct size size = find_noted(kv, groups[i], schema->id, shard);
        sum.rows += size.rows;
        sum.bytes += size.bytes;
        sum.unflushed_rows += size.unflushed_rows;
        sum.unflushed_bytes += size.unflushed_bytes;
        sum.outdated_share += size.outdated_share * (float)size.bytes;
    }
    sum.outdated_share /= (float)sum.bytes + 1;
    return sum;
}

static struct size find_size(struct kv *kv, const struct kv_schema *schema, uint16_t shard)
{
    if (kv_is_temp(schema->id))
        return size_by(schema->id, shard, temp_storage_size(&kv->temps, schema->id));
    if (kv_range_has_moved(kv, schema->id))
        return sum_members(kv, schema, shard);
    uint32_t group = kv_group_of(kv, schema, shard);
    struct group *local = store_group(kv->store, group);
    if (!local || store_group_core(kv->store, group) != core_running())
        return find_noted(kv, group, schema->id, shard);
    struct lsm *lsm = group_tablet(local, schema->id, shard);
    return lsm ? size_of(schema->id, shard, lsm) : (struct size){0};
}

void kv_size_est(struct kv *kv, const struct kv_schema *schema, uint64_t *rows, uint64_t *bytes)
{
    *rows = *bytes = 0;
    for (uint32_t i = 0; i < schema->n_shards; i++) {
        struct size size = find_size(kv, schema, (uint16_t)i);
        *rows += size.rows;
        *bytes += size.bytes;
    }
}

float kv_outdated_share_est(struct kv *kv, const struct kv_schema *schema)
{
    float share = 0;
    for (uint16_t shard = 0; shard < schema->n_shards; shard++)
        share += find_size(kv, schema, shard).outdated_share / (float)schema->n_shards;
    return share;
}

void kv_unflushed_est(struct kv *kv, const struct kv_schema *schema, uint64_t *rows,
                      uint64_t *bytes)
{
    *rows = *bytes = 0;
    for (uint32_t i = 0; i < schema->n_shards; i++) {
        struct size size = find_size(kv, schema, (uint16_t)i);
        *rows += size.unflushed_rows;
        *bytes += size.unflushed_bytes;
    }
}
