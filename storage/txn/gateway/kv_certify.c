/* kv_certify.c: the steps of a SERIALIZABLE transaction on its session's node. It registers with
 * the Raft group leaders, may wait for a safe snapshot, and is certified (checked for conflicts)
 * before it commits. */
#include "storage/txn/gateway/kv_certify.h"

#include <stdlib.h>

#include "storage/kv_cluster_version.h"
#include "storage/kv_range.h"
#include "storage/kv_serial.h"
#include "storage/txn/gateway/kv_groups.h"
#include "storage/txn/leader/txn_serial.h"

enum { STAMPS_MAX = 32, SAFE_RESPONSE_BYTES = 17 };

void kv_txn_declare(struct kv_txn *txn, bool read_only, bool deferrable)
{
    txn->ssi.only_reads = read_only;
    txn->ssi.defers = read_only && deferrable;
}

bool kv_serial_has_written(const struct kv_txn *txn)
{
    return txn->writes.table_bits || txn->commit.drops;
}

void kv_serial_begin(struct kv_txn *txn, uint32_t n_groups)
{
    if (!txn->ssi.serial) {
        txn->ssi.serial = arena_new(&txn->arena, struct kv_serial);
        txn->ssi.serial->move_count = kv_range_move_count(txn->kv);
    }
    kv_serial_reserve(txn, n_groups);
    txn->options.isolation = KV_SERIALIZABLE;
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

    /* Only a complete certification finds out where moves have carried the predicate locks. */
    bool may_be_carried =
        !committed && !txn->ssi.defers && serial->move_count != kv_range_move_count(txn->kv);
    if (may_be_carried)
        kv_serial_name_members(txn);

    for (uint32_t group = PLACE_SYSTEM_GROUP; group <= serial->n_groups; group++) {
        const struct kv_enrollment *enrollment = &serial->groups[group];
        if (enrollment->ticket || enrollment->used || (may_be_carried && enrollment->is_named))
            txn_post(task, txn->kv, txn, &(struct kv_part){.group = group}, TXN_OP_END, body,
                     sizeof body);
    }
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
    for (; n < TXN_EDGES_MAX && buf_reader_left(&in) >= 16; n++)
        others[n] = kv_txn_id_take(&in);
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
    bool has_skipped = false;
    for (uint32_t group = PLACE_SYSTEM_GROUP; group <= txn->ssi.serial->n_groups; group++)
        has_skipped |= txn->ssi.serial->groups[group].is_skipped;
    if (has_skipped)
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

        /* Keys in transit may be in a skipped group, which the directory does not show yet. */
        if (has_skipped && !code && !*again && result.body.len > SAFE_RESPONSE_BYTES)
            txn->ssi.serial->groups[group].is_skipped = true;
    }

    /* Keys may have moved to a new group, whose writers were not checked (resharding.md, P3). */
    *again |= store_group_count(txn->kv->store) > txn->ssi.serial->n_groups;

    kv_txn_waits_for(txn, NULL, 0, NULL, KV_WAIT_FOR_HOLDERS);
    buf_done(&result.body);

    /* A safe snapshot cannot be part of an anomaly, so the leaders stop tracking it. */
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
    const uint32_t *groups;
    bool has_transit; /* A leader has a move that the directory may not show yet. */
    struct buf moves; /* The `moves` of the transaction's records in all groups (N13). */
    bool has_unpaired_move;
};

