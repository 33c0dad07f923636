/* s3.c: sends signed S3 requests with libcurl, retries them and translates their errors. */
#include "client/s3/s3.h"

#include <curl/curl.h>
#include <openssl/evp.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#include "base/crypto/base64.h"
#include "base/mem.h"
#include "base/os/web_transfer.h"
#include "client/s3/s3_keys.h"
#include "client/s3/s3_sign.h"
#include "client/s3/s3_xml.h"

enum {
    CONNECT_S = 10,
    SILENCE_S = 30,
    COMPLETION_SILENCE_S = 600,
    PAUSE_MS_MIN = 50,
    PAUSE_MS_MAX = 4000,
    PATIENCE_S = 60,
    /* The number of attempts if the store has never responded, which suggests a wrong endpoint. */
    FIRST_TRIES = 4,
    ANSWER_BYTES_MAX = 8 << 20, /* The most by which a response may exceed the requested range. */
    EQUAL_PART_BYTES = 64 << 20,
};

/* The state of a request that is in progress. */
struct transfer {
    CURL *curl;
    struct web_transfer web;
    struct s3_request *request;
    curl_off_t moved_bytes;
    time_t moved_at_s;
};

struct s3 {
    struct s3_config config;
    struct s3_keys keys;
    const volatile sig_atomic_t *stop;
    bool has_answered;
    CURLM *multi; /* Keeps the connections open between requests. */
    struct transfer transfers[S3_PARALLEL_MAX];
};

static time_t clock_s(void)
{
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return now.tv_sec;
}

/* ---- settings ---- */

static const char *choose(const char *given, const char *variable)
{
    const char *value = given ? given : getenv(variable);
    return value && *value ? value : NULL;
}

static const char *authority_of(const char *endpoint)
{
    return strstr(endpoint, "://") + strlen("://");
}

static int check_virtual_host(const struct s3_config *c, struct err *err)
{
    const char *host = authority_of(c->endpoint);
    if (*host == '[' || strspn(host, "0123456789.") >= strcspn(host, ":/"))
        err_set(err, ERR_INVALID_PARAMETER_VALUE,
                "virtual-host addressing needs a host name in the endpoint, not an IP address");
    else if (c->bucket[strspn(c->bucket, "abcdefghijklmnopqrstuvwxyz0123456789.-")])
        err_set(err, ERR_INVALID_PARAMETER_VALUE, "bucket \"%s\" cannot be part of a host name",
                c->bucket);
    else
        return 0;
    return err_hint(err, "Use --addressing path.");
}

int s3_open(const struct s3_config *config, struct s3 **out, struct err *err)
{
    struct s3_config c = *config;
    c.endpoint = choose(choose(c.endpoint, "AWS_ENDPOINT_URL_S3"), "AWS_ENDPOINT_URL");
    c.region = choose(choose(c.region, "AWS_REGION"), "AWS_DEFAULT_REGION");
    c.region = c.region ? c.region : "us-east-1";
    if (!s3_url_is_endpoint(c.endpoint)) {
        err_set(err, ERR_INVALID_PARAMETER_VALUE, "the object store's endpoint is %s",
                c.endpoint ? "not of the form http(s)://HOST[:PORT]" : "not specified");
        return err_hint(err, "Specify it with --endpoint or AWS_ENDPOINT_URL.");
    }
    if (c.is_virtual_host && check_virtual_host(&c, err))
        return err->code;
    /* Cloudflare R2 requires all parts of an upload but the last to have the same size. */
    if (!c.part_bytes && s3_url_has_domain(c.endpoint, ".r2.cloudflarestorage.com"))
        c.part_bytes = EQUAL_PART_BYTES;
    struct s3 *s3 = mem_zalloc(1, sizeof *s3);
    s3->config = c;
    int rc = s3_keys_init(&s3->keys, c.endpoint, c.region, c.is_quiet, err);
    if (!rc && (curl_global_init(CURL_GLOBAL_DEFAULT) || !(s3->multi = curl_multi_init())))
        rc = err_set(err, ERR_IO_ERROR, "could not initialize libcurl");
    if (rc)
        free(s3);
    else
        *out = s3;
    return rc;
}

const char *s3_get_endpoint(const struct s3 *s3)
{
    return s3->config.endpoint;
}

void s3_close(struct s3 *s3)
{
    if (!s3)
        return;
    for (size_t i = 0; i < S3_PARALLEL_MAX; i++)
        curl_easy_cleanup(s3->transfers[i].curl);
    curl_multi_cleanup(s3->multi);
    curl_global_cleanup();
    free(s3);
}

