/* kv_write_many.c: buffers the writes to a table and its indexes, or sends them with one request
 * for each Raft group (transactions.md, W1 to W3 and W13). */
#include <assert.h>

#include "base/config/optimization.h"
#include "base/mem_budget.h"
#include "storage/kv_range.h"
#include "storage/tablet/store_stall.h"
#include "storage/txn/gateway/kv_batch.h"
#include "storage/txn/gateway/kv_groups.h"
#include "storage/txn/route/insert_permit.h"
#include "storage/txn/route/txn_buffer.h"

/* Returns how many bytes of rows are combined at most. Larger writes gain little from it. */
static uint64_t combined_bytes_max(void)
{
    enum { BYTES_MAX = 256 * 1024 };
    int64_t bytes = OPTIMIZATION(write_request_bytes);
    return bytes < BYTES_MAX ? (uint64_t)bytes : BYTES_MAX;
}

/* Returns how many bytes of writes a transaction buffers at most. */
static uint64_t buffered_bytes_max(void)
{
    return combined_bytes_max() / 8;
}

struct encoded_write {
    struct kv_write_share *shares;
    uint32_t share_count;
    bool is_tentative; /* The write skips locked keys, and is undone if any key was skipped. */
};

/* The leading writes of a list that are handled together. */
struct write_list {
    struct kv_txn *txn;
    const struct kv_listed_write *writes;
    struct encoded_write *encoded;
    uint32_t count;
    struct arena arena;
    uint64_t move_count; /* The kv_range_move_count from before the writes were routed. */
    bool wants_permits;  /* Whether insert permits would allow buffering the list. */
};

/* Writes that must be slowed down go through kv_write, which waits. */
static bool is_stalled(struct kv *kv, const struct kv_schema *table)
{
    if (!store_stall_has_pressure(kv->store))
        return false;

    uint32_t groups[TXN_GROUP_ID_MAX];
    for (uint32_t n = kv_range_add_members(kv, table, groups, 0); n--;)
        if (store_stall_pressure(kv->store, groups[n]))
            return true;
    return false;
}

/* Returns whether a write to the table or its indexes may go to another core or node. */
static bool may_need_message(struct kv *kv, const struct kv_schema *table)
{
    for (uint32_t shard = 0; shard < table->n_shards; shard++)
        if (kv_group_needs_message(kv, kv_group_of(kv, table, shard)))
            return true;
    if (!kv_range_move_count(kv))
        return false;

    uint32_t groups[TXN_GROUP_ID_MAX];
    for (uint32_t n = kv_range_add_members(kv, table, groups, 0); n--;)
        if (kv_group_needs_message(kv, groups[n]))
            return true;
    return false;
}

bool kv_may_write_many(const struct kv_txn *txn, const struct kv_schema *table)
{
    if (kv_is_temp(table->id) || txn->options.read_only)
        return false;

    bool pays = OPTIMIZATION_IS_FORCED(combined_requests) || may_need_message(txn->kv, table);
    return pays && !is_stalled(txn->kv, table) &&
           (OPTIMIZATION(combined_requests) || OPTIMIZATION(buffered_writes) ||
            OPTIMIZATION(commit_with_last_write));
}

static void free_bodies(struct encoded_write *encoded)
{
    for (uint32_t s = 0; s < encoded->share_count; s++)
        buf_done(&encoded->shares[s].body);
}

/* Encodes as many writes as fit into one request. */
static void encode_writes(struct write_list *list, uint32_t count)
{
    uint64_t bytes = 0;
    list->encoded = arena_array(&list->arena, struct encoded_write, count);
    for (; list->count < count; list->count++) {
        const struct kv_write *write = &list->writes[list->count].write;
        struct encoded_write *encoded = &list->encoded[list->count];
        assert(write->n_rows && write->wait == KV_WAIT && !write->read_ts);
        bytes += kv_write_measure(write, &list->arena);
        if (bytes > combined_bytes_max())
            break;
        encoded->share_count = kv_write_encode(list->txn, write, &list->arena, &encoded->shares);
    }
}

static bool is_in_one_group(const struct write_list *list)
{
    for (uint32_t i = 0; i < list->count; i++)
        if (list->encoded[i].share_count > 1 ||
            list->encoded[i].shares[0].group != list->encoded[0].shares[0].group)
            return false;
    return true;
}

