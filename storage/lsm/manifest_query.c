/* manifest_query.c: queries an open manifest for its Raft groups, tablets and statistics. */
#include <stdlib.h>

#include "base/crc32c.h"
#include "base/mem.h"
#include "storage/lsm/manifest_int.h"

enum { PATH_BYTES = 512 };

uint64_t manifest_file_number(struct manifest *m)
{
    lock_take(&m->lock);
    uint64_t n = m->state.next_number++;
    lock_give(&m->lock);
    return n;
}

size_t manifest_groups(struct manifest *m, struct manifest_group_info *out, size_t max)
{
    lock_take(&m->lock);
    size_t n = 0;
    for (size_t i = 0; i < m->state.groups.entry_count; i++) {
        const struct mf_group *g = m->state.groups.entries[i].value;
        if (!g)
            continue;
        struct manifest_group_info info = {g->group, g->index, g->state_len};
        size_t at = n < max ? n : max;
        /* There are few groups, so an insertion sort by group ID is enough. */
        while (at && at <= max && out[at - 1].group > info.group) {
            if (at < max)
                out[at] = out[at - 1];
            at--;
        }
        if (at < max)
            out[at] = info;
        n++;
    }
    lock_give(&m->lock);
    return n;
}

static struct manifest_tablet_info info_of(const struct mf_tablet *t)
{
    return (struct manifest_tablet_info){t->id, t->group, t->flushed, t->n_files};
}

size_t manifest_tablets(struct manifest *m, struct manifest_tablet_info *out, size_t max)
{
    lock_take(&m->lock);
    struct mf_tablet **sorted = manifest_state_sorted(&m->state);
    size_t n = m->state.tablets.count;
    for (size_t i = 0; i < n && i < max; i++)
        out[i] = info_of(sorted[i]);
    free(sorted);
    lock_give(&m->lock);
    return n;
}

static int read_state_file(struct task *task, struct manifest *m, uint64_t number, uint64_t len,
                           uint32_t crc, bool *found, struct buf *out, struct err *err)
{
    char path[PATH_BYTES];
    struct file *file = NULL;
    enum fs_result result;
    manifest_state_path(m, number, path, sizeof path);
    int code = file_open(task, path, FILE_READ, &result, &file, err);
    if (code)
        return code;
    *found = result == FS_OK;
    if (!*found)
        return err_set(err, ERR_DATA_CORRUPTED, "group checkpoint \"%s\" is missing", path);
    size_t at = out->len, got = 0;
    code = file_pread(task, file, buf_extend(out, len), len, 0, &got, err);
    file_close(task, file);
    if (code == 0 && (got != len || crc32c(0, out->data + at, len) != crc))
        code = err_set(err, ERR_DATA_CORRUPTED, "group checkpoint \"%s\" is corrupt", path);
    if (code)
        out->len = at;
    return code;
}

int manifest_group_state(struct task *task, struct manifest *m, uint32_t group, bool *found,
                         struct buf *out, struct err *err)
{
    uint64_t number = 0, len = 0;
    uint32_t crc = 0;
    lock_take(&m->lock);
    const struct mf_group *g = intmap_get(&m->state.groups, group);
    *found = g != NULL;
    if (g && g->number) {
        number = g->number;
        len = g->state_len;
        crc = g->crc;
    } else if (g) {
        buf_put(out, g->inline_state.data, g->inline_state.len);
    }
    lock_give(&m->lock);
    return number ? read_state_file(task, m, number, len, crc, found, out, err) : 0;
}

bool manifest_tablet(struct manifest *m, struct tablet_id id, struct manifest_tablet_info *info,
                     struct buf *schema, struct manifest_file **files)
{
    lock_take(&m->lock);
    const struct mf_tablet *t = manifest_state_tablet(&m->state, id);
    if (t) {
        buf_put(schema, t->schema.data, t->schema.len);
        size_t bytes = (t->n_files + 1) * sizeof **files;
        for (size_t i = 0; i < t->n_files; i++)
            bytes += t->files[i].min_key_len + t->files[i].max_key_len;
        struct manifest_file *copy = mem_alloc(bytes);
        uint8_t *keys = (uint8_t *)(copy + t->n_files + 1);
        for (size_t i = 0; i < t->n_files; i++) {
            copy[i] = t->files[i];
            size_t len = copy[i].min_key_len + copy[i].max_key_len;
            memcpy(keys, t->files[i].min_key, len);
            copy[i].min_key = keys;
            copy[i].max_key = keys + copy[i].min_key_len;
            keys += len;
        }
        *files = copy;
        *info = info_of(t);
    }
    lock_give(&m->lock);
    return t != NULL;
}

bool manifest_tombstones(struct manifest *m, struct tablet_id id, hlc_time since, struct buf *out)
{
    lock_take(&m->lock);
    const struct mf_tablet *t = manifest_state_tablet(&m->state, id);
    bool is_complete = !t || t->tombstones.forgotten_ts <= since;
    if (t && is_complete)
        buf_put(out, t->tombstones.versions.data, t->tombstones.versions.len);
    lock_give(&m->lock);
    return is_complete;
}

bool manifest_copy_tombstones(struct manifest *m, struct tablet_id id, struct tombstone_log *out)
{
    lock_take(&m->lock);
    const struct mf_tablet *t = manifest_state_tablet(&m->state, id);
    if (t) {
        out->forgotten_ts = t->tombstones.forgotten_ts;
        buf_put(&out->versions, t->tombstones.versions.data, t->tombstones.versions.len);
    }
    lock_give(&m->lock);
    return t != NULL;
}

void manifest_stats_get(struct manifest *m, struct manifest_stats *out)
{
    lock_take(&m->lock);
    *out = m->stats;
    lock_give(&m->lock);
}
