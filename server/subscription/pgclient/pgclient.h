/* pgclient.h: a connection to PostgreSQL or to another Cairn cluster.
 *
 * It runs simple queries, COPY TO STDOUT and replication streams. All waits can be canceled. An
 * error of the other server keeps its SQLSTATE. Only a caller of pgclient_read can continue after
 * an error, by reading up to ReadyForQuery.
 */
#ifndef CAIRN_SERVER_SUBSCRIPTION_PGCLIENT_PGCLIENT_H
#define CAIRN_SERVER_SUBSCRIPTION_PGCLIENT_PGCLIENT_H

#include "base/buf.h"
#include "base/runtime/env.h"
#include "server/subscription/pgclient/conninfo.h"

/* The caller zeroes it and sets `account`. */
struct pgclient {
    struct mem_account *account;
    struct sock *sock;
    struct tls *tls;
    struct buf input;
    size_t consumed_bytes, charged_bytes;
    int server_version;  /* The major version. */
    mono_ns waits_since; /* When the current read began, or 0. */
    bool has_used_password;
    /* What a cancel request needs. */
    uint32_t host_index, pid, secret;
};

struct pgclient_rows {
    uint32_t count, capacity;
    const char ***values; /* By row and column. A null is an empty text. */
};

/* Tries the hosts in order. `info` must have a user and an application name. The caller closes *c
 * even after a failure. */
int pgclient_open(struct task *task, struct pgclient *c, const struct conninfo *info,
                  struct err *err) MUST_CHECK;
void pgclient_close(struct pgclient *c);
/* Asks the server, over a second connection, to cancel what `c` runs. */
int pgclient_cancel(struct task *task, const struct pgclient *c, const struct conninfo *info,
                    struct err *err) MUST_CHECK;
/* Frees the input buffer of an idle connection. */
void pgclient_trim(struct pgclient *c);
/* Runs a command until it ends or begins to copy. Unless `rows` is NULL, it receives the first
 * `width` columns of the result, in `arena`. */
int pgclient_query(struct task *task, struct pgclient *c, const char *sql, uint32_t width,
                   struct arena *arena, struct pgclient_rows *rows, struct err *err) MUST_CHECK;
/* Reads a CopyData message, which is valid until the next read. Sets *is_end instead when the
 * command has succeeded. */
int pgclient_read_copy(struct task *task, struct pgclient *c, struct buf_reader *data, bool *is_end,
                       struct err *err) MUST_CHECK;
/* Returns true if a whole message has already arrived. */
bool pgclient_has_message(const struct pgclient *c);
/* Reads the next message other than a notice or a parameter. An ErrorResponse fails the call, and
 * is the only failure that leaves *type at 'E'. */
int pgclient_read(struct task *task, struct pgclient *c, uint8_t *type, struct buf_reader *body,
                  struct err *err) MUST_CHECK;
/* Queues a message without waiting, also while another fiber reads. The first messages have type
 * 0. */
int pgclient_send(struct pgclient *c, uint8_t type, const void *body, size_t len,
                  struct err *err) MUST_CHECK;
/* Appends a row for the caller to fill. */
const char **pgclient_add_row(struct pgclient_rows *rows, uint32_t width, struct arena *arena);
/* Fails with 08P01. */
int pgclient_reject(uint8_t type, struct err *err);

#endif
