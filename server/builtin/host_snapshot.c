/* host_snapshot.c: collects the running transaction IDs from all nodes.
 *
 *     request   0 le64 snapshot timestamp   8 le64 xmax   16 node set: all members
 *               then node set: the members that are not asked
 *     response  the words of txid_table_report
 */
#include <stdlib.h>

#include "base/config/optimization.h"
#include "base/mem.h"
#include "base/rpc/rpc.h"
#include "server/builtin/host.h"
#include "server/session/prepared_txn.h"
#include "server/session/session_txid.h"
#include "storage/kv_cluster_version.h"
#include "storage/kv_commit_lease.h"
#include "storage/kv_retry.h"
#include "storage/kv_statement_snapshot.h"
#include "storage/kv_write_many.h"
#include "storage/tablet/store.h"
#include "types/type/module/snapshot.h"

enum { METHOD_RUNNING = 177, WORD_BYTES = 8, PROBE_PAUSE_NS = 100000000 };
#define WAIT_NS_MAX UINT64_C(30000000000)

struct collection {
    hlc_time read_ts;
    uint64_t xmax, highest_ended;
    struct node_set members, absent;
    struct buf running; /* IDs as le64 words, in any order and possibly repeated. */
};

static int refuse(uint32_t node, struct err *err)
{
    err_set(
        err, ERR_SERIALIZATION_FAILURE,
        "could not determine which transactions node %u was running at the time of the snapshot",
        node);
    return err_hint(err, "The transaction might succeed if retried.");
}

static int serve_running(struct task *task, void *ctx, const struct rpc_in *in, struct rpc_out *out,
                         struct err *err)
{
    struct sql_node *node = ctx;
    struct buf_reader request = buf_reader_of(in->msg, in->msg_len);
    hlc_time read_ts = buf_take_le64(&request);
    uint64_t xmax = buf_take_le64(&request);
    struct node_set members = node_set_take(&request), absent = node_set_take(&request);
    if (request.bad || !out)
        return err_set(err, ERR_PROTOCOL_VIOLATION, "malformed request for running transactions");

    /* A node that has not yet heard of the new version must not take its clock to the counter. */
    enum { AHEAD_US_MAX = 60 * 1000 * 1000 };
    if (!session_txids_are_counted(node) &&
        xmax > session_txid_after(node, read_ts + hlc_make(AHEAD_US_MAX, 0)))
        return refuse(store_node_id(node->store), err);

    if (!txid_table_report(node->txids, read_ts, xmax, &out->msg))
        return err_set(err, ERR_SERIALIZATION_FAILURE,
                       "the snapshot is older than the node's record of transactions");
    struct hlc *clock = store_hlc(node->store);
    if (!node_set_equal(members, store_nodes(node->store)) || hlc_merge(clock, read_ts) != HLC_OK)
        return refuse(store_node_id(node->store), err);
    uint64_t age_us = hlc_micros(hlc_now(clock)) - hlc_micros(read_ts);
    for (uint32_t other = 0; (other = node_set_next(absent, other));)
        if (!node_set_has(members, other) ||
            !store_revoke_support(node->store, other, age_us + session_txid_grace_us(node)))
            return refuse(other, err);
    return 0;
}

void host_snapshot_open(struct sql_node *node)
{
    rpc_handle(node->rpc, METHOD_RUNNING, "txid_running", serve_running, node);
}

static int ask_node(struct task *task, struct sql_node *node, const struct rpc_call *call,
                    struct collection *c, struct err *err)
{
    struct rpc_reply reply;
    int rc = rpc_call(task, node->rpc, call, &reply, err);
    if (rc)
        return rc == ERR_CONNECTION_FAILURE || rc == ERR_CONNECTION_DOES_NOT_EXIST
                   ? refuse(call->to, err)
                   : rc;
    if (!reply.msg_len || reply.msg_len % WORD_BYTES) {
        rc = err_set(err, ERR_PROTOCOL_VIOLATION, "malformed list of running transactions");
    } else {
        uint64_t highest = load_le64(reply.msg + reply.msg_len - WORD_BYTES);
        c->highest_ended = highest > c->highest_ended ? highest : c->highest_ended;
        buf_put(&c->running, reply.msg, reply.msg_len - WORD_BYTES);
    }
    rpc_reply_done(&reply);
    return rc;
}

static int ask_nodes(struct task *task, struct sql_node *node, struct collection *c,
                     struct err *err)
{
    struct node_set voters = store_nodes_counted(node->store);
    c->members = store_nodes(node->store);
    for (uint32_t other = 0; (other = node_set_next(c->members, other));)
        if (!store_node_alive(node->store, other))
            node_set_add(&c->absent, other);
    if (2 * node_set_count(node_set_minus(voters, c->absent)) <= node_set_count(voters))
        return refuse(node_set_next(c->absent, 0), err);
    struct buf request = {0};
    buf_put_le64(&request, c->read_ts);
    buf_put_le64(&request, c->xmax);
    node_set_put(&request, c->members);
    node_set_put(&request, c->absent);
    struct rpc_call call = {.method = METHOD_RUNNING,
                            .cls = RPC_STATEMENT,
                            .msg = request.data,
                            .msg_len = request.len};
    int rc = 0;
    while (!rc && (call.to = node_set_next(node_set_minus(c->members, c->absent), call.to)))
        rc = ask_node(task, node, &call, c, err);
    buf_done(&request);
    return rc;
}

