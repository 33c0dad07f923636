/* hstore.h: hstore: keys with texts or nulls.
 *
 * A value is the jsonb object of the same members, whose keys even have hstore's order. So the
 * kernels of jsonb look into it, join it and compare it.
 */
#ifndef CAIRN_TYPES_TYPE_MODULE_HSTORE_H
#define CAIRN_TYPES_TYPE_MODULE_HSTORE_H

#include "types/type/jsonb.h"
#include "types/type/type_module.h"

/* Pairs of texts in any order. Of those with one key the first counts. */
struct hstore_builder {
    struct arena *arena;
    struct buf pairs;
};
struct hstore_builder hstore_begin(struct arena *arena);
/* Long bytes must stay where they are. 22004 for a null key. */
int hstore_add(struct hstore_builder *b, struct datum key, struct datum value,
               struct err *err) MUST_CHECK;
/* Frees the builder. Makes the value unless rc is an error, which it returns. */
int hstore_end(int rc, struct hstore_builder *b, struct datum *out, struct err *err) MUST_CHECK;

struct datum hstore_key(struct jsonb h, uint32_t i);
struct datum hstore_value(struct jsonb h, uint32_t i); /* may be null */

#endif
