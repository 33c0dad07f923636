/* lsm_pending.c: keeps adopted files until a flush enters them into the manifest. */
#include "storage/lsm/lsm_pending.h"

#include <stdlib.h>

#include "base/mem.h"
#include "storage/lsm/lsm_int.h"
#include "storage/lsm/manifest_pin.h"

struct lsm_pending *lsm_pending_create(uint64_t index, const struct tombstone_log *tombstones)
{
    struct lsm_pending *pending = mem_zalloc(1, sizeof *pending);
    pending->index = index;
    arena_init(&pending->arena, NULL);
    pending->tombstones.forgotten_ts = tombstones->forgotten_ts;
    buf_put(&pending->tombstones.versions, tombstones->versions.data, tombstones->versions.len);
    return pending;
}

void lsm_pending_destroy(struct lsm_node *node, struct lsm_pending *take_pending)
{
    /* After a failed edit, only recovery knows which files the trees have. */
    for (size_t i = 0; i < take_pending->file_count && !atomic_load(&node->failed); i++) {
        const struct manifest_file *file = &take_pending->files[i];
        struct manifest_pin pin = {file->number, file->uid, file->size_bytes};
        manifest_pin_release(node->manifest, &pin);
    }

    free(take_pending->files);
    buf_done(&take_pending->tombstones.versions);
    arena_done(&take_pending->arena);
    free(take_pending);
}

void lsm_pending_add_file(struct lsm_node *node, struct lsm_pending *pending,
                          struct manifest_file file)
{
    file.min_key = arena_memdup(&pending->arena, file.min_key, file.min_key_len);
    file.max_key = arena_memdup(&pending->arena, file.max_key, file.max_key_len);
    manifest_pin_new(node->manifest, file.number);
    pending->files = mem_resize(pending->files, (pending->file_count + 1) * sizeof file);
    pending->files[pending->file_count++] = file;
}

void lsm_pending_append(struct lsm *lsm, struct lsm_pending *take_pending)
{
    struct lsm_pending **end = &lsm->pending;
    while (*end)
        end = &(*end)->next;
    *end = take_pending;
}

uint64_t lsm_pending_find_last(const struct lsm *lsm, uint64_t index)
{
    uint64_t last = 0;
    for (const struct lsm_pending *p = lsm->pending; p && p->index <= index; p = p->next)
        last = p->index;
    return last;
}

void lsm_pending_end(struct lsm *lsm, uint64_t index)
{
    while (lsm->pending && lsm->pending->index <= index) {
        struct lsm_pending *first = lsm->pending;
        lsm->pending = first->next;
        lsm_pending_destroy(lsm->node, first);
    }
}

bool lsm_pending_has_file(const struct lsm *lsm, uint64_t number)
{
    for (const struct lsm_pending *p = lsm->pending; p; p = p->next)
        for (size_t i = 0; i < p->file_count; i++)
            if (p->files[i].number == number)
                return true;
    return false;
}
