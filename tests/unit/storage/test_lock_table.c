/* test_lock_table.c: modes, queues, provisional values and waking, against a simple model too. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>

#include <cmocka.h>

#include "storage/txn/group/lock_queue.h"

static int woken, watched;

static void wake_waiter(struct lock_waiter *w)
{
    woken++;
}

static void wake_watch(struct lock_watch *w)
{
    watched++;
}

static void init_table(struct lock_table *t)
{
    lock_table_init(t);
    t->waiter_woken = wake_waiter;
    t->watch_woken = wake_watch;
    woken = watched = 0;
}

static struct lock_txn *add_txn(struct lock_table *t, uint64_t number)
{
    return lock_table_txn_add(t, &(struct kv_txn_id){1, 1, number});
}

static bool acquire(struct lock_table *t, struct lock_txn *txn, const char *key, uint8_t mode,
                    struct lock_row **row)
{
    return lock_acquire(t, txn, 7, 0, key, (uint32_t)strlen(key), mode, row);
}

static void test_conflicts(void **state)
{
    /* PostgreSQL's table of row locks; rows and columns KEY SHARE, SHARE, NO KEY UPDATE, UPDATE. */
    static const bool conflicts[4][4] = {{0, 0, 0, 1}, {0, 0, 1, 1}, {0, 1, 1, 1}, {1, 1, 1, 1}};
    for (uint8_t a = KV_LOCK_KEY_SHARE; a <= KV_LOCK_UPDATE; a++)
        for (uint8_t b = KV_LOCK_KEY_SHARE; b <= KV_LOCK_UPDATE; b++)
            assert_int_equal(lock_modes_conflict(a, b), conflicts[a - 1][b - 1]);
}

static void test_queue_order(void **state)
{
    struct lock_table t;
    struct lock_row *row;
    struct lock_waiter wb = {0}, wc = {0}, wd = {0}, we = {0};
    init_table(&t);
    struct lock_txn *a = add_txn(&t, 1), *b = add_txn(&t, 2), *c = add_txn(&t, 3),
                    *d = add_txn(&t, 4), *e = add_txn(&t, 5);
    assert_true(acquire(&t, a, "k", KV_LOCK_NO_KEY_UPDATE, &row));
    assert_false(acquire(&t, b, "k", KV_LOCK_UPDATE, &row));
    lock_wait(&t, &wb, b, row, KV_LOCK_UPDATE);
    assert_false(acquire(&t, c, "k", KV_LOCK_SHARE, &row));
    lock_wait(&t, &wc, c, row, KV_LOCK_SHARE);
    assert_false(acquire(&t, d, "k", KV_LOCK_SHARE, &row));
    lock_wait(&t, &wd, d, row, KV_LOCK_SHARE);
    /* Who need not wait for the holder does not wait for those who must. */
    assert_true(lock_is_free(&t, e, 7, 0, "k", 1, KV_LOCK_KEY_SHARE));
    assert_true(acquire(&t, e, "k", KV_LOCK_KEY_SHARE, &row));
    struct lock_txn *blockers[4];
    assert_int_equal(lock_blockers(&t, &wb, blockers, 4), 2);
    assert_true(blockers[0] == a && blockers[1] == e);
    assert_int_equal(lock_blockers(&t, &wd, blockers, 4), 1); /* a, through b */
    assert_ptr_equal(blockers[0], b);
    /* An upgrade waits for holders alone. */
    assert_false(acquire(&t, e, "k", KV_LOCK_SHARE, &row));
    lock_wait(&t, &we, e, row, KV_LOCK_SHARE);
    assert_int_equal(lock_blockers(&t, &we, blockers, 4), 1);
    assert_ptr_equal(blockers[0], a);
    lock_txn_end(&t, a, 0);
    assert_true(we.granted && !wb.granted && !wc.granted && !wd.granted);
    lock_txn_end(&t, e, 0);
    assert_true(wb.granted && !wc.granted && !wd.granted);
    lock_txn_end(&t, b, 0);
    assert_true(wc.granted && wd.granted);
    assert_int_equal(woken, 4);
    lock_txn_end(&t, c, 0);
    lock_txn_end(&t, d, 0);
    assert_int_equal(t.row_count, 0);
    assert_int_equal(t.bytes, 0);
    lock_table_done(&t);
}

