/* custom_settings.c: the persistent tree of custom settings. */
#include "server/session/custom_settings.h"

#include <assert.h>
#include <stdatomic.h>
#include <string.h>
#include <strings.h>

#include "base/mem_budget.h"

/* A name and its value, which the copies of a node share. */
struct text {
    _Atomic uint32_t refs;
    size_t size_bytes;
    char bytes[];
};

struct custom_settings {
    _Atomic uint32_t refs;
    uint32_t level; /* A left child is one level lower, and so is at least a right grandchild. */
    uint32_t count;
    uint64_t size_bytes;
    struct custom_settings *left, *right;
    struct text *text;
    struct session_custom setting;
};

struct custom_settings *custom_settings_ref(struct custom_settings *map)
{
    if (map)
        atomic_fetch_add(&map->refs, 1);
    return map;
}

void custom_settings_unref(struct custom_settings *map)
{
    if (!map || atomic_fetch_sub(&map->refs, 1) > 1)
        return;

    custom_settings_unref(map->left);
    custom_settings_unref(map->right);
    if (atomic_fetch_sub(&map->text->refs, 1) == 1)
        mem_budget_free(BUDGET_CONNECTIONS, map->text);
    mem_budget_free(BUDGET_CONNECTIONS, map);
}

uint32_t custom_settings_count(const struct custom_settings *map)
{
    return map ? map->count : 0;
}

uint64_t custom_settings_bytes(const struct custom_settings *map)
{
    return map ? map->size_bytes : 0;
}

/* ---- changing ---- */

static void set_text(struct custom_settings *node, const char *name, const char *value)
{
    size_t name_bytes = strlen(name) + 1, value_bytes = strlen(value) + 1;
    size_t size_bytes = sizeof(struct text) + name_bytes + value_bytes;
    node->text = mem_budget_alloc(BUDGET_CONNECTIONS, size_bytes);
    atomic_init(&node->text->refs, 1);
    node->text->size_bytes = size_bytes;

    node->setting.name = memcpy(node->text->bytes, name, name_bytes);
    node->setting.value = memcpy(node->text->bytes + name_bytes, value, value_bytes);
}

static struct custom_settings *sum_up(struct custom_settings *node)
{
    assert(node->refs == 1); /* Only the new nodes on the path of an insertion change. */
    node->count = 1 + custom_settings_count(node->left) + custom_settings_count(node->right);
    node->size_bytes = sizeof *node + node->text->size_bytes + custom_settings_bytes(node->left) +
                       custom_settings_bytes(node->right);
    return node;
}

static struct custom_settings *rebalance(struct custom_settings *node)
{
    struct custom_settings *left = node->left;
    if (left && left->level == node->level) {
        node->left = left->right;
        left->right = sum_up(node);
        node = left;
    }

    struct custom_settings *right = node->right;
    if (right && right->right && right->right->level == node->level) {
        node->right = right->left;
        right->left = sum_up(node);
        right->level++;
        node = right;
    }
    return sum_up(node);
}

/* Returns a new tree with the settings of `old` and with `setting`. */
static struct custom_settings *insert(const struct custom_settings *old,
                                      const struct session_custom *setting)
{
    struct custom_settings *node = mem_budget_zalloc(BUDGET_CONNECTIONS, 1, sizeof *node);
    int order = old ? strcasecmp(setting->name, old->setting.name) : 0;
    atomic_init(&node->refs, 1);
    node->level = old ? old->level : 1;

    if (old && (order || setting->value == old->setting.value)) {
        node->setting = old->setting;
        node->text = old->text;
        atomic_fetch_add(&node->text->refs, 1);
    } else {
        set_text(node, old ? old->setting.name : setting->name, setting->value);
    }
    if (!order)
        node->setting.source = setting->source;

    if (old) {
        node->left = order < 0 ? insert(old->left, setting) : custom_settings_ref(old->left);
        node->right = order > 0 ? insert(old->right, setting) : custom_settings_ref(old->right);
    }
    return rebalance(node);
}

void custom_settings_put(struct custom_settings **map, struct session_custom setting)
{
    struct custom_settings *old = *map;
    *map = insert(old, &setting);
    custom_settings_unref(old);
}

/* ---- reading ---- */

const struct session_custom *custom_settings_find(const struct custom_settings *map,
                                                  const char *name)
{
    while (map) {
        int order = strcasecmp(name, map->setting.name);
        if (!order)
            return &map->setting;
        map = order < 0 ? map->left : map->right;
    }
    return NULL;
}

const struct session_custom *custom_settings_at(const struct custom_settings *map, uint32_t index)
{
    while (map) {
        uint32_t before = custom_settings_count(map->left);
        if (index == before)
            return &map->setting;
        map = index < before ? map->left : map->right;
        index -= index < before ? 0 : before + 1;
    }
    return NULL;
}

const struct session_custom *custom_settings_next(const struct custom_settings *map,
                                                  const char *name)
{
    const struct session_custom *next = NULL;
    while (map) {
        bool follows = strcasecmp(map->setting.name, name) > 0;
        next = follows ? &map->setting : next;
        map = follows ? map->left : map->right;
    }
    return next;
}

bool custom_settings_each_added(const struct custom_settings *map,
                                const struct custom_settings *other,
                                bool (*visit)(void *arg, const char *name), void *arg)
{
    const struct session_custom *known =
        map ? custom_settings_find(other, map->setting.name) : NULL;
    if (!map || known == &map->setting)
        return true;

    return custom_settings_each_added(map->left, other, visit, arg) &&
           (known || visit(arg, map->setting.name)) &&
           custom_settings_each_added(map->right, other, visit, arg);
}
