/* startup.c: takes a connection from its first byte to an open session. This covers TLS
 * negotiation, the startup packet and authentication. */
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/mem.h"
#include "base/metric.h"
#include "server/catalog/node_catalog.h"
#include "server/monitor/history/monitor_history.h"
#include "server/pgwire/pgwire_int.h"
#include "server/pgwire/startup_options.h"
#include "server/security/auth/oauth_bearer.h"
#include "server/security/auth/oidc.h"
#include "server/security/auth/proxy_protocol.h"
#include "server/security/login.h"
#include "server/session/activity.h"
#include "server/session/audit.h"

enum { CODE_SSL = 80877103, CODE_GSS = 80877104, CODE_CANCEL = 80877102 };
enum { CLEARTEXT_BYTES_MAX = 65535 }; /* PostgreSQL has the same limit. */
enum {
    AUTH_OK = 0,
    AUTH_CLEARTEXT = 3,
    AUTH_SASL = 10,
    AUTH_SASL_CONTINUE = 11,
    AUTH_SASL_FINAL = 12
};

/* ---- the packet ---- */

struct startup {
    const char *user, *database, *options, *replication;
    struct buf parameters; /* Names and values of settings, as an array of `const char *`. */
    /* The settings from `options`, followed by `parameters`, which override them. */
    struct buf settings;
    struct buf unused; /* The switches of `options` that have no effect. */
    /* The number of unrecognized protocol options (names that start with "_pq_."). */
    uint32_t n_unknown;
    const char *unknown[16];
    struct arena arena;
};

static bool is_false(const char *value)
{
    static const char *const words[] = {"0", "f", "false", "n", "no", "off"};
    for (size_t i = 0; i < sizeof words / sizeof *words; i++)
        if (strcasecmp(value, words[i]) == 0)
            return true;
    return false;
}

static int read_startup(struct buf_reader *r, struct startup *st, struct err *err)
{
    *st = (struct startup){.user = "", .database = "", .replication = "off"};
    arena_init(&st->arena, NULL);
    while (!r->bad && buf_reader_left(r) && *r->at) {
        const char *name = take_text(r), *value = take_text(r);
        if (r->bad)
            break;
        if (strcmp(name, "user") == 0)
            st->user = value;
        else if (strcmp(name, "database") == 0)
            st->database = value;
        else if (strcmp(name, "options") == 0)
            st->options = value;
        else if (strcmp(name, "replication") == 0)
            st->replication = value;
        else if (strncmp(name, "_pq_.", 5) == 0 && st->n_unknown < 16)
            st->unknown[st->n_unknown++] = name;
        else
            buf_put(&st->parameters, (const char *[]){name, value}, 2 * sizeof name);
    }
    if (r->bad || !buf_reader_left(r))
        return err_set(err, ERR_PROTOCOL_VIOLATION,
                       "invalid startup packet layout: expected terminator as last byte");
    if (!*st->user)
        return err_set(err, ERR_INVALID_AUTHORIZATION_SPECIFICATION,
                       "no PostgreSQL user name specified in startup packet");
    if (!*st->database)
        st->database = st->user;
    return 0;
}

static void send_version_negotiation(struct pg_conn *c, const struct startup *st)
{
    size_t at = message_begin(c, 'v');
    buf_put_be32(&c->out, 3 << 16);
    buf_put_be32(&c->out, st->n_unknown);
    for (uint32_t i = 0; i < st->n_unknown; i++)
        buf_put(&c->out, st->unknown[i], strlen(st->unknown[i]) + 1);
    message_end(c, at);
}

/* ---- the password ---- */

static void send_auth(struct pg_conn *c, uint32_t kind, const struct buf *data)
{
    size_t at = message_begin(c, 'R');
    buf_put_be32(&c->out, kind);
    if (data)
        buf_put(&c->out, data->data, data->len);
    message_end(c, at);
}

/* Reads the client's next password or SASL response into *body. Sets *over if the client has
 * disconnected, which psql does in order to prompt for a password. */
