/* json_unique.h: finds repeated keys in JSON text. */
#ifndef CAIRN_TYPES_FUNC_JSON_JSON_UNIQUE_H
#define CAIRN_TYPES_FUNC_JSON_JSON_UNIQUE_H

#include "base/arena.h"
#include "base/err.h"

/* Fails with duplicate_json_object_key_value (22030) if the outermost object repeats a key, or,
 * with `is_deep`, if any object does. Also fails for invalid JSON. Memory is charged like
 * `arena`. */
int json_unique_check(const void *text, size_t len, bool is_deep, const struct arena *arena,
                      struct err *err) MUST_CHECK;

#endif
