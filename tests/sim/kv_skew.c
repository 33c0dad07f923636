/* kv_skew.c: the SERIALIZABLE workload and the search for dependency cycles. */
#include "tests/sim/kv_skew.h"

#include <stdlib.h>

#include "base/mem.h"
#include "base/runtime/task.h"
#include "storage/kv_serial.h"

#define PAUSE_NS UINT64_C(20000000)

static int read_rows(struct task *task, struct kv *kv, struct kv_txn *txn, struct kv_skew *skew,
                     const int64_t *key, struct skew_txn *me, struct err *err)
{
    const struct kv_schema *schema = &skew->table.schema;
    struct kv_rows_query query = {.table = &skew->table, .keys = key, .n_keys = 1};
    struct kv_rows rows = {0};
    struct kv_read read;
    int code = kv_stmt_begin(task, txn, &schema, 1, NULL, &read, err);
    if (!code)
        code = kv_rows_read(task, kv, txn, &read, &query, &rows, err);
    for (const int64_t *row = rows.values; !code && rows.n--; row += rows.width)
        me->saw[row[0]] = (int32_t)row[1];
    kv_rows_done(&rows);
    return code;
}

int kv_skew_play(struct task *task, struct kv *kv, struct kv_txn *txn, struct kv_skew *skew,
                 struct prng *prng, bool **committed, struct err *err)
{
    *committed = NULL;
    if (skew->n + 1 == SKEW_TXNS)
        return 0;
    uint32_t number = ++skew->n;
    struct skew_txn *me = &skew->txns[number];
    int64_t keys[] = {(int64_t)prng_below(prng, SKEW_ROWS), (int64_t)prng_below(prng, SKEW_ROWS),
                      (int64_t)prng_below(prng, SKEW_ROWS)};
    uint32_t n_writes = prng_chance(prng, 0.25) ? 0 : prng_chance(prng, 0.7) ? 1 : 2;
    bool whole = prng_chance(prng, n_writes ? 0.2 : 0.7), declares = prng_chance(prng, 0.7);
    int code = 0;
    for (uint32_t row = 0; row < SKEW_ROWS; row++)
        me->saw[row] = SKEW_UNREAD;
    kv_txn_declare(txn, !n_writes && declares, prng_chance(prng, 0.3));
    if (skew->starts_early && prng_chance(prng, 0.5)) {
        struct kv_read read;
        code = kv_stmt_begin(task, txn, NULL, 0, NULL, &read, err);
        if (!code)
            code = task_sleep(task, prng_below(prng, PAUSE_NS * (prng_chance(prng, 0.3) ? 30 : 1)),
                              err);
    }
    for (uint32_t i = 0; i < (whole ? 1 : 3) && !code; i++)
        code = read_rows(task, kv, txn, skew, whole ? NULL : &keys[i], me, err);
    if (!code)
        code =
            task_sleep(task, prng_below(prng, PAUSE_NS * (prng_chance(prng, 0.1) ? 30 : 1)), err);
    for (uint32_t i = 0; i < n_writes && !code; i++) {
        int64_t values[] = {keys[i], number};
        uint8_t result;
        me->wrote |= 1u << keys[i];
        code = kv_rows_write(task, txn, &skew->table, KV_PUT, values, &result, err);
    }
    *committed = &me->committed;
    return code;
}

/* Marks a transaction as committed if another transaction read its writes, even if its commit was
 * never acknowledged. */
static void add_seen(struct kv_skew *skew)
{
    for (uint32_t t = 1; t <= skew->n; t++)
        for (uint32_t row = 0; row < SKEW_ROWS; row++)
            if (skew->txns[t].saw[row] > 0)
                skew->txns[skew->txns[t].saw[row]].committed = true;
}

struct edge {
    uint32_t from, to;
};

/* Lists the dependency edges and returns their number. Each read adds an edge from the value's
 * writer to the reader, and one from the reader to the next writer. */
static uint32_t list_edges(const struct kv_skew *skew, struct edge *edges)
{
    uint32_t (*next)[SKEW_ROWS] = mem_zalloc(SKEW_TXNS, sizeof *next), n = 0;
    for (uint32_t t = 1; t <= skew->n; t++)
        for (uint32_t row = 0; skew->txns[t].committed && row < SKEW_ROWS; row++)
            if (skew->txns[t].wrote >> row & 1)
                next[skew->txns[t].saw[row]][row] = t;
    for (uint32_t t = 1; t <= skew->n; t++)
        for (uint32_t row = 0; skew->txns[t].committed && row < SKEW_ROWS; row++) {
            int32_t saw = skew->txns[t].saw[row];
            if (saw > 0)
                edges[n++] = (struct edge){(uint32_t)saw, t};
            if (saw != SKEW_UNREAD && next[saw][row] && next[saw][row] != t)
                edges[n++] = (struct edge){t, next[saw][row]};
        }
    free(next);
    return n;
}

uint32_t kv_skew_find_circle(struct kv_skew *skew)
{
    struct edge *edges = mem_zalloc((size_t)SKEW_TXNS * SKEW_ROWS * 2, sizeof *edges);
    uint32_t *before = mem_zalloc(SKEW_TXNS, sizeof *before);
    add_seen(skew);
    uint32_t n = list_edges(skew, edges);
    for (uint32_t i = 0; i < n; i++)
        before[edges[i].to]++;
    /* Repeatedly remove the edges of transactions that have no predecessors. */
    for (uint32_t was = 0; n != was;) {
        was = n;
        n = 0;
        for (uint32_t i = 0; i < was; i++)
            if (before[edges[i].from])
                edges[n++] = edges[i];
            else
                before[edges[i].to]--;
    }
    uint32_t found = n ? edges[0].from : 0;
    free(before);
    free(edges);
    return found;
}