void s3_persist(struct s3 *s3, const volatile sig_atomic_t *stop)
{
    s3->stop = stop;
}

size_t s3_part_bytes(const struct s3 *s3)
{
    return s3->config.part_bytes;
}

/* ---- one attempt at a request ---- */

PRINTF_LIKE(2, 3) static void add_header(struct transfer *t, const char *format, ...)
{
    char line[sizeof(struct s3_credentials)];
    va_list args;
    va_start(args, format);
    vsnprintf(line, sizeof line, format, args);
    va_end(args);
    t->web.headers = curl_slist_append(t->web.headers, line);
    if (!t->web.headers)
        abort();
}

static void sign_request(const struct s3 *s3, struct transfer *t, const char *host,
                         const char *path)
{
    const struct s3_request *r = t->request;
    struct s3_signed request = {.method = r->method,
                                .host = host,
                                .path = path,
                                .query = r->query ? r->query : "",
                                .body = r->body,
                                .body_len = r->body_len,
                                .region = s3->config.region,
                                .now = time(NULL)};
    struct buf lines = {0};
    s3_sign(&request, &s3->keys.current, &lines);
    for (size_t at = 0; at < lines.len; at += strlen((const char *)lines.data + at) + 1)
        add_header(t, "%s", (const char *)lines.data + at);
    buf_done(&lines);
}

/* Adds a Content-MD5 header. A bucket with Object Lock requires a checksum, and all stores support
 * this one. OpenSSL has no MD5 in FIPS mode, so the header is then omitted, and such a bucket
 * rejects the request with an explanation. */
static void add_checksum(struct transfer *t)
{
    const struct s3_request *r = t->request;
    uint8_t digest[EVP_MAX_MD_SIZE];
    struct buf text = {0};
    unsigned len;
    if (!EVP_Digest(r->body_len ? r->body : "", r->body_len, digest, &len, EVP_md5(), NULL))
        return;
    base64_put(&text, digest, len);
    add_header(t, "Content-MD5: %s", buf_text(&text));
    buf_done(&text);
}

static void set_headers(struct transfer *t)
{
    const struct s3_request *r = t->request;
    if (strcmp(r->method, "PUT") == 0)
        add_checksum(t);
    if (r->len)
        add_header(t, "Range: bytes=%llu-%llu", (unsigned long long)r->at,
                   (unsigned long long)(r->at + r->len - 1));
    if (r->only_if_new)
        add_header(t, "If-None-Match: *");
    if (r->only_if_etag)
        add_header(t, "If-Match: %s", r->only_if_etag);
    if (*r->method == 'P') { /* The method is PUT or POST, so the request has a body. */
        add_header(t, "Content-Type: application/octet-stream");
        curl_easy_setopt(t->curl, CURLOPT_POSTFIELDS, r->body_len ? r->body : "");
        curl_easy_setopt(t->curl, CURLOPT_POSTFIELDSIZE_LARGE, (curl_off_t)r->body_len);
    }
}

/* Appends the request's URL and adds the signature headers. */
static void put_url(const struct s3 *s3, struct transfer *t, struct buf *url)
{
    const struct s3_request *r = t->request;
    const char *endpoint = s3->config.endpoint, *authority = authority_of(endpoint);
    int authority_len = (int)strcspn(authority, "/");
    struct buf host = {0}, path = {0};
    if (s3->config.is_virtual_host)
        buf_printf(&host, "%s.", s3->config.bucket);
    buf_printf(&host, "%.*s", authority_len, authority);
    buf_put_text(&path, authority + authority_len);
    if (!path.len || path.data[path.len - 1] != '/')
        buf_put_u8(&path, '/');
    if (!s3->config.is_virtual_host) {
        s3_put_escaped(&path, s3->config.bucket, false);
        buf_put_text(&path, *r->key ? "/" : "");
    }
    s3_put_escaped(&path, r->key, true);
    buf_printf(url, "%.*s%s%s%s%s", (int)(authority - endpoint), endpoint, buf_text(&host),
               buf_text(&path), r->query ? "?" : "", r->query ? r->query : "");
    curl_easy_setopt(t->curl, CURLOPT_PATH_AS_IS, 1L);
    sign_request(s3, t, buf_text(&host), buf_text(&path));
    buf_done(&host);
    buf_done(&path);
}

