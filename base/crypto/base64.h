/* base64.h: the base64 encoding of RFC 4648, with padding. */
#ifndef CAIRN_BASE_CRYPTO_BASE64_H
#define CAIRN_BASE_CRYPTO_BASE64_H

#include "base/buf.h"
#include "base/err.h"

/* Appends the encoding of at most 1 GB, without line breaks. */
void base64_put(struct buf *out, const void *data, size_t len);
/* Appends the decoded bytes, and skips white space. Invalid text fails with the errors of
 * PostgreSQL's decode(), which OpenSSL's decoder cannot tell apart. */
int base64_decode(const uint8_t *p, uint32_t len, struct buf *out, struct err *err) MUST_CHECK;

#endif
