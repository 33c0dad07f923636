#include "base/hashmap.h"

#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/hash.h"
#include "base/mem.h"

#define ALWAYS_INLINE static inline __attribute__((always_inline))

enum { SLOTS_FIRST = 16 };

/* How many slots for `live` entries: at most half full after a rebuild. */
static size_t slots_for(size_t live)
{
    size_t slots = SLOTS_FIRST;
    while (slots < (live + 1) * 2)
        slots *= 2;
    return slots;
}

/* ---- bytes ---- */

/* Nearly all keys are names or IDs of up to 32 bytes, which are hashed and compared as words. */
enum { WORD = 8, SHORT_KEY_BYTES = 4 * WORD };

static inline uint64_t load_word(const uint8_t *at)
{
    uint64_t word;
    memcpy(&word, at, sizeof word);
    return word;
}

/* Returns a word that determines a key of less than a word, given its length. */
static inline uint64_t load_partial_word(const uint8_t *at, size_t len)
{
    uint32_t first, last;
    if (len < sizeof first)
        return len ? (uint64_t)at[0] << 16 | (uint64_t)at[len / 2] << 8 | at[len - 1] : 0;

    memcpy(&first, at, sizeof first);
    memcpy(&last, at + len - sizeof last, sizeof last);
    return (uint64_t)first << 32 | last;
}

/* These hashes never leave the map. The seed enters both factors of each product, so a key cannot
 * cancel it. */
ALWAYS_INLINE uint64_t hash_key(const uint8_t *key, size_t len, uint64_t seed)
{
    if (len > SHORT_KEY_BYTES)
        return hash_bytes(key, len, seed);

    uint64_t first = len < WORD ? load_partial_word(key, len) : load_word(key);
    uint64_t last = len < WORD ? 0 : load_word(key + len - WORD);
    uint64_t hash = hash_combine(first ^ seed, last + seed);
    if (len > 2 * WORD)
        hash = hash_combine(load_word(key + WORD) ^ hash, load_word(key + len - 2 * WORD) + seed);
    return hash_combine(hash, len);
}

ALWAYS_INLINE bool is_same_key(const uint8_t *a, const uint8_t *b, size_t len)
{
    if (len > SHORT_KEY_BYTES)
        return memcmp(a, b, len) == 0;
    if (len < WORD)
        return load_partial_word(a, len) == load_partial_word(b, len);

    if (load_word(a) != load_word(b) || load_word(a + len - WORD) != load_word(b + len - WORD))
        return false;
    return len <= 2 * WORD || (load_word(a + WORD) == load_word(b + WORD) &&
                               load_word(a + len - 2 * WORD) == load_word(b + len - 2 * WORD));
}

void hashmap_init_seeded(struct hashmap *map, uint64_t seed)
{
    *map = (struct hashmap){.seed = seed};
}

void hashmap_init(struct hashmap *map)
{
    hashmap_init_seeded(map, 0);
}

void hashmap_done(struct hashmap *map)
{
    free(map->entries);
    free(map->slots);
    hashmap_init_seeded(map, map->seed);
}

void hashmap_clear(struct hashmap *map)
{
    if (map->slots)
        memset(map->slots, 0, (map->slot_mask + 1) * sizeof *map->slots);
    map->entry_count = map->count = 0;
}

/* Squeezes out the holes and rebuilds the slots. */
static void rebuild_hashmap(struct hashmap *map)
{
    size_t slots = slots_for(map->count);
    size_t cap = slots * 3 / 4;
    struct hashmap_entry *entries = mem_zalloc(cap, sizeof *entries);
    uint32_t *table = mem_zalloc(slots, sizeof *table);
    size_t n = 0;
    for (size_t i = 0; i < map->entry_count; i++) {
        if (!map->entries[i].value)
            continue;
        entries[n] = map->entries[i];
        size_t at = entries[n].hash & (slots - 1);
        while (table[at])
            at = (at + 1) & (slots - 1);
        table[at] = (uint32_t)++n;
    }
    free(map->entries);
    free(map->slots);
    map->entries = entries;
    map->slots = table;
    map->entry_count = n;
    map->entry_cap = cap;
    map->slot_mask = slots - 1;
}

/* The entry, or NULL; holes keep their key's hash so that probing goes on past them. */
ALWAYS_INLINE struct hashmap_entry *find_entry(const struct hashmap *map, const void *key,
                                               size_t key_len, uint64_t hash)
{
    if (!map->count)
        return NULL;
    for (size_t at = hash & map->slot_mask; map->slots[at]; at = (at + 1) & map->slot_mask) {
        struct hashmap_entry *e = &map->entries[map->slots[at] - 1];
        if (e->value && e->hash == hash && e->key_len == key_len &&
            is_same_key(e->key, key, key_len))
            return e;
    }
    return NULL;
}

