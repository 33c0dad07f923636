/* learned_store.c: the map of learned values, and its format on disk and between nodes.
 *
 *      0  u8   version = 1
 *      1  for each entry:
 *              0 u8 kind   1 u64 key   9 u64 time of the write   17 u16 size   19 the value
 *         u64  hash of all preceding bytes
 *
 * Integers are little-endian. Entries of unknown kinds are skipped. The values are described in
 * row_model.c, cost_fit.c and planner/cost/plan_memory_codec.c.
 */
#include "planner/learn/learned_store.h"

#include <assert.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

#include "base/hash.h"
#include "base/hashmap.h"
#include "base/list.h"
#include "base/lock.h"
#include "base/mem.h"

/* The overhead includes the entry's header, its slot in the map, and that of the allocator. */
enum { FORMAT = 1, HASH_BYTES = 8, ENTRY_OVERHEAD_BYTES = 96 };

struct entry {
    struct list_node link;
    uint64_t key, written_us;
    uint64_t number; /* The number of the change. */
    bool is_put;     /* This copy is responsible for sending it. */
    uint16_t size;
    uint8_t value[];
};

struct section {
    struct intmap by_key;
    struct list entries; /* In the order of their changes. */
    size_t bytes;
    _Atomic uint64_t version;
};

struct learned_store {
    struct lock lock;
    _Atomic uint64_t last_change, last_put;
    struct section sections[LEARNED_KINDS];
};

struct change {
    uint8_t kind;
    uint64_t key, written_us;
    uint16_t size;
    const uint8_t *value;
};

struct learned_store *learned_store_create(void)
{
    struct learned_store *store = mem_zalloc(1, sizeof *store);
    lock_init(&store->lock);
    for (int kind = 0; kind < LEARNED_KINDS; kind++) {
        intmap_init(&store->sections[kind].by_key);
        list_init(&store->sections[kind].entries);
    }
    return store;
}

static void remove_key(struct section *section, uint64_t key)
{
    struct entry *entry = intmap_remove(&section->by_key, key);
    if (!entry)
        return;
    list_remove(&entry->link);
    section->bytes -= ENTRY_OVERHEAD_BYTES + (size_t)entry->size;
    free(entry);
}

static void shrink(struct section *section, size_t bytes_max)
{
    while (section->bytes > bytes_max)
        remove_key(section, container_of(section->entries.head.next, struct entry, link)->key);
}

void learned_store_destroy(struct learned_store *store)
{
    for (int kind = 0; kind < LEARNED_KINDS; kind++) {
        shrink(&store->sections[kind], 0);
        intmap_done(&store->sections[kind].by_key);
    }
    lock_done(&store->lock);
    free(store);
}

static void drop_deletions(struct section *section)
{
    struct list_node *head = &section->entries.head;
    for (struct list_node *at = head->next; at != head && section->bytes > LEARNED_KIND_BYTES;) {
        const struct entry *entry = container_of(at, struct entry, link);
        at = at->next;
        if (!entry->size)
            remove_key(section, entry->key);
    }
}

static void apply(struct learned_store *store, const struct change *change, bool is_put)
{
    struct section *section = &store->sections[change->kind];
    remove_key(section, change->key);
    section->bytes += ENTRY_OVERHEAD_BYTES + (size_t)change->size;
    if (change->kind == LEARNED_PLAN_PINS)
        drop_deletions(section);
    shrink(section, LEARNED_KIND_BYTES);
    struct entry *entry = mem_zalloc(1, sizeof *entry + change->size);
    entry->key = change->key;
    entry->written_us = change->written_us;
    entry->size = change->size;
    if (change->size)
        memcpy(entry->value, change->value, change->size);
    intmap_put(&section->by_key, entry->key, entry);
    list_push_back(&section->entries, &entry->link);
    entry->number = ++store->last_change;
    entry->is_put = is_put;
    section->version = entry->number;
    if (is_put)
        store->last_put = entry->number;
}

void learned_store_put(struct learned_store *store, enum learned_kind kind, uint64_t key,
                       const void *value, size_t size, uint64_t now_us)
{
    assert(size <= LEARNED_VALUE_BYTES_MAX);
    lock_take(&store->lock);
    const struct entry *old = intmap_get(&store->sections[kind].by_key, key);
    /* The write must also replace a value from a node whose clock is ahead. */
    if (old && old->written_us >= now_us)
        now_us = old->written_us + 1;
    apply(store, &(struct change){(uint8_t)kind, key, now_us, (uint16_t)size, value}, true);
    lock_give(&store->lock);
}

