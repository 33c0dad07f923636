#include "client/cairnctl/cairnctl_ask.h"

#include <curl/curl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#include "base/os/web_transfer.h"

enum { PATIENCE_S = 3, ORDER_PATIENCE_S = 40, NEEDS_ROLE = 401, NEEDS_TLS = 426 };

const char *ctl_ask_urls(const char *given)
{
    const char *env = getenv("CAIRN_URL");
    return given ? given : env && *env ? env : "http://127.0.0.1:7480";
}

/* What libpq would take: the variable, or else the file in ~/.postgresql. NULL: neither. */
static const char *find_file(const char *variable, const char *name, char path[512])
{
    const char *given = getenv(variable), *home = getenv("HOME");
    if (given && *given)
        return given;
    snprintf(path, 512, "%s/.postgresql/%s", home ? home : "", name);
    return access(path, R_OK) == 0 ? path : NULL;
}

static void set_credentials(CURL *curl)
{
    char path[512];
    const char *user = getenv("PGUSER"), *password = getenv("PGPASSWORD");
    curl_easy_setopt(curl, CURLOPT_SSLCERT, find_file("PGSSLCERT", "postgresql.crt", path));
    curl_easy_setopt(curl, CURLOPT_SSLKEY, find_file("PGSSLKEY", "postgresql.key", path));
    if (!password)
        return;
    curl_easy_setopt(curl, CURLOPT_USERNAME, user && *user ? user : "cairn");
    curl_easy_setopt(curl, CURLOPT_PASSWORD, password);
}

/* Whoever sits in between could play an insecure node, and be given the password at "its" SQL port.
 */
static bool must_verify(void)
{
    const char *mode = getenv("PGSSLMODE"), *authority = getenv("PGSSLROOTCERT");
    return (mode && strncmp(mode, "verify-", 7) == 0) ||
           (authority && *authority && (getenv("PGPASSWORD") || getenv("PGSSLCERT")));
}

static void explain(CURL *curl, CURLcode code, const char *text, char why[CTL_WHY_BYTES])
{
    long system_error = 0;
    curl_easy_getinfo(curl, CURLINFO_OS_ERRNO, &system_error);
    if (code == CURLE_PEER_FAILED_VERIFICATION)
        snprintf(why, CTL_WHY_BYTES, "%.120s (set PGSSLROOTCERT to the cluster's ca.crt)", text);
    else
        snprintf(why, CTL_WHY_BYTES, "%.190s",
                 code == CURLE_OPERATION_TIMEDOUT                ? "the request timed out"
                 : code == CURLE_COULDNT_CONNECT && system_error ? strerror((int)system_error)
                 : code == CURLE_URL_MALFORMAT ? "the address is not of the form http://host:port"
                 : code == CURLE_UNSUPPORTED_PROTOCOL || code == CURLE_GOT_NOTHING
                     ? "the response is not from a Cairn node"
                     : text);
}

/* A password goes over TLS alone, and past no proxy. */
static void send_request(const char *host, struct ctl_question *q, struct buf *in)
{
    char url[600], ca_path[512];
    CURL *curl = curl_easy_init();
    struct curl_slist *headers = curl_slist_append(NULL, "X-Cairn: cairnctl");
    snprintf(url, sizeof url, "%s://%.*s%s", q->has_tls ? "https" : "http", (int)strcspn(host, "/"),
             host, q->path);
    buf_reset(in);
    struct web_transfer web = {.url = url,
                               .form = q->is_order ? "" : NULL,
                               .headers = headers,
                               .ca_file = find_file("PGSSLROOTCERT", "root.crt", ca_path),
                               .trusts_only_ca_file = true,
                               .is_direct = true,
                               .timeout_ms = (q->is_order ? ORDER_PATIENCE_S : PATIENCE_S) * 1000L,
                               .connect_timeout_ms = PATIENCE_S * 1000L,
                               .answer = in,
                               .answer_bytes_max = SIZE_MAX};
    web_transfer_set_up(&web, curl, curl_easy_setopt);
    if (q->has_tls)
        set_credentials(curl);
    CURLcode code = curl_easy_perform(curl);
    q->status = 0;
    q->has_handshake_failed = code == CURLE_SSL_CONNECT_ERROR;
    q->has_bad_certificate = code == CURLE_PEER_FAILED_VERIFICATION ||
                             code == CURLE_SSL_CACERT_BADFILE || code == CURLE_SSL_CERTPROBLEM;
    if (code == CURLE_OK)
        curl_easy_getinfo(curl, CURLINFO_RESPONSE_CODE, &q->status);
    else
        explain(curl, code, web.reason, q->why);
    curl_easy_cleanup(curl);
    curl_slist_free_all(headers);
}

const char *ctl_ask(const char *address, struct ctl_question *q, struct buf *in)
{
    const char *scheme_end = strstr(address, "://"), *host = scheme_end ? scheme_end + 3 : address;
    bool is_https = strncasecmp(address, "https://", 8) == 0;
    q->has_tls = is_https || (!q->stays_plain && (q->has_tls || must_verify()));
    q->status = 0;
    snprintf(q->why, sizeof q->why, "the address is not of the form http://host:port");
    if (!memchr(host, ':', strcspn(host, "/")) || memchr(host, '@', strcspn(host, "/")) ||
        (scheme_end && !is_https && strncasecmp(address, "http://", 7) != 0))
        return NULL;
    send_request(host, q, in);
    q->is_guarded = q->status == NEEDS_ROLE || q->status == NEEDS_TLS;
    if (q->is_guarded && !q->has_tls && !q->stays_plain) {
        q->has_tls = true;
        send_request(host, q, in);
    }
    if (q->status == 200)
        return buf_text(in);
    if (q->status == NEEDS_ROLE || q->status == 403 || q->status == 409 || q->status == 503)
        snprintf(q->why, sizeof q->why, "%.*s%s", (int)strcspn(buf_text(in), "\n"), buf_text(in),
                 q->status == NEEDS_ROLE ? " (set PGUSER and PGPASSWORD)" : "");
    else if (q->status)
        snprintf(q->why, sizeof q->why, "the response is not from a Cairn node");
    return NULL;
}
