/* admin_command.h: the cairnctl subcommands that are implemented as SQL functions.
 *
 * For example, `cairnctl node drain 2` calls cairn_node_drain(2) on a live node and prints the
 * result. Each function returns a JSON object with the keys "changed", "done", "text" and
 * "cluster". Except for the read-only functions, each has a last argument that requests a dry run.
 */
#ifndef CAIRN_CLIENT_CAIRNCTL_ADMIN_COMMAND_H
#define CAIRN_CLIENT_CAIRNCTL_ADMIN_COMMAND_H

#include "client/cairnctl/cairnctl_cluster.h"
#include "client/cairnctl/cairnctl_exit.h"

struct ctl_command {
    const char *noun, *verb;
    bool has_node, is_read_only;
    uint32_t node; /* The numeric argument, which for most commands is a node. */
    bool dry_run, wait, json;
    const char *confirm; /* For `group recover`, the ID of the plan to carry out, or NULL. */
    bool empty;          /* For `group recover`, whether groups may be created empty. */
    uint64_t until_ms;   /* The deadline for `wait`, in the time of ctl_clock_ms. */
};

uint64_t ctl_clock_ms(void);
void ctl_sleep_ms(uint32_t ms);
/* Runs the command on a live node, waits for its completion if requested, and prints the result or
 * the error. Returns the exit status. */
enum ctl_exit ctl_command_run(const struct ctl_cluster *c, const struct ctl_command *order);
/* Prints an error to standard error. If `json` is true, also prints it as a JSON object to standard
 * output. */
void ctl_print_error(const char *message, const char *hint, const char *sqlstate, bool json);

#endif
