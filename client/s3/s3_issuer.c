/* s3_issuer.c: the requests and the command that return temporary credentials. */
#include "client/s3/s3_issuer.h"

#include <arpa/inet.h>
#include <ctype.h>
#include <curl/curl.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/os/child_process.h"
#include "base/os/web_transfer.h"
#include "client/s3/s3_xml.h"

enum { FILE_BYTES_MAX = 1 << 20, ANSWER_BYTES_MAX = 64 << 10, REQUEST_S = 10, PROCESS_S = 60 };

#define RELATIVE_URI "AWS_CONTAINER_CREDENTIALS_RELATIVE_URI"
#define FULL_URI "AWS_CONTAINER_CREDENTIALS_FULL_URI"
#define ERR_REFUSED ERR_INVALID_AUTHORIZATION_SPECIFICATION

const char *s3_issuer_variable(const char *name)
{
    const char *value = getenv(name);
    return value && *value ? value : NULL;
}

int s3_issuer_read_file(const char *path, struct buf *out)
{
    FILE *file = fopen(path, "re");
    if (!file)
        return errno;
    buf_reserve(out, FILE_BYTES_MAX);
    out->len += fread(out->data + out->len, 1, FILE_BYTES_MAX, file);
    int failure = ferror(file) ? EIO : 0;
    fclose(file);
    return failure;
}

/* Reads a token from the file `path`, or takes `text` if the path is NULL. */
static int read_token(const char *path, const char *text, struct buf *out, struct err *err)
{
    int failure = path ? s3_issuer_read_file(path, out) : 0;
    if (failure)
        return err_set(err, ERR_REFUSED, "could not read the token file \"%s\": %s", path,
                       strerror(failure));
    if (!path && text)
        buf_put_text(out, text);
    while (out->len && isspace(out->data[out->len - 1]))
        out->len--;
    if (out->len && out->len <= ANSWER_BYTES_MAX && strcspn(buf_text(out), "\r\n") == out->len)
        return 0;
    return err_set(err, ERR_REFUSED, "the token in %s is empty, too long or not a single line",
                   path ? path : "AWS_CONTAINER_AUTHORIZATION_TOKEN");
}

/* ---- HTTP ---- */

struct exchange {
    const char *service; /* Its name in errors. */
    struct buf url, token;
    struct buf form;   /* The body of a POST request, or empty for GET. */
    struct buf header; /* One more header, or empty. */
    bool is_direct;    /* Ignore the proxy variables. */
    long status;
    struct buf answer;
};

static void release_exchange(struct exchange *x)
{
    buf_done(&x->url);
    buf_done(&x->token);
    buf_done(&x->form);
    buf_done(&x->header);
    buf_done(&x->answer);
}

static int send_request(struct exchange *x, struct err *err)
{
    struct curl_slist header = {.data = (char *)buf_text(&x->header)};
    CURL *curl = curl_easy_init();
    if (!curl)
        return err_set(err, ERR_IO_ERROR, "could not initialize libcurl");

    struct web_transfer web = {.url = buf_text(&x->url),
                               .form = x->form.len ? buf_text(&x->form) : NULL,
                               .headers = x->header.len ? &header : NULL,
                               .ca_file = s3_issuer_variable("AWS_CA_BUNDLE"),
                               .is_direct = x->is_direct,
                               .timeout_ms = REQUEST_S * 1000L,
                               .answer = &x->answer,
                               .answer_bytes_max = ANSWER_BYTES_MAX};
    web_transfer_set_up(&web, curl, curl_easy_setopt);
    CURLcode result = curl_easy_perform(curl);
    curl_easy_getinfo(curl, CURLINFO_RESPONSE_CODE, &x->status);
    curl_easy_cleanup(curl);

    if (result == CURLE_PEER_FAILED_VERIFICATION || result == CURLE_SSL_CACERT_BADFILE) {
        err_set(err, ERR_REFUSED, "%s is not trusted: %s", x->service, curl_easy_strerror(result));
        return err_hint(err, "Set AWS_CA_BUNDLE to a file with the certificates to trust.");
    }
    if (result == CURLE_WRITE_ERROR)
        return err_set(err, ERR_REFUSED, "%s sent more than 64 kB", x->service);
    return result ? err_set(err, ERR_CONNECTION_FAILURE, "%s does not answer: %s", x->service,
                            curl_easy_strerror(result))
                  : 0;
}

static bool is_busy(long status)
{
    return status == 408 || status == 429 || status >= 500;
}