/* ---- buffering ---- */

/* Returns whether the statement has locked rows of the table for writing on another core. */
static bool has_write_lock(struct kv_txn *txn, uint32_t group, const struct kv_schema *table,
                           uint32_t statement_seq)
{
    const struct kv_part *part = kv_txn_part(txn, group);
    const struct kv_write_lock *lock = &part->write_lock;
    bool is_same_table = lock->table == table->id && lock->version == table->version;
    bool are_rows_marked = lock->seq >= statement_seq && lock->unmarked_seq < statement_seq;
    return part->incarnation && is_same_table && are_rows_marked &&
           kv_group_needs_message(txn->kv, group);
}

/* Counts the rows whose announced write the list makes (kv_announced_rows). */
static void note_announced_writes(const struct write_list *list, uint32_t statement_seq)
{
    for (uint32_t i = 0; i < list->count; i++) {
        const struct kv_schema *schema = list->writes[i].write.schema;
        uint8_t kind = list->writes[i].kind;
        if (schema->id != schema->home || kind == KV_WRITE_CONTENDED || kind == KV_WRITE_NEW_ROWS)
            continue;
        for (uint32_t s = 0; s < list->encoded[i].share_count; s++) {
            const struct kv_write_share *share = &list->encoded[i].shares[s];
            const struct kv_write_lock *lock = &kv_txn_part(list->txn, share->group)->write_lock;
            if (lock->unmarked_seq < statement_seq && lock->seq >= statement_seq)
                list->txn->writes.announced_rows -= share->row_count;
        }
    }
}

/* Returns the schema of the table, or NULL if the list only writes to indexes. */
static const struct kv_schema *find_table(const struct write_list *list)
{
    for (uint32_t i = 0; i < list->count; i++) {
        const struct kv_schema *schema = list->writes[i].write.schema;
        if (schema->id == schema->home)
            return schema;
    }
    return NULL;
}

/* Index entries are buffered only if they are in the group of their row. In another group, the
 * previous writer of the row may still hold them. */
static bool may_buffer(const struct write_list *list, uint32_t statement_seq)
{
    struct kv_txn *txn = list->txn;
    const struct kv_schema *table = find_table(list);
    size_t bytes = txn_buffer_bytes(txn);
    if (!table || txn_find_on_core(txn->kv, &txn->id) != txn)
        return false;

    const struct kv_part *part = kv_txn_find_part(txn, list->encoded[0].shares[0].group);
    bool may_buffer_entries = part && part->write_lock.has_pinned_indexes && is_in_one_group(list);
    for (uint32_t i = 0; i < list->count; i++) {
        const struct encoded_write *encoded = &list->encoded[i];
        if (list->writes[i].kind != KV_WRITE_BUFFERABLE ||
            (list->writes[i].write.schema->id != table->id && !may_buffer_entries))
            return false;
        for (uint32_t s = 0; s < encoded->share_count; s++) {
            if (!has_write_lock(txn, encoded->shares[s].group, table, statement_seq))
                return false;
            bytes += encoded->shares[s].body.len;
        }
    }
    return bytes <= buffered_bytes_max();
}

/* Returns whether the list inserts a few rows without a key, and only into groups on other cores in
 * which the transaction holds locks. */
static bool is_bufferable_insert(const struct write_list *list)
{
    struct kv_txn *txn = list->txn;
    if (list->count != 1 || list->writes->kind != KV_WRITE_NEW_ROWS)
        return false;

    bool is_enabled = OPTIMIZATION(buffered_inserts) && OPTIMIZATION(buffered_writes);
    if (!is_enabled || txn->ssi.is_requested || txn_find_on_core(txn->kv, &txn->id) != txn)
        return false;

    size_t bytes = txn_buffer_bytes(txn);
    for (uint32_t s = 0; s < list->encoded->share_count; s++) {
        const struct kv_write_share *share = &list->encoded->shares[s];
        const struct kv_part *part = kv_txn_find_part(txn, share->group);
        if (!part || !part->incarnation || !kv_group_needs_message(txn->kv, share->group))
            return false;
        bytes += share->body.len;
    }
    return bytes <= buffered_bytes_max();
}

static bool has_permits(const struct write_list *list)
{
    for (uint32_t s = 0; s < list->encoded->share_count; s++) {
        const struct kv_part *part = kv_txn_part(list->txn, list->encoded->shares[s].group);
        if (!insert_permit_is_held(list->txn->core, part, list->writes->write.schema))
            return false;
    }
    return true;
}

