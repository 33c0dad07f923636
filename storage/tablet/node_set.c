/* node_set.c: the operations on sets of nodes, and their encodings. */
#include "storage/tablet/node_set.h"

#include <assert.h>

#include "base/buf.h"

void node_set_add(struct node_set *set, uint32_t node)
{
    if (node_id_is_valid(node))
        set->words[(node - 1) / 64] |= UINT64_C(1) << (node - 1) % 64;
}

void node_set_remove(struct node_set *set, uint32_t node)
{
    if (node_id_is_valid(node))
        set->words[(node - 1) / 64] &= ~(UINT64_C(1) << (node - 1) % 64);
}

struct node_set node_set_with(struct node_set set, uint32_t node)
{
    node_set_add(&set, node);
    return set;
}

struct node_set node_set_without(struct node_set set, uint32_t node)
{
    node_set_remove(&set, node);
    return set;
}

struct node_set node_set_of(uint32_t node)
{
    return node_set_with(NODE_SET_EMPTY, node);
}

struct node_set node_set_upto(uint32_t last)
{
    struct node_set set = NODE_SET_EMPTY;
    for (uint32_t i = 0; i < NODE_SET_WORDS && 64 * i < last; i++)
        set.words[i] = last - 64 * i < 64 ? (UINT64_C(1) << (last - 64 * i)) - 1 : UINT64_MAX;
    return set;
}

struct node_set node_set_union(struct node_set a, struct node_set b)
{
    for (int i = 0; i < NODE_SET_WORDS; i++)
        a.words[i] |= b.words[i];
    return a;
}

struct node_set node_set_intersect(struct node_set a, struct node_set b)
{
    for (int i = 0; i < NODE_SET_WORDS; i++)
        a.words[i] &= b.words[i];
    return a;
}

struct node_set node_set_minus(struct node_set a, struct node_set b)
{
    for (int i = 0; i < NODE_SET_WORDS; i++)
        a.words[i] &= ~b.words[i];
    return a;
}

struct node_set node_set_toggle(struct node_set a, struct node_set b)
{
    for (int i = 0; i < NODE_SET_WORDS; i++)
        a.words[i] ^= b.words[i];
    return a;
}

bool node_set_is_empty(struct node_set set)
{
    uint64_t any = 0;
    for (int i = 0; i < NODE_SET_WORDS; i++)
        any |= set.words[i];
    return !any;
}

bool node_set_equal(struct node_set a, struct node_set b)
{
    return node_set_is_empty(node_set_toggle(a, b));
}

bool node_set_overlaps(struct node_set a, struct node_set b)
{
    return !node_set_is_empty(node_set_intersect(a, b));
}

bool node_set_is_subset(struct node_set some, struct node_set all)
{
    return node_set_is_empty(node_set_minus(some, all));
}

bool node_set_is_majority(struct node_set some, struct node_set all)
{
    return 2 * node_set_count(node_set_intersect(some, all)) > node_set_count(all);
}

uint32_t node_set_count(struct node_set set)
{
    uint32_t count = 0;
    for (int i = 0; i < NODE_SET_WORDS; i++)
        if (set.words[i])
            count += (uint32_t)__builtin_popcountll(set.words[i]);
    return count;
}

uint32_t node_set_next(struct node_set set, uint32_t after)
{
    uint64_t wanted = UINT64_MAX << after % 64;
    for (uint32_t i = after / 64; i < NODE_SET_WORDS; i++, wanted = UINT64_MAX)
        if (set.words[i] & wanted)
            return 64 * i + 1 + (uint32_t)__builtin_ctzll(set.words[i] & wanted);
    return 0;
}

uint32_t node_set_next_round(struct node_set set, uint32_t after)
{
    uint32_t next = node_set_next(set, after);
    return next ? next : node_set_next(set, 0);
}

struct node_set node_set_from_mask(uint64_t mask)
{
    return (struct node_set){{mask}};
}

void node_set_put(struct buf *out, struct node_set set)
{
    buf_put_varint(out, node_set_count(set));
    for (uint32_t node = 0; (node = node_set_next(set, node));)
        buf_put_varint(out, node);
}

struct node_set node_set_take(struct buf_reader *in)
{
    struct node_set set = NODE_SET_EMPTY;
    uint64_t previous = 0;
    for (uint64_t left = buf_take_varint(in); left && !in->bad; left--) {
        uint64_t node = buf_take_varint(in);
        in->bad |= node <= previous || node > NODE_SET_MAX;
        node_set_add(&set, (uint32_t)node);
        previous = node;
    }
    return in->bad ? NODE_SET_EMPTY : set;
}

struct node_set node_set_load(const struct shared_node_set *shared)
{
    struct node_set set;
    uint64_t sequence;
    do {
        sequence = atomic_load(&shared->sequence);
        for (int i = 0; i < NODE_SET_WORDS; i++)
            set.words[i] = atomic_load(&shared->words[i]);
    } while (sequence % 2 || sequence != atomic_load(&shared->sequence));
    return set;
}

void node_set_store(struct shared_node_set *shared, struct node_set set)
{
    uint64_t even;
    do
        even = atomic_load(&shared->sequence) & ~UINT64_C(1);
    while (!atomic_compare_exchange_weak(&shared->sequence, &even, even + 1));
    for (int i = 0; i < NODE_SET_WORDS; i++)
        atomic_store(&shared->words[i], set.words[i]);
    atomic_store(&shared->sequence, even + 2);
}
