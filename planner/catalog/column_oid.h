/* column_oid.h: keeps the computed OIDs of defaults and NOT NULL constraints distinct.
 *
 * cat_default_oid gives each table or domain a range of COLUMN_OID_STRIDE values, modulo 2^31. The
 * ranges of two objects can overlap if their own OIDs are more than a million apart, so the
 * allocator skips such an OID.
 */
#ifndef CAIRN_PLANNER_CATALOG_COLUMN_OID_H
#define CAIRN_PLANNER_CATALOG_COLUMN_OID_H

#include <stdint.h>

enum { COLUMN_OID_STRIDE = 1601 };

/* Iterates over the lower OIDs whose range overlaps that of `oid`. `i` counts from 0, and the
 * result is 0 after the last one. */
static inline uint32_t column_oid_find_overlap(uint32_t oid, uint32_t i)
{
    uint64_t distance = ((uint64_t)(i / 2 + 1) << 31) / COLUMN_OID_STRIDE + i % 2;
    return distance < oid ? oid - (uint32_t)distance : 0;
}

#endif
