/* Writing and locking at the gateway: one request a group for each batch of rows. */
#include <assert.h>
#include <stdlib.h>

#include "base/buf.h"
#include "base/config/optimization.h"
#include "base/mem_budget.h"
#include "base/mem_tag.h"
#include "base/runtime/scan_memory.h"
#include "storage/kv_bulk.h"
#include "storage/kv_cluster_version.h"
#include "storage/kv_lock_order.h"
#include "storage/kv_range.h"
#include "storage/kv_row.h"
#include "storage/kv_table_lock.h"
#include "storage/kv_unflushed.h"
#include "storage/tablet/store_stall.h"
#include "storage/txn/gateway/kv_batch.h"
#include "storage/txn/gateway/kv_change_buffer.h"
#include "storage/txn/gateway/kv_first_scan.h"
#include "storage/txn/gateway/kv_groups.h"
#include "storage/txn/gateway/kv_held_rows.h"
#include "storage/txn/gateway/kv_journal_watch.h"
#include "storage/txn/gateway/kv_load_int.h"
#include "storage/txn/gateway/kv_private_range.h"
#include "storage/txn/gateway/kv_sampler.h"

/* ---- rows to groups ------------------------------------------------------------------------- */

/* The rows of a batch that go to one group. */
struct share {
    uint32_t group;
    uint32_t n;
    uint32_t *rows; /* indexes into the batch */
    uint16_t *shards;
    uint32_t served_count; /* The leader has answered for this many leading rows. */
    bool is_blocked;       /* Its request has failed because it was not allowed to wait. */
};

struct shares {
    uint32_t n;
    struct share *list;
    uint32_t row_count;
    uint32_t *rows, *groups; /* All rows in ascending order, and their groups. */
    uint16_t *shards;
};

/* Finds the shards and groups of the rows. Equal keys get the same group even during a move. */
static void locate_rows(struct kv *kv, const struct kv_schema *schema,
                        const struct bytes_view *keys, const struct shares *shares)
{
    uint64_t move_count;
    do {
        move_count = kv_range_move_count(kv);
        bool has_moved = kv_range_has_moved(kv, schema->id);
        for (uint32_t i = 0; i < shares->row_count; i++) {
            const struct bytes_view *key = &keys[shares->rows[i]];
            uint16_t shard = (uint16_t)kv_schema_shard_of(schema, view_data(key), key->len);
            shares->shards[i] = shard;
            shares->groups[i] = has_moved
                                    ? kv_range_group_of(kv, schema, shard, view_data(key), key->len)
                                    : kv_group_of(kv, schema, shard);
        }
    } while (move_count != kv_range_move_count(kv));
}

/* Counts the runs of consecutive rows that have the same group. */
static uint32_t count_runs(const struct shares *shares)
{
    uint32_t count = 1;
    for (uint32_t i = 1; i < shares->row_count; i++)
        count += shares->groups[i] != shares->groups[i - 1];
    return count;
}

static void share_by_run(struct shares *shares)
{
    shares->n = 0;
    for (uint32_t i = 0; i < shares->row_count; i++) {
        if (!i || shares->groups[i] != shares->groups[i - 1])
            shares->list[shares->n++] = (struct share){
                .group = shares->groups[i], .rows = &shares->rows[i], .shards = &shares->shards[i]};
        shares->list[shares->n - 1].n++;
    }
}

static void share_by_group(struct shares *shares, struct arena *arena)
{
    uint32_t *share_of = arena_array(arena, uint32_t, shares->row_count);
    for (uint32_t i = 0; i < shares->row_count; i++) {
        uint32_t s = 0;
        while (s < shares->n && shares->list[s].group != shares->groups[i])
            s++;
        if (s == shares->n)
            shares->list[shares->n++].group = shares->groups[i];
        shares->list[s].n++;
        share_of[i] = s;
    }
    for (struct share *share = shares->list; share < shares->list + shares->n; share++) {
        share->rows = arena_array(arena, uint32_t, share->n);
        share->shards = arena_array(arena, uint16_t, share->n);
        share->n = 0;
    }
    for (uint32_t i = 0; i < shares->row_count; i++) {
        struct share *share = &shares->list[share_of[i]];
        share->shards[share->n] = shares->shards[i];
        share->rows[share->n++] = shares->rows[i];
    }
}

/* Makes one share for each group from the picked rows, or from all if `pick` is NULL. */
static struct shares split_rows(struct kv *kv, const struct kv_schema *schema,
                                const struct bytes_view *keys, const bool *pick, uint32_t n_rows,
                                struct arena *arena)
{
    struct shares shares = {.rows = arena_array(arena, uint32_t, n_rows),
                            .shards = arena_array(arena, uint16_t, n_rows)};
    for (uint32_t i = 0; i < n_rows; i++)
        if (!pick || pick[i])
            shares.rows[shares.row_count++] = i;

    if (!kv_is_divided(kv, schema)) {
        shares.list = arena_new(arena, struct share);
        shares.list[shares.n++] = (struct share){kv_group_of(kv, schema, 0), shares.row_count,
                                                 shares.rows, shares.shards, 0};
        return shares;
    }

