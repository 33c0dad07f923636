/* web_request.c: calls libcurl on a thread of its own. */
#include "base/os/web_request.h"

#include <arpa/inet.h>
#include <curl/curl.h>
#include <stdio.h>
#include <string.h>

#include "base/os/shared_object.h"
#include "base/os/web_transfer.h"
#include "base/runtime/core.h"

enum { URL_BYTES_MAX = 2048 };

#define CURL_FUNCTIONS(X)                                                                          \
    X(global_init)                                                                                 \
    X(easy_init)                                                                                   \
    X(easy_setopt)                                                                                 \
    X(easy_perform)                                                                                \
    X(easy_getinfo)                                                                                \
    X(easy_strerror)                                                                               \
    X(easy_cleanup)                                                                                \
    X(slist_append)                                                                                \
    X(slist_free_all)

struct library {
#define DECLARE(name) typeof(curl_##name) *(name);
    CURL_FUNCTIONS(DECLARE)
#undef DECLARE
};

struct transfer {
    const struct web_request *request;
    struct task *waiter;
    struct core_msg done_message;
    bool is_done; /* Only the waiter's core uses it. */
    _Atomic bool is_canceled;
    struct web_transfer web;
    long status;
    struct buf body;
    struct err err;
};

/* ---- URLs ---- */

/* `authority` is a host with an optional port. libcurl never asks the resolver for "localhost". */
static bool is_loopback(const char *authority)
{
    char host[INET_ADDRSTRLEN];
    struct in_addr address;
    size_t len = strncmp(authority, "[::1]", 5) == 0 ? 5 : strcspn(authority, ":/?");
    const char *rest = authority + len;
    if (*rest == ':')
        rest += 1 + strspn(rest + 1, "0123456789");
    if (len >= sizeof host || !strchr("/?", *rest))
        return false;
    snprintf(host, sizeof host, "%.*s", (int)len, authority);
    return strcmp(host, "localhost") == 0 || strcmp(host, "[::1]") == 0 ||
           (inet_pton(AF_INET, host, &address) == 1 && ntohl(address.s_addr) >> 24 == 127);
}

enum web_url_kind web_url_classify(const char *url)
{
    bool is_https = strncmp(url, "https://", 8) == 0;
    if ((!is_https && strncmp(url, "http://", 7) != 0) || strlen(url) > URL_BYTES_MAX)
        return WEB_URL_REFUSED;
    for (const char *at = url; *at; at++)
        if ((uint8_t)*at <= ' ' || (uint8_t)*at > '~' || strchr("\"#<>\\", *at))
            return WEB_URL_REFUSED;
    const char *authority = strchr(url, '/') + 2;
    size_t len = strcspn(authority, "/?");
    if (!len || memchr(authority, '@', len))
        return WEB_URL_REFUSED;
    if (is_https)
        return WEB_URL_HTTPS;
    return is_loopback(authority) ? WEB_URL_LOOPBACK_HTTP : WEB_URL_REFUSED;
}

/* ---- the request's thread ---- */

