/* Tests encryption of files, the WAL and the manifest. Existing plaintext stays readable, none
 * remains after re-encryption, and a wrong key is not reported as corruption. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/crypto/encrypted_file.h"
#include "base/crypto/keyring.h"
#include "storage/lsm/manifest_int.h"
#include "storage/wal/wal.h"
#include "tests/support/rt_test.h"

enum { TEXT_BYTES = 3 * AEAD_FRAME_BYTES + 100, ENTRY_BYTES = 500, GROUP = 7 };
static const char marker[] = "MARKER";
static const struct operator_keys old_key = {1, {{{1}}}}, new_key = {1, {{{2}}}};
static const struct operator_keys both_keys = {2, {{{2}}, {{1}}}};

static const uint8_t *some_text(void)
{
    static uint8_t text[TEXT_BYTES];
    for (size_t i = 0; i < sizeof text; i++)
        text[i] = i % 16 < 6 ? (uint8_t)marker[i % 16] : (uint8_t)(i / 16);
    return text;
}

/* Reopens the keyring as a new process would. If `keys` is NULL, encryption is off. */
static int restart(struct task *task, const struct operator_keys *keys)
{
    struct err err;
    enum fs_result result;
    keyring_remove(task->env);
    rt_ok(fs_mkdir(task, "s", &result, &err), &err);
    rt_ok(fs_mkdir(task, "s/sst", &result, &err), &err);
    rt_ok(fs_mkdir(task, "s/log", &result, &err), &err);
    if (!keys)
        return 0;
    keyring_install(task->env);
    return keyring_open(task, keyring_of(task->env), "s", keys, false, &err);
}

static bool has_marker(struct task *task, const char *folder)
{
    struct err err;
    struct fs_entry *entries;
    enum fs_result result;
    size_t n;
    bool found = false;
    rt_ok(fs_list(task, folder, &result, &entries, &n, &err), &err);
    for (size_t i = 0; i < n; i++) {
        char path[300];
        struct buf bytes = {0};
        /* The "./" prefix bypasses the keyring, so the raw bytes are read. */
        snprintf(path, sizeof path, "./%s/%s", folder, entries[i].name);
        rt_ok(file_read_all(task, path, &bytes, &result, &err), &err);
        found |= bytes.len && memmem(bytes.data, bytes.len, marker, strlen(marker));
        buf_done(&bytes);
    }
    free(entries);
    return found;
}

static int read_back(struct task *task, const char *path)
{
    struct err err;
    struct buf bytes = {0};
    enum fs_result result;
    int code = file_read_all(task, path, &bytes, &result, &err);
    rt_check(code || (bytes.len == TEXT_BYTES && !memcmp(bytes.data, some_text(), TEXT_BYTES)));
    buf_done(&bytes);
    return code;
}

static void write_at(struct task *task, const char *path, uint64_t at)
{
    struct err err;
    struct file *file;
    enum fs_result result;
    rt_ok(file_open(task, path, FILE_WRITE, &result, &file, &err), &err);
    rt_ok(file_pwrite(task, file, "damage", 6, at, &err), &err);
    file_close(task, file);
}

/* Writes a file in unaligned pieces, with syncs and reads in between. */
static void write_file(struct task *task, const char *path)
{
    struct err err;
    struct file *file;
    enum fs_result result;
    uint8_t back[TEXT_BYTES];
    const uint8_t *text = some_text();
    rt_ok(file_open(task, path, FILE_READ | FILE_WRITE | FILE_CREATE | FILE_TRUNCATE, &result,
                    &file, &err),
          &err);
    for (size_t at = 0, n, got; at < TEXT_BYTES; at += n) {
        n = TEXT_BYTES - at < 1500 ? TEXT_BYTES - at : 1500;
        rt_ok(file_pwrite(task, file, text + at, n, at, &err), &err);
        if (at % 3000 == 0)
            rt_ok(file_sync(task, file, &err), &err);
        rt_ok(file_pread(task, file, back, sizeof back, at / 2, &got, &err), &err);
        rt_check(got == at + n - at / 2 && !memcmp(back, text + at / 2, got));
    }
    file_close(task, file);
}

