/* tls.c: TLS contexts, handshakes and the inspection of peer certificates. */
#include "base/crypto/tls.h"

#include <assert.h>
#include <openssl/err.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/crypto/cert_int.h"
#include "base/crypto/tls_client.h"
#include "base/crypto/tls_int.h"
#include "base/lock.h"
#include "base/mem.h"

/* Limits the size of the certificate chain that an unauthenticated peer can make the node buffer.
 */
enum { CHAIN_BYTES_MAX = 16 * 1024 };

struct tls {
    struct lock lock; /* Protects `context` and `has_certificate`. */
    SSL_CTX *context;
    bool has_certificate;
    BIO_METHOD *method;
    tls_token_fn *find_token;
    void *arg;
};

/* The ALPN protocol name of each port, in wire format with a leading length byte. */
static const char *const protocols[] = {
    [TLS_SQL] = "\012postgresql", [TLS_HTTP] = "\010http/1.1", [TLS_NODES] = "\005cairn"};

/* ---- callbacks that OpenSSL calls during a handshake ---- */

static int choose_protocol(SSL *ssl, const unsigned char **out, unsigned char *out_len,
                           const unsigned char *offered, unsigned offered_len, void *arg)
{
    const struct tls_sock *s = SSL_get_app_data(ssl);
    const char *ours = protocols[s->use];
    size_t len = strlen(ours);
    for (size_t at = 0; at + len <= offered_len; at += 1u + offered[at]) {
        if (memcmp(offered + at, ours, len) != 0)
            continue;
        *out = offered + at + 1;
        *out_len = offered[at];
        return SSL_TLSEXT_ERR_OK;
    }
    return SSL_TLSEXT_ERR_ALERT_FATAL;
}

static unsigned show_token(SSL *ssl, const char *hint, char *identity, unsigned identity_size,
                           unsigned char *key, unsigned key_size)
{
    const struct token *token = ((const struct tls_sock *)SSL_get_app_data(ssl))->token;
    if (key_size < sizeof token->key ||
        !OPENSSL_buf2hexstr_ex(identity, identity_size, NULL, token->name, sizeof token->name, 0))
        return 0;
    memcpy(key, token->key, sizeof token->key);
    return sizeof token->key;
}

static unsigned look_up_token(SSL *ssl, const char *identity, unsigned char *key, unsigned key_size)
{
    const struct tls *tls = ((const struct tls_sock *)SSL_get_app_data(ssl))->tls;
    struct token token;
    size_t len;
    if (key_size < sizeof token.key || strlen(identity) != 2 * sizeof token.name ||
        strspn(identity, "0123456789ABCDEF") != 2 * sizeof token.name ||
        !OPENSSL_hexstr2buf_ex(token.name, sizeof token.name, &len, identity, 0) ||
        !tls->find_token(tls->arg, &token))
        return 0;
    memcpy(key, token.key, sizeof token.key);
    return sizeof token.key;
}

/* ---- contexts ---- */

static SSL_CTX *make_context(void)
{
    SSL_CTX *context = SSL_CTX_new(TLS_method());
    if (!context)
        return NULL;
    SSL_CTX_set_options(context, SSL_OP_NO_TICKET | SSL_OP_NO_RENEGOTIATION |
                                     SSL_OP_NO_COMPRESSION | SSL_OP_CIPHER_SERVER_PREFERENCE);
    SSL_CTX_set_session_cache_mode(context, SSL_SESS_CACHE_OFF);
    SSL_CTX_set_mode(context, SSL_MODE_NO_AUTO_CHAIN);
    SSL_CTX_set_read_ahead(context, 1);
    SSL_CTX_set_max_cert_list(context, CHAIN_BYTES_MAX);
    SSL_CTX_set_alpn_select_cb(context, choose_protocol, NULL);
    if (SSL_CTX_set_min_proto_version(context, TLS1_2_VERSION) &&
        SSL_CTX_set_num_tickets(context, 0) &&
        /* Other key exchange groups cost ten times as much CPU. */
        SSL_CTX_set1_groups_list(context, "X25519:P-256") &&
        SSL_CTX_set_cipher_list(context, "ECDHE+AESGCM:ECDHE+CHACHA20") &&
        SSL_CTX_set_ciphersuites(context, "TLS_AES_128_GCM_SHA256:TLS_AES_256_GCM_SHA384:"
                                          "TLS_CHACHA20_POLY1305_SHA256"))
        return context;
    SSL_CTX_free(context);
    return NULL;
}

struct tls *tls_create(tls_token_fn *find_token, void *arg)
{
    struct tls *tls = mem_zalloc(1, sizeof *tls);
    lock_init(&tls->lock);
    tls->context = make_context();
    tls->method = tls_sock_method();
    tls->find_token = find_token;
    tls->arg = arg;
    assert(tls->context && tls->method);
    return tls;
}

