#include "server/monitor/sealed_file.h"

#include <stdio.h>

#include "base/crc32c.h"
#include "base/crypto/keyring.h"
#include "storage/tablet/store.h"

enum { VERSION = 1, HEADER_BYTES = 2, CHECKSUM_BYTES = 4, PATH_BYTES = 600 };
enum { PAUSE_US_PER_BYTE = 20, PAUSE_US_MAX = 60000000, RETRY_US = 10000000 };

static void format_path(const struct sealed_file *file, char path[PATH_BYTES])
{
    (void)snprintf(path, PATH_BYTES, "%s/%s", file->node->store_path, file->name);
}

static int unseal(const struct sealed_file *file, const struct buf *bytes, struct buf *out,
                  struct err *err)
{
    size_t end = bytes->len - CHECKSUM_BYTES;
    if (bytes->len < HEADER_BYTES + CHECKSUM_BYTES || bytes->data[0] != VERSION ||
        load_le32(bytes->data + end) != crc32c(0, bytes->data, end))
        return err_set(err, ERR_DATA_CORRUPTED, "the file %s is corrupt or has a newer format",
                       file->name);
    if (file->is_plain) {
        buf_put(out, bytes->data, bytes->len);
        return 0;
    }
    if (bytes->data[1])
        return keyring_decrypt(keyring_of(file->node->env), file->name, strlen(file->name),
                               bytes->data + HEADER_BYTES, end - HEADER_BYTES, file->name, out,
                               err);
    buf_put(out, bytes->data + HEADER_BYTES, end - HEADER_BYTES);
    return 0;
}

void sealed_file_load(struct task *task, struct sealed_file *file, struct buf *out)
{
    char path[PATH_BYTES];
    struct buf bytes = {0};
    struct err err;
    enum fs_result result = FS_NOT_FOUND;
    format_path(file, path);
    if (file_read_all(task, path, &bytes, &result, &err) ||
        (result == FS_OK && unseal(file, &bytes, out, &err))) {
        if (!file->is_unsynced)
            log_event(file->node->log, LOG_WARN, "metric_history_lost", LOG_ERR(&err));
        buf_reset(out);
    }
    file->saved_ns = env_mono_ns(task->env);
    buf_done(&bytes);
}

bool sealed_file_is_due(const struct sealed_file *file, uint64_t pause_us)
{
    uint64_t passed_us = (env_mono_ns(file->node->env) - file->saved_ns) / 1000;
    if (file->has_failed && passed_us < RETRY_US)
        return false;
    return passed_us >= pause_us &&
           (passed_us >= PAUSE_US_MAX || passed_us >= file->size_bytes * PAUSE_US_PER_BYTE) &&
           !store_log_stalled_ms(file->node->store);
}

struct sealing {
    const struct sealed_file *file;
    const struct buf *contents;
    struct buf bytes;
};

static void seal(struct task *task, void *arg)
{
    struct sealing *s = arg;
    if (s->file->is_plain) {
        buf_put(&s->bytes, s->contents->data, s->contents->len);
        return;
    }
    struct keyring *ring = keyring_of(s->file->node->env);
    bool is_encrypted = ring && keyring_current(ring);
    buf_put_u8(&s->bytes, VERSION);
    buf_put_u8(&s->bytes, is_encrypted);
    if (is_encrypted) {
        struct record_run run = {0};
        keyring_encrypt(ring, &run, s->file->name, strlen(s->file->name), s->contents->data,
                        s->contents->len, &s->bytes);
        record_run_done(&run);
    } else {
        buf_put(&s->bytes, s->contents->data, s->contents->len);
    }
    buf_put_le32(&s->bytes, crc32c(0, s->bytes.data, s->bytes.len));
}

void sealed_file_remove(struct task *task, const struct sealed_file *file)
{
    char path[PATH_BYTES];
    enum fs_result result;
    struct err ignored;
    format_path(file, path);
    (void)!fs_unlink(task, path, &result, &ignored);
}

int sealed_file_save(struct task *task, struct sealed_file *file, const struct buf *contents,
                     struct err *err)
{
    char path[PATH_BYTES];
    struct sealing sealing = {.file = file, .contents = contents};
    format_path(file, path);
    job_run(task, seal, &sealing);
    int rc = file->is_unsynced
                 ? file_write_all(task, path, sealing.bytes.data, sealing.bytes.len, false, err)
                 : file_replace(task, path, sealing.bytes.data, sealing.bytes.len, err);
    if (rc && !file->has_failed && !file->is_unsynced)
        log_event(file->node->log, LOG_WARN, "metric_history_unsaved", LOG_ERR(err));
    file->has_failed = rc != 0;
    file->saved_ns = env_mono_ns(task->env);
    file->size_bytes = contents->len;
    buf_done(&sealing.bytes);
    return rc;
}
