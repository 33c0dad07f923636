/* key_filter.h: what a hash join knows of an integer key once its build side is complete, for the
 * scans below its probe side: a row that fails it will find no partner.
 *
 * A filter is the bounds of the keys, which storage tests on zone maps and packed values, and a set
 * of bits, which the scan tests before it decodes any other column. Keys that lie close together
 * have a bit each: the set is exact, and the number of bits before a key's is a perfect hash of it.
 * Others share bits by their hash.
 *
 * A filter belongs to one filling of a build side. It is immutable; cores may share it.
 *
 * Learned from Barber and others, "Memory-efficient hash joins" (concise array tables).
 */
#ifndef CAIRN_EXECUTOR_KEY_FILTER_H
#define CAIRN_EXECUTOR_KEY_FILTER_H

#include "base/column.h"

struct op;

struct key_word {
    uint32_t bits;
    uint32_t before; /* exact: bits set in all earlier words */
};

struct key_filter {
    uint8_t kind; /* enum phys_kind; 0: there is no filter */
    bool exact;
    int64_t min, max;
    uint32_t n_keys; /* exact: different ones */
    uint32_t n_words;
    struct key_word *words;
    uint64_t charged_bytes;
};

/* Values of this type are integers, equal when those are. */
bool key_filter_suits(uint32_t type);
/* Of the values of a FLAT vector of any length. Without any, or not of integers: kind 0.
 * rows_probed: about how many will be tested; more of them pay for a larger set. */
void key_filter_init(struct key_filter *filter, const struct vec *keys, double rows_probed,
                     struct mem_account *account);
void key_filter_done(struct key_filter *filter, struct mem_account *account);
/* Its bounds as values. */
struct datum key_filter_bound(const struct key_filter *filter, bool upper);

/* Takes the rows that fail out of the batch's selection. The column is flattened. */
void key_filter_apply(const struct key_filter *filter, struct batch *b, uint32_t column);
/* An exact filter's numbers, below n_keys, for rows first + sel[0..n) (sel NULL: first + 0..n) of a
 * FLAT vector; KEY_NONE for nulls and other keys. */
void key_filter_rank(const struct key_filter *filter, const struct vec *keys, uint32_t first,
                     const uint16_t *sel, uint32_t n, uint32_t *ranks);

/* The scan that a column of `op` comes from unchanged, where leaving out its rows of some values
 * leaves out just op's rows of these values; *column becomes the scan's. NULL: there is none. */
struct op *key_filter_target(struct op *op, uint32_t *column);

#endif
