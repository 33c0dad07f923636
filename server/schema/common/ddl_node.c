/* ddl_node.c: locks of the objects a change needs, publication of new catalog versions, OIDs.
 *
 * Order of a DDL transaction: lock (server/lock) -> write -> commit -> publish: each node puts
 * the new objects in and forgets the transaction's marks -> the client is answered. A node that
 * does not answer is waited for until it certainly has no lease on its catalog any more
 * (catalog_lease.h).
 *
 * Messages (little endian):
 *     PUBLISH  transaction (u32, u32, u64), commit timestamp, n, n x (oid, length, body)
 *     LOCK     transaction (16 bytes), object, mode: of programs of the first version, for their
 *              own table of locks. Never granted: their DDL waits until they are upgraded
 *     UNLOCK   transaction: to them. They would keep everybody from the table meanwhile
 */
#include <stdlib.h>
#include <string.h>

#include "base/mem.h"
#include "planner/catalog/column_oid.h"
#include "server/catalog/catalog_lease.h"
#include "server/catalog/node_catalog.h"
#include "server/catalog/session_catalog.h"
#include "server/schema/common/ddl_deferral.h"
#include "server/schema/common/ddl_int.h"
#include "server/sequence/sequence.h"
#include "storage/placement/placement.h"
#include "storage/tablet/store.h"
#include "types/type/user_type.h"

enum { METHOD_OLD_LOCK = 160, METHOD_PUBLISH = 161, METHOD_OLD_UNLOCK = 162, OLD_OWNER_BYTES = 16 };

#define POLL_NS UINT64_C(2000000)
#define OLD_LOCK_NS UINT64_C(500000000)

struct ddl_txn *ddl_txn_need(struct session *s)
{
    if (!s->txn.ddl)
        s->txn.ddl = arena_new(&s->txn.arena, struct ddl_txn);
    return s->txn.ddl;
}

/* ---- locks ---- */

const struct kv_schema *ddl_rows_of(const struct cat_object *obj)
{
    return obj->relation && obj->relation->kind == 'r' ? obj->relation->schema : NULL;
}

/* Weak: noted before the object is looked at again. */
static int use_object(struct ddl *d, uint32_t oid, uint8_t mode, struct err *err)
{
    bool stale;
    do {
        int rc = object_use(d->task, d->s, &oid, &mode, 1, d->nowait, &stale, err);
        if (!rc && stale)
            rc = session_view_refresh(d->task, d->s, err);
        if (rc)
            return rc;
    } while (stale);
    return 0;
}

/* A change waits for an online copy of its table, whose work it would undo (resharding.md, T20). */
static int await_online_copy(struct ddl *d, uint32_t oid, uint8_t mode, struct err *err)
{
    const struct object_locks *locks = d->s->txn.locks;
    bool only_locks = d->result && strcmp(d->result->tag, "LOCK TABLE") == 0;
    if (only_locks || d->nowait || d->s->is_background || (locks && locks->patience_ms))
        return 0;
    return object_await_reservation(d->task, d->s, oid, mode, err);
}

/* Locks the catalog row, unless the table turns out to have another storage than `locked`. The
 * holder of the lock on the new storage needs that row, so keeping it would cause a deadlock. */
static int own_unless_moved(struct ddl *d, uint32_t oid, storage_id locked, struct err *err)
{
    uint32_t own_count = ddl_txn_need(d->s)->n_own, seq = kv_savepoint(d->txn);
    if (ddl_own(d, oid, err))
        return err->code;
    const struct cat_object *now = catalog_find(d->view->catalog, oid);
    if (!now || !ddl_rows_of(now) || ddl_rows_of(now)->id == locked)
        return 0;
    if (kv_rollback_to(d->task, d->txn, seq, err))
        return err->code;
    kv_unlock_since(d->task, d->txn, seq);
    ddl_txn_need(d->s)->n_own = own_count;
    return 0;
}

