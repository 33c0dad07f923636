/* cairnctl_advise.h: the commands `cairnctl index advise` and `cairnctl index try`.
 *
 * Both choose a set of indexes for a workload (advice_choice.h), and print them with their
 * predicted savings. `try` also builds each index in a transaction that is rolled back, and times
 * the statements without and with the index.
 */
#ifndef CAIRN_CLIENT_CAIRNCTL_CAIRNCTL_ADVISE_H
#define CAIRN_CLIENT_CAIRNCTL_CAIRNCTL_ADVISE_H

#include "client/cairnctl/admin_command.h"

enum ctl_exit ctl_index_advise(const struct ctl_cluster *c, const struct ctl_command *order);

#endif
