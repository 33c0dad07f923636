/* env_uv_trim.c: implements mem_trim.h on the operating system and jemalloc. */
#include <fcntl.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/mem_budget.h"
#include "base/os/mem_trim.h"

/* jemalloc's control function. The symbol is weak, so it is NULL if jemalloc is not linked. */
extern int mallctl(const char *name, void *old, size_t *old_len, void *new_value, size_t new_len)
    __attribute__((weak));

enum { CHECKS_PER_LIMIT = 256, PURGES_PER_LIMIT = 64, STEP_BYTES_MAX = 32 << 20 };

/* The trimming state, which is global because the process has a single allocator. */
struct trim {
    _Atomic int statm_fd;          /* 0 while nothing is measured. */
    _Atomic uint64_t lowest_bytes; /* The smallest resident size since the last purge. */
};

static struct trim *get_trim(void)
{
    static struct trim trim;
    return &trim;
}

/* Returns the resident memory that is not backed by files, or 0 if it cannot be read. */
static uint64_t read_resident_bytes(void)
{
    char text[128] = "";
    char *at = pread(get_trim()->statm_fd, text, sizeof text - 1, 0) > 0 ? strchr(text, ' ') : NULL;
    if (!at)
        return 0;
    uint64_t pages = strtoull(at, &at, 10);
    return (pages - strtoull(at, NULL, 10)) * (uint64_t)getpagesize();
}

/* Near the limit, purges if the process with `more_bytes` has grown by `slack_bytes`. */
static void measure(uint64_t more_bytes, uint64_t slack_bytes)
{
    struct trim *trim = get_trim();
    uint64_t resident = read_resident_bytes();
    if (resident < trim->lowest_bytes)
        trim->lowest_bytes = resident;
    if (resident + more_bytes > mem_budget_threshold(MEM_PRESSURE_SHRINK) / 10 * 9 &&
        resident + more_bytes >= trim->lowest_bytes + slack_bytes) {
        mallctl("arena.4096.purge", NULL, NULL, NULL, 0); /* 4096 is MALLCTL_ARENAS_ALL. */
        trim->lowest_bytes = resident = read_resident_bytes();
    }
    mem_budget_set_resident(resident);
}

static void measure_exactly(uint64_t more_bytes)
{
    measure(more_bytes, 0);
}

void mem_trim_open(uint64_t limit_bytes)
{
    int fd = mallctl ? open("/proc/self/statm", O_RDONLY | O_CLOEXEC) : -1;
    mem_budget_set_limit(limit_bytes);
    if (fd <= 0)
        return;
    get_trim()->statm_fd = fd;
    mem_budget_set_meter(measure_exactly);
}

int64_t mem_trim_before(size_t bytes)
{
    uint64_t step = mem_budget_limit() / CHECKS_PER_LIMIT;
    if (!get_trim()->statm_fd)
        return STEP_BYTES_MAX;
    step = step < STEP_BYTES_MAX ? step : STEP_BYTES_MAX;
    measure(bytes, step * (CHECKS_PER_LIMIT / PURGES_PER_LIMIT));
    /* The new block is not resident yet, so it counts toward the next measurement. */
    return bytes < step ? (int64_t)(step - bytes) : 0;
}