static int certify_in(struct task *task, void *arg, uint32_t index, struct err *err)
{
    struct round *round = arg;
    struct txn_result result = {0};
    int code = send_serial_request(task, round->txn, TXN_OP_CERTIFY, round->groups[index],
                                   round->read_only, &result, err);

    struct buf_reader in = buf_reader_of(result.body.data, result.body.len);
    struct serial_edges edges;
    uint8_t verdict = buf_take_u8(&in);
    edges.in = buf_take_le64(&in);
    edges.out = buf_take_le64(&in);
    edges.ahead = buf_take_le64(&in);
    round->has_transit |= buf_reader_left(&in) && buf_take_u8(&in);
    in.bad |= buf_reader_left(&in) % SERIAL_MOVE_BYTES != 0;
    if (!in.bad)
        buf_put(&round->moves, in.at, buf_reader_left(&in));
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

/* Marks the groups in which the transaction may have predicate locks because of a move as used. */
static void use_move_targets(const struct round *round)
{
    struct kv_serial *serial = round->txn->ssi.serial;
    for (size_t at = 0; at < round->moves.len; at += SERIAL_MOVE_BYTES) {
        uint32_t target = load_le32(round->moves.data + at);
        if (target > TXN_GROUP_ID_MAX)
            continue; /* The move then lacks its second report. */
        kv_serial_reserve(round->txn, target);
        serial->groups[target].used = true;
    }

    /* A fragment can follow a slow move that has not carried the transaction, into any group that
     * has enrolled it. */
    bool has_moved =
        round->has_transit || serial->move_count != kv_range_move_count(round->txn->kv);
    if (serial->has_fragments && has_moved)
        for (uint32_t group = PLACE_SYSTEM_GROUP + 1; group <= serial->n_groups; group++)
            serial->groups[group].used |= serial->groups[group].ticket != 0;
}

static int compare_moves(const void *a, const void *b)
{
    return memcmp(a, b, SERIAL_MOVE_BYTES);
}

/* Returns whether both groups of each move have reported it. */
static bool are_paired(struct buf *moves)
{
    size_t count = moves->len / SERIAL_MOVE_BYTES;
    if (count)
        qsort(moves->data, count, SERIAL_MOVE_BYTES, compare_moves);

    for (size_t i = 1; i < count; i += 2) {
        const uint8_t *second = moves->data + i * SERIAL_MOVE_BYTES;
        if (compare_moves(second - SERIAL_MOVE_BYTES, second) != 0)
            return false;
    }
    return count % 2 == 0;
}

static uint32_t count_used(const struct kv_serial *serial)
{
    uint32_t count = 0;
    for (uint32_t group = PLACE_SYSTEM_GROUP; group <= serial->n_groups; group++)
        count += serial->groups[group].used;
    return count;
}

/* Sends a new stamp to all used groups, and adds the groups to which their responses lead. */
static int run_round(struct task *task, struct round *round, struct err *err)
{
    struct kv_txn *txn = round->txn;
    struct kv_serial *serial = txn->ssi.serial;
    uint32_t groups[serial->n_groups], n = 0;
    for (uint32_t group = PLACE_SYSTEM_GROUP; group <= serial->n_groups; group++)
        if (serial->groups[group].used)
            groups[n++] = group;

    hlc_merge_trusted(txn->kv->hlc, txn->snapshot.read_ts);
    serial->stamp = hlc_now(txn->kv->hlc);
    round->groups = groups;
    int code = kv_groups_run(task, txn, n, certify_in, round, err);
    round->groups = NULL;

    use_move_targets(round);
    round->has_unpaired_move = !are_paired(&round->moves);
    buf_done(&round->moves);
    return code;
}

int kv_serial_certify(struct task *task, struct kv_txn *txn, struct err *err)
{
    struct kv_serial *serial = txn->ssi.serial;
    if (!txn->snapshot.read_ts)
        return 0;

    /* Conflicts can exist only where the transaction has read or written. */
    for (uint32_t i = 0; i < txn->n_parts; i++)
        if (txn->parts[i].rows)
            use_group(serial, txn->parts[i].group);

    /* All leaders must accept the same stamp, so one refusal repeats the round with a later one. */
    bool read_only = !kv_serial_has_written(txn);
    bool is_stamped_everywhere = false;
    for (uint32_t tries = 0; tries < STAMPS_MAX;) {
        struct round round = {txn, read_only, .edges = SERIAL_NO_EDGES};
        uint32_t asked_count = count_used(serial);
        int code = run_round(task, &round, err);
        if (code)
            return code;

        /* A target may respond before the locks arrive, but none leave a group that has a stamp. */
        if (round.has_unpaired_move && is_stamped_everywhere)
            return txn_fail_predicate_locks_lost(err);
        is_stamped_everywhere = count_used(serial) == asked_count;
        tries += is_stamped_everywhere;
        if (round.again || round.has_unpaired_move || !is_stamped_everywhere)
            continue;

        serial->out = round.edges.out;
        bool is_dangerous =
            serial_edges_are_dangerous(&round.edges, txn->snapshot.read_ts, read_only);
        return is_dangerous ? txn_fail_dependencies(err) : 0;
    }
    return txn_fail_dependencies(err);
}