static int compare_words(const void *a, const void *b)
{
    return (load_le64(a) > load_le64(b)) - (load_le64(a) < load_le64(b));
}

static struct txid_snapshot *encode(struct collection *c)
{
    buf_put_le64(&c->running, c->xmax);
    qsort(c->running.data, c->running.len / WORD_BYTES, WORD_BYTES, compare_words);
    struct txid_snapshot *made = mem_alloc(sizeof *made + c->running.len + WORD_BYTES);
    made->read_ts = c->read_ts;
    made->size_bytes = SNAPSHOT_RUNNING * WORD_BYTES;
    memcpy(made->value, c->running.data, WORD_BYTES);
    store_le64(made->value + WORD_BYTES, c->xmax);
    for (const uint8_t *word = c->running.data; load_le64(word) < c->xmax; word += WORD_BYTES) {
        if (compare_words(word, word + WORD_BYTES) == 0)
            continue;
        memcpy(made->value + made->size_bytes, word, WORD_BYTES);
        made->size_bytes += WORD_BYTES;
    }
    return made;
}

/* Computes the value for a timestamp and keeps it in the session's transaction. */
static int compute(struct task *task, struct session *s, hlc_time read_ts, struct arena *arena,
                   struct err *err)
{
    struct collection c = {read_ts};
    struct prepared_txn_info *prepared = NULL;
    uint32_t count = 0;
    int rc = session_txid_next(task, s, read_ts, &c.xmax, err);
    if (!rc)
        rc = prepared_txn_list(task, s, arena, &prepared, &count, err);
    for (uint32_t i = 0; !rc && i < count; i++)
        if (prepared[i].txid)
            buf_put_le64(&c.running, prepared[i].txid);
    if (!rc)
        rc = ask_nodes(task, s->node, &c, err);
    /* A later ID can have committed below the snapshot. An absent node could still assign those
     * below it. */
    if (!rc && c.highest_ended >= c.xmax && !node_set_count(c.absent)) {
        c.xmax = c.highest_ended + 1;
        rc = ask_nodes(task, s->node, &c, err);
        if (!rc && node_set_count(c.absent))
            rc = refuse(node_set_next(c.absent, 0), err);
    }
    if (!rc) {
        free(s->txn.txid_snapshot);
        s->txn.txid_snapshot = encode(&c);
    }
    buf_done(&c.running);
    return rc;
}

/* Waits until the nodes can account for a new snapshot. */
static int wait_for_nodes(struct task *task, struct sql_node *node, struct err *err)
{
    mono_ns deadline = env_mono_ns(node->env) + WAIT_NS_MAX;
    int rc;
    do {
        struct collection probe = {hlc_now(store_hlc(node->store))};
        rc = task_sleep(task, PROBE_PAUSE_NS, err);
        if (!rc)
            rc = ask_nodes(task, node, &probe, err);
        buf_done(&probe.running);
    } while (rc == ERR_SERIALIZATION_FAILURE && env_mono_ns(node->env) < deadline);
    return rc;
}

static int compute_or_restart(struct task *task, struct session *s, hlc_time read_ts,
                              struct arena *arena, struct err *err)
{
    int rc = compute(task, s, read_ts, arena, err);
    if (!rc && OPTIMIZATION(running_txids_retry))
        rc = refuse(store_node_id(s->node->store), err);
    if (rc != ERR_SERIALIZATION_FAILURE || (rc = wait_for_nodes(task, s->node, err)))
        return rc;
    err_clear(err);
    rc = compute(task, s, read_ts, arena, err);
    if (rc == ERR_SERIALIZATION_FAILURE && s->txn.isolation == KV_READ_COMMITTED)
        kv_txn_restore_retry(session_kv(s), KV_RETRY_STATEMENT);
    return rc;
}

int host_snapshot_current(struct task *task, const struct session_host *host, struct arena *arena,
                          struct datum *out, struct err *err)
{
    struct session *s = host->session;
    struct kv_read read = host->read ? *host->read : (struct kv_read){0};
    /* The arguments of CALL and EXECUTE are evaluated without a snapshot. */
    struct kv_statement any_table = {.reads_other_tables = true};
    if (!read.read_ts && kv_statement_begin(task, session_kv(s), &any_table, &read, NULL, err))
        return err->code;
    if ((!s->txn.txid_snapshot || s->txn.txid_snapshot->read_ts != read.read_ts) &&
        compute_or_restart(task, s, read.read_ts, arena, err))
        return err->code;
    out->u.bytes = view_copy(arena, s->txn.txid_snapshot->value, s->txn.txid_snapshot->size_bytes);
    return 0;
}

void host_snapshot_guard_commit(struct session *s)
{
    struct session_txn *t = &s->txn;
    if (t->kv && (kv_txn_wrote(t->kv) || kv_has_postponed_writes(t->kv)))
        kv_txn_require_lease(t->kv, t->txid_since_us);
}
