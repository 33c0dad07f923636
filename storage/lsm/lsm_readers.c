/* lsm_readers.c: keeps the list of a tablet's paused scans, and replaces their snapshots. */
#include "storage/lsm/lsm_readers.h"

#include <stdlib.h>

#include "base/mem.h"

struct lsm_readers *lsm_readers_create(void)
{
    struct lsm_readers *all = mem_zalloc(1, sizeof *all);
    atomic_init(&all->refs, 1);
    lock_init(&all->lock);
    list_init(&all->readers);
    return all;
}

struct lsm_readers *lsm_readers_ref(struct lsm_readers *all)
{
    atomic_fetch_add(&all->refs, 1);
    return all;
}

void lsm_readers_unref(struct lsm_readers *all)
{
    if (!all || atomic_fetch_sub(&all->refs, 1) != 1)
        return;
    lock_done(&all->lock);
    free(all->gaps);
    free(all);
}

void lsm_readers_add_gaps(struct lsm_readers *all, const struct time_ranges *gaps)
{
    lock_take(&all->lock);
    if (!all->gaps)
        all->gaps = mem_zalloc(1, sizeof *all->gaps);
    if (all->newest)
        time_ranges_clip(all->gaps, all->newest->horizon, HLC_MAX);
    time_ranges_add_all(all->gaps, gaps);
    lock_give(&all->lock);
}

void lsm_readers_advance(struct lsm_readers *all, struct lsm_snapshot *take_newest,
                         void (*release)(struct lsm_snapshot *snapshot))
{
    struct buf unused = {0}; /* Freeing memtables takes too long to do it under the lock. */
    lock_take(&all->lock);
    buf_put(&unused, (void *)&all->newest, sizeof(void *));
    all->newest = take_newest;
    list_each(struct lsm_reader, reader, &all->readers, link)
    {
        struct lsm_snapshot *old = reader->advance(reader);
        buf_put(&unused, (void *)&old, sizeof(void *));
    }
    lock_give(&all->lock);
    for (size_t i = 0; i < unused.len / sizeof(void *); i++)
        release(((struct lsm_snapshot **)unused.data)[i]);
    buf_done(&unused);
}
