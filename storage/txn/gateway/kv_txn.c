#include "storage/txn/gateway/kv_txn.h"

#include <assert.h>
#include <stdlib.h>

#include "base/config/optimization.h"
#include "base/mem.h"
#include "base/mem_budget.h"
#include "storage/kv_deferred_snapshot.h"
#include "storage/kv_retry.h"
#include "storage/kv_statement_snapshot.h"
#include "storage/txn/gateway/kv_certify.h"
#include "storage/txn/gateway/kv_change_set.h"
#include "storage/txn/gateway/kv_follower_int.h"
#include "storage/txn/gateway/kv_lazy_snapshot.h"
#include "storage/txn/gateway/kv_sampler.h"
#include "storage/txn/recovery/txn_yield.h"
#include "storage/txn/route/nearest_replica.h"

struct kv_txn *kv_txn_begin(struct kv *kv, const struct kv_txn_options *options)
{
    struct kv_core *core = kv->cores[core_running()->index];
    struct kv_txn *txn = mem_budget_zalloc(BUDGET_WRITES, 1, sizeof *txn);
    arena_init(&txn->arena, mem_budget_for_arena(BUDGET_WRITES));
    intmap_init(&txn->locks.by_table);
    intmap_init(&txn->created.by_id);
    intmap_init(&txn->writes.watches);
    txn->kv = kv;
    txn->core = core;
    txn->options = *options;
    kv_txn_set_isolation(txn, options->isolation);
    kv_txn_set_deadlock(txn, options->deadlock_ns);
    txn->id = (struct kv_txn_id){
        .gateway = kv->self,
        .boot_epoch = kv->boot_epoch,
        .number = (uint64_t)core->index << TXN_CORE_SHIFT | ++core->txn_next,
    };
    txn->started = hlc_last(kv->hlc);
    assert(!intmap_get(&core->txns, txn->id.number)); /* ids name one transaction for ever */
    if (options->client) {
        struct kv_txn **first = &options->client->first;
        txn->next_of_client = *first;
        txn->link_of_client = first;
        if (*first)
            (*first)->link_of_client = &txn->next_of_client;
        *first = txn;
    }
    intmap_put(&core->txns, txn->id.number, txn);
    list_push_back(&core->active, &txn->link);
    kv_sampler_begin(txn);
    return txn;
}

void kv_txn_free(struct kv_txn *txn)
{
    for (uint32_t i = 0; i < txn->n_parts; i++) {
        assert(!txn->parts[i].asking); /* its answer would be written into freed memory */
        buf_done(&txn->parts[i].buffered);
        lock_log_close(&txn->parts[i]);
    }
    assert(txn->core->core == core_running());
    if (txn->sample)
        kv_sampler_end(txn);
    if (txn->writes.temps)
        kv_temp_end(txn, false);
    if (txn->link_of_client)
        *txn->link_of_client = txn->next_of_client;
    if (txn->next_of_client)
        txn->next_of_client->link_of_client = txn->link_of_client;
    intmap_remove(&txn->core->txns, txn->id.number);
    list_remove(&txn->link);
    intmap_done(&txn->locks.by_table);
    intmap_done(&txn->created.by_id);
    intmap_done(&txn->writes.watches);
    buf_done(&txn->locks.ahead.bytes);
    kv_change_set_done(txn);
    buf_done(&txn->undo.rolled_back);
    buf_done(&txn->statement.tables);
    buf_done(&txn->statement.named_groups);
    buf_done(&txn->follower.references);
    arena_done(&txn->arena);
    mem_budget_track(BUDGET_TABLETS, &txn->created.tablet_bytes, 0);
    mem_budget_free(BUDGET_WRITES, txn);
}

struct kv_txn_id kv_txn_id_of(const struct kv_txn *txn)
{
    return txn->id;
}

bool kv_txn_wrote(const struct kv_txn *txn)
{
    for (uint32_t i = 0; i < txn->n_parts; i++)
        if (txn->parts[i].rows || txn->parts[i].incarnation || txn->parts[i].gated)
            return true;
    return txn->writes.temps || txn->writes.change_set;
}

