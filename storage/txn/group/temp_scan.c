/* temp_scan.c: scans of temporary tables. */
#include "storage/txn/group/temp_scan.h"

#include "storage/lsm/lsm_scan_pause.h"

static int open_rows(struct task *task, struct temp_scan *scan, struct lsm_snapshot *take_snapshot,
                     struct err *err)
{
    int code = lsm_scan_open(task, take_snapshot, &scan->spec, &scan->rows, err);
    lsm_snapshot_release(take_snapshot);
    return code;
}

int temp_scan_open(struct task *task, struct temp_scan *scan, struct temp_pin take_pin,
                   const struct lsm_scan_spec *spec, struct err *err)
{
    *scan = (struct temp_scan){.spec = *spec};
    scan->spec.ts = take_pin.ts;
    scan->spec.may_pause = scan->spec.waits_for_memory = true;
    if (!take_pin.exists)
        return temp_storage_refuse(err);
    return take_pin.snapshot ? open_rows(task, scan, take_pin.snapshot, err) : 0;
}

int temp_scan_open_part(struct task *task, struct temp_scan *scan, const struct temp_scan *whole,
                        const struct kv_span *spans, uint32_t n_spans, struct err *err)
{
    *scan = (struct temp_scan){.spec = whole->spec};
    scan->spec.spans = spans;
    scan->spec.n_spans = n_spans;
    return open_rows(task, scan, lsm_scan_snapshot(whole->rows), err);
}

void temp_scan_close(struct temp_scan *scan)
{
    if (scan->rows)
        lsm_scan_close(scan->rows);
}
