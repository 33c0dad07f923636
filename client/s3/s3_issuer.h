/* s3_issuer.h: obtains temporary credentials from STS, a container's service or a command.
 *
 * Each function makes one attempt, which is limited in time and size, and follows no redirect.
 * s3_keys.h lists the errors and what they may contain. The caller has initialized libcurl.
 */
#ifndef CAIRN_CLIENT_S3_S3_ISSUER_H
#define CAIRN_CLIENT_S3_S3_ISSUER_H

#include "base/err.h"
#include "client/s3/s3_text.h"

/* Returns an environment variable, or NULL if it is unset or empty. */
const char *s3_issuer_variable(const char *name);
/* Appends up to 1 MB of a file to `out`. Returns 0 or an errno value. */
int s3_issuer_read_file(const char *path, struct buf *out);

struct s3_web_identity {
    const char *token_path, *role, *session;
    const char *store_endpoint, *region;
};

/* Appends the URL of STS. It is AWS_ENDPOINT_URL_STS, or else the regional service if the store is
 * Amazon's, or else AWS_ENDPOINT_URL. A token for another store thus never goes to Amazon. */
int s3_issuer_find_sts(const struct s3_web_identity *identity, struct buf *url,
                       struct err *err) MUST_CHECK;
/* Exchanges the token for credentials with AssumeRoleWithWebIdentity. */
int s3_issuer_ask_sts(const struct s3_web_identity *identity, struct s3_credentials *out,
                      struct err *err) MUST_CHECK;

bool s3_issuer_has_container(void);
/* Appends the URL of the container's service. The relative URI takes precedence over the full one.
 * Without TLS, the host must be a loopback address or the agent of ECS or EKS. */
int s3_issuer_find_container(struct buf *url, struct err *err) MUST_CHECK;
int s3_issuer_ask_container(struct s3_credentials *out, struct err *err) MUST_CHECK;

/* Runs a credential_process with the shell, without input. Its standard error is discarded. */
int s3_issuer_run_process(const char *command, struct s3_credentials *out,
                          struct err *err) MUST_CHECK;

#endif
