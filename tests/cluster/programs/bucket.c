/* bucket.c: a mock S3 server, backed by a directory, with the features that backups need.
 *
 *     bucket DIR KEY_ID SECRET       listens on a free loopback port, and prints it
 *
 * A bucket is a directory in DIR, an object is a file, and a multipart upload is a directory in
 * DIR/uploads. The server verifies every signature and body checksum, and lists two objects per
 * page. Creating one of these files in DIR injects a fault:
 *
 *     flaky     every fifth request gets 503; every seventh is executed but gets no response
 *     out       every request gets 503
 *     old       If-None-Match is not implemented
 *     careless  If-None-Match is ignored
 *     unrouted  contains a text; every request whose path has it gets 404 without a body
 *     stale     a GET of a promotion's marker gets NoSuchKey, as from a cache or a lagging replica
 *     late      contains the seconds after which a PUT of such a marker takes effect
 *     once      contains "METHOD STATUS CODE"; the next such request gets that error, and
 *               the file is removed
 *     data      contains "STATUS CODE"; every PUT of a backup's data file gets that error
 *     expire    the next HEAD request renames this file to `expired`
 *     expired   contains a session token, which gets 400 ExpiredToken from then on
 *     slow      completing an upload sends blanks for a while before the response
 *     equal     all parts of an upload but the last must have the size of the first
 *
 * The paths /_sts and /_container issue temporary credentials to a client that presents the token
 * in the file `identity`, and add a line to the file `issued`. The credentials expire after the
 * seconds in the file `life`, by default an hour, or as soon as the contents of `identity` change.
 *
 * Like a bucket with Object Lock, it requires Content-MD5 with every PUT. It also acts as the HTTP
 * proxy for the hosts BUCKET.store.invalid, so virtual-host addressing needs no name lookup.
 */
#include <arpa/inet.h>
#include <ctype.h>
#include <dirent.h>
#include <openssl/hmac.h>
#include <openssl/sha.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "base/buf.h"

enum { HEAD_MAX = 16384, NAME_BYTES = 1024, PAGE = 2, PART_BYTES_MIN = 5 << 20, SUM = 32 };

static const char *key_id, *secret;
static atomic_uint requests, uploads;

struct exchange {
    char head[HEAD_MAX], method[8], target[4 * NAME_BYTES];
    const char *query;     /* The query string, still URL-encoded. */
    char path[NAME_BYTES]; /* The decoded path, as "bucket/key". */
    struct buf body, answer;
    int status;
    long long size_bytes; /* The object size to report in a HEAD response. */
    time_t written;
};

struct text {
    char s[2 * NAME_BYTES];
};

static bool exists(const char *path)
{
    return access(path, F_OK) == 0;
}

/* Returns the text that follows `start` in `in`, up to any character of `ends`. Returns "" if
 * `start` does not occur. */
static struct text find(const char *in, const char *start, const char *ends)
{
    struct text text = {""};
    const char *at = strcasestr(in, start);
    if (at)
        snprintf(text.s, sizeof text.s, "%.*s", (int)strcspn(at + strlen(start), ends),
                 at + strlen(start));
    return text;
}

static struct text find_header(const struct exchange *x, const char *name)
{
    char start[100];
    snprintf(start, sizeof start, "\n%.90s: ", name);
    return find(x->head, start, "\r");
}

static struct text unescape(const char *in)
{
    struct text text = {""};
    for (size_t len = 0; *in && len + 1 < sizeof text.s; len++) {
        bool is_escape = *in == '%' && isxdigit(in[1]) && isxdigit(in[2]);
        text.s[len] = is_escape ? (char)strtol((char[]){in[1], in[2], 0}, NULL, 16) : *in;
        in += is_escape ? 3 : 1;
    }
    return text;
}

static struct text find_parameter(const struct exchange *x, const char *name_and_sign)
{
    return unescape(find(x->query, name_and_sign, "&").s);
}

static void refuse(struct exchange *x, int status, const char *code)
{
    x->status = status;
    buf_printf(&x->answer, "<Error><Code>%s</Code><Message>no</Message></Error>", code);
}

/* ---- signatures ---- */

