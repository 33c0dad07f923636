/* tls_sock.c: a socket that encrypts and decrypts TLS records (see tls.h). */
#include <openssl/err.h>
#include <stdlib.h>
#include <string.h>

#include "base/crypto/tls_int.h"
#include "base/mem.h"

enum { RECORD_BYTES = 16 * 1024, RECORD_EXTRA_BYTES = 256, LONG_WRITE_BYTES = 256 * 1024 };
enum { UNASKED_BYTES_MAX = 256 };
#define REFUSED_PREFIX "the certificate of "
/* STEP_UNITS is the work that the scheduler is charged for one signature, for one key exchange, or
 * for STEP_BYTES of records that could each be a key update. */
enum { STEP_UNITS = 2000, STEP_BYTES = 1024 };

static struct tls_sock *sock_of(const struct sock *sock)
{
    return container_of(sock, struct tls_sock, sock);
}

/* ---- the BIO between OpenSSL and the underlying socket ---- */

static int give_bytes(BIO *bio, char *out, size_t len, size_t *got)
{
    struct tls_sock *s = BIO_get_data(bio);
    BIO_clear_retry_flags(bio);
    *got = len < s->fresh_len ? len : s->fresh_len;
    if (!*got) {
        BIO_set_retry_read(bio);
        return 0;
    }
    memcpy(out, s->fresh, *got);
    s->fresh += *got;
    s->fresh_len -= *got;
    return 1;
}

static int queue_bytes(BIO *bio, const char *data, size_t len, size_t *taken)
{
    struct tls_sock *s = BIO_get_data(bio);
    struct file_iov iov = {data, len};
    struct err err;
    *taken = sock_queue(s->below, &iov, 1, &err) ? 0 : len;
    s->queued_bytes += len;
    return *taken != 0;
}

static long control_bio(BIO *bio, int command, long number, void *pointer)
{
    return command == BIO_CTRL_FLUSH;
}

BIO_METHOD *tls_sock_method(void)
{
    BIO_METHOD *method = BIO_meth_new(BIO_TYPE_SOURCE_SINK, "sock");
    if (method) {
        BIO_meth_set_read_ex(method, give_bytes);
        BIO_meth_set_write_ex(method, queue_bytes);
        BIO_meth_set_ctrl(method, control_bio);
    }
    return method;
}

/* Clears the thread's OpenSSL error queue. SSL_get_error depends on the queue, in which other code
 * may have left errors. Reads and writes skip this step to save time, because for them the queue
 * only affects how the end of the connection is reported. */
static void forget_errors(void)
{
    if (ERR_peek_error())
        ERR_clear_error();
}

static int fail(struct tls_sock *s, const char *what, struct err *err)
{
    long verdict = SSL_get_verify_result(s->ssl);
    const char *reason = ERR_reason_error_string(ERR_peek_error());
    int cause = ERR_GET_REASON(ERR_peek_error());
    ERR_clear_error();
    s->has_failed = true;
    if (cause == SSL_R_CERTIFICATE_VERIFY_FAILED)
        return err_set(err, ERR_CONNECTION_FAILURE, REFUSED_PREFIX "%s was rejected: %s",
                       sock_peer(s->below), X509_verify_cert_error_string(verdict));
    if (cause == SSL_R_WRONG_VERSION_NUMBER && !SSL_is_server(s->ssl))
        return err_set(err, ERR_PROTOCOL_VIOLATION, "%s does not use TLS", sock_peer(s->below));
    return err_set(err, ERR_CONNECTION_FAILURE, "%s %s: %s", what, sock_peer(s->below),
                   reason ? reason : "the connection was lost");
}

bool tls_error_is_refused_certificate(const struct err *err)
{
    return err->code && strncmp(err->message, REFUSED_PREFIX, strlen(REFUSED_PREFIX)) == 0;
}

/* ---- reading ---- */

/* Copies the input that OpenSSL has not consumed to the heap, because it points into a buffer that
 * does not outlive the current call. */
static void keep_fresh(struct tls_sock *s)
{
    uint8_t *rest = s->fresh_len ? memcpy(mem_alloc(s->fresh_len), s->fresh, s->fresh_len) : NULL;
    free(s->kept);
    s->fresh = s->kept = rest;
}

static bool has_input(const struct tls_sock *s)
{
    return s->fresh_len || SSL_has_pending(s->ssl);
}

/* Decrypts as much of the received data as fits in `out`. Sets *ended if the peer has sent a
 * close_notify alert. */
static int decrypt_records(struct tls_sock *s, uint8_t *out, size_t len, size_t *got, bool *ended,
                           struct err *err)
{
    while (*got < len && has_input(s)) {
        size_t n;
        if (SSL_read_ex(s->ssl, out + *got, len - *got, &n)) {
            *got += n;
            continue;
        }
        if (SSL_want_read(s->ssl) && !SSL_get_shutdown(s->ssl) && !s->fresh_len)
            return 0;
        *ended = SSL_get_error(s->ssl, 0) == SSL_ERROR_ZERO_RETURN;
        return *ended ? 0 : fail(s, "could not read from", err);
    }
    return 0;
}

