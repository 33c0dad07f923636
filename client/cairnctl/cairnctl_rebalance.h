/* cairnctl_rebalance.h: prints the results of cairn_rebalance_status() and cairn_rebalance_plan()
 * as readable text. */
#ifndef CAIRN_CLIENT_CAIRNCTL_CAIRNCTL_REBALANCE_H
#define CAIRN_CLIENT_CAIRNCTL_CAIRNCTL_REBALANCE_H

/* Prints each node's replicas and leaderships of data groups from the JSON result `answer`,
 * followed by the planned steps if there are any. */
void ctl_rebalance_print(const char *answer);
/* Prints the JSON array of the tables that should be split. It may be NULL. */
void ctl_rebalance_print_unsplit(const char *tables);

#endif