/* More than can be named: in time each of them is. */
static void test_many_blockers(void **state)
{
    enum { HOLDERS = 50, NAMED = 8 };
    struct lock_table t;
    struct lock_row *row;
    struct lock_waiter w = {0};
    struct lock_txn *holders[HOLDERS], *named[NAMED];
    bool seen[HOLDERS] = {0};
    uint32_t left = HOLDERS;
    init_table(&t);
    for (uint64_t i = 0; i < HOLDERS; i++)
        assert_true(acquire(&t, holders[i] = add_txn(&t, i + 1), "k", KV_LOCK_KEY_SHARE, &row));
    struct lock_txn *a = add_txn(&t, 100);
    assert_false(acquire(&t, a, "k", KV_LOCK_UPDATE, &row));
    lock_wait(&t, &w, a, row, KV_LOCK_UPDATE);
    for (int round = 0; round < 200; round++) {
        assert_int_equal(lock_blockers(&t, &w, named, NAMED), NAMED);
        for (uint32_t i = 0; i < NAMED; i++) {
            uint64_t at = named[i]->id.number - 1;
            left -= !seen[at];
            seen[at] = true;
        }
    }
    assert_int_equal(left, 0);
    lock_table_done(&t);
}

static void test_upgrade_goes_first(void **state)
{
    struct lock_table t;
    struct lock_row *row;
    struct lock_waiter wa = {0}, wc = {0};
    init_table(&t);
    struct lock_txn *a = add_txn(&t, 1), *b = add_txn(&t, 2), *c = add_txn(&t, 3);
    assert_true(acquire(&t, a, "k", KV_LOCK_KEY_SHARE, &row));
    assert_true(acquire(&t, b, "k", KV_LOCK_KEY_SHARE, &row));
    assert_false(acquire(&t, c, "k", KV_LOCK_UPDATE, &row));
    lock_wait(&t, &wc, c, row, KV_LOCK_UPDATE);
    assert_false(acquire(&t, a, "k", KV_LOCK_UPDATE, &row));
    lock_wait(&t, &wa, a, row, KV_LOCK_UPDATE);
    lock_txn_end(&t, b, 0);
    assert_true(wa.granted && !wc.granted);
    assert_int_equal(lock_held(row, a), KV_LOCK_UPDATE);
    lock_wait_cancel(&t, &wc);
    lock_txn_end(&t, a, 0);
    assert_int_equal(t.row_count, 0);
    lock_txn_end(&t, c, 0);
    lock_table_done(&t);
}

static void test_cancelled_waiter_lets_others_pass(void **state)
{
    struct lock_table t;
    struct lock_row *row;
    struct lock_waiter wb = {0}, wc = {0};
    init_table(&t);
    struct lock_txn *a = add_txn(&t, 1), *b = add_txn(&t, 2), *c = add_txn(&t, 3),
                    *d = add_txn(&t, 4);
    assert_true(acquire(&t, a, "k", KV_LOCK_NO_KEY_UPDATE, &row));
    assert_true(acquire(&t, d, "k", KV_LOCK_KEY_SHARE, &row));
    assert_false(acquire(&t, b, "k", KV_LOCK_UPDATE, &row));
    lock_wait(&t, &wb, b, row, KV_LOCK_UPDATE);
    assert_false(acquire(&t, c, "k", KV_LOCK_SHARE, &row));
    lock_wait(&t, &wc, c, row, KV_LOCK_SHARE);
    lock_txn_end(&t, a, 0);
    assert_true(!wb.granted && !wc.granted);
    lock_waits_fail(&t, b, ERR_DEADLOCK_DETECTED);
    assert_int_equal(wb.failed, ERR_DEADLOCK_DETECTED);
    assert_true(wc.granted);
    lock_table_clear(&t, -1);
    assert_int_equal(t.txns.count, 0);
    lock_table_done(&t);
}