static int read_response(struct task *task, struct pg_conn *c, uint32_t bytes_max,
                         struct buf_reader *body, bool *over, struct err *err)
{
    bool got;
    int rc = conn_need(task, c, 5, &got, err);
    *over = !rc && (!got || c->in[c->in_at] == 'X');
    if (rc || *over)
        return rc;
    uint32_t len = load_be32(c->in + c->in_at + 1);
    if (c->in[c->in_at] != 'p')
        return err_set(err, ERR_PROTOCOL_VIOLATION, "expected SASL response, got message type %d",
                       c->in[c->in_at]);
    if (len < 4 || len > bytes_max)
        return err_set(err, ERR_PROTOCOL_VIOLATION, "invalid message length");
    rc = conn_need(task, c, (size_t)len + 1, &got, err);
    *over = !got;
    if (rc || *over)
        return rc;
    *body = buf_reader_of(c->in + c->in_at + 5, len - 4);
    c->in_at += (size_t)len + 1;
    return 0;
}

struct sasl_start {
    char mechanism[sizeof SCRAM_PLUS + 1];
    struct buf_reader message;
};

/* Offers SASL mechanisms, and reads the client's choice and its first message. If the client's
 * initial response has no data, the server sends an empty challenge and reads the message
 * separately. */
static int begin_sasl(struct task *task, struct pg_conn *c, const struct buf *offer,
                      uint32_t bytes_max, struct sasl_start *out, bool *over, struct err *err)
{
    struct buf_reader *r = &out->message;
    send_auth(c, AUTH_SASL, offer);
    int rc = read_response(task, c, bytes_max, r, over, err);
    if (rc || *over)
        return rc;
    strncat(out->mechanism, take_text(r), sizeof out->mechanism - 1);
    uint32_t len = buf_take_be32(r);
    if (r->bad || buf_reader_left(r) != (len == UINT32_MAX ? 0 : len))
        return err_set(err, ERR_PROTOCOL_VIOLATION, "invalid message format");
    if (len != UINT32_MAX)
        return 0;
    send_auth(c, AUTH_SASL_CONTINUE, NULL);
    return read_response(task, c, bytes_max, r, over, err);
}

static int begin_scram(struct task *task, struct pg_conn *c, struct scram *scram, struct buf *say,
                       bool *over, struct err *err)
{
    struct sasl_start start = {0};
    if (scram->binding_len)
        buf_put(say, SCRAM_PLUS, sizeof SCRAM_PLUS);
    buf_put(say, SCRAM_PLAIN "\0", sizeof SCRAM_PLAIN + 1);
    int rc = begin_sasl(task, c, say, 2 * SCRAM_MESSAGE_MAX, &start, over, err);
    buf_reset(say);
    if (rc || *over)
        return rc;
    return scram_first(scram, start.mechanism, (const char *)start.message.at,
                       buf_reader_left(&start.message), say, err);
}

static int ask_scram(struct task *task, struct pg_conn *c, const struct login *login, bool *over,
                     struct err *err)
{
    struct scram scram = {.verifier = login->verifier};
    struct buf say = {0};
    struct buf_reader r = {0};
    bool proved = false;
    env_random(task->env, scram.nonce, sizeof scram.nonce);
    scram.binding_len = tls_is_on(c->sock) ? tls_binding(c->sock, scram.binding) : 0;
    int rc = begin_scram(task, c, &scram, &say, over, err);
    if (!rc && !*over) {
        send_auth(c, AUTH_SASL_CONTINUE, &say);
        buf_reset(&say);
        rc = read_response(task, c, 2 * SCRAM_MESSAGE_MAX, &r, over, err);
    }
    if (!rc && !*over)
        rc = scram_final(&scram, (const char *)r.at, buf_reader_left(&r), &proved, &say, err);
    if (!rc && !*over)
        rc = login_conclude(task, c->node, login, scram.match, err);
    if (!rc && !*over)
        send_auth(c, AUTH_SASL_FINAL, &say);
    buf_done(&say);
    scram_done(&scram);
    return rc;
}

static int ask_cleartext(struct task *task, struct pg_conn *c, struct login *login, bool *over,
                         struct err *err)
{
    struct buf_reader r = {0};
    send_auth(c, AUTH_CLEARTEXT, NULL);
    int rc = read_response(task, c, CLEARTEXT_BYTES_MAX, &r, over, err);
    if (rc || *over)
        return rc;
    char *password = (char *)take_text(&r);
    if (r.bad || buf_reader_left(&r))
        return err_set(err, ERR_PROTOCOL_VIOLATION, "invalid password packet size");
    if (!*password)
        return err_set(err, ERR_INVALID_PASSWORD, "empty password returned by client");
    rc = login_try_password(task, c->node, login, password, err);
    explicit_bzero(password, strlen(password));
    return rc;
}

