/* The in-memory store keeps its rows on one core, so it never splits a scan for parallel workers.
 * It has no blocks to summarize either. */
#include "storage/kv_scan_narrow.h"
#include "storage/kv_scan_summary.h"

void kv_scan_allow_summaries(struct kv_scan *scan)
{
}

uint64_t kv_scan_omitted_rows(const struct kv_scan *scan)
{
    return 0;
}

int kv_scan_split(struct task *task, struct kv_scan *scan, uint32_t n_wanted,
                  const struct kv_scan_parts **out, uint32_t *n_parts, struct err *err)
{
    *n_parts = 0;
    return 0;
}

uint32_t kv_scan_align_parts(struct kv_scan *scan, const struct kv_scan_parts **cut)
{
    return 0;
}

int kv_scan_part_open(struct task *task, const struct kv_scan_parts *cut, uint32_t part,
                      struct kv_scan **out, struct err *err)
{
    return err_set(err, ERR_INTERNAL_ERROR, "a scan that was not cut has no part %u", part);
}

int kv_scan_part_open_narrowed(struct task *task, const struct kv_scan_parts *cut, uint32_t part,
                               const struct kv_test *test, struct kv_scan **out, struct err *err)
{
    return kv_scan_part_open(task, cut, part, out, err);
}
