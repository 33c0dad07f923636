/* state_map.c: see state_map.h. */
#include "storage/tablet/state_map.h"

#include <assert.h>
#include <stdlib.h>

#include "base/config/optimization.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/mem_budget.h"
#include "base/mem_tag.h"
#include "base/runtime/task.h"

/* A value outlives its key while state_map_encode_slowly still has to copy it. */
struct state_value {
    size_t ref_count;
    uint8_t bytes[];
};

struct state_node {
    struct state_value *value;
    uint32_t value_len;
    uint32_t key_len;
    uint32_t height;
    struct state_node *next[]; /* height of them, then the key */
};

static uint8_t *key_of(const struct state_node *node)
{
    return (uint8_t *)(uintptr_t)&node->next[node->height];
}

static void unref_value(struct state_value *value)
{
    if (!--value->ref_count)
        mem_budget_free(BUDGET_PREPARED, value);
}

static int compare_keys(const void *a, size_t a_len, const void *b, size_t b_len)
{
    size_t n = a_len < b_len ? a_len : b_len;
    const uint8_t *x = a, *y = b;
    for (; n >= 8; n -= 8, x += 8, y += 8) /* The keys are too short for a call to pay. */
        if (load_be64(x) != load_be64(y))
            return load_be64(x) < load_be64(y) ? -1 : 1;
    int c = 0;
    for (size_t i = 0; i < n && !c; i++)
        c = x[i] - y[i];
    return c ? c : (a_len > b_len) - (a_len < b_len);
}

void state_map_init(struct state_map *map)
{
    memset(map, 0, sizeof *map);
    map->height = 1;
    hashmap_init(&map->by_key);
    prng_init(&map->prng, 0x73746174656d6170u);
}

void state_map_clear(struct state_map *map)
{
    for (struct state_node *n = map->heads[0], *next; n; n = next) {
        next = n->next[0];
        unref_value(n->value);
        mem_budget_free(BUDGET_PREPARED, n);
    }
    hashmap_done(&map->by_key);
    state_map_init(map);
}

void state_map_done(struct state_map *map)
{
    state_map_clear(map);
}

/* links[h] = the pointer at height h that points at the first node with a key >= the given one. */
static struct state_node *find(const struct state_map *map, const void *key, size_t key_len,
                               struct state_node **links[STATE_MAP_HEIGHT_MAX])
{
    struct state_node **level = ((struct state_map *)(uintptr_t)map)->heads;
    struct state_node *at = NULL;
    for (int h = (int)map->height - 1; h >= 0; h--) {
        for (;;) {
            at = level[h];
            if (!at || compare_keys(key_of(at), at->key_len, key, key_len) >= 0)
                break;
            level = at->next;
        }
        if (links)
            links[h] = &level[h];
    }
    return at;
}

static uint32_t draw_height(struct state_map *map)
{
    uint64_t bits = prng_next(&map->prng);
    uint32_t height = 1;
    while (height < STATE_MAP_HEIGHT_MAX && (bits & 3) == 0) {
        height++;
        bits >>= 2;
    }
    return height;
}

void state_map_put(struct state_map *map, const void *key, size_t key_len, const void *value,
                   size_t value_len)
{
    assert(key_len <= UINT32_MAX && value_len <= UINT32_MAX);
    struct state_node **links[STATE_MAP_HEIGHT_MAX];
    struct state_node *node = hashmap_get(&map->by_key, key, key_len);
    struct state_value *copy = mem_budget_alloc(BUDGET_PREPARED, sizeof *copy + value_len);
    copy->ref_count = 1;
    if (value_len)
        memcpy(copy->bytes, value, value_len);
    if (node) {
        map->bytes += value_len - node->value_len;
        unref_value(node->value);
        node->value = copy;
        node->value_len = (uint32_t)value_len;
        return;
    }
    find(map, key, key_len, links);
    uint32_t height = draw_height(map);
    for (; map->height < height; map->height++)
        links[map->height] = &map->heads[map->height];
    node =
        mem_budget_alloc(BUDGET_PREPARED, sizeof *node + height * sizeof node->next[0] + key_len);
    node->height = height;
    node->key_len = (uint32_t)key_len;
    node->value = copy;
    node->value_len = (uint32_t)value_len;
    if (key_len)
        memcpy(key_of(node), key, key_len);
    for (uint32_t h = 0; h < height; h++) {
        node->next[h] = *links[h];
        *links[h] = node;
    }
    hashmap_put(&map->by_key, key_of(node), key_len, node);
    map->count++;
    map->bytes += key_len + value_len;
}

