/* cairnctl_ask.h: one question to a node's HTTP port, on a plain blocking socket. */
#ifndef CAIRN_CLIENT_CAIRNCTL_ASK_H
#define CAIRN_CLIENT_CAIRNCTL_ASK_H

#include "base/buf.h"

/* The body of a 200 answer to GET path, NUL-terminated, in `in`'s memory. address: host:port or
 * http://host:port. NULL: `why` says what went wrong, in words for a person. */
const char *ctl_ask(const char *address, const char *path, struct buf *in, char why[200]);
/* Whom to ask, parted by commas: `given` (NULL: none), else $CAIRN_URL, else this machine. */
const char *ctl_ask_urls(const char *given);

#endif
