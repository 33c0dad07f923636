/* token.h: the word with which a node is let into a cluster.
 *
 * "cairn1_" and 26 bytes in hex: one word, which a double click selects.
 *
 *     0  u32 good until (seconds since 1970, big endian; 0: made without a cluster)
 *     4  u8[4] random          8  u8[16] key          24  u16 checksum, against slips
 *
 * The first eight bytes are its name and travel in the clear; the key is the pre-shared key of a
 * TLS 1.3 handshake (tls.h) and never travels. A cluster makes keys as an HMAC of the name under
 * its authority's key, so each node knows every token without being told.
 */
#ifndef CAIRN_BASE_CRYPTO_TOKEN_H
#define CAIRN_BASE_CRYPTO_TOKEN_H

#include "base/buf.h"

enum { TOKEN_NAME_BYTES = 8, TOKEN_KEY_BYTES = 16, TOKEN_TEXT_BYTES = 60, TOKEN_LIFE_S = 3600 };

struct token {
    uint8_t name[TOKEN_NAME_BYTES];
    uint8_t key[TOKEN_KEY_BYTES];
};

/* For nodes that are to form a cluster. */
void token_make_first(struct token *out);
/* For a node that is to join the cluster with this secret. */
void token_make(const struct buf *secret, int64_t until_s, struct token *out);
/* Fills in the key that belongs to the name. False: no cluster's token, or its time is over. */
bool token_complete(const struct buf *secret, int64_t now_s, struct token *token);

void token_format(const struct token *token, char out[TOKEN_TEXT_BYTES]);
/* Blanks may follow the word. False: it is none. */
bool token_parse(const char *text, struct token *out);

#endif
