/* money.h: the money type, a 64-bit number of cents that is formatted as in the C locale, for
 * example -$1,234.50. */
#ifndef CAIRN_TYPES_TYPE_MODULE_MONEY_H
#define CAIRN_TYPES_TYPE_MODULE_MONEY_H

#include "types/type/type_module.h"

#endif
