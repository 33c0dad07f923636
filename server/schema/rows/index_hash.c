/* index_hash.c: measures the skew of indexes, and carries their hashes over to new tablets. */
#include "server/schema/rows/index_hash.h"

#include <assert.h>

#include "base/config/optimization.h"
#include "base/encoding/key_bucket.h"
#include "planner/catalog/physical.h"
#include "server/schema/common/ddl_collation_use.h"
#include "server/schema/rows/ddl_backfill.h"
#include "server/schema/rows/ddl_verify.h"
#include "storage/kv_reshard.h"
#include "storage/kv_unflushed.h"
#include "storage/tablet/store.h"

static bool hashes_prefix(const struct kv_schema *schema)
{
    return schema->hash_method == KEY_HASH_PREFIX || schema->hash_method == KEY_HASH_UNLESS_NULL;
}

/* An index that is hashed like its table keeps each entry in the Raft group of its row. It is no
 * more skewed than the table, and spreading it would only add groups to each write. */
static bool may_spread(const struct sql_node *node, const struct cat_relation *r,
                       const struct cat_index *x, const struct kv_schema *schema)
{
    const struct cat_index *primary = phys_primary(r);
    return schema && schema->n_shards > 1 && !x->primary && x->form == INDEX_ORDERED &&
           hashes_prefix(schema) &&
           (r->distribution_column || !primary || primary->keys[0].attnum != x->keys[0].attnum) &&
           OPTIMIZATION(spread_skewed_indexes) && store_level(node->store) >= KV_LEVEL_LIVE_DATA;
}

/* A lookup of all columns of a unique index always goes to one tablet. */
static uint16_t parts_max(const struct cat_index *x, const struct kv_schema *schema)
{
    return x->unique && x->n_keys < schema->n_key ? (uint16_t)x->n_keys : schema->n_key;
}

void index_hash_inherit(const struct sql_node *node, const struct cat_relation *r,
                        const struct cat_index *index, struct kv_schema *fresh)
{
    if (!index || !may_spread(node, r, index, fresh))
        return;
    const struct kv_schema *was = index->schema;
    uint16_t most = parts_max(index, fresh);
    if (OPTIMIZATION_IS_FORCED(spread_skewed_indexes)) {
        fresh->n_hash_parts = (uint16_t)(1 + fresh->id % most); /* Tests meet every length. */
        fresh->hash_method = KEY_HASH_UNLESS_NULL;
    } else if (was && was->n_hash_parts && hashes_prefix(was)) {
        fresh->n_hash_parts = was->n_hash_parts < most ? was->n_hash_parts : most;
        fresh->hash_method = was->hash_method;
    }
}

static bool is_worth_measuring(struct ddl *d, const struct kv_schema *schema)
{
    uint64_t rows, own_rows, bytes;
    if (!schema || OPTIMIZATION_IS_FORCED(spread_skewed_indexes))
        return false;
    kv_size_est(d->s->node->kv, schema, &rows, &bytes);
    kv_uncommitted_est(d->txn, schema, &own_rows, &bytes);
    /* The estimate may lag behind a recent load. */
    return 4 * (rows + own_rows) >= (uint64_t)OPTIMIZATION(skewed_index_entries);
}

int index_hash_measure_rows(struct ddl *d, struct cat_object *table, struct cat_index *index,
                            struct err *err)
{
    const struct cat_relation *r = table->relation;
    if (ddl_shards(r) == 1 || !is_worth_measuring(d, r->schema))
        return 0;
    struct kv_schema *trial = phys_schema(r, index, 0, r->storage, 1, ddl_shards(r), table->arena);
    if (!may_spread(d->s->node, r, index, trial))
        return 0;
    struct kv_skew *skew =
        kv_skew_create(trial, trial->n_shards, parts_max(index, trial), d->arena);
    ddl_stamp_keys(d, table, index);
    index_hash_inherit(d->s->node, r, index, trial);
    trial->groups = r->schema->groups;
    index->schema = trial;
    int rc = ddl_sample_index(d, table, index, skew, err);
    if (rc && (index->valid || ddl_verify_is_fatal(rc)))
        return rc;
    /* A concurrent build meets the error again, and leaves an invalid index as in PostgreSQL. */
    err_clear(err);
    kv_skew_choose(skew, trial);
    return 0;
}

