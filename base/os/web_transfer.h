/* web_transfer.h: sets up a libcurl handle for one HTTP request.
 *
 * Certificates are always verified, redirects are not followed, and libcurl uses no signals.
 */
#ifndef CAIRN_BASE_OS_WEB_TRANSFER_H
#define CAIRN_BASE_OS_WEB_TRANSFER_H

#include <curl/curl.h>

#include "base/buf.h"

/* Only `url`, `answer` and `answer_bytes_max` are required. */
struct web_transfer {
    const char *url;
    const char *form; /* The body of a POST, or NULL for a GET. */
    struct curl_slist *headers;
    const char *ca_file; /* Trusted certificates, in addition to the system's directory of them. */
    bool trusts_only_ca_file;
    bool is_direct; /* The request ignores the proxy variables. */
    long timeout_ms, connect_timeout_ms;
    curl_xferinfo_callback should_abort; /* It is called with `context` at least once a second. */
    void *context;

    struct buf *answer;
    size_t answer_bytes_max;      /* A longer answer fails with CURLE_WRITE_ERROR. */
    char reason[CURL_ERROR_SIZE]; /* libcurl's explanation of a failure, which may be empty. */
};

/* Sets the options of a new or reset handle, which uses `t` until the request ends. `set` is
 * curl_easy_setopt, which the clients link and the server loads at first use. Returns libcurl's
 * error if an option cannot be set. The handle then has no URL, so a request with it fails. */
CURLcode web_transfer_set_up(struct web_transfer *t, CURL *handle,
                             CURLcode (*set)(CURL *, CURLoption, ...));

#endif
