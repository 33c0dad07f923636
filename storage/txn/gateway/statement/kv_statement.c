/* kv_statement.c: begins a statement with the snapshot that read_strategy.c chooses. Start reading
 * at kv_statement_begin. */
#include <assert.h>

#include "base/config/optimization.h"
#include "storage/kv_range.h"
#include "storage/tablet/store_regions.h"
#include "storage/txn/gateway/kv_certify.h"
#include "storage/txn/gateway/kv_follower_int.h"
#include "storage/txn/gateway/kv_late_groups.h"
#include "storage/txn/gateway/kv_members.h"
#include "storage/txn/gateway/statement/kv_lazy_snapshot.h"
#include "storage/txn/route/kv_clock.h"

/* ---- the statement's tables ---- */

/* Returns the highest group ID that matters. Whatever was committed before the statement checked
 * its node's lease is in groups that the node knows (resharding.md, P3). The statement's catalog
 * may be newer than that. */
static uint32_t count_groups(const struct kv_txn *txn, const struct kv_statement *statement)
{
    const struct kv_schema *const *schemas = statement->schemas;
    uint32_t n = store_group_count(txn->kv->store);
    for (uint32_t i = 0; i < statement->n_schemas; i++)
        for (uint32_t shard = 0; schemas[i]->groups && shard < schemas[i]->n_shards; shard++)
            n = schemas[i]->groups[shard] > n ? schemas[i]->groups[shard] : n;
    assert(n <= TXN_GROUP_ID_MAX);
    return n;
}

/* Stores at most `max` distinct groups of the tables, and returns their number. */
static uint32_t list_groups(struct kv *kv, const struct kv_statement *statement, uint32_t *groups,
                            uint32_t max)
{
    uint32_t n = 0;
    for (uint32_t i = 0; i < statement->n_schemas; i++) {
        const struct kv_schema *schema = statement->schemas[i];
        uint32_t n_shards = kv_is_temp(schema->id) ? 0 : schema->n_shards;
        for (uint32_t shard = 0; shard < n_shards && n < max; shard++)
            kv_groups_add(groups, &n, kv_group_of(kv, schema, shard));
    }
    return n;
}

/* Returns the largest number of members among the tables, or 0 if none of them has moved. */
static uint32_t count_members(struct kv *kv, const struct kv_statement *statement)
{
    uint32_t most = 0;
    for (uint32_t i = 0; i < statement->n_schemas; i++) {
        uint32_t count = kv_range_member_count(kv, statement->schemas[i]->home);
        most = count > most ? count : most;
    }
    return most;
}

static uint8_t mode_of(const struct kv_statement *statement, uint32_t i)
{
    return statement->modes ? statement->modes[i] & ~KV_ONLY_CHECKED : KV_ACCESS_SHARE;
}

static void encode_tables(const struct kv_statement *statement, struct buf *out)
{
    const struct kv_schema *const *schemas = statement->schemas;
    buf_reset(out);
    for (uint32_t i = 0; i < statement->n_schemas; i++) {
        uint8_t mode = mode_of(statement, i);
        assert(mode >= KV_ACCESS_SHARE && mode <= KV_ACCESS_EXCLUSIVE);

        bool has_same_table = i && schemas[i]->home == schemas[i - 1]->home;
        if (kv_is_temp(schemas[i]->id) || (has_same_table && mode <= mode_of(statement, i - 1)))
            continue;
        buf_put_varint(out, schemas[i]->home);
        buf_put_u8(out, mode);
    }
}