static void test_values_by_sequence(void **state)
{
    struct lock_table t;
    struct lock_row *row;
    init_table(&t);
    struct lock_txn *a = add_txn(&t, 1);
    assert_true(acquire(&t, a, "k", KV_LOCK_UPDATE, &row));
    assert_null(lock_value_seen(row, 100, NULL, 0));
    for (uint32_t seq = 2; seq <= 8; seq += 2)
        lock_value_put(&t, a, row, seq, LOCK_OP_PUT, &seq, sizeof seq);
    assert_int_equal(lock_value_seen(row, 4, NULL, 0)->seq,
                     2); /* a statement does not see its own */
    assert_int_equal(lock_value_seen(row, UINT32_MAX, NULL, 0)->seq, 8);
    struct kv_seq_range voided[] = {{3, 5}, {7, 9}};
    assert_int_equal(lock_value_seen(row, UINT32_MAX, voided, 2)->seq, 6);
    assert_int_equal(lock_value_seen(row, 6, voided, 2)->seq, 2);
    lock_table_done(&t);
}

static void test_release_since(void **state)
{
    struct lock_table t;
    struct lock_row *early, *late, *shared;
    struct lock_waiter w = {0};
    init_table(&t);
    struct lock_txn *a = add_txn(&t, 1), *b = add_txn(&t, 2);
    a->seq = 3;
    assert_true(acquire(&t, a, "early", KV_LOCK_SHARE, &early));
    a->seq = 5; /* the savepoint is 4 */
    assert_true(acquire(&t, a, "early", KV_LOCK_UPDATE, &early));
    assert_true(acquire(&t, a, "late", KV_LOCK_UPDATE, &late));
    lock_value_put(&t, a, late, 5, LOCK_OP_PUT, "x", 1);
    assert_true(acquire(&t, a, "shared", KV_LOCK_SHARE, &shared));
    assert_false(acquire(&t, b, "late", KV_LOCK_UPDATE, &late));
    lock_wait(&t, &w, b, late, KV_LOCK_UPDATE);
    lock_release_since(&t, a, 4, 6);
    assert_true(w.granted);
    assert_null(late->writer);
    assert_int_equal(a->lock_count, 1);
    assert_int_equal(lock_held(early, a), KV_LOCK_SHARE);
    assert_null(lock_table_find(&t, 1, 0, "shared", 6));
    lock_table_clear(&t, -1);
    lock_table_done(&t);
}

static void test_watchers_and_phases(void **state)
{
    struct lock_table t;
    struct lock_row *row;
    struct lock_watch w = {0}, w2 = {0};
    init_table(&t);
    struct lock_txn *a = add_txn(&t, 1);
    assert_true(acquire(&t, a, "k", KV_LOCK_UPDATE, &row));
    lock_txn_publish(&t, a, 50, 1);
    assert_int_equal(t.prepared_count, 1);
    lock_txn_prepared(&t, a);
    lock_txn_publish(&t, a, 70,
                     2); /* staged again: readers stay held from the first timestamp on */
    assert_int_equal(a->prep_ts, 50);
    assert_int_equal(t.prepared_count, 1);
    lock_watch_add(&w, a);
    lock_txn_unpublish(&t, a);
    assert_true(w.ended);
    assert_int_equal(t.prepared_count, 0);
    lock_txn_publish(&t, a, 80, 3);
    lock_txn_prepared(&t, a);
    lock_watch_add(&w2, a);
    a->outcome_ts = 90;
    lock_txn_end(&t, a, 0);
    assert_true(w2.ended);
    assert_int_equal(w2.outcome_ts, 90);
    assert_int_equal(watched, 2);
    lock_table_done(&t);
}

