/* The list-append checker finds each kind of anomaly, and accepts what a level allows. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "tests/sim/cluster/list_history.h"

enum { TXNS_MAX = 10 };

/* Plays one event at the time `now`, and returns the rest of the script. */
static const char *play_event(struct list_history *h, const char *at, uint64_t now)
{
    char list[40] = "";
    char kind = at[0];
    uint32_t txn = (uint32_t)(at[1] - '0');
    uint32_t key = kind == '=' ? txn : (uint32_t)(at[2] - '0');
    const char *end = at + strcspn(at, ",");
    const char *open = memchr(at, '[', (size_t)(end - at));
    if (open)
        memcpy(list, open + 1, strcspn(open + 1, "]"));
    if (kind == '=') {
        list_history_set_final(h, key, list);
    } else if (kind == 'c' || kind == 'x') {
        h->txns[txn].outcome = kind == 'c' ? LIST_COMMITTED : LIST_ABORTED;
        h->txns[txn].end_ns = now;
    } else if (kind == 'u') {
        list_history_undo(h, txn, 0);
    } else if (kind == 's') {
        h->txns[txn].staleness_ns = key;
    } else {
        if (strchr("abrl", kind))
            list_history_statement(h, txn, now);
        uint32_t op = kind == 'b' ? 0 : list_history_add(h, txn, key, kind == 'a');
        if (open)
            list_history_see(h, op, list, now);
        h->ops[op].is_locking = kind == 'l';
    }
    return *end ? end + 2 : end;
}

/* A script is a list of events, which take one unit of time each. T is a transaction, K a key, and
 * the operations are numbered from 1.
 *
 *     aTK     append                 cT      commit
 *     rTK[L]  read the list L        xT      abort
 *     lTK[L]  read with a lock       uT      roll back everything so far
 *     bT      begin a statement      sTN     allow a staleness of N
 *     +TK[L]  read in that statement =K[L]   the final list
 */
static void expect(const char *anomaly, enum list_isolation isolation, const char *script)
{
    struct list_history h;
    list_history_init(&h);
    for (int i = 1; i < TXNS_MAX; i++)
        list_history_begin(&h, isolation);
    for (uint64_t now = 1; *script; now++)
        script = play_event(&h, script, now);
    assert_int_equal(list_history_check(&h), !anomaly[0]);
    h.failure[strcspn(h.failure, ":")] = 0;
    assert_string_equal(h.failure, anomaly);
    list_history_done(&h);
}

static void test_final_lists(void **state)
{
    expect("", LIST_READ_COMMITTED, "a11, c1, a21, a31, a41, x4, =1[1 2]");
    expect("lost write", LIST_READ_COMMITTED, "a11, c1");
    expect("lost write", LIST_READ_COMMITTED, "a11, a12, =1[1]");
    expect("duplicate", LIST_READ_COMMITTED, "a11, c1, =1[1 1]");
    expect("aborted write", LIST_READ_COMMITTED, "a11, x1, =1[1]");
    expect("aborted write", LIST_READ_COMMITTED, "a11, u1, c1, =1[1]");
    expect("reordered writes", LIST_READ_COMMITTED, "a11, a11, c1, =1[2 1]");
}

static void test_single_reads(void **state)
{
    expect("", LIST_READ_COMMITTED, "a11, r11[1], u1, r11[], a11, r11[4], x1");
    expect("own write missed", LIST_READ_COMMITTED, "a11, r11[], x1");
    expect("aborted read", LIST_READ_COMMITTED, "a11, r21[1], x1");
    expect("aborted read", LIST_READ_COMMITTED, "a11, u1, r11[1], c1");
    expect("intermediate read", LIST_READ_COMMITTED, "a11, a11, r21[1], c1, =1[1 2]");
    expect("incompatible order", LIST_READ_COMMITTED, "a11, a21, r31[2], c1, c2, =1[1 2]");
}

static void test_real_time(void **state)
{
    expect("stale read", LIST_READ_COMMITTED, "a11, c1, r21[], =1[1]");
    expect("stale read", LIST_READ_COMMITTED, "a11, r21[1], r31[], c1, =1[1]");
    expect("stale read", LIST_READ_COMMITTED, "a11, c1, a21, c2, =1[2 1]");
    expect("", LIST_REPEATABLE_READ, "r22[], a11, c1, r21[], =1[2]");
    expect("", LIST_READ_COMMITTED, "a11, c1, s22, r21[], =1[1]");
    expect("stale read", LIST_READ_COMMITTED, "a11, c1, s21, r21[], =1[1]");
}

static void test_cycles(void **state)
{
    const char *read_skew = "r11[], a21, a22, c2, r12[3], c1, =1[2], =2[3]";
    expect("", LIST_READ_COMMITTED, read_skew);
    expect("snapshot cycle", LIST_REPEATABLE_READ, read_skew);

    const char *unseen_overwrite = "r11[], a21, c2, a11, c1, =1[2 3]";
    expect("", LIST_READ_COMMITTED, unseen_overwrite);
    expect("snapshot cycle", LIST_REPEATABLE_READ, unseen_overwrite);
    expect("snapshot cycle", LIST_READ_COMMITTED, "l11[], a21, c2, a11, c1, =1[2 3]");

    const char *write_skew = "r11[], r22[], a12, a21, c1, c2, =1[4], =2[3]";
    expect("", LIST_REPEATABLE_READ, write_skew);
    expect("serialization cycle", LIST_SERIALIZABLE, write_skew);

    /* Crossed writes, a statement that sees half of a commit, and a later one that does. */
    expect("snapshot cycle", LIST_READ_COMMITTED, "a11, a22, a12, a21, c1, c2, =1[1 4], =2[2 3]");
    expect("snapshot cycle", LIST_READ_COMMITTED, "a11, a12, b2, +21[], +22[2], c1, =1[1], =2[2]");
    expect("snapshot cycle", LIST_READ_COMMITTED, "a11, a12, r22[2], r21[], c1, =1[1], =2[2]");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_final_lists),
        cmocka_unit_test(test_single_reads),
        cmocka_unit_test(test_real_time),
        cmocka_unit_test(test_cycles),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
