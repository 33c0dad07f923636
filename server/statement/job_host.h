/* job_host.h: gives jobs their kinds, sessions and transactions. */
#ifndef CAIRN_SERVER_STATEMENT_JOB_HOST_H
#define CAIRN_SERVER_STATEMENT_JOB_HOST_H

#include "server/job/job_node.h"

extern const struct job_host job_host;

#endif
