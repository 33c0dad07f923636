/* catalog_reads.c: keeps the keys of lookups and one hash of their results, and repeats them.
 *
 * A lookup is kept as the length of its key (1 byte), the length of the prefix that a result must
 * have (1 byte, or ALL_OBJECTS), and the key. */
#include "planner/catalog/catalog_reads.h"

#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/config/optimization.h"
#include "base/hash.h"
#include "base/hashmap.h"
#include "base/mem.h"

enum { ALL_OBJECTS = 0 };

struct catalog_recorder {
    struct intmap seen; /* Its keys are the hashes of the recorded lookups. */
    struct buf lookups;
    uint64_t results_hash;
    bool is_incomplete;
};

struct catalog_reads {
    uint64_t results_hash;
    size_t size_bytes;
    uint8_t lookups[];
};

static uint64_t identify(const struct cat_object *object)
{
    if (!object)
        return 0;
    return hash_combine(hash_u64(object->version, object->oid), (uintptr_t)object);
}

static bool has_prefix(const struct trie_entry *entry, const uint8_t *prefix, uint32_t len)
{
    return entry->len >= len && memcmp(entry->key, prefix, len) == 0;
}

static uint64_t hash_all(const struct trie *index, const uint8_t *prefix, uint32_t len)
{
    struct trie_entry entry;
    uint64_t hash = 0;
    for (bool is_found = trie_seek(index, prefix, len, &entry);
         is_found && has_prefix(&entry, prefix, len); is_found = trie_next(index, &entry))
        hash = hash_combine(hash, identify(entry.value));
    return hash;
}

uint64_t catalog_reads_hash_all(const struct trie *index, const struct catalog_key *prefix)
{
    return hash_all(index, prefix->bytes, prefix->len);
}

/* ---- recording ---- */

static void note(struct catalog_recorder *recorder, const struct catalog_key *key,
                 uint32_t prefix_len, uint64_t result)
{
    recorder->is_incomplete |= recorder->lookups.len > (size_t)OPTIMIZATION(recorded_lookup_bytes);
    if (recorder->is_incomplete ||
        intmap_put(&recorder->seen, hash_bytes(key->bytes, key->len, prefix_len), recorder))
        return;
    buf_put_u8(&recorder->lookups, (uint8_t)key->len);
    buf_put_u8(&recorder->lookups, (uint8_t)prefix_len);
    buf_put(&recorder->lookups, key->bytes, key->len);
    recorder->results_hash = hash_combine(recorder->results_hash, result);
}

void catalog_recorder_note_first(struct catalog_recorder *recorder, const struct catalog_key *from,
                                 uint32_t prefix_len, const struct cat_object *found)
{
    note(recorder, from, prefix_len, identify(found));
}

void catalog_recorder_note_all(struct catalog_recorder *recorder, const struct catalog_key *prefix,
                               uint64_t hash)
{
    note(recorder, prefix, ALL_OBJECTS, hash);
}

struct catalog_recorder *catalog_recorder_create(void)
{
    struct catalog_recorder *recorder = mem_zalloc(1, sizeof *recorder);
    intmap_init(&recorder->seen);
    return recorder;
}

void catalog_recorder_give_up(struct catalog_recorder *recorder)
{
    recorder->is_incomplete = true;
}

const struct catalog_reads *catalog_recorder_finish(struct catalog_recorder *take_recorder,
                                                    struct arena *arena)
{
    struct catalog_recorder *recorder = take_recorder;
    struct catalog_reads *reads = NULL;
    if (arena && !recorder->is_incomplete) {
        reads = arena_alloc(arena, sizeof *reads + recorder->lookups.len);
        reads->results_hash = recorder->results_hash;
        reads->size_bytes = recorder->lookups.len;
        if (reads->size_bytes)
            memcpy(reads->lookups, recorder->lookups.data, reads->size_bytes);
    }
    intmap_done(&recorder->seen);
    buf_done(&recorder->lookups);
    free(recorder);
    return reads;
}

/* ---- repeating ---- */

static uint64_t repeat(const struct trie *index, const uint8_t *key, uint32_t len,
                       uint32_t prefix_len)
{
    struct trie_entry entry;
    if (prefix_len == ALL_OBJECTS)
        return hash_all(index, key, len);
    bool is_found = trie_seek(index, key, len, &entry) && has_prefix(&entry, key, prefix_len);
    return identify(is_found ? entry.value : NULL);
}

bool catalog_reads_hold(const struct catalog_reads *reads, const struct trie *index)
{
    uint64_t hash = 0;
    const uint8_t *end = reads->lookups + reads->size_bytes;
    for (const uint8_t *at = reads->lookups; at < end; at += 2 + at[0])
        hash = hash_combine(hash, repeat(index, at + 2, at[0], at[1]));
    return hash == reads->results_hash;
}
