/* plan_memory_codec.h: the form in which a statement's plan memory is stored and sent. */
#ifndef CAIRN_PLANNER_COST_PLAN_MEMORY_CODEC_H
#define CAIRN_PLANNER_COST_PLAN_MEMORY_CODEC_H

#include "base/buf.h"
#include "planner/cost/plan_memory.h"

void plan_memory_encode(const struct plan_memory *memory, struct buf *out);
/* Returns false, and leaves *out without trials and text, if the bytes are malformed. */
bool plan_memory_decode(const uint8_t *bytes, size_t size, struct plan_memory *out);

#endif
