/* cairnctl_bounds.h: fetches the key ranges of tablets from the view cairn_tablets.
 *
 * The status has no values of rows. SQL gives them to the roles that may read them.
 */
#ifndef CAIRN_CLIENT_CAIRNCTL_CAIRNCTL_BOUNDS_H
#define CAIRN_CLIENT_CAIRNCTL_CAIRNCTL_BOUNDS_H

#include "client/cairnctl/cairnctl_cluster.h"

/* The bounds in one database. A zeroed struct has none. */
struct ctl_bounds {
    char database[64];
    struct pg_result *rows;
};

struct ctl_tablet_id {
    uint64_t storage, shard, range, group;
};

/* A key is empty if it is unbounded, hidden or unknown. */
struct ctl_key_range {
    const char *start, *end;
};

/* Does nothing if it has asked this database last. After a failure, it prints a warning. */
void ctl_bounds_load(struct ctl_bounds *bounds, const struct ctl_cluster *c, const char *database);
/* The result is valid until the next load. */
struct ctl_key_range ctl_bounds_find(const struct ctl_bounds *bounds, struct ctl_tablet_id id);
void ctl_bounds_done(struct ctl_bounds *bounds);

#endif
