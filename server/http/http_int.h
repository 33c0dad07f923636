/* http_int.h: the connection, request and response types, and the functions that the files of this
 * folder share. Everything here runs on core 0. */
#ifndef CAIRN_SERVER_HTTP_HTTP_INT_H
#define CAIRN_SERVER_HTTP_HTTP_INT_H

#include "server/http/api_body.h"
#include "server/http/bearer_token.h"
#include "server/http/http.h"
#include "server/http/http_parse.h"
#include "server/session/login_facts.h"

#define HTTP_SECOND_NS UINT64_C(1000000000)
#define HTTP_TIMEOUT_NS (30 * HTTP_SECOND_NS)
#define HTTP_DEFAULT_DATABASE "cairn"
/* With this query string, a client promises to look for the member "error" under status 200. */
#define API_ERROR_IN_BODY "late_error=body"

enum { HTTP_SMALL_BODY_BYTES = 64 * 1024, HTTP_BODY_BYTES_MAX = 16 << 20, HTTP_RATE_SLOTS = 1024 };

struct http {
    const struct proxy_list *proxies;
    struct sql_node *node;
    struct listener *listener;
    struct task *acceptor; /* NULL once the port is closed. */
    struct list conns;     /* The connection that has waited longest for a request is first. */
    uint32_t conn_count;
    uint32_t session_count; /* The number of SQL requests that are running. */
    uint32_t next_core;
    size_t large_body_bytes; /* The sum of http_request.charged_bytes. */
    struct bearer_tokens tokens;
    uint64_t rate_seed;
    /* For each hash of a client address, the time at which its allowance is full again. */
    mono_ns rate_full_at[HTTP_RATE_SLOTS];
    char host[256]; /* The host that the port listens on. */
};

struct http_conn {
    struct list_node link;
    struct http *http;
    struct sock *sock;
    struct task *task;
    struct core_timer write_timer;
    struct buf in;    /* Bytes that have been received but not parsed. */
    struct buf basic; /* The decoded Basic credentials of the current request. */
    bool has_received;
    bool is_proxied;         /* The peer is listed in --proxy-from. */
    bool lacks_proxy_header; /* The peer is listed but has sent no header, so it may only probe. */
    bool is_busy;            /* It serves an accepted request, so it is not closed to make room. */
    bool is_closing;         /* It takes no further request. */
};

struct http_request {
    struct sql_node *node;
    struct http_conn *conn;
    struct sock *sock;
    struct http_head head;
    struct http_body decoder;
    struct buf body;
    size_t charged_bytes; /* The part of the body that exceeds HTTP_SMALL_BODY_BYTES. */
};

struct http_answer {
    int status;
    const char *type;
    struct buf headers; /* Additional header lines, each with its CRLF. */
    struct buf body;
    bool is_api; /* Refusals are written as JSON. */
    bool may_cache;
    bool is_streaming; /* The head has been sent, and `body` has only the unsent bytes. */
    bool is_aborted;   /* The request failed after status 200 was sent, so no last chunk follows. */
    /* For the audit log: the role that access_check authenticated, or "" for the operating system
     * user that runs the node. */
    char role[64];
    char person[LOGIN_IDENTITY_BYTES]; /* The name that was mapped to that role, or "". */
    char subject[160]; /* The object that the command acted on, for the audit log. */
};

/* ---- http.c ---- */
/* Reads the body into r->body. On failure, returns false and puts the reason in the response. */
bool http_read_body(struct task *task, struct http_request *r, size_t bytes_max,
                    struct http_answer *a);
/* Waits until the client has closed the connection or the task is canceled. */
void http_wait_for_close(struct task *task, struct http_conn *conn);

/* ---- response.c ---- */
/* Sets the HTTP status of the response and makes the formatted message its body. */
void http_refuse(struct http_answer *a, int status, const char *fmt, ...) PRINTF_LIKE(3, 4);
/* Does the same for a SQL error. */
void http_refuse_error(struct http_answer *a, int status, const struct err *err);
/* Returns the HTTP status that corresponds to a SQL error. */
int http_status_of(const struct err *err);
/* Sends and empties a->body. If the first call is not the last, the response is streamed. A call
 * that is canceled has sent nothing and can be repeated. */
MUST_CHECK int http_send(struct task *task, const struct http_request *r, struct http_answer *a,
                         bool is_last, struct err *err);

/* ---- route.c ---- */
/* Checks the request and runs the handler of its path. */
void route_request(struct task *task, struct http_request *r, struct http_answer *a);
/* Returns whether the node serves statements, as /ready reports it. */
bool http_is_ready(struct task *task, struct sql_node *node);

/* ---- static_file.c ---- */
bool static_file_exists(const char *path);
void static_file_serve(struct task *task, const struct http_request *r, struct http_answer *a);

/* ---- leader_check.c ---- */
/* The handler of /leader. */
void leader_check(struct task *task, const struct http_request *r, struct http_answer *a);