static void body_files(struct task *task, void *arg)
{
    struct err err;
    enum fs_result result;
    uint32_t number;
    restart(task, NULL);
    write_file(task, "s/sst/plain");
    rt_check(restart(task, &old_key) == 0 && read_back(task, "s/sst/plain") == 0);
    write_file(task, "s/sst/first");
    rt_ok(keyring_rotate(task, keyring_of(task->env), &new_key, &err), &err);
    rt_check(has_marker(task, "s/sst"));
    rt_ok(encrypted_file_reencrypt(task, "s/sst/plain", 2, &err), &err);
    rt_ok(encrypted_file_key(task, "s/sst/plain", &result, &number, &err), &err);
    rt_check(number == 2 && !has_marker(task, "s/sst"));

    rt_check(restart(task, &old_key) == ERR_CONFIG_FILE_ERROR);
    write_at(task, "s/KEYS", 70);
    rt_check(restart(task, &both_keys) == 0);
    write_at(task, "s/KEYS.copy", 70);
    rt_check(restart(task, &new_key) == 0);
    rt_check(read_back(task, "s/sst/plain") == 0 && read_back(task, "s/sst/first") == 0);
    write_at(task, "./s/sst/first", 5000);
    rt_check(read_back(task, "s/sst/first") == ERR_IO_ERROR);

    rt_ok(fs_unlink(task, "s/KEYS", &result, &err), &err);
    write_at(task, "s/KEYS.copy", 70);
    rt_check(restart(task, &new_key) == ERR_DATA_CORRUPTED);
    rt_ok(fs_unlink(task, "s/KEYS.copy", &result, &err), &err);
    rt_check(restart(task, &new_key) == 0);
    rt_check(read_back(task, "s/sst/plain") == ERR_CONFIG_FILE_ERROR);
    keyring_remove(task->env);
}

/* Both key files are lost, a restart creates new ones, and then one of the old files is restored.
 */
static void body_one_put_back(struct task *task, void *arg)
{
    const char *names[] = {"s/KEYS", "s/KEYS.copy"};
    struct err err;
    enum fs_result result;
    rt_check(restart(task, &old_key) == 0);
    write_file(task, "s/sst/first");
    for (int back = 0; back < 2; back++) {
        rt_ok(fs_rename(task, names[back], "aside", &err), &err);
        rt_ok(fs_unlink(task, names[!back], &result, &err), &err);
        rt_check(restart(task, &old_key) == 0);
        rt_ok(fs_rename(task, "aside", names[back], &err), &err);
        rt_check(restart(task, &old_key) == ERR_CONFIG_FILE_ERROR);
        rt_ok(fs_unlink(task, names[!back], &result, &err), &err);
        rt_check(restart(task, &old_key) == 0 && read_back(task, "s/sst/first") == 0);
        rt_ok(keyring_rotate(task, keyring_of(task->env), &old_key, &err), &err);
    }
    keyring_remove(task->env);
}

static void check_states(struct task *task, struct manifest *m)
{
    for (uint32_t group = 1; group <= 2; group++) {
        struct err err;
        struct buf state = {0};
        bool found;
        rt_ok(manifest_group_state(task, m, group, &found, &state, &err), &err);
        rt_check(found && state.len && !memcmp(state.data, some_text(), state.len));
        buf_done(&state);
    }
}