static void test_spans_in_order(void **state)
{
    struct lock_table t;
    struct lock_row *row;
    struct prng prng;
    init_table(&t);
    prng_init(&prng, 5);
    struct lock_txn *a = add_txn(&t, 1);
    for (int i = 0; i < 2000; i++) {
        uint8_t key[2] = {(uint8_t)prng_below(&prng, 256), (uint8_t)prng_below(&prng, 256)};
        lock_acquire(&t, a, 7, (uint16_t)(i % 2), key, 2, KV_LOCK_UPDATE, &row);
    }
    uint32_t count = 0;
    for (uint16_t shard = 0; shard < 2; shard++) {
        const struct lock_row *before = NULL;
        for (row = lock_table_seek(&t, 7, shard, "", 0); row; row = lock_row_next(row)) {
            if (before)
                assert_true(key_compare(before->key, 2, row->key, 2) < 0);
            before = row;
            count++;
        }
    }
    assert_int_equal(count, t.row_count);
    row = lock_table_seek(&t, 7, 0, "\x80", 1);
    assert_true(row && row->key[0] >= 0x80);
    assert_null(lock_table_seek(&t, 8, 0, "", 0));
    lock_table_done(&t);
}

/* Many transactions at random: never two conflicting holders, nobody waits for nothing. */
static void test_random_against_rules(void **state)
{
    enum { TXNS = 6, KEYS = 3 };
    struct lock_table t;
    struct prng prng;
    struct lock_txn *txns[TXNS] = {0};
    struct lock_waiter waiters[TXNS];
    bool waiting[TXNS] = {0};
    init_table(&t);
    prng_init(&prng, 11);
    for (int step = 0; step < 200000; step++) {
        uint32_t i = (uint32_t)prng_below(&prng, TXNS);
        if (!txns[i])
            txns[i] = add_txn(&t, 100 + (uint64_t)step);
        if (waiting[i] && (waiters[i].granted || waiters[i].failed))
            waiting[i] = false;
        if (prng_chance(&prng, 0.15)) {
            lock_txn_end(&t, txns[i], 1);
            txns[i] = NULL;
            waiting[i] = false;
            continue;
        }
        if (waiting[i])
            continue;
        char key[2] = {(char)('a' + prng_below(&prng, KEYS)), 0};
        uint8_t mode = (uint8_t)(1 + prng_below(&prng, 4));
        struct lock_row *row;
        bool is_free = lock_is_free(&t, txns[i], 7, 0, key, 1, mode);
        bool got = acquire(&t, txns[i], key, mode, &row);
        assert_int_equal(is_free, got);
        if (!got) {
            waiters[i] = (struct lock_waiter){0};
            lock_wait(&t, &waiters[i], txns[i], row, mode);
            waiting[i] = true;
            struct lock_txn *blockers[TXNS];
            assert_true(lock_blockers(&t, &waiters[i], blockers, TXNS) > 0);
        }
        for (row = lock_table_seek(&t, 7, 0, "", 0); row; row = lock_row_next(row))
            list_each(struct lock_holder, h, &row->holders, row_link)
                list_each(struct lock_holder, o, &row->holders, row_link)
                    assert_true(h == o || !lock_modes_conflict(h->mode, o->mode));
    }
    lock_table_done(&t);
}

