/* lsm_set.c: keeps the lists of a group's active and changed tablets. */
#include "storage/lsm/lsm_set.h"

#include "base/config/optimization.h"
#include "storage/lsm/lsm_int.h"
#include "storage/lsm/lsm_purge.h"
#include "storage/lsm/lsm_trim.h"

void lsm_set_init(struct lsm_set *set, lsm_horizon_fn *find_horizon)
{
    *set = (struct lsm_set){.find_horizon = find_horizon};
    list_init(&set->active);
    list_init(&set->changed);
}

void lsm_set_add(struct lsm_set *set, struct lsm *lsm)
{
    lsm->set = set;
    set->file_bytes += lsm->version->bytes;
    lsm_note_change(lsm);
}

void lsm_set_advance_horizons(struct lsm_set *set)
{
    list_each(struct lsm, lsm, &set->active, active_link)
    {
        lsm_horizon_set(lsm, set->find_horizon(set, lsm->id.storage));
    }
}

void lsm_set_maintain(struct lsm_set *set)
{
    list_each_safe(struct lsm, lsm, &set->active, active_link)
    {
        lsm_trim_start(lsm);
        lsm_purge_on_gaps(lsm);
        lsm_purge_if_idle(lsm);
        if (OPTIMIZATION(resting_tablets) && lsm_may_rest(lsm))
            list_remove(&lsm->active_link);
    }
}

struct lsm *lsm_set_next_active(const struct lsm_set *set, const struct lsm *previous)
{
    struct list_node *next = previous ? previous->active_link.next : set->active.head.next;
    return next == &set->active.head ? NULL : container_of(next, struct lsm, active_link);
}

struct lsm *lsm_set_take_changed(struct lsm_set *set)
{
    struct list_node *first = list_pop_front(&set->changed);
    set->changed_count -= first != NULL;
    return first ? container_of(first, struct lsm, changed_link) : NULL;
}

uint64_t lsm_file_bytes(const struct lsm *lsm)
{
    return lsm->version->bytes;
}
