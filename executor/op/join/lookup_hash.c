/* lookup_hash.c: decides when a lookup join reads its whole table, and builds the hash table. */
#include "executor/op/join/lookup_hash.h"

#include <math.h>
#include <string.h>

#include "base/config/optimization.h"
#include "base/encoding/row_inherit.h"
#include "base/mem.h"
#include "base/runtime/admit_queue.h"
#include "base/runtime/compute.h"
#include "executor/exec_int.h"
#include "executor/exec_limit.h"
#include "planner/catalog/catalog.h"

enum {
    SURPRISE = 3, /* The factor by which the keys or the fetched rows must exceed the estimate. */
    /* How many rows are read and hashed in the time of one lookup. */
    INTEGER_ROWS_PER_LOOKUP = 30,
    ENCODED_ROWS_PER_LOOKUP = 10,
    NEAR_FETCHES_PER_LOOKUP = 4, /* The rows of neighboring keys are fetched as one range. */
    RARE_MATCH = 8, /* A filter is selective if less than one row in this many passes it. */
    FILTERED_ROWS_PER_ROW = 3,
    WORK_MIN = BATCH_ROWS / 2, /* Fewer keys and fetches never justify a switch. */
    ROW_BYTES_MIN = 48,
    COMPRESSION_FACTOR = 8, /* Rows may be this much larger in memory than in their files. */
    MEMORY_SHARE = 2,       /* The table takes at most one part in this many of the free memory. */
};

static const struct plan_lookup_join *plan_of(const struct lookup_hash *hash)
{
    return (const struct plan_lookup_join *)hash->join->plan;
}

/* Returns the schema of the table or index in which the join looks its keys up. */
static const struct kv_schema *searched_schema(const struct lookup_hash *hash)
{
    return hash->join->x->plan->schemas[plan_of(hash)->schema];
}

/* Returns the schema of the table or index that has the join's columns. */
static const struct kv_schema *schema_of(const struct lookup_hash *hash)
{
    const struct plan_lookup_join *plan = plan_of(hash);
    return hash->join->x->plan->schemas[plan->table_key.n ? plan->table_schema : plan->schema];
}

static const struct plan_key_part *key_part(const struct lookup_hash *hash, uint32_t index)
{
    const struct plan *plan = &hash->join->x->plan->plan;
    return plan_at(plan, plan_list_get(plan, plan_of(hash)->key, index), struct plan_key_part);
}

static const struct kv_column *key_column(const struct lookup_hash *hash, uint32_t index)
{
    const struct kv_schema *schema = searched_schema(hash);
    return &schema->columns[schema->key[index].column];
}

static bool has_integer_keys(const struct lookup_hash *hash)
{
    for (uint32_t k = 0; k < plan_of(hash)->key_programs.n; k++) {
        uint32_t type = key_part(hash, k)->type_oid;
        if (!key_filter_suits(type) || type_info(type)->phys != key_column(hash, k)->kind)
            return false;
    }
    return true;
}

/* Returns whether the join looks up the whole key of the rows that are hashed. */
static bool uses_stored_key(const struct lookup_hash *hash)
{
    const struct plan_lookup_join *plan = plan_of(hash);
    return !plan->table_key.n && plan->key_programs.n == plan->key.n;
}

/* Returns whether the rows that are hashed have a column for each key. An index's expressions are
 * not in its table, an opaque key is not a column's value, and the long values of an unread
 * column are left out. */
static bool has_key_columns(const struct lookup_hash *hash)
{
    for (uint32_t k = 0; k < plan_of(hash)->key_programs.n; k++) {
        const struct plan_key_part *part = key_part(hash, k);
        if (part->opaque || (plan_of(hash)->table_key.n && part->column >= PLAN_EXPR_PART) ||
            (schema_of(hash)->unread_columns & row_column_bit(key_column(hash, k)->id)))
            return false;
    }
    return true;
}

/* Returns whether the join's index is known to have an entry for each row of its table. A fragment
 * on another node has no catalog and cannot know that. */
static bool has_complete_index(const struct lookup_hash *hash)
{
    const struct plan_lookup_join *plan = plan_of(hash);
    const struct catalog_view *view = hash->join->x->env.view;
    const struct cat_object *table = view ? catalog_view_object(view, plan->table_oid) : NULL;
    const struct cat_relation *relation = table ? table->relation : NULL;
    for (uint32_t i = 0; relation && i < relation->n_indexes; i++)
        if (relation->indexes[i].oid == plan->index_oid)
            return !relation->indexes[i].predicate;
    return false;
}

