/* kv_predicate.c: takes a predicate lock on a whole table without reading all its rows. */
#include "storage/kv_range.h"
#include "storage/kv_serial.h"

/* A scan takes the predicate lock on its span in each group in which it starts to read. */
static int read_first_row(struct task *task, struct kv *kv, struct kv_txn *txn,
                          const struct kv_read *read, const struct kv_scan_spec *spec,
                          struct err *err)
{
    struct kv_scan *scan;
    if (kv_scan_open(task, kv, txn, read, spec, &scan, err))
        return err->code;

    struct batch *batch = NULL;
    int code = kv_scan_next(task, scan, 1, &batch, err);
    batch_destroy(batch);
    kv_scan_close(task, scan);
    return code;
}

int kv_predicate_lock_table(struct task *task, struct kv *kv, struct kv_txn *txn,
                            const struct kv_read *read, const struct kv_schema *table,
                            struct err *err)
{
    struct kv_range range;
    struct kv_scan_spec spec = {.schema = table,
                                .spans = &range.span,
                                .n_spans = 1,
                                .with_key = true,
                                .limit_hint = 1,
                                .shards = &range.shard,
                                .n_shards = 1};
    struct arena arena;
    arena_init(&arena, NULL);

    int code = 0;
    for (uint16_t shard = 0; shard < table->n_shards; shard++) {
        for (struct kv_span rest = {.start = (const uint8_t *)""}; rest.start && !code;) {
            uint64_t move_count = kv_range_move_count(kv);
            range = kv_range_route_first(kv, table, shard, &rest, false, &arena);
            code = read_first_row(task, kv, txn, read, &spec, err);

            /* After a move, the scan may have reached only a part of the range. */
            if (move_count == kv_range_move_count(kv))
                rest = (struct kv_span){.start = range.span.end, .start_len = range.span.end_len};
        }
    }
    arena_done(&arena);
    return code;
}
