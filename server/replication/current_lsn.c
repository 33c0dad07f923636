/* current_lsn.c: measures the end of the change journal, and passes it to the archive. */
#include "server/replication/current_lsn.h"

#include <stdlib.h>

#include "server/catalog/node_catalog.h"
#include "server/job/job_archive.h"
#include "server/job/job_store.h"
#include "server/replication/lsn_align.h"
#include "server/replication/slot_capture.h"
#include "server/replication/slot_create.h"
#include "server/replication/slot_watch.h"
#include "server/session/session_standby.h"
#include "storage/tablet/store.h"

/* This is less than the time after which the archive gives up a silent node. */
enum { ARCHIVE_TIMEOUT_MS = 2000 };

static int read_archived(struct job_txn *t, void *lsn, struct err *err)
{
    return job_archive_get_lsn(t, KV_LOCK_NONE, lsn, err);
}

static int check_journal_used(struct task *task, struct sql_node *node, bool *is_used,
                              struct err *err)
{
    struct slot_list slots;
    int rc = slot_store_list(task, node, &slots, err);
    free(slots.items);
    if (!rc)
        *is_used = slots.was_used;
    return rc;
}

/* Marks the journal as used, and moves its end past *floor if it is below (SP3). */
static int raise_end(struct job_txn *t, void *floor, struct err *err)
{
    uint64_t floor_lsn = *(const uint64_t *)floor;
    struct slot_list slots;
    struct kv_journal_position end = {0};
    int rc = slot_store_lock_list(t, &slots, err);
    rc = rc ? rc : slot_current_position(t->task, t->node, 0, &end, err);
    bool has_valid_slot = !rc && slot_create_has_valid_slot(t->node, &slots);
    free(slots.items);
    if (rc || slot_lsn(&end) >= floor_lsn)
        return rc;

    uint64_t needed = floor_lsn - slot_lsn(&end);
    uint64_t gap = has_valid_slot ? 0 : slot_create_gap_to_clock(&end);
    t->changes_job = true; /* A full disk must not prevent it. */
    return kv_journal_skip(t->task, t->kv, gap > needed ? gap : needed, err);
}

/* Returns the end of the journal, after raising it to `floor_lsn` if necessary. */
static int find_end(struct task *task, struct sql_node *node, uint64_t floor_lsn, uint64_t *lsn,
                    struct err *err)
{
    struct kv_journal_position end;
    if (slot_current_position(task, node, 0, &end, err))
        return err->code;

    if (slot_lsn(&end) < floor_lsn) {
        if (job_store_run(task, node, raise_end, &floor_lsn, err) ||
            slot_current_position(task, node, 0, &end, err))
            return err->code;
        slot_watch_wake(node);
    }
    *lsn = slot_lsn(&end);
    return 0;
}

/* Moves the cluster's LSN past the changes in tablespaces (J16) and the uncaptured commits (J6). */
static int cover_writes(struct task *task, struct sql_node *node, uint32_t db_oid, struct err *err)
{
    struct catalog *catalog = node_catalog_get(node->catalog, NULL);
    hlc_time ddl_ts = catalog_version(catalog);
    catalog_unref(catalog);

    int rc = lsn_align_all(task, node, db_oid, err);
    rc = rc ? rc : slot_capture_advance(task, node, ddl_ts, err);
    slot_watch_wake(node); /* Without slots, nothing else would trim the journal. */
    return rc;
}

int current_lsn_get(struct task *task, struct sql_node *node, uint32_t db_oid, uint64_t *lsn,
                    struct err *err)
{
    uint64_t archived_lsn = 0;
    if (job_store_run(task, node, read_archived, &archived_lsn, err))
        return err->code;
    bool is_used = archived_lsn != 0;
    if (!is_used && check_journal_used(task, node, &is_used, err))
        return err->code;

    uint8_t role = atomic_load(&node->role);
    if (role == CLUSTER_STANDBY || !is_used) {
        *lsn = archived_lsn;
        return 0;
    }

    /* The floor comes first, or else a new primary's change set could end at the archived LSN. */
    uint64_t end_lsn = 0;
    bool needs_end = archived_lsn || role == CLUSTER_DEMOTED;
    if (needs_end && find_end(task, node, archived_lsn, &end_lsn, err))
        return err->code;
    if (role == CLUSTER_PRIMARY)
        return cover_writes(task, node, db_oid, err) ? (int)err->code
                                                     : find_end(task, node, 0, lsn, err);

    /* A demoted cluster cannot cover its last writes. The next primary's first change set does. */
    *lsn = end_lsn + 1;
    return 0;
}

/* ---- the archive ---- */

/* Two chains of an archive may be written at the same time. */
static int raise_archived(struct job_txn *t, void *lsn, struct err *err)
{
    uint64_t old_lsn = 0, new_lsn = *(const uint64_t *)lsn;
    if (job_archive_get_lsn(t, KV_LOCK_UPDATE, &old_lsn, err))
        return err->code;

    t->changes_job = true; /* A full disk must not prevent it. */
    return new_lsn > old_lsn ? job_archive_put_lsn(t, new_lsn, err) : 0;
}

static int archive_end(struct task *task, struct sql_node *node, struct err *err)
{
    uint64_t archived_lsn = 0, lsn = 0;
    if (job_store_prepare(task, node, err) ||
        job_store_run(task, node, read_archived, &archived_lsn, err))
        return err->code;

    /* An empty journal first moves to the clock, as it does for its first slot. */
    if (find_end(task, node, archived_lsn ? archived_lsn : SLOT_LSN_BASE + 1, &lsn, err))
        return err->code;
    return lsn > archived_lsn ? job_store_run(task, node, raise_archived, &lsn, err) : 0;
}

/* The journal can need a group that the archive does not need. */
static void archive_in_time(struct task *task, void *arg)
{
    struct sql_node *node = arg;
    struct err err = {0};
    task_deadline_set(task, env_mono_ns(task->env) + (ARCHIVE_TIMEOUT_MS * SLOT_MS),
                      ERR_QUERY_CANCELED, "a Raft group did not answer in time");
    if (archive_end(task, node, &err))
        log_event(node->log, LOG_WARN, "backup_lsn_unknown", LOG_ERR(&err));
}

void current_lsn_archive(struct task *task, struct sql_node *node)
{
    /* The archive of a standby passes on the LSN that it has applied. */
    if (atomic_load(&node->role) == CLUSTER_STANDBY)
        return;

    task_join(task,
              task_spawn_joinable(task->core, TASK_TXN, "archive_lsn", archive_in_time, node));
}