void tls_destroy(struct tls *tls)
{
    SSL_CTX_free(tls->context);
    BIO_meth_free(tls->method);
    lock_done(&tls->lock);
    free(tls);
}

static int add_trusted(SSL_CTX *context, const struct buf *trusted, struct err *err)
{
    uint32_t n = 0;
    for (X509 *cert; (cert = cert_read(trusted, n)); n++) {
        bool ok = X509_STORE_add_cert(SSL_CTX_get_cert_store(context), cert) &&
                  SSL_CTX_add_client_CA(context, cert);
        X509_free(cert);
        if (!ok)
            return cert_fail(err, ERR_CONFIG_FILE_ERROR,
                             "could not add a CA certificate to the trusted certificates");
    }
    return n ? 0 : err_set(err, ERR_CONFIG_FILE_ERROR, "no CA certificate was found");
}

static int add_own(SSL_CTX *context, const struct cert_pair *own, struct err *err)
{
    X509 *cert = cert_read(&own->cert, 0);
    EVP_PKEY *key = cert ? cert_read_key(&own->key) : NULL;
    bool ok = key && SSL_CTX_use_cert_and_key(context, cert, key, NULL, 1) == 1;
    const char *what = !cert  ? "could not read the node's certificate"
                       : !key ? "could not read the node's key"
                              : "could not use the node's certificate and key";
    X509_free(cert);
    EVP_PKEY_free(key);
    for (uint32_t i = 1; ok && (cert = cert_read(&own->cert, i)); i++) {
        ok = SSL_CTX_add1_chain_cert(context, cert);
        X509_free(cert);
    }
    return ok ? 0 : cert_fail(err, ERR_CONFIG_FILE_ERROR, what);
}

/* Verifies the node's own certificate for one purpose, as other nodes will. A node acts as both a
 * server and a client toward them. */
static int check_own(SSL_CTX *context, int purpose, struct err *err)
{
    STACK_OF(X509) *chain = NULL;
    X509_STORE_CTX *check = X509_STORE_CTX_new();
    SSL_CTX_get0_chain_certs(context, &chain);
    bool begun = check &&
                 X509_STORE_CTX_init(check, SSL_CTX_get_cert_store(context),
                                     SSL_CTX_get0_certificate(context), chain) &&
                 X509_STORE_CTX_set_purpose(check, purpose);
    int verdict = !begun                         ? X509_V_ERR_OUT_OF_MEM
                  : X509_verify_cert(check) == 1 ? X509_V_OK
                                                 : X509_STORE_CTX_get_error(check);
    X509_STORE_CTX_free(check);
    ERR_clear_error();
    if (verdict == X509_V_OK)
        return 0;
    err_set(err, ERR_CONFIG_FILE_ERROR, "the node's certificate is not valid: %s",
            X509_verify_cert_error_string(verdict));
    if (verdict == X509_V_ERR_INVALID_PURPOSE)
        err_hint(
            err,
            "The certificate's extended key usage must include both serverAuth and clientAuth.");
    return err->code;
}

int tls_set_certificate(struct tls *tls, const struct cert_pair *own, const struct buf *trusted,
                        struct err *err)
{
    SSL_CTX *context = make_context();
    if (!context)
        return cert_fail(err, ERR_OUT_OF_MEMORY, "could not set up TLS");
    if (add_trusted(context, trusted, err) || add_own(context, own, err) ||
        check_own(context, X509_PURPOSE_SSL_SERVER, err) ||
        check_own(context, X509_PURPOSE_SSL_CLIENT, err)) {
        SSL_CTX_free(context);
        return err->code;
    }
    lock_take(&tls->lock);
    SSL_CTX *old = tls->context;
    tls->context = context;
    tls->has_certificate = true;
    lock_give(&tls->lock);
    SSL_CTX_free(old); /* Existing connections hold their own references to the old context. */
    return 0;
}

bool tls_has_certificate(struct tls *tls)
{
    lock_take(&tls->lock);
    bool has = tls->has_certificate;
    lock_give(&tls->lock);
    return has;
}

/* ---- handshakes ---- */

static struct tls_sock *wrap(struct task *task, struct tls *tls, enum tls_use use,
                             struct sock **sock)
{
    lock_take(&tls->lock);
    SSL_CTX *context = tls->context;
    SSL_CTX_up_ref(context);
    lock_give(&tls->lock);
    struct tls_sock *s = tls_sock_create(task->core, tls->method, SSL_new(context), *sock);
    SSL_CTX_free(context);
    if (!s)
        return NULL;
    s->tls = tls;
    s->use = (uint8_t)use;
    if (use == TLS_NODES)
        SSL_set_min_proto_version(s->ssl, TLS1_3_VERSION);
    /* Free the buffers of idle connections, because clients are numerous and mostly idle. */
    else
        SSL_set_mode(s->ssl, SSL_MODE_RELEASE_BUFFERS);
    *sock = &s->sock;
    return s;
}

