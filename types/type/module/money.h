/* money.h: money: a 64-bit number of cents, written as in the C locale: -$1,234.50. */
#ifndef CAIRN_TYPES_TYPE_MODULE_MONEY_H
#define CAIRN_TYPES_TYPE_MODULE_MONEY_H

#include "types/type/type_module.h"

#endif
