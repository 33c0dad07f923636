/* env_local.h: facilities of the local machine: the operating system user at the other end of a
 * local connection, the host name, and Unix sockets.
 *
 * This interface is separate from struct env because only a real machine provides it. A node
 * without it does not trust any connection because of its origin.
 */
#ifndef CAIRN_BASE_RUNTIME_ENV_LOCAL_H
#define CAIRN_BASE_RUNTIME_ENV_LOCAL_H

#include "base/runtime/env.h"

/* The text that sock_peer returns for a connection through a Unix socket. */
#define LOCAL_PEER "[local]"

struct local_peer {
    bool is_here;     /* The peer is on this machine, so the traffic never leaves it. */
    bool has_user;    /* The kernel reported which user owns the peer's socket. */
    bool is_own_user; /* The peer's user is the one that this process runs as. */
    uint32_t user;
};

struct env_local {
    /* Identifies the peer of a socket by asking the kernel, without waiting. `sock` must be a plain
     * socket of the env, so use tls_underlying_sock for a TLS socket. */
    void (*peer)(const struct sock *sock, struct local_peer *out);
    /* Stores the name of a user ID in `out`, or "" if it has none. Waits for the system's user
     * database. */
    void (*user_name)(struct task *task, uint32_t user, char *out, size_t size);
    void (*host_name)(char *out, size_t size);
    /* Listens on a Unix socket to which any user with access to its directory may connect. Replaces
     * a stale socket file. The file is removed when the listener is closed. */
    int (*listen)(struct task *task, const char *path, struct listener **out, struct err *err);
    /* Returns true if only the file's owner has access to it. A file owned by root may also be
     * readable by its group. */
    bool (*is_private)(const char *path);
};

extern const struct env_local env_uv_local;

#endif