    shares.groups = arena_array(arena, uint32_t, n_rows);
    locate_rows(kv, schema, keys, &shares);
    shares.list = arena_array(arena, struct share, count_runs(&shares));
    share_by_group(&shares, arena);
    return shares;
}

/* Inserts into several groups can wait out of order. The executor does not know that if the keys
 * have moved since it looked, so the statement is allowed to yield here (transactions.md, W10). */
static struct shares split_write(struct kv_txn *txn, const struct kv_write *write,
                                 struct arena *arena)
{
    struct shares shares =
        split_rows(txn->kv, write->schema, write->keys, NULL, write->n_rows, arena);
    if (write->op == KV_INSERT && shares.n > 1)
        kv_yield_count_rows(txn, shares.row_count);
    return shares;
}

/* What is done with each share: writing or locking. */
struct share_work {
    struct kv_txn *txn;
    const struct kv_write *write; /* or */
    const struct kv_lock_request *request;
    uint8_t flags;             /* in the write's op */
    struct row_columns values; /* of the write */
    uint8_t *results;
    struct batch **changed;
    struct share *shares;
    bool keeps_row_order; /* kv_lock_in_order */
};

static int write_share(struct task *task, const struct share_work *work, struct share *share,
                       struct err *err);
static int lock_share(struct task *task, const struct share_work *work, struct share *share,
                      struct err *err);

static int do_share(struct task *task, void *arg, uint32_t index, struct err *err)
{
    const struct share_work *work = arg;
    struct share *share = &work->shares[index];
    return work->write ? write_share(task, work, share, err) : lock_share(task, work, share, err);
}

/* Two statements that lock the same rows in all groups at once could each win in one group, and
 * would then deadlock (transactions.md, W7). */
static bool needs_order(const struct share_work *work)
{
    const struct kv_lock_request *request = work->request;
    const struct kv_write *write = work->write;
    if (!write)
        return request->wait == KV_WAIT;
    if (write->wait != KV_WAIT)
        return false;

    /* A scan fills even a long batch from several ranges. */
    bool is_short = write->n_rows <= KV_ORDERED_ROWS;
    if (work->flags & TXN_WRITE_UNCHANGED)
        return is_short || kv_range_has_moved(work->txn->kv, write->schema->id);
    return is_short && write->op == KV_INSERT;
}

bool kv_is_divided(struct kv *kv, const struct kv_schema *schema)
{
    return schema->n_shards > 1 || kv_range_has_moved(kv, schema->id);
}

uint32_t kv_lock_rank(struct kv *kv, const struct kv_schema *schema, uint32_t shard)
{
    return kv_range_group_of(kv, schema, (uint16_t)shard, (const uint8_t *)"", 0);
}

uint64_t kv_key_lock_rank(struct kv *kv, const struct kv_schema *schema,
                          const struct bytes_view *key)
{
    uint16_t shard = (uint16_t)kv_schema_shard_of(schema, view_data(key), key->len);
    return (uint64_t)kv_range_group_of(kv, schema, shard, view_data(key), key->len) << 32 | shard;
}

uint64_t kv_exchange_lock_timeout(struct kv_txn *txn, uint64_t timeout_ns)
{
    uint64_t previous_ns = txn->options.lock_timeout_ns;
    txn->options.lock_timeout_ns = timeout_ns;
    return previous_ns;
}

static int compare_shares(const void *a, const void *b)
{
    return (int)((const struct share *)a)->group - (int)((const struct share *)b)->group;
}

static const struct kv_schema *schema_of(const struct share_work *work)
{
    return work->write ? work->write->schema : work->request->schema;
}

/* W7. The rows of one shard keep their own order if that costs few further requests. */
static void order_shares(const struct share_work *work, struct shares *shares)
{
    enum { EXTRA_RUNS_MAX = 2 };
    if (work->keeps_row_order ||
        (schema_of(work)->n_shards == 1 && count_runs(shares) <= shares->n + EXTRA_RUNS_MAX))
        share_by_run(shares);
    else
        qsort(shares->list, shares->n, sizeof *shares->list, compare_shares);
}

/* A blocked share does not cancel the others, which end in the same round trip anyway. */
static int try_share(struct task *task, void *arg, uint32_t index, struct err *err)
{
    const struct share_work *work = arg;
    int code = do_share(task, arg, index, err);
    work->shares[index].is_blocked = code == ERR_LOCK_NOT_AVAILABLE;
    if (!work->shares[index].is_blocked)
        return code;

    err_clear(err);
    return 0;
}

static int ask_in_parallel(struct task *task, struct share_work *work, uint32_t count,
                           fan_out_fn *ask, struct err *err)
{
    for (uint32_t s = 0; s < count; s++) /* the array of parts may not move any more */
        (void)kv_txn_part(work->txn, work->shares[s].group);
    if (kv_groups_run(task, work->txn, count, ask, work, err))
        return err->code;

    for (uint32_t s = 0; s < count; s++)
        if (work->shares[s].is_blocked)
            return err_set(err, ERR_LOCK_NOT_AVAILABLE, "could not obtain lock on row");
    return 0;
}

