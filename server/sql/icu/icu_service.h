/* icu_service.h: obtains ICU libraries for a node, and gives its copies to the other nodes.
 *
 * A request starts with its kind (u8). Integers are little endian, and the text fills the rest.
 *
 *     1 FIND     u8 0, u64 key version, rules    -> the name of a kept library, or nothing
 *                u8 0, u64 0, name
 *     2 READ     u8 file, u64 offset, name       -> some bytes, or none at the end of the file
 *     3 OBTAIN   u8 0, u64 0, name               -> nothing, once the library is loaded and kept
 */
#ifndef CAIRN_SERVER_SQL_ICU_ICU_SERVICE_H
#define CAIRN_SERVER_SQL_ICU_ICU_SERVICE_H

#include "server/sql/icu/icu_need.h"
#include "server/sql/session/session.h"

struct icu_service {
    struct sql_node *node;
    _Atomic bool is_busy; /* A fiber is writing or loading copies. */
};

/* Registers the handler of requests. */
void icu_service_init(struct icu_service *service, struct sql_node *node);
/* Loads the library for a need from the store, the machine or another node, and keeps a copy. Fails
 * with object_not_in_prerequisite_state (55000) if it is nowhere. */
MUST_CHECK int icu_service_obtain(struct task *task, struct icu_service *service,
                                  const struct icu_need *need, struct err *err);
/* Makes this node and then all other running nodes obtain a library. Returns the first error. */
MUST_CHECK int icu_service_distribute(struct task *task, struct sql_node *node, const char *name,
                                      struct err *err);

#endif
