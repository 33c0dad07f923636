/* jitter.so: preloaded into a node, it delays a quarter of the wake-ups of each event loop by up to
 * $JITTER_US microseconds. Cores and nodes then finish their work in unusual orders,
 * which exposes races, and tests that depend on an order that SQL leaves open. */
#include <stdlib.h>
#include <sys/epoll.h>
#include <sys/random.h>
#include <unistd.h>

int epoll_wait(int epfd, struct epoll_event *events, int maxevents, int timeout)
{
    int count = epoll_pwait(epfd, events, maxevents, timeout, NULL);
    const char *setting = getenv("JITTER_US");
    unsigned long delay_us_max = setting ? strtoul(setting, NULL, 10) : 0;
    unsigned draw = 0;
    if (count > 0 && delay_us_max > 0 && getrandom(&draw, sizeof draw, 0) > 0 && draw % 4 == 0)
        usleep((useconds_t)(draw / 4 % delay_us_max));
    return count;
}
