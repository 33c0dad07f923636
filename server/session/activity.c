#include "server/session/activity.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/runtime/wait_event.h"
#include "base/utf8.h"
#include "server/session/advisory.h"
#include "server/session/login_facts.h"
#include "server/session/session_forward.h"
#include "server/session/session_locks.h"
#include "server/session/session_standby.h"
#include "server/session/session_txid.h"
#include "server/session/wait_name.h"
#include "storage/tablet/store.h"

enum { METHOD_LIST = 170, METHOD_END = 171, NODE_SPAN = 10000000, MESSAGE_VERSION = 1 };
enum { HIGH_NODE_FIRST = NODE_MASK_MAX + 1, HIGH_NODE_SPAN = NODE_SPAN / 2 };
/* Of a list of sessions: with what each has locked, and its TLS, for who asks by that number. */
enum { WITH_LOCKS = 2, WITH_TLS = 3, WITH_XIDS = 4 };
#define ANSWER_NS UINT64_C(1000000000)

static uint32_t self(const struct sql_node *node)
{
    return node->store ? store_node_id(node->store) : 0;
}

static uint32_t first_pid(uint32_t node)
{
    return node <= HIGH_NODE_FIRST ? node * NODE_SPAN : (node + HIGH_NODE_FIRST) * HIGH_NODE_SPAN;
}

uint32_t activity_pid_node(uint32_t pid)
{
    return pid < first_pid(HIGH_NODE_FIRST) ? pid / NODE_SPAN
                                            : pid / HIGH_NODE_SPAN - HIGH_NODE_FIRST;
}

uint32_t activity_number(struct sql_core *core)
{
    struct sql_node *node = core->node;
    uint32_t cores = node->runtime->core_count, index = core_running()->index, pid;
    uint32_t span = first_pid(self(node) + 1) - first_pid(self(node));
    do {
        uint32_t n = atomic_fetch_add(&node->next_session, 1) % (span / cores - 1) + 1;
        pid = first_pid(self(node)) + n * cores + index;
    } while (intmap_get(&core->by_pid, pid));
    return pid;
}

/* ---- this node's ---- */

struct list_call {
    struct session_info *infos;
    uint32_t n, capacity;
    struct arena *arena;
};

static struct session_info *add_info(struct list_call *call)
{
    if (call->n == call->capacity) {
        uint32_t capacity = call->capacity ? call->capacity * 2 : 64;
        struct session_info *more = arena_array(call->arena, struct session_info, capacity);
        if (call->n)
            memcpy(more, call->infos, call->n * sizeof *more);
        call->infos = more;
        call->capacity = capacity;
    }
    return &call->infos[call->n++];
}

static void count_advisory(void *arg, const struct advisory_wish *lock)
{
    (void)lock;
    ++*(uint32_t *)arg;
}

static void list_advisory(void *arg, const struct advisory_wish *lock)
{
    struct session_info *out = arg;
    out->locks[out->n_locks++] =
        (struct session_lock){.mode = lock->shared ? KV_SHARE : KV_EXCLUSIVE,
                              .since_us = lock->since_us,
                              .key_parts = lock->key.space & 1 ? 2 : 1,
                              .key = (uint64_t)lock->key.number};
}

static void list_locks(const struct session *s, struct arena *arena, struct session_info *out)
{
    const struct object_locks *l = s->txn.locks;
    uint32_t n = (l ? l->n : 0) + 1;
    advisory_each(s, count_advisory, &n);
    out->locks = arena_array(arena, struct session_lock, n);
    for (uint32_t i = 0; l && i < l->n; i++)
        if (!l->held[i].waits)
            out->locks[out->n_locks++] =
                (struct session_lock){.oid = l->held[i].oid, .mode = l->held[i].mode};
    if (s->awaits.oid)
        out->locks[out->n_locks++] =
            (struct session_lock){s->awaits.oid, s->awaits.mode, s->awaits.since_us, 0, 0};
    advisory_each(s, list_advisory, out);
}

static void describe_tls(const struct tls_connection_info *facts, struct session_tls *out)
{
    out->bits = (uint32_t)facts->bits;
    snprintf(out->version, sizeof out->version, "%s", facts->version);
    snprintf(out->cipher, sizeof out->cipher, "%s", facts->cipher);
    snprintf(out->client_dn, sizeof out->client_dn, "%s", facts->peer_dn);
    snprintf(out->client_serial, sizeof out->client_serial, "%s", facts->serial);
    snprintf(out->issuer_dn, sizeof out->issuer_dn, "%s", facts->issuer_dn);
}

