/* cert.h: an authority, and the certificates it signs.
 *
 * Keys are ECDSA P-256 and signatures use SHA-256: channel binding needs a signature with a hash of
 * its own, which rules out Ed25519, and drivers disagree on RSA-PSS. Everything is PEM text, as it
 * lies in files; the cryptography is OpenSSL's. No clock and no files: callers bring both.
 *
 * Who somebody is stands in a URI among the certificate's alternative names:
 *
 *     cairn:node                     a node that has no number yet
 *     cairn:<cluster>/node/<number>  that node of that cluster
 *
 * A client's certificate has the role as its common name, and is good for clients alone.
 *
 * Fails: CONFIG_FILE_ERROR with OpenSSL's reason.
 */
#ifndef CAIRN_BASE_CRYPTO_CERT_H
#define CAIRN_BASE_CRYPTO_CERT_H

#include "base/buf.h"
#include "base/err.h"

enum {
    CERT_DAY_S = 24 * 3600,
    CERT_AUTHORITY_DAYS = 3650,
    CERT_NODE_DAYS = 90,
    CERT_CLIENT_DAYS = 365,
    CERT_EARLY_S = CERT_DAY_S, /* valid from so long before it was made: clocks differ */
    CERT_SERIAL_BYTES = 52,
};

/* A private key and its certificate; further certificates may follow that one. */
struct cert_pair {
    struct buf cert, key;
};
void cert_pair_done(struct cert_pair *pair);

struct cert_wish {
    const char *common_name;
    const char *uri;   /* of a node; NULL: a client */
    const char *hosts; /* of a node: names and addresses, parted by commas */
    int64_t now_s;     /* since 1970 */
    int64_t days;
};

MUST_CHECK int cert_make_authority(int64_t now_s, struct cert_pair *out, struct err *err);
/* A new key, and a certificate for it. Signs with the one of authority->cert that its key fits. */
MUST_CHECK int cert_issue(const struct cert_pair *authority, const struct cert_wish *wish,
                          struct cert_pair *out, struct err *err);

struct cert_facts {
    char subject[200], hosts[400], serial[CERT_SERIAL_BYTES];
    int64_t from_s, until_s;
    bool is_authority;
};
/* Of the certificate number `index` in the text; false: there are not so many. */
bool cert_describe(const struct buf *pem, uint32_t index, struct cert_facts *out);

/* A list of serial numbers has them in decimal, as pg_stat_ssl does, parted by commas or blanks. */
bool cert_serials_are_valid(const char *list);
bool cert_serials_have(const char *list, const char *serial);

/* Sets err to "`what`: OpenSSL's reason", and empties the thread's queue of those. */
int cert_fail(struct err *err, enum err_code code, const char *what);

#endif