enum kv_retry kv_txn_retry(const struct kv_txn *txn)
{
    return txn->retry;
}

void kv_txn_set_deadline(struct kv_txn *txn, uint64_t deadline_ns, uint64_t lock_timeout_ns)
{
    txn->options.deadline_ns = deadline_ns;
    txn->options.lock_timeout_ns = lock_timeout_ns;
}

bool kv_txn_set_isolation(struct kv_txn *txn, enum kv_isolation level)
{
    if (txn->statement.number)
        return false;
    txn->ssi.is_requested = level == KV_SERIALIZABLE;
    txn->options.isolation = txn->ssi.is_requested ? KV_REPEATABLE_READ : level; /* kv_certify.h */
    return true;
}

void kv_txn_set_deadlock(struct kv_txn *txn, uint64_t deadlock_ns)
{
    txn->options.deadlock_ns = deadlock_ns ? deadlock_ns : TXN_DEADLOCK_NS;
}

void kv_txn_fail(struct kv_txn *txn, enum kv_retry retry)
{
    if (retry == KV_RETRY_STATEMENT && txn->options.isolation != KV_READ_COMMITTED) {
        if (txn->statement.number > 1)
            retry = KV_RETRY_TXN; /* the snapshot may not move any more */
        else
            txn->snapshot.read_ts = 0;
    }
    txn->retry = retry;
}

void kv_txn_restore_retry(struct kv_txn *txn, enum kv_retry retry)
{
    txn->retry = retry;
}

void kv_txn_note_error(struct kv_txn *txn, const struct err *err)
{
    switch (err->code) {
    case ERR_SERIALIZATION_FAILURE:
        kv_txn_fail(txn, strcmp(err->detail, KV_TABLE_LOCKED_DETAIL) == 0 ? KV_RETRY_GATE
                                                                          : KV_RETRY_STATEMENT);
        break;
    case ERR_CONNECTION_DOES_NOT_EXIST:
    case ERR_CONNECTION_FAILURE:
        txn->retry = KV_RETRY_STATEMENT; /* fragments only read: again, in the same snapshot */
        break;
    case ERR_OBJECT_NOT_IN_PREREQUISITE_STATE:
        kv_txn_fail(txn, KV_RETRY_SCHEMA);
        break;
    default:
        break;
    }
}

/* ---- participants --------------------------------------------------------------------------- */

static struct kv_part *find_part(const struct kv_txn *txn, uint32_t group)
{
    for (uint32_t i = 0; i < txn->n_parts; i++)
        if (txn->parts[i].group == group)
            return &txn->parts[i];
    return NULL;
}

struct kv_part *kv_txn_part(struct kv_txn *txn, uint32_t group)
{
    struct kv_part *part = find_part(txn, group);
    if (part)
        return part;
    if (txn->n_parts == txn->cap_parts) {
        uint32_t cap = txn->cap_parts ? 2 * txn->cap_parts : 4;
        struct kv_part *more = arena_array(&txn->arena, struct kv_part, cap);
        if (txn->n_parts)
            memcpy(more, txn->parts, sizeof *more * txn->n_parts);
        txn->parts = more;
        txn->cap_parts = cap;
    }
    if (!txn->anchor_group)
        txn->anchor_group = group;
    assert(group && group <= TXN_GROUP_ID_MAX);
    txn->parts[txn->n_parts] = (struct kv_part){.group = group};
    return &txn->parts[txn->n_parts++];
}

/* Requests for table locks and schema changes go to all their groups at once. */
static bool is_only_wait(const struct kv_txn *txn, uint8_t op)
{
    return !txn->waits.asks_in_parallel && (op == TXN_OP_WRITE || op == TXN_OP_LOCK ||
                                      op == TXN_OP_FIRST_SCAN || op == TXN_OP_BATCH);
}