static void describe_wait_event(enum wait_event event, struct session_info *out)
{
    snprintf(out->wait_type, sizeof out->wait_type, "%s", wait_name_of(event)->type);
    snprintf(out->wait_event, sizeof out->wait_event, "%s", wait_name_of(event)->name);
}

bool activity_is_running(const struct session *s)
{
    return s->activity == SESSION_ACTIVE &&
           !(s->task && s->task->wait_event == WAIT_EVENT_NEXT_REQUEST);
}

void activity_describe(const struct session *s, struct session_info *out)
{
    bool active = activity_is_running(s);
    *out = (struct session_info){.pid = s->pid,
                                 .db_oid = s->db_oid,
                                 .role_oid = s->session_role_oid,
                                 .connected_us = s->connected_us,
                                 .transaction_us = s->transaction_us,
                                 .statement_us = s->statement_us,
                                 .activity_us = s->activity_us};
    out->is_well_formed = !s->has_syntax_error;
    memcpy(out->database, s->database, sizeof out->database);
    memcpy(out->role, s->session_role, sizeof out->role);
    memcpy(out->client_address, s->client_address, sizeof out->client_address);
    memcpy(out->query, s->statement_text, sizeof out->query);
    const char *name = s->settings->s.application_name;
    snprintf(out->application_name, sizeof out->application_name, "%.*s",
             (int)utf8_cut(name, strlen(name), sizeof out->application_name - 1), name);
    snprintf(out->state, sizeof out->state, "%s",
             session_is_proxy(s)          ? SESSION_STATE_PROXY
             : active                     ? "active"
             : s->txn.block == TXN_BLOCK  ? "idle in transaction"
             : s->txn.block == TXN_FAILED ? "idle in transaction (aborted)"
                                          : "idle");
    const char *lock = !active                           ? ""
                       : s->awaits.oid                   ? "relation"
                       : !kv_client_waits(&s->kv_client) ? ""
                       : s->advisory_wish                ? "advisory"
                                                         : "transactionid";
    snprintf(out->wait_type, sizeof out->wait_type, "%s", *lock ? "Lock" : active ? "" : "Client");
    snprintf(out->wait_event, sizeof out->wait_event, "%s", active ? lock : "ClientRead");
    if (active && !*lock && s->task)
        describe_wait_event(s->task->wait_event, out);
    enum admit_wait wait = admit_waits_for(&s->ticket);
    if (wait != ADMIT_WAIT_NONE) {
        snprintf(out->wait_type, sizeof out->wait_type, "Admission");
        snprintf(out->wait_event, sizeof out->wait_event, "%s",
                 wait == ADMIT_WAIT_CPU ? "CPU" : "Memory");
    }
}

/* Only stamps give a transaction its ID, and no snapshot keeps an ID from being reused. */
static void describe_session(struct session *s, struct arena *arena, struct session_info *out)
{
    activity_describe(s, out);
    uint32_t xid = s->txn.txid ? (uint32_t)s->txn.txid : TXID_AGELESS;
    if (session_has_txid(s) && !session_is_proxy(s))
        out->xid = xid;
    bool keeps_snapshot =
        s->txn.kv && s->txn.ran_statement && s->txn.isolation != KV_READ_COMMITTED;
    if (keeps_snapshot || activity_is_running(s))
        out->xmin = xid;
    list_locks(s, arena, out);
    if (s->login && s->login->has_tls)
        describe_tls(&s->login->tls, &out->tls);
}

static void list_core(struct task *task, void *arg)
{
    struct sql_core *core = sql_core_of(task->core);
    struct list_call *call = arg;
    list_each(struct session, s, &core->sessions, link)
    {
        if (!session_is_proxy(s) || s->activity == SESSION_ACTIVE)
            describe_session(s, call->arena, add_info(call));
    }
}

static void list_here(struct task *task, struct sql_node *node, struct list_call *call)
{
    for (uint32_t i = 0; i < node->runtime->core_count; i++)
        core_call(task, node->runtime->cores[i], TASK_TXN, list_core, call);
}