static void body_manifest(struct task *task, void *arg)
{
    struct err err;
    struct manifest *m;
    struct manifest_edit *edit = manifest_edit_create();
    restart(task, NULL);
    rt_ok(manifest_open(task, "s", &m, &err), &err);
    manifest_edit_group_put(edit, 1, 1, some_text(), 100);
    manifest_edit_group_put(edit, 2, 1, some_text(), TEXT_BYTES);
    rt_ok(manifest_commit(task, m, edit, &err), &err);
    manifest_close(task, m);
    rt_check(has_marker(task, "s/manifest") && restart(task, &old_key) == 0);
    rt_ok(manifest_open(task, "s", &m, &err), &err);
    rt_check(has_marker(task, "s/state"));
    rt_ok(manifest_renew(task, m, 1, &err), &err);
    rt_check(!has_marker(task, "s/state") && !has_marker(task, "s/manifest"));
    manifest_close(task, m);
    restart(task, NULL);
    rt_check(manifest_open(task, "s", &m, &err) == ERR_CONFIG_FILE_ERROR);
    rt_check(restart(task, &old_key) == 0);
    rt_ok(manifest_open(task, "s", &m, &err), &err);
    check_states(task, m);
    manifest_close(task, m);
    keyring_remove(task->env);
}

static void append(struct task *task, struct wal *wal, raft_index from, raft_index to)
{
    for (raft_index index = from; index < to; index++) {
        struct err err;
        struct raft_entry *e = raft_entry_create(RAFT_ENTRY_COMMAND, some_text(), ENTRY_BYTES);
        e->index = index;
        e->term = 1;
        struct wal_write write = {.group = GROUP, .op = WAL_APPEND, .entries = &e, .n_entries = 1};
        rt_ok(wal_append_wait(task, wal, &write, &err), &err);
        raft_entry_unref(e);
    }
}

static void body_log(struct task *task, void *arg)
{
    const struct wal_config config = {.segment_bytes = 64 << 10, .ballast_bytes = 4096};
    struct wal_write cut = {.group = GROUP, .op = WAL_TRUNCATE, .index = 158, .term = 1};
    struct raft_entry *entries[4];
    struct wal_pin pin;
    struct err err;
    struct wal *wal;
    size_t n;
    restart(task, NULL);
    rt_ok(wal_open(task, "s/log", &config, &wal, &err), &err);
    append(task, wal, 1, 161);
    /* The truncation turns the first segment into a preallocated spare. */
    rt_ok(wal_append_wait(task, wal, &cut, &err), &err);
    wal_close(task, wal);
    rt_check(restart(task, &old_key) == 0);
    rt_ok(wal_open(task, "s/log", &config, &wal, &err), &err);
    append(task, wal, 161, 163);
    rt_check(has_marker(task, "s/log"));
    rt_ok(wal_renew(task, wal, &err), &err);
    while (!wal_is_renewed(wal)) {
        rt_ok(wal_maintain(task, wal, &pin, 1, &n, &err), &err);
        rt_ok(task_sleep(task, 1000000, &err), &err);
    }
    wal_close(task, wal);
    rt_check(!has_marker(task, "s/log") && restart(task, &old_key) == 0);
    rt_ok(wal_open(task, "s/log", &config, &wal, &err), &err);
    rt_ok(wal_read(task, wal, GROUP, 159, 163, 1 << 20, entries, &n, &err), &err);
    rt_check(n == 4);
    while (n--) {
        rt_check(entries[n]->kind == RAFT_ENTRY_COMMAND && entries[n]->size_bytes == ENTRY_BYTES &&
                 !memcmp(entries[n]->bytes, some_text(), ENTRY_BYTES));
        raft_entry_unref(entries[n]);
    }
    wal_close(task, wal);
    keyring_remove(task->env);
}

static void test_files(void **state)
{
    rt_test_run(body_files, NULL);
    rt_test_run(body_one_put_back, NULL);
}

static void test_manifest(void **state)
{
    rt_test_run(body_manifest, NULL);
}

static void test_log(void **state)
{
    rt_test_run(body_log, NULL);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_files),
                                       cmocka_unit_test(test_manifest), cmocka_unit_test(test_log)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
