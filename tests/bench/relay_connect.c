/* relay_connect.c: a preloaded library that sends a node's connections through relay.c.
 *
 * A node tells its peers the address on which it listens, so no option can put a relay between
 * them. With RELAY_PORTS="FIRST LAST OFFSET", a connection to an IPv4 port from FIRST to LAST goes
 * to that port plus OFFSET instead.
 */
#include <arpa/inet.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

/* The function has its own name in C, because glibc declares connect with a transparent union. */
int relay_connect(int fd, const struct sockaddr *address, socklen_t len) __asm__("connect");

int relay_connect(int fd, const struct sockaddr *address, socklen_t len)
{
    char *ports = getenv("RELAY_PORTS");
    struct sockaddr_in in;
    if (!ports || len < sizeof in || address->sa_family != AF_INET)
        return (int)syscall(SYS_connect, fd, address, len);
    long first = strtol(ports, &ports, 10);
    long last = strtol(ports, &ports, 10);
    long offset = strtol(ports, &ports, 10);
    memcpy(&in, address, sizeof in);
    long port = ntohs(in.sin_port);
    if (port >= first && port <= last)
        in.sin_port = htons((uint16_t)(port + offset));
    return (int)syscall(SYS_connect, fd, &in, sizeof in);
}