static void end_there(struct task *task, void *arg)
{
    struct activity_end *end = *(struct activity_end **)arg;
    struct session *s = intmap_get(&sql_core_of(task->core)->by_pid, end->pid);
    if (!s || (end->check_secret && s->secret != end->secret))
        return;
    *(struct activity_end **)arg = NULL; /* found */
    if (end->terminate) {
        s->has_recovery_conflict = end->is_conflict;
        s->terminate = true;
        s->client->ops->terminate(s->client);
    }
    if (s->task && s->activity == SESSION_ACTIVE) {
        if (end->is_conflict)
            task_cancel(s->task, ERR_ADMIN_SHUTDOWN, RECOVERY_CONFLICT_MESSAGE);
        else if (end->terminate)
            task_cancel(s->task, ERR_ADMIN_SHUTDOWN,
                        "terminating connection due to administrator command");
        else
            task_cancel(s->task, ERR_QUERY_CANCELED, "canceling statement due to user request");
    }
}

static bool end_here(struct task *task, struct sql_node *node, struct activity_end end)
{
    struct activity_end *left = &end;
    uint32_t core = (end.pid - first_pid(activity_pid_node(end.pid))) % node->runtime->core_count;
    core_call(task, node->runtime->cores[core], TASK_TXN, end_there, &left);
    return !left;
}

/* ---- between nodes ---- */

static void put_text(struct buf *out, const char *text)
{
    buf_put_sized(out, text, strlen(text));
}

static void put_info(struct buf *out, const struct session_info *i, uint8_t version)
{
    buf_put_le32(out, i->pid);
    buf_put_le32(out, i->db_oid);
    buf_put_le32(out, i->role_oid);
    const uint64_t times[] = {i->connected_us, i->transaction_us, i->statement_us, i->activity_us};
    for (int k = 0; k < 4; k++)
        buf_put_le64(out, times[k]);
    const char *texts[] = {i->database, i->role,      i->application_name, i->client_address,
                           i->state,    i->wait_type, i->wait_event,       i->query};
    for (int k = 0; k < 8; k++)
        put_text(out, texts[k]);
    if (version < WITH_LOCKS)
        return;
    buf_put_le32(out, i->n_locks);
    for (uint32_t k = 0; k < i->n_locks; k++) {
        buf_put_le32(out, i->locks[k].oid);
        buf_put_u8(out, i->locks[k].mode);
        buf_put_le64(out, i->locks[k].since_us);
        buf_put_u8(out, i->locks[k].key_parts);
        buf_put_le64(out, i->locks[k].key);
    }
    if (version < WITH_TLS)
        return;
    const char *of_tls[] = {i->tls.version, i->tls.cipher, i->tls.client_dn, i->tls.client_serial,
                            i->tls.issuer_dn};
    buf_put_le32(out, i->tls.bits);
    for (int k = 0; k < 5; k++)
        put_text(out, of_tls[k]);
    if (version < WITH_XIDS)
        return;
    buf_put_le32(out, i->xid);
    buf_put_le32(out, i->xmin);
    buf_put_u8(out, i->is_well_formed);
}

static void take_text(struct buf_reader *in, char *out, size_t size)
{
    size_t len;
    const uint8_t *text = buf_take_sized(in, &len);
    if (in->bad || len >= size) {
        in->bad = true;
        return;
    }
    memcpy(out, text, len);
    out[len] = 0;
}

static void take_locks(struct buf_reader *in, struct arena *arena, struct session_info *i)
{
    enum { LOCK_BYTES = 22 };
    uint32_t n = buf_take_le32(in);
    in->bad |= n > buf_reader_left(in) / LOCK_BYTES;
    if (in->bad)
        return;
    i->locks = arena_array(arena, struct session_lock, n + 1);
    for (; i->n_locks < n; i->n_locks++) {
        struct session_lock *l = &i->locks[i->n_locks];
        l->oid = buf_take_le32(in);
        l->mode = buf_take_u8(in);
        l->since_us = buf_take_le64(in);
        l->key_parts = buf_take_u8(in);
        l->key = buf_take_le64(in);
        in->bad |= l->mode > KV_ACCESS_EXCLUSIVE;
    }
}

