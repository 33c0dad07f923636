/* kv_lazy_snapshot.c: chooses the groups that a snapshot asks in addition to kv_clock.h. */
#include "storage/txn/gateway/statement/kv_lazy_snapshot.h"

#include <assert.h>

#include "base/config/optimization.h"
#include "storage/kv_availability.h"
#include "storage/kv_cluster_version.h"
#include "storage/txn/gateway/kv_certify.h"
#include "storage/txn/gateway/kv_groups.h"
#include "storage/txn/gateway/kv_late_groups.h"
#include "storage/txn/route/kv_clock.h"
#include "storage/txn/route/nearest_replica.h"

static bool has_many_groups(const struct kv_snapshot_request *request)
{
    return request->omits_members || request->n_groups > OPTIMIZATION(statement_groups_asked);
}

bool kv_lazy_snapshot_is_chosen(const struct kv_txn *txn, const struct kv_snapshot_request *request,
                                bool is_for_every_table)
{
    if (!is_for_every_table)
        return has_many_groups(request) && !kv_clock_is_far(txn->kv);

    if (request->group_count >= OPTIMIZATION(lazy_snapshot_groups) ||
        (txn->ssi.serial && txn->ssi.serial->is_lazy))
        return true;

    /* A group without a leader must not block the statements that do not use it. */
    for (uint32_t group = PLACE_SYSTEM_GROUP; group <= request->group_count; group++)
        if (!kv_group_has_leader(txn->kv, group))
            return true;
    return false;
}

/* Raises the snapshot to a bound of all acknowledged commits, so that no group restarts a read. */
static void raise_snapshot(struct kv_txn *txn, hlc_time bound)
{
    hlc_time ts = bound > txn->snapshot.read_ts ? bound : txn->snapshot.read_ts;
    kv_txn_set_snapshot(txn, ts, KV_EVERY_GROUP, 1);
}

/* A table lock is in every group of its table (S5), so any one of them can check it. Transactions
 * choose different groups, to spread the load. */
static void add_one_group_of(const struct kv_txn *txn, struct kv_snapshot_request *request,
                             const struct kv_schema *schema)
{
    for (uint32_t i = 0; i < schema->n_shards; i++) {
        uint32_t shard = (uint32_t)((txn->id.number + i) % schema->n_shards);
        uint32_t group = kv_group_of(txn->kv, schema, shard);
        if (kv_group_has_quorum(txn->kv, group) && !kv_late_groups_include(txn, group)) {
            kv_groups_add(request->groups, &request->n_groups, group);
            return;
        }
    }
}

/* Replaces the request's many groups with a few. The groups in which the transaction holds locks
 * are among them, because their clocks are above the commits that these locks waited for, which may
 * not have been acknowledged yet. They also report lost locks (L3). */
static void choose_few_groups(const struct kv_txn *txn, struct kv_snapshot_request *request)
{
    request->n_groups = 0;
    for (uint32_t i = 0; i < txn->n_parts; i++) {
        const struct kv_part *part = &txn->parts[i];
        if ((part->incarnation || part->gate) && part->group <= request->group_count)
            kv_groups_add(request->groups, &request->n_groups, part->group);
    }

    for (uint32_t i = 0; request->begins_statement && i < request->statement->n_schemas; i++) {
        const struct kv_schema *schema = request->statement->schemas[i];
        if (!kv_is_temp(schema->id) &&
            (!i || schema->home != request->statement->schemas[i - 1]->home))
            add_one_group_of(txn, request, schema);
    }
}

/* Adds the groups in which a SERIALIZABLE transaction must enroll with this snapshot: those that
 * know an earlier snapshot of it, and for a DEFERRABLE one all that can be reached (V12). */
static void add_enrolling_groups(struct task *task, const struct kv_txn *txn,
                                 struct kv_snapshot_request *request)
{
    for (uint32_t group = PLACE_SYSTEM_GROUP; group <= request->group_count; group++)
        if (txn->ssi.defers ? kv_group_is_available(task, txn->kv, group)
                            : txn->ssi.serial->groups[group].ticket != 0)
            kv_groups_add(request->groups, &request->n_groups, group);

    for (uint32_t group = PLACE_SYSTEM_GROUP; txn->ssi.defers && group <= request->group_count;
         group++)
        txn->ssi.serial->groups[group].is_skipped = true;
    for (uint32_t i = 0; i < request->n_groups; i++)
        txn->ssi.serial->groups[request->groups[i]].is_skipped = false;
}

