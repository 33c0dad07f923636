/* admin_command.h: the verbs that are SQL functions: `cairnctl node drain 2` calls
 * cairn_node_drain(2) at a node that is up, and prints its answer.
 *
 * Each answers with a JSON object that has "changed", "done", "text" and "cluster". All but those
 * that only look take a last argument that makes them a dry run.
 */
#ifndef CAIRN_CLIENT_CAIRNCTL_ADMIN_COMMAND_H
#define CAIRN_CLIENT_CAIRNCTL_ADMIN_COMMAND_H

#include "client/cairnctl/cairnctl_cluster.h"
#include "client/cairnctl/cairnctl_exit.h"

struct ctl_order {
    const char *noun, *verb;
    bool has_node, only_looks;
    uint32_t node;
    bool dry_run, wait, json;
    uint64_t until_ms; /* of ctl_clock_ms: `wait` ends then */
};

uint64_t ctl_clock_ms(void);
void ctl_sleep_ms(uint32_t ms);
enum ctl_exit ctl_order_give(const struct ctl_cluster *c, const struct ctl_order *order);
/* To the standard error; with `json` also as an object to the standard output. */
void ctl_print_error(const char *message, const char *hint, const char *sqlstate, bool json);

#endif