/* A long queue names its holder, and a waiter with a stronger mode only as long as that waits. */
static void test_edges_skip_the_queue(void **state)
{
    enum { WAITERS = 200, STRONGER = 50 };
    struct lock_table t;
    struct lock_row *row;
    struct lock_waiter waiters[WAITERS];
    struct lock_txn *named[4];
    init_table(&t);
    struct lock_txn *holder = add_txn(&t, 1);
    assert_true(acquire(&t, holder, "k", KV_LOCK_NO_KEY_UPDATE, &row));
    for (uint32_t i = 0; i < WAITERS; i++) {
        waiters[i] = (struct lock_waiter){.is_only_wait = true};
        lock_wait(&t, &waiters[i], add_txn(&t, 2 + i), row,
                  i == STRONGER ? KV_LOCK_UPDATE : KV_LOCK_NO_KEY_UPDATE);
    }
    for (uint32_t i = 0; i < WAITERS; i++) {
        assert_int_equal(lock_queue_edges(&t, &waiters[i], named, 4), 1);
        assert_ptr_equal(named[0], i > STRONGER ? waiters[STRONGER].txn : holder);
    }
    lock_wait_cancel(&t, &waiters[STRONGER]);
    assert_int_equal(lock_queue_edges(&t, &waiters[WAITERS - 1], named, 4), 1);
    assert_ptr_equal(named[0], holder);
    lock_table_done(&t);
}

enum { GRAPH_TXNS = 8, GRAPH_WAITS = 2 };

/* Transactions with even indexes may wait for two rows at once. */
struct graph {
    struct lock_table table;
    struct lock_txn *txns[GRAPH_TXNS];
    struct lock_waiter waits[GRAPH_TXNS][GRAPH_WAITS];
};

static bool is_queued(const struct lock_waiter *w)
{
    return w->txn && !w->granted && !w->failed;
}

static unsigned bit_of(const struct lock_txn *txn)
{
    return 1U << txn->id.number;
}

static unsigned find_all_blockers(const struct lock_waiter *w)
{
    unsigned set = 0;
    list_each(struct lock_holder, h, &w->row->holders, row_link)
    {
        set |= lock_row_conflict(w->row, h->mode, w->mode) ? bit_of(h->txn) : 0;
    }
    list_each(struct lock_waiter, earlier, &w->row->waiters, link)
    {
        if (earlier == w || lock_held(w->row, w->txn))
            break;
        set |= lock_row_conflict(w->row, earlier->mode, w->mode) ? bit_of(earlier->txn) : 0;
    }
    return set & ~bit_of(w->txn);
}

/* Returns the transactions that can never continue, by all edges or by the named ones. */
static unsigned find_deadlocked(struct graph *g, bool uses_named)
{
    unsigned edges[GRAPH_TXNS] = {0}, left = (1U << GRAPH_TXNS) - 1;
    for (int i = 0; i < GRAPH_TXNS * GRAPH_WAITS; i++) {
        struct lock_waiter *w = &g->waits[i / GRAPH_WAITS][i % GRAPH_WAITS];
        struct lock_txn *named[8 * GRAPH_TXNS];
        if (!is_queued(w))
            continue;
        assert_true(find_all_blockers(w)); /* No grant was left out. */
        edges[i / GRAPH_WAITS] |= uses_named ? 0 : find_all_blockers(w);
        uint32_t n = uses_named ? lock_queue_edges(&g->table, w, named, 8 * GRAPH_TXNS) : 0;
        while (n--)
            edges[i / GRAPH_WAITS] |= bit_of(named[n]);
    }
    for (int i = 0; i < GRAPH_TXNS * GRAPH_TXNS; i++)
        if (!(edges[i % GRAPH_TXNS] & left))
            left &= ~(1U << i % GRAPH_TXNS);
    return left;
}

/* Storage 0 is locked as a table, and the others have one row each. */
static void lock_at_random(struct graph *g, uint32_t i, struct prng *prng)
{
    struct lock_waiter *w = &g->waits[i][i % 2 ? 0 : prng_below(prng, GRAPH_WAITS)];
    uint64_t storage = prng_below(prng, 3);
    uint8_t mode = (uint8_t)(1 + prng_below(prng, storage ? KV_LOCK_UPDATE : KV_ACCESS_EXCLUSIVE));
    struct lock_row *row;
    for (int k = 0; k < GRAPH_WAITS; k++)
        if (is_queued(&g->waits[i][k]) &&
            (w == &g->waits[i][k] || g->waits[i][k].row->space->storage == storage))
            return;
    if (lock_acquire(&g->table, g->txns[i], storage, storage ? 0 : LOCK_SHARD_CHANGES, "", 0, mode,
                     &row))
        return;
    *w = (struct lock_waiter){.is_only_wait = i % 2};
    lock_wait(&g->table, w, g->txns[i], row, mode);
}

