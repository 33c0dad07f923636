/* Tests the choice and the renewal of bucket credentials, with a clock that the test sets. No test
 * opens a connection: the URLs of services are only built and compared. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "client/s3/s3_issuer.h"
#include "client/s3/s3_keys.h"

enum { NOON_S = 1893499200 }; /* 2030-01-01T12:00:00Z */

static char dir[] = "/tmp/cairn-keys-XXXXXX";
static struct s3_keys keys;
static struct err err;

PRINTF_LIKE(2, 3) static void write_file(const char *path, const char *format, ...)
{
    va_list args;
    FILE *file = fopen(path, "we");
    assert_non_null(file);
    va_start(args, format);
    vfprintf(file, format, args);
    va_end(args);
    assert_int_equal(fclose(file), 0);
}

static int reset(void **state)
{
    unlink("config");
    unlink("credentials");
    unlink("output");
    return clearenv() || setenv("PATH", "/usr/bin:/bin", 1) ||
           setenv("AWS_CONFIG_FILE", "config", 1) ||
           setenv("AWS_SHARED_CREDENTIALS_FILE", "credentials", 1);
}

static int open_keys(void)
{
    int rc = s3_keys_init(&keys, "http://127.0.0.1:1", "north", true, &err);
    return rc ? rc : s3_keys_prepare(&keys, NOON_S, &err);
}

static void check_key(const char *key_id)
{
    assert_int_equal(open_keys(), 0);
    assert_string_equal(keys.current.key_id, key_id);
}

static void check_failure(const char *text)
{
    assert_int_not_equal(open_keys(), 0);
    if (!strstr(err.message, text))
        fail_msg("%s", err.message);
    assert_false(strstr(err.message, "hush") || strstr(err.detail, "hush") ||
                 strstr(err.hint, "hush"));
}

static void write_output(const char *key_id, const char *time)
{
    write_file("output",
               "{\"Version\": 1, \"AccessKeyId\": \"%s\", \"SecretAccessKey\": \"hush\", "
               "\"Expiration\": \"2030-01-01T%s\"}\n",
               key_id, time);
}

static void test_order_of_sources(void **state)
{
    static const char pair[] = "aws_secret_access_key = hush\naws_access_key_id";
    check_failure("no credentials");
    setenv("AWS_CONTAINER_CREDENTIALS_FULL_URI", "hush", 1);
    check_failure("FULL_URI is not an allowed URL");
    write_file("config", "[default]\nsso_session = company\n");
    check_failure("sso_session in the AWS profile \"default\" are not supported");
    write_file("config", "[default]\n%s = config\n", pair);
    check_key("config");
    write_file("config",
               "[default]\n%s = config\n[profile p]\n%s = config\ncredential_process = %s", pair,
               pair, "cat \"output\"");
    write_output("process", "13:00:00Z");
    check_key("config");
    setenv("AWS_PROFILE", "p", 1);
    check_key("process");
    write_file("credentials", "[p]\n%s = file\n", pair);
    check_key("file");
    setenv("AWS_WEB_IDENTITY_TOKEN_FILE", "missing", 1);
    check_key("file");
    assert_false(s3_keys_replace(&keys, NOON_S));
    write_file("credentials", "[p]\n%s = corrected\n", pair);
    assert_true(s3_keys_replace(&keys, NOON_S));
    assert_string_equal(keys.current.key_id, "corrected");
    unlink("credentials");
    check_failure("without a role");
    setenv("AWS_ROLE_ARN", "role", 1);
    check_failure("the endpoint of STS");
    setenv("AWS_ACCESS_KEY_ID", "variable", 1);
    setenv("AWS_SECRET_ACCESS_KEY", "hush", 1);
    check_key("variable");
}

static void check_key_at(time_t after_s, const char *key_id)
{
    assert_int_equal(s3_keys_prepare(&keys, NOON_S + after_s, &err), 0);
    assert_string_equal(keys.current.key_id, key_id);
}

static void test_renewal(void **state)
{
    write_file("config", "[default]\ncredential_process = cat output\n");
    write_output("first", "14:00:00.5+01:00");
    check_key("first");
    write_output("second", "12:57:00Z");
    check_key_at(3299, "first");
    check_key_at(3300, "second");
    write_output("third", "14:00:00Z");
    check_key_at(3359, "second"); /* A life of two minutes is renewed after one. */
    check_key_at(3360, "third");
    unlink("output");
    check_key_at(6900, "third"); /* A failed renewal is repeated later. */
    write_output("fourth", "15:00:00Z");
    check_key_at(6929, "third");
    check_key_at(6930, "fourth");
    assert_false(s3_keys_replace(&keys, NOON_S + 7000));
    assert_int_not_equal(s3_keys_prepare(&keys, NOON_S + 10800, &err), 0);
    assert_non_null(strstr(err.message, "already expired"));
}

