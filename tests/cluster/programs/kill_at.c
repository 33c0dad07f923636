/* kill_at.so: preloaded into a node, it kills the node just before its Nth write, sync or deletion
 * of a table file or of the manifest. N is $KILL_AT. Only operations count that happen while the
 * file $KILL_ARMED exists. */
#include <limits.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <unistd.h>

static void count_path(const char *path)
{
    static _Atomic long count;
    const char *at = getenv("KILL_AT"), *armed = getenv("KILL_ARMED");
    if (at && armed && (strstr(path, "sst/") || strstr(path, "manifest/")) &&
        access(armed, F_OK) == 0 && ++count == strtol(at, NULL, 10))
        (void)raise(SIGKILL);
}

static void count_descriptor(int fd)
{
    char link[32], path[PATH_MAX] = {0};
    (void)snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
    if (readlink(link, path, sizeof path - 1) > 0)
        count_path(path);
}

ssize_t pwritev(int fd, const struct iovec *iovec, int count, off_t offset)
{
    count_descriptor(fd);
    return syscall(SYS_pwritev, fd, iovec, count, offset, 0L);
}

int fdatasync(int fildes)
{
    count_descriptor(fildes);
    return (int)syscall(SYS_fdatasync, fildes);
}

int unlinkat(int fd, const char *name, int flag)
{
    count_path(name);
    return (int)syscall(SYS_unlinkat, fd, name, flag);
}
