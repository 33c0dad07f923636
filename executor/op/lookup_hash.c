/* lookup_hash.c: decides when a lookup join reads its whole table, and builds the hash table. */
#include "executor/op/lookup_hash.h"

#include "base/config/optimization.h"
#include "base/mem.h"
#include "base/runtime/admit_queue.h"
#include "base/runtime/compute.h"
#include "executor/exec_int.h"

enum {
    SURPRISE = 3, /* The factor by which the number of keys must exceed the estimate. */
    /* How many rows are read and hashed in the time of one lookup. */
    INTEGER_ROWS_PER_LOOKUP = 30,
    ENCODED_ROWS_PER_LOOKUP = 10,
    ROW_BYTES_MIN = 48,
    COMPRESSION_FACTOR = 8, /* Rows may be this much larger in memory than in their files. */
    MEMORY_SHARE = 2,       /* The table takes at most one part in this many of the free memory. */
};

static const struct plan_lookup_join *plan_of(const struct lookup_hash *hash)
{
    return (const struct plan_lookup_join *)hash->join->plan;
}

static const struct kv_schema *schema_of(const struct lookup_hash *hash)
{
    return hash->join->x->plan->schemas[plan_of(hash)->schema];
}

static uint32_t key_type(const struct lookup_hash *hash, uint32_t index)
{
    const struct plan *plan = &hash->join->x->plan->plan;
    plan_off part = plan_list_get(plan, plan_of(hash)->key, index);
    return plan_at(plan, part, struct plan_key_part)->type_oid;
}

static bool has_integer_keys(const struct lookup_hash *hash)
{
    const struct kv_schema *schema = schema_of(hash);
    for (uint32_t k = 0; k < plan_of(hash)->key_programs.n; k++)
        if (!key_filter_suits(key_type(hash, k)) ||
            type_info(key_type(hash, k))->phys != schema->columns[schema->key[k].column].kind)
            return false;
    return true;
}

static uint64_t estimate_rows(const struct lookup_hash *hash)
{
    uint64_t rows, bytes;
    kv_size_est(hash->join->x->env.kv, schema_of(hash), &rows, &bytes);
    return rows;
}

bool lookup_hash_is_due(const struct lookup_hash *hash)
{
    const struct plan_lookup_join *plan = plan_of(hash);
    uint64_t keys = atomic_load_explicit(&hash->key_count, memory_order_relaxed);
    double expected = (double)hash->join->child[0]->plan->rows_est;
    if (hash->is_tried || plan->table_key.n ||
        !OPTIMIZATION_CHOOSES(lookup_join_switch,
                              keys >= BATCH_ROWS && (double)keys >= SURPRISE * expected))
        return false;
    bool are_integers = has_integer_keys(hash);
    uint64_t rows = are_integers || plan->key_programs.n == plan->key.n ? estimate_rows(hash) : 0;
    return rows && rows < keys * (are_integers ? INTEGER_ROWS_PER_LOOKUP : ENCODED_ROWS_PER_LOOKUP);
}

/* Returns the position of a column in the scan, to which it is added if necessary. */
static uint32_t add_column(struct kv_scan_spec *spec, uint32_t *ids, uint32_t id)
{
    for (uint32_t c = 0; c < spec->n_columns; c++)
        if (ids[c] == id)
            return c;
    ids[spec->n_columns] = id;
    return spec->n_columns++;
}

/* Creates the empty table and describes its scan. The table has the join's columns, then the
 * encoded key if it is needed, and then the key columns that the join does not return. Returns the
 * position of each of them in the scan. */
static const uint32_t *create_table(struct lookup_hash *hash, struct kv_scan_spec *spec)
{
    const struct plan_lookup_join *plan = plan_of(hash);
    const struct kv_schema *schema = schema_of(hash);
    struct arena *arena = &hash->arena;
    uint32_t returned = plan->columns.n, n_keys = hash->has_integer_keys ? plan->key_programs.n : 1;
    uint32_t *ids = arena_array(arena, uint32_t, returned + n_keys);
    uint32_t *positions = arena_array(arena, uint32_t, returned + n_keys + 1);
    uint32_t *keys = arena_array(arena, uint32_t, n_keys);
    uint32_t *types = arena_array(arena, uint32_t, n_keys);
    uint32_t *probe_columns = arena_array(arena, uint32_t, n_keys);
    *spec = (struct kv_scan_spec){.schema = schema,
                                  .column_ids = ids,
                                  .n_columns = (uint16_t)returned,
                                  .with_key = plan->with_key || !hash->has_integer_keys};
    for (uint32_t c = 0; c < returned; c++)
        ids[c] = plan_list_get(&hash->join->x->plan->plan, plan->columns, c);
    keys[0] = returned;
    types[0] = TYPE_BYTEA;
    for (uint32_t k = 0; hash->has_integer_keys && k < n_keys; k++) {
        uint32_t position = add_column(spec, ids, schema->columns[schema->key[k].column].id);
        keys[k] = position < returned ? position : position + spec->with_key;
        types[k] = key_type(hash, k);
        probe_columns[k] = k;
    }
    positions[returned] = spec->n_columns;
    for (uint32_t c = 0; c < spec->n_columns; c++)
        positions[c < returned ? c : c + spec->with_key] = c;
    hash->probe_columns = probe_columns;
    hash->table = arena_new(arena, struct join_table);
    join_table_init(hash->table, spec->n_columns + spec->with_key, keys, types, n_keys, arena);
    hash->table->exec = hash->join->x;
    return positions;
}