int kv_lazy_snapshot_acquire(struct task *task, struct kv_txn *txn,
                             struct kv_snapshot_request *request, struct err *err)
{
    bool enrolls = request->begins_statement && txn->ssi.serial;
    if (has_many_groups(request) && !(enrolls && txn->ssi.defers))
        choose_few_groups(txn, request);
    if (enrolls) {
        txn->ssi.serial->is_lazy = true;
        add_enrolling_groups(task, txn, request);
    }

    /* The clock and the groups are asked in the same round trip. */
    struct kv_clock_request clock = kv_clock_request_start(txn->core);
    hlc_time earlier_ts = txn->snapshot.read_ts, bound = 0;
    struct kv_open_request open = {request->groups, request->n_groups, request->begins_statement,
                                   .covers_all = true};
    int code = kv_txn_open_groups(task, txn, &open, err);
    if (code)
        return code;

    /* The clock bounds the commits in the groups that were left out. */
    if (request->n_groups < request->group_count &&
        !(txn->kv->faults & TXN_FAULT_SNAPSHOT_UNBOUNDED))
        code = kv_clock_request_wait(task, txn, &clock, &bound, err);
    if (code) {
        txn->snapshot.read_ts =
            earlier_ts; /* A transaction must not continue with half a snapshot. */
        return code;
    }

    raise_snapshot(txn, bound);
    return 0;
}

/* Returns whether a group in this region has named each of the snapshot's undecided
 * transactions. */
static bool are_pending_near(const struct kv_txn *txn, const struct kv_read *read)
{
    for (uint32_t i = 0; i < read->n_pending; i++)
        if (!read->pending[i].group || txn_group_is_far(txn->kv, read->pending[i].group))
            return false;
    return true;
}

/* Returns whether the transaction's snapshot may still name an undecided transaction of `read`. */
static bool is_any_pending(const struct kv_txn *txn, const struct kv_read *read)
{
    for (const struct kv_pending *now = txn->snapshot.pending;
         now < txn->snapshot.pending + txn->snapshot.n_pending; now++)
        for (uint32_t i = 0; i < read->n_pending; i++)
            if (!now->group || kv_txn_id_equal(&now->txn, &read->pending[i].txn))
                return true;
    return false;
}

/* Acquires the snapshot again until the undecided transactions of `read` are resolved, or the clock
 * has answered. Those that are new were prepared after the statement began, so they cannot have
 * been acknowledged before it (R16). */
static int outlast_pending(struct task *task, struct kv_txn *txn, const struct kv_read *read,
                           bool begins_statement, const struct kv_clock_request *clock,
                           bool *is_final, struct err *err)
{
    struct kv_open_request open = {read->opened, read->n_opened,
                                   .begins_statement = begins_statement};
    for (uint64_t pause_ns = TXN_MS; !kv_clock_request_is_over(txn->core, clock);
         pause_ns += pause_ns / 2) {
        if (kv_txn_open_groups(task, txn, &open, err))
            return err->code;

        *is_final = !txn->snapshot.n_pending || !is_any_pending(txn, read);
        if (*is_final)
            return 0;
        if (task_sleep(task, pause_ns, err))
            return err->code;
    }
    return 0;
}

int kv_lazy_snapshot_finalize(struct task *task, struct kv_txn *txn, struct kv_read *read,
                              bool begins_statement, struct err *err)
{
    assert(txn->options.isolation == KV_READ_COMMITTED && txn->snapshot.read_ts >= read->read_ts);

    /* Nearby groups may resolve their commits before a distant clock answers. */
    struct kv_clock_request clock = kv_clock_request_start(txn->core);
    hlc_time bound;
    bool is_final = false;
    if (kv_clock_is_far(txn->kv) && are_pending_near(txn, read) &&
        outlast_pending(task, txn, read, begins_statement, &clock, &is_final, err))
        return err->code;
    if (is_final) {
        txn->snapshot.n_pending = 0;
        kv_txn_copy_snapshot(txn, read);
        return 0;
    }

    if (kv_clock_request_wait(task, txn, &clock, &bound, err))
        return err->code;

    raise_snapshot(txn, bound);
    kv_txn_copy_snapshot(txn, read);
    return 0;
}
