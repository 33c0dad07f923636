/* s3_sign.h: AWS Signature Version 4.
 *
 * libcurl can sign requests too, but its versions disagree on how: from 8.14 on it refuses to sign
 * a path that must be sent unchanged, and it alters a plus sign in a query. Pure.
 */
#ifndef CAIRN_CLIENT_S3_S3_SIGN_H
#define CAIRN_CLIENT_S3_S3_SIGN_H

#include <time.h>

#include "client/s3/s3_text.h"

/* A request exactly as it is sent. */
struct s3_signed {
    const char *method, *host;
    const char *path;  /* escaped, with its leading slash */
    const char *query; /* escaped and sorted by name; "" if there is none */
    const void *body;
    size_t body_len;
    const char *region;
    time_t now;
};

/* Appends the signed headers and the Authorization header. Each ends with a zero byte. */
void s3_sign(const struct s3_signed *request, const struct s3_credentials *credentials,
             struct buf *headers);

#endif