/* Makes the statement the transaction's current one. */
static void enter_statement(struct kv_txn *txn, const struct kv_statement *statement)
{
    struct kv_txn_statement *current = &txn->statement;
    current->number++;
    current->seq = txn->seq;
    current->forgoes_announcements = current->expects_further_waits = false;

    bool has_own_snapshot = txn->options.isolation == KV_READ_COMMITTED && !statement->shared;
    bool precedes_commits = statement->avoids_lock_waits && OPTIMIZATION(snapshot_below_commits);
    current->preceding_clock = has_own_snapshot && precedes_commits ? hlc_now(txn->kv->hlc) : 0;

    txn->first_scan.move_count = kv_range_move_count(txn->kv);
    txn->first_scan.is_only_read =
        statement->use == KV_SNAPSHOT_FOR_ONE_SCAN && statement->is_read_only;

    uint32_t max = count_groups(txn, statement), shard_count = 0;
    for (uint32_t i = 0; i < statement->n_schemas; i++)
        shard_count += statement->schemas[i]->n_shards;
    kv_statement_reserve_groups(txn, shard_count < max ? shard_count : max);
    current->n_groups = list_groups(txn->kv, statement, current->groups, max);
    txn->late = (struct kv_txn_late){0};
    if (statement->modes && store_has_regions(txn->kv->store))
        kv_late_groups_choose(txn, statement);

    encode_tables(statement, &current->tables);
    kv_reference_list(txn, statement);
}

/* Fails if the transaction has rewritten one of the tables with rows that its snapshot must not see
 * (resharding.md, T11). */
static int check_rewritten(struct kv_txn *txn, const struct kv_schema *const *schemas,
                           uint32_t n_schemas, struct err *err)
{
    for (uint32_t i = 0; i < n_schemas; i++) {
        const struct kv_private *table = kv_txn_private(txn, schemas[i]->home);
        if (!table || !table->is_newer_than_snapshot)
            continue;

        kv_txn_fail(txn, KV_RETRY_TXN);
        err_set(err, ERR_SERIALIZATION_FAILURE,
                "could not serialize access due to concurrent update");
        return err_detail(err, "The transaction has rewritten a table that another transaction "
                               "changed after the snapshot was taken.");
    }
    return 0;
}

/* ---- filling a struct kv_read ---- */

/* Returns whether the list of the last read still describes the transaction's locks. */
static bool has_current_holds(const struct kv_txn *txn)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < txn->n_parts; i++) {
        const struct kv_part *part = &txn->parts[i];
        assert(!part->incarnation == !part->lock_epoch); /* L3 */
        if (!part->incarnation)
            continue;
        if (count == txn->reads.n_holds)
            return false;

        const struct kv_hold *hold = &txn->reads.holds[count++];
        if (hold->group != part->group || hold->lock_epoch != part->lock_epoch ||
            hold->incarnation != part->incarnation)
            return false;
    }
    return count == txn->reads.n_holds;
}

static void list_holds(struct kv_txn *txn)
{
    uint16_t count = 0;
    for (uint32_t i = 0; i < txn->n_parts; i++)
        count += txn->parts[i].incarnation != 0;
    txn->reads.n_holds = count;
    if (!count)
        return;

    struct kv_hold *hold = arena_array(&txn->arena, struct kv_hold, count);
    txn->reads.holds = hold;
    for (const struct kv_part *part = txn->parts; part < txn->parts + txn->n_parts; part++)
        if (part->incarnation)
            *hold++ = (struct kv_hold){part->group, part->lock_epoch, part->incarnation};
}

/* Makes `read` see all writes of the transaction so far (R7), and rely on its present locks. */
static void see_own_writes(struct kv_txn *txn, struct kv_read *read)
{
    read->read_seq = ++txn->seq;
    read->n_void = txn->undo.n_void;
    read->voided = txn->undo.voided;
    read->has_writes = txn->n_parts > 0;
    assert(read->read_seq > txn->used_seq);

    /* Earlier reads keep their lists, so a change needs a new one. */
    if (!has_current_holds(txn))
        list_holds(txn);
    read->n_holds = txn->reads.n_holds;
    read->holds = txn->reads.holds;
}

static void fill_read(struct kv_txn *txn, struct kv_read *read)
{
    assert(txn->snapshot.read_ts);
    *read = (struct kv_read){.txn = txn->id,
                             .isolation = txn->options.isolation,
                             .deadline_ns = txn->options.deadline_ns,
                             .class_ = txn->options.class_};
    kv_txn_copy_snapshot(txn, read);
    see_own_writes(txn, read);
}