size_t learned_store_get(struct learned_store *store, enum learned_kind kind, uint64_t key,
                         void *out, size_t capacity)
{
    if (!store->sections[kind].version)
        return 0;
    lock_take(&store->lock);
    const struct entry *entry = intmap_get(&store->sections[kind].by_key, key);
    size_t size = entry && entry->size <= capacity ? entry->size : 0;
    if (size)
        memcpy(out, entry->value, size);
    lock_give(&store->lock);
    return size;
}

void learned_store_each(struct learned_store *store, enum learned_kind kind,
                        learned_store_visit *visit, void *ctx)
{
    lock_take(&store->lock);
    list_each(struct entry, entry, &store->sections[kind].entries, link)
    {
        if (entry->size)
            visit(ctx, entry->key, entry->value, entry->size);
    }
    lock_give(&store->lock);
}

uint64_t learned_store_version(const struct learned_store *store, enum learned_kind kind)
{
    return store->sections[kind].version;
}

uint64_t learned_store_last_change(const struct learned_store *store)
{
    return store->last_change;
}

uint64_t learned_store_last_put(const struct learned_store *store)
{
    return store->last_put;
}

static const struct entry *entry_at(const struct section *section, const struct list_node *at)
{
    return at == &section->entries.head ? NULL : container_of(at, struct entry, link);
}

static const struct entry *find_first_after(const struct section *section, uint64_t after)
{
    const struct list_node *head = &section->entries.head, *at = after ? head->prev : head;
    while (at != head && container_of(at, struct entry, link)->number > after)
        at = at->prev;
    return entry_at(section, at->next);
}

/* Returns the kind whose next entry changed first, or -1 if none is left. */
static int find_oldest(const struct entry *const *next)
{
    int oldest = -1;
    for (int kind = 0; kind < LEARNED_KINDS; kind++)
        if (next[kind] && (oldest < 0 || next[kind]->number < next[oldest]->number))
            oldest = kind;
    return oldest;
}

uint64_t learned_store_encode(struct learned_store *store, struct learned_range range,
                              struct buf *out)
{
    const struct entry *next[LEARNED_KINDS];
    size_t start = out->len;
    buf_put_u8(out, FORMAT);
    lock_take(&store->lock);
    uint64_t reached = store->last_change;
    for (int kind = 0; kind < LEARNED_KINDS; kind++)
        next[kind] = find_first_after(&store->sections[kind], range.after);
    for (int kind; (kind = find_oldest(next)) >= 0;) {
        const struct entry *entry = next[kind];
        assert(entry);
        next[kind] = entry_at(&store->sections[kind], entry->link.next);
        if (!entry->is_put && entry->number > range.merged_until)
            continue;
        buf_put_u8(out, (uint8_t)kind);
        buf_put_le64(out, entry->key);
        buf_put_le64(out, entry->written_us);
        buf_put_le16(out, entry->size);
        buf_put(out, entry->value, entry->size);
        if (out->len - start >= range.bytes_max) {
            reached = entry->number;
            break;
        }
    }
    lock_give(&store->lock);
    buf_put_le64(out, hash_bytes(out->data + start, out->len - start, 0));
    return reached;
}

static bool take_change(struct buf_reader *in, struct change *out)
{
    out->kind = buf_take_u8(in);
    out->key = buf_take_le64(in);
    out->written_us = buf_take_le64(in);
    out->size = buf_take_le16(in);
    out->value = buf_take(in, out->size);
    return !in->bad && out->size <= LEARNED_VALUE_BYTES_MAX;
}

/* Writes with the same time are ordered by their values, so that all nodes keep the same one. */
static bool is_later(const struct change *change, const struct entry *old)
{
    if (change->written_us != old->written_us)
        return change->written_us > old->written_us;
    if (change->size != old->size)
        return change->size > old->size;
    return memcmp(change->value, old->value, old->size) > 0;
}

bool learned_store_merge(struct learned_store *store, const uint8_t *bytes, size_t size)
{
    if (size <= HASH_BYTES || bytes[0] != FORMAT ||
        load_le64(bytes + size - HASH_BYTES) != hash_bytes(bytes, size - HASH_BYTES, 0))
        return false;
    struct buf_reader in = buf_reader_of(bytes + 1, size - 1 - HASH_BYTES);
    struct change change;
    for (struct buf_reader check = in; buf_reader_left(&check);)
        if (!take_change(&check, &change))
            return false;
    while (take_change(&in, &change)) {
        if (change.kind >= LEARNED_KINDS)
            continue;
        lock_take(&store->lock);
        const struct entry *old = intmap_get(&store->sections[change.kind].by_key, change.key);
        if (!old || is_later(&change, old))
            apply(store, &change, change.kind == LEARNED_PLAN_PINS);
        lock_give(&store->lock);
    }
    return true;
}