/* Fails the connection if OpenSSL has sent too many responses of its own. OpenSSL answers some
 * records by itself, such as renegotiation requests, and those responses are queued without
 * backpressure. */
static int check_unasked(struct tls_sock *s, uint64_t queued_before, struct err *err)
{
    s->unasked_bytes += s->queued_bytes - queued_before;
    if (s->unasked_bytes <= UNASKED_BYTES_MAX)
        return 0;
    s->has_failed = true;
    return err_set(err, ERR_CONNECTION_FAILURE, "%s sent too many TLS requests that were refused",
                   sock_peer(s->below));
}

/* Reads decrypted data. The end of the stream is accepted without a close_notify alert, because
 * every protocol above TLS can detect a truncated message itself. */
static int read_sock(struct task *task, struct sock *sock, void *out, size_t len, size_t *got,
                     struct err *err)
{
    struct tls_sock *s = sock_of(sock);
    uint8_t sealed[RECORD_BYTES + RECORD_EXTRA_BYTES];
    bool ended = SSL_get_shutdown(s->ssl) & SSL_RECEIVED_SHUTDOWN;
    int rc = s->has_failed ? fail(s, "could not read from", err) : 0;
    *got = 0;
    while (!rc && !ended) {
        uint64_t queued_before = s->queued_bytes;
        size_t fresh_before = s->fresh_len;
        rc = decrypt_records(s, out, len, got, &ended, err);
        if (!rc)
            rc = check_unasked(s, queued_before, err);
        if (rc || ended || *got)
            break;
        /* The input was an incomplete record or records without application data. Account for the
         * work of processing it before reading more. */
        task_tick(task, fresh_before / STEP_BYTES * STEP_UNITS);
        size_t n = 0;
        rc = sock_read(task, s->below, sealed, sizeof sealed, &n, err);
        s->fresh = sealed;
        s->fresh_len = rc ? 0 : n;
        ended = !n;
    }
    keep_fresh(s);
    return rc;
}

static void notify_ready(struct tls_sock *s)
{
    sock_ready_fn *fn = s->ready_fn;
    s->ready_fn = NULL;
    if (fn)
        fn(&s->sock, s->ready_arg);
}

static void pass_ready_on(struct sock *below, void *arg)
{
    notify_ready(arg);
}

static void fire_ready(struct core *core, struct core_timer *timer)
{
    notify_ready(container_of(timer, struct tls_sock, ready_timer));
}

/* Registers a callback for when the socket is readable. If input is already buffered here, the
 * callback runs from a timer, because the underlying socket does not know about that input. */
static void watch_sock(struct sock *sock, sock_ready_fn *fn, void *arg)
{
    struct tls_sock *s = sock_of(sock);
    s->ready_fn = fn;
    s->ready_arg = arg;
    if (fn && (has_input(s) || SSL_get_shutdown(s->ssl))) {
        core_timer_start(s->core, &s->ready_timer, s->core->now);
        return;
    }
    core_timer_stop(s->core, &s->ready_timer);
    sock_on_readable(s->below, fn ? pass_ready_on : NULL, s);
}

/* ---- writing ---- */

static int seal(struct tls_sock *s, const void *data, size_t len, struct err *err)
{
    size_t n;
    if (s->has_failed || (len && !SSL_write_ex(s->ssl, data, len, &n)))
        return fail(s, "could not send data to", err);
    s->unasked_bytes = 0;
    return 0;
}

/* Encrypts and queues the buffers in `iov`. Short buffers are combined into one TLS record. */
static int queue_sock(struct sock *sock, const struct file_iov *iov, int iov_count, struct err *err)
{
    struct tls_sock *s = sock_of(sock);
    if (iov_count == 1)
        return seal(s, iov->data, iov->len, err);
    uint8_t record[RECORD_BYTES];
    size_t filled = 0;
    for (int i = 0; i < iov_count; i++) {
        size_t n = iov[i].len < sizeof record - filled ? iov[i].len : sizeof record - filled;
        if (n)
            memcpy(record + filled, iov[i].data, n);
        filled += n;
        if (n == iov[i].len)
            continue;
        if (seal(s, record, filled, err) ||
            seal(s, (const uint8_t *)iov[i].data + n, iov[i].len - n, err))
            return ERR_CONNECTION_FAILURE;
        filled = 0;
    }
    return seal(s, record, filled, err);
}

/* Waits for room in the underlying socket before encrypting. Once a record has its sequence number
 * it must be sent, so the write must not be canceled after that. */
