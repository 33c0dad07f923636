/* cairnctl_rebalance.h: the answers of cairn_rebalance_status() and _plan(), for people. */
#ifndef CAIRN_CLIENT_CAIRNCTL_CAIRNCTL_REBALANCE_H
#define CAIRN_CLIENT_CAIRNCTL_CAIRNCTL_REBALANCE_H

/* Each node's share of the data groups, and the steps if there are any. */
void ctl_rebalance_print(const char *answer);

#endif
