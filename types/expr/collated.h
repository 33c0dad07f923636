/* collated.h: finds uses of ICU sort keys (types/type/collator.h) for which comparing the texts is
 * enough. Only text and varchar are considered. */
#ifndef CAIRN_TYPES_EXPR_COLLATED_H
#define CAIRN_TYPES_EXPR_COLLATED_H

#include "types/expr/expr.h"

/* Returns a comparison of texts if `e` compares their sort keys, and otherwise `e` itself. */
const struct expr *collated_simplify(struct arena *arena, const struct expr *e);
/* Returns whether a valid program only makes the sort key of a column. `rules` borrows from it. */
bool collated_is_column_key(const void *program, uint32_t *column, struct bytes_view *rules);

#endif