int ddl_lock_object(struct ddl *d, uint32_t oid, enum kv_table_lock mode, struct err *err)
{
    const struct cat_object *known;
    bool held = false;
    if (oid < CATALOG_OID_FIRST && oid != OID_PUBLIC)
        return 0;
    mode = ddl_deferral_lock_mode(d, oid, mode);
    if (mode <= KV_ROW_EXCLUSIVE)
        return use_object(d, oid, (uint8_t)mode, err);
    if (await_online_copy(d, oid, (uint8_t)mode, err))
        return err->code;
    /* Whom it waited for may have given the table another storage. Objects that this transaction
     * made are known to nobody else. */
    while (!held && (known = catalog_find(d->view->catalog, oid))) {
        storage_id locked = ddl_rows_of(known) ? ddl_rows_of(known)->id : 0;
        cat_object_ref(known);
        int rc = object_lock(d->task, d->s, oid, ddl_rows_of(known), (uint8_t)mode, d->nowait,
                             &held, err);
        cat_object_unref(known);
        if (!rc && !held)
            rc = session_view_refresh(d->task, d->s, err);
        if (!rc && !d->changes_nothing)
            rc = locked && !held ? own_unless_moved(d, oid, locked, err) : ddl_own(d, oid, err);
        if (rc)
            return rc;
    }
    return 0;
}

/* ---- handlers ---- */

static int read_changes(const struct rpc_in *in, hlc_time version, struct catalog_change *changes,
                        uint32_t n, struct err *err)
{
    const uint8_t *at = in->msg + 28, *end = in->msg + in->msg_len;
    for (uint32_t i = 0; i < n; i++) {
        if (bug_if(end - at < 8, err))
            return err->code;
        uint32_t oid = load_le32(at), len = load_le32(at + 4);
        at += 8;
        if (bug_if((size_t)(end - at) < len, err))
            return err->code;
        struct cat_object *obj = NULL;
        int rc = len ? cat_object_decode(at, len, version, &obj, err) : 0;
        if (rc)
            return rc;
        at += len;
        changes[i] = (struct catalog_change){oid, obj};
    }
    return 0;
}

/* It reads the catalog only once it serves, which may be hours of copying away. */
static bool is_joining(const struct sql_node *node)
{
    return node->store &&
           !node_set_has(store_nodes_serving(node->store), store_node_id(node->store));
}

static int handle_publish(struct task *task, struct ddl_node *dn, const struct rpc_in *in,
                          struct err *err)
{
    if (bug_if(in->msg_len < 28, err))
        return err->code;
    struct kv_txn_id owner = {load_le32(in->msg), load_le32(in->msg + 4), load_le64(in->msg + 8)};
    hlc_time version = load_le64(in->msg + 16);
    uint32_t n = load_le32(in->msg + 24);
    if (bug_if(n > in->msg_len / 8, err))
        return err->code;
    /* A node that is starting reads the catalog first: what it reads may lack this change. */
    while (node_catalog_number(dn->node->catalog) == 0) {
        if (is_joining(dn->node)) {
            object_locks_forget(dn->node, &owner);
            return 0;
        }
        int rc = task_sleep(task, POLL_NS, err);
        if (rc)
            return rc;
    }
    struct catalog_change *changes = mem_zalloc(n + 1, sizeof *changes);
    int rc = read_changes(in, version, changes, n, err);
    if (!rc)
        node_catalog_apply(dn->node->catalog, changes, n, version);
    for (uint32_t i = 0; i < n; i++)
        cat_object_unref(changes[i].object);
    free(changes);
    if (!rc)
        object_locks_forget(dn->node, &owner);
    return rc;
}

/* Whoever asks has such locks at all nodes of his version that he asked before, his own too. */
static int refuse_old_lock(struct task *task, struct rpc *rpc, const struct rpc_in *in,
                           struct err *err)
{
    if (bug_if(in->msg_len < OLD_OWNER_BYTES, err))
        return err->code;
    struct rpc_call unlock = {.method = METHOD_OLD_UNLOCK,
                              .cls = RPC_STATEMENT,
                              .msg = in->msg,
                              .msg_len = OLD_OWNER_BYTES};
    for (unlock.to = 1; unlock.to <= NODE_MASK_MAX; unlock.to++)
        if (rpc_version_of(rpc, unlock.to).level == 1)
            (void)rpc_send(task_core(task), rpc, &unlock); /* he asks again, and so does this */
    return task_sleep(task, OLD_LOCK_NS, err);
}

