/* node_fan_out.h: runs one function for each node of a set in parallel. fan_out.h has the rules. */
#ifndef CAIRN_STORAGE_TABLET_NODE_FAN_OUT_H
#define CAIRN_STORAGE_TABLET_NODE_FAN_OUT_H

#include "base/runtime/fan_out.h"
#include "storage/tablet/node_set.h"

/* Acts as fan_out, but passes a node's ID to `fn` in place of the index. */
int node_fan_out(struct task *task, const char *name, struct node_set nodes, fan_out_fn *fn,
                 void *arg, struct err *err) MUST_CHECK;

#endif
