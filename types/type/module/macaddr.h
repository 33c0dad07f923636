/* macaddr.h: the macaddr and macaddr8 types, stored as the 6 or 8 raw bytes of the address. */
#ifndef CAIRN_TYPES_TYPE_MODULE_MACADDR_H
#define CAIRN_TYPES_TYPE_MODULE_MACADDR_H

#include "types/type/type_module.h"

/* Converts a 6-byte address to 8 bytes by inserting FF and FE in the middle. */
struct datum macaddr_widen(const uint8_t six[6]);

#endif