static void take_info(struct buf_reader *in, uint8_t version, struct arena *arena,
                      struct session_info *i)
{
    *i = (struct session_info){0};
    i->pid = buf_take_le32(in);
    i->db_oid = buf_take_le32(in);
    i->role_oid = buf_take_le32(in);
    uint64_t *times[] = {&i->connected_us, &i->transaction_us, &i->statement_us, &i->activity_us};
    for (int k = 0; k < 4; k++)
        *times[k] = buf_take_le64(in);
    take_text(in, i->database, sizeof i->database);
    take_text(in, i->role, sizeof i->role);
    take_text(in, i->application_name, sizeof i->application_name);
    take_text(in, i->client_address, sizeof i->client_address);
    take_text(in, i->state, sizeof i->state);
    take_text(in, i->wait_type, sizeof i->wait_type);
    take_text(in, i->wait_event, sizeof i->wait_event);
    take_text(in, i->query, sizeof i->query);
    if (version >= WITH_LOCKS)
        take_locks(in, arena, i);
    if (version < WITH_TLS)
        return;
    i->tls.bits = buf_take_le32(in);
    take_text(in, i->tls.version, sizeof i->tls.version);
    take_text(in, i->tls.cipher, sizeof i->tls.cipher);
    take_text(in, i->tls.client_dn, sizeof i->tls.client_dn);
    take_text(in, i->tls.client_serial, sizeof i->tls.client_serial);
    take_text(in, i->tls.issuer_dn, sizeof i->tls.issuer_dn);
    if (version < WITH_XIDS)
        return;
    i->xid = buf_take_le32(in);
    i->xmin = buf_take_le32(in);
    i->is_well_formed = buf_take_u8(in);
}

static int serve_list(struct task *task, void *ctx, const struct rpc_in *in, struct rpc_out *out,
                      struct err *err)
{
    struct arena arena;
    arena_init(&arena, NULL);
    struct list_call call = {.arena = &arena};
    if (!out) {
        arena_done(&arena);
        return err_set(err, ERR_PROTOCOL_VIOLATION, "expected a request");
    }
    list_here(task, ctx, &call);
    uint8_t version = in->msg_len && in->msg[0] >= WITH_LOCKS ? in->msg[0] : MESSAGE_VERSION;
    version = version < WITH_XIDS ? version : WITH_XIDS;
    buf_put_u8(&out->msg, version);
    buf_put_le32(&out->msg, call.n);
    for (uint32_t i = 0; i < call.n; i++)
        put_info(&out->msg, &call.infos[i], version);
    arena_done(&arena);
    return 0;
}

static int serve_end(struct task *task, void *ctx, const struct rpc_in *in, struct rpc_out *out,
                     struct err *err)
{
    struct buf_reader msg = buf_reader_of(in->msg, in->msg_len);
    uint8_t version = buf_take_u8(&msg);
    struct activity_end end = {.pid = buf_take_le32(&msg), .secret = buf_take_le32(&msg)};
    end.check_secret = buf_take_u8(&msg) != 0;
    uint8_t ending = buf_take_u8(&msg); /* 0 cancels, 1 terminates, and 2 is for a conflict. */
    end.terminate = ending != 0;
    end.is_conflict = ending == 2;
    if (msg.bad || version != MESSAGE_VERSION || !out)
        return err_set(err, ERR_PROTOCOL_VIOLATION, "malformed request to end a session");
    buf_put_u8(&out->msg, end_here(task, ctx, end));
    return 0;
}

void activity_serve(struct sql_node *node)
{
    rpc_handle(node->rpc, METHOD_LIST, "activity_list", serve_list, node);
    rpc_handle(node->rpc, METHOD_END, "activity_end", serve_end, node);
}

static int ask(struct task *task, struct sql_node *node, uint32_t to, uint16_t method,
               const struct buf *msg, struct rpc_reply *reply, struct err *err)
{
    struct rpc_call call = {.to = to,
                            .method = method,
                            .cls = RPC_STATEMENT,
                            .msg = msg->data,
                            .msg_len = msg->len,
                            .timeout_ns = ANSWER_NS};
    return rpc_call(task, node->rpc, &call, reply, err);
}

/* ---- everywhere ---- */

struct asked {
    struct sql_node *node;
    uint32_t to;
    struct rpc_reply reply;
    bool answered;
};

static void ask_for_list(struct task *task, void *arg)
{
    struct asked *a = arg;
    struct err err;
    struct buf msg = {0};
    buf_put_u8(&msg, WITH_XIDS);
    a->answered = !ask(task, a->node, a->to, METHOD_LIST, &msg, &a->reply, &err);
    buf_done(&msg);
    if (!a->answered)
        log_event(a->node->log, LOG_DEBUG, "activity_missing", LOG_U64("node", a->to),
                  LOG_ERR(&err));
}

