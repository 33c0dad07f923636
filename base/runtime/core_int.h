/* core_int.h: what core.c shares with this folder and with its tests. */
#ifndef CAIRN_BASE_RUNTIME_CORE_INT_H
#define CAIRN_BASE_RUNTIME_CORE_INT_H

#include "base/runtime/core.h"

struct core *core_create(struct runtime *runtime, uint32_t index);
void core_destroy(struct core *core);
/* Posts a message without waking the core. */
void core_push(struct core *core, struct core_msg *msg, core_msg_fn *fn);
/* Frees a runtime whose cores were taken down from outside (a simulated crash): joins nothing. */
void runtime_abandon(struct runtime *runtime);

#endif
