/* Tests backup files without a cluster. It reads a random history at every point in time, corrupts
 * every byte, truncates, removes and swaps files, and parses timestamps as users type them. */
#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include <cmocka.h>

#include "base/prng.h"
#include "client/backup/backup.h"
#include "client/backup/backup_merge.h"
#include "client/backup/backup_text.h"

enum { KEYS = 20, STEP = 3, FILES = 2 * BACKUP_MERGE_WAYS + 5, STORAGE = 100 };

static char dir[200];
/* The kind of write for each timestamp and key, or 0 if there was none. */
static uint8_t kinds[FILES * STEP + 1][KEYS];

static void write_file(struct backup_chain *chain, struct prng *prng)
{
    struct err err;
    struct backup_file file = {.ts = (chain->n_files + 1) * STEP,
                               .from = chain->n_files * STEP + 1,
                               .has_segments = chain->n_files >= 2};
    struct backup_writer w = {.file = &file}, spool = {.file = &file, .is_spool = true};
    struct backup_writer *rows = file.has_segments ? &spool : &w;
    assert_int_equal(backup_chain_begin(chain, &file, &err), 0);
    backup_writer_begin_run(rows, STORAGE, 0);
    for (int k = 0; k < KEYS; k++) {
        for (hlc_time ts = file.ts; ts >= file.from; ts--) {
            uint8_t key = (uint8_t)k, kind = prng_below(prng, 3) ? HISTORY_PUT : HISTORY_DELETE;
            struct history_version v = {kind,           ts, &key,
                                        (uint8_t *)&ts, 1,  kind == HISTORY_PUT ? 8 : 0};
            if (chain->n_files && prng_below(prng, 1 + k * k))
                continue;
            kinds[ts][k] = kind;
            assert_int_equal(backup_writer_add(rows, &v, &err), 0);
        }
    }
    enum backup_run_kind kind = chain->n_files ? BACKUP_CHANGES : BACKUP_BASE;
    assert_int_equal(file.has_segments ? backup_writer_add_segment(&w, &spool, kind, &err)
                                       : backup_writer_end_run(&w, kind, &err),
                     0);
    backup_writer_done(&spool);
    assert_int_equal(backup_writer_finish(&w, &err), 0);
    assert_int_equal(backup_chain_commit(chain, &err), 0);
    backup_chain_end(chain);
    backup_writer_done(&w);
}

static void make_chain(struct backup_chain *chain, size_t n_files)
{
    struct err err;
    struct prng prng;
    const char *tmp = getenv("TMPDIR");
    prng_init(&prng, 1);
    memset(kinds, 0, sizeof kinds);
    snprintf(dir, sizeof dir, "%s/backup-XXXXXX", tmp ? tmp : P_tmpdir);
    assert_non_null(mkdtemp(dir));
    struct backup_store *store = backup_dir_open(dir);
    assert_int_equal(store->ops->lock(store, &err), 0);
    store->read_ahead_bytes = 100;
    assert_int_equal(backup_chain_open(chain, store, &err), 0);
    while (chain->n_files < n_files)
        write_file(chain, &prng);
}

static const char *path_of(struct backup_chain *chain, const char *name)
{
    return arena_printf(&chain->arena, "%s/%s", dir, name);
}

static void remove_chain(struct backup_chain *chain)
{
    for (size_t i = 0; i < chain->n_files; i++)
        unlink(chain->files[i]->path);
    unlink(path_of(chain, "lock"));
    backup_chain_close(chain);
    assert_int_equal(rmdir(dir), 0);
}

static void check_moment(const struct backup_chain *chain, hlc_time moment)
{
    const struct backup_run *run =
        backup_chain_run(chain, chain->files[(moment - 1) / STEP], STORAGE, 0);
    const struct history_version *row;
    struct backup_merge *merge;
    struct err err;
    assert_int_equal(backup_merge_open(run, moment, &merge, &err), 0);
    for (int k = 0; k < KEYS; k++) {
        hlc_time ts = moment;
        while (!kinds[ts][k])
            ts--;
        if (kinds[ts][k] == HISTORY_DELETE)
            continue;
        assert_int_equal(backup_merge_next(merge, &row, &err), 0);
        assert_true(row && *row->key == k && load_le64(row->row) == ts);
    }
    assert_int_equal(backup_merge_next(merge, &row, &err), 0);
    assert_null(row);
    backup_merge_close(merge);
}

static void test_every_moment(void **state)
{
    struct backup_chain chain;
    make_chain(&chain, FILES);
    for (hlc_time moment = 1; moment <= FILES * STEP; moment++)
        check_moment(&chain, moment);
    remove_chain(&chain);
}