int kv_txn_request(struct task *task, struct kv_txn *txn, struct kv_part *part, uint8_t op,
                   uint16_t flags, const struct buf *body, const struct kv_read *read,
                   struct txn_result *result, struct err *err)
{
    struct txn_call call;
    uint32_t group = part->group;
    bool locks_rows = op != TXN_OP_GATE && op != TXN_OP_GATE_WAIT && op != TXN_OP_DRAIN;
    if (txn->ssi.serial && locks_rows) {
        int enrolled = kv_serial_enroll(task, txn, &group, 1, err);
        if (enrolled)
            return enrolled;
        part = kv_txn_part(txn, group); /* Requests in parallel may have moved the array. */
    }
    assert(!part->asking && !txn->commit.has_begun); /* one request a group (L6) */
    kv_txn_call_init(txn, part, op, group, &call);
    txn->used_seq = txn->seq;
    call.request = ++part->request;
    call.flags = flags | (is_only_wait(txn, op) ? TXN_CALL_ONLY_WAIT : 0);
    if (op != TXN_OP_ADOPT) /* The locks of a prepared transaction are in the Raft log. */
        call.flags |= lock_log_begin_request(txn, part, body->len);
    if (read) {
        call.read_ts = read->read_ts;
        call.isolation = read->isolation;
    }
    call.body = body->data;
    call.body_len = body->len;
    result->incarnation = 0;
    result->retry = KV_RETRY_NONE;
    part->asking = true;
    part->wait.n = 0;
    int code;
    do { /* The request ended with the leadership, so the successor has none of its rows. */
        code = txn_send(task, txn->kv, &call, true, result, err);
    } while (!code && result->status == TXN_UNSURE && !(code = task_check(task, err)));
    part = kv_txn_part(txn, group); /* requests in parallel may have moved the array */
    assert(part->asking && part->request == call.request);
    part->asking = false;
    part->wait.n = 0; /* A blocker that has only rolled back to a savepoint may wait for it next. */
    part->has_abandoned_request |= locks_rows && code && result->status != TXN_FAILED;
    if (result->incarnation && !part->incarnation &&
        (!code || !lock_log_is_stale(txn->kv, &call, result->lock_epoch))) {
        part->incarnation = result->incarnation;
        part->lock_epoch = result->lock_epoch;
    }
    if (!code && result->status == TXN_OK)
        lock_log_add_request(part->log, &call, buf_reader_of(result->body.data, result->body.len));
    if (!code && result->status != TXN_OK)
        code = err_set(err, ERR_SYSTEM_ERROR, "group %u did not answer", group);
    if (code == ERR_DEADLOCK_DETECTED)
        code = txn_yield_fail_request(txn, err);
    if (code && !txn->retry) /* of requests in parallel the first to fail says why */
        kv_txn_fail(txn, result->retry);
    return code;
}

struct kv_private *kv_txn_private(const struct kv_txn *txn, storage_id id)
{
    return txn->created.tables ? intmap_get(&txn->created.by_id, id) : NULL;
}

/* ---- statements ----------------------------------------------------------------------------- */

struct opening {
    struct kv_txn *txn;
    uint32_t group;
    bool names; /* ... what the statement does, to meet table locks before its snapshot */
    bool is_below_commits;
    bool is_leased; /* Whether to try the leases of reference tables, and then whether they held. */
    uint8_t retry;
    hlc_time clock;
    struct buf pending; /* see TXN_OP_OPEN */
    struct task_group *children;
};

static int open_group(struct task *task, struct opening *o, struct err *err)
{
    struct txn_call call;
    struct txn_result result = {0};
    o->clock = o->is_leased ? kv_reference_open(task, o->txn, o->group) : 0;
    o->is_leased = o->clock != 0;
    if (o->is_leased)
        return 0;
    kv_txn_call_init(o->txn, find_part(o->txn, o->group), TXN_OP_OPEN, o->group, &call);
    call.flags = o->is_below_commits ? TXN_CALL_BELOW_COMMITS : 0;
    if (o->names) {
        call.body = o->txn->statement.tables.data;
        call.body_len = o->txn->statement.tables.len;
    }
    struct buf body = {0};
    bool enrolls = o->names && o->txn->ssi.serial;
    if (enrolls) {
        buf_put_u8(&body, kv_serial_enroll_flags(o->txn));
        buf_put(&body, call.body, call.body_len);
        call.op = TXN_OP_ENROLL;
        call.body = body.data;
        call.body_len = body.len;
    }
    int code = o->txn->follower.start ? kv_follower_open_group(task, o->txn, &call, &result, err)
                                      : txn_send(task, o->txn->kv, &call, true, &result, err);
    if (enrolls && !code)
        o->txn->ssi.serial->groups[o->group].ticket = result.incarnation;
    buf_done(&body);
    o->retry = code ? result.retry : KV_RETRY_NONE;
    o->clock = result.clock;
    o->pending = result.body;
    return code;
}