/* ---- origin.c ---- */
/* Returns whether a browser sent the request on behalf of a page from another origin. */
bool origin_is_foreign(const struct http_head *head);
/* Returns whether the Host header is an IP address or a name that belongs to this node. */
bool origin_is_own_host(const struct http_request *r);
/* Does the same, and puts the reason in the response if the result is false. */
bool origin_check_host(const struct http_request *r, struct http_answer *a);
/* Returns whether the listen addresses would let this HTTP client connect to the SQL port too. */
bool origin_reaches_sql_port(const char *peer, const char *http_host, const char *sql_address);

/* ---- access.c ---- */
/* The functions that return bool put the reason in the response if they return false. */

struct http_client {
    struct login_facts facts;
    const char *role;     /* The role that the client claims to be, or "". */
    const char *password; /* NULL if the client has sent none. */
    const char *database;
    bool is_signed_token; /* True if `password` is a provider's bearer token. */
    bool has_token;
    struct bearer_grant grant; /* What the client has proved, now or when it got its token. */
    char token_user[64];       /* The name that a signed bearer token claims. */
};
/* Returns the bearer token of the request, or NULL. */
const char *access_token(const struct http_request *r);
/* Fills *out from the connection and the Authorization header, without checking a password. */
void access_identify(struct task *task, const struct http_request *r, struct http_client *out);
struct login;
/* Sets client->role and client->grant after a successful login. */
void access_grant(struct sql_node *node, struct http_client *client, const struct login *login);
/* Checks that the client of a secure node uses TLS or runs on the node's machine. */
bool access_check_encryption(const struct http_request *r, const struct http_client *client,
                             struct http_answer *a);
/* Checks that the client may log in to its database under the login rules. */
bool access_authenticate(struct task *task, const struct http_request *r,
                         struct http_client *client, struct http_answer *a);
/* Writes the audit log record of a login. `failure` is NULL if the login succeeded. */
void access_audit_login(const struct http_request *r, const struct http_client *client,
                        const struct err *failure);

enum http_right { HTTP_MAY_WATCH, HTTP_MAY_MANAGE };
/* Checks that the sender of the request has the given right. */
bool access_check(struct task *task, const struct http_request *r, enum http_right right,
                  struct http_answer *a);
/* Writes an audit log record for a command that has succeeded or failed, with the role that sent
 * it. */
void access_audit(const struct http_request *r, const char *command, const struct http_answer *a);
/* Returns true if the role exists, may log in and has the right. */
bool access_has_right(struct sql_node *node, const char *role, enum http_right right);

/* ---- api.c ---- */
/* Applies the rate limit and the checks that all API routes share, before the body is read. */
bool api_admit(const struct http_request *r, struct http_answer *a);
/* Parses r->body. On failure, returns false and puts the reason in the response. */
bool api_parse_body(struct task *task, const struct http_request *r, enum api_body_kind kind,
                    struct arena *arena, struct api_body *out, struct http_answer *a);
/* Answers with a token for client->grant, if the role may connect to the database. */
void api_issue_token(struct task *task, const struct http_request *r,
                     const struct http_client *client, const struct api_body *body,
                     struct http_answer *a);
void api_session(struct task *task, const struct http_request *r, struct http_answer *a);
void api_login(struct task *task, const struct http_request *r, struct http_answer *a);
void api_logout(struct task *task, const struct http_request *r, struct http_answer *a);
void api_sql(struct task *task, const struct http_request *r, struct http_answer *a);

/* ---- sign_in.c ---- */
/* The handlers of the routes under /api/v1/oidc, which only a secure node has. */
void sign_in_start(struct task *task, const struct http_request *r, struct http_answer *a);
void sign_in_redeem(struct task *task, const struct http_request *r, struct http_answer *a);
void sign_in_log_in(struct task *task, const struct http_request *r, struct http_answer *a);

/* ---- api_run.c ---- */
/* Opens a session for an authenticated client, runs the body's statements, and writes their
 * results to the response. Returns false if the session or a statement failed. */
bool api_run(struct task *task, const struct http_request *r, const struct http_client *client,
             const struct api_body *body, struct http_answer *a);

/* ---- manage.c ---- */
enum { HTTP_NAME_BYTES = 64 };
/* Decodes a percent-encoded SQL name. Returns false if it is empty, too long or has a zero byte. */
bool http_decode_name(const char *text, char out[HTTP_NAME_BYTES]);
/* The handlers of the management routes. The caller must already have checked that the sender is
 * authorized. */
void manage_status_of(struct task *task, const struct http_request *r, struct http_answer *a);
void manage_certificates(struct task *task, const struct http_request *r, struct http_answer *a);
void manage_token(struct task *task, const struct http_request *r, struct http_answer *a);
void manage_token_end(struct task *task, const struct http_request *r, struct http_answer *a);
void manage_client(struct task *task, const struct http_request *r, struct http_answer *a);
void manage_rotation(struct task *task, const struct http_request *r, struct http_answer *a);

#endif
