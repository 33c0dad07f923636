/* tombstone_log.h: the most recent tombstones that a tablet's flushes and compactions have dropped.
 *
 * With them, an incremental backup learns of deleted rows without reading all keys. The log is part
 * of the manifest, changes in the same edit as the files, and has a bounded size.
 */
#ifndef CAIRN_STORAGE_LSM_TOMBSTONE_LOG_H
#define CAIRN_STORAGE_LSM_TOMBSTONE_LOG_H

#include "base/buf.h"
#include "base/runtime/hlc.h"

struct tombstone_log {
    hlc_time forgotten_ts; /* The log has every dropped tombstone that is newer than this. */
    struct buf versions;   /* They are encoded as in base/encoding/history.h, but not sorted. */
};

void tombstone_log_add(struct tombstone_log *log, const uint8_t *key, size_t key_len, hlc_time ts);
/* Adds the contents of another log. Returns false if `versions` is malformed. */
bool tombstone_log_merge(struct tombstone_log *log, hlc_time forgotten_ts,
                         struct buf_reader versions);

#endif