static struct text to_hex(const uint8_t sum[SUM])
{
    struct text text;
    for (size_t i = 0; i < SUM; i++)
        snprintf(text.s + 2 * i, 3, "%02x", sum[i]);
    return text;
}

static struct text sum_of(const struct buf *bytes)
{
    uint8_t sum[SUM];
    return to_hex(SHA256(bytes->len ? bytes->data : sum, bytes->len, sum));
}

/* Returns true if the query parameters are in canonical order. S3 sorts them before it checks the
 * signature, so a signature over another order would not match. */
static bool is_sorted(const char *query)
{
    const char *next = strchr(query, '&');
    return !*query || (strcspn(query, "=") < strcspn(query, "&") &&
                       (!next || (strcmp(query, next + 1) < 0 && is_sorted(next + 1))));
}

static struct text sign(const struct exchange *x, const char *scope, const char *headers)
{
    struct buf text = {0};
    char names[sizeof(struct text)], *save;
    uint8_t key[NAME_BYTES];
    buf_printf(&text, "%s\n%s\n%s\n", x->method, x->target, x->query);
    snprintf(names, sizeof names, "%s", headers);
    for (char *name = strtok_r(names, ";", &save); name; name = strtok_r(NULL, ";", &save))
        buf_printf(&text, "%s:%s\n", name, find_header(x, name).s);
    buf_printf(&text, "\n%s\n%s", headers, find_header(x, "x-amz-content-sha256").s);
    struct text request = sum_of(&text);
    buf_reset(&text);
    buf_printf(&text, "AWS4-HMAC-SHA256\n%s\n%s\n%s", find_header(x, "x-amz-date").s, scope,
               request.s);
    unsigned len = (unsigned)snprintf((char *)key, sizeof key, "AWS4%.900s", secret);
    snprintf(names, sizeof names, "%s", scope);
    for (char *part = strtok_r(names, "/", &save); part; part = strtok_r(NULL, "/", &save))
        HMAC(EVP_sha256(), key, (int)len, (uint8_t *)part, strlen(part), key, &len);
    HMAC(EVP_sha256(), key, (int)len, text.data, text.len, key, &len);
    buf_done(&text);
    return to_hex(key);
}

static bool check_signature(struct exchange *x)
{
    struct text said = find_header(x, "authorization");
    struct text scope = find(find(said.s, "Credential=", ",").s, "/", ",");
    struct text headers = find(said.s, "SignedHeaders=", ",");
    if (strcmp(find(said.s, "Credential=", "/").s, key_id) != 0)
        refuse(x, 403, "InvalidAccessKeyId");
    else if (!is_sorted(x->query) || !strstr(headers.s, "x-amz-content-sha256") ||
             strcmp(find(said.s, "Signature=", ",").s, sign(x, scope.s, headers.s).s) != 0)
        refuse(x, 403, "SignatureDoesNotMatch");
    else if (strcmp(find_header(x, "x-amz-content-sha256").s, sum_of(&x->body).s) != 0)
        refuse(x, 400, "XAmzContentSHA256Mismatch");
    return x->status == 200;
}

static bool check_md5(struct exchange *x)
{
    uint8_t digest[EVP_MAX_MD_SIZE], text[2 * EVP_MAX_MD_SIZE];
    unsigned len = 0;
    if (strcmp(x->method, "PUT") != 0)
        return true;
    EVP_Digest(x->body.len ? x->body.data : digest, x->body.len, digest, &len, EVP_md5(), NULL);
    EVP_EncodeBlock(text, digest, (int)len);
    if (strcmp(find_header(x, "content-md5").s, (const char *)text) != 0)
        refuse(x, 400, "InvalidRequest");
    return x->status == 200;
}

/* ---- injected faults ---- */

static struct text read_fault_file(const char *path)
{
    struct text text = {""};
    FILE *file = fopen(path, "re");
    if (file && !fgets(text.s, sizeof text.s, file))
        text.s[0] = 0;
    if (file)
        fclose(file);
    text.s[strcspn(text.s, "\n")] = 0;
    return text;
}

