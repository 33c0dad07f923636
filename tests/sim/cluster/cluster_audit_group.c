/* cluster_audit_group.c: finds leftover locks of a group, in its leader's memory and in its
 * replicated state. */
#include "storage/txn/group/txn_group.h"
#include "tests/sim/cluster/cluster_audit.h"

const char *cluster_audit_group(struct kv *kv, uint32_t id)
{
    static const struct {
        const char *prefix, *what;
    } kinds[] = {{"K", "table locks"}, {"P", "prepared rows"}, {"H", "a side tablet"}};
    const struct txn_group *g = txn_local_group(kv, id);
    for (size_t i = 0; g && i < sizeof kinds / sizeof *kinds; i++) {
        struct group_state_iter it;
        struct group_state_item item;
        group_state_seek(g->group, &it, kinds[i].prefix, 1, NULL, 0);
        if (group_state_next(&it, &item))
            return kinds[i].what;
    }
    return g && g->locks.row_count ? "locked rows" : NULL;
}
