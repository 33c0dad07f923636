/* host_partition.h: pg_partition_tree(), pg_partition_ancestors(), pg_partition_root(),
 * pg_get_partkeydef() and pg_get_partition_constraintdef(). */
#ifndef CAIRN_SERVER_BUILTIN_HOST_PARTITION_H
#define CAIRN_SERVER_BUILTIN_HOST_PARTITION_H

#include "server/builtin/host_int.h"

int host_partition_call(struct host_answer *a, enum host_func func, struct err *err) MUST_CHECK;

#endif
