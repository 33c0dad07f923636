/* Every setting of PostgreSQL that Cairn does not read has a class. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "server/session/pg_setting.h"

static void test_every_ignored_setting_has_a_class(void **state)
{
    struct arena arena;
    uint32_t ignored_count = 0;
    arena_init(&arena, NULL);

    for (enum pg_version version = PG_15; version < PG_VERSION_COUNT; version++) {
        const struct setting_line *lines = NULL;
        uint32_t count = setting_lines(&arena, version, &lines);
        for (const struct setting_line *line = lines; line < lines + count; line++) {
            if (!line->pg)
                continue;
            bool is_read = line->info || pg_setting_effect(line->pg);
            bool is_ignored = !is_read && line->pg->info.when != WHEN_FIXED;
            if (is_ignored != (line->pg->class != PG_CLASS_NONE))
                fail_msg("%s %s", line->name, is_ignored ? "needs a class" : "needs no class");
            ignored_count += is_ignored;
        }
    }

    assert_true(ignored_count > 500);
    arena_done(&arena);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_every_ignored_setting_has_a_class)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
