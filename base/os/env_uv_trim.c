/* env_uv_trim.c: implements mem_trim.h on the operating system and jemalloc. */
#include <fcntl.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <unistd.h>

#include "base/mem.h"
#include "base/mem_budget.h"
#include "base/mem_tag.h"
#include "base/os/mem_trim.h"
#include "base/runtime/stack_int.h"
#include "base/runtime/task.h"

/* jemalloc's control function. The symbol is weak, so it is NULL if jemalloc is not linked. */
extern int mallctl(const char *name, void *old, size_t *old_len, void *new_value, size_t new_len)
    __attribute__((weak));

enum { CHECKS_PER_LIMIT = 256, PURGES_PER_LIMIT = 64, STEP_BYTES_MAX = 32 << 20 };
enum { BRINK_STEP_BYTES = 32 * 1024 };
#define HUGE_PAGES_LIMIT_MIN (UINT64_C(2) << 30)

/* The trimming state, which is global because the process has a single allocator. */
struct trim {
    _Atomic int statm_fd;          /* 0 while nothing is measured. */
    _Atomic uint64_t lowest_bytes; /* The smallest resident size since the last purge. */
    /* What was allocated but not resident at the last purge, and the large blocks since then. */
    _Atomic uint64_t unfilled_bytes, unchecked_bytes;
    _Atomic uint64_t begun_purges, ended_purges;
    _Atomic uint64_t children_bytes;
    bool (*_Atomic is_exempt)(struct task *task);
};

static struct trim *get_trim(void)
{
    static struct trim trim;
    return &trim;
}

uint64_t mem_trim_read_resident(int statm_fd)
{
    char text[128] = "";
    char *at = pread(statm_fd, text, sizeof text - 1, 0) > 0 ? strchr(text, ' ') : NULL;
    if (!at)
        return 0;
    uint64_t pages = strtoull(at, &at, 10);
    return (pages - strtoull(at, NULL, 10)) * (uint64_t)getpagesize();
}

static uint64_t read_resident_bytes(void)
{
    return mem_trim_read_resident(get_trim()->statm_fd);
}

static uint64_t read_statistic(const char *name)
{
    size_t value = 0, size = sizeof value;
    return mallctl(name, &value, &size, NULL, 0) == 0 ? value : 0;
}

static uint64_t subtract(uint64_t a, uint64_t b)
{
    return a > b ? a - b : 0;
}

/* Returns the size of all allocated blocks except the reserve, which is never touched. */
static uint64_t read_live_bytes(void)
{
    uint64_t epoch = 1;
    mallctl("epoch", NULL, NULL, &epoch, sizeof epoch);
    return subtract(read_statistic("stats.allocated"), RESERVE_BYTES);
}

static void purge(struct trim *trim)
{
    trim->begun_purges++;
    mallctl("arena.4096.purge", NULL, NULL, NULL, 0); /* 4096 is MALLCTL_ARENAS_ALL. */
    trim->ended_purges++;
}

/* Near the limit, asks the allocator if the process with `more_bytes` may have grown by
 * `slack_bytes` since it was last asked. */
static void measure(uint64_t more_bytes, uint64_t slack_bytes)
{
    struct trim *trim = get_trim();
    uint64_t children = trim->children_bytes;
    uint64_t near = subtract(mem_budget_threshold(MEM_PRESSURE_SHRINK) / 10 * 9, children);
    uint64_t resident = read_resident_bytes();
    if (resident < trim->lowest_bytes)
        trim->lowest_bytes = resident;
    uint64_t most = resident + more_bytes + trim->unchecked_bytes;
    if (most + trim->unfilled_bytes > near && most >= trim->lowest_bytes + slack_bytes) {
        trim->unchecked_bytes = 0;
        uint64_t live = read_live_bytes();
        if ((live > resident ? live : resident) + more_bytes > near)
            purge(trim);
        trim->lowest_bytes = resident = read_resident_bytes();
        trim->unfilled_bytes = subtract(live, resident);
    }
    uint64_t filled = trim->lowest_bytes + trim->unfilled_bytes;
    mem_budget_set_resident((filled > resident ? filled : resident) + children);
}

static void measure_exactly(uint64_t more_bytes)
{
    measure(more_bytes, 0);
}

