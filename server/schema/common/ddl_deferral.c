/* ddl_deferral.c: records the work that ALTER TABLE leaves to a rewrite. See ddl_deferral.h. */
#include "server/schema/common/ddl_deferral.h"

#include <string.h>

#include "server/session/ddl_event.h"

bool ddl_oids_has(const struct ddl_oids *oids, uint32_t oid)
{
    for (uint32_t i = 0; i < oids->count; i++)
        if (oids->items[i] == oid)
            return true;
    return false;
}

void ddl_oids_add(struct ddl_oids *oids, uint32_t oid, struct arena *arena)
{
    if (ddl_oids_has(oids, oid))
        return;
    if (!(oids->count & (oids->count - 1))) { /* The array grows at each power of two. */
        uint32_t *grown = arena_array(arena, uint32_t, (size_t)2 * oids->count + 1);
        if (oids->count)
            memcpy(grown, oids->items, oids->count * sizeof *grown);
        oids->items = grown;
    }
    oids->items[oids->count++] = oid;
}

static bool is_in_mode(const struct ddl *d, enum deferral_mode mode)
{
    return d->deferral && d->deferral->mode == mode;
}

bool ddl_defers_storage(const struct ddl *d, const struct cat_object *table)
{
    return is_in_mode(d, DEFERRAL_DRY_RUN) ||
           (is_in_mode(d, DEFERRAL_SWITCH) && ddl_oids_has(&d->deferral->tables, table->oid));
}

int ddl_drop_index_storage(struct ddl *d, const struct cat_object *table,
                           const struct cat_index *index, struct err *err)
{
    return ddl_defers_storage(d, table) ? 0 : kv_storage_drop(d->task, d->txn, index->schema, err);
}

bool ddl_defer_scan(struct ddl *d, const struct cat_object *table)
{
    if (is_in_mode(d, DEFERRAL_DRY_RUN))
        ddl_oids_add(&d->deferral->tables, table->oid, d->arena);
    return ddl_defers_storage(d, table);
}

bool ddl_defer_rewrite(struct ddl *d, const struct cat_object *table,
                       const struct ddl_value *values, uint32_t count)
{
    struct ddl_deferral *deferral = d->deferral;
    if (!deferral)
        return false;
    if (deferral->refusal && !deferral->has_rewrite) {
        if (d->result->is_alone && d->s->settings->s.detach_jobs)
            (void)ddl_event_prevents_job(d->s);
        session_notice(d->s, "NOTICE", ERR_OK,
                       "table \"%s\" is locked while it is rewritten, because %s", table->name,
                       deferral->refusal);
    }
    deferral->has_rewrite = true;
    for (uint32_t i = 0; i < count; i++) {
        struct deferred_value value = {deferral->values, table->oid, values[i].attnum,
                                       values[i].sql ? values[i].sql : ""};
        deferral->values = arena_memdup(d->arena, &value, sizeof value);
    }
    return ddl_defer_scan(d, table);
}

bool ddl_defer_foreign_key(struct ddl *d, const struct cat_constraint *key)
{
    if (!d->deferral)
        return false;
    if (key->has_period && is_in_mode(d, DEFERRAL_DRY_RUN))
        d->deferral->refusal = "a temporal foreign key must be validated";
    ddl_oids_add(&d->deferral->foreign_keys, key->oid, d->arena);
    return true;
}

enum kv_table_lock ddl_deferral_lock_mode(struct ddl *d, uint32_t oid, enum kv_table_lock mode)
{
    if (!d->deferral || mode <= KV_ROW_EXCLUSIVE)
        return mode;
    if (!is_in_mode(d, DEFERRAL_DRY_RUN))
        return ddl_oids_has(&d->deferral->weak_locks, oid) ? KV_ACCESS_SHARE : mode;
    /* With a weak lock, the dry run would wait for the catalog row of another schema change, and
     * would deadlock when that change raises its own lock. */
    ddl_oids_add(&d->deferral->weak_locks, oid, d->arena);
    return KV_SHARE_UPDATE_EXCLUSIVE;
}

uint32_t ddl_deferral_sequence_oid(struct ddl *d, uint32_t fresh)
{
    struct ddl_deferral *deferral = d->deferral;
    if (is_in_mode(d, DEFERRAL_DRY_RUN))
        ddl_oids_add(&deferral->sequences, fresh, d->arena);
    if (!deferral || deferral->sequence_count == deferral->sequences.count)
        return fresh;
    return deferral->sequences.items[deferral->sequence_count++];
}
