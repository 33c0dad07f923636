/* host_event.h: the functions that tell an event trigger what its statement has done. */
#ifndef CAIRN_SERVER_BUILTIN_HOST_EVENT_H
#define CAIRN_SERVER_BUILTIN_HOST_EVENT_H

#include "server/builtin/host_int.h"

/* Answer pg_event_trigger_ddl_commands and pg_event_trigger_dropped_objects. They fail with 39P03
 * outside a trigger of the right kind. */
int host_event_list_commands(struct host_answer *a, struct err *err) MUST_CHECK;
int host_event_list_dropped(struct host_answer *a, struct err *err) MUST_CHECK;

#endif