void mem_trim_set_limit(uint64_t limit_bytes)
{
    mem_budget_set_limit(limit_bytes);

    /* A container is charged for all of a huge page, even after most of it was returned. */
    if (get_trim()->statm_fd && limit_bytes < HUGE_PAGES_LIMIT_MIN)
        prctl(PR_SET_THP_DISABLE, 1, 0, 0, 0);
}

void mem_trim_open(uint64_t limit_bytes)
{
    int fd = mallctl ? open("/proc/self/statm", O_RDONLY | O_CLOEXEC) : -1;
    if (fd > 0)
        get_trim()->statm_fd = fd;
    mem_trim_set_limit(limit_bytes);
    if (fd <= 0)
        return;

    mem_budget_set_meter(measure_exactly);
    mem_tag_open();
}

void mem_trim_count_children(int64_t change_bytes)
{
    get_trim()->children_bytes += (uint64_t)change_bytes;
    if (get_trim()->statm_fd)
        measure(0, mem_budget_limit() / PURGES_PER_LIMIT);
}

void mem_trim_set_exemption(bool (*is_exempt)(struct task *task))
{
    get_trim()->is_exempt = is_exempt;
}

/* Many statements can each allocate megabytes before any other fiber gets to react. A statement
 * that takes the process to the brink therefore cancels itself. */
static void stop_at_brink(size_t bytes)
{
    struct task *task = task_running();
    if (task && task->ticket && !task->cancel_code &&
        !mem_budget_stays_below(MEM_PRESSURE_BRINK, bytes) &&
        !(get_trim()->is_exempt && get_trim()->is_exempt(task)))
        task_cancel(task, ERR_OUT_OF_MEMORY, MEM_CANCEL_MESSAGE);
}

int64_t mem_trim_before(size_t bytes)
{
    uint64_t step = mem_budget_limit() / CHECKS_PER_LIMIT;
    if (!get_trim()->statm_fd)
        return STEP_BYTES_MAX;
    step = step < STEP_BYTES_MAX ? step : STEP_BYTES_MAX;
    measure(bytes, step * (CHECKS_PER_LIMIT / PURGES_PER_LIMIT));
    stop_at_brink(bytes);
    /* A block of less than a step stands for the similar ones that were not seen. */
    if (bytes >= BUF_LONG)
        get_trim()->unchecked_bytes += bytes > step ? bytes : step;
    if (mem_budget_pressure() == MEM_PRESSURE_BRINK)
        step = BRINK_STEP_BYTES;
    /* The new block is not resident yet, so it counts toward the next measurement. */
    return bytes < step ? (int64_t)(step - bytes) : 0;
}

/* jemalloc reports an upper bound of its overhead, because it counts pages that were never touched.
 * Only what is resident beyond all live blocks counts, so the overhead hides no uncharged block. */
static uint64_t measure_overhead(uint64_t heap_resident_bytes)
{
    uint64_t ended_purges = get_trim()->ended_purges;
    uint64_t live = read_live_bytes();
    uint64_t idle =
        read_statistic("stats.arenas.4096.tcache_bytes") + mem_budget_used(BUDGET_ALLOCATOR);
    uint64_t beyond = subtract(heap_resident_bytes, subtract(live, idle));
    uint64_t most =
        subtract(read_statistic("stats.resident"), read_statistic("stats.allocated")) + idle;
    /* A purge removes all free pages from the statistics before it returns the first of them. */
    bool is_purging = get_trim()->begun_purges != ended_purges;
    return beyond < most || is_purging ? beyond : most;
}

static void raise_to_accounts(struct mem_usage *usage)
{
    for (enum budget_account account = 0; account < BUDGET_ACCOUNT_COUNT; account++) {
        uint64_t used = mem_budget_used(account);
        usage->bytes[account] = used > usage->bytes[account] ? used : usage->bytes[account];
    }
}

/* Other threads allocate and free meanwhile, so the figures are read before and afterwards. */
struct mem_usage mem_trim_usage(void)
{
    struct mem_usage usage = {0};
    if (!mem_budget_limit())
        return usage;
    uint64_t stacks = usage.bytes[BUDGET_STACKS] = stack_resident_bytes();
    raise_to_accounts(&usage);
    if (!get_trim()->statm_fd)
        return usage;
    uint64_t before = read_resident_bytes(), overhead = measure_overhead(subtract(before, stacks));
    raise_to_accounts(&usage);
    uint64_t after = read_resident_bytes();
    usage.resident_bytes = before < after ? before : after;
    usage.bytes[BUDGET_ALLOCATOR] = overhead;
    return usage;
}