static void run_open(struct task *task, void *arg)
{
    struct opening *o = arg;
    struct err err;
    err_clear(&err);
    if (open_group(task, o, &err))
        task_group_fail(o->children, &err);
}

static bool is_led_here(struct kv *kv, struct task *task, uint32_t group)
{
    struct txn_group *g = txn_local_group(kv, group);
    return g && store_group_core(kv->store, group) == task_core(task) && g->leading;
}

/* Asks all leaders, those elsewhere at the same time. */
static int open_groups(struct task *task, struct kv_txn *txn, struct opening *openings, uint32_t n,
                       struct err *err)
{
    struct task_group children;
    uint32_t remote = 0;
    int code = 0;
    task_group_init(&children, task_core(task));
    for (uint32_t i = 0; i < n; i++)
        remote += !is_led_here(txn->kv, task, openings[i].group);
    for (uint32_t i = 0; i < n; i++) {
        openings[i].txn = txn;
        if (remote > 1 && !is_led_here(txn->kv, task, openings[i].group)) {
            openings[i].children = &children;
            task_group_spawn(&children, task->cls, "kv_open", run_open, &openings[i]);
        } else if (!code) {
            code = open_group(task, &openings[i], err);
        }
    }
    if (remote > 1) {
        int child_code = task_group_wait(task, &children, code ? NULL : err);
        code = code ? code : child_code;
    }
    return code;
}

/* A reading keeps its lists for the life of the transaction, which may have millions of them: what
 * did not change since the last is kept once. */
static const void *keep_list(struct kv_txn *txn, const void *last, uint32_t n_last, const void *now,
                             uint32_t n, size_t item_bytes)
{
    if (!n || (n == n_last && !memcmp(last, now, n * item_bytes)))
        return last;
    return arena_memdup(&txn->arena, now, n * item_bytes);
}

struct kv_group_list {
    const struct kv_group_list *older;
    uint32_t n;
    uint32_t groups[];
};

/* Snapshots point to their list until the transaction ends. Statements alternate between a few
 * lists, and a provisional snapshot has an empty one, so equal lists share one copy. */
void kv_txn_set_opened(struct kv_txn *txn, const uint32_t *groups, uint32_t n)
{
    enum { SEARCHED_LISTS_MAX = 256 };
    size_t bytes = n * sizeof *groups;
    const struct kv_group_list *list = txn->reads.group_lists;
    txn->snapshot.n_opened = (uint16_t)n;
    if (!n)
        return;
    for (uint32_t i = 0; list && i < SEARCHED_LISTS_MAX; i++, list = list->older) {
        if (list->n == n && !memcmp(list->groups, groups, bytes)) {
            txn->snapshot.opened = list->groups;
            return;
        }
    }
    struct kv_group_list *copy = arena_alloc(&txn->arena, sizeof *copy + bytes);
    copy->older = txn->reads.group_lists;
    copy->n = n;
    memcpy(copy->groups, groups, bytes);
    txn->reads.group_lists = copy;
    txn->snapshot.opened = copy->groups;
}

/* A commit acknowledged before now is at or below the largest clock, if all its groups were opened;
 * or else still without an outcome at a group that was, and then it is named in the answer, or it
 * was resolved there, and then that group's clock is above it. */
