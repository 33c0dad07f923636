/* lsm_backlog.c: write pressure and the totals of pending compaction work. */
#include "storage/lsm/lsm_backlog.h"

#include "base/config/optimization.h"
#include "storage/lsm/lsm_cache_size.h"
#include "storage/lsm/lsm_int.h"
#include "storage/lsm/lsm_temp.h"

void lsm_publish_backlog(struct lsm *lsm)
{
    struct lsm_node *node = lsm->node;
    size_t limit = (size_t)OPTIMIZATION(write_stall_runs);
    bool counts = lsm->has_backlog && !kv_is_temp(lsm->schema->schema->id);
    size_t runs = counts ? lsm_sound_runs(lsm->version) : 0;
    uint32_t excess = runs > limit ? (uint32_t)(runs - limit) : 0, most = 0;
    if (excess == lsm->excess_runs)
        return;
    lock_take(&node->lock);
    lsm->excess_runs = excess;
    list_each(struct lsm, other, &node->tablets, link)
    {
        most = other->excess_runs > most ? other->excess_runs : most;
    }
    atomic_store(&node->excess_runs, most);
    lock_give(&node->lock);
}

/* Returns a share of the maximum. One memtable normally fills while another is flushed, so the
 * pressure starts gently. It is 0.9 at twice the budget, and 1 at three times the budget. */
static double flush_pressure(const struct lsm_node *node)
{
    uint64_t frozen_bytes = atomic_load(&node->frozen_bytes);
    double fill =
        (double)(atomic_load(&node->mem_bytes) + frozen_bytes) / (double)lsm_memtable_budget(node);
    if (!frozen_bytes || fill <= 1.5)
        return 0;
    return fill < 2 ? 3.6 * (fill - 1.5) * (fill - 1.5) : 0.9 + (fill - 2) / 10;
}

uint8_t lsm_backlog_pressure(const struct lsm_node *node)
{
    if (lsm_node_is_full(node) || atomic_load(&node->failed))
        return 0; /* Writers must get the error instead of waiting. */
    double flushes = flush_pressure(node);
    double runs = atomic_load(&node->excess_runs) / (3.0 * (double)OPTIMIZATION(write_stall_runs));
    double share = flushes > runs ? flushes : runs;
    return share < 1 ? (uint8_t)(share * LSM_PRESSURE_MAX) : LSM_PRESSURE_MAX;
}

void lsm_backlog_add(const struct lsm *lsm, struct lsm_backlog *totals)
{
    const struct lsm_version *v = lsm->version;
    for (size_t r = 0; r < v->n_runs; r++)
        totals->file_count += v->runs[r].n_files;
    totals->file_bytes += v->bytes;
    totals->run_count += v->n_runs;
    if (v->n_runs > totals->tablet_runs_max)
        totals->tablet_runs_max = v->n_runs;
    totals->debt_bytes += lsm_compaction_debt(lsm);
    totals->dead_bytes += lsm_estimate_dead_bytes(lsm);
}
