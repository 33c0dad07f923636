/* manage.c: the HTTP routes that cairnctl uses to manage a secure node. They issue tokens and
 * certificates, rotate the certificate authority (CA), and fetch the status of other nodes, which
 * could not authenticate the caller themselves.
 *
 * A CA rotation has three steps. A step succeeds only after every node has received its result.
 *
 *     step     ca.crt      ca.key
 *     trust    old, new    old, new     clients should now be given the new ca.crt
 *     sign     new, old    new          the new CA signs the node certificates
 *     finish   new         new          certificates signed by the old CA are rejected
 *
 * Each step begins by sending the current CA files to all nodes, so an interrupted step can be
 * repeated. The node with the lowest ID runs all steps, one at a time, and is the first to receive
 * the new files.
 *
 * Join tokens are derived from the whole text of ca.key, so a rotation step invalidates all of
 * them. Revoking the tokens changes a line before the first key, which PEM readers ignore.
 */
#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/http/http_int.h"
#include "server/security/login.h"
#include "server/status/status.h"
#include "storage/tablet/store.h"

enum { METHOD_STATUS = 250, METHOD_AUTHORITY = 251, METHOD_STEP = 252 };
enum { STEP_BYTES = 16 };
#define STATUS_NS UINT64_C(2000000000)
#define STEP_NS UINT64_C(25000000000)

/* The name of a pseudo-step of CA rotation that revokes all join tokens. No URL can name it,
 * because it contains a space. */
static const char end_tokens[] = "end tokens";

static int lead_step(struct task *task, struct sql_node *node, const char *step, struct err *err);

static int64_t now_of(const struct task *task)
{
    return (int64_t)(env_wall_us(task->env) / 1000000);
}

/* ---- RPC handlers ---- */

struct served {
    struct sql_node *node;
    const struct rpc_in *in;
    struct rpc_out *out;
    struct err *err;
    int rc;
};

static void serve_on_first_core(struct task *task, void *arg)
{
    struct served *s = arg;
    if (s->in->method == METHOD_STATUS) {
        if (s->in->msg_len)
            status_put_summary(task, s->node, &s->out->payload);
        else
            status_put(task, s->node, &s->out->payload);
        return;
    }
    if (s->in->method == METHOD_STEP) {
        char step[STEP_BYTES] = "";
        if (s->in->msg_len && s->in->msg_len < sizeof step)
            memcpy(step, s->in->msg, s->in->msg_len);
        s->rc = lead_step(task, s->node, step, s->err);
        return;
    }
    struct cert_pair authority = {0};
    buf_put(&authority.cert, s->in->msg, s->in->msg_len);
    buf_put(&authority.key, s->in->payload, s->in->payload_len);
    s->rc = credentials_adopt(task, s->node->login->credentials, &authority, s->err);
    cert_pair_done(&authority);
}

static int serve_node(struct task *task, void *node, const struct rpc_in *in, struct rpc_out *out,
                      struct err *err)
{
    struct served s = {.node = node, .in = in, .out = out, .err = err};
    core_call(task, s.node->runtime->cores[0], TASK_BACKGROUND, serve_on_first_core, &s);
    return s.rc;
}

void http_serve_nodes(struct sql_node *node)
{
    rpc_handle(node->rpc, METHOD_STATUS, "status", serve_node, node);
    if (!node->login)
        return;
    rpc_handle(node->rpc, METHOD_AUTHORITY, "authority", serve_node, node);
    rpc_handle(node->rpc, METHOD_STEP, "authority_step", serve_node, node);
}

/* ---- read-only routes ---- */

void manage_status_of(struct task *task, const struct http_request *r, struct http_answer *a)
{
    /* A message of one byte asks for the summary. */
    static const uint8_t summary = 1;
    char *option;
    node_id to = (node_id)strtoul(r->head.query, &option, 10);
    bool is_summary = strcmp(option, "&summary") == 0;
    struct rpc_call call = {.to = to,
                            .method = METHOD_STATUS,
                            .msg = &summary,
                            .msg_len = is_summary ? sizeof summary : 0,
                            .cls = RPC_STATEMENT,
                            .timeout_ns = STATUS_NS};
    struct rpc_reply reply;
    struct err err;
    if (!atomic_load(&r->node->accepting)) {
        http_refuse(a, 503, "the node is starting");
    } else if (is_summary && (!to || to == store_node_id(r->node->store))) {
        a->type = "application/json";
        status_put_summary(task, r->node, &a->body);
    } else if (rpc_call(task, r->node->rpc, &call, &reply, &err)) {
        http_refuse(a, 503, "%s", err.message);
    } else {
        a->type = "application/json";
        buf_put(&a->body, reply.payload, reply.payload_len);
        rpc_reply_done(&reply);
    }
}

