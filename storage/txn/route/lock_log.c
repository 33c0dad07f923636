/* lock_log.c: logs the successful lock and write operations of a transaction, and reports them. */
#include "storage/txn/route/lock_log.h"

#include <assert.h>

#include "base/config/optimization.h"
#include "base/mem_budget.h"
#include "storage/txn/entry/txn_lock_report.h"
#include "storage/txn/entry/txn_rows.h"
#include "storage/txn/route/txn_buffer.h"

enum {
    PAGE_BYTES = 256 * 1024,
    /* A log of this size is kept under any memory pressure, like the session's own buffers. */
    GUARANTEED_BYTES = 32 * 1024,
};

enum log_state {
    LOG_IS_COMPLETE,
    LOG_IS_FULL,    /* It is complete, and the next request tells the leader that it ends. */
    LOG_IS_DROPPED, /* Only the leader's handover can preserve the transaction (G6). */
    LOG_IS_WITHDRAWN,
};

struct lock_log {
    struct kv_txn *txn;
    uint32_t part_index, anchor_group;
    enum log_state state;
    uint64_t ordinal; /* It increases along the core's list. */
    uint64_t slot, commit_began_ns;
    struct buf operations; /* Each is followed by its length (u32). */
    uint64_t charged_bytes;
    struct list_node link;
};

static bool has_operations(const struct lock_log *log)
{
    return log && log->state <= LOG_IS_FULL;
}

static void drop_operations(struct lock_log *log, enum log_state state)
{
    log->state = state;
    buf_done(&log->operations);
    mem_budget_track(BUDGET_WRITES, &log->charged_bytes, 0);
}

uint16_t lock_log_begin_request(struct kv_txn *txn, struct kv_part *part, size_t body_len)
{
    struct lock_log *log = part->log;
    if (!log) {
        /* A log must begin with the first lock, and helps only if another node can take over. */
        if (part->incarnation || txn->kv->faults & TXN_FAULT_LOCKS_UNCHECKED ||
            node_set_count(store_nodes(txn->kv->store)) == 1)
            return 0;

        log = part->log = arena_new(&txn->arena, struct lock_log);
        *log = (struct lock_log){.txn = txn,
                                 .part_index = (uint32_t)(part - txn->parts),
                                 .anchor_group = txn->anchor_group,
                                 .ordinal = ++txn->core->lock_log_count};
        list_push_back(&txn->core->lock_logs, &log->link);
    }

    size_t bytes = log->operations.len + part->buffered.len + body_len;
    bool needs_room = bytes > GUARANTEED_BYTES && bytes > log->operations.cap;
    bool is_too_long = bytes > (size_t)OPTIMIZATION(lock_log_bytes);
    if (log->state == LOG_IS_COMPLETE &&
        (is_too_long || (needs_room && !mem_budget_has_room(BUDGET_WRITES, bytes))))
        log->state = LOG_IS_FULL;
    return log->state == LOG_IS_FULL || log->state == LOG_IS_DROPPED ? TXN_CALL_UNLOGGED : 0;
}

/* ---- logging ---- */

static void put_entry(struct buf *out, const struct txn_operation *from)
{
    size_t start = out->len;
    struct txn_operation operation = {.op = from->op,
                                      .flags = from->flags & TXN_CALL_FOR_WRITE,
                                      .seq = from->seq,
                                      .body = from->body,
                                      .body_len = from->body_len};
    txn_operation_put(out, &operation);
    buf_put_le32(out, (uint32_t)(out->len - start));
}

/* Decodes the entry that ends at the offset `end`, and returns its start. */
static size_t read_entry_before(const struct lock_log *log, size_t end, struct txn_operation *out)
{
    uint32_t len = load_le32(log->operations.data + end - sizeof len);
    size_t start = end - sizeof len - len;
    struct buf_reader in = buf_reader_of(log->operations.data + start, len);
    bool is_valid = txn_operation_take(&in, out);
    assert(is_valid);
    return start;
}

static void append(struct lock_log *log, const struct txn_operation *operation)
{
    put_entry(&log->operations, operation);
    mem_budget_track(BUDGET_WRITES, &log->charged_bytes, log->operations.cap);
}

