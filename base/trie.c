/* trie.c: a copy-on-write crit-bit tree. */
#include "base/trie.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "base/mem_budget.h"

/* The value of `bit` in a leaf. It is greater than every real bit position. */
enum { LEAF = 0xffffffff };

struct trie_node {
    int32_t refs; /* The reference count, which is accessed atomically. */
    /* The position of the branching bit, counted from the highest bit of the first byte. */
    uint32_t bit;
};

struct inner {
    struct trie_node node;
    struct trie_node *half[2];
};

struct leaf {
    struct trie_node node;
    uint32_t len;
    const void *value;
    uint8_t key[];
};

/* ---- reference counting ---- */

static struct trie_node *ref_node(struct trie_node *n)
{
    __atomic_add_fetch(&n->refs, 1, __ATOMIC_RELAXED);
    return n;
}

static bool unref_node(struct trie_node *n)
{
    return __atomic_sub_fetch(&n->refs, 1, __ATOMIC_ACQ_REL) == 0;
}

static bool is_shared(const struct trie_node *n)
{
    return __atomic_load_n(&n->refs, __ATOMIC_ACQUIRE) > 1;
}

/* Releases one reference to `n` and frees all nodes that become unreferenced. To avoid recursion,
 * inner nodes that await freeing are linked into a list through half[0]. */
static void release(const struct trie *t, struct trie_node *n)
{
    struct inner *chain = NULL;
    for (;;) {
        if (unref_node(n)) {
            if (n->bit != LEAF) {
                struct inner *in = (struct inner *)n;
                n = in->half[0];
                in->half[0] = (struct trie_node *)chain;
                chain = in;
                continue;
            }
            t->drop(((struct leaf *)n)->value);
            mem_budget_free(BUDGET_DEFINITIONS, n);
        }
        if (!chain)
            return;
        struct inner *done = chain;
        chain = (struct inner *)done->half[0];
        n = done->half[1];
        mem_budget_free(BUDGET_DEFINITIONS, done);
    }
}

void trie_init(struct trie *t, void (*drop)(const void *value))
{
    *t = (struct trie){.drop = drop};
}

void trie_done(struct trie *t)
{
    if (t->root)
        release(t, t->root);
    t->root = NULL;
}

struct trie trie_share(const struct trie *t)
{
    if (t->root)
        ref_node(t->root);
    return *t;
}

/* ---- lookups ---- */

static int bit_at(const uint8_t *key, uint32_t len, uint32_t bit)
{
    return bit / 8 < len ? key[bit / 8] >> (7 - bit % 8) & 1 : 0;
}

/* Follows the bits of `key` down to a leaf, which has the longest prefix in common with `key`. The
 * tree must not be empty. */
static const struct leaf *find_near(const struct trie *t, const uint8_t *key, uint32_t len)
{
    const struct trie_node *n = t->root;
    while (n->bit != LEAF)
        n = ((const struct inner *)n)->half[bit_at(key, len, n->bit)];
    return (const struct leaf *)n;
}

/* Returns the first bit in which the leaf's key and `key` differ, or LEAF if there is none. The
 * shorter key is padded with zeros. */
static uint32_t find_difference(const struct leaf *l, const uint8_t *key, uint32_t len)
{
    for (uint32_t i = 0; i < l->len || i < len; i++) {
        unsigned differ = (i < l->len ? l->key[i] : 0u) ^ (i < len ? key[i] : 0u);
        if (differ)
            return i * 8 + (uint32_t)__builtin_clz(differ) - 24;
    }
    return LEAF;
}

static bool read_entry(const struct leaf *l, struct trie_entry *out)
{
    *out = (struct trie_entry){.value = l->value, .len = l->len, .key = l->key};
    return true;
}

/* Stores the smallest entry of the subtree `n` in *out. Returns false if `n` is NULL. */
static bool read_first_entry(const struct trie_node *n, struct trie_entry *out)
{
    while (n && n->bit != LEAF)
        n = ((const struct inner *)n)->half[0];
    return n && read_entry((const struct leaf *)n, out);
}

bool trie_find(const struct trie *t, const void *key, uint32_t len, struct trie_entry *out)
{
    if (!t->root)
        return false;
    const struct leaf *l = find_near(t, key, len);
    return l->len == len && memcmp(l->key, key, len) == 0 && read_entry(l, out);
}

