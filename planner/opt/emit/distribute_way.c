/* distribute_way.c: describes how rows are partitioned, and prices their movement between nodes. */
#include <math.h>

#include "base/config/optimization.h"
#include "base/encoding/key_bucket.h"
#include "planner/cost/choice.h"
#include "planner/cost/live_cost.h"
#include "planner/opt/emit/distribute_int.h"
#include "planner/opt/node/learned_rows.h"
#include "types/type/collator.h"

/* Costs in microseconds. A transfer includes encoding, the network and decoding. */
#define START_COST 300.0
#define REQUEST_COST 150.0
#define ROW_COST 0.02
#define BYTE_COST 0.008
#define PARTITION_ROW_COST 0.04
/* The cost of a row that a runtime filter would have removed before it was decoded. */
#define UNFILTERED_ROW_COST 0.05
/* Even a node that has all replicas must sometimes read from the leaders. */
#define REMOTE_SHARE_MIN 0.05
/* A path that tests have forced is made cheaper by this factor. */
#define FORCED_FACTOR 1e4

enum { REPLICAS = 3, KEYS_PER_NODE_MIN = 16 };

static double count_nodes(const struct planner *p)
{
    return p->opt->node_count ? p->opt->node_count : REPLICAS;
}

/* A table with several shards is shared by those, so its ranges do not count. */
static double count_ranges(const struct planner *p, const struct kv_schema *schema)
{
    const struct cost_judge *judge = p->opt->judge;
    bool is_known = judge && judge->count_ranges && schema->n_shards == 1;
    return is_known ? judge->count_ranges(p->opt->ctx, schema) : 1;
}

static double transfer_cost(const struct planner *p, double rows, const struct pnode *n)
{
    return rows * (ROW_COST + (double)n->work.width * BYTE_COST) *
           live_cost_transfer_scale(learned_scales(p));
}

static double unfiltered_cost(const struct pnode *n, double growth)
{
    return n->rows * (growth - 1) * UNFILTERED_ROW_COST;
}

struct pnode *way_copy_node(struct planner *p, const struct pnode *n, struct pnode *left,
                            struct pnode *right)
{
    struct pnode *copy = arena_memdup(p->arena, n, sizeof *n);
    copy->child[0] = left;
    copy->child[1] = right;
    return copy;
}

double way_own_cost(const struct pnode *n)
{
    double cost = n->cost;
    for (int i = 0; i < 2 && n->child[i]; i++)
        cost -= n->child[i]->cost;
    return fmax(cost, 1);
}

double way_instance_count(const struct planner *p, const struct way *way)
{
    const struct kv_schema *schema = way->table->schema;
    double most = way->division == KV_DIVIDE_BY_SHARD ? schema->n_shards
                                                      : fmax(count_ranges(p, schema), REPLICAS);
    return fmin(most, count_nodes(p));
}

double way_gateway_weight(const struct planner *p)
{
    return OPTIMIZATION_IS_FORCED(distributed_operators) ? FORCED_FACTOR : (1 + count_nodes(p)) / 2;
}

double way_weight(const struct planner *p, const struct way *way)
{
    return (1 + count_nodes(p) / way_instance_count(p, way)) / 2;
}

double way_fetch_cost(const struct planner *p, const struct pnode *n)
{
    double share = fmax(1 - REPLICAS / count_nodes(p), REMOTE_SHARE_MIN);
    double rows = n->kind == PLAN_OP_SCAN && n->n_tests ? n->fetched : n->scanned;
    double requests = n->kind == PLAN_OP_SCAN ? 1 : ceil(n->child[0]->rows / BATCH_ROWS);
    /* A key range is rarely in more than one group, whereas the keys of lookups scatter. */
    bool is_narrow = n->kind == PLAN_OP_SCAN && n->n_spans;
    double groups =
        n->schema->n_shards * (is_narrow ? 1 : fmin(count_ranges(p, n->schema), count_nodes(p)));
    return REQUEST_COST + share * (transfer_cost(p, rows, n) + requests * groups * REQUEST_COST);
}

/* ---- partitioning ---- */

