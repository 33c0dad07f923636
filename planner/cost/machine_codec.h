/* machine_codec.h: the stored form of a machine's calibration. */
#ifndef CAIRN_PLANNER_COST_MACHINE_CODEC_H
#define CAIRN_PLANNER_COST_MACHINE_CODEC_H

#include "base/buf.h"
#include "planner/cost/cost.h"

/* The largest factor by which a machine can count as faster or slower than the reference machine of
 * cost.def. */
enum { MACHINE_FACTOR_MAX = 8 };
void cost_machine_encode(const struct plan_machine *machine, struct buf *out);
/* Returns false if the bytes are invalid. */
bool cost_machine_decode(const uint8_t *data, size_t len, struct plan_machine *out);

#endif
