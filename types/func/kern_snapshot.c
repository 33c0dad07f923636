/* Accessor functions for pg_snapshot and txid_snapshot values. */
#include "types/func/kern_row.h"
#include "types/type/module/snapshot.h"

ROW_KERNEL(pg_snapshot_xmin)
{
    return give_i64(r, (int64_t)snapshot_word(&r->arg[0].u.bytes, SNAPSHOT_XMIN));
}

ROW_KERNEL(pg_snapshot_xmax)
{
    return give_i64(r, (int64_t)snapshot_word(&r->arg[0].u.bytes, SNAPSHOT_XMAX));
}

ROW_KERNEL(pg_snapshot_xip)
{
    const struct bytes_view *v = &r->arg[0].u.bytes;
    struct array_builder ids;
    int rc = 0;
    array_begin(&ids, r->call->info->result);
    for (uint32_t i = SNAPSHOT_RUNNING; !rc && i < snapshot_words(v); i++) {
        struct datum id = datum_i64((int64_t)snapshot_word(v, i));
        array_add(&ids, &id);
        rc = type_check_room(r->arena, ids.bytes.len, err);
    }
    return give_array(r, &ids, rc);
}

ROW_KERNEL(pg_visible_in_snapshot)
{
    const struct bytes_view *v = &r->arg[1].u.bytes;
    uint64_t id = (uint64_t)r->arg[0].u.i64;
    for (uint32_t low = SNAPSHOT_RUNNING, high = snapshot_words(v); low < high;) {
        uint32_t mid = low + (high - low) / 2;
        if (snapshot_word(v, mid) == id)
            return give_bool(r, false);
        if (snapshot_word(v, mid) < id)
            low = mid + 1;
        else
            high = mid;
    }
    return give_bool(r, id < snapshot_word(v, SNAPSHOT_XMAX));
}
