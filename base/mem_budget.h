/* mem_budget.h: the one memory budget of a node.
 *
 * Memory that grows with clients, data or objects is charged to an account of mem_budget.def. Its
 * holder asks mem_budget_has_room before it grows, and waits, shrinks or refuses if there is none.
 * The answer depends on the account's share and on the measured resident memory of the process.
 * Memory that no account explains therefore causes the same reactions as any other.
 *
 * Memory that is charged to a statement's or session's struct mem_account is already part of the
 * account for statements, and must not be charged here again.
 *
 * The budget belongs to the process, like the allocator and the limit that the kernel enforces.
 * Only cairnd gives it a limit. Without one there is always room and never pressure, so the nodes
 * of a simulation do not affect each other. Every function may be called from any thread.
 */
#ifndef CAIRN_BASE_MEM_BUDGET_H
#define CAIRN_BASE_MEM_BUDGET_H

#include <stddef.h>
#include <stdint.h>

#include "base/err.h"

enum budget_account {
#define ACCOUNT(constant, name, share, description) BUDGET_##constant,
#include "base/mem_budget.def"
#undef ACCOUNT
    BUDGET_ACCOUNT_COUNT
};

/* How near the resident memory is to the limit. Each level includes the ones before it. */
enum mem_pressure {
    MEM_PRESSURE_NONE,
    MEM_PRESSURE_SHRINK, /* Caches shrink, and whatever can spill to disk does so. */
    MEM_PRESSURE_REFUSE, /* No account has room. */
    MEM_PRESSURE_CANCEL, /* The largest holder is canceled. */
    MEM_PRESSURE_BRINK,  /* All statements are canceled, and small sessions are not spared. */
};

/* ---- for the holders of memory ---- */

/* Charges `bytes` to the account, or releases them if they are negative. Small changes stay in the
 * calling thread, so this is cheap enough for hot paths. */
void mem_budget_add(enum budget_account account, int64_t bytes);
/* Changes the charge of a holder that knows its size from *charged_bytes to `bytes`. */
static inline void mem_budget_track(enum budget_account account, uint64_t *charged_bytes,
                                    uint64_t bytes)
{
    if (bytes != *charged_bytes)
        mem_budget_add(account, (int64_t)(bytes - *charged_bytes));
    *charged_bytes = bytes;
}
/* These work like mem_alloc, mem_zalloc, mem_resize and free, and charge the block's real size. */
void *mem_budget_alloc(enum budget_account account, size_t bytes);
void *mem_budget_zalloc(enum budget_account account, size_t count, size_t bytes);
void *mem_budget_resize(enum budget_account account, void *old, size_t bytes);
void mem_budget_free(enum budget_account account, void *block);
/* Returns an account for arena_init that charges the budget directly and never refuses. */
struct mem_account *mem_budget_for_arena(enum budget_account account);

/* Returns true if `bytes` more fit into the account's share and keep the process below
 * MEM_PRESSURE_REFUSE. It charges nothing. */
bool mem_budget_has_room(enum budget_account account, uint64_t bytes);
/* Fails with out_of_memory (53200) if there is no room. `what` completes "has no memory for". */
MUST_CHECK int mem_budget_check(enum budget_account account, uint64_t bytes, const char *what,
                                struct err *err);
/* Fails like mem_budget_check for an account that has used up its share. */
int mem_budget_refuse(enum budget_account account, const char *what, struct err *err);
/* Returns true if `bytes` more keep the process below a level of pressure. It measures again before
 * it returns false. */
bool mem_budget_stays_below(enum mem_pressure pressure, uint64_t bytes);
/* Returns true if holders should give back what they can, because the account has used half of its
 * share or the process is under pressure. */
bool mem_budget_should_shrink(enum budget_account account);
enum mem_pressure mem_budget_pressure(void);
/* Returns the account's share in bytes, which is practically infinite without a limit. */
uint64_t mem_budget_share(enum budget_account account);

/* ---- for the code that measures and reports ---- */

/* Sets the memory limit of the process. 0 removes it. */
void mem_budget_set_limit(uint64_t limit_bytes);
uint64_t mem_budget_limit(void);
/* Sets the function that measures the resident memory. It first returns freed pages to the system
 * if `more_bytes` would bring the process near its limit. */
void mem_budget_set_meter(void (*measure)(uint64_t more_bytes));
/* Measures now, which takes some microseconds. Does nothing without a meter. */
void mem_budget_measure(uint64_t more_bytes);
/* Arms a function that is called once, by the measurement that next raises the pressure. It runs
 * inside malloc on any thread. NULL disarms it. Returns false if none was armed before. */
struct budget_alarm {
    void (*ring)(struct budget_alarm *alarm);
};
bool mem_budget_set_alarm(struct budget_alarm *alarm);
/* Records a measurement of the resident memory that is not backed by files. */
void mem_budget_set_resident(uint64_t resident_bytes);
uint64_t mem_budget_resident(void);
/* Returns the resident size at which a level of pressure begins. */
uint64_t mem_budget_threshold(enum mem_pressure pressure);
/* Returns the account's size, which lags by a few kilobytes for each other thread. */
uint64_t mem_budget_used(enum budget_account account);
const char *mem_budget_name(enum budget_account account);
const char *mem_budget_description(enum budget_account account);
/* Returns how often a request for the account was refused. */
uint64_t mem_budget_refusals(enum budget_account account);

#endif
