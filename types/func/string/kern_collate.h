/* kern_collate.h: the collator of a call site. */
#ifndef CAIRN_TYPES_FUNC_STRING_KERN_COLLATE_H
#define CAIRN_TYPES_FUNC_STRING_KERN_COLLATE_H

#include "types/func/kern_row.h"
#include "types/type/collator.h"

/* Returns the collator for the rules in the second argument, which stays open between rows. Returns
 * NULL with an error if the rules are invalid or do not apply to `type`. */
const struct collator *kern_collate_open(struct kern_row *r, uint32_t type, struct err *err);

#endif
