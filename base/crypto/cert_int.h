/* cert_int.h: conversions between PEM text and OpenSSL objects, shared by cert.c and tls.c. */
#ifndef CAIRN_BASE_CRYPTO_CERT_INT_H
#define CAIRN_BASE_CRYPTO_CERT_INT_H

#include <openssl/x509v3.h>

#include "base/crypto/cert.h"

/* Parse the private key, or the certificate at position `index`, from PEM text. They return NULL if
 * the object is missing, corrupt or protected by a passphrase. The caller frees the result. */
EVP_PKEY *cert_read_key(const struct buf *pem);
X509 *cert_read(const struct buf *pem, uint32_t index);
/* Formats a distinguished name as specified in RFC 2253. */
void cert_name_text(const X509_NAME *name, char *out, size_t size);
/* Formats the certificate's serial number in decimal. Writes "" if the number is longer than RFC
 * 5280 allows. */
void cert_serial_text(const X509 *cert, char out[CERT_SERIAL_BYTES]);

#endif