struct server_handshake {
    struct tls_sock *sock;
    const void *early;
    size_t early_len;
};

static void run_server_handshake(struct task *task, void *arg)
{
    const struct server_handshake *g = arg;
    struct err err;
    if (tls_sock_handshake(task, g->sock, g->early, g->early_len, &err))
        task_group_fail(task->group, &err);
}

/* Runs a server handshake in a low scheduling class, so that a flood of handshakes gets only a
 * small share of a busy core. */
static int handshake_at_low_priority(struct task *task, struct server_handshake *g, struct err *err)
{
    struct task_group group;
    task_group_init(&group, task->core);
    task_group_spawn(&group, task->cls > TASK_ANALYTICS ? task->cls : TASK_ANALYTICS, "handshake",
                     run_server_handshake, g);
    return task_group_wait(task, &group, err);
}

int tls_accept(struct task *task, struct tls *tls, enum tls_use use, const void *early,
               size_t early_len, struct sock **sock, struct err *err)
{
    struct tls_sock *s = wrap(task, tls, use, sock);
    if (!s)
        return cert_fail(err, ERR_CONNECTION_FAILURE, "could not start a TLS session");
    SSL_set_accept_state(s->ssl);
    SSL_set_verify(
        s->ssl, SSL_VERIFY_PEER | (use == TLS_NODES ? SSL_VERIFY_FAIL_IF_NO_PEER_CERT : 0), NULL);
    /* OpenSSL treats a pre-shared key as a resumed session, and a server that verifies peers needs
     * a session ID context to resume one. */
    if (use == TLS_NODES && tls->find_token &&
        SSL_set_session_id_context(s->ssl, (const unsigned char *)"cairn", 5))
        SSL_set_psk_server_callback(s->ssl, look_up_token);
    return handshake_at_low_priority(task, &(struct server_handshake){s, early, early_len}, err);
}

int tls_connect(struct task *task, struct tls *tls, const struct token *token, struct sock **sock,
                struct err *err)
{
    const char *protocol = protocols[TLS_NODES];
    struct tls_sock *s = wrap(task, tls, TLS_NODES, sock);
    if (!s || SSL_set_alpn_protos(s->ssl, (const unsigned char *)protocol, strlen(protocol)))
        return cert_fail(err, ERR_CONNECTION_FAILURE, "could not start a TLS session");
    s->token = token;
    SSL_set_connect_state(s->ssl);
    SSL_set_verify(s->ssl, token ? SSL_VERIFY_NONE : SSL_VERIFY_PEER, NULL);
    if (token)
        SSL_set_psk_client_callback(s->ssl, show_token);
    return tls_sock_handshake(task, s, NULL, 0, err);
}

static bool name_server(SSL *ssl, const struct tls_client *options)
{
    ASN1_OCTET_STRING *address = a2i_IPADDRESS(options->host);
    bool is_named = address || SSL_set_tlsext_host_name(ssl, options->host);
    ASN1_OCTET_STRING_free(address);
    SSL_set_hostflags(ssl, X509_CHECK_FLAG_NO_PARTIAL_WILDCARDS);
    return is_named && (!options->is_host_checked || SSL_set1_host(ssl, options->host));
}

/* Parsing a bundle of certificate authorities can take a tenth of a second. */
struct client_setup {
    SSL_CTX *context;
    const struct tls_client *options;
    struct err err;
};

static void set_up_client(struct task *task, void *arg)
{
    struct client_setup *c = arg;
    const struct tls_client *options = c->options;
    if ((options->trusted.len && add_trusted(c->context, &options->trusted, &c->err)) ||
        (options->own.cert.len && add_own(c->context, &options->own, &c->err)))
        return;
    if (!SSL_CTX_set1_groups_list(c->context, "X25519:P-256:P-384:P-521") ||
        (options->has_system_roots && !SSL_CTX_set_default_verify_paths(c->context)))
        (void)!cert_fail(&c->err, ERR_CONNECTION_FAILURE, "could not set up TLS");
}

int tls_client_connect(struct task *task, struct tls *tls, const struct tls_client *options,
                       struct sock **sock, struct err *err)
{
    struct client_setup setup = {tls->context, options};
    job_run(task, set_up_client, &setup);
    if (setup.err.code) {
        *err = setup.err;
        return err->code;
    }
    struct tls_sock *s = wrap(task, tls, TLS_SQL, sock);
    if (!s || !name_server(s->ssl, options))
        return cert_fail(err, ERR_CONNECTION_FAILURE, "could not start a TLS session");
    SSL_set_connect_state(s->ssl);
    SSL_set_verify(s->ssl,
                   options->trusted.len || options->has_system_roots ? SSL_VERIFY_PEER
                                                                     : SSL_VERIFY_NONE,
                   NULL);
    return tls_sock_handshake(task, s, NULL, 0, err);
}