static void test_edges_keep_every_deadlock(void **state)
{
    struct graph g = {0};
    struct prng prng;
    uint32_t deadlock_count = 0;
    init_table(&g.table);
    prng_init(&prng, 3);
    for (int step = 0; step < 200000; step++) {
        uint32_t i = (uint32_t)prng_below(&prng, GRAPH_TXNS);
        if (g.txns[i] && prng_chance(&prng, 0.2)) {
            lock_txn_end(&g.table, g.txns[i], 1);
            g.txns[i] = NULL;
        } else {
            g.txns[i] = g.txns[i] ? g.txns[i] : add_txn(&g.table, i);
            lock_at_random(&g, i, &prng);
        }
        unsigned deadlocked = find_deadlocked(&g, false);
        assert_int_equal(find_deadlocked(&g, true), deadlocked);
        deadlock_count += deadlocked != 0;
    }
    assert_in_range(deadlock_count, 10000, 190000);
    lock_table_done(&g.table);
}

/* Rows leave for a side tablet: memory goes, waiters go on waiting, a lock met there comes back. */
static void test_spilled_rows(void **state)
{
    struct lock_table t;
    struct lock_row *row;
    struct lock_waiter wb = {0};
    struct list_node *next;
    init_table(&t);
    struct lock_txn *a = add_txn(&t, 1), *b = add_txn(&t, 2);
    const char *const keys[] = {"j", "k", "l"};
    for (int i = 0; i < 3; i++) {
        assert_true(acquire(&t, a, keys[i], KV_LOCK_UPDATE, &row));
        lock_value_put(&t, a, row, 1, LOCK_OP_PUT, "value", 5);
    }
    row = lock_table_find(&t, 7, 0, "k", 1);
    lock_wait(&t, &wb, b, row, KV_LOCK_UPDATE);
    lock_txn_spill(&t, a, 99);
    for (struct list_node *at = list_first(&a->holders); at != &a->holders.head; at = next) {
        next = at->next;
        lock_forget(&t, container_of(at, struct lock_holder, txn_link));
    }
    lock_txn_shrink(&t, a);
    assert_int_equal(t.row_count, 1);
    assert_int_equal(a->lock_count, 1);
    assert_true(!row->writer && !wb.granted && lock_held(row, a) == KV_LOCK_UPDATE);
    assert_true(a->bytes < 100 && t.moves >= 2);
    lock_restore(&t, a, 7, 0, "l", 1, KV_LOCK_UPDATE, 1);
    assert_false(acquire(&t, b, "l", KV_LOCK_KEY_SHARE, &row));
    assert_false(lock_only_settles(b, row, KV_LOCK_KEY_SHARE));
    lock_txn_publish(&t, a, 5, 1);
    lock_txn_settle(&t, a, 5);
    assert_true(lock_only_settles(b, row, KV_LOCK_KEY_SHARE));
    row = lock_table_find(&t, 7, 0, "k", 1); /* another waits: it comes first */
    struct lock_txn *c = add_txn(&t, 3);
    assert_false(lock_only_settles(c, row, KV_LOCK_UPDATE));
    lock_txn_end(&t, c, 0);
    assert_false(wb.granted); /* the outcome is known, the rows are not home */
    lock_txn_end(&t, a, 0);
    assert_true(wb.granted);
    lock_txn_end(&t, b, 0);
    assert_true(list_is_empty(&t.spilled));
    assert_int_equal(t.row_count, 0);
    assert_int_equal(t.bytes, 0);
    lock_table_done(&t);
}

