/* Tests the feed of a standby without a cluster. A reader follows random writes through several
 * chains, and must have the right rows after every step, also when files are lost or corrupt. */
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
#include "client/backup/backup_feed.h"
#include "client/backup/backup_marker.h"

enum { KEYS = 16, TICKS = 1000, STORAGE = 100, PATH_BYTES = 400 };

static const struct backup_access plain;

struct fixture {
    char dir[200];
    struct backup_series series;
    struct backup_feed *feed;
    uint8_t kinds[TICKS][KEYS]; /* The kind of each write, or 0. */
    hlc_time applied, rows[KEYS];
    int reload_count;
    struct err err;
};

static hlc_time find_version(const struct fixture *f, int key, hlc_time ts)
{
    while (ts && !f->kinds[ts][key])
        ts--;
    return ts;
}

static hlc_time find_row(const struct fixture *f, int key, hlc_time ts)
{
    ts = find_version(f, key, ts);
    return f->kinds[ts][key] == HISTORY_PUT ? ts : 0;
}

static void add_version(struct fixture *f, struct backup_writer *w, uint8_t key, hlc_time ts)
{
    struct history_version v = {.kind = f->kinds[ts][key], .ts = ts, .key = &key, .key_len = 1};
    v.row = &key;
    v.row_len = v.kind == HISTORY_PUT;
    assert_int_equal(backup_writer_add(w, &v, &f->err), 0);
}

/* Adds a round to a chain. If `from` is above the chain's end, the round follows a gap. */
static void write_round(struct fixture *f, size_t folder, hlc_time from, hlc_time ts)
{
    struct backup_store *store = backup_dir_open(f->series.folders[folder].place);
    struct backup_file file = {.ts = ts, .from = from, .has_segments = true, .has_indexes = true};
    struct backup_writer w = {.file = &file}, spool = {.file = &file, .is_spool = true};
    struct backup_chain chain;
    assert_int_equal(store->ops->lock(store, &f->err), 0);
    assert_int_equal(backup_chain_open(&chain, store, &f->err), 0);
    hlc_time known = chain.n_files ? backup_chain_last(&chain)->ts : 0;
    assert_int_equal(backup_chain_begin(&chain, &file, &f->err), 0);
    backup_writer_begin_run(&spool, STORAGE, 0);
    for (int key = 0; key < KEYS; key++) {
        for (hlc_time at = ts; at > from; at--)
            if (f->kinds[at][key])
                add_version(f, &spool, (uint8_t)key, at);
        hlc_time at_floor = known ? find_version(f, key, from) : find_row(f, key, from);
        if (at_floor > known)
            add_version(f, &spool, (uint8_t)key, at_floor);
    }
    enum backup_run_kind kind = known ? BACKUP_CHANGES : BACKUP_BASE;
    assert_int_equal(backup_writer_add_segment(&w, &spool, kind, &f->err), 0);
    assert_int_equal(backup_writer_finish(&w, &f->err), 0);
    assert_int_equal(backup_chain_commit(&chain, &f->err), 0);
    backup_chain_end(&chain);
    backup_chain_close(&chain);
    backup_writer_done(&spool);
    backup_writer_done(&w);
}

static void start_chain(struct fixture *f, hlc_time from, hlc_time ts)
{
    backup_series_add(&f->series, 1, "0123abcd");
    write_round(f, f->series.count - 1, from, ts);
}

static void apply_step(struct fixture *f, const struct backup_step *step)
{
    const struct history_version *v;
    struct backup_merge *merge;
    enum backup_holding holding = step->is_reload ? BACKUP_HOLDS_NOTHING : BACKUP_HOLDS_ROWS;
    f->reload_count += step->is_reload;
    if (step->is_reload)
        memset(f->rows, 0, sizeof f->rows);
    else
        assert_int_equal(step->changed_count, 1);
    assert_int_equal(
        backup_feed_read(f->feed, (struct backup_shard){STORAGE, 0}, holding, &merge, &f->err), 0);
    while (!backup_merge_next(merge, &v, &f->err) && v) {
        assert_true(step->is_reload || v->ts > f->applied);
        f->rows[*v->key] = v->kind == HISTORY_PUT ? v->ts : 0;
    }
    backup_merge_close(merge);
    f->applied = step->file->ts;
    for (int key = 0; key < KEYS; key++)
        assert_int_equal(f->rows[key], find_row(f, key, f->applied));
}

/* Applies all steps, and returns the error that ends them. */
static int follow(struct fixture *f, hlc_time until)
{
    const struct backup_step *step;
    int rc;
    while (!(rc = backup_feed_next(f->feed, f->applied, until, &step, &f->err)) && step)
        apply_step(f, step);
    return rc;
}

