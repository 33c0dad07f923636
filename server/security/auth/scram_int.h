/* scram_int.h: what the two sides of SCRAM share. */
#ifndef CAIRN_SERVER_SECURITY_AUTH_SCRAM_INT_H
#define CAIRN_SERVER_SECURITY_AUTH_SCRAM_INT_H

#include "server/security/auth/scram.h"

void scram_sign(const uint8_t *key, size_t key_len, const void *data, size_t len,
                uint8_t out[SCRAM_KEY_BYTES]);
/* Computes all keys from the verifier's salt and iterations. It must run as a worker job. */
void scram_derive_keys(const char *password, struct scram_verifier *v,
                       uint8_t client_key[SCRAM_KEY_BYTES]);
/* Reads the attribute "name=value," at *at, advances *at past it and returns the value. Returns
 * NULL if a different attribute is there. */
const char *scram_take_attribute(const char **at, char name, size_t *len);

#endif
