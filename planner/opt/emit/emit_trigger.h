/* emit_trigger.h: the triggers that a writing operator fires. */
#ifndef CAIRN_PLANNER_OPT_EMIT_EMIT_TRIGGER_H
#define CAIRN_PLANNER_OPT_EMIT_EMIT_TRIGGER_H

#include "planner/opt/node/opt.h"

/* A table and those below it share out their triggers. */
enum trigger_choice { FIRE_ALL, FIRE_ROWS, FIRE_STATEMENT };

/* set: what an UPDATE or ON CONFLICT DO UPDATE assigns, by full-row position. */
int emit_triggers(struct planner *p, const struct cat_object *table, uint8_t command,
                  struct expr *const *set, enum trigger_choice choice, struct plan_list *out,
                  struct err *err) MUST_CHECK;
/* `set` as it is where a BEFORE ROW trigger may change any column: none of it is NULL. */
struct expr *const *emit_columns_set(struct planner *p, const struct cat_object *table,
                                     struct expr *const *set);

#endif