/* A new feed does not wait before it searches the destination again. */
static int restart_and_follow(struct fixture *f)
{
    backup_feed_close(f->feed);
    assert_int_equal(backup_feed_open(f->dir, &plain, &f->feed, &f->err), 0);
    return follow(f, HLC_MAX);
}

static void get_path(const struct fixture *f, uint64_t number, char *out)
{
    snprintf(out, PATH_BYTES, "%s/%s", f->series.folders[0].place, backup_store_name_of(number).s);
}

static void flip_byte(const struct fixture *f, uint64_t number, off_t at)
{
    char path[PATH_BYTES];
    uint8_t byte;
    get_path(f, number, path);
    int fd = open(path, O_RDWR);
    assert_int_equal(pread(fd, &byte, 1, at), 1);
    byte ^= 1;
    assert_int_equal(pwrite(fd, &byte, 1, at), 1);
    close(fd);
}

static int set_up(void **state)
{
    struct fixture *f = *state = calloc(1, sizeof *f);
    const char *tmp = getenv("TMPDIR");
    struct prng prng;
    prng_init(&prng, 1);
    for (int i = KEYS; i < TICKS * KEYS; i++)
        if (!prng_below(&prng, 8))
            f->kinds[i / KEYS][i % KEYS] = prng_below(&prng, 3) ? HISTORY_PUT : HISTORY_DELETE;
    snprintf(f->dir, sizeof f->dir, "%s/feed-XXXXXX", tmp && *tmp ? tmp : P_tmpdir);
    assert_non_null(mkdtemp(f->dir));
    assert_int_equal(backup_series_open(&f->series, f->dir, &plain, &f->err), 0);
    assert_int_equal(backup_feed_open(f->dir, &plain, &f->feed, &f->err), 0);
    start_chain(f, 10, 10);
    assert_int_equal(follow(f, HLC_MAX), 0);
    assert_int_equal(f->applied, 10);
    f->reload_count = 0;
    for (hlc_time ts = 10; ts < 50; ts += 10)
        write_round(f, 0, ts, ts + 10);
    return 0;
}

static int tear_down(void **state)
{
    struct fixture *f = *state;
    for (size_t i = 0; i < f->series.count; i++)
        assert_int_equal(backup_series_delete(&f->series, i, &f->err), 0);
    assert_int_equal(rmdir(f->dir), 0);
    backup_feed_close(f->feed);
    backup_series_close(&f->series);
    free(f);
    return 0;
}

static void test_delay_and_long_steps(void **state)
{
    struct fixture *f = *state;
    assert_int_equal(follow(f, 39), 0);
    assert_int_equal(f->applied, 30);
    for (hlc_time ts = 50; ts < 50 + BACKUP_MERGE_WAYS + 5; ts++)
        write_round(f, 0, ts, ts + 1);
    write_round(f, 0, 200, 200);
    assert_int_equal(follow(f, HLC_MAX), 0);
    assert_int_equal(f->applied, 200);
    assert_int_equal(f->reload_count, 0);
}

static void test_overlapping_chains(void **state)
{
    struct fixture *f = *state;
    start_chain(f, 40, 45);
    assert_int_equal(follow(f, HLC_MAX), 0);
    assert_int_equal(f->applied, 50);
    write_round(f, 1, 45, 70);
    assert_int_equal(restart_and_follow(f), 0);
    assert_int_equal(f->applied, 70);
    start_chain(f, 70, 90);
    assert_int_equal(restart_and_follow(f), 0);
    assert_int_equal(f->applied, 90);
    assert_int_equal(f->reload_count, 0);
}

/* The old chain has gone further than the full backup, and is then deleted. */
static void test_early_retention(void **state)
{
    struct fixture *f = *state;
    assert_int_equal(follow(f, HLC_MAX), 0);
    start_chain(f, 40, 45);
    assert_int_equal(restart_and_follow(f), 0);
    write_round(f, 1, 45, 60);
    assert_int_equal(backup_series_delete(&f->series, 0, &f->err), 0);
    assert_int_equal(restart_and_follow(f), 0);
    assert_int_equal(f->applied, 60);
    assert_int_equal(f->reload_count, 0);
}

static void test_deleted_chain(void **state)
{
    struct fixture *f = *state;
    start_chain(f, 40, 45);
    assert_int_equal(backup_series_delete(&f->series, 0, &f->err), 0);
    assert_int_equal(restart_and_follow(f), 0);
    assert_int_equal(f->applied, 45);
    assert_int_equal(f->reload_count, 1);
}

