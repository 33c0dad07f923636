/* kv_own_rows.c: finds a transaction's own rows with a scan that omits all committed ones. */
#include <stdlib.h>

#include "base/mem.h"
#include "storage/kv_cluster_version.h"
#include "storage/kv_own_rows.h"
#include "storage/txn/gateway/kv_txn.h"

static int mark_found(struct task *task, struct kv_scan *scan, uint32_t count, bool *are_own,
                      struct err *err)
{
    for (;;) {
        struct batch *found;
        int code = kv_scan_next(task, scan, BATCH_ROWS, &found, err);
        if (code || !found)
            return code;

        for (uint32_t i = 0; !code && i < batch_count(found); i++) {
            uint32_t span = (uint32_t)vec_datum(found->cols, batch_row(found, i)).u.i32;
            if (bug_if(span >= count, err))
                code = err->code;
            else
                are_own[span] = true;
        }
        batch_destroy(found);
        if (code)
            return code;
    }
}

int kv_own_rows_find(struct task *task, struct kv_txn *txn, const struct kv_read *read,
                     const struct kv_schema *schema, const struct bytes_view *keys, uint32_t count,
                     bool *are_own, struct err *err)
{
    if (kv_is_temp(schema->id))
        return kv_temp_find_own(task, txn, schema->id, read->read_seq, keys, count, are_own, err);

    /* The transaction has written all rows of a table that it has created, emptied or rewritten. */
    const struct kv_private *created = kv_txn_private(txn, schema->id);
    bool owns_all = created && !created->has_versions;
    for (uint32_t i = 0; i < count; i++)
        are_own[i] = owns_all;
    if (owns_all || !count || !read->has_writes ||
        !(txn->writes.table_bits & kv_txn_table_bit(schema)))
        return 0;

    struct kv_span *points = mem_zalloc(count, sizeof *points);
    for (uint32_t i = 0; i < count; i++)
        points[i] =
            (struct kv_span){.start = view_data(&keys[i]), .start_len = keys[i].len, .point = true};
    struct kv_scan_spec spec = {
        .schema = schema, .spans = points, .n_spans = count, .with_span = true};
    struct kv_read own = *read;
    own.omits_committed = true;

    struct kv_scan *scan;
    int code = kv_scan_open(task, txn->kv, txn, &own, &spec, &scan, err);
    if (!code) {
        code = mark_found(task, scan, count, are_own, err);
        kv_scan_close(task, scan);
    }
    free(points);
    return code;
}
