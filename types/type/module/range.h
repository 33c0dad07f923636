/* range.h: range and multirange values. Both are stored as a flat list of non-empty ranges, called
 * entries:
 *
 *     0         2
 *     +---------+-------+-------------+-------------+-------+-- - -
 *     | subtype | flags | lower bound | upper bound | flags | ...
 *     +---------+-------+-------------+-------------+-------+-- - -
 *
 * `subtype` is the little-endian OID of the bounds' type. The flag bits are 2 (lower bound
 * inclusive), 4 (upper bound inclusive), 8 (no lower bound) and 16 (no upper bound). A bound is
 * either the bytes of a fixed-width number, or a varint length followed by bytes. A range has one
 * entry, or none if it is empty, so the same functions handle ranges and multiranges.
 *
 * Invariants:
 * 1. Entries are in ascending order, and are neither overlapping nor adjacent.
 * 2. Built-in integer and date ranges include their lower bound and exclude their upper bound.
 *
 * The key encoding sorts as PostgreSQL does, with empty values first and the rest by lower bound
 * and then upper bound.
 *
 * A string that a database's locale orders is stored with a tag (collator_tag.h). range_compare and
 * the key encoding ignore tags, because the binder orders such ranges by their collation keys.
 */
#ifndef CAIRN_TYPES_TYPE_MODULE_RANGE_H
#define CAIRN_TYPES_TYPE_MODULE_RANGE_H

#include "types/type/type_module.h"

struct range_type {
    uint32_t range, multirange, subtype;
};
const struct range_type *range_type_table(uint32_t *count);
/* Returns the range, multirange and subtype OIDs for `type`. It can be any range or multirange
 * type, including a user-defined one, or the subtype of a built-in range. Returns zeros for other
 * types. */
struct range_type range_type_of(uint32_t type);

/* Returns true for a range or multirange type whose bounds can have tags. */
bool range_has_strings(uint32_t type);

struct range_bound {
    struct datum value; /* The bound's value, or a NULL datum if this side is unbounded. */
    bool inclusive, is_lower;
    const char *rules; /* The rules in the tag of a string, or NULL. */
};
struct range {
    struct range_bound lower, upper;
};

/* An iterator over the entries of a value. It points into the value, which must stay valid and must
 * not move. */
struct range_reader {
    uint32_t subtype;
    uint8_t kind; /* The enum phys_kind of the bounds. */
    struct buf_reader r;
};
struct range_reader range_open(const struct bytes_view *v);
bool range_next(struct range_reader *reader, struct range *out);
/* Sets *out to the span from the first entry's lower bound to the last entry's upper bound. Returns
 * false if the value is empty. */
bool range_extent(const struct bytes_view *v, struct range *out);

/* Sets the value and the rules of a bound from a string that may have a tag, without copying. */
void range_bound_set_string(struct range_bound *b, const uint8_t *text, size_t len);
/* Compares any two bounds, lower or upper, by their position among the values. For example, "[1"
 * and "1]" compare equal. */
int range_bound_compare(uint32_t subtype, const struct range_bound *a, const struct range_bound *b);
/* Returns true if an upper bound and a lower bound are adjacent, with neither a gap nor an overlap.
 */
bool range_bounds_touch(uint32_t subtype, const struct range_bound *upper,
                        const struct range_bound *lower);
bool range_overlaps(const struct bytes_view *a, const struct bytes_view *b);

/* Starts a value in an empty buffer. The caller then adds entries with range_add or
 * range_add_checked. */
void range_begin(struct buf *out, uint32_t subtype);
/* Appends an entry whose bounds come from existing ranges and need no validation. Appends nothing
 * if the entry is empty. */
void range_add(struct buf *out, const struct range *range);
/* Appends an entry with user-supplied bounds, after converting them to canonical form. Fails with
 * data_exception (22000) if the lower bound exceeds the upper bound. */
int range_add_checked(struct buf *out, uint32_t type, struct range range,
                      struct err *err) MUST_CHECK;
/* Sorts the entries and merges overlapping and adjacent ones. Call it after adding entries in
 * arbitrary order. */
int range_normalize(struct buf *value, struct arena *arena, struct err *err) MUST_CHECK;
/* Writes the intersection of a and b to the empty buffer `out`. */
void range_intersect(const struct bytes_view *a, const struct bytes_view *b, struct buf *out);

int range_compare(const struct bytes_view *a, const struct bytes_view *b);
void range_key_append(const struct bytes_view *v, struct buf *out);
void range_key_append_with(const struct bytes_view *v, type_module_put *put, void *ctx,
                           struct buf *out);

enum { RANGE_HEAD_BYTES = 2 };
enum range_flags {
    RANGE_EMPTY = 1, /* Used only in the binary wire format. */
    RANGE_LOWER_INCLUSIVE = 2,
    RANGE_UPPER_INCLUSIVE = 4,
    RANGE_NO_LOWER = 8,
    RANGE_NO_UPPER = 16,
};
uint8_t range_flags(const struct range *range);

#endif
