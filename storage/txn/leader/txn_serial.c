/* txn_serial.c: serves the requests of SERIALIZABLE transactions at a group's leader. */
#include "storage/txn/leader/txn_serial.h"

#include "storage/txn/entry/txn_copy.h"
#include "storage/txn/group/leader_handover.h"
#include "storage/txn/group/serial_move.h"
#include "storage/txn/leader/txn_leader.h"

int txn_fail_dependencies(struct err *err)
{
    err_set(err, ERR_SERIALIZATION_FAILURE,
            "could not serialize access due to read/write dependencies among transactions");
    return err_hint(err, "The transaction might succeed if retried.");
}

int txn_fail_predicate_locks_lost(struct err *err)
{
    err_set(
        err, ERR_SERIALIZATION_FAILURE,
        "could not serialize access: the transaction's predicate locks are no longer available");
    return err_hint(err, "The leader of a group changed or lost contact with the session's node, "
                         "or a table or index that the transaction had read was replaced. The "
                         "transaction might succeed if retried.");
}

static int fail_malformed(struct err *err)
{
    return err_set(err, ERR_PROTOCOL_VIOLATION,
                   "request of a serializable transaction is malformed");
}

/* ---- enrolling ------------------------------------------------------------------------------ */

static struct lock_txn *find_inherited(const struct txn_group *g)
{
    for (size_t i = 0; g->locks.prepared_count && i < g->locks.txns.entry_count; i++) {
        struct lock_txn *txn = g->locks.txns.entries[i].value;
        if (txn && txn->phase != LOCK_ACTIVE && !txn->settling && txn->incarnation < g->inherited)
            return txn;
    }
    return NULL;
}

/* Waits for the transactions that were prepared under an earlier leader. Their predicate locks were
 * lost, so every new SERIALIZABLE snapshot must see their writes (transactions.md, V7). A lazy
 * transaction does not wait, because their outcome may depend on a lost group (V11). */
int txn_serial_admit(struct task *task, struct txn_group *g, const struct txn_call *call,
                     struct txn_result *result, struct err *err)
{
    struct lock_txn *other;
    if (!call->body_len)
        return fail_malformed(err);
    while (g->inherited && !(g->kv->faults & TXN_FAULT_MARKS_FORGIVEN) &&
           (other = find_inherited(g))) {
        bool ended;
        hlc_time outcome_ts;
        if (call->body[0] & SERIAL_ENROLL_LAZY)
            return 0;
        int code = txn_wait_end(task, g, other, call->deadline_ns, &ended, &outcome_ts, err);
        if (code)
            return code;
        if (!ended) {
            txn_result_elsewhere(g, result);
            return 0;
        }
    }
    g->inherited = 0;
    return 0;
}

void txn_serial_enroll(struct txn_group *g, const struct txn_call *call, struct txn_result *result)
{
    uint8_t flags = call->body[0];
    hlc_time snapshot = flags & SERIAL_ENROLL_LATE ? call->read_ts : SERIAL_NEVER;
    struct serial_txn *txn = serial_enroll(&g->serial, &call->txn, flags & SERIAL_ENROLL_READ_ONLY,
                                           result->clock, snapshot);
    g->serial.expects_late |= (flags & SERIAL_ENROLL_LAZY) != 0;
    result->incarnation = txn->ticket;

    /* The request has waited in vain for a move in transit, which must not delay the commit too. */
    txn->has_fragments |= (flags & SERIAL_ENROLL_FRAGMENTS) && !g->ranges.has_released;
}

/* ---- predicate locks ---- */

int txn_take_predicate_locks(struct txn_group *g, const struct txn_touch *touch,
                             struct txn_result *result, struct err *err)
{
    if (touch->storage < PLACE_SYSTEM_STORAGES)
        return 0;
    struct serial_txn *txn = serial_find(&g->serial, touch->txn);
    if (!txn && g->kv->faults & TXN_FAULT_MARKS_FORGIVEN)
        return 0;
    if (!txn) {
        result->retry = KV_RETRY_TXN;
        return txn_fail_predicate_locks_lost(err);
    }
    /* Keep the smallest read timestamp, because foreign key checks read at later ones. */
    if (touch->read_ts < txn->snapshot)
        txn->snapshot = touch->read_ts;
    for (uint32_t i = 0; i < touch->n_spans; i++)
        span_set_add(touch->writes ? &txn->writes : &txn->reads, touch->storage, &touch->spans[i],
                     touch->seq);
    if (!serial_is_doomed(&g->serial, txn))
        return 0;
    result->retry = KV_RETRY_TXN;
    return txn_fail_dependencies(err);
}