static void keep_opened(struct kv_txn *txn, const struct opening *openings, uint32_t n, bool all)
{
    uint32_t max = 0, n_opened = 0;
    for (uint32_t i = 0; i < n; i++)
        max += (uint32_t)((openings[i].pending.len + 15) / 16);
    uint32_t opened[n + 1];
    struct kv_pending *pending =
        all || !max ? NULL : arena_array(&txn->arena, struct kv_pending, max);
    txn->snapshot.n_pending = 0;
    txn->snapshot.pending = pending;
    for (uint32_t i = 0; i < n; i++) {
        const struct buf *ids = &openings[i].pending;
        if (ids->len == 1 && !all) {
            /* The leader had too many to name, so its group does not count as opened. An entry
             * for no group, which leaders ignore, marks the snapshot as not final (R16). */
            assert(pending);
            pending[txn->snapshot.n_pending++] = (struct kv_pending){0};
            continue;
        }
        opened[n_opened++] = openings[i].group;
        for (size_t at = 0; at + 16 <= ids->len && !all; at += 16)
            pending[txn->snapshot.n_pending++] = (struct kv_pending){
                openings[i].group,
                {load_le32(ids->data + at), load_le32(ids->data + at + 4),
                 load_le64(ids->data + at + 8)},
            };
    }
    kv_txn_set_opened(txn, opened, n_opened);
}

static void add_group(uint32_t *groups, uint32_t *n, uint32_t group)
{
    for (uint32_t i = 0; i < *n; i++)
        if (groups[i] == group)
            return;
    groups[(*n)++] = group;
}

/* Whatever was committed before the statement looked at its node's lease lies in groups that the
 * node knows (resharding.md, P3). Its catalog may be newer than that. */
static uint32_t count_groups(const struct kv_txn *txn, const struct kv_schema *const *schemas,
                             uint32_t n_schemas)
{
    uint32_t n = store_group_count(txn->kv->store);
    for (uint32_t i = 0; i < n_schemas; i++)
        for (uint32_t shard = 0; schemas[i]->groups && shard < schemas[i]->n_shards; shard++)
            n = schemas[i]->groups[shard] > n ? schemas[i]->groups[shard] : n;
    assert(n <= TXN_GROUP_ID_MAX);
    return n;
}

/* What a statement opens: the groups it names; under REPEATABLE READ the transaction opens all. */
static uint32_t list_groups(const struct kv_txn *txn, bool all,
                            const struct kv_schema *const *schemas, uint32_t n_schemas,
                            const uint8_t *modes, uint32_t *groups, uint32_t max)
{
    uint32_t n = 0;
    for (uint32_t group = PLACE_SYSTEM_GROUP; all && group <= max; group++)
        add_group(groups, &n, group);
    for (uint32_t i = 0; i < n_schemas; i++) {
        uint32_t n_shards = kv_is_temp(schemas[i]->id) ? 0 : schemas[i]->n_shards;
        bool is_only_checked = modes && modes[i] & KV_ONLY_CHECKED;
        for (uint32_t shard = 0; shard < n_shards && n < max; shard++) {
            uint32_t group = kv_group_of(txn->kv, schemas[i], shard);
            if (!is_only_checked || !txn_group_is_far(txn->kv, group))
                add_group(groups, &n, group);
        }
    }
    assert(n <= max);
    return n;
}

int kv_txn_open_groups(struct task *task, struct kv_txn *txn, bool names, const uint32_t *groups,
                       uint32_t n, bool all, struct err *err)
{
    struct opening openings[n + 1];
    memset(openings, 0, n * sizeof *openings);
    for (uint32_t i = 0; i < n; i++) {
        openings[i].group = groups[i];
        openings[i].names = names;
        openings[i].is_below_commits = names && !all && kv_txn_precedes_commits(txn);
        openings[i].is_leased = names && !all && txn->follower.references.len;
    }
    int code = n ? open_groups(task, txn, openings, n, err) : 0;
    for (uint32_t i = 0; i < n && code; i++)
        if (openings[i].retry)
            kv_txn_fail(txn, openings[i].retry);
    if (!code) {
        bool has_asked = false;
        for (uint32_t i = 0; i < n; i++)
            has_asked |= !openings[i].is_leased;
        hlc_time ts = has_asked ? 0 : hlc_now(txn->kv->hlc);
        for (uint32_t i = 0; i < n; i++)
            ts = openings[i].clock > ts ? openings[i].clock : ts;
        assert(ts);
        txn->snapshot.read_ts = ts;
        if (!txn->reads.oldest_ts || ts < txn->reads.oldest_ts)
            txn->reads.oldest_ts = ts;
        keep_opened(txn, openings, n, all);
    }
    for (uint32_t i = 0; i < n; i++)
        buf_done(&openings[i].pending);
    return code;
}