/* Aborts a transfer in which no byte has moved for too long. A low transfer rate is not enough,
 * because a store may take minutes to complete an upload and meanwhile sends only occasional
 * spaces, or nothing. */
static int watch_silence(void *arg, curl_off_t to_receive, curl_off_t received, curl_off_t to_send,
                         curl_off_t sent)
{
    struct transfer *t = arg;
    const struct s3_request *r = t->request;
    bool completes = strcmp(r->method, "POST") == 0 && r->body_len;
    if (received + sent != t->moved_bytes) {
        t->moved_bytes = received + sent;
        t->moved_at_s = clock_s();
    }
    return clock_s() - t->moved_at_s > (completes ? COMPLETION_SILENCE_S : SILENCE_S);
}

static void begin_transfer(struct s3 *s3, struct transfer *t, struct s3_request *r)
{
    if (!t->curl && !(t->curl = curl_easy_init()))
        abort();
    t->request = r;
    t->moved_bytes = 0;
    t->moved_at_s = clock_s();
    r->status = 0;
    buf_reset(&r->answer);
    curl_easy_reset(t->curl);

    struct buf url = {0};
    t->web = (struct web_transfer){.ca_file = choose(NULL, "AWS_CA_BUNDLE"),
                                   .timeout_ms = s3->config.is_quiet ? CONNECT_S * 1000L : 0,
                                   .connect_timeout_ms = CONNECT_S * 1000L,
                                   .should_abort = watch_silence,
                                   .context = t,
                                   .answer = &r->answer,
                                   .answer_bytes_max = r->len + ANSWER_BYTES_MAX};
    put_url(s3, t, &url);
    set_headers(t);
    t->web.url = buf_text(&url);
    web_transfer_set_up(&t->web, t->curl, curl_easy_setopt);
    buf_done(&url); /* libcurl has copied it. */

    curl_easy_setopt(t->curl, CURLOPT_CUSTOMREQUEST, r->method);
    if (strcmp(r->method, "HEAD") == 0)
        curl_easy_setopt(t->curl, CURLOPT_NOBODY, 1L);
    curl_easy_setopt(t->curl, CURLOPT_PRIVATE, t);
    curl_multi_add_handle(s3->multi, t->curl);
}

static const char *find_header(const struct transfer *t, const char *name)
{
    struct curl_header *header;
    return curl_easy_header(t->curl, name, 0, CURLH_HEADER, -1, &header) ? "" : header->value;
}

static struct buf_reader read_answer(const struct s3_request *r)
{
    return buf_reader_of(r->answer.data, r->answer.len);
}

/* A truncated response confirms nothing. */
static bool is_confirmed(const struct s3_request *r)
{
    xmlNode *root = s3_xml_parse(read_answer(r));
    bool is_success = root && !s3_xml_find(root, NULL, "Error");
    s3_xml_free(root);
    return is_success;
}

static void take_answer(const struct transfer *t)
{
    struct s3_request *r = t->request;
    time_t written = curl_getdate(find_header(t, "Last-Modified"), NULL);
    time_t now = curl_getdate(find_header(t, "Date"), NULL);
    curl_easy_getinfo(t->curl, CURLINFO_RESPONSE_CODE, &r->status);
    r->status = r->status / 100 == 2 ? S3_OK : r->status;
    /* Completing a multipart upload returns status 200 at once, and reports any error in the body.
     */
    if (r->status == S3_OK && strcmp(r->method, "POST") == 0 && !is_confirmed(r))
        r->status = 500;
    snprintf(r->etag, sizeof r->etag, "%s", find_header(t, "ETag"));
    r->size_bytes = strtoull(find_header(t, "Content-Length"), NULL, 10);
    r->age_s = written < 0 || now < 0 ? -1 : now > written ? now - written : 0;
}

/* Runs `n` requests in parallel and returns libcurl's result for the last one to finish. */
static CURLcode run_transfers(struct s3 *s3, struct s3_request *requests, size_t n)
{
    CURLcode result = CURLE_FAILED_INIT;
    int running, queued;
    for (size_t i = 0; i < n; i++)
        begin_transfer(s3, &s3->transfers[i], &requests[i]);
    while (!curl_multi_perform(s3->multi, &running) && running)
        curl_multi_poll(s3->multi, NULL, 0, 1000, NULL);
    for (const CURLMsg *message; (message = curl_multi_info_read(s3->multi, &queued));) {
        char *transfer;
        curl_easy_getinfo(message->easy_handle, CURLINFO_PRIVATE, &transfer);
        result = message->data.result;
        if (!result)
            take_answer((const struct transfer *)(void *)transfer);
    }
    for (size_t i = 0; i < n; i++) {
        curl_multi_remove_handle(s3->multi, s3->transfers[i].curl);
        curl_slist_free_all(s3->transfers[i].web.headers);
    }
    return result;
}

