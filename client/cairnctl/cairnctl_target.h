/* cairnctl_target.h: opens the SQL connection of a command that imports or exports data. */
#ifndef CAIRN_CLIENT_CAIRNCTL_CAIRNCTL_TARGET_H
#define CAIRN_CLIENT_CAIRNCTL_CAIRNCTL_TARGET_H

#include <libpq-fe.h>

#include "client/cairnctl/cairnctl_arguments.h"

/* Connects as --url and --database say, and checks the cluster ID. Prints the error on failure. */
enum ctl_exit ctl_target_connect(const struct ctl_arguments *a, PGconn **out);
/* Works as ctl_target_connect, but uses the default database if the named one does not exist. */
enum ctl_exit ctl_target_connect_or_default(const struct ctl_arguments *a, PGconn **out);

#endif
