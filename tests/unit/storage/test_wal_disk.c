/* The log and a disk that is slow or full: the env's file operations are wrapped, so that a test
 * can act, look, or take a picture of the disk between an append and the moment it is durable, and
 * say how much room there is. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <semaphore.h>

#include "base/config/optimization.h"
#include "storage/wal/wal.h"
#include "tests/support/rt_test.h"

enum { ENTRY_BYTES = 1000, PICTURES_MAX = 8 };

static const struct env_ops *real_ops;
static struct env_ops ops;

static void wrap_ops(struct env *env)
{
    real_ops = env->ops;
    ops = *env->ops;
    env->ops = &ops;
}

/* Appends entry `index`; does not wait for it unless told to. */
static void put(struct task *task, struct wal *wal, uint64_t group, uint64_t index, bool wait)
{
    struct err err;
    struct raft_entry *e = raft_entry_create(RAFT_ENTRY_COMMAND, NULL, ENTRY_BYTES);
    memset(e->bytes, (int)(group + index), ENTRY_BYTES);
    e->index = index;
    e->term = 1;
    struct raft_hard_state hard = {.term = 1, .vote = 1};
    struct wal_write w = {
        .group = group, .entries = &e, .n_entries = 1, .hard_state = index == 1 ? &hard : NULL};
    if (wait)
        rt_ok(wal_append_wait(task, wal, &w, &err), &err);
    else
        rt_check(wal_append(wal, &w) == WAL_ACCEPTED);
    raft_entry_unref(e);
}

static void open_log(struct task *task, const char *dir, struct wal **wal)
{
    struct err err;
    enum fs_result result;
    struct wal_config config = {
        .segment_bytes = 64 << 10, .log_bytes_max = 64 << 10, .ballast_bytes = 32 << 10};
    rt_ok(fs_mkdir(task, dir, &result, &err), &err);
    rt_ok(wal_open(task, dir, &config, wal, &err), &err);
}

/* ---- a segment is given away only when what made it superfluous is durable ---- */

static struct {
    struct wal *wal;
    int taken; /* pictures of the disk, one after each segment that went */
} recycling;

static void copy_file(struct task *task, const char *from, const char *to)
{
    struct err err;
    enum fs_result result;
    struct buf bytes = {0};
    struct file *file;
    rt_ok(file_read_all(task, from, &bytes, &result, &err), &err);
    rt_ok(file_open(task, to, FILE_WRITE | FILE_CREATE, &result, &file, &err), &err);
    if (bytes.len)
        rt_ok(file_pwrite(task, file, bytes.data, bytes.len, 0, &err), &err);
    file_close(task, file);
    buf_done(&bytes);
}

/* What a process that ended now would leave behind. */
static void take_picture(struct task *task)
{
    struct err err;
    enum fs_result result;
    struct fs_entry *entries;
    size_t n;
    char dir[32], from[300], to[300];
    rt_check(recycling.taken < PICTURES_MAX);
    snprintf(dir, sizeof dir, "picture-%d", recycling.taken++);
    rt_ok(fs_mkdir(task, dir, &result, &err), &err);
    rt_ok(fs_list(task, "log", &result, &entries, &n, &err), &err);
    for (size_t i = 0; i < n; i++) {
        snprintf(from, sizeof from, "log/%s", entries[i].name);
        snprintf(to, sizeof to, "%s/%s", dir, entries[i].name);
        copy_file(task, from, to);
    }
    free(entries);
}

/* While the first segment goes, an append makes the second superfluous. */
static void segment_went(struct task *task)
{
    struct wal_write cut = {.group = 2, .op = WAL_TRUNCATE, .index = 65, .term = 1};
    if (recycling.taken == 0)
        rt_check(wal_append(recycling.wal, &cut) == WAL_ACCEPTED);
    take_picture(task);
}

static int rename_and_look(struct task *task, struct env *env, const char *from, const char *to,
                           struct err *err)
{
    int code = real_ops->fs_rename(task, env, from, to, err);
    if (code == 0 && recycling.wal && strstr(to, "spare-"))
        segment_went(task);
    return code;
}

