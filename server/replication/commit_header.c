/* commit_header.c: writes the records that are known only at the end of a transaction. */
#include "server/replication/commit_header.h"

#include "planner/catalog/database.h"
#include "planner/catalog/publication/capture_spec.h"
#include "server/catalog/session_catalog.h"
#include "server/replication/origin.h"
#include "server/session/session_txid.h"
#include "storage/kv_journal.h"
#include "storage/kv_write_many.h"
#include "types/change/change.h"

static bool streams_txids(struct session *s)
{
    struct catalog *newest = session_catalog_get(s, NULL);
    const struct cat_object *database = catalog_find(newest, s->db_oid);
    bool is_wanted = database && (database_attributes_get(database).capture & CAPTURE_FORMAT_2);
    catalog_unref(newest);
    return is_wanted;
}

static int prepend(struct task *task, struct session *s, const struct change *change,
                   struct err *err)
{
    struct buf record = {0};
    change_encode(change, &record);
    int rc = kv_journal_prepend(task, s->txn.kv, record.data, (uint32_t)record.len, err);
    buf_done(&record);
    return rc;
}

static int add_origin(struct task *task, struct session *s, struct err *err)
{
    struct origin state;
    struct change change = {.kind = CHANGE_ORIGIN,
                            .origin = {state.name, s->replication.origin.lsn}};
    int rc = origin_join_commit(task, s, &state, err);
    return rc || !kv_journal_has_records(s->txn.kv) ? rc : prepend(task, s, &change, err);
}

/* As in PostgreSQL, a transaction that has only asked for its ID advances the origin too. */
static bool is_writer(const struct session *s)
{
    return (s->txn.kv && (kv_txn_wrote(s->txn.kv) || kv_has_postponed_writes(s->txn.kv))) ||
           (s->txn.txid && !s->txn.read_only);
}

int commit_header_add(struct task *task, struct session *s, bool prepares, struct err *err)
{
    if (s->replication.origin.id && is_writer(s)) {
        if (prepares)
            return session_unsupported(err, "PREPARE TRANSACTION with a replication origin");
        if (add_origin(task, s, err))
            return err->code;
    }
    if (!s->txn.kv || !kv_journal_has_records(s->txn.kv))
        return 0;
    bool has_xid = streams_txids(s);
    if (has_xid && session_txid_assign(task, s, err))
        return err->code;
    uint32_t xid = has_xid ? (uint32_t)s->txn.txid : 0;
    struct change change = {.kind = CHANGE_BEGIN, .begin = {xid, s->replication.origin.commit_us}};
    return xid || s->replication.origin.commit_us ? prepend(task, s, &change, err) : 0;
}
