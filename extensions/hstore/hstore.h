/* hstore.h: the hstore type, which maps text keys to text values or NULL.
 *
 * A value is stored as the jsonb object with the same members, and jsonb orders keys the same way
 * as hstore. The jsonb kernels can therefore search, concatenate and compare hstore values.
 */
#ifndef CAIRN_EXTENSIONS_HSTORE_HSTORE_H
#define CAIRN_EXTENSIONS_HSTORE_HSTORE_H

#include "types/type/jsonb.h"
#include "types/type/type_module.h"

enum { TYPE_HSTORE = 8351 };

/* Collects key/value pairs in any order. If a key occurs more than once, the first pair is kept. */
struct hstore_builder {
    struct arena *arena;
    struct buf pairs;
};
struct hstore_builder hstore_begin(struct arena *arena);
/* Adds a pair. Out-of-line bytes are not copied and must stay valid until hstore_end. Fails with
 * null_value_not_allowed (22004) for a NULL key. */
int hstore_add(struct hstore_builder *b, struct datum key, struct datum value,
               struct err *err) MUST_CHECK;
/* Frees the builder. If `rc` is 0, stores the finished value in *out. Otherwise returns `rc`. */
int hstore_end(int rc, struct hstore_builder *b, struct datum *out, struct err *err) MUST_CHECK;

struct datum hstore_key(struct jsonb h, uint32_t i);
/* Returns the value of pair i, which may be NULL. */
struct datum hstore_value(struct jsonb h, uint32_t i);

#endif
