/* Tests the compact form of FINISH items, and the log entries that carry resolves. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "base/encoding/row.h"
#include "storage/txn/entry/txn_command.h"
#include "storage/txn/entry/txn_spill.h"

static const struct txn_finish items[] = {
    {TXN_RESOLVE, TXN_COMMITTED, true, {3, 2, UINT64_C(5) << 56 | 1}, 0, 1, 4, 0x0102},
    {.what = TXN_RESOLVE,
     .outcome = TXN_COMMITTED,
     .txn = {UINT32_MAX, UINT32_MAX, UINT64_MAX},
     .epoch = UINT32_MAX,
     .anchor_group = UINT32_MAX,
     .ts = UINT64_MAX},
    {.what = TXN_RESOLVE, .outcome = TXN_ABORTED, .txn = {1, 0, 0}, .epoch = 6, .anchor_group = 2},
    {.what = TXN_DROP_RECORD, .at_anchor = true, .txn = {1, 2, UINT64_C(1) << 55}},
    {.what = TXN_DROP_MARKER, .txn = {1, 2, UINT64_C(1) << 63}},
    {.what = TXN_DROP_FORBID, .txn = {200, 300, 400}},
    {.what = TXN_DROP_KEPT, .txn = {1, 1, 1}},
};
enum { ITEM_COUNT = sizeof items / sizeof *items };

/* The full form has every field, so equal bytes mean equal items. */
static void expect_item(struct buf_reader *in, const struct txn_finish *expected)
{
    struct txn_finish item;
    struct buf got = {0};
    struct buf wanted = {0};
    assert_true(txn_finish_take(in, &item));
    txn_finish_put(&got, &item);
    txn_finish_put(&wanted, expected);
    assert_memory_equal(got.data, wanted.data, wanted.len);
    buf_done(&got);
    buf_done(&wanted);
}

static void test_both_forms_in_one_list(void **state)
{
    struct buf list = {0};
    for (int i = 0; i < ITEM_COUNT; i++) {
        txn_finish_put_compact(&list, &items[i]);
        txn_finish_put(&list, &items[i]);
    }
    struct buf_reader in = buf_reader_of(list.data, list.len);
    for (int i = 0; i < 2 * ITEM_COUNT; i++)
        expect_item(&in, &items[i / 2]);
    assert_int_equal(buf_reader_left(&in), 0);
    buf_done(&list);
}

static void test_truncated_item(void **state)
{
    for (int i = 0; i < ITEM_COUNT; i++) {
        struct buf bytes = {0};
        struct txn_finish item;
        txn_finish_put_compact(&bytes, &items[i]);
        for (size_t len = 0; len < bytes.len; len++) {
            struct buf_reader in = buf_reader_of(bytes.data, len);
            assert_false(txn_finish_take(&in, &item));
        }
        buf_done(&bytes);
    }
}

static struct buf make_entry(void)
{
    struct buf list = {0};
    struct buf entry = {0};
    txn_finish_put_compact(&list, &items[0]);
    txn_resolves_put(&entry, &list, 1);
    buf_done(&list);
    return entry;
}

/* These bytes are in Raft logs, so they must never change. */
static void test_stored_bytes(void **state)
{
    static const uint8_t stored[] = {2, TXN_FINISH, 1, 15, 0xc1, 3, 2, 0x85, 2, 1,
                                     4, 2,          1, 0,  0,    0, 0, 0,    0};
    struct buf entry = make_entry();
    assert_int_equal(entry.len, sizeof stored);
    assert_memory_equal(entry.data, stored, sizeof stored);
    buf_done(&entry);
}

static void test_resolves_before_command(void **state)
{
    struct txn_command command;
    struct buf entry = make_entry();
    txn_command_begin(&entry, &(struct txn_command){.kind = TXN_PREPARE}, NULL);
    assert_false(txn_command_decode(entry.data, entry.len, &command));
    struct buf_reader in = buf_reader_of(entry.data, entry.len);
    assert_true(txn_resolves_take(&in, &command));
    assert_int_equal(command.kind, TXN_FINISH);
    assert_int_equal(command.n_items, 1);
    expect_item(&command.items, &items[0]);
    assert_int_equal(buf_reader_left(&command.items), 0);
    assert_false(txn_resolves_take(&in, &command));
    assert_true(txn_command_decode(in.at, buf_reader_left(&in), &command));
    assert_int_equal(command.kind, TXN_PREPARE);
    buf_done(&entry);
}

static void test_truncated_entry(void **state)
{
    struct txn_command command;
    struct buf entry = make_entry();
    for (size_t len = 0; len <= entry.len; len++) {
        struct buf_reader in = buf_reader_of(entry.data, len);
        assert_int_equal(txn_resolves_take(&in, &command), len == entry.len);
        assert_int_equal(buf_reader_left(&in), len == entry.len ? 0 : len);
    }
    buf_done(&entry);
}

/* ROLLBACK TO releases a spilled lock by this number, which must therefore survive a flush. */
static void test_spilled_lock_start(void **state)
{
    struct buf row = {0};
    txn_spill_row(&row, 7, 7, KV_LOCK_UPDATE, 0, NULL, 0);
    assert_int_equal(txn_spill_row_since(row.data, row.len), 7);

    struct datum absent = datum_null(PHYS_INT64);
    row_append(&row, TXN_SPILL_COLUMNS, &absent);
    assert_int_equal(txn_spill_row_since(row.data, row.len), 7);
    buf_done(&row);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_spilled_lock_start),
        cmocka_unit_test(test_both_forms_in_one_list),
        cmocka_unit_test(test_truncated_item),
        cmocka_unit_test(test_stored_bytes),
        cmocka_unit_test(test_resolves_before_command),
        cmocka_unit_test(test_truncated_entry),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
