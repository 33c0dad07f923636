/* wal_seal.c: encrypts WAL entries with the store's key, and removes data under older keys from the
 * WAL after a key rotation.
 *
 * Only record bodies are encrypted, and checksums cover the ciphertext. Recovery can therefore
 * distinguish a torn write at the end of the WAL from corruption without having the key.
 */
#include "storage/wal/wal_int.h"

enum {
    PATH_BYTES = 512,
    CONTEXT_BYTES = 25,
    ENCRYPTED_KEEP_BYTES = 1 << 20,
    POLL_INTERVAL_NS = 10000000
};

static void put_context(const struct wal_rec *rec, uint8_t *context)
{
    store_le64(context, rec->group);
    store_le64(context + 8, rec->index);
    store_le64(context + 16, rec->term);
    context[24] = rec->entry_kind;
}

struct wal_rec wal_entry_record(struct wal *wal, uint8_t type, uint64_t group,
                                const struct raft_entry *entry)
{
    uint8_t context[CONTEXT_BYTES];
    struct wal_rec rec = {.type = type,
                          .entry_kind = entry->kind,
                          .group = group,
                          .index = entry->index,
                          .term = entry->term,
                          .body = entry->bytes,
                          .body_bytes = entry->size_bytes};
    if (!wal->keys)
        return rec;
    if (wal->sealed.cap > ENCRYPTED_KEEP_BYTES && entry->size_bytes < ENCRYPTED_KEEP_BYTES / 16)
        buf_done(&wal->sealed);
    buf_reset(&wal->sealed);
    rec.entry_kind |= WAL_ENTRY_SEALED;
    put_context(&rec, context);
    keyring_encrypt(wal->keys, &wal->run, context, sizeof context, rec.body, rec.body_bytes,
                    &wal->sealed);
    rec.body = wal->sealed.data;
    rec.body_bytes = (uint32_t)wal->sealed.len;
    return rec;
}

int wal_record_entry(struct env *env, const struct wal_rec *rec, struct raft_entry **out,
                     struct err *err)
{
    uint8_t context[CONTEXT_BYTES];
    struct buf text = {0};
    bool is_sealed = rec->entry_kind & WAL_ENTRY_SEALED;
    put_context(rec, context);
    int code = !is_sealed ? 0
                          : keyring_decrypt(keyring_of(env), context, sizeof context, rec->body,
                                            rec->body_bytes, "a WAL entry", &text, err);
    if (!code) {
        *out = raft_entry_create((enum raft_entry_kind)(rec->entry_kind & ~WAL_ENTRY_SEALED),
                                 is_sealed ? text.data : rec->body,
                                 is_sealed ? (uint32_t)text.len : rec->body_bytes);
        (*out)->index = rec->index;
        (*out)->term = rec->term;
    }
    buf_done(&text);
    return code;
}

/* ---- re-encryption ---- */

/* Erases the old contents of a preallocated segment by truncating and reallocating it. If a crash
 * leaves the file too short, the next startup deletes it. */
static int wipe_spare(struct task *task, struct wal *wal, uint64_t number, struct err *err)
{
    char path[PATH_BYTES];
    struct file *file = NULL;
    enum fs_result result;
    wal_spare_path(wal, number, path, sizeof path);
    int code = file_open(task, path, FILE_WRITE | FILE_CREATE | FILE_TRUNCATE, &result, &file, err);
    if (code)
        return code;
    code = file_allocate(task, file, wal->config.segment_bytes, err);
    if (!code)
        code = file_sync(task, file, err);
    file_close(task, file);
    return code;
}

int wal_wipe_spares(struct task *task, struct wal *wal, struct err *err)
{
    lock_take(&wal->lock);
    bool is_asked = wal->wipes_spares;
    uint64_t first = wal->spare_first, n = wal->spares_ready;
    lock_give(&wal->lock);
    if (!is_asked)
        return 0;
    int code = 0;
    for (uint64_t i = 0; i < n && !code; i++)
        code = wipe_spare(task, wal, first + i, err);
    lock_take(&wal->lock);
    /* If another writer took the freed disk space before a preallocated segment could be
     * reallocated, erase the preallocated segments again in the next pass. */
    wal->wipes_spares = code != 0;
    lock_give(&wal->lock);
    return code == ERR_DISK_FULL ? 0 : code;
}

int wal_renew(struct task *task, struct wal *wal, struct err *err)
{
    int code = 0;
    lock_take(&wal->lock);
    /* Prevent old segments from being recycled until the new segment has started. */
    wal->renew_below = UINT64_MAX;
    wal->wipes_spares = true;
    while (!code && (wal->wipes_spares || !wal_begin_segment(wal, wal->config.segment_bytes))) {
        if (wal->stopped)
            code = err_set(err, ERR_IO_ERROR, "the WAL has stopped after a failed write");
        else if (wal->disk_full)
            code = wal_disk_error(err);
        wal_start_lane_job(wal);
        lock_give(&wal->lock);
        if (!code)
            code = task_sleep(task, POLL_INTERVAL_NS, err);
        lock_take(&wal->lock);
    }
    wal->renew_below = code ? 0 : wal->tail_segment;
    wal_start_lane_job(wal);
    lock_give(&wal->lock);
    return code;
}

bool wal_is_renewed(struct wal *wal)
{
    lock_take(&wal->lock);
    bool is_renewed = !wal->renew_below;
    lock_give(&wal->lock);
    return is_renewed;
}