static int choose_snapshot(struct task *task, struct kv_txn *txn, bool names, bool whole,
                           const struct kv_schema *const *schemas, uint32_t n_schemas,
                           const uint8_t *modes, struct err *err)
{
    if (kv_follower_take_snapshot(txn))
        return 0;
    uint32_t max = count_groups(txn, schemas, n_schemas);
    if (names && txn->ssi.is_requested && kv_serial_begin(task, txn, max, err))
        return err->code;
    uint32_t groups[max];
    bool all = whole || txn->options.isolation != KV_READ_COMMITTED;
    uint32_t n = list_groups(txn, false, schemas, n_schemas, all ? NULL : modes, groups, max);
    struct kv_snapshot_request request = {schemas, n_schemas, names, max, groups, n};
    if (kv_lazy_snapshot_is_chosen(txn, &request, all))
        return kv_lazy_snapshot_acquire(task, txn, &request, err);
    if (all)
        n = list_groups(txn, true, schemas, n_schemas, NULL, groups, max);
    return names ? kv_closed_snapshot_acquire(task, txn, groups, n, n == max, err)
                 : kv_txn_open_groups(task, txn, false, groups, n, n == max, err);
}

void kv_txn_adopt_snapshot(struct kv_txn *txn, uint32_t group, hlc_time clock,
                           const uint8_t *pending, size_t pending_len)
{
    struct opening opening = {.group = group};
    if (kv_txn_precedes_commits(txn) && clock < txn->reads.oldest_ts)
        txn->reads.oldest_ts = clock;
    assert(txn->reads.oldest_ts &&
           clock >= txn->reads.oldest_ts); /* Its row versions are protected. */
    buf_put(&opening.pending, pending, pending_len);
    txn->snapshot.read_ts = clock;
    keep_opened(txn, &opening, 1, false);
    buf_done(&opening.pending);
}

void kv_txn_copy_snapshot(const struct kv_txn *txn, struct kv_read *read)
{
    bool is_certain = txn->reads.deferred && (txn->kv->faults & TXN_FAULT_UNASKED_GROUPS_CERTAIN);
    read->read_ts = txn->snapshot.read_ts;
    /* In a group that was not asked, acknowledged commits are bounded only by the clock (R4). */
    bool is_lowered =
        kv_txn_precedes_commits(txn) && txn->statement.preceding_clock > txn->snapshot.read_ts;
    hlc_time clock = is_lowered ? txn->statement.preceding_clock : txn->snapshot.read_ts;
    read->uncertain_limit = clock + hlc_make(is_certain ? 0 : txn->kv->offset_us, 0);
    read->n_opened = txn->snapshot.n_opened;
    read->opened = txn->snapshot.opened;
    read->n_pending = txn->snapshot.n_pending;
    read->pending = txn->snapshot.pending;
}

/* The locks as they are now; readings made before keep their own list. */
static void fill_holds(struct kv_txn *txn, struct kv_read *read)
{
    struct kv_hold holds[txn->n_parts + 1];
    uint16_t n = 0;
    memset(holds, 0, sizeof holds); /* compared as bytes */
    for (uint32_t i = 0; i < txn->n_parts; i++) {
        const struct kv_part *part = &txn->parts[i];
        assert(!part->incarnation == !part->lock_epoch); /* L3: both or none */
        if (!part->incarnation)
            continue;
        holds[n].group = part->group;
        holds[n].lock_epoch = part->lock_epoch;
        holds[n++].incarnation = part->incarnation;
    }
    txn->reads.holds =
        keep_list(txn, txn->reads.holds, txn->reads.n_holds, holds, n, sizeof *holds);
    txn->reads.n_holds = n;
    read->has_writes = txn->n_parts > 0;
    read->n_holds = n;
    read->holds = txn->reads.holds;
}

