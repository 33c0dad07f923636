/* env_local.h: what the system knows of its own machine: who is at the other end of a connection
 * within it, its name, sockets that are files.
 *
 * Beside the env, since only a real machine has it: a node without one trusts nobody for where he
 * comes from.
 */
#ifndef CAIRN_BASE_RUNTIME_ENV_LOCAL_H
#define CAIRN_BASE_RUNTIME_ENV_LOCAL_H

#include "base/runtime/env.h"

/* sock_peer of a connection through a Unix socket. */
#define LOCAL_PEER "[local]"

struct local_peer {
    bool is_here;     /* its bytes never leave the machine */
    bool has_user;    /* the kernel has said whose socket that is */
    bool is_own_user; /* whom this process runs as */
    uint32_t user;
};

struct env_local {
    /* Of an env's own socket (tls_carrier). Asks the kernel; does not wait. */
    void (*peer)(const struct sock *sock, struct local_peer *out);
    /* "": it has none. Waits for the system's directory of users. */
    void (*user_name)(struct task *task, uint32_t user, char *out, size_t size);
    void (*host_name)(char *out, size_t size);
    /* A Unix socket that every user may reach who gets to its directory. Replaces one that nobody
     * listens at; the file goes with the listener. */
    int (*listen)(struct task *task, const char *path, struct listener **out, struct err *err);
    /* May none but its owner, or the group of a file of root's, read it? */
    bool (*is_private)(const char *path);
};

extern const struct env_local env_uv_local;

#endif
