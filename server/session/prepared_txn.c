/* prepared_txn.c: prepares, lists and finishes two-phase transactions. */
#include "server/session/prepared_txn.h"

#include <string.h>

#include "base/buf.h"
#include "planner/catalog/role.h"
#include "server/session/session_txid.h"
#include "storage/kv_cluster_version.h"
#include "storage/kv_prepared.h"
#include "storage/tablet/store.h"

enum { NAME_BYTES_MAX = 199, NOTE_TXID_AT = 16, NOTE_BYTES = 24 };

int prepared_txn_check(struct task *task, struct session *s, const char *name, struct err *err)
{
    if (strlen(name) > NAME_BYTES_MAX)
        return err_set(err, ERR_INVALID_PARAMETER_VALUE,
                       "transaction identifier \"%s\" is too long", name);
    if (s->txn.notify)
        return err_set(
            err, ERR_FEATURE_NOT_SUPPORTED,
            "cannot PREPARE a transaction that has executed LISTEN, UNLISTEN, or NOTIFY");
    if (!catalog_overlay_empty(s->txn.overlay))
        return session_unsupported(err, "PREPARE of a transaction that has changed the catalog");
    return 0;
}

int prepared_txn_prepare(struct task *task, struct session *s, const char *name, struct err *err)
{
    struct kv_txn *txn = session_kv(s);
    uint8_t note[NOTE_BYTES];
    s->txn.kv = NULL;
    store_le32(note, s->db_oid);
    store_le32(note + 4, s->role_oid);
    store_le64(note + 8, env_wall_us(s->node->env) - SQL_EPOCH_US);
    store_le64(note + NOTE_TXID_AT, s->txn.txid);
    return kv_prepare_transaction(task, txn, catalog_storage_schema(CATALOG_NAME),
                                  view_of(name, (uint32_t)strlen(name)), view_of(note, NOTE_BYTES),
                                  err);
}

/* Lists the prepared transactions in storage. */
static int list(struct task *task, const struct session *s, struct arena *arena,
                struct kv_prepared_xact **out, uint32_t *n, struct err *err)
{
    *n = 0;
    if (!s->node->store)
        return 0;
    return kv_prepared_xact_list(task, s->node->kv, catalog_storage_schema(CATALOG_NAME), arena,
                                 out, n, err);
}

static struct prepared_txn_info describe(const struct kv_prepared_xact *parked, struct arena *arena)
{
    struct buf_reader note = buf_reader_of(view_data(&parked->note), parked->note.len);
    struct prepared_txn_info p = {.number = (uint32_t)parked->txn.number};
    p.name =
        arena_printf(arena, "%.*s", (int)parked->name.len, (const char *)view_data(&parked->name));
    p.db_oid = buf_take_le32(&note);
    p.owner = buf_take_le32(&note);
    p.prepared_us = (int64_t)buf_take_le64(&note);
    p.txid = parked->note.len >= NOTE_BYTES ? buf_take_le64(&note) : 0;
    return p;
}

int prepared_txn_list(struct task *task, const struct session *s, struct arena *arena,
                      struct prepared_txn_info **out, uint32_t *n, struct err *err)
{
    struct kv_prepared_xact *all = NULL;
    if (list(task, s, arena, &all, n, err))
        return err->code;
    *out = arena_array(arena, struct prepared_txn_info, *n + 1);
    for (uint32_t i = 0; i < *n; i++)
        (*out)[i] = describe(&all[i], arena);
    return 0;
}

static int check_may_finish(const struct session *s, const struct prepared_txn_info *p,
                            struct err *err)
{
    if (p->owner != s->role_oid && !role_is_superuser(&s->view, s->role_oid)) {
        err_set(err, ERR_INSUFFICIENT_PRIVILEGE,
                "permission denied to finish prepared transaction");
        return err_hint(err, "Must be superuser or the user that prepared the transaction.");
    }
    if (p->db_oid == s->db_oid || !catalog_view_object(&s->view, p->db_oid))
        return 0;
    err_set(err, ERR_FEATURE_NOT_SUPPORTED, "prepared transaction belongs to another database");
    return err_hint(err,
                    "Connect to the database where the transaction was prepared to finish it.");
}

/* This node reports the transaction to snapshots once it is no longer listed as prepared (R21). */
static int finish(struct task *task, struct session *s, const struct kv_prepared_xact *prepared,
                  uint64_t txid, const struct kv_finish *how, bool *found, struct err *err)
{
    struct sql_node *node = s->node;
    struct kv_txn_options options = session_kv_options(s);
    if (txid)
        txid_table_resume(node->txids, txid);
    int rc = kv_finish_prepared(task, node->kv, &options, prepared, how, found, err);
    if (txid)
        txid_table_end(node->txids, txid,
                       rc || !*found  ? TXID_UNKNOWN
                       : how->commits ? TXID_COMMITTED
                                      : TXID_ABORTED,
                       rc == ERR_STATEMENT_COMPLETION_UNKNOWN ? session_txid_grace_end(node)
                                                              : hlc_now(store_hlc(node->store)));
    return rc;
}

int prepared_txn_finish(struct task *task, struct session *s, const char *name,
                        const struct kv_finish *how, struct err *err)
{
    struct kv_prepared_xact *all = NULL;
    struct arena arena;
    uint32_t n = 0;
    bool found = false;
    arena_init(&arena, NULL);
    int rc = list(task, s, &arena, &all, &n, err);
    for (uint32_t i = 0; i < n && !rc && !found; i++) {
        struct prepared_txn_info p = describe(&all[i], &arena);
        if (strcmp(p.name, name) == 0 && !(rc = check_may_finish(s, &p, err)))
            rc = finish(task, s, &all[i], p.txid, how, &found, err);
    }
    arena_done(&arena);
    if (rc || found)
        return rc;
    return err_set(err, ERR_UNDEFINED_OBJECT,
                   "prepared transaction with identifier \"%s\" does not exist", name);
}
