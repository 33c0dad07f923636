/* routine_native.h: the functions in language C, which are those of the library tablefunc.
 *
 * They are compiled into the server, and no file is ever loaded. Users declare them again with
 * their own result types. The source of such a routine is its symbol.
 */
#ifndef CAIRN_PLANNER_CATALOG_ROUTINE_NATIVE_H
#define CAIRN_PLANNER_CATALOG_ROUTINE_NATIVE_H

#include "planner/catalog/routine.h"

enum { LANGUAGE_NATIVE = 13 };
#define ROUTINE_NATIVE_LIBRARY "$libdir/tablefunc"

enum routine_native {
    NATIVE_NONE,
    NATIVE_CROSSTAB,
    NATIVE_CROSSTAB_BY_CATEGORY,
    NATIVE_CONNECTBY,
    NATIVE_CONNECTBY_ORDERED
};

/* Returns the implementation that has the function's symbol and accepts its parameters. */
enum routine_native routine_native_of(const struct cat_function *f);

#endif
