/* Tests which texts count as secret, and what remains of them. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "base/mem.h"
#include "base/password_text.h"

static const char *const secrets[][2] = {
    {"CREATE ROLE a PASSWORD 'plum'", "CREATE ROLE a PASSWORD ?"},
    {"alter user a password/* c */E'plum'", "alter user a password ?"},
    {"ALTER ROLE a PASSWORD \"plum\"", "ALTER ROLE a PASSWORD ?"},
    {"ALTER ROLE a PASSWORD plum", "ALTER ROLE a PASSWORD ?"},
    {"-- c\nCREATE USER a IDENTIFIED BY 'plum'", "-- c\nCREATE USER a IDENTIFIED BY ?"},
    {"ALTER ROLE a VALID UNTIL '2030-1-1' PASWORD $$plum$$", "ALTER ROLE a VALID UNTIL ?"},
    {"SELECT format('%s PASSWORD %L', c, 'plum')", "SELECT format(?"},
    {"DO $$ DECLARE p text := 'plum'; BEGIN EXECUTE 'ALTER ROLE a PASSWORD ' || p; END $$", "DO ?"},
    {"CALL add_user(new_password => 'plum')", "CALL add_user(new_password ?"},
    {"UPDATE t SET \"password\" = crypt('plum', s)", "UPDATE t SET \"password ?"},
    {"SELECT f('host=a password=plum')", "SELECT f(?"},
    {"ALTER SYSTEM SET login_rules = 'ldapbindpasswd=plum'", "ALTER SYSTEM SET login_rules = ?"},
    {"SELECT 'issuer=https://a client_secret=plum'", "SELECT ?"},
    {"\\c postgresql://a:plum@b/c", "\\c postgresql:?"},
};

static void hides_passwords(void **state)
{
    for (size_t i = 0; i < sizeof secrets / sizeof *secrets; i++) {
        char *text = mem_strdup(secrets[i][0]);
        assert_true(password_text_is_secret(text, strlen(text)));
        password_text_hide(text);
        assert_string_equal(text, secrets[i][1]);
        free(text);
    }
}

/* Each prefix has an allocation of its exact size, so that a sanitizer sees a read past its end. */
static void accepts_truncated_texts(void **state)
{
    for (size_t i = 0; i < sizeof secrets / sizeof *secrets; i++)
        for (size_t len = 1; len < strlen(secrets[i][0]); len++) {
            char *text = memcpy(mem_alloc(len), secrets[i][0], len);
            assert_false(password_text_is_secret(text, len) && len < strlen("password"));
            text[len - 1] = 0;
            password_text_hide(text);
            assert_null(strstr(text, "pl"));
            free(text);
        }
}

static void keeps_other_texts(void **state)
{
    static const char *const texts[] = {
        "",
        "SELECT \"u\".\"password\", password::text FROM u WHERE name = 'ada'",
        "UPDATE u SET password = $1 WHERE kind = 'password_reset'",
        "ALTER ROLE a SET password_encryption = 'scram-sha-256'",
        "CREATE ROLE a VALID UNTIL 'infinity'; SELECT 'b'",
        "SELECT 'https://example.com:8080/a@b', 'postgresql://a@b:1/c'",
    };
    for (size_t i = 0; i < sizeof texts / sizeof *texts; i++)
        assert_false(password_text_is_secret(texts[i], strlen(texts[i])));
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(hides_passwords),
                                       cmocka_unit_test(accepts_truncated_texts),
                                       cmocka_unit_test(keeps_other_texts)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
