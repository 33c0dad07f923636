/* lsm_carry.h: saves inherited values from the versions that a flush or compaction drops.
 *
 * The versions of a key arrive newest first. The output holds a version with references back until
 * the next version is kept, and meanwhile copies the values from the dropped versions into it. A
 * reference whose holder is kept, or is not among the inputs, stays a reference (lsm_inherit.h).
 */
#ifndef CAIRN_STORAGE_LSM_LSM_CARRY_H
#define CAIRN_STORAGE_LSM_LSM_CARRY_H

#include "storage/sst/sst_builder.h"

struct lsm_carry {
    const struct kv_schema *schema;
    struct arena arena;
    bool is_held;
    struct sst_row row; /* The version that is held back. It points to the next two arrays. */
    struct datum *values;
    bool *is_inherited;
    bool *in_key;
    uint64_t hash_added; /* What the copied values have added to the sum of sst_row_hash. */
    uint64_t rows_ended; /* The inheriting versions that were dropped or got all their values. */
};

void lsm_carry_init(struct lsm_carry *carry, const struct kv_schema *schema);
void lsm_carry_done(struct lsm_carry *carry);
/* Copies a version with references. No other version may be held. */
void lsm_carry_hold(struct lsm_carry *carry, const struct sst_row *row);
/* Takes the values that the held version needs. Every dropped version must be passed here, unless
 * no version is held and the dropped one has no references. */
void lsm_carry_drop(struct lsm_carry *carry, const struct sst_row *dropped);

#endif