static int unlink_and_look(struct task *task, struct env *env, const char *path,
                           enum fs_result *result, struct err *err)
{
    int code = real_ops->fs_unlink(task, env, path, result, err);
    if (code == 0 && recycling.wal && strstr(path, ".log"))
        segment_went(task);
    return code;
}

static void body_recycle(struct task *task, void *arg)
{
    struct err err;
    struct wal *wal;
    struct wal_group_info info;
    wrap_ops(task->env);
    ops.fs_rename = rename_and_look;
    ops.fs_unlink = unlink_and_look;
    open_log(task, "log", &wal);
    for (uint64_t i = 1; i <= 70; i++)
        put(task, wal, 1, i, true);
    for (uint64_t i = 1; i <= 70; i++)
        put(task, wal, 2, i, true);
    recycling.wal = wal;
    struct wal_write cut = {.group = 1, .op = WAL_TRUNCATE, .index = 70, .term = 1};
    rt_ok(wal_append_wait(task, wal, &cut, &err), &err);
    wal_close(task, wal);
    recycling.wal = NULL;
    rt_check(recycling.taken >= 2);
    for (int i = 0; i < recycling.taken; i++) {
        char dir[32];
        snprintf(dir, sizeof dir, "picture-%d", i);
        open_log(task, dir, &wal);
        for (uint64_t g = 1; g <= 2; g++) {
            rt_check(wal_group_info(wal, g, &info));
            rt_check(info.quarantine == RAFT_HEALTHY && info.last == 70);
        }
        wal_close(task, wal);
    }
}

static void test_recycle(void **state)
{
    rt_test_run(body_recycle, NULL);
}

/* ---- entries copied forward can be read before they are written ---- */

static struct {
    sem_t gate;
    _Atomic bool closed; /* writes wait at the gate */
} disk;

static int write_behind_gate(struct task *task, struct file *file, const struct file_iov *iov,
                             int iov_count, uint64_t at, struct err *err)
{
    if (disk.closed) {
        while (sem_wait(&disk.gate) != 0)
            ;
        rt_check(sem_post(&disk.gate) == 0);
    }
    return real_ops->file_pwritev(task, file, iov, iov_count, at, err);
}

/* `more` entries are appended before the copies, so that these go to the same segment or to one
 * that has no file yet. */
static void copy_and_read(struct task *task, const char *dir, uint64_t more)
{
    struct err err;
    struct wal *wal;
    struct wal_pin pins[4];
    struct wal_stats stats;
    size_t n = 0;
    open_log(task, dir, &wal);
    put(task, wal, 2, 1, true); /* a cold group */
    uint64_t at = 1;
    while (at <= 100)
        put(task, wal, 1, at++, true);
    rt_check(sem_init(&disk.gate, 0, 0) == 0);
    disk.closed = true;
    for (uint64_t i = 0; i < more; i++)
        put(task, wal, 1, at++, false);
    rt_ok(wal_maintain(task, wal, pins, 4, &n, &err), &err);
    wal_stats_get(wal, &stats);
    rt_check(stats.copied_records == 2); /* its hard state and its entry */
    struct raft_entry *e;
    rt_ok(wal_read(task, wal, 2, 1, 2, 1 << 20, &e, &n, &err), &err);
    rt_check(n == 1 && e->index == 1 && e->size_bytes == ENTRY_BYTES && e->bytes[0] == 3);
    raft_entry_unref(e);
    disk.closed = false;
    rt_check(sem_post(&disk.gate) == 0);
    wal_close(task, wal);
}

static void body_copy(struct task *task, void *arg)
{
    wrap_ops(task->env);
    ops.file_pwritev = write_behind_gate;
    copy_and_read(task, "same", 1);
    copy_and_read(task, "next", 28);
}

static void test_copy(void **state)
{
    rt_test_run(body_copy, NULL);
}

