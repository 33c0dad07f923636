/* kv_sim_prefetch.c: prefetching for the mock tablets. They have no cache, so a prefetch is always
 * due and only lets other fibers run, which its callers must tolerate. */
#include "storage/lsm/lsm_prefetch.h"

bool sst_prefetch_is_due(const struct task *task, mono_ns resumed)
{
    return true;
}

bool lsm_scan_has_waited(const struct lsm_scan *scan)
{
    return scan != NULL;
}

uint32_t lsm_prefetch_keys(struct task *task, const struct lsm_prefetch_key *keys, uint32_t count,
                           bool with_rows)
{
    task_yield(task);
    return count;
}

uint32_t lsm_prefetch_scans(struct task *task, struct lsm_scan *const *scans, uint32_t count)
{
    task_yield(task);
    return count;
}
