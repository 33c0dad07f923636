/* env_uv_key.h: reads the operator's encryption keys from "file:PATH" or "command:LINE"
 * (encryption.md).
 *
 * The text has one key per line, as 64 hex digits. The current key comes first, followed by earlier
 * keys. Empty lines and lines that begin with # are ignored. A command runs in /bin/sh for at most
 * 30 seconds.
 *
 * The function calls the operating system directly and blocks, so a server must run it as a job on
 * a worker thread. Error messages never quote the text or the command, which may contain secrets.
 */
#ifndef CAIRN_BASE_OS_ENV_UV_KEY_H
#define CAIRN_BASE_OS_ENV_UV_KEY_H

#include "base/crypto/aead.h"
#include "base/err.h"

/* Reads the keys from `source`. Every failure is reported as config_file_error (F0000). */
int key_source_read(const char *source, struct operator_keys *out, struct err *err) MUST_CHECK;

#endif
