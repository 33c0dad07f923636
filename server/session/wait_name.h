/* wait_name.h: the names of wait events in pg_stat_activity and pg_wait_events. */
#ifndef CAIRN_SERVER_SESSION_WAIT_NAME_H
#define CAIRN_SERVER_SESSION_WAIT_NAME_H

#include "base/runtime/wait_event.h"

struct wait_name {
    enum wait_event event; /* WAIT_EVENT_NONE for a lock or an admission queue. */
    const char *type, *name, *description;
};

/* Returns the entry at a position of the list of all waits, or NULL after the last one. */
const struct wait_name *wait_name_nth(uint32_t position);
/* Returns the entry of an event. The names of WAIT_EVENT_NONE are empty. */
const struct wait_name *wait_name_of(enum wait_event event);

#endif
