/* relay.c: forwards TCP connections on the loopback interface and delays their data.
 *
 *     relay MICROSECONDS OFFSET PORT...
 *
 * For each PORT, it listens on PORT + OFFSET and forwards to PORT. Data in either direction is held
 * for MICROSECONDS, without limiting the throughput. A process serves each direction of a
 * connection, and ends with the connection or with the relay.
 */
#include <arpa/inet.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <signal.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <time.h>
#include <unistd.h>

enum { PORTS_MAX = 16, CHUNK_BYTES = 16384, CHUNKS_MAX = 512, FIRST_PORT_ARGUMENT = 3 };

struct chunk {
    int64_t due_us;
    ssize_t len; /* 0 marks the end of the stream. */
    char bytes[CHUNK_BYTES];
};

static int64_t clock_us(void)
{
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return (int64_t)now.tv_sec * 1000000 + now.tv_nsec / 1000;
}

/* Copies one direction of a connection until it ends. */
static void forward(int from, int to, int64_t delay_us)
{
    static struct chunk queue[CHUNKS_MAX];
    size_t sent = 0, received = 0;
    for (bool ended = false;;) {
        const struct chunk *first = sent < received ? &queue[sent % CHUNKS_MAX] : NULL;
        int64_t wait_us = first ? first->due_us - clock_us() : 0;
        if (first && wait_us <= 0) {
            if (first->len <= 0 || write(to, first->bytes, (size_t)first->len) != first->len)
                return;
            sent++;
            continue;
        }
        struct timespec timeout = {wait_us / 1000000, wait_us % 1000000 * 1000};
        bool has_room = !ended && received - sent < CHUNKS_MAX;
        struct pollfd input = {.fd = has_room ? from : -1, .events = POLLIN};
        if (ppoll(&input, 1, first ? &timeout : NULL, NULL) <= 0)
            continue;
        struct chunk *last = &queue[received++ % CHUNKS_MAX];
        last->len = read(from, last->bytes, sizeof last->bytes);
        last->due_us = clock_us() + delay_us;
        ended = last->len <= 0;
    }
}

static void start_forwarding(int from, int to, int64_t delay_us)
{
    int on = 1;
    setsockopt(to, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
    pid_t pid = fork();
    if (pid > 0)
        return;
    if (pid == 0) {
        prctl(PR_SET_PDEATHSIG, SIGTERM);
        prctl(PR_SET_TIMERSLACK, 1);
        forward(from, to, delay_us);
    }
    shutdown(to, SHUT_RDWR);
    if (pid == 0)
        _exit(0);
}

/* Returns a socket that listens on the port or is connected to it, or -1. */
static int open_socket(long port, bool listens)
{
    struct sockaddr_in in = {.sin_family = AF_INET,
                             .sin_port = htons((uint16_t)port),
                             .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    const struct sockaddr *address = (const struct sockaddr *)&in;
    int on = 1, fd = socket(AF_INET, SOCK_STREAM, 0);
    if (fd < 0)
        return -1;
    setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
    if (listens ? bind(fd, address, sizeof in) || listen(fd, SOMAXCONN)
                : connect(fd, address, sizeof in)) {
        close(fd);
        return -1;
    }
    return fd;
}

static void accept_connection(int listener, long port, int64_t delay_us)
{
    int client = accept(listener, NULL, NULL);
    if (client < 0)
        return;
    int server = open_socket(port, false);
    if (server >= 0) {
        start_forwarding(client, server, delay_us);
        start_forwarding(server, client, delay_us);
        close(server);
    }
    close(client);
}

int main(int argc, char **argv)
{
    int n_ports = argc - FIRST_PORT_ARGUMENT;
    if (n_ports < 1 || n_ports > PORTS_MAX) {
        fprintf(stderr, "usage: relay MICROSECONDS OFFSET PORT...\n");
        return 2;
    }
    long delay_us = strtol(argv[1], NULL, 10), offset = strtol(argv[2], NULL, 10);
    long ports[PORTS_MAX];
    struct pollfd listeners[PORTS_MAX];
    for (int i = 0; i < n_ports; i++) {
        ports[i] = strtol(argv[FIRST_PORT_ARGUMENT + i], NULL, 10);
        listeners[i] =
            (struct pollfd){.fd = open_socket(ports[i] + offset, true), .events = POLLIN};
        if (listeners[i].fd < 0) {
            fprintf(stderr, "relay: could not listen on port %ld\n", ports[i] + offset);
            return 1;
        }
    }
    signal(SIGCHLD, SIG_IGN);
    signal(SIGPIPE, SIG_IGN);
    while (poll(listeners, (nfds_t)n_ports, -1) > 0)
        for (int i = 0; i < n_ports; i++)
            if (listeners[i].revents)
                accept_connection(listeners[i].fd, ports[i], delay_us);
    perror("relay: poll");
    return 1;
}
