/* json_path_zone.c: follows the kinds of dates and times that the steps of a jsonpath can yield. */
#include "types/func/json/json_path_zone.h"

#include <string.h>
#include <strings.h>

enum { LOCAL = 1, ZONED = 2 }; /* The members of a set of kinds. */
enum { DEPTH_MAX = 64 };

struct analysis {
    path_variable_type *type_of;
    void *ctx;
    bool uses_zone;
};

static unsigned find_template_kinds(const struct path_node *node)
{
    bool is_quoted = false;
    if (!node->text || memchr(node->text, '\\', node->len))
        return LOCAL | ZONED;
    for (uint32_t i = 0; i + 1 < node->len; i++) {
        const char *at = node->text + i;
        is_quoted ^= *at == '"';
        if (!is_quoted && (strncasecmp(at, "tz", 2) == 0 || strncasecmp(at, "of", 2) == 0))
            return ZONED;
    }
    return LOCAL;
}

/* Returns true for .date(), .time(), .time_tz(), .timestamp() and .timestamp_tz(). */
static bool is_conversion(enum path_kind kind)
{
    const char *name = path_kinds[kind].text;
    return strcmp(name, "date") == 0 || strncmp(name, "time", strlen("time")) == 0;
}

/* Returns the kinds that the steps from `node` on can yield. `current` has those of @. */
static unsigned follow(struct analysis *a, const struct path_node *node, unsigned current,
                       uint32_t depth)
{
    unsigned kinds = 0;
    a->uses_zone |= depth > DEPTH_MAX;
    for (; node && !a->uses_zone; node = node->next) {
        enum path_class class = path_kinds[node->kind].class;
        unsigned left =
            follow(a, node->left, node->kind == PATH_FILTER ? kinds : current, depth + 1);
        unsigned right = follow(a, node->right, current, depth + 1);
        bool are_mixed = left && right && (left | right) == (LOCAL | ZONED);
        a->uses_zone |= (class == PATH_IS_COMPARISON && are_mixed) || is_conversion(node->kind);
        if (node->kind == PATH_VARIABLE) {
            uint32_t type = a->type_of(a->ctx, node->text, node->len);
            kinds = type == TYPE_TIMETZ || type == TYPE_TIMESTAMPTZ ? ZONED : type ? LOCAL : 0;
        } else if (node->kind == PATH_DATETIME) {
            kinds = find_template_kinds(node);
        } else if (class != PATH_IS_STEP) {
            kinds = node->kind == PATH_CURRENT ? current : 0;
        }
    }
    return kinds;
}

bool json_path_uses_zone(const struct jsonpath *path, path_variable_type *type_of, void *ctx)
{
    struct analysis a = {.type_of = type_of, .ctx = ctx};
    (void)follow(&a, path->root, 0, 0);
    return a.uses_zone;
}
