/* job_store.h: the physical table of the system group that holds all jobs. The first job creates
 * it. Its key is (section, job, slot), and its value depends on the section. */
#ifndef CAIRN_SERVER_JOB_JOB_STORE_H
#define CAIRN_SERVER_JOB_JOB_STORE_H

#include "server/job/job_record.h"

enum { JOB_STORAGE = 5 };

enum job_section {
    JOB_SECTION_COUNTER,    /* The last ID, as a varint. */
    JOB_SECTION_UNFINISHED, /* A record. Its row lock orders all changes of the job. */
    JOB_SECTION_FINISHED,   /* A record. */
    JOB_SECTION_PROGRESS,
    JOB_SECTION_RESULT, /* JSON text. */
    JOB_SECTION_ARGUMENTS,
    JOB_SECTION_SETTINGS,     /* See job_session.c. */
    JOB_SECTION_CHECKPOINT,   /* The work as a varint, and then the kind's bytes. */
    JOB_SECTION_REPLICATION,  /* Replication slots, which belong to no job (slot_store.c). */
    JOB_SECTION_SUBSCRIPTION, /* See subscription_store.c. */
    JOB_SECTION_STANDBY,      /* See standby_store.h. */
    JOB_SECTION_ARCHIVE,      /* See job_archive.c. */
    JOB_SECTION_HANDOVER,     /* See stream_handover.c. */
};

/* The IDs of the rows of replication origins in JOB_SECTION_REPLICATION. Backups copy them. */
enum origin_row { ORIGIN_DEFINITION = 2, ORIGIN_STATE = 3 };

struct job_key {
    enum job_section section;
    uint64_t id, slot;
};

struct job_txn {
    struct task *task;
    struct sql_node *node;
    struct kv_txn *kv;
    /* It changes the state or the runner of a job. That must work while a disk is full, because the
     * job's cleanup may be what frees the space. */
    bool changes_job;
    enum kv_wait wait; /* For the locks of reads. */
};

const struct kv_schema *job_store_schema(void);
/* Writes a key into the empty buffer `out`, and returns its bytes. */
struct bytes_view job_store_encode_key(struct job_key key, struct buf *out);
int job_store_exists(struct task *task, struct sql_node *node, bool *out,
                     struct err *err) MUST_CHECK;
/* Creates the table unless it exists. */
int job_store_prepare(struct task *task, struct sql_node *node, struct err *err) MUST_CHECK;

typedef int job_store_fn(struct job_txn *t, void *arg, struct err *err);
/* Calls `fn` in a new transaction and commits. It starts again after a conflict and after a commit
 * with an unknown outcome, so `fn` must be idempotent. Without the table, it does nothing. */
int job_store_run(struct task *task, struct sql_node *node, job_store_fn *fn, void *arg,
                  struct err *err) MUST_CHECK;

/* All reads see the latest committed rows. An absent row has an empty value. */
int job_store_get(struct job_txn *t, struct job_key key, struct buf *value,
                  struct err *err) MUST_CHECK;
/* Reads a row, and locks it if it exists. */
int job_store_lock(struct job_txn *t, struct job_key key, struct buf *value,
                   struct err *err) MUST_CHECK;
/* Reads a row with any kind of lock. */
int job_store_fetch(struct job_txn *t, struct job_key key, enum kv_lock_mode lock,
                    struct buf *value, struct err *err) MUST_CHECK;
/* Writes a row, or deletes it if `value` is NULL. */
int job_store_put(struct job_txn *t, struct job_key key, const struct buf *value,
                  struct err *err) MUST_CHECK;
typedef int job_visit_fn(void *arg, struct job_key key, struct buf_reader value, struct err *err);
/* Visits the rows from `start` up to, but not including, `end`, in order and at one timestamp. */
int job_store_scan(struct job_txn *t, struct job_key start, struct job_key end, job_visit_fn *visit,
                   void *arg, struct err *err) MUST_CHECK;

/* Reads a record, and locks it if the job is unfinished. out->id is 0 if there is no such job. */
int job_store_get_record(struct job_txn *t, uint64_t id, enum kv_lock_mode lock,
                         struct job_record *out, struct err *err) MUST_CHECK;
int job_store_put_record(struct job_txn *t, const struct job_record *record,
                         struct err *err) MUST_CHECK;
int job_store_get_progress(struct job_txn *t, uint64_t id, struct job_progress *out,
                           struct err *err) MUST_CHECK;
int job_store_put_progress(struct job_txn *t, uint64_t id, const struct job_progress *progress,
                           struct err *err) MUST_CHECK;
/* Marks a locked record as finished. Deletes the job's working state and the oldest jobs. */
int job_store_finish(struct job_txn *t, struct job_record *record, struct err *err) MUST_CHECK;
int job_store_next_id(struct job_txn *t, uint64_t *id, struct err *err) MUST_CHECK;

/* The following functions use a transaction of their own. */
int job_store_read(struct task *task, struct sql_node *node, struct job_key key, struct buf *value,
                   struct err *err) MUST_CHECK;
/* Fails with undefined_object (42704) if there is no such job. */
int job_store_read_record(struct task *task, struct sql_node *node, uint64_t id,
                          struct job_record *out, struct err *err) MUST_CHECK;
typedef int job_record_fn(struct job_txn *t, const struct job_record *record, void *arg,
                          struct err *err);
/* Visits the unfinished jobs, oldest first. A retry visits them again. */
int job_store_each_unfinished(struct task *task, struct sql_node *node, job_record_fn *fn,
                              void *arg, struct err *err) MUST_CHECK;

#endif
