/* item_ltree.c: the inverted index key of an ltree, which is the path with a dot after each label.
 * The keys of a subtree are then exactly those prefixed by the key of its root. */
#include "base/runtime/compute.h"
#include "extensions/ltree/ltree.h"
#include "types/index/index_class.h"

enum { TAG_PATH = 'l', LEVELS_MAX = 256 };

static struct bytes_view close_path(const struct datum *value, struct arena *arena)
{
    uint32_t len = value->u.bytes.len;
    uint8_t *bytes = arena_alloc(arena, len + 1);
    compute_copy(bytes, view_data(&value->u.bytes), len);
    bytes[len] = '.';
    return view_of(bytes, len ? len + 1 : 0);
}

static int add_path(uint32_t type, const struct datum *value, struct item_list *out,
                    struct err *err)
{
    struct bytes_view path = close_path(value, out->arena);
    item_add(out, TAG_PATH, view_data(&path), path.len);
    return 0;
}

static struct item_search *search_ancestors(struct bytes_view path, struct arena *arena)
{
    struct item_list list = {.arena = arena};
    for (uint32_t len = 0; len <= path.len && list.n <= LEVELS_MAX; len++)
        if (len == 0 || view_data(&path)[len - 1] == '.')
            item_add(&list, TAG_PATH, view_data(&path), len);
    return list.n > LEVELS_MAX ? item_search_every(arena) : item_search_list(ITEM_OR, &list);
}

static int search_path(const struct item_condition *c, struct item_search **out, struct err *err)
{
    struct bytes_view path = close_path(&c->operand, c->arena);
    if (c->type != TYPE_LTREE)
        *out = item_search_every(c->arena);
    else if (c->oper[0] == '@')
        *out = search_ancestors(path, c->arena);
    else if (c->oper[0] == '<')
        *out = item_search_span(c->arena, TAG_PATH, path, path);
    else
        *out = item_search_one(c->arena, TAG_PATH, view_data(&path), path.len);
    return 0;
}

const struct item_support item_support_ltree = {" @> <@ = ", add_path, search_path};
