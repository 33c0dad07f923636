/* key_follow.c: converts between a cursor's key columns and the encoded keys of kv_follow_key. */
#include "executor/key_follow.h"

#include "executor/exec_int.h"
#include "planner/catalog/physical.h"
#include "storage/kv_key_lock.h"

static int encode_key(const struct key_follow *follow, const struct key_origin *origin,
                      const struct phys_part *parts, struct bytes_view *out, struct err *err)
{
    if (origin->is_encoded) {
        *out = origin->values->u.bytes;
        return 0;
    }

    struct buf key = {0};
    int rc = 0;
    for (uint32_t i = 0, size_bytes; !rc && i < origin->value_count; i++)
        rc = key_put(&key, phys_describe_part(follow->view, &parts[i], follow->arena, &size_bytes),
                     &origin->values[i], err);
    if (!rc)
        *out = view_copy(follow->arena, key.data, (uint32_t)key.len);
    buf_done(&key);
    return rc;
}

int key_follow_row(const struct key_follow *follow, const struct key_origin *origin,
                   const struct key_change **out, struct err *err)
{
    /* A hidden row ID never changes, and is not used again. */
    const struct cat_object *table = catalog_view_object(follow->view, origin->table_oid);
    if (!table || !table->relation->schema || table->relation->hidden_rowid)
        return 0;

    struct phys_part *parts;
    uint32_t count = phys_key(table->relation, NULL, follow->arena, &parts);
    struct kv_followed_row row = {
        .schema = table->relation->schema, .since = follow->since, .until = follow->until};
    if (bug_if(!origin->is_encoded && origin->value_count != count, err) ||
        encode_key(follow, origin, parts, &row.key, err) ||
        kv_follow_key(task_running(), follow->txn, &row, follow->arena, err))
        return err->code;

    struct key_change change = {.value_count = 1 + count};
    if (row.result == KV_ROW_MOVED) {
        struct datum *key = arena_array(follow->arena, struct datum, 1 + count);
        key[0] = datum_bytes(view_data(&row.key), row.key.len);
        for (uint32_t i = 0; i < count; i++)
            for (uint32_t c = 0; c < row.schema->n_columns; c++)
                if (row.schema->columns[c].id == (uint32_t)parts[i].attnum)
                    key[1 + i] = row.values[c];
        change.new_key = key;
    }
    *out = row.result == KV_ROW_OK ? NULL : arena_memdup(follow->arena, &change, sizeof change);
    return 0;
}
