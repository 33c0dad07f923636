/* lsm_overlay.c: builds overlays. Their memtable is a scan's first source, which wins among
 * versions with equal timestamps. */
#include "storage/lsm/lsm_overlay.h"

#include <assert.h>

#include "base/mem.h"
#include "storage/lsm/lsm_int.h"

/* If `base` is itself an overlay, the rows replace its private ones. */
static struct lsm_snapshot *lay_over(const struct lsm_snapshot *base, struct memtable *take_rows)
{
    size_t first = base->mems[0]->is_overlay, mem_count = base->n_mems - first + 1;
    struct lsm_snapshot *overlay = mem_alloc(sizeof *overlay + mem_count * sizeof(void *));
    *overlay = (struct lsm_snapshot){.refs = 1,
                                     .node = base->node,
                                     .version = base->version,
                                     .schema = lsm_schema_ref(base->schema),
                                     .horizon = base->horizon,
                                     .n_mems = mem_count};
    atomic_fetch_add_explicit(&base->version->refs, 1, memory_order_relaxed);
    overlay->mems[0] = take_rows;
    for (size_t i = first; i < base->n_mems; i++) {
        overlay->mems[i - first + 1] = base->mems[i];
        memtable_ref(base->mems[i]);
    }
    return overlay;
}

struct lsm_snapshot *lsm_overlay_create(const struct lsm_snapshot *base)
{
    struct memtable *rows = memtable_create();
    rows->is_overlay = true;
    return lay_over(base, rows);
}

struct lsm_snapshot *lsm_overlay_move(const struct lsm_snapshot *from, struct lsm_snapshot *base)
{
    if (!from->mems[0]->is_overlay)
        return lsm_snapshot_ref(base);
    memtable_ref(from->mems[0]);
    return lay_over(base, from->mems[0]);
}

void lsm_overlay_put(struct task *task, struct lsm_snapshot *overlay, const struct lsm_write *row)
{
    bool is_deleted = row->op == LSM_DELETE;
    assert(overlay->mems[0]->is_overlay);
    (void)memtable_insert(task, overlay->mems[0], row->key, row->key_len, row->ts, is_deleted,
                          false, row->row, is_deleted ? 0 : row->row_len);
}
