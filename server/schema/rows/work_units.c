/* work_units.c: chooses and decodes the bounds between a job's units. */
#include "server/schema/rows/work_units.h"

#include "base/encoding/key.h"
#include "server/schema/rows/ddl_reshard.h"
#include "server/session/session.h"
#include "storage/kv_range.h"

enum {
    /* Each unit costs a request in the last round of a copy, during which writers wait. */
    UNITS_PER_TABLE_MAX = 32,
    /* No bound is added to a plan beyond this size, because each round stores the plan again. */
    PLAN_BYTES_MAX = 64 << 10,
};

/* Divides a shard into at most `count_max` units with about equally many tablets. */
static void put_bounds(struct kv_ranges tablets, uint32_t count_max, struct buf *out)
{
    uint32_t count = tablets.count < count_max ? tablets.count : count_max;
    for (uint64_t i = 1; i < count; i++) {
        const struct kv_range *first = &tablets.items[i * tablets.count / count];
        if (out->len + first->span.start_len > PLAN_BYTES_MAX)
            continue;

        buf_put_le64(out, first->storage);
        buf_put_le16(out, first->shard);
        buf_put_sized(out, first->span.start, first->span.start_len);
    }
}

void work_units_choose_bounds(const struct sql_node *node, struct kv_tables tables, struct buf *out)
{
    struct arena arena;
    arena_init(&arena, NULL);
    for (uint32_t i = 0; i < tables.count; i++) {
        const struct kv_schema *schema = tables.schemas[i];
        uint64_t rows;
        uint64_t bytes;
        kv_size_est(node->kv, schema, &rows, &bytes);
        if (bytes < ddl_tablet_bytes_max(node))
            continue;

        for (uint16_t shard = 0; shard < schema->n_shards; shard++)
            put_bounds(kv_range_list(node->kv, schema, shard, &arena),
                       UNITS_PER_TABLE_MAX / schema->n_shards, out);
        arena_reset(&arena);
    }
    arena_done(&arena);
}

/* Appends the units of the shard that `unit` names. Returns false if the bounds are malformed. */
static bool cut_shard(struct work_unit unit, storage_id storage, struct buf_reader bounds,
                      struct buf *units)
{
    unit.span = (struct kv_span){.start = (const uint8_t *)""};
    while (buf_reader_left(&bounds)) {
        size_t len;
        storage_id bound_storage = buf_take_le64(&bounds);
        uint16_t bound_shard = buf_take_le16(&bounds);
        const uint8_t *key = buf_take_sized(&bounds, &len);
        if (bounds.bad)
            return false;
        if (bound_storage != storage || bound_shard != unit.shard)
            continue;
        if (key_compare(key, len, unit.span.start, unit.span.start_len) <= 0)
            return false;

        unit.span.end = key;
        unit.span.end_len = (uint32_t)len;
        buf_put(units, &unit, sizeof unit);
        unit.span = (struct kv_span){.start = key, .start_len = (uint32_t)len};
    }

    buf_put(units, &unit, sizeof unit);
    return true;
}

int work_units_list(struct kv_tables tables, struct buf_reader bounds, struct arena *arena,
                    struct work_units *out, struct err *err)
{
    size_t len = buf_reader_left(&bounds);
    if (len)
        bounds = buf_reader_of(arena_memdup(arena, bounds.at, len), len);

    struct buf units = {0};
    bool is_valid = true;
    for (uint32_t i = 0; i < tables.count; i++)
        for (uint16_t shard = 0; is_valid && shard < tables.schemas[i]->n_shards; shard++)
            is_valid = cut_shard((struct work_unit){.table = i, .shard = shard},
                                 tables.schemas[i]->id, bounds, &units);

    if (is_valid)
        *out = (struct work_units){arena_memdup(arena, units.data, units.len),
                                   (uint32_t)(units.len / sizeof(struct work_unit))};
    buf_done(&units);
    return is_valid ? 0 : err_set(err, ERR_DATA_CORRUPTED, "the key ranges of a job are malformed");
}