static bool check_injected_faults(struct exchange *x)
{
    struct text once = read_fault_file("once"), data = read_fault_file("data");
    size_t method_len = strlen(x->method);
    char *code;
    if (strcmp(x->method, "HEAD") == 0)
        rename("expire", "expired");
    struct text expired = read_fault_file("expired");
    if (*expired.s && strcmp(find_header(x, "x-amz-security-token").s, expired.s) == 0) {
        refuse(x, 400, "ExpiredToken");
    } else if (strncmp(once.s, x->method, method_len) == 0 && unlink("once") == 0) {
        int status = (int)strtol(once.s + method_len, &code, 10);
        refuse(x, status, code + 1);
    } else if (*data.s && strcmp(x->method, "PUT") == 0 && strstr(x->path, "/data-")) {
        int status = (int)strtol(data.s, &code, 10);
        refuse(x, status, code + 1);
    }
    return x->status == 200;
}

static bool check_marker_faults(struct exchange *x)
{
    struct text unrouted = read_fault_file("unrouted");
    bool is_marker = strstr(x->path, "/promoted/0");
    if (*unrouted.s && strstr(x->path, unrouted.s))
        x->status = 404;
    else if (is_marker && strcmp(x->method, "PUT") == 0)
        sleep((unsigned)strtoul(read_fault_file("late").s, NULL, 10));
    else if (is_marker && exists("stale"))
        refuse(x, 404, "NoSuchKey");
    return x->status == 200;
}

/* ---- temporary credentials ---- */

static void issue_credentials(struct exchange *x)
{
    bool is_sts = strcmp(x->path, "_sts") == 0;
    const char *form = buf_text(&x->body);
    struct text identity = read_fault_file("identity"), life = read_fault_file("life"), end;
    struct text said =
        is_sts ? unescape(find(form, "WebIdentityToken=", "&").s) : find_header(x, "authorization");
    if (strcmp(said.s, identity.s) != 0) {
        x->status = 400;
        buf_printf(&x->answer,
                   "<ErrorResponse><Error><Code>InvalidIdentityToken</Code><Message>%s</Message></"
                   "Error></ErrorResponse>",
                   said.s);
        return;
    }
    time_t end_s = time(NULL) + (*life.s ? strtol(life.s, NULL, 10) : 3600);
    struct tm tm;
    strftime(end.s, sizeof end.s, "%Y-%m-%dT%H:%M:%SZ", gmtime_r(&end_s, &tm));
    buf_printf(&x->answer,
               is_sts ? "<Credentials><AccessKeyId>%s</AccessKeyId><SecretAccessKey>%s"
                        "</SecretAccessKey><SessionToken><![CDATA[%lld:%u:%s]]></SessionToken>"
                        "<Expiration>%s</Expiration></Credentials>"
                      : "{\"AccessKeyId\": \"%s\", \"SecretAccessKey\": \"%s\", "
                        "\"Token\": \"%lld:%u:%s\", \"Expiration\": \"%s\"}",
               key_id, secret, (long long)end_s, atomic_fetch_add(&uploads, 1), identity.s, end.s);
    FILE *log = fopen("issued", "ae");
    if (!log || fprintf(log, "%s %s\n", x->path, unescape(find(form, "RoleArn=", "&").s).s) < 0 ||
        fclose(log))
        abort();
}

static bool check_issued_token(struct exchange *x)
{
    struct text token = find_header(x, "x-amz-security-token");
    const char *colon = strrchr(token.s, ':');
    if (exists("identity") && (!colon || strcmp(colon + 1, read_fault_file("identity").s) != 0 ||
                               strtoll(token.s, NULL, 10) < time(NULL)))
        refuse(x, 400, "ExpiredToken");
    return x->status == 200;
}

/* ---- objects ---- */

static bool load(const char *path, long long at, long long len, struct buf *out)
{
    FILE *file = fopen(path, "re");
    if (!file)
        return false;
    if (fseek(file, at, SEEK_SET) == 0)
        out->len -= (size_t)len - fread(buf_extend(out, (size_t)len), 1, (size_t)len, file);
    fclose(file);
    return true;
}