struct kv_read kv_read_now(struct kv_txn *txn, const struct kv_read *read)
{
    struct kv_read now = *read;
    see_own_writes(txn, &now);
    return now;
}

/* ---- acquiring the snapshot ---- */

static bool asks_root(struct kv *kv, const struct kv_snapshot_request *request,
                      const struct kv_schema *schema)
{
    for (uint32_t shard = 0; shard < schema->n_shards; shard++)
        for (uint32_t i = 0; i < request->n_groups; i++)
            if (request->groups[i] == kv_group_of(kv, schema, shard))
                return true;
    return false;
}

/* Adds the members of the tables that have moved, unless the cluster's clock is cheaper to ask. */
static void add_members(struct kv_txn *txn, struct kv_snapshot_request *request, bool is_for_all)
{
    const struct kv_statement *statement = request->statement;
    uint32_t count = count_members(txn->kv, statement);
    bool are_many = count > OPTIMIZATION(table_members_asked) && !kv_clock_is_far(txn->kv);
    request->omits_members = count && (is_for_all || are_many);
    if (!count || request->omits_members)
        return;

    /* A snapshot that asks a root must ask all members (R16), and these may include late roots. */
    for (bool may_grow = true; may_grow;) {
        uint32_t earlier_count = request->n_groups;
        for (uint32_t i = 0; i < statement->n_schemas; i++) {
            const struct kv_schema *schema = statement->schemas[i];
            if (kv_range_member_count(txn->kv, schema->home) && asks_root(txn->kv, request, schema))
                request->n_groups =
                    kv_range_add_members(txn->kv, schema, request->groups, request->n_groups);
        }
        may_grow = txn->late.count && request->n_groups > earlier_count;
    }
    for (uint32_t i = 0; i < request->n_groups; i++)
        if (request->groups[i] > request->group_count)
            request->group_count = request->groups[i];

    if (request->begins_statement) {
        kv_statement_add_members(txn);
        kv_reference_list(txn, statement);
    }
}

/* Asks the groups that this node knows now. Sets *covers_all if the snapshot holds in all. */
static int ask_known_groups(struct task *task, struct kv_txn *txn,
                            const struct kv_statement *statement, bool begins_statement,
                            bool *covers_all, struct err *err)
{
    uint32_t max = count_groups(txn, statement);
    if (begins_statement && txn->ssi.is_requested)
        kv_serial_begin(txn, max);

    bool is_for_all = txn->options.isolation != KV_READ_COMMITTED ||
                      (statement->reads_other_tables && !statement->shared);
    bool knows_moves = kv_range_move_count(txn->kv) != 0;
    uint32_t groups[knows_moves ? TXN_GROUP_ID_MAX : max];
    bool has_late = begins_statement && txn->late.count;
    uint32_t n = has_late ? txn->late.first : list_groups(txn->kv, statement, groups, max);
    if (has_late)
        memcpy(groups, txn->statement.groups, n * sizeof *groups);
    struct kv_snapshot_request wanted = {statement, begins_statement, max, groups, n};
    if (knows_moves)
        add_members(txn, &wanted, is_for_all);

    *covers_all = kv_lazy_snapshot_is_chosen(txn, &wanted, is_for_all);
    if (*covers_all)
        return kv_lazy_snapshot_acquire(task, txn, &wanted, err);

    n = wanted.n_groups;
    if (is_for_all || wanted.omits_members)
        for (n = 0; n < max; n++)
            groups[n] = PLACE_SYSTEM_GROUP + n;
    *covers_all = n == wanted.group_count;
    struct kv_open_request request = {groups, n, begins_statement, *covers_all};
    int code = begins_statement ? kv_follower_open_closed(task, txn, request, err)
                                : kv_txn_open_groups(task, txn, &request, err);
    if (!code && has_late && txn->late.may_be_scanned && !*covers_all)
        kv_txn_mark_partial(txn);
    return code;
}