/* Asks the groups at the same time, unless their order matters. */
static int ask_groups(struct task *task, struct share_work *work, struct shares *shares,
                      struct err *err)
{
    work->shares = shares->list;
    if (shares->n == 1)
        return do_share(task, work, 0, err);
    if (!needs_order(work))
        return ask_in_parallel(task, work, shares->n, do_share, err);

    bool may_wait = work->txn->options.lock_timeout_ns != KV_NO_WAIT_NS;
    if (!may_wait && shares->n >= OPTIMIZATION(parallel_lock_groups))
        return ask_in_parallel(task, work, shares->n, try_share, err);

    order_shares(work, shares);
    for (uint32_t s = 0; s < shares->n; s++) {
        int code = do_share(task, work, s, err);
        if (code || shares->list[s].served_count < shares->list[s].n)
            return code;
    }
    return 0;
}

/* Marks the rows that no leader has served, or returns NULL if there are none. */
static const bool *pick_unserved(const struct shares *shares, uint32_t n_rows, struct arena *arena)
{
    bool *pick = NULL;
    for (const struct share *share = shares->list; share < shares->list + shares->n; share++) {
        for (uint32_t i = share->served_count; i < share->n; i++) {
            pick = pick ? pick : arena_array(arena, bool, n_rows);
            pick[share->rows[i]] = true;
        }
    }
    return pick;
}

/* Serves all rows, and routes those of refused requests again (ranges.md, N4). */
static int do_shares(struct task *task, struct share_work *work, struct shares shares,
                     struct arena *arena, struct err *err)
{
    const struct bytes_view *keys = work->write ? work->write->keys : work->request->keys;
    for (uint32_t n_rows = shares.row_count;;) {
        int code = ask_groups(task, work, &shares, err);
        const bool *pick = code ? NULL : pick_unserved(&shares, n_rows, arena);
        if (!pick || (code = task_check(task, err)))
            return code;

        /* The executor may have taken the rows to be in one group (W10). */
        shares = split_rows(work->txn->kv, schema_of(work), keys, pick, n_rows, arena);
        if (shares.n > 1)
            kv_yield_count_rows(work->txn, shares.row_count);
    }
}

static bool has_values(const struct kv_write *write)
{
    return write->op == KV_INSERT || write->op == KV_PUT;
}

static void put_row(const struct share_work *work, uint32_t i, uint16_t shard, struct buf *body)
{
    const struct kv_write *write = work->write;
    buf_put_varint(body, shard);
    buf_put_sized(body, view_data(&write->keys[i]), write->keys[i].len);
    if (has_values(write)) {
        size_t begun = buf_begin_sized(body);
        row_encode_unread(&work->values, i, write->op == KV_PUT ? write->schema->unread_columns : 0,
                          body);
        buf_end_sized(body, begun);
        mem_tag_buf(BUDGET_RPC, body);
    } else if (write->moved_to) {
        buf_put_sized(body, view_data(&write->moved_to[i]), write->moved_to[i].len);
    } else {
        buf_put_varint(body, 0);
    }
}

enum { WIDE_ROW = 4096 }; /* a thousand of these are long */

static void put_header(const struct share_work *work, uint32_t n_rows, struct buf *body)
{
    const struct kv_write *write = work->write;
    buf_put_varint(body, write->schema->id);
    buf_put_varint(body, write->schema->version);
    buf_put_u8(body, write->op | work->flags);
    buf_put_u8(body, write->wait);
    buf_put_varint(body, n_rows);
}

static int write_slice(struct task *task, const struct share_work *work, struct share *share,
                       struct err *err)
{
    struct kv_txn *txn = work->txn;
    const struct kv_write *write = work->write;
    struct buf body = {.task = task}; /* all that goes in is the caller's own */
    struct txn_result result = {0};
    struct kv_part *part = kv_txn_part(txn, share->group);
    put_header(work, share->n, &body);
    int code = 0;
    for (uint32_t i = 0; i < share->n && !code; i++) {
        size_t before = body.len;
        put_row(work, share->rows[i], share->shards[i], &body);
        if (body.len - before < WIDE_ROW)
            continue;
        task_tick(task, TASK_BYTES(body.len - before));
        code = task_check(task, err);
    }
    part->rows |= !code;
    struct kv_read read = {.isolation = txn->options.isolation, .read_ts = write->read_ts};
    if (!code)
        code = kv_txn_request(task, txn, part, TXN_OP_WRITE, 0, &body, read.read_ts ? &read : NULL,
                              &result, err);
    share->served_count = result.status == TXN_MOVED ? 0 : share->n;
    if (!code && share->served_count && result.body.len != share->n)
        code = err_set(err, ERR_PROTOCOL_VIOLATION, "answer to a write is malformed");
    for (uint32_t i = 0; i < share->served_count && !code; i++)
        work->results[share->rows[i]] = result.body.data[i];
    buf_done(&body);
    buf_done(&result.body);
    return code;
}

