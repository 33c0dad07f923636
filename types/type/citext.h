/* citext.h: citext: text as it was written, compared, hashed and indexed in lower case. */
#ifndef CAIRN_TYPES_TYPE_CITEXT_H
#define CAIRN_TYPES_TYPE_CITEXT_H

#include "types/type/form.h"

extern const struct type_form citext_form;

#endif
