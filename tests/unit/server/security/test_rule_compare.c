/* Tests the comparison of login rules, with examples and against the matching of single clients. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "base/buf.h"
#include "base/hash.h"
#include "server/security/auth/rule_compare.h"

static bool is_of_staff(const void *role, const char *of)
{
    return strcmp(role, of) == 0 || (strcmp(role, "ann") == 0 && strcmp(of, "staff") == 0);
}

static struct database_rules parse(const char *text, const char *role, const char *database,
                                   struct arena *arena)
{
    struct rule *rules;
    struct err err;
    assert_int_equal(hba_parse(text, arena, &rules, &err), 0);
    return (struct database_rules){
        .rules = rules,
        .maps = "",
        .client = {.role = role, .database = database, .is_member = is_of_staff, .arg = role}};
}

/* Returns the line that is wider for ann in the database "copy" than in "app", or 0. */
static uint32_t wider_line(const char *text, const char *maps_of_copy)
{
    struct arena arena;
    arena_init(&arena, NULL);
    struct database_rules copy = parse(text, "ann", "copy", &arena);
    struct database_rules original = parse(text, "ann", "app", &arena);
    copy.maps = maps_of_copy;

    const struct rule *wider = rule_compare_find_wider(&copy, &original);
    uint32_t line = wider ? wider->line : 0;
    arena_done(&arena);
    return line;
}

static void test_examples(void **state)
{
    static const struct {
        const char *text;
        uint32_t line;
    } examples[] = {
        {RULES_DEFAULT, 0},
        {"host app +staff all reject\nhost all all all trust", 2},
        {"host app bob all reject\nhost all all all trust", 0},
        {"host app ann all reject\nhost copy all all reject\nhost all all all trust", 0},
        {"hostssl app all all cert\nhostssl copy all all md5", 2},
        {"hostssl app all all md5 clientcert=verify-full\nhostssl copy all all md5", 2},
        {"hostssl app all all md5\nhost copy all all md5", 2},
        {"hostssl app all all md5\nhostnossl app all all md5\nhost copy all all md5", 0},
        {"host app all 192.0.2.0/25 md5\nhost copy all 192.0.2.0/24 md5", 2},
        {"host app all 192.0.2.0/24 md5\nhost copy all 192.0.2.0/25 md5", 0},
        {"host app all ::/0 md5\nhost copy all 192.0.2.0/24 md5", 2},
        {"host app all 192.0.2.0/25 reject\nhost app all all md5\n"
         "host copy all 192.0.2.128/25 md5",
         0},
        {"host app all all trust\nhost copy all samehost md5", 0},
        {"host app,copy all 127.0.0.1/32 trust\nhost app all 127.0.0.1/32 reject\n"
         "host all all all md5",
         3},
        {"local app all peer-or-scram\nlocal copy all peer", 0},
        {"local app all peer\nlocal copy all peer-or-scram", 2},
    };
    for (size_t i = 0; i < sizeof examples / sizeof *examples; i++)
        assert_int_equal(wider_line(examples[i].text, ""), examples[i].line);

    assert_int_equal(wider_line("local all all peer map=people", ""), 0);
    assert_int_equal(wider_line("local all all peer map=people", "people eve ann"), 1);
}

static uint64_t draws;
#define DRAW(...)                                                                                  \
    (const char *[]){__VA_ARGS__}[hash_u64(++draws, 1) %                                           \
                                  (sizeof(const char *[]){__VA_ARGS__} / sizeof(char *))]

static bool admits_more(const struct database_rules *copy, const struct database_rules *original,
                        struct rule_client client)
{
    client.database = copy->client.database;
    const struct rule *now = hba_match(copy->rules, &client);
    client.database = original->client.database;
    const struct rule *before = hba_match(original->rules, &client);

    bool was_open = before && before->method == RULE_TRUST;
    return now && now->method != RULE_REJECT && !was_open &&
           (!before || before->method != now->method);
}

static void test_no_client_gains(void **state)
{
    uint32_t accepted = 0, refused = 0;
    for (int round = 0; round < 5000; round++) {
        struct buf text = {};
        for (int line = 0; line < 5; line++) {
            buf_printf(&text, "%s ", DRAW("host", "host", "hostssl", "hostnossl"));
            buf_printf(&text, "%s ", DRAW("all", "app", "copy", "app,copy", "sameuser"));
            buf_printf(&text, "%s ", DRAW("all", "all", "ann", "+staff", "copy"));
            buf_printf(
                &text, "%s ",
                DRAW("all", "samehost", "192.0.2.0/24", "192.0.2.0/25", "::/0", "127.0.0.1/32"));
            buf_printf(&text, "%s\n", DRAW("reject", "trust", "md5", "password"));
        }

        struct arena arena;
        arena_init(&arena, NULL);
        const char *role = DRAW("ann", "bob", "copy");
        struct database_rules copy = parse(buf_text(&text), role, "copy", &arena);
        struct database_rules original = parse(buf_text(&text), role, "app", &arena);
        struct rule_client client = copy.client;
        assert_null(rule_compare_find_wider(&original, &original));

        bool is_wider = rule_compare_find_wider(&copy, &original);
        refused += is_wider;
        accepted += !is_wider;
        for (int i = 0; !is_wider && i < 64; i++) {
            client.has_tls = i & 1;
            client.is_here = i & 2;
            const char *address =
                DRAW("192.0.2.1", "192.0.2.200", "127.0.0.1", "198.51.100.1", "2001:db8::1");
            assert_true(rule_address_parse(address, client.address));
            assert_false(admits_more(&copy, &original, client));
        }
        arena_done(&arena);
        buf_done(&text);
    }
    assert_true(accepted > 1000 && refused > 500);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_examples),
                                       cmocka_unit_test(test_no_client_gains)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
