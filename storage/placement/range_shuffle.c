/* range_shuffle.c: chooses random bounds, tablets and groups. */
#include "storage/placement/range_shuffle.h"

#include "storage/kv_range.h"
#include "storage/kv_reshard.h"
#include "storage/kv_schema.h"
#include "storage/tablet/store.h"
#include "storage/tablet/store_regions.h"

enum { SAMPLED_ROWS_MAX = 200, BOUND_BYTES_MAX = 200, TABLETS_MAX = 8, MOVED_MAX = 8 };

struct attempt {
    struct task *task;
    const struct range_shuffle *shuffle;
    const struct kv_schema *schema;
    struct arena arena;
    struct buf key; /* One of the `sampled_count` keys, or empty. */
    uint32_t sampled_count;
    uint32_t *columns; /* The IDs of the sampled columns. A key can have a column twice. */
    uint16_t column_count;
};

static uint32_t draw(const struct attempt *a, uint32_t count)
{
    return (uint32_t)prng_below(a->shuffle->prng, count);
}

/* Returns the position of a key part among the sampled columns, and adds it if necessary. */
static uint16_t find_column(struct attempt *a, uint32_t part)
{
    uint32_t id = a->schema->columns[a->schema->key[part].column].id;
    for (uint16_t i = 0; i < a->column_count; i++)
        if (a->columns[i] == id)
            return i;
    a->columns[a->column_count] = id;
    return a->column_count++;
}

static int take_sample(void *ctx, struct batch *take_batch, struct err *err)
{
    struct attempt *a = ctx;
    uint32_t count = batch_count(take_batch);
    a->sampled_count += count;
    uint32_t chosen = draw(a, a->sampled_count);
    if (chosen < count) {
        buf_reset(&a->key);
        for (uint32_t i = 0; i < a->schema->n_key; i++) {
            struct key_part part = kv_schema_key_part(a->schema, i);
            struct datum value =
                vec_datum(&take_batch->cols[find_column(a, i)], batch_row(take_batch, chosen));
            key_append(&a->key, &part, &value);
        }
    }
    batch_destroy(take_batch);
    return 0;
}

/* Sets a->key to a whole key, its leading parts or its leading bytes, and returns its shard. */
static uint16_t choose_bound(struct attempt *a)
{
    const struct kv_schema *schema = a->schema;
    a->columns = arena_array(&a->arena, uint32_t, schema->n_key);
    for (uint32_t i = 0; i < schema->n_key; i++)
        find_column(a, i);
    struct err ignored;
    if (kv_sample(a->task, a->shuffle->kv, schema, a->columns, a->column_count,
                  1 + draw(a, SAMPLED_ROWS_MAX), take_sample, a, &ignored))
        buf_reset(&a->key);
    if (!a->key.len)
        return (uint16_t)draw(a, schema->n_shards);

    uint32_t len = (uint32_t)a->key.len;
    uint32_t shard = kv_schema_shard_of(schema, a->key.data, len);
    if (!draw(a, 3))
        len = kv_schema_prefix_len(schema, 1 + draw(a, schema->n_key), a->key.data, len,
                                   &(bool){true});
    else if (!draw(a, 4))
        len = 1 + draw(a, len);
    a->key.len = len < BOUND_BYTES_MAX ? len : BOUND_BYTES_MAX;
    return (uint16_t)shard;
}

/* Returns another group of the same tablespace, or 0 if there is none. */
static uint32_t choose_target(const struct attempt *a, uint32_t source)
{
    struct store *store = a->shuffle->store;
    uint32_t end = KV_GROUP_FIRST + kv_data_group_count(a->shuffle->kv);
    uint32_t target = 0;
    for (uint32_t group = KV_GROUP_FIRST, count = 0; group < end; group++) {
        bool is_fit = group != source &&
                      store_group_tablespace(store, group) == store_group_tablespace(store, source);
        if (is_fit && !draw(a, ++count))
            target = group;
    }
    return target;
}