/* Returns the type under which a key is hashed, or 0 if equal values may have different bytes. */
static uint32_t find_key_type(uint32_t type)
{
    switch (type) {
    case TYPE_VARCHAR:
        return TYPE_TEXT;
    case TYPE_INT2:
    case TYPE_INT4:
    case TYPE_INT8:
    case TYPE_DATE:
    case TYPE_TIMESTAMP:
    case TYPE_TIMESTAMPTZ:
    case TYPE_UUID:
    case TYPE_TEXT:
        return type;
    default:
        return 0;
    }
}

static const struct phys_part *find_hashed_part(struct planner *p, const struct pnode *n)
{
    struct phys_part *parts;
    phys_key(n->rel->object->relation, n->index && !n->index->primary ? n->index : NULL, p->arena,
             &parts);
    return &parts[distribute_key_part(n->schema)];
}

/* A text has the same bucket whether or not a sort key precedes it. */
static uint8_t hash_method_of(const struct kv_schema *schema)
{
    return schema->hash_method == KEY_HASH_SORTED_TEXT ? KEY_HASH_VALUE : schema->hash_method;
}

/* Returns the version of the sort keys in the first part of a scan's key, or 0 if it has none. */
static uint64_t sort_version_of(const struct pnode *n)
{
    const struct cat_index *index = n->index ? n->index : phys_primary(n->rel->object->relation);
    return index && index->keys->collation == COLLATION_DATABASE ? index->keys->sort_version : 0;
}

bool way_divides_keys(struct planner *p, const struct pnode *n)
{
    /* Rows that may be locked must come in the order of their groups (transactions.md, W7). */
    if (n->kind != PLAN_OP_SCAN || n->with_key || count_nodes(p) < 2 ||
        n->cost < (double)OPTIMIZATION(distributed_plan_cost))
        return false;

    double ranges = count_ranges(p, n->schema);
    if (ranges < 2)
        return false;
    bool exceeds_tablet = !n->n_spans || n->scanned * ranges > rel_known(p, n->rel)->rows;
    return OPTIMIZATION_CHOOSES(distributed_operators, exceeds_tablet);
}

/* Returns `way` with the type and the output columns of the key part that places its rows. */
static struct way find_keys(struct planner *p, struct way way)
{
    const struct pnode *n = way.table;
    const struct phys_part *part = find_hashed_part(p, n);
    bool is_sorted_text = part->collation == COLLATION_DATABASE && part->attnum &&
                          (part->type == TYPE_TEXT || part->type == TYPE_VARCHAR);
    if ((part->opaque && !is_sorted_text) || part->tie)
        return way;
    way.key_type = find_key_type(part->type);
    for (uint32_t i = 0; way.key_type && i < n->n_ids; i++)
        if (n->ids[i] == (is_sorted_text ? (uint32_t)part->attnum : part->column_id))
            way.keys |= column_bit(i);
    return way;
}

/* Ranges end between values of the first column only if it has enough of them for even shares. */
static struct way divide_keys(struct planner *p, struct way way)
{
    const struct pnode *n = way.table;
    struct way keyed = find_keys(p, way);
    way.division = KV_DIVIDE_BY_KEY;
    keyed.division = KV_DIVIDE_BY_FIRST_COLUMN;
    for (uint32_t i = 0; i < n->n_outs; i++)
        if (keyed.keys & column_bit(i) && way_choose_key(p, &n->outs[i], 1, n->scanned) == 0)
            return n->n_spans && n->spans->n_eq ? way : keyed;
    return way;
}

struct way way_of_table(struct planner *p, const struct pnode *n)
{
    const struct kv_schema *schema = n->schema;
    struct way way = {
        .table = n, .fetch_cost = way_fetch_cost(p, n), .has_ranges = count_ranges(p, schema) > 1};
    if (schema->n_shards == 1)
        return way_divides_keys(p, n) ? divide_keys(p, way) : way;

    bool hashes_one_column = hash_method_of(schema) == KEY_HASH_VALUE ||
                             (schema->hash_method == KEY_HASH_PREFIX && schema->n_hash_parts == 1);
    return hashes_one_column ? find_keys(p, way) : way;
}

