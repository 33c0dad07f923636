/* s3_text.h: the texts of the S3 protocol: names in URLs, elements of answers, files of
 * credentials.
 *
 * Pure. An answer is anybody's bytes: what is cut short or too long counts as not there.
 */
#ifndef CAIRN_CLIENT_S3_S3_TEXT_H
#define CAIRN_CLIENT_S3_S3_TEXT_H

#include <stdbool.h>

#include "base/buf.h"

struct s3_credentials {
    char key_id[256], secret[256], token[8192]; /* the token may be empty */
};

/* Percent-encoded as signatures want it; in a path, slashes stay. */
void s3_put_escaped(struct buf *out, const char *text, bool is_path);

/* The content of the next element of that name, which has no attributes; `in` goes on behind it. */
bool s3_xml_next(struct buf_reader *in, const char *name, struct buf_reader *content);
/* That of the first such element as text, its entities resolved. False: `out` is empty. */
bool s3_xml_text(struct buf_reader in, const char *name, char *out, size_t size);

/* From the section [profile] of a file like ~/.aws/credentials. False: it has no key and secret. */
bool s3_credentials_parse(struct buf_reader in, const char *profile, struct s3_credentials *out);

#endif