static int handle(struct task *task, void *ctx, const struct rpc_in *in, struct rpc_out *out,
                  struct err *err)
{
    struct ddl_node *dn = ctx;
    if (in->method == METHOD_PUBLISH)
        return handle_publish(task, dn, in, err);
    if (in->method == METHOD_OLD_LOCK)
        return refuse_old_lock(task, dn->node->rpc, in, err);
    if (in->method == METHOD_OLD_UNLOCK)
        return 0;
    return catalog_lease_forward(task, dn->node, in, out, err);
}

int ddl_node_init(struct sql_node *node, struct err *err)
{
    struct ddl_node *dn = mem_zalloc(1, sizeof *dn);
    dn->node = node;
    lock_init(&dn->oid_lock);
    node->ddl = dn;
    object_locks_open(node);
    if (node->rpc) {
        rpc_handle(node->rpc, METHOD_OLD_LOCK, "ddl_old_lock", handle, dn);
        rpc_handle(node->rpc, METHOD_PUBLISH, "ddl_publish", handle, dn);
        rpc_handle(node->rpc, METHOD_OLD_UNLOCK, "ddl_old_unlock", handle, dn);
        rpc_handle(node->rpc, CATALOG_METHOD_FORWARD, "ddl_forward", handle, dn);
    }
    return 0;
}

static void watch_catalog(struct task *task, void *arg)
{
    catalog_lease_watch(task, arg);
}

static void keep_marks(struct task *task, void *arg)
{
    object_locks_renew_loop(task, arg);
}

void ddl_node_start(struct sql_node *node, struct core *core)
{
    node->ddl->watch = task_spawn_joinable(core, TASK_BACKGROUND, "catalog", watch_catalog, node);
    node->ddl->keep = task_spawn_joinable(core, TASK_TXN, "object_marks", keep_marks, node);
}

void ddl_node_stop(struct task *task, struct sql_node *node)
{
    struct task *fibers[] = {node->ddl->watch, node->ddl->keep};
    for (int i = 0; i < 2; i++)
        task_shut_down(task, fibers[i]);
}

void ddl_node_done(struct sql_node *node)
{
    if (!node->ddl)
        return;
    object_locks_close(node);
    lock_done(&node->ddl->oid_lock);
    free(node->ddl);
    node->ddl = NULL;
}

/* ---- publishing ---- */

int ddl_node_publish(struct task *task, struct session *s, const struct catalog_change *changes,
                     uint32_t n, hlc_time commit_ts, struct err *err)
{
    struct kv_txn_id owner = s->txn.locks ? s->txn.locks->id : (struct kv_txn_id){0};
    struct buf msg = {0}, body = {0};
    buf_put_le32(&msg, owner.gateway);
    buf_put_le32(&msg, owner.boot_epoch);
    buf_put_le64(&msg, owner.number);
    buf_put_le64(&msg, commit_ts);
    buf_put_le32(&msg, n);
    struct catalog_change *own = mem_zalloc(n + 1, sizeof *own);
    for (uint32_t i = 0; i < n; i++) {
        buf_reset(&body);
        struct cat_object *obj = NULL;
        if (changes[i].object) {
            cat_object_encode(changes[i].object, &body);
            /* Read back: what others get, with its version. */
            struct err bad;
            if (cat_object_decode(body.data, body.len, commit_ts, &obj, &bad))
                log_event(s->node->log, LOG_ERROR, "ddl_publish_failed",
                          LOG_TEXT("error", bad.message));
        }
        own[i] = (struct catalog_change){changes[i].oid, obj};
        buf_put_le32(&msg, changes[i].oid);
        buf_put_le32(&msg, (uint32_t)body.len);
        buf_put(&msg, body.data, body.len);
    }
    node_catalog_apply(s->node->catalog, own, n, commit_ts);
    struct err why;
    uint64_t began_ns = env_mono_ns(s->node->env);
    task_mask(task);
    int rc = catalog_lease_tell_all(task, s->node, METHOD_PUBLISH, &msg, &why);
    task_unmask(task);
    if (rc)
        rc = err_set(err, ERR_STATEMENT_COMPLETION_UNKNOWN,
                     "the change was committed, but not every node was notified: %s", why.message);
    else
        object_locks_note_published(s, began_ns);
    for (uint32_t i = 0; i < n; i++)
        cat_object_unref(own[i].object);
    free(own);
    buf_done(&msg);
    buf_done(&body);
    return rc;
}

