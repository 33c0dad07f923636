/* icu_copy.c: writes, verifies and loads the copies of ICU libraries. */
#include "server/catalog/icu/icu_copy.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/crc32c.h"
#include "base/runtime/log.h"

enum { PATH_BYTES = 1024, CHUNK_BYTES = 1 << 20, CHECKSUM_VERSION = 1, CHECKSUM_BYTES = 8 };
enum { CHECKSUM_FILE = ICU_FILE_COUNT, FREE_BYTES_MIN = 128 << 20 };

struct icu_copy {
    const char *store, *name;
};

static const char *format_path(const struct icu_copy *copy, uint32_t file, char out[PATH_BYTES])
{
    static const char *const names[] = {"libicudata.so", "libicuuc.so", "libicui18n.so",
                                        "checksum"};
    snprintf(out, PATH_BYTES, "%s/icu/%s/%s", copy->store, copy->name, names[file]);
    return out;
}

static int open_file(struct task *task, const char *path, unsigned flags, struct file **out,
                     struct err *err)
{
    enum fs_result result = FS_OK;
    int rc = file_open(task, path, flags, &result, out, err);
    if (rc || result == FS_OK)
        return rc;
    err_set(err, ERR_IO_ERROR, "could not open file \"%s\"", path);
    return ERR_IO_ERROR;
}

static int read_chunk(struct task *task, const char *path, uint64_t offset, struct buf *out,
                      struct err *err)
{
    struct file *file = NULL;
    size_t got = 0;
    if (open_file(task, path, FILE_READ, &file, err))
        return err->code;
    buf_reserve(out, CHUNK_BYTES);
    int rc = file_pread(task, file, out->data + out->len, CHUNK_BYTES, offset, &got, err);
    out->len += got;
    file_close(task, file);
    return rc;
}

/* Adds a file to the checksum *crc, and writes it to `target` unless that is NULL. */
static int read_file(struct task *task, const char *path, struct file *target, uint32_t *crc,
                     struct err *err)
{
    struct buf chunk = {0};
    int rc = 0;
    for (uint64_t offset = 0; !rc; offset += chunk.len) {
        buf_reset(&chunk);
        rc = read_chunk(task, path, offset, &chunk, err);
        if (rc || !chunk.len)
            break;
        *crc = crc32c(*crc, chunk.data, chunk.len);
        if (target)
            rc = file_pwrite(task, target, chunk.data, chunk.len, offset, err);
        task_yield(task);
    }
    buf_done(&chunk);
    return rc || !target ? rc : file_sync(task, target, err);
}

static int verify(struct task *task, const struct icu_copy *copy, struct err *err)
{
    char path[PATH_BYTES];
    struct buf stored = {0};
    uint32_t crc = 0;
    int rc = read_chunk(task, format_path(copy, CHECKSUM_FILE, path), 0, &stored, err);
    for (uint32_t file = 0; !rc && file < ICU_FILE_COUNT; file++)
        rc = read_file(task, format_path(copy, file, path), NULL, &crc, err);
    struct buf_reader in = buf_reader_of(stored.data, stored.len);
    if (!rc && (buf_take_le32(&in) != CHECKSUM_VERSION || buf_take_le32(&in) != crc))
        rc = err_set(err, ERR_DATA_CORRUPTED, "the copy of ICU library %s is corrupt", copy->name);
    buf_done(&stored);
    return rc;
}

static int prepare_directory(struct task *task, const struct icu_copy *copy, struct err *err)
{
    char all[PATH_BYTES], path[PATH_BYTES];
    enum fs_result result;
    uint64_t free_bytes, total_bytes;
    if (fs_free_space(task, copy->store, &free_bytes, &total_bytes, err))
        return err->code;
    if (free_bytes < FREE_BYTES_MIN)
        return err_set(err, ERR_DISK_FULL,
                       "the disk of %s is too full for a copy of ICU library %s", copy->store,
                       copy->name);
    snprintf(all, sizeof all, "%s/icu", copy->store);
    snprintf(path, sizeof path, "%s/icu/%s", copy->store, copy->name);
    if (fs_mkdir(task, all, &result, err) || fs_mkdir(task, path, &result, err) ||
        fs_sync_dir(task, copy->store, err))
        return err->code;
    return fs_sync_dir(task, all, err);
}