static int verify(void)
{
    struct backup_job job = {0};
    struct err err;
    assert_int_equal(backup_chain_open(&job.chain, backup_dir_open(dir), &err), 0);
    int rc = backup_verify(&job, &err);
    backup_chain_close(&job.chain);
    return rc;
}

/* Opens the chain again. Returns how many files it has, and checks how many of them were read. */
static size_t reopen(size_t read_count)
{
    struct backup_chain chain;
    struct err err;
    assert_int_equal(backup_chain_open(&chain, backup_dir_open(dir), &err), 0);
    size_t count = chain.n_files;
    for (size_t i = 0; i < count; i++)
        read_count -= !chain.files[i]->is_from_summary;
    assert_int_equal(read_count, 0);
    check_moment(&chain, count * STEP);
    backup_chain_close(&chain);
    return count;
}

static void damage_checksum(const struct backup_file *f)
{
    int fd = open(f->path, O_WRONLY);
    assert_int_equal(pwrite(fd, "harm", 4, (off_t)f->size_bytes - 4), 4);
    close(fd);
}

static void test_summary(void **state)
{
    struct backup_chain chain;
    make_chain(&chain, FILES);
    assert_int_equal(reopen(FILES - BACKUP_SUMMARY_FILES + 2), FILES);
    assert_int_equal(verify(), 0);
    damage_checksum(chain.files[100]);
    assert_int_equal(reopen(FILES - BACKUP_SUMMARY_FILES + 2), FILES);
    assert_int_equal(verify(), ERR_DATA_CORRUPTED);
    assert_int_equal(truncate(chain.files[90]->path, 100), 0);
    assert_int_equal(reopen(1), 90);
    unlink(chain.files[80]->path);
    assert_int_equal(reopen(1), 80);
    damage_checksum(chain.files[BACKUP_SUMMARY_FILES - 1]);
    assert_int_equal(reopen(80), 80);
    remove_chain(&chain);
}

static void test_fragmentation(void **state)
{
    struct backup_chain chain;
    make_chain(&chain, 3);
    assert_int_equal(chain.full_bytes, chain.files[0]->size_bytes);
    assert_int_equal(chain.later_run_count, 2);
    assert_false(backup_chain_is_fragmented(&chain));
    remove_chain(&chain);
    struct backup_chain week = {.n_files = 120960, .later_run_count = 1209600};
    week.full_bytes = UINT64_C(300) << 30;
    assert_false(backup_chain_is_fragmented(&week));
    week.full_bytes = UINT64_C(50) << 30;
    assert_true(backup_chain_is_fragmented(&week));
}

static void test_every_byte(void **state)
{
    struct backup_chain chain;
    make_chain(&chain, 3);
    for (size_t i = 0; i < chain.n_files; i++) {
        int fd = open(chain.files[i]->path, O_RDWR);
        for (off_t at = 0; at < (off_t)chain.files[i]->size_bytes; at++) {
            uint8_t byte;
            assert_int_equal(pread(fd, &byte, 1, at), 1);
            assert_int_equal(pwrite(fd, &(uint8_t){byte ^ 1 << at % 8}, 1, at), 1);
            assert_int_not_equal(verify(), 0);
            assert_int_equal(pwrite(fd, &byte, 1, at), 1);
        }
        close(fd);
    }
    assert_int_equal(verify(), 0);
    remove_chain(&chain);
}

static void test_lost_and_cut(void **state)
{
    struct backup_chain chain;
    make_chain(&chain, 3);
    unlink(chain.files[1]->path);
    assert_int_equal(verify(), ERR_IO_ERROR);
    rename(chain.files[2]->path, chain.files[1]->path);
    assert_int_equal(verify(), ERR_DATA_CORRUPTED);
    unlink(chain.files[1]->path);
    off_t size = (off_t)chain.files[0]->size_bytes;
    for (off_t len = size + 1; len >= 0; len--) {
        assert_int_equal(truncate(chain.files[0]->path, len), 0);
        assert_int_equal(verify(), len == size ? 0 : ERR_DATA_CORRUPTED);
    }
    remove_chain(&chain);
}

