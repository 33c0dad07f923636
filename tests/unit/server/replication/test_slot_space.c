/* Checks that a slot is given up only if that helps a majority of a group's replicas. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "server/replication/slot_space.h"

#define MB (UINT64_C(1) << 20)

/* Each letter is a replica that is roomy, full, small, full without a journal, or down. */
static enum slot_shortage judge(const char *letters, uint64_t lag_bytes, bool limits_share)
{
    static const char kinds[] = "rfse";
    static const struct slot_disk disks[] = {{9000 * MB, 1000 * MB, 100 * MB},
                                             {0, 1000 * MB, 100 * MB},
                                             {400 * MB, 50 * MB, 100 * MB},
                                             {0, 1000 * MB, 2 * MB}};
    const struct slot_disk *replicas[5];
    uint32_t count = 0;
    for (; letters[count]; count++) {
        const char *kind = strchr(kinds, letters[count]);
        replicas[count] = kind ? &disks[kind - kinds] : NULL;
    }
    return slot_space_judge(replicas, count, lag_bytes, limits_share);
}

static void test_minority_costs_no_slot(void **state)
{
    assert_int_equal(judge("frr", 100 * MB, true), SLOT_FITS);
    assert_int_equal(judge("ffrrr", 100 * MB, true), SLOT_FITS);
    assert_int_equal(judge("srd", 100 * MB, true), SLOT_FITS);
}

static void test_majority_gets_room(void **state)
{
    assert_int_equal(judge("f", 100 * MB, true), SLOT_FILLS_DISK);
    assert_int_equal(judge("ffr", 100 * MB, false), SLOT_FILLS_DISK);
    assert_int_equal(judge("frd", 100 * MB, true), SLOT_FILLS_DISK);
    assert_int_equal(judge("ssr", 100 * MB, true), SLOT_EXCEEDS_SHARE);
    assert_int_equal(judge("ssr", 100 * MB, false), SLOT_FITS);
}

static void test_useless_loss_is_avoided(void **state)
{
    assert_int_equal(judge("fdd", 100 * MB, true), SLOT_FITS);
    assert_int_equal(judge("eee", 100 * MB, true), SLOT_FITS);
    assert_int_equal(judge("fff", 40 * MB, true), SLOT_FITS);   /* A slower slot goes first. */
    assert_int_equal(judge("rrr", 5000 * MB, true), SLOT_FITS); /* Other nodes hold the rest. */
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_minority_costs_no_slot),
        cmocka_unit_test(test_majority_gets_room),
        cmocka_unit_test(test_useless_loss_is_avoided),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
