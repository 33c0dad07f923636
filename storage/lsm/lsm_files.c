#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/mem.h"
#include "storage/lsm/lsm_int.h"
#include "storage/lsm/lsm_kept.h"
#include "storage/lsm/lsm_pending.h"

enum { PATH_BYTES = 600 };

/* ---- out ---- */

const struct manifest_file *lsm_snapshot_files(struct lsm_snapshot *snapshot, size_t *n)
{
    if (!snapshot->listed) {
        size_t count = 0;
        for (size_t r = 0; r < snapshot->version->n_runs; r++)
            count += snapshot->version->runs[r].n_files;
        snapshot->listed = mem_alloc((count + 1) * sizeof *snapshot->listed);
        for (size_t r = 0; r < snapshot->version->n_runs; r++)
            for (size_t i = 0; i < snapshot->version->runs[r].n_files; i++)
                snapshot->listed[snapshot->n_listed++] = snapshot->version->runs[r].files[i]->meta;
    }
    *n = snapshot->n_listed;
    return snapshot->listed;
}

static int find_file(const struct lsm_snapshot *snapshot, uint64_t number, struct sst_file **out,
                     struct err *err)
{
    for (size_t r = 0; r < snapshot->version->n_runs; r++)
        for (size_t i = 0; i < snapshot->version->runs[r].n_files; i++)
            if (snapshot->version->runs[r].files[i]->meta.number == number) {
                *out = snapshot->version->runs[r].files[i]->sst;
                return 0;
            }
    return err_set(err, ERR_INTERNAL_ERROR, "file %llu is not part of the snapshot",
                   (unsigned long long)number);
}

int lsm_file_read(struct task *task, struct lsm_snapshot *snapshot, uint64_t number, uint64_t at,
                  void *out, size_t len, size_t *got, struct err *err)
{
    struct sst_file *file = NULL;
    int code = find_file(snapshot, number, &file, err);
    return code ? code : sst_file_pread(task, file, out, len, at, got, err);
}

int lsm_file_verify(struct task *task, struct lsm_snapshot *snapshot, uint64_t number,
                    struct err *err)
{
    struct sst_file *file = NULL;
    struct arena arena;
    struct sst_info info;
    int code = find_file(snapshot, number, &file, err);
    arena_init(&arena, NULL);
    if (!code)
        code = sst_file_verify(task, file, &arena, &info, err);
    arena_done(&arena);
    return code;
}

/* ---- in ---- */

struct lsm_incoming {
    struct lsm_node *node;
    struct file *file;
    uint64_t number, size;
    char path[PATH_BYTES];
};

int lsm_incoming_open(struct task *task, struct lsm_node *node, struct lsm_incoming **out,
                      struct err *err)
{
    struct lsm_incoming *in = mem_zalloc(1, sizeof *in);
    in->node = node;
    in->number = manifest_file_number(node->manifest);
    manifest_file_path(node->manifest, in->number, in->path, sizeof in->path);
    enum fs_result result;
    int code = file_open(task, in->path,
                         FILE_READ | FILE_WRITE | FILE_CREATE | FILE_TRUNCATE | FILE_WRITE_BEHIND,
                         &result, &in->file, err);
    if (code) {
        free(in);
        return code;
    }
    *out = in;
    return 0;
}

int lsm_incoming_write(struct task *task, struct lsm_incoming *in, const void *data, size_t len,
                       struct err *err)
{
    int code = file_pwrite(task, in->file, data, len, in->size, err);
    if (code == 0)
        in->size += len;
    return code;
}

void lsm_incoming_abort(struct task *task, struct lsm_incoming *in)
{
    enum fs_result result;
    struct err err; /* what stays is an orphan, removed at the next start */
    file_close(task, in->file);
    (void)!fs_unlink(task, in->path, &result, &err);
    free(in);
}

static void describe_file(const struct sst_info *info, uint64_t number, struct manifest_file *out)
{
    *out = (struct manifest_file){.number = number,
                                  .uid = info->uid,
                                  .generation = info->generation,
                                  .size_bytes = info->size_bytes,
                                  .row_count = info->row_count,
                                  .key_count = info->key_count,
                                  .delete_count = info->delete_count,
                                  .raw_bytes = info->raw_bytes,
                                  .min_ts = info->min_ts,
                                  .max_ts = info->max_ts,
                                  .min_key = info->min_key,
                                  .max_key = info->max_key,
                                  .min_key_len = info->min_key_len,
                                  .max_key_len = info->max_key_len};
}

static int verify_incoming(struct task *task, struct lsm_incoming *in, struct arena *arena,
                           struct manifest_file *out, struct err *err)
{
    uint8_t head[SST_HEADER_BYTES];
    size_t got = 0;
    uint64_t uid = 0;
    uint32_t generation = 0;
    int code = file_pread(task, in->file, head, sizeof head, 0, &got, err);
    if (code)
        return code;
    if (got != sizeof head || !sst_header_read(head, &uid, &generation))
        return err_set(err, ERR_DATA_CORRUPTED, "a received file is not an SST file");
    struct sst_file *f = sst_file_create(in->node->store, in->path, in->size, uid, generation);
    struct sst_info info;
    code = sst_file_verify(task, f, arena, &info, err);
    sst_file_unref(f, in->node->env);
    if (code == 0)
        describe_file(&info, in->number, out);
    return code;
}