static int write_sock(struct task *task, struct sock *sock, const struct file_iov *iov,
                      int iov_count, struct err *err)
{
    struct tls_sock *s = sock_of(sock);
    int rc = sock_writev(task, s->below, iov, 0, err);
    if (rc || iov_count != 1 || iov->len <= LONG_WRITE_BYTES)
        return rc ? rc : queue_sock(sock, iov, iov_count, err);
    for (size_t at = 0, n; !rc && at < iov->len; at += n) {
        n = iov->len - at < LONG_WRITE_BYTES ? iov->len - at : LONG_WRITE_BYTES;
        rc = seal(s, (const uint8_t *)iov->data + at, n, err);
        task_tick(task, 2 * TASK_BYTES(n));
    }
    return rc;
}

/* ---- operations forwarded to the underlying socket ---- */

static size_t count_queued(const struct sock *sock)
{
    return sock_queued_bytes(sock_of(sock)->below);
}

static const char *name_peer(const struct sock *sock)
{
    return sock_peer(sock_of(sock)->below);
}

static bool is_surplus(const struct sock *sock)
{
    return sock_is_surplus(sock_of(sock)->below);
}

static void keep_alive(struct sock *sock, const struct sock_keepalive *how)
{
    sock_keepalive(sock_of(sock)->below, how);
}

static void shut_sock(struct sock *sock)
{
    sock_of(sock)->has_failed = true;
    sock_shutdown(sock_of(sock)->below);
}

/* ---- creating, moving and closing ---- */

static void destroy_sock(struct tls_sock *s)
{
    SSL_free(s->ssl);
    free(s->kept);
    free(s);
}

static void close_sock(struct sock *sock)
{
    struct tls_sock *s = sock_of(sock);
    core_timer_stop(s->core, &s->ready_timer);
    if (!s->has_failed && SSL_is_init_finished(s->ssl))
        SSL_shutdown(s->ssl);
    forget_errors();
    sock_close(s->below);
    destroy_sock(s);
}

static int move_sock(struct task *task, struct sock *sock, struct core *to, struct sock **out,
                     struct err *err)
{
    struct tls_sock *s = sock_of(sock);
    int rc = sock_move(task, s->below, to, &s->below, err);
    if (rc) {
        destroy_sock(s);
        return rc;
    }
    s->core = to;
    *out = sock;
    return 0;
}

static const struct env_ops sock_ops = {.sock_read = read_sock,
                                        .sock_write = write_sock,
                                        .sock_queue = queue_sock,
                                        .sock_queued_bytes = count_queued,
                                        .sock_on_readable = watch_sock,
                                        .sock_shutdown = shut_sock,
                                        .sock_close = close_sock,
                                        .sock_move = move_sock,
                                        .sock_peer = name_peer,
                                        .sock_is_surplus = is_surplus,
                                        .sock_keepalive = keep_alive};

struct tls_sock *tls_sock_create(struct core *core, const BIO_METHOD *method, SSL *take_ssl,
                                 struct sock *take_below)
{
    BIO *bio = take_ssl ? BIO_new(method) : NULL;
    if (!bio) {
        SSL_free(take_ssl);
        return NULL;
    }
    struct tls_sock *s = mem_zalloc(1, sizeof *s);
    s->env = (struct env){.ops = &sock_ops, .log = take_below->env->log};
    s->sock.env = &s->env;
    s->below = take_below;
    s->core = core;
    s->ssl = take_ssl;
    core_timer_init(&s->ready_timer, fire_ready);
    BIO_set_data(bio, s);
    BIO_set_init(bio, 1);
    SSL_set_bio(s->ssl, bio, bio);
    SSL_set_app_data(s->ssl, s);
    return s;
}

/* Reports that the peer closed the connection during the handshake. A server without TLS does this
 * in response to the ClientHello, before it has sent anything. */
static int fail_ended(struct tls_sock *s, struct err *err)
{
    if (!s->has_heard && !SSL_is_server(s->ssl))
        return err_set(err, ERR_PROTOCOL_VIOLATION, "%s does not use TLS", sock_peer(s->below));
    return fail(s, "could not establish TLS with", err);
}

int tls_sock_handshake(struct task *task, struct tls_sock *s, const void *early, size_t early_len,
                       struct err *err)
{
    uint8_t sealed[4096];
    int rc = 0;
    s->fresh = early;
    s->fresh_len = early_len;
    while (!rc) {
        forget_errors();
        int done = SSL_do_handshake(s->ssl);
        if (done == 1)
            break;
        if (SSL_get_error(s->ssl, done) != SSL_ERROR_WANT_READ) {
            rc = fail(s, "could not establish TLS with", err);
            break;
        }
        task_tick(task, STEP_UNITS);
        size_t n = 0;
        rc = sock_read(task, s->below, sealed, sizeof sealed, &n, err);
        if (!rc && !n)
            rc = fail_ended(s, err);
        s->has_heard = true;
        s->fresh = sealed;
        s->fresh_len = rc ? 0 : n;
    }
    s->has_failed |= rc != 0;
    keep_fresh(s);
    return rc;
}

bool tls_is_on(const struct sock *sock)
{
    return sock->env->ops == &sock_ops;
}

const struct sock *tls_underlying_sock(const struct sock *sock)
{
    return tls_is_on(sock) ? sock_of(sock)->below : sock;
}