static void test_failing_process(void **state)
{
    static const char *const cases[][2] = {{"echo hush; echo hush >&2; exit 3", "status 3"},
                                           {"echo hush", "no valid credentials"},
                                           {"yes hush", "more than 64 kB"}};
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        write_file("config", "[default]\ncredential_process = %s\n", cases[i][0]);
        check_failure(cases[i][1]);
    }
}

static bool parse_output(const char *members)
{
    char text[300];
    snprintf(text, sizeof text, "{\"AccessKeyId\": \"a\", \"SecretAccessKey\": \"b\", %s", members);
    return s3_issued_parse(buf_reader_of(text, strlen(text)), S3_ISSUED_BY_PROCESS, &keys.current);
}

static void test_json(void **state)
{
    assert_true(parse_output("\"Version\":1, \"Expiration\": null, \"SessionToken\": "
                             "\"c\\/\\u002B\", \"x\": [{\"AccessKeyId\": \"}\"}, 2]}"));
    assert_string_equal(keys.current.key_id, "a");
    assert_string_equal(keys.current.token, "c/+");
    assert_int_equal(keys.current.expires_at_s, 0);
    assert_false(parse_output("\"Version\": 2}"));
    assert_false(parse_output("\"Version\": 1"));
    assert_false(parse_output("\"Version\": 1, \"SessionToken\": \"c\\r\\nHeader:d\"}"));
    assert_false(parse_output("\"Version\": 1, \"Expiration\": \"2030-01-01T12:00:00\"}"));
}

/* A `wanted` of "" stands for a refusal. */
static void check_container_url(const char *variable, const char *value, const char *wanted)
{
    struct buf url = {0};
    setenv(variable, value, 1);
    assert_int_equal(s3_issuer_find_container(&url, &err) != 0, !*wanted);
    assert_string_equal(buf_text(&url), wanted);
    buf_done(&url);
}

static void test_container_urls(void **state)
{
    static const char full[] = "AWS_CONTAINER_CREDENTIALS_FULL_URI";
    static const char relative[] = "AWS_CONTAINER_CREDENTIALS_RELATIVE_URI";
    static const char *const allowed[] = {"http://127.1.2.3:8/a",     "http://localhost/a",
                                          "http://[::1]:8/a",         "http://169.254.170.23/v1",
                                          "http://[fd00:ec2::23]/v1", "https://keys.invalid/a"};
    static const char *const refused[] = {"http://keys.invalid/", "http://127.0.0.1.invalid/",
                                          "http://192.0.2.1/",    "http://127.0.0.1@keys.invalid/",
                                          "ftp://127.0.0.1/",     "127.0.0.1/a"};
    for (size_t i = 0; i < sizeof allowed / sizeof *allowed; i++)
        check_container_url(full, allowed[i], allowed[i]);
    for (size_t i = 0; i < sizeof refused / sizeof *refused; i++)
        check_container_url(full, refused[i], "");
    check_container_url(relative, "/v2/credentials/a", "http://169.254.170.2/v2/credentials/a");
    check_container_url(relative, "@keys.invalid/", "");
}

static void check_sts_url(const char *store, const char *wanted)
{
    struct buf url = {0};
    struct s3_web_identity identity = {.store_endpoint = store, .region = "north-1"};
    assert_int_equal(s3_issuer_find_sts(&identity, &url, &err) != 0, !*wanted);
    assert_string_equal(buf_text(&url), wanted);
    buf_done(&url);
}

static void test_sts_urls(void **state)
{
    check_sts_url("https://s3.amazonaws.com.invalid", "");
    setenv("AWS_ENDPOINT_URL", "https://store.invalid", 1);
    check_sts_url("https://store.invalid", "https://store.invalid");
    check_sts_url("https://s3.north-1.amazonaws.com/", "https://sts.north-1.amazonaws.com");
    setenv("AWS_ENDPOINT_URL_STS", "https://sts.invalid", 1);
    check_sts_url("https://s3.north-1.amazonaws.com", "https://sts.invalid");
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test_setup(test_order_of_sources, reset),
                                       cmocka_unit_test_setup(test_renewal, reset),
                                       cmocka_unit_test_setup(test_failing_process, reset),
                                       cmocka_unit_test_setup(test_json, reset),
                                       cmocka_unit_test_setup(test_container_urls, reset),
                                       cmocka_unit_test_setup(test_sts_urls, reset)};
    if (!mkdtemp(dir) || chdir(dir))
        return 1;
    int failed = cmocka_run_group_tests(tests, NULL, NULL);
    return reset(NULL) || rmdir(dir) || failed;
}
