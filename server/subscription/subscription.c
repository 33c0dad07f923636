/* subscription.c: reads and writes the attributes of a subscription. */
#include "server/subscription/subscription.h"

#include <stdlib.h>

struct subscription_names subscription_get_publications(const struct cat_object *obj,
                                                        struct arena *arena)
{
    struct subscription_names list = {
        0, arena_array(arena, const char *, SUBSCRIPTION_PUBLICATIONS_MAX)};
    const char *at = cat_attribute(obj, "publications");
    while (at && list.count < SUBSCRIPTION_PUBLICATIONS_MAX) {
        char *name;
        size_t len = strtoul(at, &name, 10);
        if (*name++ != ':')
            break;
        len = strnlen(name, len);
        list.names[list.count++] = arena_strndup(arena, name, len);
        at = name + len;
    }
    return list;
}

void subscription_set_publications(struct cat_object *obj, struct subscription_names list)
{
    struct buf text = {0};
    for (uint32_t i = 0; i < list.count; i++)
        buf_printf(&text, "%zu:%s", strlen(list.names[i]), list.names[i]);
    cat_set_attribute(obj, "publications", buf_text(&text));
    buf_done(&text);
}

uint64_t subscription_get_revision(const struct cat_object *obj)
{
    const char *text = cat_attribute(obj, "revision");
    return text ? strtoull(text, NULL, 10) : 0;
}

bool subscription_parse_lsn(const char *text, uint64_t *lsn)
{
    static const char digits[] = "0123456789abcdefABCDEF";
    size_t high = strspn(text, digits);
    size_t low = text[high] == '/' ? strspn(text + high + 1, digits) : 0;
    if (!high || !low || high > 8 || low > 8 || text[high + 1 + low])
        return false;
    *lsn = strtoull(text, NULL, 16) << 32 | strtoull(text + high + 1, NULL, 16);
    return true;
}

const char *subscription_quote(struct arena *arena, char quote, const char *text)
{
    char *quoted = arena_zalloc(arena, 2 * strlen(text) + 3), *end = quoted;
    for (*end++ = quote; *text; *end++ = *text++)
        if (*text == quote)
            *end++ = quote;
    *end = quote;
    return quoted;
}

const char *subscription_quote_table(struct arena *arena, const char *schema, const char *name)
{
    return arena_printf(arena, "%s.%s", subscription_quote(arena, '"', schema),
                        subscription_quote(arena, '"', name));
}
