/* routine_native.h: the functions in language C, which extensions register as NATIVE rows.
 *
 * They are compiled into the server, and no file is ever loaded. Users declare them again with
 * their own result types. The source of such a routine is its symbol.
 */
#ifndef CAIRN_PLANNER_CATALOG_ROUTINE_NATIVE_H
#define CAIRN_PLANNER_CATALOG_ROUTINE_NATIVE_H

#include "planner/catalog/routine.h"

enum { LANGUAGE_NATIVE = 13 };

/* Returns the position, from 1, of the NATIVE row that has the function's symbol and accepts its
 * parameters. Returns 0 if there is none. Positions are not stored. */
uint32_t routine_native_of(const struct cat_function *f);
/* Returns whether the function handles a null for this parameter. If not, its result is null. */
bool routine_native_takes_null(const struct cat_function *f, uint32_t param);
/* Returns the library of a function for which routine_native_of is not 0, as in "$libdir/name". */
const char *routine_native_library(const struct cat_function *f);
/* Returns the full name of a library of NATIVE rows, which `name` may give without its directory,
 * or NULL if there is no such library. */
const char *routine_native_find_library(const char *name);

#endif
