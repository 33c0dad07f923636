/* s3.h: requests to one bucket of an S3-compatible store, signed with SigV4.
 *
 * Invariants
 * 1. Only the endpoint that was given is spoken to: there is no default, no redirection is
 *    followed, and credentials come from the environment or a file.
 * 2. The signature covers the body, so the store refuses one that was damaged on the way.
 * 3. What may pass (no answer, 5xx, 429) is tried again, ever more slowly. So a request may be
 *    carried out twice, and must be one that can be.
 *
 * A client belongs to one thread. Fails: 08006 the store does not answer or is busy for too long,
 * 28000 credentials, 22023 endpoint or bucket, 58030 anything else that it refuses.
 */
#ifndef CAIRN_CLIENT_S3_S3_H
#define CAIRN_CLIENT_S3_S3_H

#include <signal.h>

#include "base/buf.h"
#include "base/err.h"

struct s3_config {
    const char *endpoint, *region; /* NULL: from the environment */
    const char *bucket;
    bool is_virtual_host; /* the bucket is named in the host, not in the path */
    size_t part_bytes;    /* of every part of an upload; 0: chosen automatically */
    bool is_quiet;        /* one try, and no word: for what is done again soon anyway */
};

enum { S3_OK = 200, S3_NOT_FOUND = 404, S3_CONDITION_FAILED = 412, S3_NOT_IMPLEMENTED = 501 };
enum { S3_PARALLEL_MAX = 32 };

struct s3_request {
    const char *method, *key; /* the key as it is; "": the bucket */
    const char *query;        /* escaped, sorted by name, each with "=" */
    const void *body;
    size_t body_len;
    uint64_t at, len;    /* len > 0: these bytes of the object */
    bool only_if_new;    /* may end with S3_CONDITION_FAILED or S3_NOT_IMPLEMENTED */
    bool may_be_missing; /* may end with S3_NOT_FOUND */

    /* The answer. */
    long status;       /* S3_OK for any success */
    struct buf answer; /* the caller frees it */
    char etag[200];
    uint64_t size_bytes; /* of HEAD */
    int64_t age_s;       /* of the object, by the store's own clock; -1: it does not say */
};

struct s3;

/* The configuration's texts are borrowed. Nothing is sent yet. */
int s3_open(const struct s3_config *config, struct s3 **out, struct err *err) MUST_CHECK;
void s3_close(struct s3 *s3);
/* From now on it never gives up while *stop is 0. It also waits for an expired token to be renewed
 * in the credentials file. */
void s3_persist(struct s3 *s3, const volatile sig_atomic_t *stop);

/* The size that all parts of an upload must have, or 0 if they may differ. */
size_t s3_part_bytes(const struct s3 *s3);

int s3_ask(struct s3 *s3, struct s3_request *request, struct err *err) MUST_CHECK;
/* Up to S3_PARALLEL_MAX at once, each tried once: its status says how it went. */
void s3_try_all(struct s3 *s3, struct s3_request *requests, size_t n);

#endif