/* ---- the log keeps house while it is busy ---- */

static struct {
    struct wal *wal;
    uint64_t next, last;
} chain;

/* Whenever something is written the next entry already waits. */
static int write_and_append(struct task *task, struct file *file, const struct file_iov *iov,
                            int iov_count, uint64_t at, struct err *err)
{
    if (chain.wal && chain.next <= chain.last) {
        struct wal_write cut = {.group = 1, .op = WAL_TRUNCATE, .index = chain.next - 1, .term = 1};
        if (chain.next % 10 == 0)
            rt_check(wal_append(chain.wal, &cut) == WAL_ACCEPTED);
        put(task, chain.wal, 1, chain.next++, false); /* accepted, not told to wait */
    }
    return real_ops->file_pwritev(task, file, iov, iov_count, at, err);
}

static void body_busy(struct task *task, void *arg)
{
    struct err err;
    struct wal *wal;
    struct wal_stats stats;
    wrap_ops(task->env);
    ops.file_pwritev = write_and_append;
    open_log(task, "busy", &wal);
    chain.next = 2;
    chain.last = 1000;
    chain.wal = wal;
    put(task, wal, 1, 1, false);
    do {
        rt_ok(task_sleep(task, 1000000, &err), &err);
        wal_stats_get(wal, &stats);
        rt_check(stats.segments <= 4);
    } while (stats.has_pending);
    rt_check(chain.next > chain.last);
    chain.wal = NULL;
    wal_close(task, wal);
}

static void test_busy(void **state)
{
    rt_test_run(body_busy, NULL);
}

/* ---- a node whose disk is full can be started as often as it must be ---- */

static _Atomic uint64_t capacity_bytes;

static uint64_t used_bytes(struct task *task)
{
    struct err err;
    enum fs_result result;
    struct fs_entry *entries;
    size_t n;
    uint64_t used = 0;
    rt_ok(fs_list(task, "full", &result, &entries, &n, &err), &err);
    for (size_t i = 0; i < n; i++)
        used += entries[i].size_bytes;
    free(entries);
    return used;
}

static int allocate_within(struct task *task, struct file *file, uint64_t size, struct err *err)
{
    uint64_t had = 0;
    rt_ok(file_size(task, file, &had, err), err);
    if (size > had && used_bytes(task) + size - had > capacity_bytes)
        return err_set(err, ERR_DISK_FULL, "No space left on device");
    return real_ops->file_allocate(task, file, size, err);
}

static void fill_disk(struct task *task, struct wal *wal, uint64_t *last)
{
    struct err err;
    struct wal_stats stats;
    for (;;) {
        struct raft_entry *e = raft_entry_create(RAFT_ENTRY_COMMAND, NULL, ENTRY_BYTES);
        e->index = *last + 1;
        e->term = 1;
        struct wal_write w = {.group = 1, .entries = &e, .n_entries = 1};
        int code = wal_append_wait(task, wal, &w, &err);
        raft_entry_unref(e);
        if (code) {
            rt_check(code == ERR_DISK_FULL);
            wal_stats_get(wal, &stats);
            rt_check(stats.segments > 2);
            return;
        }
        ++*last;
    }
}

