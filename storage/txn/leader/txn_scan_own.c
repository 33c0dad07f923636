/* txn_scan_own.c: copies the reading transaction's uncommitted rows from the lock table. */
#include <assert.h>

#include "base/config/optimization.h"
#include "storage/txn/leader/txn_scan_int.h"

static void add_own(struct txn_scan *scan, const struct lock_row *row,
                    const struct lock_value *value, uint32_t span)
{
    if (scan->n_own == scan->cap_own) {
        uint32_t cap = scan->cap_own ? 2 * scan->cap_own : 16;
        struct own_row *more = arena_array(&scan->arena, struct own_row, cap);
        if (scan->n_own)
            memcpy(more, scan->own, sizeof *more * scan->n_own);
        scan->own = more;
        scan->cap_own = cap;
    }
    assert(value->op == LOCK_OP_PUT || value->op == LOCK_OP_DELETE);
    scan->own[scan->n_own++] = (struct own_row){
        .key = arena_memdup(&scan->arena, row->key, row->key_len ? row->key_len : 1),
        .key_len = row->key_len,
        .data = value->len ? arena_memdup(&scan->arena, value->data, value->len) : NULL,
        .len = value->len,
        .span = span,
        .deleted = value->op == LOCK_OP_DELETE,
    };
}

/* Returns whether the scan will return this row of its own transaction. */
static bool is_own_row_returned(struct txn_scan *scan, const struct own_row *own)
{
    const struct txn_scan_spec *spec = &scan->spec;
    if (own->deleted || !spec->n_tests)
        return !own->deleted;
    if (!scan->values)
        scan->values = arena_array(&scan->arena, struct datum, spec->schema->n_columns);
    arena_reset(&scan->row_arena);
    return kv_schema_row_decode(spec->schema, own->key, own->key_len, own->data, own->len,
                                scan->values, &scan->row_arena) &&
           kv_schema_tests_pass(spec->schema, spec->tests, spec->n_tests, scan->values);
}

/* Returns the row of the lock table that follows `row` (NULL: the first) in the scan's one span and
 * in its direction, or NULL at the end. */
static struct lock_row *step_in_span(struct txn_group *g, const struct txn_scan_spec *spec,
                                     const struct lock_row *row)
{
    const struct kv_span *span = spec->spans;
    if (!spec->reverse) {
        struct lock_row *next = row ? lock_row_next(row)
                                    : lock_table_seek(&g->locks, spec->schema->id, spec->shard,
                                                      span->start, span->start_len);
        return next && is_row_in_span(next, span) ? next : NULL;
    }
    struct lock_row *next =
        lock_table_seek_before(&g->locks, spec->schema->id, spec->shard, row ? row->key : span->end,
                               row ? row->key_len : span->end_len);
    return next && key_compare(next->key, next->key_len, span->start, span->start_len) >= 0 ? next
                                                                                            : NULL;
}

/* Copies own rows in the order of the scan until they alone are as many as the scan wants. */
static void collect_first_own(struct txn_scan *scan, struct txn_group *g,
                              const struct kv_read *read, const struct lock_txn *txn)
{
    uint32_t n_returned = 0;
    for (struct lock_row *row = NULL; (row = step_in_span(g, &scan->spec, row));) {
        scan->is_partial = n_returned == scan->spec.rows_wanted;
        if (scan->is_partial)
            return;
        const struct lock_value *value =
            row->writer == txn ? lock_value_seen(row, read->read_seq, read->voided, read->n_void)
                               : NULL;
        if (!value)
            continue;
        add_own(scan, row, value, 0);
        n_returned += is_own_row_returned(scan, &scan->own[scan->n_own - 1]);
    }
}

void txn_scan_copy_own(struct txn_scan *scan, struct txn_group *g, const struct kv_read *read)
{
    struct lock_txn *txn = lock_table_txn(&g->locks, &read->txn);
    const struct txn_scan_spec *spec = &scan->spec;
    if (!txn)
        return;
    if (spec->rows_wanted && spec->n_spans == 1 && !scan->all_points &&
        OPTIMIZATION(copy_first_own_rows)) {
        collect_first_own(scan, g, read, txn);
        return;
    }
    for (uint32_t i = 0; i < spec->n_spans; i++) {
        const struct kv_span *span = &spec->spans[i];
        struct lock_row *row =
            lock_table_seek(&g->locks, spec->schema->id, spec->shard, span->start, span->start_len);
        for (; row && is_row_in_span(row, span); row = lock_row_next(row)) {
            if (row->writer != txn)
                continue;
            const struct lock_value *value =
                lock_value_seen(row, read->read_seq, read->voided, read->n_void);
            if (value)
                add_own(scan, row, value, i);
        }
    }
    if (!spec->reverse || scan->all_points)
        return;
    for (uint32_t i = 0, j = scan->n_own; i + 1 < j; i++) {
        struct own_row swap = scan->own[i];
        scan->own[i] = scan->own[--j];
        scan->own[j] = swap;
    }
}
