/* Tests stores whose files were corrupted while they were closed. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "storage/lsm/lsm_int.h"
#include "storage/tablet/group_int.h"
#include "storage/tablet/replica_damage.h"
#include "storage/wal/wal_format.h"
#include "tests/unit/storage/store_cluster.h"

/* ---- a WAL that lost all records of a group ---- */

/* Shutdown saves group 1 first, so the other groups' later WAL records prove that its records were
 * durable. */
enum { FIRST = 1 };

static void damage_header(struct task *task, struct file *file, uint8_t *data, uint64_t at)
{
    data[at + 20] ^= 0x55;
    rt_ok(file_pwrite(task, file, data + at, 56, at, &err), &err);
}

static uint32_t damage_records(struct task *task, const char *path, uint64_t id, uint64_t group)
{
    struct buf bytes = {0};
    struct file *file;
    struct wal_rec rec;
    enum fs_result result;
    uint32_t n = 0;
    rt_ok(file_read_all(task, path, &bytes, &result, &err), &err);
    rt_ok(file_open(task, path, FILE_READ | FILE_WRITE, &result, &file, &err), &err);
    for (uint64_t at = WAL_HEADER_BYTES; at < bytes.len; at += wal_rec_size(rec.body_bytes)) {
        if (wal_rec_read(bytes.data + at, bytes.len - at, wal_pos_of(id, at), &rec) != WAL_REC_OK)
            break;
        if (rec.group != group)
            continue;
        damage_header(task, file, bytes.data, at);
        n++;
    }
    file_close(task, file);
    buf_done(&bytes);
    return n;
}

static void damage_group(struct task *task, const char *store, uint64_t group)
{
    char path[300];
    struct fs_entry *entries;
    enum fs_result result;
    size_t n_files;
    uint32_t n = 0;
    snprintf(path, sizeof path, "%s/log", store);
    rt_ok(fs_list(task, path, &result, &entries, &n_files, &err), &err);
    for (size_t i = 0; i < n_files; i++) {
        char *end;
        uint64_t id = strtoull(entries[i].name, &end, 16);
        snprintf(path, sizeof path, "%s/log/%s", store, entries[i].name);
        if (strcmp(end, ".log") == 0)
            n += damage_records(task, path, id, group);
    }
    free(entries);
    rt_check(n > 0);
}

static void forgotten_body(struct task *task, void *arg)
{
    struct cluster c;
    start_cluster(task, &c, 1);
    struct group *g = wait_leader(task, &c);
    rt_check(set_register(task, &c, g, 5) == 1);
    stop_node(task, &c, 0);
    damage_group(task, c.nodes[0].path, FIRST);
    c.refusal = ERR_DATA_CORRUPTED;
    for (int round = 0; round < 2; round++) {
        start_node(task, &c, 0);
        rt_check(strstr(err.message, ".log at offset ") && strstr(err.message, "of group 1 "));
    }
    c.refusal = 0;
    c.accept_loss = true;
    start_node(task, &c, 0);
    g = wait_leader(task, &c);
    rt_check(set_register(task, &c, g, 5) == 2);
    c.accept_loss = false;
    stop_node(task, &c, 0);
    start_node(task, &c, 0);
    rt_check(set_register(task, &c, wait_leader(task, &c), 5) == 3);
    stop_cluster(task, &c);
}

static void test_forgotten(void **state)
{
    rt_test_run(forgotten_body, NULL);
}

/* A replica that lost its Raft state is quarantined, and recovers once it has contacted the other
 * replicas. */
static void forgotten_of_three_body(struct task *task, void *arg)
{
    struct cluster c;
    start_cluster(task, &c, 3);
    rt_check(set_register(task, &c, wait_leader(task, &c), 5) == 1);
    check_equal(task, &c);
    while (!group_applied(store_group(c.nodes[0].store, FIRST)))
        rt_ok(task_sleep(task, 10 * MS, &err), &err);
    stop_cluster(task, &c);
    damage_group(task, c.nodes[0].path, FIRST);
    start_node(task, &c, 0);
    struct arena arena;
    struct store_group_status *status;
    size_t n;
    arena_init(&arena, NULL);
    rt_ok(store_status(task, c.nodes[0].store, &arena, &status, &n, &err), &err);
    rt_check(status[FIRST - 1].quarantine == RAFT_HARD_STATE_LOST);
    rt_check(replica_is_damaged(c.nodes[0].store, &status[FIRST - 1]));
    struct store_group_status emptied = {.quarantine = RAFT_LOG_LOST};
    rt_check(replica_is_damaged(c.nodes[0].store, &emptied));
    emptied.coming = node_set_of(store_node_id(c.nodes[0].store));
    rt_check(!replica_is_damaged(c.nodes[0].store, &emptied));
    start_node(task, &c, 1);
    start_node(task, &c, 2);
    rt_check(set_register(task, &c, wait_leader(task, &c), 5) == 2);
    check_equal(task, &c);
    do {
        rt_ok(task_sleep(task, 10 * MS, &err), &err);
        rt_ok(store_status(task, c.nodes[0].store, &arena, &status, &n, &err), &err);
    } while (status[FIRST - 1].quarantine != RAFT_HEALTHY);
    arena_done(&arena);
    stop_cluster(task, &c);
}