bool state_map_del(struct state_map *map, const void *key, size_t key_len)
{
    struct state_node **links[STATE_MAP_HEIGHT_MAX];
    struct state_node *node = hashmap_remove(&map->by_key, key, key_len);
    if (!node)
        return false;
    find(map, key, key_len, links);
    for (uint32_t h = 0; h < node->height; h++)
        *links[h] = node->next[h];
    map->count--;
    map->bytes -= node->key_len + node->value_len;
    unref_value(node->value);
    mem_budget_free(BUDGET_PREPARED, node);
    return true;
}

bool state_map_get(const struct state_map *map, const void *key, size_t key_len,
                   const uint8_t **value, size_t *value_len)
{
    const struct state_node *node = hashmap_get(&map->by_key, key, key_len);
    if (!node)
        return false;
    *value = node->value->bytes;
    *value_len = node->value_len;
    return true;
}

const struct state_node *state_map_seek(const struct state_map *map, const void *key,
                                        size_t key_len)
{
    return key_len ? find(map, key, key_len, NULL) : map->heads[0];
}

const struct state_node *state_node_next(const struct state_node *node)
{
    return node->next[0];
}

const uint8_t *state_node_key(const struct state_node *node, size_t *len)
{
    *len = node->key_len;
    return key_of(node);
}

const uint8_t *state_node_value(const struct state_node *node, size_t *len)
{
    *len = node->value_len;
    return node->value->bytes;
}

/* A value that still has to be copied to its place in the encoded map. */
struct late_value {
    struct state_value *value;
    size_t offset, len;
};

void state_map_encode_slowly(struct task *task, const struct state_map *map, struct buf *out)
{
    struct buf late = {0};
    buf_reserve(out, map->bytes + map->count * 8 + VARINT_BYTES_MAX);
    mem_tag_buf(BUDGET_WAL, out);
    buf_put_varint(out, map->count);
    for (const struct state_node *n = map->heads[0]; n; n = n->next[0]) {
        buf_put_sized(out, key_of(n), n->key_len);
        if (!task || n->value_len < OPTIMIZATION(checkpoint_late_value_bytes)) {
            buf_put_sized(out, n->value->bytes, n->value_len);
            continue;
        }
        buf_put_varint(out, n->value_len);
        struct late_value value = {n->value, out->len, n->value_len};
        buf_put(&late, &value, sizeof value);
        buf_extend(out, n->value_len);
        n->value->ref_count++;
    }
    const struct late_value *values = (const struct late_value *)late.data;
    for (size_t i = 0; i < late.len / sizeof *values; i++) {
        memcpy(out->data + values[i].offset, values[i].value->bytes, values[i].len);
        unref_value(values[i].value);
        task_tick(task, TASK_BYTES(values[i].len));
    }
    buf_done(&late);
}

void state_map_encode(const struct state_map *map, struct buf *out)
{
    state_map_encode_slowly(NULL, map, out);
}

int state_map_decode(struct state_map *map, struct buf_reader *in, struct err *err)
{
    state_map_clear(map);
    uint64_t count = buf_take_varint(in);
    const uint8_t *last = NULL;
    size_t last_len = 0;
    for (uint64_t i = 0; i < count && !in->bad; i++) {
        size_t key_len, value_len;
        const uint8_t *key = buf_take_sized(in, &key_len);
        const uint8_t *value = buf_take_sized(in, &value_len);
        if (in->bad || (i && compare_keys(last, last_len, key, key_len) >= 0)) {
            in->bad = true;
            break;
        }
        state_map_put(map, key, key_len, value, value_len);
        last = key;
        last_len = key_len;
    }
    if (!in->bad)
        return 0;
    state_map_clear(map);
    return err_set(err, ERR_DATA_CORRUPTED, "state store of a group is corrupt");
}