void lookup_hash_init(struct lookup_hash *hash, struct op *join, struct program *filter,
                      const struct lookup_hash *original)
{
    hash->join = join;
    hash->filter = filter;
    if (original)
        hash->is_allowed = original->is_allowed;
    else
        hash->is_allowed =
            !plan_of(hash)->table_key.n || program_pure(filter) || has_complete_index(hash);
}

/* Returns whether the join's filter can be applied while the table is read. It must read no outer
 * column, and must not fail, because it also sees the rows that no key asks for. */
static bool may_filter_early(const struct lookup_hash *hash)
{
    uint32_t len;
    struct expr_program_info info;
    if (!hash->filter->exec || !program_pure(hash->filter))
        return false;
    const void *code = plan_program_code(&hash->join->x->plan->plan, plan_of(hash)->residual, &len);
    return expr_program_info(code, len, &info) && info.n_columns &&
           info.columns[0] >= hash->join->child[0]->plan->n_cols;
}

static double estimate_rows(const struct lookup_hash *hash, const struct kv_schema *schema)
{
    uint64_t rows, bytes;
    kv_size_est(hash->join->x->env.kv, schema, &rows, &bytes);
    return (double)rows;
}

/* Returns whether the join fetches a column of strings, which take longer to store. */
static bool fetches_strings(const struct lookup_hash *hash)
{
    const struct plan_lookup_join *plan = plan_of(hash);
    const struct kv_schema *schema = schema_of(hash);
    for (uint32_t c = 0; plan->table_key.n && c < plan->columns.n; c++) {
        uint32_t id = plan_list_get(&hash->join->x->plan->plan, plan->columns, c);
        for (uint32_t i = 0; i < schema->n_columns; i++)
            if (schema->columns[i].id == id && schema->columns[i].kind == PHYS_BYTES)
                return true;
    }
    return false;
}

/* Returns whether hashing the table is possible, and costs less than `lookups` lookups.
 * `stores_most` says that most rows are expected to pass the join's filter. */
static bool is_cheaper_than(const struct lookup_hash *hash, double lookups, bool stores_most)
{
    if (!hash->is_allowed || (!uses_stored_key(hash) && !has_key_columns(hash)))
        return false;
    double rows = estimate_rows(hash, schema_of(hash));
    /* The join's filter would have to remove all the rows that a partial index leaves out. */
    if (plan_of(hash)->table_key.n && hash->filter->exec && !may_filter_early(hash) &&
        2 * estimate_rows(hash, searched_schema(hash)) < rows)
        return false;
    int rows_each = has_integer_keys(hash) ? INTEGER_ROWS_PER_LOOKUP : ENCODED_ROWS_PER_LOOKUP;
    if (stores_most && rows < lookups * rows_each && fetches_strings(hash))
        rows_each = ENCODED_ROWS_PER_LOOKUP;
    return rows > 0 && rows < lookups * rows_each;
}

/* Returns whether the join has done far more work than the planner expected of it. */
static bool is_surprised(const struct op *join, double keys, double fetches)
{
    double rows = fmax((double)join->plan->rows_est, 1);
    double share = join->rows_expected ? fmin(join->rows_expected / rows, 1) : 1;
    return keys >= SURPRISE * share * (double)join->child[0]->plan->rows_est ||
           fetches >= SURPRISE * share * rows;
}

static double count_returned(const struct lookup_hash *hash)
{
    return (double)(hash->join->actual.rows - hash->earlier_row_count);
}

/* Estimates the work that remains as a multiple of the work that was done for `keys` keys. */
static double estimate_rest(const struct lookup_hash *hash, double keys)
{
    const struct op *join = hash->join;
    double expected = (double)join->child[0]->plan->rows_est;
    double rest = keys >= SURPRISE * expected ? 1 : fmax(expected - keys, 0) / fmax(keys, 1);
    double returned = count_returned(hash);
    if (returned > 0 && returned < join->rows_expected)
        return fmin(rest, (join->rows_expected - returned) / returned);
    return rest;
}

/* Returns the cost of fetching rows for index entries, as a number of lookups. */
static double price_fetches(double count, double seeks)
{
    return count / NEAR_FETCHES_PER_LOOKUP + seeks;
}

