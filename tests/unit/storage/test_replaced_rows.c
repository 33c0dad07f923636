/* test_replaced_rows.c: what a leader forgets first when its log of replaced rows is full. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "storage/txn/group/replaced_rows.h"

enum { LOG_BYTES_MAX = 16 << 20, KEY_BYTES = 64 << 10, COMMITS = 2 * LOG_BYTES_MAX / KEY_BYTES };

static const uint8_t key_bytes[KEY_BYTES];
static const struct replaced_key key = {1, key_bytes, KEY_BYTES};

static void commit_reuse(struct replaced_log *log, hlc_time ts)
{
    struct replaced_rows *rows = NULL;
    replaced_rows_add(&rows, key, (struct replaced_row){.seq = 1}, NULL, 0);
    replaced_log_add(log, rows, ts);
}

static hlc_time find_first_reuse(const struct replaced_log *log)
{
    hlc_time ts = 0;
    assert_non_null(replaced_log_find(log, key, 0, &ts));
    return ts;
}

static void histories_do_not_evict_reused_keys(void **state)
{
    struct replaced_log log;
    replaced_log_init(&log);
    commit_reuse(&log, 1);
    for (hlc_time ts = 2; ts <= COMMITS; ts++) {
        struct replaced_rows *rows = NULL;
        struct key_occupant occupant = {.departure_seq = 1};
        replaced_rows_add_history(&rows, key, (struct move_history){&occupant, 1});
        replaced_log_add(&log, rows, ts);
    }
    assert_int_equal(find_first_reuse(&log), 1);
    assert_null(replaced_log_find_history(&log, key, 2));
    assert_non_null(replaced_log_find_history(&log, key, COMMITS));

    for (hlc_time ts = 1; ts <= COMMITS; ts++)
        commit_reuse(&log, COMMITS + ts);
    assert_true(find_first_reuse(&log) > COMMITS);
    assert_true(log.size_bytes <= LOG_BYTES_MAX);

    replaced_log_expire(&log, HLC_MAX);
    assert_int_equal(log.size_bytes, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(histories_do_not_evict_reused_keys)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
