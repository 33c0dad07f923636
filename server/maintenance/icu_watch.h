/* icu_watch.h: obtains the ICU libraries that the catalog needs, and records the library of each
 * database that has begun to use one (icu-libraries.md). A NULL watch does nothing. */
#ifndef CAIRN_SERVER_MAINTENANCE_ICU_WATCH_H
#define CAIRN_SERVER_MAINTENANCE_ICU_WATCH_H

#include "server/session/session.h"

struct icu_watch;

/* Must be called before the node listens for other nodes. */
struct icu_watch *icu_watch_create(struct sql_node *node);
/* Tries once to obtain what the loaded catalog needs, and continues in the background. */
void icu_watch_start(struct task *task, struct icu_watch *watch);
/* Ends the background work, and keeps the libraries that have only just come into use. */
void icu_watch_stop(struct task *task, struct icu_watch *watch);
void icu_watch_destroy(struct icu_watch *watch);

#endif
