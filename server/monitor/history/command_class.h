/* command_class.h: the kinds of statements by which a role's habits are described. */
#ifndef CAIRN_SERVER_MONITOR_HISTORY_COMMAND_CLASS_H
#define CAIRN_SERVER_MONITOR_HISTORY_COMMAND_CLASS_H

#include <stdint.h>

/* Returns the class of a statement, or 0 for one that only affects its session, such as SET. `plan`
 * is the JSON of plan_outline.h, or NULL. */
uint32_t command_class_of(const char *text, const char *plan);
const char *command_class_name(uint64_t number);

#endif