void lookup_count_reads(struct plan_actual *actual, const struct kv_scan *scan)
{
    struct kv_scan_stats stats;
    kv_scan_stats_get(scan, &stats);
    actual->remote_requests += stats.remote_requests;
    actual->network_bytes += stats.remote_bytes;
    actual->blocks_read += stats.blocks_read;
    actual->blocks_from_disk += stats.blocks_from_disk;
    actual->values_decoded += stats.values_decoded;
    actual->blocks_pruned += stats.blocks_pruned;
    if (stats.columns_decoded > actual->columns_decoded)
        actual->columns_decoded = stats.columns_decoded;
    if (stats.tablets > actual->tablets)
        actual->tablets = stats.tablets;
}

static bool fits(const struct join_table *table, uint64_t bytes_max)
{
    return join_table_bytes(table) + join_table_growth(table) <= bytes_max &&
           table->rows.n <= ROW_STORE_ROWS_MAX - BATCH_ROWS;
}

/* Stops early if the table no longer fits. */
static int read_rows(struct lookup_hash *hash, uint64_t bytes_max, struct err *err)
{
    struct exec *x = hash->join->x;
    struct kv_scan_spec spec;
    struct kv_scan *scan;
    const uint32_t *positions = create_table(hash, &spec);
    int rc = kv_scan_open(x->env.task, x->env.kv, x->env.txn, &x->read, &spec, &scan, err);
    if (rc)
        return rc;
    while (!rc && fits(hash->table, bytes_max)) {
        struct batch *b;
        rc = kv_scan_next(x->env.task, scan, BATCH_ROWS, &b, err);
        if (rc || !b)
            break;
        hash->join->actual.scanned += batch_count(b);
        if (batch_count(b))
            row_store_add(&hash->table->rows, b, positions);
        batch_destroy(b);
        rc = compute_check(10, err);
    }
    lookup_count_reads(&hash->join->actual, scan);
    kv_scan_close(x->env.task, scan);
    return rc;
}

static void drop_table(struct lookup_hash *hash)
{
    if (!hash->table)
        return;
    join_table_clear(hash->table);
    arena_done(&hash->arena);
    hash->table = NULL;
}

int lookup_hash_build(struct lookup_hash *hash, struct err *err)
{
    const struct exec_env *env = &hash->join->x->env;
    uint64_t room = mem_room(env->account), admitted = admit_room_bytes(env->task);
    uint64_t bytes_max = (room < admitted ? room : admitted) / MEMORY_SHARE;
    uint64_t rows, stored_bytes;
    kv_size_est(env->kv, schema_of(hash), &rows, &stored_bytes);
    hash->is_tried = true;
    /* Memory is checked after each batch, so one batch of whole rows must fit as well. */
    uint64_t batch_bytes = rows > BATCH_ROWS ? stored_bytes / rows * BATCH_ROWS : stored_bytes;
    if (rows > bytes_max / ROW_BYTES_MIN || batch_bytes > bytes_max / COMPRESSION_FACTOR)
        return 0;
    hash->has_integer_keys = has_integer_keys(hash);
    arena_init(&hash->arena, env->account);
    int rc = read_rows(hash, bytes_max, err);
    bool is_whole = !rc && fits(hash->table, bytes_max);
    if (is_whole)
        rc = join_table_link(hash->table, false, (double)hash->key_count, err);
    if (rc || !is_whole)
        drop_table(hash);
    else
        hash->join->actual.memory_bytes = join_table_bytes(hash->table);
    return rc;
}

int lookup_hash_find(const struct lookup_hash *hash, struct batch *keys, uint32_t *firsts,
                     struct err *err)
{
    return join_table_find(hash->table, keys, hash->probe_columns, firsts, err);
}

void lookup_hash_reset(struct lookup_hash *hash)
{
    drop_table(hash);
    atomic_store_explicit(&hash->key_count, 0, memory_order_relaxed);
    hash->is_tried = false;
}