static void save(struct exchange *x, char *path, const struct buf *bytes)
{
    char temporary[64];
    bool only_if_new = *find_header(x, "if-none-match").s && !exists("careless");
    if (only_if_new && (exists("old") || exists(path))) {
        refuse(x, exists("old") ? 501 : 412,
               exists("old") ? "NotImplemented" : "PreconditionFailed");
        return;
    }
    for (char *slash = path; (slash = strchr(slash, '/')); *slash++ = '/') {
        *slash = 0;
        mkdir(path, 0700);
    }
    snprintf(temporary, sizeof temporary, "new.%u", atomic_fetch_add(&uploads, 1));
    FILE *file = fopen(temporary, "we");
    if (!file || fwrite(bytes->data, 1, bytes->len, file) != bytes->len || fclose(file) ||
        rename(temporary, path))
        abort();
}

static void get_object(struct exchange *x)
{
    struct stat st;
    struct text range = find(find_header(x, "range").s, "bytes=", "");
    if (stat(x->path, &st)) {
        refuse(x, 404, "NoSuchKey");
        return;
    }
    char *dash;
    long long first = strtoll(range.s, &dash, 10);
    long long end = *dash ? strtoll(dash + 1, NULL, 10) + 1 : st.st_size;
    x->status = *dash ? 206 : 200;
    x->size_bytes = st.st_size;
    x->written = st.st_mtime;
    if (strcmp(x->method, "GET") == 0)
        load(x->path, first, end - first, &x->answer);
}

/* Lists one page of objects. The requested prefix must end with a slash. */
static bool is_empty_directory(const char *path)
{
    DIR *dir = opendir(path);
    int count = 0;
    while (dir && readdir(dir))
        count++;
    if (dir)
        closedir(dir);
    return count <= 2;
}

static void put_key(struct exchange *x, const char *text, bool is_encoded)
{
    for (const unsigned char *c = (const unsigned char *)text; *c; c++) {
        if (!is_encoded)
            buf_printf(&x->answer, "%c%s", *c, *c == '&' ? "amp;" : "");
        else if (*c == ' ')
            buf_put_u8(&x->answer, '+');
        else
            buf_printf(&x->answer, "%%%02X", *c);
    }
}

static void list_objects(struct exchange *x)
{
    struct text prefix = find_parameter(x, "prefix="), after = find_parameter(x, "token=");
    struct dirent **entries = NULL;
    char path[4 * NAME_BYTES];
    int listed = 0, i = 0;
    bool is_encoded = strstr(x->query, "encoding-type=url") && !exists("old");
    snprintf(path, sizeof path, "%s/%s", x->path, prefix.s);
    int n = scandir(path, &entries, NULL, alphasort);
    buf_put_text(&x->answer,
                 "<ListBucketResult xmlns=\"http://s3.amazonaws.com/doc/2006-03-01/\">");
    for (; i < n && listed < PAGE; i++) {
        const char *name = entries[i]->d_name;
        struct stat st;
        snprintf(path, sizeof path, "%s/%s%s", x->path, prefix.s, name);
        if (*name == '.' || strcmp(name, after.s) <= 0 || stat(path, &st) ||
            (S_ISDIR(st.st_mode) && is_empty_directory(path)))
            continue;
        buf_put_text(&x->answer,
                     S_ISDIR(st.st_mode) ? "<CommonPrefixes><Prefix>" : "<Contents><Key>");
        put_key(x, prefix.s, is_encoded);
        put_key(x, name, is_encoded);
        if (S_ISDIR(st.st_mode))
            buf_put_text(&x->answer, "/</Prefix></CommonPrefixes>");
        else
            buf_printf(&x->answer, "</Key><Size>%lld</Size></Contents>", (long long)st.st_size);
        listed++;
    }
    buf_printf(&x->answer, "<IsTruncated>%s</IsTruncated>", i < n ? "true" : "false");
    if (i < n)
        buf_printf(&x->answer, "<NextContinuationToken>%s</NextContinuationToken>",
                   entries[i - 1]->d_name);
    if (is_encoded)
        buf_put_text(&x->answer, "<EncodingType>url</EncodingType>");
    buf_put_text(&x->answer, "</ListBucketResult>");
    while (n-- > 0)
        free(entries[n]);
    free(entries);
}

/* ---- multipart uploads, identified by a hash of the object name ---- */

