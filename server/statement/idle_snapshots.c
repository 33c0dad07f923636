/* idle_snapshots.c: releases the snapshots of a transaction that waits for its client. */
#include "server/query/portal/portal_key.h"
#include "server/statement/statement.h"
#include "storage/kv_statement_snapshot.h"

static bool has_reading_portal(const struct session *s)
{
    for (size_t i = 0; i < s->portals.entry_count; i++) {
        const struct portal *p = s->portals.entries[i].value;
        if (p && ((p->exec && p->state != PORTAL_DONE) || portal_key_needs_snapshot(s, p)))
            return true;
    }
    return false;
}

void session_release_snapshots(struct session *s)
{
    /* A descriptor of a large object keeps the snapshot with which it was opened. */
    if (s->txn.kv && !s->txn.large && !has_reading_portal(s))
        kv_txn_release_snapshots(s->txn.kv);
}
