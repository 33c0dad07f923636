/* http_int.h: a request and its answer, between the files of this folder. */
#ifndef CAIRN_SERVER_HTTP_HTTP_INT_H
#define CAIRN_SERVER_HTTP_HTTP_INT_H

#include "server/http/http.h"

/* Texts point into the bytes that were read; "" where there is none. */
struct http_request {
    struct sql_node *node;
    struct sock *sock;
    const char *method, *path, *query;
    const char *host, *authorization;
    bool is_from_page; /* a browser sent it for another site */
    bool is_from_tool; /* it has the header X-Cairn, which no other site can make a browser send */
};

struct http_answer {
    int status;
    const char *type;
    struct buf body;
    /* For the audit log: the role that access_check let in, or "" for the node's system user. */
    char role[64];
    char subject[160]; /* What a command was about. */
};

/* Sets the status, and a line of text as the body. */
void http_refuse(struct http_answer *a, int status, const char *fmt, ...) PRINTF_LIKE(3, 4);

/* ---- access.c ---- */
enum http_right { HTTP_MAY_WATCH, HTTP_MAY_MANAGE };
/* False: the answer says why not. */
bool access_check(struct task *task, const struct http_request *r, enum http_right right,
                  struct http_answer *a);
/* Records a command that has been carried out or has failed, and who gave it. */
void access_audit(const struct http_request *r, const char *command, const struct http_answer *a);

/* ---- manage.c ---- */
/* Each answers a request whose sender has the right to it. */
void manage_status_of(struct task *task, const struct http_request *r, struct http_answer *a);
void manage_certificates(struct task *task, const struct http_request *r, struct http_answer *a);
void manage_token(struct task *task, const struct http_request *r, struct http_answer *a);
void manage_token_end(struct task *task, const struct http_request *r, struct http_answer *a);
void manage_client(struct task *task, const struct http_request *r, struct http_answer *a);
void manage_rotation(struct task *task, const struct http_request *r, struct http_answer *a);

#endif
