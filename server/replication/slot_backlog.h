/* slot_backlog.h: the unconfirmed changes that a switchover carries with a slot (standby.md, SB8).
 *
 * Such a *backlog* is stored in the rows (JOB_SECTION_HANDOVER, its ID, number). The rows from 1 on
 * are pages in the format of kv_journal.h, and row 0 has the last LSN of each page as a u64. They
 * never change, and slot_store.c deletes them when no slot needs them. Those of a canceled
 * switchover stay until the next one.
 */
#ifndef CAIRN_SERVER_REPLICATION_SLOT_BACKLOG_H
#define CAIRN_SERVER_REPLICATION_SLOT_BACKLOG_H

#include "server/replication/slot_store.h"

/* Opens a reader at the slot's restart point, which may be in its backlog. */
struct kv_journal_reader *slot_backlog_open_reader(struct task *task, struct sql_node *node,
                                                   const struct slot *slot);

struct slot_backlog_export {
    uint64_t end_lsn;    /* The end of the journal. */
    struct buf *entries; /* Those of a stream_list.h. */
    size_t bytes_max;    /* No change set is added that would make the entries larger. */
    mono_ns until;       /* A backlog that takes longer to read does not fit either. */
};

/* Appends the slot's unconfirmed changes, and gives *slot the ID of this new backlog, or 0 if there
 * are none. If they do not fit, it sets *is_complete to false and appends nothing. */
int slot_backlog_export(struct task *task, struct sql_node *node, struct slot *slot,
                        const struct slot_backlog_export *to, bool *is_complete,
                        struct err *err) MUST_CHECK;
/* Stores the value of a STREAM_BACKLOG_ROW entry. */
int slot_backlog_put_row(struct job_txn *t, struct buf_reader value, struct err *err) MUST_CHECK;

#endif
