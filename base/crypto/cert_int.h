/* cert_int.h: between PEM text and OpenSSL's objects, for cert.c and tls.c. */
#ifndef CAIRN_BASE_CRYPTO_CERT_INT_H
#define CAIRN_BASE_CRYPTO_CERT_INT_H

#include <openssl/x509v3.h>

#include "base/crypto/cert.h"

/* NULL: there is none, or it is damaged or wants a passphrase. The caller frees what he gets. */
EVP_PKEY *cert_read_key(const struct buf *pem);
X509 *cert_read(const struct buf *pem, uint32_t index);
/* As RFC 2253 writes it. */
void cert_name_text(const X509_NAME *name, char *out, size_t size);
/* In decimal; "" for one that is longer than RFC 5280 allows. */
void cert_serial_text(const X509 *cert, char out[CERT_SERIAL_BYTES]);

#endif