bool trie_seek(const struct trie *t, const void *key, uint32_t len, struct trie_entry *out)
{
    if (!t->root)
        return false;
    const struct leaf *near = find_near(t, key, len);
    uint32_t bit = find_difference(near, key, len);
    if (bit == LEAF)
        return read_entry(near, out);
    /* Descend to the subtree whose keys all agree up to and including `bit`. The search key differs
     * from them in that bit, so it sorts before or after the whole subtree. */
    const struct trie_node *n = t->root, *after = NULL;
    while (n->bit < bit) {
        const struct inner *in = (const struct inner *)n;
        int side = bit_at(key, len, n->bit);
        after = side ? after : in->half[1];
        n = in->half[side];
    }
    return read_first_entry(bit_at(key, len, bit) ? after : n, out);
}

bool trie_next(const struct trie *t, struct trie_entry *at)
{
    const struct trie_node *n = t->root, *after = NULL;
    while (n->bit != LEAF) {
        const struct inner *in = (const struct inner *)n;
        int side = bit_at(at->key, at->len, n->bit);
        after = side ? after : in->half[1];
        n = in->half[side];
    }
    return read_first_entry(after, at);
}

/* ---- modifications ---- */

/* Returns the inner node at *at, first replacing it with a private copy if it is shared. */
static struct inner *unshare(const struct trie *t, struct trie_node **at)
{
    struct inner *in = (struct inner *)*at;
    if (!is_shared(&in->node))
        return in;
    struct inner *copy = mem_budget_alloc(BUDGET_DEFINITIONS, sizeof *copy);
    *copy = (struct inner){.node = {.refs = 1, .bit = in->node.bit},
                           .half = {ref_node(in->half[0]), ref_node(in->half[1])}};
    release(t, *at);
    *at = &copy->node;
    return copy;
}

static struct trie_node *make_leaf(const uint8_t *key, uint32_t len, const void *value)
{
    struct leaf *l = mem_budget_alloc(BUDGET_DEFINITIONS, sizeof *l + len);
    l->node = (struct trie_node){.refs = 1, .bit = LEAF};
    l->len = len;
    l->value = value;
    memcpy(l->key, key, len);
    return &l->node;
}

void trie_put(struct trie *t, const void *key, uint32_t len, const void *value)
{
    struct trie_node *fresh = make_leaf(key, len, value), **at = &t->root;
    if (!t->root) {
        t->root = fresh;
        return;
    }
    const struct leaf *near = find_near(t, key, len);
    uint32_t bit = find_difference(near, key, len);
    assert(bit != LEAF || near->len == len);
    while ((*at)->bit < bit) {
        struct inner *in = unshare(t, at);
        at = &in->half[bit_at(key, len, in->node.bit)];
    }
    if (bit == LEAF) {
        release(t, *at);
        *at = fresh;
        return;
    }
    struct inner *fork = mem_budget_alloc(BUDGET_DEFINITIONS, sizeof *fork);
    int side = bit_at(key, len, bit);
    fork->node = (struct trie_node){.refs = 1, .bit = bit};
    fork->half[side] = fresh;
    fork->half[!side] = *at;
    *at = &fork->node;
}

void trie_remove(struct trie *t, const void *key, uint32_t len)
{
    struct trie_entry found;
    if (!trie_find(t, key, len, &found))
        return;
    struct trie_node **at = &t->root, **above = NULL;
    while ((*at)->bit != LEAF) {
        struct inner *in = unshare(t, at);
        above = at;
        at = &in->half[bit_at(key, len, in->node.bit)];
    }
    if (!above) {
        trie_done(t);
        return;
    }
    struct inner *fork = (struct inner *)*above;
    *above = fork->half[at == &fork->half[0]];
    release(t, *at);
    mem_budget_free(BUDGET_DEFINITIONS, fork);
}

/* Counts the unshared nodes of a subtree. The recursion depth is at most the number of bits in a
 * key. */
static size_t count_own(const struct trie_node *n)
{
    size_t count = 0;
    for (; !is_shared(n); n = ((const struct inner *)n)->half[1]) {
        count++;
        if (n->bit == LEAF)
            break;
        count += count_own(((const struct inner *)n)->half[0]);
    }
    return count;
}

size_t trie_count_own(const struct trie *t)
{
    return t->root ? count_own(t->root) : 0;
}
