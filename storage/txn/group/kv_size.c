#include "storage/txn/group/kv_size.h"

#include <assert.h>
#include <stdlib.h>

#include "base/hash.h"
#include "base/mem.h"
#include "storage/kv_skew.h"
#include "storage/kv_unflushed.h"
#include "storage/tablet/store_sparse.h"
#include "storage/txn/group/txn_group.h"

struct size {
    uint64_t storage;
    uint16_t shard;
    uint64_t rows, bytes;
    uint64_t unflushed_rows, unflushed_bytes; /* of them; other nodes do not tell */
    float outdated_share;
};

struct kv_sizes { /* of one group, ordered by storage and shard */
    uint32_t n, cap;
    uint32_t rounds_left; /* until they are noted again, for a flush is no entry; 0: never */
    struct size of[];
};

static struct kv_sizes *make_sizes(void)
{
    enum { FIRST = 16 };
    struct kv_sizes *sizes = mem_alloc(sizeof *sizes + FIRST * sizeof(struct size));
    *sizes = (struct kv_sizes){.cap = FIRST};
    return sizes;
}

static void add_size(struct kv_sizes **sizes, struct size size)
{
    if ((*sizes)->n == (*sizes)->cap) {
        uint32_t cap = 2 * (*sizes)->cap;
        *sizes = mem_resize(*sizes, sizeof **sizes + cap * sizeof(struct size));
        (*sizes)->cap = cap;
    }
    (*sizes)->of[(*sizes)->n++] = size;
}

