/* kv_certify.c: the steps of a SERIALIZABLE transaction on its session's node. It registers with
 * the Raft group leaders, may wait for a safe snapshot, and is certified (checked for conflicts)
 * before it commits. */
#include "storage/txn/gateway/kv_certify.h"

#include "storage/kv_cluster_version.h"
#include "storage/kv_serial.h"
#include "storage/txn/leader/txn_serial.h"

enum { STAMPS_MAX = 32 };

void kv_txn_declare(struct kv_txn *txn, bool read_only, bool deferrable)
{
    txn->ssi.only_reads = read_only;
    txn->ssi.defers = read_only && deferrable;
}

int kv_serial_begin(struct task *task, struct kv_txn *txn, uint32_t n_groups, struct err *err)
{
    if (store_level(txn->kv->store) < KV_LEVEL_GRANTS &&
        kv_level_known(task, txn->kv, KV_LEVEL_GRANTS, "use SERIALIZABLE", err))
        return err->code;
    if (!txn->ssi.serial)
        txn->ssi.serial = arena_new(&txn->arena, struct kv_serial);
    kv_serial_reserve(txn, n_groups);
    txn->options.isolation = KV_SERIALIZABLE;
    return 0;
}

void kv_serial_reserve(struct kv_txn *txn, uint32_t n_groups)
{
    struct kv_serial *serial = txn->ssi.serial;
    if (n_groups > serial->n_groups) {
        struct kv_enrollment *groups = arena_array(&txn->arena, struct kv_enrollment, n_groups + 1);
        for (uint32_t group = PLACE_SYSTEM_GROUP; group <= serial->n_groups; group++)
            groups[group] = serial->groups[group];
        serial->groups = groups;
        serial->n_groups = n_groups;
    }
}

static void use_group(struct kv_serial *serial, uint32_t group)
{
    if (group <= serial->n_groups && !serial->is_lazy)
        serial->groups[group].used = true;
}

void kv_serial_use(struct kv_txn *txn, const struct kv_schema *schema)
{
    if (kv_is_temp(schema->id))
        return;
    for (uint32_t shard = 0; schema->id >= PLACE_SYSTEM_STORAGES && shard < schema->n_shards;
         shard++)
        use_group(txn->ssi.serial, kv_group_of(txn->kv, schema, shard));
}

void kv_serial_end(struct task *task, struct kv_txn *txn, bool committed, hlc_time commit_ts)
{
    const struct kv_serial *serial = txn->ssi.serial;
    uint8_t body[16];
    store_le64(body, !committed ? 0 : commit_ts > serial->stamp ? commit_ts : serial->stamp);
    store_le64(body + 8, serial->out);
    for (uint32_t group = PLACE_SYSTEM_GROUP; group <= serial->n_groups; group++)
        if (serial->groups[group].ticket)
            txn_post(task, txn->kv, txn, &(struct kv_part){.group = group}, TXN_OP_END, body,
                     sizeof body);
    txn->ssi.serial = NULL;
    txn->options.isolation = KV_REPEATABLE_READ;
}

/* Sends a TXN_OP_CERTIFY or TXN_OP_DEFER request to the group's leader. The request starts with the
 * time at which that leader registered the transaction (its `ticket`) and the snapshot timestamp.
 * The response starts with an enum serial_verdict. */
static int send_serial_request(struct task *task, struct kv_txn *txn, uint8_t op, uint32_t group,
                               bool read_only, struct txn_result *result, struct err *err)
{
    struct txn_call call;
    uint8_t body[25];
    store_le64(body, txn->ssi.serial->groups[group].ticket);
    store_le64(body + 8, txn->snapshot.read_ts);
    store_le64(body + 16, txn->ssi.serial->stamp);
    body[24] = read_only;
    kv_txn_call_init(txn, NULL, op, group, &call);
    call.body = body;
    call.body_len = op == TXN_OP_CERTIFY ? sizeof body : 16;
    int code = txn_send(task, txn->kv, &call, true, result, err);
    if (!code && (result->status != TXN_OK || !result->body.len))
        return err_set(err, ERR_SYSTEM_ERROR, "group %u did not answer", group);
    return code;
}

/* ---- waiting for a safe snapshot ---- */

static int wait_for_writers(struct kv_txn *txn, const struct buf *answer, struct err *err)
{
    struct buf_reader in = buf_reader_of(answer->data + 1, answer->len - 1);
    struct kv_txn_id others[TXN_EDGES_MAX];
    uint32_t n = 0;
    for (; n < TXN_EDGES_MAX && buf_reader_left(&in) >= 16; n++) {
        others[n].gateway = buf_take_le32(&in);
        others[n].boot_epoch = buf_take_le32(&in);
        others[n].number = buf_take_le64(&in);
    }
    kv_txn_waits_for(txn, others, n, "a safe snapshot", KV_WAIT_FOR_HOLDERS);
    return kv_txn_victim(txn, err);
}

/* Detects writing transactions whose conflicts are unknown, because a safe snapshot must see them
 * (transactions.md, V9). Each leader reports a `floor`, the certification timestamp up to which it
 * has forgotten transactions. A writer at or below it has lost its predicate locks there, so later
 * writers have not waited for it and its dependencies are incomplete. The floor and the writer may
 * be reported by different Raft groups, so this struct accumulates over all of them. */
struct untracked_writers {
    hlc_time floor, first_unseen;
};

