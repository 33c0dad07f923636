/* env_uv_trim.c: implements mem_trim.h on the operating system and jemalloc. */
#include <fcntl.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/os/mem_trim.h"

/* jemalloc's control function. The symbol is weak, so it is NULL if jemalloc is not linked. */
extern int mallctl(const char *name, void *old, size_t *old_len, void *new_value, size_t new_len)
    __attribute__((weak));

enum { CHECKS_PER_LIMIT = 32 };

/* The trimming state, which is global because the process has a single allocator. */
struct trim {
    _Atomic uint64_t limit_bytes;
    _Atomic uint64_t unchecked_bytes;
};

static struct trim *get_trim(void)
{
    static struct trim trim;
    return &trim;
}

void mem_trim_open(uint64_t limit_bytes)
{
    atomic_store(&get_trim()->limit_bytes, mallctl ? limit_bytes : 0);
}

/* Returns the resident set size of the process, or 0 if it cannot be read. */
static uint64_t read_resident_bytes(void)
{
    char text[128] = "";
    int fd = open("/proc/self/statm", O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return 0;
    const char *second = read(fd, text, sizeof text - 1) > 0 ? strchr(text, ' ') : NULL;
    close(fd);
    return second ? strtoull(second, NULL, 10) * (uint64_t)sysconf(_SC_PAGESIZE) : 0;
}

void mem_trim_before(size_t bytes)
{
    struct trim *trim = get_trim();
    uint64_t limit = atomic_load_explicit(&trim->limit_bytes, memory_order_relaxed);
    if (!limit ||
        atomic_fetch_add_explicit(&trim->unchecked_bytes, bytes, memory_order_relaxed) + bytes <
            limit / CHECKS_PER_LIMIT)
        return;
    atomic_store_explicit(&trim->unchecked_bytes, 0, memory_order_relaxed);
    if (read_resident_bytes() + bytes > limit / 8 * 5)
        mallctl("arena.4096.purge", NULL, NULL, NULL, 0); /* 4096 is MALLCTL_ARENAS_ALL. */
}
