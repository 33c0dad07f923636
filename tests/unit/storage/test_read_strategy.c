/* test_read_strategy.c: which snapshot a statement gets. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "storage/txn/gateway/read_strategy.h"

#define USING(how) .n_schemas = 1, .use = KV_SNAPSHOT_##how, .can_retry = true
#define QUERY(how) USING(how), .is_read_only = true, .allows_follower = true
#define LOOKUP QUERY(FOR_ONE_SCAN)
#define JOIN QUERY(FOR_SCANS)
#define UPDATE USING(FOR_ONE_SCAN)
#define INSERT USING(UNUSED)
#define STALE .stale = {true, 1}
#define SHARED .shared = &callers_read

#define LOCAL .group_count = 1
#define REMOTE(groups) .group_count = (groups), .is_remote = true, .can_defer = true
#define LEASED REMOTE(1), .lease_ts = 1
#define MOVED REMOTE(1), .has_moved = true
#define REFERENCES .has_reference_leases = true
#define REPLICA .read_index_pays = true
#define REPEATABLE .keeps_snapshot = true

static const struct kv_read callers_read;

static const struct {
    struct kv_statement statement;
    struct read_facts facts;
    enum read_strategy expected;
    bool considers_follower;
} cases[] = {
    /* What the statement must see comes before any saving. */
    {{LOOKUP, SHARED}, {LEASED}, READ_SHARED, false},
    {{LOOKUP, SHARED, STALE}, {LOCAL}, READ_SHARED, false},
    {{LOOKUP, SHARED}, {LOCAL}, READ_SHARED_CHECKED, false},
    {{UPDATE, SHARED}, {REMOTE(1)}, READ_SHARED_CHECKED, false},
    {{LOOKUP, STALE}, {LEASED, REFERENCES}, READ_STALE, false},
    {{LOOKUP, STALE}, {LOCAL, REPEATABLE}, READ_STALE, false},
    {{LOOKUP, STALE, .reads_other_tables = true}, {LOCAL}, READ_STALE, false},
    {{LOOKUP}, {LEASED, REFERENCES, REPEATABLE}, READ_TRANSACTION, false},
    {{INSERT}, {REMOTE(1), REPEATABLE}, READ_TRANSACTION, false},
    {{0}, {REPEATABLE}, READ_TRANSACTION, false},
    {{UPDATE, .reads_latest = true}, {LOCAL, REPEATABLE}, READ_LATEST, false},
    {{UPDATE, .reads_latest = true}, {LOCAL}, READ_LEADERS, false},
    {{LOOKUP, .reads_other_tables = true}, {LEASED, REFERENCES}, READ_ALL_GROUPS, false},
    {{.reads_other_tables = true}, {0}, READ_ALL_GROUPS, false},
    /* Leaders on this node cost no round trip. */
    {{0}, {0}, READ_NO_TABLES, false},
    {{LOOKUP}, {LOCAL}, READ_LEADERS, false},
    {{INSERT}, {LOCAL}, READ_LEADERS, false},
    /* Replicas serve reference tables, and queries in one group. */
    {{LOOKUP}, {LEASED, REFERENCES}, READ_REFERENCE_LEASES, false},
    {{UPDATE}, {REMOTE(2), REFERENCES}, READ_REFERENCE_LEASES, false},
    {{INSERT}, {REMOTE(2), REFERENCES}, READ_WRITE_ONLY, false},
    {{USING(AT_START), .loads_rows = true}, {REMOTE(2), REFERENCES}, READ_LEADERS, false},
    {{JOIN}, {LEASED, REPLICA}, READ_LEASE, true},
    {{LOOKUP, .needs_final = true}, {LEASED}, READ_LEASE, true},
    {{JOIN}, {REMOTE(1), REPLICA}, READ_INDEX, true},
    {{JOIN}, {REMOTE(2), REPLICA}, READ_LEADERS, false},
    {{UPDATE}, {LEASED, REPLICA}, READ_FIRST_SCAN, false},
    /* The first request carries the snapshot if the statement can start again. */
    {{LOOKUP}, {REMOTE(1)}, READ_FIRST_SCAN, true},
    {{LOOKUP}, {REMOTE(3)}, READ_FIRST_SCAN, false},
    {{JOIN}, {REMOTE(1)}, READ_FIRST_SCAN, true},
    {{LOOKUP, .needs_final = true}, {REMOTE(1)}, READ_LEADERS, true},
    {{USING(AT_START)}, {REMOTE(1)}, READ_LEADERS, false},
    {{INSERT, .needs_final = true}, {REMOTE(3)}, READ_WRITE_ONLY, false},
    {{.n_schemas = 1, .use = KV_SNAPSHOT_UNUSED}, {REMOTE(1)}, READ_LEADERS, false},
    {{.n_schemas = 1, .use = KV_SNAPSHOT_FOR_ONE_SCAN}, {REMOTE(1)}, READ_LEADERS, false},
    /* A table with moved ranges may have any number of groups. */
    {{JOIN}, {MOVED, REPLICA}, READ_FIRST_SCAN, false},
    {{JOIN, .needs_final = true}, {MOVED}, READ_LEADERS, false},
    {{UPDATE, .avoids_lock_waits = true}, {MOVED}, READ_LEADERS, false},
    {{INSERT}, {MOVED}, READ_WRITE_ONLY, false},
    /* Older cluster versions have no provisional snapshots. */
    {{UPDATE}, {.group_count = 1, .is_remote = true}, READ_LEADERS, false},
    {{INSERT}, {.group_count = 1, .is_remote = true}, READ_LEADERS, false},
};

static void test_choices(void **state)
{
    uint32_t seen = 0;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        enum read_strategy chosen = read_strategy_choose(&cases[i].statement, &cases[i].facts);
        bool considers = read_strategy_considers_follower(&cases[i].statement, &cases[i].facts);
        assert_non_null(read_strategy_name(chosen));
        if (chosen != cases[i].expected || considers != cases[i].considers_follower)
            fail_msg("case %zu gives %s and %d", i, read_strategy_name(chosen), considers);
        seen |= 1U << chosen;
    }

    assert_int_equal(seen, (2U << READ_WRITE_ONLY) - 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_choices),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