/* Of their values that have no fixed size; all others together are small beside a request. */
static uint64_t weigh_rows(const struct share_work *work, const uint32_t *rows, uint32_t n)
{
    uint64_t bytes = 0;
    for (uint32_t i = 0; i < n; i++)
        bytes += work->write->keys[rows[i]].len;
    for (uint32_t c = 0; c < work->values.n; c++) {
        const struct vec *v = work->values.items[c].from;
        for (uint32_t i = 0; v->kind == PHYS_BYTES && i < n; i++)
            if (!vec_is_null(v, rows[i]))
                bytes += v->form == VEC_FLAT ? ((const struct bytes_view *)v->data)[rows[i]].len
                                             : vec_datum(v, rows[i]).u.bytes.len;
    }
    return bytes;
}

/* A batch of long rows is more than a message or an entry holds. */
static int write_share(struct task *task, const struct share_work *work, struct share *share,
                       struct err *err)
{
    struct share slice = {.group = share->group, .rows = share->rows, .shards = share->shards};
    uint64_t bytes = 0;
    if (weigh_rows(work, share->rows, share->n) <= (uint64_t)OPTIMIZATION(write_request_bytes))
        return write_slice(task, work, share, err);
    for (uint32_t i = 0; i < share->n; i++) {
        uint64_t more = weigh_rows(work, share->rows + i, 1);
        int code = kv_check_row_size(more, err);
        if (!code && slice.n && bytes + more > (uint64_t)OPTIMIZATION(write_request_bytes)) {
            code = write_slice(task, work, &slice, err);
            share->served_count += slice.served_count;
            if (!slice.served_count)
                return code;
            slice = (struct share){share->group, 0, share->rows + i, share->shards + i, 0};
            bytes = 0;
        }
        if (code)
            return code;
        slice.n++;
        bytes += more;
    }
    int code = write_slice(task, work, &slice, err);
    share->served_count += slice.served_count;
    return code;
}

static int check_writable(struct kv_txn *txn, struct err *err)
{
    if (!txn->options.read_only)
        return 0;
    return err_set(err, ERR_READ_ONLY_SQL_TRANSACTION, "cannot write in a read-only transaction");
}

/* Counts the rows of a write that succeeded for kv_uncommitted_est. A rollback is ignored. */
static void note_growth(const struct share_work *work)
{
    enum { COLUMN_BYTES = 8 };
    const struct kv_write *write = work->write;
    struct kv_growth *all = work->txn->writes.growth, *growth = all;
    if (write->schema->id != write->schema->home || write->op == KV_PUT)
        return;
    for (size_t i = 0; i < sizeof work->txn->writes.growth / sizeof *all; i++)
        if (growth->table != write->schema->id &&
            (all[i].table == write->schema->id || all[i].rows < growth->rows))
            growth = &all[i];
    uint64_t n = 0;
    for (uint32_t i = 0; i < write->n_rows; i++)
        n += work->results[i] == KV_ROW_OK;
    if (write->op == KV_INSERT && growth->table != write->schema->id) {
        uint64_t bytes = weigh_rows(work, &(uint32_t){0}, 1) + COLUMN_BYTES * work->values.n;
        *growth = (struct kv_growth){write->schema->id, n, (uint32_t)bytes};
    } else if (write->op == KV_INSERT) {
        growth->rows += n;
    } else if (growth->table == write->schema->id) {
        growth->rows -= n < growth->rows ? n : growth->rows;
    }
}

void kv_uncommitted_est(const struct kv_txn *txn, const struct kv_schema *schema, uint64_t *rows,
                        uint64_t *bytes)
{
    enum { INDEX_ROW_BYTES = 24 };
    *rows = *bytes = 0;
    for (size_t i = 0; txn && i < sizeof txn->writes.growth / sizeof *txn->writes.growth; i++) {
        const struct kv_growth *growth = &txn->writes.growth[i];
        if (growth->table != schema->home ||
            growth->rows < (uint64_t)OPTIMIZATION(own_rows_for_planning))
            continue;
        *rows = growth->rows;
        *bytes = *rows * (schema->id == schema->home ? growth->row_bytes : INDEX_ROW_BYTES);
    }
}

static struct share_work make_work(struct kv_txn *txn, const struct kv_write *write,
                                   struct arena *arena)
{
    const struct vec *columns = has_values(write) ? write->columns : NULL;
    return (struct share_work){
        .txn = txn, .write = write, .values = kv_row_columns(write->schema, columns, arena)};
}

uint64_t kv_write_measure(const struct kv_write *write, struct arena *arena)
{
    enum { FIELD_BYTES = 12 }; /* A value of fixed size with its tag, or the lengths of a row. */
    struct share_work work = make_work(NULL, write, arena);
    uint64_t bytes = (uint64_t)write->n_rows * FIELD_BYTES * (work.values.n + 1);
    for (uint32_t i = 0; i < write->n_rows; i++)
        bytes += weigh_rows(&work, &i, 1) + (write->moved_to ? write->moved_to[i].len : 0);
    return bytes;
}

uint32_t kv_write_encode(struct kv_txn *txn, const struct kv_write *write, struct arena *arena,
                         struct kv_write_share **out)
{
    struct share_work work = make_work(txn, write, arena);
    struct shares shares = split_write(txn, write, arena);
    *out = arena_array(arena, struct kv_write_share, shares.n);
    for (uint32_t s = 0; s < shares.n; s++) {
        const struct share *share = &shares.list[s];
        struct buf body = {0};
        put_header(&work, share->n, &body);
        for (uint32_t i = 0; i < share->n; i++)
            put_row(&work, share->rows[i], share->shards[i], &body);
        (*out)[s] = (struct kv_write_share){share->group, share->n, share->rows, body};
    }
    return shares.n;
}