struct way way_extend(struct planner *p, const struct way *below, const struct pnode *n)
{
    struct way way = *below;
    if (!below->node)
        return way;
    way.node = way_copy_node(p, n, below->node, NULL);
    way.node->n_order = 0;
    way.cost += way_own_cost(n) * (way.table ? way_weight(p, &way) : way_gateway_weight(p));
    return way;
}

/* Returns whether equal values are encoded alike in the first key parts of both tables. */
static bool has_same_key_bytes(const struct way *a, const struct way *b)
{
    const struct kv_key_part *x = a->table->schema->key;
    const struct kv_key_part *y = b->table->schema->key;
    return a->key_type == b->key_type && x->desc == y->desc && x->nulls_first == y->nulls_first &&
           sort_version_of(a->table) == sort_version_of(b->table);
}

/* A shard is a range of hash values, so a table with a multiple of another table's shards divides
 * each of that table's shards evenly. */
bool way_is_aligned(const struct way *a, const struct way *b)
{
    const struct kv_schema *x = a->table->schema;
    const struct kv_schema *y = b->table->schema;
    if (way_is_single(a) || way_is_single(b))
        return way_is_single(a) && way_is_single(b);
    if (a->has_own_hash || b->has_own_hash)
        return a->has_own_hash == b->has_own_hash && a->key_type == b->key_type;
    /* All scans of a fragment get the same key ranges, wherever their tables have been split. */
    if (a->division != KV_DIVIDE_BY_SHARD || b->division != KV_DIVIDE_BY_SHARD)
        return a->division == b->division && has_same_key_bytes(a, b);
    if (hash_method_of(x) != hash_method_of(y) ||
        (x->n_shards % y->n_shards && y->n_shards % x->n_shards))
        return false;
    if (hash_method_of(x) == KEY_HASH_VALUE)
        return a->key_type == b->key_type ||
               (type_is_integer(a->key_type) && type_is_integer(b->key_type));
    return has_same_key_bytes(a, b);
}

static bool has_same_groups(const struct kv_schema *a, const struct kv_schema *b)
{
    return a->n_shards == b->n_shards && a->groups && b->groups &&
           memcmp(a->groups, b->groups, a->n_shards * sizeof *a->groups) == 0;
}

struct way way_merge(const struct way *a, const struct way *b)
{
    const struct kv_schema *x = a->table->schema;
    const struct kv_schema *y = b->table->schema;
    bool is_at_a =
        x->n_shards == y->n_shards ? a->fetch_cost >= b->fetch_cost : x->n_shards < y->n_shards;
    struct way way = is_at_a ? *a : *b;
    double moved_cost = is_at_a ? b->fetch_cost : a->fetch_cost;
    way.cost = a->cost + b->cost;
    if (x->id == y->id || (!a->has_ranges && !b->has_ranges && has_same_groups(x, y)))
        way.fetch_cost += moved_cost;
    else
        way.cost += moved_cost;
    return way;
}

/* ---- moving rows ---- */

static double count_rows_scanned(const struct pnode *n)
{
    while (n->child[0])
        n = n->child[0];
    return n->scanned;
}

struct pnode *distribute_exchange(struct planner *p, struct pnode *child, struct pexchange details)
{
    struct pnode *n = way_copy_node(p, child, child, NULL);
    n->kind = PLAN_OP_EXCHANGE;
    n->learned = NULL;
    n->exchange = arena_memdup(p->arena, &details, sizeof details);
    /* A join above sizes its runtime filter by this number. */
    n->work.scanned = (float)count_rows_scanned(child);
    return n;
}

struct way way_gather(struct planner *p, const struct way *from)
{
    struct pexchange details = {
        .kind = PLAN_EXCHANGE_GATHER, .table = from->table, .division = from->division};
    /* The instances share one half of a transfer's work, and the gateway does the other half. */
    double weight = (way_weight(p, from) + (1 + count_nodes(p)) / 2) / 2;
    return (struct way){.node = distribute_exchange(p, from->node, details),
                        .cost = from->cost + START_COST * way_instance_count(p, from) +
                                weight * transfer_cost(p, from->node->rows, from->node)};
}

