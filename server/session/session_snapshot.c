/* session_snapshot.c: exports and imports transaction snapshots by name. */
#include "server/session/session_snapshot.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "storage/kv_export.h"

enum { NAME_PARTS = 4 };

int session_export_snapshot(struct task *task, struct session *s, char *name, struct err *err)
{
    if (s->txn.savepoints)
        return err_set(err, ERR_ACTIVE_SQL_TRANSACTION,
                       "cannot export a snapshot from a subtransaction");
    return session_export_snapshot_of(task, s, session_kv(s), name, err);
}

int session_export_snapshot_of(struct task *task, const struct session *s, struct kv_txn *txn,
                               char *name, struct err *err)
{
    struct kv_export e;
    if (kv_export(task, txn, s->db_oid, &e, err))
        return err->code;
    snprintf(name, SNAPSHOT_NAME_BYTES, "%08X-%08X-%llX-%X", e.txn.gateway, e.txn.boot_epoch,
             (unsigned long long)e.txn.number, e.number);
    return 0;
}

static bool read_name(const char *name, struct kv_export *out)
{
    uint64_t parts[NAME_PARTS];
    for (int i = 0; i < NAME_PARTS; i++) {
        size_t n = strspn(name, "0123456789ABCDEF");
        if (!n || n > (i == 2 ? 16 : 8) || name[n] != (i + 1 < NAME_PARTS ? '-' : '\0'))
            return false;
        parts[i] = strtoull(name, NULL, 16);
        name += n + 1;
    }
    *out =
        (struct kv_export){{(node_id)parts[0], (uint32_t)parts[1], parts[2]}, (uint32_t)parts[3]};
    return true;
}

int session_import_snapshot(struct task *task, struct session *s, const char *name, struct err *err)
{
    struct kv_export e;
    enum kv_import result = KV_IMPORT_UNKNOWN;
    if (s->txn.ran_statement || s->txn.savepoints)
        return err_set(err, ERR_ACTIVE_SQL_TRANSACTION,
                       "SET TRANSACTION SNAPSHOT must be called before any query");
    if (s->txn.isolation == KV_READ_COMMITTED)
        return err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                       "a snapshot-importing transaction must have isolation level SERIALIZABLE or "
                       "REPEATABLE READ");
    /* The leaders no longer know which transactions were concurrent with the snapshot, which
     * SERIALIZABLE would need. */
    if (s->txn.isolation == KV_SERIALIZABLE)
        return session_unsupported(err, "importing a snapshot into a SERIALIZABLE transaction");
    if (read_name(name, &e) && kv_import(task, session_kv(s), &e, s->db_oid, &result, err))
        return err->code;
    if (result == KV_IMPORT_OTHER_REALM)
        return err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                       "cannot import a snapshot from a different database");
    if (result != KV_IMPORTED)
        return err_set(err, ERR_INVALID_PARAMETER_VALUE, "invalid snapshot identifier: \"%s\"",
                       name);
    s->txn.ran_statement = true;
    return 0;
}
