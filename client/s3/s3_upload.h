/* s3_upload.h: an object of any size, written from front to back, that appears whole or not at all.
 *
 * A small one is one request. A larger one goes in parts, of which one is in memory. Unless the
 * client has a fixed part size, the second half of the 10,000 parts that a store accepts are larger
 * than the first, so that an object can have some terabytes.
 */
#ifndef CAIRN_CLIENT_S3_S3_UPLOAD_H
#define CAIRN_CLIENT_S3_S3_UPLOAD_H

#include "client/s3/s3.h"

enum { S3_UPLOAD_ID_MAX = 1024 };

/* Begins as {.s3 = s3, .key = key}. */
struct s3_upload {
    struct s3 *s3;
    const char *key;
    bool is_unconditional;     /* the store does not know only_if_new; may be kept for the next */
    char id[S3_UPLOAD_ID_MAX]; /* "": no parts lie in the store */
    uint32_t n_parts;
    struct buf part, parts;
};

/* The size of the part with this index, counted from 0. fixed_bytes is that of s3_part_bytes. */
size_t s3_upload_part_bytes(size_t fixed_bytes, uint32_t part_index);
int s3_upload_add(struct s3_upload *u, const void *data, size_t len, struct err *err) MUST_CHECK;
/* Where the store can tell, an object of that key is not replaced. That is no error, since it may
 * be this one, of a try whose answer was lost: the caller looks at what is there. */
int s3_upload_finish(struct s3_upload *u, struct err *err) MUST_CHECK;
/* In any case. Parts of an unfinished one are given up. */
void s3_upload_done(struct s3_upload *u);
/* Gives up the parts that uploads to this key have left: nobody sees them, but they are paid
 * for. */
int s3_upload_tidy(struct s3 *s3, const char *key, struct err *err) MUST_CHECK;

#endif