/* Chooses the late groups again after a leader has not answered, because this node may not have
 * known of the loss yet. Returns whether fewer groups remain to be asked. */
static bool omit_lost_groups(struct kv_txn *txn, const struct kv_statement *statement)
{
    struct kv_txn_statement *current = &txn->statement;
    uint32_t earlier_count = txn->late.count;
    current->n_groups = list_groups(txn->kv, statement, current->groups, current->n_groups);
    kv_late_groups_choose(txn, statement);
    return txn->late.count > earlier_count;
}

/* Acquires a snapshot for the statement's tables, or for every table if others will use it too. */
static int ask_leaders(struct task *task, struct kv_txn *txn, const struct kv_statement *statement,
                       bool begins_statement, struct err *err)
{
    for (;;) {
        uint64_t move_count = kv_range_move_count(txn->kv);
        bool covers_all = false;
        int code = ask_known_groups(task, txn, statement, begins_statement, &covers_all, err);
        bool may_omit_more = code == ERR_SYSTEM_ERROR && statement->partition_uses;
        if (may_omit_more && omit_lost_groups(txn, statement)) {
            txn->retry = KV_RETRY_NONE;
            err_clear(err);
            continue;
        }

        /* A response may have named a new owner, which was not asked (ranges.md, N10). */
        bool is_outdated =
            move_count != kv_range_move_count(txn->kv) && count_members(txn->kv, statement);
        if (code || covers_all || !is_outdated)
            return code;
    }
}

/* A DEFERRABLE transaction takes new snapshots until one of them is safe (V9). */
static int acquire_for_transaction(struct task *task, struct kv_txn *txn,
                                   const struct kv_statement *statement, struct err *err)
{
    int code = 0;
    for (bool is_needed = true; is_needed && !code;) {
        code = ask_leaders(task, txn, statement, true, err);
        is_needed = false;
        if (!code && txn->ssi.serial && txn->ssi.defers)
            code = kv_serial_defer(task, txn, &is_needed, err);
    }

    if (code && txn->ssi.serial)
        txn->snapshot.read_ts = 0; /* A statement after the error must start over. */
    return code;
}

/* Sets txn->snapshot as the strategy demands. */
static int acquire(struct task *task, struct kv_txn *txn, const struct kv_statement *statement,
                   const struct read_facts *facts, enum read_strategy strategy, struct err *err)
{
    if (facts->keeps_snapshot && txn->snapshot.read_ts)
        return 0;

    switch (strategy) {
    case READ_TRANSACTION:
    case READ_LATEST:
        return acquire_for_transaction(task, txn, statement, err);
    case READ_LEADERS:
    case READ_ALL_GROUPS:
    case READ_REFERENCE_LEASES:
    case READ_SHARED_CHECKED:
        return ask_leaders(task, txn, statement, true, err);
    case READ_INDEX:
        return kv_follower_open_read_index(task, txn, err);
    case READ_LEASE:
        kv_follower_take_lease(txn, txn->statement.groups[0], facts->lease_ts);
        return 0;
    case READ_STALE:
        if (!statement->stale.ts)
            break;
        txn->follower.stale_ts = txn->follower.closed_ts = statement->stale.ts;
        kv_txn_set_snapshot(txn, statement->stale.ts, PLACE_SYSTEM_GROUP,
                            store_group_count(txn->kv->store));
        return 0;
    case READ_FIRST_SCAN:
        txn->follower.may_lease_shard = statement->allows_follower && !statement->is_nested &&
                                        (facts->group_count > 1 || facts->has_moved);
        break;
    case READ_NO_TABLES:
    case READ_WRITE_ONLY:
    case READ_SHARED:
        break;
    }

    /* No group is asked, so this node's clock gives a provisional snapshot. */
    kv_txn_set_snapshot(txn, hlc_now(txn->kv->hlc), 0, 0);
    return 0;
}

