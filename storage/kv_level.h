/* kv_level.h: whether a new form may be written yet.
 *
 * A log entry, stored record or message that an older program would misread has a level
 * (base/rpc.h). Whoever is about to write the first of its kind asks here.
 */
#ifndef CAIRN_STORAGE_KV_LEVEL_H
#define CAIRN_STORAGE_KV_LEVEL_H

#include "storage/kv.h"

enum {
    KV_LEVEL_GATES = 2,   /* table locks are entries of the logs */
    KV_LEVEL_OBJECTS = 6, /* the catalog holds types, routines, triggers, indexes on expressions */
};

/* Does every node know the forms of this level? Else 55000: "cannot `what` while node n runs an
 * older version of Cairn". */
int kv_level_known(struct kv *kv, uint32_t level, const char *what, struct err *err) MUST_CHECK;

#endif
