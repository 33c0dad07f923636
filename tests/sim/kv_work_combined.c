/* kv_work_combined.c: simulated clients whose writes are buffered, combined, or sent with COMMIT
 * (transactions.md, W1 to W6). */
#include "base/buf.h"
#include "storage/kv_write_many.h"
#include "tests/sim/kv_work_int.h"

enum { WRITES_MAX = 3, FIRST_FREE_KEY = 2 * VOID_ID };

/* A list of single-row writes, and the memory that they point to. */
struct row_writes {
    struct arena arena;
    uint32_t count;
    struct kv_listed_write listed[WRITES_MAX];
    uint8_t results[WRITES_MAX];
};

/* Adds the write of a row whose other columns all have `value`. */
static void add_write(struct row_writes *writes, const struct kv_rows_table *table, uint8_t op,
                      int64_t key, int64_t value)
{
    struct buf bytes = {0};
    struct datum key_datum = datum_i64(key), value_datum = datum_i64(value);
    if (!writes->count)
        arena_init(&writes->arena, NULL);
    struct bytes_view *view = arena_new(&writes->arena, struct bytes_view);
    struct vec *columns = arena_array(&writes->arena, struct vec, KV_ROWS_COLUMNS_MAX);
    key_append(&bytes, &(struct key_part){.kind = PHYS_INT64, .dec_scale = -1}, &key_datum);
    *view = view_copy(&writes->arena, bytes.data, (uint32_t)bytes.len);
    buf_done(&bytes);
    for (uint32_t c = 0; c + 1 < table->schema.n_columns; c++)
        vec_const(&columns[c], &value_datum, 1, &writes->arena);
    writes->listed[writes->count] = (struct kv_listed_write){
        {.schema = &table->schema, .op = op, .n_rows = 1, .keys = view, .columns = columns},
        op == KV_INSERT ? KV_WRITE_CONTENDED : KV_WRITE_BUFFERABLE,
        &writes->results[writes->count]};
    writes->count++;
}

/* Makes the writes as the executor does, and frees them. None of their keys may exist. */
static int write_all(struct client *c, struct kv_txn *txn, const struct kv_read *read,
                     struct row_writes *writes)
{
    int code = kv_write_many(c->task, txn, writes->listed, writes->count, read->read_seq, &c->err);
    for (uint32_t i = 0; i < writes->count && !code; i++) {
        if (writes->results[i] == KV_ROW_SKIPPED)
            code = kv_write(c->task, txn, &writes->listed[i].write, &writes->results[i], &c->err);
        if (!code && writes->results[i] != KV_ROW_OK)
            kv_work_fail(c->w, "write %u of a combined request answers %u", i, writes->results[i]);
    }
    arena_done(&writes->arena);
    return code;
}

static int begin_writing(struct client *c, struct kv_txn *txn, const struct kv_rows_table *table,
                         struct kv_read *read)
{
    const struct kv_schema *schema = &table->schema;
    return kv_stmt_begin(c->task, txn, &schema, 1, &(uint8_t){KV_ROW_EXCLUSIVE}, read, &c->err);
}

/* Reads the second column of a row. *value is -1 if the row does not exist. */
static int read_value(struct client *c, struct kv_txn *txn, const struct kv_read *read,
                      const struct kv_rows_table *table, int64_t key, int64_t *value)
{
    struct kv_rows rows = {0};
    struct kv_rows_query query = {
        .table = table, .keys = prng_chance(c->prng, 0.7) ? &key : NULL, .n_keys = 1};
    int code = kv_rows_read(c->task, c->kv, txn, read, &query, &rows, &c->err);
    const int64_t *row = code ? NULL : kv_rows_find(&rows, key);
    *value = row ? row[1] : -1;
    kv_rows_done(&rows);
    return code;
}

/* ---- buffered writes ---- */

static int set_balance(struct client *c, struct kv_txn *txn, const struct kv_read *read,
                       int64_t account, int64_t balance)
{
    struct row_writes writes = {0};
    add_write(&writes, &c->w->accounts, KV_PUT, account, balance);
    return write_all(c, txn, read, &writes);
}

static int check_balance(struct client *c, struct kv_txn *txn, const struct kv_read *read,
                         int64_t account, int64_t expected)
{
    struct kv_read now = kv_read_now(txn, read);
    int64_t balance;
    int code = read_value(c, txn, &now, &c->w->accounts, account, &balance);
    if (!code && balance != expected)
        kv_work_fail(c->w, "a transaction does not see its buffered write");
    return code;
}

/* Sets a wrong balance after a savepoint, and rolls that back. */
static int roll_back_write(struct client *c, struct kv_txn *txn, const struct kv_read *read,
                           int64_t account)
{
    uint32_t savepoint = kv_savepoint(txn);
    int code = set_balance(c, txn, read, account, 777);
    if (!code && prng_chance(c->prng, 0.5))
        code = check_balance(c, txn, read, account, 777);
    if (!code)
        code = kv_rollback_to(c->task, txn, savepoint, &c->err);
    if (!code && prng_chance(c->prng, 0.7))
        kv_unlock_since(c->task, txn, savepoint);
    (void)kv_savepoint(txn);
    return code;
}