static void body_full(struct task *task, void *arg)
{
    struct err err;
    struct wal *wal;
    struct wal_group_info info;
    struct wal_stats stats;
    struct wal_pin pins[4];
    size_t n;
    uint64_t last = 1;
    wrap_ops(task->env);
    ops.file_allocate = allocate_within;
    capacity_bytes = 300 << 10;
    open_log(task, "full", &wal);
    put(task, wal, 2, 1, true); /* a cold group keeps the first segment */
    put(task, wal, 1, 1, true);
    fill_disk(task, wal, &last);
    wal_close(task, wal);
    for (uint64_t term = 2; term < 60; term++) {
        capacity_bytes = used_bytes(task); /* somebody else takes what is left, every time */
        open_log(task, "full", &wal);
        rt_check(wal_group_info(wal, 1, &info));
        rt_check(info.quarantine == RAFT_HEALTHY && info.last == last);
        rt_check(info.hard_state.term == term - 1);
        rt_check(wal_is_short(wal)); /* no commands; raft's own state is taken */
        rt_ok(wal_maintain(task, wal, pins, 4, &n, &err), &err);
        wal_stats_get(wal, &stats);
        rt_check(stats.copied_records == 0); /* what is left is not for the past */
        struct raft_hard_state vote = {.term = term, .vote = 1};
        struct wal_write w = {.group = 1, .hard_state = &vote};
        rt_ok(wal_append_wait(task, wal, &w, &err), &err);
        wal_close(task, wal);
    }
    capacity_bytes = UINT64_MAX; /* room again: everything is as it was */
    open_log(task, "full", &wal);
    for (int i = 0; i < 200; i++)
        put(task, wal, 1, ++last, true);
    wal_close(task, wal);
    open_log(task, "full", &wal);
    rt_check(wal_group_info(wal, 1, &info) && info.last == last);
    wal_close(task, wal);
}

static void test_full(void **state)
{
    rt_test_run(body_full, NULL);
}

/* However full the log is, it takes what lets its old segments go. */
static void body_full_cut(struct task *task, void *arg)
{
    struct err err;
    struct wal *wal;
    uint64_t last = 1;
    int code = 0;
    wrap_ops(task->env);
    ops.file_allocate = allocate_within;
    capacity_bytes = 300 << 10;
    open_log(task, "full", &wal);
    put(task, wal, 1, 1, true);
    fill_disk(task, wal, &last);
    for (uint64_t term = 2; !code; term++) {
        struct raft_hard_state vote = {.term = term, .vote = 1};
        struct wal_write w = {.group = 1, .hard_state = &vote};
        code = wal_append_wait(task, wal, &w, &err);
    }
    rt_check(code == ERR_DISK_FULL);
    struct wal_write cut = {.group = 1, .op = WAL_TRUNCATE, .index = last, .term = 1};
    rt_ok(wal_append_wait(task, wal, &cut, &err), &err);
    while (wal_is_short(wal))
        rt_ok(task_sleep(task, 1000000, &err), &err);
    put(task, wal, 1, ++last, true);
    wal_close(task, wal);
}

static void test_full_cut(void **state)
{
    rt_test_run(body_full_cut, NULL);
}

/* ---- a disk that does not give back one sector ---- */

static struct {
    const char *segment; /* end of its path; NULL: all is well */
    uint64_t page;
    int heals, reads; /* after so many reads; 0: never */
} bad;

static struct file *bad_file;

static int open_and_note(struct task *task, struct env *env, const char *path, unsigned flags,
                         enum fs_result *result, struct file **out, struct err *err)
{
    int code = real_ops->file_open(task, env, path, flags, result, out, err);
    if (code == 0 && *result == FS_OK && bad.segment && strstr(path, bad.segment))
        bad_file = *out;
    return code;
}

static int read_past_sector(struct task *task, struct file *file, void *out, size_t len,
                            uint64_t at, size_t *got, struct err *err)
{
    if (bad.segment && file == bad_file && at < bad.page + 4096 && at + len > bad.page &&
        (!bad.heals || bad.reads++ < bad.heals))
        return err_set(err, ERR_IO_ERROR, "Input/output error");
    return real_ops->file_pread(task, file, out, len, at, got, err);
}

static void check_readable(struct task *task, struct wal *wal, uint64_t group, uint64_t last)
{
    struct err err;
    struct raft_entry *e[100];
    for (uint64_t at = 1; at <= last;) {
        size_t n = 0;
        rt_ok(wal_read(task, wal, group, at, last + 1, 1 << 20, e, &n, &err), &err);
        rt_check(n > 0);
        for (size_t i = 0; i < n; i++, at++) {
            rt_check(e[i]->index == at && e[i]->bytes[0] == (uint8_t)(group + at));
            raft_entry_unref(e[i]);
        }
    }
}