static bool define(struct attempt *a, struct kv_range range)
{
    struct err ignored;
    uint32_t count = 0;
    return !kv_range_define(a->task, a->shuffle->kv, (struct kv_ranges){&range, 1}, &count,
                            &ignored) &&
           count;
}

static bool move(struct attempt *a, struct kv_ranges ranges, uint32_t target)
{
    struct err ignored;
    uint32_t count = 0;
    return target && !kv_range_move(a->task, a->shuffle->kv, ranges, target, &count, &ignored) &&
           count;
}

static bool split(struct attempt *a, struct kv_ranges tablets, bool should_move)
{
    const struct kv_range *tablet = tablets.items;
    while (tablet->span.end &&
           key_compare(tablet->span.end, tablet->span.end_len, a->key.data, a->key.len) <= 0)
        tablet++;

    struct kv_range part = *tablet;
    bool is_inside = key_compare(part.span.start, part.span.start_len, a->key.data, a->key.len) < 0;
    if (is_inside && draw(a, 2)) {
        part.span.start = a->key.data;
        part.span.start_len = (uint32_t)a->key.len;
    } else if (is_inside) {
        part.span.end = a->key.data;
        part.span.end_len = (uint32_t)a->key.len;
    }

    if (should_move)
        return move(a, (struct kv_ranges){&part, 1}, choose_target(a, part.group));
    return is_inside && define(a, part);
}

static bool merge(struct attempt *a, struct kv_ranges tablets)
{
    if (tablets.count < 2)
        return false;

    struct kv_range *pair = tablets.items + draw(a, tablets.count - 1);
    uint32_t moved = draw(a, 2);
    struct kv_range both = pair[0];
    both.group = pair[!moved].group;
    both.span.end = pair[1].span.end;
    both.span.end_len = pair[1].span.end_len;
    bool are_together =
        pair[moved].group == both.group || move(a, (struct kv_ranges){&pair[moved], 1}, both.group);
    return are_together && define(a, both);
}

static bool move_several(struct attempt *a, uint32_t source)
{
    struct kv_range chosen[MOVED_MAX];
    bool may_divide = true;
    uint32_t count = 0;
    for (uint32_t i = 0; i < a->shuffle->schema_count; i++) {
        const struct kv_schema *schema = a->shuffle->schemas[i];
        for (uint16_t shard = 0; shard < schema->n_shards; shard++) {
            struct kv_ranges tablets = kv_range_list(a->shuffle->kv, schema, shard, &a->arena);
            may_divide &= tablets.count <= 2 * TABLETS_MAX;
            for (uint32_t k = 0; k < tablets.count && count < MOVED_MAX; k++)
                if (tablets.items[k].group == source && draw(a, 3))
                    chosen[count++] = tablets.items[k];
        }
    }

    struct kv_ranges ranges = {chosen, count};
    uint32_t target = choose_target(a, source);
    struct err ignored;
    if (!target || !may_divide)
        return move(a, ranges, target);
    return !kv_range_move_gaps(a->task, a->shuffle->kv, ranges, target, &count, &ignored) && count;
}

bool range_shuffle_try(struct task *task, const struct range_shuffle *shuffle,
                       enum range_shuffle_step step)
{
    struct attempt a = {.task = task, .shuffle = shuffle};
    arena_init(&a.arena, NULL);
    a.schema = shuffle->schemas[draw(&a, shuffle->schema_count)];
    struct kv_ranges tablets = kv_range_list(shuffle->kv, a.schema, choose_bound(&a), &a.arena);

    bool is_done;
    if (step == RANGE_SHUFFLE_MOVE)
        is_done = move_several(&a, tablets.items[draw(&a, tablets.count)].group);
    else if (step == RANGE_SHUFFLE_MERGE || tablets.count >= TABLETS_MAX)
        is_done = merge(&a, tablets);
    else
        is_done = split(&a, tablets, step == RANGE_SHUFFLE_SPLIT_OFF);

    buf_done(&a.key);
    arena_done(&a.arena);
    return is_done;
}