void kv_write_encode_all(const struct kv_write *write, struct arena *arena, struct buf *body)
{
    struct share_work work = make_work(NULL, write, arena);
    put_header(&work, write->n_rows, body);
    for (uint32_t i = 0; i < write->n_rows; i++) {
        const struct bytes_view *key = &write->keys[i];
        uint32_t shard = kv_schema_shard_of(write->schema, view_data(key), key->len);
        put_row(&work, i, (uint16_t)shard, body);
    }
}

void kv_write_note_start(struct kv_txn *txn, const struct kv_write *write)
{
    struct kv_private *p = kv_txn_private(txn, write->schema->id);
    if (p)
        p->plain_rows = true;
    txn->writes.table_bits |= kv_txn_table_bit(write->schema);
    if (txn->sample)
        kv_sampler_note_write(txn, write);
    if (txn->load && txn->load->table->id == write->schema->id) {
        struct arena arena;
        arena_init(&arena, NULL);
        kv_load_note_write(txn->load, write, kv_write_measure(write, &arena));
        arena_done(&arena);
    }
}

void kv_write_note_results(struct kv_txn *txn, const struct kv_write *write, uint8_t *results,
                           struct arena *arena)
{
    struct share_work work = make_work(txn, write, arena);
    work.results = results;
    if (results)
        note_growth(&work);
    kv_held_rows_note_write(txn, write, results);
    kv_journal_watch_count(txn, write, results);
}

static int await_stalls(struct task *task, struct kv_txn *txn, const struct kv_write *write,
                        const struct shares *shares, struct arena *arena, struct err *err)
{
    uint64_t row_bytes = kv_write_measure(write, arena) / write->n_rows;
    for (const struct share *s = shares->list; s < shares->list + shares->n; s++)
        if (store_stall_wait(task, txn->kv->store, s->group, s->n * row_bytes, err))
            return err->code;
    return 0;
}

static int write_rows(struct task *task, struct kv_txn *txn, const struct kv_write *write,
                      uint8_t flags, uint8_t *results, struct err *err)
{
    struct arena arena;
    struct shares shares;
    int code = check_writable(txn, err);
    txn->retry = KV_RETRY_NONE;
    if (code || !write->n_rows)
        return code;
    if (kv_is_temp(write->schema->id))
        return kv_temp_write(task, txn, write, flags & TXN_WRITE_UNCHANGED, results, err);
    kv_write_note_start(txn, write);
    arena_init(&arena, mem_budget_for_arena(BUDGET_STATEMENTS));
    shares = split_write(txn, write, &arena);
    struct share_work work = {.txn = txn, .write = write, .flags = flags, .results = results};
    work.values = kv_row_columns(write->schema, has_values(write) ? write->columns : NULL, &arena);
    if (store_stall_has_pressure(txn->kv->store))
        code = await_stalls(task, txn, write, &shares, &arena, err);
    if (!code)
        code = do_shares(task, &work, shares, &arena, err);
    if (!code)
        note_growth(&work);
    kv_held_rows_note_write(txn, write, code ? NULL : results);
    kv_journal_watch_count(txn, write, code ? NULL : results);
    arena_done(&arena);
    return code;
}

int kv_write(struct task *task, struct kv_txn *txn, const struct kv_write *write, uint8_t *results,
             struct err *err)
{
    return write_rows(task, txn, write, 0, results, err);
}

bool kv_may_write_unchanged(const struct kv_txn *txn, const struct kv_read *read)
{
    return OPTIMIZATION(write_while_locking) && read->isolation == txn->options.isolation &&
           (read->isolation == KV_READ_COMMITTED || read->read_ts == txn->snapshot.read_ts);
}

int kv_write_unchanged(struct task *task, struct kv_txn *txn, const struct kv_write *write,
                       uint8_t *results, struct err *err)
{
    assert(write->read_ts && (write->op == KV_PUT || write->op == KV_DELETE));
    return write_rows(task, txn, write, TXN_WRITE_UNCHANGED, results, err);
}

/* ---- locking -------------------------------------------------------------------------------- */

static struct batch *make_changed(const struct kv_lock_request *request)
{
    struct batch *batch = batch_create(request->n_columns + 1u, NULL);
    batch->n_rows = request->n_rows;
    for (uint32_t c = 0; c <= request->n_columns; c++) {
        uint8_t kind = PHYS_BYTES;
        int16_t scale = -1;
        if (c < request->n_columns) {
            int at = kv_schema_column(request->schema, request->column_ids[c]);
            kind = request->schema->columns[at].kind;
            scale = request->schema->columns[at].dec_scale;
        }
        vec_alloc(&batch->cols[c], kind, request->n_rows, batch->arena);
        batch->cols[c].dec_scale = scale;
        for (uint32_t i = 0; i < request->n_rows; i++)
            vec_set_null(&batch->cols[c], i, batch->arena);
    }
    return batch;
}