static void open_bad(struct task *task, const char *dir, struct wal **wal)
{
    struct err err;
    struct wal_config config = {
        .segment_bytes = 64 << 10, .cache_bytes_max = 1, .ballast_bytes = 32 << 10};
    bad_file = NULL;
    rt_ok(wal_open(task, dir, &config, wal, &err), &err);
}

/* In the middle of the log: whose record it held has lost it, everybody else goes on. */
static void sector_within(struct task *task)
{
    struct wal *wal;
    struct wal_group_info info;
    open_log(task, "sector", &wal);
    for (uint64_t i = 1; i <= 20; i++)
        for (uint64_t group = 1; group <= 2; group++)
            if (group == 1 || i < 8 || i > 14) /* group 1 alone has the middle */
                put(task, wal, group, group == 1 || i < 8 ? i : i - 7, true);
    wal_close(task, wal);
    bad.segment = "0000000000000001.log";
    bad.page = 16384;
    for (int round = 0; round < 2; round++) {
        open_bad(task, "sector", &wal);
        rt_check(wal_group_info(wal, 1, &info) && info.quarantine && info.last < 14);
        rt_check(info.last >= 7);
        check_readable(task, wal, 1, info.last);
        rt_check(wal_group_info(wal, 2, &info) && !info.quarantine && info.last == 13);
        check_readable(task, wal, 2, 13);
        wal_close(task, wal);
    }
    bad.segment = NULL;
}

/* At its end: no later record proves that something was there, but the disk fails nobody whose
 * write never arrived. */
static void sector_at_end(struct task *task)
{
    struct wal *wal;
    struct wal_group_info info;
    open_log(task, "log", &wal);
    for (uint64_t i = 1; i <= 20; i++)
        put(task, wal, 1, i, true);
    recycling.taken = 0;
    take_picture(task);
    wal_close(task, wal);
    bad.segment = "0000000000000001.log";
    bad.page = 20480;
    for (int round = 0; round < 2; round++) {
        open_bad(task, "picture-0", &wal);
        rt_check(wal_group_info(wal, 1, &info) && info.quarantine && info.last < 20);
        wal_close(task, wal);
    }
    bad.segment = NULL;
}

/* A disk that comes back has lost nothing. */
static void sector_for_a_moment(struct task *task)
{
    struct wal *wal;
    struct wal_group_info info;
    open_log(task, "moment", &wal);
    for (uint64_t i = 1; i <= 20; i++)
        put(task, wal, 1, i, true);
    wal_close(task, wal);
    bad.segment = "0000000000000001.log";
    bad.page = 20480;
    bad.heals = 4;
    open_bad(task, "moment", &wal);
    rt_check(bad.reads > bad.heals);
    rt_check(wal_group_info(wal, 1, &info) && !info.quarantine && info.last == 20);
    check_readable(task, wal, 1, 20);
    wal_close(task, wal);
    bad.segment = NULL;
    bad.heals = 0;
}

/* What cannot be copied forward is named, so that a checkpoint lets it go. */
static void sector_of_cold_group(struct task *task)
{
    struct err err;
    struct wal *wal;
    struct wal_pin pins[4];
    size_t n;
    bad.segment = "0000000000000001.log";
    bad.page = UINT64_MAX - 4096;
    bad_file = NULL;
    struct wal_config config = {.segment_bytes = 64 << 10,
                                .log_bytes_max = 64 << 10,
                                .cache_bytes_max = 1,
                                .ballast_bytes = 32 << 10};
    enum fs_result result;
    rt_ok(fs_mkdir(task, "cold", &result, &err), &err);
    rt_ok(wal_open(task, "cold", &config, &wal, &err), &err);
    put(task, wal, 2, 1, true);
    for (uint64_t i = 1; i <= 100; i++)
        put(task, wal, 1, i, true);
    struct wal_write cut = {.group = 1, .op = WAL_TRUNCATE, .index = 100, .term = 1};
    rt_ok(wal_append_wait(task, wal, &cut, &err), &err);
    bad.page = 0;
    rt_check(wal_maintain(task, wal, pins, 4, &n, &err) == ERR_IO_ERROR);
    rt_check(n == 1 && pins[0].group == 2 && pins[0].upto == 1);
    wal_close(task, wal);
    bad.segment = NULL;
}

