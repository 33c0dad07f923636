/* Counts the requests of the backup cache to a mock of an object store, and checks every byte. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

#include "client/backup/backup_cache.h"

enum { FILES = 10, PIECES = 20, PIECE_BYTES = 1001, FILE_BYTES = PIECES * PIECE_BYTES };

struct bucket {
    struct backup_store store;
    uint64_t file_bytes, request_count;
    bool has_corrupt_end;
};

static uint8_t make_byte(uint64_t number, uint64_t at)
{
    return (uint8_t)((number * 31 + at) % 251);
}

static int find_size(struct backup_store *s, uint64_t number, bool fresh, uint64_t *bytes,
                     struct err *err)
{
    *bytes = ((struct bucket *)s)->file_bytes;
    return 0;
}

static int read_file(struct backup_store *s, uint64_t number, uint64_t at, size_t len,
                     struct buf *out, struct err *err)
{
    struct bucket *b = (struct bucket *)s;
    b->request_count++;
    if (b->has_corrupt_end && at + len == b->file_bytes)
        return err_set(err, ERR_DATA_CORRUPTED, "the last byte is corrupt");

    for (size_t i = 0; i < len; i++)
        buf_put_u8(out, make_byte(number, at + i));
    return 0;
}

static void close_bucket(struct backup_store *s)
{
}

static void check_piece(struct backup_store *cache, uint64_t number, uint64_t at)
{
    struct buf bytes = {0};
    struct err err;
    assert_int_equal(cache->ops->read(cache, number, at, PIECE_BYTES, &bytes, &err), 0);
    assert_int_equal(bytes.len, PIECE_BYTES);
    for (size_t i = 0; i < bytes.len; i++)
        assert_int_equal(bytes.data[i], make_byte(number, at + i));
    buf_done(&bytes);
}

/* Reads the files in the order of a restore, with room for the given numbers of them. */
static uint64_t count_requests(struct bucket b, uint64_t memory_count, uint64_t scratch_count)
{
    static const struct backup_store_ops ops = {
        .size = find_size, .read = read_file, .close = close_bucket};
    b.store = (struct backup_store){.ops = &ops, .place = "mock", .endpoint = "mock"};
    struct backup_store *cache = backup_cache_open(&b.store, memory_count * b.file_bytes);
    backup_cache_fill_on_demand(cache, scratch_count * b.file_bytes);

    for (uint64_t at = 0; at < FILE_BYTES; at += PIECE_BYTES)
        for (uint64_t number = FILES; number; number--)
            check_piece(cache, number, at);
    cache->ops->close(cache);
    return b.request_count;
}

static void test_limits(void **state)
{
    struct bucket b = {.file_bytes = FILE_BYTES};
    assert_int_equal(count_requests(b, FILES, 0), FILES);
    assert_int_equal(count_requests(b, 3, FILES - 3), FILES);
    assert_int_equal(count_requests(b, 3, 4), 7 + (FILES - 7) * PIECES);
    assert_int_equal(count_requests(b, 0, 0), FILES * PIECES);
}

static void test_larger_files_need_more_reads(void **state)
{
    assert_int_equal(count_requests((struct bucket){.file_bytes = 600 << 10}, FILES, 0), 2 * FILES);
    assert_int_equal(count_requests((struct bucket){.file_bytes = 20 << 20}, FILES, 0),
                     FILES * PIECES);
}

static void test_corruption_in_unread_part(void **state)
{
    struct bucket b = {.file_bytes = FILE_BYTES + 1, .has_corrupt_end = true};
    assert_int_equal(count_requests(b, FILES, 0), FILES + FILES * PIECES);
}

static void test_unusable_scratch_directory(void **state)
{
    assert_int_equal(setenv("TMPDIR", "/dev/null", 1), 0);
    assert_int_equal(backup_scratch_find_room(), 0);
    assert_int_equal(count_requests((struct bucket){.file_bytes = FILE_BYTES}, 3, FILES),
                     3 + 1 + (FILES - 3) * PIECES);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_limits),
        cmocka_unit_test(test_larger_files_need_more_reads),
        cmocka_unit_test(test_corruption_in_unread_part),
        cmocka_unit_test(test_unusable_scratch_directory),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
