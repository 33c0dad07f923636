/* env_uv_key.h: the operator's keys, from "file:PATH" or "command:LINE" (encryption.md).
 *
 * The text is lines of 64 hex digits: the key in use, then those that were. Empty lines and lines
 * that begin with # do not count. A command runs in /bin/sh, for half a minute at most.
 *
 * Asks the operating system itself and blocks: a server calls it in a job. No error quotes the
 * text, or a command, which may hold a secret.
 */
#ifndef CAIRN_BASE_OS_ENV_UV_KEY_H
#define CAIRN_BASE_OS_ENV_UV_KEY_H

#include "base/crypto/aead.h"
#include "base/err.h"

/* F0000 for all that goes wrong. */
int key_source_read(const char *source, struct operator_keys *out, struct err *err) MUST_CHECK;

#endif