/* The library is never unloaded. Loading and initializing it again only increases two counters. */
static int load_library(struct library *curl, struct err *err)
{
    struct shared_object *object;
    bool is_complete = true;
    if (shared_object_open((const char *[]){"libcurl.so.4"}, 1, false, &object, err))
        return err->code;
#define FIND(name)                                                                                 \
    is_complete &= (curl->name = shared_object_symbol(object, "curl_" #name)) != NULL;
    CURL_FUNCTIONS(FIND)
#undef FIND
    /* The initialization is thread-safe since version 7.84. */
    if (!is_complete || curl->global_init(CURL_GLOBAL_DEFAULT))
        return err_set(err, ERR_IO_ERROR, "could not initialize libcurl");
    return 0;
}

static int check_canceled(void *arg, curl_off_t to_receive, curl_off_t received, curl_off_t to_send,
                          curl_off_t sent)
{
    struct transfer *transfer = arg;
    return atomic_load(&transfer->is_canceled);
}

static CURLcode perform(const struct library *curl, struct transfer *transfer)
{
    const struct web_request *request = transfer->request;
    struct buf line = {0};
    CURL *handle = curl->easy_init();
    struct curl_slist *headers = curl->slist_append(NULL, "Accept: application/json");
    transfer->web = (struct web_transfer){.url = request->url,
                                          .form = request->form,
                                          .headers = headers,
                                          .ca_file = request->ca_file,
                                          .trusts_only_ca_file = true,
                                          .is_direct = is_loopback(strchr(request->url, '/') + 2),
                                          .timeout_ms = request->timeout_ms,
                                          .should_abort = check_canceled,
                                          .context = transfer,
                                          .answer = &transfer->body,
                                          .answer_bytes_max = request->answer_bytes_max};

    CURLcode code = handle && headers
                        ? web_transfer_set_up(&transfer->web, handle, curl->easy_setopt)
                        : CURLE_OUT_OF_MEMORY;
    if (!code && request->authorization) {
        buf_printf(&line, "Authorization: %s", request->authorization);
        code = curl->slist_append(headers, buf_text(&line)) ? CURLE_OK : CURLE_OUT_OF_MEMORY;
    }
    if (!code) {
        curl->easy_setopt(handle, CURLOPT_USERAGENT, "Cairn");
#if LIBCURL_VERSION_NUM >= 0x075700
        /* Without this option, the time limit does not end the wait for a resolver that hangs. */
        curl->easy_setopt(handle, CURLOPT_QUICK_EXIT, 1L);
#endif
        code = curl->easy_perform(handle);
        curl->easy_getinfo(handle, CURLINFO_RESPONSE_CODE, &transfer->status);
    }
    curl->easy_cleanup(handle);
    curl->slist_free_all(headers);
    buf_done(&line);
    return code;
}

static void wake_waiter(struct core *core, struct core_msg *message)
{
    struct transfer *transfer = container_of(message, struct transfer, done_message);
    transfer->is_done = true;
    task_wake(transfer->waiter);
}

static void run_transfer(struct task *task, void *arg)
{
    struct transfer *transfer = arg;
    const struct web_request *request = transfer->request;
    struct library curl = {0};
    const char *reason = transfer->web.reason;
    CURLcode code = load_library(&curl, &transfer->err) ? CURLE_OK : perform(&curl, transfer);
    if (code == CURLE_WRITE_ERROR)
        err_set(&transfer->err, ERR_CONNECTION_FAILURE,
                "the answer of %.200s is larger than %zu bytes", request->url,
                request->answer_bytes_max);
    else if (code)
        err_set(&transfer->err, ERR_CONNECTION_FAILURE, "the request to %.200s failed: %s",
                request->url, *reason ? reason : curl.easy_strerror(code));
    core_post(transfer->waiter->core, &transfer->done_message, wake_waiter);
}

/* ---- the calling fiber ---- */

int web_request_run(struct task *task, const struct web_request *request, long *status,
                    struct buf *body, struct err *err)
{
    struct transfer transfer = {.request = request, .waiter = task};
    struct lane *lane;
    if (web_url_classify(request->url) == WEB_URL_REFUSED ||
        (request->authorization && strpbrk(request->authorization, "\r\n")))
        return err_set(err, ERR_CONNECTION_FAILURE, "the request is malformed or is not secure");
    if (task_check(task, err) || lane_open(task->env, "web", &lane, err))
        return err->code;
    lane_post(lane, run_transfer, &transfer);
    while (!transfer.is_done && task_park(task, TASK_FOREVER) != PARK_CANCELED)
        continue;
    atomic_store(&transfer.is_canceled, true);
    while (!transfer.is_done)
        task_park_always(task);
    lane_close(task, lane);
    int rc = task_check(task, err);
    if (!rc && (rc = transfer.err.code))
        *err = transfer.err;
    if (!rc) {
        *status = transfer.status;
        buf_put(body, transfer.body.data, transfer.body.len);
    }
    buf_done(&transfer.body);
    return rc;
}
