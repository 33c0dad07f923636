/* backup_origin.h: what a backup with indexes records about its cluster at a round's timestamp.
 *
 *     origin   0  u64 generation    8  u8 flags (1: final; 2: primary)
 *              9  prepared transactions (sized; name (sized) x n),
 *                 staged tables (sized; staged x n)
 *     staged   0  u64 storage    8  u16 shards    10  u64 stable timestamp
 *             18  the encoded struct kv_schema (sized)
 *
 * A staged table is not in the catalog yet, because a job is still copying rows into it. It has all
 * its versions up to the stable timestamp, and can receive later ones at any time. The archive
 * copies it ahead of the job's commit, so that the commit causes no lag.
 *
 * Backups contain this format, so it must remain readable forever.
 */
#ifndef CAIRN_BASE_ENCODING_BACKUP_ORIGIN_H
#define CAIRN_BASE_ENCODING_BACKUP_ORIGIN_H

#include "base/buf.h"
#include "base/runtime/hlc.h"

struct backup_origin {
    uint64_t generation;
    bool is_primary; /* The cluster accepts writes. */
    bool is_final;   /* The cluster is demoted, and its last write is at or below the timestamp. */
    struct buf_reader prepared, staged;
};

struct backup_staged {
    uint64_t storage;
    uint16_t shard_count;
    hlc_time stable_ts;
    struct buf_reader schema;
};

void backup_origin_put(struct buf *out, const struct backup_origin *origin);
/* Returns false if the input or one of its lists is malformed. *out points into the input. */
bool backup_origin_take(struct buf_reader *in, struct backup_origin *out);

void backup_staged_put(struct buf *out, const struct backup_staged *staged);
/* Returns false at the end, or for malformed input, in which case in->bad is set. */
bool backup_staged_take(struct buf_reader *in, struct backup_staged *out);

#endif
