/* backup_feed.h: reads a continuous archive in steps, for a standby cluster.
 *
 *     backup_feed_next ──> backup_feed_read for each shard ──> backup_feed_next ──> ...
 *
 * A step takes a reader from the timestamp that it has applied to the end of a later file. It can
 * span many files, and has only the newest version of each key. The reader's whole position is
 * that timestamp, so any process can continue. The feed never writes or locks.
 *
 * The destination is a schedule's folder of chains, or a single chain. The chains must have been
 * written with --with-indexes. The feed stays in a chain until its end, and then continues in the
 * next one from the same timestamp. tests/model/feed_explorer.c checks rule 3.
 *
 * 1. A step ends with the last file of a round that can be restored, so it has whole transactions.
 * 2. A step between the same two timestamps has the same effect whenever it is read.
 * 3. If no chain has all changes since the reader's timestamp, the step is a reload. A step ends
 *    before a missing or corrupt file, and the next call fails unless another chain goes further.
 *
 * Corruption causes data_corrupted (XX001), and a missing file causes io_error (58030). Both name
 * the file. The feed stays usable after an error, and reads the destination again.
 */
#ifndef CAIRN_CLIENT_BACKUP_BACKUP_FEED_H
#define CAIRN_CLIENT_BACKUP_BACKUP_FEED_H

#include "client/backup/backup_merge.h"
#include "client/backup/backup_series.h"

struct backup_feed;

struct backup_shard {
    uint64_t storage;
    uint16_t shard;
};

/* A step, and all that it points to, is valid until the next call of backup_feed_next. */
struct backup_step {
    hlc_time applied; /* The reader's timestamp before the step. */
    /* The last file. It has the step's timestamp `ts`, the primary's `cluster` and `level`, and
     * `origin`, which has its generation, its prepared transactions and the staged tables. */
    const struct backup_file *file;
    /* Whether the reader must load every table again. This is true for the first step. */
    bool is_reload;
    /* The shards that may have changed, in ascending order. Some belong to dropped tables. */
    const struct backup_shard *changed;
    size_t changed_count;
    hlc_time newest_ts; /* The latest timestamp that the feed has seen in the archive. */
};

/* What a reader has of a physical table at the start of a step. */
enum backup_holding {
    BACKUP_HOLDS_NOTHING,
    BACKUP_HOLDS_STAGED, /* The table was staged, and the reader has kept it current. */
    BACKUP_HOLDS_ROWS,   /* The table was in the catalog. */
};

/* `place` and `access` must outlive the feed. The function reads nothing yet. */
int backup_feed_open(const char *place, const struct backup_access *access,
                     struct backup_feed **out, struct err *err) MUST_CHECK;
void backup_feed_close(struct backup_feed *feed); /* Accepts NULL. */

/* Finds the step from `applied`, which is 0 at first, to a file at or before `until`, and
 * verifies it unless it is a reload. A reader that is far behind gets several steps. Sets *step to
 * NULL if there is none yet. It does not wait. Without news, it costs an object store one request,
 * and three more each second. To repeat a step that was begun, pass its timestamp as `until`, and
 * check that the step ends there. */
int backup_feed_next(struct backup_feed *feed, hlc_time applied, hlc_time until,
                     const struct backup_step **step, struct err *err) MUST_CHECK;
/* The feed searches the destination only now and then. After this call, the next backup_feed_next
 * does so in full, and "no step" means that the archive has nothing more. */
void backup_feed_look_again(struct backup_feed *feed);
/* Returns the latest timestamp that the feed has seen in the archive, even beyond `until`. */
hlc_time backup_feed_get_newest_ts(const struct backup_feed *feed);

/* Returns false if the reader must discard what it holds of the table, and read the table with
 * BACKUP_HOLDS_NOTHING. For BACKUP_HOLDS_ROWS, that happens only in a reload. */
bool backup_feed_continues(const struct backup_feed *feed, uint64_t storage, uint16_t shard_count,
                           enum backup_holding holding);
/* Opens the versions that bring a shard to the end of the step, for backup_merge_next. They are in
 * key order with one version for each key, and keep their commit timestamps. With
 * BACKUP_HOLDS_NOTHING they are all rows, and otherwise they include deletions. The catalog is
 * shard 0 of BACKUP_OBJECTS. The caller closes the merge before the next step. */
int backup_feed_read(struct backup_feed *feed, struct backup_shard shard,
                     enum backup_holding holding, struct backup_merge **out,
                     struct err *err) MUST_CHECK;

#endif
