/* key_numbers.h: numbers the distinct values of a join key in the order in which they are added.
 *
 * A value is identified by a 64-bit code alone. The codes of integers are exact. Two other values
 * with the same code count as one, which can only affect an estimate.
 */
#ifndef CAIRN_PLANNER_STAT_KEY_NUMBERS_H
#define CAIRN_PLANNER_STAT_KEY_NUMBERS_H

#include "base/column.h"
#include "base/hash.h"

struct key_numbers {
    uint32_t count, count_max, slot_mask;
    uint32_t *slots; /* 1 + the number of a key, or 0 for an empty slot. */
    uint64_t *codes; /* The code of each number. */
};

/* Returns the code of the value in row `row` of a flat array, whose type has TYPE_PHYS_EQUAL. */
static inline uint64_t key_code_at(enum phys_kind kind, const void *data, uint32_t row)
{
    if (kind == PHYS_INT32)
        return (uint64_t)((const int32_t *)data)[row];
    if (kind == PHYS_INT64)
        return (uint64_t)((const int64_t *)data)[row];
    if (kind != PHYS_BYTES)
        return hash_bytes((const uint8_t *)data + (size_t)row * phys_width[kind], phys_width[kind],
                          0);
    const struct bytes_view *view = (const struct bytes_view *)data + row;
    return hash_bytes(view_data(view), view->len, 0);
}

static inline uint64_t key_code(const struct datum *key)
{
    return key_code_at(key->kind, &key->u, 0);
}

/* Allocates an empty table for at most `count_max` keys. */
static inline void key_numbers_init(struct key_numbers *t, uint32_t count_max, struct arena *arena)
{
    uint32_t slot_count = 64;
    while (slot_count < 2 * count_max)
        slot_count *= 2;
    *t = (struct key_numbers){.count_max = count_max,
                              .slot_mask = slot_count - 1,
                              .slots = arena_array(arena, uint32_t, slot_count),
                              .codes = arena_alloc(arena, (count_max + 1) * sizeof(uint64_t))};
}

static inline uint32_t *key_numbers_slot(const struct key_numbers *t, uint64_t code)
{
    uint32_t at = (uint32_t)hash_u64(code, 0) & t->slot_mask;
    while (t->slots[at] && t->codes[t->slots[at] - 1] != code)
        at = (at + 1) & t->slot_mask;
    return &t->slots[at];
}

/* Returns the number of a key, or -1 if it has none. */
static inline int32_t key_numbers_find(const struct key_numbers *t, uint64_t code)
{
    return (int32_t)*key_numbers_slot(t, code) - 1;
}

/* Returns the number of a key, and assigns one if it is new. Returns -1 if the table is full. */
static inline int32_t key_numbers_add(struct key_numbers *t, uint64_t code)
{
    uint32_t *slot = key_numbers_slot(t, code);
    if (!*slot && t->count < t->count_max) {
        t->codes[t->count] = code;
        *slot = ++t->count;
    }
    return (int32_t)*slot - 1;
}

#endif
