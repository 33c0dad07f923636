/* macaddr.h: macaddr and macaddr8: the 6 or 8 bytes of a hardware address, as they are. */
#ifndef CAIRN_TYPES_TYPE_MODULE_MACADDR_H
#define CAIRN_TYPES_TYPE_MODULE_MACADDR_H

#include "types/type/type_module.h"

/* 6 bytes as 8: FF and FE come between the halves. */
struct datum macaddr_widen(const uint8_t six[6]);

#endif
