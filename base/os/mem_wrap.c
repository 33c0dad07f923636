/* mem_wrap.c: the allocator's calls as a program linked with --wrap sees them. */
#include <malloc.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>
#include <sys/mman.h>

#include "base/mem.h"
#include "base/mem_tag.h"
#include "base/os/mem_trim.h"

enum { HUGE_PAGE_BYTES = 2 * 1024 * 1024 };
/* jemalloc has fast paths only for malloc and free, and only up to this size. */
enum { SMALL_BYTES = 4096 };

void *__real_malloc(size_t n);
void *__real_calloc(size_t count, size_t n);
void *__real_realloc(void *p, size_t n);
void *__wrap_malloc(size_t n);
void *__wrap_calloc(size_t count, size_t n);
void *__wrap_realloc(void *p, size_t n);
void __real_free(void *p);
void __wrap_free(void *p);

/* More than one thread may fail at once: who comes late tries again as well. */
static bool may_try_again(size_t n)
{
    return n <= RESERVE_BYTES / 2 && (mem_reserve_spend() || n <= RESERVE_BYTES / 64);
}

/* What is this large comes fresh from the system, where the first touch of each small page costs
 * more than what is then done with it. */
static void *prefer_huge_pages(void *p, size_t n)
{
    uintptr_t mask = HUGE_PAGE_BYTES - 1, start = ((uintptr_t)p + mask) & ~mask;
    uintptr_t end = ((uintptr_t)p + n) & ~mask;
    if (p && n >= 2 * HUGE_PAGE_BYTES)
        (void)!madvise((void *)start, end - start, MADV_HUGEPAGE); /* advice: may be refused */
    return p;
}

static inline void announce(size_t n)
{
    static __thread size_t unmeasured_room;
    if (__builtin_expect(n < unmeasured_room, 1))
        unmeasured_room -= n;
    else
        unmeasured_room = (size_t)mem_trim_before(n);
}

void *__wrap_malloc(size_t n)
{
    announce(n);
    void *p = __real_malloc(n);
    if (!p && may_try_again(n))
        p = __real_malloc(n);
    return __builtin_expect(n < 2 * HUGE_PAGE_BYTES, 1) ? p : prefer_huge_pages(p, n);
}

void *__wrap_calloc(size_t count, size_t n)
{
    size_t bytes;
    if (!__builtin_mul_overflow(count, n, &bytes) && bytes <= SMALL_BYTES) {
        void *small = __wrap_malloc(bytes);
        __asm__("" : "+r"(bytes)); /* GCC expands a bounded memset into a slow REP instruction. */
        return small ? memset(small, 0, bytes) : NULL;
    }

    announce(count * n);
    void *p = __real_calloc(count, n);
    bool fits = !n || count <= RESERVE_BYTES / n;
    return p || !fits || !may_try_again(count * n) ? p : __real_calloc(count, n);
}

static inline enum budget_account remove_tag(void *p)
{
    return (uintptr_t)p % MEM_TAG_ALIGNMENT ? BUDGET_ACCOUNT_COUNT : mem_tag_remove(p);
}

/* A small block has no tag that would have to move. */
static void *grow_small(void *old, size_t old_bytes, size_t bytes)
{
    void *grown = __wrap_malloc(bytes);
    if (grown) {
        memcpy(grown, old, old_bytes);
        __wrap_free(old);
    }
    return grown;
}

void *__wrap_realloc(void *p, size_t n)
{
    size_t old_bytes = p && n <= SMALL_BYTES ? malloc_usable_size(p) : SIZE_MAX;
    if (old_bytes < n)
        return grow_small(p, old_bytes, n);

    announce(n);
    enum budget_account tag = remove_tag(p);
    void *q = __real_realloc(p, n);
    if (!q && n && may_try_again(n))
        q = __real_realloc(p, n);
    if (tag != BUDGET_ACCOUNT_COUNT)
        mem_tag(tag, q ? q : p, n);
    return q;
}

void __wrap_free(void *p)
{
    if (!p)
        return;
    remove_tag(p);
    __real_free(p);
}
