/* cairnctl_json.h: looks up values in the JSON that a node answers, with base/json.
 *
 * A value is a pointer to its first character in the text; NULL stands for "no such value" and may
 * be passed on to any function here. The text is trusted to be a node's: what is cut short ends a
 * walk early, it never reads past the end.
 */
#ifndef CAIRN_CLIENT_CAIRNCTL_CAIRNCTL_JSON_H
#define CAIRN_CLIENT_CAIRNCTL_CAIRNCTL_JSON_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* The value of an object's member; NULL = none. */
const char *json_member(const char *object, const char *name);
/* The element behind `at`; the first one when at is NULL. NULL at the end. */
const char *json_item(const char *array, const char *at);
/* Returns the number of bytes of a value, or 0 if it is missing or incomplete. */
size_t json_length(const char *value);

/* A member as text without quotes, cut to the size; "" when missing. Returns out. */
const char *json_text(const char *object, const char *name, char *out, size_t size);
uint64_t json_number(const char *object, const char *name); /* 0 when missing */
bool json_has(const char *object, const char *name);        /* It exists and is not null. */
bool json_true(const char *object, const char *name);

#endif