static void body_sector(struct task *task, void *arg)
{
    wrap_ops(task->env);
    ops.file_open = open_and_note;
    ops.file_pread = read_past_sector;
    sector_within(task);
    sector_at_end(task);
    sector_for_a_moment(task);
    sector_of_cold_group(task);
}

static void test_sector(void **state)
{
    rt_test_run(body_sector, NULL);
}

/* ---- the room that a load took is given back ---- */

static uint64_t measure_log(struct task *task)
{
    struct err err;
    enum fs_result result;
    struct fs_entry *entries;
    size_t n;
    uint64_t bytes = 0;
    rt_ok(fs_list(task, "log", &result, &entries, &n, &err), &err);
    for (size_t i = 0; i < n; i++)
        bytes += entries[i].size_bytes;
    free(entries);
    return bytes;
}

static void body_shrink(struct task *task, void *arg)
{
    enum { LOADED = 300, SMALL = (32 + 64 / WAL_SMALL_SHARE) << 10 };
    struct err err;
    struct wal *wal;
    struct wal_pin pin;
    struct wal_group_info info;
    open_log(task, "log", &wal);
    for (uint64_t i = 1; i <= LOADED; i++)
        put(task, wal, 1, i, true);
    while (!wal_shrink(wal))
        rt_ok(task_sleep(task, 1000000, &err), &err);
    put(task, wal, 2, 1, true);
    rt_check(measure_log(task) > (uint64_t)LOADED * ENTRY_BYTES);
    for (int turns = 0; measure_log(task) > SMALL; turns++) {
        size_t n;
        rt_ok(wal_maintain(task, wal, &pin, 1, &n, &err), &err);
        struct wal_write cut = {.group = 1, .op = WAL_TRUNCATE, .index = LOADED, .term = 1};
        if (n)
            rt_ok(wal_append_wait(task, wal, &cut, &err), &err);
        rt_ok(task_sleep(task, 1000000, &err), &err);
        rt_check(turns < 60000);
    }
    wal_close(task, wal);
    open_log(task, "log", &wal);
    rt_check(measure_log(task) < SMALL + (64 << 10));
    for (uint64_t i = 2; i <= 100; i++)
        put(task, wal, 2, i, true);
    wal_close(task, wal);
    open_log(task, "log", &wal);
    rt_check(wal_group_info(wal, 1, &info) && !info.quarantine && info.last == LOADED);
    rt_check(wal_group_info(wal, 2, &info) && !info.quarantine && info.last == 100);
    check_readable(task, wal, 2, 100);
    wal_close(task, wal);
}

static void test_shrink(void **state)
{
    rt_test_run(body_shrink, NULL);
}

static enum wal_append_result expect(struct task *task, struct wal *wal, uint64_t bytes,
                                     enum wal_append_result passing)
{
    struct err err;
    enum wal_append_result result;
    while ((result = wal_expect(wal, bytes)) == WAL_BUSY || result == passing)
        rt_ok(task_sleep(task, 1000000, &err), &err);
    return result;
}

