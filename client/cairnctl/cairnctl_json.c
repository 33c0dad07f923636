#include "client/cairnctl/cairnctl_json.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/control_character.h"
#include "base/json/json.h"
#include "base/json/json_split.h"

const char *json_member(const char *object, const char *name)
{
    size_t len = strlen(name);
    for (struct json_split s = json_split_open(object, NULL, '{'); json_split_next(&s);)
        if (s.count % 2 && s.len == len + 2 && memcmp(s.item + 1, name, len) == 0)
            return s.at + strspn(s.at, ": \t\r\n");
    return NULL;
}

const char *json_item(const char *array, const char *at)
{
    struct json_split s = json_split_open(array, NULL, '[');
    if (at) {
        s.at = at;
        json_split_next(&s);
    }
    return json_split_next(&s) ? s.item : NULL;
}

size_t json_length(const char *value)
{
    const char *end = value ? json_value_end(value, NULL) : NULL;
    return end ? (size_t)(end - value) : 0;
}

const char *json_text(const char *object, const char *name, char *out, size_t size)
{
    const char *value = json_member(object, name);
    size_t len = json_length(value), n = 0;
    struct buf text = {0};
    if (len && *value == '"')
        json_unquote(value, len, &text);
    else
        buf_put(&text, value, len);

    /* The text is printed, so a terminal must find nothing to execute in it. */
    for (size_t i = 0; i < text.len && n + 1 < size;) {
        size_t control_size = control_character_size(text.data + i, text.len - i);
        out[n++] = control_size ? '?' : (char)text.data[i];
        i += control_size ? control_size : 1;
    }
    out[n] = 0;
    buf_done(&text);
    return out;
}

uint64_t json_number(const char *object, const char *name)
{
    const char *p = json_member(object, name);
    return p ? strtoull(p, NULL, 10) : 0;
}

bool json_has(const char *object, const char *name)
{
    const char *value = json_member(object, name);
    return value && *value != 'n';
}

bool json_true(const char *object, const char *name)
{
    const char *p = json_member(object, name);
    return p && strncmp(p, "true", 4) == 0;
}
