/* s3_text.h: the text formats of the S3 protocol: URL escaping, credentials files and temporary
 * credentials.
 *
 * The module does no I/O. Responses are untrusted, so an element that is truncated or too long is
 * treated as absent.
 */
#ifndef CAIRN_CLIENT_S3_S3_TEXT_H
#define CAIRN_CLIENT_S3_S3_TEXT_H

#include <time.h>

#include "base/buf.h"

struct s3_credentials {
    char key_id[256], secret[256], token[8192]; /* The session token may be empty. */
    time_t expires_at_s;                        /* It is 0 if the credentials have no known end. */
};

/* Returns true for an HTTP or HTTPS URL without a login, a query and a fragment. Accepts NULL. */
bool s3_url_is_endpoint(const char *url);
/* Returns true if the host of an endpoint ends with `domain`, which begins with a dot. */
bool s3_url_has_domain(const char *url, const char *domain);
/* Appends `text` percent-encoded as SigV4 requires. If `is_path` is true, slashes are not encoded.
 */
void s3_put_escaped(struct buf *out, const char *text, bool is_path);

/* Copies the value of `name` in the section [profile] of an AWS config or credentials file. Returns
 * false and leaves `out` empty if the value is absent, empty or too long. */
bool s3_profile_value(struct buf_reader in, const char *profile, const char *name, char *out,
                      size_t size);
/* Reads the credentials in section [profile] of a file in the format of ~/.aws/credentials. Returns
 * false if the key ID or the secret is missing. */
bool s3_credentials_parse(struct buf_reader in, const char *profile, struct s3_credentials *out);

enum s3_issued { S3_ISSUED_BY_STS, S3_ISSUED_BY_CONTAINER, S3_ISSUED_BY_PROCESS };

/* Reads the XML response of STS, or the JSON of a container's service or a credential_process.
 * Returns false if a required value is missing, or if any is malformed, too long or not printable
 * ASCII. */
bool s3_issued_parse(struct buf_reader in, enum s3_issued format, struct s3_credentials *out);

#endif
