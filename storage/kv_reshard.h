/* kv_reshard.h: assigns the tablets of a physical table to Raft groups, and copies its rows to new
 * tablets while the table stays readable and writable (resharding.md).
 *
  * A job copies the rows in rounds, into staged tablets (kv_stage.h). The first round copies the
  * rows as of its timestamp. Each later round copies what was committed since the previous round. A
  * round takes no locks and ignores table locks. To complete the copy, the caller locks the table,
  * runs one more round, and calls kv_copy_adopt.
 *
 * The copy keeps the row versions that snapshots may need, with their commit timestamps. It has no
 * state in the memory of any leader, so it survives changes of leader.
 *
 * Invariant: after a round at timestamp ts, `to` has exactly the rows that `from` had at ts.
 */
#ifndef CAIRN_STORAGE_KV_RESHARD_H
#define CAIRN_STORAGE_KV_RESHARD_H

#include "storage/kv_stage.h"

/* The data groups of all tablespaces are kv_data_group_count() consecutive Raft groups, starting
 * with KV_GROUP_FIRST. */
enum { KV_GROUP_FIRST = 2 };
uint32_t kv_data_group_count(struct kv *kv);
/* Returns the size of a group as this node last heard it, including unflushed rows. */
uint64_t kv_group_size_bytes(struct kv *kv, uint32_t group);
/* Appends the ID of the physical table, as le64, for each LSM tree of at least `bytes_min`
 * bytes. */
void kv_list_large_tablets(struct kv *kv, uint64_t bytes_min, struct buf *storages);

/* The groups among which a table's tablets are placed. */
struct kv_group_list {
    const uint32_t *ids;
    uint32_t count;
};
/* Fills schema->groups for kv_storage_create by assigning the shards to the listed groups
 * round-robin, starting with the one at position `first`. */
void kv_assign_shard_groups(struct kv *kv, struct kv_schema *schema, struct kv_group_list groups,
                            uint32_t first, struct arena *arena);

struct kv_copy {
    /* The source and the target. They have the same columns and key. */
    const struct kv_schema *from, *to;
    /* The timestamp up to which rows have been copied, or 0 before the first copy round. */
    hlc_time known;
    /* The oldest snapshot for which the target has all versions, and what the target is to older
     * ones (an enum txn_made). Both start as 0. */
    hlc_time complete_from;
    uint8_t made;
};

/* Returns whether `txn` has created the table as a copy that keeps row versions. */
bool kv_copy_has_versions(const struct kv_txn *txn, storage_id storage);
/* Returns false if `txn` may have written to the table of `from`. A copy would miss those
 * uncommitted writes. */
bool kv_copy_is_possible(const struct kv_txn *txn, const struct kv_schema *from);

/* The share of one key range of the source in a round of a copy into staged tablets. */
struct kv_copy_part {
    const struct kv_stage *stage;
    uint16_t shard;
    hlc_time ts;
    struct buf after; /* The last key that has been copied, or empty. */
    bool is_done;
    uint64_t key_count; /* It rises with each key that is read. */
    /* The callback runs after each page. It may change the two flags. */
    int (*pace)(struct task *task, struct kv_copy_part *part, struct err *err);
    bool should_stop;
    bool is_urgent;      /* Writers wait for the copy, so it ignores write pressure. */
    struct kv_span span; /* A zeroed span stands for the whole shard. */
};

/* Copies the versions in (copy->known, part->ts] until the span ends or should_stop is set. All
  * keys up to part->after are then durable. Fibers of one core may share `txn` and `copy`.
 *
 * Fails with snapshot_too_old (72000) if the versions since the last round were garbage collected,
 * and with object_not_in_prerequisite_state (55000) if `from` has no tablets. */
int kv_copy_run_part(struct task *task, struct kv_txn *txn, struct kv_copy *copy,
                     struct kv_copy_part *part, struct err *err) MUST_CHECK;
/* Follows the last round, and acts as kv_stage_adopt for the targets of `count` copies. */
int kv_copy_adopt(struct task *task, const struct kv_stage *stage, struct kv_txn *txn,
                  const struct kv_copy *copies, uint32_t count, struct err *err) MUST_CHECK;

/* Declares that `txn` has loaded the latest rows of `from` into `to`, without their versions.
 * If `from` has changed since the transaction's snapshot, later statements of the transaction that
 * use `to` fail with serialization_failure (40001). `from` must be locked against writers. */
int kv_note_rewrite(struct task *task, struct kv_txn *txn, const struct kv_schema *from,
                    const struct kv_schema *to, struct err *err) MUST_CHECK;

#endif