struct way way_replicate(struct planner *p, const struct ways *from, const struct way *reader)
{
    double copies = way_instance_count(p, reader) * way_weight(p, reader);
    struct way read = {.node = OPTIMIZATION(whole_table_reads) ? from->replicated.node : NULL,
                       .cost = from->replicated.cost * copies};
    struct pnode *n = from->gateway.node;
    double rows = n->rows * from->growth;
    /* A broadcast is computed before its rows are needed, which a volatile function would show. */
    if (!OPTIMIZATION(broadcast_joins) || (p->statement_traits & EXPR_HAS_VOLATILE) ||
        rows * (double)n->work.width > (double)OPTIMIZATION(broadcast_bytes))
        return read;
    double cost =
        from->gateway.cost + unfiltered_cost(n, from->growth) + transfer_cost(p, rows, n) * copies;
    if (read.node && OPTIMIZATION_CHOOSES(whole_table_reads, read.cost <= cost))
        return read;
    struct pexchange details = {.kind = PLAN_EXCHANGE_BROADCAST};
    return (struct way){.node = distribute_exchange(p, n, details), .cost = cost};
}

static uint32_t find_shuffle_type(uint32_t type)
{
    return type == TYPE_BPCHAR ? type : find_key_type(type);
}

struct way way_shuffle(struct planner *p, const struct way *from, double growth, int32_t column,
                       const struct way *target)
{
    if (!OPTIMIZATION(shuffles) || !column_bit(column) || way_is_single(target ? target : from))
        return (struct way){0};
    uint32_t type = find_shuffle_type(from->node->outs[column]->type);
    if (!type || (target && target->key_type != type))
        return (struct way){0};
    struct way way = {.table = target ? target->table : from->table,
                      .keys = column_bit(column),
                      .key_type = type,
                      .has_own_hash = !target || target->has_own_hash,
                      .division = target ? target->division : from->division};
    struct pexchange details = {.kind = PLAN_EXCHANGE_SHUFFLE,
                                .table = from->table,
                                .key_column = (uint32_t)column,
                                .target = way.has_own_hash ? NULL : way.table,
                                .division = from->division};
    double rows = from->node->rows * growth;
    double cost =
        START_COST * way_instance_count(p, from) * (1 + way_instance_count(p, &way)) +
        way_weight(p, from) * (transfer_cost(p, rows, from->node) + rows * PARTITION_ROW_COST +
                               unfiltered_cost(from->node, growth));
    way.node = distribute_exchange(p, from->node, details);
    way.cost = from->cost + (OPTIMIZATION_IS_FORCED(shuffles) ? cost / FORCED_FACTOR : cost);
    return way;
}

int32_t way_choose_key(struct planner *p, struct expr *const *keys, uint32_t count, double rows)
{
    double most = OPTIMIZATION_IS_FORCED(shuffles) ? 0 : KEYS_PER_NODE_MIN * count_nodes(p);
    int32_t best = -1;
    for (uint32_t i = 0; i < count; i++) {
        double values = find_shuffle_type(keys[i]->type) ? exprs_distinct(p, keys + i, 1, rows) : 0;
        if (values > most) {
            most = values;
            best = (int32_t)i;
        }
    }
    return best;
}

/* ---- keeping the best ways ---- */

void ways_offer_partitioned(struct ways *ways, struct way way)
{
    struct way *worst = ways->partitioned;
    if (!way.node)
        return;
    for (struct way *old = ways->partitioned; old < ways->partitioned + ways->count; old++) {
        if (old->keys == way.keys && way_is_aligned(old, &way)) {
            if (way.cost < old->cost)
                *old = way;
            return;
        }
        if (old->cost > worst->cost)
            worst = old;
    }
    if (ways->count < DISTRIBUTE_WAYS_MAX)
        ways->partitioned[ways->count++] = way;
    else if (way.cost < worst->cost)
        *worst = way;
}

void ways_offer_gateway(struct ways *ways, struct way way)
{
    if (way.node && way.cost < ways->gateway.cost)
        ways->gateway = way;
}