/* ---- beginning a statement ---- */

static struct read_facts gather_facts(struct task *task, struct kv_txn *txn,
                                      const struct kv_statement *statement)
{
    struct read_facts facts = {.keeps_snapshot = txn->options.isolation != KV_READ_COMMITTED,
                               .group_count = txn->statement.n_groups};
    facts.is_remote = facts.has_moved = kv_statement_has_moved(txn);
    for (uint32_t i = 0; i < facts.group_count && !facts.is_remote; i++)
        facts.is_remote = kv_group_is_remote(txn->kv, txn->statement.groups[i]);
    if (!facts.is_remote || facts.keeps_snapshot)
        return facts;

    bool skips_groups =
        facts.has_moved || (statement->use == KV_SNAPSHOT_FOR_ONE_SCAN && facts.group_count > 1);
    facts.can_defer =
        skips_groups ? OPTIMIZATION(open_needed_groups) : OPTIMIZATION(snapshot_with_first_request);

    facts.has_reference_leases = kv_reference_is_expected(txn);
    if (read_strategy_considers_follower(statement, &facts))
        kv_follower_examine(task, txn, statement, &facts);
    return facts;
}

static bool reads_locally(const struct kv_txn *txn, const struct kv_statement *statement,
                          enum read_strategy strategy, const struct kv_read *read)
{
    if (statement->stale.is_found || strategy == READ_LEASE)
        return true;
    if (txn->late.count && txn->ssi.serial) /* A fragment would enroll in the lost groups. */
        return true;
    if (strategy == READ_INDEX)
        return kv_follower_is_closed(txn, read);
    if (strategy == READ_REFERENCE_LEASES && kv_reference_is_local(txn, statement->is_short))
        return true;

    /* The requests to several leaders may have closed the snapshot at this node (F10). */
    bool spans_groups = txn->statement.n_groups > 1 && !statement->shared;
    bool are_locks_checked = !read->n_holds || txn->follower.is_below_lock_checks;
    return statement->is_short && spans_groups && are_locks_checked &&
           OPTIMIZATION(closed_snapshots) && kv_follower_is_closed(txn, read);
}

static bool may_restart(const struct kv_statement *statement, enum read_strategy strategy,
                        const struct kv_read *read)
{
    bool is_final = strategy != READ_FIRST_SCAN && kv_read_is_final(read);
    return !statement->needs_final && (!is_final || OPTIMIZATION(snapshot_not_final));
}

static bool uses_follower(const struct kv_statement *statement, enum read_strategy strategy)
{
    return statement->stale.is_found || strategy == READ_LEASE || strategy == READ_INDEX;
}

static int begin_statement(struct task *task, struct kv_txn *txn,
                           const struct kv_statement *statement, struct kv_read *read,
                           struct kv_statement_start *start, struct err *err)
{
    /* An enclosing statement that has deferred its snapshot must get it before this one. */
    txn->retry = KV_RETRY_NONE;
    int code = kv_snapshot_acquire(task, txn, err);
    if (!code && txn->created.tables && statement->modes) /* DDL names no modes. */
        code = check_rewritten(txn, statement->schemas, statement->n_schemas, err);
    if (code)
        return code;

    enter_statement(txn, statement);
    struct read_facts facts = gather_facts(task, txn, statement);
    enum read_strategy strategy = read_strategy_choose(statement, &facts);

    hlc_time earlier_ts = txn->snapshot.read_ts;
    code = acquire(task, txn, statement, &facts, strategy, err);
    if (!code && txn->ssi.is_requested)
        code = kv_serial_begin_statement(task, txn, statement->schemas, statement->n_schemas, err);
    if (code)
        return code;
    fill_read(txn, read);
    if (strategy == READ_FIRST_SCAN && facts.has_moved && txn->follower.may_lease_shard)
        txn->leases = (struct kv_txn_leases){.read_seq = read->read_seq};

