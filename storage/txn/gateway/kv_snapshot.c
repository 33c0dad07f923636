/* kv_snapshot.c: sends TXN_OP_OPEN to leaders, and combines their responses into a snapshot. */
#include "storage/txn/gateway/kv_snapshot.h"

#include <assert.h>
#include <stdlib.h>

#include "base/mem.h"
#include "storage/txn/gateway/kv_certify.h"
#include "storage/txn/gateway/kv_follower_int.h"

/* The request to one group, and its response. */
struct opening {
    struct kv_txn *txn;
    const struct kv_open_request *request;
    struct task_group *children;
    uint32_t group;
    bool is_leased; /* Whether the leases of reference tables have answered for the leader. */
    uint8_t retry;
    hlc_time clock;
    struct buf pending; /* The IDs of the undecided transactions. */
};

struct kv_kept_list {
    const struct kv_kept_list *older;
    uint32_t bytes;
    uint32_t data[];
};

/* ---- keeping the snapshot ---- */

/* Snapshots point to their list until the transaction ends. Statements alternate between a few
 * lists, so equal lists share one copy. */
static const struct kv_kept_list *keep_list(struct kv_txn *txn, const struct kv_kept_list **newest,
                                            const void *data, size_t bytes)
{
    enum { SEARCHED_LISTS_MAX = 256 };
    const struct kv_kept_list *list = *newest;
    for (uint32_t i = 0; list && i < SEARCHED_LISTS_MAX; i++, list = list->older)
        if (list->bytes == bytes && !memcmp(list->data, data, bytes))
            return list;

    struct kv_kept_list *copy = arena_alloc(&txn->arena, sizeof *copy + bytes);
    copy->older = *newest;
    copy->bytes = (uint32_t)bytes;
    memcpy(copy->data, data, bytes);
    *newest = copy;
    return copy;
}

void kv_read_name_tables(struct kv_txn *txn, struct kv_read *read)
{
    const struct buf *tables = &txn->statement.tables;
    if (tables->len) /* Otherwise no group was asked. */
        read->asked_tables = keep_list(txn, &txn->reads.table_lists, tables->data, tables->len);
}

bool kv_read_has_asked_table(const struct kv_read *read, storage_id table)
{
    const struct kv_kept_list *list = read->asked_tables;
    if (!list)
        return true;

    struct buf_reader in = buf_reader_of(list->data, list->bytes);
    for (; buf_reader_left(&in); (void)buf_take_u8(&in))
        if (buf_take_varint(&in) == table)
            return true;
    return false;
}

/* Replaces the snapshot, and protects its row versions from garbage collection. */
static void install(struct kv_txn *txn, hlc_time ts, const uint32_t *opened, uint32_t n)
{
    txn->snapshot = (struct kv_snapshot){.read_ts = ts, .n_opened = (uint16_t)n};
    if (n)
        txn->snapshot.opened =
            keep_list(txn, &txn->reads.group_lists, opened, n * sizeof *opened)->data;

    if (!txn->reads.oldest_ts || ts < txn->reads.oldest_ts)
        txn->reads.oldest_ts = ts;

    /* The snapshot of a whole transaction is final, so no later version restarts it (R16). */
    bool may_restart = txn->options.isolation == KV_READ_COMMITTED;
    hlc_time limit = ts + hlc_make(may_restart ? txn->kv->offset_us : 0, 0);
    if (limit > txn->reads.newest_ts)
        txn->reads.newest_ts = limit;
}

void kv_txn_set_snapshot(struct kv_txn *txn, hlc_time ts, uint32_t first, uint32_t count)
{
    uint32_t opened[count + 1];
    for (uint32_t i = 0; i < count; i++)
        opened[i] = first + i;
    install(txn, ts, opened, count);
}

/* A commit that was acknowledged before the requests is at or below `ts` if all its groups were
 * asked. Otherwise a group that was asked has either resolved it, and then has a clock above it, or
 * names it as undecided. */
static void install_responses(struct kv_txn *txn, hlc_time ts, const struct opening *openings,
                              uint32_t n, bool covers_all)
{
    enum { ID_BYTES = 16 };
    uint32_t opened[n + 1], n_opened = 0;
    struct buf pending = {0};
    for (const struct opening *o = openings; o < openings + n; o++) {
        struct buf_reader ids = buf_reader_of(o->pending.data, covers_all ? 0 : o->pending.len);

        /* A single byte means that the leader had too many to name, or has keys in transit. An
         * entry for no group, which leaders ignore, then marks the snapshot as not final (R16). */
        if (buf_reader_left(&ids) == 1)
            buf_put(&pending, &(struct kv_pending){0}, sizeof(struct kv_pending));
        else
            opened[n_opened++] = o->group;

        while (buf_reader_left(&ids) >= ID_BYTES) {
            struct kv_pending undecided = {o->group, kv_txn_id_take(&ids)};
            buf_put(&pending, &undecided, sizeof undecided);
        }
    }

    install(txn, ts, opened, n_opened);
    if (pending.len) {
        txn->snapshot.pending = arena_memdup(&txn->arena, pending.data, pending.len);
        txn->snapshot.n_pending = (uint16_t)(pending.len / sizeof(struct kv_pending));
        buf_done(&pending);
    }
}

void kv_txn_adopt_snapshot(struct kv_txn *txn, uint32_t group, hlc_time clock,
                           const uint8_t *pending, size_t pending_len)
{
    /* The provisional snapshot has protected the row versions until now. */
    assert(txn->reads.oldest_ts && (clock >= txn->reads.oldest_ts || kv_txn_precedes_commits(txn)));

    struct opening opening = {.group = group};
    buf_put(&opening.pending, pending, pending_len);
    install_responses(txn, clock, &opening, 1, false);
    buf_done(&opening.pending);
}

