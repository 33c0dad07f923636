/* key_report.c: extracts the primary keys of updated and deleted rows. */
#include "executor/write/key_report.h"

#include "base/runtime/compute.h"
#include "executor/key_watch.h"

static int read_key(const struct target_index *table, const struct batch *rows, uint32_t index,
                    struct arena *arena, const struct datum **out, struct err *err)
{
    struct datum *key = arena_array(arena, struct datum, table->plan->key.n + 1);
    struct buf bytes = {0};
    int rc = 0;
    for (uint32_t k = 0; !rc && k < table->plan->key.n; k++) {
        key[k + 1] = vec_datum(&rows->cols[table->parts[k]->column], batch_row(rows, index));
        rc = key_put(&bytes, table->parts[k], &key[k + 1], err);
    }

    if (!rc) {
        struct datum encoded = datum_bytes(bytes.data, (uint32_t)bytes.len);
        key[0] = datum_copy(&encoded, arena);
        *out = key;
    }
    buf_done(&bytes);
    return rc;
}

int key_report_rows(struct target *t, const struct batch *old, const struct batch *new_rows,
                    struct err *err)
{
    /* A hidden row ID never changes, and is not used again. */
    const struct key_watch *watch = t->x->key_watch;
    if (!watch || t->plan->hidden_rowid || !watch->wants_table(watch->ctx, t->plan->table_oid))
        return 0;

    const struct target_index *table = &t->indexes[0];
    struct key_change change = {.table_oid = t->plan->table_oid,
                                .statement = t->x->read.read_seq,
                                .value_count = table->plan->key.n + 1};
    struct arena arena;
    int rc = 0;
    arena_init(&arena, t->x->env.account);
    for (uint32_t i = 0; !rc && i < batch_count(old); i++) {
        arena_reset(&arena);
        if (read_key(table, old, i, &arena, &change.old_key, err) ||
            (new_rows && read_key(table, new_rows, i, &arena, &change.new_key, err)) ||
            watch->note(watch->ctx, &change, err) || compute_check(change.value_count, err))
            rc = err->code;
    }
    arena_done(&arena);
    return rc;
}