void manage_certificates(struct task *task, const struct http_request *r, struct http_answer *a)
{
    struct cert_pair authority;
    if (strcmp(r->head.path, "/node.crt") == 0) {
        credentials_certificate(r->node->login->credentials, &a->body);
        return;
    }
    credentials_authority(r->node->login->credentials, &authority);
    buf_put_text(&a->body, buf_text(&authority.cert));
    cert_pair_done(&authority);
}

/* ---- signing ---- */

static bool find_authority(const struct http_request *r, struct cert_pair *out,
                           struct http_answer *a)
{
    credentials_authority(r->node->login->credentials, out);
    if (!out->key.len)
        http_refuse(
            a, 409,
            "this node does not have the CA key: create certificates on the machine that has it "
            "(cairnctl cert ... --certs DIR). A node with a certificate needs no join token");
    return out->key.len;
}

void manage_token(struct task *task, const struct http_request *r, struct http_answer *a)
{
    struct cert_pair authority;
    struct token token;
    char word[TOKEN_TEXT_BYTES];
    if (find_authority(r, &authority, a)) {
        token_make(&authority.key, now_of(task) + TOKEN_LIFE_S, &token);
        token_format(&token, word);
        buf_printf(&a->body, "%s\n", word);
        log_event(r->node->log, LOG_INFO, "token_made", LOG_TEXT("for", sock_peer(r->sock)));
    }
    cert_pair_done(&authority);
}

bool http_decode_name(const char *text, char out[HTTP_NAME_BYTES])
{
    size_t n = 0;
    for (; *text && n < HTTP_NAME_BYTES - 1; n++) {
        bool is_coded =
            text[0] == '%' && isxdigit((unsigned char)text[1]) && isxdigit((unsigned char)text[2]);
        out[n] = is_coded ? (char)strtoul((char[]){text[1], text[2], 0}, NULL, 16) : *text;
        text += is_coded ? 3 : 1;
    }
    out[n] = 0;
    return n && !*text && strlen(out) == n;
}

void manage_client(struct task *task, const struct http_request *r, struct http_answer *a)
{
    char role[HTTP_NAME_BYTES];
    struct cert_pair authority = {0}, made = {0};
    struct cert_request wish = {
        .common_name = role, .now_s = now_of(task), .days = CERT_CLIENT_DAYS};
    struct err err;
    if (!http_decode_name(r->head.query, role)) {
        http_refuse(a, 400, "the query string must be a role name");
    } else if (find_authority(r, &authority, a) && cert_issue(&authority, &wish, &made, &err)) {
        http_refuse(a, 409, "%s", err.message);
    } else if (made.key.len) {
        struct cert_info facts = {0};
        cert_describe(&made.cert, 0, &facts);
        buf_printf(&a->body, "%s%s", buf_text(&made.cert), buf_text(&made.key));
        snprintf(a->subject, sizeof a->subject, "role %s, serial %s", role, facts.serial);
        log_event(r->node->log, LOG_INFO, "certificate_made", LOG_TEXT("role", role),
                  LOG_TEXT("serial", facts.serial), LOG_TEXT("for", sock_peer(r->sock)));
    }
    cert_pair_done(&authority);
    cert_pair_done(&made);
}

/* ---- CA rotation ---- */

static int send_ca_to_all_nodes(struct task *task, struct sql_node *node,
                                const struct cert_pair *authority, const char *failure,
                                struct err *err)
{
    struct err cause;
    struct rpc_call call = {.method = METHOD_AUTHORITY,
                            .cls = RPC_STATEMENT,
                            .msg = authority->cert.data,
                            .msg_len = authority->cert.len,
                            .payload = authority->key.data,
                            .payload_len = authority->key.len};
    while ((call.to = node_set_next(store_nodes(node->store), call.to))) {
        struct rpc_reply reply;
        if (rpc_call(task, node->rpc, &call, &reply, &cause))
            return err_set(err, ERR_CANNOT_CONNECT_NOW, "%s: %s", failure, cause.message);
        rpc_reply_done(&reply);
    }
    return 0;
}

/* Returns the offset of the second block in a PEM text, or the length of the text if there is no
 * second block. */
static size_t find_second(struct buf *pem)
{
    const char *text = buf_text(pem), *first = strstr(text, "-----BEGIN");
    const char *second = first ? strstr(first + 1, "-----BEGIN") : NULL;
    return second ? (size_t)(second - text) : pem->len;
}

/* Keeps only the CA certificate that matches the signing key. That is the first certificate, unless
 * the node crashed between writing the two files in the "sign" step. */
static void keep_signer(struct cert_pair *now, size_t cert_at, int64_t now_s)
{
    struct cert_pair first = {.key = now->key}, made = {0};
    struct cert_request wish = {.common_name = "trial", .now_s = now_s, .days = 1};
    struct err misfit;
    buf_put(&first.cert, now->cert.data, cert_at);
    if (cert_at < now->cert.len && cert_issue(&first, &wish, &made, &misfit))
        buf_consume(&now->cert, cert_at);
    else
        now->cert.len = cert_at;
    buf_done(&first.cert);
    cert_pair_done(&made);
}