static int put_changed(const struct kv_lock_request *request, uint32_t i, uint8_t answer,
                       const uint8_t *bytes, size_t len, struct batch *batch, struct err *err)
{
    if (answer == KV_ROW_MOVED) {
        struct datum key = datum_bytes(bytes, (uint32_t)len);
        vec_put(&batch->cols[request->n_columns], i, &key, batch->arena);
        return 0;
    }
    struct datum values[request->schema->n_columns];
    const struct bytes_view *key = &request->keys[i];
    if (!kv_schema_row_decode(request->schema, view_data(key), key->len, bytes, (uint32_t)len,
                              values, batch->arena))
        return err_set(err, ERR_DATA_CORRUPTED, "row of physical table %llu is malformed",
                       (unsigned long long)request->schema->id);
    for (uint32_t c = 0; c < request->n_columns; c++)
        vec_put(&batch->cols[c], i,
                &values[kv_schema_column(request->schema, request->column_ids[c])], batch->arena);
    return 0;
}

static int take_answers(const struct share_work *work, const struct share *share,
                        const struct buf *body, struct err *err)
{
    const struct kv_lock_request *request = work->request;
    uint8_t *results = work->results;
    struct batch **changed = work->changed;
    struct buf_reader in = buf_reader_of(body->data, body->len);
    for (uint32_t i = 0; i < share->n; i++) {
        uint32_t row = share->rows[i];
        size_t len;
        uint8_t answer = buf_take_u8(&in);
        results[row] = answer & ~TXN_ROW_WAITED;
        if (request->has_waited)
            request->has_waited[row] = answer & TXN_ROW_WAITED;
        if (results[row] != KV_ROW_GONE && results[row] != KV_ROW_SKIPPED)
            kv_note_locked_row(work->txn, share->group, request->schema, request->mode);
        if (results[row] != KV_ROW_CHANGED && results[row] != KV_ROW_MOVED)
            continue;
        struct kv_write_lock *lock = &kv_txn_part(work->txn, share->group)->write_lock;
        if (request->read && lock->unless_changed_seq >= request->read->read_seq)
            lock->unmarked_seq = work->txn->seq;
        const uint8_t *bytes = buf_take_sized(&in, &len);
        if (in.bad)
            break;
        if (!*changed)
            *changed = make_changed(request);
        int code = put_changed(request, row, results[row], bytes, len, *changed, err);
        if (code)
            return code;
    }
    return in.bad ? err_set(err, ERR_PROTOCOL_VIOLATION, "answer to a lock is malformed") : 0;
}

static int lock_share(struct task *task, const struct share_work *work, struct share *share,
                      struct err *err)
{
    struct kv_txn *txn = work->txn;
    const struct kv_lock_request *request = work->request;
    struct buf body = {0};
    struct txn_result result = {0};
    uint32_t last_kept_seq =
        request->skips_rewritten ? request->read->read_seq - request->skips_own_writes : UINT32_MAX;
    bool skips_rewritten = txn->used_seq > last_kept_seq && kv_txn_wrote(txn);
    if (!skips_rewritten && kv_lock_ahead_answer(txn, request, share->rows, share->n, &body)) {
        int code = take_answers(work, share, &body, err);
        share->served_count = share->n;
        buf_done(&body);
        return code;
    }
    struct kv_part *part = kv_txn_part(txn, share->group);
    kv_lock_put_header(&body, request->schema,
                       request->mode | (request->without_row ? TXN_LOCK_WITHOUT_ROW : 0),
                       request->wait, share->n);
    for (uint32_t i = 0; i < share->n; i++) {
        const struct bytes_view *key = &request->keys[share->rows[i]];
        buf_put_varint(&body, share->shards[i]);
        buf_put_sized(&body, view_data(key), key->len);
    }
    uint16_t flags =
        kv_lock_flags(txn, request->read, share->group, request->schema, request->mode) |
        (request->same_row ? TXN_CALL_SAME_ROW : 0);
    uint64_t unread = kv_unread_columns(request->schema, request->column_ids, request->n_columns);
    if (unread) {
        flags |= TXN_CALL_UNREAD_COLUMNS;
        buf_put_le64(&body, unread);
    }
    if (skips_rewritten) {
        flags |= TXN_CALL_SKIPS_REWRITTEN;
        buf_put_le32(&body, last_kept_seq);
    }
    int code =
        kv_txn_request(task, txn, part, TXN_OP_LOCK, flags, &body, request->read, &result, err);
    if (!code && result.status == TXN_OK) {
        share->served_count = share->n;
        kv_note_lock(txn, share->group, request->schema, request->mode, flags);
        code = take_answers(work, share, &result.body, err);
    }
    /* Constraints also lock keys without rows, but not in a catalog table. */
    if (!code && request->without_row && request->schema->id < PLACE_SYSTEM_STORAGES &&
        work->results[share->rows[0]] == KV_ROW_OK)
        kv_txn_part(txn, share->group)->has_advisory_lock = true;
    buf_done(&body);
    buf_done(&result.body);
    return code;
}

