/* lsm_steps.h: chooses the input files of a compaction and divides them into steps.
 *
 * A step covers a key range that no input file of another step overlaps. It is therefore a complete
 * compaction of that range, which can be installed alone and may drop the same tombstones as the
 * whole. The disk holds both the input and the output of only one step at a time.
 */
#ifndef CAIRN_STORAGE_LSM_LSM_STEPS_H
#define CAIRN_STORAGE_LSM_LSM_STEPS_H

#include "storage/lsm/lsm_int.h"

struct lsm_step {
    struct lsm_file **files; /* They are sorted by run, newest first, and then by key. */
    size_t file_count;
    uint64_t bytes;
};

/* The steps hold a reference on each of their files. */
struct lsm_steps {
    struct lsm_step *list; /* The steps in key order. */
    size_t count;
    uint64_t bytes, step_bytes_max;
    struct lsm_file **inputs; /* The memory of the steps' arrays. */
    /* Files of the last run that are no inputs. An output file ends before each one's first key. */
    struct lsm_file **bounds;
    size_t bound_count;
};

/* With `aligns`, the pick must leave out the last run, all of whose files then become bounds. */
void lsm_steps_init(struct lsm_steps *steps, const struct lsm_version *v,
                    const struct lsm_pick *pick, bool aligns);
/* Returns whether the step would rewrite files of the last run for only a few changed rows. */
bool lsm_step_is_sparse(const struct lsm_step *step);
/* Releases the files of a step, so that they can be deleted. */
void lsm_step_release(struct lsm_step *step);
void lsm_steps_done(struct lsm_steps *steps);

/* With random keys, each file of an upper run spans the last run, and a merge into it is one large
 * step. Returns whether it pays to merge the upper runs first, aligned with the last run's files.
 * Sets *space_bytes to the most input that is then rewritten at once. */
bool lsm_steps_need_alignment(const struct lsm_version *v, const struct lsm_pick *pick,
                              uint64_t *space_bytes);

#endif
