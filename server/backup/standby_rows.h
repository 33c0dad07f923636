/* standby_rows.h: checks the row versions of a step, and writes them.
 *
 * Keys and index entries are copied, so no expression is evaluated. The functions fail with
 * data_corrupted (XX001) if a version does not match the schema or the shard.
 */
#ifndef CAIRN_SERVER_BACKUP_STANDBY_ROWS_H
#define CAIRN_SERVER_BACKUP_STANDBY_ROWS_H

#include "storage/kv_stage.h"

/* Versions of one shard, with at most one for each key. */
struct standby_rows {
    const struct kv_schema *schema;
    uint16_t shard;
    struct buf_reader versions;
    struct mem_account *account;
};

/* Writes the versions in a transaction, which gives them its commit timestamp. */
int standby_rows_write(struct task *task, struct standby_rows rows, struct kv_txn *txn,
                       struct err *err) MUST_CHECK;
/* Passes the versions to the writer of a staged table, with the timestamp `ts`. */
int standby_rows_stage(struct task *task, struct standby_rows rows, struct kv_stage_writer *writer,
                       hlc_time ts, struct err *err) MUST_CHECK;

#endif
