/* kv_work_end.c: the checks that run after fault injection has ended and the clients have stopped.
 */
#include <stdlib.h>

#include "tests/sim/kv_work_int.h"

static int read_all(struct client *c, const struct kv_rows_table *t, struct kv_rows *rows)
{
    for (uint32_t tries = 0;; tries++) {
        struct kv_read read;
        struct kv_txn *txn = begin(c, KV_READ_COMMITTED);
        struct kv_rows_query query = {.table = t};
        rows->n = 0;
        int code = statement(c, txn, t, NULL, &read);
        if (!code)
            code = kv_rows_read(c->task, c->kv, txn, &read, &query, rows, &c->err);
        kv_abort(c->task, txn);
        if (!code || tries == 5)
            return code;
    }
}

/* Checks that a table lock can be acquired. A refusal is acceptable while faults are injected, but
 * not after they have ended. */
static void check_lock(struct client *c)
{
    for (uint32_t tries = 0; tries < 6; tries++) {
        struct kv_txn *txn = begin(c, KV_READ_COMMITTED);
        if (kv_table_lock_acquire(c->task, txn, &c->w->counters.schema, KV_EXCLUSIVE, KV_WAIT,
                                  &c->err))
            kv_abort(c->task, txn);
        else if (!kv_commit(c->task, txn, NULL, &c->err))
            return;
    }
    kv_work_fail(c->w, "a table cannot be locked when all is calm again: %s", c->err.message);
}

static void check_made_tables(struct client *c)
{
    for (const struct made *m = c->w->made; m < c->w->made + c->w->n_made; m++) {
        struct kv_rows rows = {0};
        if (m->state == OP_COMMITTED && !m->dropping &&
            (read_all(c, &m->table, &rows) || rows.n != m->rows))
            kv_work_fail(c->w, "table %llu was made with %u rows and has %u",
                         (unsigned long long)m->id, m->rows, rows.n);
        kv_rows_done(&rows);
    }
}

static void check_transfers(struct client *c, const struct kv_rows *accounts,
                            const struct kv_rows *journal)
{
    struct kv_work *w = c->w;
    int64_t balances[ACCOUNTS];
    uint8_t *seen = calloc(OPS_MAX, 1);
    for (int i = 0; i < ACCOUNTS; i++)
        balances[i] = START_BALANCE;
    for (uint32_t i = 0; seen && i < journal->n; i++) {
        const int64_t *row = &journal->values[i * journal->width];
        const struct op *op = &w->ops[row[0] < VOID_ID ? row[0] : 0];
        if (row[0] >= VOID_ID) {
            kv_work_fail(c->w, "a row that was rolled back is there");
            break;
        }
        seen[row[0]] = 1;
        balances[row[1]] -= row[3];
        balances[row[2]] += row[3];
        if (row[1] != op->from || row[2] != op->to || row[3] != op->amount)
            kv_work_fail(c->w, "transfer %lld is not what was written", (long long)row[0]);
        if (op->state == OP_ABORTED)
            kv_work_fail(c->w, "transfer %lld was reported as not committed and is there",
                         (long long)row[0]);
    }
    for (uint32_t i = 0; seen && i < w->n_ops; i++)
        if (w->ops[i].state == OP_COMMITTED && !seen[i])
            kv_work_fail(c->w, "transfer %u was acknowledged and is lost", i);
    for (uint32_t i = 0; i < accounts->n; i++) {
        const int64_t *row = &accounts->values[i * accounts->width];
        if (row[1] != balances[row[0]])
            kv_work_fail(c->w, "account %lld holds %lld, its transfers make %lld",
                         (long long)row[0], (long long)row[1], (long long)balances[row[0]]);
    }
    free(seen);
}

static void check_rest(struct client *c, const struct kv_rows *counters,
                       const struct kv_rows *parents, const struct kv_rows *children)
{
    struct kv_work *w = c->w;
    for (uint32_t i = 0; i < counters->n; i++) {
        int64_t key = counters->values[i * counters->width],
                v = counters->values[i * counters->width + 1];
        if (v < w->counter_acked[key] || v > w->counter_acked[key] + w->counter_unknown[key])
            kv_work_fail(c->w, "counter %lld is %lld with %lld acknowledged and %lld unknown",
                         (long long)key, (long long)v, (long long)w->counter_acked[key],
                         (long long)w->counter_unknown[key]);
    }
    for (uint32_t i = 0; i < children->n; i++) {
        const int64_t *row = &children->values[i * children->width];
        if (!kv_rows_find(parents, row[1]))
            kv_work_fail(c->w, "child %lld lost its parent %lld", (long long)row[0],
                         (long long)row[1]);
    }
}

void kv_work_check_end(struct client *c)
{
    struct kv_rows rows[5] = {0};
    const struct kv_rows_table *tables[] = {&c->w->accounts, &c->w->journal, &c->w->counters,
                                            &c->w->parents, &c->w->children};
    int code = 0;
    for (uint32_t i = 0; i < 5 && !code; i++)
        code = read_all(c, tables[i], &rows[i]);
    if (code) {
        kv_work_fail(c->w, "the last reading failed: %s", c->err.message);
    } else {
        check_transfers(c, &rows[0], &rows[1]);
        check_rest(c, &rows[2], &rows[3], &rows[4]);
        check_made_tables(c);
        check_lock(c);
        if (c->w->world.journal)
            kv_work_journal_check_end(c);
    }
    for (uint32_t i = 0; i < 5; i++)
        kv_rows_done(&rows[i]);
    if (kv_skew_find_circle(&c->w->skew))
        kv_work_fail(c->w, "SERIALIZABLE transactions depend on each other in a circle");
}
