/* Tests span_set and serial_table. When they merge or discard information, they may report false
 * conflicts but must never miss one. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <string.h>

#include "base/buf.h"
#include "base/prng.h"
#include "storage/txn/group/serial_table.h"

enum { TABLE = 20000, LONG_KEY = SPAN_KEY_BYTES + 3 };

static struct kv_span point(const void *key, uint32_t len)
{
    return (struct kv_span){.start = key, .start_len = len, .point = true};
}

/* Generates a key from few distinct bytes, with a length near zero or near SPAN_KEY_BYTES. Returns
 * the length. */
static uint32_t draw_key(struct prng *prng, uint8_t *key, bool is_long)
{
    uint32_t len = (uint32_t)prng_below(prng, 4) + (is_long ? SPAN_KEY_BYTES - 1 : 0);
    for (uint32_t i = 0; i < len; i++)
        key[i] = i + 3 < len ? 0 : (uint8_t)(prng_below(prng, 3) - 1);
    return len;
}

static void test_spans_hold_their_keys(void **state)
{
    struct prng prng;
    prng_init(&prng, 1);
    for (int i = 0; i < 20000; i++) {
        uint8_t start[LONG_KEY], end[LONG_KEY], key[LONG_KEY];
        struct span_set set = {0};
        struct kv_span span = {.start = start, .end = end};
        span.start_len = draw_key(&prng, start, i % 2);
        span.end_len = draw_key(&prng, end, i % 2);
        struct kv_span probe = point(key, draw_key(&prng, key, i % 2));
        bool inside = key_compare(start, span.start_len, key, probe.start_len) <= 0 &&
                      key_compare(key, probe.start_len, end, span.end_len) < 0;
        span_set_add(&set, TABLE, &span, 0);
        if (inside || (i % 2 == 0 && span.end_len))
            assert_int_equal(span_set_has(&set, TABLE, &probe), inside);
        assert_false(span_set_has(&set, TABLE + 1, &probe));
        span_set_done(&set);
    }
}

static void mark(struct span_set *set, storage_id storage, uint64_t number)
{
    uint8_t key[8];
    store_be64(key, number);
    struct kv_span span = point(key, sizeof key);
    span_set_add(set, storage, &span, 0);
}

static void test_rollback_keeps_earlier_spans(void **state)
{
    for (uint32_t count = 30; count <= 3000; count *= 100) {
        struct span_set set = {0};
        uint8_t key[8];
        struct kv_span span = point(key, sizeof key);
        for (uint32_t i = 0; i < 2 * count; i++) {
            store_be64(key, i % count);
            span_set_add(&set, TABLE, &span, i < count && i % 7 == 3 ? 1 : 2);
        }
        span_set_remove_since(&set, 2);
        for (uint32_t i = 0; i < count; i++) {
            store_be64(key, i);
            if (i % 7 == 3 || count < SPAN_SET_MAX)
                assert_int_equal(span_set_has(&set, TABLE, &span), i % 7 == 3);
        }
        span_set_done(&set);
    }
}

static void test_full_set_loses_nothing(void **state)
{
    for (uint64_t storages = 1; storages <= 3000; storages *= 3000) {
        struct span_set set = {0};
        for (uint64_t i = 0; i < 3000; i++)
            mark(&set, TABLE + i % storages, i * 7919 % 3001);
        assert_true(set.n < SPAN_SET_MAX);
        for (uint64_t i = 0; i < 3000; i++) {
            struct span_set one = {0};
            mark(&one, TABLE + i % storages, i * 7919 % 3001);
            assert_true(span_sets_overlap(&set, &one));
            span_set_done(&one);
        }
        span_set_done(&set);
    }
}

struct world {
    struct serial_table table;
    hlc_time clock;
};

static struct serial_txn *begin(struct world *w, uint64_t read, uint64_t written)
{
    struct kv_txn_id id = {.number = ++w->clock};
    struct serial_txn *txn = serial_enroll(&w->table, &id, false, w->clock, SERIAL_NEVER);
    txn->snapshot = w->clock;
    mark(&txn->reads, TABLE, read);
    mark(&txn->writes, TABLE, written);
    return txn;
}

static bool commit(struct world *w, struct serial_txn *txn)
{
    struct serial_edges edges;
    serial_stamp(txn, txn->snapshot, ++w->clock, false);
    assert_int_equal(serial_certify(&w->table, txn, &edges), SERIAL_DONE);
    bool fails = serial_edges_are_dangerous(&edges, txn->snapshot, false);
    if (fails)
        serial_abort(&w->table, txn);
    else
        serial_commit(&w->table, txn, ++w->clock, edges.out);
    return !fails;
}