/* ---- properties of a connection ---- */

static SSL *ssl_of(const struct sock *sock)
{
    assert(tls_is_on(sock));
    return container_of(sock, struct tls_sock, sock)->ssl;
}

bool tls_came_by_token(const struct sock *sock)
{
    /* TLS session resumption is disabled, so OpenSSL reports a reused session only if a join token
     * served as the pre-shared key. */
    return SSL_session_reused(ssl_of(sock));
}

static X509 *find_peer(const struct sock *sock)
{
    SSL *ssl = ssl_of(sock);
    return SSL_get_verify_result(ssl) == X509_V_OK ? SSL_get0_peer_certificate(ssl) : NULL;
}

/* Copies a name from a certificate. Writes "" if the name is too long or contains a NUL, because a
 * truncated name could match a different identity. */
static void copy_whole(const unsigned char *text, int len, char *out, size_t size)
{
    bool fits = len > 0 && (size_t)len < size && !memchr(text, 0, (size_t)len);
    snprintf(out, size, "%.*s", fits ? len : 0, fits ? (const char *)text : "");
}

static void find_common_name(const X509 *cert, char *out, size_t size)
{
    const X509_NAME *subject = X509_get_subject_name(cert);
    int at = X509_NAME_get_index_by_NID(subject, NID_commonName, -1);
    unsigned char *text = NULL;
    if (at < 0)
        return;
    int len =
        ASN1_STRING_to_UTF8(&text, X509_NAME_ENTRY_get_data(X509_NAME_get_entry(subject, at)));
    copy_whole(text, len, out, size);
    OPENSSL_free(text);
}

static void find_uri(const X509 *cert, char *out, size_t size)
{
    GENERAL_NAMES *names = X509_get_ext_d2i(cert, NID_subject_alt_name, NULL, NULL);
    for (int i = 0; i < sk_GENERAL_NAME_num(names) && !*out; i++) {
        int kind;
        const ASN1_STRING *text = GENERAL_NAME_get0_value(sk_GENERAL_NAME_value(names, i), &kind);
        if (kind == GEN_URI)
            copy_whole(ASN1_STRING_get0_data(text), ASN1_STRING_length(text), out, size);
        if (strncmp(out, "cairn:", 6) != 0)
            *out = 0;
    }
    GENERAL_NAMES_free(names);
}

void tls_describe(const struct sock *sock, struct tls_connection_info *out)
{
    SSL *ssl = ssl_of(sock);
    const X509 *peer = find_peer(sock);
    const unsigned char *protocol;
    unsigned protocol_len;
    SSL_get0_alpn_selected(ssl, &protocol, &protocol_len);
    *out = (struct tls_connection_info){.version = SSL_get_version(ssl),
                                        .cipher = SSL_get_cipher_name(ssl),
                                        .bits = SSL_get_cipher_bits(ssl, NULL),
                                        .has_protocol = protocol_len > 0,
                                        .has_peer = peer != NULL};
    if (!peer)
        return;
    find_common_name(peer, out->peer_name, sizeof out->peer_name);
    find_uri(peer, out->peer_uri, sizeof out->peer_uri);
    cert_serial_text(peer, out->serial);
    cert_name_text(X509_get_subject_name(peer), out->peer_dn, sizeof out->peer_dn);
    cert_name_text(X509_get_issuer_name(peer), out->issuer_dn, sizeof out->issuer_dn);
}

bool tls_peer_names(const struct sock *sock, const char *host)
{
    X509 *peer = find_peer(sock);
    return peer && *host &&
           (X509_check_ip_asc(peer, host, 0) == 1 ||
            X509_check_host(peer, host, 0, X509_CHECK_FLAG_NEVER_CHECK_SUBJECT, NULL) == 1);
}

size_t tls_binding(const struct sock *sock, uint8_t out[TLS_BINDING_MAX])
{
    SSL *ssl = ssl_of(sock);
    X509 *cert = SSL_is_server(ssl) ? SSL_get_certificate(ssl) : SSL_get0_peer_certificate(ssl);
    int hash = NID_undef;
    unsigned len = 0;
    if (!cert || !X509_get_signature_info(cert, &hash, NULL, NULL, NULL))
        return 0;
    const EVP_MD *digest =
        hash == NID_md5 || hash == NID_sha1 ? EVP_sha256() : EVP_get_digestbynid(hash);
    return digest && X509_digest(cert, digest, out, &len) ? len : 0;
}