bool lookup_hash_is_due(const struct lookup_hash *hash)
{
    double keys = (double)atomic_load_explicit(&hash->key_count, memory_order_relaxed);
    double fetches = (double)atomic_load_explicit(&hash->fetch_count, memory_order_relaxed);
    double seeks = (double)atomic_load_explicit(&hash->seek_count, memory_order_relaxed);
    double spent = keys + price_fetches(fetches, seeks);
    if (hash->is_tried ||
        !OPTIMIZATION_CHOOSES(lookup_join_switch, keys + fetches >= WORK_MIN &&
                                                      is_surprised(hash->join, keys, fetches)))
        return false;
    double rest = OPTIMIZATION_IS_FORCED(lookup_join_switch) ? 1 : estimate_rest(hash, keys);
    /* A row that the filter removes during the scan costs far less than one that is hashed. */
    bool is_selective = RARE_MATCH * count_returned(hash) < fetches && may_filter_early(hash);
    return is_cheaper_than(hash, spent * fmin(rest, is_selective ? FILTERED_ROWS_PER_ROW : 1),
                           !is_selective);
}

bool lookup_hash_beats_fetches(const struct lookup_hash *hash, uint64_t count, double seek_share)
{
    return !hash->is_tried && OPTIMIZATION_CHOOSES(lookup_join_switch, count >= BATCH_ROWS) &&
           is_cheaper_than(hash, price_fetches((double)count, (double)count * seek_share), true);
}

