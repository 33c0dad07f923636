/* web_request.h: makes one HTTP request with libcurl, which is loaded at first use.
 *
 * Each request has a thread of its own, so a server that hangs occupies no core and no worker. The
 * caller must bound the number of requests. HTTPS is always verified, plain HTTP is allowed only to
 * the loopback interface, and redirects are not followed. Requests to other hosts use the proxy
 * that the environment variables https_proxy and no_proxy select.
 */
#ifndef CAIRN_BASE_OS_WEB_REQUEST_H
#define CAIRN_BASE_OS_WEB_REQUEST_H

#include "base/buf.h"
#include "base/runtime/task.h"

enum web_url_kind { WEB_URL_REFUSED, WEB_URL_HTTPS, WEB_URL_LOOPBACK_HTTP };

struct web_request {
    const char *url;
    const char *ca_file;       /* The trusted certificates, or NULL for those of the system. */
    const char *form;          /* The URL-encoded body of a POST, or NULL for a GET. */
    const char *authorization; /* The value of the Authorization header, or NULL. */
    uint32_t timeout_ms;
    size_t answer_bytes_max;
};

/* Classifies a URL. One with a user name, a fragment or unprintable characters is refused. */
enum web_url_kind web_url_classify(const char *url);
/* Runs a request from a fiber, sets *status and appends the answer's body. Any HTTP status is a
 * result. Fails with connection_failure (08006), or with io_error (58030) if libcurl is missing. A
 * canceled request ends within about a second. */
MUST_CHECK int web_request_run(struct task *task, const struct web_request *request, long *status,
                               struct buf *body, struct err *err);

#endif
