/* pgbench_script.h: runs a simple pgbench script in a simulated client, as `pgbench -M prepared`.
 *
 * Each line is a comment, one statement, or "\set NAME EXPRESSION". An expression is a sum of
 * products of numbers, variables and random(MIN, MAX), with a space on both sides of each operator.
 * Any other script fails an assertion.
 */
#ifndef CAIRN_TESTS_SIM_CLUSTER_PGBENCH_SCRIPT_H
#define CAIRN_TESTS_SIM_CLUSTER_PGBENCH_SCRIPT_H

#include "base/prng.h"
#include "tests/sim/cluster/sql_client.h"

enum { PGBENCH_VARIABLES_MAX = 8, PGBENCH_NAME_BYTES = 16 };

struct pgbench_variable {
    char name[PGBENCH_NAME_BYTES]; /* An empty name marks a free slot. */
    int64_t value;
};

/* The state of one script on one connection. */
struct pgbench_script {
    const char *path;
    struct sql_client client;
    struct prng prng;
    struct pgbench_variable variables[PGBENCH_VARIABLES_MAX];
    bool is_prepared;
};

/* Runs the script once. The first run also prepares its statements. Returns false if a statement
 * fails, and leaves its error in the client. */
bool pgbench_script_run(struct task *task, struct pgbench_script *script);

#endif
