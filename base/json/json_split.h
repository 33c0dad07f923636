/* json_split.h: splits a JSON array or object into the texts of its items.
 *
 * The punctuation between the items is checked. The items themselves are only delimited, so numbers
 * keep their digits, and words such as NaN pass. No function allocates or yields. Wherever `end` is
 * NULL, the text ends at its NUL byte.
 */
#ifndef CAIRN_BASE_JSON_JSON_SPLIT_H
#define CAIRN_BASE_JSON_JSON_SPLIT_H

#include <stddef.h>

/* The items are the elements of an array, or the alternating keys and values of an object. */
struct json_split {
    const char *item; /* The current item, which has `len` bytes. */
    size_t len;
    size_t count;         /* The number of items so far. */
    const char *at, *end; /* The unread text. `at` is NULL after the last item. */
    bool is_object;
    bool is_bad;             /* The text is malformed or incomplete. */
    bool allows_final_comma; /* The caller may set this. */
};

/* Returns the first byte from `at` that is not white space, or the end. */
const char *json_skip_space(const char *at, const char *end);
/* Returns the end of the value that starts at `at`, or NULL if there is no complete one. */
const char *json_value_end(const char *at, const char *end);
/* Starts to split a text, which is bad if it is NULL or does not begin with `bracket`. */
struct json_split json_split_open(const char *text, const char *end, char bracket);
/* Goes to the next item. Returns false after the last one, and if the text is bad. If `end` is
 * given, only white space may follow the closing bracket. */
bool json_split_next(struct json_split *s);

#endif
