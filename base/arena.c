#include "base/arena.h"

#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/chunk_cache.h"
#include "base/mem.h"
#include "base/mem_budget.h"
#include "base/mem_tag.h"

enum { MEM_SMALL_BYTES = 1024 * 1024, POOL_LAG_BYTES = 128 * 1024 };
enum { CHUNK_FIRST = 1024, CHUNK_MAX = 1024 * 1024, KEEP_MAX = 64 * 1024, ALIGN = 16 };
enum { CHUNK_FIRST_MAX = 4096, SHORT_BYTES = 64 };

struct arena_chunk {
    struct arena_chunk *next;
    size_t size_bytes; /* of the whole chunk, header included */
};

/* Only the addresses of these accounts matter. They are never written. */
static const struct mem_account budget_accounts[BUDGET_ACCOUNT_COUNT];

struct mem_account *mem_budget_for_arena(enum budget_account account)
{
    return (struct mem_account *)&budget_accounts[account];
}

static bool is_of_budget(const struct mem_account *account)
{
    return (uintptr_t)account - (uintptr_t)budget_accounts < sizeof budget_accounts;
}

/* Passes a top account's change on to the node's budget. */
static inline void tell_budget(const struct mem_account *account, int64_t bytes)
{
    if (is_of_budget(account))
        mem_budget_add((enum budget_account)(account - budget_accounts), bytes);
    else if (account->pool)
        mem_budget_add(BUDGET_STATEMENTS, bytes);
}

/* Near the limit of the process, only small statements get more memory. */
static bool has_process_room(const struct mem_account *account, uint64_t bytes)
{
    uint64_t total = account->used_bytes + bytes;
    if (total <= MEM_SMALL_BYTES / 16 || is_of_budget(account))
        return true;
    if (total <= MEM_SMALL_BYTES)
        return mem_budget_pressure() < MEM_PRESSURE_BRINK;
    return mem_budget_stays_below(MEM_PRESSURE_CANCEL, bytes) &&
           (bytes <= MEM_SMALL_BYTES || mem_reserve_is_whole());
}

struct mem_account mem_pool_account(struct mem_pool *pool)
{
    return (struct mem_account){.limit_bytes = pool->limit_bytes, .pool = pool};
}

static uint64_t at_least_zero(uint64_t difference)
{
    return (int64_t)difference < 0 ? 0 : difference;
}

uint64_t mem_pool_used(const struct mem_pool *pool)
{
    return at_least_zero(atomic_load_explicit(&pool->used_bytes, memory_order_relaxed));
}

uint64_t mem_used(const struct mem_account *account)
{
    if (!account->pool)
        return account->used_bytes;
    return at_least_zero(mem_pool_used(account->pool) - account->pooled_bytes +
                         account->used_bytes);
}

uint64_t mem_room(const struct mem_account *account)
{
    uint64_t least = UINT64_MAX / 2;
    for (const struct mem_account *a = account; a; a = a->parent) {
        uint64_t used = mem_used(a), left = used < a->limit_bytes ? a->limit_bytes - used : 0;
        if (a->limit_bytes && left < least)
            least = left;
    }
    return least;
}

/* Small changes are not reported, so that short statements do not write to shared memory. */
static inline void update_pool(struct mem_account *account)
{
    uint64_t change = account->used_bytes - account->pooled_bytes; /* modulo 2^64 */
    if (change + POOL_LAG_BYTES <= 2 * (uint64_t)POOL_LAG_BYTES)
        return;
    atomic_fetch_add_explicit(&account->pool->used_bytes, change, memory_order_relaxed);
    account->pooled_bytes = account->used_bytes;
}

/* The parent whose limit would be passed with `bytes` more, by somebody who holds a good share of
 * it: who has little does not pay for what others hold, until a quarter above the limit is gone. An
 * account answers for all that hang on it: many small cursors of a session are one large one. */
static const struct mem_account *find_full(const struct mem_account *account, uint64_t bytes)
{
    const struct mem_account *below = account;
    for (const struct mem_account *p = account->parent; p; p = p->parent) {
        uint64_t mine = below->used_bytes + bytes;
        if (!p->pool) /* A session does not answer for the other sessions of its role. */
            below = p;
        bool is_small = mine <= MEM_SMALL_BYTES && mine <= p->limit_bytes / MEM_SMALL_SHARE;
        if (!p->limit_bytes || is_small)
            continue;
        uint64_t all = mem_used(p) + bytes;
        if (all <= p->limit_bytes)
            continue;
        if (mine > p->limit_bytes / MEM_SMALL_SHARE ||
            (all > p->limit_bytes + p->limit_bytes / 4 && mine > MEM_SMALL_BYTES))
            return p;
    }
    return NULL;
}

