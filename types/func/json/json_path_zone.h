/* json_path_zone.h: finds out whether a jsonpath's result can depend on the session's time zone. */
#ifndef CAIRN_TYPES_FUNC_JSON_JSON_PATH_ZONE_H
#define CAIRN_TYPES_FUNC_JSON_JSON_PATH_ZONE_H

#include "types/type/module/jsonpath.h"

/* Returns the SQL type of the path variable `name` if it is a date or time, and otherwise 0. */
typedef uint32_t path_variable_type(void *ctx, const char *name, uint32_t len);

/* Returns true if the path converts a value to a given date or time type, or may compare one that
 * has a time zone with one that has none. A very deep path counts as doing so. */
bool json_path_uses_zone(const struct jsonpath *path, path_variable_type *type_of, void *ctx);

#endif
