/* env_uv_proxy.h: marks a socket of the real machine as one that a proxy has opened. */
#ifndef CAIRN_BASE_OS_ENV_UV_PROXY_H
#define CAIRN_BASE_OS_ENV_UV_PROXY_H

#include "base/runtime/env.h"

/* Makes env_uv_local report the peer as remote and its user as unknown. Unless `client` is empty,
 * sock_peer returns it from now on. The socket must have no TLS, and cannot be moved afterwards. */
void env_uv_proxy_set(struct sock *sock, const char *client);
bool env_uv_proxy_is_set(const struct sock *sock);

#endif
