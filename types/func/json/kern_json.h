/* kern_json.h: what the kernels and aggregates of json and jsonb share: arguments, steps of a path,
 * and any SQL value as JSON.
 *
 * json_put_value writes a value's text as to_json does; json_add_value adds it to a jsonb being
 * built as to_jsonb does. Both take numbers and booleans as JSON's own, times in ISO 8601, arrays
 * and records part by part, json and jsonb as they are, and the text form of everything else.
 * As a `key` a value must be a scalar, and is always a string.
 */
#ifndef CAIRN_TYPES_FUNC_JSON_KERN_JSON_H
#define CAIRN_TYPES_FUNC_JSON_KERN_JSON_H

#include "types/func/kern.h"
#include "types/type/array.h"
#include "types/type/jsonb.h"

static inline struct jsonb arg_jsonb(const struct func_call *call, uint32_t arg, uint32_t row)
{
    return jsonb_of(arg_bytes(call, arg, row));
}

/* A step of a path read as an array's index: an integer and nothing else. */
bool json_path_index(const struct bytes_view *text, int32_t *out);

int json_put_value(const struct type_env *env, uint32_t type, const struct datum *d, bool key,
                   struct buf *out, struct err *err) MUST_CHECK;
int json_add_value(const struct type_env *env, uint32_t type, const struct datum *d, bool key,
                   struct jsonb_builder *b, struct err *err) MUST_CHECK;
/* The same of an array or record, `lines`: each item or field on a line of its own. */
int json_put_lines(const struct type_env *env, uint32_t type, const struct datum *d, bool lines,
                   struct buf *out, struct err *err) MUST_CHECK;
struct user_field;
/* Converts `json` to an array or a composite value, as jsonb_populate_record does for a field. */
int json_populate_value(const struct type_env *env, const struct user_field *field,
                        struct jsonb json, struct arena *arena, struct datum *out,
                        struct err *err) MUST_CHECK;
/* Arrays and records stand on lines of their own in json_agg. */
bool json_is_structured(uint32_t type);

/* The texts of an array in order, each once and without its nulls. They borrow from it. */
uint32_t json_sort_names(struct array names, struct arena *arena, struct bytes_view **out);
const struct bytes_view *json_find_name(const struct bytes_view *sorted, uint32_t n,
                                        const void *text, uint32_t len);

#endif