static void fill_read(struct kv_txn *txn, uint32_t read_seq, struct kv_read *read)
{
    assert(txn->snapshot.read_ts &&
           read_seq > txn->used_seq); /* R7: it sees what was written before it */
    *read = (struct kv_read){
        .txn = txn->id,
        .isolation = txn->options.isolation,
        .read_seq = read_seq,
        .n_void = txn->undo.n_void,
        .voided = txn->undo.voided,
        .deadline_ns = txn->options.deadline_ns,
        .class_ = txn->options.class_,
    };
    kv_txn_copy_snapshot(txn, read);
    fill_holds(txn, read);
}

/* For its opening messages, and for kv_table_lock_wait. */
static void name_storages(struct kv_txn *txn, const struct kv_schema *const *schemas,
                          uint32_t n_schemas, const uint8_t *modes)
{
    uint32_t max = count_groups(txn, schemas, n_schemas);
    uint32_t groups[max];
    uint32_t n = list_groups(txn, false, schemas, n_schemas, NULL, groups, max);
    txn->statement.seq = txn->seq;
    buf_reset(&txn->statement.tables);
    buf_reset(&txn->statement.named_groups);
    for (uint32_t i = 0; i < n_schemas; i++) {
        uint8_t mode = modes ? modes[i] & ~KV_ONLY_CHECKED : KV_ACCESS_SHARE;
        assert(mode >= KV_ACCESS_SHARE && mode <= KV_ACCESS_EXCLUSIVE);
        if (kv_is_temp(schemas[i]->id))
            continue;
        if (i && schemas[i]->home == schemas[i - 1]->home &&
            (!modes || mode <= (modes[i - 1] & ~KV_ONLY_CHECKED)))
            continue;
        buf_put_varint(&txn->statement.tables, schemas[i]->home);
        buf_put_u8(&txn->statement.tables, mode);
    }
    for (uint32_t i = 0; i < n; i++)
        buf_put_le32(&txn->statement.named_groups, groups[i]);
    kv_reference_name(txn, schemas, n_schemas, modes);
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

/* Starts a statement that has no snapshot yet. If it runs inside a statement whose snapshot is
 * still deferred, that snapshot is acquired first. */
static int enter_statement(struct task *task, struct kv_txn *txn,
                           const struct kv_schema *const *schemas, uint32_t n_schemas,
                           const uint8_t *modes, struct err *err)
{
    txn->retry = KV_RETRY_NONE;
    int code = kv_snapshot_acquire(task, txn, err);
    if (!code && txn->created.tables && modes) /* DDL names no modes, and reads the latest rows. */
        code = check_rewritten(txn, schemas, n_schemas, err);
    if (code)
        return code;
    txn->statement.number++;
    name_storages(txn, schemas, n_schemas, modes);
    return 0;
}

static int begin_statement(struct task *task, struct kv_txn *txn, bool whole,
                           const struct kv_schema *const *schemas, uint32_t n_schemas,
                           const uint8_t *modes, struct kv_read *read, struct err *err)
{
    int entered = enter_statement(task, txn, schemas, n_schemas, modes, err);
    if (entered)
        return entered;
    for (bool again = txn->options.isolation == KV_READ_COMMITTED || !txn->snapshot.read_ts;
         again;) {
        int code = choose_snapshot(task, txn, true, whole, schemas, n_schemas, modes, err);
        again = false;
        if (!code && txn->ssi.serial && txn->ssi.defers)
            code = kv_serial_defer(task, txn, &again, err);
        if (code && txn->ssi.serial)
            txn->snapshot.read_ts = 0; /* whoever goes on after the error has no snapshot yet */
        if (code)
            return code;
    }
    if (txn->ssi.safe_snapshot && kv_serial_check_skipped(txn, err))
        return err->code;
    if (txn->ssi.serial && txn->ssi.serial->is_lazy && kv_serial_enroll_statement(task, txn, err))
        return err->code;
    for (uint32_t i = 0; txn->ssi.serial && i < n_schemas; i++)
        kv_serial_use(txn, schemas[i]);
    txn->seq++;
    fill_read(txn, txn->seq, read);
    return 0;
}

int kv_stmt_begin(struct task *task, struct kv_txn *txn, const struct kv_schema *const *schemas,
                  uint32_t n_schemas, const uint8_t *modes, struct kv_read *read, struct err *err)
{
    return begin_statement(task, txn, false, schemas, n_schemas, modes, read, err);
}

int kv_stmt_begin_all_groups(struct task *task, struct kv_txn *txn,
                        const struct kv_schema *const *schemas, uint32_t n_schemas,
                        const uint8_t *modes, struct kv_read *read, struct err *err)
{
    return begin_statement(task, txn, true, schemas, n_schemas, modes, read, err);
}

int kv_stmt_begin_provisional(struct task *task, struct kv_txn *txn,
                              const struct kv_schema *const *schemas, uint32_t n_schemas,
                              const uint8_t *modes, struct kv_read *read, struct err *err)
{
    assert(txn->options.isolation == KV_READ_COMMITTED);
    txn->follower.may_lease_shard = false;
    int code = enter_statement(task, txn, schemas, n_schemas, modes, err);
    if (!code)
        code = kv_txn_open_groups(task, txn, false, NULL, 0, false, err);
    if (!code)
        fill_read(txn, ++txn->seq, read);
    return code;
}

void kv_snapshot_precede_commits(struct kv_txn *txn)
{
    if (txn->options.isolation != KV_READ_COMMITTED || txn->reads.deferred ||
        !OPTIMIZATION(snapshot_below_commits))
        return;
    txn->statement.preceding_statement = txn->statement.number + 1;
    txn->statement.preceding_clock = hlc_now(txn->kv->hlc);
}

void kv_read_share(struct kv_read *read, const struct kv_read *whole)
{
    read->read_ts = whole->read_ts;
    read->uncertain_limit = whole->uncertain_limit;
    read->n_opened = whole->n_opened;
    read->opened = whole->opened;
    read->n_pending = whole->n_pending;
    read->pending = whole->pending;
}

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

static int read_latest(struct task *task, struct kv_txn *txn, bool whole,
                       const struct kv_schema *const *schemas, uint32_t n_schemas,
                       struct kv_read *read, struct err *err)
{
    hlc_time read_ts = txn->snapshot.read_ts;
    uint32_t n_opened = txn->snapshot.n_opened, n_pending = txn->snapshot.n_pending;
    const uint32_t *opened = txn->snapshot.opened;
    const struct kv_pending *pending = txn->snapshot.pending;
    int code = choose_snapshot(task, txn, false, whole, schemas, n_schemas, NULL, err);
    txn->seq++;
    if (!code)
        fill_read(txn, txn->seq, read);
    if (!code && must_finalize(txn, schemas, n_schemas, read))
        code = kv_lazy_snapshot_finalize(task, txn, read, false, err);
    txn->snapshot.read_ts = read_ts;
    txn->snapshot.n_opened = n_opened;
    txn->snapshot.n_pending = n_pending;
    txn->snapshot.opened = opened;
    txn->snapshot.pending = pending;
    return code;
}

int kv_read_latest(struct task *task, struct kv_txn *txn, const struct kv_schema *const *schemas,
                   uint32_t n_schemas, struct kv_read *read, struct err *err)
{
    return read_latest(task, txn, false, schemas, n_schemas, read, err);
}

int kv_read_all_groups(struct task *task, struct kv_txn *txn, struct kv_read *read, struct err *err)
{
    return read_latest(task, txn, true, NULL, 0, read, err);
}

struct kv_read kv_read_now(struct kv_txn *txn, const struct kv_read *read)
{
    struct kv_read now = *read;
    now.read_seq = ++txn->seq;
    fill_holds(txn, &now);
    now.n_void = txn->undo.n_void;
    now.voided = txn->undo.voided;
    return now;
}
