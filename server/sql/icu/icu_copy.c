/* icu_copy.c: writes, verifies and loads the copies of ICU libraries. */
#include "server/sql/icu/icu_copy.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/crc32c.h"
#include "base/runtime/log.h"

enum { PATH_BYTES = 1024, CHUNK_BYTES = 1 << 20, CHECKSUM_VERSION = 1, CHECKSUM_BYTES = 8 };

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

int icu_copy_read(struct task *task, const void *arg, uint32_t file, uint64_t offset,
                  struct buf *out, struct err *err)
{
    char path[PATH_BYTES];
    return read_chunk(task, format_path(arg, file, path), offset, out, err);
}

static int read_original(struct task *task, const void *arg, uint32_t file, uint64_t offset,
                         struct buf *out, struct err *err)
{
    const struct icu_library *library = arg;
    return read_chunk(task, library->paths[file], offset, out, err);
}

bool icu_copy_exists(struct task *task, const struct icu_copy *copy)
{
    char path[PATH_BYTES];
    struct file_stat stat;
    enum fs_result result = FS_NOT_FOUND;
    struct err ignored;
    return !fs_stat(task, format_path(copy, ICU_COPY_CHECKSUM, path), &result, &stat, &ignored) &&
           result == FS_OK;
}

/* A pass over the files of a source, which computes their checksum. */
struct pass {
    struct task *task;
    icu_copy_source *source;
    const void *arg;
    uint32_t crc;
};

/* Reads one file, and writes it to `target` unless that is NULL. */
static int pass_file(struct pass *p, uint32_t file, struct file *target, struct err *err)
{
    struct buf chunk = {0};
    int rc = 0;
    for (uint64_t offset = 0; !rc; offset += chunk.len) {
        buf_reset(&chunk);
        rc = p->source(p->task, p->arg, file, offset, &chunk, err);
        if (rc || !chunk.len)
            break;
        p->crc = crc32c(p->crc, chunk.data, chunk.len);
        if (target)
            rc = file_pwrite(p->task, target, chunk.data, chunk.len, offset, err);
        task_yield(p->task);
    }
    buf_done(&chunk);
    return rc || !target ? rc : file_sync(p->task, target, err);
}

static int compare_checksum(const struct pass *p, const char *name, struct err *err)
{
    struct buf stored = {0};
    int rc = p->source(p->task, p->arg, ICU_COPY_CHECKSUM, 0, &stored, err);
    struct buf_reader in = buf_reader_of(stored.data, stored.len);
    if (!rc && (buf_take_le32(&in) != CHECKSUM_VERSION || buf_take_le32(&in) != p->crc))
        rc = err_set(err, ERR_DATA_CORRUPTED, "the copy of ICU library %s is corrupt", name);
    buf_done(&stored);
    return rc;
}

static int remove_file(struct task *task, const struct icu_copy *copy, uint32_t file,
                       struct err *err)
{
    char path[PATH_BYTES];
    enum fs_result result;
    return fs_unlink(task, format_path(copy, file, path), &result, err);
}

static int write_files(struct pass *p, const struct icu_copy *copy, struct err *err)
{
    char all[PATH_BYTES], path[PATH_BYTES];
    enum fs_result result;
    snprintf(all, sizeof all, "%s/icu", copy->store);
    snprintf(path, sizeof path, "%s/icu/%s", copy->store, copy->name);
    if (fs_mkdir(p->task, all, &result, err) || fs_mkdir(p->task, path, &result, err) ||
        fs_sync_dir(p->task, copy->store, err) || fs_sync_dir(p->task, all, err))
        return err->code;
    int rc = remove_file(p->task, copy, ICU_COPY_CHECKSUM, err);
    for (uint32_t file = 0; !rc && file < ICU_FILE_COUNT; file++) {
        struct file *target = NULL;
        char temporary[PATH_BYTES + sizeof ".tmp"]; /* The old file may be loaded. */
        snprintf(temporary, sizeof temporary, "%s.tmp", format_path(copy, file, path));
        if (open_file(p->task, temporary,
                      FILE_WRITE | FILE_CREATE | FILE_TRUNCATE | FILE_WRITE_BEHIND, &target, err))
            return err->code;
        rc = pass_file(p, file, target, err);
        file_close(p->task, target);
        struct err ignored;
        if (rc) /* The disk may be full. */
            (void)!fs_unlink(p->task, temporary, &result, &ignored);
        else
            rc = fs_rename(p->task, temporary, path, err);
    }
    return rc;
}

static int write_checksum(const struct pass *p, const struct icu_copy *copy, struct err *err)
{
    char path[PATH_BYTES];
    uint8_t bytes[CHECKSUM_BYTES];
    store_le32(bytes, CHECKSUM_VERSION);
    store_le32(bytes + 4, p->crc);
    if (file_replace(p->task, format_path(copy, ICU_COPY_CHECKSUM, path), bytes, sizeof bytes, err))
        return err->code;
    log_event(p->task->env->log, LOG_INFO, "icu_library_kept", LOG_TEXT("library", copy->name));
    return 0;
}

int icu_copy_keep(struct task *task, const char *store, const struct icu_library *library,
                  struct err *err)
{
    struct icu_copy copy = {store, library->name};
    struct pass p = {task, read_original, library};
    if (icu_copy_exists(task, &copy))
        return 0;
    int rc = write_files(&p, &copy, err);
    return rc ? rc : write_checksum(&p, &copy, err);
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

/* Loads a copy whose files `p` has read. */
static int load_verified(const struct pass *p, const struct icu_copy *copy, struct err *err)
{
    struct loading l = {copy, err, compare_checksum(p, copy->name, err)};
    if (!l.rc)
        job_run(p->task, load_in_job, &l);
    return l.rc;
}

int icu_copy_import(struct task *task, const struct icu_copy *copy, icu_copy_source *source,
                    const void *arg, struct err *err)
{
    struct pass p = {task, source, arg};
    if (write_files(&p, copy, err) || load_verified(&p, copy, err))
        return err->code;
    return write_checksum(&p, copy, err);
}

static void load_copy(struct task *task, const struct icu_copy *copy)
{
    struct pass p = {task, icu_copy_read, copy};
    struct err err;
    int rc = 0;
    if (icu_library_find(copy->name) || !icu_copy_exists(task, copy))
        return;
    for (uint32_t file = 0; !rc && file < ICU_FILE_COUNT; file++)
        rc = pass_file(&p, file, NULL, &err);
    if (!rc && !load_verified(&p, copy, &err))
        return;
    log_event(task->env->log, LOG_WARN, "icu_library_failed", LOG_TEXT("library", copy->name),
              LOG_ERR(&err));
    if (err.code == ERR_DATA_CORRUPTED)
        (void)!remove_file(task, copy, ICU_COPY_CHECKSUM, &err);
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
