/* tag_table.c: a set-associative table of tags and values. */
#include "server/query/plan/tag_table.h"

#include <stdlib.h>

#include "base/hash.h"
#include "base/mem.h"

enum { SET_SLOTS = 4, SLOTS_MAX = 1 << 20, FREE_TAG = 0 };

struct tag_slot {
    uint32_t tag, value;
};

void tag_table_init(struct tag_table *table, uint64_t slot_count)
{
    uint32_t count = slot_count < SLOTS_MAX ? (uint32_t)slot_count : SLOTS_MAX;
    *table = (struct tag_table){.set_count = count / SET_SLOTS + 1};
}

void tag_table_done(struct tag_table *table)
{
    free(table->slots);
}

static uint32_t make_tag(uint64_t hash)
{
    return (uint32_t)(hash >> 32) | 1;
}

static struct tag_slot *find_set(const struct tag_table *table, uint64_t hash)
{
    return table->slots + (size_t)((uint32_t)hash % table->set_count) * SET_SLOTS;
}

static struct tag_slot *find_slot(struct tag_slot *set, uint32_t tag)
{
    for (struct tag_slot *slot = set; slot < set + SET_SLOTS; slot++)
        if (slot->tag == tag)
            return slot;
    return NULL;
}

bool tag_table_take(struct tag_table *table, uint64_t hash, uint32_t *out)
{
    struct tag_slot *slot = table->slots ? find_slot(find_set(table, hash), make_tag(hash)) : NULL;
    if (!slot)
        return false;
    slot->tag = FREE_TAG;
    *out = slot->value;
    return true;
}

void tag_table_put(struct tag_table *table, uint64_t hash, uint32_t value)
{
    if (!table->slots)
        table->slots = mem_zalloc((size_t)table->set_count * SET_SLOTS, sizeof *table->slots);
    struct tag_slot *set = find_set(table, hash), *slot = find_slot(set, make_tag(hash));
    if (!slot)
        slot = find_slot(set, FREE_TAG);
    if (!slot)
        slot = set + hash_u64(table->replacement_count++, hash) % SET_SLOTS;
    *slot = (struct tag_slot){make_tag(hash), value};
}