/* A rollback to a savepoint knows the age of locks that came back from a side tablet, and of those
 * that are there. */
/* A lock that became stronger behind the savepoint is again what it was before. */
static void test_weaker_again(void **state)
{
    struct lock_table t;
    struct lock_row *row;
    init_table(&t);
    struct lock_txn *a = add_txn(&t, 1), *b = add_txn(&t, 2);
    for (uint8_t mode = KV_LOCK_KEY_SHARE; mode <= KV_LOCK_UPDATE; mode++) {
        a->seq = 2 * mode;
        assert_true(acquire(&t, a, "k", mode, &row));
    }
    lock_value_put(&t, a, row, a->seq, LOCK_OP_PUT, "x", 1);
    for (uint8_t mode = KV_LOCK_NO_KEY_UPDATE; mode >= KV_LOCK_KEY_SHARE; mode--) {
        lock_release_since(&t, a, 2 * mode + 1, 10);
        assert_int_equal(lock_held(row, a), mode);
        for (uint8_t other = KV_LOCK_KEY_SHARE; other <= KV_LOCK_UPDATE; other++)
            assert_int_equal(lock_is_free(&t, b, 7, 0, "k", 1, other),
                             !lock_modes_conflict(mode, other));
    }
    assert_null(row->writer);
    lock_table_clear(&t, -1);
    lock_table_done(&t);
    (void)state;
}

static void test_release_since_of_spilled(void **state)
{
    struct lock_table t;
    struct lock_row *row, *kept;
    struct lock_waiter wb = {0}, wc = {0};
    init_table(&t);
    struct lock_txn *a = add_txn(&t, 1), *b = add_txn(&t, 2), *c = add_txn(&t, 3);
    a->seq = 3;
    assert_true(acquire(&t, a, "kept", KV_LOCK_UPDATE, &kept));
    assert_false(acquire(&t, c, "kept", KV_LOCK_UPDATE, &kept));
    lock_wait(&t, &wc, c, kept, KV_LOCK_UPDATE);
    lock_txn_spill(&t, a, 99);
    lock_forget(&t, container_of(list_first(&a->holders), struct lock_holder, txn_link));
    row = lock_restore(&t, a, 7, 0, "late", 4, KV_LOCK_UPDATE, 5);
    lock_value_put(&t, a, row, 5, LOCK_OP_PUT, "x", 1);
    lock_value_put(&t, a, kept, 5, LOCK_OP_PUT, "x", 1);
    lock_wait(&t, &wb, b, row, KV_LOCK_UPDATE);
    lock_release_since(&t, a, 4, 6);
    assert_true(wb.granted && !wc.granted);
    assert_true(lock_was_released(a, 5) && !lock_was_released(a, 3) && !lock_was_released(a, 7));
    lock_release_since(&t, a, 2, 9);
    assert_true(wc.granted && lock_was_released(a, 3) && lock_was_released(a, 7));
    lock_table_clear(&t, -1);
    lock_table_done(&t);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_conflicts),
        cmocka_unit_test(test_queue_order),
        cmocka_unit_test(test_many_blockers),
        cmocka_unit_test(test_upgrade_goes_first),
        cmocka_unit_test(test_cancelled_waiter_lets_others_pass),
        cmocka_unit_test(test_values_by_sequence),
        cmocka_unit_test(test_release_since),
        cmocka_unit_test(test_watchers_and_phases),
        cmocka_unit_test(test_spans_in_order),
        cmocka_unit_test(test_spilled_rows),
        cmocka_unit_test(test_release_since_of_spilled),
        cmocka_unit_test(test_weaker_again),
        cmocka_unit_test(test_random_against_rules),
        cmocka_unit_test(test_edges_skip_the_queue),
        cmocka_unit_test(test_edges_keep_every_deadlock),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
