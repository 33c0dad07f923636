/* lsm_unread.h: reads the newest version of a locked row without some of its long values
 * (long-values.md). */
#ifndef CAIRN_STORAGE_LSM_LSM_UNREAD_H
#define CAIRN_STORAGE_LSM_LSM_UNREAD_H

#include "storage/lsm/lsm.h"

struct lsm_unread {
    const uint8_t *key;
    uint32_t key_len;
    uint64_t columns; /* The columns whose long values are not fetched, by row_column_bit. */
    /* The row gets references instead of placeholders, and has no other columns. */
    bool wants_references;
};

/* Acts as lsm_get for the newest version. It waits for the memory of the values that it fetches,
 * and fails like scan_memory_reserve. */
int lsm_unread_get(struct task *task, struct lsm *lsm, const struct lsm_unread *request,
                   struct lsm_version_info *info, struct buf *row, struct err *err) MUST_CHECK;

#endif