bool mem_is_over(const struct mem_account *account)
{
    return account && ((account->limit_bytes && account->used_bytes > account->limit_bytes) ||
                       find_full(account, 0));
}

bool mem_owner_is_short(const struct mem_account *account, uint64_t bytes)
{
    for (const struct mem_account *a = account; a; a = a->parent)
        if (a->owner && a->limit_bytes && mem_used(a) + bytes > a->limit_bytes / 8 * 5)
            return true;
    return false;
}

static const struct mem_account *find_tightest(const struct mem_account *account)
{
    const struct mem_account *tightest = NULL;
    int64_t least = INT64_MAX;
    for (const struct mem_account *a = account; a; a = a->parent) {
        int64_t room = (int64_t)(a->limit_bytes - mem_used(a));
        /* The limit of a role or database is also that of each of its statements. */
        bool is_source = tightest && a->pool && !tightest->pool && a->owner &&
                         a->limit_bytes == tightest->limit_bytes;
        if (a->limit_bytes && (room < least || is_source)) {
            tightest = a;
            least = room;
        }
    }
    return tightest;
}

int mem_blame_owner(const struct mem_account *account, struct err *err)
{
    const struct mem_account *full = find_tightest(account);
    if (!full || !full->owner)
        return 0;
    err_set(err, ERR_OUT_OF_MEMORY, "out of memory: %s would exceed %s (%llu MB)",
            full->owner->name, full->owner->setting, (unsigned long long)(full->limit_bytes >> 20));
    return err_hint(err, "Close unused cursors, process less data at a time, or raise %s.",
                    full->owner->setting);
}

int mem_check(const struct mem_account *account, struct err *err)
{
    if (!mem_is_over(account))
        return 0;
    if (mem_blame_owner(account, err))
        return ERR_OUT_OF_MEMORY;
    err_set(err, ERR_OUT_OF_MEMORY, "out of memory");
    const struct mem_account *full = find_full(account, 0);
    bool own = !full || (account->limit_bytes && account->used_bytes > account->limit_bytes &&
                         account->limit_bytes < full->limit_bytes);
    err_detail(err,
               own ? "The statement exceeded its memory limit of %llu MB."
                   : "The statements on this node exceeded their shared memory limit of %llu MB.",
               (unsigned long long)((own ? account : full)->limit_bytes >> 20));
    return err_hint(err, own ? "Raise statement_mem_limit, or make the statement smaller."
                             : "Run fewer large statements at once, or raise node_mem_limit.");
}

bool mem_has_room(const struct mem_account *account, uint64_t bytes)
{
    return !account ||
           ((!account->limit_bytes || account->used_bytes + bytes <= account->limit_bytes) &&
            !find_full(account, bytes) && has_process_room(account, bytes));
}

bool mem_charge(struct mem_account *account, uint64_t bytes)
{
    if (!mem_has_room(account, bytes))
        return false;
    mem_charge_always(account, bytes);
    return true;
}

static inline void add_used(struct mem_account *account, uint64_t bytes)
{
    account->used_bytes += bytes;
    if (account->used_bytes > account->peak_bytes)
        account->peak_bytes = account->used_bytes;
    if (account->pool)
        update_pool(account);
}

static inline void subtract_used(struct mem_account *account, uint64_t bytes)
{
    account->used_bytes -= bytes;
    if (account->pool)
        update_pool(account);
}

void mem_charge_always(struct mem_account *account, uint64_t bytes)
{
    if (!account)
        return;

    for (; account->parent; account = account->parent)
        add_used(account, bytes);
    if (!is_of_budget(account))
        add_used(account, bytes);
    tell_budget(account, (int64_t)bytes);
}

void mem_release(struct mem_account *account, uint64_t bytes)
{
    if (!account)
        return;

    for (; account->parent; account = account->parent)
        subtract_used(account, bytes);
    if (!is_of_budget(account))
        subtract_used(account, bytes);
    tell_budget(account, -(int64_t)bytes);
}

void arena_init(struct arena *arena, struct mem_account *account)
{
    *arena = (struct arena){.chunk_bytes = CHUNK_FIRST, .account = account};
}

