/* object_users.c: asks each node for the users of an object, until none of those in the node's
 * first answer is left. The nodes keep no state. The messages are little-endian:
 *
 *     request   0 u8 enum scope, 1 u32 OID
 *     answer    0 u8 false if the node has just restarted and must be asked again, then each user:
 *               0 u32 process ID, 4 u64 start of the transaction,
 *               12 u32 node, 16 u32 boot epoch, 20 u64 number of the transaction, or 0
 */
#include "server/lock/object_users.h"

#include <string.h>

#include "server/catalog/catalog_lease.h"
#include "server/lock/object_lock.h"
#include "storage/tablet/store.h"

enum { METHOD_USERS = 168 };
enum { REQUEST_BYTES = 5, IDENTITY_BYTES = 12, USER_BYTES = 28, BLOCKERS_MAX = 16 };
enum scope { SCOPE_OBJECT, SCOPE_SERIALIZABLE, SCOPE_WRITERS };

struct search {
    enum scope scope;
    uint32_t oid; /* The object, or the database of the transactions. */
    const struct session *asker;
    struct buf *answer;
};

bool object_may_have_written(const struct session *s)
{
    for (uint32_t i = 0; s->txn.locks && i < s->txn.locks->n; i++)
        if (s->txn.locks->held[i].mode >= KV_ROW_EXCLUSIVE &&
            s->txn.locks->held[i].mode != KV_SHARE_UPDATE_EXCLUSIVE)
            return true;
    return s->txn.overlay || s->txn.txid;
}

static bool is_wanted(const struct search *search, const struct session *s)
{
    if (search->scope == SCOPE_OBJECT)
        return object_modes_held(s->txn.locks, search->oid);
    if (search->scope == SCOPE_WRITERS)
        return s->db_oid == search->oid && object_may_have_written(s);
    return s->db_oid == search->oid && s->txn.kv && s->txn.isolation == KV_SERIALIZABLE &&
           !s->txn.read_only;
}

static void search_core(struct task *task, void *arg)
{
    const struct search *search = arg;
    list_each(struct session, s, &sql_core_of(task->core)->sessions, link)
    {
        if (s == search->asker || !is_wanted(search, s))
            continue;
        struct kv_txn_id id = s->txn.kv ? kv_txn_id_of(s->txn.kv) : (struct kv_txn_id){0};
        buf_put_le32(search->answer, s->pid);
        buf_put_le64(search->answer, (uint64_t)s->txn.start_us);
        buf_put_le32(search->answer, id.gateway);
        buf_put_le32(search->answer, id.boot_epoch);
        buf_put_le64(search->answer, id.number);
    }
}

static void search_node(struct task *task, struct sql_node *node, struct search search)
{
    buf_put_u8(search.answer, env_mono_ns(node->env) >= node->locks->ready);
    for (uint32_t i = 0; i < node->runtime->core_count; i++)
        core_call(task, node->runtime->cores[i], TASK_TXN, search_core, &search);
}

static int serve(struct task *task, void *node, const struct rpc_in *in, struct rpc_out *out,
                 struct err *err)
{
    if (in->msg_len != REQUEST_BYTES || in->msg[0] > SCOPE_WRITERS)
        return err_set(err, ERR_PROTOCOL_VIOLATION, "request for an object's users is malformed");
    search_node(task, node, (struct search){in->msg[0], load_le32(in->msg + 1), NULL, &out->msg});
    return 0;
}

void object_users_open(struct sql_node *node)
{
    rpc_handle(node->rpc, METHOD_USERS, "object_users", serve, node);
}

/* Replaces *search.answer with the answer of node `to`. It is empty if the node's catalog lease has
 * expired, because the node's transactions then cannot commit. */
static int ask(struct task *task, struct search search, uint32_t to, struct err *err)
{
    struct sql_node *node = search.asker->node;
    buf_reset(search.answer);
    if (to == kv_self(node->kv)) {
        search_node(task, node, search);
        return 0;
    }
    struct buf msg = {0};
    bool has_answered, is_ready;
    buf_put_u8(&msg, (uint8_t)search.scope);
    buf_put_le32(&msg, search.oid);
    struct catalog_call call = {
        .to = to, .method = METHOD_USERS, .msg = &msg, .locks = true, .answer = search.answer};
    int rc = catalog_lease_call(task, node, &call, &has_answered, &is_ready, err);
    buf_done(&msg);
    return rc;
}

