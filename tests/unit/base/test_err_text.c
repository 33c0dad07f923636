/* Tests the long texts of errors: their boundaries, copies, lifetimes and encoding. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/err_text.h"
#include "base/rpc/rpc_int.h"
#include "base/utf8.h"

/* Returns a text of `len` bytes, mostly in characters of three bytes. */
static struct buf make_text(size_t len)
{
    struct buf text = {0};
    buf_put(&text, "ab", len % 3);
    while (text.len < len)
        buf_put_text(&text, "\xe2\x82\xac");
    return text;
}

static void expect_text(const struct err *err, enum err_field field, const char *wanted)
{
    struct buf scratch = {0};
    assert_string_equal(err_text_get(err, field, &scratch), wanted);
    buf_done(&scratch);
}

static void test_every_length_reaches_another_node(void **state)
{
    for (size_t len = 0; len < 600; len++) {
        struct buf text = make_text(len), wire = {0};
        struct err sent, received;
        err_set(&sent, ERR_RAISE_EXCEPTION, "%s", buf_text(&text));
        for (enum err_field field = ERR_FIELD_DETAIL; field < ERR_FIELD_COUNT; field++)
            err_text_set(&sent, field, buf_text(&text));
        assert_int_equal(utf8_valid_prefix(sent.hint, strlen(sent.hint)), strlen(sent.hint));
        assert_int_equal(err_text_stored_bytes() > 0, len >= sizeof sent.table_name);
        rpc_err_store(&wire, &sent);
        err_text_release(&sent);
        assert_int_equal(rpc_err_load(wire.data, wire.len, &received), ERR_RAISE_EXCEPTION);
        for (enum err_field field = 0; field < ERR_FIELD_COUNT; field++)
            expect_text(&received, field, buf_text(&text));
        err_text_release(&received);
        assert_int_equal(err_text_stored_bytes(), 0);
        buf_done(&text);
        buf_done(&wire);
    }
}

static void test_copies_keep_their_context(void **state)
{
    struct err err = {0};
    struct buf wanted = {0};
    for (int i = 0; i < 200; i++) {
        struct err copy = err;
        err_text_add_context(&copy, "other");
        expect_text(&err, ERR_FIELD_CONTEXT, buf_text(&wanted));
        err_text_add_context(&err, "line");
        buf_put_text(&wanted, i ? "\nline" : "line");
        expect_text(&err, ERR_FIELD_CONTEXT, buf_text(&wanted));
    }
    err.where[0] = 0;
    expect_text(&err, ERR_FIELD_CONTEXT, "");
    buf_done(&wanted);
}

static void test_only_unpinned_texts_are_evicted(void **state)
{
    struct buf text = make_text(1 << 20);
    struct err pinned, dropped, other;
    err_set(&pinned, ERR_RAISE_EXCEPTION, "%s", buf_text(&text));
    err_set(&dropped, ERR_RAISE_EXCEPTION, "%s", buf_text(&text));
    assert_true(err_text_pin(&pinned) >= text.len);
    err_text_release(&pinned);
    for (size_t bytes = 0; bytes <= ERR_TEXT_STORE_BYTES; bytes += text.len)
        err_text_set(&other, ERR_FIELD_DETAIL, buf_text(&text));
    assert_true(err_text_stored_bytes() <= ERR_TEXT_STORE_BYTES);
    expect_text(&pinned, ERR_FIELD_MESSAGE, buf_text(&text));
    expect_text(&dropped, ERR_FIELD_MESSAGE, dropped.message);
    assert_string_equal(strchr(dropped.message, '.'), "...");
    err_text_unpin(&pinned);
    buf_done(&text);
}

static void test_the_limit_is_visible(void **state)
{
    struct buf text = make_text(ERR_TEXT_BYTES_MAX + 1), got = {0};
    struct err err = {0};
    err_text_add_context(&err, buf_text(&text));
    assert_true(err_text_is_context_full(&err));
    err_text_add_context(&err, "line");
    assert_string_equal(strchr(err_text_get(&err, ERR_FIELD_CONTEXT, &got), '.'), "...");
    assert_int_equal(utf8_valid_prefix(got.data, got.len), got.len);
    buf_done(&text);
    buf_done(&got);
}

static void test_malformed_lists_are_rejected(void **state)
{
    static const uint8_t lists[][7] = {
        {10, 1, 0, 0}, {1, 0, 0}, {1, 1, 'x', 0}, {1, 99}, {1, 1, 0, 1, 1, 0, 0}};
    for (size_t i = 0; i < sizeof lists / sizeof *lists; i++) {
        struct buf_reader in = buf_reader_of(lists[i], sizeof lists[i]);
        err_text_decode(&in, &(struct err){0});
        assert_true(in.bad);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_every_length_reaches_another_node),
        cmocka_unit_test(test_copies_keep_their_context),
        cmocka_unit_test(test_only_unpinned_texts_are_evicted),
        cmocka_unit_test(test_the_limit_is_visible),
        cmocka_unit_test(test_malformed_lists_are_rejected),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
