/* temp_scan.c: scans of temporary tables. */
#include "storage/txn/group/temp_scan.h"

int temp_scan_open(struct task *task, struct temp_scan *scan, struct temp_pin take_pin,
                   const struct lsm_scan_spec *spec, struct err *err)
{
    *scan = (struct temp_scan){.snapshot = take_pin.snapshot, .spec = *spec};
    scan->spec.ts = take_pin.ts;
    if (!take_pin.exists)
        return temp_storage_refuse(err);
    return scan->snapshot ? lsm_scan_open(task, scan->snapshot, &scan->spec, &scan->rows, err) : 0;
}

int temp_scan_open_part(struct task *task, struct temp_scan *scan, const struct temp_scan *whole,
                        const struct kv_span *spans, uint32_t n_spans, struct err *err)
{
    *scan = (struct temp_scan){.spec = whole->spec};
    scan->spec.spans = spans;
    scan->spec.n_spans = n_spans;
    return lsm_scan_open(task, whole->snapshot, &scan->spec, &scan->rows, err);
}

void temp_scan_close(struct temp_scan *scan)
{
    if (scan->rows)
        lsm_scan_close(scan->rows);
    lsm_snapshot_release(scan->snapshot);
}
