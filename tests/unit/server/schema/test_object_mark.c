/* Tests pending locks ("marks") on catalog objects: whom they block, how they expire, and how they
 * are numbered. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "server/lock/object_mark.h"

static const struct kv_txn_id a = {1, 1, 7}, b = {2, 1, 7}, c = {1, 1, 8};

enum { LIFE = 1000, TABLE = 20000 };

static bool meets(struct object_marks *m, const struct kv_txn_id *who, uint8_t mode, uint32_t held,
                  mono_ns now)
{
    struct object_mark met;
    return object_marks_find_conflict(m, who, TABLE, mode, held, now, &met);
}

static void test_modes(void **state)
{
    uint32_t share = 1 << KV_SHARE, writes = 1 << KV_ROW_EXCLUSIVE;
    assert_true(object_modes_cover(1 << KV_ACCESS_EXCLUSIVE, KV_SHARE));
    assert_true(object_modes_cover(writes, KV_ACCESS_SHARE));
    /* Another transaction's SHARE lock conflicts with ROW EXCLUSIVE but not with SHARE. */
    assert_false(object_modes_cover(share, KV_ROW_EXCLUSIVE));
    assert_false(object_modes_cover(share, KV_SHARE_UPDATE_EXCLUSIVE));
    assert_false(object_modes_cover(0, KV_ACCESS_SHARE));
    assert_true(object_modes_conflict(writes | 1 << KV_ACCESS_SHARE, KV_SHARE));
    assert_false(object_modes_conflict(share, KV_SHARE));
}

static void test_keeps_out(void **state)
{
    struct object_marks m;
    object_marks_init(&m, 0);
    assert_int_equal(object_marks_any(&m), 0);
    object_marks_put(&m, &a, TABLE, KV_SHARE, LIFE, 0);
    assert_int_equal(object_marks_any(&m), 1);
    assert_true(meets(&m, &b, KV_ROW_EXCLUSIVE, 0, 1));
    assert_false(meets(&m, &b, KV_ACCESS_SHARE, 0, 1));  /* The modes do not conflict. */
    assert_false(meets(&m, &a, KV_ROW_EXCLUSIVE, 0, 1)); /* A mark does not block its owner. */
    /* A transaction may continue only if it holds a lock that the mark is waiting for. */
    assert_false(meets(&m, &b, KV_ROW_EXCLUSIVE, 1 << KV_ROW_EXCLUSIVE, 1));
    assert_true(meets(&m, &b, KV_ROW_EXCLUSIVE, 1 << KV_ACCESS_SHARE, 1));
    /* Dropping a different mode leaves the mark in place. */
    object_marks_drop(&m, &a, TABLE, KV_ACCESS_EXCLUSIVE);
    assert_true(meets(&m, &b, KV_ROW_EXCLUSIVE, 0, 1));
    object_marks_drop(&m, &a, TABLE, KV_SHARE);
    assert_false(meets(&m, &b, KV_ROW_EXCLUSIVE, 0, 1));
    object_marks_done(&m);
}

static void test_late_renewal(void **state)
{
    struct object_marks m;
    const struct object_mark mark = {.owner = a, .oid = TABLE, .mode = KV_SHARE};
    const struct object_mark all = {.owner = a},
                             other = {.owner = c, .oid = TABLE, .mode = KV_SHARE};
    for (int forgets_all = 0; forgets_all < 2; forgets_all++) {
        object_marks_init(&m, 0);
        object_marks_put(&m, &a, TABLE, KV_SHARE, LIFE, 0);
        object_marks_forget(&m, forgets_all ? &all : &mark, LIFE);
        object_marks_renew(&m, &mark, LIFE, 1);
        assert_int_equal(object_marks_any(&m), 0);

        /* A new request of the same transaction is renewed as usual. */
        object_marks_put(&m, &a, TABLE, KV_SHARE, 5, 2);
        object_marks_renew(&m, &mark, LIFE, 3);
        assert_true(meets(&m, &b, KV_ROW_EXCLUSIVE, 0, 6));

        /* A renewal still records a request that this node has missed. */
        object_marks_drop(&m, &a, 0, 0);
        object_marks_renew(&m, &other, LIFE, 7);
        object_marks_renew(&m, &mark, LIFE + LIFE, LIFE);
        assert_int_equal(object_marks_any(&m), 2);
        object_marks_done(&m);
    }
}

static void test_goes_by_itself(void **state)
{
    struct object_marks m;
    struct object_mark mark = {.owner = a, .oid = TABLE, .mode = KV_ACCESS_EXCLUSIVE};
    object_marks_init(&m, 100);
    mark.number = object_marks_put(&m, &a, TABLE, KV_ACCESS_EXCLUSIVE, LIFE, 0);
    assert_true(mark.number > 100);
    assert_int_equal(object_marks_put(&m, &a, TABLE, KV_ACCESS_EXCLUSIVE, LIFE + 500, 500),
                     mark.number); /* A timely renewal keeps the number. */
    assert_true(object_marks_confirm(&m, &mark, LIFE + 499));
    assert_false(object_marks_confirm(&m, &mark, LIFE + 500));
    assert_false(meets(&m, &b, KV_ACCESS_SHARE, 0, LIFE + 500));
    /* An expired mark gets a new number when it is set again, because a user may have started in
     * between. */
    uint64_t again = object_marks_put(&m, &a, TABLE, KV_ACCESS_EXCLUSIVE, 3 * LIFE, 2 * LIFE);
    assert_true(again > mark.number);
    assert_false(object_marks_confirm(&m, &mark, 2 * LIFE));
    object_marks_drop_old(&m, 3 * LIFE);
    assert_int_equal(object_marks_any(&m), 0);
    object_marks_done(&m);
}

