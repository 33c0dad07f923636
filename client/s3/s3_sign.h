/* s3_sign.h: computes AWS Signature Version 4. The module does no I/O.
 *
 * libcurl can also sign requests, but its behavior differs between versions. From 8.14 on, it
 * refuses to sign a path that must be sent unchanged, and it alters a plus sign in a query.
 */
#ifndef CAIRN_CLIENT_S3_S3_SIGN_H
#define CAIRN_CLIENT_S3_S3_SIGN_H

#include <time.h>

#include "client/s3/s3_text.h"

/* The parts of a request to sign, exactly as they are sent. */
struct s3_signed {
    const char *method, *host;
    const char *path;  /* The escaped path, including its leading slash. */
    const char *query; /* The escaped query string, sorted by name, or "" if there is none. */
    const void *body;
    size_t body_len;
    const char *region;
    time_t now;
};

/* Appends the signed headers and the Authorization header to `headers`. Each header ends with a
 * zero byte. */
void s3_sign(const struct s3_signed *request, const struct s3_credentials *credentials,
             struct buf *headers);

#endif
