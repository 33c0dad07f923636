/* http_int.h: the HTTP request and response types and the handlers that the files of this folder
 * share. */
#ifndef CAIRN_SERVER_HTTP_HTTP_INT_H
#define CAIRN_SERVER_HTTP_HTTP_INT_H

#include "server/http/http.h"

/* A parsed HTTP request. The strings point into the read buffer, and are empty if the request lacks
 * that part. */
struct http_request {
    struct sql_node *node;
    struct sock *sock;
    const char *method, *path, *query;
    const char *host, *authorization;
    /* True if a browser sent the request on behalf of a page from another site. */
    bool is_from_page;
    /* True if the request has the X-Cairn header, which another site cannot make a browser send. */
    bool is_from_tool;
};

struct http_answer {
    int status;
    const char *type;
    struct buf body;
    /* For the audit log: the role that access_check authenticated, or "" for the operating system
     * user that runs the node. */
    char role[64];
    char subject[160]; /* The object that the command acted on, for the audit log. */
};

/* Sets the HTTP status of the response and makes one formatted line of text its body. */
void http_refuse(struct http_answer *a, int status, const char *fmt, ...) PRINTF_LIKE(3, 4);

/* Returns whether the node serves statements, as /ready reports it. */
bool http_is_ready(struct task *task, struct sql_node *node);

/* ---- leader_check.c ---- */
/* The handler of /leader. */
void leader_check(struct task *task, const struct http_request *r, struct http_answer *a);

/* ---- access.c ---- */
enum http_right { HTTP_MAY_WATCH, HTTP_MAY_MANAGE };
/* Checks that the sender of the request has the given right. If not, returns false and puts the
 * reason in the response. */
bool access_check(struct task *task, const struct http_request *r, enum http_right right,
                  struct http_answer *a);
/* Writes an audit log record for a command that has succeeded or failed, with the role that sent
 * it. */
void access_audit(const struct http_request *r, const char *command, const struct http_answer *a);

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