/* A small segment has no spare, so nothing has told yet that the disk is full. */
static void body_shrink_full(struct task *task, void *arg)
{
    enum { SEGMENT = 64 << 10, SMALL = SEGMENT / WAL_SMALL_SHARE };
    struct err err;
    struct wal *wal;
    wrap_ops(task->env);
    ops.file_allocate = allocate_within;
    capacity_bytes = UINT64_MAX;
    open_log(task, "full", &wal);
    while (!wal_shrink(wal))
        rt_ok(task_sleep(task, 1000000, &err), &err);
    put(task, wal, 1, 1, true);
    /* The lane drops the spares behind a batch: two more, and it has come round. */
    for (uint64_t term = 2; term <= 3; term++) {
        struct raft_hard_state vote = {.term = term};
        struct wal_write w = {.group = 2, .hard_state = &vote};
        rt_ok(wal_append_wait(task, wal, &w, &err), &err);
    }
    capacity_bytes = 0;
    rt_check(wal_expect(wal, SMALL / 4) == WAL_ACCEPTED && !wal_is_short(wal));
    rt_check(expect(task, wal, SMALL, WAL_BUSY) == WAL_DISK_FULL && wal_is_short(wal));
    put(task, wal, 1, 2, true); /* what is left is still there */
    capacity_bytes = UINT64_MAX;
    rt_check(expect(task, wal, SMALL, WAL_DISK_FULL) == WAL_ACCEPTED);
    capacity_bytes = 0; /* the room that was promised stays */
    for (uint64_t i = 3; i < 3 + SMALL / ENTRY_BYTES; i++)
        put(task, wal, 1, i, true);
    wal_close(task, wal);
}

static void test_shrink_full(void **state)
{
    rt_test_run(body_shrink_full, NULL);
}

/* Raft cannot take a command back: all of it must fit, or it holds up what would free room. */
static void body_long_full(struct task *task, void *arg)
{
    enum { SEGMENT = 64 << 10 };
    struct wal *wal;
    wrap_ops(task->env);
    ops.file_allocate = allocate_within;
    capacity_bytes = UINT64_MAX;
    open_log(task, "full", &wal);
    put(task, wal, 1, 1, true);
    uint64_t before = used_bytes(task);
    capacity_bytes = before + 4 * SEGMENT + SEGMENT / 2;
    rt_check(expect(task, wal, 8 * SEGMENT, WAL_BUSY) == WAL_DISK_FULL && !wal_is_short(wal));
    put(task, wal, 1, 2, true);
    put(task, wal, 1, 3, true); /* the lane has come round */
    rt_check(used_bytes(task) <= before + SEGMENT);
    rt_check(expect(task, wal, 3 * SEGMENT, WAL_BUSY) == WAL_ACCEPTED);
    capacity_bytes = 0;
    for (uint64_t i = 4; i < 4 + 3 * SEGMENT / ENTRY_BYTES; i++)
        put(task, wal, 1, i, true);
    wal_close(task, wal);
}

static void test_long_full(void **state)
{
    rt_test_run(body_long_full, NULL);
}

/* ---- a full WAL leaves reserved space alone ---- */

static _Atomic uint32_t allocation_count;

static int allocate_and_count(struct task *task, struct file *file, uint64_t size, struct err *err)
{
    allocation_count++;
    return allocate_within(task, file, size, err);
}

static int find_space_within(struct task *task, struct env *env, const char *path,
                             uint64_t *free_bytes, uint64_t *total_bytes, struct err *err)
{
    *total_bytes = capacity_bytes;
    *free_bytes = *total_bytes - used_bytes(task);
    return 0;
}

static void body_reserved(struct task *task, void *arg)
{
    enum { SEGMENT = 64 << 10 };
    _Atomic uint64_t reserved_bytes = SEGMENT;
    struct wal_config config = {
        .segment_bytes = SEGMENT, .ballast_bytes = 32 << 10, .reserved_bytes = &reserved_bytes};
    struct err err;
    enum fs_result result;
    struct wal *wal;
    wrap_ops(task->env);
    ops.file_allocate = allocate_and_count;
    ops.fs_free_space = find_space_within;
    capacity_bytes = UINT64_MAX;
    rt_ok(fs_mkdir(task, "full", &result, &err), &err);
    rt_ok(wal_open(task, "full", &config, &wal, &err), &err);
    capacity_bytes = used_bytes(task);
    rt_check(expect(task, wal, SEGMENT, WAL_BUSY) == WAL_DISK_FULL);

    /* The WAL retries after each write. */
    allocation_count = 0;
    capacity_bytes += SEGMENT + SEGMENT / 2;
    for (uint64_t i = 1; i <= 3; i++)
        put(task, wal, 1, i, true);
    rt_check(allocation_count == 0);

    reserved_bytes = SEGMENT / 2;
    rt_check(expect(task, wal, SEGMENT, WAL_DISK_FULL) == WAL_ACCEPTED);
    wal_close(task, wal);
}

