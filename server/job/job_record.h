/* job_record.h: what the cluster stores about a job, and its format. */
#ifndef CAIRN_SERVER_JOB_JOB_RECORD_H
#define CAIRN_SERVER_JOB_JOB_RECORD_H

#include "server/job/job.h"

struct job_record {
    uint64_t id;
    enum job_kind kind;
    /* A job whose state is an outcome is unfinished until its cleanup has run. */
    enum job_state state;
    uint32_t db_oid, role_oid, object_oid;
    bool is_internal;      /* A node has started it on its own behalf. */
    bool is_transactional; /* It belongs to its client's transaction (jobs.md, J6). */
    uint64_t epoch;
    uint32_t node;    /* The runner's node, or 0 if there is no runner or it is outside. */
    uint64_t boot_us; /* The time at which that node started. */
    uint64_t token;   /* A runner recognizes its claim by it after an unknown commit. */
    uint32_t resumptions;
    uint64_t started_us, finished_us;
    char description[1024];
    struct err error;
};

/* Progress has its own row, so that publishing it never waits for a fence. */
struct job_progress {
    uint64_t done, total, repeated;
    uint64_t updated_us;
    uint64_t base_us, base_done; /* The rate is measured from this point. */
    uint32_t node, pid;
    char phase[200];
};

static inline bool job_has_outcome(const struct job_record *record)
{
    return record->state >= JOB_SUCCEEDED;
}

static inline bool job_kind_is_external(enum job_kind kind)
{
    return kind == JOB_BACKUP || kind == JOB_RESTORE;
}

const char *job_kind_name(enum job_kind kind);
/* Returns the state as cairn_jobs shows it. */
const char *job_state_name(const struct job_record *record);

/* The decoders fail with data_corrupted (XX001). */
void job_record_encode(const struct job_record *record, struct buf *out);
int job_record_decode(struct buf_reader in, struct job_record *out, struct err *err) MUST_CHECK;
void job_progress_encode(const struct job_progress *progress, struct buf *out);
int job_progress_decode(struct buf_reader in, struct job_progress *out, struct err *err) MUST_CHECK;

#endif
