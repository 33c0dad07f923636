/* transition_table.h: passes a trigger's transition tables to the statements of its function.
 *
 * A table is a parameter that holds its rows as an array. A large table has only its first rows
 * there, and the next parameter has a number by which a scan finds the others. The number stays
 * safe to use if a cursor outlives the trigger.
 */
#ifndef CAIRN_SERVER_ROUTINE_TRANSITION_TABLE_H
#define CAIRN_SERVER_ROUTINE_TRANSITION_TABLE_H

#include "server/routine/routine_int.h"

enum { TRANSITION_PARAMS_MAX = 4 };

/* Adds the frame's transition tables as the next parameters of `pr`. The caller must have reserved
 * room for TRANSITION_PARAMS_MAX. */
void transition_table_declare(const struct frame *f, struct prepared *pr,
                              struct planner_variables *variables);
/* Returns whether `variables`, which may be NULL, has the parameters for the frame's tables. */
bool transition_table_is_declared(const struct frame *f, const struct planner_variables *variables);
/* Stores the values of these parameters. */
void transition_table_pass(const struct frame *f, const struct planner_variables *variables,
                           struct datum *values);
/* Runs the call that bind_transition_pages has made, which gives all rows to the calling scan.
 * Fails if the table belongs neither to `f`, which may be NULL, nor to one of its callers. */
int transition_table_deliver(const struct frame *f, struct func_call *call,
                             struct err *err) MUST_CHECK;

#endif