static bool may_miss_untracked_writer(struct untracked_writers *u, const struct buf *answer,
                                      hlc_time snapshot)
{
    struct buf_reader in = buf_reader_of(answer->data + 1, answer->len - 1);
    hlc_time floor = buf_take_le64(&in), first_unseen = buf_take_le64(&in);
    if (in.bad)
        return false;
    u->floor = floor > u->floor ? floor : u->floor;
    u->first_unseen = first_unseen < u->first_unseen ? first_unseen : u->first_unseen;
    return u->first_unseen <= u->floor && u->first_unseen <= snapshot;
}

int kv_serial_defer(struct task *task, struct kv_txn *txn, bool *again, struct err *err)
{
    struct txn_result result = {0};
    struct untracked_writers untracked_writers = {.first_unseen = SERIAL_NEVER};
    int code = 0;
    *again = false;
    for (uint32_t group = PLACE_SYSTEM_GROUP; group <= txn->ssi.serial->n_groups; group++)
        if (txn->ssi.serial->groups[group].is_skipped)
            untracked_writers.floor = SERIAL_NEVER; /* V12 */
    for (uint32_t group = PLACE_SYSTEM_GROUP;
         group <= txn->ssi.serial->n_groups && !code && !*again; group++) {
        if (txn->ssi.serial->groups[group].is_skipped)
            continue;
        uint8_t verdict = txn->ssi.serial->groups[group].ticket ? SERIAL_WAIT : SERIAL_DONE;
        while (!code && verdict == SERIAL_WAIT) {
            code = send_serial_request(task, txn, TXN_OP_DEFER, group, true, &result, err);
            verdict = code ? SERIAL_DONE : result.body.data[0];
            if (verdict == SERIAL_WAIT)
                code = wait_for_writers(txn, &result.body, err);
        }
        *again =
            verdict != SERIAL_DONE ||
            (!code && txn->ssi.serial->groups[group].ticket &&
             may_miss_untracked_writer(&untracked_writers, &result.body, txn->snapshot.read_ts));
    }
    kv_txn_waits_for(txn, NULL, 0, NULL, KV_WAIT_FOR_HOLDERS);
    buf_done(&result.body);
    if (!code && !*again) {
        txn->ssi.safe_snapshot = txn->ssi.serial;
        kv_serial_end(task, txn, false, 0);
    }
    return code;
}

/* ---- certification before the commit ---- */

struct round {
    struct kv_txn *txn;
    bool read_only, again;
    struct serial_edges edges;
    struct task_group children;
};

struct certify_request {
    struct round *round;
    uint32_t group;
};

static int certify_in(struct task *task, struct round *round, uint32_t group, struct err *err)
{
    struct txn_result result = {0};
    int code = send_serial_request(task, round->txn, TXN_OP_CERTIFY, group, round->read_only,
                                   &result, err);
    struct buf_reader in = buf_reader_of(result.body.data, result.body.len);
    struct serial_edges edges;
    uint8_t verdict = buf_take_u8(&in);
    edges.in = buf_take_le64(&in);
    edges.out = buf_take_le64(&in);
    edges.ahead = buf_take_le64(&in);
    buf_done(&result.body);
    if (code)
        return code;
    if (in.bad)
        return err_set(err, ERR_PROTOCOL_VIOLATION,
                       "response to a serialization check is malformed");
    if (verdict == SERIAL_LOST)
        return txn_fail_predicate_locks_lost(err);
    hlc_merge_trusted(round->txn->kv->hlc, result.clock);
    round->again |= verdict != SERIAL_DONE;
    serial_edges_add(&round->edges, &edges);
    return 0;
}

static void run_certify_request(struct task *task, void *arg)
{
    struct certify_request *q = arg;
    struct err err;
    err_clear(&err);
    if (certify_in(task, q->round, q->group, &err))
        task_group_fail(&q->round->children, &err);
}

static int certify_in_all(struct task *task, struct round *round, struct err *err)
{
    const struct kv_serial *serial = round->txn->ssi.serial;
    struct certify_request requests[serial->n_groups];
    uint32_t n = 0;
    for (uint32_t group = PLACE_SYSTEM_GROUP; group <= serial->n_groups; group++)
        if (serial->groups[group].used)
            requests[n++] = (struct certify_request){round, group};
    if (n <= 1)
        return n ? certify_in(task, round, requests[0].group, err) : 0;
    task_group_init(&round->children, task_core(task));
    for (uint32_t i = 1; i < n; i++)
        task_group_spawn(&round->children, TASK_TXN, "kv_certify", run_certify_request,
                         &requests[i]);
    int code = certify_in(task, round, requests[0].group, err);
    int child_code = task_group_wait(task, &round->children, code ? NULL : err);
    return code ? code : child_code;
}

int kv_serial_certify(struct task *task, struct kv_txn *txn, struct err *err)
{
    struct kv_serial *serial = txn->ssi.serial;
    for (uint32_t i = 0; i < txn->n_parts; i++)
        if (txn->parts[i].rows)
            use_group(serial, txn->parts[i].group);
    for (uint32_t tries = 0; txn->snapshot.read_ts && tries < STAMPS_MAX; tries++) {
        struct round round = {.txn = txn,
                              .read_only = !txn->writes.table_bits && !txn->commit.drops,
                              .edges = SERIAL_NO_EDGES};
        hlc_merge_trusted(txn->kv->hlc, txn->snapshot.read_ts);
        serial->stamp = hlc_now(txn->kv->hlc);
        int code = certify_in_all(task, &round, err);
        if (code)
            return code;
        if (round.again)
            continue;
        serial->out = round.edges.out;
        if (serial_edges_are_dangerous(&round.edges, txn->snapshot.read_ts, round.read_only))
            break;
        return 0;
    }
    return txn->snapshot.read_ts ? txn_fail_dependencies(err) : 0;
}
