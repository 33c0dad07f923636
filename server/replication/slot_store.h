/* slot_store.h: replication slots as rows of the system group (journal.md, J7 to J9). They share
 * the physical table of jobs, which backups and templates do not copy. */
#ifndef CAIRN_SERVER_REPLICATION_SLOT_STORE_H
#define CAIRN_SERVER_REPLICATION_SLOT_STORE_H

#include "server/session/replication_hooks.h"
#include "storage/kv_journal.h"

struct job_txn;

#define SLOT_MS UINT64_C(1000000)

enum { SLOT_NAME_BYTES = 64 };
enum slot_flag {
    SLOT_READY = 1,
    SLOT_TEMPORARY = 2,
    SLOT_LOST = 4,
    SLOT_FAILOVER = 8,
    SLOT_FORMAT_2 = 16, /* See CAPTURE_FORMAT_2. */
};
enum sender_state { SENDER_NONE, SENDER_CATCHUP, SENDER_STREAMING };
enum feedback_kind { FEEDBACK_WRITE, FEEDBACK_FLUSH, FEEDBACK_REPLAY, FEEDBACK_KINDS };

/* What pg_stat_replication shows. A zero means that there is no value. */
struct sender_status {
    uint64_t state, sent_lsn, reply_us;
    uint64_t lsns[FEEDBACK_KINDS], lags_us[FEEDBACK_KINDS];
};

/* The part of a slot that its owner saves. */
struct slot_progress {
    struct kv_journal_position restart; /* It is at or before confirmed_lsn. */
    uint64_t confirmed_lsn, txn_count, bytes;
    struct sender_status sender;
    uint64_t refused_lsn; /* The last start position that was beyond the journal's end, or 0. */
};

struct slot {
    char name[SLOT_NAME_BYTES], plugin[SLOT_NAME_BYTES];
    uint64_t id; /* It is random, or 0 if the slot does not exist. */
    uint64_t db_oid, flags;
    uint64_t cluster, recovery_count; /* These identify the history that the slot follows. */
    uint64_t owner_pid, owner_us;     /* The owning session and its start, or zeros. */
    uint64_t created_us, released_us;
    uint64_t reset_us, reset_txn_count, reset_bytes; /* The last reset of the statistics. */
    struct slot_progress progress;
    /* The ID of a backlog (slot_backlog.h) or 0, and where this cluster's journal follows it. */
    uint64_t backlog_id;
    struct kv_journal_position backlog_end;
};

struct slot_list {
    struct slot *items; /* The caller frees them, also after an error. */
    size_t count;
    bool was_used; /* Whether the cluster has ever had a slot, or an archived LSN. */
};

static inline uint64_t slot_lsn(const struct kv_journal_position *position)
{
    return SLOT_LSN_BASE + position->lsn;
}

static inline bool slot_needs_backlog(const struct slot *slot)
{
    return slot->id && !(slot->flags & SLOT_LOST) &&
           slot->progress.restart.lsn < slot->backlog_end.lsn;
}

/* Returns the transaction ID for the change set before a position, unless that has its own. */
static inline uint32_t slot_xid(const struct kv_journal_position *position)
{
    enum { FIRST_XID = 3 };
    return (uint32_t)(FIRST_XID + position->count % (UINT32_MAX - FIRST_XID + 1));
}

void slot_store_encode(const struct slot *slot, struct buf *out);
/* Decodes a stored slot, or fails with data_corrupted (XX001). */
int slot_store_decode(struct buf_reader in, struct slot *slot, struct err *err) MUST_CHECK;
/* Takes the lock that orders new slots, and records that the cluster has used slots. */
int slot_store_begin_creation(struct job_txn *t, struct err *err) MUST_CHECK;
/* Replaces the slot of that name, or deletes it if the ID is 0. */
int slot_store_put(struct job_txn *t, const struct slot *slot, struct err *err) MUST_CHECK;
/* Reads all slots at one timestamp. */
int slot_store_list(struct task *task, struct sql_node *node, struct slot_list *out,
                    struct err *err) MUST_CHECK;
/* Sets the position of a new slot, in the transaction that stores it. No other slot is stored
 * meanwhile. It may be called again after its own commit, and `slots` then includes the slot. */
typedef int slot_place_fn(struct job_txn *t, const struct slot_list *slots, struct slot *slot,
                          struct err *err);
/* Stores a new slot. Fails if the name is taken, or at max_replication_slots. If `source` names a
 * slot, the new one gets its position and history. Otherwise `place` is called. */
int slot_store_insert(struct task *task, struct sql_node *node, struct slot *slot,
                      const char *source, slot_place_fn *place, struct err *err) MUST_CHECK;
/* Changes a slot, or deletes it by clearing its ID. It may be called again after its own commit. */
typedef int slot_update_fn(struct slot *slot, const void *arg, struct err *err);
/* Locks a slot, and applies `update` if the slot exists. Without `update`, it only reads. The
 * result goes to *out. This works while a disk is full. */
int slot_store_update(struct task *task, struct sql_node *node, const char *name,
                      slot_update_fn *update, const void *arg, struct slot *out,
                      struct err *err) MUST_CHECK;
/* Reads all slots under the lock that orders new ones. The commit sets `was_used`. */
int slot_store_lock_list(struct job_txn *t, struct slot_list *out, struct err *err) MUST_CHECK;
/* Deletes the backlogs that no stored slot needs, including those of a staged switchover. */
int slot_store_sweep_backlogs(struct job_txn *t, struct err *err) MUST_CHECK;

#endif
