/* network.c: a process that emulates the network between the nodes.
 *
 *     network N   creates the tun devices wire1 to wireN, prints "up", and forwards packets
 *
 * The host on wire n must have an IPv4 address that ends in n. Standard input accepts these
 * commands:
 *
 *     delay US       delays each packet by US microseconds
 *     loss PERMILLE  drops that share of the packets
 *     cut A B        drops all packets from A to B, where 0 means any node
 *     mend           removes all faults
 *
 * The process exits at end of input, which removes the devices.
 */
#include <fcntl.h>
#include <linux/if_tun.h>
#include <net/if.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <time.h>
#include <unistd.h>

#include "base/mem.h"
#include "base/prng.h"

enum { WIRES_MAX = 8, PACKET_BYTES_MAX = 65536, IP_HEAD_BYTES = 20, BURST = 64, QUEUE = 1 << 16 };

struct packet {
    uint64_t due_us;
    int to;
    size_t len;
    uint8_t *bytes;
};

struct faults {
    long delay_us, loss_permille;
    bool cut[WIRES_MAX + 1][WIRES_MAX + 1];
};

struct network {
    int n_wires;
    struct pollfd fds[WIRES_MAX + 1]; /* Entry 0 is standard input, and entry n is wire n. */
    struct faults faults;
    struct prng prng;
    struct packet queue[QUEUE]; /* Delayed packets in arrival order. They are never reordered. */
    size_t first, count;
};

static uint64_t clock_us(void)
{
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return (uint64_t)now.tv_sec * 1000000 + (uint64_t)now.tv_nsec / 1000;
}

static int open_wire(int n)
{
    struct ifreq request = {.ifr_flags = IFF_TUN | IFF_NO_PI};
    int fd = open("/dev/net/tun", O_RDWR | O_NONBLOCK | O_CLOEXEC);
    snprintf(request.ifr_name, sizeof request.ifr_name, "wire%d", n);
    if (fd < 0 || ioctl(fd, TUNSETIFF, &request)) {
        perror("network: /dev/net/tun");
        exit(1);
    }
    return fd;
}

/* Writes a packet to a wire. If the wire is down or full, the packet is lost, as on a real network.
 */
static bool deliver(const struct network *net, int to, const uint8_t *bytes, size_t len)
{
    return write(net->fds[to].fd, bytes, len) > 0;
}

static void carry_from(struct network *net, int from)
{
    static uint8_t bytes[PACKET_BYTES_MAX];
    const struct faults *f = &net->faults;
    ssize_t len;
    for (int i = 0; i < BURST && (len = read(net->fds[from].fd, bytes, sizeof bytes)) > 0; i++) {
        int to = len >= IP_HEAD_BYTES && bytes[0] >> 4 == 4 ? bytes[IP_HEAD_BYTES - 1] : 0;
        if (!to || to > net->n_wires || f->cut[from][to] || f->cut[from][0] || f->cut[0][to] ||
            (long)prng_below(&net->prng, 1000) < f->loss_permille || net->count == QUEUE)
            continue;
        if (!f->delay_us && !net->count) {
            deliver(net, to, bytes, (size_t)len);
            continue;
        }
        struct packet *p = &net->queue[(net->first + net->count++) % QUEUE];
        *p = (struct packet){clock_us() + (uint64_t)f->delay_us, to, (size_t)len,
                             memcpy(mem_alloc((size_t)len), bytes, (size_t)len)};
    }
}

/* Delivers the packets that are due. Returns the microseconds until the next one, or one second if
 * the queue is empty. */
static uint64_t deliver_due(struct network *net)
{
    for (; net->count; net->first = (net->first + 1) % QUEUE, net->count--) {
        struct packet *p = &net->queue[net->first];
        uint64_t now = clock_us();
        if (p->due_us > now)
            return p->due_us - now;
        deliver(net, p->to, p->bytes, p->len);
        free(p->bytes);
    }
    return 1000000;
}

static bool run_command(struct faults *f)
{
    char line[80], *rest;
    if (!fgets(line, sizeof line, stdin))
        return false;
    long a = strtol(line + strcspn(line, " "), &rest, 10), b = strtol(rest, NULL, 10);
    if (strncmp(line, "delay ", 6) == 0 && a >= 0)
        f->delay_us = a;
    else if (strncmp(line, "loss ", 5) == 0)
        f->loss_permille = a;
    else if (strncmp(line, "cut ", 4) == 0 && a >= 0 && a <= WIRES_MAX && b >= 0 && b <= WIRES_MAX)
        f->cut[a][b] = true;
    else if (strcmp(line, "mend\n") == 0)
        *f = (struct faults){0};
    else
        return fprintf(stderr, "network: not understood: %s", line) < 0;
    return true;
}

int main(int argc, char **argv)
{
    static struct network net;
    net.n_wires = argc == 2 ? (int)strtol(argv[1], NULL, 10) : 0;
    if (net.n_wires < 1 || net.n_wires > WIRES_MAX) {
        fprintf(stderr, "usage: network 1..%d\n", WIRES_MAX);
        return 2;
    }
    prng_init(&net.prng, 1);
    for (int n = 0; n <= net.n_wires; n++)
        net.fds[n] = (struct pollfd){.fd = n ? open_wire(n) : STDIN_FILENO, .events = POLLIN};
    setvbuf(stdin, NULL, _IONBF, 0); /* Disable buffering so that poll() sees all pending input. */
    puts("up");
    fflush(stdout);
    do {
        uint64_t us = deliver_due(&net);
        struct timespec pause = {(time_t)(us / 1000000), (long)(us % 1000000) * 1000};
        ppoll(net.fds, (nfds_t)net.n_wires + 1, &pause, NULL);
        for (int n = 1; n <= net.n_wires; n++)
            if (net.fds[n].revents)
                carry_from(&net, n);
    } while (!net.fds[0].revents || run_command(&net.faults));
    return 0;
}
