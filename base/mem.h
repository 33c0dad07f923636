/* mem.h: taking memory, asking for it beforehand, and what is kept back so that small allocations
 * do not fail.
 *
 * Most allocations of a server are small and cannot sensibly fail: a node of a tree, a message, a
 * table's next size. What can fail is asked for beforehand (arena.h: mem_charge, arena_try_alloc)
 * and refused with 53200. Between the two lies this reserve: when the system refuses malloc, calloc
 * or realloc of up to half of it, the reserve is given back and the call made again. Until it could
 * be taken anew, statements that ask for more than a megabyte are refused, so memory comes back.
 *
 * The server is linked with --wrap=malloc and its like (server/rules.mk): this holds for each call
 * in the program without its doing. Libraries keep their own calls.
 *
 * What remains: a system that hands out memory it does not have (overcommit) ends the process with
 * SIGKILL instead of refusing; node_mem_limit is there to stay below that.
 */
#ifndef CAIRN_BASE_MEM_H
#define CAIRN_BASE_MEM_H

#include "base/arena.h"

enum { RESERVE_BYTES = 32 * 1024 * 1024 };

/* malloc, calloc, realloc and strdup for what is small and cannot sensibly fail: never NULL. When
 * even the reserve is gone the process ends, with a line that says how much was asked for. What a
 * user decides the size of is charged to an account first. To be given back by free(). */
void *mem_alloc(size_t bytes);
void *mem_zalloc(size_t count, size_t bytes);
void *mem_resize(void *old, size_t bytes);
char *mem_strdup(const char *text);
/* Zeroed, on cache lines of its own: for what one core writes and others sit beside. */
void *mem_zalloc_apart(size_t bytes);

/* Returns a top account that shares the pool and its limit. It belongs to one core. */
struct mem_account mem_pool_account(struct mem_pool *pool);
uint64_t mem_pool_used(const struct mem_pool *pool);
/* Returns what counts against the account's limit: its own bytes, or those of its whole pool. */
uint64_t mem_used(const struct mem_account *account);
/* Returns the bytes left under the tightest limit of the account and its parents. */
uint64_t mem_room(const struct mem_account *account);

/* Would mem_charge do it? account may be NULL. */
bool mem_has_room(const struct mem_account *account, uint64_t bytes);
/* mem_is_over as an error: 53200 with what to do about it. */
MUST_CHECK int mem_check(const struct mem_account *account, struct err *err);

/* Returns true if `bytes` more would fill most of a limit that has an owner (struct mem_owner). */
bool mem_owner_is_short(const struct mem_account *account, uint64_t bytes);
/* Explains a refused charge. If the tightest limit has an owner, fails with out_of_memory (53200)
 * and names it. Returns 0 otherwise. */
MUST_CHECK int mem_blame_owner(const struct mem_account *account, struct err *err);

/* Takes the reserve. Without this call there is none. */
void mem_reserve_open(void);
/* False after it was needed and could not yet be taken again. From any thread. */
bool mem_reserve_is_whole(void);
/* For the wrapped allocator: gives the reserve back; false when it is gone already. */
bool mem_reserve_spend(void);

#endif