static void replace_sizes(struct kv *kv, uint32_t group, struct kv_sizes *take_sizes)
{
    assert(group <= TXN_GROUP_ID_MAX);
    lock_take(&kv->sizes_lock);
    struct kv_sizes *old = kv->sizes[group];
    kv->sizes[group] = take_sizes;
    lock_give(&kv->sizes_lock);
    free(old);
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

static void note_tablet(void *arg, uint64_t storage, uint16_t shard, struct lsm *lsm)
{
    enum { ROUNDS = 8 };
    struct kv_sizes **sizes = arg;
    struct size size = size_of(storage, shard, lsm);
    const struct size *last = (*sizes)->n ? &(*sizes)->of[(*sizes)->n - 1] : NULL;
    assert(!last || last->storage < storage || (last->storage == storage && last->shard < shard));
    add_size(sizes, size);
    if (size.unflushed_rows)
        (*sizes)->rounds_left = ROUNDS;
}

static bool may_have_flushed(struct txn_group *g)
{
    lock_take(&g->kv->sizes_lock);
    struct kv_sizes *sizes = g->kv->sizes[group_id(g->group)];
    bool due = sizes && sizes->rounds_left && !--sizes->rounds_left;
    lock_give(&g->kv->sizes_lock);
    return due;
}

/* A node with one core needs this too, because long statements are planned on worker threads. */
static void publish_sizes(struct kv *kv, struct group *group)
{
    struct kv_sizes *sizes = make_sizes();
    group_tablet_each(group, 0, note_tablet, &sizes);
    replace_sizes(kv, group_id(group), sizes);
}

void kv_sizes_note(struct txn_group *g)
{
    if (g->sized_applied == group_applied(g->group) && !may_have_flushed(g))
        return;
    g->sized_applied = group_applied(g->group);
    publish_sizes(g->kv, g->group);
}

/* Publishing visits every tablet of the group, which must cost less than the write did. */
void kv_sizes_note_write(struct txn_group *g, uint64_t row_count)
{
    enum { ROWS_MIN = 100, TABLETS_PER_ROW = 4 };
    struct kv *kv = g->kv;
    if (row_count < ROWS_MIN || !atomic_load(&kv->ready))
        return;
    lock_take(&kv->sizes_lock);
    const struct kv_sizes *sizes = kv->sizes[group_id(g->group)];
    uint32_t tablet_count = sizes ? sizes->n : 0;
    lock_give(&kv->sizes_lock);
    if (row_count >= tablet_count / TABLETS_PER_ROW)
        publish_sizes(kv, g->group);
}

static void put_tablet(void *message, uint64_t storage, uint16_t shard, struct lsm *lsm)
{
    struct lsm_stats stats;
    lsm_stats_get(lsm, &stats);
    buf_put_varint(message, storage);
    buf_put_varint(message, shard);
    buf_put_varint(message, stats.rows_est);
    buf_put_varint(message, stats.bytes_est);
}

/* Keeps the four leading bits, so that the result changes whenever `n` changes by an eighth. */
static uint64_t round_size(uint64_t n)
{
    int shift = n < 16 ? 0 : 60 - __builtin_clzll(n);
    return n >> shift << shift;
}

/* Chooses who gets the sizes in `message` when heartbeats are sparse. Monitors get every change,
 * because automatic resharding runs on one of them. All nodes get large changes, and everything
 * again after a change of leader, replicas or liveness. A slow repetition replaces lost messages.
 */
static struct node_set choose_receivers(struct txn_group *g, const struct store_route *route,
                                        const struct buf *message)
{
    enum { REPEAT_ROUNDS = 30 };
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
    struct node_set receivers = NODE_SET_EMPTY;
    if ((++g->sizes_rounds + group_id(g->group)) % REPEAT_ROUNDS == 0 || rough != g->sizes_rough)
        receivers = store_nodes(store);
    else if (exact != g->sizes_exact)
        receivers = store_monitors(store);
    g->sizes_exact = exact;
    g->sizes_rough = rough;
    return receivers;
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
    buf_put_varint(&message, group_id(g->group));
    group_tablet_each(g->group, 0, put_tablet, &message);
    if (store_is_sparse(kv->store))
        without = node_set_intersect(without, choose_receivers(g, &route, &message));
    struct rpc_call call = {.method = TXN_METHOD_SIZES,
                            .cls = RPC_STATEMENT,
                            .msg = message.data,
                            .msg_len = message.len};
    while ((call.to = node_set_next(without, call.to)))
        if (rpc_version_of(kv->rpc, call.to).level >= STORE_ROSTER_LEVEL)
            (void)rpc_send(core, kv->rpc, &call); /* else next time */
    buf_done(&message);
}

static int serve_sizes(struct task *task, void *ctx, const struct rpc_in *in, struct rpc_out *out,
                       struct err *err)
{
    struct kv *kv = ctx;
    struct buf_reader r = buf_reader_of(in->msg, in->msg_len);
    uint64_t group = buf_take_varint(&r);
    if (!atomic_load(&kv->ready))
        return 0;
    struct kv_sizes *sizes = make_sizes();
    while (buf_reader_left(&r) && !r.bad) {
        struct size size = {.storage = buf_take_varint(&r)};
        size.shard = (uint16_t)buf_take_varint(&r);
        size.rows = buf_take_varint(&r);
        size.bytes = buf_take_varint(&r);
        add_size(&sizes, size);
    }
    if (r.bad || group > TXN_GROUP_ID_MAX) {
        free(sizes);
        return err_set(err, ERR_PROTOCOL_VIOLATION, "sizes of tablets are malformed");
    }
    replace_sizes(kv, (uint32_t)group, sizes);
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
        free(kv->sizes[id]);
    lock_done(&kv->sizes_lock);
}

static struct size find_noted(struct kv *kv, uint32_t group, uint64_t storage, uint16_t shard)
{
    struct size found = {0};
    lock_take(&kv->sizes_lock);
    const struct kv_sizes *sizes = kv->sizes[group];
    uint32_t lo = 0, hi = sizes ? sizes->n : 0;
    while (lo < hi) {
        uint32_t mid = (lo + hi) / 2;
        const struct size *at = &sizes->of[mid];
        if (at->storage < storage || (at->storage == storage && at->shard < shard))
            lo = mid + 1;
        else
            hi = mid;
    }
    if (sizes && lo < sizes->n && sizes->of[lo].storage == storage && sizes->of[lo].shard == shard)
        found = sizes->of[lo];
    lock_give(&kv->sizes_lock);
    return found;
}

void kv_sizes_refresh(struct kv *kv, struct group *group, uint64_t storage, uint16_t shard)
{
    const struct lsm *lsm = group_tablet(group, storage, shard);
    if (lsm &&
        size_of(storage, shard, lsm).rows != find_noted(kv, group_id(group), storage, shard).rows)
        publish_sizes(kv, group);
}

static struct size find_size(struct kv *kv, const struct kv_schema *schema, uint16_t shard)
{
    if (kv_is_temp(schema->id))
        return size_by(schema->id, shard, temp_storage_size(&kv->temps, schema->id));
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

uint64_t kv_largest_tablet_est(struct kv *kv, const struct kv_schema *schema)
{
    uint64_t largest = 0;
    for (uint16_t shard = 0; shard < schema->n_shards; shard++) {
        uint64_t rows = find_size(kv, schema, shard).rows;
        largest = rows > largest ? rows : largest;
    }
    return largest;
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