static void test_tidied_under_a_writer(void **state)
{
    for (int i = 0; i < 3; i++) {
        struct backup_chain chain;
        struct backup_file file = {0};
        struct err err;
        make_chain(&chain, 2);
        assert_int_equal(backup_chain_begin(&chain, &file, &err), 0);
        unlink(i < 2 ? chain.files[i]->path : path_of(&chain, "lock"));
        assert_int_equal(backup_chain_commit(&chain, &err), ERR_IO_ERROR);
        backup_chain_end(&chain);
        assert_int_equal(backup_chain_begin(&chain, &file, &err), ERR_IO_ERROR);
        /* Without the lock, the partial file may belong to another writer and must be kept. */
        assert_int_equal(unlink(path_of(&chain, "partial")) == 0, i == 2);
        remove_chain(&chain);
    }
}

/* Writes a full backup. Each segment has four characters: the start and the end of its part or "-",
 * its only key, and "+" if it is unfinished, "!" if it is cut, or else a space. */
static int write_parts(struct backup_chain *chain, const char *segments)
{
    struct err err;
    struct backup_file file = {.ts = 1, .from = 1, .has_segments = true, .has_parts = true};
    struct backup_writer w = {.file = &file}, spool = {.file = &file, .is_spool = true};
    assert_int_equal(backup_chain_begin(chain, &file, &err), 0);
    backup_writer_begin_run(&spool, STORAGE, 0);
    for (const uint8_t *at = (const uint8_t *)segments; *at; at += 4) {
        struct history_version v = {HISTORY_PUT, 1, at + 2, at, 1, 1};
        enum backup_run_kind kind = at[3] == '!' ? BACKUP_CUT : BACKUP_BASE;
        spool.run.part = (struct backup_part){at, at + 1, at[0] != '-', at[1] != '-'};
        if (at[3] == '+')
            spool.run.position = v;
        assert_int_equal(backup_writer_add(&spool, &v, &err), 0);
        assert_int_equal(backup_writer_add_segment(&w, &spool, kind, &err), 0);
    }

    assert_int_equal(backup_writer_finish(&w, &err), 0);
    int rc = backup_chain_commit(chain, &err);
    backup_chain_end(chain);
    backup_writer_done(&spool);
    backup_writer_done(&w);
    return rc;
}

static void test_parts(void **state)
{
    static const struct {
        const char *segments;
        int code;
        uint64_t row_count;
    } cases[] = {
        {"cec+e-e -ca+ced -cb ", 0, 5},
        {"-ca cec "},
        {"-ca+c-c "},
        {"-ca!c-c "},
        {"-ca c-c!"},
        {"c-c ", ERR_DATA_CORRUPTED},
        {"-ca e-e ", ERR_DATA_CORRUPTED},
        {"-ea c-c ", ERR_DATA_CORRUPTED},
        {"--a c-c ", ERR_DATA_CORRUPTED},
        {"-ea+-cb e-e ", ERR_DATA_CORRUPTED},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct backup_chain chain;
        make_chain(&chain, 0);
        assert_int_equal(write_parts(&chain, cases[i].segments), cases[i].code);
        assert_int_equal(verify(), cases[i].code);

        const struct backup_run *run =
            backup_chain_run(&chain, backup_chain_last(&chain), STORAGE, 0);
        assert_int_equal(run ? run->n_versions : 0, cases[i].row_count);
        unlink(path_of(&chain, backup_store_name_of(1).s));
        remove_chain(&chain);
    }
}

static void test_typed_moments(void **state)
{
    static const char *const same[] = {
        "2026-12-19 13:31:07.81+00", "2026-12-19T13:31:07.8100009Z", "2026-12-19 13:31:07.810 UTC",
        "2026-12-19 19:01:07.81+05:30", "2026-12-19 05:31:07.81 -0800"};
    static const char *const none[] = {"",
                                       "14:31:07Z",
                                       "2026-12-19 13:31:07",
                                       "2026-02-30 00:00:00Z",
                                       "1969-01-01 00:00:00Z",
                                       "9999-01-01 00:00:00Z",
                                       "2026-12-19 13:31:07+01 x"};
    for (size_t i = 0; i < sizeof same / sizeof *same; i++)
        assert_string_equal(backup_text_timestamp(backup_text_parse_timestamp(same[i])).s,
                            "2026-12-19 13:31:07.810000+00");
    for (size_t i = 0; i < sizeof none / sizeof *none; i++)
        assert_int_equal(backup_text_parse_timestamp(none[i]), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_every_moment),  cmocka_unit_test(test_every_byte),
        cmocka_unit_test(test_lost_and_cut),  cmocka_unit_test(test_tidied_under_a_writer),
        cmocka_unit_test(test_typed_moments), cmocka_unit_test(test_summary),
        cmocka_unit_test(test_fragmentation), cmocka_unit_test(test_parts),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