static void take_list(struct asked *a, struct list_call *call)
{
    struct buf_reader in = buf_reader_of(a->reply.msg, a->reply.msg_len);
    uint8_t version = buf_take_u8(&in);
    uint32_t n = buf_take_le32(&in);
    for (uint32_t i = 0; i < n && !in.bad && version <= WITH_XIDS; i++) {
        struct session_info info;
        take_info(&in, version, call->arena, &info);
        if (!in.bad)
            *add_info(call) = info;
    }
    rpc_reply_done(&a->reply);
}

static int list_others(struct task *task, struct sql_node *node, struct list_call *call,
                       struct err *err)
{
    uint32_t count = NODE_SET_MAX;
    struct asked *asked = calloc(count + 1, sizeof *asked);
    struct task_group group;
    if (!asked)
        return err_set(err, ERR_OUT_OF_MEMORY, "out of memory");
    task_group_init(&group, task_core(task));
    for (uint32_t id = 1; id <= count; id++) {
        asked[id] = (struct asked){.node = node, .to = id};
        if (id != self(node) && store_node_alive(node->store, id))
            task_group_spawn(&group, TASK_TXN, "activity", ask_for_list, &asked[id]);
    }
    int rc = task_group_wait(task, &group, err);
    for (uint32_t id = 1; id <= count; id++)
        if (asked[id].answered)
            take_list(&asked[id], call);
    free(asked);
    return rc;
}

static bool is_proxy(const struct session_info *info)
{
    return strcmp(info->state, SESSION_STATE_PROXY) == 0;
}

static int compare_infos(const void *a, const void *b)
{
    uint32_t x = ((const struct session_info *)a)->pid, y = ((const struct session_info *)b)->pid;
    return x < y ? -1 : x > y ? 1 : is_proxy(a) - is_proxy(b);
}

/* Removes the proxies from a sorted list. A proxy has the process ID of its origin, which shows the
 * proxy's wait and locks as its own. */
static void merge_proxies(struct list_call *call)
{
    uint32_t n = 0;
    for (const struct session_info *info = call->infos; info < call->infos + call->n; info++) {
        struct session_info *origin = n ? &call->infos[n - 1] : NULL;
        if (!is_proxy(info)) {
            call->infos[n++] = *info;
        } else if (origin && origin->pid == info->pid && strcmp(origin->state, "active") == 0) {
            memcpy(origin->wait_type, info->wait_type, sizeof origin->wait_type);
            memcpy(origin->wait_event, info->wait_event, sizeof origin->wait_event);
            origin->n_locks = info->n_locks;
            origin->locks = info->locks;
        }
    }
    call->n = n;
}

int activity_list(struct task *task, struct sql_node *node, bool everywhere, struct arena *arena,
                  struct session_info **out, uint32_t *n, struct err *err)
{
    struct list_call call = {.arena = arena};
    list_here(task, node, &call);
    int rc = everywhere && node->store && node->rpc ? list_others(task, node, &call, err) : 0;
    if (call.n) {
        qsort(call.infos, call.n, sizeof *call.infos, compare_infos);
        merge_proxies(&call);
    }
    *out = call.infos;
    *n = call.n;
    return rc;
}

bool activity_cancel(struct task *task, struct sql_node *node, const struct activity_end *end)
{
    uint32_t owner = activity_pid_node(end->pid);
    if (owner == self(node))
        return end_here(task, node, *end);
    if (!node->store || !node_set_has(store_nodes(node->store), owner))
        return false;
    struct buf msg = {0};
    struct rpc_reply reply;
    struct err err;
    buf_put_u8(&msg, MESSAGE_VERSION);
    buf_put_le32(&msg, end->pid);
    buf_put_le32(&msg, end->secret);
    buf_put_u8(&msg, end->check_secret);
    buf_put_u8(&msg, end->terminate ? 1 + end->is_conflict : 0);
    bool done = false;
    if (!ask(task, node, owner, METHOD_END, &msg, &reply, &err)) {
        done = reply.msg_len == 1 && reply.msg[0];
        rpc_reply_done(&reply);
    }
    buf_done(&msg);
    return done;
}
