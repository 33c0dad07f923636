/* host_tablets.h: cairn_tablet_split(), cairn_tablet_merge() and cairn_tablet_move().
 *
 * A call applies to every shard, and takes effect even if its transaction rolls back. */
#ifndef CAIRN_SERVER_BUILTIN_HOST_TABLETS_H
#define CAIRN_SERVER_BUILTIN_HOST_TABLETS_H

#include "server/builtin/host_int.h"

int host_tablets_call(struct task *task, struct host_answer *a, enum host_func func,
                      struct err *err) MUST_CHECK;

#endif
