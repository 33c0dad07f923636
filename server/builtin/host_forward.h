/* host_forward.h: decides which built-in functions a proxy session can answer. */
#ifndef CAIRN_SERVER_BUILTIN_HOST_FORWARD_H
#define CAIRN_SERVER_BUILTIN_HOST_FORWARD_H

#include "server/builtin/host_int.h"
#include "server/session/session_forward.h"

/* Calls session_require_origin unless the function gives the same result in a proxy session. */
int host_check_forwarding(const struct host_answer *a, enum host_func func,
                          struct err *err) MUST_CHECK;

#endif
