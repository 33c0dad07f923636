/* clock.so: a machine whose clock is wrong. Preloaded into a node, it shifts the time of day by the
 * seconds that stand as an 8-byte number in the file $CLOCK_SHIFT, read again at every call.
 * $CLOCK_AHEAD_MS adds a constant number of milliseconds. */
#include <fcntl.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

static const int64_t *shift;
static int64_t ahead_ns;

__attribute__((constructor)) static void open_shift(void)
{
    const char *ahead_ms = getenv("CLOCK_AHEAD_MS");
    ahead_ns = ahead_ms ? strtoll(ahead_ms, NULL, 10) * 1000000 : 0;
    const char *path = getenv("CLOCK_SHIFT");
    int fd = path ? open(path, O_RDONLY | O_CLOEXEC) : -1;
    void *at = fd >= 0 ? mmap(NULL, sizeof *shift, PROT_READ, MAP_SHARED, fd, 0) : MAP_FAILED;
    if (fd >= 0)
        close(fd);
    if (at != MAP_FAILED)
        shift = at;
}

int clock_gettime(clockid_t clock, struct timespec *out)
{
    int rc = (int)syscall(SYS_clock_gettime, clock, out);
    if (!rc && clock == CLOCK_REALTIME && shift)
        out->tv_sec += *(const volatile int64_t *)shift;
    if (!rc && clock == CLOCK_REALTIME) {
        int64_t ns = out->tv_nsec + ahead_ns;
        out->tv_sec += ns / 1000000000;
        out->tv_nsec = ns % 1000000000;
    }
    return rc;
}
