/* Builds lists of inverted index keys and search trees over them. */
#include "types/index/item.h"

#include <string.h>

#include "base/hash.h"
#include "base/runtime/compute.h"
#include "base/sort.h"

static struct bytes_view make_head(struct arena *arena, uint8_t tag, const void *bytes, size_t len,
                                   bool with_hash)
{
    uint8_t item[ITEM_BYTES_MAX] = {tag};
    bool whole = len < (with_hash ? ITEM_BYTES_MAX : ITEM_HEAD);
    size_t n = whole ? len : ITEM_HEAD - 1;
    if (n)
        memcpy(item + 1, bytes, n);
    if (whole || !with_hash)
        return view_copy(arena, item, (uint32_t)n + 1);
    uint64_t hash = hash_bytes(bytes, len, 0);
    for (int i = 0; i < 8; i++)
        item[ITEM_HEAD + i] = (uint8_t)(hash >> (8 * i));
    return view_copy(arena, item, ITEM_BYTES_MAX);
}

void item_list_push(struct item_list *list, struct bytes_view bytes)
{
    if (list->n == list->capacity) {
        struct bytes_view *old = list->items;
        list->capacity = list->capacity ? 2 * list->capacity : 16;
        list->items = arena_alloc(list->arena, list->capacity * sizeof *old);
        if (list->n)
            compute_copy(list->items, old, list->n * sizeof *old);
    }
    list->items[list->n++] = bytes;
}

void item_add(struct item_list *list, uint8_t tag, const void *bytes, size_t len)
{
    compute_tick(COMPUTE_BYTES(len));
    item_list_push(list, make_head(list->arena, tag, bytes, len, true));
}

void item_add_value(struct item_list *list, uint8_t tag, const struct datum *bytes)
{
    item_add(list, tag, view_data(&bytes->u.bytes), bytes->u.bytes.len);
}

static int compare_items(const void *a, const void *b, void *ctx)
{
    return view_compare(a, b);
}

void item_list_sort(struct item_list *list)
{
    uint32_t kept = 0;
    if (list->n > 1)
        sort_stable(list->items, list->n, sizeof *list->items, compare_items, NULL, compute_over);
    for (uint32_t i = 0; i < list->n; i++)
        if (kept == 0 || !view_equal(&list->items[i], &list->items[kept - 1]))
            list->items[kept++] = list->items[i];
    list->n = kept;
}

/* ---- searches ---- */

static struct item_search *make_search(struct arena *arena, enum item_search_kind kind)
{
    struct item_search *s = arena_new(arena, struct item_search);
    s->kind = (uint8_t)kind;
    s->least = 1;
    return s;
}

struct item_search *item_search_every(struct arena *arena)
{
    return make_search(arena, ITEM_EVERY);
}

struct item_search *item_search_one(struct arena *arena, uint8_t tag, const void *bytes, size_t len)
{
    struct item_search *s = make_search(arena, ITEM_ONE);
    s->low = make_head(arena, tag, bytes, len, true);
    s->exact = s->low.len < ITEM_BYTES_MAX;
    return s;
}

struct item_search *item_search_span(struct arena *arena, uint8_t tag, struct bytes_view low,
                                     struct bytes_view high)
{
    struct item_search *s = make_search(arena, ITEM_SPAN);
    s->low = make_head(arena, tag, view_data(&low), low.len, false);
    s->high = make_head(arena, tag, view_data(&high), high.len, false);
    return s;
}

struct item_search *item_search_join(struct arena *arena, enum item_search_kind kind,
                                     struct item_search **parts, uint32_t n)
{
    struct item_search *s = make_search(arena, kind);
    s->parts = parts;
    s->exact = true;
    for (uint32_t i = 0; i < n; i++) {
        bool every = parts[i]->kind == ITEM_EVERY || parts[i]->depth >= ITEM_DEPTH_MAX;
        if (every && kind == ITEM_OR)
            return item_search_every(arena);
        s->exact &= !every && parts[i]->exact;
        if (every)
            continue;
        s->depth = parts[i]->depth < s->depth ? s->depth : parts[i]->depth + 1;
        parts[s->n_parts++] = parts[i];
    }
    if (s->n_parts == 0 && kind == ITEM_AND)
        return item_search_every(arena);
    if (s->n_parts != 1)
        return s;
    parts[0]->exact = s->exact;
    return parts[0];
}

struct item_search *item_search_list(enum item_search_kind kind, struct item_list *list)
{
    item_list_sort(list);
    struct item_search **parts = arena_array(list->arena, struct item_search *, list->n + 1);
    for (uint32_t i = 0; i < list->n; i++) {
        parts[i] = make_search(list->arena, ITEM_ONE);
        parts[i]->low = list->items[i];
        parts[i]->exact = list->items[i].len < ITEM_BYTES_MAX;
        compute_tick(1);
    }
    return item_search_join(list->arena, kind, parts, list->n);
}

bool item_names_have(const char *names, const char *name)
{
    size_t len = strlen(name);
    for (const char *at = strstr(names, name); at; at = strstr(at + 1, name))
        if (at[-1] == ' ' && at[len] == ' ')
            return true;
    return false;
}

bool item_support_has_operator(const struct item_support *way, const char *oper)
{
    return item_names_have(way->opers, oper);
}