int txn_serial_note_duplicate(struct txn_group *g, const struct txn_touch *touch, hlc_time version,
                              struct txn_result *result, struct err *err)
{
    const struct serial_txn *txn = serial_find(&g->serial, touch->txn);
    /* The writer of a copied version has its predicate locks on the old tablets (T10). */
    struct txn_copy_origin origin;
    bool is_copied =
        txn_copy_find_origin(g->group, touch->storage, &origin) && version <= origin.until;
    if (!txn || version <= txn->snapshot ||
        (version > g->serial.untracked_ts && !is_copied &&
         !serial_precedes_writer(&g->serial, txn, touch->storage, touch->spans)))
        return txn_take_predicate_locks(g, touch, result, err);
    result->retry = KV_RETRY_TXN;
    return txn_fail_dependencies(err);
}

hlc_time txn_serial_untracked_limit(const struct txn_group *g, const struct kv_read *read)
{
    bool is_ignored = g->kv->faults & TXN_FAULT_UNTRACKED_WRITERS_IGNORED;
    bool takes_locks =
        read->isolation == KV_SERIALIZABLE && group_id(g->group) != PLACE_SYSTEM_GROUP;
    return takes_locks && !is_ignored ? g->serial.untracked_ts : 0;
}

bool txn_serial_misses_spilled(struct txn_group *g, const struct kv_read *read, storage_id storage,
                               uint16_t shard)
{
    hlc_time limit = txn_serial_untracked_limit(g, read);
    list_each(struct lock_txn, t, &g->locks.spilled, spill_link)
    {
        if (t->settling && t->spill_mask & lock_spill_bit(storage, shard) &&
            t->outcome_ts > read->read_ts && t->outcome_ts <= limit)
            return true;
    }
    return false;
}

/* ---- certification and the end of a transaction ---- */

static struct serial_txn *find_by_ticket(const struct txn_group *g, const struct txn_call *call,
                                         hlc_time ticket)
{
    struct serial_txn *txn = serial_find(&g->serial, &call->txn);
    if (!txn)
        return NULL;

    /* The gateway has no ticket for a record that a move has made, and checks `moves` instead. */
    bool is_same = ticket ? txn->ticket == ticket : txn->moves.len > 0;
    return is_same ? txn : NULL;
}

/* Returns whether the transaction's predicate locks are on their way to another group (N13). */
static bool is_in_transit(const struct txn_group *g, const struct serial_txn *txn)
{
    const struct owned_ranges *ranges = &g->ranges;
    if (ranges->has_released)
        return serial_move_carries(&ranges->outgoing, txn);
    return ranges->fence == RANGE_FENCE_SEALED && serial_move_carries(ranges->leaving, txn);
}

static void put_moves(const struct txn_group *g, const struct serial_txn *txn, struct buf *out)
{
    bool has_moves = txn && txn->moves.len;
    if (has_moves || g->ranges.has_released)
        buf_put_u8(out, g->ranges.has_released);
    if (has_moves)
        buf_put(out, txn->moves.data, txn->moves.len);
}

/* Waits until some SERIALIZABLE transaction in this group ends or gets a new certification
 * timestamp, for at most TXN_EDGE_NS. */
static int wait_for_change(struct task *task, struct txn_group *g, const struct txn_call *call,
                           struct txn_result *result, struct err *err)
{
    raft_term term = g->term;
    uint64_t now = env_mono_ns(g->kv->env);
    if (call->deadline_ns && now >= call->deadline_ns)
        return err_set(err, ERR_QUERY_CANCELED, "canceling statement due to statement timeout");
    if (wait_queue_wait(task, &g->serial_news, now + TXN_EDGE_NS) == PARK_CANCELED)
        return task_cancel_error(task, err);
    if (!txn_group_is_leading(g, term))
        txn_result_elsewhere(g, result);
    return 0;
}