static int take_step(const char *step, int64_t now_s, struct cert_pair *now, struct err *err)
{
    size_t cert_at = find_second(&now->cert), key_at = find_second(&now->key);
    bool has_two = cert_at < now->cert.len, has_next = has_two && key_at < now->key.len;
    struct cert_pair next = {0};
    int rc = 0;
    if (strcmp(step, "trust") == 0 && !has_two) {
        rc = cert_make_authority(now_s, &next, err);
        /* Drop a second key that a crash may have left without its certificate. */
        now->key.len = key_at;
        buf_put_text(&now->cert, buf_text(&next.cert));
        buf_put_text(&now->key, buf_text(&next.key));
    } else if (strcmp(step, "sign") == 0 && has_next) {
        buf_put(&next.cert, now->cert.data, cert_at);
        buf_consume(&now->cert, cert_at);
        buf_put_text(&now->cert, buf_text(&next.cert));
        buf_consume(&now->key, key_at);
    } else if (strcmp(step, "finish") == 0 && !has_next) {
        keep_signer(now, cert_at, now_s);
    } else if (strcmp(step, has_next ? "trust" : has_two ? "sign" : "finish") != 0) {
        rc = err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE, "the next step is \"%s\"",
                     has_next  ? "sign"
                     : has_two ? "finish"
                               : "trust");
    }
    cert_pair_done(&next);
    return rc;
}

static void renew_secret(struct task *task, struct buf *key)
{
    struct buf renewed = {0};
    uint64_t random;
    const char *first = strstr(buf_text(key), "-----BEGIN");
    env_random(task->env, &random, sizeof random);
    buf_printf(&renewed, "Tokens: %016llx\n%s", (unsigned long long)random, first ? first : "");
    buf_done(key);
    *key = renewed;
}

static int lead_step(struct task *task, struct sql_node *node, const char *step, struct err *err)
{
    struct cert_pair authority;
    if (!atomic_load(&node->accepting))
        return err_set(err, ERR_CANNOT_CONNECT_NOW, "the node is starting");
    if (mutex_lock(task, &node->login->signing, err))
        return err->code;
    credentials_authority(node->login->credentials, &authority);
    int rc = send_ca_to_all_nodes(task, node, &authority,
                                  "every node must be up and in secure mode", err);
    if (!rc && strcmp(step, end_tokens) == 0)
        renew_secret(task, &authority.key);
    else if (!rc)
        rc = take_step(step, now_of(task), &authority, err);
    if (!rc)
        rc = send_ca_to_all_nodes(task, node, &authority,
                                  "not every node was updated: repeat this step", err);
    mutex_unlock(task, &node->login->signing);
    cert_pair_done(&authority);
    return rc;
}

/* Asks the node with the lowest ID to run a step of the CA rotation. If that node runs an older
 * version that lacks this RPC, the step runs on this node instead. */
static int request_step(struct task *task, struct sql_node *node, const char *step, struct err *err)
{
    struct rpc_call call = {.to = node_set_next(store_nodes(node->store), 0),
                            .method = METHOD_STEP,
                            .cls = RPC_STATEMENT,
                            .msg = step,
                            .msg_len = strlen(step),
                            .timeout_ns = STEP_NS};
    struct rpc_reply reply;
    int rc = rpc_call(task, node->rpc, &call, &reply, err);
    if (!rc)
        rpc_reply_done(&reply);
    return rc == ERR_FEATURE_NOT_SUPPORTED ? lead_step(task, node, step, err) : rc;
}

static bool answer_step(struct task *task, const struct http_request *r, const char *step,
                        struct http_answer *a)
{
    struct cert_pair authority = {0};
    struct err err;
    if (!atomic_load(&r->node->accepting))
        http_refuse(a, 503, "the node is starting");
    else if (!find_authority(r, &authority, a) || !request_step(task, r->node, step, &err))
        ;
    else if (err.code == ERR_CONNECTION_DOES_NOT_EXIST || err.code == ERR_CONNECTION_FAILURE)
        http_refuse(a, 503, "every node must be up and in secure mode: %s", err.message);
    else
        http_refuse(a, err.code == ERR_CANNOT_CONNECT_NOW ? 503 : 409, "%s", err.message);
    cert_pair_done(&authority);
    return a->status == 200;
}

void manage_rotation(struct task *task, const struct http_request *r, struct http_answer *a)
{
    if (answer_step(task, r, r->head.query, a))
        log_event(r->node->log, LOG_INFO, "authority_rotated", LOG_TEXT("step", r->head.query));
}

void manage_token_end(struct task *task, const struct http_request *r, struct http_answer *a)
{
    if (answer_step(task, r, end_tokens, a))
        log_event(r->node->log, LOG_INFO, "tokens_revoked", LOG_TEXT("by", sock_peer(r->sock)));
}
