/* event_trigger.h: defines event triggers, and decides which of them a statement fires. */
#ifndef CAIRN_SERVER_SCHEMA_EVENT_EVENT_TRIGGER_H
#define CAIRN_SERVER_SCHEMA_EVENT_EVENT_TRIGGER_H

#include "server/session/session.h"

/* Returns whether a DDL statement fires event triggers. Maintenance commands do not, nor do
 * commands on objects of the whole cluster or on event triggers. */
bool event_trigger_covers(const struct ast_node *stmt);
/* Returns whether the statement can fire sql_drop. */
bool event_trigger_may_drop(const struct ast_node *stmt);
/* Lists the functions of the enabled triggers that match, in the order of the triggers' names, and
 * returns their number. */
uint32_t event_trigger_list(struct session *s, const char *event, const char *tag,
                            struct arena *arena, uint32_t **functions);

#endif