void *hashmap_get(const struct hashmap *map, const void *key, size_t key_len)
{
    if (!map->count)
        return NULL;
    struct hashmap_entry *e = find_entry(map, key, key_len, hash_key(key, key_len, map->seed));
    return e ? e->value : NULL;
}

void *hashmap_put(struct hashmap *map, const void *key, size_t key_len, void *value)
{
    uint64_t hash = hash_key(key, key_len, map->seed);
    struct hashmap_entry *e = find_entry(map, key, key_len, hash);
    if (e) {
        void *old = e->value;
        e->key = key;
        e->value = value;
        return old;
    }
    if (map->entry_count == map->entry_cap)
        rebuild_hashmap(map);
    size_t at = hash & map->slot_mask;
    /* A hole gives up its slot: a key that comes and goes does not probe past its own holes. */
    while (map->slots[at] && map->entries[map->slots[at] - 1].value)
        at = (at + 1) & map->slot_mask;
    map->entries[map->entry_count++] =
        (struct hashmap_entry){.key = key, .key_len = key_len, .hash = hash, .value = value};
    map->slots[at] = (uint32_t)map->entry_count;
    map->count++;
    return NULL;
}

void *hashmap_remove(struct hashmap *map, const void *key, size_t key_len)
{
    struct hashmap_entry *e = find_entry(map, key, key_len, hash_key(key, key_len, map->seed));
    if (!e)
        return NULL;
    void *old = e->value;
    e->value = NULL;
    map->count--;
    return old;
}

/* ---- integers ---- */

void intmap_init(struct intmap *map)
{
    *map = (struct intmap){0};
}

void intmap_done(struct intmap *map)
{
    if (!map->slots)
        return;
    free(map->entries);
    free(map->slots);
    intmap_init(map);
}

void intmap_clear(struct intmap *map)
{
    if (map->slots)
        memset(map->slots, 0, (map->slot_mask + 1) * sizeof *map->slots);
    map->entry_count = map->count = 0;
}

static void rebuild_intmap(struct intmap *map)
{
    size_t slots = slots_for(map->count);
    size_t cap = slots * 3 / 4;
    struct intmap_entry *entries = mem_zalloc(cap, sizeof *entries);
    uint32_t *table = mem_zalloc(slots, sizeof *table);
    size_t n = 0;
    for (size_t i = 0; i < map->entry_count; i++) {
        if (!map->entries[i].value)
            continue;
        entries[n] = map->entries[i];
        size_t at = hash_u64(entries[n].key, 0) & (slots - 1);
        while (table[at])
            at = (at + 1) & (slots - 1);
        table[at] = (uint32_t)++n;
    }
    free(map->entries);
    free(map->slots);
    map->entries = entries;
    map->slots = table;
    map->entry_count = n;
    map->entry_cap = cap;
    map->slot_mask = slots - 1;
}

static inline struct intmap_entry *find_int(const struct intmap *map, uint64_t key)
{
    if (!map->count)
        return NULL;
    size_t at = hash_u64(key, 0) & map->slot_mask;
    for (; map->slots[at]; at = (at + 1) & map->slot_mask) {
        struct intmap_entry *e = &map->entries[map->slots[at] - 1];
        if (e->key == key && e->value)
            return e;
    }
    return NULL;
}

void *intmap_get(const struct intmap *map, uint64_t key)
{
    struct intmap_entry *e = find_int(map, key);
    return e ? e->value : NULL;
}

void *intmap_put(struct intmap *map, uint64_t key, void *value)
{
    struct intmap_entry *e = find_int(map, key);
    if (e) {
        void *old = e->value;
        e->value = value;
        return old;
    }
    if (map->entry_count == map->entry_cap)
        rebuild_intmap(map);
    size_t at = hash_u64(key, 0) & map->slot_mask;
    while (map->slots[at] && map->entries[map->slots[at] - 1].value)
        at = (at + 1) & map->slot_mask;
    map->entries[map->entry_count++] = (struct intmap_entry){key, value};
    map->slots[at] = (uint32_t)map->entry_count;
    map->count++;
    return NULL;
}

void *intmap_remove(struct intmap *map, uint64_t key)
{
    struct intmap_entry *e = find_int(map, key);
    if (!e)
        return NULL;
    void *old = e->value;
    e->value = NULL;
    map->count--;
    return old;
}
