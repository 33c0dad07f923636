/* host_forward.h: decides which built-in functions a proxy session can answer. */
#ifndef CAIRN_SERVER_BUILTIN_HOST_FORWARD_H
#define CAIRN_SERVER_BUILTIN_HOST_FORWARD_H

#include "server/builtin/host_int.h"
#include "server/session/session_forward.h"

/* Calls session_require_origin unless the function gives the same result in a proxy session. */
int host_check_forwarding(const struct host_answer *a, enum host_func func,
                          struct err *err) MUST_CHECK;
/* Returns the address of the session's client, or of the node to which it is connected. */
const char *host_address(const struct session *s, bool of_server);
/* Makes the node to which the session's client is connected read its settings file again. */
void host_ask_reload(const struct session *s);

#endif