static void buffer_writes(struct write_list *list)
{
    for (uint32_t i = 0; i < list->count; i++) {
        const struct kv_listed_write *listed = &list->writes[i];
        const struct encoded_write *encoded = &list->encoded[i];
        assert(listed->write.op == KV_PUT || listed->write.op == KV_DELETE || list->wants_permits);
        kv_write_note_start(list->txn, &listed->write);
        for (uint32_t s = 0; s < encoded->share_count; s++)
            txn_buffer_add(list->txn, kv_txn_part(list->txn, encoded->shares[s].group),
                           &encoded->shares[s].body);
        memset(listed->results, KV_ROW_OK, listed->write.n_rows);
    }
}

/* ---- sending ---- */

/* Two transactions that insert the same row into several groups at once could each get one of its
 * keys and wait for the other. If several writes are contended, they therefore do not wait (W2).
 * Above READ COMMITTED, a write that should never have been made could fail the transaction, so the
 * list ends with its first contended write instead. Returns the number of writes to send. */
static uint32_t avoid_deadlocks(struct write_list *list)
{
    uint32_t first = 0, contended = 0;
    for (uint32_t i = 0; i < list->count; i++)
        if (list->writes[i].kind == KV_WRITE_CONTENDED && !contended++)
            first = i;

    if (contended < 2 || is_in_one_group(list))
        return list->count;
    if (list->txn->options.isolation != KV_READ_COMMITTED)
        return first + 1;

    for (uint32_t i = first; i < list->count; i++) {
        struct encoded_write *encoded = &list->encoded[i];
        struct kv_write write = list->writes[i].write;
        if (list->writes[i].kind != KV_WRITE_CONTENDED)
            continue;
        write.wait = KV_SKIP_LOCKED;
        free_bodies(encoded);
        encoded->share_count = kv_write_encode(list->txn, &write, &list->arena, &encoded->shares);
        encoded->is_tentative = true;
    }
    return list->count;
}

/* Returns one operation for each share of the writes. The operations take over the bodies. */
static struct kv_operation *make_operations(struct encoded_write *encoded, uint32_t count,
                                            struct arena *arena, uint32_t *operation_count)
{
    uint32_t n = 0;
    for (uint32_t i = 0; i < count; i++)
        n += encoded[i].share_count;
    struct kv_operation *operations = arena_array(arena, struct kv_operation, n + 1);
    *operation_count = 0;
    for (uint32_t i = 0; i < count; i++) {
        for (uint32_t s = 0; s < encoded[i].share_count; s++) {
            struct kv_write_share *share = &encoded[i].shares[s];
            operations[(*operation_count)++] = (struct kv_operation){
                .group = share->group, .op = TXN_OP_WRITE, .body = share->body};
            share->body = (struct buf){0};
        }
    }
    return operations;
}

/* Stores the results of the first `count` writes. Sets *skipped if a leader has skipped or refused
 * a key. */
static int take_results(const struct write_list *list, uint32_t count,
                        const struct kv_operation *operation, bool *skipped, struct err *err)
{
    for (uint32_t i = 0; i < count; i++) {
        for (uint32_t s = 0; s < list->encoded[i].share_count; s++, operation++) {
            const struct kv_write_share *share = &list->encoded[i].shares[s];
            *skipped |= operation->is_refused;
            if (!operation->done)
                continue;
            if (operation->answer.len != share->row_count)
                return err_set(err, ERR_PROTOCOL_VIOLATION, "answer to a write is malformed");
            for (uint32_t r = 0; r < share->row_count; r++) {
                list->writes[i].results[share->rows[r]] = operation->answer.data[r];
                *skipped |= operation->answer.data[r] == KV_ROW_SKIPPED;
            }
        }
    }
    return 0;
}

/* Undoes the tentative writes and releases their locks. The caller then makes them one after
 * another, and so waits for keys in the same order as every other transaction. */
