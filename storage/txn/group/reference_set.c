#include "storage/txn/group/reference_set.h"

#include <stdlib.h>

void reference_set_init(struct reference_set *set)
{
    lock_init(&set->lock);
}

void reference_set_done(struct reference_set *set)
{
    buf_done(&set->members);
    lock_done(&set->lock);
}

static int compare(const void *left, const void *right)
{
    const struct reference *a = left, *b = right;
    if (a->group != b->group)
        return a->group < b->group ? -1 : 1;
    return (a->table > b->table) - (a->table < b->table);
}

void reference_set_replace(struct reference_set *set, struct buf *take_members)
{
    struct reference *members = (void *)take_members->data;
    size_t count = take_members->len / sizeof *members, kept = 0;
    if (count)
        qsort(members, count, sizeof *members, compare);
    for (size_t i = 0; i < count; i++)
        if (!kept || compare(&members[kept - 1], &members[i]))
            members[kept++] = members[i];
    take_members->len = kept * sizeof *members;
    lock_take(&set->lock);
    struct buf former = set->members;
    set->members = *take_members;
    atomic_store(&set->is_used, kept > 0);
    lock_give(&set->lock);
    buf_done(&former);
    *take_members = (struct buf){0};
}

/* Returns the first member that is not below `wanted`, or NULL. The caller holds the lock. */
static const struct reference *seek(const struct reference_set *set, struct reference wanted)
{
    const struct reference *members = (const void *)set->members.data;
    size_t count = set->members.len / sizeof *members, low = 0, high = count;
    while (low < high) {
        size_t middle = low + (high - low) / 2;
        if (compare(&members[middle], &wanted) < 0)
            low = middle + 1;
        else
            high = middle;
    }
    return low < count ? &members[low] : NULL;
}

bool reference_set_has(struct reference_set *set, uint32_t group, uint64_t table)
{
    if (!atomic_load_explicit(&set->is_used, memory_order_relaxed))
        return false;
    lock_take(&set->lock);
    const struct reference *found = seek(set, (struct reference){table, group});
    bool has = found && found->group == group && found->table == table;
    lock_give(&set->lock);
    return has;
}

void reference_set_list(struct reference_set *set, uint32_t group, struct buf *out)
{
    lock_take(&set->lock);
    for (const struct reference *found = seek(set, (struct reference){0, group});
         found && found->group == group;
         found = seek(set, (struct reference){found->table + 1, group}))
        buf_put(out, &found->table, sizeof found->table);
    lock_give(&set->lock);
}
