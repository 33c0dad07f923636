/* citext.h: the citext type. Values are stored as written, but compared, hashed and indexed in
 * lower case. */
#ifndef CAIRN_EXTENSIONS_CITEXT_CITEXT_H
#define CAIRN_EXTENSIONS_CITEXT_CITEXT_H

#include "types/type/type_module.h"

#endif