/* Tells the client where to obtain a token. RFC 7628 makes the client acknowledge this challenge
 * before the server ends the exchange. */
static int send_oauth_challenge(struct task *task, struct pg_conn *c, struct login *login,
                                bool *over, struct err *err)
{
    const char *const *options = login->rule->options;
    struct buf challenge = {0};
    struct buf_reader r = {0};
    oauth_bearer_put_challenge(oidc_discovery_url(options[RULE_OPTION_issuer], &login->arena),
                               options[RULE_OPTION_scope], &challenge);
    send_auth(c, AUTH_SASL_CONTINUE, &challenge);
    buf_done(&challenge);
    int rc = read_response(task, c, CLEARTEXT_BYTES_MAX, &r, over, err);
    if (rc || *over || (buf_reader_left(&r) == 1 && *r.at == OAUTH_BEARER_SEPARATOR))
        return rc;
    err_set(err, ERR_PROTOCOL_VIOLATION, "malformed OAUTHBEARER message");
    return err_detail(err, "Client did not send a kvsep response.");
}

static int ask_oauth(struct task *task, struct pg_conn *c, struct login *login, bool *over,
                     struct err *err)
{
    struct sasl_start start = {0};
    struct buf offer = {0};
    const char *token = NULL;
    buf_put(&offer, OAUTH_BEARER_MECHANISM "\0", sizeof OAUTH_BEARER_MECHANISM + 1);
    int rc = begin_sasl(task, c, &offer, CLEARTEXT_BYTES_MAX, &start, over, err);
    buf_done(&offer);
    if (rc || *over)
        return rc;
    if (strcmp(start.mechanism, OAUTH_BEARER_MECHANISM) != 0)
        return err_set(err, ERR_PROTOCOL_VIOLATION,
                       "client selected an invalid SASL authentication mechanism");
    if (oauth_bearer_parse(start.message.at, buf_reader_left(&start.message), &login->arena, &token,
                           err))
        return err->code;
    rc = token ? token_login_verify(task, c->node, login, token, err)
               : ERR_INVALID_AUTHORIZATION_SPECIFICATION;
    if (rc != ERR_INVALID_AUTHORIZATION_SPECIFICATION)
        return rc;
    if (send_oauth_challenge(task, c, login, over, err))
        return err->code;
    rc = token_login_refuse(login, err);
    if (token)
        return rc;
    /* Discovery precedes every login, so it is neither counted nor audited as a refusal. */
    if (!*over)
        message_error(c, err, "FATAL");
    *over = true;
    return 0;
}

static int ask_password(struct task *task, struct pg_conn *c, struct login *login, bool *over,
                        struct err *err)
{
    switch (login->rule->method) {
    case RULE_SCRAM:
    case RULE_PEER_OR_SCRAM:
        return ask_scram(task, c, login, over, err);
    case RULE_OAUTH:
        return ask_oauth(task, c, login, over, err);
    default:
        return ask_cleartext(task, c, login, over, err);
    }
}

/* On success, st->user is the role of the session. */
static int authenticate(struct task *task, struct pg_conn *c, struct startup *st, bool *over,
                        struct err *err)
{
    c->facts = mem_alloc(sizeof *c->facts);
    struct login login = {.facts = c->facts, .role = st->user, .database = st->database};
    login_facts_collect(c->node, c->sock, c->facts);
    int rc = login_begin(task, c->node, &login, err);
    if (!rc && login.wants_password)
        rc = ask_password(task, c, &login, over, err);
    if (rc)
        metric_add(c->core->metrics, METRIC_logins_refused, 1);
    else
        st->user = login.role;
    login_done(&login);
    return rc;
}

/* ---- the session ---- */

static void warn_of_unused(struct session *s, struct startup *st)
{
    if (st->unused.len)
        session_notice(s, "WARNING", ERR_WARNING, "connection option %s has no effect here",
                       buf_text(&st->unused));
}

