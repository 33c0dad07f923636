/* kv_reshard.h: in which groups a storage's tablets lie, and its rows into other tablets while
 * they are read and written (resharding.md).
 *
 * A copy is made in rounds by one transaction, into a storage that it has created. The first round
 * takes the rows as of its timestamp, each later one what was committed since the one before. It
 * locks nothing and passes table locks: whoever wants the copy to be complete closes the table's
 * gate and makes one more round.
 *
 * Invariants
 * 1. After a round at ts, `to` has exactly the rows that `from` had at ts.
 * 2. A rollback to a savepoint before a round goes back before the storage was created.
 */
#ifndef CAIRN_STORAGE_KV_RESHARD_H
#define CAIRN_STORAGE_KV_RESHARD_H

#include "storage/kv.h"

enum { KV_LEVEL_SPREAD = 7 }; /* kv_cluster_version.h: copies, and tables that begin in any group */

/* The groups that new tablets may lie in are KV_GROUP_FIRST and those after it, so many. */
enum { KV_GROUP_FIRST = 2 };
uint32_t kv_spread_groups(struct kv *kv);
/* Fills schema->groups, for kv_storage_create: round the groups, from `first` on. A number that is
 * no group here stands for some group. */
void kv_spread_lay_out(struct kv *kv, struct kv_schema *schema, uint32_t first,
                       struct arena *arena);

struct kv_copy {
    const struct kv_schema *from, *to; /* the same columns and key */
    /* Between pages: may sleep, or end the round with an error. May be NULL. */
    int (*pace)(struct task *task, void *arg, struct err *err);
    void *arg;
    hlc_time known; /* of the last round; 0 before the first */
};

/* False: txn may have written to the storage's table, and a copy would lack that. */
bool kv_copy_is_possible(const struct kv_txn *txn, const struct kv_schema *from);
/* ts: of a reading of txn that opened `from`. 72000: the versions since the last round are gone;
 * 55000: `from` has no tablets; 40001: a leader changed. */
int kv_copy_round(struct task *task, struct kv_txn *txn, struct kv_copy *copy, hlc_time ts,
                  struct err *err) MUST_CHECK;

#endif
