/* cairnctl_advise.h: `cairnctl index advise` and `index try`: the indexes that would help the
 * statements on the standard input, by EXPLAIN (ADVISE), with what each should save. `try` also
 * builds each in a transaction that is rolled back, and times the statements before and after. */
#ifndef CAIRN_CLIENT_CAIRNCTL_CAIRNCTL_ADVISE_H
#define CAIRN_CLIENT_CAIRNCTL_CAIRNCTL_ADVISE_H

#include "client/cairnctl/admin_command.h"

enum ctl_exit ctl_index_advise(const struct ctl_cluster *c, const struct ctl_order *order);

#endif