static int lock_rows(struct task *task, struct share_work work, struct batch **changed,
                     struct err *err)
{
    struct kv_txn *txn = work.txn;
    const struct kv_lock_request *request = work.request;
    struct arena arena;
    struct shares shares;
    struct batch *batch = NULL;
    txn->retry = KV_RETRY_NONE;
    *changed = NULL;
    if (!request->n_rows)
        return 0;
    if (request->n_rows > BATCH_ROWS)
        return err_set(err, ERR_INTERNAL_ERROR, "kv_lock of more than a batch of rows");
    if (kv_is_temp(request->schema->id))
        return kv_temp_lock(task, txn, request, work.results, err);
    arena_init(&arena, mem_budget_for_arena(BUDGET_STATEMENTS));
    shares = split_rows(txn->kv, request->schema, request->keys, NULL, request->n_rows, &arena);
    work.changed = &batch;
    int code = do_shares(task, &work, shares, &arena, err);
    arena_done(&arena);
    scan_memory_charge_batch(batch);
    if (code)
        batch_destroy(batch);
    else
        *changed = batch;
    return code;
}

int kv_lock(struct task *task, struct kv_txn *txn, const struct kv_lock_request *request,
            uint8_t *results, struct batch **changed, struct err *err)
{
    struct share_work work = {.txn = txn, .request = request, .results = results};
    return lock_rows(task, work, changed, err);
}

int kv_lock_in_order(struct task *task, struct kv_txn *txn, const struct kv_lock_request *request,
                     uint8_t *results, struct batch **changed, struct err *err)
{
    struct share_work work = {
        .txn = txn, .request = request, .results = results, .keeps_row_order = true};
    return lock_rows(task, work, changed, err);
}

/* ---- storage changes ------------------------------------------------------------------------ */

void kv_encode_change(uint8_t op, uint8_t creation, const struct kv_schema *schema,
                      struct buf *body)
{
    buf_put_u8(body, op);
    buf_put_u8(body, creation);
    buf_put_varint(body, schema->id);
    kv_schema_encode(schema, body);
}

/* Lists the groups that a change of a physical table goes to (ranges.md, N12), and makes them take
 * part in the commit. */
static uint32_t enlist_groups(struct kv_txn *txn, uint8_t op, const struct kv_schema *schema,
                              uint32_t *groups)
{
    bool is_new = op == LOCK_OP_CREATE || kv_txn_private(txn, schema->id);
    uint32_t n = is_new ? kv_groups_with_trees(txn->kv, schema, groups)
                        : kv_range_add_members(txn->kv, schema, groups, 0);
    for (uint32_t i = 0; i < n; i++)
        kv_txn_part(txn, groups[i])->rows = true;
    return n;
}

/* Tablets come into being at the commit, which cannot refuse them. Their memory is therefore
 * reserved beforehand, and the next CREATE sees it as used. */
static void reserve_tablets(struct kv_txn *txn, uint8_t op, const struct kv_schema *schema)
{
    enum { TABLET_BYTES = 4096, SIBLING_BYTES = 24 }; /* A tablet's schema lists all others. */
    uint64_t count = schema->n_shards, bytes = count * (TABLET_BYTES + count * SIBLING_BYTES);
    uint64_t total = txn->created.tablet_bytes;
    if (op == LOCK_OP_CREATE)
        total += bytes;
    else if (op == LOCK_OP_DROP)
        total -= bytes < total ? bytes : total;
    mem_budget_track(BUDGET_TABLETS, &txn->created.tablet_bytes, total);
}

static int change_storage(struct task *task, struct kv_txn *txn, uint8_t op,
                          enum lock_creation creation, const struct kv_schema *schema,
                          struct err *err)
{
    struct buf body = {0};
    uint32_t groups[TXN_GROUP_ID_MAX];
    int code = check_writable(txn, err);
    txn->retry = KV_RETRY_NONE;
    reserve_tablets(txn, op, schema);
    kv_private_note_change(txn, op, creation, schema);
    kv_encode_change(op, creation, schema, &body);
    if (!code)
        code = kv_change_buffer_submit(task, txn, groups, enlist_groups(txn, op, schema, groups),
                                       op == LOCK_OP_CREATE, &body, err);
    buf_done(&body);
    return code;
}

int kv_storages_change(struct task *task, struct kv_txn *txn, uint8_t op, bool is_rewritten,
                       const struct kv_schema *const *schemas, uint32_t count, struct err *err)
{
    struct buf list = {0};
    uint32_t groups[TXN_GROUP_ID_MAX];
    int code = check_writable(txn, err);
    txn->retry = KV_RETRY_NONE;
    for (uint32_t i = 0; !code && i < count; i++) {
        const struct kv_schema *schema = schemas[i];
        kv_private_note_change(txn, op, LOCK_CREATES_EMPTY, schema);
        for (uint32_t n = enlist_groups(txn, op, schema, groups); n--;) {
            struct kv_operation change = {.group = groups[n], .op = TXN_OP_CHANGE};
            /* A snapshot that is too old for an index can still do without it. */
            bool had_rows = is_rewritten && schema->home == schema->id;
            kv_encode_change(op, had_rows ? LOCK_CREATES_REWRITTEN : LOCK_CREATES_EMPTY, schema,
                             &change.body);
            buf_put(&list, &change, sizeof change);
        }
        struct kv_operation *changes = (void *)list.data;
        uint32_t change_count = (uint32_t)(list.len / sizeof *changes);
        if (i + 1 < count && change_count < OPTIMIZATION(switch_batch_tables))
            continue;
        code = kv_send_operations(task, txn, changes, change_count, err);
        for (uint32_t k = 0; !code && k < change_count; k++)
            code = bug_if(!changes[k].done, err) ? (int)err->code : 0;
        kv_operations_done(changes, change_count);
        buf_reset(&list);
    }
    buf_done(&list);
    return code;
}

