/* json_rows.h: the set-returning functions over JSON: json_each, json_array_elements,
 * json_object_keys, their _text forms and the same of jsonb.
 *
 *     json_rows_open(&rows, func, &value, err);    refuses what is no object, or no array
 *     while (json_rows_next(&rows, arena, out, &more, err) == 0 && more) ...
 *     json_rows_close(&rows);
 *
 * Each row is one value, or for json_each a key and a value. The value opened must stay where it
 * is until the end.
 */
#ifndef CAIRN_TYPES_FUNC_JSON_JSON_ROWS_H
#define CAIRN_TYPES_FUNC_JSON_JSON_ROWS_H

#include "types/type/jsonb.h"

struct json_rows {
    const struct json_rows_kind *kind;
    struct jsonb v; /* jsonb: row i of it is next */
    uint32_t i;
    struct json_reader r; /* json */
};

bool json_rows_is(uint32_t func);
int json_rows_open(struct json_rows *rows, uint32_t func, const struct datum *value,
                   struct err *err) MUST_CHECK;
int json_rows_next(struct json_rows *rows, struct arena *arena, struct datum out[2], bool *more,
                   struct err *err) MUST_CHECK;
void json_rows_close(struct json_rows *rows);

#endif
