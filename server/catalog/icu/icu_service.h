/* icu_service.h: loads ICU libraries from a node's machine or store, and never from the network.
 *
 * A node can ask another to load and keep a library. The request is a version (u8, 1) followed by
 * the library's name, and the answer is empty.
 */
#ifndef CAIRN_SERVER_CATALOG_ICU_ICU_SERVICE_H
#define CAIRN_SERVER_CATALOG_ICU_ICU_SERVICE_H

#include "server/catalog/icu/icu_need.h"
#include "server/session/session.h"
#include "types/type/icu_library.h"

struct icu_service {
    struct sql_node *node;
    _Atomic bool is_busy; /* A fiber is writing or loading copies. */
    _Atomic bool is_kept[ICU_LIBRARIES_MAX];
};

/* Registers the handler of requests. */
void icu_service_init(struct icu_service *service, struct sql_node *node);
/* Loads the library for a need. Fails with object_not_in_prerequisite_state (55000) if neither the
 * machine nor the store has it. */
MUST_CHECK int icu_service_load(struct task *task, struct icu_service *service,
                                const struct icu_need *need, struct err *err);
/* Makes sure, once for each start of the node, that the store has an intact copy. */
MUST_CHECK int icu_service_keep(struct task *task, struct icu_service *service,
                                const struct icu_library *library, struct err *err);
/* Asks all running nodes to load and keep a library. Fails with 55000 if one of them lacks it, and
 * otherwise with the error of a node that has not answered. */
MUST_CHECK int icu_service_load_everywhere(struct task *task, struct sql_node *node,
                                           const char *name, struct err *err);

#endif