static struct buf_reader read_answer(const struct exchange *x)
{
    return buf_reader_of(x->answer.data, x->answer.len);
}

/* ---- web identity ---- */

int s3_issuer_find_sts(const struct s3_web_identity *identity, struct buf *url, struct err *err)
{
    static const char *const domains[] = {".amazonaws.com", ".amazonaws.com.cn"};
    const char *given = s3_issuer_variable("AWS_ENDPOINT_URL_STS"), *region = identity->region;
    for (size_t i = 0; !given && i < sizeof domains / sizeof *domains; i++) {
        if (!s3_url_has_domain(identity->store_endpoint, domains[i]))
            continue;
        if (region[strspn(region, "abcdefghijklmnopqrstuvwxyz0123456789-")])
            return err_set(err, ERR_REFUSED, "\"%s\" is not the name of a region", region);
        buf_printf(url, "https://sts.%s%s", region, domains[i]);
        return 0;
    }
    given = given ? given : s3_issuer_variable("AWS_ENDPOINT_URL");
    if (!given || !s3_url_is_endpoint(given)) {
        err_set(err, ERR_REFUSED, "the endpoint of STS, which a web identity needs, is %s",
                given ? "not of the form http(s)://HOST[:PORT]" : "not specified");
        return err_hint(err, "Specify it with AWS_ENDPOINT_URL_STS.");
    }
    buf_put_text(url, given);
    return 0;
}

/* Copies an element of an error response, unless it quotes a part of the token. */
static void copy_harmless(const struct exchange *x, const char *name, char *out, size_t size)
{
    enum { PART_BYTES = 12 };
    size_t len = x->token.len < PART_BYTES ? x->token.len : PART_BYTES;
    s3_xml_answer_text(read_answer(x), name, out, size);
    for (const char *at = out; strlen(at) >= len; at++) {
        if (memmem(x->token.data, x->token.len, at, len)) {
            *out = 0;
            return;
        }
    }
}

static int explain_sts_refusal(struct exchange *x, const char *role, struct err *err)
{
    char name[80], words[300];
    copy_harmless(x, "Code", name, sizeof name);
    copy_harmless(x, "Message", words, sizeof words);
    bool is_transient = is_busy(x->status) || strcmp(name, "IDPCommunicationError") == 0 ||
                        strcmp(name, "Throttling") == 0;
    err_set(err, is_transient ? ERR_CONNECTION_FAILURE : ERR_REFUSED,
            "STS at %s answered the web identity for role %s with status %ld%s%s%s%s",
            buf_text(&x->url), role, x->status, *name ? " " : "", name, *words ? ": " : "", words);
    return is_transient ? err->code
                        : err_hint(err, "Check that the token is current, and that the role trusts "
                                        "its issuer, subject and audience.");
}

int s3_issuer_ask_sts(const struct s3_web_identity *identity, struct s3_credentials *out,
                      struct err *err)
{
    struct exchange x = {.service = "STS"};
    int rc = s3_issuer_find_sts(identity, &x.url, err);
    if (!rc)
        rc = read_token(identity->token_path, NULL, &x.token, err);
    if (!rc) {
        buf_put_text(&x.form, "Action=AssumeRoleWithWebIdentity&Version=2011-06-15&RoleArn=");
        s3_put_escaped(&x.form, identity->role, false);
        buf_put_text(&x.form, "&RoleSessionName=");
        s3_put_escaped(&x.form, identity->session, false);
        buf_put_text(&x.form, "&WebIdentityToken=");
        s3_put_escaped(&x.form, buf_text(&x.token), false);
        rc = send_request(&x, err);
        if (rc)
            err_detail(err, "Its endpoint is %s.", buf_text(&x.url));
    }
    if (!rc && x.status != 200)
        rc = explain_sts_refusal(&x, identity->role, err);
    if (!rc && !s3_issued_parse(read_answer(&x), S3_ISSUED_BY_STS, out))
        rc = err_set(err, ERR_REFUSED, "STS at %s returned no valid credentials", buf_text(&x.url));
    release_exchange(&x);
    return rc;
}

/* ---- containers ---- */

bool s3_issuer_has_container(void)
{
    return s3_issuer_variable(RELATIVE_URI) || s3_issuer_variable(FULL_URI);
}

static bool is_allowed_without_tls(const char *host)
{
    static const char *const hosts[] = {"localhost", "[::1]", "169.254.170.2", "169.254.170.23",
                                        "[fd00:ec2::23]"};
    uint8_t address[4];
    for (size_t i = 0; i < sizeof hosts / sizeof *hosts; i++)
        if (strcasecmp(host, hosts[i]) == 0)
            return true;
    return inet_pton(AF_INET, host, address) == 1 && address[0] == 127;
}