static int undo_tentative_writes(struct task *task, struct write_list *list, struct err *err)
{
    struct encoded_write *undos = arena_array(&list->arena, struct encoded_write, list->count);
    for (uint32_t i = 0; i < list->count; i++) {
        const struct kv_listed_write *listed = &list->writes[i];
        if (!list->encoded[i].is_tentative)
            continue;
        struct bytes_view *keys =
            arena_array(&list->arena, struct bytes_view, listed->write.n_rows);
        struct kv_write undo = {.schema = listed->write.schema, .op = KV_UNDO, .keys = keys};
        for (uint32_t r = 0; r < listed->write.n_rows; r++)
            if (listed->results[r] == KV_ROW_OK)
                keys[undo.n_rows++] = listed->write.keys[r];
        memset(listed->results, KV_ROW_SKIPPED, listed->write.n_rows);
        if (undo.n_rows && !(list->txn->kv->faults & TXN_FAULT_TENTATIVE_WRITES_KEPT))
            undos[i].share_count =
                kv_write_encode(list->txn, &undo, &list->arena, &undos[i].shares);
    }

    uint32_t count;
    struct kv_operation *operations = make_operations(undos, list->count, &list->arena, &count);
    int code = kv_send_operations(task, list->txn, operations, count, err);
    for (uint32_t i = 0; i < count && !code; i++)
        if (!operations[i].done)
            code = err_set(err, ERR_PROTOCOL_VIOLATION, "answer to a write is malformed");
    kv_operations_done(operations, count);
    return code;
}

/* Acts as kv_send_operations, and asks each leader for an insert permit. */
static int send_for_permits(struct task *task, const struct write_list *list,
                            struct kv_operation *operations, uint32_t count, struct err *err)
{
    struct kv_core *core = list->txn->core;
    struct insert_permit permit = insert_permit_prepare(core, list->writes->write.schema);
    for (uint32_t i = 0; i < count; i++)
        operations[i].flags |= TXN_WRITE_WANTS_PERMIT;

    int code = kv_send_operations(task, list->txn, operations, count, err);
    for (uint32_t i = 0; i < count; i++) {
        permit.group = operations[i].group;
        permit.term = operations[i].permit_term;
        if (permit.term)
            insert_permit_keep(core, &permit);
    }
    return code;
}

static int send_writes(struct task *task, struct write_list *list, struct err *err)
{
    uint32_t count = avoid_deadlocks(list), operation_count;

    /* Two writes of one key must not go to different groups, where the first could be refused. */
    if (list->move_count != kv_range_move_count(list->txn->kv))
        return 0;

    bool skipped = false;
    for (uint32_t i = 0; i < count; i++)
        kv_write_note_start(list->txn, &list->writes[i].write);

    struct kv_operation *operations =
        make_operations(list->encoded, count, &list->arena, &operation_count);
    int code = list->wants_permits
                   ? send_for_permits(task, list, operations, operation_count, err)
                   : kv_send_operations(task, list->txn, operations, operation_count, err);
    if (!code)
        code = take_results(list, count, operations, &skipped, err);
    kv_operations_done(operations, operation_count);

    return !code && skipped ? undo_tentative_writes(task, list, err) : code;
}

int kv_write_many(struct task *task, struct kv_txn *txn, const struct kv_listed_write *writes,
                  uint32_t count, uint32_t statement_seq, struct err *err)
{
    struct write_list list = {
        .txn = txn, .writes = writes, .move_count = kv_range_move_count(txn->kv)};
    txn->retry = KV_RETRY_NONE;
    for (uint32_t i = 0; i < count; i++)
        memset(writes[i].results, KV_ROW_SKIPPED, writes[i].write.n_rows);

    /* Earlier writes must reach the leader first. */
    int code = kv_postponed_send(task, txn, err);
    if (code || !count)
        return code;

    arena_init(&list.arena, mem_budget_for_arena(BUDGET_STATEMENTS));
    encode_writes(&list, count);
    note_announced_writes(&list, statement_seq);
    bool is_whole = list.count == count && statement_seq;
    list.wants_permits = is_whole && is_bufferable_insert(&list);
    if (list.wants_permits ? has_permits(&list) : is_whole && may_buffer(&list, statement_seq))
        buffer_writes(&list);
    else if (OPTIMIZATION(combined_requests))
        code = send_writes(task, &list, err);

    for (uint32_t i = 0; i < list.count; i++) {
        kv_write_note_results(txn, &writes[i].write, code ? NULL : writes[i].results, &list.arena);
        free_bodies(&list.encoded[i]);
    }
    arena_done(&list.arena);
    return code;
}
