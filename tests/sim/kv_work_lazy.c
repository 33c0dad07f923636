/* kv_work_lazy.c: checks the snapshots that do not ask every group (transactions.md, R12). */
#include "tests/sim/kv_work_int.h"

void kv_work_check_lazy_snapshot(struct client *c, hlc_time commit_ts)
{
    struct kv_txn *txn = begin(c, KV_REPEATABLE_READ);
    struct kv_read read;
    /* The statement needs no group, so no fault may make it fail. */
    if (kv_stmt_begin(c->task, txn, NULL, 0, NULL, &read, &c->err))
        kv_work_fail(c->w, "a snapshot without tables failed: %s", c->err.message);
    else if (read.read_ts < commit_ts)
        kv_work_fail(c->w, "a commit was acknowledged at %llu, and a later snapshot is at %llu",
                     (unsigned long long)commit_ts, (unsigned long long)read.read_ts);
    c->result->reads++;
    kv_abort(c->task, txn);
}
