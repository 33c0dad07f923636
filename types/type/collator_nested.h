/* collator_nested.h: the collation keys of folded text, arrays, rows, ranges and jsonb under a
 * database's locale, and those of arrays of strings under a named collation.
 *
 * Folded text (type_module.h) has the key of its folded form. The key of any other value is its
 * ordinary key (type_key_append), in which each string is replaced by its collation key and a
 * zero byte. The bytes 0 and 1 are then written as 1 1 and 1 2, and a zero byte ends the key. It
 * thus has the form of a sort key with an empty tie break (collator.h). Indexes store these
 * keys.
 *
 * If some fields of a row have collations of their own, collator.fields describes all of them:
 *
 *     fields := '(' field... ')'
 *     field  := 'l' (the locale) | 'c' (bytes) | length ':' rules | fields
 *
 * These rules name no library. If the collator is not a database's, 'l' also stands for bytes.
 */
#ifndef CAIRN_TYPES_TYPE_COLLATOR_NESTED_H
#define CAIRN_TYPES_TYPE_COLLATOR_NESTED_H

#include "types/type/collator.h"

/* Returns true for folded text, jsonb, rows and ranges of strings, and for arrays of these types
 * and of strings. */
bool collator_nested_takes(uint32_t type);
/* Returns true for arrays of strings, which a named collation can order too. */
bool collator_nested_is_string_array(uint32_t type);
/* Returns the end of the description of one field, or the end of the string if it is malformed. */
const char *collator_nested_skip_field(const char *field);
/* Appends the key of a value of such a type. Fails as collator_put_key does. */
MUST_CHECK int collator_nested_put_key(const struct collator *c, uint32_t type,
                                       const struct bytes_view *value, struct buf *out,
                                       struct err *err);

#endif