static void test_reserved(void **state)
{
    rt_test_run(body_reserved, NULL);
}

/* ---- zeros ahead of short commits ---- */

static struct {
    uint64_t end;   /* of all that was written to the segment */
    uint64_t bytes; /* zeros included */
    int fresh;      /* writes that began a page of which nothing was written before */
} written;

static int write_and_count(struct task *task, struct file *file, const struct file_iov *iov,
                           int iov_count, uint64_t at, struct err *err)
{
    uint64_t len = 0;
    for (int i = 0; i < iov_count; i++)
        len += iov[i].len;
    written.bytes += len;
    written.fresh += (at + len + 4095) / 4096 > (written.end + 4095) / 4096;
    written.end = at + len > written.end ? at + len : written.end;
    return real_ops->file_pwritev(task, file, iov, iov_count, at, err);
}

static void body_fill(struct task *task, void *arg)
{
    enum { COMMITS = 200 };
    struct err err;
    struct wal *wal;
    struct wal_group_info info;
    struct wal_config config = {.segment_bytes = 16 << 20, .ballast_bytes = 4096};
    wrap_ops(task->env);
    ops.file_pwritev = write_and_count;
    rt_ok(wal_open(task, ".", &config, &wal, &err), &err);
    for (uint64_t i = 1; i <= COMMITS; i++)
        put(task, wal, 1, i, true);
    wal_close(task, wal);
    rt_check(written.fresh < 10 && written.bytes < 3 * COMMITS * ENTRY_BYTES); /* of 52 pages */
    rt_ok(wal_open(task, ".", &config, &wal, &err), &err);
    rt_check(wal_group_info(wal, 1, &info));
    rt_check(info.quarantine == RAFT_HEALTHY && info.last == COMMITS);
    wal_close(task, wal);
}

static void test_fill(void **state)
{
    rt_test_run(body_fill, NULL);
}

/* ---- a busy core holds the start of a sync ---- */

static void count_done(struct wal_write *write)
{
    rt_check(!write->code);
    ++*(int *)write->arg;
}

static void body_close_held(struct task *task, void *arg)
{
    struct wal *wal;
    struct err err;
    open_log(task, "held", &wal);
    for (struct wal_stats stats = {.has_pending = true}; stats.has_pending;) {
        rt_ok(task_sleep(task, 1000000, &err), &err);
        wal_stats_get(wal, &stats);
    }

    int done_count = 0;
    struct wal_write write = {.group = 1,
                              .hard_state = &(struct raft_hard_state){.term = 1},
                              .done = count_done,
                              .core = task->core,
                              .arg = &done_count};
    rt_check(wal_append(wal, &write) == WAL_ACCEPTED);
    rt_check(idle_flush_is_pending(&task->core->flush));

    wal_close(task, wal);
    rt_check(done_count == 1 && !idle_flush_is_pending(&task->core->flush));
}

static void test_close_held(void **state)
{
    assert_int_equal(optimization_configure("idle_flush=eager", NULL), 0);
    rt_test_run(body_close_held, NULL);
    assert_int_equal(optimization_configure("normal", NULL), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_recycle),   cmocka_unit_test(test_copy),
        cmocka_unit_test(test_busy),      cmocka_unit_test(test_full),
        cmocka_unit_test(test_full_cut),  cmocka_unit_test(test_sector),
        cmocka_unit_test(test_shrink),    cmocka_unit_test(test_shrink_full),
        cmocka_unit_test(test_long_full), cmocka_unit_test(test_reserved),
        cmocka_unit_test(test_fill),      cmocka_unit_test(test_close_held),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
