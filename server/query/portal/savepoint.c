/* savepoint.c: records the state of a transaction, and rolls back to it. */
#include "server/query/portal/savepoint.h"

#include "server/lock/object_lock.h"
#include "server/query/portal/foreign_txn.h"
#include "server/query/portal/portal_key.h"
#include "server/session/advisory.h"
#include "server/session/setting_restore.h"
#include "storage/kv_retry.h"
#include "storage/kv_savepoint.h"

void savepoint_init(struct session_savepoint *sp, struct session *s, uint32_t seq)
{
    *sp = (struct session_savepoint){
        .seq = seq,
        .portals = s->portal_count,
        .settings = session_settings_ref(s->settings),
        .settings_session = session_settings_ref(s->settings_session),
        .foreign_modes = s->txn.foreign_modes,
        .advisory = s->txn.advisory,
        .sequences = s->txn.sequences,
        .notify = s->txn.notify,
        .locks = object_lock_count(s),
        .read_only = s->txn.read_only,
    };
}

void savepoint_done(struct session_savepoint *sp)
{
    session_settings_unref(sp->settings);
    session_settings_unref(sp->settings_session);
}

static int roll_back_storage(struct task *task, struct kv_txn *kv, uint32_t seq, bool unlocks,
                             struct err *err)
{
    bool has_work = kv_txn_seq(kv) >= seq;
    if (!has_work) {
        kv_txn_restore_retry(kv, KV_RETRY_NONE);
        return 0;
    }

    task_mask(task);
    int rc = kv_rollback_to(task, kv, seq, err);
    if (!rc && unlocks)
        kv_unlock_since(task, kv, seq);
    task_unmask(task);
    return rc;
}

int savepoint_roll_back(struct task *task, struct session *s, const struct session_savepoint *sp,
                        enum savepoint_locks locks, struct err *err)
{
    bool unlocks = locks != SAVEPOINT_KEEP_LOCKS;
    if (s->txn.kv && roll_back_storage(task, s->txn.kv, sp->seq, unlocks, err))
        return err->code;
    foreign_txn_roll_back(task, s);
    portal_key_roll_back(s, sp->seq);

    uint64_t catalog_stamp = catalog_overlay_stamp(s->txn.overlay);
    if (s->txn.overlay)
        catalog_overlay_rollback(s->txn.overlay, sp->seq);
    /* Newer plans may depend on what is undone. Otherwise a plan made for the retry must stay. */
    if (unlocks || catalog_stamp != catalog_overlay_stamp(s->txn.overlay))
        s->view_state.stamp++;
    s->above->roll_back(s, sp->seq, unlocks);

    session_settings_restore(s, sp->settings, sp->settings_session);
    s->txn.read_only = sp->read_only;
    s->txn.foreign_modes = sp->foreign_modes;
    s->txn.sequences = sp->sequences;
    s->txn.notify = sp->notify;
    if (!unlocks)
        return 0;

    s->txn.advisory = sp->advisory;
    advisory_release_unused(task, s);
    if (locks == SAVEPOINT_YIELD_LOCKS)
        return object_table_lock_wait(task, s, sp->locks, err);
    object_unlock_to(task, s, sp->locks);
    return 0;
}