/* jemalloc rounds a chunk up to one of four sizes for each power of two. */
static void count_rounding(struct arena_chunk *chunk, int sign)
{
    size_t size = chunk->size_bytes;
    size_t step = (size_t)1 << (61 - __builtin_clzll(size)), rounding = -size & (step - 1);
    if (rounding)
        mem_budget_add(BUDGET_ALLOCATOR, sign * (int64_t)rounding);
}

static struct arena_chunk *allocate_chunk(size_t size)
{
    struct arena_chunk *chunk = chunk_cache_take(size);
    if (chunk) { /* A cached size is a power of two, which needs no rounding. */
        chunk->size_bytes = size;
        return chunk;
    }

    chunk = malloc(size);
    if (chunk) {
        chunk->size_bytes = size;
        count_rounding(chunk, 1);
    }
    return chunk;
}

/* Frees a list of chunks, and returns their size. */
static size_t free_chunks(struct mem_account *account, struct arena_chunk *chunk)
{
    size_t bytes = 0;
    for (const struct arena_chunk *c = chunk; c; c = c->next)
        bytes += c->size_bytes;
    mem_release(account, bytes); /* The account may be stored in one of the chunks. */

    for (struct arena_chunk *next; chunk; chunk = next) {
        next = chunk->next;
        if (!chunk_cache_offer(chunk, chunk->size_bytes)) {
            count_rounding(chunk, -1);
            free(chunk);
        }
    }
    return bytes;
}

void arena_done(struct arena *arena)
{
    struct arena_chunk *chunks = arena->chunks;
    struct mem_account *account = arena->account;
    arena_init(arena, account);
    if (chunks)
        free_chunks(account, chunks);
}

static void use_chunk(struct arena *arena, struct arena_chunk *chunk)
{
    arena->at = (char *)chunk + sizeof *chunk;
    arena->end = (char *)chunk + chunk->size_bytes;
}

void arena_reset(struct arena *arena)
{
    struct arena_chunk *keep = NULL;
    struct arena_chunk **link = &arena->chunks;
    for (struct arena_chunk *c = arena->chunks; c; link = &c->next, c = c->next) {
        if (c->size_bytes <= KEEP_MAX) {
            *link = c->next;
            keep = c;
            break;
        }
    }
    if (arena->chunks)
        arena->total_bytes -= free_chunks(arena->account, arena->chunks);
    arena->chunks = keep;
    arena->at = arena->end = NULL;
    if (keep) {
        keep->next = NULL;
        use_chunk(arena, keep);
    }
}

/* Behind the current chunk, which still has room for small things. */
static void link_behind(struct arena *arena, struct arena_chunk *chunk)
{
    struct arena_chunk **link = arena->chunks ? &arena->chunks->next : &arena->chunks;
    chunk->next = *link;
    *link = chunk;
}

/* The first copy of a value is made before any limit is checked again. It may take the node beyond
 * its limit, but only by as much as the process has to spare. */
static bool has_room_for_copy(const struct mem_account *account, uint64_t bytes)
{
    while (account->parent)
        account = account->parent;
    return !account->pool || bytes <= MEM_SMALL_BYTES ||
           mem_used(account) + 2 * bytes <= account->limit_bytes + account->limit_bytes / 4;
}

static void *take_from_new_chunk(struct arena *arena, size_t bytes, bool refusable)
{
    size_t need = bytes + sizeof(struct arena_chunk);
    size_t size = arena->chunk_bytes;
    bool dedicated = need > size / 2 && need > CHUNK_FIRST;
    if (dedicated || need > size)
        size = need;
    /* An arena that begins with a large struct would otherwise need a second chunk at once. */
    if (dedicated && !arena->chunks && need <= CHUNK_FIRST_MAX)
        size = need <= CHUNK_FIRST_MAX / 2 ? CHUNK_FIRST_MAX / 2 : CHUNK_FIRST_MAX;
    if (size < bytes)
        return NULL;
    if (refusable && arena->account) {
        if (!has_room_for_copy(arena->account, size) || !mem_charge(arena->account, size))
            return NULL;
    } else {
        mem_charge_always(arena->account, size);
    }
    struct arena_chunk *chunk = allocate_chunk(size);
    if (!chunk) {
        mem_release(arena->account, size);
        return NULL;
    }
    arena->total_bytes += size;
    if (dedicated && arena->chunks) {
        link_behind(arena, chunk);
        return (char *)chunk + sizeof *chunk;
    }
    chunk->next = arena->chunks;
    arena->chunks = chunk;
    use_chunk(arena, chunk);
    if (arena->chunk_bytes < CHUNK_MAX)
        arena->chunk_bytes *= 2;
    void *out = arena->at;
    arena->at += bytes;
    return out;
}