static int create_session(struct task *task, struct pg_conn *c, struct startup *st, struct err *err)
{
    if (st->options &&
        startup_options_read(st->options, &st->arena, &st->settings, &st->unused, err))
        return err->code;
    if (st->parameters.len)
        buf_put(&st->settings, st->parameters.data, st->parameters.len);
    struct session_start start = {.client = &c->client,
                                  .user = st->user,
                                  .database = st->database,
                                  .client_address = sock_peer(c->sock),
                                  .n_options = (uint32_t)(st->settings.len / sizeof(char *)),
                                  .options = (const void *)st->settings.data};
    conn_leave_strangers(c);
    send_auth(c, AUTH_OK, NULL);
    if (session_create(task, c->node, &start, &c->session, err) ||
        connection_limit_check(task, c->session, err))
        return err->code;
    c->session->login = c->facts;
    c->replication.is_enabled = !is_false(st->replication);
    if ((c->replication.is_enabled && replication_admit(c->session, err)) ||
        session_fire_login(task, c->session, err))
        return err->code;
    monitor_history_note_login(c->session);
    warn_of_unused(c->session, st);
    size_t at = message_begin(c, 'K');
    buf_put_be32(&c->out, c->session->pid);
    buf_put_be32(&c->out, c->session->secret);
    message_end(c, at);
    message_ready(c);
    c->phase = CONN_READY;
    metric_add(c->core->metrics, METRIC_logins, 1);
    metric_add(c->core->metrics, METRIC_logins_without_tls, !tls_is_on(c->sock));
    return 0;
}

static int log_in(struct task *task, struct pg_conn *c, struct startup *st, bool *over,
                  struct err *err)
{
    int rc = c->node->login ? authenticate(task, c, st, over, err) : 0;
    if (!rc && !*over)
        rc = create_session(task, c, st, err);
    if (!rc && *over)
        return 0;
    uint64_t number;
    struct catalog *catalog = node_catalog_get(c->node->catalog, &number);
    audit_login(c->node, catalog,
                &(struct audit_login){.role = st->user,
                                      .database = st->database,
                                      .address = sock_peer(c->sock),
                                      .method = c->facts ? c->facts->method : "trust",
                                      .identity = login_facts_person(c->facts),
                                      .failure = rc ? err : NULL});
    catalog_unref(catalog);
    return rc;
}

/* During a new cluster's --init-command, only the node's own operating system user may connect. */
static bool accepts_client(const struct pg_conn *c)
{
    struct local_peer peer = {0};
    if (!atomic_load(&c->node->accepting))
        return false;
    if (!atomic_load(&c->node->is_initializing))
        return true;
    c->node->local->peer(tls_underlying_sock(c->sock), &peer);
    return peer.is_own_user;
}

/* Parses the startup packet, authenticates the client and creates the session. The packet is copied
 * first, because authentication reads more input into the same buffer. */
static int open_session(struct task *task, struct pg_conn *c, const struct buf_reader *packet,
                        uint32_t version, bool *over, struct err *err)
{
    struct startup st;
    size_t len = buf_reader_left(packet);
    uint8_t *copy = memcpy(mem_alloc(len + 1), packet->at, len);
    struct buf_reader r = buf_reader_of(copy, len);
    int rc = read_startup(&r, &st, err);
    if (!rc && !accepts_client(c))
        rc = err_set(err, ERR_CANNOT_CONNECT_NOW,
                     atomic_load(&c->node->stopping) ? "the database system is shutting down"
                                                     : "the database system is starting up");
    if (!rc && c->is_surplus)
        rc = err_set(err, ERR_TOO_MANY_CONNECTIONS, "sorry, too many clients already");
    if (!rc && ((version & 0xffff) || st.n_unknown))
        send_version_negotiation(c, &st);
    if (!rc)
        rc = log_in(task, c, &st, over, err);
    buf_done(&st.parameters);
    buf_done(&st.settings);
    buf_done(&st.unused);
    arena_done(&st.arena);
    free(copy);
    return rc;
}

/* ---- TLS ---- */

static struct tls *find_tls(const struct pg_conn *c)
{
    struct tls *tls = c->node->login ? credentials_tls(c->node->login->credentials) : NULL;
    return tls && tls_has_certificate(tls) && strcmp(sock_peer(c->sock), LOCAL_PEER) != 0 ? tls
                                                                                          : NULL;
}

/* Performs the TLS handshake and sets *over if it fails. Any input that is already buffered is the
 * start of the ClientHello. */
