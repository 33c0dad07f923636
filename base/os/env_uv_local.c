/* env_uv_local.c: the Linux implementation of env_local.h. */
#include <linux/inet_diag.h>
#include <linux/netlink.h>
#include <linux/sock_diag.h>
#include <netinet/tcp.h>
#include <pwd.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/os/env_uv_int.h"
#include "base/os/env_uv_proxy.h"
#include "base/runtime/env_local.h"

/* One endpoint of a TCP connection. An IPv4-mapped IPv6 address is stored as IPv4, as in the
 * kernel's tables. */
struct end {
    uint8_t family;
    uint16_t port; /* The port in network byte order. */
    uint32_t address[4];
};

static struct end end_of(const struct sockaddr_storage *address)
{
    const struct sockaddr_in *in = (const struct sockaddr_in *)address;
    const struct sockaddr_in6 *in6 = (const struct sockaddr_in6 *)address;
    if (address->ss_family == AF_INET)
        return (struct end){AF_INET, in->sin_port, {in->sin_addr.s_addr}};
    if (IN6_IS_ADDR_V4MAPPED(&in6->sin6_addr))
        return (struct end){AF_INET, in6->sin6_port, {in6->sin6_addr.s6_addr32[3]}};
    struct end end = {AF_INET6, in6->sin6_port};
    memcpy(end.address, &in6->sin6_addr, sizeof end.address);
    return end;
}

static bool is_loopback(const struct end *end)
{
    return end->family == AF_INET
               ? ntohl(end->address[0]) >> 24 == 127
               : memcmp(end->address, &in6addr_loopback, sizeof end->address) == 0;
}

/* Asks the kernel which user owns the peer's socket, whose local endpoint is `theirs`. Accepts only
 * a connected socket that a process holds open, because the kernel reports root for a closed socket
 * and returns a listener if there is no exact match. Returns false if the owner is unknown. */
static bool find_owner(const struct end *theirs, const struct end *ours, uint32_t *user)
{
    struct {
        struct nlmsghdr head;
        struct inet_diag_req_v2 body;
    } question = {.head = {.nlmsg_len = sizeof question,
                           .nlmsg_type = SOCK_DIAG_BY_FAMILY,
                           .nlmsg_flags = NLM_F_REQUEST},
                  .body = {.sdiag_family = theirs->family,
                           .sdiag_protocol = IPPROTO_TCP,
                           .idiag_states = ~(1u << TCP_LISTEN),
                           .id = {.idiag_sport = theirs->port,
                                  .idiag_dport = ours->port,
                                  .idiag_cookie = {INET_DIAG_NOCOOKIE, INET_DIAG_NOCOOKIE}}}};
    struct {
        struct nlmsghdr head;
        struct inet_diag_msg body;
    } answer;
    memcpy(question.body.id.idiag_src, theirs->address, sizeof theirs->address);
    memcpy(question.body.id.idiag_dst, ours->address, sizeof ours->address);
    int fd = socket(AF_NETLINK, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, NETLINK_SOCK_DIAG);
    if (fd < 0)
        return false;
    struct sockaddr_nl from = {0};
    socklen_t from_len = sizeof from;
    bool answered = send(fd, &question, sizeof question, 0) == sizeof question &&
                    recvfrom(fd, &answer, sizeof answer, 0, (struct sockaddr *)&from, &from_len) ==
                        sizeof answer;
    close(fd);
    if (!answered || from.nl_pid != 0 || answer.head.nlmsg_type != SOCK_DIAG_BY_FAMILY ||
        answer.body.idiag_state == TCP_LISTEN || !answer.body.idiag_inode)
        return false;
    *user = answer.body.idiag_uid;
    return true;
}

static void find_peer(const struct sock *sock, struct local_peer *out)
{
    struct sockaddr_storage own = {0}, other = {0};
    socklen_t own_len = sizeof own, other_len = sizeof other;
    int fd = uv_sock_fd(sock);
    *out = (struct local_peer){0};
    if (env_uv_proxy_is_set(sock) || getsockname(fd, (struct sockaddr *)&own, &own_len) ||
        getpeername(fd, (struct sockaddr *)&other, &other_len))
        return;
    if (own.ss_family == AF_UNIX) {
        struct ucred who = {0};
        socklen_t len = sizeof who;
        out->is_here = true;
        out->has_user = getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &who, &len) == 0;
        out->user = who.uid;
    } else {
        struct end ours = end_of(&own), theirs = end_of(&other);
        out->is_here =
            is_loopback(&theirs) || memcmp(ours.address, theirs.address, sizeof ours.address) == 0;
        out->has_user = out->is_here && find_owner(&theirs, &ours, &out->user);
    }
    out->is_own_user = out->has_user && out->user == geteuid();
}

struct name_job {
    uint32_t user;
    char *out;
    size_t size;
};

static void look_up_user(struct task *task, void *arg)
{
    struct name_job *job = arg;
    struct passwd entry, *found = NULL;
    char room[16 * 1024];
    if (getpwuid_r(job->user, &entry, room, sizeof room, &found) || !found ||
        strlen(found->pw_name) >= job->size)
        found = NULL;
    snprintf(job->out, job->size, "%s", found ? found->pw_name : "");
}

static void find_user_name(struct task *task, uint32_t user, char *out, size_t size)
{
    struct name_job job = {.user = user, .size = size};
    job.out = out;
    job_run(task, look_up_user, &job);
}

static void find_host_name(char *out, size_t size)
{
    if (gethostname(out, size))
        out[0] = 0;
    out[size - 1] = 0;
}

static bool is_private(const char *path)
{
    struct stat st;
    return stat(path, &st) == 0 && !(st.st_mode & (st.st_uid == 0 ? 0037 : 0077));
}

const struct env_local env_uv_local = {.peer = find_peer,
                                       .user_name = find_user_name,
                                       .host_name = find_host_name,
                                       .listen = uv_sock_listen_local,
                                       .is_private = is_private};
