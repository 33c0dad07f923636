/* plan_unread.h: stores kv_schema.unread_columns in a plan.
 *
 * Unless the set is empty, it follows the encoded schema as a u64 and the byte 0xff. The schema
 * itself ends with the flags of a key part, which never have that value.
 *
 * The byte 0xfe comes last if only the checks of foreign keys use the physical table.
 */
#ifndef CAIRN_PLANNER_PLAN_PLAN_UNREAD_H
#define CAIRN_PLANNER_PLAN_PLAN_UNREAD_H

#include "base/buf.h"

enum { PLAN_UNREAD_MARK = 0xff, PLAN_ONLY_CHECKED_MARK = 0xfe };

static inline void plan_unread_encode(uint64_t columns, struct buf *schema)
{
    if (!columns)
        return;
    buf_put_le64(schema, columns);
    buf_put_u8(schema, PLAN_UNREAD_MARK);
}

static inline bool plan_is_only_checked(const uint8_t *schema, size_t len)
{
    return len && schema[len - 1] == PLAN_ONLY_CHECKED_MARK;
}

static inline uint64_t plan_unread_decode(const uint8_t *schema, size_t len)
{
    len -= plan_is_only_checked(schema, len);
    return len > 9 && schema[len - 1] == PLAN_UNREAD_MARK ? load_le64(schema + len - 9) : 0;
}

#endif