void s3_try_all(struct s3 *s3, struct s3_request *requests, size_t n)
{
    struct err ignored;
    for (size_t i = 0; i < n; i++)
        requests[i].status = 0;
    for (size_t at = 0; at < n && !s3_keys_prepare(&s3->keys, time(NULL), &ignored);
         at += S3_PARALLEL_MAX)
        run_transfers(s3, requests + at, n - at < S3_PARALLEL_MAX ? n - at : S3_PARALLEL_MAX);
}

/* ---- interpreting responses ---- */

static const char renew_hint[] =
    "Renew the credentials. Their source is asked again after this error.";

static const struct refusal {
    const char *name;
    int code;
    const char *hint;
} refusals[] = {
    {"SignatureDoesNotMatch", ERR_INVALID_AUTHORIZATION_SPECIFICATION,
     "Check that the secret key belongs to this access key, and that the region is that of the "
     "bucket."},
    {"InvalidAccessKeyId", ERR_INVALID_AUTHORIZATION_SPECIFICATION,
     "The object store does not know this access key. Check the key and the endpoint."},
    {"ExpiredToken", ERR_INVALID_AUTHORIZATION_SPECIFICATION, renew_hint},
    {"TokenRefreshRequired", ERR_INVALID_AUTHORIZATION_SPECIFICATION, renew_hint},
    {"InvalidToken", ERR_INVALID_AUTHORIZATION_SPECIFICATION, renew_hint},
    {"AccessDenied", ERR_INVALID_AUTHORIZATION_SPECIFICATION,
     "Reading requires permission to list and get objects. Writing also requires permission to put "
     "and delete them."},
    {"RequestTimeTooSkewed", ERR_IO_ERROR, "Correct the clock of this machine."},
    {"NoSuchBucket", ERR_INVALID_PARAMETER_VALUE, "Create the bucket first."},
    {"PermanentRedirect", ERR_INVALID_PARAMETER_VALUE,
     "Specify the endpoint and the region of the bucket with --endpoint and --region."},
    {"AuthorizationHeaderMalformed", ERR_INVALID_PARAMETER_VALUE,
     "Specify the region of the bucket with --region."},
    {"InvalidPart", ERR_IO_ERROR,
     "If the object store requires parts of equal size, specify their size with --part-size."},
    {"OperationAborted", ERR_CONNECTION_FAILURE, NULL},
    {"IncompleteBody", ERR_CONNECTION_FAILURE, NULL},
    {"BadDigest", ERR_CONNECTION_FAILURE, NULL},
    {"RequestTimeout", ERR_CONNECTION_FAILURE, NULL},
    {"ConditionalRequestConflict", ERR_CONNECTION_FAILURE, NULL},
    {"XAmzContentSHA256Mismatch", ERR_CONNECTION_FAILURE, NULL},
};

static int check_response(const struct s3 *s3, const struct s3_request *r, struct err *err)
{
    char name[80], words[300];
    if (r->status == S3_OK)
        return 0;
    s3_xml_answer_text(read_answer(r), "Code", name, sizeof name);
    s3_xml_answer_text(read_answer(r), "Message", words, sizeof words);
    bool is_conditional = r->only_if_new || r->only_if_etag;
    if ((r->may_be_missing && r->status == S3_NOT_FOUND && strcmp(name, "NoSuchBucket") != 0) ||
        (is_conditional && (r->status == S3_CONDITION_FAILED || r->status == S3_NOT_IMPLEMENTED)))
        return 0;
    bool is_transient = r->status == 408 || r->status == 429 ||
                        (r->status >= 500 && r->status != S3_NOT_IMPLEMENTED);
    struct refusal refusal = {.code = is_transient       ? ERR_CONNECTION_FAILURE
                                      : r->status == 403 ? ERR_INVALID_AUTHORIZATION_SPECIFICATION
                                                         : ERR_IO_ERROR};
    for (size_t i = 0; i < sizeof refusals / sizeof *refusals; i++)
        if (strcmp(refusals[i].name, name) == 0)
            refusal = refusals[i];
    err_set(err, refusal.code, "%s answered %s of s3://%s/%s with status %ld%s%s%s%s",
            s3->config.endpoint, r->method, s3->config.bucket, r->key, r->status, *name ? " " : "",
            name, *words ? ": " : "", words);
    return refusal.hint ? err_hint(err, "%s", refusal.hint) : refusal.code;
}