/* Strong locks are granted in order. Overtaking removes waiting marks, but not a granted one. */
static void test_turns(void **state)
{
    struct object_marks m;
    struct object_mark mark = {.owner = b, .oid = TABLE, .mode = KV_SHARE}, before[4];
    object_marks_init(&m, 0);
    object_marks_put(&m, &a, TABLE, KV_ACCESS_EXCLUSIVE, LIFE, 0);
    mark.number = object_marks_put(&m, &b, TABLE, KV_SHARE, 2 * LIFE, 0);
    object_marks_put(&m, &c, TABLE, KV_ACCESS_EXCLUSIVE, LIFE, 0);
    assert_int_equal(object_marks_before(&m, &mark, 1, before, 4), 1);
    assert_true(object_txn_same(&before[0].owner, &a) && !before[0].granted);
    assert_true(object_marks_await(&m, &a, TABLE, 1 << KV_ACCESS_SHARE));
    assert_false(object_marks_await(&m, &b, TABLE, 1 << KV_ACCESS_SHARE));
    /* The earlier mark has expired. */
    assert_int_equal(object_marks_before(&m, &mark, LIFE, before, 4), 0);
    struct object_mark first = before[0];
    assert_true(object_marks_confirm(&m, &first, 1));
    assert_int_equal(object_marks_before(&m, &mark, 1, before, 4), 1);
    assert_true(before[0].granted);
    assert_false(object_marks_pass(&m, &b, TABLE, KV_SHARE));
    assert_true(meets(&m, &b, KV_ACCESS_SHARE, 0, 1));
    assert_int_equal(object_marks_any(&m), 2); /* The mark of c was removed. */
    /* The owner starts over, so its mark is no longer granted. */
    object_marks_before(&m, &first, 1, before, 4);
    assert_true(object_marks_pass(&m, &b, TABLE, KV_SHARE));
    assert_false(meets(&m, &b, KV_ACCESS_SHARE, 0, 1));
    assert_false(object_marks_confirm(&m, &first, 1));
    object_marks_done(&m);
}

static void test_owners(void **state)
{
    struct object_marks m;
    struct object_mark *own;
    struct arena arena;
    object_marks_init(&m, 0);
    arena_init(&arena, NULL);
    for (uint32_t oid = TABLE; oid < TABLE + 100; oid++) {
        object_marks_put(&m, &a, oid, KV_SHARE, TASK_FOREVER, 0);
        object_marks_put(&m, &b, oid, KV_SHARE, LIFE, 0);
        object_marks_put(&m, &c, oid, KV_SHARE, TASK_FOREVER, 0);
    }
    assert_int_equal(object_marks_of(&m, 1, &arena, &own), 200);
    object_marks_drop(&m, &a, 0, 0);
    assert_int_equal(object_marks_any(&m), 200);
    assert_true(meets(&m, &a, KV_ROW_EXCLUSIVE, 0, 1));
    object_marks_drop(&m, &c, 0, 0);
    object_marks_drop_old(&m, LIFE);
    assert_int_equal(object_marks_any(&m), 0);
    arena_done(&arena);
    object_marks_done(&m);
}

/* The mark of a commit may outlive its transaction, and must not make a NOWAIT request fail. */
static void test_commit_blocks_no_request(void **state)
{
    struct object_marks m;
    struct object_mark mark = {.owner = b, .oid = TABLE, .mode = KV_ACCESS_EXCLUSIVE}, before[4];
    object_marks_init(&m, 0);
    object_marks_put(&m, &a, TABLE, OBJECT_COMMITTING, LIFE, 0);
    mark.number = object_marks_put(&m, &b, TABLE, mark.mode, LIFE, 0);
    assert_int_equal(object_marks_before(&m, &mark, 1, before, 4), 0);

    uint64_t first = object_marks_last_commit(&m, TABLE, UINT64_MAX, 1);
    uint64_t second = object_marks_put(&m, &c, TABLE, OBJECT_COMMITTING, LIFE, 0);
    assert_in_range(first, 1, mark.number - 1);
    assert_int_equal(object_marks_last_commit(&m, TABLE, UINT64_MAX, 1), second);
    assert_int_equal(object_marks_last_commit(&m, TABLE, second - 1, 1), first);
    assert_int_equal(object_marks_last_commit(&m, TABLE, UINT64_MAX, LIFE), 0);
    object_marks_done(&m);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_modes),        cmocka_unit_test(test_keeps_out),
        cmocka_unit_test(test_late_renewal), cmocka_unit_test(test_goes_by_itself),
        cmocka_unit_test(test_turns),        cmocka_unit_test(test_commit_blocks_no_request),
        cmocka_unit_test(test_owners)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
