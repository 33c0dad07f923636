/* temp_scan.h: scans a temporary table. This is a plain scan of its tablet, because there are no
 * locks to wait for and no uncommitted rows to merge in. It may run on any core. */
#ifndef CAIRN_STORAGE_TXN_TEMP_SCAN_H
#define CAIRN_STORAGE_TXN_TEMP_SCAN_H

#include "storage/txn/group/temp_storage.h"

struct temp_scan {
    /* NULL if the table has no rows, in which case `rows` is NULL too. */
    struct lsm_scan_spec spec;
    struct lsm_scan *rows;
};

/* Opens a scan and takes ownership of `take_pin`. The pin's timestamp overrides spec->ts. */
int temp_scan_open(struct task *task, struct temp_scan *scan, struct temp_pin take_pin,
                   const struct lsm_scan_spec *spec, struct err *err) MUST_CHECK;
/* Opens a scan of the same snapshot as `whole`, restricted to the given key spans. */
int temp_scan_open_part(struct task *task, struct temp_scan *scan, const struct temp_scan *whole,
                        const struct kv_span *spans, uint32_t n_spans, struct err *err) MUST_CHECK;
/* Closes the scan. It may also be called after a failed open, or on a zeroed struct. */
void temp_scan_close(struct temp_scan *scan);

#endif
