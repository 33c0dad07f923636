/* temp_scan.h: a scan of a temporary storage: that of its tablet, with nothing to wait for or to
 * merge. From any core. */
#ifndef CAIRN_STORAGE_TXN_TEMP_SCAN_H
#define CAIRN_STORAGE_TXN_TEMP_SCAN_H

#include "storage/txn/group/temp_storage.h"

struct temp_scan {
    struct lsm_snapshot *snapshot; /* NULL, and so is `rows`: there are none */
    struct lsm_scan_spec spec;
    struct lsm_scan *rows;
};

/* spec->ts is taken from the pin. */
int temp_scan_open(struct task *task, struct temp_scan *scan, struct temp_pin take_pin,
                   const struct lsm_scan_spec *spec, struct err *err) MUST_CHECK;
/* Of the same rows, within these spans. */
int temp_scan_open_part(struct task *task, struct temp_scan *scan, const struct temp_scan *whole,
                        const struct kv_span *spans, uint32_t n_spans, struct err *err) MUST_CHECK;
/* Also after opening has failed, or was never tried on one that is all zeroes. */
void temp_scan_close(struct temp_scan *scan);

#endif
