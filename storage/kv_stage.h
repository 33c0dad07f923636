/* kv_stage.h: staged tablets, which belong to a job and not to a transaction (resharding.md, T12 to
 * T16).
 *
 *     kv_stage_create ──> writes ──> kv_stage_adopt, commit ──> kv_stage_close
 *
 * Staged tablets survive changes of leader and restarts. Any transaction that knows their schema
 * can scan them. It can also write them with kv_write, provided that it cannot commit once the job
 * has ended. A kv_stage_writer fills them without a transaction or locks, from any node.
 *
 * Every operation can be repeated. A Raft group refuses an operation whose epoch and round are
 * below the highest pair that it has seen, and all operations after kv_stage_close. A refused
 * operation fails with object_not_in_prerequisite_state (55000).
 */
#ifndef CAIRN_STORAGE_KV_STAGE_H
#define CAIRN_STORAGE_KV_STAGE_H

#include "base/encoding/history.h"
#include "storage/kv.h"

enum {
    KV_STAGE_HOLD_HOURS = 24,
    KV_STAGE_LOAD_TS = 2, /* A row timestamp that is below every snapshot. */
};

/* The identity under which a job's runner acts. The caller fills it in. */
struct kv_stage {
    struct kv *kv;
    uint64_t job;
    uint32_t epoch;         /* It rises with each new runner of the job. */
    uint32_t round;         /* A job that only loads rows can leave it at 0. */
    bool skips_compression; /* This saves CPU time, and makes the log entries of rows larger. */
};

struct kv_tables {
    const struct kv_schema *const *schemas; /* Each has its ID and its groups. */
    uint32_t count;
};

/* Creates the tablets that do not exist yet. A job must not call it for tables that it has begun to
 * fill, because that would hide the loss of a tablet. */
MUST_CHECK int kv_stage_create(struct task *task, const struct kv_stage *stage,
                               struct kv_tables tables, struct err *err);
/* Checks that the tables are still staged, and makes their groups refuse earlier runners. */
MUST_CHECK int kv_stage_resume(struct task *task, const struct kv_stage *stage,
                               struct kv_tables tables, struct err *err);
/* Makes the commit of `txn` turn the staged tables into ordinary ones, as if `txn` had created them
 * with kv_storage_create. They stay staged if it aborts. The transaction must also update the job's
 * record, so that it cannot commit for a canceled job. */
MUST_CHECK int kv_stage_adopt(struct task *task, const struct kv_stage *stage, struct kv_txn *txn,
                              struct kv_tables tables, bool is_rewritten, struct err *err);
/* Drops those of the tables that are still staged. */
MUST_CHECK int kv_stage_drop(struct task *task, const struct kv_stage *stage,
                             struct kv_tables tables, struct err *err);
/* Drops all tablets of the job that were not adopted, and releases its hold. Call it after the job
 * has ended in any way. It visits the groups of `tables`, or all groups if that list is empty or
 * any tablet has moved. */
MUST_CHECK int kv_stage_close(struct task *task, struct kv *kv, uint64_t job,
                              struct kv_tables tables, struct err *err);

/* Keeps the garbage collection threshold of `sources` at or below `ts`. The hold replaces the job's
 * previous one on them. It ends when `ts` is 0, when they are dropped, or KV_STAGE_HOLD_HOURS
 * after the last call. A read of versions that were collected fails as usual. */
MUST_CHECK int kv_stage_hold(struct task *task, const struct kv_stage *stage,
                             struct kv_tables sources, hlc_time ts, struct err *err);

/* Buffers the row versions of one staged table, and sends them in large log entries. It belongs to
 * one fiber, and looks for no duplicates. Its user must keep to these rules:
 *
 * 1. A key and a timestamp always come with the same row.
 * 2. The versions that a key gets in one round are put one after the other, without a flush.
 * 3. They are newer than those of earlier rounds, and an earlier round is never repeated.
 */
struct kv_stage_writer;

/* `table` must outlive the writer. */
struct kv_stage_writer *kv_stage_writer_create(const struct kv_stage *stage,
                                               const struct kv_schema *table);
/* Adds a HISTORY_PUT or HISTORY_DELETE. `shard` is the kv_schema_shard_of its key. */
MUST_CHECK int kv_stage_writer_put(struct task *task, struct kv_stage_writer *writer,
                                   uint32_t shard, const struct history_version *version,
                                   struct err *err);
/* Returns when all versions so far are durable. */
MUST_CHECK int kv_stage_writer_flush(struct task *task, struct kv_stage_writer *writer,
                                     struct err *err);
/* Discards what was not flushed. `writer` may be NULL. */
void kv_stage_writer_destroy(struct kv_stage_writer *writer);

#endif