static int try_once(struct s3 *s3, struct s3_request *r, struct err *err)
{
    CURLcode result = run_transfers(s3, r, 1);
    s3->has_answered |= !result;
    if (!result)
        return check_response(s3, r, err);
    const char *reason = s3->transfers->web.reason;
    const char *why = *reason ? reason : curl_easy_strerror(result);
    if (result == CURLE_PEER_FAILED_VERIFICATION || result == CURLE_SSL_CACERT_BADFILE) {
        err_set(err, ERR_IO_ERROR, "%s is not trusted: %s", s3->config.endpoint, why);
        return err_hint(err, "Set AWS_CA_BUNDLE to a file with the certificates to trust.");
    }
    if (result == CURLE_ABORTED_BY_CALLBACK)
        why = "the connection timed out";
    if (result == CURLE_WRITE_ERROR)
        return err_set(err, ERR_IO_ERROR, "%s sent more data than was requested",
                       s3->config.endpoint);
    return err_set(err, ERR_CONNECTION_FAILURE, "%s does not answer: %s", s3->config.endpoint, why);
}

/* Finds the reason for a failed HEAD request, whose response has no body, by sending a GET for one
 * byte. The GET fails for the same reason and reports it. If the GET succeeds, the failure was
 * transient. */
static int explain_head(struct s3 *s3, const struct s3_request *head, struct err *err)
{
    struct s3_request get = {
        .method = "GET", .key = head->key, .len = 1, .may_be_missing = head->may_be_missing};
    int rc = try_once(s3, &get, err);
    buf_done(&get.answer);
    return rc ? rc
              : err_set(err, ERR_CONNECTION_FAILURE,
                        "%s answered HEAD of s3://%s/%s with status %ld", s3->config.endpoint,
                        s3->config.bucket, head->key, head->status);
}

/* Makes one attempt with current credentials. Sets *may_be_renewed if only a renewal is missing. */
static int try_with_keys(struct s3 *s3, struct s3_request *r, bool *may_be_renewed, struct err *err)
{
    r->status = 0;
    *may_be_renewed = true;
    if (s3_keys_prepare(&s3->keys, time(NULL), err))
        return err->code;
    int rc = try_once(s3, r, err);
    if (rc && rc != ERR_CONNECTION_FAILURE && r->status >= 400 && strcmp(r->method, "HEAD") == 0)
        rc = explain_head(s3, r, err);
    *may_be_renewed = rc && strcmp(err->hint, renew_hint) == 0 && !s3->keys.is_fixed;
    return rc;
}

int s3_ask(struct s3 *s3, struct s3_request *r, struct err *err)
{
    time_t until = 0;
    long pause_ms = PAUSE_MS_MIN;
    bool was_replaced = false;
    for (int tries = 1;; tries++) {
        struct err why;
        bool may_be_renewed;
        int rc = try_with_keys(s3, r, &may_be_renewed, &why);
        if (!rc)
            return 0;
        /* STS issues new credentials at every call, so they are not replaced twice in a row. */
        was_replaced = rc == ERR_INVALID_AUTHORIZATION_SPECIFICATION && r->status &&
                       !was_replaced && s3_keys_replace(&s3->keys, time(NULL));
        if (was_replaced)
            continue;
        until = until ? until : clock_s() + PATIENCE_S;
        bool persists = s3->stop && !*s3->stop;
        bool is_transient = rc == ERR_CONNECTION_FAILURE || (persists && may_be_renewed);
        if (!is_transient || s3->config.is_quiet ||
            (s3->has_answered ? !persists && clock_s() > until : tries >= FIRST_TRIES)) {
            *err = why;
            return rc;
        }
        if (tries == FIRST_TRIES)
            fprintf(stderr, "cairnctl: %s; retrying\n", why.message);
        nanosleep(&(struct timespec){pause_ms / 1000, pause_ms % 1000 * 1000000}, NULL);
        pause_ms = 2 * pause_ms < PAUSE_MS_MAX ? 2 * pause_ms : PAUSE_MS_MAX;
    }
}