void kv_txn_mark_partial(struct kv_txn *txn)
{
    static const struct kv_pending no_group = {0};
    struct kv_snapshot *snapshot = &txn->snapshot;
    uint32_t count = snapshot->n_pending++;
    if (!count) {
        snapshot->pending = &no_group;
        return;
    }

    struct kv_pending *pending = arena_array(&txn->arena, struct kv_pending, count + 1);
    memcpy(pending, snapshot->pending, count * sizeof *pending);
    pending[count] = no_group;
    snapshot->pending = pending;
}

void kv_txn_copy_snapshot(const struct kv_txn *txn, struct kv_read *read)
{
    read->read_ts = txn->snapshot.read_ts;
    read->n_opened = txn->snapshot.n_opened;
    read->opened = txn->snapshot.opened;
    read->n_pending = txn->snapshot.n_pending;
    read->pending = txn->snapshot.pending;

    /* In a group that was not asked, acknowledged commits are bounded only by the clock (R4). */
    bool is_certain = txn->reads.deferred && (txn->kv->faults & TXN_FAULT_UNASKED_GROUPS_CERTAIN);
    bool is_lowered = txn->statement.preceding_clock > read->read_ts;
    hlc_time clock = is_lowered ? txn->statement.preceding_clock : read->read_ts;
    read->uncertain_limit = clock + hlc_make(is_certain ? 0 : txn->kv->offset_us, 0);
}

void kv_read_share(struct kv_read *read, const struct kv_read *whole)
{
    read->read_ts = whole->read_ts;
    read->uncertain_limit = whole->uncertain_limit;
    read->n_opened = whole->n_opened;
    read->opened = whole->opened;
    read->n_pending = whole->n_pending;
    read->pending = whole->pending;
    read->asked_tables = whole->asked_tables;
}

/* ---- asking the leaders ---- */

static int open_group(struct task *task, struct opening *o, struct err *err)
{
    struct kv_txn *txn = o->txn;
    const struct kv_open_request *request = o->request;
    bool is_for_own_tables = request->begins_statement && !request->covers_all;
    if (is_for_own_tables && txn->follower.references.len)
        o->clock = kv_reference_open(task, txn, o->group);
    o->is_leased = o->clock != 0;
    if (o->is_leased)
        return 0;

    struct txn_call call;
    kv_txn_call_init(txn, kv_txn_find_part(txn, o->group), TXN_OP_OPEN, o->group, &call);
    call.flags = is_for_own_tables && kv_txn_precedes_commits(txn) ? TXN_CALL_BELOW_COMMITS : 0;
    if (request->begins_statement) {
        call.body = txn->statement.tables.data;
        call.body_len = txn->statement.tables.len;
    }

    /* A SERIALIZABLE transaction enrolls with the same request. */
    struct buf body = {0};
    bool enrolls = request->begins_statement && txn->ssi.serial;
    if (enrolls) {
        buf_put_u8(&body, kv_serial_enroll_flags(txn));
        buf_put(&body, call.body, call.body_len);
        call.op = TXN_OP_ENROLL;
        call.body = body.data;
        call.body_len = body.len;
    }

    struct txn_result result = {0};
    int code = request->closed_tables ? read_index_open(task, txn_local_group(txn->kv, o->group),
                                                        request->closed_tables, request->wanted_ts,
                                                        &call, &result, err)
                                      : txn_send(task, txn->kv, &call, true, &result, err);
    buf_done(&body);

    if (enrolls && !code)
        txn->ssi.serial->groups[o->group].ticket = result.incarnation;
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

/* Asks the leaders on other cores in parallel. Those on this core answer without a wait. */
static int open_groups(struct task *task, struct kv *kv, struct opening *openings, uint32_t n,
                       struct err *err)
{
    uint32_t remote_count = 0;
    for (uint32_t i = 0; i < n; i++)
        remote_count += !is_led_here(kv, task, openings[i].group);

    struct task_group children;
    int code = 0;
    task_group_init(&children, task_core(task));
    for (struct opening *o = openings; o < openings + n; o++) {
        o->children = &children;
        if (remote_count > 1 && !is_led_here(kv, task, o->group))
            task_group_spawn(&children, task->cls, "kv_open", run_open, o);
        else if (!code)
            code = open_group(task, o, err);
    }

    int child_code = remote_count > 1 ? task_group_wait(task, &children, code ? NULL : err) : 0;
    return code ? code : child_code;
}

static hlc_time find_highest_clock(struct kv *kv, const struct opening *openings, uint32_t n)
{
    bool has_asked_leader = false;
    for (uint32_t i = 0; i < n; i++)
        has_asked_leader |= !openings[i].is_leased;

    hlc_time ts = has_asked_leader ? 0 : hlc_now(kv->hlc);
    for (uint32_t i = 0; i < n; i++)
        ts = openings[i].clock > ts ? openings[i].clock : ts;
    assert(ts);
    return ts;
}

int kv_txn_open_groups(struct task *task, struct kv_txn *txn, const struct kv_open_request *request,
                       struct err *err)
{
    uint32_t n = request->n_groups;
    struct opening *openings = mem_alloc((n + 1) * sizeof *openings);
    for (uint32_t i = 0; i < n; i++)
        openings[i] = (struct opening){.txn = txn, .request = request, .group = request->groups[i]};

    int code = n ? open_groups(task, txn->kv, openings, n, err) : 0;
    if (!code)
        install_responses(txn, find_highest_clock(txn->kv, openings, n), openings, n,
                          request->covers_all);

    for (uint32_t i = 0; i < n; i++) {
        if (code && openings[i].retry)
            kv_txn_fail(txn, openings[i].retry);
        buf_done(&openings[i].pending);
    }
    free(openings);
    return code;
}
