/* restore.h: plans a restore, and stores its objects in the session's transaction.
 *
 * Nothing is visible before that transaction commits. A job has loaded the rows beforehand
 * (restore_load.h). Without a job, they are bulk loaded in the transaction (transactions.md, B6).
 *
 * A restore of the whole cluster keeps the backup's OIDs. It is therefore allowed only in a cluster
 * that has never allocated an OID, since nodes cache ranges of OIDs in memory.
 */
#ifndef CAIRN_SERVER_BACKUP_RESTORE_RESTORE_H
#define CAIRN_SERVER_BACKUP_RESTORE_RESTORE_H

#include "server/backup/restore/restore_layout.h"
#include "server/backup/restore/restore_rows.h"

struct restore {
    struct ddl d;
    struct arena arena;
    struct restore_plan plan;
    struct restore_layout layout;
    /* It maps the backup's ID of each physical table that awaits rows to its restore_target. */
    struct intmap targets;
    struct intmap staged; /* It maps the new ID of each staged table or index to its schema. */
    struct buf late_indexes;
    uint32_t own_db_oid;
};

/* Checks that the restore is possible and plans it. It writes nothing. `request` must stay valid
 * until restore_close. */
int restore_open(struct task *task, struct session *s, const struct restore_request *request,
                 struct restore **out, struct err *err) MUST_CHECK;
void restore_close(struct restore *r); /* Accepts NULL. */
/* Gives the planned objects the OIDs in r->layout, and adds those that it lacks. */
int restore_number(struct restore *r, struct err *err) MUST_CHECK;
/* For the whole cluster, keeps others from creating objects until the transaction ends. */
int restore_reserve_cluster(struct restore *r, struct err *err) MUST_CHECK;

/* Stores the numbered objects. Tables and indexes that are not in r->staged get empty tablets. */
int restore_put_objects(struct restore *r, struct err *err) MUST_CHECK;
/* Returns the target that has the backup's ID, or sets `err` and returns NULL. */
struct restore_target *restore_find_target(const struct restore *r, storage_id saved_id,
                                           struct err *err);
/* Builds the remaining indexes of a target that has all its rows, and removes the target. */
int restore_finish_target(struct restore *r, storage_id saved_id, struct err *err) MUST_CHECK;
/* Gives the rows of the restored tables to the replication slots of their database. */
int restore_capture_rows(struct restore *r, struct err *err) MUST_CHECK;
/* Fails with data_corrupted (XX001) if a target remains. */
int restore_check_whole(const struct restore *r, struct err *err) MUST_CHECK;
/* Acts as restore_plan_check_losses, after all rows have been checked and all indexes built. */
int restore_check_losses(struct restore *r, struct err *err) MUST_CHECK;

#endif
