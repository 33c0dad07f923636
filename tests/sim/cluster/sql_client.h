/* sql_client.h: a PostgreSQL client for fibers: one connection over the env's sockets.
 *
 * Speaks protocol 3.0 to any server that env can reach, so in the simulator it meets what a real
 * client meets: refused connections, servers that die in the middle of an answer, silence. A
 * statement ends in one of three ways, and they mean different things:
 *
 *   SQL_DONE     the server said it is done
 *   SQL_REFUSED  the server said no, with a SQLSTATE, and goes on serving this connection
 *   SQL_LOST     the connection ended or fell silent: what was asked may have happened or not
 *
 * After SQL_LOST the connection is closed; sql_connect opens another.
 */
#ifndef CAIRN_TESTS_SIM_CLUSTER_SQL_CLIENT_H
#define CAIRN_TESTS_SIM_CLUSTER_SQL_CLIENT_H

#include <stdio.h>

#include "base/buf.h"
#include "base/runtime/env.h"

enum sql_result { SQL_DONE, SQL_REFUSED, SQL_LOST };

struct sql_client {
    struct sock *sock;  /* NULL: not connected */
    uint64_t answer_ns; /* silence longer than this is SQL_LOST */
    FILE *log;          /* every statement and its end; NULL: none */
    uint32_t number;    /* names the client there */
    bool extended;      /* Parse, Bind, Execute, Sync instead of Query: one statement a text */
    char status;        /* of the last ReadyForQuery: I, T or E */
    struct buf *transcript; /* Receives every message from the server, unless it is NULL. */
    const char *database;   /* NULL means "cairn". */
    struct buf in, out;
    size_t in_at;
    /* What the last statement said, and how long that took. */
    uint64_t took_ns;
    char sqlstate[6], message[240], tag[64];
    struct buf cells; /* texts with their NUL, row after row; NULL reads as "" */
    uint32_t n_rows, n_cells;
};

/* False: refused or silent; c->sqlstate is what the server said, or "". */
bool sql_connect(struct task *task, struct sql_client *c, const char *host, uint16_t port);
void sql_close(struct sql_client *c);
void sql_done(struct sql_client *c); /* sql_close, and frees the buffers */

enum sql_result sql_run(struct task *task, struct sql_client *c, const char *fmt, ...)
    __attribute__((format(printf, 3, 4)));
/* Queues a Parse message, which is sent with the next statement. */
void sql_prepare(struct sql_client *c, const char *name, const char *text);
/* Runs a prepared statement with integer parameters. */
enum sql_result sql_execute(struct task *task, struct sql_client *c, const char *name,
                            const int64_t *values, uint16_t count);
/* For statements that converse by COPY. sql_send only sends; sql_await reads up to a message of one
 * of the types, appending CopyData to `data`, or to the statement's end. */
bool sql_send(struct task *task, struct sql_client *c, char type, const void *body, size_t len);
enum sql_result sql_await(struct task *task, struct sql_client *c, char type, struct buf *data);
/* Cell i of the last answer, counted over all rows; "" when there are fewer. */
const char *sql_cell(const struct sql_client *c, uint32_t i);
int64_t sql_number(const struct sql_client *c, uint32_t i);

#endif
