/* range.h: ranges and multiranges: one flat form, a list of the ranges that are not empty.
 *
 *     0         2
 *     +---------+-------+-------------+-------------+-------+-- - -
 *     | subtype | flags | lower bound | upper bound | flags | ...
 *     +---------+-------+-------------+-------------+-------+-- - -
 *
 * subtype: the OID of the bounds' type, little endian. flags: 2 lower and 4 upper inclusive, 8 no
 * lower and 16 no upper bound. A bound is a number's bytes, or a varint length and bytes.
 * A range has at most one entry and the empty one none, so one function serves both kinds.
 *
 * Invariants
 * 1. Entries ascend, and neither overlap nor touch.
 * 2. Built-in ranges of integers and dates include their lower bound and not their upper one.
 *
 * Key bytes order as PostgreSQL does: empty first, then by lower bound, then by upper.
 */
#ifndef CAIRN_TYPES_TYPE_MODULE_RANGE_H
#define CAIRN_TYPES_TYPE_MODULE_RANGE_H

#include "types/type/type_module.h"

struct range_type {
    uint32_t range, multirange, subtype;
};
const struct range_type *range_type_table(uint32_t *count);
/* The line that has `type` as its range or multirange, a user's too; else the built-in one that has
 * it as its subtype; else zeros. */
struct range_type range_type_of(uint32_t type);

struct range_bound {
    struct datum value; /* null: no bound */
    bool inclusive, is_lower;
};
struct range {
    struct range_bound lower, upper;
};

/* Goes through the entries of a value, which must stay where it is. */
struct range_reader {
    uint32_t subtype;
    uint8_t kind; /* enum phys_kind of a bound */
    struct buf_reader r;
};
struct range_reader range_open(const struct bytes_view *v);
bool range_next(struct range_reader *reader, struct range *out);
/* From the first entry's lower bound to the last one's upper; false: the value is empty. */
bool range_extent(const struct bytes_view *v, struct range *out);

/* Any two bounds, by where they cut the line of values: "[1" and "1]" are equal. */
int range_bound_compare(uint32_t subtype, const struct range_bound *a, const struct range_bound *b);
/* Is there neither a gap nor an overlap between an upper bound and a lower one? */
bool range_bounds_touch(uint32_t subtype, const struct range_bound *upper,
                        const struct range_bound *lower);
bool range_overlaps(const struct bytes_view *a, const struct bytes_view *b);

/* Making a value in an empty buffer: begin, then the entries. */
void range_begin(struct buf *out, uint32_t subtype);
/* An entry whose bounds come from other ranges; nothing if no value lies between them. */
void range_add(struct buf *out, const struct range *range);
/* The same for a user's bounds, which it makes canonical. 22000 for lower > upper. */
int range_add_checked(struct buf *out, uint32_t type, struct range range,
                      struct err *err) MUST_CHECK;
/* Restores invariant 1 after entries were added in any order. */
int range_normalize(struct buf *value, struct arena *arena, struct err *err) MUST_CHECK;
/* What both hold, into an empty buffer. */
void range_intersect(const struct bytes_view *a, const struct bytes_view *b, struct buf *out);

int range_compare(const struct bytes_view *a, const struct bytes_view *b);
void range_key_append(const struct bytes_view *v, struct buf *out);

enum { RANGE_HEAD_BYTES = 2 };
enum range_flags {
    RANGE_EMPTY = 1, /* on the wire only */
    RANGE_LOWER_INCLUSIVE = 2,
    RANGE_UPPER_INCLUSIVE = 4,
    RANGE_NO_LOWER = 8,
    RANGE_NO_UPPER = 16,
};
uint8_t range_flags(const struct range *range);

#endif