static void *alloc_aligned(struct arena *arena, size_t bytes, bool refusable)
{
    size_t rounded = (bytes + ALIGN - 1) & ~(size_t)(ALIGN - 1);
    if (rounded < bytes)
        return NULL;
    if (rounded == 0)
        rounded = ALIGN;
    if (rounded <= (size_t)(arena->end - arena->at)) {
        void *out = arena->at;
        arena->at += rounded;
        return out;
    }
    return take_from_new_chunk(arena, rounded, refusable);
}

static __attribute__((noinline)) void *alloc_or_abort(struct arena *arena, size_t bytes)
{
    void *out = alloc_aligned(arena, bytes, false);
    if (!out) {
        fprintf(stderr, "cairn: out of memory allocating %zu bytes\n", bytes);
        abort();
    }
    return out;
}

/* Returns true if `bytes` is not 0 and fits into the current chunk after it is rounded up. */
static inline bool fits_chunk(const struct arena *arena, size_t bytes)
{
    return bytes - 1 < ((size_t)(arena->end - arena->at) & ~(size_t)(ALIGN - 1));
}

static inline void *take_from_chunk(struct arena *arena, size_t bytes)
{
    void *out = arena->at;
    arena->at += (bytes + ALIGN - 1) & ~(size_t)(ALIGN - 1);
    return out;
}

void *arena_alloc(struct arena *arena, size_t bytes)
{
    return fits_chunk(arena, bytes) ? take_from_chunk(arena, bytes) : alloc_or_abort(arena, bytes);
}

void *arena_block(size_t bytes)
{
    struct arena_chunk *chunk = mem_alloc(sizeof *chunk + bytes);
    chunk->size_bytes = sizeof *chunk + bytes;
    mem_tag(BUDGET_STATEMENTS, chunk, bytes);
    return chunk + 1;
}

void arena_block_free(void *block)
{
    if (block)
        free((struct arena_chunk *)block - 1);
}

void arena_take(struct arena *arena, void *take_block)
{
    struct arena_chunk *chunk = (struct arena_chunk *)take_block - 1;
    mem_tag_remove(chunk);
    count_rounding(chunk, 1);
    mem_charge_always(arena->account, chunk->size_bytes);
    arena->total_bytes += chunk->size_bytes;
    link_behind(arena, chunk);
}

static __attribute__((noinline)) void *zalloc_or_abort(struct arena *arena, size_t bytes)
{
    return memset(alloc_or_abort(arena, bytes), 0, bytes);
}

void *arena_zalloc(struct arena *arena, size_t bytes)
{
    /* Clearing a fixed size needs no call. The excess is in the unused part of the chunk. */
    if (bytes && bytes <= SHORT_BYTES && arena->end - arena->at >= SHORT_BYTES)
        return memset(take_from_chunk(arena, bytes), 0, SHORT_BYTES);
    if (fits_chunk(arena, bytes))
        return memset(take_from_chunk(arena, bytes), 0, bytes);
    return zalloc_or_abort(arena, bytes);
}

void *arena_try_alloc(struct arena *arena, size_t bytes)
{
    return alloc_aligned(arena, bytes, true);
}

char *arena_strndup(struct arena *arena, const char *text, size_t len)
{
    char *out = arena_alloc(arena, len + 1);
    if (len)
        memcpy(out, text, len);
    out[len] = 0;
    return out;
}

char *arena_strdup(struct arena *arena, const char *text)
{
    return arena_strndup(arena, text, strlen(text));
}

void *arena_memdup(struct arena *arena, const void *data, size_t len)
{
    void *out = arena_alloc(arena, len);
    if (len)
        memcpy(out, data, len);
    return out;
}

char *arena_printf(struct arena *arena, const char *fmt, ...)
{
    va_list args;
    va_start(args, fmt);
    va_list again;
    va_copy(again, args);
    int n = vsnprintf(NULL, 0, fmt, args);
    va_end(args);
    char *out = arena_alloc(arena, (size_t)(n < 0 ? 0 : n) + 1);
    out[0] = 0;
    if (n >= 0)
        vsnprintf(out, (size_t)n + 1, fmt, again);
    va_end(again);
    return out;
}

char *arena_take_text(struct arena *arena, struct buf *take_text)
{
    char *text = arena_strdup(arena, buf_text(take_text));
    buf_done(take_text);
    return text;
}
