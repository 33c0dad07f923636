/* mem_budget.c: keeps the accounts of the node's memory, and derives the pressure. */
#include "base/mem_budget.h"

#include <malloc.h>
#include <stdatomic.h>
#include <stdlib.h>

#include "base/mem.h"

/* A thread reports its changes to an account when they add up to this much. */
enum { LAG_BYTES = 32 * 1024 };

#define UNLIMITED_BYTES (UINT64_MAX / 4)
/* The distances between the thresholds and the limit stop growing at this limit. */
#define SCALED_BYTES_MAX (UINT64_C(8) << 30)

static const struct {
    const char *name, *description;
    uint32_t share_percent;
} accounts[] = {
#define ACCOUNT(constant, name, share, description) {name, description, share},
#include "base/mem_budget.def"
#undef ACCOUNT
};

struct budget {
    _Atomic uint64_t limit_bytes, resident_bytes;
    _Atomic int pressure;
    void (*measure)(uint64_t more_bytes);
    _Atomic(struct budget_alarm *) alarm;
    struct {
        alignas(64) _Atomic int64_t used_bytes;
        _Atomic uint64_t refusals;
    } accounts[BUDGET_ACCOUNT_COUNT];
};

static struct budget *get_budget(void)
{
    static struct budget budget;
    return &budget;
}

static int64_t *get_unreported(enum budget_account account)
{
    static thread_local int64_t unreported_bytes[BUDGET_ACCOUNT_COUNT];
    return &unreported_bytes[account];
}

void mem_budget_add(enum budget_account account, int64_t bytes)
{
    int64_t *unreported = get_unreported(account);
    *unreported += bytes;
    if (*unreported > -LAG_BYTES && *unreported < LAG_BYTES)
        return;
    atomic_fetch_add_explicit(&get_budget()->accounts[account].used_bytes, *unreported,
                              memory_order_relaxed);
    *unreported = 0;
}

static void *charge_block(enum budget_account account, void *block)
{
    mem_budget_add(account, (int64_t)malloc_usable_size(block));
    return block;
}

void *mem_budget_alloc(enum budget_account account, size_t bytes)
{
    return charge_block(account, mem_alloc(bytes));
}

void *mem_budget_zalloc(enum budget_account account, size_t count, size_t bytes)
{
    return charge_block(account, mem_zalloc(count, bytes));
}

void *mem_budget_resize(enum budget_account account, void *old, size_t bytes)
{
    if (old)
        mem_budget_add(account, -(int64_t)malloc_usable_size(old));
    return charge_block(account, mem_resize(old, bytes));
}

void mem_budget_free(enum budget_account account, void *block)
{
    if (!block)
        return;
    mem_budget_add(account, -(int64_t)malloc_usable_size(block));
    free(block);
}

uint64_t mem_budget_used(enum budget_account account)
{
    int64_t used = get_budget()->accounts[account].used_bytes + *get_unreported(account);
    return used > 0 ? (uint64_t)used : 0;
}

uint64_t mem_budget_share(enum budget_account account)
{
    uint64_t limit = mem_budget_limit();
    return limit ? limit * accounts[account].share_percent / 100 : UNLIMITED_BYTES;
}

uint64_t mem_budget_threshold(enum mem_pressure pressure)
{
    static const uint8_t free_percent[] = {[MEM_PRESSURE_SHRINK] = 32,
                                           [MEM_PRESSURE_REFUSE] = 25,
                                           [MEM_PRESSURE_CANCEL] = 20,
                                           [MEM_PRESSURE_BRINK] = 14};
    uint64_t limit = mem_budget_limit();
    uint64_t scaled = limit < SCALED_BYTES_MAX ? limit : SCALED_BYTES_MAX;
    if (pressure == MEM_PRESSURE_NONE)
        return 0;
    return limit ? limit - scaled * free_percent[pressure] / 100 : UNLIMITED_BYTES;
}

enum mem_pressure mem_budget_pressure(void)
{
    return (enum mem_pressure)atomic_load_explicit(&get_budget()->pressure, memory_order_relaxed);
}

static bool fits_share(enum budget_account account, uint64_t bytes)
{
    return mem_budget_used(account) + bytes <= mem_budget_share(account);
}

bool mem_budget_has_room(enum budget_account account, uint64_t bytes)
{
    return fits_share(account, bytes) &&
           mem_budget_resident() + bytes < mem_budget_threshold(MEM_PRESSURE_REFUSE);
}

bool mem_budget_stays_below(enum mem_pressure pressure, uint64_t bytes)
{
    uint64_t threshold = mem_budget_threshold(pressure);
    if (mem_budget_resident() + bytes >= threshold)
        mem_budget_measure(bytes);
    return mem_budget_resident() + bytes < threshold;
}

bool mem_budget_should_shrink(enum budget_account account)
{
    return mem_budget_pressure() != MEM_PRESSURE_NONE ||
           mem_budget_used(account) > mem_budget_share(account) / 2;
}

int mem_budget_refuse(enum budget_account account, const char *what, struct err *err)
{
    get_budget()->accounts[account].refusals++;
    err_set(err, ERR_OUT_OF_MEMORY, "out of memory: the node has no memory for %s", what);
    err_detail(err, "The memory account \"%s\" is limited to %llu MB.", accounts[account].name,
               (unsigned long long)(mem_budget_share(account) >> 20));
    return err_hint(err, "See cairn_memory for what holds the memory, or give the node more.");
}

int mem_budget_check(enum budget_account account, uint64_t bytes, const char *what, struct err *err)
{
    if (!fits_share(account, bytes))
        return mem_budget_refuse(account, what, err);
    if (mem_budget_stays_below(MEM_PRESSURE_REFUSE, bytes))
        return 0;
    mem_budget_refuse(account, what, err);
    return err_detail(err, "The node uses %llu MB of its %llu MB.",
                      (unsigned long long)(mem_budget_resident() >> 20),
                      (unsigned long long)(mem_budget_limit() >> 20));
}

void mem_budget_set_limit(uint64_t limit_bytes)
{
    get_budget()->limit_bytes = limit_bytes;
    mem_budget_set_resident(mem_budget_resident());
}

uint64_t mem_budget_limit(void)
{
    return get_budget()->limit_bytes;
}

void mem_budget_set_resident(uint64_t resident_bytes)
{
    enum mem_pressure pressure = MEM_PRESSURE_BRINK;
    while (resident_bytes < mem_budget_threshold(pressure))
        pressure--;
    get_budget()->resident_bytes = resident_bytes;
    bool has_risen = atomic_exchange(&get_budget()->pressure, (int)pressure) < (int)pressure;
    struct budget_alarm *alarm = has_risen ? atomic_exchange(&get_budget()->alarm, NULL) : NULL;
    if (alarm)
        alarm->ring(alarm);
}

void mem_budget_set_meter(void (*measure)(uint64_t more_bytes))
{
    get_budget()->measure = measure;
}

void mem_budget_measure(uint64_t more_bytes)
{
    if (get_budget()->measure)
        get_budget()->measure(more_bytes);
}

bool mem_budget_set_alarm(struct budget_alarm *alarm)
{
    return atomic_exchange(&get_budget()->alarm, alarm) != NULL;
}

uint64_t mem_budget_resident(void)
{
    return get_budget()->resident_bytes;
}

const char *mem_budget_name(enum budget_account account)
{
    return accounts[account].name;
}

const char *mem_budget_description(enum budget_account account)
{
    return accounts[account].description;
}

uint64_t mem_budget_refusals(enum budget_account account)
{
    return get_budget()->accounts[account].refusals;
}