    /* An enclosing statement that writes compares row versions with the transaction's timestamp,
     * which a follower's older snapshot therefore must not lower. */
    if (uses_follower(statement, strategy) && txn->snapshot.read_ts < earlier_ts)
        txn->snapshot.read_ts = earlier_ts;

    /* Only a snapshot from some of the groups can miss an acknowledged commit (R16). */
    bool is_for_all = facts.keeps_snapshot || statement->shared || statement->reads_other_tables;
    bool may_miss_commit = !is_for_all && kv_statement_scans(statement);
    if (!is_for_all && !statement->stale.is_found)
        kv_read_name_tables(txn, read);
    if (statement->shared)
        kv_read_share(read, statement->shared);
    else if (strategy == READ_LATEST)
        code = kv_read_latest(task, txn, statement->schemas, statement->n_schemas, read, err);
    else if (may_miss_commit && statement->needs_final && !kv_read_is_final(read))
        code = kv_lazy_snapshot_finalize(task, txn, read, true, err);
    if (code || !start)
        return code;

    start->strategy = strategy;
    start->reads_locally = reads_locally(txn, statement, strategy, read);
    start->may_restart = may_miss_commit && may_restart(statement, strategy, read);
    return 0;
}

int kv_statement_begin(struct task *task, struct kv_txn *txn, const struct kv_statement *statement,
                       struct kv_read *read, struct kv_statement_start *start, struct err *err)
{
    /* Only READ COMMITTED follows a row through its later versions (L2, L13). */
    if (txn->options.isolation == KV_READ_COMMITTED && !statement->reads_only_snapshot)
        txn->reads.needs_history = true;

    txn->reads.acquiring_count++;
    int code = begin_statement(task, txn, statement, read, start, err);
    txn->reads.acquiring_count--;
    return code;
}

int kv_stmt_begin(struct task *task, struct kv_txn *txn, const struct kv_schema *const *schemas,
                  uint32_t n_schemas, const uint8_t *modes, struct kv_read *read, struct err *err)
{
    struct kv_statement statement = {.schemas = schemas, .n_schemas = n_schemas, .modes = modes};
    return kv_statement_begin(task, txn, &statement, read, NULL, err);
}

/* ---- further snapshots within a statement ---- */

/* Returns whether a snapshot of the latest rows must be finalized (R17). The readers of the system
 * group retry by themselves, so that loading the catalog does not depend on other groups. */
static bool must_finalize(const struct kv_txn *txn, const struct kv_schema *const *schemas,
                          uint32_t n_schemas, const struct kv_read *read)
{
    if (kv_read_is_final(read) || txn->options.isolation != KV_READ_COMMITTED)
        return false;
    for (uint32_t i = 0; i < n_schemas; i++)
        if (!kv_is_temp(schemas[i]->id) &&
            kv_group_of(txn->kv, schemas[i], 0) != PLACE_SYSTEM_GROUP)
            return true;
    return false;
}

static int read_latest(struct task *task, struct kv_txn *txn, const struct kv_statement *statement,
                       struct kv_read *read, struct err *err)
{
    struct kv_snapshot own = txn->snapshot;
    txn->reads.needs_history = true; /* Copies and index builds read the changes since then. */

    int code = ask_leaders(task, txn, statement, false, err);
    if (!code)
        fill_read(txn, read);
    if (!code && must_finalize(txn, statement->schemas, statement->n_schemas, read))
        code = kv_lazy_snapshot_finalize(task, txn, read, false, err);

    txn->snapshot = own;
    return code;
}

int kv_read_latest(struct task *task, struct kv_txn *txn, const struct kv_schema *const *schemas,
                   uint32_t n_schemas, struct kv_read *read, struct err *err)
{
    struct kv_statement statement = {.schemas = schemas, .n_schemas = n_schemas};
    return read_latest(task, txn, &statement, read, err);
}

int kv_read_all_groups(struct task *task, struct kv_txn *txn, struct kv_read *read, struct err *err)
{
    return read_latest(task, txn, &(struct kv_statement){.reads_other_tables = true}, read, err);
}
