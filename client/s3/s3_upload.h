/* s3_upload.h: uploads an object of any size sequentially. The object appears completely or not at
 * all.
 *
 * A small object takes one request. A larger one is sent as a multipart upload, with one part in
 * memory at a time. A store accepts at most 10,000 parts. Unless the client has a fixed part size,
 * the parts after the first 5,000 grow, so that an object can reach several terabytes.
 */
#ifndef CAIRN_CLIENT_S3_S3_UPLOAD_H
#define CAIRN_CLIENT_S3_S3_UPLOAD_H

#include "client/s3/s3.h"

enum { S3_UPLOAD_ID_MAX = 1024 };

/* The state of one upload. Initialize it as {.s3 = s3, .key = key}. */
struct s3_upload {
    struct s3 *s3;
    const char *key;
    /* The store does not support only_if_new. This may be kept for the next upload. */
    bool is_unconditional;
    char id[S3_UPLOAD_ID_MAX]; /* The ID of the multipart upload, or "" if none is in progress. */
    uint32_t n_parts;
    struct buf part, parts;
};

/* Returns the size of the part with the given index, counted from 0. `fixed_bytes` is the result of
 * s3_part_bytes. */
size_t s3_upload_part_bytes(size_t fixed_bytes, uint32_t part_index);
int s3_upload_add(struct s3_upload *u, const void *data, size_t len, struct err *err) MUST_CHECK;
/* Completes the upload. If the store supports conditional writes, an existing object with the same
 * key is not replaced. That is not an error, because the object may come from an earlier attempt
 * whose response was lost. The caller must check which object is there. */
int s3_upload_finish(struct s3_upload *u, struct err *err) MUST_CHECK;
/* Frees the upload's memory and aborts it if it is unfinished. Call this after every upload. */
void s3_upload_done(struct s3_upload *u);
/* Aborts all unfinished multipart uploads to keys that begin with `prefix` and have no further
 * slash. Their parts are invisible, but are still billed. */
int s3_upload_tidy(struct s3 *s3, const char *prefix, struct err *err) MUST_CHECK;

#endif