static void run_tls_handshake(struct task *task, struct pg_conn *c, bool *over)
{
    struct err err;
    *over = tls_accept(task, find_tls(c), TLS_SQL, c->in + c->in_at, conn_pending(c), &c->sock,
                       &err) != 0;
    c->in_at = c->in_len;
    c->was_asked_ssl = c->was_asked_gss = true;
    if (!*over || c->broken)
        return;
    metric_add(c->core->metrics, METRIC_handshakes_failed, 1);
    log_event(c->node->log, LOG_INFO, "handshake_failed", LOG_TEXT("reason", err.message));
}

/* Accepts a direct TLS connection without an SSLRequest, as PostgreSQL 17 clients can make. The
 * client must name the protocol with ALPN. */
static int start_direct(struct task *task, struct pg_conn *c, bool *over, struct err *err)
{
    struct tls_connection_info facts;
    run_tls_handshake(task, c, over);
    if (*over)
        return 0;
    tls_describe(c->sock, &facts);
    return facts.has_protocol ? 0
                              : err_set(err, ERR_PROTOCOL_VIOLATION,
                                        "received direct SSL connection request without ALPN "
                                        "protocol negotiation extension");
}

/* Answers an SSLRequest or GSSENCRequest. Bytes that arrive before the answer are rejected, because
 * an attacker could have injected them and they would be treated as protected by TLS. Plaintext
 * that arrives later makes the handshake fail. */
static int answer_request(struct task *task, struct pg_conn *c, uint32_t code, bool *over,
                          struct err *err)
{
    struct tls *tls = code == CODE_SSL ? find_tls(c) : NULL;
    if (conn_pending(c))
        return err_set(err, ERR_PROTOCOL_VIOLATION, "received unencrypted data after SSL request");
    *(code == CODE_SSL ? &c->was_asked_ssl : &c->was_asked_gss) = true;
    buf_put_u8(&c->out, tls ? 'S' : 'N');
    int rc = conn_flush(task, c, err);
    if (!rc && tls)
        run_tls_handshake(task, c, over);
    return rc;
}

/* The header counts toward the time that the client has to log in. */
static int read_proxy_header(struct task *task, struct pg_conn *c, bool *over, struct err *err)
{
    struct buf in = {0};
    enum proxy_status status = proxy_header_read(task, c->proxies, c->sock, &in);
    buf_done(&in);
    c->proxies = NULL;
    *over = status == PROXY_INCOMPLETE;
    return *over || status == PROXY_COMPLETE
               ? 0
               : proxy_header_refuse(c->node->log, c->sock, status, err);
}

int startup_step(struct task *task, struct pg_conn *c, bool *over, struct err *err)
{
    if (c->proxies)
        return read_proxy_header(task, c, over, err);
    bool got;
    int rc = conn_need(task, c, 4, &got, err);
    *over = !got;
    if (rc || !got)
        return rc;
    if (c->in[c->in_at] == TLS_FIRST_BYTE && !c->flushed && !tls_is_on(c->sock) && find_tls(c))
        return start_direct(task, c, over, err);
    uint32_t len = load_be32(c->in + c->in_at);
    if (len < 8 || len > STARTUP_BYTES_MAX) {
        proxy_header_log_unlisted(c->node->log, c->sock, c->in + c->in_at, conn_pending(c));
        return err_set(err, ERR_PROTOCOL_VIOLATION, "invalid length of startup packet");
    }
    rc = conn_need(task, c, len, &got, err);
    *over = !got;
    if (rc || !got)
        return rc;
    uint32_t code = load_be32(c->in + c->in_at + 4);
    struct buf_reader r = buf_reader_of(c->in + c->in_at + 8, len - 8);
    c->in_at += len;
    if ((code == CODE_SSL && !c->was_asked_ssl) || (code == CODE_GSS && !c->was_asked_gss))
        return answer_request(task, c, code, over, err);
    if (code == CODE_CANCEL) {
        *over = true;
        struct activity_end end = {.pid = buf_take_be32(&r), .check_secret = true};
        end.secret = buf_take_be32(&r);
        if (!r.bad)
            activity_cancel(task, c->node, &end);
        return 0;
    }
    if (code >> 16 != 3)
        return err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                       "unsupported frontend protocol %u.%u: server supports 3.0 to 3.0",
                       code >> 16, code & 0xffff);
    return open_session(task, c, &r, code, over, err);
}
