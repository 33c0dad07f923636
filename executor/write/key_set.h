/* key_set.h: the encoded keys of the rows that a statement has reached, in bounded memory.
 *
 * Additions and lookups alternate, and both are exact. The newest keys are in a hash table. When
 * the statement is short of memory, they become a run in a temporary file (sorted_set.h). A Bloom
 * filter for each run answers most lookups of new keys without a read. Four runs of one level are
 * merged into one of the next, so the number of runs grows with the logarithm of the keys.
 *
 * A key belongs to a scope, such as a table. Many partitions can thus share one set, where sets of
 * their own would each be too small to spill.
 *
 * Invariant: a key is either in the hash table or in exactly one run.
 */
#ifndef CAIRN_EXECUTOR_WRITE_KEY_SET_H
#define CAIRN_EXECUTOR_WRITE_KEY_SET_H

#include "executor/exec_int.h"

/* The set must not move after key_set_init. */
struct key_set {
    struct exec *x;
    struct row_table recent;
    struct arena arena;   /* The long keys of `recent`. */
    struct key_run *runs; /* The newest comes first, and the levels ascend. */
};

void key_set_init(struct key_set *set, struct exec *x);
/* Frees the memory and the files. Does nothing for a zeroed set. */
void key_set_done(struct key_set *set);
/* Clears live[i] for each of the `count` keys that the scope has. If `add` is true, the other live
 * keys are added in their order, so only the first of equal ones stays live. `keys` is a flat
 * vector of bytes, whose nulls are equal. After a failure, only key_set_done may be called. */
MUST_CHECK int key_set_claim(struct key_set *set, uint64_t scope, const struct vec *keys,
                             uint32_t count, bool *live, bool add, struct err *err);

/* Returns a vector for key_set_claim that borrows `keys`. */
static inline struct vec key_set_vector(const struct bytes_view *keys, uint32_t count)
{
    return (struct vec){
        .kind = PHYS_BYTES, .form = VEC_FLAT, .dec_scale = -1, .n = count, .data = (void *)keys};
}

#endif