int kv_storages_drop(struct task *task, struct kv_txn *txn, const struct kv_schema *const *schemas,
                     uint32_t count, struct err *err)
{
    txn->commit.drops = true;
    for (uint32_t i = 0; i < count; i++)
        if (kv_table_lock_acquire(task, txn, schemas[i], KV_ACCESS_EXCLUSIVE, KV_WAIT, err))
            return err->code;
    return kv_storages_change(task, txn, LOCK_OP_DROP, false, schemas, count, err);
}

int kv_storage_create(struct task *task, struct kv_txn *txn, struct kv_schema *schema,
                      bool rewritten, struct arena *arena, struct err *err)
{
    uint32_t *groups = arena_array(arena, uint32_t, schema->n_shards);
    for (uint32_t shard = 0; shard < schema->n_shards; shard++)
        groups[shard] = kv_group_of(txn->kv, schema, shard);
    schema->groups = groups;
    if (kv_table_await_groups(task, txn, schema, err))
        return err->code;

    enum lock_creation creation = rewritten ? LOCK_CREATES_REWRITTEN : LOCK_CREATES_EMPTY;
    if (change_storage(task, txn, LOCK_OP_CREATE, creation, schema, err))
        return err->code;
    kv_txn_add_private(txn, schema)->is_rewritten = rewritten;
    return 0;
}

int kv_bulk_freeze(struct task *task, struct kv_txn *txn, const struct kv_schema *schema,
                   struct err *err)
{
    if (!kv_txn_private(txn, schema->id))
        return 0;

    /* The leader merges this change into the creation. */
    return change_storage(task, txn, LOCK_OP_ALTER, LOCK_CREATES_FROZEN, schema, err);
}

struct kv_private *kv_txn_add_private(struct kv_txn *txn, const struct kv_schema *schema)
{
    assert(!kv_txn_private(txn, schema->id)); /* ids are given out once */
    struct kv_private *p = arena_new(&txn->arena, struct kv_private);
    p->id = schema->id;
    p->created_seq = txn->seq;
    p->schema = kv_schema_copy(schema, &txn->arena);
    p->next = txn->created.tables;
    txn->created.tables = p;
    intmap_put(&txn->created.by_id, p->id, p);
    return p;
}

int kv_storage_alter(struct task *task, struct kv_txn *txn, const struct kv_schema *schema,
                     struct err *err)
{
    if (kv_is_temp(schema->id))
        return kv_temp_alter(task, txn, schema, err);
    bool same_form = schema->version % KV_FORM_VERSIONS;
    uint8_t lock = same_form ? KV_SHARE : KV_ACCESS_EXCLUSIVE;
    if (same_form && kv_gate_held(txn, schema->home, KV_SHARE_UPDATE_EXCLUSIVE))
        lock = KV_SHARE_UPDATE_EXCLUSIVE; /* writers of the version before go on (S17) */
    int code = kv_table_lock_acquire(task, txn, schema, lock, KV_WAIT, err);
    return code ? code : change_storage(task, txn, LOCK_OP_ALTER, LOCK_CREATES_EMPTY, schema, err);
}

int kv_storage_drop(struct task *task, struct kv_txn *txn, const struct kv_schema *schema,
                    struct err *err)
{
    if (kv_is_temp(schema->id)) {
        kv_temp_drop(txn, schema->id);
        return 0;
    }
    txn->commit.drops = true;
    int code = kv_table_lock_acquire(task, txn, schema, KV_ACCESS_EXCLUSIVE, KV_WAIT, err);
    return code ? code : change_storage(task, txn, LOCK_OP_DROP, LOCK_CREATES_EMPTY, schema, err);
}

int kv_storage_drop_unused(struct task *task, struct kv_txn *txn, const struct kv_schema *schema,
                           struct err *err)
{
    assert(schema->id != schema->home && !kv_is_temp(schema->id));
    txn->commit.drops = true;
    int code = kv_table_lock_acquire(task, txn, schema, KV_SHARE_UPDATE_EXCLUSIVE, KV_WAIT, err);
    return code ? code : change_storage(task, txn, LOCK_OP_DROP, LOCK_CREATES_EMPTY, schema, err);
}

bool kv_storage_is_private(const struct kv_txn *txn, const struct kv_schema *schema)
{
    const struct kv_private *p = kv_txn_private(txn, schema->id);
    return p && !p->plain_rows && (!p->bulk_seq || txn->undo.last_savepoint <= p->bulk_seq) &&
           kv_version_form(schema->version) == kv_version_form(p->schema->version);
}