static void test_skew_outlasts_a_full_table(void **state)
{
    struct world w = {0};
    serial_table_init(&w.table);
    struct serial_txn *slow = begin(&w, 1, 2), *apart = begin(&w, 1u << 30, 1u << 31);
    assert_true(commit(&w, begin(&w, 2, 1)));
    assert_true(serial_is_doomed(&w.table, slow));
    for (uint64_t i = 10; i < 30000; i++)
        assert_true(commit(&w, begin(&w, i, i)));
    assert_true(w.table.n_ended < 29000 && w.table.ended_bytes <= SERIAL_ENDED_BYTES);
    assert_false(commit(&w, slow));
    assert_true(commit(&w, apart));
    assert_true(w.table.n_ended < 100);
    serial_table_clear(&w.table);
}

static void test_one_dependency_is_harmless(void **state)
{
    struct world w = {0};
    serial_table_init(&w.table);
    struct serial_txn *slow = begin(&w, 1, 2);
    assert_true(commit(&w, begin(&w, 1, 1)));
    assert_true(commit(&w, slow));
    slow = begin(&w, 1, 2);
    assert_true(commit(&w, begin(&w, 1, 1)));
    /* After this, the table must assume that another transaction read the rows that `slow` writes.
     */
    serial_table_raise(&w.table, w.clock);
    assert_false(commit(&w, slow));
    serial_table_clear(&w.table);
}

static void test_floor_of_one_table(void **state)
{
    static const struct {
        storage_id first;
        uint32_t count;
        bool commits;
    } cases[] = {{TABLE + 1, 10, true}, {TABLE, 1, false}, {TABLE, 5000, false}};
    struct world w = {0};
    serial_table_init(&w.table);
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct serial_txn *slow = begin(&w, 1, 2);
        assert_true(commit(&w, begin(&w, 1, 1)));
        for (uint32_t k = 0; k < cases[i].count; k++)
            serial_table_raise_for(&w.table, cases[i].first + k, ++w.clock);
        hlc_time floor = w.clock;

        assert_int_equal(commit(&w, slow), cases[i].commits);
        assert_int_equal(w.table.storage_floors.len, 0);
        assert_int_equal(w.table.floor, floor);
    }
    serial_table_clear(&w.table);
}

static struct serial_txn *enroll_late(struct world *w, hlc_time snapshot)
{
    struct kv_txn_id id = {.number = ++w->clock};
    return serial_enroll(&w->table, &id, false, w->clock, snapshot);
}

static void test_late_enrollment_finds_ended_writers(void **state)
{
    struct world w = {0};
    serial_table_init(&w.table);
    w.table.expects_late = true;
    hlc_time snapshot = ++w.clock;
    serial_table_set_horizon(&w.table, snapshot);
    assert_true(commit(&w, begin(&w, 2, 1)));
    for (uint64_t i = 10; i < 200; i++)
        assert_true(commit(&w, begin(&w, i, i)));
    struct serial_txn *newer = begin(&w, 300, 300), *late = enroll_late(&w, snapshot);
    serial_table_set_horizon(&w.table, w.clock);
    assert_int_equal(w.table.untracked_ts, 0);
    mark(&late->reads, TABLE, 1);
    mark(&late->writes, TABLE, 2);
    assert_false(commit(&w, late));
    assert_true(w.table.untracked_ts > snapshot);
    assert_true(commit(&w, newer));
    serial_table_clear(&w.table);
}

static void test_late_writer_follows_a_safe_snapshot(void **state)
{
    for (int has_reader = 0; has_reader < 2; has_reader++) {
        struct world w = {0};
        serial_table_init(&w.table);
        hlc_time snapshot = ++w.clock;
        assert_true(commit(&w, begin(&w, 1, 1)));
        w.table.safe_snapshot = has_reader ? ++w.clock : 0;
        struct serial_txn *late = enroll_late(&w, snapshot);
        mark(&late->reads, TABLE, 1);
        mark(&late->writes, TABLE, 2);
        assert_int_equal(commit(&w, late), !has_reader);
        serial_table_clear(&w.table);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_spans_hold_their_keys),
        cmocka_unit_test(test_rollback_keeps_earlier_spans),
        cmocka_unit_test(test_full_set_loses_nothing),
        cmocka_unit_test(test_skew_outlasts_a_full_table),
        cmocka_unit_test(test_one_dependency_is_harmless),
        cmocka_unit_test(test_floor_of_one_table),
        cmocka_unit_test(test_late_enrollment_finds_ended_writers),
        cmocka_unit_test(test_late_writer_follows_a_safe_snapshot),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