void lookup_hash_count_fetches(struct lookup_hash *hash, uint32_t count, uint32_t seek_count)
{
    atomic_fetch_add_explicit(&hash->fetch_count, count, memory_order_relaxed);
    atomic_fetch_add_explicit(&hash->seek_count, seek_count, memory_order_relaxed);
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

/* The scan that fills the table. */
struct source {
    struct kv_scan_spec spec;
    uint32_t *positions; /* For each column of the table, its position in a batch. */
    uint32_t *keys;      /* For each key, its position in a batch. */
    bool encodes_keys;   /* Each batch gets the encoded keys as its last column. */
    bool is_filtered;
};

/* Describes the scan, which has the join's columns and then the other key columns. */
static void describe_scan(struct lookup_hash *hash, struct source *source)
{
    const struct plan_lookup_join *plan = plan_of(hash);
    uint32_t returned = plan->columns.n, n_keys = plan->key_programs.n;
    uint32_t *ids = arena_array(&hash->arena, uint32_t, returned + n_keys);
    bool is_stored = !hash->has_integer_keys && uses_stored_key(hash);
    *source = (struct source){.spec = {.schema = schema_of(hash),
                                       .column_ids = ids,
                                       .n_columns = (uint16_t)returned,
                                       .with_key = plan->with_key || is_stored},
                              .keys = arena_array(&hash->arena, uint32_t, n_keys),
                              .encodes_keys = !hash->has_integer_keys && !is_stored,
                              .is_filtered = may_filter_early(hash)};
    for (uint32_t c = 0; c < returned; c++)
        ids[c] = plan_list_get(&hash->join->x->plan->plan, plan->columns, c);
    for (uint32_t k = 0; !is_stored && k < n_keys; k++)
        source->keys[k] = add_column(&source->spec, ids, key_column(hash, k)->id);
}

/* Creates the empty table. It has the join's columns, then the stored key if the scan reads it, and
 * then either the other integer key columns or the encoded key. */
static void create_table(struct lookup_hash *hash, struct source *source)
{
    const struct kv_scan_spec *spec = &source->spec;
    struct arena *arena = &hash->arena;
    uint32_t returned = plan_of(hash)->columns.n;
    uint32_t n_keys = hash->has_integer_keys ? plan_of(hash)->key_programs.n : 1;
    uint32_t *positions = arena_array(arena, uint32_t, returned + n_keys + 1);
    uint32_t *keys = arena_array(arena, uint32_t, n_keys);
    uint32_t *types = arena_array(arena, uint32_t, n_keys);
    uint32_t *probe_columns = arena_array(arena, uint32_t, n_keys);
    uint32_t n_columns = 0;
    for (; n_columns < returned; n_columns++)
        positions[n_columns] = n_columns;
    if (spec->with_key)
        positions[n_columns++] = spec->n_columns;
    if (source->encodes_keys)
        positions[n_columns++] = spec->n_columns + spec->with_key;
    keys[0] = n_columns - 1;
    types[0] = TYPE_BYTEA;
    for (uint32_t c = returned; hash->has_integer_keys && c < spec->n_columns; c++)
        positions[n_columns++] = c;
    for (uint32_t k = 0; hash->has_integer_keys && k < n_keys; k++) {
        keys[k] = source->keys[k] + (source->keys[k] >= returned && spec->with_key);
        types[k] = key_part(hash, k)->type_oid;
        probe_columns[k] = k;
    }
    source->positions = positions;
    hash->probe_columns = probe_columns;
    hash->table = arena_new(arena, struct join_table);
    join_table_init(hash->table, n_columns, keys, types, n_keys, arena);
    hash->table->exec = hash->join->x->env.lane_of ? NULL : hash->join->x;
}

/* Deselects the rows of a scanned batch that fail the join's filter. */
static int filter_rows(const struct lookup_hash *hash, const struct source *source, struct batch *b,
                       struct err *err)
{
    uint32_t n_left = hash->join->child[0]->plan->n_cols, seen;
    uint32_t n_right = plan_of(hash)->columns.n + plan_of(hash)->with_key;
    struct batch pairs = *b;
    pairs.n_cols = n_left + n_right;
    pairs.cols = arena_array(b->arena, struct vec, pairs.n_cols);
    for (uint32_t c = 0; c < n_right; c++)
        pairs.cols[n_left + c] = b->cols[source->positions[c]];
    int rc = program_filter(hash->join->x, hash->filter, &pairs, BATCH_ROWS, &seen, err);
    b->sel = pairs.sel;
    b->n_sel = pairs.n_sel;
    return rc;
}

/* Stores a scanned batch with its keys in the encoding that the lookups use. A key with a null
 * column equals none of theirs, because they look up no nulls. */
static int add_encoded_rows(const struct lookup_hash *hash, const struct source *source,
                            const struct batch *b, struct err *err)
{
    uint32_t n_keys = plan_of(hash)->key_programs.n;
    struct batch keyed = *b;
    struct buf key = {0};
    int rc = 0;
    keyed.cols = arena_array(b->arena, struct vec, ++keyed.n_cols);
    memcpy(keyed.cols, b->cols, b->n_cols * sizeof *b->cols);
    struct vec *encoded = &keyed.cols[b->n_cols];
    vec_alloc(encoded, PHYS_BYTES, b->n_rows, b->arena);
    for (uint32_t k = 0; k < n_keys; k++)
        vec_flatten(&keyed.cols[source->keys[k]], b->sel, b->n_sel, b->arena);
    for (uint32_t i = 0; !rc && i < batch_count(b); i++) {
        uint32_t row = batch_row(b, i);
        buf_reset(&key);
        for (uint32_t k = 0; !rc && k < n_keys; k++) {
            struct datum value = vec_datum(&keyed.cols[source->keys[k]], row);
            rc = key_put(&key, key_part(hash, k), &value, err);
        }
        ((struct bytes_view *)encoded->data)[row] =
            view_of(arena_memdup(b->arena, key.data, key.len), (uint32_t)key.len);
    }
    buf_done(&key);
    if (!rc)
        row_store_add(&hash->table->rows, &keyed, source->positions);
    return rc;
}

static int add_rows(const struct lookup_hash *hash, const struct source *source, struct batch *b,
                    struct err *err)
{
    if (source->is_filtered && batch_count(b) && filter_rows(hash, source, b, err))
        return err->code;
    if (!batch_count(b))
        return 0;
    if (source->encodes_keys)
        return add_encoded_rows(hash, source, b, err);
    row_store_add(&hash->table->rows, b, source->positions);
    return 0;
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
    struct source source;
    struct kv_scan *scan;
    describe_scan(hash, &source);
    create_table(hash, &source);
    int rc = kv_scan_open(x->env.task, x->env.kv, x->env.txn, &x->read, &source.spec, &scan, err);
    if (rc)
        return rc;
    while (!rc && fits(hash->table, bytes_max)) {
        struct batch *b;
        rc = kv_scan_next(x->env.task, scan, BATCH_ROWS, &b, err);
        if (rc || !b)
            break;
        hash->join->actual.scanned += batch_count(b);
        rc = add_rows(hash, &source, b, err);
        batch_destroy(b);
        if (!rc)
            rc = compute_check(10, err);
        if (!rc && x->limit)
            rc = exec_limit_check(x, err);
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
    atomic_store_explicit(&hash->fetch_count, 0, memory_order_relaxed);
    atomic_store_explicit(&hash->seek_count, 0, memory_order_relaxed);
    hash->earlier_row_count = hash->join->actual.rows;
    hash->is_tried = false;
}