int txn_eval_certify(struct task *task, struct txn_group *g, const struct txn_call *call,
                     struct txn_result *result, struct err *err)
{
    struct buf_reader in = buf_reader_of(call->body, call->body_len);
    hlc_time ticket = buf_take_le64(&in), snapshot = buf_take_le64(&in), stamp = buf_take_le64(&in);
    bool read_only = buf_take_u8(&in);
    struct kv_read read = {.txn = call->txn, .read_ts = stamp, .deadline_ns = call->deadline_ns};
    struct serial_edges edges = SERIAL_NO_EDGES;
    enum serial_verdict verdict = SERIAL_WAIT;
    if (in.bad)
        return fail_malformed(err);
    int code = g->read_floor && !read_only ? txn_wait_for_floor(task, g, err) : 0;
    /* Treat the certification timestamp as a read timestamp. A new leader assumes conflicts up to
     * the highest timestamp at which its predecessor could have served reads, and that then covers
     * this transaction (transactions.md, V7). */
    if (!code)
        code = txn_check_read(task, g, &read, 0, result, err);
    while (!code && result->status == TXN_OK && verdict == SERIAL_WAIT) {
        struct serial_txn *txn = find_by_ticket(g, call, ticket);
        if (!txn || stamp < txn->stamp) {
            verdict = g->kv->faults & TXN_FAULT_MARKS_FORGIVEN ? SERIAL_DONE : SERIAL_LOST;
            break;
        }
        if (is_in_transit(g, txn)) {
            owned_ranges_await(task, g);
            result->status = TXN_BUSY;
            return 0;
        }

        if (txn->stamp && stamp > txn->stamp)
            wait_queue_wake_all(&g->serial_news);
        serial_stamp(txn, snapshot, stamp, read_only);
        verdict = serial_certify(&g->serial, txn, &edges);
        if (verdict == SERIAL_WAIT && g->kv->faults & TXN_FAULT_STAMPS_UNAWAITED)
            verdict = SERIAL_DONE;
        if (verdict == SERIAL_WAIT)
            code = wait_for_change(task, g, call, result, err);
    }
    /* The session's node merges this clock value into its own clock. The transaction's next
     * certification timestamp and its commit timestamp are therefore above all timestamps in this
     * group. */
    result->clock = hlc_now(g->kv->hlc);
    buf_put_u8(&result->body, (uint8_t)verdict);
    buf_put_le64(&result->body, edges.in);
    buf_put_le64(&result->body, edges.out);
    buf_put_le64(&result->body, edges.ahead);
    put_moves(g, find_by_ticket(g, call, ticket), &result->body);
    return code;
}

int txn_eval_defer(struct task *task, struct txn_group *g, const struct txn_call *call,
                   struct txn_result *result, struct err *err)
{
    struct buf_reader in = buf_reader_of(call->body, call->body_len);
    hlc_time ticket = buf_take_le64(&in), snapshot = buf_take_le64(&in);
    struct kv_read read = {.txn = call->txn, .read_ts = snapshot, .deadline_ns = call->deadline_ns};
    struct kv_txn_id others[TXN_EDGES_MAX];
    enum serial_verdict verdict = SERIAL_WAIT;
    uint32_t n = 0;
    if (in.bad)
        return fail_malformed(err);
    /* After this check, any SERIALIZABLE transaction that registers with this leader or a later one
     * has a later snapshot. */
    int code = txn_check_read(task, g, &read, 0, result, err);
    for (int turn = 0; !code && result->status == TXN_OK && verdict == SERIAL_WAIT && turn < 2;
         turn++) {
        verdict = find_by_ticket(g, call, ticket)
                      ? serial_check_snapshot(&g->serial, snapshot, others, TXN_EDGES_MAX, &n)
                      : SERIAL_LOST;
        if (verdict == SERIAL_WAIT && !turn)
            code = wait_for_change(task, g, call, result, err);
    }
    buf_put_u8(&result->body, (uint8_t)verdict);
    if (verdict == SERIAL_DONE) {
        if (snapshot > g->serial.safe_snapshot)
            g->serial.safe_snapshot = snapshot;
        buf_put_le64(&result->body, serial_table_floor(&g->serial, NULL));
        buf_put_le64(&result->body, serial_first_unseen(&g->serial, snapshot));
        put_moves(g, NULL, &result->body);
    }
    for (uint32_t i = 0; verdict == SERIAL_WAIT && i < n; i++)
        kv_txn_id_put(&result->body, &others[i]);
    return code;
}

int txn_eval_end(struct txn_group *g, const struct txn_call *call, struct err *err)
{
    struct buf_reader body = buf_reader_of(call->body, call->body_len);
    if (!g->leading || g->grace != GRACE_OVER)
        handover_note_end(g, call);
    return txn_group_end_serial(g, &call->txn, body) ? 0 : fail_malformed(err);
}
