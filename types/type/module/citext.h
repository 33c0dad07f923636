/* citext.h: citext: text as it was written, compared, hashed and indexed in lower case. */
#ifndef CAIRN_TYPES_TYPE_MODULE_CITEXT_H
#define CAIRN_TYPES_TYPE_MODULE_CITEXT_H

#include "types/type/type_module.h"

#endif