/* Removes the rows that a KV_UNDO has taken back, because their locks have ended too. */
static void remove_undone(struct lock_log *log, const struct txn_operation *undo)
{
    struct txn_rows undone = txn_rows_open(undo);
    struct buf *all = &log->operations;
    struct hashmap keys;
    hashmap_init(&keys);
    txn_rows_collect_keys(undone, &keys);

    for (size_t end = all->len, start; keys.count && end; end = start) {
        struct txn_operation write;
        start = read_entry_before(log, end, &write);
        if (write.seq < undo->seq)
            break;
        if (write.op != TXN_OP_WRITE || txn_rows_open(&write).storage != undone.storage)
            continue;

        /* The entry is replaced by one with its remaining rows. */
        struct buf body = {0}, tail = {0};
        if (txn_rows_select_keys(txn_rows_open(&write), &keys, false, &body)) {
            write.body = body.data;
            write.body_len = body.len;
            put_entry(&tail, &write);
        }
        buf_put(&tail, all->data + end, all->len - end);
        all->len = start;
        buf_put(all, tail.data, tail.len);
        buf_done(&body);
        buf_done(&tail);
    }

    if (keys.count) { /* The leader has deleted these rows instead, and keeps their locks. */
        struct buf body = {0};
        (void)txn_rows_select_keys(undone, &keys, true, &body);
        append(log, &(struct txn_operation){
                        .op = undo->op, .seq = undo->seq, .body = body.data, .body_len = body.len});
        buf_done(&body);
    }
    hashmap_done(&keys);
}

/* Logs a WRITE or LOCK without the rows that it did not get. */
static void add_rows(struct lock_log *log, struct txn_operation operation,
                     struct buf_reader *results)
{
    struct txn_rows rows = txn_rows_open(&operation);
    struct buf_reader again = *results;
    uint64_t granted_count = txn_rows_count_granted(rows, results);
    if (rows.has_data && rows.action == KV_UNDO) {
        remove_undone(log, &operation);
    } else if (granted_count && granted_count == rows.count) {
        append(log, &operation);
    } else if (granted_count) {
        struct buf body = {0};
        txn_rows_keep_granted(rows, again, &body);
        operation.body = body.data;
        operation.body_len = body.len;
        append(log, &operation);
        buf_done(&body);
    }
}

static void add_operation(struct lock_log *log, struct txn_operation operation,
                          struct buf_reader response)
{
    if (operation.op == TXN_OP_CHANGE) {
        append(log, &operation);
    } else if (operation.op == TXN_OP_LOCK && operation.flags & TXN_CALL_KEY_LISTS) {
        struct buf_reader lists = buf_reader_of(operation.body, operation.body_len);
        while (buf_reader_left(&lists)) {
            operation.body = buf_take_sized(&lists, &operation.body_len);
            add_rows(log, operation, &response);
        }
    } else if (operation.op == TXN_OP_LOCK || operation.op == TXN_OP_WRITE) {
        add_rows(log, operation, &response);
    }
}

void lock_log_add_request(struct lock_log *log, const struct txn_call *call,
                          struct buf_reader response)
{
    struct txn_operation operation = {.op = call->op,
                                      .flags = call->flags,
                                      .seq = call->seq,
                                      .body = call->body,
                                      .body_len = call->body_len};
    if (!has_operations(log) || !txn_op_changes_locks(call->op))
        return;

    if (log->state == LOG_IS_FULL) {
        drop_operations(log, LOG_IS_DROPPED);
    } else if (call->op == TXN_OP_BATCH) {
        struct buf_reader in = buf_reader_of(call->body, call->body_len);
        while (buf_reader_left(&response) && txn_operation_take(&in, &operation)) {
            operation.seq = call->seq;
            add_operation(log, operation, txn_take_nested(&response));
        }
    } else {
        add_operation(log, operation, response);
    }
}

void lock_log_add_buffered(struct lock_log *log, const struct txn_operation *write)
{
    if (has_operations(log))
        append(log, write);
}

void lock_log_truncate(struct lock_log *log, uint32_t since)
{
    while (log && log->operations.len) {
        struct txn_operation last;
        size_t start = read_entry_before(log, log->operations.len, &last);
        if (last.seq < since)
            return;
        log->operations.len = start;
    }
}

void lock_log_forgo(struct kv_txn *txn, struct kv_part *part)
{
    (void)lock_log_begin_request(txn, part, 0);
    if (has_operations(part->log))
        part->log->state = LOG_IS_FULL;
}

void lock_log_begin_commit(struct lock_log *log, uint64_t slot, uint32_t anchor_group)
{
    if (!log || log->slot)
        return;
    log->slot = slot;
    log->anchor_group = anchor_group;
    log->commit_began_ns = env_boot_ns(log->txn->kv->env);
}

