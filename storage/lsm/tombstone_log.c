/* tombstone_log.c: appends to a log of dropped tombstones, and forgets its older half when full. */
#include "storage/lsm/tombstone_log.h"

#include "base/config/optimization.h"
#include "base/encoding/history.h"

void tombstone_log_add(struct tombstone_log *log, const uint8_t *key, size_t key_len, hlc_time ts)
{
    struct history_version v = {.kind = HISTORY_DELETE, .ts = ts, .key = key, .key_len = key_len};
    size_t bytes_max = (size_t)OPTIMIZATION(tombstone_log_bytes);
    if (ts <= log->forgotten_ts)
        return;
    history_put(&log->versions, &v);
    if (log->versions.len <= bytes_max)
        return;
    struct buf_reader in = buf_reader_of(log->versions.data, log->versions.len);
    while (buf_reader_left(&in) > bytes_max / 2 && history_take(&in, &v))
        log->forgotten_ts = v.ts > log->forgotten_ts ? v.ts : log->forgotten_ts;
    buf_consume(&log->versions, log->versions.len - buf_reader_left(&in));
}

bool tombstone_log_merge(struct tombstone_log *log, hlc_time forgotten_ts,
                         struct buf_reader versions)
{
    struct history_version v;
    if (forgotten_ts > log->forgotten_ts)
        log->forgotten_ts = forgotten_ts;
    while (history_take(&versions, &v))
        tombstone_log_add(log, v.key, v.key_len, v.ts);
    return !versions.bad;
}