static bool is_listed(const struct buf *users, const uint8_t *user)
{
    for (size_t at = 0; at < users->len; at += IDENTITY_BYTES)
        if (memcmp(users->data + at, user, IDENTITY_BYTES) == 0)
            return true;
    return false;
}

struct waiting {
    struct object_users *users; /* Those of the first answers. A process ID names its node. */
    enum scope scope;
    bool has_listed;
    struct node_set nodes; /* The nodes that must be asked again. */
    struct kv_txn_id blockers[BLOCKERS_MAX];
    uint32_t blocker_count;
};

static void read_answer(struct waiting *w, uint32_t from, const struct buf *answer)
{
    bool is_busy = answer->len && !answer->data[0];
    for (size_t at = 1; at + USER_BYTES <= answer->len; at += USER_BYTES) {
        const uint8_t *user = answer->data + at;
        if (!w->has_listed)
            buf_put(&w->users->identities, user, IDENTITY_BYTES);
        else if (!is_listed(&w->users->identities, user))
            continue;
        struct kv_txn_id id = {load_le32(user + 12), load_le32(user + 16), load_le64(user + 20)};
        if (id.number && w->blocker_count < BLOCKERS_MAX)
            w->blockers[w->blocker_count++] = id;
        w->users->pid = load_le32(user);
        is_busy = true;
    }
    if (!is_busy)
        w->nodes = node_set_minus(w->nodes, node_set_of(from));
}

static int poll_nodes(struct task *task, struct session *s, struct waiting *w, struct err *err)
{
    struct buf answer = {0};
    struct search search = {w->scope, w->scope == SCOPE_OBJECT ? w->users->oid : s->db_oid, s,
                            &answer};
    int rc = 0;
    w->blocker_count = w->users->pid = 0;
    for (uint32_t to = 0; (to = node_set_next(w->nodes, to)) && !(rc = ask(task, search, to, err));)
        read_answer(w, to, &answer);
    w->has_listed = true;
    buf_done(&answer);
    return rc;
}

static int await_nodes(struct task *task, struct session *s, struct waiting w, uint8_t mode,
                       struct err *err)
{
    struct object_wait wait;
    int rc = 0;
    w.nodes = store_nodes(s->node->store);
    object_awaits(s, w.users->oid, mode);
    object_wait_begin(s, w.users->oid, mode, &wait);
    while (!rc && !(rc = poll_nodes(task, s, &w, err)) && !node_set_is_empty(w.nodes))
        rc = object_wait_more(task, s, &wait, w.blockers, w.blocker_count, err);
    object_wait_end(s);
    object_awaits(s, 0, 0);
    return rc;
}

static int await_scope(struct task *task, struct session *s, enum scope scope, uint32_t oid,
                       struct err *err)
{
    struct object_users users = {.oid = oid};
    int rc = await_nodes(task, s, (struct waiting){&users, scope}, KV_SHARE_UPDATE_EXCLUSIVE, err);
    buf_done(&users.identities);
    return rc;
}

int object_users_list(struct task *task, struct session *s, struct object_users *users,
                      struct err *err)
{
    struct waiting w = {users, SCOPE_OBJECT, .nodes = store_nodes(s->node->store)};
    buf_reset(&users->identities);
    return poll_nodes(task, s, &w, err);
}

size_t object_users_count(const struct object_users *users)
{
    return users->identities.len / IDENTITY_BYTES;
}

int object_users_await(struct task *task, struct session *s, struct object_users *users,
                       struct err *err)
{
    struct waiting w = {users, SCOPE_OBJECT, .has_listed = true};
    return await_nodes(task, s, w, KV_ACCESS_EXCLUSIVE, err);
}

int object_await_users(struct task *task, struct session *s, uint32_t oid, struct err *err)
{
    return await_scope(task, s, SCOPE_OBJECT, oid, err);
}

int object_await_writers(struct task *task, struct session *s, struct err *err)
{
    return await_scope(task, s, SCOPE_WRITERS, s->db_oid, err);
}

int object_await_serializable(struct task *task, struct session *s, uint32_t oid, struct err *err)
{
    return await_scope(task, s, SCOPE_SERIALIZABLE, oid, err);
}