static void test_forgotten_of_three(void **state)
{
    rt_test_run(forgotten_of_three_body, NULL);
}

/* ---- a log that was truncated beyond the checkpoint ---- */

/* Truncates the Raft log past its last entry, as can happen when the directory of a running node is
 * copied. */
static void cut_log(struct task *task, const char *store)
{
    char path[64];
    struct wal *wal;
    struct wal_config config = {.segment_bytes = 4 << 20};
    struct wal_group_info info;
    snprintf(path, sizeof path, "%s/log", store);
    rt_ok(wal_open(task, path, &config, &wal, &err), &err);
    rt_check(wal_group_info(wal, GROUP, &info));
    struct wal_write cut = {
        .group = GROUP, .op = WAL_TRUNCATE, .index = info.last + 5, .term = info.last_term};
    rt_ok(wal_append_wait(task, wal, &cut, &err), &err);
    wal_close(task, wal);
}

static void cut_body(struct task *task, void *arg)
{
    struct cluster c;
    start_cluster(task, &c, 1);
    rt_check(set_register(task, &c, wait_leader(task, &c), 5) == 1);
    stop_node(task, &c, 0);
    cut_log(task, c.nodes[0].path);
    c.refusal = ERR_DATA_CORRUPTED;
    for (int round = 0; round < 2; round++)
        start_node(task, &c, 0);
    c.refusal = 0;
    c.accept_loss = true;
    start_node(task, &c, 0);
    rt_check(set_register(task, &c, wait_leader(task, &c), 5) == 2);
    stop_cluster(task, &c);
}

static void test_cut(void **state)
{
    rt_test_run(cut_body, NULL);
}

/* ---- a repair concurrent with a snapshot ---- */

static void damage_tables(struct task *task, const char *store)
{
    char path[300];
    struct fs_entry *entries;
    enum fs_result result;
    size_t n;
    snprintf(path, sizeof path, "%s/sst", store);
    rt_ok(fs_list(task, path, &result, &entries, &n, &err), &err);
    rt_check(n > 0);
    for (size_t i = 0; i < n; i++) {
        struct file *file;
        snprintf(path, sizeof path, "%s/sst/%s", store, entries[i].name);
        rt_ok(file_open(task, path, FILE_READ | FILE_WRITE, &result, &file, &err), &err);
        for (uint64_t at = 100; at < entries[i].size_bytes; at += 100)
            rt_ok(file_pwrite(task, file, "damage", 6, at, &err), &err);
        file_close(task, file);
    }
    free(entries);
}

static void read_files(struct task *task, struct lsm *lsm)
{
    size_t n;
    struct lsm_snapshot *s = lsm_snapshot_take(lsm);
    const struct manifest_file *files = lsm_snapshot_files(s, &n);
    for (size_t i = 0; i < n; i++)
        rt_check(lsm_file_verify(task, s, files[i].number, &err));
    lsm_snapshot_release(s);
    rt_check(lsm_is_damaged(lsm));
}

/* A repair fetches a tablet that is ahead of the replica, and waits for the replica to catch up. A
 * snapshot installation stops that progress and itself waits for the tablet. The two must not
 * deadlock. */
static void overtaken_body(struct task *task, void *arg)
{
    struct cluster c;
    start_cluster(task, &c, 3);
    rt_check(set_register(task, &c, wait_leader(task, &c), 5) == 1);
    check_equal(task, &c);
    stop_cluster(task, &c);
    damage_tables(task, c.nodes[0].path);
    start_node(task, &c, 1);
    start_node(task, &c, 2);
    struct group *g = wait_leader(task, &c);
    start_node(task, &c, 0);
    struct group *late = store_group(c.nodes[0].store, GROUP);
    late->large.is_running = true; /* Block the apply loop so that the replica falls behind. */
    rt_check(set_register(task, &c, g, 5) == 2);
    struct lsm *lsm = late->tablets.items[0]->lsm;
    read_files(task, lsm);
    while (!lsm->compacting)
        rt_ok(task_sleep(task, 10 * MS, &err), &err);
    late->snapshot.is_installing = true;
    late->large.is_running = false;
    while (lsm->compacting)
        rt_ok(task_sleep(task, 10 * MS, &err), &err);
    late->snapshot.is_installing = false;
    /* A real snapshot installation may be waiting by now. */
    wait_queue_wake_all(&late->settled);
    rt_check(set_register(task, &c, wait_leader(task, &c), 5) == 3);
    while (lsm_is_damaged(lsm))
        rt_ok(task_sleep(task, 10 * MS, &err), &err);
    check_equal(task, &c);
    stop_cluster(task, &c);
}

static void test_overtaken(void **state)
{
    rt_test_run(overtaken_body, NULL);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_forgotten),
        cmocka_unit_test(test_forgotten_of_three),
        cmocka_unit_test(test_cut),
        cmocka_unit_test(test_overtaken),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
