/* stored_name.c: builds and reads the markers of stored SQL text. */
#include "types/stored/stored_name.h"

#include <stdlib.h>
#include <string.h>

#define MARK "\001"
#define ALIAS_MARK "\002"
#define DIGITS "0123456789"

const char stored_name_value[] = MARK "v";
const char stored_name_routine[] = MARK "f";
const char stored_name_casts[] = MARK "k";
const char stored_name_row[] = MARK "r";

bool stored_name_is_marker(const char *name)
{
    if (!name || name[0] != MARK[0])
        return false;
    const char *first = name + 1, *end = first + strspn(first, DIGITS);
    if (*end == 'c')
        end += 1 + strspn(end + 1, "-" DIGITS);
    else if (end == first && *end && strchr("vfkr", *end))
        end++;
    return end > first && (!*end || *end == '"'); /* The name may be part of a text. */
}

bool stored_name_is_reserved(const char *name)
{
    return stored_name_is_marker(name) || stored_name_alias(name).name != name;
}

const char *stored_name_of_object(struct arena *arena, uint32_t oid)
{
    return arena_printf(arena, MARK "%u", oid);
}

const char *stored_name_quoted(struct arena *arena, uint32_t oid)
{
    return arena_printf(arena, "\"" MARK "%u\"", oid);
}

void stored_name_put(struct buf *out, uint32_t oid)
{
    buf_printf(out, "\"" MARK "%u\"", oid);
}

uint32_t stored_name_oid(const char *name)
{
    return stored_name_is_marker(name) ? (uint32_t)strtoul(name + 1, NULL, 10) : 0;
}

const char *stored_name_find(const char *message, uint32_t *oid, const char **end)
{
    for (const char *at = message; (at = strstr(at, "\"" MARK)); at++) {
        const char *quote = at + 2 + strspn(at + 2, DIGITS);
        if (*quote == '"') {
            *oid = stored_name_oid(at + 1);
            *end = quote + 1;
            return at;
        }
    }
    return NULL;
}

const char *stored_name_of_column(struct arena *arena, int32_t attnum)
{
    return arena_printf(arena, MARK "c%d", attnum);
}

int32_t stored_name_attnum(const char *name)
{
    if (!stored_name_is_marker(name))
        return 0;
    name += 1 + strspn(name + 1, DIGITS);
    return *name == 'c' ? (int32_t)strtol(name + 1, NULL, 10) : 0;
}

const char *stored_name_of_target_column(struct arena *arena, uint32_t relation, int32_t attnum)
{
    return arena_printf(arena, MARK "%uc%d", relation, attnum);
}

const char *stored_name_of_alias(struct arena *arena, int32_t attnum, const char *name)
{
    return arena_printf(arena, ALIAS_MARK "%d:%s", attnum, name);
}

struct stored_alias stored_name_alias(const char *entry)
{
    char *rest;
    if (entry[0] != ALIAS_MARK[0] || entry[1 + strspn(entry + 1, DIGITS)] != ':')
        return (struct stored_alias){0, entry};
    int32_t attnum = (int32_t)strtol(entry + 1, &rest, 10);
    return (struct stored_alias){attnum, rest + 1};
}

void stored_name_put_label(struct buf *out, int64_t place)
{
    buf_printf(out, MARK "%lld", (long long)place);
}

bool stored_name_read_label(const char *text, size_t len, int64_t *place)
{
    char digits[24] = "", *end;
    if (len < 2 || len > sizeof digits || text[0] != MARK[0])
        return false;
    memcpy(digits, text + 1, len - 1);
    *place = strtoll(digits, &end, 10);
    return !*end;
}