bool lock_log_withdraw(struct lock_log *log)
{
    if (!has_operations(log))
        return false; /* A handover contains only locks that the leader has not released. */
    drop_operations(log, LOG_IS_WITHDRAWN);
    return true;
}

void lock_log_close(struct kv_part *part)
{
    if (!part->log)
        return;
    drop_operations(part->log, LOG_IS_WITHDRAWN);
    list_remove(&part->log->link);
    part->log = NULL;
}

/* ---- changes of leader ---- */

bool lock_log_is_stale(struct kv *kv, const struct txn_call *call, uint64_t term)
{
    if (!term || term >= kv->cores[core_running()->index]->reported_terms[call->group] ||
        kv->faults & TXN_FAULT_STALE_GRANT_ACCEPTED)
        return false;

    /* Without a log, the locks come from the old leader, which knows what it has granted. */
    const struct kv_part *part = kv_txn_find_part(txn_find_on_core(kv, &call->txn), call->group);
    return part && !(part->incarnation && part->log && part->log->state == LOG_IS_DROPPED);
}

/* A statement that is repeated keeps the locks of its earlier attempts, but not their writes. */
static void copy_operations(const struct lock_log *log, struct buf *out)
{
    const struct buf *rolled_back = &log->txn->undo.rolled_back;
    const struct kv_seq_range *ranges = (const struct kv_seq_range *)rolled_back->data;
    uint32_t range_count = (uint32_t)(rolled_back->len / sizeof *ranges);
    struct buf_reader in = buf_reader_of(log->operations.data, log->operations.len);
    for (struct txn_operation operation; txn_operation_take(&in, &operation);) {
        (void)buf_take_le32(&in);
        if (operation.op == TXN_OP_LOCK || !kv_read_is_void(ranges, range_count, operation.seq))
            txn_operation_put(out, &operation);
    }
    assert(!in.bad);
}

static void put_report(const struct lock_log *log, const struct kv_part *part, struct buf *out)
{
    const struct kv_txn *txn = log->txn;
    struct buf_reader buffered = buf_reader_of(part->buffered.data, part->buffered.len);
    struct txn_operation next = {.number = part->buffered_count + 1, .seq = UINT32_MAX};
    struct buf operations = {0};
    (void)txn_operation_take(&buffered, &next);
    copy_operations(log, &operations);

    struct txn_lock_report report = {.txn = txn->id,
                                     .name = {part->lock_epoch, part->incarnation},
                                     .started = txn->started,
                                     .slot = log->slot,
                                     .anchor_group = log->anchor_group,
                                     .isolation = txn->options.isolation,
                                     .flags =
                                         (has_operations(log) ? 0 : TXN_REPORT_UNLOGGED) |
                                         (part->write_lock.has_marks ? TXN_REPORT_HAS_MARKS : 0),
                                     .request = part->request - part->asking,
                                     .buffered_applied = next.number - 1,
                                     .buffered_seq = next.seq,
                                     .operations = buf_reader_of(operations.data, operations.len)};
    txn_lock_report_put(out, &report);
    buf_done(&operations);
}

uint64_t lock_log_report(struct kv_core *core, uint32_t group, uint64_t term, uint64_t after,
                         struct buf *out)
{
    /* The report lacks what an older leader grants from now on (lock_log_is_stale). */
    if (term > core->reported_terms[group])
        core->reported_terms[group] = term;

    list_each(struct lock_log, log, &core->lock_logs, link)
    {
        const struct kv_part *part = &log->txn->parts[log->part_index];
        bool has_locks = part->incarnation && log->state != LOG_IS_WITHDRAWN;
        if (log->ordinal <= after || part->group != group || !has_locks)
            continue;

        /* After a long pause, the group may have forgotten that the transaction has committed. */
        if (log->slot && env_boot_ns(core->kv->env) - log->commit_began_ns > TXN_COMMIT_NS)
            continue;

        put_report(log, part, out);
        if (out->len >= PAGE_BYTES)
            return log->ordinal;
    }
    return 0;
}

void lock_log_note_lost(struct kv_core *core, uint32_t group, uint64_t number)
{
    struct kv_part *part = kv_txn_find_part(intmap_get(&core->txns, number), group);
    if (part && part->log)
        drop_operations(part->log, LOG_IS_WITHDRAWN);
}