int lsm_incoming_finish(struct task *task, struct lsm_incoming *in, struct arena *arena,
                        struct manifest_file *file, struct err *err)
{
    char dir[PATH_BYTES];
    snprintf(dir, sizeof dir, "%s/sst", manifest_dir(in->node->manifest));
    int code = file_sync(task, in->file, err);
    if (code == 0)
        code = fs_sync_dir(task, dir, err);
    if (code == 0)
        code = verify_incoming(task, in, arena, file, err);
    if (code) {
        lsm_incoming_abort(task, in);
        return code;
    }
    file_close(task, in->file);
    free(in);
    return 0;
}

void lsm_files_discard(struct task *task, struct lsm_node *node, const struct manifest_file *files,
                       size_t n_files)
{
    for (size_t i = 0; i < n_files; i++) {
        char path[PATH_BYTES];
        enum fs_result result;
        struct err err; /* what stays is an orphan, removed at the next start */
        manifest_file_path(node->manifest, files[i].number, path, sizeof path);
        (void)!fs_unlink(task, path, &result, &err);
    }
}

/* ---- kept files (lsm_kept.h) ---- */

static void name_kept(struct lsm_node *node, struct lsm_kept_name name, char path[PATH_BYTES])
{
    snprintf(path, PATH_BYTES, "%s/sst/%" PRIu32 "-%016" PRIx64 LSM_KEPT_SUFFIX,
             manifest_dir(node->manifest), name.group, name.uid);
}

int lsm_kept_list(struct task *task, struct lsm_node *node, struct lsm_kept_name **out, size_t *n,
                  struct err *err)
{
    char dir[PATH_BYTES];
    struct fs_entry *entries = NULL;
    enum fs_result result;
    size_t count = 0;
    snprintf(dir, sizeof dir, "%s/sst", manifest_dir(node->manifest));
    int code = fs_list(task, dir, &result, &entries, &count, err);
    if (code)
        return code;
    *out = mem_zalloc(count + 1, sizeof **out);
    *n = 0;
    for (size_t i = 0; i < count; i++) {
        char *end;
        struct lsm_kept_name name = {.group = (uint32_t)strtoul(entries[i].name, &end, 10)};
        if (*end == '-')
            name.uid = strtoull(end + 1, &end, 16);
        if (name.group && name.uid && strcmp(end, LSM_KEPT_SUFFIX) == 0)
            (*out)[(*n)++] = name;
    }
    free(entries);
    return 0;
}

int lsm_kept_add(struct task *task, struct lsm_node *node, uint32_t group,
                 const struct manifest_file *file, struct err *err)
{
    char path[PATH_BYTES], kept[PATH_BYTES];
    manifest_file_path(node->manifest, file->number, path, sizeof path);
    name_kept(node, (struct lsm_kept_name){group, file->uid}, kept);
    return fs_rename(task, path, kept, err);
}

static int verify_stored(struct task *task, struct lsm_incoming *in, uint64_t uid,
                         struct arena *arena, struct manifest_file *out, struct err *err)
{
    enum fs_result result;
    int code = file_open(task, in->path, FILE_READ, &result, &in->file, err);
    if (code)
        return code;
    if (result != FS_OK)
        return err_set(err, ERR_DATA_CORRUPTED, "file \"%s\" has disappeared", in->path);
    code = verify_incoming(task, in, arena, out, err);
    file_close(task, in->file);
    if (!code && out->uid != uid)
        code = err_set(err, ERR_DATA_CORRUPTED, "file \"%s\" has the wrong contents", in->path);
    return code;
}

int lsm_kept_verify(struct task *task, struct lsm_node *node, struct lsm_kept_name name,
                    uint64_t size_bytes, struct arena *arena, struct manifest_file *out,
                    struct err *err)
{
    struct lsm_incoming in = {
        .node = node, .number = manifest_file_number(node->manifest), .size = size_bytes};
    name_kept(node, name, in.path);
    return verify_stored(task, &in, name.uid, arena, out, err);
}

int lsm_kept_verify_pinned(struct task *task, struct lsm_node *node, const struct manifest_pin *pin,
                           struct arena *arena, struct manifest_file *out, struct err *err)
{
    struct lsm_incoming in = {.node = node, .number = pin->number, .size = pin->size_bytes};
    manifest_file_path(node->manifest, pin->number, in.path, sizeof in.path);
    return verify_stored(task, &in, pin->uid, arena, out, err);
}

int lsm_kept_take(struct task *task, struct lsm_node *node, uint32_t group,
                  const struct manifest_file *file, struct err *err)
{
    char path[PATH_BYTES], kept[PATH_BYTES];
    manifest_file_path(node->manifest, file->number, path, sizeof path);
    name_kept(node, (struct lsm_kept_name){group, file->uid}, kept);
    return fs_rename(task, kept, path, err);
}