static void add_entries(struct task *task, struct batch *entries, struct kv_skew *skew)
{
    kv_skew_thin(skew, entries);
    for (uint32_t i = 0; i < batch_count(entries); i++) {
        struct datum key = vec_datum(&entries->cols[0], batch_row(entries, i));
        kv_skew_add(skew, &key.u.bytes);
        task_tick(task, 4);
    }
}

static int scan_entries(struct ddl *d, const struct kv_schema *index, const struct kv_copy *pacing,
                        struct kv_skew *skew, struct err *err)
{
    struct kv_read read;
    int rc = kv_read_latest(d->task, d->txn, &index, 1, &read, err);
    /* One tablet at a time bounds the memory of the responses in flight. */
    for (uint16_t shard = 0; !rc && shard < index->n_shards; shard++) {
        struct kv_scan_spec spec = {
            .schema = index, .with_key = true, .shards = &shard, .n_shards = 1};
        struct kv_scan *scan;
        struct batch *entries;
        rc = kv_scan_open(d->task, d->s->node->kv, d->txn, &read, &spec, &scan, err);
        if (rc)
            break;
        while (!rc && !(rc = kv_scan_next(d->task, scan, BATCH_ROWS, &entries, err)) && entries) {
            add_entries(d->task, entries, skew);
            batch_destroy(entries);
            rc = pacing->pace ? pacing->pace(d->task, pacing->arg, err) : 0;
        }
        kv_scan_close(d->task, scan);
    }
    return rc;
}

int index_hash_measure_entries(struct ddl *d, const struct cat_relation *from,
                               struct cat_relation *to, const struct kv_copy *pacing,
                               bool *has_changed, struct err *err)
{
    for (uint32_t i = 0; i < to->n_indexes; i++) {
        struct cat_index *x = &to->indexes[i];
        const struct kv_schema *stored = from->indexes[i].schema;
        if (!x->valid || !is_worth_measuring(d, stored) ||
            !may_spread(d->s->node, to, x, phys_schema(to, x, 0, 0, 1, ddl_shards(to), d->arena)))
            continue;
        struct kv_skew *skew =
            kv_skew_create(stored, ddl_shards(to), parts_max(x, stored), d->arena);
        int rc = scan_entries(d, stored, pacing, skew, err);
        if (rc)
            return rc;
        assert(x->schema != stored);
        kv_skew_choose(skew, x->schema);
        *has_changed |= x->schema->n_hash_parts != stored->n_hash_parts ||
                        x->schema->hash_method != stored->hash_method;
    }
    return 0;
}

static bool has_overfull_tablet(struct kv *kv, const struct kv_schema *schema, int64_t entries_min)
{
    uint64_t rows, bytes, largest = kv_largest_tablet_est(kv, schema);
    kv_size_est(kv, schema, &rows, &bytes);
    return largest >= (uint64_t)entries_min &&
           kv_skew_is_excessive(largest, rows, schema->n_shards);
}

bool index_hash_is_doubtful(struct ddl *d, const struct cat_relation *r, const struct cat_index *x)
{
    return may_spread(d->s->node, r, x, x->schema) && is_worth_measuring(d, x->schema) &&
           (x->schema->n_hash_parts > 1 || has_overfull_tablet(d->s->node->kv, x->schema, 1));
}

bool index_hash_is_due(const struct sql_node *node, const struct cat_relation *r)
{
    if (OPTIMIZATION_IS_FORCED(spread_skewed_indexes))
        return false;
    for (const struct cat_index *x = r->indexes; x < r->indexes + r->n_indexes; x++)
        if (x->valid && may_spread(node, r, x, x->schema) &&
            has_overfull_tablet(node->kv, x->schema, OPTIMIZATION(skewed_tablet_entries)))
            return true;
    return false;
}
