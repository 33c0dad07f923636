/* reshard_copy.h: the resumable copy of one table and its indexes by a resharding job
 * (resharding.md, T12 to T16). work_units.h divides the sources. */
#ifndef CAIRN_SERVER_SCHEMA_ROWS_RESHARD_COPY_H
#define CAIRN_SERVER_SCHEMA_ROWS_RESHARD_COPY_H

#include "server/job/job.h"
#include "server/schema/rows/online_copy.h"
#include "server/schema/rows/work_units.h"
#include "storage/kv_reshard.h"

/* The first of the job's slots that this module uses. */
enum { RESHARD_SLOT_PLAN = 1 };

struct reshard_copy {
    struct job *job;
    /* The number of tablets that automatic resharding has chosen, or 0 to keep the number. */
    uint16_t tablets_due;

    /* The remaining members are private. */
    struct online_copy driver;
    struct kv_stage stage;
    const struct cat_object *table;
    struct buf groups;      /* Every group that the job has used, as an array of uint32_t. */
    struct buf fingerprint; /* It describes the table for which the targets were planned. */
    struct kv_copy *copies; /* The table comes first, and then its secondary indexes. */
    uint32_t copy_count;
    uint32_t resumed_round; /* The round whose units may have checkpoints. */
    uint32_t next_unit;
    struct buf bounds;
    struct work_units units;
};

/* Loads the job's plan into `copy`, which is zeroed apart from its public members. Call
 * reshard_copy_done afterwards in any case. */
MUST_CHECK int reshard_copy_load(struct task *task, struct reshard_copy *copy, struct arena *arena,
                                 struct err *err);
void reshard_copy_done(struct reshard_copy *copy);
/* Returns whether an earlier run has begun to copy `old`, as it is now, for the change to `new`. */
bool reshard_copy_can_resume(const struct reshard_copy *copy, const struct cat_object *old,
                             const struct cat_object *new);
/* Starts or resumes the copy within a step of the job. On success, the table is locked, `new` has
 * the new physical tables, and the step's transaction has adopted them. */
MUST_CHECK int reshard_copy_run(struct ddl *d, struct reshard_copy *copy,
                                const struct cat_object *old, struct cat_object *new,
                                struct err *err);
/* Drops what the job has not adopted, and releases its hold. */
MUST_CHECK int reshard_copy_clean_up(struct task *task, struct job *job, struct err *err);

#endif