/* Adds to a balance with one statement. */
static int update_balance(struct client *c, struct kv_txn *txn, int64_t account, int64_t amount)
{
    int64_t balance = 0, values[KV_ROWS_COLUMNS_MAX];
    uint8_t result = KV_ROW_OK;
    struct kv_read read;
    int code = begin_writing(c, txn, &c->w->accounts, &read);
    if (!code)
        code = read_value(c, txn, &read, &c->w->accounts, account, &balance);
    if (!code)
        code = kv_rows_lock(c->task, txn, &read, &c->w->accounts, account, KV_LOCK_NO_KEY_UPDATE,
                            &result, values, &c->err);
    balance = (!code && result == KV_ROW_CHANGED ? values[1] : balance) + amount;
    if (!code && prng_chance(c->prng, 0.3)) { /* A late duplicate must not restore this value. */
        code = set_balance(c, txn, &read, account, 555);
        if (!code)
            code = kv_flush_writes(c->task, txn, &c->err);
    }
    if (!code)
        code = set_balance(c, txn, &read, account, balance);
    if (!code && prng_chance(c->prng, 0.3))
        code = roll_back_write(c, txn, &read, account);
    if (!code && prng_chance(c->prng, 0.3))
        code = check_balance(c, txn, &read, account, balance);
    return code;
}

static void do_buffered_transfer(struct client *c, kv_work_finish_fn *finish)
{
    struct kv_work *w = c->w;
    if (w->n_ops == OPS_MAX)
        return;
    uint32_t id = w->n_ops++;
    struct op *op = &w->ops[id];
    uint8_t result;
    struct kv_read read;
    op->from = (int64_t)draw(c, ACCOUNTS);
    op->to = (op->from + 1 + (int64_t)draw(c, ACCOUNTS - 1)) % ACCOUNTS;
    op->amount = 1 + (int64_t)draw(c, 50);
    struct kv_txn *txn =
        begin(c, prng_chance(c->prng, 0.3) ? KV_REPEATABLE_READ : KV_READ_COMMITTED);
    int code = begin_writing(c, txn, &w->journal, &read);
    if (!code)
        code = kv_rows_write(c->task, txn, &w->journal, KV_INSERT,
                             (int64_t[]){id, op->from, op->to, op->amount}, &result, &c->err);
    if (!code)
        code = update_balance(c, txn, op->from, -op->amount);
    if (!code)
        code = update_balance(c, txn, op->to, op->amount);
    op->state = finish(c, txn, code, "transfer");
    op->commit_ts = c->commit_ts;
    if (op->state == OP_COMMITTED)
        w->last_acked = id + 1;
}

/* ---- tentative writes ---- */

/* Clients insert the same key into several groups and then abort, so the key never exists. */
static void do_contended_insert(struct client *c)
{
    int64_t key = FIRST_FREE_KEY + (int64_t)draw(c, 2);
    struct kv_txn *txn = begin(c, KV_READ_COMMITTED);
    struct row_writes writes = {0};
    struct kv_read read;
    if (!begin_writing(c, txn, &c->w->journal, &read)) {
        add_write(&writes, &c->w->journal, KV_INSERT, key, 0);
        add_write(&writes, &c->w->notes, KV_INSERT, key, 0);
        add_write(&writes, &c->w->children, KV_INSERT, key + 2, 0);
        (void)write_all(c, txn, &read, &writes);
    }
    kv_abort(c->task, txn);
}

/* ---- COMMIT with the writes ---- */

static void check_outcome(struct client *c, int64_t key, bool committed)
{
    struct kv_txn *txn = begin(c, KV_READ_COMMITTED);
    struct kv_read read;
    int64_t value;
    if (!statement(c, txn, &c->w->locks, NULL, &read) &&
        !read_value(c, txn, &read, &c->w->locks, key, &value) && (value >= 0) != committed)
        kv_work_fail(c->w, "an INSERT was reported as %s, which is wrong",
                     committed ? "committed" : "aborted");
    kv_abort(c->task, txn);
}

/* Inserts a new key, and sometimes one that exists before it. */
static void do_postponed_insert(struct client *c)
{
    int64_t key = FIRST_FREE_KEY + c->w->child_next++;
    bool conflicts = prng_chance(c->prng, 0.2);
    struct kv_txn *txn = begin(c, KV_READ_COMMITTED);
    struct row_writes writes = {0};
    struct err violations[2];
    struct kv_read read;
    for (int i = 0; i < 2; i++)
        err_set(&violations[i], ERR_UNIQUE_VIOLATION, "duplicate key");
    if (conflicts)
        add_write(&writes, &c->w->locks, KV_INSERT, 0, 0);
    add_write(&writes, &c->w->locks, KV_INSERT, key, 1);
    kv_txn_expect_commit(txn);
    bool postpones = !begin_writing(c, txn, &c->w->locks, &read) &&
                     kv_may_postpone_writes(txn, writes.listed, writes.count);
    if (postpones)
        kv_postpone_writes(txn, writes.listed, writes.count, violations);
    arena_done(&writes.arena);
    if (!postpones) {
        kv_abort(c->task, txn);
        return;
    }
    int code = kv_commit(c->task, txn, NULL, &c->err);
    if (conflicts ? !code : code == ERR_UNIQUE_VIOLATION)
        kv_work_fail(c->w, "an INSERT with COMMIT misjudged whether its key exists");
    if (code != ERR_STATEMENT_COMPLETION_UNKNOWN)
        check_outcome(c, key, !code);
}

void kv_work_combined(struct client *c, kv_work_finish_fn *finish)
{
    uint64_t dice = draw(c, 10);
    if (dice < 5)
        do_buffered_transfer(c, finish);
    else if (dice < 7)
        do_contended_insert(c);
    else
        do_postponed_insert(c);
}
