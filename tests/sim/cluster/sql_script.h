/* sql_script.h: splits an SQL file of tests/bench into statements and replaces its variables.
 *
 * A statement ends with a semicolon at the end of a line, outside of $$ quotes. Lines that start
 * with "--" are comments. The lines between "-- repeat N" and "-- end repeat" are copied N times,
 * with the variable :n counting from 1.
 */
#ifndef CAIRN_TESTS_SIM_CLUSTER_SQL_SCRIPT_H
#define CAIRN_TESTS_SIM_CLUSTER_SQL_SCRIPT_H

#include "base/buf.h"

struct sql_variable {
    const char *name; /* NULL ends a list. */
    long value;
};

/* Appends the file's statements to `out`, each with a terminating NUL. Returns false if the file
 * cannot be read. */
bool sql_script_read(const char *path, const struct sql_variable *variables, struct buf *out);

#endif
