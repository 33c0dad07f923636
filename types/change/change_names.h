/* change_names.h: keeps a captured value printable after its type is altered or dropped.
 *
 * The writer prints the value once, and records what the catalog answers, such as the label of an
 * enum. change_put_value replays these answers. The value itself stays physical, so a timestamp
 * inside a composite value still follows the settings of the reader.
 */
#ifndef CAIRN_TYPES_CHANGE_CHANGE_NAMES_H
#define CAIRN_TYPES_CHANGE_CHANGE_NAMES_H

#include "types/change/change.h"

/* Added to the type in type_names.name_of, this asks for a name that needs no search path. */
enum { REG_QUALIFIED = 1 << 20 };

/* Returns whether the output of this type can depend on the catalog. */
bool change_names_are_needed(uint32_t type);
/* Adds the answers for a value that is not null to `names`, which becomes change_row.names. */
int change_names_add(const struct type_env *env, uint32_t type, const struct datum *value,
                     struct buf *names, struct err *err) MUST_CHECK;

#endif