/* ---- OIDs ---- */

enum { OID_RANGE = 64 };

static int take_oid_range(struct task *task, struct sql_node *node, uint32_t *first,
                          struct err *err)
{
    struct datum key = datum_i64(CATALOG_COUNTER_OID), value;
    struct row_update u = {.node = node,
                           .storage = CATALOG_COUNTER,
                           .key = &key,
                           .n_key = 1,
                           .column_ids = {2},
                           .n_columns = 1,
                           .options = {.class_ = TASK_TXN}};
    for (;;) {
        bool found;
        int rc = row_update_begin(task, &u, &value, &found, err);
        if (rc)
            return rc;
        int64_t next = found ? value.u.i64 : CATALOG_OID_FIRST + 16;
        struct datum after = datum_i64(next + OID_RANGE);
        if (after.u.i64 > DDL_OID_OWN_FIRST) {
            row_update_cancel(task, &u);
            return err_set(err, ERR_PROGRAM_LIMIT_EXCEEDED,
                           "the cluster has used all of its %d OIDs", DDL_OID_OWN_FIRST);
        }
        bool again;
        rc = row_update_end(task, &u, &after, &again, err);
        if (rc)
            return rc;
        if (again)
            continue;
        *first = (uint32_t)next;
        return 0;
    }
}

static bool has_overlapping_columns(const struct ddl *d, uint32_t oid)
{
    for (uint32_t i = 0, other; d->view && (other = column_oid_find_overlap(oid, i)); i++) {
        const struct cat_object *obj = catalog_view_object(d->view, other);
        if (obj && (obj->relation || obj->type))
            return true;
    }
    return false;
}

int ddl_oid(struct ddl *d, uint32_t *oid, struct err *err)
{
    struct ddl_node *dn = d->s->node->ddl;
    uint64_t generation = node_catalog_generation(d->s->node->catalog);
    for (;;) {
        lock_take(&dn->oid_lock);
        bool have = dn->oid_next < dn->oid_end && dn->oid_generation == generation;
        if (have)
            *oid = dn->oid_next++;
        lock_give(&dn->oid_lock);
        if (have && has_overlapping_columns(d, *oid))
            continue;
        if (have)
            return 0;
        uint32_t first = 0;
        int rc = take_oid_range(d->task, d->s->node, &first, err);
        if (rc)
            return rc;
        lock_take(&dn->oid_lock);
        dn->oid_next = first;
        dn->oid_end = first + OID_RANGE;
        dn->oid_generation = generation;
        lock_give(&dn->oid_lock);
    }
}

static bool is_in_use(const struct ddl *d, uint32_t oid)
{
    const struct cat_constraint *constraint;
    uint32_t at;
    return catalog_view_object(d->view, oid) || session_catalog_find(d->s, oid) ||
           session_catalog_find(d->s, oid | USER_TYPE_ENUM) ||
           catalog_view_index_by_oid(d->view, oid, &at) ||
           catalog_view_constraint(d->view, oid, &constraint);
}

int ddl_oid_in(struct ddl *d, uint32_t namespace_oid, uint32_t *oid, struct err *err)
{
    enum { N_OWN = USER_TYPE_ENUM - DDL_OID_OWN_FIRST }; /* the bits above tell types apart */
    if (namespace_oid != d->s->temp.oid)
        return ddl_oid(d, oid, err);
    for (uint32_t tries = 0; tries < N_OWN; tries++) {
        *oid = DDL_OID_OWN_FIRST + (uint32_t)(atomic_fetch_add(&d->s->node->own_oids, 1) % N_OWN);
        if (!is_in_use(d, *oid) && !has_overlapping_columns(d, *oid))
            return 0;
        task_tick(d->task, 10);
    }
    return err_set(err, ERR_PROGRAM_LIMIT_EXCEEDED,
                   "the session has reached its limit of %d temporary objects", N_OWN);
}