int lsm_kept_sync(struct task *task, struct lsm_node *node, struct err *err)
{
    char dir[PATH_BYTES];
    snprintf(dir, sizeof dir, "%s/sst", manifest_dir(node->manifest));
    return fs_sync_dir(task, dir, err);
}

int lsm_kept_remove(struct task *task, struct lsm_node *node, struct lsm_kept_name name,
                    struct err *err)
{
    char kept[PATH_BYTES];
    enum fs_result result;
    name_kept(node, name, kept);
    return fs_unlink(task, kept, &result, err);
}

/* ---- joining a tablet ---- */

static void begin_exclusive(struct task *task, struct lsm *lsm)
{
    lsm_ref(lsm);
    lsm->background++;
    while (lsm->flushing || lsm->compacting)
        wait_queue_wait_always(task, &lsm->idle);
    lsm->flushing = lsm->compacting = true;
}

static void end_exclusive(struct lsm *lsm)
{
    lsm->flushing = lsm->compacting = false;
    if (!lsm->closing && !atomic_load(&lsm->dropped) && lsm->n_frozen)
        lsm_schedule_flush(lsm);
    if (lsm->purge_wanted)
        lsm_post_freeze(lsm);
    lsm_background_done(lsm);
}

static void put_tablet(struct manifest_edit *edit, struct lsm *lsm)
{
    manifest_edit_tablet_put(edit, lsm->id, lsm->group, lsm->schema->bytes.data,
                             lsm->schema->bytes.len);
    lsm->schema_stored = true;
}

static void drop_memtables(struct lsm *lsm)
{
    struct lsm_node *node = lsm->node;
    lsm_unshare(lsm);
    memtable_unref(lsm->mem);
    lsm->mem = memtable_create();
    atomic_fetch_add(&node->mem_bytes, memtable_bytes(lsm->mem) - lsm->mem_charged);
    lsm->mem_charged = memtable_bytes(lsm->mem);
    atomic_store(&lsm->mem_bytes, 0);
    for (size_t i = 0; i < lsm->n_frozen; i++) {
        atomic_fetch_sub(&node->frozen_bytes, memtable_bytes(lsm->frozen[i]));
        memtable_unref(lsm->frozen[i]);
    }
    lsm->n_frozen = 0;
}

static size_t list_numbers(const struct lsm_version *v, uint64_t **out)
{
    size_t n = 0;
    for (size_t r = 0; r < v->n_runs; r++)
        n += v->runs[r].n_files;
    uint64_t *numbers = mem_alloc((n + 1) * sizeof *numbers);
    n = 0;
    for (size_t r = 0; r < v->n_runs; r++)
        for (size_t i = 0; i < v->runs[r].n_files; i++)
            numbers[n++] = v->runs[r].files[i]->meta.number;
    *out = numbers;
    return n;
}

void lsm_install_received(struct lsm *lsm, const struct manifest_file *files, size_t n,
                          const uint64_t *remove, size_t n_remove)
{
    struct lsm_file **add = mem_alloc((n + 1) * sizeof *add);
    for (size_t i = 0; i < n; i++)
        add[i] = lsm_file_get(lsm->node, &files[i]);
    lsm_install(lsm, lsm_version_edit(lsm->version, add, n, remove, n_remove));
    if (n_remove)
        lsm->inheriting_rows = 0;
    for (size_t i = 0; i < n; i++)
        lsm_file_unref(add[i]);
    free(add);
}

int lsm_replace(struct task *task, struct lsm *lsm, const struct manifest_file *files,
                size_t n_files, uint64_t index, struct manifest_edit *take_edit, struct err *err)
{
    begin_exclusive(task, lsm);
    struct manifest_edit *edit = take_edit ? take_edit : manifest_edit_create();
    uint64_t *old = NULL;
    size_t n_old = list_numbers(lsm->version, &old);
    /* Forgotten and put anew: `flushed` becomes index even where it was beyond (a replica that lost
     * its log may hold more than the one that refills it has applied so far). */
    manifest_edit_tablet_drop(edit, lsm->id);
    put_tablet(edit, lsm);
    for (size_t i = 0; i < n_files; i++)
        manifest_edit_file_add(edit, lsm->id, &files[i]);
    manifest_edit_flushed(edit, lsm->id, index);
    lsm_log_tombstones(lsm, edit, &(struct tombstone_log){.forgotten_ts = lsm->received_ts});
    int code = manifest_commit(task, lsm->node->manifest, edit, err);
    if (code == 0) {
        drop_memtables(lsm);
        lsm_pending_end(lsm, UINT64_MAX);
        lsm_restart_readers(lsm);
        lsm_install_received(lsm, files, n_files, old, n_old);
        lsm->excess_rows = 0;
        lsm->flushed = index;
        lsm->adoption_index = 0;
    }
    free(old);
    end_exclusive(lsm);
    return code;
}
