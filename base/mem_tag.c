/* mem_tag.c: the table of tagged blocks. */
#include "base/mem_tag.h"

#include <malloc.h>
#include <stdatomic.h>

enum { SET_BITS = 12, WAYS = 4, SETS_PER_COUNT = 8 };
static_assert((int)BUDGET_ACCOUNT_COUNT < (int)MEM_TAG_ALIGNMENT, "an account fits the low bits");

struct tags {
    /* A slot holds a block's address plus its account, or 0. */
    alignas(64) _Atomic uintptr_t sets[1 << SET_BITS][WAYS];
    /* The number of tags in adjacent sets. Most calls of free read only this small array. */
    _Atomic uint8_t counts[(1 << SET_BITS) / SETS_PER_COUNT];
    _Atomic bool is_open;
};

static struct tags *get_tags(void)
{
    static struct tags tags;
    return &tags;
}

static size_t index_of(const void *block)
{
    return (uintptr_t)block * UINT64_C(0x9e3779b97f4a7c15) >> (64 - SET_BITS);
}

static _Atomic uintptr_t *set_of(const void *block)
{
    return get_tags()->sets[index_of(block)];
}

static _Atomic uint8_t *count_of(const void *block)
{
    return &get_tags()->counts[index_of(block) / SETS_PER_COUNT];
}

static inline _Atomic uintptr_t *find_slot(const void *block)
{
    if (!atomic_load_explicit(count_of(block), memory_order_relaxed))
        return NULL;
    _Atomic uintptr_t *set = set_of(block);
    for (int i = 0; i < WAYS; i++) {
        uintptr_t tag = atomic_load_explicit(&set[i], memory_order_relaxed);
        if (tag - tag % MEM_TAG_ALIGNMENT == (uintptr_t)block)
            return &set[i];
    }
    return NULL;
}

void mem_tag_open(void)
{
    get_tags()->is_open = true;
}

void mem_tag_add(enum budget_account account, void *block)
{
    if (!get_tags()->is_open || !block || (uintptr_t)block % MEM_TAG_ALIGNMENT)
        return;
    _Atomic uintptr_t *slot = find_slot(block);
    if (slot) {
        if (account == BUDGET_STATEMENTS || *slot % MEM_TAG_ALIGNMENT != BUDGET_STATEMENTS)
            return;
        mem_tag_remove(block);
    }
    _Atomic uintptr_t *set = set_of(block);
    for (int i = 0; i < WAYS; i++) {
        uintptr_t empty = 0;
        if (atomic_compare_exchange_strong(&set[i], &empty, (uintptr_t)block + account)) {
            atomic_fetch_add(count_of(block), 1);
            mem_budget_add(account, (int64_t)malloc_usable_size(block));
            return;
        }
    }
}

enum budget_account mem_tag_remove(void *block)
{
    _Atomic uintptr_t *slot = block ? find_slot(block) : NULL;
    if (!slot)
        return BUDGET_ACCOUNT_COUNT;
    enum budget_account account = atomic_exchange(slot, 0) % MEM_TAG_ALIGNMENT;
    atomic_fetch_sub(count_of(block), 1);
    mem_budget_add(account, -(int64_t)malloc_usable_size(block));
    return account;
}
