/* s3.h: a client for one bucket of an S3-compatible object store. Requests are signed with SigV4.
 *
 * Invariants:
 * 1. The client contacts only the configured endpoint and source of credentials (s3_keys.h). There
 *    is no default endpoint, and redirects are not followed.
 * 2. The signature covers the body, so the store rejects a body that was corrupted in transit.
 * 3. Transient failures (no response, 5xx, 429) are retried with exponential backoff. A request may
 *    therefore be executed twice, and must be idempotent.
 *
 * A client belongs to one thread. Its functions report these errors:
 * - connection_failure (08006) if the store does not respond or stays busy for too long.
 * - invalid_authorization_specification (28000) for missing or rejected credentials.
 * - invalid_parameter_value (22023) for a wrong endpoint or bucket.
 * - io_error (58030) for any other error from the store.
 */
#ifndef CAIRN_CLIENT_S3_S3_H
#define CAIRN_CLIENT_S3_S3_H

#include <signal.h>

#include "base/buf.h"
#include "base/err.h"

struct s3_config {
    const char *endpoint, *region; /* If NULL, the value is taken from the environment. */
    const char *bucket;
    bool is_virtual_host; /* The bucket name goes in the host name instead of the path. */
    /* The size of every part of an upload, or 0 to choose sizes automatically. */
    size_t part_bytes;
    /* Try each request once and print nothing. This suits requests that are repeated soon anyway.
     */
    bool is_quiet;
};

enum { S3_OK = 200, S3_NOT_FOUND = 404, S3_CONDITION_FAILED = 412, S3_NOT_IMPLEMENTED = 501 };
enum { S3_PARALLEL_MAX = 32 };

struct s3_request {
    /* The HTTP method and the unescaped object key. An empty key addresses the bucket. */
    const char *method, *key;
    const char *query; /* The escaped query string, sorted by name, with "=" after every name. */
    const void *body;
    size_t body_len;
    uint64_t at, len; /* If `len` is not 0, request only this byte range of the object. */
    /* Do not overwrite an object. S3_CONDITION_FAILED and S3_NOT_IMPLEMENTED are then not errors.
     */
    bool only_if_new;
    /* Replace the object only if it has this ETag. The same statuses are then not errors. */
    const char *only_if_etag;
    bool may_be_missing; /* Do not treat the status S3_NOT_FOUND as an error. */

    /* The remaining fields hold the response. */
    long status;       /* The HTTP status. All 2xx statuses are reported as S3_OK. */
    struct buf answer; /* The response body, which the caller frees. */
    char etag[200];
    uint64_t size_bytes; /* The object's size, in the response to HEAD. */
    int64_t age_s;       /* The object's age by the store's own clock, or -1 if unknown. */
};

struct s3;

/* Creates a client without sending a request. The strings in `config` must outlive the client. */
int s3_open(const struct s3_config *config, struct s3 **out, struct err *err) MUST_CHECK;
/* Returns the endpoint in effect, which may come from the environment. */
const char *s3_get_endpoint(const struct s3 *s3);
void s3_close(struct s3 *s3);
/* Makes the client retry transient failures for as long as *stop is 0. It then also waits for its
 * source to renew expired credentials. */
void s3_persist(struct s3 *s3, const volatile sig_atomic_t *stop);

/* Returns the size that all parts of an upload must have, or 0 if their sizes may differ. */
size_t s3_part_bytes(const struct s3 *s3);

/* Sends a request, retries it after transient failures, and stores the response in *request. */
int s3_ask(struct s3 *s3, struct s3_request *request, struct err *err) MUST_CHECK;
/* Sends `n` requests, up to S3_PARALLEL_MAX at a time, without retries. The caller checks the
 * status of each. */
void s3_try_all(struct s3 *s3, struct s3_request *requests, size_t n);

#endif