static struct text name_upload(const char *bucket, const char *key)
{
    struct buf name = {0};
    buf_printf(&name, "%s%s%s", bucket, *key ? "/" : "", key);
    struct text id = sum_of(&name), dir;
    snprintf(dir.s, sizeof dir.s, "uploads/%.16s", id.s);
    buf_done(&name);
    return dir;
}

static void join_parts(struct exchange *x, const char *dir, struct buf *whole)
{
    buf_put_u8(&x->body, 0);
    const char *at = (const char *)x->body.data;
    size_t first = 0;
    for (size_t last = PART_BYTES_MIN; x->status == 200 && (at = strstr(at + 1, "<Part>"));) {
        char path[2 * sizeof(struct text)];
        struct stat st;
        snprintf(path, sizeof path, "%s/%s", dir, find(at, "<PartNumber>", "<").s);
        if (last < PART_BYTES_MIN || (first && last != first && exists("equal")) ||
            !*find(at, "<ETag>", "<").s || stat(path, &st) || !load(path, 0, st.st_size, whole))
            refuse(x, 400, "InvalidPart");
        else
            last = (size_t)st.st_size;
        first = first ? first : last;
    }
}

static void serve_upload(struct exchange *x)
{
    struct text dir = name_upload(x->path, "");
    char path[2 * sizeof(struct text)];
    struct buf whole = {0};
    if (strcmp(x->query, "uploads=") == 0) {
        mkdir(dir.s, 0700);
        buf_printf(&x->answer, "<Result><UploadId>%s</UploadId></Result>", dir.s);
    } else if (strcmp(find_parameter(x, "uploadId=").s, dir.s) != 0 || !exists(dir.s)) {
        refuse(x, 404, "NoSuchUpload");
    } else if (strcmp(x->method, "PUT") == 0) {
        snprintf(path, sizeof path, "%s/%s", dir.s, find_parameter(x, "partNumber=").s);
        save(x, path, &x->body);
    } else {
        if (strcmp(x->method, "POST") == 0)
            join_parts(x, dir.s, &whole);
        if (whole.len && x->status == 200)
            save(x, x->path, &whole);
        if (whole.len && x->status == 200)
            buf_put_text(&x->answer, "<?xml version=\"1.0\"?><CompleteMultipartUploadResult/>");
        for (int part = 1; x->status == 200 && rmdir(dir.s) && part < 100; part++) {
            snprintf(path, sizeof path, "%s/%d", dir.s, part);
            unlink(path);
        }
    }
    buf_done(&whole);
}

static void list_uploads(struct exchange *x)
{
    struct text key = find_parameter(x, "prefix="), dir = name_upload(x->path, key.s);
    buf_put_text(&x->answer, "<ListMultipartUploadsResult>");
    if (exists(dir.s)) {
        buf_put_text(&x->answer, "<Upload><Key>");
        put_key(x, key.s, true);
        buf_printf(&x->answer, "</Key><UploadId>%s</UploadId></Upload>", dir.s);
    }
    buf_put_text(&x->answer, "<EncodingType>url</EncodingType></ListMultipartUploadsResult>");
}

/* ---- HTTP ---- */

static void serve(struct exchange *x)
{
    bool is_bucket = !strchr(x->path, '/');
    if (!check_marker_faults(x) || !check_injected_faults(x) || !check_issued_token(x) ||
        !check_signature(x) || !check_md5(x))
        return;
    if (strstr(x->path, "..") || !exists(find(x->path, "", "/").s))
        refuse(x, 404, "NoSuchBucket");
    else if (is_bucket && strstr(x->query, "uploads="))
        list_uploads(x);
    else if (is_bucket)
        list_objects(x);
    else if (*x->query)
        serve_upload(x);
    else if (strcmp(x->method, "PUT") == 0)
        save(x, x->path, &x->body);
    else if (strcmp(x->method, "DELETE") == 0)
        unlink(x->path);
    else
        get_object(x);
}

/* Sets x->path from the request target. A proxy request has a full URL as its target, which is
 * reduced to its path. */
static void find_object(struct exchange *x)
{
    struct text host = find(x->target, "http://", "/");
    char *domain = strstr(host.s, ".store.invalid");
    if (!domain || strcmp(host.s, find_header(x, "host").s) != 0) {
        snprintf(x->path, sizeof x->path, "%.1000s", unescape(x->target + 1).s);
        return;
    }
    const char *path = x->target + strlen("http://") + strlen(host.s);
    memmove(x->target, path, strlen(path) + 1);
    *domain = 0;
    snprintf(x->path, sizeof x->path, "%.63s%.900s", host.s,
             x->target[1] ? unescape(x->target).s : "");
}