static void test_corrupt_block(void **state)
{
    struct fixture *f = *state;
    flip_byte(f, 4, 20);
    assert_int_equal(follow(f, HLC_MAX), ERR_DATA_CORRUPTED);
    assert_non_null(strstr(f->err.message, "0000000004.backup"));
    assert_int_equal(f->applied, 30);
    assert_int_equal(restart_and_follow(f), ERR_DATA_CORRUPTED);
    flip_byte(f, 4, 20);
    assert_int_equal(restart_and_follow(f), 0);
    assert_int_equal(f->applied, 50);
    assert_int_equal(f->reload_count, 0);
}

static void test_new_chain_after_corruption(void **state)
{
    struct fixture *f = *state;
    flip_byte(f, 4, 20);
    start_chain(f, 60, 60);
    assert_int_equal(follow(f, HLC_MAX), 0);
    assert_int_equal(f->applied, 60);
    assert_int_equal(f->reload_count, 1);
}

static void test_missing_files(void **state)
{
    struct fixture *f = *state;
    char path[PATH_BYTES];
    get_path(f, 4, path);
    assert_int_equal(unlink(path), 0);
    assert_int_equal(follow(f, HLC_MAX), ERR_IO_ERROR);
    assert_non_null(strstr(f->err.message, "0000000004.backup is missing"));
    assert_int_equal(f->applied, 30);
    for (uint64_t number = 3; number <= 5; number += 2) {
        get_path(f, number, path);
        assert_int_equal(unlink(path), 0);
    }
    assert_int_equal(restart_and_follow(f), ERR_IO_ERROR);
    assert_non_null(strstr(f->err.message, "ends before"));
}

/* A promotion must not take a search that is not due yet for the end of the archive. */
static void test_looking_again(void **state)
{
    struct fixture *f = *state;
    char path[PATH_BYTES];
    start_chain(f, 60, 60);
    assert_int_equal(follow(f, 55), 0);
    assert_int_equal(f->applied, 50);
    backup_feed_look_again(f->feed);
    assert_int_equal(follow(f, HLC_MAX), 0);
    assert_int_equal(f->applied, 60);
    for (hlc_time ts = 60; ts < 90; ts += 10)
        write_round(f, 1, ts, ts + 10);
    for (uint64_t number = 2; number <= 3; number++) {
        snprintf(path, sizeof path, "%s/%s", f->series.folders[1].place,
                 backup_store_name_of(number).s);
        assert_int_equal(unlink(path), 0);
    }
    backup_feed_look_again(f->feed);
    assert_int_equal(follow(f, HLC_MAX), ERR_IO_ERROR);
    assert_non_null(strstr(f->err.message, "0000000002.backup is missing"));
}

static void test_marker(void **state)
{
    struct fixture *f = *state;
    struct backup_markers markers;
    struct backup_schedule archive = {0};
    char writer[BACKUP_MARKER_ID_BYTES];
    memcpy(archive.values[SCHEDULE_TO], f->dir, sizeof f->dir);
    for (int i = 0; i < 3; i++) {
        const char *id = i == 1 ? "4567" : "0123abcd";
        int rc = backup_marker_claim(&archive, BACKUP_PROMOTIONS, 2, id, writer, &f->err);
        assert_int_equal(rc, 0);
        assert_string_equal(writer, "0123abcd");
    }

    assert_int_equal(backup_markers_open(&markers, &archive, BACKUP_PROMOTIONS, &f->err), 0);
    for (uint64_t generation = 1; generation <= 3; generation++) {
        assert_int_equal(backup_markers_read(&markers, generation, writer, &f->err), 0);
        assert_string_equal(writer, generation == 2 ? "0123abcd" : "");
    }
    assert_int_equal(restart_and_follow(f), 0);
    assert_int_equal(f->applied, 50);
    assert_int_equal(markers.store->ops->remove(markers.store, 2, &f->err), 0);

    /* The claim alone excludes another cluster, because its marker may still arrive. */
    assert_int_equal(backup_marker_claim(&archive, BACKUP_PROMOTIONS, 2, "4567", writer, &f->err),
                     ERR_OBJECT_IN_USE);
    assert_string_equal(writer, "0123abcd");

    struct buf claims = {0};
    assert_int_equal(markers.store->ops->list_folders(markers.store, &claims, &f->err), 0);
    size_t claim_count = 0;
    for (size_t at = 0; at < claims.len; at += strlen(buf_text(&claims) + at) + 1) {
        uint64_t claim = backup_store_data_number_of(buf_text(&claims) + at);
        claim_count += claim != 0;
        assert_int_equal(markers.store->ops->remove(markers.store, claim, &f->err), 0);
    }
    assert_int_equal(claim_count, 1);
    buf_done(&claims);
    markers.store->ops->remove_folder(markers.store);
    backup_markers_close(&markers);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_delay_and_long_steps, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_overlapping_chains, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_early_retention, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_deleted_chain, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_corrupt_block, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_new_chain_after_corruption, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_missing_files, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_looking_again, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_marker, set_up, tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
