/* trie.h: a persistent (copy-on-write) ordered map from byte strings to pointers.
 *
 * Taking a snapshot of the map increments one reference count. A later change copies only the nodes
 * on the path to its key, about log2(entries) of them, and leaves all other versions intact. A map
 * that is not shared is changed in place. A long-lived version therefore costs memory only for what
 * has changed since it was taken.
 *
 * The map is a crit-bit tree, in which each inner node stores the first bit in which its two
 * subtrees differ. The shape depends only on the keys, so the tree is never rebalanced. Its depth
 * is at most the number of bits in a key.
 *
 * Any number of threads may read a version, but each struct trie belongs to one thread at a time.
 *
 * Invariants:
 * 1. No key is a prefix of another key. Keys must have a fixed length or a terminator.
 * 2. Each entry holds one reference to its value. The caller of trie_put provides that reference,
 *    and `drop` releases it when the last version with that entry is freed.
 */
#ifndef CAIRN_BASE_TRIE_H
#define CAIRN_BASE_TRIE_H

#include <stddef.h>
#include <stdint.h>

struct trie_node;

struct trie {
    struct trie_node *root; /* The root node, or NULL if the map is empty. */
    void (*drop)(const void *value);
};

struct trie_entry {
    const void *value; /* The entry's value, which may be NULL. */
    uint32_t len;
    const uint8_t *key;
};

void trie_init(struct trie *t, void (*drop)(const void *value));
void trie_done(struct trie *t);
/* Returns a snapshot of the map in constant time. The caller releases it with trie_done. */
struct trie trie_share(const struct trie *t);

/* Looks up `key` and stores its entry in *out. Returns false if the key is absent. */
bool trie_find(const struct trie *t, const void *key, uint32_t len, struct trie_entry *out);
/* Finds the first entry whose key is at or after `key`, which may be a prefix of a key. Returns
 * false if there is none. */
bool trie_seek(const struct trie *t, const void *key, uint32_t len, struct trie_entry *out);
/* Advances *at, which must be an entry of this map, to the next entry. Returns false at the end. */
bool trie_next(const struct trie *t, struct trie_entry *at);
/* Inserts an entry or replaces the one with the same key. Takes over the caller's reference to
 * `value`. */
void trie_put(struct trie *t, const void *key, uint32_t len, const void *value);
void trie_remove(struct trie *t, const void *key, uint32_t len);

/* Returns the number of tree nodes that `t` shares with no other snapshot of the map, which
 * measures the memory that `t` alone uses. */
size_t trie_count_own(const struct trie *t);

#endif