static int copy_file(struct task *task, const char *from, const char *to, uint32_t *crc,
                     struct err *err)
{
    char temporary[PATH_BYTES + sizeof ".tmp"]; /* The old file may be loaded. */
    struct file *target = NULL;
    enum fs_result result;
    struct err ignored;
    snprintf(temporary, sizeof temporary, "%s.tmp", to);
    if (open_file(task, temporary, FILE_WRITE | FILE_CREATE | FILE_TRUNCATE | FILE_WRITE_BEHIND,
                  &target, err))
        return err->code;
    int rc = read_file(task, from, target, crc, err);
    file_close(task, target);
    if (rc)
        (void)!fs_unlink(task, temporary, &result, &ignored);
    return rc ? rc : fs_rename(task, temporary, to, err);
}

int icu_copy_keep(struct task *task, const char *store, const struct icu_library *library,
                  struct err *err)
{
    struct icu_copy copy = {store, library->name};
    char path[PATH_BYTES];
    uint8_t checksum[CHECKSUM_BYTES];
    uint32_t crc = 0;
    int rc = verify(task, &copy, err);
    /* A copy cannot be repaired from itself. */
    if (!rc || strcmp(library->paths[ICU_FILE_I18N], format_path(&copy, ICU_FILE_I18N, path)) == 0)
        return rc;
    err_clear(err);
    rc = prepare_directory(task, &copy, err);
    for (uint32_t file = 0; !rc && file < ICU_FILE_COUNT; file++)
        rc = copy_file(task, library->paths[file], format_path(&copy, file, path), &crc, err);
    store_le32(checksum, CHECKSUM_VERSION);
    store_le32(checksum + 4, crc);
    if (rc ||
        file_replace(task, format_path(&copy, CHECKSUM_FILE, path), checksum, sizeof checksum, err))
        return err->code;
    log_event(task->env->log, LOG_INFO, "icu_library_kept", LOG_TEXT("library", copy.name));
    return 0;
}

struct loading {
    const struct icu_copy *copy;
    struct err *err;
    int rc;
};

static void load_in_job(struct task *task, void *arg)
{
    struct loading *l = arg;
    char texts[ICU_FILE_COUNT][PATH_BYTES];
    const char *paths[ICU_FILE_COUNT];
    for (uint32_t file = 0; file < ICU_FILE_COUNT; file++)
        paths[file] = format_path(l->copy, file, texts[file]);
    l->rc = icu_library_load(l->copy->name, paths, l->err);
}

static void load_copy(struct task *task, const struct icu_copy *copy)
{
    struct err err;
    if (icu_library_find(copy->name))
        return;
    struct loading l = {copy, &err, verify(task, copy, &err)};
    if (!l.rc)
        job_run(task, load_in_job, &l);
    if (l.rc)
        log_event(task->env->log, LOG_WARN, "icu_library_failed", LOG_TEXT("library", copy->name),
                  LOG_ERR(&err));
}

void icu_copy_load(struct task *task, const char *store, const char *name)
{
    char path[PATH_BYTES];
    struct fs_entry *entries = NULL;
    size_t count = 0;
    enum fs_result result;
    struct err err;
    snprintf(path, sizeof path, "%s/icu", store);
    if (fs_list(task, path, &result, &entries, &count, &err))
        log_event(task->env->log, LOG_WARN, "icu_library_failed", LOG_ERR(&err));
    for (size_t i = 0; i < count; i++)
        if (icu_library_is_name(entries[i].name) && (!name || strcmp(entries[i].name, name) == 0))
            load_copy(task, &(struct icu_copy){store, entries[i].name});
    free(entries);
}
