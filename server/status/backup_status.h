/* backup_status.h: what a node knows about the cluster's backups, and what follows from it.
 *
 * The schedule is in the catalog. The events are not, so a backup changes no data and a failure can
 * be reported while nothing commits. Losing events only causes an early backup. All functions run
 * on core 0, and sql_node.backups is NULL until the first of them needs it.
 */
#ifndef CAIRN_SERVER_STATUS_BACKUP_STATUS_H
#define CAIRN_SERVER_STATUS_BACKUP_STATUS_H

#include "base/config/backup_schedule.h"
#include "base/encoding/backup_events.h"
#include "server/session/session.h"

/* A failure with this number of attempts is a cancellation, which is not retried. */
#define BACKUP_CANCELED UINT32_MAX

struct backup_status {
    struct backup_events events;
    bool is_unsaved, is_unsent;
    struct buf declaration;
    uint64_t schedule_hash; /* It is 0 if there is no schedule. */
    uint64_t declared_us;   /* When this node first saw the schedule. */
    struct backup_schedule schedule;
    char marker_problem[400]; /* Why the archive does not confirm the write lease, or "". */
    _Atomic hlc_time due_ts;  /* A stopping node waits for a later round. Any core may read it. */
};

/* Returns the node's record, with the schedule of the current catalog. */
struct backup_status *backup_status_get(struct sql_node *node);
void backup_status_destroy(struct backup_status *status);
/* Records an event of this node, under the schedule that backup_status_get has seen last. */
void backup_status_note(struct sql_node *node, enum backup_event_kind kind, uint64_t time_us,
                        const char *text);

/* Returns the last event of that kind if it belongs to the current schedule, and otherwise NULL. */
const struct backup_event *backup_status_event(const struct backup_status *s,
                                               enum backup_event_kind kind);
/* Returns the later of the current schedule's last success and last failure, or NULL. */
const struct backup_event *backup_status_last_run(const struct backup_status *s);
/* The following two functions require a schedule. */
uint64_t backup_status_due_us(const struct backup_status *s, uint64_t now_us);
bool backup_status_needs_verification(const struct backup_status *s, uint64_t now_us);
/* Returns the live node that is running a scheduled backup, or 0. */
uint32_t backup_status_runner(struct sql_node *node);

/* Returns true, with a description, if scheduled backups fail, are overdue or are corrupt. */
bool backup_status_has_problem(struct sql_node *node, char *text, size_t size);
/* Appends the member "backup" to an open JSON object. */
void backup_status_put_json(struct sql_node *node, struct buf *out);
void backup_status_put_metrics(struct sql_node *node, struct buf *out);

#endif
