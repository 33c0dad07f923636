/* cairnctl_probe.h: reads from nodes that may be frozen or cut off, with a time limit. */
#ifndef CAIRN_CLIENT_CAIRNCTL_CAIRNCTL_PROBE_H
#define CAIRN_CLIENT_CAIRNCTL_CAIRNCTL_PROBE_H

#include <libpq-fe.h>

#include "client/cairnctl/cairnctl_ask.h"
#include "client/cairnctl/cairnctl_cluster.h"

/* A SQL connection for reading system views. */
struct ctl_probe {
    PGconn *conn;            /* NULL while it is not connected. */
    const char *options;     /* The startup options, or NULL for an administrative session. */
    char why[CTL_WHY_BYTES]; /* The reason for the last failure. */
    /* The server's last warning, which may say that a node is missing from a result. */
    char warning[CTL_WHY_BYTES];
};

/* Connects to a node and checks that it belongs to the cluster. Returns false on failure. */
bool ctl_probe_open(struct ctl_probe *probe, const struct ctl_cluster *c,
                    const struct ctl_node *node);
void ctl_probe_close(struct ctl_probe *probe);
/* Returns the rows of the last statement in `sql`, or NULL on failure. Closes the connection if it
 * is broken, or if the node is silent for 15 seconds. */
PGresult *ctl_probe_query(struct ctl_probe *probe, const char *sql);

#endif