/* Uses libcurl's parser, so that the host that is checked is the one that is contacted. */
static bool is_allowed_url(const char *url)
{
    CURLU *parsed = curl_url();
    char *host = NULL;
    bool is_allowed = parsed && !curl_url_set(parsed, CURLUPART_URL, url, 0) &&
                      !curl_url_get(parsed, CURLUPART_HOST, &host, 0) &&
                      (strncmp(url, "https://", 8) == 0 ||
                       (strncmp(url, "http://", 7) == 0 && is_allowed_without_tls(host)));
    curl_free(host);
    curl_url_cleanup(parsed);
    return is_allowed;
}

int s3_issuer_find_container(struct buf *url, struct err *err)
{
    const char *relative = s3_issuer_variable(RELATIVE_URI), *full = s3_issuer_variable(FULL_URI);
    if (relative && *relative != '/')
        return err_set(err, ERR_REFUSED, RELATIVE_URI " does not start with a slash");
    if (!relative && (!full || !is_allowed_url(full))) {
        err_set(err, ERR_REFUSED, FULL_URI " is not an allowed URL");
        return err_hint(err, "Use https, or http with a loopback address or the address of the "
                             "agent of ECS or EKS.");
    }
    buf_printf(url, "%s%s", relative ? "http://169.254.170.2" : "", relative ? relative : full);
    return 0;
}

int s3_issuer_ask_container(struct s3_credentials *out, struct err *err)
{
    const char *path = s3_issuer_variable("AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE");
    const char *text = s3_issuer_variable("AWS_CONTAINER_AUTHORIZATION_TOKEN");
    struct exchange x = {.service = "the container's credential service", .is_direct = true};
    int rc = s3_issuer_find_container(&x.url, err);
    if (!rc && (path || text))
        rc = read_token(path, text, &x.token, err);
    if (x.token.len)
        buf_printf(&x.header, "Authorization: %s", buf_text(&x.token));
    if (!rc)
        rc = send_request(&x, err);
    if (!rc && x.status != 200) {
        rc = err_set(err, is_busy(x.status) ? ERR_CONNECTION_FAILURE : ERR_REFUSED,
                     "%s answered with status %ld", x.service, x.status);
        err_hint(err, "Check the container's role and the variables AWS_CONTAINER_*.");
    }
    if (!rc && !s3_issued_parse(read_answer(&x), S3_ISSUED_BY_CONTAINER, out))
        rc = err_set(err, ERR_REFUSED, "%s returned no valid credentials", x.service);
    release_exchange(&x);
    return rc;
}

/* ---- credential_process ---- */

static int await_process(struct child_process *child, struct buf *output, struct err *err)
{
    enum { POLLS_PER_S = 100 };
    int status = 0, polls = 0;
    for (; !child_process_poll(child, output, &status); polls++) {
        if (polls >= PROCESS_S * POLLS_PER_S || output->len > ANSWER_BYTES_MAX)
            child_process_kill(child);
        nanosleep(&(struct timespec){.tv_nsec = 1000000000 / POLLS_PER_S}, NULL);
    }
    if (output->len > ANSWER_BYTES_MAX)
        return err_set(err, ERR_REFUSED, "credential_process printed more than 64 kB");
    if (polls > PROCESS_S * POLLS_PER_S)
        return err_set(err, ERR_REFUSED, "credential_process did not end within %d seconds",
                       PROCESS_S);
    if (!status)
        return 0;
    err_set(err, ERR_REFUSED, "credential_process ended with %s %d",
            status < 0 ? "signal" : "status", abs(status));
    return err_hint(err, "Run the command yourself to see its messages, which may hold secrets.");
}

int s3_issuer_run_process(const char *command, struct s3_credentials *out, struct err *err)
{
    struct child_process child;
    struct buf output = {0};
    if (child_process_start_shell(command, &child, err))
        return err->code;
    int rc = await_process(&child, &output, err);
    if (!rc &&
        !s3_issued_parse(buf_reader_of(output.data, output.len), S3_ISSUED_BY_PROCESS, out)) {
        rc = err_set(err, ERR_REFUSED, "credential_process printed no valid credentials");
        err_hint(err,
                 "It must print a JSON object with \"Version\": 1, AccessKeyId and "
                 "SecretAccessKey, and optionally SessionToken and an Expiration as in RFC 3339.");
    }
    buf_done(&output);
    return rc;
}
