#include "base/json/json_split.h"

#include <ctype.h>
#include <stdint.h>

static bool is_inside(const char *at, const char *end)
{
    return end ? at < end : *at != 0;
}

const char *json_skip_space(const char *at, const char *end)
{
    while (is_inside(at, end) && isspace((uint8_t)*at))
        at++;
    return at;
}

const char *json_value_end(const char *at, const char *end)
{
    if (is_inside(at, end) && *at != '"' && *at != '{' && *at != '[') {
        const char *start = at;
        while (is_inside(at, end) &&
               (isalnum((uint8_t)*at) || *at == '-' || *at == '+' || *at == '.'))
            at++;
        return at > start ? at : NULL;
    }

    size_t depth = 0;
    for (bool is_string = false; is_inside(at, end); at++) {
        if (*at == '"')
            is_string = !is_string;
        else if (is_string)
            at += *at == '\\' && is_inside(at + 1, end);
        else
            depth += (*at == '{' || *at == '[') - (*at == '}' || *at == ']');
        if (!is_string && !depth)
            return at + 1;
    }
    return NULL;
}

/* Consumes `mark` with the white space around it, or returns false. */
static bool take_mark(struct json_split *s, char mark)
{
    const char *at = json_skip_space(s->at, s->end);
    if (!is_inside(at, s->end) || *at != mark)
        return false;
    s->at = json_skip_space(at + 1, s->end);
    return true;
}

struct json_split json_split_open(const char *text, const char *end, char bracket)
{
    struct json_split s = {.at = text, .end = end, .is_object = bracket == '{'};
    return text && take_mark(&s, bracket) ? s : (struct json_split){.is_bad = true};
}

bool json_split_next(struct json_split *s)
{
    if (!s->at)
        return false;

    bool follows_key = s->is_object && s->count % 2;
    bool has_separator = s->count && take_mark(s, follows_key ? ':' : ',');
    bool may_close = !follows_key && (!has_separator || s->allows_final_comma);
    if (may_close && take_mark(s, s->is_object ? '}' : ']')) {
        s->is_bad = s->end && s->at != s->end;
        s->at = NULL;
        return false;
    }

    const char *stop = has_separator || !s->count ? json_value_end(s->at, s->end) : NULL;
    bool is_key = s->is_object && !follows_key;
    if (!stop || (is_key && *s->at != '"')) {
        s->is_bad = true;
        s->at = NULL;
        return false;
    }

    s->item = s->at;
    s->len = (size_t)(stop - s->at);
    s->at = stop;
    s->count++;
    return true;
}