static bool read_request(FILE *in, struct exchange *x)
{
    size_t len = 0;
    while (!strstr(x->head, "\r\n\r\n") && len + 1 < HEAD_MAX &&
           fgets(x->head + len, (int)(HEAD_MAX - len), in))
        len = strlen(x->head);
    if (sscanf(x->head, "%7s %4095s", x->method, x->target) != 2)
        return false;
    char *mark = x->target + strcspn(x->target, "?");
    x->query = *mark ? mark + 1 : mark;
    *mark = 0;
    find_object(x);
    if (*find_header(x, "expect").s)
        dprintf(fileno(in), "HTTP/1.1 100 Continue\r\n\r\n");
    len = strtoul(find_header(x, "content-length").s, NULL, 10);
    return !len || fread(buf_extend(&x->body, len), 1, len, in) == len;
}

static struct text to_date(time_t t)
{
    struct text text;
    struct tm tm;
    strftime(text.s, sizeof text.s, "%a, %d %b %Y %H:%M:%S GMT", gmtime_r(&t, &tm));
    return text;
}

static bool write_answer(int fd, const struct exchange *x)
{
    struct buf out = {0};
    bool is_head = strcmp(x->method, "HEAD") == 0;
    int blanks = strcmp(x->method, "POST") == 0 && x->body.len && exists("slow") ? 2 : 0;
    buf_printf(&out,
               "HTTP/1.1 %d -\r\nDate: %s\r\nLast-Modified: %s\r\nETag: \"e\"\r\n"
               "Content-Length: %lld\r\n\r\n",
               x->status, to_date(time(NULL)).s, to_date(x->written).s,
               is_head ? x->size_bytes : (long long)x->answer.len + blanks);
    for (; blanks > 0 && write(fd, out.data, out.len) == (ssize_t)out.len; blanks--) {
        sleep(1);
        buf_reset(&out);
        buf_put_u8(&out, ' ');
    }
    buf_put(&out, x->answer.data, is_head ? 0 : x->answer.len);
    bool sent = write(fd, out.data, out.len) == (ssize_t)out.len;
    buf_done(&out);
    return sent;
}

static void *converse(void *connection)
{
    FILE *in = connection;
    for (bool goes_on = true; goes_on;) {
        struct exchange x = {.status = 200};
        goes_on = read_request(in, &x);
        unsigned turn = goes_on && exists("flaky") ? atomic_fetch_add(&requests, 1) : 1;
        if (turn % 5 == 0 || exists("out"))
            refuse(&x, 503, "SlowDown");
        else if (goes_on && *x.path == '_')
            issue_credentials(&x);
        else if (goes_on)
            serve(&x);
        goes_on = goes_on && turn % 7 != 0 && write_answer(fileno(in), &x);
        buf_done(&x.body);
        buf_done(&x.answer);
    }
    fclose(in);
    return NULL;
}

int main(int argc, char **argv)
{
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr = {htonl(INADDR_LOOPBACK)}};
    socklen_t len = sizeof address;
    int listener = socket(AF_INET, SOCK_STREAM, 0);
    if (argc != 4 || listener < 0 || chdir(argv[1]) ||
        bind(listener, (struct sockaddr *)&address, len) || listen(listener, 128) ||
        getsockname(listener, (struct sockaddr *)&address, &len)) {
        perror("bucket DIR KEY_ID SECRET");
        return 2;
    }
    key_id = argv[2];
    secret = argv[3];
    mkdir("uploads", 0700);
    signal(SIGPIPE, SIG_IGN);
    printf("%d\n", ntohs(address.sin_port));
    fflush(stdout);
    for (int fd; (fd = accept(listener, NULL, NULL)) >= 0;) {
        pthread_t thread;
        FILE *in = fdopen(fd, "r");
        if (!in || pthread_create(&thread, NULL, converse, in) || pthread_detach(thread))
            abort();
    }
    return 1;
}
