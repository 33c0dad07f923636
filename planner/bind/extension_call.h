/* extension_call.h: connects the compiled-in functions of an extension to the members that its
 * script has created. A database in which an earlier release ran the script may lack a member. */
#ifndef CAIRN_PLANNER_BIND_EXTENSION_CALL_H
#define CAIRN_PLANNER_BIND_EXTENSION_CALL_H

struct binder;
struct expr;

/* Adjusts the call of a compiled-in function, and does nothing unless an extension has it.
 *
 * A function that returns a record gets the extension's composite type whose fields are its OUT
 * parameters, if there is one.
 *
 * A kernel cannot read a table, so an extension keeps such data as the string in the body of an SQL
 * function. Unless that string is empty, a function with TRAIT_NEEDS_CONSTANT is replaced by its
 * counterpart, which takes the string as a further argument. The counterpart's `src` is the name of
 * the SQL function. */
void extension_call_adjust(struct binder *b, struct expr *call);
/* If extension_call_adjust has given `e` a composite type, returns a copy that is a record again.
 * Otherwise returns `e`. Release 0.14 could cast such a call to any type with the same fields. */
struct expr *extension_call_as_record(struct binder *b, struct expr *e);

#endif
